//! The encoding of an [`Object`] object.
//!
//! An object of a kind that [`Encoded`] lacks has the form of a [`Tombstone`]. Its `what` is the
//! text of its ID and, if it has a value, a line break and that as JSON.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::ids::{ATTACHMENT, AUDIT_RETENTION, ERASURE, IdKind, RECORD};
use super::reserved_org;
use crate::access_rule::AccessRule;
use crate::audit_retention::AuditRetention;
use crate::hours::Hours;
use crate::ids::OrgCode;
use crate::object::*;

/// Serialises an object without its kind.
pub struct Fields<'a>(pub &'a Object);

/// Declares the kinds that are encoded as themselves.
macro_rules! plain_kinds {
    ($($kind:ident($type:ty))*) => {
        /// An object as it is stored and sent.
        #[derive(Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        enum Encoded {
            $($kind(Arc<$type>),)*
            Retired(Arc<Tombstone>),
        }

        impl From<&Object> for Encoded {
            fn from(object: &Object) -> Self {
                Self::Retired(match object {
                    $(Object::$kind(object) => return Self::$kind(object.clone()),)*
                    Object::Tombstone(tombstone) => tombstone.clone(),
                    Object::Attachment(it) => {
                        let what = with_value(it.value.kind().key(&it.target), &it.value);
                        tombstone(&it.org, what, &it.meta)
                    }
                    Object::Record(it) => {
                        tombstone(&it.org, with_value(it.value.id().key(), &it.value), &it.meta)
                    }
                    Object::Erasure(it) => tombstone(&it.org, it.key(), &it.meta),
                    Object::AuditRetention(it) => {
                        let what = with_value(AUDIT_RETENTION.to_owned(), &it.value);
                        tombstone(reserved_org(), what, &it.meta)
                    }
                    Object::Rule(it) => {
                        tombstone(&it.org, with_value(AccessRule::key(&it.id), &it.terms), &it.meta)
                    }
                    Object::Hours(it) => {
                        let key = Hours::key(&it.place, it.opening.date());
                        tombstone(&it.org, with_value(key, &it.opening), &it.meta)
                    }
                })
            }
        }

        impl<'de> Deserialize<'de> for Object {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                Ok(match Encoded::deserialize(deserializer)? {
                    $(Encoded::$kind(object) => Self::$kind(object),)*
                    Encoded::Retired(tombstone) => decode_tombstone(tombstone),
                })
            }
        }

        impl Serialize for Fields<'_> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match Encoded::from(self.0) {
                    $(Encoded::$kind(object) => object.serialize(serializer),)*
                    Encoded::Retired(tombstone) => tombstone.serialize(serializer),
                }
            }
        }
    };
}

plain_kinds! {
    Cluster(Cluster) Org(Org) Zone(Zone) Concept(Concept) Store(Store) Till(Till)
    Resource(Resource) Endpoint(Endpoint) Group(Group) User(User) Credential(Credential)
    Scope(Scope) Entity(Entity) Control(Control) UserGroup(UserGroup) Set(PermissionSet)
    Role(Role) Application(Application) Override(Override) Settings(Settings) Platform(Platform)
    Clock(Clock) Proposal(Proposal)
}

impl Serialize for Object {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Encoded::from(self).serialize(serializer)
    }
}

impl Object {
    /// Whether this claims to be anything but a tombstone, and this build cannot
    /// decode it exactly. It is malformed, or a newer build wrote it.
    pub fn is_undecodable(&self) -> bool {
        let Self::Tombstone(tombstone) = self else { return false };
        [ATTACHMENT, RECORD, ERASURE, AUDIT_RETENTION]
            .iter()
            .any(|prefix| tombstone.what.starts_with(prefix))
    }
}

/// Decodes an object that is stored in the form of a tombstone. Nothing is lost, because what would
/// not encode to the same bytes again remains a tombstone.
pub fn decode_tombstone(tombstone: Arc<Tombstone>) -> Object {
    let is_exact = |decoded: &Object| matches!(Encoded::from(decoded), Encoded::Retired(it) if it == tombstone);
    decode_leniently(&tombstone).filter(is_exact).unwrap_or(Object::Tombstone(tombstone))
}

/// Returns an object as cluster version 1 reads it, where whatever has the form of a tombstone is
/// one.
pub(super) fn without_decoding(object: &Object) -> Object {
    match Encoded::from(object) {
        Encoded::Retired(tombstone) => Object::Tombstone(tombstone),
        _plain => object.clone(),
    }
}

/// Returns `None` for a real tombstone.
fn decode_leniently(encoded: &Tombstone) -> Option<Object> {
    let org = encoded.org.clone();
    let meta = encoded.meta.clone();
    let json = || encoded.what.split_once('\n').map(|(_, json)| json);
    Some(match encoded.id().classify() {
        IdKind::Attachment(_, target) => {
            Attachment { org, target, value: serde_json::from_str(json()?).ok()?, meta }.into()
        }
        IdKind::Record(_) => {
            Record { org, value: serde_json::from_str(json()?).ok()?, meta }.into()
        }
        IdKind::Erasure(pseudonym) => {
            Object::Erasure(Arc::new(ErasureMarker { org, pseudonym, meta }))
        }
        IdKind::AuditRetention => {
            let value = serde_json::from_str(json()?).ok()?;
            Object::AuditRetention(Arc::new(AuditRetention { value, meta }))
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

pub(super) fn tombstone(org: &OrgCode, what: String, meta: &Meta) -> Arc<Tombstone> {
    Arc::new(Tombstone::new(org.clone(), what.into(), meta.clone()))
}
