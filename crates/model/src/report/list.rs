//! The query for a list of objects, and a page of the result.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::Class;
use crate::codec::platform_role;
use crate::ids::{
    ConceptCode, GroupId, OrgCode, ResourceId, ScopeId, SetId, StoreCode, UserGroupId, ZoneCode,
};
use crate::object::{
    Concept, Credential, CredentialKind, Endpoint, Group, Org, Resource, Store, Till, User, Zone,
};
use crate::people::{
    Application, Control, Entity, Override, PermissionSet, Role, Settings, UserGroup,
};
use crate::place::{Bounds, Place};
use crate::platform::{Module, Platform, Privilege};
use crate::proposal::Proposal;
use crate::scopes::Tier;
use crate::state::Via;

/// What to list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum List {
    Orgs,
    /// Zones of the org.
    Zones,
    /// Concepts of the org.
    Concepts,
    /// Stores of the org, all conditions met.
    Stores {
        /// In this zone.
        #[serde(default)]
        zone: Option<ZoneCode>,
        /// Of this concept.
        #[serde(default)]
        concept: Option<ConceptCode>,
        /// With this group.
        #[serde(default)]
        group: Option<GroupFilter>,
        /// Active or suspended.
        #[serde(default)]
        active: Option<bool>,
        /// Whether zone and concept include all places below them (AG-37).
        #[serde(default)]
        below: bool,
    },
    /// Tills, of one store or all.
    Tills {
        /// Of this store.
        #[serde(default)]
        store: Option<StoreCode>,
    },
    /// Resources of the org. The text also finds a resource by the name or path of its endpoints
    /// (AG-8).
    Resources,
    /// Endpoints of the org.
    Endpoints {
        /// Of this resource.
        #[serde(default)]
        resource: Option<ResourceId>,
        /// Of this class.
        #[serde(default)]
        class: Option<Class>,
    },
    /// Access groups of the org (AG-32).
    Groups {
        /// Active or inactive.
        #[serde(default)]
        active: Option<bool>,
    },
    /// Users of the org. The text also finds a user by address.
    Users,
    /// Ordinary members of a user group. Clients write this list back without places, so it
    /// must not have placed members.
    Members {
        group: UserGroupId,
    },
    /// Scopes of every tier (AC-11).
    Scopes,
    /// Custom entities.
    Entities,
    /// Access controls, predefined ones too (AC-1, AC-3).
    Controls,
    UserGroups,
    /// Permission sets, standard ones too (UM-15).
    Sets,
    /// Roles, predefined ones too.
    Roles,
    Applications,
    /// Sub-modules that sets may grant (UM-13).
    Modules,
    /// Privileges that roles may hold.
    Privileges,
    /// Credentials: of the org, or all that the viewer sees.
    Credentials,
    /// Changes of the org that wait for a second person, the oldest first. The text also finds one
    /// by its maker or its command.
    Proposals,
    /// Running break-glass allocations.
    Overrides,
    /// Rows of another list that are active or not, and of a kind: a user's type or audience,
    /// `predefined` or `custom` for a bundle, or the kind of a credential. The beginning of the
    /// word is enough, except for the applications of kind `directory`.
    Only {
        list: Box<List>,
        #[serde(default)]
        active: Option<bool>,
        #[serde(default)]
        kind: Option<Arc<str>>,
    },
}

/// A condition for the group of a store. The group's name can stand in place of its id.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GroupFilter {
    /// The store has this group, explicitly or by inheriting it.
    Effective(GroupId),
    /// The store has this group explicitly.
    Explicit(GroupId),
    /// The store inherits the default, whichever group that is.
    Inheriting,
}

/// Where in a list a window lies.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Anchor {
    /// From the first row.
    #[default]
    Start,
    /// The rows after this key.
    After(String),
    /// The rows from this key on. The row with the key itself is included.
    From(String),
    /// The rows before this key, the nearest last.
    Before(String),
    /// The last rows.
    End,
}

/// A query for a window of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ListQuery {
    /// The org; none is the viewer's own.
    #[serde(default)]
    pub org: Option<OrgCode>,
    pub list: List,
    /// Only rows whose key or name contains each of these words, ignoring case and accents. Blank
    /// means all rows.
    #[serde(default)]
    pub text: String,
    /// Where the window lies.
    #[serde(default)]
    pub anchor: Anchor,
    /// How many rows at most.
    pub limit: usize,
}

