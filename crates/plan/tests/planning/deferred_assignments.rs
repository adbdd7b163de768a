//! A deferred change adds only assignments that were reviewed, and that its command would still add.

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::group_sets;
use bailiwick_fixtures::group_sets::{carry, enter, members};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, two_owners};
use bailiwick_fixtures::reassignment::{copy, relocate, transfer};
use bailiwick_fixtures::schedules::{HOUR, at, rejection_of_run, run, schedule};
use bailiwick_fixtures::temporary_places::{enrol, hours, promote};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Assign, Command, PutMode, Verb};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::place::Bounds;
use bailiwick_model::reassignment::Transferable;
use bailiwick_model::schedule::ScheduleId;

const NORTH_1: &str = "store:north-1";
const NORTH_2: &str = "store:north-2";

/// Adds `mia`, who has `Care` at both of her stores, and a second set like it.
fn with_manager() -> World {
    let mut world = two_owners();
    world.ok(clone_set("Care 2", "Care"));
    world.ok(put_users(PutMode::Create, vec![user_row("mia", &[NORTH_1, NORTH_2])]));
    world.ok(assign("mia", Verb::Add, &[("Care", &[NORTH_1, NORTH_2])]));
    world
}

fn limit_care(place: &str) -> Command {
    let sets = vec![Assign { bounds: hours(0, 9), ..group_sets::at("Care", &[place]) }];
    let permissions = Vec::new();
    Command::AssignSets { org: id("acme"), user: id("mia"), verb: Verb::Add, sets, permissions }
}

/// Asserts that a command, whether proposed or scheduled, takes effect without a later change, and
/// conflicts with it. The later change must warn of that.
#[track_caller]
pub fn assert_conflicts(mut world: World, deferred: Command, later: Command) {
    let proposal = world.proposed("acme-ann", deferred.clone());
    let scheduled = schedule(&mut world, "acme-ann", deferred);
    assert!(world.clone().ok_as(by("acme-bob"), approve(proposal)).changed);
    assert!(run(&mut world.clone(), scheduled).row.is_some());

    let warnings = world.ok(later).warnings;
    assert!(warnings.iter().any(|warning| warning.contains("voids")), "{warnings:?}");
    assert_eq!(world.rejection_as(by("acme-bob"), approve(proposal)).code, RejectionCode::Conflict);
    assert_eq!(rejection_of_run(&mut world, scheduled), "conflict");
}

#[test]
fn a_move_does_not_drop_a_later_time_limit() {
    assert_conflicts(
        with_manager(),
        relocate("mia", NORTH_1, "store:south-1"),
        limit_care(NORTH_1),
    );
}

#[test]
fn an_approved_move_ends_a_set_that_was_assigned_after_its_proposal() {
    let mut world = with_manager();
    let deferred = at(world.now + HOUR, relocate("mia", NORTH_1, "store:south-1"));
    let proposal = world.proposed("acme-ann", deferred);
    world.ok(give("mia", "Care 2", NORTH_1));

    let approval = world.ok_as(by("acme-bob"), approve(proposal));
    assert!(run(&mut world, ScheduleId(approval.revision.0)).row.is_some());

    let sets = &world.state.orgs["acme"].users["mia"].more().sets;
    let moved = sets.iter().filter(|grant| grant.places.contains(&id("store:south-1")));
    assert_eq!(Vec::from_iter(moved.map(|grant| grant.set.as_str())), ["care"]);
    assert_eq!(sets.len(), 1, "{sets:?}");
}

#[test]
fn a_transfer_ends_the_later_assignments_of_the_old_set_without_replacing_them() {
    let mut world = with_manager();
    let deferred = transfer(Transferable::PermissionSet, "Care", "Care 2", &[]);
    let scheduled = schedule(&mut world, "acme-ann", deferred);
    world.ok(carry("Care", "zone:South"));
    world.ok(promote("sid", "Care", &["concept:Outlet"], hours(0, 9)));
    let warnings = world.ok(give("mia", "Care", "zone:North")).warnings;
    assert!(warnings.iter().any(|it| it.contains("without a replacement")), "{warnings:?}");

    assert!(run(&mut world, scheduled).row.is_some());
    let org = world.acme_state();
    assert!(!org.is_set_assigned("care"));
    assert_eq!(org.users["mia"].more().sets[0].places, places(&[NORTH_1, NORTH_2]));
    assert_eq!(org.users["sid"].more().sets, []);
    assert_eq!(org.users["sid"].more().places, places(&["zone:South"]));
    assert_eq!(org.attachments.group_sets(&id("nobody")), []);
}

