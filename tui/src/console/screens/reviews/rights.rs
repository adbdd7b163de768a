//! The rights in one access review, with their last use. They are confirmed or revoked here.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::results::reviews::ReviewRight;
use bailiwick_policy::ids::ReviewId;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::report::reviews::{
    ItemFilter, ItemStatus, ReviewItem, ReviewSummary, Target,
};
use bailiwick_policy::review::ReviewCommand;
use bailiwick_policy::review::{LastUse, RightKind, Verdict};
use bailiwick_rpc::api::{ReviewReply, ReviewRequest};

use super::{CLOSE, EXPORT, is_open};
use crate::cli::args::{DecideRights, ReviewVerb, RightsFlags};
use crate::console::effect::Effects;
use crate::console::navigation::step;
use crate::console::screens::prelude::*;

const ROWS: QueryKey = QueryKey::Data(View::Review, 0);
/// Lines below the table, for the details of the selected right.
const FOOTER_LINES: u16 = 4;

const COMMENT: FormField =
    FormField::text("Comment", "Optional: it appears in the report.").flag("--comment");

/// The review that the screen shows.
#[derive(Clone, Debug, Default)]
pub struct OpenReview {
    id: Option<ReviewId>,
    /// Each marked right, with its status at that time. A decision ends the mark.
    marks: BTreeSet<(Target, &'static str)>,
}

pub static SCREEN: Screen = Screen {
    title: "Review",
    parent: |_| Some(View::Reviews),
    keys: KEYS,
    filter: Some(
        "status:undecided|confirmed|revoked unused:90, or text in the user, right or place",
    ),
    age_query: Some(ROWS),
    awaits,
    queries: |model| {
        let read =
            |request| Query::read(ROWS, Read::Review(request, PAGE_ROWS_MAX), Fresh::OnChange);
        Ok(Vec::from_iter(request(model)?.map(read)))
    },
    respond,
    prose,
    focus: |model| Focus::Rows(rows(model).len()),
    copied: |model| current(model).map(|item| item.target().to_string()),
    trail: |model| {
        let id = model.review.id.iter().map(ToString::to_string);
        std::iter::once("Reviews".to_owned()).chain(id).collect()
    },
    draw,
    command_line,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::change(
        "confirm-rights",
        "a",
        "Confirm",
        "Confirm the marked rights, or the selected one",
        |model, _| decide_chosen(model, Verdict::Confirmed),
    )
    .when(can_decide),
    Binding::change(
        "revoke-rights",
        "t",
        "Revoke",
        "Revoke the marked rights, or the selected one",
        |model, _| decide_chosen(model, Verdict::Revoked),
    )
    .when(can_decide),
    Binding::new("mark", "space", "Mark", "Mark or unmark the row, and move down", toggle_mark)
        .when(can_decide),
    Binding::change(
        "confirm-undecided",
        "Y",
        "Confirm all",
        "Confirm all undecided rights that pass the filter",
        |model, _| decide_undecided(model, Verdict::Confirmed),
    )
    .when(has_undecided),
    Binding::change(
        "revoke-undecided",
        "ctrl-t",
        "",
        "Revoke all undecided rights that pass the filter",
        |model, _| decide_undecided(model, Verdict::Revoked),
    )
    .when(has_undecided),
    CLOSE,
    EXPORT,
    Binding::new("unmark", "u", "", "Clear all marks", |model, _| model.review.marks.clear())
        .when(|model| marked(model).next().map(drop).ok_or("no rows are marked")),
];

const COLUMNS: &[Column] = &[
    text("user", 12, 26, 0),
    text("right", 18, 44, 0),
    text("places", 11, 30, 1),
    text("last use", 15, 15, 0),
    text("decision", 11, 11, 0),
    text("until", 10, 16, 2),
    text("by", 10, 18, 3),
];

/// Shows the rights of a review.
pub fn open(model: &mut Model, id: ReviewId) {
    if model.review.id.as_ref() != Some(&id) {
        model.review = OpenReview { id: Some(id), marks: BTreeSet::new() };
        model.filters.remove(&View::Review);
        model.cursors.remove(&View::Review);
    }
    go(model, View::Review);
}

pub(super) fn summary(model: &Model) -> Option<&ReviewSummary> {
    answer(model)?.1.page.summary.as_ref()
}

/// The last reply about the open review, with its request.
fn answer(model: &Model) -> Option<(&ReviewRequest, &ReviewReply)> {
    match model.requests.reply(ROWS)? {
        (Read::Review(request, _), Response::Review(reply))
            if model.review.id.as_ref() == Some(&request.id) =>
        {
            Some((request, &**reply))
        }
        _ => None,
    }
}

fn rows(model: &Model) -> &[ReviewItem] {
    answer(model).filter(|_| filter(model).is_ok()).map_or(&[], |(_, reply)| &reply.page.items)
}

fn current(model: &Model) -> Option<&ReviewItem> {
    rows(model).get(model.cursor(View::Review).at)
}

fn mark_of(item: &ReviewItem) -> (Target, &'static str) {
    (item.target(), item.status().as_str())
}

/// The marked rights among the rows. Those that the filter hides are never decided.
fn marked(model: &Model) -> impl Iterator<Item = &ReviewItem> {
    rows(model).iter().filter(move |item| model.review.marks.contains(&mark_of(item)))
}

fn awaits(model: &Model) -> Option<QueryKey> {
    let wanted = request(model).ok()??;
    (answer(model).map(|(request, _)| request) != Some(&wanted)).then_some(ROWS)
}

fn request(model: &Model) -> Result<Option<ReviewRequest>, String> {
    let filter = filter(model)?;
    let first = |id| ReviewRequest::new(model.org.clone(), id, model.at());
    Ok(model.review.id.clone().map(|id| ReviewRequest { filter, ..first(id) }))
}

fn filter(model: &Model) -> Result<ItemFilter, String> {
    let (mut filter, mut words) = (ItemFilter::default(), Vec::new());
    for word in model.filter_text(View::Review).split_whitespace() {
        match word.split_once(':') {
            Some(("status", status)) => {
                let all = [ItemStatus::Undecided, ItemStatus::Confirmed, ItemStatus::Revoked];
                let started = all.into_iter().find(|it| it.as_str().starts_with(status));
                filter.status = Some(started.map_or_else(|| status.parse(), Ok)?);
            }
            Some(("unused", days)) => {
                let invalid =
                    |_| format!("invalid value `{word}`: expected days, as in `unused:90`");
                filter.unused_days = Some(days.parse().map_err(invalid)?);
            }
            _ => words.push(word),
        }
    }
    Ok(ItemFilter { text: words.join(" "), ..filter })
}

/// Stores a reply. The cursor stays on its right, or else near its position.
fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let selected = current(model).map(ReviewItem::target);
    (BLANK.respond)(model, key, read, result);
    let (rows, cursor) = (rows(model), model.cursor(View::Review).at);
    let at = rows.iter().position(|item| cursor > 0 && Some(item.target()) == selected);
    let at = at.unwrap_or(cursor.min(rows.len().saturating_sub(1)));
    model.cursors.entry(View::Review).or_default().at = at;
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let (id, filter) = (model.review.id.as_ref()?, filter(model).ok()?);
    let mut words = of_org(model.org.as_ref(), &["review", "show", id.as_str()]);
    words.extend(filter.status.map(|status| format!("--decision={}", status.as_str())));
    words.extend(flag_words(&flags(&filter)));
    Some(words)
}

