//! Decides when to take or verify a snapshot, and how much of the log to purge behind it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::task::ticker;
use bailiwick_storage::{Storage, Views};
use tracing::{info, warn};

use super::consensus::Consensus;
use super::erasure;
use crate::config::RaftTiming;

/// How often the triggers are evaluated.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Takes a snapshot when the log has grown or enough time has passed. After an erasure, it
/// takes one at once and purges the log behind it, because both hold the user. Never returns.
pub(super) async fn run(
    consensus: &Consensus,
    storage: &Arc<Storage>,
    views: &Views,
    timing: &RaftTiming,
) {
    let mut ticks = ticker(POLL_INTERVAL);
    let mut compactor = LogCompactor {
        consensus,
        storage,
        views,
        timing,
        retention: Retention::default(),
        last_snapshot: Instant::now(),
        last_verification: Instant::now(),
        superseded_snapshot: None,
        requested_purge: None,
        finished_erasure: None,
    };

    loop {
        ticks.tick().await;
        let metrics = consensus.metrics();
        let applied = metrics.last_applied.map(|id| id.index);
        let covered = metrics.snapshot.map(|id| id.index);

        let erasure = compactor.advance_erasure(covered).await;
        compactor.purge_log(covered, erasure).await;
        compactor.snapshot_if_due(applied, covered, erasure).await;
        compactor.verify_if_due();
    }
}

/// Requests each snapshot and purge only once, since Raft can take a while or wait for space.
///
/// In its methods, `covered` is the last log index in the current snapshot, and `erasure` is an
/// index at or after an erasure whose data is still on disk.
struct LogCompactor<'a> {
    consensus: &'a Consensus,
    storage: &'a Arc<Storage>,
    views: &'a Views,
    timing: &'a RaftTiming,
    retention: Retention,
    last_snapshot: Instant,
    last_verification: Instant,
    /// The value of `covered` when a snapshot was last requested.
    superseded_snapshot: Option<Option<u64>>,
    requested_purge: Option<u64>,
    finished_erasure: Option<u64>,
}

impl LogCompactor<'_> {
    /// Compacts the databases once the snapshot, the Raft log and the audit log no longer hold an
    /// erased user. Until then, returns the erasure's index.
    ///
    /// This progress is only in memory. After a restart, it resumes only if the erasure is replayed
    /// or its redaction is unfinished. Otherwise the data awaits later snapshots and compactions.
    async fn advance_erasure(&mut self, covered: Option<u64>) -> Option<u64> {
        let index = self.views.erased_at().filter(|index| Some(*index) != self.finished_erasure)?;
        let is_deleted = self.storage.is_erased_up_to(index) && covered >= Some(index);
        if !is_deleted {
            return Some(index);
        }

        erasure::compact(self.storage.clone()).await;
        self.finished_erasure = Some(index);
        None
    }

    /// Purges entries that the snapshot includes. Storage deletes them only once the synced state
    /// includes them too, so a crash never leaves a gap between the state and the log.
    async fn purge_log(&mut self, covered: Option<u64>, erasure: Option<u64>) {
        // Entries are kept for lagging nodes only while the disk has room for them.
        let sending = self.consensus.peers.oldest_snapshot_in_transfer();
        let needed = self.retention.oldest_needed(covered, sending);
        let has_space = self.storage.disk_free().is_ok_and(|space| space.has_spare_room());
        let purgeable = if has_space { needed.or(covered) } else { covered };
        let surplus = purgeable.and_then(|index| {
            self.storage.log_surplus(
                index,
                self.timing.log_keep_entries,
                self.timing.snapshot_log_bytes,
            )
        });

        // The entries up to an erasure are purged even if a lagging node needs them.
        let target = surplus.max(erasure.filter(|index| covered >= Some(*index)));
        if target > self.requested_purge
            && let Some(index) = target
        {
            self.requested_purge = target;
            if let Err(error) = self.consensus.raft.trigger().purge_log(index).await {
                warn!(%error, "cannot purge the log");
            }
        }
    }

    /// Triggers a snapshot. It replaces the previous one only once it is complete and synced, so a
    /// crash meanwhile leaves the previous snapshot and the log that follows it.
    async fn snapshot_if_due(
        &mut self,
        applied: Option<u64>,
        covered: Option<u64>,
        erasure: Option<u64>,
    ) {
        let log_bytes = self.storage.log_bytes_after(covered);
        let is_due =
            erasure > covered || log_bytes >= self.timing.snapshot_log_bytes || self.is_old();
        let is_requested = self.superseded_snapshot == Some(covered);
        let is_needed = is_due && applied > covered && !is_requested;

        // Raft ignores a request while it is building a snapshot.
        if !is_needed && !self.storage.is_snapshot_damaged() {
            return;
        }

        self.last_snapshot = Instant::now();
        self.superseded_snapshot = Some(covered);
        info!(applied, covered, log_bytes, "snapshot triggered");
        if let Err(error) = self.consensus.raft.trigger().snapshot().await {
            warn!(%error, "cannot take a snapshot");
        }
    }

    /// Verifies an old snapshot that no newer one replaces. Damage to it would otherwise go
    /// unnoticed until a repair of the state needs it.
    fn verify_if_due(&mut self) {
        if self.is_old() && self.last_verification.elapsed() >= self.age_max() {
            self.last_verification = Instant::now();
            let storage = self.storage.clone();
            tokio::task::spawn_blocking(move || storage.verify_snapshot());
        }
    }

    fn is_old(&self) -> bool {
        self.last_snapshot.elapsed() >= self.age_max()
    }

    fn age_max(&self) -> Duration {
        Duration::from_secs(self.timing.snapshot_age_s)
    }
}

/// Tracks the snapshots whose following log a lagging node may still need.
#[derive(Default)]
struct Retention {
    current: Option<u64>,
    previous: Option<u64>,
    /// The oldest snapshot in transfer at the last poll. It is kept for one more poll, until Raft
    /// has resumed replication behind it.
    last_sending: Option<u64>,
}

impl Retention {
    /// Records this poll, and returns the last index of the oldest snapshot that is still needed.
    fn oldest_needed(&mut self, current: Option<u64>, sending: Option<u64>) -> Option<u64> {
        if current != self.current {
            self.previous = std::mem::replace(&mut self.current, current);
        }
        let last_sending = std::mem::replace(&mut self.last_sending, sending);
        [current, self.previous, sending, last_sending].into_iter().flatten().min()
    }
}
