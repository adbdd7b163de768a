//! The fields of the basic kinds of object.
//!
//! Every object has its org, so that its id can be computed from it, and a `Meta`. Links between
//! objects, such as the stores of a zone, are not stored here: `state` derives them.

use std::sync::Arc;

use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};

use crate::access::{Class, Grant, Level, Levels};
use crate::former_user::FormerUser;
use crate::ids::*;
use crate::name::{Name, abbreviate};
pub use crate::people::*;
use crate::permission::Permission;
use crate::place::{Bounds, Place};
pub use crate::platform::Platform;
pub use crate::proposal::Proposal;

/// Who last touched an object, and when.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Meta {
    /// Who created it: `user:ID`, the label of an operator's credential, or the vendor for
    /// built-ins (AG-13).
    pub created_by: Arc<str>,
    pub created_at: Tick,
    /// Who changed it last.
    pub updated_by: Arc<str>,
    pub updated_at: Tick,
    /// The revision that changed the object last. An edit staged in the console conflicts only if
    /// this has changed since.
    pub revision: Revision,
}

/// The cluster's own record. There is exactly one, made by the first entry of the log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Cluster {
    /// The cluster's id, chosen when it is initialised. Receipts and identity files contain it.
    pub id: Arc<str>,
    /// Raised when a backup is restored: receipts of an older incarnation are refused.
    pub incarnation: u64,
    /// Version of the platform catalogue in force.
    pub catalogue: u32,
    pub meta: Meta,
    /// Ids of removed nodes, which are never used again. Added at the end, like
    /// `Org::default_observe`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub retired_nodes: Vec<u64>,
}

/// An organisation.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct Org {
    pub org: OrgCode,
    pub name: Name,
    /// Cleared by `suspend`.
    pub active: bool,
    /// What stores without an explicit group inherit (AG-19).
    pub default_group: Option<GroupId>,
    pub meta: Meta,
    /// Whether the stores that inherit are open: calls that the default group would deny are
    /// permitted and marked (AG-33). This field is left out when not set. Records are encoded by
    /// position, so new fields can only be added at the end.
    #[serde(default)]
    pub default_observe: bool,
    /// The group on trial at the stores that inherit, unless they have their own trial (AG-33).
    #[serde(default)]
    pub default_trial: Option<GroupId>,
}

impl Serialize for Org {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { org, name, active, default_group, meta, default_observe, default_trial } = self;
        let later = later_fields(*default_observe, default_trial.as_ref());

        let mut fields = serializer.serialize_struct("Org", 5 + later)?;
        fields.serialize_field("org", org)?;
        fields.serialize_field("name", name)?;
        fields.serialize_field("active", active)?;
        fields.serialize_field("default_group", default_group)?;
        fields.serialize_field("meta", meta)?;
        if later >= 1 {
            fields.serialize_field("default_observe", default_observe)?;
        }
        if later >= 2 {
            fields.serialize_field("default_trial", default_trial)?;
        }
        fields.end()
    }
}

/// How many of the last two fields of an org or a store are written. A positional encoding cannot
/// have gaps, so a trial needs the flag before it.
fn later_fields(observe: bool, trial: Option<&GroupId>) -> usize {
    if trial.is_some() { 2 } else { usize::from(observe) }
}

/// A zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Zone {
    pub org: OrgCode,
    pub code: ZoneCode,
    pub name: Name,
    /// The zone above; none for one directly under the org.
    pub parent: Option<ZoneCode>,
    pub meta: Meta,
    /// Set by `suspend`: all stores in the zone and below it are closed (AG-37). Added at the end,
    /// like `Org::default_observe`.
    #[serde(default, skip_serializing_if = "is_unset")]
    pub suspended: bool,
}

/// A concept.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Concept {
    pub org: OrgCode,
    pub code: ConceptCode,
    pub name: Name,
    /// The concept above; `None` for a concept directly under the org.
    pub parent: Option<ConceptCode>,
    pub meta: Meta,
    /// Set by `suspend`, like `Zone::suspended`.
    #[serde(default, skip_serializing_if = "is_unset")]
    pub suspended: bool,
}

