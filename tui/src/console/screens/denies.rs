//! Denials: the requests that were denied, or that a trial would deny, grouped by endpoint, reason
//! and access group. An open group lists its tills and other subjects. The node applies the filter.

mod draw;
mod repair;

use std::cmp::Reverse;

use bailiwick_policy::trial::TrialEnd;
use bailiwick_rpc::api::{ApiError, Denial, DenialGroup, DenialMode, DenialsReply, DenialsRequest};

use super::prelude::*;
use super::{explain, trials};
use crate::cli::denies::key;
use crate::console::effect::Effects;
use crate::console::model::Cursor;
use crate::console::stage::GroupLabel;

const DENIALS: QueryKey = QueryKey::Data(View::Denies, 0);
/// Milliseconds between reads.
const EVERY_MS: u64 = 2_000;
const ROWS_MAX: usize = 500;
/// Denials whose last times are about this close count as equally recent, in milliseconds.
const EQUALLY_RECENT_MS: u64 = 5 * 60_000;

const FILTER: &str = "any store selector, such as store:CODE or zone:CODE; till:STORE/TILL user:ID \
    application:ID group:NAME trial:NAME reason:CODE status:denied|trial|open since:2h until:DATE \
    at:\"yesterday 14:02\"";

/// The state of the screen.
#[derive(Clone, Debug, Default)]
pub struct Denials {
    open: Option<OpenGroup>,
    /// The repair that has been asked for, until the node has answered.
    repair: Option<repair::Repair>,
}

/// The group whose subjects are listed, and the list of groups as it was left.
#[derive(Clone, Debug)]
struct OpenGroup {
    group: DenialGroup,
    list_cursor: Cursor,
    list_reply: Option<(Read, Response)>,
}

pub static SCREEN: Screen = Screen {
    title: "Denials",
    keys: KEYS,
    filter: Some(FILTER),
    age_query: Some(DENIALS),
    awaits,
    queries,
    respond,
    refresh_derived: restore_list,
    focus: |model| Focus::Rows(listed(model).len()),
    sideways: |model, to_right| if to_right { open_group(model) } else { *pane_mut(model) = 0 },
    close: |model| std::mem::take(pane_mut(model)) > 0,
    copied,
    prose: draw::prose,
    draw: draw::draw,
    command_line,
    ..BLANK
};

const KEYS: &[Binding] = &[
    Binding::new(
        "open",
        "enter",
        "Open",
        "List the tills and paths of the selected row, or explain the selected till",
        open_or_explain,
    )
    .when(has_selection),
    repair::ALLOW,
    trials::ENFORCE_EVERYWHERE,
    Binding::new(
        "explain-denial",
        "x",
        "Explain",
        "Explain the last denial of the row, with the change that caused it",
        |model, _| explain::open(model, View::Explain),
    )
    .when(has_selection),
    trials::DROP_EVERYWHERE,
];

/// What the table lists.
#[derive(Clone, Copy)]
enum Listed<'a> {
    Groups(&'a [DenialGroup]),
    Subjects(&'a [Denial]),
}

impl Listed<'_> {
    fn len(self) -> usize {
        match self {
            Self::Groups(groups) => groups.len(),
            Self::Subjects(rows) => rows.len(),
        }
    }
}

/// The rows of the table; none while the filter is invalid.
fn listed(model: &Model) -> Listed<'_> {
    match reply(model).filter(|_| filter_error(model).is_none()) {
        None => Listed::Groups(&[]),
        // A node of the previous release sends no groups.
        Some(reply) if model.denials.open.is_some() || !reply.is_grouped => {
            Listed::Subjects(&reply.rows)
        }
        Some(reply) => Listed::Groups(&reply.groups),
    }
}

#[cfg(test)]
pub fn row_count(model: &Model) -> usize {
    listed(model).len()
}

/// The selected denial, or the last one of the selected group.
pub fn current(model: &Model) -> Option<&Denial> {
    let at = model.cursor(View::Denies).at;
    match listed(model) {
        Listed::Groups(groups) => groups.get(at).map(|group| &group.latest),
        Listed::Subjects(rows) => rows.get(at),
    }
}

/// The group that is open, or else the one under the cursor.
fn current_group(model: &Model) -> Option<&DenialGroup> {
    match (&model.denials.open, listed(model)) {
        (Some(open), _) => Some(&open.group),
        (None, Listed::Groups(groups)) => groups.get(model.cursor(View::Denies).at),
        (None, Listed::Subjects(_)) => None,
    }
}

/// The access group that lacks the grant, under its ID if its name is unknown.
fn access_group(group: &DenialGroup) -> Option<GroupLabel> {
    let id = group.key.access_group.as_ref()?;
    Some((id.clone(), group.access_group_name.as_deref().unwrap_or(id.as_str()).into()))
}

