//! The risk that a preview reports.

use bailiwick_decide::authority::visibility::visible;
use bailiwick_fixtures::app::rotate;
use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::directories::{application_id, create_directory, link, unlink};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, require_approval, two_owners};
use bailiwick_fixtures::schedules::{HOUR, at, cancel, schedule};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Command, Field, PutMode, StoreRow, UserRow};
use bailiwick_model::exclusion::Exclusion;
use bailiwick_model::ids::Tick;
use bailiwick_model::object::{AttachmentEdit, CredentialKind, UserType};
use bailiwick_report::preview::preview;
use bailiwick_report::risk::{HazardKind, Risk, RiskLevel};

fn risk(world: &World, actor: &str, commands: &[Command]) -> Risk {
    let planned = preview(&world.state, &by(actor), commands, Tick(world.now + 1_000), true);
    assert!(planned.rejected.is_none(), "{:?}", planned.rejected);

    let viewer = world.viewer(actor);
    planned.hazards.risk(&planned.impact, |id| visible(&viewer, &world.state, id))
}

/// The hazards of an owner's command, in words.
fn hazards(world: &World, command: Command) -> Vec<String> {
    risk(world, "acme-ann", &[command]).hazards.iter().map(ToString::to_string).collect()
}

fn edit_user(row: UserRow) -> Command {
    put_users(PutMode::Edit, vec![row])
}

fn set_email(user: &str, email: &str) -> Command {
    edit_user(UserRow { email: Field::To(email.into()), ..UserRow::new(id(user)) })
}

fn exclude(sets: &[&str]) -> Command {
    let permission_sets = sets.iter().map(|set| id(set)).collect();
    let exclusion = Some(Exclusion { permission_sets, ..Exclusion::default() });
    let exclusion = exclusion.filter(|_| !sets.is_empty());
    compound(
        Vec::new(),
        vec![AttachmentEdit::Exclusion { target: acme(), id: id("till"), exclusion }],
    )
}

#[test]
fn the_level_grows_with_hazards_and_losses_and_never_with_other_gains() {
    let mut world = two_owners();
    let staff = (0..25).map(|n| user_row(&format!("u{n}"), &["zone:North"]));
    world.ok(put_users(PutMode::Create, staff.collect()));
    for n in 0..25 {
        world.ok(give(&format!("u{n}"), "Care", "zone:North"));
    }

    let wider_care = edit_set("Care", &[("Member Care/Customer Profile", "VCE")]);
    for (command, level, is_wide) in [
        (give("sid", "Care", "zone:South"), RiskLevel::Low, false),
        (wider_care, RiskLevel::Low, true),
        (give("sid", "Desk", "zone:South"), RiskLevel::Sensitive, false),
        (suspend(user_id("sam")), RiskLevel::Loss, false),
        (forced(set_id("care")), RiskLevel::Severe, true),
        (revoke("acme-sam"), RiskLevel::Severe, false),
    ] {
        let found = risk(&world, "acme-ann", std::slice::from_ref(&command));
        assert_eq!((found.level, found.is_wide), (level, is_wide), "{command:?}");
    }
}

#[test]
fn every_way_to_gain_administration_is_a_hazard() {
    let mut world = two_owners();
    world.ok(suspend(user_id("bob")));
    world.ok(suspend(user_id("sid")));

    let gains = |user: &str| format!("user:{user} gains administrative rights");
    let resumed = "user:bob is resumed, and can sign in as before".to_owned();
    let wider_desk = edit_set("Desk", &[("Administration/Places", "V")]);
    for (command, expected) in [
        (retyped("adm", UserType::Owner), vec!["user:adm becomes an owner".to_owned()]),
        (retyped("sid", UserType::Admin), vec!["user:sid becomes an admin".to_owned()]),
        (edit_user(user_row("nor", &["org"])), vec![gains("nor")]),
        (give("nor", "Desk", "zone:North"), vec![gains("nor")]),
        (wider_desk, vec![gains("sam")]),
        (resume(user_id("bob")), vec![gains("bob"), resumed]),
        (edit_user(user_row("adm", &["zone:South"])), Vec::new()),
    ] {
        assert_eq!(hazards(&world, command), expected);
    }
}

