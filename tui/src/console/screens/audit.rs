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
/// Maximum number of entries kept in memory. Older ones can be seen with a filter.
const LOADED_MAX: usize = 5_000;
/// Rows from the end at which older entries are asked for.
const MARGIN_ROWS: usize = 40;
/// The number of consecutive empty pages after which the search pauses until Enter is pressed. For
/// each page, a node scans a few thousand entries.
const EMPTY_PAGES_MAX: usize = 10;
/// Maximum number of lines about the changes of an entry. An import changes thousands of objects.
const LINES_MAX: usize = 300;
/// The rows that the table's title and column headings take.
const TABLE_HEADER_ROWS: u16 = 2;
const MINUTE_MS: u64 = 60_000;
/// The lookup that resolves the name in the filter's `object:` column.
const OBJECT: QueryKey = QueryKey::Data(View::Audit, 9);
/// The columns of the filter, with their possible values.
const COLUMNS: &str = "by:PERSON actor:CREDENTIAL object:KIND:ID since:2h|3d|2026-11-22 until:2h|2026-11-22 \
    right:scope:SCOPE|\"POST /path\"|\"view module:MODULE/SUB-MODULE\" (who got or lost it)";

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Audit {
    /// The org and the filter whose entries are loaded.
    loaded_for: (Option<OrgCode>, String),
    /// The entries, the newest first, and the revision at which older ones continue.
    loaded: AuditReply,
    /// What the loaded entries did to the relations of the filter's object.
    events: BTreeMap<Revision, Vec<HistoryEvent>>,
    /// The sentence of each entry that has been asked for, if it has one.
    summaries: BTreeMap<Revision, Option<ChangeSummary>>,
    /// The number of older pages without an entry since the last one with some, or since Enter.
    empty_pages: usize,
    /// The last entry that was read with all its changes.
    full_entry: FullEntry,
}

/// The lines about all the changes of an entry. A page has only the first few changes of each.
#[derive(Clone, Debug, Default)]
struct FullEntry {
    revision: Revision,
    lines: Vec<String>,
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
    (model.requests.answered(ENTRIES).is_none() || !is_loaded_for_filter(model)).then_some(ENTRIES)
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    if model.who.is_none() {
        return Ok(Vec::new());
    }

    // The entries cannot be requested until the cluster has resolved the filter's object.
    let mut queries = Vec::new();
    if let Some(name) = object_to_look_up(model) {
        let is_resolved = lookup::meaning(model, OBJECT, &name).is_some();
        queries.push(Query::read(OBJECT, Read::Lookup(Lookup::new(model, name)), Fresh::Once));
        if !is_resolved {
            return match model.requests.error(OBJECT) {
                Some(error) => Err(error.to_string()),
                None => Ok(queries),
            };
        }
    }

    let query = parse_filter(model)?;
    let (columns, _) = split(model.filter_text(View::Audit), COLUMNS)?;
    let right = columns.get("right").copied();
    // A search by right scans the whole period, so it is not repeated after each change.
    let fresh = if right.is_some() { Fresh::Once } else { Fresh::OnChange };
    queries.push(Query::read(ENTRIES, page_read(query.clone(), right), fresh));
    queries.extend(summaries_query(model));

    if needs_older_page(model) {
        let older = AuditQuery { cursor: model.audit.loaded.next, ..query };
        queries.push(Query::read(OLDER, page_read(older, right), Fresh::Once));
    }
    if let Some(entry) = current(model).filter(|entry| is_truncated(entry)) {
        queries.push(Query::read(ENTRY, Read::AuditEntry(entry.revision), Fresh::Once));
    }
    Ok(queries)
}

/// The read for a page of entries: the history of a right or of an object, or the plain log.
fn page_read(query: AuditQuery, right: Option<&str>) -> Read {
    match right {
        Some(right) => Read::RightHistory(right.to_owned(), query),
        None if query.object.is_some() => Read::History(query),
        None => Read::Audit(query),
    }
}

