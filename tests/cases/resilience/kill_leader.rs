//! The leader is killed during a stream of allocations. Checks on the other two nodes go on, writes
//! resume, acknowledged writes are kept, and unknown outcomes are resolved by the request's id. A
//! leader that is stopped instead hands leadership over.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_node::config::{Config, Overrides};
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::stream::write;
use bailiwick_tests::harness::*;

use crate::support::{default_settings, settings};

const ORG: &str = "acme";
/// Writers of the stream. Each has its own stores.
const WRITERS: usize = 4;
/// Stores of each writer.
const STORES_EACH: usize = 25;
/// How long it may take at most until writes resume.
const RESUME_MAX: Duration = promised(Duration::from_secs(4));
/// How long it may take in 95 of 100 kills.
const RESUME_P95: Duration = promised(Duration::from_secs(3));
/// The number of rounds from which a 95th percentile is meaningful.
const ROUNDS_FOR_P95: usize = 50;
/// Acknowledged writes before and after each kill: an idle run can't pass.
const WRITES_AROUND: usize = 20;
/// Checks on each survivor before each kill.
const CHECKS_BEFORE: u64 = 50;

#[tokio::test(flavor = "multi_thread")]
async fn checks_go_on_and_writes_resume_when_the_leader_is_killed() {
    let rounds: usize =
        std::env::var("ROUNDS").ok().and_then(|text| text.parse().ok()).unwrap_or(1);
    let progress = Progress::begin();

    progress.phase("establish");
    // Checks go on only if the failover ends within this bound.
    let staleness_bound_ms = promised(Duration::from_secs(5)).min(BOUND).as_millis() as u64;
    let cluster = Cluster::start(Settings { staleness_bound_ms, ..default_settings() }).await;
    let stores = seed::codes(WRITERS * STORES_EACH + 1);
    let base = seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
    cluster.reached(base).await;
    let operator = Credential::Certificate(cluster.operator().clone());
    let nodes = (1..=3).map(|node| cluster.caller(node, &operator)).collect();
    let ways = [Route::Client(cluster.client()), Route::Nodes(Arc::new(nodes))];
    let (probed, streamed) = stores.split_last().expect("stores");
    let stream = Stream::start(ORG, streamed.chunks(STORES_EACH), &ways);

    let mut resumed = Vec::new();
    let mut checked = 0;
    for round in 1..=rounds {
        let leader = cluster.leader().await;
        let checks: Vec<CheckLoop> = cluster
            .others(leader)
            .iter()
            .map(|node| CheckLoop::start(&cluster, node.id, ORG, 1))
            .collect();
        for check in &checks {
            check.reached(CHECKS_BEFORE).await;
        }
        stream.acknowledged(WRITES_AROUND).await;

        // Break.
        let killed = Instant::now();
        cluster.node(leader).process.kill();
        let group = if round % 2 == 0 { Some("POS") } else { Some("Instore") };
        let written = write(&ways[0], ORG, probed, group).await;
        let took = killed.elapsed();
        stream.note(written);
        progress
            .note(&format!("round {round}: node {leader} killed, writes resumed after {took:?}"));
        assert!(
            took <= RESUME_MAX,
            "round {round}: writes resumed after {took:?}, promised are {RESUME_MAX:?}"
        );
        resumed.push(took);

        // Observe.
        stream.acknowledged(WRITES_AROUND).await;

        // Heal.
        cluster.start_node(leader).await;
        cluster.fresh_node(leader).await;
        for check in checks {
            checked += check.end().await;
        }
    }

    progress.phase("judge");
    let log = stream.end().await;
    let (revision, _, _) = cluster.equal().await;
    log.assert_revisions_unique();
    assert_eq!(
        revision.0 - base.0,
        log.len() as u64,
        "revisions since the stream began, and writes known to be committed"
    );
    log.every_store_is_as_last_acknowledged(&cluster).await;
    log.every_write_is_in_the_audit(&cluster.node(1).caller, base).await;
    let unknown = log.unknown();
    assert!(
        log.len() >= 2 * WRITES_AROUND * rounds,
        "only {} writes in {rounds} rounds",
        log.len()
    );
    let (p50, p95, max) = (
        percentile(&mut resumed, 50.0),
        percentile(&mut resumed, 95.0),
        percentile(&mut resumed, 100.0),
    );
    println!(
        "kill_leader: rounds={rounds} writes={} unknown_resolved={unknown} checks={checked} failed_checks=0 \
         resume_ms p50={} p95={} max={}",
        log.len(),
        p50.as_millis(),
        p95.as_millis(),
        max.as_millis()
    );
    if rounds >= ROUNDS_FOR_P95 {
        assert!(
            p95 <= RESUME_P95,
            "writes resumed after {p95:?} in 95 of 100 kills, promised are {RESUME_P95:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_is_stopped_hands_leadership_over() {
    let progress = Progress::begin();
    progress.phase("establish followers that begin no election of their own during this test");
    let cluster = Cluster::start(settings()).await;
    let leader = cluster.leader().await;
    for node in cluster.others(leader) {
        let file = cluster.config(node.id);
        let mut config = Config::load(&file, &Overrides::default()).expect("a configuration");
        (config.raft.election_ms_min, config.raft.election_ms_max) = (600_000, 900_000);
        // A follower also starts an election if a stopped leader misses two heartbeats.
        config.raft.heartbeat_ms = 200_000;
        std::fs::write(&file, toml::to_string(&config).expect("TOML")).expect("written");
        cluster.stop(node.id);
        cluster.start_node(node.id).await;
        cluster.fresh_node(node.id).await;
    }
    assert_eq!(cluster.leader().await, leader);

    progress.phase("the leader is stopped, and changes go on");
    cluster.stop(leader);
    cluster.others(leader)[0].caller.change(&seed::org(ORG)).await;
}
