//! `bailiwick cluster upgrade`: refused in a mixed cluster, and interrupted by a crash.

use std::time::Duration;

use super::Shutdown;
use super::run::{Build, ORG, Run};
use bailiwick_tests::harness::upgrade::{self, UPGRADE, UPGRADE_EVENT};

/// The delay of all syncs while the leader is about to be killed. It keeps the command running.
const SYNC_DELAY: Duration = Duration::from_millis(400);

/// Asserts that the command fails, and returns its output.
pub fn assert_refused(run: &Run) -> String {
    let ran = run.cluster.cli(ORG).run(UPGRADE);
    assert!(ran.code > 0, "the upgrade must be refused while an old node remains: {ran}");
    ran.stdout + &ran.stderr
}

/// Raises the cluster version.
pub async fn raise_version(run: &Run) {
    let cli = run.cluster.cli(ORG);
    let old_version = Some(run.old_version.0.into());
    assert_eq!(upgrade::cluster_version(&cli), old_version, "the version must not rise by itself");
    if run.shutdown == Shutdown::Kill {
        kill_leader_during_upgrade(run).await;
    } else {
        cli.expect(0, UPGRADE);
    }
    // After a successful attempt, this one has nothing to do and succeeds too.
    upgrade::complete(&cli).await;
}

/// Asserts that the audit log has one upgrade, despite the refused and repeated attempts.
pub fn assert_upgraded_once(run: &Run) {
    let upgrades = run.events.iter().filter(|event| *event == UPGRADE_EVENT).count();
    assert_eq!(upgrades, 1, "{:#?}", run.events);
}

async fn kill_leader_during_upgrade(run: &Run) {
    let cluster = &run.cluster;
    let cli = cluster.cli(ORG);
    // A dry run takes about as long as the command needs to reach the point of proposing.
    let dry_runs = (0..3).map(|_| cli.expect(0, &["cluster", "upgrade", "--dry-run"]).took);
    let preparation = dry_runs.min().expect("three runs");
    let old_version = Some(run.old_version.0.into());
    assert_eq!(upgrade::cluster_version(&cli), old_version, "a dry run must change nothing");
    let leader = cluster.leader().await;
    let set_delay = |delay: Duration| {
        cluster.nodes().iter().for_each(|node| node.process.slow_sync().set(delay));
    };

    set_delay(SYNC_DELAY);
    let command = tokio::task::spawn_blocking(move || cli.run(UPGRADE));
    tokio::time::sleep(preparation + SYNC_DELAY / 2).await;
    let was_running = !command.is_finished();
    cluster.node(leader).process.kill();
    set_delay(Duration::ZERO);

    run.start_node(leader, Build::New).await;
    let ran = command.await.expect("the command ends");
    assert!(was_running, "the command ended before the leader was killed: {ran}");
    eprintln!("   killed leader {leader} during `cluster upgrade`, which exited with {}", ran.code);
}
