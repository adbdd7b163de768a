//! Resolves a person's rows to jobs. A job is a group, a place and a period, which stay together.

use std::collections::{BTreeSet, HashSet};

use bailiwick_policy::authority::rights::is_administrative;
use bailiwick_policy::ids::{OrgCode, Tick, UserGroupId};
use bailiwick_policy::model::temporary_places::has_time_left;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::list::{Item, List};

use super::groups::Groups;
use super::linked::DIRECTORY_OWNED;
use super::memberships::{Job, Memberships, merged};
use super::periods::Periods;
use super::stores::Stores;
use super::{Existing, Findings};
use crate::backend::{CallError, Reader};
use crate::import::converting::notes::UserNote;
use crate::import::converting::rows::users::{Addition, JobRow, UserImport};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::{END_DATE, GROUPS, PLACES, START_DATE};
use crate::import::spelling::have_same_letters;

/// A row whose names and dates are resolved.
pub(super) struct Listed {
    pub line: u64,
    /// Empty if the row's groups apply at the person's own places.
    pub places: Vec<Place>,
    pub groups: Vec<UserGroupId>,
    pub period: Bounds,
    /// False if the row is inactive or has ended, and so grants nothing.
    pub is_live: bool,
}

impl Listed {
    /// Whether the row's places may become the person's own although it has no job. An own place
    /// has no period, so a row with one would grant more than it says.
    pub fn adds_only_places(&self) -> bool {
        self.is_live && self.groups.is_empty() && self.period == Bounds::ALWAYS
    }
}

/// What is needed to resolve rows: the organisation's stores, groups and users, and the time.
pub(super) struct JobReader<'a> {
    pub existing: &'a Existing,
    pub stores: Stores,
    pub groups: Groups,
    pub now: Tick,
    /// Whether the file has Bailiwick's own header for places. They then belong to the user, as in
    /// an export, and not to the row.
    pub pools_places: bool,
    periods: Periods,
    pub has_start_column: bool,
    pub has_end_column: bool,
    administrative_groups: HashSet<UserGroupId>,
}

impl<'a> JobReader<'a> {
    /// Reads only what the rows refer to.
    pub async fn new(
        reader: &impl Reader,
        org: &OrgCode,
        rows: &[UserImport],
        existing: &'a Existing,
        findings: &mut Findings<'_>,
    ) -> Result<Self, CallError> {
        let layout = findings.layout;
        let any_job = |test: fn(&JobRow) -> bool| rows.iter().flat_map(|row| &row.jobs).any(test);
        let has_dates = any_job(JobRow::has_dates);
        let has_groups = any_job(|job| job.groups.is_some()) || layout.users.sync.is_some();

        let mut stores = Stores::default();
        if has_dates || any_job(JobRow::names_places) {
            let all =
                List::Stores { zone: None, concept: None, group: None, active: None, below: false };
            for list in [all, List::Zones, List::Concepts] {
                stores.extend(reader.list(org, list).await?);
            }
        }
        let groups =
            if has_groups { reader.list(org, List::UserGroups).await? } else { Vec::new() };

        // The first release does not report its time, which only dates require.
        let now = match reader.time().await {
            Err(CallError::Refused(_)) if !has_dates => Tick(0),
            now => now?,
        };
        let has_own_header =
            findings.header_of(PLACES).is_some_and(|it| have_same_letters(it, PLACES));

        Ok(Self {
            existing,
            stores,
            groups: Groups::new(&groups, layout.syntax),
            now,
            pools_places: has_own_header
                && layout.mapping(PLACES).is_none()
                && layout.users.sync.is_none(),
            has_start_column: findings.has_column(START_DATE),
            has_end_column: findings.has_column(END_DATE),
            periods: Periods::new(rows, now, findings),
            administrative_groups: administrative_groups(reader, org, existing, now).await?,
        })
    }

    /// Resolves a person's rows. One that grants nothing may name a store or a group that is gone.
    pub fn read(&mut self, person: &UserImport, findings: &mut Findings<'_>) -> Vec<Listed> {
        let has_active_row = person.jobs.iter().any(|job| !job.is_inactive);

        let mut rows = Vec::new();
        let mut errors_of_first = None;
        for job in &person.jobs {
            let mut errors = Vec::new();
            let places = self.places(job, &mut errors);
            errors_of_first.get_or_insert_with(|| errors.clone());

            let groups = self.groups(job, &mut errors);
            let period = self.period(person, job, &places, &mut errors);

            // An export lists a suspended user with the groups that they return to.
            let is_active = !job.is_inactive || (self.pools_places && !has_active_row);
            let is_live = is_active && has_time_left(period, self.now);
            if is_live {
                findings.errors.append(&mut errors);
            }

            let note = match (is_active, is_live, &job.groups) {
                (false, ..) => has_active_row.then_some(UserNote::RowInactive),
                (true, false, _) => Some(UserNote::PeriodOver),
                (true, true, None) => (period != Bounds::ALWAYS).then_some(UserNote::DatesUnused),
                (true, true, Some(_)) => None,
            };
            if let Some(note) = note {
                findings.note(note, person);
            }
            rows.push(Listed { line: job.line, places, groups, period, is_live });
        }

        // A new person without a live row still needs a place, which their first row provides.
        if self.existing.user(person).is_none() && !rows.iter().any(|row| row.is_live) {
            findings.errors.extend(errors_of_first.into_iter().flatten());
        }
        self.check_blank_stores(person, &rows, findings);
        rows
    }

