//! Decodes the bytes of a file to text, checks its quotes, reads the line that names the separator, and counts lines as an
//! editor does. Pure.

use std::borrow::Cow;

use bailiwick_policy::name::shown;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use super::table::Fault;

/// The first bytes of workbooks, which people may take for CSV files.
const WORKBOOKS: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];

/// Decodes a file by its first bytes, or else as the caller says, or else as UTF-8. An encoding is never guessed, since a
/// wrong one would change names; the fault names the likely one.
pub fn decoded<'a>(
    bytes: &'a [u8],
    given: Option<&'static Encoding>,
) -> Result<Cow<'a, str>, Fault> {
    if WORKBOOKS.iter().any(|magic| bytes.starts_with(magic)) {
        return Err(Fault::new(
            1,
            "file",
            "this is a workbook: save it as `CSV UTF-8` in the spreadsheet, and import that",
        ));
    }
    let encoding = given.or_else(|| unmarked_utf_16(bytes)).unwrap_or(UTF_8);
    let (text, used, broken) = encoding.decode(bytes);
    if !broken {
        return Ok(text);
    }
    let place = text.find('\u{fffd}').unwrap_or_default();
    let line = Lines::new(&text, 1).of(place);
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    let likely = detector.guess(None, Utf8Detection::Deny);
    let cause = if used == UTF_8 && likely != UTF_8 {
        let (other, _, _) = likely.decode(bytes);
        let word = other
            .split(|c: char| !c.is_alphanumeric())
            .find(|word| !word.is_ascii())
            .unwrap_or_default();
        let name = likely.name().to_ascii_lowercase();
        let remedy =
            format!("if that is right, add `--encoding {name}`; else save the file as `CSV UTF-8`");
        format!("the text isn't UTF-8. As {name} it has `{}`: {remedy}", shown(word))
    } else {
        format!(
            "the text isn't {}: name another `--encoding`, or save the file as `CSV UTF-8`",
            used.name()
        )
    };
    Err(Fault::new(line, "encoding", cause))
}

/// Detects UTF-16 without a byte order mark: a header begins with two ASCII letters.
fn unmarked_utf_16(bytes: &[u8]) -> Option<&'static Encoding> {
    match bytes {
        [1..=255, 0, 1..=255, 0, ..] => Some(UTF_16LE),
        [0, 1..=255, 0, 1..=255, ..] => Some(UTF_16BE),
        _others => None,
    }
}

/// Reads the line `sep=;`, with which spreadsheets name the separator. Returns the separator and the text after that line.
pub fn named_separator(text: &str) -> (Option<u8>, &str) {
    let named =
        text.trim_start_matches('"').get(..4).is_some_and(|word| word.eq_ignore_ascii_case("sep="));
    let Some(end) = text.find(['\r', '\n']).filter(|_| named) else { return (None, text) };
    let (line, rest) = text.split_at(end);
    let rest =
        rest.strip_prefix("\r\n").or_else(|| rest.strip_prefix(['\r', '\n'])).unwrap_or(rest);
    match line.trim_matches('"').as_bytes() {
        [_, _, _, _, separator, ..] => (Some(*separator), rest),
        _none => (None, rest),
    }
}

/// Checks the quotes of a text. A quote that would swallow other cells is a fault at the line on which it opens. Blanks
/// before a quote that opens a cell are dropped.
pub fn quotes(text: &str, separator: u8, first_line: u64) -> Result<Cow<'_, str>, Fault> {
    enum At {
        Start,
        Text,
        Quoted(usize),
        Closed(usize),
    }
    let fault = |opened: usize, cause: &str| {
        Fault::new(Lines::new(text, first_line).of(opened), "quote", cause)
    };
    let (mut at, mut begin, mut copied, mut tidy) = (At::Start, 0, 0, String::new());
    for (place, byte) in text.bytes().enumerate() {
        let ends = byte == separator || matches!(byte, b'\n' | b'\r');
        at = match at {
            At::Quoted(opened) => {
                if byte == b'"' {
                    At::Closed(opened)
                } else {
                    At::Quoted(opened)
                }
            }
            At::Closed(opened) if byte == b'"' => At::Quoted(opened),
            _outside if ends => {
                begin = place + 1;
                At::Start
            }
            At::Start if byte == b'"' => {
                if begin < place {
                    tidy.push_str(text.get(copied..begin).unwrap_or_default());
                    copied = place;
                }
                At::Quoted(place)
            }
            At::Start if byte == b' ' => At::Start,
            At::Closed(opened) if byte == b' ' => At::Closed(opened),
            At::Closed(opened) => {
                return Err(fault(
                    opened,
                    "text stands behind the quote that closes this cell: within a cell, a quote is written twice (`\"\"`)",
                ));
            }
            At::Start | At::Text => At::Text,
        };
    }
    match at {
        At::Quoted(opened) => Err(fault(
            opened,
            "a quote opens here and is never closed: what follows would be read as one cell",
        )),
        At::Start | At::Text | At::Closed(_) if copied == 0 => Ok(Cow::Borrowed(text)),
        At::Start | At::Text | At::Closed(_) => {
            Ok(Cow::Owned(tidy + text.get(copied..).unwrap_or_default()))
        }
    }
}

