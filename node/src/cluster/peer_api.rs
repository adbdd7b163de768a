//! The API for the other nodes: Raft's messages, read indexes, forwarded writes and status
//! requests.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::ids::CredentialId;
use bailiwick_rpc::api::{NodeStatus, VersionRange};
use bailiwick_rpc::cluster_id::ClusterId;
use bailiwick_rpc::compatibility::PeerVersions;
use bailiwick_rpc::discovery::{DISCOVERY_SERVICE, Discovery};
use bailiwick_rpc::identity::PeerIdentity;
use bailiwick_rpc::limits::DEADLINE_MAX;
use bailiwick_rpc::peer::*;
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use bailiwick_storage::{Fault, FaultKind, Snapshot, SnapshotFile, Storage, TypeConfig, Vote};
use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::raft::{AppendError, TransferLeaderRequest};
use parking_lot::Mutex;
use tarpc::context::Context;
use tokio::time::Instant;
use tracing::error;

use super::discovery::RunningNode;
use super::incoming_snapshots::IncomingSnapshots;
use super::membership::{self, ChangeResult, ForwardedChange, Operation};
use super::peers::incarnation;
use super::raft_wire::{self, Message, SnapshotHeader};
use super::versions::{self, Upgrader};
use super::{
    Cluster, PeerRequests, appends, clock, disk_space, divergence, failover, snapshot_fetch, wire,
};

/// How long a node has to respond at its own address when a connection claims that it restarted.
const PROBE_WAIT: Duration = Duration::from_secs(1);

/// For each node, the data directory identity of the last clone: a process that was started from a
/// copy of the node's disk while the node was running.
type Clones = Arc<Mutex<BTreeMap<u64, String>>>;

/// Accepts connections to the peer service.
pub struct PeerApi {
    cluster: Arc<Cluster>,
    service: Arc<dyn PeerRequests>,
    incoming_snapshots: IncomingSnapshots,
    clones: Clones,
}

impl PeerApi {
    pub fn new(cluster: Arc<Cluster>, service: Arc<dyn PeerRequests>) -> Self {
        Self {
            cluster,
            service,
            incoming_snapshots: IncomingSnapshots::default(),
            clones: Clones::default(),
        }
    }

    fn ensure_not_known_clone(&self, node: u64, hello: &ClientHello) -> Result<(), Refusal> {
        if self.clones.lock().get(&node) != Some(&hello.folder) {
            return Ok(());
        }
        let message = format!(
            "node {node} is already running, and this process runs on a copy of its disk: stop it. \
             A new node needs an empty data directory and an unused node ID"
        );
        Err(Refusal::new(RefusalCode::FORGOT, message))
    }
}

impl Handler<PeerIdentity> for PeerApi {
    /// The cluster versions that the peer supports.
    type Admitted = VersionRange;

    fn services(&self) -> &[&'static str] {
        &[PEER_SERVICE, DISCOVERY_SERVICE]
    }

    fn cluster_id(&self) -> Option<ClusterId> {
        ClusterId::of(&self.cluster.views.load().state)
    }

    fn versions(&self) -> Option<PeerVersions> {
        Some(self.cluster.consensus.peers.versions())
    }

    /// TLS has verified that the peer is a node of this cluster. This also requires that it belongs
    /// to the same incarnation, supports the cluster version and has the same data directory as
    /// before.
    fn admit(&self, hello: &ClientHello, who: &PeerIdentity) -> Result<VersionRange, Refusal> {
        if hello.service == DISCOVERY_SERVICE {
            // The caller has no data that could conflict, and only reads.
            return Ok(VersionRange::SUPPORTED);
        }

        let own = incarnation(&self.cluster.views.load());
        let peers = &self.cluster.consensus.peers;
        ensure_same_incarnation(own, who.node, hello.incarnation)?;
        let supports = peers.admission().check(peers.versions(), who.node, hello.versions)?;
        self.ensure_not_known_clone(who.node, hello)?;

        // `serve` verifies that a restarted node is not a clone. Without a leader that is skipped,
        // because the node's vote may be needed immediately.
        let registry = peers.registry();
        if registry.has_restarted(who.node, &hello.folder, own)
            && self.cluster.consensus.leader().is_some()
        {
            return Ok(supports);
        }

        registry
            .verify_peer(who.node, &hello.folder, (own, hello.incarnation))
            .map_err(|reason| Refusal::new(RefusalCode::FORGOT, reason))?;
        Ok(supports)
    }

