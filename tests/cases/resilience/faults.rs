//! Faults around a cluster: clocks, disks, networks, and callers who send too much.

use std::fs::OpenOptions;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;

use bailiwick_node::config::{Config, Overrides};
use bailiwick_policy::command::{Command, Verb};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::{Audience, CredentialKind, Delta, Meta, Object, Secret, Tombstone};
use bailiwick_policy::place::Bounds;
use bailiwick_rpc::api::{ApiError, At, SubmitReply, SubmitRequest, decode_command};
use bailiwick_rpc::token::Token;
use bailiwick_storage::DirectoryRegistry;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::process::NodeProcess;
use bailiwick_tests::harness::*;
use serde_bytes::ByteBuf;

use crate::support::{one_node, settings};

const ORG: &str = "acme";

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_with_a_wrong_clock_stops_no_changes() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(Settings { clocks: true, ..settings() }).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 4).await;
    operator
        .change(&Command::CreateUserGroup {
            org: code(ORG),
            name: code("Pickers"),
            description: "".into(),
            audience: Audience::Employee,
        })
        .await;
    let (token, kind) =
        (Token::generate(), CredentialKind::User { org: code(ORG), user: code("ada") });
    let secret = Secret::TokenHash(token.hash());
    let (_, revision) = operator
        .change(&Command::CreateCredential {
            id: code("ada-1"),
            label: code("ada-1"),
            kind,
            secret,
        })
        .await;
    cluster.reached(revision).await;
    let owner = cluster.caller(1, &Credential::Token(token));
    let tomorrow = Tick(new_id().made_at().0 + 24 * 60 * 60 * 1_000);
    // So large that the leader judges it before it is logged.
    let for_a_day = Command::AssignMembers {
        org: code(ORG),
        group: "Pickers".into(),
        verb: Verb::Add,
        users: vec![code("ada"); 20_000],
        bounds: Bounds { not_before: None, not_after: Some(tomorrow) },
        applications: Vec::new(),
    };
    for (offset, words) in [("+2d", "ahead of"), ("-1h", "behind")] {
        let leader = cluster.leader().await;
        let clock = cluster.node(leader).process.clock();
        progress.phase(&format!("the clock of the leader, node {leader}, is set {offset}"));
        clock.set(offset);
        cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some("Admin"))).await;
        let alarm = format!("the clock of node {leader} is");
        until("an alarm", BOUND, async || {
            let status =
                cluster.node(leader).caller.status(false).await.map_err(|why| why.to_string())?;
            let has_alarm =
                status.alarms.iter().any(|one| one.contains(&alarm) && one.contains(words));
            if has_alarm { Ok(()) } else { Err(format!("{:?}", status.alarms)) }
        })
        .await;
        cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;
        owner.change(&for_a_day).await;

        progress.phase("and right again");
        clock.set("+0");
        cluster.node(2).caller.change(&seed::allocate(ORG, &["s1"], None)).await;
    }
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_lost_its_directory_costs_no_acknowledged_change() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    cluster.equal().await;
    cluster.directories_recorded().await;

    progress.phase("node 3 is down, and a change is acknowledged by 1 and 2");
    cluster.stop(3);
    cluster.leader().await;
    let (receipt, revision) =
        cluster.node(1).caller.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;

    progress.phase("both lose power, and node 2 its disk; 2 and 3 come back");
    cluster.node(1).process.kill();
    cluster.node(2).process.kill();
    std::fs::remove_dir_all(cluster.data(2)).expect("removed");
    cluster.node(3).process.start();
    cluster.node(2).process.start();
    wait_for_last_line(&cluster, 2, "node 2 has lost its data: run `bailiwick cluster replace 2`")
        .await;
    assert!(!cluster.data(2).exists(), "the node has created a data directory");

    progress.phase("with node 1 back, the change is there");
    cluster.start_node(1).await;
    cluster.node(3).caller.forget().await;
    cluster.fresh_node(3).await;
    cluster.reached_by(&[1, 3], revision).await;
    let check = check_of(ORG, "till:s1/t1", "GET", "/v2/tasks", At::AtLeast(receipt));
    assert_eq!(
        cluster.node(3).caller.check(check).await.expect("an answer").reason,
        "permit_group"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_nodes_form_a_cluster_only_once_every_member_has_answered() {
    let progress = Progress::begin();
    progress.phase("a majority of new nodes waits for the third");
    let cluster = Cluster::stopped(settings());
    cluster.start_node(1).await;
    cluster.start_node(2).await;
    wait_until_both_miss_node_3(&cluster).await;

    cluster.start_node(3).await;
    cluster.fresh().await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    cluster.equal().await;
    cluster.directories_recorded().await;

    progress.phase("the same majority loses its disks, and boots before the survivor");
    cluster.nodes().iter().for_each(|node| node.process.kill());
    for id in [1, 2] {
        std::fs::remove_dir_all(cluster.data(id)).expect("removed");
        cluster.start_node(id).await;
    }
    wait_until_both_miss_node_3(&cluster).await;

    cluster.start_node(3).await;
    for id in [1, 2] {
        wait_for_last_line(&cluster, id, "has lost its data").await;
        assert!(!cluster.data(id).exists(), "node {id} has created a data directory");
    }
}

async fn wait_until_both_miss_node_3(cluster: &Cluster) {
    let missing = format!("is new (`{}`", cluster.node(3).peer_addr);
    for id in [1, 2] {
        wait_for_last_line(cluster, id, &missing).await;
        assert!(!cluster.data(id).exists(), "node {id} has created a data directory");
    }
}

/// Waits until the last line of a node's log contains a text.
async fn wait_for_last_line(cluster: &Cluster, id: u64, text: &str) {
    let process = &cluster.node(id).process;
    until(text, BOUND, async || {
        let log = process.log_text();
        let has_text = log.lines().last().is_some_and(|line| line.contains(text));
        has_text.then_some(()).ok_or(process.tail())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_disk_beside_its_node_does_not_take_its_place() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    cluster.directories_recorded().await;
    let node = cluster.others(cluster.leader().await)[0];

    progress.phase(&format!(
        "the disk of node {} is copied while it runs, as by a snapshot of its machine",
        node.id
    ));
    let copy = cluster.directory().join("copy");
    node.process.pause();
    let copied = std::process::Command::new("cp")
        .arg("-a")
        .args([&cluster.data(node.id), &copy])
        .status()
        .expect("`cp` runs");
    node.process.resume();
    assert!(copied.success());
    // On a copied disk the directory has the same inode. Here it has another, as if it had been
    // moved.
    drop(DirectoryRegistry::start(&copy, true).expect("a data directory"));

    progress.phase("a node that is started on the copy, at another address, is refused and ends");
    let mut places = ports::free(3).into_iter().map(|port| format!("127.0.0.1:{port}"));
    let [peer_listen, client_listen, web_listen] = [(); 3].map(|()| places.next());
    let overrides = Overrides {
        data: Some(copy),
        peer_listen,
        client_listen,
        web_listen,
        ..Overrides::default()
    };
    let config = Config::load(&cluster.config(node.id), &overrides).expect("a configuration");
    let file = cluster.directory().join("copy.toml");
    std::fs::write(&file, toml::to_string(&config).expect("TOML")).expect("written");
    let beside =
        NodeProcess::new(&settings().node_program, file, cluster.directory().join("copy.log"));
    beside.start();
    until("the copy to end", BOUND, async || beside.ended().map(drop).ok_or_else(|| beside.tail()))
        .await;
    assert!(
        beside.log_text().contains(&format!("node {} is already running", node.id)),
        "{}",
        beside.tail()
    );

    progress.phase("the node itself is let in again");
    node.process.kill();
    cluster.start_node(node.id).await;
    cluster.fresh_node(node.id).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_no_message_holds_is_refused_before_it_is_logged() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 4).await;

    progress.phase("7.7 MB on the wire that are 8.6 in the log");
    // Most bytes are in one text, which is much quicker to decode than many small values.
    let what = "x".repeat(7_500_000).into();
    let text = Object::Tombstone(Tombstone::new(code(ORG), what, Meta::default()).into());
    let mut changes = vec![Delta { before: None, after: None }; 70_000];
    changes.push(Delta { before: None, after: Some(text) });
    let large = Command::Apply { org: code(ORG), changes };

    // Structs are encoded as lists. Nodes accept that too, and it takes fewer bytes.
    let command = ByteBuf::from(rmp_serde::to_vec(&large).expect("a command"));
    assert!(decode_command(&command).is_ok_and(|decoded| decoded == large));
    for node in cluster.nodes() {
        let request = SubmitRequest {
            command: command.clone(),
            ..request(new_id(), &seed::default(ORG, None))
        };
        // On a busy machine, decoding it can outlast the time that a follower waits for the leader.
        let refused = until("a refusal", BOUND * 4, async || {
            match node.caller.submit(request.clone()).await {
                Ok(reply @ SubmitReply::Unknown { .. }) => Err(format!("{reply:?}")),
                other => Ok(other.expect_err("a refusal")),
            }
        })
        .await;
        assert_eq!(refused.code(), Some(ApiError::BAD_REQUEST), "{refused}");
        assert!(refused.to_string().contains("the change is too large"), "{refused}");
    }

    progress.phase("others' changes go on");
    cluster.node(2).caller.change(&seed::allocate(ORG, &["s1"], Some("Instore"))).await;
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_nobody_reads_stops_no_node() {
    let progress = Progress::begin();
    progress.phase("a node starts whose log is a full pipe");
    let cluster = Cluster::start(one_node()).await;
    let process = &cluster.node(1).process;
    process.kill();
    std::fs::remove_file(process.log()).expect("removed");
    assert!(
        std::process::Command::new("mkfifo")
            .arg(process.log())
            .status()
            .expect("`mkfifo` runs")
            .success()
    );
    let mut pipe = OpenOptions::new()
        .read(true)
        .write(true)
        .custom_flags(libc::O_NONBLOCK)
        .open(process.log())
        .expect("the pipe");
    while pipe.write_all(&[b'\n'; 4_096]).is_ok() {}
    cluster.start_node(1).await;
    // The harness prints the log of a test that fails, and would wait for the pipe.
    std::fs::remove_file(process.log()).expect("removed");

    progress.phase("it answers, and stops on request");
    cluster.fresh_node(1).await;
    cluster.stop(1);
}
