//! Moving users, copying them, and transferring the holders of a bundle.

use bailiwick_fixtures::group_sets::{at, carry, enter};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::two_owners;
use bailiwick_fixtures::reassignment::{copy, relocate, transfer};
use bailiwick_fixtures::schedules::{run, schedule};
use bailiwick_fixtures::temporary_places::{hours, promote};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::*;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::lint;
use bailiwick_policy::object::UserType;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::report::list::{Anchor, ListQuery, try_list};
use bailiwick_policy::selector::UserSelector;

use crate::staff::group_sets::PROFILE;

/// Adds `mia`, who has `Care` at her store north-1.
fn with_manager() -> World {
    let mut world = two_owners();
    world.ok(put_users(PutMode::Create, vec![user_row("mia", &["store:north-1"])]));
    world.ok(give("mia", "Care", "store:north-1"));
    world
}

/// The stores at which a user has what `Care` grants.
fn cares_at(world: &World, user: &str) -> Vec<&'static str> {
    let is_permitted = |store: &&str| {
        may(world, user, PROFILE, &format!("store:{store}")).reason == Reason::PermitSet
    };
    ["north-1", "north-2", "south-1"].into_iter().filter(is_permitted).collect()
}

fn selected(world: &World, selector: &str) -> Vec<String> {
    let list = selector.parse::<UserSelector>().expect("a selector").list();
    let query = ListQuery {
        org: Some(id("acme")),
        list,
        text: String::new(),
        anchor: Anchor::Start,
        limit: 100,
    };
    let window = try_list(&world.state, &world.viewer("acme-ann"), &query).expect("a list");
    window.items.iter().map(|item| item.key()).collect()
}

#[test]
fn um_39_a_move_takes_sets_and_their_periods_along_in_one_revision() {
    let mut world = with_manager();
    let limited = Assign { bounds: hours(0, 2), ..at("Desk", &["store:north-1"]) };
    let (org, user) = (id("acme"), id("mia"));
    world.ok(Command::AssignSets {
        org,
        user,
        verb: Verb::Add,
        sets: vec![limited],
        permissions: Vec::new(),
    });
    let before = content(&world.state);
    let row = world.ok_row(relocate("mia", "store:north-1", "store:south-1"));
    assert_eq!((&*row.command, cares_at(&world, "mia")), ("user move", vec!["south-1"]));
    let mia = world.acme_state().users["mia"].more().clone();
    assert_eq!(mia.places, places(&["store:south-1"]));
    assert_eq!(Vec::from_iter(mia.sets.iter().map(|it| it.bounds)), [Bounds::ALWAYS, hours(0, 2)]);
    world.ok(undo(&row));
    assert_eq!(content(&world.state), before);
}

#[test]
fn um_39_a_set_at_a_wider_place_follows_only_out_of_that_place() {
    let mut world = with_manager();
    world.ok(assign("mia", Verb::Set, &[("Care", &["zone:North"])]));
    world.ok(relocate("mia", "store:north-1", "store:north-2"));
    assert_eq!(world.acme_state().users["mia"].more().sets[0].places, places(&["zone:North"]));
    world.ok(relocate("mia", "store:north-2", "store:south-1"));
    assert_eq!(cares_at(&world, "mia"), ["south-1"]);
}

#[test]
fn um_39_a_move_can_be_scheduled() {
    let mut world = with_manager();
    let id = schedule(&mut world, "acme-ann", relocate("mia", "store:north-1", "store:south-1"));
    assert_eq!(cares_at(&world, "mia"), ["north-1"]);
    run(&mut world, id);
    assert_eq!(cares_at(&world, "mia"), ["south-1"]);
}

#[test]
fn um_39_an_admin_moves_only_within_their_places_and_only_rights_that_they_have() {
    let mut world = with_manager();
    world.rejection_as(by("acme-nor"), relocate("mia", "store:north-1", "store:south-1"));
    world.rejection_as(by("acme-sam"), relocate("mia", "store:north-1", "store:north-2"));
    world.ok_as(by("acme-nor"), relocate("mia", "store:north-1", "store:north-2"));
    assert_eq!(cares_at(&world, "mia"), ["north-2"]);
    world.ok(give("mia", "Desk", "store:north-2"));
    world.rejection_as(by("acme-nor"), relocate("mia", "store:north-2", "store:north-1"));
}

#[test]
fn um_39_an_admin_undoes_only_a_move_that_they_could_make() {
    let mut world = with_manager();
    let before = content(&world.state);
    let moved = world.try_as(by("acme-nor"), relocate("mia", "store:north-1", "store:north-2"));
    world.ok_as(by("acme-nor"), undo(&moved.row.expect("a move")));
    assert_eq!(content(&world.state), before);

    world.ok(relocate("mia", "store:north-1", "store:south-1"));
    let arrival = world.ok_row(relocate("mia", "store:south-1", "store:north-1"));
    assert_eq!(world.rejection_as(by("acme-nor"), undo(&arrival)).code_name(), "store_unknown");

    world.ok(give("mia", "Desk", "store:north-1"));
    let with_desk = world.ok_row(relocate("mia", "store:north-1", "store:north-2"));
    let refusal = world.rejection_as(by("acme-nor"), undo(&with_desk));
    assert_eq!(refusal.code_name(), "delegation_exceeds_own");
}

