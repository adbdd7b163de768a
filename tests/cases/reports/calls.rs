//! The recorded calls of stores: merged from all nodes and followers, kept across restarts, and
//! never said to be complete when they are not.

use std::sync::Arc;

use bailiwick_node::follower::Upstream;
use bailiwick_node::lease::{CallReport, Report};
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::report::calls::Caller as RecordedCaller;
use bailiwick_rpc::api::At;
use bailiwick_rpc::net::Tcp;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;
use serde_json::{Value, json};

use crate::support::{one_node, settings, until_printed};

const ORG: &str = "acme";
const CUSTOMER: &str = "GET /v2/customers/{id}";
const PRODUCT: &str = "GET /v2/products/{id}";

/// Asks a node until its gaps are as expected. Returns the callers of each endpoint, and the start
/// of the period.
async fn calls(cluster: &Cluster, node: u64, options: &[&str], gaps: Value) -> (Value, Value) {
    let cli = cluster.cli(ORG).at(&[cluster.node(node).client_addr.clone()]);

    until(&format!("the gaps are {gaps}"), BOUND, async || {
        let json = cli.expect(0, &[&["audit", "calls", "--json"], options].concat()).json();
        if without_times(&json["coverage"]["gaps"]) != gaps {
            return Err(json.to_string());
        }

        let rows = json["rows"].as_array().expect("rows").iter();
        let rows = rows.map(|row| json!([row["name"], row["examples"]]));
        Ok((Value::from_iter(rows), json["coverage"]["since"].clone()))
    })
    .await
}

/// Cuts the gaps before the time of a crash.
fn without_times(gaps: &Value) -> Value {
    let texts = gaps.as_array().into_iter().flatten().filter_map(Value::as_str);
    texts.filter_map(|text| text.split_inclusive("crash").next()).collect()
}

async fn check(cluster: &Cluster, node: u64, till: &str, path: &str) -> String {
    let request = check_of(ORG, &format!("till:{till}"), "GET", path, At::Linearizable);
    cluster.node(node).caller.check(request).await.expect("a decision").decision.to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_merge_their_calls_keep_them_and_name_their_gaps() {
    let progress = Progress::begin();
    let cluster = Cluster::start(settings()).await;
    cluster.reached(seed::retailer(&cluster.node(1).caller, ORG, 3).await).await;

    progress.phase("node 3 knows what nodes 1 and 2 have permitted");
    assert_eq!(check(&cluster, 1, "s1/t1", "/v2/customers/42").await, "permit");
    assert_eq!(check(&cluster, 2, "s2/t1", "/v2/customers/43").await, "permit");
    assert_eq!(check(&cluster, 2, "s2/t1", "/v2/products/7").await, "permit");
    assert_eq!(check(&cluster, 2, "s3/t1", "/v2/gift-cards/7").await, "deny");
    let all = calls(&cluster, 3, &[], json!([])).await;
    assert_eq!(all.0, json!([[CUSTOMER, ["store:s1", "store:s2"]], [PRODUCT, ["store:s2"]]]));

    progress.phase("a stopped node is a gap");
    cluster.stop(2);
    let (rows, _) = calls(&cluster, 3, &[], json!(["node 2 did not respond"])).await;
    assert_eq!(rows, json!([[CUSTOMER, ["store:s1"]]]));

    progress.phase("a clean restart loses nothing");
    cluster.start_node(2).await;
    cluster.fresh().await;
    assert_eq!(calls(&cluster, 3, &[], json!([])).await, all);

    progress.phase("a crash keeps what was saved, and is a gap");
    cluster.node(2).process.kill();
    cluster.start_node(2).await;
    cluster.fresh().await;
    let crashed = json!(["node 2 lost its latest calls in a crash"]);
    assert_eq!(calls(&cluster, 3, &[], crashed).await, all);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_keeps_its_calls_offline_and_reports_only_for_its_place() {
    let progress = Progress::begin();
    let cluster = Cluster::start(one_node()).await;
    seed::retailer(&cluster.node(1).caller, ORG, 2).await;
    let shell = Shell::new(&cluster, &settings());
    shell.output(
        "operator --org acme credential create enforcement-point gate --place s1 \
             --token-out gate.token
         operator --org acme follower create shop --place store:s1 --enforcement-point gate \
             --token-out shop.token",
    );

    progress.phase("a follower is a gap for its own store, until it has reported");
    let unreported = json!(["the latest calls at follower shop are not reported"]);
    calls(&cluster, 1, &["s1"], unreported).await;
    calls(&cluster, 1, &["s2"], json!([])).await;
    let address = format!("127.0.0.1:{}", ports::free(1)[0]);
    let mut follower = shell.follow(&cluster, &address);
    calls(&cluster, 1, &["s1"], json!([])).await;

    progress.phase("it permits a call while the node is down, and is restarted");
    cluster.stop(1);
    let call = format!(
        "curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' \
         {address}/authorize/original/trust=subject -H \"X-Bailiwick-Key: $(cat gate.token)\" \
         -H 'X-Original-Method: GET' -H 'X-Original-URI: /v2/customers/42' \
         -H 'X-Bailiwick-Subject: till:s1/t1'"
    );
    until_printed(&shell, &call, "200").await;
    process::signal(follower.pid(), libc::SIGTERM);
    until("the follower stops", BOUND, async || {
        if follower.is_running() { Err("running".to_owned()) } else { Ok(()) }
    })
    .await;
    cluster.start_node(1).await;
    cluster.fresh().await;
    let follower = shell.follow(&cluster, &address);
    let listed = "operator --org acme audit calls --json | jq -r '.rows[].name'";
    until_printed(&shell, listed, CUSTOMER).await;
    calls(&cluster, 1, &[], json!([])).await;

    progress.phase("its crash is a gap");
    drop(follower);
    let _follower = shell.follow(&cluster, &address);
    let incomplete = json!(["follower shop did not record all calls"]);
    calls(&cluster, 1, &[], incomplete.clone()).await;

    progress.phase("another store's calls and unknown endpoints are ignored");
    report(&cluster, &shell, &["s1", "s2"], &["GET /v2/products/{}", "GET /unknown"]).await;
    let (rows, _) = calls(&cluster, 1, &[], incomplete).await;
    assert_eq!(rows, json!([[CUSTOMER, ["store:s1"]], [PRODUCT, ["store:s1"]]]));
}

/// Reports, with the follower's key, that each store has called each endpoint.
async fn report(cluster: &Cluster, shell: &Shell, stores: &[&str], endpoints: &[&str]) {
    let callers = || stores.iter().map(|it| (RecordedCaller::Store(code(it)), wall_clock()));
    let calls = endpoints.iter().map(|it| (code(it), callers().collect())).collect();
    let report =
        Report { calls: Some(CallReport { calls, ..CallReport::default() }), ..Report::default() };

    let addresses = vec![cluster.node(1).web_addr.clone()];
    let key = Token::parse(&shell.output("cat shop.token")).expect("a key");
    let mut upstream = Upstream::new(Arc::new(Tcp), addresses, cluster.ca(), key).expect("a CA");
    upstream.report(&report).await.expect("an accepted report");
}
