//! Records which grants are used and how many checks are made, at almost no cost to a check.
//!
//! A filter drops uses that were already seen in the current minute. The rest wait in a bounded
//! queue until the owner of the [`UsageRecorder`] collects them and works out the grants involved.
//! The endpoints that stores and applications call are far more, and are recorded as bits instead.

mod queue;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::decide::request::{Decision, Request, Verdict};
use bailiwick_policy::decide::{PolicyView, decide_noting};
use bailiwick_policy::ids::{EndpointId, OrgCode, Revision};
use bailiwick_policy::model::report::calls::Caller;
use bailiwick_policy::usage::RecentUses;
use parking_lot::Mutex;

pub use queue::{OwnedRequest, Use};

use crate::freshness::wall_clock;
use crate::traffic::TrafficCounter;
use queue::Queue;

/// The resolution of recorded times, in milliseconds.
pub const MINUTE_MS: u64 = 60_000;

/// Uses that are returned to the queue under one lock, for which checks may be waiting.
const REQUEUE_CHUNK: usize = 64;

/// The uses that have not been collected yet.
pub struct UsageRecorder {
    filter: RecentUses,
    queue: Mutex<Queue>,
    /// Uses that were dropped because the queue was full.
    dropped: AtomicU64,
    traffic: TrafficCounter,
}

impl Default for UsageRecorder {
    fn default() -> Self {
        Self {
            filter: RecentUses::new(rand::random()),
            queue: Mutex::default(),
            dropped: AtomicU64::new(0),
            traffic: TrafficCounter::default(),
        }
    }
}

impl UsageRecorder {
    /// Decides and counts a request, and queues it if it uses a grant for the first time this
    /// minute.
    #[inline]
    pub(crate) fn decide(&self, view: &PolicyView, request: &Request<'_>) -> Decision {
        let decision = self.note(view, request);
        self.traffic.count(&view.state, request.org, decision.verdict() == Verdict::Deny);
        decision
    }

    /// Like [`Self::decide`], for a request that does not count as a check.
    #[inline]
    pub fn note(&self, view: &PolicyView, request: &Request<'_>) -> Decision {
        let (decision, is_new) = decide_noting(&view.index, request, &self.filter);
        if is_new {
            self.record(Use::Request(view.revision, Box::new(OwnedRequest::new(request))));
        }
        decision
    }

    /// The recent numbers of checks. The owner must run [`TrafficCounter::run`].
    pub fn traffic(&self) -> &TrafficCounter {
        &self.traffic
    }

    /// Queues the use of a credential. Operators belong to no organisation and are not recorded.
    pub fn record_credential(&self, revision: Revision, viewer: &Viewer) {
        if let Some(org) = viewer.org()
            && self.filter.is_new_name(viewer.credential.as_str())
        {
            self.record(Use::Credential(revision, org.clone(), viewer.credential.clone()));
        }
    }

    /// Queues a use in the current minute, bypassing the filter.
    #[cold]
    pub fn record(&self, used: Use) {
        let minute = u32::try_from(wall_clock().0 / MINUTE_MS).unwrap_or(u32::MAX);
        if !self.queue.lock().add(minute, used) {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Removes all queued uses, each with its minute since the Unix epoch.
    pub fn take(&self) -> Vec<(u32, Use)> {
        self.queue.lock().take()
    }

    /// Removes the permitted calls, and passes them to `each` by caller. A caller can occur several
    /// times. Returns the number of calls of each org that were dropped since the last collection.
    ///
    /// This can take long, but no check waits for it.
    pub fn take_calls(
        &self,
        each: impl FnMut(&OrgCode, &Caller, &[&EndpointId]),
    ) -> BTreeMap<OrgCode, u64> {
        self.filter.calls().take(each)
    }

    /// Returns uses that the collector had no time for. Returns how many fit into the queue.
    pub fn requeue(&self, mut uses: impl ExactSizeIterator<Item = (u32, Use)>) -> usize {
        let (total, mut queued) = (uses.len(), 0);
        while uses.len() > 0 {
            let mut queue = self.queue.lock();
            for (minute, used) in uses.by_ref().take(REQUEUE_CHUNK) {
                queued += usize::from(queue.add(minute, used));
            }
        }
        self.dropped.fetch_add((total - queued) as u64, Ordering::Relaxed);
        queued
    }

    /// The number of uses that were dropped since the last call of [`Self::take_dropped`].
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Returns the number of dropped uses, and resets it.
    pub fn take_dropped(&self) -> u64 {
        self.dropped.swap(0, Ordering::Relaxed)
    }

    /// Starts a new minute, in which every use is new again.
    pub fn reset_filter(&self, latest: &PolicyView) {
        self.filter.forget();
        latest.index.forget_use();
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::credential::Principal;

    use super::*;

    #[test]
    fn uses_that_do_not_fit_into_the_queue_are_counted() {
        let recorder = UsageRecorder::default();
        let viewers: Vec<Viewer> = (0..queue::ORG_MAX + 10)
            .map(|number| Viewer {
                credential: format!("pos-{number}").parse().unwrap(),
                label: "".into(),
                principal: Principal::EnforcementPoint {
                    org: "acme".parse().unwrap(),
                    place: "org".parse().unwrap(),
                },
            })
            .collect();
        for _ in 0..3 {
            viewers.iter().for_each(|viewer| recorder.record_credential(Revision(1), viewer));
        }
        assert_eq!(recorder.take().len(), queue::ORG_MAX);
        assert!(recorder.take_dropped() >= 10);
        assert_eq!(recorder.dropped(), 0);
    }
}
