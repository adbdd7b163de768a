//! Describes the errors of the YAML library for whoever writes the file.

use bailiwick_policy::name::abbreviate;
use serde_saphyr::budget::BudgetBreach;
use serde_saphyr::granit_parser::{ErrorKind, ScanError};
use serde_saphyr::{Error as ParserError, MessageFormatter, UserMessageFormatter};

use super::walk::{Value, location_of, search};
use super::{Budget, Excess, Location, YamlError};

/// Describes an error in the syntax.
pub(super) fn syntax_error(error: &ScanError, budget: Budget) -> YamlError {
    let location = Some(location_of(error.marker()));
    let message = match error.kind() {
        ErrorKind::RecursionLimitExceeded => {
            return YamlError::TooComplex { location, excess: Excess::Depth(budget.depth) };
        }
        ErrorKind::UnclosedQuotedScalar | ErrorKind::DocumentIndicatorInQuotedScalar => {
            "a quote is not closed, or the file is truncated".to_owned()
        }
        ErrorKind::UnclosedFlowCollection { open } => {
            format!("a `{open}` is not closed, or the file is truncated")
        }
        ErrorKind::UnexpectedEof
        | ErrorKind::UnexpectedEofFlowMapping
        | ErrorKind::UnexpectedEofFlowSequence
        | ErrorKind::UnexpectedEofImplicitFlowMapping => {
            "the file ends unexpectedly: it is truncated, or lacks a closing bracket".to_owned()
        }
        ErrorKind::MappingValueNotAllowed => {
            "unexpected `:`: correct the indentation, or put a value that contains `: ` in quotes"
                .to_owned()
        }
        ErrorKind::ExpectedBlockMappingKey | ErrorKind::ExpectedBlockSequenceEntry => {
            "expected another key or list item: correct the indentation, or quote the whole value"
                .to_owned()
        }
        ErrorKind::SimpleKeyExpected => "expected `key: value`: add the colon".to_owned(),
        ErrorKind::UnknownAnchor => {
            "the alias has no anchor earlier in the same document: define one with `&name`, or \
             put a value that starts with `*` in quotes"
                .to_owned()
        }
        _ => format!("invalid syntax: {}", error.info()),
    };
    YamlError::Invalid { location, message }
}

/// Like [`convert`], and names the object. Also names the field and the value if the value has the
/// wrong type.
pub(super) fn describe(error: &ParserError, text: &str, budget: Budget) -> YamlError {
    let is_about_value = match cause(error) {
        ParserError::NullIntoString { .. }
        | ParserError::InvalidScalar { .. }
        | ParserError::Unexpected { .. } => true,
        // Most of our own messages quote the value already.
        ParserError::Message { msg, .. } => !msg.contains('`'),
        _ => false,
    };
    let (location, mut message) = match convert(error, budget) {
        YamlError::Invalid { location: Some(location), message } => (location, message),
        other => return other,
    };

    if is_about_value && let Some(found) = value_at(text, location) {
        message.insert_str(0, &found);
    } else if let Some(object) = object_at(text, location)
        && !message.contains(&format!("`{object}"))
    {
        message += &format!(" (in `{}`)", abbreviate(&object));
    }
    YamlError::Invalid { location: Some(location), message }
}

/// Describes an error of the deserializer.
pub(crate) fn convert(error: &ParserError, budget: Budget) -> YamlError {
    let location = error.location().map(|at| Location { line: at.line(), column: at.column() });
    let too_complex = |excess| YamlError::TooComplex { location, excess };
    let message = match cause(error) {
        ParserError::Budget { breach: BudgetBreach::Depth { .. }, .. }
        | ParserError::AliasReplayStackDepthExceeded { .. } => {
            return too_complex(Excess::Depth(budget.depth));
        }
        ParserError::Budget {
            breach: BudgetBreach::ScalarBytes { .. } | BudgetBreach::RecordedAnchorBytes { .. },
            ..
        } => return too_complex(Excess::Text(budget.bytes)),
        ParserError::Budget { .. } | ParserError::AliasReplayLimitExceeded { .. } => {
            return too_complex(Excess::Values(budget.nodes));
        }
        ParserError::DuplicateMappingKey { key, .. } => {
            format!("duplicate key `{}`", abbreviate(key.as_deref().unwrap_or("(unknown)")))
        }
        ParserError::MultipleDocuments { .. } => {
            "unexpected second YAML document: the file must contain only one".to_owned()
        }
        ParserError::NullIntoString { .. } => {
            "missing value; if `null` or `~` is the text, put it in quotes".to_owned()
        }
        ParserError::InvalidScalar { ty: "boolean", .. } => "expected `true` or `false`".to_owned(),
        ParserError::InvalidScalar { .. } => "expected a whole number within its range".to_owned(),
        ParserError::Unexpected { expected: "mapping start", .. } => {
            "expected a mapping, such as `name: …`".to_owned()
        }
        ParserError::Unexpected { expected: "sequence start", .. } => {
            "expected a list: `[…]`, or lines that start with `-`".to_owned()
        }
        ParserError::Unexpected { expected, .. } if expected.contains("scalar") => {
            "expected a single value; put text that starts with `[` or `{` in quotes".to_owned()
        }
        ParserError::SerdeUnknownField { field, expected, .. } if expected.is_empty() => {
            format!("unknown field `{}`", abbreviate(field))
        }
        ParserError::SerdeUnknownField { field, expected, .. } => {
            format!(
                "unknown field `{}`: expected one of {}",
                abbreviate(field),
                expected.join(", ")
            )
        }
        ParserError::SerdeMissingField { field, .. } => format!("missing field `{field}`"),
        ParserError::SerdeUnknownVariant { variant, expected, .. } => {
            format!(
                "unknown value `{}`: expected one of {}",
                abbreviate(variant),
                expected.join(", ")
            )
        }
        other => UserMessageFormatter.format_message(other).replace('\n', " "),
    };
    YamlError::Invalid { location, message }
}

/// The error itself, if it occurred within an alias.
fn cause(error: &ParserError) -> &ParserError {
    match error.without_snippet() {
        ParserError::AliasError { error, .. } => cause(error),
        other => other,
    }
}

/// Describes the value at a location, as the start of a message.
fn value_at(text: &str, location: Location) -> Option<String> {
    let mut found = None;
    search(text, |node| {
        if node.location != location {
            return;
        }
        let field = match node.path {
            [] => "the document".to_owned(),
            _ => format!("`{}`", abbreviate(&node.dotted_path())),
        };
        found = Some(match node.value {
            Value::Scalar { text: "" | "~", .. } | Value::Alias => format!("{field}: "),
            Value::Scalar { text, .. } => format!("{field} is `{}`: ", abbreviate(text)),
            Value::Mapping => format!("{field} is a mapping: "),
            Value::List => format!("{field} is a list: "),
        });
    });
    found
}

/// The section and the entry in which a key or a value is, as in `stores.north-7`.
fn object_at(text: &str, location: Location) -> Option<String> {
    let mut object = String::new();
    let mut is_reached = false;
    search(text, |node| {
        if is_reached || node.line > location.line {
            return;
        }
        let steps: Vec<String> = node.path.iter().take(2).map(ToString::to_string).collect();
        object = steps.join(".");
        // A mapping starts where its first key does, so it does not end the search.
        is_reached = node.location > location
            || (node.location == location && !matches!(node.value, Value::Mapping));
    });
    Some(object).filter(|object| !object.is_empty())
}
