//! Certificates that expire while nodes run, their replacement, and what the certificate of a
//! removed node is still good for.

use std::process::Command as Process;
use std::time::{Duration, SystemTime};

use bailiwick_node::cluster::wire;
use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::api::{
    ApiError, AuditQuery, DenialsRequest, MemberChange, MemberChangeRequest, NodeStatus,
    UsageRequest,
};
use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::connect::connect;
use bailiwick_rpc::identity::fingerprint;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::peer::{PEER_SERVICE, PeerClient, PeerFault, PeerFaultCode};
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::tls::{KeyFiles, NodeFiles, PeerTls, read_certificates};
use bailiwick_rpc::token::Token;
use bailiwick_storage::{LeaderId, TypeConfig, Vote};
use bailiwick_tests::harness::cluster::NAME;
use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::*;
use openraft::raft::VoteRequest;

use crate::support::{one_node, settings};

const ORG: &str = "acme";
const DAY: Duration = Duration::from_secs(24 * 3600);

/// Waits until a node's alarms about its certificate satisfy `holds`.
async fn alarms(cluster: &Cluster, node: u64, holds: impl Fn(&[String]) -> bool) {
    until(&format!("alarms of node {node}"), BOUND, async || {
        let status =
            cluster.node(node).caller.status(false).await.map_err(|why| why.to_string())?;
        if holds(&status.alarms) { Ok(()) } else { Err(format!("{:?}", status.alarms)) }
    })
    .await;
}

