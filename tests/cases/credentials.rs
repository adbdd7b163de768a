//! Credentials that are bound to a name, that expire, or that are limited to one task.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, SystemTime};

use bailiwick_rpc::certs::Authority;
use bailiwick_tests::harness::*;
use serde_json::Value;

use crate::support::settings;

const ORG: &str = "acme";
const DAY: Duration = Duration::from_secs(24 * 3600);
const ALARM: &str = "then renew, replace or revoke";

/// Runs a command line and waits until every node has applied its change.
async fn change(cluster: &Cluster, line: &str) {
    let args: Vec<&str> = line.split(' ').chain(["--json"]).collect();
    let revision = cluster.cli(ORG).expect(0, &args).field("revision");
    cluster.reached(serde_json::from_value(revision).expect("a revision")).await;
}

/// Writes `gateway.pem` and `gateway.key`, for a 90-day certificate with some days left.
fn issue(authority: &Authority, directory: &Path, days_left: u32) {
    let end = SystemTime::now() + days_left * DAY;
    let issued = authority.issue_operator_for("gateway", (end - 90 * DAY, end)).expect("issued");
    issued.write(directory, "gateway").expect("written");
}

/// The HTTP status of a request to node 1, or 0 if TLS fails.
fn curl(cluster: &Cluster, path: &str, options: &[&str]) -> u16 {
    let output = Command::new("curl")
        .current_dir(cluster.directory())
        .args(["-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"])
        .arg("--cacert")
        .arg(cluster.ca())
        .args(options)
        .arg(format!("https://{}{path}", cluster.node(1).web_addr))
        .output()
        .expect("curl runs");
    String::from_utf8_lossy(&output.stdout).parse().expect("a status")
}

fn gateway_call(cluster: &Cluster) -> u16 {
    let call = ["-H", "X-Original-Method: GET", "-H", "X-Original-URI: /health"];
    let identity = ["--cert", "gateway.pem", "--key", "gateway.key"];
    curl(cluster, "/authorize/original", &[call, identity].concat())
}

/// The expiry that node 2 lists, although only node 1 sees the gateway's certificate.
fn listed_expiry(cluster: &Cluster, id: &str) -> Value {
    let cli = cluster.cli(ORG).at(&[cluster.node(2).client_addr.clone()]);
    cli.expect(0, &["credential", "show", id, "--json"]).field("until")
}

async fn has_alarm(cluster: &Cluster) -> bool {
    let status = cluster.node(1).caller.status(false).await.expect("a status");
    status.alarms.iter().any(|alarm| alarm.contains(ALARM))
}