fn flags(filter: &ItemFilter) -> RightsFlags {
    let text = Some(filter.text.clone()).filter(|text| !text.is_empty());
    RightsFlags { text, unused: filter.unused_days, ..RightsFlags::default() }
}

fn flag_words(flags: &RightsFlags) -> Vec<String> {
    let mut words: Vec<String> = flags.targets.iter().map(ToString::to_string).collect();
    words.extend(flags.text.as_ref().map(|text| format!("--text={text}")));
    words.extend(flags.unused.map(|days| format!("--unused={days}")));
    words
}

fn can_decide(model: &Model) -> Result<(), &'static str> {
    is_open(model)?;
    match current(model) {
        _ if marked(model).next().is_some() => Ok(()),
        Some(item) if item.is_own => Err("someone else must review your own rights"),
        Some(item) if !item.right.is_held() => Err("the user no longer has this right"),
        Some(_) => Ok(()),
        None => Err("no right selected"),
    }
}

fn has_undecided(model: &Model) -> Result<(), &'static str> {
    is_open(model)?;
    let is_cut = answer(model).is_some_and(|(_, reply)| reply.next.is_some());
    let may_follow = is_cut
        && filter(model).is_ok_and(|it| it.status.is_none_or(|it| it == ItemStatus::Undecided));
    let is_listed = rows(model).iter().any(|item| item.right.awaits_decision());
    if is_listed || may_follow { Ok(()) } else { Err("no undecided right passes the filter") }
}

fn toggle_mark(model: &mut Model, _: &mut Effects) {
    if let Some(mark) = current(model).filter(|item| item.right.is_held()).map(mark_of)
        && !model.review.marks.remove(&mark)
    {
        model.review.marks.insert(mark);
    }
    step(model, 1);
}

