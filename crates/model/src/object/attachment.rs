//! Attachments: data that belongs to an object, but is stored beside it under its own ID.
//! Storage, the audit log, undo and proposals handle an attachment like any other object.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::action_table::Table;
use crate::codec::{Compound, IdKind};
use crate::command::Command;
use crate::directory::{Directory, Link};
use crate::exclusion::{Exclusion, Exclusions};
use crate::follower::{Follower, FollowerKey};
use crate::ids::{
    CredentialId, ExclusionId, ExternalId, IssuerId, ModuleId, ObjectId, OrgCode, UserGroupId,
    UserId,
};
use crate::intent::Intent;
use crate::issuer::{IssuerOptions, IssuerOptionsEdit, OptionsByIssuer};
use crate::labels::{LabelEdits, Labels};
use crate::local_limits::LocalLimits;
use crate::memberships::PlacedMemberships;
use crate::modules::CustomModules;
use crate::object::{Meta, RecordId, SetGrant};
use crate::permission::Actions;
use crate::place::Bounds;
use crate::provider_session::ProviderSessions;
use crate::sign_in::SignInRecord;
use crate::temporary_places::TemporaryPlace;
use crate::version::ClusterVersion;

/// One kind of additional data about one object.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    ActionTable(Table),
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
    /// The credential that issued a credential, or that opened a review.
    Author(CredentialId),
    /// What a pending proposal or schedule is meant to do.
    Intent(Intent),
    /// The provider sessions of a user's sign-ins.
    ProviderSessions(ProviderSessions),
    /// The exclusions of an organisation; never empty.
    Exclusions(Exclusions),
    /// The sub-modules that an organisation defines; never empty.
    Modules(CustomModules),
    /// Makes a credential that of a follower.
    Follower(Follower),
    /// A user's memberships at places; never empty.
    PlacedMemberships(PlacedMemberships),
    /// The user groups that the admins in a user group may assign; never empty.
    MayAssign(BTreeSet<UserGroupId>),
    /// Makes a credential a further key of a follower, or retires a follower's key.
    FollowerKey(FollowerKey),
    /// The local limits of a rule; never empty.
    Limits(LocalLimits),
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
    Author,
    Intent,
    ProviderSessions,
    Exclusions,
    Modules,
    Follower,
    PlacedMemberships,
    MayAssign,
    FollowerKey,
    Limits,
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
    /// Sets or removes one exclusion. The target is the organisation.
    Exclusion { target: ObjectId, id: ExclusionId, exclusion: Option<Exclusion> },
    /// Sets one custom sub-module, or removes it if it offers no action.
    Module { target: ObjectId, id: ModuleId, offered: Actions },
}

