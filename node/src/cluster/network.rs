//! Sends Raft's messages over the peer service. A timeout maps to a network error, which Raft
//! retries immediately. A lost connection maps to `Unreachable`, which makes Raft back off.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_rpc::peer::{PeerClient, PeerFault, SnapshotChunk};
use bailiwick_storage::{PeerNode, Snapshot, SnapshotFile, Storage, TypeConfig, Vote};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, Stream, StreamExt};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use tracing::warn;

use super::commits::piggyback;
use super::divergence::Dispute;
use super::peers::{PeerError, Peers, Purpose};
use super::raft_wire::{self, Message, SnapshotHeader};

/// The base timeout of an append with entries, used instead of the heartbeat interval.
const APPEND_WAIT: Duration = Duration::from_secs(2);
/// Added to that timeout per byte, which gives a large append about as long as a snapshot chunk. An
/// entry that timed out in transit would be resent forever and block all later entries.
const BYTE_WAIT: Duration = Duration::from_micros(10);
/// The timeout of one snapshot chunk.
const CHUNK_WAIT: Duration = Duration::from_secs(10);
/// How long a transfer is retried without progress. By then the receiver has deleted its chunks.
const SNAPSHOT_RETRY_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause before a chunk is retried.
const SNAPSHOT_RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The size of a snapshot chunk.
const CHUNK_BYTES: usize = 1024 * 1024;

/// Creates Raft's clients for the other members.
#[derive(Clone)]
pub struct Network {
    peers: Peers,
    storage: Arc<Storage>,
    dispute: Dispute,
}

impl Network {
    pub fn new(peers: Peers, storage: Arc<Storage>, dispute: Dispute) -> Self {
        Self { peers, storage, dispute }
    }

    fn link(&self, target: u64, node: &PeerNode, appends: Purpose) -> Link {
        let Self { peers, storage, dispute } = self.clone();
        Link { peers, storage, dispute, target, addr: node.peer.clone(), appends }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: u64, node: &PeerNode) -> Link {
        self.link(target, node, Purpose::Append)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &PeerNode) -> Link {
        self.link(target, node, Purpose::Heartbeat)
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &PeerNode) -> Link {
        self.link(target, node, Purpose::Snapshot)
    }
}

/// Raft's client for one member and one kind of message.
pub struct Link {
    peers: Peers,
    storage: Arc<Storage>,
    dispute: Dispute,
    target: u64,
    addr: String,
    /// Which connection carries this client's appends.
    appends: Purpose,
}

type Rpc<T> = Result<T, RPCError<TypeConfig>>;

impl Link {
    async fn exchange<F>(
        &self,
        purpose: Purpose,
        timeout: Duration,
        call: impl FnOnce(PeerClient, tarpc::context::Context) -> F,
    ) -> Rpc<Bytes>
    where
        F: Future<Output = Result<Result<Bytes, PeerFault>, tarpc::client::RpcError>>,
    {
        match self.peers.call((self.target, &self.addr), purpose, timeout, call).await {
            Ok(Ok(bytes)) => Ok(bytes),
            Ok(Err(fault)) => Err(rpc_error(&PeerError::Fault(fault))),
            Err(error) => Err(rpc_error(&error)),
        }
    }

    /// Sends a vote, a pre-vote or a leadership transfer. Raft does not retry these, so a lost one
    /// costs a whole election timeout.
    async fn exchange_in_election<R: Message, F>(
        &self,
        bytes: Bytes,
        option: &RPCOption,
        call: impl Fn(PeerClient, tarpc::context::Context, Bytes) -> F + Send + Sync,
    ) -> Rpc<R>
    where
        F: Future<Output = Result<Result<Bytes, PeerFault>, tarpc::client::RpcError>>,
    {
        // A vote is answered after a sync, so it gets nearly all the time that Raft allows. Raft
        // never cancels the call, so only this timeout discards a dead connection.
        let deadline = Instant::now() + option.hard_ttl() * 19 / 20;
        let attempt = || {
            let timeout = deadline.saturating_duration_since(Instant::now());
            self.exchange(Purpose::Vote, timeout, |client, ctx| call(client, ctx, bytes.clone()))
        };

        let reply = match attempt().await {
            // The connection is idle between elections, and may lead to a process that has ended.
            Err(RPCError::Unreachable(_)) => attempt().await?,
            reply => reply?,
        };
        R::decode(&reply).map_err(network_error)
    }

