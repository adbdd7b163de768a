//! Advances the index by changes. Only what a change affects is read again from the state after it.

use std::sync::Arc;

use bailiwick_model::ids::{GroupId, ObjectId, OrgCode, StoreCode};
use bailiwick_model::object::{Delta, Object, Store};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use super::bucket::{Record, Site};
use super::build::put_org;
use super::org::OrgRecord;
use super::people::Touched;
use super::symbols::SymbolTable;
use super::{Index, key};

impl Index {
    /// Advances the index by changes that led to `state_after`, in their order.
    pub fn apply(&mut self, state_after: &State, changes: &[Delta]) {
        self.written += changes.len() as u64;
        let mut stale: Vec<(OrgCode, Stale)> = Vec::new();

        // Every org's record contains numbers from the platform's catalogue.
        if changes.iter().any(is_of_platform) {
            self.names =
                Arc::new(SymbolTable::new(&state_after.platform, None, &SymbolTable::default()));
            stale.extend(state_after.orgs.keys().map(|org| (org.clone(), Stale::Whole)));
        }

        // Time limits begin and end without any change to their objects.
        let clock_before = std::mem::replace(&mut self.clock, state_after.clock);
        if clock_before != state_after.clock {
            let touched = Touched::by_clock(state_after, clock_before, state_after.clock);
            stale.extend(touched.into_iter().map(|(org, what)| (org, Stale::People(what))));
        }

        // Orgs, stores and tills are updated at once. Everything else is only noted as stale.
        for change in changes {
            stale.extend(Touched::by(change).map(|(org, what)| (org, Stale::People(what))));
            match (&change.after, &change.before) {
                (Some(after), _) => self.put(state_after, after, &mut stale),
                (None, Some(before)) => self.remove(&before.id(), &mut stale),
                (None, None) => {}
            }
        }

        // A store's entry says whether all zones and concepts above it are active.
        let any_suspended =
            changes.iter().any(|change| gate(&change.before).0 || gate(&change.after).0);
        for change in changes.iter().filter(|change| gate(&change.before) != gate(&change.after)) {
            self.put_stores_below(state_after, change, any_suspended);
        }

        self.refresh(state_after, stale);
    }

    fn put(&mut self, state: &State, object: &Object, stale: &mut Vec<(OrgCode, Stale)>) {
        match object {
            Object::Org(org) => {
                if self.orgs.get(org.org.as_str()).is_none() {
                    self.orgs.add(
                        &org.org,
                        self.next_org,
                        OrgRecord::empty(self.names.clone(), self.seed),
                    );
                    self.next_org += 1;
                    stale.push((org.org.clone(), Stale::Whole));
                }
                if let Some(record) = self.orgs.record_mut(&org.org) {
                    put_org(record, org);
                }
            }
            Object::Store(store) => self.put_store(state, store),
            Object::Till(till) => {
                if let Some(number) = self.number(&till.org) {
                    self.subjects.put_till(key(number, &till.store), &till.code, Some(till.active));
                }
            }
            other => stale.extend(stale_by(&other.id())),
        }
    }

    fn put_store(&mut self, state: &State, store: &Store) {
        let open = state.orgs.get(&store.org).is_some_and(|org| org.is_open(store));
        if let Some((number, record)) = self.store_record(store, open) {
            self.subjects.put_record(key(number, &store.code), Some(record));
        }
    }

