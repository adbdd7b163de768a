//! The trees of zones and concepts (AG-37). There are few of these places compared with stores, and
//! the trees are shallow, so ancestors and descendants are computed on demand. A place counts as
//! its own ancestor and descendant.

use std::collections::BTreeSet;

use imbl::{OrdMap, OrdSet};

use crate::ids::{ConceptCode, StoreCode, ZoneCode};
use crate::limits::TREE_LEVELS_MAX;
use crate::object::Store;
use crate::place::Place;
use crate::state::OrgState;

impl OrgState {
    /// Returns a zone and those above it, the nearest first. The limit keeps damaged data with a
    /// cycle from causing an endless loop.
    pub fn zones_above<'a>(
        &'a self,
        zone: Option<&'a ZoneCode>,
    ) -> impl Iterator<Item = &'a ZoneCode> {
        std::iter::successors(zone, |code| self.zones.get(*code)?.parent.as_ref())
            .take(TREE_LEVELS_MAX + 1)
    }

    /// A concept and those above it, the nearest first.
    pub fn concepts_above<'a>(
        &'a self,
        concept: Option<&'a ConceptCode>,
    ) -> impl Iterator<Item = &'a ConceptCode> {
        std::iter::successors(concept, |code| self.concepts.get(*code)?.parent.as_ref())
            .take(TREE_LEVELS_MAX + 1)
    }

    /// Returns the place that closes a store: the store itself if it is suspended, else the nearest
    /// suspended zone or concept above it. `None` means that the store is open.
    pub fn closed_by(&self, store: &Store) -> Option<Place> {
        if !store.active {
            return Some(Place::Store(store.code.clone()));
        }
        self.closed_within(store.zone.as_ref(), store.concept.as_ref())
    }

    /// Returns the nearest suspended place among a zone, a concept and all places above them.
    fn closed_within(
        &self,
        zone: Option<&ZoneCode>,
        concept: Option<&ConceptCode>,
    ) -> Option<Place> {
        if self.suspended_places == 0 {
            return None;
        }
        let zone = self
            .zones_above(zone)
            .find(|code| self.zones.get(*code).is_some_and(|zone| zone.suspended));
        let concept = || {
            self.concepts_above(concept)
                .find(|code| self.concepts.get(*code).is_some_and(|one| one.suspended))
        };
        zone.cloned().map(Place::Zone).or_else(|| concept().cloned().map(Place::Concept))
    }

    /// Like `closed_by`, for any place. `None` also for a place that the org doesn't have.
    pub fn place_closed_by(&self, place: &Place) -> Option<Place> {
        match place {
            Place::Org => None,
            Place::Zone(code) => self.closed_within(Some(code), None),
            Place::Concept(code) => self.closed_within(None, Some(code)),
            Place::Store(code) => self.closed_by(self.stores.get(code)?),
        }
    }

    /// Whether a place is open: it and all above it are active. A store that the org doesn't have
    /// is closed.
    pub fn is_place_open(&self, place: &Place) -> bool {
        let is_gone = matches!(place, Place::Store(code) if !self.stores.contains_key(code));
        !is_gone && self.place_closed_by(place).is_none()
    }

    /// Whether a store is open: it and all above it are active.
    pub fn is_open(&self, store: &Store) -> bool {
        self.closed_by(store).is_none()
    }

    /// Returns the stores in a place, at any depth. For a store, that is the store itself.
    pub fn stores_in(&self, place: &Place) -> BTreeSet<StoreCode> {
        let stores = match place {
            Place::Org => return self.stores.keys().cloned().collect(),
            Place::Zone(zone) => {
                Self::stores_of(&below(zone, &self.zone_parents()), &self.zone_stores)
            }
            Place::Concept(concept) => {
                Self::stores_of(&below(concept, &self.concept_parents()), &self.concept_stores)
            }
            Place::Store(store) => {
                return self
                    .stores
                    .contains_key(store)
                    .then(|| store.clone())
                    .into_iter()
                    .collect();
            }
        };
        stores.into_iter().flatten().cloned().collect()
    }

    /// Returns a zone and all zones below it; empty if the zone doesn't exist.
    pub fn zones_below(&self, zone: &ZoneCode) -> BTreeSet<ZoneCode> {
        if self.zones.contains_key(zone) {
            below(zone, &self.zone_parents())
        } else {
            BTreeSet::new()
        }
    }

    /// Returns a concept and all concepts below it; empty if the concept doesn't exist.
    pub fn concepts_below(&self, concept: &ConceptCode) -> BTreeSet<ConceptCode> {
        if self.concepts.contains_key(concept) {
            below(concept, &self.concept_parents())
        } else {
            BTreeSet::new()
        }
    }

    fn zone_parents(&self) -> Vec<(&ZoneCode, Option<&ZoneCode>)> {
        self.zones.values().map(|zone| (&zone.code, zone.parent.as_ref())).collect()
    }

    fn concept_parents(&self) -> Vec<(&ConceptCode, Option<&ConceptCode>)> {
        self.concepts.values().map(|concept| (&concept.code, concept.parent.as_ref())).collect()
    }

    /// Returns the sets of stores of some places, without empty ones.
    pub fn stores_of<'a, K: Ord + Clone>(
        places: &BTreeSet<K>,
        stores: &'a OrdMap<K, OrdSet<StoreCode>>,
    ) -> Vec<&'a OrdSet<StoreCode>> {
        places.iter().filter_map(|place| stores.get(place)).collect()
    }
}

/// Returns a place and all places below it. Each round finds one more level, and there are at most
/// five.
fn below<K: Ord + Clone>(top: &K, parents: &[(&K, Option<&K>)]) -> BTreeSet<K> {
    let mut found = BTreeSet::from([top.clone()]);
    loop {
        let more: Vec<K> = parents
            .iter()
            .filter(|(code, parent)| {
                !found.contains(*code) && parent.is_some_and(|parent| found.contains(parent))
            })
            .map(|(code, _)| (*code).clone())
            .collect();
        if more.is_empty() {
            return found;
        }
        found.extend(more);
    }
}
