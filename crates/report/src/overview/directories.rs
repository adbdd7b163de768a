//! Describes the audit log entries that are about directories, or that directories made.

use bailiwick_model::directory::Link;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::mutation::EntryKind::{
    ProvisionGroupCreate, ProvisionGroupEdit, ProvisionGroupRemove,
};
use bailiwick_model::object::{AttachmentKind, AttachmentValue, Delta, Object};
use bailiwick_model::outcome::AuditRow;

use super::names::Names;
use crate::directories::describe_targets;

/// What an entry did, unless the general description already says it well.
pub(super) fn describe(row: &AuditRow, names: &Names<'_>) -> Option<String> {
    describe_lifecycle(row)
        .or_else(|| describe_activation(row, names))
        .or_else(|| describe_links(row, names))
        .or_else(|| describe_provisioned_group(row))
}

fn link_of(side: &Option<Object>) -> Option<&Link> {
    match &side.as_ref()?.attachment()?.value {
        AttachmentValue::Link(link) => Some(link),
        _other => None,
    }
}

/// The creation or removal of a directory.
fn describe_lifecycle(row: &AuditRow) -> Option<String> {
    let is_directory =
        |change: &Delta| matches!(change.attachment_key(), Some((AttachmentKind::Directory, _)));
    if !row.changes.iter().any(is_directory) {
        return None;
    }
    row.changes.iter().find_map(|change| match (&change.before, &change.after) {
        (None, Some(Object::Application(new))) => Some(format!("created directory {}", new.name)),
        (Some(Object::Application(old)), None) => Some(format!("removed directory {}", old.name)),
        _other => None,
    })
}

/// A directory's deactivation of a user, which is not an administrator's suspension.
fn describe_activation(row: &AuditRow, names: &Names<'_>) -> Option<String> {
    row.changes.iter().find_map(|change| {
        let old = link_of(&change.before)?;
        let new = link_of(&change.after)?;
        let verb = if new.deactivated { "deactivated" } else { "reactivated" };
        let (_, user) = change.attachment_key().filter(|_| old.deactivated != new.deactivated)?;
        Some(format!("{verb} {}", names.target(&user)))
    })
}

/// An entry that changes nothing but links.
fn describe_links(row: &AuditRow, names: &Names<'_>) -> Option<String> {
    let target = |change: &Delta| match change.attachment_key()? {
        (AttachmentKind::Link, target) => Some(target),
        _other => None,
    };
    let targets: Vec<ObjectId> = row.changes.iter().map(target).collect::<Option<_>>()?;
    let subject = describe_targets(targets.iter(), |target| names.target(target));
    let first = row.changes.first()?;
    Some(match (link_of(&first.before), link_of(&first.after)) {
        (None, Some(new)) => format!("linked {subject} to {}", names.directory(&new.directory)),
        (Some(old), None) => format!("unlinked {subject} from {}", names.directory(&old.directory)),
        (Some(old), Some(new)) if old.suspended != new.suspended => {
            format!("{} {subject}", if new.suspended { "suspended" } else { "resumed" })
        }
        (Some(old), Some(new)) if old.user_name != new.user_name => {
            format!("changed the user name of {subject}")
        }
        _other => format!("edited {subject}"),
    })
}

/// A directory's change of a group, which its changed members would otherwise outnumber.
fn describe_provisioned_group(row: &AuditRow) -> Option<String> {
    if !matches!(row.kind()?, ProvisionGroupCreate | ProvisionGroupEdit | ProvisionGroupRemove) {
        return None;
    }
    row.changes.iter().find_map(|change| match (&change.before, &change.after) {
        (None, Some(Object::UserGroup(new))) => Some(format!("created user group {}", new.name)),
        (Some(Object::UserGroup(old)), None) => Some(format!("removed user group {}", old.name)),
        (Some(Object::UserGroup(old)), Some(Object::UserGroup(new))) if old.name != new.name => {
            Some(format!("renamed user group {} to {}", old.name, new.name))
        }
        _other => None,
    })
}
