//! Faults of nodes and of what they run on, and how each is repaired.

use std::time::Duration;

use bailiwick_rpc::api::{MemberChange, MemberChangeRequest};

use bailiwick_testkit::random::SeededRng;
use bailiwick_tests::harness::Cluster;

/// A fault.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fault {
    /// Nodes are killed.
    Killed(Vec<u64>),
    /// Nodes and their disks lose power.
    PowerLost(Vec<u64>),
    /// A node does nothing for a while.
    Paused(u64),
    /// A node is cut off from the network.
    CutOff(u64),
    /// The first node doesn't receive what the second sends.
    Deaf(u64, u64),
    /// A clock is set wrong.
    WrongClock(u64, &'static str),
    /// A disk hangs.
    DiskHangs(u64),
    /// A disk has only this many MiB left.
    DiskFull(u64, u64),
    /// Every sync of these nodes is delayed.
    SlowDisks(Vec<u64>, Duration),
    /// A node is shut down cleanly.
    Stopped(u64),
    /// An operator transfers leadership from the first node to the second.
    Transfer(u64, u64),
}

impl Fault {
    /// Draws a fault, which often hits the leader.
    pub async fn draw(rng: &mut SeededRng, cluster: &Cluster) -> Self {
        let all: Vec<u64> = cluster.nodes().iter().map(|node| node.id).collect();
        let leader = cluster.leader().await;
        let one = if rng.one_in(3) { leader } else { rng.choose(&all).copied().unwrap_or(leader) };
        let other = all.iter().copied().find(|id| *id != one).unwrap_or(one);
        let some = |rng: &mut SeededRng| if rng.one_in(3) { all.clone() } else { vec![one] };
        match rng.below(13) {
            0 => Self::Killed(some(rng)),
            1 | 2 => Self::PowerLost(some(rng)),
            3 => Self::Paused(one),
            4 => Self::CutOff(one),
            5 => Self::Deaf(one, other),
            6 => Self::WrongClock(one, ["+2d", "-1h", "+40s"][rng.below(3)]),
            7 => Self::DiskHangs(one),
            8 | 9 => {
                let nodes = match rng.below(3) {
                    0 => vec![one],
                    1 => {
                        let majority = all.iter().copied().filter(|id| *id != one);
                        majority.take(all.len() / 2).chain([one]).collect()
                    }
                    _ => all.clone(),
                };
                Self::SlowDisks(nodes, Duration::from_millis([50, 250, 500, 500][rng.below(4)]))
            }
            10 => {
                // A node that is still starting does not handle SIGTERM yet.
                cluster.fresh_node(one).await;
                Self::Stopped(one)
            }
            11 => Self::Transfer(leader, if one == leader { other } else { one }),
            _full => Self::DiskFull(one, [0, 10, 100][rng.below(3)]),
        }
    }

    /// The name under which the summary counts the fault.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Killed(_) => "kill -9",
            Self::PowerLost(_) => "power loss",
            Self::Paused(_) => "pause",
            Self::CutOff(_) => "two-way partition",
            Self::Deaf(..) => "one-way partition",
            Self::WrongClock(..) => "wrong clock",
            Self::DiskHangs(_) => "hung disk",
            Self::DiskFull(..) => "full disk",
            Self::SlowDisks(..) => "slow disks",
            Self::Stopped(_) => "clean stop",
            Self::Transfer(..) => "leadership transfer",
        }
    }

    /// The nodes that the fault affects.
    pub fn nodes(&self) -> &[u64] {
        match self {
            Self::Killed(nodes) | Self::PowerLost(nodes) | Self::SlowDisks(nodes, _) => nodes,
            Self::Paused(node)
            | Self::CutOff(node)
            | Self::Deaf(node, _)
            | Self::WrongClock(node, _)
            | Self::DiskHangs(node)
            | Self::Stopped(node)
            | Self::Transfer(node, _)
            | Self::DiskFull(node, _) => std::slice::from_ref(node),
        }
    }

    /// Whether both faults hit the same node, so that they can't be repaired independently.
    pub fn meets(&self, other: &Self) -> bool {
        self.nodes().iter().any(|node| other.nodes().contains(node))
    }

    /// Causes the fault. Returns `false` if that failed, as a transfer of leadership may.
    pub async fn begin(&self, cluster: &Cluster) -> bool {
        let process = |node: &u64| &cluster.node(*node).process;
        match self {
            Self::Killed(nodes) => nodes.iter().for_each(|node| process(node).kill()),
            Self::PowerLost(nodes) => cluster.lose_power(nodes),
            Self::Paused(node) => process(node).pause(),
            Self::CutOff(node) => cluster.namespaces().cut(*node, true),
            Self::Deaf(node, to) => cluster.namespaces().deafen(*node, *to, true),
            Self::WrongClock(node, by) => process(node).clock().set(by),
            Self::DiskHangs(node) => cluster.disk(*node).freeze(),
            Self::DiskFull(node, but) => cluster.disk(*node).fill(*but),
            Self::SlowDisks(nodes, delay) => {
                nodes.iter().for_each(|node| process(node).slow_sync().set(*delay));
            }
            Self::Stopped(node) => cluster.stop(*node),
            Self::Transfer(from, to) => {
                let change = MemberChange::Transfer { to: Some(*to) };
                let request = MemberChangeRequest { change, dry_run: false, reason: None };
                return cluster.node(*from).caller.change_members(request).await.is_ok();
            }
        }
        true
    }

    /// Repairs the fault. Nodes that have ended because of it stay down.
    pub fn end(&self, cluster: &Cluster) {
        match self {
            Self::Killed(_) | Self::PowerLost(_) | Self::Stopped(_) | Self::Transfer(..) => {}
            Self::Paused(node) => cluster.node(*node).process.resume(),
            Self::CutOff(node) => cluster.namespaces().cut(*node, false),
            Self::Deaf(node, to) => cluster.namespaces().deafen(*node, *to, false),
            Self::WrongClock(node, _) => cluster.node(*node).process.clock().set("+0"),
            Self::DiskHangs(node) => cluster.disk(*node).thaw(),
            Self::DiskFull(node, _) => cluster.disk(*node).empty(),
            Self::SlowDisks(nodes, _) => {
                for node in nodes {
                    cluster.node(*node).process.slow_sync().set(Duration::ZERO);
                }
            }
        }
    }

    /// The number of syncs that have been delayed on the affected nodes since the start of the run.
    pub fn delayed_syncs(&self, cluster: &Cluster) -> u64 {
        self.nodes().iter().map(|node| cluster.node(*node).process.slow_sync().delayed()).sum()
    }
}
