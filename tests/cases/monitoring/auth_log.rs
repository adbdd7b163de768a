//! Failed authentication is logged and counted on every listener.

use std::net::TcpStream;
use std::process::Command;
use std::time::{Duration, SystemTime};

use bailiwick_rpc::certs::Authority;
use bailiwick_rpc::connect::connect;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::peer::PEER_SERVICE;
use bailiwick_rpc::preface::ClientHello;
use bailiwick_rpc::tls::{KeyFiles, caller_client_config, server_name_of};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::*;
use serde_json::Value;

use super::{ORG, json_lines, metrics_token, scrape, text};
use crate::support::one_node;

const DAY: Duration = Duration::from_secs(24 * 3600);

/// Starts a cluster whose node 1 logs JSON.
async fn start() -> Cluster {
    let env = vec![(1, "BAILIWICK_LOG_FORMAT", "json")];
    let cluster = Cluster::start(Settings { env, ..one_node() }).await;
    seed::retailer(&cluster.node(1).caller, ORG, 1).await;
    metrics_token(&cluster).await;
    cluster
}

fn logged(cluster: &Cluster, message: &str) -> Vec<Value> {
    let mut lines = json_lines(&cluster.node(1).process.log_text());
    lines.retain(|line| line["message"] == message);
    lines
}

/// The HTTP status of a request to node 1, or 0 if TLS fails.
fn curl(cluster: &Cluster, path: &str, options: &[&str]) -> u16 {
    let output = Command::new("curl")
        .current_dir(cluster.directory())
        .args(["-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", "--cacert"])
        .arg(cluster.ca())
        .args(options)
        .arg(format!("https://{}{path}", cluster.node(1).web_addr))
        .output()
        .expect("curl runs");
    String::from_utf8_lossy(&output.stdout).parse().expect("a status")
}

/// Writes `NAME.pem` and `NAME.key`, for a certificate that expires at `end`.
fn issue(cluster: &Cluster, ca: &Authority, name: &str, end: SystemTime) -> KeyFiles {
    let issued = ca.issue_operator_for(name, (end - 90 * DAY, end)).expect("issued");
    let (certificate, key) = issued.write(cluster.directory(), name).expect("written");
    KeyFiles { certificate, key }
}

/// Compares the failures in the log of node 1 with those that the test has caused.
struct Failures<'a> {
    cluster: &'a Cluster,
    count: usize,
}

