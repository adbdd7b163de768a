//! Metrics, logs, and the Prometheus and Grafana files in `contrib/`.

mod auth_log;
mod logs;
mod metrics;
mod prometheus;
mod rules;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{Cluster, Progress};
use bailiwick_tests::tidy::root;
use serde_json::Value;

const ORG: &str = "acme";

/// The target labels that identify a cluster, which are also the dashboard's variables.
const CLUSTER_LABELS: [&str; 4] = ["job", "cluster", "namespace", "service"];

/// The samples of one scrape, by name and labels.
type Samples = BTreeMap<String, f64>;

/// Creates a metrics credential, and returns the file with its token.
pub(crate) async fn metrics_token(cluster: &Cluster) -> PathBuf {
    let file = cluster.directory().join("bailiwick.token");
    let path = file.to_str().expect("UTF-8");
    let args = ["credential", "create", "metrics", "prometheus", "--token-out", path, "--json"];
    let revision = cluster.cli(ORG).expect(0, &args).field("revision");
    cluster.reached(serde_json::from_value(revision).expect("a revision")).await;
    file
}

/// Scrapes a node with the token that [`metrics_token`] has created.
pub(crate) async fn scrape(cluster: &Cluster, node: u64) -> Samples {
    let token = fs::read_to_string(cluster.directory().join("bailiwick.token")).expect("the token");
    let bearer = format!("Bearer {}", token.trim());
    let web = Web::new(&cluster.node(node).web_addr, Some(&cluster.ca()));
    let reply = web.send("GET", "/metrics", &[("authorization", &bearer)], "").await;
    let reply = reply.expect("a response");
    assert_eq!(reply.status, 200, "{}", reply.text());
    let text = reply.text();
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let samples = lines.map(|line| line.rsplit_once(' ').expect("a sample"));
    samples.map(|(series, value)| (series.to_owned(), value.parse().expect("a number"))).collect()
}

/// Parses a JSON or YAML file in `contrib/`.
fn shipped(path: &str) -> Value {
    let text = fs::read_to_string(root().join("contrib").join(path)).expect("the file exists");
    if path.ends_with(".json") {
        serde_json::from_str(&text).expect("valid JSON")
    } else {
        serde_saphyr::from_str(&text).expect("valid YAML")
    }
}

/// The items of a list, or none if the list is absent.
fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("expected a string, found {value}"))
}

fn alert_rules() -> Vec<Value> {
    let file = shipped("prometheus/alerts.yml");
    let rules = items(&file["groups"]).flat_map(|group| items(&group["rules"]));
    rules.filter(|rule| rule["alert"].is_string()).cloned().collect()
}

/// Every query of the dashboard, with the title of its panel.
fn dashboard_queries() -> Vec<(String, String)> {
    let (dashboard, mut queries) = (shipped("grafana/bailiwick.json"), Vec::new());
    for panel in items(&dashboard["panels"]).filter(|panel| panel["type"] != "row") {
        let title = text(&panel["title"]);
        assert_ne!(items(&panel["targets"]).count(), 0, "panel `{title}` has no query");
        let exprs = items(&panel["targets"]).map(|target| text(&target["expr"]));
        queries.extend(exprs.map(|expr| (title.to_owned(), expr.to_owned())));
    }
    assert!(queries.len() > 20, "{queries:?}");
    queries
}

/// Whether a program is installed. If not, the test is reported as skipped.
fn is_installed(progress: &Progress, program: &str) -> bool {
    let is_found = Command::new(program).arg("--version").output().is_ok();
    if !is_found {
        progress.skipped(&format!("{program} is not installed: run scripts/test"));
    }
    is_found
}

/// Parses a log in which every line must be a flat JSON object with the common fields. A last line
/// that is still being written is left out.
fn json_lines(log: &str) -> Vec<Value> {
    let complete = log.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    let parse = |line: &str| {
        let object: Value = serde_json::from_str(line).unwrap_or_else(|_| panic!("{line}"));
        let common = ["timestamp", "level", "target", "message"];
        assert!(common.iter().all(|key| object[key].is_string()), "{line}");
        let mut values = object.as_object().expect("an object").values();
        assert!(values.all(|value| !value.is_object() && !value.is_array()), "{line}");
        object
    };
    complete.map(parse).collect()
}
