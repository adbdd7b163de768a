//! Finds the stores that are open at other times after a change: because hours are edited, or
//! because a store moves or gets another time zone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::hours::opens_beyond;
use bailiwick_model::ids::StoreCode;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

use super::Side;
use super::covering::places_covering;
use super::moves::Moves;
use crate::cancel;

/// The stores whose opening hours change, with the places that cover them. It is empty unless rules
/// read the hours both before and after the change.
#[derive(Default)]
pub struct ChangedHours {
    /// Where a store is no longer open at some time.
    pub removed: BTreeSet<Place>,
    /// Where a store is open at a time at which it was not.
    pub added: BTreeSet<Place>,
}

impl ChangedHours {
    pub fn new(before: &Side<'_>, after: &Side<'_>, changes: &[&Delta], moves: &Moves) -> Self {
        let reads_hours = |org: &OrgState| org.rules.iter().any(|rule| rule.terms.reads_hours());
        if !reads_hours(before.org) || !reads_hours(after.org) {
            return Self::default();
        }

        let stores = candidate_stores(after.org, changes, moves);
        Self {
            removed: open_longer(before, after, &stores),
            added: open_longer(after, before, &stores),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.removed.is_empty() && self.added.is_empty()
    }
}

fn candidate_stores(org: &OrgState, changes: &[&Delta], moves: &Moves) -> BTreeSet<StoreCode> {
    let mut stores = BTreeSet::from_iter(moves.stores().cloned());
    let mut edited = BTreeSet::new();
    for change in changes {
        match change.object() {
            Some(Object::Hours(hours)) => _ = edited.insert(&hours.place),
            Some(Object::Store(store)) => _ = stores.insert(store.code.clone()),
            _other => {}
        }
    }

    stores.extend(edited.into_iter().flat_map(|place| org.stores_in(place)));
    stores
}

/// The stores that are open on one side at a time at which they are closed on the other, and the
/// places that cover them.
fn open_longer(own: &Side<'_>, other: &Side<'_>, stores: &BTreeSet<StoreCode>) -> BTreeSet<Place> {
    let now = own.state.tick.min(other.state.tick);

    // Most stores inherit the same entries, which are then compared once.
    let mut compared = BTreeMap::new();
    let mut places = BTreeSet::new();
    for code in stores {
        cancel::checkpoint();
        let store = Place::Store(code.clone());
        let Some(time_zone) = own.org.time_zone(code.as_str()) else { continue };
        // A store that is created, removed, suspended or resumed is reported as a place instead.
        if !own.org.is_place_open(&store) || !other.org.is_place_open(&store) {
            continue;
        }

        // In another time zone, the same hours are other moments.
        let is_comparable = other.org.time_zone(code.as_str()) == Some(time_zone);
        let hours = own.org.effective_hours(&store);
        let others = if is_comparable { other.org.effective_hours(&store) } else { Vec::new() };

        let key = [&hours, &others].map(|all| Vec::from_iter(all.iter().copied().map(Arc::as_ptr)));
        if *compared.entry(key).or_insert_with(|| opens_beyond(&hours, &others, now)) {
            places.extend(places_covering(own.org, &store));
        }
    }
    places
}
