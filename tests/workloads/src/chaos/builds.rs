//! Which build each node runs, and the way of a cluster from version 1 to the newest.

use std::path::PathBuf;

use bailiwick_testkit::random::SeededRng;
use bailiwick_tests::harness::Cluster;

/// Whether today's nodes honour `BAILIWICK_PLANT`. They are built with the same profile as this.
pub const CAN_PLANT: bool = cfg!(debug_assertions);

/// The progress of the upgrade.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// The cluster is at version 1, and a node may run either build.
    Version1,
    /// All nodes run the new build, and `cluster upgrade` has not succeeded yet.
    Upgrading,
    /// The cluster is at the newest version.
    Version2,
}

/// Chooses the build for each restart.
pub struct Builds {
    pub phase: Phase,
    old: Option<PathBuf>,
    new: PathBuf,
    /// Separate from the faults' generator, because the number of restarts depends on timing.
    rng: SeededRng,
}

impl Builds {
    pub fn new(phase: Phase, old: Option<PathBuf>, new: PathBuf, seed: u64) -> Self {
        Self { phase, old, new, rng: SeededRng::new(!seed) }
    }

    /// Whether any node runs the old build.
    pub fn has_old_nodes(&self, cluster: &Cluster) -> bool {
        cluster.nodes().iter().any(|node| node.process.program() != self.new)
    }

    /// Starts a node that is down on a random build, and returns a description for the summary.
    pub async fn restart(&mut self, cluster: &Cluster, id: u64) -> &'static str {
        let heads = self.rng.one_in(2);
        let (program, plant, description) = match (self.phase, &self.old) {
            (Phase::Version1, Some(old)) if heads => (old, None, "restart on the old build"),
            // At version 1 every node plans, so different rules would make the nodes diverge.
            (Phase::Version2, _) if heads && CAN_PLANT => {
                (&self.new, Some("stricter-rule"), "restart with a stricter rule")
            }
            _ => (&self.new, None, "restart on the current build"),
        };
        let process = &cluster.node(id).process;
        process.set_program(program);
        process.set_env("BAILIWICK_PLANT", plant);
        cluster.start_node(id).await;
        description
    }

    /// Replaces the remaining old nodes one by one, so that the version can be raised.
    pub async fn roll_forward(&mut self, cluster: &Cluster) {
        self.phase = Phase::Upgrading;
        for node in cluster.nodes() {
            if node.process.program() != self.new {
                cluster.fresh().await;
                cluster.stop(node.id);
                self.restart(cluster, node.id).await;
            }
        }
        cluster.fresh().await;
    }
}
