//! Objects that aren't in a document: break-glass, keys and credentials. No file contains them, and
//! applying a file doesn't lose them.

use bailiwick_fixtures::app::*;
use bailiwick_fixtures::people::{assign, give, invite, people, put_users, user_row};
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, PutMode, Verb};
use bailiwick_policy::document::Document;
use bailiwick_policy::ids::{ObjectId, StoreCode, Tick};
use bailiwick_policy::object::{CredentialKind, UserType};
use bailiwick_policy::outcome::{Outcome, RejectionCode};

use crate::documents::document::{acme, bare, content, difference};

/// In acme, north-1 has Kiosk and only observes it, and south-1 inherits its group. Both have Admin
/// for an hour by break-glass.
pub fn during_break_glass() -> World {
    let mut world = World::acme();
    world.ok(create_group("Kiosk", &[("Customer", "R")]));
    world.ok(allocate(&["north-1"], Some("Kiosk")));
    world.leave_open(&store_id("north-1"));
    break_glass_for_an_hour(&mut world);
    world
}

fn break_glass_for_an_hour(world: &mut World) {
    world.now += 1_000;
    let mut envelope = envelope(
        request(world.now, 700),
        operator(),
        world.now,
        break_glass(&["north-1", "south-1"], "Admin", HOUR),
    );
    envelope.reason = Some("the till burns".into());
    assert!(matches!(world.execute(&envelope).outcome, Outcome::Committed { changed: true, .. }));
}

/// The same world after break-glass has ended.
pub fn after_break_glass(world: &World) -> World {
    let mut world = world.clone();
    world.now += 2 * HOUR;
    let to = Tick(world.now);
    world.try_as(Actor::System, Command::Tick { to });
    assert!(world.acme_state().overrides.is_empty());
    world
}

#[test]
fn an_undo_ends_break_glass_as_an_allocation_does() {
    let mut world = World::acme();
    world.ok(create_group("Kiosk", &[("Customer", "R")]));
    world.ok(allocate(&["north-1"], Some("Kiosk")));
    let mistake = world.ok_row(allocate(&["north-1"], Some("Admin")));
    break_glass_for_an_hour(&mut world);
    world.ok(undo(&mistake));
    assert!(!world.acme_state().overrides.contains_key("north-1"));
    break_glass_for_an_hour(&mut world);
    assert_eq!(after_break_glass(&world).store("north-1").group, Some(id("kiosk")));
}

#[test]
fn a_document_has_what_lies_beneath_break_glass() {
    let world = during_break_glass();
    let document = Document::from_org(acme(&world.state));
    assert_eq!(
        (document.stores["north-1"].group.as_ref(), document.stores["north-1"].observe),
        (Some(&id("kiosk")), true)
    );
    assert_eq!(document.stores["south-1"].group, None);
    let mut ended = after_break_glass(&world);
    assert_eq!(
        Document::from_org(acme(&ended.state)),
        document,
        "while it runs and when it has ended"
    );

    // A file cannot open a store.
    let mut document = document;
    document.stores.get_mut("north-1").expect("a store").observe = false;
    ended.ok(allocate(&["north-1"], Some("Kiosk")));

    let mut fresh = bare(&world.state);
    let command = difference(&fresh.state, &document, true);
    fresh.ok(command);
    assert_eq!(content(&fresh.state), content(&ended.state));
}

#[test]
fn a_document_of_before_break_glass_leaves_it_running_and_another_group_ends_it() {
    let world = during_break_glass();
    let said = |change: &dyn Fn(&mut Document)| {
        let mut world = world.clone();
        let mut document = Document::from_org(acme(&world.state));
        change(&mut document);
        for _again in 0..2 {
            let Command::Apply { org, changes } = difference(&world.state, &document, true) else {
                unreachable!("it is no other")
            };
            if !changes.is_empty() {
                world.ok(Command::Apply { org, changes });
            }
        }
        assert_eq!(Document::from_org(acme(&world.state)), document);
        world
    };
    let left = said(&|_| {});
    assert_eq!(left.state.revision, world.state.revision, "nothing to change");
    // An edit of another field of a store with break-glass.
    let renamed =
        said(&|document| document.stores.get_mut("north-1").expect("a store").name = id("First"));
    assert_eq!(
        (renamed.acme_state().overrides.len(), renamed.store("north-1").group.as_ref()),
        (2, Some(&id("Admin")))
    );
    assert_eq!(
        (
            after_break_glass(&renamed).store("north-1").group.clone(),
            after_break_glass(&renamed).store("north-1").observe
        ),
        (Some(id("kiosk")), true)
    );
    // An allocation of another group, and one of the group that break-glass gives.
    for group in ["Instore", "Admin"] {
        let given = said(&|document| {
            let north = document.stores.get_mut("north-1").expect("a store");
            (north.group, north.observe) = (Some(id(group)), false);
        });
        assert_eq!(
            given.acme_state().overrides.keys().map(StoreCode::as_str).collect::<Vec<_>>(),
            ["south-1"]
        );
        assert_eq!(after_break_glass(&given).store("north-1").group, Some(id(group)));
    }
    // A store that is removed.
    let gone = said(&|document| drop(document.stores.remove("south-1")));
    assert_eq!(
        gone.acme_state().overrides.keys().map(StoreCode::as_str).collect::<Vec<_>>(),
        ["north-1"]
    );
}

