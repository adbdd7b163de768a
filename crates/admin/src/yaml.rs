//! Reads YAML and JSON files as editors, templating tools and pipelines produce them.
//!
//! `decode` turns the bytes into text. `walk` then checks the syntax and the limits without
//! expanding any alias, and only then is the text deserialized. If a step fails, `diagnose` looks
//! for the cause, and `messages` describes the error on one line with its location.

mod diagnose;
mod messages;
mod strict;
#[cfg(test)]
mod tests;
mod walk;

use std::fmt;

use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE};
use serde::de::DeserializeOwned;

pub(crate) use self::diagnose::{diagnose, find_placeholder, unrendered};
pub(crate) use self::messages::convert;
pub(crate) use self::strict::field_path;
use self::strict::{Strict, is_extension};
pub(crate) use self::walk::{Node, Step, Value, search};
use crate::sniff::sniff;

/// Maximum size of a policy file, a test file or a catalogue that `bailiwick` reads, and of its
/// text with its aliases expanded.
// limits.md: requests
pub const FILE_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Maximum number of keys and values in a policy file or a test file that `bailiwick` reads, with
/// its aliases expanded. Anchors, aliases, merge keys and documents have no limit of their own.
// limits.md: requests
pub const FILE_VALUES_MAX: usize = 32_000_000;
/// Maximum nesting depth of a policy file or a test file.
///
/// A policy file needs 8 levels.
// limits.md: requests
pub const DEPTH_MAX: usize = 32;

/// Limits on a YAML file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Budget {
    /// Maximum size of the input, and of its text with every alias expanded.
    pub bytes: usize,
    /// Maximum nesting of mappings and lists.
    pub depth: usize,
    /// Maximum number of mappings, lists and scalars, which bounds memory use.
    pub nodes: usize,
}

impl Budget {
    /// For the user's own files. A server sets lower limits for input from the network.
    pub const LOCAL: Self =
        Self { bytes: FILE_BYTES_MAX, depth: DEPTH_MAX, nodes: FILE_VALUES_MAX };

    /// Parser options under which no limit of the library is lower than this budget.
    pub(crate) fn options(self) -> serde_saphyr::Options {
        // A node is at most two events, and a document adds two more.
        let events = self.nodes.saturating_mul(4).saturating_add(4);
        let budget = serde_saphyr::budget! {
            max_depth: self.depth,
            max_nodes: self.nodes,
            max_events: events,
            max_aliases: self.nodes,
            max_anchors: self.nodes,
            max_merge_keys: self.nodes,
            max_documents: self.nodes,
            max_recorded_anchor_events: events,
            max_recorded_anchor_bytes: self.bytes,
            max_total_scalar_bytes: self.bytes,
            enforce_alias_anchor_ratio: false,
        };
        let aliases = serde_saphyr::alias_limits! { max_total_replayed_events: events };
        serde_saphyr::options! {
            budget: budget,
            alias_limits: aliases,
            emit_comments: false,
            with_snippet: false,
            non_finite_float_policy: serde_saphyr::NonFiniteFloatPolicy::AsString,
        }
    }
}

/// A position in a text, counted from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Location {
    pub line: u64,
    pub column: u64,
}

impl Location {
    /// The position of the byte that follows `prefix`.
    pub(crate) fn after(prefix: &[u8]) -> Self {
        let text = String::from_utf8_lossy(prefix);
        let last_line = text.rsplit('\n').next().unwrap_or_default();
        Self {
            line: text.matches('\n').count() as u64 + 1,
            column: last_line.chars().count() as u64 + 1,
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}", self.line, self.column)
    }
}

/// Why a YAML or JSON file can't be read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum YamlError {
    #[error(
        "the file is larger than the limit of {}: check that it is the right file, or split it",
        size(*limit)
    )]
    TooLarge { limit: usize },
    #[error("{}the file {excess}: split or simplify it", prefix(location))]
    TooComplex { location: Option<Location>, excess: Excess },
    #[error("{location}: the text is not valid {encoding}: save the file as UTF-8")]
    InvalidEncoding { location: Location, encoding: &'static str },
    /// Nothing but comments, `null` or `{}`. Holds the kind of file that is expected.
    #[error("the file has no content, but {0} is expected: check the step that produced it")]
    Empty(&'static str),
    /// Another kind of file, or the output of a step that failed.
    #[error("{0}")]
    WrongContent(String),
    /// A placeholder, a conflict marker or a colour code.
    #[error("line {line}: {message}")]
    Leftover { line: u64, message: String },
    /// A syntax error, an unknown field or a value of the wrong type.
    #[error("{}{message}", prefix(location))]
    Invalid { location: Option<Location>, message: String },
}

/// The limit that a file exceeds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Excess {
    #[error("is nested more than {0} levels deep")]
    Depth(usize),
    #[error("has more than {0} keys and values, with its aliases expanded")]
    Values(usize),
    #[error("has more than {} of text, with its aliases expanded", size(*.0))]
    Text(usize),
}

