//! Matches the rows of a user import with existing users and user groups, and derives IDs for new
//! users (UM-18).

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bailiwick_policy::command::{Command, PutMode, Reference, UserRow, Verb};
use bailiwick_policy::ids::{OrgCode, UserGroupId, UserId};
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_policy::name::fold;
use bailiwick_policy::object::{Profile, User};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::report::list::{Item, List};

use super::error::{RowError, RowErrorCode};
use super::rows::users::{UserImport, numbered_id};
use crate::backend::{CallError, Reader};

/// The highest numeric suffix that is tried for a derived ID.
const ID_NUMBER_MAX: usize = 100;

/// Sets the ID, name and profile of each row from the existing users, and drops the memberships
/// that already exist. Returns errors for conflicting IDs and unknown user groups.
pub(super) async fn match_users(
    reader: &impl Reader,
    org: &OrgCode,
    rows: &mut [UserImport],
    lines: &[u64],
) -> Result<Vec<RowError>, CallError> {
    if rows.is_empty() {
        return Ok(Vec::new());
    }
    let users: Vec<Arc<User>> = reader
        .list(org, List::Users)
        .await?
        .into_iter()
        .filter_map(|item| if let Item::User { user } = item { Some(user) } else { None })
        .collect();
    let by_email: HashMap<String, &Arc<User>> =
        users.iter().filter_map(|user| Some((fold(user.more().email.as_deref()?), user))).collect();
    let by_id: HashMap<&UserId, &Arc<User>> = users.iter().map(|user| (&user.id, user)).collect();
    rows.iter_mut().for_each(|row| match_row(row, &by_email, &by_id));
    let new: Vec<&mut UserImport> =
        rows.iter_mut().filter(|row| row.by_email && !by_id.contains_key(&row.row.id)).collect();
    skip_retired_ids(reader, org, new).await?;
    let mut errors = id_conflicts(rows, lines, &by_id);
    if rows.iter().all(|row| row.groups.is_empty()) {
        return Ok(errors);
    }
    let listed = reader.list(org, List::UserGroups).await?;
    let known: HashMap<String, UserGroupId> = listed.iter().flat_map(group_keys).collect();
    for (row, line) in rows.iter_mut().zip(lines) {
        for group in row.groups.iter().filter(|group| !known.contains_key(&fold(group))) {
            let message = format!(
                "user group `{group}` not found: create it with `bailiwick user-group create`"
            );
            errors.push(RowError::new(
                *line,
                "groupName",
                RowErrorCode::Rejected(RejectionCode::UserGroupUnknown.as_str().to_owned()),
                message,
            ));
        }
        // An existing membership keeps its terms, such as an expiry date.
        let memberships = by_id.get(&row.row.id).map(|user| &user.more().groups);
        row.groups.retain(|group| {
            !memberships
                .into_iter()
                .flatten()
                .any(|member| known.get(&fold(group)) == Some(&member.group))
        });
    }
    Ok(errors)
}

/// Adds a numeric suffix to derived IDs that belonged to removed users. IDs are never reused, and
/// this lets a removed user be imported again.
async fn skip_retired_ids(
    reader: &impl Reader,
    org: &OrgCode,
    mut rows: Vec<&mut UserImport>,
) -> Result<(), CallError> {
    for number in 2..=ID_NUMBER_MAX {
        let mut retired = Vec::new();
        for chunk in rows.chunks(IMPORT_ROWS_MAX) {
            let users = chunk.iter().map(|row| UserRow::new(row.row.id.clone())).collect();
            let command =
                Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows: users };
            let rejections = reader.validate_rows(&command).await?;
            let is_retired = |at: usize| {
                rejections.iter().any(|rejection| {
                    rejection.row == at as u64
                        && rejection.code == RejectionCode::IdRetired.as_str()
                })
            };
            retired.extend((0..chunk.len()).map(is_retired));
        }
        let mut retired = retired.into_iter();
        rows.retain(|_| retired.next().unwrap_or_default());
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

fn group_keys(item: &Item) -> Vec<(String, UserGroupId)> {
    match item {
        Item::UserGroup { group, .. } => [group.id.as_str(), group.name.as_str()]
            .map(|name| (fold(name), group.id.clone()))
            .to_vec(),
        _ => Vec::new(),
    }
}

/// Reports rows whose derived ID belongs to a user with another email address, in the organisation
/// or in the file.
fn id_conflicts<'a>(
    rows: &'a [UserImport],
    lines: &[u64],
    by_id: &HashMap<&UserId, &'a Arc<User>>,
) -> Vec<RowError> {
    let name = |row: &'a UserImport| row.email.as_deref().unwrap_or(row.row.id.as_str());
    let mut holders: HashMap<&UserId, &str> =
        rows.iter().filter(|row| !row.by_email).map(|row| (&row.row.id, name(row))).collect();
    let mut errors = Vec::new();
    for (row, line) in rows.iter().zip(lines).filter(|(row, _)| row.by_email) {
        let (id, email) = (&row.row.id, name(row));
        let holder = match by_id.get(id) {
            Some(user) => user.more().email.as_deref().unwrap_or(user.name.as_str()),
            None => *holders.entry(id).or_insert(email),
        };
        if fold(holder) != fold(email) {
            let message = format!(
                "the ID `{id}` derived from `{email}` is already used by `{holder}`: add an `id` \
                 column with a unique ID for each user"
            );
            errors.push(RowError::new(*line, "email", RowErrorCode::IdConflict, message));
        }
    }
    errors
}

/// Matches a row without an ID by its email address, and completes its name and profile. A new user
/// without a name is named after the address.
fn match_row(
    row: &mut UserImport,
    by_email: &HashMap<String, &Arc<User>>,
    by_id: &HashMap<&UserId, &Arc<User>>,
) {
    if let Some(user) =
        row.email.as_deref().filter(|_| row.by_email).and_then(|email| by_email.get(&fold(email)))
    {
        row.row.id = user.id.clone();
    }
    let existing = by_id.get(&row.row.id);
    let before = existing.map(|user| user.more().profile.clone()).unwrap_or_default();
    let after = row.profile(before.clone());
    row.row.name = row.row.name.take().or_else(|| row.name_of_parts(&after, existing.is_none()));
    row.row.profile =
        (after != before || (existing.is_none() && after != Profile::default())).then_some(after);
    if existing.is_none() && row.row.name.is_none() {
        row.row.name = row.email.as_deref().and_then(|email| email.parse().ok());
    }
}

/// The commands that add the imported users to their groups.
pub(super) fn membership_commands(rows: &[UserImport], org: &OrgCode) -> Vec<Command> {
    let mut groups: BTreeMap<Arc<str>, Vec<UserId>> = BTreeMap::new();
    for row in rows {
        for group in &row.groups {
            groups.entry(group.clone()).or_default().push(row.row.id.clone());
        }
    }
    let mut commands = Vec::new();
    for (group, users) in groups {
        commands.extend(users.chunks(IMPORT_ROWS_MAX).map(|users| Command::AssignMembers {
            org: org.clone(),
            group: Reference(group.clone()),
            verb: Verb::Add,
            users: users.to_vec(),
            bounds: Bounds::ALWAYS,
            applications: Vec::new(),
        }));
    }
    commands
}
