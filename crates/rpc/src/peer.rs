//! The messages between nodes, on the peer listener. Raft's messages are opaque here: `storage`
//! defines their format, so that an entry is encoded only once.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// The name of the service in the preface.
pub const PEER_SERVICE: &str = "peer";

/// The service between nodes. Callers set their own deadlines, and do their own retries.
#[tarpc::service]
pub trait Peer {
    /// Raft's append-entries; an empty one is a heartbeat. At most 4 MiB of entries.
    async fn append(request: Bytes) -> Result<Bytes, PeerFault>;

    /// Raft's request for a vote.
    async fn vote(request: Bytes) -> Result<Bytes, PeerFault>;

    /// Raft's pre-vote request.
    async fn pre_vote(request: Bytes) -> Result<Bytes, PeerFault>;

    /// One chunk of a snapshot.
    async fn snapshot_chunk(chunk: SnapshotChunk) -> Result<ChunkAnswer, PeerFault>;

    /// Raft's request to take over leadership.
    async fn transfer_leader(request: Bytes) -> Result<Bytes, PeerFault>;

    /// Forwards a client's write to the leader. It is forwarded only once: any other node responds
    /// with `not_leader`.
    async fn forward(request: ForwardRequest) -> Result<Bytes, PeerFault>;

    /// The read index, which the leader confirms after it has received this request.
    async fn read_index() -> Result<ReadIndex, PeerFault>;

    /// The node's own status, encoded as for clients. It has the content hash only if `hashes` is
    /// set.
    async fn node_status(hashes: bool) -> Bytes;

    /// Requests data that only this node has, such as usage counters or denials. `bailiwick-node`
    /// defines the topics and their formats.
    async fn ask(topic: String, question: Bytes) -> Result<Bytes, PeerFault>;
}

/// A chunk of a snapshot, of at most [`crate::limits::SNAPSHOT_CHUNK_BYTES_MAX`] bytes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SnapshotChunk {
    /// The snapshot's ID.
    pub id: String,
    /// The chunk's offset in the snapshot, in bytes.
    pub offset: u64,
    pub data: Bytes,
    /// Whether this is the last chunk. Repeated without data, it asks whether the snapshot has been
    /// installed.
    pub last: bool,
    /// The sender's vote and the snapshot's metadata; opaque.
    pub meta: Bytes,
    /// The size of the snapshot in bytes, or 0 if the sender does not report it.
    pub len: u64,
}

/// The response to a [`SnapshotChunk`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ChunkAnswer {
    /// The offset of the next chunk. It goes back if the receiver has lost earlier chunks.
    pub next_offset: u64,
    /// Raft's opaque response, once the snapshot is installed or if the sender's vote is outdated.
    /// Otherwise empty.
    pub response: Bytes,
}

/// A client's request that a node forwards.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ForwardRequest {
    /// The ID of the credential that the forwarding node has authenticated.
    pub credential: String,
    /// The request; opaque.
    pub request: Bytes,
}

/// A commit index that the leader has confirmed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ReadIndex {
    /// A state that has applied this index includes every write acknowledged before the request.
    pub log_index: u64,
    /// The leader's term.
    pub term: u64,
}

/// Why a request between nodes failed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, thiserror::Error)]
#[serde(default)]
#[error("{message}")]
pub struct PeerFault {
    /// The stable code.
    pub code: PeerFaultCode,
    /// The description for operators.
    pub message: String,
    /// The leader, as far as the node knows.
    pub leader: Option<u64>,
}

impl PeerFault {
    /// Creates a fault that names no leader.
    pub fn new(code: PeerFaultCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), leader: None }
    }
}

/// The kind of a fault. The set is open, because a newer node may have more codes. An unrecognised
/// code counts as `unknown`.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PeerFaultCode(std::borrow::Cow<'static, str>);

impl PeerFaultCode {
    /// The node isn't leader; nothing was proposed.
    pub const NOT_LEADER: Self = Self(std::borrow::Cow::Borrowed("not_leader"));
    /// The node is unavailable or overloaded; nothing was proposed.
    pub const UNAVAILABLE: Self = Self(std::borrow::Cow::Borrowed("unavailable"));
    /// The node cannot decode the request; nothing was proposed.
    pub const MALFORMED: Self = Self(std::borrow::Cow::Borrowed("malformed"));
    /// The node is damaged and has stopped; nothing was proposed.
    pub const STOPPED: Self = Self(std::borrow::Cow::Borrowed("stopped"));
    /// The caller is not a member of the cluster; nothing was proposed.
    pub const NOT_MEMBER: Self = Self(std::borrow::Cow::Borrowed("not_member"));
    /// The request may have been proposed, and may still be committed.
    pub const UNKNOWN: Self = Self(std::borrow::Cow::Borrowed("unknown"));

    /// The code as it is sent.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether it is certain that nothing was proposed.
    pub fn nothing_proposed(&self) -> bool {
        [Self::NOT_LEADER, Self::UNAVAILABLE, Self::MALFORMED, Self::STOPPED, Self::NOT_MEMBER]
            .contains(self)
    }
}

impl Default for PeerFaultCode {
    fn default() -> Self {
        Self::UNKNOWN
    }
}

impl fmt::Display for PeerFaultCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for PeerFaultCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{decode, encode};

    #[test]
    fn opaque_bytes_travel_as_bytes() {
        let chunk = SnapshotChunk {
            id: "s1".into(),
            data: Bytes::from(vec![200; 1 << 20]),
            last: true,
            ..SnapshotChunk::default()
        };
        let bytes = encode(&chunk).unwrap();
        assert!(bytes.len() < (1 << 20) + 100, "{}", bytes.len());
        assert_eq!(decode::<SnapshotChunk>(&bytes).unwrap(), chunk);
    }

    #[test]
    fn a_fault_that_is_not_known_is_no_proof_that_nothing_happened() {
        let newer: PeerFault = decode(&encode(&("on_fire", "it burns")).unwrap()).unwrap();
        assert_eq!(newer.code.as_str(), "on_fire");
        assert!(!newer.code.nothing_proposed() && PeerFaultCode::NOT_LEADER.nothing_proposed());
    }
}
