//! Objects and their changes, as they are stored and sent.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::attachment::AttachmentKind;
use super::record::RecordId;
use crate::codec::ids::{ERASURE, IdKind, RECORD};
use crate::codec::platform_role;
use crate::credential;
use crate::ids::{ObjectId, OrgCode};
use crate::object::*;
use crate::review::ReviewedUser;
use crate::stored::{Delta, object_accessors};

/// Any object.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Object {
    Cluster(Arc<Cluster>),
    Org(Arc<Org>),
    Zone(Arc<Zone>),
    Concept(Arc<Concept>),
    Store(Arc<Store>),
    Till(Arc<Till>),
    Resource(Arc<Resource>),
    Endpoint(Arc<Endpoint>),
    Group(Arc<Group>),
    User(Arc<User>),
    Credential(Arc<Credential>),
    Retired(Arc<Retired>),
    Scope(Arc<Scope>),
    Entity(Arc<Entity>),
    Control(Arc<Control>),
    UserGroup(Arc<UserGroup>),
    Set(Arc<PermissionSet>),
    Role(Arc<Role>),
    Application(Arc<Application>),
    Override(Arc<Override>),
    Settings(Arc<Settings>),
    Platform(Arc<Platform>),
    Clock(Arc<Clock>),
    Proposal(Arc<Proposal>),
}

object_accessors! {
    Object:
    Retired(o) => o.id(), Some(&o.org);
}

/// An object before and after a change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Change {
    /// The object before the change; `None` if it was created.
    pub before: Option<Object>,
    /// The object after the change; `None` if it was removed.
    pub after: Option<Object>,
}

impl Change {
    /// Returns the org that the change is about. For a credential, this is its holder's org.
    pub fn org(&self) -> Option<&OrgCode> {
        self.after.as_ref().or(self.before.as_ref())?.org()
    }

    /// Returns the change that undoes this one.
    pub fn inverse(&self) -> Self {
        Self { before: self.after.clone(), after: self.before.clone() }
    }

    /// Returns the id of the changed object. `None` only if both sides are absent, which no planned
    /// change has.
    pub fn id(&self) -> Option<ObjectId> {
        self.after.as_ref().or(self.before.as_ref()).map(Object::id)
    }

    /// The kind and the target, if this changes an attachment.
    pub fn as_attachment(&self) -> Option<(AttachmentKind, ObjectId)> {
        self.id()?.as_attachment()
    }

    /// Whether this changes a record.
    pub fn is_record(&self) -> bool {
        self.before.iter().chain(&self.after).any(Object::is_record)
    }

    /// Whether this changes the marker of an erasure.
    pub fn is_erasure(&self) -> bool {
        self.before.iter().chain(&self.after).any(|object| object.as_erasure_marker().is_some())
    }

    /// If this stores a user's items in a review: the record, with only the new decisions.
    pub fn review_decisions(&self) -> Option<ReviewedUser> {
        Delta::from(self.clone()).review_decisions()
    }
}

impl Object {
    /// Whether this claims to be a record, even if it is malformed.
    pub fn is_record(&self) -> bool {
        matches!(self, Self::Retired(stored) if stored.what.starts_with(RECORD))
    }

    /// The pseudonym, if this is the marker of an erasure.
    pub fn as_erasure_marker(&self) -> Option<&str> {
        let Self::Retired(record) = self else { return None };
        record.what.strip_prefix(ERASURE)
    }
}

impl ObjectId {
    /// The kind and the target, if this is the ID of an attachment.
    pub fn as_attachment(&self) -> Option<(AttachmentKind, Self)> {
        let IdKind::Attachment(kind, target) = self.classify() else { return None };
        Some((kind.released()?, target))
    }

    /// The record's ID, if this identifies a record.
    pub fn as_record(&self) -> Option<RecordId> {
        let Self::Retired(_, text) = self else { return None };
        RecordId::parse(text.strip_prefix(RECORD)?)
    }
}

impl CredentialKind {
    /// The platform role, if the credential is limited to one.
    pub fn role(&self) -> Option<credential::PlatformRole> {
        platform_role(self)
    }
}
