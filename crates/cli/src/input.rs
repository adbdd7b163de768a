//! Reads input files, and prefixes errors in them with their path.

pub(crate) mod build;
pub(crate) mod document;
pub(crate) mod narrow;
pub(crate) mod token;

use std::fmt::Display;
use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::Path;

use bailiwick_admin::backend::CallError;
use bailiwick_admin::import::limits::{FILE_BYTES_MAX, check_file_size};
use bailiwick_admin::import::standard_sets::{self, Merged};
use bailiwick_admin::import::{self, Column, ImportError, Table};
use bailiwick_policy::object::Platform;

use crate::args::LayoutFlags;
use crate::exit::CliError;

/// Whether a file argument stands for standard input.
pub(crate) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Reads a CSV file or a workbook. Stops at the size limit, since a pipe may never end.
pub(crate) fn read_table_file(path: &Path) -> Result<Vec<u8>, CliError> {
    let check = |size: u64| check_file_size(size).map_err(|error| file_error(path, error.message));
    if !is_stdin(path) {
        check(std::fs::metadata(path).map_err(|error| file_error(path, error))?.len())?;
    }
    let bytes = read_at_most(path, FILE_BYTES_MAX + 1)?;
    check(bytes.len() as u64)?;
    Ok(bytes)
}

/// Reads the start of a file, or of standard input if the path is `-`.
pub(crate) fn read_at_most(path: &Path, limit: usize) -> Result<Vec<u8>, CliError> {
    let mut bytes = Vec::new();
    let read = if !is_stdin(path) {
        File::open(path).and_then(|file| file.take(limit as u64).read_to_end(&mut bytes))
    } else if io::stdin().is_terminal() {
        return Err(file_error(path, "standard input is a terminal: pipe a file in, or name one"));
    } else {
        io::stdin().take(limit as u64).read_to_end(&mut bytes)
    };
    read.map_err(|error| file_error(path, error))?;
    Ok(bytes)
}

/// Reads a CSV file with the given columns. `noun` is the plural for its rows.
pub(crate) fn read_table(
    path: &Path,
    columns: &'static [Column],
    noun: &'static str,
    layout: &LayoutFlags,
) -> Result<Table, CliError> {
    import::read_table(&read_table_file(path)?, columns, noun, &layout.into())
        .map_err(|error| csv_error(path, error))
}

/// Reads a CSV file of standard permission sets into a copy of the catalogue.
pub(crate) fn read_sets(
    path: &Path,
    layout: &LayoutFlags,
    catalogue: &Platform,
) -> Result<Merged, CliError> {
    standard_sets::merge(&read_table_file(path)?, &layout.into(), catalogue)
        .map_err(|error| csv_error(path, error))
}

/// An error about a file or its content.
pub(crate) fn file_error(path: &Path, error: impl Display) -> CliError {
    CliError::Local(format!("{}: {error}", path.display()))
}

/// An error about a CSV file, or about the flags that describe it.
pub(crate) fn csv_error(path: &Path, error: ImportError) -> CliError {
    match error {
        ImportError::InvalidOption { option, message } => {
            CliError::Usage(format!("--{option} {message}"))
        }
        ImportError::InvalidRows(errors) => {
            let located = errors.iter().map(|error| format!("{}:{error}", path.display()));
            CliError::Local(located.collect::<Vec<_>>().join("; "))
        }
        ImportError::TooManyLeavers(_) => CallError::new(error.code(), error.to_string()).into(),
        ImportError::RowTooLarge(_) => CliError::Local(error.to_string()),
        ImportError::Encode(error) => CallError::Api(error).into(),
        ImportError::Call(error) => error.into(),
    }
}
