//! The staged cells of all matrices, which are sent as one change.
//!
//! Each cell keeps the value that the user saw, so the node refuses the change if a colleague has
//! set that cell since. A conflict that the console knows of, from a window or from an import,
//! stays out of the change until the user chooses to overwrite it.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::{Revision, ScopeId};
use bailiwick_policy::limits::{CELL_COLUMNS_MAX, CELL_EDITS_MAX};
use bailiwick_policy::matrix_cells::{
    CellEdit, Column, ColumnEdit, Creation, EditCells, Row, Value,
};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::matrix::MatrixComparison;

use super::pane::{Loaded, Located};
use super::{describe, grants, replace_in_history, staged};
use crate::console::screens::prelude::*;
use crate::console::stage::{Phase, StagedId, UNDER_WAY};

#[derive(Clone, Debug, Default)]
pub struct Draft {
    pub columns: BTreeMap<Column, StagedColumn>,
    /// The scopes to create.
    pub scopes: BTreeSet<ScopeId>,
    pending: Option<StagedId>,
    /// Whether the cells have changed since the pending change was made from them.
    is_outdated: bool,
}

#[derive(Clone, Debug, Default)]
pub struct StagedColumn {
    pub name: String,
    /// How the column starts, if the user has created it by hand.
    pub creation: Option<Creation>,
    pub cells: BTreeMap<Row, StagedCell>,
}

#[derive(Clone, Debug)]
pub struct StagedCell {
    pub row_name: String,
    /// The row that the cell is unstaged and overwritten with: the resource of an endpoint, or else
    /// the cell's own row.
    pub unit: Row,
    /// The value in the policy at the revision `seen_at`. `None` overwrites any value.
    pub seen: Option<Value>,
    pub seen_at: Revision,
    pub value: Value,
    /// For a resource: whether its grant is limited to some endpoints.
    pub is_narrowed: bool,
    /// Whether someone else has changed the cell, and the user has not yet chosen a value.
    pub is_conflict: bool,
}

impl StagedCell {
    pub fn new(CellEdit { row, seen, value }: CellEdit, seen_at: Revision) -> Self {
        let row_name = row.to_string();
        Self { row_name, unit: row, seen, seen_at, value, is_narrowed: false, is_conflict: false }
    }

    /// An edit without a change pins an endpoint, which would otherwise follow its resource.
    pub fn is_change(&self) -> bool {
        self.seen != Some(self.value)
    }

    /// Adapts the edit to the value that someone else has set.
    fn rebase(&mut self, row: &Row, present: Value) {
        let Some(seen) = self.seen.replace(present).filter(|seen| *seen != present) else { return };

        if let Row::Module(_) = row {
            // Actions are independent, so the colleague's and the user's both apply.
            let added = self.value.actions() - seen.actions();
            let removed = seen.actions() - self.value.actions();
            self.value = ((present.actions() - removed) | added).into();
        } else {
            self.is_conflict = self.is_change();
        }
    }
}

impl StagedColumn {
    /// The staged cell of a row. An assignment of a set matches whatever its place is.
    fn find(&self, row: &Row) -> Option<(&Row, &StagedCell)> {
        let Row::Set(id, _) = row else { return self.cells.get_key_value(row) };
        self.cells.iter().find(|(other, _)| matches!(other, Row::Set(set, _) if set == id))
    }

    /// The staged cells that narrow or widen the grant of a resource.
    pub fn narrowing<'a>(&'a self, resource: &'a Row) -> impl Iterator<Item = &'a StagedCell> {
        // Their rows sort after all resources.
        let rows = self.cells.iter().rev().take_while(|(row, _)| !matches!(row, Row::Resource(..)));
        rows.map(|(_, cell)| cell).filter(move |cell| cell.unit == *resource)
    }
}

