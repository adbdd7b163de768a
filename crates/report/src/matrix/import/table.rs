//! A file whose headings are resolved. Several of them may stand for one row or column.

use std::collections::BTreeMap;

use bailiwick_model::matrix_cells::{Column, Row, Value};
use bailiwick_model::name::{abbreviate, fold};

use super::findings::Findings;
use super::names::{Resolver, Target, bundle_kind, heading_kinds, is_permission_code};
use super::{kind_of_row, marks};
use crate::matrix::axis::Grid;
use crate::matrix::{
    Baseline, FileFormat, FileRow, HeadingKind, MatrixFile, MatrixKind, NameAnswer,
};

pub(super) struct Table<'f, 'a> {
    pub file: &'f MatrixFile,
    pub kind: MatrixKind,
    pub grid: &'f Grid<'a>,
    pub columns: Vec<TableColumn>,
    pub units: Vec<Unit<'f>>,
    /// See [`marks::separates_writes`].
    pub separates_writes: bool,
}

pub(super) struct TableColumn {
    pub column: Column,
    /// The index in the grid, unless the column is new.
    pub index: Option<usize>,
    /// The text by which answers refer to it.
    pub label: String,
    /// The indices of its columns in the file.
    pub sources: Vec<usize>,
}

/// Rows whose cells depend on each other: a resource and its endpoints, or any other row alone.
pub(super) struct Unit<'f> {
    /// The resource, even if the file lists only endpoints, or else the only row.
    pub row: Row,
    /// The number of the resource's endpoints, whether or not the file lists them.
    pub endpoints: usize,
    pub rows: Vec<TableRow<'f>>,
}

pub(super) struct TableRow<'f> {
    pub row: Row,
    /// The index in the grid, unless the row is a new scope.
    pub index: Option<usize>,
    pub label: String,
    /// All that a custom column can be granted.
    pub offered: Value,
    /// Its rows in the file, each with the only action that it is about.
    pub sources: Vec<(&'f FileRow, Option<Value>)>,
}

impl<'f, 'a> Table<'f, 'a> {
    /// Resolves the part of a file that belongs to `kind`. A row without a class belongs to `default`.
    pub fn resolve(
        file: &'f MatrixFile,
        kind: MatrixKind,
        default: MatrixKind,
        grid: &'f Grid<'a>,
        findings: &mut Findings<'_>,
    ) -> Self {
        let separates_writes = marks::separates_writes(file);
        let mut table =
            Self { file, kind, grid, columns: Vec::new(), units: Vec::new(), separates_writes };
        table.columns = table.resolve_columns(findings);

        let rows = table.resolve_rows(default, findings);
        table.units = table.group(rows, findings.baseline());
        table
    }

    fn resolve_columns(&self, findings: &mut Findings<'_>) -> Vec<TableColumn> {
        let axis = self.grid.columns();
        let bundle = bundle_kind(self.kind);
        let resolver = Resolver::new(axis, heading_kinds(self.kind).0, bundle.is_some());

        let mut columns = BTreeMap::new();
        for (source, heading) in self.file.columns.iter().enumerate() {
            let Some((target, label)) = resolver.resolve(heading, findings) else { continue };
            let (column, index) = match target {
                Target::Existing(index) => {
                    let column =
                        axis.entry(index).and_then(|it| Column::of_heading(it.kind, &it.id));
                    (column, Some(index))
                }
                Target::New(name) => (
                    bundle.zip(name.parse().ok()).map(|(kind, name)| Column::New(kind, name)),
                    None,
                ),
            };

            let Some(column) = column else { continue };
            let first = TableColumn { column: column.clone(), index, label, sources: Vec::new() };
            columns.entry(column).or_insert(first).sources.push(source);
        }
        columns.into_values().collect()
    }

    fn resolve_rows(&self, default: MatrixKind, findings: &mut Findings<'_>) -> Vec<TableRow<'f>> {
        let kind = heading_kinds(self.kind).1;
        let resolver = Resolver::new(self.grid.rows(), kind, kind == HeadingKind::Scope);

        let mut rows = BTreeMap::new();
        for source in &self.file.rows {
            if kind_of_row(source.heading.class, default) != self.kind {
                continue;
            }
            let Some((target, label)) = resolver.resolve(&source.heading, findings) else {
                continue;
            };
            let Some(row) = self.new_row(target, label, findings) else { continue };

            let has_parts = matches!(row.row, Row::Resource(..) | Row::Module(_));
            let mut action = None;
            if has_parts && !source.heading.action.is_empty() {
                action = resolve_action(source, &row, self.separates_writes, findings);
                if action.is_none() {
                    continue;
                }
            }

            let label = row.label.clone();
            let row = rows.entry(row.row.clone()).or_insert(row);
            if kind == HeadingKind::Scope && label == row.label {
                check_same_permission(source, row, findings);
            }
            row.sources.push((source, action));
        }
        rows.into_values().collect()
    }

    fn new_row(
        &self,
        target: Target,
        label: String,
        findings: &mut Findings<'_>,
    ) -> Option<TableRow<'f>> {
        let (row, index, offered) = match target {
            Target::Existing(index) => {
                let entry = self.grid.rows().entry(index)?;
                (Row::of_heading(self.kind, entry.kind, &entry.id)?, Some(index), entry.offered)
            }
            Target::New(scope) => {
                findings.add_scope(scope.parse().ok()?);
                (Row::Scope(scope.parse().ok()?), None, None)
            }
        };

        let offered = offered.map_or_else(|| row.full_value(), Value::from);
        Some(TableRow { row, index, label, offered, sources: Vec::new() })
    }

