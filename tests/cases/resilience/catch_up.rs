//! A follower that was down catches up from the log, and after a purge from a snapshot.

use bailiwick_tests::harness::*;
use futures::future::join_all;

use crate::support::settings;

#[tokio::test(flavor = "multi_thread")]
async fn by_the_log() {
    let progress = Progress::begin();

    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, "acme", 20).await;
    let (leader, follower) = leader_and_follower(&cluster).await;

    progress.phase("break: the follower is killed, and changes go on");
    cluster.node(follower).process.kill();
    for store in seed::codes(20) {
        cluster.node(leader).caller.change(&seed::allocate("acme", &[&store], Some("Admin"))).await;
    }

    progress.phase("heal");
    cluster.start_node(follower).await;
    cluster.fresh_node(follower).await;

    progress.phase("judge: the same state, and no snapshot anywhere");
    let (revision, content, _) = cluster.equal().await;
    let all = cluster.status(false).await;
    assert!(all.iter().all(|s| s.snapshot == 0 && s.purged == 0), "{all:#?}");
    println!("catch_up by log: revision={revision} content={content}");
}

#[tokio::test(flavor = "multi_thread")]
async fn by_a_snapshot_once_the_log_is_purged() {
    let progress = Progress::begin();

    progress.phase("establish: snapshots after few bytes of log, of which little is kept");
    let mut few = settings();
    few.raft.snapshot_log_bytes = 16 * 1024;
    few.raft.log_keep_entries = 10;
    let cluster = Cluster::start(few).await;
    seed::retailer(&cluster.node(1).caller, "acme", 64).await;
    let (leader, follower) = leader_and_follower(&cluster).await;
    let had = cluster.node(follower).caller.status(false).await.expect("its status").last_log;

    progress
        .phase("break: the follower is killed, and changes go on until what it lacks is purged");
    cluster.node(follower).process.kill();
    let caller = &cluster.node(leader).caller;
    let offered = write_until_purged(caller, had + 2).await;

    progress.phase("the snapshot that it cannot receive does not hold the log back");
    let next = write_until_purged(caller, offered + 1).await;
    write_until_purged(caller, next + 1).await;

    progress.phase("heal");
    cluster.start_node(follower).await;
    cluster.fresh_node(follower).await;

    progress.phase("judge: the same state, by a snapshot");
    let (revision, content, _) = cluster.equal().await;
    let snapshot = cluster.installed_snapshot(follower, had).await;

    progress.phase("and it lives on from there: restarted, it is the same");
    cluster.node(follower).process.kill();
    cluster.start_node(follower).await;
    cluster.fresh_node(follower).await;
    assert_eq!(cluster.equal().await.1, content);
    println!("catch_up by snapshot: revision={revision} snapshot={snapshot} content={content}");
}

/// Writes until the leader has purged its log up to `index`, and returns its snapshot's index.
pub(super) async fn write_until_purged(leader: &Caller, index: u64) -> u64 {
    let stores = seed::codes(64);
    let mut groups = ["Admin", "Instore"].into_iter().cycle();

    until("the log is purged", BOUND, async || {
        let group = groups.next();
        let changes = stores.iter().map(|store| async move {
            leader.change(&seed::allocate("acme", &[store], group)).await
        });
        join_all(changes).await;

        let status = leader.status(false).await.expect("the leader's status");
        enough(status.purged, index).map(|_| status.snapshot)
    })
    .await
}

async fn leader_and_follower(cluster: &Cluster) -> (u64, u64) {
    let leader = cluster.leader().await;
    (leader, cluster.others(leader)[0].id)
}
