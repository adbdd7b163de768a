//! Gateways get the permits that AuthZEN gives: none with obligations that they have not declared.
//! Dora lists records only at one store, so her permit has the obligation `places`.

use std::collections::HashMap;

use bailiwick_pdp::http::envoy::{self, AttributeContext, CheckRequest, HttpRequest};
use bailiwick_pdp::http::grpc::frame;
use bailiwick_policy::object::CredentialKind;

use super::*;

const UNSUPPORTED: &str = "obligations_unsupported";

async fn node_and_dora() -> (Node, String) {
    let node = Node::start().await;
    let kind = CredentialKind::User { org: acme(), user: "dora".parse().unwrap() };
    let dora = node.fixture.credential("dora", kind).await;
    (node, format!("Bearer {}", dora.token.reveal()))
}

/// Asks whether the caller may list records, with the headers of every convention.
async fn authorize(node: &Node, route: &str, authorization: &str) -> Reply {
    let mut request = Request::get(format!("/authorize{route}"))
        .header("authorization", authorization)
        .header("x-bailiwick-obligations", "places");
    for convention in ["x-original", "x-forwarded"] {
        request = request
            .header(format!("{convention}-method"), "GET")
            .header(format!("{convention}-uri"), "/records?obligations=places");
    }
    if !route.contains("/self/") {
        request = request.header("x-bailiwick-key", node.gateway.token.reveal());
    }
    node.send(request.body(Body::empty()).unwrap()).await
}

#[tokio::test]
async fn every_http_route_denies_obligations_that_its_path_does_not_declare() {
    let (node, dora) = node_and_dora().await;

    for route in ["/original", "/forwarded/trust=subject", "/request/records", "/self/records"] {
        for (declaration, refusal) in [
            ("", UNSUPPORTED),
            ("/obligations=mask,own_only", UNSUPPORTED),
            ("/obligations=places,all", "unknown obligation `all`"),
        ] {
            let route = format!("{declaration}{route}?obligations=places");
            authorize(&node, &route, &dora).await.assert_error(403, refusal);
        }

        let permit = authorize(&node, &format!("/obligations=mask,places{route}"), &dora).await;
        assert_eq!(permit.status, 200, "{route}: {permit:?}");
        assert_eq!(permit.headers["x-bailiwick-places"], "store:s1");
    }
}

#[tokio::test]
async fn a_callers_path_declares_nothing() {
    let (node, dora) = node_and_dora().await;

    for path in ["/obligations=places/records", "/../obligations=places/request/records"] {
        let reply = authorize(&node, &format!("/request{path}"), &dora).await;
        assert_eq!(reply.status, 403, "{path}: {reply:?}");
    }
}

#[tokio::test]
async fn envoy_declares_obligations_in_the_context_of_a_route() {
    let (node, dora) = node_and_dora().await;

    for (declared, reason) in
        [(None, UNSUPPORTED), (Some("places"), "permit_scope"), (Some("all"), "request_malformed")]
    {
        let headers = [("authorization", dora.as_str()), ("obligations", "places")];
        let http = HttpRequest {
            method: "GET".to_owned(),
            path: "/records".to_owned(),
            headers: headers.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            header_map: None,
        };
        let context = declared.map(|list| ("obligations".to_owned(), list.to_owned()));
        let attributes = Some(AttributeContext {
            source: None,
            request: Some(envoy::Request { http: Some(http) }),
            context_extensions: HashMap::from_iter(context),
        });
        let request = Request::post("/envoy.service.auth.v3.Authorization/Check")
            .header("content-type", "application/grpc")
            .header("x-bailiwick-key", node.gateway.token.reveal())
            .extension(node.connection.clone())
            .body(Body::from(frame(&CheckRequest { attributes })));

        let response = node.router.clone().oneshot(request.unwrap()).await.unwrap();
        let message = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        let message = String::from_utf8_lossy(&message);
        assert!(message.contains(reason), "{declared:?}: {message}");
    }
}

#[tokio::test]
async fn a_permit_returns_the_callers_authorization_unless_it_is_a_key() {
    let (node, dora) = node_and_dora().await;
    let with_key = authorize(&node, "/obligations=places/forwarded", &dora).await;
    assert_eq!(with_key.headers["authorization"], "");

    let request = Request::get("/authorize/forwarded")
        .header("x-bailiwick-key", node.gateway.token.reveal())
        .header("x-forwarded-method", "GET")
        .header("x-forwarded-uri", "/health")
        .header("authorization", "Basic YTpi");
    let other = node.send(request.body(Body::empty()).unwrap()).await;
    assert_eq!(other.headers["authorization"], "Basic YTpi");
}