fn needs_older_page(model: &Model) -> bool {
    let AuditReply { entries, next, .. } = &model.audit.loaded;
    let is_near_end = model.cursor(View::Audit).at + MARGIN_ROWS >= entries.len();

    next.is_some()
        && is_near_end
        && entries.len() < LOADED_MAX
        && !is_paused(&model.audit)
        && is_loaded_for_filter(model)
}

/// The query for the missing sentences of the page with the cursor, and of those beside it.
fn summaries_query(model: &Model) -> Option<Query> {
    let first = (model.cursor(View::Audit).at / PAGE).saturating_sub(1) * PAGE;
    let near = rows(model).iter().skip(first).take(3 * PAGE).map(|entry| entry.revision);
    let missing: Vec<_> =
        near.filter(|revision| !model.audit.summaries.contains_key(revision)).take(PAGE).collect();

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

/// Parses the filter into the query for the newest page.
fn parse_filter(model: &Model) -> Result<AuditQuery, String> {
    let (columns, text) = split(model.filter_text(View::Audit), COLUMNS)?;
    let is_other = |column: &&str| !matches!(*column, "right" | "since" | "until");
    if columns.contains_key("right") && (!text.is_empty() || columns.keys().any(is_other)) {
        return Err("`right:` can be combined only with `since:` and `until:`".to_owned());
    }

    // Durations count from a whole minute, so that the query changes only once a minute. `since`
    // counts from the last minute and `until` from the next, so that no entry is left out.
    let last_minute = Tick(model.wall_ms / MINUTE_MS * MINUTE_MS);
    let next_minute = Tick(model.wall_ms.next_multiple_of(MINUTE_MS));

    let mut query = AuditQuery {
        org: model.org.clone(),
        text,
        max: PAGE,
        at: model.at(),
        ..AuditQuery::default()
    };
    for (column, value) in columns {
        match column {
            "right" => {}
            "by" => query.actor = Some(format!("user:{}", value.trim_start_matches("user:"))),
            "actor" => query.actor = Some(value.to_owned()),
            "object" => query.object = Some(resolve_object(model, value)?),
            "since" => query.since = Some(parse_past(value)?.in_utc(last_minute)?),
            _until => query.until = Some(parse_past_until(value)?.in_utc(next_minute)?),
        }
    }
    Ok(query)
}

/// The filter's object, if only the cluster can tell what it means.
fn object_to_look_up(model: &Model) -> Option<Name> {
    let (columns, _) = split(model.filter_text(View::Audit), COLUMNS).ok()?;
    let text =
        columns.get("object").filter(|text| text.starts_with("user:") || !text.contains(':'))?;
    Some(Name::Object((*text).to_owned()))
}

fn resolve_object(model: &Model, text: &str) -> Result<ObjectId, String> {
    let id = lookup::meaning(model, OBJECT, &Name::Object(text.to_owned())).unwrap_or(text);
    parse_object(id, model.org.as_ref()).map_err(|error| error.to_string())
}

/// Whether the loaded entries answer the filter.
fn is_loaded_for_filter(model: &Model) -> bool {
    let (org, text) = &model.audit.loaded_for;
    *org == model.org && text == model.filter_text(View::Audit)
}

/// Whether older entries are asked for only when Enter is pressed.
fn is_paused(audit: &Audit) -> bool {
    audit.loaded.next.is_some() && audit.empty_pages >= EMPTY_PAGES_MAX
}

/// The entries to show: none until the cluster has answered the filter. While the filter is being
/// typed, the earlier entries stay, because no key can act on them then.
pub fn rows(model: &Model) -> &[AuditEntry] {
    if is_loaded_for_filter(model) || model.is_filtering {
        &model.audit.loaded.entries
    } else {
        &[]
    }
}

fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    match (read, result) {
        (Read::Audit(query), Ok(Response::Audit(page))) => on_page(model, key, query, page, &[]),
        (Read::History(query) | Read::RightHistory(_, query), Ok(Response::History(reply))) => {
            let reply = *reply;
            on_page(model, key, query, reply.page, &reply.events);
        }
        (Read::Summaries(request), Ok(Response::Summaries(found))) => {
            // Entries without a summary are recorded too, so that they are not requested again.
            let summaries = &mut model.audit.summaries;
            summaries.extend(request.revisions.iter().map(|revision| (*revision, None)));
            summaries.extend(found.into_iter().map(|summary| (summary.revision, Some(summary))));
        }
        (_, Ok(Response::AuditEntry(entry))) => {
            let lines = changes_lines(&entry.changes, entry.changes_total, LINES_MAX);
            model.audit.full_entry = FullEntry { revision: entry.revision, lines };
        }
        (Read::Lookup(_), result) => keep_reply(model, key, read, result),
        _ => {}
    }
}

