//! Runs every kind of command on a cluster in which old and new nodes must reach the same state.

use bailiwick_policy::version::{ClusterVersion, VersionRange};
use bailiwick_rpc::api::{MemberChange, MemberChangeRequest};

use super::commands::{self, COMMANDS};
use super::data::{PENDING, RESOLVE};
use super::http::HTTP;
use super::sandbox::Node;
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, Transcript};
use crate::harness::{BOUND, until};

const NODES: usize = 3;
/// The steps are sent to node 1, which forwards their changes to this node.
const LEADER: usize = 3;

/// Runs the release's commands on two old nodes and a new one: once through a new node to an old
/// leader, and once through an old node to a new leader. Asserts that all nodes have the same
/// content and history.
pub async fn check_commands(release: &Release, old: &Programs, new: &Programs) {
    let version = old.cluster_version().await;
    for (upgraded, leader) in [(1, "old"), (LEADER, "new")] {
        let mut sandbox = Sandbox::new(release, old, NODES).await;
        let mut nodes: Vec<Node> =
            (1..=NODES).map(|id| sandbox.spawn(&old.node, id, &[])).collect();
        for node in &mut nodes {
            sandbox.ready(node).await;
        }
        // An old leader must initialise the cluster, so that it starts at the release's version.
        assert_equal(&sandbox, &[1, 2, 3]).await;
        if upgraded == 1 {
            sandbox.programs = old.with_node_of(new);
        }
        nodes.remove(upgraded - 1).stop().await;
        let mut upgraded = sandbox.spawn(&new.node, upgraded, &[]);
        sandbox.ready(&mut upgraded).await;

        run_every_transcript(&sandbox, version).await;
        let revision = assert_equal(&sandbox, &[1, 2, 3]).await;
        assert!(revision > 10, "the commands made only {revision} revisions");

        let remove = "bailiwick cluster remove 2 --yes";
        assert_eq!(Shell::new(&sandbox, Detail::Shape).run(remove).await["exit"], 0, "{remove}");
        let revision = assert_equal(&sandbox, &[1, LEADER]).await;
        eprintln!("   {leader} leader at cluster version {version}: equal at revision {revision}");
    }
}

/// Runs all transcripts that make changes, and asserts that each step ends as it was recorded.
async fn run_every_transcript(sandbox: &Sandbox, version: ClusterVersion) {
    // The HTTP steps come last, because their sync suspends the author of some pending proposals.
    for name in [COMMANDS, PENDING, RESOLVE, HTTP] {
        transfer_leadership(sandbox, LEADER).await;
        let observed = outcomes(commands::run(sandbox, name, Detail::Shape).await);
        let mut recorded = outcomes(sandbox.release.transcript(name));
        if version < VersionRange::SUPPORTED.max {
            expect_refused_upgrade(&mut recorded);
        }
        sandbox.release.assert_no_differences(recorded.differences(&observed));
        let status = sandbox.client_of_node(LEADER).node_status(0, false).await.expect("a status");
        assert_eq!(status.state, "leader", "leadership moved during `{name}`");
    }
    let report = sandbox.client().version_report().await.expect("a report");
    assert_eq!(report.cluster_version(), Some(version));
}

/// The release had nothing to upgrade. Here the new node offers a version that the old ones block.
fn expect_refused_upgrade(transcript: &mut Transcript) {
    for step in &mut transcript.steps {
        if step.input.starts_with("bailiwick cluster upgrade") {
            step.result["exit"] = 1.into();
        }
    }
}

/// Keeps only the exit codes, statuses, errors and audited commands, because other output depends
/// on the number of nodes and on the time.
fn outcomes(mut transcript: Transcript) -> Transcript {
    for fields in transcript.steps.iter_mut().filter_map(|step| step.result.as_object_mut()) {
        let error = fields.remove("error").unwrap_or_else(|| "none".into());
        fields.retain(|name, _| ["exit", "status", "commands"].contains(&name.as_str()));
        fields.insert("error".to_owned(), error);
    }
    transcript
}

async fn transfer_leadership(sandbox: &Sandbox, to: usize) {
    let client = sandbox.client_of_node(to);
    let change = MemberChange::Transfer { to: Some(to as u64) };
    let request = MemberChangeRequest { change, dry_run: false, reason: None };
    until("the transfer of leadership", BOUND, async || {
        let status = client.node_status(0, false).await.map_err(|error| error.to_string())?;
        if status.state == "leader" {
            return Ok(());
        }
        Err(format!("{:?}", client.change_members(request.clone()).await))
    })
    .await;
}

/// Waits until these nodes report the same revision, content hash and history hash, and the cluster
/// is initialised. Returns the revision.
async fn assert_equal(sandbox: &Sandbox, nodes: &[usize]) -> u64 {
    let clients = Vec::from_iter(nodes.iter().map(|id| sandbox.client_of_node(*id)));
    until("all nodes are equal", BOUND, async || {
        let mut states = Vec::new();
        for client in &clients {
            let status = client.node_status(0, true).await.map_err(|error| error.to_string())?;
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
