//! SCIM over an in-memory service, without a listener.

mod groups;
mod protocol;
mod providers;
mod searches;
mod users;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Request};
use bailiwick_pdp::admission::{ConnectionSlot, Quotas};
use bailiwick_pdp::http::Connection;
use bailiwick_policy::codec::Compound;
use bailiwick_policy::command::{Command, Field, NewKey, UserRow};
use bailiwick_policy::directory::{Directory, Link};
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::{
    ApplicationType, AttachmentEdit, AttachmentValue, Secret, User, UserType,
};
use bailiwick_policy::place::Place;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tower::ServiceExt;

use crate::api::http::tls_router;
use crate::service::testing::{Fixture, Key, QUOTAS};

fn id<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

fn user_id(user: &str) -> ObjectId {
    ObjectId::User(id("acme"), id(user))
}

fn user_row(user: &str, user_type: UserType) -> UserRow {
    UserRow {
        id: id(user),
        name: Some(id(user)),
        user_type: Some(user_type),
        audience: None,
        email: Field::Keep,
        places: Field::To(vec![Place::Org]),
        designation: Field::Keep,
        profile: None,
    }
}

/// A node whose organisation `acme` has the directory `staff`.
struct Node {
    fixture: Fixture,
    router: Router,
    key: Key,
}

impl Node {
    async fn new() -> Self {
        Self::with_quotas(Quotas { writes_per_s: 100_000, ..QUOTAS }).await
    }

    async fn with_quotas(quotas: Quotas) -> Self {
        let fixture = Fixture::new(quotas).await;
        let key = create_directory(&fixture, "staff").await;
        Self { router: tls_router(&fixture.pdp, &fixture.service, None), fixture, key }
    }

    /// Sends a request such as `GET Users` with the directory's key.
    async fn send(&self, line: &str, body: Value) -> Answer {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.send_as(Some(&self.key), line, body).await
    }

    async fn send_as(&self, key: Option<&Key>, line: &str, body: String) -> Answer {
        let (method, path) = line.split_once(' ').unwrap();
        let mut request = Request::builder()
            .method(method)
            .uri(format!("/scim/v2/{path}"))
            .header("host", "pdp.example")
            .header("content-type", "application/scim+json")
            .extension(Connection {
                client: Default::default(),
                slot: Arc::new(ConnectionSlot::new(Arc::new(Semaphore::new(1)), None)),
                listener: Arc::default(),
            });
        if let Some(key) = key {
            request = request.header("authorization", format!("Bearer {}", key.token.reveal()));
        }
        let response = self.router.clone().oneshot(request.body(Body::from(body)).unwrap()).await;
        let (head, body) = response.unwrap().into_parts();
        let body = axum::body::to_bytes(body, usize::MAX).await.unwrap();
        if !body.is_empty() {
            assert_eq!(head.headers["content-type"], "application/scim+json", "{line}");
        }
        let json = serde_json::from_slice(&body).unwrap_or_default();
        Answer { line: line.to_owned(), status: head.status.as_u16(), headers: head.headers, json }
    }

    async fn call(&self, line: &str) -> Answer {
        self.send(line, Value::Null).await
    }

    async fn get(&self, path: &str) -> Value {
        self.call(&format!("GET {path}")).await.expect(200).json
    }

    async fn patch(&self, path: &str, operations: Value) -> Answer {
        let schemas = ["urn:ietf:params:scim:api:messages:2.0:PatchOp"];
        let body = json!({"schemas": schemas, "Operations": operations});
        self.send(&format!("PATCH {path}"), body).await
    }

    async fn search(&self, endpoint: &str, filter: &str) -> Answer {
        let filter = utf8_percent_encode(filter, NON_ALPHANUMERIC).to_string();
        self.call(&format!("GET {endpoint}?filter={filter}")).await
    }

    /// Creates a resource, and returns its ID.
    async fn create(&self, endpoint: &str, resource: Value) -> String {
        let created = self.send(&format!("POST {endpoint}"), resource).await.expect(201);
        created.json["id"].as_str().unwrap().to_owned()
    }

