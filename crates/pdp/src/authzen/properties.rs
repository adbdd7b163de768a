//! Decodes the properties of a resource, an action and a context. Only strings, numbers and booleans
//! are kept, also from nested objects, because no decision depends on any other value.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bailiwick_policy::condition::{
    Properties, PropertyMap, Value, is_object, nested_properties, read_scalar,
};
use bailiwick_policy::decide::request::Obligations;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::OBLIGATION_TYPE;
use super::json::{Array, Text};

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
    pub enforced: Obligations,
    pub properties: PropertyMap,
}

/// The members of one JSON object, as they are read.
#[derive(Default)]
struct Members<'de> {
    values: BTreeMap<Arc<str>, Option<Value>>,
    objects: BTreeMap<Arc<str>, &'de RawValue>,
}

impl<'de> Members<'de> {
    fn insert(&mut self, name: Arc<str>, json: &'de RawValue) {
        if is_object(json) {
            self.objects.insert(name.clone(), json);
        }
        self.values.insert(name, read_scalar(json));
    }

    /// A member whose own name has dots takes precedence over a nested one.
    fn into_values(mut self) -> BTreeMap<Arc<str>, Option<Value>> {
        for (name, value) in nested_properties(self.objects) {
            self.values.entry(name).or_insert(Some(value));
        }
        self.values
    }
}

/// The memory that properties take in addition to their text, in which nested ones share a part of
/// their names.
pub(super) fn overhead(PropertyMap(map): &PropertyMap) -> usize {
    let names = map.iter().flat_map(|map| map.keys());
    names.map(|name| name.len() + PROPERTY_OVERHEAD_BYTES).sum()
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
        let mut members = Members::default();
        while let Some(Text(name)) = object.next_key()? {
            if members.values.len() == PROPERTIES_MAX {
                return Err(A::Error::custom(format!("more than {PROPERTIES_MAX} properties")));
            }
            if members.values.contains_key(&name) {
                return Err(A::Error::custom(format!("duplicate field `{}`", name.escape_debug())));
            }
            if self.strings.contains(&&*name) {
                let text = object.next_value::<Option<Text>>()?;
                let value = text.map(|Text(text)| Properties::resource_text(&name, text));
                members.values.insert(name, value);
            } else {
                members.insert(name, object.next_value()?);
            }
        }
        Ok(PropertyMap(Some(Arc::new(members.into_values()))))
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
        let mut members = Members::default();
        let mut types = None;
        while let Some(name) = object.next_key::<String>()? {
            if name == SUPPORTED_OBLIGATIONS {
                if types.replace(object.next_value::<Option<Array<Text>>>()?).is_some() {
                    return Err(A::Error::duplicate_field(SUPPORTED_OBLIGATIONS));
                }
                continue;
            }
            let json = object.next_value()?;
            if let Some(repeated) = members.values.get_mut(name.as_str()) {
                *repeated = None;
                members.objects.remove(name.as_str());
            } else if members.values.len() < PROPERTIES_MAX {
                members.insert(name.into(), json);
            }
        }

        let map = members.into_values();
        let mut types = types.iter().flatten().flat_map(|types| &types.0);
        // All obligations have one type, so a caller declares all of them or none.
        let is_declared = types.any(|kind| &**kind == OBLIGATION_TYPE);
        Ok(ContextFields {
            enforced: if is_declared { Obligations::all() } else { Obligations::empty() },
            properties: PropertyMap((!map.is_empty()).then(|| Arc::new(map))),
        })
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::limits::PROPERTY_BYTES_MAX;

    use super::*;

    fn parse(text: &str) -> Result<PropertyMap, serde_json::Error> {
        of_action(&mut serde_json::Deserializer::from_str(text))
    }

    #[test]
    fn only_values_that_a_test_can_read_are_kept() {
        let long = format!("\"{}\"", "a".repeat(PROPERTY_BYTES_MAX + 1));
        for (value, expected) in [
            ("true", Some(Value::Boolean(true))),
            (r#""true""#, Some(Value::Text("true".into()))),
            ("-2", Some(Value::Number((-2).into()))),
            ("2.0", Some(Value::Number(2.into()))),
            ("2e3", Some(Value::Number(2_000.into()))),
            (
                "50.000000000000000001",
                Some(Value::Number("50000000000000000001e-18".parse().unwrap())),
            ),
            ("1e30", Some(Value::Number("1e30".parse().unwrap()))),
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
    fn nested_members_have_dotted_names() {
        let text = r#"{"a": {"b": {"c": 1}, "d": 2, "e": 3, "e": 3}, "a.d": 4}"#;
        let context = |text: &str| serde_json::from_str::<ContextFields>(text).unwrap().properties;
        for map in [parse(text).unwrap(), context(text)] {
            let found = ["a.b.c", "a.d", "a.e", "a"].map(|name| map.get(name).cloned());
            assert_eq!(found, [Some(Value::parse("1")), Some(Value::parse("4")), None, None]);
        }
        assert_eq!(context(r#"{"a": {"b": 1}, "a": {"b": 2}}"#).get("a.b"), None);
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
