//! Describes cells in words, for the detail line, the explanation and the titles of changes.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::matrix_cells::{BundleKind, Column, Row};
use bailiwick_policy::moment::{describe_day, describe_end};
use bailiwick_policy::report::matrix::{
    Access, CellValue, Fraction, Heading, HeadingKind, MatrixKind, NamedPlace, Source,
};

use super::draft::{Draft, StagedCell};
use super::pane::Located;
use crate::console::screens::prelude::*;

/// The most names that a sentence lists.
const NAMES_LISTED: usize = 3;

/// Joins names as in `A, B and C` or `A, B, C and 4 more`. `more` counts names that aren't known.
pub fn join_names(names: &[String], more: usize) -> String {
    let (shown, hidden) = names.split_at(names.len().min(NAMES_LISTED));
    match (shown.split_last(), hidden.len() + more) {
        (None, _) => "none".to_owned(),
        (Some((only, [])), 0) => only.clone(),
        (Some((last, others)), 0) => format!("{} and {last}", others.join(", ")),
        (Some(_), more) => format!("{} and {} more", shown.join(", "), count(more as u64)),
    }
}

/// The title of the change that the draft makes.
pub fn draft(draft: &Draft) -> String {
    let changes = Vec::from_iter(draft.changes().filter(|(_, _, cell)| !cell.is_conflict));
    let names = Vec::from_iter(draft.columns.values().map(|column| column.name.clone()));
    let new =
        Vec::from_iter(draft.columns.keys().filter(|column| matches!(column, Column::New(..))));
    let created = match new.as_slice() {
        [Column::New(kind, name)] => format!("{} {name}", noun(*kind).replace('-', " ")),
        all => join_names(&Vec::from_iter(all.iter().map(|column| column.as_str().to_owned())), 0),
    };
    let grants = counted(changes.len() as u64, "grant");

    let mut title = match changes.as_slice() {
        _ if names.is_empty() => format!("Create {}", counted(draft.scopes.len() as u64, "scope")),
        _ if new.len() == names.len() => format!("Create {created}"),
        _ if !new.is_empty() => format!("Create {created}, and change {grants}"),
        [] => format!("Change nothing in {}", join_names(&names, 0)),
        [(column, row, cell)] => sentence(&column.name, row, cell),
        _ => format!("Change {grants} of {}", join_names(&names, 0)),
    };
    if let conflicts @ 1.. = draft.conflict_count() {
        title += &format!(", leaving out {}", counted(conflicts as u64, "conflict"));
    }
    title
}

/// The subcommand for a kind of bundle.
pub fn noun(kind: BundleKind) -> &'static str {
    super::grants::list_of(kind).screen().noun
}

/// Describes the edit of one cell.
fn sentence(column: &str, row: &Row, cell: &StagedCell) -> String {
    let name = &cell.row_name;
    match (row, cell.value.is_granted()) {
        (Row::Set(..) | Row::Control(_) | Row::Role(_), false) => {
            format!("Take {name} away from {column}")
        }
        (Row::Set(..) | Row::Control(_) | Row::Role(_), true) => format!("Give {column} {name}"),
        (_, false) => format!("Remove {name} from {column}"),
        (Row::Resource(..) | Row::Module(_), true) => {
            format!("Set {name} to {} in {column}", access(row.access(cell.value)))
        }
        (_, true) => format!("Add {name} to {column}"),
    }
}

/// Names a cell, as in `Kiosk × Customer`.
pub fn title(at: Located<'_>) -> String {
    format!("{} × {}", at.column.name, full_name(at.row))
}

/// The name of a row outside its section. A scope's name lacks its domain, so its ID is used.
pub fn full_name(row: &Heading) -> &str {
    if row.kind == HeadingKind::Scope { &row.id } else { &row.name }
}

pub fn access(access: Access) -> String {
    match access {
        Access::None => "No access".to_owned(),
        Access::Levels(levels) => levels.to_string(),
        Access::Actions(actions) => styled::action_names(actions),
        Access::Held => "Granted".to_owned(),
        Access::Implied => "Implied".to_owned(),
        Access::Inactive => "Assigned, but not in effect".to_owned(),
        Access::Summary(Fraction { count, of }) => format!("Granted in {count} of {of} rows"),
    }
}

