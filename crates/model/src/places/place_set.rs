//! A list of places that is asked about many others. A user or a user group can name thousands of
//! places, so two such lists are never compared pair by pair.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdSet;

use crate::ids::{ConceptCode, StoreCode, ZoneCode};
use crate::object::Store;
use crate::place::Place;
use crate::state::OrgState;

/// Places by their kind. Each question takes some lookups, however many places there are.
pub struct PlaceSet<'a> {
    org: &'a OrgState,
    everywhere: bool,
    zones: BTreeSet<&'a ZoneCode>,
    concepts: BTreeSet<&'a ConceptCode>,
    stores: BTreeSet<&'a StoreCode>,
    /// The zones and concepts in which one of the places lies.
    above: OnceCell<(BTreeSet<&'a ZoneCode>, BTreeSet<&'a ConceptCode>)>,
}

impl<'a> PlaceSet<'a> {
    /// Creates a set of places of an org.
    pub fn new(org: &'a OrgState, places: impl IntoIterator<Item = &'a Place>) -> Self {
        let (zones, concepts, stores) = Default::default();
        let mut set =
            Self { org, everywhere: false, zones, concepts, stores, above: OnceCell::new() };
        for place in places {
            match place {
                Place::Org => set.everywhere = true,
                Place::Zone(code) => _ = set.zones.insert(code),
                Place::Concept(code) => _ = set.concepts.insert(code),
                Place::Store(code) => _ = set.stores.insert(code),
            }
        }
        set
    }

    /// Whether there are no places.
    pub fn is_empty(&self) -> bool {
        !self.everywhere
            && self.zones.is_empty()
            && self.concepts.is_empty()
            && self.stores.is_empty()
    }

    /// Returns whether one of the places covers another place: see [`Place::covers`].
    pub fn covers(&self, place: &Place) -> bool {
        match place {
            Place::Store(code) => self.stores.contains(code) || self.has_above(place),
            Place::Org => self.everywhere,
            Place::Zone(code) => self.zones.contains(code) || self.has_above(place),
            Place::Concept(code) => self.concepts.contains(code) || self.has_above(place),
        }
    }

    /// Returns whether a place lies in one of these places that isn't the place itself.
    pub fn has_above(&self, place: &Place) -> bool {
        let (zone, concept) = match place {
            Place::Org => return false,
            Place::Zone(code) => (self.org.zones_above(Some(code)).nth(1), None),
            Place::Concept(code) => (None, self.org.concepts_above(Some(code)).nth(1)),
            Place::Store(code) => self
                .org
                .stores
                .get(code)
                .map_or((None, None), |store| (store.zone.as_ref(), store.concept.as_ref())),
        };
        self.everywhere
            || self.org.zones_above(zone).any(|above| self.zones.contains(above))
            || self.org.concepts_above(concept).any(|above| self.concepts.contains(above))
    }

    /// Returns whether one of the places may have a store in common with another place: see
    /// [`Place::may_meet`].
    pub fn may_meet(&self, place: &Place) -> bool {
        let above = || self.above.get_or_init(|| self.above());
        self.covers(place)
            || match place {
                Place::Org => !self.is_empty(),
                Place::Zone(code) => !self.concepts.is_empty() || above().0.contains(code),
                Place::Concept(code) => !self.zones.is_empty() || above().1.contains(code),
                Place::Store(_) => false,
            }
    }

    /// Returns whether one of the places may have a store in common with another place, also once a
    /// store is moved.
    pub fn may_come_to_meet(&self, place: &Place) -> bool {
        let other_kind = match place {
            Place::Store(_) => {
                self.everywhere || !self.zones.is_empty() || !self.concepts.is_empty()
            }
            Place::Org | Place::Zone(_) | Place::Concept(_) => !self.stores.is_empty(),
        };
        other_kind || self.may_meet(place)
    }

    /// Returns the stores that lie in one of these zones and in one of the other set's concepts.
    pub fn crossing(&self, other: &Self) -> Vec<Place> {
        if self.zones.is_empty() || other.concepts.is_empty() {
            return Vec::new();
        }
        let org = self.org;
        let in_zones =
            |zone: Option<&ZoneCode>| org.zones_above(zone).any(|above| self.zones.contains(above));
        let in_concepts = |concept: Option<&ConceptCode>| {
            org.concepts_above(concept).any(|above| other.concepts.contains(above))
        };
        let here: Vec<_> = org
            .zone_stores
            .iter()
            .filter(|(code, _)| in_zones(Some(code)))
            .map(|(_, stores)| stores)
            .collect();
        let there: Vec<_> = org
            .concept_stores
            .iter()
            .filter(|(code, _)| in_concepts(Some(code)))
            .map(|(_, stores)| stores)
            .collect();
        let count =
            |sets: &[&OrdSet<StoreCode>]| sets.iter().map(|stores| stores.len()).sum::<usize>();
        // The fewer ones are looked through.
        let walks_zones = count(&here) <= count(&there);
        let lies_in_both = |store: &&Arc<Store>| {
            if walks_zones {
                in_concepts(store.concept.as_ref())
            } else {
                in_zones(store.zone.as_ref())
            }
        };
        let walked = if walks_zones { here } else { there };
        walked
            .into_iter()
            .flatten()
            .filter_map(|code| org.stores.get(code))
            .filter(lies_in_both)
            .map(|store| Place::Store(store.code.clone()))
            .collect()
    }

