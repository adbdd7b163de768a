//! The door for the other nodes: Raft's messages, read indexes, writes sent on, questions about state.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::ids::CredentialId;
use bailiwick_rpc::api::NodeStatus;
use bailiwick_rpc::identity::PeerIdentity;
use bailiwick_rpc::limits::DEADLINE_MAX;
use bailiwick_rpc::peer::*;
use bailiwick_rpc::preface::{ClientHello, Refusal, RefusalCode};
use bailiwick_rpc::server::{Connection, Handler};
use bailiwick_storage::{Fault, FaultKind, Snapshot, TypeConfig, Vote};
use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::raft::{TransferLeaderRequest, VoteRequest};
use parking_lot::Mutex;
use tarpc::context::Context;
use tokio::time::Instant;
use tracing::error;

use super::incoming_snapshots::Arriving;
use super::membership::{self, Answer, Asked};
use super::peers::incarnation;
use super::{Cluster, PeerRequests, clock, disk_space, divergence, wire};

/// How long a node has to answer at its own address, when somebody says that it has started again.
const ITSELF_WAIT: Duration = Duration::from_secs(1);

/// Copies of nodes' disks that were started beside the nodes: the last one of each node, as it names its data folder.
type Copies = Arc<Mutex<BTreeMap<u64, String>>>;

/// Hands connections to the peer service.
pub struct PeerApi {
    cluster: Arc<Cluster>,
    service: Arc<dyn PeerRequests>,
    arriving: Arriving,
    copies: Copies,
}

impl PeerApi {
    /// For this node.
    pub fn new(cluster: Arc<Cluster>, service: Arc<dyn PeerRequests>) -> Self {
        Self { cluster, service, arriving: Arriving::default(), copies: Copies::default() }
    }
}

impl Handler<PeerIdentity> for PeerApi {
    type Admitted = ();

    fn services(&self) -> &[&'static str] {
        &[PEER_SERVICE]
    }

    /// TLS has verified that it is a node of this cluster; it must still be the one that it was, in the same incarnation.
    fn admit(&self, hello: &ClientHello, who: &PeerIdentity) -> Result<(), Refusal> {
        let own = incarnation(&self.cluster.views.load());
        same_incarnation(own, who.node, hello.incarnation)?;
        if self.copies.lock().get(&who.node) == Some(&hello.folder) {
            let told = format!(
                "node {} runs already, and this is a copy of its disk: end it, and delete the copy. A new node starts on an empty data folder, under \
                 an id that was never used",
                who.node
            );
            return Err(Refusal::new(RefusalCode::FORGOT, told));
        }
        let folders = self.cluster.consensus.peers.folders();
        // Whether it is the node itself is found out before it is served. Without a leader its vote may be needed at once.
        if folders.has_started_again(who.node, &hello.folder, own)
            && self.cluster.consensus.leader().is_some()
        {
            return Ok(());
        }
        folders
            .meet(who.node, &hello.folder, (own, hello.incarnation))
            .map_err(|why| Refusal::new(RefusalCode::FORGOT, why))
    }

    fn serve(&self, connection: Connection<PeerIdentity>, (): ()) -> BoxFuture<'static, ()> {
        let peer = PeerConnection {
            cluster: self.cluster.clone(),
            service: self.service.clone(),
            from: connection.who.node,
            arriving: self.arriving.clone(),
        };
        let (hello, from, copies) =
            (connection.hello.clone(), connection.from.clone(), self.copies.clone());
        Box::pin(async move {
            if peer.is_itself(&hello, &from, &copies).await {
                peer.cluster.consensus.peers.flush_folders().await;
                connection.run(Peer::serve(peer)).await;
            }
        })
    }
}

/// Refuses a node with the state of another incarnation: one that was left over when the cluster was restored has another history
/// under the same indexes. One without a state has none to mix in.
fn same_incarnation(ours: u64, node: u64, theirs: u64) -> Result<(), Refusal> {
    if ours == 0 || theirs == 0 || ours == theirs {
        return Ok(());
    }
    let told = format!(
        "node {node} is of incarnation {theirs} of the cluster, and this one of {ours}: the cluster was restored in between. End the nodes \
         that are left over, and start none of them on its old data again"
    );
    Err(Refusal::new(RefusalCode::CLUSTER, told))
}

