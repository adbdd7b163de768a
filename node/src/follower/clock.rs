//! The age of a copy and the cluster's time, on a machine whose clock may be wrong.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::freshness::Timestamp;
use bailiwick_policy::ids::Tick;
use bailiwick_policy::limits::FOLLOWER_OFFLINE_MS_MIN;
use serde::{Deserialize, Serialize};

/// A machine may resume from the time at which it was switched off. This age marks its answers as
/// stale until a node has confirmed the copy.
const AGE_AFTER_REBOOT: Duration = Duration::from_millis(FOLLOWER_OFFLINE_MS_MIN + 1);
/// How long after a boot a time server may still be setting the clock.
const STARTUP: Duration = Duration::from_secs(600);
/// How far a working hardware clock may be behind the system's, for example if it keeps local time.
const HARDWARE_CLOCK_LAG_MAX: Duration = Duration::from_secs(86_400);

/// Whether a hardware clock can tell how long the machine was switched off. One without a working
/// battery starts again in the past, which goes unnoticed if the system restores its last time.
pub fn has_kept_time(hardware_clock: Option<Duration>, saved: Option<&Anchor>) -> bool {
    let saved_time = saved.map_or(Duration::ZERO, |anchor| anchor.steady_wall);
    hardware_clock.is_some_and(|time| saved_time.saturating_sub(time) <= HARDWARE_CLOCK_LAG_MAX)
}

/// The bounds of the cluster's time. A follower permits only what holds at both.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimeRange {
    pub earliest: Tick,
    pub latest: Tick,
    /// Whether any time between the two is possible, so that the time of day is unknown.
    pub is_continuous: bool,
}

/// What a follower knew at one moment. Within one boot, the boot clock advances it.
///
/// A forward jump of the wall clock may be an error, or follow the pause of a virtual machine. It
/// is tracked separately, so that it ends grants without starting any, and correcting the clock
/// undoes it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Anchor {
    age: Duration,
    /// The cluster's time since the Unix epoch.
    time: Duration,
    /// What the wall clock shows, and what it would show without jumps.
    wall: Duration,
    steady_wall: Duration,
    since_boot: Duration,
    boot_id: Option<Arc<str>>,
    /// Whether the machine has rebooted without a hardware clock, and has not reached a node since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    awaits_time: bool,
}

impl Anchor {
    pub fn new(age: Duration, time: Tick, now: Timestamp, boot_id: Option<Arc<str>>) -> Self {
        let time = Duration::from_millis(time.0);
        Self {
            age,
            time,
            wall: now.wall,
            steady_wall: now.wall,
            since_boot: now.boot,
            boot_id,
            awaits_time: false,
        }
    }

    /// The anchor for a later moment. `None` if the clock has gone back across a reboot.
    pub fn advanced(
        &self,
        now: Timestamp,
        boot_id: Option<Arc<str>>,
        has_hardware_clock: bool,
    ) -> Option<Self> {
        let has_rebooted = self.boot_id != boot_id;
        let awaits_time = if has_rebooted { !has_hardware_clock } else { self.awaits_time };

        let (elapsed, steady_wall) = if boot_id.is_some() && !has_rebooted {
            let elapsed = self.elapsed_in_boot(now);
            (elapsed, self.steady_wall + elapsed)
        } else {
            (now.wall.checked_sub(self.wall)?, now.wall.saturating_sub(self.jump()))
        };

        let least_age = if has_rebooted { AGE_AFTER_REBOOT } else { Duration::ZERO };
        let age = least_age.max(self.age + elapsed);
        let time = self.time + elapsed;
        Some(Self {
            age,
            time,
            wall: now.wall,
            steady_wall,
            since_boot: now.boot,
            boot_id,
            awaits_time,
        })
    }

    /// Whether nothing reliable has measured how long the machine was switched off.
    pub fn is_guess(&self) -> bool {
        self.awaits_time
    }

    /// An upper bound for the age of the copy.
    pub fn age(&self) -> Duration {
        self.age + self.jump()
    }

    /// The time if the jump was an error, and if it was right.
    pub fn range(&self) -> TimeRange {
        TimeRange { earliest: self.steady_time(), latest: self.time(), is_continuous: false }
    }

    /// The cluster's time if the jump was an error.
    pub fn steady_time(&self) -> Tick {
        Tick(self.time.as_millis() as u64)
    }

    /// The cluster's time if the jump was right.
    pub fn time(&self) -> Tick {
        Tick((self.time + self.jump()).as_millis() as u64)
    }

    fn elapsed_in_boot(&self, now: Timestamp) -> Duration {
        let elapsed = now.boot.saturating_sub(self.since_boot);
        // Setting the clock soon after the boot tells how long the machine was off, and is no jump.
        if self.awaits_time && now.boot < STARTUP {
            elapsed.max(now.wall.saturating_sub(self.steady_wall + self.jump()))
        } else {
            elapsed
        }
    }

    /// How far the wall clock is ahead of the cluster's time.
    pub fn clock_error_ms(&self) -> i64 {
        self.wall.as_millis() as i64 - self.time.as_millis() as i64
    }

    fn jump(&self) -> Duration {
        self.wall.saturating_sub(self.steady_wall)
    }
}
