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
    /// Each marked right, with its status at that time. A decision changes the status, and so
    /// clears the mark.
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
    queries,
    respond,
    prose,
    focus: |model| Focus::Rows(rows(model).len()),
    copied: |model| current(model).map(|item| item.target().to_string()),
    trail,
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
    last_reply(model)?.1.page.summary.as_ref()
}

/// The last reply about the open review, with its request.
fn last_reply(model: &Model) -> Option<(&ReviewRequest, &ReviewReply)> {
    match model.requests.reply(ROWS)? {
        (Read::Review(request, _), Response::Review(reply))
            if model.review.id.as_ref() == Some(&request.id) =>
        {
            Some((request, &**reply))
        }
        _ => None,
    }
}

/// Whether more rights pass the filter than the last reply lists.
fn is_truncated(model: &Model) -> bool {
    last_reply(model).is_some_and(|(_, reply)| reply.next.is_some())
}

fn rows(model: &Model) -> &[ReviewItem] {
    last_reply(model)
        .filter(|_| parse_filter(model).is_ok())
        .map_or(&[], |(_, reply)| &reply.page.items)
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

/// The query that keys wait for, until the reply matches the current review and filter.
fn awaits(model: &Model) -> Option<QueryKey> {
    let wanted = request(model).ok()??;
    (last_reply(model).map(|(request, _)| request) != Some(&wanted)).then_some(ROWS)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let Some(request) = request(model)? else { return Ok(Vec::new()) };
    Ok(vec![Query::read(ROWS, Read::Review(request, PAGE_ROWS_MAX), Fresh::OnChange)])
}

/// The request for the open review; `None` if no review is open. Fails if the filter is invalid.
fn request(model: &Model) -> Result<Option<ReviewRequest>, String> {
    let filter = parse_filter(model)?;
    let Some(id) = model.review.id.clone() else { return Ok(None) };
    Ok(Some(ReviewRequest { filter, ..ReviewRequest::new(model.org.clone(), id, model.at()) }))
}

fn parse_filter(model: &Model) -> Result<ItemFilter, String> {
    let mut filter = ItemFilter::default();
    let mut search_words = Vec::new();

    for word in model.filter_text(View::Review).split_whitespace() {
        match word.split_once(':') {
            Some(("status", status)) => filter.status = Some(parse_status(status)?),
            Some(("unused", days)) => {
                let invalid =
                    |_| format!("invalid value `{word}`: expected days, as in `unused:90`");
                filter.unused_days = Some(days.parse().map_err(invalid)?);
            }
            _ => search_words.push(word),
        }
    }
    Ok(ItemFilter { text: search_words.join(" "), ..filter })
}

/// Parses a status or a prefix of one, so that the filter stays valid while it is being typed.
fn parse_status(text: &str) -> Result<ItemStatus, String> {
    let statuses = [ItemStatus::Undecided, ItemStatus::Confirmed, ItemStatus::Revoked];
    match statuses.into_iter().find(|status| status.as_str().starts_with(text)) {
        Some(status) => Ok(status),
        None => text.parse(),
    }
}

/// Stores a reply. The cursor stays on its right, or else near its position.
fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let selected = current(model).map(ReviewItem::target);
    keep_reply(model, key, read, result);

    let rows = rows(model);
    let cursor = model.cursor(View::Review).at;
    // A cursor on the first row stays at the top instead of following its right.
    let at = rows.iter().position(|item| cursor > 0 && Some(item.target()) == selected);
    let at = at.unwrap_or(cursor.min(rows.len().saturating_sub(1)));
    model.cursors.entry(View::Review).or_default().at = at;
}

fn trail(model: &Model) -> Vec<String> {
    let mut trail = vec!["Reviews".to_owned()];
    trail.extend(model.review.id.as_ref().map(ToString::to_string));
    trail
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let id = model.review.id.as_ref()?;
    let filter = parse_filter(model).ok()?;

    let mut words = of_org(model.org.as_ref(), &["review", "show", id.as_str()]);
    words.extend(filter.status.map(|status| format!("--decision={}", status.as_str())));
    words.extend(flag_words(&flags_for(&filter)));
    Some(words)
}

fn flags_for(filter: &ItemFilter) -> RightsFlags {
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
    // Marked rights take precedence over the selected one.
    if marked(model).next().is_some() {
        return Ok(());
    }

    match current(model) {
        Some(item) if item.is_own => Err("someone else must review your own rights"),
        Some(item) if !item.right.is_held() => Err("the user no longer has this right"),
        Some(_) => Ok(()),
        None => Err("no right selected"),
    }
}

fn has_undecided(model: &Model) -> Result<(), &'static str> {
    is_open(model)?;

    let is_listed = rows(model).iter().any(|item| item.right.awaits_decision());
    let may_be_unlisted = is_truncated(model) && parse_filter(model).is_ok_and(admits_undecided);
    if is_listed || may_be_unlisted { Ok(()) } else { Err("no undecided right passes the filter") }
}

