//! Deliberate bugs, with which a test harness proves that it detects them. They exist only in
//! builds with debug assertions.
//!
//! `BAILIWICK_PLANT=skip-log-sync` enables one. Separate several with commas.

use std::sync::Arc;

use bailiwick_model::object::{Delta, Object, Store};
use bailiwick_model::state::State;

/// A deliberate bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Planted {
    /// Appends and votes are acknowledged without a sync.
    SkipLogSync,
    /// Outcomes of requests are forgotten at once.
    DropRequestIds,
    /// A snapshot claims to include one more entry than it does.
    SnapshotAhead,
    /// The planner rejects every command whose reason is `planted`, as a build with a stricter
    /// rule would.
    StricterRule,
    /// The store `planted` is inactive in memory after it is created.
    WrongObject,
    /// Votes are granted without a sync.
    SkipVoteSync,
    /// An entry is applied although it was planned on another state.
    ApplyVoidEntry,
    /// The planner answers a retry before the first attempt's entry is applied.
    RetryFromTip,
    /// The leader returns a read index without asking a quorum.
    SkipReadQuorum,
    /// A state counts as current as of the end of its read barrier, not its start.
    LateFreshness,
    /// A schedule stays pending after its run.
    ScheduleStaysPending,
    /// An upgrade ignores the members that do not respond.
    UnconfirmedUpgrade,
    /// A snapshot is taken, and the log is purged, before the state is flushed.
    PurgeBeforeFlush,
    /// Entries are applied before they are on this node's disk.
    ApplyBeforeSync,
    /// A database is not compared with its checksum.
    SkipChecksum,
    /// RocksDB reads the writes that a power loss has torn.
    KeepTornTails,
    /// The Raft log opens although it has lost synced writes.
    IgnoreLostWrites,
    /// An object in memory is not compared with its row.
    TrustMemory,
    /// A node with a fixed ID takes part in Raft although its data directory is empty.
    TrustEmptyNode,
}

impl Planted {
    /// The bug's name in `BAILIWICK_PLANT`.
    pub fn name(self) -> &'static str {
        match self {
            Self::SkipLogSync => "skip-log-sync",
            Self::DropRequestIds => "drop-request-ids",
            Self::SnapshotAhead => "snapshot-ahead",
            Self::StricterRule => "stricter-rule",
            Self::WrongObject => "wrong-object",
            Self::SkipVoteSync => "skip-vote-sync",
            Self::ApplyVoidEntry => "apply-void-entry",
            Self::RetryFromTip => "retry-from-tip",
            Self::SkipReadQuorum => "skip-read-quorum",
            Self::LateFreshness => "late-freshness",
            Self::ScheduleStaysPending => "schedule-stays-pending",
            Self::UnconfirmedUpgrade => "unconfirmed-upgrade",
            Self::PurgeBeforeFlush => "purge-before-flush",
            Self::ApplyBeforeSync => "apply-before-sync",
            Self::SkipChecksum => "skip-checksum",
            Self::KeepTornTails => "keep-torn-tails",
            Self::IgnoreLostWrites => "ignore-lost-writes",
            Self::TrustMemory => "trust-memory",
            Self::TrustEmptyNode => "trust-empty-node",
        }
    }

    /// Whether this process has the bug.
    pub fn is_active(self) -> bool {
        has(self)
    }
}

/// Implements [`Planted::WrongObject`]. As with a memory fault, the audit entry stays correct, and
/// a repair does not repeat the fault.
pub(crate) fn falsify(state: &mut State, changes: &[Delta]) {
    if !has(Planted::WrongObject) || crate::repair::Part::State.repairs() > 0 {
        return;
    }
    for change in changes {
        if let Delta { before: None, after: Some(Object::Store(store)) } = change
            && store.code.as_str() == "planted"
        {
            state.put(&Object::Store(Arc::new(Store { active: false, ..(**store).clone() })));
        }
    }
}

#[cfg(not(debug_assertions))]
#[inline(always)]
pub(crate) fn has(_bug: Planted) -> bool {
    false
}

#[cfg(debug_assertions)]
pub(crate) fn has(bug: Planted) -> bool {
    static CHOSEN: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    let chosen = CHOSEN.get_or_init(|| std::env::var("BAILIWICK_PLANT").unwrap_or_default());
    chosen.split(',').any(|name| name.trim() == bug.name())
}
