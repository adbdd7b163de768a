//! Reads the cells of xlsx, xlsm, xls and ods workbooks.
//!
//! A small file can describe billions of cells, and nodes read uploads. So only the cells that have
//! a value are kept, and everything that is kept counts against a [`Budget`].

mod biff;
mod ods;
#[cfg(test)]
mod tests;
mod value;
mod xls;
mod xlsx;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::{self, Cursor, Read};
use std::panic::{AssertUnwindSafe, catch_unwind};

use bailiwick_policy::name::abbreviate;
use zip::ZipArchive;

pub(super) use self::value::{Cell, CellType};
use crate::import::limits::{COLUMNS_MAX, SHEETS_MAX};

const ZIP_MAGIC: &[u8] = b"PK\x03\x04";
const COMPOUND_FILE_MAGIC: &[u8] = b"\xd0\xcf\x11\xe0";

/// The memory that a cell takes besides its text.
const CELL_BYTES: usize = 80;

type Archive<'a> = ZipArchive<Cursor<&'a [u8]>>;

/// Decides whether to read a sheet's cells, given its name and whether it is hidden.
type SheetFilter<'a> = &'a dyn Fn(&str, bool) -> bool;

/// Why a workbook can't be read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum WorkbookError {
    #[error("the workbook is encrypted: save a copy without a password, and import that")]
    Encrypted,
    #[error("binary workbooks (xlsb) are not supported: save the file as xlsx")]
    Binary,
    #[error("the file is a zip archive, not a workbook: extract it first")]
    OtherArchive,
    #[error("the file is an Office document, but not a workbook: check that it is the right file")]
    OtherDocument,
    #[error("the workbook is damaged or incomplete ({0}): download or save it again")]
    Damaged(String),
    #[error(
        "the workbook is larger than {} MiB when unpacked: remove unused sheets and cells, or \
         split it",
        .0 >> 20
    )]
    TooLarge(usize),
    #[error("the workbook has more than {SHEETS_MAX} sheets: copy the sheet to a new workbook")]
    TooManySheets,
}

fn damaged(cause: impl Display) -> WorkbookError {
    WorkbookError::Damaged(abbreviate(&cause.to_string()))
}

/// The memory that reading a workbook may still take.
pub(super) struct Budget {
    limit: usize,
    spent: usize,
}

impl Budget {
    pub fn new(limit: usize) -> Self {
        Self { limit, spent: 0 }
    }

    pub fn spend(&mut self, bytes: usize) -> Result<(), WorkbookError> {
        self.spent = self.spent.saturating_add(bytes);
        if self.spent > self.limit { Err(WorkbookError::TooLarge(self.limit)) } else { Ok(()) }
    }
}

/// A worksheet. A line is the number of a row, from 1; columns are counted from 0.
#[derive(Debug, Default)]
pub(super) struct Sheet {
    pub name: String,
    pub is_hidden: bool,
    /// The cells that have a value, by line and column. Empty if the sheet was not wanted.
    cells: BTreeMap<(u64, usize), Cell>,
    /// The last line and column of each merged region, by its first column and line.
    merged: BTreeMap<(usize, u64), (u64, usize)>,
    /// The lines with cells that are hidden or filtered out.
    hidden: BTreeSet<u64>,
}

impl Sheet {
    fn new(name: String, is_hidden: bool) -> Self {
        Self { name, is_hidden, ..Self::default() }
    }

    fn insert(
        &mut self,
        line: u64,
        column: usize,
        cell: Cell,
        budget: &mut Budget,
    ) -> Result<(), WorkbookError> {
        if column >= COLUMNS_MAX {
            return Err(damaged(format!("row {line} has more than {COLUMNS_MAX} columns")));
        }
        budget.spend(CELL_BYTES + cell.text.len())?;
        self.cells.insert((line, column), cell);
        Ok(())
    }

    fn merge(
        &mut self,
        (line, column): (u64, usize),
        last: (u64, usize),
        budget: &mut Budget,
    ) -> Result<(), WorkbookError> {
        budget.spend(CELL_BYTES)?;
        self.merged.insert((column, line), last);
        Ok(())
    }

    /// Copies the value of each merged region to all its cells. A value that starts its row is a
    /// title or a label, and is only copied down.
    pub fn unmerge(&mut self, budget: &mut Budget) -> Result<(), WorkbookError> {
        for ((column, line), (last_line, last_column)) in std::mem::take(&mut self.merged) {
            let Some(cell) = self.cells.get(&(line, column)).cloned() else { continue };
            let starts_row = self.row(line).next().is_some_and(|(first, _)| first == column);
            let last_column = if starts_row { column } else { last_column.max(column) };

            for line in line..=last_line.min(self.last_line()) {
                for column in column..=last_column {
                    self.insert(line, column, cell.clone(), budget)?;
                }
            }
        }
        Ok(())
    }

