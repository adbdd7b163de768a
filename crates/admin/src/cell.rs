//! Encodes CSV cells so that a spreadsheet neither executes nor alters them, and decodes cells as
//! spreadsheets and databases write them (AG-40). [`decode`] is the inverse of [`encode`].

use std::borrow::Cow;
use std::fmt;

use bailiwick_policy::name::abbreviate;
use encoding_rs::{Encoding, MACINTOSH, WINDOWS_1252};

/// Characters that start a formula, their full-width forms, and the apostrophe that escapes them.
const FORMULA_STARTS: [char; 11] = ['=', '+', '-', '@', '\t', '\r', '\'', '＝', '＋', '－', '＠'];
/// Characters at which a spreadsheet may split a row if it doesn't expect the file's delimiter.
const DELIMITERS: [char; 6] = [';', ',', '|', '\t', '\n', '\r'];
/// Databases' null markers.
const NULLS: [&str; 3] = ["\\N", "NULL", "(null)"];
/// Spreadsheets' error values.
const FORMULA_ERRORS: [&str; 7] =
    ["#NAME?", "#REF!", "#VALUE!", "#DIV/0!", "#NUM!", "#NULL!", "#N/A"];
const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
/// Maximum length of a date as spreadsheets write it, in bytes: `10-Dec-2026`.
const DATE_BYTES_MAX: usize = 11;
/// Number of digits up to which every spreadsheet shows a whole number in full.
const PLAIN_DIGITS_MAX: usize = 11;
/// Significant digits that spreadsheets keep. They replace the rest with zeros.
const SIGNIFICANT_DIGITS_MAX: usize = 15;

/// A kind of irreversible damage that a spreadsheet does to a cell.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Damage {
    #[error(
        "a long number that a spreadsheet has rounded: format the column as Text and enter the \
         value again"
    )]
    Rounded,
    #[error(
        "a date, probably a code that a spreadsheet has converted: format the column as Text and \
         enter the value again"
    )]
    ConvertedToDate,
    #[error(
        "a spreadsheet placeholder, not a value: enter the value with a leading apostrophe, or \
         widen the column"
    )]
    Placeholder,
    #[error(
        "text decoded with the wrong encoding: open the file as UTF-8 in the spreadsheet and \
         save it again"
    )]
    WrongEncoding,
    #[error(
        "text whose letters became `?` because the file's encoding lacks them: save the original \
         as CSV UTF-8, or import the workbook"
    )]
    LostLetters,
    #[error("the error value of a formula: correct the formula")]
    FormulaError,
    #[error(
        "a formula that was never calculated: open the workbook in a spreadsheet and save it again"
    )]
    Uncalculated,
}

/// A cell whose original text can't be recovered.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub struct DamagedCell {
    /// The cell's text, shortened and escaped for display.
    pub text: String,
    pub damage: Damage,
}

impl fmt::Display for DamagedCell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { text, damage } = self;
        match damage {
            Damage::Uncalculated => write!(f, "the cell has {damage}"),
            Damage::FormulaError => write!(f, "`{text}` is {damage}"),
            Damage::Rounded
            | Damage::ConvertedToDate
            | Damage::Placeholder
            | Damage::WrongEncoding
            | Damage::LostLetters => {
                write!(
                    f,
                    "`{text}` looks like {damage}; to use the text literally, write `'{text}`"
                )
            }
        }
    }
}

/// Encodes text for a cell. An apostrophe goes before text that a spreadsheet would execute or
/// alter, and before any formula inside it that another delimiter would turn into its own cell.
pub fn encode(text: &str) -> Cow<'_, str> {
    let (mut cell, mut at_start) = ("'".to_owned(), false);
    for c in text.chars() {
        if at_start && FORMULA_STARTS.contains(&c) {
            cell.push('\'');
        }
        cell.push(c);
        at_start = may_start_cell(c, at_start);
    }
    let is_plain = cell.len() == text.len() + 1 && !needs_escape(text);
    if is_plain { Cow::Borrowed(text) } else { Cow::Owned(cell) }
}

