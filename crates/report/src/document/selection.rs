//! Selections: documents that carry access groups, permission sets, access controls, roles or rules
//! to another organisation, with the objects that they depend on.
//!
//! `collect` makes a selection, and `fit` applies it. The section `selection` lists what each
//! original grants, so that the destination can verify that its copy grants the same.

mod collect;
mod fit;

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::action_table::Table;
use bailiwick_model::condition::Test;
use bailiwick_model::ids::{EntityId, PrivilegeId, ScopeId};
use bailiwick_model::name::abbreviate;
use bailiwick_model::object::{Control, Endpoint, Group, GroupKind, Object, PermissionSet, Role};
use bailiwick_model::permission::Permission;
use bailiwick_model::place::Place;
use bailiwick_model::platform::{Platform, PlatformEndpoint};
use bailiwick_model::scopes;
use bailiwick_model::state::{CONTROL, GROUP, OrgState, ROLE, SET, State, shown_name};
use itertools::Itertools;

use super::{BadDocument, Part};

/// The kinds of object that can be copied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SelectedKind {
    AccessGroup,
    PermissionSet,
    AccessControl,
    Role,
    Rule,
}

/// An object to copy, written as `KIND:NAME`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Selected {
    pub kind: SelectedKind,
    /// Its ID or its name.
    pub name: String,
}

/// Why a selection cannot be made or applied.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SelectionError {
    NotFound(String),
    Invalid(String),
    /// A copy would not grant what its original does.
    Differs(String),
}

/// What an object grants, in lines that are compared between two organisations.
pub type Granted = BTreeSet<Arc<str>>;

impl SelectedKind {
    pub const ALL: [Self; 5] =
        [Self::AccessGroup, Self::PermissionSet, Self::AccessControl, Self::Role, Self::Rule];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::AccessGroup => GROUP,
            Self::PermissionSet => SET,
            Self::AccessControl => CONTROL,
            Self::Role => ROLE,
            Self::Rule => "rule",
        }
    }

    pub fn named(self, name: impl ToString) -> Selected {
        Selected { kind: self, name: name.to_string() }
    }

    /// The organisation's own object with this ID. A rule is returned as it was written.
    fn find(self, org: &OrgState, id: &str) -> Option<Object> {
        match self {
            Self::AccessGroup => {
                let group = org.groups.get(id).filter(|group| group.kind == GroupKind::Custom);
                group.cloned().map(Object::Group)
            }
            Self::PermissionSet => org.sets.get(id).cloned().map(Object::Set),
            Self::AccessControl => org.controls.get(id).cloned().map(Object::Control),
            Self::Role => org.roles.get(id).cloned().map(Object::Role),
            Self::Rule => org.written_rule(&id.parse().ok()?).map(Object::Rule),
        }
    }
}

impl Selected {
    /// The object in a sentence.
    pub fn describe(&self) -> String {
        format!("{} `{}`", self.kind.as_str().replace('-', " "), abbreviate(&self.name))
    }
}

impl FromStr for Selected {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (kind, name) = text.split_once(':').unwrap_or_default();
        match SelectedKind::ALL.into_iter().find(|it| it.as_str() == kind) {
            Some(kind) if !name.trim().is_empty() => Ok(kind.named(name.trim())),
            _other => Err(format!(
                "invalid object `{}`: expected KIND:NAME, where KIND is one of {}",
                abbreviate(text),
                SelectedKind::ALL.map(SelectedKind::as_str).join(", ")
            )),
        }
    }
}

impl fmt::Display for Selected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.kind.as_str(), self.name)
    }
}

impl fmt::Display for SelectionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::NotFound(message) | Self::Invalid(message) | Self::Differs(message)) = self;
        f.write_str(message)
    }
}

impl std::error::Error for SelectionError {}

impl From<BadDocument> for SelectionError {
    fn from(error: BadDocument) -> Self {
        Self::Invalid(error.to_string())
    }
}

impl Part for Granted {
    type InFile = Self;

    fn complete(
        in_file: Option<Self>,
        _present: Option<&Self>,
        _prune: bool,
    ) -> Result<Self, BadDocument> {
        Ok(in_file.unwrap_or_default())
    }
}

/// Everything that an object grants by the definitions of its organisation and its cluster.
fn granted(state: &State, org: &OrgState, object: &Object) -> Granted {
    let platform = &*state.platform;
    let mut lines = match object {
        Object::Set(set) => {
            permissions(platform, org, set).iter().map(Permission::to_string).collect()
        }
        Object::Control(control) => control_lines(platform, org, control),
        Object::Role(role) => role_lines(platform, role),
        Object::Rule(rule) => rule_lines(state, org, rule),
        _only_endpoints => Vec::new(),
    };

    lines.extend(endpoints(platform, org, object).map(|endpoint| endpoint.id.to_string()));
    lines.into_iter().map(Arc::from).collect()
}

/// The organisation's own endpoints that an object permits.
fn endpoints<'a>(
    platform: &Platform,
    org: &'a OrgState,
    object: &'a Object,
) -> impl Iterator<Item = &'a Endpoint> + use<'a> {
    let (scopes, permissions) = match object {
        Object::Control(control) => (held_scopes(platform, org, control), Vec::new()),
        Object::Set(set) => (BTreeSet::new(), permissions(platform, org, set)),
        _other => Default::default(),
    };

    matchable(org).filter(move |endpoint| match object {
        Object::Group(group) => permits(group, endpoint),
        _other => is_routed(endpoint, &scopes, &permissions),
    })
}

