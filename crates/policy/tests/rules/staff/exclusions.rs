//! Exclusions hold on every route by which someone can gain an assignment.

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::directories::{
    attributes, create_directory, group_id, hire, link, members, provision,
};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, two_owners};
use bailiwick_fixtures::reassignment::{relocate, transfer};
use bailiwick_fixtures::schedules::{rejection_of_run, schedule};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Assign, Command, Verb};
use bailiwick_policy::directory::Provision;
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::lint;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::preview::preview;
use bailiwick_policy::reassignment::Transferable;
use bailiwick_policy::temporary_places::Widening;
use serde_json::{Value, json};

use crate::conditions::apply;

/// `sid` may create vendors in the south. The group `payers` gives the set that pays them.
fn vendors(by_place: bool) -> World {
    let mut world = two_owners();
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
    assert!(rejection.code == RejectionCode::ExclusionViolated, "{rejection}");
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
        world.rejection_as(by("acme-bob"), approve(proposal)).code
            == RejectionCode::ExclusionViolated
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

/// `kim` works at `north-1`, and had these assignments before the exclusion `vendors` was set.
fn with_violator(exclusion: Value, assignments: Value) -> World {
    let mut world = vendors(false);
    world.ok(apply(&world, json!({"exclusions": {"vendors": null}})));
    world.ok(kim(&world, json!({"name": "Kim", "type": "standard", "places": ["store:north-1"]})));
    world.ok(kim(&world, assignments));
    world.ok(apply(&world, json!({"exclusions": {"vendors": exclusion}})));
    world
}

fn kim(world: &World, fields: Value) -> Command {
    apply(world, json!({"users": {"kim": fields}}))
}

fn both_sets(buy_at: &[&str], pay_at: &[&str]) -> Value {
    json!({"permission-sets": [{"id": "buy", "at": buy_at}, {"id": "pay", "at": pay_at}]})
}

fn of_sets(by_place: bool) -> Value {
    json!({"permission-sets": ["buy", "pay"], "overlapping-places-only": by_place})
}

fn with_member_of_both_groups() -> World {
    let groups = json!({"groups": [{"id": "buyers"}, {"id": "payers"}]});
    with_violator(json!({"user-groups": ["buyers", "payers"]}), groups)
}

#[track_caller]
fn assert_extends(world: &World, command: Command) {
    let rejection = world.clone().rejection(command);
    assert!(rejection.code == RejectionCode::ExclusionViolated, "{rejection}");
    assert!(rejection.message.contains("extends an existing violation"), "{rejection}");
}

#[track_caller]
fn assert_warns(warnings: &[std::sync::Arc<str>], parts: &[&str]) {
    let found = warnings.iter().any(|warning| parts.iter().all(|part| warning.contains(part)));
    assert!(found, "no warning has {parts:?}: {warnings:?}");
}

#[test]
fn a_file_that_creates_an_exclusion_may_hold_violations_of_it() {
    let mut world = vendors(false);
    let mut lou = both_sets(&["org"], &["org"]);
    lou["name"] = json!("Lou");
    lou["type"] = json!("standard");
    lou["places"] = json!(["org"]);

    let renames = json!({"vendors": null, "duties": of_sets(false)});
    let file = apply(&world, json!({"exclusions": renames, "users": {"lou": lou}}));
    assert_violates(&mut world, file);

    world.ok(apply(&world, json!({"exclusions": {"vendors": null}})));
    let file = json!({"exclusions": {"duties": of_sets(false)}, "users": {"lou": lou}});
    let warnings = world.ok(apply(&world, file)).warnings;
    assert_warns(&warnings, &["`duties` is already violated", "user:lou"]);
}

#[test]
fn a_violator_gets_no_own_place_at_which_a_member_would_apply() {
    let more_places = json!({"places": ["store:north-1", "store:south-1"]});
    let everywhere = with_violator(of_sets(false), both_sets(&["org"], &["org"]));
    for world in [everywhere, with_member_of_both_groups()] {
        assert_extends(&world, kim(&world, more_places.clone()));
        assert_extends(&world, relocate("kim", "store:north-1", "store:north-2"));
        assert_extends(&world, kim(&world, json!({"type": "owner"})));
    }

    let local = both_sets(&["store:north-1"], &["store:north-1"]);
    let mut world = with_violator(of_sets(false), local);
    world.ok(kim(&world, more_places));
}

#[test]
fn a_violator_gets_no_temporary_place_even_if_it_starts_later() {
    let world = with_member_of_both_groups();
    let bounds = Bounds { not_before: Some(Tick(START * 2)), not_after: Some(Tick(START * 3)) };
    let desk = Assign { places: places(&["store:south-1"]), bounds, ..Assign::new("Desk") };
    let request = Widening::Sets { user: id("kim"), sets: vec![desk] };
    assert_extends(&world, Mutation::Widen { org: id("acme"), request }.into_command());
}

#[test]
fn a_group_grants_nothing_at_further_places_of_a_violator() {
    let mut world = vendors(false);
    let pay_at = |at: &str| json!({"payers": {"permission-sets": [{"id": "pay", "at": [at]}]}});
    world.ok(apply(
        &world,
        json!({"exclusions": {"vendors": null}, "user-groups": pay_at("zone:North")}),
    ));
    world.ok(sid(&world, json!({"groups": [{"id": "buyers"}, {"id": "payers"}]})));
    let exclusion = json!({"user-groups": ["buyers", "payers"]});
    world.ok(apply(&world, json!({"exclusions": {"vendors": exclusion}})));

    let control_at = |at: &str| json!({"payers": {"controls": [{"id": "stock", "at": [at]}]}});
    assert_extends(&world, apply(&world, json!({"user-groups": pay_at("org")})));
    assert_extends(&world, apply(&world, json!({"user-groups": control_at("zone:South")})));
    world.ok(apply(&world, json!({"user-groups": control_at("store:north-1")})));
}

#[test]
fn no_place_moves_into_a_violation_but_a_store_can_open_there() {
    for by_place in [false, true] {
        let mut assignments = both_sets(&["zone:North"], &["org"]);
        assignments["places"] = json!(["org"]);
        let mut world = with_violator(of_sets(by_place), assignments);

        assert_extends(&world, apply(&world, json!({"stores": {"south-1": {"zone": "North"}}})));
        assert_extends(&world, apply(&world, json!({"zones": {"South": {"parent": "North"}}})));
        world.ok(apply(
            &world,
            json!({"stores": {
                "north-1": {"zone": "North-a"},
                "north-2": {"zone": "South"},
                "north-3": {"name": "North 3", "zone": "North"},
            }}),
        ));
    }
}

#[test]
fn a_violation_can_shrink_in_every_way() {
    let until = "2030-01-01T00:00:00Z";
    let with_pay = |pay: &[Value]| {
        let buy = json!({"id": "buy", "at": ["zone:North"]});
        json!({"places": ["org"], "permission-sets": ([&[buy], pay].concat())})
    };
    let limited = json!({"id": "pay", "at": ["store:north-1"], "until": until});
    let unlimited = json!({"id": "pay", "at": ["store:north-2", "store:south-1"]});
    let stores = ["store:north-1", "store:north-2", "store:south-1"];
    let merged = json!({"id": "pay", "at": stores, "until": until});

    for by_place in [false, true] {
        let world =
            with_violator(of_sets(by_place), with_pay(&[limited.clone(), unlimited.clone()]));
        for revocation in [
            kim(&world, with_pay(std::slice::from_ref(&merged))),
            kim(&world, with_pay(std::slice::from_ref(&limited))),
            kim(&world, json!({"places": ["zone:North"]})),
            suspend(user_id("kim")),
            forced(ObjectId::Store(id("acme"), id("north-2"))),
        ] {
            assert!(world.clone().ok(revocation).changed);
        }
    }
}

#[test]
fn a_group_that_a_directory_deletes_loses_its_members_although_an_exclusion_names_it() {
    let mut world = vendors(false);
    let exclusion = json!({"user-groups": ["buyers", "payers"]});
    world.ok(apply(&world, json!({"exclusions": {"teams": exclusion}})));
    world.ok(create_directory("hr", "org", 90));
    world.ok(link("hr", group_id("payers")));
    world.ok_as(by("hr"), hire("lou", attributes("Lou")));
    world.ok_as(by("hr"), members("payers", &["lou"], &[]));

    world.ok_as(by("hr"), provision(Provision::RemoveGroup { id: id("payers") }));

    let org = world.acme_state();
    assert!(org.users["lou"].more().groups.is_empty());
    assert!(org.attachments.link(&group_id("payers")).is_none());
    assert!(org.user_groups.contains_key("payers") && org.exclusions().len() == 2);
}

#[test]
fn a_member_that_the_platform_has_dropped_blocks_no_other_removal() {
    let mut world = vendors(false);
    let exclusion = json!({"permission-sets": ["buy", world.state.platform.sets[0].id]});
    world.ok(apply(&world, json!({"exclusions": {"standard": exclusion}})));
    std::sync::Arc::make_mut(&mut world.state.platform).sets.remove(0);

    assert!(world.ok(forced(set_id("care"))).changed);
}

#[test]
fn an_owners_forced_removal_takes_a_member_out_of_its_exclusions() {
    let mut world = vendors(false);
    let wider = json!({"permission-sets": ["buy", "pay"], "user-groups": ["keepers"]});
    world.ok(apply(&world, json!({"exclusions": {"wider": wider}})));
    let before = world.acme_state().exclusions().clone();

    let warnings = world.clone().ok_as(by("acme-ann"), forced(set_id("buy"))).warnings;
    assert_warns(&warnings, &["`vendors`", "removed too"]);
    assert_warns(&warnings, &["removed from exclusion `wider`"]);

    let removal = world.ok_row(forced(set_id("buy")));
    let org = world.acme_state();
    assert!(org.users["sid"].more().sets.is_empty());
    assert_eq!(org.exclusions().len(), 1);
    assert_eq!(
        org.exclusions()["wider"].members(&id("acme")),
        [set_id("pay"), group_id("keepers")]
    );

    world.ok(undo(&removal));
    assert_eq!(*world.acme_state().exclusions(), before);
}

#[test]
fn nobody_else_weakens_an_exclusion_by_removing_a_member() {
    let mut world = vendors(false);
    world.ok(create_set("Groups", &[("Administration/User groups", "VD")]));
    world.ok(give("adm", "Groups", "org"));
    let exclusion = json!({"user-groups": ["nobody", "payers"]});
    world.ok(apply(&world, json!({"exclusions": {"teams": exclusion}})));

    let rejection = world.rejection_as(by("acme-adm"), forced(group_id("nobody")));
    assert!(rejection.code == RejectionCode::ExclusionInvalid, "{rejection}");
    assert!(rejection.message.contains("take it away from its holders"), "{rejection}");
}

#[test]
fn a_transfer_names_the_exclusions_that_its_holders_leave() {
    let mut world = vendors(false);
    world.ok(create_set("Browse", CARE));
    let warnings = world.ok(transfer(Transferable::PermissionSet, "Buy", "Browse", &[])).warnings;
    assert_warns(&warnings, &["`vendors`", "add `permission-set:browse`"]);

    let back = world.ok(transfer(Transferable::PermissionSet, "Browse", "Buy", &[])).warnings;
    assert!(back.iter().all(|warning| !warning.contains("exclusion")), "{back:?}");
}

fn bypassers(world: &World) -> Vec<String> {
    let findings = lint::all(&world.state, world.acme_state()).into_iter();
    findings.filter(|it| &*it.code == "exclusion_bypassed").map(|it| it.place).collect()
}

/// Asserts whether both the preview of a change and the lint after it point out `sid`.
#[track_caller]
fn assert_bypass(world: &World, command: Command, expected: bool) {
    assert_eq!(bypassers(world), [""; 0]);
    let commands = std::slice::from_ref(&command);
    let warnings = preview(&world.state, &operator(), commands, Tick(world.now), false).warnings;
    let is_warned = warnings.iter().any(|it| it.starts_with("`user:sid` will have the rights"));
    assert_eq!(is_warned, expected, "{warnings:?}");

    let mut world = world.clone();
    world.ok(command);
    assert_eq!(bypassers(&world) == ["user:sid"], expected);
}

#[test]
fn every_route_to_the_rights_of_both_sides_is_pointed_out() {
    let mut world = vendors(false);
    world.ok(clone_set("Copy", "Pay"));
    world.ok(give("sid", "Care", "org"));
    world.ok(apply(
        &world,
        json!({"users": {"sam": {"permission-sets": []}, "nor": {"permission-sets": []}}}),
    ));
    join(&mut world, "sid", "nobody");
    let copy = json!({"permission-sets": [{"id": "copy", "at": ["org"]}]});

    for route in [
        give("sid", "Copy", "zone:North"),
        edit_set("Care", &[("Purchasing/Vendors", "A")]),
        edit_set("Buy", &[("Purchasing/Vendors", "CA")]),
        apply(&world, json!({"user-groups": {"nobody": copy}})),
        transfer(Transferable::PermissionSet, "Care", "Copy", &[]),
    ] {
        assert_bypass(&world, route, true);
    }
    assert_bypass(&world, give("sid", "Desk", "org"), false);
    assert_bypass(&world, give("sam", "Copy", "zone:North"), false);
}

#[test]
fn a_transfer_to_a_clone_does_not_hide_a_violation() {
    let mut world = vendors(true);
    world.ok(give("sid", "Pay", "zone:North"));
    world.ok(apply(&world, json!({"exclusions": {"vendors": of_sets(false)}})));
    world.ok(clone_set("Copy", "Pay"));
    assert_bypass(&world, transfer(Transferable::PermissionSet, "Pay", "Copy", &[]), true);
}

#[test]
fn equivalent_rights_at_another_time_or_place_are_no_bypass() {
    let mut world = vendors(true);
    world.ok(clone_set("Copy", "Pay"));
    let handover = |copy_from: &str| {
        json!({"permission-sets": [
            {"id": "buy", "at": ["org"], "until": "2030-01-01T00:00:00Z"},
            {"id": "copy", "at": ["org"], "from": copy_from},
        ]})
    };
    assert_bypass(&world, sid(&world, handover("2030-01-01T00:00:00Z")), false);
    assert_bypass(&world, sid(&world, handover("2029-01-01T00:00:00Z")), true);
    assert_bypass(&world, give("sid", "Copy", "store:north-1"), false);

    world.ok(give("sid", "Copy", "store:north-1"));
    assert_bypass(&world, apply(&world, json!({"stores": {"north-1": {"zone": "South"}}})), true);
}

#[test]
fn an_access_control_can_bypass_an_exclusion_of_groups() {
    let mut world = vendors(false);
    let exclusion = json!({"user-groups": ["pickers", "keepers"]});
    world.ok(apply(&world, json!({"exclusions": {"teams": exclusion}})));
    join(&mut world, "sid", "keepers");

    let scopes = json!({"scopes": ["acme.stock", "order.order_manage"]});
    assert_bypass(&world, apply(&world, json!({"access-controls": {"stock": scopes}})), true);
}
