//! Recognises files that are evidently not the input that the user meant, such as what a failed
//! download or an earlier step of a pipeline left behind.

use std::fmt;

use bailiwick_policy::name::abbreviate;
use encoding_rs::UTF_8;

/// How many bytes at the start of a file are examined.
const HEAD_BYTES: usize = 8 << 10;

/// Binary formats by their first bytes.
const MAGIC: [(&[u8], Content); 16] = [
    (b"%PDF-", Content::Document("a PDF document")),
    (b"{\\rtf", Content::Document("an RTF document")),
    (b"\x89PNG", Content::Document("a PNG image")),
    (b"\xff\xd8\xff", Content::Document("a JPEG image")),
    (b"GIF87a", Content::Document("a GIF image")),
    (b"GIF89a", Content::Document("a GIF image")),
    (b"SQLite format 3\0", Content::Document("an SQLite database")),
    (b"PAR1\x15", Content::Document("a Parquet file")),
    (b"\x7fELF", Content::Document("a program")),
    (b"\x1f\x8b", Content::Archive("gzip")),
    (b"\x28\xb5\x2f\xfd", Content::Archive("zstd")),
    (b"\xfd7zXZ\0", Content::Archive("xz")),
    (b"BZh91AY", Content::Archive("bzip2")),
    (b"7z\xbc\xaf\x27\x1c", Content::Archive("7z")),
    (b"Rar!\x1a\x07", Content::Archive("RAR")),
    (b"\xd0\xcf\x11\xe0", Content::Workbook),
];

/// How the error output of common programs and servers begins, in lower case.
const ERROR_PREFIXES: [&str; 21] = [
    "bailiwick:",
    "error:",
    "error[",
    "error from server",
    "fatal:",
    "panic:",
    "usage:",
    "curl: (",
    "wget:",
    "bash:",
    "sh:",
    "zsh:",
    "/bin/sh:",
    "/bin/bash:",
    "cat:",
    "jq: error",
    "psql: error",
    "traceback (most recent call last)",
    "exception in thread",
    "an error occurred",
    "upstream connect error",
];

/// The bodies of plain-text HTTP errors, in lower case and without their status code.
const HTTP_ERRORS: [&str; 11] = [
    "bad request",
    "unauthorized",
    "forbidden",
    "access denied",
    "not found",
    "page not found",
    "too many requests",
    "internal server error",
    "bad gateway",
    "service unavailable",
    "gateway timeout",
];

/// What a file looks like. It displays as a noun phrase, such as "an HTML page".
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Content {
    /// Nothing but whitespace.
    Empty,
    Html,
    Xml,
    /// A JSON object or array that is none of the other kinds.
    Json,
    /// An error as text or JSON. Holds its first line or its message, shortened and escaped.
    ErrorMessage(String),
    LfsPointer,
    /// Markdown with a table.
    MarkdownTable,
    /// An export of an organisation's policy, with its header line. Holds the organisation.
    PolicyExport(String),
    /// An xlsx, xlsm, xlsb or ods workbook, or any file in the container format of xls.
    Workbook,
    /// Holds the name of the format.
    Archive(&'static str),
    /// Another known format. Holds a noun phrase.
    Document(&'static str),
    /// Bytes that are text in no encoding.
    Binary,
}

impl Content {
    /// What the user can do about it.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::Empty | Self::ErrorMessage(_) => "check the step that produced it",
            Self::Html => "if it was downloaded, check the address and whether it needs a sign-in",
            Self::LfsPointer => "fetch its content with `git lfs pull`",
            Self::Archive(_) => "extract it first",
            Self::PolicyExport(_) => "apply it with `bailiwick policy apply`",
            Self::Workbook => {
                "import a permission matrix with `bailiwick import matrix`, and a list with \
                 `bailiwick import`"
            }
            Self::MarkdownTable => {
                "paste the table into a spreadsheet; `bailiwick import matrix` reads a permission \
                 matrix from a CSV, xlsx, xls or ods file"
            }
            Self::Xml | Self::Json | Self::Document(_) | Self::Binary => {
                "check that it is the right file"
            }
        }
    }

    /// The message for a file with this content. `expected` is a noun phrase: "a policy file".
    pub fn refusal(&self, expected: &str) -> String {
        let remedy = self.remedy();
        match self {
            Self::Empty => format!("the file is empty, but {expected} is expected: {remedy}"),
            _ => format!("the file looks like {self}, not {expected}: {remedy}"),
        }
    }
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Empty => f.write_str("an empty file"),
            Self::Html => f.write_str("an HTML page"),
            Self::Xml => f.write_str("an XML document"),
            Self::Json => f.write_str("a JSON document"),
            Self::ErrorMessage(text) => write!(f, "an error message (`{text}`)"),
            Self::LfsPointer => f.write_str("a Git LFS pointer"),
            Self::MarkdownTable => f.write_str("a Markdown table"),
            Self::PolicyExport(org) => write!(f, "the policy file of org `{org}`"),
            Self::Workbook => f.write_str("a spreadsheet workbook"),
            Self::Archive(format) => write!(f, "a compressed file or archive ({format})"),
            Self::Document(noun) => f.write_str(noun),
            Self::Binary => f.write_str("binary data"),
        }
    }
}

