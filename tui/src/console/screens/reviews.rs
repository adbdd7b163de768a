//! Access reviews: the campaigns, and below them the progress of the selected one. `rights` is the
//! screen on which a review's rights are decided.

pub mod rights;

use bailiwick_policy::ids::ReviewId;
use bailiwick_policy::name::Name;
use bailiwick_policy::report::reviews::{Progress, ReviewSummary, Share};
use bailiwick_policy::review::ReviewStatus;
use bailiwick_rpc::api::{ReviewRequest, ReviewsRequest};

use super::prelude::*;
use crate::cli::args::{Destination, ReviewVerb};
use crate::console::abilities;
use crate::console::effect::Effects;
use crate::time::parse_until;

const ROWS: QueryKey = QueryKey::Data(View::Reviews, 0);
/// The first page of the review under the cursor, which breaks its progress down.
const BREAKDOWN: QueryKey = QueryKey::Data(View::Reviews, 1);
/// The width of a full progress bar.
const BAR_COLUMNS: u64 = 10;

const DUE: FormField = FormField::new(
    "Due",
    "Optional: a day (26 March, next friday) or a duration (14d).",
    Kind::Day(Day::Due),
)
.flag("--due");

pub static SCREEN: Screen = Screen {
    title: "Reviews",
    keys: KEYS,
    filter: Some("text in the ID, the name, the place or the status"),
    age_query: Some(ROWS),
    queries,
    respond,
    focus: |model| Focus::Rows(rows(model).len()),
    copied: |model| current(model).map(|it| it.review.id.to_string()),
    prose,
    draw,
    command_line: |model| Some(of_org(model.org.as_ref(), &["review", "list"])),
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new("open", "enter", "Open", "Show the review's rights, to decide on them", open)
        .when(has_review),
    Binding::create("new", "n", "Create", "Open an access review of a place", create_review),
    CLOSE,
    EXPORT,
    Binding::change("remove", "d delete", "", "Delete a closed review and its report", delete)
        .when(can_delete),
];

const CLOSE: Binding = Binding::change(
    "close-review",
    "ctrl-e",
    "Close",
    "Close the review, so that its report no longer changes",
    close,
)
.when(is_open);

const EXPORT: Binding =
    Binding::new("export", "X", "Export", "Export the review's report as a CSV file", export)
        .when(has_review);

const COLUMNS: &[Column] = &[
    text("review", 10, 24, 0),
    text("place", 10, 22, 0),
    text("status", 7, 8, 0),
    text("decided", 15, 15, 0),
    figure("undecided", 9, 0),
    figure("revoked", 7, 2),
    text("due", 10, 16, 1),
    text("name", 12, 40, 3),
];

const BREAKDOWN_COLUMNS: &[Column] = &[
    text("", 14, 40, 0),
    text("decided", 15, 15, 0),
    figure("users", 6, 1),
    figure("confirmed", 9, 2),
    figure("revoked", 7, 3),
    figure("undecided", 9, 0),
];

fn rows(model: &Model) -> Vec<&ReviewSummary> {
    let all = match model.requests.reply(ROWS) {
        Some((_, Response::Reviews(reply))) => reply.reviews.as_slice(),
        _ => &[],
    };

    let filter = search_form(model.filter_text(View::Reviews));
    all.iter().filter(|summary| matches_filter(summary, &filter)).collect()
}

/// Whether each word of a filter occurs in a review's ID, name, place or status.
fn matches_filter(ReviewSummary { review, .. }: &ReviewSummary, filter: &str) -> bool {
    let text = format!("{} {} {} {}", review.id, review.name, review.place, review.status.as_str());
    has_words(&text, filter)
}

/// The review under the cursor, or the one whose rights are shown.
fn current(model: &Model) -> Option<&ReviewSummary> {
    if model.view == View::Review {
        return rights::summary(model);
    }
    rows(model).get(model.cursor(View::Reviews).at).copied()
}

fn current_id(model: &Model) -> Option<ReviewId> {
    current(model).map(|summary| summary.review.id.clone())
}

