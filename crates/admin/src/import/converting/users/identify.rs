//! Matches rows with existing users, and derives IDs for new users (UM-18).

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::ids::{ExternalId, OrgCode, UserId};
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::fold;
use bailiwick_policy::object::User;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::version::ClusterVersion;

use super::{Existing, Findings, external_ids};
use crate::backend::{CallError, Reader};
use crate::import::converting::notes::UserNote;
use crate::import::converting::rows::users::{UserImport, numbered_id};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::EXTERNAL_ID;

/// The highest numeric suffix that is tried for a derived ID.
const ID_NUMBER_MAX: usize = 100;

const READMIT: &str = "bailiwick user readmit";

/// Sets the ID of each row, and reports derived IDs that belong to somebody else.
pub(super) async fn identify(
    reader: &impl Reader,
    org: &OrgCode,
    rows: &mut Vec<UserImport>,
    existing: &Existing,
    findings: &mut Findings<'_>,
) -> Result<(), CallError> {
    let is_id_mapped = findings.layout.mapping("id").is_some();
    let claimed = claimed_users(rows, existing);
    for row in rows.iter_mut() {
        let holder = row.email.as_deref().and_then(|email| existing.by_email.get(&fold(email)));
        match holder {
            Some(user) if row.by_email => row.row.id = user.clone(),
            // An ID from another system names only new users.
            Some(user)
                if is_id_mapped
                    && !existing.users.contains_key(&row.row.id)
                    && !claimed.by_id.contains(user) =>
            {
                row.row.id = user.clone();
                findings.note(UserNote::IdKept, row);
            }
            None if row.by_email => match_without_address(row, existing, &claimed, findings),
            Some(_) | None => {}
        }
    }

    let is_sync = findings.layout.users.sync.is_some();
    let knows_removed_users = reader.cluster_version().await? >= ClusterVersion::V6;
    if knows_removed_users {
        drop_removed_users(reader, org, rows, existing, findings).await?;
    }
    if knows_removed_users || !is_sync {
        let new = rows.iter_mut().filter(|row| row.by_email && existing.user(row).is_none());
        skip_retired_ids(reader, org, new.collect()).await?;
    }
    if is_sync {
        drop_retired_ids(reader, org, rows, existing, findings).await?;
    }

    let conflicts = id_conflicts(rows, &existing.users);
    findings.errors.extend(if conflicts.is_empty() { repeated_users(rows) } else { conflicts });
    Ok(())
}

/// The users that rows name directly.
struct Claimed {
    by_id: HashSet<UserId>,
    by_email: HashSet<UserId>,
}

fn claimed_users(rows: &[UserImport], existing: &Existing) -> Claimed {
    let holder = |row: &UserImport| existing.by_email.get(&fold(row.email.as_deref()?)).cloned();
    Claimed {
        by_id: rows.iter().filter(|row| !row.by_email).map(|row| row.row.id.clone()).collect(),
        by_email: rows.iter().filter_map(holder).collect(),
    }
}

/// Matches a row whose address is unknown by its external ID, or else by its sign-in name.
fn match_without_address(
    row: &mut UserImport,
    existing: &Existing,
    claimed: &Claimed,
    findings: &mut Findings<'_>,
) {
    let is_free =
        |user: &&UserId| !claimed.by_id.contains(*user) && !claimed.by_email.contains(*user);
    let by_external_id = row.external_id.value().and_then(|id| existing.by_external_id.get(id));
    let by_name = row.sign_in_name.as_deref().and_then(|name| existing.by_email.get(&fold(name)));

    let (user, note) = match (by_name.filter(is_free), by_external_id.filter(is_free)) {
        (Some(user), _) => {
            // Tokens may name the user by this address.
            row.row.email = Field::Keep;
            (user, UserNote::AddressKept)
        }
        (None, Some(user)) => (user, UserNote::AddressChanged),
        (None, None) => return,
    };

    row.row.id = user.clone();
    row.by_email = false;
    findings.note(note, row);
}

