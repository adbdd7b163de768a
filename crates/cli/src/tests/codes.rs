//! Provokes the codes that released programs branch on, and that no public type lists.

use bailiwick_admin::catalogue;
use bailiwick_admin::export::rows_to_csv;
use bailiwick_admin::parse::{parse_at, parse_delimiter, parse_endpoint, parse_object};
use bailiwick_policy::catalogue::authored;
use bailiwick_policy::object::Platform;
use serde_json::json;

use super::file;
use super::importing::import_options::imported;
use super::in_acme::{done, run};
use crate::testing::Fake;

/// A policy with one mistake of each kind.
const MISTAKES: [&str; 17] = [
    "user-group create Cashiers",
    "user-group create Approvers",
    "user-group create Deputies",
    "user-group may-assign add Approvers Cashiers",
    "rule create low --group Cashiers --allow refund/issue --if 'resource.amount in 0..5' --if 'store is open'",
    "rule create till --group Cashiers --allow refund/issue --if 'resource.amount in 0..50' --if 'store is open'",
    "rule create approve --group Approvers --allow refund/approve --if 'resource.seller != \"principal\"'",
    "rule create cover --group Deputies --allow refund/approve",
    "user create kit --place store:north-7",
    "user create sam --place store:north-7",
    "user-group members add Cashiers kit sam",
    "user-group members add Deputies kit",
    "user-group members add Approvers sam",
    "policy exclusion set duties --user-group Cashiers --user-group Approvers",
    "permission-set create care --grant 'Member Care/Customer PII=V'",
    "user sets add kit care --place store:north-8",
    "follower create pc --place store:north-8",
];

fn with_mistakes() -> Fake {
    let fake = Fake::acme();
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
        ("store hours remove store:north-7", "hours_unknown"),
        ("user-group may-assign add Cashiers Deputies", "may_assign_invalid"),
        ("user-group members add Approvers kit", "exclusion_violated"),
        ("policy exclusion set alone --user-group Cashiers", "exclusion_invalid"),
        ("follower edit pc --enforcement-point pc", "follower_invalid"),
        (
            "check user:kit refund/issue --place store:north-7 resource.amount=60",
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
    let counts = run(&with_mistakes(), "policy lint --json").json()["counts"].clone();
    for code in [
        "exclusion_bypassed",
        "exclusion_violated",
        "hours_missing",
        "limit_ineffective",
        "set_inactive",
        "test_misleading",
        "time_zone_missing",
    ] {
        assert!(counts.get(code).is_some(), "{code}: {counts}");
    }
}

// `endpoint_resource_unknown` cannot be provoked: a change that would leave an endpoint without its
// resource is rejected with `resource_unknown` or `resource_in_use`.
#[test]
fn lint_reports_a_dot_segment_and_a_dropped_role_with_the_released_codes() {
    let fake = Fake::acme();
    done(&fake, "endpoint create GET /v2/../orders");
    done(&fake, "user create kit --place store:north-7");
    done(&fake, "user roles add kit media");

    let mut catalogue = done(&fake, "cluster catalogue show").json();
    catalogue["roles"].as_array_mut().expect("roles").retain(|role| role["id"] != "media");
    let path = file(&fake, "catalogue.json", &catalogue.to_string());
    done(&fake, &format!("cluster catalogue apply {path}"));

    let counts = run(&fake, "policy lint --json").json()["counts"].take();
    for code in ["path_dot_segment", "role_tombstone"] {
        assert_eq!(counts[code], 1, "{code}: {counts}");
    }
}

#[test]
fn an_import_of_users_has_notes_with_the_released_codes() {
    let fake = Fake::acme();
    done(&fake, "user-group create Cashiers");
    let notes = |arguments, text| imported(&fake, arguments, text).json()["notes"]["users"].take();

    let jobs = "id,Name,Store,Group,Status\n\
                kit,Kit,north-7,Cashiers,Active\n\
                kit,Kit,east-1,Cashiers,Terminated\n";
    assert_eq!(notes("users --map active=Status --json", jobs), json!({"row_inactive": ["kit"]}));

    let places = "id,accessibleEntities\nkit,store:east-1\n";
    assert_eq!(notes("users --json", places), json!({"groups_spread": ["kit"]}));
}

/// Only callers of `bailiwick-admin` receive these codes. The CLI reports the same errors as `usage`
/// or `local`, and the management API reports an invalid parameter as `bad_request`.
#[test]
fn the_library_classifies_invalid_input_with_the_released_codes() {
    for (error, code) in [
        (parse_at("eventual").err(), "invalid_consistency"),
        (parse_at("at_least=12").err(), "invalid_receipt"),
        (parse_at("at_exactly=latest").err(), "invalid_revision"),
        (parse_endpoint("/v2/orders").err(), "invalid_endpoint"),
        (parse_object("north-7", None).err(), "invalid_object_id"),
        (parse_object("store:north-7", None).err(), "missing_org"),
        (parse_delimiter("comma").err(), "invalid_layout"),
    ] {
        assert_eq!(error.map(|error| error.code()), Some(code));
    }

    let at_version = |version| Platform { version, ..authored() };
    let stale = catalogue::replace(at_version(1), &at_version(2));
    assert_eq!(stale.unwrap_err().code(), "catalogue_stale");

    // No input makes the programs write rows of different lengths.
    let ragged = rows_to_csv(&[vec![String::new(); 2], vec![String::new(); 3]]);
    assert_eq!(ragged.unwrap_err().code(), "serialization_failed");
}
