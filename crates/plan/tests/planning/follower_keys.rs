//! Rotating the key of a follower.

use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_fixtures::proposals::{approve, two_owners, two_owners_with_approval};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::Command;
use bailiwick_model::credential::Principal;
use bailiwick_model::follower;
use bailiwick_model::follower::{Follower, FollowerKey};
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::{AttachmentEdit, AttachmentKind};

const KEYS: [&str; 3] = ["shop", "second", "third"];

fn create() -> Command {
    let followers = [("shop", 90), ("other", 91)]
        .map(|(name, byte)| (id(name), secret(byte), Follower::new(id("org"))));
    follower::create(&id("acme"), followers).into_command()
}

fn add(key: &str, byte: u8, follower: &str) -> Command {
    follower::add_keys(&id("acme"), [(id(key), secret(byte), id(follower))]).into_command()
}

/// Makes an existing credential a valid key.
fn adopt(key: &str, follower: &str) -> Command {
    let mut change = follower::add_keys(&id("acme"), [(id(key), secret(0), id(follower))]);
    change.commands.clear();
    change.into_command()
}

fn retire(key: &str) -> Command {
    FollowerKey::retire(id("shop"), id(key)).into_command(id("acme"))
}

fn clear(key: &str) -> Command {
    let target = ObjectId::Credential(id(key));
    AttachmentEdit::Clear { target, kind: AttachmentKind::FollowerKey }.into_command(id("acme"))
}

fn valid_keys(world: &World) -> Vec<&'static str> {
    KEYS.into_iter().filter(|key| Viewer::of_credential(&world.state, &id(key)).is_some()).collect()
}

fn with_three_keys() -> World {
    let mut world = two_owners();
    world.ok(create());
    world.ok(add("second", 92, "shop"));
    world.ok(add("third", 93, "shop"));
    world
}

#[test]
fn keys_overlap_until_they_are_retired_and_end_with_their_follower() {
    let mut world = with_three_keys();
    assert_eq!(valid_keys(&world), KEYS);

    for key in ["shop", "second"] {
        let retirement = world.ok_row(retire(key));
        world.rejection(undo(&retirement));
    }
    world.rejection(retire("third"));
    assert_eq!(valid_keys(&world), ["third"]);
    assert_eq!(world.state.followers(world.acme_state()).count(), 2);

    world.ok(revoke("shop"));
    assert!(KEYS.iter().all(|key| world.state.credentials[*key].revoked));
    world.rejection(add("fourth", 94, "shop"));
}

#[test]
fn only_a_new_credential_becomes_a_key_and_only_of_a_follower() {
    let mut world = with_three_keys();
    for other in ["acme-gate", "beta-gate", "acme-ann", "second"] {
        world.rejection(add("fourth", 94, other));
        world.rejection(adopt(other, "other"));
    }
    world.rejection(retire("other"));

    let rotation = world.ok_row(add("fourth", 94, "shop"));
    world.rejection(undo(&rotation));
}

#[test]
fn only_owners_rotate_keys_and_need_approval_for_it() {
    let mut world = with_three_keys();
    for actor in ["acme-adm", "beta-ann", "shop", "third"] {
        world.rejection_as(by(actor), add("fourth", 94, "shop"));
        world.rejection_as(by(actor), retire("shop"));
    }

    let mut world = two_owners_with_approval();
    for command in [create(), add("second", 92, "shop"), retire("shop")] {
        world.rejection_as(by("acme-ann"), command.clone());
        let proposal = world.proposed("acme-ann", command);
        world.ok_as(by("acme-bob"), approve(proposal));
    }
    assert_eq!(valid_keys(&world), ["second"]);

    world.ok_as(by("acme-ann"), revoke("shop"));
    assert!(valid_keys(&world).is_empty());
}

#[test]
fn no_history_restores_a_key_or_changes_its_holder() {
    explore(&with_three_keys());
}

/// Tries every change of every key, and continues from each one that has ended a key.
fn explore(before: &World) {
    let changes =
        |key| [retire(key), revoke(key), clear(key), adopt(key, "shop"), adopt(key, "other")];

    for command in KEYS.into_iter().flat_map(changes) {
        let mut after = before.clone();
        after.try_as(operator(), command);

        for key in KEYS.map(|key| &after.state.credentials[key]) {
            assert_eq!(after.state.principal(key), Principal::Follower { org: id("acme") });
            assert_eq!(after.state.follower_of(key).expect("a follower").id.as_str(), "shop");
        }
        assert!(valid_keys(&after).iter().all(|key| valid_keys(before).contains(key)));

        if valid_keys(&after) != valid_keys(before) {
            explore(&after);
        }
    }
}
