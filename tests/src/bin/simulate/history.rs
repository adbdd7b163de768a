//! What the nodes have applied, and what the clients were told.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use bailiwick_policy::ids::{RequestId, Revision, Tick};
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::At;
use bailiwick_storage::{LogId, View, content_hash};

use crate::invariants::{Invariant, ensure};
use crate::scheduler::now;

/// Hashing a whole state is slow, so it is compared only at every so many entries.
const CONTENT_INTERVAL: u64 = 64;

/// Everything that the invariants are checked on. All times are virtual.
#[derive(Default)]
pub struct History {
    /// The state after each log entry that some node has published.
    pub states: BTreeMap<u64, Applied>,
    content_hashes: BTreeMap<u64, [u8; 32]>,
    /// When each revision was first seen on a node, or a later one.
    pub first_seen: BTreeMap<Revision, Duration>,
    /// When each node was running.
    pub uptimes: BTreeMap<u64, Vec<Range<Duration>>>,
    pub writes: Vec<Write>,
    pub reads: Vec<Read>,
    /// The due time of each requested schedule, by its reason.
    pub schedules: BTreeMap<String, Tick>,
    /// The reasons of the schedules whose creation was acknowledged.
    pub acknowledged_schedules: Vec<String>,
    /// The names of the users whose erasure was acknowledged.
    pub erased_names: Vec<String>,
    /// The number of acknowledged approvals.
    pub approvals: usize,
    /// When each cluster version was first requested.
    pub upgrades: BTreeMap<ClusterVersion, Duration>,
    /// How often each kind of fault was injected.
    pub faults: BTreeMap<String, usize>,
}

/// A summary of a state.
#[derive(PartialEq, Eq, Debug)]
pub struct Applied {
    pub entry: LogId,
    pub revision: Revision,
    pub history_hash: [u8; 32],
    pub time: Tick,
    pub clock: Tick,
    pub version: ClusterVersion,
    pub members: BTreeSet<u64>,
}

/// One attempt to make a change. Several may have the same request ID.
#[derive(Debug)]
pub struct Write {
    pub id: RequestId,
    pub during: Range<Duration>,
    pub answer: Answer,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    Changed(Revision),
    Unchanged(Revision),
    Rejected,
    /// The client is certain that no node has proposed this attempt.
    NotSent,
    Unknown,
}

/// The decisions about all stores' tills.
#[derive(Debug)]
pub struct Read {
    pub at: At,
    pub sent: Duration,
    pub revision: Revision,
    pub staleness: Duration,
    /// The reason of each decision.
    pub reasons: Vec<String>,
}

impl History {
    pub fn count_fault(&mut self, kind: &str) {
        *self.faults.entry(kind.to_owned()).or_default() += 1;
    }

    pub fn started(&mut self, node: u64) {
        self.uptimes.entry(node).or_default().push(now()..Duration::MAX);
    }

    pub fn stopped(&mut self, node: u64) {
        self.uptimes.entry(node).or_default().last_mut().expect("it has started").end = now();
    }

    /// Records a node's state, which must equal that of any node after the same entry.
    pub fn applied(&mut self, node: u64, view: &View, compares_content: bool) {
        let Some(entry) = view.applied else { return };
        let (state, index) = (&view.state, entry.index);
        let summarize = || Applied {
            entry,
            revision: state.revision,
            history_hash: state.history,
            time: state.tick,
            clock: state.clock,
            version: state.cluster_version,
            members: view.membership.membership().nodes().map(|(id, _)| *id).collect(),
        };
        let (own, known) = (summarize(), self.states.entry(index).or_insert_with(summarize));
        let reason = format_args!("node {node} has {own:?}, but another had {known:?}");
        ensure(Invariant::Agreement, own == *known, reason);
        if compares_content || index % CONTENT_INTERVAL == 0 {
            let hash = content_hash(state);
            let is_equal = hash == *self.content_hashes.entry(index).or_insert(hash);
            let reason = format_args!("node {node} has other objects after entry {index}");
            ensure(Invariant::Agreement, is_equal, reason);
        }
    }

    /// When a revision was first seen on a node.
    pub fn applied_at(&self, revision: Revision) -> Option<Duration> {
        self.first_seen.range(revision..).map(|(_, at)| *at).min()
    }
}

impl Answer {
    pub fn revision(self) -> Option<Revision> {
        match self {
            Self::Changed(revision) | Self::Unchanged(revision) => Some(revision),
            Self::Rejected | Self::NotSent | Self::Unknown => None,
        }
    }
}
