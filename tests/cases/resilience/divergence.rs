//! Nodes whose memory is wrong, or whose history is not that of the others.

use bailiwick_policy::command::{Actor, Envelope};
use bailiwick_rpc::api::{At, NodeStatus};
use bailiwick_storage::{
    Entry, EntryPayload, IdentityExpectation, LogId, Storage, TypeConfig, View, content_hash,
    offline,
};
use bailiwick_tests::harness::*;
use openraft::storage::{RaftLogStorageExt, RaftStateMachine};

use crate::resilience::catch_up::write_until_purged;
use crate::support::settings;

const ORG: &str = "acme";
/// The exit code of a node that needs an operator.
const NEEDS_OPERATOR: i32 = 78;

/// Starts a cluster with a retailer. Also returns the leader and its two followers.
async fn start(settings: Settings) -> (Cluster, [u64; 3]) {
    let cluster = Cluster::start(settings).await;
    seed::retailer(&cluster.node(1).caller, ORG, 65).await;
    cluster.equal().await;

    let leader = cluster.leader().await;
    (cluster, [leader, leader % 3 + 1, (leader + 1) % 3 + 1])
}

fn short_log() -> Settings {
    let mut settings = settings();
    settings.raft.snapshot_log_bytes = 16 * 1024;
    settings.raft.log_keep_entries = 10;
    settings
}

/// Waits for a node that is still starting.
async fn status(node: &Node) -> NodeStatus {
    let ask = async || node.caller.status(false).await.map_err(|error| error.to_string());
    until("a status", BOUND, ask).await
}

async fn assert_reason(node: &Node, subject: &str, expected: &str) {
    let reason = until("a decision", BOUND, async || {
        let check = check_of(ORG, subject, "GET", "/v2/tasks", At::Linearizable);
        let reply = node.caller.check(check).await.map_err(|error| error.to_string())?;
        if reply.decision == "indeterminate" { Err(reply.reason) } else { Ok(reply.reason) }
    });
    assert_eq!(reason.await, expected, "on node {}", node.id);
}

/// Starts a node that must exit for an operator, and returns its last message.
async fn refusal(node: &Node) -> String {
    node.process.start();
    let ended = async || node.process.ended().ok_or_else(|| "it runs".to_owned());
    let status = until("the node exits", BOUND, ended).await;
    node.process.kill();

    assert_eq!(status.code(), Some(NEEDS_OPERATOR), "{}", node.process.tail());
    node.process.log_text().lines().last().expect("a message").to_owned()
}

/// Makes a stopped node apply an entry that no other node has, and returns its state afterwards.
/// The entry follows the node's last one, in the same term, and gives the store `s65` a group.
async fn apply_alone(cluster: &Cluster, node: u64, group: &str) -> View {
    let expected = IdentityExpectation { cluster: cluster::NAME.to_owned(), node };
    let mut opened = Storage::open(&cluster.data(node), &expected).expect("a stopped node's data");
    let view = opened.views.load();
    assert_eq!(view.applied, opened.storage.log_ends().1, "the node has applied its log");

    let envelope = Envelope {
        request_id: new_id(),
        actor: Actor::Credential(code("operator-1")),
        proposed_at: view.state.tick,
        reads: Vec::new(),
        reason: None,
        job: None,
        command: seed::allocate(ORG, &["s65"], Some(group)),
    };
    let last = view.applied.expect("an entry");
    let entry = Entry {
        log_id: LogId { index: last.index + 1, ..last },
        payload: EntryPayload::Normal(
            offline::payload_for(&view.state, &envelope).expect("a plan"),
        ),
    };

    let appending =
        RaftLogStorageExt::<TypeConfig>::blocking_append(&mut opened.log, [entry.clone()]);
    appending.await.expect("appended");
    let entries = futures::stream::iter([Ok((entry, None))]);
    RaftStateMachine::<TypeConfig>::apply(&mut opened.machine, entries).await.expect("applied");
    opened.storage.close();

    let after = View::clone(&opened.views.load());
    assert!(after.revision > view.revision, "the change was made");
    after
}

