//! What a sync does with a person's periods if the file has no column for a date.
//!
//! Only an ordinary membership keeps its period. A placed one may be a loan, and an expired one says
//! nothing about a job that the file lists now.

use std::collections::BTreeSet;

use bailiwick_policy::ids::UserGroupId;
use bailiwick_policy::model::temporary_places::has_time_left;
use bailiwick_policy::place::{Bounds, Place};

use super::{Job, JobReader, Listed, Position, Sync};

impl Sync<'_> {
    /// The period of the unexpired ordinary membership that a job continues. `own` are the person's
    /// places after the sync.
    pub(super) fn continuing_period(
        &self,
        group: &UserGroupId,
        place: &Place,
        before: &Position,
        rows: &[Listed],
        own: &[Place],
        reader: &JobReader<'_>,
    ) -> Option<Bounds> {
        let period = *before.memberships.ordinary.get(group)?;
        let stays_ordinary = self.kept_groups.contains(group) || is_uniform(group, rows, own);

        (stays_ordinary && reader.stores.cover(own, place) && has_time_left(period, reader.now))
            .then_some(period)
    }
}

/// Whether a job has no end or no start only because the file has no such column, although the
/// person's memberships for it all had one.
pub(super) fn lifts_date(
    job: &Job,
    before: &Position,
    rows: &[Listed],
    reader: &JobReader<'_>,
) -> bool {
    let was_own = reader.stores.cover(&before.places, &job.place);
    let counts_ordinary = was_own || takes_along(&job.group, before, rows);
    let held = before.memberships.periods(&job.group, &job.place, counts_ordinary);
    let lifts = |has_column: bool, has_date: &dyn Fn(&Bounds) -> bool| {
        !has_column && !has_date(&job.period) && !held.is_empty() && held.iter().all(has_date)
    };

    let starts_later = |period: &Bounds| period.not_before.is_some_and(|start| start > reader.now);
    lifts(reader.has_end_column, &|period| period.not_after.is_some())
        || lifts(reader.has_start_column, &starts_later)
}

/// Whether the rows give a group at each own place, for one and the same period.
fn is_uniform(group: &UserGroupId, rows: &[Listed], own: &[Place]) -> bool {
    let rows_at = |place| {
        rows_of(group, rows).filter(move |row| row.places.is_empty() || row.places.contains(place))
    };
    let periods = BTreeSet::from_iter(own.iter().flat_map(rows_at).map(|row| row.period));

    periods.len() == 1 && own.iter().all(|place| rows_at(place).next().is_some())
}

/// Whether a person moves a group away from all their own places.
fn takes_along(group: &UserGroupId, before: &Position, rows: &[Listed]) -> bool {
    !rows_of(group, rows).flat_map(|row| &row.places).any(|place| before.places.contains(place))
}

fn rows_of<'a>(group: &'a UserGroupId, rows: &'a [Listed]) -> impl Iterator<Item = &'a Listed> {
    rows.iter().filter(move |row| row.is_live && row.groups.contains(group))
}
