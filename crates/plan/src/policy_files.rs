//! Applies the differences between a policy file and an organisation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::ids::*;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::State;

use super::access::{limits, trials};
use super::draft::Draft;
use super::objects::{
    check_unchanged, list_names, one_org, put, stores_ending_break_glass, warn_of_elapsed_bounds,
};
use super::{invariants, org as org_of, time};

/// Applies the changes that make an org what a policy file describes.
pub(super) fn apply(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    changes: &[Delta],
) -> Result<(), Rejection> {
    changes.iter().try_for_each(check_allowed_in_file)?;
    if one_org(changes)? != *org {
        return Err(Rejection::new(
            RejectionCode::WrongKind,
            format!("a change belongs to an organisation other than `{org}`"),
        ));
    }

    let current = org_of(draft.state, org)?;
    let changes = &limits::files::as_written(current, changes)?;
    check_unchanged(
        &draft.state.as_written(org),
        changes,
        "the policy has changed since the differences were computed: compute them again",
    )?;

    super::places::time_zones::check_changes(draft.state, current, changes)?;
    if !draft.state.replays_version_1() {
        trials::check_file(changes)?;
    }

    let created_tills = created_tills(changes);
    put(draft, changes, |removed| retires_id(removed, &created_tills));
    limits::files::keep_derived(draft, current, changes)?;
    for store in stores_ending_break_glass(changes) {
        time::settle(draft, org, store);
    }

    let revoked = revoked_credentials(draft.state, changes);
    warn_of_credentials(draft, changes, &revoked);
    warn_of_elapsed_bounds(draft, changes);
    for credential in revoked {
        draft.put(Object::Credential(credential));
    }
    Ok(())
}

fn created_tills(changes: &[Delta]) -> BTreeSet<&TillCode> {
    changes
        .iter()
        .filter_map(|change| match (&change.before, &change.after) {
            (None, Some(Object::Till(till))) => Some(&till.code),
            _other => None,
        })
        .collect()
}

/// Whether removing an object retires its ID.
fn retires_id(removed: &Object, created_tills: &BTreeSet<&TillCode>) -> bool {
    match removed {
        // Nothing refers to these after their removal.
        Object::Resource(_)
        | Object::Endpoint(_)
        | Object::Group(_)
        | Object::Settings(_)
        | Object::Override(_)
        | Object::Attachment(_)
        | Object::Rule(_)
        | Object::Hours(_) => false,
        // A till that only moves to another store may come back, as after `till move`.
        Object::Till(till) => !created_tills.contains(&till.code),
        _other => true,
    }
}

/// Adds the invalid object to the rejection of a policy file, which can have thousands.
pub(super) fn name_object(
    rejection: Rejection,
    mutation: &Mutation,
    before: &State,
    after: &State,
    changes: &[Delta],
) -> Rejection {
    if !matches!(mutation, Mutation::Apply { .. }) {
        return rejection;
    }
    match invariants::rejected_object(before, after, changes, &rejection) {
        Some(object) => {
            let message = format!("{} (in `{object}`)", rejection.message).into();
            Rejection { message, ..rejection }
        }
        None => rejection,
    }
}

/// Returns the credentials of removed users and applications, revoked, in the order of their IDs.
/// Other users and applications keep their keys, since no file contains keys.
fn revoked_credentials(state: &State, changes: &[Delta]) -> Vec<Arc<Credential>> {
    let mut by_id = BTreeMap::new();
    for holder in changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id) {
        for credential in state.credentials_of(holder).filter(|credential| !credential.revoked) {
            let revoked = Credential { revoked: true, ..(**credential).clone() };
            by_id.insert(&credential.id, Arc::new(revoked));
        }
    }
    by_id.into_values().collect()
}

/// Adds warnings about keys and credentials, which the file itself can't mention.
fn warn_of_credentials(draft: &mut Draft<'_>, changes: &[Delta], revoked: &[Arc<Credential>]) {
    if !revoked.is_empty() {
        let names: Vec<&str> = revoked.iter().map(|credential| credential.id.as_str()).collect();
        let message = "this change revokes the credentials of the users and applications that it \
                       removes, and an undo does not restore them";
        draft.warn(format!("{message}; revoked: {}", list_names(&names)));
    }

    let new_applications: Vec<&str> = changes
        .iter()
        .filter_map(|change| match (&change.before, &change.after) {
            (None, Some(Object::Application(application))) => Some(application.id.as_str()),
            _other => None,
        })
        .collect();
    if !new_applications.is_empty() {
        let names = list_names(&new_applications);
        draft.warn(format!("policy files contain no keys: issue a new key for {names}"));
    }
}

/// Checks that a policy file may contain a change. A file can't create or remove orgs, and contains
/// neither credentials nor objects that end by themselves.
fn check_allowed_in_file(change: &Delta) -> Result<(), Rejection> {
    let is_edit = change.before.is_some() && change.after.is_some();
    match change.after.as_ref().or(change.before.as_ref()) {
        Some(Object::Org(_)) if is_edit => Ok(()),
        // The file describes the store with the group from break-glass, so the group stays and
        // break-glass ends.
        Some(Object::Override(_)) if change.after.is_none() => Ok(()),
        Some(
            Object::Zone(_)
            | Object::Concept(_)
            | Object::Store(_)
            | Object::Till(_)
            | Object::Resource(_)
            | Object::Endpoint(_)
            | Object::Group(_)
            | Object::User(_)
            | Object::Scope(_)
            | Object::Entity(_)
            | Object::Control(_)
            | Object::UserGroup(_)
            | Object::Set(_)
            | Object::Role(_)
            | Object::Application(_)
            | Object::Rule(_)
            | Object::Hours(_)
            | Object::Settings(_),
        ) => Ok(()),
        Some(Object::Attachment(_)) if !change.is_internal() => Ok(()),
        Some(
            other @ (Object::Org(_)
            | Object::Cluster(_)
            | Object::Credential(_)
            | Object::Tombstone(_)
            | Object::Attachment(_)
            | Object::Record(_)
            | Object::Erasure(_)
            | Object::AuditRetention(_)
            | Object::Override(_)
            | Object::Platform(_)
            | Object::Clock(_)
            | Object::Proposal(_)),
        ) => Err(Rejection::new(
            RejectionCode::WrongKind,
            format!("`{}` cannot be set by a policy file", other.id()),
        )),
        None => Err(Rejection::new(
            RejectionCode::NothingNamed,
            "a change must have a `before` or an `after` object",
        )),
    }
}
