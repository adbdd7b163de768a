//! Parses JSON or YAML into a tree that holds only what [`Shape`] selects, with line numbers.

use std::cell::{Cell, RefCell};
use std::fmt;

use bailiwick_policy::name::abbreviate;
use encoding_rs::{Encoding, UTF_8};
use serde::Deserialize;
use serde::de::{self, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use serde_saphyr::Spanned;

use super::shape::Shape;
use super::{DOCUMENT_BYTES_MAX, Problem};
use crate::import::error::RowErrorCode;
use crate::import::reading::text::{LineCounter, unmarked_utf_16};
use crate::yaml::{self, Budget, Excess, YamlError};

/// Maximum number of keys and values in a YAML document for `import openapi`, with its aliases
/// expanded.
// limits.md: requests
pub const DOCUMENT_VALUES_MAX: usize = 8_000_000;
/// Maximum nesting depth of a YAML document for `import openapi`.
///
/// Schemas can be deep.
// limits.md: requests
pub const DOCUMENT_DEPTH_MAX: usize = 64;

const BUDGET: Budget =
    Budget { bytes: DOCUMENT_BYTES_MAX, depth: DOCUMENT_DEPTH_MAX, nodes: DOCUMENT_VALUES_MAX };

/// Maximum memory for a tree, which can be much larger than its text.
pub(super) const TREE_BYTES_MAX: usize = 64 * 1024 * 1024;

pub(super) const TOO_COMPLEX: &str =
    "the document is too deeply nested or has too many values: split or simplify it";

/// A value in the document.
#[derive(Debug)]
pub(super) struct Node {
    /// The line of its key, or of the nearest key above it.
    pub line: u64,
    /// The approximate memory that it occupies with its descendants.
    pub bytes: usize,
    pub value: Value,
}

#[derive(Debug)]
pub(super) enum Value {
    Null,
    /// Any other scalar.
    Text(String),
    List(Vec<Node>),
    /// Sorted by key.
    Map(Vec<(String, Node)>),
    Skipped,
}

impl Node {
    /// A field of a mapping, unless it is absent or null.
    pub fn get(&self, key: &str) -> Option<&Self> {
        let Value::Map(entries) = &self.value else { return None };
        let index = entries.binary_search_by(|(name, _)| name.as_str().cmp(key)).ok()?;
        entries.get(index).map(|(_, node)| node).filter(|node| !matches!(node.value, Value::Null))
    }

    /// The text of a field, if it is a scalar.
    pub fn get_text(&self, key: &str) -> Option<&str> {
        self.get(key)?.as_text()
    }

    pub fn as_text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    /// The entries of a mapping. `what` names the node in the error.
    pub fn entries(&self, what: &str) -> Result<&[(String, Self)], Problem> {
        match &self.value {
            Value::Map(entries) => Ok(entries),
            _ => Err(Problem::new(self.line, format!("{what} must be an object"))),
        }
    }

    /// The items of a list. `what` names the node in the error.
    pub fn items(&self, what: &str) -> Result<&[Self], Problem> {
        match &self.value {
            Value::List(items) => Ok(items),
            _ => Err(Problem::new(self.line, format!("{what} must be a list"))),
        }
    }

    /// The items of a field that is a list; none if the field is absent.
    pub fn list(&self, key: &str) -> Result<&[Self], Problem> {
        match self.get(key) {
            Some(node) => node.items(&format!("`{key}`")),
            None => Ok(&[]),
        }
    }
}

/// Parses a document: as JSON if it starts with a bracket, and otherwise as YAML.
pub(super) fn parse(bytes: &[u8], encoding: Option<&'static Encoding>) -> Result<Node, Problem> {
    if bytes.len() > DOCUMENT_BYTES_MAX {
        let limit = DOCUMENT_BYTES_MAX >> 20;
        let message = format!("the document is larger than {limit} MiB: split it into several");
        return Err(Problem::new(1, message));
    }

    let encoding = encoding.or_else(|| unmarked_utf_16(bytes)).unwrap_or(UTF_8);
    let (text, used, has_errors) = encoding.decode(bytes);
    if has_errors {
        let line = LineCounter::new(&text, 1).line_at(text.find('\u{fffd}').unwrap_or_default());
        let message = format!("the file is not valid {}: save it as UTF-8", used.name());
        return Err(Problem { line, code: RowErrorCode::InvalidEncoding, message });
    }

    let parsed = match text.trim_start().chars().next() {
        None => Err(Problem::new(1, "the file is empty: expected an OpenAPI document")),
        Some('{' | '[') => parse_json(&text),
        Some(_) => parse_yaml(&text).or_else(|problem| match without_empty_documents(&text) {
            Some(text) => parse_yaml(&text),
            None => Err(problem),
        }),
    };

    // If the result is not an OpenAPI document, diagnosing the text may give a better error.
    let line = match &parsed {
        Ok(root) if root.get("openapi").or(root.get("swagger")).is_some() => return parsed,
        Ok(_) => None,
        Err(problem) => Some(problem.line),
    };
    match yaml::diagnose(&text, line, "an OpenAPI document") {
        None | Some(YamlError::Empty(_)) => parsed,
        Some(YamlError::Leftover { line, message }) => Err(Problem::new(line, message)),
        Some(YamlError::Invalid { location: Some(location), message }) => {
            Err(Problem::new(location.line, message))
        }
        Some(cause) => Err(Problem::new(1, cause.to_string())),
    }
}

/// Blanks the document markers before and after the content, which templating tools leave around
/// empty documents. Returns `None` if the text has no marker.
fn without_empty_documents(text: &str) -> Option<String> {
    let is_marker =
        |line: &str| matches!(line.split(" #").next().map(str::trim_end), Some("---" | "..."));
    let is_content = |line: &str| {
        !is_marker(line) && !line.trim().is_empty() && !line.trim_start().starts_with('#')
    };

    let mut lines: Vec<&str> = text.lines().collect();
    let first = lines.iter().position(|line| is_content(line) && !line.starts_with('%'))?;
    let last = lines.iter().rposition(|line| is_content(line))?;
    if !lines.iter().any(|line| is_marker(line)) {
        return None;
    }

    lines.truncate(last + 1);
    lines.iter_mut().take(first).for_each(|line| *line = "");
    Some(lines.join("\n"))
}

fn parse_json(text: &str) -> Result<Node, Problem> {
    let lines = RefCell::new(LineCounter::new(text, 1));
    let parser = Parser { format: Format::Json { text, lines }, bytes: Cell::new(0) };
    let mut json = serde_json::Deserializer::from_str(text);
    let root = parser.root().deserialize(&mut json).and_then(|root| json.end().map(|()| root));

    root.map_err(|error| {
        let message = if error.is_eof() {
            "the JSON ends unexpectedly: the file is truncated, or lacks a closing bracket".into()
        } else {
            format!("invalid JSON: {error}")
        };
        Problem::new(error.line().max(1) as u64, message)
    })
}

fn parse_yaml(text: &str) -> Result<Node, Problem> {
    let too_complex = |line, excess: Excess| {
        Problem::new(line, format!("the document {excess}: split or simplify it"))
    };
    yaml::check_aliases(text, BUDGET).map_err(|excess| too_complex(1, excess))?;

    let parser = Parser { format: Format::Yaml, bytes: Cell::new(0) };
    serde_saphyr::with_deserializer_from_str_with_options(text, BUDGET.options(), |yaml| {
        parser.root().deserialize(yaml)
    })
    .map_err(|error| {
        let line = error.location().map_or(1, |location| location.line());
        match yaml::convert(&error, BUDGET) {
            YamlError::Invalid { message, .. } => {
                Problem::new(line, format!("invalid YAML: {message}"))
            }
            YamlError::TooComplex { excess, .. } => too_complex(line, excess),
            other => Problem::new(line, other.to_string()),
        }
    })
}

enum Format<'a> {
    Json { text: &'a str, lines: RefCell<LineCounter<'a>> },
    Yaml,
}

