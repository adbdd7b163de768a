//! Reads a table from CSV text.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use csv::{ReaderBuilder, StringRecord};

use super::Table;
use crate::cell::{self, DamagedCell};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::limits::{self, COLUMNS_MAX, ROW_BYTES_MAX};
use crate::import::reading::text::{self, LineCounter};
use crate::import::recognising::columns::Column;
use crate::import::recognising::layout::Layout;
use crate::import::recognising::search::{Candidate, HeaderSearch};
use crate::import::recognising::wrong_file;

/// The delimiters to try if neither the caller nor the file specifies one.
pub(super) const DELIMITERS: [u8; 4] = *b",;\t|";

/// Reads a file. If that fails and the file is recognisably not CSV, the error says so instead.
pub(super) fn read(
    bytes: &[u8],
    columns: &'static [Column],
    layout: &Layout,
) -> Result<Table, Vec<RowError>> {
    let text = text::decode(bytes, layout.encoding, layout.syntax)
        .map_err(|error| vec![wrong_file::content(bytes).unwrap_or(error)])?;
    read_text(&text, columns, layout)
        .map_err(|errors| wrong_file::content(text.as_bytes()).map_or(errors, |error| vec![error]))
}

fn read_text(
    whole: &str,
    columns: &'static [Column],
    layout: &Layout,
) -> Result<Table, Vec<RowError>> {
    check_line_lengths(whole).map_err(|error| vec![error])?;

    let (declared, text) = text::declared_delimiter(whole);
    let first_line = if declared.is_some() { 2 } else { 1 };
    let delimiters = layout.delimiter.or(declared).map_or(DELIMITERS.to_vec(), |one| vec![one]);
    let Some((delimiter, mut candidate)) =
        find_header(text, &delimiters, first_line, columns, layout)
    else {
        let message = "the file is empty: expected a header row with column names; check the \
                       step that produced it";
        return Err(vec![RowError::new(1, "header", RowErrorCode::InvalidHeader, message)]);
    };

    let text = text::check_quotes(text, delimiter, first_line).map_err(|error| vec![error])?;
    wrong_file::check_kind(&mut candidate.header, columns, layout);
    let mut table = Table::new(candidate, first_line, columns, layout)?;

    let header_line = table.header.line;
    let exact_columns = scan_rows(&text, delimiter, first_line, header_line, layout.limits.rows)
        .map_err(|error| vec![error])?;

    let text_columns = table.text_columns(columns);
    for_each_row(&text, delimiter, first_line, |line, row| {
        if line > header_line {
            table.push_row(line, row, &text_columns, |index, cell, suggested| {
                find_damage(cell, exact_columns.contains(&index), suggested)
            });
        }
        true
    });
    Ok(table)
}

/// Returns the delimiter that gives the best header, and that header. All delimiters are tried,
/// because with a wrong one a line inside a quoted cell can look like a header.
fn find_header(
    text: &str,
    delimiters: &[u8],
    first_line: u64,
    columns: &'static [Column],
    layout: &Layout,
) -> Option<(u8, Candidate)> {
    let candidates = delimiters.iter().filter_map(|&delimiter| {
        let mut search = HeaderSearch::new(columns, layout);
        for_each_row(text, delimiter, first_line, |line, row| search.consider(line, row));
        Some((delimiter, search.finish()?))
    });
    candidates.min_by_key(|(_, found)| (found.rank(), layout.survey.map(|_| Reverse(found.width))))
}

/// Decides whether a cell is damaged. In an exact column, a number only looks rounded.
fn find_damage(
    text: &str,
    is_exact_column: bool,
    suggested: Option<DamagedCell>,
) -> Option<DamagedCell> {
    if is_exact_column && cell::is_rounded(text).is_some() { None } else { suggested }
}

/// Refuses a huge line before anything parses it.
pub(super) fn check_line_lengths(text: &str) -> Result<(), RowError> {
    let mut offset = 0;
    for lines in text.split('\n') {
        if lines.len() <= ROW_BYTES_MAX {
            offset += lines.len() + 1;
            continue;
        }

        for line in lines.split('\r') {
            if line.len() > ROW_BYTES_MAX {
                let number = LineCounter::new(text, 1).line_at(offset);
                return Err(limits::row_too_large(number, line.len()));
            }
            offset += line.len() + 1;
        }
    }
    Ok(())
}

/// Checks the limits before any row is kept. Returns the columns in which long numbers that end in
/// zeros are genuine: one in ten 16-digit codes ends in zero, but if most of a column do, a
/// spreadsheet rounded them.
fn scan_rows(
    text: &str,
    delimiter: u8,
    first_line: u64,
    header_line: u64,
    rows_max: usize,
) -> Result<BTreeSet<usize>, RowError> {
    let mut intact_minus_rounded = BTreeMap::<usize, i64>::new();
    let mut rows = 0;
    let mut exceeded = None;

    for_each_row(text, delimiter, first_line, |line, row| {
        rows += usize::from(line > header_line && !row.as_slice().trim().is_empty());
        exceeded = check_row(line, row, rows, rows_max).err();

        for (index, cell) in row.iter().enumerate() {
            if let Some(is_rounded) = cell::is_rounded(cell.trim()) {
                *intact_minus_rounded.entry(index).or_default() += if is_rounded { -1 } else { 1 };
            }
        }
        exceeded.is_none()
    });
    if let Some(error) = exceeded {
        return Err(error);
    }

    let exact = intact_minus_rounded.into_iter().filter(|(_, balance)| *balance >= 0);
    Ok(exact.map(|(index, _)| index).collect())
}

/// Checks the size of a row, and its number among the rows below the header.
pub(super) fn check_row(
    line: u64,
    row: &StringRecord,
    number: usize,
    rows_max: usize,
) -> Result<(), RowError> {
    if row.as_slice().len() > ROW_BYTES_MAX {
        Err(limits::row_too_large(line, row.as_slice().len()))
    } else if row.len() > COLUMNS_MAX {
        Err(limits::too_many_columns(line, row.len()))
    } else if number > rows_max {
        Err(limits::too_many_rows(line, rows_max))
    } else {
        Ok(())
    }
}

/// Calls `each` with the line and the cells of each non-blank row, until it returns false.
pub(super) fn for_each_row(
    text: &str,
    delimiter: u8,
    first_line: u64,
    mut each: impl FnMut(u64, &StringRecord) -> bool,
) {
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(delimiter)
        .from_reader(text.as_bytes());
    let mut lines = LineCounter::new(text, first_line);
    let mut row = StringRecord::new();

    // Reading from memory fails only for text that isn't UTF-8, and this text is.
    while reader.read_record(&mut row).is_ok_and(|has_row| has_row) {
        let start = row.position().map_or(0, csv::Position::byte);
        if !each(lines.line_at(usize::try_from(start).unwrap_or(usize::MAX)), &row) {
            return;
        }
    }
}
