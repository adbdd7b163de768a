//! Who may change what users inherit from the permission sets of user groups (UM-27).
//!
//! Changing a group's sets, or the members of a group that has sets, assigns sets to users or takes
//! them away. It therefore needs what a direct assignment needs: an admin who manages those users.
//! The right to edit user groups is not enough. `delegation` then checks that the admin holds what
//! is gained. Both are judged from a plan's changes, so no command or undo bypasses them.

use std::collections::BTreeSet;

use bailiwick_model::group_sets::group_of_sets;
use bailiwick_model::ids::{SetId, UserGroupId};
use bailiwick_model::object::{Delta, Object, SetGrant, User};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::OrgState;

use super::rights::AdminRights;

/// Checks the plan of a user other than an owner. `after` is the organisation after the plan.
pub(super) fn check(
    rights: &AdminRights<'_>,
    after: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    for change in changes {
        match change.object() {
            // Removing a user has its own requirements.
            Some(Object::User(user)) if change.after.is_some() => {
                check_memberships(rights, after, user)?;
            }
            Some(object) => {
                // A removed group has lost its members, which is checked above.
                if let Some(group) = group_of_sets(object)
                    && after.user_groups.contains_key(&group)
                {
                    check_sets(rights, after, &group)?;
                }
            }
            None => {}
        }
    }
    Ok(())
}

/// Joining or leaving a group that has sets needs an admin who manages the user, both before and
/// after the plan.
fn check_memberships(
    rights: &AdminRights<'_>,
    after: &OrgState,
    user: &User,
) -> Result<(), Rejection> {
    let old = rights.org.users.get(&user.id);
    let had = BTreeSet::from_iter(old.into_iter().flat_map(|old| &old.more().groups));
    let has = BTreeSet::from_iter(&user.more().groups);

    let has_sets = |group: &&UserGroupId| {
        [rights.org, after].iter().any(|org| !org.attachments.group_sets(group).is_empty())
    };
    let mut changed = had.symmetric_difference(&has).map(|membership| &membership.group);
    let Some(group) = changed.find(has_sets) else { return Ok(()) };
    if rights.manages(user) && old.is_none_or(|old| rights.manages(old)) {
        return Ok(());
    }

    let message = format!(
        "user group `{group}` has permission sets, so changing its members requires an owner, or \
         an admin who manages those users: ask one to make the change"
    );
    Err(manager_required(rights, message))
}

/// Changing a group's sets needs an admin who manages all of its members, and whose own places
/// cover every place at which a set is added or removed.
fn check_sets(
    rights: &AdminRights<'_>,
    after: &OrgState,
    group: &UserGroupId,
) -> Result<(), Rejection> {
    let [had, has] = [rights.org, after].map(|org| entries(org.attachments.group_sets(group)));
    // Removing a place has its own requirements, and takes it out of every assignment.
    let lost = had.difference(&has).filter(|(_, place, _)| place.is_known(after));
    let changed: Vec<_> = has.difference(&had).chain(lost).collect();
    if changed.is_empty() {
        return Ok(());
    }

    let members = rights.org.members_of(group);
    let mut members = members.iter().filter_map(|member| rights.org.users.get(member));
    if !rights.is_admin() || !members.all(|member| rights.manages(member)) {
        let message = format!(
            "changing the permission sets of user group `{group}` requires an owner, or an admin \
             who manages all of its members: ask one to make the change"
        );
        return Err(manager_required(rights, message));
    }

    let own = PlaceSet::new(rights.org, &rights.user.more().places);
    let outside = changed.into_iter().filter(|(_, place, _)| !own.covers(place));
    let outside: BTreeSet<String> =
        outside.map(|(set, place, _)| format!("{set} at {place}")).collect();
    let message = format!(
        "this changes the permission sets of user group `{group}` outside your own places: add or \
         remove sets only at places within yours"
    );
    Rejection::new(RejectionCode::DelegationExceedsOwn, message).if_any(outside)
}

/// Each set at each of its places, with the period.
fn entries(sets: &[SetGrant]) -> BTreeSet<(&SetId, &Place, Bounds)> {
    sets.iter()
        .flat_map(|grant| grant.places.iter().map(move |place| (&grant.set, place, grant.bounds)))
        .collect()
}

/// The refusal of a change that needs an owner, or an admin who manages the affected users.
pub(super) fn manager_required(rights: &AdminRights<'_>, message: String) -> Rejection {
    let code = if rights.is_admin() { RejectionCode::OwnerOnly } else { RejectionCode::Forbidden };
    Rejection::new(code, message)
}
