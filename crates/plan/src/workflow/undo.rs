//! Undoes an entry of the audit log: inverts its changes, and decides which of them can be undone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::command::Command;
use bailiwick_model::ids::*;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{AuditRow, Rejection, RejectionCode};

use crate::access::limits;
use crate::draft::Draft;
use crate::identity::credentials::is_open_invitation;
use crate::objects::{
    check_unchanged, list_names, one_org, put, stores_ending_break_glass, warn_of_elapsed_bounds,
};
use crate::time;

/// Returns the command that undoes an entry of the audit log: its inverted changes, the last one
/// first. For an approval these are the changes that it made. The command doesn't restore the
/// proposal itself, an invitation that ended, or users who were removed along with other changes.
/// A store that was removed during break-glass comes back with the group that it had before.
pub fn inverse(row: &AuditRow) -> Command {
    Mutation::Revert { of: row.revision, changes: inverse_changes(row) }.into_command()
}

/// The changes of [`inverse`].
pub fn inverse_changes(row: &AuditRow) -> Vec<Delta> {
    inverted(&row.changes, undoes(row).is_some())
}

/// Returns whether the entry that a command makes with these changes can be undone, as long as
/// nobody changes the same objects again.
pub fn is_undoable(command: &Command, changes: &[Delta]) -> bool {
    let is_undo = matches!(command, Command::Revert { .. }) || approved_undo(changes).is_some();
    inverted(changes, is_undo).iter().all(|change| undoable(Revision(0), change).is_ok())
}

/// Returns the changes that undo those of an entry. `is_undo` says whether that entry is itself an
/// undo. Its removals are then inverted too, because neither entry could take them back later.
fn inverted(changes: &[Delta], is_undo: bool) -> Vec<Delta> {
    let is_all_final = |lost: &BTreeSet<String>| changes.iter().all(|it| is_final(it, lost));

    // An undo normally leaves out the final changes. If no others remain, it includes them, so
    // that `revert` refuses it with the reason.
    let mut lost = lost_principals(changes);
    if is_undo || is_all_final(&lost) {
        lost.clear();
    }
    let includes_final = is_all_final(&lost);

    let break_glass = break_glass_of_removed_stores(changes);
    changes
        .iter()
        .rev()
        .filter(|change| includes_final || !is_final(change, &lost))
        .filter_map(|change| invert_change(change, &break_glass))
        .collect()
}

/// Returns the break-glass allocations that ended because the changes removed their stores.
fn break_glass_of_removed_stores(changes: &[Delta]) -> BTreeMap<&StoreCode, &Override> {
    let mut removed_stores = BTreeSet::new();
    let mut ended = BTreeMap::new();
    for change in changes {
        match (&change.before, &change.after) {
            (Some(Object::Store(store)), None) => {
                removed_stores.insert(&store.code);
            }
            (Some(Object::Override(allocation)), None) => {
                ended.insert(&allocation.store, &**allocation);
            }
            _other => {}
        }
    }

    ended.retain(|store, _| removed_stores.contains(store));
    ended
}

/// Inverts one change. A removed store is restored without its break-glass allocation.
fn invert_change(change: &Delta, break_glass: &BTreeMap<&StoreCode, &Override>) -> Option<Delta> {
    match (&change.before, &change.after) {
        (Some(Object::Override(ended)), None) if break_glass.contains_key(&ended.store) => None,
        (Some(Object::Store(removed)), None) => {
            let mut store = Store::clone(removed);
            if let Some(allocation) = break_glass.get(&store.code)
                && store.group.as_ref() == Some(&allocation.group)
            {
                (store.group, store.observe) = match &allocation.before {
                    Some((group, observe)) => (Some(group.clone()), *observe),
                    None => (None, false),
                };
            }
            Some(Delta { before: None, after: Some(Object::Store(Arc::new(store))) })
        }
        _other => Some(change.inverse()),
    }
}

/// Returns the entry that another entry undoes, directly or by approving a proposed undo.
pub fn undoes(row: &AuditRow) -> Option<Revision> {
    match row.command.strip_prefix("undo ") {
        Some(of) => of.parse().ok().map(Revision),
        None => approved_undo(&row.changes).filter(|_| &*row.command == "approve"),
    }
}

/// Returns the entry that is undone if these changes come from the approval of a proposed undo.
fn approved_undo(changes: &[Delta]) -> Option<Revision> {
    // Later proposals in the same entry were voided, not approved.
    let approved = changes.iter().find_map(|change| match (&change.before, &change.after) {
        (Some(Object::Proposal(settled)), None) => Some(settled),
        _unsettled => None,
    })?;
    if let Command::Revert { of, .. } = **approved.requested() { Some(of) } else { None }
}

/// Returns the IDs of the principals that an undo doesn't restore: removed users, and removed
/// applications whose keys were revoked.
fn lost_principals(changes: &[Delta]) -> BTreeSet<String> {
    let removed: BTreeSet<ObjectId> =
        changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id).collect();
    let users = removed.iter().filter(|id| matches!(id, ObjectId::User(..))).cloned();

    let revoked_holders = changes.iter().filter_map(|change| match &change.after {
        Some(Object::Credential(credential)) if credential.revoked => {
            Some(credential.kind.holder())
        }
        _other => None,
    });
    let removed_holders = revoked_holders.filter(|holder| removed.contains(holder));

    users.chain(removed_holders).map(|id| id.to_string()).collect()
}

