//! `audit calls`: the selection of callers, and what the records are said to cover.

use bailiwick_policy::audit_retention::DAY_MS;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::calls::Caller;
use serde_json::json;

use crate::exit::Exit;
use crate::testing::{Fake, NOW};
use crate::tests::access_rules::rules::signed_in;
use crate::tests::in_acme::{done, run};

/// Two franchisees with a store and an admin each, and an application, 40 days after their creation.
fn chain() -> Fake {
    let fake = Fake::acme();
    fake.dead.set(Vec::new());
    for name in ["ash", "birch"] {
        for line in [
            format!("concept create {name} --name {name}"),
            format!("store create {name}-1 --name {name} --concept {name}"),
            format!("user create {name} --type admin --place concept:{name}"),
            format!("credential create user {name}-key --user {name}"),
        ] {
            done(&fake, &line);
        }
    }
    done(&fake, "store allocate --group Instore birch-1");
    done(&fake, "application register erp --name ERP --key-lasts 90d");

    let store = |code: &str| Caller::Store(code.parse().expect("a code"));
    for (caller, endpoint, day) in [
        (store("ash-1"), "GET /old", 5),
        (store("ash-1"), "GET /shared", 20),
        (store("birch-1"), "GET /shared", 39),
        (Caller::Application("erp".parse().expect("an ID")), "POST /export", 30),
    ] {
        fake.record_call("acme", &caller, endpoint, Tick(NOW + day * DAY_MS));
    }
    fake.later(40 * DAY_MS)
}

/// Each listed endpoint with its callers.
fn calls(fake: &Fake, options: &str) -> Vec<String> {
    let json = done(fake, &format!("audit calls {options} --json")).json();
    let rows = json["rows"].as_array().expect("rows").iter();
    rows.map(|row| format!("{} {}", row["endpoint"], row["examples"]).replace('"', "")).collect()
}

#[test]
fn callers_are_selected_by_code_selector_group_and_application() {
    let fake = chain();
    let export = "POST /export [application:erp]";

    assert_eq!(calls(&fake, ""), ["GET /shared [store:ash-1,store:birch-1]", export]);
    assert_eq!(calls(&fake, "--group instore"), ["GET /shared [store:birch-1]"]);
    assert_eq!(calls(&fake, "ash-1 --application erp"), ["GET /shared [store:ash-1]", export]);
    assert_eq!(
        calls(&fake, "--where concept:ash --since 60d"),
        ["GET /old [store:ash-1]", "GET /shared [store:ash-1]"]
    );

    for (options, error) in [
        ("nowhere", "store `nowhere` not found"),
        ("--application crm", "application `crm` not found"),
        ("--group Nonsense", "access group `Nonsense` not found"),
        ("--group Instore --where concept:ash", "no store or application matches"),
    ] {
        let seen = run(&fake, &format!("audit calls {options}"));
        assert!(seen.exit == Exit::Failed && seen.stderr.contains(error), "{seen:?}");
    }
}

#[test]
fn the_period_and_the_gaps_are_stated() {
    let fake = chain();
    let notes = |options: &str| done(&fake, &format!("audit calls {options}")).stderr;

    assert!(notes("ash-1").contains("1 store selected: records cover the last 30 days\n"));
    assert!(notes("ash-1 --since 90d").contains("the last 40 days"), "the store is no older");
    assert!(run(&fake, "audit calls --since 2090-01-01").stderr.contains("starts in the future"));

    fake.dead.set(vec![3]);
    assert!(notes("ash-1").contains("the last 30 days, but node 3 did not respond"));
}

#[test]
fn um_3_an_admin_learns_only_of_their_own_stores_and_followers() {
    let fake = chain();
    done(&fake, "follower create birch-shop --place store:birch-1");
    let gaps = |fake: &Fake| done(fake, "audit calls --json").json()["coverage"]["gaps"].clone();
    assert_eq!(gaps(&fake), json!(["the latest calls at follower birch-shop are not reported"]));

    let ash = signed_in(fake, "ash");
    assert_eq!(calls(&ash, ""), ["GET /shared [store:ash-1]"]);
    assert_eq!(calls(&ash, "--since 10d"), [""; 0], "the rival's later call is not shown");
    assert_eq!(gaps(&ash), json!([]));
    assert!(run(&ash, "audit calls birch-1").stderr.contains("store `birch-1` not found"));
}
