//! A killed leader is replaced before Raft's timeouts, and a healthy one is not.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::sleep;

use super::{change, roles};
use crate::faults::Fault;
use crate::node::Crash;
use crate::scheduler::now;
use crate::workload::Workload;
use crate::world::World;

/// How soon a change succeeds after the leader is killed, on healthy disks.
const QUICK_FAILOVER: Duration = Duration::from_millis(500);
/// How long Raft waits before its own election: the lease, and the shortest election timeout.
const RAFT_TIMEOUT: Duration = Duration::from_millis(2_400);
/// By this time the peers of a killed process have seen its connections end.
const DISCONNECTED_AFTER: Duration = Duration::from_millis(10);

pub async fn killed_leader(world: &'static World, workload: &Workload) {
    // The rounds write through different survivors, which include the next leader.
    for round in 0..world.settings.nodes - 1 {
        let took = fail_over(world, workload, round).await;
        assert!(took < QUICK_FAILOVER, "round {round}: the failover took {took:?}");
    }
}

pub async fn with_slow_disks(world: &'static World, workload: &Workload) {
    let slow_disks = Fault::SlowDisk(world.installed(), Duration::from_millis(250));
    slow_disks.begin(world).await;
    let took = fail_over(world, workload, 0).await;
    assert!(took < RAFT_TIMEOUT, "the failover took {took:?}");
    slow_disks.end(world).await;
}

pub async fn shorter_log(world: &'static World, workload: &Workload) {
    // With equal logs, the survivor with the higher ID would be elected.
    let [leader, first, second] = roles(world);
    let ahead = first.min(second);
    let behind = first.max(second);
    let partition = Fault::OneWayPartition(BTreeSet::from([(leader, behind)]));
    partition.begin(world).await;
    change(world, workload, leader).await;

    let killed = now();
    world.crash(leader, Crash::Kill);
    sleep(DISCONNECTED_AFTER).await;
    partition.end(world).await;
    change(world, workload, behind).await;
    assert!(now() - killed < QUICK_FAILOVER, "the failover took {:?}", now() - killed);
    assert_eq!(world.leader(), Some(ahead));

    world.start_node(leader);
    world.converge().await;
}

pub async fn false_alarm(world: &'static World, workload: &Workload) {
    let [leader, first, second] = roles(world);
    let term = term_of(world, leader).await;
    for links in [
        // Both followers are refused, but still receive heartbeats.
        [(first, leader), (second, leader)],
        // One follower loses the leader, and then the other. The first must not support the second.
        [(first, leader), (leader, first)],
        [(second, leader), (leader, second)],
    ] {
        let firewall = Fault::Firewall(BTreeSet::from(links));
        firewall.begin(world).await;
        sleep(RAFT_TIMEOUT + Duration::from_secs(1)).await;
        change(world, workload, leader).await;
        firewall.end(world).await;
        world.converge().await;

        for machine in world.installed() {
            assert_eq!(term_of(world, machine).await, term, "machine {machine} after {links:?}");
        }
    }
}

/// Kills the leader, and returns how soon a change succeeds through the survivor at this position.
/// One election must suffice. The old leader is then started again.
async fn fail_over(world: &'static World, workload: &Workload, position: usize) -> Duration {
    let leader = world.leader().expect("a leader");
    let survivors: Vec<usize> = world.installed().into_iter().filter(|it| *it != leader).collect();
    let survivor = survivors[position];
    change(world, workload, survivor).await;
    let term = term_of(world, survivor).await;

    let killed = now();
    world.crash(leader, Crash::Kill);
    sleep(DISCONNECTED_AFTER).await;
    change(world, workload, survivor).await;
    let took = now() - killed;
    assert_eq!(term_of(world, survivor).await, term + 1);

    world.start_node(leader);
    world.converge().await;
    took
}

async fn term_of(world: &World, machine: usize) -> u64 {
    world.status(machine).await.expect("a status").term
}
