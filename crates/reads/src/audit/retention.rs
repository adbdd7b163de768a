//! How long the audit log is kept, and from when on it describes the past.

use bailiwick_pdp::Error;
use bailiwick_policy::audit_retention::AuditRetention;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::object::Object;
use bailiwick_policy::outcome::AuditRow;
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::{HistoryStartRequest, RetentionReply, RetentionRequest};

use super::{AuditLog, AuditPage, AuditSubject, Order};
use crate::{Callers, Context, Read};

impl Read for RetentionRequest {
    fn callers(&self) -> Callers {
        Callers::Auditors
    }

    async fn serve(self, cx: Context) -> Result<RetentionReply, Error> {
        let retention = cx.snapshot(&At::Linearizable).await?.whole_state().retention();
        Ok(RetentionReply::new(retention.days, retention.floor.map(|floor| floor.revision)))
    }
}

impl Read for HistoryStartRequest {
    fn callers(&self) -> Callers {
        Callers::Auditors
    }

    async fn serve(self, cx: Context) -> Result<Option<Tick>, Error> {
        cx.read_audit(history_start).await
    }
}

/// The earliest time whose state the log can rebuild. `None` if no entry is missing.
///
/// After a quiet period, the oldest entry is much younger than the retention period. Nothing changed
/// between the pruning's cutoff and that entry, so the history starts at the cutoff.
pub(crate) fn history_start(audit: &dyn AuditLog) -> Result<Option<Tick>, Error> {
    let floor = audit.floor()?;
    if floor <= Revision(1) {
        return Ok(None);
    }

    let subjects = [AuditSubject::Object(AuditRetention::id())];
    let page = AuditPage { from: floor, order: Order::Up, max: usize::MAX };
    for row in audit.about(&subjects, page)? {
        if let Some(cutoff) = pruning_cutoff(&row?, floor) {
            return Ok(Some(Tick(cutoff.0.saturating_sub(1))));
        }
    }

    // This node has not fetched the older entries yet.
    Ok(Some(audit.first_from(floor)?.map_or(Tick(u64::MAX), |oldest| oldest.at)))
}

/// If an entry pruned the log up to `floor`, returns a time that all deleted entries precede.
fn pruning_cutoff(row: &AuditRow, floor: Revision) -> Option<Tick> {
    let change = row.changes.first()?;
    let (Some(Object::AuditRetention(old)), Some(Object::AuditRetention(new))) =
        (&change.before, &change.after)
    else {
        return None;
    };

    let is_pruning = old.value.floor != new.value.floor && new.value.floor?.revision == floor;
    old.value.cutoff(row.at).filter(|_| is_pruning)
}