#[derive(Clone)]
struct PeerConnection {
    cluster: Arc<Cluster>,
    service: Arc<dyn PeerRequests>,
    from: u64,
    arriving: Arriving,
}

fn malformed(error: impl ToString) -> PeerFault {
    PeerFault::new(PeerFaultCode::MALFORMED, error.to_string())
}

fn stopped(error: impl ToString) -> PeerFault {
    PeerFault::new(PeerFaultCode::STOPPED, error.to_string())
}

impl PeerConnection {
    /// Whether the node at the other end is the one that the others know. A copy of its disk that is started beside it says that the node has
    /// started again, and the node would be taken for an older copy from then on. But at the node's address the node itself answers.
    async fn is_itself(&self, hello: &ClientHello, from: &str, copies: &Copies) -> bool {
        let (consensus, own) = (&self.cluster.consensus, incarnation(&self.cluster.views.load()));
        let folders = consensus.peers.folders();
        let is_later = || folders.has_started_again(self.from, &hello.folder, own);
        if is_later() {
            let metrics = consensus.metrics();
            if let Some(known) = metrics.membership_config.membership().get_node(&self.from)
                && let Some(folder) = consensus.peers.folder_at((self.from, &known.peer), ITSELF_WAIT).await
                && *folder != *hello.folder
                // Otherwise the node has started once more since.
                && is_later()
            {
                error!(
                    node = self.from,
                    at = known.peer,
                    copy = from,
                    "a copy of the node's disk was started beside it, and is refused: end it"
                );
                copies.lock().insert(self.from, hello.folder.clone());
                return false;
            }
        }
        folders.meet(self.from, &hello.folder, (own, hello.incarnation)).is_ok()
    }

    /// Refuses one that is no member: what it asks for on behalf of others is its own no more.
    fn is_member(&self) -> Result<(), PeerFault> {
        self.cluster.membership.check_membership(self.from).map_or(Ok(()), Err)
    }

    /// Refuses Raft's messages from a node that was removed, and those that one node sends in another's name.
    fn may_say(&self, vote: &Vote) -> Result<(), PeerFault> {
        let named = vote.leader_id.node_id;
        if named != self.from {
            return Err(malformed(format!(
                "node {} sent what only node {named} may say",
                self.from
            )));
        }
        self.cluster.membership.check_removal(self.from).map_or(Ok(()), Err)
    }

    /// A change of members that the caller of another node has asked for.
    async fn lead_change(&self, question: &[u8]) -> Result<Bytes, PeerFault> {
        self.is_member()?;
        let asked: Asked = wire::decode(question).map_err(malformed)?;
        let credential: CredentialId = asked.credential.parse().map_err(malformed)?;
        let deadline = Instant::now() + Duration::from_millis(asked.within_ms).min(DEADLINE_MAX);
        // On a task of its own: the node that passed it on may go away, the change goes on.
        let cluster = self.cluster.clone();
        let task = tokio::spawn(async move {
            if cluster.consensus.is_leader() {
                cluster.membership.lead_change(&credential, &asked.request, deadline).await
            } else {
                Answer::Again {
                    begun: false,
                    why: "leadership moved while the change was on its way".to_owned(),
                }
            }
        });
        let answer =
            task.await.map_err(|e| PeerFault::new(PeerFaultCode::UNKNOWN, e.to_string()))?;
        wire::encode(&answer).map_err(|e| PeerFault::new(PeerFaultCode::UNKNOWN, e.to_string()))
    }
}

impl Peer for PeerConnection {
    async fn append(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let request = wire::decode_append(&request).map_err(malformed)?;
        self.may_say(&request.vote)?;
        let answer = self.cluster.consensus.raft.append_entries(request).await.map_err(stopped)?;
        wire::encode(&answer).map_err(malformed)
    }

    async fn vote(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let request: VoteRequest<TypeConfig> = wire::decode(&request).map_err(malformed)?;
        self.may_say(&request.vote)?;
        let answer = self.cluster.consensus.raft.vote(request).await.map_err(stopped)?;
        wire::encode(&answer).map_err(malformed)
    }

