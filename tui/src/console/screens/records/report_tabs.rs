//! The tabs that show a report about a record as a table: Usage, History and Managers.

use bailiwick_policy::codec::IdKind;
use bailiwick_policy::object::{AttachmentKind, Delta};
use bailiwick_rpc::api::{
    AbleRow, AuditEntry, AuditQuery, CheckContext, HistoryEvent, HistoryReply, UsageReply,
    UsageRequest, UsageRow, WhoCanRequest,
};

use crate::console::reasons;
use crate::console::screens::prelude::*;
use crate::console::screens::suggest;
use crate::show;

/// The most changes that History lists.
const HISTORY_ENTRIES: usize = 50;
/// The most users that Managers lists.
const EDITOR_ROWS: usize = 100;

pub struct ReportTab {
    pub name: &'static str,
    /// The request for a record, or why the report is not available.
    pub read: fn(&Model, &Item) -> Result<Read, &'static str>,
    pub columns: &'static [Column],
    /// The message for a report without rows.
    pub empty: &'static str,
}

pub const USAGE: ReportTab = ReportTab {
    name: "Usage",
    read: read_usage,
    columns: &[
        text("last used", 10, 12, 0),
        text("kind", 10, 18, 2),
        text("grant", 30, 100, 0),
        text("place", 12, 30, 1),
    ],
    empty: "No grants are in force",
};

pub const HISTORY: ReportTab = ReportTab {
    name: "History",
    read: read_history,
    columns: &[
        text("revision", 8, 8, 1),
        text("when", 10, 12, 0),
        text("by", 12, 24, 2),
        text("command", 16, 24, 3),
        text("change", 30, 140, 0),
    ],
    empty: "No changes are visible in the audit log",
};

/// The users who may edit a store.
pub const EDITORS: ReportTab = ReportTab {
    name: "Editors",
    read: read_editors,
    columns: &[text("user", 16, 36, 0), text("may edit this store because", 30, 60, 0)],
    empty: "Nobody whom you can see may edit this store's record",
};

pub(super) fn row_count(response: &Response) -> usize {
    match response {
        Response::Usage(reply) => reply.rows.len(),
        Response::History(reply) => reply.lines().count(),
        Response::WhoCan(reply) => reply.rows.len(),
        _ => 0,
    }
}

pub(super) fn row(model: &Model, response: &Response, at: usize) -> Vec<Cell> {
    let cells = match response {
        Response::Usage(reply) => reply.rows.get(at).map(|row| usage_row(model, row)),
        Response::History(reply) => {
            reply.lines().nth(at).map(|(entry, event)| history_row(model, entry, event))
        }
        Response::WhoCan(reply) => reply.rows.get(at).map(|row| editor_row(model, row)),
        _ => None,
    };
    cells.unwrap_or_default()
}

/// The places that the rows refer to.
pub(super) fn prose(model: &Model, response: &Response) -> Vec<TextLine> {
    let Response::Usage(reply) = response else { return Vec::new() };
    let top = model.cursor(model.view).top;
    names::of_rows(model, &reply.rows, top, |row| grant_and_place(&row.grant).1.unwrap_or_default())
}

/// The lines below the table: the selected row in full, and what the report leaves out.
pub(super) fn notes(model: &Model, response: &Response, at: usize) -> Vec<TextLine> {
    match response {
        Response::Usage(reply) => usage_notes(model, reply, at),
        Response::History(reply) => history_notes(model, reply, at),
        Response::WhoCan(reply) if reply.next.is_some() => {
            vec![("▲ More users may edit this store: press W.".to_owned(), model.theme.warn)]
        }
        _ => Vec::new(),
    }
}

fn usage_notes(model: &Model, reply: &UsageReply, at: usize) -> Vec<TextLine> {
    let selected = reply.rows.get(at).map(|row| (row.grant.replace('`', ""), model.theme.text));
    let key = model.keymap.key(Some(model.view), suggest::OPEN.name);
    let hint =
        format!("Press {key} for the smallest access group that permits the recorded calls.");
    let hint = (!key.is_empty()).then_some((hint, model.theme.dim));

    selected.into_iter().chain([usage_coverage(model, reply)]).chain(hint).collect()
}

fn history_notes(model: &Model, reply: &HistoryReply, at: usize) -> Vec<TextLine> {
    let theme = &model.theme;
    let mut notes = Vec::new();
    if let Some((entry, event)) = reply.lines().nth(at) {
        notes.push((describe_line(model, entry, event), theme.text));
        let reason = entry.reason.as_ref().map(|reason| format!(" · reason: {reason}"));
        let when = styled::date_and_time(entry.at);
        let line = format!("{when} · {}{}", entry.command, reason.unwrap_or_default());
        notes.push((line, theme.dim));
    }

    let is_on_last_row = at + 1 >= reply.lines().count();
    if reply.page.next.is_some() && is_on_last_row {
        let object = record(model).and_then(id).map(|id| id.to_string()).unwrap_or_default();
        let note = format!("For older changes, filter the audit log (7) by object:{object}");
        notes.push((note, theme.dim));
    }
    notes
}

fn read_usage(model: &Model, item: &Item) -> Result<Read, &'static str> {
    if !model.sees_all() {
        return Err("Usage is visible to owners and platform operators");
    }

    let object = match item {
        // A till has no grants of its own.
        Item::Till { till, .. } => ObjectId::Store(till.org.clone(), till.store.clone()),
        _ => id(item).ok_or("Usage is not recorded for this item")?,
    };
    Ok(Read::Usage(UsageRequest {
        org: model.org.clone(),
        of: Some(object.to_string()),
        ..UsageRequest::default()
    }))
}

