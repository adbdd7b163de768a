//! A subject's rights, each with its source.

use serde::{Deserialize, Serialize};

use crate::access::Levels;
use crate::ids::{ModuleId, ResourceId, Revision, Tick};
use crate::object::UserType;
use crate::permission::Actions;
use crate::place::{Bounds, Place};
use crate::report::list::InheritedSet;
use crate::request::Reason;
use crate::temporary_places::TemporaryPlace;

/// The rights of a user, an application, a store or a till.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Rights {
    /// The subject, as `kind:id`.
    pub subject: String,
    pub name: String,
    /// Why the subject has no rights, if it is suspended or locked out.
    pub closed: Option<Reason>,
    pub user_type: Option<UserType>,
    /// The places where a user may act at all.
    pub places: Vec<Place>,
    /// The periods of the places that are temporary, including those that start later.
    pub temporary_places: Vec<TemporaryPlace>,
    /// Whom to ask for more access.
    pub contact: Option<String>,
    /// The access group of a store, a till or an application.
    pub group: Option<AppliedGroup>,
    /// The assignments that the other sections refer to by position.
    pub sources: Vec<Source>,
    /// A user's sub-modules, sorted. Those without a right are listed if the viewer sees them.
    pub modules: Vec<ModuleRights>,
    /// The resources, sorted. Those without a right are listed if the viewer sees them.
    pub resources: Vec<ResourceRights>,
    pub roles: Vec<Right>,
    pub privileges: Vec<Right>,
    /// The scopes, and after them the actions that rules permit, such as `refund/issue`.
    pub scopes: Vec<Right>,
    /// The endpoints that an application, a store or a till may call.
    pub endpoints: Vec<Right>,
    /// Assignments that have not started yet.
    pub scheduled: Vec<Right>,
    /// The permission sets that a user has through user groups.
    pub inherited_sets: Vec<InheritedSet>,
    /// The number of entries that were left out of sections that are too long.
    pub omitted: u64,
    pub revision: Revision,
}

/// An assignment that grants rights.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Source {
    /// The name of what is assigned, such as a permission set, a role or an access group.
    pub through: String,
    /// Where the assignment holds. An empty list means the whole organisation.
    pub places: Vec<Place>,
    /// The number of further places that are not listed.
    pub more_places: u64,
    pub bounds: Bounds,
}

/// An access group, and why it applies.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AppliedGroup {
    pub name: String,
    pub basis: Basis,
    /// Whether the store is open: calls that the group would deny are permitted (AG-33).
    pub observes: bool,
    /// The name of the group that is on trial beside it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trial: Option<String>,
    /// The position of the group in [`Rights::sources`].
    pub source: usize,
}

/// Why an access group applies.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Basis {
    Allocated,
    /// The group is the organisation's default.
    Inherited,
    /// The group is allocated until the given time.
    BreakGlass(Tick),
}

/// A user's rights on one sub-module.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ModuleRights {
    pub module: ModuleId,
    /// The actions that each source grants, with the source's position.
    pub grants: Vec<(Actions, usize)>,
}

/// What an access group grants on one resource.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ResourceRights {
    pub resource: ResourceId,
    /// The cells in the order of `Class::ALL`.
    pub cells: [ResourceCell; 2],
}

/// What an access group grants on the Data or the Config endpoints of a resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ResourceCell {
    pub levels: Levels,
    /// Whether the levels apply to some endpoints only (AG-6).
    pub is_limited: bool,
}

/// A role, a privilege, a scope or an endpoint that is held.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Right {
    pub name: String,
    /// A description or a condition; empty if there is none.
    pub note: String,
    /// Positions in [`Rights::sources`].
    pub sources: Vec<usize>,
}
