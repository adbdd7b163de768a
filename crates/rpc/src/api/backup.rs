//! The messages that download a backup of the cluster from one node, in chunks.

use bailiwick_model::ids::Revision;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

/// A request to start a backup, or for its next chunk. The default value starts one.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupRequest {
    /// The node that has the backup, from the previous reply. `None` lets any node start one.
    pub node: Option<u64>,
    /// The Raft log index that the backup must include, from an earlier reply without an `id`.
    /// Defaults to that of the last acknowledged change.
    pub index: Option<u64>,
    /// The backup's ID, from the previous reply. Empty until a reply has one.
    pub id: String,
    /// The offset of the first requested byte. A request for the offset of the end confirms that
    /// the caller has stored the whole backup.
    pub offset: u64,
}

/// A chunk of a backup.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupReply {
    /// The node that has the backup.
    pub node: u64,
    /// The last Raft log index that the backup includes.
    pub index: u64,
    /// The backup's ID, which is its SHA-256 hash in hex. It is empty while the backup is being
    /// written: repeat the request with the same `index`.
    pub id: String,
    /// The size of the whole backup, in bytes.
    pub bytes: u64,
    /// The revision of the policy in the backup.
    pub revision: Revision,
    /// The bytes from the requested offset, as many as fit into one reply.
    pub data: ByteBuf,
}
