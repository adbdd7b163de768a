//! Walks the records of an xls workbook ([MS-XLS]) for what calamine does not provide: the number
//! formats of cells, the hidden rows, and a bound on the memory that reading the file takes.
//!
//! [MS-XLS]: https://learn.microsoft.com/en-us/openspecs/office_file_formats/ms-xls/

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use super::{Budget, CELL_BYTES, WorkbookError, check_sheet_count, damaged};

const FORMULA: u16 = 0x0006;
const END_OF_SUBSTREAM: u16 = 0x000a;
const DEFINED_NAME: u16 = 0x0018;
const FILE_PASSWORD: u16 = 0x002f;
const CONTINUE: u16 = 0x003c;
const SHEET: u16 = 0x0085;
const COMPACT_NUMBERS: u16 = 0x00bd;
const CELL_FORMAT: u16 = 0x00e0;
const SHARED_STRINGS: u16 = 0x00fc;
const SHARED_STRING_CELL: u16 = 0x00fd;
const NUMBER: u16 = 0x0203;
const ROW: u16 = 0x0208;
const ARRAY_FORMULA: u16 = 0x0221;
const COMPACT_NUMBER: u16 = 0x027e;
const NUMBER_FORMAT: u16 = 0x041e;
const SHARED_FORMULA: u16 = 0x04bc;
const START_OF_SUBSTREAM: u16 = 0x0809;
/// A type that no reader knows.
const UNKNOWN: [u8; 2] = [0xff; 2];

/// The size of a record's type and length.
const HEADER_BYTES: usize = 4;
/// Where a formula's expression starts in its record, after its result.
const EXPRESSION_OFFSET: usize = 20;

/// Where a row's flags are in its record, and the flag that hides it.
const ROW_FLAGS_OFFSET: usize = 12;
const ROW_IS_HIDDEN: u16 = 0x20;

/// The number formats of a workbook's cells, and its hidden rows.
#[derive(Default)]
pub(super) struct Formats {
    /// The text of each custom number format.
    texts: HashMap<u16, String>,
    /// The number format of each cell format.
    of_cell_format: Vec<u16>,
    /// Where each sheet starts in the stream.
    sheet_offsets: Vec<usize>,
    /// The custom number format of a cell, by its sheet's offset, its line and its column.
    of_cell: HashMap<(usize, u64, usize), u16>,
    /// The hidden lines, by their sheet's offset.
    hidden: HashMap<usize, Vec<u64>>,
}

impl Formats {
    /// The custom number format of a cell, in the sheet with this index.
    pub fn get(&self, sheet: usize, line: u64, column: usize) -> Option<&str> {
        let id = self.of_cell.get(&(*self.sheet_offsets.get(sheet)?, line, column))?;
        self.texts.get(id).map(String::as_str)
    }

    /// The hidden lines of the sheet with this index.
    pub fn hidden_lines(&self, sheet: usize) -> &[u64] {
        let lines = self.sheet_offsets.get(sheet).and_then(|offset| self.hidden.get(offset));
        lines.map(Vec::as_slice).unwrap_or_default()
    }

    fn add_row(&mut self, sheet: usize, data: &[u8]) -> Option<()> {
        if word(data, ROW_FLAGS_OFFSET)? & ROW_IS_HIDDEN != 0 {
            self.hidden.entry(sheet).or_default().push(u64::from(word(data, 0)?) + 1);
        }
        Some(())
    }

    /// Records the format of a record's `nth` cell, which is at `offset` in the record.
    fn add_cell(&mut self, sheet: usize, data: &[u8], nth: usize, offset: usize) -> Option<()> {
        let id = *self.of_cell_format.get(usize::from(word(data, offset)?))?;
        let line = u64::from(word(data, 0)?) + 1;
        let column = usize::from(word(data, 2)?) + nth;
        if self.texts.contains_key(&id) {
            self.of_cell.insert((sheet, line, column), id);
        }
        Some(())
    }

    fn add_text(&mut self, data: &[u8]) -> Option<()> {
        let length = usize::from(word(data, 2)?);
        let chars = data.get(5..)?;
        let text = if data.get(4)? & 1 == 0 {
            chars.iter().take(length).map(|byte| char::from(*byte)).collect()
        } else {
            let units: Vec<u16> = (0..length).map_while(|at| word(chars, 2 * at)).collect();
            String::from_utf16_lossy(&units)
        };
        self.texts.insert(word(data, 0)?, text);
        Some(())
    }
}

