//! Users, their group memberships and assignments; the bundles that are assigned: access controls,
//! permission sets, roles; and applications, which hold roles as users do.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};

use crate::ids::*;
use crate::issuer::Issuer;
use crate::name::{Name, abbreviate};
use crate::object::Meta;
use crate::permission::ModuleGrant;
use crate::place::{Bounds, Place, PlaceLevel};

/// The people that a control or a group is for (AC-5): those who work for the org, or its customers
/// (business buyers, partners).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Audience {
    /// People who work for the org.
    #[default]
    Employee,
    Customer,
}

impl fmt::Display for Audience {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Employee => "employee",
            Self::Customer => "customer",
        })
    }
}

/// A scope that an org defined (AC-11). Platform scopes are in the platform's catalogue, those of
/// custom entities follow from the entity.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Scope {
    pub org: OrgCode,
    /// Its name, which is its id.
    pub id: ScopeId,
    pub description: Arc<str>,
    /// Whether the scope covers only instances that its holder created or is assigned to (AC-16).
    pub own: bool,
    pub meta: Meta,
}

/// A custom entity: it brings four scopes (AC-13).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entity {
    pub org: OrgCode,
    /// Its id, part of its scopes.
    pub id: EntityId,
    pub name: Name,
    pub meta: Meta,
}

/// A custom access control: a named set of scopes (AC-1).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Control {
    pub org: OrgCode,
    /// Made from its first name; never changes.
    pub id: ControlId,
    /// Its name, unique in the org under folding.
    pub name: Name,
    pub description: Arc<str>,
    /// The audience whose groups can have the control; `None` means both. Never changes (AC-5).
    pub audience: Option<Audience>,
    /// Its scopes, sorted, not empty.
    pub scopes: Arc<Vec<ScopeId>>,
    pub meta: Meta,
}

/// A user group: access controls are assigned to it, and users are its members (AC-2).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UserGroup {
    pub org: OrgCode,
    /// Made from its first name; never changes.
    pub id: UserGroupId,
    /// Its name, unique in the org under folding.
    pub name: Name,
    pub description: Arc<str>,
    pub audience: Audience,
    /// Its controls, sorted by id, each at most once.
    pub controls: Arc<Vec<ControlGrant>>,
    pub meta: Meta,
}

impl UserGroup {
    /// Returns how many places its controls name.
    pub fn places_named(&self) -> usize {
        self.controls.iter().map(|grant| grant.places.len()).sum()
    }
}

/// A control of a user group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct ControlGrant {
    /// The control. The org's own control wins over a predefined one of the same id.
    pub control: ControlId,
    /// The places where it holds, sorted. An empty list means the whole org (AC-22).
    #[serde(default)]
    pub places: Vec<Place>,
    #[serde(default)]
    pub bounds: Bounds,
}

/// A custom permission set.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PermissionSet {
    pub org: OrgCode,
    /// Made from its first name; never changes.
    pub id: SetId,
    /// Its name, unique in the org under folding.
    pub name: Name,
    pub description: Arc<str>,
    /// What it grants, sorted by sub-module, each once.
    pub grants: Arc<Vec<ModuleGrant>>,
    pub meta: Meta,
}

/// A permission set of a user.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct SetGrant {
    /// The permission set. The org's own set wins over a standard one of the same id.
    pub set: SetId,
    /// The places where it holds, sorted. Never empty (UM-9).
    pub places: Vec<Place>,
    #[serde(default)]
    pub bounds: Bounds,
}

/// A custom role: access rights of either kind (APP-10).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Role {
    pub org: OrgCode,
    /// Its id, chosen by its maker.
    pub id: RoleId,
    pub name: Name,
    pub description: Arc<str>,
    /// Its rights, sorted: functional privileges and endpoint privileges.
    pub rights: Arc<Vec<PrivilegeId>>,
    pub meta: Meta,
}

/// A role of an application or a user.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct RoleGrant {
    /// The role. The org's own role wins over a predefined one of the same id.
    pub role: RoleId,
    #[serde(default)]
    pub bounds: Bounds,
}

/// A user's membership of a group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Membership {
    pub group: UserGroupId,
    #[serde(default)]
    pub bounds: Bounds,
}

/// A designation from a bulk import (UM-17). It grants nothing. Its level limits the kind of place
/// at which the user can have assignments.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Designation {
    /// What it is called.
    pub name: Arc<str>,
    /// The kind of place.
    pub level: PlaceLevel,
}

/// Details of a user besides name and type. Owners created by early versions have none.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct UserMore {
    /// Its address, unique in the org under folding.
    pub email: Option<Arc<str>>,
    /// Employee or customer.
    pub audience: Audience,
    /// The places where the user may act, sorted. No assignment of the user holds anywhere else
    /// (UM-2).
    pub places: Vec<Place>,
    pub designation: Option<Designation>,
    /// Its groups, sorted, each once.
    pub groups: Vec<Membership>,
    /// The user's permission sets, sorted. The same set may occur more than once, with other places
    /// or times.
    pub sets: Vec<SetGrant>,
    /// Its internal roles, sorted, each once (APP-5).
    pub roles: Vec<RoleGrant>,
    /// Parts of the user's name, and a telephone number.
    pub profile: Profile,
    #[serde(default, skip_serializing_if = "SyncMarks::is_empty")]
    pub sync: SyncMarks,
}

impl UserMore {
    /// Returns how many places the user and the user's permission sets name.
    pub fn places_named(&self) -> usize {
        self.places.len() + self.sets.iter().map(|grant| grant.places.len()).sum::<usize>()
    }
}

