//! Creates a user with the assignments of another (UM-40).

use std::collections::BTreeSet;
use std::sync::Arc;

use super::PlacedSets;
use crate::model::command::{Field, PutMode, UserRow};
use crate::model::ids::{ObjectId, UserId};
use crate::model::not_found;
use crate::model::object::{Membership, User, UserMore, UserType};
use crate::model::outcome::Rejection;
use crate::model::place::Place;
use crate::model::state::OrgState;
use crate::model::stored::Stored;
use crate::model::temporary_places::has_time_left;
use crate::plan::draft::Draft;
use crate::plan::temporary_places::warn;
use crate::plan::{placed_memberships, users};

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
        Some(Stored::User(user)) => Some(user.clone()),
        _other => None,
    });
    let Some(user) = created else { return Ok(()) };
    if original.user_type != UserType::Standard && user.user_type != original.user_type {
        draft.warn(format!(
            "the type `{}` of `user:{like}` is not copied: specify it if the new user needs it",
            original.user_type
        ));
    }
    let copy = Stored::User(Arc::new(user.with_more(assignments(draft, org, original, &user)?)));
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
    let (now, holder) = (draft.later(0), format!("user:{}", user.id));
    let (original_places, own) = (org.permanent_places(original), &user.more().places);
    let (mut sets, mut skipped) = (PlacedSets::default(), BTreeSet::new());
    for (set, place, bounds) in PlacedSets::partition(&original.more().sets, now, |_, _| true).1 {
        // A set that applies wherever the original acts does so for the new user too.
        let is_everywhere =
            !original_places.is_empty() && original_places.iter().all(|it| place.covers(org, it));
        let mut places: Vec<&Place> =
            own.iter().filter(|it| is_everywhere && !place.covers(org, it)).collect();
        places.extend(own.iter().any(|it| it.may_meet(org, &place)).then_some(&place));
        if places.is_empty() {
            skipped.insert(format!("{set} at {place}"));
        }
        for place in places {
            sets.add(&holder, (set.clone(), place.clone(), bounds), now)?;
        }
    }
    warn(draft, "permission sets outside the new user's places are not copied", &skipped);

    let is_linked = |it: &&Membership| {
        org.attachments.link(&ObjectId::UserGroup(user.org.clone(), it.group.clone())).is_some()
    };
    let groups = original.more().groups.iter().filter(|it| has_time_left(it.bounds, now));
    let (linked, groups): (Vec<_>, Vec<_>) = groups.partition(is_linked);
    let linked = linked.iter().map(|it| it.group.to_string()).collect();
    warn(draft, "user groups that a directory manages are not copied", &linked);

    let placed = placed_memberships::unexpired(org, &original.id, now);
    let placed = placed.map(|it| format!("{} at {}", it.group, it.place)).collect();
    warn(draft, "placed memberships are not copied", &placed);

    let roles = original.more().roles.iter().filter(|it| has_time_left(it.bounds, now));
    Ok(UserMore {
        sets: sets.into_grants(),
        groups: groups.into_iter().cloned().collect(),
        roles: roles.cloned().collect(),
        ..user.more().clone()
    })
}