/// Adds a numeric suffix to derived IDs that belonged to removed users. IDs are never reused, and
/// this lets a readmitted user be imported again.
async fn skip_retired_ids(
    reader: &impl Reader,
    org: &OrgCode,
    mut rows: Vec<&mut UserImport>,
) -> Result<(), CallError> {
    for number in 2..=ID_NUMBER_MAX {
        let retired = retired_ids(reader, org, rows.iter().map(|row| row.row.id.clone()).collect());
        let retired = retired.await?;
        rows.retain(|row| retired.contains(&row.row.id));
        if rows.is_empty() {
            break;
        }
        for row in &mut rows {
            if let Some(id) = row.email.as_deref().and_then(|email| numbered_id(email, number)) {
                row.row.id = id;
            }
        }
    }
    Ok(())
}

/// Drops the rows of removed users (UM-28), and reports the rows that would give one of their
/// identifiers to an existing user.
async fn drop_removed_users(
    reader: &impl Reader,
    org: &OrgCode,
    rows: &mut Vec<UserImport>,
    existing: &Existing,
    findings: &mut Findings<'_>,
) -> Result<(), CallError> {
    let asked: Vec<&UserImport> =
        rows.iter().filter(|row| gains_identifier(row, existing)).collect();
    let mut dropped_lines = HashSet::new();

    for chunk in asked.chunks(IMPORT_ROWS_MAX) {
        for fault in reader.validate_rows(&identifiers_command(chunk, org)).await? {
            let Some(row) = usize::try_from(fault.row).ok().and_then(|row| chunk.get(row)) else {
                continue;
            };

            let (column, identifier) = faulty_identifier(row, &fault.column);
            if existing.user(row).is_some() {
                let message = format!("{}: pass `{identifier}` to `{READMIT}`", fault.cause);
                findings.reject(row.line, column, &fault.code, message);
            } else {
                let listed = findings.notes.users.entry(UserNote::Removed).or_default();
                listed.push(identifier.to_owned());
                dropped_lines.insert(row.line);
            }
        }
    }

    rows.retain(|row| !dropped_lines.contains(&row.line));
    let remedy = format!("to rehire one, run `{READMIT}` with the name that is listed here");
    findings.notes.warn_of(UserNote::Removed, &remedy);
    Ok(())
}

fn gains_identifier(row: &UserImport, existing: &Existing) -> bool {
    let Some(user) = existing.user(row) else { return true };
    let is_new = |id: &ExternalId| existing.by_external_id.get(id) != Some(&user.id);
    row.changes_email(user) || row.external_id.value().is_some_and(is_new)
}

/// The change whose faults are the rows of removed users.
fn identifiers_command(people: &[&UserImport], org: &OrgCode) -> Command {
    let to_row = |person: &&UserImport| UserRow {
        email: person.email.clone().map_or(Field::Keep, Field::To),
        ..UserRow::new(person.row.id.clone())
    };
    let rows = people.iter().map(to_row).collect();
    let put = Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows };

    let edits = people.iter().filter_map(|person| external_ids::edit(person, org)).collect();
    Mutation::Compound { org: org.clone(), parts: vec![Mutation::Basic(put)], edits }.into_command()
}

/// The file's column and the row's value for the field that a fault names.
fn faulty_identifier<'a>(row: &'a UserImport, field: &str) -> (&'static str, &'a str) {
    match (field, &row.email, row.external_id.value()) {
        ("email", Some(email), _) => ("email", email),
        ("external_id", _, Some(id)) => (EXTERNAL_ID, id.as_str()),
        _id => ("id", row.row.id.as_str()),
    }
}

