//! The actions that edit cells in place.

use bailiwick_policy::access::{Class, Levels};
use bailiwick_policy::ids::ResourceId;
use bailiwick_policy::matrix_cells::{CellEdit, Column, Row, Value};
use bailiwick_policy::object::UserType;
use bailiwick_policy::permission::{Action, Actions};
use bailiwick_policy::report::abilities::Ability;
use bailiwick_policy::report::matrix::{Editability, HeadingKind, MatrixKind};

use super::draft::{self, Draft, StagedCell};
use super::pane::{self, Located};
use super::{current, current_mut, describe};
use crate::console::abilities;
use crate::console::effect::Effects;
use crate::console::navigation::edge;
use crate::console::screens::prelude::*;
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
    let is_new = matches!(at.column_id(), Some(Column::New(..)));
    if !is_new && !abilities::has(model, required_ability(at.kind)) {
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
    if !at.committed().is_granted() && !bundles.contains(&at.row.id) {
        return Err("you can give only what you hold yourself");
    }
    Ok(())
}

pub fn has_levels(model: &Model) -> Result<(), &'static str> {
    pane::kind(model).class().ok_or("this matrix has no access levels")?;
    let is_endpoint = pane::selected(model).is_some_and(|at| at.row.kind == HeadingKind::Endpoint);
    if is_endpoint && current(model).range_start.is_none() {
        return Err("an endpoint is only permitted or denied: press space");
    }
    can_edit(model)
}

pub fn has_resource(model: &Model) -> Result<(), &'static str> {
    pane::kind(model).class().ok_or("only access groups have endpoints")?;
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
    if model.matrices.draft.is_empty() { Err("no cells are staged") } else { Ok(()) }
}

pub fn can_unstage(model: &Model) -> Result<(), &'static str> {
    has_staged(model)?;
    let draft = &model.matrices.draft;
    let is_staged = pane::selected(model)
        .is_some_and(|at| draft.cell(at).is_some() || is_narrowing_staged(draft, at));
    if is_staged || current(model).range_start.is_some() {
        Ok(())
    } else {
        Err("the cell is not staged")
    }
}

pub fn has_conflict(model: &Model) -> Result<(), &'static str> {
    let staged = pane::selected(model).and_then(|at| model.matrices.draft.cell(at));
    staged.filter(|cell| cell.is_conflict).map(drop).ok_or("the cell has no conflict")
}

pub fn toggle_range(model: &mut Model, _: &mut Effects) {
    let cursor = pane::viewport(model).cursor;
    let pane = current_mut(model);
    pane.range_start = if pane.range_start.is_some() { None } else { Some(cursor) };
}

pub fn select_row(model: &mut Model, _: &mut Effects) {
    let row = pane::viewport(model).cursor.row;
    current_mut(model).range_start = Some(Point { row, column: 0 });
    pane::move_columns(model, isize::MAX);
}

pub fn select_column(model: &mut Model, _: &mut Effects) {
    let column = pane::viewport(model).cursor.column;
    current_mut(model).range_start = Some(Point { row: 0, column });
    edge(model, false);
}

pub fn toggle_actions(model: &mut Model, _: &mut Effects) {
    let pane = current_mut(model);
    pane.action = if pane.action.is_some() { None } else { Some(Action::View) };
}

pub fn set_read(model: &mut Model, _: &mut Effects) {
    set_levels(model, Levels::R);
}

pub fn set_write(model: &mut Model, _: &mut Effects) {
    set_levels(model, Levels::W);
}

fn set_levels(model: &mut Model, levels: Levels) {
    stage(model, |at, _| (at.row.kind == HeadingKind::Resource).then(|| levels.into()));
}

pub fn set_none(model: &mut Model, _: &mut Effects) {
    stage(model, |_, _| Some(Value::NONE));
}

pub fn set_all(model: &mut Model, _: &mut Effects) {
    stage(model, |at, value| Some(Value(value.0 | offered(at).0)));
}

/// Stages the value that follows that of the cell under the cursor, or toggles one action.
pub fn cycle(model: &mut Model, _: &mut Effects) {
    let Some(at) = pane::selected(model) else { return };

    match (at.kind, current(model).action) {
        (MatrixKind::SetsModules, Some(action)) => toggle_action(model, action),
        (MatrixKind::SetsModules, None) => {
            stage(model, |at, value| Some(add_next_action(at, value)))
        }
        _ => {
            let row_kind = at.row.kind;
            let next = Value((shown_value(&model.matrices.draft, at).0 + 1) % (offered(at).0 + 1));
            stage(model, |at, _| (at.row.kind == row_kind).then_some(next));
        }
    }
}

