//! AuthZEN's wire format and authorization. The policy extends the fixture of the specification's
//! certification scenario, in which Alice manages records and Bob reads them.

mod access;
mod evaluation;
mod gateways;
mod limited_keys;
mod search;

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Request};
use bailiwick_pdp::admission::{ConnectionSlot, Quotas};
use bailiwick_pdp::http::Connection;
use bailiwick_policy::command::{
    Assign, Command, EndpointRow, Field, PutMode, StoreRow, TillRow, UserRow, Verb,
};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::place::Bounds;
use bailiwick_rpc::identity::CallerIdentity;
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tower::ServiceExt;

use crate::api::http::tls_router;
use crate::service::testing::{Fixture, Key, QUOTAS};

/// Each user with their scope, and the place at which they hold it.
const USERS: [(&str, &str, &str); 4] = [
    ("alice", "record.record_manage", "org"),
    ("bob", "record.record_read", "org"),
    ("carol", "record.record_manageOwn", "org"),
    ("dora", "record.record_read", "store:s1"),
];
const ENDPOINTS: [(&str, &str, &str); 5] = [
    ("GET", "/records", "record.record_read"),
    ("GET", "/records/{id}", "record.record_read"),
    ("PUT", "/records/{id}", "record.record_manage"),
    ("GET", "/files/{name}", "record.record_read"),
    ("GET", "/files/{path+}", "record.record_manage"),
];

struct Node {
    fixture: Fixture,
    router: Router,
    /// The connection of every request, except for its certificate.
    connection: Connection,
    gateway: Key,
    owner: Key,
}

#[derive(Debug)]
struct Reply {
    status: u16,
    headers: HeaderMap,
    text: String,
}

impl Reply {
    fn json(&self) -> Value {
        assert_eq!(self.status, 200, "{}", self.text);
        assert_eq!(self.headers["content-type"], "application/json");
        serde_json::from_str(&self.text).unwrap()
    }

    #[track_caller]
    fn assert_error(&self, status: u16, part: &str) {
        assert!(self.status == status && self.text.contains(part), "expected `{part}`: {self:?}");
    }
}

impl Node {
    async fn start() -> Self {
        Self::with_quotas(QUOTAS).await
    }

    async fn with_quotas(quotas: Quotas) -> Self {
        let fixture = Fixture::new(quotas).await;
        for command in policy() {
            fixture.commit(command).await;
        }
        Self {
            router: tls_router(&fixture.pdp, &fixture.service, None),
            connection: Connection {
                client: CallerIdentity::default(),
                slot: Arc::new(ConnectionSlot::new(Arc::new(Semaphore::new(1)), None)),
                listener: Arc::default(),
            },
            gateway: fixture.gateway().await,
            owner: fixture.owner("owner").await,
            fixture,
        }
    }

    async fn send(&self, mut request: Request<Body>) -> Reply {
        if request.extensions().get::<Connection>().is_none() {
            request.extensions_mut().insert(self.connection.clone());
        }
        let (head, body) = self.router.clone().oneshot(request).await.unwrap().into_parts();
        let bytes = axum::body::to_bytes(body, usize::MAX).await.unwrap();
        let text = String::from_utf8(bytes.to_vec()).unwrap();
        Reply { status: head.status.as_u16(), headers: head.headers, text }
    }

    async fn post(&self, key: &Key, api: &str, headers: &[(&str, &str)], body: &Value) -> Reply {
        let mut request = post_as(key, api);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        self.send(request.body(body.to_string().into()).unwrap()).await
    }

    /// Posts as the enforcement point.
    async fn ask(&self, api: &str, body: &Value) -> Reply {
        self.post(&self.gateway, api, &[], body).await
    }
}

fn post(api: &str) -> axum::http::request::Builder {
    Request::post(format!("/access/v1/{api}")).header("content-type", "application/json")
}

fn post_as(key: &Key, api: &str) -> axum::http::request::Builder {
    post(api).header("authorization", format!("Bearer {}", key.token.reveal()))
}

fn evaluation(user: &str, action: &str, kind: &str, id: &str) -> Value {
    json!({
        "subject": {"type": "user", "id": user},
        "action": {"name": action},
        "resource": {"type": kind, "id": id},
    })
}

/// A copy of `body` with a value at a dotted path.
fn with(body: &Value, path: &str, value: Value) -> Value {
    let mut body = body.clone();
    *path.split('.').fold(&mut body, |object, key| &mut object[key]) = value;
    body
}

fn with_obligations(body: &Value) -> Value {
    with(body, "context.supported_obligations", json!(["step-up", "custom"]))
}

fn acme() -> OrgCode {
    "acme".parse().unwrap()
}

fn members(group: &str, verb: Verb, user: &str) -> Command {
    Command::AssignMembers {
        org: acme(),
        group: group.into(),
        verb,
        users: vec![user.parse().unwrap()],
        bounds: Bounds::ALWAYS,
        applications: Vec::new(),
    }
}

fn policy() -> Vec<Command> {
    let store = |code: &str| StoreRow {
        name: Some(code.parse().unwrap()),
        ..StoreRow::new(code.parse().unwrap())
    };
    let till = |(store, till): (&str, &str)| TillRow {
        store: store.parse().unwrap(),
        code: till.parse().unwrap(),
        name: Field::Keep,
    };
    let endpoint = |(method, path, scope): (&str, &str, &str)| EndpointRow {
        scopes: Field::To(vec![scope.parse().unwrap()]),
        ..EndpointRow::new(method, path)
    };
    let open = EndpointRow { open: Some(true), ..EndpointRow::new("GET", "/health") };
    let mode = PutMode::Import;
    let mut commands = vec![
        Command::PutStores { org: acme(), mode, rows: ["s1", "s1-a"].map(store).into() },
        Command::PutTills {
            org: acme(),
            mode,
            rows: [("s1", "t1"), ("s1", "t2"), ("s1-a", "t1")].map(till).into(),
        },
        Command::CreateEntity {
            org: acme(),
            id: "record".parse().unwrap(),
            name: "Records".parse().unwrap(),
        },
        Command::PutEndpoints {
            org: acme(),
            mode,
            rows: ENDPOINTS.into_iter().map(endpoint).chain([open]).collect(),
        },
    ];
    for (user, scope, place) in USERS {
        let row = UserRow {
            name: Some(user.parse().unwrap()),
            email: Field::To(format!("{user}@acme.example").into()),
            places: Field::To(vec!["org".parse().unwrap()]),
            ..UserRow::new(user.parse().unwrap())
        };
        // Each user has a user group and an access control of the same name.
        commands.extend([
            Command::PutUsers { org: acme(), mode, rows: vec![row] },
            Command::CreateControl {
                org: acme(),
                name: user.parse().unwrap(),
                description: "".into(),
                audience: None,
                scopes: vec![scope.parse().unwrap()],
            },
            Command::CreateUserGroup {
                org: acme(),
                name: user.parse().unwrap(),
                description: "".into(),
                audience: Default::default(),
            },
            Command::AssignControls {
                org: acme(),
                group: user.into(),
                verb: Verb::Add,
                controls: vec![Assign::new(user).at(vec![place.parse().unwrap()])],
                users: Vec::new(),
            },
            members(user, Verb::Add, user),
        ]);
    }
    commands
}
