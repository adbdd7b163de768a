//! One round of a run: inject one or two faults, repair them, and wait until writes resume.

use std::time::{Duration, Instant};

use super::builds::Builds;
use super::faults::Fault;
use super::{Judged, WRITERS};
use bailiwick_testkit::random::SeededRng;
use bailiwick_tests::harness::{Cluster, Progress, Stream, promised};

/// The shortest and the longest time that a fault lasts, in milliseconds.
const LASTS_MS: (usize, usize) = (500, 8_000);
/// How long it may take until a change is acknowledged after the last fault has ended.
const PROGRESS_WITHIN: Duration = promised(Duration::from_secs(5));
/// The limit while a node runs the old build, which is compiled without optimisation.
const OLD_PROGRESS_WITHIN: Duration = Duration::from_secs(15);

/// The state that the rounds of a run share.
pub struct Rounds<'a> {
    pub cluster: &'a Cluster,
    pub writers: &'a Stream,
    pub progress: &'a Progress,
    pub rng: SeededRng,
    pub builds: Builds,
    pub judged: Judged,
}

impl Rounds<'_> {
    /// Runs one round.
    pub async fn run_one(&mut self) {
        let faults = self.draw_faults().await;
        let lasts = LASTS_MS.0 + self.rng.below(LASTS_MS.1 - LASTS_MS.0);
        let lasts = Duration::from_millis(lasts as u64);
        self.progress.phase(&format!("{faults:?} for {lasts:?}"));

        self.inject(&faults, lasts).await;
        self.repair(&faults).await;
    }

    async fn draw_faults(&mut self) -> Vec<Fault> {
        let mut faults = vec![Fault::draw(&mut self.rng, self.cluster).await];
        if self.rng.one_in(3) {
            let second = Fault::draw(&mut self.rng, self.cluster).await;
            if !second.meets(&faults[0]) {
                faults.push(second);
            }
        }
        // A transfer or a clean stop may wait for other nodes, which would prolong an earlier
        // fault.
        faults.sort_by_key(|fault| !matches!(fault, Fault::Transfer(..) | Fault::Stopped(_)));
        faults
    }

    /// Causes the faults, lets them last, and counts those that took effect.
    async fn inject(&mut self, faults: &[Fault], lasts: Duration) {
        let cluster = self.cluster;
        let mut begun = Vec::new();
        for fault in faults {
            let delayed = fault.delayed_syncs(cluster);
            if fault.begin(cluster).await {
                begun.push((fault, delayed));
            }
        }
        tokio::time::sleep(lasts).await;
        // Slow disks alone must not stop writes.
        if matches!(faults, [Fault::SlowDisks(..)]) {
            self.writers.acknowledged(WRITERS).await;
        }
        for (fault, delayed) in begun {
            if !matches!(fault, Fault::SlowDisks(..)) || fault.delayed_syncs(cluster) > delayed {
                self.judged.faults += 1;
                self.judged.count(fault.kind(), 1);
            }
        }
    }

    /// Ends the faults, restarts the affected nodes that are down, and waits for writes.
    async fn repair(&mut self, faults: &[Fault]) {
        let cluster = self.cluster;
        for fault in faults {
            fault.end(cluster);
            for &id in fault.nodes() {
                let process = &cluster.node(id).process;
                if let Some(status) = process.ended() {
                    let may_exit = !matches!(fault, Fault::SlowDisks(..) | Fault::Transfer(..));
                    assert!(may_exit, "node {id} exited with {status} during {fault:?}");
                    process.kill();
                }
                if process.pid().is_none() {
                    let restart = self.builds.restart(cluster, id).await;
                    self.progress.note(&format!("node {id}: {restart}"));
                    self.judged.count(restart, 1);
                }
            }
        }
        let healed = Instant::now();
        self.writers.acknowledged(WRITERS).await;
        let took = healed.elapsed();
        let has_old_nodes = self.builds.has_old_nodes(cluster);
        let limit = if has_old_nodes { OLD_PROGRESS_WITHIN } else { PROGRESS_WITHIN };
        assert!(took <= limit, "writes resumed {took:?} after {faults:?}; the limit is {limit:?}");
        self.judged.slowest = self.judged.slowest.max(took);
    }
}
