//! A real Prometheus scrapes a cluster with the shipped configuration.

use std::fs;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use bailiwick_tests::harness::*;
use bailiwick_tests::tidy::root;
use serde_json::Value;
use tempfile::TempDir;

use super::{CLUSTER_LABELS, ORG, dashboard_queries, is_installed, items, metrics_token, text};
use crate::support::settings;

/// Enough for several scrapes and evaluations at the shipped interval.
const WAIT: Duration = Duration::from_secs(120);
/// The pause between rounds of queries, each of which starts many processes.
const QUERY_PAUSE: Duration = Duration::from_millis(500);

/// A Prometheus process on loopback. It is killed on drop.
struct Prometheus {
    address: String,
    child: Child,
    directory: TempDir,
}

impl Prometheus {
    /// Only the targets differ from the shipped files. The intervals are shortened too, unless
    /// `SHIPPED_INTERVALS` is set.
    fn start(cluster: &Cluster, token: &Path) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let (shipped, own) = (root().join("contrib/prometheus"), directory.path());
        let mut config = fs::read_to_string(shipped.join("prometheus.yml")).expect("the file");
        assert!(config.contains("scrape_interval: 15s"), "a rate needs two samples per minute");
        for node in cluster.nodes() {
            config = config.replace(&format!("node{}.example:7420", node.id), &node.web_addr);
        }
        assert!(!config.contains(".example"), "a target was not replaced:\n{config}");
        if std::env::var_os("SHIPPED_INTERVALS").is_none() {
            config = config.replace("_interval: 15s", "_interval: 1s");
        }
        fs::write(own.join("prometheus.yml"), config).expect("written");
        fs::copy(shipped.join("alerts.yml"), own.join("alerts.yml")).expect("a copy");
        fs::copy(cluster.ca(), own.join("bailiwick-ca.pem")).expect("a copy");
        fs::copy(token, own.join("bailiwick.token")).expect("a copy");

        let address = format!("127.0.0.1:{}", ports::free(1)[0]);
        let mut command = Command::new("prometheus");
        command.current_dir(own).args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
        command.arg(format!("--web.listen-address={address}")).stdin(Stdio::null());
        command.stderr(fs::File::create(own.join("log")).expect("a log file"));
        process::prepare(&mut command);
        Self { address, child: command.spawn().expect("Prometheus starts"), directory }
    }

    /// The series that an instant query returns with a finite value.
    fn query(&self, expr: &str) -> Result<Vec<Value>, String> {
        let output = Command::new("curl")
            .args(["-sS", "--noproxy", "*", "--data-urlencode", &format!("query={expr}")])
            .arg(format!("http://{}/api/v1/query", self.address))
            .output()
            .expect("curl runs");
        let reply: Value = serde_json::from_slice(&output.stdout)
            .map_err(|_| format!("Prometheus is not ready: {output:?}"))?;
        assert_eq!(reply["status"], "success", "{expr}: {reply}");
        let is_finite =
            |series: &&Value| text(&series["value"][1]).parse().is_ok_and(f64::is_finite);
        Ok(items(&reply["data"]["result"]).filter(is_finite).cloned().collect())
    }

    /// Waits until a query returns this number of series.
    async fn wait_for(&self, expr: &str, count: usize) {
        until(&format!("{count} series of `{expr}`"), WAIT, async || {
            tokio::time::sleep(QUERY_PAUSE).await;
            let found = self.query(expr)?;
            if found.len() == count { Ok(()) } else { Err(format!("{found:?}")) }
        })
        .await;
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
        if std::thread::panicking() {
            let log = fs::read_to_string(self.directory.path().join("log")).unwrap_or_default();
            eprintln!("—— the log of Prometheus ——\n{log}");
        }
    }
}

/// Expands the dashboard's variables as Grafana does for static targets, which have only a job.
fn expand_variables(expr: &str) -> String {
    // Grafana's rate interval is at least four scrape intervals.
    let expr = expr.replace("$__rate_interval", "1m").replace("$job", "bailiwick");
    CLUSTER_LABELS.iter().fold(expr, |expr, label| expr.replace(&format!("${label}"), ""))
}

#[tokio::test(flavor = "multi_thread")]
async fn every_panel_has_data_and_a_lost_node_activates_alerts() {
    let progress = Progress::begin();
    if !is_installed(&progress, "prometheus") {
        return;
    }
    let cluster = Cluster::start(settings()).await;
    let operator = &cluster.node(1).caller;
    seed::retailer(operator, ORG, 1).await;
    let (key, _) = Gateway::credential(operator, ORG).await;
    let prometheus = Prometheus::start(&cluster, &metrics_token(&cluster).await);
    let backup = cluster.directory().join("backup");
    cluster.cli(ORG).expect(0, &["cluster", "backup", backup.to_str().expect("UTF-8")]);
    prometheus.wait_for("up == 1", 3).await;

    progress.phase("every query of the dashboard returns data");
    let gateway = Gateway::new(&cluster.node(1).web_addr, &cluster.ca(), Some(&key));
    let call = Asked { method: "GET", path: "/", subject: Some("till:s1/t1"), ..Asked::default() };
    let (mut empty, mut stores) = (dashboard_queries(), 0);
    until("data in every panel", WAIT, async || {
        // A latency is defined only while there are checks and changes.
        gateway.nginx(call).await?;
        stores += 1;
        operator.change(&seed::stores(ORG, [format!("new{stores}")])).await;
        tokio::time::sleep(QUERY_PAUSE).await;
        while let Some((title, expr)) = empty.last() {
            let expr = expand_variables(expr);
            if prometheus.query(&expr)?.is_empty() {
                return Err(format!("panel `{title}` has no data for `{expr}`"));
            }
            empty.pop();
        }
        Ok(())
    })
    .await;

    progress.phase("the rules see a lost node");
    let alerts = r#"ALERTS{alertname=~"Bailiwick(NodeDown|QuorumAtRisk|PeerUnreachable)"}"#;
    prometheus.wait_for(alerts, 0).await;
    let leader = cluster.leader().await;
    cluster.others(leader)[0].process.kill();
    prometheus.wait_for(r#"ALERTS{alertname=~"Bailiwick(NodeDown|QuorumAtRisk)"}"#, 2).await;
}
