//! The overview on a real cluster.

use bailiwick_rpc::api::{At, OverviewPart, OverviewRequest};
use bailiwick_tests::harness::*;

use crate::support::settings;

#[tokio::test(flavor = "multi_thread")]
async fn the_traffic_of_all_nodes_is_added_up() {
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, "acme", 2).await;
    cluster.equal().await;
    for node in cluster.nodes() {
        let check = check_of("acme", "till:nowhere/t1", "GET", "/orders", At::Local);
        node.caller.check(check).await.expect("a decision");
    }
    let client = cluster.client();
    let request =
        OverviewRequest { org: Some(code("acme")), part: OverviewPart::Traffic, at: At::Local };
    until("each node's check to be counted", BOUND, async || {
        let reply = client.overview(request.clone()).await.map_err(|error| error.to_string())?;
        let denied: u64 = reply.traffic.iter().flat_map(|traffic| &traffic.denied).sum();
        if denied == 3 && reply.silent.is_empty() { Ok(()) } else { Err(format!("{reply:?}")) }
    })
    .await;
}
