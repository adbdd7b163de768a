//! Rules as alternatives of an action: what they permit, what a denial says, and when a limit has
//! no effect.

use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::places;
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_resource::{ActionResource, failed_rule, failed_test};
use bailiwick_policy::command::Command;
use bailiwick_policy::decide::request::{Context, Subject};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::model::access_rule::RuleTerms;
use bailiwick_policy::report::assumed::{period_limits, property_faults};
use serde_json::json;

use super::apply;

/// The detail or else the reason of a decision by the index, and its resource in logs.
fn answer(world: &World, user: &str, place: &str, action: &str) -> (String, String) {
    let view = PolicyView::new(world.state.clone());
    let resource = format!("action:{action}");
    let asked = Asked::parse("", &resource).expect("an action");
    let context = Context { place: Some(place), ..Context::default() };
    let target = asked.target(&view.state, "acme", context, || Some(Tick(world.now)));

    let selected = target.check(&view.index, "acme", Subject::User(user));
    let decision = decide(&view.index, &selected.request);
    let reason = selected.reason(decision).as_str().to_owned();
    (selected.detail(decision).unwrap_or(reason), selected.label(decision).unwrap_or_default())
}

fn limit(name: &str, at: &[&str], currency: &str, most: u32) -> Command {
    let range = format!("resource.amount in 0..{most}");
    let currency = format!("resource.currency = {currency}");
    set_rule(
        name,
        RuleTerms { at: places(at), ..terms("cashiers", "pay/issue", &[&range, &currency]) },
    )
}

/// The chain, whose cashiers may read the entity `pay`.
fn chain_with_entity() -> World {
    let mut world = chain();
    let file = json!({
        "entities": {"pay": "Pay"},
        "access-controls": {"reader": {"name": "Reader", "scopes": ["pay.pay_read"]}},
        "user-groups": {"cashiers": {"name": "Cashiers", "controls": [{"id": "reader"}]}},
    });
    world.ok(apply(&world, file));
    world
}

fn table(world: &World) -> Command {
    let tests = ["resource.amount >= 0", "resource.amount <= 100"];
    let row = json!({"action": "issue", "require": tests, "scopes": ["pay.pay_read"]});
    let table = json!({"properties": {"resource.amount": "number"}, "rows": [row]});
    apply(world, json!({"action-tables": {"pay": table}}))
}

#[test]
fn a_denial_names_the_rule_for_the_currency_and_the_store() {
    let mut world = chain();
    world.ok(limit("euros", &[], "EUR", 60));
    world.ok(limit("pounds", &[], "GBP", 50));
    world.ok(limit("north", &["zone:north"], "GBP", 30));
    world.ok(rule_except("pounds", &["zone:north"]));
    let pounds = |amount| format!("pay/issue?resource.currency=GBP&resource.amount={amount}");

    let (detail, label) = answer(&world, "kim", "store:york", &pounds(40));
    assert_eq!(
        detail,
        "rule `north` requires `resource.amount in 0..30`, but resource.amount is 40"
    );
    assert_eq!(label, "action:pay/issue#rule north: resource.amount in 0..30");
    assert_eq!(
        failed_rule(&label).zip(failed_test(&label)),
        Some(("north", "resource.amount in 0..30"))
    );

    for (user, place, amount, expected) in [
        ("kim", "store:york", 30, "permit_scope"),
        ("kim", "store:york", -1, "rule `north`"),
        ("lee", "store:nice", 50, "permit_scope"),
        ("lee", "store:nice", 55, "rule `pounds`"),
        ("ann", "store:nice", 55, "rule `pounds`"),
        ("kim", "store:nice", 5, "out_of_scope"),
        ("joe", "store:york", 500, "scope_missing"),
    ] {
        let (found, _) = answer(&world, user, place, &pounds(amount));
        assert!(found.starts_with(expected), "{user} {place} {amount}: {found}");
    }
}

#[test]
fn an_exception_holds_however_its_store_is_named_and_needs_a_store() {
    let mut world = chain();
    world.ok(tills(&[("york", "t1"), ("deal", "t1")]));
    world.ok(rule("all", "cashiers", "refund/issue", &[]));
    world.ok(rule_except("all", &["store:york", "zone:south"]));

    for (place, expected) in [
        ("till:deal/t1", "permit_scope"),
        ("store:nice", "but zone:south is one of them"),
        ("till:york/t1", "but store:york is one of them"),
        (" STORE:york", "but store:york is one of them"),
        ("zone:north", "but the request names no store"),
        ("org", "but the request names no store"),
        ("store:nowhere", "store_unknown"),
    ] {
        let (found, _) = answer(&world, "ann", place, "refund/issue");
        assert!(found.ends_with(expected), "{place}: {found}");
    }
    assert!(!world.allows("ann refund/issue"));
}

