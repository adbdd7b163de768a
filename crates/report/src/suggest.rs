//! Suggests an access group for calls (AG-33): the smallest group that permits every call that an
//! access group can permit. The work is linear in the calls and the catalogue.

mod recorded;

use std::collections::BTreeMap;

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_decide::index::{Index, decide};
use bailiwick_model::access::{Class, Grant, Levels, Narrow};
use bailiwick_model::ids::{EndpointId, ResourceId};
use bailiwick_model::limits::NARROW_ENDPOINTS_MAX;
use bailiwick_model::object::Endpoint;
pub use bailiwick_model::report::suggest::*;
use bailiwick_model::request::{Reason, Request, Subject};
use bailiwick_model::state::OrgState;
pub use recorded::{Comparison, from_usage, used_part};

/// A suggested group, and the calls that it can't permit.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Suggestion {
    /// Its cells, in order.
    pub grants: Vec<Grant>,
    /// For each call in order: `None` if the group permits it, otherwise the reason why no group
    /// can.
    pub left: Vec<Option<Reason>>,
}

type CellKey = (ResourceId, Class);

/// Returns the smallest group for calls, each given as a method and a path or an endpoint's template.
/// With `narrow`, each cell is narrowed to the called endpoints, unless its levels permit no others,
/// or there are too many to list.
pub fn suggest<'a>(
    index: &Index,
    org: &OrgState,
    calls: impl Iterator<Item = (&'a str, &'a str)>,
    narrow: bool,
) -> Suggestion {
    let matchable = org.endpoints.values().filter(|endpoint| endpoint.matchable);
    let by_template: BTreeMap<(&str, &str), &EndpointId> =
        matchable.map(|it| ((&*it.method, &*it.template), &it.id)).collect();

    let mut needs = Needs::default();
    let mut left = Vec::new();
    for (method, path) in calls {
        let method = method.to_ascii_uppercase();

        // A template is not always a path of its own endpoint: `/{rest+}` also matches `/{id}`.
        let named = |method: &str| by_template.get(&(method, path)).copied();
        let named = named(&method).or_else(|| named("GET").filter(|_| method == "HEAD"));
        let endpoint = named.map_or_else(|| match_path(index, org, &method, path), Ok);

        left.push(endpoint.and_then(|id| needs.add(org, id)).err());
    }
    Suggestion { grants: needs.grants(org, narrow), left }
}

/// The endpoint that a check would find for a call, or the reason why it finds none.
fn match_path<'a>(
    index: &'a Index,
    org: &OrgState,
    method: &str,
    path: &str,
) -> Result<&'a EndpointId, Reason> {
    let org = org.org.org.as_str();
    index.endpoint_of(org, method, path).ok_or_else(|| {
        // A check matches the path before it looks at the store.
        match decide(index, &Request::call(org, Subject::Store(""), method, path)).reason {
            Reason::PathMalformed => Reason::PathMalformed,
            _unknown => Reason::EndpointUnknown,
        }
    })
}

/// The called endpoints of each cell.
#[derive(Default)]
struct Needs(BTreeMap<CellKey, Called>);

/// The levels of which each called endpoint needs one.
#[derive(Default)]
struct Called(BTreeMap<EndpointId, Levels>);

impl Needs {
    /// Adds a call of an endpoint, and returns its cell. An open endpoint needs none. Fails if no
    /// group can permit the call.
    fn add(&mut self, org: &OrgState, id: &EndpointId) -> Result<Option<CellKey>, Reason> {
        // The platform's endpoints have no resource.
        let matched = MatchedEndpoint::Own(org.endpoints.get(id).ok_or(Reason::EndpointUnmapped)?);
        if matched.routes().is_some_and(|routes| routes.open) {
            return Ok(None);
        }

        let (endpoint, resource) = matched.mapped(org).ok_or(Reason::EndpointUnmapped)?;
        let key = (resource.clone(), endpoint.class);
        self.insert(key.clone(), id, endpoint.needed());
        Ok(Some(key))
    }

    fn insert(&mut self, key: CellKey, id: &EndpointId, needed: Levels) {
        self.0.entry(key).or_default().0.insert(id.clone(), needed);
    }

    fn grants(&self, org: &OrgState, narrow: bool) -> Vec<Grant> {
        let grant = |((resource, class), called): (&CellKey, &Called)| {
            let whole = Grant::whole(resource.clone(), *class, called.levels());
            let narrow = narrow.then(|| called.narrowing(org, &whole)).flatten();
            Grant { narrow, ..whole }
        };
        self.0.iter().map(grant).collect()
    }
}

impl Called {
    /// Returns the fewest levels that permit calls of all endpoints. Levels that are the only
    /// possible ones come first. Where either level would do, Read is chosen as the smaller one.
    fn levels(&self) -> Levels {
        let alone = [Levels::R, Levels::W];
        let must: Levels =
            self.0.values().copied().filter(|needed| alone.contains(needed)).collect();
        if self.0.values().all(|needed| must.intersects(*needed)) { must } else { must | Levels::R }
    }

    /// Limits a whole cell to the called endpoints. `Only` is preferred, because it also keeps out
    /// endpoints that are added later.
    fn narrowing(&self, org: &OrgState, whole: &Grant) -> Option<Narrow> {
        let uncalled: Vec<EndpointId> = endpoints_of(org, &whole.resource, whole.class)
            .filter(|it| whole.levels.intersects(it.needed()) && !self.0.contains_key(&it.id))
            .map(|endpoint| endpoint.id.clone())
            .collect();

        if uncalled.is_empty() {
            None
        } else if self.0.len() <= NARROW_ENDPOINTS_MAX {
            Some(Narrow::Only(self.0.keys().cloned().collect()))
        } else {
            (uncalled.len() <= NARROW_ENDPOINTS_MAX).then_some(Narrow::Except(uncalled))
        }
    }
}

/// The endpoints of a cell that a call can match, sorted by ID.
fn endpoints_of<'a>(
    org: &'a OrgState,
    resource: &ResourceId,
    class: Class,
) -> impl Iterator<Item = &'a Endpoint> + use<'a> {
    let ids = org.resource_endpoints.get(resource).into_iter().flatten();
    let endpoints = ids.filter_map(|id| org.endpoints.get(id)).map(|endpoint| &**endpoint);
    endpoints.filter(move |endpoint| endpoint.class == class && endpoint.matchable)
}
