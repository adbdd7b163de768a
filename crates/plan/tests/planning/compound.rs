//! Compound changes and idempotency keys.

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, require_approval, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Command, Idempotency, NewKey, PutMode, UserRow};
use bailiwick_model::ids::Revision;
use bailiwick_model::limits::REQUEST_KEPT_MS;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::outcome::{Outcome, RejectionCode};
use bailiwick_plan::execute::{Known, outcome_of};

fn hire(user: &str, set: &str) -> Command {
    let create = put_users(PutMode::Create, vec![user_row(user, &["zone:North"])]);
    compound(vec![create, give(user, set, "zone:North")], vec![external(user_id(user), "x")])
}

fn keyed(key: &str, request: &str, command: Command) -> Command {
    command.with_idempotency(Idempotency::new(key.as_bytes(), request.as_bytes()))
}

#[test]
fn the_parts_make_one_revision_that_can_be_undone() {
    let mut world = two_owners();
    let before = world.state.revision;
    let row = world.ok_row(hire("new", "Care"));
    assert_eq!(
        (row.revision.0, &*row.command, row.changes.len()),
        (before.0 + 1, "user create", 2)
    );
    assert_eq!(world.acme_state().users["new"].more().sets.len(), 1);
    world.ok(undo(&row));
    assert!(!world.acme_state().users.contains_key("new"));
    assert!(!world.has_attachments());
}

#[test]
fn a_rejected_part_rejects_the_whole() {
    let mut world = two_owners();
    let before = content(&world.state);
    assert_eq!(world.no(hire("new", "Absent")), RejectionCode::SetUnknown);
    let beyond_own = world.rejection_as(by("acme-nor"), hire("new", "Desk"));
    assert_eq!(beyond_own.code, RejectionCode::DelegationExceedsOwn);
    assert_eq!(content(&world.state), before);
    world.ok_as(by("acme-nor"), hire("new", "Care"));
}

#[test]
fn parts_that_cancel_out_change_nothing() {
    let mut world = two_owners();
    let parts = vec![suspend(store_id("north-1")), resume(store_id("north-1"))];
    assert!(!world.ok(compound(parts, Vec::new())).changed);
}

#[test]
fn only_plain_changes_of_the_organisation_can_be_combined() {
    let mut world = two_owners();
    let undoable = world.ok_row(stores(&["one"]));
    let other_org = Command::EditOrg { org: id("beta"), name: id("Mine") };
    for (part, code) in [
        (other_org, RejectionCode::OrgUnknown),
        (revoke("acme-sam"), RejectionCode::WrongKind),
        (undo(&undoable), RejectionCode::WrongKind),
        (propose(stores(&["two"])), RejectionCode::WrongKind),
        (hire("new", "Care"), RejectionCode::WrongKind),
        (keyed("key", "", stores(&["two"])), RejectionCode::WrongKind),
    ] {
        assert_eq!(world.no(compound(vec![stores(&["three"]), part], Vec::new())), code);
    }
    assert_eq!(world.no(compound(Vec::new(), Vec::new())), RejectionCode::NothingNamed);
    assert_eq!(world.no(compound(vec![stores(&["one"]); 17], Vec::new())), RejectionCode::TooMany);
}

#[test]
fn a_compound_change_needs_approval_and_keeps_later_changes() {
    let mut world = two_owners();
    world.ok(require_approval(true));
    let rename = put_users(
        PutMode::Edit,
        vec![UserRow { name: Some(id("Renamed")), ..user_row("sam", &["zone:North"]) }],
    );
    let change = compound(vec![rename], vec![external(user_id("sam"), "x")]);
    assert_eq!(world.no(change.clone()), RejectionCode::ApprovalRequired);
    let proposal = world.proposed("acme-ann", change);
    world.ok(suspend(user_id("sam")));
    world.ok_as(by("acme-bob"), approve(proposal));
    let sam = &world.acme_state().users["sam"];
    assert_eq!((sam.name.as_str(), sam.active), ("Renamed", false));
    assert_eq!(world.acme_state().attachments.user_with_external_id("x"), Some(&id("sam")));
}

