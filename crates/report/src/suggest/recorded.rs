//! Compares the calls that nodes have recorded with an access group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_decide::PolicyView;
use bailiwick_model::access::{Grant, Levels};
use bailiwick_model::ids::{EndpointId, Tick};
use bailiwick_model::object::{Endpoint, Group};
use bailiwick_model::path::{method_and_parts, takes_calls, unheard_of};
use bailiwick_model::report::calls::EndpointCalls;
use bailiwick_model::report::matrix::window::{Access, CellValue, Fraction};
use bailiwick_model::request::Reason;
use bailiwick_model::state::OrgState;

use super::{
    CellChange, CellKey, EndpointUse, Needs, SuggestedCell, UsageSuggestion, UsedPart,
    endpoints_of, match_path,
};

/// What a suggestion is compared with.
#[derive(Clone, Copy, Debug)]
pub struct Comparison<'a> {
    pub present: Option<&'a Group>,
    /// Whether the viewer may learn how many endpoints a resource has.
    pub sees_catalogue: bool,
}

/// Returns the smallest group for recorded calls. `narrow` is as for [`suggest`](super::suggest).
pub fn from_usage(
    view: &PolicyView,
    org: &OrgState,
    calls: &[EndpointCalls],
    narrow: bool,
    comparison: Comparison<'_>,
) -> UsageSuggestion {
    let mut needs = Needs::default();
    let mut called = BTreeMap::<CellKey, Vec<EndpointUse>>::new();
    let mut left = Vec::new();
    for calls in calls {
        let summary = summarise(org, calls);
        match current_endpoint(view, org, &calls.endpoint).and_then(|id| needs.add(org, id)) {
            Ok(Some(cell)) => called.entry(cell).or_default().push(summary),
            Ok(None) => {}
            Err(reason) => left.push((summary, reason.as_str().to_owned())),
        }
    }

    let grants = needs.grants(org, narrow);
    let mut present = comparison.present.map(|group| cells_of(org, group)).unwrap_or_default();

    let mut cells = Vec::new();
    for grant in &grants {
        let key = (grant.resource.clone(), grant.class);
        let before = present.remove(&key).unwrap_or_else(|| without_levels(grant));
        let calls = called.remove(&key).unwrap_or_default();
        cells.push(comparison.cell(org, &before, grant, calls));
    }
    for before in present.values() {
        cells.push(comparison.cell(org, before, &without_levels(before), Vec::new()));
    }
    UsageSuggestion { grants, cells, left }
}

/// The part of a group that permits, or may permit, the calls that its stores and applications have
/// made since a time.
pub fn used_part(
    view: &PolicyView,
    org: &OrgState,
    group: &Group,
    calls: &[EndpointCalls],
    since: Tick,
) -> UsedPart {
    let ids = calls.iter().filter_map(|calls| current_endpoint(view, org, &calls.endpoint).ok());
    let called = Vec::from_iter(ids.filter_map(|id| org.endpoints.get(id)));
    let successors = org.endpoints.values().filter(|newer| {
        newer.meta.updated_at > since && called.iter().any(|older| succeeds(newer, older))
    });

    let mut needs = Needs::default();
    let mut endpoints = BTreeSet::new();
    for endpoint in called.iter().copied().chain(successors) {
        let Some(resource) = &endpoint.resource else { continue };
        let usable = group.levels(resource, endpoint.class) & endpoint.needed();

        if !usable.is_empty() && group.admits(resource, endpoint.class, &endpoint.id) {
            needs.insert((resource.clone(), endpoint.class), &endpoint.id, usable);
            endpoints.insert(endpoint.id.clone());
        }
    }
    UsedPart { cells: needs.grants(org, false), endpoints }
}

/// Whether an endpoint may now get some of the calls that were recorded under an older one.
fn succeeds(newer: &Endpoint, older: &Endpoint) -> bool {
    newer.meta.updated_at > older.meta.created_at
        && takes_calls(&method_and_parts(newer.id.as_str()), &method_and_parts(older.id.as_str()))
}

/// The endpoint that gets the calls of a recorded one. It is another if that has been removed.
fn current_endpoint<'a>(
    view: &'a PolicyView,
    org: &OrgState,
    recorded: &'a EndpointId,
) -> Result<&'a EndpointId, Reason> {
    if org.endpoints.contains_key(recorded) {
        return Ok(recorded);
    }

    let (method, template) = recorded.as_str().split_once(' ').ok_or(Reason::EndpointUnknown)?;
    match_path(&view.index, org, method, &unheard_of(template))
}

fn summarise(org: &OrgState, calls: &EndpointCalls) -> EndpointUse {
    let endpoint = match org.endpoints.get(&calls.endpoint) {
        Some(endpoint) => format!("{} {}", endpoint.method, endpoint.template),
        None => calls.endpoint.to_string(),
    };
    EndpointUse { endpoint, last: calls.last, callers: calls.callers.len() as u64 }
}

/// The cells of a group. A group that grants everything has one wherever there are endpoints.
fn cells_of(org: &OrgState, group: &Group) -> BTreeMap<CellKey, Grant> {
    let keyed = |grant: Grant| ((grant.resource.clone(), grant.class), grant);
    if !group.wildcard {
        return group.grants.iter().cloned().map(keyed).collect();
    }

    let whole = |it: &Endpoint| Some(Grant::whole(it.resource.clone()?, it.class, Levels::all()));
    org.endpoints.values().filter_map(|endpoint| whole(endpoint)).map(keyed).collect()
}

fn without_levels(grant: &Grant) -> Grant {
    Grant::whole(grant.resource.clone(), grant.class, Levels::empty())
}

impl Comparison<'_> {
    fn cell(
        self,
        org: &OrgState,
        present: &Grant,
        suggested: &Grant,
        mut calls: Vec<EndpointUse>,
    ) -> SuggestedCell {
        let endpoints = Vec::from_iter(endpoints_of(org, &present.resource, present.class));
        let exceeds = |one: &Grant, other: &Grant| {
            endpoints.iter().any(|endpoint| permits(one, endpoint) && !permits(other, endpoint))
        };

        let change = if suggested.levels.is_empty() {
            CellChange::Removed
        } else if exceeds(suggested, present) {
            CellChange::Widened
        } else if exceeds(present, suggested) {
            CellChange::Narrowed
        } else {
            CellChange::Kept
        };

        calls.sort_by_key(|calls| Reverse(calls.last));
        SuggestedCell {
            resource: present.resource.clone(),
            class: present.class,
            present: self.value(present, &endpoints),
            suggested: self.value(suggested, &endpoints),
            change,
            calls,
        }
    }

    /// A grant as the matrix shows it.
    fn value(self, grant: &Grant, endpoints: &[&Endpoint]) -> CellValue {
        if grant.levels.is_empty() {
            return CellValue::default();
        }

        let limited = grant.narrow.is_some();
        let count = endpoints.iter().filter(|endpoint| grant.admits(&endpoint.id)).count();
        let fraction = Fraction { count, of: endpoints.len() };
        CellValue {
            access: Access::Levels(grant.levels),
            endpoints: (limited && self.sees_catalogue).then_some(fraction),
            limited,
            ..CellValue::default()
        }
    }
}

fn permits(grant: &Grant, endpoint: &Endpoint) -> bool {
    grant.levels.intersects(endpoint.needed()) && grant.admits(&endpoint.id)
}
