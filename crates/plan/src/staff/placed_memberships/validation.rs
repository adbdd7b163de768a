//! What makes placed memberships valid, whichever change leaves them (UM-42, UM-45).

use std::collections::BTreeSet;

use bailiwick_model::ids::{ObjectId, UserId};
use bailiwick_model::limits::PLACED_MEMBERSHIPS_MAX;
use bailiwick_model::memberships::{PlacedMembership, PlacedMemberships};
use bailiwick_model::not_found;
use bailiwick_model::object::{AttachmentKind, Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::temporary_places::{has_time_left, lasts_for};

use super::{is_linked, ordinary_period, unexpired};
use crate::invariants::Transition;
use crate::staff::{administrative_groups, users};

/// Validates a user's new or changed placed memberships.
pub(crate) fn validate(
    org: Transition<'_>,
    target: &ObjectId,
    all: &PlacedMemberships,
) -> Result<(), Rejection> {
    let ObjectId::User(_, id) = target else { return Ok(()) };
    let user = org.new.users.get(id).ok_or_else(|| not_found::user(id))?;
    check_count(id, all.len())?;

    let mut joined = BTreeSet::new();
    for added in all.difference(org.old.attachments.placed_memberships(id)) {
        users::validate_membership(org.new, user, &added.group, added.bounds)?;
        users::check_place_known(org.new, &added.place)?;
        if has_time_left(added.bounds, org.after.clock) {
            joined.insert(&added.group);
        }
    }

    for group in joined {
        administrative_groups::check_group(org.after, org.new, group)?;
    }
    check_linked_groups(org, id)
}

/// Checks the placed memberships of changed users and of newly linked groups.
pub(crate) fn check(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    for change in changes {
        if let Some(Object::User(user)) = &change.after {
            check_linked_groups(org, &user.id)?;
        }

        if change.before.is_none()
            && let Some((AttachmentKind::Link, ObjectId::UserGroup(_, group))) =
                change.attachment_key()
        {
            let mut members = org.new.attachments.placed_members(&group);
            members.try_for_each(|user| check_linked_groups(org, user))?;
        }
    }
    Ok(())
}

fn check_count(user: &UserId, count: usize) -> Result<(), Rejection> {
    if count == 0 {
        let message = format!("the placed memberships of `user:{user}` are empty: omit them");
        return Err(Rejection::new(RejectionCode::NothingNamed, message));
    }
    if count > PLACED_MEMBERSHIPS_MAX {
        let message = format!(
            "`user:{user}` would have {count} placed memberships, but the maximum is \
             {PLACED_MEMBERSHIPS_MAX}: use zones or concepts instead of stores"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

/// A directory must be able to take its group from everyone, and sees only ordinary members.
fn check_linked_groups(org: Transition<'_>, id: &UserId) -> Result<(), Rejection> {
    let clock = org.after.clock;
    for PlacedMembership { group, place, bounds } in unexpired(org.new, id, clock) {
        let ordinary = org.new.users.get(id).and_then(|user| ordinary_period(user, group));
        if is_linked(org.new, group) && !ordinary.is_some_and(|it| lasts_for(it, *bounds, clock)) {
            let message = format!(
                "while a directory manages user group `{group}`, `user:{id}` can be a member at \
                 {place} only during an ordinary membership: add the user to the group first, or \
                 use another group at that place"
            );
            return Err(Rejection::new(RejectionCode::DirectoryOwned, message));
        }
    }
    Ok(())
}