fn decide_chosen(model: &mut Model, verdict: Verdict) {
    let mut chosen: Vec<&ReviewItem> = marked(model).collect();
    if chosen.is_empty() {
        chosen.extend(current(model));
    }
    let what = match chosen.as_slice() {
        [one] => format!("{} of {}", one.right.name, one.user_name),
        all => counted(all.len() as u64, "right"),
    };
    let targets = chosen.into_iter().map(|item| item.target().to_string()).collect();
    decide(model, verdict, &what, RightsFlags { targets, ..RightsFlags::default() });
}

fn decide_undecided(model: &mut Model, verdict: Verdict) {
    let Ok(rights) = filter(model).map(|filter| flags(&filter)) else { return };
    let staged = staged_verdicts(model);
    if !staged.is_empty() {
        // The node does not know of staged decisions, so the other rights are named.
        if answer(model).is_some_and(|(_, reply)| reply.next.is_some()) {
            return model.notify(Tone::Warn, "apply the pending decisions first: press p");
        }
        let rest = rows(model).iter().filter(|item| item.right.awaits_decision() && !item.is_own);
        let targets: Vec<Target> =
            rest.map(ReviewItem::target).filter(|it| !staged.contains_key(it)).collect();
        if targets.is_empty() {
            return model
                .notify(Tone::Plain, "every listed right has a decision: press p to apply them");
        }
        let what = format!("the remaining {}", counted(targets.len() as u64, "right"));
        let targets = targets.iter().map(ToString::to_string).collect();
        return decide(model, verdict, &what, RightsFlags { targets, ..RightsFlags::default() });
    }
    let limit = if rights == RightsFlags::default() { "" } else { " that pass the filter" };
    decide(model, verdict, &format!("all undecided rights{limit}"), rights);
}

/// The decisions in the open review that are staged.
fn staged_verdicts(model: &Model) -> BTreeMap<Target, Verdict> {
    let mut all = BTreeMap::new();
    for command in model.stage.commands() {
        if let Mutation::Review {
            request: ReviewCommand::Decide { id, verdict, rights, .. }, ..
        } = Mutation::from(command)
            && model.review.id == Some(id)
        {
            all.extend(
                rights
                    .into_iter()
                    .map(|it| (Target { user: it.user, right: Some(it.right) }, verdict)),
            );
        }
    }
    all
}

/// Asks for a comment, and stages the decision.
fn decide(model: &mut Model, verdict: Verdict, what: &str, rights: RightsFlags) {
    let Some(id) = model.review.id.clone() else { return };
    let (word, title, note) = match verdict {
        Verdict::Confirmed => ("confirm", "Confirm", "The report records your name and the time."),
        Verdict::Revoked => ("revoke", "Revoke", "The access ends when you apply the change."),
    };
    let all = rights == RightsFlags::default();
    let selection = if all { vec!["--all".to_owned()] } else { flag_words(&rights) };
    let shown = id.to_string();
    let mut words = vec!["review", word, shown.as_str()];
    words.extend(selection.iter().map(String::as_str));
    let build = move |[comment]: [FormEntry; 1]| {
        let (id, rights) = (id.clone(), rights.clone());
        let args = DecideRights { id, rights, all, comment: comment.text };
        Ok(Subcommand::Review(match verdict {
            Verdict::Confirmed => ReviewVerb::Confirm(args),
            Verdict::Revoked => ReviewVerb::Revoke(args),
        }))
    };
    Form::command(format!("{title} {what}"), note, &words, [(COMMENT, "")], build).open(model);
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let (title, note, rows) = (title(model), note(model), rows(model));
    if rows.is_empty() {
        let inner = canvas.titled(area, &title, &note, true);
        if model.review.id.is_none() {
            let empty = ("No review selected", "Press esc, and select one in the list.");
            return absent(canvas, inner, &Load::Ready, false, empty);
        }
        let empty = ("No rights to review", "None of your people has a right at this place.");
        let is_filtered = !model.filter_text(View::Review).is_empty();
        return absent(canvas, inner, &model.load(ROWS), is_filtered, empty);
    }
    let footer_height = FOOTER_LINES.min(area.height / 4);
    let [list, below] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(footer_height)]).areas(area);
    let (table, staged) =
        (Table { note, ..Table::new(&title, COLUMNS, true) }, staged_verdicts(model));
    table.rows(canvas, list, rows, Some(model.cursor(View::Review)), |_, item| {
        cells(model, item, staged.get(&item.target()))
    });
    let footer =
        folded(names::in_lines(model, footer(model)), usize::from(area.width.saturating_sub(4)));
    canvas.lines(styled::padded(below, 2), &footer);
}

