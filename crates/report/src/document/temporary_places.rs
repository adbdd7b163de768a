//! Temporary places in a document. Like break-glass, they are not described: a document lists a
//! user's permanent places, and applying it leaves the temporary ones alone (UM-31).

use bailiwick_model::object::{Meta, Object, User};
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::{attachment_id, to_stored};

use super::BadDocument;
use super::convert::Difference;

/// Adds a user whose places are those that the document lists.
pub(super) fn put_user(
    org: &OrgState,
    user: User,
    to: &mut Difference<'_>,
) -> Result<(), BadDocument> {
    let had = org.temporary_places(&user.id);
    let Some(old) = org.users.get(&user.id).filter(|_| !had.is_empty()) else {
        return to.put(Object::User, user);
    };

    let mut more = user.more().clone();
    let mut temporary = had.to_vec();
    temporary.retain(|it| !more.places.contains(&it.place));
    let in_force = temporary.iter().filter(|it| old.more().places.contains(&it.place));
    more.places.extend(in_force.map(|it| it.place.clone()));

    // This comes first: a change of the user in an earlier batch could alter the attachment.
    if temporary.len() < had.len() {
        match to_stored(&user, temporary, Meta::default()) {
            Some(object) => to.put_object(object)?,
            None => to.remove(attachment_id(&user.org, &user.id)),
        }
    }
    to.put(Object::User, user.with_more(more))
}
