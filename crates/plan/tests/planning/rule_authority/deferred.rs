//! Proposals, schedules and undo of rules, opening hours, placed memberships and `may-assign`.

use bailiwick_fixtures::ac::rename_user_group;
use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::proposals::{approve, require_approval};
use bailiwick_fixtures::reassignment::{relocate, transfer};
use bailiwick_fixtures::schedules::{run, schedule};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Command, Verb};
use bailiwick_model::outcome::RejectionCode::{ApprovalRequired, Conflict};
use bailiwick_model::reassignment::Transferable;

use super::{DEAL, NICE, YORK, accept, credential_for, refunds, refusal, till_rule};
use crate::deferred_assignments::assert_conflicts;

/// Has an object of each kind, and the empty group `packers`.
fn world() -> World {
    let mut world = super::world();
    world.ok(staff_group("Packers"));
    world.ok(weekly_hours(YORK, &["Mon 08:00-20:00"]));
    world.ok(loan("joe", "cashiers", YORK, days(0, 7)));
    world
}

/// Creates, edits and removes an object of each kind.
fn changes() -> [Command; 12] {
    [
        rule("pack", "packers", "parcel/seal", &[]),
        rule_except("till", &[DEAL]),
        remove_rule("till"),
        dated_hours(YORK, "2025-12-25", &[]),
        weekly_hours(YORK, &["Tue 08:00-20:00"]),
        remove_hours(YORK, None),
        loan("kim", "cashiers", NICE, days(0, 7)),
        loan("joe", "cashiers", YORK, days(0, 9)),
        end_loan("joe", "cashiers", YORK),
        may_assign("packers", Verb::Add, &["cashiers"]),
        may_assign("managers", Verb::Add, &["packers"]),
        may_assign("managers", Verb::Remove, &["cashiers"]),
    ]
}

/// The results of a proposal and of a schedule that wait while another change is made.
#[track_caller]
fn overtaken(mut world: World, deferred: Command, later: Command) -> [World; 2] {
    let proposal = world.proposed("acme-ann", deferred.clone());
    let scheduled = schedule(&mut world, "acme-ann", deferred);
    world.ok(later);

    let mut approved = world.clone();
    accept(&mut approved, "bob", approve(proposal));
    assert!(run(&mut world, scheduled).row.is_some());
    [approved, world]
}

#[test]
fn every_change_needs_approval_where_that_is_required() {
    let world = world();
    for command in changes().into_iter().chain([move_store("york", "south")]) {
        let mut direct = world.clone();
        direct.ok(command.clone());
        direct.ok(require_approval(true));

        let mut world = world.clone();
        world.ok(require_approval(true));
        assert_eq!(refusal(&world, "ann", command.clone()), ApprovalRequired);
        let proposal = world.proposed("acme-ann", command);
        accept(&mut world, "bob", approve(proposal));
        assert_eq!(content(&world.state), content(&direct.state));
    }
}

#[test]
fn every_change_is_undone_despite_later_changes_of_other_objects() {
    let others = || {
        let all = vec![
            rule("large", "managers", "refund/issue", &[]),
            dated_hours(YORK, "2025-12-26", &[]),
            loan("lee", "cashiers", YORK, days(0, 7)),
        ];
        compound(all, Vec::new())
    };
    let world = world();
    let mut expected = world.clone();
    expected.ok(others());

    for command in changes() {
        let mut world = world.clone();
        let row = world.ok_row(command);
        world.ok(others());
        accept(&mut world, "ann", undo(&row));
        assert_eq!(content(&world.state), content(&expected.state));
    }
}

#[test]
fn an_undo_conflicts_with_a_later_loan_of_the_same_user() {
    let mut world = world();
    let row = world.ok_row(loan("kim", "cashiers", DEAL, days(0, 7)));
    world.ok(loan("kim", "cashiers", NICE, days(0, 7)));

    assert_eq!(world.no(undo(&row)), Conflict);
}

#[test]
fn rules_and_hours_are_not_merged() {
    assert_conflicts(world(), till_rule(&["creator != subject"]), rule_except("till", &[DEAL]));
    assert_conflicts(world(), rule_at("till", &[YORK]), till_rule(&["creator != subject"]));
    assert_conflicts(world(), till_rule(&["creator != subject"]), remove_rule("till"));
    assert_conflicts(world(), weekly_hours(YORK, &["Tue 08:00-20:00"]), weekly_hours(YORK, &[]));
}

