//! Finds stores and tills whose calls get other decisions, by classes rather than one by one.
//!
//! A class has all stores and tills that change from the same (group, observing) pair to the same
//! other one. All members of a class gain and lose the same calls. So a new default for a million
//! stores is one class, and needs one comparison of two groups.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use bailiwick_decide::evaluate::MatchedEndpoint;
use bailiwick_model::access::{Class, Levels};
use bailiwick_model::ids::*;
use bailiwick_model::limits::EXAMPLES_MAX;
use bailiwick_model::object::{Group, Store};
use bailiwick_model::report::impact::{ImpactRow, OPEN_SUFFIX, ResourcePart};
use bailiwick_model::state::{ClassKey, Members, OrgState};

use super::calls::Call;
use super::losses::Fates;
use super::{Omitted, Side};
use crate::cancel;
use crate::entitlements::group_grants;

/// The state of a store or a till: the group in force and whether it only observes. `None` if the
/// store is closed or has no group.
type Allocation = ClassKey;

/// A change from one allocation to another. The order of the fields decides the order in which rows
/// are hashed, and so the digest.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Transition {
    /// Whether it happens only when break-glass ends.
    later: bool,
    from: Allocation,
    to: Allocation,
}

type Transitions<'a> = BTreeMap<Transition, Population<'a>>;

/// The stores and tills that make one transition.
#[derive(Default)]
struct Population<'a> {
    stores: u64,
    tills: u64,
    /// The stores that were examined one by one.
    examples: BTreeSet<StoreCode>,
    /// The classes that were added as a whole: `true` for their open stores, `false` for the
    /// closed.
    classes: Vec<(&'a ClassKey, bool)>,
}

/// Stands for the present among the ends of break-glass. No break-glass has ended at this tick.
const PRESENT: Tick = Tick(0);

/// Returns the rows of an org. The `named` stores, and those with break-glass, are examined one by
/// one, and all others by class.
pub fn rows(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    named: &BTreeSet<StoreCode>,
    omitted: &mut Omitted,
) -> Vec<ImpactRow> {
    let old = before.org;
    let new = after.org;

    // The named stores must not be counted with their classes too.
    let mut classes = old.members.clone();
    for code in named {
        if let Some((class, members)) = old.contribution(code) {
            classes.entry(class).or_default().take(members);
        }
    }

    let mut transitions = Transitions::new();
    for code in single_stores(old, new, named) {
        add_store(&mut transitions, before, after, code, named.contains(code));
    }
    for (class, members) in &classes {
        add_class(&mut transitions, old, new, class, members);
    }

    let mut rows = Vec::new();
    for (transition, population) in &transitions {
        rows.extend(row(before, after, calls, transition, population, named, omitted));
    }
    rows
}

/// Some stores that lose the same calls. A class is enumerated only as far as it is read.
pub type LosingStores<'a> = (Fates, Box<dyn Iterator<Item = &'a StoreCode> + 'a>);

/// Returns the stores that lose any call, themselves or at a till, now or later. Each occurs once,
/// and a closed one again for what it will lack when it reopens.
pub fn losing<'a>(
    before: &Side<'a>,
    after: &Side<'a>,
    calls: &[Call<'_>],
    named: &'a BTreeSet<StoreCode>,
) -> Vec<LosingStores<'a>> {
    let old = before.org;
    let new = after.org;
    let singles = Rc::new(single_stores(old, new, named));

    let mut alike: BTreeMap<BTreeSet<Transition>, Vec<&StoreCode>> = BTreeMap::new();
    for &code in singles.iter().filter(|code| old.stores.contains_key(**code)) {
        cancel::checkpoint();
        let transitions = transitions_of(before, after, code).into_iter().map(|(_, it)| it);
        alike.entry(transitions.collect()).or_default().push(code);
    }

    let mut losing: Vec<LosingStores<'a>> = Vec::new();
    for (transitions, stores) in alike {
        losing.push((fates(before, after, calls, &transitions), Box::new(stores.into_iter())));
    }

    let mut of_classes = Transitions::new();
    for (class, members) in &old.members {
        add_class(&mut of_classes, old, new, class, members);
    }
    for (transition, Population { classes, .. }) in of_classes {
        let singles = singles.clone();
        let stores = classes
            .into_iter()
            .flat_map(move |(class, is_open)| stores_of_class(old, class, is_open))
            .filter(move |code| !singles.contains(code));
        losing.push((fates(before, after, calls, [&transition]), Box::new(stores)));
    }

    for (transition, stores) in reopenings(old, new, &singles) {
        let fates = fates(before, after, calls, [&transition]).deferred();
        losing.push((fates, Box::new(stores.into_iter())));
    }

    losing.retain(|(fates, _)| fates.has_loss());
    losing
}

