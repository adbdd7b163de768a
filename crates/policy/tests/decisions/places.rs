//! The index of users by place against a scan of all users.

use std::sync::Arc;

use bailiwick_fixtures::scenes::*;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{Attachment, AttachmentValue, Meta, Object, User, UserType};
use bailiwick_policy::place::{Bounds, Place};
use bailiwick_policy::report::assumed::any_owner;
use bailiwick_policy::state::OrgState;
use bailiwick_policy::temporary_places::{PlaceSource, TemporaryPlace};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

fn all_places() -> Vec<Place> {
    let mut all = vec![Place::Org];
    all.extend(ZONES.map(|code| Place::Zone(code.parse().unwrap())));
    all.extend(CONCEPTS.map(|code| Place::Concept(code.parse().unwrap())));
    all.extend(STORES.map(|code| Place::Store(code.parse().unwrap())));
    all
}

fn temporary_places(user: &str, places: Vec<Place>) -> Object {
    let source = PlaceSource::Set("desk".parse().unwrap());
    let entries = places
        .into_iter()
        .map(|place| TemporaryPlace { place, source: source.clone(), bounds: Bounds::ALWAYS })
        .collect();

    Object::from(Attachment {
        org: "acme".parse().unwrap(),
        target: ObjectId::User("acme".parse().unwrap(), user.parse().unwrap()),
        value: AttachmentValue::TemporaryPlaces(entries),
        meta: Meta::default(),
    })
}

/// Sets or removes the temporary places of a user.
fn temporary_act() -> impl Strategy<Value = Act> {
    (select(&USERS[..]), subsequence(all_places(), 0..3)).prop_map(|(user, places)| {
        if places.is_empty() {
            Act::Remove(temporary_places(user, places).id())
        } else {
            Act::Put(temporary_places(user, places))
        }
    })
}

fn named_places(org: &OrgState, user: &User) -> Vec<Place> {
    if user.user_type == UserType::Owner {
        return vec![Place::Org];
    }
    let temporary = org.temporary_places(&user.id).iter().map(|it| &it.place);
    let placed = org.attachments.placed_memberships(&user.id).iter().map(|it| &it.place);
    user.more().places.iter().chain(temporary).chain(placed).cloned().collect()
}

fn scan(org: &OrgState, is_wanted: impl Fn(&Place) -> bool) -> Vec<&Arc<User>> {
    org.users.values().filter(|user| named_places(org, user).iter().any(&is_wanted)).collect()
}

proptest! {
    #[test]
    fn users_by_place_are_those_that_a_scan_finds(
        mut state in state(),
        acts in vec(prop_oneof![3 => act(), 1 => temporary_act()], 1..30),
    ) {
        for act in acts {
            play(&mut state, &[act]);
            for org in state.orgs.values() {
                for place in &all_places() {
                    prop_assert_eq!(org.users_at(place), scan(org, |own| own.may_meet(org, place)));
                    prop_assert_eq!(org.users_with_places([place]), scan(org, |own| own == place));
                }
            }
        }
    }

    #[test]
    fn the_owner_for_policy_tests_is_the_one_that_a_scan_finds(
        mut state in state(),
        acts in vec(act(), 1..30),
    ) {
        for act in acts {
            play(&mut state, &[act]);
            for (code, org) in &state.orgs {
                let mut users = org.users.values();
                let owner = users.find(|user| user.active && user.user_type == UserType::Owner);
                prop_assert_eq!(any_owner(&state, code.as_str()), owner.map(|user| &user.id));
            }
        }
    }
}
