//! Gives a new cluster its first version, and raises an older cluster to the oldest version that
//! this build can write, without an operator.
//!
//! The raise cannot wait for `cluster upgrade`, because a leader that cannot write lets no grant
//! expire. It cannot happen offline, because a stopped node does not know which of its last entries
//! were committed. No member has to confirm it, because peers that lack the version are refused.

use std::time::Duration;

use bailiwick_pdp::task::ticker;
use bailiwick_policy::command::Actor;
use bailiwick_policy::outcome::Outcome;
use bailiwick_policy::version::{ClusterVersion, WRITABLE_MIN};
use bailiwick_rpc::api::{ApiError, At};
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use super::{report, upgrade_event};
use crate::cluster::Cluster;
use crate::cluster::consensus::Consensus;
use crate::cluster::propose::Proposed;

/// How often the leadership and the version are checked until the version is raised.
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// How long the raise waits for its quorum.
const RAISE_WAIT: Duration = Duration::from_secs(5);
/// The pause after an attempt that has failed.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Why a request cannot be planned. Nothing was changed.
pub enum Unwritable {
    /// This node is not the leader, so it does not raise the version.
    NotLeader,
    /// The raise was not applied in time.
    Raising(ApiError),
}

/// Proposes the raise whenever this node leads, until it has applied one from any leader.
pub async fn run(cluster: &Cluster) {
    let consensus = &cluster.consensus;
    let mut ticks = ticker(POLL_INTERVAL);
    while !consensus.is_writable() {
        if consensus.is_leader() {
            propose(cluster).await;
            sleep(RETRY_PAUSE).await;
        }
        ticks.tick().await;
    }
}

impl Consensus {
    /// Waits up to `wait` until this node has applied the raise.
    ///
    /// A proposed raise is not enough. Commands of version 1 may be ahead of it in the log, and an
    /// entry that was planned without them would not be void, because commands have no entry ID.
    pub async fn wait_until_writable(&self, wait: Duration) -> Result<(), Unwritable> {
        let deadline = Instant::now() + wait;
        while !self.is_writable() {
            if !self.is_leader() {
                return Err(Unwritable::NotLeader);
            }
            if Instant::now() >= deadline {
                let message = format!(
                    "the leader is still raising the cluster version to {WRITABLE_MIN}: retry with \
                     the same request ID"
                );
                return Err(Unwritable::Raising(ApiError::new(ApiError::UNAVAILABLE, message)));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    fn is_writable(&self) -> bool {
        self.views.load().state.cluster_version >= WRITABLE_MIN
    }
}

/// Makes one attempt. Repeating it is safe, because only the first raise in the log has an effect.
async fn propose(cluster: &Cluster) {
    // An old cluster can look like a new one until the leader has applied its predecessors' entries.
    let Ok(read) = cluster.reader.read(&At::Linearizable).await else { return };
    let from = read.view.state.cluster_version;
    let is_formed = read.view.state.cluster.is_some();
    let to = if is_formed { WRITABLE_MIN } else { initial_version(cluster).await };
    let Some(at) = cluster.clock.timestamp().await else { return };

    // A new cluster has had no other version, so its audit log has nothing to record.
    let event = is_formed.then(|| upgrade_event(Actor::System, to, None, at));
    match cluster.consensus.raise_version(to, event, RAISE_WAIT).await {
        Proposed::Applied { outcome: Outcome::Committed { changed: true, .. }, .. }
            if is_formed =>
        {
            info!(%from, %to, "cluster version raised");
        }
        Proposed::Applied { .. } | Proposed::NotLeader | Proposed::PreviewOutdated => {}
        Proposed::Failed(error) => error!(%error, "cannot raise the cluster version"),
        Proposed::Unknown(reason) => warn!(reason, "cannot raise the cluster version: retrying"),
    }
}

/// The version of a new cluster: the newest that the responding members support, unless the
/// configuration asks for an older one.
async fn initial_version(cluster: &Cluster) -> ClusterVersion {
    let report = report(&cluster.consensus, &cluster.views).await;
    let common = report.common_max().unwrap_or(WRITABLE_MIN);

    let limit = cluster.config.initial_version.map_or(common, ClusterVersion);
    common.min(limit).max(WRITABLE_MIN)
}
