//! Whether the losses of a preview are in use, and the confirmation that this calls for.

mod random;

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::calls::Caller;
use serde_json::Value;

use super::{Exit, assert_has, bailiwick_typing, done};
use crate::testing::{Fake, NOW};

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;
/// The age of the policy in these tests.
const AGE_MS: u64 = 40 * DAY_MS;
const TIGHTEN: &str = "--org acme store allocate --group Lean north-7";

/// All stores have the group Wide. Lean lacks OTP, Gifts and one endpoint of Members.
fn shops() -> Fake {
    let fake = Fake::acme();
    for line in [
        "endpoint resource create OTP",
        "endpoint resource create Gifts",
        "endpoint resource create Members",
        "endpoint create POST /otp --resource OTP",
        "endpoint create GET /gifts --resource Gifts",
        "endpoint create GET /members/{id} --resource Members",
        "endpoint create GET /members/{id}/cards --resource Members",
        "access-group create Wide --grant OTP=W --grant Gifts=R --grant Members=R",
        "access-group create Lean --grant Members=R --only Members=GET_/members/{id}",
        "access-group default set Wide",
        "user-group create Desk",
        "access-control scope create acme.stock",
        "access-control create Orders --scope acme.stock",
        "user-group controls add desk orders",
        "user create bob --name Bob --email bob@acme.example --place org",
        "user-group members add desk bob",
    ] {
        done(&fake, &format!("--org acme {line}"));
    }

    fake.dead.set(Vec::new());
    fake.is_usage_complete.set(true);
    fake.later(AGE_MS)
}

fn call(fake: &Fake, store: &str, endpoint: &str, ago_ms: u64) {
    let caller = Caller::Store(store.parse().unwrap());
    fake.record_call("acme", &caller, endpoint, Tick(NOW + AGE_MS - ago_ms));
}

fn mark(fake: &Fake, grant: &str) {
    fake.used.borrow_mut().push((grant.to_owned(), Tick(NOW + AGE_MS - 5 * MINUTE_MS)));
}

fn dry_run(fake: &Fake, line: &str) -> Value {
    done(fake, &format!("{line} --dry-run --json")).json()
}

fn usage_lines(fake: &Fake, line: &str) -> Vec<String> {
    serde_json::from_value(dry_run(fake, line)["usage"]["lines"].clone()).expect("some usage")
}

fn asks(fake: &Fake, line: &str) -> bool {
    let seen = bailiwick_typing(&fake_like(fake), line, || Ok("no\n".to_owned()));
    assert_eq!(seen.exit == Exit::Failed, seen.stderr.contains("Type `yes`"), "{}", seen.stderr);
    seen.exit == Exit::Failed
}

/// A copy with the same records, so that a command can be tried again.
fn fake_like(fake: &Fake) -> Fake {
    let copy = fake.copy();
    copy.calls.set(fake.calls.borrow().clone());
    copy.used.set(fake.used.borrow().clone());
    copy.is_usage_complete.set(true);
    copy
}

#[test]
fn losses_in_use_come_first_and_the_others_are_folded() {
    let fake = shops();
    call(&fake, "north-7", "POST /otp", 2 * MINUTE_MS);
    call(&fake, "north-8", "POST /otp", DAY_MS);
    call(&fake, "north-8", "GET /gifts", 31 * DAY_MS);
    call(&fake, "east-1", "GET /gifts", MINUTE_MS);

    assert_eq!(
        usage_lines(&fake, &format!("{TIGHTEN} north-8")),
        [
            "OTP Write: called 2 min ago, by 2 of these stores (POST /otp)",
            "unused for the last 30 days: Gifts Read, Members Read",
            "records cover the last 30 days",
        ]
    );
}

#[test]
fn the_calls_of_a_suspended_store_are_not_called_unused() {
    let fake = shops();
    call(&fake, "north-8", "POST /otp", DAY_MS);
    done(&fake, "--org acme store suspend north-8");

    for line in
        [&format!("{TIGHTEN} north-8"), "--org acme access-group edit Wide --grant OTP=none"]
    {
        let usage = usage_lines(&fake, line).join("\n");
        assert_has(&usage, "OTP Write may be in use: called 24 h ago, by store:north-8");
    }
}

