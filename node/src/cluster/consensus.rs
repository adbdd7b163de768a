//! A handle on Raft: who leads, read indexes, and requests to the other members.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bailiwick_pdp::task::BackgroundPool;
use bailiwick_rpc::api::NodeStatus;
use bailiwick_rpc::peer::{PeerClient, PeerFault, PeerFaultCode, ReadIndex};
use bailiwick_storage::{LogStore, PeerNode, Planted, StateMachine, Storage, TypeConfig, Views};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use openraft::ReadPolicy;
use openraft::async_runtime::WatchReceiver;
use openraft::metrics::RaftMetrics;
use tokio::time::timeout;

use super::divergence::Dispute;
use super::network::Network;
use super::peers::{PeerError, Peers, Purpose};
use super::planner::Planner;
use super::propose::RaftLog;
use super::wire;
use crate::config::Config;
use crate::error::BoxError;

/// Raft with this node's storage.
pub type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// How long the leader may take to return a read index.
const READ_INDEX_WAIT: Duration = Duration::from_secs(1);
/// How long a deposed leader waits for its own metrics to show that.
const STEP_DOWN_WAIT: Duration = Duration::from_millis(200);

/// Raft and the connections to its other members. Clones share them.
#[derive(Clone)]
pub struct Consensus {
    /// This node's ID.
    pub id: u64,
    pub raft: Raft,
    pub peers: Peers,
    pub(super) views: Views,
    pub(super) planner: Planner,
    pub(super) dispute: Dispute,
    leader_changes: Arc<AtomicU64>,
}

impl Consensus {
    /// Starts Raft. Proposals are submitted only while the returned future runs.
    pub async fn start(
        config: &Config,
        peers: Peers,
        log: LogStore,
        machine: StateMachine,
        storage: &Arc<Storage>,
        pool: BackgroundPool,
    ) -> Result<(Self, BoxFuture<'static, ()>), BoxError> {
        let views = machine.views();
        let dispute = Dispute::new(peers.registry().dispute()?.map(Arc::new).into());
        let network = Network::new(peers.clone(), storage.clone(), dispute.clone());

        // Raft recovers here: it replays the entries that the log marks as committed, and that the
        // state on disk lacks. Later entries are applied once a leader has committed them.
        let raft = Raft::new(config.node, raft_config(config)?, network, log, machine).await?;

        let raft_log = RaftLog {
            raft: raft.clone(),
            views: views.clone(),
            storage: storage.clone(),
            dispute: dispute.clone(),
        };
        let (planner, planning) = Planner::start(raft_log, pool)?;

        let leader_changes = Arc::default();
        let consensus =
            Self { id: config.node, raft, peers, views, planner, dispute, leader_changes };
        Ok((consensus, planning.boxed()))
    }

    /// A copy of Raft's current metrics.
    pub fn metrics(&self) -> RaftMetrics<TypeConfig> {
        self.raft.metrics().borrow_watched().clone()
    }

    /// Whether this node is the leader, as far as it knows.
    pub fn is_leader(&self) -> bool {
        self.raft.metrics().borrow_watched().current_leader == Some(self.id)
    }

    /// The addresses of a member.
    pub fn member(&self, id: u64) -> Option<PeerNode> {
        self.raft.metrics().borrow_watched().membership_config.membership().get_node(&id).cloned()
    }

    /// The leader and its addresses, as far as this node knows.
    pub fn leader(&self) -> Option<(u64, PeerNode)> {
        let leader = self.raft.metrics().borrow_watched().current_leader?;
        Some((leader, self.member(leader)?))
    }

    /// The leader, waiting up to `wait` for an election.
    pub async fn leader_within(&self, wait: Duration) -> Option<(u64, PeerNode)> {
        if let Some(leader) = self.leader() {
            return Some(leader);
        }

        let elected =
            self.raft.wait(Some(wait)).metrics(|m| m.current_leader.is_some(), "a leader").await;
        elected.ok().and_then(|_| self.leader())
    }

    /// Waits briefly until this node no longer considers itself the leader.
    pub async fn wait_for_step_down(&self) {
        let id = self.id;
        let wait = self.raft.wait(Some(STEP_DOWN_WAIT));
        // After a timeout, the caller's next attempt finds out who leads.
        drop(wait.metrics(|m| m.current_leader != Some(id), "step down").await);
    }

    /// How often the leader has changed or been lost, as seen by [`Self::stopped`].
    pub fn leader_changes(&self) -> u64 {
        self.leader_changes.load(Ordering::Relaxed)
    }

    /// Counts leader changes until Raft stops, and then returns why it did. The process must exit
    /// at that point, because the last metrics may still name this node as the leader.
    pub async fn stopped(&self) -> String {
        // On a follower, the metrics change with every append. The caller runs on the main thread,
        // which would be woken each time, so a task on Raft's own threads watches them instead.
        let mut metrics = self.raft.server_metrics();
        let leader_changes = self.leader_changes.clone();
        let counting = tokio::spawn(async move {
            let mut leader = None;
            loop {
                let current = metrics.borrow_watched().current_leader;
                if std::mem::replace(&mut leader, current) != current {
                    leader_changes.fetch_add(1, Ordering::Relaxed);
                }
                if metrics.changed().await.is_err() {
                    return;
                }
            }
        });
        drop(counting.await);

        let fatal = self.metrics().running_state.err();
        fatal.map_or_else(|| "unknown reason".to_owned(), |fatal| fatal.to_string())
    }

