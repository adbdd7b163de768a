use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::ids::Tick;

/// 2027-03-26 is a Friday. British summer time starts on the 28th, at 01:00 UTC.
const FRIDAY_MS: u64 = 1_806_019_200_000;
const HOUR_MS: u64 = 3_600_000;

#[derive(Default, Debug)]
struct Given {
    values: Vec<(&'static str, Value)>,
    is_creator: Option<bool>,
    time: Option<MinuteOfWeek>,
}

impl Facts for Given {
    fn property(&self, property: &Property) -> Option<&Value> {
        self.values.iter().find(|(name, _)| **name == *property.name).map(|(_, value)| value)
    }

    fn is_creator(&self) -> Option<bool> {
        self.is_creator
    }

    fn local_time(&self) -> Option<MinuteOfWeek> {
        self.time
    }
}

fn test(text: &str) -> Test {
    text.parse().unwrap()
}

fn london(hours: u64) -> Option<MinuteOfWeek> {
    MinuteOfWeek::in_zone(Tick(FRIDAY_MS + hours * HOUR_MS), "Europe/London")
}

#[test]
fn a_test_is_written_as_it_is_read() {
    for text in [
        "resource.amount <= 49.99",
        "resource.amount > -0.5",
        "context.mfa = true",
        "resource.state != void",
        r#"resource.code in open|"007"|"a|b"|"say \"and\" and"|"true"|"""#,
        "context.ip in 192.0.2.0/24|2001:db8::/32",
        "creator != subject",
        "time in Fri-Mon|Wed 22:00-06:00",
    ] {
        assert_eq!(test(text).to_string(), text);
        assert_eq!(parse_all(&format!("{text} and {text}")), Ok(vec![test(text); 2]));
    }
    assert_eq!(test("resource.amount<=50.0").to_string(), "resource.amount <= 50");
}

#[test]
fn a_value_that_reads_like_a_person_needs_quotes() {
    for word in ["subject", "Subject", "creator", "time", "subject_id", "creatorEmail", "soldBy"] {
        for form in ["resource.by != _", "resource.by = _", "context.by in open|_"] {
            let bare = form.replace('_', word);
            let quoted = form.replace('_', &format!("\"{word}\""));

            let error = bare.parse::<Test>().unwrap_err();
            assert!(error.contains("would be compared as text"), "{bare}: {error}");
            assert_eq!(test(&quoted).to_string(), quoted);
            assert_eq!(test(&quoted).misleading_value(), Some(word));
        }
    }
    for word in ["subjective", "standby", "timeout", "action_required"] {
        assert_eq!(test(&format!("resource.state != {word}")).misleading_value(), None);
    }
}

#[test]
fn a_stored_test_decodes_and_encodes_without_quotes() {
    let stored = serde_json::json!("resource.soldBy != subject");
    let decoded: Test = serde_json::from_value(stored.clone()).unwrap();

    assert_eq!(decoded, test(r#"resource.soldBy != "subject""#));
    assert_eq!(serde_json::to_value(&decoded).unwrap(), stored);
}

#[test]
fn a_faulty_test_is_rejected_with_the_expected_form() {
    for (text, form) in [
        ("amount <= 50", "expected resource.NAME"),
        ("resource.amount", "PROPERTY OPERATOR VALUE"),
        ("resource.amount ~ 5", "PROPERTY OPERATOR VALUE"),
        ("resource.amount == 5", "invalid value `= 5`"),
        ("resource.amount <= 1e30", "a decimal number"),
        ("resource.amount = 1e30", "more than 19 digits"),
        ("resource.amount != 1e-30", "18 after it"),
        ("resource.amount <= 1,000", "a decimal number"),
        ("resource.code = 007", "double quotes"),
        ("resource.a = b or resource.c = d", "double quotes"),
        ("context.ip in 192.0.2.7/24", "write `192.0.2.0/24`"),
        ("context.ip != 192.0.2.7", "with `in`"),
        ("creator = bob", "creator = subject"),
        ("time in Mon 08:00-08:00", "DAYS FROM-TO"),
        ("time in Mon 08:00-24:01", "DAYS FROM-TO"),
    ] {
        let error = text.parse::<Test>().unwrap_err();
        assert!(error.contains(form), "{text}: {error}");
    }
}

#[test]
fn a_missing_or_mistyped_fact_fails_every_test() {
    let holds = |text: &str, value: Option<&str>| {
        let values = Vec::from_iter(value.map(|value| ("a", Value::parse(value))));
        test(text).holds(&Given { values, ..Given::default() })
    };
    for (text, meets, fails) in [
        ("resource.a <= 50", "50.00", ["50.000000000000000001", "\"5\""]),
        ("resource.a != void", "open", ["void", "5"]),
        ("resource.a in 192.0.2.0/24", "::ffff:192.0.2.9", ["192.0.3.0", "192.0.2.0/24"]),
    ] {
        assert!(holds(text, Some(meets)) && !holds(text, None), "{text}");
        assert!(fails.iter().all(|value| !holds(text, Some(value))), "{text}");
    }
    assert!(!holds("creator != subject", None) && !holds("time in Mon-Sun 00:00-24:00", None));
}

#[test]
fn a_window_crosses_midnight_and_follows_summer_time() {
    let is_open = |hours| {
        test("time in Sat 22:00-06:00").holds(&Given { time: london(hours), ..Given::default() })
    };
    // The night ends at 05:00 UTC, because the clocks have gone forward.
    assert_eq!([29, 45, 46, 52, 53].map(is_open), [false, false, true, true, false]);
    assert_eq!(MinuteOfWeek::in_zone(Tick(FRIDAY_MS), "Europe/Nowhere"), None);
}

fn clause() -> impl Strategy<Value = Clause> {
    let tests = select(
        &[
            "resource.n <= 1",
            "resource.n < 2",
            "resource.n > 1",
            "resource.n >= 2",
            "resource.n = 2",
            "resource.n != 1",
            "resource.t = a",
            "resource.t != a",
            "resource.t in a|b",
            "context.ip in 10.0.0.0/31",
            "context.ip in 10.0.0.0",
            "context.ip in 10.0.0.1|10.0.0.2",
            "creator = subject",
            "creator != subject",
            "time in Fri 00:00-02:00",
            "time in Fri 02:00-04:00",
            "time in Thu 23:00-03:00",
        ][..],
    )
    .prop_map(test);
    (vec(tests.clone(), 0..3), vec(tests, 0..2)).prop_map(|(tests, unless)| Clause {
        tests,
        unless,
        is_own: false,
    })
}

/// One request for each combination of boundary values.
fn every_request() -> Vec<Given> {
    let options = |name: &'static str, texts: &[&str]| -> Vec<Option<(&'static str, Value)>> {
        texts.iter().map(|it| Some((name, Value::parse(it)))).chain([None]).collect()
    };
    // The last is Thursday 23:00, after the clocks have gone forward.
    let times = [None, london(0), london(2), london(3), london(4), london(166)];
    let mut all = Vec::new();
    for n in options("n", &["0", "1", "1.5", "2", "3"]) {
        for t in options("t", &["a", "b", "c"]) {
            for ip in options("ip", &["10.0.0.0", "10.0.0.1", "10.0.0.2", "10.0.0.3"]) {
                for is_creator in [None, Some(false), Some(true)] {
                    let values = || [&n, &t, &ip].into_iter().flatten().cloned().collect();
                    all.extend(times.map(|time| Given { values: values(), is_creator, time }));
                }
            }
        }
    }
    all
}

proptest! {
    #[test]
    fn coverage_equals_trying_every_boundary_value(one in clause(), others in vec(clause(), 0..6)) {
        let meets = |clause: &Clause, given: &Given| {
            clause.narrow(|test| Some(test.holds(given))).is_some()
        };
        let is_covered = |given: &Given| !meets(&one, given) || others.iter().any(|it| meets(it, given));
        let expected = every_request().iter().all(is_covered);
        prop_assert_eq!(one.is_covered_by(&Vec::from_iter(&others)), expected);
    }
}
