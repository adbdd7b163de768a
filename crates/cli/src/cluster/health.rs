//! What is wrong with a cluster and what to do about it, in the words that `cluster status` and the
//! console share.

use std::collections::BTreeSet;

use bailiwick_rpc::api::{ClusterStatus, NodeStatus};
use bailiwick_rpc::call::FailedNode;
use indicatif::HumanCount;
use itertools::Itertools;

/// Number of entries behind the others from which a node counts as lagging.
pub const LAG_MANY: u64 = 1_000;

/// Parts of alarms. A node reports its alarms without their kinds.
const VOTERS_UNREACHABLE: &str = " unreachable (";
const STATE_STALE: &str = "older than the staleness bound";
const SERVING_STALE: &str = "checks get stale answers";

/// One thing that is wrong.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fault {
    /// Whether it is more than a warning.
    pub is_serious: bool,
    pub text: String,
}

/// Entries that a node has yet to apply, of those that any node knows to be committed.
pub fn lag(status: &ClusterStatus, node: &NodeStatus) -> u64 {
    status.nodes.iter().map(|node| node.committed).max().unwrap_or(0).saturating_sub(node.applied)
}

/// How many more voters may fail. `None` if too few respond already.
pub fn spare_voters(status: &ClusterStatus) -> Option<usize> {
    let voters = status.nodes.iter().filter(|node| node.role == "voter");
    match voters.clone().count() {
        0 => Some(0),
        all => voters.filter(|node| node.error.is_none()).count().checked_sub(all / 2 + 1),
    }
}

pub fn has_quorum(status: &ClusterStatus) -> bool {
    spare_voters(status).is_some()
}

/// What a lost quorum means, if it is lost.
pub fn lost_quorum(status: &ClusterStatus) -> Option<&'static str> {
    let mut alarms = status.nodes.iter().flat_map(|node| &node.alarms);
    if has_quorum(status) {
        None
    } else if alarms.any(|alarm| alarm.contains(SERVING_STALE)) {
        Some("no quorum: changes fail, checks are stale")
    } else {
        Some("no quorum: checks and changes fail")
    }
}

/// The condition of a node that has not reported its status.
pub fn failure(node: &NodeStatus) -> &'static str {
    if node.is_foreign() { "in another cluster" } else { "unreachable" }
}

/// What is wrong, with the worst consequence first, and each cause once.
pub fn faults(status: &ClusterStatus) -> Vec<Fault> {
    let unreachable = status.nodes.iter().filter_map(|node| {
        Some(format!("node {} is {}: {}", node.id, failure(node), node.error.as_ref()?))
    });
    let serious = lost_quorum(status).map(str::to_owned).into_iter().chain(unreachable);
    let serious = serious.chain(alarms(status)).map(|text| Fault { is_serious: true, text });

    let warnings = lagging(status).chain(mixed_versions(status));
    serious.chain(warnings.map(|text| Fault { is_serious: false, text })).collect()
}

/// The alarms with the nodes that raise them, except those that only follow from another fault.
pub fn alarms(status: &ClusterStatus) -> Vec<String> {
    let has_unreachable = status.nodes.iter().any(|node| node.error.is_some());
    let is_consequence = |alarm: &str| {
        (has_unreachable && alarm.contains(VOTERS_UNREACHABLE))
            || (!has_quorum(status) && alarm.contains(STATE_STALE))
    };

    let all = status.nodes.iter().flat_map(|node| &node.alarms).unique();
    let described = all.filter(|alarm| !is_consequence(alarm)).map(|alarm| {
        let raising = status.nodes.iter().filter(|node| node.alarms.contains(alarm));
        format!("{}: {alarm}", name_nodes(&Vec::from_iter(raising.map(|node| node.id))))
    });
    described.collect()
}

/// What the other nodes get when they try to reach a node.
pub fn sightings(failed: &FailedNode) -> Vec<String> {
    let describe = |error: &String| {
        let observers = failed.errors.iter().filter(|(_, own)| *own == error).map(|(id, _)| *id);
        format!("from {}: {error}", name_nodes(&Vec::from_iter(observers)))
    };
    failed.errors.values().unique().map(describe).collect()
}

/// How to get an unreachable node back.
pub fn repair(
    status: &ClusterStatus,
    node: &NodeStatus,
    failed: Option<&FailedNode>,
) -> Vec<String> {
    let member = failed.and_then(|it| it.name.clone()).unwrap_or_else(|| node.id.to_string());
    let replace = format!("`bailiwick cluster replace {member}`");
    let when = if has_quorum(status) { "" } else { ", once there is a quorum" };

    if node.is_foreign() {
        return vec![
            "another cluster runs at its address: stop that node, and move its data aside"
                .to_owned(),
            format!("list all members in its `initial_members`, then run {replace}{when}"),
        ];
    }
    if failed.is_some_and(|it| it.is_lost) {
        return vec![format!("it runs without its data: run {replace}{when}")];
    }
    if node.role == "learner" && failed.is_some_and(|it| it.last_contact.is_none()) {
        return vec![
            "it was added, but has not joined: start it with an empty data directory".to_owned(),
            format!("if it replaces a node, finish with {replace}"),
        ];
    }
    vec![
        "data intact: check the network, or run `sudo systemctl start bailiwick`".to_owned(),
        format!("data lost: run {replace}{when}"),
    ]
}

