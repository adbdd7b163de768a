//! The three-way comparison of a file's cells with their values at the export and at present.
//!
//! A cell is *edited* if the file differs from the export. Only edited cells change, so unedited
//! endpoints follow an edited resource, and an unedited resource follows edited endpoints. A file
//! that is no export of this organisation has no such cells: all that it says must hold afterwards.

use std::cell::OnceCell;

use bailiwick_model::access::Grant;
use bailiwick_model::matrix_cells::{BundleKind, CellEdit, Column, Holder, Row, Value};
use bailiwick_model::name::abbreviate;

use super::ExportedMark;
use super::findings::Findings;
use super::marks::{self, Statement};
use super::names::{bundle_kind, heading_kinds, without_notes};
use super::table::{Table, TableColumn, TableRow, Unit};
use crate::cancel;
use crate::matrix::axis::{ColumnGrants, WantedRows};
use crate::matrix::context::MatrixContext;
use crate::matrix::grants::Grants;
use crate::matrix::sheet::Sheet;
use crate::matrix::{
    Access, Baseline, CellConflict, Editability, FileFormat, Fraction, HeadingKind, Mark,
    Resolution, UnknownName, UnknownReason,
};

impl Table<'_, '_> {
    /// Records the edits and conflicts of every column.
    pub fn merge(&self, exported_mark: ExportedMark, findings: &mut Findings<'_>) {
        let Some(present) = context_of(&self.grid.current) else { return };
        let exported = self.grid.earlier.as_ref().map_or(Some(present), context_of);
        let wanted = self.grid.want_rows(0..self.grid.rows().len());

        for column in &self.columns {
            cancel::checkpoint();
            let merge = ColumnMerge {
                table: self,
                column,
                present: Version::new(Some(present), column),
                exported: Version::new(exported, column),
                baseline: findings.baseline(),
                exported_mark,
                wanted: &wanted,
                shown: OnceCell::new(),
            };
            merge.run(findings);
        }
    }
}

fn context_of<'a>(sheet: &Sheet<'a>) -> Option<&'a MatrixContext<'a>> {
    sheet.content.as_ref().map(|(context, _)| *context)
}

/// A column's object at one revision, if it exists then.
#[derive(Clone, Copy)]
struct Version<'a>(Option<(&'a MatrixContext<'a>, Holder<'a>)>);

impl<'a> Version<'a> {
    fn new(context: Option<&'a MatrixContext<'a>>, column: &TableColumn) -> Self {
        let context = context.filter(|_| column.index.is_some());
        Self(context.and_then(|it| Some((it, column.column.find(it.platform, it.org)?))))
    }

    fn holder(self) -> Option<Holder<'a>> {
        self.0.map(|(_, holder)| holder)
    }

    fn value(&self, row: &Row) -> Value {
        match &self.0 {
            Some((_, holder)) => holder.value(row),
            None => matches!(row, Row::AllEndpoints(..)).into(),
        }
    }

    /// The grant of an access group on a resource.
    fn grant(self, row: &Row) -> Option<&'a Grant> {
        let (context, holder) = self.0?;
        let Row::Resource(resource, class) = row else { return None };
        context.org.groups.get(holder.id)?.cell(resource, *class)
    }
}

/// A cell that the file mentions.
#[derive(Clone, Copy)]
struct Cell<'t> {
    row: &'t TableRow<'t>,
    mark: Mark,
    statement: Statement,
    exported: Value,
    present: Value,
}

impl Cell<'_> {
    fn is_edited(&self) -> bool {
        self.statement.apply(self.exported) != self.exported
    }

    fn differs(&self) -> bool {
        self.value() != self.present
    }

    fn value(&self) -> Value {
        self.statement.apply(self.present)
    }

    fn is_endpoint(&self) -> bool {
        matches!(self.row.row, Row::Endpoint(_))
    }

    /// Whether the cell can have places and times.
    fn is_assignment(&self) -> bool {
        matches!(self.row.row, Row::Set(..) | Row::Control(_) | Row::Role(_))
    }

    fn edit(&self) -> CellEdit {
        CellEdit { row: self.row.row.clone(), seen: Some(self.present), value: self.value() }
    }
}

