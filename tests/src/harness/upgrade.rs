//! Observes the cluster version.

use bailiwick_policy::version::ClusterVersion;

use super::cluster::Cluster;
use super::wait::{BOUND, until};

/// The command text of the audit entry of the raise to version 5.
pub const UPGRADE_EVENT: &str = "cluster upgrade to version 5";

/// Waits until every node reports this cluster version.
pub async fn all_at(cluster: &Cluster, version: ClusterVersion) {
    let client = cluster.client();
    until(&format!("all nodes at version {version}"), BOUND, async || {
        let report = client.version_report().await.map_err(|error| error.to_string())?;
        let is_reached = report.nodes.len() == cluster.nodes().len()
            && report.nodes.iter().all(|node| node.cluster_version == Some(version));
        if is_reached { Ok(()) } else { Err(format!("{report:?}")) }
    })
    .await;
}
