//! Compares the rows of a user import with the organisation (UM-18): who each row is, and which of
//! its groups, statuses and external IDs are changes.

mod external_ids;
mod groups;
mod identify;
mod linked;
mod periods;
pub(super) mod status;
mod stores;

use std::collections::HashMap;
use std::sync::Arc;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::directory::Link;
use bailiwick_policy::ids::{ExternalId, ObjectId, OrgCode, Tick, UserGroupId, UserId};
use bailiwick_policy::name::fold;
use bailiwick_policy::object::User;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::stored::{Attachment, AttachmentValue};

pub(super) use self::groups::membership_commands;
use super::notes::{Notes, UserNote};
use super::parsed::{ParsedFile, Rows};
use super::rows::users::UserImport;
use crate::backend::{CallError, Reader};
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::layout::Layout;

/// Completes the rows of a file of users, and adds the errors and notes that need the state.
pub(super) async fn resolve(
    reader: &impl Reader,
    org: &OrgCode,
    file: &mut ParsedFile,
    layout: &Layout,
) -> Result<(), CallError> {
    let ParsedFile { rows: Rows::Users(rows), errors, notes, defaulted, .. } = file else {
        return Ok(());
    };
    if rows.is_empty() {
        return Ok(());
    }
    let existing =
        Existing::new(reader.list(org, List::Users).await?, reader.attachments(org).await?);
    let mut findings = Findings { layout, errors, notes };
    identify::identify(reader, org, rows, &existing, &mut findings).await?;
    for row in rows.iter_mut() {
        let user = existing.users.get(&row.row.id);
        if user.is_some() {
            for column in row.drop_defaults_of_new_users() {
                defaulted.remove(&(row.line, column));
            }
        }
        identify::complete(row, user.map(|user| &**user));
        status::compare(row, &existing, &mut findings);
    }
    external_ids::compare(rows, &existing, &mut findings);
    let needs_version_2 =
        |row: &UserImport| row.status_change.is_some() || !row.external_id.is_keep();
    if rows.iter().any(needs_version_2) && !reader.has_version_2().await? {
        for row in rows.iter_mut() {
            status::fall_back(row, &existing, &mut findings);
            external_ids::fall_back(row, &mut findings);
        }
    }
    rows.iter().for_each(|row| linked::check(row, &existing, &mut findings));
    resolve_stores_and_groups(reader, org, rows, &existing, &mut findings).await
}

/// Reads only what the rows refer to.
async fn resolve_stores_and_groups(
    reader: &impl Reader,
    org: &OrgCode,
    rows: &mut [UserImport],
    existing: &Existing,
    findings: &mut Findings<'_>,
) -> Result<(), CallError> {
    if rows.iter().any(|row| !row.store_cells.is_empty()) {
        let all =
            List::Stores { zone: None, concept: None, group: None, active: None, below: false };
        stores::resolve(rows, &reader.list(org, all).await?, findings);
    }

    let now = if rows.iter().any(UserImport::has_dates) { reader.time().await? } else { Tick(0) };
    periods::resolve(rows, now, findings);

    if rows.iter().any(|row| !row.group_cells.is_empty()) {
        groups::resolve(rows, &reader.list(org, List::UserGroups).await?, existing, now, findings);
    }
    Ok(())
}

/// The command that creates and updates users, without their statuses and external IDs.
pub(super) fn put_command(rows: &[UserImport], org: &OrgCode) -> Command {
    let rows = rows.iter().map(|user| user.row.clone()).collect();
    Command::PutUsers { org: org.clone(), mode: PutMode::Import, rows }
}

/// The command of one batch. It is atomic, so a new user who is suspended is never active.
pub(super) fn batch_command(rows: &[UserImport], org: &OrgCode) -> Command {
    let mut commands = vec![put_command(rows, org)];
    // Resuming comes first, in case it provides the owner who replaces a suspended one.
    commands.extend([true, false].into_iter().filter_map(|active| status::bulk(rows, org, active)));
    let attachments = rows.iter().filter_map(|row| external_ids::edit(row, org)).collect();
    Compound { org: org.clone(), commands, attachments }.into_command()
}

/// The users that the caller can see, with their attachments.
#[derive(Default)]
struct Existing {
    users: HashMap<UserId, Arc<User>>,
    /// By folded address.
    by_email: HashMap<String, UserId>,
    /// Includes the external IDs of links.
    by_external_id: HashMap<ExternalId, UserId>,
    external_ids: HashMap<UserId, ExternalId>,
    links: HashMap<UserId, Link>,
    group_links: HashMap<UserGroupId, Link>,
}

impl Existing {
    fn new(items: Vec<Item>, attachments: Vec<Attachment>) -> Self {
        let mut all = Self::default();
        for item in items {
            let Item::User { user } = item else { continue };
            all.by_email.extend(user.more().email.as_deref().map(|it| (fold(it), user.id.clone())));
            all.users.insert(user.id.clone(), user);
        }
        for attachment in attachments {
            match (attachment.target, attachment.value) {
                (ObjectId::User(_, user), AttachmentValue::ExternalId(id)) => {
                    all.by_external_id.insert(id.clone(), user.clone());
                    all.external_ids.insert(user, id);
                }
                (ObjectId::User(_, user), AttachmentValue::Link(link)) => {
                    all.by_external_id
                        .extend(link.external_id.clone().map(|id| (id, user.clone())));
                    all.links.insert(user, link);
                }
                (ObjectId::UserGroup(_, group), AttachmentValue::Link(link)) => {
                    all.group_links.insert(group, link);
                }
                _other => {}
            }
        }
        all
    }
}

/// Collects the errors and notes about rows.
struct Findings<'a> {
    layout: &'a Layout,
    errors: &'a mut Vec<RowError>,
    notes: &'a mut Notes,
}

impl Findings<'_> {
    /// Reports a row that the policy would reject with this code.
    fn reject(&mut self, line: u64, column: &str, code: &str, message: String) {
        let code = RowErrorCode::Rejected(code.to_owned());
        self.errors.push(RowError::new(line, column, code, message));
    }

    fn note(&mut self, note: UserNote, row: &UserImport) {
        self.notes.users.entry(note).or_default().push(row.row.id.to_string());
    }

    /// The option that keeps a column from being read.
    fn ignore(&self, column: &str) -> String {
        self.layout.syntax.option("ignore", column)
    }
}
