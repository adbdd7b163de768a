//! How far a review has come: in all, for each manager, and for each place.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::authority::reviews::sees_review;
use crate::limits::PAGE_ROWS_MAX;
use crate::model::ids::{ReviewId, UserId};
use crate::model::place::Place;
use crate::model::review::{ReviewedRight, Verdict};
use crate::model::state::{OrgState, State};
use crate::report::managers::Managers;

/// The share of the rights that no admin can review.
const OWNERS: &str = "owners";
/// The share of the users who have been removed, or have no place.
const NO_PLACE: &str = "no place";

/// Counts of users, and of their rights by decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Progress {
    pub users: u64,
    pub confirmed: u64,
    pub revoked: u64,
    pub undecided: u64,
}

/// The progress of a part of a review.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Share {
    /// `user:ID` or `owners` for managers, and a place or `no place` for places.
    pub id: String,
    pub progress: Progress,
}

impl Progress {
    /// The number of rights.
    pub fn total(&self) -> u64 {
        self.decided() + self.undecided
    }

    pub fn decided(&self) -> u64 {
        self.confirmed + self.revoked
    }

    /// The progress of one user's rights.
    pub(super) fn from_rights(rights: &[ReviewedRight]) -> Self {
        let count = |verdict| rights.iter().filter(|it| it.verdict() == verdict).count() as u64;
        Self {
            users: 1,
            confirmed: count(Some(Verdict::Confirmed)),
            revoked: count(Some(Verdict::Revoked)),
            undecided: rights.iter().filter(|it| it.awaits_decision()).count() as u64,
        }
    }

    /// The progress of one user without decisions.
    pub(super) fn undecided(rights: usize) -> Self {
        Self { users: 1, undecided: rights as u64, ..Self::default() }
    }

    pub(super) fn add(&mut self, other: Self) {
        self.users += other.users;
        self.confirmed += other.confirmed;
        self.revoked += other.revoked;
        self.undecided += other.undecided;
    }
}

/// A user counts for their first place, and a store for its zone.
pub(super) fn by_place(org: &OrgState, counts: &[(&UserId, Progress)]) -> Vec<Share> {
    let mut totals = BTreeMap::<Option<Place>, Progress>::new();
    for (id, progress) in counts {
        let first = org.users.get(*id).and_then(|user| user.more().places.first());
        let zone = match first {
            Some(Place::Store(code)) => org.stores.get(code).and_then(|store| store.zone.clone()),
            _other => None,
        };
        totals.entry(zone.map(Place::Zone).or(first.cloned())).or_default().add(*progress);
    }
    shares(totals, |place| place.map_or(NO_PLACE.to_owned(), |place| place.to_string()))
}

/// A user counts for every admin who can review them, and otherwise for the owners (`None`).
pub(super) fn by_reviewer(
    state: &State,
    org: &OrgState,
    review: &ReviewId,
    counts: &[(&UserId, Progress)],
) -> BTreeMap<Option<UserId>, Progress> {
    let reviewers = Managers::new(state, org, |rights| sees_review(rights, review));
    let mut totals = BTreeMap::<Option<UserId>, Progress>::new();
    for (id, progress) in counts {
        let managers = org.users.get(*id).map(|user| reviewers.of(user)).unwrap_or_default();
        if managers.is_empty() {
            totals.entry(None).or_default().add(*progress);
        }
        for manager in managers {
            totals.entry(Some(manager.clone())).or_default().add(*progress);
        }
    }
    totals
}

pub(super) fn by_manager(
    state: &State,
    org: &OrgState,
    review: &ReviewId,
    counts: &[(&UserId, Progress)],
) -> Vec<Share> {
    let totals = by_reviewer(state, org, review, counts);
    shares(totals, |manager| manager.map_or(OWNERS.to_owned(), |id| format!("user:{id}")))
}

/// The shares with the most undecided rights, at most a page of them.
fn shares<K>(totals: BTreeMap<K, Progress>, name: impl Fn(K) -> String) -> Vec<Share> {
    let mut all: Vec<Share> =
        totals.into_iter().map(|(key, progress)| Share { id: name(key), progress }).collect();
    all.sort_by_key(|share| Reverse(share.progress.undecided));
    all.truncate(PAGE_ROWS_MAX);
    all
}
