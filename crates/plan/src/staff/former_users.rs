//! Keeps removed and erased users out (UM-28). Their tombstones hold hashes of their identifiers,
//! which no user can get until an owner readmits them.
//!
//! Outcomes are stored, so no message here repeats an identifier: its user may have been erased.

use std::collections::BTreeMap;
use std::sync::Arc;

use bailiwick_model::command::{Command, UserRow};
use bailiwick_model::former_user::{FormerUser, Identifier, IdentifierKind};
use bailiwick_model::ids::{ObjectId, OrgCode, UserId};
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentEdit, AttachmentValue, Delta, Object, Tombstone};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::version::ClusterVersion;

use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::org as org_of;
use crate::rows::RowFault;

/// Whether the cluster can store the identifiers of removed users.
pub(crate) fn are_kept(state: &State) -> bool {
    state.cluster_version >= ClusterVersion::V6
}

/// Completes the tombstones of the users whom the draft removes. A nested plan brings its own.
pub(crate) fn remember(draft: &mut Draft<'_>, mutation: &Mutation) {
    let state = draft.state;
    let removed: BTreeMap<String, ObjectId> =
        draft.changes().iter().filter_map(removed_user).map(|id| (id.to_string(), id)).collect();
    if removed.is_empty() || !are_kept(state) {
        return;
    }

    let mut completed = BTreeMap::new();
    for change in draft.changes() {
        if let Some(Object::Tombstone(tombstone)) = &change.after
            && tombstone.former_user.is_none()
            && let Some(ObjectId::User(org, user)) = removed.get(&*tombstone.what)
            && let Some(org) = state.orgs.get(org)
        {
            let former = describe(org, user, mutation);
            completed.insert(tombstone.id(), Some(with_former_user(tombstone, former)));
        }
    }
    draft.rewrite(completed);
}

fn removed_user(change: &Delta) -> Option<ObjectId> {
    match (&change.before, &change.after) {
        (Some(user @ Object::User(_)), None) => Some(user.id()),
        _other => None,
    }
}

/// What is kept of a user whom a mutation removes.
fn describe(org: &OrgState, user: &UserId, mutation: &Mutation) -> FormerUser {
    let deleted_by = match mutation {
        // An undo only reverses a creation, so the corrected file must import.
        Mutation::Revert { .. } => return FormerUser::default(),
        Mutation::Provision { .. } => {
            let link = org.attachments.link(&ObjectId::User(org.org.org.clone(), user.clone()));
            link.map(|link| link.directory.clone())
        }
        _other => None,
    };
    FormerUser { identifiers: org.identifier_hashes(user), deleted_by }
}

/// What is kept of a current or a removed user who is erased.
pub(crate) fn describe_erased(org: &OrgState, user: &UserId) -> FormerUser {
    let tombstone = org.user_tombstone(user.as_str());
    let mut former = tombstone.and_then(|it| it.former_user.clone()).unwrap_or_default();

    former.identifiers.insert(org.org.hash_identifier(user.as_str()));
    former.identifiers.extend(org.identifier_hashes(user));
    former
}

fn with_former_user(tombstone: &Tombstone, former: FormerUser) -> Object {
    Object::Tombstone(Arc::new(Tombstone { former_user: Some(former), ..tombstone.clone() }))
}

/// Frees all identifiers of the removed users who had this one. Their IDs stay retired.
pub(crate) fn readmit(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    identifier: &str,
) -> Result<(), Rejection> {
    draft.state.cluster_version.require(ClusterVersion::V6)?;
    let org = org_of(draft.state, org)?;

    let mut tombstones = Vec::from_iter(holders(org, identifier));
    tombstones.extend(known_only_by_id(org, identifier));
    if tombstones.is_empty() {
        let message = "no removed user has this ID, email address or external ID: check it, or the \
                       user may have been readmitted already";
        return Err(Rejection::new(RejectionCode::UserUnknown, message));
    }

    for tombstone in tombstones {
        draft.put(with_former_user(tombstone, FormerUser::default()));
    }
    Ok(())
}

/// The tombstones whose hashes include an identifier.
fn holders<'a>(
    org: &'a OrgState,
    text: &str,
) -> impl Iterator<Item = &'a Arc<Tombstone>> + use<'a> {
    let keys = org.former_identifiers.get(&org.org.hash_identifier(text));
    keys.into_iter().flatten().filter_map(|key| org.retired.get(key))
}

/// The tombstone of a user with this ID who was removed before cluster version 6.
fn known_only_by_id<'a>(org: &'a OrgState, id: &str) -> Option<&'a Arc<Tombstone>> {
    org.user_tombstone(id).filter(|tombstone| tombstone.former_user.is_none())
}

