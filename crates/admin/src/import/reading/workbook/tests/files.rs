//! Writes the smallest workbooks of each format.

use std::io::{Cursor, Write};

use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use crate::import::reading::workbook::{cell_name, xls};

pub const ODS_TYPE: (&str, &str) = ("mimetype", "application/vnd.oasis.opendocument.spreadsheet");
const RELATION: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

pub fn archive(members: &[(&str, &str)]) -> Vec<u8> {
    let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in members {
        let options = SimpleFileOptions::default().compression_method(CompressionMethod::Deflated);
        writer.start_file(*name, options).unwrap();
        writer.write_all(content.as_bytes()).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

/// The cells of a sheet. Each is a text, or else the attributes and content of its element. Style 1
/// is the format `00000`, and style 2 is a date.
pub fn xlsx_rows(rows: &[&[&str]]) -> String {
    let mut xml = "<sheetData>".to_owned();
    for (line, row) in (1..).zip(rows) {
        xml += &format!("<row r='{line}'>");
        for (column, cell) in row.iter().enumerate() {
            let text = format!("t='inlineStr'><is><t>{cell}</t></is>");
            let rest = if cell.contains('>') { *cell } else { text.as_str() };
            xml += &format!("<c r='{}' {rest}</c>", cell_name(line, column));
        }
        xml += "</row>";
    }
    xml + "</sheetData>"
}

/// A workbook with the name, the visibility and the content of each sheet.
pub fn xlsx(sheets: &[(&str, &str, &str)]) -> Vec<u8> {
    let (mut listed, mut relations, mut members) = (String::new(), String::new(), Vec::new());
    for (id, (name, state, content)) in (1_u32..).zip(sheets) {
        listed += &format!("<sheet name='{name}' sheetId='{id}' state='{state}' r:id='r{id}'/>");
        relations += &format!(
            "<Relationship Id='r{id}' Type='{RELATION}/worksheet' Target='worksheets/s{id}.xml'/>"
        );
        let path = format!("xl/worksheets/s{id}.xml");
        members.push((path, format!("<worksheet>{content}</worksheet>")));
    }
    let root = format!(
        "<Relationships><Relationship Id='r1' Type='{RELATION}/officeDocument' \
         Target='xl/workbook.xml'/></Relationships>"
    );
    let workbook = format!("<workbook xmlns:r='{RELATION}'><sheets>{listed}</sheets></workbook>");
    let relations = format!("<Relationships>{relations}</Relationships>");
    let styles = "<styleSheet><numFmts><numFmt numFmtId='164' formatCode='00000'/></numFmts>\
                  <cellXfs><xf numFmtId='0'/><xf numFmtId='164'/><xf numFmtId='14'/></cellXfs>\
                  </styleSheet>";
    let mut all = vec![
        ("_rels/.rels", root.as_str()),
        ("xl/workbook.xml", workbook.as_str()),
        ("xl/_rels/workbook.xml.rels", relations.as_str()),
        ("xl/styles.xml", styles),
    ];
    all.extend(members.iter().map(|(path, content)| (path.as_str(), content.as_str())));
    archive(&all)
}

/// A workbook with these rows in its only sheet.
pub fn ods(rows: &str) -> Vec<u8> {
    let content = format!("<table:table table:name='Open'>{rows}</table:table>");
    archive(&[ODS_TYPE, ("content.xml", &content)])
}

/// An xls workbook with one sheet. Cell format 1 is `0000`.
pub struct Biff {
    strings: Vec<u8>,
    cells: Vec<u8>,
}

impl Biff {
    pub fn new(strings: &[&str]) -> Self {
        let mut table = vec![0; 8];
        for text in strings {
            table.extend(words(&[text.len() as u16]));
            table.push(0);
            table.extend(text.bytes());
        }
        Self { strings: record(0xfc, &table), cells: Vec::new() }
    }

    pub fn text(&mut self, row: u16, column: u16, string: u16) -> &mut Self {
        self.cells.extend(record(0xfd, &words(&[row, column, 0, string, 0])));
        self
    }

    pub fn number(&mut self, row: u16, column: u16, format: u16, value: f64) -> &mut Self {
        let data = [words(&[row, column, format]), value.to_le_bytes().to_vec()].concat();
        self.cells.extend(record(0x203, &data));
        self
    }

    pub fn formula(&mut self, row: u16, column: u16, result: f64) -> &mut Self {
        let expression = vec![0, 0, 0, 0, 0, 0, 3, 0, 0x1e, 24, 0];
        let data = [words(&[row, column, 0]), result.to_le_bytes().to_vec(), expression].concat();
        self.cells.extend(record(0x06, &data));
        self
    }

    pub fn hide(&mut self, row: u16) -> &mut Self {
        self.cells.extend(record(0x208, &words(&[row, 0, 0, 0xff, 0, 0, 0x120, 0x0f])));
        self
    }

    pub fn finish(&self) -> Vec<u8> {
        let start = |kind: u16| record(0x809, &words(&[0x600, kind, 0, 0, 0, 0, 0, 0]));
        let cell_format = |id: u16| record(0xe0, &words(&[0, id, 0, 0, 0, 0, 0, 0, 0, 0]));
        let format = record(0x41e, &[words(&[164, 4]), b"\x000000".to_vec()].concat());
        let globals = |offset: u16| {
            let sheet = record(0x85, &[words(&[offset, 0, 0]), b"\x04\0Open".to_vec()].concat());
            let (formats, end) = ([cell_format(0), cell_format(164)].concat(), record(0x0a, &[]));
            [start(5), format.clone(), formats, sheet, self.strings.clone(), end].concat()
        };
        let offset = globals(0).len() as u16;
        let records = [globals(offset), start(0x10), self.cells.clone(), record(0x0a, &[])];
        xls::container(&records.concat()).unwrap().into_inner()
    }
}

fn record(kind: u16, data: &[u8]) -> Vec<u8> {
    [words(&[kind, data.len() as u16]), data.to_vec()].concat()
}

fn words(values: &[u16]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_le_bytes()).collect()
}