#[test]
fn a_schedule_restores_a_rule_after_an_earlier_one() {
    let mut world = world();
    let sale = schedule(&mut world, "acme-ann", rule("till", "cashiers", "refund/issue", &[]));
    let end_of_sale = schedule(&mut world, "acme-ann", till_rule(&[]));

    for (scheduled, is_allowed) in [(sale, true), (end_of_sale, false)] {
        assert!(run(&mut world, scheduled).row.is_some());
        assert_eq!(world.allows("kim refund/issue store:york resource.amount=90"), is_allowed);
    }
}

#[test]
fn placed_memberships_are_merged_by_group_and_place() {
    let later = vec![end_loan("joe", "cashiers", YORK), loan("joe", "cashiers", NICE, days(0, 7))];
    let deferred = loan("joe", "cashiers", DEAL, days(0, 7));

    for world in overtaken(world(), deferred, compound(later, Vec::new())) {
        assert_eq!([YORK, NICE, DEAL].map(|at| refunds(&world, "joe", at)), [false, true, true]);
    }
}

#[test]
fn may_assign_is_merged_by_target() {
    let deferred = may_assign("managers", Verb::Set, &["cashiers", "packers"]);
    let later = may_assign("managers", Verb::Remove, &["cashiers"]);

    for world in overtaken(world(), deferred, later) {
        let targets = world.acme_state().attachments.may_assign(&id("managers"));
        assert_eq!(Vec::from_iter(targets.iter().map(ToString::to_string)), ["packers"]);
    }
}

#[test]
fn a_deferred_change_neither_revives_a_loan_nor_drops_its_later_limit() {
    let ending = || end_loan("joe", "cashiers", YORK);
    assert_conflicts(world(), loan("joe", "cashiers", YORK, days(0, 9)), ending());
    for world in overtaken(world(), relocate("joe", YORK, DEAL), ending()) {
        assert!(!refunds(&world, "joe", DEAL));
    }

    for deferred in [
        relocate("joe", YORK, DEAL),
        transfer(Transferable::UserGroup, "cashiers", "packers", &["joe"]),
    ] {
        let shortening = vec![ending(), loan("joe", "cashiers", YORK, days(0, 3))];
        assert_conflicts(world(), deferred, compound(shortening, Vec::new()));
    }
}

#[test]
fn a_deferred_move_ends_only_the_later_loans_at_the_old_place() {
    let later = [YORK, NICE].map(|place| loan("joe", "packers", place, days(0, 7)));
    let later = || compound(later.to_vec(), Vec::new());
    let relocation = || relocate("joe", YORK, DEAL);

    for deferred in [relocation(), compound(vec![relocation()], Vec::new())] {
        for world in overtaken(world(), deferred, later()) {
            assert_eq!(loans(&world, "joe"), ["cashiers store:deal", "packers store:nice"]);
        }
    }
}

#[test]
fn a_deferred_transfer_ends_the_later_memberships_of_the_old_group() {
    let deferred = transfer(Transferable::UserGroup, "cashiers", "packers", &["joe"]);
    let later =
        vec![loan("joe", "cashiers", NICE, days(0, 7)), staff("cashiers", Verb::Add, &["joe"])];

    for world in overtaken(world(), deferred, compound(later, Vec::new())) {
        assert_eq!(loans(&world, "joe"), ["packers store:york"]);
        assert_eq!(world.acme_state().users["joe"].more().groups, []);
    }
}

fn loans(world: &World, user: &str) -> Vec<String> {
    let all = world.acme_state().attachments.placed_memberships(&id(user));
    all.iter().map(|it| format!("{} {}", it.group, it.place)).collect()
}

#[test]
fn a_deferred_change_does_not_follow_the_name_of_a_group() {
    let mut world = world();
    world.ok(staff_group("Drivers"));
    world.ok(rename_user_group("packers", "Night shift"));

    for deferred in [
        rule("pack", "Night shift", "parcel/seal", &[]),
        loan("kim", "Night shift", DEAL, days(0, 7)),
        may_assign("managers", Verb::Add, &["Night shift"]),
        may_assign("Night shift", Verb::Add, &["cashiers"]),
    ] {
        let renaming = [("packers", "Day shift"), ("drivers", "Night shift")]
            .map(|(group, name)| rename_user_group(group, name));
        assert_conflicts(world.clone(), deferred, compound(renaming.to_vec(), Vec::new()));
    }
}

#[test]
fn a_user_requests_a_loan() {
    let mut world = world();
    world.ok(credential_for("kim", 61));

    let request = world.proposed("acme-kim", loan("kim", "cashiers", DEAL, days(0, 7)));
    assert!(world.try_as(by("acme-max"), approve(request)).row.is_none());
    accept(&mut world, "nor", approve(request));
    assert!(refunds(&world, "kim", DEAL));
}
