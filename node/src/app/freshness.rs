//! How stale this node's view can be: measured, not guessed.
//!
//! Each round notes this node's own clocks, asks the leader for a read index, and waits until it has applied that
//! far. Then the view is known fresh as of the noted moment. Only this node's clocks are read, so clocks of different
//! machines need not agree.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use arc_swap::ArcSwapOption;

/// A moment that a machine can't sleep through. `Instant` stands still while a machine is suspended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Moment {
    /// Since the machine was started, suspensions included.
    boot: Duration,
    /// By the wall clock, since 1970.
    wall: Duration,
}

impl Moment {
    /// The present moment.
    pub fn now() -> Self {
        Self {
            boot: since_boot(),
            wall: SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default(),
        }
    }

    /// The moment that lies so long before the present.
    #[cfg(test)]
    pub fn ago(time: Duration) -> Self {
        let Self { boot, wall } = Self::now();
        Self { boot: boot.saturating_sub(time), wall: wall.saturating_sub(time) }
    }

    /// The time since then. Setting the wall clock doesn't change it.
    pub fn elapsed(self) -> Duration {
        Self::now().boot.saturating_sub(self.boot)
    }

    /// The most that it can be. A virtual machine that was paused learns of it only by the wall clock, once that is
    /// set right: so a wall clock that has jumped ahead counts as time that has passed.
    pub fn elapsed_max(self) -> Duration {
        Self::now().since(self)
    }

    fn since(self, earlier: Self) -> Duration {
        self.boot.saturating_sub(earlier.boot).max(self.wall.saturating_sub(earlier.wall))
    }
}

fn since_boot() -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the kernel writes one `timespec`, which lives until the call is over.
    #[expect(unsafe_code, reason = "std has no clock that goes on while the machine is suspended")]
    let failed = unsafe { libc::clock_gettime(libc::CLOCK_BOOTTIME, &raw mut time) } != 0;
    assert!(!failed, "Linux has had this clock since 2.6.39");
    Duration::new(
        u64::try_from(time.tv_sec).unwrap_or_default(),
        u32::try_from(time.tv_nsec).unwrap_or_default(),
    )
}

/// The moment as of which the view is known fresh.
#[derive(Default, Debug)]
pub struct Fresh {
    as_of: ArcSwapOption<Moment>,
    /// Microseconds that the last round's read index took.
    round_trip: AtomicU64,
}

impl Fresh {
    /// Notes that everything acknowledged before `moment` is in the view.
    pub fn note(&self, moment: Moment, round_trip: Duration) {
        let new = Arc::new(moment);
        self.as_of.rcu(|old| match old {
            Some(old) if old.boot >= moment.boot => Some(old.clone()),
            Some(_) | None => Some(new.clone()),
        });
        self.round_trip
            .store(u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// How stale the view can be now; none before the first round.
    pub fn staleness(&self) -> Option<Duration> {
        self.as_of.load().as_ref().map(|as_of| as_of.elapsed_max())
    }

    /// Whether only a jump of the wall clock speaks against the view being as fresh as this.
    pub fn is_in_doubt(&self, bound: Duration) -> bool {
        self.as_of
            .load()
            .as_ref()
            .is_some_and(|as_of| as_of.elapsed() <= bound && as_of.elapsed_max() > bound)
    }

    /// Microseconds that the last round's read index took.
    pub fn round_trip_us(&self) -> u64 {
        self.round_trip.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn never_fresh_before_the_first_round_and_never_less_fresh_after_an_older_one() {
        let fresh = Fresh::default();
        assert_eq!(fresh.staleness(), None);
        let (earlier, later) =
            (Moment { boot: Duration::ZERO, wall: Duration::ZERO }, Moment::now());
        fresh.note(later, Duration::ZERO);
        fresh.note(earlier, Duration::ZERO);
        assert_eq!(fresh.as_of.load().as_deref(), Some(&later));
        assert!(fresh.staleness().is_some_and(|s| s <= later.elapsed_max()));
    }

    #[test]
    fn time_that_a_machine_was_suspended_or_paused_has_passed() {
        let (second, hour) = (Duration::from_secs(1), Duration::from_secs(3_600));
        let before = Moment { boot: hour, wall: 100 * hour };
        let after = |boot, wall| {
            Moment { boot: before.boot + boot, wall: before.wall + wall }.since(before)
        };
        assert_eq!(after(second, second), second);
        assert_eq!(after(hour, hour), hour, "suspended: both clocks know");
        assert_eq!(after(second, hour), hour, "paused from outside: the wall clock was set since");
        let back = Moment { boot: before.boot + second, wall: before.wall - hour };
        assert_eq!(
            back.since(before),
            second,
            "a wall clock that is set back makes nothing fresher"
        );
    }
}
