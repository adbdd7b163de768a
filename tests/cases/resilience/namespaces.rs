//! Nodes in network namespaces of their own form a cluster from their configurations alone. Then a
//! node joins and gets a vote, another leaves, the leadership moves, and the leader leaves. During
//! all this there are streams of changes and checks; no change is lost, and every check gets a
//! decision.

use std::time::{Duration, Instant};

use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::api::{ApiError, At, MemberChange, MemberChangeRequest, NodeStatus};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::cluster::Node;
use bailiwick_tests::harness::*;

use crate::support::settings;

const ORG: &str = "acme";
/// Writers of the stream. Each has its own stores.
const WRITERS: usize = 2;
/// Stores of each writer.
const STORES_EACH: usize = 10;
/// Checks in one call.
const CHECKS_EACH: usize = 25;
/// Checks in all: an idle run can't pass.
const CHECKS_MIN: u64 = 100_000;
/// Acknowledged writes between two changes of members.
const WRITES_BETWEEN: usize = 20;
/// How long these writes may take.
const RESUME_MAX: Duration = promised(Duration::from_secs(4));
/// The staleness bound of this cluster, in milliseconds. A removed node must stop answering after
/// it.
const STALENESS_BOUND_MS: u64 = 3_000;
/// A margin for the time that signals and answers take.
const SLACK: Duration = promised(Duration::from_millis(500));

#[tokio::test(flavor = "multi_thread")]
async fn nodes_come_and_go_while_checks_and_changes_go_on() {
    let progress = Progress::begin();
    let namespaces = match Namespaces::create() {
        Ok(namespaces) => namespaces,
        Err(why) => return progress.skipped(&why),
    };

    progress.phase("establish: three nodes form from their configurations, a fourth waits");
    let mut cluster = Cluster::start_in(
        namespaces,
        Settings { staleness_bound_ms: STALENESS_BOUND_MS, ..settings() },
    )
    .await;
    let stores = seed::codes(WRITERS * STORES_EACH + 1);
    let base = seed::retailer(&cluster.node(1).caller, ORG, stores.len()).await;
    cluster.reached(base).await;
    let fourth = cluster.add_node();
    new_node_waits_to_be_added(&progress, cluster.node(fourth)).await;

    // The stream writes to every store but the first, whose till the checks ask about.
    let stream =
        Stream::start(ORG, stores[1..].chunks(STORES_EACH), &[Route::Client(cluster.client())]);
    let mut checks: Vec<CheckLoop> =
        (1..=3).map(|node| CheckLoop::start(&cluster, node, ORG, CHECKS_EACH)).collect();
    let mut checked = 0;

    progress.phase("refused: what only operators may, and what can't be");
    refusals(&cluster).await;

    progress.phase("a fourth comes as a learner, by way of a follower");
    add_learner(&cluster, fourth).await;
    checks.push(CheckLoop::start(&cluster, fourth, ORG, CHECKS_EACH));
    goes_on(&stream).await;

    progress.phase("it gets a vote");
    promote(&cluster, fourth).await;
    goes_on(&stream).await;

    progress.phase("a follower is removed");
    let leader = cluster.leader().await;
    let goes = (1..=3).find(|id| *id != leader).expect("three nodes");
    checked += end_of(&mut checks, goes).await;
    let _removed_follower =
        remove_member(&progress, &mut cluster, goes, &["--reason", "replaced"], 3).await;
    goes_on(&stream).await;

    progress.phase("leadership moves");
    transfer_leadership(&progress, &cluster).await;
    goes_on(&stream).await;

    progress.phase("the leader is removed");
    let leader = cluster.leader().await;
    checked += end_of(&mut checks, leader).await;
    let removed_leader = remove_member(&progress, &mut cluster, leader, &[], 2).await;
    goes_on(&stream).await;
    removed_id_is_retired(&cluster, &removed_leader).await;

    progress.phase("judge");
    for check in &checks {
        // The remaining loops make up the rest of the checks, however fast the changes of members
        // were.
        check.reached(CHECKS_MIN.saturating_sub(checked).div_ceil(checks.len() as u64)).await;
    }
    for check in checks {
        checked += check.end().await;
    }
    let log = stream.end().await;
    cluster.equal().await;
    log.assert_revisions_unique();
    log.every_store_is_as_last_acknowledged(&cluster).await;
    log.every_write_is_in_the_audit(&cluster.nodes()[0].caller, base).await;
    status_lists_the_two_remaining_voters(&cluster).await;
    assert!(checked >= CHECKS_MIN, "only {checked} checks");
    println!(
        "namespaces: writes={} unknown_resolved={} checks={checked} without_decision=0",
        log.len(),
        log.unknown()
    );
}