/// The command line with a token file instead of the operator's certificate.
fn run_with(cluster: &Cluster, token_file: &Path, line: &str) -> cli::Ran {
    let (nodes, ca) = (cluster.addresses().join(","), cluster.ca());
    let paths = [ca.to_str().expect("UTF-8"), token_file.to_str().expect("UTF-8")];
    let mut args = vec!["--nodes", &nodes, "--ca", paths[0], "--token-file", paths[1]];
    args.extend(line.split(' '));
    Cli::bare(&settings().console_program, cluster.directory()).run(&args)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renewed_gateway_certificate_needs_no_step_if_it_is_bound_by_name() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 1).await).await;
    change(&cluster, "endpoint create GET /health --open").await;
    let (directory, ca) =
        (cluster.directory(), Authority::load(cluster.directory()).expect("the CA"));
    let create = "credential create enforcement-point";

    progress.phase("a registered certificate has a listed expiry and an alarm, before any use");
    issue(&ca, directory, 1);
    assert!(!has_alarm(&cluster).await);
    let file = directory.join("gateway.pem");
    change(&cluster, &format!("{create} pinned --with-certificate {}", file.display())).await;
    let tomorrow = listed_expiry(&cluster, "pinned");
    assert!(!tomorrow.is_null() && has_alarm(&cluster).await);
    assert_eq!(gateway_call(&cluster), 200);
    issue(&ca, directory, 2);
    assert_eq!(gateway_call(&cluster), 403);
    change(&cluster, "credential revoke pinned").await;
    assert!(!has_alarm(&cluster).await);

    progress.phase("a name neither revives a revoked certificate nor demotes a registered one");
    change(&cluster, &format!("{create} revoked --with-certificate {}", file.display())).await;
    change(&cluster, "credential revoke revoked").await;
    change(&cluster, "credential create metrics demoted --with-name CN:operator").await;
    change(&cluster, &format!("{create} named --with-name CN:gateway")).await;
    assert_eq!(gateway_call(&cluster), 403);

    progress.phase("a name survives the renewal, which ends the alarm");
    issue(&ca, directory, 3);
    assert_eq!(gateway_call(&cluster), 200);
    let before = listed_expiry(&cluster, "named");
    assert!(before.as_str() > tomorrow.as_str() && has_alarm(&cluster).await, "{before}");
    issue(&ca, directory, 89);
    assert_eq!(gateway_call(&cluster), 200);
    assert!(listed_expiry(&cluster, "named").as_str() > before.as_str());
    assert!(!has_alarm(&cluster).await);

    progress.phase("the name counts only under the cluster's CA, and until it is revoked");
    issue(&Authority::create("other").expect("a CA"), directory, 89);
    assert_eq!(gateway_call(&cluster), 0);
    issue(&ca, directory, 89);
    change(&cluster, "credential revoke named").await;
    assert_eq!(gateway_call(&cluster), 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn limited_credentials_do_one_task_and_expire() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 1).await).await;
    let token_file = |id: &str| cluster.directory().join(format!("{id}.token"));
    let create = async |kind: &str, id: &str, lasts: &str| {
        let file = token_file(id).display().to_string();
        let line = format!("credential create {kind} {id} --lasts {lasts} --token-out {file}");
        change(&cluster, &line).await;
    };

    progress.phase("each role can do its own task only");
    for role in ["backup", "audit", "metrics"] {
        create(role, role, "1d").await;
        let run = |line: &str| run_with(&cluster, &token_file(role), line);
        assert_eq!(run("whoami --json").field("kind"), role);
        let file = cluster.directory().join(format!("by-{role}.backup"));
        let backup = run(&format!("cluster backup {}", file.display()));
        assert_eq!((backup.code == 0, file.exists()), (role == "backup", role == "backup"));
        let audit = run("audit list --json");
        assert_eq!(audit.stdout.contains("org create"), role == "audit", "{audit}");
        let export = run(&format!("audit export {}.jsonl", file.display()));
        assert_eq!(
            export.code == 0 && !export.stderr.contains("only what"),
            role == "audit",
            "{export}"
        );
        let token = std::fs::read_to_string(token_file(role)).expect("the token");
        let header = format!("Authorization: Bearer {}", token.trim());
        let expected = if role == "metrics" { 200 } else { 403 };
        assert_eq!(curl(&cluster, "/metrics", &["-H", &header]), expected);
        for line in [
            "cluster status",
            "--org acme store list",
            "--org acme check application:audit GET /",
            "credential create operator more",
            "cluster transfer --yes",
        ] {
            assert_ne!(run(line).code, 0, "{role}: {line}");
        }
    }

    progress.phase("when the last operator has expired, a node can create another");
    create("operator", "brief", "4s").await;
    cluster.cli(ORG).expect(0, &["credential", "revoke", "operator-1"]);
    until("the credential to expire", BOUND, async || {
        let whoami = run_with(&cluster, &token_file("brief"), "whoami");
        if whoami.stderr.contains("has expired") { Ok(()) } else { Err(whoami.to_string()) }
    })
    .await;
    let (config, rescue) = (cluster.config(1), token_file("rescue"));
    let paths = [config.to_str().expect("UTF-8"), rescue.to_str().expect("UTF-8")];
    cluster.node_cli().expect(
        0,
        &["operator", "rescue", "--lasts", "1h", "--config", paths[0], "--token-out", paths[1]],
    );
    until("the new operator to be accepted", BOUND, async || {
        let whoami = run_with(&cluster, &rescue, "whoami");
        if whoami.stdout.contains("expires") { Ok(()) } else { Err(whoami.to_string()) }
    })
    .await;
    let entry = run_with(&cluster, &rescue, "audit list --limit 1");
    assert!(entry.stdout.contains("node:1"), "{entry}");
}