#[test]
fn credentials_identifiers_and_removals_are_hazards() {
    let mut world = two_owners();
    world.ok(set_email("bob", "bob@acme.example"));
    world.ok(compound(Vec::new(), vec![external(user_id("sam"), "E1")]));

    let new_id = compound(Vec::new(), vec![external(user_id("sam"), "E2")]);
    let gateway =
        credential("gate", CredentialKind::EnforcementPoint { org: id("acme"), place: None }, 90);
    for (command, expected) in [
        (set_email("bob", "eve@acme.example"), &[HazardKind::Identifier][..]),
        (set_email("bob", "Bob@acme.example"), &[]),
        (new_id, &[HazardKind::Identifier]),
        (gateway, &[HazardKind::ServiceKey]),
        (invite("sid", "again", 91, HOUR), &[HazardKind::Credential]),
        (rotate("erp", 92, None, Some(HOUR)), &[HazardKind::Credential]),
        (rotate("erp", 92, None, None), &[HazardKind::Revocation, HazardKind::Credential]),
        (remove(user_id("sam")), &[HazardKind::Removal, HazardKind::Revocation]),
        (remove(application_id("erp")), &[HazardKind::Removal, HazardKind::Revocation]),
    ] {
        let found = risk(&world, "acme-ann", std::slice::from_ref(&command));
        assert_eq!(Vec::from_iter(found.hazards.iter().map(|it| it.kind)), expected, "{command:?}");
    }
}

#[test]
fn a_new_address_warns_that_the_old_one_names_nobody() {
    let mut world = two_owners();
    let mut warns =
        |email| world.ok(set_email("bob", email)).warnings.concat().contains("previous");

    assert!(!warns("bob@acme.example"));
    assert!(warns("eve@acme.example"));
}

#[test]
fn removing_a_safeguard_is_a_hazard_and_adding_one_is_not() {
    let mut world = two_owners();
    world.ok(create_set("Spare", CARE));
    world.ok(exclude(&["desk", "care", "spare"]));
    world.ok(create_directory("okta", "zone:North", 70));
    world.ok(link("okta", user_id("sam")));
    let leaving = schedule(&mut world, "acme-ann", suspend(user_id("sid")));

    let exclusion = "exclusion:till is removed or weakened";
    let directory = "application:okta stops ending the access of leavers";
    for (command, expected) in [
        (exclude(&[]), exclusion),
        (exclude(&["desk", "care"]), exclusion),
        (suspend(application_id("okta")), directory),
        (unlink(user_id("sam")), directory),
        (cancel(leaving), &format!("schedule:{leaving} will not run")),
        (propose(cancel(leaving)), &format!("schedule:{leaving} will not run")),
    ] {
        assert_eq!(hazards(&world, command), [expected]);
    }

    assert!(hazards(&world, require_approval(true)).is_empty());
    world.ok(require_approval(true));
    let lifted = hazards(&world, propose(require_approval(false)));
    assert_eq!(lifted, ["changes in org:acme stop needing approval"]);
}

#[test]
fn deferred_changes_and_undos_have_the_risk_of_their_final_effect() {
    let mut world = two_owners();
    let appoint = || retyped("sid", UserType::Admin);
    let later = |command| at(START + 24 * HOUR, command);
    let proposal = world.proposed("acme-bob", later(appoint()));

    for command in [propose(appoint()), later(appoint()), approve(proposal)] {
        assert_eq!(hazards(&world, command), ["user:sid becomes an admin"]);
    }

    let hire = world.ok_row(put_users(PutMode::Create, vec![user_row("zoe", &["org"])]));
    assert_eq!(hazards(&world, undo(&hire)), ["user:zoe is removed, and cannot be restored"]);
}

#[test]
fn a_scheduled_reversal_does_not_hide_a_hazard_that_takes_effect_at_once() {
    let mut world = two_owners();
    world.ok(suspend(user_id("bob")));
    let commands = [
        resume(user_id("bob")),
        give("sid", "Care", "zone:South"),
        at(world.now + HOUR, suspend(user_id("bob"))),
    ];

    let kinds =
        Vec::from_iter(risk(&world, "acme-ann", &commands).hazards.iter().map(|it| it.kind));
    assert_eq!(kinds, [HazardKind::Administration, HazardKind::Resumption]);
}

#[test]
fn a_hazard_names_nobody_whom_the_viewer_may_not_see() {
    let mut world = two_owners();
    world.ok(put_users(
        PutMode::Create,
        vec![typed(UserType::Admin, user_row("sue", &["zone:South"]))],
    ));

    let moved = StoreRow { zone: Field::To(id("South")), ..StoreRow::new(id("north-1")) };
    let commands = [put_stores(PutMode::Edit, vec![moved])];
    let planned = preview(&world.state, &by("acme-ann"), &commands, Tick(world.now), true);
    let seen_by = |credential| {
        let viewer = world.viewer(credential);
        let risk = planned.hazards.risk(&planned.impact, |id| visible(&viewer, &world.state, id));
        Vec::from_iter(risk.hazards.iter().map(ToString::to_string))
    };

    assert_eq!(seen_by("acme-ann"), ["user:sue gains administrative rights"]);
    assert_eq!(seen_by("acme-nor"), ["1 object that you cannot see gains administrative rights"]);
}
