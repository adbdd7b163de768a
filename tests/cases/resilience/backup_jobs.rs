//! Scheduled backups: the systemd unit's command, encryption, streams, and the last-success metric.

use bailiwick_rpc::api::{ApiError, BackupRequest};
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::*;

use crate::support::{settings, unit_script};

const BACKUP: &str = "bailiwick --token-file token cluster backup";
const METRIC: &str = "bailiwick_backup_last_success_timestamp_seconds ";

/// Starts a cluster with a backup credential and a metrics credential.
async fn start() -> (Cluster, Shell) {
    let cluster = Cluster::start(settings()).await;
    let shell = Shell::new(&cluster, &settings());
    // Enough data for several chunks of the age format.
    seed::retailer(&cluster.node(1).caller, "acme", 200).await;
    shell.output("operator credential create backup nightly --token-out token");
    shell.output("operator credential create metrics prometheus --token-out metrics");
    cluster.equal().await;
    (cluster, shell)
}

/// The metric on each node.
async fn last_successes(cluster: &Cluster) -> Vec<f64> {
    let token = std::fs::read_to_string(cluster.directory().join("metrics")).expect("a token");
    let bearer = format!("Bearer {}", token.trim());
    let mut values = Vec::new();
    for node in cluster.nodes() {
        let web = Web::new(&node.web_addr, Some(&cluster.ca()));
        let response = web.send("GET", "/metrics", &[("authorization", bearer.as_str())], "").await;
        let text = response.expect("a response").text();
        let value = text.lines().find_map(|line| line.strip_prefix(METRIC)).expect("the metric");
        values.push(value.parse().expect("a number"));
    }
    values
}