/// Stores a page of entries and their events.
fn on_page(
    model: &mut Model,
    key: QueryKey,
    query: &AuditQuery,
    page: AuditReply,
    events: &[HistoryEvent],
) {
    if parse_filter(model).is_err() {
        // The filter that this page answers is no longer known. The page is requested again once
        // the filter is valid.
        return model.requests.forget(key);
    }

    if !is_loaded_for_filter(model) {
        model.audit.events.clear();
        model.audit.summaries.clear();
        model.requests.forget(SUMMARIES);
    }
    for entry_events in events.chunk_by(|a, b| a.revision == b.revision) {
        if let Some(first) = entry_events.first() {
            model.audit.events.insert(first.revision, entry_events.to_vec());
        }
    }

    if query.cursor.is_some() {
        append_older_page(&mut model.audit, page);
    } else if is_loaded_for_filter(model) {
        refresh_newest_page(model, page);
    } else {
        start_new_list(model, page);
    }
}

fn append_older_page(audit: &mut Audit, page: AuditReply) {
    audit.empty_pages = if page.entries.is_empty() { audit.empty_pages + 1 } else { 0 };
    audit.loaded.entries.extend(page.entries);
    audit.loaded.next = page.next;
}

/// Replaces the entries of an earlier filter with the first page of the current one.
fn start_new_list(model: &mut Model, page: AuditReply) {
    // An older page that is in flight would continue the replaced entries.
    model.requests.forget(OLDER);

    model.audit.loaded_for = (model.org.clone(), model.filter_text(View::Audit).to_owned());
    model.audit.loaded = page;
    model.audit.empty_pages = 0;
    model.cursors.entry(View::Audit).or_default().at = 0;
}

/// Puts the newest page in front of the loaded entries, or in their place if a gap separates the
/// two or the list is full. The cursor stays on its entry.
fn refresh_newest_page(model: &mut Model, mut page: AuditReply) {
    let cursor = model.cursor(View::Audit).at;
    let selected = current(model).map(|entry| entry.revision);
    let loaded = &mut model.audit.loaded;

    let can_merge =
        loaded.entries.len() < LOADED_MAX && page.next.is_none_or(|next| next <= loaded.revision);
    if can_merge {
        // The page's entries replace their loaded copies, since they say what was undone meanwhile.
        let is_older = |entry: &AuditEntry| page.next.is_some_and(|next| entry.revision < next);
        page.entries.extend(loaded.entries.drain(..).filter(is_older));
        page.next = page.next.min(loaded.next);
    } else if cursor > 0 {
        // The selected entry would leave the list, so new entries are dropped until the cursor is
        // at the top again.
        return;
    } else {
        // An older page that is in flight would continue the replaced entries.
        model.requests.forget(OLDER);
    }

    let position = page.entries.iter().position(|entry| Some(entry.revision) == selected);
    model.audit.loaded = page;
    model.cursors.entry(View::Audit).or_default().at = position.unwrap_or(cursor);
}

/// The entry under the cursor.
fn current(model: &Model) -> Option<&AuditEntry> {
    rows(model).get(model.cursor(View::Audit).at)
}

/// Stages the undo of this console's last change, and of those that were confirmed with it.
pub fn undo_last(model: &mut Model) {
    if !model.asked.contains_key(&QueryKey::Words) {
        model.undo_queue = model.earlier_commits.clone();
    }
    undo(model, model.last_commit.clone());
}

