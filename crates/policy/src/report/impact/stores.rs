//! Finds stores and tills whose calls get other decisions, by classes rather than one by one.
//!
//! A class has all stores and tills that change from the same (group, observing) pair to the same
//! other one. All members of a class gain and lose the same calls. So a new default for a million
//! stores is one class, and needs one comparison of two groups.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::limits::EXAMPLES_MAX;
use crate::model::access::{Class, Levels};
use crate::model::ids::*;
use crate::model::object::Group;
use crate::model::state::{ClassKey, OrgState};
use crate::report::entitlements::group_grants;

use super::calls::Call;
use super::{ImpactRow, Omitted, Side};

/// The state of a store or a till: the group in force and whether it only observes. `None` if the
/// store is closed or has no group.
type Allocation = ClassKey;

/// The stores and tills that change from one allocation to another.
#[derive(Default)]
struct Population<'a> {
    stores: u64,
    tills: u64,
    examples: BTreeSet<StoreCode>,
    /// Classes that belong to them as a whole, each of open or of closed stores.
    classes: Vec<(&'a ClassKey, bool)>,
}

/// The rows of an org.
pub fn rows(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    named: &BTreeSet<StoreCode>,
    omitted: &mut Omitted,
) -> Vec<ImpactRow> {
    let (old, new) = (before.org, after.org);
    // Stores that the changes name are examined one by one, all others by class.
    let mut rest = old.members.clone();
    let mut moves: BTreeMap<(bool, Allocation, Allocation), Population<'_>> = BTreeMap::new();
    for code in named {
        if let Some((class, members)) = old.contribution(code) {
            rest.entry(class).or_default().take(members);
        }
    }
    let ending = old.overrides.keys().chain(new.overrides.keys());
    for code in named.iter().chain(ending).collect::<BTreeSet<_>>() {
        // Break-glass ends by itself, so the allocation after its end is compared too.
        let ends = [old, new]
            .into_iter()
            .filter_map(|org| org.overrides.get(code))
            .map(|running| running.until);
        let later = ends.filter(|end| *end > before.state.clock.max(after.state.clock));
        let moments: BTreeSet<Tick> = later.chain([Tick(0)]).collect();
        let tills: BTreeSet<&TillCode> =
            old.tills_of(code).chain(new.tills_of(code)).map(|till| &till.code).collect();
        for till in tills.into_iter().map(Some).chain([None]) {
            let mut told = BTreeSet::new();
            for moment in &moments {
                let way = (
                    allocation_at(old, code, till, *moment),
                    allocation_at(new, code, till, *moment),
                );
                let now = *moment == Tick(0);
                if !told.insert(way.clone()) || (now && !named.contains(code)) {
                    continue;
                }
                let population = moves.entry((!now, way.0, way.1)).or_default();
                *(if till.is_some() { &mut population.tills } else { &mut population.stores }) += 1;
                population.examples.insert(code.clone());
            }
        }
    }
    for (class, members) in &rest {
        let stands = |org: &OrgState| class.clone().or_else(|| default_allocation(org));
        let closed = (members.stores - members.stores_active, members.tills - members.tills_live);
        for (key, (stores, tills), open) in [
            ((false, stands(old), stands(new)), (members.stores_active, members.tills_live), true),
            ((false, None, None), closed, false),
        ] {
            if stores + tills > 0 {
                let population = moves.entry(key).or_default();
                population.stores += stores;
                population.tills += tills;
                population.classes.push((class, open));
            }
        }
    }
    moves
        .into_iter()
        .filter_map(|((later, from, to), population)| {
            row(before, after, calls, (later, &from, &to), population, named, omitted)
        })
        .collect()
}

/// The allocation of a store, or of a till of it, at a moment.
fn allocation_at(
    org: &OrgState,
    code: &StoreCode,
    till: Option<&TillCode>,
    at: Tick,
) -> Allocation {
    let store = org.stores.get(code).filter(|store| org.is_open(store))?;
    if let Some(till) = till {
        org.tills.get(&(code.clone(), till.clone())).filter(|till| till.active)?;
    }
    let ended = org.overrides.get(code).is_some_and(|running| running.until <= at);
    let (group, observe) = if ended {
        org.group_after_break_glass(store)
    } else {
        (store.group.clone(), store.observe)
    };
    group.map(|group| (group, observe)).or_else(|| default_allocation(org))
}

fn default_allocation(org: &OrgState) -> Allocation {
    org.org.default_group.clone().map(|group| (group, org.org.default_observe))
}

