//! Values of any type in a test file, exactly as they are written.
//!
//! The YAML library would round a long decimal, and read `004711` as 4711 and `NO` as false. So it
//! supplies only the structure, with aliases resolved, and each scalar is taken from the text.

use std::collections::{BTreeMap, HashMap};
use std::fmt;

use bailiwick_policy::condition::Number;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_saphyr::Spanned;

use crate::yaml::{self, Location};

/// A value, and where it is defined.
#[derive(Debug)]
pub(super) struct Written {
    shape: Shape,
    location: Location,
}

#[derive(Debug)]
enum Shape {
    Null,
    Text(String),
    /// What the library takes for a number or a boolean.
    Literal,
    List(Vec<Written>),
    Mapping(BTreeMap<String, Written>),
}

/// The spelling of the scalars in a file, by their locations.
#[derive(Debug)]
pub(super) struct Scalars(HashMap<Location, String>);

/// Properties by their dotted names.
#[derive(Default)]
pub(super) struct Flattened {
    /// Each value is in JSON.
    pub values: Vec<(String, String)>,
    /// The properties that no condition can read, each with a description.
    pub unreadable: Vec<(String, String)>,
}

impl Scalars {
    pub fn of(text: &str) -> Self {
        let mut scalars = HashMap::new();
        yaml::search(text, |node| {
            if let Some(text) = node.text() {
                scalars.insert(node.location, text.to_owned());
            }
        });
        Self(scalars)
    }

    fn spelling(&self, value: &Written) -> Option<&str> {
        self.0.get(&value.location).map(String::as_str)
    }
}

impl Written {
    /// The document that the value is, or that it contains as text.
    pub fn into_document(self, scalars: &Scalars) -> String {
        match self.shape {
            Shape::Text(text) => text,
            Shape::Null | Shape::Literal | Shape::List(_) | Shape::Mapping(_) => {
                self.to_yaml(scalars)
            }
        }
    }

    fn to_yaml(&self, scalars: &Scalars) -> String {
        match &self.shape {
            Shape::Null => "null".to_owned(),
            Shape::Text(text) => quoted(text),
            Shape::Literal => scalars.spelling(self).unwrap_or("null").to_owned(),
            Shape::List(items) => {
                let items: Vec<String> = items.iter().map(|item| item.to_yaml(scalars)).collect();
                format!("[{}]", items.join(", "))
            }
            Shape::Mapping(entries) => {
                let entries: Vec<String> = entries
                    .iter()
                    .map(|(key, value)| format!("{}: {}", quoted(key), value.to_yaml(scalars)))
                    .collect();
                format!("{{{}}}", entries.join(", "))
            }
        }
    }
}

impl Flattened {
    pub fn new(properties: &BTreeMap<String, Written>, scalars: &Scalars) -> Self {
        let mut flattened = Self::default();
        for (name, value) in properties {
            flattened.add(name.clone(), value, scalars);
        }
        flattened
    }

    pub fn contains(&self, name: &str) -> bool {
        self.values.iter().chain(&self.unreadable).any(|(own, _)| own == name)
    }

    fn add(&mut self, name: String, value: &Written, scalars: &Scalars) {
        let json = match &value.shape {
            Shape::Mapping(entries) if !entries.is_empty() => {
                for (key, value) in entries {
                    self.add(format!("{name}.{key}"), value, scalars);
                }
                return;
            }
            Shape::Text(text) => Ok(quoted(text)),
            Shape::Literal => scalars.spelling(value).map(to_json).ok_or("has no value"),
            Shape::Null | Shape::Mapping(_) => Err("has no value"),
            Shape::List(_) => Err("is a list"),
        };
        match json {
            Ok(json) => self.values.push((name, json)),
            Err(problem) => {
                let fault = format!("`{name}` {problem}, so it counts as missing");
                self.unreadable.push((name, fault));
            }
        }
    }
}

/// Converts an unquoted scalar. Only JSON's spelling makes it a number.
fn to_json(spelling: &str) -> String {
    if ["true", "false"].iter().any(|boolean| boolean.eq_ignore_ascii_case(spelling)) {
        return spelling.to_ascii_lowercase();
    }
    if spelling.parse::<Number>().is_ok() { spelling.to_owned() } else { quoted(spelling) }
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

impl<'de> Deserialize<'de> for Written {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Spanned { value, defined, .. } = Spanned::<Shape>::deserialize(deserializer)?;
        let location = Location { line: defined.line(), column: defined.column() };
        Ok(Self { shape: value, location })
    }
}

impl<'de> Deserialize<'de> for Shape {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ShapeVisitor)
    }
}

struct ShapeVisitor;

impl<'de> Visitor<'de> for ShapeVisitor {
    type Value = Shape;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E: Error>(self) -> Result<Shape, E> {
        Ok(Shape::Null)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Shape, E> {
        // The library turns a number that overflows, such as `1e999`, into one of these.
        if [".inf", "-.inf", ".nan"].contains(&text) {
            return Ok(Shape::Literal);
        }
        Ok(Shape::Text(text.to_owned()))
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<Shape, E> {
        Ok(Shape::Literal)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<Shape, E> {
        Ok(Shape::Literal)
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Shape, E> {
        Ok(Shape::Literal)
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<Shape, E> {
        Ok(Shape::Literal)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Shape, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(items)).map(Shape::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<Shape, A::Error> {
        BTreeMap::deserialize(MapAccessDeserializer::new(entries)).map(Shape::Mapping)
    }
}