async fn new_node_waits_to_be_added(progress: &Progress, node: &Node) {
    let Node { id, peer_addr, client_addr, .. } = node;
    let command = format!("bailiwick cluster add {id} --peer {peer_addr} --client {client_addr}");
    until("the fourth says what adds it", BOUND, async || {
        let log = node.process.log_text();
        if log.contains(&command) { Ok(()) } else { Err(log) }
    })
    .await;

    let unready =
        node.caller.status(false).await.expect_err("a node that is no member lets nobody in");
    progress.note(&format!("node {id}, before it is added: {unready}"));
}

async fn add_learner(cluster: &Cluster, fourth: u64) {
    let Node { peer_addr, client_addr, .. } = cluster.node(fourth);
    let leader = cluster.leader().await;
    let follower = cluster.others(leader)[0].client_addr.clone();
    let added = cluster.cli(ORG).at(&[follower]).expect(
        0,
        &["cluster", "add", "4", "--peer", peer_addr, "--client", client_addr, "--yes", "--json"],
    );
    assert_eq!(sets(&added, "after"), (vec![1, 2, 3], vec![4]), "{added}");

    cluster.fresh_node(fourth).await;
    assert_eq!(status(cluster, fourth).await.role, "learner");
}

async fn promote(cluster: &Cluster, fourth: u64) {
    let promoted = cluster.cli(ORG).expect(0, &["cluster", "promote", "4", "--yes", "--json"]);
    assert_eq!(sets(&promoted, "after"), (vec![1, 2, 3, 4], vec![]), "{promoted}");
    let again = cluster.cli(ORG).expect(0, &["cluster", "promote", "4", "--yes", "--json"]);
    assert_eq!(again.field("outcome"), "unchanged", "{again}");

    until("its vote", BOUND, async || match status(cluster, fourth).await.role {
        role if role == "voter" => Ok(()),
        role => Err(role),
    })
    .await;
}

async fn transfer_leadership(progress: &Progress, cluster: &Cluster) {
    let old = cluster.leader().await;
    let ran = cluster.cli(ORG).expect(0, &["cluster", "transfer", "--yes", "--json"]);
    let new = cluster.leader().await;
    progress.note(&format!("leadership went from node {old} to node {new} within {:?}", ran.took));
    assert_ne!(old, new, "{ran}");
}

/// Removes a voter, and returns it. Its process runs until it is dropped.
async fn remove_member(
    progress: &Progress,
    cluster: &mut Cluster,
    id: u64,
    options: &[&str],
    voters_left: usize,
) -> Node {
    let remove = ["cluster", "remove", &id.to_string(), "--yes", "--json"];
    let ran = cluster.cli(ORG).expect(0, &[&remove[..], options].concat());
    let removed = Instant::now();
    progress.note(&format!("node {id} was removed within {:?}", ran.took));
    assert_eq!(sets(&ran, "after").0.len(), voters_left, "{ran}");

    let node = cluster.remove_node(id);
    stops_answering(progress, &node, removed).await;
    node
}

async fn removed_id_is_retired(cluster: &Cluster, removed: &Node) {
    let again = request(MemberChange::Add {
        id: removed.id,
        peer: removed.peer_addr.clone(),
        client: removed.client_addr.clone(),
    });
    assert_eq!(
        refused(cluster.nodes()[0].caller.change_members(again).await),
        ApiError::NODE_RETIRED
    );

    let again = cluster.nodes()[0]
        .caller
        .change_members(request(MemberChange::Remove { id: removed.id }))
        .await
        .expect("it is as asked");
    assert!(again.done && !again.changed, "{again:?}");
}

async fn status_lists_the_two_remaining_voters(cluster: &Cluster) {
    let status = until("a status of each node", BOUND, async || {
        let seen =
            cluster.nodes()[0].caller.cluster_status(false).await.map_err(|why| why.to_string())?;
        if seen.nodes.iter().all(|node| node.error.is_none()) {
            Ok(seen)
        } else {
            Err(format!("{seen:#?}"))
        }
    })
    .await;

    assert_eq!(status.quorum, "2 voters, quorum 2; tolerates no failures");
    let mut members: Vec<u64> = status.nodes.iter().map(|node| node.id).collect();
    members.sort_unstable();
    assert_eq!(members, cluster.nodes().iter().map(|node| node.id).collect::<Vec<_>>());
}

