//! The HTTP routes over an in-memory service, without a listener.

mod authzen;
mod tokens;

use std::sync::Arc;

use axum::body::Body;
use axum::http::{Request, Response};
use bailiwick_pdp::admission::{CONNECTIONS_MAX, ConnectionSlot, Quotas};
use bailiwick_pdp::http::Connection;
use bailiwick_policy::catalogue;
use bailiwick_policy::command::Command;
use bailiwick_policy::issuer::{Algorithm, Issuer, KeySource, TokenSubject};
use bailiwick_policy::object::Platform;
use bailiwick_rpc::token::Token;
use tokio::sync::Semaphore;
use tower::ServiceExt;

use crate::service::testing::{Fixture, Key, QUOTAS};

async fn get(fixture: &Fixture, path: &str, headers: &[(&str, &str)]) -> Response<Body> {
    let slot = Arc::new(ConnectionSlot::new(Arc::new(Semaphore::new(1)), None));
    let mut request = Request::get(path).extension(Connection {
        client: Default::default(),
        slot,
        listener: Arc::default(),
    });
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let router = super::tls_router(&fixture.pdp, &fixture.service, None);
    router.oneshot(request.body(Body::empty()).unwrap()).await.unwrap()
}

async fn scrape(fixture: &Fixture, key: &Token) -> Response<Body> {
    get(fixture, "/metrics", &[("authorization", &format!("Bearer {}", key.reveal()))]).await
}

/// Asks as a gateway whether the caller with the given header may call an unknown endpoint.
async fn authorize(fixture: &Fixture, gateway: &Key, caller: (&str, &str)) -> Response<Body> {
    let headers = [
        ("x-bailiwick-key", gateway.token.reveal()),
        ("x-original-method", "GET"),
        ("x-original-uri", "/orders"),
        caller,
    ];
    get(fixture, "/authorize/original/trust=subject", &headers).await
}

const ANN: (&str, &str) = ("x-bailiwick-subject", "user:ann");

#[tokio::test]
async fn metrics_tell_an_invalid_key_from_a_node_that_cannot_serve() {
    let fixture = Fixture::new(QUOTAS).await;
    let gateway = fixture.gateway().await;
    let response = scrape(&fixture, &gateway.token).await;
    assert_eq!(response.status(), 200);
    let text = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
    assert!(String::from_utf8_lossy(&text).contains("\nbailiwick_ready 1"));
    assert_eq!(scrape(&fixture, &Token::generate()).await.status(), 401);

    let sessions: Vec<_> =
        std::iter::from_fn(|| fixture.service.open_session(&gateway.identity).ok()).collect();
    let response = scrape(&fixture, &gateway.token).await;
    assert!(
        response.status() == 503 && response.headers().contains_key("retry-after"),
        "{response:?}"
    );
    drop(sessions);

    fixture.cluster.partition();
    assert_eq!(scrape(&fixture, &Token::generate()).await.status(), 503);
    assert_eq!(
        scrape(&fixture, &gateway.token).await.status(),
        200,
        "a stale node is still monitored"
    );
}

#[tokio::test]
async fn remote_plain_clients_get_probes_and_anonymous_metrics_but_no_checks() {
    let fixture = Fixture::new(QUOTAS).await;
    let gateway = fixture.gateway().await;
    let (_, router) = super::plain_routers(&fixture.pdp, &fixture.service, None);
    let get = async |path: &str| {
        let request = Request::get(path).body(Body::empty()).unwrap();
        let response = router.clone().oneshot(request).await.unwrap();
        let status = response.status().as_u16();
        let text = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        (status, String::from_utf8_lossy(&text).into_owned())
    };
    for path in [
        "/authorize/original",
        "/authorize/forwarded/trust=subject",
        "/authorize/request/orders",
        "/authorize/self/",
        "/access/v1/evaluation",
        "/access/v1/evaluations",
        "/access/v1/search/subject",
        "/access/v1/search/resource",
        "/access/v1/search/action",
        "/envoy.service.auth.v3.Authorization/Check",
    ] {
        let (status, text) = get(path).await;
        assert!(status == 403 && text.contains("only to loopback clients"), "{path}: {text}");
    }
    assert_eq!((get("/livez").await.0, get("/readyz").await.0, get("/").await.0), (200, 200, 404));

    authorize(&fixture, &gateway, ANN).await;
    let (status, text) = get("/metrics").await;
    assert!(status == 200 && text.contains("\nbailiwick_decisions_total{"), "{text}");
    assert!(!text.contains("acme"), "anonymous metrics must not name an organisation: {text}");
    let with_key = Request::get("/metrics").header("authorization", "Bearer bw_1");
    let response = router.clone().oneshot(with_key.body(Body::empty()).unwrap()).await.unwrap();
    assert_eq!(response.status(), 400);
}

