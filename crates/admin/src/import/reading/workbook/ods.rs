//! Reads ods workbooks. calamine cannot be used here: it expands repeated cells into a grid of up
//! to 100 million, and drops the text that shows a number's leading zeros.

use std::collections::HashSet;
use std::io::{BufRead, BufReader, Read};

use quick_xml::Reader;
use quick_xml::escape::{resolve_predefined_entity, unescape};
use quick_xml::events::{BytesStart, Event};

use super::{
    Archive, Budget, Cell, CellType, Sheet, SheetFilter, WorkbookError, check_sheet_count, damaged,
};

const MEDIA_TYPE: &[u8] = b"application/vnd.oasis.opendocument.spreadsheet";

pub(super) fn is_spreadsheet(archive: &mut Archive<'_>) -> bool {
    let mut start = [0; MEDIA_TYPE.len()];
    archive.by_name("mimetype").is_ok_and(|mut member| member.read_exact(&mut start).is_ok())
        && start.as_slice() == MEDIA_TYPE
}

pub(super) fn read(
    archive: &mut Archive<'_>,
    is_wanted: SheetFilter<'_>,
    budget: &mut Budget,
) -> Result<Vec<Sheet>, WorkbookError> {
    if is_encrypted(archive) {
        return Err(WorkbookError::Encrypted);
    }

    let member = archive.by_name("content.xml").map_err(damaged)?;
    let mut xml = Xml { reader: Reader::from_reader(BufReader::new(member)), buffer: Vec::new() };
    xml.reader.config_mut().expand_empty_elements = true;

    let mut sheets = Vec::new();
    let mut style = None;
    let mut hidden_styles = HashSet::new();
    loop {
        let tag = match xml.next_event()? {
            Event::Start(tag) => tag,
            Event::Eof => return Ok(sheets),
            _ => continue,
        };

        match (tag.name().0, attribute(&tag, "table:name")) {
            ("style:style", _) => style = attribute(&tag, "style:name"),
            ("style:table-properties", _)
                if attribute(&tag, "table:display").as_deref() == Some("false") =>
            {
                hidden_styles.extend(style.take());
            }
            ("table:table", Some(name)) => {
                let is_hidden = attribute(&tag, "table:style-name")
                    .is_some_and(|style| hidden_styles.contains(&style));
                let mut sheet = Sheet::new(name, is_hidden);
                if is_wanted(&sheet.name, is_hidden) {
                    read_rows(&mut xml, &mut sheet, budget)?;
                } else {
                    xml.skip_element()?;
                }
                sheets.push(sheet);
                check_sheet_count(sheets.len())?;
            }
            _ => {}
        }
    }
}

fn is_encrypted(archive: &mut Archive<'_>) -> bool {
    let mut manifest = String::new();
    let member = archive.by_name("META-INF/manifest.xml");
    member.is_ok_and(|mut member| member.read_to_string(&mut manifest).is_ok())
        && manifest.contains("manifest:encryption-data")
}

fn read_rows(
    xml: &mut Xml<impl BufRead>,
    sheet: &mut Sheet,
    budget: &mut Budget,
) -> Result<(), WorkbookError> {
    // One element can stand for many equal rows or cells.
    let mut lines = 1_u64..1;
    let mut column = 0_usize;
    let mut is_hidden = false;

    loop {
        let tag = match xml.next_inner_event()? {
            Event::Start(tag) => tag,
            Event::End(tag) if tag.name().0 == "table:table" => return Ok(()),
            _ => continue,
        };

        match tag.name().0 {
            "table:table-row" => {
                let repeats = count(&tag, "table:number-rows-repeated");
                lines = lines.end..lines.end.saturating_add(repeats.into());
                column = 0;
                is_hidden = attribute(&tag, "table:visibility").is_some_and(|it| it != "visible");
            }
            "table:table-cell" | "table:covered-table-cell" => {
                let repeats = count(&tag, "table:number-columns-repeated") as usize;
                let columns = column..column.saturating_add(repeats);
                let below = count(&tag, "table:number-rows-spanned").saturating_sub(1);
                let right = count(&tag, "table:number-columns-spanned").saturating_sub(1);
                if below > 0 || right > 0 {
                    let last_column = column.saturating_add(right as usize);
                    let last = (lines.start + u64::from(below), last_column);
                    sheet.merge((lines.start, column), last, budget)?;
                }
                column = columns.end;

                let Some(cell) = to_cell(&tag, xml.cell_text(budget)?) else { continue };
                for line in lines.clone() {
                    for column in columns.clone() {
                        sheet.insert(line, column, cell.clone(), budget)?;
                    }
                    if is_hidden {
                        sheet.hide(line);
                    }
                }
            }
            "table:shapes" => xml.skip_element()?,
            _ => {}
        }
    }
}

