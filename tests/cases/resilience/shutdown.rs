//! A node that receives SIGTERM first fails `/readyz` and ends waiting readers, but answers checks.

use bailiwick_rpc::api::{ApiError, At, Receipt, WATCH_WAIT_MS_MAX, WatchRequest};
use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";

#[tokio::test(flavor = "multi_thread")]
async fn a_stopping_node_is_not_ready_but_answers_checks() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    let node = cluster.node(1);
    // The second signal ends the delay, so the test does not wait for it.
    node.process.set_env("BAILIWICK_SHUTDOWN_DELAY_MS", Some("30000"));
    cluster.stop(1);
    cluster.start_node(1).await;
    cluster.fresh().await;
    seed::retailer(&node.caller, ORG, 1).await;
    let (receipt, revision) = node.caller.change(&seed::org("other")).await;
    cluster.reached(revision).await;
    let check = |at| check_of(ORG, "till:s1/t1", "GET", "/v2/customers/42", at);
    // Each probe opens a new connection.
    let probe = async |path: &str| {
        let web = Web::new(&node.web_addr, Some(&cluster.ca()));
        web.send("GET", path, &[], "").await.expect("a response")
    };
    assert_eq!(probe("/readyz").await.status, 200);
    let checks = CheckLoop::start(&cluster, 1, ORG, 1);

    progress.phase("SIGTERM ends a watch, and a check that waits for a receipt");
    let (id, incarnation, _) = receipt.parts().expect("a receipt");
    let future = Receipt(format!("{id}.{incarnation}.{}", revision.0 + 1_000));
    let watch = WatchRequest { wait_ms: WATCH_WAIT_MS_MAX, ..WatchRequest::default() };
    let (watched, checked, ()) = tokio::join!(
        node.caller.watch(watch),
        node.caller.check(check(At::AtLeast(future))),
        async {
            checks.reached(50).await;
            signal(node.process.pid().expect("a process"), libc::SIGTERM);
        }
    );
    for error in [watched.expect_err("ended"), checked.expect_err("ended")] {
        assert_eq!(error.code(), Some(ApiError::UNAVAILABLE), "{error}");
    }

    progress.phase("the node is not ready, but its ports are open and it answers checks");
    let ready = probe("/readyz").await;
    assert_eq!((ready.status, ready.text().trim()), (503, "this node is shutting down"));
    assert_eq!(probe("/livez").await.status, 200);
    node.caller.forget().await;
    let reply = node.caller.check(check(At::AtLeast(receipt))).await.expect("an answer");
    assert_eq!(reply.decision, "permit");
    checks.end().await;

    progress.phase("a second signal closes the ports");
    cluster.stop(1);
}
