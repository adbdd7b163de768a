//! Tracks the age of this node's state across restarts, for `serve_stale_ms`.
//!
//! The node records the age on disk whether or not that setting is on, so that an operator can
//! turn it on during an outage. An outdated record only overstates the age.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bailiwick_pdp::StateSource;
use bailiwick_pdp::freshness::{Timestamp, boot_id, millis_rounded_up};
use bailiwick_pdp::task::ticker;
use bailiwick_policy::ids::Tick;
use bailiwick_storage::{Confirmation, View};
use parking_lot::Mutex;
use tracing::{info, warn};

use super::Cluster;
use super::clock::SKEW_MAX_MS;
use crate::error::BoxError;

/// How long a restarted node must be without a leader before it serves stale answers. In a healthy
/// cluster it catches up instead.
const LEADER_WAIT: Duration = Duration::from_secs(3);
/// How often the age is recorded. A restart overstates the age by up to this much.
const RECORD_INTERVAL: Duration = Duration::from_secs(10);
/// How often the task looks for a change that it must record or log.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// What a node knows about its state until its first read barrier succeeds.
pub struct LastKnown {
    boot_id: Option<String>,
    started: Timestamp,
    /// The age and the time at `started`, if known.
    at_start: Option<Estimate>,
    was_excluded: bool,
    /// When a leader last replied, or else when the node started.
    leader_seen: Mutex<Instant>,
    has_waited: AtomicBool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Estimate {
    /// An upper bound for the age of the state.
    age: Duration,
    /// A lower bound for the cluster's time.
    time: Tick,
}

/// Why the age of a recovered state is unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
enum UnknownAge {
    #[error("the clock is behind the time of the last run: correct it, then restart the node")]
    ClockBehind,
    #[error("the state lacks changes that this node had applied before")]
    StateBehind,
    #[error("the age was already unknown before the restart")]
    NeverKnown,
}

impl LastKnown {
    /// Reads the record in a data directory. `view` must include every entry that the log knows to
    /// be committed.
    pub fn load(directory: &Path, view: &View) -> Self {
        let boot_id = boot_id();
        let incarnation = view.state.cluster.as_ref().map(|cluster| cluster.incarnation);
        // A record from before a restore describes another state.
        let record =
            read_record(directory).filter(|record| Some(record.incarnation) == incarnation);

        let started = Timestamp::now();
        let at_start = incarnation
            .and_then(|_| estimate_at_start(record.as_ref(), view, started, boot_id.as_deref()));

        Self {
            boot_id,
            started,
            at_start,
            was_excluded: record.is_some_and(|record| record.is_excluded),
            leader_seen: Mutex::new(Instant::now()),
            has_waited: AtomicBool::new(false),
        }
    }

    /// An upper bound for the age of the state, if one is known.
    pub fn age(&self) -> Option<Duration> {
        self.at_start.map(|estimate| estimate.age.saturating_add(self.started.elapsed_max()))
    }

    /// A lower bound for the cluster's time, which setting the clock back does not affect.
    pub fn time(&self) -> Tick {
        self.at_start.map_or(Tick(0), |estimate| advance(estimate.time, self.started.elapsed()))
    }

    /// Whether the node had learned before the restart that it is not a member.
    pub fn was_excluded(&self) -> bool {
        self.was_excluded
    }

    /// Restarts the wait for a leader, because one has replied.
    pub fn leader_replied(&self) {
        *self.leader_seen.lock() = Instant::now();
    }

