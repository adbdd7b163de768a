//! Arranges the rows of the sheet in foldable groups, and hides those without a grant on request.
//!
//! An outline needs all rows. A list that is too long to load whole is shown flat.

use std::collections::BTreeMap;

use super::{NO_ACCESS, ROWS, cell_state, last_index};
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
    /// The rows that pass the filter and the granted-only switch, including folded ones.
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

impl Outline {
    fn position_of(&self, wanted: &Entry) -> Option<usize> {
        self.entries.iter().position(|entry| entry.is_same(wanted))
    }

    /// The position of the row with a key. Without a key, that of the first heading.
    fn position_of_key(&self, key: Option<&String>) -> Option<usize> {
        self.entries.iter().position(|entry| entry.key() == key)
    }

    fn position_of_first_row(&self) -> Option<usize> {
        self.entries.iter().position(|entry| entry.key().is_some())
    }
}

impl Heading {
    fn new(name: &str, rows: &[RowState], is_open: bool) -> Self {
        Self {
            name: name.to_owned(),
            is_open,
            granted: rows.iter().filter(|row| row.is_granted).count(),
            total: rows.len(),
            is_staged: rows.iter().any(|row| row.is_staged),
        }
    }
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

/// A summary of the cells of a row.
struct RowState {
    /// The position of the row in the list.
    index: usize,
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

    let list_cursor = list.current().map(Item::key);
    let position = match old {
        // The list's cursor has not moved, so the outline's cursor stays on its entry.
        Some(old) if old.list_cursor == list_cursor => {
            old.entries.get(cursor.at).and_then(|entry| outline.position_of(entry))
        }
        // The sheet has just been opened.
        None if !model.grants.is_granted_only => {
            outline.position_of_key(outline.first_granted.as_ref())
        }
        // A new filter moves the list's cursor to the best match.
        _ => outline.position_of_key(list_cursor.as_ref()),
    };
    cursor.at = position.or_else(|| outline.position_of_first_row()).unwrap_or(0);
    // The heading above the first row stays in view.
    if cursor.at <= 1 {
        cursor.top = 0;
    }

    if let Some(Entry::Row(index, _)) = outline.entries.get(cursor.at) {
        list.cursor = *index;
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

/// The keys of the rows that pass the filter and the granted-only switch.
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

    let one = keys.iter().position(|key| key == one)?;
    let other = keys.iter().position(|key| key == other)?;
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
    model.grants.is_granted_only = !model.grants.is_granted_only;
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

/// The position and the name of the last heading at or above the cursor.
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

/// Returns `None` if the rows are to be shown flat.
fn build(model: &Model) -> Option<Outline> {
    let bundle = model.grants.bundle.as_ref()?;
    let list = model.lists.get(&ROWS)?;
    let is_granted_only = model.grants.is_granted_only;
    let is_grouped = (bundle.sheet().group)(list.rows.first()?).is_some();
    let needs_outline = is_grouped || is_granted_only;
    if !needs_outline || !is_complete(list) {
        return None;
    }

    let groups = group_rows(model, bundle, list);
    let has_no_grants = !groups.iter().any(|(_, rows)| has_grants(rows));
    let opens_all = has_no_grants || is_granted_only || !list.query.text.is_empty();
    let mut outline = Outline { first_granted: opening_row(&groups), ..Outline::default() };

    for (name, mut rows) in groups {
        let starts_open = opens_all || has_grants(&rows);
        let is_toggled = model.grants.toggled.contains(&fold_key(model, name));
        let is_open = starts_open != is_toggled;
        let heading = Heading::new(name, &rows, is_open);
        outline.granted += heading.granted;

        if is_granted_only {
            rows.retain(|row| row.is_granted || row.was_granted);
        }
        outline.listed.extend(rows.iter().map(|row| row.key.clone()));

        if is_grouped && !rows.is_empty() {
            outline.entries.push(Entry::Heading(heading));
        }
        if is_open {
            outline.entries.extend(rows.into_iter().map(|row| Entry::Row(row.index, row.key)));
        }
    }
    Some(outline)
}

/// Sorts the rows into named groups. Groups with grants come first.
fn group_rows<'a>(
    model: &Model,
    bundle: &Bundle,
    list: &'a Listing,
) -> Vec<(&'a str, Vec<RowState>)> {
    let sheet = bundle.sheet();
    let mut groups: BTreeMap<&str, Vec<RowState>> = BTreeMap::new();
    for (index, item) in list.rows.iter().enumerate() {
        let group = (sheet.group)(item).map_or("", |(group, _)| group);
        groups.entry(group).or_default().push(row_state(model, bundle, index, item.key()));
    }

    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, rows)| !has_grants(rows));
    groups
}

/// Staged edits are ignored, so that no group moves or folds while cells are edited.
fn has_grants(rows: &[RowState]) -> bool {
    rows.iter().any(|row| row.was_granted)
}

/// The key of the first row with a grant, or else of the first row.
fn opening_row(groups: &[(&str, Vec<RowState>)]) -> Option<String> {
    let rows = || groups.iter().flat_map(|(_, rows)| rows);
    let row = rows().find(|row| row.was_granted).or_else(|| rows().next())?;
    Some(row.key.clone())
}

fn row_state(model: &Model, bundle: &Bundle, index: usize, key: String) -> RowState {
    let sheet = bundle.sheet();
    let comparison = model.grants.comparison.as_ref();
    let mut row = RowState { index, key, is_granted: false, was_granted: false, is_staged: false };

    for column in 0..=last_index(sheet.columns) {
        let (value, _, is_staged) = cell_state(model, bundle, &row.key, column);
        let has_grant =
            |bundle: &Bundle| (sheet.value)(&bundle.item, &row.key, column) != NO_ACCESS;
        let is_committed = if is_staged { has_grant(bundle) } else { value != NO_ACCESS };
        let is_in_comparison = comparison.is_some_and(|other| has_grant(&other.bundle));

        row.is_granted |= value != NO_ACCESS;
        row.was_granted |= is_committed || is_in_comparison;
        row.is_staged |= is_staged;
    }
    row
}