    fn put_stores<'a>(
        &mut self,
        state: &State,
        org: &OrgState,
        codes: impl IntoIterator<Item = &'a StoreCode>,
    ) {
        for store in codes.into_iter().filter_map(|code| org.stores.get(code)) {
            self.put_store(state, store);
        }
    }

    /// Updates the stores of a zone or a concept that was suspended, resumed or moved. A move
    /// matters only if a place is suspended now, or was before these changes (`any_suspended`).
    fn put_stores_below(&mut self, state: &State, change: &Delta, any_suspended: bool) {
        let place = match change.after.as_ref().or(change.before.as_ref()) {
            Some(Object::Zone(zone)) => Place::Zone(zone.code.clone()),
            Some(Object::Concept(concept)) => Place::Concept(concept.code.clone()),
            _no_gate => return,
        };

        let org = change
            .org()
            .and_then(|org| state.orgs.get(org))
            .filter(|org| any_suspended || org.suspended_places > 0);
        if let Some(org) = org {
            self.put_stores(state, org, &org.stores_in(&place));
        }
    }

    fn remove(&mut self, id: &ObjectId, stale: &mut Vec<(OrgCode, Stale)>) {
        match id {
            ObjectId::Org(org) => self.remove_org(org, stale),
            ObjectId::Store(org, store) => {
                if let Some(number) = self.number(org) {
                    self.subjects.put_record(key(number, store), None);
                    self.forget_site(org, store);
                }
            }
            ObjectId::Till(org, store, till) => {
                if let Some(number) = self.number(org) {
                    self.subjects.put_till(key(number, store), till, None);
                }
            }
            other => stale.extend(stale_by(other)),
        }
    }

    /// Reads everything stale again, once for each item however many changes affected it.
    fn refresh(&mut self, state: &State, mut stale: Vec<(OrgCode, Stale)>) {
        stale.sort_unstable();
        stale.dedup();

        let mut newly_named = Vec::new();
        for of_org in stale.chunk_by(|(left, _), (right, _)| left == right) {
            let Some((code, widest)) = of_org.first() else { continue };
            let Some((org, record)) = state.orgs.get(code).zip(self.orgs.record_mut(code)) else {
                continue;
            };

            let written_before = record.written();
            let stores = if *widest == Stale::Whole {
                record.refresh_all(state, org, &self.names)
            } else {
                refresh_parts(record, state, org, &self.names, of_org)
            };
            self.written += record.written() - written_before;
            if !stores.is_empty() {
                newly_named.push((org, stores));
            }
        }

        // A store that an assignment names for the first time needs its new number in its entry.
        for (org, stores) in newly_named {
            self.put_stores(state, org, &stores);
        }
    }

    fn forget_site(&mut self, org: &OrgCode, store: &StoreCode) {
        let named = self
            .orgs
            .get(org.as_str())
            .is_some_and(|org| org.record.people.stores.number(store.as_str()).is_some());
        if named && let Some(record) = self.orgs.record_mut(org) {
            record.forget_site(store);
        }
    }

    fn number(&self, org: &OrgCode) -> Option<u32> {
        self.orgs.get(org.as_str()).map(|org| org.number)
    }

    fn remove_org(&mut self, code: &OrgCode, stale: &mut Vec<(OrgCode, Stale)>) {
        let Some(number) = self.number(code) else { return };
        self.orgs.remove(code);
        self.subjects.purge(number);
        stale.retain(|(of, _)| of != code);
    }

    /// Returns the number of a store's org, and the store's record for the index.
    fn store_record(&mut self, store: &Store, open: bool) -> Option<(u32, Record)> {
        if store.observe {
            self.orgs.record_mut(&store.org)?.note_observing();
        }
        let site = self.site(store, open)?;
        let group = store.group.as_ref().and_then(|group| self.slot(&store.org, group));
        let trial = store.trial.as_ref().and_then(|group| self.slot(&store.org, group));

        let record = Record { open, group, observes: store.observe, trial, site };
        Some((self.number(&store.org)?, record))
    }

    /// Returns the slot of a group. The org's record is copied only if the group has none yet.
    fn slot(&mut self, org: &OrgCode, group: &GroupId) -> Option<u32> {
        let known = self.orgs.get(org.as_str())?.record.known_slot(group);
        known.or_else(|| Some(self.orgs.record_mut(org)?.slot(group)))
    }

    /// Returns where a store lies.
    fn site(&mut self, store: &Store, open: bool) -> Option<Site> {
        let known = self.orgs.get(store.org.as_str())?.record.known_site(store, open);
        known.or_else(|| Some(self.orgs.record_mut(&store.org)?.put_site(store, open)))
    }
}

