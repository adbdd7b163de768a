//! What the people who decide on a proposal are told, and who those people are.

use bailiwick_fixtures::group_sets;
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, decline, require_approval, two_owners};
use bailiwick_fixtures::reassignment::relocate;
use bailiwick_fixtures::schedules::{HOUR, cancel, close, schedule};
use bailiwick_fixtures::temporary_places::hours;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Assign, Command, Field, PutMode, StoreRow, UserRow, Verb};
use bailiwick_model::ids::{RequestId, Tick};
use bailiwick_model::object::UserType;
use bailiwick_model::outcome::RejectionCode;
use bailiwick_report::overview::{Notice, NoticeKind, notices};
use bailiwick_report::preview::{Preview, preview};

fn previewed(world: &World, actor: &str, command: Command) -> Preview {
    preview(&world.state, &by(actor), &[command], Tick(world.now + 1_000), true)
}

fn only_proposal(world: &World) -> RequestId {
    assert_eq!(world.acme_state().proposals.len(), 1);
    *world.acme_state().proposals.keys().next().expect("a proposal")
}

/// Gives everyone an email address, and adds an admin who holds `Desk` but has no credential.
fn with_addresses() -> World {
    let mut world = two_owners();
    world.ok(put_users(PutMode::Create, vec![typed(UserType::Admin, user_row("dee", &["org"]))]));
    world.ok(give("dee", "Desk", "org"));
    for user in ["ann", "dee", "nor", "sam"] {
        let email = Field::To(format!("{user}@acme.example").into());
        world.ok(put_users(PutMode::Edit, vec![UserRow { email, ..UserRow::new(id(user)) }]));
    }
    world
}

fn notices_of(world: &World, kind: NoticeKind) -> Vec<(String, Notice)> {
    let viewer = world.viewer("acme-ann");
    let horizon = Tick(world.now + 24 * HOUR);
    let all = notices(&world.state, &viewer, Some(&id("acme")), Tick(world.now), horizon);
    let of_kind = all.into_iter().filter(|notice| notice.kind == kind);
    of_kind.map(|it| (it.recipient.as_ref().expect("a recipient").user.to_string(), it)).collect()
}

fn asked(world: &World) -> Vec<String> {
    notices_of(world, NoticeKind::Proposal).into_iter().map(|(user, _)| user).collect()
}

#[test]
fn both_approvers_of_a_request_see_its_effect() {
    let mut world = two_owners();
    world.ok(require_approval(true));
    let request = world.proposed("acme-sam", relocate("sam", "zone:North", "zone:South"));

    let first = previewed(&world, "acme-ann", approve(request));
    let warnings = world.ok_as(by("acme-ann"), approve(request)).warnings;
    assert!(warnings.iter().all(|warning| !warning.contains("voids")), "{warnings:?}");
    let second = previewed(&world, "acme-bob", approve(only_proposal(&world)));

    assert!(!first.impact.is_none());
    assert_eq!(first.impact, second.impact);
    assert!(first.changes.iter().any(|change| change.id() == Some(user_id("sam"))));
}

#[test]
fn the_approver_of_a_cancellation_is_told_what_will_not_happen() {
    let mut world = two_owners();
    let scheduled = schedule(&mut world, "acme-ann", close("north-1"));
    let proposal = world.proposed("acme-ann", cancel(scheduled));

    let warnings = previewed(&world, "acme-bob", approve(proposal)).warnings;
    assert!(warnings.iter().any(|it| it.ends_with("to suspend store north-1")), "{warnings:?}");
}

#[test]
fn a_request_outlasts_an_edit_of_its_object() {
    let mut world = two_owners();
    let request = world.proposed("acme-sam", relocate("sam", "zone:North", "zone:South"));
    world.ok(group_sets::enter("sam"));

    world.ok_as(by("acme-ann"), approve(request));
    assert_eq!(world.acme_state().users["sam"].more().places, places(&["zone:South"]));
}

#[test]
fn only_users_who_could_grant_a_request_are_notified_and_may_decline_it() {
    let mut world = with_addresses();
    let request = world.proposed("acme-sam", give("sam", "Care", "store:north-1"));
    assert_eq!(asked(&world), ["ann", "nor"]);

    assert!(previewed(&world, "acme-nor", decline(request)).rejected.is_none());
    let (_, refusal) = previewed(&world, "acme-adm", decline(request)).rejected.expect("a refusal");
    assert_eq!(refusal.code, RejectionCode::DelegationExceedsOwn);
}

#[test]
fn a_request_that_nobody_can_grant_is_left_to_the_owners() {
    let mut world = with_addresses();
    let request = world.proposed("acme-sam", give("sam", "Nothing", "store:north-1"));
    assert_eq!(asked(&world), ["ann"]);

    assert!(previewed(&world, "acme-ann", decline(request)).rejected.is_none());
    let (_, refusal) = previewed(&world, "acme-nor", decline(request)).rejected.expect("a refusal");
    assert!(refusal.message.starts_with("only an owner"), "{refusal}");
}

#[test]
fn an_admin_who_could_approve_is_notified_even_without_a_credential() {
    let mut world = with_addresses();
    world.proposed("acme-ann", give("sam", "Desk", "concept:Outlet"));
    assert_eq!(asked(&world), ["dee"]);
}

#[test]
fn an_expiry_names_only_the_places_that_its_recipient_knows() {
    let mut world = with_addresses();
    let row = StoreRow { name: Some(id("Quay")), ..store_row("south-1") };
    world.ok(put_stores(PutMode::Edit, vec![row]));
    world.ok(put_users(PutMode::Edit, vec![user_row("sam", &["org"])]));
    let sets = vec![Assign { bounds: hours(0, 9), ..group_sets::at("Care", &["store:south-1"]) }];
    let permissions = Vec::new();
    world.ok(Command::AssignSets {
        org: id("acme"),
        user: id("sam"),
        verb: Verb::Add,
        sets,
        permissions,
    });
    world.ok(put_users(PutMode::Edit, vec![user_row("sam", &["zone:North"])]));

    let all = notices_of(&world, NoticeKind::AccessExpiring);
    let lines = all.iter().map(|(user, notice)| format!("{user}: {}", notice.details.concat()));
    assert_eq!(
        Vec::from_iter(lines),
        [
            "dee: Expires: Care at Quay",
            "nor: Expires: Care at store:south-1",
            "sam: Expires: Care at store:south-1",
        ]
    );
}
