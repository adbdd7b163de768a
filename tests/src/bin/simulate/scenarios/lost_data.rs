//! A node loses its data while every peer that could recognise the loss is down.

use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_rpc::api::MemberChange;
use tokio::task::spawn_local;

use super::change;
use crate::faults::Fault;
use crate::node::Crash;
use crate::operator::{self, DataLoss, change_members};
use crate::workload::{Workload, allocation};
use crate::world::{World, eventually};

/// Long enough for several elections.
const ELECTIONS_WAIT: Duration = Duration::from_secs(20);

pub async fn late_member(world: &'static World, workload: &Workload) {
    let (former_leader, successor, late) = (1, 2, 3);
    kill_after_handover(world, former_leader, successor).await;

    // Only the successor and the late member have this change.
    world.install(late);
    change(world, workload, successor).await;

    world.crash(successor, Crash::Kill);
    operator::lose_data(world, late, DataLoss::Wiped).await;
    world.start_node(former_leader);

    let attempt = Change { timeout: Some(ELECTIONS_WAIT), ..Change::new(allocation()) };
    let answer = workload.submit(world.direct(former_leader), attempt).await;
    assert!(answer.revision().is_none(), "a node that lacks a change was elected: {answer:?}");

    world.start_node(successor);
    operator::replace(world, late, true).await;
    world.converge().await;
}

/// Transfers leadership, and kills the former leader before it receives its successor's first entry.
async fn kill_after_handover(world: &'static World, leader: usize, successor: usize) {
    let delay = Fault::NetworkDelay(leader, Duration::from_millis(150));
    delay.begin(world).await;
    spawn_local(change_members(world, MemberChange::Transfer { to: Some(successor as u64) }));

    eventually("the successor is elected", async || {
        let state = world.status(successor).await?.state;
        if state == "leader" { Ok(()) } else { Err(state) }
    })
    .await;

    world.crash(leader, Crash::Kill);
    delay.end(world).await;
}
