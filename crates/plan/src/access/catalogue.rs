//! The API catalogue of an org: resources and endpoints (AG-7, AG-40).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::access::{Class, Level};
use bailiwick_model::command::*;
use bailiwick_model::ids::*;
use bailiwick_model::name::check_text;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::path::Template;
use bailiwick_model::state::OrgState;

use super::routes;
use crate::draft::Draft;
use crate::objects::list_items;
use crate::{org as org_of, rows};

pub(crate) fn resource_unknown<'a>(ids: impl Iterator<Item = &'a ResourceId>) -> Rejection {
    let ids: Vec<&ResourceId> = ids.collect();
    let message = match ids.as_slice() {
        [one] => format!("resource `{one}` not found"),
        _several => "several resources not found".to_owned(),
    };
    let examples = if ids.len() > 1 { ids } else { Vec::new() };
    Rejection::new(RejectionCode::ResourceUnknown, message).with_examples(examples)
}

pub(crate) fn create_resource(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    id: &ResourceId,
    description: &Arc<str>,
) -> Result<(), Rejection> {
    if org_of(draft.state, org)?.resources.contains_key(id) {
        return Err(Rejection::new(
            RejectionCode::ResourceExists,
            format!("resource `{id}` already exists"),
        ));
    }
    check_text(description).map_err(|why| {
        Rejection::new(RejectionCode::TextInvalid, format!("invalid description: {why}"))
    })?;

    put_resource(draft, org, id, description.clone());
    Ok(())
}

fn put_resource(draft: &mut Draft<'_>, org: &OrgCode, id: &ResourceId, description: Arc<str>) {
    let meta = draft.new_meta();
    let resource = Resource { org: org.clone(), id: id.clone(), description, meta };
    draft.put(Object::Resource(Arc::new(resource)));
}

/// Warns of the access groups that already have cells for a new resource. Built-in groups list
/// resources by name, and the cells of a removed resource grant access to the next one with its ID.
pub(crate) fn warn_of_cells(draft: &mut Draft<'_>) {
    let state = draft.state;
    let created = |change: &Delta| match (&change.before, &change.after) {
        (None, Some(Object::Resource(resource))) => Some(resource.clone()),
        _other => None,
    };
    let created: Vec<Arc<Resource>> = draft.changes().iter().filter_map(created).collect();
    let Some(org) = created.first().and_then(|resource| state.orgs.get(&resource.org)) else {
        return;
    };

    let ids: BTreeSet<&ResourceId> = created.iter().map(|resource| &resource.id).collect();
    let mut resources = BTreeSet::new();
    let mut groups = BTreeSet::new();
    for group in org.groups.values() {
        for cell in group.grants.iter().filter(|cell| ids.contains(&cell.resource)) {
            resources.insert(cell.resource.as_str());
            groups.insert(group.name.as_str());
        }
    }

    let (noun, pronoun) = match resources.len() {
        0 => return,
        1 => ("resource", "its"),
        _ => ("resources", "their"),
    };
    draft.warn(format!(
        "these access groups already have cells for {noun} {}, and will grant access to {pronoun} \
         endpoints: {}",
        list_items(resources),
        list_items(groups)
    ));
}

/// Creates or updates endpoints, and creates the resources and scopes that they name.
pub(crate) fn put_endpoints(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    mode: PutMode,
    rows: &[EndpointRow],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    rows::check_row_count(rows.len())?;
    rows::reject(&rows::faults_of(
        draft.state,
        &Command::PutEndpoints { org: org.clone(), mode, rows: rows.to_vec() },
    ))?;

    let mut seen_endpoints = BTreeSet::new();
    let mut new_resources = BTreeSet::new();
    let mut new_scopes = BTreeSet::new();
    for row in rows {
        let Ok((id, template)) = rows::endpoint_id_in(Some(state), &row.method, &row.path) else {
            continue;
        };
        if !seen_endpoints.insert(id.clone()) {
            continue;
        }

        if let Some(resource) = row.resource.value()
            && !state.resources.contains_key(resource)
            && new_resources.insert(resource.clone())
        {
            put_resource(draft, org, resource, "".into());
        }
        let unknown_scopes: Vec<ScopeId> = routes::unknown_scopes(draft.state, state, row)
            .filter(|scope| !was_named(state, &id, scope))
            .collect();
        for scope in unknown_scopes.into_iter().filter(|scope| new_scopes.insert(scope.clone())) {
            put_implied_scope(draft, org, scope);
        }

        // An import reports these notes itself, for the whole file.
        if mode != PutMode::Import {
            for note in template.notes.iter() {
                draft.warn(format!("{}: {}", template.shown, note.text()));
            }
        }

        let mut endpoint = current_or_new_endpoint(draft, state, id, template);
        row.resource.clone().apply(&mut endpoint.resource);
        row.name.clone().apply(&mut endpoint.name);
        endpoint.class = row.class.unwrap_or(endpoint.class);
        endpoint.level = row.level.unwrap_or(endpoint.level);
        endpoint.routes = routes::with_row(state, &endpoint, row);
        draft.put(Object::Endpoint(Arc::new(endpoint)));
    }
    Ok(())
}

/// Creates a scope that an endpoint names.
fn put_implied_scope(draft: &mut Draft<'_>, org: &OrgCode, id: ScopeId) {
    // `warranty_read_own` and `warranty_readOwn` apply only to the subject's own instances, like
    // the platform's scopes with such names.
    let own = ["_own", "Own"].iter().any(|suffix| id.as_str().ends_with(suffix));
    let scope = Scope { org: org.clone(), id, description: "".into(), own, meta: draft.new_meta() };
    draft.put(Object::Scope(Arc::new(scope)));
}

/// The endpoint to which a row's fields are applied.
fn current_or_new_endpoint(
    draft: &Draft<'_>,
    org: &OrgState,
    id: EndpointId,
    template: Template,
) -> Endpoint {
    let Some(current) = org.endpoints.get(&id) else {
        let method: Arc<str> = id.as_str().split(' ').next().unwrap_or_default().into();
        return Endpoint {
            org: org.org.org.clone(),
            level: Level::of_method(&method),
            method,
            template: template.shown.into(),
            matchable: template.matchable,
            name: None,
            resource: None,
            class: Class::Data,
            meta: draft.new_meta(),
            routes: None,
            id,
        };
    };

    // If its stored template yields another ID, the endpoint was created when templates were parsed
    // differently. It takes the template by which it is matched now.
    let mut endpoint = (**current).clone();
    if rows::endpoint_id(&current.method, &current.template).is_ok_and(|(parsed, _)| parsed != id) {
        endpoint.template = template.shown.into();
        endpoint.matchable = template.matchable;
    }
    endpoint
}

/// Returns whether an endpoint already lists a scope. Such a scope may have been removed since.
fn was_named(org: &OrgState, id: &EndpointId, scope: &ScopeId) -> bool {
    org.endpoints
        .get(id)
        .and_then(|endpoint| endpoint.routes.as_ref())
        .is_some_and(|routes| routes.scopes.contains(scope))
}
