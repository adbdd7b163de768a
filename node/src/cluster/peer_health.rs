//! Probes the other members for the metrics. Followers exchange no Raft messages with each other,
//! so only a probe reveals a broken link between two of them before an election depends on it.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use tokio::time::timeout;

use super::peers::{Peers, Purpose};
use super::{Cluster, clock};

/// How long a peer has to respond, and so the longest that an unreachable one delays a scrape.
const PROBE_WAIT: Duration = Duration::from_millis(500);

/// Another member, as this node sees it.
#[derive(Clone, Debug)]
pub struct PeerHealth {
    pub id: u64,
    pub is_voter: bool,
    /// Whether it responded to the probe.
    pub is_reachable: bool,
    /// The log entries that it lacks. Only the leader knows this, once the peer has responded.
    pub lag: Option<u64>,
}

/// Probes all other members concurrently.
pub(super) async fn probe_all(cluster: &Cluster) -> Vec<PeerHealth> {
    let consensus = &cluster.consensus;
    let metrics = consensus.metrics();
    let membership = metrics.membership_config.membership();
    let lags = cluster.membership.state().map(|(state, _)| state.lag).unwrap_or_default();

    let mut probes = Vec::new();
    for (&id, node) in membership.nodes().filter(|(id, _)| **id != consensus.id) {
        let is_voter = membership.voter_ids().any(|voter| voter == id);
        let lag = lags.get(&id).copied();
        probes.push(async move {
            let probe = || responds(&consensus.peers, id, &node.peer);
            // The first request to a restarted node uses the connection to its old process.
            let attempts = async { probe().await || probe().await };
            let is_reachable = timeout(PROBE_WAIT, attempts).await.unwrap_or(false);
            PeerHealth { id, is_voter, is_reachable, lag }
        });
    }
    join_all(probes).await
}

/// Asks for the peer's clock, the cheapest request that every release answers.
async fn responds(peers: &Peers, id: u64, address: &str) -> bool {
    let call = peers.call((id, address), Purpose::History, PROBE_WAIT, |client, ctx| async move {
        client.ask(ctx, clock::TOPIC.to_owned(), Bytes::new()).await
    });
    call.await.is_ok()
}
