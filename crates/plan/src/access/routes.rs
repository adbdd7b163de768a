//! Routes: ways to get access to an endpoint other than by its resource, which are scopes,
//! permissions, or opening it to everybody (AC-10, AC-11, AC-18, UM-13).

use std::sync::Arc;

use bailiwick_model::command::{EndpointRow, Field, PutMode};
use bailiwick_model::ids::*;
use bailiwick_model::limits::ENDPOINT_ROUTES_MAX;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Code, Rejection, RejectionCode};
use bailiwick_model::path;
use bailiwick_model::scopes::{canonical, find};
use bailiwick_model::state::{OrgState, State};

use crate::invariants::Transition;

/// Whether a template is about one instance: it has a parameter, other than the tenant's.
pub fn is_instance(template: &str) -> bool {
    path::template(template).is_ok_and(|template| {
        template.parameters.iter().any(|name| !name.eq_ignore_ascii_case("tenant"))
    })
}

/// Returns an endpoint's routes after a row. `None` if everything is blank, except for what follows
/// from the template. Most endpoints have no routes, and so keep the bytes that they had before
/// routes existed.
pub(crate) fn with_row(
    org: &OrgState,
    endpoint: &Endpoint,
    row: &EndpointRow,
) -> Option<Arc<Routes>> {
    let by_template = Routes { instance: is_instance(&endpoint.template), ..Routes::default() };
    let mut routes = endpoint.routes.as_deref().unwrap_or(&by_template).clone();

    match &row.scopes {
        Field::Keep => {}
        Field::Clear => routes.scopes.clear(),
        Field::To(scopes) => routes.scopes = scopes.iter().map(|id| canonical(org, id)).collect(),
    }
    match &row.permissions {
        Field::Keep => {}
        Field::Clear => routes.permissions.clear(),
        Field::To(permissions) => routes.permissions.clone_from(permissions),
    }

    routes.scopes.sort();
    routes.scopes.dedup();
    routes.permissions.sort();
    routes.permissions.dedup();

    routes.open = row.open.unwrap_or(routes.open);
    routes.all_scopes = row.all_scopes.unwrap_or(routes.all_scopes);
    routes.instance = row.instance.unwrap_or(routes.instance);
    (routes != by_template).then(|| Arc::new(routes))
}

/// Returns the unknown scopes in a row. An import defines them, as it creates unknown resources.
pub(crate) fn unknown_scopes<'a>(
    state: &'a State,
    org: &'a OrgState,
    row: &'a EndpointRow,
) -> impl Iterator<Item = ScopeId> + 'a {
    let named = row.scopes.value().into_iter().flatten().map(|id| canonical(org, id));
    named.filter(|id| find(&state.platform, org, id).is_none())
}

/// Returns what is wrong with the routes in a row: the column, the rejection code and the cause.
pub(crate) fn faults(
    state: &State,
    org: &OrgState,
    mode: PutMode,
    row: &EndpointRow,
    present: Option<&Endpoint>,
) -> Vec<(&'static str, Code, String)> {
    let routes = present.and_then(|endpoint| endpoint.routes.as_deref());
    let mut found = Vec::new();

    for id in unknown_scopes(state, org, row) {
        // A scope that the endpoint lists already may have been removed since. It can be given
        // again.
        if routes.is_some_and(|routes| routes.scopes.contains(&id)) {
            continue;
        }
        match mode {
            PutMode::Create | PutMode::Edit => {
                let cause = format!("scope `{id}` not found: create it first");
                found.push(("scopes", RejectionCode::ScopeUnknown.into(), cause));
            }
            PutMode::Import => {
                let scope = ObjectId::Scope(org.org.org.clone(), id);
                if let Err(retired) = crate::removals::check_not_retired(org, &scope) {
                    found.push(("scopes", retired.code, retired.message.to_string()));
                }
            }
        }
    }

    for permission in row.permissions.value().into_iter().flatten() {
        let is_new = routes.is_none_or(|routes| !routes.permissions.contains(permission));
        if is_new && org.offered(&state.platform, permission.module.as_str()).is_none() {
            let cause =
                format!("module `{}` not found in the platform catalogue", permission.module);
            found.push(("permissions", RejectionCode::PermissionUnavailable.into(), cause));
        }
    }

    let counts = [
        ("scopes", row.scopes.value().map_or(0, Vec::len)),
        ("permissions", row.permissions.value().map_or(0, Vec::len)),
    ];
    for (column, count) in counts.into_iter().filter(|(_, count)| *count > ENDPOINT_ROUTES_MAX) {
        let cause = format!(
            "too many {column} ({count}): an endpoint can have at most {ENDPOINT_ROUTES_MAX}"
        );
        found.push((column, RejectionCode::TooMany.into(), cause));
    }
    found
}

