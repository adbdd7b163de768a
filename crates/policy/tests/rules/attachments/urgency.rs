//! Which changes are still accepted on a nearly full disk.

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, propose, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::follower;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::mutation::Urgency::{Growth, Ordinary, Urgent};
use bailiwick_policy::mutation::{Mutation, Urgency};
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind, AttachmentValue};
use serde_json::{Value as Json, json};

use crate::conditions::apply;
use crate::followers::gateway;

fn urgency(world: &World, command: &Command) -> Urgency {
    world.state.urgency(&Mutation::from(command))
}

fn edit(edit: AttachmentEdit) -> Command {
    compound(Vec::new(), vec![edit])
}

/// A table with one row for each list of tests.
fn table(rows: &[&[&str]]) -> Json {
    let row = |tests| json!({"action": "grant", "require": tests, "scopes": ["acme.stock"]});
    json!({"properties": {"resource.cost": "number"}, "rows": Vec::from_iter(rows.iter().map(row))})
}

fn set_table(rows: &[&[&str]]) -> Command {
    let value = AttachmentValue::ActionTable(serde_json::from_value(table(rows)).expect("a table"));
    edit(AttachmentEdit::Set { target: ObjectId::Entity(id("acme"), id("wish")), value })
}

#[test]
fn a_table_edit_is_urgent_by_any_route_unless_the_table_grows() {
    let mut world = two_owners();
    assert_eq!(urgency(&world, &set_table(&[&["resource.cost >= 90"]])), Growth);
    world.ok(set_table(&[&["resource.cost >= 90"]]));
    let raised = world.ok_row(set_table(&[&["resource.cost >= 80"]]));

    let lower: &[&[&str]] = &[&["resource.cost <= 99.95", "resource.cost > 0"]];
    let file = apply(&world, json!({"action-tables": {"wish": table(lower)}}));
    for command in [set_table(lower), propose(set_table(lower)), file, undo(&raised)] {
        assert_eq!(urgency(&world, &command), Urgent, "{command:?}");
    }
    let proposal = world.proposed("acme-ann", set_table(lower));
    assert_eq!(urgency(&world, &approve(proposal)), Urgent);

    let larger = set_table(&[&["resource.cost >= 80"], &["resource.cost > 500"]]);
    assert_eq!(urgency(&world, &larger), Growth);
}

#[test]
fn narrowing_a_follower_is_urgent() {
    let mut world = two_owners();
    world.ok(gateway("central", 98, Some("org")));
    let mut shop = Follower::new(id("zone:North"));
    shop.enforcement_points.insert(id("central"));
    let create = follower::create(&id("acme"), [(id("shop"), secret(99), shop.clone())]);
    let create = create.into_command();
    assert_eq!(urgency(&world, &create), Growth);
    world.ok(create);

    type Edit = fn(&mut Follower);
    let edits: [(Edit, Urgency); 5] = [
        (|it| it.enforcement_points.clear(), Urgent),
        (|it| it.place = id("store:north-1"), Urgent),
        (|it| it.offline_seconds = 60, Urgent),
        (|it| it.place = id("org"), Ordinary),
        (|it| it.org_wide_users = true, Ordinary),
    ];
    for (change, expected) in edits {
        let mut edited = shop.clone();
        change(&mut edited);
        assert_eq!(
            urgency(&world, &edit(edited.clone().into_edit(id("shop")))),
            expected,
            "{edited:?}"
        );
    }
}

#[test]
fn a_compound_change_is_as_urgent_as_its_least_urgent_part() {
    let world = two_owners();
    let (target, kind) = (ObjectId::Credential(id("acme-gate")), AttachmentKind::SearchRight);
    let clear = AttachmentEdit::Clear { target, kind };
    for (part, edit, expected) in [
        (suspend(user_id("sam")), clear.clone(), Urgent),
        (resume(user_id("sam")), clear.clone(), Ordinary),
        (stores(&["new"]), clear, Growth),
        (suspend(user_id("sam")), external(user_id("sam"), "e-1"), Growth),
    ] {
        assert_eq!(urgency(&world, &compound(vec![part], vec![edit])), expected);
    }
}

#[test]
fn taking_rights_out_of_a_bundle_is_urgent() {
    let world = two_owners();
    let profile = |actions| edit_set("Care", &[("Member Care/Customer Profile", actions)]);
    assert_eq!(urgency(&world, &profile("V")), Urgent);
    assert_eq!(urgency(&world, &profile("VC")), Ordinary);

    let control = |verb| Command::EditControl {
        org: id("acme"),
        control: "stock".into(),
        name: None,
        description: None,
        verb,
        scopes: vec![id("acme.stock")],
        audience: None,
    };
    assert_eq!(urgency(&world, &control(Verb::Remove)), Urgent);
    assert_eq!(urgency(&world, &control(Verb::Add)), Ordinary);
}