#[tokio::test(flavor = "multi_thread")]
async fn encrypted_backups_rotate_restore_and_interoperate_with_age() {
    let progress = Progress::begin();
    if std::process::Command::new("age").arg("--version").output().is_err() {
        return progress.skipped("age is not installed");
    }
    let (cluster, shell) = start().await;
    let (_, content, _) = cluster.equal().await;
    shell.output(
        r#"for key in first second other; do age-keygen -o $key.key; done
        mkdir -p etc/bailiwick-backup var/bailiwick-backup
        cp token "$BAILIWICK_CA" etc/bailiwick-backup
        printf 'BAILIWICK_NODES=%s\nKEEP=2\n' "$BAILIWICK_NODES" >etc/bailiwick-backup/env
        for key in first second; do age-keygen -y $key.key; done >etc/bailiwick-backup/recipients"#,
    );

    progress.phase("the unit's command keeps the newest two files");
    let script = format!(
        "unset BAILIWICK_NODES BAILIWICK_CA\n{} --json",
        unit_script("bailiwick-backup.service")
    );
    let runs = [(); 3].map(|()| shell.expect(0, &script).json());
    let [oldest, older, newest] = runs.each_ref().map(|run| run["file"].as_str().expect("a file"));
    assert_eq!(runs[2]["deleted"], serde_json::json!([oldest]));
    assert_eq!(shell.output("ls var/bailiwick-backup/*"), format!("{older}\n{newest}"));
    assert_eq!(shell.output(&format!("stat -c %a {newest}")), "600");

    progress.phase("age decrypts it with either key, and we decrypt what age encrypts");
    let sha256 = runs[2]["sha256"].as_str().expect("a hash");
    for script in [
        format!("age -d -i first.key {newest} | tee plain | sha256sum"),
        format!("age -d -i second.key {newest} | bailiwick-node backup verify -"),
        format!("bailiwick-node backup verify {newest} --identity second.key"),
        "age -e -i other.key plain | bailiwick-node backup verify - --identity other.key"
            .to_owned(),
        "age -e -a -i other.key plain | bailiwick-node backup verify - --identity other.key"
            .to_owned(),
    ] {
        assert!(shell.output(&script).contains(sha256), "{script}");
    }

    progress.phase("a stream from a running cluster, and one from a stopped node");
    let encrypt = r#"- --encrypt-to "$(age-keygen -y first.key)""#;
    let verify = "age -d -i first.key | bailiwick-node backup verify -";
    assert!(shell.output(&format!("{BACKUP} {encrypt} --json | {verify}")).contains(&content));
    cluster.nodes().iter().for_each(|node| cluster.stop(node.id));
    let create = format!("bailiwick-node backup create {encrypt} --data data-2 | {verify}");
    assert!(shell.output(&create).contains(&content));

    progress.phase("a missing or wrong key, or a truncated stream, restores nothing");
    shell.output("rm -r data-*; mkdir data-1");
    let restore = "bailiwick-node backup restore - --config n1.toml";
    for (script, message) in [
        (format!("{restore} <{newest}"), "pass the file with its private key as --identity"),
        (format!("{restore} --identity other.key <{newest}"), "wrong key"),
        (format!("head -c -1 {newest} | {restore} --identity first.key"), "truncated"),
        (format!("head -c -1 plain | {restore}"), "truncated"),
        (format!("{restore} </dev/null"), "truncated"),
    ] {
        let refused = shell.expect(1, &script);
        assert!(refused.stderr.contains(message), "{refused}");
        assert_eq!(shell.output("ls -A data-1"), "", "{script}");
    }
    let restored = shell.output(&format!("cat {newest} | {restore} --identity first.key"));
    assert_eq!(restored.matches(&content).count(), 2, "{restored}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_metric_counts_only_a_stored_backup_and_survives_a_restart() {
    let progress = Progress::begin();
    let (cluster, shell) = start().await;

    progress.phase("a full disk or a closed pipe fails, and prints nothing to standard output");
    for script in [format!("{BACKUP} - >/dev/full"), format!("{BACKUP} - --json | head -c 0")] {
        let failed = shell.expect(1, &script);
        assert!(failed.stderr.contains("cannot write the backup"), "{failed}");
    }
    assert_eq!(shell.expect(2, "bailiwick cluster backup - --json").stdout, "");

    progress.phase("another credential can neither read nor confirm a download");
    let first = cluster.client().backup(BackupRequest::default()).await.expect("a chunk");
    assert_eq!(first.data.len() as u64, first.bytes);
    shell.output("operator credential create backup other --token-out other");
    cluster.equal().await;
    let token = std::fs::read_to_string(cluster.directory().join("other")).expect("a token");
    let token = bailiwick_rpc::token::Token::parse(token.trim()).expect("a token");
    let address = vec![cluster.node(first.node).client_addr.clone()];
    let credential = bailiwick_client::Credential::Token(token);
    let config = bailiwick_client::ClientConfig::new(address, cluster.ca(), credential);
    let other = bailiwick_client::Client::connect(config).expect("a client");
    for offset in [0, first.bytes] {
        let request = BackupRequest { id: first.id.clone(), offset, ..BackupRequest::default() };
        let error = other.backup(request).await.expect_err("not its download");
        assert!(error.to_string().starts_with(ApiError::BACKUP_GONE), "{error}");
    }
    assert_eq!(last_successes(&cluster).await, [0.0; 3]);

    progress.phase("every node reports a stored backup, also after it was killed");
    let before: f64 = shell.output("date +%s").parse().expect("a time");
    shell.output(&format!("{BACKUP} stored"));
    let stored = until("the metric on every node", BOUND, async || {
        let values = last_successes(&cluster).await;
        if values.iter().all(|at| *at >= before) { Ok(values) } else { Err(format!("{values:?}")) }
    })
    .await;
    cluster.nodes().iter().for_each(|node| node.process.kill());
    for node in cluster.nodes() {
        cluster.start_node(node.id).await;
    }
    cluster.fresh().await;
    assert_eq!(last_successes(&cluster).await, stored);
}