#[test]
fn an_approval_does_not_overwrite_a_later_attachment() {
    let mut world = two_owners();
    let identify = |text| compound(Vec::new(), vec![external(user_id("sam"), text)]);
    let proposal = world.proposed("acme-ann", identify("proposed"));
    world.ok(identify("later"));
    let rejection = world.rejection_as(by("acme-bob"), approve(proposal));
    assert_eq!(rejection.code, RejectionCode::Conflict);
}

#[test]
fn a_proposed_key_is_hidden_and_survives_the_approval() {
    let mut world = two_owners();
    let key = NewKey { id: id("erp-2"), secret: secret(70), lasts_ms: None };
    let rotate =
        Command::RotateKey { org: id("acme"), application: id("erp"), key, overlap_ms: None };
    let proposal = world.proposed("acme-ann", compound(vec![rotate, stores(&["new"])], Vec::new()));
    let shown = Mutation::from(&world.acme_state().proposals[&proposal].shown());
    let Mutation::Compound { parts, .. } = shown else { unreachable!("{shown:?}") };
    assert!(
        matches!(parts[0].command(), Some(Command::RotateKey { key, .. }) if key.secret == secret(0))
    );
    world.ok_as(by("acme-bob"), approve(proposal));
    assert_eq!(world.state.credentials["erp-2"].secret, secret(70));
    assert!(world.state.credentials["erp-key"].revoked);
}

#[test]
fn a_key_applies_a_request_once_per_credential() {
    let mut world = two_owners();
    let first = world.try_as(by("acme-ann"), keyed("key", "create", stores(&["one"])));
    assert_eq!(&*first.row.unwrap().command, "import stores");
    // A node generates new secrets and IDs for each attempt, so the commands may differ.
    let again = world.try_as(by("acme-ann"), keyed("key", "create", stores(&["two"])));
    assert_eq!((&again.outcome, again.row.is_none()), (&first.outcome, true));
    let known = outcome_of(&world.state, &by("acme-ann"), again.recorded.unwrap());
    assert_eq!(known, Known::Applied(first.outcome));

    let other = keyed("key", "other", stores(&["two"]));
    let reused = world.rejection_as(by("acme-ann"), other.clone());
    assert_eq!(reused.code_name(), "idempotency_key_reused");
    assert!(world.ok_as(by("acme-ann-2"), other).changed);
}

#[test]
fn a_key_is_free_after_a_conflict_and_after_its_outcome_expires() {
    let mut world = two_owners();
    let command = keyed("key", "suspend", suspend(store_id("north-1")));
    let mut stale = envelope(request(world.now, 9_999), operator(), world.now, command.clone());
    stale.reads = vec![(store_id("north-1"), Revision(1))];
    let conflict = world.execute(&stale).outcome;
    assert!(matches!(conflict, Outcome::Rejected(it) if it.code == RejectionCode::Conflict));
    assert!(world.ok(command).changed);

    world.now += REQUEST_KEPT_MS;
    world.ok(stores(&["evicts"]));
    assert!(world.state.keyed_requests.is_empty());
    assert!(world.ok(keyed("key", "resume", resume(store_id("north-1")))).changed);
}

#[test]
fn a_key_does_not_change_what_needs_approval() {
    let mut world = two_owners();
    world.ok(require_approval(true));
    world.ok_as(by("acme-ann"), keyed("1", "", revoke("acme-sam")));
    assert_eq!(world.no(keyed("2", "", stores(&["one"]))), RejectionCode::ApprovalRequired);
    world.ok_as(by("acme-ann"), keyed("3", "", propose(stores(&["one"]))));
    assert_eq!(world.acme_state().proposals.len(), 1);
}

#[test]
fn version_1_records_no_key() {
    let mut world = two_owners().at_version_1();
    assert_eq!(world.no(keyed("key", "", stores(&["one"]))), RejectionCode::WrongKind);
    assert!(world.state.requests.values().all(|recorded| recorded.idempotency.is_none()));
}
