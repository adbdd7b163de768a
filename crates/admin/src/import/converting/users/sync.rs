//! A sync, which makes the file authoritative for the people in it. Like a policy file, it replaces
//! each changed user and their attachments in one batch.

mod changes;
mod loans;
mod periods;

use std::collections::HashSet;
use std::sync::Arc;

use bailiwick_policy::command::Field;
use bailiwick_policy::ids::{OrgCode, UserGroupId, UserId};
use bailiwick_policy::model::temporary_places::has_time_left;
use bailiwick_policy::object::{User, UserType};
use bailiwick_policy::place::Place;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::ApiError;

use super::jobs::{JobReader, Listed, first_places, places_without_groups, sorted};
use super::memberships::{Job, Memberships};
use super::{Existing, Findings, Leavers};
use crate::backend::{CallError, Reader};
use crate::import::converting::notes::UserNote;
use crate::import::converting::rows::status::Status;
use crate::import::converting::rows::users::UserImport;
use crate::import::error::{ImportError, RowError, RowErrorCode};
use crate::import::recognising::columns::{GROUPS, PLACES};
use crate::import::recognising::layout::SyncOptions;

/// Checks the caller, the cluster and the file's columns. Errors in the file are added to
/// `findings`.
pub(super) async fn can_start(
    reader: &impl Reader,
    findings: &mut Findings<'_>,
) -> Result<bool, CallError> {
    if !reader.is_owner().await? {
        let message = "permission denied: only an owner can sync users; a plain import can add \
                       the jobs at your places";
        return Err(CallError::new(ApiError::FORBIDDEN, message));
    }
    findings.notes.is_sync = true;

    // The header is invalid, which is already reported.
    if findings.notes.columns.is_empty() && !findings.errors.is_empty() {
        return Ok(false);
    }

    let line = findings.notes.lines_above_header + 1;
    let mut errors = Vec::new();
    for (column, usual) in [(PLACES, "Store"), (GROUPS, "Group")] {
        if findings.header_of(column).is_none() {
            let map = findings.layout.syntax.option("map", &format!("{column}=HEADER"));
            let message = format!("a sync requires a column `{usual}`: add it, or add {map}");
            errors.push(RowError::new(line, column, RowErrorCode::InvalidHeader, message));
        }
    }
    if findings.notes.rows == 0 {
        let message = "the file lists nobody: check that its export has completed";
        errors.push(RowError::new(line, "file", RowErrorCode::MissingValue, message));
    }

    let can_start = errors.is_empty();
    findings.errors.append(&mut errors);
    Ok(can_start)
}

/// Treats those whose jobs have all ended as inactive. Ending only their memberships would leave
/// them their permission sets, their roles and their way to sign in.
pub(super) fn dismiss_past_leavers(people: &mut [UserImport], reader: &mut JobReader<'_>) {
    for person in people {
        if reader.has_left(person) {
            person.status = Some(Status::Suspended);
        }
    }
}

/// Keeps an owner who has left from being suspended if they run the sync, or are the last one. The
/// policy would refuse that, and with it the suspensions of all other leavers.
pub(super) fn spare_owner(
    people: &mut [UserImport],
    caller: Option<UserId>,
    existing: &Existing,
    findings: &mut Findings<'_>,
) {
    let is_owner = |user: &&Arc<User>| user.active && user.user_type == UserType::Owner;
    let owners = existing.users.values().filter(is_owner).count();

    let mut leaving = Vec::from_iter(people.iter_mut().filter(|person| {
        person.status == Some(Status::Suspended)
            && existing.users.get(&person.row.id).as_ref().is_some_and(is_owner)
            && !existing.service_accounts.contains(&person.row.id)
    }));
    let is_none_left = leaving.len() == owners;
    let spared = leaving
        .iter_mut()
        .find(|person| caller.as_ref().map_or(is_none_left, |caller| *caller == person.row.id));
    let Some(owner) = spared else { return };

    owner.status = Some(Status::Active);
    let id = &owner.row.id;
    findings.notes.warnings.push(format!(
        "owner `{id}` has left, but stays active, because they run this sync or are the last owner: \
         have another owner run `bailiwick user suspend {id}`"
    ));
}

