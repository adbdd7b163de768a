//! The properties that a caller sends with a request.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::{Property, Source, Value};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Properties {
    pub resource: PropertyMap,
    pub action: PropertyMap,
    pub context: PropertyMap,
}

/// The properties of one source. A value that no test can read is `None`. Clones are cheap.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct PropertyMap(pub Option<Arc<BTreeMap<Arc<str>, Option<Value>>>>);

impl Properties {
    /// The resource properties that every check reads.
    pub const PLACE: &str = "place";
    pub const CREATED_BY: &str = "created_by";
    pub const ASSIGNED_TO: &str = "assigned_to";
    pub const BODY_TYPE: &str = "body_type";

    pub fn get(&self, Property { of, name }: &Property) -> Option<&Value> {
        match of {
            Source::Resource => self.resource.get(name),
            Source::Action => self.action.get(name),
            Source::Context => self.context.get(name),
        }
    }

    /// The value of a resource's property. Conditions must see the same store code as the decision.
    pub fn resource_text(name: &str, text: Arc<str>) -> Value {
        let place = (name == Self::PLACE).then_some(&*text);
        let lowered = place.and_then(crate::ids::with_lower_case_store);
        Value::Text(lowered.map_or(text, Arc::from))
    }

    /// Sets a property, and returns its previous value.
    pub fn insert(&mut self, Property { of, name }: Property, value: Value) -> Option<Value> {
        let value = match value {
            Value::Text(text) if of == Source::Resource => Self::resource_text(&name, text),
            other => other,
        };

        let PropertyMap(map) = match of {
            Source::Resource => &mut self.resource,
            Source::Action => &mut self.action,
            Source::Context => &mut self.context,
        };
        Arc::make_mut(map.get_or_insert_default()).insert(name, Some(value)).flatten()
    }

    pub fn iter(&self) -> impl Iterator<Item = (Property, &Value)> {
        let Self { resource, action, context } = self;
        let all =
            [(Source::Resource, resource), (Source::Action, action), (Source::Context, context)];
        all.into_iter().flat_map(|(of, PropertyMap(map))| {
            let entries = map.iter().flat_map(|map| map.iter());
            entries.filter_map(move |(name, value)| {
                Some((Property { of, name: name.clone() }, value.as_ref()?))
            })
        })
    }
}

impl PropertyMap {
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.0.as_ref()?.get(name)?.as_ref()
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        if let Value::Text(text) = self.get(name)? { Some(text) } else { None }
    }

    /// A property that can name a subject: text, or an integer in decimal notation.
    pub fn name(&self, property: &str) -> Option<Cow<'_, str>> {
        self.get(property)?.as_name()
    }
}

/// A fraction is written as a string, which keeps it exact.
impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Boolean(value) => value.serialize(serializer),
            Self::Text(text) => text.serialize(serializer),
            Self::Number(number) => match number.to_integer() {
                Some(integer) => integer.serialize(serializer),
                None => serializer.collect_str(number),
            },
        }
    }
}
