//! What happens before a handler runs: routing, authentication, parameters and bodies.

use std::convert::Infallible;

use axum::body::Body;
use bytes::Bytes;
use serde_json::json;

use super::{DOCUMENT, Node};
use crate::api::http::plain_routers;

/// A body that never ends.
fn stalled() -> Body {
    Body::from_stream(futures::stream::pending::<Result<Bytes, Infallible>>())
}

#[tokio::test]
async fn every_operation_authenticates_before_it_reads_the_body() {
    let node = Node::new().await;
    for (path, item) in DOCUMENT["paths"].as_object().unwrap() {
        for method in item.as_object().unwrap().keys() {
            let line = format!("{} {}", method.to_uppercase(), path.replace(['{', '}'], ""));
            let request = node.request(&line).key(None).header("x-request-id", "r-1");
            let answer = request.body(stalled()).send().await.problem(401, "unauthenticated");
            assert!(answer.header("www-authenticate").starts_with("Bearer"), "{line}");
            assert_eq!(answer.header("x-request-id"), "r-1", "{line}");
        }
    }
}

#[tokio::test]
async fn unknown_routes_and_methods_return_problem_details() {
    let node = Node::new().await;
    for line in ["GET /v1", "GET /v1/", "GET shops", "GET stores/s1/nothing", "GET /ccadmin/v9"] {
        node.call(line).await.problem(404, "route_unknown");
    }
    let answer = node.call("DELETE stores").await.problem(405, "method_not_allowed");
    assert_eq!(answer.header("allow"), "GET, POST");
}

#[tokio::test]
async fn other_organisations_and_other_kinds_of_credentials_are_refused() {
    let node = Node::new().await;
    let zone = json!({"code": "z", "name": "Z"});
    for org in ["rival", "nobody"] {
        node.call(&format!("GET /v1/orgs/{org}/zones")).await.problem(404, "not_found");
        node.send(&format!("POST /v1/orgs/{org}/zones"), zone.clone()).await.expect(404);
    }
    node.request("GET /v1/orgs/nobody/zones").operator().send().await.expect(404);
    node.request("GET /v1/orgs/rival/zones").operator().send().await.expect(200);

    let gateway = node.fixture.gateway().await;
    let key = Some(gateway.token.reveal());
    node.request("GET zones").key(key).send().await.problem(403, "forbidden");
    node.request("POST zones").key(key).json(zone).send().await.problem(403, "forbidden");
    let stores = json!({"stores": ["s1"]});
    node.request("POST bulk/suspend-stores").key(key).json(stores).send().await.expect(403);
}

#[tokio::test]
async fn a_body_is_refused_where_it_would_be_ignored() {
    let node = Node::new().await;
    node.send("POST zones", json!({"code": "z", "name": "Z"})).await.expect(201);
    node.send("DELETE zones/z", json!({"dry_run": true})).await.problem(400, "bad_request");
    node.send("DELETE zones/z", json!({})).await.expect(204);
}

#[tokio::test]
async fn plain_http_serves_only_loopback_clients() {
    let mut node = Node::new().await;
    let (local, remote) = plain_routers(&node.fixture.pdp, &node.fixture.service, None);
    node.router = local;
    node.call("GET stores").await.expect(200);
    node.router = remote;
    node.call("GET stores").await.problem(403, "forbidden");
}

