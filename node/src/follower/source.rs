//! The copy in use, as the PDP reads it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bailiwick_pdp::StateSource;
use bailiwick_pdp::consistency::{ReadError, ReadView};
use bailiwick_pdp::freshness::{Freshness, Timestamp, wall_clock};
use bailiwick_pdp::stale::{StaleAnswers, StaleRefusal};
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::Reason;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::report::fleet::Machine;
use bailiwick_policy::state::State;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tracing::info;

use super::blocks::Blocks;
use super::clock::{Anchor, TimeRange};
use super::restrictions::Restrictions;
use super::verify::Verified;

/// How far the time of a concurrent request may be ahead.
const CLOCK_TOLERANCE_MS: u64 = 1_000;
/// How many blocked users a poll names, since a node limits its size.
const BLOCKS_NAMED: usize = 20;

pub struct Source {
    pub boot_id: Option<Arc<str>>,
    has_hardware_clock: bool,
    /// The setting `require_hardware_clock`.
    requires_clock: Option<bool>,
    /// Whether the last poll succeeded.
    pub is_connected: AtomicBool,
    /// Requests a poll that does not wait for a change.
    pub poll_now: Notify,
    /// The part of [`Self::describe`] that does not depend on the copy.
    pub machine: Mutex<Machine>,
    held: watch::Sender<Result<Held, Unusable>>,
    freshness: Freshness,
    restrictions: Mutex<Restrictions>,
    time_limits: StaleAnswers,
    empty: Arc<PolicyView>,
}

/// A verified copy, and what is known of its age.
#[derive(Clone)]
pub struct Held {
    pub copy: Arc<Verified>,
    pub anchor: Anchor,
}

/// Why a follower does not decide.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Unusable {
    #[error("this follower has no copy of the policy: see its log")]
    NoCopy,
    #[error("this follower was revoked, and has deleted its copy: create a new follower")]
    Revoked,
    #[error("the offline period has ended: restore the connection, or correct the clock")]
    Expired,
    #[error("the clock is behind the time of the last run: correct it, or restore the connection")]
    ClockBehind,
    #[error("this machine has rebooted, and has no working hardware clock: restore the connection")]
    ClockUntrusted,
}

impl Source {
    pub fn new(
        boot_id: Option<String>,
        has_hardware_clock: bool,
        requires_clock: Option<bool>,
    ) -> Self {
        Self {
            boot_id: boot_id.map(Arc::from),
            has_hardware_clock,
            requires_clock,
            is_connected: AtomicBool::new(false),
            poll_now: Notify::new(),
            machine: Mutex::default(),
            held: watch::Sender::new(Err(Unusable::NoCopy)),
            freshness: Freshness::default(),
            restrictions: Mutex::default(),
            time_limits: StaleAnswers::default(),
            empty: Arc::new(PolicyView::new(State::default())),
        }
    }

    pub fn held(&self) -> Result<Held, Unusable> {
        self.held.borrow().clone()
    }

    pub fn publish(&self, held: Result<Held, Unusable>) {
        if held.is_err() {
            self.restrictions.lock().release();
            self.time_limits.release();
        }
        drop(self.held.send_replace(held));

        let now = Timestamp::now();
        if let Ok((_, age)) = self.current() {
            let boot = now.boot.saturating_sub(age);
            let wall = now.wall.saturating_sub(age);
            self.freshness.record(Timestamp { boot, wall }, Duration::ZERO);
        }
    }

    /// Applies the blocks. If they have changed, requests a poll, which reports them to the
    /// cluster.
    pub fn set_blocks(&self, blocks: Blocks) {
        let mut restrictions = self.restrictions.lock();
        if *restrictions.blocks() != blocks {
            restrictions.set_blocks(blocks);
            self.poll_now.notify_one();
            info!("loaded the shop's blocks");
        }
    }

    /// The status of this machine, for a poll.
    pub fn describe(&self) -> Machine {
        let mut machine = self.machine.lock().clone();
        let Ok((held, _)) = self.current() else { return machine };

        machine.clock_error_ms = Some(held.anchor.clock_error_ms());

        // The list is truncated, so the users whom the cluster has not suspended come first.
        let mut blocked = self.restrictions.lock().blocks().users(&held.copy.view.state);
        blocked.sort_by_key(|user| !user.active);
        machine.blocked_count = blocked.len() as u64;
        machine.blocked = blocked.iter().take(BLOCKS_NAMED).map(|user| user.id.clone()).collect();
        machine
    }