fn admits_undecided(filter: ItemFilter) -> bool {
    filter.status.is_none_or(|status| status == ItemStatus::Undecided)
}

fn toggle_mark(model: &mut Model, _: &mut Effects) {
    if let Some(mark) = current(model).filter(|item| item.right.is_held()).map(mark_of)
        && !model.review.marks.remove(&mark)
    {
        model.review.marks.insert(mark);
    }
    step(model, 1);
}

/// Decides the marked rights, or the selected one if none is marked.
fn decide_chosen(model: &mut Model, verdict: Verdict) {
    let mut chosen: Vec<&ReviewItem> = marked(model).collect();
    if chosen.is_empty() {
        chosen.extend(current(model));
    }

    let description = match chosen.as_slice() {
        [one] => format!("{} of {}", one.right.name, one.user_name),
        all => counted(all.len() as u64, "right"),
    };
    let targets = chosen.into_iter().map(|item| item.target().to_string()).collect();
    decide(model, verdict, &description, RightsFlags { targets, ..RightsFlags::default() });
}

/// Decides all undecided rights that pass the filter.
fn decide_undecided(model: &mut Model, verdict: Verdict) {
    let Ok(filter) = parse_filter(model) else { return };
    let staged = staged_verdicts(model);
    if !staged.is_empty() {
        return decide_remaining(model, verdict, &staged);
    }

    let rights = flags_for(&filter);
    let qualifier = if rights == RightsFlags::default() { "" } else { " that pass the filter" };
    decide(model, verdict, &format!("all undecided rights{qualifier}"), rights);
}

/// Decides the listed rights that have no decision, not even a staged one. The node does not know
/// of staged decisions, so the command must name each right.
fn decide_remaining(model: &mut Model, verdict: Verdict, staged: &BTreeMap<Target, Verdict>) {
    if is_truncated(model) {
        return model.notify(Tone::Warn, "apply the pending decisions first: press p");
    }

    let targets: Vec<String> = rows(model)
        .iter()
        .filter(|item| item.right.awaits_decision() && !item.is_own)
        .map(ReviewItem::target)
        .filter(|target| !staged.contains_key(target))
        .map(|target| target.to_string())
        .collect();
    if targets.is_empty() {
        let message = "every listed right has a decision: press p to apply them";
        return model.notify(Tone::Plain, message);
    }

    let description = format!("the remaining {}", counted(targets.len() as u64, "right"));
    decide(model, verdict, &description, RightsFlags { targets, ..RightsFlags::default() });
}

/// The decisions in the open review that are staged.
fn staged_verdicts(model: &Model) -> BTreeMap<Target, Verdict> {
    let mut verdicts = BTreeMap::new();
    for command in model.stage.commands() {
        let Mutation::Review { request, .. } = Mutation::from(command) else { continue };
        let ReviewCommand::Decide { id, verdict, rights, .. } = request else { continue };
        if model.review.id != Some(id) {
            continue;
        }

        for decided in rights {
            verdicts.insert(Target { user: decided.user, right: Some(decided.right) }, verdict);
        }
    }
    verdicts
}

/// Asks for a comment, and stages the decision.
fn decide(model: &mut Model, verdict: Verdict, description: &str, rights: RightsFlags) {
    let Some(id) = model.review.id.clone() else { return };
    let (word, title, note) = match verdict {
        Verdict::Confirmed => ("confirm", "Confirm", "The report records your name and the time."),
        Verdict::Revoked => ("revoke", "Revoke", "The access ends when you apply the change."),
    };

    let all = rights == RightsFlags::default();
    let selection = if all { vec!["--all".to_owned()] } else { flag_words(&rights) };
    let id_text = id.to_string();
    let mut words = vec!["review", word, id_text.as_str()];
    words.extend(selection.iter().map(String::as_str));

    let build = move |[comment]: [FormEntry; 1]| {
        let args =
            DecideRights { id: id.clone(), rights: rights.clone(), all, comment: comment.text };
        Ok(Subcommand::Review(match verdict {
            Verdict::Confirmed => ReviewVerb::Confirm(args),
            Verdict::Revoked => ReviewVerb::Revoke(args),
        }))
    };
    Form::command(format!("{title} {description}"), note, &words, [(COMMENT, "")], build)
        .open(model);
}

fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let title = title(model);
    let note = progress_note(model);
    let rows = rows(model);
    if rows.is_empty() {
        let inner = canvas.titled(area, &title, &note, true);
        return draw_empty(model, canvas, inner);
    }

    let footer_height = FOOTER_LINES.min(area.height / 4);
    let [list, below] =
        Layout::vertical([Constraint::Min(1), Constraint::Length(footer_height)]).areas(area);

    let staged = staged_verdicts(model);
    let table = Table { note, ..Table::new(&title, COLUMNS, true) };
    table.rows(canvas, list, rows, Some(model.cursor(View::Review)), |_, item| {
        right_row(model, item, staged.get(&item.target()))
    });

    let footer = names::in_lines(model, footer(model));
    let footer = folded(footer, usize::from(area.width.saturating_sub(4)));
    canvas.lines(styled::padded(below, 2), &footer);
}