/// How an attachment affects decisions. The index, the impact, `who-can`, delegation and time limits
/// all match every variant, so none of them can overlook a new one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Grants<'a> {
    /// No decision of the cluster reads it.
    Nothing,
    GroupSets(&'a UserGroupId, &'a [SetGrant]),
    TemporaryPlaces(&'a UserId, &'a [TemporaryPlace]),
    PlacedMemberships(&'a UserId, &'a PlacedMemberships),
    /// It selects the scopes and the conditions of an entity's actions, for every subject.
    Actions(&'a Table),
    /// It defines the permissions that permission sets can grant.
    Modules(&'a CustomModules),
    /// Tokens and requests can name its target by this ID, as the subject or as a creator.
    Identity(&'a ExternalId),
    /// It decides which tokens are accepted.
    Tokens(&'a OptionsByIssuer),
}

impl Grants<'_> {
    /// The time limits of what is granted.
    pub fn periods(self) -> Vec<Bounds> {
        match self {
            Self::GroupSets(_, sets) => sets.iter().map(|grant| grant.bounds).collect(),
            Self::TemporaryPlaces(_, places) => places.iter().map(|place| place.bounds).collect(),
            Self::PlacedMemberships(_, placed) => placed.iter().map(|it| it.bounds).collect(),
            Self::Nothing
            | Self::Actions(_)
            | Self::Modules(_)
            | Self::Identity(_)
            | Self::Tokens(_) => Vec::new(),
        }
    }

    /// How many places the assignments name.
    pub fn places_named(self) -> usize {
        match self {
            Self::GroupSets(_, sets) => sets.iter().map(|grant| grant.places.len()).sum(),
            Self::TemporaryPlaces(_, places) => places.len(),
            Self::PlacedMemberships(_, placed) => placed.len(),
            Self::Nothing
            | Self::Actions(_)
            | Self::Modules(_)
            | Self::Identity(_)
            | Self::Tokens(_) => 0,
        }
    }
}

impl Attachment {
    pub fn grants(&self) -> Grants<'_> {
        match (&self.value, &self.target) {
            (AttachmentValue::PermissionSets(sets), ObjectId::UserGroup(_, group)) => {
                Grants::GroupSets(group, sets)
            }
            (AttachmentValue::TemporaryPlaces(places), ObjectId::User(_, user)) => {
                Grants::TemporaryPlaces(user, places)
            }
            (AttachmentValue::PlacedMemberships(placed), ObjectId::User(_, user)) => {
                Grants::PlacedMemberships(user, placed)
            }
            (AttachmentValue::Link(link), ObjectId::User(..)) => {
                link.external_id.as_ref().map_or(Grants::Nothing, Grants::Identity)
            }
            (AttachmentValue::ExternalId(id), _) => Grants::Identity(id),
            (AttachmentValue::ActionTable(table), _) => Grants::Actions(table),
            (AttachmentValue::Modules(modules), _) => Grants::Modules(modules),
            (AttachmentValue::IssuerOptions(options), _) => Grants::Tokens(options),
            // The first three apply to no other target, and no request names a user group.
            (
                AttachmentValue::PermissionSets(_)
                | AttachmentValue::TemporaryPlaces(_)
                | AttachmentValue::PlacedMemberships(_)
                | AttachmentValue::Link(_),
                _,
            ) => Grants::Nothing,
            // Decisions read the rules that are derived from these.
            (AttachmentValue::Limits(_), _) => Grants::Nothing,
            (
                AttachmentValue::ServiceAccount
                | AttachmentValue::SearchRight
                | AttachmentValue::Directory(_)
                | AttachmentValue::SignIn(_)
                | AttachmentValue::Labels(_)
                | AttachmentValue::Author(_)
                | AttachmentValue::Intent(_)
                | AttachmentValue::ProviderSessions(_)
                | AttachmentValue::Exclusions(_)
                | AttachmentValue::Follower(_)
                | AttachmentValue::FollowerKey(_)
                | AttachmentValue::MayAssign(_),
                _,
            ) => Grants::Nothing,
        }
    }

    /// The attachment that stores the options of issuers. Returns `None` if all are the defaults.
    pub fn of_issuer_options(org: &OrgCode, mut all: OptionsByIssuer, meta: Meta) -> Option<Self> {
        all.retain(|_, options| options != IssuerOptions::NONE);
        let (org, target) = (org.clone(), ObjectId::Settings(org.clone()));
        (!all.is_empty()).then_some(Self {
            org,
            target,
            value: AttachmentValue::IssuerOptions(all),
            meta,
        })
    }

    /// The value, if this holds the labels of a store.
    pub fn labels(&self) -> Option<&Labels> {
        if let AttachmentValue::Labels(labels) = &self.value { Some(labels) } else { None }
    }

    /// The ID under which the attachment is stored.
    pub fn id(&self) -> ObjectId {
        self.value.kind().id(&self.org, &self.target)
    }
}

impl AttachmentValue {
    pub fn kind(&self) -> AttachmentKind {
        match self {
            Self::ExternalId(_) => AttachmentKind::ExternalId,
            Self::ServiceAccount => AttachmentKind::ServiceAccount,
            Self::ActionTable(_) => AttachmentKind::ActionTable,
            Self::SearchRight => AttachmentKind::SearchRight,
            Self::Directory(_) => AttachmentKind::Directory,
            Self::Link(_) => AttachmentKind::Link,
            Self::IssuerOptions(_) => AttachmentKind::IssuerOptions,
            Self::SignIn(_) => AttachmentKind::SignIn,
            Self::PermissionSets(_) => AttachmentKind::PermissionSets,
            Self::Labels(_) => AttachmentKind::Labels,
            Self::TemporaryPlaces(_) => AttachmentKind::TemporaryPlaces,
            Self::Author(_) => AttachmentKind::Author,
            Self::Intent(_) => AttachmentKind::Intent,
            Self::ProviderSessions(_) => AttachmentKind::ProviderSessions,
            Self::Exclusions(_) => AttachmentKind::Exclusions,
            Self::Modules(_) => AttachmentKind::Modules,
            Self::Follower(_) => AttachmentKind::Follower,
            Self::PlacedMemberships(_) => AttachmentKind::PlacedMemberships,
            Self::MayAssign(_) => AttachmentKind::MayAssign,
            Self::FollowerKey(_) => AttachmentKind::FollowerKey,
            Self::Limits(_) => AttachmentKind::Limits,
        }
    }

    /// The oldest cluster version that can store this value.
    pub(super) fn min_version(&self) -> ClusterVersion {
        match self {
            Self::ActionTable(table) if table.is_additive() => ClusterVersion::V3,
            Self::Intent(intent) if intent.rule.is_some() => ClusterVersion::V5,
            other => other.kind().min_version(),
        }
    }
}

impl AttachmentKind {
    /// All kinds, in ascending order.
    pub const ALL: &'static [Self] = &[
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
        Self::Author,
        Self::Intent,
        Self::ProviderSessions,
        Self::Exclusions,
        Self::Modules,
        Self::Follower,
        Self::PlacedMemberships,
        Self::MayAssign,
        Self::FollowerKey,
        Self::Limits,
    ];

    /// Whether only planning writes this kind. No client can set, undo or read it.
    pub fn is_internal(self) -> bool {
        match self {
            Self::Author | Self::Intent | Self::ProviderSessions => true,
            Self::ExternalId
            | Self::ServiceAccount
            | Self::ActionTable
            | Self::SearchRight
            | Self::Directory
            | Self::Link
            | Self::IssuerOptions
            | Self::SignIn
            | Self::PermissionSets
            | Self::Labels
            | Self::TemporaryPlaces
            | Self::Exclusions
            | Self::Follower
            | Self::FollowerKey
            | Self::Modules
            | Self::PlacedMemberships
            | Self::MayAssign
            | Self::Limits => false,
        }
    }

    /// The kind's name in stored IDs.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::ExternalId => "external-id",
            Self::ServiceAccount => "service-account",
            Self::ActionTable => "action-table",
            Self::SearchRight => "search-right",
            Self::Directory => "directory",
            Self::Link => "link",
            Self::IssuerOptions => "issuer-options",
            Self::SignIn => "sign-in",
            Self::PermissionSets => "permission-sets",
            Self::Labels => "labels",
            Self::TemporaryPlaces => "temporary-places",
            Self::Author => "author",
            Self::Intent => "intent",
            Self::ProviderSessions => "provider-sessions",
            Self::Exclusions => "exclusions",
            Self::Modules => "modules",
            Self::Follower => "follower",
            Self::PlacedMemberships => "placed-memberships",
            Self::MayAssign => "may-assign",
            Self::FollowerKey => "follower-key",
            Self::Limits => "limits",
        }
    }

    /// Whether objects of the target's kind can have this kind of attachment.
    pub fn applies_to(self, target: &ObjectId) -> bool {
        match self {
            Self::ExternalId => matches!(target, ObjectId::User(..) | ObjectId::Application(..)),
            Self::ServiceAccount
            | Self::TemporaryPlaces
            | Self::ProviderSessions
            | Self::PlacedMemberships => {
                matches!(target, ObjectId::User(..))
            }
            Self::ActionTable => matches!(target, ObjectId::Entity(..)),
            Self::SearchRight | Self::SignIn | Self::Follower | Self::FollowerKey => {
                matches!(target, ObjectId::Credential(_))
            }
            Self::Directory => matches!(target, ObjectId::Application(..)),
            Self::Link => matches!(target, ObjectId::User(..) | ObjectId::UserGroup(..)),
            Self::IssuerOptions => matches!(target, ObjectId::Settings(_)),
            Self::PermissionSets | Self::MayAssign => matches!(target, ObjectId::UserGroup(..)),
            Self::Labels => matches!(target, ObjectId::Store(..)),
            Self::Limits => matches!(target.classify(), IdKind::Rule(_)),
            Self::Exclusions | Self::Modules => matches!(target, ObjectId::Org(_)),
            Self::Author => {
                matches!(target, ObjectId::Credential(_))
                    || matches!(target.classify(), IdKind::Record(RecordId::Review(_)))
            }
            Self::Intent => {
                matches!(target, ObjectId::Proposal(..))
                    || matches!(target.classify(), IdKind::Record(RecordId::Schedule(_)))
            }
        }
    }

    /// The oldest cluster version that can store this kind.
    pub fn min_version(self) -> ClusterVersion {
        match self {
            Self::ExternalId
            | Self::ServiceAccount
            | Self::ActionTable
            | Self::SearchRight
            | Self::Directory
            | Self::Link
            | Self::IssuerOptions
            | Self::SignIn
            | Self::PermissionSets
            | Self::Labels
            | Self::TemporaryPlaces => ClusterVersion::V2,
            Self::Author
            | Self::Intent
            | Self::ProviderSessions
            | Self::Exclusions
            | Self::Modules
            | Self::Follower => ClusterVersion::V3,
            Self::PlacedMemberships | Self::MayAssign | Self::FollowerKey => ClusterVersion::V4,
            Self::Limits => ClusterVersion::V5,
        }
    }
}

