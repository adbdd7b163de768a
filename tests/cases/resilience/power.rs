//! All nodes lose power at once, during a stream of changes. Only what their disks have synced is
//! left.

use bailiwick_storage::Planted;
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";
const WRITERS: usize = 4;
const STORES_EACH: usize = 10;
/// Acknowledged changes before each loss of power: an idle run can't pass.
const CHANGES_BEFORE: usize = 20;
/// The size of each node's disk, in MiB.
const DISK_MIB: u64 = 512;
/// Losses of power within which a log that isn't synced must be caught.
const CAUGHT_WITHIN: usize = 10;

#[tokio::test(flavor = "multi_thread")]
async fn nothing_acknowledged_is_lost_with_the_power_of_all_nodes() {
    let rounds: usize =
        std::env::var("ROUNDS").ok().and_then(|text| text.parse().ok()).unwrap_or(1);
    let progress = Progress::begin();
    if let Some(why) = Disk::unsupported() {
        return progress.skipped(&why);
    }
    let cluster = Cluster::start(Settings { disks: Some(DISK_MIB), ..settings() }).await;
    let stores = seed::codes(WRITERS * STORES_EACH);
    let base = seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
    cluster.reached(base).await;
    let stream = Stream::start(ORG, stores.chunks(STORES_EACH), &[Route::Client(cluster.client())]);
    for round in 1..=rounds {
        stream.acknowledged(CHANGES_BEFORE).await;
        progress.phase(&format!("power lost, {round} of {rounds}"));
        cluster.lose_power(&[1, 2, 3]);
        for node in 1..=3 {
            cluster.start_node(node).await;
        }
    }
    stream.acknowledged(CHANGES_BEFORE).await;
    let log = stream.end().await;
    progress.note(&format!(
        "{} changes acknowledged, {} unknown at first",
        log.len(),
        log.unknown()
    ));
    cluster.fresh().await;
    cluster.equal().await;
    log.assert_revisions_unique();
    log.every_store_is_as_last_acknowledged(&cluster).await;
    log.every_write_is_in_the_audit(&cluster.node(1).caller, base).await;
}

/// Shows that the test above can fail: it does if the log isn't synced.
#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_is_not_synced_is_caught() {
    let progress = Progress::begin();
    if let Some(why) = Disk::unsupported() {
        return progress.skipped(&why);
    }
    let cluster = Cluster::start(Settings {
        disks: Some(DISK_MIB),
        planted: Some(Planted::SkipLogSync),
        ..settings()
    })
    .await;
    let base = seed::retailer(&cluster.node(1).caller, ORG, 1).await;
    let client = cluster.client();
    for (round, group) in (1..=CAUGHT_WITHIN).zip(["Admin", "Instore"].into_iter().cycle()) {
        // After a loss of power there is no leader yet. The client waits for one.
        let revision =
            match writes::by_client(&client, new_id(), &seed::allocate(ORG, &["s1"], Some(group)))
                .await
            {
                writes::Tried::Committed { revision, .. } => revision,
                other => panic!("{other:?}"),
            };
        assert!(revision > base);
        cluster.lose_power(&[1, 2, 3]);
        for node in 1..=3 {
            cluster.start_node(node).await;
        }
        let left = until("each node says what it has, or ended", BOUND, async || {
            let mut left = Vec::new();
            // A node that exits has detected the loss. The others may then lack the quorum that
            // they need to answer.
            if cluster.nodes().iter().any(|node| node.process.ended().is_some()) {
                return Ok(left);
            }
            for node in cluster.nodes() {
                left.push(node.caller.status(false).await.map_err(|why| why.to_string())?.revision);
            }
            Ok(left)
        })
        .await;
        if left.is_empty() {
            return progress.note(&format!("caught at round {round}: a node refused to start"));
        }
        if left.iter().all(|left| *left < revision) {
            return progress.note(&format!("caught at round {round}: revision {revision} was acknowledged, and the nodes have {left:?}"));
        }
    }
    panic!("no loss of power in {CAUGHT_WITHIN} showed that the log isn't synced");
}