/// Reads the stale parts of an org's record again. `shared` are the platform's symbols. Returns the
/// stores that assignments name for the first time.
fn refresh_parts(
    record: &mut OrgRecord,
    state: &State,
    org: &OrgState,
    shared: &Arc<SymbolTable>,
    stale: &[(OrgCode, Stale)],
) -> Vec<StoreCode> {
    let parts = || stale.iter().map(|(_, part)| part);
    let mut touched: Vec<Touched> = parts().filter_map(Stale::people).cloned().collect();

    if touched.contains(&Touched::Trees) {
        record.refresh_trees(org);
    }

    // New symbols affect only those whose keys differ between the two tables.
    let has_new_names = touched.contains(&Touched::Names);
    if has_new_names {
        let old = record.names.clone();
        record.refresh_names(&state.platform, org, shared);
        touched.retain(|what| *what != Touched::Names);
        touched.extend(Touched::by_names([&old, &record.names], state, org));
    }

    // Endpoints that narrowed cells name have cells of their own. A change to either changes the
    // numbers of these cells.
    let renumbers_narrowed = parts().any(|part| part.people().is_none())
        && (record.is_narrowed() || parts().any(|part| part.names_narrowed(org)));
    if parts().next() == Some(&Stale::Resources) || renumbers_narrowed {
        record.refresh(&state.platform, org);
    } else {
        if has_new_names || parts().any(|part| *part == Stale::Endpoints) {
            record.refresh_endpoints(&state.platform, org);
        }
        for part in parts() {
            if let Stale::Group(group) = part {
                record.refresh_group(org, group);
            }
        }
    }

    if touched.iter().all(|what| *what == Touched::Trees) {
        return Vec::new();
    }
    record.refresh_people(state, org, &touched)
}

/// Returns what decides whether a zone or a concept closes its stores: its own flag, and the place
/// above it (AG-37).
pub fn gate(object: &Option<Object>) -> (bool, Option<Place>) {
    match object {
        Some(Object::Zone(zone)) => (zone.suspended, zone.parent.clone().map(Place::Zone)),
        Some(Object::Concept(concept)) => {
            (concept.suspended, concept.parent.clone().map(Place::Concept))
        }
        _no_gate => (false, None),
    }
}

fn is_of_platform(change: &Delta) -> bool {
    let is = |side: &Option<Object>| matches!(side, Some(Object::Platform(_)));
    is(&change.before) || is(&change.after)
}

/// Returns what a changed object makes stale for decisions about stores and tills. Orgs, stores and
/// tills are updated directly, and the stores of zones and concepts after all changes. For users
/// and applications see `Touched`.
fn stale_by(id: &ObjectId) -> Option<(OrgCode, Stale)> {
    match id {
        ObjectId::Resource(org, _) => Some((org.clone(), Stale::Resources)),
        ObjectId::Endpoint(org, _) => Some((org.clone(), Stale::Endpoints)),
        ObjectId::Group(org, group) => Some((org.clone(), Stale::Group(group.clone()))),
        ObjectId::Org(_) | ObjectId::Store(..) | ObjectId::Till(..) => None,
        ObjectId::Cluster
        | ObjectId::Zone(..)
        | ObjectId::Concept(..)
        | ObjectId::User(..)
        | ObjectId::Credential(_)
        | ObjectId::Retired(..)
        | ObjectId::Scope(..)
        | ObjectId::Entity(..)
        | ObjectId::Control(..)
        | ObjectId::UserGroup(..)
        | ObjectId::Set(..)
        | ObjectId::Role(..)
        | ObjectId::Application(..)
        | ObjectId::Override(..)
        | ObjectId::Settings(_)
        | ObjectId::Platform
        | ObjectId::Clock
        | ObjectId::Proposal(..) => None,
    }
}

/// Part of an org's record that must be read again. `Whole` includes all others; `Resources`
/// includes `Endpoints` and `Group`. So the widest part sorts first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Stale {
    /// Everything except stores and tills.
    Whole,
    /// Resources, and so the cells of every group and of every endpoint.
    Resources,
    Endpoints,
    Group(GroupId),
    /// Users and applications, or objects that they refer to.
    People(Touched),
}

impl Stale {
    fn people(&self) -> Option<&Touched> {
        match self {
            Self::People(touched) => Some(touched),
            Self::Whole | Self::Resources | Self::Endpoints | Self::Group(_) => None,
        }
    }

    fn names_narrowed(&self, org: &OrgState) -> bool {
        match self {
            Self::Whole | Self::Resources | Self::Endpoints | Self::People(_) => false,
            Self::Group(group) => org.groups.get(group).is_some_and(|group| group.is_narrowed()),
        }
    }
}
