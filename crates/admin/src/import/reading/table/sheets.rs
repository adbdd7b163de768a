//! Reads a table from a workbook: chooses the sheet, and detects damaged cells by their types.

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
use crate::import::recognising::layout::{HiddenRows, Layout};
use crate::import::recognising::search::{Candidate, HeaderSearch};
use crate::import::recognising::wrong_file;

/// The columns that identify an object. A date in one of them is a code, such as `10-12`, that the
/// spreadsheet has converted.
const KEY_COLUMNS: [&str; 7] = ["code", "store", "zone", "concept", "parent", "id", "user"];

/// How many sheets a message lists.
const SHEETS_LISTED: usize = 20;

/// The memory that each cell of a record takes besides its text.
pub(super) const FIELD_BYTES: usize = 16;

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
            let sheet = abbreviate(&self.sheet);
            error.locate(&format!("sheet `{sheet}`{}", cell.unwrap_or_default()));
        }
    }
}

pub(super) fn read(
    bytes: &[u8],
    columns: &'static [Column],
    layout: &Layout,
) -> Result<Table, Vec<RowError>> {
    let mut budget = Budget::new(layout.limits.unpacked_bytes);
    let sheets = open(bytes, layout, &mut budget).map_err(|error| vec![error])?;

    let (sheet, candidate) = choose(&sheets, columns, layout).map_err(|error| vec![error])?;
    let mut origin = Origin { sheet: sheet.name.clone(), columns: Vec::new() };
    let mut table = match read_sheet(sheet, candidate, columns, layout, budget) {
        Ok(table) => table,
        Err(mut errors) => {
            origin.locate(&mut errors);
            suggest_other_sheets(&mut errors, &sheets, layout);
            return Err(errors);
        }
    };

    let read = table.header.indexes.iter().map(|(_, index)| *index);
    let indexes = read.chain(0..table.header.names.len());
    origin.columns = indexes.map(|index| (table.column_name(index), index)).collect();

    if sheets.len() > 1 {
        let others = list(sheets.iter().filter(|other| other.name != sheet.name));
        table.assumed.insert(0, format!("read sheet `{}`, not {others}", abbreviate(&sheet.name)));
    }
    Ok(Table { origin: Some(origin), ..table })
}

/// Returns all sheets, with the cells of the named one, or else of the visible ones.
pub(super) fn open(
    bytes: &[u8],
    layout: &Layout,
    budget: &mut Budget,
) -> Result<Vec<Sheet>, RowError> {
    let wanted = layout.sheet.as_deref().map(fold);
    let is_wanted = |name: &str, is_hidden: bool| match &wanted {
        Some(wanted) => fold(name) == *wanted,
        None => !is_hidden,
    };
    workbook::read(bytes, &is_wanted, budget).map_err(|error| unreadable(bytes, &error))
}

/// The texts of a line, up to its last value.
pub(super) fn record(sheet: &Sheet, line: u64) -> StringRecord {
    let mut row = StringRecord::new();
    for (index, cell) in sheet.row(line) {
        (row.len()..index).for_each(|_| row.push_field(""));
        row.push_field(&cell.text);
    }
    row
}

/// The error for a file that cannot be read as a workbook. Names its real format, if that is known.
fn unreadable(bytes: &[u8], error: &WorkbookError) -> RowError {
    let is_other_archive = matches!(error, WorkbookError::OtherArchive);
    let recognised = if is_other_archive { wrong_file::content(bytes) } else { None };
    recognised.unwrap_or_else(|| file_error(error))
}

/// Lists the sheets in the last error, unless the caller has chosen one or there is no other.
fn suggest_other_sheets(errors: &mut [RowError], sheets: &[Sheet], layout: &Layout) {
    if let Some(last) = errors.last_mut()
        && sheets.len() > 1
        && layout.sheet.is_none()
        && last.code != RowErrorCode::HiddenRows
    {
        let option = layout.syntax.name("sheet");
        last.message.push_str(&format!("; choose another sheet with `{option}`: {}", list(sheets)));
    }
}

pub(super) fn file_error(error: &WorkbookError) -> RowError {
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
    let found: Vec<(&Sheet, Candidate)> = sheets
        .iter()
        .filter_map(|sheet| Some((sheet, find_header(sheet, columns, layout)?)))
        .collect();

    let usable: Vec<&Sheet> = found
        .iter()
        .filter(|(sheet, candidate)| is_usable(sheet, candidate))
        .map(|(sheet, _)| *sheet)
        .collect();
    if usable.len() > 1 {
        return Err(sheet_error(format!(
            "several sheets have the required columns: choose one of {} with `{}`",
            list(usable),
            layout.syntax.name("sheet")
        )));
    }

    found
        .into_iter()
        .min_by_key(|(sheet, candidate)| (!is_usable(sheet, candidate), candidate.rank()))
        .ok_or_else(|| sheet_error(explain_no_header(sheets, layout)))
}

