//! Measures the audit log for the metrics and, on the leader, prunes the entries that have expired.

use std::time::Duration;

use bailiwick_pdp::task::ticker;
use bailiwick_policy::audit_retention::{DAY_MS, Floor};
use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::outcome::Outcome;
use bailiwick_storage::{AuditReader, Fault};
use tracing::{info, warn};

use super::Cluster;
use super::propose::Proposed;
use crate::error::BoxError;

/// How often the log is measured.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How long a pruning waits for its quorum.
const PRUNE_WAIT: Duration = Duration::from_secs(5);

/// What this node holds of the audit log.
#[derive(Clone, Copy, Debug, Default)]
pub struct AuditExtent {
    pub bytes: u64,
    /// The revision and the time of the oldest entry. Both are 0 while there is none.
    pub oldest: (Revision, Tick),
}

/// Measures and prunes the audit log periodically. Never returns.
pub async fn run(cluster: &Cluster) {
    let mut ticks = ticker(POLL_INTERVAL);
    let mut has_failed = false;
    loop {
        ticks.tick().await;
        let result = poll(cluster).await;
        if let Err(error) = &result
            && !has_failed
        {
            warn!(%error, "cannot measure or prune the audit log");
        }
        has_failed = result.is_err();
    }
}

async fn poll(cluster: &Cluster) -> Result<(), BoxError> {
    let audit = cluster.audit_transfer.audit.clone();
    let extent = tokio::task::spawn_blocking(move || measure(&audit)).await??;
    *cluster.audit_extent.lock() = extent;

    prune_if_due(cluster, extent).await
}

/// As the leader, proposes a new floor for the audit log if its oldest entries have expired.
async fn prune_if_due(cluster: &Cluster, extent: AuditExtent) -> Result<(), BoxError> {
    let view = cluster.views.load();
    if !cluster.consensus.is_leader() || view.state.retention().days.is_none() {
        return Ok(());
    }

    // Each pruning is an entry itself, so the expired entries of a day are deleted together.
    let Some(now) = cluster.clock.timestamp().await else { return Ok(()) };
    let Some(cutoff) = view.state.retention().cutoff(now) else { return Ok(()) };
    let (oldest_revision, oldest_time) = extent.oldest;
    if oldest_time.0.saturating_add(DAY_MS) >= cutoff.0 {
        return Ok(());
    }

    let audit = cluster.audit_transfer.audit.clone();
    let revisions = (oldest_revision, view.revision);
    let find = tokio::task::spawn_blocking(move || last_before(&audit, revisions, cutoff));
    let Some((floor, newest)) = find.await?? else { return Ok(()) };

    // A node deletes entries only once its state on disk includes this change.
    let command = Mutation::PruneAudit { floor, newest }.into_command();
    match cluster.consensus.propose_internal(command, Actor::System, None, now, PRUNE_WAIT).await {
        Proposed::Applied { outcome: Outcome::Committed { .. }, .. } => {
            info!(before = floor.revision.0, "audit log pruned");
            Ok(())
        }
        Proposed::Failed(error) => Err(error.into()),
        // The next poll sees what is left to do.
        Proposed::Applied { outcome: Outcome::Rejected(_), .. }
        | Proposed::NotLeader
        | Proposed::PreviewOutdated
        | Proposed::Unknown(_) => Ok(()),
    }
}

fn measure(audit: &AuditReader) -> Result<AuditExtent, Fault> {
    audit.reclaim()?;
    let oldest = audit.rows(Revision(0), 1)?.pop().map(|row| (row.revision, row.at));
    Ok(AuditExtent { bytes: audit.size()?, oldest: oldest.unwrap_or_default() })
}

/// Searches a range of revisions for the last entry that is older than `cutoff`. The first entry
/// must be older. Returns the floor just above the entry found, and that entry's time.
fn last_before(
    audit: &AuditReader,
    (Revision(mut low), Revision(mut high)): (Revision, Revision),
    cutoff: Tick,
) -> Result<Option<(Floor, Tick)>, Fault> {
    while low < high {
        let middle = low + (high - low).div_ceil(2);
        if time_of(audit, Revision(middle))?.is_some_and(|at| at < cutoff) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }

    let floor =
        audit.head_at(Revision(low))?.map(|head| Floor { revision: Revision(low + 1), head });
    Ok(floor.zip(time_of(audit, Revision(low))?))
}

fn time_of(audit: &AuditReader, revision: Revision) -> Result<Option<Tick>, Fault> {
    Ok(audit.rows(revision, 1)?.pop().map(|row| row.at))
}