    fn serve(
        &self,
        connection: Connection<PeerIdentity>,
        supports: VersionRange,
    ) -> BoxFuture<'static, ()> {
        if connection.hello.service == DISCOVERY_SERVICE {
            let node = RunningNode(self.cluster.clone());
            return Box::pin(async move { connection.run(Discovery::serve(node)).await });
        }

        let peer = PeerConnection {
            cluster: self.cluster.clone(),
            service: self.service.clone(),
            from: connection.who.node,
            incoming_snapshots: self.incoming_snapshots.clone(),
        };
        let hello = connection.hello.clone();
        let from = connection.from.clone();
        let clones = self.clones.clone();

        Box::pin(async move {
            if !peer.verify_not_clone(&hello, &from, &clones).await {
                return;
            }

            // The peer's data directory is recorded before any of its Raft messages is handled.
            peer.cluster.consensus.peers.flush_directories().await;

            let views = peer.cluster.views.clone();
            tokio::select! {
                () = connection.run(Peer::serve(peer)) => {}
                () = versions::raised_beyond(&views, supports) => {}
            }
        })
    }
}

/// Rejects a node whose state belongs to another incarnation. A node left over from before a
/// restore has a different history at the same log indexes. A node without state is accepted, since
/// it has no history that could conflict.
fn ensure_same_incarnation(ours: u64, node: u64, theirs: u64) -> Result<(), Refusal> {
    if ours == 0 || theirs == 0 || ours == theirs {
        return Ok(());
    }
    let message = format!(
        "cluster incarnation mismatch (node {node} has {theirs}, this node has {ours}): the \
         cluster was restored. Stop the nodes of the older incarnation, and never restart them on \
         their old data"
    );
    Err(Refusal::new(RefusalCode::CLUSTER, message))
}

/// Serves the requests of one admitted peer.
#[derive(Clone)]
struct PeerConnection {
    cluster: Arc<Cluster>,
    service: Arc<dyn PeerRequests>,
    from: u64,
    incoming_snapshots: IncomingSnapshots,
}

impl PeerConnection {
    /// Returns whether the peer is the known node rather than a clone. A clone looks like a
    /// restart, after which the real node would be rejected as an outdated copy.
    async fn verify_not_clone(&self, hello: &ClientHello, from: &str, clones: &Clones) -> bool {
        let own = incarnation(&self.cluster.views.load());
        if let Some(original) = self.find_original(hello, own).await {
            error!(
                node = self.from,
                at = original,
                copy = from,
                "refused a duplicate node running on a copied disk: stop the copy"
            );
            clones.lock().insert(self.from, hello.folder.clone());
            return false;
        }

        let registry = self.cluster.consensus.peers.registry();
        registry.verify_peer(self.from, &hello.folder, (own, hello.incarnation)).is_ok()
    }

    /// If the peer claims to have restarted, but another process of that node still responds at its
    /// address, returns that address. `own` is this node's incarnation.
    async fn find_original(&self, hello: &ClientHello, own: u64) -> Option<String> {
        let consensus = &self.cluster.consensus;
        let registry = consensus.peers.registry();
        if !registry.has_restarted(self.from, &hello.folder, own) {
            return None;
        }

        let address = consensus.member(self.from)?.peer;
        let probe = consensus.peers.probe_directory((self.from, address.as_str()), PROBE_WAIT);
        let directory = probe.await?;

        // The claim is checked again, because the node may have restarted once more meanwhile.
        let is_clone =
            *directory != *hello.folder && registry.has_restarted(self.from, &hello.folder, own);
        is_clone.then_some(address)
    }

    /// Rejects a non-member, which may no longer make requests on behalf of clients.
    fn ensure_member(&self) -> Result<(), PeerFault> {
        self.cluster.membership.check_membership(self.from).map_or(Ok(()), Err)
    }

    /// Rejects Raft messages from a removed node, and those sent in another node's name.
    fn validate_sender(&self, vote: &Vote) -> Result<(), PeerFault> {
        let named = vote.leader_id.node_id;
        if named != self.from {
            return Err(malformed(format!(
                "node {} sent a message with the vote of node {named}",
                self.from
            )));
        }
        self.cluster.membership.check_removal(self.from).map_or(Ok(()), Err)
    }

    /// Sends a chunk of the snapshot to a member whose state is damaged.
    async fn send_state(&self, request: &[u8]) -> Result<Bytes, PeerFault> {
        self.ensure_member()?;
        if let Some(reason) = self.cluster.consensus.dispute.load_full() {
            return Err(stopped(reason));
        }

        let owner: CredentialId = format!("peer-{}", self.from).parse().map_err(malformed)?;
        let request = wire::decode(request).map_err(malformed)?;
        let reply = self.cluster.backups.read_snapshot(&owner, &request).await;
        wire::encode(&reply.map_err(snapshot_fetch::refusal)?).map_err(malformed)
    }