fn title(model: &Model) -> String {
    let Some(ReviewSummary { review, .. }) = summary(model) else { return "Review".to_owned() };
    let place = names::in_cell(model, &review.place.to_string());
    format!("{} · {place} · {}", review.name, review.status.as_str())
}

/// The footer, and the places of the title and the rows.
fn prose(model: &Model) -> Vec<TextLine> {
    let mut prose = footer(model);
    prose.extend(summary(model).map(|it| (it.review.place.to_string(), model.theme.text)));

    let top = model.cursor(View::Review).top;
    prose.extend(names::of_rows(model, rows(model), top, |it| styled::places(&it.right.places)));
    prose
}

fn note(model: &Model) -> String {
    let Some(ReviewSummary { progress, .. }) = summary(model) else { return String::new() };
    let decided = format!("{} of {} decided", count(progress.decided()), count(progress.total()));
    match marked(model).count() {
        0 => decided,
        marks => format!("{marks} marked · {decided}"),
    }
}

fn cells(model: &Model, item: &ReviewItem, staged: Option<&Verdict>) -> Row {
    let (theme, right) = (&model.theme, &item.right);
    let kind = match right.key.kind {
        RightKind::PermissionSet => "set",
        RightKind::UserGroup => "group",
        RightKind::Role => "role",
        RightKind::UserType => "type",
    };
    let last_use = match right.last_use {
        LastUse::At(at) => Cell::from(ago(model.wall_ms, at.0)),
        LastUse::NoneSince(start) => {
            let period = span_of(model.wall_ms.saturating_sub(start.0));
            Cell::new(format!("none in {period}"), theme.warn)
        }
        LastUse::Unknown => Cell::new("unknown", theme.dim),
    };
    let decision = match item.status() {
        _ if staged == Some(&Verdict::Confirmed) => Cell::new("→ confirm", theme.changed),
        _ if staged.is_some() => Cell::new("→ revoke", theme.changed),
        ItemStatus::Confirmed => Cell::new("✓ confirmed", theme.good),
        ItemStatus::Revoked => Cell::new("✗ revoked", theme.bad),
        ItemStatus::Undecided if item.is_own => Cell::new("· your own", theme.dim),
        ItemStatus::Undecided if right.note.is_some() => Cell::new("▲ undecided", theme.warn),
        ItemStatus::Undecided => Cell::from("· undecided"),
    };
    let cells = vec![
        Cell::from(&*item.user_name),
        Cell::from(format!("{kind} {}", right.name)),
        Cell::from(if right.places.is_empty() {
            String::new()
        } else {
            names::in_cell(model, &styled::places(&right.places))
        }),
        last_use,
        decision,
        Cell::from(
            right.until.map(|until| styled::end_date(model.wall_ms, until)).unwrap_or_default(),
        ),
        Cell::from(right.decision.as_ref().map_or("", |decision| &*decision.by)),
    ];
    Row { cells, marked: model.review.marks.contains(&mark_of(item)), changed: staged.is_some() }
}

/// The lines below the table: the selected right in full, and what the list lacks.
fn footer(model: &Model) -> Vec<TextLine> {
    let (theme, mut lines) = (&model.theme, Vec::new());
    let Some((_, reply)) = answer(model) else { return lines };
    if let Some(error) = model.requests.error(ROWS) {
        lines.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    if reply.next.is_some() {
        let text = "▲ more rights follow: filter by text, or by status:undecided";
        lines.push((text.to_owned(), theme.warn));
    }
    if reply.has_usage_gaps {
        lines
            .push(("▲ usage data is incomplete: no right counts as unused".to_owned(), theme.warn));
    }
    let Some(right) = current(model).map(ReviewRight::from) else { return lines };
    let mut facts = vec![format!("{} of user:{}", right.right_name, right.user)];
    facts.push(right.describe_places());
    facts.extend(
        right.until.map(|until| format!("until {}", styled::end_date(model.wall_ms, until.0))),
    );
    facts.push(right.details.to_string());
    facts.retain(|fact| !fact.is_empty());
    lines.push((facts.join(" · "), theme.accent));
    lines.extend(right.note.map(|note| (note, theme.warn)));
    if let Some((by, at)) = right.decided_by.zip(right.decided_at) {
        let comment = right.comment.map(|comment| format!(": {comment}")).unwrap_or_default();
        let when = ago(model.wall_ms, at.0.0);
        lines.push((format!("{} by {by} {when}{comment}", right.decision), theme.dim));
    }
    lines
}
