//! Later rules that the replay of a version-1 log must not apply. Others are tested beside the
//! rule, and `histories` pins the objects that version 1 plans.

use bailiwick_fixtures::ac::create_scope;
use bailiwick_fixtures::people::{put_users, user_row};
use bailiwick_fixtures::proposals::{propose, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, Command, Field, PutMode, StoreRow};
use bailiwick_policy::limits::{PROPOSALS_MAX, REQUESTS_OF_USER_MAX};
use bailiwick_policy::object::{CredentialKind, Object, User};
use bailiwick_policy::outcome::{Code, Outcome, RejectionCode};
use bailiwick_policy::sign_in::RESCUE_ACTOR_PREFIX;

/// The same cluster at version 1, and at the current version.
fn both(world: World) -> [World; 2] {
    [world.clone().at_version_1(), world]
}

/// The rejection of a command at version 1, and at the current version.
fn rejections(world: World, actor: &Actor, command: &Command) -> [Option<Code>; 2] {
    both(world).map(|mut world| match world.try_as(actor.clone(), command.clone()).outcome {
        Outcome::Rejected(rejection) => Some(rejection.code),
        Outcome::Committed { .. } => None,
    })
}

#[test]
fn a_scope_may_imitate_another() {
    let imitation = create_scope("\u{43e}rder.order_read");
    let codes = rejections(World::acme(), &operator(), &imitation);
    assert_eq!(codes.map(|code| code.is_some()), [false, true]);
}

#[test]
fn an_id_lacks_the_accented_letters_of_its_name() {
    let ids = both(World::acme()).map(|mut world| {
        world.ok(create_group("Crème brûlée", &[]));
        world.group("Crème brûlée").id.to_string()
    });
    assert_eq!(ids, ["cr-me-br-l-e", "creme-brulee"]);
}

#[test]
fn an_endpoint_may_have_any_method() {
    let typo = put_endpoints(PutMode::Import, vec![endpoint_row("PSOT", "/a", "Customer")]);
    let codes = rejections(World::acme(), &operator(), &typo);
    assert_eq!(codes, [None, Some(RejectionCode::EndpointInvalid.into())]);
}

#[test]
fn a_store_may_get_any_time_zone() {
    let row = StoreRow { time_zone: Field::To("EST".into()), ..store_row("albany") };
    let codes = rejections(World::acme(), &operator(), &put_stores(PutMode::Import, vec![row]));
    assert_eq!(codes, [None, Some(RejectionCode::TimeZoneInvalid.into())]);
}

#[test]
fn an_import_of_stores_always_needs_a_default_group() {
    let codes = rejections(World::orgs(), &operator(), &stores(&["a", "b"]));
    assert_eq!(codes, [Some(RejectionCode::DefaultGroupRequired.into()), None]);
}

#[test]
fn a_node_cannot_create_an_operator_under_its_own_name() {
    let node = by(&format!("{RESCUE_ACTOR_PREFIX}1"));
    let codes = rejections(World::new(), &node, &credential("new", CredentialKind::Operator, 99));
    assert_eq!(codes, [Some(RejectionCode::CredentialRefused.into()), None]);
}

#[test]
fn every_change_of_a_user_needs_an_active_owner() {
    let mut world = World::orgs();
    let suspended = User { active: false, ..User::clone(&world.acme_state().users["ann"]) };
    world.state.put(&Object::User(suspended.into()));

    let hire = put_users(PutMode::Create, vec![user_row("kim", &["org"])]);
    let codes = rejections(world, &operator(), &hire);
    assert_eq!(codes, [Some(RejectionCode::LastOwner.into()), None]);
}

#[test]
fn one_owner_may_use_all_proposals_of_the_organisation() {
    let pending = both(two_owners()).map(|mut world| {
        for _ in 0..=PROPOSALS_MAX {
            world.try_as(by("acme-ann"), propose(default(Some("Admin"))));
        }
        world.acme_state().proposals.len()
    });
    assert_eq!(pending, [PROPOSALS_MAX, PROPOSALS_MAX / 2]);
}

#[test]
fn a_revocation_leaves_the_proposals_of_the_credential() {
    let pending = both(two_owners()).map(|mut world| {
        world.proposed("acme-ann", default(Some("Admin")));
        world.ok(revoke("acme-ann"));
        world.acme_state().proposals.len()
    });
    assert_eq!(pending, [1, 0]);
}

#[test]
fn a_credential_has_no_recorded_author() {
    let gate = CredentialKind::EnforcementPoint { org: id("acme"), place: None };
    let changes = both(World::orgs()).map(|mut world| {
        world.try_as(by("acme-ann"), credential("gate", gate.clone(), 99)).changes.len()
    });
    assert_eq!(changes, [1, 2]);
}

#[test]
fn a_user_has_no_limit_of_their_own_on_outcomes() {
    let mut world = World::orgs();
    let ann = by("acme-ann");
    let record = world.try_as(ann.clone(), default(None)).record.expect("a new request");
    for number in 0..=REQUESTS_OF_USER_MAX {
        world.state.remember(request(world.now, number as u64), record.clone());
    }

    let has_excess = both(world).map(|world| world.state.excess_request(&ann).is_some());
    assert_eq!(has_excess, [false, true]);
}