#[tokio::test]
async fn bad_input_names_its_field() {
    let node = Node::new().await;
    for (body, field) in [
        (json!({"code": "s1"}), "name"),
        (json!({"code": "S 1", "name": "S"}), "code"),
        (json!({"code": "s1", "name": "S", "zon": "z"}), "zon"),
        (json!({"code": "s1", "name": "S", "external_ids": ["a", 7]}), "external_ids[1]"),
        (json!({"code": "s1", "name": "S", "latitude": "91"}), "latitude"),
        (json!({"code": "s1", "name": "a\nb"}), "name"),
    ] {
        node.send("POST stores", body).await.invalid(field);
    }
    for (line, field) in [
        ("GET stores?limit=0", "limit"),
        ("GET stores?limit=1001", "limit"),
        ("GET stores?limit=ten", "limit"),
        ("GET stores?limit=1&limit=2", "limit"),
        ("GET stores?cursor=czE", "cursor"),
        ("GET stores?active=maybe", "active"),
        ("GET stores?zones=north", "zones"),
        ("GET stores?search=%FF", "search"),
        ("GET stores/-north", "code"),
        ("GET /v1/orgs/Acme/stores", "org"),
        ("DELETE stores/s1?dryrun=true", "dryrun"),
        ("DELETE stores/s1?reason=%00", "reason"),
        ("DELETE stores/s1?proposal_duration_s=60", "proposal_duration_s"),
    ] {
        node.call(line).await.invalid(field);
    }
    let level = "X-Bailiwick-Consistency";
    node.request("GET stores").header(level, "strong").send().await.invalid(level);
    node.send("PUT default-access-group", json!({})).await.invalid("group");
    assert_eq!(node.call("GET stores").await.ids(), [""; 0]);
}

#[tokio::test]
async fn bodies_are_bounded_json_objects() {
    let node = Node::new().await;
    let post = || node.request("POST stores");
    for body in [String::new(), "[]".to_owned(), "{".to_owned(), r#"{"a":"#.repeat(10_000)] {
        post().body(body).send().await.problem(400, "bad_request");
    }
    post().body(" ".repeat(1_024 * 1_024 + 1)).send().await.problem(413, "body_too_large");
    let endless = futures::stream::repeat(Ok::<_, Infallible>(Bytes::from(vec![b' '; 65_536])));
    post().body(Body::from_stream(endless)).send().await.problem(413, "body_too_large");
    let xml = post().header("content-type", "text/xml").body("{}");
    xml.send().await.problem(415, "media_type_unsupported");
    post().body(r#"{"code": "s1", "name": "No content type"}"#).send().await.expect(201);

    tokio::time::pause();
    post().body(stalled()).send().await.problem(408, "body_timeout");
}

#[tokio::test]
async fn reads_are_linearizable_by_default() {
    let node = Node::new().await;
    let before = node.call("GET /v1/orgs/acme").await;
    let read =
        |level: &str| node.request("GET /v1/orgs/acme").header("x-bailiwick-consistency", level);
    node.fixture.cluster.commit_elsewhere(bailiwick_policy::command::Command::EditOrg {
        org: "acme".parse().unwrap(),
        name: "Renamed".parse().unwrap(),
    });
    assert_eq!(read("local").send().await.json["name"], "acme");
    let after = node.call("GET /v1/orgs/acme").await;
    assert_eq!(after.json["name"], "Renamed");
    let at_least = format!("at_least={}", after.header("x-bailiwick-receipt"));
    assert_eq!(read(&at_least).send().await.json, after.json);
    let at_exactly = format!("at_exactly={}", before.header("x-bailiwick-revision"));
    assert_eq!(read(&at_exactly).send().await.json, before.json);

    node.fixture.cluster.partition();
    let answer = node.call("GET /v1/orgs/acme").await.expect(503);
    assert_eq!(answer.header("retry-after"), "1");
}

#[tokio::test]
async fn a_web_page_cannot_use_the_browsers_certificate() {
    let node = Node::new().await;
    let suspend = || node.request("POST /v1/orgs/acme/suspend").operator();
    suspend().header("origin", "https://other.example").send().await.problem(403, "forbidden");
    assert_eq!(node.call("GET /v1/orgs/acme").await.json["active"], true);
    suspend().send().await.expect(200);
}

#[tokio::test]
async fn a_body_may_start_with_a_byte_order_mark() {
    let node = Node::new().await;
    let body = "\u{feff}{\"code\": \"east\", \"name\": \"East\"}";
    node.request("POST zones").body(body).send().await.expect(201);
}

#[tokio::test]
async fn an_invalid_short_text_is_rejected_with_its_field() {
    let node = Node::new().await;
    for text in ["x".repeat(101), "a\tb".to_owned()] {
        let user = json!({"name": "Al", "places": ["org"], "mobile": text});
        node.send("POST users", user).await.invalid("mobile");
        let store = json!({"code": "s9", "name": "Nine", "external_ids": ["a", text]});
        node.send("POST stores", store).await.invalid("external_ids[1]");
    }
}