    /// The log index that must be applied to see every change acknowledged before this call.
    pub async fn read_index(&self) -> Result<ReadIndex, PeerError> {
        if self.is_leader() {
            return self.read_index_as_leader().await;
        }

        let (leader, node) = self.leader().ok_or_else(|| no_leader("no leader is known"))?;
        let call = self.peers.call(
            (leader, &node.peer),
            Purpose::ReadIndex,
            READ_INDEX_WAIT,
            |client, ctx| async move { client.read_index(ctx).await },
        );
        call.await?.map_err(PeerError::Fault)
    }

    /// Returns a read index after confirming this node's leadership with a round of heartbeats.
    pub async fn read_index_as_leader(&self) -> Result<ReadIndex, PeerError> {
        if Planted::SkipReadQuorum.is_active() && self.is_leader() {
            let log_index = self.views.load().applied_index().unwrap_or(0);
            return Ok(ReadIndex { log_index, term: 0 });
        }

        match timeout(READ_INDEX_WAIT, self.raft.get_read_log_id(ReadPolicy::ReadIndex)).await {
            Ok(Ok((read, _applied))) => {
                let entry = read.log_id();
                Ok(ReadIndex { log_index: entry.index, term: entry.leader_id.term })
            }
            Ok(Err(error)) => Err(no_leader(&error.to_string())),
            Err(_) => Err(PeerError::Timeout),
        }
    }

    /// Sends an empty request to every other voter, and returns the replies that arrive in time.
    pub async fn ask_voters(&self, topic: &str, wait: Duration) -> Vec<(u64, Bytes)> {
        let metrics = self.metrics();
        let membership = metrics.membership_config.membership();
        let others = membership
            .voter_ids()
            .filter(|id| *id != self.id)
            .filter_map(|id| Some((id, membership.get_node(&id)?)));

        let replies = others.map(async |(id, node)| {
            Some((id, self.ask(id, node, topic, Bytes::new(), wait).await.ok()?))
        });
        join_all(replies).await.into_iter().flatten().collect()
    }

    /// Sends a read-only request to every other member. One that does not reply in time has `None`.
    pub async fn ask_members(
        &self,
        topic: &str,
        request: Bytes,
        wait: Duration,
    ) -> Vec<(u64, Option<Bytes>)> {
        let metrics = self.metrics();
        let members = metrics.membership_config.membership().nodes();
        let others: Vec<(u64, PeerNode)> = members
            .filter(|(id, _)| **id != self.id)
            .map(|(id, node)| (*id, node.clone()))
            .collect();

        let request = &request;
        let replies = others.into_iter().map(|(id, node)| async move {
            let attempts = self.ask_with_retry(id, &node, topic, request, wait);
            let reply = timeout(wait, attempts).await.ok().flatten();
            (id, reply)
        });
        join_all(replies).await
    }

    /// Asks the node at a peer address for its status.
    pub async fn status_of(
        &self,
        peer: (u64, &str),
        hashes: bool,
        wait: Duration,
    ) -> Result<NodeStatus, PeerError> {
        let call = self.peers.call(peer, Purpose::Ask, wait, |client, ctx| async move {
            client.node_status(ctx, hashes).await
        });
        wire::decode(&call.await?).map_err(|error| PeerError::Fault(error.into()))
    }

    /// Sends a request to one member.
    pub async fn ask_member(
        &self,
        id: u64,
        topic: &str,
        request: Bytes,
        wait: Duration,
    ) -> Result<Bytes, BoxError> {
        let node = self.member(id).ok_or_else(|| format!("node {id} is not a member"))?;
        self.ask(id, &node, topic, request, wait).await
    }

    /// Retries once, because the first request to a restarted node uses the connection to its old
    /// process.
    async fn ask_with_retry(
        &self,
        id: u64,
        node: &PeerNode,
        topic: &str,
        request: &Bytes,
        wait: Duration,
    ) -> Option<Bytes> {
        match self.ask(id, node, topic, request.clone(), wait).await {
            Ok(reply) => Some(reply),
            Err(_) => self.ask(id, node, topic, request.clone(), wait).await.ok(),
        }
    }

    async fn ask(
        &self,
        id: u64,
        node: &PeerNode,
        topic: &str,
        request: Bytes,
        wait: Duration,
    ) -> Result<Bytes, BoxError> {
        let ask = |client: PeerClient, ctx| async move {
            client.ask(ctx, topic.to_owned(), request).await
        };
        Ok(self.peers.call((id, &node.peer), Purpose::Ask, wait, ask).await??)
    }
}

fn raft_config(config: &Config) -> Result<Arc<openraft::Config>, openraft::ConfigError> {
    let timing = &config.raft;
    let config = openraft::Config {
        cluster_name: config.cluster.clone(),
        heartbeat_interval: timing.heartbeat_ms,
        election_timeout_min: timing.election_ms_min,
        election_timeout_max: timing.election_ms_max,
        enable_pre_vote: Some(true),
        // Without this, an old leader's heartbeats can keep a connected majority from electing.
        quorum_loss_probe_interval: Some(2 * timing.election_ms_max),
        enable_leader_restore: Some(false),
        // A follower that has lost its last write unnoticed must still be able to catch up.
        allow_log_reversion: Some(true),
        // openraft counts entries, not bytes, so `snapshots` decides when to snapshot and purge.
        snapshot_policy: openraft::SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: u64::MAX,
        install_snapshot_timeout: 120_000,
        ..openraft::Config::default()
    };
    config.validate().map(Arc::new)
}

fn no_leader(reason: &str) -> PeerError {
    PeerError::Fault(PeerFault::new(PeerFaultCode::NOT_LEADER, reason))
}