    fn above(&self) -> (BTreeSet<&'a ZoneCode>, BTreeSet<&'a ConceptCode>) {
        let org = self.org;
        let sites = || self.stores.iter().filter_map(|code| org.stores.get(*code));
        let zones =
            self.zones.iter().copied().chain(sites().filter_map(|store| store.zone.as_ref()));
        let concepts =
            self.concepts.iter().copied().chain(sites().filter_map(|store| store.concept.as_ref()));
        (
            zones.flat_map(|code| org.zones_above(Some(code))).collect(),
            concepts.flat_map(|code| org.concepts_above(Some(code))).collect(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::object::{Concept, Meta, Object, Org, Zone};
    use crate::reach::intersection;
    use crate::state::State;

    /// Zones and concepts in trees, and a store for each way to lie in them.
    fn state() -> State {
        let (org, name, meta) =
            ("acme".parse().unwrap(), "Some name".parse().unwrap(), Meta::default());
        let mut state = State::default();
        state.put(&Object::Org(Arc::new(Org {
            org,
            name,
            active: true,
            default_group: None,
            default_observe: false,
            default_trial: None,
            meta: meta.clone(),
        })));
        let (org, name) = (|| "acme".parse().unwrap(), || "Some name".parse().unwrap());
        for (code, parent) in [("a", None), ("a-1", Some("a")), ("a-2", Some("a-1")), ("b", None)] {
            let parent = parent.map(|parent| parent.parse().unwrap());
            state.put(&Object::Zone(Arc::new(Zone {
                org: org(),
                code: code.parse().unwrap(),
                name: name(),
                parent,
                meta: meta.clone(),
                suspended: false,
            })));
        }
        for (code, parent) in [("c", None), ("c-1", Some("c")), ("d", None)] {
            let parent = parent.map(|parent| parent.parse().unwrap());
            state.put(&Object::Concept(Arc::new(Concept {
                org: org(),
                code: code.parse().unwrap(),
                name: name(),
                parent,
                meta: meta.clone(),
                suspended: false,
            })));
        }
        for zone in ["", "a", "a-1", "a-2", "b"] {
            for concept in ["", "c", "c-1", "d"] {
                let (details, group) = (None, None);
                let code = format!("s{zone}{concept}").replace('-', "").parse().unwrap();
                let (zone, concept) = (zone.parse().ok(), concept.parse().ok());
                state.put(&Object::Store(Arc::new(Store {
                    org: org(),
                    code,
                    name: name(),
                    zone,
                    concept,
                    active: true,
                    group,
                    details,
                    meta: meta.clone(),
                    observe: false,
                    trial: None,
                })));
            }
        }
        state
    }

    #[test]
    fn a_set_answers_like_its_places_one_by_one() {
        let state = state();
        let org = &state.orgs["acme"];
        let codes = [
            "org",
            "zone:a",
            "zone:a-1",
            "zone:a-2",
            "zone:b",
            "zone:gone",
            "concept:c",
            "concept:c-1",
            "concept:d",
            "store:gone",
        ];
        let mut all: Vec<Place> = codes.iter().map(|place| place.parse().unwrap()).collect();
        all.extend(org.stores.keys().map(|code| Place::Store(code.clone())));
        let stores_of = |places: &[Place]| -> BTreeSet<&StoreCode> {
            org.stores
                .keys()
                .filter(|code| {
                    places.iter().any(|place| place.covers(org, &Place::Store((*code).clone())))
                })
                .collect()
        };
        let pairs: Vec<[Place; 2]> = all
            .iter()
            .flat_map(|one| all.iter().map(|other| [one.clone(), other.clone()]))
            .collect();
        for pair in &pairs {
            let set = PlaceSet::new(org, pair);
            for place in &all {
                assert_eq!(
                    set.covers(place),
                    pair.iter().any(|one| one.covers(org, place)),
                    "{pair:?} covers {place}"
                );
                assert_eq!(
                    set.may_meet(place),
                    pair.iter().any(|one| one.may_meet(org, place)),
                    "{pair:?} meets {place}"
                );
                assert_eq!(
                    set.has_above(place),
                    pair.iter().any(|one| one != place && one.covers(org, place)),
                    "{pair:?} above {place}"
                );
                let both = intersection(org, pair, std::slice::from_ref(place));
                let expected: BTreeSet<_> = stores_of(pair)
                    .intersection(&stores_of(std::slice::from_ref(place)))
                    .copied()
                    .collect();
                assert_eq!(stores_of(&both), expected, "{pair:?} and {place}: {both:?}");
            }
        }
    }
}
