//! Finds which matrix a file holds, and which way round, from the names in it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use bailiwick_model::access::Class;

use super::names::{Names, bundle_kind, heading_kinds, is_permission_code};
use super::{ComparisonError, FileComparison, ensure_same_matrix, kind_of_row};
use crate::matrix::axis::{Axis, Grid};
use crate::matrix::{FileFormat, FileHeading, MatrixFile, MatrixKind, Reading};

/// How well the names of a file suit a reading. Greater is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Fit {
    /// Whether most names on each axis exist, or are typical of what an import creates.
    is_plausible: bool,
    known_names: usize,
}

/// Returns the reading of a file, or several if the user must choose.
pub(super) fn candidates(
    comparison: FileComparison<'_>,
    file: &MatrixFile,
) -> Result<Vec<Reading>, ComparisonError> {
    let requested = comparison.answers.kind;
    let kinds = match (&file.format, requested) {
        (FileFormat::Export(Some(origin)), _) => {
            ensure_direct(origin.kind)?;
            ensure_same_matrix(requested.unwrap_or(origin.kind), origin.kind)?;
            BTreeSet::from([origin.kind])
        }
        (_, Some(kind)) => BTreeSet::from([kind_of_row(stated_class(file), kind)]),
        (_, None) => MatrixKind::ALL.map(|kind| kind_of_row(stated_class(file), kind)).into(),
    };
    let orientations: &[Option<bool>] =
        if file.may_be_transposed { &[Some(false), Some(true)] } else { &[None] };
    let is_decided = kinds.len() == 1 && orientations.len() == 1;

    let mut fits = Vec::new();
    for kind in kinds {
        for &transposed in orientations {
            let reading = Reading { kind, transposed };
            let fit = if is_decided {
                Fit::default()
            } else {
                let present = FileComparison { exported: None, ..comparison };
                present.with_grid(kind, |grid| measure(file, reading, grid))?
            };
            fits.push((fit, reading));
        }
    }

    let mut readings = choose(fits, requested.is_some() || is_decided);
    if let [only] = readings[..] {
        ensure_direct(only.kind)?;
    }
    readings.retain(|reading| ensure_direct(reading.kind).is_ok());
    Ok(readings)
}

/// Returns the best reading if it is certain, and otherwise those to offer, best first.
fn choose(mut fits: Vec<(Fit, Reading)>, is_kind_known: bool) -> Vec<Reading> {
    // Any names can become access controls and scopes.
    fits.sort_by_key(|&(fit, reading)| (Reverse(fit), reading.kind != MatrixKind::ControlsScopes));
    let best = fits.first().map(|&(fit, _)| fit).unwrap_or_default();

    if best.is_plausible || is_kind_known {
        fits.retain(|&(fit, _)| fit == best);
    } else {
        fits.retain(|(fit, reading)| fit.known_names > 0 || bundle_kind(reading.kind).is_some());
    }
    fits.into_iter().map(|(_, reading)| reading).collect()
}

fn measure(file: &MatrixFile, reading: Reading, grid: &Grid<'_>) -> Fit {
    let mut columns = Vec::from_iter(&file.columns);
    let mut rows = Vec::from_iter(file.rows.iter().map(|row| &row.heading));
    if reading.transposed == Some(true) {
        std::mem::swap(&mut columns, &mut rows);
    }

    let (column_kind, row_kind) = heading_kinds(reading.kind);
    let count_known = |axis, kind, headings: &[&FileHeading]| {
        let names = Names::new(axis, kind, Axis::current);
        headings.iter().filter(|heading| !names.find(heading).is_empty()).count()
    };
    let known_columns = count_known(grid.columns(), column_kind, &columns);
    let known_rows = count_known(grid.rows(), row_kind, &rows);

    let codes = rows.iter().filter(|row| is_permission_code(&row.name)).count();
    let are_new_scopes = reading.kind == MatrixKind::ControlsScopes && codes * 2 > rows.len();
    let suits_rows = known_rows * 2 > rows.len() || are_new_scopes;
    let suits_columns = known_columns * 2 > columns.len() || bundle_kind(reading.kind).is_some();
    Fit { is_plausible: suits_rows && suits_columns, known_names: known_rows + known_columns }
}

/// The class that a file gives its rows: by the name of its sheet, or because every row names one.
fn stated_class(file: &MatrixFile) -> Option<Class> {
    let by_rows = file.rows.iter().all(|row| row.heading.class.is_some()).then_some(Class::Data);
    file.sheet.as_ref().and_then(|sheet| sheet.parse().ok()).or(by_rows)
}

fn ensure_direct(kind: MatrixKind) -> Result<(), ComparisonError> {
    match kind {
        MatrixKind::UsersModules | MatrixKind::RolesEndpoints => {
            Err(ComparisonError::Derived(kind))
        }
        _direct => Ok(()),
    }
}
