//! Reads a CSV file or a workbook into records with line numbers, and finds columns by name
//! (AG-40). Reports errors in the structure of the file, not in the content of its cells.

mod delimited;
pub(crate) mod grid;
mod sheets;

use std::collections::HashMap;

use bailiwick_policy::name::abbreviate;
use csv::StringRecord;

pub(crate) use self::sheets::Origin;
use super::workbook;
use crate::cell::{self, DamagedCell};
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::limits;
use crate::import::recognising::columns::Column;
use crate::import::recognising::header::Header;
use crate::import::recognising::layout::Layout;
use crate::import::recognising::search::Candidate;
use crate::import::spelling::is_password;

/// A row of the file.
#[derive(Clone, Debug)]
pub struct Record {
    /// The line on which it starts, from 1.
    pub line: u64,
    /// The decoded cells. A damaged one is blank.
    pub cells: StringRecord,
    /// The damaged cells, by index.
    pub damaged: Vec<(usize, DamagedCell)>,
    /// The formulas without a result in a workbook's other columns, which only labels use.
    pub(crate) failed_formulas: Vec<(usize, DamagedCell)>,
}

/// The content of a file.
#[derive(Clone, Debug, Default)]
pub struct Table {
    pub(crate) header: Header,
    /// The number of cells in the header, including blank ones at its end.
    width: usize,
    /// Whether the header has a column of passwords.
    has_passwords: bool,
    /// The values of blank cells and missing columns.
    pub(crate) defaults: Vec<(&'static str, String)>,
    /// The codes that were made from names, by line. They are the defaults of the column `code`.
    pub(crate) derived_codes: HashMap<u64, String>,
    pub records: Vec<Record>,
    /// The number of ignored lines above the header.
    pub lines_above_header: u64,
    /// The number of cells with a database's null marker.
    pub nulls: u64,
    /// The sheet, if the file is a workbook.
    pub(crate) origin: Option<Origin>,
    /// What was skipped or assumed, in words.
    pub(crate) assumed: Vec<String>,
    /// The number of rows that repeat the header, as in files that were joined.
    pub(crate) repeated_headers: u64,
    /// The number of rows that have values only in columns that are not read.
    pub(crate) blank_rows: u64,
}

impl Table {
    /// A table without rows. Fails if the header is invalid, since each row would repeat the error.
    fn new(
        Candidate { width, header }: Candidate,
        first_line: u64,
        columns: &[Column],
        layout: &Layout,
    ) -> Result<Self, Vec<RowError>> {
        if !header.errors.is_empty() && layout.survey.is_none() {
            return Err(header.errors);
        }

        let default =
            |column: &Column| Some((column.name, layout.default_of(column.name)?.to_owned()));
        Ok(Self {
            has_passwords: header.names.iter().any(|name| is_password(name)),
            lines_above_header: header.line - first_line,
            header,
            width,
            defaults: columns.iter().filter_map(default).collect(),
            ..Self::default()
        })
    }

    /// Adds the sheet and the cell to errors in a workbook.
    pub(crate) fn locate(&self, mut errors: Vec<RowError>) -> Vec<RowError> {
        if let Some(origin) = &self.origin {
            origin.locate(&mut errors);
        }
        errors
    }

    /// The index of a column, if the file has it.
    pub fn index_of(&self, column: &str) -> Option<usize> {
        self.header.index_of(column)
    }

    /// The text of a cell, or else its default; empty if there is neither.
    pub fn cell<'a>(&'a self, record: &'a Record, column: &str) -> &'a str {
        self.default_for(record, column).unwrap_or_else(|| self.own_cell(record, column))
    }

