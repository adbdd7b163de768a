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

use bailiwick_pdp::freshness::millis_rounded_up;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use super::sync_latency::SyncLatency;
use super::{Alarm, AlarmKind, Cluster};
use crate::config::Config;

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
/// Polls after which the alarm for a slow disk is logged again: one minute.
const REMINDER_POLLS: u32 = 240;
/// The alarm advises an election timeout of this many syncs. An election needs two.
const ELECTION_SYNCS: u64 = 3;
/// How long connections get to close before the abort. The kernel cannot kill a thread that is
/// blocked on a disk, and the process's sockets stay open until the disk responds.
const CLOSE_WAIT: Duration = Duration::from_secs(1);

/// The watchdog's observations of the disk.
#[derive(Debug, Default)]
pub struct DiskWatch {
    /// How many consecutive polls have found the same write still in progress.
    stalled_polls: watch::Sender<u32>,
    /// How long a sync takes if the disk is slow, and otherwise 0.
    slow_sync_ms: AtomicU64,
}

impl DiskWatch {
    fn record_stall(&self, stalled_polls: u32) {
        self.stalled_polls
            .send_if_modified(|seen| std::mem::replace(seen, stalled_polls) != stalled_polls);
    }

    fn record_slow_sync(&self, sync: Option<Duration>) {
        self.slow_sync_ms.store(sync.map_or(0, millis_rounded_up), Ordering::Relaxed);
    }

    /// How many milliseconds a sync takes, if the disk is slow.
    pub fn slow_sync_ms(&self) -> Option<u64> {
        Some(self.slow_sync_ms.load(Ordering::Relaxed)).filter(|ms| *ms > 0)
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

    /// The alarms for a stalled and for a slow disk. They need no leader.
    pub fn alarms(&self, config: &Config) -> impl Iterator<Item = Alarm> + use<> {
        let stalled = AlarmKind::DiskStalled.each(self.stall_alarm(config));
        stalled.chain(AlarmKind::DiskSlow.each(self.slow_alarm(config)))
    }

    fn stall_alarm(&self, config: &Config) -> Option<String> {
        let time = self.stall_duration()?.as_secs();
        let limit = (POLL_INTERVAL * ABORT_POLLS).as_secs();
        let node = config.node;
        let directory = config.data.display();
        Some(format!(
            "the disk of node {node} has not responded for {time} s: check the disk of \
             `{directory}`; the node exits after {limit} s"
        ))
    }

    fn slow_alarm(&self, config: &Config) -> Option<String> {
        let sync_ms = self.slow_sync_ms()?;
        let node = config.node;
        let directory = config.data.display();

        let timeout = config.raft.election_ms_min;
        let needed = ELECTION_SYNCS * sync_ms;
        Some(if needed > timeout {
            let needed = needed.next_multiple_of(100);
            format!(
                "the disk of node {node} is slow (a sync takes {sync_ms} ms), so elections may \
                 time out: check the disk of `{directory}`, or raise `raft.election_ms_min` from \
                 {timeout} to {needed} on every node"
            )
        } else {
            format!(
                "the disk of node {node} is slow (a sync takes {sync_ms} ms): check the disk of \
                 `{directory}`; if the node is the leader, move leadership with `bailiwick cluster \
                 transfer`"
            )
        })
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

/// Polls the disk until the [`Watchdog`] is dropped.
fn monitor_disk(
    cluster: &Arc<Cluster>,
    stops: &[CancellationToken; 2],
    runtime: &Handle,
    dropped: &Receiver<()>,
) {
    let mut stalls = StallCounter::default();
    let mut latency = SyncLatency::default();
    let mut polls_until_reminder = 0u32;
    let mut shutdown_polls = 0u32;

    while dropped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let stalled_polls = stalls.observe(cluster.storage.log_write());
        cluster.disk_watch.record_stall(stalled_polls);
        cluster.disk_watch.record_slow_sync(latency.observe(cluster.storage.log_syncs()));

        polls_until_reminder = polls_until_reminder.saturating_sub(1);
        if polls_until_reminder == 0
            && let Some(alarm) = cluster.disk_watch.slow_alarm(&cluster.config)
        {
            polls_until_reminder = REMINDER_POLLS;
            warn!(node = cluster.config.node, "{alarm}");
        }

        shutdown_polls += u32::from(stops[0].is_cancelled());
        if stalled_polls >= STALL_POLLS
            && stalled_polls % STALL_POLLS == 0
            && cluster.consensus.is_leader()
        {
            let cluster = cluster.clone();
            runtime.spawn(async move {
                cluster.membership.step_down("the disk is not responding").await
            });
        }

        // An abort is as safe as a crash: every entry that this node has acknowledged was synced
        // first, and the next start replays those that the state on disk lacks.
        if let Some(reason) = abort_reason(stalled_polls, shutdown_polls) {
            error!(node = cluster.config.node, reason, "aborting without a clean shutdown");
            stops.iter().for_each(CancellationToken::cancel);
            std::thread::sleep(CLOSE_WAIT);
            std::process::abort();
        }
    }
}

/// Why the process must abort, if it must. `shutdown_polls` is 0 until a shutdown begins.
fn abort_reason(stalled_polls: u32, shutdown_polls: u32) -> Option<&'static str> {
    let abort_polls = if shutdown_polls > 0 { SHUTDOWN_ABORT_POLLS } else { ABORT_POLLS };
    if stalled_polls >= abort_polls {
        Some("the disk is not responding")
    } else if shutdown_polls >= SHUTDOWN_POLLS_MAX {
        Some("shutdown timed out")
    } else {
        None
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

    fn alarms(watch: &DiskWatch) -> Vec<String> {
        let text = r#"
            cluster = "dev"
            node = 2
            data = "/data"
            peer_listen = "127.0.0.1:1"
            client_listen = "127.0.0.1:2"
            first_operator = "operator.pem"
            initial_members = []
            tls = { ca = "ca.pem", certificate = "n2.pem", key = "n2.key" }
        "#;
        watch
            .alarms(&toml::from_str(text).expect("a configuration"))
            .map(|alarm| alarm.message)
            .collect()
    }

    #[test]
    fn the_stall_alarm_names_the_node_and_the_directory() {
        let watch = DiskWatch::default();
        assert!(alarms(&watch).is_empty());
        watch.record_stall(STALL_POLLS);
        let expected = "the disk of node 2 has not responded for 1 s: check the disk of `/data`";
        assert!(alarms(&watch).concat().starts_with(expected), "{:?}", alarms(&watch));
    }

    #[test]
    fn the_slow_disk_alarm_names_the_election_timeout_once_syncs_near_it() {
        let watch = DiskWatch::default();
        for (ms, advice) in [
            (150, "`bailiwick cluster transfer`"),
            (490, "raise `raft.election_ms_min` from 1100 to 1500"),
        ] {
            watch.record_slow_sync(Some(Duration::from_millis(ms)));
            let alarm = alarms(&watch).concat();
            for part in [&format!("node 2 is slow (a sync takes {ms} ms)"), "`/data`", advice] {
                assert!(alarm.contains(part), "{alarm}");
            }
        }
        watch.record_stall(STALL_POLLS);
        assert_eq!(alarms(&watch).len(), 2, "a stall does not hide the advice");
    }
}
