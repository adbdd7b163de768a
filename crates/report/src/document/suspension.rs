//! The key `suspended` of a user, which tells a sync's suspension from a person's.

use std::fmt;

use bailiwick_model::object::User;
use serde::de::{Error, Unexpected, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

const MISSING: &str = "missing";

/// Whether a user is suspended. It is written as a boolean, or as `missing`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Suspension {
    #[default]
    None,
    /// Until somebody resumes the user.
    Indefinite,
    /// Until a sync's file lists the user again.
    Missing,
}

impl Suspension {
    pub(super) fn of(user: &User) -> Self {
        match (user.active, user.more().sync.missing) {
            (true, _) => Self::None,
            (false, false) => Self::Indefinite,
            (false, true) => Self::Missing,
        }
    }

    pub(super) fn is_none(&self) -> bool {
        *self == Self::None
    }
}

impl Serialize for Suspension {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::None => serializer.serialize_bool(false),
            Self::Indefinite => serializer.serialize_bool(true),
            Self::Missing => serializer.serialize_str(MISSING),
        }
    }
}

impl<'de> Deserialize<'de> for Suspension {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(SuspensionVisitor)
    }
}

struct SuspensionVisitor;

impl Visitor<'_> for SuspensionVisitor {
    type Value = Suspension;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("`true`, `false` or `missing`")
    }

    fn visit_bool<E: Error>(self, is_suspended: bool) -> Result<Suspension, E> {
        Ok(if is_suspended { Suspension::Indefinite } else { Suspension::None })
    }

    /// Like the other flags of a file, this one accepts YAML's words for booleans, also in quotes.
    fn visit_str<E: Error>(self, text: &str) -> Result<Suspension, E> {
        match text.to_ascii_lowercase().as_str() {
            MISSING => Ok(Suspension::Missing),
            "true" | "yes" | "y" | "on" => Ok(Suspension::Indefinite),
            "false" | "no" | "n" | "off" => Ok(Suspension::None),
            _other => Err(E::invalid_value(Unexpected::Str(text), &self)),
        }
    }
}
