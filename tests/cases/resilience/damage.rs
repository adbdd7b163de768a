//! Running nodes with damaged files: what heals unaided, and whether each printed remedy works. The
//! storage crate's `disk_faults` enumerates the kinds of damage.

use std::fs;
use std::path::{Path, PathBuf};

use bailiwick_tests::harness::*;

use crate::monitoring::{metrics_token, scrape};
use crate::resilience::catch_up::write_until_purged;
use crate::resilience::offline_reads::read_offline;
use crate::support::{answers, one_node, settings};

const ORG: &str = "acme";
/// The exit code of a node that needs an operator.
const NEEDS_OPERATOR: i32 = 78;

/// Starts a cluster in which the store `s65` has lost its access.
async fn cluster_with_a_revocation(settings: Settings) -> Cluster {
    let cluster = Cluster::start(settings).await;
    let caller = &cluster.node(1).caller;
    seed::retailer(caller, ORG, 65).await;
    caller.change(&seed::group(ORG, "Nothing", &[])).await;

    let (_, revision) = caller.change(&seed::allocate(ORG, &["s65"], Some("Nothing"))).await;
    cluster.reached(revision).await;
    cluster
}

/// Settings with which the log is soon purged.
fn short_log() -> Settings {
    let mut settings = settings();
    settings.raft.snapshot_log_bytes = 16 * 1024;
    settings.raft.log_keep_entries = 10;
    settings
}

/// Asserts that all nodes are equal, and that the revocation holds on each.
async fn assert_revocation_holds(cluster: &Cluster) {
    cluster.fresh().await;
    cluster.equal().await;
    answers(cluster, ORG, "till:s1/t1", "GET", "/v2/products/1", "permit_default_group").await;
    answers(cluster, ORG, "till:s65/t1", "GET", "/v2/products/1", "resource_none").await;
}

/// The newest file of a node whose path contains both texts.
fn file(cluster: &Cluster, node: u64, part: &str, kind: &str) -> PathBuf {
    let is_wanted = |path: &PathBuf| path.to_string_lossy().contains(kind);
    power_loss::files(&cluster.data(node).join(part)).into_iter().rfind(is_wanted).expect("a file")
}

fn flip_middle(path: &Path) {
    let mut bytes = fs::read(path).expect("a file");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(path, bytes).expect("a file");
}

fn damage_oldest_audit_entries(cluster: &Cluster, node: u64) {
    // A table's properties have the `name` of its column family.
    let is_audit = |path: &PathBuf| {
        let text = String::from_utf8_lossy(&fs::read(path).expect("a file")).into_owned();
        path.extension().is_some_and(|extension| extension == "sst")
            && text.contains("nameaudit")
            && !text.contains("nameaudit-index")
    };
    let tables = power_loss::files(&cluster.data(node).join("state"));
    let audit = tables.into_iter().find(is_audit).expect("a table");

    let mut bytes = fs::read(&audit).expect("a table");
    bytes[100] ^= 1;
    fs::write(&audit, bytes).expect("a table");
}

/// Restarts a node and stops it again, which moves its data into table files.
async fn flush_and_stop(cluster: &Cluster, node: u64) {
    cluster.stop(node);
    cluster.start_node(node).await;
    cluster.fresh_node(node).await;
    cluster.stop(node);
}

/// Starts a node that must refuse its data directory, and returns its last words.
async fn refusal(node: &Node) -> String {
    node.process.start();
    let ended = async || node.process.ended().ok_or_else(|| "it runs".to_owned());
    let status = until("the node exits", BOUND, ended).await;
    node.process.kill();

    assert_eq!(status.code(), Some(NEEDS_OPERATOR));
    node.process.log_text().lines().last().expect("a message").to_owned()
}