/// Decodes a cell. Returns `None` for a database's null marker.
pub fn decode(cell: &str) -> Result<Option<Cow<'_, str>>, DamagedCell> {
    let trimmed = cell.trim();
    if let Some(text) = cell.trim_start().strip_prefix('\'') {
        let plain = strip_inner_escapes(text);
        // Before digits an apostrophe marks text. Elsewhere it may be content: `'s-Hertogenbosch`.
        let is_escape = needs_escape(text)
            || plain != text
            || !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        return Ok(Some(if is_escape { plain.into() } else { trimmed.into() }));
    }
    if NULLS.contains(&trimmed) {
        return Ok(None);
    }
    match detect_damage(trimmed) {
        None => Ok(Some(trimmed.into())),
        Some(damage) => Err(DamagedCell { text: abbreviate(trimmed), damage }),
    }
}

/// Removes the apostrophes that [`encode`] inserts inside a text.
fn strip_inner_escapes(text: &str) -> String {
    let (mut plain, mut at_start) = (String::new(), false);
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        let is_escape =
            at_start && c == '\'' && chars.peek().is_some_and(|next| FORMULA_STARTS.contains(next));
        if !is_escape {
            plain.push(c);
        }
        at_start = may_start_cell(c, at_start);
    }
    plain
}

/// Whether a cell's text may start after this character: a delimiter, or a quote that follows one.
fn may_start_cell(c: char, at_start: bool) -> bool {
    DELIMITERS.contains(&c) || at_start && c == '"'
}

/// Joins values into one cell with the first separator. A value that contains any is quoted.
pub fn join<T: AsRef<str>>(parts: impl IntoIterator<Item = T>, separators: &[char]) -> String {
    let separator = separators.first().map(char::to_string).unwrap_or_default();
    let quoted = |part: T| {
        let part = part.as_ref();
        let plain = !part.contains(separators) && !part.starts_with('"') && part.trim() == part;
        if plain { part.to_owned() } else { format!("\"{}\"", part.replace('"', "\"\"")) }
    };
    parts.into_iter().map(quoted).collect::<Vec<_>>().join(&separator)
}

/// Splits a cell that [`join`] produced, skipping blank values.
pub fn split(cell: &str, separators: &[char]) -> Vec<String> {
    let (mut parts, mut rest) = (Vec::new(), cell.trim_start());
    while !rest.is_empty() {
        let quoted = rest.strip_prefix('"').and_then(|inner| {
            let end = closing_quote(inner)?;
            let after = inner.get(end + 1..)?.trim_start();
            (after.is_empty() || after.starts_with(separators))
                .then(|| (inner.get(..end).unwrap_or_default().replace("\"\"", "\""), after))
        });
        let (part, after) = quoted.unwrap_or_else(|| {
            let end = rest.find(separators).unwrap_or(rest.len());
            let (part, after) = rest.split_at(end);
            (part.trim().to_owned(), after)
        });
        if !part.is_empty() {
            parts.push(part);
        }
        rest = after.strip_prefix(separators).unwrap_or_default().trim_start();
    }
    parts
}

/// The offset of the closing quote. Doubled quotes are part of the text.
fn closing_quote(text: &str) -> Option<usize> {
    let mut quotes = text.match_indices('"').map(|(at, _)| at).peekable();
    while let Some(at) = quotes.next() {
        if quotes.next_if_eq(&(at + 1)).is_none() {
            return Some(at);
        }
    }
    None
}

/// Whether a spreadsheet would execute or alter the text, or an import would misread it.
fn needs_escape(text: &str) -> bool {
    text.starts_with(FORMULA_STARTS)
        || text.trim() != text
        || NULLS.contains(&text)
        || ["true", "false"].iter().any(|word| text.eq_ignore_ascii_case(word))
        || looks_numeric(text)
        || is_day_and_month(text)
        || detect_damage(text).is_some()
}

/// Whether a spreadsheet may reformat the text as a number, date or time: `0012`, `1e5`, `10-12`.
fn looks_numeric(text: &str) -> bool {
    let is_part = |c: char| {
        c.is_ascii_digit() || matches!(c, '.' | ',' | ':' | '/' | '-' | '+' | '%' | 'e' | 'E')
    };
    let is_plain = text.bytes().all(|b| b.is_ascii_digit())
        && text.len() <= PLAIN_DIGITS_MAX
        && (text == "0" || !text.starts_with('0'));
    text.contains(|c: char| c.is_ascii_digit()) && text.chars().all(is_part) && !is_plain
}

