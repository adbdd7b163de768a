//! How `who-can`, `what-can`, `compare`, the rights report and the matrix of actions show rules.

use bailiwick_fixtures::chain::*;
use bailiwick_fixtures::people::places;
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::compare::{Kind, compare_with_rules};
use bailiwick_policy::condition::Value;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::index::Index;
use bailiwick_policy::report::actions;
use bailiwick_policy::report::actions::{ActionMatrix, ActionRight};
use bailiwick_policy::report::rights::{Right, rights};
use bailiwick_policy::report::what_can::WhatCan;

use super::{holders, requested, with_rule};

/// `joe` is lent to the north for a week, where the rule applies only at `deal`.
fn with_loan() -> World {
    let mut world = with_rule(&["resource.amount in 0..50", "creator != subject"]);
    world.ok(rule_except("till", &["store:york"]));
    world.ok(loan("joe", "cashiers", "zone:north", days(0, 7)));
    world
}

fn actions_of(world: &World, user: &str, with_rules: bool) -> Vec<ActionRight> {
    actions::of_subject(&world.state, world.acme_state(), Subject::User(user), None, with_rules)
}

fn matrix(world: &World, credential: &str, with_rules: bool) -> ActionMatrix {
    actions::matrix(&world.state, world.acme_state(), &world.viewer(credential), with_rules)
}

#[test]
fn who_can_names_the_rule_its_tests_and_the_end_of_a_loan() {
    let rows = holders(&with_loan(), &requested("action:refund/issue", None)).unwrap();

    let subjects = Vec::from_iter(rows.iter().map(|row| row.subject.as_str()));
    assert_eq!(subjects, ["user:ann", "user:bob", "user:joe", "user:lee"]);
    assert_eq!(rows[0].places, ["zone:south", "store:deal"]);
    assert_eq!(rows[2].places, ["store:deal"]);

    let grant = &rows[2].grants[0];
    let through = Vec::from_iter(grant.through.iter().map(|it| (&*it.kind, &*it.id)));
    assert_eq!(through, [("rule", "till"), ("user-group", "cashiers")]);
    assert_eq!(grant.obligations, ["if resource.amount in 0..50 and creator != subject"]);
    assert_eq!(grant.until, Some(day(7)));
}

#[test]
fn who_can_applies_properties_and_refuses_mistaken_ones() {
    let world = with_loan();
    let count = |name, value| {
        let mut resource = ActionResource::new("refund", "issue");
        resource.insert(name, Value::parse(value)).unwrap();
        holders(&world, &requested(&resource.to_string(), None)).map(|rows| rows.len())
    };

    assert_eq!(count("resource.amount", "50"), Ok(4));
    assert_eq!(count("resource.amount", "51"), Ok(0));
    assert_eq!(count("resource.created_by", "joe"), Ok(3));
    assert!(count("resource.amout", "5").unwrap_err().contains("tests resource.amout"));
    assert!(count("resource.amount", "five").unwrap_err().contains("expected number"));
}

#[test]
fn a_client_that_does_not_ask_for_rules_gets_none() {
    let world = with_loan();
    assert_eq!(matrix(&world, "acme-ann", false), ActionMatrix::default());
    assert_eq!(actions_of(&world, "joe", false), []);
}

#[test]
fn the_matrix_shows_a_rule_outside_its_exceptions() {
    let world = with_loan();
    let found = matrix(&world, "acme-ann", true);

    let [group] = found.groups.as_slice() else { panic!("{found:?}") };
    assert_eq!(group.rights[0].words().to_string(), "up to 50, not their own");
    assert_eq!(group.rights[0].rule, Some(id("till")));
    assert_eq!(group.rights[0].places, places(&["zone:south", "store:deal"]));
    assert_eq!(matrix(&world, "beta-ann", true), ActionMatrix::default());
}

#[test]
fn a_comparison_includes_rules() {
    let world = with_loan();
    let [joe, kim] = ["joe", "kim"].map(|user| actions_of(&world, user, true));
    let found = compare_with_rules([&WhatCan::default(); 2], [&joe, &kim]).differences;

    let [difference] = found.as_slice() else { panic!("{found:?}") };
    assert_eq!((difference.kind, difference.second.len()), (Kind::Action, 0));
    assert_eq!(difference.first.first().unwrap().bounds, days(0, 7));
}

#[test]
fn the_rights_report_has_rules_and_future_loans() {
    let mut world = with_loan();
    world.ok(loan("joe", "managers", "store:nice", days(8, 9)));

    let index = Index::build(&world.state);
    let viewer = world.viewer("acme-ann");
    let found = rights(&world.state, &index, &viewer, "acme", Subject::User("joe")).unwrap();
    let describe = |right: &Right| {
        let source = &found.sources[right.sources[0]];
        format!("{}: {} at {}", right.name, source.through, source.places[0])
    };

    assert_eq!(describe(&found.scopes[0]), "refund/issue: Cashiers › rule till at store:deal");
    assert_eq!(describe(&found.scheduled[0]), "Managers: user group at store:nice");
}
