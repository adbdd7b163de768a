//! Reads a file of rows: columns by name, records by line (AG-40). Pure. This module finds faults of the file itself: no
//! header, a missing column, a cell that a spreadsheet has altered. `rows` checks the content of cells.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bailiwick_policy::name::shown;
use csv::{ReaderBuilder, StringRecord};
use serde::Serialize;

use super::text::{self, Lines};
use crate::cell;
use crate::cli::args::Layout;
use crate::parse::Mapping;

/// The separators that are tried if neither the caller nor the file names one.
const DELIMITERS: [u8; 4] = [b',', b';', b'\t', b'|'];
/// Number of rows in which the header is searched for, because programs write titles and dates above it.
const HEAD_ROWS: usize = 20;

/// A fault in a file, and its place.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
pub struct Fault {
    /// The line on which the row begins, from 1, as an editor counts.
    pub line: u64,
    /// The column, by its name in Bailiwick if it has one.
    pub column: String,
    /// What is wrong and what would be right.
    pub cause: String,
}

impl Fault {
    /// Creates a fault.
    pub fn new(line: u64, column: impl Into<String>, cause: impl Into<String>) -> Self {
        Self { line, column: column.into(), cause: cause.into() }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: {}", self.line, self.column, self.cause)
    }
}

/// A column that Bailiwick reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Column {
    /// Its name in Bailiwick.
    pub name: &'static str,
    /// Whether a file must have it.
    pub needed: bool,
    /// Another column that can replace it.
    pub instead: Option<&'static str>,
    /// Another heading that it can have.
    pub also: Option<&'static str>,
    /// Whether its cells are numbers. A spreadsheet can't spoil these by its own format.
    pub number: bool,
}

impl Column {
    /// A column that a file must have.
    pub const fn needed(name: &'static str) -> Self {
        Self { name, needed: true, instead: None, also: None, number: false }
    }

    /// A column that a file can have.
    pub const fn optional(name: &'static str) -> Self {
        Self { needed: false, ..Self::needed(name) }
    }

    /// A column of numbers that a file can have.
    pub const fn number(name: &'static str) -> Self {
        Self { number: true, ..Self::optional(name) }
    }
}

/// A row of the file.
#[derive(Clone, Debug)]
pub struct Record {
    /// The line on which it begins, from 1.
    pub line: u64,
    /// The cells, with what a spreadsheet added to them removed.
    pub cells: StringRecord,
    /// The cells that a spreadsheet has spoilt, and why they can't be read.
    pub spoilt: Vec<(usize, String)>,
}

/// The content of a file.
#[derive(Clone, Debug, Default)]
pub struct Table {
    /// The header as the file has it.
    pub header: Vec<String>,
    /// The places of the columns that Bailiwick reads.
    places: Vec<(&'static str, usize)>,
    /// The rows.
    pub records: Vec<Record>,
    /// The lines above the header, which aren't read.
    pub above: u64,
    /// The number of cells with a database's sign for a missing value.
    pub nulls: u64,
}

impl Table {
    /// The place of a column; none if the file doesn't have it.
    pub fn place(&self, column: &str) -> Option<usize> {
        self.places.iter().find(|(name, _)| *name == column).map(|(_, place)| *place)
    }

