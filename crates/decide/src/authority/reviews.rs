//! Who sees an access review, and whose rights they review.

use bailiwick_model::ids::{ReviewId, UserId};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::review::ReviewCommand;
use bailiwick_model::state::OrgState;

use super::requirements::Requirements;
use super::rights::AdminRights;

/// Owners and auditors see every review, and admins those that may overlap their own places.
pub fn sees_review(rights: &AdminRights<'_>, id: &ReviewId) -> bool {
    rights.org.records.review(id).is_some_and(|(_, review)| {
        let own = || PlaceSet::new(rights.org, &rights.user.more().places);
        rights.reads_all() || (rights.is_admin() && own().may_meet(&review.place))
    })
}

/// Whether a user's items are visible. Only owners and auditors see those of a removed user.
pub fn sees_items(rights: &AdminRights<'_>, user: &UserId) -> bool {
    rights.reads_all() || rights.org.users.get(user).is_some_and(|user| rights.manages(user))
}

/// What a command needs. Planning adds the rules that depend on the review.
pub(super) fn requirements<'a>(org: &'a OrgState, command: &ReviewCommand) -> Requirements<'a> {
    let admin = Requirements::AdminAt(Vec::new());
    match command {
        ReviewCommand::Create { place, .. } => Requirements::AdminAt(vec![place.clone()]),
        ReviewCommand::Decide { rights, .. } | ReviewCommand::Close { undecided: rights, .. } => {
            let users = rights.iter().filter_map(|right| org.users.get(&right.user));
            let manages = Requirements::Manages(users.map(|user| &user.id).collect(), None);
            Requirements::All(vec![admin, manages])
        }
        ReviewCommand::Delete { .. } => Requirements::Owner,
    }
}