    /// Whether the node has been without a leader for long enough. Once true, this stays true, so
    /// that checks do not fail while the node catches up at the end of an outage.
    pub fn has_waited_for_leader(&self) -> bool {
        let is_over = self.leader_seen.lock().elapsed() >= LEADER_WAIT;
        self.has_waited.fetch_or(is_over, Ordering::Relaxed) || is_over
    }
}

/// Records the age of the state, and logs when stale answers begin and end. Never returns.
pub async fn run(cluster: &Arc<Cluster>) {
    let mut ticks = ticker(POLL_INTERVAL);
    let mut last_attempt: Option<(Timestamp, bool)> = None;
    let mut was_stale = false;
    let mut has_failed = false;
    loop {
        ticks.tick().await;
        let is_stale = cluster.reader.is_serving_stale();
        if std::mem::replace(&mut was_stale, is_stale) != is_stale {
            log_transition(cluster);
        }

        let Some(record) = current_record(cluster) else { continue };
        let is_due = last_attempt.is_none_or(|(at, was_excluded)| {
            at.elapsed_max() >= RECORD_INTERVAL || was_excluded != record.is_excluded
        });
        if !is_due {
            continue;
        }

        last_attempt = Some((Timestamp::now(), record.is_excluded));
        let result = write(cluster, record).await;
        if let Err(error) = &result
            && !has_failed
        {
            warn!(%error, "cannot record the age of the state: a restart will overstate it");
        }
        has_failed = result.is_err();
    }
}

fn log_transition(cluster: &Cluster) {
    if cluster.reader.is_fresh() {
        cluster.reader.release_stale_view();
        return info!("the state is fresh again: stale answers have ended");
    }

    match cluster.reader.read_stale() {
        Ok(read) => warn!(
            revision = read.view.revision.0,
            staleness_ms = read.staleness_ms(),
            "cannot confirm that the state is current: answering checks from the last known policy"
        ),
        Err(reason) => warn!(%reason, "this node no longer serves stale answers"),
    }
}

/// The record for this moment, or `None` if it would hold less information than the one on disk.
fn current_record(cluster: &Cluster) -> Option<Confirmation> {
    let replica = &cluster.replica;
    // In this order, so that the view is at least as fresh as the record claims.
    let now = Timestamp::now();
    let age = replica.age();
    let view = cluster.views.load();
    let is_excluded = replica.is_excluded();
    if age.is_none() && !is_excluded {
        return None;
    }

    Some(Confirmation {
        incarnation: view.state.cluster.as_ref()?.incarnation,
        applied: view.applied_index()?,
        age,
        is_excluded,
        cluster_time_ms: replica.now().0,
        wall: now.wall,
        since_boot: now.boot,
        boot_id: replica.last_known.boot_id.clone(),
    })
}

async fn write(cluster: &Cluster, record: Confirmation) -> Result<(), BoxError> {
    // The state is synced first, so that the record on disk never describes entries that a power
    // loss has taken from the state.
    cluster.storage.flush_to(record.applied).await?;

    // The file is replaced atomically. Until then, a crash leaves the old record, which can only
    // overstate the age.
    let directory = cluster.config.data.clone();
    Ok(tokio::task::spawn_blocking(move || record.write(&directory)).await??)
}

fn read_record(directory: &Path) -> Option<Confirmation> {
    Confirmation::read(directory).unwrap_or_else(|fault| {
        warn!(
            file = %fault.place,
            error = %fault.cause,
            "ignoring the unreadable record of the state's age"
        );
        None
    })
}

/// Estimates the age of a recovered state, or logs why it is unknown.
fn estimate_at_start(
    record: Option<&Confirmation>,
    view: &View,
    now: Timestamp,
    boot_id: Option<&str>,
) -> Option<Estimate> {
    let estimate = match record {
        Some(record) => from_record(record, view.applied_index().unwrap_or(0), now, boot_id),
        None => from_last_change(view.state.tick, now),
    };
    estimate.inspect_err(|reason| warn!(%reason, "the age of the recovered state is unknown")).ok()
}

/// Extrapolates a record to `now`. Within one boot of a machine, the result does not depend on the
/// wall clock being right.
fn from_record(
    record: &Confirmation,
    applied: u64,
    now: Timestamp,
    boot_id: Option<&str>,
) -> Result<Estimate, UnknownAge> {
    if applied < record.applied {
        return Err(UnknownAge::StateBehind);
    }
    let age = record.age.ok_or(UnknownAge::NeverKnown)?;

    let is_same_boot = boot_id.is_some() && boot_id == record.boot_id.as_deref();
    let by_boot = now.boot.checked_sub(record.since_boot).filter(|_| is_same_boot);
    let by_wall = now.wall.checked_sub(record.wall);
    let elapsed = by_boot.max(by_wall).ok_or(UnknownAge::ClockBehind)?;
    Ok(Estimate {
        age: age.saturating_add(elapsed),
        time: advance(Tick(record.cluster_time_ms), by_boot.unwrap_or(elapsed)),
    })
}

/// Without a record, the state is known to have been current when its last change was proposed.
fn from_last_change(changed: Tick, now: Timestamp) -> Result<Estimate, UnknownAge> {
    let earliest = Tick(changed.0.saturating_sub(SKEW_MAX_MS));
    let age = now.wall.checked_sub(Duration::from_millis(earliest.0));
    let age = age.ok_or(UnknownAge::ClockBehind)?;
    Ok(Estimate { age, time: advance(earliest, age) })
}

fn advance(time: Tick, elapsed: Duration) -> Tick {
    Tick(time.0.saturating_add(millis_rounded_up(elapsed)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn seconds(count: u64) -> Duration {
        Duration::from_secs(count)
    }

    /// Written 100 s after boot `a`, at 1,000 s on the wall clock, when the state was 5 s old.
    fn record() -> Confirmation {
        Confirmation {
            incarnation: 1,
            applied: 7,
            age: Some(seconds(5)),
            is_excluded: false,
            cluster_time_ms: 1_000_000,
            wall: seconds(1_000),
            since_boot: seconds(100),
            boot_id: Some("a".to_owned()),
        }
    }

    fn at(boot: u64, wall: u64) -> Timestamp {
        Timestamp { boot: seconds(boot), wall: seconds(wall) }
    }

    #[test]
    fn the_downtime_is_added_to_the_recorded_age() {
        let expected = Ok(Estimate { age: seconds(65), time: Tick(1_060_000) });
        assert_eq!(from_record(&record(), 7, at(160, 1_060), Some("a")), expected);
        assert_eq!(from_record(&record(), 9, at(20, 1_060), Some("b")), expected, "rebooted");
        assert_eq!(from_record(&record(), 7, at(9_000, 1_060), Some("b")), expected, "moved");
        assert_eq!(from_record(&record(), 7, at(160, 400), Some("a")), expected, "clock set back");
        let paused = from_record(&record(), 7, at(101, 1_060), Some("a"));
        assert_eq!(paused.map(|estimate| estimate.age), Ok(seconds(65)));
    }

    #[test]
    fn the_age_is_unknown_rather_than_understated() {
        for boot_id in [Some("b"), None] {
            let estimate = from_record(&record(), 7, at(160, 999), boot_id);
            assert_eq!(estimate, Err(UnknownAge::ClockBehind));
        }
        let now = at(160, 1_060);
        assert_eq!(from_record(&record(), 6, now, Some("a")), Err(UnknownAge::StateBehind));
        let unknown = Confirmation { age: None, ..record() };
        assert_eq!(from_record(&unknown, 7, now, Some("a")), Err(UnknownAge::NeverKnown));
    }

    #[test]
    fn without_a_record_the_state_is_as_old_as_its_last_change() {
        let age = |wall| from_last_change(Tick(1_000_000), at(0, wall)).map(|known| known.age);
        assert_eq!(age(1_060), Ok(seconds(62)));
        assert_eq!(age(900), Err(UnknownAge::ClockBehind));
    }
}