impl Failures<'_> {
    /// Waits for exactly one more line. `name` is the common name of the client's certificate.
    async fn next_is(&mut self, listener: &str, reason: &str, name: Option<&str>) {
        self.count += 1;
        let lines = until(&format!("`{reason}` on the {listener} listener"), BOUND, async || {
            let lines = logged(self.cluster, "authentication failed");
            enough(lines.len(), self.count).map(|()| lines)
        })
        .await;
        assert_eq!(lines.len(), self.count, "{lines:#?}");
        let line = &lines[self.count - 1];
        assert_eq!([&line["listener"], &line["reason"]], [listener, reason], "{line}");
        assert!(text(&line["from"]).starts_with("127.0.0.1:"), "{line}");
        let common_name = line["certificate"].as_str().and_then(|names| names.rsplit("CN:").next());
        assert_eq!(common_name, name, "{line}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_failure_is_logged_with_its_source_and_reason() {
    let progress = Progress::begin();
    let cluster = start().await;
    let (node, now) = (cluster.node(1), SystemTime::now());
    let (key, revision) = Gateway::credential(&node.caller, ORG).await;
    cluster.reached(revision).await;
    let own_ca = Authority::load(cluster.directory()).expect("the CA");
    let other_ca = Authority::create("other").expect("a CA");
    let certificates = [
        ("renewed", &own_ca, now + DAY, "unregistered_certificate"),
        ("lapsed", &own_ca, now - DAY, "expired_certificate"),
        ("foreign", &other_ca, now + DAY, "invalid_certificate"),
    ];
    let wrong = Token::generate();
    let mut failures = Failures { cluster: &cluster, count: 0 };

    progress.phase("probes and the callers of a gateway are not failures");
    for address in [&node.peer_addr, &node.client_addr, &node.web_addr] {
        drop(TcpStream::connect(address).expect("the port is open"));
    }
    assert_eq!([curl(&cluster, "/readyz", &[]), curl(&cluster, "/livez", &[])], [200, 200]);
    let bearer = format!("Bearer {}", wrong.reveal());
    let call = Asked { method: "GET", path: "/", authorization: Some(&bearer), subject: None };
    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&key));
    assert_eq!(gateway.nginx(call).await.expect("a response").status, 401);

    progress.phase("tokens");
    let caller = cluster.caller(1, &Credential::Token(wrong.clone()));
    assert!(caller.connect("call").await.is_err());
    failures.next_is("client", "invalid_token", None).await;
    assert_eq!(curl(&cluster, "/metrics", &[]), 401);
    failures.next_is("http", "no_credential", None).await;
    for path in ["/metrics", "/authorize/self/orders"] {
        assert_eq!(curl(&cluster, path, &["-H", &format!("Authorization: {bearer}")]), 401);
        failures.next_is("http", "invalid_token", None).await;
    }

    progress.phase("gateways");
    let gateway = Gateway::new(&node.web_addr, &cluster.ca(), Some(&wrong));
    assert_eq!(gateway.nginx(call).await.expect("a response").status, 403);
    failures.next_is("http", "gateway_refused", None).await;
    assert_eq!(gateway.envoy(call).await.expect("a response").status, 403);
    failures.next_is("http", "gateway_refused", None).await;
    let malformed = format!("X-Bailiwick-Key: {bearer}");
    assert_eq!(curl(&cluster, "/authorize/request/orders", &["-H", &malformed]), 401);
    failures.next_is("http", "gateway_refused", None).await;

    progress.phase("certificates");
    for (name, ca, end, reason) in certificates {
        let files = issue(&cluster, ca, name, end);
        let is_trusted = reason == "unregistered_certificate";
        let caller = cluster.caller(1, &Credential::Certificate(files.clone()));
        assert!(caller.connect("call").await.is_err());
        failures.next_is("client", reason, Some(name)).await;

        let (pem, key) = (format!("{name}.pem"), format!("{name}.key"));
        let status = curl(&cluster, "/authorize/request/orders", &["--cert", &pem, "--key", &key]);
        assert_eq!(status, if is_trusted { 403 } else { 0 });
        failures
            .next_is("http", if is_trusted { "gateway_refused" } else { reason }, Some(name))
            .await;

        let tls = caller_client_config(&cluster.ca(), Some(&files)).expect("a configuration");
        let host = server_name_of(&node.peer_addr).expect("a host");
        let hello = ClientHello::new(PEER_SERVICE, "tests");
        assert!(connect(&Tcp, &node.peer_addr, tls, host, &hello).await.is_err());
        failures
            .next_is("peer", if is_trusted { "peer_refused" } else { reason }, Some(name))
            .await;
    }

    progress.phase("the metric agrees with the log, which has no secret");
    let samples = scrape(&cluster, 1).await;
    let counts = samples.iter().filter(|(series, _)| series.starts_with("bailiwick_auth_failures"));
    assert_eq!(counts.map(|(_, count)| count).sum::<f64>(), failures.count as f64);
    let log = node.process.log_text();
    assert!(!log.contains(wrong.reveal()) && !log.contains(key.reveal()));
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_failures_are_counted_but_not_all_logged() {
    let cluster = start().await;
    let gateway = Gateway::new(&cluster.node(1).web_addr, &cluster.ca(), Some(&Token::generate()));
    for _ in 0..200 {
        let call = Asked { method: "GET", path: "/", ..Asked::default() };
        assert_eq!(gateway.nginx(call).await.expect("a response").status, 403);
    }
    let series = r#"bailiwick_auth_failures_total{listener="http",reason="gateway_refused"}"#;
    assert_eq!(scrape(&cluster, 1).await[series], 200.0);

    // A stopping node reports the suppressed lines without waiting for the end of the minute.
    cluster.stop(1);
    let lines = logged(&cluster, "authentication failed").len() as u64;
    let reports = logged(&cluster, "authentication failures not logged");
    let suppressed: u64 = reports.iter().filter_map(|line| line["suppressed"].as_u64()).sum();
    // The requests may span two windows.
    assert!((5..=10).contains(&lines) && lines + suppressed == 200, "{lines} and {suppressed}");
}
