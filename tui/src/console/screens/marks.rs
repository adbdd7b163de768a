//! Marks: the records of a list that the next change applies to. A range marks all records between
//! its start and the cursor.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::report::list::{Anchor, ListQuery};

use super::prelude::*;
use crate::console::effect::Effects;
use crate::console::listing::Listing;
use crate::console::navigation::step;

/// Maximum number of records that one key marks: ten allocations of the largest size.
pub const MARKS_MAX: usize = 20_000;

/// The marked records of a view.
#[derive(Clone, Debug, Default)]
pub struct Marks {
    /// The records by their keys, as they were last seen. The filter may hide some.
    pub rows: BTreeMap<String, Item>,
    /// Where a range was started, and the keys of the records that only the range marks.
    pub range: Option<(String, BTreeSet<String>)>,
    /// The query for all records that are to be marked, while it is in progress.
    loading: Option<ListQuery>,
}

pub const MARK: Binding =
    Binding::new("mark", "space", "Mark", "Mark or unmark the row, and move down", toggle_mark)
        .when(|model| is_in_list(model).and_then(|()| in_reach(model)));

pub const MARK_ALL: Binding =
    Binding::new("mark-all", "*", "Mark all", "Mark all rows that match the filter", mark_all)
        .when(|model| {
            is_in_list(model)?;
            matching_query(model).map(drop).ok_or("the filter is invalid")
        });

pub const RANGE: Binding =
    Binding::new("range", "v", "Range", "Start or end a range of marks", toggle_range)
        .when(is_in_list);

pub const UNMARK: Binding = Binding::new(
    "unmark",
    "u",
    "Unmark",
    "Clear all marks, including those hidden by the filter",
    unmark_all,
)
.when(|model| if model.marks(model.view).is_empty() { Err("no rows are marked") } else { Ok(()) })
.rowless();

/// Ends a range, or else toggles the mark of the row and moves to the next one.
fn toggle_mark(model: &mut Model, _: &mut Effects) {
    let Some(item) = record(model).cloned() else { return };
    let marks = model.marks.entry(model.view).or_default();
    if marks.range.take().is_some() {
        return;
    }

    if marks.rows.remove(&item.key()).is_none() {
        marks.rows.insert(item.key(), item);
    }
    step(model, 1);
}

fn toggle_range(model: &mut Model, _: &mut Effects) {
    // The range must be checked before it is ended.
    let completeness = in_reach(model);
    let cursor_key = record(model).map(Item::key);

    let marks = model.marks.entry(model.view).or_default();
    marks.range = match marks.range {
        Some(_) => None,
        None => cursor_key.map(|start| (start, BTreeSet::new())),
    };

    if let Err(why) = completeness {
        model.notify(Tone::Warn, format!("no range was marked: {why}"));
    }
}

fn unmark_all(model: &mut Model, _: &mut Effects) {
    let marks = model.marks.remove(&model.view).unwrap_or_default();
    model.notify(Tone::Plain, format!("{} cleared", counted(marks.rows.len() as u64, "mark")));
}

/// The query for the records that match the filter. Returns `None` if the filter is invalid.
fn matching_query(model: &Model) -> Option<ListQuery> {
    let (list, text) = (model.view.screen().list)(model.filter_text(model.view)).ok()?;
    Some(ListQuery {
        org: model.org.clone(),
        list,
        text,
        anchor: Anchor::Start,
        limit: PAGE_ROWS_MAX,
    })
}

fn mark_all(model: &mut Model, _: &mut Effects) {
    // The query is stored, because the filter may change before the response arrives.
    model.marks.entry(model.view).or_default().loading = matching_query(model);
    model.requests.forget(QueryKey::Data(model.view, 0));
}

/// The query for the records that are being marked.
pub fn query(model: &Model) -> Option<Query> {
    let read = Read::ListAll(model.marks.get(&model.view)?.loading.clone()?, model.at(), MARKS_MAX);
    Some(Query::read(QueryKey::Data(model.view, 0), read, Fresh::Once))
}

pub fn awaits(model: &Model) -> Option<QueryKey> {
    query(model).map(|query| query.key)
}

