//! Audit: who changed what, the newest first, with the details of the entry under the cursor, and
//! undo.

mod evidence;

use std::collections::BTreeMap;

use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_policy::report::attachments::subjects;
use bailiwick_policy::report::overview::ChangeSummary;
use bailiwick_rpc::api::{AuditEntry, AuditQuery, AuditReply, HistoryEvent};
use bailiwick_rpc::call::SummariesRequest;

use super::answers::sheet::{Sheet, output_style};
use super::panes;
use super::prelude::*;
use super::records::styled::padded;
use crate::cli::audit::proposed;
use crate::console::effect::Effects;
use crate::console::filter::split;
use crate::console::lookup::{self, Lookup, Name};
use crate::parse::parse_object;
use crate::sentence::capitalised;
use crate::show::changes_lines;
use crate::time::{moment, parse_past, parse_past_until};

const ENTRIES: QueryKey = QueryKey::Data(View::Audit, 0);
const ENTRY: QueryKey = QueryKey::Data(View::Audit, 1);
const OLDER: QueryKey = QueryKey::Data(View::Audit, 2);
const SUMMARIES: QueryKey = QueryKey::Data(View::Audit, 3);
/// Entries asked for at once.
const PAGE: usize = 100;
/// Maximum number of entries held. Older ones can be seen with a filter.
const HELD_MAX: usize = 5_000;
/// Rows from the end at which older entries are asked for.
const MARGIN_ROWS: usize = 40;
/// Pages without an entry after which only Enter goes on. For each of them, a node looks through
/// some thousand entries.
const EMPTY_PAGES_MAX: usize = 10;
/// Lines about the changes of an entry. An import changes thousands of objects.
const LINES_MAX: usize = 300;
const MINUTE_MS: u64 = 60_000;
/// The meaning of the filter's object.
const OBJECT: QueryKey = QueryKey::Data(View::Audit, 9);
/// The columns of the filter, with their possible values.
const COLUMNS: &str = "by:PERSON actor:CREDENTIAL object:KIND:ID since:2h|3d|2026-11-22 until:2h|2026-11-22 \
    right:scope:SCOPE|\"POST /path\"|\"view module:MODULE/SUB-MODULE\" (who got or lost it)";

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Audit {
    /// The org and the filter whose entries are loaded.
    of: (Option<OrgCode>, String),
    /// The entries, the newest first, and the revision at which older ones continue.
    loaded: AuditReply,
    /// What the loaded entries did to the relations of the filter's object.
    events: BTreeMap<Revision, Vec<HistoryEvent>>,
    /// The sentence of each entry that has been asked for, if it has one.
    summaries: BTreeMap<Revision, Option<ChangeSummary>>,
    /// The number of older pages without an entry since the last one with some, or since Enter.
    empty_pages: usize,
    /// The last entry that was read with all its changes, and the lines about them.
    whole: (Revision, Vec<String>),
}

pub static SCREEN: Screen = Screen {
    title: "Audit",
    needs_org: false,
    keys: KEYS,
    filter: Some(COLUMNS),
    age_query: Some(ENTRIES),
    awaits,
    queries,
    respond,
    focus: |model| if pane(model) > 0 { Focus::Text } else { Focus::Rows(rows(model).len()) },
    copied: |model| current(model).map(|entry| entry.revision.to_string()),
    pane: |model| (pane_mut(model), 1),
    close: |model| std::mem::take(pane_mut(model)) > 0,
    prose: |model| current(model).map(|entry| diff(model, entry)).unwrap_or_default(),
    draw,
    command_line,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "Details",
        "Show the entry's changes, or continue a paused search",
        open_entry,
    )
    .when(can_open),
    Binding::change("undo", "z", "Undo", "Undo the selected change, with a preview", undo_entry)
        .when(can_undo),
    evidence::EXPORT,
    evidence::VERIFY,
];