struct Parser<'a> {
    format: Format<'a>,
    /// The size of the tree so far.
    bytes: Cell<usize>,
}

impl<'a> Parser<'a> {
    fn root(&self) -> Seed<'_, 'a> {
        Seed { parser: self, shape: Shape::Root, line: 1 }
    }

    /// Reads the next key of a mapping, and its line.
    fn next_key<'de, A: MapAccess<'de>>(
        &self,
        map: &mut A,
    ) -> Result<Option<(String, u64)>, A::Error> {
        match &self.format {
            Format::Yaml => {
                let key = map.next_key::<Spanned<String>>()?;
                Ok(key.map(|key| (key.value, key.defined.line())))
            }
            Format::Json { text, lines } => {
                // A raw value is a slice of the text, so its address gives its position.
                let Some(raw) = map.next_key::<&'de RawValue>()? else { return Ok(None) };
                let offset = raw.get().as_ptr().addr().saturating_sub(text.as_ptr().addr());
                let key = serde_json::from_str::<String>(raw.get())
                    .map_err(<A::Error as de::Error>::custom)?;
                Ok(Some((key, lines.borrow_mut().line_at(offset))))
            }
        }
    }

    fn allocate<E: de::Error>(&self, bytes: usize) -> Result<(), E> {
        self.bytes.set(self.bytes.get().saturating_add(bytes));
        if self.bytes.get() > TREE_BYTES_MAX { Err(E::custom(TOO_COMPLEX)) } else { Ok(()) }
    }
}

