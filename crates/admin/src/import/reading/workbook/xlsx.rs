//! Reads xlsx and xlsm workbooks cell by cell, so that the gaps in a sheet take no memory.

use std::io::{BufReader, Cursor, Read};

use calamine::{Data, DataRef, Reader, SheetType, SheetVisible, Xlsx};
use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};

use super::{
    Archive, Budget, Cell, Sheet, SheetFilter, WorkbookError, check_sheet_count, damaged, position,
};

/// The memory that calamine takes for an element of the styles, besides its text.
const STYLE_BYTES: usize = 256;

type Workbook<'a> = Xlsx<Cursor<&'a [u8]>>;

pub(super) fn read(
    bytes: &[u8],
    archive: &mut Archive<'_>,
    is_wanted: SheetFilter<'_>,
    budget: &mut Budget,
) -> Result<Vec<Sheet>, WorkbookError> {
    let mut workbook: Workbook<'_> = Xlsx::new(Cursor::new(bytes)).map_err(damaged)?;
    check_sheet_count(workbook.sheets_metadata().len())?;

    let worksheets = workbook.sheets_metadata().iter().filter(|it| it.typ == SheetType::WorkSheet);
    let mut sheets: Vec<Sheet> = worksheets
        .map(|it| Sheet::new(it.name.clone(), it.visible != SheetVisible::Visible))
        .collect();

    for sheet in sheets.iter_mut().filter(|sheet| is_wanted(&sheet.name, sheet.is_hidden)) {
        if read_values(&mut workbook, sheet, budget)? {
            mark_uncalculated(&mut workbook, sheet, budget)?;
        }
        hide_rows(archive, sheet)?;
        for region in workbook.merge_cells_by_sheet_name(&sheet.name).map_err(damaged)? {
            sheet.merge(position(region.start), position(region.end), budget)?;
        }
    }
    Ok(sheets)
}

/// Returns whether the sheet has cells without a value.
fn read_values(
    workbook: &mut Workbook<'_>,
    sheet: &mut Sheet,
    budget: &mut Budget,
) -> Result<bool, WorkbookError> {
    let mut reader = workbook.worksheet_cells_reader(&sheet.name).map_err(damaged)?;
    let mut has_empty = false;
    while let Some((cell, style)) = reader.next_cell_with_style_id().map_err(damaged)? {
        let format = reader.styles().get(style).and_then(|style| style.number_format.as_ref());
        let data = Data::from(cell.get_value().clone());
        has_empty |= data == Data::Empty;

        let (line, column) = position(cell.get_position());
        match (Cell::from_data(&data, format.map(|it| it.format_code.as_str())), &data) {
            (Some(cell), _) => sheet.insert(line, column, cell, budget)?,
            // Many cells can share one long blank string, and copying it takes time.
            (None, Data::String(blank)) => budget.spend(blank.len())?,
            (None, _) => {}
        }
    }
    Ok(has_empty)
}

/// Libraries write formulas without their results. Read as blank, such a cell would clear a field.
fn mark_uncalculated(
    workbook: &mut Workbook<'_>,
    sheet: &mut Sheet,
    budget: &mut Budget,
) -> Result<(), WorkbookError> {
    let mut reader = workbook.worksheet_cells_reader(&sheet.name).map_err(damaged)?;
    while let Some(cell) = reader.next_cell_with_formula_metadata().map_err(damaged)? {
        if cell.formula.is_some() && matches!(cell.value, DataRef::Empty) {
            let (line, column) = position(cell.pos);
            sheet.insert(line, column, Cell::uncalculated(), budget)?;
        }
    }
    Ok(())
}

/// Marks the hidden rows, which calamine does not report.
fn hide_rows(archive: &mut Archive<'_>, sheet: &mut Sheet) -> Result<(), WorkbookError> {
    let path = sheet_path(archive, &sheet.name)?;

    let mut line = 0_u64;
    for_each_tag(archive, &path, "row", |row| {
        let number = attribute(row, "r").and_then(|text| text.parse().ok());
        line = number.unwrap_or(line.saturating_add(1));

        let is_hidden = matches!(attribute(row, "hidden").as_deref(), Some("1" | "true"));
        if is_hidden || attribute(row, "ht").as_deref() == Some("0") {
            sheet.hide(line);
        }
    })
}

