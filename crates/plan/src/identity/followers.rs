//! The rules for followers. They are checked on the resulting objects, so no kind of change
//! bypasses them.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::credential::{CertificateName, Principal};
use bailiwick_model::follower::Follower;
use bailiwick_model::ids::{CredentialId, ObjectId};
use bailiwick_model::limits::{
    FOLLOWER_OFFLINE_MS_MAX, FOLLOWER_OFFLINE_MS_MIN, FOLLOWER_POINTS_MAX, FOLLOWERS_MAX,
};
use bailiwick_model::object::{
    AttachmentKind, AttachmentValue, CredentialKind, Delta, Object, Secret,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;

use super::follower_keys;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::staff::users;

pub(crate) fn check(
    org: Transition<'_>,
    changes: &[Delta],
    removed_places: &BTreeSet<Place>,
) -> Result<(), Rejection> {
    let new_keys: BTreeSet<&CredentialId> = changes.iter().filter_map(created_key).collect();
    follower_keys::check(org, changes, &new_keys)?;

    for (id, before, after) in changes.iter().filter_map(changed_follower) {
        match after {
            // The key on the follower's server would become that of an enforcement point.
            None => return Err(invalid(format!("follower `{id}` can only be revoked"))),
            Some(_) if before.is_none() && !new_keys.contains(&id) => {
                return Err(invalid(format!(
                    "credential `{id}` cannot become a follower: create a new follower"
                )));
            }
            Some(follower) => validate(org, before, follower)?,
        }
    }

    if !new_keys.is_empty() && org.after.followers(org.new).count() > FOLLOWERS_MAX {
        let message = format!("an organisation can have at most {FOLLOWERS_MAX} followers");
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    if !removed_places.is_empty()
        && let Some((_, it)) =
            org.after.followers(org.new).find(|(_, it)| removed_places.contains(&it.place))
    {
        return Err(invalid(format!(
            "`{}` has a follower: an owner must revoke or move it first",
            it.place
        )));
    }
    Ok(())
}

/// The credential that a change creates, if it could be a follower's key.
fn created_key(change: &Delta) -> Option<&CredentialId> {
    let (None, Some(Object::Credential(new))) = (&change.before, &change.after) else {
        return None;
    };
    let is_key = matches!(
        (&new.kind, &new.secret),
        (CredentialKind::EnforcementPoint { .. }, Secret::TokenHash(_))
    );
    is_key.then_some(&new.id)
}

/// Warns of edits after which a follower refuses more, since the impact covers only the cluster's
/// answers.
pub(crate) fn warnings(changes: &[Delta]) -> Vec<Arc<str>> {
    let warn = |loss: &str, loses: fn(&Follower, &Follower) -> bool| {
        let edits = changes.iter().filter_map(changed_follower);
        let ids =
            Vec::from_iter(edits.filter_map(|(id, old, new)| loses(old?, new?).then_some(id)));
        (!ids.is_empty())
            .then(|| format!("these followers will {loss}: {}", list_items(&ids)).into())
    };

    let all = [
        warn("deny everything outside their new place", |old, new| old.place != new.place),
        warn("refuse an enforcement point that they accept now", |old, new| {
            !old.enforcement_points.is_subset(&new.enforcement_points)
        }),
        warn("deny owners and organisation-wide users", |old, new| {
            old.org_wide_users && !new.org_wide_users
        }),
        warn("deny requests that name a user by email address", |old, new| {
            old.emails && !new.emails
        }),
    ];
    all.into_iter().flatten().collect()
}

fn validate(
    org: Transition<'_>,
    before: Option<&Follower>,
    follower: &Follower,
) -> Result<(), Rejection> {
    users::check_places_known(org.new, std::slice::from_ref(&follower.place))?;

    let offline_ms = follower.offline_seconds.saturating_mul(1_000);
    if !(FOLLOWER_OFFLINE_MS_MIN..=FOLLOWER_OFFLINE_MS_MAX).contains(&offline_ms) {
        return Err(invalid(
            "a follower's offline period must be between 1 minute and 30 days".to_owned(),
        ));
    }

    if follower.enforcement_points.len() > FOLLOWER_POINTS_MAX {
        return Err(invalid(format!(
            "a follower can have at most {FOLLOWER_POINTS_MAX} enforcement points"
        )));
    }
    let is_new = |id: &&CredentialId| before.is_none_or(|it| !it.enforcement_points.contains(*id));
    for id in follower.enforcement_points.iter().filter(is_new) {
        check_enforcement_point(org, id)?;
    }
    Ok(())
}

/// Checks that a follower can authenticate an enforcement point.
fn check_enforcement_point(org: Transition<'_>, id: &CredentialId) -> Result<(), Rejection> {
    let wanted = Principal::EnforcementPoint { org: org.new.org.org.clone() };
    let known = org.after.credentials.get(id);
    let Some(point) = known.filter(|it| !it.revoked && org.after.principal(it) == wanted) else {
        return Err(invalid(format!(
            "`{id}` is not a valid enforcement point of this organisation: create one first"
        )));
    };

    // A follower does not know which certificates with that name are revoked.
    if CertificateName::bound_by(&point.label, &point.secret).is_some() {
        return Err(invalid(format!(
            "a follower cannot accept `{id}`, which is bound to a certificate name: use a key or a \
             registered certificate"
        )));
    }
    Ok(())
}

/// A changed follower, with its settings before and after.
fn changed_follower(
    change: &Delta,
) -> Option<(CredentialId, Option<&Follower>, Option<&Follower>)> {
    let (AttachmentKind::Follower, ObjectId::Credential(id)) = change.attachment_key()? else {
        return None;
    };
    let [before, after] =
        [&change.before, &change.after].map(|side| match &side.as_ref()?.attachment()?.value {
            AttachmentValue::Follower(follower) => Some(follower),
            _other => None,
        });
    Some((id, before, after))
}

pub(crate) fn invalid(message: String) -> Rejection {
    Rejection::new(RejectionCode::FollowerInvalid, message)
}