fn awaits(model: &Model) -> Option<QueryKey> {
    (model.requests.answered(ENTRIES).is_none() || !is_held(model)).then_some(ENTRIES)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    if model.who.is_none() {
        return Ok(Vec::new());
    }
    let mut queries = Vec::new();
    if let Some(name) = typed_object(model) {
        let is_known = lookup::meaning(model, OBJECT, &name).is_some();
        queries.push(Query::read(OBJECT, Read::Lookup(Lookup::new(model, name)), Fresh::Once));
        if !is_known {
            return model
                .requests
                .error(OBJECT)
                .map_or(Ok(queries), |error| Err(error.to_string()));
        }
    }

    let query = filter(model)?;
    let AuditReply { entries, next, .. } = &model.audit.loaded;
    let (columns, _) = split(model.filter_text(View::Audit), COLUMNS)?;
    let read_of = |query: AuditQuery| match columns.get("right") {
        Some(right) => Read::RightHistory((*right).to_owned(), query),
        None if query.object.is_some() => Read::History(query),
        None => Read::Audit(query),
    };
    // A search by right goes through the whole period.
    let fresh = if columns.contains_key("right") { Fresh::Once } else { Fresh::OnChange };
    queries.push(Query::read(ENTRIES, read_of(query.clone()), fresh));
    queries.extend(summaries_query(model));
    let is_near_end = model.cursor(View::Audit).at + MARGIN_ROWS >= entries.len();
    if next.is_some()
        && is_near_end
        && entries.len() < HELD_MAX
        && !is_paused(&model.audit)
        && is_held(model)
    {
        let older = read_of(AuditQuery { cursor: *next, ..query });
        queries.push(Query::read(OLDER, older, Fresh::Once));
    }
    if let Some(entry) = current(model).filter(is_part) {
        queries.push(Query::read(ENTRY, Read::AuditEntry(entry.revision), Fresh::Once));
    }
    Ok(queries)
}

/// The query for the missing sentences of the page with the cursor, and of those beside it.
fn summaries_query(model: &Model) -> Option<Query> {
    let first = (model.cursor(View::Audit).at / PAGE).saturating_sub(1) * PAGE;
    let near = rows(model).iter().skip(first).take(3 * PAGE).map(|entry| entry.revision);
    let missing: Vec<_> =
        near.filter(|it| !model.audit.summaries.contains_key(it)).take(PAGE).collect();
    let request = SummariesRequest::new(Some(model.org.clone()?), missing);
    (!request.revisions.is_empty())
        .then(|| Query::read(SUMMARIES, Read::Summaries(request), Fresh::Once))
}

fn summary<'a>(model: &'a Model, entry: &AuditEntry) -> Option<&'a ChangeSummary> {
    model.audit.summaries.get(&entry.revision)?.as_ref()
}

/// The name of an entry's actor.
fn actor<'a>(model: &'a Model, entry: &'a AuditEntry) -> &'a str {
    summary(model, entry).map_or(&entry.actor_label, |summary| &summary.actor)
}

fn command_line(model: &Model) -> Option<Vec<String>> {
    let (columns, text) = split(model.filter_text(View::Audit), COLUMNS).ok()?;
    let mut words = of_org(model.org.as_ref(), &["audit", "list"]);
    words.extend(columns.into_iter().map(|(column, value)| format!("--{column}={value}")));
    if !text.is_empty() {
        words.push(format!("--text={text}"));
    }
    Some(words)
}

fn has_entry(model: &Model) -> Result<(), &'static str> {
    current(model).map(|_| ()).ok_or("no entry selected")
}

fn can_undo(model: &Model) -> Result<(), &'static str> {
    match current(model) {
        Some(entry) if entry.changes_total == 0 => Err("a cluster operation cannot be undone"),
        _ => has_entry(model),
    }
}

fn can_open(model: &Model) -> Result<(), &'static str> {
    if is_paused(&model.audit) { Ok(()) } else { has_entry(model) }
}

fn open_entry(model: &mut Model, _: &mut Effects) {
    model.audit.empty_pages = 0;
    *pane_mut(model) = u8::from(current(model).is_some());
}

