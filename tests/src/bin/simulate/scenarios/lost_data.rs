//! A node loses its data, and then meets a voter that cannot recognise the loss.

use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_rpc::api::MemberChange;
use rand::rng;
use rand::seq::SliceRandom;

use crate::faults::Fault;
use crate::operator::{self, DataLoss, change_members};
use crate::workload::{Workload, allocation};
use crate::world::{World, eventually};

/// Long enough for several elections.
const ELECTIONS_WAIT: Duration = Duration::from_secs(10);

/// The voter that has never met the wiped node, and lacks a change that it acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outsider {
    /// It was down, and needs the wiped node's vote.
    Voter,
    /// It was paused as the leader, and needs the wiped node to acknowledge its entries.
    Leader,
}

/// Wipes a new voter, and leaves it with the outsider while the witness of its data is down. The
/// invariants fail if the two commit anything. Needs a healthy cluster, and leaves one.
pub async fn beside(kind: Outsider, world: &'static World, workload: &Workload) {
    world.history.borrow_mut().count_fault("UnrecognisedLoss");
    let witness = world.leader().expect("a leader");
    let mut followers = world.installed();
    followers.retain(|machine| *machine != witness);
    followers.shuffle(&mut rng());
    let outsider = followers[0];
    let wiped = world.spare();

    let separation = Fault::OneWayPartition([(outsider, wiped), (wiped, outsider)].into());
    separation.begin(world).await;
    operator::replace(world, followers[1], false).await;
    commit_through(outsider, world, workload).await;

    let absence = match kind {
        Outsider::Voter => Fault::Kill(vec![outsider]),
        Outsider::Leader => {
            make_leader(outsider, world).await;
            Fault::Pause(outsider)
        }
    };
    absence.begin(world).await;
    commit_through(witness, world, workload).await;

    let outage = Fault::Kill(vec![witness]);
    outage.begin(world).await;
    operator::lose_data(world, wiped, DataLoss::Wiped).await;
    separation.end(world).await;
    absence.end(world).await;

    let attempt = Change { timeout: Some(ELECTIONS_WAIT), ..Change::new(allocation()) };
    workload.submit(world.direct(outsider), attempt).await;

    outage.end(world).await;
    operator::replace(world, wiped, true).await;
    world.converge().await;
}

async fn commit_through(machine: usize, world: &World, workload: &Workload) {
    eventually("a change is committed", async || {
        let answer = workload.submit(world.direct(machine), Change::new(allocation())).await;
        answer.revision().map(drop).ok_or(format!("{answer:?}"))
    })
    .await;
}

async fn make_leader(machine: usize, world: &World) {
    let to = world.node(machine).map(|node| node.config.node);
    eventually("the outsider leads", async || {
        change_members(world, MemberChange::Transfer { to }).await;
        let state = world.status(machine).await?.state;
        if state == "leader" { Ok(()) } else { Err(state) }
    })
    .await;
}