/// Recognises a file by its first bytes. Returns `None` for other text, such as CSV or YAML.
///
/// A valid file can begin like one of these kinds (a title row `Error: …`, a policy in JSON), so
/// callers should ask once reading has failed, or accept the kinds that they can read.
pub fn sniff(bytes: &[u8]) -> Option<Content> {
    if let Some((_, content)) = MAGIC.iter().find(|(magic, _)| bytes.starts_with(magic)) {
        return Some(content.clone());
    }
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"PK\x05\x06") {
        return Some(sniff_zip(bytes));
    }
    if bytes.get(257..262) == Some(b"ustar".as_slice()) && bytes.get(99) == Some(&0) {
        return Some(Content::Archive("tar"));
    }
    let head = bytes.get(..HEAD_BYTES).unwrap_or(bytes);
    let encoding = match head {
        [1..=255, 0, 1..=255, 0, ..] => encoding_rs::UTF_16LE,
        [0, 1..=255, 0, 1..=255, ..] => encoding_rs::UTF_16BE,
        _ => UTF_8,
    };
    let (text, _, _) = encoding.decode(head);
    let text = text.trim();
    if text.is_empty() {
        return (head.len() == bytes.len()).then_some(Content::Empty);
    }
    let controls = text.chars().filter(|c| c.is_control() && !c.is_whitespace()).count();
    if controls >= 4 && controls * 20 > text.chars().count() {
        return Some(Content::Binary);
    }
    sniff_text(text)
}

/// Tells workbooks from other zip archives by the names of their members, which are not compressed.
fn sniff_zip(bytes: &[u8]) -> Content {
    let has = |name: &[u8]| bytes.windows(name.len()).any(|window| window == name);
    // A member that is stored without compression can itself be a workbook.
    let first_name = bytes.get(26..28).and_then(|length| {
        let length = usize::from(u16::from_le_bytes(length.try_into().ok()?));
        bytes.get(30..30 + length)
    });
    let is_packed = [b".xlsx".as_slice(), b".xlsm", b".ods"]
        .iter()
        .any(|ending| first_name.is_some_and(|name| name.ends_with(ending)));
    if is_packed {
        Content::Archive("zip")
    } else if has(b"word/document.xml") || has(b"opendocument.text") {
        Content::Document("a text document")
    } else if has(b"xl/workbook.") || has(b"xl\\workbook.") || has(b"opendocument.spreadsheet") {
        Content::Workbook
    } else if has(b"Index/Document.iwa") {
        Content::Document("an Apple Numbers or Pages document")
    } else {
        Content::Archive("zip")
    }
}

