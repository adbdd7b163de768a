//! Decides when to take a snapshot, and how much of the log to purge behind it.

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
    let mut retention = Retention::default();
    let mut last_snapshot = Instant::now();
    // Each snapshot and purge is requested once, since Raft can take a while or wait for space.
    let (mut superseding, mut purged) = (None, None);
    let mut compacted = None;
    loop {
        ticks.tick().await;
        let metrics = consensus.metrics();
        let applied = metrics.last_applied.map(|id| id.index);
        let covered = metrics.snapshot.map(|id| id.index);

        let mut erased = views.erased_at().filter(|index| Some(*index) != compacted);
        if let Some(index) =
            erased.take_if(|index| storage.is_erased_up_to(*index) && covered >= Some(*index))
        {
            erasure::compact(storage.clone()).await;
            compacted = Some(index);
        }

        let needed =
            retention.oldest_needed(covered, consensus.peers.oldest_snapshot_in_transfer());
        let has_space = storage.disk_free().is_ok_and(|space| space.has_spare_room());
        let purgeable = if has_space { needed.or(covered) } else { covered };
        let surplus = purgeable.and_then(|index| {
            storage.log_surplus(index, timing.log_keep_entries, timing.snapshot_log_bytes)
        });
        let surplus = surplus.max(erased.filter(|index| covered >= Some(*index)));
        if let Some(index) = surplus.filter(|_| surplus > purged) {
            purged = surplus;
            if let Err(error) = consensus.raft.trigger().purge_log(index).await {
                warn!(%error, "cannot purge the log");
            }
        }

        let log_bytes = storage.log_bytes_after(covered);
        let is_due = erased > covered
            || log_bytes >= timing.snapshot_log_bytes
            || last_snapshot.elapsed() >= Duration::from_secs(timing.snapshot_age_s);
        if is_due && applied > covered && superseding != Some(covered) {
            (last_snapshot, superseding) = (Instant::now(), Some(covered));
            info!(applied, covered, log_bytes, "snapshot triggered");
            if let Err(error) = consensus.raft.trigger().snapshot().await {
                warn!(%error, "cannot take a snapshot");
            }
        }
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
    /// The last index of the oldest such snapshot.
    fn oldest_needed(&mut self, current: Option<u64>, sending: Option<u64>) -> Option<u64> {
        if current != self.current {
            self.previous = std::mem::replace(&mut self.current, current);
        }
        let last_sending = std::mem::replace(&mut self.last_sending, sending);
        [current, self.previous, sending, last_sending].into_iter().flatten().min()
    }
}
