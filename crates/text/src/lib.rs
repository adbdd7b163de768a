//! Reads the small text files that people edit or copy: settings, tokens, keys and certificates.
//! Editors and shells may save them as UTF-16 or with a byte order mark, and text that is pasted
//! from a web page may contain invisible characters.

use std::path::Path;
use std::{fs, io};

use encoding_rs::UTF_8;

/// Reads a file as UTF-8, or in the encoding that its byte order mark names.
pub fn read(path: &Path) -> io::Result<String> {
    let bytes = fs::read(path)?;
    let (text, encoding, has_errors) = UTF_8.decode(&bytes);
    if !has_errors {
        return Ok(text.into_owned());
    }
    let line = line_at(&text, text.find(char::REPLACEMENT_CHARACTER).unwrap_or(0));
    let message = format!("line {line} is not valid {}: save the file as UTF-8", encoding.name());
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
}

/// Reads a file of keys or certificates, in which only ASCII matters. Each line is [trimmed](trim).
pub fn read_keys(path: &Path) -> io::Result<String> {
    let bytes = fs::read(path)?;
    Ok(UTF_8.decode(&bytes).0.lines().flat_map(|line| [trim(line), "\n"]).collect())
}

/// Removes spaces and invisible characters from both ends.
pub fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || describe(c).is_some())
}

/// Explains a syntax error at a byte offset, if its line has a character that looks like another or
/// cannot be seen.
pub fn explain_error(text: &str, offset: usize) -> Option<String> {
    let line = line_at(text, offset);
    let characters = (1..).zip(text.lines().nth(line - 1)?.chars());
    characters.into_iter().find_map(|(column, c): (usize, char)| {
        let (name, remedy) = describe(c).or_else(|| describe_quote(c))?;
        Some(format!("line {line}, column {column} has {name} (U+{:04X}): {remedy}", u32::from(c)))
    })
}

/// The number of the line that contains a byte offset.
pub fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}

fn describe(c: char) -> Option<(&'static str, &'static str)> {
    match c {
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}' | '\u{feff}' => {
            Some(("an invisible character", "delete it"))
        }
        _ if c.is_whitespace() && !c.is_ascii() => {
            Some(("a no-break or other special space", "replace it with an ordinary space"))
        }
        _ => None,
    }
}

fn describe_quote(c: char) -> Option<(&'static str, &'static str)> {
    matches!(c, '\u{2018}'..='\u{201f}').then_some(("a typographic quote", "replace it with `\"`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(bytes: &[u8]) -> tempfile::NamedTempFile {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, bytes).unwrap();
        file
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding_and_invalid_bytes_are_located() {
        let utf_16: Vec<u8> = "\u{feff}é\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [&utf_16, "\u{feff}é\r\n".as_bytes()] {
            assert_eq!(read(file(bytes).path()).unwrap(), "é\r\n");
        }
        let latin_1 = file(b"# a\n# caf\xe9\n\xc2\xa0key\xe2\x80\x8b \r\n");
        assert!(read(latin_1.path()).unwrap_err().to_string().starts_with("line 2 is not valid"));
        assert!(read_keys(latin_1.path()).unwrap().ends_with("\nkey\n"));
    }

    #[test]
    fn only_the_line_of_an_error_is_searched() {
        let text = "# \u{a0}\nnode =\u{a0}1\ndata = \u{201c}x\u{201d}\nb = ";
        let explain = |at: &str| explain_error(text, text.find(at).unwrap()).unwrap_or_default();
        assert!(explain("node").starts_with("line 2, column 7 has a no-break"));
        assert!(explain("data").starts_with("line 3, column 8 has a typographic quote"));
        assert_eq!(explain("b ="), "");
    }
}
