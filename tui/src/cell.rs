//! Cells of CSV files (AG-40). [`written`] writes them so that a spreadsheet doesn't change them, and [`read`] reads them as
//! spreadsheets and databases write them. [`read`] restores whatever [`written`] gives.

use std::borrow::Cow;

use bailiwick_policy::name::shown;
use bailiwick_policy::query::Item;
use bailiwick_policy::state::Via;
use encoding_rs::{Encoding, MACINTOSH, WINDOWS_1252};

/// The word for a store that has an access group of its own.
pub const EXPLICIT: &str = "explicit";
/// The word for a store that inherits the default.
pub const DEFAULT: &str = "default";
/// Characters that begin a formula in a spreadsheet, full-width ones too, and the apostrophe that prevents this.
const FORMULA_STARTS: [char; 11] = ['=', '+', '-', '@', '\t', '\r', '\'', '＝', '＋', '－', '＠'];
/// Characters behind which another cell begins in a spreadsheet that expects other separators than the file has.
const CELL_ENDS: [char; 6] = [';', ',', '|', '\t', '\n', '\r'];
/// What databases write for a missing value.
const NULLS: [&str; 3] = ["\\N", "NULL", "(null)"];
/// What spreadsheets show for a formula that failed.
const FAILED_FORMULAS: [&str; 7] =
    ["#NAME?", "#REF!", "#VALUE!", "#DIV/0!", "#NUM!", "#NULL!", "#N/A"];
const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
/// Maximum length of a date as spreadsheets write it, in bytes: `10-Dec-2026`.
const DATE_BYTES_MAX: usize = 11;
/// Number of digits up to which every spreadsheet shows a whole number in full.
const PLAIN_DIGITS_MAX: usize = 11;
/// Number of digits that spreadsheets keep of a number. They write zeros for those that follow.
const KEPT_DIGITS_MAX: usize = 15;

/// Encodes a text for a cell. Puts an apostrophe before it if a spreadsheet would run or change the text, and before each
/// formula within it that another separator would make a cell of its own.
pub fn written(text: &str) -> Cow<'_, str> {
    let (mut cell, mut begins) = ("'".to_owned(), false);
    for c in text.chars() {
        if begins && FORMULA_STARTS.contains(&c) {
            cell.push('\'');
        }
        cell.push(c);
        begins = is_cell_start(c, begins);
    }
    let is_plain = cell.len() == text.len() + 1 && !is_at_risk(text);
    if is_plain { Cow::Borrowed(text) } else { Cow::Owned(cell) }
}

/// Takes off the apostrophes that [`written`] puts within a text.
fn without_inner(text: &str) -> String {
    let (mut plain, mut begins) = (String::new(), false);
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        let is_added =
            begins && c == '\'' && chars.peek().is_some_and(|next| FORMULA_STARTS.contains(next));
        if !is_added {
            plain.push(c);
        }
        begins = is_cell_start(c, begins);
    }
    plain
}

/// Whether a cell may begin behind a character. It may have a quote before its text.
fn is_cell_start(c: char, begins: bool) -> bool {
    CELL_ENDS.contains(&c) || begins && c == '"'
}

/// Decodes a cell. Returns none for a missing value, as databases write it. Fails if a spreadsheet has changed the text
/// beyond recovery.
pub fn read(cell: &str) -> Result<Option<Cow<'_, str>>, String> {
    let (whole, cell) = (cell.trim_start(), cell.trim());
    match whole.strip_prefix('\'') {
        Some(text) => {
            let plain = without_inner(text);
            // Before a number it says that this is text. Any other belongs to the text: `'s-Hertogenbosch`.
            let is_mark = is_at_risk(text)
                || plain != text
                || !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
            return Ok(Some(if is_mark { plain.into() } else { cell.into() }));
        }
        None if NULLS.contains(&cell) => return Ok(None),
        None => {}
    }
    match altered(cell) {
        None => Ok(Some(cell.into())),
        Some(why) => {
            let shown = shown(cell);
            Err(format!("`{shown}` is {why}; if it is the text itself, write `'{shown}`"))
        }
    }
}

