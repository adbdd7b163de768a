//! Authentication, authorization and quotas, which must be those of the RPC API.

use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_policy::command::NewKey;
use bailiwick_policy::object::{ApplicationType, CredentialKind, Secret};
use bailiwick_rpc::api::{CheckManyRequest, CheckRequest, WhatCanRequest, WhoCanRequest};
use bailiwick_rpc::auth_log::Reason;

use super::*;

const APIS: [&str; 5] =
    ["evaluation", "evaluations", "search/subject", "search/resource", "search/action"];

/// The statuses that correspond to the results of the RPC operations behind [`APIS`].
async fn rpc_statuses(node: &Node, caller: &CallerIdentity) -> [u16; 5] {
    let service = &node.fixture.service;
    let deadline = Instant::now() + Duration::from_secs(30);
    let [subject, action, resource] = ["application:erp", "GET", "/health"].map(str::to_owned);
    let org = Some("acme".to_owned());
    let checks = vec![(subject.clone(), action.clone(), resource.clone())];
    let batch = CheckManyRequest { org: org.clone(), checks, ..Default::default() };
    let who = WhoCanRequest {
        org: Some(acme()),
        action: action.clone(),
        resource: resource.clone(),
        ..Default::default()
    };
    let what = WhatCanRequest { org: Some(acme()), subject: subject.clone(), ..Default::default() };
    let check = CheckRequest { org, subject, action, resource, ..Default::default() };
    // A subject that the caller may not see is not found, where a search has no results.
    let what =
        service.read(caller, what).await.err().filter(|it| !matches!(it, Error::NotFound(_)));
    let errors = [
        service.check(caller, check, deadline).await.err(),
        service.check_many(caller, batch, deadline).await.err(),
        service.read(caller, who).await.err(),
        what.clone(),
        what,
    ];
    errors.map(|error| match error {
        None => 200,
        Some(Error::Unauthenticated(_)) => 401,
        Some(Error::Forbidden(_)) => 403,
        Some(other) => panic!("{other:?}"),
    })
}

async fn user(node: &Node, id: &str) -> Key {
    let kind = CredentialKind::User { org: acme(), user: id.parse().unwrap() };
    node.fixture.credential(id, kind).await
}

async fn application(node: &Node) -> Key {
    let key = Key::generate("erp-1");
    let secret = Secret::TokenHash(key.token.hash());
    let register = Command::RegisterApplication {
        org: acme(),
        id: "erp".parse().unwrap(),
        name: "ERP".parse().unwrap(),
        kind: ApplicationType::Application,
        roles: None,
        scopes: Vec::new(),
        group: None,
        source: None,
        external: false,
        key: Some(NewKey { id: key.id.clone(), secret, lasts_ms: None }),
    };
    node.fixture.commit(register).await;
    key
}

async fn invitation(node: &Node) -> Key {
    let key = Key::generate("invitation");
    let invite = Command::Invite {
        org: acme(),
        user: "alice".parse().unwrap(),
        id: key.id.clone(),
        secret: Secret::TokenHash(key.token.hash()),
        lasts_ms: 3_600_000,
    };
    node.fixture.commit(invite).await;
    key
}

#[tokio::test]
async fn every_kind_of_credential_has_the_access_that_it_has_over_rpc() {
    let node = Node::start().await;
    let fixture = &node.fixture;
    let revoked = fixture.owner("revoked").await;
    fixture.commit(Command::RevokeCredential { id: revoked.id.clone() }).await;
    let point = CredentialKind::EnforcementPoint { org: acme(), place: None };
    // `tests/cases/apis/authzen/credentials.rs` covers the other kinds.
    let table = [
        (fixture.credential("operator-2", CredentialKind::Operator).await, [200; 5]),
        (fixture.owner("ann").await, [200; 5]),
        (user(&node, "bob").await, [200; 5]),
        (application(&node).await, [200, 200, 403, 200, 200]),
        (fixture.credential("point", point).await, [200, 200, 403, 403, 403]),
        (invitation(&node).await, [403; 5]),
        (revoked, [401; 5]),
        (Key::generate("unknown"), [401; 5]),
    ];
    let body =
        with(&evaluation("erp", "GET", "route", "/health"), "subject.type", json!("application"));
    let body = with(&body, "evaluations", json!([{}]));
    for (key, expected) in table {
        assert_eq!(rpc_statuses(&node, &key.identity).await, expected, "{}", key.id);
        for (api, status) in APIS.into_iter().zip(expected) {
            let reply = node.post(&key, api, &[("x-bailiwick-org", "acme")], &body).await;
            assert_eq!(reply.status, status, "{} at {api}: {reply:?}", key.id);
        }
    }
}

