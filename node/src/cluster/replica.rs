//! This node's copy of the state, as the source from which checks and queries are answered.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bailiwick_pdp::StateSource;
use bailiwick_pdp::consistency::{ReadError, ReadView};
use bailiwick_pdp::freshness::{Freshness, Timestamp};
use bailiwick_pdp::stale::StaleRefusal;
use bailiwick_pdp::task::ticker;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_storage::{Planted, Views};
use futures::future::BoxFuture;
use tokio::time::timeout;

use super::clock::Clock;
use super::consensus::Consensus;
use super::divergence::Divergence;
use super::last_known::LastKnown;
use super::membership::Membership;
use super::past_views::PastViews;
use crate::config::Config;

/// How long one periodic read barrier may take before the next one starts.
const BARRIER_TIMEOUT: Duration = Duration::from_millis(1_500);
/// How often a stale node asks the other nodes whether it is still a member.
const REMOVAL_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The state as Raft replicates it to this node.
pub struct Replica {
    pub consensus: Consensus,
    pub views: Views,
    pub clock: Arc<Clock>,
    pub membership: Arc<Membership>,
    pub divergence: Arc<Divergence>,
    pub past: PastViews,
    pub freshness: Freshness,
    pub last_known: LastKnown,
    /// Whether this node has followed a leader's append, or has led, since the process started.
    pub has_joined: AtomicBool,
}

impl Replica {
    /// Runs a read barrier at the configured interval, which bounds the staleness. Never returns.
    pub async fn keep_fresh(&self, config: &Config) {
        let mut ticks = ticker(Duration::from_millis(config.freshness_interval_ms));
        let mut polled = Instant::now();
        loop {
            ticks.tick().await;
            if let Ok(Some(_)) = timeout(BARRIER_TIMEOUT, self.read_barrier()).await {
                continue;
            }

            let is_stale =
                self.freshness.staleness().is_none_or(|age| age > config.staleness_bound());
            if is_stale && polled.elapsed() > REMOVAL_POLL_INTERVAL {
                self.membership.poll_for_removal().await;
                polled = Instant::now();
            }
        }
    }

    /// Records that this node leads, or has received an append from the leader.
    pub fn note_joined(&self) {
        self.has_joined.store(true, Ordering::Relaxed);
    }

    /// An upper bound for the age of the state, also from before a restart.
    pub fn age(&self) -> Option<Duration> {
        self.freshness.staleness().or_else(|| self.last_known.age())
    }

    /// Whether another node has reported that this one is not a member, also before a restart.
    pub fn is_excluded(&self) -> bool {
        self.membership.exclusion().is_some()
            || (self.last_known.was_excluded() && !self.is_confirmed())
    }

    /// Whether a read barrier has succeeded since the process started.
    fn is_confirmed(&self) -> bool {
        self.freshness.staleness().is_some()
    }
}

impl StateSource for Replica {
    fn view(&self) -> Arc<PolicyView> {
        self.views.policy()
    }

    fn freshness(&self) -> &Freshness {
        &self.freshness
    }

    fn last_known_age(&self) -> Result<Duration, StaleRefusal> {
        let view = self.views.load();
        let is_listed = view.membership.membership().get_node(&self.consensus.id).is_some();
        if view.state.cluster.is_none() || !is_listed || self.is_excluded() {
            return Err(StaleRefusal::NotMember);
        }
        if !self.is_confirmed() && !self.last_known.has_waited_for_leader() {
            return Err(StaleRefusal::Starting);
        }
        self.age().ok_or(StaleRefusal::AgeUnknown)
    }

    fn is_unreachable(&self) -> bool {
        self.is_confirmed() && !self.has_joined.load(Ordering::Relaxed)
    }

    fn corruption(&self) -> Option<Arc<String>> {
        self.divergence.corruption()
    }

    fn now(&self) -> Tick {
        let now = self.clock.now();
        if self.is_confirmed() { now } else { now.max(self.last_known.time()) }
    }

    fn read_barrier(&self) -> BoxFuture<'_, Option<ReadView>> {
        Box::pin(async move {
            let start = Timestamp::now();
            let read = self.consensus.read_index().await;
            self.membership.observe_read_index(&read);
            let read = read.ok()?;
            let round_trip = start.elapsed();

            if !self.is_confirmed() {
                self.last_known.leader_replied();
            }
            if !self.has_joined.load(Ordering::Relaxed) && self.consensus.is_leader() {
                self.note_joined();
            }

            // Once the read index is applied, the view has every change acknowledged before
            // `start`. Staleness therefore counts from `start`, however long this wait takes.
            let mut progress = self.views.subscribe();
            progress.wait_for(|(applied, _)| *applied >= Some(read.log_index)).await.ok()?;

            // An entry of an earlier term at that index is not the leader's.
            self.views.load().applied.filter(|applied| applied.leader_id.term >= read.term)?;

            let start = if Planted::LateFreshness.is_active() { Timestamp::now() } else { start };
            self.freshness.record(start, round_trip);
            Some(ReadView { view: self.view(), staleness: start.elapsed_max() })
        })
    }

    fn wait_for(&self, revision: Revision) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            self.view().revision >= revision
                || self
                    .views
                    .subscribe()
                    .wait_for(|(_, reached)| *reached >= revision)
                    .await
                    .is_ok()
        })
    }

    fn view_at(&self, revision: Revision) -> BoxFuture<'_, Result<Arc<PolicyView>, ReadError>> {
        Box::pin(self.past.view_at(revision))
    }
}
