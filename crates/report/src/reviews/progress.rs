//! How far a review has come: in all, for each manager, and for each place.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use bailiwick_decide::authority::reviews::sees_review;
use bailiwick_model::ids::{ReviewId, UserId};
use bailiwick_model::limits::PAGE_ROWS_MAX;
use bailiwick_model::place::Place;
pub use bailiwick_model::report::reviews::{Progress, Share};
use bailiwick_model::state::{OrgState, State};

use crate::managers::Managers;

/// The share of the rights that no admin can review.
const OWNERS: &str = "owners";
/// The share of the users who have been removed, or have no place.
const NO_PLACE: &str = "no place";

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