/// Returns whether a credential is accepted.
fn authenticates(world: &World, name: &str) -> bool {
    Viewer::of_credential(&world.state, &id(name)).is_some()
}

#[test]
fn app_12_keys_of_applications_that_stay_let_in_after_a_file_and_those_of_others_go_and_are_told() {
    let mut world = World::acme();
    for (application, byte) in [("crm", 60), ("erp", 61)] {
        world.ok(register(application, None));
        world.ok(rotate(application, byte, None, None));
    }
    let mut document = Document::from_org(acme(&world.state));
    document.applications.remove("erp");
    document.applications.get_mut("crm").expect("an application").name = id("Renamed");
    // Without pruning, an application that the file lacks stays, and so does its key.
    let command = difference(&world.state, &document, false);
    assert!(world.ok(command).warnings.is_empty());
    assert!(authenticates(&world, "key-60") && authenticates(&world, "key-61"));
    let command = difference(&world.state, &document, true);
    let told = world.clone().ok(command.clone()).warnings;
    assert_eq!(told.len(), 1, "{told:?}");
    assert!(
        told[0].contains("an undo does not restore") && told[0].ends_with("revoked: `key-61`"),
        "{told:?}"
    );
    let row = world.ok_row(command);
    assert!(authenticates(&world, "key-60") && !authenticates(&world, "key-61"));
    assert_eq!(world.no(register("erp", None)), RejectionCode::IdRetired);
    assert_eq!(world.no(undo(&row)), RejectionCode::NotUndoable, "a key is revoked for good");
    // An application that is created by a file has no key yet, and a warning says so.
    let mut fresh = bare(&world.state);
    let command = difference(&fresh.state, &document, true);
    let told = fresh.ok(command).warnings;
    assert!(
        told.iter().any(|line| line.contains("issue a new key") && line.ends_with("`crm`")),
        "{told:?}"
    );
}

#[test]
fn users_that_a_file_prunes_are_let_in_no_longer_and_whoever_applies_it_stays() {
    let mut world = people();
    let mut document = Document::from_org(acme(&world.state));
    document.users.remove("sid");
    let command = difference(&world.state, &document, true);
    assert!(authenticates(&world, "acme-sid"));
    let told = world.ok(command).warnings;
    assert!(told.iter().any(|line| line.contains("`acme-sid`")), "{told:?}");
    assert!(!authenticates(&world, "acme-sid") && authenticates(&world, "acme-ann"));
    // Another person replaces the first owner by another owner.
    let sam = document.users.get_mut("sam").expect("sam");
    (sam.user_type, sam.permission_sets) = (UserType::Owner, Vec::new());
    document.users.remove("ann");
    let command = difference(&world.state, &document, true);
    assert_eq!(
        world.rejection_as(by("acme-ann"), command.clone()).code,
        RejectionCode::SelfLockout
    );
    world.ok(command);
    assert!(!authenticates(&world, "acme-ann") && !world.acme_state().users.contains_key("ann"));
}

