//! Restarts of the nodes, one by one or all at once.

use std::time::Duration;

use bailiwick_rpc::api::{MemberChange, MemberChangeRequest};

use super::run::{Build, LOAD_MIN, Run, Stage};
use bailiwick_tests::harness::{BOUND, enough, until};

/// How long the writers may need to fill the log for two snapshots.
const PURGE_WITHIN: Duration = Duration::from_secs(180);
/// More log entries than a stopped node can be ahead of the others.
const IN_FLIGHT_MAX: u64 = 16;

/// Replaces all nodes, which run the other build, by `build`.
///
/// Node 1 goes down as a follower and catches up from a snapshot of the other build. Nodes 2 and 3
/// go down as leaders. Both builds lead in both mixed configurations.
pub async fn replace_nodes(run: &Run, stage: &Stage, build: Build) {
    lead(run, stage, 2).await;
    run.shut_down(1);
    let missed = purge_log(run).await;
    rejoin(run, stage, 1, build).await;
    run.cluster.installed_snapshot(1, missed).await;
    // Until a new node leads, it applies the entries of the cluster's original version.
    stage.writers.acknowledged(LOAD_MIN).await;
    lead(run, stage, 1).await;

    lead(run, stage, 2).await;
    run.shut_down(2);
    stage.writers.acknowledged(LOAD_MIN).await;
    rejoin(run, stage, 2, build).await;
    lead(run, stage, 2).await;

    lead(run, stage, 3).await;
    run.shut_down(3);
    stage.writers.acknowledged(LOAD_MIN).await;
    rejoin(run, stage, 3, build).await;
}

/// Starts a node, and waits until it has caught up. Releases are built without optimisation, so an
/// old node may never catch up with new ones that commit at full speed.
async fn rejoin(run: &Run, stage: &Stage, id: u64, build: Build) {
    stage.writers.set_throttled(build == Build::Old);
    run.start_node(id, build).await;
    stage.writers.set_throttled(false);
}

/// Kills all nodes at once, and starts `build` on them. From the kill until they have recovered,
/// nginx may answer 503 instead of permitting a request.
pub async fn kill_all(run: &Run, stage: &mut Stage, build: Build) {
    stage.tally = run.checks.take();
    run.cluster.nodes().iter().for_each(|node| node.process.kill());
    for id in 1..=3 {
        run.spawn(id, build).await;
    }
    run.cluster.fresh().await;
    run.checks.permitted(LOAD_MIN).await;

    let outage = run.checks.take();
    stage.tally.permitted += outage.permitted;
    for failure in outage.failures {
        match failure {
            (Some(503), _) => stage.unavailable += 1,
            other => stage.tally.failures.push(other),
        }
    }
    assert!(stage.unavailable > 0, "no check noticed that all nodes were down");
}

/// Makes a node the leader, and waits until it has committed some writes in one term.
async fn lead(run: &Run, stage: &Stage, id: u64) {
    let cluster = &run.cluster;
    let status = async || cluster.node(id).caller.status(false).await.map_err(|e| e.to_string());
    until(&format!("node {id} leads"), 2 * BOUND, async || {
        let leader = cluster.leader().await;
        if leader != id {
            let change = MemberChange::Transfer { to: Some(id) };
            let request = MemberChangeRequest { change, dry_run: false, reason: None };
            let caller = &cluster.node(leader).caller;
            caller.change_members(request).await.map_err(|error| error.to_string())?;
        }
        let before = status().await?;
        stage.writers.acknowledged(LOAD_MIN).await;
        let after = status().await?;
        if before.state == "leader" && after.state == "leader" && before.term == after.term {
            Ok(())
        } else {
            Err(format!("{} in term {}", after.state, after.term))
        }
    })
    .await;
}

/// Waits until nodes 2 and 3 have purged entries that the stopped node 1 lacks. Returns an index
/// beyond the end of its log.
async fn purge_log(run: &Run) -> u64 {
    let running = run.cluster.running(false).await;
    let end = running.iter().map(|status| status.last_log).max().expect("a running node");
    let missed = end + IN_FLIGHT_MAX;
    for id in [2, 3] {
        until(&format!("node {id} purges its log"), PURGE_WITHIN, async || {
            let status = run.cluster.node(id).caller.status(false).await;
            enough(status.map_err(|error| error.to_string())?.purged, missed + 1)
        })
        .await;
    }
    missed
}
