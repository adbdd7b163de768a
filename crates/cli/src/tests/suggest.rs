//! `access-group suggest` from recorded calls and decision logs, and the matrix's unused cells.

use bailiwick_policy::audit_retention::DAY_MS;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::calls::Caller;
use serde_json::json;

use super::{Exit, assert_has, bailiwick, done, file, shelled};
use crate::testing::{Fake, NOW};

/// A month in which two stores and an application with the group Wide have made calls.
fn with_calls() -> Fake {
    let fake = Fake::acme();
    fake.dead.borrow_mut().clear();

    for line in [
        "endpoint create GET /v2/customers/{id} --resource Customer",
        "endpoint resource create Points",
        "endpoint create GET /v2/points --resource Points",
        "access-group create Wide --grant Customer=RW --grant Points=R",
        "store allocate north-7 north-8 east-1 --group Wide --yes",
        "application create erp --name ERP --no-roles --without-key --group Wide",
        "user create nell --name Nell --type admin --place zone:east",
        "credential create user nell-key --user nell",
    ] {
        done(&fake, line);
    }

    let store = |code: &str| Caller::Store(code.parse().unwrap());
    for (caller, endpoint, day) in [
        (store("north-7"), "POST /v2/customers", 39),
        (store("north-7"), "GET /v1/gone", 39),
        (store("east-1"), "DELETE /v2/customers/{}", 20),
        (store("east-1"), "GET /v2/customers/{}", 2),
        (Caller::Application("erp".parse().unwrap()), "GET /v2/points", 39),
    ] {
        fake.record_call("acme", &caller, endpoint, Tick(NOW + day * DAY_MS));
    }
    fake.later(40 * DAY_MS)
}

/// The suggested grants, each as `RESOURCE LEVELS [ENDPOINTS]`.
fn grants(fake: &Fake, arguments: &str) -> Vec<String> {
    let json = done(fake, &format!("access-group suggest --json {arguments}")).json();
    let describe = |grant: &serde_json::Value| {
        let only = grant.get("only").map(|only| format!(" {only}")).unwrap_or_default();
        format!("{} {}{only}", grant["resource"], grant["levels"]).replace('"', "")
    };
    json["grants"].as_array().unwrap().iter().map(describe).collect()
}

#[test]
fn ag_33_the_callers_the_period_and_the_granularity_select_the_grants() {
    let fake = with_calls();

    assert_eq!(grants(&fake, "--group Wide"), ["Customer Write", "Points Read"]);
    assert_eq!(grants(&fake, "--group Wide --since 60d"), ["Customer Read+Write", "Points Read"]);
    assert_eq!(grants(&fake, "--application erp"), ["Points Read"]);
    assert_eq!(grants(&fake, "north-7 east-1 --narrow"), ["Customer Write"]);
    assert_eq!(
        grants(&fake, "--where zone:north --narrow"),
        ["Customer Write [POST /v2/customers]"]
    );
}

#[test]
fn the_printed_commands_create_the_group_and_try_it() {
    let fake = with_calls();
    let seen = done(&fake, "access-group suggest --group Wide --narrow");
    assert_has(&seen.stdout, "3 stores and 1 application in the last 30 days need 4 endpoints");
    assert_has(&seen.stdout, "GET /v1/gone");
    assert_has(&seen.stderr, "no call is recorded for 1 of the 4 callers");

    for line in seen.stdout.lines().filter_map(|line| line.strip_prefix("  bailiwick ")) {
        let seen = shelled(&fake, line);
        assert_eq!(seen.exit, Exit::Done, "{line}: {}", seen.stderr);
    }
    let store = done(&fake, "store show north-8 --json").json();
    assert_eq!([&store["group"], &store["trial"]], ["wide", "wide-lean"]);
}

#[test]
fn a_created_group_comes_with_its_coverage_and_the_next_step() {
    let fake = with_calls();
    fake.dead.borrow_mut().push(3);

    let seen = done(&fake, "access-group suggest north-7 --name Lean --create");
    assert_has(&seen.stderr, "calls may be missing: records cover the last 30 days, but node 3");
    assert_has(&seen.stderr, "bailiwick store allocate --group Lean --observe north-7");
    assert_has(&done(&fake, "access-group show Lean").stdout, "Customer (Data) Write");

    let young = done(&with_calls(), "access-group suggest north-7 --since 90d").stderr;
    assert_has(&young, "rare calls may be missing: records cover the last 40 days");
}

#[test]
fn a_suggestion_without_calls_or_callers_is_refused() {
    let fake = with_calls();
    for (arguments, exit, message) in [
        ("north-8", Exit::Failed, "no call is recorded for store:north-8"),
        ("--group Admin", Exit::Failed, "no store or application is selected"),
        ("--group Nonsense", Exit::Failed, "access group `Nonsense` not found"),
        ("north-7 --since 2099-01-01", Exit::Failed, "starts in the future"),
        ("north-7 --as-of 1d", Exit::Usage, "--as-of applies only"),
        ("north-7 --log calls.csv", Exit::Usage, "cannot be used with"),
        ("north-7 --delimiter ;", Exit::Usage, "add --log FILE"),
    ] {
        let seen = bailiwick(&fake, &format!("access-group suggest {arguments}"));
        assert_eq!(seen.exit, exit, "{arguments}: {}", seen.stderr);
        assert_has(&seen.stderr, message);
    }
}

