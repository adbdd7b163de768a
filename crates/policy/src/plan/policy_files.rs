//! Applies the differences between a policy file and an organisation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::draft::Draft;
use super::objects::{
    check_unchanged, list_names, one_org, put, stores_ending_break_glass, warn_of_elapsed_bounds,
};
use super::{invariants, time};
use crate::model::ids::*;
use crate::model::mutation::Mutation;
use crate::model::object::*;
use crate::model::outcome::{Rejection, RejectionCode};
use crate::model::state::State;
use crate::model::stored::{Delta, Stored};

/// Applies the changes that make an org what a policy file describes.
pub(super) fn apply(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    changes: &[Delta],
) -> Result<(), Rejection> {
    changes.iter().try_for_each(documented)?;
    if one_org(changes)? != *org {
        return Err(Rejection::new(
            RejectionCode::WrongKind,
            format!("a change belongs to an organisation other than `{org}`"),
        ));
    }
    check_unchanged(
        draft.state,
        changes,
        "the policy has changed since the differences were computed: compute them again",
    )?;
    // Ids of removed objects are retired, except for kinds that nothing refers to after the
    // removal.
    let unnamed = |gone: &Stored| {
        matches!(
            gone,
            Stored::Resource(_)
                | Stored::Endpoint(_)
                | Stored::Group(_)
                | Stored::Settings(_)
                | Stored::Override(_)
                | Stored::Attachment(_)
                | Stored::Rule(_)
                | Stored::Hours(_)
        )
    };
    // A till that only goes to another store may come back, as after `till move`.
    let till = |object: &Stored| {
        if let Stored::Till(till) = object { Some(till.code.clone()) } else { None }
    };
    let come: BTreeSet<TillCode> = changes
        .iter()
        .filter(|change| change.before.is_none())
        .filter_map(|change| till(change.after.as_ref()?))
        .collect();
    put(draft, changes, |gone| {
        !unnamed(gone) && !till(gone).is_some_and(|code| come.contains(&code))
    });
    stores_ending_break_glass(changes)
        .into_iter()
        .for_each(|store| time::settle(draft, org, store));
    let shut_out = shut_out(draft.state, changes);
    warn_of_credentials(draft, changes, &shut_out);
    warn_of_elapsed_bounds(draft, changes);
    shut_out.into_iter().for_each(|credential| draft.put(Stored::Credential(credential)));
    Ok(())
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

/// Returns the credentials of removed users and applications, revoked. They are revoked as with any
/// other removal. Other users and applications keep their keys, since no file contains keys.
fn shut_out(state: &State, changes: &[Delta]) -> Vec<Arc<Credential>> {
    let gone = changes.iter().filter(|change| change.after.is_none()).filter_map(Delta::id);
    let let_in = gone
        .flat_map(|holder| state.credentials_of(holder))
        .filter(|credential| !credential.revoked);
    let revoked = let_in.map(|credential| {
        (&credential.id, Arc::new(Credential { revoked: true, ..(**credential).clone() }))
    });
    revoked.collect::<BTreeMap<_, _>>().into_values().collect()
}

/// Adds warnings about keys and credentials, which the file itself can't mention.
fn warn_of_credentials(draft: &mut Draft<'_>, changes: &[Delta], shut_out: &[Arc<Credential>]) {
    if !shut_out.is_empty() {
        let names: Vec<&str> = shut_out.iter().map(|credential| credential.id.as_str()).collect();
        let message = "this change revokes the credentials of the users and applications that it \
                       removes, and an undo does not restore them";
        draft.warn(format!("{message}; revoked: {}", list_names(&names)));
    }
    let come = |change: &'_ Delta| match (&change.before, &change.after) {
        (None, Some(Stored::Application(application))) => Some(application.id.to_string()),
        (Some(_) | None, Some(_) | None) => None,
    };
    let come: Vec<String> = changes.iter().filter_map(come).collect();
    if !come.is_empty() {
        let names: Vec<&str> = come.iter().map(String::as_str).collect();
        draft.warn(format!(
            "policy files contain no keys: issue a new key for {}",
            list_names(&names)
        ));
    }
}

/// Checks that a policy file may contain a change. A file can't create or remove orgs, and contains
/// neither credentials nor objects that end by themselves.
fn documented(change: &Delta) -> Result<(), Rejection> {
    let both = change.before.is_some() && change.after.is_some();
    match change.after.as_ref().or(change.before.as_ref()) {
        Some(Stored::Org(_)) if both => Ok(()),
        // The file describes the store with the group from break-glass, so the group stays and
        // break-glass ends.
        Some(Stored::Override(_)) if change.after.is_none() => Ok(()),
        Some(
            Stored::Zone(_)
            | Stored::Concept(_)
            | Stored::Store(_)
            | Stored::Till(_)
            | Stored::Resource(_)
            | Stored::Endpoint(_)
            | Stored::Group(_)
            | Stored::User(_)
            | Stored::Scope(_)
            | Stored::Entity(_)
            | Stored::Control(_)
            | Stored::UserGroup(_)
            | Stored::Set(_)
            | Stored::Role(_)
            | Stored::Application(_)
            | Stored::Rule(_)
            | Stored::Hours(_)
            | Stored::Settings(_),
        ) => Ok(()),
        Some(Stored::Attachment(_)) if !change.is_internal() => Ok(()),
        Some(
            other @ (Stored::Org(_)
            | Stored::Cluster(_)
            | Stored::Credential(_)
            | Stored::Tombstone(_)
            | Stored::Attachment(_)
            | Stored::Record(_)
            | Stored::Erasure(_)
            | Stored::AuditRetention(_)
            | Stored::Override(_)
            | Stored::Platform(_)
            | Stored::Clock(_)
            | Stored::Proposal(_)),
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