impl fmt::Display for AttachmentKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::ExternalId => "external ID",
            Self::ServiceAccount => "service account mark",
            Self::ActionTable => "action table",
            Self::SearchRight => "search right",
            Self::Directory => "directory settings",
            Self::Link => "directory link",
            Self::IssuerOptions => "issuer options",
            Self::SignIn => "sign-in",
            Self::PermissionSets => "permission sets",
            Self::Labels => "labels",
            Self::TemporaryPlaces => "temporary places",
            Self::Author => "author",
            Self::Intent => "intent",
            Self::ProviderSessions => "provider sessions",
            Self::Exclusions => "exclusions",
            Self::Modules => "custom modules",
            Self::Follower => "follower settings",
            Self::PlacedMemberships => "memberships at places",
            Self::MayAssign => "assignable groups",
            Self::FollowerKey => "follower key",
            Self::Limits => "local limits",
        })
    }
}

impl AttachmentEdit {
    /// The command that makes only this edit.
    pub fn into_command(self, org: OrgCode) -> Command {
        Compound { org, commands: Vec::new(), attachments: vec![self] }.into_command()
    }

    pub fn target(&self) -> &ObjectId {
        match self {
            Self::Set { target, .. }
            | Self::Clear { target, .. }
            | Self::Issuer { target, .. }
            | Self::Labels { target, .. }
            | Self::Exclusion { target, .. }
            | Self::Module { target, .. } => target,
        }
    }

    pub fn kind(&self) -> AttachmentKind {
        match self {
            Self::Set { value, .. } => value.kind(),
            Self::Clear { kind, .. } => *kind,
            Self::Issuer { .. } => AttachmentKind::IssuerOptions,
            Self::Labels { .. } => AttachmentKind::Labels,
            Self::Exclusion { .. } => AttachmentKind::Exclusions,
            Self::Module { .. } => AttachmentKind::Modules,
        }
    }
}
