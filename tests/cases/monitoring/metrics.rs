//! The metrics of membership and alarms, and the metrics that the shipped files depend on.

use bailiwick_tests::harness::*;

use super::{ORG, Samples, alert_rules, dashboard_queries, metrics_token, scrape, text};
use crate::support::settings;

/// Waits until a node exports these values. `None` stands for a series that must be absent.
async fn exports(cluster: &Cluster, node: u64, expected: &[(&str, Option<f64>)]) -> Samples {
    until(&format!("the metrics of node {node}"), BOUND, async || {
        let samples = scrape(cluster, node).await;
        for (series, value) in expected {
            let found = samples.get(&format!("bailiwick_{series}")).copied();
            if found != *value {
                return Err(format!("{series} is {found:?}, not {value:?}"));
            }
        }
        Ok(samples)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_follow_the_loss_of_members() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 1).await;
    metrics_token(&cluster).await;
    let leader = cluster.leader().await;
    let (follower, lost) = (cluster.others(leader)[0].id, cluster.others(leader)[1].id);
    let up = format!(r#"peer_up{{peer="{lost}",role="voter"}}"#);
    let lag = format!(r#"peer_lag_entries{{peer="{lost}",role="voter"}}"#);
    let (up, lag, at_risk) = (up.as_str(), lag.as_str(), r#"alarm{kind="quorum_at_risk"}"#);

    progress.phase("healthy");
    let healthy = [
        (r#"members{role="voter"}"#, Some(3.0)),
        (r#"members{role="learner"}"#, Some(0.0)),
        ("node_id", Some(follower as f64)),
        ("raft_voter", Some(1.0)),
        ("raft_has_leader", Some(1.0)),
        (up, Some(1.0)),
        (lag, None),
    ];
    exports(&cluster, follower, &healthy).await;
    exports(&cluster, leader, &[(lag, Some(0.0)), (at_risk, Some(0.0))]).await;

    progress.phase("one voter is lost");
    cluster.node(lost).process.kill();
    cluster.node(leader).caller.change(&seed::stores(ORG, ["new"])).await;
    exports(&cluster, follower, &[(up, Some(0.0)), (at_risk, Some(0.0))]).await;
    let samples = exports(&cluster, leader, &[(up, Some(0.0)), (at_risk, Some(1.0))]).await;
    assert!(samples[&format!("bailiwick_{lag}")] >= 1.0);
    let by_kind = samples.iter().filter(|(series, _)| series.starts_with("bailiwick_alarm{"));
    assert_eq!(by_kind.map(|(_, count)| count).sum::<f64>(), samples["bailiwick_alarms"]);

    progress.phase("the quorum is lost");
    cluster.node(follower).process.kill();
    let stale = r#"alarm{kind="stale_state"}"#;
    let alone = [(stale, Some(1.0)), (at_risk, Some(0.0)), ("raft_has_leader", Some(0.0))];
    exports(&cluster, leader, &alone).await;

    progress.phase("all return");
    cluster.node(follower).process.start();
    cluster.node(lost).process.start();
    exports(&cluster, leader, &[(up, Some(1.0)), (stale, Some(0.0))]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_and_dashboard_use_only_exported_metrics() {
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 1).await).await;
    metrics_token(&cluster).await;
    // Some series exist only on the leader, and only after a check.
    let leader = cluster.leader().await;
    let check = check_of(ORG, "till:s1/t1", "GET", "/", bailiwick_rpc::api::At::Local);
    cluster.node(leader).caller.check(check).await.expect("a decision");
    let samples = scrape(&cluster, leader).await;

    let rules = alert_rules().into_iter().map(|rule| text(&rule["expr"]).to_owned());
    for expr in rules.chain(dashboard_queries().into_iter().map(|(_, expr)| expr)) {
        for (name, labels) in selectors(&expr) {
            let family = samples.keys().filter(|series| series.split('{').next() == Some(name));
            assert!(family.clone().next().is_some(), "no node exports `{name}`: {expr}");
            for label in labels {
                let is_found = family.clone().any(|series| series.contains(&label));
                assert!(is_found, "`{name}` has no series with `{label}`: {expr}");
            }
        }
    }
}

/// The metrics in an expression, each with the `label="value"` pairs that its matchers name.
fn selectors(expr: &str) -> Vec<(&str, Vec<String>)> {
    let mut found = Vec::new();
    for (start, _) in expr.match_indices("bailiwick_") {
        let rest = &expr[start..];
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let (name, rest) = rest.split_at(end.unwrap_or(rest.len()));
        let matchers = rest.strip_prefix('{').and_then(|rest| rest.split('}').next());
        let mut labels = Vec::new();
        for matcher in matchers.into_iter().flat_map(|all| all.split(',')) {
            let (label, values) = matcher.split_once('"').expect("a matcher");
            let label = label.trim().trim_end_matches(['=', '!', '~']);
            // Prometheus adds the labels that identify a target.
            if !["job", "cluster", "namespace", "service"].contains(&label) {
                let values = values.trim().trim_end_matches('"').split('|');
                labels.extend(values.map(|value| format!("{label}=\"{value}\"")));
            }
        }
        found.push((name, labels));
    }
    found
}

#[test]
fn selectors_are_read_from_an_expression() {
    let found = selectors(r#"bailiwick_a{job="$job", kind=~"x|y"} > rate(bailiwick_b[5m])"#);
    let kinds = vec![r#"kind="x""#.to_owned(), r#"kind="y""#.to_owned()];
    assert_eq!(found, [("bailiwick_a", kinds), ("bailiwick_b", Vec::new())]);
}
