//! Suggests an access group for recorded calls (AG-33): the smallest group that permits every call
//! that an access group can permit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_model::access::{Class, Grant, Levels, Narrow};
use bailiwick_model::ids::{EndpointId, ResourceId};
use bailiwick_model::limits::NARROW_ENDPOINTS_MAX;
use bailiwick_model::platform::Platform;
use bailiwick_model::request::Reason;
use bailiwick_model::state::OrgState;

/// A suggested group, and the calls that it can't permit.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Suggestion {
    /// Its cells, in order.
    pub grants: Vec<Grant>,
    /// For each call in order: `None` if the group permits it, otherwise the reason why no group
    /// can.
    pub left: Vec<Option<Reason>>,
}

/// A cell of the suggested group, with the levels that each called endpoint needs.
#[derive(Default)]
struct Called(BTreeMap<EndpointId, Levels>);

impl Called {
    /// Returns the fewest levels that permit calls of all endpoints. Levels that are the only
    /// possible ones come first. Where either level would do, Read is chosen as the smaller one.
    fn levels(&self) -> Levels {
        let alone = [Levels::R, Levels::W];
        let must: Levels =
            self.0.values().copied().filter(|needed| alone.contains(needed)).collect();
        if self.0.values().all(|needed| must.intersects(*needed)) { must } else { must | Levels::R }
    }
}

/// Returns the smallest group for calls, given as (method, path). With `narrow`, each cell is
/// narrowed to the called endpoints, unless its levels permit no others, or there are too many to
/// list.
pub fn suggest<'a>(
    org: &OrgState,
    calls: impl Iterator<Item = (&'a str, &'a str)>,
    narrow: bool,
) -> Suggestion {
    let mut cells: BTreeMap<(ResourceId, Class), Called> = BTreeMap::new();
    let mut known: BTreeMap<(Arc<str>, Arc<str>), Option<Reason>> = BTreeMap::new();
    let mut left = Vec::new();
    for (method, path) in calls {
        let key = (Arc::from(method.to_ascii_uppercase()), Arc::from(path));
        let reason = *known
            .entry(key)
            .or_insert_with_key(|(method, path)| record_call(org, &mut cells, method, path));
        left.push(reason);
    }
    let grants = cells
        .into_iter()
        .map(|((resource, class), called)| grant(org, resource, class, &called, narrow))
        .collect();
    Suggestion { grants, left }
}

/// Adds what a call needs to the cells. Returns the reason if no group could permit the call.
fn record_call(
    org: &OrgState,
    cells: &mut BTreeMap<(ResourceId, Class), Called>,
    method: &str,
    path: &str,
) -> Option<Reason> {
    // Only the org's own endpoints matter: no access group grants access to the platform's.
    let reached = match MatchedEndpoint::find(Platform::blank(), org, method, path) {
        Ok(reached) => reached,
        Err(why) => return Some(why),
    };

    if reached.routes().is_some_and(|routes| routes.open) {
        return None;
    }
    let Some((endpoint, resource)) = reached.mapped(org) else {
        return Some(Reason::EndpointUnmapped);
    };

    cells
        .entry((resource.clone(), endpoint.class))
        .or_default()
        .0
        .insert(endpoint.id.clone(), endpoint.needed());
    None
}

fn grant(
    org: &OrgState,
    resource: ResourceId,
    class: Class,
    called: &Called,
    narrow: bool,
) -> Grant {
    let levels = called.levels();

    let opened: BTreeSet<&EndpointId> = org
        .resource_endpoints
        .get(&resource)
        .into_iter()
        .flatten()
        .filter(|id| {
            org.endpoints
                .get(*id)
                .is_some_and(|e| e.class == class && levels.intersects(e.needed()))
        })
        .collect();

    let only = narrow && called.0.len() < opened.len() && called.0.len() <= NARROW_ENDPOINTS_MAX;
    let narrow = only.then(|| Narrow::Only(called.0.keys().cloned().collect()));
    Grant { resource, class, levels, narrow }
}