    /// Handles a membership change that another node has forwarded.
    async fn lead_change(&self, request: &[u8]) -> Result<Bytes, PeerFault> {
        self.ensure_member()?;
        let change: ForwardedChange = wire::decode(request).map_err(malformed)?;
        let credential: CredentialId = change.credential.parse().map_err(malformed)?;
        let deadline = Instant::now() + Duration::from_millis(change.within_ms).min(DEADLINE_MAX);
        let operation = Operation { id: change.id, credential, request: change.request };

        // A separate task lets the change continue if the forwarding node disconnects.
        let cluster = self.cluster.clone();
        let task = tokio::spawn(async move {
            if cluster.consensus.is_leader() {
                cluster.membership.lead_change(&operation, deadline).await
            } else {
                ChangeResult::Again {
                    begun: false,
                    why: "leadership moved while the change was being forwarded".to_owned(),
                }
            }
        });
        let reply = task.await.map_err(outcome_unknown)?;
        wire::encode(&reply).map_err(outcome_unknown)
    }
}

impl Peer for PeerConnection {
    async fn append(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let request = raft_wire::decode_append(&request).map_err(malformed)?;
        self.validate_sender(&request.vote)?;

        let entries = request.entries.iter().map(|entry| entry.log_id);
        let named = Vec::from_iter(entries.chain(request.prev_log_id).chain(request.leader_commit));
        self.cluster.divergence.verify_leader(request.vote, &named).await.map_err(stopped)?;

        let reply =
            appends::receive(&self.cluster.consensus.raft, request).await.map_err(stopped)?;
        if !matches!(reply, Err(AppendError::HigherVote(_))) {
            self.cluster.replica.note_joined();
        }
        raft_wire::encode_append_result(&reply).map_err(malformed)
    }

    async fn vote(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let raft = &self.cluster.consensus.raft;
        let own_vote = raft.with_raft_state(|state| *state.vote_ref()).await.map_err(stopped)?;
        let request = raft_wire::decode_vote(&request, Some(own_vote)).map_err(malformed)?;
        self.validate_sender(&request.vote)?;

        // Raft syncs a vote before granting it, so a restarted node still honours the vote.
        let reply = raft.vote(request).await.map_err(stopped)?;
        reply.encode().map_err(malformed)
    }

    async fn pre_vote(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let request = raft_wire::decode_vote(&request, None).map_err(malformed)?;
        self.validate_sender(&request.vote)?;
        let reply = self.cluster.consensus.raft.pre_vote(request).await.map_err(stopped)?;
        reply.encode().map_err(malformed)
    }

    async fn snapshot_chunk(
        self,
        _: Context,
        chunk: SnapshotChunk,
    ) -> Result<ChunkAnswer, PeerFault> {
        let SnapshotHeader { vote, meta } = Message::decode(&chunk.meta).map_err(malformed)?;
        self.validate_sender(&vote)?;

        let named = meta.last_log_id.as_slice();
        self.cluster.divergence.verify_leader(vote, named).await.map_err(stopped)?;

        let raft = self.cluster.consensus.raft.clone();
        let storage = self.cluster.storage.clone();
        let install = move |snapshot| async move {
            let snapshot = refuse_other_history(storage, snapshot).await?;
            let installed = raft.install_full_snapshot(vote, Snapshot { meta, snapshot }).await;
            let reply = installed.map_err(|fatal| Fault::new(FaultKind::Stopped, "raft", fatal))?;
            reply.encode().map_err(|error| Fault::new(FaultKind::Misuse, "raft", error))
        };

        self.incoming_snapshots
            .receive(self.from, self.cluster.storage.snapshot_directory(), chunk, install)
            .await
            .map_err(|fault| {
                self.cluster.storage.record_snapshot_fault(&fault);
                PeerFault::new(
                    PeerFaultCode::UNAVAILABLE,
                    format!("{}: {}", fault.place, fault.cause),
                )
            })
    }

    async fn transfer_leader(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let request: TransferLeaderRequest<TypeConfig> =
            Message::decode(&request).map_err(malformed)?;
        self.validate_sender(request.from_leader())?;
        let reply =
            self.cluster.consensus.raft.handle_transfer_leader(request).await.map_err(stopped)?;
        reply.encode().map_err(malformed)
    }