/// Counts lines up to a byte, as an editor does: each of `\n`, `\r\n` and `\r` ends one. Bytes must be asked for in ascending
/// order.
pub struct Lines<'a> {
    text: &'a [u8],
    at: usize,
    line: u64,
}

impl<'a> Lines<'a> {
    /// Starts to count at line `first`.
    pub fn new(text: &'a str, first: u64) -> Self {
        Self { text: text.as_bytes(), at: 0, line: first }
    }

    /// The line of a row that begins at a byte. The CSV reader reports the position before the blank lines that it skips, so
    /// blank lines are passed.
    pub fn of(&mut self, start: usize) -> u64 {
        let is_end = |byte: &&u8| matches!(**byte, b'\n' | b'\r');
        let blank = self.text.get(start..).unwrap_or_default().iter().take_while(is_end).count();
        let until = start.saturating_add(blank).max(self.at);
        let passed = self.text.get(self.at..until).unwrap_or_default();
        let halves = passed.windows(2).filter(|pair| *pair == b"\r\n").count();
        self.line += (passed.iter().filter(is_end).count() - halves) as u64;
        self.at = until;
        self.line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_40_a_file_is_decoded_as_it_is_marked_or_as_told_and_never_by_a_guess() {
        let wide = |text: &str, of: fn(u16) -> [u8; 2]| {
            text.encode_utf16().flat_map(of).collect::<Vec<u8>>()
        };
        for bytes in [
            "Müller".as_bytes().to_vec(),
            "\u{feff}Müller".as_bytes().to_vec(),
            wide("\u{feff}Müller", u16::to_le_bytes),
            wide("\u{feff}Müller", u16::to_be_bytes),
            wide("Mx Müller", u16::to_le_bytes),
            wide("Mx Müller", u16::to_be_bytes),
        ] {
            assert!(
                decoded(&bytes, None)
                    .is_ok_and(|text| text.ends_with("Müller") && !text.starts_with('\u{feff}')),
                "{bytes:?}"
            );
        }
        let latin = b"code,name\na,A\nb,M\xfcller\n";
        let told = decoded(latin, None).expect_err("not UTF-8").to_string();
        assert!(
            told.starts_with("3: encoding: ")
                && told.contains("`Müller`")
                && told.contains("--encoding windows-1252"),
            "{told}"
        );
        assert!(
            decoded(latin, Some(encoding_rs::WINDOWS_1252))
                .is_ok_and(|text| text.ends_with("b,Müller\n"))
        );
        assert!(
            decoded(b"PK\x03\x04", None)
                .expect_err("a workbook")
                .cause
                .contains("save it as `CSV UTF-8`")
        );
    }

    #[test]
    fn a_first_line_may_name_the_separator() {
        assert_eq!(named_separator("sep=;\r\ncode;name"), (Some(b';'), "code;name"));
        assert_eq!(named_separator("\"sep=\t\"\ncode"), (Some(b'\t'), "code"));
        assert_eq!(named_separator("separate,name\n"), (None, "separate,name\n"));
    }

    #[test]
    fn ag_40_quotes_that_would_swallow_cells_are_faults_where_they_open() {
        let told = |text: &str| quotes(text, b',', 1).expect_err(text).to_string();
        assert!(
            told("a,b\nc,\"x\nd,e\n")
                .starts_with("2: quote: a quote opens here and is never closed")
        );
        assert!(
            told("a,b\r\nc,\"x\r\nd,\"e\"\r\n")
                .starts_with("2: quote: text stands behind the quote")
        );
        assert!(
            told("a,\"say \\\"yes\\\"\"\n").starts_with("1: quote: text stands behind the quote")
        );
        for sound in ["a,5\" pipe\n", "\"a\",\"\"\n", "\"say \"\"yes\"\"\" ,b", "a,\"b,\nc\"\n"] {
            assert_eq!(quotes(sound, b',', 1), Ok(Cow::Borrowed(sound)));
        }
        assert_eq!(quotes("a, \"b, c\",  \"d\"\n", b',', 1).as_deref(), Ok("a,\"b, c\",\"d\"\n"));
    }
}