/// The access group of the selected denial, if it was observed in a way that can end like this.
pub fn group_to_end(model: &Model, end: TrialEnd) -> Option<GroupLabel> {
    let group = current_group(model)?;
    match (group.key.mode, end) {
        (DenialMode::Trial, _) | (DenialMode::Open, TrialEnd::Enforce) => access_group(group),
        (DenialMode::Open, TrialEnd::Drop) | (DenialMode::Enforced, _) => None,
    }
}

fn has_selection(model: &Model) -> Result<(), &'static str> {
    current(model).map(|_| ()).ok_or("no denial selected")
}

fn open_or_explain(model: &mut Model, _: &mut Effects) {
    match listed(model) {
        Listed::Groups(_) => open_group(model),
        Listed::Subjects(_) => explain::open(model, View::Explain),
    }
}

fn open_group(model: &mut Model) {
    let Some(group) = current_group(model).filter(|_| pane(model) == 0).cloned() else { return };

    let list_cursor = model.cursors.remove(&View::Denies).unwrap_or_default();
    let list_reply = model.requests.replies.remove(&DENIALS);
    model.denials.open = Some(OpenGroup { group, list_cursor, list_reply });
    *pane_mut(model) = 1;
}

/// Shows the groups as they were left, once the focus has returned to them.
fn restore_list(model: &mut Model) {
    if pane(model) > 0 {
        return;
    }
    let Some(OpenGroup { list_cursor, list_reply, .. }) = model.denials.open.take() else { return };

    model.cursors.insert(View::Denies, list_cursor);
    model.requests.replies.remove(&DENIALS);
    model.requests.replies.extend(list_reply.map(|reply| (DENIALS, reply)));
}

fn awaits(model: &Model) -> Option<QueryKey> {
    let is_answered = matches!(
        model.requests.reply(DENIALS),
        Some((Read::Denials(asked), _)) if *asked == request(model)
    );
    if is_answered { repair::query(model).map(|query| query.key) } else { Some(DENIALS) }
}

fn queries(model: &Model) -> Result<Vec<Query>, String> {
    let denials = Query::read(DENIALS, Read::Denials(request(model)), Fresh::Every(EVERY_MS));
    Ok([denials].into_iter().chain(repair::query(model)).collect())
}

fn request(model: &Model) -> DenialsRequest {
    DenialsRequest {
        org: model.org.clone(),
        filter: model.filter_text(View::Denies).to_owned(),
        group: model.denials.open.as_ref().map(|open| open.group.key.clone()),
        max: ROWS_MAX,
        ..DenialsRequest::default()
    }
}

/// Stores a reply. The cursor stays on its row, wherever that has moved, unless the cursor is on
/// the first row.
fn respond(
    model: &mut Model,
    query: QueryKey,
    read: &Read,
    mut result: Result<Response, CallError>,
) {
    if query != DENIALS {
        return repair::respond(model, result);
    }

    if let Ok(Response::Denials(reply)) = &mut result {
        sort_steadily(&mut reply.groups, |group| (group.latest.last.0, group.count));
        sort_steadily(&mut reply.rows, |row| (row.last.0, row.count));
    }

    let is_below_first = model.cursor(View::Denies).at > 0;
    let group = current_group(model).map(|group| group.key.clone());
    let row = current(model).map(key);
    keep_reply(model, query, read, result);

    let moved_to = match listed(model) {
        Listed::Groups(groups) => groups.iter().position(|it| Some(&it.key) == group.as_ref()),
        Listed::Subjects(rows) => rows.iter().position(|it| Some(key(it)) == row),
    };
    if let Some(at) = moved_to.filter(|_| is_below_first) {
        model.cursors.entry(View::Denies).or_default().at = at;
    }
}

/// Puts the recent rows first, and the frequent ones first among those. Sorted by time alone, rows
/// would swap places with every call.
fn sort_steadily<T>(rows: &mut [T], last_and_count: fn(&T) -> (u64, u64)) {
    let newest = rows.iter().map(|row| last_and_count(row).0).max().unwrap_or(0);
    rows.sort_by_key(|row| {
        let (last, count) = last_and_count(row);
        ((newest - last) / EQUALLY_RECENT_MS, Reverse(count))
    });
}

fn reply(model: &Model) -> Option<&DenialsReply> {
    match model.requests.reply(DENIALS)? {
        (_, Response::Denials(reply)) => Some(reply),
        _ => None,
    }
}

/// Why the node has rejected the filter.
fn filter_error(model: &Model) -> Option<&CallError> {
    model.requests.error(DENIALS).filter(|error| error.code() == ApiError::BAD_REQUEST)
}

fn copied(model: &Model) -> Option<String> {
    current(model).map(|row| format!("{} {} {}", row.subject, row.method, row.path))
}

/// No command prints the rows of exactly one group.
fn command_line(model: &Model) -> Option<Vec<String>> {
    let mut words = of_org(model.org.as_ref(), &["audit", "denies"]);

    let filter = model.filter_text(View::Denies);
    if !filter.is_empty() {
        words.push(format!("--where={filter}"));
    }
    model.denials.open.is_none().then_some(words)
}