#[tokio::test]
async fn a_failed_authentication_is_challenged_and_logged() {
    let node = Node::start().await;
    let body = || Body::from(evaluation("alice", "read", "record", "1").to_string());
    for api in APIS {
        for request in [
            post(api),
            post(api).header("authorization", "Bearer nonsense"),
            post_as(&Key::generate("unknown"), api),
        ] {
            let reply = node.send(request.body(body()).unwrap()).await;
            assert_eq!(reply.status, 401, "{reply:?}");
            assert_eq!(reply.headers["www-authenticate"], r#"Bearer realm="bailiwick""#);
        }
    }
    let log = &node.connection.listener.auth_log;
    assert_eq!((log.total(Reason::NoCredential), log.total(Reason::InvalidToken)), (5, 10));
}

#[tokio::test]
async fn an_operator_authenticates_by_certificate_and_must_name_the_organisation() {
    let node = Node::start().await;
    let connection =
        Connection { client: node.fixture.operator.clone(), ..node.connection.clone() };
    let body = || Body::from(evaluation("alice", "read", "record", "1").to_string());
    for api in APIS {
        let request = || post(api).extension(connection.clone());
        let reply = node.send(request().body(body()).unwrap()).await;
        reply.assert_error(400, "`X-Bailiwick-Org`");
        let reply = node.send(request().header("x-bailiwick-org", "acme").body(body()).unwrap());
        assert_eq!(reply.await.status, 200, "{api}");
    }
}

#[tokio::test]
async fn hidden_subjects_and_organisations_look_like_unknown_ones() {
    let node = Node::start().await;
    let bob = user(&node, "bob").await;
    // The owner would be told `permit_scope`, `obligations_unsupported` and `endpoint_unknown`.
    for body in [
        evaluation("alice@acme.example", "read", "record", "1"),
        evaluation("dora", "read", "record", "1"),
        evaluation("alice", "GET", "route", "/new"),
    ] {
        let answer = node.post(&bob, "evaluation", &[], &body).await.json();
        assert_eq!(answer["context"]["reason"], "subject_unknown", "{body}");
        assert_eq!(node.post(&bob, "search/action", &[], &body).await.json()["results"], json!([]));
    }
    let body = evaluation("ann", "read", "record", "1");
    let readers = node.post(&bob, "search/subject", &[], &body).await.json();
    assert_eq!(readers["results"], json!([{"type": "user", "id": "bob"}]));

    for org in ["rival", "nobody"] {
        let headers = [("x-bailiwick-org", org)];
        let answer = node.post(&node.owner, "evaluation", &headers, &body).await.json();
        assert_eq!(answer, json!({"decision": false, "context": {"reason": "org_unknown"}}));
        let reply = node.post(&node.owner, "search/subject", &headers, &body).await;
        reply.assert_error(404, "org_unknown");
    }
}

#[tokio::test]
async fn evaluations_count_against_the_quotas() {
    let node = Node::with_quotas(Quotas { checks_per_s: Some(4), ..QUOTAS }).await;
    let body = evaluation("alice", "read", "record", "1");
    let service = &node.fixture.service;
    let sessions: Vec<_> =
        std::iter::from_fn(|| service.open_session(&node.gateway.identity).ok()).collect();
    node.ask("evaluation", &body).await.assert_error(503, "connections");
    drop(sessions);

    let batch = with(&body, "evaluations", json!([{}, {}, {}]));
    node.ask("evaluations", &batch).await.assert_error(400, "split the batch");
    let mut reply = node.ask("evaluation", &body).await;
    assert_eq!(reply.status, 200);
    for _ in 0..100 {
        if reply.status == 200 {
            reply = node.ask("evaluation", &body).await;
        }
    }
    assert!(reply.status == 429 && reply.headers["retry-after"] == "1", "{reply:?}");
}
