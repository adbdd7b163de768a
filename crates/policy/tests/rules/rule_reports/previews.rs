//! What a preview says about rules.

use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::forced;
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Command, PutMode, Verb};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::model::access_rule::{RuleEdit, TimeLimit};
use serde_json::json;

use super::{previewed, with_rule};
use crate::conditions::apply;

const OPEN: &str = "action refund/issue if store is open (rule till)";
const PLAIN: &str = "action refund/issue (rule till)";
const NOTHING: [&str; 0] = [];

/// The actions that a user would lose and gain.
#[track_caller]
fn shown(world: &World, command: &Command, user: &str) -> Vec<String> {
    let preview = previewed(world, command.clone());
    assert!(preview.rejected.is_none(), "{:?}", preview.rejected);

    let subject = format!("user:{user}").into();
    let mut lines = Vec::new();
    for row in preview.impact.people.iter().filter(|row| row.examples.contains(&subject)) {
        let when = if row.later { "later " } else { "" };
        lines.extend(row.lost_examples.iter().map(|it| format!("{when}loses {it}")));
        lines.extend(row.gained_examples.iter().map(|it| format!("{when}gains {it}")));
    }
    lines
}

#[test]
fn a_higher_limit_is_a_gain_for_members_and_owners() {
    let world = with_rule(&["resource.amount in 0..50"]);
    let change = rule("till", "cashiers", "refund/issue", &["resource.amount in 0..80"]);

    let gain = "gains action refund/issue if resource.amount in 0..80 (rule till)";
    assert_eq!(shown(&world, &change, "ann"), [gain]);
    assert_eq!(shown(&world, &change, "kim"), [format!("{gain} at store:york")]);
    assert_eq!(shown(&world, &change, "joe"), NOTHING);
}

#[test]
fn another_creator_property_is_a_loss_as_well_as_a_gain() {
    let mut world = chain();
    world.ok(apply(&world, json!({"entities": {"pay": "Pay"}})));
    world.ok(rule("till", "cashiers", "pay/issue", &["creator != subject"]));
    let table = json!({"creator-property": "soldBy", "rows": []});
    let change = apply(&world, json!({"action-tables": {"pay": table}}));

    let right = "action pay/issue if creator != subject (rule till)";
    let expected = [
        format!("loses {right} with resource.created_by as the creator at store:york"),
        format!("gains {right} with resource.soldBy as the creator at store:york"),
    ];
    assert_eq!(shown(&world, &change, "kim"), expected);
}

#[test]
fn a_rule_within_a_wider_one_changes_nothing() {
    let world = with_rule(&["resource.amount in 0..50"]);
    let lower = rule("low", "cashiers", "refund/issue", &["resource.amount in 0..30"]);

    let preview = previewed(&world, lower);
    assert_eq!((preview.changes.len(), preview.impact.is_none()), (1, true));
}

#[test]
fn an_exception_is_a_loss_at_its_place_and_for_requests_without_a_store() {
    let world = with_rule(&[]);
    let change = rule_except("till", &["zone:north"]);

    let losses = [
        format!("loses {PLAIN} at zone:north"),
        format!("loses {PLAIN} for requests that name no store"),
    ];
    assert_eq!(shown(&world, &change, "ann"), losses);
    assert_eq!(shown(&world, &change, "kim"), [format!("loses {PLAIN} at store:york")]);
    assert_eq!(shown(&world, &change, "lee"), NOTHING);
}

#[test]
fn moving_or_removing_an_excepted_place_is_a_gain() {
    let mut world = with_rule(&[]);
    world.ok(rule_except("till", &["zone:north"]));
    for user in ["ann", "kim"] {
        let lines = shown(&world, &move_store("york", "south"), user);
        assert_eq!(lines, [format!("gains {PLAIN} at store:york")]);
    }

    world.ok(zones(&[("west", "")]));
    world.ok(rule_except("till", &["zone:west"]));
    let removal = forced(ObjectId::Zone(id("acme"), id("west")));
    assert_eq!(
        shown(&world, &removal, "ann"),
        [format!("gains {PLAIN} for requests that name no store")]
    );
}

#[test]
fn moving_a_suspended_store_changes_no_action() {
    let mut world = with_rule(&[]);
    world.ok(rule_at("till", &["zone:south"]));
    world.ok(suspend(store_id("york")));

    assert_eq!(shown(&world, &move_store("york", "south"), "ann"), NOTHING);
}

#[test]
fn changed_hours_name_the_rules_that_read_them() {
    let mut world = with_rule(&["store is open"]);
    world.ok(weekly_hours("org", &["Mon-Sat 08:00-22:00"]));
    world.ok(weekly_hours("zone:north", &["Mon-Sat 08:00-20:00"]));
    let loss = format!("loses {OPEN} in the opening hours that are removed at store:york");
    let gain = format!("gains {OPEN} in the opening hours that are added at store:york");

    let in_paris = put_stores(PutMode::Edit, vec![shop("york", "north", "Europe/Paris")]);
    let cases: [(Command, &[&str]); 7] = [
        (dated_hours("zone:north", "2025-12-25", &[]), &[&loss]),
        (remove_hours("zone:north", None), &[&gain]),
        (move_store("york", "south"), &[&gain]),
        (weekly_hours("store:york", &["Mon-Sat 09:00-21:00"]), &[&loss, &gain]),
        (in_paris, &[&loss, &gain]),
        (weekly_hours("store:york", &["Mon-Fri 08:00-20:00", "Sat 08:00-20:00"]), &[]),
        // The stores are closed on Sundays anyway.
        (dated_hours("org", "2025-06-22", &[]), &[]),
    ];
    for (change, expected) in cases {
        assert_eq!(shown(&world, &change, "kim"), expected, "{change:?}");
        assert_eq!(shown(&world, &change, "lee"), NOTHING);
    }
}

#[test]
fn a_membership_is_a_gain_within_its_reach_and_period() {
    let mut world = with_rule(&[]);
    let hire = staff("cashiers", Verb::Add, &["joe"]);
    assert_eq!(shown(&world, &hire, "joe"), [format!("gains {PLAIN} at store:york")]);

    let lend = loan("joe", "cashiers", "store:nice", days(2, 7));
    assert_eq!(shown(&world, &lend, "joe"), [format!("later gains {PLAIN} at store:nice")]);

    world.ok(lend);
    let ends = |number| {
        edit_rule(
            "till",
            RuleEdit { until: Some(TimeLimit::At(day(number))), ..RuleEdit::default() },
        )
    };
    assert_eq!(shown(&world, &ends(5), "joe"), [format!("later loses {PLAIN} at store:nice")]);
    assert_eq!(shown(&world, &ends(7), "joe"), NOTHING);
}

#[test]
fn a_preview_says_when_it_may_overstate() {
    let may_overstate = |world: &World| {
        let preview =
            previewed(world, rule("new", "cashiers", "refund/issue", &["context.mfa = true"]));
        assert!(preview.rejected.is_none(), "{:?}", preview.rejected);
        preview.warnings.iter().any(|warning| warning.contains("may overstate"))
    };
    let mut world = with_rule(&[]);
    assert!(!may_overstate(&world));

    // Together, these rules test more properties than a comparison examines.
    for number in 0..9 {
        let tests = Vec::from_iter((0..8).map(|test| format!("resource.p{number}x{test} = a")));
        let tests = Vec::from_iter(tests.iter().map(String::as_str));
        world.ok(rule(&format!("r{number}"), "cashiers", "refund/issue", &tests));
    }
    assert!(may_overstate(&world));
}
