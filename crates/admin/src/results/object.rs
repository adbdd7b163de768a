//! Policy objects as flat records. No record contains a secret or its hash.

use std::sync::Arc;

use bailiwick_policy::access::{Grant, Narrow};
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::{
    ApplicationId, CredentialId, EndpointId, GroupId, OrgCode, RequestId, ResourceId, Revision,
    ScopeId, StoreCode, Tick, TillCode, UserId,
};
use bailiwick_policy::impact::counted;
use bailiwick_policy::issuer::{EmailVerification, Issuer, IssuerOptions, KeySource};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::Name;
use bailiwick_policy::object::{
    Credential, Endpoint, Group, GroupKind, Meta, Object, Override, Platform, Proposal, Settings,
    Store,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::attachments::{AttachedFields, IssuerOptionsRecord};
use super::audit::RetentionRecord;
use super::people::{
    AccessControlRecord, ApplicationRecord, EntityRecord, PermissionSetRecord, RoleRecord,
    ScopeRecord, UserGroupRecord, UserRecord,
};
use super::records::RecordFields;
use super::rules::{HoursRecord, RuleRecord};
use super::schema;
use super::time::{Timestamp, Validity};

/// Any object, with who created it and who changed it last. The other fields depend on its kind.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ObjectRecord {
    #[serde(flatten)]
    #[schemars(with = "serde_json::Map<String, serde_json::Value>")]
    pub fields: ObjectFields,
    pub created_by: Arc<str>,
    #[schemars(with = "schema::Milliseconds")]
    pub created_at: Tick,
    pub updated_by: Arc<str>,
    #[schemars(with = "schema::Milliseconds")]
    pub updated_at: Tick,
    #[schemars(with = "u64")]
    pub revision: Revision,
}

impl From<&Object> for ObjectRecord {
    fn from(object: &Object) -> Self {
        let Meta { created_by, created_at, updated_by, updated_at, revision } =
            object.meta().clone();
        Self { fields: object.into(), created_by, created_at, updated_by, updated_at, revision }
    }
}

/// The fields that depend on the kind of object.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub enum ObjectFields {
    Cluster { id: Arc<str>, incarnation: u64, catalogue: u32, retired_nodes: Vec<u64> },
    Org(OrgRecord),
    Zone(TreeNodeRecord),
    Concept(TreeNodeRecord),
    Store(StoreRecord),
    Till(TillRecord),
    Resource { name: ResourceId, description: Arc<str> },
    Endpoint(EndpointRecord),
    AccessGroup(AccessGroupRecord),
    User(Box<UserRecord>),
    Credential(CredentialRecord),
    Retired { id: Arc<str> },
    Attachment(Box<AttachedFields>),
    Record(Box<RecordFields>),
    Rule(RuleRecord),
    Hours(HoursRecord),
    Scope(ScopeRecord),
    Entity(EntityRecord),
    AccessControl(AccessControlRecord),
    UserGroup(UserGroupRecord),
    PermissionSet(PermissionSetRecord),
    Role(RoleRecord),
    Application(ApplicationRecord),
    BreakGlass(BreakGlassRecord),
    Settings(SettingsRecord),
    Catalogue(CatalogueSummary),
    Clock { tick: Tick },
    AuditRetention(RetentionRecord),
    Proposal(ProposalRecord),
}