#[tokio::test]
async fn a_call_beyond_the_connection_quota_is_not_decided() {
    let fixture = Fixture::new(QUOTAS).await;
    let gateway = fixture.gateway().await;
    let sessions: Vec<_> =
        std::iter::from_fn(|| fixture.service.open_session(&gateway.identity).ok()).collect();
    assert_eq!(sessions.len(), CONNECTIONS_MAX / 4);
    let response = authorize(&fixture, &gateway, ANN).await;
    assert_eq!(response.status(), 503);
    assert_eq!(response.headers()["x-bailiwick-reason"], "overloaded");
    assert!(fixture.pdp.metrics().decisions().is_empty());

    drop(sessions);
    assert_eq!(authorize(&fixture, &gateway, ANN).await.status(), 403);
    assert_eq!(fixture.pdp.metrics().decisions().len(), 1);
}

#[tokio::test]
async fn a_gateway_beyond_the_check_rate_gets_429_with_retry_after() {
    let fixture = Fixture::new(Quotas { checks_per_s: Some(2), ..QUOTAS }).await;
    let gateway = fixture.gateway().await;
    let mut response = authorize(&fixture, &gateway, ANN).await;
    assert_eq!(response.status(), 403);
    for _ in 0..100 {
        if response.status() == 403 {
            response = authorize(&fixture, &gateway, ANN).await;
        }
    }
    assert_eq!(response.status(), 429);
    assert_eq!(response.headers()["retry-after"], "1");
    assert_eq!(response.headers()["cache-control"], "no-store");
}

#[tokio::test(start_paused = true)]
async fn waiting_for_an_issuers_keys_ends_before_the_gateways_timeout() {
    let fixture = Fixture::new(QUOTAS).await;
    let gateway = fixture.gateway().await;
    let authored = catalogue::authored();
    let platform = Platform {
        version: authored.version + 1,
        issuer_hosts: ["localhost:9".into()].into(),
        ..authored
    };
    fixture.commit(Command::SetPlatform { platform: Box::new(platform) }).await;
    let issuer = Issuer {
        id: "login".parse().unwrap(),
        issuer: "i".into(),
        audiences: vec!["a".into()],
        keys: KeySource::Url("https://localhost:9/keys".into()),
        algorithms: vec![Algorithm::ES256],
        subject: TokenSubject::User("sub".into()),
        leeway_s: 0,
    };
    fixture.commit(Command::PutIssuer { org: "acme".parse().unwrap(), issuer }).await;
    // {"alg":"ES256"} and {"iss":"i","aud":"a"}. No task fetches keys in this test.
    let token = "Bearer eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJpIiwiYXVkIjoiYSJ9.c2ln";
    let start = tokio::time::Instant::now();
    let response = authorize(&fixture, &gateway, ("authorization", token)).await;
    assert_eq!(response.headers()["x-bailiwick-reason"], "issuer_unavailable");
    assert!(start.elapsed().as_millis() < 1_000, "{:?} on the paused clock", start.elapsed());
}

#[tokio::test]
async fn unknown_routes_are_not_found_and_not_cacheable() {
    let fixture = Fixture::new(QUOTAS).await;
    for path in ["/", "/authorize", "/authorize/request", "/authorize/originals"] {
        let response = get(&fixture, path, &[]).await;
        assert_eq!(response.status(), 404, "{path}");
        assert_eq!(response.headers()["cache-control"], "no-store", "{path}");
    }
    for path in ["/authorize/self/", "/authorize/self/%ff", "/authorize/self//a"] {
        assert_eq!(get(&fixture, path, &[]).await.status(), 401, "{path}");
    }
}
