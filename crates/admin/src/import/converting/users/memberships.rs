//! Represents jobs as memberships. A job that a person has at each of their own places is an
//! ordinary membership, and any other is a placed one.
//!
//! No period in this module has a start that has passed, so equal periods mean equal access.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::{Tick, UserGroupId};
use bailiwick_policy::model::memberships::{PlacedMembership, PlacedMemberships};
use bailiwick_policy::model::temporary_places::has_time_left;
use bailiwick_policy::object::{AttachmentKind, Grants, Object, User};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::plan::union_of_periods as union;

use super::Existing;
use super::stores::Stores;
use crate::import::converting::rows::users::Addition;

/// Jobs sort by group, and then by their start.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Job {
    pub group: UserGroupId,
    pub period: Bounds,
    pub place: Place,
    pub line: u64,
}

/// The memberships of one user.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Memberships {
    pub ordinary: BTreeMap<UserGroupId, Bounds>,
    pub placed: PlacedMemberships,
}

impl Memberships {
    pub fn of(user: Option<&User>, existing: &Existing, now: Tick) -> Self {
        let Some(user) = user else { return Self::default() };
        let ordinary =
            user.more().groups.iter().map(|it| (it.group.clone(), from_now(it.bounds, now)));
        let placed = stored_placed(user, existing)
            .map(|it| PlacedMembership { bounds: from_now(it.bounds, now), ..it.clone() });
        Self { ordinary: ordinary.collect(), placed: placed.collect() }
    }

    /// Where and when a user with these own places is in each group, now or later.
    pub fn unexpired(&self, own: &[Place], now: Tick) -> BTreeSet<PlacedMembership> {
        let mut all = self.placed.clone();
        for (group, bounds) in &self.ordinary {
            let at = |place: &Place| PlacedMembership {
                group: group.clone(),
                place: place.clone(),
                bounds: *bounds,
            };
            all.extend(own.iter().map(at));
        }
        all.retain(|it| has_time_left(it.bounds, now));
        all
    }

    /// The periods of a group at a place. `is_own` says whether the ordinary membership counts.
    pub fn periods(&self, group: &UserGroupId, place: &Place, is_own: bool) -> Vec<Bounds> {
        let ordinary = self.ordinary.get(group).filter(|_| is_own).copied();
        let placed = self.placed.iter().filter(|it| it.group == *group && it.place == *place);
        ordinary.into_iter().chain(placed.map(|it| it.bounds)).collect()
    }

    /// Whether one membership already gives all that a job does.
    pub fn cover(&self, job: &Job, own: &[Place], stores: &Stores) -> bool {
        let held = self.periods(&job.group, &job.place, stores.cover(own, &job.place));
        held.into_iter().any(|period| includes(period, job.period))
    }

    pub fn is_ordinary_for(&self, group: &UserGroupId, period: Bounds) -> bool {
        self.ordinary.get(group).is_some_and(|held| includes(*held, period))
    }

    /// Adds one of a person's jobs, and returns the membership that holds it.
    pub fn add(&mut self, job: &Job, all: &[Job], own: &[Place], now: Tick) -> Addition {
        let Job { group, place, period, .. } = job.clone();
        let is_held_at = |place: &Place| {
            all.iter().any(|it| it.group == group && it.period == period && it.place == *place)
        };

        if own.contains(&place) && own.iter().all(is_held_at) {
            let held = self.ordinary.get(&group).filter(|held| has_time_left(**held, now));
            if let Some(period) = held.map_or(Some(period), |held| union(*held, period)) {
                self.ordinary.insert(group.clone(), period);
                return Addition { group, place: None, period };
            }
        }

        self.placed.insert(PlacedMembership {
            group: group.clone(),
            place: place.clone(),
            bounds: period,
        });
        Addition { group, place: Some(place), period }
    }
}

/// Sorts jobs, and unites those of one group and place whose periods meet.
pub(super) fn merged(mut jobs: Vec<Job>) -> Vec<Job> {
    jobs.sort();

    let mut all: Vec<Job> = Vec::new();
    for job in jobs {
        let last = all.iter_mut().rev().find(|it| it.group == job.group && it.place == job.place);
        match last.and_then(|last| Some((union(last.period, job.period)?, last))) {
            Some((period, last)) => last.period = period,
            None => all.push(job),
        }
    }

    all.sort();
    all
}

pub(super) fn stored_placed<'a>(
    user: &User,
    existing: &'a Existing,
) -> impl Iterator<Item = &'a PlacedMembership> + use<'a> {
    let stored = existing.attachment(&user.id, AttachmentKind::PlacedMemberships);
    let all = match stored.map(Object::attached_grants) {
        Some(Grants::PlacedMemberships(_, all)) => Some(all),
        _other => None,
    };
    all.into_iter().flatten()
}

pub(super) fn from_now(period: Bounds, now: Tick) -> Bounds {
    Bounds { not_before: period.not_before.filter(|start| *start > now), ..period }
}

pub(super) fn includes(outer: Bounds, inner: Bounds) -> bool {
    union(outer, inner) == Some(outer)
}