/// Returns the closed stores by the transitions that they would make if they were open.
fn reopenings<'a>(
    old: &'a OrgState,
    new: &OrgState,
    singles: &BTreeSet<&'a StoreCode>,
) -> BTreeMap<Transition, Vec<&'a StoreCode>> {
    let classes = old.members.iter().filter(|(_, members)| members.stores > members.stores_active);
    let of_classes = classes.flat_map(|(class, _)| stores_of_class(old, class, false));
    let candidates: BTreeSet<&StoreCode> = of_classes.chain(singles.iter().copied()).collect();

    let mut alike: BTreeMap<Transition, Vec<&StoreCode>> = BTreeMap::new();
    for code in candidates {
        cancel::checkpoint();
        if let Some((was, is)) = old.stores.get(code).zip(new.stores.get(code))
            && !old.is_open(was)
        {
            let from = lasting_allocation(old, was);
            let to = lasting_allocation(new, is);
            alike.entry(Transition { later: true, from, to }).or_default().push(code);
        }
    }
    alike
}

/// What becomes of the calls of a store whose members make these transitions.
fn fates<'t>(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    transitions: impl IntoIterator<Item = &'t Transition>,
) -> Fates {
    let mut fates = Fates::default();
    for transition in transitions {
        let old = Access::new(before.org, &transition.from);
        let new = Access::new(after.org, &transition.to);
        for call in calls {
            let is_kept = new.permits(call.after.as_ref());
            fates.add(call, old.permits(call.before.as_ref()) && !is_kept, is_kept);
        }
    }
    fates
}

/// The stores that are examined one by one: the named ones, and those with break-glass.
fn single_stores<'a>(
    old: &'a OrgState,
    new: &'a OrgState,
    named: &'a BTreeSet<StoreCode>,
) -> BTreeSet<&'a StoreCode> {
    named.iter().chain(old.overrides.keys()).chain(new.overrides.keys()).collect()
}

/// Adds the transitions of one store and its tills.
fn add_store(
    transitions: &mut Transitions<'_>,
    before: &Side<'_>,
    after: &Side<'_>,
    code: &StoreCode,
    is_named: bool,
) {
    for (till, transition) in transitions_of(before, after, code) {
        // For the present, a store that is not named is counted with its class.
        if !transition.later && !is_named {
            continue;
        }

        let population = transitions.entry(transition).or_default();
        match till {
            Some(_) => population.tills += 1,
            None => population.stores += 1,
        }
        population.examples.insert(code.clone());
    }
}

/// Returns the transitions of each till of a store, and with `None` those of the store itself, which
/// can send requests too. Break-glass ends by itself, so the allocations after its end are compared
/// as well.
fn transitions_of<'a>(
    before: &Side<'a>,
    after: &Side<'a>,
    code: &StoreCode,
) -> Vec<(Option<&'a TillCode>, Transition)> {
    let old = before.org;
    let new = after.org;

    let clock = before.state.clock.max(after.state.clock);
    let ends = [old, new].into_iter().filter_map(|org| org.overrides.get(code)).map(|it| it.until);
    let moments: BTreeSet<Tick> = ends.filter(|end| *end > clock).chain([PRESENT]).collect();
    let tills: BTreeSet<&TillCode> =
        old.tills_of(code).chain(new.tills_of(code)).map(|till| &till.code).collect();

    let mut transitions = Vec::new();
    for till in tills.into_iter().map(Some).chain([None]) {
        let mut seen = BTreeSet::new();
        for &moment in &moments {
            let from = allocation_at(old, code, till, moment);
            let to = allocation_at(new, code, till, moment);
            if seen.insert((from.clone(), to.clone())) {
                transitions.push((till, Transition { later: moment != PRESENT, from, to }));
            }
        }
    }
    transitions
}