#[test]
fn nothing_is_called_unused_beyond_the_records() {
    let fake = shops();
    done(&fake, "--org acme endpoint create GET /gifts/{id}/wrap --resource Gifts");
    let fake = fake.later(3 * DAY_MS);
    assert_has(&usage_lines(&fake, TIGHTEN).join("\n"), "unused for the last 3 days: Gifts Read\n");

    fake.dead.set(vec![2]);
    let usage = &dry_run(&fake, TIGHTEN)["usage"];
    let losses = usage["losses"].as_array().unwrap();
    assert!(losses.iter().all(|loss| loss["status"] == "may_be_in_use"), "{usage}");
    assert_has(&usage["caveats"].to_string(), "node 2 did not respond");
}

#[test]
fn a_narrowed_resource_is_named_as_a_loss_and_as_a_gain() {
    let fake = shops();
    let part = "1 endpoint of Members (Data): GET /members/{}/cards";
    assert_has(&done(&fake, &format!("{TIGHTEN} --dry-run")).stdout, &format!("loses {part}"));

    done(&fake, TIGHTEN);
    let widened = dry_run(&fake, "--org acme store allocate --group Wide north-7");
    assert_has(&widened["impact"]["lines"].to_string(), &format!("gains {part}"));
    assert!(widened["usage"].is_null(), "nothing is lost");
}

#[test]
fn a_terminal_confirms_a_loss_only_if_it_is_in_use_and_the_digest_ignores_that() {
    let fake = shops();
    let digest = dry_run(&fake, TIGHTEN)["digest"].clone();
    assert!(!asks(&fake, TIGHTEN));

    call(&fake, "north-7", "POST /otp", MINUTE_MS);
    assert!(asks(&fake, TIGHTEN));
    assert!(!asks(&fake, &format!("{TIGHTEN} --yes")));
    assert_eq!(dry_run(&fake, TIGHTEN)["digest"], digest);

    // A script is not asked.
    done(&fake, TIGHTEN);
}

#[test]
fn a_user_or_a_till_is_blocked_without_a_prompt() {
    let fake = shops();
    call(&fake, "north-7", "POST /otp", MINUTE_MS);
    mark(&fake, "user `bob`");

    for (line, usage) in [
        ("--org acme user suspend bob", "all access: used 5 min ago, by user:bob"),
        ("--org acme till suspend north-7/t1", "OTP Write may be in use: called 1 min ago"),
    ] {
        assert_has(&usage_lines(&fake, line)[0], usage);
        assert!(!asks(&fake, line), "{line}");
    }
}

#[test]
fn a_users_loss_is_in_use_only_if_the_withdrawn_grant_was_used() {
    let fake = shops();
    let leave = "--org acme user-group members remove desk bob";
    let membership = "user:bob in user-group:desk";
    mark(&fake, "user `bob`");
    assert_eq!(usage_lines(&fake, leave)[0], format!("unused for the last 30 days: {membership}"));
    assert!(!asks(&fake, leave));

    mark(&fake, "user `bob` in user group `desk`");
    assert_eq!(usage_lines(&fake, leave)[0], format!("{membership}: used 5 min ago"));
    assert!(asks(&fake, leave));

    // No mark says at which places the user has worked.
    assert_eq!(
        usage_lines(&fake, "--org acme user edit bob --place zone:north")[0],
        "lost rights may be in use: user:bob last active 5 min ago"
    );
}

#[test]
fn an_applications_endpoints_are_judged_by_its_calls() {
    let fake = shops();
    done(&fake, "--org acme application create erp --name ERP --group Wide");
    let caller = Caller::Application("erp".parse().unwrap());
    fake.record_call("acme", &caller, "GET /gifts", Tick(NOW + AGE_MS));

    assert_eq!(
        usage_lines(&fake, "--org acme application edit erp --group Lean")[0],
        "Gifts Read: called just now, by application:erp (GET /gifts)"
    );
}

#[test]
fn a_scheduled_loss_shows_the_calls_since_it_was_scheduled() {
    let fake = shops();
    let scheduled = done(&fake, &format!("{TIGHTEN} --when 2d --json")).json();
    call(&fake, "north-7", "POST /otp", 0);

    let shown = done(&fake, &format!("--org acme schedule show {}", scheduled["schedules"][0]));
    assert_has(&shown.stdout, "OTP Write: called just now, by store:north-7");
}
