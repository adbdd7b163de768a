//! Probes the other members. Followers exchange no Raft messages with each other, so only a probe
//! reveals a broken link between two of them before an election depends on it.

use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::peers::{Peers, Purpose};
use super::{Cluster, clock, discovery};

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

/// What one node knows of a member that it cannot reach. Nodes send this to each other.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PeerFailure {
    pub id: u64,
    pub name: Option<String>,
    pub observer: u64,
    pub error: String,
    /// The time since its last reply, if it has replied since the observer started.
    pub silence: Option<Duration>,
    /// Whether it has started again without its data.
    pub is_lost: bool,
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
            let is_reachable = probe(&consensus.peers, id, &node.peer).await.is_ok();
            PeerHealth { id, is_voter, is_reachable, lag }
        });
    }
    join_all(probes).await
}

/// Probes all other members concurrently, and describes those that do not respond.
pub(super) async fn failures(cluster: &Cluster) -> Vec<PeerFailure> {
    let metrics = cluster.consensus.metrics();
    let members = metrics.membership_config.membership().nodes();

    let others = members.filter(|(id, _)| **id != cluster.consensus.id);
    let probes = others.map(|(id, node)| failure(cluster, *id, &node.peer));
    join_all(probes).await.into_iter().flatten().collect()
}

async fn failure(cluster: &Cluster, id: u64, address: &str) -> Option<PeerFailure> {
    let peers = &cluster.consensus.peers;
    let error = probe(peers, id, address).await.err()?;

    // A node that has lost its data refuses the probe, but reports the loss in discovery.
    let description = discovery::request_description(peers.net(), peers.tls().peers(), address);
    let description = timeout(PROBE_WAIT, description).await.ok().and_then(Result::ok);

    Some(PeerFailure {
        id,
        name: cluster.config.listed_member(id, address).and_then(|entry| entry.name.clone()),
        observer: cluster.consensus.id,
        error,
        silence: peers.silence(id),
        is_lost: description.is_some_and(|node| node.lost == Some(id)),
    })
}

/// Asks for the peer's clock, which is the cheapest request.
async fn probe(peers: &Peers, id: u64, address: &str) -> Result<(), String> {
    let ask = || {
        peers.call((id, address), Purpose::History, PROBE_WAIT, |client, ctx| async move {
            client.ask(ctx, clock::TOPIC.to_owned(), Bytes::new()).await
        })
    };

    // The first request to a restarted node uses the connection to its old process.
    let attempts = async { if ask().await.is_ok() { Ok(()) } else { ask().await.map(drop) } };
    match timeout(PROBE_WAIT, attempts).await {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(_elapsed) => Err(format!("`{address}` did not respond in time")),
    }
}
