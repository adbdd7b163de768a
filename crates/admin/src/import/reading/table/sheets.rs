//! Reads a table from a workbook: chooses the sheet, and judges its cells by their types.

use bailiwick_policy::impact::counted;
use bailiwick_policy::name::{abbreviate, fold};
use csv::StringRecord;

use super::Table;
use crate::cell::{self, Damage, DamagedCell};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::limits::{self, ROW_BYTES_MAX};
use crate::import::reading::workbook::{
    self, Budget, Cell, CellType, Sheet, WorkbookError, cell_name,
};
use crate::import::recognising::columns::Column;
use crate::import::recognising::layout::Layout;
use crate::import::recognising::search::{Candidate, HeaderSearch};
use crate::import::recognising::wrong_file;

/// The columns that identify an object. A date in one of them is a code, such as `10-12`, that the
/// spreadsheet has converted.
const KEY_COLUMNS: [&str; 7] = ["code", "store", "zone", "concept", "parent", "id", "user"];

/// How many sheets a message lists.
const SHEETS_LISTED: usize = 20;

/// The memory that each cell of a record takes besides its text.
const FIELD_BYTES: usize = 16;

/// Where a table is in its workbook.
#[derive(Clone, Debug)]
pub struct Origin {
    sheet: String,
    /// The index of each column, by the name that errors use for it.
    columns: Vec<(String, usize)>,
}

impl Origin {
    /// Adds the sheet to each message, and the cell if the error is in a column of the file.
    pub fn locate(&self, errors: &mut [RowError]) {
        for error in errors {
            let column = self.columns.iter().find(|(name, _)| *name == error.column);
            let cell = column.map(|(_, index)| format!(", cell {}", cell_name(error.line, *index)));
            let (sheet, cell) = (abbreviate(&self.sheet), cell.unwrap_or_default());
            error.message.push_str(&format!(" (sheet `{sheet}`{cell})"));
        }
    }
}

pub(super) fn read(
    bytes: &[u8],
    columns: &'static [Column],
    layout: &Layout,
) -> Result<Table, Vec<RowError>> {
    let wanted = layout.sheet.as_deref().map(fold);
    let is_wanted = |name: &str, is_hidden: bool| match &wanted {
        Some(wanted) => fold(name) == *wanted,
        None => !is_hidden,
    };
    let mut budget = Budget::new(layout.limits.unpacked_bytes);
    let sheets = workbook::read(bytes, &is_wanted, &mut budget).map_err(|error| {
        let is_other = matches!(error, WorkbookError::OtherArchive);
        let recognised = if is_other { wrong_file::content(bytes) } else { None };
        vec![recognised.unwrap_or_else(|| file_error(&error))]
    })?;
    let (sheet, candidate) = choose(&sheets, columns, layout).map_err(|error| vec![error])?;
    let mut origin = Origin { sheet: sheet.name.clone(), columns: Vec::new() };
    let mut table =
        read_sheet(sheet, candidate, columns, layout, budget).map_err(|mut errors| {
            origin.locate(&mut errors);
            if let Some(last) = errors.last_mut().filter(|_| sheets.len() > 1 && wanted.is_none()) {
                let (option, all) = (layout.syntax.name("sheet"), list(&sheets));
                last.message.push_str(&format!("; choose another sheet with `{option}`: {all}"));
            }
            errors
        })?;
    let read = table.header.indexes.iter().map(|(_, index)| *index);
    let indexes = read.chain(0..table.header.names.len());
    origin.columns = indexes.map(|index| (table.column_name(index), index)).collect();
    if sheets.len() > 1 {
        let others = list(sheets.iter().filter(|other| other.name != sheet.name));
        table.assumed.insert(0, format!("read sheet `{}`, not {others}", abbreviate(&sheet.name)));
    }
    Ok(Table { origin: Some(origin), ..table })
}

