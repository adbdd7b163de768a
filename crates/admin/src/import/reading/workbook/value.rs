//! Converts the value of a cell to the text that a CSV file would have.

use calamine::{Data, ExcelDateTime};

/// Spreadsheets keep 15 significant digits, so from here on a whole number has lost some.
const ROUNDED_FROM: f64 = 1e15;
/// The serial number of 1 January 10000, the first day that spreadsheets cannot show.
const DATES_END: f64 = 2_958_466.0;
/// Maximum length of a number format, as in Excel.
const FORMAT_BYTES_MAX: usize = 255;

/// What a workbook says about a cell's value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CellType {
    Text,
    /// A boolean, or a number that the workbook holds in full.
    Exact,
    /// A number with more digits than the workbook keeps.
    Rounded,
    /// A date, a time or a duration.
    Date,
    /// The error value of a formula.
    Error,
    /// A formula whose result is not in the file.
    Uncalculated,
}

/// A cell that is not blank.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cell {
    pub text: String,
    pub kind: CellType,
}

impl Cell {
    /// Returns `None` for a blank value.
    pub(super) fn new(text: impl Into<String>, kind: CellType) -> Option<Self> {
        let text = text.into();
        (!text.trim().is_empty()).then_some(Self { text, kind })
    }

    pub(super) fn uncalculated() -> Self {
        Self { text: "=…".to_owned(), kind: CellType::Uncalculated }
    }

    /// Converts one of calamine's values. `format` is the cell's number format.
    pub(super) fn from_data(data: &Data, format: Option<&str>) -> Option<Self> {
        match data {
            Data::Empty => None,
            Data::String(text) => Self::new(text, CellType::Text),
            Data::Bool(value) => Self::new(value.to_string(), CellType::Exact),
            Data::Int(value) => Self::number(*value as f64, format),
            Data::Float(value) => Self::number(*value, format),
            Data::DateTime(value) => Self::new(date_text(value), CellType::Date),
            Data::DateTimeIso(text) | Data::DurationIso(text) => Self::iso_date(text),
            Data::Error(error) => Self::new(error.to_string(), CellType::Error),
        }
    }

    pub(super) fn iso_date(text: &str) -> Option<Self> {
        Self::new(text.trim_end_matches("T00:00:00"), CellType::Date)
    }

    /// A number with 15 significant digits, as spreadsheets show it, and without an exponent.
    pub(super) fn number(value: f64, format: Option<&str>) -> Option<Self> {
        let shown: f64 = format!("{value:.14e}").parse().unwrap_or(value);
        // Adding zero turns -0 into 0.
        let text = (shown + 0.0).to_string();
        if shown.abs() >= ROUNDED_FROM {
            return Self::new(text, CellType::Rounded);
        }
        let padded = format.and_then(|format| pad(&text, format));
        Self::new(padded.unwrap_or(text), CellType::Exact)
    }
}

fn date_text(value: &ExcelDateTime) -> String {
    let days = value.as_f64();
    if !(0.0..DATES_END).contains(&days) {
        return days.to_string();
    }
    if value.is_duration() || days < 1.0 {
        let seconds = (days * 86_400.0).round() as u64;
        return format!("{:02}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60);
    }

    let (year, month, day, hour, minute, second, _) = value.to_ymd_hms_milli();
    let date = format!("{year:04}-{month:02}-{day:02}");
    if (hour, minute, second) == (0, 0, 0) {
        return date;
    }
    format!("{date}T{hour:02}:{minute:02}:{second:02}")
}

/// Shows a whole number in a format that pads it with zeros, such as `00000` or `"S-"0000`. Such a
/// number is a code, and its zeros are part of it. Returns `None` for other numbers and formats.
fn pad(digits: &str, format: &str) -> Option<String> {
    if format.len() > FORMAT_BYTES_MAX || !format.contains("00") {
        return None;
    }

    let parts = parse_section(section_for(digits.parse().ok()?, format)?)?;
    let places = parts.iter().filter(|part| part.is_none()).count();
    if places < 2 {
        return None;
    }

    let padded = format!("{digits:0>places$}");
    // The first place takes the digits for which the format has no room.
    let mut width = padded.len() - places + 1;
    let mut rest = padded.chars();
    let mut text = String::new();
    for part in parts {
        match part {
            Some(literal) => text.push(literal),
            None => text.extend(rest.by_ref().take(std::mem::replace(&mut width, 1))),
        }
    }
    Some(text.trim().to_owned())
}

/// The section of a format that applies to a number that is not negative. Postal codes use a
/// condition: `[<=99999]00000;00000-0000`.
fn section_for(number: u64, format: &str) -> Option<&str> {
    let mut sections = format.split(';');
    let first = sections.next()?;
    let Some(condition) = first.strip_prefix("[<=") else { return Some(first) };
    let (bound, section) = condition.split_once(']')?;
    if number <= bound.parse::<u64>().ok()? { Some(section) } else { sections.next() }
}

/// The literal characters of a section, and `None` for each `0`. Fails on any other placeholder.
fn parse_section(section: &str) -> Option<Vec<Option<char>>> {
    let mut parts = Vec::new();
    let mut chars = section.chars();
    while let Some(c) = chars.next() {
        match c {
            '0' => parts.push(None),
            '"' => parts.extend(chars.by_ref().take_while(|c| *c != '"').map(Some)),
            '\\' => parts.push(Some(chars.next()?)),
            // Padding to the width of the next character.
            '_' | '*' => {
                chars.next();
            }
            // A colour or a locale.
            '[' => {
                chars.find(|c| *c == ']');
            }
            '-' | '+' | ' ' | '(' | ')' => parts.push(Some(c)),
            _ => return None,
        }
    }
    Some(parts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_read_as_they_are_shown_if_their_format_makes_them_codes() {
        for (value, format, expected) in [
            (42.0, "General", "42"),
            (-0.0, "0", "0"),
            (0.1 + 0.2, "General", "0.3"),
            (420_790_000_000.0, "0.00E+00", "420790000000"),
            (42.0, "00000", "00042"),
            (123_456.0, "0000", "123456"),
            (42.0, "\"s-\"000_ ;[Red]0", "s-042"),
            (2_134.0, "[<=99999]00000;00000\\-0000", "02134"),
            (21_340_001.0, "[<=99999]00000;00000\\-0000", "02134-0001"),
            (1_200.0, "#,##0.00", "1200"),
            (1.5, "000", "1.5"),
        ] {
            let cell = Cell::number(value, Some(format)).unwrap();
            assert_eq!((cell.text.as_str(), cell.kind), (expected, CellType::Exact), "{format}");
        }
        assert_eq!(Cell::number(1_234_567_890_123_456.0, None).unwrap().kind, CellType::Rounded);
    }
}
