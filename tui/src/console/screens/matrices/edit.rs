//! The actions that edit cells in place.

use bailiwick_policy::access::Levels;
use bailiwick_policy::object::UserType;
use bailiwick_policy::permission::{Action, Actions};
use bailiwick_policy::report::abilities::Ability;
use bailiwick_policy::report::matrix::{
    Access, Editability, InactiveReason, MatrixKind, NamedPlace,
};

use super::draft::{self, CellId};
use super::grants::{CellEdit, column_object};
use super::pane::{self, Located};
use super::{current, current_mut, describe};
use crate::console::abilities;
use crate::console::effect::Effects;
use crate::console::screens::prelude::*;
use crate::console::stage::UNDER_WAY;
use crate::console::widgets::grid::Point;

/// Checks that a cell can be edited at all, regardless of the user's permissions.
pub fn check_editable(at: Located<'_>) -> Result<(), &'static str> {
    use MatrixKind::*;
    Err(match (at.cell.edit, at.kind) {
        (Editability::Direct, _) => return Ok(()),
        (Editability::BuiltIn, GroupsData | GroupsConfig) => {
            "built-in groups are read-only; create a custom group under Access"
        }
        (Editability::BuiltIn, _) => "built-in items are read-only; clone this one under Access",
        (Editability::Removed, _) => "the row or column no longer exists",
        (Editability::NotOffered, SetsModules) => "custom sets cannot grant this module",
        (Editability::NotOffered, UserGroupsControls) => "the control is for another audience",
        (Editability::NotOffered, _) => "this row cannot be granted to this kind of holder",
        (Editability::Derived, UsersModules) => "effective rights follow from the assigned sets",
        (Editability::Derived, RolesEndpoints) => "endpoints follow from the role's privileges",
        (Editability::Derived, GroupsData | GroupsConfig) => {
            "endpoints follow from their resource; narrow the grant under Access"
        }
        (Editability::Derived, _) => "this row summarises the rows below it",
    })
}

/// Whether the selection can be edited. Within a range, cells that can't be are skipped.
pub fn can_edit(model: &Model) -> Result<(), &'static str> {
    let at = pane::selected(model).ok_or("no cell selected")?;
    if current(model).range_start.is_some() { Ok(()) } else { check_permitted(model, at) }
}

/// Checks that the signed-in user may edit a cell, as far as that is known before a preview.
fn check_permitted(model: &Model, at: Located<'_>) -> Result<(), &'static str> {
    check_editable(at)?;
    if !abilities::has(model, required_ability(at.kind)) {
        return Err("you have no permission to make this change");
    }
    check_delegation(model, at)
}

fn required_ability(kind: MatrixKind) -> Ability {
    use MatrixKind::*;
    match kind {
        GroupsData | GroupsConfig => Ability::EditAccessGroup,
        SetsModules => Ability::EditSet,
        UsersSets | UsersModules => Ability::ManageUser,
        ControlsScopes => Ability::EditControl,
        UserGroupsControls => Ability::AssignControls,
        RolesPrivileges | RolesEndpoints => Ability::EditRole,
        ApplicationsRoles => Ability::EditApplication,
    }
}

/// Checks the further limits of a user who may assign only certain bundles.
fn check_delegation(model: &Model, at: Located<'_>) -> Result<(), &'static str> {
    let Some(assignable) = abilities::assignable(model) else { return Ok(()) };
    if at.column.user_type.is_some_and(|user_type| user_type != UserType::Standard) {
        return Err("only owners can change admins and owners");
    }

    let bundles = match at.kind {
        MatrixKind::UsersSets => &assignable.sets,
        MatrixKind::UserGroupsControls => &assignable.controls,
        _ => return Ok(()),
    };
    if committed_value(at) == 0 && !bundles.contains(&at.row.id) {
        return Err("you can give only what you hold yourself");
    }
    Ok(())
}

pub fn has_levels(model: &Model) -> Result<(), &'static str> {
    pane::kind(model).class().ok_or("this matrix has no access levels")?;
    can_edit(model)
}

pub fn has_actions(model: &Model) -> Result<(), &'static str> {
    match pane::kind(model) {
        MatrixKind::SetsModules if current(model).action.is_some() => Ok(()),
        MatrixKind::SetsModules => can_edit(model),
        _ => Err("only permission sets have actions"),
    }
}