/// Details of a store that no decision reads.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StoreDetails {
    /// Ids in other systems.
    #[serde(default)]
    pub external_ids: Vec<Arc<str>>,
    /// Degrees × 10⁷, north positive. An integer, so that the state has no floating-point numbers.
    pub latitude_e7: Option<i32>,
    /// Degrees × 10⁷, east positive.
    pub longitude_e7: Option<i32>,
    /// IANA name.
    pub time_zone: Option<Arc<str>>,
    /// BCP 47 tag.
    pub language: Option<Arc<str>>,
    /// ISO 4217 code.
    pub currency: Option<Arc<str>>,
}

/// A store.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
pub struct Store {
    /// Its org; a store never changes it.
    pub org: OrgCode,
    pub code: StoreCode,
    pub name: Name,
    /// Its zone; `None` for a store directly under the org.
    pub zone: Option<ZoneCode>,
    /// Its concept, at most one.
    pub concept: Option<ConceptCode>,
    /// Cleared by `suspend`. Whether the store is open depends on its zone and concept too:
    /// `OrgState::closed_by`.
    pub active: bool,
    /// The group allocated explicitly; none inherits the org's default (AG-16, AG-17).
    pub group: Option<GroupId>,
    /// Further details; `None` if all of them are blank.
    pub details: Option<Arc<StoreDetails>>,
    pub meta: Meta,
    /// Whether the store is open: calls that its explicit group would deny are permitted and marked
    /// (AG-33). Added at the end, like `Org::default_observe`.
    #[serde(default)]
    pub observe: bool,
    /// The store's own trial. Use `OrgState::trial_of`, which also knows the default's.
    #[serde(default)]
    pub trial: Option<GroupId>,
}

impl Serialize for Store {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { org, code, name, zone, concept, active, group, details, meta, observe, trial } =
            self;
        let later = later_fields(*observe, trial.as_ref());

        let mut fields = serializer.serialize_struct("Store", 9 + later)?;
        fields.serialize_field("org", org)?;
        fields.serialize_field("code", code)?;
        fields.serialize_field("name", name)?;
        fields.serialize_field("zone", zone)?;
        fields.serialize_field("concept", concept)?;
        fields.serialize_field("active", active)?;
        fields.serialize_field("group", group)?;
        fields.serialize_field("details", details)?;
        fields.serialize_field("meta", meta)?;
        if later >= 1 {
            fields.serialize_field("observe", observe)?;
        }
        if later >= 2 {
            fields.serialize_field("trial", trial)?;
        }
        fields.end()
    }
}

/// A till of a store.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Till {
    pub org: OrgCode,
    pub store: StoreCode,
    /// Its code, unique in the store.
    pub code: TillCode,
    pub name: Option<Name>,
    /// Cleared by `suspend`.
    pub active: bool,
    pub meta: Meta,
}

/// A logical set of endpoints (AG-7).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Resource {
    pub org: OrgCode,
    /// Its name, which is its id.
    pub id: ResourceId,
    pub description: Arc<str>,
    pub meta: Meta,
}

/// An endpoint of the API catalogue.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Endpoint {
    pub org: OrgCode,
    /// Method and canonical template.
    pub id: EndpointId,
    /// The method, in upper case.
    pub method: Arc<str>,
    /// The template as shown, parameters named.
    pub template: Arc<str>,
    /// False if no request can match the template. Such an endpoint is kept all the same.
    pub matchable: bool,
    pub name: Option<Name>,
    /// The resource it belongs to. A call to an endpoint that has neither a resource nor other
    /// routes is refused as `endpoint_unmapped`.
    pub resource: Option<ResourceId>,
    /// Data or Config.
    pub class: Class,
    /// Read or Write.
    pub level: Level,
    pub meta: Meta,
    /// Other ways to get access than by the resource. Added at the end, like
    /// `Org::default_observe`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub routes: Option<Arc<Routes>>,
}

/// Ways to get access to an endpoint other than by its resource. Each is enough by itself.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Routes {
    /// Everybody may call the endpoint.
    pub open: bool,
    /// Scopes that permit a call, sorted. One is enough, unless `all_scopes` is set.
    pub scopes: Vec<ScopeId>,
    /// All of the scopes are needed.
    pub all_scopes: bool,
    /// Any of these permissions, sorted.
    pub permissions: Vec<Permission>,
    /// Whether the endpoint is about a single instance; own scopes then apply only to the holder's
    /// instances (AC-18). Otherwise it lists instances or creates one.
    pub instance: bool,
}