fn read_history(model: &Model, item: &Item) -> Result<Read, &'static str> {
    let object = id(item).ok_or("Items of the platform's catalogue have no history")?;
    Ok(Read::History(AuditQuery {
        org: object.org().cloned(),
        object: Some(object),
        max: HISTORY_ENTRIES,
        at: model.at(),
        ..AuditQuery::default()
    }))
}

fn read_editors(model: &Model, store: &Item) -> Result<Read, &'static str> {
    Ok(Read::WhoCan(WhoCanRequest {
        org: model.org.clone(),
        action: "edit".to_owned(),
        resource: "module:Administration/Stores".to_owned(),
        context: CheckContext { place: subject(store), ..CheckContext::default() },
        kind: Some("user".to_owned()),
        max: EDITOR_ROWS,
        at: model.at(),
        ..WhoCanRequest::default()
    }))
}

fn usage_row(model: &Model, row: &UsageRow) -> Vec<Cell> {
    let last = match row.last {
        Some(last) => Cell::new(ago(model.wall_ms, last.0), model.theme.good),
        None => Cell::new("never", model.theme.dim),
    };
    let kind = Cell::new(row.kind.replace('-', " "), model.theme.dim);

    let (grant, place) = grant_and_place(&row.grant);
    let place = place.map(|place| names::in_cell(model, &place));
    vec![last, kind, grant.into(), place.map_or(Cell::new("·", model.theme.dim), Cell::from)]
}

/// Splits the description of a grant into the grant itself and the place that it applies to, if
/// any.
fn grant_and_place(description: &str) -> (String, Option<String>) {
    let description = description.replace("` of store `", "` at store:");
    let Some((grant, place)) = description.rsplit_once("` at ") else {
        return (description.replace('`', ""), None);
    };

    let place = place.trim_matches('`');
    let place = place.parse().map_or_else(|_| place.to_owned(), |place| styled::places(&[place]));
    (grant.replace('`', ""), Some(place))
}

/// Says since when usage has been counted, and what the counts are missing.
fn usage_coverage(model: &Model, reply: &UsageReply) -> TextLine {
    let mut gaps = Vec::new();
    if !reply.silent.is_empty() {
        gaps.push(format!("no response from {}", show::node_list(&reply.silent)));
    }
    if reply.windows.iter().any(|window| window.missed + window.pending > 0) {
        gaps.push("some uses were dropped or are not counted yet".to_owned());
    }
    if reply.next.is_some() {
        gaps.push("`bailiwick audit usage` lists more grants".to_owned());
    }

    let since = styled::date_and_time(reply.since);
    if gaps.is_empty() {
        (format!("Counted since {since}. Press R to refresh."), model.theme.dim)
    } else {
        (format!("▲ Counted since {since}; {}.", gaps.join("; ")), model.theme.warn)
    }
}

fn history_row(model: &Model, entry: &AuditEntry, event: Option<&HistoryEvent>) -> Vec<Cell> {
    let theme = &model.theme;
    let style = if entry.undone_by.is_some() { theme.dim } else { theme.text };
    vec![
        Cell::new(format!("r{}", entry.revision), theme.dim),
        Cell::age(model, entry.at.0),
        entry.actor_label.as_str().into(),
        Cell::new(entry.command.as_str(), theme.dim),
        Cell::new(describe_line(model, entry, event), style),
    ]
}

fn describe_line(model: &Model, entry: &AuditEntry, event: Option<&HistoryEvent>) -> String {
    let text = event.map_or_else(|| describe_entry(model, entry), |event| event.text.clone());
    match entry.undone_by {
        Some(revision) => format!("(undone in r{revision}) {text}"),
        None => text,
    }
}

/// Describes what an audit entry did to the open record and its attachments.
fn describe_entry(model: &Model, entry: &AuditEntry) -> String {
    let object = record(model).and_then(id);
    let is_created_or_deleted = entry
        .changes
        .iter()
        .any(|change| change.id() == object && (change.before.is_none() || change.after.is_none()));

    let parts: Vec<String> = entry
        .changes
        .iter()
        .filter(|change| change.id().map(ObjectId::subject) == object)
        // A link that is created or deleted with its target adds no information.
        .filter(|change| !(is_created_or_deleted && is_link(change)))
        .map(|change| describe_change(change, change.id() == object))
        .collect();

    if parts.is_empty() {
        format!("{} ({})", entry.command, counted(entry.changes_total, "change"))
    } else {
        parts.join("; ")
    }
}

fn is_link(change: &Delta) -> bool {
    matches!(change.id().map(|id| id.classify()), Some(IdKind::Attachment(AttachmentKind::Link, _)))
}

/// Describes a change to the record itself or, if `is_record` is false, to one of its attachments.
fn describe_change(change: &Delta, is_record: bool) -> String {
    match change {
        Delta { before: None, .. } if is_record => "created".to_owned(),
        Delta { after: None, .. } if is_record => "deleted".to_owned(),
        _ => {
            // The first line names the object.
            let lines = show::change_lines(change);
            lines.iter().skip(1).map(|line| line.trim()).collect::<Vec<_>>().join("; ")
        }
    }
}

fn editor_row(model: &Model, row: &AbleRow) -> Vec<Cell> {
    let reason = reasons::describe(&row.reason).unwrap_or(&row.reason);
    vec![row.subject.trim_start_matches("user:").into(), Cell::new(reason, model.theme.dim)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_place_of_a_grant_is_split_off() {
        for (description, grant, place) in [
            (
                "set `desk` of user `kit` at store:north-7",
                "set desk of user kit",
                Some("store:north-7"),
            ),
            ("group `pos` of store `north-7`", "group pos", Some("store:north-7")),
            ("user `ines` as owner", "user ines as owner", None),
        ] {
            assert_eq!(grant_and_place(description), (grant.to_owned(), place.map(str::to_owned)));
        }
    }
}
