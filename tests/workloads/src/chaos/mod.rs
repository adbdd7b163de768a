//! Runs a cluster under load while clocks, disks, networks and power fail, and then checks every
//! answer that it gave.
//!
//! `faults` draws faults from a seed. `judge` compares every answer with what the audit says was
//! true at its revision. `round` injects and repairs them. `builds` chooses the build of each
//! restarted node, and `planted` sends the writes on which those builds disagree. `summary` has the
//! figures.

mod builds;
pub mod command;
mod faults;
mod judge;
mod planted;
mod round;
mod summary;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_testkit::random::SeededRng;
use bailiwick_tests::harness::upgrade::{self, UPGRADE_EVENT};
use bailiwick_tests::harness::{
    Cluster, Disk, Namespaces, Progress, Route, Settings, Stream, seed,
};

use builds::{Builds, CAN_PLANT};
use judge::{Asker, Groups, History};
use planted::PlantedWriter;
use round::Rounds;
pub use summary::Judged;

const ORG: &str = "acme";
/// The number of writers. Each has its own stores.
const WRITERS: usize = 4;
const STORES_EACH: usize = 10;
/// The size of each node's disk, in MiB.
const DISK_MIB: u64 = 1_024;
/// The number of changes between two faults, so that the next fault has something to lose.
const CHANGES_BETWEEN: usize = 20;
/// The cluster versions at which the preceding release may form the cluster.
const OLD_VERSIONS: [u32; 3] = [1, 4, 5];

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct Plan {
    /// How long faults go on.
    pub lasts: Duration,
    /// The same seed draws the same faults; when they hit is up to the machine.
    pub seed: u64,
    /// Nodes of the cluster.
    pub nodes: u64,
    /// The node binary of the preceding release. The cluster starts on it.
    pub old: Option<PathBuf>,
}

/// Returns why this machine can't do such a run, or `None` if it can.
pub fn unsupported() -> Option<String> {
    Disk::unsupported().or_else(|| Namespaces::create().err())
}

/// Runs the faults and checks the answers.
///
/// # Panics
/// At the first thing that isn't as promised.
pub async fn run(plan: Plan, settings: Settings, progress: &Progress) -> Judged {
    let namespaces = Namespaces::create().unwrap_or_else(|why| panic!("{why}"));
    let mut rng = SeededRng::new(plan.seed);
    let initial_version = plan.old.as_ref().map(|_| OLD_VERSIONS[rng.below(OLD_VERSIONS.len())]);
    let builds = Builds::new(plan.old.clone(), settings.node_program.clone(), plan.seed);
    let settings = Settings {
        node_program: plan.old.clone().unwrap_or_else(|| settings.node_program.clone()),
        nodes: plan.nodes,
        clocks: true,
        disks: Some(DISK_MIB),
        slow_syncs: true,
        initial_version,
        ..settings
    };
    let cluster = Cluster::start_in(namespaces, settings).await;
    // The first store belongs to the writer whose changes have the reason `planted`.
    let stores = seed::codes(1 + WRITERS * STORES_EACH);
    let base = seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
    cluster.reached(base).await;
    let groups = Groups::learn(&cluster, ORG, &stores[0]).await;
    let (base, ..) = cluster.equal().await;

    let writers =
        Stream::start(ORG, stores[1..].chunks(STORES_EACH), &[Route::Client(cluster.client())]);
    let planted = CAN_PLANT.then(|| PlantedWriter::start(cluster.client(), ORG, stores[0].clone()));
    let askers: Vec<Asker> =
        cluster.nodes().iter().map(|node| Asker::start(&cluster, node.id, ORG, &stores)).collect();
    let judged = Judged::default();
    let mut rounds = Rounds { cluster: &cluster, writers: &writers, progress, rng, builds, judged };
    let began = Instant::now();
    while began.elapsed() < plan.lasts {
        writers.acknowledged(CHANGES_BETWEEN).await;
        rounds.run_one().await;
    }

    let Rounds { mut builds, mut judged, .. } = rounds;
    if builds.has_old_nodes(&cluster) {
        progress.phase("all nodes change to the current build");
        builds.roll_forward(&cluster).await;
        writers.acknowledged(CHANGES_BETWEEN).await;
    }
    let version = initial_version.map_or(VersionRange::SUPPORTED.max, |_| ClusterVersion::V5);
    upgrade::all_at(&cluster, version).await;

    progress.phase("all is well: judge");
    if let Some(planted) = planted {
        let (accepted, rejected) = planted.end().await;
        judged.count("planted write accepted", accepted.len());
        judged.count("planted write rejected by the stricter rule", rejected);
        accepted.into_iter().for_each(|written| writers.note(written));
    }
    let log = writers.end().await;
    let mut answers = Vec::new();
    for asker in askers {
        answers.extend(asker.end().await);
    }
    cluster.fresh().await;
    let (head, ..) = cluster.equal().await;
    log.assert_revisions_unique();
    log.every_store_is_as_last_acknowledged(&cluster).await;
    log.every_write_is_in_the_audit(&cluster.node(1).caller, base).await;
    let events = log.cluster_events(&cluster.node(1).caller, base, head).await;
    let was_raised = initial_version.is_some_and(|version| version < ClusterVersion::V5.0);
    assert_eq!(events, vec![UPGRADE_EVENT; usize::from(was_raised)]);
    let history = History::from_log(&log, &groups, &stores);
    answers.iter().for_each(|answer| history.judge(answer));
    let checks = answers.iter().map(|answer| answer.permits.len() as u64).sum();
    Judged { changes: log.len(), unknown: log.unknown(), checks, ..judged }
}