fn row(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    (later, from, to): (bool, &Allocation, &Allocation),
    population: Population<'_>,
    named: &BTreeSet<StoreCode>,
    omitted: &mut Omitted,
) -> Option<ImpactRow> {
    let (old, new) = (Access::new(before.org, from), Access::new(after.org, to));
    let same_catalogue = Arc::ptr_eq(&before.state.platform, &after.state.platform)
        && before.org.endpoints.ptr_eq(&after.org.endpoints)
        && before.org.resources.ptr_eq(&after.org.resources);
    if same_catalogue && old.is_same(&new) {
        return None;
    }
    let permitted = calls
        .iter()
        .map(|call| (call.id, old.permits(call.before.as_ref()), new.permits(call.after.as_ref())));
    let (mut gained, mut lost): (Vec<EndpointId>, Vec<EndpointId>) = (Vec::new(), Vec::new());
    permitted.for_each(|(id, was, is)| match (was, is) {
        (false, true) => gained.push(id.clone()),
        (true, false) => lost.push(id.clone()),
        (true, true) | (false, false) => {}
    });
    if gained.is_empty() && lost.is_empty() {
        return None;
    }
    let mut examples = omitted.examples(&population.examples);
    for (class, open) in population.classes {
        let org = after.org;
        let of_class = |store: &StoreCode| {
            let store = org.stores.get(store).filter(|store| org.is_open(store) == open);
            store.is_some_and(|store| {
                store.group.clone().map(|group| (group, store.observe)) == *class
            })
        };
        let stores: Box<dyn Iterator<Item = &StoreCode>> = match class {
            Some((group, _)) => Box::new(org.allocated.get(group).into_iter().flatten()),
            None => Box::new(org.stores.keys()),
        };
        let room = EXAMPLES_MAX - examples.len();
        examples.extend(
            stores.filter(|code| !named.contains(*code) && of_class(code)).take(room).cloned(),
        );
    }
    // What a group permits while it observes doesn't depend on its cells.
    let observes = old.observes || new.observes;
    let (cells_gained, cells_lost) = if observes {
        Default::default()
    } else {
        cells(before.org, after.org, old.group, new.group)
    };
    Some(ImpactRow {
        from: old.name(),
        to: new.name(),
        stores: population.stores,
        tills: population.tills,
        examples,
        cells_gained,
        cells_lost,
        endpoints_gained: gained.len() as u64,
        endpoints_lost: lost.len() as u64,
        gained_examples: omitted.examples(&gained),
        lost_examples: omitted.examples(&lost),
        later,
        org: after.code.cloned(),
    })
}

/// The access that a allocation gives.
struct Access<'a> {
    org: &'a OrgState,
    group: Option<&'a Arc<Group>>,
    observes: bool,
}

impl<'a> Access<'a> {
    fn new(org: &'a OrgState, allocation: &Allocation) -> Self {
        let group =
            allocation.as_ref().and_then(|(id, _)| org.groups.get(id)).filter(|_| org.org.active);
        Self {
            org,
            group,
            observes: group.is_some() && allocation.as_ref().is_some_and(|(_, observes)| *observes),
        }
    }

    fn name(&self) -> Option<Arc<str>> {
        let name = self.group?.name.as_str();
        Some(if self.observes { format!("{name} (observing)").into() } else { name.into() })
    }

    fn is_same(&self, other: &Self) -> bool {
        let grants =
            |access: &Self| access.group.map(|group| (group.wildcard, group.grants.clone()));
        self.org.org.active == other.org.org.active
            && self.observes == other.observes
            && grants(self) == grants(other)
    }

    /// Returns whether a call is permitted. An open endpoint is permitted to everybody, even in
    /// closed stores. A group that observes permits every call that anybody could get permitted.
    fn permits(&self, called: Option<&crate::decide::evaluate::MatchedEndpoint<'_>>) -> bool {
        called.filter(|_| self.org.org.active).is_some_and(|called| {
            let by_group = |group: &Arc<Group>| {
                self.observes
                    || called.mapped(self.org).is_some_and(|endpoint| group_grants(group, endpoint))
            };
            called.routes().is_some_and(|routes| routes.open)
                || (!called.is_unmapped(self.org) && self.group.is_some_and(by_group))
        })
    }
}

type Cells = Vec<(ResourceId, Class, Levels)>;

/// Returns the cells that are gained and lost. Only resources with endpoints count: other cells
/// have no effect.
fn cells(
    old: &OrgState,
    new: &OrgState,
    before: Option<&Arc<Group>>,
    after: Option<&Arc<Group>>,
) -> (Cells, Cells) {
    let levels =
        |org: &OrgState, group: Option<&Arc<Group>>, resource: &ResourceId, class: Class| {
            let mut endpoints = org
                .resource_endpoints
                .get(resource)
                .into_iter()
                .flatten()
                .filter_map(|id| org.endpoints.get(id));
            group
                .filter(|_| endpoints.any(|endpoint| endpoint.class == class))
                .map_or(Levels::empty(), |group| group.levels(resource, class))
        };
    let (mut gained, mut lost) = (Vec::new(), Vec::new());
    for resource in old.resources.keys().chain(new.resources.keys()).collect::<BTreeSet<_>>() {
        for class in Class::ALL {
            let (was, is) =
                (levels(old, before, resource, class), levels(new, after, resource, class));
            gained.push((resource.clone(), class, is - was));
            lost.push((resource.clone(), class, was - is));
        }
    }
    let some =
        |cells: Cells| cells.into_iter().filter(|(_, _, levels)| !levels.is_empty()).collect();
    (some(gained), some(lost))
}
