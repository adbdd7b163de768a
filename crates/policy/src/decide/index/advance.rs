//! Advances the index by changes. Only what a change affects is read again from the state after it.

use std::sync::Arc;

use super::bucket::{Record, Site};
use super::build::put_org;
use super::org::OrgRecord;
use super::people::Touched;
use super::symbols::SymbolTable;
use super::{Index, key};
use crate::model::ids::{GroupId, ObjectId, OrgCode, StoreCode};
use crate::model::object::Store;
use crate::model::place::Place;
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Stored};

impl Index {
    /// Advances the index by changes that led to `state_after`, in their order.
    pub fn apply(&mut self, state_after: &State, changes: &[Delta]) {
        self.written += changes.len() as u64;
        let mut stale: Vec<(OrgCode, Stale)> = Vec::new();
        if changes.iter().any(is_of_platform) {
            self.names =
                Arc::new(SymbolTable::new(&state_after.platform, None, &SymbolTable::default()));
            stale.extend(state_after.orgs.keys().map(|org| (org.clone(), Stale::Whole)));
        }
        let clock = std::mem::replace(&mut self.clock, state_after.clock);
        if clock != state_after.clock {
            stale.extend(
                Touched::by_clock(state_after, clock, state_after.clock)
                    .into_iter()
                    .map(|(org, what)| (org, Stale::People(what))),
            );
        }
        for change in changes {
            stale.extend(Touched::by(change).map(|(org, what)| (org, Stale::People(what))));
            match (&change.after, &change.before) {
                (Some(after), _) => self.put(state_after, after, &mut stale),
                (None, Some(before)) => self.remove(&before.id(), &mut stale),
                (None, None) => {}
            }
        }
        let any_suspended =
            changes.iter().any(|change| gate(&change.before).0 || gate(&change.after).0);
        for change in changes.iter().filter(|change| gate(&change.before) != gate(&change.after)) {
            self.put_stores_below(state_after, change, any_suspended);
        }
        self.refresh(state_after, stale);
    }

    fn put(&mut self, state: &State, object: &Stored, stale: &mut Vec<(OrgCode, Stale)>) {
        match object {
            Stored::Org(org) => {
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
            Stored::Store(store) => self.put_store(state, store),
            Stored::Till(till) => {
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

    /// Updates the stores of a zone or a concept that was suspended, resumed or moved. A move
    /// matters only if a place is suspended now, or was before these changes (`any_suspended`).
    fn put_stores_below(&mut self, state: &State, change: &Delta, any_suspended: bool) {
        let place = match change.after.as_ref().or(change.before.as_ref()) {
            Some(Stored::Zone(zone)) => Place::Zone(zone.code.clone()),
            Some(Stored::Concept(concept)) => Place::Concept(concept.code.clone()),
            _no_gate => return,
        };
        let org = change
            .org()
            .and_then(|org| state.orgs.get(org))
            .filter(|org| any_suspended || org.suspended_places > 0);
        if let Some(org) = org {
            org.stores_in(&place)
                .iter()
                .filter_map(|store| org.stores.get(store))
                .for_each(|store| self.put_store(state, store));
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
        let mut named = Vec::new();
        for of_org in stale.chunk_by(|(left, _), (right, _)| left == right) {
            let Some((code, first)) = of_org.first() else { continue };
            let shared = &self.names;
            let Some((org, record)) = state.orgs.get(code).zip(self.orgs.record_mut(code)) else {
                continue;
            };
            let written = record.written();
            if *first == Stale::Whole {
                named.push((org, record.refresh_all(state, org, shared)));
                self.written += record.written() - written;
                continue;
            }
            let mut touched: Vec<Touched> =
                of_org.iter().filter_map(|(_, what)| what.people().cloned()).collect();
            let renamed = touched.contains(&Touched::Names);
            if touched.contains(&Touched::Trees) {
                record.refresh_trees(org);
            }
            if renamed {
                let old = record.names.clone();
                record.refresh_names(&state.platform, org, shared);
                touched.retain(|what| *what != Touched::Names);
                touched.extend(Touched::by_names([&old, &record.names], state, org));
            }
            // Endpoints that narrowed cells name have cells of their own. A change to either
            // changes the numbers of these cells.
            let mut places = of_org.iter().filter(|(_, what)| what.people().is_none()).peekable();
            let narrowed = places.peek().is_some()
                && (record.is_narrowed()
                    || of_org.iter().any(|(_, what)| what.names_narrowed(org)));
            if *first == Stale::Resources || narrowed {
                record.refresh(&state.platform, org);
            } else {
                if renamed || of_org.iter().any(|(_, what)| *what == Stale::Endpoints) {
                    record.refresh_endpoints(&state.platform, org);
                }
                for (_, what) in places {
                    if let Stale::Group(group) = what {
                        record.refresh_group(org, group);
                    }
                }
            }
            if touched.iter().any(|what| *what != Touched::Trees) {
                named.push((org, record.refresh_people(state, org, &touched)));
            }
            self.written += record.written() - written;
        }
        for (org, stores) in named {
            stores
                .iter()
                .filter_map(|store| org.stores.get(store))
                .for_each(|store| self.put_store(state, store));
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
        let org = self.orgs.get(store.org.as_str())?;
        let number = org.number;
        let group = match &store.group {
            None => None,
            Some(group) => match org.record.known_slot(group) {
                Some(slot) => Some(slot),
                None => Some(self.orgs.record_mut(&store.org)?.slot(group)),
            },
        };
        Some((number, Record { open, group, observes: store.observe, site }))
    }

    /// Returns where a store lies.
    fn site(&mut self, store: &Store, open: bool) -> Option<Site> {
        let known = self.orgs.get(store.org.as_str())?.record.known_site(store, open);
        known.or_else(|| Some(self.orgs.record_mut(&store.org)?.put_site(store, open)))
    }
}

/// Returns what decides whether a zone or a concept closes its stores: its own flag, and the place
/// above it (AG-37).
pub(crate) fn gate(object: &Option<Stored>) -> (bool, Option<Place>) {
    match object {
        Some(Stored::Zone(zone)) => (zone.suspended, zone.parent.clone().map(Place::Zone)),
        Some(Stored::Concept(concept)) => {
            (concept.suspended, concept.parent.clone().map(Place::Concept))
        }
        _no_gate => (false, None),
    }
}

fn is_of_platform(change: &Delta) -> bool {
    let is = |side: &Option<Stored>| matches!(side, Some(Stored::Platform(_)));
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
/// includes `Endpoints` and `Group`.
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