/// What a sync with an HR file has done to a user, so that a later sync can take it back (UM-18).
/// No decision reads it, and neither exports nor followers have it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SyncMarks {
    /// The placed memberships with an end that rows gave, which would otherwise look like loans. A
    /// sync replaces all other memberships, whatever their origin.
    pub jobs: BTreeSet<SyncedJob>,
    /// Whether the user is suspended only because a file did not list them.
    pub missing: bool,
}

impl SyncMarks {
    pub fn is_empty(&self) -> bool {
        self.jobs.is_empty() && !self.missing
    }
}

/// A placed membership as a row gave it. It may have been changed or removed since.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct SyncedJob {
    pub group: UserGroupId,
    pub place: Place,
    pub until: Tick,
}

/// Parts of a person's name, and a telephone number. No decision reads them.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Profile {
    /// "Dr".
    pub title: Option<Arc<str>>,
    /// First name.
    pub first: Option<Arc<str>>,
    /// Middle name.
    pub middle: Option<Arc<str>>,
    /// Last name.
    pub last: Option<Arc<str>>,
    /// A telephone number.
    pub mobile: Option<Arc<str>>,
}

/// The type of an application. It never changes (APP-4).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ApplicationType {
    /// An integration.
    Application,
    /// An extension of the store front.
    Extension,
}

impl fmt::Display for ApplicationType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Application => "application",
            Self::Extension => "extension",
        })
    }
}

impl std::str::FromStr for ApplicationType {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "application" => Ok(Self::Application),
            "extension" => Ok(Self::Extension),
            _other => Err(format!(
                "invalid type `{}`: expected `application` or `extension`",
                abbreviate(text)
            )),
        }
    }
}

/// A registered application. Its keys are credentials.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Application {
    pub org: OrgCode,
    /// Its internal id.
    pub id: ApplicationId,
    pub name: Name,
    /// Application or extension; never changes.
    pub kind: ApplicationType,
    /// Cleared by `suspend`.
    pub active: bool,
    /// Its roles, sorted, each once.
    pub roles: Arc<Vec<RoleGrant>>,
    /// Internal roles that came with a registration without roles. They grant nothing (APP-13), and
    /// any later assignment removes them (APP-15).
    pub inert_roles: Arc<Vec<RoleId>>,
    /// Scopes of its credential, sorted (AC-6).
    pub scopes: Arc<Vec<ScopeId>>,
    /// An access group of its own (AG-36).
    pub group: Option<GroupId>,
    /// Where the application came from, in the words of the user who registered it.
    pub source: Option<Arc<str>>,
    /// Whether the application belongs to a third party.
    pub external: bool,
    pub meta: Meta,
}

/// A break-glass allocation, which ends by itself. The tick that passes its end restores the
/// previous allocation, unless another group has been allocated since.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Override {
    pub org: OrgCode,
    pub store: StoreCode,
    /// The group that is allocated until the end.
    pub group: GroupId,
    /// What was allocated before, and whether it only observed; none inherited the default.
    pub before: Option<(GroupId, bool)>,
    /// The end.
    pub until: Tick,
    pub meta: Meta,
}

impl Override {
    /// The duration that ends break-glass access. Like a start, that needs no approval.
    pub const ENDING_MS: u64 = 1;
}

/// The settings of an org, and the issuers whose tokens it trusts. An org whose settings all have
/// their defaults has no such record: planning removes a blank one.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct Settings {
    pub org: OrgCode,
    /// Whom users can ask for access (UM-23).
    pub contact: Option<Arc<str>>,
    /// Whether applications registered without roles get no role at all (APP-13).
    pub least_privilege_registration: bool,
    pub meta: Meta,
    /// Whether a change takes effect only when a second person approves it. Added at the end, like
    /// `Org::default_observe`.
    #[serde(default)]
    pub approval_required: bool,
    /// Identity providers whose tokens name callers, sorted by id. Added after `approval_required`.
    #[serde(default)]
    pub issuers: Vec<Issuer>,
}

impl Serialize for Settings {
    /// Records are encoded by position and can't have gaps. So a field that was added later is
    /// written if it, or a field behind it, is set.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { org, contact, least_privilege_registration, meta, approval_required, issuers } =
            self;
        let later = if issuers.is_empty() { usize::from(*approval_required) } else { 2 };
        let mut fields = serializer.serialize_struct("Settings", 4 + later)?;
        fields.serialize_field("org", org)?;
        fields.serialize_field("contact", contact)?;
        fields.serialize_field("least_privilege_registration", least_privilege_registration)?;
        fields.serialize_field("meta", meta)?;
        if later >= 1 {
            fields.serialize_field("approval_required", approval_required)?;
        }
        if later >= 2 {
            fields.serialize_field("issuers", issuers)?;
        }
        fields.end()
    }
}

impl Settings {
    /// Returns settings with all their defaults.
    pub fn blank(org: OrgCode, meta: Meta) -> Self {
        Self {
            org,
            contact: None,
            least_privilege_registration: false,
            meta,
            approval_required: false,
            issuers: Vec::new(),
        }
    }

    /// Returns whether all settings have their defaults.
    pub fn is_blank(&self) -> bool {
        self.contact.is_none()
            && !self.least_privilege_registration
            && !self.approval_required
            && self.issuers.is_empty()
    }
}

/// The time up to which time limits have taken effect.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Clock {
    /// Milliseconds since 1970.
    pub tick: Tick,
    pub meta: Meta,
}
