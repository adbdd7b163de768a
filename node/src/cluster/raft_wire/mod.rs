//! The encoding of Raft's messages between nodes.
//!
//! openraft's types change between its releases, and nodes of different builds must understand each
//! other. Each message is therefore converted to a type in `format`, whose bytes the golden files
//! pin. Entries keep their log encoding.

mod format;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bailiwick_storage::codec::{decode_entry, encode_entry};
use bailiwick_storage::{
    LogId, Membership, PeerNode, SnapshotMeta, StoredMembership, TypeConfig, Vote,
};
use bytes::Bytes;
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderError,
    TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};

use super::wire::{self, WireError};

/// The limit on the entries in one append. A frame holds twice as much.
const APPEND_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A Raft message that is sent whole and decoded without context.
pub trait Message: Sized {
    /// Encodes the message for a peer.
    fn encode(&self) -> Result<Bytes, WireError>;

    /// Decodes a peer's message. Unknown fields are ignored.
    fn decode(bytes: &[u8]) -> Result<Self, WireError>;
}

/// What accompanies each chunk of a snapshot.
#[derive(Debug, PartialEq)]
pub struct SnapshotHeader {
    /// The sender's vote.
    pub vote: Vote,
    pub meta: SnapshotMeta,
}

/// Encodes an append with as many entries as fit, and at least one. If entries were left out, also
/// returns the ID of the last one included.
pub fn encode_append(
    request: &AppendEntriesRequest<TypeConfig>,
) -> Result<(Bytes, Option<LogId>), WireError> {
    let mut entries = Vec::with_capacity(request.entries.len());
    let mut size = 0usize;
    let mut last = None;
    let mut truncated_at = None;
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

    let append = format::Append {
        vote: request.vote.into(),
        prev: request.prev_log_id.map(Into::into),
        commit: request.leader_commit.map(Into::into),
        entries,
    };
    Ok((wire::encode(&append)?, truncated_at))
}

/// Decodes the output of [`encode_append`].
pub fn decode_append(bytes: &[u8]) -> Result<AppendEntriesRequest<TypeConfig>, WireError> {
    let format::Append { vote, prev, commit, entries } = wire::decode(bytes)?;
    let entries: Result<Vec<_>, _> = entries.iter().map(|entry| decode_entry(entry)).collect();
    Ok(AppendEntriesRequest {
        vote: vote.into(),
        prev_log_id: prev.map(Into::into),
        entries: entries.map_err(WireError::new)?,
        leader_commit: commit.map(Into::into),
    })
}

/// Encodes the result of an append, which Raft accepts whole or not at all.
pub fn encode_append_result(result: &AppendResult<TypeConfig>) -> Result<Bytes, WireError> {
    wire::encode(&match *result {
        Ok(_) => format::AppendResponse::Success,
        Err(AppendError::Conflict { .. }) => format::AppendResponse::Conflict,
        Err(AppendError::HigherVote(vote)) => format::AppendResponse::HigherVote(vote.into()),
    })
}

/// Decodes the result of an append that carried the entries after `prev`, up to `last`.
pub fn decode_append_result(
    bytes: &[u8],
    prev: Option<LogId>,
    last: Option<LogId>,
) -> Result<AppendResult<TypeConfig>, WireError> {
    Ok(match wire::decode(bytes)? {
        format::AppendResponse::Success => Ok(last),
        format::AppendResponse::PartialSuccess(accepted) => Ok(accepted.map(Into::into)),
        format::AppendResponse::Conflict => {
            let log_id = prev.ok_or_else(|| WireError::new("conflict before the first entry"))?;
            Err(AppendError::Conflict { log_id, hint: None })
        }
        format::AppendResponse::HigherVote(vote) => Err(AppendError::HigherVote(vote.into())),
    })
}

/// Encodes a request for a vote or a pre-vote.
pub fn encode_vote(request: &VoteRequest<TypeConfig>) -> Result<Bytes, WireError> {
    wire::encode(&format::VoteRequest {
        vote: request.vote.into(),
        last_log_id: request.last_log_id.map(Into::into),
        leadership_transfer: request.leadership_transfer_from.is_some(),
    })
}

/// Decodes the output of [`encode_vote`].
///
/// A transfer overrides only the lease of the leader that began it, which the message does not
/// name. Its target campaigns in the next term, so the receiver's `own_vote` is taken to be that
/// leader's if it is one term behind.
pub fn decode_vote(
    bytes: &[u8],
    own_vote: Option<Vote>,
) -> Result<VoteRequest<TypeConfig>, WireError> {
    let format::VoteRequest { vote, last_log_id, leadership_transfer } = wire::decode(bytes)?;
    let vote = Vote::from(vote);
    let previous_term = vote.leader_id.term.checked_sub(1);
    let leadership_transfer_from =
        own_vote.filter(|own| leadership_transfer && Some(own.leader_id.term) == previous_term);
    Ok(VoteRequest { vote, last_log_id: last_log_id.map(Into::into), leadership_transfer_from })
}

