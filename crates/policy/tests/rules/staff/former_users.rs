//! The identifiers of removed and erased users pass to nobody (UM-28).

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::directories::{
    application_id, attributes, create_directory, edit, hire, provision,
};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, require_approval, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Field, PutMode, UserRow};
use bailiwick_policy::decide::names;
use bailiwick_policy::directory::Provision;
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::execute::execute_with;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::lint;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Attachment, AttachmentValue, Meta, Object};
use bailiwick_policy::outcome::AuditRow;
use bailiwick_policy::outcome::RejectionCode::{self, IdRetired, IdentifierRetired};
use bailiwick_policy::plan::plan_submission;
use bailiwick_policy::report::names::{NameKind, Resolver};
use bailiwick_policy::version::ClusterVersion;
use serde_json::json;

use crate::conditions::apply;
use crate::erasure::erase;
use crate::followers::copy_of;

const ADDRESS: &str = "kit@acme.example";

fn with_address(mode: PutMode, user: &str, address: &str) -> Command {
    let row = UserRow { email: Field::To(address.into()), ..user_row(user, &["zone:North"]) };
    put_users(mode, vec![row])
}

fn create(user: &str) -> Command {
    put_users(PutMode::Create, vec![user_row(user, &["zone:North"])])
}

fn set_external_id(target: ObjectId, text: &str) -> Command {
    compound(Vec::new(), vec![external(target, text)])
}

fn readmit(identifier: &str) -> Command {
    Mutation::ReadmitUser { org: id("acme"), identifier: identifier.into() }.into_command()
}

fn with_kit() -> World {
    let mut world = two_owners();
    world.ok(with_address(PutMode::Create, "kit", ADDRESS));
    world.ok(set_external_id(user_id("kit"), "E1042"));
    world
}

/// Kit has gone in each possible way.
fn without_kit() -> [World; 3] {
    let kit = || user_id("kit");
    let histories = [
        vec![remove(kit())],
        vec![remove(kit()), erase("kit")],
        vec![suspend(kit()), erase("kit")],
    ];

    histories.map(|commands| {
        let mut world = with_kit();
        for command in commands {
            world.ok(command);
        }
        world
    })
}

#[test]
fn um_28_no_route_gives_out_the_identifiers_of_a_removed_user() {
    for mut world in without_kit() {
        world.ok(create_directory("okta", "zone:North", 70));
        let user = json!({"name": "Kit", "type": "standard", "places": ["org"], "email": ADDRESS});
        let attempts = [
            ("acme-ann", with_address(PutMode::Import, "kit-2", "KIT@acme.example")),
            ("acme-nor", with_address(PutMode::Create, "kit-2", ADDRESS)),
            ("acme-ann", with_address(PutMode::Edit, "sam", ADDRESS)),
            ("acme-ann", set_external_id(user_id("sam"), "E1042")),
            ("acme-ann", create("E1042")),
            ("acme-ann", apply(&world, json!({"users": {"kit-2": user}}))),
            ("okta", hire("kit-2", attributes("kit"))),
        ];
        for (actor, command) in attempts {
            assert_eq!(world.rejection_code(actor, command), IdentifierRetired);
        }

        assert!(!format!("{:?}", world.state).to_lowercase().contains(ADDRESS));
    }
}

#[test]
fn um_28_an_owner_readmits_a_user_by_any_identifier_and_their_id_stays_retired() {
    for (mut world, identifier) in without_kit().into_iter().zip(["kit", ADDRESS, "e1042"]) {
        assert_eq!(world.rejection_code("acme-adm", readmit(identifier)), RejectionCode::OwnerOnly);
        let row = world.ok_row(readmit(identifier));
        assert_eq!(world.no(undo(&row)), RejectionCode::NotUndoable);
        assert_eq!(world.no(readmit(identifier)), RejectionCode::UserUnknown);

        assert_eq!(world.no(create("kit")), IdRetired);
        world.ok(with_address(PutMode::Create, "kit-2", ADDRESS));
        world.ok(set_external_id(user_id("kit-2"), "E1042"));
    }
}

#[test]
fn um_28_a_readmission_waits_for_approval() {
    let [mut world, ..] = without_kit();
    world.ok(require_approval(true));
    assert_eq!(world.no(readmit(ADDRESS)), RejectionCode::ApprovalRequired);

    let proposal = world.proposed("acme-ann", readmit(ADDRESS));
    world.ok_as(by("acme-bob"), approve(proposal));
    assert!(world.acme_state().former_identifiers.is_empty());
}

#[test]
fn um_28_an_erasure_spares_a_rehired_user_who_has_the_same_address() {
    let [mut world, ..] = without_kit();
    world.ok(readmit("kit"));
    let creation = world.ok_row(with_address(PutMode::Create, "kit-2", ADDRESS));
    erase_with_history(&mut world, &removal_of_kit());

    world.ok(suspend(user_id("kit-2")));
    world.ok(resume(user_id("kit-2")));
    world.ok(undo(&creation));
    assert_eq!(world.no(with_address(PutMode::Create, "kit-3", ADDRESS)), IdentifierRetired);
}

fn removal_of_kit() -> AuditRow {
    with_kit().ok_row(remove(user_id("kit")))
}

