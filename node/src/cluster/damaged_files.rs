//! Deletes the damaged files that a repair has set aside, once that repair has succeeded.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::task::ticker;
use bailiwick_storage::repair;
use tokio::task::spawn_blocking;
use tracing::{info, warn};

use super::Cluster;
use crate::error::BoxError;

/// How often the node looks for damaged files.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How often it examines files that it has had to keep, which opens their databases.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Never returns.
pub(super) async fn run(cluster: &Arc<Cluster>) {
    let mut ticks = ticker(POLL_INTERVAL);
    let mut has_warned = false;
    loop {
        ticks.tick().await;
        if !cluster.reader.is_fresh() || cluster.storage.health().fault().is_some() {
            continue;
        }

        let cluster = cluster.clone();
        if let Ok(Err(reason)) = spawn_blocking(move || delete_unless_needed(&cluster)).await {
            if !std::mem::replace(&mut has_warned, true) {
                warn!(%reason, "keeping the damaged files of a repair");
            }
            ticks.reset_after(RECHECK_INTERVAL);
        }
    }
}

/// Deletes the files of a node whose state is current, unless they may have changes or audit log
/// entries that the state lacks.
fn delete_unless_needed(cluster: &Cluster) -> Result<(), BoxError> {
    let data = &cluster.config.data;
    let Some(damaged) = repair::damaged_files(data)? else { return Ok(()) };

    let audit = &cluster.audit_transfer.audit;
    let floor = audit.floor()?;
    if floor > cluster.views.load().state.oldest_retained() {
        let reason = format!(
            "this node lacks the audit log before revision {floor}, which `{}` may have. If no \
             other member has it either, archive or delete that directory",
            damaged.display()
        );
        return Err(reason.into());
    }

    if let Some(revision) = repair::unmatched_revision(data, audit)? {
        let reason = format!(
            "`{}` has a state at revision {revision} with changes that this node lacks. Archive \
             or delete that directory",
            damaged.display()
        );
        return Err(reason.into());
    }

    repair::delete_damaged_files(data)?;
    info!(path = %damaged.display(), "the repair has succeeded: damaged files deleted");
    Ok(())
}
