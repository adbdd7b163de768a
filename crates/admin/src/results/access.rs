//! Access reports: what a subject may do, and how two subjects differ.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_policy::compare::{Comparison, Kind, Terms};
use bailiwick_policy::ids::{
    ControlId, EndpointId, ModuleId, PrivilegeId, Revision, RoleId, ScopeId, SetId, UserGroupId,
};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::actions::ActionRight;
use bailiwick_policy::report::what_can::EndpointCan;
use bailiwick_policy::scopes::HeldScope;
use bailiwick_policy::whoami::WhoAmI as Holdings;
use bailiwick_rpc::api::{WhatCanReply, WhatCanRequest, WhoAmI};
use bailiwick_rpc::call::ActionsRequest;
use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use super::actions::ConditionalAction;
use super::memberships::PlacedMembershipRecord;
use super::people::GroupSet;
use super::schema;
use super::time::Validity;
use crate::rights::actions_request;

/// The caller's credential and, for a user or an application, its rights (APP-17).
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Identity {
    #[serde(flatten)]
    #[schemars(with = "schema::Caller")]
    pub caller: WhoAmI,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<schema::Holdings>")]
    pub holds: Option<Holdings>,
    /// The permission sets in `holds` that come from user groups. Omitted if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inherited_sets: Vec<GroupSet>,
    /// The memberships at places, which `holds` does not list. Omitted if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub placed_memberships: Vec<PlacedMembershipRecord>,
    /// The actions that rules permit. Omitted if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<ConditionalAction>,
}

impl Identity {
    /// An identity without the lists that take further reads.
    pub fn new(caller: WhoAmI, holds: Option<Holdings>) -> Self {
        Self {
            caller,
            holds,
            inherited_sets: Vec::new(),
            placed_memberships: Vec::new(),
            rules: Vec::new(),
        }
    }
}

/// What a subject may do.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct WhatCanReport {
    /// The reason for which the subject may do nothing at all.
    pub closed: Option<&'static str>,
    pub endpoints: Vec<PermittedEndpoint>,
    pub permissions: Vec<HeldPermission>,
    pub scopes: Vec<ScopeGrant>,
    pub nodes: Vec<NavigationNode>,
    pub privileges: Vec<HeldPrivilege>,
    /// The rules and the rows of action tables. Only the first page has them, and `total` does not
    /// count them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub actions: Vec<ConditionalAction>,
    /// The user groups that an admin may assign without holding their rights. They are listed and
    /// counted like `actions`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub may_assign: Vec<AssignableGroup>,
    /// The number of rows, including those beyond the limit.
    pub total: u64,
    /// Whether the limit cut the lists short.
    pub more: bool,
    #[schemars(with = "u64")]
    pub revision: Revision,
    pub staleness_ms: u64,
}

impl WhatCanReport {
    /// The request for the `actions` that belong to this report, if it can have any.
    pub fn actions_request(&self, of: WhatCanRequest) -> Option<ActionsRequest> {
        let has_actions = self.closed.is_none() && !of.nodes && of.cursor.is_none();
        has_actions.then(|| actions_request(of, self.revision))
    }

    /// Adds the reply to [`Self::actions_request`].
    pub fn add_actions(&mut self, rights: &[ActionRight]) {
        for right in rights {
            match &right.assigns {
                Some(group) => self.may_assign.push(AssignableGroup {
                    group: group.to_string(),
                    places: right.places.iter().map(ToString::to_string).collect(),
                    validity: right.bounds.into(),
                }),
                None => self.actions.push(right.into()),
            }
        }
    }
}

/// A user group that an admin may assign to the users whom they manage.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct AssignableGroup {
    pub group: String,
    pub places: Vec<String>,
    #[serde(flatten)]
    pub validity: Validity,
}