/// The end of the name of the member that holds a sheet.
fn sheet_path(archive: &mut Archive<'_>, name: &str) -> Result<String, WorkbookError> {
    let mut relation = None;
    for_each_tag(archive, "workbook.xml", "sheet", |tag| {
        if relation.is_none() && attribute(tag, "name").as_deref() == Some(name) {
            relation = attribute(tag, "id");
        }
    })?;

    let mut target = None;
    for_each_tag(archive, "workbook.xml.rels", "Relationship", |tag| {
        if attribute(tag, "Id") == relation {
            target = attribute(tag, "Target");
        }
    })?;

    let target = target.ok_or_else(|| damaged("a sheet is missing"))?;
    Ok(target.trim_start_matches(['.', '/']).to_owned())
}

/// Visits the elements with a name, in the first member whose path ends with `path`.
fn for_each_tag(
    archive: &mut Archive<'_>,
    path: &str,
    name: &str,
    mut visit: impl FnMut(&BytesStart<'_>),
) -> Result<(), WorkbookError> {
    let suffix = format!("/{}", path.to_ascii_lowercase());
    let is_wanted = |member: &[u8]| {
        let member = String::from_utf8_lossy(member).to_ascii_lowercase().replace('\\', "/");
        format!("/{member}").ends_with(&suffix)
    };
    let index = archive.file_names_raw().position(is_wanted);
    let member = archive.by_index(index.ok_or_else(|| damaged("a part is missing"))?);

    let mut xml = quick_xml::Reader::from_reader(BufReader::new(member.map_err(damaged)?));
    xml.config_mut().check_end_names = false;
    let mut buffer = Vec::new();
    loop {
        match xml.read_event_into(&mut buffer).map_err(damaged)? {
            Event::Start(tag) | Event::Empty(tag) if without_prefix(tag.name().0) == name => {
                visit(&tag);
            }
            Event::Eof => return Ok(()),
            _ => {}
        }
        buffer.clear();
    }
}

fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let found = tag.attributes().flatten().find(|it| without_prefix(it.key.0) == name)?;
    unescape(&found.value).ok().map(|text| text.into_owned())
}

fn without_prefix(name: &str) -> &str {
    name.rsplit(':').next().unwrap_or_default()
}

/// Charges the budget for the styles before calamine reads them.
pub(super) fn check_styles(
    archive: &mut Archive<'_>,
    budget: &mut Budget,
) -> Result<(), WorkbookError> {
    for index in 0..archive.len() {
        let member = archive.by_index(index).map_err(damaged)?;
        if member.name().is_ok_and(|name| name.to_ascii_lowercase().ends_with("styles.xml")) {
            charge_style_sheet(member, budget)?;
        }
    }
    Ok(())
}

/// calamine copies a font's name and a number format into every cell format (`xf`) that refers to
/// them, so each cell format is charged for the longest text twice.
fn charge_style_sheet(member: impl Read, budget: &mut Budget) -> Result<(), WorkbookError> {
    let mut xml = quick_xml::Reader::from_reader(BufReader::new(member));
    let mut buffer = Vec::new();
    let mut formats = 0_usize;
    let mut longest = 0_usize;

    loop {
        match xml.read_event_into(&mut buffer).map_err(damaged)? {
            Event::Start(tag) | Event::Empty(tag) => match without_prefix(tag.name().0) {
                "xf" => formats += 1,
                "font" | "fill" | "border" => budget.spend(STYLE_BYTES)?,
                "styleSheet" => {}
                _ => longest = longest.max(tag.len()),
            },
            Event::Text(text) => longest = longest.max(text.len()),
            Event::Eof => break,
            _ => {}
        }
        buffer.clear();
    }

    budget.spend(formats.saturating_mul(STYLE_BYTES + 2 * longest))
}