impl Draft {
    /// The differences that the import of a file has found.
    pub fn imported(comparison: &MatrixComparison) -> Self {
        let MatrixComparison { edits, column_names, conflicts, revision, .. } = comparison;
        let scopes = edits.scopes.iter().cloned().collect();
        let mut draft = Self { scopes, is_outdated: true, ..Self::default() };

        for (ColumnEdit { column, cells }, name) in edits.columns.iter().zip(column_names) {
            let cells = cells
                .iter()
                .map(|edit| (edit.row.clone(), StagedCell::new(edit.clone(), *revision)));
            draft.column_mut(column.clone(), name).cells.extend(cells);
        }
        for conflict in conflicts {
            let cell = StagedCell::new(conflict.edit.clone(), *revision);
            let cell = StagedCell { unit: conflict.unit.clone(), is_conflict: true, ..cell };
            let column = draft.column_mut(conflict.column.clone(), &conflict.column_name);
            column.cells.insert(conflict.edit.row.clone(), cell);
        }
        draft
    }

    /// The cells that change, or that conflict.
    pub fn changes(&self) -> impl Iterator<Item = (&StagedColumn, &Row, &StagedCell)> {
        let cells = self
            .columns
            .values()
            .flat_map(|column| column.cells.iter().map(move |(row, cell)| (column, row, cell)));
        cells.filter(|(_, _, cell)| cell.is_change())
    }

    pub fn conflict_count(&self) -> usize {
        self.changes().filter(|(_, _, cell)| cell.is_conflict).count()
    }

    pub fn is_empty(&self) -> bool {
        self.columns.is_empty() && self.scopes.is_empty()
    }

    /// Whether one change can hold the draft.
    pub fn fits_one_change(&self) -> bool {
        let cells: usize = self.columns.values().map(|column| column.cells.len()).sum();
        cells <= CELL_EDITS_MAX && self.columns.len() + self.scopes.len() <= CELL_COLUMNS_MAX
    }

    /// The staged cells in the column of a cell.
    pub fn column(&self, at: Located<'_>) -> Option<&StagedColumn> {
        if self.columns.is_empty() { None } else { self.columns.get(&at.column_id()?) }
    }

    pub fn cell(&self, at: Located<'_>) -> Option<&StagedCell> {
        self.column(at)?.find(&at.row_id()?).map(|(_, cell)| cell)
    }

    pub fn column_mut(&mut self, column: Column, name: &str) -> &mut StagedColumn {
        self.is_outdated = true;
        let name = name.to_owned();
        self.columns.entry(column).or_insert_with(|| StagedColumn { name, ..Default::default() })
    }

    /// Unstages a cell, with the cells that it is the unit of. A new scope goes with its last cell.
    pub fn remove(&mut self, column: &Column, row: &Row) {
        let Some(staged) = self.columns.get_mut(column) else { return };
        let row = staged.find(row).map_or(row, |(row, _)| row).clone();
        staged.cells.retain(|other, cell| *other != row && cell.unit != row);
        self.is_outdated = true;

        if !staged.cells.values().any(StagedCell::is_change) && staged.creation.is_none() {
            self.columns.remove(column);
        }
        if let Row::Scope(scope) = &row
            && !self.columns.values().any(|other| other.cells.contains_key(&row))
        {
            self.scopes.remove(scope);
        }
    }

    pub fn clear(&mut self) {
        *self = Self { pending: self.pending, is_outdated: true, ..Self::default() };
    }

    /// Adds the conflicts of one unit to the change, or those of all.
    pub fn overwrite(&mut self, only: Option<(&Column, &Row)>) {
        for (column, staged) in &mut self.columns {
            for cell in staged.cells.values_mut() {
                cell.is_conflict &= only.is_some_and(|only| only != (column, &cell.unit));
            }
        }
        self.is_outdated = true;
    }

