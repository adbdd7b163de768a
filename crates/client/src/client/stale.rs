//! Recognises answers from a node's last known policy, and prefers fresh ones.

use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{Client, Inner};
use crate::failover::Health;

/// How often failed nodes are probed while the answers are stale, in milliseconds.
const PROBE_INTERVAL_MS: u64 = 1_000;

/// How good an answer is, from worst to best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Quality {
    /// The node could not decide, or lacks what was asked for.
    Undecided,
    /// The node decided from a policy of this age, in milliseconds.
    Stale(Reverse<u64>),
    /// No other node needs to be asked.
    Final,
}

impl Client {
    /// Whether a decision with this `staleness_ms` is a stale answer: it exceeds the staleness
    /// bound of a node that has `serve_stale_ms` set. The client returns such a decision only if it
    /// finds no fresh node.
    pub fn is_stale(&self, staleness_ms: u64) -> bool {
        self.inner.nodes.iter().any(|node| {
            let bound = node.stale_after_ms.load(Ordering::Relaxed);
            bound != 0 && staleness_ms > bound
        })
    }

    pub(crate) fn quality(&self, is_decided: bool, staleness_ms: u64) -> Quality {
        if !is_decided {
            Quality::Undecided
        } else if self.is_stale(staleness_ms) {
            Quality::Stale(Reverse(staleness_ms))
        } else {
            Quality::Final
        }
    }
}

impl Inner {
    /// Probes the failed nodes in the background. One that responds is asked by the next check.
    pub(super) fn probe_failed_nodes(self: &Arc<Self>) {
        let now = self.now_ms();
        let next = |due: u64| (due <= now).then_some(now.saturating_add(PROBE_INTERVAL_MS));
        if self.probe_at_ms.try_update(Ordering::Relaxed, Ordering::Relaxed, next).is_err() {
            return;
        }
        let nodes = self.lock().failover.nodes().to_vec();
        for (place, node) in nodes.into_iter().enumerate() {
            if matches!(node.health, Health::Down { .. }) {
                let inner = Arc::clone(self);
                let probe = async move { inner.stop.run_until_cancelled(inner.probe(place)).await };
                self.tasks.spawn_on(probe, &self.runtime);
            }
        }
    }
}
