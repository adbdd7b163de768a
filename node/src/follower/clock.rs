//! The age of a copy and the cluster's time, on a machine whose clock may be wrong.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::freshness::Timestamp;
use bailiwick_policy::ids::Tick;
use serde::{Deserialize, Serialize};

/// What a follower knew at one moment. Within one boot, only the boot clock advances it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Anchor {
    pub age: Duration,
    /// The cluster's time since the Unix epoch.
    time: Duration,
    /// What the wall clock shows, without forward jumps.
    wall: Duration,
    since_boot: Duration,
    boot_id: Option<Arc<str>>,
}

impl Anchor {
    pub fn new(age: Duration, time: Tick, now: Timestamp, boot_id: Option<Arc<str>>) -> Self {
        Self {
            age,
            time: Duration::from_millis(time.0),
            wall: now.wall,
            since_boot: now.boot,
            boot_id,
        }
    }

    /// The anchor for a later moment. `None` if the clock has gone back across a reboot.
    pub fn advanced(&self, now: Timestamp, boot_id: Option<Arc<str>>) -> Option<Self> {
        let elapsed = match boot_id.is_some() && boot_id == self.boot_id {
            true => now.boot.saturating_sub(self.since_boot),
            false => now.wall.checked_sub(self.wall)?,
        };
        let wall = now.wall.min(self.wall + elapsed);
        Some(Self {
            age: self.age + elapsed,
            time: self.time + elapsed,
            wall,
            since_boot: now.boot,
            boot_id,
        })
    }

    /// An upper bound for the age at the anchor's own moment. A forward jump counts while it lasts,
    /// because it may follow the pause of a virtual machine.
    pub fn age_max(&self, now: Timestamp) -> Duration {
        self.age + now.wall.saturating_sub(self.wall)
    }

    pub fn time(&self) -> Tick {
        Tick(self.time.as_millis() as u64)
    }
}
