//! How nodes recover when the kernel's TCP connections are cut or stall.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";
/// How soon a node must have caught up after its network is repaired.
const HEALED_WITHIN: Duration = promised(Duration::from_secs(6));
/// How soon changes must be acknowledged again after a short cut.
const RESUMED_WITHIN: Duration = promised(Duration::from_secs(5));

#[tokio::test(flavor = "multi_thread")]
async fn a_node_is_fresh_soon_after_a_silent_cut() {
    let progress = Progress::begin();
    let namespaces = match Namespaces::create() {
        Ok(namespaces) => namespaces,
        Err(why) => return progress.skipped(&why),
    };
    progress.phase("establish");
    let cluster = Cluster::start_in(namespaces, settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    let leader = cluster.leader().await;
    let cut = cluster.others(leader)[0].id;

    progress.phase(&format!("what is sent to and by node {cut} is lost for a while"));
    cluster.namespaces().cut(cut, true);
    // TCP waits longer and longer before it retransmits. So a short cut would show nothing.
    let healed_at = Instant::now() + Duration::from_secs(14);
    until("the cut to last", BOUND, async || {
        if Instant::now() >= healed_at { Ok(()) } else { Err("it lasts".to_owned()) }
    })
    .await;
    until("the others to tell it", BOUND, async || {
        let seen = cluster
            .node(leader)
            .caller
            .cluster_status(false)
            .await
            .map_err(|why| why.to_string())?;
        let is_silent = seen.nodes.iter().any(|node| node.id == cut && node.error.is_some());
        if is_silent && seen.quorum.contains("tolerates no failures now") {
            Ok(())
        } else {
            Err(format!("{seen:#?}"))
        }
    })
    .await;
    cluster.namespaces().cut(cut, false);

    progress.phase("and isn't any more");
    let healed = Instant::now();
    cluster.node(cut).caller.forget().await;
    cluster.fresh_node(cut).await;
    let took = healed.elapsed();
    progress.note(&format!("fresh after {took:?}"));
    assert!(took < HEALED_WITHIN, "{took:?}");
    cluster.node(cut).caller.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;
}

/// Answers that were on their way when the line was cut may never be sent again. Whoever waits for
/// one has to notice.
#[tokio::test(flavor = "multi_thread")]
async fn changes_go_on_soon_after_a_short_cut() {
    const WRITERS: usize = 4;
    let progress = Progress::begin();
    let namespaces = match Namespaces::create() {
        Ok(namespaces) => namespaces,
        Err(why) => return progress.skipped(&why),
    };
    progress.phase("establish");
    let cluster = Cluster::start_in(namespaces, settings()).await;
    let stores = seed::codes(4 * WRITERS);
    let base = seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
    cluster.reached(base).await;
    let writers = Stream::start(ORG, stores.chunks(4), &[Route::Client(cluster.client())]);
    for _ in 0..3 {
        writers.acknowledged(5 * WRITERS).await;
        let leader = cluster.leader().await;
        progress.phase(&format!("node {leader}, which leads, is cut off for three seconds"));
        cluster.namespaces().cut(leader, true);
        // Here the test really waits for a time: the cut has to last.
        tokio::time::sleep(Duration::from_secs(3)).await;
        cluster.namespaces().cut(leader, false);
        let healed = Instant::now();
        writers.acknowledged(WRITERS).await;
        let took = healed.elapsed();
        progress.note(&format!("changes went on after {took:?}"));
        assert!(took <= RESUMED_WITHIN, "{took:?}");
    }
    let log = writers.end().await;
    cluster.fresh().await;
    log.every_store_is_as_last_acknowledged(&cluster).await;
}

/// A connection on which answers are late is replaced. Nobody else would close it for minutes, and
/// a node takes only so many.
#[tokio::test(flavor = "multi_thread")]
async fn connections_between_nodes_that_were_given_up_are_closed() {
    let cluster = Cluster::start(settings()).await;
    cluster.fresh().await;
    let follower = cluster.node(cluster.others(cluster.leader().await)[0].id);
    until("all connections to stand", BOUND, async || {
        if closed_by_others(&follower.peer_addr) == 0 {
            Ok(())
        } else {
            Err("one is being closed".to_owned())
        }
    })
    .await;
    follower.process.pause();
    // A node that stands still also loses connections that are being made, but those only after ten
    // seconds.
    until("another node to close a connection", Duration::from_secs(5), async || {
        if closed_by_others(&follower.peer_addr) > 0 {
            Ok(())
        } else {
            Err("none is closed".to_owned())
        }
    })
    .await;
    follower.process.resume();
    cluster.fresh().await;
}

/// The number of connections to an address of this machine that the other end has closed, and this
/// one not yet.
fn closed_by_others(addr: &str) -> usize {
    const CLOSE_WAIT: &str = "08";
    let port = addr.parse::<SocketAddr>().expect("an address").port();
    let sockets = std::fs::read_to_string("/proc/net/tcp").expect("the sockets of this machine");
    let is_closed = |line: &&str| {
        let mut words = line.split_whitespace().skip(1);
        words.next().is_some_and(|own| own.ends_with(&format!(":{port:04X}")))
            && words.nth(1) == Some(CLOSE_WAIT)
    };
    sockets.lines().filter(is_closed).count()
}
