//! Warns of permission sets that a user gets or loses without effect.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_model::ids::{SetId, Tick};
use bailiwick_model::object::{Delta, Object, User, UserType};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::OrgState;
use bailiwick_model::temporary_places::{OutsideOwnPlaces, has_time_left, lasts_for};

use crate::objects::list_items;

/// `org` is the organisation after the changes.
pub(crate) fn warnings(org: &OrgState, changes: &[Delta], now: Tick) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for change in changes {
        let Some(Object::User(user)) = &change.after else { continue };
        let has = assigned(user, now);
        let had = match &change.before {
            Some(Object::User(old)) => assigned(old, now),
            _new => BTreeMap::new(),
        };

        let mut added: BTreeMap<Bounds, Vec<Place>> = BTreeMap::new();
        for (&(_, place), bounds) in has.iter().filter(|(key, it)| had.get(key) != Some(it)) {
            added.entry(*bounds).or_default().push(place.clone());
        }
        for (bounds, places) in added {
            warnings.extend(of_assignment(org, user, &places, bounds, now));
        }

        let removed = had.keys().filter(|key| !has.contains_key(key)).map(|(set, _)| *set);
        for set in BTreeSet::from_iter(removed) {
            warnings.extend(of_removal(org, user, set, now));
        }
    }
    warnings.into_iter().map(Arc::from).collect()
}

/// Warns of an assignment that lies outside the user's own places for all or part of its period,
/// and of one to an owner.
pub(super) fn of_assignment(
    org: &OrgState,
    user: &User,
    places: &[Place],
    period: Bounds,
    now: Tick,
) -> Vec<String> {
    if user.user_type == UserType::Owner {
        return vec![format!("`user:{}` is an owner and already has every permission", user.id)];
    }

    let permanent = org.permanent_places(user);
    let temporary = org.temporary_places(&user.id);
    let lasting = temporary.iter().filter(|it| lasts_for(it.bounds, period, now));
    let always = PlaceSet::new(org, permanent.iter().chain(lasting.map(|it| &it.place)));
    let sometimes = PlaceSet::new(org, temporary.iter().map(|it| &it.place));

    let outside = places.iter().filter(|place| !always.may_meet(place));
    let (partly, wholly): (BTreeSet<&Place>, BTreeSet<&Place>) =
        outside.partition(|place| sometimes.may_meet(place));

    let mut warnings = Vec::new();
    for (places, is_partial) in [(wholly, false), (partly, true)] {
        if !places.is_empty() {
            let places = list_items(places);
            warnings.push(OutsideOwnPlaces { user: &user.id, places, is_partial }.to_string());
        }
    }
    warnings
}

/// Warns that a set which is taken from a user stays in effect through the user's groups.
pub(super) fn of_removal(org: &OrgState, user: &User, set: &SetId, now: Tick) -> Option<String> {
    let groups: BTreeSet<&str> = org
        .sets_of(user)
        .filter(|held| held.grant.set == *set && has_time_left(held.bounds, now))
        .filter_map(|held| Some(held.group?.as_str()))
        .collect();

    (!groups.is_empty()).then(|| {
        format!(
            "`user:{}` still has permission set `{set}` through user group {}: end the \
             membership to take it away",
            user.id,
            list_items(groups)
        )
    })
}

/// The period of each unexpired set of a user, at each of its places.
fn assigned(user: &User, now: Tick) -> BTreeMap<(&SetId, &Place), Bounds> {
    let mut all = BTreeMap::new();
    for grant in user.more().sets.iter().filter(|grant| has_time_left(grant.bounds, now)) {
        all.extend(grant.places.iter().map(|place| ((&grant.set, place), grant.bounds)));
    }
    all
}
