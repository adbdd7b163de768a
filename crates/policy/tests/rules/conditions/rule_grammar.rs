//! The tests of rules: their text, their types and their comparison.

use bailiwick_fixtures::chain::{chain, rule, terms};
use bailiwick_fixtures::people::places;
use bailiwick_fixtures::world::*;
use bailiwick_policy::condition::{Clause, Facts, Property, PropertyType, RuleTest, Test, Value};
use bailiwick_policy::place::Place;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::subsequence;
use serde_json::{from_value, json};

const NEW_FORMS: [&str; 4] = [
    "resource.amount in -0.5..49.99",
    "resource.amount <= resource.paid",
    "context.limit > action.size",
    "store is open",
];

#[test]
fn a_test_of_a_rule_is_stored_as_it_is_written() {
    let others = [
        "context.cashier = subject",
        "context.cashier != subject",
        r#"context.cashier != "subject""#,
        r#"resource.code in "0..50"|"resource.paid"|"a and b"|open"#,
        "resource.amount in 5..5",
        "resource.amount >= 0",
        "context.ip in 192.0.2.0/24",
        "creator != subject",
        "time in Fri-Mon 22:00-06:00",
    ];
    for text in NEW_FORMS.into_iter().chain(others) {
        let test: RuleTest = id(text);
        assert_eq!(json!(test), json!(text));
        assert_eq!(from_value::<RuleTest>(json!(text)).unwrap(), test);
    }
    assert_eq!(id::<RuleTest>(" resource.a  in 0 .. 5.0").to_string(), "resource.a in 0..5");
}

