//! The health of the nodes as the client has observed it. It is published whenever it changes.

use crate::failover::{Failover, Health};

/// The health of the cluster, as observed at the time `changed`.
#[derive(Clone, PartialEq, Debug)]
pub struct ClusterHealth {
    /// Each node, in the order of the configuration.
    pub nodes: Vec<NodeHealth>,
    /// The index in `nodes` of the node that reads go to, or `None` while no node answers.
    pub reading_from: Option<usize>,
    /// The ID of the last reported leader.
    pub leader: Option<u64>,
    /// Whether a call in progress has failed on one node, and no other is known to respond. A call
    /// that is waiting for a node's reply does not count, even if it failed earlier.
    pub failing_over: bool,
    /// When the client last observed this state.
    pub changed: std::time::Instant,
}

impl ClusterHealth {
    /// Returns whether any node responds.
    pub fn is_connected(&self) -> bool {
        self.reading_from.is_some()
    }
}

/// The health of one node.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeHealth {
    /// The address of the node's client listener.
    pub addr: String,
    /// The node ID, once the node has reported it.
    pub id: Option<u64>,
    /// Whether the node responds, or `None` if it has not been tried.
    pub up: Option<bool>,
    /// The smoothed round-trip time, in microseconds.
    pub round_trip_us: Option<u64>,
    /// The number of failures since the node last responded.
    pub failures: u32,
    /// The node's last error.
    pub trouble: Option<String>,
}

/// Takes a snapshot of the cluster's health. `addrs` and `last_errors` have one item per node, in
/// the order of the configuration.
pub(crate) fn picture(
    failover: &Failover,
    addrs: &[String],
    last_errors: &[Option<String>],
    failing_over: bool,
) -> ClusterHealth {
    let nodes: Vec<NodeHealth> = failover
        .nodes()
        .iter()
        .enumerate()
        .map(|(index, node)| NodeHealth {
            addr: addrs.get(index).cloned().unwrap_or_default(),
            id: node.id,
            up: match node.health {
                Health::Unknown => None,
                Health::Up => Some(true),
                Health::Down { .. } => Some(false),
            },
            round_trip_us: node.round_trip_us,
            failures: node.failures,
            trouble: last_errors.get(index).cloned().flatten(),
        })
        .collect();

    let reading_from = node_for_reads(&nodes, failover.favourite());
    let failing_over = failing_over && reading_from.is_none();

    ClusterHealth {
        reading_from,
        leader: failover.leader(),
        failing_over,
        changed: std::time::Instant::now(),
        nodes,
    }
}

/// The index of the preferred node if it is up, or else of the first node that is up.
fn node_for_reads(nodes: &[NodeHealth], preferred: usize) -> Option<usize> {
    let is_up = |node: &NodeHealth| node.up == Some(true);
    if nodes.get(preferred).is_some_and(is_up) {
        return Some(preferred);
    }
    nodes.iter().position(is_up)
}
