//! What the state stores, and how it changes. `codec` encodes these types.

mod attachment;
mod fields;
mod kinds;
mod record;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access_rule::AccessRule;
use crate::audit_retention::AuditRetention;
use crate::hours::Hours;
use crate::ids::{ObjectId, OrgCode, UserId};
use crate::version::ClusterVersion;
pub use attachment::{Attachment, AttachmentEdit, AttachmentKind, AttachmentValue, Grants};
pub use kinds::*;
pub use record::{Record, RecordId, RecordValue};

/// The unit that is stored, replicated, audited and undone.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    Tombstone(Arc<Tombstone>),
    Attachment(Arc<Attachment>),
    Record(Arc<Record>),
    Erasure(Arc<ErasureMarker>),
    AuditRetention(Arc<AuditRetention>),
    Rule(Arc<AccessRule>),
    Hours(Arc<Hours>),
}

/// Marks an erasure in the state and in its audit entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ErasureMarker {
    pub org: OrgCode,
    /// The ID that replaces the user's.
    pub pseudonym: UserId,
    pub meta: Meta,
}

/// An object before and after a change. The audit log, undo, diffs and older revisions are all
/// computed from deltas. Applying one cannot fail, and applying it twice is the same as once.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Delta {
    /// `None` if the object was created.
    pub before: Option<Object>,
    /// `None` if the object was removed.
    pub after: Option<Object>,
}

/// Implements the accessors of [`Object`]. Each row gives a variant's ID and organisation.
macro_rules! object_accessors {
    ($($kind:ident($object:ident) => $id:expr, $org:expr;)*) => {
        impl Object {
            /// The object's ID.
            pub fn id(&self) -> ObjectId {
                match self { $(Self::$kind($object) => $id,)* }
            }

            /// The object's organisation. For a credential, this is its holder's.
            pub fn org(&self) -> Option<&OrgCode> {
                match self { $(Self::$kind($object) => $org,)* }
            }

            /// Who changed the object, and when.
            pub fn meta(&self) -> &Meta {
                match self { $(Self::$kind(object) => &object.meta,)* }
            }

            /// Like [`Self::meta`], for updating it.
            pub fn meta_mut(&mut self) -> &mut Meta {
                match self { $(Self::$kind(object) => &mut Arc::make_mut(object).meta,)* }
            }
        }
    };
}

object_accessors! {
    Cluster(_o) => ObjectId::Cluster, None;
    Org(o) => ObjectId::Org(o.org.clone()), Some(&o.org);
    Zone(o) => ObjectId::Zone(o.org.clone(), o.code.clone()), Some(&o.org);
    Concept(o) => ObjectId::Concept(o.org.clone(), o.code.clone()), Some(&o.org);
    Store(o) => ObjectId::Store(o.org.clone(), o.code.clone()), Some(&o.org);
    Till(o) => ObjectId::Till(o.org.clone(), o.store.clone(), o.code.clone()), Some(&o.org);
    Resource(o) => ObjectId::Resource(o.org.clone(), o.id.clone()), Some(&o.org);
    Endpoint(o) => ObjectId::Endpoint(o.org.clone(), o.id.clone()), Some(&o.org);
    Group(o) => ObjectId::Group(o.org.clone(), o.id.clone()), Some(&o.org);
    User(o) => ObjectId::User(o.org.clone(), o.id.clone()), Some(&o.org);
    Credential(o) => ObjectId::Credential(o.id.clone()), o.kind.org();
    Scope(o) => ObjectId::Scope(o.org.clone(), o.id.clone()), Some(&o.org);
    Entity(o) => ObjectId::Entity(o.org.clone(), o.id.clone()), Some(&o.org);
    Control(o) => ObjectId::Control(o.org.clone(), o.id.clone()), Some(&o.org);
    UserGroup(o) => ObjectId::UserGroup(o.org.clone(), o.id.clone()), Some(&o.org);
    Set(o) => ObjectId::Set(o.org.clone(), o.id.clone()), Some(&o.org);
    Role(o) => ObjectId::Role(o.org.clone(), o.id.clone()), Some(&o.org);
    Application(o) => ObjectId::Application(o.org.clone(), o.id.clone()), Some(&o.org);
    Override(o) => ObjectId::Override(o.org.clone(), o.store.clone()), Some(&o.org);
    Settings(o) => ObjectId::Settings(o.org.clone()), Some(&o.org);
    Platform(_o) => ObjectId::Platform, None;
    Clock(_o) => ObjectId::Clock, None;
    Proposal(o) => ObjectId::Proposal(o.org.clone(), o.id), Some(&o.org);
    Tombstone(o) => o.id(), Some(&o.org);
    Attachment(o) => o.id(), Some(&o.org);
    Record(o) => o.value.id().object_id(&o.org), Some(&o.org);
    Erasure(o) => o.id(), Some(&o.org);
    AuditRetention(_o) => AuditRetention::id(), None;
    Rule(o) => AccessRule::object_id(&o.org, &o.id), Some(&o.org);
    Hours(o) => Hours::object_id(&o.org, &o.place, o.opening.date()), Some(&o.org);
}

