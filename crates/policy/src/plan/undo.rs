//! Undoes an entry of the audit log: inverts its changes, and decides which of them can be undone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::credentials::is_open_invitation;
use super::draft::Draft;
use super::objects::{
    check_unchanged, list_names, one_org, put, stores_ending_break_glass, warn_of_elapsed_bounds,
};
use super::time;
use crate::model::command::Command;
use crate::model::ids::*;
use crate::model::mutation::Mutation;
use crate::model::object::*;
use crate::model::outcome::{AuditRow, Rejection, RejectionCode};
use crate::model::stored::{Delta, Stored};

/// Returns the command that undoes an entry of the audit log: its inverted changes, the last one
/// first. For an approval these are the changes that it made; the proposal itself isn't restored,
/// nor is an invitation that ended, nor are users who were removed beside other things. A store
/// that was removed during break-glass comes back with the group that it had before.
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

/// Returns the changes that undo those of an entry. `is_undo` says whether that entry undid another
/// one: then all of it is inverted, since undoing a part of it would leave what neither entry takes
/// back.
fn inverted(changes: &[Delta], is_undo: bool) -> Vec<Delta> {
    // If nothing else was changed, the command has these changes, and is refused with the reason.
    let lost = Some(lost(changes))
        .filter(|lost| !is_undo && !changes.iter().all(|change| is_settled(change, lost)))
        .unwrap_or_default();
    let only_that = changes.iter().all(|change| is_settled(change, &lost));
    let gone = changes
        .iter()
        .filter(|change| change.after.is_none())
        .filter_map(|change| change.before.as_ref());
    let stores: BTreeSet<&StoreCode> = gone
        .clone()
        .filter_map(|gone| if let Stored::Store(store) = gone { Some(&store.code) } else { None })
        .collect();
    let lent = gone.filter_map(|gone| {
        if let Stored::Override(lent) = gone { Some((&lent.store, lent)) } else { None }
    });
    let lent: BTreeMap<&StoreCode, _> = lent.filter(|(store, _)| stores.contains(store)).collect();
    let back = |change: &Delta| match (&change.before, &change.after) {
        (Some(Stored::Override(ended)), None) if lent.contains_key(&ended.store) => None,
        (Some(Stored::Store(store)), None) => {
            let lent =
                lent.get(&store.code).filter(|lent| store.group.as_ref() == Some(&lent.group));
            let before = lent.map(|lent| {
                lent.before.clone().map_or((None, false), |(group, observe)| (Some(group), observe))
            });
            let (group, observe) = before.unwrap_or_else(|| (store.group.clone(), store.observe));
            Some(Delta {
                before: None,
                after: Some(Stored::Store(Arc::new(Store { group, observe, ..(**store).clone() }))),
            })
        }
        _other => Some(change.inverse()),
    };
    changes
        .iter()
        .rev()
        .filter(|change| only_that || !is_settled(change, &lost))
        .filter_map(back)
        .collect()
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
        (Some(Stored::Proposal(settled)), None) => Some(settled),
        _unsettled => None,
    })?;
    if let Command::Revert { of, .. } = **approved.requested() { Some(of) } else { None }
}

/// Returns the ids of those who don't come back when an entry is undone: removed users, and removed
/// applications whose keys were revoked.
fn lost(changes: &[Delta]) -> BTreeSet<String> {
    let gone: BTreeSet<ObjectId> =
        changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id).collect();
    let shut_out = changes.iter().filter_map(|change| match &change.after {
        Some(Stored::Credential(credential)) if credential.revoked => {
            Some(credential.kind.holder())
        }
        _other => None,
    });
    let users = gone.iter().filter(|id| matches!(id, ObjectId::User(..))).cloned();
    users.chain(shut_out.filter(|holder| gone.contains(holder))).map(|id| id.to_string()).collect()
}

/// Whether a change stays when its entry is undone: a proposal is settled, a record has advanced,
/// an invitation has ended, or somebody is lost.
fn is_settled(change: &Delta, lost: &BTreeSet<String>) -> bool {
    if change.changes_record() || change.is_internal() {
        return true;
    }
    if let Some((_, target)) = change.attachment_key() {
        return lost.contains(&target.to_string());
    }
    match (&change.before, &change.after) {
        (Some(Stored::Credential(before)), Some(Stored::Credential(after))) => {
            after.revoked
                && (is_open_invitation(before) || lost.contains(&before.kind.holder().to_string()))
        }
        (None, Some(Stored::Tombstone(retired))) => lost.contains(&*retired.what),
        (_, after) => change.id().is_some_and(|id| {
            matches!(id, ObjectId::Proposal(..))
                || (after.is_none() && lost.contains(&id.to_string()))
        }),
    }
}