/// The access group of a store as it is exported, and where the store has it from. While break-glass runs, this is the group
/// that the store gets back afterwards.
pub fn allocation(item: &Item) -> (Option<String>, &'static str) {
    match item {
        Item::Store { over: Some(over), .. } => match &over.before {
            Some((group, _)) => (Some(group.to_string()), EXPLICIT),
            None => (None, DEFAULT),
        },
        // Whoever sees no groups knows a store's own one by its id.
        Item::Store { store, group: None, .. } if store.group.is_some() => {
            (store.group.as_ref().map(ToString::to_string), EXPLICIT)
        }
        Item::Store { group, via, .. } => {
            let from = match via {
                Some(Via::Explicit) => EXPLICIT,
                Some(Via::Default) => DEFAULT,
                None => "",
            };
            (group.as_ref().map(|(_, name)| name.to_string()), from)
        }
        _no_store => (None, ""),
    }
}

/// Joins several texts in one cell. A text that contains a separator is quoted.
pub fn joined<T: AsRef<str>>(parts: impl IntoIterator<Item = T>, separators: &[char]) -> String {
    let separator = separators.first().map(char::to_string).unwrap_or_default();
    let quoted = |part: T| {
        let part = part.as_ref();
        let plain = !part.contains(separators) && !part.starts_with('"') && part.trim() == part;
        if plain { part.to_owned() } else { format!("\"{}\"", part.replace('"', "\"\"")) }
    };
    parts.into_iter().map(quoted).collect::<Vec<_>>().join(&separator)
}

/// Splits a cell that [`joined`] has made. Blank parts are left out.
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

/// The place of the closing quote. Doubled quotes are part of the text.
fn closing_quote(text: &str) -> Option<usize> {
    let mut quotes = text.match_indices('"').map(|(at, _)| at).peekable();
    while let Some(at) = quotes.next() {
        if quotes.next_if_eq(&(at + 1)).is_none() {
            return Some(at);
        }
    }
    None
}

/// Whether a spreadsheet would run or change a text, or an import would take it for something else.
fn is_at_risk(text: &str) -> bool {
    text.starts_with(FORMULA_STARTS)
        || text.trim() != text
        || NULLS.contains(&text)
        || ["true", "false"].iter().any(|word| text.eq_ignore_ascii_case(word))
        || is_figure(text)
        || is_day_and_month(text)
        || altered(text).is_some()
}

/// A number, a date or a time that may come back in other digits: `0012`, `1.10`, `1e5`, `10-12`, `4006381333931`.
fn is_figure(text: &str) -> bool {
    let is_part = |c: char| {
        c.is_ascii_digit() || matches!(c, '.' | ',' | ':' | '/' | '-' | '+' | '%' | 'e' | 'E')
    };
    let is_plain = text.bytes().all(|b| b.is_ascii_digit())
        && text.len() <= PLAIN_DIGITS_MAX
        && (text == "0" || !text.starts_with('0'));
    text.contains(|c: char| c.is_ascii_digit()) && text.chars().all(is_part) && !is_plain
}

/// `may-1`, `1 Sept` and the like, which become dates.
fn is_day_and_month(text: &str) -> bool {
    let letters: String =
        text.chars().filter(|c| c.is_alphabetic()).flat_map(char::to_lowercase).collect();
    let others = text.chars().filter(|c| !c.is_alphabetic());
    text.contains(|c: char| c.is_ascii_digit())
        && others.clone().all(|c| c.is_ascii_digit() || matches!(c, '-' | '/' | '.' | ' ' | ','))
        && letters.len() <= 9
        && letters.get(..3).is_some_and(|start| MONTHS.contains(&start))
}

/// Why a cell can't be read, if a spreadsheet has changed it beyond recovery, and what to do.
fn altered(cell: &str) -> Option<&'static str> {
    if is_exponent(cell) || is_rounded(cell) == Some(true) {
        Some(
            "what a spreadsheet makes of a long number, and its last digits are gone: give the column the format Text there, and enter it anew",
        )
    } else if cell.len() <= DATE_BYTES_MAX && is_date(cell) {
        Some(
            "a date, as a spreadsheet makes them of codes: give the column the format Text there, and enter it anew",
        )
    } else if FAILED_FORMULAS.contains(&cell)
        || cell.starts_with("Err:5")
        || (cell.len() > 2 && cell.bytes().all(|b| b == b'#'))
    {
        Some(
            "what a spreadsheet shows in place of a value: enter the value there behind an apostrophe, or widen the column",
        )
    } else if cell.contains('\u{fffd}') || is_misread(cell) {
        Some(
            "text that was read in a wrong encoding: open the file as UTF-8 in the spreadsheet, and save it anew",
        )
    } else {
        None
    }
}

