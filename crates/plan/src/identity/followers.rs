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
    AttachmentKind, AttachmentValue, Credential, CredentialKind, Delta, Object, Secret,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::version::ClusterVersion;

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
    let has_moved = before.is_some_and(|it| it.place != follower.place);
    for id in &follower.enforcement_points {
        if before.is_none_or(|it| !it.enforcement_points.contains(id)) {
            let point = find_enforcement_point(org, id)?;
            check_place_is_stated(org, point, &follower.place)?;
            check_place_is_covered(org, point, &follower.place)?;
        } else if has_moved && let Some(point) = org.after.credential_in_force(id) {
            check_place_is_covered(org, point, &follower.place)?;
        }
    }
    Ok(())
}

/// A key that calls a follower lies in its store, and also works on the nodes. Only its creator
/// knows whether it must be able to ask them about other places.
fn check_place_is_stated(
    org: Transition<'_>,
    point: &Credential,
    place: &Place,
) -> Result<(), Rejection> {
    let id = &point.id;
    let is_in_use = || {
        let mut followers = org.old.attachments.followers().values();
        followers.any(|follower| follower.enforcement_points.contains(id))
    };
    if org.after.cluster_version < ClusterVersion::V6
        || *place == Place::Org
        || org.after.gateway_place(point).is_some()
        || is_in_use()
    {
        return Ok(());
    }

    Err(invalid(format!(
        "enforcement point `{id}` has no place, so whoever takes its key from `{place}` could ask \
         the nodes about every store: create one with the place `{place}`, or with the place \
         `org` if it must ask about others"
    )))
}

fn check_place_is_covered(
    org: Transition<'_>,
    point: &Credential,
    place: &Place,
) -> Result<(), Rejection> {
    if org.after.may_call_follower(org.new, point, place) {
        return Ok(());
    }

    Err(invalid(format!(
        "the place of enforcement point `{}` does not cover `{place}`: create one with that \
         place, and list it instead",
        point.id
    )))
}

/// Finds an enforcement point that a follower can authenticate.
fn find_enforcement_point<'a>(
    org: Transition<'a>,
    id: &CredentialId,
) -> Result<&'a Credential, Rejection> {
    let known = org.after.credentials.get(id).filter(|it| {
        !it.revoked
            && it.kind.org() == Some(&org.new.org.org)
            && matches!(org.after.principal(it), Principal::EnforcementPoint { .. })
    });
    let Some(point) = known else {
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
    Ok(point)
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
