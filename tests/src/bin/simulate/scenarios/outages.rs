//! What operators are promised while nodes, disks or names fail.

use std::time::Duration;

use bailiwick_client::Change;
use bailiwick_rpc::api::At;
use bailiwick_rpc::net::Net;
use bailiwick_storage::engine::Database;
use bailiwick_tests::harness::seed;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::{change, has_alarm, roles};
use crate::faults::Fault;
use crate::history::Answer;
use crate::network::Network;
use crate::node::Crash;
use crate::scheduler::now;
use crate::workload::{ORG, Workload, allocation};
use crate::world::{World, eventually};

const STALENESS_BOUND: Duration = Duration::from_secs(5);

pub async fn majority_lost(world: &'static World, workload: &Workload) {
    for (survivor, zone) in [(0, "north"), (1, "south")] {
        let alone = roles(world)[survivor];
        let others = world.installed().into_iter().filter(|it| *it != alone);
        let faults: Vec<Fault> = match survivor {
            0 => others.map(Fault::Pause).collect(),
            _ => vec![Fault::Kill(others.collect())],
        };
        for fault in &faults {
            fault.begin(world).await;
        }

        // A follower notices the leader's death within a few milliseconds. Until then it forwards
        // changes, whose outcome is unknown.
        sleep(Duration::from_millis(10)).await;

        let client = world.direct(alone);
        let with_id =
            |command| Change { request_id: Some(client.new_request_id()), ..Change::new(command) };
        let early = with_id(seed::zones(ORG, &[zone]));
        let checks = async {
            let lost = now();
            while workload.read(alone, At::Local).await {
                assert!(now() - lost <= STALENESS_BOUND, "a check was decided beyond the bound");
                sleep(Duration::from_millis(20)).await;
            }
            assert!(now() - lost > STALENESS_BOUND * 9 / 10, "checks ended before the bound");
        };
        let (answer, ()) = tokio::join!(workload.submit(client, early.clone()), checks);
        // The leader cannot know yet that it is alone, and proposes the change.
        assert_eq!(answer, [Answer::Unknown, Answer::NotSent][survivor]);
        assert!(!workload.read(alone, At::Linearizable).await);
        assert!(!workload.read(alone, At::Local).await);
        let late = with_id(seed::concepts(ORG, &[zone]));
        assert_eq!(workload.submit(client, late).await, Answer::NotSent);

        for fault in &faults {
            fault.end(world).await;
        }
        world.converge().await;
        assert!(matches!(workload.submit(client, early).await, Answer::Changed(_)));
    }
}

pub async fn hung_disk(world: &'static World, workload: &Workload) {
    let [leader, follower, _] = roles(world);
    let hang = Fault::HungDisk(leader);
    hang.begin(world).await;
    let hung = now();
    change(world, workload, follower).await;
    assert!(now() - hung < Duration::from_secs(3), "the change took {:?}", now() - hung);
    assert_ne!(world.leader(), Some(leader));
    let alarm = format!("the disk of node {leader} has not responded");
    eventually("the alarm", async || has_alarm(world, leader, &alarm).await).await;

    let run = world.run(leader).expect("it is running");
    let stopping = timeout(Duration::from_secs(15), world.stop(leader));
    stopping.await.expect("a node exits soon after SIGTERM, even if its disk hangs");
    assert_eq!(run.process.exit(), Some(&Err("aborted".to_owned())));
    hang.end(world).await;
    world.start_node(leader);
    world.converge().await;
}

pub async fn unsynced_state(world: &'static World, workload: &Workload) {
    let [leader, follower, _] = roles(world);
    // A power loss sometimes spares the unsynced writes.
    for _ in 0..3 {
        // The state is synced once a second, so the second change is only written.
        change(world, workload, leader).await;
        sleep(Duration::from_millis(100)).await;
        let hang = Fault::HungDatabase(follower, Database::State);
        hang.begin(world).await;
        change(world, workload, leader).await;

        // A snapshot is due, and without space the follower purges all that it covers.
        sleep(Duration::from_secs(2)).await;
        Fault::FullDisk(vec![follower], 1).inject(world, Duration::from_secs(2)).await;
        hang.end(world).await;
        world.converge().await;
        sleep(Duration::from_secs(3)).await;
    }
}

pub async fn slow_disks(world: &'static World, workload: &Workload) {
    Fault::SlowDisk(world.installed(), Duration::from_millis(500)).begin(world).await;
    Fault::Kill(world.installed()).inject(world, Duration::ZERO).await;
    world.converge().await;
    let [leader, follower, other] = roles(world);
    let term = world.status(leader).await.expect("a status").term;
    let check = async |machine, at: At| loop {
        assert!(workload.read(machine, at.clone()).await, "a check on machine {machine} failed");
        sleep(Duration::from_millis(50)).await;
    };
    let write = async || {
        for _ in 0..10 {
            change(world, workload, leader).await;
        }
    };
    tokio::select! {
        _ = async { tokio::join!(write(), write()) } => {}
        () = check(leader, At::Linearizable) => {}
    }
    assert_eq!(world.status(leader).await.expect("a status").term, term);

    world.crash(leader, Crash::Kill);
    tokio::select! {
        () = change(world, workload, follower) => {}
        () = check(follower, At::Local) => {}
        () = check(other, At::Local) => {}
    }
    world.start_node(leader);
    world.converge().await;
}

pub async fn unreachable_node(world: &'static World, workload: &Workload) {
    let [leader, follower, _] = roles(world);
    let is_ready = async |machine| {
        let response = get(machine, "/readyz").await;
        if response.starts_with("HTTP/1.1 200") { Ok(()) } else { Err(response) }
    };
    let stale_name = Fault::StaleName(follower);
    stale_name.begin(world).await;
    Fault::Shutdown(follower).inject(world, Duration::ZERO).await;
    // The node is fresh at first. After it has missed a change, it serves stale answers.
    for _ in 0..2 {
        sleep(Duration::from_secs(10)).await;
        let response = is_ready(follower).await.expect_err("no peer can reach the node");
        assert!(response.contains("the leader has not contacted this node"), "{response}");
        assert!(get(follower, "/metrics").await.contains("\nbailiwick_ready 0"));
        change(world, workload, leader).await;
    }
    is_ready(leader).await.expect("the leader is ready");

    stale_name.end(world).await;
    eventually("the node is ready", async || is_ready(follower).await).await;
}

/// The response of a machine's plain HTTP listener.
async fn get(machine: usize, path: &str) -> String {
    let address = format!("machine-{machine}:7430");
    let mut connection = Network.connect(&address).await.expect("a connection");
    let request = format!("GET {path} HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n");
    connection.write_all(request.as_bytes()).await.expect("a request");
    let mut response = String::new();
    connection.read_to_string(&mut response).await.expect("a response");
    response
}

pub async fn freed_disk(world: &'static World, workload: &Workload) {
    let [leader, follower, _] = roles(world);
    let full = Fault::FullDisk(vec![follower], 10);
    full.begin(world).await;
    let submit = || workload.submit(world.direct(leader), Change::new(allocation()));
    for attempt in 0.. {
        if submit().await.revision().is_none() {
            break;
        }
        assert!(attempt < 100, "a follower's full disk restricts no change");
        sleep(Duration::from_millis(100)).await;
    }
    full.end(world).await;
    sleep(Duration::from_millis(1_500)).await;
    change(world, workload, leader).await;
}