pub fn has_staged(model: &Model) -> Result<(), &'static str> {
    if model.matrices.draft.cell_count() > 0 { Ok(()) } else { Err("no cells are staged") }
}

pub fn can_unstage(model: &Model) -> Result<(), &'static str> {
    has_staged(model)?;
    let is_staged = pane::selected(model).is_some_and(|at| model.matrices.draft.edit(at).is_some());
    if is_staged || current(model).range_start.is_some() {
        Ok(())
    } else {
        Err("the cell is not staged")
    }
}

pub fn toggle_range(model: &mut Model, _: &mut Effects) {
    let cursor = pane::viewport(model).cursor;
    let pane = current_mut(model);
    pane.range_start = if pane.range_start.is_some() { None } else { Some(cursor) };
}

pub fn toggle_actions(model: &mut Model, _: &mut Effects) {
    let pane = current_mut(model);
    pane.action = if pane.action.is_some() { None } else { Some(Action::View) };
}

pub fn set_read(model: &mut Model, _: &mut Effects) {
    stage(model, |_, _| Levels::R.bits());
}

pub fn set_write(model: &mut Model, _: &mut Effects) {
    stage(model, |_, _| Levels::W.bits());
}

pub fn set_none(model: &mut Model, _: &mut Effects) {
    stage(model, |_, _| 0);
}

pub fn set_all(model: &mut Model, _: &mut Effects) {
    stage(model, |at, value| value | offered_bits(at));
}

/// Stages the value that follows that of the cell under the cursor, or toggles one action.
pub fn cycle(model: &mut Model, _: &mut Effects) {
    let Some(at) = pane::selected(model) else { return };

    match (at.kind, current(model).action) {
        (MatrixKind::SetsModules, Some(action)) => toggle_action(model, action),
        (MatrixKind::SetsModules, None) => stage(model, add_next_action),
        _ => {
            let next = (staged_value(model, at) + 1) % (offered_bits(at) + 1);
            stage(model, |_, _| next);
        }
    }
}

/// Removes an action from the selected cells if the cell under the cursor has it. Otherwise, adds
/// it to the cells that offer it.
fn toggle_action(model: &mut Model, action: Action) {
    let Some(at) = pane::selected(model) else { return };
    let bit = Actions::from(action).bits();

    if staged_value(model, at) & bit != 0 {
        stage(model, |_, value| value & !bit);
    } else if offered_bits(at) & bit != 0 {
        stage(model, |at, value| value | (bit & offered_bits(at)));
    } else {
        model.notify(Tone::Warn, format!("{} does not offer {action}", at.row.name));
    }
}

/// Adds the first action that is missing, or removes all if none is.
fn add_next_action(at: Located<'_>, value: u8) -> u8 {
    let missing = Actions::from_bits_truncate(offered_bits(at) & !value).each().next();
    missing.map_or(0, |action| value | Actions::from(action).bits())
}

pub fn unstage(model: &mut Model, _: &mut Effects) {
    match selection(model) {
        Ok(cells) => {
            let ids: Vec<CellId> = cells.into_iter().map(CellId::new).collect();
            model.matrices.draft.retain(|id| !ids.contains(id));
            current_mut(model).range_start = None;
        }
        Err(why) => model.notify(Tone::Warn, why),
    }
}

pub fn unstage_all(model: &mut Model, _: &mut Effects) {
    if draft::is_under_way(model) {
        return model.notify(Tone::Warn, UNDER_WAY);
    }

    let cells = counted(model.matrices.draft.cell_count() as u64, "cell");
    model.matrices.draft.retain(|_| false);
    model.notify(Tone::Plain, format!("unstaged {cells}"));
}

