//! Warnings about what the change of a place means for its staff.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::Actor;
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::{Delta, User, UserType};
use bailiwick_model::place::Place;
use bailiwick_model::report::wording::counted;
use bailiwick_model::state::{OrgState, State};

use crate::invariants::Transition;
use crate::objects::list_items;
use crate::staff::exclusions::moved_places;

/// Warns of the users whose places a move divides. An admin sees only users whose places all lie
/// within their own, so neither the seller's nor the buyer's admins see these (UM-3).
pub(crate) fn of_divided_users(
    before: &State,
    org: Transition<'_>,
    changes: &[Delta],
    actor: &Actor,
) -> Option<Arc<str>> {
    let mut divided = BTreeSet::new();
    for moved in moved_places(changes) {
        let left = places_left(org, &moved);
        let users = org.new.users_at(&moved).into_iter();
        let users = users.filter(|user| left.iter().any(|place| is_divided(org, user, place)));
        divided.extend(users.map(|user| ObjectId::User(user.org.clone(), user.id.clone())));
    }
    if divided.is_empty() {
        return None;
    }

    let viewer = Viewer::of_actor(before, actor)?;
    let (seen, hidden): (Vec<_>, Vec<_>) =
        divided.iter().partition(|id| visible(&viewer, before, id));
    let mut names = Vec::from_iter((!seen.is_empty()).then(|| list_items(&seen)));
    if !hidden.is_empty() {
        names.push(format!("{} whom you cannot see", counted(hidden.len() as u64, "user")));
    }

    let warning = format!(
        "these users keep working on both sides of the move, where neither side's admins can see \
         or suspend them: {}; give each the places of only one side",
        names.join(", and ")
    );
    Some(warning.into())
}

/// The zones and concepts that contained a place before its move, and no longer do.
fn places_left(org: Transition<'_>, moved: &Place) -> Vec<Place> {
    let old = org.old;
    let (zone, concept) = match moved {
        Place::Store(code) => {
            let store = old.stores.get(code);
            (store.and_then(|it| it.zone.as_ref()), store.and_then(|it| it.concept.as_ref()))
        }
        Place::Zone(code) => (Some(code), None),
        Place::Concept(code) => (None, Some(code)),
        Place::Org => (None, None),
    };

    let zones = old.zones_above(zone).cloned().map(Place::Zone);
    let concepts = old.concepts_above(concept).cloned().map(Place::Concept);
    zones.chain(concepts).filter(|place| !place.covers(org.new, moved)).collect()
}

/// Whether a zone or a concept had all of a user's places, and now has only some.
fn is_divided(org: Transition<'_>, user: &User, outer: &Place) -> bool {
    let places = &user.more().places;
    let count_within = |org: &OrgState| places.iter().filter(|it| outer.covers(org, it)).count();

    user.active
        && user.user_type == UserType::Standard
        && count_within(org.old) == places.len()
        && (1..places.len()).contains(&count_within(org.new))
}