/// A window.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Window {
    /// The rows, in order of their keys.
    pub items: Vec<Item>,
    /// Whether rows lie before the first.
    pub more_before: bool,
    /// Whether rows lie after the last.
    pub more_after: bool,
    /// The number of rows in the whole list, if it is known without counting them one by one.
    pub total: Option<u64>,
}

/// A row of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Item {
    Org {
        org: Arc<Org>,
        stores: u64,
        tills: u64,
    },
    Zone {
        zone: Arc<Zone>,
        stores: u64,
        /// Stores in it and in all below it.
        #[serde(default)]
        below: u64,
        /// The zone that closes it: the zone itself, or one above it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Concept {
        concept: Arc<Concept>,
        stores: u64,
        /// Stores in it and in all below it.
        #[serde(default)]
        below: u64,
        /// The concept that closes it: the concept itself, or one above it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Store {
        store: Arc<Store>,
        /// The group in force and its name.
        group: Option<(GroupId, Arc<str>)>,
        /// How the store gets that group.
        via: Option<Via>,
        /// The group on trial and its name: the store's own trial, or the default's.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        trial: Option<(GroupId, Arc<str>)>,
        tills: u64,
        /// The break-glass allocation that runs there, if any. The group is then only temporary.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        over: Option<Arc<Override>>,
        /// The place that closes the store: the store itself, or a zone or a concept above it
        /// (AG-37). `None` if the store is open.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Till {
        till: Arc<Till>,
        /// The place that closes its store, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closed_by: Option<Place>,
    },
    Resource {
        resource: Arc<Resource>,
        /// Endpoints of the Data API.
        data: u64,
        /// Endpoints of the Config API.
        config: u64,
    },
    Endpoint {
        endpoint: Arc<Endpoint>,
    },
    /// An access group.
    Group {
        group: Arc<Group>,
        /// Stores that have it explicitly (AG-30).
        explicit: u64,
        /// Stores that inherit it.
        inherited: u64,
        /// Whether it is the org's default.
        default: bool,
        #[serde(default)]
        trial: GroupTrial,
    },
    User {
        user: Arc<User>,
    },
    Scope {
        scope: ScopeId,
        /// Where it comes from.
        tier: Tier,
        /// The domain it belongs to.
        domain: Arc<str>,
        /// Whether it covers only its holder's own instances.
        own: bool,
        description: Arc<str>,
        /// What it includes (AC-12).
        implies: Vec<ScopeId>,
    },
    /// A custom entity.
    Entity {
        entity: Arc<Entity>,
        /// The scopes that it brings (AC-13).
        scopes: Vec<ScopeId>,
    },
    /// An access control.
    Control {
        control: Arc<Control>,
        /// Whether it belongs to the platform, and so can't be changed.
        predefined: bool,
        /// User groups that have it.
        groups: u64,
    },
    UserGroup {
        group: Arc<UserGroup>,
        members: u64,
    },
    /// A permission set.
    Set {
        set: Arc<PermissionSet>,
        /// Whether it belongs to the platform, and so can't be changed.
        standard: bool,
        /// Users who have it.
        users: u64,
    },
    Role {
        role: Arc<Role>,
        /// Whether it belongs to the platform, and so can't be changed.
        predefined: bool,
        /// Users may hold it (APP-5).
        internal: bool,
        /// Users who have it.
        users: u64,
        /// Applications that have it.
        applications: u64,
    },
    Application {
        application: Arc<Application>,
        /// Number of its valid keys.
        keys: u64,
    },
    /// A sub-module.
    Module {
        /// The sub-module, with the actions that custom sets may grant.
        module: Module,
    },
    Privilege {
        privilege: Privilege,
    },
    /// The settings of an org.
    Settings {
        settings: Arc<Settings>,
    },
    /// A break-glass allocation.
    Override {
        over: Arc<Override>,
    },
    /// A change that waits for a second person, the hashes of secrets in it blanked.
    Proposal {
        proposal: Arc<Proposal>,
    },
    /// The platform's catalogue.
    Platform {
        platform: Arc<Platform>,
    },
    /// A credential, its secret's hash blanked.
    Credential {
        credential: Arc<Credential>,
    },
}