fn sniff_text(text: &str) -> Option<Content> {
    let lower = text.to_ascii_lowercase();
    if lower.starts_with("version https://git-lfs.github.com/spec/") {
        return Some(Content::LfsPointer);
    }
    if lower.starts_with('<') {
        if ["<!doctype html", "<html", "<body", "<table"].iter().any(|tag| lower.contains(tag)) {
            return Some(Content::Html);
        }
        if lower.starts_with("<?xml") || lower.contains("</") {
            return Some(Content::Xml);
        }
    }
    let after_bracket = text.strip_prefix(['{', '[']).map(str::trim_start);
    if after_bracket.is_some_and(|rest| rest.starts_with(['"', '{', '}', ']'])) {
        return Some(json_error(text).map_or(Content::Json, Content::ErrorMessage));
    }
    let header = text.lines().take(5).find_map(|line| line.strip_prefix("# Policy of org "));
    if let Some(org) = header.and_then(|rest| rest.split_whitespace().next()) {
        return Some(Content::PolicyExport(abbreviate(org)));
    }
    if text.lines().any(is_markdown_rule) {
        return Some(Content::MarkdownTable);
    }
    let status = lower.trim_start_matches(|c: char| c.is_ascii_digit() || c == ':' || c == ' ');
    let is_error = ERROR_PREFIXES.iter().any(|prefix| lower.starts_with(prefix))
        || HTTP_ERRORS.contains(&status.trim_end_matches('.'))
        || (lower.starts_with("http/") && lower.contains(' '));
    is_error.then(|| Content::ErrorMessage(abbreviate(text.lines().next().unwrap_or_default())))
}

/// Whether a line separates the header of a Markdown table from its rows: `|---|:-:|`. An indented
/// one may be part of a text in a YAML document.
fn is_markdown_rule(line: &str) -> bool {
    let is_rule = |cell: &str| cell.contains('-') && cell.chars().all(|c| "-: ".contains(c));
    let cells = line.trim_end().trim_matches('|');
    !line.starts_with(' ') && cells.contains('|') && cells.split('|').all(is_rule)
}

/// The message of a JSON object that reports an error, in the shapes that HTTP APIs use.
fn json_error(text: &str) -> Option<String> {
    let value: serde_json::Value = serde_json::from_str(text).ok()?;
    let paths = [
        "/error/message",
        "/errors/0/message",
        "/error_description",
        "/errorSummary",
        "/message",
        "/detail",
        "/error",
        "/errors/0",
    ];
    paths.iter().find_map(|path| value.pointer(path)?.as_str()).map(abbreviate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leftovers_of_failed_steps_are_recognised() {
        let error = |text: &str| Content::ErrorMessage(text.to_owned());
        let cases: [(&[u8], Content); 15] = [
            (b"# Roles\n\n| Task | Admin |\n|---|:-:|\n| Refund | Y |\n", Content::MarkdownTable),
            (b"", Content::Empty),
            (b"\xef\xbb\xbf \r\n", Content::Empty),
            (b"\n<!DOCTYPE html>\n<title>Sign in</title>", Content::Html),
            (b"\xff\xfe<\0h\0t\0m\0l\0>\0", Content::Html),
            (b"<?xml version=\"1.0\"?><Error/>", Content::Xml),
            (b"{\"error\": {\"message\": \"Token expired\"}}", error("Token expired")),
            (b"[{\"code\": \"s1\"}]", Content::Json),
            (b"404: Not Found", error("404: Not Found")),
            (b"Error: no such org\nmore", error("Error: no such org")),
            (b"version https://git-lfs.github.com/spec/v1\noid sha256:0\n", Content::LfsPointer),
            (b"---\n# Policy of org acme at revision 4.\n", Content::PolicyExport("acme".into())),
            (b"\x1f\x8b\x08\0", Content::Archive("gzip")),
            (b"PK\x03\x04 xl/workbook.xml", Content::Workbook),
            (b"\0\0\0\0\x01\x02\x03", Content::Binary),
        ];
        for (bytes, expected) in cases {
            assert_eq!(sniff(bytes), Some(expected), "{}", String::from_utf8_lossy(bytes));
        }
    }

    #[test]
    fn tables_and_yaml_are_not_recognised() {
        for text in ["code,name\ns1,Error: none\n", "[Store No],Name\n", "zones:\n  north: {}\n"] {
            assert_eq!(sniff(text.as_bytes()), None, "{text}");
        }
    }
}