    /// Whether each of a person's rows is inactive or has ended. [`Self::read`] reports the errors.
    pub fn has_left(&mut self, person: &UserImport) -> bool {
        let mut errors = Vec::new();
        person.jobs.iter().filter(|job| !job.is_inactive).all(|job| {
            job.end.is_some() && {
                let places = self.places(job, &mut errors);
                !has_time_left(self.period(person, job, &places, &mut errors), self.now)
            }
        })
    }

    /// The jobs in a person's live rows. A limit for which the file has no column is taken from
    /// `held_periods`, the periods that the person has for a group and a place.
    pub fn jobs(
        &self,
        rows: &[Listed],
        own: &[Place],
        held_periods: impl Fn(&UserGroupId, &Place) -> Vec<Bounds>,
    ) -> Vec<Job> {
        let mut jobs = Vec::new();
        for row in rows.iter().filter(|row| row.is_live) {
            let places = if row.places.is_empty() || self.pools_places { own } else { &row.places };
            let line = row.line;
            for group in &row.groups {
                for place in places {
                    for period in self.complete(row.period, held_periods(group, place)) {
                        jobs.push(Job { group: group.clone(), period, place: place.clone(), line });
                    }
                }
            }
        }
        merged(jobs)
    }

    /// Adds jobs to a person's memberships, and reports those that the policy would refuse.
    pub fn add(
        &self,
        memberships: &mut Memberships,
        jobs: &[Job],
        own: &[Place],
        findings: &mut Findings<'_>,
    ) -> Vec<Addition> {
        let mut additions = Vec::new();
        for job in jobs {
            if memberships.cover(job, own, &self.stores) {
                continue;
            }

            let addition = memberships.add(job, jobs, own, self.now);
            if let Some((code, message)) = self.find_obstacle(&addition, memberships) {
                findings.reject(job.line, GROUPS, code, message);
            }
            additions.push(addition);
        }
        additions
    }

    /// Adds the notes about the whole file.
    pub fn finish(&self, findings: &mut Findings<'_>) {
        if self.periods.assumes_utc() {
            findings
                .notes
                .assumed
                .push("dates are in UTC at stores without a time zone".to_owned());
        }
    }

    fn places(&mut self, job: &JobRow, errors: &mut Vec<RowError>) -> Vec<Place> {
        let mut places = job.places.clone();
        let names = Vec::from_iter(job.stores.iter().flat_map(|text| self.stores.split(text)));
        for name in names {
            match self.stores.find(name, !job.is_inactive) {
                Ok(code) => places.push(Place::Store(code)),
                Err(message) => {
                    errors.push(RowError::new(
                        job.line,
                        PLACES,
                        RowErrorCode::InvalidValue,
                        message,
                    ));
                }
            }
        }
        places
    }

    fn groups(&mut self, job: &JobRow, errors: &mut Vec<RowError>) -> Vec<UserGroupId> {
        let Some(cell) = &job.groups else { return Vec::new() };
        self.groups.in_cell(cell).unwrap_or_else(|messages| {
            let code = RowErrorCode::Rejected(RejectionCode::UserGroupUnknown.as_str().to_owned());
            let to_error = |message| RowError::new(job.line, GROUPS, code.clone(), message);
            errors.extend(messages.into_iter().map(to_error));
            Vec::new()
        })
    }

    fn period(
        &mut self,
        person: &UserImport,
        job: &JobRow,
        places: &[Place],
        errors: &mut Vec<RowError>,
    ) -> Bounds {
        let own = self.existing.user(person).map(|user| &user.more().places);
        let own = own.or(person.row.places.value()).map(Vec::as_slice).unwrap_or_default();
        let places = if places.is_empty() { own } else { places };

        self.periods.read(job, places, &self.stores).unwrap_or_else(|error| {
            errors.push(error);
            Bounds::ALWAYS
        })
    }

