//! Finds the suspensions that the owners should hear of. An admin can suspend a user, but only an
//! owner can resume them (UM-3).

use bailiwick_model::command::CLUSTER_LABEL;
use bailiwick_model::ids::{ObjectId, Tick};
use bailiwick_model::object::{AttachmentKind, Meta, User, UserType};
use bailiwick_model::state::OrgState;

use super::{DAY_MS, EXPIRY_DAYS};

/// The suspended users whose last change is recent and was not an owner's, each with that change.
///
/// The state does not record who suspended a user. A later edit by an admin, a directory or an
/// expiry must not hide a suspension, so it counts too.
pub(super) fn unseen_by_owners(org: &OrgState, now: Tick) -> Vec<(&User, &Meta)> {
    let since = Tick(now.0.saturating_sub(EXPIRY_DAYS * DAY_MS));
    let inactive = org.users.values().filter(|user| !user.active);
    let unseen = inactive.filter_map(|user| Some((&**user, unseen_change(org, user)?)));
    unseen.filter(|(_, change)| change.updated_at >= since).collect()
}

fn unseen_change<'a>(org: &'a OrgState, user: &'a User) -> Option<&'a Meta> {
    let id = ObjectId::User(user.org.clone(), user.id.clone());
    let link = org.attachments.link(&id);
    if link.is_some_and(|link| !link.suspended) {
        return None;
    }

    // Suspending a deactivated user changes only the link.
    let of_link = org.attachments.get(&id, AttachmentKind::Link).map(|link| &link.meta);
    let last = of_link.filter(|it| it.revision > user.meta.revision).unwrap_or(&user.meta);

    let is_unseen = match last.updated_by.split_once(':') {
        Some(("user", id)) => org.users.get(id).is_none_or(|it| it.user_type != UserType::Owner),
        // The directory has confirmed that the user has left.
        Some(("directory", _)) => link.is_some_and(|link| !link.deactivated),
        _other => *last.updated_by == *CLUSTER_LABEL,
    };
    is_unseen.then_some(last)
}
