//! Matches the users of a file with those that exist: finds the user of each row, makes ids for new ones, and checks that
//! their groups exist (UM-18).

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use bailiwick_policy::command::{Command, PutMode, Reference, UserRow, Verb};
use bailiwick_policy::ids::{OrgCode, Revision, UserGroupId, UserId};
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_policy::name::fold;
use bailiwick_policy::object::{Profile, User};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::query::{Item, List};

use super::allocations;
use super::parse::{Parsed, Rows};
use super::rows::users::{UserImport, numbered_id};
use super::table::Fault;
use crate::api::Api;
use crate::cli::context::{Context, no_older};
use crate::cli::exit::CliError;

/// The highest number that is tried at the end of an id made from an address.
const ID_NUMBER_MAX: usize = 100;

/// Finds the users and groups that a file of users names, and checks inherited groups in a file of allocations. Other files
/// need nothing.
pub(super) async fn resolve<A: Api>(
    context: &Context<'_, A>,
    org: &OrgCode,
    parsed: &mut Parsed,
    newest: Revision,
) -> Result<(), CliError> {
    let rows = match &mut parsed.rows {
        Rows::Users(rows) if !rows.is_empty() => rows,
        Rows::Allocations(rows) => {
            parsed
                .faults
                .extend(allocations::not_inherited(context, org, rows, &parsed.lines).await?);
            return Ok(());
        }
        Rows::Endpoints(_)
        | Rows::Zones(_)
        | Rows::Concepts(_)
        | Rows::Stores(_)
        | Rows::Tills(_)
        | Rows::Users(_) => return Ok(()),
    };
    let at = context.at_for_change();
    let listed = context.list_at(Some(org.clone()), List::Users, "", None, at.clone()).await?;
    let users: Vec<Arc<User>> = listed
        .items
        .into_iter()
        .filter_map(|item| if let Item::User { user } = item { Some(user) } else { None })
        .collect();
    let by_email: HashMap<String, &Arc<User>> =
        users.iter().filter_map(|user| Some((fold(user.more().email.as_deref()?), user))).collect();
    let by_id: HashMap<&UserId, &Arc<User>> = users.iter().map(|user| (&user.id, user)).collect();
    rows.iter_mut().for_each(|row| settle(row, &by_email, &by_id));
    let new: Vec<&mut UserImport> =
        rows.iter_mut().filter(|row| row.by_email && !by_id.contains_key(&row.row.id)).collect();
    renew(context, org, new, newest).await?;
    parsed.faults.extend(others_ids(rows, &parsed.lines, &by_id));
    if rows.iter().all(|row| row.groups.is_empty()) {
        return Ok(());
    }
    let listed = context.list_at(Some(org.clone()), List::UserGroups, "", None, at).await?;
    let known: HashMap<String, UserGroupId> = listed.items.iter().flat_map(names).collect();
    for (row, line) in rows.iter_mut().zip(&parsed.lines) {
        for group in row.groups.iter().filter(|group| !known.contains_key(&fold(group))) {
            let cause = format!(
                "there is no user group `{group}`: `bailiwick user-group create` makes one"
            );
            parsed.faults.push(Fault::new(*line, "groupName", cause));
        }
        // A member stays one on the same terms, for instance until Friday.
        let had = by_id.get(&row.row.id).map(|user| &user.more().groups);
        row.groups.retain(|group| {
            !had.into_iter().flatten().any(|member| known.get(&fold(group)) == Some(&member.group))
        });
    }
    Ok(())
}