impl From<&Object> for ObjectFields {
    fn from(object: &Object) -> Self {
        match object {
            Object::Cluster(cluster) => Self::Cluster {
                id: cluster.id.clone(),
                incarnation: cluster.incarnation,
                catalogue: cluster.catalogue,
                retired_nodes: cluster.retired_nodes.clone(),
            },
            Object::Org(org) => Self::Org(OrgRecord {
                org: org.org.clone(),
                name: org.name.clone(),
                active: org.active,
                default_group: org.default_group.clone(),
                default_observe: org.default_observe,
                default_trial: org.default_trial.clone(),
            }),
            Object::Zone(zone) => Self::Zone(TreeNodeRecord {
                code: zone.code.to_string(),
                name: zone.name.clone(),
                parent: zone.parent.as_ref().map(ToString::to_string),
                active: !zone.suspended,
            }),
            Object::Concept(concept) => Self::Concept(TreeNodeRecord {
                code: concept.code.to_string(),
                name: concept.name.clone(),
                parent: concept.parent.as_ref().map(ToString::to_string),
                active: !concept.suspended,
            }),
            Object::Store(store) => Self::Store(store.as_ref().into()),
            Object::Till(till) => Self::Till(TillRecord {
                id: format!("{}/{}", till.store, till.code),
                store: till.store.clone(),
                code: till.code.clone(),
                name: till.name.clone(),
                active: till.active,
            }),
            Object::Resource(resource) => Self::Resource {
                name: resource.id.clone(),
                description: resource.description.clone(),
            },
            Object::Endpoint(endpoint) => Self::Endpoint(endpoint.as_ref().into()),
            Object::Group(group) => Self::AccessGroup(group.as_ref().into()),
            Object::User(user) => Self::User(Box::new(user.as_ref().into())),
            Object::Credential(credential) => Self::Credential(credential.as_ref().into()),
            Object::Attachment(it) => {
                Self::Attachment(Box::new(AttachedFields::new(&[], [&it.value])))
            }
            Object::Record(record) => Self::Record(Box::new((&record.value).into())),
            Object::Rule(rule) => Self::Rule(rule.as_ref().into()),
            Object::Hours(hours) => Self::Hours(hours.as_ref().into()),
            Object::Tombstone(tombstone) => Self::Retired { id: tombstone.what.clone() },
            Object::Erasure(marker) => Self::Retired { id: marker.key().into() },
            Object::Scope(scope) => Self::Scope(scope.as_ref().into()),
            Object::Entity(entity) => Self::Entity(entity.as_ref().into()),
            Object::Control(control) => Self::AccessControl(control.as_ref().into()),
            Object::UserGroup(group) => Self::UserGroup(group.as_ref().into()),
            Object::Set(set) => Self::PermissionSet(set.as_ref().into()),
            Object::Role(role) => Self::Role(role.as_ref().into()),
            Object::Application(application) => Self::Application(application.as_ref().into()),
            Object::Override(over) => Self::BreakGlass(over.as_ref().into()),
            Object::Settings(settings) => Self::Settings(settings.as_ref().into()),
            Object::AuditRetention(it) => Self::AuditRetention(it.value.into()),
            Object::Platform(platform) => Self::Catalogue(platform.as_ref().into()),
            Object::Clock(clock) => Self::Clock { tick: clock.tick },
            Object::Proposal(proposal) => Self::Proposal(proposal.as_ref().into()),
        }
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct OrgRecord {
    pub org: OrgCode,
    pub name: Name,
    pub active: bool,
    pub default_group: Option<GroupId>,
    /// Whether the stores that inherit are open.
    pub default_observe: bool,
    pub default_trial: Option<GroupId>,
}

/// A zone or a concept.
#[derive(Clone, Debug, Serialize)]
pub struct TreeNodeRecord {
    pub code: String,
    pub name: Name,
    pub parent: Option<String>,
    pub active: bool,
}

#[derive(Clone, Debug, Serialize)]
pub struct StoreRecord {
    pub code: StoreCode,
    pub name: Name,
    pub zone: Option<String>,
    pub concept: Option<String>,
    pub active: bool,
    /// The access group allocated to the store itself; `None` if it inherits the default.
    pub group: Option<GroupId>,
    /// Whether the store is open with its own group.
    pub observe: bool,
    /// The store's own trial.
    pub trial: Option<GroupId>,
    pub external_ids: Vec<Arc<str>>,
    /// Decimal degrees, as text so that no digit is lost.
    pub latitude: Option<String>,
    pub longitude: Option<String>,
    pub time_zone: Option<Arc<str>>,
    pub language: Option<Arc<str>>,
    pub currency: Option<Arc<str>>,
}

impl From<&Store> for StoreRecord {
    fn from(store: &Store) -> Self {
        let details = store.details.as_deref().cloned().unwrap_or_default();
        Self {
            code: store.code.clone(),
            name: store.name.clone(),
            zone: store.zone.as_ref().map(ToString::to_string),
            concept: store.concept.as_ref().map(ToString::to_string),
            active: store.active,
            group: store.group.clone(),
            observe: store.observe,
            trial: store.trial.clone(),
            external_ids: details.external_ids,
            latitude: details.latitude_e7.map(format_degrees),
            longitude: details.longitude_e7.map(format_degrees),
            time_zone: details.time_zone,
            language: details.language,
            currency: details.currency,
        }
    }
}

/// Formats degrees × 10⁷ as a decimal without trailing zeros.
pub fn format_degrees(e7: i32) -> String {
    let sign = if e7 < 0 { "-" } else { "" };
    let magnitude = e7.unsigned_abs();
    let fraction = format!("{:07}", magnitude % 10_000_000);
    let fraction = fraction.trim_end_matches('0');
    let whole = magnitude / 10_000_000;
    if fraction.is_empty() { format!("{sign}{whole}") } else { format!("{sign}{whole}.{fraction}") }
}

#[derive(Clone, Debug, Serialize)]
pub struct TillRecord {
    /// `STORE/TILL`.
    pub id: String,
    pub store: StoreCode,
    pub code: TillCode,
    pub name: Option<Name>,
    pub active: bool,
}

#[derive(Clone, Debug, Serialize)]
pub struct EndpointRecord {
    pub id: EndpointId,
    pub method: Arc<str>,
    pub path: Arc<str>,
    pub name: Option<Name>,
    pub resource: Option<ResourceId>,
    pub class: String,
    pub level: String,
    pub matchable: bool,
    #[serde(flatten)]
    pub routes: Option<EndpointRoutes>,
}

/// What permits calling an endpoint, besides a grant on its resource.
#[derive(Clone, Debug, Serialize)]
pub struct EndpointRoutes {
    pub open: bool,
    pub scopes: Vec<ScopeId>,
    pub all_scopes: bool,
    pub permissions: Vec<String>,
    pub instance: bool,
}

impl From<&Endpoint> for EndpointRecord {
    fn from(endpoint: &Endpoint) -> Self {
        Self {
            id: endpoint.id.clone(),
            method: endpoint.method.clone(),
            path: endpoint.template.clone(),
            name: endpoint.name.clone(),
            resource: endpoint.resource.clone(),
            class: endpoint.class.to_string(),
            level: endpoint.level.to_string(),
            matchable: endpoint.matchable,
            routes: endpoint.routes.as_ref().map(|routes| EndpointRoutes {
                open: routes.open,
                scopes: routes.scopes.clone(),
                all_scopes: routes.all_scopes,
                permissions: routes.permissions.iter().map(ToString::to_string).collect(),
                instance: routes.instance,
            }),
        }
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct AccessGroupRecord {
    pub id: GroupId,
    pub name: Name,
    pub description: Arc<str>,
    pub kind: GroupKind,
    /// `active` or `inactive`.
    pub status: &'static str,
    pub wildcard: bool,
    pub grants: Vec<GrantRecord>,
}

impl From<&Group> for AccessGroupRecord {
    fn from(group: &Group) -> Self {
        Self {
            id: group.id.clone(),
            name: group.name.clone(),
            description: group.description.clone(),
            kind: group.kind,
            status: if group.active { "active" } else { "inactive" },
            wildcard: group.wildcard,
            grants: group.grants.iter().map(Into::into).collect(),
        }
    }
}

/// A cell of an access group's matrix. A narrowed cell has either `only` or `except` (AG-6).
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GrantRecord {
    #[schemars(with = "String")]
    pub resource: ResourceId,
    pub class: String,
    pub levels: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Vec<String>>")]
    pub only: Option<Vec<EndpointId>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Vec<String>>")]
    pub except: Option<Vec<EndpointId>>,
}

impl From<&Grant> for GrantRecord {
    fn from(grant: &Grant) -> Self {
        let (only, except) = match grant.narrow.clone() {
            Some(Narrow::Only(endpoints)) => (Some(endpoints), None),
            Some(Narrow::Except(endpoints)) => (None, Some(endpoints)),
            None => (None, None),
        };
        let (class, levels) = (grant.class.to_string(), grant.levels.to_string());
        Self { resource: grant.resource.clone(), class, levels, only, except }
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct CredentialRecord {
    pub id: CredentialId,
    pub label: Name,
    /// `operator`, `user`, `enforcement-point`, `application`, `invitation`, `backup`, `audit` or
    /// `metrics`.
    pub kind: &'static str,
    pub org: Option<OrgCode>,
    pub user: Option<UserId>,
    pub application: Option<ApplicationId>,
    /// The place to which an enforcement point is limited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    pub revoked: bool,
    #[serde(flatten)]
    pub validity: Validity,
}

impl From<&Credential> for CredentialRecord {
    fn from(credential: &Credential) -> Self {
        let (kind, user, application) = match Principal::from(&credential.kind) {
            Principal::Operator => ("operator", None, None),
            Principal::User { user, .. } => ("user", Some(user), None),
            // Programs read these values, so other fields mark followers and directories.
            Principal::EnforcementPoint { .. } | Principal::Follower { .. } => {
                ("enforcement-point", None, None)
            }
            Principal::Application { application: id, .. } | Principal::Directory { id, .. } => {
                ("application", None, Some(id))
            }
            Principal::Platform(role) => (role.name(), None, None),
            Principal::Invitation { user, .. } => ("invitation", Some(user), None),
        };
        Self {
            id: credential.id.clone(),
            label: credential.label.clone(),
            kind,
            org: credential.kind.org().cloned(),
            user,
            application,
            place: credential.kind.place().map(ToString::to_string),
            revoked: credential.revoked,
            validity: credential.bounds.into(),
        }
    }
}

/// A temporary allocation, and the one that is restored when it expires.
#[derive(Clone, Debug, Serialize)]
pub struct BreakGlassRecord {
    pub store: StoreCode,
    pub group: GroupId,
    pub until: Timestamp,
    pub before: Option<GroupId>,
    pub before_observed: bool,
}

impl From<&Override> for BreakGlassRecord {
    fn from(over: &Override) -> Self {
        let (before, observed) = over.before.clone().unzip();
        Self {
            store: over.store.clone(),
            group: over.group.clone(),
            until: over.until.into(),
            before,
            before_observed: observed.unwrap_or(false),
        }
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct SettingsRecord {
    pub contact: Option<Arc<str>>,
    pub least_privilege_registration: bool,
    /// `required` or `off`.
    pub approval: &'static str,
    pub issuers: Vec<IssuerRecord>,
}

impl From<&Settings> for SettingsRecord {
    fn from(settings: &Settings) -> Self {
        Self {
            contact: settings.contact.clone(),
            least_privilege_registration: settings.least_privilege_registration,
            approval: if settings.approval_required { "required" } else { "off" },
            issuers: settings.issuers.iter().map(Into::into).collect(),
        }
    }
}

/// A trusted token issuer.
#[derive(Clone, Debug, Serialize)]
pub struct IssuerRecord {
    pub id: String,
    pub issuer: Arc<str>,
    pub audiences: Vec<Arc<str>>,
    /// The kind of subject that its tokens identify, and the claims that do so.
    pub names: String,
    pub algorithms: Vec<&'static str>,
    /// The URL of its key set, or the number of fixed keys.
    pub keys: String,
    pub leeway_s: u32,
}

/// A trusted token issuer with its options.
#[derive(Clone, Debug, Serialize)]
pub struct IssuerView {
    #[serde(flatten)]
    pub issuer: IssuerRecord,
    /// `None` unless the issuer identifies users.
    pub email_verification: Option<EmailVerification>,
    pub audience_claim: String,
    pub sign_in_client: Option<Arc<str>>,
    pub sign_in_scopes: Vec<Arc<str>>,
}

impl IssuerView {
    pub fn new(issuer: &Issuer, options: &IssuerOptions) -> Self {
        let IssuerOptionsRecord { audience_claim, sign_in_client, sign_in_scopes, .. } =
            options.into();
        let email_verification = issuer.identifies_users().then_some(options.email_verification);
        Self {
            issuer: issuer.into(),
            email_verification,
            audience_claim,
            sign_in_client,
            sign_in_scopes,
        }
    }
}

impl From<&Issuer> for IssuerRecord {
    fn from(issuer: &Issuer) -> Self {
        Self {
            id: issuer.id.to_string(),
            issuer: issuer.issuer.clone(),
            audiences: issuer.audiences.clone(),
            names: issuer.subject.to_string(),
            algorithms: issuer.algorithms.iter().map(|algorithm| algorithm.as_str()).collect(),
            keys: match &issuer.keys {
                KeySource::Url(url) => url.to_string(),
                KeySource::Fixed(keys) => counted(keys.len() as u64, "key"),
            },
            leeway_s: issuer.leeway_s,
        }
    }
}

/// The number of entries of each kind in the platform's catalogue.
#[derive(Clone, Debug, Serialize)]
pub struct CatalogueSummary {
    pub version: u32,
    pub access_groups: usize,
    pub modules: usize,
    pub permission_sets: usize,
    pub scopes: usize,
    pub domains: usize,
    pub access_controls: usize,
    pub privileges: usize,
    pub roles: usize,
    pub endpoints: usize,
    pub issuer_hosts: Vec<Arc<str>>,
}

impl From<&Platform> for CatalogueSummary {
    fn from(platform: &Platform) -> Self {
        Self {
            version: platform.version,
            access_groups: platform.groups.len(),
            modules: platform.modules.len(),
            permission_sets: platform.sets.len(),
            scopes: platform.scopes.len(),
            domains: platform.domains.len(),
            access_controls: platform.controls.len(),
            privileges: platform.privileges.len(),
            roles: platform.roles.len(),
            endpoints: platform.endpoints.len(),
            issuer_hosts: platform.issuer_hosts.clone(),
        }
    }
}

/// A change that awaits approval, without its content.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ProposalRecord {
    #[schemars(with = "String")]
    pub id: RequestId,
    pub command: String,
    /// `user:ID`, or the credential's label if it belongs to no user.
    pub proposed_by: String,
    pub proposed_at: Timestamp,
    #[schemars(with = "String")]
    pub credential: CredentialId,
    #[schemars(with = "Option<String>")]
    pub user: Option<UserId>,
    pub until: Timestamp,
    pub reason: Option<Arc<str>>,
    #[schemars(with = "u64")]
    pub planned_at: Revision,
    /// Only if the proposal schedules a change: when that change is to run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub due: Option<Timestamp>,
}

impl From<&Proposal> for ProposalRecord {
    fn from(proposal: &Proposal) -> Self {
        Self {
            id: proposal.id,
            command: proposal.command.name().to_owned(),
            proposed_by: match &proposal.user {
                Some(user) => format!("user:{user}"),
                None => proposal.meta.created_by.to_string(),
            },
            proposed_at: proposal.meta.created_at.into(),
            credential: proposal.maker.clone(),
            user: proposal.user.clone(),
            until: proposal.until.into(),
            reason: proposal.reason.clone(),
            planned_at: proposal.planned_at,
            due: match Mutation::from(proposal) {
                Mutation::Schedule { due, .. } => Some(due.into()),
                _other => None,
            },
        }
    }
}