#[test]
fn a_denial_describes_people_pairs_and_hours() {
    let mut world = chain();
    world.ok(weekly_hours("zone:north", &["Mon-Sat 08:00-20:00"]));
    world.ok(rule("a", "managers", "refund/override", &["context.cashier != subject"]));
    let as_paid = ["resource.amount >= 0", "resource.amount <= resource.paid"];
    world.ok(rule("b", "managers", "refund/issue", &as_paid));
    world.ok(rule("c", "managers", "refund/void", &["store is open"]));

    for (place, action, expected) in [
        ("org", "override?context.cashier=kim", "permit_scope"),
        ("org", "override?context.cashier=1042", "permit_scope"),
        ("org", "override?context.cashier=user:ann", "context.cashier is the subject"),
        ("org", "override?context.cashier=ANN", "does not identify one person"),
        ("org", "override?context.cashier=", "does not identify one person"),
        ("org", "override?context.cashier=true", "does not identify one person"),
        ("org", "override", "context.cashier is missing"),
        ("org", "issue?resource.amount=9&resource.paid=8", "is 9 and resource.paid is 8"),
        ("org", "issue?resource.amount=9", "resource.paid is missing"),
        ("store:york", "void?time=2027-03-22T09:00:00Z", "permit_scope"),
        ("store:york", "void?time=2027-03-21T09:00:00Z", "closed: it is Sun 09:00 there"),
        ("store:nice", "void", "has no opening hours"),
        ("zone:north", "void", "no store that has a time zone"),
    ] {
        let (found, _) = answer(&world, "ann", place, &format!("refund/{action}"));
        assert!(found.contains(expected), "{action}: {found}");
    }
}

#[test]
fn rules_add_to_standard_actions_and_rows() {
    let mut world = chain_with_entity();
    for action in ["read", "issue"] {
        world.ok(rule(
            action,
            "managers",
            &format!("pay/{action}"),
            &["resource.amount in 0..500"],
        ));
    }
    let permitted = |world: &World, action: &str, amount: u32| {
        ["kim", "max"].map(|user| {
            world.allows(&format!("{user} pay/{action} store:york resource.amount={amount}"))
        })
    };

    assert_eq!(permitted(&world, "read", 5), [true, true]);
    assert_eq!(permitted(&world, "read", 501), [true, false]);
    assert_eq!(permitted(&world, "view", 5), [true, false]);
    assert_eq!(permitted(&world, "issue", 5), [false, true]);
    assert_eq!(answer(&world, "max", "store:york", "pay/Issue").0, "action_unknown");

    world.ok(table(&world));
    assert_eq!(permitted(&world, "issue", 100), [true, true]);
    assert_eq!(permitted(&world, "issue", 101), [false, true]);
    assert_eq!(permitted(&world, "read", 5), [false, true]);
    assert_eq!(world.acme_state().actions_of("pay"), ["issue", "read"].into());
}

#[track_caller]
fn assert_ineffective(done: &Done, expected: &[&str]) {
    let found = Vec::from_iter(done.warnings.iter().filter(|it| it.contains("limits nothing")));
    assert_eq!(found.len(), expected.len(), "{found:?}");
    assert!(found.iter().zip(expected).all(|(found, it)| found.contains(it)), "{found:?}");
}

#[test]
fn a_lower_local_limit_warns_until_the_wider_rule_has_an_exception() {
    let mut world = chain();
    world.ok(limit("pounds", &[], "GBP", 50));
    let sale = RuleTerms { bounds: days(0, 7), ..terms("cashiers", "pay/issue", &[]) };

    for intended in [
        limit("euros", &[], "EUR", 20),
        limit("south", &["zone:south"], "GBP", 80),
        rule("managers", "managers", "pay/issue", &[]),
        set_rule("sale", sale),
    ] {
        assert_ineffective(&world.ok(intended), &[]);
    }

    let warning = "rule `north` limits nothing at zone:north, because rule `pounds`";
    assert_ineffective(&world.ok(limit("north", &["zone:north"], "GBP", 30)), &[warning]);
    assert_ineffective(&world.ok(rule_except("pounds", &["zone:north"])), &[]);
    assert_ineffective(&world.ok(rule_except("pounds", &[])), &[warning]);
}

#[test]
fn a_wider_row_or_standard_action_of_the_group_warns() {
    let mut world = chain_with_entity();
    let reading = |group| rule(group, group, "pay/read", &["resource.amount in 0..50"]);

    assert_ineffective(&world.ok(reading("managers")), &[]);
    assert_ineffective(&world.ok(reading("cashiers")), &["because the standard action"]);
    assert_ineffective(&world.ok(limit("pounds", &[], "GBP", 50)), &[]);
    assert_ineffective(
        &world.ok(table(&world)),
        &["`pounds` limits nothing at org, because row 1"],
    );
}

#[test]
fn policy_tests_know_the_properties_and_periods_of_rules() {
    let mut world = chain();
    let tests = ["resource.amount >= resource.paid", "context.cashier != subject"];
    world.ok(set_rule(
        "sale",
        RuleTerms { bounds: days(2, 9), ..terms("cashiers", "refund/issue", &tests) },
    ));
    world.ok(rule("view", "cashiers", "refund/view", &["resource.paid = yes"]));
    world.ok(loan("joe", "cashiers", "store:deal", days(1, 7)));

    let query = "resource.amount=1&resource.paid=yes&resource.payed=1&context.cashier=7";
    let resource = ActionResource::parse(&format!("action:refund/issue?{query}")).unwrap().unwrap();
    let faults = property_faults(Some(world.acme_state()), &resource, &Context::default());
    assert_eq!(Vec::from_iter(faults.iter().map(|(it, _)| &*it.name)), ["paid", "payed"]);

    let limits = |user| period_limits(&world.state, "acme", Subject::User(user));
    assert_eq!(limits("joe"), [1, 2, 7, 9].map(day).into());
    assert_eq!(limits("ann"), [2, 9].map(day).into());
    assert!(limits("max").is_empty());
}
