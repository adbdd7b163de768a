//! The cluster version: what `cluster status` shows, and when `cluster upgrade` raises it.

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::version::VersionRange;
use bailiwick_rpc::api::{ApiError, At, ClusterVersion, UpgradeRequest};
use bailiwick_rpc::connect::{ConnectError, Connected, connect};
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::peer::PEER_SERVICE;
use bailiwick_rpc::preface::{ClientHello, RefusalCode};
use bailiwick_rpc::tls::{KeyFiles, NodeFiles, PeerTls};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::cluster::NAME;
use bailiwick_tests::harness::*;
use serde_json::json;

use crate::support::settings;

const ORG: &str = "acme";
const UPGRADE: [&str; 4] = ["cluster", "upgrade", "--yes", "--json"];

async fn at_version_1() -> Cluster {
    Cluster::start(Settings { initial_version: Some(1), ..settings() }).await
}

/// Waits until every member reports this cluster version.
async fn all_at(cluster: &Cluster, version: ClusterVersion) {
    let client = cluster.client();
    until(&format!("all nodes at version {version}"), BOUND, async || {
        let report = client.version_report().await.map_err(|error| error.to_string())?;
        let is_reached = report.nodes.len() == cluster.nodes().len()
            && report.nodes.iter().all(|node| node.cluster_version == Some(version));
        if is_reached { Ok(()) } else { Err(format!("{report:?}")) }
    })
    .await;
}

