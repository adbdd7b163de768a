//! Whoever created a key counts as the proposer or the approver of what it does (UM-23).

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, decline, require_approval, two_owners};
use bailiwick_fixtures::schedules::{HOUR, at};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue, CredentialKind, UserType};
use bailiwick_policy::outcome::RejectionCode::{ApproverConflict, ApproversRequired};
use bailiwick_policy::plan::could_decide;

fn key(name: &str, user: &str, byte: u8) -> Command {
    credential(name, CredentialKind::User { org: id("acme"), user: id(user) }, byte)
}

fn owner(user: &str) -> Command {
    put_users(PutMode::Create, vec![typed(UserType::Owner, user_row(user, &[]))])
}

fn change() -> Command {
    allocate(&["north-1"], Some("Admin"))
}

/// Ann has created the keys `ci` of a service account, and `cleo-key` of a third owner.
fn with_keys() -> World {
    let mut world = two_owners();
    let mark =
        AttachmentEdit::Set { target: user_id("pipeline"), value: AttachmentValue::ServiceAccount };
    world.ok(compound(vec![owner("pipeline")], vec![mark]));
    world.ok(owner("cleo"));

    world.ok_as(by("acme-ann"), key("ci", "pipeline", 100));
    world.ok_as(by("acme-ann"), key("cleo-key", "cleo", 101));
    world
}

fn sign_in(world: &mut World, inviter: &str, user: &str, name: &str, byte: u8) {
    let code = format!("{name}-code");
    world.ok_as(by(inviter), invite(user, &code, byte, 60_000));
    world.ok_as(by(&code), redeem(name, byte + 1));
}

#[test]
fn um_23_the_creator_of_a_key_cannot_approve_what_it_proposes() {
    let mut world = with_keys();
    world.ok_as(by("ci"), key("chained", "pipeline", 102));
    sign_in(&mut world, "acme-ann", "pipeline", "invited-pipeline", 103);
    sign_in(&mut world, "cleo-key", "cleo", "self-invited", 105);
    world.ok(require_approval(true));

    for proposer in ["ci", "cleo-key", "chained", "invited-pipeline", "self-invited"] {
        let mut world = world.clone();
        let proposal = world.proposed(proposer, change());
        assert_eq!(world.rejection_code("acme-ann-2", approve(proposal)), ApproverConflict);
        assert_eq!(world.rejection_code("operator-1", approve(proposal)), ApproverConflict);

        let org = world.acme_state();
        let is_asked = |user: &str| {
            could_decide(&world.state, &org.proposals[&proposal], &org.users[user], Tick(world.now))
        };
        assert_eq!(["ann", "bob"].map(is_asked), [false, true], "{proposer}");
        assert!(world.clone().try_with_reason("acme-ann", decline(proposal)).row.is_some());
        world.ok_as(by("acme-bob"), approve(proposal));
    }
}

#[test]
fn um_23_a_key_cannot_approve_what_its_creator_or_their_other_keys_propose() {
    let mut world = with_keys();
    sign_in(&mut world, "acme-ann", "cleo", "cleo-own", 103);
    world.ok(require_approval(true));

    for proposer in ["acme-ann-2", "ci"] {
        let mut world = world.clone();
        let proposal = world.proposed(proposer, change());
        assert_eq!(world.rejection_code("cleo-key", approve(proposal)), ApproverConflict);
        world.ok_as(by("cleo-own"), approve(proposal));
    }
}

#[test]
fn um_23_without_required_approval_the_creator_is_refused_only_for_a_schedule() {
    let mut world = with_keys();
    let scheduled = world.proposed("ci", at(world.now + HOUR, change()));
    assert_eq!(world.rejection_code("acme-ann", approve(scheduled)), ApproverConflict);

    let immediate = world.proposed("ci", change());
    assert!(world.ok_as(by("acme-ann"), approve(immediate)).changed);
}

#[test]
fn um_23_a_request_that_a_key_grants_needs_someone_other_than_its_creator() {
    let mut world = with_keys();
    world.ok(require_approval(true));
    let request = world.proposed("acme-sam", give("sam", "Care", "zone:North"));
    world.ok_as(by("cleo-key"), approve(request));

    let proposal = *world.acme_state().proposals.keys().next().expect("Cleo's proposal");
    assert_eq!(world.rejection_code("acme-ann", approve(proposal)), ApproverConflict);
    world.ok_as(by("acme-bob"), approve(proposal));
}

#[test]
fn um_23_an_owner_whose_key_another_created_is_no_second_approver() {
    let mut world = with_keys();
    let mut required = world.clone();
    required.ok(require_approval(true));
    let warnings = required.ok(suspend(user_id("bob"))).warnings;
    assert!(warnings.iter().any(|it| it.contains("only one owner")), "{warnings:?}");

    // An operator and the remaining owner give Cleo a credential of her own.
    let proposal = required.proposed("operator-1", invite("cleo", "code", 110, 60_000));
    required.ok_as(by("acme-ann"), approve(proposal));

    world.ok(suspend(user_id("bob")));
    assert_eq!(world.no(require_approval(true)), ApproversRequired);
    sign_in(&mut world, "acme-ann", "cleo", "cleo-own", 103);
    world.ok(require_approval(true));
}
