//! Compares a matrix file with the policy that a viewer sees.
//!
//! 1. `reading` finds the matrix that the file holds, and its orientation.
//! 2. `names` resolves the headings to rows and columns, as they were named at the export.
//! 3. `table` groups the rows into units, and `marks` converts each cell to a statement.
//! 4. `merge` compares each unit with its values at the export and at present.
//!
//! Every step records its results and its questions in `findings`.

mod findings;
mod marks;
mod merge;
mod names;
mod reading;
mod table;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;

use bailiwick_model::access::Class;
use bailiwick_model::ids::OrgCode;
use bailiwick_model::limits::MATRIX_FILE_CELLS_MAX;

use super::axis::Grid;
use super::{
    Baseline, CellValue, Mark, MatrixAnswers, MatrixComparison, MatrixError, MatrixFile,
    MatrixKind, MatrixQuery, Viewpoint, with_grid,
};
use findings::Findings;
use table::Table;

/// What a matrix file is compared with.
#[derive(Clone, Copy)]
pub struct FileComparison<'a> {
    pub org: &'a OrgCode,
    pub answers: &'a MatrixAnswers,
    pub current: Viewpoint<'a>,
    pub baseline: Baseline,
    /// The policy at the baseline, if that is a [`Baseline::Revision`].
    pub exported: Option<Viewpoint<'a>>,
    pub exported_mark: ExportedMark,
}

/// Returns the mark that an unedited export has for a cell in the row with this ID.
pub type ExportedMark = fn(CellValue, &str) -> Option<Mark>;

/// Why a file cannot be compared at all.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ComparisonError {
    /// The matrix follows from others.
    Derived(MatrixKind),
    /// The file records another matrix than the requested one, or its sheets hold different ones.
    OtherMatrix {
        expected: MatrixKind,
        found: MatrixKind,
    },
    /// Several sheets hold the same matrix.
    Repeated(MatrixKind),
    TooLarge,
    Query(MatrixError),
}

impl fmt::Display for ComparisonError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let title = |kind: &MatrixKind| {
            format!("{} by {}", kind.columns_title(), kind.rows_title()).to_lowercase()
        };
        match self {
            Self::Derived(kind) => write!(
                f,
                "the matrix of {} shows effective rights, and cannot be imported: import the \
                 permission sets or the privileges that grant them",
                title(kind)
            ),
            Self::OtherMatrix { expected, found } => write!(
                f,
                "the file holds {}, not {}: import one matrix at a time",
                title(found),
                title(expected)
            ),
            Self::Repeated(kind) => {
                write!(f, "several sheets hold {}: import one at a time", title(kind))
            }
            Self::TooLarge => {
                write!(f, "the matrix has more than {MATRIX_FILE_CELLS_MAX} cells: split the file")
            }
            Self::Query(error) => write!(f, "{error}"),
        }
    }
}

impl std::error::Error for ComparisonError {}

impl FileComparison<'_> {
    /// Compares the tables of one file. The result lacks the first `column_offset` edited columns.
    pub fn compare(
        self,
        files: &[MatrixFile],
        column_offset: usize,
    ) -> Result<MatrixComparison, ComparisonError> {
        let mut findings = Findings::new(self.answers, self.baseline, self.current.state.revision);
        check_size(files.iter().map(cell_count).fold(0, usize::saturating_add))?;

        for file in files {
            let readings = reading::candidates(self, file)?;
            let [reading] = readings[..] else { return Ok(findings.ask(readings)) };
            let file = match reading.transposed {
                Some(true) => Cow::Owned(transpose(file)?),
                Some(false) | None => Cow::Borrowed(file),
            };

            for kind in kinds_in(&file, reading.kind) {
                findings.start_matrix(kind)?;
                self.with_grid(kind, |grid| {
                    let file = marks::split_levels(&file, kind, grid);
                    Table::resolve(&file, kind, reading.kind, grid, &mut findings)
                        .merge(self.exported_mark, &mut findings);
                })?;
            }
        }
        Ok(findings.finish(column_offset))
    }

    fn with_grid<T>(
        self,
        kind: MatrixKind,
        read: impl FnOnce(&Grid<'_>) -> T,
    ) -> Result<T, ComparisonError> {
        let query = MatrixQuery { kind, ..MatrixQuery::default() };
        with_grid(self.org, &query, self.current, self.exported, None, read)
            .map_err(ComparisonError::Query)
    }
}

fn cell_count(file: &MatrixFile) -> usize {
    file.rows.len().saturating_mul(file.columns.len())
}

fn check_size(cells: usize) -> Result<(), ComparisonError> {
    if cells > MATRIX_FILE_CELLS_MAX { Err(ComparisonError::TooLarge) } else { Ok(()) }
}

/// Each column becomes a row for each action and class, so the table can grow.
fn transpose(file: &MatrixFile) -> Result<MatrixFile, ComparisonError> {
    let qualifiers = file.rows.iter().map(|row| (&row.heading.action, row.heading.class));
    check_size(cell_count(file).saturating_mul(BTreeSet::from_iter(qualifiers).len()))?;
    Ok(file.transposed())
}

/// The matrices that a file's rows belong to.
fn kinds_in(file: &MatrixFile, default: MatrixKind) -> BTreeSet<MatrixKind> {
    file.rows.iter().map(|row| kind_of_row(row.heading.class, default)).collect()
}

/// Each row of access groups may name its own class.
fn kind_of_row(class: Option<Class>, default: MatrixKind) -> MatrixKind {
    match default.class().and(class) {
        Some(Class::Data) => MatrixKind::GroupsData,
        Some(Class::Config) => MatrixKind::GroupsConfig,
        None => default,
    }
}

/// Data and Config are two parts of one matrix.
fn ensure_same_matrix(expected: MatrixKind, found: MatrixKind) -> Result<(), ComparisonError> {
    if expected == found || (expected.class().is_some() && found.class().is_some()) {
        Ok(())
    } else {
        Err(ComparisonError::OtherMatrix { expected, found })
    }
}
