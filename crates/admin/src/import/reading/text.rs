//! Decodes a file to text, validates its quotes and counts its lines.

use std::borrow::Cow;

use bailiwick_policy::name::abbreviate;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::syntax::OptionSyntax;

/// Decodes a file by its byte order mark, else in the given encoding, else as UTF-8. The encoding
/// is never guessed, since a wrong guess would alter names; the error suggests the likely one.
pub fn decode<'a>(
    bytes: &'a [u8],
    given: Option<&'static Encoding>,
    syntax: OptionSyntax,
) -> Result<Cow<'a, str>, RowError> {
    let encoding = given.or_else(|| unmarked_utf_16(bytes)).unwrap_or(UTF_8);
    let (text, used, has_errors) = encoding.decode(bytes);
    if !has_errors {
        return Ok(text);
    }

    let offset = text.find('\u{fffd}').unwrap_or_default();
    let line = LineCounter::new(&text, 1).line_at(offset);
    let message = explain_encoding_error(bytes, used, syntax);
    Err(RowError::new(line, "encoding", RowErrorCode::InvalidEncoding, message))
}

fn explain_encoding_error(bytes: &[u8], used: &'static Encoding, syntax: OptionSyntax) -> String {
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(bytes, true);
    let likely = detector.guess(None, Utf8Detection::Deny);
    if used != UTF_8 || likely == UTF_8 {
        return format!(
            "the file is not valid {}: pass a different `{}`, or save the file as `CSV UTF-8`",
            used.name(),
            syntax.name("encoding")
        );
    }

    let name = likely.name().to_ascii_lowercase();
    let fix = format!(
        "if that is correct, add {}; otherwise save the file as `CSV UTF-8`",
        syntax.option("encoding", &name)
    );

    // Quote a word as a sample, unless it could be part of a password.
    let (decoded, _, _) = likely.decode(bytes);
    if decoded.to_ascii_lowercase().contains("password") {
        return format!("the file is not valid UTF-8, and looks like {name}: {fix}");
    }
    let mut words = decoded.split(|c: char| !c.is_alphanumeric());
    let word = abbreviate(words.find(|word| !word.is_ascii()).unwrap_or_default());
    format!("the file is not valid UTF-8; decoded as {name}, it contains `{word}`: {fix}")
}

/// Detects UTF-16 without a byte order mark: a file begins with two ASCII characters.
pub fn unmarked_utf_16(bytes: &[u8]) -> Option<&'static Encoding> {
    match bytes {
        [1..=255, 0, 1..=255, 0, ..] => Some(UTF_16LE),
        [0, 1..=255, 0, 1..=255, ..] => Some(UTF_16BE),
        _ => None,
    }
}

/// Reads the line `sep=;`, with which spreadsheets declare the delimiter. Returns the delimiter and
/// the remaining text.
pub fn declared_delimiter(text: &str) -> (Option<u8>, &str) {
    let is_declared =
        text.trim_start_matches('"').get(..4).is_some_and(|word| word.eq_ignore_ascii_case("sep="));
    let Some(end) = text.find(['\r', '\n']).filter(|_| is_declared) else { return (None, text) };

    let (line, rest) = text.split_at(end);
    let rest =
        rest.strip_prefix("\r\n").or_else(|| rest.strip_prefix(['\r', '\n'])).unwrap_or(rest);
    match line.trim_matches('"').as_bytes() {
        [_, _, _, _, delimiter, ..] if delimiter.is_ascii() => (Some(*delimiter), rest),
        _ => (None, text),
    }
}

/// Validates quoting, and drops spaces before an opening quote. A quote that would swallow other
/// cells is reported at the line where it opens.
pub fn check_quotes(text: &str, delimiter: u8, first_line: u64) -> Result<Cow<'_, str>, RowError> {
    let error = |opened: usize, message: &str| {
        let line = LineCounter::new(text, first_line).line_at(opened);
        RowError::new(line, "quote", RowErrorCode::InvalidQuote, message)
    };

    let mut state = QuoteState::Start;
    let mut cell_start = 0;
    // The text before the offset `copied`, without the dropped spaces.
    let mut cleaned = String::new();
    let mut copied = 0;

    for (offset, byte) in text.bytes().enumerate() {
        let ends_cell = byte == delimiter || matches!(byte, b'\n' | b'\r');
        state = match state {
            QuoteState::Quoted(opened) if byte == b'"' => QuoteState::Closed(opened),
            QuoteState::Quoted(opened) => QuoteState::Quoted(opened),
            QuoteState::Closed(opened) if byte == b'"' => QuoteState::Quoted(opened),
            _ if ends_cell => {
                cell_start = offset + 1;
                QuoteState::Start
            }
            QuoteState::Start if byte == b'"' => {
                if cell_start < offset {
                    cleaned.push_str(text.get(copied..cell_start).unwrap_or_default());
                    copied = offset;
                }
                QuoteState::Quoted(offset)
            }
            QuoteState::Start if byte == b' ' => QuoteState::Start,
            QuoteState::Closed(opened) if byte == b' ' => QuoteState::Closed(opened),
            QuoteState::Closed(opened) => {
                return Err(error(
                    opened,
                    "unexpected text after the closing quote: to put a quote inside a cell, \
                     double it (`\"\"`)",
                ));
            }
            QuoteState::Start | QuoteState::Text => QuoteState::Text,
        };
    }

    if let QuoteState::Quoted(opened) = state {
        return Err(error(
            opened,
            "unterminated quote: add the closing quote, or the rest of the file is read as one \
             cell",
        ));
    }
    if copied == 0 {
        return Ok(Cow::Borrowed(text));
    }
    Ok(Cow::Owned(cleaned + text.get(copied..).unwrap_or_default()))
}

