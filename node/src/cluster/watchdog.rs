//! The watchdog for the log's disk. Heartbeats need no disk, so a leader with a stalled disk would
//! stay the leader while no change completes.
//!
//! After a stall of one second, the watchdog transfers leadership. After 30 seconds it aborts the
//! process, because a disk that recovers so late may have lost writes. A node that is shutting down
//! exits even if its disk never responds. A disk that is merely slow only raises an alarm.
//!
//! The watchdog counts polls rather than elapsed time, so a paused process or machine is not
//! mistaken for a stalled disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::error;

use super::Cluster;

/// How often the disk is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Polls of the same write after which the disk counts as stalled: one second. A leadership
/// transfer is then attempted every second.
const STALL_POLLS: u32 = 4;
/// Polls of the same write after which the process aborts: 30 seconds.
const ABORT_POLLS: u32 = 120;
/// Polls of the same write after which the process aborts during shutdown: 5 seconds.
const SHUTDOWN_ABORT_POLLS: u32 = 20;
/// Polls after which a shutdown is aborted, whatever it is waiting for: one minute.
const SHUTDOWN_POLLS_MAX: u32 = 240;
/// Polls over which the sync latency is averaged: one minute.
const SYNC_WINDOW_POLLS: u32 = 240;
/// A disk is slow if its syncs took longer than this on average.
const SLOW_SYNC_MS: u64 = 100;
/// The average is taken over at least this many syncs, so one slow sync raises no alarm.
const SYNCS_MIN: u64 = 10;
/// How long connections get to close before the abort. The kernel cannot kill a thread that is
/// blocked on a disk, and the process's sockets stay open until the disk responds.
const CLOSE_WAIT: Duration = Duration::from_secs(1);

/// The watchdog's observations of the disk.
#[derive(Debug, Default)]
pub struct DiskWatch {
    /// How many consecutive polls have found the same write still in progress.
    stalled_polls: watch::Sender<u32>,
    /// The average sync latency in the last full minute.
    sync_ms: AtomicU64,
}

impl DiskWatch {
    fn record_stall(&self, stalled_polls: u32) {
        self.stalled_polls
            .send_if_modified(|seen| std::mem::replace(seen, stalled_polls) != stalled_polls);
    }

    /// Records one minute's number of syncs and their total duration in microseconds.
    fn record_syncs(&self, syncs: u64, us: u64) {
        self.sync_ms.store(us / syncs.max(SYNCS_MIN) / 1_000, Ordering::Relaxed);
    }

    /// How long the current write has been in progress, if the disk counts as stalled.
    pub fn stall_duration(&self) -> Option<Duration> {
        let polls = *self.stalled_polls.borrow();
        (polls >= STALL_POLLS).then(|| POLL_INTERVAL * polls)
    }

    /// Waits until the disk counts as stalled.
    pub async fn wait_for_stall(&self) {
        // `self` owns the sender, so the channel cannot close and only a stall ends the wait.
        drop(self.stalled_polls.subscribe().wait_for(|polls| *polls >= STALL_POLLS).await);
    }

    /// The alarm for a stalled or slow disk.
    pub fn alarm(&self, node: u64) -> Option<String> {
        if let Some(time) = self.stall_duration() {
            let (time, limit) = (time.as_secs(), (POLL_INTERVAL * ABORT_POLLS).as_secs());
            return Some(format!(
                "the disk of node {node} has not responded for {time} s: check the disk; the node \
                 exits after {limit} s"
            ));
        }
        let sync_ms = self.sync_ms.load(Ordering::Relaxed);
        let message = || {
            format!(
                "the disk of node {node} is slow (a sync takes {sync_ms} ms): check the disk; if \
                 the node is the leader, move leadership with `bailiwick cluster transfer`"
            )
        };
        (sync_ms > SLOW_SYNC_MS).then(message)
    }
}

/// Counts the consecutive polls that find the same write in progress.
#[derive(Debug, Default)]
struct StallCounter {
    write: Option<u64>,
    stalled_polls: u32,
}

impl StallCounter {
    fn observe(&mut self, write: Option<u64>) -> u32 {
        let is_same = write.is_some() && write == self.write;
        self.stalled_polls = if is_same { self.stalled_polls.saturating_add(1) } else { 0 };
        self.write = write;
        self.stalled_polls
    }
}