    /// Puts each endpoint in the unit of its resource.
    fn group(&self, rows: Vec<TableRow<'f>>, baseline: Baseline) -> Vec<Unit<'f>> {
        let axis = self.grid.rows();
        let mut endpoint_counts = BTreeMap::<usize, usize>::new();
        for index in (0..axis.len()).filter(|&index| axis.current(index).is_some()) {
            if let Some(parent) = axis.parent(index) {
                *endpoint_counts.entry(parent).or_default() += 1;
            }
        }

        let mut units = BTreeMap::new();
        for row in rows {
            let parent = row.index.and_then(|index| axis.parent(index));
            let resource = parent.and_then(|parent| axis.entry(parent));
            let resource = resource.and_then(|it| Row::of_heading(self.kind, it.kind, &it.id));
            let head = resource.unwrap_or_else(|| row.row.clone());
            let count = parent.or(row.index).and_then(|index| endpoint_counts.get(&index));

            let endpoints = count.copied().unwrap_or_default();
            let first = Unit { row: head.clone(), endpoints, rows: Vec::new() };
            units.entry(head).or_insert(first).rows.push(row);
        }

        // Only an export can tell a whole grant from a narrowed one. One from elsewhere is taken
        // literally, so its endpoint rows say that already.
        if self.file.format != FileFormat::Foreign {
            let units = units.values_mut();
            for unit in units.filter(|unit| baseline != Baseline::Present || unit.rows.len() == 1) {
                unit.rows.extend(unit.rows.first().and_then(all_endpoints_row));
            }
        }
        units.into_values().collect()
    }
}

/// Different permissions, such as `Refund < 50` and `Refund > 50`, may yield the ID of one scope.
fn check_same_permission(source: &FileRow, row: &TableRow<'_>, findings: &mut Findings<'_>) {
    let Some((first, _)) = row.sources.first() else { return };
    let spelling = |FileRow { heading, .. }: &FileRow| {
        let parent = (!is_permission_code(&heading.name)).then(|| fold(&heading.parent));
        (parent, fold(&heading.name))
    };

    if source.heading.id.is_empty() && spelling(first) != spelling(source) {
        findings.add_error(|| {
            format!(
                "line {}: `{}` and `{}` on line {} both become scope `{}`: rename one of them",
                source.heading.line,
                abbreviate(&source.heading.name),
                abbreviate(&first.heading.name),
                first.heading.line,
                row.row
            )
        });
    }
}

/// The row that says whether the cells of a resource's row are narrowed.
fn all_endpoints_row<'f>(resource: &TableRow<'f>) -> Option<TableRow<'f>> {
    let Row::Resource(id, class) = &resource.row else { return None };
    Some(TableRow {
        row: Row::AllEndpoints(id.clone(), *class),
        index: resource.index,
        label: resource.label.clone(),
        offered: Value::HELD,
        sources: resource.sources.iter().map(|&(source, _)| (source, None)).collect(),
    })
}

/// The levels or actions that a row of the file is about. `None` if it is skipped or invalid.
fn resolve_action(
    source: &FileRow,
    row: &TableRow<'_>,
    separates_writes: bool,
    findings: &mut Findings<'_>,
) -> Option<Value> {
    let written = source.heading.action.as_str();
    let answer = findings.answer(written);
    let word = if let Some(NameAnswer::Use(word)) = answer { word } else { written };
    let read = |mark| marks::read(mark, &row.row, row.offered, None, separates_writes).ok();
    let action = marks::parse_action(word).and_then(read).map(|statement| statement.granted);

    if answer == Some(&NameAnswer::Skip) || (action.is_none() && findings.answers.skip_unknown) {
        findings.skip(written);
        return None;
    }
    if action.is_none() {
        findings.add_error(|| {
            format!(
                "line {}: `{}` has no action `{}`: map or skip that name, or import the file as \
                 access controls, in which any action becomes a scope",
                source.heading.line,
                row.row,
                abbreviate(word)
            )
        });
    }
    action
}