    /// Sends a snapshot file in chunks, each from the offset that the receiver reports. A broken
    /// connection is retried here, because Raft would start over with the latest snapshot.
    async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Rpc<SnapshotResponse<TypeConfig>> {
        self.wait_for_undisputed_history().await;

        let header = SnapshotHeader { vote, meta: snapshot.meta.clone() };
        let meta = header.encode().map_err(network_error)?;
        let file: SnapshotFile = snapshot.snapshot;
        let len = file.len();
        let id = hex::encode(file.digest());

        // The receiver will need the entries after the snapshot, so their purge is deferred.
        let last_index = snapshot.meta.last_log_id.map_or(0, |last| last.index);
        let _log_retention = self.peers.track_snapshot(last_index);

        let mut offset = 0u64;
        let mut last_progress = Instant::now();
        loop {
            let data = match read_chunk(file.clone(), offset).await {
                Ok(data) => data,
                Err(error) => return self.suspect_snapshot(network_error(error)).await,
            };
            let last = offset + data.len() as u64 >= len;
            let chunk =
                SnapshotChunk { id: id.clone(), offset, data, last, meta: meta.clone(), len };

            let sent = self.peers.call(
                (self.target, &self.addr),
                Purpose::Snapshot,
                CHUNK_WAIT,
                |client, ctx| async move { client.snapshot_chunk(ctx, chunk).await },
            );
            let reply = match sent.await {
                // The receiver verifies the file after the last chunk.
                Ok(Err(fault)) if last => {
                    return self.suspect_snapshot(rpc_error(&PeerError::Fault(fault))).await;
                }
                Ok(reply) => reply.map_err(|fault| rpc_error(&PeerError::Fault(fault)))?,
                // Before the first chunk there is nothing to resume, and waiting for a node that is
                // down would keep the log from being purged.
                Err(error) if offset == 0 || last_progress.elapsed() > SNAPSHOT_RETRY_TIMEOUT => {
                    return Err(rpc_error(&error));
                }
                Err(_broken) => {
                    tokio::time::sleep(SNAPSHOT_RETRY_PAUSE).await;
                    continue;
                }
            };
            last_progress = Instant::now();

            // Only Raft's response ends the transfer. The receiver does not sync single chunks:
            // after a crash, it asks for offset 0 again.
            if !reply.response.is_empty() {
                return Message::decode(&reply.response).map_err(network_error);
            }

            // At the end of the file, the next iteration sends an empty chunk to poll for the
            // result of the installation.
            offset = reply.next_offset.min(len);
        }
    }

    async fn wait_for_undisputed_history(&self) {
        if self.dispute.load().is_some() {
            warn!(node = self.target, "snapshot withheld, because this node's history is disputed");
        }
        while self.dispute.load().is_some() {
            tokio::time::sleep(SNAPSHOT_RETRY_PAUSE).await;
        }
    }

    /// Verifies this node's snapshot, which is replaced if it is damaged, and fails the transfer.
    async fn suspect_snapshot<T>(&self, error: RPCError<TypeConfig>) -> Rpc<T> {
        let storage = self.storage.clone();
        drop(tokio::task::spawn_blocking(move || storage.verify_snapshot()).await);
        Err(error)
    }
}

impl RaftNetworkV2<TypeConfig> for Link {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<AppendResult<TypeConfig>> {
        // Messages are limited by size, not by entry count. Entries that do not fit are sent in the
        // next message.
        let (bytes, truncated_at) = raft_wire::encode_append(&request).map_err(network_error)?;

        let timeout = if request.entries.is_empty() {
            option.soft_ttl().max(Duration::from_millis(50))
        } else {
            APPEND_WAIT + BYTE_WAIT * u32::try_from(bytes.len()).unwrap_or(u32::MAX)
        };
        let reply = self
            .exchange(self.appends, timeout, |client, ctx| async move {
                client.append(ctx, bytes).await
            })
            .await?;

        let last_sent = truncated_at.or(request.last_log_id());
        raft_wire::decode_append_result(&reply, request.prev_log_id, last_sent)
            .map_err(network_error)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Rpc<BoxStream<'s, Rpc<AppendResult<TypeConfig>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        // A response acknowledges all earlier requests, so Raft needs none for a skipped one.
        stream_append_sequential(
            self,
            piggyback(requests, |request| !request.entries.is_empty()).boxed(),
            option,
        )
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        let bytes = raft_wire::encode_vote(&request).map_err(network_error)?;
        let reply = self.exchange_in_election(bytes, &option, |client, ctx, bytes| async move {
            client.vote(ctx, bytes).await
        });
        reply.await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        let bytes = raft_wire::encode_vote(&request).map_err(network_error)?;
        let reply = self.exchange_in_election(bytes, &option, |client, ctx, bytes| async move {
            client.pre_vote(ctx, bytes).await
        });
        reply.await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_snapshot(vote, snapshot) => sent.map_err(StreamingError::from),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<TransferLeaderResponse<TypeConfig>> {
        let bytes = request.encode().map_err(network_error)?;
        self.exchange_in_election(bytes, &option, |client, ctx, bytes| async move {
            client.transfer_leader(ctx, bytes).await
        })
        .await
    }
}

async fn read_chunk(file: SnapshotFile, offset: u64) -> std::io::Result<Bytes> {
    let read = tokio::task::spawn_blocking(move || file.read_at(offset, CHUNK_BYTES)).await;
    read.map_err(std::io::Error::other)?.map_err(std::io::Error::other)
}

fn rpc_error(error: &PeerError) -> RPCError<TypeConfig> {
    match error {
        PeerError::Timeout | PeerError::Fault(_) => RPCError::Network(NetworkError::new(error)),
        PeerError::Connect(_) | PeerError::Broken(_) => {
            RPCError::Unreachable(Unreachable::new(error))
        }
    }
}

fn network_error(error: impl std::error::Error + 'static) -> RPCError<TypeConfig> {
    RPCError::Network(NetworkError::new(&error))
}