fn undo_entry(model: &mut Model, _: &mut Effects) {
    undo(model, current(model).map(|entry| (entry.revision, entry.command.clone())));
}

/// The query that the filter makes.
fn filter(model: &Model) -> Result<AuditQuery, String> {
    let (columns, text) = split(model.filter_text(View::Audit), COLUMNS)?;
    let mut query = AuditQuery {
        org: model.org.clone(),
        text,
        max: PAGE,
        at: model.at(),
        ..AuditQuery::default()
    };
    // Lengths of time count from a whole minute, so that the query doesn't change more often.
    // `since` counts from the last one and `until` from the next one: no entry is left out.
    let (last_minute, next_minute) = (
        Tick(model.wall_ms / MINUTE_MS * MINUTE_MS),
        Tick(model.wall_ms.next_multiple_of(MINUTE_MS)),
    );
    let is_other = |column: &&str| !matches!(*column, "right" | "since" | "until");
    if columns.contains_key("right") && (!query.text.is_empty() || columns.keys().any(is_other)) {
        return Err("`right:` can be combined only with `since:` and `until:`".to_owned());
    }
    for (column, value) in columns {
        match column {
            "right" => {}
            "by" => query.actor = Some(format!("user:{}", value.trim_start_matches("user:"))),
            "actor" => query.actor = Some(value.to_owned()),
            "object" => query.object = Some(object(model, value)?),
            "since" => query.since = Some(parse_past(value)?.in_utc(last_minute)?),
            _until => query.until = Some(parse_past_until(value)?.in_utc(next_minute)?),
        }
    }
    Ok(query)
}

/// The filter's object, if only the cluster can tell what it means.
fn typed_object(model: &Model) -> Option<Name> {
    let (columns, _) = split(model.filter_text(View::Audit), COLUMNS).ok()?;
    let text = columns.get("object").filter(|it| it.starts_with("user:") || !it.contains(':'))?;
    Some(Name::Object((*text).to_owned()))
}

fn object(model: &Model, text: &str) -> Result<ObjectId, String> {
    let id = lookup::meaning(model, OBJECT, &Name::Object(text.to_owned())).unwrap_or(text);
    parse_object(id, model.org.as_ref()).map_err(|error| error.to_string())
}

/// Whether the loaded entries answer the filter.
fn is_held(model: &Model) -> bool {
    let (org, text) = &model.audit.of;
    *org == model.org && text == model.filter_text(View::Audit)
}

/// Whether older entries are asked for only when Enter is pressed.
fn is_paused(audit: &Audit) -> bool {
    audit.loaded.next.is_some() && audit.empty_pages >= EMPTY_PAGES_MAX
}

/// The entries to show: none until the cluster has answered the filter. While that is being typed,
/// the earlier ones stay: no key acts on them then.
pub fn rows(model: &Model) -> &[AuditEntry] {
    if is_held(model) || model.is_filtering { &model.audit.loaded.entries } else { &[] }
}

fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let (query, mut reply, events) = match (read, result) {
        (Read::Audit(query), Ok(Response::Audit(reply))) => (query, reply, Vec::new()),
        (Read::Summaries(request), Ok(Response::Summaries(found))) => {
            model
                .audit
                .summaries
                .extend(request.revisions.iter().map(|revision| (*revision, None)));
            return model
                .audit
                .summaries
                .extend(found.into_iter().map(|it| (it.revision, Some(it))));
        }
        (Read::History(query) | Read::RightHistory(_, query), Ok(Response::History(reply))) => {
            let reply = *reply;
            (query, reply.page, reply.events)
        }
        (_, Ok(Response::AuditEntry(entry))) => {
            return model.audit.whole =
                (entry.revision, changes_lines(&entry.changes, entry.changes_total, LINES_MAX));
        }
        (Read::Lookup(_), result) => return (BLANK.respond)(model, key, read, result),
        _ => return,
    };
    if filter(model).is_err() {
        // Which filter this answers isn't known any more. It is asked for again once the filter can
        // be read.
        return model.requests.forget(key);
    }
    let of = (model.org.clone(), model.filter_text(View::Audit).to_owned());
    let held = is_held(model);
    if !held {
        model.audit.events.clear();
        model.audit.summaries.clear();
        model.requests.forget(SUMMARIES);
    }
    for of_entry in events.chunk_by(|a, b| a.revision == b.revision) {
        model.audit.events.extend(of_entry.first().map(|it| (it.revision, of_entry.to_vec())));
    }
    let here = current(model).map(|entry| entry.revision).filter(|_| held);
    let (at, Audit { loaded, empty_pages, .. }) = (model.cursor(View::Audit).at, &mut model.audit);
    if query.cursor.is_some() {
        *empty_pages = if reply.entries.is_empty() { *empty_pages + 1 } else { 0 };
        loaded.entries.extend(reply.entries);
        loaded.next = reply.next;
        return;
    }
    let joins = held
        && loaded.entries.len() < HELD_MAX
        && reply.next.is_none_or(|next| next <= loaded.revision);
    if held && !joins && at > 0 {
        // The entry that is being read would leave the list. New ones come when the cursor is at
        // the top again.
        return;
    }
    if joins {
        // The new entries replace loaded ones, since they say what was undone meanwhile.
        reply.entries.extend(
            loaded
                .entries
                .drain(..)
                .filter(|entry| reply.next.is_some_and(|next| entry.revision < next)),
        );
        reply.next = reply.next.min(loaded.next);
    } else {
        // A page that is in progress would continue the entries before.
        model.requests.forget(OLDER);
    }
    let place = here.and_then(|here| reply.entries.iter().position(|entry| entry.revision == here));
    let empty_pages = if held { *empty_pages } else { 0 };
    (model.audit.of, model.audit.loaded, model.audit.empty_pages) = (of, reply, empty_pages);
    model.cursors.entry(View::Audit).or_default().at = place.unwrap_or(if held { at } else { 0 });
}

/// The entry under the cursor.
fn current(model: &Model) -> Option<&AuditEntry> {
    rows(model).get(model.cursor(View::Audit).at)
}

/// Asks for what undoes a change, given by its revision and its title, and stages that. It may be a
/// change of another organisation.
pub fn undo(model: &mut Model, of: Option<(Revision, String)>) {
    let Some((revision, what)) = of else { return };
    let is_free = !model.asked.contains_key(&QueryKey::Words);
    let undo = Subcommand::Undo { revision: revision.0 };
    let command = Invocation::shown_as(undo, &["undo", &revision.to_string()]);
    command_line::ask(model, command, None, None);
    if let Some(asked) = model.asked.get_mut(&QueryKey::Words).filter(|_| is_free) {
        asked.request.org = None;
        asked.title = Some(format!("undo r{revision}: {what}"));
        model.notify(Tone::Plain, format!("preparing to undo r{revision}: {what}"));
    }
}

/// Draws the list, and beside it the selected entry if there is one.
fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if current(model).is_some() {
        panes(model, canvas, area, [3, 2], [list, draw_detail]);
    } else {
        list(model, canvas, area);
    }
}

