//! Placed memberships, and how the other commands treat them.

use bailiwick_fixtures::directories::{create_directory, link, members, provision};
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::customer_row;
use bailiwick_fixtures::reassignment::{copy, relocate, transfer};
use bailiwick_policy::command::UserRow;
use bailiwick_policy::directory::Provision;
use bailiwick_policy::limits::PLACED_MEMBERSHIPS_MAX;
use bailiwick_policy::people::Designation;
use bailiwick_policy::place::PlaceLevel;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::temporary_places::Widening;

use super::*;
use crate::erasure::erase;

/// Cashiers may refund, and `kim` is lent to `deal` for a week.
fn with_loan() -> World {
    let mut world = chain();
    world.ok(rule("till", "cashiers", "refund/issue", &[]));
    assert_silent(&mut world, lend_kim(days(0, 7)));
    world
}

fn lend_kim(bounds: Bounds) -> Command {
    loan("kim", "Cashiers", "store:deal", bounds)
}

/// The stores at which a user may refund.
fn refunds_at(world: &World, user: &str) -> String {
    let mut stores = vec!["deal", "nice", "york"];
    stores.retain(|store| world.allows(&format!("{user} refund/issue store:{store}")));
    stores.join(" ")
}

fn periods(world: &World, user: &str) -> Vec<Bounds> {
    world
        .acme_state()
        .attachments
        .placed_memberships(&id(user))
        .iter()
        .map(|it| it.bounds)
        .collect()
}

#[test]
fn um_42_a_loan_grants_one_group_at_the_host_until_it_expires() {
    let mut world = with_loan();
    world.ok(rule("void", "managers", "sale/void", &[]));
    let row = world.ok_row(loan("max", "cashiers", "store:deal", days(0, 7)));
    assert_eq!(row.changes.len(), 1, "the user is unchanged");
    let listed = &world.acme_state().group_users["cashiers"];
    assert!(!listed.contains("max"), "directories and released lists read these members");
    assert_eq!(refunds_at(&world, "max"), "deal");
    assert!(!world.allows("max sale/void store:deal"));

    world.advance_to_day(7);
    assert_eq!(refunds_at(&world, "max"), "");
    assert_eq!(refunds_at(&world, "kim"), "york");
}

#[test]
fn um_42_adding_unites_periods_and_keeps_gaps() {
    let mut world = with_loan();
    assert_warns(&mut world, lend_kim(days(0, 3)), "already end later");
    world.ok(lend_kim(days(9, 12)));
    assert_eq!(periods(&world, "kim"), [days(0, 7), days(9, 12)]);

    world.ok(lend_kim(days(7, 9)));
    assert_eq!(periods(&world, "kim"), [days(0, 12)]);

    world.advance_to_day(12);
    world.ok(lend_kim(days(20, 21)));
    assert_eq!(periods(&world, "kim"), [days(20, 21)]);
}

#[test]
fn um_42_invalid_loans_are_refused() {
    let mut world = with_loan();
    world.ok(put_users(PutMode::Create, vec![customer_row("cus")]));
    for (command, code) in [
        (loan("eve", "cashiers", "org", days(0, 1)), "user_unknown"),
        (loan("kim", "nobody", "org", days(0, 1)), "user_group_unknown"),
        (loan("kim", "cashiers", "store:hull", days(0, 1)), "store_unknown"),
        (loan("cus", "cashiers", "org", days(0, 1)), "audience_mismatch"),
        (lend_kim(days(0, 0)), "bounds_invalid"),
    ] {
        assert_refused(&mut world, command, code);
    }

    world.ok(rule_at("till", &["zone:north"]));
    assert_warns(&mut world, loan("kim", "cashiers", "store:nice", days(0, 1)), "grants nothing");
}