impl Message for VoteResponse<TypeConfig> {
    fn encode(&self) -> Result<Bytes, WireError> {
        let Self { vote, vote_granted, last_log_id } = *self;
        wire::encode(&format::VoteResponse {
            vote: vote.into(),
            vote_granted,
            last_log_id: last_log_id.map(Into::into),
        })
    }

    fn decode(bytes: &[u8]) -> Result<Self, WireError> {
        let format::VoteResponse { vote, vote_granted, last_log_id } = wire::decode(bytes)?;
        Ok(Self { vote: vote.into(), vote_granted, last_log_id: last_log_id.map(Into::into) })
    }
}

impl Message for TransferLeaderRequest<TypeConfig> {
    fn encode(&self) -> Result<Bytes, WireError> {
        wire::encode(&format::Transfer {
            from_leader: (*self.from_leader()).into(),
            to_node_id: *self.to_node_id(),
            last_log_id: self.last_log_id().copied().map(Into::into),
        })
    }

    fn decode(bytes: &[u8]) -> Result<Self, WireError> {
        let format::Transfer { from_leader, to_node_id, last_log_id } = wire::decode(bytes)?;
        Ok(Self::new(from_leader.into(), to_node_id, last_log_id.map(Into::into)))
    }
}

impl Message for TransferLeaderResponse<TypeConfig> {
    fn encode(&self) -> Result<Bytes, WireError> {
        wire::encode(&match *self {
            Ok(()) => Ok(()),
            Err(TransferLeaderError::VoteChanged { expected, actual }) => {
                Err(format::TransferError::VoteChanged {
                    expected: expected.into(),
                    actual: actual.into(),
                })
            }
            Err(TransferLeaderError::LogNotFlushed { expected, actual }) => {
                Err(format::TransferError::LogNotFlushed {
                    expected: expected.map(Into::into),
                    actual: actual.map(Into::into),
                })
            }
        })
    }

    fn decode(bytes: &[u8]) -> Result<Self, WireError> {
        let response: Result<(), format::TransferError> = wire::decode(bytes)?;
        Ok(response.map_err(|error| match error {
            format::TransferError::VoteChanged { expected, actual } => {
                TransferLeaderError::VoteChanged {
                    expected: expected.into(),
                    actual: actual.into(),
                }
            }
            format::TransferError::LogNotFlushed { expected, actual } => {
                TransferLeaderError::LogNotFlushed {
                    expected: expected.map(Into::into),
                    actual: actual.map(Into::into),
                }
            }
        }))
    }
}

impl Message for SnapshotHeader {
    fn encode(&self) -> Result<Bytes, WireError> {
        let SnapshotMeta { last_log_id, last_membership } = &self.meta;
        let nodes = last_membership.nodes().map(|(id, node)| {
            let PeerNode { peer, client } = node.clone();
            (*id, format::Node { peer, client })
        });
        let last_membership = format::StoredMembership {
            log_id: last_membership.log_id().map(Into::into),
            membership: format::Membership {
                configs: last_membership.get_joint_config().clone(),
                nodes: nodes.collect(),
            },
        };

        let meta = format::SnapshotMeta {
            last_log_id: last_log_id.map(Into::into),
            last_membership,
            snapshot_id: String::new(),
        };
        wire::encode(&format::SnapshotHeader { vote: self.vote.into(), meta })
    }

    fn decode(bytes: &[u8]) -> Result<Self, WireError> {
        let format::SnapshotHeader { vote, meta } = wire::decode(bytes)?;
        let format::StoredMembership { log_id, membership } = meta.last_membership;
        let nodes: BTreeMap<u64, PeerNode> = membership
            .nodes
            .into_iter()
            .map(|(id, format::Node { peer, client })| (id, PeerNode { peer, client }))
            .collect();
        let membership = Membership::new(membership.configs, nodes).map_err(WireError::new)?;

        let meta = SnapshotMeta {
            last_log_id: meta.last_log_id.map(Into::into),
            last_membership: StoredMembership::new(log_id.map(Into::into), membership),
        };
        Ok(Self { vote: vote.into(), meta })
    }
}

impl Message for SnapshotResponse<TypeConfig> {
    fn encode(&self) -> Result<Bytes, WireError> {
        wire::encode(&format::SnapshotResponse { vote: self.vote.into() })
    }

    fn decode(bytes: &[u8]) -> Result<Self, WireError> {
        let format::SnapshotResponse { vote } = wire::decode(bytes)?;
        Ok(Self::new(vote.into()))
    }
}