/// Adds the transitions of a class: one for its open stores, and one for its closed stores, which
/// can call only open endpoints.
fn add_class<'a>(
    transitions: &mut Transitions<'a>,
    old: &OrgState,
    new: &OrgState,
    class: &'a ClassKey,
    members: &Members,
) {
    let [from, to] = [old, new].map(|org| class.clone().or_else(|| default_allocation(org)));
    let open = Transition { later: false, from, to };
    let closed = Transition { later: false, from: None, to: None };
    let closed_stores = members.stores - members.stores_active;
    let closed_tills = members.tills - members.tills_live;

    for (transition, stores, tills, is_open) in [
        (open, members.stores_active, members.tills_live, true),
        (closed, closed_stores, closed_tills, false),
    ] {
        if stores + tills > 0 {
            let population = transitions.entry(transition).or_default();
            population.stores += stores;
            population.tills += tills;
            population.classes.push((class, is_open));
        }
    }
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

    if org.overrides.get(code).is_some_and(|running| running.until <= at) {
        return lasting_allocation(org, store);
    }
    store.group.clone().map(|group| (group, store.observe)).or_else(|| default_allocation(org))
}

/// The allocation of a store while it is open, after any break-glass.
fn lasting_allocation(org: &OrgState, store: &Store) -> Allocation {
    let (group, observe) = org.group_after_break_glass(store);
    group.map(|group| (group, observe)).or_else(|| default_allocation(org))
}

fn default_allocation(org: &OrgState) -> Allocation {
    org.org.default_group.clone().map(|group| (group, org.org.default_observe))
}

/// Describes what a transition gains and loses; `None` if that is nothing.
fn row(
    before: &Side<'_>,
    after: &Side<'_>,
    calls: &[Call<'_>],
    transition: &Transition,
    population: &Population<'_>,
    named: &BTreeSet<StoreCode>,
    omitted: &mut Omitted,
) -> Option<ImpactRow> {
    let old = Access::new(before.org, &transition.from);
    let new = Access::new(after.org, &transition.to);
    if shares_catalogue(before, after) && old.is_same(&new) {
        return None;
    }

    let (gained, lost) = changed_calls(calls, &old, &new);
    if gained.is_empty() && lost.is_empty() {
        return None;
    }

    let mut examples = omitted.examples(&population.examples);
    for &(class, is_open) in &population.classes {
        let stores = stores_of_class(after.org, class, is_open);
        let room = EXAMPLES_MAX - examples.len();
        examples.extend(stores.filter(|code| !named.contains(*code)).take(room).cloned());
    }

    // What a group permits while it observes doesn't depend on its cells.
    let (cells_gained, cells_lost): (Cells, Cells) =
        if old.observes || new.observes { Default::default() } else { changed_cells(&old, &new) };

    Some(ImpactRow {
        parts_gained: parts(after.org, gained.iter().map(|it| (it.id, it.after)), &cells_gained),
        parts_lost: parts(before.org, lost.iter().map(|it| (it.id, it.before)), &cells_lost),
        from: old.name(),
        to: new.name(),
        stores: population.stores,
        tills: population.tills,
        examples,
        cells_gained,
        cells_lost,
        endpoints_gained: gained.len() as u64,
        endpoints_lost: lost.len() as u64,
        gained_examples: omitted.examples(gained.iter().map(|call| call.id)),
        lost_examples: omitted.examples(lost.iter().map(|call| call.id)),
        later: transition.later,
        org: after.code.cloned(),
    })
}

/// Whether the endpoints and resources are known to be unchanged, because both sides share them.
fn shares_catalogue(before: &Side<'_>, after: &Side<'_>) -> bool {
    Arc::ptr_eq(&before.state.platform, &after.state.platform)
        && before.org.endpoints.ptr_eq(&after.org.endpoints)
        && before.org.resources.ptr_eq(&after.org.resources)
}

/// Returns the calls that are gained, and those that are lost.
fn changed_calls<'c, 'a>(
    calls: &'c [Call<'a>],
    old: &Access<'_>,
    new: &Access<'_>,
) -> (Vec<&'c Call<'a>>, Vec<&'c Call<'a>>) {
    let mut gained = Vec::new();
    let mut lost = Vec::new();
    for call in calls {
        match (old.permits(call.before.as_ref()), new.permits(call.after.as_ref())) {
            (false, true) => gained.push(call),
            (true, false) => lost.push(call),
            (true, true) | (false, false) => {}
        }
    }
    (gained, lost)
}

