//! Plans edits of matrix cells (AG-42), as the commands that would make the same changes. Those are
//! authorized and validated as usual, and become one change.

mod commands;
mod creation;
mod narrowing;

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::command::Command;
use bailiwick_model::ids::OrgCode;
use bailiwick_model::limits::{CELL_COLUMNS_MAX, CELL_EDITS_MAX};
use bailiwick_model::matrix_cells::{CellEdit, Column, ColumnEdit, EditCells, Holder, Row, Value};
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::{not_found, scopes};

use crate::access::groups;
use crate::compound::Parts;
use crate::draft::Draft;
use crate::org as org_of;

pub(super) fn plan(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    code: &OrgCode,
    request: &EditCells,
) -> Result<(), Rejection> {
    let state = draft.state;
    let org = org_of(state, code)?;
    check_size(request)?;
    check_well_formed(request)?;
    check_editable(state, org, request)?;
    check_seen_values(state, org, request)?;

    let mut parts = Parts::new(draft);
    for id in BTreeSet::from_iter(&request.scopes) {
        if scopes::find(&state.platform, org, &scopes::canonical(org, id)).is_none() {
            let description = "".into();
            let create =
                Command::CreateScope { org: code.clone(), id: id.clone(), description, own: false };
            parts.plan(draft, submission.nested(&Mutation::Basic(create)))?;
        }
    }

    // A new column gets an ID that the columns before it have not taken.
    let creations = BTreeMap::from_iter(request.creations.iter().map(|it| (it.column(), it)));
    for edit in &request.columns {
        let creation = creations.get(&edit.column).copied();
        let current = org_of(&parts.state, code)?;
        let commands = commands::of_column(&parts.state, current, edit, creation)?;
        for command in commands {
            parts.plan(draft, submission.nested(&Mutation::Basic(command)))?;
        }
    }

    check_result(&parts.state, org_of(&parts.state, code)?, request)?;
    warn_of_open_endpoints(draft, org, request);
    parts.finish(draft)
}

fn check_size(request: &EditCells) -> Result<(), Rejection> {
    let objects = request.columns.len() + request.scopes.len();
    if objects == 0 {
        return Err(Rejection::new(RejectionCode::NothingNamed, "no cells specified"));
    }

    let cells = request.cells().count();
    for (count, max, what) in
        [(cells, CELL_EDITS_MAX, "cells"), (objects, CELL_COLUMNS_MAX, "columns and new scopes")]
    {
        if count > max {
            let message =
                format!("the change has {count} {what}, but the maximum is {max}: split it");
            return Err(Rejection::new(RejectionCode::TooMany, message));
        }
    }
    Ok(())
}

fn check_well_formed(request: &EditCells) -> Result<(), Rejection> {
    let mut seen = BTreeSet::new();
    let columns = request.columns.iter().map(|edit| &edit.column);
    let repeated = columns.filter(|column| !seen.insert(Column::clone(column)));
    let message = "these columns occur twice: list the cells of each column together";
    Rejection::new(RejectionCode::KeyRepeated, message).if_any(repeated.map(Column::as_str))?;

    let unlisted = request.creations.iter().filter(|it| !seen.remove(&it.column()));
    let message = "each creation must describe one of the change's new columns";
    Rejection::new(RejectionCode::CellInvalid, message).if_any(unlisted.map(|it| &it.name))?;

    let invalid = request.cells().filter(|(column, cell)| {
        !column.has_row(&cell.row) || !cell.row.full_value().contains(cell.value)
    });
    let message = "these cells are in no matrix of direct grants, or cannot have such a value";
    Rejection::new(RejectionCode::CellInvalid, message)
        .if_any(invalid.map(|(column, cell)| format!("{} × {}", column.as_str(), cell.row)))
}

/// Checks that the columns to edit exist, and are the organisation's own.
fn check_editable(state: &State, org: &OrgState, request: &EditCells) -> Result<(), Rejection> {
    let mut built_in = Vec::new();
    for ColumnEdit { column, .. } in &request.columns {
        if !matches!(column, Column::New(..)) {
            let holder = column.find(&state.platform, org).ok_or_else(|| unknown(column))?;
            built_in.extend(holder.built_in.then_some(holder.name));
        }
    }

    let message = "these columns are built-in and cannot be edited: create custom ones";
    Rejection::new(RejectionCode::BuiltinImmutable, message).if_any(built_in)
}

fn unknown(column: &Column) -> Rejection {
    match column {
        Column::Group(_) | Column::New(..) => groups::unknown(column.as_str()),
        Column::Set(id) => not_found::set(id),
        Column::Control(id) => not_found::control(id.as_str()),
        Column::Role(id) => not_found::role(id.as_str()),
        Column::User(id) => not_found::user(id),
        Column::UserGroup(id) => not_found::user_group(id.as_str()),
        Column::Application(id) => not_found::application(id),
    }
}

fn check_seen_values(state: &State, org: &OrgState, request: &EditCells) -> Result<(), Rejection> {
    let conflicts = differing_cells(state, org, request).filter_map(|(holder, cell, present)| {
        let seen = cell.seen.filter(|seen| *seen != present)?;
        let row = &cell.row;
        let values = format!("was {}, is now {}", row.describe(seen), row.describe(present));
        Some(format!("{} × {row}: {values}", holder.name))
    });

    let message = "these cells have changed since they were read: review their present values, \
                   then edit them again";
    Rejection::new(RejectionCode::CellConflict, message).if_any(conflicts)
}

/// Checks that every cell has its requested value, so that no edit loses to another one silently.
fn check_result(state: &State, org: &OrgState, request: &EditCells) -> Result<(), Rejection> {
    let unmet = differing_cells(state, org, request).map(|(holder, cell, _)| {
        format!("{} × {}: {}", holder.name, cell.row, cell.row.describe(cell.value))
    });

    let message = "these edits contradict others in their column: give each cell one value, and \
                   make each resource agree with its endpoints";
    Rejection::new(RejectionCode::CellInvalid, message).if_any(unmet)
}

/// The cells that do not have their requested values in a state, with the values that they have.
fn differing_cells<'a>(
    state: &'a State,
    org: &'a OrgState,
    request: &'a EditCells,
) -> impl Iterator<Item = (Holder<'a>, &'a CellEdit, Value)> {
    let columns = request.columns.iter();
    columns
        .filter_map(|edit| Some((edit.column.find(&state.platform, org)?, &edit.cells)))
        .flat_map(|(holder, cells)| cells.iter().map(move |it| (holder, it, holder.value(&it.row))))
        .filter(|(_, cell, present)| cell.value != *present)
}

fn warn_of_open_endpoints(draft: &mut Draft<'_>, org: &OrgState, request: &EditCells) {
    for (_, cell, _) in differing_cells(draft.state, org, request) {
        if let Row::Endpoint(id) = &cell.row
            && !cell.value.is_granted()
            && let Some(endpoint) = org.endpoints.get(id)
            && endpoint.routes.as_ref().is_some_and(|routes| routes.open)
        {
            draft.warn(format!("endpoint `{id}` is open, so everybody can still call it"));
        }
    }
}
