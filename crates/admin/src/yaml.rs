//! Reads YAML strictly and within a budget, and describes errors on one line with their location.

use std::fmt;

use serde::de::{DeserializeOwned, Error as _};
use serde_saphyr::{Error as ParserError, MessageFormatter, UserMessageFormatter};

/// Limits on a YAML document. A server sets them for input from the network.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Budget {
    /// For the user's own files. The parser still limits the expansion of aliases.
    Unlimited,
    Limited {
        /// Maximum size of the input.
        bytes: usize,
        /// Maximum nesting of mappings and sequences.
        depth: usize,
        /// Maximum number of mappings, sequences and scalars, which bounds memory use.
        nodes: usize,
    },
}

/// A position in a text, counted from 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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

/// Why a YAML document can't be read.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum YamlError {
    #[error("the file has {size} bytes, but the limit is {limit}: split it into several files")]
    TooLarge { size: usize, limit: usize },
    #[error(
        "{}the document is too deeply nested or has too many values: split or simplify it",
        prefix(.0)
    )]
    TooComplex(Option<Location>),
    #[error("{0}: the text is not valid UTF-8: save the file as UTF-8")]
    NotUtf8(Location),
    /// A syntax error, an unknown field or a value of the wrong type.
    #[error("{}{message}", prefix(location))]
    Invalid { location: Option<Location>, message: String },
}

impl YamlError {
    /// The stable code of this error.
    pub fn code(&self) -> &'static str {
        match self {
            Self::TooLarge { .. } => "document_too_large",
            Self::TooComplex(_) => "document_too_complex",
            Self::NotUtf8(_) => "invalid_encoding",
            Self::Invalid { .. } => "invalid_yaml",
        }
    }
}

/// Checks the size and the encoding of a document.
pub(crate) fn decode(bytes: &[u8], budget: Budget) -> Result<&str, YamlError> {
    if let Budget::Limited { bytes: limit, .. } = budget
        && bytes.len() > limit
    {
        return Err(YamlError::TooLarge { size: bytes.len(), limit });
    }
    std::str::from_utf8(bytes).map_err(|error| {
        YamlError::NotUtf8(Location::after(bytes.get(..error.valid_up_to()).unwrap_or_default()))
    })
}

/// Deserializes a document, refusing unknown fields at any depth.
pub(crate) fn parse<T: DeserializeOwned>(text: &str, budget: Budget) -> Result<T, YamlError> {
    let budget = match budget {
        Budget::Unlimited => None,
        Budget::Limited { bytes, depth, nodes } => serde_saphyr::budget! {
            max_depth: depth,
            max_nodes: nodes,
            // A node is at most two events, and the stream and the document add two each.
            max_events: nodes.saturating_mul(2).saturating_add(4),
            max_total_scalar_bytes: bytes,
        },
    };
    let options = serde_saphyr::options! { budget: budget };
    let mut unknown = None;
    let value = serde_saphyr::with_deserializer_from_str_with_options(text, options, |yaml| {
        serde_ignored::deserialize(yaml, |path| {
            // The parser gives an error that is created here the location of the current key.
            unknown.get_or_insert_with(|| ParserError::unknown_field(&field_path(&path), &[]));
        })
    });
    unknown.map_or(value, Err).map_err(|error| convert(&error))
}

/// Formats the path of an ignored field, without the segments that stand for `Option`s.
pub(crate) fn field_path(path: &serde_ignored::Path<'_>) -> String {
    path.to_string().replace(".?", "")
}

pub(crate) fn convert(error: &ParserError) -> YamlError {
    let location = error.location().map(|at| Location { line: at.line(), column: at.column() });
    if exceeds_budget(error) {
        return YamlError::TooComplex(location);
    }
    let message = match error.without_snippet() {
        ParserError::DuplicateMappingKey { key, .. } => {
            format!("duplicate key `{}`", key.as_deref().unwrap_or("(unknown)"))
        }
        ParserError::MultipleDocuments { .. } => {
            "unexpected second YAML document: the file must contain only one".to_owned()
        }
        ParserError::NullIntoString { .. } => "missing value".to_owned(),
        ParserError::InvalidScalar { ty: "boolean", .. } => "expected `true` or `false`".to_owned(),
        ParserError::InvalidScalar { .. } => "invalid or out-of-range number".to_owned(),
        ParserError::Unexpected { expected: "mapping start", .. } => {
            "expected a mapping, such as `name: …`".to_owned()
        }
        ParserError::Unexpected { expected: "sequence start", .. } => {
            "expected a list: `[…]`, or lines that start with `-`".to_owned()
        }
        ParserError::SerdeUnknownField { field, expected, .. } if expected.is_empty() => {
            format!("unknown field `{field}`")
        }
        ParserError::SerdeUnknownField { field, expected, .. } => {
            format!("unknown field `{field}`: expected one of {}", expected.join(", "))
        }
        ParserError::SerdeMissingField { field, .. } => format!("missing field `{field}`"),
        ParserError::SerdeUnknownVariant { variant, expected, .. } => {
            format!("unknown value `{variant}`: expected one of {}", expected.join(", "))
        }
        other => UserMessageFormatter.format_message(other).replace('\n', " "),
    };
    YamlError::Invalid { location, message }
}

fn exceeds_budget(error: &ParserError) -> bool {
    match error.without_snippet() {
        ParserError::Budget { .. }
        | ParserError::AliasReplayLimitExceeded { .. }
        | ParserError::AliasReplayStackDepthExceeded { .. } => true,
        ParserError::AliasError { error, .. } => exceeds_budget(error),
        _ => false,
    }
}

fn prefix(location: &Option<Location>) -> String {
    location.map(|location| format!("{location}: ")).unwrap_or_default()
}
