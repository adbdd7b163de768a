//! Finds the object by which a list of grants is filtered.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::ids::{EndpointId, ScopeId};
use bailiwick_model::name::fold;
use bailiwick_model::state::{APPLICATION, CONTROL, GROUP, OrgState, ROLE, SET, State, USER_GROUP};
use bailiwick_model::{path, scopes};
use bailiwick_plan::find_bundle;

use crate::names::{NameKind, Resolver};

/// The objects that `KIND:NAME` can mean, each as the `KIND:ID` that [`listed`](super::listed)
/// takes. The viewer must read the whole organisation.
pub fn meanings(state: &State, org: &OrgState, viewer: &Viewer, object: &str) -> Vec<String> {
    let Some((kind, name)) = object.split_once(':') else { return Vec::new() };
    let resolver = Resolver::new(state, org, viewer);

    let mut found = match kind {
        "user" | "application" => resolver.meanings(NameKind::Subject, object),
        "store" | "zone" | "concept" => resolver.meanings(NameKind::Place, object),
        _ => Vec::new(),
    };
    if found.is_empty() {
        found.extend(find_id(state, org, kind, name.trim()).map(|id| format!("{kind}:{id}")));
    }
    found
}

fn find_id(state: &State, org: &OrgState, kind: &str, name: &str) -> Option<String> {
    let bundle_kinds = [GROUP, USER_GROUP, CONTROL, SET, ROLE, APPLICATION];
    if let Some(kind) = bundle_kinds.into_iter().find(|known| *known == kind) {
        return find_bundle(state, org, kind, name);
    }

    let exists = match kind {
        "resource" => return find_resource(org, name),
        "endpoint" => return find_endpoint(state, org, name),
        "scope" => return find_scope(state, org, name),
        "module" => org.offered(&state.platform, name).is_some(),
        "privilege" => state.platform.privilege(name).is_some(),
        "credential" => state
            .credentials
            .get(name)
            .is_some_and(|credential| credential.kind.org() == Some(&org.org.org)),
        _ => false,
    };
    exists.then(|| name.to_owned())
}

/// A group can have a cell for a resource that the catalogue lacks.
fn find_resource(org: &OrgState, name: &str) -> Option<String> {
    let grants = || org.groups.values().flat_map(|group| group.grants.iter());
    let all = || org.resources.keys().chain(grants().map(|grant| &grant.resource));

    let folded = fold(name);
    let exact = all().find(|id| id.as_str() == name);
    exact.or_else(|| all().find(|id| fold(id.as_str()) == folded)).map(ToString::to_string)
}

/// The names of a template's parameters do not matter.
fn find_endpoint(state: &State, org: &OrgState, name: &str) -> Option<String> {
    let (method, template) = name.split_once(' ')?;
    let canonical = path::template(template).ok()?.canonical;
    let id: EndpointId = format!("{} {canonical}", method.to_ascii_uppercase()).parse().ok()?;

    let exists = state.platform.endpoint(&id).is_some() || org.endpoints.contains_key(&id);
    exists.then(|| id.to_string())
}

fn find_scope(state: &State, org: &OrgState, name: &str) -> Option<String> {
    let id = scopes::canonical(org, &name.parse::<ScopeId>().ok()?);
    scopes::find(&state.platform, org, &id).map(|_| id.to_string())
}
