//! A plain import, which adds the jobs in a file and ends none.

use std::collections::BTreeSet;

use bailiwick_policy::command::{Field, PutMode};
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::model::temporary_places::has_time_left;
use bailiwick_policy::object::User;
use bailiwick_policy::place::Place;

use super::jobs::{JobReader, Listed, first_places, places_without_groups, sorted};
use super::memberships::{Job, Memberships, includes};
use super::{Findings, batching};
use crate::import::converting::notes::UserNote;
use crate::import::converting::rows::users::{JobRow, UserImport};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::{END_DATE, GROUPS, PLACES};

/// Sets the places and the memberships that each person gains.
pub(super) fn compare(
    people: &mut [UserImport],
    reader: &mut JobReader<'_>,
    findings: &mut Findings<'_>,
) {
    for person in people {
        compare_person(person, reader, findings);
    }

    reader.finish(findings);
    let sync = findings.layout.syntax.switch("sync");
    findings.notes.warn_of(UserNote::OtherJobsKept, &format!("to end those, add {sync}"));
    findings.notes.warn_of(UserNote::GroupsSpread, "a group applies at all of a user's own places");
}

fn compare_person(
    person: &mut UserImport,
    reader: &mut JobReader<'_>,
    findings: &mut Findings<'_>,
) {
    let rows = reader.read(person, findings);
    let user = reader.existing.user(person);
    let added_places = added_places(&rows, user, reader);
    if !added_places.is_empty() {
        person.row.places = Field::To(added_places);
    }
    person.effect.puts_user = user.is_none_or(|user| changes_user(person, user, reader));

    let own = own_places(person, user, reader);
    let before = Memberships::of(user, reader.existing, reader.now);
    let jobs = reader.jobs(&rows, &own, |group, place| {
        before.periods(group, place, reader.stores.cover(&own, place))
    });
    let mut after = before.clone();
    person.effect.memberships = reader.add(&mut after, &jobs, &own, findings);
    batching::check_deferrable(person, user, findings);

    let had = before.unexpired(user.map_or(&[], |user| &user.more().places), reader.now);
    if user.is_some_and(|user| user.active) && person.status_change.is_none() {
        check_past_leaver(&rows, &had, findings);
    }
    let mut gained = after.unexpired(&own, reader.now).into_iter().filter(|it| !had.contains(it));
    if let Some(spread) = gained.find(|it| is_spread(it, &rows, user, reader)) {
        report_spread(&spread, person, reader, findings);
    }
    if jobs.iter().any(|job| keeps_other_dates(job, &before, &own, reader)) {
        findings.note(UserNote::PeriodKept, person);
    }

    let lists_jobs = |row: &JobRow| row.names_places() && row.groups.is_some() && !row.is_inactive;
    if !reader.pools_places
        && person.jobs.iter().any(lists_jobs)
        && had.iter().any(|held| is_unlisted_job(held, &jobs, &before, reader))
    {
        findings.note(UserNote::OtherJobsKept, person);
    }
}

/// Refuses a person whose rows have all ended, but who still has one of those jobs. They may have
/// left, or the file may be older than their present contract.
fn check_past_leaver(
    rows: &[Listed],
    had: &BTreeSet<PlacedMembership>,
    findings: &mut Findings<'_>,
) {
    if rows.iter().any(|row| row.is_live) {
        return;
    }
    let is_held = |row: &&Listed| {
        had.iter().any(|it| {
            (row.groups.is_empty() || row.groups.contains(&it.group))
                && (row.places.is_empty() || row.places.contains(&it.place))
        })
    };
    let Some(row) = rows.iter().find(is_held) else { return };

    let message = format!(
        "the job has ended, but the user still has it: if they have left, give them an inactive \
         status or add {}; otherwise, correct or delete the row",
        findings.layout.syntax.switch("sync")
    );
    findings.errors.push(RowError::new(row.line, END_DATE, RowErrorCode::InvalidValue, message));
}

/// The places that become the person's own. A job adds none to an existing user, whose other groups
/// would apply there too.
fn added_places(rows: &[Listed], user: Option<&User>, reader: &JobReader<'_>) -> Vec<Place> {
    let has_job = |row: &Listed| row.is_live && !row.groups.is_empty();
    let adding = rows.iter().filter(|row| has_job(row) || row.adds_only_places());
    let live = sorted(adding.flat_map(|row| &row.places));
    match user {
        _ if reader.pools_places && !live.is_empty() => live,
        Some(_) => sorted(places_without_groups(rows)),
        None => first_places(rows),
    }
}