    async fn hire(&self, name: &str) -> String {
        let email = format!("{name}@acme.example");
        let user = json!({"userName": name, "externalId": format!("x-{name}"), "emails": [{"value": email}]});
        self.create("Users", user).await
    }

    /// The IDs of a group's members, sorted.
    async fn members(&self, group: &str) -> Vec<String> {
        strings(&self.get(&format!("Groups/{group}")).await["members"], "value")
    }

    /// The messages about skipped parts of requests, newest first.
    async fn skipped(&self) -> Vec<String> {
        let request = bailiwick_rpc::call::SkippedRequest::new(Some(id("acme")));
        let reply = self.fixture.service.read(&self.fixture.operator, request).await;
        reply.unwrap().into_iter().map(|skipped| skipped.message).collect()
    }

    /// A user as the policy stores them.
    fn stored(&self, user: &str) -> Option<Arc<User>> {
        self.fixture.pdp.reader().latest().state.orgs["acme"].users.get(user).cloned()
    }

    fn revision(&self) -> Revision {
        self.fixture.pdp.reader().latest().revision
    }

    /// Links an existing user to the directory, with their ID as the user name.
    async fn link(&self, user: &str) {
        let link = Link { user_name: Some(user.into()), ..Link::new(id("staff")) };
        let edit =
            AttachmentEdit::Set { target: user_id(user), value: AttachmentValue::Link(link) };
        let change = Compound { org: id("acme"), commands: Vec::new(), attachments: vec![edit] };
        self.fixture.commit(change.into_command()).await;
    }

    async fn has_metric(&self, sample: &str) -> bool {
        self.fixture.service.anonymous_metrics().await.unwrap().lines().any(|line| line == sample)
    }
}

async fn create_directory(fixture: &Fixture, name: &str) -> Key {
    let key = Key::generate(name);
    let secret = Secret::TokenHash(key.token.hash());
    let register = Command::RegisterApplication {
        org: id("acme"),
        id: id(name),
        name: id(name),
        kind: ApplicationType::Application,
        roles: Some(Vec::new()),
        scopes: Vec::new(),
        group: None,
        source: None,
        external: false,
        key: Some(NewKey { id: key.id.clone(), secret, lasts_ms: None }),
    };
    let settings = AttachmentEdit::Set {
        target: ObjectId::Application(id("acme"), id(name)),
        value: AttachmentValue::Directory(Directory { places: vec![Place::Org] }),
    };
    let change =
        Compound { org: id("acme"), commands: vec![register], attachments: vec![settings] };
    fixture.commit(change.into_command()).await;
    key
}

/// One attribute of each element of a list.
fn strings(list: &Value, name: &str) -> Vec<String> {
    let elements = list.as_array().into_iter().flatten();
    elements.map(|element| element[name].as_str().unwrap().to_owned()).collect()
}

fn sorted(ids: &[&String]) -> Vec<String> {
    let mut ids: Vec<String> = ids.iter().copied().cloned().collect();
    ids.sort();
    ids
}

#[derive(Debug)]
struct Answer {
    line: String,
    status: u16,
    headers: HeaderMap,
    json: Value,
}

impl Answer {
    #[track_caller]
    fn expect(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}: {}", self.line, self.json);
        self
    }

    /// Asserts that this is a SCIM error, and returns its detail. `scim_type` is empty for none.
    #[track_caller]
    fn error(self, status: u16, scim_type: &str) -> String {
        let Self { line, json, .. } = self.expect(status);
        assert_eq!(json["schemas"][0], "urn:ietf:params:scim:api:messages:2.0:Error", "{line}");
        assert_eq!(json["status"], status.to_string(), "{line}");
        assert_eq!(json["scimType"].as_str().unwrap_or(""), scim_type, "{line}: {json}");
        json["detail"].as_str().unwrap().to_owned()
    }

    /// The IDs in a list response.
    #[track_caller]
    fn ids(self) -> Vec<String> {
        strings(&self.expect(200).json["Resources"], "id")
    }
}
