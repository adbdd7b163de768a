//! `may-assign` lets a manager hire a cashier, but never become one.

use std::collections::BTreeSet;

use bailiwick_fixtures::ac::members_until;
use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::group_sets::{at, group_sets};
use bailiwick_fixtures::issuers::issuer;
use bailiwick_fixtures::people::{
    CARE, create_set, give, invite, put_users, redeem, retyped, user_row,
};
use bailiwick_fixtures::proposals::approve;
use bailiwick_fixtures::reassignment::{copy, relocate};
use bailiwick_fixtures::schedules::{HOUR, rejection_of_run, schedule};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Command, Field, PutMode, UserRow, Verb};
use bailiwick_model::issuer::{Issuer, TokenSubject};
use bailiwick_model::object::UserType;
use bailiwick_model::outcome::AuditRow;
use bailiwick_model::outcome::RejectionCode::{DelegationExceedsOwn, OwnerOnly, UserUnknown};

use super::{DEAL, YORK, accept, as_undo, refunds, refusal, world};

fn create_eve() -> Command {
    put_users(PutMode::Create, vec![user_row("eve", &[YORK])])
}

fn hire(user: &str) -> Command {
    staff("cashiers", Verb::Add, &[user])
}

fn invite_joe() -> Command {
    invite("joe", "code", 70, 4 * HOUR)
}

/// Asserts that `max` cannot make a user a cashier by any route, unless another manager approves.
#[track_caller]
fn assert_needs_second_person(world: &World, user: &str) {
    for command in [hire(user), loan(user, "cashiers", YORK, days(0, 7))] {
        let mut world = world.clone();
        assert_eq!(refusal(&world, "max", as_undo(&world, command.clone())), DelegationExceedsOwn);
        let rejection = world.rejection_as(by("acme-max"), command.clone());
        assert!(rejection.examples[0].contains("could sign in"), "{rejection:?}");

        let request = world.proposed("acme-max", command);
        accept(&mut world, "nor", approve(request));
        assert!(refunds(&world, user, YORK));
    }
}

#[test]
fn um_4_a_store_manager_hires_a_cashier() {
    let mut world = world();
    world.ok(create_set("Care", CARE));
    world.ok(group_sets("cashiers", Verb::Add, vec![at("Care", &["zone:north", "zone:south"])]));

    accept(&mut world, "max", create_eve());
    accept(&mut world, "max", hire("eve"));
    accept(&mut world, "max", copy("amy", None, "eve"));
    accept(&mut world, "nor", relocate("amy", YORK, DEAL));
    assert!(refunds(&world, "eve", YORK) && refunds(&world, "amy", DEAL));
    assert!(!refunds(&world, "max", YORK));

    assert_eq!(refusal(&world, "max", give("joe", "Care", YORK)), DelegationExceedsOwn);
    assert_eq!(refusal(&world, "max", hire("max")), OwnerOnly);
    assert_eq!(refusal(&world, "max", hire("lee")), UserUnknown);
}

#[test]
fn um_4_rules_and_may_assign_are_rights_of_their_group() {
    let mut world = world();
    world.ok(staff("managers", Verb::Remove, &["max"]));

    for group in ["cashiers", "managers"] {
        assert_eq!(refusal(&world, "max", staff(group, Verb::Add, &["joe"])), DelegationExceedsOwn);
        world.ok(staff(group, Verb::Add, &["max"]));
        accept(&mut world, "max", staff(group, Verb::Add, &["joe"]));
    }
}

#[test]
fn um_4_may_assign_serves_only_admins() {
    let mut world = world();
    world.ok(staff("managers", Verb::Add, &["pat"]));

    for user in ["joe", "pat"] {
        assert_eq!(refusal(&world, "pat", hire(user)), DelegationExceedsOwn);
    }
}

#[test]
fn um_4_may_assign_stays_within_the_places_and_period_of_the_membership() {
    let mut world = world();
    world.ok(staff("managers", Verb::Remove, &["nor"]));
    world.ok(loan("nor", "managers", YORK, days(0, 7)));
    let hire_until = |day| members_until("cashiers", Verb::Add, &["joe"], days(0, day));

    for command in [
        hire("joe"),
        hire_until(8),
        loan("joe", "cashiers", DEAL, days(0, 7)),
        relocate("kim", YORK, DEAL),
    ] {
        assert_eq!(refusal(&world, "nor", command), DelegationExceedsOwn);
    }
    accept(&mut world, "nor", hire_until(7));
}

#[test]
fn um_4_may_assign_covers_no_invitation_or_external_id() {
    for membership in [hire("joe"), loan("joe", "cashiers", YORK, days(3, 7))] {
        let mut world = world();
        accept(&mut world, "max", membership);
        assert_eq!(refusal(&world, "max", invite_joe()), DelegationExceedsOwn);
    }

    let at_once = compound(vec![create_eve(), hire("eve")], vec![external(user_id("eve"), "E-1")]);
    assert_eq!(refusal(&world(), "max", at_once), DelegationExceedsOwn);
}

