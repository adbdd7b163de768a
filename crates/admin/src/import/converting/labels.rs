//! Reads columns of a store file as labels. A blank cell removes its label, and labels without a
//! column stay as they are.

mod columns;
#[cfg(test)]
mod tests;

use std::collections::HashMap;

use bailiwick_policy::labels::{LabelEdits, LabelValue, Labels, edited, size_in_bytes};
use bailiwick_policy::limits::LABELS_BYTES_MAX;
use bailiwick_policy::name::abbreviate;

use self::columns::LabelColumn;
use super::parsed::ParsedFile;
use crate::cell::{self, Damage};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::reading::table::{Record, Table};
use crate::import::recognising::kind::ImportKind;
use crate::import::recognising::layout::Layout;

/// Adds the labels of each row to a store file, with their notes and errors.
pub(super) fn read(table: &Table, layout: &Layout, file: &mut ParsedFile) {
    if file.kind != ImportKind::Stores || table.header.names.is_empty() {
        return;
    }

    let columns = match columns::find(&table.header, layout) {
        Ok(columns) => columns,
        Err(message) => {
            let code = RowErrorCode::InvalidHeader;
            return file.errors.push(RowError::new(table.header.line, "header", code, message));
        }
    };

    columns::note(table, &columns, layout, &mut file.notes);
    if columns.is_empty() {
        return;
    }

    let mut by_line = read_rows(table, &columns, &mut file.errors);
    file.labels = file.lines.iter().map(|line| by_line.remove(line).unwrap_or_default()).collect();
}

/// Returns the labels of each line, and reports repeated stores whose labels differ.
fn read_rows(
    table: &Table,
    columns: &[LabelColumn],
    errors: &mut Vec<RowError>,
) -> HashMap<u64, LabelEdits> {
    let mut by_line: HashMap<u64, LabelEdits> = HashMap::new();
    let mut first_lines = HashMap::new();
    for record in &table.records {
        // A row with too few cells has its own error, and must not remove labels.
        if columns.iter().any(|column| column.index >= record.cells.len()) {
            continue;
        }
        let edits = read_row(record, columns, errors);

        let code = table.cell(record, "code");
        let first = *first_lines.entry(code.to_ascii_lowercase()).or_insert(record.line);
        if !code.is_empty() && by_line.get(&first).is_some_and(|earlier| *earlier != edits) {
            let message =
                format!("duplicate `{}`: line {first} has different labels", abbreviate(code));
            errors.push(RowError::new(record.line, "code", RowErrorCode::ConflictingRows, message));
        }
        by_line.insert(record.line, edits);
    }
    by_line
}

fn read_row(record: &Record, columns: &[LabelColumn], errors: &mut Vec<RowError>) -> LabelEdits {
    let mut edits = LabelEdits::new();
    for column in columns {
        match read_cell(record, column) {
            Ok(value) => _ = edits.insert(column.key.clone(), value),
            Err((code, message)) => {
                errors.push(RowError::new(record.line, abbreviate(&column.header), code, message));
            }
        }
    }

    let bytes = size_in_bytes(&edited(&Labels::new(), &edits));
    if bytes > LABELS_BYTES_MAX {
        let message = format!(
            "the labels have {bytes} bytes, but the maximum is {LABELS_BYTES_MAX}: keep fewer \
             columns"
        );
        errors.push(RowError::new(record.line, "row", RowErrorCode::InvalidValue, message));
    }
    edits
}

fn read_cell(
    record: &Record,
    column: &LabelColumn,
) -> Result<Option<LabelValue>, (RowErrorCode, String)> {
    if let Some((_, cell)) = record.failed_formulas.iter().find(|(at, _)| *at == column.index) {
        return Err((RowErrorCode::DamagedCell, cell.to_string()));
    }

    let raw = record.cells.get(column.index).unwrap_or_default();
    let text = match cell::decode(raw) {
        _ if column.is_decoded => raw.into(),
        Ok(text) => text.unwrap_or_default(),
        // Unlike a code, a label may well be a date.
        Err(cell) if cell.damage == Damage::ConvertedToDate => raw.into(),
        Err(cell) => return Err((RowErrorCode::DamagedCell, cell.to_string())),
    };

    // An address often has several lines.
    let lines = text.split(['\r', '\n', '\t']).map(str::trim).filter(|line| !line.is_empty());
    match lines.collect::<Vec<_>>().join(" ").as_str() {
        "" => Ok(None),
        text => text
            .parse::<LabelValue>()
            .map(Some)
            .map_err(|error| (RowErrorCode::InvalidValue, error.to_string())),
    }
}
