//! openraft's type configuration, the payload and reply of an entry, and aliases for the other Raft
//! types.

use std::fmt;

use bailiwick_model::ids::Revision;
use bytes::Bytes;
use openraft::RaftTypeConfig;
use serde::{Deserialize, Serialize};

openraft::declare_raft_types!(
    /// The openraft configuration of a node.
    pub TypeConfig:
        D = Payload,
        R = Reply,
        Node = PeerNode,
);

/// A term and a node ID. One term can have several successive leaders, ordered by node ID.
pub type LeaderId = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
/// The index of an entry, and the leader that proposed it.
pub type LogId = openraft::LogId<LeaderId>;
/// A vote.
pub type Vote = openraft::impls::Vote<LeaderId>;
/// What an entry carries.
pub type EntryPayload = openraft::EntryPayload<Payload, Membership>;
/// An entry of the log.
pub type Entry = openraft::Entry<LeaderId, EntryPayload>;
/// Voters and learners.
pub type Membership = openraft::Membership<u64, PeerNode>;
/// A membership, and the entry that established it.
pub type StoredMembership = openraft::StoredMembership<LeaderId, Membership>;
/// The last entry and the membership that a snapshot includes.
pub type SnapshotMeta = openraft::SnapshotMeta<LeaderId, Membership>;
/// A snapshot file with its metadata.
pub type Snapshot = openraft::Snapshot<LeaderId, Membership, crate::snapshot::SnapshotFile>;

/// Any openraft configuration with these types: [`TypeConfig`], or its equivalent on another async
/// runtime. The log and the state machine support all of them.
pub trait Types:
    RaftTypeConfig<
        D = Payload,
        R = Reply,
        NodeId = u64,
        Node = PeerNode,
        Term = u64,
        LeaderId = LeaderId,
        Vote = Vote,
        Membership = Membership,
        Payload = EntryPayload,
        Entry = Entry,
    >
{
}

impl<C> Types for C where
    C: RaftTypeConfig<
            D = Payload,
            R = Reply,
            NodeId = u64,
            Node = PeerNode,
            Term = u64,
            LeaderId = LeaderId,
            Vote = Vote,
            Membership = Membership,
            Payload = EntryPayload,
            Entry = Entry,
        >
{
}

/// The addresses of a node.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PeerNode {
    /// `host:port` of the private peer service.
    pub peer: String,
    /// `host:port` that callers use.
    pub client: String,
}

impl fmt::Display for PeerNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.peer, self.client)
    }
}

/// An encoded command or encoded effects: see [`crate::codec::Logged`]. The same bytes go to the
/// log, to the peers and to the state machine, and clones share them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Payload(pub(crate) Bytes);

impl Payload {
    /// The encoded bytes.
    pub fn bytes(&self) -> &Bytes {
        &self.0
    }

    /// Wraps bytes from a peer or a log. They are not validated until they are decoded.
    pub fn from_bytes(bytes: Bytes) -> Self {
        Self(bytes)
    }

    /// The size in bytes.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the payload is empty, in which case decoding it fails.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "payload of {} bytes", self.0.len())
    }
}

impl fmt::Debug for Payload {
    /// Shows only the size, because a payload can contain the hash of a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The result of applying an entry, which is returned to its proposer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// A command of cluster version 1 was executed. This build proposes none.
    Command {
        /// The revision of the state after it.
        revision: Revision,
    },
    /// Effects were applied.
    Effects {
        /// The revision of the state after the last step.
        revision: Revision,
        /// The cost of each step to each node: the size of the audit row, plus the work of updating
        /// the index, expressed in bytes. Zero if nothing changed.
        costs: Vec<usize>,
    },
    /// The entry changed nothing on any node: its effects were planned on another state, or it is
    /// a command that came after the cluster version was raised.
    Void {
        /// The revision of the state.
        revision: Revision,
    },
    /// A leader's first entry, which carries nothing.
    Blank {
        /// The revision of the state after it.
        revision: Revision,
    },
    /// A change of voters or learners.
    Membership {
        /// The revision of the state after it.
        revision: Revision,
    },
}

impl Reply {
    /// The revision of the state after the entry.
    pub fn revision(&self) -> Revision {
        match self {
            Self::Command { revision }
            | Self::Effects { revision, .. }
            | Self::Void { revision }
            | Self::Blank { revision }
            | Self::Membership { revision } => *revision,
        }
    }
}