fn changes_user(person: &UserImport, user: &User, reader: &JobReader<'_>) -> bool {
    let row = &person.row;
    let (user_type, more) = row.applied_to(Some(user), PutMode::Import);
    let is_renamed = row.name.as_ref().is_some_and(|name| *name != user.name);

    let named = row.places.value().map(Vec::as_slice).unwrap_or_default();
    let temporary = reader.existing.temporary_places(&user.id);
    let makes_permanent = temporary.iter().any(|it| named.contains(&it.place));

    is_renamed || makes_permanent || user_type != user.user_type || more != *user.more()
}

/// All places at which an ordinary membership would apply, now or later.
fn own_places(person: &UserImport, user: Option<&User>, reader: &JobReader<'_>) -> Vec<Place> {
    let (_, more) = person.row.applied_to(user, PutMode::Import);
    let temporary = reader.existing.temporary_places(&person.row.id).iter().map(|it| &it.place);

    let places = sorted(more.places.iter().chain(temporary));
    if places.is_empty() { vec![Place::Org] } else { places }
}

/// Whether the person gains a group at a place although no row has both.
fn is_spread(
    gained: &PlacedMembership,
    rows: &[Listed],
    user: Option<&User>,
    reader: &JobReader<'_>,
) -> bool {
    let mut of_group = rows.iter().filter(|row| row.is_live && row.groups.contains(&gained.group));
    let is_listed = of_group.any(|row| row.places.is_empty() || row.places.contains(&gained.place));

    let Some(user) = user else { return !is_listed };
    let more = user.more();
    let was_member = more.groups.iter().any(|it| it.group == gained.group)
        && reader.stores.cover(&more.places, &gained.place);
    // Whoever added a temporary place has asked for all groups to apply there.
    let is_temporary =
        reader.existing.temporary_places(&user.id).iter().any(|it| it.place == gained.place);

    !is_listed && !was_member && !is_temporary
}

/// A file without groups asks for further places, and so does a person's only row in the format of
/// an export (UM-18). Other rows may mean instead that each group applies only at its row's places.
fn report_spread(
    PlacedMembership { group, place, .. }: &PlacedMembership,
    person: &UserImport,
    reader: &JobReader<'_>,
    findings: &mut Findings<'_>,
) {
    if !findings.has_column(GROUPS) || (reader.pools_places && person.jobs.len() == 1) {
        return findings.note(UserNote::GroupsSpread, person);
    }

    let mut remedy = "give each row a group".to_owned();
    if let Some(header) = findings.header_of(PLACES).filter(|_| reader.pools_places) {
        let map = findings.layout.syntax.option("map", &format!("{PLACES}={header}"));
        remedy += &format!(" and add {map}");
    }
    let message = format!(
        "the user would be in `{group}` at {place}, although no row has both: to grant that, list \
         both in one row; to grant each group only at the places in its row, {remedy}"
    );
    findings.errors.push(RowError::new(person.line, PLACES, RowErrorCode::InvalidValue, message));
}

/// Whether a membership outlasts a job, or has expired and is not renewed by a row without dates.
fn keeps_other_dates(
    job: &Job,
    before: &Memberships,
    own: &[Place],
    reader: &JobReader<'_>,
) -> bool {
    let held = before.periods(&job.group, &job.place, reader.stores.cover(own, &job.place));
    let is_longer = held.iter().any(|it| *it != job.period && includes(*it, job.period));
    is_longer || !has_time_left(job.period, reader.now)
}

/// Whether a sync would end or shorten a membership. It leaves loans and linked groups.
fn is_unlisted_job(
    held: &PlacedMembership,
    jobs: &[Job],
    before: &Memberships,
    reader: &JobReader<'_>,
) -> bool {
    let mut alike = jobs.iter().filter(|job| job.group == held.group && job.place == held.place);
    let is_loan = before.placed.contains(held) && held.bounds.not_after.is_some();
    let is_exempt = reader.existing.group_links.contains_key(&held.group)
        || (is_loan && alike.clone().next().is_none());

    !is_exempt && !alike.any(|job| includes(job.period, held.bounds))
}