impl Endpoint {
    /// Returns the levels that permit a call. One of them is enough.
    pub fn needed(&self) -> Levels {
        Levels::needed(&self.method, self.level)
    }

    /// Returns whether a cell is the one for this endpoint: it has the endpoint's resource and
    /// class.
    pub fn is_of(&self, cell: &Grant) -> bool {
        self.resource.as_ref() == Some(&cell.resource) && self.class == cell.class
    }
}

/// Built-in or custom.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GroupKind {
    /// In every org from its first moment; can't be edited or deactivated.
    BuiltIn,
    /// Made by the org.
    Custom,
}

impl std::fmt::Display for GroupKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::BuiltIn => "built-in",
            Self::Custom => "custom",
        })
    }
}

/// An access group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Group {
    pub org: OrgCode,
    /// Made from its first name; never changes.
    pub id: GroupId,
    /// Its name, unique in the org under folding.
    pub name: Name,
    pub description: Arc<str>,
    /// Built-in or custom.
    pub kind: GroupKind,
    /// An inactive group can't be allocated.
    pub active: bool,
    /// Grants everything, present and future: Admin.
    pub wildcard: bool,
    /// The cells, sorted by resource and class, none empty.
    pub grants: Arc<Vec<Grant>>,
    pub meta: Meta,
}

impl Group {
    /// The cell of a resource and class; none if the group has none, or is a wildcard.
    pub fn cell(&self, resource: &ResourceId, class: Class) -> Option<&Grant> {
        self.grants
            .binary_search_by(|g| (&g.resource, g.class).cmp(&(resource, class)))
            .ok()
            .and_then(|at| self.grants.get(at))
    }

    /// Returns the levels granted on a resource and class (AG-1). Without a cell no level is
    /// granted.
    pub fn levels(&self, resource: &ResourceId, class: Class) -> Levels {
        if self.wildcard {
            return Levels::all();
        }
        self.cell(resource, class).map_or(Levels::empty(), |g| g.levels)
    }

    /// Returns whether a narrowed cell covers an endpoint (AG-6). Also true for a wildcard group,
    /// and if there is no cell to be narrowed.
    pub fn admits(&self, resource: &ResourceId, class: Class, endpoint: &EndpointId) -> bool {
        self.wildcard || self.cell(resource, class).is_none_or(|g| g.admits(endpoint))
    }

    /// Whether any of its cells is narrowed.
    pub fn is_narrowed(&self) -> bool {
        self.grants.iter().any(|g| g.narrow.is_some())
    }
}

/// The administrative rank of a user (UM-1).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UserType {
    /// Full authority in the org (UM-5).
    Owner,
    /// Creates standard users, and can give them what the admin holds (UM-3).
    Admin,
    /// Manages no other users, and holds only what is assigned (UM-2).
    Standard,
}

impl std::fmt::Display for UserType {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Self::Owner => "owner",
            Self::Admin => "admin",
            Self::Standard => "standard",
        })
    }
}

impl std::str::FromStr for UserType {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        match text.trim().to_ascii_lowercase().as_str() {
            "owner" | "org owner" => Ok(Self::Owner),
            "admin" => Ok(Self::Admin),
            "standard" => Ok(Self::Standard),
            _other => Err(format!(
                "invalid user type `{}`: expected standard, admin or owner",
                abbreviate(text)
            )),
        }
    }
}

/// A user of an org.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct User {
    pub org: OrgCode,
    pub id: UserId,
    pub name: Name,
    /// Standard, admin or owner.
    pub user_type: UserType,
    /// Cleared by `suspend`.
    pub active: bool,
    pub meta: Meta,
    /// Further details; `None` if all of them are blank. Added at the end, like
    /// `Org::default_observe`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub more: Option<Arc<UserMore>>,
}

impl User {
    /// Returns the further details, blank if there are none.
    pub fn more(&self) -> &UserMore {
        static BLANK: std::sync::OnceLock<UserMore> = std::sync::OnceLock::new();
        match &self.more {
            Some(more) => more,
            None => BLANK.get_or_init(UserMore::default),
        }
    }