/// Requests the next undo of the queue, once the previous one is staged.
pub fn continue_undo(model: &mut Model) {
    if !model.asked.contains_key(&QueryKey::Words) {
        let next = model.undo_queue.pop();
        undo(model, next);
    }
}

/// Requests the commands that undo a change, given by its revision and its title, and stages them.
/// The change may belong to another organisation.
pub fn undo(model: &mut Model, change: Option<(Revision, String)>) {
    let Some((revision, title)) = change else { return };

    // If another command is in flight, the pending request is that command's and must not change.
    let was_idle = !model.asked.contains_key(&QueryKey::Words);
    let undo = Subcommand::Undo { revision: revision.0, force: false };
    let command = Invocation::shown_as(undo, &["undo", &revision.to_string()]);
    command_line::ask(model, command, None, None);

    if was_idle && let Some(asked) = model.asked.get_mut(&QueryKey::Words) {
        asked.request.org = None;
        asked.title = Some(format!("undo r{revision}: {title}"));
        model.notify(Tone::Plain, format!("preparing to undo r{revision}: {title}"));
    }
}

/// Draws the list, and beside it the selected entry if there is one.
fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    if current(model).is_some() {
        panes(model, canvas, area, [3, 2], [draw_list, draw_detail]);
    } else {
        draw_list(model, canvas, area);
    }
}

fn draw_list(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    const COLUMNS: &[Column] = &[
        figure("rev", 7, 0),
        text("time", 10, 10, 2),
        text("by", 10, 18, 1),
        text("change", 24, 120, 0),
    ];

    let rows = rows(model);
    let cursor = model.cursor(View::Audit);
    let note = match (model.frozen, cursor.at) {
        (true, _) => "frozen".to_owned(),
        (false, 0) => "live".to_owned(),
        (false, newer) => format!("{newer} newer"),
    };
    let table = Table { note, ..Table::new("Audit log", COLUMNS, pane(model) == 0) };
    if rows.is_empty() {
        let inner = canvas.titled(area, table.title, &table.note, table.focused);
        return draw_empty_list(model, canvas, inner);
    }

    // The last line says what comes after the last entry: older entries, or none.
    let table_area = Rect { height: area.height.saturating_sub(1), ..area };
    let unused = table.rows(canvas, table_area, rows, Some(cursor), |_, entry| row(model, entry));

    let visible_rows = usize::from(table_area.height.saturating_sub(TABLE_HEADER_ROWS));
    if cursor.top + visible_rows >= rows.len() {
        let (text, style) = end_of_list_line(model);
        canvas.text((area.x + 2, unused.y), area.width.saturating_sub(2), &text, style);
    }
}

fn draw_empty_list(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let audit = &model.audit;
    let load = match (model.load(ENTRIES), model.requests.error(OLDER)) {
        (Load::Ready, _) if !is_loaded_for_filter(model) => Load::Loading,
        (Load::Ready, Some(error)) => Load::Failed(error.clone()),
        // A node scans a few thousand entries at a time, so a later page may still have matches.
        (Load::Ready, None) if audit.loaded.next.is_some() && !is_paused(audit) => Load::Loading,
        (load, _) => load,
    };

    // Entries that were compacted, or have not been scanned, might match the filter.
    let has_scanned_all = audit.loaded.next.is_none() && audit.loaded.floor <= Revision(1);
    if has_scanned_all {
        let is_filtered = !model.filter_text(View::Audit).is_empty();
        absent(canvas, area, &load, is_filtered, model.none(("No entries", "")));
    } else {
        let (text, _) = end_of_list_line(model);
        absent(canvas, area, &load, false, (&text, ""));
    }
}

/// Whether an entry came without some of its changes.
fn is_truncated(entry: &AuditEntry) -> bool {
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
    if entry.changes_total == 0
        && let Some(operation) = cluster_operation(&entry.command)
    {
        return operation;
    }
    describe_command(entry)
}