fn list(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    const COLUMNS: &[Column] = &[
        figure("rev", 7, 0),
        text("time", 10, 10, 2),
        text("by", 10, 18, 1),
        text("change", 24, 120, 0),
    ];
    let (audit, rows) = (&model.audit, rows(model));
    let note = match (model.frozen, model.cursor(View::Audit).at) {
        (true, _) => "frozen".to_owned(),
        (false, 0) => "live".to_owned(),
        (false, newer) => format!("{newer} newer"),
    };
    let table = Table { note, ..Table::new("Audit log", COLUMNS, pane(model) == 0) };
    if rows.is_empty() {
        let inner = canvas.titled(area, table.title, &table.note, table.focused);
        let load = match (model.load(ENTRIES), model.requests.error(OLDER)) {
            (Load::Ready, _) if !is_held(model) => Load::Loading,
            (Load::Ready, Some(error)) => Load::Failed(error.clone()),
            // A node looks through some thousand entries at a time.
            (Load::Ready, None) if audit.loaded.next.is_some() && !is_paused(audit) => {
                Load::Loading
            }
            (load, _) => load,
        };
        // Where entries are gone, or weren't looked at, some may match.
        let is_certain = audit.loaded.next.is_none() && audit.loaded.floor <= Revision(1);
        let (filtered, (text, _)) =
            (is_certain && !model.filter_text(View::Audit).is_empty(), beyond(model));
        return absent(
            canvas,
            inner,
            &load,
            filtered,
            if is_certain { model.none(("No entries", "")) } else { (text.as_str(), "") },
        );
    }
    // The last line says what comes after the last entry: older entries, or none.
    let above = Rect { height: area.height.saturating_sub(1), ..area };
    let left = table
        .rows(canvas, above, rows, Some(model.cursor(View::Audit)), |_, entry| row(model, entry));
    let seen =
        model.cursor(View::Audit).top + usize::from(above.height.saturating_sub(2)) >= rows.len();
    if seen {
        let (text, style) = beyond(model);
        canvas.text((area.x + 2, left.y), area.width.saturating_sub(2), &text, style);
    }
}

/// Whether an entry came without some of its changes.
fn is_part(entry: &&AuditEntry) -> bool {
    entry.changes_total > entry.changes.len() as u64
}

/// What an entry did. Without a sentence, it is described by its command and some of its objects.
fn describe(model: &Model, entry: &AuditEntry) -> String {
    match model.audit.events.get(&entry.revision).map(Vec::as_slice) {
        Some([only]) => return only.text.clone(),
        Some([first, rest @ ..]) => {
            return format!("{}, and {} more", first.text, count(rest.len() as u64));
        }
        Some([]) | None => {}
    }
    if let Some(summary) = summary(model, entry) {
        return summary.action.clone();
    }
    if let Some(operation) = cluster_operation(&entry.command).filter(|_| entry.changes_total == 0)
    {
        return operation;
    }
    let objects: Vec<String> = subjects(entry.changes.iter().filter_map(|change| change.id()))
        .iter()
        .map(ToString::to_string)
        .collect();
    let (command, listed) = (&entry.command, objects.join(", "));
    match entry.changes_total.saturating_sub(entry.changes.len() as u64) {
        _ if objects.is_empty() => format!("ran `{command}`"),
        0 => format!("ran `{command}` on {listed}"),
        more => format!("ran `{command}` on {listed} and {} more", count(more)),
    }
}

/// Puts a cluster operation, such as `cluster add 4`, into the past tense.
fn cluster_operation(command: &str) -> Option<String> {
    let (verb, object) = command.strip_prefix("cluster ")?.split_once(' ')?;
    let past = match verb {
        "upgrade" => "upgraded the cluster",
        "add" => "added node",
        "move" => "moved node",
        "promote" => "promoted node",
        _ => return None,
    };
    Some(format!("{past} {object}"))
}

fn row(model: &Model, entry: &AuditEntry) -> Row {
    let theme = &model.theme;
    let undone = entry.undone_by.map(|by| format!("undone by r{by}: ")).unwrap_or_default();
    let reason = entry.reason.as_ref().map(|reason| format!(" · {reason}")).unwrap_or_default();
    let style = if entry.undone_by.is_some() { theme.disabled } else { theme.text };
    vec![
        Cell::from(format!("r{}", entry.revision)),
        Cell::age(model, entry.at.0),
        Cell::from(actor(model, entry)),
        Cell::new(format!("{undone}{}{reason}", describe(model, entry)), style),
    ]
    .into()
}

