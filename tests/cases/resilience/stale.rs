//! `serve_stale_ms`: without a quorum, a node answers checks from its last known policy.

use bailiwick_pdp::http::grpc::frame;
use bailiwick_pdp::http::health::{
    GRPC_PATH, HealthCheckRequest, HealthCheckResponse, NOT_SERVING, SERVING,
};
use bailiwick_policy::command::{Command, NewKey};
use bailiwick_policy::object::{ApplicationType, Secret};
use bailiwick_rpc::api::{At, CheckManyRequest, CheckReply, CheckRequest};
use bailiwick_rpc::token::Token;
use bailiwick_storage::Confirmation;
use bailiwick_tests::harness::web::{Reply, Web};
use bailiwick_tests::harness::writes::{self, Tried};
use bailiwick_tests::harness::*;
use prost::Message;

use crate::support::settings;

const ORG: &str = "acme";
const TILL: &str = "till:s1/t1";
const CUSTOMER: &str = "/v2/customers/42";
const SERVE_STALE: &str = "BAILIWICK_SERVE_STALE_MS";
const ONE_HOUR_MS: &str = "3600000";
const DAY_MS: u64 = 86_400_000;
const BOUND_MS: u64 = 1_500;

/// Three nodes with a short staleness bound, which serve stale answers for an hour.
fn serving_stale() -> Settings {
    let env = (1..=4).map(|id| (id, SERVE_STALE, ONE_HOUR_MS)).collect();
    Settings { staleness_bound_ms: BOUND_MS, env, ..settings() }
}

async fn get(cluster: &Cluster, id: u64, path: &str, key: Option<&Token>) -> Result<Reply, String> {
    let bearer = key.map(|key| format!("Bearer {}", key.reveal()));
    let headers = Vec::from_iter(bearer.as_deref().map(|bearer| ("authorization", bearer)));
    Web::new(&cluster.node(id).web_addr, Some(&cluster.ca())).send("GET", path, &headers, "").await
}

/// Waits until a node's `/readyz` has this status, and this text in its body.
async fn readyz(cluster: &Cluster, id: u64, status: u16, text: &str) {
    until(&format!("/readyz of node {id}: {status} `{text}`"), BOUND, async || {
        let reply = get(cluster, id, "/readyz", None).await?;
        let is_expected = reply.status == status && reply.text().contains(text);
        is_expected.then_some(()).ok_or_else(|| format!("{} {}", reply.status, reply.text()))
    })
    .await;
}

/// The serving status that `grpc.health.v1` reports for a service.
async fn grpc_health(cluster: &Cluster, id: u64, service: &str) -> i32 {
    let web = Web::new(&cluster.node(id).web_addr, Some(&cluster.ca()));
    let request = frame(&HealthCheckRequest { service: service.to_owned() });
    let reply = web.send("POST", GRPC_PATH, &[("content-type", "application/grpc")], request).await;
    HealthCheckResponse::decode(&reply.expect("a reply").body[5..]).expect("a message").status
}

async fn metric(cluster: &Cluster, id: u64, key: &Token, name: &str) -> f64 {
    let text = get(cluster, id, "/metrics", Some(key)).await.expect("a reply").text();
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("no `{name}` in {text}")).parse().expect("a number")
}

async fn check(cluster: &Cluster, id: u64, subject: &str, method: &str, at: At) -> CheckReply {
    let request = check_of(ORG, subject, method, CUSTOMER, at);
    cluster.node(id).caller.check(request).await.expect("a reply")
}

