//! Reaches: the part of an org where an assignment or a user's access holds, with union and
//! intersection.

use std::collections::BTreeSet;

use imbl::OrdSet;

use crate::ids::StoreCode;
use crate::object::{User, UserType};
use crate::place::Place;
use crate::place_set::PlaceSet;
use crate::state::OrgState;

/// The part of an org where something holds. In stored lists of places, an empty list means the
/// whole org for an assignment, and nowhere for a user's own places. Converting them to a `Reach`
/// removes that ambiguity.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reach {
    /// In the whole org.
    Everywhere,
    /// At these places and everything below them. An empty list means nowhere.
    At(Vec<Place>),
}

impl Reach {
    /// The reach of an assignment: without places it is the whole org.
    pub fn of_grant(places: &[Place]) -> Self {
        if places.is_empty() { Self::Everywhere } else { Self::of_places(places) }
    }

    /// Returns the reach of a list of places. An empty list means nowhere.
    pub fn of_places(places: &[Place]) -> Self {
        if places.contains(&Place::Org) { Self::Everywhere } else { Self::At(places.to_vec()) }
    }

    /// Where a user may act at all: an owner everywhere, others at their own places (UM-2, UM-5).
    pub fn of_user(user: &User) -> Self {
        if user.user_type == UserType::Owner {
            Self::Everywhere
        } else {
            Self::of_places(&user.more().places)
        }
    }

    /// What limits the grants of a user: the place of the placed membership that they come from, or
    /// otherwise the user's own places (UM-2).
    pub fn of_member(user: &User, member_at: Option<&Place>) -> Self {
        match member_at {
            Some(place) => Self::of_places(std::slice::from_ref(place)),
            None => Self::of_user(user),
        }
    }

    /// Returns whether a place lies completely in the reach.
    pub fn covers(&self, org: &OrgState, place: &Place) -> bool {
        match self {
            Self::Everywhere => true,
            Self::At(places) => places.iter().any(|own| own.covers(org, place)),
        }
    }

    /// Whether two reaches may have a store in common, now or after a move.
    pub fn may_meet(&self, org: &OrgState, other: &Self) -> bool {
        match (self, other) {
            (Self::Everywhere, Self::Everywhere) => true,
            (Self::Everywhere, Self::At(places)) | (Self::At(places), Self::Everywhere) => {
                !places.is_empty()
            }
            (Self::At(left), Self::At(right)) => {
                let left = PlaceSet::new(org, left);
                right.iter().any(|place| left.may_meet(place))
            }
        }
    }

    /// Returns the intersection of two reaches.
    pub fn and(&self, org: &OrgState, other: &Self) -> Self {
        match (self, other) {
            (Self::Everywhere, one) | (one, Self::Everywhere) => one.clone(),
            (Self::At(left), Self::At(right)) => Self::At(intersection(org, left, right)),
        }
    }

    /// Leaves out closed places. A place that is open stays, whatever is closed below it.
    pub fn open(self, org: &OrgState) -> Self {
        match self {
            Self::Everywhere => Self::Everywhere,
            Self::At(places) => {
                Self::At(places.into_iter().filter(|place| org.is_place_open(place)).collect())
            }
        }
    }

    /// Returns the union of two reaches.
    pub fn or(self, other: Self) -> Self {
        match (self, other) {
            (Self::Everywhere, _) | (_, Self::Everywhere) => Self::Everywhere,
            // Several grants usually hold at the same places.
            (Self::At(left), Self::At(right)) => {
                Self::At(if left == right { left } else { [left, right].concat() })
            }
        }
    }

    /// Converts the reach to an assignment's list of places, where an empty list means the whole
    /// org. Returns `None` if the reach is nowhere.
    pub fn into_grant(self) -> Option<Vec<Place>> {
        match self {
            Self::Everywhere => Some(Vec::new()),
            Self::At(places) => (!places.is_empty()).then_some(places),
        }
    }

    /// Returns the places of the reach, without those that lie in another one; the org itself if
    /// the reach is everywhere.
    pub fn places(&self, org: &OrgState) -> Vec<Place> {
        match self {
            Self::Everywhere => vec![Place::Org],
            Self::At(places) => largest(org, places.iter().cloned().collect()),
        }
    }
}

/// Returns the places that lie in both lists, without those that lie in another one. For a zone and
/// a concept, these are the stores that lie in both.
pub fn intersection(org: &OrgState, left: &[Place], right: &[Place]) -> Vec<Place> {
    let (in_left, in_right) = (PlaceSet::new(org, left), PlaceSet::new(org, right));
    let here = left.iter().filter(|place| in_right.covers(place));
    let there = right.iter().filter(|place| in_left.covers(place));
    let mut all: BTreeSet<Place> = here.chain(there).cloned().collect();
    all.extend(in_left.crossing(&in_right));
    all.extend(in_right.crossing(&in_left));
    largest(org, all)
}

/// Removes the places that lie in another one.
fn largest(org: &OrgState, all: BTreeSet<Place>) -> Vec<Place> {
    let set = PlaceSet::new(org, &all);
    all.iter().filter(|place| !set.has_above(place)).cloned().collect()
}

/// Returns the stores that lie in a place, as disjoint sets. The sets are shared with the state;
/// only for the org they are copied.
pub fn stores_in(org: &OrgState, place: &Place) -> Vec<OrdSet<StoreCode>> {
    let of = |inner: Place, stores: &OrdSet<StoreCode>| {
        place.covers(org, &inner).then(|| stores.clone())
    };
    match place {
        Place::Org => vec![org.stores.keys().cloned().collect()],
        Place::Zone(_) => org
            .zone_stores
            .iter()
            .filter_map(|(code, stores)| of(Place::Zone(code.clone()), stores))
            .collect(),
        Place::Concept(_) => org
            .concept_stores
            .iter()
            .filter_map(|(code, stores)| of(Place::Concept(code.clone()), stores))
            .collect(),
        Place::Store(code) => vec![OrdSet::unit(code.clone())],
    }
}
