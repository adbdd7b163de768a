//! The encoding of Raft's messages between nodes of the same version. Entries keep their log
//! encoding. Everything else is MessagePack and is never stored.

use bailiwick_rpc::peer::{PeerFault, PeerFaultCode};

use bailiwick_storage::codec::{decode_entry, encode_entry};
use bailiwick_storage::{LogId, SnapshotMeta, TypeConfig, Vote};
use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The limit on the entries in one append. A frame holds twice as much.
const APPEND_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A message between nodes cannot be encoded or decoded.
#[derive(Debug, thiserror::Error)]
#[error("malformed peer message: {0}")]
pub struct WireError(String);

impl From<WireError> for PeerFault {
    fn from(error: WireError) -> Self {
        Self::new(PeerFaultCode::MALFORMED, error.to_string())
    }
}

#[derive(Serialize, Deserialize)]
struct Append {
    vote: Vote,
    prev: Option<LogId>,
    commit: Option<LogId>,
    entries: Vec<Bytes>,
}

#[derive(Serialize, Deserialize)]
struct Meta {
    vote: Vote,
    meta: SnapshotMeta,
}

/// Encodes any message other than an append or snapshot metadata.
pub fn encode<T: Serialize>(message: &T) -> Result<Bytes, WireError> {
    rmp_serde::to_vec_named(message).map(Bytes::from).map_err(|e| WireError(e.to_string()))
}

/// Decodes the output of [`encode`].
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    rmp_serde::from_slice(bytes).map_err(|e| WireError(e.to_string()))
}

/// Encodes an append with as many entries as fit, and at least one. If entries were left out, also
/// returns the ID of the last one included.
pub fn encode_append(
    request: &AppendEntriesRequest<TypeConfig>,
) -> Result<(Bytes, Option<LogId>), WireError> {
    let (mut entries, mut size, mut last, mut truncated_at) =
        (Vec::with_capacity(request.entries.len()), 0usize, None, None);
    for entry in &request.entries {
        let bytes = encode_entry(entry);
        if !entries.is_empty() && size + bytes.len() > APPEND_BYTES_MAX {
            truncated_at = last;
            break;
        }
        size += bytes.len();
        last = Some(entry.log_id);
        entries.push(bytes);
    }
    let append = Append {
        vote: request.vote,
        prev: request.prev_log_id,
        commit: request.leader_commit,
        entries,
    };
    Ok((encode(&append)?, truncated_at))
}

/// Decodes the output of [`encode_append`].
pub fn decode_append(bytes: &[u8]) -> Result<AppendEntriesRequest<TypeConfig>, WireError> {
    let append: Append = decode(bytes)?;
    let entries = append
        .entries
        .iter()
        .map(|b| decode_entry(b))
        .collect::<Result<Vec<_>, _>>()
        .map_err(|e| WireError(e.to_string()))?;
    Ok(AppendEntriesRequest {
        vote: append.vote,
        prev_log_id: append.prev,
        entries,
        leader_commit: append.commit,
    })
}

/// Encodes the metadata that accompanies each snapshot chunk.
pub fn encode_snapshot_meta(vote: &Vote, meta: &SnapshotMeta) -> Result<Bytes, WireError> {
    encode(&Meta { vote: *vote, meta: meta.clone() })
}

/// Decodes the output of [`encode_snapshot_meta`].
pub fn decode_snapshot_meta(bytes: &[u8]) -> Result<(Vote, SnapshotMeta), WireError> {
    let meta: Meta = decode(bytes)?;
    Ok((meta.vote, meta.meta))
}