/// Leaves out service accounts, and owners unless they have left. Keeps the types of existing users.
pub(super) fn skip_exempt_users(
    people: &mut Vec<UserImport>,
    existing: &Existing,
    findings: &mut Findings<'_>,
) {
    people.retain_mut(|person| {
        let user_type = existing.user(person).map(|user| user.user_type);
        if user_type.is_some() {
            person.row.user_type = None;
        }

        let is_owner = user_type.or(person.row.user_type) == Some(UserType::Owner);
        let has_left = user_type.is_some() && person.status == Some(Status::Suspended);
        let is_exempt =
            (is_owner && !has_left) || existing.service_accounts.contains(&person.row.id);
        if is_exempt {
            findings.note(UserNote::Skipped, person);
        }
        !is_exempt
    });
}

/// Sets the changes of each person, and returns who leaves.
pub(super) async fn compare(
    reader: &impl Reader,
    org: &OrgCode,
    people: &mut [UserImport],
    options: &SyncOptions,
    jobs: &mut JobReader<'_>,
    findings: &mut Findings<'_>,
) -> Result<Leavers, ImportError> {
    let stores_marks = reader.cluster_version().await? >= ClusterVersion::V6;
    let sync = Sync { org, stores_marks, kept_groups: kept_groups(options, jobs)? };
    for person in people.iter_mut() {
        let rows = jobs.read(person, findings);
        sync.compare_person(person, &rows, jobs, findings);
    }
    jobs.finish(findings);

    let remedy = "to limit them, add the columns `Start date` and `End date`, or delete their rows";
    findings.notes.warn_of(UserNote::DateLifted, remedy);

    let mut leavers = Leavers::among(people, jobs.existing);
    if let Some(selector) = &options.suspend_missing {
        leavers.add_missing(reader, org, selector, people, jobs, findings.notes).await?;
    }

    if !stores_marks {
        leavers.forget_reasons();
        let remedy = "until `cluster upgrade`, a job whose row was deleted looks like a loan: to \
                      end one, run `bailiwick user-group members remove GROUP USER --place PLACE`";
        findings.notes.warn_of(UserNote::LoansKept, remedy);
    }
    Ok(leavers)
}

/// The groups that nobody leaves: those that a directory manages, and those in the options.
fn kept_groups(
    options: &SyncOptions,
    reader: &JobReader<'_>,
) -> Result<HashSet<UserGroupId>, ImportError> {
    let mut kept: HashSet<UserGroupId> = reader.existing.group_links.keys().cloned().collect();
    for name in &options.keep_groups {
        let unknown = || ImportError::InvalidOption {
            option: "keep-group",
            message: format!("is invalid: {}", reader.groups.not_found(name)),
        };
        kept.insert(reader.groups.id(name).ok_or_else(unknown)?.clone());
    }
    Ok(kept)
}

struct Sync<'a> {
    org: &'a OrgCode,
    /// Whether the cluster can store what came from a sync.
    stores_marks: bool,
    kept_groups: HashSet<UserGroupId>,
}

/// A person's permanent places and memberships.
#[derive(PartialEq)]
struct Position {
    places: Vec<Place>,
    memberships: Memberships,
}

