//! The conditions of rules and tables. The input is tests joined with `and`, or an action resource.

use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::condition::{Clause, Properties, RuleTest, parse_all, split_tests};
use bailiwick_policy::limits::{ACTION_RESOURCE_BYTES_MAX, ROW_TESTS_MAX};

pub fn check(input: &[u8]) {
    let Ok(text) = str::from_utf8(input) else { return };
    if let Ok(Some(resource)) = ActionResource::parse(text)
        && let written = resource.to_string()
        && written.len() <= ACTION_RESOURCE_BYTES_MAX
    {
        let read = ActionResource::parse(&written).expect("valid").expect("an action");
        assert_eq!(ActionResource { time: resource.time, ..read }, resource);
    }

    for test in split_tests(text).into_iter().flat_map(str::parse::<RuleTest>) {
        assert_eq!(test.to_string().parse::<RuleTest>().as_ref(), Ok(&test), "the text is stored");
        assert!(!test.lowered().iter().any(|it| it.holds(&Properties::default())), "{test}");
    }

    let Ok(mut tests) = parse_all(text) else { return };
    tests.truncate(ROW_TESTS_MAX);
    let row = Clause { tests, ..Clause::default() };
    assert_eq!(parse_all(&row.to_string()).as_ref(), Ok(&row.tests), "the text is stored");
    for test in &row.tests {
        assert!(!test.holds(&Properties::default()), "a missing fact fails `{test}`");
        assert!(row.is_covered_by(&[&Clause { tests: vec![test.clone()], ..Clause::default() }]));
    }
}