impl YamlError {
    /// The stable code of this error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::TooLarge { .. } => "document_too_large",
            Self::TooComplex { .. } => "document_too_complex",
            Self::InvalidEncoding { .. } => "invalid_encoding",
            Self::Empty(_) => "document_empty",
            Self::WrongContent(_) => "wrong_content",
            Self::Leftover { .. } => "unprocessed_text",
            Self::Invalid { .. } => "invalid_yaml",
        }
    }

    /// The line of the error, if it has one.
    pub(crate) fn line(&self) -> Option<u64> {
        match self {
            Self::TooLarge { .. } | Self::Empty(_) | Self::WrongContent(_) => None,
            Self::TooComplex { location, .. } | Self::Invalid { location, .. } => {
                location.map(|location| location.line)
            }
            Self::InvalidEncoding { location, .. } => Some(location.line),
            Self::Leftover { line, .. } => Some(*line),
        }
    }
}

/// Decodes UTF-8 or UTF-16 to text with `\n` line endings and without byte order marks. `expected`
/// names the kind of file for messages, as in "a policy file".
pub(crate) fn decode(
    bytes: &[u8],
    budget: Budget,
    expected: &'static str,
) -> Result<String, YamlError> {
    if bytes.len() > budget.bytes {
        return Err(YamlError::TooLarge { limit: budget.bytes });
    }
    // A byte order mark takes precedence. Without one, a file begins with an ASCII character.
    let encoding = match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
            let message = "the file is encoded as UTF-32: save it as UTF-8";
            return Err(YamlError::WrongContent(message.to_owned()));
        }
        [1..=127, 0, ..] => UTF_16LE,
        [0, 1..=127, ..] => UTF_16BE,
        _ => UTF_8,
    };
    let (text, encoding, has_errors) = encoding.decode(bytes);
    if has_errors {
        let valid = text.split('\u{fffd}').next().unwrap_or_default();
        let location = Location::after(valid.as_bytes());
        return Err(diagnose::wrong_content(sniff(bytes), expected)
            .unwrap_or(YamlError::InvalidEncoding { location, encoding: encoding.name() }));
    }
    let mut text = text.into_owned();
    // Concatenated files have a byte order mark at the start of each part.
    for (from, to) in [("\r\r\n", "\n"), ("\r\n", "\n"), ("\r", "\n"), ("\n\u{feff}", "\n")] {
        if text.contains(from) {
            text = text.replace(from, to);
        }
    }
    Ok(text)
}

/// Deserializes the documents of a file that are not empty, of which there must be at least one.
/// Unknown fields are refused at any depth, except for top-level keys that start with `x-`, which
/// can hold anchors. `inspect` sees every value as it is written.
pub(crate) fn parse_all<T: DeserializeOwned>(
    text: &str,
    budget: Budget,
    expected: &'static str,
    mut inspect: impl FnMut(&Node<'_>),
) -> Result<Vec<T>, YamlError> {
    // The parser would take colour codes, some conflict markers and JSON comments for a part of a
    // value.
    if let Some(error) =
        diagnose::tool_output(text, expected).or_else(|| diagnose::json_comment(text))
    {
        return Err(error);
    }
    let mut has_content = false;
    let walked = walk::walk(text, budget, |node| {
        if let Some(Step::Key(key)) = node.path.first() {
            if is_extension(key) {
                return;
            }
            has_content = true;
        }
        inspect(node);
    });
    let documents = walked.and_then(|()| {
        serde_saphyr::from_multiple_with_options::<Strict<T>>(text, budget.options())
            .map_err(|error| messages::describe(&error, text, budget))
    });
    match documents {
        Ok(documents) if has_content => Ok(documents.into_iter().map(|it| it.0).collect()),
        Ok(_) => Err(YamlError::Empty(expected)),
        Err(error) => Err(diagnose(text, error.line(), expected).unwrap_or(error)),
    }
}

/// Fails if a file with anchors exceeds the limits, without expanding its aliases.
pub(crate) fn check_aliases(text: &str, budget: Budget) -> Result<(), Excess> {
    if !text.contains('&') {
        return Ok(());
    }
    match walk::walk(text, budget, |_| {}) {
        Err(YamlError::TooComplex { excess, .. }) => Err(excess),
        _ => Ok(()),
    }
}

/// Reads a file that has one YAML or JSON document.
pub(crate) fn load<T: DeserializeOwned>(
    bytes: &[u8],
    budget: Budget,
    expected: &'static str,
) -> Result<T, YamlError> {
    let text = decode(bytes, budget, expected)?;
    let mut documents = parse_all(&text, budget, expected, |_| {})?.into_iter();
    match (documents.next(), documents.next()) {
        (Some(document), None) => Ok(document),
        (None, _) => Err(YamlError::Empty(expected)),
        (Some(_), Some(_)) => Err(YamlError::Invalid {
            location: None,
            message: format!("the file has several documents, but {expected} is only one"),
        }),
    }
}

/// Reads a JSON file of another system's format, in which unknown fields are ignored.
pub fn load_json<T: DeserializeOwned>(
    bytes: &[u8],
    expected: &'static str,
) -> Result<T, YamlError> {
    let text = decode(bytes, Budget::LOCAL, expected)?;
    serde_json::from_str(&text).map_err(|error| {
        diagnose(&text, Some(error.line() as u64), expected).unwrap_or_else(|| YamlError::Invalid {
            location: None,
            message: format!("expected {expected}: {error}"),
        })
    })
}

fn prefix(location: &Option<Location>) -> String {
    location.map(|location| format!("{location}: ")).unwrap_or_default()
}

fn size(bytes: usize) -> String {
    match bytes >> 20 {
        0 => format!("{bytes} bytes"),
        mebibytes => format!("{mebibytes} MiB"),
    }
}