/// `4.2E+11`.
fn is_exponent(text: &str) -> bool {
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_digit());
    let Some((number, power)) = text.strip_prefix('-').unwrap_or(text).split_once("E+") else {
        return false;
    };
    let (whole, fraction) = number.split_once(['.', ',']).unwrap_or((number, "0"));
    digits(whole) && digits(fraction) && digits(power)
}

/// Whether a number may have been rounded by a spreadsheet: `123456789012345000`, of `123456789012345678`. None if the text isn't a
/// number that is long enough for that.
pub fn is_rounded(text: &str) -> Option<bool> {
    let rest = text
        .get(KEPT_DIGITS_MAX..)
        .filter(|rest| !rest.is_empty() && text.bytes().all(|b| b.is_ascii_digit()))?;
    Some(!text.starts_with('0') && rest.bytes().all(|b| b == b'0'))
}

/// Whether a text is a date as spreadsheets write them, and no code: `10-Dec`, `Dec-26`, `12/10/2026`, `12.10.2026`.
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
        _others => false,
    }
}

/// UTF-8 that was taken for the encoding of Windows or of old Macs: `MÃ¼ller`, `M√ºller`.
fn is_misread(text: &str) -> bool {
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
            assert!(written(formula).starts_with('\''), "{formula}");
        }
        // A spreadsheet may divide the file at other separators than it has.
        for (text, cell) in [
            ("Shop;=SUM(A1);x", "'Shop;'=SUM(A1);x"),
            ("a,\"+1", "'a,\"'+1"),
            ("a\n\t@x", "'a\n'\t'@x"),
            ("a|'x", "'a|''x"),
        ] {
            assert_eq!(written(text), cell);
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
            assert_eq!(written(plain), plain);
        }
    }

    #[test]
    fn ag_40_what_a_spreadsheet_would_change_is_written_as_text() {
        let (figures, words) = (
            ["0012", "1.10", "1e5", "10-12", "10:30", "4006381333931", "4.2E+11"],
            ["may-1", "1 Sept", "TRUE", "NULL", "\\N", " x", "#REF!"],
        );
        for text in figures.into_iter().chain(words) {
            assert_eq!(written(text), format!("'{text}"));
            assert_eq!(read(&written(text)), Ok(Some(text.into())));
        }
    }

    #[test]
    fn ag_40_what_a_spreadsheet_has_altered_is_named_with_the_remedy() {
        for (cell, told) in [
            ("4.2E+11", "last digits are gone"),
            ("1,23457E+012", "format Text"),
            ("123456789012345000", "last digits are gone"),
            ("10-Dec", "a date"),
            ("Dec-26", "a date"),
            ("1-Mar-2026", "a date"),
            ("12/10/2026", "a date"),
            ("#NAME?", "in place of a value"),
            ("########", "widen the column"),
            ("MÃ¼ller", "as UTF-8"),
            ("M√ºller", "as UTF-8"),
            ("M\u{fffd}ller", "as UTF-8"),
        ] {
            let why = read(cell).expect_err(cell);
            assert!(why.contains(told) && why.ends_with(&format!("write `'{cell}`")), "{why}");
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
            assert_eq!(read(own), Ok(Some(own.into())));
        }
        assert_eq!(
            (read("\\N"), read(" NULL "), read("Null")),
            (Ok(None), Ok(None), Ok(Some("Null".into())))
        );
    }

    #[test]
    fn several_texts_in_a_cell() {
        assert_eq!(split("a; b ;;c", &[';']), ["a", "b", "c"]);
        assert_eq!(split("5\" pipe;\"x\"y", &[';']), ["5\" pipe", "\"x\"y"]);
        assert_eq!(joined(["a;b", "c"], &[';']), "\"a;b\";c");
    }

    proptest! {
        #[test]
        fn ag_40_every_text_is_read_as_it_was_written(text in "[ -~\u{a0}-\u{17f}\\n]{0,12}|[0-9.eE+'-]{0,8}|[;,|\\t\\n\"'=a]{0,8}") {
            let cell = written(&text);
            prop_assert_eq!(read(&cell), Ok(Some(Cow::Borrowed(text.as_str()))));
        }

        #[test]
        fn ag_40_several_texts_are_read_as_they_were_written(parts in proptest::collection::vec("[ab;|\" ]{1,6}", 0..4)) {
            prop_assert_eq!(split(&joined(&parts, &[';', '|']), &[';', '|']), parts);
        }
    }
}
