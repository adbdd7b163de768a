//! Only owners change rules, opening hours and `may-assign`, or how they apply to a store.

use bailiwick_decide::authority::visibility::{reduced, visible};
use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::{forced, zone_id};
use bailiwick_fixtures::proposals::propose;
use bailiwick_fixtures::schedules;
use bailiwick_fixtures::world::*;
use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::command::{PutMode, Verb};
use bailiwick_model::hours::Hours;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentValue, Delta};
use bailiwick_model::outcome::Outcome;
use bailiwick_model::outcome::RejectionCode::{DelegationExceedsOwn, Forbidden, OwnerOnly};

use super::{
    DEAL, NICE, YORK, accept, as_undo, attach, credential_for, refunds, refusal, till_rule,
    undo_with, world,
};

const ALL_DAY: &[&str] = &["Mon-Sun 08:00-20:00"];

#[test]
fn um_4_only_owners_write_rules_hours_and_may_assign() {
    let mut world = world();
    world.ok(weekly_hours(YORK, ALL_DAY));
    world.ok(staff_group("Packers"));
    let packers = AttachmentValue::MayAssign([id("packers")].into());

    for command in [
        rule("own", "managers", "refund/issue", &[]),
        rule_at("till", &[YORK]),
        remove_rule("till"),
        weekly_hours(DEAL, ALL_DAY),
        remove_hours(YORK, None),
        may_assign("managers", Verb::Add, &["packers"]),
        may_assign("managers", Verb::Remove, &["cashiers"]),
        attach(staff_group_id("managers"), packers),
    ] {
        let changes = world.clone().ok_row(command.clone()).changes;

        // A proposal of a rule or of hours is a request, which changes nothing yet.
        let proposed = world.clone().try_as(by("acme-nor"), propose(command.clone())).outcome;
        if let Outcome::Committed { warnings, .. } = proposed {
            assert!(warnings.iter().any(|it| it.contains("is a request")), "{command:?}");
        }

        for route in [
            Mutation::Apply { org: id("acme"), changes: changes.clone() }.into_command(),
            undo_with(changes),
            schedules::at(day(1).0, command.clone()),
            command,
        ] {
            assert_eq!(refusal(&world, "nor", route.clone()), OwnerOnly, "{route:?}");
            assert_eq!(refusal(&world, "pat", route.clone()), Forbidden, "{route:?}");
            accept(&mut world.clone(), "ann", route);
        }
    }

    let combined = compound(vec![stores(&["bath"]), remove_rule("till")], Vec::new());
    assert_eq!(refusal(&world, "pat", combined), Forbidden);
}

#[test]
fn um_4_a_removal_takes_rules_along_and_only_an_owner_restores_them() {
    let mut world = world();
    world.ok(rule_at("till", &[DEAL, YORK]));
    world.ok(weekly_hours(DEAL, ALL_DAY));
    world.ok(loan("lee", "cashiers", DEAL, days(0, 7)));
    let original = content(&world.state);

    for target in [store_id("deal"), staff_group_id("cashiers")] {
        let removal = world.try_as(by("acme-pat"), forced(target)).row.expect("a removal");
        assert!(!refunds(&world, "lee", DEAL) && !refunds(&world, "lee", NICE));

        assert_eq!(refusal(&world, "pat", undo(&removal)), Forbidden);
        accept(&mut world, "ann", undo(&removal));
        assert_eq!(content(&world.state), original);
    }
}

#[test]
fn um_4_an_undo_frees_no_id_that_is_still_named() {
    let mut world = world();
    world.ok(staff_group("Packers"));
    let packers = || staff_group_id("packers");

    for (command, target) in [
        (may_assign("managers", Verb::Add, &["packers"]), packers()),
        (rule("pack", "packers", "parcel/seal", &[]), packers()),
        (loan("joe", "packers", NICE, days(0, 7)), packers()),
        (loan("joe", "packers", DEAL, days(0, 7)), store_id("deal")),
        (rule_at("till", &[DEAL]), store_id("deal")),
    ] {
        let mut world = world.clone();
        world.ok(command.clone());
        let removal = undo_with(vec![Delta { before: world.state.get(&target), after: None }]);
        assert!(world.try_as(by("acme-pat"), removal).row.is_none(), "{command:?}");
    }
}

