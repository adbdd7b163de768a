//! Reads xls workbooks. calamine reads all sheets at once, so `biff` checks the file first.

use std::io::{self, Cursor, Read, Write};

use calamine::{Reader, SheetType, SheetVisible, Xls, XlsError, XlsOptions};
use cfb::CompoundFile;

use super::{Budget, CELL_BYTES, Cell, Sheet, SheetFilter, WorkbookError, biff, damaged, position};

pub(super) fn read(
    bytes: &[u8],
    is_wanted: SheetFilter<'_>,
    budget: &mut Budget,
) -> Result<Vec<Sheet>, WorkbookError> {
    let mut stream = workbook_stream(bytes)?;
    let formats = biff::prepare(&mut stream, budget)?;

    let mut options = XlsOptions::default();
    options.max_cells = budget.limit / CELL_BYTES;
    let file = container(&stream).map_err(damaged)?;
    let mut workbook = Xls::new_with_options(file, options).map_err(|error| match error {
        XlsError::CellLimitExceeded { .. } => WorkbookError::TooLarge(budget.limit),
        other => damaged(other),
    })?;

    let mut sheets = Vec::new();
    let listed = workbook.sheets_metadata().to_vec();
    for (index, metadata) in listed.into_iter().enumerate() {
        if metadata.typ != SheetType::WorkSheet {
            continue;
        }
        let mut sheet = Sheet::new(metadata.name, metadata.visible != SheetVisible::Visible);
        if is_wanted(&sheet.name, sheet.is_hidden) {
            read_cells(&mut workbook, &mut sheet, index, &formats, budget)?;
        }
        sheets.push(sheet);
    }
    Ok(sheets)
}

/// Reads the cells, the hidden rows and the merged regions of the sheet with this index.
fn read_cells(
    workbook: &mut Xls<Cursor<Vec<u8>>>,
    sheet: &mut Sheet,
    index: usize,
    formats: &biff::Formats,
    budget: &mut Budget,
) -> Result<(), WorkbookError> {
    let range = workbook.worksheet_range(&sheet.name).map_err(damaged)?;
    let (top, left) = position(range.start().unwrap_or_default());
    for (row, column, data) in range.used_cells() {
        let line = top + row as u64;
        let column = left + column;
        if let Some(cell) = Cell::from_data(data, formats.get(index, line, column)) {
            sheet.insert(line, column, cell, budget)?;
        }
    }

    formats.hidden_lines(index).iter().for_each(|line| sheet.hide(*line));
    for region in workbook.merge_cells_by_sheet_name(&sheet.name).map_err(damaged)? {
        sheet.merge(position(region.start), position(region.end), budget)?;
    }
    Ok(())
}

/// The records of the workbook. An encrypted xlsx file has the same container as an xls file.
fn workbook_stream(bytes: &[u8]) -> Result<Vec<u8>, WorkbookError> {
    let mut file = CompoundFile::open(Cursor::new(bytes)).map_err(damaged)?;
    if file.exists("EncryptedPackage") {
        return Err(WorkbookError::Encrypted);
    }

    let name = ["Workbook", "Book"].into_iter().find(|name| file.exists(name));
    let stream = file.open_stream(name.ok_or(WorkbookError::OtherDocument)?).map_err(damaged)?;
    let mut records = Vec::new();
    stream.take(bytes.len() as u64).read_to_end(&mut records).map_err(damaged)?;
    Ok(records)
}

/// An xls file with these records.
pub(super) fn container(records: &[u8]) -> io::Result<Cursor<Vec<u8>>> {
    let mut file = CompoundFile::create(Cursor::new(Vec::new()))?;
    let mut stream = file.create_stream("Workbook")?;
    stream.write_all(records)?;
    stream.flush()?;
    drop(stream);
    file.flush()?;
    let mut bytes = file.into_inner();
    bytes.set_position(0);
    Ok(bytes)
}
