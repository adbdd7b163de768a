//! Draws random changes of every kind. Most of them are valid; if the plan refuses one, another is
//! drawn. Stores, tills, users and applications are created and changed, but never removed.

mod applications;
mod bundles;
mod groups;
mod people;
mod places;

use std::collections::BTreeSet;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::*;
use bailiwick_policy::object::Group;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::state::{OrgState, State};

use super::retailer::{ORG, id};
use crate::random::SeededRng;

/// What a change is drawn from.
pub struct Draw<'a> {
    /// The source of every random choice.
    pub rng: &'a mut SeededRng,
    /// The state.
    pub state: &'a State,
    /// The retailer in it.
    pub org: &'a OrgState,
    /// Milliseconds since 1970.
    pub now: u64,
    /// How long break-glass lasts, at least and at most.
    pub break_glass_ms: (u64, u64),
    /// A number that is different for each draw. New names and ids contain it.
    pub number: u64,
    /// Stores where break-glass was used. An edit that outlives break-glass can't be undone, so
    /// these stores aren't changed.
    pub burnt: &'a BTreeSet<StoreCode>,
}

/// Draws a change of one kind, or returns `None` if there is nothing to draw from.
type Make = fn(&mut Draw<'_>) -> Option<Command>;

/// The kinds of changes, with their weights. Changes of one object are drawn more often than those
/// that affect all.
pub const KINDS: &[(usize, Make)] = &[
    (12, groups::allocate),
    (4, groups::allocate_by_rows),
    (2, groups::end_trial),
    (6, groups::edit),
    (3, groups::narrow),
    (3, groups::create),
    (1, groups::deactivate),
    (2, groups::reactivate),
    (1, groups::set_default),
    (1, groups::break_glass),
    (2, places::zone),
    (2, places::concept),
    (8, places::store),
    (3, places::new_store),
    (5, places::till),
    (5, places::move_till),
    (5, places::suspend),
    (1, places::suspend_stores),
    (1, places::remove),
    (3, places::endpoint),
    (2, places::new_endpoint),
    (8, people::edit),
    (4, people::create),
    (8, people::sets),
    (3, people::roles),
    (6, people::members),
    (1, people::invite),
    (1, people::revoke),
    (3, bundles::new_set),
    (3, bundles::edit_set),
    (3, bundles::control),
    (3, bundles::user_group),
    (4, bundles::controls_of_group),
    (2, bundles::role),
    (2, bundles::scope),
    (2, bundles::remove),
    (3, applications::register),
    (3, applications::edit),
    (3, applications::roles),
    (1, applications::rotate_key),
    (1, applications::settings),
    (1, applications::file),
];

/// Draws a change of some kind.
pub fn draw(draw: &mut Draw<'_>) -> Option<Command> {
    let all: usize = KINDS.iter().map(|(weight, _)| weight).sum();
    let mut at = draw.rng.below(all);
    for (weight, make) in KINDS {
        if at < *weight {
            return make(draw);
        }
        at -= weight;
    }
    None
}

impl<'a> Draw<'a> {
    fn org(&self) -> OrgCode {
        id(ORG)
    }

    /// Returns a new name.
    fn name<T: std::str::FromStr<Err: std::fmt::Display>>(&self, what: &str) -> T {
        id(&format!("{what} {}", self.number))
    }

    /// Returns a new id.
    fn fresh<T: std::str::FromStr<Err: std::fmt::Display>>(&self, what: &str) -> T {
        id(&format!("{what}-{}", self.number))
    }

    /// Draws a store, and returns `None` if break-glass was used there.
    fn store(&mut self) -> Option<StoreCode> {
        let code = self.rng.nth(self.org.stores.len(), self.org.stores.keys())?;
        (!self.burnt.contains(code)).then(|| code.clone())
    }

    fn stores(&mut self, most: usize) -> Vec<StoreCode> {
        let all: BTreeSet<StoreCode> =
            (0..1 + self.rng.below(most)).filter_map(|_| self.store()).collect();
        all.into_iter().collect()
    }

    fn group(&mut self) -> Option<&'a Group> {
        self.rng.nth(self.org.groups.len(), self.org.groups.values()).map(|group| &**group)
    }

    fn user(&mut self) -> Option<UserId> {
        self.rng.nth(self.org.users.len(), self.org.users.keys()).cloned()
    }

    fn place(&mut self) -> Place {
        let place = match self.rng.below(5) {
            0 => Some(Place::Org),
            1 => self
                .rng
                .nth(self.org.concepts.len(), self.org.concepts.keys())
                .cloned()
                .map(Place::Concept),
            2 | 3 => {
                self.rng.nth(self.org.zones.len(), self.org.zones.keys()).cloned().map(Place::Zone)
            }
            _store => self
                .rng
                .nth(self.org.stores.len(), self.org.stores.keys())
                .cloned()
                .map(Place::Store),
        };
        place.unwrap_or(Place::Org)
    }

    fn places(&mut self) -> Vec<Place> {
        (0..1 + self.rng.below(2)).map(|_| self.place()).collect()
    }

    /// Draws bounds, mostly none. Those that end do so after the end of the year.
    fn bounds(&mut self) -> Bounds {
        const DAY: u64 = 24 * 60 * 60 * 1_000;
        let at = |days: usize| Some(Tick(self.now + days as u64 * DAY));
        match self.rng.below(4) {
            0 => Bounds { not_before: None, not_after: at(30) },
            1 => Bounds { not_before: at(2), not_after: at(60) },
            _always => Bounds::ALWAYS,
        }
    }
}