    /// The copy with the anchor for this moment, and an upper bound for its age.
    pub fn current(&self) -> Result<(Held, Duration), Unusable> {
        let Held { copy, anchor } = self.held()?;
        let now = Timestamp::now();
        let anchor = anchor
            .advanced(now, self.boot_id.clone(), self.has_hardware_clock)
            .ok_or(Unusable::ClockBehind)?;
        if anchor.is_guess() && self.requires_clock == Some(true) {
            return Err(Unusable::ClockUntrusted);
        }

        let age = anchor.age();
        Ok((Held { copy, anchor }, age))
    }

    /// Like [`Self::current`], within the offline period.
    pub fn usable(&self) -> Result<(Held, Duration), Unusable> {
        let (held, age) = self.current()?;
        if age.as_secs() < held.copy.terms.offline_seconds {
            Ok((held, age))
        } else {
            Err(Unusable::Expired)
        }
    }

    /// What the time can be. If the clock is a guess, that is any time at which the copy may be
    /// used: from the last contact to the end of the offline period.
    pub fn time_range(&self, Held { copy, anchor }: &Held) -> TimeRange {
        if !anchor.is_guess() || self.requires_clock == Some(false) {
            return anchor.range();
        }

        let earliest = copy.lease.time;
        let latest = Tick(earliest.0 + copy.terms.offline_seconds * 1_000);
        TimeRange { earliest, latest, is_continuous: true }
    }
}

impl StateSource for Source {
    fn view(&self) -> Arc<PolicyView> {
        let Ok((held, _)) = self.usable() else { return self.empty.clone() };
        let time = self.time_range(&held);
        let restricted = self.restrictions.lock().apply(&held.copy, time);

        let current_view = || {
            self.time_limits
                .view_at(restricted.clone(), time.latest)
                .unwrap_or_else(|_| self.empty.clone())
        };
        let view = current_view();
        if view.state.clock.0 <= time.latest.0 + CLOCK_TOLERANCE_MS {
            return view;
        }

        // A forward jump of the clock has been corrected.
        self.time_limits.release();
        current_view()
    }

    fn freshness(&self) -> &Freshness {
        &self.freshness
    }

    fn last_known_age(&self) -> Result<Duration, StaleRefusal> {
        self.usable().map(|(_, age)| age).map_err(|_| StaleRefusal::AgeUnknown)
    }

    fn corruption(&self) -> Option<Arc<String>> {
        self.usable().err().map(|reason| Arc::new(reason.to_string()))
    }

    fn now(&self) -> Tick {
        self.current().map_or_else(|_| wall_clock(), |(held, _)| self.time_range(&held).latest)
    }

    fn earliest_time(&self) -> Option<Tick> {
        let TimeRange { earliest, latest, .. } = self.time_range(&self.current().ok()?.0);
        (earliest.0 + CLOCK_TOLERANCE_MS < latest.0).then_some(earliest)
    }

    fn has_blocks(&self) -> bool {
        !self.restrictions.lock().blocks().is_empty()
    }

    fn is_blocked(&self, user: &str) -> bool {
        self.restrictions.lock().blocks().contains(user)
    }

    fn read_barrier(&self) -> BoxFuture<'_, Option<ReadView>> {
        Box::pin(async move { None })
    }

    fn confirm_within(&self, bound: Duration) -> BoxFuture<'_, Option<ReadView>> {
        Box::pin(async move {
            let started = Timestamp::now();
            let mut held = self.held.subscribe();

            while self.is_connected.load(Ordering::Relaxed) {
                let max_age = bound + started.elapsed();
                let (_, staleness) = self.usable().ok()?;
                if staleness <= max_age {
                    return Some(ReadView { view: self.view(), staleness });
                }

                self.poll_now.notify_one();
                held.changed().await.ok()?;
            }
            None
        })
    }

    fn wait_for(&self, revision: Revision) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let mut held = self.held.subscribe();
            held.wait_for(|it| it.as_ref().is_ok_and(|it| it.copy.view.revision >= revision))
                .await
                .is_ok()
        })
    }

    fn view_at(&self, _: Revision) -> BoxFuture<'_, Result<Arc<PolicyView>, ReadError>> {
        Box::pin(async move { Err(ReadError::Indeterminate(Reason::Compacted)) })
    }
}
