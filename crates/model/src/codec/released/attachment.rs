//! The attachments of cluster version 2, as `bailiwick-client` exposes them. These types are
//! frozen.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{from_released, to_released};
use crate::action_table::ActionTable;
use crate::codec::objects::decode;
use crate::directory::{Directory, Link};
pub use crate::ids::ExternalId;
use crate::ids::{IssuerId, ObjectId, OrgCode};
use crate::issuer::{IssuerOptionsEdit, OptionsByIssuer};
use crate::labels::{LabelEdits, Labels};
use crate::object::{Meta, Object, SetGrant};
use crate::sign_in::SignInRecord;
use crate::stored::{self, Stored};
use crate::temporary_places::TemporaryPlace;

/// One kind of additional data about one object.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Attachment {
    pub org: OrgCode,
    /// The object that the attachment belongs to.
    pub target: ObjectId,
    pub value: AttachmentValue,
    pub meta: Meta,
}

/// The content of an attachment. The JSON form is stored, so it must never change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttachmentValue {
    /// The ID of a user or an application in another system.
    ExternalId(ExternalId),
    /// Marks a user as automation, which can propose changes but cannot approve them.
    ServiceAccount,
    /// Maps an application's own action names for an entity to scopes.
    ActionTable(ActionTable),
    /// Lets an enforcement point's credential use the AuthZEN searches.
    SearchRight,
    /// Makes an application a directory.
    Directory(Directory),
    /// Ties a user or a user group to a directory.
    Link(Link),
    /// The options of the issuers in an organisation's settings.
    IssuerOptions(OptionsByIssuer),
    /// Makes a user's credential a sign-in through an identity provider.
    SignIn(SignInRecord),
    /// The permission sets that a user group gives to its members: sorted, and never empty.
    PermissionSets(Vec<SetGrant>),
    /// The labels of a store; never empty.
    Labels(Labels),
    /// The places that a user has only with an assignment: sorted, and never empty.
    TemporaryPlaces(Vec<TemporaryPlace>),
}

/// The kind of an attachment. An object has at most one attachment of each kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AttachmentKind {
    ExternalId,
    ServiceAccount,
    ActionTable,
    SearchRight,
    Directory,
    Link,
    IssuerOptions,
    SignIn,
    PermissionSets,
    Labels,
    TemporaryPlaces,
}

/// A requested change of an attachment.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum AttachmentEdit {
    /// Creates or replaces an attachment.
    Set { target: ObjectId, value: AttachmentValue },
    /// Removes an attachment, if it exists.
    Clear { target: ObjectId, kind: AttachmentKind },
    /// Changes the options of one issuer. The target is the organisation's settings.
    Issuer { target: ObjectId, issuer: IssuerId, options: IssuerOptionsEdit },
    /// Sets and removes some labels of a store.
    Labels { target: ObjectId, edits: LabelEdits },
}

impl Attachment {
    /// The attachment that stores the options of issuers. Returns `None` if all are the defaults.
    pub fn of_issuer_options(org: &OrgCode, all: OptionsByIssuer, meta: Meta) -> Option<Self> {
        stored::Attachment::of_issuer_options(org, all, meta)?.released()
    }

    /// The value, if this holds the labels of a store.
    pub fn labels(&self) -> Option<&Labels> {
        if let AttachmentValue::Labels(labels) = &self.value { Some(labels) } else { None }
    }

    /// The ID under which the attachment is stored.
    pub fn id(&self) -> ObjectId {
        self.value.kind().id(&self.org, &self.target)
    }

    /// Encodes the attachment as a stored object.
    pub fn to_object(&self) -> Object {
        let Self { org, target, value, meta } = self.clone();
        Stored::from(stored::Attachment { org, target, value: from_released(&value), meta }).into()
    }

    /// Decodes a stored object. Returns `None` unless it is a well-formed attachment.
    pub fn from_object(object: &Object) -> Option<Self> {
        let Object::Retired(retired) = object else { return None };
        let decoded = decode(retired).filter(|decoded| decoded.id() == object.id())?;
        decoded.attachment()?.released()
    }
}

impl stored::Attachment {
    /// The attachment as the released type. `None` if its kind is newer.
    pub fn released(&self) -> Option<Attachment> {
        let Self { org, target, value, meta } = self.clone();
        Some(Attachment { org, target, value: to_released(&value)?, meta })
    }
}

impl AttachmentValue {
    pub fn kind(&self) -> AttachmentKind {
        released_kind(from_released::<stored::AttachmentValue>(self).kind())
    }
}

impl AttachmentKind {
    /// All kinds, in ascending order.
    pub const ALL: [Self; 11] = [
        Self::ExternalId,
        Self::ServiceAccount,
        Self::ActionTable,
        Self::SearchRight,
        Self::Directory,
        Self::Link,
        Self::IssuerOptions,
        Self::SignIn,
        Self::PermissionSets,
        Self::Labels,
        Self::TemporaryPlaces,
    ];

    /// The kind's name in stored IDs.
    pub fn as_str(self) -> &'static str {
        stored::AttachmentKind::from(self).as_str()
    }

    /// Whether objects of the target's kind can have this kind of attachment.
    pub fn applies_to(self, target: &ObjectId) -> bool {
        stored::AttachmentKind::from(self).applies_to(target)
    }

    /// The ID of a target's attachment of this kind.
    pub fn id(self, org: &OrgCode, target: &ObjectId) -> ObjectId {
        stored::AttachmentKind::from(self).id(org, target)
    }
}

impl From<AttachmentKind> for stored::AttachmentKind {
    fn from(kind: AttachmentKind) -> Self {
        from_released(&kind)
    }
}

impl stored::AttachmentKind {
    /// The kind as a released request names it. `None` if it is newer than those requests.
    pub fn released(self) -> Option<AttachmentKind> {
        to_released(&self)
    }
}

impl fmt::Display for AttachmentKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        stored::AttachmentKind::from(*self).fmt(f)
    }
}

impl AttachmentEdit {
    pub fn target(&self) -> &ObjectId {
        match self {
            Self::Set { target, .. }
            | Self::Clear { target, .. }
            | Self::Issuer { target, .. }
            | Self::Labels { target, .. } => target,
        }
    }

    pub fn kind(&self) -> AttachmentKind {
        released_kind(from_released::<stored::AttachmentEdit>(self).kind())
    }
}

fn released_kind(kind: stored::AttachmentKind) -> AttachmentKind {
    kind.released().expect("a released value has a released kind")
}
