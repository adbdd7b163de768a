//! All nodes restarted from disk: the same content, the same history.

use bailiwick_rpc::api::At;
use bailiwick_storage::engine::{Batch, Database, Engine, RocksEngine, Space};
use bailiwick_tests::harness::*;

use crate::support::settings;

#[tokio::test(flavor = "multi_thread")]
async fn all_nodes_come_back_as_they_were() {
    let progress = Progress::begin();

    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, "acme", 50).await;
    for (n, store) in seed::codes(50).iter().enumerate() {
        let through = &cluster.node(1 + n as u64 % 3).caller;
        through
            .change(&seed::allocate(
                "acme",
                &[store],
                Some(if n % 2 == 0 { "Instore" } else { "Admin" }),
            ))
            .await;
    }
    let before = cluster.equal().await;
    progress.note(&format!("revision {}, content {}, history {}", before.0, before.1, before.2));

    progress.phase("break: all killed at once, while the state is still being written behind");
    let (_, last) = cluster.node(2).caller.change(&seed::allocate("acme", &["s1"], None)).await;
    cluster.nodes().iter().for_each(|node| node.process.kill());

    progress.phase("heal");
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
    cluster.fresh().await;

    progress.phase("judge: the acknowledged change is there, everywhere, and the rest as it was");
    let killed = cluster.equal().await;
    assert_eq!(killed.0, last);
    assert_ne!(killed.2, before.2, "the last change is part of the history");

    progress.phase("and again, stopped in order");
    for node in 1..=3 {
        cluster.stop(node);
    }
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
    cluster.fresh().await;
    assert_eq!(cluster.equal().await, killed);
    for node in cluster.nodes() {
        let question = check_of("acme", "till:s2/t1", "GET", "/v2/reports", At::Linearizable);
        let reply = node.caller.check(question).await.expect("an answer");
        assert_eq!(
            (reply.decision.as_str(), reply.reason.as_str()),
            ("permit", "permit_group"),
            "node {}",
            node.id
        );
    }
    println!("restart_all: revision={} content={} history={}", killed.0, killed.1, killed.2);
}

/// What stands in a log was applied by the rules of the version that wrote it. No node may apply it
/// by those of another.
#[tokio::test(flavor = "multi_thread")]
async fn another_version_goes_on_where_all_nodes_were_stopped_under_load() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    let stores = seed::codes(16);
    let base = seed::retailer(&cluster.node(1).caller, "acme", stores.len()).await;
    cluster.reached(base).await;
    let writers = Stream::start("acme", stores.chunks(4), &[Route::Client(cluster.client())]);
    writers.acknowledged(50).await;

    progress.phase("all are stopped at once");
    cluster
        .nodes()
        .iter()
        .for_each(|node| process::signal(node.process.pid().expect("it runs"), libc::SIGTERM));
    cluster.nodes().iter().for_each(|node| cluster.stop(node.id));

    progress.phase("their logs are those of the first version, and this one is started");
    for node in cluster.nodes() {
        let log = RocksEngine::open(&cluster.data(node.id).join("raft"), Database::Raft)
            .expect("the log");
        let mut batch = Batch::default();
        batch.delete(Space::Marks, b"rules".to_vec());
        log.write(batch, true).expect("written");
    }
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
    writers.acknowledged(10).await;
    let log = writers.end().await;
    cluster.fresh().await;
    log.every_store_is_as_last_acknowledged(&cluster).await;

    progress.phase("judge: nobody could be sent what the first version applied");
    for status in cluster.status(false).await {
        assert!(status.purged > base.0 && status.snapshot >= status.purged, "{status:#?}");
    }
    cluster.equal().await;
}
