//! openraft's types as this cluster configures them: an entry's payload, what applying an entry
//! answers, and short names for the rest.

use std::fmt;

use bailiwick_model::ids::Revision;
use bailiwick_model::outcome::Outcome;
use bytes::Bytes;
use openraft::RaftTypeConfig;
use serde::{Deserialize, Serialize};

openraft::declare_raft_types!(
    /// Raft as this cluster runs it.
    pub TypeConfig:
        D = Payload,
        R = Reply,
        Node = PeerNode,
);

/// Who leads: more than one leader per term is possible, told apart by node.
pub type LeaderId = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
/// A place in the log.
pub type LogId = openraft::LogId<LeaderId>;
/// A vote.
pub type Vote = openraft::impls::Vote<LeaderId>;
/// What an entry carries.
pub type EntryPayload = openraft::EntryPayload<Payload, Membership>;
/// An entry of the log.
pub type Entry = openraft::Entry<LeaderId, EntryPayload>;
/// Voters and learners.
pub type Membership = openraft::Membership<u64, PeerNode>;
/// Voters and learners, and the entry that made them so.
pub type StoredMembership = openraft::StoredMembership<LeaderId, Membership>;
/// What Raft knows of a snapshot.
pub type SnapshotMeta = openraft::SnapshotMeta<LeaderId, Membership>;
/// A snapshot as Raft passes it around.
pub type Snapshot = openraft::Snapshot<LeaderId, Membership, crate::snapshot::SnapshotFile>;

/// Any configuration with these types: [`TypeConfig`], or the same on another async runtime. The
/// stores of this crate serve them all.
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

/// Where a node is reached.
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
    /// The bytes themselves.
    pub fn bytes(&self) -> &Bytes {
        &self.0
    }

    /// Bytes that came from a peer or a log. They are judged when they are decoded.
    pub fn from_bytes(bytes: Bytes) -> Self {
        Self(bytes)
    }

    /// Bytes of it.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are none; such a payload decodes to a fault.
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
    /// Size only: a payload may carry the hash of a secret, and not even that belongs in a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// What applying an entry answers to whoever proposed it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// A command was planned: committed or rejected.
    Applied {
        /// What became of it.
        outcome: Outcome,
        /// The revision of the state after it.
        revision: Revision,
        /// Whether the outcome is that of an earlier entry with the same request id.
        repeated: bool,
        /// What it has cost each node: bytes of its row in the audit, and as many as take the same
        /// time for all that the index had to make again. None if nothing was changed.
        cost_bytes: usize,
    },
    /// Effects were applied.
    Effects {
        /// The revision of the state after the last step.
        revision: Revision,
        /// The `cost_bytes` of each step, as in [`Reply::Applied`].
        costs: Vec<usize>,
    },
    /// The entry changed nothing on any node: its effects were planned on another state, or it is
    /// a command that came after the upgrade to cluster version 2.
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
            Self::Applied { revision, .. }
            | Self::Effects { revision, .. }
            | Self::Void { revision }
            | Self::Blank { revision }
            | Self::Membership { revision } => *revision,
        }
    }

    /// What became of the command, if the entry carried one.
    pub fn outcome(&self) -> Option<&Outcome> {
        match self {
            Self::Applied { outcome, .. } => Some(outcome),
            Self::Effects { .. }
            | Self::Void { .. }
            | Self::Blank { .. }
            | Self::Membership { .. } => None,
        }
    }
}
