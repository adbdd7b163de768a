//! The platform's catalogue: what every org gets, as one versioned value (UM-10). A platform
//! operator replaces the whole catalogue. What a new version drops stays in the orgs' bundles
//! without effect, until they are edited.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::Grant;
use crate::ids::*;
use crate::name::Name;
use crate::object::Meta;
use crate::path::{Part, method_and_parts};
use crate::people::Audience;
use crate::permission::{Actions, ModuleGrant};

/// All of it. Lists are sorted by id, each id once.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Platform {
    /// Raised with each change.
    pub version: u32,
    /// Built-in access groups of every org (AG-10).
    pub groups: Vec<BuiltIn>,
    /// Sub-modules of the back office, with what custom sets may grant on them (UM-13).
    pub modules: Vec<Module>,
    /// Standard permission sets (UM-10).
    pub sets: Vec<StandardSet>,
    /// Scopes (AC-11).
    pub scopes: Vec<PlatformScope>,
    /// Nodes of the navigation tree, one for each domain (AC-3, AC-14).
    pub domains: Vec<Domain>,
    /// Predefined access controls (AC-3).
    pub controls: Vec<PlatformControl>,
    /// Scopes that members of a group with any control also hold, by audience (AC-4).
    pub default_scopes: Vec<(Audience, Vec<ScopeId>)>,
    /// Privileges: functional ones and those of single endpoints (APP-1, APP-6).
    pub privileges: Vec<Privilege>,
    /// Predefined roles (APP-20).
    pub roles: Vec<PlatformRole>,
    /// The role of an application that is registered without roles (APP-1).
    pub default_role: Option<RoleId>,
    /// Internal roles that such an application also gets, and that grant it nothing (APP-13).
    pub inert_roles: Vec<RoleId>,
    /// Endpoints that exist in every org. An org's own endpoint wins over one of these (APP-6).
    pub endpoints: Vec<PlatformEndpoint>,
    #[serde(default)]
    pub meta: Meta,
    /// Hosts that nodes may call to fetch issuers' keys, each with its port unless that is 443.
    /// Without this list an org could make a node call any address, even an internal one. Added at
    /// the end, like `Org::default_observe`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub issuer_hosts: Vec<Arc<str>>,
}

/// A built-in access group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BuiltIn {
    pub id: GroupId,
    pub name: Name,
    pub description: Arc<str>,
    /// Grants everything, present and future.
    pub wildcard: bool,
    /// Its cells, sorted.
    pub grants: Vec<Grant>,
}

/// A sub-module.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Module {
    /// `Module/Sub-module`.
    pub id: ModuleId,
    /// The actions that custom sets may grant on it. If empty, custom sets can grant none.
    pub offered: Actions,
}

/// A standard permission set. It may hold what custom sets may not.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StandardSet {
    pub id: SetId,
    pub name: Name,
    pub description: Arc<str>,
    /// What it grants, sorted.
    pub grants: Vec<ModuleGrant>,
}

/// What a scope lets its holder do to the instances of an entity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ScopeLevel {
    /// Reading one's own instances.
    ReadOwn,
    /// Changing one's own instances, and creating instances.
    ManageOwn,
    /// Reading all.
    Read,
    /// Changing all.
    Manage,
}

impl ScopeLevel {
    /// All.
    pub const ALL: [Self; 4] = [Self::ReadOwn, Self::ManageOwn, Self::Read, Self::Manage];

    /// Returns all levels that this one includes (AC-12), because a catalogue need not have those in
    /// between.
    pub fn implies(self) -> &'static [Self] {
        match self {
            Self::Manage => &[Self::Read, Self::ManageOwn, Self::ReadOwn],
            Self::Read | Self::ManageOwn => &[Self::ReadOwn],
            Self::ReadOwn => &[],
        }
    }

    /// Returns the levels for all instances that include this one. Empty unless this level is for
    /// one's own instances (AC-17).
    pub fn wider(self) -> &'static [Self] {
        match self {
            Self::ReadOwn => &[Self::Read, Self::Manage],
            Self::ManageOwn => &[Self::Manage],
            Self::Read | Self::Manage => &[],
        }
    }

    /// Returns whether the level is for one's own instances only.
    pub fn is_own(self) -> bool {
        matches!(self, Self::ReadOwn | Self::ManageOwn)
    }

    /// The end of the name of a generated scope.
    pub fn suffix(self) -> &'static str {
        match self {
            Self::ReadOwn => "_readOwn",
            Self::ManageOwn => "_manageOwn",
            Self::Read => "_read",
            Self::Manage => "_manage",
        }
    }
}

