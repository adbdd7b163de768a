//! Whether the hashes that the nodes report agree.

use std::collections::BTreeMap;
use std::fmt;

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{ClusterStatus, NodeStatus};

/// The result of comparing the reachable nodes. Only those at the same revision are comparable.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum HashComparison {
    /// These nodes are all at this revision, and have the same hashes.
    Agree(Revision, Vec<u64>),
    /// At this revision, each group of nodes has other hashes.
    Differ(Revision, Vec<Vec<u64>>),
    /// No two nodes differ, but they are at different revisions.
    Unsettled,
    /// Only one node has answered.
    Alone,
}

impl HashComparison {
    pub(super) fn of(status: &ClusterStatus) -> Self {
        let mut revisions: BTreeMap<Revision, BTreeMap<_, Vec<u64>>> = BTreeMap::new();
        for node in status.nodes.iter().filter(|node| node.error.is_none()) {
            let NodeStatus { id, revision, history_hash, content_hash, .. } = node;
            let groups = revisions.entry(*revision).or_default();
            groups.entry((history_hash, content_hash)).or_default().push(*id);
        }

        if let Some((revision, groups)) = revisions.iter().find(|(_, groups)| groups.len() > 1) {
            let mut groups = Vec::from_iter(groups.values().cloned());
            groups.sort();
            return Self::Differ(*revision, groups);
        }
        if revisions.len() > 1 {
            return Self::Unsettled;
        }

        let Some((revision, groups)) = revisions.pop_first() else { return Self::Alone };
        let nodes = Vec::from_iter(groups.into_values().flatten());
        if nodes.len() > 1 { Self::Agree(revision, nodes) } else { Self::Alone }
    }

    /// Whether the hashes agree, if that is known.
    pub(super) fn agrees(&self) -> Option<bool> {
        match self {
            Self::Agree(..) => Some(true),
            Self::Differ(..) => Some(false),
            Self::Unsettled | Self::Alone => None,
        }
    }
}

impl fmt::Display for HashComparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Agree(revision, nodes) => {
                write!(f, "hashes agree on {} at revision {revision}", name(nodes))
            }
            Self::Differ(revision, groups) => {
                let groups = Vec::from_iter(groups.iter().map(|nodes| name(nodes)));
                write!(
                    f,
                    "hashes DIFFER at revision {revision} between {}: a node's state is wrong. \
                     Start all nodes, and replace the one that differs from the majority unless it \
                     repairs itself",
                    groups.join(" and ")
                )
            }
            Self::Unsettled => f.write_str(
                "hashes not compared: the nodes are at different revisions; repeat the command",
            ),
            Self::Alone => f.write_str("hashes not compared: only one node has answered"),
        }
    }
}

fn name(nodes: &[u64]) -> String {
    let ids = Vec::from_iter(nodes.iter().map(u64::to_string)).join(", ");
    if nodes.len() == 1 { format!("node {ids}") } else { format!("nodes {ids}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares nodes 1, 2 and so on, each given by its revision, history and content.
    fn compare(nodes: &[(u64, &str, &str)]) -> HashComparison {
        let nodes = nodes.iter().zip(1..).map(|(&(revision, history, content), id)| NodeStatus {
            id,
            revision: Revision(revision),
            history_hash: history.to_owned(),
            content_hash: Some(content.to_owned()),
            error: (revision == 0).then(|| "unreachable".to_owned()),
            ..NodeStatus::default()
        });
        HashComparison::of(&ClusterStatus { nodes: nodes.collect(), ..ClusterStatus::default() })
    }

    #[test]
    fn equal_hashes_agree_among_the_reachable_nodes() {
        let comparison = compare(&[(7, "h", "c"), (0, "", ""), (7, "h", "c")]);
        assert_eq!(comparison.to_string(), "hashes agree on nodes 1, 3 at revision 7");
        assert_eq!(comparison.agrees(), Some(true));
    }

    #[test]
    fn another_history_or_content_differs_even_while_a_node_lags() {
        for odd in [(7, "x", "c"), (7, "h", "x")] {
            let comparison = compare(&[(7, "h", "c"), odd, (7, "h", "c"), (6, "g", "b")]);
            assert!(comparison.to_string().contains("between nodes 1, 3 and node 2"));
            assert_eq!(comparison.agrees(), Some(false));
        }
    }

    #[test]
    fn different_revisions_and_a_single_node_prove_nothing() {
        assert_eq!(compare(&[(7, "h", "c"), (8, "i", "d")]), HashComparison::Unsettled);
        assert_eq!(compare(&[(7, "h", "c"), (0, "", "")]), HashComparison::Alone);
    }
}
