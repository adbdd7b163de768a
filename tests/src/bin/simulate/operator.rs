//! What an operator does while faults go on: upgrades, and replacements of nodes.

use std::time::Duration;

use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_rpc::api::{MemberChange, MemberChangeRequest, UpgradeRequest};
use bailiwick_storage::View;
use tokio::time::sleep;

use crate::invariants::{Invariant, ensure};
use crate::node::Crash;
use crate::scheduler::now;
use crate::trace;
use crate::world::{World, addresses};

/// The pause before a failed membership change is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(300);

/// What happens to a node's data directory before the node is replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DataLoss {
    Wiped,
    /// It is replaced by a copy from before the node's last start.
    Restored,
}

pub fn can_upgrade(view: &View) -> bool {
    view.state.cluster_version < VersionRange::SUPPORTED.max
}

/// Makes one attempt to raise the cluster version by one.
pub async fn upgrade(world: &World) {
    let Some(view) = world.newest_view() else { return };
    let version = ClusterVersion(view.state.cluster_version.0 + 1);
    world.history.borrow_mut().upgrades.entry(version).or_insert_with(now);
    let request = UpgradeRequest { up_to: Some(version), ..UpgradeRequest::default() };
    let result = world.operator.upgrade(request).await;
    let result = result.map(|reply| reply.to).map_err(|error| error.to_string());
    trace::event(format_args!("upgrade: {result:?}"));
}

/// Makes one attempt to change the membership. Returns whether it succeeded.
pub async fn change_members(world: &World, change: MemberChange) -> bool {
    let request = MemberChangeRequest { change: change.clone(), dry_run: false, reason: None };
    let result = world.operator.change_members(request).await;
    let result = result.map(|reply| reply.after).map_err(|error| error.to_string());
    trace::event(format_args!("{change:?}: {result:?}"));
    result.is_ok()
}

/// Loses the data of a node, and starts the node again. Restoring a copy needs a healthy cluster.
pub async fn lose_data(world: &'static World, machine: usize, loss: DataLoss) {
    trace::event(format_args!("the data directory on machine {machine} is {loss:?}"));
    world.history.borrow_mut().count_fault(&format!("{loss:?}"));
    let mut copy = None;
    if loss == DataLoss::Restored {
        world.crash(machine, Crash::Kill);
        copy = world.node(machine).map(|node| node.copy_disk());
        world.start_node(machine);
        // Only a peer that has met the node since the copy was made can recognise the copy.
        world.converge().await;
    }
    world.crash(machine, Crash::Kill);
    world.node(machine).expect("a node").lose_data(copy);
    world.start_node(machine);
}

/// Replaces the node on a machine with a new one on the spare machine.
pub async fn replace(world: &'static World, machine: usize, removes_first: bool) {
    world.history.borrow_mut().count_fault("Replacement");
    let old = world.node(machine).expect("a node").config.node;
    let spare = world.spare();
    let add = |id, machine| {
        let (peer, client) = addresses(machine);
        MemberChange::Add { id, peer, client }
    };
    let new = world.install(spare);
    let mut changes =
        [add(new, spare), MemberChange::Promote { id: new }, MemberChange::Remove { id: old }];
    changes.rotate_right(removes_first.into());
    for change in changes {
        while !change_members(world, change.clone()).await {
            sleep(RETRY_PAUSE).await;
        }
    }
    let has_returned = change_members(world, add(old, machine)).await;
    ensure(Invariant::Membership, !has_returned, format_args!("node {old} was added again"));
    world.uninstall(machine);
}