/// Groups the gained or lost endpoints by resource, without those that `cells` account for. Each
/// comes with the ID under which it is reported.
fn parts<'a>(
    org: &OrgState,
    endpoints: impl Iterator<Item = (&'a EndpointId, Option<MatchedEndpoint<'a>>)>,
    cells: &Cells,
) -> Vec<ResourcePart> {
    let whole =
        BTreeMap::from_iter(cells.iter().map(|(id, class, levels)| ((id, *class), *levels)));

    let mut by_resource: BTreeMap<_, Vec<&EndpointId>> = BTreeMap::new();
    for (id, called) in endpoints {
        let mapped = called.and_then(|called| called.mapped(org));
        let is_in_cell = mapped.is_some_and(|(endpoint, resource)| {
            whole
                .get(&(resource, endpoint.class))
                .is_some_and(|it| it.intersects(endpoint.needed()))
        });
        if !is_in_cell {
            let resource = mapped.map(|(endpoint, resource)| (resource.clone(), endpoint.class));
            by_resource.entry(resource).or_default().push(id);
        }
    }

    let mut parts = Vec::new();
    for (resource, ids) in by_resource {
        let examples = ids.iter().take(EXAMPLES_MAX).copied().cloned().collect();
        parts.push(ResourcePart { resource, endpoints: ids.len() as u64, examples });
    }
    parts
}

/// Returns either the open or the closed stores of a class.
fn stores_of_class<'a>(
    org: &'a OrgState,
    class: &'a ClassKey,
    is_open: bool,
) -> impl Iterator<Item = &'a StoreCode> {
    let candidates: Box<dyn Iterator<Item = &StoreCode>> = match class {
        Some((group, _)) => Box::new(org.allocated.get(group).into_iter().flatten()),
        None => Box::new(org.stores.keys()),
    };
    candidates.filter(move |code| {
        org.stores.get(*code).is_some_and(|store| {
            org.is_open(store) == is_open
                && store.group.clone().map(|group| (group, store.observe)) == *class
        })
    })
}

/// The access that an allocation gives.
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
        Some(if self.observes { format!("{name}{OPEN_SUFFIX}").into() } else { name.into() })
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
    fn permits(&self, called: Option<&MatchedEndpoint<'_>>) -> bool {
        let Some(called) = called.filter(|_| self.org.org.active) else { return false };
        if called.routes().is_some_and(|routes| routes.open) {
            return true;
        }

        let Some(group) = self.group else { return false };
        if called.is_unmapped(self.org) {
            return false;
        }
        self.observes
            || called.mapped(self.org).is_some_and(|endpoint| group_grants(group, endpoint))
    }

    /// Returns the levels of a cell. A cell without endpoints has no effect, and counts as empty.
    fn levels(&self, resource: &ResourceId, class: Class) -> Levels {
        let Some(group) = self.group else { return Levels::empty() };

        let ids = self.org.resource_endpoints.get(resource).into_iter().flatten();
        let mut endpoints = ids.filter_map(|id| self.org.endpoints.get(id));
        let has_endpoints = endpoints.any(|endpoint| endpoint.class == class);
        if has_endpoints { group.levels(resource, class) } else { Levels::empty() }
    }
}

type Cells = Vec<(ResourceId, Class, Levels)>;

/// Returns the cells that are gained, and those that are lost.
fn changed_cells(old: &Access<'_>, new: &Access<'_>) -> (Cells, Cells) {
    let resources = BTreeSet::from_iter(old.org.resources.keys().chain(new.org.resources.keys()));

    let mut gained = Cells::new();
    let mut lost = Cells::new();
    for resource in resources {
        for class in Class::ALL {
            let had = old.levels(resource, class);
            let has = new.levels(resource, class);
            gained.push((resource.clone(), class, has - had));
            lost.push((resource.clone(), class, had - has));
        }
    }

    gained.retain(|(_, _, levels)| !levels.is_empty());
    lost.retain(|(_, _, levels)| !levels.is_empty());
    (gained, lost)
}
