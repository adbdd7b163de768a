//! A denial names its true reason, and the row and test that the caller meant.

use bailiwick_fixtures::world::operator;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::{Context, Reason, Subject};
use bailiwick_policy::decide::selection::Asked;
use bailiwick_policy::decide::{PolicyView, decide};
use bailiwick_policy::preview::preview;
use serde_json::{Value as Json, json};

use super::{apply, build};

fn shop(rows: &[&[&str]]) -> Json {
    let row = |tests: &&[&str]| {
        let is_limited = tests.iter().any(|test| test.contains("<="));
        let tests = [*tests, is_limited.then_some("resource.amount >= 0").as_slice()].concat();
        json!({"action": "issue", "require": tests, "scopes": ["pay.small"]})
    };
    let properties = json!({
        "resource.amount": "number",
        "resource.currency": "text",
        "resource.state": "text",
        "context.mfa": "boolean",
        "context.ip": "address",
    });
    let rows = Vec::from_iter(rows.iter().map(row));
    json!({
        "entities": {"pay": "Pay"},
        "scopes": {"pay.small": {}},
        "action-tables": {"pay": {"properties": properties, "rows": rows}},
        "access-controls": {"till": {"name": "Till", "scopes": ["pay.small"]}},
        "user-groups": {"staff": {"name": "Staff", "controls": [{"id": "till"}]}},
        "users": {
            "clerk": {"name": "Clerk", "type": "standard", "places": ["org"], "groups": [{"id": "staff"}]},
            "guest": {"name": "Guest", "type": "standard", "places": ["org"]},
        },
    })
}

fn check(view: &PolicyView, user: &str, resource: &str) -> (DecisionReason, Option<String>) {
    let asked = Asked::parse("", resource).expect("an action");
    let target = asked.target(&view.state, "acme", Context::default(), || None);
    let selected = target.check(&view.index, "acme", Subject::User(user));
    let decision = decide(&view.index, &selected.request);
    (selected.reason(decision), selected.detail(decision))
}

fn detail(view: &PolicyView, query: &str) -> String {
    check(view, "clerk", &format!("action:pay/issue?{query}")).1.expect("a detail")
}

#[test]
fn each_cause_has_its_own_reason() {
    let (_, view) = build(shop(&[&["resource.amount <= 20"]]));
    for (user, resource, expected) in [
        ("clerk", "action:pay/issue?resource.amount=20", Reason::PermitScope.into()),
        ("clerk", "action:pay/issue?resource.amount=21", DecisionReason::ConditionFailed),
        ("clerk", "action:pay/void", DecisionReason::ActionUnknown),
        ("guest", "action:pay/issue?resource.amount=21", Reason::ScopeMissing.into()),
        ("nobody", "action:pay/void", Reason::SubjectUnknown.into()),
    ] {
        let (reason, detail) = check(&view, user, resource);
        assert_eq!(reason, expected, "{user} {resource}");
        assert_eq!(detail.is_some(), expected == DecisionReason::ConditionFailed);
    }
}

#[test]
fn the_row_for_the_requests_currency_is_named() {
    let (_, view) = build(shop(&[
        &["resource.amount <= 9000", "resource.currency = JPY"],
        &["resource.amount <= 60", "resource.currency in EUR|CHF", "context.mfa = true"],
        &["resource.amount <= 700", "resource.currency = SEK", "resource.state != held"],
    ]));
    for (query, expected) in [
        ("resource.amount=75&resource.currency=CHF", "row 2 requires resource.amount <= 60"),
        ("resource.amount=5&resource.currency=EUR", "row 2 requires context.mfa = true"),
        (
            "resource.amount=800&resource.currency=SEK&resource.state=held",
            "row 3 requires resource.state != held",
        ),
        ("resource.amount=1e5&resource.currency=NOK", "row 1 requires resource.currency = JPY"),
    ] {
        let detail = detail(&view, query);
        assert!(detail.starts_with(expected), "{query}: {detail}");
    }
}

#[test]
fn a_wrong_type_is_named() {
    for (test, query, found) in [
        ("resource.amount <= 20", r#"resource.amount="7.25""#, r#"the text "7.25", not a number"#),
        ("resource.amount <= 20", "resource.amount=2e40", "2e40"),
        ("resource.amount <= 20", "", "missing or cannot be read as a number"),
        ("resource.state != held", "resource.state=7", "the number 7, not text"),
        ("context.mfa = true", "context.mfa=yes", "the text yes, not a boolean"),
        ("context.ip in 192.0.2.0/24", "context.ip=till", "the text till, not an address"),
        ("context.ip in 192.0.2.0/24", "context.ip=192.0.3.1", r#""192.0.3.1""#),
    ] {
        let (_, view) = build(shop(&[&[test]]));
        let property = test.split(' ').next().unwrap();
        assert_eq!(
            detail(&view, query),
            format!("row 1 requires {test}, but {property} is {found}")
        );
    }
}

/// A shop in which the clerk lacks the scope for held payments.
fn with_stricter_rows(conditions: &[(Json, bool)]) -> PolicyView {
    let stricter = conditions.iter().map(|(equals, optional)| {
        let when =
            json!({"of": "resource", "property": "held", "equals": equals, "optional": optional});
        json!({"action": "issue", "when": when, "scopes": ["pay.pay_manage"]})
    });
    let rows = stricter.chain([json!({"action": "issue", "scopes": ["pay.small"]})]);

    let mut file = shop(&[]);
    file["action-tables"]["pay"] = json!({"rows": Vec::from_iter(rows)});
    build(file).1
}

#[test]
fn a_missing_or_mistyped_property_skips_only_an_optional_row() {
    let queries = ["resource.held=false", "resource.held=true", "", "resource.held=\"true\""];

    for (conditions, expected) in [
        (vec![(json!(true), false)], ["scope_missing", "condition_failed", "condition_failed"]),
        (vec![(json!(true), true)], ["scope_missing", "permit_scope", "permit_scope"]),
        (
            vec![(json!(true), false), (json!("true"), false)],
            ["scope_missing", "condition_failed", "scope_missing"],
        ),
    ] {
        let view = with_stricter_rows(&conditions);
        let [ordinary, others @ ..] = queries
            .map(|query| check(&view, "clerk", &format!("action:pay/issue?{query}")).0.as_str());

        assert_eq!((ordinary, others), ("permit_scope", expected), "{conditions:?}");
    }

    assert_eq!(
        detail(&with_stricter_rows(&[(json!(true), false)]), "resource.hold=true"),
        "row 2 requires resource.held != true, but resource.held is missing or cannot be read as a \
         boolean"
    );
}

#[test]
fn a_new_store_without_a_time_zone_gets_a_warning() {
    let (world, _) = build(shop(&[&["time in Mon 08:00-20:00"]]));
    let stores = json!({"stores": {
        "bare": {"name": "Bare"},
        "oslo": {"name": "Oslo", "details": {"time_zone": "Europe/Oslo"}},
    }});
    let planned =
        preview(&world.state, &operator(), &[apply(&world, stores)], world.state.tick, false);
    let warning = planned.warnings.iter().find(|it| it.contains("without a time zone")).unwrap();
    assert!(warning.contains("bare") && !warning.contains("oslo"), "{warning}");
}
