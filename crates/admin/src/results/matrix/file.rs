//! Writes a matrix as CSV or as a workbook. Both have the same records, which `import matrix` reads.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::iter::once;

use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::report::matrix::{HeadingKind, MatrixKind, MatrixOrigin};
use rust_xlsxwriter::{Format, FormatAlign, Workbook, Worksheet, XlsxError};

use super::{Cell, Label, Matrix, Row};
use crate::cell;
use crate::export::CsvError;

/// The name of the last record of a file whose cells are not the stored ones.
pub const REPORT_MARK: &str = "Bailiwick report: cannot be imported";

/// The fields of a record that come before its cells.
const HEADING: [&str; 3] = ["parent", "id", "name"];
/// The number of matrix columns that fit in a spreadsheet, next to the heading of a row.
pub const SPREADSHEET_COLUMNS: usize = 16_384 - HEADING.len();
/// Bytes of text per cell. Spreadsheets truncate a cell at 32,767 characters.
const CELL_BYTES: usize = 30_000;

/// The width of a workbook's columns, in characters. The frozen ones must leave room for the cells.
const NARROWEST: usize = 10;
const WIDEST: usize = 30;
const HEADER_COLOUR: u32 = 0xDD_E6_F0;
const ORIGIN_COLOUR: u32 = 0x6B_6B_6B;

/// A matrix can't be written as a workbook.
#[derive(Debug, thiserror::Error)]
pub enum WorkbookError {
    #[error(
        "the matrix has {0} columns, and a workbook holds {SPREADSHEET_COLUMNS}: select fewer \
         columns, or write CSV"
    )]
    TooWide(usize),
    #[error("cannot write the workbook: {0}")]
    Xlsx(#[from] XlsxError),
}

impl Matrix {
    /// The matrices of a workbook, one for each sheet. Access groups have both Data and Config.
    pub fn sheets(kind: MatrixKind) -> Vec<MatrixKind> {
        match kind.class() {
            Some(_) => vec![MatrixKind::GroupsData, MatrixKind::GroupsConfig],
            None => vec![kind],
        }
    }

    /// Ends the matrix's files with a record that says where and when it was read, so that an import
    /// can tell the edits of the file from later changes of the policy.
    pub fn record_origin(&mut self, cluster: String, org: OrgCode) {
        let origin = MatrixOrigin { kind: self.kind, cluster, org, revision: self.revision };
        self.origin =
            Some(if self.is_report() { REPORT_MARK.to_owned() } else { origin.to_string() });
    }

    /// Whether the cells say more than what is stored, or omit what is assigned at other places.
    fn is_report(&self) -> bool {
        let has_places =
            matches!(self.kind, MatrixKind::UsersSets | MatrixKind::UserGroupsControls);
        self.compared_with.is_some()
            || self.columns.iter().any(|column| column.coverage.is_some())
            || (has_places && self.place.is_some())
    }

    /// Writes UTF-8 CSV with a header. Sections become the `parent` field of their children.
    ///
    /// A cell that is too long for a spreadsheet continues in further records with the same `id`.
    pub fn to_csv(&self, delimiter: u8) -> Result<Vec<u8>, CsvError> {
        let mut writer = csv::WriterBuilder::new().delimiter(delimiter).from_writer(Vec::new());
        for record in once(self.header()).chain(self.records()).chain(self.origin_record()) {
            let fields = Vec::from_iter(record.iter().map(|field| cell::encode(field)));
            writer.write_record(fields.iter().map(|field| field.as_bytes()))?;
        }
        writer.into_inner().map_err(|error| csv::Error::from(error.into_error()).into())
    }

    /// Writes an xlsx workbook with a sheet for each matrix.
    pub fn to_workbook(matrices: &[Self]) -> Result<Vec<u8>, WorkbookError> {
        let mut workbook = Workbook::new();
        for matrix in matrices {
            if matrix.columns.len() > SPREADSHEET_COLUMNS {
                return Err(WorkbookError::TooWide(matrix.columns.len()));
            }
            matrix.write_sheet(workbook.add_worksheet())?;
        }
        Ok(workbook.save_to_buffer()?)
    }