/// Whether a spreadsheet would convert the text to a date: `may-1`, `1 Sept`.
fn is_day_and_month(text: &str) -> bool {
    let letters: String =
        text.chars().filter(|c| c.is_alphabetic()).flat_map(char::to_lowercase).collect();
    let others = text.chars().filter(|c| !c.is_alphabetic());
    text.contains(|c: char| c.is_ascii_digit())
        && others.clone().all(|c| c.is_ascii_digit() || matches!(c, '-' | '/' | '.' | ' ' | ','))
        && letters.len() <= 9
        && letters.get(..3).is_some_and(|start| MONTHS.contains(&start))
}

fn detect_damage(cell: &str) -> Option<Damage> {
    if is_exponent(cell) || is_rounded(cell) == Some(true) {
        Some(Damage::Rounded)
    } else if cell.len() <= DATE_BYTES_MAX && is_date(cell) {
        Some(Damage::ConvertedToDate)
    } else if FORMULA_ERRORS.contains(&cell)
        || cell.starts_with("Err:5")
        || (cell.len() > 2 && cell.bytes().all(|b| b == b'#'))
    {
        Some(Damage::Placeholder)
    } else if cell.contains('\u{fffd}') || is_mojibake(cell) {
        Some(Damage::WrongEncoding)
    } else if has_lost_letters(cell) {
        Some(Damage::LostLetters)
    } else {
        None
    }
}

/// Whether question marks stand for letters, as in `????` and `Gda?sk`, and not for a URL's query.
fn has_lost_letters(text: &str) -> bool {
    let mut after_marks = text.split('?').skip(1);
    let is_in_word = after_marks.any(|rest| rest.starts_with(char::is_alphabetic));
    (text.contains("??") && !text.starts_with('/')) || (is_in_word && !text.contains(['/', '=']))
}

/// Whether the text is in scientific notation: `4.2E+11`.
fn is_exponent(text: &str) -> bool {
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
    let Some((number, power)) = text.strip_prefix('-').unwrap_or(text).split_once("E+") else {
        return false;
    };
    let (whole, fraction) = number.split_once(['.', ',']).unwrap_or((number, "0"));
    digits(whole) && digits(fraction) && digits(power)
}

/// Whether a spreadsheet may have rounded the number, as in `123456789012345000`. Returns `None`
/// if the text isn't a number long enough to be rounded.
pub fn is_rounded(text: &str) -> Option<bool> {
    let rest = text
        .get(SIGNIFICANT_DIGITS_MAX..)
        .filter(|rest| !rest.is_empty() && text.bytes().all(|b| b.is_ascii_digit()))?;
    Some(!text.starts_with('0') && rest.bytes().all(|b| b == b'0'))
}

/// Whether the text is a date as spreadsheets write it: `10-Dec`, `Dec-26`, `12/10/2026`.
fn is_date(text: &str) -> bool {
    let digits = |part: &str| part.len() <= 4 && part.bytes().all(|b| b.is_ascii_digit());
    let number = |part: &str, max: u32| {
        digits(part) && part.parse().is_ok_and(|n: u32| (1..=max).contains(&n))
    };
    let month = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_uppercase())
            && MONTHS.contains(&part.to_ascii_lowercase().as_str())
    };
    let parts: Vec<&str> = text.split(['-', '/', '.']).collect();
    match parts.as_slice() {
        [one, other] => {
            text.contains('-')
                && ((number(one, 31) && month(other))
                    || (month(one) && other.len() == 2 && number(other, 99)))
        }
        [day, name, year] if month(name) => {
            text.contains('-') && number(day, 31) && number(year, 9999)
        }
        [one, other, year] => {
            !text.contains('-')
                && number(one, 31)
                && number(other, 31)
                && year.len() == 4
                && number(year, 9999)
        }
        _ => false,
    }
}