/// Gives an id that was made from an address another number if a removed user had it, because ids are never given again. So a
/// removed user can come back.
async fn renew<A: Api>(
    context: &Context<'_, A>,
    org: &OrgCode,
    mut rows: Vec<&mut UserImport>,
    newest: Revision,
) -> Result<(), CliError> {
    for number in 2..=ID_NUMBER_MAX {
        let mut retired = Vec::new();
        for chunk in rows.chunks(IMPORT_ROWS_MAX) {
            let users = chunk.iter().map(|row| UserRow::new(row.row.id.clone())).collect();
            let command =
                Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows: users };
            let ask = async || Ok(context.api.faults(&command).await?);
            let (_, faults) = no_older(newest, ask, |(revision, _)| *revision).await?;
            let is_retired = |at: usize| {
                faults.iter().any(|fault| {
                    fault.row == at as u64 && fault.code == RejectionCode::IdRetired.as_str()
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

fn names(item: &Item) -> Vec<(String, UserGroupId)> {
    match item {
        Item::UserGroup { group, .. } => [group.id.as_str(), group.name.as_str()]
            .map(|name| (fold(name), group.id.clone()))
            .to_vec(),
        _other => Vec::new(),
    }
}

/// Faults for rows whose made id belongs to another person, in the cluster or in the file. A made id may only belong to the
/// person whose address it was made from.
fn others_ids<'a>(
    rows: &'a [UserImport],
    lines: &[u64],
    by_id: &HashMap<&UserId, &'a Arc<User>>,
) -> Vec<Fault> {
    let name = |row: &'a UserImport| row.email.as_deref().unwrap_or(row.row.id.as_str());
    let mut holders: HashMap<&UserId, &str> =
        rows.iter().filter(|row| !row.by_email).map(|row| (&row.row.id, name(row))).collect();
    let mut faults = Vec::new();
    for (row, line) in rows.iter().zip(lines).filter(|(row, _)| row.by_email) {
        let (id, email) = (&row.row.id, name(row));
        let holder = match by_id.get(id) {
            Some(user) => user.more().email.as_deref().unwrap_or(user.name.as_str()),
            None => *holders.entry(id).or_insert(email),
        };
        if fold(holder) != fold(email) {
            let cause = format!(
                "`{email}` would get the id `{id}`, which `{holder}` has: give each an id of their own in a column `id`"
            );
            faults.push(Fault::new(*line, "email", cause));
        }
    }
    faults
}

/// Finds the user of a row by the address, unless the file gives an id. A new user without a name is named after the address.
fn settle(
    row: &mut UserImport,
    by_email: &HashMap<String, &Arc<User>>,
    by_id: &HashMap<&UserId, &Arc<User>>,
) {
    if let Some(user) =
        row.email.as_deref().filter(|_| row.by_email).and_then(|email| by_email.get(&fold(email)))
    {
        row.row.id = user.id.clone();
    }
    let present = by_id.get(&row.row.id);
    let before = present.map(|user| user.more().profile.clone()).unwrap_or_default();
    let after = row.profile(before.clone());
    row.row.name = row.row.name.take().or_else(|| row.name_of_parts(&after, present.is_none()));
    row.row.profile =
        (after != before || (present.is_none() && after != Profile::default())).then_some(after);
    if present.is_none() && row.row.name.is_none() {
        row.row.name = row.email.as_deref().and_then(|email| email.parse().ok());
    }
}

/// The commands that add the users of a file to their groups, after the users have been created.
pub(super) fn joins(rows: &[UserImport], org: &OrgCode) -> Vec<Command> {
    let mut groups: BTreeMap<Arc<str>, Vec<UserId>> = BTreeMap::new();
    for row in rows {
        for group in &row.groups {
            groups.entry(group.clone()).or_default().push(row.row.id.clone());
        }
    }
    let join = |(group, users): (Arc<str>, Vec<UserId>)| {
        let parts: Vec<Vec<UserId>> =
            users.chunks(IMPORT_ROWS_MAX).map(<[UserId]>::to_vec).collect();
        parts.into_iter().map(move |users| (group.clone(), users)).collect::<Vec<_>>()
    };
    let command = |(group, users): (Arc<str>, Vec<UserId>)| Command::AssignMembers {
        org: org.clone(),
        group: Reference(group),
        verb: Verb::Add,
        users,
        bounds: Bounds::ALWAYS,
        applications: Vec::new(),
    };
    groups.into_iter().flat_map(join).map(command).collect()
}

/// The file's column for a field that the cluster names.
pub(super) fn column(named: &str) -> &str {
    match named {
        "id" => "email",
        "name" | "profile" => "firstName",
        "designation" => "userRole",
        "places" => "accessibleEntities",
        "user_type" | "audience" => "userType",
        other => other,
    }
}
