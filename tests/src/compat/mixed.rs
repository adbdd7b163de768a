//! Runs every kind of command on a cluster in which old and new nodes must reach the same state.

use bailiwick_client::Client;
use bailiwick_rpc::api::{MemberChange, MemberChangeRequest};

use super::commands::{self, COMMANDS, Detail};
use super::sandbox::Node;
use super::{Programs, Release, Sandbox};
use crate::harness::{BOUND, until};

const NODES: usize = 3;

/// Runs the release's `commands.txt` on two old nodes and a new one, once with an old leader and
/// once with a new leader. Asserts that all nodes have the same content and history.
pub async fn check_commands(release: &Release, old: &Programs, new: &Programs) {
    for leader in [1, NODES] {
        let sandbox = Sandbox::new(release, old, NODES).await;
        let mut nodes: Vec<Node> =
            (1..=NODES).map(|id| sandbox.spawn(&old.node, id, &[])).collect();
        for node in &mut nodes {
            sandbox.ready(node).await;
        }
        // An old leader must initialise the cluster, so that it starts at version 1.
        assert_equal(&sandbox.client()).await;
        nodes.pop().expect("the last node").stop().await;
        let mut upgraded = sandbox.spawn(&new.node, NODES, &[]);
        sandbox.ready(&mut upgraded).await;
        transfer_leadership(&sandbox.client(), leader).await;

        commands::run(&sandbox, COMMANDS, Detail::Shape).await;
        let revision = assert_equal(&sandbox.client()).await;
        assert!(revision > 10, "the commands made only {revision} revisions");
    }
}

async fn transfer_leadership(client: &Client, to: usize) {
    let change = MemberChange::Transfer { to: Some(to as u64) };
    let request = MemberChangeRequest { change, dry_run: false, reason: None };
    until("the transfer of leadership", BOUND, async || {
        let status = client.node_status(to - 1, false).await.map_err(|error| error.to_string())?;
        if status.state == "leader" {
            return Ok(());
        }
        Err(format!("{:?}", client.change_members(request.clone()).await))
    })
    .await;
}

/// Waits until all nodes report the same revision, content hash and history hash, and the cluster
/// is initialised. Returns the revision.
async fn assert_equal(client: &Client) -> u64 {
    until("all nodes are equal", BOUND, async || {
        let mut states = Vec::new();
        for node in 0..NODES {
            let status = client.node_status(node, true).await.map_err(|error| error.to_string())?;
            states.push((status.revision.0, status.content_hash, status.history_hash));
        }
        states.dedup();
        match states.as_slice() {
            [(revision, ..)] if *revision > 0 => Ok(*revision),
            _ => Err(format!("{states:?}")),
        }
    })
    .await
}
