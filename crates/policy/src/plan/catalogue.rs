//! The API catalogue of an org: resources and endpoints (AG-7, AG-40).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::draft::Draft;
use super::objects::list_names;
use super::{org as org_of, routes, rows};
use crate::limits::EXAMPLES_MAX;
use crate::model::access::{Class, Level};
use crate::model::command::*;
use crate::model::ids::*;
use crate::model::name::check_text;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::state::OrgState;
use crate::model::stored::{Delta, Stored};

pub(super) fn resource_unknown<'a>(ids: impl Iterator<Item = &'a ResourceId>) -> Rejection {
    let ids: Vec<&ResourceId> = ids.collect();
    let message = match ids.as_slice() {
        [one] => format!("resource `{one}` not found"),
        _several => "several resources not found".to_owned(),
    };
    let examples = if ids.len() > 1 { ids } else { Vec::new() };
    Rejection::new(RejectionCode::ResourceUnknown, message).with_examples(examples)
}

pub(super) fn create_resource(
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
    let resource = Resource {
        org: org.clone(),
        id: id.clone(),
        description: description.clone(),
        meta: draft.new_meta(),
    };
    draft.put(Stored::Resource(Arc::new(resource)));
    Ok(())
}

/// Tells which custom access groups have cells on a resource that is created. Cells stay when a
/// resource is removed, and open the next one of its name.
pub(super) fn warn_of_cells(draft: &mut Draft<'_>) {
    let state = draft.state;
    let created = |change: &Delta| match (&change.before, &change.after) {
        (None, Some(Stored::Resource(resource))) => Some(resource.clone()),
        _other => None,
    };
    let created: Vec<Arc<Resource>> = draft.changes().iter().filter_map(created).collect();
    let Some(org) = created.first().and_then(|resource| state.orgs.get(&resource.org)) else {
        return;
    };
    let ids: BTreeSet<&ResourceId> = created.iter().map(|resource| &resource.id).collect();
    let mut named: BTreeMap<&ResourceId, BTreeSet<&str>> = BTreeMap::new();
    for group in org.groups.values().filter(|group| group.kind == GroupKind::Custom) {
        for cell in group.grants.iter().filter(|cell| ids.contains(&cell.resource)) {
            named.entry(&cell.resource).or_default().insert(group.name.as_str());
        }
    }
    for (resource, groups) in named.into_iter().take(EXAMPLES_MAX) {
        let groups: Vec<&str> = groups.into_iter().collect();
        draft.warn(format!(
            "these access groups already have cells for resource `{resource}`, and will grant \
             access to its endpoints: {}",
            list_names(&groups)
        ));
    }
}

pub(super) fn put_endpoints(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    mode: PutMode,
    rows: &[EndpointRow],
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    rows::bounded(rows.len())?;
    rows::reject(&rows::refused(
        draft.state,
        &Command::PutEndpoints { org: org.clone(), mode, rows: rows.to_vec() },
    ))?;
    let (mut done, mut made, mut defined) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for row in rows {
        let Ok((id, template)) = rows::endpoint_id_in(Some(state), &row.method, &row.path) else {
            continue;
        };
        if !done.insert(id.clone()) {
            continue;
        }
        if let Some(resource) = row.resource.value()
            && !state.resources.contains_key(resource)
            && made.insert(resource.clone())
        {
            let resource = Resource {
                org: org.clone(),
                id: resource.clone(),
                description: "".into(),
                meta: draft.new_meta(),
            };
            draft.put(Stored::Resource(Arc::new(resource)));
        }
        let unknown: Vec<ScopeId> = routes::unknown_scopes(draft.state, state, row)
            .filter(|scope| !was_named(state, &id, scope))
            .collect();
        for scope in unknown.into_iter().filter(|scope| defined.insert(scope.clone())) {
            // `warranty_read_own` and `warranty_readOwn` are for one's own instances, as the
            // platform's scopes of such names are.
            let own = ["_own", "Own"].iter().any(|end| scope.as_str().ends_with(end));
            let scope = Scope {
                org: org.clone(),
                id: scope,
                description: "".into(),
                own,
                meta: draft.new_meta(),
            };
            draft.put(Stored::Scope(Arc::new(scope)));
        }
        // An import reports these notes itself, for the whole file.
        if mode != PutMode::Import {
            template
                .notes
                .iter()
                .for_each(|note| draft.warn(format!("{}: {}", template.shown, note.text())));
        }
        let mut endpoint = match state.endpoints.get(&id) {
            // The endpoint was created when templates were read differently. It takes the template
            // by which it is matched now.
            Some(endpoint)
                if rows::endpoint_id(&endpoint.method, &endpoint.template)
                    .is_ok_and(|(today, _)| today != id) =>
            {
                Endpoint {
                    template: template.shown.into(),
                    matchable: template.matchable,
                    ..(**endpoint).clone()
                }
            }
            Some(endpoint) => (**endpoint).clone(),
            None => {
                let method: Arc<str> = id.as_str().split(' ').next().unwrap_or_default().into();
                Endpoint {
                    org: org.clone(),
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
                }
            }
        };
        row.resource.clone().apply(&mut endpoint.resource);
        row.name.clone().apply(&mut endpoint.name);
        endpoint.class = row.class.unwrap_or(endpoint.class);
        endpoint.level = row.level.unwrap_or(endpoint.level);
        endpoint.routes = routes::after(state, &endpoint, row);
        draft.put(Stored::Endpoint(Arc::new(endpoint)));
    }
    Ok(())
}

/// Returns whether an endpoint already lists a scope. Such a scope may have been removed since.
fn was_named(org: &OrgState, id: &EndpointId, scope: &ScopeId) -> bool {
    org.endpoints
        .get(id)
        .and_then(|endpoint| endpoint.routes.as_ref())
        .is_some_and(|routes| routes.scopes.contains(scope))
}
