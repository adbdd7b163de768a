//! Reads properties from JSON. A member of an object is a property with a dotted name, so
//! `device.trusted` names the boolean in `{"device": {"trusted": true}}`.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::Value;
use crate::limits::{NAME_CHARS_MAX, NESTED_PROPERTIES_MAX};

/// No test can name a longer path, even if the path starts with its source.
const PATH_BYTES: usize = "resource.".len() + NAME_CHARS_MAX;

/// The members of one object. A repeated member is `None`, because it is ambiguous.
struct Members<'a>(BTreeMap<String, Option<&'a RawValue>>);

/// The value of a property. `None` unless it is a string, a number or a boolean within the size
/// limit.
pub fn read_scalar(json: &RawValue) -> Option<Value> {
    Value::from_json(json.get()).filter(Value::is_within_size_limit)
}

pub fn is_object(json: &RawValue) -> bool {
    json.get().starts_with('{')
}

/// The properties within named objects, at any depth. Shallower ones come first, and they are the
/// ones that count if names collide or the limit is reached.
pub fn nested_properties<'a>(
    objects: impl IntoIterator<Item = (Arc<str>, &'a RawValue)>,
) -> Vec<(Arc<str>, Value)> {
    let mut pending = VecDeque::from_iter(objects);
    let mut properties = Vec::new();
    let mut members_read = 0;
    while let Some((parent, object)) = pending.pop_front() {
        let Ok(Members(members)) = serde_json::from_str(object.get()) else { continue };
        for (name, json) in members {
            let Some(json) = json.filter(|_| parent.len() + name.len() < PATH_BYTES) else {
                continue;
            };
            if members_read == NESTED_PROPERTIES_MAX {
                return properties;
            }
            members_read += 1;

            let path = Arc::from(format!("{parent}.{name}"));
            if is_object(json) {
                pending.push_back((path, json));
            } else if let Some(value) = read_scalar(json) {
                properties.push((path, value));
            }
        }
    }
    properties
}

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MembersVisitor)
    }
}

struct MembersVisitor;

impl<'de> Visitor<'de> for MembersVisitor {
    type Value = Members<'de>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Members<'de>, A::Error> {
        let mut members = BTreeMap::new();
        while let Some((name, json)) = object.next_entry::<String, &RawValue>()? {
            members.entry(name).and_modify(|repeated| *repeated = None).or_insert(Some(json));
        }
        Ok(Members(members))
    }
}
