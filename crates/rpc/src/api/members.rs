//! The messages that report the cluster's status, and change its membership.

use std::collections::BTreeMap;

use bailiwick_model::ids::Revision;
use serde::{Deserialize, Serialize};

/// A member of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Member {
    /// The node ID.
    pub id: u64,
    /// The address for other nodes, as `HOST:PORT`.
    pub peer: String,
    /// The address for clients, as `HOST:PORT`.
    pub client: String,
    /// `voter` or `learner`.
    pub role: String,
}

/// The status of a node. If the node did not respond, `error` is set, and most other fields have
/// their defaults.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NodeStatus {
    /// The node ID.
    pub id: u64,
    /// The address for clients, as `HOST:PORT`.
    #[serde(default)]
    pub client: String,
    /// Why the node did not respond.
    #[serde(default)]
    pub error: Option<String>,
    /// The cluster's name.
    #[serde(default)]
    pub cluster: String,
    /// The node's Raft state: `leader`, `follower`, `candidate`, `learner` or `shutdown`. It is
    /// `waiting` until the node has joined a cluster. With `error`, it is `unreachable`, or
    /// `foreign` if a node of another cluster responds at the member's address.
    #[serde(default)]
    pub state: String,
    /// `voter` or `learner`. It is `none` until the node has joined, and `removed` after its
    /// removal.
    #[serde(default)]
    pub role: String,
    /// The node's current Raft term.
    #[serde(default)]
    pub term: u64,
    /// The ID of the leader, as far as the node knows.
    #[serde(default)]
    pub leader: Option<u64>,
    /// The index of the last entry in the node's Raft log.
    #[serde(default)]
    pub last_log: u64,
    /// The last index that the node knows to be committed.
    #[serde(default)]
    pub committed: u64,
    /// The last index that the node has applied.
    #[serde(default)]
    pub applied: u64,
    /// The last index that the state on the node's disk includes.
    #[serde(default)]
    pub persisted: u64,
    /// The last index that the node's snapshot includes.
    #[serde(default)]
    pub snapshot: u64,
    /// The last index that the node has purged from its log.
    #[serde(default)]
    pub purged: u64,
    /// The revision from which the node answers.
    #[serde(default)]
    pub revision: Revision,
    /// An upper bound for the staleness of the node's state, in milliseconds. `None` until the node
    /// has first confirmed that it is current.
    #[serde(default)]
    pub staleness_ms: Option<u64>,
    /// The staleness above which the node answers `indeterminate`, in milliseconds.
    #[serde(default)]
    pub staleness_bound_ms: u64,
    /// How long the node's last read index request took, in microseconds.
    #[serde(default)]
    pub read_index_us: u64,
    /// The time since the node started, in seconds.
    #[serde(default)]
    pub uptime_s: u64,
    /// The version of the node's program.
    #[serde(default)]
    pub version: String,
    /// The number of checks since the node started, by reason and over all organisations. Empty
    /// unless the caller is a platform operator.
    #[serde(default)]
    pub decisions: BTreeMap<String, u64>,
    /// The number of writes that the node has proposed and answered since it started. 0 unless the
    /// caller is a platform operator.
    #[serde(default)]
    pub writes: u64,
    /// The median latency of the node's recent writes, in microseconds.
    #[serde(default)]
    pub write_p50_us: u64,
    /// The 99th percentile of the latency of recent writes, in microseconds.
    #[serde(default)]
    pub write_p99_us: u64,
    /// The free space on the disk of the data directory, in bytes.
    #[serde(default)]
    pub disk_free_bytes: u64,
    /// Resident memory, in bytes.
    #[serde(default)]
    pub resident_bytes: u64,
    /// The head of the audit log's hash chain, in hex.
    #[serde(default)]
    pub history_hash: String,
    /// The hash of the current policy in hex, if the request asked for hashes.
    #[serde(default)]
    pub content_hash: Option<String>,
    /// The cluster's members, as far as the node knows.
    #[serde(default)]
    pub members: Vec<Member>,
    /// The message of each active alarm.
    #[serde(default)]
    pub alarms: Vec<String>,
}

