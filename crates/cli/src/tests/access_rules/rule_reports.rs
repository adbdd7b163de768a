//! Rules and loans in previews, `who-can`, `what-can`, `compare` and `policy matrix actions`.

use serde_json::json;

use super::rules::{field, shop};
use crate::testing::Fake;
use crate::tests::assert_has;
use crate::tests::in_acme::done;

const LOAN: &str = "user-group members add Cashiers max --place store:east-1 --until 7d";

#[test]
fn every_report_names_the_rule_and_the_place_of_a_loan() {
    let fake = shop();
    let preview = done(&fake, &format!("--dry-run {LOAN}")).stdout;
    assert_has(&preview, "refund/issue: up to 50 (rule till-refund) at store:east-1");
    done(&fake, LOAN);

    for (line, expected) in [
        (
            "who-can refund/issue --place store:east-1",
            ["user:max", "till-refund (rule) via Cashiers"],
        ),
        ("what-can user:max", ["till-refund", "store:east-1"]),
        (
            "policy compare user:kim user:max",
            ["issue refund if resource.amount in 0..50", "store:east-1 until"],
        ),
        ("policy matrix actions", ["till-refund", "up to 50"]),
    ] {
        let seen = done(&fake, line);
        expected.iter().for_each(|text| assert_has(&seen.stdout, text));
        assert!(!format!("{seen:?}").contains("no access"), "{seen:?}");
    }
}

#[test]
fn a_rule_has_no_row_number_in_json() {
    let expected = json!([{
        "entity": "refund",
        "action": "issue",
        "row": 0,
        "rule": "till-refund",
        "conditions": "resource.amount in 0..50",
        "own_only": false,
        "places": ["store:north-7"],
    }]);
    assert_eq!(field(&shop(), "what-can user:kim", "actions"), expected);
}

#[test]
fn what_can_and_compare_show_the_groups_that_an_admin_may_assign() {
    let fake = Fake::acme();
    for line in [
        "user-group create Cashiers",
        "user-group create Hiring",
        "user-group may-assign add Hiring Cashiers",
        "user create max --type admin --place store:north-7",
        "user create may --type admin --place store:north-7",
        "user-group members add Hiring max",
    ] {
        done(&fake, line);
    }

    let report = done(&fake, "what-can user:max --json").json();
    assert_eq!(report["may_assign"][0]["group"], "cashiers");
    assert_eq!(report["may_assign"][0]["places"][0], "store:north-7");
    assert_has(
        &done(&fake, "policy compare user:max user:may").stdout,
        "may-assign user-group:cashiers",
    );
}
