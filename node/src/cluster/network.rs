//! Raft's messages over the peer service. A timeout is a network error, tried again at once; a lost connection is
//! unreachable, and backs off.

use std::time::{Duration, Instant};

use bailiwick_rpc::peer::SnapshotChunk;
use bailiwick_storage::{PeerNode, Snapshot, SnapshotFile, TypeConfig, Vote};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, Stream, StreamExt};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, StreamAppendResult,
    TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};

use super::commits::piggyback;
use super::peers::{PeerError, Peers, Purpose};
use super::wire;

/// How long an append with entries may take: ours, not the heartbeat's interval. Each of its bytes adds to that, as to a piece of
/// a snapshot: were a large entry given up while it travels, it would be sent again and again, and none after it.
const APPEND_WAIT: Duration = Duration::from_secs(2);
const BYTE_WAIT: Duration = Duration::from_micros(10);
/// How long one piece of a snapshot may take.
const CHUNK_WAIT: Duration = Duration::from_secs(10);
/// For how long a snapshot is sent on though no piece of it arrives. After that the receiver has forgotten those that it has.
const SNAPSHOT_PATIENCE: Duration = Duration::from_secs(60);
/// How long its sender waits before it tries again.
const SNAPSHOT_PAUSE: Duration = Duration::from_millis(500);
/// Bytes of one piece of a snapshot.
const CHUNK_BYTES: usize = 1024 * 1024;

/// Makes links to members.
#[derive(Clone)]
pub struct Network {
    peers: Peers,
}

impl Network {
    /// Makes links that use these connections.
    pub fn new(peers: Peers) -> Self {
        Self { peers }
    }

