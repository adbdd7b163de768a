//! Reads a permission matrix from a CSV file or a workbook. The node resolves its names.
//!
//! `header` finds the header of a sheet, `shape` decides what each column holds, and `cells` reads
//! the rows. `marks` interprets the text of a cell. What the file leaves open is a [`Question`],
//! which the caller answers in the [`MatrixOptions`] of another attempt.

mod cells;
mod header;
mod marks;
mod options;
mod shape;
#[cfg(test)]
mod tests;

use bailiwick_policy::access::Class;
use bailiwick_policy::name::abbreviate;
use bailiwick_policy::report::matrix::MatrixFile;
use itertools::Itertools;

pub use self::marks::exported_mark;
pub use self::options::{Axis, EmptyRows, MarkMeaning, MatrixOptions, Question};
use self::shape::Shape;
use super::error::{ImportError, RowError, RowErrorCode};
use super::reading::table::grid::Grid;
use super::reading::workbook::is_container;
use super::recognising::columns::Column;
use super::recognising::layout::Layout;
use super::recognising::matrix_headers::Field;
use super::recognising::wrong_file;
use crate::sniff::{Content, sniff};

/// How many questions one attempt returns.
const QUESTIONS_MAX: usize = 50;

/// What an attempt to read a valid file gives.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reading {
    Read {
        /// One matrix, or those in the sheets of an exported workbook.
        files: Vec<MatrixFile>,
        /// What was skipped or assumed, in words.
        notes: Vec<String>,
    },
    Questions(Vec<Question>),
}

/// Reads a grid, either way round, or a list with one row for each grant.
pub fn read(
    bytes: &[u8],
    layout: &Layout,
    options: &MatrixOptions,
) -> Result<Reading, ImportError> {
    layout.check(&Field::MAPPED.map(|(name, _)| Column::optional(name)), "a matrix")?;
    if let Some(default) = layout.defaults.first() {
        let message = format!("{}=…: does not apply to a matrix", abbreviate(&default.column));
        return Err(ImportError::InvalidOption { option: "default", message });
    }

    // Almost any text passes for a table with unknown marks, and Markdown for a valid one.
    let reading = read_grids(bytes, layout, options);
    let is_suspect = !is_container(bytes)
        && (!matches!(reading, Ok(Reading::Read { .. }))
            || sniff(bytes) == Some(Content::MarkdownTable));
    if is_suspect && let Some(error) = wrong_file::content(bytes) {
        return Err(ImportError::InvalidRows(vec![error]));
    }
    reading.map_err(ImportError::InvalidRows)
}

fn read_grids(
    bytes: &[u8],
    layout: &Layout,
    options: &MatrixOptions,
) -> Result<Reading, Vec<RowError>> {
    let grids = Grid::read(bytes, layout).map_err(|error| vec![error])?;
    let chosen = choose(&grids, layout, options)?;
    let has_several = chosen.len() > 1;

    let mut notes = Vec::new();
    let is_chosen = |grid: &Grid| chosen.iter().any(|(it, _)| it.sheet == grid.sheet);
    let skipped = grids.iter().filter(|grid| !is_chosen(grid)).collect_vec();
    if !skipped.is_empty() {
        notes.push(format!("skipped sheets: {}", list_sheets(skipped)));
    }

    let mut files = Vec::new();
    let mut questions = Vec::new();
    for (grid, shape) in chosen {
        let class = class_of(grid).filter(|_| has_several);
        let sheet =
            cells::read(grid, &shape, class, layout, options).map_err(|it| locate(grid, it))?;
        files.push(sheet.file);
        questions.extend(sheet.questions);
        notes.extend(shape.notes.into_iter().chain(sheet.notes));
    }

    if questions.is_empty() {
        return Ok(Reading::Read { files, notes });
    }
    let distinct = questions.into_iter().unique_by(|it| it.mark().map(str::to_owned));
    Ok(Reading::Questions(distinct.take(QUESTIONS_MAX).collect()))
}

/// Chooses the sheets of an export, or else the only sheet with marks. Two sheets named after the
/// classes of endpoints belong together.
fn choose<'a>(
    grids: &'a [Grid],
    layout: &Layout,
    options: &MatrixOptions,
) -> Result<Vec<(&'a Grid, Shape)>, Vec<RowError>> {
    let find = |grid: &'a Grid| match Shape::find(grid, layout, options) {
        Ok(shape) => Ok((grid, shape)),
        Err(error) => Err(locate(grid, vec![error])),
    };
    let (mut found, errors): (Vec<_>, Vec<_>) = grids.iter().map(find).partition_result();

    let rank = |shape: &Shape| (shape.is_export(), shape.is_evident);
    let Some(best) = found.iter().map(|(_, shape)| rank(shape)).max() else {
        return Err(errors.concat());
    };
    let (is_export, is_evident) = best;
    found.retain(|(_, shape)| rank(shape) == best);

    // A legend must not be read in place of a matrix whose header has an error.
    let is_only_candidate = found.len() == 1 && (is_evident || errors.is_empty());
    let are_classes = found.len() > 1 && found.iter().all(|(grid, _)| class_of(grid).is_some());
    if is_export || is_only_candidate || are_classes {
        return Ok(found);
    }

    let message = format!(
        "several sheets may hold the matrix: choose one of {} with `{}`",
        list_sheets(grids.iter().collect()),
        layout.syntax.name("sheet")
    );
    Err(vec![RowError::new(1, "sheet", RowErrorCode::InvalidSheet, message)])
}

fn class_of(grid: &Grid) -> Option<Class> {
    grid.sheet.as_ref()?.parse().ok()
}

fn list_sheets(grids: Vec<&Grid>) -> String {
    quote_all(grids.into_iter().filter_map(|grid| grid.sheet.as_deref()))
}

/// Lists the first of some texts of the file: `` `a`, `b`, … ``.
fn quote_all<'a>(texts: impl IntoIterator<Item = &'a str>) -> String {
    const LISTED: usize = 10;
    let mut texts = texts.into_iter();
    let listed = texts.by_ref().take(LISTED).map(|it| format!("`{}`", abbreviate(it))).join(", ");
    if texts.next().is_some() { listed + ", …" } else { listed }
}

/// Adds the sheet to errors in a workbook.
fn locate(grid: &Grid, mut errors: Vec<RowError>) -> Vec<RowError> {
    if let Some(sheet) = &grid.sheet {
        for error in &mut errors {
            error.message.push_str(&format!(" (sheet `{}`)", abbreviate(sheet)));
        }
    }
    errors
}
