//! Forms a new cluster. Of the initial members, the one with the lowest ID initialises Raft, and
//! the first leader writes the first entry. Any other node waits until it is added.

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::object::Secret;
use bailiwick_policy::outcome::Outcome;
use bailiwick_rpc::api::At;
use bailiwick_storage::PeerNode;
use futures::future::join_all;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use super::propose::Proposed;
use super::{Cluster, discovery};

/// How long another initial member has to report whether the cluster already exists.
const PROBE_WAIT: Duration = Duration::from_secs(1);
/// How often a node without a state contacts the initial members.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);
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

        match timeout(PROBE_INTERVAL, metrics.changed()).await {
            Ok(Ok(())) => {}
            Ok(Err(_raft_stopped)) => return,
            // The probe stops this node if a member has seen it on another data directory.
            Err(_) => drop(find_existing_member(cluster).await),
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
    let existing = find_existing_member(cluster).await;

    if config.first_member().map(|(id, _)| id) != Some(config.node) {
        if config.own_member().is_none() {
            info!(
                node = config.node,
                "waiting to join the cluster: add this node with {}",
                config.add_command()
            );
        }
        return;
    }

    // A node with a name can be given the lowest listed ID as a new member of an existing cluster.
    if config.name.is_some()
        && discovery::cluster_exists(config, cluster.consensus.peers.tls().peers()).await
    {
        return;
    }
    if let Some(other) = existing {
        error!(
            node = config.node,
            "node {other} reports that the cluster already exists, but this node has no Raft log, \
             so its data was lost: start it on its original data directory, or replace it \
             (`bailiwick cluster replace`) once the other nodes have a quorum"
        );
        return;
    }

    // Raft stores the membership as its first log entry. A node that restarts with that entry skips
    // this function, and one that died before it was synced repeats the checks above.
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

/// Another initial member that already belongs to a cluster. If there is one, this node started
/// late or has lost its data.
async fn find_existing_member(cluster: &Cluster) -> Option<u64> {
    let mut probes = Vec::new();
    for (id, member) in cluster.config.initial_ids().filter(|(id, _)| *id != cluster.config.node) {
        probes.push(async move {
            let status =
                cluster.consensus.status_of((id, &member.peer), false, PROBE_WAIT).await.ok()?;
            // A member refuses its status to a node that it has removed.
            (!status.members.is_empty() || status.error.is_some()).then_some(id)
        });
    }
    join_all(probes).await.into_iter().flatten().next()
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