    /// The text of a cell; blank if there is none.
    pub fn cell<'a>(&self, record: &'a Record, column: &str) -> &'a str {
        self.place(column).and_then(|place| record.cells.get(place)).unwrap_or_default()
    }

    /// The name of the column at a place: Bailiwick's name, or else the file's.
    pub fn word(&self, place: usize) -> String {
        match self.places.iter().find(|(_, p)| *p == place) {
            Some((name, _)) => (*name).to_owned(),
            None => {
                self.header.get(place).cloned().unwrap_or_else(|| format!("column {}", place + 1))
            }
        }
    }

    /// Columns of the file that aren't read.
    pub fn unread(&self) -> Vec<String> {
        let is_read = |place: usize| self.places.iter().any(|(_, read)| *read == place);
        let named = self
            .header
            .iter()
            .enumerate()
            .filter(|(place, name)| !name.is_empty() && !is_read(*place));
        named.map(|(_, name)| name.clone()).collect()
    }

    /// Adds a row. `texts` has the places of columns that contain texts, and `exact` those of columns that no spreadsheet has rounded.
    fn take(&mut self, line: u64, row: &StringRecord, texts: &[usize], exact: &BTreeSet<usize>) {
        let mut spoilt = Vec::new();
        let mut cells = StringRecord::new();
        for (place, cell) in row.iter().enumerate() {
            if !texts.contains(&place) {
                cells.push_field(cell.trim());
                continue;
            }
            match cell::decode(cell) {
                // Line ends within a cell are those of the program that wrote the file, so they are normalised.
                Ok(Some(text)) if text.contains('\r') => {
                    cells.push_field(&text.replace("\r\n", "\n").replace('\r', "\n"))
                }
                Ok(Some(text)) => cells.push_field(&text),
                Ok(None) => {
                    self.nulls += 1;
                    cells.push_field("");
                }
                Err(_) if exact.contains(&place) && cell::is_rounded(cell.trim()).is_some() => {
                    cells.push_field(cell.trim())
                }
                Err(why) => {
                    spoilt.push((place, why.to_string()));
                    cells.push_field("");
                }
            }
        }
        self.records.push(Record { line, cells, spoilt });
    }
}

/// Reads a file. If its header has faults, no row is read, since every one would be wrong.
pub fn read(
    bytes: &[u8],
    columns: &'static [Column],
    layout: &Layout,
) -> Result<Table, Vec<Fault>> {
    let whole = text::decoded(bytes, layout.encoding).map_err(|fault| vec![fault])?;
    let (named, text) = text::named_separator(&whole);
    let first_line = if named.is_some() { 2 } else { 1 };
    let delimiters = layout.delimiter.or(named).map_or(DELIMITERS.to_vec(), |one| vec![one]);
    let heads = delimiters
        .into_iter()
        .filter_map(|delimiter| Head::find(text, delimiter, first_line, columns, &layout.maps));
    let Some(head) = heads.min_by_key(|head| head.faults.len()) else {
        return Err(vec![Fault::new(
            1,
            "header",
            "the file is empty: its first line names the columns",
        )]);
    };
    let text = text::quotes(text, head.delimiter, first_line).map_err(|fault| vec![fault])?;
    if !head.faults.is_empty() {
        return Err(head.faults);
    }
    let mut table = Table {
        header: head.names,
        places: head.places,
        above: head.line - first_line,
        ..Table::default()
    };
    let texts: Vec<usize> = columns
        .iter()
        .filter(|column| !column.number)
        .filter_map(|column| table.place(column.name))
        .collect();
    // One in ten codes of 16 digits ends in a zero. Where most do, a spreadsheet has rounded them.
    let mut intact = BTreeMap::<usize, i64>::new();
    rows(&text, head.delimiter, first_line, |_, row| {
        for (place, is_rounded) in row
            .iter()
            .enumerate()
            .filter_map(|(place, cell)| Some((place, cell::is_rounded(cell.trim())?)))
        {
            *intact.entry(place).or_default() += if is_rounded { -1 } else { 1 };
        }
        true
    });
    let exact: BTreeSet<usize> =
        intact.into_iter().filter(|(_, more)| *more >= 0).map(|(place, _)| place).collect();
    rows(&text, head.delimiter, first_line, |line, row| {
        if line > head.line && row.iter().any(|cell| !cell.trim().is_empty()) {
            table.take(line, row, &texts, &exact);
        }
        true
    });
    Ok(table)
}

/// Calls `each` with the line and the cells of each row, until it returns false. Blank lines are skipped.
fn rows(
    text: &str,
    delimiter: u8,
    first_line: u64,
    mut each: impl FnMut(u64, &StringRecord) -> bool,
) {
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(delimiter)
        .from_reader(text.as_bytes());
    let (mut lines, mut row) = (Lines::new(text, first_line), StringRecord::new());
    // Reading from memory fails only for text that isn't UTF-8, and this text is.
    while reader.read_record(&mut row).is_ok_and(|more| more) {
        let start = row.position().map_or(0, csv::Position::byte);
        if !each(lines.of(usize::try_from(start).unwrap_or(usize::MAX)), &row) {
            return;
        }
    }
}

