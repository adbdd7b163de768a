//! Backups and restorations of real clusters, and a cluster that goes on from a single node.

use std::path::Path;

use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{ApiError, At, MemberChange, MemberChangeRequest, Receipt, WatchRequest};
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";

fn text(path: &Path) -> String {
    path.display().to_string()
}

/// The reason of a check with an old receipt, or the error.
async fn check_with_receipt(cluster: &Cluster, node: u64, receipt: &Receipt) -> String {
    let check = check_of(ORG, "till:s1/t1", "GET", "/v2/tasks", At::AtLeast(receipt.clone()));
    match cluster.node(node).caller.check(check).await {
        Ok(reply) => reply.reason,
        Err(refused) => refused.to_string(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_that_lost_every_disk_comes_back_from_its_backup() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 64).await;

    progress.phase("a backup under load is complete, and has all that was acknowledged before");
    back_up_under_load(&cluster).await;

    progress.phase("a backup of an idle cluster has the cluster's content");
    let (revision, content, _) = cluster.equal().await;
    back_up_while_idle(&cluster, revision, &content);
    let (lost, last) = cluster.node(1).caller.change(&seed::org("lost")).await;

    progress.phase("a backup of what a killed node has on its disk has all that was acknowledged");
    cluster.reached(last).await;
    cluster.nodes().iter().for_each(|node| node.process.kill());
    let verified = back_up_from_disk(&cluster, "left");
    assert!(verified.stdout.contains(&format!("revision {last},")), "{verified}");

    progress.phase("every node's data is lost");
    for node in cluster.nodes() {
        std::fs::remove_dir_all(cluster.data(node.id)).expect("removed");
    }

    progress.phase("a damaged backup, or one for another node, is refused and leaves no data");
    invalid_restores_are_refused(&cluster);

    progress
        .phase("restored on node 1, all nodes come up as one cluster with the backup's content");
    restore_and_start(&cluster).await;
    let (now, same, _) = cluster.equal().await;
    assert_eq!(
        (now.0, same),
        (revision.0 + 1, content),
        "its own entry in the audit is all that came"
    );

    progress.phase("older receipts are refused, and an older watcher must read again");
    older_receipts_are_refused(&cluster, &lost).await;
    assert_eq!(last, now, "the new cluster has as many changes as the watcher has seen");
    older_watchers_must_read_again(&cluster, lost, now).await;

    progress.phase("it accepts changes, and each node's audit chain is intact");
    let changed = change_and_verify_audit_logs(&cluster).await;

    progress.phase("a stopped node's data makes a backup too");
    let verified = back_up_from_disk(&cluster, "stopped");
    assert!(verified.stdout.contains(&format!("revision {changed}")), "{verified}");
}

/// The path of the backup file with this name.
fn backup_path(cluster: &Cluster, name: &str) -> String {
    text(&cluster.directory().join(name))
}

fn verify(cluster: &Cluster, name: &str) -> Ran {
    cluster.node_cli().expect(0, &["backup", "verify", &backup_path(cluster, name)])
}

fn restore(cluster: &Cluster, name: &str, node: u64) -> Ran {
    let config = text(&cluster.config(node));
    cluster.node_cli().run(&["backup", "restore", &backup_path(cluster, name), "--config", &config])
}

/// Backs up the data directory of node 2, which must not run. Returns the output of `verify`.
fn back_up_from_disk(cluster: &Cluster, name: &str) -> Ran {
    let path = backup_path(cluster, name);
    cluster.node_cli().expect(0, &["backup", "create", &path, "--data", &text(&cluster.data(2))]);
    verify(cluster, name)
}

async fn back_up_under_load(cluster: &Cluster) {
    let stores = seed::codes(64);
    let stream = Stream::start(ORG, stores.chunks(16), &[Route::Client(cluster.client())]);
    stream.acknowledged(50).await;
    let (_, before) = cluster.node(2).caller.change(&seed::org("before")).await;
    let busy =
        cluster.cli(ORG).expect(0, &["cluster", "backup", &backup_path(cluster, "busy"), "--json"]);
    stream.acknowledged(20).await;
    stream.end().await;

    assert!(busy.field("revision").as_u64() >= Some(before.0), "{busy}");
    verify(cluster, "busy");
}

/// Writes the backup `quiet`, which the later steps restore.
fn back_up_while_idle(cluster: &Cluster, revision: Revision, content: &str) {
    let quiet = cluster.cli(ORG).expect(0, &["cluster", "backup", &backup_path(cluster, "quiet")]);
    let verified = verify(cluster, "quiet");
    assert!(
        verified.stdout.contains(&format!("revision {revision}, content {content}")),
        "{verified}"
    );
    assert_eq!(quiet.stdout.lines().last(), verified.stdout.lines().last(), "the same SHA-256");
}

fn invalid_restores_are_refused(cluster: &Cluster) {
    let file = |name: &str| cluster.directory().join(name);
    let whole = std::fs::read(file("quiet")).expect("a backup");
    let mut rotten = whole.clone();
    rotten[whole.len() / 2] ^= 1;
    std::fs::write(file("cut"), &whole[..whole.len() - 9]).expect("written");
    std::fs::write(file("rotten"), rotten).expect("written");
    std::fs::write(file("foreign"), "org: acme\nthis is no backup\n").expect("written");

    for (name, node, why) in [
        ("cut", 1, "truncated"),
        ("rotten", 1, "checksum"),
        ("foreign", 1, "not a snapshot file"),
        ("quiet", 2, "restore on node 1"),
    ] {
        let refused = restore(cluster, name, node);
        assert!(refused.code == 1 && refused.stderr.contains(why), "{name}: {refused}");
        assert!(
            !cluster.data(node).join("identity").exists()
                && !cluster.data(node).join("raft").exists(),
            "{name}"
        );
    }
}

async fn restore_and_start(cluster: &Cluster) {
    let restored = restore(cluster, "quiet", 1);
    assert_eq!(restored.code, 0, "{restored}");
    let twice = restore(cluster, "quiet", 1);
    assert!(twice.code == 1 && twice.stderr.contains("already contains a node's data"), "{twice}");

    for node in [3, 2, 1] {
        cluster.start_node(node).await;
    }
    cluster.fresh().await;
}

async fn older_receipts_are_refused(cluster: &Cluster, lost: &Receipt) {
    for node in 1..=3 {
        let error = check_with_receipt(cluster, node, lost).await;
        assert!(
            error.contains(ApiError::BAD_REQUEST)
                && error.contains("issued before the cluster was restored"),
            "{error}"
        );
    }
}

/// The receipt `lost` is of the old cluster, and has the same revision as the restored one, `now`.
async fn older_watchers_must_read_again(cluster: &Cluster, lost: Receipt, now: Revision) {
    for (from, receipt) in [(Revision(now.0 + 1), None), (now, Some(lost))] {
        let watch = WatchRequest {
            from: Some(from),
            receipt,
            max: 10,
            wait_ms: 10_000,
            ..WatchRequest::default()
        };
        assert_eq!(
            cluster.node(2).caller.watch(watch).await.expect("an answer").compacted,
            Some(now)
        );
    }
}

/// Leaves every node stopped, and returns the revision of the change.
async fn change_and_verify_audit_logs(cluster: &Cluster) -> Revision {
    let (receipt, changed) =
        cluster.node(3).caller.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;
    cluster.reached(changed).await;
    assert_eq!(check_with_receipt(cluster, 2, &receipt).await, "permit_group");

    for node in 1..=3 {
        cluster.stop(node);
        let verified = cluster
            .node_cli()
            .expect(0, &["audit", "verify", "--data", &text(&cluster.data(node))]);
        assert!(verified.stdout.contains(&format!("revisions 1 to {changed}")), "{verified}");
    }
    changed
}

#[tokio::test(flavor = "multi_thread")]
async fn one_node_that_is_left_is_made_a_cluster_again() {
    let progress = Progress::begin();
    progress.phase("establish");
    let mut cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    let (receipt, revision) =
        cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;
    let (_, content, _) = cluster.equal().await;

    progress.phase("nodes 1 and 2 are lost; without the explicit word nothing is changed");
    cluster.node(1).process.kill();
    cluster.node(2).process.kill();
    let config = text(&cluster.config(3));
    let force = ["force-new-cluster", "--config", &config];
    let node_cli = cluster.node_cli();
    let running = node_cli.expect(1, &force);
    assert!(running.stderr.contains("in use by a running node"), "{running}");
    cluster.node(3).process.kill();
    for words in [&force[..], &[&force[..], &["--confirm", "other"]].concat()] {
        let warned = node_cli.expect(1, words);
        assert!(
            warned.stderr.contains("LOST")
                && warned.stderr.contains("Nothing was changed")
                && warned.stderr.contains("--confirm tests"),
            "{warned}"
        );
    }

    progress.phase("with it, node 3 is a cluster that takes changes, also from a copy of its disk");
    let (data, original) = (cluster.data(3), cluster.directory().join("original"));
    std::fs::rename(&data, &original).expect("renamed");
    let copied = std::process::Command::new("cp")
        .arg("-a")
        .args([&original, &data])
        .status()
        .expect("`cp` runs");
    assert!(copied.success());
    node_cli.expect(0, &[&force[..], &["--confirm", "tests"]].concat());
    cluster.start_node(3).await;
    cluster.fresh_node(3).await;

    progress.phase("without the word, a sole member keeps its guard against copies");
    cluster.node(3).process.kill();
    assert!(data.join("folders").exists());
    let sole = node_cli.expect(0, &force);
    assert!(sole.stdout.contains("already the only member") && data.join("folders").exists());
    cluster.start_node(3).await;
    cluster.fresh_node(3).await;
    let status = cluster.node(3).caller.status(true).await.expect("its status");
    assert_eq!((status.revision.0, status.content_hash), (revision.0 + 1, Some(content)));
    assert!(
        check_with_receipt(&cluster, 3, &receipt)
            .await
            .contains("issued before the cluster was restored")
    );
    let (_, changed) =
        cluster.node(3).caller.change(&seed::allocate(ORG, &["s2"], Some("Instore"))).await;

    progress.phase("nodes that were left over are refused, and mix nothing in");
    cluster.start_node(1).await;
    cluster.start_node(2).await;
    until("node 1 reports the other incarnation", BOUND, async || {
        let seen =
            cluster.node(1).caller.cluster_status(false).await.map_err(|why| why.to_string())?;
        let error = seen.nodes.iter().find(|node| node.id == 3).and_then(|node| node.error.clone());
        if error.as_ref().is_some_and(|error| error.contains("incarnation")) {
            Ok(())
        } else {
            Err(format!("{error:?}"))
        }
    })
    .await;
    let left: Vec<Node> = [1, 2].into_iter().map(|id| cluster.remove_node(id)).collect();
    let status = cluster.node(3).caller.status(false).await.expect("its status");
    assert_eq!(
        (status.revision, status.leader, status.members.len()),
        (changed, Some(3), 1),
        "{status:#?}"
    );
    left.iter().for_each(|node| node.process.kill());

    progress.phase("a new node is added, and gets all of it");
    let id = cluster.add_node();
    let (peer, client) = (cluster.node(id).peer_addr.clone(), cluster.node(id).client_addr.clone());
    for change in [MemberChange::Add { id, peer, client }, MemberChange::Promote { id }] {
        until("the members are changed", BOUND, async || {
            let request =
                MemberChangeRequest { change: change.clone(), dry_run: false, reason: None };
            cluster
                .node(3)
                .caller
                .change_members(request)
                .await
                .map(drop)
                .map_err(|why| why.to_string())
        })
        .await;
    }
    cluster.fresh().await;
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_left_over_from_before_keeps_no_new_one_out_for_good() {
    let progress = Progress::begin();
    progress.phase("establish, and take a backup");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    let file = text(&cluster.directory().join("backup"));
    cluster.cli(ORG).expect(0, &["cluster", "backup", &file]);
    cluster.directories_recorded().await;

    progress.phase("two nodes lose their data; the backup is restored while the third runs on");
    for id in [1, 2] {
        cluster.node(id).process.kill();
        std::fs::remove_dir_all(cluster.data(id)).expect("removed");
    }
    cluster
        .node_cli()
        .expect(0, &["backup", "restore", &file, "--config", &text(&cluster.config(1))]);
    cluster.node(1).process.start();
    cluster.node(2).process.start();
    cluster.node(2).process.wait_for_log("If a backup was restored, stop the old nodes").await;

    progress.phase("once that one is gone, all nodes are one cluster");
    cluster.node(3).process.kill();
    std::fs::remove_dir_all(cluster.data(3)).expect("removed");
    cluster.start_node(3).await;
    cluster.fresh().await;
    cluster.equal().await;
}
