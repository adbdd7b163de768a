//! The groups that can have placed members, and those that others may assign.

use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::{CARE, DESK, create_set, edit_set, grants};
use bailiwick_policy::model::memberships::PlacedMembership;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue, Platform};
use itertools::Itertools;

use super::*;

fn attach(target: ObjectId, value: AttachmentValue) -> Command {
    AttachmentEdit::Set { target, value }.into_command(id("acme"))
}

fn attach_targets(group: &str, targets: &[&str]) -> Command {
    attach(staff_group_id(group), AttachmentValue::MayAssign(parsed(targets).into_iter().collect()))
}

fn give_cashiers(set: &str) -> Command {
    group_sets("cashiers", Verb::Add, vec![at(set, &["org"])])
}

#[test]
fn um_26_no_order_of_steps_gives_such_a_group_administration_permissions() {
    let mut start = chain();
    start.ok(create_set("Desk", CARE));
    let placed = PlacedMembership { group: id("cashiers"), place: id("org"), bounds: days(1, 2) };

    for usage in [
        loan("joe", "cashiers", "store:deal", days(1, 2)),
        attach(user_id("joe"), AttachmentValue::PlacedMemberships([placed].into())),
        may_assign("managers", Verb::Add, &["cashiers"]),
        attach_targets("managers", &["cashiers"]),
    ] {
        let steps = [usage, give_cashiers("Desk"), edit_set("Desk", DESK)];
        for order in steps.iter().permutations(3) {
            let mut world = start.clone();
            world.ok(order[0].clone());
            world.ok(order[1].clone());
            assert_refused(&mut world, order[2].clone(), "permission_unavailable");
        }
    }
}

#[test]
fn um_26_a_new_catalogue_is_refused_until_the_loan_has_expired() {
    let mut world = chain();
    world.ok(give_cashiers("membercare-explore"));
    world.ok(loan("joe", "cashiers", "store:deal", days(0, 1)));

    let mut platform = Platform::clone(&world.state.platform);
    platform.version += 1;
    let set = platform.sets.iter_mut().find(|set| set.id.as_str() == "membercare-explore").unwrap();
    set.grants = grants(DESK);
    let command = Command::SetPlatform { platform: platform.into() };
    assert_refused(&mut world, command.clone(), "catalogue_invalid");

    world.advance_to_day(1);
    world.ok(command);
}

#[test]
fn um_46_an_admin_assigns_a_group_only_while_it_is_a_target() {
    let mut world = chain();
    world.ok(rule("till", "cashiers", "refund/issue", &[]));
    let before = content(&world.state);
    let hire = staff("cashiers", Verb::Add, &["joe"]);

    for removal in [
        may_assign("Managers", Verb::Remove, &["Cashiers"]),
        may_assign("Managers", Verb::Set, &[]),
        attach_targets("managers", &[]),
    ] {
        let addition = may_assign("Managers", Verb::Add, &["Cashiers"]);
        assert_warns(&mut world, addition, "can now assign `cashiers`");
        world.clone().ok_as(by("acme-max"), hire.clone());

        assert_warns(&mut world, removal, "lose the right to assign `cashiers`");
        assert_eq!(content(&world.state), before);
        let rejection = world.rejection_as(by("acme-max"), hire.clone());
        assert_eq!(rejection.code_name(), "delegation_exceeds_own");
    }
}

#[test]
fn um_46_invalid_holders_and_targets_are_refused() {
    let mut world = chain();
    world.ok(staff_group("Temps"));
    world.ok(Command::CreateUserGroup {
        org: id("acme"),
        name: id("Shoppers"),
        description: "".into(),
        audience: Audience::Customer,
    });
    world.ok(may_assign("managers", Verb::Add, &["cashiers"]));

    for (group, target, code) in [
        ("temps", "temps", "may_assign_invalid"),
        ("temps", "managers", "may_assign_invalid"),
        ("cashiers", "temps", "may_assign_invalid"),
        ("temps", "nobody", "user_group_unknown"),
        ("shoppers", "temps", "audience_mismatch"),
    ] {
        assert_refused(&mut world, may_assign(group, Verb::Add, &[target]), code);
        assert_refused(&mut world, attach_targets(group, &[target]), code);
    }
}
