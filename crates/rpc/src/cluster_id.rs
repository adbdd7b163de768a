//! The identity that distinguishes clusters with the same name and certificates.

use std::fmt;

use bailiwick_model::ids::Tick;
use bailiwick_model::moment::moment;
use bailiwick_model::state::State;
use serde::{Deserialize, Serialize};

/// Identifies a cluster in the preface. It is derived from the cluster's own record, so every node
/// that has a state has it too.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ClusterId {
    /// When the cluster was first formed. A restore and `force-new-cluster` keep this time.
    pub created_at: Tick,
    /// Raised by each restore and `force-new-cluster`.
    pub incarnation: u64,
}

impl ClusterId {
    /// Returns the identity of the cluster that a state belongs to, or `None` before its first
    /// entry.
    pub fn of(state: &State) -> Option<Self> {
        let cluster = state.cluster.as_ref()?;
        Some(Self { created_at: cluster.meta.created_at, incarnation: cluster.incarnation })
    }

    /// The identity as an opaque word, which an exported file records next to its revision.
    pub fn key(self) -> String {
        format!("{}-{}", self.created_at.0, self.incarnation)
    }

    /// Whether the two are incarnations of one cluster.
    pub fn has_origin_of(self, other: Self) -> bool {
        self.created_at == other.created_at
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "created {}", moment(self.created_at))?;
        if self.incarnation > 1 {
            write!(f, ", incarnation {}", self.incarnation)?;
        }
        Ok(())
    }
}
