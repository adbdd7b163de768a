//! Changes conflict only if they are about the same exclusion, module or action table.

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::proposals::{approve, two_owners};
use bailiwick_fixtures::schedules::{HOUR, at, run, schedule};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::Command;
use bailiwick_policy::exclusion::Exclusion;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind, AttachmentValue};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::audit::restores;
use bailiwick_policy::schedule::ScheduleId;
use serde_json::json;

use crate::conditions::apply;

/// Sets an exclusion of two permission sets, or removes it.
fn exclusion(name: &str, by_place: Option<bool>) -> Command {
    let exclusion = by_place.map(|overlapping_places_only| Exclusion {
        permission_sets: [id("care"), id("desk")].into(),
        overlapping_places_only,
        ..Exclusion::default()
    });
    AttachmentEdit::Exclusion { target: acme(), id: id(name), exclusion }.into_command(id("acme"))
}

fn module(name: &str, offered: &str) -> Command {
    let offered = offered.parse().expect("actions");
    AttachmentEdit::Module { target: acme(), id: id(name), offered }.into_command(id("acme"))
}

/// The IDs of the exclusions and the custom modules.
fn entries(world: &World) -> Vec<String> {
    let org = world.acme_state();
    let exclusions = org.exclusions().keys().map(ToString::to_string);
    exclusions.chain(org.custom_modules().keys().map(ToString::to_string)).collect()
}

/// For each collection: the IDs of two entries, their creations, and an edit of the first.
fn cases() -> [([&'static str; 2], [Command; 3]); 2] {
    let exclusions =
        [exclusion("a", Some(false)), exclusion("b", Some(false)), exclusion("a", Some(true))];
    let modules =
        [module("Fleet/Cars", "V"), module("Fleet/Vans", "V"), module("Fleet/Cars", "VE")];
    [(["a", "b"], exclusions), (["Fleet/Cars", "Fleet/Vans"], modules)]
}

#[test]
fn a_deferred_change_conflicts_only_with_a_change_of_the_same_entry() {
    for (both, [first, second, edit]) in cases() {
        let mut world = two_owners();
        let proposal = world.proposed("acme-ann", first.clone());
        let scheduled = schedule(&mut world, "acme-ann", first);
        assert_eq!(world.ok(second).warnings, []);

        let mut approved = world.clone();
        approved.ok_as(by("acme-bob"), approve(proposal));
        assert_eq!(entries(&approved), both);

        let mut ran = world.clone();
        run(&mut ran, scheduled);
        assert_eq!(entries(&ran), both);

        world.ok(edit);
        let rejection = world.rejection_as(by("acme-bob"), approve(proposal));
        assert_eq!(rejection.code, RejectionCode::Conflict);
    }
}

#[test]
fn an_undo_conflicts_only_with_a_change_of_the_same_entry() {
    for (both, [first, second, edit]) in cases() {
        let mut world = two_owners();
        let created = world.ok_row(first);
        world.ok(second);

        let mut edited = world.clone();
        edited.ok(edit);
        assert_eq!(edited.no(undo(&created)), RejectionCode::Conflict);

        let undone = world.ok_row(undo(&created));
        assert_eq!(entries(&world), both[1..]);
        assert!(restores(&undone, &created));
        assert_eq!(world.no(undo(&created)), RejectionCode::Conflict);

        world.ok(undo(&undone));
        assert_eq!(entries(&world), both);
    }
}

#[test]
fn a_deferred_removal_and_a_policy_file_keep_later_entries() {
    let mut world = two_owners();
    world.ok(exclusion("a", Some(false)));
    let removal = world.proposed("acme-ann", exclusion("a", None));
    let file = world.proposed("acme-ann", apply(&world, json!({"modules": {"Fleet/Cars": "V"}})));
    world.ok(exclusion("b", Some(false)));
    world.ok(module("Fleet/Vans", "V"));

    world.ok_as(by("acme-bob"), approve(removal));
    world.ok_as(by("acme-bob"), approve(file));
    assert_eq!(entries(&world), ["b", "Fleet/Cars", "Fleet/Vans"]);
}

/// Sets the table of the entity `voucher`, which permits amounts up to a limit.
fn limit(world: &World, amount: u32) -> Command {
    let tests = ["resource.amount >= 0".to_owned(), format!("resource.amount <= {amount}")];
    let row = json!({"action": "issue", "require": tests, "scopes": ["acme.stock"]});
    let table = json!({"properties": {"resource.amount": "number"}, "rows": [row]});
    let mut scratch = world.clone();
    scratch.ok(apply(world, json!({"action-tables": {"voucher": table}})));

    let target = ObjectId::Entity(id("acme"), id("voucher"));
    compound(Vec::new(), vec![AttachmentEdit::Set { target, value: table_of(&scratch) }])
}

fn table_of(world: &World) -> AttachmentValue {
    let mut all = world.acme_state().attachments.iter();
    all.find(|it| it.value.kind() == AttachmentKind::ActionTable).expect("a table").value.clone()
}

#[test]
fn a_schedule_restores_a_table_that_an_earlier_one_changed() {
    let mut world = two_owners();
    world.ok(apply(&world, json!({"entities": {"voucher": "Vouchers"}})));
    let holiday = limit(&world, 80);
    let usual = limit(&world, 20);
    world.ok(usual.clone());
    let usual_table = table_of(&world);

    let raise = schedule(&mut world, "acme-ann", holiday);
    let restore = ScheduleId(world.ok(at(world.now + 2 * HOUR, usual)).revision.0);
    run(&mut world, raise);
    assert_ne!(table_of(&world), usual_table);
    run(&mut world, restore);
    assert_eq!(table_of(&world), usual_table);
}
