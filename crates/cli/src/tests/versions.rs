//! The cluster version in `cluster status`, and `cluster upgrade`.

use bailiwick_rpc::api::{ApiError, ClusterVersion};
use serde_json::{Value, json};

use super::{Exit, bailiwick, bailiwick_typing, done};
use crate::api::CallError;
use crate::testing::Fake;

/// A cluster at version 5 whose nodes are all reachable and support version 6.
fn upgradable() -> Fake {
    let fake = Fake::empty();
    fake.dead.set(Vec::new());
    fake.set_version(ClusterVersion::V5);
    fake
}

fn field(json: &Value, pointer: &str) -> Value {
    json.pointer(pointer).cloned().expect(pointer)
}

#[test]
fn the_status_follows_a_rolling_upgrade() {
    let fake = upgradable();
    let status = || {
        let text = done(&fake, "cluster status").stdout;
        assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
        text
    };
    fake.other_builds.set(vec![3]);
    let mixed = "cluster version: 5\n\
        build 0.2.0, commit 5e1f07c3, supports versions 1 to 6: nodes 1, 2\n\
        build 0.2.0, commit 5e1f07c3, supports versions 1 to 5: node 3\nmixed builds";
    assert!(status().contains(mixed), "{}", status());

    fake.dead.set(vec![3]);
    assert!(status().contains("upgrade pending") && !status().contains("upgrade due"));

    fake.dead.set(Vec::new());
    fake.other_builds.set(Vec::new());
    assert!(status().contains("upgrade due: run `bailiwick cluster upgrade`"));
    assert!(status().contains("only after `cluster upgrade`: imports cannot recreate removed"));

    done(&fake, "cluster upgrade --yes");
    assert!(status().contains("cluster version: 6\n") && !status().contains("upgrade"));
}

#[test]
fn the_json_status_has_the_build_of_each_node() {
    let fake = upgradable();
    fake.other_builds.set(vec![2]);
    fake.dead.set(vec![3]);
    let status = done(&fake, "cluster status --json").json();
    assert_eq!(field(&status, "/cluster_version"), 5);
    let build = |at| {
        ["build", "commit", "versions"].map(|key| field(&status, &format!("/nodes/{at}/{key}")))
    };
    assert_eq!(build(0), [json!("0.2.0"), json!("5e1f07c3"), json!({"min": 1, "max": 6})]);
    assert_eq!(build(1), [json!("0.2.0"), json!("5e1f07c3"), json!({"min": 1, "max": 5})]);
    assert_eq!(build(2), [Value::Null, Value::Null, Value::Null]);
    assert_eq!(field(&status, "/nodes/0/state"), "follower");
}

#[test]
fn a_dry_run_shows_the_builds_and_the_way_back() {
    let fake = upgradable();
    for line in [
        "cluster upgrade --dry-run",
        "--dry-run cluster upgrade",
        "--read-only cluster upgrade --dry-run",
    ] {
        let text = done(&fake, line).stdout;
        for part in [
            "5 → 6",
            "node 3: build 0.2.0, commit 5e1f07c3",
            "imports cannot recreate removed",
            "bailiwick cluster backup",
            "nothing was changed",
        ] {
            assert!(text.contains(part), "{line}: {text}");
        }
    }
    assert_eq!(done(&fake, "cluster upgrade --dry-run --json").field("outcome"), "dry_run");
    assert_eq!(fake.version(), ClusterVersion::V5);
}

#[test]
fn an_upgrade_needs_confirmation() {
    let fake = upgradable();
    let unattended = bailiwick(&fake, "cluster upgrade");
    assert!(
        unattended.exit == Exit::Usage && unattended.stderr.contains("--yes"),
        "{unattended:?}"
    );
    assert_eq!(bailiwick(&fake, "--read-only cluster upgrade --yes").exit, Exit::Failed);
    let cancelled = bailiwick_typing(&fake, "cluster upgrade", || Ok("yes\n".to_owned()));
    assert!(cancelled.exit == Exit::Failed && cancelled.stderr.contains("cluster backup"));
    assert_eq!(fake.version(), ClusterVersion::V5);

    let confirmed = bailiwick_typing(&fake, "cluster upgrade", || Ok("6\n".to_owned()));
    assert!(
        confirmed.stdout.starts_with("raised the cluster version from 5 to 6"),
        "{confirmed:?}"
    );
    let sent = fake.upgrades.borrow().last().cloned().expect("a request");
    assert_eq!((sent.dry_run, sent.up_to), (false, Some(ClusterVersion::V6)));

    let again = bailiwick_typing(&fake, "cluster upgrade", || unreachable!("nothing to confirm"));
    assert!(again.exit == Exit::Done && again.stdout.contains("already at version 6"), "{again:?}");
    assert_eq!(done(&fake, "cluster upgrade --yes --json").field("outcome"), "unchanged");
}

#[test]
fn refusals_and_unknown_outcomes_have_their_own_exit_codes() {
    let fake = upgradable();
    fake.faults.borrow_mut().push_back(CallError::new(ApiError::OUTCOME_UNKNOWN, "why"));
    assert_eq!(bailiwick(&fake, "cluster upgrade --yes").exit, Exit::Unknown);
    let refusal = || {
        let seen = bailiwick(&fake, "cluster upgrade --yes --json");
        assert_eq!(seen.exit, Exit::Failed);
        seen.field("code")
    };
    fake.dead.set(vec![3]);
    assert_eq!(refusal(), "node_unreachable");
}

#[test]
fn an_entry_without_changes_reads_well() {
    let fake = upgradable();
    assert_eq!(done(&fake, "cluster upgrade --yes --reason rolled --json").field("revision"), "2");
    let list = done(&fake, "audit list").stdout;
    assert!(list.contains("cluster upgrade to version 6") && list.contains("rolled"), "{list}");
    assert!(done(&fake, "audit show 2").stdout.ends_with("changes   0\n"));
    let event = done(&fake, "audit watch --from 1 --count 1").stdout;
    assert_eq!(event, "2  operator  cluster upgrade to version 6  “rolled”\n");
}

#[test]
fn a_certificate_name_is_not_sent_to_a_leader_that_would_store_it_without_effect() {
    let fake = Fake::acme();
    let line = "credential create enforcement-point gateway --with-name DNS:gateway.example";

    fake.set_version(ClusterVersion::V1);
    let refused = bailiwick(&fake, line);
    assert!(refused.exit == Exit::Failed && refused.stderr.contains("upgrade"), "{refused:?}");
    assert!(fake.arrived.borrow().is_empty());

    fake.set_version(ClusterVersion::V5);
    done(&fake, line);
}
