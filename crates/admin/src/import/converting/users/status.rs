//! Turns the statuses in a file into suspensions and resumptions.
//!
//! A file lifts a suspension only on request. It may be older than the suspension, or come from a
//! system that knows nothing of it.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::mutation::Mutation;

use super::{Existing, Findings};
use crate::import::converting::notes::UserNote;
use crate::import::converting::rows::status::{Status, StatusChange};
use crate::import::converting::rows::users::UserImport;

/// Decides whether a row changes its user's status.
pub(super) fn compare(row: &mut UserImport, existing: &Existing, findings: &mut Findings<'_>) {
    let is_active = existing.users.get(&row.row.id).map(|user| user.active);
    // Without a local suspension, the directory could reactivate the user.
    let is_only_deactivated = existing.links.get(&row.row.id).is_some_and(|link| !link.suspended);
    let (note, active) = match (row.status, is_active) {
        (Some(Status::Suspended), Some(false)) if is_only_deactivated => {
            (UserNote::Suspended, false)
        }
        (Some(Status::Suspended), Some(true)) => (UserNote::Suspended, false),
        (Some(Status::Suspended | Status::Staged), None) => (UserNote::CreatedSuspended, false),
        (Some(Status::Active), Some(false)) if findings.layout.users.reactivate => {
            (UserNote::Reactivated, true)
        }
        // A sync has its own notes for such a user.
        (Some(Status::Active), Some(false)) if findings.layout.users.sync.is_some() => return,
        (Some(Status::Active), Some(false)) => return findings.note(UserNote::LeftSuspended, row),
        _unchanged => return,
    };
    findings.note(note, row);
    row.status_change = Some(StatusChange { active });
}

/// The part of a batch that gives users this status, if any get it.
pub(super) fn bulk(rows: &[UserImport], org: &OrgCode, active: bool) -> Option<Command> {
    let changed = rows.iter().filter(|row| row.status_change == Some(StatusChange { active }));
    let users: Vec<UserId> = changed.map(|row| row.row.id.clone()).collect();
    (!users.is_empty())
        .then(|| Mutation::SetUsersActive { org: org.clone(), users, active }.into_command())
}
