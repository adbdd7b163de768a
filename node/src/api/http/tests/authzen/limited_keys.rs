//! An enforcement point that is limited to the store `s1` learns nothing about `s2`, by any API.

use std::time::{Duration, Instant};

use bailiwick_admin::policy_file::Standalone;
use bailiwick_pdp::Error;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue, CredentialKind};
use bailiwick_rpc::api::{AssumedChecksRequest, CheckManyRequest, CheckRequest};

use super::*;

/// Kit works at `s1`, Sam at `s2`, and Lou at both. Only `s2` lets them void, and read the ledger.
const SHOPS: &str = "
zones: { north: { name: North } }
stores:
  s1: { name: One, zone: north, tills: { t1: { name: Front } } }
  s2: { name: Two, zone: north, tills: { t1: { name: Front } } }
entities: { ledger: Ledger }
access-controls:
  orders: { name: Orders, scopes: [order.order_read] }
  ledger: { name: Ledger, scopes: [ledger.ledger_read] }
user-groups:
  cashiers: { name: Cashiers, controls: [{ id: orders }, { id: ledger, at: ['store:s2'] }] }
rules:
  refund: { group: cashiers, allow: refund/issue }
  gift: { group: cashiers, allow: gift/give, if: ['resource.place != \"store:s1\"'] }
  void: { group: cashiers, allow: refund/void, at: ['store:s2'], if: [resource.amount in 0..35] }
users:
  boss: { name: Boss, type: owner }
  kit: { name: Kit, type: standard, places: ['store:s1'], groups: [{ id: cashiers }] }
  sam: { name: Sam, type: standard, places: ['store:s2'], groups: [{ id: cashiers }] }
  lou: { name: Lou, type: standard, places: ['zone:north'], groups: [{ id: cashiers }] }
";

/// A node with that organisation, and the limited key, which may also search.
async fn shops() -> (Node, Key) {
    let node = Node::start().await;
    let Standalone { org, commands, .. } =
        Standalone::new(SHOPS.as_bytes(), Some("shops"), wall_clock()).unwrap();
    let open = EndpointRow { open: Some(true), ..EndpointRow::new("GET", "/health") };
    let open = Command::PutEndpoints { org: org.clone(), mode: PutMode::Import, rows: vec![open] };
    for command in commands.into_iter().chain([open]) {
        node.fixture.commit(command).await;
    }

    let place = Some("store:s1".parse().unwrap());
    let kind = CredentialKind::EnforcementPoint { org: org.clone(), place };
    let key = node.fixture.credential("s1-key", kind).await;
    let target = ObjectId::Credential(key.id.clone());
    let search = AttachmentEdit::Set { target, value: AttachmentValue::SearchRight };
    node.fixture.commit(search.into_command(org)).await;
    (node, key)
}

/// A request for an action such as `refund/issue`.
fn request(user: &str, action: &str, place: Option<&str>) -> Value {
    let (entity, action) = action.split_once('/').unwrap();
    let body = with_obligations(&evaluation(user, action, entity, "1"));
    with(&body, "resource.properties", json!({"place": place, "amount": 40}))
}

#[tokio::test]
async fn an_evaluation_is_answered_only_for_the_keys_place() {
    let (node, key) = shops().await;

    for (user, action, place, reason) in [
        ("kit", "refund/issue", Some("store:s1"), "permit_scope"),
        ("lou", "refund/issue", Some("till:s1/t1"), "permit_scope"),
        ("lou", "refund/issue", Some("till:S1/t1"), "permit_scope"),
        ("lou", "refund/void", Some("store:S2"), "out_of_scope"),
        ("lou", "order/list", None, "permit_scope"),
        ("sam", "refund/issue", Some("store:s2"), "subject_unknown"),
        ("sam", "order/list", None, "subject_unknown"),
        ("nobody", "order/list", None, "subject_unknown"),
        ("lou", "refund/void", Some("store:s2"), "out_of_scope"),
        ("lou", "refund/void", Some("store:nowhere"), "out_of_scope"),
        ("lou", "ledger/list", None, "out_of_scope"),
    ] {
        let body = request(user, action, place);
        let reply = node.post(&key, "evaluation", &[], &body).await;

        assert_eq!(reply.json()["context"]["reason"], reason, "{body}");
        let hidden = ["s2", "north", "35"];
        assert!(hidden.iter().all(|it| !reply.text.contains(it)), "{body}: {}", reply.text);
    }
}

