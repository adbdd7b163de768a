//! Denials from several nodes are explained at their revisions, survive a restart, and lose erased
//! users.

use std::path::Path;

use bailiwick_tests::harness::*;
use serde_json::json;

use crate::support::settings;

const ORG: &str = "acme";
const USER: &str = "jzebq";

#[tokio::test(flavor = "multi_thread")]
async fn denials_on_other_nodes_are_explained_kept_and_erased() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 3).await;
    let cli = cluster.cli(ORG);
    let through = |node: u64| cli.at(&[cluster.node(node).client_addr.clone()]);

    progress.phase("a till is denied on two nodes, and then permitted again");
    let denied = cli.expect(0, &["store", "suspend", "s1", "--json"]).field("revision");
    cluster.equal().await;
    let check = ["check", "till:s1/t1", "GET", "/v2/customers/42"];
    for node in [1, 2] {
        through(node).expect(3, &check);
    }
    let resumed = cli.expect(0, &["store", "resume", "s1", "--json"]).field("revision");
    cluster.equal().await;

    progress.phase("the third node explains it");
    let report =
        through(3).expect(0, &["audit", "denies", "--since", "1h", "--explain", "--json"]).json();
    let row = &report["rows"][0];
    assert_eq!((&row["count"], &row["revision"]), (&json!(2), &denied), "{report}");
    assert_eq!(row["now"]["origin"]["changed_at"], denied);
    assert_eq!(row["sentence"], "store `s1` is suspended");
    assert_eq!((&row["now"]["decision"], &row["now"]["changed_at"]), (&json!("permit"), &resumed));

    progress.phase("the count says that it lacks a stopped node");
    cluster.stop(2);
    cluster.fresh_node(3).await;
    let ran = through(3).expect(0, &["audit", "denies"]);
    assert!(ran.stderr.contains("no response from node 2"), "{}", ran.stderr);

    progress.phase("the node returns with its denial");
    cluster.start_node(2).await;
    cluster.fresh().await;
    let report = through(2).expect(0, &["audit", "denies", "--where", "store:s1", "--json"]).json();
    let group = &report["groups"][0];
    assert_eq!((&group["count"], &group["stores"]), (&json!(2), &json!(1)), "{report}");

    progress.phase("a user is erased while a node that has denied them is down");
    cli.expect(0, &["user", "create", USER, "--name", "Jane", "--place", "org"]);
    cli.expect(0, &["user", "suspend", USER, "--yes"]);
    cluster.equal().await;
    through(2).expect(3, &["check", &format!("user:{USER}"), "GET", "/v2/customers/42"]);
    through(2).expect(3, &["check", "till:s1/t1", "GET", &format!("/unknown/{USER}")]);
    cluster.stop(2);
    assert!(has_user(&cluster.data(2)), "the denials are on the disk");
    cluster.fresh_node(3).await;
    through(3).expect(0, &["user", "erase", USER, "--yes"]);

    progress.phase("that node forgets the user too, and keeps the counts");
    cluster.start_node(2).await;
    cluster.fresh().await;
    cluster.equal().await;
    let report = through(2).expect(0, &["audit", "denies", "--json"]).json();
    assert!(report["groups_total"] == 2 && !report.to_string().contains(USER), "{report}");
    cluster.stop(2);
    assert!(!has_user(&cluster.data(2)));
}

/// Whether the tables or the write-ahead log of a node's usage database have the user's ID.
fn has_user(data: &Path) -> bool {
    let files = std::fs::read_dir(data.join("usage")).unwrap().map(|entry| entry.unwrap().path());
    let mut files =
        files.filter(|path| path.extension().is_some_and(|it| it == "sst" || it == "log"));
    files.any(|path| String::from_utf8_lossy(&std::fs::read(path).unwrap()).contains(USER))
}
