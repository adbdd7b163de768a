//! The JSON forms of values that many routes share.

use std::borrow::Cow;
use std::sync::Arc;

use bailiwick_policy::command::Field;
use bailiwick_policy::ids::*;
use bailiwick_policy::labels::Labels;
use bailiwick_policy::limits::{
    CODE_CHARS_MAX, LABEL_VALUE_CHARS_MAX, NAME_CHARS_MAX, SELECTOR_CHARS_MAX, TEXT_CHARS_MAX,
};
use bailiwick_policy::moment::{Moment, moment, parse_past};
use bailiwick_policy::name::{Name, abbreviate, check_text};
use bailiwick_policy::object::Meta;
use bailiwick_policy::place::Place;
use bailiwick_policy::selector::Selector;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

const LOWER_CODE: &str = "^[a-z0-9][a-z0-9._-]*$";
const CODE: &str = "^[A-Za-z0-9][A-Za-z0-9._-]*$";
/// Text without control characters.
const LINE: &str = r"^[^\x00-\x1f\x7f-\x9f]*$";
const PLACE: &str = "^(org|(zone|concept|store):[A-Za-z0-9][A-Za-z0-9._-]*)$";

/// A string that the model validates, such as an ID, a name or a place, with its schema.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Valid<T>(pub T);

impl<T: Clone> From<&T> for Valid<T> {
    fn from(value: &T) -> Self {
        Self(value.clone())
    }
}

/// The syntax of a type that is written as a string.
pub trait Syntax {
    const PATTERN: &'static str;
    const MAX_LENGTH: usize;
}

macro_rules! syntax {
    ($pattern:expr, $max_length:expr => $($name:ty),*) => {
        $(impl Syntax for $name {
            const PATTERN: &'static str = $pattern;
            const MAX_LENGTH: usize = $max_length;
        })*
    };
}

syntax!(LOWER_CODE, CODE_CHARS_MAX => OrgCode, StoreCode);
syntax!(CODE, CODE_CHARS_MAX => TillCode, ZoneCode, ConceptCode, GroupId, UserId, CredentialId);
syntax!(CODE, CODE_CHARS_MAX => ApplicationId, IssuerId, UserGroupId, ControlId, SetId, RoleId);
syntax!(CODE, CODE_CHARS_MAX => PrivilegeId, EntityId, DomainId, ReviewId, ExclusionId, RuleId);
syntax!(LINE, NAME_CHARS_MAX => Name, ScopeId, ModuleId, ResourceId);
syntax!(LINE, 255 => ExternalId);
syntax!(PLACE, CODE_CHARS_MAX + "concept:".len() => Place);
syntax!("^[0-7][0-9A-HJKMNP-TV-Za-hjkmnp-tv-z]{25}$", 26 => RequestId);

impl<T: Syntax> JsonSchema for Valid<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        std::any::type_name::<T>().into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        string_schema(generator, T::PATTERN, T::MAX_LENGTH)
    }
}

/// Only requests have constraints, so that a later version can relax them without breaking clients.
fn string_schema(generator: &SchemaGenerator, pattern: &str, max_length: usize) -> Schema {
    if generator.contract().is_serialize() {
        return json_schema!({ "type": "string" });
    }
    json_schema!({ "type": "string", "pattern": pattern, "minLength": 1, "maxLength": max_length })
}

/// Free text, which may be empty and may have several lines.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct Description(#[schemars(length(max = TEXT_CHARS_MAX))] pub Arc<str>);

impl<'de> Deserialize<'de> for Description {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        check_text(&text).map_err(D::Error::custom)?;
        Ok(Self(text.into()))
    }
}

/// Free text with the length of a name.
#[derive(Clone, Serialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct ShortText(#[schemars(length(max = NAME_CHARS_MAX))] pub Arc<str>);

impl<'de> Deserialize<'de> for ShortText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        if text.chars().count() > NAME_CHARS_MAX {
            let cause = format!("must be at most {NAME_CHARS_MAX} characters long");
            return Err(D::Error::custom(cause));
        }
        check_text(&text).map_err(D::Error::custom)?;
        Ok(Self(text.into()))
    }
}

/// A selector of stores, such as `zone:south postal_code:75000..79999,733* !franchisee:*`, or of users.
#[derive(Clone, Debug)]
pub struct Where<S = Selector>(pub S);

impl<'de, S: std::str::FromStr<Err: std::fmt::Display>> Deserialize<'de> for Where<S> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map(Self).map_err(D::Error::custom)
    }
}

impl<S> JsonSchema for Where<S> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Selector".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "A selector, such as `zone:south !status:suspended`.",
            "minLength": 1,
            "maxLength": SELECTOR_CHARS_MAX,
        })
    }
}

/// A store's labels: text values by key.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LabelMap(pub Labels);

impl JsonSchema for LabelMap {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Labels".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let value = string_schema(generator, LINE, LABEL_VALUE_CHARS_MAX);
        json_schema!({ "type": "object", "additionalProperties": value })
    }
}

/// A time in RFC 3339 format. It is written in UTC, with milliseconds if it has any.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Time(pub Tick);

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let seconds = moment(self.0);
        match self.0.0 % 1_000 {
            0 => serializer.serialize_str(&seconds),
            millis => serializer.serialize_str(&seconds.replace('Z', &format!(".{millis:03}Z"))),
        }
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        /// 10000-01-01T00:00:00Z, which an offset can reach and RFC 3339 cannot write.
        const END: Tick = Tick(253_402_300_800_000);
        let text = String::deserialize(deserializer)?;
        let has_offset = text.get(19..).is_some_and(|rest| rest.contains(['Z', 'z', '+', '-']));
        match parse_past(&text) {
            Ok(Moment::At(tick)) if has_offset && tick < END => Ok(Self(tick)),
            _ => Err(D::Error::custom(format!(
                "invalid time `{}`: expected RFC 3339 from 1970 on, such as 2026-05-01T08:30:00Z",
                abbreviate(&text)
            ))),
        }
    }
}

impl JsonSchema for Time {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Time".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "format": "date-time" })
    }
}

/// A field that can be absent (keep the value), null (clear it) or a value. The field needs
/// `#[serde(default)]`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Patch<T>(pub Field<T>);

impl<T> Default for Patch<T> {
    fn default() -> Self {
        Self(Field::Keep)
    }
}

impl<T> Patch<T> {
    /// The value that the field has after the change.
    pub fn or(self, mut current: Option<T>) -> Option<T> {
        self.0.apply(&mut current);
        current
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Patch<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Option::<T>::deserialize(deserializer).map(|value| Self(replacing(value)))
    }
}

impl<T: JsonSchema> JsonSchema for Patch<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        Option::<T>::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Option::<T>::json_schema(generator)
    }
}

/// The field of a row that replaces an optional value.
pub fn replacing<T>(value: Option<T>) -> Field<T> {
    value.map_or(Field::Clear, Field::To)
}

// Flattened into the representation of every stored object.
#[derive(Serialize, JsonSchema)]
pub struct Metadata {
    created_by: Arc<str>,
    created_at: Time,
    updated_by: Arc<str>,
    updated_at: Time,
    /// The revision that last changed the object.
    revision: u64,
}

impl From<&Meta> for Metadata {
    fn from(meta: &Meta) -> Self {
        Self {
            created_by: meta.created_by.clone(),
            created_at: Time(meta.created_at),
            updated_by: meta.updated_by.clone(),
            updated_at: Time(meta.updated_at),
            revision: meta.revision.0,
        }
    }
}

/// The filter of a list that has none.
#[derive(Deserialize, JsonSchema)]
pub struct NoFilter {}