#[test]
fn um_42_a_designation_limits_the_sets_of_a_loan_in_any_order_of_steps() {
    let start = chain();
    let designation = Field::To(Designation { name: "Clerk".into(), level: PlaceLevel::Store });
    let mut steps = [
        put_users(PutMode::Edit, vec![UserRow { designation, ..UserRow::new(id("joe")) }]),
        group_sets("cashiers", Verb::Add, vec![at("membercare-explore", &["org"])]),
        loan("joe", "cashiers", "store:deal", days(0, 1)),
    ];

    for _ in 0..steps.len() {
        let mut world = start.clone();
        world.ok(steps[0].clone());
        world.ok(steps[1].clone());
        assert_refused(&mut world, steps[2].clone(), "level_mismatch");
        steps.rotate_left(1);
    }
}

#[test]
fn um_42_expired_loans_make_room_for_new_ones() {
    let mut world = with_loan();
    for start in (10..).step_by(2).take(PLACED_MEMBERSHIPS_MAX - 1) {
        world.ok(lend_kim(days(start, start + 1)));
    }
    let further = loan("kim", "cashiers", "store:nice", Bounds::ALWAYS);
    assert_refused(&mut world, further.clone(), "too_many");

    world.advance_to_day(7);
    world.ok(further);
    assert_eq!(periods(&world, "kim").len(), PLACED_MEMBERSHIPS_MAX);
}

#[test]
fn um_42_a_loan_follows_suspension_and_erasure() {
    let mut world = with_loan();
    world.ok(suspend(user_id("kim")));
    assert_eq!(refunds_at(&world, "kim"), "");

    let mut resumed = world.clone();
    resumed.ok(resume(user_id("kim")));
    assert_eq!(refunds_at(&resumed, "kim"), "deal york");

    world.proposed("acme-ann", lend_kim(days(8, 9)));
    world.ok(erase("kim"));
    assert_eq!(world.acme_state().attachments.all_placed_memberships().count(), 0);
    assert!(!format!("{:?}", Vec::from_iter(world.acme_state().objects())).contains("kim"));
}

#[test]
fn um_43_removing_ends_both_kinds_unless_a_place_is_named() {
    let mut world = with_loan();
    world.ok(loan("kim", "cashiers", "store:nice", Bounds::ALWAYS));
    assert_silent(&mut world, end_loan("kim", "cashiers", "store:nice"));
    assert_warns(&mut world, end_loan("kim", "cashiers", "store:hull"), "do not exist");
    world.ok(loan("kim", "cashiers", "store:york", Bounds::ALWAYS));
    assert_warns(&mut world, end_loan("kim", "cashiers", "store:york"), "still covers");
    assert_eq!(refunds_at(&world, "kim"), "deal york");

    world.ok(staff("cashiers", Verb::Remove, &["kim"]));
    assert_eq!(refunds_at(&world, "kim"), "");
}

#[test]
fn um_43_setting_the_members_keeps_placed_ones() {
    let mut world = with_loan();
    let only_lee = || staff("cashiers", Verb::Set, &["lee"]);
    assert_warns(&mut world, only_lee(), "remain: `user:kim in cashiers at store:deal`");
    assert_warns(&mut world, only_lee(), "also has placed members");
    assert_eq!(refunds_at(&world, "kim"), "deal");

    world.ok(staff("cashiers", Verb::Remove, &["kim"]));
    assert_eq!(refunds_at(&world, "kim"), "");
}

#[test]
fn um_44_a_move_takes_along_the_memberships_at_the_old_place_and_an_edit_does_not() {
    let mut world = with_loan();
    world.ok(loan("joe", "cashiers", "store:york", days(0, 3)));
    world.ok(loan("joe", "cashiers", "store:deal", days(0, 4)));

    let mut edited = world.clone();
    let edit = put_users(PutMode::Edit, vec![user_row("joe", &["store:nice"])]);
    assert_warns(&mut edited, edit, "at store:deal`, `user:joe in cashiers at store:york`");
    assert_eq!(refunds_at(&edited, "joe"), "deal york");

    let relocation = relocate("joe", "store:york", "store:nice");
    assert_warns(&mut world, relocation, "remain: `user:joe in cashiers at store:deal`");
    assert_eq!(refunds_at(&world, "joe"), "deal nice");
    assert_eq!(periods(&world, "joe"), [days(0, 4), days(0, 3)]);
}

