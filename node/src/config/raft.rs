//! The `[raft]` table.

use serde::{Deserialize, Serialize};

/// The smallest staleness bound that outlasts a failover with the default election timeouts.
const DEFAULT_FAILOVER_STALENESS_MS: u64 = 4_000;

/// Raft timing, snapshot triggers and log retention.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftTiming {
    /// Heartbeat interval, in milliseconds.
    pub heartbeat_ms: u64,
    /// Minimum election timeout, in milliseconds. Must be at least twice `heartbeat_ms`, and should
    /// exceed the time of two disk syncs. If only `election_ms_max` is set, the default is 200
    /// less, between 300 and 1100. If neither is set and `staleness_bound_ms` is below 4000, it is 300.
    pub election_ms_min: u64,
    /// Maximum election timeout, in milliseconds. Must be greater than `election_ms_min`. A
    /// follower also waits this long for a silent leader before its election timeout starts. The
    /// default is 200 more than `election_ms_min`, and at least 600.
    pub election_ms_max: u64,
    /// The node takes a snapshot when the Raft log has grown by this many bytes since the last one.
    /// The value also caps the size of the entries that `log_keep_entries` retains.
    pub snapshot_log_bytes: u64,
    /// The node takes a snapshot when the last one is this many seconds old and the Raft log has
    /// new entries.
    pub snapshot_age_s: u64,
    /// Maximum number of Raft log entries retained from before the second most recent snapshot, so
    /// that a follower can catch up from the log after a short outage.
    pub log_keep_entries: u64,
}

impl Default for RaftTiming {
    fn default() -> Self {
        Self {
            heartbeat_ms: 100,
            election_ms_min: 1_100,
            election_ms_max: 1_300,
            snapshot_log_bytes: 256 * 1024 * 1024,
            snapshot_age_s: 3_600,
            log_keep_entries: 10_000,
        }
    }
}

impl RaftTiming {
    /// Shorter election timeouts, for a faster failover on disks that sync within 100 ms.
    pub fn fast() -> Self {
        Self { election_ms_min: 300, election_ms_max: 600, ..Self::default() }
    }

    /// Fits the election timeouts that the `[raft]` table omits to the other settings.
    pub(super) fn derive_omitted(&mut self, table: Option<&toml::Value>, staleness_bound_ms: u64) {
        let is_set = |key: &str| table.is_some_and(|table| table.get(key).is_some());
        let (fast, default) = (Self::fast(), Self::default());
        let spread = default.election_ms_max - default.election_ms_min;
        match (is_set("election_ms_min"), is_set("election_ms_max")) {
            (true, true) => {}
            (true, false) => {
                self.election_ms_max =
                    self.election_ms_min.saturating_add(spread).max(fast.election_ms_max);
            }
            (false, true) => {
                let min = self.election_ms_max.saturating_sub(spread);
                self.election_ms_min = min.clamp(fast.election_ms_min, default.election_ms_min);
            }
            (false, false) if staleness_bound_ms < DEFAULT_FAILOVER_STALENESS_MS => {
                self.election_ms_min = fast.election_ms_min;
                self.election_ms_max = fast.election_ms_max;
            }
            (false, false) => {}
        }
    }
}
