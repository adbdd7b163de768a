//! Raft's messages as they are on the wire. The names of fields and variants are part of the peer
//! protocol. A new field needs a default, and an older node ignores it; a new variant breaks it.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_storage as storage;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub struct Append {
    pub vote: Vote,
    pub prev: Option<LogId>,
    pub commit: Option<LogId>,
    pub entries: Vec<Bytes>,
}

#[derive(Serialize, Deserialize)]
pub enum AppendResponse {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

/// A request for a vote or a pre-vote.
#[derive(Serialize, Deserialize)]
pub struct VoteRequest {
    pub vote: Vote,
    pub last_log_id: Option<LogId>,
    /// Whether the leader asked for this election, so that voters disregard its lease.
    #[serde(default)]
    pub leadership_transfer: bool,
}

#[derive(Serialize, Deserialize)]
pub struct VoteResponse {
    pub vote: Vote,
    pub vote_granted: bool,
    pub last_log_id: Option<LogId>,
}

#[derive(Serialize, Deserialize)]
pub struct Transfer {
    pub from_leader: Vote,
    pub to_node_id: u64,
    pub last_log_id: Option<LogId>,
}

#[derive(Serialize, Deserialize)]
pub enum TransferError {
    VoteChanged { expected: Vote, actual: Vote },
    LogNotFlushed { expected: Option<LogId>, actual: Option<LogId> },
}

#[derive(Serialize, Deserialize)]
pub struct SnapshotHeader {
    pub vote: Vote,
    pub meta: SnapshotMeta,
}

#[derive(Serialize, Deserialize)]
pub struct SnapshotMeta {
    pub last_log_id: Option<LogId>,
    pub last_membership: StoredMembership,
    /// Always empty. A transfer is identified by the digest of its file.
    #[serde(default)]
    pub snapshot_id: String,
}

#[derive(Serialize, Deserialize)]
pub struct SnapshotResponse {
    pub vote: Vote,
}

#[derive(Serialize, Deserialize)]
pub struct StoredMembership {
    pub log_id: Option<LogId>,
    pub membership: Membership,
}

#[derive(Serialize, Deserialize)]
pub struct Membership {
    /// The voters: one set, or two during a joint consensus.
    pub configs: Vec<BTreeSet<u64>>,
    /// The voters and the learners.
    pub nodes: BTreeMap<u64, Node>,
}

#[derive(Serialize, Deserialize)]
pub struct Node {
    pub peer: String,
    pub client: String,
}

#[derive(Serialize, Deserialize)]
pub struct Vote {
    leader_id: LeaderId,
    committed: bool,
}

#[derive(Serialize, Deserialize)]
pub struct LogId {
    leader_id: LeaderId,
    index: u64,
}

#[derive(Serialize, Deserialize)]
struct LeaderId {
    term: u64,
    node_id: u64,
}

impl From<storage::Vote> for Vote {
    fn from(storage::Vote { leader_id, committed }: storage::Vote) -> Self {
        Self { leader_id: leader_id.into(), committed }
    }
}

impl From<Vote> for storage::Vote {
    fn from(Vote { leader_id, committed }: Vote) -> Self {
        Self { leader_id: leader_id.into(), committed }
    }
}

impl From<storage::LogId> for LogId {
    fn from(storage::LogId { leader_id, index }: storage::LogId) -> Self {
        Self { leader_id: leader_id.into(), index }
    }
}

impl From<LogId> for storage::LogId {
    fn from(LogId { leader_id, index }: LogId) -> Self {
        Self { leader_id: leader_id.into(), index }
    }
}

impl From<storage::LeaderId> for LeaderId {
    fn from(storage::LeaderId { term, node_id }: storage::LeaderId) -> Self {
        Self { term, node_id }
    }
}

impl From<LeaderId> for storage::LeaderId {
    fn from(LeaderId { term, node_id }: LeaderId) -> Self {
        Self { term, node_id }
    }
}