async fn restart(cluster: &Cluster, id: u64) {
    cluster.node(id).process.kill();
    cluster.start_node(id).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_survivor_answers_checks_on_every_route_and_marks_them() {
    let progress = Progress::begin();
    let cluster = Cluster::start(serving_stale()).await;
    let survivor = &cluster.node(1).caller;
    seed::retailer(survivor, ORG, 2).await;
    let (key, _) = Gateway::credential(survivor, ORG).await;
    let (receipt, revision) = survivor.change(&seed::allocate(ORG, &["s1"], Some("POS"))).await;
    cluster.reached(revision).await;
    let nginx = Nginx::start(&cluster, &key, "secret", TILL);
    let web = Web::new(&nginx.address, None);
    let forged = [("X-Api-Key", "secret"), ("X-Bailiwick-Stale", "forged")];
    let call = async |method: &str| {
        web.send(method, CUSTOMER, &forged, "").await.map(|reply| (reply.status, reply.text()))
    };
    let cli = cluster.cli(ORG);
    let ask = ["check", TILL, "GET", CUSTOMER];
    let ask_json = [&ask[..], &["--json"]].concat();
    let unmarked = async || {
        until("an unmarked permit", BOUND, async || match call("GET").await? {
            (200, body) if body == format!("GET {CUSTOMER} by {TILL}\n") => Ok(()),
            other => Err(format!("{other:?}")),
        })
        .await;
        assert_eq!(cli.expect(0, &ask_json).json().get("stale"), None);
        assert_eq!(metric(&cluster, 1, &key, "bailiwick_serving_stale").await, 0.0);
        assert_eq!(grpc_health(&cluster, 1, "fresh").await, SERVING);
    };
    unmarked().await;

    progress.phase("two nodes are killed: checks continue, and are marked");
    cluster.others(1).iter().for_each(|node| node.process.kill());
    until("a marked permit, with no failure before it", BOUND, async || {
        let (status, body) = call("GET").await.expect("a reply");
        assert!(status == 200 && !body.contains("forged"), "{status} {body}");
        body.contains(" ms stale").then_some(()).ok_or(body)
    })
    .await;
    assert_eq!(call("DELETE").await.expect("a reply").0, 403);
    let reply = check(&cluster, 1, TILL, "GET", At::Local).await;
    assert!(reply.permits_fully() && reply.staleness_ms > BOUND_MS, "{reply:?}");
    assert_eq!(reply.revision, revision);
    let checks = vec![(TILL.to_owned(), "GET".to_owned(), CUSTOMER.to_owned())];
    let batch = CheckManyRequest { org: Some(ORG.to_owned()), checks, ..Default::default() };
    let reply = survivor.check_many(batch).await.expect("a reply");
    assert!(reply.permits_fully(0) && reply.staleness_ms > BOUND_MS, "{reply:?}");
    assert_eq!(cli.expect(0, &ask_json).field("stale"), true);
    let evaluation = serde_json::json!({
        "subject": {"type": "till", "id": TILL.strip_prefix("till:")},
        "action": {"name": "GET"},
        "resource": {"type": "endpoint", "id": CUSTOMER},
    });
    let authzen = Authzen::new(&cluster.node(1).web_addr, &cluster.ca(), key.reveal());
    let reply = authzen.post("evaluation", &[], &evaluation).await;
    let age = reply.header("x-bailiwick-stale").and_then(|ms| ms.parse::<u64>().ok());
    assert!(reply.text().contains(r#""decision":true"#) && age > Some(BOUND_MS), "{reply:?}");
    assert!(cli.expect(0, &ask).stdout.contains("\nstale: "));
    assert_eq!(metric(&cluster, 1, &key, "bailiwick_serving_stale").await, 1.0);
    assert!(metric(&cluster, 1, &key, "bailiwick_stale_decisions_total").await >= 6.0);

    progress.phase("probes can tell a stale node from a fresh one");
    readyz(&cluster, 1, 200, "stale: ").await;
    assert_eq!(get(&cluster, 1, "/readyz/fresh", None).await.expect("a reply").status, 503);
    assert_eq!(grpc_health(&cluster, 1, "").await, SERVING);
    assert_eq!(grpc_health(&cluster, 1, "fresh").await, NOT_SERVING);

    progress.phase("everything else fails");
    let tolerant = check(&cluster, 1, TILL, "GET", At::MaxStaleness(3_600_000)).await;
    assert!(tolerant.permits_fully(), "{tolerant:?}");
    let strict =
        [At::Linearizable, At::AtLeast(receipt), At::AtExactly(revision), At::MaxStaleness(1_000)];
    for at in strict {
        let reply = check(&cluster, 1, TILL, "GET", at.clone()).await;
        assert_eq!(reply.decision, "indeterminate", "{at:?}");
    }
    let request = check_of(ORG, TILL, "GET", CUSTOMER, At::Local);
    let test = survivor.check(CheckRequest { is_test: true, ..request.clone() }).await;
    assert_eq!(test.expect("a reply").decision, "indeterminate");
    assert_eq!(survivor.explain(request).await.expect("a reply").reply.decision, "indeterminate");
    let read = survivor.get(seed::store_id(ORG, "s1"), At::Local).await;
    assert_eq!(read.expect_err("a stale read").code(), Some("unavailable"));
    let tried = writes::by_node(survivor, new_id(), &seed::default(ORG, None)).await;
    assert!(matches!(tried, Tried::Nothing(_)), "{tried:?}");
    let unknown = format!("Bearer {}", Token::generate().reveal());
    let reply = web.send("GET", CUSTOMER, &[("Authorization", &unknown)], "").await;
    assert_eq!(reply.expect("a reply").status, 503, "the key may be new");

    progress.phase("the quorum returns");
    cluster.start_node(2).await;
    cluster.fresh().await;
    unmarked().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_age_and_time_limits_survive_restarts_and_a_wrong_clock() {
    let progress = Progress::begin();
    let short = Settings { staleness_bound_ms: BOUND_MS, clocks: true, ..settings() };
    let cluster = Cluster::start(short).await;
    let survivor = cluster.node(1);
    seed::retailer(&survivor.caller, ORG, 2).await;
    let (key, _) = Gateway::credential(&survivor.caller, ORG).await;
    let (erp_key, lasts_ms) = (Token::generate(), DAY_MS);
    let secret = Secret::TokenHash(erp_key.hash());
    let register = Command::RegisterApplication {
        org: code(ORG),
        id: code("erp"),
        name: code("ERP"),
        kind: ApplicationType::Application,
        roles: Some(Vec::new()),
        scopes: Vec::new(),
        group: Some("POS".into()),
        source: None,
        external: false,
        key: Some(NewKey { id: code("erp-1"), secret, lasts_ms: Some(lasts_ms) }),
    };
    survivor.caller.change(&register).await;
    survivor.caller.change(&seed::group(ORG, "Nothing", &[])).await;
    survivor.caller.change(&seed::allocate(ORG, &["s2"], Some("Nothing"))).await;
    let break_glass = Command::BreakGlass {
        org: code(ORG),
        stores: vec![code("s2")],
        group: "POS".into(),
        lasts_ms,
    };
    let mut request = caller::request(new_id(), &break_glass);
    request.reason = Some("an outage".to_owned());
    survivor.caller.submit(request).await.expect("a reply");
    let before = check(&cluster, 1, "till:s2/t1", "GET", At::Linearizable).await;
    assert!(before.permits_fully(), "{before:?}");
    let bearer = format!("Bearer {}", erp_key.reveal());
    // The status of a call with the application's key, and the decision for the store's till.
    let limited = async || {
        let gateway = Gateway::new(&survivor.web_addr, &cluster.ca(), Some(&key));
        let call =
            Asked { method: "GET", path: CUSTOMER, authorization: Some(&bearer), subject: None };
        let till = check(&cluster, 1, "till:s2/t1", "GET", At::Local).await;
        assert_eq!(till.revision, before.revision);
        (gateway.nginx(call).await.expect("a reply").status, till.decision)
    };

    progress.phase("by default, checks fail without a quorum");
    cluster.others(1).iter().for_each(|node| node.process.kill());
    readyz(&cluster, 1, 503, "the state is stale").await;
    let refused = check(&cluster, 1, TILL, "GET", At::Local).await;
    assert_eq!(refused.decision, "indeterminate");

    progress.phase("the operator turns the setting on during the outage");
    survivor.process.set_env(SERVE_STALE, Some(&(3 * DAY_MS).to_string()));
    restart(&cluster, 1).await;
    readyz(&cluster, 1, 200, "stale: ").await;
    let reply = check(&cluster, 1, TILL, "GET", At::Local).await;
    assert!(reply.staleness_ms > refused.staleness_ms + 3_000, "{reply:?} after {refused:?}");
    assert_eq!(limited().await, (200, "permit".to_owned()));

    progress.phase("two days pass: the key and the break-glass allocation expire");
    survivor.process.clock().set("+2d");
    assert_eq!(limited().await, (503, "deny".to_owned()));

    progress.phase("the clock is set back across a restart: nothing gets younger");
    until("the age to be recorded", BOUND, async || {
        let record = Confirmation::read(&cluster.data(1)).expect("a readable record");
        enough(
            record.and_then(|record| record.age).unwrap_or_default().as_millis(),
            (2 * DAY_MS).into(),
        )
    })
    .await;
    survivor.process.clock().set("+0");
    restart(&cluster, 1).await;
    readyz(&cluster, 1, 200, "stale: ").await;
    let reply = check(&cluster, 1, TILL, "GET", At::Local).await;
    assert!(reply.staleness_ms > 2 * DAY_MS, "{reply:?}");
    assert_eq!(limited().await, (503, "deny".to_owned()));

    progress.phase("the policy exceeds the acceptable age");
    survivor.process.clock().set("+4d");
    readyz(&cluster, 1, 503, "older than `serve_stale_ms`").await;
    assert_eq!(check(&cluster, 1, TILL, "GET", At::Local).await.decision, "indeterminate");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_or_empty_node_never_answers() {
    const NOT_MEMBER: &str = "no stale answers, because it is not a member";
    let progress = Progress::begin();
    let mut cluster = Cluster::start(serving_stale()).await;
    let revision = seed::retailer(&cluster.node(1).caller, ORG, 1).await;
    cluster.reached(revision).await;

    progress.phase("a node that was never added");
    let empty = cluster.add_node();
    readyz(&cluster, empty, 503, "this node has no data").await;
    cluster.node(empty).process.kill();

    progress.phase("a node is removed while it is down, and learns that from the others");
    let removed = cluster.others(cluster.leader().await)[0].id;
    cluster.node(removed).process.kill();
    cluster.cli(ORG).expect(0, &["cluster", "remove", &removed.to_string(), "--yes"]);
    cluster.start_node(removed).await;
    readyz(&cluster, removed, 503, NOT_MEMBER).await;
    until("the removal to be recorded", BOUND, async || {
        let record = Confirmation::read(&cluster.data(removed)).expect("a readable record");
        record.filter(|record| record.is_excluded).ok_or_else(|| "not yet".to_owned())
    })
    .await;

    progress.phase("it restarts while no other node could tell it again");
    cluster.nodes().iter().filter(|node| node.process.pid().is_some()).for_each(|node| {
        node.process.kill();
    });
    cluster.start_node(removed).await;
    readyz(&cluster, removed, 503, NOT_MEMBER).await;
    assert_eq!(check(&cluster, removed, TILL, "GET", At::Local).await.decision, "indeterminate");
}