    /// A group without a store applies at the person's own places, which other rows would decide.
    fn check_blank_stores(
        &self,
        person: &UserImport,
        rows: &[Listed],
        findings: &mut Findings<'_>,
    ) {
        let live =
            || person.jobs.iter().zip(rows).filter(|(_, row)| row.is_live).map(|(job, _)| job);
        if self.pools_places || !live().any(JobRow::names_places) {
            return;
        }

        for job in live().filter(|job| job.groups.is_some() && !job.names_places()) {
            let message = "a store is required, because the person's other rows have one";
            findings.errors.push(RowError::new(
                job.line,
                PLACES,
                RowErrorCode::MissingValue,
                message,
            ));
        }
    }

    /// Completes a row's period from each held one. Expired periods count only if there is no
    /// other.
    fn complete(&self, period: Bounds, mut held: Vec<Bounds>) -> Vec<Bounds> {
        if held.iter().any(|it| has_time_left(*it, self.now)) {
            held.retain(|it| has_time_left(*it, self.now));
        }

        let combine = |held: Bounds| Bounds {
            not_before: if self.has_start_column { period.not_before } else { held.not_before },
            not_after: if self.has_end_column { period.not_after } else { held.not_after },
        };
        let is_valid =
            |it: &Bounds| it.not_before.zip(it.not_after).is_none_or(|(from, to)| from < to);
        let periods: Vec<Bounds> = held.into_iter().map(combine).filter(is_valid).collect();
        if periods.is_empty() { vec![period] } else { periods }
    }

    /// The code and the message with which the policy would refuse a membership (UM-26, UM-45).
    fn find_obstacle(
        &self,
        Addition { group, place, period }: &Addition,
        memberships: &Memberships,
    ) -> Option<(&'static str, String)> {
        if let Some(link) = self.existing.group_links.get(group)
            && (place.is_none() || !memberships.is_ordinary_for(group, *period))
        {
            let message = format!(
                "directory `{}` manages the members of `{group}`: add the user there, or remove \
                 the group from this row",
                link.directory
            );
            return Some((DIRECTORY_OWNED, message));
        }

        let needs = format!("this job needs a membership of its own at {}", place.as_ref()?);
        self.administrative_groups.contains(group).then(|| {
            let message = format!(
                "{needs}, but `{group}` grants Administration permissions, which apply only at all \
                 of a user's own places: use another group, or change the user's places"
            );
            (RejectionCode::PermissionUnavailable.as_str(), message)
        })
    }
}

/// The own places of a new person: those of their first current job, or else of their first row,
/// those with identical jobs, and those of rows without groups.
pub(super) fn first_places(rows: &[Listed]) -> Vec<Place> {
    let placed = || rows.iter().filter(|row| !row.places.is_empty());
    let live = || placed().filter(|row| row.is_live);
    let current = live().find(|row| row.period.not_before.is_none() && !row.groups.is_empty());
    let Some(first) = current.or_else(|| live().next()).or_else(|| placed().next()) else {
        return Vec::new();
    };

    let jobs_at = |place: &Place| -> BTreeSet<(&UserGroupId, Bounds)> {
        let rows = live().filter(|row| row.places.contains(place));
        rows.flat_map(|row| row.groups.iter().map(|group| (group, row.period))).collect()
    };
    let first_jobs = first.places.first().map(jobs_at);
    let named = live().filter(|row| !row.groups.is_empty()).flat_map(|row| &row.places);
    let identical = named.filter(|place| Some(jobs_at(place)) == first_jobs);

    sorted(first.places.iter().chain(identical).chain(places_without_groups(rows)))
}

pub(super) fn places_without_groups(rows: &[Listed]) -> impl Iterator<Item = &Place> {
    rows.iter().filter(|row| row.adds_only_places()).flat_map(|row| &row.places)
}

pub(super) fn sorted<'a>(places: impl IntoIterator<Item = &'a Place>) -> Vec<Place> {
    BTreeSet::from_iter(places).into_iter().cloned().collect()
}

/// The groups that grant an Administration permission.
async fn administrative_groups(
    reader: &impl Reader,
    org: &OrgCode,
    existing: &Existing,
    now: Tick,
) -> Result<HashSet<UserGroupId>, CallError> {
    if existing.group_sets.is_empty() {
        return Ok(HashSet::new());
    }

    let mut sets = HashSet::new();
    for item in reader.list(org, List::Sets).await? {
        if let Item::Set { set, .. } = item
            && is_administrative(&set.grants)
        {
            sets.insert(set.id.clone());
        }
    }

    let mut groups = HashSet::new();
    for (group, grants) in &existing.group_sets {
        if grants.iter().any(|it| sets.contains(&it.set) && has_time_left(it.bounds, now)) {
            groups.insert(group.clone());
        }
    }
    Ok(groups)
}
