//! When grants were last used. Checks on two nodes are known to the third, a node that doesn't
//! answer is named, and a node's own records survive its restart.

use std::collections::BTreeMap;

use bailiwick_tests::harness::*;
use serde_json::Value;

use crate::support::settings;

const ORG: &str = "acme";

/// The grants that the permitted calls of [`send_checks`] use, apart from the application's key.
const USED_GRANTS: [&str; 8] = [
    "group `POS` as the default",
    "Read on Customer (Data) in group `POS`",
    "permission set `lookers` of user `bob` at store:s1",
    "`Member Care/Customer PII:view` in permission set `lookers`",
    "role `exporter` of application `erp`",
    "privilege `endpoint.ccadmin.executeExport` in role `exporter`",
    "user `bob`",
    "application `erp`",
];

/// Whether each grant was used.
fn used(json: &Value) -> BTreeMap<String, bool> {
    let rows = json["rows"].as_array().expect("rows");
    rows.iter()
        .map(|row| (row["grant"].as_str().expect("a grant").to_owned(), row["last"].is_u64()))
        .collect()
}

/// The command line, connected to one node only.
fn cli_at(cluster: &Cluster, node: u64) -> Cli {
    cluster.cli(ORG).at(&[cluster.node(node).client_addr.clone()])
}

/// Runs `usage` with these options, and returns whether each grant was used.
fn usage(cli: &Cli, options: &[&str]) -> BTreeMap<String, bool> {
    used(&cli.expect(0, &[&["audit", "usage", "--json"], options].concat()).json())
}

/// The number of denials on the module `Campaign/Workflow` that a node lists.
fn workflow_denials(cli: &Cli) -> Option<usize> {
    let ran = cli.expect(0, &["audit", "denies", "--text", "Campaign/Workflow", "--json"]);
    ran.json()["rows"].as_array().map(Vec::len)
}

#[tokio::test(flavor = "multi_thread")]
async fn any_node_reports_the_usage_that_the_others_recorded() {
    let progress = Progress::begin();
    progress
        .phase("establish: a till by the default group, a user by a set, an application by a role");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 3).await;
    create_grants(&cluster.cli(ORG));
    cluster.equal().await;
    let [first, second, third] = [1, 2, 3].map(|node| cli_at(&cluster, node));

    progress.phase("a file of tests counts neither as usage nor as a denial");
    policy_tests_are_not_recorded(&first, &third);

    progress.phase("checks: the till on node 1, on two paths of one endpoint; the user and the application on node 2");
    send_checks(&first, &second);

    progress.phase("the third node reports what was used, which nodes answered, and since when");
    let (grants, since) = usage_is_merged(&third);

    progress.phase("the filters for unused grants and for one object");
    usage_is_filtered(&third);

    progress.phase("a paused node is named, and what it alone saw is missing");
    silent_node_is_named(&cluster, &third).await;

    progress.phase("usage and its windows survive a clean restart, and a kill after a report");
    cluster.stop(2);
    cluster.node(1).process.kill();
    for node in [1, 2] {
        cluster.start_node(node).await;
    }
    cluster.fresh().await;
    let ran = third.expect(0, &["audit", "usage", "--json"]);
    assert_eq!(used(&ran.json()), grants, "{ran}");
    assert_eq!(ran.json()["since"].as_u64(), Some(since), "no window began anew: {ran}");
}

fn create_grants(cli: &Cli) {
    for line in [
        &["store", "allocate", "--group", "Instore", "s2"][..],
        &[
            "user",
            "create",
            "bob",
            "--name",
            "Bob Hale",
            "--email",
            "bob@acme.example",
            "--place",
            "org",
        ],
        &[
            "permission-set",
            "create",
            "Lookers",
            "--grant",
            "Member Care/Customer PII=V",
            "--grant",
            "Campaign/Workflow=V",
        ],
        &["user", "sets", "add", "bob", "Lookers", "--place", "store:s1", "--place", "store:s2"],
        &[
            "role",
            "create",
            "exporter",
            "--name",
            "Exporter",
            "--right",
            "endpoint.ccadmin.executeExport",
        ],
        &[
            "application",
            "register",
            "erp",
            "--name",
            "ERP",
            "--role",
            "exporter",
            "--key-lasts",
            "90d",
        ],
    ] {
        cli.expect(0, line);
    }
}