/// Converts a cell, given its tag and the text that it shows.
fn to_cell(tag: &BytesStart<'_>, shown: Option<String>) -> Option<Cell> {
    let types = ["calcext:value-type", "office:value-type"].map(|name| attribute(tag, name));
    // A formula whose result is empty has no type either, but it has an empty paragraph.
    if shown.is_none() && types.iter().all(Option::is_none) {
        return attribute(tag, "table:formula").map(|_| Cell::uncalculated());
    }

    let shown = shown.unwrap_or_default();
    if types.iter().flatten().any(|name| name == "error") {
        return Cell::new(shown, CellType::Error);
    }
    if let Some(number) = attribute(tag, "office:value").and_then(|text| text.parse::<f64>().ok()) {
        return number_cell(number, shown);
    }
    if let Some(date) = attribute(tag, "office:date-value") {
        return Cell::iso_date(&date);
    }
    if let Some(boolean) = attribute(tag, "office:boolean-value") {
        return Cell::new(boolean.to_ascii_lowercase(), CellType::Exact);
    }

    let is_time = attribute(tag, "office:time-value").is_some();
    let text = attribute(tag, "office:string-value").filter(|text| !text.is_empty());
    Cell::new(text.unwrap_or(shown), if is_time { CellType::Date } else { CellType::Text })
}

/// A number that is shown with leading zeros is a code, and keeps the text that is shown.
fn number_cell(number: f64, shown: String) -> Option<Cell> {
    let cell = Cell::number(number, None)?;
    let digits: String = shown.chars().filter(char::is_ascii_digit).collect();
    let is_padded = digits != cell.text && digits.trim_start_matches('0') == cell.text;
    Some(if is_padded { Cell { text: shown, ..cell } } else { cell })
}

fn attribute(tag: &BytesStart<'_>, name: &str) -> Option<String> {
    let value = tag.try_get_attribute(name).ok()??.value;
    unescape(&value).ok().map(|text| text.into_owned())
}

/// An attribute that counts repetitions, and is 1 by default.
fn count(tag: &BytesStart<'_>, name: &str) -> u32 {
    attribute(tag, name).and_then(|text| text.parse::<u32>().ok()).unwrap_or(1).max(1)
}

struct Xml<R> {
    reader: Reader<R>,
    buffer: Vec<u8>,
}

impl<R: BufRead> Xml<R> {
    fn next_event(&mut self) -> Result<Event<'static>, WorkbookError> {
        self.buffer.clear();
        self.reader.read_event_into(&mut self.buffer).map(Event::into_owned).map_err(damaged)
    }

    /// The next event inside an element, where the file must not end.
    fn next_inner_event(&mut self) -> Result<Event<'static>, WorkbookError> {
        match self.next_event()? {
            Event::Eof => Err(damaged("a sheet has no end")),
            event => Ok(event),
        }
    }

    /// Skips the rest of the element that has just started.
    fn skip_element(&mut self) -> Result<(), WorkbookError> {
        let mut depth = 1_usize;
        while depth > 0 {
            match self.next_inner_event()? {
                Event::Start(_) => depth += 1,
                Event::End(_) => depth -= 1,
                _ => {}
            }
        }
        Ok(())
    }

    /// Reads the rest of a cell, and returns the text of its paragraphs, if it has any.
    fn cell_text(&mut self, budget: &mut Budget) -> Result<Option<String>, WorkbookError> {
        let mut text = String::new();
        let mut has_text = false;
        let mut depth = 0_usize;

        loop {
            match self.next_inner_event()? {
                Event::Start(tag) if !tag.name().0.starts_with("text:") => self.skip_element()?,
                Event::Start(tag) => {
                    depth += 1;
                    has_text = true;
                    match tag.name().0 {
                        "text:p" if !text.is_empty() => text.push('\n'),
                        "text:line-break" => text.push('\n'),
                        "text:tab" => text.push('\t'),
                        "text:s" => {
                            let spaces = count(&tag, "text:c") as usize;
                            budget.spend(spaces)?;
                            text.push_str(&" ".repeat(spaces));
                        }
                        _ => {}
                    }
                }
                Event::End(_) if depth == 0 => return Ok(has_text.then_some(text)),
                Event::End(_) => depth -= 1,
                Event::Text(part) if depth > 0 => text.push_str(&part.xml10_content()),
                Event::CData(part) if depth > 0 => text.push_str(&part),
                Event::GeneralRef(name) => match name.resolve_char_ref().map_err(damaged)? {
                    Some(c) => text.push(c),
                    None => text.push_str(resolve_predefined_entity(&name).unwrap_or_default()),
                },
                _ => {}
            }
        }
    }
}
