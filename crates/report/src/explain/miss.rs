//! Finds out what was missing for a permit, and what came nearest to it.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::evaluate::{endpoints, matched, nearness};
use bailiwick_model::ids::{EndpointId, GroupId, ResourceId};
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::path::{RequestPath, canonical_segments, serves};
use bailiwick_model::platform::Platform;
use bailiwick_model::report::explain::{Explanation, Miss, Step};
use bailiwick_model::request::{Reason, Request, Verdict};
use bailiwick_model::state::{OrgState, State};

/// Returns what was missing for a deny; `None` for a permit.
pub fn nearest(state: &State, request: &Request<'_>, explanation: &Explanation) -> Option<Miss> {
    match explanation.would_deny.unwrap_or(explanation.reason) {
        reason if reason.verdict() != Verdict::Deny => None,
        Reason::OrgUnknown | Reason::OrgSuspended => Some(Miss::Org),
        Reason::PathMalformed => Some(Miss::Path),
        Reason::EndpointUnknown => {
            let org = state.orgs.get(request.org)?;
            let path = RequestPath::parse(request.path())?;
            Some(Miss::Endpoint {
                methods: methods(&state.platform, org, path),
                nearest: closest(&state.platform, org, request.method(), path),
            })
        }
        Reason::EndpointUnmapped => Some(Miss::Resource { named: named_resource(explanation) }),
        Reason::StoreUnknown | Reason::StoreInactive => ways(explanation).or(Some(Miss::Store)),
        Reason::TillUnknown | Reason::TillSuspended => Some(Miss::Till),
        Reason::NoAccessGroup => ways(explanation).or(Some(Miss::Group)),
        Reason::SubjectUnknown | Reason::SubjectInactive | Reason::KeyExpired => {
            Some(Miss::Subject)
        }
        Reason::ForbiddenToApplications | Reason::PlaceUnknown | Reason::ModuleUnknown => None,
        Reason::ResourceNone | Reason::NeedsRead | Reason::NeedsWrite => {
            let Some(group) = group_of(explanation) else { return ways(explanation) };
            let cell = explanation.steps.iter().rev().find_map(|step| {
                if let Step::Cell { resource, class, held, needed, .. } = step {
                    let resource = resource.clone();
                    let class = *class;
                    let held = *held;
                    let needed = *needed;
                    Some(Miss::Cell { group: group.clone(), resource, class, held, needed })
                } else {
                    None
                }
            });
            // An endpoint without a resource has no cell.
            cell.or_else(|| Some(Miss::Resource { named: named_resource(explanation) }))
        }
        Reason::EndpointExcluded => {
            let Some(group) = group_of(explanation) else { return ways(explanation) };
            explanation.steps.iter().find_map(|step| {
                if let Step::Endpoint { endpoint, resource: Some(resource), class, .. } = step {
                    let resource = resource.clone();
                    let class = *class;
                    let endpoint = endpoint.clone();
                    Some(Miss::Narrowed { group: group.clone(), resource, class, endpoint })
                } else {
                    None
                }
            })
        }
        _not_held_or_not_there => ways(explanation),
    }
}

/// Returns the resource that the endpoint refers to, whether or not it exists.
fn named_resource(explanation: &Explanation) -> Option<ResourceId> {
    explanation.steps.iter().find_map(|step| {
        if let Step::Endpoint { resource, .. } = step { resource.clone() } else { None }
    })
}

/// For a user or an application: returns the grants that were tried, the nearest first.
fn ways(explanation: &Explanation) -> Option<Miss> {
    let tried = explanation.steps.iter().find_map(|step| {
        if let Step::Ways { ways, .. } = step { Some(ways.clone()) } else { None }
    });
    let mut ways = tried?;
    ways.sort_by_key(|way| std::cmp::Reverse(nearness(way.reason)));
    ways.truncate(EXAMPLES_MAX);
    Some(Miss::Ways { ways })
}

fn group_of(explanation: &Explanation) -> Option<GroupId> {
    explanation.denying_group().map(|(group, _)| group.clone())
}

/// Methods under which the path is known, in their order.
fn methods(platform: &Platform, org: &OrgState, path: RequestPath<'_>) -> Vec<Arc<str>> {
    let all: BTreeSet<&str> = endpoints(platform, org).map(|endpoint| endpoint.method()).collect();
    all.into_iter()
        .filter(|method| matched(platform, org, method, path).is_some())
        .map(Arc::from)
        .collect()
}

/// The endpoint of the method that shares most segments from the left, at least one; of equals the
/// org's own, and the first by id.
fn closest(
    platform: &Platform,
    org: &OrgState,
    method: &str,
    path: RequestPath<'_>,
) -> Option<EndpointId> {
    let shared = |id: &EndpointId| {
        let template = id.as_str().split_once(' ').map_or("", |(_, template)| template);
        canonical_segments(template)
            .zip(path.segments())
            .take_while(|(wanted, given)| wanted.takes(&given.decoded()))
            .count()
    };
    let mut best: Option<(usize, &EndpointId)> = None;
    for endpoint in endpoints(platform, org).filter(|endpoint| serves(endpoint.method(), method)) {
        let count = shared(endpoint.id());
        if count > best.map_or(0, |(count, _)| count) {
            best = Some((count, endpoint.id()));
        }
    }
    best.map(|(_, id)| id.clone())
}