/// A scope of the platform.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlatformScope {
    /// Its name, which is its id.
    pub id: ScopeId,
    /// The domain it belongs to.
    pub domain: DomainId,
    /// The entity it is about.
    pub entity: EntityId,
    /// What it lets its holder do to the entity.
    pub level: ScopeLevel,
    pub description: Arc<str>,
    /// Scopes that it includes besides those that its level implies.
    #[serde(default)]
    pub implies: Vec<ScopeId>,
}

/// A domain, and its node of the navigation tree.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Domain {
    pub id: DomainId,
    /// The node's name.
    pub name: Name,
}

/// A predefined access control.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlatformControl {
    pub id: ControlId,
    pub name: Name,
    pub description: Arc<str>,
    /// The audience whose groups can have the control; `None` means both.
    pub audience: Option<Audience>,
    pub domain: DomainId,
    /// Its scopes, sorted.
    pub scopes: Vec<ScopeId>,
}

/// The holders of a privilege, and what it permits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PrivilegeKind {
    /// Functional, for applications only (APP-5).
    Application,
    /// One endpoint, for applications only (APP-6).
    Endpoint,
    /// Functional, of an internal user's role.
    Internal,
}

/// A privilege.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Privilege {
    pub id: PrivilegeId,
    pub description: Arc<str>,
    /// Of which kind.
    pub kind: PrivilegeKind,
}

/// A predefined role.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlatformRole {
    pub id: RoleId,
    pub name: Name,
    pub description: Arc<str>,
    /// Its rights, sorted.
    pub rights: Vec<PrivilegeId>,
    /// Users may hold it (APP-5).
    pub internal: bool,
}

/// An endpoint of the platform. Access to it is granted by privileges.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PlatformEndpoint {
    /// Method and canonical template.
    pub id: EndpointId,
    /// The template as shown, parameters named.
    pub template: Arc<str>,
    /// The privilege that grants access to this endpoint alone.
    pub endpoint_privilege: Option<PrivilegeId>,
    /// Functional privileges that grant access to it, sorted. One is enough.
    pub privileges: Vec<PrivilegeId>,
    /// Whether an application may only use it for extensions (APP-3, APP-4).
    pub by_type: bool,
}

impl Platform {
    /// Returns an empty catalogue, for questions that are only about an org's own endpoints.
    pub fn blank() -> &'static Self {
        static BLANK: std::sync::OnceLock<Platform> = std::sync::OnceLock::new();
        BLANK.get_or_init(Self::default)
    }

    /// Returns the sub-module with an id.
    pub fn module(&self, id: &str) -> Option<&Module> {
        self.modules.iter().find(|module| module.id.as_str() == id)
    }

    /// Whether nodes may call a host for the keys of issuers.
    pub fn allows_host(&self, host: &str) -> bool {
        self.issuer_hosts.iter().any(|allowed| **allowed == *host)
    }

    /// Returns the standard permission set with an id.
    pub fn set(&self, id: &str) -> Option<&StandardSet> {
        self.sets.iter().find(|set| set.id.as_str() == id)
    }

    /// Returns the scope with an id.
    pub fn scope(&self, id: &str) -> Option<&PlatformScope> {
        self.scopes.iter().find(|scope| scope.id.as_str() == id)
    }

    /// Returns the predefined control with an id.
    pub fn control(&self, id: &str) -> Option<&PlatformControl> {
        self.controls.iter().find(|control| control.id.as_str() == id)
    }

    /// Returns the privilege with an id.
    pub fn privilege(&self, id: &str) -> Option<&Privilege> {
        self.privileges.iter().find(|privilege| privilege.id.as_str() == id)
    }

    /// Returns the predefined role with an id.
    pub fn role(&self, id: &str) -> Option<&PlatformRole> {
        self.roles.iter().find(|role| role.id.as_str() == id)
    }

    /// Returns the endpoint with an id.
    pub fn endpoint(&self, id: &EndpointId) -> Option<&PlatformEndpoint> {
        self.endpoints.iter().find(|endpoint| endpoint.id == *id)
    }

    /// Returns method and template of the endpoints that leave out card data when an application
    /// calls (APP-9).
    pub fn without_card_data(&self) -> Vec<(&str, Vec<Part<'_>>)> {
        let those = self.endpoints.iter().filter(|endpoint| endpoint.endpoint_privilege.is_some());
        those.map(|endpoint| method_and_parts(endpoint.id.as_str())).collect()
    }

    /// The default scopes of an audience (AC-4).
    pub fn defaults_of(&self, audience: Audience) -> &[ScopeId] {
        self.default_scopes.iter().find(|(of, _)| *of == audience).map_or(&[], |(_, scopes)| scopes)
    }
}