/// Follows the first step of the remedy, and checks that the backup has the node's own state.
fn assert_backup_has(cluster: &Cluster, node: u64, view: &View) {
    let file = cluster.directory().join("own.backup").display().to_string();
    let data = format!("--data={}", cluster.data(node).display());
    cluster.node_cli().expect(0, &["backup", "create", &file, &data]);

    let verified = cluster.node_cli().expect(0, &["backup", "verify", &file]);
    let content = content_hash(&view.state).map(|byte| format!("{byte:02x}")).concat();
    assert!(verified.stdout.contains(&content), "{verified}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_a_quorum_contradicts_exits_and_keeps_its_data() {
    let (cluster, [leader, wrong, third]) = start(settings()).await;
    cluster.stop(wrong);
    let own = apply_alone(&cluster, wrong, "Admin").await;
    cluster.node(leader).caller.change(&seed::allocate(ORG, &["s65"], Some("Instore"))).await;
    cluster.reached_by(&[leader, third], own.revision).await;

    let message = refusal(cluster.node(wrong)).await;
    assert!(message.contains("state diverged"), "{message}");
    assert!(message.contains(&format!("cluster replace {wrong}")), "{message}");
    for healthy in [leader, third] {
        assert_reason(cluster.node(healthy), "till:s65/t1", "permit_group").await;
    }

    // It needs no peer in order to refuse the next start.
    cluster.stop(third);
    cluster.stop(leader);
    assert!(refusal(cluster.node(wrong)).await.contains("state diverged"));
    let config = format!("--config={}", cluster.config(wrong).display());
    let forced =
        cluster.node_cli().expect(1, &["force-new-cluster", &config, "--confirm", "tests"]);
    assert!(forced.stderr.contains("has diverged from the cluster's"), "{forced}");
    assert_backup_has(&cluster, wrong, &own);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_nodes_that_differ_decide_nothing_and_copy_their_state_to_no_third() {
    let (cluster, [right, wrong, lagging]) = start(short_log()).await;
    let had = status(cluster.node(lagging)).await.last_log;
    cluster.stop(lagging);
    for node in [right, wrong] {
        write_until_purged(&cluster.node(node).caller, had + 2).await;
    }
    cluster.reached_by(&[wrong], status(cluster.node(right)).await.revision).await;
    cluster.stop(wrong);
    cluster.stop(right);
    apply_alone(&cluster, wrong, "Admin").await;
    let own = apply_alone(&cluster, right, "Instore").await;

    cluster.start_node(wrong).await;
    cluster.start_node(right).await;
    for node in [right, wrong] {
        cluster.node(node).process.wait_for_log("state divergence").await;
        status(cluster.node(node)).await;

        let check = check_of(ORG, "till:s65/t1", "GET", "/v2/tasks", At::Local);
        let reply = cluster.node(node).caller.check(check).await.expect("a reply");
        assert_eq!(reply.decision, "indeterminate", "on node {node}");
    }

    cluster.start_node(lagging).await;
    until("a snapshot is withheld", BOUND, async || {
        let has_withheld = |id| cluster.node(id).process.log_text().contains("snapshot withheld");
        [right, wrong].into_iter().any(has_withheld).then_some(()).ok_or("not yet".to_owned())
    })
    .await;
    assert!(status(cluster.node(lagging)).await.revision < own.revision);
    let alarms = status(cluster.node(right)).await.alarms;
    assert!(alarms.iter().any(|alarm| alarm.contains("force-new-cluster")), "{alarms:?}");

    // A restart while the other side is down settles nothing.
    cluster.stop(right);
    cluster.stop(wrong);
    cluster.start_node(wrong).await;
    let alarms = status(cluster.node(wrong)).await.alarms;
    assert!(alarms.iter().any(|alarm| alarm.contains("state divergence")), "{alarms:?}");

    cluster.stop(wrong);
    cluster.stop(lagging);
    let config = format!("--config={}", cluster.config(right).display());
    cluster.node_cli().expect(0, &["force-new-cluster", &config, "--confirm", "tests"]);
    cluster.start_node(right).await;
    assert_reason(cluster.node(right), "till:s65/t1", "permit_group").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_exits_and_keeps_its_data_if_the_leader_lacks_a_committed_entry() {
    let (cluster, [leader, intact, third]) = start(settings()).await;
    cluster.node(third).process.kill();
    cluster.stop(intact);
    cluster.node(leader).process.kill();
    let own = apply_alone(&cluster, intact, "Admin").await;

    // The next leader writes its first entry at the same index.
    cluster.start_node(leader).await;
    cluster.start_node(third).await;
    cluster.fresh_node(third).await;

    // The comparison of histories must not be the first to find the difference.
    let leader = cluster.leader().await;
    let follower = cluster.others(leader).into_iter().find(|node| node.id != intact);
    follower.expect("three nodes").process.pause();

    let message = refusal(cluster.node(intact)).await;
    assert!(message.contains("which this node has committed"), "{message}");
    assert_backup_has(&cluster, intact, &own);
}

/// The release build has no planted bugs.
#[cfg(debug_assertions)]
mod wrong_object {
    use bailiwick_rpc::api::{MemberChange, MemberChangeRequest, SubmitReply};

    use super::*;

    /// Starts a cluster in which the store `planted` is inactive in the memory of node 1.
    async fn start_wrong(settings: Settings, leader: u64) -> Cluster {
        let env = vec![(1, "BAILIWICK_PLANT", "wrong-object")];
        let (cluster, _) = start(Settings { env, ..settings }).await;
        let caller = &cluster.node(leader).caller;
        until("the leader is chosen", BOUND, async || {
            let change = MemberChange::Transfer { to: Some(leader) };
            let request = MemberChangeRequest { change, dry_run: false, reason: None };
            caller.change_members(request).await.map_err(|error| error.to_string())
        })
        .await;

        caller.change(&seed::stores(ORG, ["planted"])).await;
        let (_, revision) = caller.change(&seed::tills(ORG, ["planted/t1"])).await;
        until("node 1 has stored the object", BOUND, async || {
            let own = status(cluster.node(1)).await;
            let is_stored = own.revision >= revision && own.persisted == own.applied;
            is_stored.then_some(()).ok_or_else(|| format!("{own:?}"))
        })
        .await;
        cluster
    }

    /// Asserts that only node 1 was repaired, and that no node has its fault.
    async fn assert_repaired(cluster: &Cluster) {
        cluster.node(1).process.wait_for_log("does not match its database").await;
        cluster.node(1).process.wait_for_log("repaired damaged data").await;
        cluster.node(1).caller.forget().await;
        cluster.fresh().await;

        let command = seed::allocate(ORG, &["planted"], Some("Instore"));
        let request = caller::request(new_id(), &command);
        until("a change", BOUND, async || {
            match cluster.node(2).caller.submit(request.clone()).await {
                Ok(SubmitReply::Committed { .. }) => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await;

        cluster.equal().await;
        for node in cluster.nodes() {
            assert_reason(node, "till:planted/t1", "permit_group").await;
        }
        for healthy in cluster.others(1) {
            assert!(!healthy.process.log_text().contains("repaired damaged data"));
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_change_of_it_repairs_a_leader_or_a_follower() {
        for leader in [1, 2] {
            let cluster = start_wrong(settings(), leader).await;
            let change = seed::allocate(ORG, &["planted"], Some("Admin"));
            drop(cluster.node(2).caller.submit(caller::request(new_id(), &change)).await);
            assert_repaired(&cluster).await;
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_backup_repairs_the_node_instead_of_copying_it() {
        let cluster = start_wrong(settings(), 2).await;
        let file = cluster.directory().join("backup").display().to_string();
        let node = [cluster.node(1).client_addr.clone()];
        let program = &settings().console_program;
        let directory = cluster.directory();
        let cli = Cli::new(program, directory, &node, &cluster.ca(), cluster.operator(), ORG);

        // The client may or may not wait for the repair.
        let content = cluster.node(2).caller.status(true).await.expect("a status").content_hash;
        if cli.run(&["cluster", "backup", &file]).code != 0 {
            cluster.node(1).process.wait_for_log("repaired damaged data").await;
            cluster.node(1).caller.forget().await;
            cluster.fresh_node(1).await;
            cli.expect(0, &["cluster", "backup", &file]);
        }

        let verified = cluster.node_cli().expect(0, &["backup", "verify", &file]);
        assert!(verified.stdout.contains(&content.expect("a hash")), "{verified}");
        assert_repaired(&cluster).await;
    }
}