/// Connects to node 1 with the certificate of node 9 and the preface of release 4a0de200.
async fn connect_unversioned(cluster: &Cluster) -> Result<Connected, ConnectError> {
    let authority = bailiwick_rpc::certs::Authority::load(cluster.directory()).expect("the CA");
    let issued = authority.issue_node(9, &["localhost"]).expect("a certificate");
    let directory = tempfile::tempdir().expect("a directory");
    let (certificate, key) = issued.write(directory.path(), "n9").expect("written");
    let files = NodeFiles { ca: cluster.ca(), own: KeyFiles { certificate, key } };
    let tls = PeerTls::load(&files, NAME, 9).expect("its certificate");
    let hello = ClientHello { versions: None, ..ClientHello::new(PEER_SERVICE, "bailiwick-tests") };
    let name = tls.server_name(1).expect("a name");
    connect(&Tcp, &cluster.node(1).peer_addr, tls.client_config(), name, &hello).await
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_needs_an_operator_and_every_member() {
    let progress = Progress::begin();
    let mut cluster = at_version_1().await;
    let cli = cluster.cli(ORG);
    seed::retailer(&cluster.node(1).caller, ORG, 1).await;
    all_at(&cluster, ClusterVersion::V1).await;

    progress.phase("the status and a dry run show that an upgrade is due");
    let status = cli.expect(0, &["cluster", "status", "--json"]).json();
    assert_eq!(status["cluster_version"], 1);
    for node in status["nodes"].as_array().expect("nodes") {
        assert_eq!(node["versions"], json!({"min": 1, "max": 5}));
        assert_eq!(node["build"], node["version"]);
    }
    assert!(cli.expect(0, &["cluster", "status"]).stdout.contains("upgrade due"));
    let preview = cli.expect(0, &["cluster", "upgrade", "--dry-run", "--json"]);
    assert_eq!((preview.field("outcome"), preview.field("to")), (json!("dry_run"), json!(5)));

    progress.phase("an owner may not upgrade");
    let token = Token::generate();
    let owner = Command::CreateCredential {
        id: code("ada-laptop"),
        label: code("Ada"),
        kind: CredentialKind::User { org: code(ORG), user: code("ada") },
        secret: Secret::TokenHash(token.hash()),
    };
    cluster.reached(cluster.node(1).caller.change(&owner).await.1).await;
    let credential = bailiwick_client::Credential::Token(token);
    let config = bailiwick_client::ClientConfig::new(cluster.addresses(), cluster.ca(), credential);
    let owner = bailiwick_client::Client::connect(config).expect("a client");
    let error = owner.upgrade(UpgradeRequest::default()).await.expect_err("forbidden");
    assert!(error.to_string().starts_with(ApiError::FORBIDDEN), "{error}");

    progress.phase("a stopped voter or learner prevents the upgrade");
    let learner = cluster.add_node();
    let Node { peer_addr, client_addr, .. } = cluster.node(learner);
    cli.expect(0, &["cluster", "add", "4", "--peer", peer_addr, "--client", client_addr, "--yes"]);
    cluster.fresh_node(learner).await;
    let follower = cluster.others(cluster.leader().await)[0].id;
    for stopped in [follower, learner] {
        cluster.stop(stopped);
        let refused = cli.expect(1, &UPGRADE);
        assert_eq!(refused.field("code"), ApiError::NODE_UNREACHABLE);
        assert!(refused.stdout.contains(&format!("node {stopped} is unreachable")), "{refused}");
        cluster.start_node(stopped).await;
        cluster.fresh_node(stopped).await;
    }
    all_at(&cluster, ClusterVersion::V1).await;
    assert_eq!(cli.expect(0, &UPGRADE).field("outcome"), "done");
    all_at(&cluster, VersionRange::SUPPORTED.max).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_under_writes_is_audited_once_and_survives_a_restart() {
    let progress = Progress::begin();
    let cluster = at_version_1().await;
    let (operator, stores) = (&cluster.node(1).caller, seed::codes(8));
    let base = seed::retailer(operator, ORG, stores.len()).await;
    cluster.reached(base).await;

    progress.phase("upgrade through a follower");
    let stream = Stream::start(ORG, stores.chunks(2), &[Route::Client(cluster.client())]);
    stream.acknowledged(20).await;
    let follower = cluster.others(cluster.leader().await)[0].client_addr.clone();
    let cli = cluster.cli(ORG).at(&[follower]);
    let done = cli.expect(0, &[&UPGRADE[..], &["--reason", "rolled"]].concat());
    assert_eq!(done.field("outcome"), "done");
    stream.acknowledged(20).await;
    let log = stream.end().await;
    log.assert_revisions_unique();
    log.every_store_is_as_last_acknowledged(&cluster).await;
    log.every_write_is_in_the_audit(operator, base).await;

    progress.phase("its entry has no changes, and history can be read across it");
    let revision = Revision(done.field("revision").as_u64().expect("a revision"));
    let entry = operator.audit_entry(revision).await.expect("the entry");
    assert_eq!(
        (entry.command.as_str(), entry.reason.as_deref(), entry.changes_total),
        ("cluster upgrade to version 5", Some("rolled"), 0)
    );
    let undo = cli.expect(1, &["undo", &revision.to_string()]);
    assert!(undo.stderr.contains("cluster operation"), "{undo}");
    let diff = operator.diff(Some(code(ORG)), Revision(revision.0 - 1), revision).await;
    assert_eq!(diff.expect("a diff").changes_total, 0);

    progress.phase("a second upgrade changes nothing, also after a restart");
    let before = cluster.equal().await;
    assert_eq!(cli.expect(0, &UPGRADE).field("outcome"), "unchanged");
    cluster.nodes().iter().for_each(|node| node.process.kill());
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
    cluster.fresh().await;
    all_at(&cluster, VersionRange::SUPPORTED.max).await;
    assert_eq!(cli.expect(0, &UPGRADE).field("outcome"), "unchanged");
    assert_eq!(cluster.equal().await, before);
    for at in [base, revision] {
        let check = check_of(ORG, "till:s1/t1", "GET", "/", At::AtExactly(at));
        assert_eq!(operator.check(check).await.expect("a decision").revision, at);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn after_an_upgrade_a_peer_without_a_range_is_refused_and_an_empty_node_joins() {
    let progress = Progress::begin();
    let mut cluster = at_version_1().await;
    all_at(&cluster, ClusterVersion::V1).await;
    assert_eq!(connect_unversioned(&cluster).await.expect("accepted").hello.rules, 15);
    cluster.cli(ORG).expect(0, &UPGRADE);
    all_at(&cluster, VersionRange::SUPPORTED.max).await;

    progress.phase("repeated refusals raise an alarm, and are logged once");
    for _ in 0..5 {
        let Err(ConnectError::Refused { refusal, .. }) = connect_unversioned(&cluster).await else {
            panic!("expected a refusal");
        };
        assert_eq!(refusal.code, RefusalCode::VERSION);
    }
    let alarms = cluster.node(1).caller.status(false).await.expect("a status").alarms;
    assert!(alarms.iter().any(|alarm| alarm.contains("install a build on node 9")), "{alarms:?}");
    let logged = || cluster.node(1).process.log_text().matches("install a build on node 9").count();
    until("the log line", BOUND, async || enough(logged(), 1)).await;
    assert_eq!(logged(), 1);

    progress.phase("an empty node joins, whatever its `initial_version`");
    let fourth = cluster.add_node();
    let Node { peer_addr, client_addr, .. } = cluster.node(fourth);
    let add = ["cluster", "add", "4", "--peer", peer_addr, "--client", client_addr, "--yes"];
    cluster.cli(ORG).expect(0, &add);
    all_at(&cluster, VersionRange::SUPPORTED.max).await;
    cluster.equal().await;
}