    /// Employee or customer.
    pub fn audience(&self) -> Audience {
        self.more().audience
    }

    /// Returns the user with other details. Blank details are stored as `None`.
    pub fn with_more(&self, more: UserMore) -> Self {
        let more = (more != UserMore::default()).then(|| Arc::new(more));
        Self { more, ..self.clone() }
    }

    /// Returns the user with other marks of a sync.
    pub fn with_sync_marks(&self, sync: SyncMarks) -> Self {
        self.with_more(UserMore { sync, ..self.more().clone() })
    }

    /// Returns the user, suspended or resumed. This overrules a sync that has suspended them as
    /// missing, so that the sync does not lift the new suspension.
    pub fn with_active(&self, active: bool) -> Self {
        let marks = SyncMarks { missing: false, ..self.more().sync.clone() };
        Self { active, ..self.with_sync_marks(marks) }
    }
}

/// Who authenticates with a credential.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CredentialKind {
    /// A platform operator: everything, in every org.
    Operator,
    /// A user of an org.
    User { org: OrgCode, user: UserId },
    /// An enforcement point of an org, such as a gateway. It may check the subjects at its place,
    /// and list nothing. Use `State::gateway_place`, which also knows the place of older keys.
    EnforcementPoint {
        org: OrgCode,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        place: Option<Place>,
    },
    /// An application of an org. The credential is the application's key.
    Application { org: OrgCode, application: ApplicationId },
    /// A one-time code for a user. It can only be exchanged for a credential of that user.
    Invitation { org: OrgCode, user: UserId },
}

impl CredentialKind {
    /// The place that is stored for an enforcement point.
    pub fn place(&self) -> Option<&Place> {
        if let Self::EnforcementPoint { place, .. } = self { place.as_ref() } else { None }
    }

    /// Returns who holds such a credential: a user, an application, the org for its enforcement
    /// points, the cluster for its operators. An invitation belongs to its user.
    pub fn holder(&self) -> ObjectId {
        match self {
            Self::Operator => ObjectId::Cluster,
            Self::EnforcementPoint { org, .. } => ObjectId::Org(org.clone()),
            Self::Application { org, application } => {
                ObjectId::Application(org.clone(), application.clone())
            }
            Self::User { org, user } | Self::Invitation { org, user } => {
                ObjectId::User(org.clone(), user.clone())
            }
        }
    }
}

/// The hash of a credential's secret. The secret itself is never stored.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Secret {
    /// SHA-256 of a token of 256 random bits.
    TokenHash([u8; 32]),
    /// SHA-256 of a client certificate in DER.
    CertificateFingerprint([u8; 32]),
}

impl std::fmt::Debug for Secret {
    /// Kind only: not even a hash belongs in a log.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::TokenHash(_) => "token",
            Self::CertificateFingerprint(_) => "certificate",
        })
    }
}

/// A credential, with which a person or a program authenticates.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Credential {
    /// Its id, shown in lists and in the audit.
    pub id: CredentialId,
    /// What the credential is for, in its creator's words.
    pub label: Name,
    /// Who authenticates with it.
    pub kind: CredentialKind,
    /// Hash of the secret.
    pub secret: Secret,
    /// Whether it is revoked. A revoked credential stays in lists, but is no longer accepted.
    pub revoked: bool,
    pub meta: Meta,
    /// When the credential is valid. Added at the end, like `Org::default_observe`.
    #[serde(default, skip_serializing_if = "Bounds::is_always")]
    pub bounds: Bounds,
}

/// The id of a deleted object. No other object of the org can get it, so that a new object can't
/// inherit what still refers to the old one. The content hash leaves these records out.
///
/// On disk and on the wire, this type also encodes attachments, records, rules and hours.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Tombstone {
    pub org: OrgCode,
    /// The id, as `kind:id`.
    pub what: Arc<str>,
    pub meta: Meta,
    /// Set for a user who was removed, erased or readmitted from cluster version 6 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_user: Option<FormerUser>,
}

impl Tombstone {
    pub fn new(org: OrgCode, what: Arc<str>, meta: Meta) -> Self {
        Self { org, what, meta, former_user: None }
    }
}

pub(crate) fn is_unset(flag: &bool) -> bool {
    !flag
}