fn draw_empty(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if model.review.id.is_none() {
        let empty = ("No review selected", "Press esc, and select one in the list.");
        return absent(canvas, area, &Load::Ready, false, empty);
    }

    let empty = ("No rights to review", "None of your people has a right at this place.");
    let is_filtered = !model.filter_text(View::Review).is_empty();
    absent(canvas, area, &model.load(ROWS), is_filtered, empty);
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

fn progress_note(model: &Model) -> String {
    let Some(ReviewSummary { progress, .. }) = summary(model) else { return String::new() };
    let decided = format!("{} of {} decided", count(progress.decided()), count(progress.total()));
    match marked(model).count() {
        0 => decided,
        marks => format!("{marks} marked · {decided}"),
    }
}

fn right_row(model: &Model, item: &ReviewItem, staged: Option<&Verdict>) -> Row {
    let right = &item.right;
    let places = if right.places.is_empty() {
        String::new()
    } else {
        names::in_cell(model, &styled::places(&right.places))
    };
    let until = right.until.map(|until| styled::end_date(model.wall_ms, until));

    let cells = vec![
        Cell::from(&*item.user_name),
        Cell::from(format!("{} {}", kind_label(item), right.name)),
        Cell::from(places),
        last_use_cell(model, item),
        decision_cell(model, item, staged),
        Cell::from(until.unwrap_or_default()),
        Cell::from(right.decision.as_ref().map_or("", |decision| &*decision.by)),
    ];
    Row { cells, marked: model.review.marks.contains(&mark_of(item)), changed: staged.is_some() }
}

fn kind_label(item: &ReviewItem) -> &'static str {
    match item.right.key.kind {
        RightKind::PermissionSet => "set",
        RightKind::UserGroup => "group",
        RightKind::Role => "role",
        RightKind::UserType => "type",
    }
}

fn last_use_cell(model: &Model, item: &ReviewItem) -> Cell {
    let theme = &model.theme;
    match item.right.last_use {
        LastUse::At(at) => Cell::from(ago(model.wall_ms, at.0)),
        LastUse::NoneSince(start) => {
            let period = span_of(model.wall_ms.saturating_sub(start.0));
            Cell::new(format!("none in {period}"), theme.warn)
        }
        LastUse::Unknown => Cell::new("unknown", theme.dim),
    }
}

/// The staged decision on a right, or else its recorded one.
fn decision_cell(model: &Model, item: &ReviewItem, staged: Option<&Verdict>) -> Cell {
    let theme = &model.theme;
    match staged {
        Some(Verdict::Confirmed) => return Cell::new("→ confirm", theme.changed),
        Some(Verdict::Revoked) => return Cell::new("→ revoke", theme.changed),
        None => {}
    }

    match item.status() {
        ItemStatus::Confirmed => Cell::new("✓ confirmed", theme.good),
        ItemStatus::Revoked => Cell::new("✗ revoked", theme.bad),
        ItemStatus::Undecided if item.is_own => Cell::new("· your own", theme.dim),
        ItemStatus::Undecided if item.right.note.is_some() => Cell::new("▲ undecided", theme.warn),
        ItemStatus::Undecided => Cell::from("· undecided"),
    }
}

/// The lines below the table: the selected right in full, and what the list lacks.
fn footer(model: &Model) -> Vec<TextLine> {
    let Some((_, reply)) = last_reply(model) else { return Vec::new() };
    let theme = &model.theme;

    let mut lines = Vec::new();
    if let Some(error) = model.requests.error(ROWS) {
        lines.push((format!("▲ refresh failed: {error}"), theme.warn));
    }
    if reply.next.is_some() {
        let text = "▲ more rights follow: filter by text, or by status:undecided";
        lines.push((text.to_owned(), theme.warn));
    }
    if reply.has_usage_gaps {
        let text = "▲ usage data is incomplete: no right counts as unused";
        lines.push((text.to_owned(), theme.warn));
    }

    if let Some(item) = current(model) {
        lines.extend(describe_right(model, ReviewRight::from(item)));
    }
    lines
}

/// Describes a right without abbreviations, followed by its note and its decision.
fn describe_right(model: &Model, right: ReviewRight) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut facts = vec![format!("{} of user:{}", right.right_name, right.user)];
    facts.push(right.describe_places());
    facts.extend(
        right.until.map(|until| format!("until {}", styled::end_date(model.wall_ms, until.0))),
    );
    facts.push(right.details.to_string());
    facts.retain(|fact| !fact.is_empty());

    let mut lines = vec![(facts.join(" · "), theme.accent)];
    lines.extend(right.note.map(|note| (note, theme.warn)));
    if let Some((reviewer, at)) = right.decided_by.zip(right.decided_at) {
        let comment = right.comment.map(|comment| format!(": {comment}")).unwrap_or_default();
        let when = ago(model.wall_ms, at.0.0);
        lines.push((format!("{} by {reviewer} {when}{comment}", right.decision), theme.dim));
    }
    lines
}
