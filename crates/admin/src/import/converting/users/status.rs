//! Turns the statuses in a file into suspensions and resumptions.
//!
//! A file lifts a suspension only on request. It may be older than the suspension, or come from a
//! system that knows nothing of it. A sync lifts only the one that it made for a missing row.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::mutation::Mutation;

use super::{Existing, Findings};
use crate::import::converting::notes::UserNote;
use crate::import::converting::rows::status::{Status, StatusChange, is_negated};
use crate::import::converting::rows::users::UserImport;
use crate::import::error::{RowError, RowErrorCode};
use crate::import::recognising::columns::ACTIVE;

/// Decides whether a row changes its user's status.
pub(super) fn compare(row: &mut UserImport, existing: &Existing, findings: &mut Findings<'_>) {
    let user = existing.user(row);
    let link = existing.links.get(&row.row.id);
    let is_missing = user.is_some_and(|user| user.more().sync.missing);
    // Unless a leaver is suspended again, a sync, a schedule or the directory could resume them.
    let may_return = is_missing
        || existing.returning.contains(&row.row.id)
        || link.is_some_and(|link| !link.suspended);
    let is_back = is_missing
        && findings.layout.users.sync.is_some()
        && link.is_none_or(|link| !link.deactivated);

    let (note, active) = match (row.status, user.map(|user| user.active)) {
        (Some(Status::Suspended), Some(false)) if may_return => (UserNote::Suspended, false),
        (Some(Status::Active) | None, Some(false)) if is_back => (UserNote::Reactivated, true),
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

/// Refuses a person with both inactive rows and blank ones, who may have left one job or all. Under
/// a header such as `Terminated`, a blank cell is the usual way to say no.
pub(super) fn check_blanks(row: &UserImport, findings: &mut Findings<'_>) {
    let is_mixed = row.status.is_none() && row.jobs.iter().any(|job| job.is_inactive);
    if !is_mixed || findings.header_of(ACTIVE).is_some_and(is_negated) {
        return;
    }

    let message = format!(
        "the person is inactive in one row, and has no status in another: give each row one, or \
         add {}",
        findings.layout.syntax.option("default", "active=true")
    );
    findings.errors.push(RowError::new(row.line, ACTIVE, RowErrorCode::MissingValue, message));
}

/// The part of a batch that gives users this status, if any get it.
pub(super) fn bulk(rows: &[UserImport], org: &OrgCode, active: bool) -> Option<Command> {
    let changed = rows.iter().filter(|row| row.status_change == Some(StatusChange { active }));
    let users: Vec<UserId> = changed.map(|row| row.row.id.clone()).collect();
    (!users.is_empty()).then(|| {
        Mutation::SetUsersActive { org: org.clone(), users, active, missing: false }.into_command()
    })
}