#[tokio::test]
async fn ag_38_a_store_code_in_capitals_names_the_same_till() {
    let (node, key) = shops().await;

    for (till, reason) in [("S1/t1", "permit_open"), ("S2/t1", "till_unknown")] {
        let body = evaluation("", "GET", "endpoint", "/health");
        let body = super::with(&body, "subject", json!({"type": "till", "id": till}));
        let reply = node.post(&key, "evaluation", &[], &body).await;
        assert_eq!(reply.json()["context"]["reason"], reason, "AuthZEN, {till}");

        let checks = vec![(format!("till:{till}"), "GET".to_owned(), "/health".to_owned())];
        let batch = CheckManyRequest { checks, ..CheckManyRequest::default() };
        let deadline = Instant::now() + Duration::from_secs(60);
        let reply = node.fixture.pdp.check_many(&key.identity, batch, deadline).await.unwrap();
        assert_eq!(reply.answers[0].1, reason, "RPC, {till}");
    }
}

#[tokio::test]
async fn ag_38_a_store_code_in_capitals_evades_no_condition() {
    let (node, key) = shops().await;

    let body = request("kit", "gift/give", Some("store:S1"));
    let reply = node.post(&key, "evaluation", &[], &body).await;

    assert_eq!(reply.json()["context"]["reason"], "condition_failed", "{}", reply.text);
}

#[tokio::test]
async fn filters_and_searches_cover_only_the_keys_place() {
    let (node, key) = shops().await;
    let ask = async |api, user, action| {
        node.post(&key, api, &[], &request(user, action, None)).await.json()
    };

    let filter = ask("filter", "lou", "refund/issue").await;
    assert_eq!(filter["clauses"][0]["places"], json!(["store:s1"]), "{filter}");
    assert_eq!(filter["limited_to"], "store:s1");
    assert_eq!(ask("filter", "lou", "ledger/read").await["clauses"], json!([]));
    assert_eq!(ask("filter", "sam", "refund/issue").await["clauses"], json!([]));

    let found = ask("search/subject", "", "order/list").await;
    let ids = found["results"].as_array().unwrap().iter().map(|it| it["id"].as_str().unwrap());
    assert_eq!(Vec::from_iter(ids), ["boss", "kit", "lou"]);
    assert!(!found.to_string().contains("north"), "{found}");
}

#[tokio::test]
async fn the_rpc_api_checks_within_the_keys_place_and_explains_nothing() {
    let (node, key) = shops().await;
    let (pdp, caller) = (&node.fixture.pdp, &key.identity);
    let deadline = Instant::now() + Duration::from_secs(60);

    let check = |subject: &str| (subject.to_owned(), "GET".to_owned(), "/health".to_owned());
    let checks = ["till:s1/t1", "till:s2/t1", "store:s2", "user:sam"].map(check).into();
    let batch = CheckManyRequest { checks, ..CheckManyRequest::default() };
    let answers = pdp.check_many(caller, batch, deadline).await.unwrap().answers;
    let reasons = Vec::from_iter(answers.iter().map(|(_, reason)| reason.as_str()));
    assert_eq!(reasons, ["permit_open", "till_unknown", "store_unknown", "subject_unknown"]);

    let (subject, action, resource) = check("user:kit");
    let request = CheckRequest { subject, action, resource, ..CheckRequest::default() };
    let explained = pdp.explain(caller, request, deadline).await;
    assert!(matches!(explained, Err(Error::Forbidden(_))));
    let assumed = pdp.check_assuming(caller, AssumedChecksRequest::default(), deadline).await;
    assert!(matches!(assumed, Err(Error::Forbidden(_))));
}

#[tokio::test]
async fn an_open_endpoint_takes_a_caller_from_elsewhere_for_anonymous() {
    let (node, key) = shops().await;

    for (caller, seen) in [("user:kit", "user:kit"), ("user:sam", ""), ("till:s2/t1", "")] {
        let request = Request::get("/authorize/original/trust=subject")
            .header("x-bailiwick-key", key.token.reveal())
            .header("x-bailiwick-subject", caller)
            .header("x-original-method", "GET")
            .header("x-original-uri", "/health");
        let reply = node.send(request.body(Body::empty()).unwrap()).await;

        assert_eq!(reply.status, 200, "{caller}: {reply:?}");
        assert_eq!(reply.headers["x-bailiwick-subject"], seen);
    }
}
