//! Regression tests for openraft's handling of snapshots, leadership transfers and quorum loss.

use std::collections::BTreeSet;
use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_rpc::api::MemberChange;
use bailiwick_storage::engine::Database;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use super::{change, roles};
use crate::faults::Fault;
use crate::node::Crash;
use crate::operator::change_members;
use crate::workload::{Workload, allocation};
use crate::world::World;

pub async fn covered_snapshot(world: &'static World, workload: &Workload) {
    let [leader, follower, _] = roles(world);
    for _ in 0..4 {
        // The follower accepts entries and their commit, but never syncs them. The leader then
        // purges them, and sends a snapshot instead.
        let hang = Fault::HungDatabase(follower, Database::Raft);
        hang.begin(world).await;
        change(world, workload, leader).await;
        sleep(Duration::from_secs(12)).await;
        hang.end(world).await;
        world.converge().await;
    }
}

pub async fn failed_transfer(world: &'static World, workload: &Workload) {
    let [leader, successor, other] = roles(world);
    // The other follower can answer the leader, but cannot ask for its vote.
    let stale_name = Fault::StaleName(leader);
    stale_name.begin(world).await;
    Fault::Kill(vec![other]).inject(world, Duration::ZERO).await;
    sleep(Duration::from_secs(2)).await;
    world.crash(successor, Crash::Kill);
    spawn_local(change_members(world, MemberChange::Transfer { to: Some(successor as u64) }));
    sleep(Duration::from_secs(20)).await;
    change(world, workload, leader).await;
    stale_name.end(world).await;
    world.start_node(successor);
    world.converge().await;
}

pub async fn deaf_leader(world: &'static World, workload: &'static Workload) {
    let [leader, follower, other] = roles(world);
    let deafness = Fault::OneWayPartition(BTreeSet::from([(follower, leader), (other, leader)]));
    deafness.begin(world).await;
    // The leader keeps sending this entry, because it never learns that it has arrived.
    let unanswered = spawn_local(workload.submit(world.direct(leader), Change::new(allocation())));
    let changing = timeout(Duration::from_secs(12), change(world, workload, follower));
    changing.await.expect("the followers elect another leader");
    deafness.end(world).await;
    unanswered.await.expect("the client has finished");
    world.converge().await;
}
