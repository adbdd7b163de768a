//! The cluster version: how a new cluster and older data get theirs, upgrades, and which peers are
//! refused.

use bailiwick_node::config::{Config, Overrides};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::api::{ApiError, At, ClusterVersion, UpgradeRequest};
use bailiwick_rpc::connect::{ConnectError, Connected, connect};
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::peer::PEER_SERVICE;
use bailiwick_rpc::preface::{ClientHello, RefusalCode};
use bailiwick_rpc::tls::{KeyFiles, NodeFiles, PeerTls};
use bailiwick_rpc::token::Token;
use bailiwick_storage::{IdentityExpectation, Opened, Storage};
use bailiwick_tests::harness::cluster::NAME;
use bailiwick_tests::harness::old_log::OldLog;
use bailiwick_tests::harness::upgrade::{UPGRADE_EVENT, all_at};
use bailiwick_tests::harness::*;
use serde_json::json;

use crate::support::settings;

const ORG: &str = "acme";
const UPGRADE: [&str; 4] = ["cluster", "upgrade", "--yes", "--json"];
/// The number of stores whose creation is in flight at the end of an [`interrupted_log`].
const STORES: usize = 8;

/// The log of a cluster that was killed before any node knew its last change to be committed.
fn interrupted_log(cluster: &Cluster, version: ClusterVersion) -> OldLog {
    let config = Config::load(&cluster.config(1), &Overrides::default()).expect("a configuration");
    let mut log = OldLog::new(&config, version);
    log.append(seed::org(ORG));
    log.append(seed::default(ORG, Some("POS")));
    log.commit();

    log.append(seed::stores(ORG, seed::codes(STORES)));
    assert_eq!(log.state.orgs[ORG].stores.len(), STORES);
    log
}

fn open(cluster: &Cluster, node: u64) -> Opened {
    let owner = IdentityExpectation { cluster: NAME.to_owned(), node };
    Storage::open(&cluster.data(node), &owner).expect("the directory opens")
}

