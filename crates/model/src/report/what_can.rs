//! The endpoints, permissions and privileges that a subject can use.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{EndpointId, ModuleId, PrivilegeId, RoleId, SetId};
use crate::permission::Actions;
use crate::place::{Bounds, Place};
use crate::request::{Decision, Reason};
use crate::scopes::HeldScope;

/// All that a subject may do.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WhatCan {
    /// The reason, if the subject may do nothing at all.
    #[serde(default)]
    pub closed: Option<Reason>,
    /// Endpoints that the subject may call, by id. Parameters have a value that stands for an
    /// unknown object.
    #[serde(default)]
    pub endpoints: Vec<EndpointCan>,
    /// Permissions on sub-modules, by sub-module.
    #[serde(default)]
    pub permissions: Vec<PermissionCan>,
    /// Scopes, once for each assignment that grants them.
    #[serde(default)]
    pub scopes: Vec<HeldScope>,
    /// Nodes of the navigation tree.
    #[serde(default)]
    pub nodes: Vec<NodeCan>,
    /// Privileges, with the roles that grant them.
    #[serde(default)]
    pub privileges: Vec<PrivilegeCan>,
}

/// An endpoint that may be called.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EndpointCan {
    /// Its method and canonical template.
    pub endpoint: EndpointId,
    /// The template with its parameters named.
    pub template: Arc<str>,
    /// The decision about a call, with its reason and obligations. `own_only` also stands for calls
    /// about a single instance, which are permitted if it is the subject's own.
    pub decision: Decision,
    /// Whether a call is only permitted if it is about an extension (APP-3).
    #[serde(default)]
    pub extensions_only: bool,
}

/// What a permission set grants on a sub-module.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct PermissionCan {
    /// The sub-module.
    pub module: ModuleId,
    pub actions: Actions,
    /// The permission set; `None` for an owner, who needs none.
    #[serde(default)]
    pub set: Option<SetId>,
    /// The places where the permission holds: those of the assignment, limited to the user's own
    /// or to a placed membership. Closed ones are left out, except for administration.
    pub places: Vec<Place>,
    #[serde(default)]
    pub bounds: Bounds,
}

/// A visible navigation node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct NodeCan {
    /// The domain or the custom entity.
    pub node: Arc<str>,
    /// Whether the node has content. Otherwise it opens empty (AC-14).
    pub full: bool,
    /// Whether it is visible only at some places.
    pub limited: bool,
}

/// A privilege that is held.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct PrivilegeCan {
    pub privilege: PrivilegeId,
    pub role: RoleId,
    #[serde(default)]
    pub bounds: Bounds,
}
