//! The lint of scopes and access controls: endpoints that require too little or nothing, scopes
//! that are unused or have odd names, unused controls, and references to what the catalogue has
//! dropped.

use std::collections::BTreeSet;

use bailiwick_model::access::Level;
use bailiwick_model::ids::{EntityId, ScopeId};
use bailiwick_model::object::{Endpoint, Routes, UserGroup};
use bailiwick_model::platform::ScopeLevel;
use bailiwick_model::report::lint::Finding;
use bailiwick_model::scopes::{find, generated};
use bailiwick_model::state::{OrgState, State};

use super::{LintCode, dropped, finding};

/// Suffixes of an org's scopes that suggest reading. Decisions never depend on a name (AC-12), but
/// people do.
const READING: [&str; 3] = ["_read", "_readOwn", "_read_own"];

/// Everything odd about the scopes, the access controls and the user groups of an org.
pub fn scopes(state: &State, org: &OrgState) -> Vec<Finding> {
    let mut found = Vec::new();
    lint_endpoints(state, org, &mut found);

    let used = used(org);
    lint_scopes(org, &used, &mut found);
    lint_entities(org, &used, &mut found);

    lint_controls(state, org, &mut found);
    lint_applications(state, org, &mut found);
    for group in org.user_groups.values() {
        found.extend(dropped_controls(state, org, group));
        found.extend(without_members(org, group));
    }
    found
}

fn lint_endpoints(state: &State, org: &OrgState, found: &mut Vec<Finding>) {
    let any_scoped = org.endpoints.values().any(|endpoint| requires_scope(endpoint));
    for endpoint in org.endpoints.values() {
        let place = format!("endpoint:{}", endpoint.id);
        if let Some(text) = dropped_modules(state, org, endpoint) {
            found.push(finding(LintCode::SetTombstone, place.clone(), text));
        }

        match endpoint.routes.as_deref() {
            Some(routes) if !routes.scopes.is_empty() => {
                found.extend(of_routes(state, org, endpoint, routes, &place))
            }
            // The endpoint is open, or uses permissions, so it has no scope on purpose.
            Some(routes) if routes.open || !routes.permissions.is_empty() => {}
            Some(_) | None if any_scoped => {
                found.push(finding(
                    LintCode::EndpointScopeless,
                    place,
                    "the endpoint requires no scope, unlike other endpoints of the organisation",
                ));
            }
            Some(_) | None => {}
        }
    }
}

fn requires_scope(endpoint: &Endpoint) -> bool {
    endpoint.routes.as_ref().is_some_and(|routes| !routes.scopes.is_empty())
}

/// Describes the sub-modules that an endpoint requires and that the org is no longer offered.
fn dropped_modules(state: &State, org: &OrgState, endpoint: &Endpoint) -> Option<String> {
    let permissions = endpoint.routes.iter().flat_map(|routes| &routes.permissions);
    let gone: Vec<&str> = permissions
        .map(|permission| permission.module.as_str())
        .filter(|module| org.offered(&state.platform, module).is_none())
        .collect();
    dropped(&gone, "sub-modules")
}

fn lint_scopes(org: &OrgState, used: &BTreeSet<&ScopeId>, found: &mut Vec<Finding>) {
    for scope in org.scopes.keys() {
        let place = format!("scope:{scope}");
        if !has_usual_characters(scope) {
            found.push(finding(
                LintCode::ScopeOdd,
                place.clone(),
                "the name contains spaces or unusual characters: check that it is a single, \
                 correctly spelled scope",
            ));
        }
        if !used.contains(scope) {
            found.push(finding(
                LintCode::ScopeUnused,
                place,
                "no access control, application or endpoint uses this scope",
            ));
        }
    }
}

fn has_usual_characters(scope: &ScopeId) -> bool {
    scope.as_str().chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'))
}

fn lint_entities(org: &OrgState, used: &BTreeSet<&ScopeId>, found: &mut Vec<Finding>) {
    for entity in org.entities.keys() {
        if !is_entity_used(org, entity, used) {
            found.push(finding(
                LintCode::ScopeUnused,
                format!("entity:{entity}"),
                "no access control, application or endpoint uses a scope of this entity",
            ));
        }
    }
}

fn lint_controls(state: &State, org: &OrgState, found: &mut Vec<Finding>) {
    for control in org.controls.values() {
        let place = format!("access-control:{}", control.id);
        if !org.control_groups.contains_key(&control.id) {
            found.push(finding(
                LintCode::ControlUnused,
                place.clone(),
                "the access control is not assigned to any user group: assign or remove it",
            ));
        }
        if let Some(text) = tombstones(state, org, &control.scopes) {
            found.push(finding(LintCode::ScopeTombstone, place, text));
        }
    }
}

