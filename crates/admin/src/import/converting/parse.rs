//! Parses a whole file into rows, collecting every error and note (AG-40).

use std::collections::{HashMap, HashSet};

use bailiwick_policy::impact::counted;
use bailiwick_policy::name::abbreviate;

use super::hours::{self, StoreHours};
use super::notes::{DefaultNote, Notes};
use super::parsed::{ParsedFile, Rows};
use super::places::{self, Places};
use super::rows::{Cells, Row, status};
use super::{labels, methods, openapi, openings};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::reading::table::{self, Record, Table};
use crate::import::recognising::columns::{ACTIVE, Column, END_DATE, GROUPS, PLACES, START_DATE};
use crate::import::recognising::idle_options;
use crate::import::recognising::kind::ImportKind;
use crate::import::recognising::layout::Layout;
use crate::import::recognising::providers::{self, FOREIGN};
use crate::import::spelling::have_same_letters;

/// The columns in which the rows of one user may differ, because they describe different jobs.
const JOB_COLUMNS: [&str; 5] = [GROUPS, PLACES, START_DATE, END_DATE, ACTIVE];

/// Parses a file without consulting the state.
pub fn parse(kind: ImportKind, bytes: &[u8], layout: &Layout) -> ParsedFile {
    match kind {
        ImportKind::Endpoints => parse_as(kind, bytes, layout, Rows::Endpoints),
        ImportKind::Zones => parse_as(kind, bytes, layout, Rows::Zones),
        ImportKind::Concepts => parse_as(kind, bytes, layout, Rows::Concepts),
        ImportKind::Stores => parse_as(kind, bytes, layout, Rows::Stores),
        ImportKind::Tills => parse_as(kind, bytes, layout, Rows::Tills),
        ImportKind::Allocations => parse_as(kind, bytes, layout, Rows::Allocations),
        ImportKind::Users => parse_as(kind, bytes, layout, Rows::Users),
        ImportKind::OpenApi => openapi::parse(bytes, layout),
    }
}

/// Sorts errors by line and column, and removes duplicates.
pub fn sort_errors(errors: &mut Vec<RowError>, kind: ImportKind) {
    let index = |error: &RowError| {
        kind.columns().iter().position(|c| c.name == error.column).unwrap_or(usize::MAX)
    };
    errors.sort_by_key(|error| (error.line, index(error)));
    errors.dedup();
}

fn parse_as<R: Row>(
    kind: ImportKind,
    bytes: &[u8],
    layout: &Layout,
    wrap: fn(Vec<R>) -> Rows,
) -> ParsedFile {
    let (mut table, errors) = match table::read(bytes, R::COLUMNS, layout) {
        Ok(table) => (table, Vec::new()),
        Err(errors) => (Table::default(), errors),
    };

    let rows_in_file = table.records.len();
    methods::expand(&mut table);
    if layout.places.code_from_name {
        places::derive_codes(&mut table);
    }

    let mut collector = Collector::new(errors);
    note_header(&mut collector.notes, &table, R::COLUMNS, layout);
    collector.errors.extend(table.header.check_unread_limits(R::COLUMNS, layout));

    let mut defaulted = HashSet::new();
    for record in &table.records {
        if is_example(&table, record) {
            let note = format!("line {}: skipped the template's example", record.line);
            collector.notes.assumed.push(note);
            continue;
        }
        let columns = table.defaults.iter().map(|(column, _)| *column);
        let blank = columns.filter(|column| table.default_for(record, column).is_some());
        defaulted.extend(blank.map(|column| (record.line, column)));
        collector.add(&table, record, layout);
    }

    collector.notes.rows -= (table.records.len() - rows_in_file) as u64;
    collector.notes.keys = collector.rows.len() as u64;
    collector.notes.lines_above_header = table.lines_above_header;
    collector.notes.nulls = table.nulls;
    collector.notes.unused_columns = table.unused_columns();

    let keys = collector.by_key.into_keys().collect();
    let mut file = ParsedFile {
        kind,
        labels: Vec::new(),
        openings: Vec::new(),
        hours: StoreHours::default(),
        places: Places::new(&table, layout.places),
        rows: wrap(collector.rows),
        lines: collector.lines,
        operations: Vec::new(),
        pruned: Vec::new(),
        sync: None,
        keys,
        errors: collector.errors,
        notes: collector.notes,
        defaulted,
        syntax: layout.syntax,
        origin: table.origin.clone(),
    };

    labels::read(&table, layout, &mut file);
    if let Rows::Stores(stores) = &file.rows {
        file.openings = openings::read(&table, stores, &file.lines, &mut file.errors);
        file.hours = hours::read(&table, stores, &file.lines, &mut file.errors, &mut file.notes);
    }
    file
}