fn file_error(error: &WorkbookError) -> RowError {
    let code = match error {
        WorkbookError::TooLarge(_) | WorkbookError::TooManySheets => RowErrorCode::TooLarge,
        WorkbookError::Encrypted
        | WorkbookError::Binary
        | WorkbookError::OtherArchive
        | WorkbookError::OtherDocument
        | WorkbookError::Damaged(_) => RowErrorCode::InvalidWorkbook,
    };
    RowError::new(1, "file", code, error.to_string())
}

/// Chooses among the sheets that were read: the only one with a valid header and rows, or else the
/// one that comes closest.
fn choose<'a>(
    sheets: &'a [Sheet],
    columns: &'static [Column],
    layout: &Layout,
) -> Result<(&'a Sheet, Candidate), RowError> {
    let error = |message: String| RowError::new(1, "sheet", RowErrorCode::InvalidSheet, message);
    let found: Vec<(&Sheet, Candidate)> = sheets
        .iter()
        .filter_map(|sheet| Some((sheet, find_header(sheet, columns, layout)?)))
        .collect();
    let is_usable = |(sheet, found): &(&Sheet, Candidate)| {
        found.header.errors.is_empty() && sheet.last_line() > found.header.line
    };
    let option = layout.syntax.name("sheet");
    let usable: Vec<&Sheet> = found.iter().filter(|it| is_usable(it)).map(|it| it.0).collect();
    if usable.len() > 1 {
        return Err(error(format!(
            "several sheets have the required columns: choose one of {} with `{option}`",
            list(usable)
        )));
    }
    let best = found.into_iter().min_by_key(|it| (!is_usable(it), it.1.rank()));
    best.ok_or_else(|| {
        let all = list(sheets);
        error(match layout.sheet.as_deref() {
            Some(name) if sheets.iter().any(|sheet| fold(&sheet.name) == fold(name)) => {
                format!("sheet `{}` is empty: the sheets are {all}", abbreviate(name))
            }
            Some(name) => format!("sheet `{}` not found: the sheets are {all}", abbreviate(name)),
            None if sheets.iter().any(|sheet| sheet.is_hidden) => format!(
                "every visible sheet is empty: to read a hidden one, name it with `{option}`; the \
                 sheets are {all}"
            ),
            None => "the workbook is empty: expected a header row with column names".to_owned(),
        })
    })
}

fn list<'a>(sheets: impl IntoIterator<Item = &'a Sheet>) -> String {
    let name = |sheet: &Sheet| {
        format!("`{}`{}", abbreviate(&sheet.name), if sheet.is_hidden { " (hidden)" } else { "" })
    };
    let mut sheets = sheets.into_iter();
    let mut names: Vec<String> = sheets.by_ref().take(SHEETS_LISTED).map(name).collect();
    names.extend(sheets.next().map(|_| "…".to_owned()));
    names.join(", ")
}

fn find_header(sheet: &Sheet, columns: &'static [Column], layout: &Layout) -> Option<Candidate> {
    let mut search = HeaderSearch::new(columns, layout);
    // Rows without a letter or a digit are no candidates, and do not end the search.
    let has_text =
        |line: &u64| sheet.row(*line).any(|(_, cell)| cell.text.contains(char::is_alphanumeric));
    for line in sheet.lines().filter(has_text) {
        let mut row = StringRecord::new();
        for (index, cell) in sheet.row(line) {
            (row.len()..index).for_each(|_| row.push_field(""));
            row.push_field(&cell.text);
        }
        if !search.consider(line, &row) {
            break;
        }
    }
    let mut candidate = search.finish()?;
    wrong_file::check_kind(&mut candidate.header, columns, layout);
    Some(candidate)
}

