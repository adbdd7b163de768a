//! Runs a cluster in which some nodes are of a release and the others of today's version.

use bailiwick_client::Client;
use bailiwick_rpc::api::{MemberChange, MemberChangeRequest};

use super::commands::{self, COMMANDS, Detail};
use super::data::{assert_stores_exist, create_load_org, under_load};
use super::sandbox::Node;
use super::{Programs, Release, Sandbox};
use crate::harness::{BOUND, until};

const NODES: usize = 3;

/// Upgrades a cluster node by node under load, and rolls one node back on the way. Each restarted
/// node then leads. Asserts that no acknowledged write is lost and that all nodes stay equal.
pub async fn check_rolling_upgrade(release: &Release, old: &Programs, new: &Programs) {
    let sandbox = Sandbox::new(release, old, NODES).await;
    let program = |id| if id == NODES { &new.node } else { &old.node };
    let mut nodes: Vec<Node> = (1..=NODES).map(|id| sandbox.spawn(program(id), id, &[])).collect();
    for node in &mut nodes {
        sandbox.ready(node).await;
    }
    // Both versions apply every kind of command, and must come to the same history.
    commands::run(&sandbox, COMMANDS, Detail::Shape).await;
    let client = sandbox.client();
    create_load_org(&client).await;
    assert_equal(&client).await;

    let restarts = [(2, new), (3, old), (1, new), (3, new)];
    let mut acknowledged = Vec::new();
    for (round, (id, programs)) in restarts.into_iter().enumerate() {
        let restart = async {
            let node = nodes.remove(id - 1);
            if round % 2 == 0 {
                node.kill().await
            } else {
                node.stop().await
            }
            nodes.insert(id - 1, sandbox.spawn(&programs.node, id, &[]));
        };
        acknowledged.extend(under_load(&client, 2 * round, restart).await);
        sandbox.ready(&mut nodes[id - 1]).await;
        transfer_leadership(&client, id as u64).await;
        acknowledged.extend(under_load(&client, 2 * round + 1, async {}).await);
        assert_equal(&client).await;
    }
    assert_stores_exist(&client, &acknowledged).await;
}

async fn transfer_leadership(client: &Client, to: u64) {
    let change = MemberChange::Transfer { to: Some(to) };
    let request = MemberChangeRequest { change, dry_run: false, reason: None };
    until("the transfer of leadership", BOUND, async || {
        client.change_members(request.clone()).await.map_err(|error| error.to_string())
    })
    .await;
}

/// Waits until all nodes report the same revision, content hash and history hash.
async fn assert_equal(client: &Client) {
    until("all nodes are equal", BOUND, async || {
        let mut states = Vec::new();
        for node in 0..NODES {
            let status = client.node_status(node, true).await.map_err(|error| error.to_string())?;
            states.push((status.revision, status.content_hash, status.history_hash));
        }
        states.dedup();
        if states.len() == 1 { Ok(()) } else { Err(format!("{states:?}")) }
    })
    .await;
}
