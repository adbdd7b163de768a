//! What a file says about a matrix, before its names are resolved.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::de::IntoDeserializer;
use serde::de::value::StrDeserializer;
use serde::{Deserialize, Serialize};

use super::query::MatrixKind;
use super::window::Fraction;
use crate::access::{Class, Levels};
use crate::ids::{OrgCode, Revision};
use crate::limits::MATRIX_FILE_CELLS_MAX;
use crate::permission::Actions;

/// The matrix in a CSV file, or in one sheet of a workbook.
///
/// The columns hold grants, as roles and access groups do, and the rows are what they are granted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MatrixFile {
    pub format: FileFormat,
    /// The name of the sheet, in a workbook.
    pub sheet: Option<String>,
    /// Whether the file does not say which axis holds the grants, so that
    /// [`Self::transposed`] may be what it means.
    pub may_be_transposed: bool,
    pub columns: Vec<FileHeading>,
    pub rows: Vec<FileRow>,
    /// The marks that cells refer to, by their position from 1.
    pub marks: Vec<Mark>,
}

/// Who laid out a file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileFormat {
    /// A person or another program.
    #[default]
    Foreign,
    /// Bailiwick. A matrix that was written to standard output has no origin.
    Export(Option<MatrixOrigin>),
}

/// The name of a row or a column, as the file spells it. An absent text is empty.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FileHeading {
    /// The line on which the file first names it, from 1.
    pub line: u64,
    pub name: String,
    /// Only the rows of an export have one.
    pub id: String,
    /// The section, module or resource that it is listed under.
    pub parent: String,
    /// The only action that a row is about, such as `View` or `export`.
    pub action: String,
    pub class: Option<Class>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FileRow {
    pub heading: FileHeading,
    /// For each column, a position in [`MatrixFile::marks`]: usually one byte on the wire. The file
    /// does not mention a cell that is 0 or missing.
    pub cells: Vec<u32>,
}

/// What a cell says, in the file's terms. It may not suit the kind of matrix.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mark {
    /// Nothing is granted: a blank cell in a grid, or `N`.
    Nothing,
    /// A tick, which names no level or action.
    Yes,
    /// `Full`: every level or action that the row offers.
    All,
    /// `R` or `Read+Write`.
    Levels(Levels),
    /// `view, edit` or `CRUD`.
    Actions(Actions),
    /// An export's `Read (2 of 31 endpoints)` or `Read (some endpoints)`.
    Narrowed(Levels, Option<Fraction>),
    /// An export's `implied through …`: the cell has no grant of its own.
    Implied,
    /// An export's `yes at store:north-7` or `assigned until …`: an assignment with limits.
    /// The number is a hash of its text, by which an edit of the conditions is noticed.
    Conditional(u64),
    /// A `no` that someone typed into an export, which itself leaves such cells blank.
    Denied,
}

impl MatrixFile {
    /// The marks of a row, with the indexes of their columns. Skips the cells that the file does
    /// not mention.
    pub fn cells<'a>(&'a self, row: &'a FileRow) -> impl Iterator<Item = (usize, Mark)> + 'a {
        let cells = row.cells.iter().take(self.columns.len()).enumerate();
        cells.filter_map(|(column, cell)| Some((column, self.mark(*cell)?)))
    }

    /// The mark that a cell refers to.
    pub fn mark(&self, cell: u32) -> Option<Mark> {
        self.marks.get(cell.checked_sub(1)? as usize).copied()
    }

    /// The same file with its axes exchanged. Actions and classes stay on the rows. It is empty if
    /// it would have more than [`MATRIX_FILE_CELLS_MAX`] cells.
    pub fn transposed(&self) -> Self {
        let mut columns = Vec::new();
        let mut column_indexes = BTreeMap::new();
        let mut rows = BTreeMap::new();

        for FileRow { heading, cells } in &self.rows {
            let FileHeading { name, parent, action, class, .. } = heading;
            let column = *column_indexes.entry((parent, name)).or_insert_with(|| {
                columns.push(FileHeading { action: String::new(), class: None, ..heading.clone() });
                columns.len() - 1
            });

            let cells = self.columns.iter().zip(cells).enumerate();
            for (index, (old_column, cell)) in cells.filter(|(_, (_, cell))| **cell != 0) {
                let row = rows.entry((index, action, class)).or_insert_with(|| FileRow {
                    heading: FileHeading {
                        action: action.clone(),
                        class: *class,
                        ..old_column.clone()
                    },
                    cells: Vec::new(),
                });
                *row.cell_mut(column) = *cell;
                if rows.len() * columns.len() > MATRIX_FILE_CELLS_MAX {
                    return Self::default();
                }
            }
        }

        Self {
            format: self.format.clone(),
            sheet: self.sheet.clone(),
            may_be_transposed: self.may_be_transposed,
            columns,
            rows: rows.into_values().collect(),
            marks: self.marks.clone(),
        }
    }
}

impl FileRow {
    /// The cell in a column. Lengthens the row if it ends earlier.
    #[expect(clippy::indexing_slicing, reason = "the row has just been lengthened")]
    pub fn cell_mut(&mut self, column: usize) -> &mut u32 {
        if self.cells.len() <= column {
            self.cells.resize(column + 1, 0);
        }
        &mut self.cells[column]
    }
}

/// What a saved matrix was exported from. Its text is
/// `Bailiwick matrix=groups_data cluster=1767225600000-1 org=harbour revision=57`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MatrixOrigin {
    pub kind: MatrixKind,
    /// Identifies the cluster and its incarnation.
    pub cluster: String,
    pub org: OrgCode,
    pub revision: Revision,
}

impl MatrixOrigin {
    /// How the text of every origin starts.
    pub const PREFIX: &str = "Bailiwick matrix=";

    fn parse(text: &str) -> Option<Self> {
        let (kind, rest) = text.strip_prefix(Self::PREFIX)?.split_once(" cluster=")?;
        let (cluster, rest) = rest.split_once(" org=")?;
        let (org, revision) = rest.split_once(" revision=")?;
        let kind: StrDeserializer<'_, serde::de::value::Error> = kind.into_deserializer();
        Some(Self {
            kind: MatrixKind::deserialize(kind).ok()?,
            cluster: cluster.to_owned(),
            org: org.parse().ok()?,
            revision: Revision(revision.parse().ok()?),
        })
    }
}

impl fmt::Display for MatrixOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, cluster, org, revision: Revision(revision) } = self;
        f.write_str(Self::PREFIX)?;
        kind.serialize(&mut *f)?;
        write!(f, " cluster={cluster} org={org} revision={revision}")
    }
}

impl FromStr for MatrixOrigin {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text).ok_or(
            "the row that records the export's origin was altered: restore it, or export the \
             matrix again",
        )
    }
}