/// Notes how the header was understood.
fn note_header(notes: &mut Notes, table: &Table, columns: &[Column], layout: &Layout) {
    let header = &table.header;
    notes.provider = header.provider;
    notes.hints = header.hints(columns, layout);
    notes.has_unread_staff_columns = !header.unread_staff_headers(columns, layout).is_empty();
    notes.has_unread_jobs = header.has_unread_jobs(columns, layout);
    notes.warnings = idle_options::warnings(header, layout);

    let read = header.indexes.iter().map(|(column, _)| *column);
    notes.columns = read.filter_map(|it| Some((it, header.name_of(it)?.to_owned()))).collect();
    for (column, value) in &table.defaults {
        notes.defaults.push(DefaultNote { column, value: value.clone(), rows: 0 });
    }

    notes.assumed.extend(table.assumed.iter().cloned());
    notes.assumed.extend(describe_skipped_rows(table));
    for (column, name) in &notes.columns {
        if header.is_from_staff_list(column) && layout.mapping(column).is_none() {
            notes.assumed.push(format!("`{}` is read as {column}", abbreviate(name)));
        }
    }
    notes.assumed.extend(describe_foreign_columns(table));
    notes.assumed.extend(describe_yes(table, layout));
}

fn describe_skipped_rows(table: &Table) -> Vec<String> {
    let mut lines = Vec::new();
    if table.repeated_headers > 0 {
        let rows = counted(table.repeated_headers, "repeated header");
        lines.push(format!("skipped {rows}"));
    }
    if table.blank_rows > 0 {
        let rows = counted(table.blank_rows, "row");
        lines.push(format!("skipped {rows} with values only in columns that are not read"));
    }
    lines
}

/// Explains why a provider's columns are not read although Bailiwick has columns of their names.
fn describe_foreign_columns(table: &Table) -> Vec<String> {
    let Some(provider) = table.header.provider else { return Vec::new() };
    let product = provider.product();

    let mut lines = Vec::new();
    for name in table.header.unused() {
        if FOREIGN.iter().any(|foreign| providers::is_named(name, foreign)) {
            let name = abbreviate(name);
            lines.push(format!(
                "`{name}` is not read, because it means something else in {product}"
            ));
        }
    }
    lines
}

/// Describes how a yes is read under a status header that could mean either.
fn describe_yes(table: &Table, layout: &Layout) -> Option<String> {
    let name = table.header.name_of(ACTIVE)?;
    let meaning = if status::is_negated(name) {
        "suspended"
    } else if layout.mapping(ACTIVE).is_some() && !have_same_letters(name, ACTIVE) {
        "active"
    } else {
        return None;
    };
    Some(format!("a yes under `{}` means {meaning}", abbreviate(name)))
}

/// Whether a row is the example that Entra ID's templates have below their header.
fn is_example(table: &Table, record: &Record) -> bool {
    let is_template = table.header.name_of("email").is_some_and(|name| name.contains('['));
    is_template && record.cells.get(0).is_some_and(|cell| cell.starts_with("Example:"))
}

/// Collects the rows of a file and detects duplicate keys.
struct Collector<'a, R> {
    rows: Vec<R>,
    lines: Vec<u64>,
    by_key: HashMap<String, FirstRow<'a>>,
    raw_keys: HashSet<Vec<&'a str>>,
    errors: Vec<RowError>,
    notes: Notes,
}

