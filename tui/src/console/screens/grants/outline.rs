//! Arranges the rows of the sheet in foldable groups, and hides those without a grant on request.
//!
//! An outline needs all rows. A list that is too long to load whole is shown flat.

use std::collections::BTreeMap;

use super::{ROWS, cell_state, last};
use crate::console::effect::Effects;
use crate::console::listing::Listing;
use crate::console::screens::prelude::*;
use crate::console::stage::Bundle;

#[derive(Clone, Debug, Default)]
pub struct Outline {
    pub entries: Vec<Entry>,
    /// The number of rows with a grant.
    pub granted: usize,
    /// The row on which the sheet opens.
    first_granted: Option<String>,
    /// The rows that pass the filter and the switch, including those that are folded away.
    listed: Vec<String>,
    /// The row under the list's cursor when the outline was built.
    list_cursor: Option<String>,
}

#[derive(Clone, Debug)]
pub enum Entry {
    Heading(Heading),
    /// A row of the list, by its position and its key.
    Row(usize, String),
}

#[derive(Clone, Debug)]
pub struct Heading {
    pub name: String,
    pub is_open: bool,
    pub granted: usize,
    pub total: usize,
    pub is_staged: bool,
}

impl Entry {
    fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Heading(one), Self::Heading(other)) => one.name == other.name,
            (Self::Row(_, one), Self::Row(_, other)) => one == other,
            _ => false,
        }
    }

    fn key(&self) -> Option<&String> {
        if let Self::Row(_, key) = self { Some(key) } else { None }
    }
}

/// What the cells of a row hold.
struct RowState {
    at: usize,
    key: String,
    /// Whether the row has a grant, including staged edits.
    is_granted: bool,
    /// Whether the committed bundle, or the one beside it, has a grant in the row.
    was_granted: bool,
    is_staged: bool,
}

/// Rebuilds the outline, and keeps its cursor and the list's cursor on the same row.
pub fn refresh(model: &mut Model) {
    let old = model.grants.outline.take();
    let Some(mut outline) = build(model) else { return };
    let Some(list) = model.lists.get_mut(&ROWS) else { return };
    let cursor = model.cursors.entry(View::Grants).or_default();
    let (entries, in_list) = (&outline.entries, list.current().map(Item::key));
    let at = match old {
        Some(old) if old.list_cursor == in_list => {
            let here = old.entries.get(cursor.at);
            here.and_then(|here| entries.iter().position(|new| new.is_same(here)))
        }
        None if !model.grants.granted_only => {
            entries.iter().position(|entry| entry.key() == outline.first_granted.as_ref())
        }
        // A new filter moves the list's cursor to the best match.
        _ => entries.iter().position(|entry| entry.key() == in_list.as_ref()),
    };
    let first_row = || entries.iter().position(|entry| entry.key().is_some());
    cursor.at = at.or_else(first_row).unwrap_or(0);
    // The heading above the first row stays in view.
    if cursor.at <= 1 {
        cursor.top = 0;
    }
    if let Some(Entry::Row(at, _)) = entries.get(cursor.at) {
        list.cursor = *at;
    }
    outline.list_cursor = list.current().map(Item::key);
    model.grants.outline = Some(outline);
}

pub fn focus(model: &Model) -> Focus {
    match &model.grants.outline {
        // Keys that are typed ahead wait for the rows of a new filter.
        Some(outline) if !model.lists.get(&ROWS).is_some_and(Listing::is_expected) => {
            Focus::Rows(outline.entries.len())
        }
        _ => Focus::List(ROWS),
    }
}

/// The row under the cursor; none on a heading.
pub fn selected_row(model: &Model) -> Option<&Item> {
    let Some(outline) = &model.grants.outline else { return model.row(ROWS) };
    match outline.entries.get(model.cursor(View::Grants).at)? {
        Entry::Row(at, _) => model.rows(ROWS).get(*at),
        Entry::Heading(_) => None,
    }
}

/// The keys of the rows that pass the filter and the switch.
pub fn listed_keys(model: &Model) -> Vec<String> {
    match &model.grants.outline {
        Some(outline) => outline.listed.clone(),
        None => model.rows(ROWS).iter().map(Item::key).collect(),
    }
}

/// The keys of the unfolded rows between two rows, inclusive; none if either is not shown.
pub fn keys_between(model: &Model, one: &str, other: &str) -> Option<Vec<String>> {
    let keys: Vec<String> = match &model.grants.outline {
        Some(outline) => outline.entries.iter().filter_map(Entry::key).cloned().collect(),
        None => listed_keys(model),
    };
    let position = |wanted: &str| keys.iter().position(|key| key == wanted);
    let (one, other) = (position(one)?, position(other)?);
    keys.get(one.min(other)..=one.max(other)).map(<[String]>::to_vec)
}

