//! Splits a place into the largest parts whose stores are alike.
//!
//! A grant at a place extends to everything below it, but the exceptions of rules and opening hours
//! can differ from store to store.

use std::collections::BTreeSet;

use bailiwick_model::access_rule::RuleTerms;
use bailiwick_model::place::{Place, cover};
use bailiwick_model::reach::Reach;
use bailiwick_model::state::OrgState;

use crate::cancel;

/// The largest open places within a reach at whose stores a rule applies.
pub(super) fn places_of_rule(org: &OrgState, terms: &RuleTerms, within: &Reach) -> Vec<Place> {
    let granted = terms.reach().and(org, within).open(org).places(org);
    let parts = granted.iter().flat_map(|place| outside(org, place, &terms.except));
    Reach::of_places(&Vec::from_iter(parts)).places(org)
}

/// The largest parts of a place that have no open store in any of the exceptions.
pub(super) fn outside(org: &OrgState, place: &Place, exceptions: &[Place]) -> Vec<Place> {
    let splitter = Splitter {
        org,
        exceptions,
        is_uneven: &|_| false,
        is_relevant: &|store| org.is_place_open(store),
    };
    let unless_excepted =
        |part: &Place| BTreeSet::from_iter((!cover(exceptions, org, part)).then_some(()));
    splitter.split(place, &unless_excepted).into_iter().map(|(part, ())| part).collect()
}

/// Says where places need to be split.
pub(super) struct Splitter<'a> {
    pub org: &'a OrgState,
    pub exceptions: &'a [Place],
    /// Whether the stores of a place can differ for another reason than an exception.
    pub is_uneven: &'a dyn Fn(&Place) -> bool,
    /// Whether a store counts. A part without such a store is left out.
    pub is_relevant: &'a dyn Fn(&Place) -> bool,
}

impl Splitter<'_> {
    /// Returns what `evaluate` finds in the parts of a place. What it finds in a place and in all of
    /// its parts is returned only for that place.
    pub fn split<T: Ord>(
        &self,
        place: &Place,
        evaluate: &dyn Fn(&Place) -> BTreeSet<T>,
    ) -> Vec<(Place, T)> {
        let mut found = Vec::new();
        let common = self.descend(place, evaluate, &mut found);
        found.extend(common.into_iter().map(|item| (place.clone(), item)));
        found
    }

    /// Returns what holds throughout a place, and adds to `partial` what holds only in a part.
    fn descend<T: Ord>(
        &self,
        place: &Place,
        evaluate: &dyn Fn(&Place) -> BTreeSet<T>,
        partial: &mut Vec<(Place, T)>,
    ) -> BTreeSet<T> {
        cancel::checkpoint();
        let mut common = evaluate(place);
        if !self.needs_split(place) {
            return common;
        }

        let mut parts = Vec::new();
        for part in self.parts(place).filter(|part| self.has_store(part)) {
            let items = self.descend(&part, evaluate, partial);
            common.retain(|item| items.contains(item));
            parts.push((part, items));
        }
        if parts.is_empty() {
            return BTreeSet::new();
        }

        for (part, items) in parts {
            let local = items.into_iter().filter(|item| !common.contains(item));
            partial.extend(local.map(|item| (part.clone(), item)));
        }
        common
    }

    fn needs_split(&self, place: &Place) -> bool {
        let cuts = |exception: &Place| {
            exception.may_meet(self.org, place) && !exception.covers(self.org, place)
        };
        !matches!(place, Place::Store(_))
            && ((self.is_uneven)(place) || self.exceptions.iter().any(cuts))
    }

    fn has_store(&self, place: &Place) -> bool {
        match place {
            Place::Store(_) => (self.is_relevant)(place),
            Place::Org | Place::Zone(_) | Place::Concept(_) => {
                self.parts(place).any(|part| self.has_store(&part))
            }
        }
    }

    /// The places directly below a place. The org is divided into zones, unless only concepts matter.
    fn parts<'p>(&'p self, place: &'p Place) -> Box<dyn Iterator<Item = Place> + 'p> {
        let org = self.org;
        let zones = move |parent| {
            let children = org.zones.values().filter(move |it| it.parent.as_ref() == parent);
            children.map(|zone| Place::Zone(zone.code.clone()))
        };
        let concepts = move |parent| {
            let children = org.concepts.values().filter(move |it| it.parent.as_ref() == parent);
            children.map(|concept| Place::Concept(concept.code.clone()))
        };

        match place {
            Place::Store(_) => Box::new(std::iter::empty()),
            Place::Zone(code) => {
                let stores = org.zone_stores.get(code).into_iter().flatten();
                Box::new(stores.cloned().map(Place::Store).chain(zones(Some(code))))
            }
            Place::Concept(code) => {
                let stores = org.concept_stores.get(code).into_iter().flatten();
                Box::new(stores.cloned().map(Place::Store).chain(concepts(Some(code))))
            }
            Place::Org if self.is_only_about_concepts() => {
                let stores = org.stores.values().filter(|store| store.concept.is_none());
                Box::new(concepts(None).chain(stores.map(|it| Place::Store(it.code.clone()))))
            }
            Place::Org => {
                let stores = org.stores.values().filter(|store| store.zone.is_none());
                Box::new(zones(None).chain(stores.map(|it| Place::Store(it.code.clone()))))
            }
        }
    }

    fn is_only_about_concepts(&self) -> bool {
        !(self.is_uneven)(&Place::Org)
            && self.exceptions.iter().all(|place| matches!(place, Place::Concept(_)))
    }
}
