//! Provokes the codes that released programs branch on, and that no public type lists.

use bailiwick_policy::version::ClusterVersion;

use super::in_acme::{done, run};
use crate::testing::Fake;

/// A policy with one mistake of each kind.
const MISTAKES: [&str; 17] = [
    "user-group create Cashiers",
    "user-group create Approvers",
    "user-group create Deputies",
    "user-group may-assign add Approvers Cashiers",
    "rule set till --group Cashiers --allow refund/issue --if 'resource.amount <= 50' --if 'store is open'",
    "rule set low --group Cashiers --allow refund/issue --if 'resource.amount in 0..5' --if 'store is open'",
    "rule set approve --group Approvers --allow refund/approve --if 'resource.seller != principal'",
    "rule set cover --group Deputies --allow refund/approve",
    "user create kit --place store:north-7",
    "user create sam --place store:north-7",
    "user-group members add Cashiers kit sam",
    "user-group members add Deputies kit",
    "user-group members add Approvers sam",
    "exclusion set duties --user-group Cashiers --user-group Approvers",
    "permission-set create care --grant 'Member Care/Customer PII=V'",
    "user sets add kit care --place store:north-8",
    "follower create pc --place store:north-8",
];

fn with_mistakes() -> Fake {
    let fake = Fake::acme_at(ClusterVersion::V4);
    for line in MISTAKES {
        done(&fake, line);
    }
    fake
}

#[test]
fn commands_fail_with_the_released_codes() {
    let fake = with_mistakes();
    for (line, code) in [
        ("rule remove other", "rule_unknown"),
        ("rule edit till --except-place org", "rule_invalid"),
        ("hours remove store:north-7", "hours_unknown"),
        ("user-group may-assign add Cashiers Deputies", "may_assign_invalid"),
        ("user-group members add Approvers kit", "exclusion_violated"),
        ("follower edit pc --enforcement-point pc", "follower_invalid"),
        (
            "check --subject user:kit --table refund --do issue --place store:north-7 --property resource.amount=60",
            "condition_failed",
        ),
    ] {
        let seen = run(&fake, &format!("{line} --json"));
        assert!(
            seen.stdout.contains(&format!("\"{code}")),
            "{line}: {}{}",
            seen.stdout,
            seen.stderr
        );
    }
}

#[test]
fn lint_reports_the_released_codes() {
    let counts = run(&with_mistakes(), "lint --json").json()["counts"].clone();
    for code in [
        "exclusion_bypassed",
        "exclusion_violated",
        "hours_missing",
        "limit_ineffective",
        "lower_limit_missing",
        "set_inactive",
        "test_misleading",
        "time_zone_missing",
    ] {
        assert!(counts.get(code).is_some(), "{code}: {counts}");
    }
}
