//! How long the cluster keeps its audit log, and where the log begins.

use serde::{Deserialize, Serialize};

use crate::ids::{Revision, Tick};
use crate::object::Meta;
use crate::state::State;

/// The milliseconds of a day.
pub const DAY_MS: u64 = 86_400_000;

/// The cluster's retention. Without this object, every entry is kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuditRetention {
    pub value: Retention,
    pub meta: Meta,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Retention {
    /// The days for which an entry is kept at least. `None` keeps it forever.
    pub days: Option<u32>,
    /// Where the last pruning cut the log.
    pub floor: Option<Floor>,
}

/// The start of a pruned log. The remaining entries are verified from here.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Floor {
    /// The oldest entry that is kept.
    pub revision: Revision,
    /// The hash of the entry before it.
    pub head: [u8; 32],
}

impl Retention {
    /// The time before which entries have expired at `now`.
    pub fn cutoff(&self, now: Tick) -> Option<Tick> {
        Some(Tick(now.0.saturating_sub(u64::from(self.days?) * DAY_MS)))
    }
}

impl State {
    /// The retention of the audit log.
    pub fn retention(&self) -> Retention {
        self.audit_retention.as_ref().map(|stored| stored.value).unwrap_or_default()
    }

    /// The oldest revision whose audit log entry has not been pruned.
    pub fn oldest_retained(&self) -> Revision {
        self.retention().floor.map_or(Revision(1), |floor| floor.revision)
    }
}