/// The watchdog's thread, which runs until this is dropped.
pub struct Watchdog {
    alive: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
    /// Cancelled when the thread exits, also by a panic.
    exited: CancellationToken,
}

impl Watchdog {
    /// Starts the watchdog on its own thread, which no runtime can block. The first of `stops`
    /// signals that the node is shutting down. Cancelling all of them closes its connections.
    pub(super) fn start(
        cluster: Arc<Cluster>,
        stops: [CancellationToken; 2],
    ) -> std::io::Result<Self> {
        let (alive, dropped) = channel();
        let runtime = Handle::current();
        let exited = CancellationToken::new();
        let guard = exited.clone().drop_guard();
        let thread = std::thread::Builder::new().name("watchdog".to_owned()).spawn(move || {
            let _guard = guard;
            monitor_disk(&cluster, &stops, &runtime, &dropped);
        })?;
        Ok(Self { alive: Some(alive), thread: Some(thread), exited })
    }

    /// Returns a future that completes when the watchdog's thread exits.
    pub fn stopped(&self) -> impl Future<Output = ()> + use<> {
        self.exited.clone().cancelled_owned()
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        drop(self.alive.take());
        // A panic in the thread has already been reported.
        drop(self.thread.take().map(JoinHandle::join));
    }
}

fn monitor_disk(
    cluster: &Arc<Cluster>,
    stops: &[CancellationToken; 2],
    runtime: &Handle,
    dropped: &Receiver<()>,
) {
    let (mut polls, mut stopping) = (StallCounter::default(), 0);
    let (mut window_polls, mut previous) = (0, (0, 0));
    while dropped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let stalled_polls = polls.observe(cluster.storage.log_write());
        cluster.disk_watch.record_stall(stalled_polls);
        window_polls = (window_polls + 1) % SYNC_WINDOW_POLLS;
        if window_polls == 0 {
            let (syncs, us) = cluster.storage.log_syncs();
            cluster.disk_watch.record_syncs(syncs - previous.0, us - previous.1);
            previous = (syncs, us);
        }
        stopping += u32::from(stops[0].is_cancelled());
        if stalled_polls >= STALL_POLLS
            && stalled_polls % STALL_POLLS == 0
            && cluster.consensus.is_leader()
        {
            let cluster = cluster.clone();
            runtime.spawn(async move {
                cluster.membership.step_down("the disk is not responding").await
            });
        }
        let abort_polls = if stopping > 0 { SHUTDOWN_ABORT_POLLS } else { ABORT_POLLS };
        let reason = match (stalled_polls >= abort_polls, stopping >= SHUTDOWN_POLLS_MAX) {
            (true, _) => "the disk is not responding",
            (false, true) => "shutdown timed out",
            (false, false) => continue,
        };
        error!(node = cluster.config.node, reason, "aborting without a clean shutdown");
        stops.iter().for_each(CancellationToken::cancel);
        std::thread::sleep(CLOSE_WAIT);
        std::process::abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_consecutive_polls_of_the_same_write_count_as_a_stall() {
        let mut polls = StallCounter::default();
        let seen: Vec<u32> =
            [None, None, Some(1), Some(3), Some(3), Some(3), None, Some(3), Some(5)]
                .map(|write| polls.observe(write))
                .into();
        assert_eq!(seen, [0, 0, 0, 0, 1, 2, 0, 0, 0]);
    }

    #[test]
    fn the_alarm_names_the_node_and_the_fix() {
        let watch = DiskWatch::default();
        assert_eq!(watch.alarm(2), None);
        watch.record_stall(STALL_POLLS);
        let alarm = watch.alarm(2).expect("an alarm");
        assert!(
            alarm.contains("the disk of node 2 has not responded for 1 s: check the disk"),
            "{alarm}"
        );
    }

    #[test]
    fn a_high_average_sync_latency_raises_an_alarm() {
        let watch = DiskWatch::default();
        for (syncs, us) in [(0, 0), (1, 900_000), (600, 600 * 9_000)] {
            watch.record_syncs(syncs, us);
            assert_eq!(watch.alarm(2), None, "{syncs} syncs in {us} µs");
        }
        watch.record_syncs(60, 60 * 900_000);
        let alarm = watch.alarm(2).expect("an alarm");
        assert!(alarm.contains("the disk of node 2 is slow (a sync takes 900 ms)"), "{alarm}");
    }
}
