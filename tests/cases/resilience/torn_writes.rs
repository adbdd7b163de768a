//! All nodes lose power at once, and their unsynced bytes are torn, zeroed or reordered. Some lose
//! it again while they recover. `SEED` and `ROUNDS` vary the run.

use std::time::Duration;

use bailiwick_tests::harness::*;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::support::settings;

const ORG: &str = "acme";
const WRITERS: usize = 4;
const STORES_EACH: usize = 10;
/// About as many syncs as a node makes before it serves.
const SYNCS_OF_A_START: u32 = 40;

#[tokio::test(flavor = "multi_thread")]
async fn a_power_loss_needs_no_operator_and_loses_nothing() {
    lose_power_repeatedly(variable("SEED", 1), variable("ROUNDS", 8)).await;
}

mod slow {
    #[tokio::test(flavor = "multi_thread")]
    async fn many_power_losses() {
        super::lose_power_repeatedly(super::variable("SEED", rand::random()), 60).await;
    }
}

fn variable(name: &str, default: u64) -> u64 {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

async fn lose_power_repeatedly(seed: u64, rounds: u64) {
    let progress = Progress::begin();
    progress.note(&format!("SEED={seed}"));
    let mut rng = StdRng::seed_from_u64(seed);

    let cluster = Cluster::start(Settings { slow_syncs: true, ..settings() }).await;
    let stores = seed::codes(WRITERS * STORES_EACH);
    let base = seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
    cluster.reached(base).await;
    let stream = Stream::start(ORG, stores.chunks(STORES_EACH), &[Route::Client(cluster.client())]);

    let mut torn = 0;
    for round in 1..=rounds {
        stream.acknowledged(rng.random_range(10..40)).await;
        progress.phase(&format!("power lost, {round} of {rounds}"));
        kill_during_a_sync(&cluster).await;

        for node in cluster.nodes() {
            let data = cluster.data(node.id);
            torn += node.process.slow_sync().lose_unsynced(&data, &mut rng);
            kill_during_recovery(node, rng.random_range(1..=SYNCS_OF_A_START)).await;
            torn += node.process.slow_sync().lose_unsynced(&data, &mut rng);
        }
        for node in cluster.nodes() {
            cluster.start_node(node.id).await;
        }
        cluster.fresh().await;
    }

    stream.acknowledged(10).await;
    let log = stream.end().await;
    progress.note(&format!("{} changes acknowledged, {torn} WALs torn", log.len()));
    assert!(torn >= rounds as usize, "only {torn} WALs had unsynced bytes");

    cluster.equal().await;
    log.assert_revisions_unique();
    log.every_store_is_as_last_acknowledged(&cluster).await;
    log.every_write_is_in_the_audit(&cluster.node(1).caller, base).await;
    cluster.cli(ORG).expect(0, &["audit", "verify"]);
    for node in cluster.nodes() {
        assert!(!node.process.log_text().contains("repaired"), "a tear was taken for damage");
    }
}

/// Blocks all syncs, and kills all nodes once one of them waits for its disk.
async fn kill_during_a_sync(cluster: &Cluster) {
    let disks = || cluster.nodes().iter().map(|node| node.process.slow_sync());
    let blocked = || disks().map(|disk| disk.delayed()).sum::<u64>();

    let before = blocked();
    disks().for_each(|disk| disk.set(BOUND));
    until("a blocked sync", BOUND, async || enough(blocked(), before + 1)).await;

    cluster.nodes().iter().for_each(|node| node.process.kill());
    disks().for_each(|disk| disk.set(Duration::ZERO));
}

/// Starts a node, which dies at its `nth` sync, or is killed if it serves before that.
async fn kill_during_recovery(node: &Node, nth: u32) {
    let starts = || node.process.log_text().matches(" serving ").count();
    let before = starts();
    node.process.set_env("SLOW_SYNC_KILL_AT", Some(&nth.to_string()));
    node.process.start();

    until("the recovery ends", BOUND, async || match node.process.ended() {
        Some(status) => {
            assert_eq!(status.code(), None, "node {} has refused to start", node.id);
            Ok(())
        }
        None => enough(starts(), before + 1),
    })
    .await;

    node.process.kill();
    node.process.set_env("SLOW_SYNC_KILL_AT", None);
}
