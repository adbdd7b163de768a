//! The management API on a real cluster. Its wire format is tested in `node/src/api/rest/tests`.

use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::*;
use serde_json::{Value, json};

use crate::support::settings;

#[tokio::test(flavor = "multi_thread")]
async fn every_node_reads_a_change_at_once_and_replays_it_after_a_failover() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    let key = Shell::new(&cluster, &settings()).output(
        "operator credential create operator robot --token-out robot.key >&2; cat robot.key",
    );
    let revisions = cluster.status(false).await.into_iter().map(|status| status.revision);
    cluster.reached(revisions.max().expect("a node")).await;
    let authorization = format!("Bearer {}", key.trim());
    let send = async |node: u64, method: &str, path: &str, key: &str, body: Value| {
        let web = Web::new(&cluster.node(node).web_addr, Some(&cluster.ca()));
        let headers = [("authorization", authorization.as_str()), ("idempotency-key", key)];
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = web.send(method, path, &headers, body).await.expect("a response");
        (reply.status, serde_json::from_slice::<Value>(&reply.body).expect("JSON"))
    };
    let leader = cluster.leader().await;
    let followers: Vec<u64> = cluster.others(leader).iter().map(|node| node.id).collect();
    let org = json!({"org": "acme", "name": "Acme", "owner": "ann", "owner_name": "Ann"});
    assert_eq!(send(leader, "POST", "/v1/orgs", "org", org).await.0, 201);

    progress.phase("read after write");
    let create = async |node: u64, number: usize| {
        let (key, code) = (format!("key-{number}"), format!("z{number}"));
        let zone = json!({"code": code, "name": code, "active": false});
        send(node, "POST", "/v1/orgs/acme/zones", &key, zone).await
    };
    let mut zones = Vec::new();
    for number in 0..10 {
        let (status, zone) = create(followers[number % 2], number).await;
        assert_eq!(status, 201, "{zone}");
        let path = format!("/v1/orgs/acme/zones/z{number}");
        let read = send(followers[(number + 1) % 2], "GET", &path, "", Value::Null).await;
        assert_eq!(read, (200, zone.clone()));
        zones.push(zone);
    }

    progress.phase("replay without the leader");
    cluster.node(leader).process.kill();
    let replay = until("a response", BOUND, async || match create(followers[1], 0).await {
        (503 | 504, problem) => Err(problem.to_string()),
        response => Ok(response),
    })
    .await;
    assert_eq!(replay, (201, zones[0].clone()));
}
