//! A whole permission matrix, assembled from its windows.

mod file;
mod value;

use std::collections::BTreeMap;

use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::UserType;
use bailiwick_policy::place::Place;
use bailiwick_policy::report::matrix::{
    Access, Heading, HeadingChange, HeadingKind, MatrixKind, MatrixQuery, MatrixWindow, Span,
};
use bailiwick_policy::suggest::GroupUsage;
use schemars::JsonSchema;
use serde::Serialize;

pub use self::file::{REPORT_MARK, SPREADSHEET_COLUMNS, WorkbookError};
pub use self::value::{Cell, CellSource, Uncalled, Value};
use super::calls::CoverageReport;

/// A permission matrix.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct Matrix {
    #[serde(rename = "matrix")]
    #[schemars(with = "String")]
    pub kind: MatrixKind,
    #[schemars(with = "u64")]
    pub revision: Revision,
    #[schemars(with = "Option<u64>")]
    pub compared_with: Option<Revision>,
    #[schemars(with = "Option<String>")]
    pub place: Option<Place>,
    pub columns: Vec<Label>,
    pub rows: Vec<Row>,
    /// The name of the last record of its files; see [`Self::record_origin`].
    #[serde(skip)]
    origin: Option<String>,
}

/// A row of a matrix.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "MatrixRow")]
pub struct Row {
    #[serde(flatten)]
    pub label: Label,
    /// The cells by column ID, without those that are empty and unchanged.
    pub cells: BTreeMap<String, Cell>,
}

/// The heading of a row or a column.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[schemars(rename = "MatrixHeading")]
pub struct Label {
    #[schemars(with = "String")]
    pub kind: HeadingKind,
    pub id: String,
    pub name: String,
    /// The ID of the row that this row is a child of.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parent: Option<String>,
    pub built_in: bool,
    pub active: bool,
    /// For an access group: whether it is the organisation's default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stores: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tills: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub user_type: Option<UserType>,
    /// For a sub-module: the actions that a custom permission set may grant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offered: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub change: Option<HeadingChange>,
    /// For an access group whose unused cells are marked: what the records of its calls cover.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coverage: Option<CoverageReport>,
}

impl From<Heading> for Label {
    fn from(heading: Heading) -> Self {
        Self {
            kind: heading.kind,
            id: heading.id,
            name: heading.name,
            parent: heading.parent,
            built_in: heading.built_in,
            active: !heading.inactive,
            default: (heading.kind == HeadingKind::AccessGroup).then_some(heading.default),
            stores: heading.stores,
            tills: heading.tills,
            user_type: heading.user_type,
            offered: heading.offered.map(value::action_names),
            change: heading.change,
            coverage: None,
        }
    }
}

impl Label {
    /// The name, followed by whether the object is inactive, added or removed.
    pub fn title(&self) -> String {
        format!("{}{}", self.name, self.status())
    }

    fn status(&self) -> &'static str {
        match self.change {
            Some(HeadingChange::Added) => " (added)",
            Some(HeadingChange::Removed) => " (removed)",
            None if self.active => "",
            None => " (inactive)",
        }
    }
}

impl Matrix {
    /// The title of each column. Columns with the same name are told apart by their IDs.
    pub fn column_titles(&self) -> Vec<String> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for column in &self.columns {
            *counts.entry(&column.name).or_default() += 1;
        }
        let title = |column: &Label| match counts.get(column.name.as_str()) {
            Some(1) => column.title(),
            _ => format!("{} ({}){}", column.name, column.id, column.status()),
        };
        self.columns.iter().map(title).collect()
    }

    /// Marks what no recorded call needs in a matrix of access groups.
    pub fn mark_unused(&mut self, usage: &GroupUsage) {
        let Some(class) = self.kind.class() else { return };

        for column in &mut self.columns {
            let Some(records) = usage.groups.get(column.id.as_str()) else { continue };
            column.coverage = Some(CoverageReport::new(&records.coverage, records.now));

            for Row { label, cells } in &mut self.rows {
                let Some(cell) = cells.get_mut(&column.id) else { continue };
                let access = records.uncalled(class, (label.kind, &label.id), cell.value.access);
                cell.uncalled =
                    access.map(|access| Uncalled { access, verdict: records.verdict() });
            }
        }
    }

    /// The rows that stand for an object, rather than group other rows.
    pub fn object_rows(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().filter(|row| row.label.kind != HeadingKind::Section)
    }
}

/// Collects the windows of a matrix. The node chooses the size of each window, so the reader keeps
/// a list of the rectangles that are still missing.
pub struct MatrixReader {
    query: MatrixQuery,
    /// The rows and columns of each missing rectangle. The last one is requested next.
    missing: Vec<(Span, Span)>,
    columns: BTreeMap<usize, Label>,
    rows: BTreeMap<usize, Row>,
}

impl MatrixReader {
    /// Starts reading all rows and columns that `query` matches, with complete cells.
    pub fn new(query: MatrixQuery) -> Self {
        let all = Span { offset: 0, count: usize::MAX };
        Self {
            query: MatrixQuery { complete: true, ..query },
            missing: vec![(all, all)],
            columns: BTreeMap::new(),
            rows: BTreeMap::new(),
        }
    }

    /// The query for the next window, or `None` if the matrix is complete.
    pub fn next_query(&self) -> Option<MatrixQuery> {
        let &(rows, columns) = self.missing.last()?;
        Some(MatrixQuery { rows, columns, ..self.query.clone() })
    }

    /// Adds the answer to [`Self::next_query`]. All answers must be from one revision.
    pub fn add(&mut self, window: MatrixWindow) {
        let Some((rows, columns)) = self.missing.pop() else { return };
        if let Some(below) = remainder(rows, window.rows.len(), window.row_total) {
            self.missing.push((below, columns));
        }
        if let Some(right) = remainder(columns, window.columns.len(), window.column_total) {
            self.missing.push((Span { count: window.rows.len(), ..rows }, right));
        }
        for (index, row) in (rows.offset..).zip(window.rows) {
            let new_row = || Row { label: row.heading.into(), cells: BTreeMap::new() };
            let cells = &mut self.rows.entry(index).or_insert_with(new_row).cells;
            for (column, cell) in window.columns.iter().zip(row.cells) {
                if cell.value.access != Access::None || cell.earlier.is_some() {
                    cells.insert(column.id.clone(), cell.into());
                }
            }
        }
        for (index, heading) in (columns.offset..).zip(window.columns) {
            self.columns.entry(index).or_insert_with(|| heading.into());
        }
    }

    pub fn finish(self, revision: Revision, compared_with: Option<Revision>) -> Matrix {
        Matrix {
            kind: self.query.kind,
            revision,
            compared_with,
            place: self.query.place,
            columns: self.columns.into_values().collect(),
            rows: self.rows.into_values().collect(),
            origin: None,
        }
    }
}

/// The part of `requested` that exists and follows the `received` rows or columns.
fn remainder(requested: Span, received: usize, total: usize) -> Option<Span> {
    let end = requested.offset.saturating_add(requested.count).min(total);
    let offset = requested.offset + received;
    (received > 0 && offset < end).then(|| Span { offset, count: end - offset })
}
