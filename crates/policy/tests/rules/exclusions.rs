//! Exclusions hold on every route by which someone can gain an assignment.

use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::lint;
use bailiwick_policy::outcome::NewerCode;
use serde_json::{Value, json};

use crate::attachments::compound;
use crate::conditions::apply;
use crate::directories::{attributes, create_directory, group_id, hire, link, members};
use crate::maker::{approve, two_owners};
use crate::people::*;
use crate::schedules::{rejection_of_run, schedule};
use crate::world::*;

/// `sid` may create vendors in the south. The group `payers` gives the set that pays them.
fn vendors(by_place: bool) -> World {
    let mut world = two_owners();
    world.state.cluster_version = NEWEST;
    let set = |name, actions| json!({"name": name, "grants": {"Purchasing/Vendors": actions}});
    let group = |name, set| json!({"name": name, "permission-sets": [{"id": set, "at": ["org"]}]});
    world.ok(apply(&world, json!({
        "modules": {"Purchasing/Vendors": "CA"},
        "permission-sets": {"buy": set("Buy", "C"), "pay": set("Pay", "A")},
        "user-groups": {"buyers": group("Buyers", "buy"), "payers": group("Payers", "pay")},
        "exclusions": {"vendors": {"permission-sets": ["buy", "pay"], "overlapping-places-only": by_place}},
        "users": {"sid": {"places": ["org"], "permission-sets": [{"id": "buy", "at": ["zone:South"]}]}},
    })));
    world
}

fn sid(world: &World, fields: Value) -> Command {
    apply(world, json!({"users": {"sid": fields}}))
}

fn take_buy() -> Command {
    assign("sid", Verb::Remove, &[("Buy", &[])])
}

#[track_caller]
fn assert_violates(world: &mut World, command: Command) {
    let rejection = world.rejection(command);
    assert!(rejection.code == NewerCode::ExclusionViolated, "{rejection}");
}

#[test]
fn a_second_member_is_refused_unless_the_first_ends_before_it() {
    let mut world = vendors(false);
    assert_violates(&mut world, give("sid", "Pay", "zone:North"));
    let joins = sid(&world, json!({"groups": [{"id": "payers", "from": "2030-01-01T00:00:00Z"}]}));
    assert_violates(&mut world, joins);
    world.ok(sid(
        &world,
        json!({
            "permission-sets": [{"id": "buy", "at": ["org"], "until": "2030-01-01T00:00:00Z"}],
            "groups": [{"id": "payers", "from": "2030-01-01T00:00:00Z"}],
        }),
    ));
    let both = json!([{"id": "buy", "at": ["org"]}, {"id": "pay", "at": ["org"]}]);
    let widens_group = apply(&world, json!({"user-groups": {"payers": {"permission-sets": both}}}));
    assert_violates(&mut world, widens_group);
}

#[test]
fn one_change_can_swap_two_members() {
    let mut world = vendors(false);
    world.ok(compound(vec![give("sid", "Pay", "org"), take_buy()], Vec::new()));
    assert_violates(
        &mut world,
        compound(vec![give("sam", "Buy", "org"), give("sid", "Buy", "org")], Vec::new()),
    );
}

#[test]
fn an_undo_an_approval_and_a_schedule_are_checked_when_they_apply() {
    let mut world = vendors(false);
    let taken = world.ok_row(take_buy());
    let proposal = world.proposed("acme-ann", give("sid", "Buy", "org"));
    let scheduled = schedule(&mut world, "acme-ann", give("sid", "Buy", "org"));
    let mut undoing = world.clone();
    join(&mut world, "sid", "payers");
    assert!(
        world.rejection_as(by("acme-bob"), approve(proposal)).code == NewerCode::ExclusionViolated
    );
    assert!(rejection_of_run(&mut world, scheduled).contains("exclusion"));

    undoing.ok(undo(&taken));
    let emptied = undoing
        .ok_row(apply(&undoing, json!({"user-groups": {"payers": {"permission-sets": []}}})));
    join(&mut undoing, "sid", "payers");
    assert_violates(&mut undoing, undo(&emptied));
}

#[test]
fn separate_places_are_allowed_until_a_store_moves() {
    let mut world = vendors(true);
    assert_violates(&mut world, give("sid", "Pay", "store:south-1"));
    world.ok(give("sid", "Pay", "store:north-1"));
    let moves = apply(&world, json!({"stores": {"north-1": {"zone": "South"}}}));
    assert_violates(&mut world, moves);
}

#[test]
fn an_existing_violation_is_reported_and_cannot_grow() {
    let mut world = vendors(true);
    world.ok(give("sid", "Pay", "store:north-1"));
    let stricter =
        apply(&world, json!({"exclusions": {"vendors": {"permission-sets": ["buy", "pay"]}}}));
    let warnings = world.ok(stricter).warnings;
    assert!(
        warnings.iter().any(|it| it.contains("already violated by") && it.contains("sid")),
        "{warnings:?}"
    );
    let findings = lint::all(&world.state, world.acme_state());
    assert!(findings.iter().any(|it| &*it.place == "user:sid" && it.text.contains("`vendors`")));
    world.ok(give("sid", "Desk", "org"));
    assert_violates(&mut world, give("sid", "Pay", "org"));
    assert!(world.no(forced(set_id("pay"))) == NewerCode::ExclusionInvalid);
}

#[test]
fn a_directory_adds_all_members_but_the_conflicting_one() {
    let mut world = vendors(false);
    world.ok(create_directory("hr", "org", 90));
    for name in ["buyers", "payers"] {
        world.ok(link("hr", group_id(name)));
    }
    for command in [
        hire("kim", attributes("Kim")),
        hire("lou", attributes("Lou")),
        members("buyers", &["kim"], &[]),
        members("payers", &["kim", "lou"], &[]),
    ] {
        world.ok_as(by("hr"), command);
    }
    assert_eq!(
        Vec::from_iter(world.acme_state().group_users["payers"].iter().map(|it| it.as_str())),
        ["lou"]
    );
}