#[test]
fn um_44_moving_only_a_loan_adds_no_own_place() {
    let mut world = with_loan();
    world.ok(relocate("kim", "store:deal", "store:nice"));
    assert_eq!(refunds_at(&world, "kim"), "nice york");

    world.advance_to_day(7);
    assert_eq!(refunds_at(&world, "kim"), "york");
}

#[test]
fn um_44_a_copy_gets_no_placed_membership() {
    let mut world = with_loan();
    assert_warns(&mut world, copy("eve", None, "kim"), "not copied: `cashiers at store:deal`");
    assert_eq!(refunds_at(&world, "eve"), "york");
}

#[test]
fn um_44_a_transfer_keeps_places_and_periods_and_leaves_the_rules() {
    for named in [&[][..], &["joe"]] {
        let mut world = with_loan();
        world.ok(staff_group("Sellers"));
        world.ok(loan("joe", "cashiers", "store:nice", days(0, 3)));
        world.ok(may_assign("managers", Verb::Add, &["cashiers"]));

        let command = transfer(Transferable::UserGroup, "cashiers", "sellers", named);
        assert_warns(&mut world.clone(), command.clone(), "but not `sellers`: `managers`");
        assert_warns(&mut world, command, "lose them: `till`");
        assert_eq!(refunds_at(&world, "joe"), "");

        world.ok(rule("till", "sellers", "refund/issue", &[]));
        assert_eq!(refunds_at(&world, "joe"), "nice");
        assert_eq!(periods(&world, "joe"), [days(0, 3)]);
    }
}

#[test]
fn um_29_widening_warns_of_the_rules_that_it_activates() {
    let widening = Widening::Members {
        group: "managers".into(),
        users: vec![id("kim")],
        bounds: days(0, 1),
        places: places(&["store:nice"]),
    };
    assert_warns(&mut with_loan(), widening.into_command(&id("acme")), "`user-group:cashiers`");
}

/// The directory `okta` manages both cashiers, but not yet their group.
fn with_directory() -> World {
    let mut world = with_loan();
    world.ok(create_directory("okta", "store:york", 70));
    world.ok(link("okta", user_id("kim")));
    world.ok(link("okta", user_id("lee")));
    world
}

#[test]
fn um_45_in_a_linked_group_a_loan_needs_the_ordinary_membership_and_ends_with_it() {
    let mut world = with_directory();
    let outsider = loan("joe", "cashiers", "store:deal", days(0, 1));
    let row = world.ok_row(outsider.clone());
    assert_refused(&mut world, link("okta", staff_group_id("cashiers")), "directory_owned");

    world.ok(undo(&row));
    world.ok(link("okta", staff_group_id("cashiers")));
    assert_refused(&mut world, outsider, "directory_owned");

    world.ok(loan("kim", "cashiers", "store:nice", days(0, 2)));
    world.ok(loan("kim", "managers", "store:nice", days(0, 3)));
    world.ok_as(by("okta"), members("cashiers", &[], &["kim"]));
    assert_eq!(refunds_at(&world, "kim"), "");
    assert_eq!(periods(&world, "kim"), [days(0, 3)]);

    world.ok_as(by("okta"), provision(Provision::RemoveUser { id: id("kim") }));
    assert_eq!(periods(&world, "kim"), []);
}

#[test]
fn ac_27_a_directory_empties_and_unlinks_a_group_that_owners_refer_to() {
    let target = may_assign("managers", Verb::Add, &["cashiers"]);
    for (commands, is_kept) in [
        (vec![], true),
        (vec![remove_rule("till"), target], true),
        (vec![remove_rule("till")], false),
    ] {
        let mut world = with_directory();
        world.ok(link("okta", staff_group_id("cashiers")));
        for command in commands {
            world.ok(command);
        }
        world.ok_as(by("okta"), provision(Provision::RemoveGroup { id: id("cashiers") }));

        let org = world.acme_state();
        assert_eq!(org.user_groups.contains_key("cashiers"), is_kept);
        assert!(org.members_of(&id("cashiers")).is_empty());
        assert!(org.attachments.link(&staff_group_id("cashiers")).is_none());
    }
}