/// The position within a cell. The number is the offset of the opening quote.
enum QuoteState {
    /// The cell has had only spaces so far.
    Start,
    /// Inside a cell without quotes.
    Text,
    Quoted(usize),
    /// After a quote that closes the cell, unless it is doubled.
    Closed(usize),
}

/// Maps byte offsets, in ascending order, to line numbers. `\n`, `\r\n` and `\r` each end a line.
pub struct LineCounter<'a> {
    text: &'a [u8],
    offset: usize,
    line: u64,
}

impl<'a> LineCounter<'a> {
    pub fn new(text: &'a str, first: u64) -> Self {
        Self { text: text.as_bytes(), offset: 0, line: first }
    }

    /// The line of the row that starts at this offset. Skips blank lines, because the CSV reader
    /// reports the offset before them.
    pub fn line_at(&mut self, start: usize) -> u64 {
        let is_end = |byte: &&u8| matches!(**byte, b'\n' | b'\r');
        let blank = self.text.get(start..).unwrap_or_default().iter().take_while(is_end).count();
        let until = start.saturating_add(blank).max(self.offset);

        let passed = self.text.get(self.offset..until).unwrap_or_default();
        let crlf_pairs = passed.windows(2).filter(|pair| *pair == b"\r\n").count();
        self.line += (passed.iter().filter(is_end).count() - crlf_pairs) as u64;
        self.offset = until;
        self.line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ag_40_the_encoding_is_marked_or_given_and_never_guessed() {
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
                decode(&bytes, None, OptionSyntax::Flags)
                    .is_ok_and(|text| text.ends_with("Müller") && !text.starts_with('\u{feff}')),
                "{bytes:?}"
            );
        }
        let latin = b"code,name\na,A\nb,M\xfcller\n";
        let message = decode(latin, None, OptionSyntax::Flags).expect_err("not UTF-8").to_string();
        assert!(
            message.starts_with("3: encoding: ")
                && message.contains("`Müller`")
                && message.contains("--encoding windows-1252"),
            "{message}"
        );
        assert!(
            decode(latin, Some(encoding_rs::WINDOWS_1252), OptionSyntax::Flags)
                .is_ok_and(|text| text.ends_with("b,Müller\n"))
        );
    }

    #[test]
    fn a_first_line_may_name_the_separator() {
        assert_eq!(declared_delimiter("sep=;\r\ncode;name"), (Some(b';'), "code;name"));
        assert_eq!(declared_delimiter("\"sep=\t\"\ncode"), (Some(b'\t'), "code"));
        assert_eq!(declared_delimiter("separate,name\n"), (None, "separate,name\n"));
    }

    #[test]
    fn ag_40_unbalanced_quotes_are_reported_where_they_open() {
        let message = |text: &str| check_quotes(text, b',', 1).expect_err(text).to_string();
        assert!(message("a,b\nc,\"x\nd,e\n").starts_with("2: quote: unterminated quote"));
        assert!(
            message("a,b\r\nc,\"x\r\nd,\"e\"\r\n")
                .starts_with("2: quote: unexpected text after the closing quote")
        );
        assert!(
            message("a,\"say \\\"yes\\\"\"\n")
                .starts_with("1: quote: unexpected text after the closing quote")
        );
        for valid in ["a,5\" pipe\n", "\"a\",\"\"\n", "\"say \"\"yes\"\"\" ,b", "a,\"b,\nc\"\n"] {
            assert_eq!(check_quotes(valid, b',', 1), Ok(Cow::Borrowed(valid)));
        }
        assert_eq!(
            check_quotes("a, \"b, c\",  \"d\"\n", b',', 1).as_deref(),
            Ok("a,\"b, c\",\"d\"\n")
        );
    }
}