/// Whether a change stays when its entry is undone: it closes a proposal, advances a record, ends
/// an invitation, or belongs to the removal of a lost principal.
fn is_final(change: &Delta, lost: &BTreeSet<String>) -> bool {
    if change.changes_record() || change.is_internal() {
        return true;
    }
    if let Some((_, target)) = change.attachment_key() {
        return lost.contains(&target.to_string());
    }
    match (&change.before, &change.after) {
        (Some(Object::Credential(before)), Some(Object::Credential(after))) => {
            after.revoked
                && (is_open_invitation(before) || lost.contains(&before.kind.holder().to_string()))
        }
        (None, Some(Object::Tombstone(retired))) => lost.contains(&*retired.what),
        (_, after) => change.id().is_some_and(|id| {
            matches!(id, ObjectId::Proposal(..))
                || (after.is_none() && lost.contains(&id.to_string()))
        }),
    }
}

/// Undoes entry `of`.
pub(crate) fn revert(
    draft: &mut Draft<'_>,
    of: Revision,
    changes: &[Delta],
) -> Result<(), Rejection> {
    // This is checked first, so that an entry that can never be undone is reported as such,
    // whatever has changed since.
    let erasure = changes.iter().find(|change| change.marks_erasure());
    erasure.into_iter().chain(changes).try_for_each(|change| undoable(of, change))?;

    let org = one_org(changes)?;
    let conflict_message = format!(
        "entry {of} cannot be undone, because its objects have changed since: undo the later \
         changes first"
    );
    check_unchanged(draft.state, changes, &conflict_message)?;
    if let Some(current) = draft.state.orgs.get(&org) {
        limits::files::check_undo(current, changes)?;
    }

    // A removed user still appears in the audit log as an actor, so nobody else may get that id.
    // Ids of other objects can be used again.
    put(draft, changes, |removed| matches!(removed, Object::User(_)));
    for store in stores_ending_break_glass(changes) {
        time::settle(draft, &org, store);
    }

    warn_of_unrestored(draft, &org, of, changes);
    warn_of_elapsed_bounds(draft, changes);
    Ok(())
}

/// Warns of the users and applications that the entry removed and the undo doesn't restore. Theirs
/// are the only IDs that the entry retired and that stay retired.
fn warn_of_unrestored(draft: &mut Draft<'_>, org: &OrgCode, of: Revision, changes: &[Delta]) {
    let Some(org) = draft.state.orgs.get(org) else { return };
    let undone: BTreeSet<ObjectId> = changes.iter().filter_map(Delta::id).collect();
    let lost: Vec<&str> = org
        .retired
        .values()
        .filter(|retired| retired.meta.revision == of && !undone.contains(&retired.id()))
        .map(|retired| &*retired.what)
        .collect();

    if !lost.is_empty() {
        draft.warn(format!(
            "removed users and applications are not restored, nor are their credentials: create \
             replacements for {}",
            list_names(&lost)
        ));
    }
}

/// Whether a change edits what is kept of a removed user, or supplies it.
fn writes_former_user(change: &Delta) -> bool {
    let has_it =
        |object: &Object| matches!(object, Object::Tombstone(it) if it.former_user.is_some());
    change.after.is_some() && change.before.iter().chain(&change.after).any(has_it)
}

/// Refuses an inverted change that no undo may make.
fn undoable(of: Revision, change: &Delta) -> Result<(), Rejection> {
    let refuse = |why: &str| {
        Err(Rejection::new(
            RejectionCode::NotUndoable,
            format!("entry {of} cannot be undone: {why}"),
        ))
    };

    match change.after.as_ref().or(change.before.as_ref()) {
        Some(Object::Cluster(_)) => refuse("it changes the cluster itself"),
        Some(Object::Credential(_)) => refuse(
            "it creates or revokes a key or credential, which is permanent; revert its other \
                 changes manually",
        ),
        Some(Object::Platform(_)) => refuse(
            "the platform catalogue cannot be rolled back; apply the older catalogue as a \
                 new version",
        ),
        Some(Object::AuditRetention(_)) => {
            refuse("pruned entries cannot be restored; change the period with `audit retention`")
        }
        Some(Object::Erasure(_)) => refuse("an erasure is permanent"),
        Some(Object::Tombstone(_)) if writes_former_user(change) => {
            refuse("a readmission is permanent; suspend or remove the new user instead")
        }
        Some(Object::Record(_)) => {
            refuse("it changes only a schedule or a review; use their own commands")
        }
        Some(Object::Attachment(_)) if change.is_internal() => {
            refuse("it changes only records that the cluster keeps for itself")
        }
        Some(Object::Clock(_)) => refuse("it advances the cluster's clock"),
        Some(Object::Proposal(_)) => {
            refuse("it changes a proposal; withdraw the proposal or propose the change again")
        }
        // The inverted change has no reason, and could allocate the group for ever.
        Some(Object::Override(_)) if change.after.is_some() => {
            refuse("break-glass access requires a new reason; start it again instead")
        }
        Some(Object::Org(_)) if change.after.is_none() || change.before.is_none() => {
            refuse("an organisation cannot be removed; suspend it instead")
        }
        Some(Object::User(_)) if change.before.is_none() => {
            refuse("a removed user cannot be restored; create a new user")
        }
        Some(
            Object::Org(_)
            | Object::User(_)
            | Object::Zone(_)
            | Object::Concept(_)
            | Object::Store(_)
            | Object::Till(_)
            | Object::Resource(_)
            | Object::Endpoint(_)
            | Object::Group(_)
            | Object::Scope(_)
            | Object::Entity(_)
            | Object::Control(_)
            | Object::UserGroup(_)
            | Object::Set(_)
            | Object::Role(_)
            | Object::Application(_)
            | Object::Override(_)
            | Object::Settings(_)
            | Object::Attachment(_)
            | Object::Rule(_)
            | Object::Hours(_)
            | Object::Tombstone(_),
        )
        | None => Ok(()),
    }
}
