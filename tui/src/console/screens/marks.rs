//! Marks: the records of a list that the next change is about. A range marks all between its start
//! and the cursor.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::report::list::{Anchor, ListQuery};

use super::prelude::*;
use crate::console::effect::Effects;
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
            matching(model).map(drop).ok_or("the filter is invalid")
        });

pub const RANGE: Binding =
    Binding::new("range", "v", "Range", "Start or end a range of marks", |model, _| {
        let (here, reaches) = (record(model).map(Item::key), in_reach(model));
        let marks = model.marks.entry(model.view).or_default();
        marks.range =
            if marks.range.is_some() { None } else { here.map(|from| (from, BTreeSet::new())) };
        if let Err(why) = reaches {
            model.notify(Tone::Warn, format!("no range was marked: {why}"));
        }
    })
    .when(is_in_list);

pub const UNMARK: Binding = Binding::new(
    "unmark",
    "u",
    "Unmark",
    "Clear all marks, including those hidden by the filter",
    |model, _| {
        let marks = model.marks.remove(&model.view).unwrap_or_default();
        model.notify(Tone::Plain, format!("{} cleared", counted(marks.rows.len() as u64, "mark")));
    },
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

fn matching(model: &Model) -> Option<ListQuery> {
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
    // The filter may change before the answer is there.
    model.marks.entry(model.view).or_default().loading = matching(model);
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

/// Marks the records that [`query`] has loaded, and keeps any other answer.
pub fn respond(model: &mut Model, key: QueryKey, read: &Read, result: Result<Response, CallError>) {
    let QueryKey::Data(view, 0) = key else { return (BLANK.respond)(model, key, read, result) };
    let (marks, noun) = (model.marks.entry(view).or_default(), view.screen().noun);
    match (marks.loading.take(), result) {
        (Some(_), Ok(Response::ListAll(rows, more))) => {
            let before = marks.rows.len();
            // An open range would take them back.
            marks.range = None;
            marks.rows.extend(rows.into_iter().map(|row| (row.key(), row)));
            let added = counted((marks.rows.len() - before) as u64, noun);
            let (tone, rest) = if more {
                (Tone::Warn, format!("; more than {MARKS_MAX} match, so narrow the filter"))
            } else {
                (Tone::Plain, String::new())
            };
            model.notify(tone, format!("{added} marked{rest}"));
        }
        (_, Ok(_)) => {}
        (_, Err(error)) => model.notify(Tone::Bad, format!("cannot mark the {noun}s: {error}")),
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
    let reaches = |from: &str| {
        model
            .lists
            .get(&QueryKey::Rows(model.view, 0))
            .is_some_and(|list| list.range_from(from).is_some())
    };
    if range.is_none_or(|(from, _)| reaches(from)) {
        Ok(())
    } else {
        Err("the range is too long; use a filter and press * to mark all")
    }
}

/// Marks what lies in the range now, and updates what is known of the marked records. While a
/// dialog asks what to do with them, they stay as they are.
pub fn refresh(model: &mut Model) {
    let list = model.lists.get(&QueryKey::Rows(model.view, 0)).filter(|_| model.overlay.is_none());
    let (Some(list), Some(marks)) = (list, model.marks.get_mut(&model.view)) else { return };
    if let Some((from, added)) = &mut marks.range {
        std::mem::take(added).iter().for_each(|key| drop(marks.rows.remove(key)));
        for row in list.range_from(from).and_then(|range| list.rows.get(range)).unwrap_or_default()
        {
            if marks.rows.insert(row.key(), row.clone()).is_none() {
                added.insert(row.key());
            }
        }
    }
    for row in &list.rows {
        if let Some(marked) = marks.rows.get_mut(&row.key()) {
            marked.clone_from(row);
        }
    }
}

/// Gives up a range, with what it has marked. Returns false if there is none.
pub fn cancel_range(model: &mut Model) -> bool {
    let Some(marks) = model.marks.get_mut(&model.view) else { return false };
    marks.range.take().map(|(_, added)| marks.rows.retain(|key, _| !added.contains(key))).is_some()
}

/// The marks that an action applies to. In an open record, it applies only to what is shown.
pub fn in_effect(model: &Model) -> &BTreeMap<String, Item> {
    static NONE: BTreeMap<String, Item> = BTreeMap::new();
    if pane(model) > 0 { &NONE } else { model.marks(model.view) }
}

/// The marked records, or the one under the cursor if none is marked.
pub fn chosen(model: &Model) -> impl Iterator<Item = &Item> {
    let marks = in_effect(model);
    marks.values().chain(record(model).filter(|_| marks.is_empty()))
}

/// Shows the result of staging something for the marked records. They are no longer marked then.
pub fn staged(model: &mut Model, result: Result<(), &'static str>, text: String) {
    if result.is_ok() && pane(model) == 0 {
        model.marks.remove(&model.view);
    }
    pipeline::staged(model, result, text);
}