#[test]
fn an_admin_learns_nothing_about_other_stores() {
    let fake = with_calls().acting_as("nell-key".parse().unwrap());

    let json = done(&fake, "access-group suggest --group Wide --narrow --json").json();
    assert_eq!([&json["stores"], &json["applications"]], [1, 0]);
    assert_eq!(json["grants"][0]["only"], json!(["DELETE /v2/customers/{}"]));
    assert_eq!(json["coverage"]["gaps"], json!(["callers that you cannot see are left out"]));
    assert_has(&bailiwick(&fake, "access-group suggest north-7").stderr, "not found");

    let matrix = done(&fake, "policy matrix access-groups --columns Wide --unused").stdout;
    assert!(matrix.contains("unrecorded") && !matrix.contains("unused"), "{matrix}");
}

#[test]
fn the_matrix_marks_levels_and_endpoints_but_not_groups_that_nobody_has() {
    let fake = with_calls();
    let line = "policy matrix access-groups --unfold --json --unused";
    let uncalled = |days: u32, row: &str, group: &str| {
        let json = done(&fake, &format!("{line} {days}")).json();
        let row = json["rows"].as_array().unwrap().iter().find(|it| it["id"] == row).unwrap();
        row["cells"][group]["uncalled"]["access"].clone()
    };

    assert_eq!(uncalled(30, "Customer", "wide"), json!(["read"]));
    assert_eq!(uncalled(30, "GET /v2/customers/{}", "wide"), json!(["held"]));
    assert!(uncalled(30, "Points", "wide").is_null(), "an application uses it");
    assert!(uncalled(60, "Customer", "wide").is_null());
    assert!(uncalled(30, "Customer", "Admin").is_null());

    let seen = done(&fake, "policy matrix access-groups --columns Wide --unused");
    assert_has(&seen.stdout, "RW (Read unused)");
    assert_has(&seen.stderr, "Wide: `unused` means not called in the last 30 days");

    let past =
        ["policy matrix access-groups --unused --as-of 2023-11-13", "policy matrix users --unused"];
    assert!(past.iter().all(|line| bailiwick(&fake, line).exit != Exit::Done));
}

/// What the matrix marks as unused in a cell of Wide.
fn unused_in_wide(fake: &Fake, resource: &str) -> serde_json::Value {
    let json = done(fake, "policy matrix access-groups --json --unused 30").json();
    let row = json["rows"].as_array().unwrap().iter().find(|it| it["id"] == resource).unwrap();
    row["cells"]["wide"]["uncalled"]["access"].clone()
}

#[test]
fn a_store_with_break_glass_access_still_counts_for_its_own_group() {
    let fake = with_calls();
    let before = (grants(&fake, "--group Wide"), unused_in_wide(&fake, "Customer"));

    done(&fake, "access-group break-glass north-7 east-1 --group Admin --for 1h --reason outage");
    assert_eq!((grants(&fake, "--group Wide"), unused_in_wide(&fake, "Customer")), before);
}

#[test]
fn an_endpoint_that_may_have_taken_over_recorded_calls_is_not_marked_unused() {
    let fake = with_calls();
    done(&fake, "endpoint resource create Lists");
    done(&fake, "endpoint create DELETE /v2/lists --resource Lists");
    done(&fake, "access-group edit Wide --grant Lists=W");
    assert!(!unused_in_wide(&fake, "Lists").is_null());

    done(&fake, "endpoint create DELETE /v2/customers/all --resource Lists");
    assert!(unused_in_wide(&fake, "Lists").is_null());
}

#[test]
fn decision_logs_give_a_group_that_is_never_presented_as_complete() {
    let fake = with_calls();
    let line = |action: &str, resource: &str, decision: &str| {
        let fields = json!({
            "at_ms": NOW, "org": "acme", "subject": "till:north-7/t1", "action": action,
            "resource": resource, "decision": decision,
        });
        format!("{fields}\n")
    };
    let old = file(&fake, "d.json.1", &line("GET", "/v2/points", "permit"));
    let new = file(&fake, "d.json", &(line("POST", "/v2/customers", "deny") + "{\"at_m"));
    let logs = format!("--log {old} {new}");

    assert_eq!(grants(&fake, &logs), ["Points Read"]);
    assert_eq!(
        grants(&fake, &format!("{logs} --include-denied")),
        ["Customer Write", "Points Read"]
    );
    for more in ["", "--name Lean --create"] {
        let stderr = done(&fake, &format!("access-group suggest {logs} {more}")).stderr;
        assert_has(&stderr, "may be only a sample");
        assert_has(&stderr, "skipped 1 denied call, 1 unreadable line");
    }

    let recent = bailiwick(&fake, &format!("access-group suggest {logs} --since 1d"));
    assert_has(&recent.stderr, "the log has no call by a store or an application");
}
