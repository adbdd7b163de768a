//! Only an owner lets a standard user view a reserved sub-module, or extends where they do (UM-3).

use bailiwick_model::bundles::grants_of_set;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::{Delta, SetGrant, User, UserType};
use bailiwick_model::outcome::Rejection;
use bailiwick_model::state::OrgState;

use super::rights::{AdminRights, reserved};

/// Checks the plan of a user other than an owner. `new` is their organisation after the plan.
pub(super) fn check(
    rights: &AdminRights<'_>,
    new: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    for id in changes.iter().filter_map(Delta::id) {
        if let ObjectId::User(_, id) = id.subject()
            && let Some(user) = new.users.get(&id)
            && views_more(rights, new, user)
        {
            let what =
                format!("letting `user:{id}` view users, permission sets, roles or the audit log");
            return Err(rights.owner_required(&what));
        }
    }
    Ok(())
}

/// Whether a standard user gains a custom set with a reserved sub-module, or has one and gains a
/// place.
fn views_more(rights: &AdminRights<'_>, new: &OrgState, user: &User) -> bool {
    let is_reserved = |grant: &&SetGrant| {
        new.sets.contains_key(&grant.set)
            && reserved(grants_of_set(rights.state, new, &grant.set)).is_some()
    };
    let sets = Vec::from_iter(user.more().sets.iter().filter(is_reserved));
    if user.user_type != UserType::Standard || sets.is_empty() {
        return false;
    }

    let Some(old) = rights.org.users.get(&user.id) else { return true };
    let [had, has] = [rights.org, new].map(|org| org.temporary_places(&user.id));
    let permanent = rights.org.permanent_places(old);

    sets.iter().any(|grant| !old.more().sets.contains(grant))
        || new.permanent_places(user).iter().any(|place| !permanent.contains(place))
        || has.iter().any(|temporary| !had.contains(temporary))
}
