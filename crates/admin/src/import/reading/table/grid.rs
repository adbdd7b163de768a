//! Reads every cell of a CSV file or a workbook, for a file whose columns have no fixed names.

use std::cmp::Reverse;

use csv::StringRecord;
use itertools::Itertools;

use super::{delimited, sheets};
use crate::import::error::RowError;
use crate::import::limits;
use crate::import::reading::text;
use crate::import::reading::workbook::{self, Budget, Sheet};
use crate::import::recognising::layout::Layout;

/// How many rows decide which delimiter a file has.
const DELIMITER_SAMPLE_ROWS: usize = 50;

/// The rows of a CSV file or of a sheet that are not blank.
pub(crate) struct Grid {
    /// The name of the sheet, in a workbook.
    pub sheet: Option<String>,
    pub rows: Vec<GridRow>,
}

pub(crate) struct GridRow {
    /// The line on which it starts, from 1.
    pub line: u64,
    /// The cells as the file has them. In a sheet, they end with the last value.
    pub cells: StringRecord,
    pub is_hidden: bool,
}

impl GridRow {
    /// The trimmed text of a cell; empty beyond the end of the row.
    pub fn text(&self, index: usize) -> &str {
        self.cells.get(index).unwrap_or_default().trim()
    }

    /// The cells that are not blank, with their indexes.
    pub fn filled(&self) -> impl Iterator<Item = (usize, &str)> {
        self.cells.iter().map(str::trim).enumerate().filter(|(_, text)| !text.is_empty())
    }
}

impl Grid {
    /// Reads a CSV file, or the wanted sheets of a workbook. Empty sheets are left out.
    pub fn read(bytes: &[u8], layout: &Layout) -> Result<Vec<Self>, RowError> {
        limits::check_file_size(bytes.len() as u64)?;
        if !workbook::is_container(bytes) {
            super::check_no_sheet(layout)?;
            return Ok(vec![read_text(bytes, layout)?]);
        }

        let mut budget = Budget::new(layout.limits.unpacked_bytes);
        let mut all = sheets::open(bytes, layout, &mut budget)?;
        let mut grids = Vec::new();
        for sheet in all.iter_mut().filter(|sheet| sheet.last_line() > 0) {
            grids.push(read_sheet(sheet, &mut budget).map_err(|it| sheets::file_error(&it))?);
        }

        if grids.is_empty() {
            return Err(sheets::sheet_error(sheets::explain_no_header(&all, layout)));
        }
        Ok(grids)
    }

    /// Returns a note on the hidden rows from an index on, or asks what they mean.
    pub fn check_hidden(&self, from: usize, layout: &Layout) -> Result<Option<String>, RowError> {
        let hidden = self.rows.iter().skip(from).filter(|row| row.is_hidden);
        sheets::check_hidden_rows(&hidden.map(|row| row.line).collect_vec(), layout)
    }
}

fn read_text(bytes: &[u8], layout: &Layout) -> Result<Grid, RowError> {
    let whole = text::decode(bytes, layout.encoding, layout.syntax)?;
    delimited::check_line_lengths(&whole)?;

    let (declared, text) = text::declared_delimiter(&whole);
    let first_line = if declared.is_some() { 2 } else { 1 };
    let delimiter = layout.delimiter.or(declared).unwrap_or_else(|| detect_delimiter(text));
    let text = text::check_quotes(text, delimiter, first_line)?;

    let mut rows = Vec::new();
    let mut exceeded = None;
    delimited::for_each_row(&text, delimiter, first_line, |line, cells| {
        exceeded = delimited::check_row(line, cells, rows.len(), layout.limits.rows).err();
        if !cells.as_slice().trim().is_empty() {
            rows.push(GridRow { line, cells: cells.clone(), is_hidden: false });
        }
        exceeded.is_none()
    });
    exceeded.map_or(Ok(Grid { sheet: None, rows }), Err)
}

/// The delimiter that splits most rows into the same number of cells. Lists inside cells, such as
/// `view, edit`, split them unevenly.
fn detect_delimiter(text: &str) -> u8 {
    let evenness = |delimiter: u8| {
        let mut widths = Vec::new();
        delimited::for_each_row(text, delimiter, 1, |_, cells| {
            widths.push(cells.len());
            widths.len() < DELIMITER_SAMPLE_ROWS
        });
        let counts = widths.into_iter().filter(|width| *width > 1).counts();
        counts.into_iter().map(|(width, rows)| (rows, width)).max()
    };
    let delimiters = delimited::DELIMITERS.into_iter();
    delimiters.min_by_key(|delimiter| Reverse(evenness(*delimiter))).unwrap_or(b',')
}

fn read_sheet(sheet: &mut Sheet, budget: &mut Budget) -> Result<Grid, workbook::WorkbookError> {
    sheet.unmerge(budget)?;

    let mut rows = Vec::new();
    for line in sheet.lines() {
        let cells = sheets::record(sheet, line);
        budget.spend(cells.as_slice().len() + cells.len() * sheets::FIELD_BYTES)?;
        rows.push(GridRow { line, cells, is_hidden: sheet.hides(line) });
    }
    Ok(Grid { sheet: Some(sheet.name.clone()), rows })
}
