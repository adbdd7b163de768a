//! The management API over an in-memory service, without a listener.

mod audit;
mod authorization;
mod changes;
mod codes;
mod document;
mod events;
mod files;
mod labels;
mod objects;
mod places;
mod policy_tests;
mod reports;
mod requests;
mod reviews;
mod rules;
mod schedules;

use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::body::Body;
use axum::http::{HeaderMap, Request};
use bailiwick_pdp::admission::ConnectionSlot;
use bailiwick_pdp::http::Connection;
use serde_json::Value;
use tokio::sync::Semaphore;
use tower::ServiceExt;

use super::{Api, openapi, routes};
use crate::api::http::tls_router;
use crate::service::testing::{Fixture, Key, QUOTAS};

static DOCUMENT: LazyLock<Value> = LazyLock::new(|| {
    let mut api = Api::default();
    routes::register(&mut api);
    openapi::document(&mut api)
});

/// A node, with a key of the owner of `acme`. The default access group of `acme` is `Admin`.
pub struct Node {
    pub fixture: Fixture,
    pub router: Router,
    pub owner: Key,
}

impl Node {
    pub async fn new() -> Self {
        Self::on(Fixture::new(QUOTAS).await).await
    }

    pub async fn on(fixture: Fixture) -> Self {
        let owner = fixture.owner("ann-key").await;
        Self { router: tls_router(&fixture.pdp, &fixture.service, None), fixture, owner }
    }

    /// A request by the owner, such as `GET stores`. A relative path is below `/v1/orgs/acme/`.
    pub fn request(&self, line: &str) -> Draft<'_> {
        let (method, path) = line.split_once(' ').unwrap();
        let base = if path.starts_with('/') { "" } else { "/v1/orgs/acme/" };
        Draft {
            node: self,
            request: Request::builder().method(method).uri(format!("{base}{path}")),
            key: Some(self.owner.token.reveal().to_owned()),
            is_operator: false,
            skips_events: false,
            body: Body::empty(),
        }
    }

    /// Sends a request without a body.
    pub async fn call(&self, line: &str) -> Answer {
        self.request(line).send().await
    }

    /// Sends a request with a JSON body.
    pub async fn send(&self, line: &str, body: Value) -> Answer {
        self.request(line).json(body).send().await
    }
}

/// A request under construction.
pub struct Draft<'a> {
    node: &'a Node,
    request: axum::http::request::Builder,
    key: Option<String>,
    is_operator: bool,
    skips_events: bool,
    body: Body,
}

impl Draft<'_> {
    pub fn header(mut self, name: &str, value: &str) -> Self {
        self.request = self.request.header(name, value);
        self
    }

    pub fn json(self, body: Value) -> Self {
        self.header("content-type", "application/json").body(body.to_string())
    }

    pub fn body(self, body: impl Into<Body>) -> Self {
        Self { body: body.into(), ..self }
    }

    /// Authenticates with another key, or not at all.
    pub fn key(self, key: Option<&str>) -> Self {
        Self { key: key.map(str::to_owned), ..self }
    }

    /// Authenticates with the operator's certificate.
    pub fn operator(self) -> Self {
        Self { key: None, is_operator: true, ..self }
    }

    /// Leaves the body of an event stream unread, because it may never end.
    pub fn skip_events(self) -> Self {
        Self { skips_events: true, ..self }
    }

    /// Sends the request, and checks that the OpenAPI document has the response's status.
    pub async fn send(self) -> Answer {
        let Self { node, mut request, key, is_operator, skips_events, body } = self;
        if let Some(key) = key {
            request = request.header("authorization", format!("Bearer {key}"));
        }
        let connection = Connection {
            client: if is_operator { node.fixture.operator.clone() } else { Default::default() },
            slot: Arc::new(ConnectionSlot::new(Arc::new(Semaphore::new(1)), None)),
            listener: Arc::default(),
        };
        let request = request.extension(connection).body(body).unwrap();
        let line = format!("{} {}", request.method(), request.uri());
        let documented = documented(request.method().as_str(), request.uri().path());
        let (head, body) = node.router.clone().oneshot(request).await.unwrap().into_parts();
        let is_stream =
            head.headers.get("content-type").is_some_and(|it| it == "text/event-stream");
        let body = if is_stream && skips_events { Body::empty() } else { body };
        let body = axum::body::to_bytes(body, usize::MAX).await.unwrap();
        let text = String::from_utf8_lossy(&body).into_owned();
        let is_documented = documented.is_empty()
            || documented.iter().any(|it| it["responses"].get(head.status.as_str()).is_some());
        assert!(is_documented, "{line}: {} is not documented: {text}", head.status);
        let json = serde_json::from_str(&text).unwrap_or_default();
        Answer { line, status: head.status.as_u16(), headers: head.headers, json, text }
    }
}

/// The operations of the document that match a request.
fn documented(method: &str, path: &str) -> Vec<&'static Value> {
    let matches = |template: &str| {
        let mut pairs = template.split('/').zip(path.split('/'));
        template.split('/').count() == path.split('/').count()
            && pairs.all(|(wanted, given)| wanted == given || wanted.starts_with('{'))
    };
    let items = DOCUMENT["paths"].as_object().unwrap().iter().filter(|item| matches(item.0));
    items.filter_map(|item| item.1.get(method.to_ascii_lowercase())).collect()
}

/// A response.
#[derive(Debug)]
pub struct Answer {
    line: String,
    pub status: u16,
    pub headers: HeaderMap,
    /// Null if the body is not JSON.
    pub json: Value,
    pub text: String,
}

impl Answer {
    #[track_caller]
    pub fn expect(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}: {}", self.line, self.text);
        self
    }

    /// Asserts that this is a problem with a status and a code.
    #[track_caller]
    pub fn problem(self, status: u16, code: &str) -> Self {
        let answer = self.expect(status);
        assert_eq!(answer.header("content-type"), "application/problem+json");
        assert_eq!(answer.json["code"], code, "{}: {}", answer.line, answer.text);
        answer
    }

    /// Asserts that this is a 400 that names a field.
    #[track_caller]
    pub fn invalid(self, field: &str) -> Self {
        let answer = self.problem(400, "bad_request");
        assert_eq!(answer.json["field"], field, "{}: {}", answer.line, answer.text);
        answer
    }

    /// A header's value, or an empty string.
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// The IDs of the items of a page.
    #[track_caller]
    pub fn ids(&self) -> Vec<&str> {
        let items = self.json["items"].as_array().unwrap_or_else(|| panic!("{self:?}"));
        items.iter().map(|item| item["id"].as_str().unwrap()).collect()
    }
}