    async fn forward(self, _: Context, request: ForwardRequest) -> Result<Bytes, PeerFault> {
        self.ensure_member()?;
        let credential: CredentialId = request.credential.parse().map_err(malformed)?;
        let submit = wire::decode(&request.request).map_err(malformed)?;

        // A separate task lets the write continue if the forwarding node disconnects.
        let service = self.service.clone();
        let task = tokio::spawn(async move { service.submit_forwarded(credential, submit).await });
        let reply = task.await.map_err(outcome_unknown)?;
        wire::encode(&reply).map_err(outcome_unknown)
    }

    async fn read_index(self, _: Context) -> Result<ReadIndex, PeerFault> {
        self.ensure_member()?;
        let consensus = &self.cluster.consensus;
        consensus.read_index_as_leader().await.map_err(|error| PeerFault {
            leader: consensus.metrics().current_leader,
            ..PeerFault::new(PeerFaultCode::NOT_LEADER, error.to_string())
        })
    }

    async fn node_status(self, _: Context, hashes: bool) -> Bytes {
        let status = match self.cluster.membership.check_membership(self.from) {
            None => self.service.local_status(hashes).await,
            Some(fault) => NodeStatus {
                id: self.cluster.config.node,
                error: Some(fault.message),
                ..NodeStatus::default()
            },
        };
        // Encoding plain data cannot fail. If it did, the caller would reject the empty reply.
        wire::encode(&status).unwrap_or_default()
    }

    async fn ask(self, _: Context, topic: String, request: Bytes) -> Result<Bytes, PeerFault> {
        match topic.as_str() {
            membership::TOPIC => self.lead_change(&request).await,
            versions::TOPIC => {
                let own = versions::local(self.cluster.config.node, &self.cluster.views);
                wire::encode(&own).map_err(malformed)
            }
            versions::UPGRADE_TOPIC => {
                self.ensure_member()?;
                Upgrader::new(&self.cluster).answer(&request).await
            }
            super::backup::TOPIC => {
                self.ensure_member()?;
                self.cluster.backups.record_success().await;
                Ok(Bytes::new())
            }
            super::audit_transfer::FLOOR_TOPIC => {
                let floor = self.cluster.audit_transfer.floor().await.map_err(stopped)?;
                wire::encode(&floor).map_err(malformed)
            }
            super::audit_transfer::CHUNK_TOPIC => {
                self.ensure_member()?;
                let request = wire::decode(&request).map_err(malformed)?;
                let chunk =
                    self.cluster.audit_transfer.read_chunk(request).await.map_err(stopped)?;
                wire::encode(&chunk).map_err(malformed)
            }
            failover::TOPIC => {
                self.ensure_member()?;
                wire::encode(&self.cluster.failover.report().await).map_err(malformed)
            }
            clock::TOPIC => wire::encode(&wall_clock()).map_err(malformed),
            disk_space::TOPIC => wire::encode(&self.cluster.disk_space.local()).map_err(malformed),
            snapshot_fetch::TOPIC => self.send_state(&request).await,
            divergence::TOPIC => {
                let checkpoint = wire::decode(&request).map_err(malformed)?;
                wire::encode(&self.cluster.divergence.digest_at(&checkpoint).await)
                    .map_err(malformed)
            }
            _ => {
                // `bailiwick-node operator` connects with this node's own certificate.
                if self.from != self.cluster.config.node {
                    self.ensure_member()?;
                }
                self.service.answer(self.from, &topic, &request).await
            }
        }
    }
}

/// Returns a snapshot, unless installing it would delete changes that this node has committed.
async fn refuse_other_history(
    storage: Arc<Storage>,
    snapshot: SnapshotFile,
) -> Result<SnapshotFile, Fault> {
    let checking = tokio::task::spawn_blocking(move || {
        if !storage.is_contradicted_by(&snapshot)? {
            return Ok(snapshot);
        }
        let cause = "it does not continue this node's history, so one of the two has diverged";
        Err(Fault::corrupt("the leader's snapshot", cause))
    });
    checking.await.map_err(|error| Fault::new(FaultKind::Stopped, "snapshot", error))?
}

fn malformed(error: impl ToString) -> PeerFault {
    PeerFault::new(PeerFaultCode::MALFORMED, error.to_string())
}

fn stopped(error: impl ToString) -> PeerFault {
    PeerFault::new(PeerFaultCode::STOPPED, error.to_string())
}

/// The fault for a change that may have been proposed.
fn outcome_unknown(error: impl ToString) -> PeerFault {
    PeerFault::new(PeerFaultCode::UNKNOWN, error.to_string())
}