/// The line after the last entry: whether older entries are loading, are gone, or don't exist.
fn beyond(model: &Model) -> TextLine {
    let (theme, AuditReply { entries, next, floor, .. }) = (&model.theme, &model.audit.loaded);
    match (model.requests.error(ENTRIES).or(model.requests.error(OLDER)), next) {
        (Some(error), _) => (format!("▲ refresh failed: {error}"), theme.warn),
        (None, Some(_)) if entries.len() >= HELD_MAX => (
            format!(
                "Showing {} entries. Use a filter to see older ones.",
                count(entries.len() as u64)
            ),
            theme.warn,
        ),
        (None, Some(next)) if is_paused(&model.audit) => {
            (format!("No more matches back to r{next}. Press enter to continue."), theme.warn)
        }
        (None, Some(_)) => ("◌ Loading older entries…".to_owned(), theme.dim),
        (None, None) if *floor > Revision(1) => {
            (format!("Entries before r{floor} have been compacted."), theme.warn)
        }
        (None, None) => (
            if model.sees_all() {
                "Start of the audit log"
            } else {
                "No earlier entries are visible to you"
            }
            .to_owned(),
            theme.dim,
        ),
    }
}

/// Draws the selected entry: who made it and why, its changes, and last its identifiers. Until all
/// its changes have arrived, it shows those that came with its page.
fn draw_detail(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let (theme, Some(entry)) = (&model.theme, current(model)) else { return };
    let title = format!("r{}: {}", entry.revision, entry.command);
    let inner = padded(canvas.titled(area, &title, "", pane(model) > 0), 1);
    let mut sheet = Sheet::new(inner.width);
    sheet.line(capitalised(&describe(model, entry)), theme.title);
    let when = ago(model.wall_ms, entry.at.0);
    sheet.field("by", &format!("{}, {when}", actor(model, entry)), theme.text);
    if let Some(reason) = &entry.reason {
        sheet.field("reason", &format!("“{reason}”"), theme.text);
    }
    if let Some(proposal) = &entry.proposed {
        sheet.field("proposed", &proposed(proposal), theme.text);
    }
    if let Some(by) = entry.undone_by {
        sheet.field("undone", &format!("by r{by}"), theme.warn);
    }

    if let Some(events) = model.audit.events.get(&entry.revision) {
        sheet.heading(theme, &counted(events.len() as u64, "event"));
        for event in events.iter().take(LINES_MAX) {
            sheet.line(event.text.clone(), theme.text);
        }
    }
    sheet.heading(theme, &counted(entry.changes_total, "change"));
    for (line, style) in names::in_lines(model, diff(model, entry)) {
        sheet.line(line, style);
    }
    let is_whole = model.audit.whole.0 == entry.revision;
    if let Some(error) = model.requests.error(ENTRY).filter(|_| !is_whole && is_part(&entry)) {
        sheet.line(format!("▲ cannot load the remaining changes: {error}"), theme.warn);
    }

    sheet.line("", theme.text);
    let identifiers = [
        ("time", Some(moment(entry.at))),
        ("org", entry.org.as_ref().map(ToString::to_string)),
        ("credential", entry.actor.clone()),
        ("request", Some(entry.request_id.to_string())),
        ("job", entry.job.map(|job| job.to_string())),
    ];
    for (label, value) in identifiers {
        if let Some(value) = value {
            sheet.field(label, &value, theme.dim);
        }
    }
    sheet.draw(canvas, inner, model.cursor(View::Audit).scroll);
}

/// The lines about an entry's changes, before names replace the IDs.
fn diff(model: &Model, entry: &AuditEntry) -> Vec<TextLine> {
    let lines = if model.audit.whole.0 == entry.revision {
        model.audit.whole.1.clone()
    } else {
        changes_lines(&entry.changes, entry.changes_total, LINES_MAX)
    };
    lines.into_iter().map(|line| (line.clone(), output_style(&model.theme, &line))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cluster_operations_read_as_sentences() {
        for (command, sentence) in [
            ("cluster upgrade to version 2", Some("upgraded the cluster to version 2")),
            ("cluster promote 4", Some("promoted node 4")),
            ("zone edit", None),
        ] {
            assert_eq!(cluster_operation(command).as_deref(), sentence);
        }
    }
}