/// The bits of everything that a cell can grant.
fn offered_bits(at: Located<'_>) -> u8 {
    match at.kind {
        MatrixKind::GroupsData | MatrixKind::GroupsConfig => Levels::all().bits(),
        MatrixKind::SetsModules => at.row.offered.unwrap_or_default().bits(),
        _ => 1,
    }
}

/// The bits of what the column's object itself grants in a cell.
fn committed_value(at: Located<'_>) -> u8 {
    let sources = &at.cell.value.sources;
    match at.cell.value.access {
        Access::Levels(levels) => levels.bits(),
        Access::Actions(actions) => actions.bits(),
        Access::Held => 1,
        Access::Inactive => {
            // An inactive assignment still counts, unless it is inert.
            let is_inert =
                sources.iter().any(|source| source.inactive == Some(InactiveReason::Inert));
            u8::from(!is_inert)
        }
        Access::None | Access::Implied | Access::Summary(_) => 0,
    }
}

fn staged_value(model: &Model, at: Located<'_>) -> u8 {
    model.matrices.draft.edit(at).map_or_else(|| committed_value(at), |edit| edit.to)
}

/// The cells of the range, or the one under the cursor.
fn selection(model: &Model) -> Result<Vec<Located<'_>>, &'static str> {
    if draft::is_under_way(model) {
        return Err(UNDER_WAY);
    }
    let loaded = pane::fresh(model).ok_or("no cell selected")?;
    let end = pane::viewport(model).cursor;
    let start = current(model).range_start.unwrap_or(end);

    let between = |one: usize, other: usize| one.min(other)..=one.max(other);
    between(start.row, end.row)
        .flat_map(|row| between(start.column, end.column).map(move |column| Point { row, column }))
        .map(|at| loaded.cell(at).ok_or("the range is too large: select at most one screen"))
        .collect()
}

/// Stages a new value for each selected cell, computed from the cell and its present value.
fn stage(model: &mut Model, change: impl Fn(Located<'_>, u8) -> u8) {
    let result = plan_edits(model, change).and_then(|edits| draft::put(model, edits));
    match result {
        Ok(()) => current_mut(model).range_start = None,
        Err(why) => model.notify(Tone::Warn, why),
    }
}

/// The edits of the selected cells. Cells that the user may not edit are skipped.
fn plan_edits(
    model: &Model,
    change: impl Fn(Located<'_>, u8) -> u8,
) -> Result<Vec<(CellId, CellEdit)>, &'static str> {
    let org = model.org.as_ref().ok_or("no organisation selected")?;

    let mut edits = Vec::new();
    for at in selection(model)?.into_iter().filter(|at| check_permitted(model, *at).is_ok()) {
        let from = committed_value(at);
        let to = change(at, staged_value(model, at));
        let place = assignment_place(model, at.kind, from, to)?;
        let edit = CellEdit {
            object: column_object(org, at.column).ok_or("the column cannot be edited")?,
            column_name: at.column.name.clone(),
            row_name: describe::full_name(at.row).to_owned(),
            seen_at: at.column.revision.unwrap_or_default(),
            from,
            to,
            place,
            overwrites: None,
        };
        edits.push((CellId::new(at), edit));
    }

    if edits.is_empty() { Err("the range has no cells that can be edited") } else { Ok(edits) }
}

/// The place at which an edit assigns a permission set, if the matrix is limited to one. Such a
/// matrix hides an assignment's other places, so edits that would affect them are refused.
fn assignment_place(
    model: &Model,
    kind: MatrixKind,
    from: u8,
    to: u8,
) -> Result<Option<NamedPlace>, &'static str> {
    let Some(place) = &current(model).options.place else { return Ok(None) };

    match kind {
        MatrixKind::UsersSets if to >= from => Ok(Some(place.clone())),
        MatrixKind::UsersSets | MatrixKind::UserGroupsControls if to != from => {
            Err("this edit applies to all places: remove the limit to a place first")
        }
        _ => Ok(None),
    }
}