/// Asserts that writes go on at once, whichever of the remaining or removed nodes the client asks
/// first.
async fn goes_on(stream: &Stream) {
    let began = Instant::now();
    stream.acknowledged(WRITES_BETWEEN).await;
    assert!(began.elapsed() <= RESUME_MAX, "{WRITES_BETWEEN} writes took {:?}", began.elapsed());
}

fn request(change: MemberChange) -> MemberChangeRequest {
    MemberChangeRequest { change, dry_run: false, reason: None }
}

fn refused<T: std::fmt::Debug>(answer: Result<T, CallFailed>) -> String {
    let why = answer.expect_err("refused");
    why.code().unwrap_or_else(|| panic!("{why}")).to_owned()
}

/// The voters and learners in a JSON answer.
fn sets(ran: &Ran, field: &str) -> (Vec<u64>, Vec<u64>) {
    let ids = |name: &str| {
        ran.field(field)[name]
            .as_array()
            .expect("ids")
            .iter()
            .filter_map(serde_json::Value::as_u64)
            .collect()
    };
    (ids("voters"), ids("learners"))
}

async fn status(cluster: &Cluster, node: u64) -> NodeStatus {
    cluster.node(node).caller.status(false).await.unwrap_or_else(|why| panic!("node {node}: {why}"))
}

async fn refusals(cluster: &Cluster) {
    let token = Token::generate();
    let owner = Command::CreateCredential {
        id: code("ada-laptop"),
        label: code("Ada"),
        kind: CredentialKind::User { org: code(ORG), user: code("ada") },
        secret: Secret::TokenHash(token.hash()),
    };
    let (_, revision) = cluster.node(1).caller.change(&owner).await;
    cluster.reached_by(&[1, 2, 3], revision).await;
    for node in 1..=3 {
        let owner = cluster.caller(node, &Credential::Token(token.clone()));
        assert_eq!(
            refused(owner.change_members(request(MemberChange::Remove { id: 1 })).await),
            ApiError::FORBIDDEN
        );
        let operator = &cluster.node(node).caller;
        let taken = MemberChange::Add {
            id: 4,
            peer: cluster.node(2).peer_addr.clone(),
            client: "198.18.0.1:1".to_owned(),
        };
        assert_eq!(refused(operator.change_members(request(taken)).await), ApiError::ADDRESS_TAKEN);
        assert_eq!(
            refused(operator.change_members(request(MemberChange::Promote { id: 7 })).await),
            ApiError::NODE_UNKNOWN
        );
    }
    let dry = cluster.cli(ORG).expect(0, &["cluster", "remove", "2", "--dry-run"]);
    assert!(
        dry.stdout.contains(
            "3 voters, quorum 2 → 2 voters, quorum 2; tolerates no failures (previously \
             1 failure)"
        ),
        "{dry}"
    );
    assert!(dry.stdout.ends_with("nothing was changed\n"), "{dry}");
    assert_eq!(status(cluster, 1).await.members.len(), 3);
}

/// Ends the checks on a node that is about to go.
async fn end_of(checks: &mut Vec<CheckLoop>, node: u64) -> u64 {
    let place = checks.iter().position(|check| check.node() == node).expect("a loop for each node");
    checks.remove(place).end().await
}

/// Asserts that a removed node answers from what it knows until its staleness bound and no longer,
/// and that it reports its removal.
async fn stops_answering(progress: &Progress, node: &Node, removed: Instant) {
    let bound = Duration::from_millis(STALENESS_BOUND_MS);
    until(&format!("node {} can't tell any more", node.id), BOUND, async || {
        let asked = removed.elapsed();
        let reply = node
            .caller
            .check(check_of(ORG, "till:s1/t1", "GET", "/v2/customers/42", At::Local))
            .await
            .map_err(|why| why.to_string())?;
        if reply.decision == "indeterminate" {
            return Ok(());
        }
        assert!(reply.staleness_ms <= STALENESS_BOUND_MS, "{reply:?}");
        Err(format!("{reply:?} after {asked:?}"))
    })
    .await;
    let took = removed.elapsed();
    progress.note(&format!(
        "node {} can't tell any more, {took:?} after its removal was asked for",
        node.id
    ));
    assert!(took <= bound + Duration::from_secs(3) + SLACK, "{took:?}");
    until(&format!("node {} knows that it was removed", node.id), BOUND, async || {
        let status = node.caller.status(false).await.map_err(|why| why.to_string())?;
        let has_alarm = status
            .alarms
            .iter()
            .any(|alarm| alarm.contains("this node was removed from the cluster"));
        if status.role == "removed" && has_alarm {
            Ok(())
        } else {
            Err(format!("role {}, alarms {:?}", status.role, status.alarms))
        }
    })
    .await;
}