    /// Marks a line as hidden, once its cells are read. An empty one would only take memory.
    fn hide(&mut self, line: u64) {
        if self.row(line).next().is_some() {
            self.hidden.insert(line);
        }
    }

    pub fn hides(&self, line: u64) -> bool {
        self.hidden.contains(&line)
    }

    /// The lines that have a cell, in order.
    pub fn lines(&self) -> impl Iterator<Item = u64> {
        let from = move |line: u64| self.cells.range((line, 0)..).next().map(|(at, _)| at.0);
        std::iter::successors(from(0), move |line| from(line.checked_add(1)?))
    }

    pub fn last_line(&self) -> u64 {
        self.cells.last_key_value().map_or(0, |(at, _)| at.0)
    }

    /// The cells of a line, with their columns.
    pub fn row(&self, line: u64) -> impl Iterator<Item = (usize, &Cell)> {
        self.cells.range((line, 0)..=(line, usize::MAX)).map(|(at, cell)| (at.1, cell))
    }

    /// The cell that a person sees at a position: a region that is merged over several rows has its
    /// value in each. Regions that start in the header or above it do not count.
    pub fn shown_at(&self, line: u64, column: usize, header_line: u64) -> Option<&Cell> {
        let region = self.merged.range((column, header_line)..(column, line)).next_back();
        let covering = region.filter(|(start, last)| start.1 > header_line && last.0 >= line);
        self.cells.get(&(covering.map_or(line, |(start, _)| start.1), column))
    }
}

/// A cell's name as a spreadsheet shows it: `B7`.
pub(crate) fn cell_name(line: u64, column: usize) -> String {
    let mut letters = String::new();
    let mut rest = column + 1;
    while rest > 0 {
        letters.insert(0, ('A'..='Z').nth((rest - 1) % 26).unwrap_or('?'));
        rest = (rest - 1) / 26;
    }
    format!("{letters}{line}")
}

/// Whether a file is in one of the container formats of workbooks.
pub fn is_container(bytes: &[u8]) -> bool {
    bytes.starts_with(ZIP_MAGIC) || bytes.starts_with(COMPOUND_FILE_MAGIC)
}

/// Returns all worksheets, with the cells of the wanted ones.
pub(super) fn read(
    bytes: &[u8],
    is_wanted: SheetFilter<'_>,
    budget: &mut Budget,
) -> Result<Vec<Sheet>, WorkbookError> {
    // calamine indexes and slices by numbers that come from the file.
    let read = AssertUnwindSafe(|| {
        if bytes.starts_with(ZIP_MAGIC) {
            read_zip(bytes, is_wanted, budget)
        } else {
            xls::read(bytes, is_wanted, budget)
        }
    });
    catch_unwind(read).unwrap_or_else(|_| Err(damaged("its structure is invalid")))
}

fn read_zip(
    bytes: &[u8],
    is_wanted: SheetFilter<'_>,
    budget: &mut Budget,
) -> Result<Vec<Sheet>, WorkbookError> {
    let mut archive = ZipArchive::new(Cursor::new(bytes)).map_err(damaged)?;

    let is_xlsx = has_member(&archive, "workbook.xml");
    if !is_xlsx && has_member(&archive, "workbook.bin") {
        return Err(WorkbookError::Binary);
    }
    if !is_xlsx && !ods::is_spreadsheet(&mut archive) {
        return Err(WorkbookError::OtherArchive);
    }

    check_unpacked_size(&mut archive, budget.limit)?;
    if is_xlsx {
        xlsx::check_styles(&mut archive, budget)?;
        xlsx::read(bytes, &mut archive, is_wanted, budget)
    } else {
        ods::read(&mut archive, is_wanted, budget)
    }
}

/// Refuses a zip bomb, first by the sizes that it declares and then by unpacking it.
fn check_unpacked_size(archive: &mut Archive<'_>, limit: usize) -> Result<(), WorkbookError> {
    let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);

    let mut declared = Budget::new(limit);
    for index in 0..archive.len() {
        declared.spend(size(archive.by_index(index).map_err(damaged)?.size()))?;
    }

    let mut actual = Budget::new(limit);
    for index in 0..archive.len() {
        let mut member = archive.by_index(index).map_err(damaged)?.take(limit as u64 + 1);
        actual.spend(size(io::copy(&mut member, &mut io::sink()).map_err(damaged)?))?;
    }
    Ok(())
}

fn has_member(archive: &Archive<'_>, suffix: &str) -> bool {
    archive.file_names_raw().any(|name| name.to_ascii_lowercase().ends_with(suffix.as_bytes()))
}

/// The line and column of one of calamine's positions.
fn position((row, column): (u32, u32)) -> (u64, usize) {
    (u64::from(row) + 1, column as usize)
}

fn check_sheet_count(count: usize) -> Result<(), WorkbookError> {
    if count > SHEETS_MAX { Err(WorkbookError::TooManySheets) } else { Ok(()) }
}
