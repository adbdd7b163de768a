use bailiwick_policy::action_resource::ActionResource;
use bailiwick_policy::condition::Value;
use bailiwick_rpc::api::{AssumedAnswer, AssumedChecksReply};
use futures::executor::block_on;

use super::*;
use crate::testing::create_store;
use crate::yaml::Budget;

/// Denies everything, with the subject's ID as the reason. It can't decide `user:behind`. After a
/// change, it permits everything. It has no findings.
struct Denier;

impl Checker for Denier {
    async fn check(&self, request: TestChecksRequest) -> Result<TestChecksReply, CallError> {
        let mut answers = Vec::new();
        for check in &request.assumed.checks {
            let reason = check.subject.trim_start_matches("user:").to_owned();
            let decision = match reason.as_str() {
                _ if !request.assumed.given.is_empty() => "permit",
                "behind" => "indeterminate",
                _ => "deny",
            };
            answers.push(AssumedAnswer {
                is_resource_unknown: reason == "scope_missing",
                reply: CheckReply { decision: decision.to_owned(), reason, ..Default::default() },
            });
        }
        Ok(AssumedChecksReply { rejected: None, answers }.into())
    }
}

fn run_text(text: &str, change: Option<&[Command]>) -> Result<TestReport, Aborted> {
    let file = load(text.as_bytes(), Budget::LOCAL).unwrap();
    match block_on(run(&Denier, &[file], None, &At::Local, change))? {
        Outcome::Finished(report) => Ok(report),
        Outcome::Rejected(rejection) => panic!("{rejection}"),
    }
}

fn run_cases(cases: &[&str]) -> Result<TestReport, Aborted> {
    let lines: String =
        cases.iter().map(|case| format!("  - {{scope: a.a_read, subject: {case}}}\n")).collect();
    run_text(&format!("tests:\n{lines}"), None)
}

/// The value of `resource.a.b` that a node reads from the last test of a file.
fn value_sent(text: &str) -> Option<Value> {
    let file = load(text.as_bytes(), Budget::LOCAL).unwrap();
    let check = file.cases.last().unwrap().check(&file.scalars).unwrap();
    let resource = ActionResource::parse(&check.request.resource).unwrap().unwrap();
    resource.properties.get(&"resource.a.b".parse().unwrap()).cloned()
}

#[test]
fn a_value_reaches_the_decision_as_it_is_written() {
    let text = |text: &str| Some(Value::Text(text.into()));
    let number = |digits: &str| Some(Value::Number(digits.parse().unwrap()));
    let case = "subject: user:a, table: gift, do: use, expect: deny";
    for (written, expected) in [
        ("004711", text("004711")),
        ("0x1F", text("0x1F")),
        ("1_000", text("1_000")),
        ("+4712", text("+4712")),
        ("NO", text("NO")),
        (".inf", text(".inf")),
        ("'9.50'", text("9.50")),
        ("\"true\"", text("true")),
        ("!!str 50", text("50")),
        ("'é \"&=#'", text("é \"&=#")),
        ("True", Some(Value::Boolean(true))),
        ("1e3", number("1000")),
        ("50.10", number("50.1")),
        ("50.000000000000000001", number("50.000000000000000001")),
        ("1e999", number("1e999")),
        ("-9007199254740993.5", number("-9007199254740993.5")),
        ("~", None),
    ] {
        for file in [
            format!("tests: [{{name: é, {case}, properties: {{resource.a.b: {written}}}}}]"),
            format!("tests: [{{{case}, properties: {{resource: {{a: {{b: {written}}}}}}}}}]"),
            format!("x-v: &v {written}\ntests: [{{{case}, properties: {{resource.a.b: *v}}}}]"),
            format!(
                "tests: [{{{case}}}]\n---\nx-t: &t\n  properties:\n    resource.a:\n      \
                 b: {written}\ntests: [{{<<: *t, {case}}}]"
            ),
        ] {
            assert_eq!(value_sent(&file), expected, "{file}");
        }
    }
}

#[test]
fn an_assumed_policy_keeps_the_spelling_of_its_values() {
    let text = "tests: [{subject: user:a, expect: deny}]\n\
                assume: {stores: {007: {name: 1.10, zone: no, labels: {a: 'b, c'}}}}";
    let policy = load(text.as_bytes(), Budget::LOCAL).unwrap().assume.unwrap();
    let expected = r#"{"stores": {"007": {"labels": {"a": "b, c"}, "name": 1.10, "zone": no}}}"#;
    assert_eq!(policy, expected);
}

#[test]
fn mismatches_and_unexpected_unknown_objects_fail() {
    let report = run_cases(&[
        "user:ann, expect: deny",
        "user:subject_unknown, expect: deny, reason: subject_unknown",
        "user:ann, expect: permit",
        "user:ann, expect: deny, reason: other",
        "user:ann, expect: deny, obligations: [mask]",
        "user:subject_unknown, expect: deny",
        "user:scope_missing, expect: deny",
    ])
    .unwrap();
    let failed: Vec<usize> = report.failed.iter().map(|failure| failure.test.test).collect();
    assert_eq!((report.tests, failed), (7, vec![3, 4, 5, 6, 7]));
}

#[test]
fn an_indeterminate_decision_aborts_the_run() {
    // The failures of the earlier requests are kept.
    let mut cases = vec!["user:ann, expect: deny"; CHECKS_PER_REQUEST - 1];
    cases.extend(["user:ann, expect: permit", "user:behind, expect: deny"]);
    let aborted = run_cases(&cases).unwrap_err();
    assert_eq!((aborted.error.code(), aborted.failed.len()), ("behind", 1));
}

#[test]
fn empty_files_and_unknown_fields_are_refused() {
    let code = |text: &str| load(text.as_bytes(), Budget::LOCAL).unwrap_err().code();
    assert_eq!(code("tests: []\n"), "tests_empty");
    assert_eq!(code("tests: [{subject: user:a, expect: deny, reasn: x}]\n"), "invalid_yaml");
}

#[test]
fn a_missing_field_is_named_with_the_line_of_its_test() {
    let text = "---\ntests:\n  - subject: user:a\n    resource: /a\n    expect: deny\n---\n\
                tests:\n  - {subject: user:a, module: A/B, expect: deny}\n  \
                - {subject: user:a, expect: deny}\n";
    let report = run_text(text, None).unwrap();
    assert_eq!(report.failed.len(), 3);
    let expected = [(3, "`action`"), (8, "`do`"), (9, "`resource`")];
    for (failure, (line, field)) in report.failed.iter().zip(expected) {
        assert_eq!(failure.test.line, Some(line));
        assert!(failure.message.starts_with(&format!("missing field {field}")), "{failure:?}");
    }
}

#[test]
fn a_change_is_blamed_only_for_the_tests_that_pass_without_it() {
    let case = |rest: &str| format!("  - {{subject: user:a, scope: a.a_read, {rest}}}\n");
    // The last two tests need a second request.
    let text = case("expect: permit").repeat(CHECKS_PER_REQUEST)
        + &case("expect: deny")
        + &case("expect: deny, reason: other");
    let report = run_text(&format!("tests:\n{text}"), Some(&[create_store("a")])).unwrap();
    let failed: Vec<_> =
        report.failed.iter().map(|it| (it.test.test, it.broken_by_change)).collect();
    let last = CHECKS_PER_REQUEST + 2;
    assert_eq!(failed, [(last - 1, Some(true)), (last, Some(false))]);
}