    fn link(&self, target: u64, node: &PeerNode, appends: Purpose) -> Link {
        Link { peers: self.peers.clone(), target, addr: node.peer.clone(), appends }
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

/// One member, for one kind of message.
pub struct Link {
    peers: Peers,
    target: u64,
    addr: String,
    appends: Purpose,
}

type Rpc<T> = Result<T, RPCError<TypeConfig>>;

fn rpc_error(error: &PeerError) -> RPCError<TypeConfig> {
    match error {
        PeerError::Timeout | PeerError::Fault(_) => RPCError::Network(NetworkError::new(error)),
        PeerError::Connect(_) | PeerError::Broken(_) => {
            RPCError::Unreachable(Unreachable::new(error))
        }
    }
}

fn garbled(error: &wire::WireError) -> RPCError<TypeConfig> {
    RPCError::Network(NetworkError::new(error))
}

impl Link {
    async fn exchange<F>(
        &self,
        purpose: Purpose,
        within: Duration,
        call: impl FnOnce(bailiwick_rpc::peer::PeerClient, tarpc::context::Context) -> F,
    ) -> Rpc<Bytes>
    where
        F: Future<
            Output = Result<Result<Bytes, bailiwick_rpc::peer::PeerFault>, tarpc::client::RpcError>,
        >,
    {
        match self.peers.call((self.target, &self.addr), purpose, within, call).await {
            Ok(Ok(bytes)) => Ok(bytes),
            Ok(Err(fault)) => Err(rpc_error(&PeerError::Fault(fault))),
            Err(error) => Err(rpc_error(&error)),
        }
    }

    /// Sends all of a snapshot's file, piece by piece, as far as the receiver says it has come. While a connection is broken it waits: Raft
    /// would begin anew, with the snapshot that is the latest then.
    async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let fail = |error: PeerError| -> StreamingError<TypeConfig> {
            match error {
                PeerError::Timeout | PeerError::Fault(_) => {
                    StreamingError::Network(NetworkError::new(&error))
                }
                PeerError::Connect(_) | PeerError::Broken(_) => {
                    StreamingError::Unreachable(Unreachable::new(&error))
                }
            }
        };
        let unreadable = |error: std::io::Error| StreamingError::Network(NetworkError::new(&error));
        let meta = wire::encode_snapshot_meta(&vote, &snapshot.meta)
            .map_err(|e| StreamingError::Network(NetworkError::new(&e)))?;
        let file: SnapshotFile = snapshot.snapshot;
        let len = file.len();
        let id = hex::encode(file.digest());
        let _log_is_kept = self.peers.sends(snapshot.meta.last_log_id.map_or(0, |last| last.index));
        let (mut offset, mut arrived) = (0u64, Instant::now());
        loop {
            let reading = file.clone();
            let read =
                tokio::task::spawn_blocking(move || reading.read_at(offset, CHUNK_BYTES)).await;
            let data = read
                .map_err(|e| unreadable(std::io::Error::other(e)))?
                .map_err(|e| unreadable(std::io::Error::other(e)))?;
            let last = offset + data.len() as u64 >= len;
            let chunk =
                SnapshotChunk { id: id.clone(), offset, data, last, meta: meta.clone(), len };
            let sent = self.peers.call(
                (self.target, &self.addr),
                Purpose::Snapshot,
                CHUNK_WAIT,
                |client, ctx| async move { client.snapshot_chunk(ctx, chunk).await },
            );
            let answer = match sent.await {
                Ok(answer) => answer.map_err(|fault| fail(PeerError::Fault(fault)))?,
                Err(error) if arrived.elapsed() > SNAPSHOT_PATIENCE => return Err(fail(error)),
                Err(_broken) => {
                    tokio::time::sleep(SNAPSHOT_PAUSE).await;
                    continue;
                }
            };
            arrived = Instant::now();
            if !answer.response.is_empty() {
                return wire::decode(&answer.response)
                    .map_err(|e| StreamingError::Network(NetworkError::new(&e)));
            }
            // At the end, the next turn sends nothing and asks whether the whole is installed.
            offset = answer.next_offset.min(len);
        }
    }
}

impl RaftNetworkV2<TypeConfig> for Link {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<AppendEntriesResponse<TypeConfig>> {
        // A message is bounded by bytes, not by entries: what didn't fit is sent with the next.
        let (bytes, cut_at) = wire::encode_append(&request).map_err(|e| garbled(&e))?;
        let within = if request.entries.is_empty() {
            option.soft_ttl().max(Duration::from_millis(50))
        } else {
            APPEND_WAIT + BYTE_WAIT * u32::try_from(bytes.len()).unwrap_or(u32::MAX)
        };
        let answer =
            self.exchange(self.appends, within, |client, ctx| async move {
                client.append(ctx, bytes).await
            })
            .await?;
        let response: AppendEntriesResponse<TypeConfig> =
            wire::decode(&answer).map_err(|e| garbled(&e))?;
        Ok(match (response, cut_at) {
            (AppendEntriesResponse::Success, Some(last_sent)) => {
                AppendEntriesResponse::PartialSuccess(Some(last_sent))
            }
            (response, _) => response,
        })
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Rpc<BoxStream<'s, Rpc<StreamAppendResult<TypeConfig>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        // An answer stands for all requests before it, so Raft misses none that was left out.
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
        let bytes = wire::encode(&request).map_err(|e| garbled(&e))?;
        let answer = self
            .exchange(Purpose::Vote, option.soft_ttl(), |client, ctx| async move {
                client.vote(ctx, bytes).await
            })
            .await?;
        wire::decode(&answer).map_err(|e| garbled(&e))
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<VoteResponse<TypeConfig>> {
        let bytes = wire::encode(&request).map_err(|e| garbled(&e))?;
        let answer = self
            .exchange(Purpose::Vote, option.soft_ttl(), |client, ctx| async move {
                client.pre_vote(ctx, bytes).await
            })
            .await?;
        wire::decode(&answer).map_err(|e| garbled(&e))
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
            sent = self.send_snapshot(vote, snapshot) => sent,
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Rpc<TransferLeaderResponse<TypeConfig>> {
        let bytes = wire::encode(&request).map_err(|e| garbled(&e))?;
        let answer = self
            .exchange(Purpose::Vote, option.soft_ttl(), |client, ctx| async move {
                client.transfer_leader(ctx, bytes).await
            })
            .await?;
        wire::decode(&answer).map_err(|e| garbled(&e))
    }
}