impl From<WhatCanReply> for WhatCanReport {
    fn from(WhatCanReply { can, total, next, revision, staleness_ms }: WhatCanReply) -> Self {
        let permissions = can.permissions.into_iter().map(|row| HeldPermission {
            module: row.module,
            actions: row.actions.to_string(),
            set: row.set,
            places: row.places,
            validity: row.bounds.into(),
        });
        let nodes = can.nodes.into_iter().map(|row| NavigationNode {
            node: row.node,
            content: if row.full { "full" } else { "empty" },
            only_at_places: row.limited,
        });
        let privileges = can.privileges.into_iter().map(|row| HeldPrivilege {
            privilege: row.privilege,
            role: row.role,
            validity: row.bounds.into(),
        });
        Self {
            actions: Vec::new(),
            may_assign: Vec::new(),
            closed: can.closed.map(|reason| reason.as_str()),
            endpoints: can.endpoints.into_iter().map(Into::into).collect(),
            permissions: permissions.collect(),
            scopes: can.scopes.iter().map(Into::into).collect(),
            nodes: nodes.collect(),
            privileges: privileges.collect(),
            total,
            more: next.is_some(),
            revision,
            staleness_ms,
        }
    }
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PermittedEndpoint {
    #[schemars(with = "String")]
    pub endpoint: EndpointId,
    pub method: String,
    pub path: Arc<str>,
    pub reason: &'static str,
    pub obligations: Vec<&'static str>,
    pub would_deny: Option<&'static str>,
}

impl From<EndpointCan> for PermittedEndpoint {
    fn from(row: EndpointCan) -> Self {
        let mut obligations: Vec<&str> = row.decision.obligations.names().collect();
        if row.extensions_only {
            obligations.push("extensions_only");
        }
        Self {
            method: row.endpoint.as_str().split(' ').next().unwrap_or_default().to_owned(),
            endpoint: row.endpoint,
            path: row.template,
            reason: row.decision.reason.as_str(),
            obligations,
            would_deny: row.decision.would_deny.map(|reason| reason.as_str()),
        }
    }
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct HeldPermission {
    #[schemars(with = "String")]
    pub module: ModuleId,
    pub actions: String,
    #[schemars(with = "Option<String>")]
    pub set: Option<SetId>,
    #[schemars(with = "Vec<String>")]
    pub places: Vec<Place>,
    #[serde(flatten)]
    pub validity: Validity,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct NavigationNode {
    pub node: Arc<str>,
    /// `full` or `empty`.
    pub content: &'static str,
    pub only_at_places: bool,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct HeldPrivilege {
    #[schemars(with = "String")]
    pub privilege: PrivilegeId,
    #[schemars(with = "String")]
    pub role: RoleId,
    #[serde(flatten)]
    pub validity: Validity,
}

/// The scopes of a subject, with one row for each way in which it holds one (AC-23).
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct EffectiveScopes {
    pub subject: String,
    pub scopes: Vec<ScopeGrant>,
    #[schemars(with = "u64")]
    pub revision: Revision,
    pub staleness_ms: u64,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ScopeGrant {
    #[schemars(with = "String")]
    pub scope: ScopeId,
    #[schemars(with = "Option<String>")]
    pub included_by: Option<ScopeId>,
    #[schemars(with = "Option<String>")]
    pub group: Option<UserGroupId>,
    #[schemars(with = "Option<String>")]
    pub control: Option<ControlId>,
    #[schemars(with = "Vec<String>")]
    pub places: Vec<Place>,
    #[serde(flatten)]
    pub validity: Validity,
}

impl From<&HeldScope> for ScopeGrant {
    fn from(held: &HeldScope) -> Self {
        Self {
            scope: held.scope.clone(),
            included_by: held.implied_by.clone(),
            group: held.group.clone(),
            control: held.control.clone(),
            places: held.places.to_vec(),
            validity: held.bounds.into(),
        }
    }
}

/// The differences between the rights of two subjects.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct SubjectComparison {
    pub subjects: [String; 2],
    /// For each subject, the reason for which it may do nothing at all.
    pub closed: [Option<&'static str>; 2],
    pub differences: Vec<RightDifference>,
    /// The number of rights that both hold under the same conditions.
    pub alike: usize,
    #[schemars(with = "u64")]
    pub revision: Revision,
}

/// A right that two subjects hold under different conditions. `None` means that it is not held.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RightDifference {
    #[serde(serialize_with = "kind_name")]
    #[schemars(with = "String")]
    pub kind: Kind,
    pub name: Arc<str>,
    pub first: Option<Vec<Conditions>>,
    pub second: Option<Vec<Conditions>>,
}

/// The conditions of one way in which a right is held.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "RightConditions")]
pub struct Conditions {
    /// Obligations and other qualifiers.
    pub words: BTreeSet<&'static str>,
    #[schemars(with = "BTreeSet<String>")]
    pub places: BTreeSet<Place>,
    #[serde(flatten)]
    pub validity: Validity,
}

impl SubjectComparison {
    pub fn new(subjects: [String; 2], comparison: Comparison, revision: Revision) -> Self {
        let differences = comparison.differences.into_iter().map(|difference| RightDifference {
            kind: difference.kind,
            name: difference.name,
            first: conditions(difference.first),
            second: conditions(difference.second),
        });
        Self {
            subjects,
            closed: comparison.closed.map(|closed| closed.map(|reason| reason.as_str())),
            differences: differences.collect(),
            alike: comparison.alike,
            revision,
        }
    }
}

fn conditions(terms: BTreeSet<Terms>) -> Option<Vec<Conditions>> {
    if terms.is_empty() {
        return None;
    }
    let convert =
        |Terms { places, bounds, words }| Conditions { words, places, validity: bounds.into() };
    Some(terms.into_iter().map(convert).collect())
}

fn kind_name<S: Serializer>(kind: &Kind, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(kind.as_str())
}
