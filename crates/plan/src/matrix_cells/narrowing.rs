//! Derives an access group's grants from edits of its resource and endpoint rows (AG-6, AG-43).

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::access::{Class, Grant, Levels, Narrow};
use bailiwick_model::ids::{EndpointId, ResourceId};
use bailiwick_model::matrix_cells::{CellEdit, Row};
use bailiwick_model::object::Endpoint;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::OrgState;

/// The resource and class that identify a grant.
type GrantKey = (ResourceId, Class);

/// The edits that concern one grant.
#[derive(Default)]
struct GrantEdit<'a> {
    levels: Option<Levels>,
    removes_narrowing: bool,
    covers_future: Option<bool>,
    /// Endpoints, and whether each is to be permitted.
    endpoints: Vec<(&'a Endpoint, bool)>,
}

/// Returns the grants that change, and the keys of those that lose their narrowing. A grant without
/// levels is to be removed. `stored` is sorted, as in a group.
pub(super) fn edited_grants(
    org: &OrgState,
    stored: &[Grant],
    cells: &[CellEdit],
) -> Result<(Vec<Grant>, Vec<GrantKey>), Rejection> {
    let mut changed = Vec::new();
    let mut widened = Vec::new();
    for ((resource, class), edit) in by_grant(org, cells)? {
        let found = stored.binary_search_by(|it| (&it.resource, it.class).cmp(&(&resource, class)));
        let present = found.ok().and_then(|index| stored.get(index)).cloned();
        let present = present.unwrap_or_else(|| Grant::whole(resource, class, Levels::empty()));

        let grant = edit.apply(org, present.clone());
        if present.narrow.is_some() && grant.narrow.is_none() {
            widened.push((grant.resource.clone(), class));
        }
        if grant != present {
            changed.push(grant);
        }
    }
    Ok((changed, widened))
}

fn by_grant<'a>(
    org: &'a OrgState,
    cells: &[CellEdit],
) -> Result<BTreeMap<GrantKey, GrantEdit<'a>>, Rejection> {
    let mut edits = BTreeMap::<GrantKey, GrantEdit<'a>>::new();
    let mut unmapped = Vec::new();
    for CellEdit { row, value, .. } in cells {
        match row {
            Row::Resource(id, class) => {
                edits.entry((id.clone(), *class)).or_default().levels = Some(value.levels());
            }
            Row::AllEndpoints(id, class) => {
                let edit = edits.entry((id.clone(), *class)).or_default();
                edit.removes_narrowing |= value.is_granted();
            }
            Row::FutureEndpoints(id, class) => {
                let edit = edits.entry((id.clone(), *class)).or_default();
                edit.covers_future = Some(value.is_granted());
            }
            Row::Endpoint(id) => match org.endpoints.get(id).map(|it| (&**it, &it.resource)) {
                Some((endpoint, Some(resource))) => {
                    let edit = edits.entry((resource.clone(), endpoint.class)).or_default();
                    edit.endpoints.push((endpoint, value.is_granted()));
                }
                _ if value.is_granted() => unmapped.push(id),
                // No access group can grant it anyway.
                _ => {}
            },
            _another_matrix => {}
        }
    }

    let message = "these endpoints do not exist, or belong to no resource, so an access group \
                   cannot grant them";
    Rejection::new(RejectionCode::EndpointUnknown, message).if_any(unmapped)?;
    Ok(edits)
}

impl GrantEdit<'_> {
    fn apply(&self, org: &OrgState, mut grant: Grant) -> Grant {
        if self.removes_narrowing {
            grant.narrow = None;
        }

        // A level that is added for some endpoints must reach no others, not even future ones.
        let levels = self.levels.unwrap_or_else(|| self.sufficient_levels(grant.levels));
        if self.levels.is_none() && levels != grant.levels && !self.removes_narrowing {
            grant.narrow = Some(Narrow::Only(permitted_endpoints(org, &grant)));
        }
        grant.levels = levels;

        match (self.covers_future, matches!(grant.narrow, Some(Narrow::Only(_)))) {
            (Some(true), true) => {
                let all = endpoints_of(org, &grant).map(|endpoint| &endpoint.id);
                let excluded = all.filter(|id| !grant.admits(id)).cloned().collect();
                grant.narrow = Some(Narrow::Except(excluded));
            }
            (Some(false), false) => {
                grant.narrow = Some(Narrow::Only(permitted_endpoints(org, &grant)));
            }
            _unchanged => {}
        }
        self.narrow(grant)
    }

    /// Adds the fewest levels that permit the granted endpoints.
    fn sufficient_levels(&self, present: Levels) -> Levels {
        let granted = self.endpoints.iter().filter(|(_, is_granted)| *is_granted);
        let needs = BTreeSet::from_iter(granted.map(|(endpoint, _)| endpoint.needed()));

        // A search accepts either level, and sorts last. Read is the lesser one.
        needs.into_iter().fold(present, |levels, needed| match needed {
            _ if levels.intersects(needed) => levels,
            _ if needed.contains(Levels::R) => levels | Levels::R,
            _ => levels | needed,
        })
    }

    /// Lists or unlists the edited endpoints. An `only` list stays one, so that it still excludes
    /// future endpoints.
    fn narrow(&self, grant: Grant) -> Grant {
        let lists_permitted = matches!(grant.narrow, Some(Narrow::Only(_)));
        let mut listed = BTreeSet::from_iter(grant.narrow.iter().flat_map(Narrow::endpoints));
        for (endpoint, is_granted) in &self.endpoints {
            if !grant.levels.intersects(endpoint.needed()) {
                continue;
            }
            if *is_granted == lists_permitted {
                listed.insert(&endpoint.id);
            } else {
                listed.remove(&endpoint.id);
            }
        }

        let listed = Vec::from_iter(listed.into_iter().cloned());
        match (lists_permitted, listed.is_empty()) {
            (true, true) => Grant { levels: Levels::empty(), narrow: None, ..grant },
            (true, false) => Grant { narrow: Some(Narrow::Only(listed)), ..grant },
            (false, true) => Grant { narrow: None, ..grant },
            (false, false) => Grant { narrow: Some(Narrow::Except(listed)), ..grant },
        }
    }
}

/// The endpoints that a grant permits, and the absent ones that its `only` list names.
fn permitted_endpoints(org: &OrgState, grant: &Grant) -> Vec<EndpointId> {
    let find = |id: &EndpointId| org.endpoints.get(id).filter(|endpoint| endpoint.is_of(grant));
    let has_level = |endpoint: &Endpoint| grant.levels.intersects(endpoint.needed());

    if let Some(Narrow::Only(listed)) = &grant.narrow {
        return listed
            .iter()
            .filter(|id| find(id).is_none_or(|it| has_level(it)))
            .cloned()
            .collect();
    }
    let permitted = endpoints_of(org, grant).filter(|it| grant.admits(&it.id) && has_level(it));
    permitted.map(|endpoint| endpoint.id.clone()).collect()
}

/// The endpoints of a grant's resource and class.
fn endpoints_of<'a>(org: &'a OrgState, grant: &'a Grant) -> impl Iterator<Item = &'a Endpoint> {
    let ids = org.resource_endpoints.get(&grant.resource).into_iter().flatten();
    ids.filter_map(|id| Some(&**org.endpoints.get(id)?)).filter(|endpoint| endpoint.is_of(grant))
}
