//! One org attacks nodes with every call that its credentials allow, as fast as it can. Checks and changes of another
//! org go on. `scripts/bench hostile` measures how long they take.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bailiwick_client::{Client, ClientConfig};
use bailiwick_node::config::Shares;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::outcome::Change;
use bailiwick_rpc::api::{AdminClient, ApiError, At, OutcomeReply, SubmitReply, SubmitRequest};
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::flood::{self, Attack, Flood, HONEST, HOSTILE, written};
use bailiwick_tests::harness::*;
use futures::future::{join_all, select_all};

use crate::support::settings;

/// Checks and changes of the honest org that must be answered during the attack.
const CHECKS: usize = 1_000;
const CHANGES: usize = 50;
/// The memory that a node may use at the end. Without limits on requests, nodes used several times as much.
const RESIDENT_BYTES_MAX: u64 = 3 << 30;

/// Checks of an org on one node, one after the other: each is permitted.
async fn checks(caller: &Caller, org: &str, count: usize) {
    for _ in 0..count {
        let reply = caller
            .check(check_of(org, "till:s1/t1", "GET", "/v2/customers/42", At::Local))
            .await
            .expect("an answer");
        assert_eq!(reply.decision, "permit", "{reply:?}");
    }
}

/// Changes of the honest org, one after the other, by the client: each is committed.
async fn changes(cluster: &Cluster, owner: &Token, count: usize) {
    let owner = bailiwick_client::Credential::Token(owner.clone());
    let client = Client::connect(ClientConfig::new(cluster.addresses(), cluster.ca(), owner))
        .expect("a client");
    for group in ["Instore", "Admin"].into_iter().cycle().take(count) {
        let tried =
            writes::by_client(&client, new_id(), &seed::allocate(HONEST, &["s2"], Some(group)))
                .await;
        assert!(matches!(tried, writes::Tried::Committed { changed: true, .. }), "{tried:?}");
    }
}

/// Waits until a node's status says that a credential is throttled.
async fn throttled(node: &Node) {
    until("a throttle", BOUND, async || {
        let alarms = node.caller.status(false).await.expect("a status").alarms;
        alarms
            .iter()
            .any(|alarm| alarm.contains("is throttled"))
            .then_some(())
            .ok_or(format!("{alarms:?}"))
    })
    .await;
}

