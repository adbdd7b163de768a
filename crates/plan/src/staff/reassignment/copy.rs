//! Creates a user with the assignments of another (UM-40).

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::command::{Field, PutMode, UserRow};
use bailiwick_model::ids::{ObjectId, UserId};
use bailiwick_model::not_found;
use bailiwick_model::object::{Membership, Object, SetGrant, User, UserMore, UserType};
use bailiwick_model::outcome::Rejection;
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::has_time_left;

use super::PlacedSets;
use crate::draft::Draft;
use crate::staff::temporary_places::warn;
use crate::staff::{placed_memberships, users};

pub(super) fn plan(
    draft: &mut Draft<'_>,
    org: &OrgState,
    row: &UserRow,
    like: &UserId,
) -> Result<(), Rejection> {
    let code = &org.org.org;
    let original = org.users.get(like).ok_or_else(|| not_found::user(like))?;

    let mut row = UserRow { audience: row.audience.or(Some(original.audience())), ..row.clone() };
    if row.places.is_keep() {
        row.places = Field::To(org.permanent_places(original));
    }
    users::put(draft, code, PutMode::Create, std::slice::from_ref(&row))?;
    draft.read(ObjectId::User(code.clone(), like.clone()));

    let created = draft.changes().iter().find_map(|change| match &change.after {
        Some(Object::User(user)) => Some(user.clone()),
        _other => None,
    });
    let Some(user) = created else { return Ok(()) };

    if original.user_type != UserType::Standard && user.user_type != original.user_type {
        draft.warn(format!(
            "the type `{}` of `user:{like}` is not copied: specify it if the new user needs it",
            original.user_type
        ));
    }

    let more = assignments(draft, org, original, &user)?;
    let copy = Object::User(Arc::new(user.with_more(more)));
    draft.rewrite([(copy.id(), Some(copy))].into());
    Ok(())
}

/// The new user's details, with the assignments of the original that have not expired.
fn assignments(
    draft: &mut Draft<'_>,
    org: &OrgState,
    original: &User,
    user: &User,
) -> Result<UserMore, Rejection> {
    let now = draft.later(0);
    let sets = copy_sets(draft, org, original, user)?;
    let groups = copy_memberships(draft, org, original);

    let placed = placed_memberships::unexpired(org, &original.id, now);
    let placed = placed.map(|it| format!("{} at {}", it.group, it.place)).collect();
    warn(draft, "placed memberships are not copied", &placed);

    let roles = original.more().roles.iter().filter(|it| has_time_left(it.bounds, now));
    Ok(UserMore { sets, groups, roles: roles.cloned().collect(), ..user.more().clone() })
}

/// Copies the unexpired permission sets that can apply at the new user's places.
fn copy_sets(
    draft: &mut Draft<'_>,
    org: &OrgState,
    original: &User,
    user: &User,
) -> Result<Vec<SetGrant>, Rejection> {
    let now = draft.later(0);
    let holder = format!("user:{}", user.id);
    let original_places = org.permanent_places(original);
    let own = &user.more().places;
    let (_expired, unexpired) = PlacedSets::partition(&original.more().sets, now, |_, _| true);

    let mut sets = PlacedSets::default();
    let mut skipped = BTreeSet::new();
    for (set, place, bounds) in unexpired {
        let mut places: Vec<&Place> = Vec::new();
        // A set that applies wherever the original acts does so for the new user too.
        if !original_places.is_empty() && original_places.iter().all(|it| place.covers(org, it)) {
            places.extend(own.iter().filter(|it| !place.covers(org, it)));
        }
        if own.iter().any(|it| it.may_meet(org, &place)) {
            places.push(&place);
        }

        if places.is_empty() {
            skipped.insert(format!("{set} at {place}"));
        }
        for place in places {
            sets.add(&holder, (set.clone(), place.clone(), bounds), now)?;
        }
    }

    warn(draft, "permission sets outside the new user's places are not copied", &skipped);
    Ok(sets.into_grants())
}

/// Copies the unexpired ordinary memberships, except of groups that a directory manages.
fn copy_memberships(draft: &mut Draft<'_>, org: &OrgState, original: &User) -> Vec<Membership> {
    let now = draft.later(0);
    let mut copied = Vec::new();
    let mut linked = BTreeSet::new();
    for membership in original.more().groups.iter().filter(|it| has_time_left(it.bounds, now)) {
        let group = ObjectId::UserGroup(original.org.clone(), membership.group.clone());
        if org.attachments.link(&group).is_some() {
            linked.insert(membership.group.to_string());
        } else {
            copied.push(membership.clone());
        }
    }

    warn(draft, "user groups that a directory manages are not copied", &linked);
    copied
}
