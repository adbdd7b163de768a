//! Setting, validating and removing rules.

use bailiwick_fixtures::people::{forced, give};
use bailiwick_fixtures::proposals::approve;
use bailiwick_policy::limits::{ACTION_RULES_MAX, RULE_PLACES_MAX, RULE_TESTS_MAX, RULES_MAX};
use bailiwick_policy::model::access_rule::{AccessRule, TimeLimit};
use bailiwick_policy::object::{Delta, Meta, Object};
use bailiwick_policy::place::Place;
use serde_json::json;

use super::*;
use crate::conditions::apply;

const UP_TO_50: &[&str] = &["resource.amount in 0..50"];
const AT_YORK: &str = "kim refund/issue store:york resource.amount=50";

fn with_rule() -> World {
    let mut world = chain();
    assert_silent(&mut world, rule("till", "Cashiers", "refund/issue", UP_TO_50));
    world
}

fn stored(name: &str, terms: RuleTerms<Reference>) -> Object {
    let RuleTerms { group, allow, tests, at, except, bounds } = terms;
    let terms = RuleTerms { group: id(&group.0), allow, tests, at, except, bounds };
    AccessRule { org: id("acme"), id: id(name), terms, meta: Meta::default() }.into()
}

#[test]
fn ac_24_creating_a_rule_never_replaces_one() {
    let create = |name: &str| {
        rule_command(name, RuleCommand::Create(terms("Cashiers", "refund/issue", &[])))
    };
    let mut world = with_rule();

    assert_refused(&mut world, create("till"), "rule_exists");
    assert!(!world.allows("kim refund/issue store:york resource.amount=51"));

    world.ok(create("other"));
    assert!(world.allows("kim refund/issue store:york resource.amount=51"));
}

#[test]
fn ac_24_a_rule_is_set_edited_removed_and_restored() {
    let mut world = with_rule();
    assert!(world.allows(AT_YORK));
    assert!(!world.allows("kim refund/issue store:york resource.amount=51"));
    assert!(!world.allows("joe refund/issue store:york resource.amount=1"));
    assert!(!world.ok(rule("till", "cashiers", "refund/issue", UP_TO_50)).changed);

    world.ok(rule_except("till", &["zone:north", "zone:north"]));
    assert!(!world.allows(AT_YORK));
    assert!(world.allows("lee refund/issue store:nice resource.amount=50"));
    assert!(!world.allows("lee refund/issue store:nice resource.amount=51"));

    let replace = rule("till", "Cashiers", "refund/issue", UP_TO_50);
    assert_warns(&mut world, replace, "no longer excepts these places: `zone:north`");
    let removal = world.ok_row(remove_rule("till"));
    assert!(!world.allows(AT_YORK));
    assert_refused(&mut world, remove_rule("till"), "rule_unknown");
    assert_refused(&mut world, rule_at("till", &[]), "rule_unknown");

    world.ok(undo(&removal));
    assert!(world.allows(AT_YORK));
}

#[test]
fn ac_24_the_clock_starts_and_ends_a_rule() {
    let mut world = with_rule();
    let [from, until] = [1, 2].map(|number| Some(TimeLimit::At(day(number))));
    world.ok(edit_rule("till", RuleEdit { from, until, ..RuleEdit::default() }));
    assert!(!world.allows(AT_YORK));

    for (number, is_allowed) in [(1, true), (2, false)] {
        assert_eq!(world.state.next_flip(), Some(day(number)));
        world.advance_to_day(number);
        assert_eq!(world.allows(AT_YORK), is_allowed);
    }

    let expired = RuleTerms { bounds: days(0, 1), ..terms("cashiers", "sale/void", &[]) };
    assert_refused(&mut world, set_rule("late", expired), "bounds_invalid");
    let until = Some(TimeLimit::Unlimited);
    world.ok(edit_rule("till", RuleEdit { until, ..RuleEdit::default() }));
    assert!(world.allows(AT_YORK));
}

#[test]
fn ac_25_commands_files_and_undos_refuse_the_same_rules() {
    let allowing = |action| terms("cashiers", action, &[]);
    let testing = |tests: &[&str]| terms("cashiers", "refund/issue", tests);
    let many = (0..=RULE_PLACES_MAX).map(|it| Place::Store(id(&it.to_string()))).collect();
    let cases = [
        (terms("nobody", "sale/void", &[]), "user_group_unknown"),
        (RuleTerms { at: places(&["store:hull"]), ..testing(&[]) }, "store_unknown"),
        (RuleTerms { except: places(&["zone:east"]), ..testing(&[]) }, "zone_unknown"),
        (RuleTerms { except: places(&["org"]), ..testing(&[]) }, "rule_invalid"),
        (RuleTerms { except: many, ..testing(&[]) }, "too_many"),
        (RuleTerms { bounds: days(3, 2), ..testing(&[]) }, "bounds_invalid"),
        (allowing("store/open"), "rule_invalid"),
        (allowing("Endpoint/GET"), "rule_invalid"),
        (allowing("gift card/sell"), "rule_invalid"),
        (allowing("refund/*"), "rule_invalid"),
        (allowing("refund/issue "), "rule_invalid"),
        (allowing("refund/issu\u{435}"), "rule_invalid"),
        (testing(&["resource.amount > 5", "resource.amount < 5"]), "rule_invalid"),
        (testing(&["resource.amount = high"]), "rule_invalid"),
        (testing(&["resource.fee <= resource.amount"]), "rule_invalid"),
        (testing(&["context.mfa = true"; RULE_TESTS_MAX + 1]), "too_many"),
    ];

    let mut world = with_rule();
    for (terms, code) in cases {
        let changes = vec![Delta { before: None, after: Some(stored("new", terms.clone())) }];
        let file = Mutation::Apply { org: id("acme"), changes: changes.clone() };
        let undo = Mutation::Revert { of: world.state.revision, changes };
        for command in [set_rule("new", terms), file.into_command(), undo.into_command()] {
            assert_refused(&mut world, command, code);
        }
    }
}

