//! The watchdog of the log's disk. A leader's heartbeats need no disk, so one whose disk hangs would lead on while no change
//! is answered. Here leadership is given away after a second. After half a minute the process ends, since nobody knows what a
//! disk has kept that comes back after so long. A node that is told to stop ends even if its disk never answers.
//! A disk that is only slow is an alarm, and changes nothing else.
//!
//! Looks are counted, not time: a process or a machine that was paused has not waited for its disk.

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

/// Between looks at the disk.
const LOOK: Duration = Duration::from_millis(250);
/// Looks at the same write after which the disk hangs: a second. Leadership is then given away, and again each second.
const HANGS: u32 = 4;
/// Looks at the same write after which the process ends: 30 seconds.
const ENDS: u32 = 120;
/// The same for a process that was told to stop: 5 seconds.
const ENDS_STOPPING: u32 = 20;
/// Looks after which a process that was told to stop ends as it is, whatever it waits for: a minute.
const STOPS: u32 = 240;
/// Looks after which the syncs since then are judged: a minute.
const MINUTE: u32 = 240;
/// A disk is slow if its syncs took longer than this on average.
const SLOW_MS: u64 = 100;
/// Fewer syncs in a minute count as so many, so that a single slow one is no alarm.
const SYNCS_MIN: u64 = 10;
/// How long connections have to be closed before the process ends. The system can't end a thread that waits for a disk, and
/// until that answers whatever is open stays open.
const CLOSE_WAIT: Duration = Duration::from_secs(1);

/// What looks at the disk have shown.
#[derive(Debug, Default)]
pub struct DiskWatch {
    /// How often the last look has seen the same write.
    same: watch::Sender<u32>,
    /// Milliseconds that a sync took on average in the last full minute.
    sync_ms: AtomicU64,
}

impl DiskWatch {
    fn note(&self, same: u32) {
        self.same.send_if_modified(|seen| std::mem::replace(seen, same) != same);
    }

    /// Takes in how many syncs a minute had, and how many microseconds they took, all together.
    fn note_minute(&self, syncs: u64, us: u64) {
        self.sync_ms.store(us / syncs.max(SYNCS_MIN) / 1_000, Ordering::Relaxed);
    }

    /// For how long a write has been under way, if that is too long.
    pub fn hangs(&self) -> Option<Duration> {
        let looks = *self.same.borrow();
        (looks >= HANGS).then(|| LOOK * looks)
    }

    /// Waits until a write has been under way for too long.
    pub async fn until_it_hangs(&self) {
        // The sender is `self`, so there is an end only when it hangs.
        drop(self.same.subscribe().wait_for(|looks| *looks >= HANGS).await);
    }

    /// What the node's status says of it.
    pub fn alarm(&self, node: u64) -> Option<String> {
        if let Some(time) = self.hangs() {
            let (time, end) = (time.as_secs(), (LOOK * ENDS).as_secs());
            return Some(format!(
                "the disk of node {node} has not answered for {time} s: see to the disk; the node ends after {end} s"
            ));
        }
        let sync_ms = self.sync_ms.load(Ordering::Relaxed);
        let told = || {
            format!(
                "the disk of node {node} is slow, a sync takes {sync_ms} ms: see to the disk; if the node leads, `bailiwick cluster transfer` has another lead"
            )
        };
        (sync_ms > SLOW_MS).then(told)
    }
}

/// Counts how often the same write was seen.
#[derive(Debug, Default)]
struct Looks {
    write: Option<u64>,
    same: u32,
}

impl Looks {
    fn look(&mut self, write: Option<u64>) -> u32 {
        let is_same = write.is_some() && write == self.write;
        self.same = if is_same { self.same.saturating_add(1) } else { 0 };
        self.write = write;
        self.same
    }
}

/// Runs until it is dropped.
pub struct Watchdog {
    alive: Option<Sender<()>>,
    thread: Option<JoinHandle<()>>,
    /// Cancelled when the thread exits, also by a panic.
    exited: CancellationToken,
}

impl Watchdog {
    /// Starts it, on a thread that no runtime can hold up. The first of `stops` says that the node is stopping; all of them
    /// close its connections.
    pub(super) fn start(
        cluster: Arc<Cluster>,
        stops: [CancellationToken; 2],
    ) -> std::io::Result<Self> {
        let (alive, ended) = channel();
        let runtime = Handle::current();
        let exited = CancellationToken::new();
        let guard = exited.clone().drop_guard();
        let thread = std::thread::Builder::new().name("watchdog".to_owned()).spawn(move || {
            let _guard = guard;
            look_on(&cluster, &stops, &runtime, &ended);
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
        // A thread that panicked has said so.
        drop(self.thread.take().map(JoinHandle::join));
    }
}

fn look_on(
    cluster: &Arc<Cluster>,
    stops: &[CancellationToken; 2],
    runtime: &Handle,
    ended: &Receiver<()>,
) {
    let (mut looks, mut stopping) = (Looks::default(), 0);
    let (mut turn, mut before) = (0, (0, 0));
    while ended.recv_timeout(LOOK) == Err(RecvTimeoutError::Timeout) {
        let same = looks.look(cluster.storage.log_write());
        cluster.disk_watch.note(same);
        turn = (turn + 1) % MINUTE;
        if turn == 0 {
            let (syncs, us) = cluster.storage.log_syncs();
            cluster.disk_watch.note_minute(syncs - before.0, us - before.1);
            before = (syncs, us);
        }
        stopping += u32::from(stops[0].is_cancelled());
        if same >= HANGS && same % HANGS == 0 && cluster.consensus.is_leader() {
            let cluster = cluster.clone();
            runtime.spawn(async move {
                cluster.membership.step_down("the disk does not respond").await
            });
        }
        let why = match (same >= if stopping > 0 { ENDS_STOPPING } else { ENDS }, stopping >= STOPS)
        {
            (true, _) => "its disk doesn't answer",
            (false, true) => "it did not stop in time",
            (false, false) => continue,
        };
        error!(node = cluster.config.node, why, "this node ends as it is");
        stops.iter().for_each(CancellationToken::cancel);
        std::thread::sleep(CLOSE_WAIT);
        std::process::abort();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_write_again_and_again_is_a_disk_that_hangs() {
        let mut looks = Looks::default();
        let seen: Vec<u32> =
            [None, None, Some(1), Some(3), Some(3), Some(3), None, Some(3), Some(5)]
                .map(|write| looks.look(write))
                .into();
        assert_eq!(seen, [0, 0, 0, 0, 1, 2, 0, 0, 0]);
    }

    #[test]
    fn the_alarm_names_the_node_and_the_remedy() {
        let watch = DiskWatch::default();
        assert_eq!(watch.alarm(2), None);
        watch.note(HANGS);
        let told = watch.alarm(2).expect("an alarm");
        assert!(
            told.contains("the disk of node 2 has not answered for 1 s: see to the disk"),
            "{told}"
        );
    }

    #[test]
    fn a_disk_is_slow_if_its_syncs_are_on_average() {
        let watch = DiskWatch::default();
        for (syncs, us) in [(0, 0), (1, 900_000), (600, 600 * 9_000)] {
            watch.note_minute(syncs, us);
            assert_eq!(watch.alarm(2), None, "{syncs} syncs in {us} µs");
        }
        watch.note_minute(60, 60 * 900_000);
        let told = watch.alarm(2).expect("an alarm");
        assert!(told.contains("the disk of node 2 is slow, a sync takes 900 ms"), "{told}");
    }
}