/// Undoes entry `of`.
pub(super) fn revert(
    draft: &mut Draft<'_>,
    of: Revision,
    changes: &[Delta],
) -> Result<(), Rejection> {
    // This is checked first, so that an entry that can never be undone is reported as such,
    // whatever has changed since.
    let erasure = changes.iter().find(|change| change.marks_erasure());
    erasure.into_iter().chain(changes).try_for_each(|change| undoable(of, change))?;
    let org = one_org(changes)?;
    check_unchanged(
        draft.state,
        changes,
        &format!(
            "entry {of} cannot be undone, because its objects have changed since: undo the later \
             changes first"
        ),
    )?;
    // A removed user still appears in the audit log as an actor, so nobody else may get that id.
    // Ids of other objects can be used again.
    put(draft, changes, |gone| matches!(gone, Stored::User(_)));
    stores_ending_break_glass(changes)
        .into_iter()
        .for_each(|store| time::settle(draft, &org, store));
    warn_of_unrestored(draft, &org, of, changes);
    warn_of_elapsed_bounds(draft, changes);
    Ok(())
}

/// Warns of those whom the entry removed and who stay away. The ids that it retired come back with
/// all others.
fn warn_of_unrestored(draft: &mut Draft<'_>, org: &OrgCode, of: Revision, changes: &[Delta]) {
    let state = draft.state;
    let back: BTreeSet<ObjectId> = changes.iter().filter_map(Delta::id).collect();
    let retired = state
        .orgs
        .get(org)
        .into_iter()
        .flat_map(|org| org.retired.values())
        .filter(|retired| retired.meta.revision == of);
    let lost = retired.filter(|retired| !back.contains(&retired.id()));
    let lost: Vec<&str> = lost.map(|retired| &*retired.what).collect();
    if !lost.is_empty() {
        draft.warn(format!(
            "removed users and applications are not restored, nor are their credentials: create \
             replacements for {}",
            list_names(&lost)
        ));
    }
}

fn undoable(of: Revision, change: &Delta) -> Result<(), Rejection> {
    let no = |why: &str| {
        Err(Rejection::new(
            RejectionCode::NotUndoable,
            format!("entry {of} cannot be undone: {why}"),
        ))
    };
    match change.after.as_ref().or(change.before.as_ref()) {
        Some(Stored::Cluster(_)) => no("it changes the cluster itself"),
        Some(Stored::Credential(_)) => {
            no("it creates or revokes a key or credential, which is permanent; revert its other \
                 changes manually")
        }
        Some(Stored::Platform(_)) => {
            no("the platform catalogue cannot be rolled back; apply the older catalogue as a \
                 new version")
        }
        Some(Stored::AuditRetention(_)) => {
            no("pruned entries cannot be restored; change the period with `audit retention`")
        }
        Some(Stored::Erasure(_)) => no("an erasure is permanent"),
        Some(Stored::Record(_)) => {
            no("it changes only a schedule or a review; use their own commands")
        }
        Some(Stored::Attachment(_)) if change.is_internal() => {
            no("it changes only records that the cluster keeps for itself")
        }
        Some(Stored::Clock(_)) => no("it advances the cluster's clock"),
        Some(Stored::Proposal(_)) => {
            no("it changes a proposal; withdraw the proposal or propose the change again")
        }
        // The inverted change has no reason, and could allocate the group for ever.
        Some(Stored::Override(_)) if change.after.is_some() => {
            no("break-glass access requires a new reason; start it again instead")
        }
        Some(Stored::Org(_)) if change.after.is_none() || change.before.is_none() => {
            no("an organisation cannot be removed; suspend it instead")
        }
        Some(Stored::User(_)) if change.before.is_none() => {
            no("a removed user cannot be restored; create a new user")
        }
        Some(
            Stored::Org(_)
            | Stored::User(_)
            | Stored::Zone(_)
            | Stored::Concept(_)
            | Stored::Store(_)
            | Stored::Till(_)
            | Stored::Resource(_)
            | Stored::Endpoint(_)
            | Stored::Group(_)
            | Stored::Scope(_)
            | Stored::Entity(_)
            | Stored::Control(_)
            | Stored::UserGroup(_)
            | Stored::Set(_)
            | Stored::Role(_)
            | Stored::Application(_)
            | Stored::Override(_)
            | Stored::Settings(_)
            | Stored::Attachment(_)
            | Stored::Rule(_)
            | Stored::Hours(_)
            | Stored::Tombstone(_),
        )
        | None => Ok(()),
    }
}
