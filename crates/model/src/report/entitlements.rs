//! One thing that a subject holds, at a place and with its obligations.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{EndpointId, EntityId, ScopeId, UserGroupId};
use crate::permission::Permission;
use crate::place::Place;
use crate::platform::ScopeLevel;
use crate::request::Obligations;
use crate::state::OrgState;

/// Something that may be done.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum What {
    /// Everything, as an owner.
    Everything,
    /// Using a scope. With the entity that it gives access to, if any, and its level, if it has
    /// one.
    Scope(ScopeId, Option<EntityId>, Option<ScopeLevel>),
    /// A permission of the back office.
    Permission(Permission),
    /// Opening a node of the navigation tree: a domain or a custom entity (AC-14).
    Node(Arc<str>),
    /// Calls of an endpoint.
    Endpoint(EndpointId),
    /// Creating and removing standard users, and changing their assignments, as an admin (UM-3).
    StandardUsers,
}

/// [`What`] is released, so an action of a table or a rule is reported as a node with this prefix.
/// No node's ID has a space.
const ACTION: &str = "action ";
/// Likewise for a user group that an admin may assign.
const ASSIGN: &str = "may-assign ";

impl What {
    /// Returns whether this is an action of an action table or a rule.
    pub fn is_action(&self) -> bool {
        matches!(self, Self::Node(name) if name.starts_with(ACTION))
    }

    /// The right to assign a user group without holding its rights (UM-46).
    pub fn assign(group: &UserGroupId) -> Self {
        Self::Node(format!("{ASSIGN}user-group:{group}").into())
    }

    /// Returns whether this is about managing users, and so decides no request.
    pub fn manages_users(&self) -> bool {
        *self == Self::StandardUsers || matches!(self, Self::Node(name) if name.starts_with(ASSIGN))
    }

    /// Returns whether one includes the other. A scope with an entity includes the same scope
    /// without it.
    fn includes(&self, other: &Self) -> bool {
        self == other
            || matches!((self, other), (Self::Scope(one, ..), Self::Scope(same, None, _)) if one == same)
    }
}

/// Something that a subject may do, and where.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Entitlement {
    pub what: What,
    /// The place. Everything below it is included.
    pub place: Place,
    /// Obligations of a permit. `places` means that reading is also permitted if the request names
    /// no place, but only for this place (AC-22).
    pub obligations: Obligations,
    /// Whether the decision also depends on the instance: on its owner (AC-18) or its type (APP-4).
    pub by_instance: bool,
    /// Whether it is permitted to everybody, even at closed places.
    #[serde(default)]
    pub open: bool,
}

impl fmt::Display for Entitlement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.what {
            What::Everything => f.write_str("everything, as owner"),
            What::Scope(scope, ..) => write!(f, "scope {scope}"),
            What::Permission(permission) => write!(f, "permission {permission}"),
            What::Node(text) if self.what.is_action() || self.what.manages_users() => {
                f.write_str(text)
            }
            What::Node(node) => write!(f, "node {node}"),
            What::Endpoint(endpoint) => write!(f, "{endpoint}"),
            What::StandardUsers => f.write_str("admin rights over standard users"),
        }?;
        if self.place != Place::Org {
            write!(f, " at {}", self.place)?;
        }

        let words = [
            (Obligations::OWN_ONLY, "own records only"),
            (Obligations::MASK, "masked"),
            (Obligations::OMIT_PCI, "without card data"),
            (Obligations::EMPTY, "empty"),
        ];
        for (obligation, word) in words {
            if self.obligations.contains(obligation) {
                write!(f, ", {word}")?;
            }
        }

        if self.open { f.write_str(", public") } else { Ok(()) }
    }
}

impl Entitlement {
    /// Returns the entitlement of an owner.
    pub fn everything() -> Self {
        Self::new(What::Everything, Place::Org, Obligations::empty())
    }

    /// The entitlement to an action, for display. The text names it and its conditions.
    pub fn action(text: &str, is_own: bool, place: Place) -> Self {
        let own = if is_own { Obligations::OWN_ONLY } else { Obligations::empty() };
        Self::new(What::Node(format!("{ACTION}{text}").into()), place, own)
    }

    pub fn new(what: What, place: Place, obligations: Obligations) -> Self {
        Self { what, place, obligations, by_instance: false, open: false }
    }

    /// Returns whether this one permits everything that another one does, under conditions that are
    /// no stricter.
    pub fn covers(&self, org: &OrgState, other: &Self) -> bool {
        self.what.includes(&other.what)
            && (self.open || !other.open)
            && (!self.by_instance || other.by_instance)
            && covers(org, (&self.place, self.obligations), (&other.place, other.obligations))
    }
}

/// Returns whether what is held at one place also holds at another, with no stricter obligations.
pub fn covers(
    org: &OrgState,
    (outer, of_outer): (&Place, Obligations),
    (inner, of_inner): (&Place, Obligations),
) -> bool {
    let is_no_stricter = at_named_place(of_outer) <= at_named_place(of_inner);

    // A list is a read without a place. Below the org, only an extent with `places` permits one.
    let inner_has_limited_lists = of_inner.contains(Obligations::PLACES);
    let outer_permits_lists = *outer == Place::Org || of_outer.contains(Obligations::PLACES);

    is_no_stricter && (outer_permits_lists || !inner_has_limited_lists) && outer.covers(org, inner)
}

/// Returns the obligations that remain for a request that names its place.
pub fn at_named_place(obligations: Obligations) -> Obligations {
    obligations - Obligations::PLACES
}
