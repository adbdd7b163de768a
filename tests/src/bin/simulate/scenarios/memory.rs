//! An object is wrong in one node's memory, and nothing changes it.

use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_tests::harness::seed;
use tokio::time::{sleep, timeout};

use super::roles;
use crate::faults::Fault;
use crate::node::Crash;
use crate::workload::{ORG, Workload};
use crate::world::World;

/// Long enough for the snapshot that follows a change.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(5);
/// The interval between two scrubs, and the time that a node needs to exit.
const SCRUB_WAIT: Duration = Duration::from_secs(65);

pub async fn wrong_object(world: &'static World, workload: &Workload) {
    // An idle node finds the fault by itself.
    sleep(SNAPSHOT_WAIT).await;
    let [_, follower, _] = roles(world);
    let fault = Fault::WrongObject(follower);
    fault.begin(world).await;
    exits_within(world, follower, SCRUB_WAIT).await;
    fault.end(world).await;
    world.converge().await;

    // A leader does not write it to the snapshot that a lagging node needs.
    let [leader, _, lagging] = roles(world);
    world.crash(lagging, Crash::Kill);
    let fault = Fault::WrongObject(leader);
    fault.begin(world).await;
    workload.submit(world.direct(leader), Change::new(seed::zones(ORG, &["north"]))).await;
    exits_within(world, leader, SNAPSHOT_WAIT).await;
    fault.end(world).await;

    sleep(SNAPSHOT_WAIT).await;
    world.start_node(lagging);
    world.converge().await;
}

async fn exits_within(world: &World, machine: usize, wait: Duration) {
    let exited = async {
        while world.run(machine).is_some() {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(wait, exited).await.expect("a node with a wrong object exits");
}
