//! Finds what covers a place or an entitlement by walking up the trees, so that long lists are
//! never compared pair by pair.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::place::Place;
use bailiwick_model::report::entitlements::Entitlement;
use bailiwick_model::state::OrgState;

/// Returns every place that [covers](Place::covers) a place, including itself and the org.
pub fn places_covering(org: &OrgState, place: &Place) -> BTreeSet<Place> {
    let (zone, concept) = match place {
        Place::Org => (None, None),
        Place::Zone(code) => (Some(code), None),
        Place::Concept(code) => (None, Some(code)),
        Place::Store(code) => match org.stores.get(code) {
            Some(store) => (store.zone.as_ref(), store.concept.as_ref()),
            None => (None, None),
        },
    };

    let mut places = BTreeSet::from([Place::Org, place.clone()]);
    places.extend(org.zones_above(zone).cloned().map(Place::Zone));
    places.extend(org.concepts_above(concept).cloned().map(Place::Concept));
    places
}

/// Entitlements, indexed by their place.
pub struct ByPlace<'a> {
    org: &'a OrgState,
    entitlements: BTreeMap<Place, Vec<&'a Entitlement>>,
}

impl<'a> ByPlace<'a> {
    pub fn new(org: &'a OrgState, all: &'a BTreeSet<Entitlement>) -> Self {
        let mut entitlements: BTreeMap<Place, Vec<&Entitlement>> = BTreeMap::new();
        for one in all {
            entitlements.entry(one.place.clone()).or_default().push(one);
        }
        Self { org, entitlements }
    }

    /// Returns the entitlements that [cover](Entitlement::covers) another.
    pub fn covering(&self, other: &Entitlement) -> Vec<&'a Entitlement> {
        if self.entitlements.is_empty() {
            return Vec::new();
        }

        let places = places_covering(self.org, &other.place);
        let candidates = places.iter().filter_map(|place| self.entitlements.get(place)).flatten();
        candidates.copied().filter(|one| one.covers(self.org, other)).collect()
    }
}
