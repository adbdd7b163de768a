//! Packs whole people into batches, so that an interrupted import leaves each of them either as
//! they were or as the file says.
//!
//! A person can span several batches in two cases: their memberships exceed one batch, or a sync
//! suspends them before it changes them. Repeating the import compares the file with the state
//! again, and sends what is still missing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, PutMode, Reference, Verb};
use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::limits::{COMPOUND_PARTS_MAX, IMPORT_ROWS_MAX};
use bailiwick_policy::model::memberships::{PlaceMembers, Placement};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::User;
use bailiwick_policy::outcome::RejectionCode;

use super::{Existing, Findings, Leavers, external_ids, status};
use crate::import::converting::batch::{Batch, push_batches};
use crate::import::converting::rows::users::{Addition, UserImport};
use crate::import::error::ImportError;
use crate::import::recognising::columns::GROUPS;
use crate::submit::BATCH_BYTES_MAX;

/// The parts of a batch that remain after those that put, resume and suspend users.
const MEMBERSHIP_PARTS_MAX: usize = COMPOUND_PARTS_MAX - 3;
/// The people in one batch of a sync. Each can have several changed objects.
const SYNC_PEOPLE_MAX: usize = 500;

/// Puts first the people who may release an address or an external ID that another takes. Those
/// with the same memberships come together, because they share the parts of a batch.
pub(super) fn sort(people: &mut [UserImport], existing: &Existing) {
    people.sort_by_cached_key(|person| {
        (!may_release_identifier(person, existing), person.effect.memberships.clone())
    });
}

fn may_release_identifier(person: &UserImport, existing: &Existing) -> bool {
    let Some(user) = existing.user(person) else { return false };
    person.changes_email(user) || !person.external_id.is_keep()
}

/// A later batch that continues a new user cannot be validated until the first is applied.
pub(super) fn check_deferrable(
    person: &UserImport,
    user: Option<&User>,
    findings: &mut Findings<'_>,
) {
    let count = person.effect.memberships.len();
    if findings.layout.deferral.is_some() && user.is_none() && count > MEMBERSHIP_PARTS_MAX {
        let message = format!(
            "this new user needs {count} memberships, but one proposal or schedule holds \
             {MEMBERSHIP_PARTS_MAX}: import some of their rows first"
        );
        findings.reject(person.line, GROUPS, RejectionCode::TooMany.as_str(), message);
    }
}

/// The command that creates and updates users, without their statuses and memberships.
pub(crate) fn put_command<'a>(
    people: impl IntoIterator<Item = &'a UserImport>,
    org: &OrgCode,
) -> Command {
    let rows = people.into_iter().map(|person| person.row.clone()).collect();
    Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows }
}

/// The batches of a plain import. One without rows continues the batch before it.
pub(crate) fn batches(people: &[UserImport], org: &OrgCode) -> Result<Vec<Batch>, ImportError> {
    let in_range = |range: Range<usize>| people.get(range).unwrap_or_default();

    let mut packed = Vec::new();
    for range in ranges(people) {
        push_batches(
            &|range| first_command(in_range(range), org),
            range,
            BATCH_BYTES_MAX,
            &mut packed,
        )?;
    }

    let mut all = Vec::new();
    for batch in packed {
        let memberships = membership_commands(in_range(batch.rows.clone()), org);
        let rest = memberships.into_iter().skip(MEMBERSHIP_PARTS_MAX);
        let end = batch.rows.end;
        all.push(batch);
        all.extend(rest.map(|command| Batch { command, rows: end..end }));
    }
    Ok(all)
}

/// The batches of a sync. Suspensions come first and alone, so that they need no approval.
pub(crate) fn sync_batches(
    people: &[UserImport],
    leavers: &Leavers,
    org: &OrgCode,
) -> Result<Vec<Batch>, ImportError> {
    let mut batches = Vec::new();
    for (users, missing) in [(&leavers.suspended, false), (&leavers.missing, true)] {
        for users in users.chunks(IMPORT_ROWS_MAX).map(<[_]>::to_vec) {
            let suspension =
                Mutation::SetUsersActive { org: org.clone(), users, active: false, missing };
            batches.push(Batch { command: suspension.into_command(), rows: 0..0 });
        }
    }

    let changes = |range: Range<usize>| {
        let people = people.get(range).unwrap_or_default();
        people.iter().flat_map(|person| person.effect.changes.clone()).collect::<Vec<_>>()
    };
    let command =
        |range| Mutation::Apply { org: org.clone(), changes: changes(range) }.into_command();
    for start in (0..people.len()).step_by(SYNC_PEOPLE_MAX) {
        let range = start..people.len().min(start + SYNC_PEOPLE_MAX);
        push_batches(&command, range, BATCH_BYTES_MAX, &mut batches)?;
    }
    Ok(batches)
}

/// Splits the people into ranges whose memberships fit into one batch, unless one person's do not.
fn ranges(people: &[UserImport]) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    let mut parts = BTreeSet::new();
    for (index, person) in people.iter().enumerate() {
        parts.extend(&person.effect.memberships);
        match ranges.last_mut() {
            Some(last) if last.len() < IMPORT_ROWS_MAX && parts.len() <= MEMBERSHIP_PARTS_MAX => {
                last.end += 1;
            }
            Some(_) | None => {
                ranges.push(index..index + 1);
                parts = BTreeSet::from_iter(&person.effect.memberships);
            }
        }
    }
    ranges
}

/// The compound change for a range of people. It is atomic, so a new user who is suspended is never
/// active.
fn first_command(people: &[UserImport], org: &OrgCode) -> Command {
    // An admin may not put an existing user, even unchanged.
    let put: Vec<&UserImport> = people.iter().filter(|person| person.effect.puts_user).collect();
    let mut commands = Vec::from_iter((!put.is_empty()).then(|| put_command(put, org)));

    // Resuming comes first, in case it provides the owner who replaces a suspended one.
    commands
        .extend([true, false].into_iter().filter_map(|active| status::bulk(people, org, active)));
    commands.extend(membership_commands(people, org).into_iter().take(MEMBERSHIP_PARTS_MAX));

    let attachments = people.iter().filter_map(|person| external_ids::edit(person, org)).collect();
    Compound { org: org.clone(), commands, attachments }.into_command()
}

/// One command for each group, place and period.
fn membership_commands(people: &[UserImport], org: &OrgCode) -> Vec<Command> {
    let mut members: BTreeMap<&Addition, Vec<UserId>> = BTreeMap::new();
    for person in people {
        for addition in &person.effect.memberships {
            members.entry(addition).or_default().push(person.row.id.clone());
        }
    }
    members.into_iter().map(|(addition, users)| membership_command(addition, users, org)).collect()
}

fn membership_command(addition: &Addition, users: Vec<UserId>, org: &OrgCode) -> Command {
    let org = org.clone();
    let group = Reference::from(addition.group.as_str());
    let bounds = addition.period;

    let Some(place) = addition.place.clone() else {
        let applications = Vec::new();
        return Command::AssignMembers { org, group, verb: Verb::Add, users, bounds, applications };
    };
    let request =
        PlaceMembers { group, users, places: vec![place], change: Placement::Add(bounds) };
    Mutation::PlaceMembers { org, request }.into_command()
}