fn is_usable(sheet: &Sheet, candidate: &Candidate) -> bool {
    candidate.header.errors.is_empty() && sheet.last_line() > candidate.header.line
}

pub(super) fn explain_no_header(sheets: &[Sheet], layout: &Layout) -> String {
    let all = list(sheets);
    match layout.sheet.as_deref() {
        Some(name) if sheets.iter().any(|sheet| fold(&sheet.name) == fold(name)) => {
            format!("sheet `{}` is empty: the sheets are {all}", abbreviate(name))
        }
        Some(name) => format!("sheet `{}` not found: the sheets are {all}", abbreviate(name)),
        None if sheets.iter().any(|sheet| sheet.is_hidden) => format!(
            "every visible sheet is empty: to read a hidden one, name it with `{}`; the sheets are \
             {all}",
            layout.syntax.name("sheet")
        ),
        None => "the workbook is empty: expected a header row with column names".to_owned(),
    }
}

pub(super) fn sheet_error(message: String) -> RowError {
    RowError::new(1, "sheet", RowErrorCode::InvalidSheet, message)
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
        if !search.consider(line, &record(sheet, line)) {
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
    let header_line = table.header.line;
    let width = table.header.names.len();
    let text_columns = table.text_columns(columns);
    let key_columns: Vec<usize> = KEY_COLUMNS.iter().filter_map(|it| table.index_of(it)).collect();

    let mut outside = CellTally::default();
    let mut dates = CellTally::default();
    let mut hidden = Vec::new();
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

        let row: StringRecord = texts.collect();
        if sheet.hides(line) && !table.is_blank_where_read(&row) {
            hidden.push(line);
            if layout.hidden_rows != Some(HiddenRows::Read) {
                continue;
            }
        }

        let type_at = |index: usize| cells.get(index).copied().flatten().map(|cell| cell.kind);
        for index in text_columns.iter().filter(|index| !key_columns.contains(index)) {
            if type_at(*index) == Some(CellType::Date) {
                dates.add(line, *index);
            }
        }

        table.push_row(line, &row, &text_columns, |index, text, suggested| {
            find_damage(type_at(index)?, text, key_columns.contains(&index), suggested)
        });
        mark_failed_formulas(&mut table, line, &cells, &text_columns);
        if table.records.len() > layout.limits.rows {
            return Err(vec![limits::too_many_rows(line, layout.limits.rows)]);
        }
    }

    table.assumed.extend(check_hidden_rows(&hidden, layout).map_err(|error| vec![error])?);
    table.assumed.extend(outside.describe("cell", "skipped right of the header"));
    table.assumed.extend(dates.describe("date", "read as YYYY-MM-DD"));
    Ok(table)
}

/// Returns a note on what became of the hidden rows. Fails unless the caller has chosen that: a
/// filter may hide leavers, or only the rows that someone was not looking at.
pub(super) fn check_hidden_rows(
    lines: &[u64],
    layout: &Layout,
) -> Result<Option<String>, RowError> {
    let Some(&first) = lines.first() else { return Ok(None) };
    let rows = counted(lines.len() as u64, "hidden row");
    let option = |choice: HiddenRows| layout.syntax.option("hidden-rows", choice.name());

    let is_complete = layout.is_complete || layout.users.sync.is_some();
    let alternative = match layout.hidden_rows {
        Some(HiddenRows::Read) => return Ok(Some(format!("read {rows}"))),
        None | Some(HiddenRows::Skip) if is_complete => format!(
            "{} to take away what only they list, as if they were deleted",
            option(HiddenRows::Deleted)
        ),
        Some(HiddenRows::Skip | HiddenRows::Deleted) => return Ok(Some(format!("skipped {rows}"))),
        None => format!("{} to leave them out", option(HiddenRows::Skip)),
    };

    let message = format!(
        "the sheet has {rows}, starting with this one: use {} to import hidden and filtered rows, \
         or {alternative}",
        option(HiddenRows::Read)
    );
    Err(RowError::new(first, "row", RowErrorCode::HiddenRows, message))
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
        let damage =
            failed.and_then(|it| Some((index, find_damage(it.kind, &it.text, false, None)?)));
        if !table.header.reads(index) {
            record.failed_formulas.extend(damage);
        } else if !text_columns.contains(&index) {
            record.damaged.extend(damage);
        }
    }
}

/// Decides whether a cell is damaged. Its type is better evidence than what its text suggests.
fn find_damage(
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
struct CellTally {
    count: u64,
    first: Option<String>,
}

impl CellTally {
    fn add(&mut self, line: u64, index: usize) {
        self.count += 1;
        self.first.get_or_insert_with(|| cell_name(line, index));
    }

    fn describe(self, noun: &str, what: &str) -> Option<String> {
        let count = counted(self.count, noun);
        self.first.map(|first| format!("{count} {what}, starting with {first}"))
    }
}