fn policy_tests_are_not_recorded(first: &Cli, third: &Cli) {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("access.yaml");
    let cases = "\
tests:\n\
  - {subject: till:s1/t1, action: GET, resource: /v2/customers/42, expect: permit}\n\
  - {subject: user:bob, module: Campaign/Workflow, do: view, place: store:s3, expect: deny}\n";
    std::fs::write(&file, cases).expect("written");
    first.expect(0, &["policy", "test", &file.display().to_string()]);

    assert_eq!(workflow_denials(first), Some(0));
    let before = usage(third, &[]);
    assert!(before.values().all(|used| !used), "nothing was asked yet: {before:#?}");
}

fn send_checks(first: &Cli, second: &Cli) {
    for path in ["/v2/customers/42", "/v2/customers/43"] {
        first.expect(0, &["check", "till:s1/t1", "GET", path]);
    }
    second
        .expect(0, &["check", "user:bob", "Member Care/Customer PII=view", "--place", "store:s1"]);
    second.expect(0, &["check", "application:erp", "POST", "/ccadmin/v1/exportProcess"]);

    second.expect(3, &["check", "user:bob", "Campaign/Workflow=view", "--place", "store:s3"]);
    assert_eq!(workflow_denials(second), Some(1));
}

/// Returns whether each grant was used, and since when usage is known.
fn usage_is_merged(third: &Cli) -> (BTreeMap<String, bool>, u64) {
    let ran = third.expect(0, &["audit", "usage", "--json"]);
    let after = used(&ran.json());
    let (keys, seen): (Vec<&str>, Vec<&str>) = after
        .iter()
        .filter(|(_, used)| **used)
        .map(|(grant, _)| grant.as_str())
        .partition(|grant| grant.starts_with("credential"));
    assert_eq!(keys.len(), 1, "without its only key, the application would be denied: {ran}");
    let mut wanted = USED_GRANTS.to_vec();
    wanted.sort_unstable();
    assert_eq!(seen, wanted, "{ran}");
    for never in [
        "group `Instore` of store `s2`",
        "permission set `lookers` of user `bob` at store:s2",
        "`Campaign/Workflow:view` in permission set `lookers`",
    ] {
        assert_eq!(after.get(never), Some(&false), "{never}");
    }

    let json = ran.json();
    let nodes: Vec<u64> = json["windows"]
        .as_array()
        .expect("windows")
        .iter()
        .filter_map(|window| window["node"].as_u64())
        .collect();
    assert_eq!((nodes, json["silent"].as_array().map(Vec::len)), (vec![1, 2, 3], Some(0)), "{ran}");
    let since = json["since"].as_u64().expect("a moment");
    assert!(
        since > 0
            && json["windows"]
                .as_array()
                .is_some_and(|all| all.iter().all(|window| window["missed"] == 0)),
        "{ran}"
    );
    (after, since)
}

fn usage_is_filtered(third: &Cli) {
    let idle = usage(third, &["--unused"]);
    assert!(
        idle.contains_key("group `Instore` of store `s2`")
            && USED_GRANTS.iter().all(|grant| !idle.contains_key(*grant)),
        "{idle:#?}"
    );

    let of_bob = usage(third, &["--of", "user:bob"]);
    let unused_at_s2 =
        of_bob.iter().filter(|(grant, used)| grant.contains("store:s2") && !**used).count();
    assert_eq!((of_bob.len(), unused_at_s2), (3, 1), "{of_bob:#?}");
    third.expect(1, &["audit", "usage", "--of", "planet:mars"]);
}

async fn silent_node_is_named(cluster: &Cluster, third: &Cli) {
    cluster.node(2).process.pause();

    let ran = third.expect(0, &["audit", "usage", "--json"]);
    assert_eq!(ran.json()["silent"], serde_json::json!([2]), "{ran}");
    let partly = used(&ran.json());
    assert_eq!(
        (partly.get("group `POS` as the default"), partly.get("user `bob`")),
        (Some(&true), Some(&false))
    );
    let text = third.expect(0, &["audit", "usage"]);
    assert!(text.stderr.contains("no response from node 2"), "{text}");

    cluster.node(2).process.resume();
    cluster.fresh().await;
}