pub fn can_filter(model: &Model) -> Result<(), &'static str> {
    match model.lists.get(&ROWS) {
        None => Err("no grants are open"),
        Some(list) if !is_complete(list) => Err("there are too many rows: narrow the filter first"),
        Some(_) => Ok(()),
    }
}

pub fn toggle_granted_only(model: &mut Model, _: &mut Effects) {
    model.grants.granted_only = !model.grants.granted_only;
    model.grants.toggled.clear();
}

pub fn can_fold(model: &Model) -> Result<(), &'static str> {
    nearest_heading(model).map(|_| ()).ok_or("no group selected")
}

/// Folds or unfolds the selected group, or folds the group of the selected row.
pub fn fold(model: &mut Model) {
    let Some((at, name)) = nearest_heading(model) else { return };
    let key = fold_key(model, &name);
    if !model.grants.toggled.remove(&key) {
        model.grants.toggled.insert(key);
    }
    model.cursors.entry(View::Grants).or_default().at = at;
}

/// A fold belongs to a filter, so that a new filter shows all of its matches.
fn fold_key(model: &Model, group: &str) -> String {
    format!("{group}\n{}", model.filter_text(View::Grants))
}

fn nearest_heading(model: &Model) -> Option<(usize, String)> {
    let entries = model.grants.outline.as_ref()?.entries.iter().enumerate();
    entries.take(model.cursor(View::Grants).at + 1).rev().find_map(|(at, entry)| match entry {
        Entry::Heading(heading) => Some((at, heading.name.clone())),
        Entry::Row(..) => None,
    })
}

fn is_complete(list: &Listing) -> bool {
    !list.more_before && !list.more_after
}

fn build(model: &Model) -> Option<Outline> {
    let (bundle, list) = (model.grants.bundle.as_ref()?, model.lists.get(&ROWS)?);
    let (sheet, granted_only) = (bundle.sheet(), model.grants.granted_only);
    let is_grouped = (sheet.group)(list.rows.first()?).is_some();
    if !is_complete(list) || !is_grouped && !granted_only {
        return None;
    }
    let mut groups: BTreeMap<&str, Vec<RowState>> = BTreeMap::new();
    for (at, item) in list.rows.iter().enumerate() {
        let group = (sheet.group)(item).map_or("", |(group, _)| group);
        groups.entry(group).or_default().push(row_state(model, bundle, at, item.key()));
    }
    // Groups with grants come first, and the others start folded. Staged edits count for neither,
    // so that nothing moves while cells are edited.
    let has_grants = |rows: &[RowState]| rows.iter().any(|row| row.was_granted);
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(_, rows)| !has_grants(rows));
    let is_blank = !groups.iter().any(|(_, rows)| has_grants(rows));
    let opens_all = is_blank || granted_only || !list.query.text.is_empty();
    let rows = || groups.iter().flat_map(|(_, rows)| rows);
    let first = rows().find(|row| row.was_granted).or_else(|| rows().next());
    let mut outline =
        Outline { first_granted: first.map(|row| row.key.clone()), ..Outline::default() };
    for (name, mut rows) in groups {
        let is_toggled = model.grants.toggled.contains(&fold_key(model, name));
        let is_open = (opens_all || has_grants(&rows)) != is_toggled;
        let heading = Heading {
            name: name.to_owned(),
            is_open,
            granted: rows.iter().filter(|row| row.is_granted).count(),
            total: rows.len(),
            is_staged: rows.iter().any(|row| row.is_staged),
        };
        outline.granted += heading.granted;
        if granted_only {
            rows.retain(|row| row.is_granted || row.was_granted);
        }
        outline.listed.extend(rows.iter().map(|row| row.key.clone()));
        if is_grouped && !rows.is_empty() {
            outline.entries.push(Entry::Heading(heading));
        }
        if is_open {
            outline.entries.extend(rows.into_iter().map(|row| Entry::Row(row.at, row.key)));
        }
    }
    Some(outline)
}

fn row_state(model: &Model, bundle: &Bundle, at: usize, key: String) -> RowState {
    let sheet = bundle.sheet();
    let mut row = RowState { at, key, is_granted: false, was_granted: false, is_staged: false };
    for column in 0..=last(sheet.columns) {
        let (value, _, is_staged) = cell_state(model, bundle, &row.key, column);
        let grants = |bundle: &Bundle| (sheet.value)(&bundle.item, &row.key, column) > 0;
        let is_committed = if is_staged { grants(bundle) } else { value > 0 };
        let is_beside = model.grants.beside.as_ref().is_some_and(|(other, _)| grants(other));
        row.is_granted |= value > 0;
        row.was_granted |= is_committed || is_beside;
        row.is_staged |= is_staged;
    }
    row
}
