//! Labels of stores: who changes and sees them, and what carries them.

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::labels::{label, labelled};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, PutMode, UserRow};
use bailiwick_policy::document::Document;
use bailiwick_policy::limits::LABELS_MAX;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::report::history::audit_part;

fn labels_of(world: &World, store: &str) -> String {
    let labels = world.acme_state().attachments.labels(&id(store));
    labels.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ")
}

#[test]
fn an_edit_changes_only_the_labels_that_it_names() {
    let mut world = two_owners();
    world.ok(labelled("north-1", &["zip=02134", "state=MA"]));
    let edit = world.ok_row(labelled("north-1", &["state=", "owner=Ace"]));
    assert_eq!(labels_of(&world, "north-1"), "owner=Ace zip=02134");
    assert!(!world.ok(labelled("north-1", &["state="])).changed);
    world.ok(undo(&edit));
    assert_eq!(labels_of(&world, "north-1"), "state=MA zip=02134");
    world.ok(labelled("north-1", &["state=", "zip="]));
    assert!(!world.has_attachments());
}

#[test]
fn removing_a_store_removes_its_labels_and_an_undo_restores_them() {
    let mut world = two_owners();
    world.ok(labelled("north-1", &["zip=02134"]));
    let removal = world.ok_row(forced(store_id("north-1")));
    assert_eq!(labels_of(&world, "north-1"), "");
    world.ok(undo(&removal));
    assert_eq!(labels_of(&world, "north-1"), "zip=02134");
}

#[test]
fn labels_need_the_right_to_edit_their_store_by_any_route() {
    let mut world = two_owners();
    let own = world.ok_row(labelled("north-1", &["a=1"]));
    let foreign = world.ok_row(labelled("south-1", &["a=1"]));
    for (actor, command, code) in [
        ("acme-nor", labelled("north-1", &["a=2"]), RejectionCode::Forbidden),
        ("acme-nor", undo(&own), RejectionCode::Forbidden),
        ("acme-sam", labelled("south-1", &["a=1"]), RejectionCode::StoreUnknown),
        ("acme-sam", undo(&foreign), RejectionCode::StoreUnknown),
    ] {
        assert_eq!(world.rejection_as(by(actor), command).code, code, "{actor}");
    }
    world.ok_as(by("acme-sam"), undo(&own));
    world.ok_as(by("acme-sam"), labelled("north-1", &["b=2"]));
    assert_eq!(labels_of(&world, "north-1"), "b=2");
}

#[test]
fn a_zone_admin_sees_the_label_changes_of_their_own_stores_only() {
    let mut world = two_owners();
    let both = vec![label("north-1", &["a=1"]), label("south-1", &["a=1"])];
    let row = world.ok_row(compound(Vec::new(), both));
    let part = audit_part(&world.viewer("acme-nor"), &world.state, row).expect("a part");
    let targets: Vec<_> = part.changes.iter().map(|it| it.attachment_key().unwrap().1).collect();
    assert_eq!(targets, [store_id("north-1")]);
}

#[test]
fn an_approval_keeps_the_labels_that_changed_meanwhile() {
    let mut world = two_owners();
    world.ok(labelled("north-1", &["a=1", "b=1"]));
    let proposal = world.proposed("acme-ann", labelled("north-1", &["a=2", "b=1"]));
    world.ok(labelled("north-1", &["b=3", "c=3"]));
    world.ok_as(by("acme-bob"), approve(proposal));
    assert_eq!(labels_of(&world, "north-1"), "a=2 b=3 c=3");
}

#[test]
fn the_number_and_the_size_of_labels_are_limited() {
    let mut world = two_owners();
    let edit = |count: usize, value: &str| {
        let edits: Vec<String> = (0..count).map(|n| format!("k{n}={value}")).collect();
        labelled("north-1", &Vec::from_iter(edits.iter().map(String::as_str)))
    };
    assert_eq!(world.no(edit(LABELS_MAX + 1, "x")), RejectionCode::TooMany);
    assert_eq!(world.no(edit(17, &"x".repeat(255))), RejectionCode::TooMany);
    world.ok(edit(LABELS_MAX, "x"));
}

#[test]
fn a_policy_file_replaces_the_labels_that_it_has_and_keeps_the_others() {
    let mut world = two_owners();
    for store in ["north-1", "north-2", "south-1"] {
        world.ok(labelled(store, &["old=1"]));
    }
    let file = r#"{"stores": {"north-1": {"labels": {"zip": "02134"}}, "north-2": {"name": "Two"},
        "south-1": {"labels": null}, "new": {"name": "New", "labels": {"a": "b"}}}}"#;
    let org = world.acme_state();
    let document = Document::from_file(serde_json::from_str(file).unwrap(), org, false).unwrap();
    let changes = document.changes(&world.state, org, false).unwrap();
    world.ok(Command::Apply { org: id("acme"), changes });
    let labels = ["north-1", "north-2", "south-1", "new"].map(|store| labels_of(&world, store));
    assert_eq!(labels, ["zip=02134", "old=1", "", "a=b"]);
    let org = world.acme_state();
    let unchanged = Document::from_org(org).changes(&world.state, org, true).unwrap();
    assert!(unchanged.iter().all(|change| change.attachment_key().is_none()));
}

#[test]
fn an_erasure_redacts_labels_that_name_the_user() {
    let mut world = two_owners();
    let row = UserRow { name: Some(id("Jane Zebedee")), ..user_row("jzeb", &["org"]) };
    world.ok(put_users(PutMode::Create, vec![row]));
    world.ok(labelled("north-1", &["manager=Jane Zebedee", "zip=02134"]));
    world.proposed("acme-ann", labelled("north-2", &["manager=Jane Zebedee"]));
    world.ok(suspend(user_id("jzeb")));
    world.try_as(
        by("acme-ann"),
        Mutation::EraseUser { org: id("acme"), id: id("jzeb") }.into_command(),
    );
    assert_eq!(labels_of(&world, "north-1"), "manager=[erased] zip=02134");
    assert!(!format!("{:?}", world.state).contains("Zebedee"));
}