fn read_sheet(
    sheet: &Sheet,
    candidate: Candidate,
    columns: &[Column],
    layout: &Layout,
    mut budget: Budget,
) -> Result<Table, Vec<RowError>> {
    let mut table = Table::new(candidate, 1, columns, layout)?;
    let (header_line, width) = (table.header.line, table.header.names.len());
    let text_columns = table.text_columns(columns);
    let key_columns: Vec<usize> = KEY_COLUMNS.iter().filter_map(|it| table.index_of(it)).collect();
    let (mut outside, mut dates) = (Sighting::default(), Sighting::default());
    for line in sheet.lines().filter(|line| *line > header_line) {
        let beyond = sheet.row(line).filter(|(index, _)| *index >= width);
        beyond.for_each(|(index, _)| outside.add(line, index));
        if sheet.row(line).next().is_none_or(|(index, _)| index >= width) {
            continue;
        }
        let cells: Vec<Option<&Cell>> =
            (0..width).map(|index| sheet.shown_at(line, index, header_line)).collect();
        let texts = cells.iter().map(|cell| cell.map_or("", |cell| cell.text.as_str()));
        let bytes: usize = texts.clone().map(str::len).sum();
        if bytes > ROW_BYTES_MAX {
            return Err(vec![limits::row_too_large(line, bytes)]);
        }
        budget.spend(bytes + width * FIELD_BYTES).map_err(|error| vec![file_error(&error)])?;
        let type_at = |index: usize| cells.get(index).copied().flatten().map(|cell| cell.kind);
        for index in text_columns.iter().filter(|index| !key_columns.contains(index)) {
            if type_at(*index) == Some(CellType::Date) {
                dates.add(line, *index);
            }
        }
        let row: StringRecord = texts.collect();
        table.push_row(line, &row, &text_columns, |index, text, suggested| {
            judge(type_at(index)?, text, key_columns.contains(&index), suggested)
        });
        mark_failed_formulas(&mut table, line, &cells, &text_columns);
        if table.records.len() > layout.limits.rows {
            return Err(vec![limits::too_many_rows(line, layout.limits.rows)]);
        }
    }
    table.assumed.extend(outside.describe("cell", "skipped right of the header"));
    table.assumed.extend(dates.describe("date", "read as YYYY-MM-DD"));
    Ok(table)
}

/// Marks the formulas without a result outside the text columns of the row that was just added.
fn mark_failed_formulas(
    table: &mut Table,
    line: u64,
    cells: &[Option<&Cell>],
    text_columns: &[usize],
) {
    let Some(record) = table.records.last_mut().filter(|record| record.line == line) else {
        return;
    };
    for (index, cell) in cells.iter().enumerate() {
        let failed = cell.filter(|it| matches!(it.kind, CellType::Error | CellType::Uncalculated));
        let damage = failed.and_then(|it| Some((index, judge(it.kind, &it.text, false, None)?)));
        if table.header.indexes.iter().all(|(_, read)| *read != index) {
            record.failed_formulas.extend(damage);
        } else if !text_columns.contains(&index) {
            record.damaged.extend(damage);
        }
    }
}

/// Decides whether a cell is damaged. Its type is better evidence than what its text suggests.
fn judge(
    kind: CellType,
    text: &str,
    is_key: bool,
    suggested: Option<DamagedCell>,
) -> Option<DamagedCell> {
    let damage = match kind {
        CellType::Text => {
            let is_literal = |it: &DamagedCell| {
                it.damage == Damage::ConvertedToDate || cell::is_rounded(text).is_some()
            };
            return suggested.filter(|it| !is_literal(it));
        }
        CellType::Date if is_key => Damage::ConvertedToDate,
        CellType::Date | CellType::Exact => return None,
        CellType::Rounded => Damage::Rounded,
        CellType::Error => Damage::FormulaError,
        CellType::Uncalculated => Damage::Uncalculated,
    };
    Some(DamagedCell { text: abbreviate(text), damage })
}

/// Counts cells for a note, and remembers the first.
#[derive(Default)]
struct Sighting {
    count: u64,
    first: Option<String>,
}

impl Sighting {
    fn add(&mut self, line: u64, index: usize) {
        self.count += 1;
        self.first.get_or_insert_with(|| cell_name(line, index));
    }

    fn describe(self, noun: &str, what: &str) -> Option<String> {
        let count = counted(self.count, noun);
        self.first.map(|first| format!("{count} {what}, starting with {first}"))
    }
}
