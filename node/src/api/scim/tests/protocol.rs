//! Discovery, authentication, limits and error responses.

use axum::body::Body;
use axum::http::Request;
use bailiwick_pdp::admission::Quotas;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentKind};
use serde_json::json;
use tower::ServiceExt;

use super::super::body::{GROUP_BODY_BYTES_MAX, USER_BODY_BYTES_MAX};
use super::super::{GROUP_SCHEMA, USER_SCHEMA};
use super::{Key, Node, QUOTAS, id, sorted, strings, user_id};
use crate::api::http::plain_routers;

#[tokio::test]
async fn the_user_schema_declares_exactly_what_is_returned() {
    let node = Node::new().await;
    assert_eq!(node.get("ServiceProviderConfig").await["patch"]["supported"], true);
    assert_eq!(node.call("GET ResourceTypes").await.ids(), ["User", "Group"]);
    assert_eq!(node.get("ResourceTypes/Group").await["endpoint"], "/Groups");
    assert_eq!(node.call("GET Schemas").await.ids(), [USER_SCHEMA, GROUP_SCHEMA]);
    let user = json!({
        "userName": "eve",
        "displayName": "Eve",
        "name": {"givenName": "Eve"},
        "emails": ["eve@acme.example"],
        "phoneNumbers": ["555 0100"],
    });
    let eve = node.create("Users", user).await;
    node.create("Groups", json!({"displayName": "North", "members": [eve]})).await;

    let schema = node.get(&format!("Schemas/{USER_SCHEMA}")).await;
    let mut declared = strings(&schema["attributes"], "name");
    declared.extend(["id", "meta", "schemas"].map(String::from));
    let returned = node.get(&format!("Users/{eve}")).await;
    let returned: Vec<&String> = returned.as_object().unwrap().keys().collect();
    declared.sort();
    assert_eq!(sorted(&returned), declared);
}

#[tokio::test]
async fn every_credential_but_a_directorys_key_gets_401() {
    let node = Node::new().await;
    let (owner, gateway) = (node.fixture.owner("ann-key").await, node.fixture.gateway().await);
    let target = ObjectId::Application(id("acme"), id("staff"));
    node.fixture.commit(Command::Suspend { target }).await;
    let unknown = Key::generate("unknown");
    for key in [None, Some(&unknown), Some(&owner), Some(&gateway), Some(&node.key)] {
        let answer = node.send_as(key, "GET Users", String::new()).await;
        assert!(answer.headers.contains_key("www-authenticate"));
        answer.error(401, "");
    }
    assert!(node.has_metric(r#"bailiwick_scim_requests_total{outcome="unauthenticated"} 5"#).await);
    assert!(node.has_metric(r#"bailiwick_scim_requests_total{outcome="success"} 0"#).await);
}

#[tokio::test]
async fn bad_requests_get_scim_errors() {
    let node = Node::new().await;
    let post = async |path: &str, body: String| {
        node.send_as(Some(&node.key), &format!("POST {path}"), body).await
    };
    for body in ["", "[]", "{\"userName\":", "[".repeat(1_000).as_str()] {
        post("Users", body.to_owned()).await.error(400, "invalidSyntax");
    }
    post("Users", "{}".to_owned()).await.error(400, "invalidValue");
    post("Groups", "{}".to_owned()).await.error(400, "invalidValue");
    post("Users", " ".repeat(USER_BODY_BYTES_MAX + 1)).await.error(413, "");
    post("Groups", " ".repeat(GROUP_BODY_BYTES_MAX + 1)).await.error(413, "");
    post("Groups", format!("{{\"x\":[{}0]}}", "0,".repeat(300_000))).await.error(413, "");
    post("Bulk", "{}".to_owned()).await.error(501, "");
    node.patch("Users/x", json!([])).await.error(400, "invalidSyntax");
    for path in ["Roles", "Users/%ff", "Users/a/b", "Schemas/x"] {
        node.call(&format!("GET {path}")).await.error(404, "");
    }
    for line in ["DELETE Users", "POST Users/x", "PUT Schemas", "GET .search"] {
        let answer = node.call(line).await;
        assert!(answer.headers.contains_key("allow"));
        answer.error(405, "");
    }
}

#[tokio::test]
async fn reads_are_linearizable_or_unavailable() {
    let node = Node::new().await;
    let eve = node.hire("eve").await;
    let edit = AttachmentEdit::Clear { target: user_id(&eve), kind: AttachmentKind::Link };
    let unlink = Compound { org: id("acme"), commands: Vec::new(), attachments: vec![edit] };
    node.fixture.cluster.commit_elsewhere(unlink.into_command());
    assert!(node.call("GET Users").await.ids().is_empty());

    node.fixture.cluster.partition();
    let answer = node.call("GET Users").await;
    assert!(answer.headers.contains_key("retry-after"));
    answer.error(503, "");
}

#[tokio::test]
async fn a_directory_beyond_its_request_rate_gets_429() {
    let node = Node::with_quotas(Quotas { requests_per_s: 2, ..QUOTAS }).await;
    let mut answer = node.call("GET Users").await.expect(200);
    for _ in 0..100 {
        if answer.status == 200 {
            answer = node.call("GET Users").await;
        }
    }
    assert!(answer.headers.contains_key("retry-after"));
    answer.error(429, "");
}

#[tokio::test]
async fn plain_http_refuses_remote_clients() {
    let node = Node::new().await;
    let (_, remote) = plain_routers(&node.fixture.pdp, &node.fixture.service, None);
    let request = Request::get("/scim/v2/Users")
        .header("authorization", format!("Bearer {}", node.key.token.reveal()));
    let response = remote.oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    assert_eq!(response.status(), 400);
}