/// Removes an action from the selected cells if the cell under the cursor has it. Otherwise, adds
/// it to the cells that offer it.
fn toggle_action(model: &mut Model, action: Action) {
    let Some(at) = pane::selected(model) else { return };
    let bit = Actions::from(action);

    if shown_value(&model.matrices.draft, at).actions().has(action) {
        stage(model, |_, value| Some((value.actions() - bit).into()));
    } else if offered(at).actions().has(action) {
        stage(model, |at, value| Some((value.actions() | (bit & offered(at).actions())).into()));
    } else {
        model.notify(Tone::Warn, format!("{} does not offer {action}", at.row.name));
    }
}

/// Adds the first action that is missing, or removes all if none is.
fn add_next_action(at: Located<'_>, value: Value) -> Value {
    let missing = (offered(at).actions() - value.actions()).each().next();
    missing.map_or(Value::NONE, |action| (value.actions() | Actions::from(action)).into())
}

/// Limits the selected grants to the endpoints that they permit now (AG-6).
pub fn exclude_future_endpoints(model: &mut Model, _: &mut Effects) {
    stage_narrowing(model, Row::FutureEndpoints, Value::NONE);
}

pub fn include_future_endpoints(model: &mut Model, _: &mut Effects) {
    stage_narrowing(model, Row::FutureEndpoints, Value::HELD);
}

pub fn widen(model: &mut Model, _: &mut Effects) {
    stage_narrowing(model, Row::AllEndpoints, Value::HELD);
}

/// Stages a row that says how the selected grants are narrowed. A window does not show its value.
fn stage_narrowing(model: &mut Model, row_of: fn(ResourceId, Class) -> Row, value: Value) {
    edit_selection(model, |model, draft, cells| {
        for at in cells {
            let (Some(column), Some(Row::Resource(id, class))) = (at.column_id(), at.unit()) else {
                continue;
            };
            let unit = Row::Resource(id.clone(), class);
            let row = row_of(id, class);

            let cells = &mut draft.column_mut(column, &at.column.name).cells;
            if let Row::AllEndpoints(..) = row {
                cells.retain(|other, cell| *other == unit || cell.unit != unit);
            }
            let edit = CellEdit { row: row.clone(), seen: None, value };
            cells.insert(row, StagedCell { unit, ..new_cell(model, edit) });
        }
        Ok(())
    });
}

pub fn unstage(model: &mut Model, _: &mut Effects) {
    edit_selection(model, |_, draft, cells| {
        for at in cells {
            // The conflicting cells of one grant are only valid together.
            let is_conflict = draft.cell(*at).is_some_and(|cell| cell.is_conflict);
            let row = if is_conflict { at.unit() } else { at.row_id() };
            if let Some((column, row)) = at.column_id().zip(row) {
                draft.remove(&column, &row);
            }
        }
        Ok(())
    });
}

pub fn overwrite(model: &mut Model, _: &mut Effects) {
    edit_selection(model, |_, draft, cells| {
        for (column, unit) in cells.iter().filter_map(|at| at.column_id().zip(at.unit())) {
            draft.overwrite(Some((&column, &unit)));
        }
        Ok(())
    });
}

pub fn unstage_all(model: &mut Model, _: &mut Effects) {
    if let Err(why) = draft::check_unsent(model) {
        return model.notify(Tone::Warn, why);
    }

    let cells = counted(model.matrices.draft.changes().count() as u64, "cell");
    model.matrices.draft.clear();
    model.notify(Tone::Plain, format!("unstaged {cells}"));
}

/// Everything that a cell can grant.
fn offered(at: Located<'_>) -> Value {
    match at.row.offered {
        Some(actions) => actions.into(),
        None => at.row_id().map(|row| row.full_value()).unwrap_or_default(),
    }
}

/// The value of a cell after the staged edits, as far as it is known.
fn shown_value(draft: &Draft, at: Located<'_>) -> Value {
    match draft.cell(at) {
        Some(cell) => cell.value,
        None => inherited_value(draft, at).unwrap_or_default(),
    }
}

/// The value that a cell has without an edit of its own. An endpoint follows the staged edits of
/// its resource. Returns `None` if that depends on levels or a narrowing that are not loaded.
pub fn inherited_value(draft: &Draft, at: Located<'_>) -> Option<Value> {
    let committed = at.committed();
    let (Some(needs), Some(column), Some(Row::Resource(id, class))) =
        (at.row.needs, draft.column(at), at.unit())
    else {
        return Some(committed);
    };
    let levels = column.cells.get(&Row::Resource(id.clone(), class));
    let is_widened = column.cells.contains_key(&Row::AllEndpoints(id, class));
    let permits = |value: Value| value.levels().intersects(needs);

    match levels {
        Some(levels) if !permits(levels.value) => Some(Value::NONE),
        _ if committed.is_granted() => Some(committed),
        None => (!is_widened).then_some(committed),
        Some(levels) if levels.is_narrowed && !is_widened => {
            levels.seen.is_some_and(permits).then_some(committed)
        }
        Some(_) => Some(Value::HELD),
    }
}