struct ColumnMerge<'t, 'a> {
    table: &'t Table<'t, 'a>,
    column: &'t TableColumn,
    present: Version<'a>,
    /// The present version again, unless the baseline is a revision.
    exported: Version<'a>,
    baseline: Baseline,
    exported_mark: ExportedMark,
    wanted: &'t WantedRows,
    /// The cells as the matrix shows them, which few comparisons need.
    shown: OnceCell<ColumnGrants<'a, 't>>,
}

impl<'t, 'a> ColumnMerge<'t, 'a> {
    fn run(&self, findings: &mut Findings<'_>) {
        let mut edits = Vec::new();
        let mut cells = Vec::new();
        let mut cleared = None;
        for unit in &self.table.units {
            cells.clear();
            cells.extend(unit.rows.iter().filter_map(|row| self.read_cell(row, findings)));
            cells.retain(|it| self.check_row(it, findings) && self.check_conditions(it, findings));
            cleared = cleared.or_else(|| self.cleared_implication(&cells));
            edits.extend(self.merge_unit(unit, &cells, findings));
        }

        // The file may also remove the grant that implies the cell.
        if let Some(row) = cleared
            && edits.iter().all(|edit: &CellEdit| edit.value.is_granted())
        {
            self.reject(row, "the access is implied: remove it where it is granted", findings);
        }

        // An access control cannot be empty.
        let TableColumn { column, label, index, .. } = self.column;
        if edits.is_empty() && matches!(column, Column::New(BundleKind::Control, _)) {
            findings.skip(label);
        } else if !edits.is_empty() || index.is_none() {
            findings.add_edits(column, self.name(), edits);
        }
    }

