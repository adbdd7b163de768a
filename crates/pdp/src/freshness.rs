//! Measures how stale this node's view can be.
//!
//! A read barrier notes the local time, asks the leader for a read index, and waits until that
//! index is applied. The view is then known to be current as of the noted time. Only local clocks
//! are compared, so the clocks of different machines need not agree.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use arc_swap::ArcSwapOption;
use bailiwick_policy::ids::Tick;
use nix::time::ClockId;

/// Reads this machine's wall clock.
pub fn wall_clock() -> Tick {
    Tick(u64::try_from(since_epoch().as_millis()).unwrap_or(u64::MAX))
}

/// A random ID that changes when the machine boots.
pub fn boot_id() -> Option<String> {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()
}

/// Converts a staleness to milliseconds, rounding up so that it is never understated.
pub fn millis_rounded_up(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX)
}

/// A point in time that, unlike `Instant`, accounts for suspension of the machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timestamp {
    /// Time since boot, including suspensions.
    pub boot: Duration,
    /// Wall-clock time since the Unix epoch.
    pub wall: Duration,
}

impl Timestamp {
    /// The current time.
    pub fn now() -> Self {
        let boot = ClockId::CLOCK_BOOTTIME.now().expect("Linux has a boot clock");
        Self { boot: boot.into(), wall: since_epoch() }
    }

    /// The time that has elapsed. Setting the wall clock does not affect it.
    pub fn elapsed(self) -> Duration {
        Self::now().boot.saturating_sub(self.boot)
    }

    /// An upper bound for the time that has elapsed. A paused virtual machine notices the pause
    /// only when its wall clock is corrected, so a forward jump counts as elapsed time.
    pub fn elapsed_max(self) -> Duration {
        Self::now().since(self)
    }

    fn since(self, earlier: Self) -> Duration {
        self.boot.saturating_sub(earlier.boot).max(self.wall.saturating_sub(earlier.wall))
    }
}

fn since_epoch() -> Duration {
    SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default()
}

/// The time as of which the view is known to be current.
#[derive(Default, Debug)]
pub struct Freshness {
    as_of: ArcSwapOption<Timestamp>,
    round_trip_us: AtomicU64,
}

impl Freshness {
    /// Records that the view contains every change acknowledged before `as_of`.
    pub fn record(&self, as_of: Timestamp, round_trip: Duration) {
        let new = Arc::new(as_of);
        self.as_of.rcu(|old| match old {
            Some(old) if old.boot >= as_of.boot => Some(old.clone()),
            Some(_) | None => Some(new.clone()),
        });
        let round_trip_us = u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX);
        self.round_trip_us.store(round_trip_us, Ordering::Relaxed);
    }

    /// How stale the view can be now, or `None` before the first read barrier.
    pub fn staleness(&self) -> Option<Duration> {
        self.as_of.load().as_ref().map(|as_of| as_of.elapsed_max())
    }

    /// Whether the view exceeds `bound` only because the wall clock jumped forward.
    pub fn is_in_doubt(&self, bound: Duration) -> bool {
        self.as_of
            .load()
            .as_ref()
            .is_some_and(|as_of| as_of.elapsed() <= bound && as_of.elapsed_max() > bound)
    }

    /// How long the leader took to return the last read index, in microseconds.
    pub fn round_trip_us(&self) -> u64 {
        self.round_trip_us.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn staleness_is_unknown_at_first_and_an_older_barrier_does_not_increase_it() {
        let freshness = Freshness::default();
        assert_eq!(freshness.staleness(), None);
        let earlier = Timestamp { boot: Duration::ZERO, wall: Duration::ZERO };
        let later = Timestamp::now();
        freshness.record(later, Duration::ZERO);
        freshness.record(earlier, Duration::ZERO);
        assert_eq!(freshness.as_of.load().as_deref(), Some(&later));
        assert!(freshness.staleness().is_some_and(|staleness| staleness <= later.elapsed_max()));
    }

    #[test]
    fn time_spent_suspended_or_paused_counts_as_elapsed() {
        let (second, hour) = (Duration::from_secs(1), Duration::from_secs(3_600));
        let before = Timestamp { boot: hour, wall: 100 * hour };
        let after = |boot, wall| {
            Timestamp { boot: before.boot + boot, wall: before.wall + wall }.since(before)
        };
        assert_eq!(after(second, second), second);
        assert_eq!(after(hour, hour), hour, "suspended: both clocks advance");
        assert_eq!(after(second, hour), hour, "paused: only the wall clock is corrected");
        let set_back = Timestamp { boot: before.boot + second, wall: before.wall - hour };
        assert_eq!(set_back.since(before), second, "setting the clock back hides nothing");
    }
}