/// Rejects an identifier of a removed user that is new to this user.
pub(crate) fn check_identifiers(
    org: Transition<'_>,
    user: &UserId,
    identifiers: &[Identifier<'_>],
) -> Result<(), Rejection> {
    if org.old.former_identifiers.is_empty() {
        return Ok(());
    }

    let link = org.new.attachments.link(&ObjectId::User(org.new.org.org.clone(), user.clone()));
    let directory = link.map(|link| &link.directory);
    let is_barred = |tombstone: &Arc<Tombstone>| {
        let deleted_by = tombstone.former_user.as_ref().and_then(|it| it.deleted_by.as_ref());
        deleted_by.is_none() || deleted_by != directory
    };

    for (kind, text) in identifiers {
        if holders(org.old, text).any(is_barred) && !has_identifier(org.old, user, text) {
            return Err(Rejection::new(RejectionCode::IdentifierRetired, retired_text(*kind)));
        }
    }
    Ok(())
}

fn has_identifier(org: &OrgState, user: &UserId, text: &str) -> bool {
    org.identifier_hashes(user).contains(&org.org.hash_identifier(text))
}

fn retired_text(kind: IdentifierKind) -> String {
    format!(
        "the {kind} belonged to a removed user: if they have been rehired, or it has passed to \
         someone else, have an owner readmit that user first"
    )
}

/// Finds the rows of a compound change that have a removed user's identifier. An import asks in
/// this way, because a row's external ID is an edit of an attachment.
pub(crate) fn faults(
    state: &State,
    org: &OrgCode,
    parts: &[Mutation],
    edits: &[AttachmentEdit],
) -> Vec<RowFault> {
    let Some(org) = state.orgs.get(org) else { return Vec::new() };
    let [Mutation::Basic(Command::PutUsers { rows, .. })] = parts else { return Vec::new() };

    let mut external_ids = BTreeMap::new();
    for edit in edits {
        if let AttachmentEdit::Set { target: ObjectId::User(_, user), value } = edit
            && let AttachmentValue::ExternalId(id) = value
        {
            external_ids.insert(user, id.as_str());
        }
    }

    let rows = rows.iter().enumerate();
    rows.filter_map(|(index, row)| fault(org, index, row, external_ids.get(&row.id).copied()))
        .collect()
}

fn fault(
    org: &OrgState,
    index: usize,
    row: &UserRow,
    external_id: Option<&str>,
) -> Option<RowFault> {
    let is_barred = |text: &str| {
        let is_former = org.former_identifiers.contains_key(&org.org.hash_identifier(text))
            || known_only_by_id(org, text).is_some();
        is_former && !has_identifier(org, &row.id, text)
    };
    let identifiers = [
        ("email", IdentifierKind::Email, row.email.value().map(|email| &**email)),
        ("external_id", IdentifierKind::ExternalId, external_id),
        ("id", IdentifierKind::Id, Some(row.id.as_str())),
    ];

    let (column, kind, _) =
        identifiers.into_iter().find(|(.., text)| text.is_some_and(is_barred))?;
    let code = RejectionCode::IdentifierRetired.into();
    Some(RowFault { row: index, column, code, cause: retired_text(kind) })
}

/// Warns that a file can bring removed users back, as long as the cluster keeps only their IDs.
pub(crate) fn warn_of_recreation(
    state: &State,
    mutation: &Mutation,
    changes: &[Delta],
) -> Option<Arc<str>> {
    // An undo only reverses a creation, and an approval has the warnings of its change.
    let is_exempt =
        matches!(mutation, Mutation::Revert { .. } | Mutation::Basic(Command::Approve { .. }));
    if is_exempt || are_kept(state) {
        return None;
    }

    let has_more_than_id = |id: &ObjectId| {
        let ObjectId::User(org, user) = id else { return false };
        state.orgs.get(org).is_some_and(|org| org.identifier_hashes(user).len() > 1)
    };
    let removed = Vec::from_iter(changes.iter().filter_map(removed_user).filter(has_more_than_id));

    // An erasure's audit entry must not identify its user.
    let is_erasure = matches!(mutation, Mutation::EraseUser { .. });
    let who = if is_erasure { "this user".to_owned() } else { list_items(&removed) };
    let warning = format!(
        "an import or a sync can create {who} again under another ID, because only cluster version \
         6 remembers email addresses and external IDs: delete their rows first, or suspend users \
         until the cluster is upgraded"
    );
    (!removed.is_empty()).then(|| warning.into())
}
