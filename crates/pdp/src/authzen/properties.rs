//! The properties of a resource and of an action. Only strings, integers and booleans are kept,
//! because no decision depends on any other value.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bailiwick_policy::action_table::{Condition, PropertySource, Scalar};
use serde::de::{Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::json::{STRING_BYTES_MAX, Text};

/// The most properties of one resource or action.
const PROPERTIES_MAX: usize = 1_000;
/// An estimate of the memory that a property takes in addition to its text.
const PROPERTY_OVERHEAD_BYTES: usize = 128;
/// The largest integer that every JSON implementation represents exactly (RFC 7493).
const EXACT_INTEGER_LIMIT: f64 = 9_007_199_254_740_991.0;

pub(super) const PLACE: &str = "place";
pub(super) const CREATED_BY: &str = "created_by";
pub(super) const ASSIGNED_TO: &str = "assigned_to";
pub(super) const BODY_TYPE: &str = "body_type";

/// The properties that a decision can depend on.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Properties {
    pub(super) resource: PropertyMap,
    pub(super) action: PropertyMap,
}

impl Properties {
    /// The place that the resource names.
    pub fn place(&self) -> Option<Cow<'_, str>> {
        self.resource.text(PLACE)
    }

    /// Whether the condition of an action table's row holds. It does not if the property is absent.
    pub(super) fn satisfy(&self, condition: &Condition) -> bool {
        let properties = match condition.of {
            PropertySource::Resource => &self.resource,
            PropertySource::Action => &self.action,
        };
        properties.get(&condition.property) == Some(&condition.equals)
    }
}

/// The members of a `properties` object. The items of a batch share those of their defaults.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct PropertyMap(Option<Arc<BTreeMap<Arc<str>, Option<Scalar>>>>);

impl PropertyMap {
    /// A property that is a string, or an integer in decimal notation.
    pub fn text(&self, name: &str) -> Option<Cow<'_, str>> {
        match self.get(name)? {
            Scalar::Text(text) => Some(Cow::Borrowed(text)),
            Scalar::Integer(number) => Some(Cow::Owned(number.to_string())),
            Scalar::Bool(_) => None,
        }
    }

    /// The memory that the properties take in addition to their text.
    pub fn overhead(&self) -> usize {
        self.0.as_ref().map_or(0, |map| map.len() * PROPERTY_OVERHEAD_BYTES)
    }

    /// Decodes the properties of a resource. Those that every check reads must be strings, because
    /// ignoring one would decide another request than the caller meant.
    pub fn of_resource<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let strings = &[PLACE, CREATED_BY, ASSIGNED_TO, BODY_TYPE];
        deserializer.deserialize_option(MapVisitor { strings })
    }

    /// Decodes the properties of an action.
    pub fn of_action<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_option(MapVisitor { strings: &[] })
    }

    fn get(&self, name: &str) -> Option<&Scalar> {
        self.0.as_ref()?.get(name)?.as_ref()
    }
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
                object.next_value::<Option<Text>>()?.map(|Text(text)| Scalar::Text(text))
            } else {
                object.next_value::<PropertyValue>()?.0
            };
            map.insert(name, value);
        }
        Ok(PropertyMap(Some(Arc::new(map))))
    }
}

/// Any JSON value. It is `None` unless it could equal the value in a condition.
struct PropertyValue(Option<Scalar>);

impl<'de> Deserialize<'de> for PropertyValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ValueVisitor).map(Self)
    }
}

struct ValueVisitor;

impl<'de> Visitor<'de> for ValueVisitor {
    type Value = Option<Scalar>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any value")
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Self::Value, E> {
        Ok(Some(Scalar::Bool(value)))
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<Self::Value, E> {
        Ok(Some(Scalar::Integer(value)))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<Self::Value, E> {
        Ok(i64::try_from(value).ok().map(Scalar::Integer))
    }

    /// Some encoders write the integer 2 as `2.0`.
    fn visit_f64<E: Error>(self, value: f64) -> Result<Self::Value, E> {
        let is_integer = value.fract() == 0.0 && value.abs() <= EXACT_INTEGER_LIMIT;
        Ok(is_integer.then_some(Scalar::Integer(value as i64)))
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<Self::Value, E> {
        Ok((value.len() <= STRING_BYTES_MAX).then(|| Scalar::Text(value.into())))
    }

    fn visit_unit<E: Error>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, array: A) -> Result<Self::Value, A::Error> {
        IgnoredAny.visit_seq(array).map(|_| None)
    }

    fn visit_map<A: MapAccess<'de>>(self, object: A) -> Result<Self::Value, A::Error> {
        IgnoredAny.visit_map(object).map(|_| None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<PropertyMap, serde_json::Error> {
        PropertyMap::of_action(&mut serde_json::Deserializer::from_str(text))
    }

    #[test]
    fn only_values_that_a_condition_can_equal_are_kept() {
        let long = format!("\"{}\"", "a".repeat(STRING_BYTES_MAX + 1));
        for (value, expected) in [
            ("true", Some(Scalar::Bool(true))),
            (r#""true""#, Some(Scalar::Text("true".into()))),
            ("-2", Some(Scalar::Integer(-2))),
            ("2.0", Some(Scalar::Integer(2))),
            ("2.5", None),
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