/// Charges the budget for the copies of shared strings that calamine will make, and erases the
/// expressions of formulas, which it would expand to text. Their results stay.
pub(super) fn prepare(stream: &mut [u8], budget: &mut Budget) -> Result<Formats, WorkbookError> {
    let mut formats = Formats::default();
    let mut lengths = Vec::new();
    // The offsets of the top-level substreams, and of the current one.
    let mut starts = HashSet::new();
    let mut sheet = 0;
    let mut depth = 0_usize;

    let mut offset = 0;
    while let Some((kind, range)) = record_at(stream, offset) {
        let data = stream.get(range.clone()).unwrap_or_default();
        match kind {
            FILE_PASSWORD => return Err(WorkbookError::Encrypted),
            START_OF_SUBSTREAM => {
                if depth == 0 {
                    sheet = offset;
                    starts.insert(offset);
                }
                depth += 1;
            }
            END_OF_SUBSTREAM => depth = depth.saturating_sub(1),
            SHEET => formats.sheet_offsets.extend(double_word(data, 0)),
            CELL_FORMAT => formats.of_cell_format.extend(word(data, 2)),
            NUMBER_FORMAT => _ = formats.add_text(data),
            ROW => _ = formats.add_row(sheet, data),
            SHARED_STRINGS if !lengths.is_empty() => return Err(damaged("repeated string table")),
            SHARED_STRINGS => lengths = string_lengths(stream, &range),
            SHARED_STRING_CELL => {
                let length = double_word(data, 6).and_then(|index| lengths.get(index));
                budget.spend(2 * usize::from(length.copied().unwrap_or(u16::MAX)))?;
            }
            NUMBER | COMPACT_NUMBER | FORMULA => _ = formats.add_cell(sheet, data, 0, 4),
            COMPACT_NUMBERS => {
                let count = data.len().saturating_sub(6) / 6;
                budget.spend(count * CELL_BYTES / 2)?;
                for nth in 0..count {
                    formats.add_cell(sheet, data, nth, 4 + 6 * nth);
                }
            }
            _ => {}
        }

        erase_expression(stream, kind, &range);
        offset = range.end;
    }

    check_sheet_count(formats.sheet_offsets.len())?;
    // Sheets that overlap would be read once each, but charged only once in all.
    if !formats.sheet_offsets.iter().all(|offset| starts.remove(offset)) {
        return Err(damaged("a sheet is missing"));
    }
    Ok(formats)
}

fn erase_expression(stream: &mut [u8], kind: u16, data: &Range<usize>) {
    let header = data.start - HEADER_BYTES;
    if kind == FORMULA {
        stream.get_mut(data.start + EXPRESSION_OFFSET..data.end).unwrap_or_default().fill(0);
    } else if [SHARED_FORMULA, ARRAY_FORMULA, DEFINED_NAME].contains(&kind)
        && let Some(kind) = stream.get_mut(header..header + UNKNOWN.len())
    {
        kind.copy_from_slice(&UNKNOWN);
    }
}

/// The type of the record at an offset, and where its data is.
fn record_at(stream: &[u8], offset: usize) -> Option<(u16, Range<usize>)> {
    let start = offset + HEADER_BYTES;
    let end = start + usize::from(word(stream, offset + 2)?);
    (end <= stream.len()).then_some((word(stream, offset)?, start..end))
}

/// The length of each shared string, in characters.
fn string_lengths(stream: &[u8], first: &Range<usize>) -> Vec<u16> {
    // The table starts with two counts.
    let mut table = Continued { stream, at: (first.start + 8).min(first.end), end: first.end };
    std::iter::from_fn(|| table.skip_string()).collect()
}

/// A position in a record that may continue in further records.
struct Continued<'a> {
    stream: &'a [u8],
    at: usize,
    /// The end of the current record.
    end: usize,
}

impl Continued<'_> {
    /// Skips a string, and returns its length.
    fn skip_string(&mut self) -> Option<u16> {
        let length = self.number(2)?;
        let flags = self.number(1)?;
        let runs = if flags & 8 == 0 { 0 } else { self.number(2)? };
        let phonetic_bytes = if flags & 4 == 0 { 0 } else { self.number(4)? };

        let mut left = length;
        let mut width = 1 + (flags & 1);
        loop {
            let here = left.min((self.end - self.at) / width);
            self.at += here * width;
            left -= here;
            if left == 0 {
                break;
            }
            // Each continuation record repeats the width of the characters.
            self.at = self.end;
            width = 1 + (self.number(1)? & 1);
        }

        for _ in 0..4 * runs + phonetic_bytes {
            self.number(1)?;
        }
        u16::try_from(length).ok()
    }

    /// Reads a little-endian number.
    fn number(&mut self, bytes: usize) -> Option<usize> {
        let mut number = 0;
        for index in 0..bytes {
            while self.at == self.end {
                let (_, next) = record_at(self.stream, self.end).filter(|it| it.0 == CONTINUE)?;
                self.at = next.start;
                self.end = next.end;
            }
            number |= usize::from(*self.stream.get(self.at)?) << (8 * index);
            self.at += 1;
        }
        Some(number)
    }
}

fn word(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_le_bytes([*bytes.get(at)?, *bytes.get(at + 1)?]))
}

fn double_word(bytes: &[u8], at: usize) -> Option<usize> {
    Some(usize::from(word(bytes, at)?) | (usize::from(word(bytes, at + 2)?) << 16))
}
