//! What a sync does with loans: placed memberships with an end, which no row mentions.

use bailiwick_policy::ids::UserGroupId;
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::model::temporary_places::has_time_left;
use bailiwick_policy::place::{Bounds, Place};

use super::{Findings, Job, JobReader, Listed, Position, Sync, UserImport, UserNote};
use crate::time::moment;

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
        let held = before.memberships.unexpired(&before.places, reader.now);
        let is_temporary = |it: &PlacedMembership| {
            before.memberships.placed.contains(it)
                && it.bounds.not_after.is_some()
                && !self.kept_groups.contains(&it.group)
        };
        let is_loan =
            |it: &PlacedMembership| is_temporary(it) && !is_mentioned(it, rows, &before.places);
        let leaves = |group: &UserGroupId| {
            held.iter().any(|it| it.group == *group && !is_loan(it))
                && !jobs.iter().any(|job| job.group == *group)
        };

        // An old row for the same job looks the same as one whose end was brought forward.
        let has_only_old_rows = |it: &PlacedMembership| {
            let has_job = jobs.iter().any(|job| job.group == it.group && job.place == it.place);
            is_temporary(it) && !is_loan(it) && !has_job
        };
        if held.iter().any(has_only_old_rows) {
            findings.note(UserNote::LoansEnded, person);
        }

        let mut remaining = Vec::new();
        for loan in held.iter().filter(|it| is_loan(it)) {
            let is_ended = self.options.end_loans || leaves(&loan.group);
            let period = until_last_job(loan.bounds, jobs)
                .filter(|period| !is_ended && has_time_left(*period, reader.now));
            if period != Some(loan.bounds) {
                findings.note(UserNote::LoansEnded, person);
            }

            if let Some(bounds) = period {
                let loan = PlacedMembership { bounds, ..loan.clone() };
                findings.notes.warnings.push(warn_of_loan(person, &loan));
                remaining.push(loan);
            }
        }
        remaining
    }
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

/// A dated row that the file has dropped looks like a loan too.
fn warn_of_loan(person: &UserImport, loan: &PlacedMembership) -> String {
    let PlacedMembership { group, place, bounds } = loan;
    let id = &person.row.id;
    let end = bounds.not_after.map(moment).unwrap_or_default();
    format!(
        "no row lists `{id}` in {group} at {place}, but that loan stays until {end}: to end it, \
         run `bailiwick user-group members remove {group} {id} --place {place}`"
    )
}