#[test]
fn an_approved_move_keeps_the_time_limit_that_was_proposed() {
    let mut world = with_manager();
    world.ok(limit_care(NORTH_1));
    let deferred = at(world.now + HOUR, relocate("mia", NORTH_1, "store:south-1"));
    let proposal = world.proposed("acme-ann", deferred);
    world.ok(give("mia", "Care", NORTH_1));

    let approval = world.ok_as(by("acme-bob"), approve(proposal));
    assert!(run(&mut world, ScheduleId(approval.revision.0)).row.is_some());

    let sets = &world.state.orgs["acme"].users["mia"].more().sets;
    let moved = sets.iter().filter(|grant| grant.places.contains(&id("store:south-1")));
    assert_eq!(Vec::from_iter(moved.map(|grant| grant.bounds)), [hours(0, 9)]);
}

#[test]
fn a_transfer_does_not_reverse_a_later_revocation_or_time_limit() {
    let revocation = assign("mia", Verb::Set, &[("Care", &[NORTH_1])]);
    for later in [revocation, limit_care(NORTH_2)] {
        let deferred = transfer(Transferable::PermissionSet, "Care", "Care 2", &["mia"]);
        assert_conflicts(with_manager(), deferred, later);
    }
}

#[test]
fn a_transfer_does_not_extend_a_membership_or_the_set_of_a_group() {
    let mut world = with_manager();
    world.ok(enter("mia"));
    let deferred = transfer(Transferable::UserGroup, "nobody", "pickers", &["mia"]);
    assert_conflicts(world.clone(), deferred, members(Verb::Add, "mia", hours(0, 9)));

    world.ok(carry("Care", "zone:South"));
    let limited = Assign { bounds: hours(0, 9), ..group_sets::at("Care", &["zone:South"]) };
    let deferred = transfer(Transferable::PermissionSet, "Care", "Care 2", &[]);
    assert_conflicts(world, deferred, group_sets::group_sets("nobody", Verb::Add, vec![limited]));
}

#[test]
fn a_transfer_does_not_strand_a_later_temporary_place() {
    let mut world = with_manager();
    world.ok(members(Verb::Add, "mia", hours(0, 9)));
    let deferred = transfer(Transferable::UserGroup, "nobody", "pickers", &["mia"]);
    assert_conflicts(world, deferred, enrol(&["mia"], &["store:south-1"], hours(0, 9)));
}

#[test]
fn a_copy_takes_no_later_set_group_or_place_along() {
    let wider = put_users(PutMode::Edit, vec![user_row("mia", &["zone:North"])]);
    for later in [give("mia", "Desk", NORTH_1), enter("mia"), wider] {
        assert_conflicts(with_manager(), copy("twin", None, "mia"), later);
    }
}

#[test]
fn a_copy_takes_a_later_time_limit_along() {
    let mut world = with_manager();
    let scheduled = schedule(&mut world, "acme-ann", copy("twin", Some(NORTH_1), "mia"));
    world.ok(limit_care(NORTH_1));
    run(&mut world, scheduled);

    let sets = &world.acme_state().users["twin"].more().sets;
    assert_eq!(Vec::from_iter(sets.iter().map(|grant| grant.bounds)), [hours(0, 9)]);
}

#[test]
fn a_move_keeps_unrelated_later_assignments() {
    let mut world = with_manager();
    let scheduled = schedule(&mut world, "acme-ann", relocate("mia", NORTH_1, "zone:South"));
    world.ok(limit_care(NORTH_2));
    world.ok(promote("mia", "Desk", &["concept:Outlet"], hours(0, 9)));
    assert!(run(&mut world, scheduled).row.is_some());

    let mia = world.acme_state().users["mia"].more();
    let care = mia.sets.iter().filter(|grant| grant.set.as_str() == "care");
    assert_eq!(
        Vec::from_iter(care.map(|grant| (grant.places.clone(), grant.bounds))),
        [(places(&["zone:South"]), Bounds::ALWAYS), (places(&[NORTH_2]), hours(0, 9))]
    );
    assert_eq!(mia.places, places(&["zone:South", "concept:Outlet", NORTH_2]));
}

#[test]
fn a_copy_warns_if_an_earlier_schedule_will_make_it_fail() {
    let mut world = with_manager();
    let earlier = schedule(&mut world, "acme-ann", enter("mia"));
    let done = world.ok(at(world.now + 2 * HOUR, copy("twin", None, "mia")));
    assert!(done.warnings.iter().any(|it| it.contains("will fail")), "{:?}", done.warnings);

    run(&mut world, earlier);
    assert_eq!(rejection_of_run(&mut world, ScheduleId(done.revision.0)), "conflict");
}

#[test]
fn a_copy_cannot_be_scheduled_in_a_change_that_stores_no_difference() {
    let mut world = with_manager();
    let both = compound(vec![copy("twin", None, "mia"), remove(set_id("care-2"))], Vec::new());
    assert_eq!(world.no(at(world.now + HOUR, both.clone())), RejectionCode::WrongKind);
    world.ok(both);
}