fn has_review(model: &Model) -> Result<(), &'static str> {
    current(model).map(drop).ok_or("no review selected")
}

fn is_open(model: &Model) -> Result<(), &'static str> {
    match current(model).map(|summary| summary.review.status) {
        Some(ReviewStatus::Open) => Ok(()),
        Some(ReviewStatus::Closed | ReviewStatus::Deleting) => Err("the review is closed"),
        None => has_review(model),
    }
}

fn can_delete(model: &Model) -> Result<(), &'static str> {
    has_review(model)?;
    if is_open(model).is_ok() { Err("close the review first") } else { Ok(()) }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let all = Read::Reviews(ReviewsRequest { org: model.org.clone(), at: model.at() });
    let mut queries = vec![Query::read(ROWS, all, Fresh::OnChange)];

    if let Some(id) = current_id(model).filter(|_| is_open(model).is_ok()) {
        let first_page = Read::Review(ReviewRequest::new(model.org.clone(), id, model.at()), 0);
        queries.push(Query::read(BREAKDOWN, first_page, Fresh::OnChange));
    }
    Ok(queries)
}

/// Stores a reply. The cursor stays on its review, wherever the row has moved.
fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let cursor = model.cursor(View::Reviews).at;
    let selected = rows(model).get(cursor).map(|summary| summary.review.id.clone());

    keep_reply(model, key, read, result);

    let at = rows(model).iter().position(|it| Some(&it.review.id) == selected.as_ref());
    model.cursors.entry(View::Reviews).or_default().at = at.unwrap_or(0);
}

fn open(model: &mut Model, _: &mut Effects) {
    if let Some(id) = current_id(model) {
        rights::open(model, id);
    }
}

fn create_review(model: &mut Model, _: &mut Effects) {
    let note = "Each admin then reviews the rights of their people there, and owners the rest.";
    let place = abilities::own_places(model).first().map(ToString::to_string).unwrap_or_default();
    let lines = [(fields::ID, ""), (fields::PLACE, place.as_str()), (DUE, ""), (fields::NAME, "")];

    let build = |[id, place, due, name]: [FormEntry; 4]| {
        Ok(Subcommand::Review(ReviewVerb::Create {
            id: id.parse_required(str::parse::<ReviewId>)?,
            place: place.parse_required(str::parse)?,
            name: name.parse(str::parse::<Name>)?,
            due: due.parse(parse_until)?,
        }))
    };
    Form::command("New access review", note, &["review", "create"], lines, build).open(model);
}

fn close(model: &mut Model, _: &mut Effects) {
    stage_verb(model, "close", |id| ReviewVerb::Close { id });
}

fn delete(model: &mut Model, _: &mut Effects) {
    stage_verb(model, "remove", |id| ReviewVerb::Remove { id });
}

/// Stages a `review` subcommand for the current review. `word` is its name on the command line.
fn stage_verb(model: &mut Model, word: &str, verb: fn(ReviewId) -> ReviewVerb) {
    let Some(id) = current_id(model) else { return };
    let subcommand = Subcommand::Review(verb(id.clone()));
    let command = Invocation::shown_as(subcommand, &["review", word, id.as_str()]);
    command_line::ask(model, command, None, None);
}