/// Reads one node.
#[derive(Clone, Copy)]
struct Seed<'p, 'a> {
    parser: &'p Parser<'a>,
    shape: Shape,
    line: u64,
}

impl<'de> DeserializeSeed<'de> for Seed<'_, '_> {
    type Value = Node;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Node, D::Error> {
        let before = self.parser.bytes.get();
        let value = match (self.shape, &self.parser.format) {
            (Shape::Skipped, _) => IgnoredAny::deserialize(deserializer).map(|_| Value::Skipped)?,
            // Asking for a string keeps the spelling of scalars such as `1.10` and `no`.
            (Shape::Text, Format::Yaml) => {
                Option::<String>::deserialize(deserializer)?.map_or(Value::Null, Value::Text)
            }
            _ => deserializer.deserialize_any(self)?,
        };

        let text_bytes = if let Value::Text(text) = &value { text.len() } else { 0 };
        self.parser.allocate::<D::Error>(size_of::<(String, Node)>() + text_bytes)?;
        Ok(Node { line: self.line, bytes: self.parser.bytes.get() - before, value })
    }
}

/// Accepts a value of any type. The code that uses the node reports a wrong one, with its place.
impl<'de> Visitor<'de> for Seed<'_, '_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a part of an OpenAPI document")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<Value, E> {
        Ok(Value::Text(value.to_string()))
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<Value, E> {
        Ok(Value::Text(value.to_string()))
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<Value, E> {
        Ok(Value::Text(value.to_string()))
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<Value, E> {
        Ok(Value::Text(format!("{value:?}")))
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<Value, E> {
        Ok(Value::Text(value.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let Shape::ListOf(shape) = self.shape else {
            return IgnoredAny.visit_seq(list).map(|_| Value::Skipped);
        };
        let mut items = Vec::new();
        while let Some(item) = list.next_element_seed(Seed { shape: *shape, ..self })? {
            items.push(item);
        }
        Ok(Value::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        if !self.shape.is_mapping() {
            return IgnoredAny.visit_map(map).map(|_| Value::Skipped);
        }

        let mut entries: Vec<(String, Node)> = Vec::new();
        while let Some((key, line)) = self.parser.next_key(&mut map)? {
            self.parser.allocate::<A::Error>(key.len())?;
            let node = map.next_value_seed(Seed { shape: self.shape.field(&key), line, ..self })?;
            entries.push((key, node));
        }
        entries.sort_by(|one, other| one.0.cmp(&other.0));

        // Parsers disagree on which of two equal keys counts, and one of them may be `security`.
        let mut pairs = entries.iter().zip(entries.iter().skip(1));
        if let Some(((key, first), (_, second))) = pairs.find(|(one, other)| one.0 == other.0) {
            return Err(de::Error::custom(format!(
                "duplicate key `{}` on lines {} and {}, in the object that ends",
                abbreviate(key),
                first.line,
                second.line
            )));
        }
        Ok(Value::Map(entries))
    }
}
