//! Runs a cluster under load while clocks, disks, networks and power fail, and then checks every answer that it gave.
//!
//! `faults` draws faults from a seed. `judge` compares every answer with what the audit says was true at its revision.

mod faults;
mod judge;

use std::time::{Duration, Instant};

use crate::harness::{Cluster, Disk, Namespaces, Route, Settings, Story, Stream, promised, seed};
use crate::year::dice::Dice;

use faults::Fault;
use judge::{Asker, Groups, History};

const ORG: &str = "acme";
/// The number of writers. Each has its own stores.
const WRITERS: usize = 4;
const STORES_EACH: usize = 10;
/// The size of each node's disk, in MiB.
const DISK_MIB: u64 = 1_024;
/// The shortest and the longest time that a fault lasts, in milliseconds.
const LASTS_MS: (usize, usize) = (500, 8_000);
/// How long it may take until a change is acknowledged after the last fault has ended.
const PROGRESS_WITHIN: Duration = promised(Duration::from_secs(5));
/// The number of changes between two faults, so that the next fault has something to lose.
const CHANGES_BETWEEN: usize = 20;

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// How long faults go on.
    pub lasts: Duration,
    /// The same seed draws the same faults; when they hit is up to the machine.
    pub seed: u64,
    /// Nodes of the cluster.
    pub nodes: u64,
}

/// The figures of a run in which everything was as promised.
#[derive(Clone, Copy, Default, Debug)]
pub struct Judged {
    /// Faults, one or two at a time.
    pub faults: usize,
    /// Acknowledged changes. All of them are on every node.
    pub changes: usize,
    /// Changes whose first answer was "unknown".
    pub unknown: usize,
    /// Answers to checks. Each is right for its revision, and none is staler than promised.
    pub checks: u64,
    /// The longest time from the end of the faults until changes were acknowledged again.
    pub slowest: Duration,
}

/// Returns why this machine can't do such a run, or `None` if it can.
pub fn unsupported() -> Option<String> {
    Disk::unsupported().or_else(|| Namespaces::create().err())
}

/// Runs the faults and checks the answers.
///
/// # Panics
/// At the first thing that isn't as promised.
pub async fn run(plan: Plan, settings: Settings, story: &Story) -> Judged {
    let namespaces = Namespaces::create().unwrap_or_else(|why| panic!("{why}"));
    let settings = Settings { nodes: plan.nodes, clocks: true, disks: Some(DISK_MIB), ..settings };
    let cluster = Cluster::start_in(namespaces, settings).await;
    let stores = seed::codes(WRITERS * STORES_EACH);
    let base = seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
    cluster.reached(base).await;
    let groups = Groups::learn(&cluster, ORG, &stores[0]).await;
    let (base, ..) = cluster.equal().await;

    let writers =
        Stream::start(ORG, stores.chunks(STORES_EACH), &[Route::Client(cluster.client())]);
    let askers: Vec<Asker> =
        cluster.nodes().iter().map(|node| Asker::start(&cluster, node.id, ORG, &stores)).collect();
    let (mut dice, mut judged, began) = (Dice::new(plan.seed), Judged::default(), Instant::now());
    while began.elapsed() < plan.lasts {
        writers.acknowledged(CHANGES_BETWEEN).await;
        let mut faults = vec![Fault::draw(&mut dice, &cluster).await];
        if dice.one_in(3) {
            let second = Fault::draw(&mut dice, &cluster).await;
            faults.extend(Some(second).filter(|second| !second.meets(&faults[0])));
        }
        let lasts =
            Duration::from_millis((LASTS_MS.0 + dice.below(LASTS_MS.1 - LASTS_MS.0)) as u64);
        story.phase(&format!("{faults:?} for {lasts:?}"));
        faults.iter().for_each(|fault| fault.begin(&cluster));
        // Here the test really waits for a time: the fault has to last.
        tokio::time::sleep(lasts).await;
        for fault in &faults {
            fault.end(&cluster).await;
        }
        let healed = Instant::now();
        writers.acknowledged(WRITERS).await;
        let took = healed.elapsed();
        assert!(
            took <= PROGRESS_WITHIN,
            "changes went on {took:?} after {faults:?}, promised are {PROGRESS_WITHIN:?}"
        );
        judged.slowest = judged.slowest.max(took);
        judged.faults += faults.len();
    }

    story.phase("all is well: judge");
    let log = writers.end().await;
    let mut answers = Vec::new();
    for asker in askers {
        answers.extend(asker.end().await);
    }
    cluster.fresh().await;
    cluster.equal().await;
    log.assert_revisions_unique();
    log.every_store_is_as_last_acknowledged(&cluster).await;
    log.every_write_is_in_the_audit(&cluster.node(1).caller, base).await;
    let history = History::of(&log, &groups, &stores);
    answers.iter().for_each(|answer| history.judge(answer));
    let checks = answers.iter().map(|answer| answer.permits.len() as u64).sum();
    Judged { changes: log.len(), unknown: log.unknown(), checks, ..judged }
}
