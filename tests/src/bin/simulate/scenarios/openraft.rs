//! Regression tests for openraft's handling of snapshots, leadership and membership changes.

use std::collections::BTreeSet;
use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_rpc::api::MemberChange;
use bailiwick_storage::engine::Database;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use super::{change, has_alarm, roles};
use crate::faults::Fault;
use crate::node::Crash;
use crate::operator::change_members;
use crate::workload::{Workload, allocation};
use crate::world::{World, addresses, eventually};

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

pub async fn interrupted_removal(world: &'static World, workload: &Workload) {
    let [leader, follower, removed] = roles(world);

    // The old voters can retire the node's ID, but the new ones cannot commit its removal.
    let hang = Fault::HungDatabase(follower, Database::Raft);
    hang.begin(world).await;
    assert!(!change_members(world, MemberChange::Remove { id: removed as u64 }).await);

    // Without joint consensus, the removed node would be elected now, and discard its removal.
    world.crash(leader, Crash::Kill);
    hang.end(world).await;
    sleep(Duration::from_secs(6)).await;
    world.start_node(leader);

    eventually("the next leader completes the removal", async || {
        let members = world.status(follower).await?.members;
        if members.len() == 2 { Ok(()) } else { Err(format!("{members:?}")) }
    })
    .await;
    world.uninstall(removed);
    world.converge().await;
    change(world, workload, leader).await;
}

pub async fn uncommitted_promotion(world: &'static World) {
    let [leader, follower, _] = roles(world);
    let learner = 4;
    let id = world.install(learner);
    let (peer, client) = addresses(learner);
    assert!(change_members(world, MemberChange::Add { id, peer, client }).await);
    world.converge().await;

    // Two of three voters can audit the promotion, but two of four cannot commit it.
    let hangs = [follower, learner].map(|machine| Fault::HungDatabase(machine, Database::Raft));
    for hang in &hangs {
        hang.begin(world).await;
    }
    for attempt in 1..=2 {
        let is_acknowledged = change_members(world, MemberChange::Promote { id }).await;
        assert!(!is_acknowledged, "attempt {attempt} acknowledged an uncommitted promotion");
    }
    has_alarm(world, leader, "a membership change is in progress").await.expect("an alarm");

    for hang in &hangs {
        hang.end(world).await;
    }
    world.converge().await;
    assert!(change_members(world, MemberChange::Promote { id }).await);
}
