//! Decodes the properties of a resource, an action and a context. Only strings, numbers and booleans
//! are kept, because no decision depends on any other value.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bailiwick_policy::condition::{Properties, PropertyMap, Value};
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::OBLIGATION_TYPE;
use super::json::{Array, STRING_BYTES_MAX, Text};

/// Maximum number of properties of one resource or action in an AuthZEN request.
///
/// Applies to the context too.
// limits.md: gateways
const PROPERTIES_MAX: usize = 1_000;
/// An estimate of the memory that a property takes in addition to its text.
const PROPERTY_OVERHEAD_BYTES: usize = 128;
const SUPPORTED_OBLIGATIONS: &str = "supported_obligations";

/// The `context` of a request.
#[derive(Default)]
pub(super) struct ContextFields {
    pub accepts_obligations: bool,
    pub properties: PropertyMap,
}

/// The memory that properties take in addition to their text.
pub(super) fn overhead(PropertyMap(map): &PropertyMap) -> usize {
    map.as_ref().map_or(0, |map| map.len() * PROPERTY_OVERHEAD_BYTES)
}

/// Decodes the properties of a resource. Those that every check reads must be strings, because
/// ignoring one would decide another request than the caller meant.
pub(super) fn of_resource<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<PropertyMap, D::Error> {
    let strings = &[
        Properties::PLACE,
        Properties::CREATED_BY,
        Properties::ASSIGNED_TO,
        Properties::BODY_TYPE,
    ];
    deserializer.deserialize_option(MapVisitor { strings })
}

/// Decodes the properties of an action.
pub(super) fn of_action<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<PropertyMap, D::Error> {
    deserializer.deserialize_option(MapVisitor { strings: &[] })
}

struct MapVisitor {
    /// The properties that must be strings.
    strings: &'static [&'static str],
}

impl<'de> Visitor<'de> for MapVisitor {
    type Value = PropertyMap;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_none<E: Error>(self) -> Result<PropertyMap, E> {
        Ok(PropertyMap::default())
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<PropertyMap, D::Error> {
        deserializer.deserialize_map(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<PropertyMap, A::Error> {
        let mut map = BTreeMap::new();
        while let Some(Text(name)) = object.next_key()? {
            if map.len() == PROPERTIES_MAX {
                return Err(A::Error::custom(format!("more than {PROPERTIES_MAX} properties")));
            }
            if map.contains_key(&name) {
                return Err(A::Error::custom(format!("duplicate field `{}`", name.escape_debug())));
            }
            let value = if self.strings.contains(&&*name) {
                object.next_value::<Option<Text>>()?.map(|Text(text)| Value::Text(text))
            } else {
                scalar(object.next_value()?)
            };
            map.insert(name, value);
        }
        Ok(PropertyMap(Some(Arc::new(map))))
    }
}

impl<'de> Deserialize<'de> for ContextFields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ContextVisitor)
    }
}

struct ContextVisitor;

impl<'de> Visitor<'de> for ContextVisitor {
    type Value = ContextFields;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    /// Callers may put anything in a context, so a repeated or excess member counts as missing
    /// instead of failing the request.
    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<ContextFields, A::Error> {
        let (mut map, mut types) = (BTreeMap::new(), None);
        while let Some(name) = object.next_key::<String>()? {
            if name == SUPPORTED_OBLIGATIONS {
                if types.replace(object.next_value::<Option<Array<Text>>>()?).is_some() {
                    return Err(A::Error::duplicate_field(SUPPORTED_OBLIGATIONS));
                }
                continue;
            }
            let value = scalar(object.next_value()?);
            if let Some(repeated) = map.get_mut(name.as_str()) {
                *repeated = None;
            } else if map.len() < PROPERTIES_MAX {
                map.insert(Arc::<str>::from(name), value);
            }
        }
        let mut types = types.iter().flatten().flat_map(|types| &types.0);
        Ok(ContextFields {
            accepts_obligations: types.any(|kind| &**kind == OBLIGATION_TYPE),
            properties: PropertyMap((!map.is_empty()).then(|| Arc::new(map))),
        })
    }
}

fn scalar(json: &RawValue) -> Option<Value> {
    Value::from_json(json.get())
        .filter(|it| !matches!(it, Value::Text(text) if text.len() > STRING_BYTES_MAX))
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::condition::Decimal;

    use super::*;

    fn parse(text: &str) -> Result<PropertyMap, serde_json::Error> {
        of_action(&mut serde_json::Deserializer::from_str(text))
    }

    #[test]
    fn only_values_that_a_test_can_read_are_kept() {
        let long = format!("\"{}\"", "a".repeat(STRING_BYTES_MAX + 1));
        for (value, expected) in [
            ("true", Some(Value::Boolean(true))),
            (r#""true""#, Some(Value::Text("true".into()))),
            ("-2", Some(Value::Number(Decimal::from(-2)))),
            ("2.0", Some(Value::Number(Decimal::from(2)))),
            ("2e3", Some(Value::Number(Decimal::from(2_000)))),
            (
                "50.000000000000000001",
                Some(Value::Number("50000000000000000001e-18".parse().unwrap())),
            ),
            ("50.0000000000000000001", None),
            ("1e30", None),
            ("18446744073709551615", None),
            ("null", None),
            (r#"[1,{"a":2}]"#, None),
            (r#"{"a":[1]}"#, None),
            (long.as_str(), None),
        ] {
            let map = parse(&format!(r#"{{"a":{value}}}"#)).unwrap();
            assert_eq!(map.get("a"), expected.as_ref(), "{value}");
        }
    }

    #[test]
    fn properties_are_unique_and_limited_in_number() {
        let error = parse(r#"{"a":null,"\u0061":1}"#).unwrap_err();
        assert!(error.to_string().contains("duplicate field `a`"), "{error}");

        let object = |count: usize| {
            let members: Vec<_> = (0..count).map(|number| format!(r#""{number}":0"#)).collect();
            parse(&format!("{{{}}}", members.join(",")))
        };
        assert!(object(PROPERTIES_MAX).is_ok());
        assert!(object(PROPERTIES_MAX + 1).is_err());
    }
}
