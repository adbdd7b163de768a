//! Clusters with the default timing whose disks are slow to sync.

use bailiwick_rpc::api::At;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::*;

use crate::support::default_settings;

const ORG: &str = "acme";

/// Restarts all nodes, with syncs of the Raft log that take this many more milliseconds.
async fn restart_with_syncs_of(cluster: &Cluster, ms: u64) {
    let delays = ["vote_sync", "append_sync", "purge"].map(|at| format!("{at}.before:delay:{ms}"));
    for node in cluster.nodes() {
        node.process.kill();
        node.process.set_env("BAILIWICK_FAILPOINT", Some(&delays.join(",")));
    }
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn syncs_of_500_ms_elect_a_leader_and_fail_no_check() {
    let progress = Progress::begin();
    let cluster = Cluster::start(default_settings()).await;
    let revision = seed::retailer(&cluster.node(1).caller, ORG, 2).await;
    cluster.reached(revision).await;

    progress.phase("the cluster starts on slow disks");
    restart_with_syncs_of(&cluster, 500).await;
    cluster.fresh().await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    let checks: Vec<CheckLoop> =
        followers.iter().map(|node| CheckLoop::start(&cluster, node.id, ORG, 1)).collect();

    progress.phase("the leader stays, and serves read indexes, while the disks are always busy");
    let term = cluster.node(leader).caller.status(false).await.expect("a status").term;
    let write = async |prefix: &str| {
        for nth in 0..3 {
            cluster.node(leader).caller.change(&seed::org(&format!("{prefix}{nth}"))).await;
        }
    };
    let read = async {
        loop {
            let check = check_of(ORG, "till:s1/t1", "GET", "/v2/customers/42", At::Linearizable);
            let reply = cluster.node(leader).caller.check(check).await.expect("an answer");
            assert_eq!(reply.decision, "permit", "{reply:?}");
            pause().await;
        }
    };
    tokio::select! {
        _written = async { tokio::join!(write("east"), write("west")) } => {}
        () = read => {}
    }
    assert_eq!(cluster.node(leader).caller.status(false).await.expect("a status").term, term);

    progress.phase("the leader is killed");
    cluster.node(leader).process.kill();
    let (_, revision) = cluster.node(cluster.leader().await).caller.change(&seed::org("new")).await;
    cluster.reached_by(&[followers[0].id, followers[1].id], revision).await;
    for check in checks {
        assert!(check.end().await > 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_alarm_names_the_slow_disk_while_there_is_no_leader() {
    let progress = Progress::begin();
    let cluster = Cluster::start(default_settings()).await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, ORG, 1).await;
    let (key, revision) = Gateway::credential(&node.caller, ORG).await;
    cluster.reached(revision).await;

    progress.phase("a vote takes longer to sync than a candidate waits for it");
    restart_with_syncs_of(&cluster, 1_500).await;
    let directory = cluster.data(1).display().to_string();
    let alarm = until("the alarm", BOUND, async || {
        let status = node.caller.status(false).await.map_err(|why| why.to_string())?;
        let slow = status.alarms.iter().find(|alarm| alarm.contains("is slow"));
        match (slow, status.leader) {
            (Some(alarm), None) => Ok(alarm.clone()),
            (_, leader) => Err(format!("leader {leader:?}, alarms {:?}", status.alarms)),
        }
    })
    .await;
    for part in ["the disk of node 1", "a sync takes 1", &directory, "`raft.election_ms_min`"] {
        assert!(alarm.contains(part), "{alarm}");
    }

    progress.phase("the CLI, the metrics and the log show it");
    let shown = cluster.cli(ORG).run(&["cluster", "status", "--json"]).json().to_string();
    assert!(shown.contains("the disk of node 1 is slow") && shown.contains(&directory), "{shown}");

    let bearer = format!("Bearer {}", key.reveal());
    let web = Web::new(&node.web_addr, Some(&cluster.ca()));
    let reply = web.send("GET", "/metrics", &[("authorization", &bearer)], "").await;
    let scrape = reply.expect("a response").text();
    let series = format!("bailiwick_slow_disk_sync_seconds{{directory=\"{directory}\"}} ");
    let seconds = scrape.lines().find_map(|line| line.strip_prefix(&series)?.parse::<f64>().ok());
    assert!(seconds.is_some_and(|seconds| seconds >= 1.5), "{scrape}");

    until("the log line", BOUND, async || {
        let log = node.process.log_text();
        let is_logged =
            log.lines().any(|line| line.contains("is slow") && line.contains(&directory));
        if is_logged { Ok(()) } else { Err(node.process.tail()) }
    })
    .await;
}
