//! Local limits in policy files.

use bailiwick_policy::model::access_rule::AccessRule;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::outcome::Outcome;

use super::chain::{RULE, assert_amounts, chain, day, limit, printed, wait};
use crate::exit::Exit;
use crate::testing::Fake;
use crate::tests::in_acme::{done, run};
use crate::tests::{Seen, assert_has, file};

fn apply(fake: &Fake, text: &str, flags: &str) -> Seen {
    run(fake, &format!("policy apply {} --yes {flags}", file(fake, "policy.yaml", text)))
}

fn with_limits() -> Fake {
    let fake = chain();
    limit(&fake, "store:york", "--up-to 19.99");
    limit(&fake, "zone:south", &format!("--up-to 30 --until {}", day(2)));
    fake
}

#[test]
fn an_export_has_the_rule_as_written_and_stays_equal_once_a_limit_has_expired() {
    let fake = with_limits();
    let export = done(&fake, "export org").stdout;
    assert_has(&export, "up-to: 19.99");
    assert!(!export.contains("till-york") && export.contains("except: []"), "{export}");

    let is_unchanged = |fake: &Fake| {
        let revision = fake.revision();
        apply(fake, &export, "--prune").exit == Exit::Done && fake.revision() == revision
    };
    assert!(is_unchanged(&fake));
    assert!(is_unchanged(&wait(fake, 3)));
}

#[test]
fn an_export_has_the_section_even_without_limits() {
    assert_has(&done(&chain(), "export org").stdout, "limits: {}");
}

#[test]
fn a_file_without_the_section_keeps_the_limits_and_says_so() {
    let fake = with_limits();
    let seen = apply(&fake, &RULE.replace("50", "60"), "--prune");

    assert_has(&printed(&seen), "keep their local limits: `till`");
    assert_amounts(&fake, &[("york", 19), ("rye", 30), ("web", 60)]);
}

#[test]
fn pruning_warns_of_each_raise() {
    let fake = with_limits();
    let warnings = printed(&apply(&fake, "limits: {}", "--prune"));

    assert_has(&warnings, "19.99 at store:york, which raises the amount there to 50");
    assert_has(&warnings, "30 at zone:south until");
    assert_amounts(&fake, &[("york", 50), ("rye", 50)]);
}

#[test]
fn one_file_turns_a_limit_into_an_exception() {
    let fake = with_limits();
    let excepting = RULE.replace(" }", ", except: ['store:york'] }");
    assert_has(&apply(&fake, &excepting, "").stderr, "remove the limit first");

    let seen = apply(&fake, &(excepting + "limits: { till: { 'store:york': [] } }"), "");
    assert_eq!(seen.exit, Exit::Done, "{seen:?}");
    assert_eq!(run(&fake, "check kim refund/issue amount=1 --place york").exit, Exit::Denied);
    assert_amounts(&fake, &[("rye", 30)]);
}

#[test]
fn a_faulty_limit_is_reported_with_its_line() {
    let fake = with_limits();
    for (entry, message) in [
        ("till:\n    store:york:\n", "the list is missing"),
        ("till:\n    store:york: [{ up-to: £20 }]", "without a currency"),
        ("till:\n    store:york: [{ up-to: 20 }, { up-to: 30 }]", "the same period"),
        ("till:\n    store:york: [{ amount: 20 }]", "amount"),
        ("till:\n    store:leeds: [{ up-to: 20 }]", "does not exist"),
        ("desk:\n    store:york: [{ up-to: 20 }]", "rule not found"),
    ] {
        let refused = apply(&fake, &format!("limits:\n  {entry}\n"), "");
        assert_eq!(refused.exit, Exit::Failed, "{entry}");
        assert_has(&refused.stderr, message);
        assert_has(&refused.stderr, "line ");
    }
}

#[test]
fn a_change_of_the_stored_rules_neither_lifts_a_limit_nor_changes_a_derived_rule() {
    let fake = with_limits();
    let submit = |id: &str, edit: fn(&mut AccessRule)| {
        let before = fake.org("acme").rules.get(id).unwrap().clone();
        let mut after = AccessRule::clone(&before);
        edit(&mut after);

        let changes = vec![Delta { before: Some(Object::Rule(before)), after: Some(after.into()) }];
        let outcome =
            fake.run(Mutation::Apply { org: "acme".parse().unwrap(), changes }.into_command());
        matches!(outcome, Outcome::Committed { .. })
    };
    let raise: fn(&mut AccessRule) =
        |rule| rule.terms.tests = vec!["resource.amount in 0..70".parse().unwrap()];

    assert!(submit("till", |rule| rule.terms.except.clear()));
    assert!(submit("till", raise));
    assert!(!submit("till-york", raise));
    assert_amounts(&fake, &[("york", 19), ("rye", 30), ("web", 70)]);
}

#[test]
fn a_start_that_has_just_passed_does_not_wait_for_a_tick() {
    let fake = wait(with_limits(), 1);
    let start = day(1);
    let text = format!("limits: {{ till: {{ 'store:york': [{{ up-to: 10, from: {start} }}] }} }}");

    assert_eq!(apply(&fake, &text, "").exit, Exit::Done);
    assert_amounts(&fake, &[("york", 10)]);
    let revision = fake.revision();
    assert_eq!((apply(&fake, &text, "").exit, fake.revision()), (Exit::Done, revision));
}