/// Erases Kit as a leader does, who reads the audit log first.
fn erase_with_history(world: &mut World, removal: &AuditRow) {
    let mut informed = Redactor::new(&world.state, &id("acme"), &id("kit"), id("kit"));
    informed.learn_from(removal);

    let now = world.now;
    let sent = envelope(request(now, 1_000_000), operator(), now, erase("kit"));
    let executed = execute_with(&mut world.state, &sent, |state, submission, now| {
        let mut planned = plan_submission(state, submission, now)?;
        planned.include_earlier_values(state, &informed);
        Ok(planned)
    });
    assert!(executed.erasure.is_some(), "{:?}", executed.outcome);
}

#[test]
fn um_28_version_5_keeps_no_hashes_and_a_later_erasure_finds_them_in_the_audit_log() {
    let mut world = with_kit();
    world.state.cluster_version = ClusterVersion::V5;
    let mut erased = world.clone();
    erased.ok(suspend(user_id("kit")));
    assert!(erased.ok(erase("kit")).warnings.iter().any(|it| it.contains("can create this user")));
    assert!(erased.state.objects().all(|it| it.min_version() <= ClusterVersion::V5));

    let removal = world.ok_row(remove(user_id("kit")));
    let mut world = world.raised();
    erase_with_history(&mut world, &removal);
    assert_eq!(world.no(with_address(PutMode::Create, "kit-2", ADDRESS)), IdentifierRetired);
    assert_eq!(world.no(set_external_id(user_id("sam"), "E1042")), IdentifierRetired);
}

#[test]
fn um_28_an_undone_creation_keeps_nobody_out_and_an_undo_forges_no_hashes() {
    let mut world = two_owners();
    let creation = world.ok_row(with_address(PutMode::Create, "kit", ADDRESS));
    let removal = world.clone().ok_row(remove(user_id("kit")));
    let forged = Command::Revert { of: Revision(1), changes: removal.changes };
    assert_eq!(world.no(forged), RejectionCode::NotUndoable);

    world.ok(undo(&creation));
    assert!(world.ok(with_address(PutMode::Create, "kit-2", ADDRESS)).changed);
}

#[test]
fn um_28_only_the_directory_that_deleted_a_user_creates_them_again() {
    let mut world = two_owners();
    world.ok(create_directory("okta", "zone:North", 70));
    world.ok(create_directory("entra", "zone:North", 71));
    world.ok_as(by("okta"), hire("one", attributes("kit")));
    world.ok_as(by("okta"), provision(Provision::RemoveUser { id: id("one") }));
    world.ok(erase("one"));

    assert_eq!(world.no(with_address(PutMode::Import, "two", ADDRESS)), IdentifierRetired);
    assert_eq!(world.rejection_code("entra", hire("two", attributes("kit"))), IdentifierRetired);
    world.ok_as(by("okta"), hire("two", attributes("kit")));

    world.ok(suspend(user_id("two")));
    world.ok(erase("two"));
    assert_eq!(world.rejection_code("okta", hire("three", attributes("kit"))), IdentifierRetired);
}

#[test]
fn um_28_a_follower_gets_no_hashes() {
    for world in without_kit() {
        let copy = copy_of(&world.state, &Follower::new(id("org")));
        assert!(copy.objects().all(|object| !matches!(object, Object::Tombstone(_))));
    }
}

#[test]
fn um_28_a_retired_id_cannot_become_an_external_id() {
    for mut world in without_kit() {
        world.ok(readmit("kit"));
        world.ok(create_directory("okta", "zone:North", 70));
        assert_eq!(world.no(set_external_id(user_id("sam"), "kit")), IdRetired);

        let mut linked = attributes("eve");
        linked.external_id = Some(id("kit"));
        assert_eq!(world.rejection_code("okta", hire("eve", linked)), IdRetired);

        world.ok(remove(application_id("okta")));
        assert_eq!(world.no(set_external_id(application_id("erp"), "okta")), IdRetired);
    }
}

#[test]
fn um_28_a_stored_external_id_that_is_a_retired_id_names_nobody() {
    for mut world in without_kit() {
        world.ok(create_directory("okta", "zone:North", 70));
        world.ok_as(by("okta"), hire("eve", attributes("eve")));
        let mut link = world.acme_state().attachments.link(&user_id("eve")).cloned().unwrap();
        link.external_id = Some(id("kit"));
        let value = AttachmentValue::Link(link);
        let stored =
            Attachment { org: id("acme"), target: user_id("eve"), value, meta: Meta::default() };
        world.state.put(&stored.into());

        let copy = copy_of(&world.state, &Follower::new(id("org")));
        for org in [world.acme_state(), &*copy.orgs["acme"]] {
            assert!(org.users.contains_key("eve"));
            assert_eq!(names::users(org, "kit"), [None; 3]);
            assert_eq!(org.user_by_external_id("kit"), None);
        }
        let viewer = world.viewer("acme-ann");
        let resolver = Resolver::new(&world.state, world.acme_state(), &viewer);
        assert_eq!(resolver.meanings(NameKind::Subject, "user:kit"), [""; 0]);
        let findings = lint::all(&world.state, world.acme_state());
        assert!(findings.iter().any(|it| &*it.code == "external_id_retired"), "{findings:?}");

        let deactivation = edit(&world, "eve", |user| user.active = false);
        assert!(world.ok_as(by("okta"), deactivation).changed);
    }
}