#[test]
fn um_39_a_move_from_a_wrong_or_temporary_place_is_refused() {
    let mut world = with_manager();
    let wrong = world.rejection(relocate("mia", "store:north-2", "store:south-1"));
    assert_eq!(wrong.code_name(), "right_not_held");
    world.ok(promote("mia", "Desk", &["store:north-2"], hours(0, 2)));
    let temporary = world.rejection(relocate("mia", "store:north-2", "store:south-1"));
    assert!(temporary.message.contains("temporary place"), "{temporary}");
}

#[test]
fn um_39_a_set_that_was_left_behind_is_reported_and_can_be_moved() {
    let mut world = with_manager();
    let findings = |world: &World| {
        let all = lint::people(&world.state, world.acme_state());
        all.into_iter()
            .filter(|it| &*it.code == "set_inactive")
            .map(|it| it.place)
            .collect::<Vec<_>>()
    };
    world.ok(put_users(PutMode::Edit, vec![user_row("mia", &["store:south-1"])]));
    assert_eq!(
        (findings(&world), selected(&world, "inactive:*")),
        (vec!["user:mia".into()], vec!["mia".into()])
    );
    world.ok(relocate("mia", "store:north-1", "store:south-1"));
    assert_eq!((findings(&world).len(), cares_at(&world, "mia")), (0, vec!["south-1"]));
}

#[test]
fn um_40_a_copy_has_the_same_rights_at_its_own_places_but_not_the_type() {
    let mut world = with_manager();
    world.ok(enter("mia"));
    world.ok(copy("same", None, "mia"));
    world.ok(copy("elsewhere", Some("store:south-1"), "mia"));
    let users = &world.acme_state().users;
    assert_eq!(users["same"].more().groups, users["mia"].more().groups);
    assert_eq!(
        (cares_at(&world, "same"), cares_at(&world, "elsewhere")),
        (vec!["north-1"], vec!["south-1"])
    );

    let done = world.ok(copy("deputy", None, "nor"));
    assert!(done.warnings.iter().any(|it| it.contains("is not copied")), "{:?}", done.warnings);
    assert_eq!(world.acme_state().users["deputy"].user_type, UserType::Standard);
}

#[test]
fn um_40_an_admin_copies_only_rights_that_they_could_assign() {
    let mut world = with_manager();
    world.ok_as(by("acme-nor"), copy("twin", None, "mia"));
    for command in [
        copy("new", None, "sam"),
        copy("new", Some("zone:North"), "sid"),
        copy("new", Some("zone:South"), "mia"),
    ] {
        world.rejection_as(by("acme-nor"), command);
    }
}

#[test]
fn um_41_a_transfer_covers_every_holder_or_the_named_users() {
    let mut world = with_manager();
    world.ok(clone_set("Care 2", "Care"));
    world.ok(carry("Care", "zone:South"));
    let to_new = |users| transfer(Transferable::PermissionSet, "Care", "Care 2", users);
    assert_eq!(world.rejection(to_new(&["sid"])).code_name(), "right_not_held");
    world.rejection_as(by("acme-nor"), to_new(&[]));
    world.ok_as(by("acme-nor"), to_new(&["mia"]));
    assert_eq!(
        [selected(&world, "set:care"), selected(&world, "set:\"Care 2\"")],
        [["nor"], ["mia"]]
    );
    world.ok(to_new(&[]));
    assert_eq!(world.acme_state().attachments.groups_with_set("care").count(), 0);
    assert_eq!((selected(&world, "set:care").len(), cares_at(&world, "mia")), (0, vec!["north-1"]));
    assert_eq!(world.rejection(to_new(&[])).code_name(), "right_not_held");
}

#[test]
fn um_41_a_temporary_place_stays_with_the_new_set() {
    let mut world = two_owners();
    world.ok(clone_set("Care 2", "Care"));
    world.ok(promote("sid", "Care", &["store:north-1"], hours(0, 2)));
    world.ok(transfer(Transferable::PermissionSet, "Care", "Care 2", &["sid"]));
    assert_eq!(cares_at(&world, "sid"), ["north-1"]);
    world.ok(assign("sid", Verb::Remove, &[("Care 2", &[])]));
    assert_eq!(world.acme_state().users["sid"].more().places, places(&["zone:South"]));
}

#[test]
fn users_are_selected_by_place_bundle_and_text() {
    let world = with_manager();
    for (selector, expected) in [
        ("zone:North", &["mia", "nor", "sam"][..]),
        ("place:north-1", &["mia"]),
        ("north-1", &["mia"]),
        ("zone:North !type:admin set:Care,Desk", &["mia", "sam"]),
        ("group:pickers", &["nor"]),
        ("desk", &["sam"]),
        ("status:suspended", &[]),
    ] {
        assert_eq!(selected(&world, selector), expected, "{selector}");
    }
    let error = "colour:red".parse::<UserSelector>().expect_err("no such key");
    assert!(error.to_string().contains("unknown key `colour`"), "{error}");
}