#[test]
fn um_4_leaving_an_exception_is_a_grant() {
    let mut world = world();
    world.ok(zones(&[("coast", "north")]));
    world.ok(rule_except("till", &["zone:north"]));
    world.ok(staff("cashiers", Verb::Add, &["pat"]));
    accept(&mut world, "pat", move_store("york", "coast"));
    accept(&mut world, "pat", move_store("nice", "north"));

    for command in [move_store("york", "south"), zones(&[("coast", "south")])] {
        assert_eq!(refusal(&world, "pat", as_undo(&world, command.clone())), DelegationExceedsOwn);
        assert_eq!(refusal(&world, "pat", command), DelegationExceedsOwn);
    }

    assert!(!refunds(&world, "kim", YORK));
    accept(&mut world, "ann", move_store("york", "south"));
    assert!(refunds(&world, "kim", YORK));
}

#[test]
fn um_4_removing_and_restoring_places_lifts_no_exception() {
    let mut world = world();
    world.ok(zones(&[("west", "")]));
    world.ok(rule_except("till", &["zone:north", "zone:west"]));
    assert_eq!(refusal(&world, "pat", forced(zone_id("west"))), DelegationExceedsOwn);

    let removal = world.try_as(by("acme-pat"), remove(store_id("deal"))).row.expect("a removal");
    assert_eq!(refusal(&world, "pat", undo(&removal)), OwnerOnly);
}

#[test]
fn um_4_a_move_to_longer_hours_is_a_grant_if_a_rule_reads_them() {
    let mut world = world();
    world.ok(zones(&[("coast", "north")]));
    world.ok(weekly_hours("zone:north", ALL_DAY));
    world.ok(weekly_hours("zone:south", ALL_DAY));
    world.ok(dated_hours("zone:north", "2025-12-25", &[]));
    accept(&mut world.clone(), "pat", move_store("york", "south"));

    world.ok(till_rule(&["store is open"]));
    accept(&mut world, "pat", move_store("nice", "north"));
    accept(&mut world, "pat", move_store("york", "coast"));
    for command in [move_store("york", "south"), zones(&[("coast", "south")])] {
        assert_eq!(refusal(&world, "pat", command), DelegationExceedsOwn);
    }

    world.state.clock = day(200);
    accept(&mut world, "pat", move_store("york", "south"));
}

#[test]
fn um_4_only_owners_change_a_time_zone_that_a_rule_reads() {
    let mut world = world();
    let tokyo = || put_stores(PutMode::Edit, vec![shop("york", "north", "Asia/Tokyo")]);
    let creation = world.ok_row(stores(&["bath"]));
    accept(&mut world.clone(), "pat", tokyo());

    for test in ["store is open", "time in Mon-Sat 08:00-20:00"] {
        world.ok(till_rule(&[test]));
        for command in [tokyo(), as_undo(&world, tokyo()), undo(&creation)] {
            assert_eq!(refusal(&world, "pat", command), OwnerOnly, "{test}");
        }
    }
}

#[test]
fn rules_are_visible_like_user_groups_and_hours_where_they_apply() {
    let mut world = world();
    world.ok(credential_for("kim", 61));
    let places = ["org", "zone:north", YORK, DEAL, "zone:south"];
    for place in places {
        world.ok(weekly_hours(place, ALL_DAY));
    }

    for (user, sees_rules, hours) in [("kim", false, 0), ("max", true, 3), ("pat", true, 5)] {
        let viewer = world.viewer(&format!("acme-{user}"));
        let sees = |object| visible(&viewer, &world.state, &object);
        assert_eq!(sees(AccessRule::object_id(&id("acme"), &id("till"))), sees_rules, "{user}");
        for (index, place) in places.into_iter().enumerate() {
            let is_seen = sees(Hours::object_id(&id("acme"), &id(place), None));
            assert_eq!(is_seen, index < hours, "{user}, {place}");
        }

        let seen = reduced(&world.state, &viewer).expect("a limited view");
        assert_eq!(seen.orgs["acme"].rules.len(), usize::from(sees_rules), "{user}");
        assert_eq!(seen.orgs["acme"].hours.len(), hours, "{user}");
    }
}
