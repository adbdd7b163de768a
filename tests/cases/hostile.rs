//! One org attacks nodes with every call that its credentials allow, as fast as it can. Checks and
//! changes of another org go on. `scripts/bench hostile` measures how long they take.

use std::collections::BTreeSet;
use std::path::Path;

use std::time::Instant;

use bailiwick_client::{Client, ClientConfig};
use bailiwick_node::config::Shares;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::Delta;
use bailiwick_rpc::api::{ApiError, At, OutcomeReply, SubmitReply, SubmitRequest};

use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::flood::{self, Attack, Flood, HONEST, HOSTILE, written};
use bailiwick_tests::harness::*;
use futures::future::join_all;

use crate::support::{one_node, settings};

/// Checks and changes of the honest org that must be answered during the attack.
const CHECKS: usize = 1_000;
const CHANGES: usize = 50;
/// The memory that a node may use at the end. Without limits on requests, nodes used several times
/// as much.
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

/// Waits until a node raises the alarm for an exceeded quota.
async fn quota_alarm(node: &Node) {
    until("the quota alarm", BOUND, async || {
        let alarms = node.caller.status(false).await.expect("a status").alarms;
        alarms
            .iter()
            .any(|alarm| alarm.contains("quota"))
            .then_some(())
            .ok_or(format!("{alarms:?}"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_org_at_full_speed_stops_no_other() {
    let progress = Progress::begin();
    progress.phase("establish: two orgs, one with a long history of large changes");
    let cluster = Cluster::start(settings()).await;
    flood::establish(&cluster.node(1).caller).await;
    let (tills, owner) =
        (flood::tills(&cluster, HONEST).await, flood::owner(&cluster, HONEST).await);
    let hostile = flood::owner(&cluster, HOSTILE).await;
    cluster.equal().await;

    progress.phase("a change that all others would wait for is refused");
    let owner_of_hostile = cluster.caller(1, &Credential::Token(hostile.clone()));
    let submit = async |id, command| {
        owner_of_hostile
            .submit(SubmitRequest {
                command: written(&command),
                ..request(id, &seed::default(HOSTILE, None))
            })
            .await
    };
    let parts = vec![Delta { before: None, after: None }; 400_000];
    let refused =
        submit(new_id(), Command::Apply { org: code(HOSTILE), changes: parts.clone() }).await;
    assert!(
        refused.as_ref().is_err_and(|why| why.code() == Some(ApiError::BAD_REQUEST)),
        "{refused:?}"
    );
    let id = new_id();
    let no_undo = submit(id, Command::Revert { of: Revision(1), changes: parts }).await;
    assert!(matches!(no_undo, Ok(SubmitReply::Rejected(_))), "{no_undo:?}");
    let outcome = owner_of_hostile.outcome(id).await;
    assert!(matches!(outcome, Ok(OutcomeReply::Known(SubmitReply::Rejected(_)))), "{outcome:?}");

    progress.phase("beside an org that does what it can");
    let spared = cluster.others(cluster.leader().await)[0].id;
    let attacked: Vec<String> =
        cluster.others(spared).into_iter().map(|node| node.client_addr.clone()).collect();
    let flood = Flood::start(
        Path::new(env!("CARGO_BIN_EXE_flood")),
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
    futures::join!(quota_alarm(cluster.others(spared)[0]), honest());
    honest().await;
    let (answered, overloaded) = flood.end().await;
    progress.note(&format!(
        "{answered} calls of the other org were answered, {overloaded} of them by `overloaded`"
    ));

    progress.phase("afterwards");
    for status in cluster.status(false).await {
        progress.note(&format!(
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
async fn a_credential_beyond_its_rate_is_rejected_and_can_be_revoked() {
    let progress = Progress::begin();
    progress.phase("an org with two credentials, each of which may make five requests a second");
    let shares = Shares { requests_per_s: 10, ..Shares::default() };
    let cluster = Cluster::start(Settings { nodes: 1, shares, ..settings() }).await;
    let node = cluster.node(1);
    seed::retailer(&node.caller, HOSTILE, 4).await;
    let [leaked, owner] =
        [flood::owner(&cluster, HOSTILE).await, flood::owner(&cluster, HOSTILE).await]
            .map(Credential::Token);
    let (thief, owner) = (cluster.caller(1, &leaked), cluster.caller(1, &owner));
    let id = thief.whoami().await.expect("a credential").credential;

    progress.phase("one of them sends a hundred at once");
    let replies = join_all((0..100).map(|_| thief.whoami())).await;
    let codes: BTreeSet<_> =
        replies.iter().filter_map(|reply| reply.as_ref().err()?.code()).collect();
    assert_eq!(codes, BTreeSet::from([ApiError::OVERLOADED]));
    quota_alarm(node).await;
    until("the log to name the credential", BOUND, async || {
        let log = node.process.log_text();
        log.lines()
            .any(|line| line.contains("quota exceeded") && line.contains(&id))
            .then_some(())
            .ok_or(log)
    })
    .await;

    progress.phase("the metrics count the rejections and the connections");
    let key = format!("Bearer {}", flood::tills(&cluster, HOSTILE).await.reveal());
    let web = web::Web::new(&node.web_addr, Some(&cluster.ca()));
    let metrics = web
        .send("GET", "/metrics", &[("authorization", &key)], "")
        .await
        .expect("a response")
        .text();
    for series in [
        r#"quota_rejections_total{limit="rate"}"#,
        r#"rpc_connections{listener="client"}"#,
        r#"rpc_connection_attempts_total{listener="client",result="accepted"}"#,
    ] {
        let value = metrics.lines().find_map(|line| {
            line.strip_prefix("bailiwick_")?.strip_prefix(series)?.trim().parse::<u64>().ok()
        });
        assert!(value > Some(0), "{series} in {metrics}");
    }

    progress.phase("its checks are not limited, and the other credential revokes it");
    checks(&thief, HOSTILE, 100).await;
    owner.change(&Command::RevokeCredential { id: code(&id) }).await;
    let refused = thief.whoami().await.expect_err("revoked");
    assert_eq!(refused.code(), Some(ApiError::FORBIDDEN), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn orgs_are_given_a_recent_copy_of_the_status() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let operator = &cluster.node(1).caller;
    let mut last = seed::retailer(operator, HOSTILE, 4).await;
    let owner = cluster.caller(1, &Credential::Token(flood::owner(&cluster, HOSTILE).await));
    let shown = async |caller: &Caller| {
        caller.cluster_status(false).await.expect("a status").nodes[0].revision
    };

    progress
        .phase("operators see every change at once; the copy is made ten times a second at most");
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

    progress.phase("the copy doesn't stay");
    until("the last change", BOUND, async || {
        (shown(&owner).await >= last).then_some(()).ok_or_else(|| "an older one".to_owned())
    })
    .await;
}
