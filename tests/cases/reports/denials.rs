//! Denials from several nodes keep their revisions, and are explained at those revisions.

use bailiwick_tests::harness::*;
use serde_json::json;

use crate::support::settings;

const ORG: &str = "acme";

#[tokio::test(flavor = "multi_thread")]
async fn a_denial_on_other_nodes_is_explained_at_its_revision() {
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
    assert_eq!(row["sentence"], "store `s1` is suspended");
    assert_eq!((&row["now"]["decision"], &row["now"]["changed_at"]), (&json!("permit"), &resumed));

    progress.phase("the count says that it lacks a stopped node");
    cluster.stop(2);
    cluster.fresh_node(3).await;
    let ran = through(3).expect(0, &["audit", "denies"]);
    assert!(ran.stderr.contains("no response from node 2"), "{}", ran.stderr);
}
