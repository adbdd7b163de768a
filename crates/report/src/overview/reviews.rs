//! Describes the audit log entries of access reviews.

use bailiwick_model::mutation::EntryKind;
use bailiwick_model::object::{Object, RecordValue};
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::report::wording::counted;
use bailiwick_model::review::{ReviewStatus, ReviewedUser};

use super::names::Names;

/// Returns `None` unless a review's command made the entry.
pub(super) fn describe(row: &AuditRow, names: &Names<'_>) -> Option<String> {
    let kind = row.kind()?;
    let objects = row.changes.iter().filter_map(|it| it.after.as_ref().or(it.before.as_ref()));
    // A review follows the records of its users.
    let (id, review) = match &objects.rev().find_map(Object::record)?.value {
        RecordValue::Review(review) => (&review.id, Some(review)),
        RecordValue::ReviewedUser(user) => (&user.review, None),
        RecordValue::Schedule(_) => return None,
    };
    Some(match (kind, review) {
        (EntryKind::ReviewCreate, Some(review)) => {
            format!("opened review {id} of {}", review.place)
        }
        (EntryKind::ReviewClose, Some(review)) if review.status == ReviewStatus::Closed => {
            format!("closed review {id}")
        }
        (EntryKind::ReviewClose | EntryKind::ReviewRecord, _) => {
            format!("recorded undecided rights of review {id}")
        }
        (EntryKind::ReviewDelete, _) => format!("deleted review {id}"),
        (EntryKind::ReviewConfirm | EntryKind::ReviewRevoke, _) => {
            format!("{} in review {id}", decisions(row, names)?)
        }
        _other => return None,
    })
}

fn decisions(row: &AuditRow, names: &Names<'_>) -> Option<String> {
    let users: Vec<ReviewedUser> = row
        .changes
        .iter()
        .filter_map(|change| change.review_decisions().filter(|it| !it.rights.is_empty()))
        .collect();
    let first = users.first()?;
    let right = first.rights.first()?;
    let what = match users.iter().map(|user| user.rights.len() as u64).sum::<u64>() {
        1 => right.name.to_string(),
        rights => counted(rights, "right"),
    };
    let whose = match users.len() {
        1 => names.user(&first.user),
        users => counted(users as u64, "user"),
    };
    Some(format!("{} {what} of {whose}", right.verdict()?.as_str()))
}
