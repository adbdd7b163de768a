//! Rules, opening hours and placed memberships in a follower's copy.

use bailiwick_fixtures::ac::members_until;
use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::Verb;
use bailiwick_policy::follower::Follower;
use bailiwick_policy::model::access_rule::RuleTerms;
use bailiwick_policy::state::State;

use crate::followers::{copy_of, parts};

fn york() -> Follower {
    Follower::new(id("store:york"))
}

fn deciding_from(state: State) -> World {
    let mut shop = World::orgs();
    shop.state = state;
    shop
}

#[test]
fn a_copy_has_inherited_hours_and_names_no_other_place() {
    let mut world = chain();
    world.ok(weekly_hours("org", &["Mon-Sun 00:00-24:00"]));
    world.ok(weekly_hours("store:nice", &[]));
    world.ok(rule("till", "Cashiers", "refund/issue", &["store is open"]));
    world.ok(rule_except("till", &["store:nice"]));
    world.ok(rule("abroad", "Cashiers", "refund/void", &[]));
    world.ok(rule_at("abroad", &["zone:south"]));
    world.ok(loan("kim", "Managers", "store:nice", days(0, 7)));
    world.ok(may_assign("Managers", Verb::Add, &["Cashiers"]));

    let sent = serde_json::to_string(&parts(&world.state, &york())).expect("JSON");
    for marker in ["store:nice", "zone:south", "abroad", "may-assign"] {
        assert!(!sent.contains(marker), "{marker}");
    }
    assert!(deciding_from(copy_of(&world.state, &york())).allows("kim refund/issue store:york"));

    world.ok(dated_hours("zone:north", "2025-06-15", &[]));
    assert!(!deciding_from(copy_of(&world.state, &york())).allows("kim refund/issue store:york"));
}

#[test]
fn an_owner_has_the_rules_of_other_groups_with_their_exceptions() {
    let mut world = chain();
    world.ok(staff_group("Auditors"));
    world.ok(rule("audit", "Auditors", "refund/audit", &[]));
    world.ok(rule_except("audit", &["store:nice"]));
    let mut follower = york();
    follower.org_wide_users = true;

    let shop = deciding_from(copy_of(&world.state, &follower));
    assert!(shop.allows("ann refund/audit store:york"));
    assert!(!shop.allows("ann refund/audit"), "an exception fails without a store");
}

#[test]
fn a_future_loan_starts_and_ends_in_an_old_copy() {
    let mut world = chain();
    world.ok(rule("till", "Cashiers", "refund/issue", &[]));
    world.ok(loan("lee", "Cashiers", "store:york", days(2, 4)));

    let mut shop = deciding_from(copy_of(&world.state, &york()));
    let permits = [1, 3, 5].map(|number| {
        shop.state.clock = day(number);
        shop.allows("lee refund/issue store:york")
    });
    assert_eq!(permits, [false, true, false]);
}

#[test]
fn without_future_grants_time_ends_grants_and_starts_none() {
    let mut world = chain();
    world.ok(rule("till", "Cashiers", "refund/issue", &[]));
    world.ok(set_rule(
        "void",
        RuleTerms { bounds: days(2, 9), ..terms("Cashiers", "sale/void", &[]) },
    ));
    world.ok(loan("lee", "Cashiers", "store:york", days(2, 9)));
    for (user, period) in [("joe", days(2, 9)), ("max", days(1, 9)), ("nor", days(0, 2))] {
        world.ok(members_until("Cashiers", Verb::Add, &[user], period));
    }

    let mut shop = world.clone();
    shop.state = world.state.without_grants_after(day(1));
    shop.advance_to_day(3);
    world.advance_to_day(3);

    for (request, expected) in [
        ("kim sale/void store:york", [true, false]),
        ("lee refund/issue store:york", [true, false]),
        ("joe refund/issue store:york", [true, false]),
        ("max refund/issue store:york", [true, true]),
        ("nor refund/issue store:york", [false, false]),
    ] {
        assert_eq!([world.allows(request), shop.allows(request)], expected, "{request}");
    }
}
