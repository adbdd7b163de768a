//! Faults of nodes and of what they run on, and how each is repaired.

use crate::harness::Cluster;
use crate::year::dice::Dice;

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
}

impl Fault {
    /// Draws a fault, which often hits the leader.
    pub async fn draw(dice: &mut Dice, cluster: &Cluster) -> Self {
        let all: Vec<u64> = cluster.nodes().iter().map(|node| node.id).collect();
        let leader = cluster.leader().await;
        let one = if dice.one_in(3) { leader } else { dice.of(&all).copied().unwrap_or(leader) };
        let other = all.iter().copied().find(|id| *id != one).unwrap_or(one);
        let some = |dice: &mut Dice| if dice.one_in(3) { all.clone() } else { vec![one] };
        match dice.below(9) {
            0 => Self::Killed(some(dice)),
            1 | 2 => Self::PowerLost(some(dice)),
            3 => Self::Paused(one),
            4 => Self::CutOff(one),
            5 => Self::Deaf(one, other),
            6 => Self::WrongClock(one, ["+2d", "-1h", "+40s"][dice.below(3)]),
            7 => Self::DiskHangs(one),
            _full => Self::DiskFull(one, [0, 10, 100][dice.below(3)]),
        }
    }

    fn nodes(&self) -> &[u64] {
        match self {
            Self::Killed(nodes) | Self::PowerLost(nodes) => nodes,
            Self::Paused(node)
            | Self::CutOff(node)
            | Self::Deaf(node, _)
            | Self::WrongClock(node, _)
            | Self::DiskHangs(node)
            | Self::DiskFull(node, _) => std::slice::from_ref(node),
        }
    }

    /// Whether both faults hit the same node, so that they can't be repaired independently.
    pub fn meets(&self, other: &Self) -> bool {
        self.nodes().iter().any(|node| other.nodes().contains(node))
    }

    /// Causes the fault.
    pub fn begin(&self, cluster: &Cluster) {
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
        }
    }

    /// Repairs the fault. A node may have ended because of it, and is then started again.
    pub async fn end(&self, cluster: &Cluster) {
        match self {
            Self::Killed(_) | Self::PowerLost(_) => {}
            Self::Paused(node) => cluster.node(*node).process.resume(),
            Self::CutOff(node) => cluster.namespaces().cut(*node, false),
            Self::Deaf(node, to) => cluster.namespaces().deafen(*node, *to, false),
            Self::WrongClock(node, _) => cluster.node(*node).process.clock().set("+0"),
            Self::DiskHangs(node) => cluster.disk(*node).thaw(),
            Self::DiskFull(node, _) => cluster.disk(*node).empty(),
        }
        for node in self.nodes() {
            let process = &cluster.node(*node).process;
            if process.ended().is_some() {
                process.kill();
            }
            if process.pid().is_none() {
                cluster.start_node(*node).await;
            }
        }
    }
}