/// The row with the names of the columns.
struct Head {
    delimiter: u8,
    line: u64,
    names: Vec<String>,
    places: Vec<(&'static str, usize)>,
    faults: Vec<Fault>,
}

impl Head {
    /// The first row that has all columns, or else the one that lacks the fewest. None if there is no row.
    fn find(
        text: &str,
        delimiter: u8,
        first_line: u64,
        columns: &'static [Column],
        maps: &[Mapping],
    ) -> Option<Self> {
        let (mut best, mut seen): (Option<Self>, usize) = (None, 0);
        rows(text, delimiter, first_line, |line, row| {
            let mut names: Vec<String> = row.iter().map(|name| name.trim().to_owned()).collect();
            names.truncate(
                names.iter().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1),
            );
            if names.iter().any(|name| name.contains(char::is_alphanumeric)) {
                let (places, faults) = places(&names, columns, maps, line);
                if best.as_ref().is_none_or(|best| faults.len() < best.faults.len()) {
                    best = Some(Self { delimiter, line, names, places, faults });
                }
                seen += 1;
            }
            seen < HEAD_ROWS && best.as_ref().is_none_or(|best| !best.faults.is_empty())
        });
        best
    }
}

fn places(
    header: &[String],
    columns: &'static [Column],
    maps: &[Mapping],
    line: u64,
) -> (Vec<(&'static str, usize)>, Vec<Fault>) {
    let (mut places, mut faults) = (Vec::new(), Vec::new());
    for column in columns {
        let theirs = maps
            .iter()
            .find(|m| m.ours.eq_ignore_ascii_case(column.name))
            .map(|m| m.theirs.as_str());
        let mut found = headed(header, theirs.unwrap_or(column.name));
        if let (None, true, Some(also)) = (theirs, found.is_empty(), column.also) {
            found = headed(header, also);
        }
        match (found.as_slice(), theirs) {
            ([place], _) => places.push((column.name, *place)),
            ([], None)
                if !column.needed
                    || column.instead.is_some_and(|other| !headed(header, other).is_empty()) => {}
            ([], None) => {
                let cause = format!(
                    "there is no such column: name it by --map {}=THEIRS; {}",
                    column.name,
                    has(header)
                );
                faults.push(Fault::new(line, column.name, cause));
            }
            ([], Some(theirs)) => {
                let cause = format!("there is no column `{}`; {}", shown(theirs), has(header));
                faults.push(Fault::new(line, column.name, cause));
            }
            ([..], _) => {
                faults.push(Fault::new(
                    line,
                    column.name,
                    format!("`{}` heads several columns", shown(theirs.unwrap_or(column.name))),
                ));
            }
        }
    }
    (places, faults)
}

/// The places of the columns with a name: an exact match, or else one by letters and digits alone (`Time zone` is
/// `time_zone`).
fn headed(header: &[String], wanted: &str) -> Vec<usize> {
    let at = |is: &dyn Fn(&str) -> bool| {
        header
            .iter()
            .enumerate()
            .filter(|(_, name)| is(name))
            .map(|(place, _)| place)
            .collect::<Vec<_>>()
    };
    let letters = |name: &str| {
        name.chars()
            .filter(|c| c.is_alphanumeric())
            .flat_map(char::to_lowercase)
            .collect::<String>()
    };
    let exact = at(&|name| name == wanted);
    let wanted = letters(wanted);
    if exact.is_empty() && !wanted.is_empty() { at(&|name| letters(name) == wanted) } else { exact }
}

fn has(header: &[String]) -> String {
    let names: Vec<String> =
        header.iter().take(20).map(|name| format!("`{}`", shown(name))).collect();
    let text = format!("the file has {}", names.join(", "));
    match header {
        [only] if only.contains([';', '\t', '|', ',']) => {
            let divided =
                "a spreadsheet that opens a file so divides what `export --delimiter ';'` writes";
            format!("{text}, all in one cell: is another --delimiter meant? {divided}")
        }
        _several => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLUMNS: &[Column] =
        &[Column::needed("code"), Column::needed("name"), Column::optional("time_zone")];

    fn with(maps: &[(&str, &str)]) -> Layout {
        let map = |(ours, theirs): &(&str, &str)| Mapping {
            ours: (*ours).to_owned(),
            theirs: (*theirs).to_owned(),
        };
        Layout { maps: maps.iter().map(map).collect(), ..Layout::default() }
    }

    fn lines(text: &str) -> Vec<u64> {
        read(text.as_bytes(), COLUMNS, &with(&[]))
            .map(|t| t.records.iter().map(|r| r.line).collect())
            .unwrap_or_default()
    }

    fn faults(text: &str, maps: &[(&str, &str)]) -> Vec<String> {
        read(text.as_bytes(), COLUMNS, &with(maps))
            .err()
            .unwrap_or_default()
            .iter()
            .map(Fault::to_string)
            .collect()
    }

    #[test]
    fn ag_40_lines_are_those_of_an_editor() {
        assert_eq!(lines("code,name\na,A\nb,B\n"), [2, 3]);
        assert_eq!(lines("\u{feff}code,name\r\na,A\r\nb,B"), [2, 3]);
        assert_eq!(lines("code,name\n\n\na,A\n\nb,B\n"), [4, 6]);
        assert_eq!(lines("code,name\r\n\r\na,\"two\r\nlines\"\r\nb,B\r\n"), [3, 5]);
        assert_eq!(lines("code,name\r\ra,A\rb,B\r"), [3, 4]);
        assert_eq!(lines("sep=;\ncode;name\n;\n  \na;A\r\n\r\nb;B"), [5, 7]);
    }

    #[test]
    fn what_a_header_lacks_is_said_with_the_remedy() {
        assert_eq!(
            faults("store_id,name\n1,A\n", &[]),
            [
                "1: code: there is no such column: name it by --map code=THEIRS; the file has `store_id`, `name`"
            ]
        );
        assert_eq!(
            faults("store_id,name\n1,A\n", &[("code", "id")]),
            ["1: code: there is no column `id`; the file has `store_id`, `name`"]
        );
        for blank in ["", "\n\n", ",,\n"] {
            assert_eq!(
                faults(blank, &[]),
                ["1: header: the file is empty: its first line names the columns"]
            );
        }
        assert_eq!(faults("code,name,code\n", &[]), ["1: code: `code` heads several columns"]);
        // As a spreadsheet saves what it has opened in one column.
        assert!(
            faults("\"code,name\"\n\"a,A\"\n", &[])
                .iter()
                .all(|told| told.contains("all in one cell"))
        );
    }

    #[test]
    fn ag_40_the_header_says_what_separates_the_columns_and_may_stand_below_a_title() {
        let files = [
            "code,name,time_zone\na,A,UTC\n",
            "Code;\"Name\";Time zone\r\na;A;UTC\r\n",
            "CODE\tNAME\tTime\u{a0}Zone\t\t\na\tA\tUTC\n",
            "name|TIME-ZONE|code\nA|UTC|a\n",
            "sep=;\r\nCode;Name;timeZone\r\na;A;UTC\r\n",
            "Stores of the north\nas of 17 December, by Ada\n\ncode,name,time_zone\na,A,UTC\n",
            "code, name, time_zone\na, \"A\", \"UTC\"\n,,\n",
        ];
        for file in files {
            let table = read(file.as_bytes(), COLUMNS, &with(&[])).expect(file);
            let cells: Vec<[&str; 3]> = table
                .records
                .iter()
                .map(|row| ["code", "name", "time_zone"].map(|column| table.cell(row, column)))
                .collect();
            assert_eq!(
                (cells, table.above),
                (vec![["a", "A", "UTC"]], if file.starts_with("Stores") { 3 } else { 0 }),
                "{file}"
            );
        }
    }

    #[test]
    fn ag_40_a_quote_that_is_never_closed_is_a_fault_at_its_line_and_swallows_nothing() {
        let told = faults("code,name\nnorth-40,\"erp:40140\nnorth-41,Berwick\n", &[]);
        assert_eq!(
            told,
            [
                "2: quote: a quote opens here and is never closed: what follows would be read as one cell"
            ]
        );
    }

    #[test]
    fn columns_are_found_by_name_and_those_not_read_are_told() {
        let table = read(b"NAME, Code ,other\nA,a,x\n", COLUMNS, &with(&[])).expect("readable");
        assert_eq!(
            (table.place("code"), table.place("name"), table.place("time_zone")),
            (Some(1), Some(0), None)
        );
        assert_eq!(
            (table.word(1), table.word(2), table.word(9)),
            ("code".to_owned(), "other".to_owned(), "column 10".to_owned())
        );
        assert_eq!(table.unread(), ["other"]);
    }
}
