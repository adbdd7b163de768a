//! Decides from their prefaces whether two nodes can work together. Both ends of a connection apply
//! the same rule, so its messages name the nodes by ID.

use bailiwick_model::version::{ClusterVersion, RULES, VersionRange};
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

    /// The rules version to state. Release 4a0de200 compares only this number, so stating 0 makes
    /// it refuse a cluster that it does not support.
    pub fn rules(self) -> u32 {
        let is_shared = |version| VersionRange::UNVERSIONED.contains(version);
        if self.current.is_none_or(is_shared) { RULES } else { 0 }
    }

    /// Checks that the node `local`, which states `self`, can work with the node `remote`, which
    /// states `rules` and `versions`. Returns the range that the remote node supports.
    pub fn check(
        self,
        (local, remote): (u64, u64),
        rules: u32,
        versions: Option<Self>,
    ) -> Result<VersionRange, Refusal> {
        let theirs = match versions {
            Some(versions) => versions,
            None if rules == RULES => Self { supports: VersionRange::UNVERSIONED, current: None },
            None => return Err(other_rules(remote, rules)),
        };

        // Versions never fall, so the node with the lower one is lagging.
        if let Some(cluster) = self.current.max(theirs.current) {
            ensure_supported(remote, theirs.supports, cluster)?;
            ensure_supported(local, self.supports, cluster)?;
        }
        Ok(theirs.supports)
    }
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

fn other_rules(node: u64, rules: u32) -> Refusal {
    let message = format!(
        "node {node} runs a build that is older than 4a0de200 (rules version {rules}): install the \
         build of the other nodes on it. To upgrade a cluster from a176cde, stop all nodes \
         cleanly, then start them all with the new build"
    );
    Refusal::new(RefusalCode::RULES, message)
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
        let result = first.check((1, 2), 99, Some(second)).map(drop);
        assert_eq!(second.check((2, 1), 0, Some(first)).map(drop), result);
        result
    }

    #[test]
    fn a_node_without_a_range_is_accepted_only_at_version_1() {
        for current in [None, Some(1)] {
            let local = node(1, 2, current);
            assert_eq!(local.rules(), RULES);
            assert_eq!(local.check((1, 3), RULES, None), Ok(VersionRange::UNVERSIONED));
        }
        let local = node(1, 2, Some(2));
        assert_ne!(local.rules(), RULES);
        let refusal = local.check((1, 3), RULES, None).unwrap_err();
        assert_eq!(refusal.code, RefusalCode::VERSION);
        assert!(refusal.message.contains("install a build on node 3"), "{refusal}");
        assert!(!refusal.message.contains("stop all"), "{refusal}");
    }

    #[test]
    fn empty_and_lagging_nodes_join_any_version_that_they_support() {
        for current in [None, Some(1), Some(2)] {
            assert_eq!(check(node(1, 3, Some(2)), node(1, 2, current)), Ok(()));
        }
        assert_eq!(check(node(1, 2, None), node(1, 3, None)), Ok(()));
    }

    #[test]
    fn both_ends_name_the_node_that_lacks_the_cluster_version() {
        for (cluster, other) in
            [(3, node(1, 2, Some(2))), (3, node(1, 2, None)), (1, node(2, 3, None))]
        {
            let refusal = check(node(1, 3, Some(cluster)), other).unwrap_err();
            assert_eq!(refusal.code, RefusalCode::VERSION);
            assert!(refusal.message.contains("install a build on node 2"), "{refusal}");
        }
    }

    #[test]
    fn a_node_of_the_first_release_is_always_refused() {
        for (rules, current) in [(0, None), (0, Some(1)), (1, Some(2))] {
            let refusal = node(1, 2, current).check((1, 3), rules, None).unwrap_err();
            assert_eq!(refusal.code, RefusalCode::RULES);
            assert!(refusal.message.contains("stop all nodes cleanly"), "{refusal}");
        }
    }
}