#[test]
fn ac_25_an_action_and_an_organisation_have_a_limited_number_of_rules() {
    let mut world = with_rule();
    let fill = |world: &mut World, numbers: std::ops::Range<usize>, action| {
        for number in numbers {
            world.state.put(&stored(&number.to_string(), terms("managers", action, &[])));
        }
    };

    fill(&mut world, 1..ACTION_RULES_MAX, "refund/issue");
    assert_refused(&mut world, rule("new", "cashiers", "refund/issue", &[]), "too_many");

    fill(&mut world, ACTION_RULES_MAX..RULES_MAX, "sale/void");
    assert_refused(&mut world, rule("new", "cashiers", "sale/park", &[]), "too_many");
    assert!(world.ok(rule_at("till", &["zone:north"])).changed);
}

#[test]
fn ac_25_a_table_or_an_approval_cannot_give_a_property_a_second_type() {
    let mut world = chain();
    let textual = rule("text", "managers", "refund/issue", &["resource.amount = high"]);
    let proposal = world.proposed("acme-ann", textual);
    world.ok(rule("till", "cashiers", "refund/issue", UP_TO_50));
    assert_refused(&mut world, approve(proposal), "rule_invalid");

    let row =
        json!({"action": "issue", "require": ["resource.amount = high"], "scopes": ["pay.any"]});
    let table = apply(
        &world,
        json!({
            "entities": {"authzen.refund": "Refund"},
            "scopes": {"pay.any": {}},
            "action-tables": {"authzen.refund": {"properties": {"resource.amount": "text"}, "rows": [row]}},
        }),
    );
    assert_refused(&mut world, table, "action_table_invalid");
}

#[test]
fn ac_26_probable_mistakes_are_pointed_out() {
    let mut world = with_rule();
    let lower = terms("cashiers", "refund/issue", &["resource.amount in 0..30"]);
    let lower = set_rule("north", RuleTerms { at: places(&["zone:north"]), ..lower });
    assert_warns(&mut world, lower, "limits nothing at zone:north");
    assert_silent(&mut world, rule_except("till", &["zone:north"]));

    for (command, warning) in [
        (rule_except("north", &["store:nice"]), "exceptions without effect"),
        (rule_except("north", &["zone:north"]), "permits nothing"),
        (rule_at("north", &["org"]), "no longer limited"),
        (rule("upper", "cashiers", "Refund/issue", &[]), "case-sensitive"),
    ] {
        assert_warns(&mut world, command, warning);
    }
}

#[test]
fn ac_27_removing_what_is_referred_to_needs_force_and_can_be_undone() {
    let store = (store_id("deal"), "store_in_use");
    let group = (staff_group_id("temps"), "user_group_in_use");
    let mut start = with_rule();
    start.ok(staff_group("Temps"));

    for (reference, (target, code)) in [
        (rule_at("till", &["store:deal"]), &store),
        (rule_except("till", &["store:deal"]), &store),
        (dated_hours("store:deal", "2027-12-25", &[]), &store),
        (loan("kim", "cashiers", "store:deal", days(5, 6)), &store),
        (rule("park", "temps", "sale/park", &[]), &group),
        (loan("kim", "temps", "store:deal", days(5, 6)), &group),
        (may_assign("managers", Verb::Add, &["temps"]), &group),
    ] {
        let mut world = start.clone();
        world.ok(reference);
        let before = content(&world.state);
        assert_refused(&mut world, remove(target.clone()), code);

        let removal = world.ok_row(forced(target.clone()));
        world.ok(undo(&removal));
        assert_eq!(content(&world.state), before);
    }
}

#[test]
fn ac_27_a_rule_that_loses_its_last_place_is_removed() {
    let mut world = with_rule();
    world.ok(rule_at("till", &["store:nice", "store:deal"]));
    world.ok(forced(store_id("nice")));
    assert_eq!(world.acme_state().rules.get("till").unwrap().terms.at, places(&["store:deal"]));

    assert_warns(&mut world, forced(store_id("deal")), "removed too: `till`");
    assert!(!world.allows(AT_YORK));
}

#[test]
fn ag_37_removing_a_store_finds_the_places_that_are_not_indexed() {
    let mut world = chain();
    world.ok(put_users(PutMode::Edit, vec![user_row("bob", &["store:deal"])]));
    world.ok(give("lee", "membercare-explore", "store:deal"));
    assert_eq!(world.rejection(remove(store_id("deal"))).examples.join(" "), "user:bob user:lee");
}

#[test]
fn ac_26_a_control_that_makes_a_limit_ineffective_warns_once() {
    let mut world = chain();
    let controls = json!({"reader": {"name": "Reader", "scopes": ["pay.pay_read"]}});
    world.ok(apply(&world, json!({"entities": {"pay": "Pay"}, "access-controls": controls})));
    world.ok(rule("till", "cashiers", "pay/read", UP_TO_50));

    for (name, expected) in [("Cashiers", 1), ("Till staff", 0)] {
        let group = json!({"name": name, "controls": [{"id": "reader"}]});
        let done = world.ok(apply(&world, json!({"user-groups": {"cashiers": group}})));
        let warnings = done.warnings.iter().filter(|it| it.contains("`till` limits nothing"));
        assert_eq!(warnings.count(), expected, "{name}");
    }
}