fn matchable(org: &OrgState) -> impl Iterator<Item = &Endpoint> {
    org.endpoints.values().map(|endpoint| &**endpoint).filter(|endpoint| endpoint.matchable)
}

fn permits(group: &Group, endpoint: &Endpoint) -> bool {
    endpoint.resource.as_ref().is_some_and(|resource| {
        group.levels(resource, endpoint.class).intersects(endpoint.needed())
            && group.admits(resource, endpoint.class, &endpoint.id)
    })
}

/// Whether these scopes or permissions are enough to call an endpoint.
fn is_routed(endpoint: &Endpoint, scopes: &BTreeSet<ScopeId>, permissions: &[Permission]) -> bool {
    let Some(routes) = &endpoint.routes else { return false };
    let held = routes.scopes.iter().filter(|scope| scopes.contains(*scope)).count();
    let has_scopes = held > 0 && (!routes.all_scopes || held == routes.scopes.len());

    has_scopes || routes.permissions.iter().any(|permission| permissions.contains(permission))
}

fn held_scopes(platform: &Platform, org: &OrgState, control: &Control) -> BTreeSet<ScopeId> {
    scopes::closure(platform, org, control.scopes.iter()).into_keys().collect()
}

/// The permissions of a set that its sub-modules still offer.
fn permissions(platform: &Platform, org: &OrgState, set: &PermissionSet) -> Vec<Permission> {
    let mut all = Vec::new();
    for grant in set.grants.iter() {
        let Some(offered) = org.offered(platform, grant.module.as_str()) else { continue };
        let actions = (grant.actions & offered).each();
        all.extend(actions.map(|action| Permission { module: grant.module.clone(), action }));
    }
    all
}

/// The scopes of a control, and the rows of action tables that accept one of them.
fn control_lines(platform: &Platform, org: &OrgState, control: &Control) -> Vec<String> {
    let held = held_scopes(platform, org, control);

    let mut lines = Vec::new();
    for scope in &held {
        let is_own = scopes::find(platform, org, scope).is_some_and(|scope| scope.own);
        lines.push(if is_own { format!("{scope} (own)") } else { scope.to_string() });
    }

    for (entity, table) in org.tables() {
        for (row, clause) in table.clauses() {
            let tests = Test::exported(&clause.tests).into_iter().map(|it| format!(" if {it}"));
            let unless = clause.unless.iter().map(|it| format!(" unless {it}"));
            let creator = table.creator_property.iter().map(|it| format!(" (creator: {it})"));
            let conditions = tests.chain(unless).chain(creator).join("");

            let accepted = row.scopes.iter().filter(|scope| held.contains(*scope));
            lines.extend(accepted.map(|it| format!("{entity}/{} by {it}{conditions}", row.action)));
        }
    }
    lines
}

/// The privileges of a role, and the platform's endpoints that they permit.
fn role_lines(platform: &Platform, role: &Role) -> Vec<String> {
    let is_known = |right: &&PrivilegeId| platform.privilege(right.as_str()).is_some();
    let is_permitted = |endpoint: &&PlatformEndpoint| {
        let mut accepted = endpoint.endpoint_privilege.iter().chain(&endpoint.privileges);
        accepted.any(|right| role.rights.contains(right))
    };

    let rights = role.rights.iter().filter(is_known).map(ToString::to_string);
    let endpoints = platform.endpoints.iter().filter(is_permitted).map(|it| it.id.to_string());
    rights.chain(endpoints).collect()
}

/// What the names in a rule stand for. Two brands may give one code to different places.
fn rule_lines(state: &State, org: &OrgState, rule: &AccessRule) -> Vec<String> {
    let terms = &rule.terms;
    let place_line = |role: &str, place: &Place| {
        let object = state.get(&place.id(&rule.org)).filter(|_| *place != Place::Org)?;
        Some(format!("{role} {place} ({})", shown_name(&object)?))
    };
    let limited = org.local_limits(&rule.id).into_iter().flat_map(|limits| limits.places());

    let mut lines = Vec::new();
    if let Some(group) = org.user_groups.get(&terms.group) {
        lines.push(format!("{} for {} group {}", terms.allow, group.audience, group.name.folded()));
    }
    lines.extend(terms.at.iter().filter_map(|place| place_line("at", place)));
    lines.extend(terms.except.iter().filter_map(|place| place_line("except", place)));
    lines.extend(limited.filter_map(|place| place_line("a limit at", place)));

    let creator = creator_table(org, rule).and_then(|(_, table)| table.creator_property.as_ref());
    lines.extend(creator.map(|property| format!("creator: {property}")));
    lines
}

/// The action table that names the creator's property, if a rule tests the creator.
fn creator_table<'a>(org: &'a OrgState, rule: &AccessRule) -> Option<(&'a EntityId, &'a Table)> {
    let mut tests = rule.terms.tests.iter().flat_map(|test| test.lowered());
    tests.find(|test| matches!(test, Test::Creator { .. }))?;

    let table = org.table_for(&rule.terms.allow.entity)?;
    org.tables().find(|(_, other)| std::ptr::eq(*other, table) && table.creator_property.is_some())
}