impl NodeStatus {
    /// The `state` of a member at whose address a node of another cluster responds.
    pub const FOREIGN: &'static str = "foreign";

    /// Whether a node of another cluster responds at the member's address.
    pub fn is_foreign(&self) -> bool {
        self.state == Self::FOREIGN
    }
}

/// The status of all members, as one node has collected it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// The ID of the node that answered.
    pub answered_by: u64,
    /// The status of each member.
    pub nodes: Vec<NodeStatus>,
    /// A sentence with the number of voters, the size of the quorum and the failures that it
    /// tolerates.
    #[serde(default)]
    pub quorum: String,
}

/// One change of the cluster's membership or leadership.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberChange {
    /// Adds a node as a learner, which receives the log and serves checks, but does not vote.
    Add {
        /// The new node's ID, which must never have been used.
        id: u64,
        /// The address for other nodes, as `HOST:PORT`.
        peer: String,
        /// The address for clients, as `HOST:PORT`.
        client: String,
    },
    /// Promotes a learner to a voter.
    Promote {
        /// The learner's ID.
        id: u64,
    },
    /// Removes a member. Its ID can never be used again.
    Remove {
        /// The member's ID.
        id: u64,
    },
    /// Transfers leadership to another voter.
    Transfer {
        /// The voter's ID. Defaults to the voter with the most recent log.
        #[serde(default)]
        to: Option<u64>,
    },
}

/// A request to change the cluster's membership or leadership.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MemberChangeRequest {
    /// The change to make.
    pub change: MemberChange,
    /// Whether to report the effect without changing anything.
    #[serde(default)]
    pub dry_run: bool,
    /// The reason for the audit log.
    #[serde(default)]
    pub reason: Option<String>,
}

/// The cluster's members, by role.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct MemberSets {
    /// The IDs of the voters.
    #[serde(default)]
    pub voters: Vec<u64>,
    /// The IDs of the learners.
    #[serde(default)]
    pub learners: Vec<u64>,
}

/// What a membership change did, or would do.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct MemberChangeReply {
    /// Whether the cluster is now in the requested state. Always false for a dry run.
    pub done: bool,
    /// Whether the request changed the cluster, or would change it.
    #[serde(default)]
    pub changed: bool,
    /// The node that the change concerns. For a transfer, this is the new leader.
    #[serde(default)]
    pub node: u64,
    /// The members before the change.
    #[serde(default)]
    pub before: MemberSets,
    /// The members after the change.
    #[serde(default)]
    pub after: MemberSets,
    /// Sentences that describe the effect.
    #[serde(default)]
    pub lines: Vec<String>,
}

/// How a command refers to a member.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberRef {
    /// By its node ID.
    Id(u64),
    /// By its name in `initial_members`.
    Name(String),
    /// By its peer address, which need not be listed or have a member.
    Peer(String),
}

impl From<&str> for MemberRef {
    /// A name never consists only of digits.
    fn from(text: &str) -> Self {
        text.parse().map_or_else(|_| Self::Name(text.to_owned()), Self::Id)
    }
}

impl std::fmt::Display for MemberRef {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Id(id) => id.fmt(f),
            Self::Name(text) | Self::Peer(text) => text.fmt(f),
        }
    }
}

/// A member, or a peer address that currently has no member.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberDetails {
    /// Its name, if it has one.
    pub name: Option<String>,
    /// Its node ID, if it is a member.
    pub id: Option<u64>,
    /// The address for other nodes.
    pub peer: String,
    /// The address for clients. Empty if the peer address is unknown to the cluster.
    pub client: String,
    /// Why the member does not respond, unless it does.
    pub error: Option<String>,
    /// Whether the ID can never return: its data is known to be lost, or its removal has begun.
    pub is_lost: bool,
    /// The ID to give to a new node at these addresses.
    pub unused_id: u64,
    /// The current members of the cluster.
    pub members: MemberSets,
}
