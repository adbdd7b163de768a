//! Which build each node runs.

use std::path::PathBuf;

use bailiwick_testkit::random::SeededRng;
use bailiwick_tests::harness::Cluster;

/// Whether today's nodes honour `BAILIWICK_PLANT`. They are built with the same profile as this.
pub const CAN_PLANT: bool = cfg!(debug_assertions);

/// Chooses the build for each restart.
pub struct Builds {
    old: Option<PathBuf>,
    new: PathBuf,
    /// Separate from the faults' generator, because the number of restarts depends on timing.
    rng: SeededRng,
}

impl Builds {
    pub fn new(old: Option<PathBuf>, new: PathBuf, seed: u64) -> Self {
        Self { old, new, rng: SeededRng::new(!seed) }
    }

    /// Whether any node runs the old build.
    pub fn has_old_nodes(&self, cluster: &Cluster) -> bool {
        cluster.nodes().iter().any(|node| node.process.program() != self.new)
    }

    /// Starts a node that is down on a random build, and returns a description for the summary.
    pub async fn restart(&mut self, cluster: &Cluster, id: u64) -> &'static str {
        let is_old = self.rng.one_in(2);
        let is_stricter = self.rng.one_in(2) && CAN_PLANT;
        let (program, plant, description) = match &self.old {
            Some(old) if is_old => (old, None, "restart on the old build"),
            _ if is_stricter => (&self.new, Some("stricter-rule"), "restart with a stricter rule"),
            _ => (&self.new, None, "restart on the current build"),
        };

        let process = &cluster.node(id).process;
        process.set_program(program);
        process.set_env("BAILIWICK_PLANT", plant);
        cluster.start_node(id).await;
        description
    }

    /// Replaces the remaining old nodes one by one.
    pub async fn roll_forward(&mut self, cluster: &Cluster) {
        self.old = None;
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