impl Object {
    /// The oldest cluster version that can store this.
    pub fn min_version(&self) -> ClusterVersion {
        match self {
            Self::Attachment(attachment) => attachment.value.min_version(),
            Self::User(user) if !user.more().sync.is_empty() => ClusterVersion::V6,
            Self::Org(org) if org.default_trial.is_some() => ClusterVersion::V6,
            Self::Store(store) if store.trial.is_some() => ClusterVersion::V6,
            Self::Credential(key) if key.kind.place().is_some() => ClusterVersion::V6,
            Self::Tombstone(tombstone) if tombstone.former_user.is_some() => ClusterVersion::V6,
            Self::Rule(_) | Self::Hours(_) => ClusterVersion::V4,
            Self::AuditRetention(_) => ClusterVersion::V3,
            Self::Record(record) => match record.value {
                RecordValue::Schedule(_)
                | RecordValue::Review(_)
                | RecordValue::ReviewedUser(_) => ClusterVersion::V2,
            },
            Self::Erasure(_) => ClusterVersion::V2,
            Self::Proposal(proposal) if proposal.has_patch() => ClusterVersion::V2,
            Self::Cluster(_)
            | Self::Org(_)
            | Self::Zone(_)
            | Self::Concept(_)
            | Self::Store(_)
            | Self::Till(_)
            | Self::Resource(_)
            | Self::Endpoint(_)
            | Self::Group(_)
            | Self::User(_)
            | Self::Credential(_)
            | Self::Scope(_)
            | Self::Entity(_)
            | Self::Control(_)
            | Self::UserGroup(_)
            | Self::Set(_)
            | Self::Role(_)
            | Self::Application(_)
            | Self::Override(_)
            | Self::Settings(_)
            | Self::Platform(_)
            | Self::Clock(_)
            | Self::Proposal(_)
            | Self::Tombstone(_) => ClusterVersion::V1,
        }
    }

    pub fn attachment(&self) -> Option<&Attachment> {
        if let Self::Attachment(attachment) = self { Some(attachment) } else { None }
    }

    /// See [`Attachment::grants`]. Any other object yields [`Grants::Nothing`].
    pub fn attached_grants(&self) -> Grants<'_> {
        self.attachment().map_or(Grants::Nothing, Attachment::grants)
    }

    pub fn record(&self) -> Option<&Record> {
        if let Self::Record(record) = self { Some(record) } else { None }
    }
}

impl From<Attachment> for Object {
    fn from(attachment: Attachment) -> Self {
        Self::Attachment(Arc::new(attachment))
    }
}

impl From<Record> for Object {
    fn from(record: Record) -> Self {
        Self::Record(Arc::new(record))
    }
}

impl From<AccessRule> for Object {
    fn from(rule: AccessRule) -> Self {
        Self::Rule(Arc::new(rule))
    }
}

impl From<Hours> for Object {
    fn from(hours: Hours) -> Self {
        Self::Hours(Arc::new(hours))
    }
}

impl Delta {
    /// The object after the change, or before it if it was removed. Every planned delta has one.
    pub fn object(&self) -> Option<&Object> {
        self.after.as_ref().or(self.before.as_ref())
    }

    pub fn id(&self) -> Option<ObjectId> {
        self.object().map(Object::id)
    }

    /// See [`Object::org`].
    pub fn org(&self) -> Option<&OrgCode> {
        self.object()?.org()
    }

    /// The delta that undoes this one.
    pub fn inverse(&self) -> Self {
        Self { before: self.after.clone(), after: self.before.clone() }
    }

    /// The kind and the target, if this changes an attachment.
    pub fn attachment_key(&self) -> Option<(AttachmentKind, ObjectId)> {
        let attachment = self.object()?.attachment()?;
        Some((attachment.value.kind(), attachment.target.clone()))
    }

    /// What an attachment grants before and after the change. Empty if that stays the same.
    pub fn changed_grants(&self) -> Vec<Grants<'_>> {
        let [before, after] = [&self.before, &self.after]
            .map(|side| side.as_ref().map_or(Grants::Nothing, Object::attached_grants));
        if before == after { Vec::new() } else { vec![before, after] }
    }

    /// Whether this changes at most the name and the description of a scope, an entity, a bundle or
    /// a user group, and so leaves the access of all its holders as it was.
    pub fn is_relabelling(&self) -> bool {
        let (Some(before), Some(after)) = (&self.before, &self.after) else { return false };
        match (before, after) {
            (Object::Scope(old), Object::Scope(new)) => old.own == new.own,
            (Object::Entity(_), Object::Entity(_)) => true,
            (Object::Control(old), Object::Control(new)) => {
                old.scopes == new.scopes && old.audience == new.audience
            }
            (Object::UserGroup(old), Object::UserGroup(new)) => {
                old.controls == new.controls && old.audience == new.audience
            }
            (Object::Set(old), Object::Set(new)) => old.grants == new.grants,
            (Object::Role(old), Object::Role(new)) => old.rights == new.rights,
            _other => false,
        }
    }

    /// Whether this changes an [internal](AttachmentKind::is_internal) attachment.
    pub fn is_internal(&self) -> bool {
        self.object().and_then(Object::attachment).is_some_and(|it| it.value.kind().is_internal())
    }

    /// Whether either side is a record.
    pub fn changes_record(&self) -> bool {
        self.before.iter().chain(&self.after).any(|object| object.record().is_some())
    }

    /// Whether either side is the marker of an erasure.
    pub fn marks_erasure(&self) -> bool {
        self.before.iter().chain(&self.after).any(|object| matches!(object, Object::Erasure(_)))
    }

    /// Whether this delta only accompanies that of another object, such as the removal of a user.
    pub fn is_side_effect(&self) -> bool {
        matches!(
            self.object(),
            Some(
                Object::Tombstone(_)
                    | Object::Record(_)
                    | Object::Erasure(_)
                    | Object::Proposal(_)
                    | Object::Credential(_)
            )
        )
    }
}