    fn own_cell<'a>(&self, record: &'a Record, column: &str) -> &'a str {
        self.index_of(column).and_then(|index| record.cells.get(index)).unwrap_or_default()
    }

    /// The default of a column, if the record has no value of its own.
    pub(crate) fn default_for(&self, record: &Record, column: &str) -> Option<&str> {
        let derived = self.derived_codes.get(&record.line).filter(|_| column == "code");
        let given = || self.defaults.iter().find(|(name, _)| *name == column).map(|(_, it)| it);
        let value = derived.or_else(given)?;
        let is_damaged = record.damaged.iter().any(|(at, _)| Some(*at) == self.index_of(column));
        (self.own_cell(record, column).is_empty() && !is_damaged).then_some(value.as_str())
    }

    /// Whether a password may have slipped into another column, so that no cell may be quoted.
    pub(crate) fn may_expose_password(&self, record: &Record) -> bool {
        self.has_passwords && !(self.header.names.len()..=self.width).contains(&record.cells.len())
    }

    /// Bailiwick's name for the column at an index, or else the file's.
    pub fn column_name(&self, index: usize) -> String {
        match (self.header.column_at(index), self.header.names.get(index)) {
            (Some(column), _) => column.to_owned(),
            (None, Some(name)) => abbreviate(name),
            (None, None) => format!("column {}", index + 1),
        }
    }

    /// The columns of the file that are ignored.
    pub fn unused_columns(&self) -> Vec<String> {
        self.header.unused().cloned().collect()
    }

    /// An error for each cell of the record that a spreadsheet has damaged.
    pub(crate) fn damaged_cells(&self, record: &Record) -> Vec<RowError> {
        let error = |(index, cell): &(usize, DamagedCell)| {
            let column = self.column_name(*index);
            RowError::new(record.line, column, RowErrorCode::DamagedCell, cell.to_string())
        };
        record.damaged.iter().map(error).collect()
    }

    /// The indexes of the columns whose cells are decoded.
    fn text_columns(&self, columns: &[Column]) -> Vec<usize> {
        let columns = columns.iter().filter(|column| !column.numeric);
        columns.filter_map(|column| self.index_of(column.name)).collect()
    }

    /// Adds a row, unless it is blank in every column that is read, or repeats the header.
    ///
    /// `find_damage` decides whether a cell of `text_columns` is damaged. It gets the cell's index,
    /// its text, and the damage that the text suggests.
    fn push_row(
        &mut self,
        line: u64,
        row: &StringRecord,
        text_columns: &[usize],
        find_damage: impl Fn(usize, &str, Option<DamagedCell>) -> Option<DamagedCell>,
    ) {
        if row.as_slice().trim().is_empty() {
            return;
        }
        if self.repeats_header(row) {
            self.repeated_headers += 1;
            return;
        }
        if self.is_blank_where_read(row) {
            self.blank_rows += 1;
            return;
        }

        let mut damaged = Vec::new();
        let mut cells = StringRecord::new();
        for (index, cell) in row.iter().enumerate() {
            if !text_columns.contains(&index) {
                cells.push_field(cell.trim());
                continue;
            }

            let decoded = cell::decode(cell);
            if let Some(damage) = find_damage(index, cell.trim(), decoded.as_ref().err().cloned()) {
                damaged.push((index, damage));
                cells.push_field("");
                continue;
            }

            match decoded {
                // Line endings depend on the program that wrote the file, so normalise them.
                Ok(Some(text)) if text.contains('\r') => {
                    cells.push_field(&text.replace("\r\n", "\n").replace('\r', "\n"))
                }
                Ok(Some(text)) => cells.push_field(&text),
                Ok(None) => {
                    self.nulls += 1;
                    cells.push_field("");
                }
                Err(_) => cells.push_field(cell.trim()),
            }
        }

        self.records.push(Record { line, cells, damaged, failed_formulas: Vec::new() });
    }

    fn repeats_header(&self, row: &StringRecord) -> bool {
        let names = &self.header.names;
        let texts = row.iter().map(|cell| cell.trim().trim_start_matches('\u{feff}'));
        names.len() > 1 && texts.take(names.len()).eq(names.iter().map(String::as_str))
    }

    /// Whether only unread columns have values, as when a formula was filled down below the data.
    fn is_blank_where_read(&self, row: &StringRecord) -> bool {
        let Header { names, indexes, .. } = &self.header;
        let is_blank = |index: usize| row.get(index).is_none_or(|cell| cell.trim().is_empty());
        row.len() >= names.len()
            && !indexes.is_empty()
            && indexes.iter().all(|(_, index)| is_blank(*index))
    }
}

/// Reads a table without interpreting its cells. Fails on an invalid header or a damaged cell.
/// `noun` is the plural for the file's rows.
pub fn read_table(
    bytes: &[u8],
    columns: &'static [Column],
    noun: &'static str,
    layout: &Layout,
) -> Result<Table, ImportError> {
    layout.check(columns, noun)?;
    let table = read(bytes, columns, layout).map_err(ImportError::InvalidRows)?;

    let errors: Vec<RowError> =
        table.records.iter().flat_map(|record| table.damaged_cells(record)).collect();
    if errors.is_empty() { Ok(table) } else { Err(ImportError::InvalidRows(table.locate(errors))) }
}

/// Reads a CSV file or a workbook, whichever the content is.
pub fn read(
    bytes: &[u8],
    columns: &'static [Column],
    layout: &Layout,
) -> Result<Table, Vec<RowError>> {
    limits::check_file_size(bytes.len() as u64).map_err(|error| vec![error])?;
    if workbook::is_container(bytes) {
        return sheets::read(bytes, columns, layout);
    }

    let table = delimited::read(bytes, columns, layout)?;
    check_no_sheet(layout).map_err(|error| vec![error])?;
    Ok(table)
}

/// Fails if the caller has named a sheet of a file that is not a workbook.
fn check_no_sheet(layout: &Layout) -> Result<(), RowError> {
    let Some(sheet) = &layout.sheet else { return Ok(()) };
    Err(sheets::sheet_error(format!(
        "the file is not a workbook, so it has no sheets: remove {}",
        layout.syntax.option("sheet", sheet)
    )))
}

#[cfg(test)]
mod tests;