/// The first row with a key.
#[derive(Clone, Copy)]
struct FirstRow<'a> {
    record: &'a Record,
    /// Its index among the valid rows; `None` if it is invalid.
    row: Option<usize>,
}

impl<'a, R: Row> Collector<'a, R> {
    fn new(errors: Vec<RowError>) -> Self {
        Self {
            rows: Vec::new(),
            lines: Vec::new(),
            by_key: HashMap::new(),
            raw_keys: HashSet::new(),
            errors,
            notes: Notes::default(),
        }
    }

    fn add(&mut self, table: &'a Table, record: &'a Record, layout: &Layout) {
        self.notes.rows += 1;
        let mut cells = Cells::new(table, record, layout);
        let read = R::read(&mut cells).filter(|_| cells.errors.is_empty());
        // The errors of the cells quote them, so report only the number of cells.
        if read.is_none() && table.may_expose_password(record) {
            return self.errors.push(wrong_cell_count(table, record));
        }

        self.notes.collapsed += cells.collapsed;
        if let Some(row) = &read {
            row.note(&mut self.notes);
        }

        let is_exact = !self.raw_keys.insert(cell_texts(table, record, R::KEY));
        let Some(key) = R::key(&cells) else { return self.errors.append(&mut cells.errors) };
        match self.by_key.get(&key).copied() {
            None => self.add_first(key, record, read),
            Some(first) => {
                let differing = self.find_conflicts(table, first, record, read.as_ref());
                if differing.is_empty() {
                    self.add_repeat(first, read, is_exact);
                } else {
                    let line = first.record.line;
                    let what = differing.join(", ");
                    let message = format!("duplicate `{key}`: line {line} has a different {what}");
                    cells.report(R::KEY_COLUMN, RowErrorCode::ConflictingRows, message);
                }
            }
        }
        self.errors.append(&mut cells.errors);
    }

    /// Adds the first record with a key. `row` is `None` if the record is invalid.
    fn add_first(&mut self, key: String, record: &'a Record, row: Option<R>) {
        let index = row.is_some().then_some(self.rows.len());
        if let Some(row) = row {
            self.rows.push(row);
            self.lines.push(record.line);
        }
        self.by_key.insert(key, FirstRow { record, row: index });
    }

    /// Merges a row into the first one with its key, or else counts it as a duplicate. `is_exact`
    /// says whether its key was already seen with the same spelling.
    fn add_repeat(&mut self, first: FirstRow<'_>, row: Option<R>, is_exact: bool) {
        let earlier = first.row.and_then(|index| self.rows.get_mut(index));
        if earlier.zip(row).is_some_and(|(earlier, later)| earlier.merge(later)) {
            self.notes.merged += 1;
        } else {
            self.notes.repeats += 1;
            self.notes.repeats_exact += u64::from(is_exact);
        }
    }

    /// The columns in which a record contradicts the first one with its key.
    fn find_conflicts(
        &self,
        table: &Table,
        first: FirstRow<'_>,
        record: &Record,
        row: Option<&R>,
    ) -> Vec<&'static str> {
        let earlier = first.row.and_then(|index| self.rows.get(index));
        if let (Some(earlier), Some(later)) = (earlier, row) {
            return earlier.conflicts_with(later);
        }

        // One of the rows is invalid, so only their text can be compared.
        R::COLUMNS
            .iter()
            .map(|column| column.name)
            .filter(|name| !JOB_COLUMNS.contains(name) && !R::KEY.contains(name))
            .filter(|name| table.cell(first.record, name) != table.cell(record, name))
            .collect()
    }
}

fn cell_texts<'a>(table: &'a Table, record: &'a Record, columns: &[&str]) -> Vec<&'a str> {
    columns.iter().map(|column| table.cell(record, column)).collect()
}

fn wrong_cell_count(table: &Table, record: &Record) -> RowError {
    let message = format!(
        "the row has {}, but the header has {}: add the missing cells, or quote those that contain \
         the delimiter",
        counted(record.cells.len() as u64, "column"),
        table.header.names.len()
    );
    RowError::new(record.line, "row", RowErrorCode::WrongCellCount, message)
}

#[cfg(test)]
mod tests;