    /// Compares the staged cells with a window. Returns a warning if that reveals a conflict.
    pub fn rebase(&mut self, loaded: &Loaded) -> Option<String> {
        let mut warning = None;
        for at in loaded.cells() {
            let present = at.committed();
            let is_stale = |cell: &StagedCell| {
                cell.seen_at < loaded.revision && cell.seen.is_some_and(|seen| seen != present)
            };
            if !self.cell(at).is_some_and(is_stale) {
                continue;
            }

            let Some((column, row)) = at.column_id().zip(at.row_id()) else { continue };
            let cells = &mut self.column_mut(column.clone(), &at.column.name).cells;
            let Some(cell) = cells.get_mut(&row) else { continue };
            cell.rebase(&row, present);
            cell.seen_at = loaded.revision;

            if cell.is_conflict {
                let unit = cell.unit.clone();
                cells.values_mut().for_each(|other| other.is_conflict |= other.unit == unit);
                warning = Some(format!("someone has changed the staged {}", describe::title(at)));
            } else if !cells.values().any(StagedCell::is_change) {
                self.remove(&column, &row);
            }
        }
        warning
    }

    fn edits(&self) -> EditCells {
        let mut edits = EditCells::default();
        edits.scopes.extend(self.scopes.iter().cloned());

        for (column, staged) in &self.columns {
            let cells = staged.cells.iter().filter(|(_, cell)| !cell.is_conflict);
            let cells = cells.map(|(row, cell)| CellEdit {
                row: row.clone(),
                seen: cell.seen,
                value: cell.value,
            });
            edits.columns.push(ColumnEdit { column: column.clone(), cells: cells.collect() });
            edits.creations.extend(staged.creation.clone());
        }
        edits
    }
}

/// Fails while the pending change has been sent, so that its cells must stay as they are.
pub fn check_unsent(model: &Model) -> Result<(), &'static str> {
    let is_sent = |staged: &Staged| is_draft(model, staged) && staged.phase.is_under_way();
    if model.stage.edits.iter().any(is_sent) { Err(UNDER_WAY) } else { Ok(()) }
}

fn is_draft(model: &Model, staged: &Staged) -> bool {
    model.matrices.draft.pending == Some(staged.id)
}

/// Whether cells of an object are staged.
pub fn touches(model: &Model, id: &ObjectId) -> bool {
    let Some(org) = id.org() else { return false };
    model.matrices.draft.columns.keys().any(|column| column.object(org).as_ref() == Some(id))
}

/// Whether a pending change is the draft's, and conflicts with the cells that others have changed.
pub fn has_conflicts(model: &Model, staged: &Staged) -> bool {
    is_draft(model, staged) && (is_refused(staged) || model.matrices.draft.conflict_count() > 0)
}

fn is_refused(staged: &Staged) -> bool {
    matches!(&staged.phase, Phase::Refused(body) if body.code == RejectionCode::CellConflict.as_str())
}

/// Makes the pending change overwrite all conflicts, including those that only the node has seen.
pub fn overwrite_all(model: &mut Model) {
    let is_refused =
        model.stage.edits.iter().any(|staged| is_draft(model, staged) && is_refused(staged));
    let draft = &mut model.matrices.draft;
    draft.overwrite(None);

    if is_refused {
        let cells = draft.columns.values_mut().flat_map(|column| column.cells.values_mut());
        cells.for_each(|cell| cell.seen = None);
    }
}

/// Keeps the staged cells and the pending change in step. Called after each message.
pub fn restage(model: &mut Model) {
    let is_pending = model.stage.edits.iter().any(|staged| is_draft(model, staged));
    if model.matrices.draft.pending.is_some() && !is_pending {
        // The change was applied or discarded.
        model.matrices.draft = Draft { is_outdated: true, ..Draft::default() };
        replace_in_history(model, View::StagedCells, model.matrices.staged.origin);
    }

    if check_unsent(model).is_ok() && std::mem::take(&mut model.matrices.draft.is_outdated) {
        update_pending(model);
        staged::rebuild(model);
    }
    grants::close_if_gone(model);
}

/// Stages the draft's change in the place of its previous one.
fn update_pending(model: &mut Model) {
    let draft = &model.matrices.draft;
    let Some(org) = model.org.as_ref().filter(|_| !draft.is_empty()) else {
        if let Some(id) = model.matrices.draft.pending.take() {
            pipeline::keeping_cursor(model, |stage| stage.remove(id));
        }
        return;
    };

    let new = Staged::new(describe::draft(draft), draft.edits().into_command(org));
    model.matrices.draft.pending = Some(model.stage.replace(draft.pending, new));
}
