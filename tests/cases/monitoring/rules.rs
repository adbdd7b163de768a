//! The alert rules, tested with `promtool` and without a cluster.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use bailiwick_tests::harness::Progress;
use bailiwick_tests::tidy::root;

use super::{CLUSTER_LABELS, alert_rules, dashboard_queries, is_installed, items, shipped, text};
use crate::tidy::anchor;

#[test]
fn promtool_accepts_the_files_and_passes_the_rule_tests() {
    let progress = Progress::begin();
    if !is_installed(&progress, "promtool") {
        return;
    }
    for args in [
        "check config --syntax-only prometheus.yml",
        "check rules --lint-fatal alerts.yml",
        "test rules alerts.test.yml",
    ] {
        let mut command = Command::new("promtool");
        command.current_dir(root().join("contrib/prometheus")).args(args.split(' '));
        let output = command.output().expect("promtool runs");
        let printed = String::from_utf8_lossy(&output.stdout).into_owned()
            + &*String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "promtool {args}:\n{printed}");
    }
}

#[test]
fn every_alert_is_tested_both_firing_and_silent() {
    let (rules, file) = (alert_rules(), shipped("prometheus/alerts.test.yml"));
    let alerts: BTreeSet<&str> = rules.iter().map(|rule| text(&rule["alert"])).collect();
    assert_eq!(alerts.len(), rules.len(), "two rules have the same name");
    let cases = || items(&file["tests"]).flat_map(|test| items(&test["alert_rule_test"]));
    for (is_firing, what) in [(true, "fires"), (false, "is silent")] {
        let tested: BTreeSet<&str> = cases()
            .filter(|case| items(&case["exp_alerts"]).next().is_some() == is_firing)
            .map(|case| text(&case["alertname"]))
            .collect();
        assert_eq!(tested, alerts, "each alert needs a test in which it {what}");
    }
}

#[test]
fn every_alert_has_a_severity_and_a_runbook() {
    let guide = fs::read_to_string(root().join("docs/operations/monitoring.md")).expect("the page");
    for rule in alert_rules() {
        let (name, severity) = (text(&rule["alert"]), text(&rule["labels"]["severity"]));
        assert!(["critical", "warning"].contains(&severity), "{name}: {severity}");
        let row = format!("| `{name}` | {severity} |");
        assert!(guide.contains(&row), "monitoring.md lacks `{row}`");
        let runbook = text(&rule["annotations"]["runbook"]);
        let (page, section) = runbook.split_once('#').expect("a page and a section");
        let page = fs::read_to_string(root().join(page)).expect("the runbook exists");
        let mut headings = page.lines().filter(|line| line.starts_with('#'));
        let is_found = headings.any(|line| anchor(line.trim_start_matches('#')) == section);
        assert!(is_found, "{name}: `{runbook}` does not exist");
    }
}

#[test]
fn no_alert_aggregates_across_clusters() {
    let labels = CLUSTER_LABELS.join(", ");
    for rule in alert_rules() {
        let expr = text(&rule["expr"]);
        for grouping in expr.split(" by (").skip(1) {
            assert!(grouping.starts_with(&labels), "group by `{labels}` in: {expr}");
        }
    }
}

#[test]
fn the_dashboard_shows_one_cluster() {
    let dashboard = shipped("grafana/bailiwick.json");
    let variables = items(&dashboard["templating"]["list"]).filter(|it| it["type"] == "query");
    let names: Vec<&str> = variables.map(|variable| text(&variable["name"])).collect();
    assert_eq!(names, CLUSTER_LABELS);

    let selector = CLUSTER_LABELS.map(|label| format!(r#"{label}="${label}""#)).join(", ");
    for (title, expr) in dashboard_queries() {
        let metrics = expr.matches("bailiwick_").count();
        assert_eq!(expr.matches(&selector).count(), metrics, "panel `{title}`: {expr}");
    }
}
