//! Lists the settings by inspecting the `Deserialize` implementation of [`Config`], so that a new
//! field needs no registration to get its environment variable.

use std::cell::Cell;
use std::iter::once;

use serde::de::value::{Error, MapDeserializer};
use serde::de::{Deserializer, Error as _, IntoDeserializer, Visitor};

use super::{ALIASES, Config};

/// What the names of all variables begin with.
pub(super) const PREFIX: &str = "BAILIWICK_";

/// A key of the configuration that holds a value rather than a table.
#[derive(Clone, Debug)]
pub struct Setting {
    /// The enclosing tables, outermost first, followed by the key.
    pub(super) path: Vec<&'static str>,
    pub(super) kind: Kind,
}

/// The type of a setting, which determines how its variable is parsed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Text,
    Integer,
    Boolean,
    /// Any other type, such as an array.
    Other,
}

impl Setting {
    /// All settings, without their aliases.
    pub fn all() -> Vec<Self> {
        Self::below::<Config>(Vec::new())
    }

    /// The dotted key, such as `tls.ca`.
    pub fn key(&self) -> String {
        self.path.join(".")
    }

    /// The name of the environment variable, such as `BAILIWICK_TLS_CA`.
    pub fn variable(&self) -> String {
        format!("{PREFIX}{}", self.path.join("_").to_ascii_uppercase())
    }

    /// The settings of a configuration of type `T` below a table.
    pub(super) fn below<T: serde::de::DeserializeOwned>(path: Vec<&'static str>) -> Vec<Self> {
        let shape = Cell::new(Shape::Value(Kind::Other));
        // The probe always fails, after it has recorded the shape.
        drop(T::deserialize(Probe { path: &path, shape: &shape }));
        match shape.get() {
            Shape::Value(kind) => vec![Self { path, kind }],
            Shape::Table(keys) => keys
                .iter()
                .map(|key| path.iter().chain([key]).copied().collect::<Vec<_>>())
                .filter(|path| !is_alias(path))
                .flat_map(Self::below::<T>)
                .collect(),
        }
    }
}

fn is_alias(path: &[&str]) -> bool {
    path.split_last().is_some_and(|(key, table)| {
        ALIASES.iter().any(|alias| alias.table == table && alias.alias == *key)
    })
}

#[derive(Clone, Copy)]
enum Shape {
    Value(Kind),
    Table(&'static [&'static str]),
}

/// A deserializer that descends along `path`, records which type is requested there, and fails.
struct Probe<'a> {
    path: &'a [&'static str],
    shape: &'a Cell<Shape>,
}

impl Probe<'_> {
    fn record<T>(self, shape: Shape) -> Result<T, Error> {
        self.shape.set(shape);
        Err(Error::custom("the probe has no data"))
    }
}

macro_rules! record_kind {
    ($kind:ident: $($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
            self.record(Shape::Value(Kind::$kind))
        }
    )*};
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = Error;

    record_kind!(Other: deserialize_any);
    record_kind!(Boolean: deserialize_bool);
    record_kind!(Text: deserialize_str deserialize_string);
    record_kind!(Integer: deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64);

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.path.split_first() {
            None => self.record(Shape::Table(keys)),
            Some((key, path)) => {
                let entry = (*key, Probe { path, shape: self.shape });
                visitor.visit_map(MapDeserializer::<_, Error>::new(once(entry)))
            }
        }
    }

    serde::forward_to_deserialize_any! {
        i8 i16 i32 i64 f32 f64 char bytes byte_buf unit unit_struct seq tuple tuple_struct map enum
        identifier ignored_any
    }
}

impl IntoDeserializer<'_, Error> for Probe<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