/// Like [`access`], for a cell of a matrix. The lack of one assignment says nothing about access:
/// an owner, for example, needs none.
pub fn access_in(kind: MatrixKind, value: Access) -> String {
    use MatrixKind::{ApplicationsRoles, UserGroupsControls, UsersSets};
    match (kind, value) {
        (UsersSets | UserGroupsControls | ApplicationsRoles, Access::None) => {
            "Not assigned".to_owned()
        }
        (UsersSets, Access::Implied) => "Inherited from a user group".to_owned(),
        _ => access(value),
    }
}

/// The access of a cell, with its limit to some endpoints.
pub fn cell_access(kind: MatrixKind, value: &CellValue) -> String {
    let access = access_in(kind, value.access);
    match value.endpoints {
        Some(Fraction { count, of }) => {
            format!("{access}, limited to {count} of {}", counted(of as u64, "endpoint"))
        }
        None => access,
    }
}

pub fn day(model: &Model, time: Tick) -> String {
    describe_day(time, Tick(model.wall_ms))
}

pub fn end(model: &Model, time: Tick) -> String {
    describe_end(time, Tick(model.wall_ms))
}

/// The distinct places of the sources that are in effect, and the number of unlisted ones.
pub fn distinct_places(value: &CellValue) -> (Vec<&NamedPlace>, usize) {
    let mut places = Vec::new();
    let mut more = 0;
    for source in value.sources.iter().filter(|source| source.inactive.is_none()) {
        for place in &source.places {
            if !places.contains(&place) {
                places.push(place);
            }
        }
        more += source.more_places;
    }
    (places, more)
}

/// Where the access of a cell applies. Bundles such as permission sets have no place of their own.
pub fn places(at: Located<'_>) -> Option<String> {
    let column = at.column;
    let value = &at.cell.value;
    if let Some((stores, tills)) = column.stores.zip(column.tills) {
        return Some(format!("{}, {}", counted(stores, "store"), counted(tills, "till")));
    }

    let has_places = matches!(column.kind, HeadingKind::User | HeadingKind::UserGroup);
    if !has_places || !matches!(value.access, Access::Held | Access::Implied | Access::Actions(_)) {
        return None;
    }

    let (places, more) = distinct_places(value);
    let names: Vec<String> = places.iter().map(|place| place.name.clone()).collect();
    Some(if value.limited { join_names(&names, more) } else { "the whole organisation".to_owned() })
}

/// The sets, privileges or scopes that a cell's access comes from, unless that is the row itself.
pub fn source_names(at: Located<'_>) -> Option<String> {
    let value = &at.cell.value;
    let mut names = Vec::new();
    for source in &value.sources {
        let name = source_name(source);
        let is_own_row = source.kind == at.row.kind && source.id == at.row.id;
        if !is_own_row && !names.contains(&name) {
            names.push(name);
        }
    }
    if names.is_empty() { None } else { Some(join_names(&names, value.more_sources)) }
}

pub fn source_name(source: &Source) -> String {
    match source.kind {
        HeadingKind::User => "ownership of the organisation".to_owned(),
        _ => source.name.clone(),
    }
}

/// The places, time limits and state of one source.
pub fn source_limits(model: &Model, source: &Source) -> Vec<String> {
    let mut parts = Vec::from_iter(source.actions.map(|actions| access(Access::Actions(actions))));
    if !source.places.is_empty() {
        let names: Vec<String> = source.places.iter().map(|place| place.name.clone()).collect();
        parts.push(format!("at {}", join_names(&names, source.more_places)));
    }
    parts.extend(source.bounds.not_before.map(|from| format!("from {}", day(model, from))));
    parts.extend(source.bounds.not_after.map(|until| format!("until {}", end(model, until))));
    parts.extend(source.inactive.map(|reason| reason.as_str().to_owned()));
    parts
}

/// What a changed cell was at the earlier revision.
pub fn earlier(model: &Model, at: Located<'_>) -> Option<String> {
    let cell = at.cell;
    let value = cell.earlier.as_deref()?;
    let mut text = cell_access(at.kind, value);
    if text != cell_access(at.kind, &cell.value) {
        return Some(text);
    }

    // The access is the same, so the difference lies in its limits or in the child rows.
    let limits: Vec<String> =
        value.sources.iter().flat_map(|source| source_limits(model, source)).collect();
    if value.sources != cell.value.sources && !limits.is_empty() {
        text.push_str(&format!(" {}", limits.join(" ")));
    } else if at.row.children > 0 {
        text.push_str(", with differences in the rows below");
    }
    Some(text)
}