    async fn pre_vote(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let request: VoteRequest<TypeConfig> = wire::decode(&request).map_err(malformed)?;
        self.may_say(&request.vote)?;
        let answer = self.cluster.consensus.raft.pre_vote(request).await.map_err(stopped)?;
        wire::encode(&answer).map_err(malformed)
    }

    async fn snapshot_chunk(
        self,
        _: Context,
        chunk: SnapshotChunk,
    ) -> Result<ChunkAnswer, PeerFault> {
        let (vote, meta) = wire::decode_snapshot_meta(&chunk.meta).map_err(malformed)?;
        self.may_say(&vote)?;
        let raft = self.cluster.consensus.raft.clone();
        let install = move |snapshot| async move {
            let installed = raft.install_full_snapshot(vote, Snapshot { meta, snapshot }).await;
            let answer =
                installed.map_err(|fatal| Fault::new(FaultKind::Stopped, "raft", fatal))?;
            wire::encode(&answer).map_err(|garbled| Fault::new(FaultKind::Misuse, "raft", garbled))
        };
        self.arriving
            .take(self.from, self.cluster.storage.snapshot_folder(), chunk, install)
            .await
            .map_err(|fault| {
                self.cluster.storage.note_snapshot_trouble(&fault);
                PeerFault::new(
                    PeerFaultCode::UNAVAILABLE,
                    format!("{}: {}", fault.place, fault.cause),
                )
            })
    }

    async fn transfer_leader(self, _: Context, request: Bytes) -> Result<Bytes, PeerFault> {
        let request: TransferLeaderRequest<TypeConfig> =
            wire::decode(&request).map_err(malformed)?;
        self.may_say(request.from_leader())?;
        let answer =
            self.cluster.consensus.raft.handle_transfer_leader(request).await.map_err(stopped)?;
        wire::encode(&answer).map_err(malformed)
    }

    async fn forward(self, _: Context, request: ForwardRequest) -> Result<Bytes, PeerFault> {
        self.is_member()?;
        let credential: CredentialId = request.credential.parse().map_err(malformed)?;
        let submit = wire::decode(&request.request).map_err(malformed)?;
        // On a task of its own: the node that forwarded may go away, the write goes on.
        let service = self.service.clone();
        let task = tokio::spawn(async move { service.submit_forwarded(credential, submit).await });
        let reply =
            task.await.map_err(|e| PeerFault::new(PeerFaultCode::UNKNOWN, e.to_string()))?;
        wire::encode(&reply).map_err(|e| PeerFault::new(PeerFaultCode::UNKNOWN, e.to_string()))
    }

    async fn read_index(self, _: Context) -> Result<ReadIndex, PeerFault> {
        self.is_member()?;
        let consensus = &self.cluster.consensus;
        let log_index = consensus.read_index_as_leader().await.map_err(|error| PeerFault {
            leader: consensus.metrics().current_leader,
            ..PeerFault::new(PeerFaultCode::NOT_LEADER, error.to_string())
        })?;
        Ok(ReadIndex { log_index, term: consensus.metrics().current_term })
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
        // Plain data into memory can't fail to be encoded; the asker would find an empty answer garbled.
        wire::encode(&status).unwrap_or_default()
    }

    async fn ask(self, _: Context, topic: String, question: Bytes) -> Result<Bytes, PeerFault> {
        match topic.as_str() {
            membership::TOPIC => self.lead_change(&question).await,
            clock::TOPIC => wire::encode(&wall_clock()).map_err(malformed),
            disk_space::TOPIC => wire::encode(&self.cluster.disk_space.local()).map_err(malformed),
            divergence::TOPIC => {
                let asked = wire::decode(&question).map_err(malformed)?;
                wire::encode(&self.cluster.divergence.own_history(&asked).await).map_err(malformed)
            }
            _ => {
                // `bailiwick-node operator` connects with this node's own certificate.
                if self.from != self.cluster.config.node {
                    self.is_member()?;
                }
                self.service.answer(self.from, &topic, &question).await
            }
        }
    }
}
