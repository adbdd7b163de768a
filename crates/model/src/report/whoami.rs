//! What a user or an application has been assigned.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::Grant;
use crate::ids::{
    ApplicationId, CredentialId, GroupId, OrgCode, PrivilegeId, Revision, RoleId, SetId, UserId,
};
use crate::name::Name;
use crate::object::{ApplicationType, Audience, Membership, UserType};
use crate::permission::ModuleGrant;
use crate::place::{Bounds, Place};
use crate::platform::PrivilegeKind;
use crate::scopes::HeldScope;

/// The user or the application.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Who {
    /// A user, with the places that limit everything that the user holds.
    User {
        id: UserId,
        /// Standard, admin or owner. An owner holds everything, whatever is listed (UM-5).
        user_type: UserType,
        /// Employee or customer.
        audience: Audience,
        /// The places where the user may act. Empty means nowhere, except for an owner (UM-2).
        places: Vec<Place>,
        /// The credentials with which somebody can sign in as the user.
        #[serde(default)]
        credentials: Vec<CredentialId>,
    },
    Application {
        id: ApplicationId,
        /// Application or extension.
        kind: ApplicationType,
        /// Its keys, by the id of their credential.
        keys: Vec<HeldKey>,
    },
}

/// A key of an application.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HeldKey {
    pub id: CredentialId,
    /// When the key is valid.
    pub bounds: Bounds,
    /// Whether the key is valid now.
    pub in_force: bool,
}

/// Where a bundle comes from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// The org made it.
    Custom,
    /// The platform's catalogue.
    Predefined,
    /// It no longer exists, so holding it has no effect.
    Gone,
}

/// A role that is held, with its privileges.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HeldRole {
    pub role: RoleId,
    /// Its name; `None` if the role no longer exists.
    pub name: Option<Name>,
    /// Where it comes from.
    pub origin: Origin,
    /// When it is held.
    pub bounds: Bounds,
    /// It is held at this moment.
    pub in_force: bool,
    /// Whether the role came with a registration without roles, and grants the application nothing
    /// (APP-13).
    pub inert: bool,
    pub rights: Vec<HeldRight>,
}

/// A right of a role.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HeldRight {
    pub right: PrivilegeId,
    /// Its kind; `None` if the catalogue no longer has the privilege.
    pub kind: Option<PrivilegeKind>,
    /// Whether it has an effect: its role is in force and not inert, and the catalogue has the
    /// privilege.
    pub in_force: bool,
}

/// A permission set at its places.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HeldSet {
    pub set: SetId,
    /// Its name; `None` if the set no longer exists.
    pub name: Option<Name>,
    /// Where it comes from.
    pub origin: Origin,
    /// The places where it holds: those of the assignment, limited to the user's own or to the
    /// place of a placed membership.
    pub places: Vec<Place>,
    /// When it is held.
    pub bounds: Bounds,
    /// It is held at this moment.
    pub in_force: bool,
    pub grants: Vec<ModuleGrant>,
    /// Grants that the catalogue no longer offers. They have no effect.
    pub inert: Vec<ModuleGrant>,
}

/// The access group that is allocated to an application itself (AG-36).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HeldGroup {
    pub group: GroupId,
    /// Its name; `None` if the group no longer exists.
    pub name: Option<Name>,
    /// It grants everything.
    pub wildcard: bool,
    /// Its cells.
    pub grants: Vec<Grant>,
}

/// What a user or an application holds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WhoAmI {
    pub org: OrgCode,
    pub who: Who,
    pub name: Name,
    /// Whether both the subject and its org are active.
    pub active: bool,
    /// The revision of the state that was read.
    pub revision: Revision,
    /// Its ordinary memberships. Placed ones would appear to hold at the user's own places.
    pub groups: Vec<Membership>,
    /// Its scopes in force, each with the assignment that grants it.
    pub scopes: Vec<HeldScope>,
    /// Its permission sets: the direct ones, then those of its user groups.
    pub sets: Vec<HeldSet>,
    pub roles: Vec<HeldRole>,
    /// Its own access group.
    pub access_group: Option<HeldGroup>,
    /// Whom to ask for more access, according to the org's settings.
    #[serde(default)]
    pub contact: Option<Arc<str>>,
}
