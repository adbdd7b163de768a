//! The rules for rotating a follower's key. A key belongs to one follower from its creation, and
//! its only later changes are retirement and revocation.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::follower::FollowerKey;
use bailiwick_model::ids::{CredentialId, ObjectId};
use bailiwick_model::object::{AttachmentKind, AttachmentValue, Credential, Delta, Object};
use bailiwick_model::outcome::Rejection;

use super::credentials::put_revoked;
use super::followers::invalid;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_names;

/// Checks that keys are only added to their follower, or retired. `new_keys` are the credentials
/// that the same change creates.
pub(crate) fn check(
    org: Transition<'_>,
    changes: &[Delta],
    new_keys: &BTreeSet<&CredentialId>,
) -> Result<(), Rejection> {
    let followers = org.new.attachments.followers();

    for change in changes {
        let Some((AttachmentKind::FollowerKey, ObjectId::Credential(id))) = change.attachment_key()
        else {
            continue;
        };
        let refusal = || {
            invalid(format!(
                "`{id}` cannot be restored or reassigned as a key: rotate the key instead"
            ))
        };

        // Without its record, the key would be valid again, or become an enforcement point's.
        let key = key_in(change.after.as_ref()).ok_or_else(refusal)?;
        let is_allowed = match key_in(change.before.as_ref()) {
            Some(old) => key.retired && key.follower == old.follower,
            // The follower's own credential is its first key, and has no record until it retires.
            None if followers.contains_key(&id) => key.retired && key.follower == id,
            None => new_keys.contains(&id),
        };
        if !is_allowed {
            return Err(refusal());
        }

        check_follower(org, &key.follower)?;
    }
    Ok(())
}

/// Revokes the added keys together with their follower, or warns that only one key ends.
pub(crate) fn complete_revocation(draft: &mut Draft<'_>, revoked: &Credential) {
    let state = draft.state;
    let Some(org) = revoked.kind.org().and_then(|org| state.orgs.get(org)) else { return };
    let Some(follower) = state.follower_of(revoked).filter(|it| !it.revoked) else { return };
    let id = &follower.id;

    if *id != revoked.id {
        draft.warn(format!(
            "this revokes only one key of follower `{id}`: a server that uses it gets no more \
             changes, but keeps deciding until its offline period ends"
        ));
        return;
    }

    draft.warn(format!(
        "this revokes follower `{id}` with all its keys, so its server deletes its copy and stops \
         deciding: to replace only a key, rotate it instead"
    ));
    let added = org.attachments.added_keys(id);
    for key in added.into_iter().filter_map(|key| state.credential_in_force(key)) {
        put_revoked(draft, key);
    }
}

pub(crate) fn warn_of_retirement(changes: &[Delta]) -> Option<Arc<str>> {
    let keys = changes.iter().filter_map(|change| key_in(change.after.as_ref()));
    let ids = BTreeSet::from_iter(keys.filter(|it| it.retired).map(|it| it.follower.as_str()));
    if ids.is_empty() {
        return None;
    }

    let message = format!(
        "a server with a retired key gets no more changes, and stops deciding after its offline \
         period: replace any spare copies of the keys of {}",
        list_names(&Vec::from_iter(ids))
    );
    Some(message.into())
}

fn check_follower(org: Transition<'_>, id: &CredentialId) -> Result<(), Rejection> {
    let is_follower = org.new.attachments.followers().contains_key(id);
    if !is_follower || org.after.credential_in_force(id).is_none() {
        return Err(invalid(format!("follower `{id}` does not exist, or is revoked")));
    }

    if org.after.follower_keys(org.new, id).is_empty() {
        return Err(invalid(format!("follower `{id}` would have no key: rotate its key first")));
    }
    Ok(())
}

fn key_in(object: Option<&Object>) -> Option<&FollowerKey> {
    match &object?.attachment()?.value {
        AttachmentValue::FollowerKey(key) => Some(key),
        _other => None,
    }
}
