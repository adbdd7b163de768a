//! A backup of the whole cluster: taken by one node, and sent in pieces.

use bailiwick_model::ids::Revision;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

/// Asks for a backup, or for more of one. What a caller asks for first is the default.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupRequest {
    /// The node that takes it: it alone has it. None is any.
    pub node: Option<u64>,
    /// The log's index that it must reach, as the reply said that had no backup yet. None is
    /// everything acknowledged so far.
    pub index: Option<u64>,
    /// Which backup, as the reply named it; empty before there is one.
    pub id: String,
    /// The first byte that is wanted. A request for the offset of the end confirms that the caller
    /// has stored the whole backup.
    pub offset: u64,
}

/// A piece of a backup.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupReply {
    /// The node that has it.
    pub node: u64,
    /// The log's index that it reaches.
    pub index: u64,
    /// SHA-256 of the whole, in hex, which is its name. Empty while it is still being written: ask
    /// again, for the same index.
    pub id: String,
    /// Bytes of the whole.
    pub bytes: u64,
    /// The revision it is of.
    pub revision: Revision,
    /// The bytes from the offset on that was asked for, as many as one reply holds.
    pub data: ByteBuf,
}
