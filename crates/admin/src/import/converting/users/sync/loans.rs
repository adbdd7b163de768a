//! What a sync does with loans: placed memberships with an end, which no row mentions and no
//! earlier row gave.

use std::collections::BTreeSet;

use bailiwick_policy::ids::{Tick, UserGroupId};
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::model::temporary_places::has_time_left;
use bailiwick_policy::object::{SyncedJob, User};
use bailiwick_policy::place::{Bounds, Place};

use super::{Findings, Job, JobReader, Listed, Memberships, Position, Sync, UserImport, UserNote};

impl Sync<'_> {
    /// The loans that stay. Each lasts no longer than the person's last job, and ends if they leave
    /// its group.
    pub(super) fn remaining_loans(
        &self,
        person: &UserImport,
        before: &Position,
        rows: &[Listed],
        jobs: &[Job],
        reader: &JobReader<'_>,
        findings: &mut Findings<'_>,
    ) -> Vec<PlacedMembership> {
        let user = reader.existing.user(person);
        let held = before.memberships.unexpired(&before.places, reader.now);
        let may_be_loan = |it: &PlacedMembership| {
            before.memberships.placed.contains(it)
                && it.bounds.not_after.is_some()
                && !self.kept_groups.contains(&it.group)
                && !is_from_row(it, user, &before.memberships, reader.now)
        };
        let is_loan =
            |it: &PlacedMembership| may_be_loan(it) && !is_mentioned(it, rows, &before.places);
        let leaves = |group: &UserGroupId| {
            held.iter().any(|it| it.group == *group && !is_loan(it))
                && !jobs.iter().any(|job| job.group == *group)
        };

        // An old row for the same job looks the same as one whose end was brought forward.
        let has_only_old_rows =
            |it: &PlacedMembership| may_be_loan(it) && !is_loan(it) && !has_job(it, jobs);
        if held.iter().any(has_only_old_rows) {
            findings.note(UserNote::LoansEnded, person);
        }

        let mut remaining = Vec::new();
        for loan in held.iter().filter(|it| is_loan(it)) {
            let period = until_last_job(loan.bounds, jobs)
                .filter(|period| !leaves(&loan.group) && has_time_left(*period, reader.now));
            if period != Some(loan.bounds) {
                findings.note(UserNote::LoansEnded, person);
            }

            if let Some(bounds) = period {
                findings.note(UserNote::LoansKept, person);
                remaining.push(PlacedMembership { bounds, ..loan.clone() });
            }
        }
        remaining
    }

    /// The marks that keep a later sync from taking jobs for loans. A membership from any other
    /// source is adopted once a row lists it, and one of a kept group keeps its mark.
    pub(super) fn job_marks(
        &self,
        user: Option<&User>,
        memberships: &Memberships,
        jobs: &[Job],
    ) -> BTreeSet<SyncedJob> {
        let to_mark = |it: &PlacedMembership| {
            let until = it.bounds.not_after?;
            let mark = SyncedJob { group: it.group.clone(), place: it.place.clone(), until };
            let was_marked = user.is_some_and(|user| user.more().sync.jobs.contains(&mark));
            (was_marked || (self.stores_marks && has_job(it, jobs))).then_some(mark)
        };
        memberships.placed.iter().filter_map(to_mark).collect()
    }
}

/// Whether an earlier row gave a membership. It still counts after somebody has changed its period,
/// or has moved it to another place or group.
fn is_from_row(
    membership: &PlacedMembership,
    user: Option<&User>,
    held: &Memberships,
    now: Tick,
) -> bool {
    let marks = user.into_iter().flat_map(|user| &user.more().sync.jobs);
    marks.filter(|mark| mark.until > now).any(|mark| {
        let has_group = mark.group == membership.group;
        let has_place = mark.place == membership.place;
        let has_moved = (has_group || has_place)
            && membership.bounds.not_after == Some(mark.until)
            && held.periods(&mark.group, &mark.place, false).is_empty();

        (has_group && has_place) || has_moved
    })
}

fn has_job(membership: &PlacedMembership, jobs: &[Job]) -> bool {
    jobs.iter().any(|job| job.group == membership.group && job.place == membership.place)
}

fn is_mentioned(membership: &PlacedMembership, rows: &[Listed], own: &[Place]) -> bool {
    let mut of_group = rows.iter().filter(|row| row.groups.contains(&membership.group));
    of_group.any(|row| {
        let places = if row.places.is_empty() { own } else { &row.places };
        places.contains(&membership.place)
    })
}

/// Shortens a period to the end of the last job. `None` if there is no job.
fn until_last_job(period: Bounds, jobs: &[Job]) -> Option<Bounds> {
    let ends =
        jobs.iter().map(|job| job.period.not_after.into_iter().chain(period.not_after).min());
    Some(Bounds { not_after: ends.max()?, ..period })
}