/// Runs the node's program, which must succeed; returns what it printed.
fn node_program(args: &[&str]) -> String {
    let ran = Process::new(settings().node_program).args(args).output().expect("it runs");
    assert!(ran.status.success(), "{args:?}: {}", String::from_utf8_lossy(&ran.stderr));
    String::from_utf8_lossy(&ran.stdout).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn new_certificates_are_taken_while_nodes_serve() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    let base = seed::retailer(&cluster.node(1).caller, ORG, 4).await;
    cluster.reached(base).await;
    let checks: Vec<CheckLoop> =
        (1..=3).map(|node| CheckLoop::start(&cluster, node, ORG, 1)).collect();
    let (directory, dir) = (cluster.directory(), cluster.directory().display().to_string());

    progress.phase("a new certificate that lasts eleven days is no alarm; one that ends soon is");
    let now = SystemTime::now();
    let since = |days: u32| {
        let term = (now - days * DAY, now + 10 * DAY);
        Authority::load(directory)
            .and_then(|authority| authority.issue_node_for(1, &["127.0.0.1", "localhost"], term))
            .expect("issued")
    };
    since(1).write(directory, "n1").expect("written");
    reread(&cluster, 1).await;
    alarms(&cluster, 1, |all| all.iter().all(|one| !one.contains("certificate"))).await;
    let short = since(90);
    short.write(directory, "n1").expect("written");
    alarms(&cluster, 1, |all| {
        all.iter()
            .any(|one| one.contains("n1.pem` expires in ") && one.contains("--renew --node 1"))
    })
    .await;
    until("the log to tell it too", BOUND, async || {
        let log = cluster.node(1).process.log_text();
        if log.contains("n1.pem` expires in ") { Ok(()) } else { Err(log) }
    })
    .await;

    progress.phase("a wrong file is one too, and the old certificate stays in use");
    std::fs::write(directory.join("n1.pem"), "rubbish").expect("written");
    signal(cluster.node(1).process.pid().expect("it runs"), libc::SIGHUP);
    alarms(&cluster, 1, |all| {
        all.iter().any(|one| one.contains("the old one remains in use") && one.contains("n1.pem"))
    })
    .await;
    cluster.node(1).caller.forget().await;
    cluster.node(1).caller.status(false).await.expect("new connections are let in");

    progress.phase("all get new ones by the documented command, and the alarms end");
    short.write(directory, "n1").expect("written");
    node_program(&["certs", "--dir", &dir, "--renew", "--node", "1", "--node", "2", "--node", "3"]);
    for node in 1..=3 {
        reread(&cluster, node).await;
        alarms(&cluster, node, |all| all.iter().all(|one| !one.contains("certificate"))).await;
    }

    progress.phase(
        "another authority takes over: first it is believed too, then it signs, then it is alone",
    );
    let old = std::fs::read_to_string(directory.join("ca.pem")).expect("there");
    let next = Authority::create(NAME).expect("an authority");
    let operator = next.issue_operator("next").expect("issued");
    let (certificate, key) = operator.write(directory, "next").expect("written");
    let registered = certificate.display().to_string();
    for ca in [format!("{old}{}", next.certificate_pem()), next.certificate_pem().to_owned()] {
        replace(&cluster, &ca).await;
        if ca.starts_with(&old) {
            cluster.cli(ORG).expect(
                0,
                &["credential", "create", "operator", "next", "--with-certificate", &registered],
            );
            for node in 1..=3 {
                next.issue_node(node, &["127.0.0.1", "localhost"])
                    .expect("issued")
                    .write(directory, &format!("n{node}"))
                    .expect("written");
                reread(&cluster, node).await;
            }
        }
    }
    let own = Credential::Certificate(KeyFiles { certificate, key });
    cluster.caller(2, &own).status(false).await.expect("the new authority's operator is let in");
    let former = cluster.caller(2, &Credential::Certificate(cluster.operator().clone()));
    former.status(false).await.expect_err("the old authority's word counts no more");

    progress.phase("a node that starts anew finds the others, who have not been started");
    for check in checks {
        assert!(check.end().await > 0, "connections that stood went on");
    }
    cluster.stop(3);
    cluster.node(3).process.start();
    let restarted = cluster.caller(3, &own);
    until("node 3 fresh", BOUND, async || match restarted.status(false).await {
        Ok(status) if status.staleness_ms.is_some_and(|ms| ms < 1_000) => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await;
}

/// Replaces the authority's certificate, and makes all nodes read it.
async fn replace(cluster: &Cluster, ca: &str) {
    std::fs::write(cluster.directory().join("ca.pem"), ca).expect("written");
    for node in 1..=3 {
        reread(cluster, node).await;
    }
}

/// Sends SIGHUP, and waits for the line in the log that reports the result.
async fn reread(cluster: &Cluster, node: u64) {
    let process = &cluster.node(node).process;
    let reloads = || {
        process
            .log_text()
            .lines()
            .filter(|line| {
                line.contains("certificate reloaded") || line.contains("certificate unchanged")
            })
            .count()
    };
    let before = reloads();
    signal(process.pid().expect("it runs"), libc::SIGHUP);
    until("the files are read", BOUND, async || enough(reloads(), before + 1)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_is_let_in_again_with_a_nodes_key() {
    let progress = Progress::begin();
    progress.phase("establish");
    let cluster = Cluster::start(settings()).await;
    for node in 1..=2 {
        progress.phase(&format!("beside node {node}"));
        let config = cluster.directory().join(format!("n{node}.toml")).display().to_string();
        let printed = node_program(&["operator", &format!("back-{node}"), "--config", &config]);
        let token = Token::parse(printed.trim()).expect("a token");
        let caller = cluster.caller(3, &Credential::Token(token));
        until("the operator is let in", BOUND, async || {
            caller.status(false).await.map(drop).map_err(|why| why.to_string())
        })
        .await;
        let seen = caller.audit(AuditQuery::default()).await.expect("the audit");
        let expected = format!("made by `bailiwick-node operator` on node {node}");
        assert!(
            seen.entries.iter().any(|entry| entry
                .reason
                .as_ref()
                .is_some_and(|reason| reason.contains(&expected))),
            "{seen:#?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_learner_is_given_the_right_address_after_a_wrong_one() {
    let progress = Progress::begin();
    progress.phase("establish");
    let mut cluster = Cluster::start(settings()).await;
    let fourth = cluster.add_node();
    let (peer, client) =
        (cluster.node(fourth).peer_addr.clone(), cluster.node(fourth).client_addr.clone());

    progress.phase("it is added with a wrong port, and then with the right one");
    let add = |peer: &str| {
        cluster
            .cli(ORG)
            .expect(0, &["cluster", "add", "4", "--peer", peer, "--client", &client, "--yes"])
    };
    let wrong = add("127.0.0.1:9");
    assert!(
        wrong.stdout.contains("is not reachable yet")
            || wrong.stderr.contains("is not reachable yet"),
        "{wrong}"
    );
    add(&peer);
    cluster.fresh_node(fourth).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_was_removed_learns_nothing_and_has_no_say() {
    let progress = Progress::begin();
    progress.phase("establish");
    let mut cluster = Cluster::start(settings()).await;
    let fourth = cluster.add_node();
    let (peer, client) =
        (cluster.node(fourth).peer_addr.clone(), cluster.node(fourth).client_addr.clone());
    let change = |change| MemberChangeRequest { change, dry_run: false, reason: None };
    let add =
        || change(MemberChange::Add { id: fourth, peer: peer.clone(), client: client.clone() });
    cluster.node(1).caller.change_members(add()).await.expect("added");
    cluster.fresh_node(fourth).await;

    progress.phase("it is removed, and its certificate opens nothing any more");
    cluster
        .node(1)
        .caller
        .change_members(change(MemberChange::Remove { id: fourth }))
        .await
        .expect("removed");
    let leader = cluster.leader().await;
    let removed = peer_of(&cluster, fourth, leader).await;
    let context = || context_within(Duration::from_secs(5));
    let status: NodeStatus =
        wire::decode(&removed.node_status(context(), false).await.expect("an answer"))
            .expect("a status");
    assert!(
        status.members.is_empty()
            && status.error.is_some_and(|why| why.contains("node 4 was removed"))
    );
    for (topic, question) in [
        ("denies", wire::encode(&DenialsRequest::default())),
        ("usage", wire::encode(&UsageRequest::default())),
    ] {
        let answer = removed
            .ask(context(), topic.to_owned(), question.expect("encoded"))
            .await
            .expect("an answer");
        assert_eq!(refused(answer), PeerFaultCode::NOT_MEMBER, "{topic}");
    }
    let vote = |node: u64| {
        let vote = Vote { leader_id: LeaderId { term: 1_000, node_id: node }, committed: false };
        wire::encode(&VoteRequest::<TypeConfig>::new(vote, None)).expect("encoded")
    };
    assert_eq!(
        refused(removed.vote(context(), vote(fourth)).await.expect("an answer")),
        PeerFaultCode::NOT_MEMBER
    );

    progress.phase("a member votes in its own name only");
    let (one, other) = (cluster.others(leader)[0].id, cluster.others(leader)[1].id);
    let member = peer_of(&cluster, one, leader).await;
    assert_eq!(
        refused(member.vote(context(), vote(other)).await.expect("an answer")),
        PeerFaultCode::MALFORMED
    );
    let terms: Vec<u64> = cluster.running(false).await.iter().map(|status| status.term).collect();
    assert!(terms.iter().all(|term| *term < 1_000), "{terms:?}");

    progress.phase("and its id is not used again");
    let why = cluster.node(1).caller.change_members(add()).await.expect_err("refused");
    assert_eq!(why.code(), Some(ApiError::NODE_RETIRED));
}

fn refused<T: std::fmt::Debug>(answer: Result<T, PeerFault>) -> PeerFaultCode {
    answer.expect_err("refused").code
}

/// Connects to a node's listener for other nodes, with another node's certificate.
async fn peer_of(cluster: &Cluster, from: u64, to: u64) -> PeerClient {
    let file = |end: &str| cluster.directory().join(format!("n{from}.{end}"));
    let files = NodeFiles {
        ca: cluster.ca(),
        own: KeyFiles { certificate: file("pem"), key: file("key") },
    };
    let tls = PeerTls::load(&files, NAME, from).expect("its certificate");
    let name = tls.server_name(to).expect("a name");
    let hello = ClientHello::new(PEER_SERVICE, "bailiwick-tests");
    let connected = connect(&Tcp, &cluster.node(to).peer_addr, tls.client_config(), name, &hello)
        .await
        .expect("TLS lets it in");
    PeerClient::new(connected.client_config(), connected.transport()).spawn()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_ends_with_the_certificate_that_opened_it() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    let operator = &cluster.node(1).caller;
    let directory = cluster.directory();
    let now = SystemTime::now();
    let issued = Authority::load(directory)
        .and_then(|authority| {
            authority.issue_operator_for("ines", (now - DAY, now + Duration::from_secs(10)))
        })
        .expect("issued");
    let (certificate, key) = issued.write(directory, "ines").expect("written");
    let der = read_certificates(&certificate).expect("a certificate").remove(0);
    let secret = Secret::CertificateFingerprint(fingerprint(&der));
    let (_, revision) = operator
        .change(&Command::CreateCredential {
            id: code("ines"),
            label: code("ines"),
            kind: CredentialKind::Operator,
            secret,
        })
        .await;
    cluster.reached(revision).await;
    let ines = cluster.caller(1, &Credential::Certificate(KeyFiles { certificate, key }));
    // However slow the machine is, only a failure before the certificate expires is wrong.
    progress.phase("it goes on asking, so the connection never rests");
    until("the end of the connection", BOUND, async || {
        ines.whoami().await.err().map(drop).ok_or("let in still".to_owned())
    })
    .await;
    assert!(SystemTime::now() >= now + Duration::from_secs(9), "not before its certificate");
}