    /// Combines all that the file says about a cell.
    fn read_cell(&self, row: &'t TableRow<'t>, findings: &mut Findings<'_>) -> Option<Cell<'t>> {
        let mut statement = Statement::default();
        let mut last_mark = None;
        for &(source, action) in &row.sources {
            let cells = self.column.sources.iter().filter_map(|&index| source.cells.get(index));
            for mark in cells.filter_map(|&cell| self.table.file.mark(cell)) {
                let more =
                    marks::read(mark, &row.row, row.offered, action, self.table.separates_writes);
                let combined = more.and_then(|more| {
                    statement.and(more).ok_or("the file gives the cell two values: keep one")
                });
                statement = combined.inspect_err(|why| self.reject(row, why, findings)).ok()?;
                last_mark = Some(mark);
            }
        }

        let mark = last_mark.filter(|_| statement.mentioned.is_granted())?;
        let present = self.present.value(&row.row);
        let is_two_way = self.table.grid.earlier.is_none();
        let exported = if is_two_way { present } else { self.exported.value(&row.row) };
        Some(Cell { row, mark, statement, exported, present })
    }

    /// Returns the edits of a unit, unless they need an answer or cannot be made.
    fn merge_unit(
        &self,
        unit: &Unit<'_>,
        cells: &[Cell<'t>],
        findings: &mut Findings<'_>,
    ) -> Vec<CellEdit> {
        let narrowed = cells.first().filter(|cell| matches!(cell.mark, Mark::Narrowed(..)));
        let is_renarrowed = narrowed.is_some_and(|cell| !self.was_narrowed(cell));
        if !is_renarrowed && !cells.iter().any(Cell::is_edited) {
            findings.add_kept(count_differences(cells));
            return Vec::new();
        }

        // A count of endpoints does not say which. Unless the grant has them, their rows must.
        let new_narrowing = narrowed.filter(|cell| {
            (is_renarrowed || (cell.is_edited() && cell.differs())) && !self.is_narrowed(cell)
        });
        let unexplained = new_narrowing.filter(|cell| !lists_endpoints(unit, cells, cell.mark));
        let is_literal = self.baseline == Baseline::Present || new_narrowing.is_some();
        let listed = if is_literal { cells.to_vec() } else { intended_cells(cells) };
        if (unexplained.is_none() && count_differences(&listed) == 0)
            || !self.check_column(findings)
        {
            return Vec::new();
        }

        let is_conflict = self.is_conflict(unit, &listed);
        if is_conflict && findings.answers.conflicts == Some(Resolution::Keep) {
            findings.add_kept(count_differences(&listed).max(1));
            return Vec::new();
        }
        if !self.check_values(&listed, unexplained, findings) {
            return Vec::new();
        }
        if is_conflict && findings.answers.conflicts.is_none() {
            findings.add_conflicts(listed.iter().map(|cell| self.conflict(unit, cell)));
            return Vec::new();
        }

        let mut edits = Vec::from_iter(listed.iter().map(Cell::edit));
        edits.extend(new_narrowing.and_then(exclude_future_endpoints));
        edits
    }

    /// Whether a cell's row still exists. If not, an edit of the cell needs an answer.
    fn check_row(&self, cell: &Cell<'_>, findings: &mut Findings<'_>) -> bool {
        let rows = self.table.grid.rows();

        // Built-in groups name resources that the catalogue lacks, but a new group cannot.
        let entry = cell.row.index.and_then(|index| rows.current(index));
        if self.column.index.is_none() && entry.is_some_and(|entry| entry.inactive) {
            if cell.differs() {
                findings.skip(&cell.row.label);
            }
            return false;
        }

        let deleted = cell.row.index.filter(|&index| rows.current(index).is_none());
        let Some(entry) = deleted.and_then(|index| rows.earlier(index)) else { return true };

        if cell.is_edited() && cell.value().is_granted() {
            let can_create = entry.kind == HeadingKind::Scope;
            findings.add_unknown(deleted_name(&cell.row.label, entry.kind, can_create));
        }
        false
    }

    /// Whether a cell that stays held has the places and times of the export or of the present.
    fn check_conditions(&self, cell: &Cell<'_>, findings: &mut Findings<'_>) -> bool {
        let can_differ = matches!(cell.mark, Mark::Conditional(_))
            || (cell.mark == Mark::Yes && cell.is_assignment());
        if !can_differ
            || !cell.exported.is_granted()
            || self.table.file.format == FileFormat::Foreign
        {
            return true;
        }

        let (Some(shown), Some(row)) = (self.shown(), cell.row.index) else { return true };
        let id = cell.row.row.to_string();
        let has_mark = |version: Version<'_>, grants: &Grants<'_, '_>| {
            let value = version.0.map(|(context, _)| grants.value(context, row, true));
            value.and_then(|value| (self.exported_mark)(value, &id)) == Some(cell.mark)
        };
        if has_mark(self.exported, &shown.earlier) || has_mark(self.present, &shown.current) {
            return true;
        }

        if !self.table.grid.is_comparison() && findings.answers.conflicts == Some(Resolution::Keep)
        {
            findings.add_kept(1);
        } else {
            let why =
                "an import cannot change places or times: restore the cell, and use a command";
            self.reject(cell.row, why, findings);
        }
        false
    }

    /// Whether the column can be changed. If not, its name needs an answer.
    fn check_column(&self, findings: &mut Findings<'_>) -> bool {
        let (kind, _) = heading_kinds(self.table.kind);
        let label = &self.column.label;

        let unknown = match self.present.holder() {
            Some(holder) if holder.built_in => UnknownName {
                reason: UnknownReason::BuiltIn(holder.name.to_string()),
                ..deleted_name(label, kind, false)
            },
            None if self.column.index.is_some() => {
                deleted_name(label, kind, bundle_kind(self.table.kind).is_some())
            }
            Some(_) | None => return true,
        };
        findings.add_unknown(unknown);
        false
    }

    /// Whether the cells can have their new values.
    fn check_values(
        &self,
        cells: &[Cell<'_>],
        unexplained: Option<&Cell<'_>>,
        findings: &mut Findings<'_>,
    ) -> bool {
        if let Some(cell) = unexplained {
            let why = "the cell does not say which endpoints it covers: import an export that has \
                       the endpoint rows, and edit those";
            self.reject(cell.row, why, findings);
            return false;
        }

        // Such a file may be limited to a place, and then omits what is assigned elsewhere.
        if self.table.file.format == FileFormat::Export(None)
            && let Some(cell) =
                cells.iter().find(|it| it.is_assignment() && it.present.is_granted())
        {
            let why = "only a file from `export matrix` can remove an assignment";
            self.reject(cell.row, why, findings);
            return false;
        }

        for cell in cells.iter().filter(|cell| cell.differs() && cell.value().is_granted()) {
            let why = if matches!(cell.mark, Mark::Conditional(_)) {
                "an import cannot assign places or times: write `yes`, or assign it by a command"
                    .to_owned()
            } else if !cell.row.offered.contains(cell.value()) {
                format!("the module offers only: {}", cell.row.row.describe(cell.row.offered))
            } else if self.editability(cell.row) == Some(Editability::NotOffered) {
                "the row cannot be granted to this column: leave the cell blank".to_owned()
            } else {
                continue;
            };
            self.reject(cell.row, &why, findings);
            return false;
        }
        true
    }

    /// Whether someone has, or may have, changed since the export what some cells overwrite.
    fn is_conflict(&self, unit: &Unit<'_>, cells: &[Cell<'_>]) -> bool {
        let Some(entry) = self.column.index.and_then(|it| self.table.grid.columns().current(it))
        else {
            return false;
        };

        match self.baseline {
            Baseline::Present => false,
            Baseline::Unrecorded => true,
            Baseline::Unavailable(exported) => entry.revision > Some(exported),
            // Edits of different endpoints are independent while the levels stay.
            Baseline::Revision(_) if cells.iter().all(Cell::is_endpoint) => {
                self.exported.value(&unit.row) != self.present.value(&unit.row)
            }
            Baseline::Revision(_) => {
                self.exported.grant(&unit.row) != self.present.grant(&unit.row)
                    || cells.iter().any(|it| !it.statement.agrees(it.exported, it.present))
                    || cells.iter().any(|it| it.is_assignment() && self.has_changed(it.row))
            }
        }
    }

    /// Whether a cell has other places or times than at the export.
    fn has_changed(&self, row: &TableRow<'_>) -> bool {
        let (Some(shown), Some(row)) = (self.shown(), row.index) else { return false };
        shown.earlier.fingerprint(row) != shown.current.fingerprint(row)
    }

    fn conflict(&self, unit: &Unit<'_>, cell: &Cell<'_>) -> CellConflict {
        CellConflict {
            column: self.column.column.clone(),
            column_name: self.name().to_owned(),
            edit: cell.edit(),
            unit: unit.row.clone(),
            exported: self.table.grid.is_comparison().then_some(cell.exported),
        }
    }

    /// The row of a cell that was exported as implied, still is, and is blank in the file.
    fn cleared_implication(&self, cells: &[Cell<'t>]) -> Option<&'t TableRow<'t>> {
        let grid = self.table.grid;
        if !grid.is_comparison() || self.table.file.format == FileFormat::Foreign {
            return None;
        }

        let is_implied = |cell: &Cell<'_>| {
            let index = cell.row.index?;
            let can_be_implied = match cell.row.row {
                Row::Scope(_) | Row::Set(..) => true,
                Row::Endpoint(_) => grid.rows().entry(index)?.open,
                _ => false,
            };
            let shown = can_be_implied.then(|| self.shown()).flatten()?;
            Some(
                [&shown.earlier, &shown.current].map(|it| it.access(index)) == [Access::Implied; 2],
            )
        };
        let mut blank = cells.iter().filter(|it| matches!(it.mark, Mark::Nothing | Mark::Denied));
        blank.find(|cell| !cell.differs() && is_implied(cell) == Some(true)).map(|cell| cell.row)
    }

    /// Whether the export showed the narrowing that a resource's cell has in the file.
    fn was_narrowed(&self, cell: &Cell<'_>) -> bool {
        if !self.table.grid.is_comparison() {
            return self.is_narrowed(cell);
        }
        self.shown().is_some_and(|shown| shows_narrowing(self.exported, &shown.earlier, cell))
    }

    /// Whether the matrix shows that narrowing now.
    fn is_narrowed(&self, cell: &Cell<'_>) -> bool {
        self.shown().is_some_and(|shown| shows_narrowing(self.present, &shown.current, cell))
    }

    fn shown(&self) -> Option<&ColumnGrants<'a, 't>> {
        let index = self.column.index?;
        Some(self.shown.get_or_init(|| self.table.grid.grants(index, self.wanted)))
    }

    fn editability(&self, row: &TableRow<'_>) -> Option<Editability> {
        let (_, cells) = self.table.grid.current.content.as_ref()?;
        Some(cells.editability(self.column.index?, row.index?))
    }

    fn name(&self) -> &str {
        self.present.holder().map_or(self.column.column.as_str(), |holder| holder.name.as_str())
    }

    fn reject(&self, row: &TableRow<'_>, why: &str, findings: &mut Findings<'_>) {
        let line = row.sources.last().map_or(0, |(source, _)| source.heading.line);
        findings.add_error(|| {
            let column = abbreviate(&self.column.label);
            format!("line {line}, `{}` for `{column}`: {why}", abbreviate(&row.label))
        });
    }
}

/// The edited cells of a unit, and the endpoints that must not follow their resource: those with an
/// explicit `no`, and the blank ones if the author has both set the levels and ticked endpoints.
fn intended_cells<'t>(cells: &[Cell<'t>]) -> Vec<Cell<'t>> {
    let granted = || cells.iter().filter(|cell| cell.is_edited() && cell.value().is_granted());
    let has_selection = granted().any(Cell::is_endpoint) && !granted().all(Cell::is_endpoint);
    let is_withheld = |cell: &Cell<'_>| {
        cell.is_endpoint()
            && (cell.mark == Mark::Denied || (has_selection && !cell.value().is_granted()))
    };

    let is_narrowed = cells.iter().any(is_withheld);
    let is_intended = |cell: &Cell<'_>| match cell.row.row {
        Row::AllEndpoints(..) if is_narrowed => false,
        _ => cell.is_edited() || is_withheld(cell),
    };
    cells.iter().copied().filter(is_intended).collect()
}

