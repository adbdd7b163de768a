//! Forms a new cluster. Of the initial members, the one with the lowest ID initialises Raft, and
//! the first leader writes the first entry. Any other node waits until it is added.

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::object::Secret;
use bailiwick_policy::outcome::Outcome;
use bailiwick_rpc::api::At;
use bailiwick_storage::PeerNode;
use openraft::async_runtime::WatchReceiver;
use tokio::time::sleep;
use tracing::{info, warn};

use super::propose::Proposed;
use super::{Cluster, discovery};

/// How long the first entry waits for a quorum.
const FIRST_ENTRY_WAIT: Duration = Duration::from_secs(5);
/// The pause after a failed attempt to write the first entry.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Returns once this node's state contains the cluster's first entry.
pub(super) async fn run(cluster: &Cluster, operator: Secret) {
    let raft = &cluster.consensus.raft;
    if !raft.is_initialized().await.unwrap_or(true) {
        initialize(cluster).await;
    }

    let mut metrics = raft.metrics();
    while !is_formed(cluster) {
        if cluster.consensus.is_leader() {
            let is_settled = || is_formed(cluster) || !cluster.consensus.is_leader();
            retry_until(is_settled, || write_first_entry(cluster, &operator)).await;
            continue;
        }

        if metrics.changed().await.is_err() {
            return;
        }
    }
}

fn is_formed(cluster: &Cluster) -> bool {
    cluster.views.load().state.cluster.is_some()
}

/// Repeats an attempt until `is_done`. An attempt can fail at once, so it pauses between them.
async fn retry_until<F: Future<Output = ()>>(is_done: impl Fn() -> bool, attempt: impl Fn() -> F) {
    while !is_done() {
        attempt().await;
        if !is_done() {
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// Initialises Raft with the initial members, if this node has the lowest ID among them and no
/// other member reports an existing cluster.
async fn initialize(cluster: &Cluster) {
    let config = &cluster.config;
    if config.first_member().map(|(id, _)| id) != Some(config.node) {
        return;
    }

    // A restored cluster, or a replacement, can give the lowest listed ID to a new member.
    let peers = &cluster.consensus.peers;
    if discovery::cluster_exists(config, peers.net(), peers.tls().peers()).await {
        return;
    }

    // Raft stores the membership as its first log entry. A node that restarts with that entry skips
    // this function, and one that died before it was synced repeats the check above.
    let members: BTreeMap<u64, PeerNode> = config
        .initial_ids()
        .map(|(id, member)| {
            (id, PeerNode { peer: member.peer.clone(), client: member.client.clone() })
        })
        .collect();
    match cluster.consensus.raft.initialize(members).await {
        Ok(()) => info!(cluster = config.cluster, "waiting for a quorum to form the cluster"),
        Err(error) => warn!(%error, "cannot bootstrap the cluster"),
    }
}

/// Creates the cluster with its first operator.
async fn write_first_entry(cluster: &Cluster, operator: &Secret) {
    // A new leader may not have applied the first entry of its predecessor yet.
    if cluster.reader.read(&At::Linearizable).await.is_err() || is_formed(cluster) {
        return;
    }

    let Some(at) = cluster.clock.timestamp().await else { return };
    let command = Command::InitCluster {
        cluster: cluster.config.cluster.as_str().into(),
        operator: operator.clone(),
    };
    let consensus = &cluster.consensus;
    let proposed =
        consensus.propose_internal(command, Actor::System, None, at, FIRST_ENTRY_WAIT).await;

    match proposed {
        Proposed::Applied { outcome: Outcome::Committed { .. }, .. } => info!("cluster formed"),
        Proposed::Applied { outcome: Outcome::Rejected(rejection), .. } => {
            info!(code = rejection.code_name(), "cluster initialisation rejected")
        }
        Proposed::NotLeader | Proposed::PreviewOutdated => {}
        Proposed::Failed(error) => warn!(%error, "cannot initialise the cluster: retrying"),
        Proposed::Unknown(reason) => warn!(reason, "outcome of cluster initialisation unknown"),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn attempts_that_fail_at_once_are_spaced_out() {
        let (attempts, start) = (Cell::new(0), Instant::now());
        retry_until(|| attempts.get() == 4, || async { attempts.update(|count| count + 1) }).await;
        assert_eq!(start.elapsed(), 3 * RETRY_PAUSE);
    }
}