/// Names an entry's command and the objects that it changed.
fn describe_command(entry: &AuditEntry) -> String {
    let objects: Vec<String> = subjects(entry.changes.iter().filter_map(|change| change.id()))
        .iter()
        .map(ToString::to_string)
        .collect();
    let listed = objects.join(", ");

    let command = &entry.command;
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
    let undone =
        entry.undone_by.map(|revision| format!("undone by r{revision}: ")).unwrap_or_default();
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
fn end_of_list_line(model: &Model) -> TextLine {
    let theme = &model.theme;
    let AuditReply { entries, next, floor, .. } = &model.audit.loaded;

    match (model.requests.error(ENTRIES).or(model.requests.error(OLDER)), next) {
        (Some(error), _) => (format!("▲ refresh failed: {error}"), theme.warn),
        (None, Some(_)) if entries.len() >= LOADED_MAX => (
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
        (None, None) if model.sees_all() => ("Start of the audit log".to_owned(), theme.dim),
        (None, None) => ("No earlier entries are visible to you".to_owned(), theme.dim),
    }
}

/// Draws the selected entry: who made it and why, its changes, and last its identifiers. Until all
/// its changes have arrived, it shows those that came with its page.
fn draw_detail(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let Some(entry) = current(model) else { return };
    let title = format!("r{}: {}", entry.revision, entry.command);
    let inner = padded(canvas.titled(area, &title, "", pane(model) > 0), 1);

    let mut sheet = Sheet::new(inner.width);
    add_summary(model, &mut sheet, entry);
    add_events(model, &mut sheet, entry);
    add_changes(model, &mut sheet, entry);
    add_identifiers(model, &mut sheet, entry);
    sheet.draw(canvas, inner, model.cursor(View::Audit).scroll);
}

fn add_summary(model: &Model, sheet: &mut Sheet, entry: &AuditEntry) {
    let theme = &model.theme;
    sheet.line(capitalised(&describe(model, entry)), theme.title);

    let when = ago(model.wall_ms, entry.at.0);
    sheet.field("by", &format!("{}, {when}", actor(model, entry)), theme.text);
    if let Some(reason) = &entry.reason {
        sheet.field("reason", &format!("“{reason}”"), theme.text);
    }
    if let Some(proposal) = &entry.proposed {
        sheet.field("proposed", &proposed(proposal), theme.text);
    }
    if let Some(revision) = entry.undone_by {
        sheet.field("undone", &format!("by r{revision}"), theme.warn);
    }
}

fn add_events(model: &Model, sheet: &mut Sheet, entry: &AuditEntry) {
    let theme = &model.theme;
    let Some(events) = model.audit.events.get(&entry.revision) else { return };

    sheet.heading(theme, &counted(events.len() as u64, "event"));
    for event in events.iter().take(LINES_MAX) {
        sheet.line(event.text.clone(), theme.text);
    }
}

fn add_changes(model: &Model, sheet: &mut Sheet, entry: &AuditEntry) {
    let theme = &model.theme;
    sheet.heading(theme, &counted(entry.changes_total, "change"));
    for (line, style) in names::in_lines(model, diff(model, entry)) {
        sheet.line(line, style);
    }

    let lacks_changes = is_truncated(entry) && model.audit.full_entry.revision != entry.revision;
    if lacks_changes && let Some(error) = model.requests.error(ENTRY) {
        sheet.line(format!("▲ cannot load the remaining changes: {error}"), theme.warn);
    }
}

fn add_identifiers(model: &Model, sheet: &mut Sheet, entry: &AuditEntry) {
    let theme = &model.theme;
    let identifiers = [
        ("time", Some(moment(entry.at))),
        ("org", entry.org.as_ref().map(ToString::to_string)),
        ("credential", entry.actor.clone()),
        ("request", Some(entry.request_id.to_string())),
        ("job", entry.job.map(|job| job.to_string())),
    ];

    sheet.line("", theme.text);
    for (label, value) in identifiers {
        if let Some(value) = value {
            sheet.field(label, &value, theme.dim);
        }
    }
}

/// The lines about an entry's changes, before names replace the IDs.
fn diff(model: &Model, entry: &AuditEntry) -> Vec<TextLine> {
    let lines = if model.audit.full_entry.revision == entry.revision {
        model.audit.full_entry.lines.clone()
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