/// Marks the records that [`query`] has loaded. Any other response is stored as usual.
pub fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let QueryKey::Data(view, 0) = key else { return keep_reply(model, key, read, result) };

    let was_loading = model.marks.entry(view).or_default().loading.take().is_some();
    match result {
        Ok(Response::ListAll(rows, has_more)) if was_loading => {
            mark_loaded(model, view, rows, has_more)
        }
        Ok(_) => {}
        Err(error) => {
            let noun = view.screen().noun;
            model.notify(Tone::Bad, format!("cannot mark the {noun}s: {error}"));
        }
    }
}

fn mark_loaded(model: &mut Model, view: View, rows: Vec<Item>, has_more: bool) {
    let marks = model.marks.entry(view).or_default();
    let count_before = marks.rows.len();
    // An open range would unmark some of these rows when it shrinks.
    marks.range = None;
    marks.rows.extend(rows.into_iter().map(|row| (row.key(), row)));

    let added = counted((marks.rows.len() - count_before) as u64, view.screen().noun);
    if has_more {
        let text = format!("{added} marked; more than {MARKS_MAX} match, so narrow the filter");
        model.notify(Tone::Warn, text);
    } else {
        model.notify(Tone::Plain, format!("{added} marked"));
    }
}

fn is_in_list(model: &Model) -> Result<(), &'static str> {
    if pane(model) > 0 { Err("press esc to return to the list") } else { Ok(()) }
}

/// Fails if the marks are incomplete, as they are if the start of a range isn't loaded.
pub fn in_reach(model: &Model) -> Result<(), &'static str> {
    if awaits(model).is_some() {
        return Err("rows are still being marked");
    }

    let range = model.marks.get(&model.view).and_then(|marks| marks.range.as_ref());
    let Some((start, _)) = range else { return Ok(()) };
    let list = model.lists.get(&QueryKey::Rows(model.view, 0));
    if list.and_then(|list| list.range_from(start)).is_none() {
        return Err("the range is too long; use a filter and press * to mark all");
    }
    Ok(())
}

/// Marks the records that lie in the range now, and updates the copies of the marked records. The
/// marks do not change while a dialog is open, because the dialog may refer to them.
pub fn refresh(model: &mut Model) {
    if model.overlay.is_some() {
        return;
    }
    let Some(list) = model.lists.get(&QueryKey::Rows(model.view, 0)) else { return };
    let Some(marks) = model.marks.get_mut(&model.view) else { return };

    update_range(marks, list);
    for row in &list.rows {
        if let Some(marked) = marks.rows.get_mut(&row.key()) {
            marked.clone_from(row);
        }
    }
}

/// Replaces the marks of the range with the rows between its start and the cursor.
fn update_range(marks: &mut Marks, list: &Listing) {
    let Some((start, added)) = &mut marks.range else { return };
    for key in std::mem::take(added) {
        marks.rows.remove(&key);
    }

    let rows = list.range_from(start).and_then(|range| list.rows.get(range)).unwrap_or_default();
    for row in rows {
        if marks.rows.insert(row.key(), row.clone()).is_none() {
            added.insert(row.key());
        }
    }
}

/// Cancels the range and removes the marks that it added. Returns false if there is no range.
pub fn cancel_range(model: &mut Model) -> bool {
    let Some(marks) = model.marks.get_mut(&model.view) else { return false };
    let Some((_, added)) = marks.range.take() else { return false };

    marks.rows.retain(|key, _| !added.contains(key));
    true
}

/// The marks that an action applies to. While a record is open, no marks apply.
pub fn in_effect(model: &Model) -> &BTreeMap<String, Item> {
    static NONE: BTreeMap<String, Item> = BTreeMap::new();
    if pane(model) > 0 { &NONE } else { model.marks(model.view) }
}

/// The marked records, or the one under the cursor if none is marked.
pub fn chosen(model: &Model) -> impl Iterator<Item = &Item> {
    let marks = in_effect(model);
    marks.values().chain(record(model).filter(|_| marks.is_empty()))
}

/// Shows the result of staging a change for the marked records, and unmarks them on success.
pub fn staged(model: &mut Model, result: Result<(), &'static str>, text: String) {
    if result.is_ok() && pane(model) == 0 {
        model.marks.remove(&model.view);
    }
    pipeline::staged(model, result, text);
}