fn export(model: &mut Model, _: &mut Effects) {
    let Some(id) = current_id(model) else { return };
    let note = "The file has every right that you see, whatever the filter. An existing file is \
                never overwritten.";
    let id_text = id.to_string();
    let file = format!("review-{id}.csv");

    let build = move |[file]: [FormEntry; 1]| {
        let to = Destination { file: Some(file.required()?.into()), delimiter: None };
        Ok(Subcommand::Review(ReviewVerb::Export { id: id.clone(), to }))
    };

    let words = ["review", "export", id_text.as_str()];
    Form::command("Save the review as CSV", note, &words, [(fields::NEW_FILE, &file)], build)
        .open(model);
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let rows = rows(model);
    if rows.is_empty() {
        let inner = canvas.titled(area, "Access reviews", "", true);
        let empty = ("No access reviews", "Owners and admins press n to open one.");
        let is_filtered = !model.filter_text(View::Reviews).is_empty();
        return absent(canvas, inner, &model.load(ROWS), is_filtered, empty);
    }

    let (title, breakdown) = breakdown(model);
    // The list has a title, column headings and a blank line below.
    let height = u16::try_from(rows.len() + 3).unwrap_or(u16::MAX).min(area.height / 2);
    let height = if breakdown.is_empty() { area.height } else { height };
    let [list, below] =
        Layout::vertical([Constraint::Length(height), Constraint::Min(0)]).areas(area);

    let note = if model.sees_all() { "" } else { "counts are of your people" }.to_owned();
    let table = Table { note, ..Table::new("Access reviews", COLUMNS, true) };
    table.rows(canvas, list, &rows, Some(model.cursor(View::Reviews)), |_, summary| {
        review_row(model, summary)
    });

    if !breakdown.is_empty() {
        let table = Table::new(title, BREAKDOWN_COLUMNS, false);
        table.rows(canvas, below, breakdown, None, |_, share| breakdown_row(model, share));
    }
}

/// The progress of the selected review: by manager for owners, and otherwise by place.
fn breakdown(model: &Model) -> (&'static str, &[Share]) {
    match model.requests.reply(BREAKDOWN).filter(|_| is_open(model).is_ok()) {
        Some((Read::Review(request, _), Response::Review(reply)))
            if Some(&request.id) == current_id(model).as_ref() =>
        {
            if reply.visible_only {
                ("Progress by place", reply.page.places.as_slice())
            } else {
                ("Progress by manager", reply.page.managers.as_slice())
            }
        }
        _ => ("", &[]),
    }
}

fn review_row(model: &Model, summary: &ReviewSummary) -> Row {
    let review = &summary.review;
    Row::from(vec![
        Cell::from(review.id.as_str()),
        Cell::from(names::in_cell(model, &review.place.to_string())),
        status_cell(model, summary),
        progress_bar(model, summary.progress),
        Cell::from(count(summary.progress.undecided)),
        Cell::from(count(summary.progress.revoked)),
        Cell::from(review.due.map(|due| styled::end_date(model.wall_ms, due)).unwrap_or_default()),
        Cell::from(&*review.name),
    ])
}

fn status_cell(model: &Model, ReviewSummary { review, .. }: &ReviewSummary) -> Cell {
    let theme = &model.theme;
    if review.status != ReviewStatus::Open {
        Cell::new(review.status.as_str(), theme.dim)
    } else if review.due.is_some_and(|due| due.0 <= model.wall_ms) {
        Cell::new("overdue", theme.warn)
    } else {
        Cell::new(review.status.as_str(), theme.accent)
    }
}

/// The places and managers on the screen, so that the console can look up their names.
fn prose(model: &Model) -> Vec<TextLine> {
    let top = model.cursor(View::Reviews).top;
    let mut prose = names::of_rows(model, breakdown(model).1, 0, |share| share.id.clone());
    prose.extend(names::of_rows(model, &rows(model), top, |it| it.review.place.to_string()));
    prose
}

fn breakdown_row(model: &Model, share: &Share) -> Row {
    let Progress { users, confirmed, revoked, undecided } = share.progress;
    let mut cells =
        vec![Cell::from(names::in_text(model, &share.id)), progress_bar(model, share.progress)];
    cells.extend([users, confirmed, revoked, undecided].map(|n| Cell::from(count(n))));
    cells.into()
}

fn progress_bar(model: &Model, progress: Progress) -> Cell {
    // A review without rights counts as complete.
    let percent = (progress.decided() * 100).checked_div(progress.total()).unwrap_or(100);
    let style = if progress.undecided == 0 { model.theme.good } else { model.theme.accent };
    Cell::new(format!("{percent:>3}% {}", styled::bar(percent, 100, BAR_COLUMNS)), style)
}