#[test]
fn subject_is_a_person_in_a_rule_and_stays_text_in_a_stored_table() {
    let bare = "resource.soldBy != subject";
    let in_table: Test = from_value(json!(bare)).unwrap();

    assert_eq!(id::<RuleTest>(bare).lowered()[0].kind(), Some(PropertyType::Person));
    assert_eq!(in_table.kind(), Some(PropertyType::Text));
    assert_eq!(id::<RuleTest>(r#"resource.soldBy != "subject""#).lowered(), [in_table]);
    assert!(bare.parse::<Test>().is_err());
}

#[test]
fn a_table_cannot_decode_what_only_rules_have() {
    for text in NEW_FORMS {
        assert!(from_value::<Test>(json!(text)).is_err(), "{text}");
    }
    assert!(from_value::<PropertyType>(json!("person")).is_err());
}

#[test]
fn a_faulty_test_of_a_rule_is_rejected_with_a_remedy() {
    for (text, remedy) in [
        ("", "such as `resource.amount in 0..50`"),
        ("resource.amount is 5", "such as `resource.amount in 0..50`"),
        ("amount in 0..50", "expected resource.NAME"),
        ("resource.amount in 50..0", "write `0..50`"),
        ("resource.amount = 0..50", "write `resource.amount in 0..50`"),
        ("resource.amount in ..50", "use <= or >="),
        ("resource.amount in 0..=50", "two decimal numbers"),
        ("resource.amount in 0..5|7..9", "two decimal numbers"),
        ("resource.amount = resource.paid", "both <= and >="),
        ("resource.amount <= resource.amount", "two different ones"),
        ("resource.by in subject|kim", "compared as text"),
        ("resource.by != Subject", "`PROPERTY != subject`"),
        ("resource.by != creator", "compared as text"),
        ("subject != resource.by", "write `subject` last"),
        ("store is closed", "expected `store is open`"),
        ("store is open and creator != subject", "separately"),
    ] {
        let error = text.parse::<RuleTest>().unwrap_err();
        assert!(error.contains(remedy), "{text}: {error}");
    }
}

#[test]
fn a_property_has_one_type_in_an_action_and_the_right_one_of_a_pair_no_other_use() {
    let mut world = chain();
    let tests = ["resource.amount >= resource.paid", "context.cashier != subject"];
    world.ok(rule("first", "cashiers", "refund/issue", &tests));

    for (test, remedy) in [
        ("resource.amount = high", "one type"),
        ("context.cashier = kim", "one type"),
        ("resource.paid in 0..50", "second name"),
        ("resource.fee >= resource.paid", "second name"),
        ("resource.paid >= resource.amount", "swap the sides"),
    ] {
        let message = world.rejection(rule("second", "managers", "refund/issue", &[test])).message;
        assert!([remedy, test, "`first`"].iter().all(|it| message.contains(it)), "{message}");
        world.ok(rule("other", "managers", "refund/view", &[test]));
    }

    let compatible = ["resource.amount > resource.paid", "resource.amount >= context.float"];
    world.ok(rule("second", "managers", "refund/issue", &compatible));
}

#[test]
fn tests_that_no_request_meets_are_invalid() {
    for tests in [
        ["resource.a in 0..5", "resource.a > 5"],
        ["resource.a < resource.b", "resource.a >= resource.b"],
        ["resource.a < resource.b", "resource.a = text"],
        ["context.by = subject", "context.by != subject"],
        ["resource.a in 1|one", "store is open"],
    ] {
        assert!(terms("cashiers", "refund/issue", &tests).check_tests().is_err(), "{tests:?}");
    }
}

#[test]
fn a_comparison_says_when_it_gives_up() {
    let mut flags = Vec::new();
    for number in 0..11 {
        flags.extend([true, false].map(|value| clause(&[&format!("context.f{number} = {value}")])));
    }
    let all_given = (0..11).map(|number| id(&format!("context.f{number} in true|false")));
    let own = Clause { tests: all_given.collect(), ..Clause::default() };
    let flags = Vec::from_iter(&flags);

    assert_eq!(own.coverage(&flags[..1]), Some(false));
    assert_eq!(own.coverage(&flags[..2]), Some(true));
    assert_eq!(own.coverage(&flags), None);
}

fn clause(tests: &[&str]) -> Clause {
    terms("cashiers", "refund/issue", tests).clause()
}

fn any_clause() -> impl Strategy<Value = Clause> {
    let tests = vec![
        "resource.amount in 1..3",
        "resource.amount <= 1",
        "resource.amount > 1",
        "resource.amount <= resource.paid",
        "resource.amount < resource.paid",
        "resource.amount >= resource.paid",
        "context.cashier = subject",
        "context.cashier != subject",
        "store is open",
    ];
    let except = prop_oneof![Just(Vec::new()), subsequence(&["zone:a", "concept:b"], 1..=2)];
    (subsequence(tests, 1..=2), except).prop_map(|(tests, except)| {
        let mut terms = terms("cashiers", "refund/issue", &tests);
        terms.except = places(&except);
        terms.clause()
    })
}

#[derive(Clone, Default)]
struct Given {
    amount: Option<Value>,
    paid: Option<Value>,
    is_cashier: Option<bool>,
    is_open: Option<bool>,
    within: Option<Vec<Place>>,
}

impl Facts for Given {
    fn property(&self, property: &Property) -> Option<&Value> {
        if &*property.name == "amount" { self.amount.as_ref() } else { self.paid.as_ref() }
    }

    fn is_subject(&self, _: &Property) -> Option<bool> {
        self.is_cashier
    }

    fn is_store_open(&self) -> Option<bool> {
        self.is_open
    }

    fn is_outside(&self, places: &[Place]) -> Option<bool> {
        Some(!self.within.as_ref()?.iter().any(|place| places.contains(place)))
    }
}

fn every_request() -> Vec<Given> {
    let number = |it: i64| Some(Value::Number(it.into()));
    let mut amounts = vec![(None, number(1))];
    for it in 0..=4 {
        amounts.extend(
            [None, number(it - 1), number(it), number(it + 1)].map(|paid| (number(it), paid)),
        );
    }
    let stores: [&[&str]; 4] = [&[], &["zone:a"], &["concept:b"], &["zone:a", "concept:b"]];
    let stores = Vec::from_iter(stores.into_iter().map(|it| Some(places(it))).chain([None]));

    let people = [None, Some(false), Some(true)];
    itertools::iproduct!(amounts, people, [Some(false), Some(true)], stores)
        .map(|((amount, paid), is_cashier, is_open, within)| Given {
            amount,
            paid,
            is_cashier,
            is_open,
            within,
        })
        .collect()
}

#[test]
fn two_numbers_are_compared_exactly_or_not_at_all() {
    let test = &clause(&["resource.amount <= resource.paid"]).tests[0];
    for (amount, paid, holds) in [
        ("50.00", "5e1", true),
        ("0.30000000000000004", "0.3", false),
        ("50.0000000000000000001", "50", false),
        ("50", "50.0000000000000000001", true),
        ("-1e-30", "0", true),
        ("1e-30", "1e-30", true),
        ("2e-30", "1e-30", false),
        ("1e31", "1e30", false),
        ("5", "\"50\"", false),
    ] {
        let [amount, paid] = [amount, paid].map(|text| Some(Value::parse(text)));
        let given = Given { amount, paid, ..Given::default() };
        assert_eq!(test.holds(&given), holds, "{:?} {:?}", given.amount, given.paid);
    }
}

proptest! {
    #[test]
    fn the_coverage_of_rules_equals_trying_every_request(one in any_clause(), others in vec(any_clause(), 0..12)) {
        let meets = |clause: &Clause, given: &Given| clause.tests.iter().all(|it| it.holds(given));
        let mut admitted = every_request().into_iter().filter(|given| meets(&one, given));
        let expected = admitted.all(|given| others.iter().any(|other| meets(other, &given)));

        prop_assert_eq!(one.coverage(&Vec::from_iter(&others)), Some(expected));
    }
}
