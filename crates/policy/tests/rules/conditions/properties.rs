//! What a caller writes as a property reaches the tests exactly.

use std::cmp::Ordering;

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::condition::{Clause, Properties, Test, Value, parse_all};
use bailiwick_policy::limits::{NESTED_PROPERTIES_MAX, PROPERTY_BYTES_MAX};
use proptest::prelude::*;

fn write(properties: &[(&str, &str)]) -> Result<ActionResource, String> {
    let owned = properties.iter().map(|(name, text)| (name.to_string(), text.to_string()));
    let mut resource = ActionResource::new("pay", "issue");
    resource.insert_written(&Vec::from_iter(owned))?;
    Ok(resource)
}

/// The properties as a node reads them from the resource of a check.
fn send(properties: &[(&str, &str)]) -> Properties {
    let sent = write(properties).expect("valid properties");
    let received = ActionResource::parse(&sent.to_string()).expect("valid").expect("an action");
    assert_eq!(received, sent);
    received.properties
}

fn holds(test: &str, properties: &Properties) -> bool {
    test.parse::<Test>().expect("a test").holds(properties)
}

#[track_caller]
fn assert_order(number: &str, constant: &str, order: Ordering) {
    let properties = send(&[("resource.n", number)]);
    for (operator, expected) in [
        ("<", order.is_lt()),
        ("<=", order.is_le()),
        ("=", order.is_eq()),
        ("!=", order.is_ne()),
        (">=", order.is_ge()),
        (">", order.is_gt()),
    ] {
        let test = format!("resource.n {operator} {constant}");
        assert_eq!(holds(&test, &properties), expected, "{test} for {number}");
    }
}

#[test]
fn every_json_number_is_compared_exactly() {
    let largest = "9999999999999999999.999999999999999999";
    for (number, constant, order) in [
        ("-1.4210854715202004e-14", "-20", Ordering::Greater),
        ("-1.4210854715202004e-14", "0", Ordering::Less),
        ("6.666666666666666666666666667", "6.666666666666666666", Ordering::Greater),
        ("6.666666666666666666666666667", "6.666666666666666667", Ordering::Less),
        ("-20.0000000000000000000001", "-20", Ordering::Less),
        ("20.0000000000000000000000000000000000000000000", "20", Ordering::Equal),
        ("2000000000000000000000000000000000000000000000E-44", "20", Ordering::Equal),
        ("0.00000000000000000000000000000000000000000002e+45", "20", Ordering::Equal),
        ("0E-30", "0", Ordering::Equal),
        ("-0e99999999999999999999", "0", Ordering::Equal),
        ("1e-99999999999999999999", "0", Ordering::Greater),
        ("-1e-400", "-0.000000000000000001", Ordering::Greater),
        ("18446744073709551615", largest, Ordering::Greater),
        ("1e99999999999999999999", largest, Ordering::Greater),
        ("-1e400", "-9999999999999999999.999999999999999999", Ordering::Less),
    ] {
        assert_order(number, constant, order);
    }
}

#[test]
fn text_that_only_resembles_a_number_stays_text() {
    for text in ["007", "1.", ".5", "+1", "1e", "1e+-2", "--1", "1_000", "NaN", "١", " 5"] {
        let properties = send(&[("resource.n", text)]);
        assert_eq!(properties.resource.text("n"), Some(text));
    }
}

#[test]
fn clauses_differ_by_the_numbers_between_adjacent_constants() {
    let clause = |text| Clause { tests: parse_all(text).unwrap(), ..Clause::default() };
    let narrow = clause("resource.n <= 1");
    let wide = clause("resource.n < 1.000000000000000001");
    assert!(narrow.is_covered_by(&[&wide]));
    assert!(!wide.is_covered_by(&[&narrow]));
}

#[test]
fn dots_reach_into_objects() {
    let till = r#"{"drawer": {"open": true}, "lane": 3, "a b": 1, "tags": [1], "id": 1, "id": 1}"#;
    let properties = send(&[
        ("context.till", till),
        ("context.till.lane", "4"),
        ("resource", r#"{"amount": 1e-30}"#),
    ]);
    let found = properties.iter().map(|(name, value)| format!("{name} = {value}"));
    assert_eq!(
        Vec::from_iter(found),
        ["resource.amount = 1e-30", "context.till.drawer.open = true", "context.till.lane = 4"]
    );
}

#[test]
fn a_large_object_does_not_displace_shallower_properties() {
    let items = Vec::from_iter((0..NESTED_PROPERTIES_MAX).map(|at| format!(r#""i{at}": 1"#)));
    let sale = format!(r#"{{"items": {{{}}}, "total": 9}}"#, items.join(","));
    let properties = send(&[("resource.sale", &sale)]);
    assert!(holds("resource.sale.total = 9", &properties));
    assert!(properties.iter().count() <= NESTED_PROPERTIES_MAX);
}

#[test]
fn a_property_may_be_as_long_as_in_authzen() {
    let longest = "ж".repeat(PROPERTY_BYTES_MAX / 2);
    let properties = send(&[("resource.note", &longest), ("context.note", &longest)]);
    assert_eq!(properties.resource.text("note"), Some(longest.as_str()));

    let error = write(&[("resource.note", &format!("{longest}!"))]).unwrap_err();
    assert_eq!(error, "property `resource.note` is longer than 8192 bytes");
}

proptest! {
    #[test]
    fn numbers_are_ordered_as_scaled_integers_are(
        constant in -99_i128..99,
        offset in -2_i128..=2,
        scale in 0_u32..35,
    ) {
        let number = format!("{}e-{scale}", constant * 10_i128.pow(scale) + offset);
        assert_order(&number, &constant.to_string(), offset.cmp(&0));
    }

    #[test]
    fn any_text_survives_the_resource(text in r"(?s).{0,20}|null|true|1e30|\[1\]|\{\}") {
        let json = serde_json::to_string(&text).unwrap();
        let properties = send(&[("resource.note", &json)]);
        prop_assert_eq!(properties.resource.get("note"), Some(&Value::Text(text.into())));
    }
}