fn deleted_name(label: &str, kind: HeadingKind, can_create: bool) -> UnknownName {
    UnknownName {
        name: label.to_owned(),
        kind,
        reason: UnknownReason::Deleted,
        suggestions: Vec::new(),
        new_name: can_create.then(|| without_notes(label).to_owned()),
    }
}

/// A narrowing is part of its resource's cell, and is not counted twice.
fn count_differences(cells: &[Cell<'_>]) -> usize {
    let differing = cells.iter().filter(|cell| cell.differs());
    let resource = differing.clone().filter(|cell| !cell.is_endpoint()).take(1);
    resource.count() + differing.filter(|cell| cell.is_endpoint()).count()
}

/// A viewer who does not see the catalogue sees that a grant is narrowed, but no counts.
fn shows_narrowing(version: Version<'_>, grants: &Grants<'_, '_>, cell: &Cell<'_>) -> bool {
    let (Some((context, _)), Some(row), Mark::Narrowed(_, written)) =
        (version.0, cell.row.index, cell.mark)
    else {
        return false;
    };
    let shown = grants.value(context, row, false);
    shown.limited && written.zip(shown.endpoints).is_none_or(|(written, shown)| written == shown)
}

/// Whether the file has every endpoint of a resource, and grants no more than a mark counts.
fn lists_endpoints(unit: &Unit<'_>, cells: &[Cell<'_>], mark: Mark) -> bool {
    let Mark::Narrowed(_, Some(Fraction { count, .. })) = mark else { return false };
    let endpoints = cells.iter().filter(|cell| cell.is_endpoint());
    let granted = endpoints.clone().filter(|cell| cell.value().is_granted());
    endpoints.count() >= unit.endpoints.max(1) && granted.count() <= count
}

/// A file does not say whether a narrowed grant covers endpoints that are added later, so a new one
/// does not.
fn exclude_future_endpoints(resource: &Cell<'_>) -> Option<CellEdit> {
    let Row::Resource(id, class) = &resource.row.row else { return None };
    let row = Row::FutureEndpoints(id.clone(), *class);
    let edit = CellEdit { row, seen: Some(Value::NONE), value: Value::NONE };
    (!resource.present.is_granted()).then_some(edit)
}