/// The ids of what a file prunes are retired, so that only an undo brings it back.
#[test]
fn ag_37_a_store_that_a_file_prunes_together_with_a_user_comes_back_by_an_undo_without_them() {
    let mut world = people();
    world.ok(stores(&["north-9"]));
    let mut document = Document::from_org(acme(&world.state));
    document.stores.remove("north-9");
    document.users.remove("sid");
    document.applications.remove("erp");
    let command = difference(&world.state, &document, true);
    let row = world.ok_row(command);
    assert_eq!(world.no(stores(&["north-9"])), RejectionCode::IdRetired);
    let told = world.ok(undo(&row)).warnings;
    assert!(
        told.iter().any(|line| line.contains("are not restored")
            && line.ends_with("`application:erp`, `user:sid`")),
        "{told:?}"
    );
    let org = world.acme_state();
    assert!(
        org.stores.contains_key("north-9")
            && !org.users.contains_key("sid")
            && !org.applications.contains_key("erp")
    );
    assert!(!authenticates(&world, "acme-sid") && !authenticates(&world, "erp-key"));
    assert_eq!(
        world.no(put_users(PutMode::Create, vec![user_row("sid", &["org"])])),
        RejectionCode::IdRetired
    );
}

#[test]
fn um_1_the_creation_of_a_user_is_undone_once_nothing_lets_them_in_and_their_id_is_retired() {
    let mut world = people();
    let before = content(&world.state);
    let new = |world: &mut World, user: &str| {
        world.ok_row(put_users(PutMode::Create, vec![user_row(user, &["org"])]))
    };
    let row = new(&mut world, "new");
    // What the user was given must be taken back first.
    let given = world.ok_row(give("new", "Care", "zone:South"));
    assert_eq!(world.no(undo(&row)), RejectionCode::Conflict);
    world.ok(undo(&given));
    let undone = world.ok_row(undo(&row));
    assert_eq!(content(&world.state), before);
    assert_eq!(
        world.no(put_users(PutMode::Import, vec![user_row("new", &["org"])])),
        RejectionCode::IdRetired
    );
    let rejection = world.rejection(undo(&undone));
    assert_eq!(rejection.code, RejectionCode::NotUndoable);
    assert!(rejection.message.contains("cannot be restored"), "{rejection}");

    // A credential prevents it, and so does an invitation until it has ended.
    let row = new(&mut world, "next");
    let kind = CredentialKind::User { org: id("acme"), user: id("next") };
    world.ok(credential("acme-next", kind, 71));
    let rejection = world.rejection(undo(&row));
    assert_eq!(
        (rejection.code, &*rejection.examples[0]),
        (RejectionCode::NotUndoable.into(), "acme-next")
    );
    world.ok(revoke("acme-next"));
    world.ok(invite("next", "next-code", 72, HOUR));
    assert_eq!(world.no(undo(&row)), RejectionCode::NotUndoable);
    world.now += 2 * HOUR;
    let to = Tick(world.now);
    world.try_as(Actor::System, Command::Tick { to });
    world.ok(undo(&row));
    assert!(!world.acme_state().users.contains_key("next"));
}

#[test]
fn um_3_an_admin_undoes_the_creation_of_whom_they_manage() {
    let mut world = people();
    let row = world.ok_row(put_users(PutMode::Create, vec![user_row("new", &["zone:North"])]));
    assert_eq!(world.rejection_as(by("acme-sid"), undo(&row)).code, RejectionCode::Forbidden);
    world.ok_as(by("acme-adm"), undo(&row));
    assert!(!world.acme_state().users.contains_key("new"));
}

#[test]
fn ag_37_the_creation_of_a_place_that_somebody_is_assigned_at_is_not_undone() {
    let mut world = people();
    let store = world.ok_row(stores(&["north-9"]));
    let zone = world.ok_row(zones(&[("West", "")]));
    world.ok(assign("sid", Verb::Add, &[("Care", &["store:north-9", "zone:West"])]));
    for (row, code) in [(&store, RejectionCode::StoreInUse), (&zone, RejectionCode::ZoneInUse)] {
        let rejection = world.rejection(undo(row));
        assert_eq!((rejection.code, &*rejection.examples[0]), (code.into(), "user:sid"));
    }
    // A file can't remove such a place either, unless it also removes the assignment.
    let mut document = Document::from_org(acme(&world.state));
    document.zones.remove("West");
    let command = difference(&world.state, &document, true);
    assert_eq!(world.no(command), RejectionCode::ZoneInUse);
}

#[test]
fn a_store_that_was_removed_during_break_glass_comes_back_with_the_group_of_before() {
    let mut world = during_break_glass();
    let removed = world.ok_row(Command::Remove {
        target: ObjectId::Store(id("acme"), id("north-1")),
        force: true,
    });
    world.ok(undo(&removed));
    let store = world.store("north-1");
    assert_eq!((store.group.clone(), store.observe), (Some(id("kiosk")), true));
    assert!(!world.acme_state().overrides.contains_key("north-1"));
}
