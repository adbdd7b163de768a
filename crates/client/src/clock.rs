//! The client's estimate of the cluster's time. A request ID contains its creation time, and the
//! cluster rejects an ID that is over a minute ahead of its own time or a day behind.

use std::sync::atomic::{AtomicI64, Ordering};

use bailiwick_model::ids::{RequestId, Tick};
use bailiwick_model::outcome::RejectionCode;

use crate::{WriteOutcome, new_request_id};

/// The local clock, corrected by the last time that a node reported.
#[derive(Debug, Default)]
pub(crate) struct ClusterClock {
    /// How many milliseconds the cluster's clock is ahead of the local one.
    offset_ms: AtomicI64,
}

impl ClusterClock {
    /// Records the time that a node has just reported.
    pub fn set(&self, now: Tick) {
        let local = new_request_id().made_at();
        self.offset_ms.store(now.0.wrapping_sub(local.0).cast_signed(), Ordering::Relaxed);
    }

    /// Returns a new request ID with the cluster's time.
    pub fn new_request_id(&self) -> RequestId {
        let id = new_request_id();
        let offset_ms = self.offset_ms.load(Ordering::Relaxed);
        id.remade_at(Tick(id.made_at().0.saturating_add_signed(offset_ms)))
    }
}

/// Returns whether a write was rejected for the time in its ID. No copy of such a write can be
/// applied: if one may still be in progress, the outcome is `Unknown` instead.
pub(crate) fn is_rejected_for_its_time(outcome: &WriteOutcome) -> bool {
    let codes = [RejectionCode::RequestAhead, RejectionCode::RequestExpired].map(|c| c.as_str());
    matches!(outcome, WriteOutcome::Rejected(rejection) if codes.contains(&&*rejection.code))
}
