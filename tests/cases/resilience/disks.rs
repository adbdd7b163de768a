//! Snapshots, and disks that have no room for them.

use std::time::Duration;

use bailiwick_policy::command::{Command, PutMode, StoreRow};
use bailiwick_rpc::api::{ApiError, NodeStatus, SubmitReply};
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::*;
use tokio::time::interval;

use crate::support::settings;

const ORG: &str = "acme";

/// On a disk of 1,000 MiB, commands that add data are refused when less than 50 MiB are free. A
/// snapshot must leave half of that free.
#[tokio::test(flavor = "multi_thread")]
async fn full_disks_end_no_node() {
    let progress = Progress::begin();
    if let Some(why) = Disk::unsupported() {
        return progress.skipped(&why);
    }
    progress.phase("establish");
    let mut small = Settings { disks: Some(1_000), ..settings() };
    small.raft.snapshot_log_bytes = 16 * 1024;
    let cluster = Cluster::start(small).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;

    progress.phase("it is full, and a snapshot is due");
    (1..=3).for_each(|node| cluster.disk(node).fill(15));
    full_disks_raise_an_alarm_and_refuse_growth(&cluster).await;
    let before: Vec<u64> =
        cluster.status(false).await.iter().map(|status| status.snapshot).collect();

    progress.phase("the fuller the disks are, the less is accepted, and no node exits");
    smaller_and_more_urgent_changes_are_accepted_longer(&progress, &cluster).await;
    assert!(cluster.nodes().iter().all(|node| node.process.ended().is_none()));

    progress.phase("there is room again");
    cluster.disk(3).empty();
    snapshots_and_growth_resume(&cluster, &before).await;
    cluster.equal().await;
}

async fn full_disks_raise_an_alarm_and_refuse_growth(cluster: &Cluster) {
    until("each node reports that it has no room for a snapshot", BOUND, async || {
        for group in ["Admin", "Instore"] {
            cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some(group))).await;
        }
        let all = cluster.status(false).await;
        let has_alarm = |status: &NodeStatus| {
            status
                .alarms
                .iter()
                .any(|alarm| alarm.contains("snapshot failed") && alarm.contains("MiB free"))
        };
        if all.iter().all(has_alarm) {
            Ok(())
        } else {
            Err(format!("{:?}", all.iter().map(|status| &status.alarms).collect::<Vec<_>>()))
        }
    })
    .await;

    let refused = cluster
        .node(2)
        .caller
        .submit(request(new_id(), &seed::stores(ORG, ["new"])))
        .await
        .expect_err("a refusal");
    assert_eq!(refused.code(), Some(ApiError::DISK_FULL), "{refused}");
}

/// Returns whether node 2 accepts a command, or refuses it because a disk is full.
async fn is_accepted(cluster: &Cluster, command: &Command) -> Result<bool, String> {
    match cluster.node(2).caller.submit(request(new_id(), command)).await {
        Err(why) if why.code() == Some(ApiError::DISK_FULL) => Ok(false),
        Err(why) => Err(why.to_string()),
        Ok(SubmitReply::Unknown { message }) => Err(message),
        Ok(_) => Ok(true),
    }
}

async fn smaller_and_more_urgent_changes_are_accepted_longer(
    progress: &Progress,
    cluster: &Cluster,
) {
    let edits = StoreRow { name: Some(code("Again")), ..StoreRow::new(code("s1")) };
    let large =
        Command::PutStores { org: code(ORG), mode: PutMode::Edit, rows: vec![edits; 10_000] };
    let small = seed::allocate(ORG, &["s1"], Some("Instore"));
    let urgent = Command::Suspend { target: seed::store_id(ORG, "s2") };

    // 50, 12 and 6 MiB are the limits on this disk.
    for (free, expected) in
        [(15, [false, true, true]), (9, [false, false, true]), (4, [false, false, false])]
    {
        (1..=3).for_each(|node| {
            cluster.disk(node).empty();
            cluster.disk(node).fill(free);
        });
        until(&format!("what is taken with {free} MiB free"), BOUND, async || {
            let seen = [
                is_accepted(cluster, &large).await?,
                is_accepted(cluster, &small).await?,
                is_accepted(cluster, &urgent).await?,
            ];
            if seen == expected { Ok(()) } else { Err(format!("large, small, urgent: {seen:?}")) }
        })
        .await;
    }

    progress.phase("a revocation needs only a quorum with space");
    (1..=2).for_each(|node| cluster.disk(node).empty());
    until("only the urgent change is taken", BOUND, async || {
        let seen = [is_accepted(cluster, &small).await?, is_accepted(cluster, &urgent).await?];
        if seen == [false, true] { Ok(()) } else { Err(format!("small, urgent: {seen:?}")) }
    })
    .await;
}

async fn snapshots_and_growth_resume(cluster: &Cluster, before: &[u64]) {
    until("each node has a new snapshot", BOUND, async || {
        let all = cluster.status(false).await;
        let done = all.iter().zip(before).all(|(status, before)| {
            status.snapshot > *before
                && !status.alarms.iter().any(|alarm| alarm.contains("snapshot"))
        });
        if done { Ok(()) } else { Err(format!("{all:#?}")) }
    })
    .await;

    until("stores are taken again", BOUND, async || {
        let taken =
            cluster.node(2).caller.submit(request(new_id(), &seed::stores(ORG, ["new"]))).await;
        taken.map(drop).map_err(|why| why.to_string())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn after_an_import_small_changes_make_no_snapshots() {
    let progress = Progress::begin();
    progress.phase("establish: an import makes a snapshot due");
    let mut few = settings();
    few.raft.snapshot_log_bytes = 16 * 1024;
    let cluster = Cluster::start(few).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    cluster.node(1).caller.change(&seed::stores(ORG, (0..2_000).map(|n| format!("i{n}")))).await;
    let logged = cluster.status(false).await.iter().map(|status| status.last_log).max();
    until("the snapshot", BOUND, async || {
        let all = cluster.status(false).await;
        if all.iter().all(|status| Some(status.snapshot) >= logged) {
            Ok(())
        } else {
            Err(format!("{all:#?}"))
        }
    })
    .await;
    let snapshots = async || {
        cluster.status(false).await.iter().map(|status| status.snapshot).collect::<Vec<_>>()
    };
    let before = snapshots().await;

    progress.phase("small changes, while each node looks several times whether a snapshot is due");
    let mut pace = interval(Duration::from_millis(250));
    for group in ["Admin", "Instore"].into_iter().cycle().take(15) {
        pace.tick().await;
        cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some(group))).await;
    }
    assert_eq!(snapshots().await, before);
}