/// How to get a lost quorum back, or nothing if there is one.
pub fn quorum_repair(status: &ClusterStatus) -> Vec<String> {
    if has_quorum(status) {
        return Vec::new();
    }

    vec![
        "start the nodes whose data is intact, or set `serve_stale_ms` for checks".to_owned(),
        "if a majority is permanently lost, stop a surviving node and run:".to_owned(),
        "  bailiwick-node force-new-cluster --config FILE".to_owned(),
    ]
}

/// Such as `node 2` or `nodes 1, 3`.
fn name_nodes(ids: &[u64]) -> String {
    format!("{} {}", if ids.len() == 1 { "node" } else { "nodes" }, ids.iter().join(", "))
}

fn lagging(status: &ClusterStatus) -> impl Iterator<Item = String> {
    status.nodes.iter().filter(|node| node.error.is_none()).filter_map(|node| {
        let lag = lag(status, node);
        (lag > LAG_MANY).then(|| format!("node {} lags by {} entries", node.id, HumanCount(lag)))
    })
}

fn mixed_versions(status: &ClusterStatus) -> Option<String> {
    let versions = status.nodes.iter().map(|node| node.version.as_str());
    let versions = BTreeSet::from_iter(versions.filter(|version| !version.is_empty()));
    (versions.len() > 1).then(|| format!("mixed versions: {}", versions.iter().join(", ")))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const STALE: &str = "the state is older than the staleness bound: checks return indeterminate";
    const AT_RISK: &str = "quorum at risk: 1 of 3 voters unreachable (3); one more failure";

    /// Three voters, each with its alarms, or `None` if it is unreachable.
    fn cluster(nodes: [Option<&[&str]>; 3]) -> ClusterStatus {
        let nodes = (1..).zip(nodes).map(|(id, alarms)| NodeStatus {
            id,
            role: "voter".to_owned(),
            error: alarms.is_none().then(|| "refused".to_owned()),
            alarms: alarms.unwrap_or_default().iter().map(ToString::to_string).collect(),
            ..NodeStatus::default()
        });
        ClusterStatus { nodes: nodes.collect(), ..ClusterStatus::default() }
    }

    fn texts(nodes: [Option<&[&str]>; 3]) -> Vec<String> {
        faults(&cluster(nodes)).into_iter().map(|fault| fault.text).collect()
    }

    #[test]
    fn one_cause_is_one_fault_about_the_node_that_has_it() {
        assert_eq!(texts([Some(&[]), Some(&[AT_RISK]), None]), ["node 3 is unreachable: refused"]);
        assert_eq!(
            texts([Some(&["a"]), Some(&["a"]), Some(&["b"])]),
            ["nodes 1, 2: a", "node 3: b"]
        );
    }

    #[test]
    fn a_link_that_only_the_leader_has_lost_is_reported() {
        let faults = texts([Some(&[]), Some(&[AT_RISK]), Some(&[STALE])]);
        assert_eq!(faults, [format!("node 2: {AT_RISK}"), format!("node 3: {STALE}")]);
    }

    #[test]
    fn a_lost_quorum_comes_first_with_its_consequence() {
        let faults = texts([Some(&[STALE]), None, None]);
        assert_eq!((faults[0].as_str(), faults.len()), ("no quorum: checks and changes fail", 3));

        let serving = STALE.replace("checks return indeterminate", SERVING_STALE);
        assert!(texts([Some(&[&serving]), None, None])[0].ends_with("checks are stale"));
    }

    #[test]
    fn a_node_without_its_data_or_that_never_ran_is_not_told_to_restart() {
        let status = cluster([Some(&[]), Some(&[]), None]);
        let advice = |role: &str, is_lost| {
            let node = NodeStatus { role: role.to_owned(), ..status.nodes[2].clone() };
            let failed = FailedNode::new(3, Some("n3".to_owned()), None, is_lost, BTreeMap::new());
            repair(&status, &node, Some(&failed)).join("\n")
        };

        assert_eq!(
            advice("voter", true),
            "it runs without its data: run `bailiwick cluster replace n3`"
        );
        assert!(advice("learner", false).contains("start it with an empty data directory"));
        assert!(advice("voter", false).contains("data intact"));
    }
}