/// The processors that threads of this name may use, in the kernel's words.
fn processors(process: u32, name: &str) -> String {
    let read =
        |thread: &Path, file: &str| std::fs::read_to_string(thread.join(file)).unwrap_or_default();
    let threads = std::fs::read_dir(format!("/proc/{process}/task"))
        .expect("a process")
        .map(|thread| thread.expect("a thread").path());
    let status = threads
        .filter(|thread| read(thread, "comm").trim() == name)
        .map(|thread| read(&thread, "status"))
        .next()
        .expect("a thread of this name");
    status
        .lines()
        .find_map(|line| line.strip_prefix("Cpus_allowed_list:"))
        .expect("a list")
        .trim()
        .to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_org_at_full_speed_stops_no_other() {
    let story = Story::begin("hostile::an_org_at_full_speed_stops_no_other");
    story.phase("establish: two orgs, one with a long history of large changes");
    let cluster = Cluster::start(settings()).await;
    flood::establish(&cluster.node(1).caller).await;
    let (tills, owner) =
        (flood::tills(&cluster, HONEST).await, flood::owner(&cluster, HONEST).await);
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
    let submit = async |id, command| {
        owner_of_hostile
            .submit(SubmitRequest {
                command: written(&command),
                ..request(id, &seed::default(HOSTILE, None))
            })
            .await
    };
    let parts = vec![Change { before: None, after: None }; 400_000];
    let refused =
        submit(new_id(), Command::Apply { org: code(HOSTILE), changes: parts.clone() }).await;
    assert!(
        refused.as_ref().is_err_and(|why| why.code() == Some(ApiError::BAD_REQUEST)
            && why.to_string().contains("make it in parts")),
        "{refused:?}"
    );
    let id = new_id();
    let no_undo = submit(id, Command::Revert { of: Revision(1), changes: parts }).await;
    assert!(matches!(no_undo, Ok(SubmitReply::Rejected(_))), "{no_undo:?}");
    assert!(
        matches!(owner_of_hostile.outcome(id).await, Ok(OutcomeReply::NotApplied)),
        "it isn't in the log"
    );

    story.phase("beside an org that does what it can");
    let spared = cluster.others(cluster.leader().await)[0].id;
    let attacked: Vec<String> =
        cluster.others(spared).into_iter().map(|node| node.client_addr.clone()).collect();
    let flood = Flood::start(
        Path::new(env!("CARGO_BIN_EXE_bench_hostile")),
        &cluster,
        &attacked,
        &hostile,
        Attack::all(),
    )
    .await;
    let callers: Vec<Caller> = cluster
        .nodes()
        .iter()
        .map(|node| cluster.caller(node.id, &Credential::Token(tills.clone())))
        .collect();
    let honest = async || {
        futures::join!(
            join_all(callers.iter().map(|caller| checks(caller, HONEST, CHECKS))),
            changes(&cluster, &owner, CHANGES)
        )
    };
    futures::join!(throttled(cluster.others(spared)[0]), honest());
    honest().await;
    let (answered, overloaded) = flood.end().await;
    story.note(&format!(
        "{answered} calls of the other org were answered, {overloaded} of them by `overloaded`"
    ));

    story.phase("afterwards");
    for status in cluster.status(false).await {
        story.note(&format!(
            "node {}: {} MiB, term {}",
            status.id,
            status.resident_bytes >> 20,
            status.term
        ));
        assert!(
            status.resident_bytes < RESIDENT_BYTES_MAX,
            "node {} holds {} MiB",
            status.id,
            status.resident_bytes >> 20
        );
    }
    cluster.fresh().await;
    cluster.equal().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_credential_that_ignores_refusals_is_throttled() {
    let story = Story::begin("hostile::a_credential_that_ignores_refusals_is_throttled");
    story.phase(
        "establish: an org with two credentials, each of which may make ten changes a second",
    );
    let cluster = Cluster::start(Settings {
        nodes: 1,
        shares: Shares { changes_per_s: 20, ..Shares::default() },
        ..settings()
    })
    .await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, HOSTILE, 4).await;
    let [leaked, owner] =
        [flood::owner(&cluster, HOSTILE).await, flood::owner(&cluster, HOSTILE).await]
            .map(Credential::Token);
    let (thief, owner) = (cluster.caller(1, &leaked), cluster.caller(1, &owner));
    let id = thief.whoami().await.expect("a credential").credential;
    let change = seed::allocate(HOSTILE, &["s2"], Some("Admin"));

    story.phase("one of them keeps a hundred under way, until it is told that it is throttled");
    let is_told = async || {
        thief
            .submit(request(new_id(), &change))
            .await
            .is_err_and(|why| why.to_string().contains("is throttled on this node"))
    };
    let insisting = (0..100).map(|_| Box::pin(async { while !is_told().await {} }));
    drop(tokio::time::timeout(BOUND, select_all(insisting)).await.expect("a refusal that says so"));
    throttled(node).await;
    until("the log names it", BOUND, async || {
        let log = node.process.log_text();
        log.lines()
            .any(|line| line.contains("is throttled") && line.contains(&id))
            .then_some(())
            .ok_or(log)
    })
    .await;

    story.phase("on a new connection too, a flood of its checks is answered, and takes little of the node's time");
    let again = cluster.caller(1, &leaked);
    checks(&again, HOSTILE, 3).await;
    let answered = AtomicU64::new(0);
    let flooding = join_all((0..20).map(async |_| {
        loop {
            checks(&again, HOSTILE, 1).await;
            answered.fetch_add(1, Ordering::Relaxed);
        }
    }));
    let measured = async {
        let (began, before) = (Instant::now(), node.process.processor_time());
        // This is the time that is measured.
        tokio::time::sleep(Duration::from_secs(2)).await;
        (node.process.processor_time() - before).div_duration_f64(began.elapsed())
    };
    let used = tokio::select! {
        used = measured => used,
        _never = flooding => unreachable!("the flood has no end"),
    };
    assert!(
        used < 0.25 && answered.load(Ordering::Relaxed) > 0,
        "the node used {used:.2} processors for {answered:?} checks"
    );

    story.phase("the org's other credential isn't held back, and revokes it");
    checks(&owner, HOSTILE, CHECKS).await;
    owner.change(&Command::RevokeCredential { id: code(&id) }).await;
    assert!(
        cluster
            .caller(1, &leaked)
            .whoami()
            .await
            .is_err_and(|why| why.to_string().contains("revoked"))
    );

    story.phase("messages that are held back don't keep the node from stopping");
    cluster.stop(1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_is_held_back_beyond_its_deadline_is_not_made() {
    let story = Story::begin("hostile::a_change_that_is_held_back_beyond_its_deadline_is_not_made");
    story.phase("establish: a credential whose large messages are read at 1 MiB a second has just sent 3 MiB");
    let cluster = Cluster::start(Settings {
        nodes: 1,
        shares: Shares { large_mib_per_s: 2, ..Shares::default() },
        ..settings()
    })
    .await;
    seed::retailer(&cluster.node(1).caller, HOSTILE, 4).await;
    let owner = cluster.caller(1, &Credential::Token(flood::owner(&cluster, HOSTILE).await));
    let connected = owner.connect("admin").await.expect("a connection");
    let admin = AdminClient::new(connected.client_config(), connected.transport()).spawn();
    let large = |id| SubmitRequest {
        reads: vec![(seed::store_id(HOSTILE, &"s".repeat(50)), Revision(0)); 5_000],
        ..request(id, &seed::allocate(HOSTILE, &["s2"], Some("Admin")))
    };
    admin
        .submit(
            context_within(BOUND),
            SubmitRequest { command: vec![0; 3 << 20].into(), ..large(new_id()) },
        )
        .await
        .expect("an answer")
        .expect_err("no command");

    story.phase("the sender of the next one gives up while it waits");
    let (late, next) = (new_id(), new_id());
    admin
        .submit(context_within(Duration::from_millis(200)), large(late))
        .await
        .expect_err("no answer in time");
    let made = admin.submit(context_within(BOUND), large(next)).await.expect("an answer");
    assert!(matches!(made, Ok(SubmitReply::Committed { changed: true, .. })), "{made:?}");
    assert!(matches!(owner.outcome(late).await, Ok(OutcomeReply::NotApplied)));
}

#[tokio::test(flavor = "multi_thread")]
async fn orgs_are_given_a_recent_copy_of_the_status() {
    let story = Story::begin("hostile::orgs_are_given_a_recent_copy_of_the_status");
    let cluster = Cluster::start(Settings { nodes: 1, ..settings() }).await;
    let operator = &cluster.node(1).caller;
    let mut last = seed::retailer(operator, HOSTILE, 4).await;
    let owner = cluster.caller(1, &Credential::Token(flood::owner(&cluster, HOSTILE).await));
    let shown = async |caller: &Caller| {
        caller.cluster_status(false).await.expect("a status").nodes[0].revision
    };

    story.phase("operators see every change at once; the copy is made ten times a second at most");
    let (mut copies, began) = (BTreeSet::new(), Instant::now());
    for group in ["Instore", "Admin"].into_iter().cycle().take(CHANGES) {
        last = operator.change(&seed::allocate(HOSTILE, &["s2"], Some(group))).await.1;
        assert!(shown(operator).await >= last);
        copies.insert(shown(&owner).await);
    }
    assert!(
        copies.len() as u128 <= 1 + began.elapsed().as_millis() / 100,
        "{} copies in {:?}",
        copies.len(),
        began.elapsed()
    );

    story.phase("the copy doesn't stay");
    until("the last change", BOUND, async || {
        (shown(&owner).await >= last).then_some(()).ok_or_else(|| "an older one".to_owned())
    })
    .await;
}