/// Whether the text is UTF-8 decoded as Windows-1252 or Mac Roman: `MÃ¼ller`, `M√ºller`.
fn is_mojibake(text: &str) -> bool {
    let was_utf_8 = |encoding: &'static Encoding| {
        let (bytes, _, lossy) = encoding.encode(text);
        !lossy && std::str::from_utf8(&bytes).is_ok()
    };
    (text.contains(['Ã', 'Â', 'â']) && was_utf_8(WINDOWS_1252))
        || (text.contains(['√', '¬', '‚']) && was_utf_8(MACINTOSH))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn ag_31_no_cell_is_a_formula() {
        for formula in ["=HYPERLINK(\"http://x\")", "+1", "-1+2", "@SUM(A1)", "\t=1", "＝1+1", "'x"]
        {
            assert!(encode(formula).starts_with('\''), "{formula}");
        }
        // A spreadsheet may split the file at another delimiter.
        for (text, cell) in [
            ("Shop;=SUM(A1);x", "'Shop;'=SUM(A1);x"),
            ("a,\"+1", "'a,\"'+1"),
            ("a\n\t@x", "'a\n'\t'@x"),
            ("a|'x", "'a|''x"),
        ] {
            assert_eq!(encode(text), cell);
        }
        for plain in [
            "Hexham",
            "1158",
            "0",
            "north-7",
            "Route 66",
            "5\" pipe",
            "Marks & Co",
            "Mayfair",
            "a;b",
            "",
        ] {
            assert_eq!(encode(plain), plain);
        }
    }

    #[test]
    fn ag_40_what_a_spreadsheet_would_change_is_written_as_text() {
        let (figures, words) = (
            ["0012", "1.10", "1e5", "10-12", "10:30", "4006381333931", "4.2E+11"],
            ["may-1", "1 Sept", "TRUE", "NULL", "\\N", " x", "#REF!"],
        );
        for text in figures.into_iter().chain(words) {
            assert_eq!(encode(text), format!("'{text}"));
            assert_eq!(decode(&encode(text)), Ok(Some(text.into())));
        }
    }

    #[test]
    fn ag_40_damaged_cells_are_reported_with_a_fix() {
        for (cell, expected) in [
            ("4.2E+11", "a spreadsheet has rounded"),
            ("1,23457E+012", "format the column as Text"),
            ("123456789012345000", "a spreadsheet has rounded"),
            ("10-Dec", "a date"),
            ("Dec-26", "a date"),
            ("1-Mar-2026", "a date"),
            ("12/10/2026", "a date"),
            ("#NAME?", "placeholder, not a value"),
            ("########", "widen the column"),
            ("MÃ¼ller", "as UTF-8"),
            ("M√ºller", "as UTF-8"),
            ("M\u{fffd}ller", "as UTF-8"),
        ] {
            let message = decode(cell).expect_err(cell).to_string();
            assert!(
                message.contains(expected) && message.ends_with(&format!("write `'{cell}`")),
                "{message}"
            );
        }
        let codes = [
            "may-1",
            "2026-12-10",
            "1E5",
            "#12",
            "7/11",
            "1.2.3",
            "E+",
            "123456789012340",
            "1234567890123456",
        ];
        let names = ["Château", "São Paulo", "PÃO", "'s-Hertogenbosch", "'", "O'Neil", "Dec"];
        for own in codes.into_iter().chain(names) {
            assert_eq!(decode(own), Ok(Some(own.into())));
        }
        assert_eq!(
            (decode("\\N"), decode(" NULL "), decode("Null")),
            (Ok(None), Ok(None), Ok(Some("Null".into())))
        );
    }

    #[test]
    fn a_cell_holds_several_values() {
        assert_eq!(split("a; b ;;c", &[';']), ["a", "b", "c"]);
        assert_eq!(split("5\" pipe;\"x\"y", &[';']), ["5\" pipe", "\"x\"y"]);
        assert_eq!(join(["a;b", "c"], &[';']), "\"a;b\";c");
    }

    proptest! {
        #[test]
        fn ag_40_every_text_is_read_as_it_was_written(text in "[ -~\u{a0}-\u{17f}\\n]{0,12}|[0-9.eE+'-]{0,8}|[;,|\\t\\n\"'=a]{0,8}") {
            let cell = encode(&text);
            prop_assert_eq!(decode(&cell), Ok(Some(Cow::Borrowed(text.as_str()))));
        }

        #[test]
        fn ag_40_several_texts_are_read_as_they_were_written(parts in proptest::collection::vec("[ab;|\" ]{1,6}", 0..4)) {
            prop_assert_eq!(split(&join(&parts, &[';', '|']), &[';', '|']), parts);
        }
    }
}
