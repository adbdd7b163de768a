//! One org attacks two of three nodes with every call that its credentials allow, as fast as it can. Checks and changes of another
//! org go on. `scripts/bench hostile` measures how long they take.

use std::path::Path;
use std::time::{Duration, Instant};

use bailiwick_client::{Client, ClientConfig};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::outcome::Change;
use bailiwick_rpc::api::{ApiError, At, OutcomeReply, SubmitReply, SubmitRequest};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::flood::{self, Attack, Flood, HONEST, HOSTILE, written};
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::*;

use crate::support::settings;

/// Attacks, and how often is measured before and during each. The medians are told.
const TURNS: usize = if cfg!(debug_assertions) { 1 } else { 4 };
const MEASURED: usize = if cfg!(debug_assertions) { 1 } else { 8 };
/// Checks and changes of the honest org that must be answered during the attack.
const CHECKS: usize = 1_000;
const CHANGES: usize = 50;
/// The memory that a node may use at the end. Without limits on requests, nodes used several times as much.
const RESIDENT_BYTES_MAX: u64 = 3 << 30;

/// Checks of the honest org on one node, one after the other: each is permitted. Returns how long they took.
async fn checks(caller: &Caller, count: usize) -> Vec<Duration> {
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        let asked = Instant::now();
        let reply = caller.check(check_of(HONEST, "till:s1/t1", "GET", "/v2/customers/42", At::Local)).await.expect("an answer");
        assert_eq!(reply.decision, "permit", "{reply:?}");
        times.push(asked.elapsed());
    }
    times
}

/// Changes of the honest org, one after the other, by the client: each is committed. Returns how long they took.
async fn changes(cluster: &Cluster, owner: &Token, count: usize) -> Vec<Duration> {
    let owner = bailiwick_client::Credential::Token(owner.clone());
    let client = Client::connect(ClientConfig::new(cluster.addresses(), cluster.ca(), owner)).expect("a client");
    let mut times = Vec::with_capacity(count);
    for group in ["Instore", "Admin"].into_iter().cycle().take(count) {
        let asked = Instant::now();
        let tried = writes::by_client(&client, new_id(), &seed::allocate(HONEST, &["s2"], Some(group))).await;
        assert!(matches!(tried, writes::Tried::Committed { changed: true, .. }), "{tried:?}");
        times.push(asked.elapsed());
    }
    times
}

/// Runs [`checks`] and [`changes`] on all nodes at once. Returns the p99 of the checks on each node, then that of the changes.
async fn honest(cluster: &Cluster, (tills, owner): (&Token, &Token)) -> Vec<Duration> {
    let callers: Vec<Caller> = cluster.nodes().iter().map(|node| cluster.caller(node.id, &Credential::Token(tills.clone()))).collect();
    let (mut times, changed) =
        futures::join!(futures::future::join_all(callers.iter().map(|caller| checks(caller, CHECKS))), changes(cluster, owner, CHANGES));
    times.push(changed);
    times.iter_mut().map(|times| percentile(times, 99.0)).collect()
}

/// The processors that threads of this name may use, in the kernel's words.
fn processors(process: u32, name: &str) -> String {
    let read = |thread: &Path, file: &str| std::fs::read_to_string(thread.join(file)).unwrap_or_default();
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).expect("a process").map(|thread| thread.expect("a thread").path());
    let status = threads.filter(|thread| read(thread, "comm").trim() == name).map(|thread| read(&thread, "status")).next().expect("a thread of this name");
    status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:")).expect("a list").trim().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_org_at_full_speed_stops_no_other() {
    let story = Story::begin("hostile::an_org_at_full_speed_stops_no_other");
    story.phase("establish: two orgs, one with a long history of large changes");
    let cluster = Cluster::start(settings()).await;
    flood::establish(&cluster.node(1).caller).await;
    let (tills, owner) = (flood::tills(&cluster, HONEST).await, flood::owner(&cluster, HONEST).await);
    let hostile = flood::owner(&cluster, HOSTILE).await;
    cluster.equal().await;

    story.phase("one processor is left to checks");
    let node = cluster.node(1).process.pid().expect("it runs");
    let all = processors(node, "doors");
    for patient in ["questions", "messages"] {
        assert_eq!(processors(node, patient) != all, all.contains([',', '-']), "{patient}: {all}");
    }

    story.phase("a change that all others would wait for is refused");
    let owner_of_hostile = cluster.caller(1, &Credential::Token(hostile.clone()));
    let submit = async |id, command| owner_of_hostile.submit(SubmitRequest { command: written(&command), ..request(id, &seed::default(HOSTILE, None)) }).await;
    let changes = vec![Change { before: None, after: None }; 400_000];
    let refused = submit(new_id(), Command::Apply { org: code(HOSTILE), changes: changes.clone() }).await;
    assert!(refused.as_ref().is_err_and(|why| why.code() == Some(ApiError::BAD_REQUEST) && why.to_string().contains("make it in parts")), "{refused:?}");
    let id = new_id();
    let no_undo = submit(id, Command::Revert { of: Revision(1), changes }).await;
    assert!(matches!(no_undo, Ok(SubmitReply::Rejected(_))), "{no_undo:?}");
    assert!(matches!(owner_of_hostile.outcome(id).await, Ok(OutcomeReply::NotApplied)), "it isn't in the log");

    story.phase("with and without an org that does what it can");
    let spared = cluster.others(cluster.leader().await)[0].id;
    let attacked: Vec<String> = cluster.others(spared).into_iter().map(|node| node.client_addr.clone()).collect();
    let (mut alone, mut beside) = (Vec::new(), Vec::new());
    for _ in 0..TURNS {
        for _ in 0..MEASURED {
            alone.push(honest(&cluster, (&tills, &owner)).await);
        }
        let flood = Flood::start(Path::new(env!("CARGO_BIN_EXE_bench_hostile")), &cluster, &attacked, &hostile, Attack::all()).await;
        for _ in 0..MEASURED {
            beside.push(honest(&cluster, (&tills, &owner)).await);
        }
        story.note(&format!("the other org {:?}", flood.end().await));
    }
    for at in 0..=cluster.nodes().len() {
        let median = |turns: &[Vec<Duration>]| percentile(&mut turns.iter().map(|p99| p99[at]).collect::<Vec<_>>(), 50.0);
        let what = match at as u64 + 1 {
            node if node == spared => format!("checks on node {node}, which is spared"),
            node if at < cluster.nodes().len() => format!("checks on node {node}"),
            _ => "changes".to_owned(),
        };
        story.note(&format!("{what}: p99 {:?} alone, {:?} beside it", median(&alone), median(&beside)));
    }

    story.phase("afterwards");
    for status in cluster.status(false).await {
        story.note(&format!("node {}: {} MiB, term {}", status.id, status.resident_bytes >> 20, status.term));
        assert!(status.resident_bytes < RESIDENT_BYTES_MAX, "node {} holds {} MiB", status.id, status.resident_bytes >> 20);
    }
    cluster.fresh().await;
    cluster.equal().await;
}