    fn write_sheet(&self, sheet: &mut Worksheet) -> Result<(), XlsxError> {
        // In a cell with the format Text, whatever is typed later stays text too.
        let text = Format::new().set_num_format("@");
        let title = text.clone().set_bold().set_text_wrap().set_align(FormatAlign::Top);
        let title = title.set_background_color(HEADER_COLOUR);
        let remark = text.clone().set_italic().set_font_color(ORIGIN_COLOUR);

        let header = self.header();
        write_row(sheet, 0, &header, &title)?;
        let mut widths = Vec::from_iter(header.iter().map(|title| title.chars().count()));
        let mut line = 1;
        for record in self.records() {
            write_row(sheet, line, &record, &text)?;
            for (width, field) in widths.iter_mut().zip(&record) {
                *width = field.chars().count().max(*width);
            }
            line += 1;
        }
        write_row(sheet, line, &self.origin_record().unwrap_or_default(), &remark)?;

        for (column, width) in (0..).zip(widths) {
            sheet.set_column_width(column, (width + 2).clamp(NARROWEST, WIDEST) as f64)?;
            sheet.set_column_format(column, &text)?;
        }
        sheet.set_name(match self.kind {
            MatrixKind::GroupsData => "Data",
            MatrixKind::GroupsConfig => "Config",
            other => other.columns_title(),
        })?;
        sheet.set_freeze_panes(1, HEADING.len() as u16)?.set_repeat_rows(0, 0)?;
        Ok(())
    }

    fn header(&self) -> Vec<String> {
        HEADING.map(str::to_owned).into_iter().chain(self.column_titles()).collect()
    }

    fn records(&self) -> impl Iterator<Item = Vec<String>> {
        let sections = self.rows.iter().filter(|row| row.label.kind == HeadingKind::Section);
        let section_names: BTreeMap<&str, &str> =
            sections.map(|row| (row.label.id.as_str(), row.label.name.as_str())).collect();

        self.object_rows().flat_map(move |row| {
            let parent = row.label.parent.as_deref().unwrap_or_default();
            self.records_of(row, section_names.get(parent).copied().unwrap_or(parent))
        })
    }

    fn records_of(&self, row: &Row, parent: &str) -> Vec<Vec<String>> {
        let id = row.label.id.as_str();
        let title = row.label.title();
        let text = |column: &Label| Some(describe(row.cells.get(&column.id)?, id, column));
        let texts = Vec::from_iter(self.columns.iter().map(|it| text(it).unwrap_or_default()));

        let mut unwritten: Vec<&str> = texts.iter().map(String::as_str).collect();
        let mut records = Vec::new();
        loop {
            let parts = unwritten.iter_mut().map(take_part);
            let fields = [parent, id, title.as_str()].into_iter().chain(parts);
            records.push(fields.map(str::to_owned).collect());
            if unwritten.iter().all(|text| text.is_empty()) {
                return records;
            }
        }
    }

    fn origin_record(&self) -> Option<Vec<String>> {
        let mut record = vec![String::new(), String::new(), self.origin.clone()?];
        record.resize(HEADING.len() + self.columns.len(), String::new());
        Some(record)
    }
}

fn write_row(
    sheet: &mut Worksheet,
    line: u32,
    fields: &[String],
    format: &Format,
) -> Result<(), XlsxError> {
    for (column, field) in (0..).zip(fields).filter(|(_, field)| !field.is_empty()) {
        // A string is never executed, so it needs an escape only if an import would misread it.
        let is_read_back =
            cell::decode(field).is_ok_and(|read| read.as_deref() == Some(field.as_str()));
        let text = if is_read_back { Cow::Borrowed(field.as_str()) } else { cell::encode(field) };
        sheet.write_string_with_format(line, column, text, format)?;
    }
    Ok(())
}

fn describe(cell: &Cell, row: &str, column: &Label) -> String {
    let mut current = cell.value.describe(row);
    if let Some((uncalled, coverage)) = cell.uncalled.as_ref().zip(column.coverage.as_ref()) {
        current = format!("{current} ({uncalled} since {})", coverage.since);
    }

    match &cell.earlier {
        None => current,
        Some(earlier) if **earlier == cell.value => format!("{current} (endpoints changed)"),
        Some(earlier) => format!("{current} (was: {})", earlier.describe(row)),
    }
}

/// Removes and returns as many whole words as fit in one cell.
fn take_part<'a>(text: &mut &'a str) -> &'a str {
    if text.len() > CELL_BYTES {
        let spaces = text.match_indices(' ').map(|(index, _)| index);
        let split = spaces.take_while(|index| *index <= CELL_BYTES).last();
        if let Some((part, rest)) = split.and_then(|index| text.split_at_checked(index)) {
            *text = rest.trim_start();
            return part;
        }
    }
    std::mem::take(text)
}
