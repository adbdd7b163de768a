//! Who, other than an owner, may change a user's temporary places (UM-32). The delegation rule
//! checks the access that the places add.

use std::collections::BTreeSet;

use bailiwick_model::ids::ObjectId;
use bailiwick_model::state::State;
use bailiwick_model::temporary_places::settled;

use super::rights::AdminRights;

/// Whether the actor may change the temporary places of `target` to those in `after`.
pub(super) fn may_change(rights: &AdminRights<'_>, after: &State, target: &ObjectId) -> bool {
    let ObjectId::User(code, id) = target else { return false };
    let Some(org) = after.orgs.get(code) else { return false };
    let Some(user) = org.users.get(id) else { return false };
    let has = org.temporary_places(id);

    // For a new user, every temporary place is an addition.
    let Some(old) = rights.org.users.get(id) else {
        return rights.manages(user) && has.iter().all(|it| rights.reaches(&it.place));
    };

    // Places that the plan removes are ignored, because their removal has its own requirements.
    let mut permanent = rights.org.permanent_places(old);
    permanent.retain(|place| place.is_known(org));
    let mut had = rights.org.temporary_places(id).to_vec();
    had.retain(|it| it.place.is_known(org));

    // Only owners edit permanent places.
    if permanent != org.permanent_places(user) {
        return false;
    }

    // Until a place elsewhere starts, its user is still managed by the admin of their own places.
    // That admin must not cancel a place that they do not reach.
    let mut dropped = had.iter().filter(|it| !has.contains(it));
    if dropped.any(|it| it.bounds.not_before > Some(after.clock) && !rights.reaches(&it.place)) {
        return false;
    }

    // Whoever may end or shorten an assignment does the same to its places.
    let (_, remaining) = settled(user, &had, after.clock);
    if remaining == has {
        return true;
    }

    // Any other change needs an admin who manages the user and reaches every added place.
    let had = BTreeSet::from_iter(&had);
    rights.manages(old) && has.iter().all(|it| had.contains(it) || rights.reaches(&it.place))
}
