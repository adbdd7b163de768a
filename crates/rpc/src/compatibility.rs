//! Decides from their prefaces whether two nodes can work together. Both ends of a connection apply
//! the same rule, so its messages name the nodes by ID.

use bailiwick_model::version::{ClusterVersion, VersionRange, WRITABLE_MIN};
use serde::{Deserialize, Serialize};

use crate::preface::{Refusal, RefusalCode};

/// What a node states about cluster versions in its preface.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PeerVersions {
    /// The versions that its build supports.
    pub supports: VersionRange,
    /// The version of its state, if it has a state.
    pub current: Option<ClusterVersion>,
}

impl PeerVersions {
    /// The versions of this build.
    pub fn of_state(current: Option<ClusterVersion>) -> Self {
        Self { supports: VersionRange::SUPPORTED, current }
    }

    /// Checks that the node `local`, which states `self`, can work with the node `remote`, which
    /// states `versions`. Returns the range that the remote node supports.
    pub fn check(
        self,
        (local, remote): (u64, u64),
        versions: Option<Self>,
    ) -> Result<VersionRange, Refusal> {
        // A leader raises an older cluster without asking its members.
        let Some(theirs) = versions.filter(|theirs| theirs.supports.max >= WRITABLE_MIN) else {
            return Err(too_old(remote));
        };

        // Versions never fall, so the node with the lower one is lagging.
        if let Some(cluster) = self.current.max(theirs.current) {
            ensure_supported(remote, theirs.supports, cluster)?;
            ensure_supported(local, self.supports, cluster)?;
        }
        Ok(theirs.supports)
    }
}

fn too_old(node: u64) -> Refusal {
    let message = format!(
        "node {node} does not support cluster version {WRITABLE_MIN}: upgrade that node to 0.1.4 \
         (9dcfe096) first, or stop all nodes cleanly and start them all on the new build"
    );
    Refusal::new(RefusalCode::VERSION, message)
}

fn ensure_supported(
    node: u64,
    supports: VersionRange,
    cluster: ClusterVersion,
) -> Result<(), Refusal> {
    if supports.contains(cluster) {
        return Ok(());
    }
    let message = format!(
        "the cluster is at version {cluster}, but node {node} supports only {supports}: install a \
         build on node {node} whose `bailiwick-node --version` includes cluster version {cluster}"
    );
    Err(Refusal::new(RefusalCode::VERSION, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(min: u32, max: u32, current: Option<u32>) -> PeerVersions {
        let supports = VersionRange { min: ClusterVersion(min), max: ClusterVersion(max) };
        PeerVersions { supports, current: current.map(ClusterVersion) }
    }

    /// Checks node 1 against node 2, and asserts that node 2 comes to the same result.
    fn check(first: PeerVersions, second: PeerVersions) -> Result<(), Refusal> {
        let result = first.check((1, 2), Some(second)).map(drop);
        assert_eq!(second.check((2, 1), Some(first)).map(drop), result);
        result
    }

    #[test]
    fn a_node_without_version_5_is_refused_whatever_the_cluster_version() {
        for current in [None, Some(1), Some(4), Some(5)] {
            for older in [None, Some(node(1, 4, None)), Some(node(1, 4, Some(1)))] {
                let refusal = node(1, 5, current).check((1, 3), older).unwrap_err();
                assert!(refusal.code.is_incompatibility());
                assert!(refusal.message.starts_with("node 3 "), "{refusal}");
                assert!(refusal.message.contains("0.1.4 (9dcfe096) first"), "{refusal}");
            }
        }
    }

    #[test]
    fn empty_and_lagging_nodes_join_any_version_that_they_support() {
        for cluster in 1..=5 {
            for current in [None, Some(1), Some(cluster)] {
                assert_eq!(check(node(1, 6, Some(cluster)), node(1, 5, current)), Ok(()));
            }
        }
        assert_eq!(check(node(1, 5, None), node(1, 6, None)), Ok(()));
    }

    #[test]
    fn both_ends_name_the_node_that_lacks_the_cluster_version() {
        for (cluster, other) in
            [(6, node(1, 5, Some(5))), (6, node(1, 5, None)), (5, node(6, 7, None))]
        {
            let refusal = check(node(1, 6, Some(cluster)), other).unwrap_err();
            assert_eq!(refusal.code, RefusalCode::VERSION);
            assert!(refusal.message.contains("install a build on node 2"), "{refusal}");
        }
    }
}
