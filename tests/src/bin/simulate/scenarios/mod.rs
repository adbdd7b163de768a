//! Scripted runs, for behaviour that the invariants do not describe and for rare sequences of
//! faults. The seed still chooses all delays, and the invariants still apply.

mod determinism;
mod failover;
mod followers;
pub mod lost_data;
mod memory;
mod openraft;
mod outages;
pub mod raise;
mod schedules;

use bailiwick_client::Change;
use clap::ValueEnum;

use crate::workload::{Workload, allocation};
use crate::world::{Settings, World};
use lost_data::Outsider;

/// A scripted run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum Scenario {
    /// Checks end at the staleness bound, and the outcome of a change is never guessed
    MajorityLost,
    /// A leader whose disk hangs transfers leadership, raises an alarm, and can be stopped
    HungDisk,
    /// Changes resume soon after a follower's disk has space again
    FreedDisk,
    /// A follower that is short of space keeps the log entries that its state has not synced
    UnsyncedState,
    /// Syncs of 500 ms elect a leader, and fail no check
    SlowDisks,
    /// Changes resume within half a second after the leader of three nodes is killed
    KilledLeader,
    /// Changes resume within half a second after the leader of five nodes is killed
    KilledLeaderOfFive,
    /// One early election replaces the killed leader of five nodes with slow disks
    SlowFailover,
    /// A survivor with a shorter log does not delay a failover
    ShorterLog,
    /// A healthy leader that refuses connections stays the leader
    FalseAlarm,
    /// A restarted node that its peers cannot reach is not ready
    UnreachableNode,
    /// A wiped node does not elect a voter that it has never met
    WipedVoter,
    /// A wiped node does not confirm a deposed leader that it has never met
    DeposedLeader,
    /// A node finds a wrong object in its memory, and sends it to no other
    WrongObject,
    /// Schedules run once across a leader change, unless their author has lost the right
    Schedules,
    /// A follower acknowledges a snapshot of entries that it has not synced, and loses power
    CoveredSnapshot,
    /// A leadership transfer fails, and only the old leader can be elected
    FailedTransfer,
    /// The leader can send, but receives nothing
    DeafLeader,
    /// The leader fails while it removes a voter
    InterruptedRemoval,
    /// The leader of a cluster at version 1 fails while it raises the version
    InterruptedRaise,
    /// A promotion that cannot commit is repeated
    UncommittedPromotion,
    /// A follower that loses power among random faults answers truthfully, and never goes back
    FollowerFaults,
    /// A follower without a link, across reboots, days and wrong clocks
    FollowerOffline,
    /// An erasure, a restore and a revocation reach a follower's disk
    FollowerErasure,
    /// The allocator takes none of the seed's random numbers
    AllocatorRandomness,
}

impl Scenario {
    pub fn settings(self) -> Settings {
        let config = match self {
            Self::CoveredSnapshot | Self::UnsyncedState | Self::WrongObject => {
                "raft = { snapshot_log_bytes = 1, log_keep_entries = 0 }"
            }
            Self::UnreachableNode => "serve_stale_ms = 60000",
            // The leader's lease outlasts the wait for the transfer.
            Self::FailedTransfer => "raft = { election_ms_min = 3800, election_ms_max = 4000 }",
            Self::FollowerFaults | Self::FollowerOffline | Self::FollowerErasure => {
                r#"web_listen = "machine-{machine}:7420""#
            }
            _ => "",
        };
        let nodes =
            if matches!(self, Self::KilledLeaderOfFive | Self::SlowFailover) { 5 } else { 3 };
        Settings { nodes, config: config.to_owned() }
    }

    pub async fn run(self, world: &'static World, workload: &'static Workload) {
        match self {
            Self::MajorityLost => outages::majority_lost(world, workload).await,
            Self::HungDisk => outages::hung_disk(world, workload).await,
            Self::FreedDisk => outages::freed_disk(world, workload).await,
            Self::UnsyncedState => outages::unsynced_state(world, workload).await,
            Self::SlowDisks => outages::slow_disks(world, workload).await,
            Self::KilledLeader | Self::KilledLeaderOfFive => {
                failover::killed_leader(world, workload).await
            }
            Self::SlowFailover => failover::with_slow_disks(world, workload).await,
            Self::ShorterLog => failover::shorter_log(world, workload).await,
            Self::FalseAlarm => failover::false_alarm(world, workload).await,
            Self::UnreachableNode => outages::unreachable_node(world, workload).await,
            Self::WipedVoter => lost_data::beside(Outsider::Voter, world, workload).await,
            Self::DeposedLeader => lost_data::beside(Outsider::Leader, world, workload).await,
            Self::WrongObject => memory::wrong_object(world, workload).await,
            Self::Schedules => schedules::across_a_leader_change(world, workload).await,
            Self::CoveredSnapshot => openraft::covered_snapshot(world, workload).await,
            Self::FailedTransfer => openraft::failed_transfer(world, workload).await,
            Self::FollowerFaults => followers::faults(world, workload).await,
            Self::FollowerOffline => followers::offline(world, workload).await,
            Self::FollowerErasure => followers::erasure(world, workload).await,
            Self::InterruptedRemoval => openraft::interrupted_removal(world, workload).await,
            Self::InterruptedRaise => raise::took_effect_once(world, workload).await,
            Self::UncommittedPromotion => openraft::uncommitted_promotion(world).await,
            Self::DeafLeader => openraft::deaf_leader(world, workload).await,
            Self::AllocatorRandomness => determinism::allocator_randomness(),
        }
    }
}

/// The machines of the leader and of its two followers.
fn roles(world: &World) -> [usize; 3] {
    let leader = world.leader().expect("a leader");
    [leader, leader % 3 + 1, (leader + 1) % 3 + 1]
}

/// Makes a change through one machine, which must succeed.
async fn change(world: &World, workload: &Workload, machine: usize) {
    let answer = workload.submit(world.direct(machine), Change::new(allocation())).await;
    assert!(answer.revision().is_some(), "a change through machine {machine}: {answer:?}");
}

/// Succeeds if the node on a machine has an alarm that contains `text`.
async fn has_alarm(world: &World, machine: usize, text: &str) -> Result<(), String> {
    let alarms = world.status(machine).await?.alarms;
    if alarms.iter().any(|it| it.contains(text)) { Ok(()) } else { Err(format!("{alarms:?}")) }
}