/// Starts the writers and then these nodes. Asserts that the cluster reaches version 5 with one
/// audit entry, directly after `base`, and that each write is applied once.
async fn assert_raised_once_under_writes(cluster: &Cluster, first: &[u64], base: Revision) {
    // The writers change the stores in flight, which a plan on an outdated state would reject.
    let stores = seed::codes(STORES);
    let stream = Stream::start(ORG, stores.chunks(2), &[Route::Client(cluster.client())]);
    first.iter().for_each(|id| cluster.node(*id).process.start());
    stream.acknowledged(20).await;

    let late = cluster.nodes().iter().filter(|node| !first.contains(&node.id));
    late.for_each(|node| node.process.start());
    cluster.fresh().await;
    let log = stream.end().await;
    all_at(cluster, ClusterVersion::V5).await;

    let operator = &cluster.node(1).caller;
    let (head, ..) = cluster.equal().await;
    log.assert_revisions_unique();
    log.every_store_is_as_last_acknowledged(cluster).await;
    log.every_write_is_in_the_audit(operator, base).await;
    assert_eq!(log.cluster_events(operator, base, head).await, [UPGRADE_EVENT]);

    let first_entry = operator.audit_entry(Revision(base.0 + 1)).await.expect("an entry");
    assert_eq!(first_entry.command, UPGRADE_EVENT, "the raise precedes all writes");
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
async fn a_new_cluster_starts_at_the_newest_version() {
    let cluster = Cluster::start(Settings { nodes: 1, ..settings() }).await;

    all_at(&cluster, ClusterVersion::V6).await;
    assert_eq!(cluster.equal().await.0, Revision(1), "the audit log has no raise");
    assert_eq!(cluster.cli(ORG).expect(0, &UPGRADE).field("outcome"), "unchanged");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_that_starts_at_version_5_stays_there_until_an_operator_upgrades_it() {
    let progress = Progress::begin();
    let cluster = Cluster::start(Settings { initial_version: Some(1), ..settings() }).await;
    let cli = cluster.cli(ORG);
    assert_eq!(cluster.equal().await.0, Revision(1), "the audit log has no raise");
    let log = cluster.node(1).process.log_text();
    let is_warning = |line: &str| line.contains("no effect") && line.contains("initial_version");
    assert!(log.lines().any(is_warning), "{log}");

    progress.phase("the status says what awaits the upgrade");
    let status = cli.expect(0, &["cluster", "status", "--json"]).json();
    assert_eq!(status["cluster_version"], 5);
    for node in status["nodes"].as_array().expect("nodes") {
        assert_eq!(node["versions"], json!({"min": 1, "max": 6}));
        assert_eq!(node["build"], node["version"]);
    }
    let status = cli.expect(0, &["cluster", "status"]);
    assert!(status.stdout.contains("only after `cluster upgrade`"), "{status}");

    seed::retailer(&cluster.node(1).caller, ORG, 1).await;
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

    progress.phase("a member that is down prevents the upgrade");
    let others = cluster.others(cluster.leader().await);
    let through_follower = cli.at(std::slice::from_ref(&others[0].client_addr));
    others[1].process.kill();
    assert_eq!(through_follower.expect(1, &UPGRADE).field("code"), ApiError::NODE_UNREACHABLE);

    progress.phase("the upgrade takes effect once");
    cluster.start_node(others[1].id).await;
    cluster.fresh().await;
    assert_eq!(through_follower.expect(0, &UPGRADE).field("outcome"), "done");
    all_at(&cluster, ClusterVersion::V6).await;
    assert_eq!(cli.expect(0, &UPGRADE).field("outcome"), "unchanged");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_cluster_applies_its_changes_in_flight_and_then_raises_itself() {
    let progress = Progress::begin();
    for version in [ClusterVersion::V1, ClusterVersion::V4] {
        progress.phase(&format!("start at version {version}"));
        let cluster = Cluster::stopped(settings());
        let log = interrupted_log(&cluster, version);
        for id in 1..=3 {
            log.write(open(&cluster, id)).await;
        }
        let base = log.state.revision;
        assert_raised_once_under_writes(&cluster, &[1, 2, 3], base).await;

        progress.phase("the raise cannot be undone, and history can be read across it");
        let operator = &cluster.node(1).caller;
        let raised = Revision(base.0 + 1);
        let undo = cluster.cli(ORG).expect(1, &["undo", &raised.to_string()]);
        assert!(undo.stderr.contains("cluster operation"), "{undo}");
        let diff = operator.diff(Some(code(ORG)), base, raised).await;
        assert_eq!(diff.expect("a diff").changes_total, 0);

        progress.phase("a restart does not repeat it");
        let before = cluster.equal().await;
        cluster.nodes().iter().for_each(|node| node.process.kill());
        for node in cluster.nodes() {
            cluster.start_node(node.id).await;
        }
        cluster.fresh().await;
        all_at(&cluster, ClusterVersion::V5).await;
        assert_eq!(cluster.equal().await, before);
        for at in [base, raised] {
            let check = check_of(ORG, "till:s1/t1", "GET", "/", At::AtExactly(at));
            assert_eq!(operator.check(check).await.expect("a decision").revision, at);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_raise_whose_leader_has_crashed_takes_effect_once() {
    let progress = Progress::begin();
    for (case, first) in [("committed by the next leader", [1, 2]), ("overwritten", [2, 3])] {
        progress.phase(&format!("only node 1 has the raise, which is {case}"));
        let cluster = Cluster::stopped(settings());
        let log = interrupted_log(&cluster, ClusterVersion::V1);
        let mut longer = log.clone();
        longer.append_raise();
        // A leader of the preceding release logs commands until it has applied the raise.
        longer.append(seed::stores(ORG, ["void"]));

        longer.write(open(&cluster, 1)).await;
        for id in [2, 3] {
            log.write(open(&cluster, id)).await;
        }
        assert_raised_once_under_writes(&cluster, &first, log.state.revision).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_survivor_and_a_restored_backup_are_at_version_5_before_they_start() {
    let assert_raised = |opened: Opened| {
        let state = &opened.views.load().state;
        assert_eq!(state.cluster_version, ClusterVersion::V5);
        assert_eq!(state.orgs[ORG].stores.len(), STORES);
        opened.storage.close();
    };

    for version in [ClusterVersion::V1, ClusterVersion::V4] {
        let cluster = Cluster::stopped(settings());
        let cli = cluster.node_cli();
        let config = |id| format!("--config={}", cluster.config(id).display());
        let mut log = interrupted_log(&cluster, version);

        log.write(open(&cluster, 2)).await;
        cli.expect(0, &["force-new-cluster", &config(2), "--confirm", NAME]);
        assert_raised(open(&cluster, 2));

        log.commit();
        log.write(open(&cluster, 3)).await;
        let data = format!("--data={}", cluster.data(3).display());
        let backup = cluster.directory().join("old.backup").display().to_string();
        cli.expect(0, &["backup", "create", &data, &backup]);
        cli.expect(0, &["backup", "restore", &backup, &config(1)]);
        assert_raised(open(&cluster, 1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_refusals_of_an_older_peer_raise_an_alarm_and_are_logged_once() {
    let cluster = Cluster::start(Settings { nodes: 1, ..settings() }).await;
    for _ in 0..5 {
        let Err(ConnectError::Refused { refusal, .. }) = connect_unversioned(&cluster).await else {
            panic!("expected a refusal");
        };
        assert_eq!(refusal.code, RefusalCode::VERSION);
    }
    let alarms = cluster.node(1).caller.status(false).await.expect("a status").alarms;
    assert!(alarms.iter().any(|alarm| alarm.contains("node 9")), "{alarms:?}");
    let logged = || cluster.node(1).process.log_text().matches("incompatible peer").count();
    until("the log line", BOUND, async || enough(logged(), 1)).await;
    assert_eq!(logged(), 1);
}