async fn state_repairs(cluster: &Cluster, node: u64) -> f64 {
    metrics_token(cluster).await;
    scrape(cluster, node).await["bailiwick_storage_repairs_total{part=\"state\"}"]
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_with_a_hole_is_rebuilt_and_its_files_are_deleted_afterwards() {
    let cluster = cluster_with_a_revocation(settings()).await;
    flush_and_stop(&cluster, 3).await;
    flip_middle(&file(&cluster, 3, "state", "MANIFEST"));

    // Without a quorum, the repair cannot be confirmed.
    cluster.stop(1);
    cluster.stop(2);
    cluster.start_node(3).await;
    cluster.node(3).process.wait_for_log("repaired damaged data").await;
    assert!(cluster.data(3).join("damaged").exists());

    cluster.start_node(1).await;
    cluster.start_node(2).await;
    assert_revocation_holds(&cluster).await;
    assert_eq!(state_repairs(&cluster, 3).await, 1.0);
    cluster.node(3).process.wait_for_log("damaged files deleted").await;
    assert!(!cluster.data(3).join("damaged").exists());

    let status = cluster.cli(ORG).expect(0, &["cluster", "status", "--hashes"]);
    assert!(status.stdout.contains("hashes agree on nodes 1, 2, 3"), "{status}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_state_and_snapshot_waits_for_a_peer_and_needs_no_leader() {
    let cluster = cluster_with_a_revocation(short_log()).await;
    write_until_purged(&cluster.node(3).caller, 1).await;
    flush_and_stop(&cluster, 3).await;
    flip_middle(&file(&cluster, 3, "state", "MANIFEST"));
    flip_middle(&file(&cluster, 3, "snapshots", ".snap"));
    let expected = cluster.node(1).caller.status(true).await.expect("a status").content_hash;

    cluster.stop(1);
    cluster.stop(2);
    cluster.start_node(3).await;
    cluster.node(3).process.wait_for_log("start the other members").await;

    // The repaired node completes the quorum.
    cluster.start_node(1).await;
    cluster.fresh_node(3).await;
    cluster.start_node(2).await;
    cluster.fresh().await;
    assert_eq!(Some(cluster.equal().await.1), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_that_is_found_later_heals_without_a_service_manager() {
    let cluster = cluster_with_a_revocation(one_node()).await;
    flush_and_stop(&cluster, 1).await;

    // A node reads the beginning of the audit log only after it has opened the state.
    damage_oldest_audit_entries(&cluster, 1);

    cluster.node(1).process.start();
    cluster.node(1).process.wait_for_log("repaired damaged data").await;
    let log = cluster.node(1).process.log_text();
    let (before_repair, _) = log.split_once("the state is damaged").expect("the cause");
    assert!(before_repair.contains("storage failed"), "it was found at the start: {log}");

    cluster.node(1).caller.forget().await;
    assert_revocation_holds(&cluster).await;
    cluster.cli(ORG).expect(0, &["audit", "verify"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_replaces_a_snapshot_that_a_node_has_rejected() {
    let cluster = cluster_with_a_revocation(short_log()).await;
    let leader = cluster.leader().await;
    let lagging = cluster.others(leader)[0];
    let had = lagging.caller.status(false).await.expect("a status").last_log;
    lagging.process.kill();
    write_until_purged(&cluster.node(leader).caller, had + 2).await;

    flip_middle(&file(&cluster, leader, "snapshots", ".snap"));
    cluster.start_node(lagging.id).await;
    cluster.installed_snapshot(lagging.id, had).await;
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_damaged_log_stays_out_until_it_is_replaced() {
    let mut cluster = cluster_with_a_revocation(settings()).await;
    cluster.node(3).process.kill();
    flip_middle(&file(&cluster, 3, "raft", ".log"));

    let message = refusal(cluster.node(3)).await;
    assert!(message.contains("delete nothing") && message.contains("have a quorum"), "{message}");
    assert_eq!(refusal(cluster.node(3)).await, message);

    fs::rename(cluster.data(3), cluster.directory().join("aside")).expect("the move");
    cluster.remove_node(3);
    let new = cluster.add_node();
    let peer = &cluster.node(new).peer_addr;
    let client = &cluster.node(new).client_addr;
    let cli = cluster.cli(ORG);
    cli.expect(0, &["cluster", "remove", "3", "--yes"]);
    cli.expect(0, &["cluster", "add", "4", "--peer", peer, "--client", client, "--yes"]);
    assert_revocation_holds(&cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_only_copy_is_backed_up_and_made_the_survivor_whatever_is_refused() {
    let cluster = cluster_with_a_revocation(one_node()).await;
    let node = cluster.node(1);
    let cli = cluster.node_cli();
    let data = format!("--data={}", cluster.data(1).display());
    let config = format!("--config={}", cluster.config(1).display());

    for (part, kind) in [("raft", ".log"), ("raft", "MANIFEST"), ("", "identity"), ("", "folders")]
    {
        node.caller.change(&seed::stores(ORG, [kind.trim_start_matches('.').to_lowercase()])).await;
        let content = cluster.equal().await.1;
        cluster.stop(1);
        flip_middle(&file(&cluster, 1, part, kind));
        assert!(refusal(node).await.contains("force-new-cluster"));

        let backup = cluster.directory().join(format!("{kind}.backup")).display().to_string();
        cli.expect(0, &["backup", "create", &backup, &data]);
        assert!(cli.expect(0, &["backup", "verify", &backup]).stdout.contains(&content));

        // Neither the backup nor a dry run lets the node start.
        assert!(cli.expect(1, &["force-new-cluster", &config]).stderr.contains("--confirm tests"));
        refusal(node).await;

        cli.expect(0, &["force-new-cluster", &config, "--confirm", "tests"]);
        cluster.start_node(1).await;
        assert_revocation_holds(&cluster).await;
        assert_eq!(cluster.equal().await.1, content);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_policy_outlives_damage_to_both_the_raft_log_and_the_audit_log() {
    let cluster = cluster_with_a_revocation(one_node()).await;
    let cli = cluster.node_cli();
    let (revision, content, _) = cluster.equal().await;
    flush_and_stop(&cluster, 1).await;
    flip_middle(&file(&cluster, 1, "raft", "MANIFEST"));
    damage_oldest_audit_entries(&cluster, 1);
    refusal(cluster.node(1)).await;

    let [verified, backed_up, dry_run] = read_offline(&cli, &cluster.data(1), &cluster.config(1));
    assert!(verified.code == 1 && verified.stderr.contains("failed verification"), "{verified}");
    for report in [backed_up.stdout, dry_run.stderr] {
        assert!(report.contains(&format!("verified up to revision {revision}.")), "{report}");
        assert!(report.contains("The audit log before revision"), "{report}");
    }

    let config = format!("--config={}", cluster.config(1).display());
    let forced = cli.expect(0, &["force-new-cluster", &config, "--confirm", "tests"]);
    assert!(forced.stdout.contains("before-recovery-1"), "{forced}");
    assert!(file(&cluster, 1, "before-recovery-1", "gen-1/CURRENT").exists());

    cluster.start_node(1).await;
    assert_revocation_holds(&cluster).await;
    assert_eq!(cluster.equal().await.1, content);
    cluster.cli(ORG).expect(0, &["audit", "verify"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_remedy_of_an_offline_verification_repairs_the_audit_log() {
    let cluster = cluster_with_a_revocation(one_node()).await;
    let data = format!("--data={}", cluster.data(1).display());
    flush_and_stop(&cluster, 1).await;
    damage_oldest_audit_entries(&cluster, 1);
    let failed = cluster.node_cli().expect(1, &["audit", "verify", &data]);
    assert!(failed.stderr.contains("start the node, and run `bailiwick audit verify`"), "{failed}");

    cluster.node(1).process.start();
    let verify = async || {
        let ran = cluster.cli(ORG).run(&["audit", "verify"]);
        (ran.code == 0).then_some(()).ok_or(ran.stderr)
    };
    until("the audit log is repaired", BOUND, verify).await;

    cluster.stop(1);
    let verified = cluster.node_cli().expect(0, &["audit", "verify", &data]);
    assert!(verified.stdout.contains("revisions 1 to"), "{verified}");
}

/// On a disk of 1,000 MiB, the reserve is 50 MiB, and an ordinary snapshot leaves half of it free.
#[tokio::test(flavor = "multi_thread")]
async fn repairs_use_the_reserve_and_take_no_space_on_a_peer() {
    if let Some(why) = Disk::unsupported() {
        return Progress::begin().skipped(&why);
    }
    let cluster = cluster_with_a_revocation(Settings { disks: Some(1_000), ..short_log() }).await;
    write_until_purged(&cluster.node(3).caller, 1).await;
    flush_and_stop(&cluster, 3).await;

    // The peers' snapshots then reach the beginning of node 3's log.
    let caller = &cluster.node(1).caller;
    cluster.leader().await;
    let last = caller.status(false).await.expect("a status").last_log;
    for peer in [1, 2] {
        write_until_purged(&cluster.node(peer).caller, last).await;
    }
    (1..=3).for_each(|node| cluster.disk(node).fill(20));

    flip_middle(&file(&cluster, 3, "state", "MANIFEST"));
    flip_middle(&file(&cluster, 3, "snapshots", ".snap"));
    cluster.start_node(3).await;
    cluster.node(3).process.wait_for_log("repaired damaged data").await;

    // The leader may have a later snapshot, and a running node keeps its reserve to receive that.
    cluster.disk(3).empty();
    cluster.fresh_node(3).await;

    cluster.stop(3);
    cluster.disk(3).fill(20);
    flip_middle(&file(&cluster, 3, "snapshots", ".snap"));
    cluster.start_node(3).await;
    cluster.fresh().await;
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_replaces_a_snapshot_that_a_damaged_node_has_rejected() {
    let cluster = cluster_with_a_revocation(Settings { nodes: 2, ..short_log() }).await;
    for node in [1, 2] {
        write_until_purged(&cluster.node(node).caller, 1).await;
    }
    flush_and_stop(&cluster, 2).await;
    flip_middle(&file(&cluster, 2, "state", "MANIFEST"));
    for node in [1, 2] {
        flip_middle(&file(&cluster, node, "snapshots", ".snap"));
    }

    cluster.start_node(2).await;
    cluster.fresh().await;
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_beyond_repair_is_kept_and_leads_to_a_restore() {
    let cluster = cluster_with_a_revocation(Settings { nodes: 1, ..short_log() }).await;
    write_until_purged(&cluster.node(1).caller, 1).await;
    flush_and_stop(&cluster, 1).await;
    let manifest = file(&cluster, 1, "state", "MANIFEST");
    flip_middle(&manifest);
    flip_middle(&file(&cluster, 1, "snapshots", ".snap"));

    assert!(refusal(cluster.node(1)).await.contains("force-new-cluster"));
    let [_, _, refused] = read_offline(&cluster.node_cli(), &cluster.data(1), &cluster.config(1));
    assert!(refused.code == 1 && refused.stderr.contains("restore a backup"), "{refused}");
    assert!(manifest.exists());
}
