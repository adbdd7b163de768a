//! Who may add and end placed memberships.

use bailiwick_decide::authority::visibility::visible;
use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::directories;
use bailiwick_fixtures::directories::{create_directory, link};
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::people::{CARE, create_set, forced, give, invite};
use bailiwick_fixtures::schedules::HOUR;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Command, Verb};
use bailiwick_model::memberships::PlacedMembership;
use bailiwick_model::object::{AttachmentKind, AttachmentValue};
use bailiwick_model::outcome::RejectionCode::*;
use bailiwick_model::place::Bounds;

use super::{DEAL, NICE, YORK, accept, as_undo, attach, refunds, refusal, world};

/// Replaces a user's placed memberships without their command.
fn replace(user: &str, group: &str, place: &str, bounds: Bounds) -> Command {
    let membership = PlacedMembership { group: id(group), place: id(place), bounds };
    attach(user_id(user), AttachmentValue::PlacedMemberships([membership].into()))
}

#[test]
fn um_4_a_loan_needs_an_admin_of_the_user_and_of_the_place() {
    let mut world = world();
    // The group grants nothing, so what the actors hold does not matter.
    world.ok(staff_group("Packers"));

    for (actor, user, place, by_command, otherwise) in [
        ("max", "joe", DEAL, StoreUnknown, DelegationExceedsOwn),
        ("max", "lee", YORK, UserUnknown, UserUnknown),
        ("max", "max", YORK, OwnerOnly, OwnerOnly),
        ("pat", "pat", YORK, Forbidden, Forbidden),
    ] {
        let command = loan(user, "packers", place, days(0, 7));
        assert_eq!(refusal(&world, actor, as_undo(&world, command.clone())), otherwise);
        assert_eq!(refusal(&world, actor, replace(user, "packers", place, days(0, 7))), otherwise);
        assert_eq!(refusal(&world, actor, command), by_command);
    }
    accept(&mut world, "nor", loan("joe", "packers", DEAL, days(0, 7)));
}

#[test]
fn um_4_a_loan_is_passed_on_only_at_its_place_and_for_its_period() {
    let mut world = world();
    world.ok(staff("managers", Verb::Remove, &["nor"]));
    world.ok(loan("nor", "cashiers", DEAL, days(0, 7)));

    for (place, until) in [(YORK, 7), ("zone:north", 7), (DEAL, 8)] {
        let command = loan("joe", "cashiers", place, days(0, until));
        assert_eq!(refusal(&world, "nor", command), DelegationExceedsOwn);
    }
    accept(&mut world, "nor", loan("joe", "cashiers", DEAL, days(0, 7)));
    assert!(refunds(&world, "joe", DEAL));
}

#[test]
fn um_4_the_home_admin_ends_a_loan_but_cannot_extend_it() {
    let mut world = world();
    world.ok(loan("joe", "cashiers", NICE, days(0, 7)));

    for command in [replace("joe", "cashiers", NICE, days(0, 8)), invite("joe", "code", 70, HOUR)] {
        assert_eq!(refusal(&world, "max", command), DelegationExceedsOwn);
    }
    accept(&mut world, "max", replace("joe", "cashiers", NICE, days(0, 6)));

    for command in [end_loan("joe", "cashiers", NICE), staff("cashiers", Verb::Remove, &["joe"])] {
        let mut world = world.clone();
        let ending = world.try_as(by("acme-max"), command).row.expect("a change");
        assert!(!refunds(&world, "joe", NICE));
        assert_eq!(refusal(&world, "max", undo(&ending)), DelegationExceedsOwn);
    }
}

#[test]
fn um_3_the_host_admin_neither_sees_nor_manages_borrowed_staff() {
    let mut world = world();
    world.ok(loan("lee", "cashiers", YORK, days(0, 7)));

    let loans = AttachmentKind::PlacedMemberships.id(&id("acme"), &user_id("lee"));
    assert!(!visible(&world.viewer("acme-max"), &world.state, &loans));
    assert_eq!(refusal(&world, "max", end_loan("lee", "cashiers", YORK)), UserUnknown);
}

#[test]
fn um_27_placed_members_count_for_the_permission_sets_of_a_group() {
    let mut world = world();
    world.ok(create_set("Care", CARE));
    world.ok(give("nor", "Care", "zone:north"));
    world.ok(staff_group("Carers"));
    world.ok(loan("lee", "carers", YORK, days(0, 7)));
    accept(&mut world.clone(), "pat", end_loan("lee", "carers", YORK));

    let carry = |place| group_sets("carers", Verb::Add, vec![at("Care", &[place])]);
    assert_eq!(refusal(&world, "nor", carry(YORK)), OwnerOnly);

    world.ok(carry("zone:south"));
    for command in [end_loan("lee", "carers", YORK), forced(staff_group_id("carers"))] {
        assert_eq!(refusal(&world, "pat", command), Forbidden);
    }
    let dormant = loan("joe", "carers", "zone:north", days(0, 7));
    assert_eq!(refusal(&world, "nor", dormant), DelegationExceedsOwn);
}

#[test]
fn a_loan_warns_of_an_invitation_by_someone_else() {
    let mut world = world();
    accept(&mut world, "max", invite("joe", "code", 70, HOUR));

    let warnings = world.ok(loan("joe", "cashiers", NICE, days(0, 7))).warnings;
    assert!(warnings.iter().any(|it| it.contains("pending invitation")), "{warnings:?}");
}

#[test]
fn a_directory_ends_only_the_loans_of_its_own_groups() {
    let mut world = world();
    world.ok(create_directory("okta", "zone:north", 70));
    world.ok(link("okta", user_id("kim")));
    world.ok(link("okta", staff_group_id("cashiers")));
    world.ok(loan("kim", "cashiers", NICE, days(0, 7)));
    world.ok(loan("kim", "managers", NICE, days(0, 7)));

    world.ok_as(by("okta"), directories::members("cashiers", &[], &["kim"]));

    let left = world.acme_state().attachments.placed_memberships(&id("kim"));
    assert_eq!(Vec::from_iter(left.iter().map(|it| it.group.as_str())), ["managers"]);
}
