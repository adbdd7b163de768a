//! Moves users to another place, with the permission sets and placed memberships that they have
//! there (UM-39).

use std::sync::Arc;

use bailiwick_model::memberships::PlacedMembership;
use bailiwick_model::object::{Object, User, UserMore, UserType};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Place, cover};
use bailiwick_model::state::OrgState;

use super::PlacedSets;
use crate::draft::Draft;
use crate::staff::{placed_memberships, temporary_places, users};

pub(super) fn plan(
    draft: &mut Draft<'_>,
    org: &OrgState,
    movers: &[&Arc<User>],
    from: &Place,
    to: &Place,
) -> Result<(), Rejection> {
    users::check_places_known(org, [from, to])?;
    if movers.is_empty() || from == to {
        let message = "nothing to move: specify a user and two different places";
        return Err(Rejection::new(RejectionCode::NothingNamed, message));
    }
    movers.iter().try_for_each(|user| move_user(draft, org, user, from, to))
}

fn move_user(
    draft: &mut Draft<'_>,
    org: &OrgState,
    user: &User,
    from: &Place,
    to: &Place,
) -> Result<(), Rejection> {
    let holder = format!("user:{}", user.id);
    let now = draft.later(0);
    let mut temporary = org.temporary_places(&user.id).to_vec();
    if temporary.iter().any(|it| it.place == *from) {
        let message = format!(
            "{from} is a temporary place of `{holder}`: remove its assignment, and make a new one"
        );
        return Err(Rejection::new(RejectionCode::PlaceRequired, message));
    }

    // Exchange the own place. An owner acts everywhere, and so gets `to` only in place of `from`.
    let mut places = org.permanent_places(user);
    let is_own = places.contains(from);
    places.retain(|place| place != from);
    let is_added = !cover(&places, org, to) && (is_own || user.user_type != UserType::Owner);
    if is_added {
        places.push(to.clone());
        temporary.retain(|it| it.place != *to);
    }

    // Select the sets that move. A set at a wider place applied at the user's place too.
    let is_left = |place: &Place| {
        place == from || (is_own && place.covers(org, from) && !place.covers(org, to))
    };
    let (mut sets, taken) = PlacedSets::partition(&user.more().sets, now, |_, at| is_left(at));

    let has_memberships = placed_memberships::replace(draft, org, &user.id, |old| {
        (old.place == *from).then(|| PlacedMembership { place: to.clone(), ..old.clone() })
    });
    if !is_own && taken.is_empty() {
        // Making the new host an own place would activate the user's other groups there.
        if has_memberships {
            return Ok(());
        }
        let message = format!(
            "`{holder}` neither acts at {from} nor has a permission set there: specify one of the \
             user's places"
        );
        return Err(Rejection::new(RejectionCode::RightNotHeld, message));
    }

    // Assign those sets at `to`. A wider assignment also stays if the user still acts within it.
    for (set, place, bounds) in taken {
        let mut own = places.iter().chain(temporary.iter().map(|it| &it.place));
        if place != *from && own.any(|own| own.may_meet(org, &place)) {
            sets.add(&holder, (set.clone(), place, bounds), now)?;
        }
        sets.add(&holder, (set, to.clone(), bounds), now)?;
    }

    // The stored places include the temporary ones that are in force.
    let in_force = temporary.iter().filter(|it| it.bounds.hold(draft.state.clock));
    places.extend(in_force.map(|it| it.place.clone()));
    places.sort();
    places.dedup();

    let more = UserMore { places, sets: sets.into_grants(), ..user.more().clone() };
    draft.put(Object::User(Arc::new(user.with_more(more))));
    temporary_places::put(draft, user, temporary);
    Ok(())
}