/// Whether a cell is a resource whose endpoints have staged edits.
pub fn is_narrowing_staged(draft: &Draft, at: Located<'_>) -> bool {
    at.row.kind == HeadingKind::Resource
        && draft.column(at).zip(at.row_id()).is_some_and(|(column, resource)| {
            column.narrowing(&resource).any(StagedCell::is_change)
        })
}

/// The cells of the range, or the one under the cursor, without those that the user may not edit.
fn selection(model: &Model) -> Result<Vec<Located<'_>>, &'static str> {
    draft::check_unsent(model)?;
    let loaded = pane::fresh(model).ok_or("no cell selected")?;
    let end = pane::viewport(model).cursor;
    let start = current(model).range_start.unwrap_or(end);

    let between = |one: usize, other: usize| one.min(other)..=one.max(other);
    let mut cells = between(start.row, end.row)
        .flat_map(|row| between(start.column, end.column).map(move |column| Point { row, column }))
        .map(|at| loaded.cell(at).ok_or("the range is too large: narrow it with a filter"))
        .collect::<Result<Vec<_>, _>>()?;

    cells.retain(|at| check_permitted(model, *at).is_ok());
    if cells.is_empty() { Err("the range has no cells that can be edited") } else { Ok(cells) }
}

/// Edits the draft for the selected cells, and ends the range. After an error, nothing has changed.
fn edit_selection(
    model: &mut Model,
    change: impl Fn(&Model, &mut Draft, &[Located<'_>]) -> Result<(), &'static str>,
) {
    let mut draft = model.matrices.draft.clone();
    match selection(model).and_then(|cells| change(model, &mut draft, &cells)) {
        Ok(()) if draft.fits_one_change() => {
            model.matrices.draft = draft;
            current_mut(model).range_start = None;
        }
        Ok(()) => {
            model.notify(Tone::Warn, "too many cells are staged: press p to apply them first")
        }
        Err(why) => model.notify(Tone::Warn, why),
    }
}

/// Stages a value for each selected cell, computed from the cell and its present value. `None`
/// leaves a cell as it is.
fn stage(model: &mut Model, change: impl Fn(Located<'_>, Value) -> Option<Value>) {
    edit_selection(model, |model, draft, cells| {
        cells.iter().try_for_each(|at| match change(*at, shown_value(draft, *at)) {
            Some(value) => put(model, draft, *at, value),
            None => Ok(()),
        })
    });
}

/// Stages one cell. A cell that would have the value anyway is unstaged.
fn put(
    model: &Model,
    draft: &mut Draft,
    at: Located<'_>,
    value: Value,
) -> Result<(), &'static str> {
    let (Some(column), Some(row), Some(unit)) = (at.column_id(), at.row_id(), at.unit()) else {
        return Err("the cell cannot be edited");
    };
    let (row, row_name) = name_row(model, at, row, value)?;

    // The edits of a resource's endpoints outlast a change of its levels.
    let keeps_endpoints = value.is_granted() && is_narrowing_staged(draft, at);
    if !keeps_endpoints {
        draft.remove(&column, &row);
    }
    if keeps_endpoints || inherited_value(draft, at) != Some(value) {
        let edit = CellEdit { row: row.clone(), seen: Some(at.committed()), value };
        let is_narrowed = at.cell.value.limited;
        let cell = StagedCell { row_name, unit, is_narrowed, ..new_cell(model, edit) };
        draft.column_mut(column, &at.column.name).cells.insert(row, cell);
    }
    Ok(())
}

fn new_cell(model: &Model, edit: CellEdit) -> StagedCell {
    StagedCell::new(edit, pane::fresh(model).map(|loaded| loaded.revision).unwrap_or_default())
}

/// The row that an edit applies to, and its name. A matrix that is limited to a place assigns
/// permission sets there. It hides an assignment's other places, so edits of them are refused.
fn name_row(
    model: &Model,
    at: Located<'_>,
    row: Row,
    value: Value,
) -> Result<(Row, String), &'static str> {
    let name = describe::full_name(at.row).to_owned();
    let place = current(model).options.place.as_ref().filter(|_| value != at.committed());

    match (row, place) {
        (Row::Set(id, _), Some(named)) if value.is_granted() => {
            Ok((Row::Set(id, Some(named.place.clone())), format!("{name} at {}", named.name)))
        }
        (Row::Set(..) | Row::Control(_), Some(_)) => {
            Err("this edit applies to all places: remove the limit to a place first")
        }
        (Row::Resource(id, class), _) => {
            Ok((Row::Resource(id, class), format!("{name} ({class})")))
        }
        (row, _) => Ok((row, name)),
    }
}