fn lint_applications(state: &State, org: &OrgState, found: &mut Vec<Finding>) {
    for application in org.applications.values() {
        if let Some(text) = tombstones(state, org, &application.scopes) {
            let place = format!("application:{}", application.id);
            found.push(finding(LintCode::ScopeTombstone, place, text));
        }
    }
}

/// Reports the access controls of a user group that neither the org nor the platform has.
fn dropped_controls(state: &State, org: &OrgState, group: &UserGroup) -> Option<Finding> {
    let gone: Vec<&str> = group
        .controls
        .iter()
        .map(|grant| &grant.control)
        .filter(|id| {
            !org.controls.contains_key(*id) && state.platform.control(id.as_str()).is_none()
        })
        .map(|id| id.as_str())
        .collect();

    let text = dropped(&gone, "access controls")?;
    Some(finding(LintCode::ControlTombstone, format!("user-group:{}", group.id), text))
}

/// Reports a user group whose grants reach nobody. Its rules do not count, since owners hold them.
fn without_members(org: &OrgState, group: &UserGroup) -> Option<Finding> {
    let has_members = org.group_users.contains_key(&group.id)
        || org.attachments.placed_members(&group.id).next().is_some();
    let has_sets = !org.attachments.group_sets(&group.id).is_empty();
    if has_members || (group.controls.is_empty() && !has_sets) {
        return None;
    }

    let grants = if group.controls.is_empty() { "permission sets" } else { "access controls" };
    let text = format!("the user group has {grants} but no members");
    Some(finding(LintCode::UserGroupEmpty, format!("user-group:{}", group.id), text))
}

fn of_routes(
    state: &State,
    org: &OrgState,
    endpoint: &Endpoint,
    routes: &Routes,
    place: &str,
) -> Vec<Finding> {
    let mut found = Vec::new();

    let reading: Vec<&ScopeId> =
        routes.scopes.iter().filter(|scope| reads(state, org, scope)).collect();
    let enough =
        if routes.all_scopes { reading.len() == routes.scopes.len() } else { !reading.is_empty() };
    if endpoint.level == Level::Write
        && enough
        && let Some(scope) = reading.first()
    {
        let text = format!(
            "the endpoint writes, but the read scope `{scope}` grants access to it: require \
             another scope, or set the endpoint's level to read"
        );
        found.push(finding(LintCode::EndpointWritesByRead, place, text));
    }

    found.extend(
        tombstones(state, org, &routes.scopes)
            .map(|text| finding(LintCode::ScopeTombstone, place, text)),
    );
    found
}

/// Returns whether a scope is for reading: by its level, or by its name if the org defined it.
fn reads(state: &State, org: &OrgState, scope: &ScopeId) -> bool {
    match find(&state.platform, org, scope).and_then(|info| info.level) {
        Some(ScopeLevel::Read | ScopeLevel::ReadOwn) => true,
        Some(ScopeLevel::Manage | ScopeLevel::ManageOwn) => false,
        None => READING.iter().any(|end| scope.as_str().ends_with(end)),
    }
}

/// Whether something refers to one of an entity's own scopes, or to a scope of its action table.
fn is_entity_used(org: &OrgState, entity: &EntityId, used: &BTreeSet<&ScopeId>) -> bool {
    let mut own = ScopeLevel::ALL.into_iter().filter_map(|level| generated(entity, level));
    let table = org.attachments.action_table(&org.org.org, entity);

    own.any(|scope| used.contains(&scope))
        || table.is_some_and(|table| table.scopes().any(|scope| used.contains(scope)))
}

/// Returns every scope that something refers to.
fn used(org: &OrgState) -> BTreeSet<&ScopeId> {
    let controls = org.controls.values().flat_map(|control| control.scopes.iter());
    let applications = org.applications.values().flat_map(|application| application.scopes.iter());
    let endpoints = org
        .endpoints
        .values()
        .filter_map(|endpoint| endpoint.routes.as_ref())
        .flat_map(|routes| &routes.scopes);
    controls.chain(applications).chain(endpoints).collect()
}

fn tombstones(state: &State, org: &OrgState, scopes: &[ScopeId]) -> Option<String> {
    let gone: Vec<&str> = scopes
        .iter()
        .filter(|id| find(&state.platform, org, id).is_none())
        .map(ScopeId::as_str)
        .collect();
    dropped(&gone, "scopes")
}