/// Whether an org's endpoint would match calls that no application may make (APP-4). An access
/// group could then grant those calls to applications.
pub(crate) fn never_for_applications(platform: &Platform, id: &EndpointId) -> bool {
    let own = path::method_and_parts(id.as_str());
    let mut forbidden = platform.endpoints.iter().filter(|endpoint| endpoint.by_type);
    forbidden.any(|endpoint| path::takes_calls(&own, &path::method_and_parts(endpoint.id.as_str())))
}

/// Checks that an endpoint's id fits its template, and that what it refers to exists. References to
/// removed objects may stay, but can't be added.
pub(crate) fn validate(org: Transition<'_>, endpoint: &Endpoint) -> Result<(), Rejection> {
    let old = org.old.endpoints.get(&endpoint.id).map(|old| &**old);
    check_id(endpoint, old)?;

    let becomes_matchable = endpoint.matchable && old.is_none_or(|old| !old.matchable);
    if becomes_matchable && never_for_applications(&org.after.platform, &endpoint.id) {
        let message = format!(
            "`{}` would match calls to a platform endpoint that no application may call: choose \
             another path",
            endpoint.id
        );
        return Err(Rejection::new(RejectionCode::EndpointInvalid, message));
    }

    validate_routes(org, endpoint, old)
}

/// Checks that an endpoint's ID and `matchable` follow from its method and template. An unchanged
/// endpoint is accepted, because it may be older than this rule.
fn check_id(endpoint: &Endpoint, old: Option<&Endpoint>) -> Result<(), Rejection> {
    let is_consistent = crate::rows::endpoint_id(&endpoint.method, &endpoint.template)
        .is_ok_and(|(id, template)| id == endpoint.id && template.matchable == endpoint.matchable);
    let is_unchanged = old.is_some_and(|old| {
        old.template == endpoint.template
            && old.method == endpoint.method
            && old.matchable == endpoint.matchable
    });
    if is_consistent || is_unchanged {
        return Ok(());
    }

    let message = format!("endpoint ID `{}` does not match its template", endpoint.id);
    Err(Rejection::new(RejectionCode::EndpointInvalid, message))
}

/// Checks an endpoint's routes as if a row had set them.
fn validate_routes(
    org: Transition<'_>,
    endpoint: &Endpoint,
    old: Option<&Endpoint>,
) -> Result<(), Rejection> {
    let Some(routes) = &endpoint.routes else { return Ok(()) };
    let blank = Endpoint { routes: None, ..endpoint.clone() };
    let row = EndpointRow {
        scopes: Field::To(routes.scopes.clone()),
        permissions: Field::To(routes.permissions.clone()),
        open: Some(routes.open),
        all_scopes: Some(routes.all_scopes),
        instance: Some(routes.instance),
        ..EndpointRow::new(endpoint.method.clone(), endpoint.template.clone())
    };

    if with_row(org.new, &blank, &row).as_ref() != Some(routes) {
        let message =
            format!("the scopes and permissions of `{}` must be sorted and unique", endpoint.id);
        return Err(Rejection::new(RejectionCode::EndpointInvalid, message));
    }

    match faults(org.after, org.new, PutMode::Edit, &row, old).into_iter().next() {
        Some((_column, code, cause)) => Err(Rejection::new(code, cause)),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ac_18_a_template_with_a_parameter_is_about_one_instance() {
        for one in ["/v2/orders/{id}", "/{tenant}/orders/{orderId}", "/a/{x}-{tenant}"] {
            assert!(is_instance(one), "{one}");
        }
        for list in ["/v2/orders", "/order-v2/{tenant}/orders", "/{ Tenant }/x", "/"] {
            assert!(!is_instance(list), "{list}");
        }
    }
}
