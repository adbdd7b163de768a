//! Who, other than an owner, may change a user's placed memberships. `delegation` checks the access
//! that they add. Both are judged from a plan's changes, so no command or undo bypasses them.
//!
//! Who manages a user depends only on the user's own places. That admin can therefore end a
//! membership at any place, but can add one only at a place that they reach.

use std::collections::BTreeSet;

use bailiwick_model::admin_module::AdminModule;
use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::memberships::{PlacedMembership, PlacedMemberships};
use bailiwick_model::object::{AttachmentKind, Delta, User};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::lasts_for;

use super::group_sets::manager_required;
use super::rights::AdminRights;

/// Checks the plan of a user other than an owner. `after` is the organisation after the plan.
pub(super) fn check(
    rights: &AdminRights<'_>,
    after: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    for key in changes.iter().filter_map(Delta::attachment_key) {
        // Removing a user has its own requirements.
        if let (AttachmentKind::PlacedMemberships, ObjectId::User(_, id)) = &key
            && let Some(user) = after.users.get(id)
        {
            check_user(rights, after, rights.org.users.get(id).unwrap_or(user))?;
        }
    }
    Ok(())
}

/// Whether one of `all` has the group and the place of a membership, for the rest of its period.
pub(super) fn includes(all: &PlacedMemberships, membership: &PlacedMembership, now: Tick) -> bool {
    let PlacedMembership { group, place, bounds } = membership;
    all.iter()
        .any(|it| it.group == *group && it.place == *place && lasts_for(it.bounds, *bounds, now))
}

fn check_user(rights: &AdminRights<'_>, after: &OrgState, user: &User) -> Result<(), Rejection> {
    let [had, has] = [rights.org, after].map(|org| org.attachments.placed_memberships(&user.id));

    let needs_admin =
        !has.is_subset(had) || had.difference(has).any(|it| !may_end(rights, after, user, it));
    if needs_admin && !rights.manages(user) {
        let message = "changing memberships at places requires an owner, or an admin who manages \
                       those users: ask one to make the change";
        return Err(manager_required(rights, message.to_owned()));
    }

    let added = has.difference(had).filter(|it| !includes(had, it, rights.state.clock));
    let outside = added.filter(|it| !rights.reaches(&it.place));
    let outside: BTreeSet<String> =
        outside.map(|it| format!("user-group:{} at {}", it.group, it.place)).collect();
    let message = format!(
        "this gives `user:{}` a membership outside your own places: ask an admin of both places, \
         or an owner",
        user.id
    );
    Rejection::new(RejectionCode::DelegationExceedsOwn, message).if_any(outside)
}

/// Whether the actor may end a membership without managing its user. Removing its place or its
/// group has its own requirements. The right to edit user groups is enough only for a group without
/// permission sets (UM-27).
fn may_end(
    rights: &AdminRights<'_>,
    after: &OrgState,
    user: &User,
    PlacedMembership { group, place, .. }: &PlacedMembership,
) -> bool {
    let edits_group =
        !after.user_groups.contains_key(group) || rights.edits_for(AdminModule::UserGroups, user);
    !place.is_known(after) || (edits_group && rights.org.attachments.group_sets(group).is_empty())
}
