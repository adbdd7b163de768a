//! Converts between [`Stored`] and [`Object`].
//!
//! An object of a kind that `Object` lacks is a [`Retired`] object, which released clients
//! ignore. Its `what` is the text of its ID and, if it has a value, a line break and that as JSON.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::ids::{ATTACHMENT, AUDIT_RETENTION, ERASURE, IdKind, RECORD};
use super::reserved_org;
use crate::access_rule::AccessRule;
use crate::audit_retention::AuditRetention;
use crate::hours::Hours;
use crate::ids::OrgCode;
use crate::object::{Meta, Object, Retired};
use crate::outcome::Change;
use crate::stored::{Attachment, Delta, ErasureMarker, Record, Stored};

macro_rules! conversions {
    ($($kind:ident)*) => {
        impl From<Stored> for Object {
            fn from(stored: Stored) -> Self {
                match stored {
                    $(Stored::$kind(object) => Self::$kind(object),)*
                    Stored::Tombstone(tombstone) => Self::Retired(tombstone),
                    Stored::Attachment(it) => {
                        let what = with_value(it.value.kind().key(&it.target), &it.value);
                        retired(&it.org, what, &it.meta)
                    }
                    Stored::Record(it) => {
                        retired(&it.org, with_value(it.value.id().key(), &it.value), &it.meta)
                    }
                    Stored::Erasure(it) => retired(&it.org, it.key(), &it.meta),
                    Stored::AuditRetention(it) => {
                        let what = with_value(AUDIT_RETENTION.to_owned(), &it.value);
                        retired(reserved_org(), what, &it.meta)
                    }
                    Stored::Rule(it) => {
                        retired(&it.org, with_value(AccessRule::key(&it.id), &it.terms), &it.meta)
                    }
                    Stored::Hours(it) => {
                        let key = Hours::key(&it.place, it.opening.date());
                        retired(&it.org, with_value(key, &it.opening), &it.meta)
                    }
                }
            }
        }

        /// Converts an object as cluster version 1 does, where every `Retired` is a tombstone.
        pub(super) fn without_decoding(object: Object) -> Stored {
            match object {
                $(Object::$kind(object) => Stored::$kind(object),)*
                Object::Retired(tombstone) => Stored::Tombstone(tombstone),
            }
        }
    };
}

conversions! {
    Cluster Org Zone Concept Store Till Resource Endpoint Group User Credential Scope Entity
    Control UserGroup Set Role Application Override Settings Platform Clock Proposal
}

impl From<Object> for Stored {
    /// Loses nothing: what would not encode to the same bytes again becomes a tombstone.
    fn from(object: Object) -> Self {
        let decoded = match &object {
            Object::Retired(retired) => decode(retired),
            _ => None,
        };
        let exact = decoded.filter(|decoded| Object::from(decoded.clone()) == object);
        exact.unwrap_or_else(|| without_decoding(object))
    }
}

impl Stored {
    /// Whether this claims to be anything but a tombstone, and this build cannot
    /// decode it exactly. It is malformed, or a newer build wrote it.
    pub fn is_undecodable(&self) -> bool {
        let Self::Tombstone(tombstone) = self else { return false };
        [ATTACHMENT, RECORD, ERASURE, AUDIT_RETENTION]
            .iter()
            .any(|prefix| tombstone.what.starts_with(prefix))
    }
}

impl Serialize for Stored {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Object::from(self.clone()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Stored {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Object::deserialize(deserializer).map(Self::from)
    }
}

impl From<Change> for Delta {
    fn from(Change { before, after }: Change) -> Self {
        Self { before: before.map(Stored::from), after: after.map(Stored::from) }
    }
}

impl From<Delta> for Change {
    fn from(Delta { before, after }: Delta) -> Self {
        Self { before: before.map(Object::from), after: after.map(Object::from) }
    }
}

/// Decodes the changes of a reply or a command.
pub fn deltas(changes: &[Change]) -> Vec<Delta> {
    changes.iter().cloned().map(Delta::from).collect()
}

/// Encodes deltas for a reply or a command.
pub fn changes(deltas: impl IntoIterator<Item = Delta>) -> Vec<Change> {
    deltas.into_iter().map(Change::from).collect()
}

/// Decodes leniently. Returns `None` for a tombstone.
pub(super) fn decode(retired: &Retired) -> Option<Stored> {
    let (org, meta) = (retired.org.clone(), retired.meta.clone());
    let json = || retired.what.split_once('\n').map(|(_, json)| json);
    Some(match retired.id().classify() {
        IdKind::Attachment(_, target) => {
            Attachment { org, target, value: serde_json::from_str(json()?).ok()?, meta }.into()
        }
        IdKind::Record(_) => {
            Record { org, value: serde_json::from_str(json()?).ok()?, meta }.into()
        }
        IdKind::Erasure(pseudonym) => {
            Stored::Erasure(Arc::new(ErasureMarker { org, pseudonym, meta }))
        }
        IdKind::AuditRetention => {
            let value = serde_json::from_str(json()?).ok()?;
            Stored::AuditRetention(Arc::new(AuditRetention { value, meta }))
        }
        IdKind::Rule(id) => {
            AccessRule { org, id, terms: serde_json::from_str(json()?).ok()?, meta }.into()
        }
        IdKind::Hours(place, _) => {
            Hours { org, place, opening: serde_json::from_str(json()?).ok()?, meta }.into()
        }
        IdKind::Object | IdKind::Tombstone(_) => return None,
    })
}

pub(super) fn with_value(key: String, value: &impl Serialize) -> String {
    key + "\n" + &serde_json::to_string(value).expect("all map keys are strings")
}

pub(super) fn retired(org: &OrgCode, what: String, meta: &Meta) -> Object {
    Object::Retired(Arc::new(Retired { org: org.clone(), what: what.into(), meta: meta.clone() }))
}
