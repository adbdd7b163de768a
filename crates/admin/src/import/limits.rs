//! The limits on CSV files and workbooks.

use super::error::{RowError, RowErrorCode};

/// Maximum size of a CSV file or a workbook.
///
/// The file is held in memory.
// limits.md: requests
pub const FILE_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Maximum number of rows in a CSV file or a sheet.
///
/// About twice what a spreadsheet holds. The header does not count.
// limits.md: requests
pub const ROWS_MAX: usize = 2_000_000;
/// Maximum number of columns in a CSV file or a sheet.
///
/// As many as a spreadsheet has.
// limits.md: requests
pub const COLUMNS_MAX: usize = 16_384;
/// Maximum size of a row, and so of a cell, in a CSV file or a sheet.
///
/// A spreadsheet's cell holds 32,767 characters.
// limits.md: requests
pub const ROW_BYTES_MAX: usize = 1024 * 1024;
/// Maximum size of a workbook after decompression. Its cells must fit too, at about 100 bytes each
/// plus twice their text.
// limits.md: requests
pub const UNPACKED_BYTES_MAX: usize = 1024 * 1024 * 1024;
/// Maximum number of sheets in a workbook.
// limits.md: requests
pub const SHEETS_MAX: usize = 1_000;

/// The limits that a server lowers, because it reads the files of many callers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    pub rows: usize,
    pub unpacked_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self { rows: ROWS_MAX, unpacked_bytes: UNPACKED_BYTES_MAX }
    }
}

/// Checks the size of a file, which a caller may know before it reads the file.
pub fn check_file_size(bytes: u64) -> Result<(), RowError> {
    if bytes <= FILE_BYTES_MAX as u64 {
        return Ok(());
    }
    let message = format!(
        "the file is larger than {} MiB: check that it is the right file, or split it",
        FILE_BYTES_MAX >> 20
    );
    Err(RowError::new(1, "file", RowErrorCode::TooLarge, message))
}

/// The error for a row that exceeds [`ROW_BYTES_MAX`]. It quotes nothing, as a row can hold a
/// password.
pub(super) fn row_too_large(line: u64, bytes: usize) -> RowError {
    let message = format!(
        "the row has {bytes} bytes, but the maximum is {} MiB: shorten or remove its longest cell",
        ROW_BYTES_MAX >> 20
    );
    RowError::new(line, "row", RowErrorCode::TooLarge, message)
}

pub(super) fn too_many_columns(line: u64, columns: usize) -> RowError {
    let message = format!(
        "the row has {columns} columns, but the maximum is {COLUMNS_MAX}: check the file's line \
         endings, or remove unused columns"
    );
    RowError::new(line, "row", RowErrorCode::TooLarge, message)
}

pub(super) fn too_many_rows(line: u64, max: usize) -> RowError {
    let message = format!("the file has more than {max} rows: split it");
    RowError::new(line, "file", RowErrorCode::TooLarge, message)
}
