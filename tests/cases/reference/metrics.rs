//! Generates the metrics table of `metrics.md` from a scrape, and compares its alarms with the
//! code.

use std::collections::BTreeSet;

use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{Asked, Cluster, Gateway, seed};

use super::page::{Page, code_spans, rows, table};
use super::source;
use crate::support::settings;

const PAGE: &str = "metrics.md";

#[tokio::test(flavor = "multi_thread")]
async fn metrics_match_a_scrape() {
    let cluster = Cluster::start(settings()).await;
    // Only the leader reports the lag of its peers.
    let node = cluster.node(cluster.leader().await);
    seed::retailer(&node.caller, "acme", 1).await;
    let (key, revision) = Gateway::credential(&node.caller, "acme").await;
    cluster.reached(revision).await;
    // The decision counter has no series, and so no labels, before the first check.
    let call = Asked { method: "GET", path: "/", subject: Some("till:s1/t1"), ..Asked::default() };
    Gateway::new(&node.web_addr, &cluster.ca(), Some(&key)).nginx(call).await.expect("a response");

    let bearer = format!("Bearer {}", key.reveal());
    let web = Web::new(&node.web_addr, Some(&cluster.ca()));
    let reply = web.send("GET", "/metrics", &[("authorization", &bearer)], "").await;
    let scrape = reply.expect("a response").text();

    let mut rows: Vec<[String; 4]> = scrape.split("# HELP ").skip(1).map(row).collect();
    rows.sort();
    assert!(rows.len() > 20, "{scrape}");
    let page = Page::read(PAGE);
    page.assert_lists("Labels", scrape.lines().flat_map(labels));
    let kinds = scrape.lines().filter_map(|line| line.strip_prefix("bailiwick_alarm{kind=\""));
    page.assert_lists("Alarms", kinds.filter_map(|rest| rest.split('"').next()));
    page.assert_blocks(&[("metrics", table(["Metric", "Type", "Labels", "Description"], rows))]);
}

#[test]
fn every_alarm_is_listed() {
    let section = Page::read(PAGE).section("Alarms");
    let fragments: Vec<&str> = rows(&section).flat_map(|row| code_spans(row[1])).collect();
    let files = source::read_all(&["node/", "crates/pdp/", "crates/storage/"]);

    let literals: Vec<String> = files.iter().flat_map(|(_, text)| source::literals(text)).collect();
    for fragment in &fragments {
        assert!(literals.iter().any(|text| text.contains(fragment)), "no alarm says `{fragment}`");
    }

    let builds_alarms = |line: &str| {
        let name = line.split_once("fn ").and_then(|(_, rest)| rest.split('(').next());
        let name = name.filter(|name| *name != "register_alarms");
        name.is_some_and(|name| name.contains("alarm") || name == "expiry_warnings")
    };
    let bodies: Vec<String> =
        files.iter().flat_map(|(_, text)| source::bodies(text, builds_alarms)).collect();
    // Shorter literals, and those with braces in their output, are only parts of a message.
    let messages = bodies.iter().flat_map(|body| source::literals(body));
    for message in messages.filter(|text| text.split(' ').count() > 3 && !text.contains("{{")) {
        let is_listed = fragments.iter().any(|fragment| message.contains(fragment));
        assert!(is_listed, "{PAGE} does not list the alarm `{message}`");
    }
}

/// Converts one metric family of a scrape, from after `# HELP `.
fn row(family: &str) -> [String; 4] {
    let mut lines = family.lines();
    let (name, help) = lines.next().and_then(|line| line.split_once(' ')).expect("a help text");
    let kind = lines.next().and_then(|line| line.rsplit(' ').next()).expect("a type");
    let suffix = if kind == "counter" { "_total" } else { "" };
    let labels: BTreeSet<String> = lines.flat_map(labels).map(|name| format!("`{name}`")).collect();
    let labels = Vec::from_iter(labels).join(", ");
    [format!("`{name}{suffix}`"), kind.to_owned(), labels, help.to_owned()]
}

/// The label names of a sample, except a histogram's bucket bound.
fn labels(line: &str) -> Vec<&str> {
    let pairs = line.split(['{', '}']).nth(1).filter(|_| !line.starts_with('#'));
    let names = pairs.unwrap_or_default().split(',').filter_map(|pair| pair.split_once('='));
    names.map(|(name, _)| name).filter(|name| *name != "le").collect()
}
