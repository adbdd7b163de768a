//! Refuses connections to and from nodes that do not support the cluster version, and remembers the
//! result for each node. Raft reconnects many times a second, so refusals are logged at intervals.

use std::collections::BTreeMap;
use std::time::Duration;

use bailiwick_rpc::api::{ClusterVersion, VersionRange};
use bailiwick_rpc::compatibility::PeerVersions;
use bailiwick_rpc::preface::Refusal;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;

/// How often the refusal of one node is logged.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// How long an alarm outlasts the last refusal. A running node reconnects more often than this.
const ALARM_TTL: Duration = Duration::from_secs(10);

/// The results of the version checks with other nodes.
pub struct PeerAdmission {
    /// This node's ID.
    id: u64,
    /// The latest result by node ID. TLS has authenticated each ID.
    peers: Mutex<BTreeMap<u64, Admission>>,
}

enum Admission {
    Accepted(VersionRange),
    Refused { refusal: Refusal, at: Instant, logged_at: Instant },
}

impl PeerAdmission {
    pub fn new(id: u64) -> Self {
        Self { id, peers: Mutex::default() }
    }

    /// Checks the `versions` in a node's preface. Returns the range that it supports.
    pub fn check(
        &self,
        own: PeerVersions,
        node: u64,
        versions: Option<PeerVersions>,
    ) -> Result<VersionRange, Refusal> {
        let result = own.check((self.id, node), versions);
        match &result {
            Ok(range) => drop(self.peers.lock().insert(node, Admission::Accepted(*range))),
            Err(refusal) => drop(self.record_refusal(node, refusal)),
        }
        result
    }

    /// Records a refusal by either side. Returns whether it was logged.
    pub fn record_refusal(&self, node: u64, refusal: &Refusal) -> bool {
        let mut peers = self.peers.lock();
        let now = Instant::now();
        let (should_log, logged_at) = match peers.get(&node) {
            Some(Admission::Refused { logged_at, .. }) if now - *logged_at < LOG_INTERVAL => {
                (false, *logged_at)
            }
            Some(Admission::Refused { .. } | Admission::Accepted(_)) | None => (true, now),
        };
        peers.insert(node, Admission::Refused { refusal: refusal.clone(), at: now, logged_at });
        drop(peers);

        if should_log {
            warn!(node, code = %refusal.code, reason = %refusal, "incompatible peer");
        }
        should_log
    }

    /// The newest version that each node supported when it last connected.
    pub fn newest_versions(&self) -> BTreeMap<u64, ClusterVersion> {
        let peers = self.peers.lock();
        let accepted = peers.iter().filter_map(|(node, admission)| match admission {
            Admission::Accepted(range) => Some((*node, range.max)),
            Admission::Refused { .. } => None,
        });
        accepted.collect()
    }

    /// An alarm for each distinct reason why a build was recently refused.
    pub fn alarms(&self) -> Vec<String> {
        let peers = self.peers.lock();
        let recent = peers.values().filter_map(|admission| match admission {
            Admission::Refused { refusal, at, .. } if at.elapsed() < ALARM_TTL => Some(refusal),
            Admission::Refused { .. } | Admission::Accepted(_) => None,
        });
        let mut alarms: Vec<String> = recent
            .filter(|refusal| refusal.code.is_incompatibility())
            .map(|refusal| format!("incompatible build: {refusal}"))
            .collect();
        alarms.dedup();
        alarms
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_refused_node_is_logged_at_intervals_and_raises_an_alarm_while_it_retries() {
        let (admission, own) =
            (PeerAdmission::new(1), PeerVersions::of_state(Some(ClusterVersion::V5)));
        let refusal = admission.check(own, 3, None).unwrap_err();
        assert_eq!(admission.alarms(), [format!("incompatible build: {refusal}")]);
        advance(LOG_INTERVAL / 2).await;
        assert_eq!(admission.alarms(), [""; 0], "the node has stopped");
        assert!(!admission.record_refusal(3, &refusal));
        advance(LOG_INTERVAL / 2).await;
        assert!(admission.record_refusal(3, &refusal));
        assert!(admission.newest_versions().is_empty());

        admission.check(own, 3, Some(own)).unwrap();
        assert_eq!(admission.alarms(), [""; 0], "the node runs a new build");
        assert_eq!(admission.newest_versions(), [(3, own.supports.max)].into());
    }
}