impl Sync<'_> {
    fn compare_person(
        &self,
        person: &mut UserImport,
        rows: &[Listed],
        reader: &JobReader<'_>,
        findings: &mut Findings<'_>,
    ) {
        let user = reader.existing.user(person);
        let before = Position {
            places: user.map(|user| reader.existing.permanent_places(user)).unwrap_or_default(),
            memberships: Memberships::of(user, reader.existing, reader.now),
        };

        let places = own_places(person, user, &before.places, rows);
        if !places.is_empty() {
            person.row.places = Field::To(places.clone());
        }
        let jobs = reader.jobs(rows, &places, |group, place| {
            Vec::from_iter(self.continuing_period(group, place, &before, rows, &places, reader))
        });

        let mut memberships = before.memberships.clone();
        memberships.ordinary.retain(|group, _| self.kept_groups.contains(group));
        memberships.placed.retain(|it| self.kept_groups.contains(&it.group));
        add_jobs(&mut memberships, person, &before, &jobs, &places, reader, findings);
        let marks = self.job_marks(user, &memberships, &jobs);
        memberships
            .placed
            .extend(self.remaining_loans(person, &before, rows, &jobs, reader, findings));

        let after = Position { places, memberships };
        person.effect.changes = changes::of_person(self.org, person, &after, marks, reader);
        if jobs.iter().any(|job| periods::lifts_date(job, &before, rows, reader)) {
            findings.note(UserNote::DateLifted, person);
        }
        if let Some(note) = self.classify(person, &before, &after, &jobs, reader) {
            findings.note(note, person);
            if note == UserNote::Rehire {
                findings.notes.warnings.push(warn_of_rehire(person));
            }
        }
    }

    fn classify(
        &self,
        person: &UserImport,
        before: &Position,
        after: &Position,
        jobs: &[Job],
        reader: &JobReader<'_>,
    ) -> Option<UserNote> {
        let has_job = jobs.iter().any(|job| has_time_left(job.period, reader.now));
        let is_being_suspended = person.status_change.is_some_and(|change| !change.active);
        let is_being_resumed = person.status_change.is_some_and(|change| change.active);
        let Some(user) = reader.existing.user(person) else {
            return (has_job && !is_being_suspended).then_some(UserNote::Joiner);
        };

        let [had, has] = [before, after].map(|it| it.memberships.unexpired(&it.places, reader.now));
        let had_job = had.iter().any(|it| !self.kept_groups.contains(&it.group));

        // Someone who was suspended with a job may be under investigation.
        if !user.active && !is_being_resumed {
            let is_rehire = !had_job && has.iter().any(|it| !self.kept_groups.contains(&it.group));
            let note = if is_rehire { UserNote::Rehire } else { UserNote::StillSuspended };
            return has_job.then_some(note);
        }

        if is_being_suspended || (had_job && !has_job) {
            return Some(UserNote::Leaver);
        }
        (had != has || before.places != after.places).then_some(UserNote::Mover)
    }
}

/// An own place stays while it has a job, or while no job remains. An admin's places say what they
/// administer, so those above a store stay too, and an admin who keeps one gains no other.
fn own_places(
    person: &UserImport,
    user: Option<&User>,
    had: &[Place],
    rows: &[Listed],
) -> Vec<Place> {
    let listed = sorted(rows.iter().filter(|row| row.is_live).flat_map(|row| &row.places));
    let Some(user) = user else {
        return person.row.places.value().cloned().unwrap_or_else(|| first_places(rows));
    };
    if listed.is_empty() {
        return had.to_vec();
    }

    let is_admin = user.user_type == UserType::Admin;
    let stays =
        |place: &&Place| listed.contains(place) || (is_admin && !matches!(place, Place::Store(_)));
    match sorted(had.iter().filter(stays)) {
        staying if staying.is_empty() => first_places(rows),
        staying if is_admin => staying,
        staying => sorted(staying.iter().chain(places_without_groups(rows))),
    }
}

/// A temporary place extends the ordinary memberships that a person has, but not a new job.
fn add_jobs(
    memberships: &mut Memberships,
    person: &UserImport,
    before: &Position,
    jobs: &[Job],
    places: &[Place],
    reader: &JobReader<'_>,
    findings: &mut Findings<'_>,
) {
    let temporary = reader.existing.temporary_places(&person.row.id).iter().map(|it| &it.place);
    let all_places = sorted(places.iter().chain(temporary));

    for of_group in jobs.chunk_by(|one, next| one.group == next.group) {
        let is_held =
            of_group.iter().any(|job| before.memberships.ordinary.contains_key(&job.group));
        reader.add(memberships, of_group, if is_held { places } else { &all_places }, findings);
    }
}

fn warn_of_rehire(person: &UserImport) -> String {
    let id = &person.row.id;
    format!(
        "rehire `{id}` has a job again, but stays suspended: check why they were suspended, and to \
         resume them, run `bailiwick user resume {id}`"
    )
}
