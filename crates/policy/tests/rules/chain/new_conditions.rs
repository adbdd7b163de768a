//! The conditions that are refused when they are new, and stay once they are stored.

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::proposals::propose;
use bailiwick_policy::condition::RuleTest;
use bailiwick_policy::document::{BadDocument, Document};
use bailiwick_policy::model::access_rule::{AccessRule, Amendment};
use bailiwick_policy::model::local_limits::{LimitCommand, LocalLimit};
use bailiwick_policy::object::Meta;
use serde_json::{Value as Json, json};

use super::*;
use crate::conditions::apply;

const AT_MOST: &str = "resource.amount <= 50";
const BARE: &str = "resource.soldBy != principal";

fn refund(tests: &[&str]) -> Command {
    rule("till", "cashiers", "refund/issue", tests)
}

fn file(tests: &[&str]) -> Json {
    json!({"rules": {"till": {"group": "cashiers", "allow": "refund/issue", "if": tests}}})
}

fn amend(amendment: Amendment) -> Command {
    rule_command("till", RuleCommand::Amend(amendment))
}

fn read(world: &World, file: Json) -> Result<Document, BadDocument> {
    Document::from_file(serde_json::from_value(file).expect("a file"), world.acme_state(), false)
}

/// The chain with a rule that an earlier release has accepted.
fn with_stored_mistakes() -> World {
    let terms = json!({
        "group": "cashiers", "allow": "refund/issue", "tests": [AT_MOST, BARE],
        "at": [], "except": [], "bounds": {},
    });
    let terms = serde_json::from_value(terms).expect("terms");

    let mut world = chain();
    let rule = AccessRule { org: id("acme"), id: id("till"), terms, meta: Meta::default() };
    world.state.put(&rule.into());
    world
}

#[test]
fn ac_25_a_new_upper_limit_needs_a_lower_one_by_every_route() {
    let mut world = chain();
    for test in [AT_MOST, "resource.amount < 50", "resource.amount <= resource.paid"] {
        let by_file = apply(&world, file(&[test]));
        for command in [refund(&[test]), compound(vec![refund(&[test])], Vec::new()), by_file] {
            let rejection = world.rejection(command);
            assert!(rejection.message.contains("`resource.amount >= 0`"), "{rejection}");
        }
        let proposed = world.rejection_as(by("acme-ann"), propose(refund(&[test])));
        assert_eq!(proposed.code_name(), "rule_invalid");
    }

    assert_silent(&mut world, refund(&[AT_MOST, "resource.amount >= -20"]));
    assert!(world.allows("kim refund/issue store:york resource.amount=-20"));

    let remove = parsed(&["resource.amount >= -20"]);
    assert_refused(&mut world, amend(Amendment { remove, ..Amendment::default() }), "rule_invalid");
}

#[test]
fn ac_25_a_stored_mistake_blocks_no_other_change_and_no_undo() {
    let mut world = with_stored_mistakes();
    let limit = LocalLimit { place: id("store:york"), bounds: Bounds::ALWAYS, amount: id("20") };

    world.ok(amend(Amendment { up_to: Some(id("40")), ..Amendment::default() }));
    world.ok(rule_command("till", RuleCommand::Limit(LimitCommand::Set(limit))));
    world.ok(apply(&world, file(&[AT_MOST, BARE, "store is open"])));

    for command in [refund(&["resource.amount in 0..50"]), remove_rule("till")] {
        let row = world.ok_row(command);
        world.ok(undo(&row));
    }
    assert_eq!(world.acme_state().rules.get("till").unwrap().terms.tests.len(), 3);
}

#[test]
fn ac_25_another_tools_word_for_the_subject_needs_quotes_that_are_not_stored() {
    for bare in [BARE, "resource.soldBy != User", "resource.soldBy = caller_id"] {
        let refusal = read(&chain(), file(&[bare])).unwrap_err();
        assert!(refusal.cause.contains("`PROPERTY != subject`"), "{refusal}");

        let (start, word) = bare.rsplit_once(' ').unwrap();
        let quoted = format!("{start} \"{word}\"");
        let test: RuleTest = id(&quoted);
        assert_eq!((test.to_string(), json!(test)), (quoted, json!(bare)));
    }
}

#[test]
fn an_export_of_stored_mistakes_changes_nothing_and_applies_elsewhere() {
    let mut world = with_stored_mistakes();
    let export = json!({"rules": json!(Document::from_org(world.acme_state()))["rules"]});

    let document = read(&world, export.clone()).unwrap();
    assert_eq!(document.changes(&world.state, world.acme_state(), false), Ok(Vec::new()));

    world = chain();
    world.ok(apply(&world, export));
    assert!(world.allows("kim refund/issue store:york resource.amount=-5000 resource.soldBy=kim"));
}

#[test]
fn ac_25_a_rule_that_would_restrict_nobody_is_not_created() {
    let mut world = chain();
    world.ok(refund(&["resource.amount in 0..50"]));
    let lower = terms("cashiers", "refund/issue", &["resource.amount in 0..20"]);
    let lower = RuleTerms { at: places(&["store:york"]), ..lower };
    let create = rule_command("york", RuleCommand::Create(lower));

    let rejection = world.rejection(create.clone());
    assert!(rejection.message.contains("give store:york a local limit"), "{rejection}");

    world.ok(compound(vec![create, rule_except("till", &["store:york"])], Vec::new()));
    assert!(!world.allows("kim refund/issue store:york resource.amount=21"));
}
