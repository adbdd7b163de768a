//! Measures recovery: all nodes are killed at once under load and started again. It ends with the
//! next acknowledged change.

use std::time::{Duration, Instant};

use serde::Serialize;

use super::load::{self, Load};
use bailiwick_tests::harness::stream::write;
use bailiwick_tests::harness::{CallFailed, Cluster, Route};

/// The load before the nodes are killed: more changes than a node keeps in memory only.
const CLIENTS: usize = 64;
const LOADED: Duration = Duration::from_secs(3);
/// How often the nodes are killed.
const ROUNDS: usize = 5;

/// The duration of each recovery in milliseconds, in ascending order.
#[derive(Clone, Debug, Serialize)]
pub struct Recovery(Vec<u128>);

impl Recovery {
    /// The result as a line for people.
    pub fn line(&self) -> String {
        let at = |place: usize| self.0.get(place).copied().unwrap_or_default();
        format!(
            "all nodes killed at once, to the next change: median {} ms, longest {} ms of {}",
            at(self.0.len() / 2),
            at(self.0.len() - 1),
            self.0.len()
        )
    }
}

/// Kills all nodes several times. After each start they replay from the log what they had only in
/// memory.
pub async fn run(
    cluster: &Cluster,
    org: &'static str,
    stores: usize,
) -> Result<Recovery, CallFailed> {
    let mut took = Vec::new();
    for group in [Some("POS"), None].into_iter().cycle().take(ROUNDS) {
        load::run(
            cluster,
            cluster.leader().await,
            org,
            Load { clients: CLIENTS, stores, time: LOADED },
        )
        .await?;
        cluster.nodes().iter().for_each(|node| node.process.kill());
        let began = Instant::now();
        for node in cluster.nodes() {
            cluster.start_node(node.id).await;
        }
        write(&Route::Client(cluster.client()), org, "s1", group).await;
        took.push(began.elapsed().as_millis());
    }
    took.sort_unstable();
    Ok(Recovery(took))
}
