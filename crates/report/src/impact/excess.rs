//! Finds where a subject may perform an action on one side of a change but not on the other.
//!
//! A way usually extends to everything below its place, so it is compared only there and at moved
//! places. Exceptions and opening hours differ from store to store. With those, places are split,
//! and the requests that name no store are compared separately.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::place::{Place, cover};
use bailiwick_model::report::entitlements::Entitlement;

use super::covering::{ByPlace, places_covering};
use super::moves::Moves;
use super::ways::{Way, Ways};
use crate::cancel;
use crate::split::Splitter;

/// The ways to an action on one side, and those that the subject holds at each place.
type HeldWays<'a, 'w> = (&'a Ways<'w>, &'a BTreeMap<Place, BTreeSet<Way>>);

/// What `own` permits and `other` does not.
pub struct Excess<'a, 'w> {
    pub name: &'a str,
    pub own: HeldWays<'a, 'w>,
    pub other: HeldWays<'a, 'w>,
    pub moves: &'a Moves,
    /// The moved places within the subject's reach.
    pub moved: &'a BTreeSet<Place>,
    /// The places with a store that is open at some time only on the own side.
    pub open_longer: &'a BTreeSet<Place>,
    pub hours_remark: &'static str,
}

/// The requests of a way among which the excess lies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Requests {
    All,
    InLongerHours,
    WithoutStore,
}

type Finding = (Place, (Way, Requests));

impl Excess<'_, '_> {
    /// Describes the excess, at the largest places.
    pub fn entitlements(&self) -> Vec<Entitlement> {
        let (ways, _) = self.own;
        let (other, _) = self.other;

        let mut found = BTreeSet::new();
        for (place, (way, requests)) in self.findings() {
            let remark = match requests {
                Requests::All => "",
                Requests::InLongerHours => self.hours_remark,
                Requests::WithoutStore => " for requests that name no store",
            };
            let remark = ways.creator_remark(way, other) + remark;
            found.extend(ways.describe(self.name, way, &remark, place));
        }

        let by_place = ByPlace::new(ways.org, &found);
        let is_widest =
            |one: &&Entitlement| by_place.covering(one).iter().all(|wider| wider == one);
        found.iter().filter(is_widest).cloned().collect()
    }

    fn findings(&self) -> BTreeSet<Finding> {
        let (ways, held) = self.own;
        let exceptions = self.exceptions();
        let has_longer_hours = !self.open_longer.is_empty()
            && held.values().flatten().any(|way| ways.reads_hours(*way));

        let mut found = BTreeSet::new();
        for (held_at, own) in held {
            let moved = self.moved.iter().filter(|place| held_at.covers(ways.org, place));
            let places = moved.filter(|place| self.is_compared(place)).chain([held_at]);

            // Without exceptions or longer hours, all stores of a place are alike.
            if exceptions.is_empty() && !has_longer_hours {
                for place in places {
                    found.extend(
                        self.compare_at(place, own).into_iter().map(|it| (place.clone(), it)),
                    );
                }
                continue;
            }

            found.extend(self.compare_at_stores(held_at, own, &exceptions));
            for place in places.filter(|place| !matches!(place, Place::Store(_))) {
                self.add_without_store(place, own, &mut found);
            }
        }
        found
    }

    /// Whether a moved place is compared. Nobody can act at a suspended one, but the released
    /// previews of action tables list it, and their digests must not change.
    fn is_compared(&self, place: &Place) -> bool {
        let [org, other_org] = [self.own, self.other].map(|(ways, _)| ways.org);
        org.is_place_open(place) || (org.rules.is_empty() && other_org.rules.is_empty())
    }

    /// The exceptions of the rules that the subject holds on either side.
    fn exceptions(&self) -> Vec<Place> {
        let mut exceptions = BTreeSet::new();
        for (ways, held) in [self.own, self.other] {
            exceptions.extend(held.values().flatten().flat_map(|way| ways.exceptions(*way)));
        }
        exceptions.into_iter().cloned().collect()
    }

    /// Compares the requests that name a store within a place.
    fn compare_at_stores(
        &self,
        place: &Place,
        own: &BTreeSet<Way>,
        exceptions: &[Place],
    ) -> Vec<Finding> {
        let [org, other_org] = [self.own, self.other].map(|(ways, _)| ways.org);
        let splitter = Splitter {
            org,
            exceptions,
            is_uneven: &|part| self.moves.has_any_in(part) || self.open_longer.contains(part),
            // A store that opens or closes is reported as a place instead.
            is_relevant: &|store| org.is_place_open(store) && other_org.is_place_open(store),
        };
        splitter.split(place, &|part| self.compare_at(part, own))
    }

    /// Compares some ways at a place, as if all its parts were alike.
    fn compare_at(&self, place: &Place, own: &BTreeSet<Way>) -> BTreeSet<(Way, Requests)> {
        let (ways, _) = self.own;
        let (other, _) = self.other;
        let others = self.others_at(place);
        let while_closed =
            Vec::from_iter(others.iter().copied().filter(|way| !other.reads_hours(*way)));

        let mut found = BTreeSet::new();
        for &way in own.iter().filter(|way| !cover(ways.exceptions(**way), ways.org, place)) {
            cancel::checkpoint();
            if ways.exceeds(way, other, &others) {
                found.insert((way, Requests::All));
            } else if self.open_longer.contains(place)
                && ways.reads_hours(way)
                && ways.exceeds(way, other, &while_closed)
            {
                found.insert((way, Requests::InLongerHours));
            }
        }
        found
    }

    /// Compares the requests that name a zone, a concept or the org.
    fn add_without_store(&self, place: &Place, own: &BTreeSet<Way>, found: &mut BTreeSet<Finding>) {
        let (ways, _) = self.own;
        let (other, _) = self.other;
        let mut others = self.others_at(place);
        others.retain(|way| !other.needs_store(*way));

        for &way in own.iter().filter(|way| !ways.needs_store(**way)) {
            let mut outer = places_covering(ways.org, place).into_iter();
            let is_reported = outer.any(|outer| found.contains(&(outer, (way, Requests::All))));
            if !is_reported && ways.exceeds(way, other, &others) {
                found.insert((place.clone(), (way, Requests::WithoutStore)));
            }
        }
    }

    /// The other side's ways that are held at a place or above it, and that do not except it.
    fn others_at(&self, place: &Place) -> Vec<Way> {
        let (other, held) = self.other;
        let places = places_covering(other.org, place);
        let all = BTreeSet::from_iter(places.iter().filter_map(|outer| held.get(outer)).flatten());
        let applies = |way: &Way| !other.exceptions(*way).iter().any(|it| places.contains(it));
        all.into_iter().copied().filter(applies).collect()
    }
}