/// Drops the new rows whose ID or external ID is a retired ID. A sync must keep running, and before
/// cluster version 6 nothing else shows that a row is a removed user's.
async fn drop_retired_ids(
    reader: &impl Reader,
    org: &OrgCode,
    rows: &mut Vec<UserImport>,
    existing: &Existing,
    findings: &mut Findings<'_>,
) -> Result<(), CallError> {
    let possible_ids = |row: &UserImport| -> Vec<UserId> {
        if existing.user(row).is_some() {
            return Vec::new();
        }
        let external_id = row.external_id.value().and_then(|id| id.as_str().parse::<UserId>().ok());
        external_id.into_iter().chain([row.row.id.clone()]).collect()
    };
    let retired = retired_ids(reader, org, rows.iter().flat_map(possible_ids).collect()).await?;

    for row in rows.extract_if(.., |row| possible_ids(row).iter().any(|id| retired.contains(id))) {
        findings.note(UserNote::IdRetired, &row);
    }
    let remedy = "to rehire one, run `bailiwick user create` with their address and a new ID, and \
                  replace the old ID if their row has it";
    findings.notes.warn_of(UserNote::IdRetired, remedy);
    Ok(())
}

/// Returns the IDs that belonged to removed users.
async fn retired_ids(
    reader: &impl Reader,
    org: &OrgCode,
    ids: Vec<UserId>,
) -> Result<HashSet<UserId>, CallError> {
    let mut retired = HashSet::new();
    for chunk in ids.chunks(IMPORT_ROWS_MAX) {
        let rows = chunk.iter().cloned().map(UserRow::new).collect();
        let command = Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows };

        for fault in reader.validate_rows(&command).await? {
            if fault.code == RejectionCode::IdRetired.as_str() {
                retired.extend(
                    usize::try_from(fault.row).ok().and_then(|row| chunk.get(row)).cloned(),
                );
            }
        }
    }
    Ok(retired)
}

/// Reports rows that are one user although their addresses differ, or one of them has none.
fn repeated_users(rows: &[UserImport]) -> Vec<RowError> {
    let mut first_lines = HashMap::new();
    let mut errors = Vec::new();
    for row in rows {
        let first = *first_lines.entry(&row.row.id).or_insert(row.line);
        if first != row.line {
            let message = format!(
                "line {first} is also `user:{}`, with another email address: give all of a \
                 person's rows the same one",
                row.row.id
            );
            errors.push(RowError::new(row.line, "email", RowErrorCode::ConflictingRows, message));
        }
    }
    errors
}

/// Reports rows whose derived ID belongs to a user with another email address, in the organisation
/// or in the file.
fn id_conflicts<'a>(
    rows: &'a [UserImport],
    by_id: &'a HashMap<UserId, Arc<User>>,
) -> Vec<RowError> {
    let name = |row: &'a UserImport| row.email.as_deref().unwrap_or(row.row.id.as_str());
    let mut holders: HashMap<&UserId, &str> =
        rows.iter().filter(|row| !row.by_email).map(|row| (&row.row.id, name(row))).collect();

    let mut errors = Vec::new();
    for row in rows.iter().filter(|row| row.by_email) {
        let id = &row.row.id;
        let email = name(row);
        let holder = match by_id.get(id) {
            Some(user) => user.more().email.as_deref().unwrap_or(user.name.as_str()),
            None => *holders.entry(id).or_insert(email),
        };
        if fold(holder) != fold(email) {
            let message = format!(
                "the ID `{id}` derived from `{email}` is already used by `{holder}`: add an `id` \
                 column with a unique ID for each user"
            );
            errors.push(RowError::new(row.line, "email", RowErrorCode::IdConflict, message));
        }
    }
    errors
}

/// Completes the name and profile of a row. A new user without a name is named after the address.
pub(super) fn complete(row: &mut UserImport, existing: Option<&User>) {
    let is_new = existing.is_none();
    let before = existing.map(|user| user.more().profile.clone()).unwrap_or_default();
    let after = row.profile(before.clone());

    if row.row.name.is_none() {
        row.row.name = row.name_of_parts(&after, is_new);
    }
    if is_new && row.row.name.is_none() {
        row.row.name = row.email.as_deref().and_then(|email| email.parse().ok());
    }

    row.row.profile = (after != before).then_some(after);
}