#[test]
fn um_4_may_assign_skips_a_user_whom_the_assigner_has_invited() {
    // Version 2 did not record who issued a credential.
    for has_author in [false, true] {
        let mut world = world();
        for (actor, command) in [("acme-max", invite_joe()), ("code", redeem("joe-1", 71))] {
            world.ok_as(by(actor), command);
            if !has_author {
                world.discard_internal_attachments();
            }
            assert_needs_second_person(&world, "joe");
        }

        world.ok(revoke("joe-1"));
        accept(&mut world, "ann", invite("joe", "other", 72, HOUR));
        world.ok_as(by("other"), redeem("joe-2", 73));
        accept(&mut world, "max", hire("joe"));
    }
}

#[test]
fn um_4_may_assign_skips_a_user_whose_identity_the_assigner_has_chosen() {
    let email = UserRow { email: Field::To("eve@a.example".into()), ..user_row("eve", &[YORK]) };
    for creation in [
        put_users(PutMode::Create, vec![email]),
        compound(vec![create_eve()], vec![external(user_id("eve"), "E-1")]),
    ] {
        let mut world = world();
        accept(&mut world, "max", creation);
        assert_needs_second_person(&world, "eve");
    }
}

#[test]
fn um_4_may_assign_skips_a_new_user_whom_a_token_can_name_by_id() {
    let mut world = world();
    accept(&mut world, "max", create_eve());
    world.ok(Command::PutIssuer { org: id("acme"), issuer: issuer("by-email") });
    accept(&mut world.clone(), "max", hire("eve"));

    let by_id = Issuer { subject: TokenSubject::User("sub".into()), ..issuer("by-id") };
    world.ok(Command::PutIssuer { org: id("acme"), issuer: by_id });
    assert_needs_second_person(&world, "eve");
    assert_eq!(refusal(&world, "max", copy("amy", None, "kim")), DelegationExceedsOwn);
    accept(&mut world, "max", hire("joe"));
}

#[test]
fn um_4_a_later_issuer_names_the_hired_users_whose_ids_an_admin_chose() {
    let mut world = world();
    for command in [create_eve(), hire("eve"), hire("joe")] {
        accept(&mut world, "max", command);
    }
    let mut warning_of = |issuer| {
        let warnings = world.ok(Command::PutIssuer { org: id("acme"), issuer }).warnings;
        warnings.into_iter().find(|warning| warning.contains("admins chose"))
    };
    assert_eq!(warning_of(issuer("by-email")), None);

    let by_id = Issuer { subject: TokenSubject::User("sub".into()), ..issuer("by-id") };
    let warning = warning_of(by_id.clone()).expect("a warning");
    assert!(warning.contains("the IDs of `user:eve`, who"), "{warning}");
    assert_eq!(warning_of(Issuer { leeway_s: 1, ..by_id }), None);
}

#[test]
fn um_4_demoting_an_owner_warns_of_the_identifiers_that_they_could_edit() {
    for (mut world, expected) in [(chain(), false), (world(), true)] {
        let warnings = world.ok(retyped("bob", UserType::Standard)).warnings;
        let warns = warnings.iter().any(|warning| warning.contains("`user:bob` could edit"));
        assert_eq!(warns, expected, "{warnings:?}");
    }
}

#[test]
fn um_4_an_invitation_voids_a_scheduled_use_of_may_assign() {
    let mut world = world();
    let scheduled = schedule(&mut world, "acme-max", hire("joe"));

    let warnings = world.ok_as(by("acme-max"), invite_joe()).warnings;
    assert!(warnings.iter().any(|warning| warning.contains("voids")), "{warnings:?}");
    assert_eq!(rejection_of_run(&mut world, scheduled), "delegation_exceeds_own");
}

#[test]
fn um_4_no_order_of_steps_lets_the_assigner_sign_in_as_a_cashier() {
    let mut outcomes = BTreeSet::new();
    explore(&world(), &[], &mut outcomes);

    assert_eq!(Vec::from_iter(outcomes), [(false, false), (false, true), (true, false)]);
}

/// Tries every short sequence of `max`'s steps, and notes after each whether `joe` has a credential
/// and whether he refunds.
fn explore(world: &World, history: &[AuditRow], outcomes: &mut BTreeSet<(bool, bool)>) {
    let has_credential = world.state.credentials_of(user_id("joe")).any(|it| !it.revoked);
    outcomes.insert((has_credential, refunds(world, "joe", YORK)));
    if history.len() == 4 {
        return;
    }

    let mut steps = vec![
        ("acme-max", invite_joe()),
        ("code", redeem("joe-1", 71)),
        ("acme-max", hire("joe")),
        ("acme-max", loan("joe", "cashiers", YORK, days(0, 7))),
        ("acme-max", staff("cashiers", Verb::Remove, &["joe"])),
    ];
    steps.extend(history.iter().map(|row| ("acme-max", undo(row))));

    for (actor, command) in steps {
        let mut next = world.clone();
        if let Some(row) = next.try_as(by(actor), command).row {
            let mut history = history.to_vec();
            history.push(row);
            explore(&next, &history, outcomes);
        }
    }
}
