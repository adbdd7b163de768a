//! Sites far apart, with the timing that docs/operations/tuning.md advises for them.

use std::time::{Duration, Instant};

use bailiwick_node::config::RaftTiming;
use bailiwick_policy::command::{Command, EndpointRow, PutMode};
use bailiwick_policy::ids::RequestId;
use bailiwick_policy::limits::IMPORT_ROWS_MAX;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::stream::write;
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";
/// The round trip between two sites.
const ROUND_TRIP: Duration = Duration::from_millis(100);
/// How soon changes must go on after the leader is gone: twice the longest election timeout, and
/// the round trips.
const RESUME_MAX: Duration = promised(Duration::from_secs(8));

#[tokio::test(flavor = "multi_thread")]
async fn sites_that_are_far_apart_keep_their_leader() {
    let quiet = Duration::from_secs(
        std::env::var("QUIET_S").ok().and_then(|text| text.parse().ok()).unwrap_or(15),
    );
    let progress = Progress::begin();
    let namespaces = match Namespaces::create() {
        Ok(namespaces) => namespaces.apart(ROUND_TRIP),
        Err(why) => return progress.skipped(&why),
    };
    let raft = RaftTiming {
        heartbeat_ms: 300,
        election_ms_min: 1_500,
        election_ms_max: 3_000,
        ..RaftTiming::default()
    };
    let mut cluster = Cluster::start_in(namespaces, Settings { raft, ..settings() }).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;

    progress.phase("nothing is asked of them for a while");
    let leader = cluster.leader().await;
    let term = cluster.node(leader).caller.status(false).await.expect("a status").term;
    tokio::time::sleep(quiet).await;
    // Nodes close connections that were idle for minutes.
    for node in cluster.nodes() {
        node.caller.forget().await;
    }
    for status in cluster.status(false).await {
        assert_eq!((status.leader, status.term), (Some(leader), term), "{status:?}");
    }
    until("all are fresh", BOUND, async || {
        let ages: Vec<Option<u64>> =
            cluster.status(false).await.iter().map(|status| status.staleness_ms).collect();
        if ages.iter().all(|age| age.is_some_and(|ms| ms < 1_000)) {
            Ok(())
        } else {
            Err(format!("{ages:?} ms"))
        }
    })
    .await;

    progress.phase("a node comes, and gets a vote");
    let fourth = cluster.add_node();
    let (peer, client) =
        (cluster.node(fourth).peer_addr.clone(), cluster.node(fourth).client_addr.clone());
    cluster.cli(ORG).expect(
        0,
        &["cluster", "add", "4", "--peer", &peer, "--client", &client, "--yes", "--json"],
    );
    cluster.fresh_node(fourth).await;
    cluster.cli(ORG).expect(0, &["cluster", "promote", "4", "--yes", "--json"]);

    progress.phase("the leader is killed");
    let leader = cluster.leader().await;
    cluster.node(leader).process.kill();
    let killed = Instant::now();
    write(&Route::Client(cluster.client()), ORG, "s1", Some("Instore")).await;
    let resumed = killed.elapsed();
    progress.note(&format!("changes went on after {resumed:?}"));
    assert!(resumed <= RESUME_MAX, "{resumed:?}");
}

/// Where a message takes long, TCP needs some seconds for a large one.
#[tokio::test(flavor = "multi_thread")]
async fn a_large_change_holds_up_no_others() {
    let progress = Progress::begin();
    let namespaces = match Namespaces::create() {
        Ok(namespaces) => namespaces.apart(3 * ROUND_TRIP),
        Err(why) => return progress.skipped(&why),
    };
    let raft = RaftTiming {
        heartbeat_ms: 900,
        election_ms_min: 4_500,
        election_ms_max: 9_000,
        ..RaftTiming::default()
    };
    let cluster = Cluster::start_in(namespaces, Settings { raft, ..settings() }).await;
    let base = seed::retailer(&cluster.node(1).caller, ORG, 4).await;

    progress.phase("a change of 6 MB, which compresses badly");
    let random_path = || {
        let noise: String = (0..120).map(|_| RequestId(rand::random()).to_string()).collect();
        format!("/x{noise}")
    };
    let rows = (0..IMPORT_ROWS_MAX).map(|_| EndpointRow::new("GET", random_path())).collect();
    let large = Command::PutEndpoints { org: code(ORG), mode: PutMode::Import, rows };
    let leader = &cluster.node(cluster.leader().await).caller;
    let answer = leader.submit(request(new_id(), &large)).await;

    progress.phase("a small one after it");
    let sent = Instant::now();
    let small = write(&Route::Client(cluster.client()), ORG, "s1", Some("Instore")).await;
    progress.note(&format!("made after {:?}", sent.elapsed()));
    assert_eq!(small.revision.0, base.0 + 2, "the large change comes first: {answer:?}");
    cluster.equal().await;
}
