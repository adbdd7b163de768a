//! Functions that the test cases share.

use bailiwick_node::config::RaftTiming;
use bailiwick_rpc::api::At;
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;

/// Three nodes with short election timeouts, so that tests spend less time waiting.
pub fn settings() -> Settings {
    Settings { raft: RaftTiming::fast(), ..default_settings() }
}

/// Three nodes with the default configuration.
pub fn default_settings() -> Settings {
    Settings::shipped(
        env!("CARGO_BIN_EXE_bailiwick-tests-node").into(),
        env!("CARGO_BIN_EXE_bailiwick-tests-console").into(),
    )
}

/// The path of a file in `examples/`.
pub fn example(name: &str) -> String {
    tidy::root().join("examples").join(name).display().to_string()
}

/// Asks every running node, and asserts that each gives this reason.
pub async fn answers(
    cluster: &Cluster,
    org: &str,
    subject: &str,
    method: &str,
    path: &str,
    reason: &str,
) {
    for node in cluster.nodes().iter().filter(|node| node.process.pid().is_some()) {
        let reply = node.caller.check(check_of(org, subject, method, path, At::Linearizable)).await;
        let reply = reply.unwrap_or_else(|why| panic!("node {}: {why}", node.id));
        assert_eq!(reply.reason, reason, "{subject} {method} {path} on node {}", node.id);
    }
}