impl Item {
    /// Returns the key by which the row is sorted, and which an `Anchor` can contain.
    pub fn key(&self) -> String {
        match self {
            Self::Org { org, .. } => org.org.to_string(),
            Self::Zone { zone, .. } => zone.code.to_string(),
            Self::Concept { concept, .. } => concept.code.to_string(),
            Self::Store { store, .. } => store.code.to_string(),
            Self::Till { till, .. } => format!("{}/{}", till.store, till.code),
            Self::Resource { resource, .. } => resource.id.to_string(),
            Self::Endpoint { endpoint } => endpoint.id.to_string(),
            Self::Group { group, .. } => group.id.to_string(),
            Self::User { user } => user.id.to_string(),
            Self::Scope { scope, .. } => scope.to_string(),
            Self::Entity { entity, .. } => entity.id.to_string(),
            Self::Control { control, .. } => control.id.to_string(),
            Self::UserGroup { group, .. } => group.id.to_string(),
            Self::Set { set, .. } => set.id.to_string(),
            Self::Role { role, .. } => role.id.to_string(),
            Self::Application { application, .. } => application.id.to_string(),
            Self::Module { module } => module.id.to_string(),
            Self::Privilege { privilege } => privilege.id.to_string(),
            Self::Settings { settings } => settings.org.to_string(),
            Self::Override { over } => over.store.to_string(),
            Self::Proposal { proposal } => proposal.id.to_string(),
            Self::Platform { platform } => platform.version.to_string(),
            Self::Credential { credential } => credential.id.to_string(),
        }
    }

    /// Returns whether the object and all places above it are active; `None` if objects of its kind
    /// can't be suspended.
    pub fn is_active(&self) -> Option<bool> {
        Some(match self {
            Self::Org { org, .. } => org.active,
            Self::Zone { closed_by, .. }
            | Self::Concept { closed_by, .. }
            | Self::Store { closed_by, .. } => closed_by.is_none(),
            Self::Till { till, closed_by } => till.active && closed_by.is_none(),
            Self::Group { group, .. } => group.active,
            Self::User { user } => user.active,
            Self::Application { application, .. } => application.active,
            Self::Credential { credential } => !credential.revoked,
            _always => return None,
        })
    }

    /// Returns whether a case-folded word is the beginning of one of the row's kinds.
    pub fn is_of_kind(&self, word: &str) -> bool {
        let made = |by_platform: bool| {
            if by_platform { "predefined standard" } else { "custom" }.to_owned()
        };
        let kinds = match self {
            Self::Group { group, .. } => group.kind.to_string(),
            Self::User { user } => format!("{} {}", user.user_type, user.audience()),
            Self::Control { predefined, .. } => made(*predefined),
            Self::Set { standard, .. } => made(*standard),
            Self::Role { predefined, internal, .. } => {
                format!("{}{}", made(*predefined), if *internal { " internal" } else { "" })
            }
            Self::Application { application, .. } => format!(
                "{}{}",
                application.kind,
                if application.external { " external" } else { "" }
            ),
            Self::Endpoint { endpoint } => {
                format!("{} {}", endpoint.class, endpoint.level).to_lowercase()
            }
            Self::Scope { tier, own, .. } => {
                let tier = match tier {
                    Tier::Platform => "platform",
                    Tier::Tenant => "tenant",
                    Tier::Generated => "generated",
                };
                format!("{tier}{}", if *own { " own" } else { "" })
            }
            Self::Credential { credential } => match &credential.kind {
                CredentialKind::Operator => "operator",
                CredentialKind::User { .. } => "user",
                CredentialKind::EnforcementPoint { .. } => "enforcement-point",
                CredentialKind::Application { .. } => {
                    platform_role(&credential.kind).map_or("application", |role| role.name())
                }
                CredentialKind::Invitation { .. } => "invitation",
            }
            .to_owned(),
            _of_one_kind => return false,
        };
        kinds.split(' ').any(|kind| kind.starts_with(word))
    }
}

/// Where an access group is observed (AG-33). The counts are of the stores that the viewer sees.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupTrial {
    /// Stores that have it on trial, as their own or as the default's.
    pub stores: u64,
    /// Stores that are open with it.
    pub open: u64,
    /// Whether it is on trial as the default.
    pub default: bool,
}

/// A permission set that a user has through a user group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InheritedSet {
    pub set: SetId,
    pub group: UserGroupId,
    /// The places of the group's assignment, limited to the membership's reach. Never empty.
    pub places: Vec<Place>,
    /// The period in which both the assignment and the membership hold.
    pub bounds: Bounds,
}
