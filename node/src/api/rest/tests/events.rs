//! Changes as server-sent events.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::Request;
use bailiwick_pdp::admission::ConnectionSlot;
use bailiwick_pdp::http::Connection;
use bailiwick_policy::command::Command;
use http_body_util::BodyExt;
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tower::ServiceExt;

use super::Node;
use super::audit::add_store;
use super::reports::{key_of, shop};
use crate::service::testing::Key;

/// An open stream, whose body yields one event at a time.
struct Stream(Body);

impl Stream {
    /// Returns the status if the stream is refused.
    async fn open(node: &Node, key: &Key, query: &str) -> Result<Self, u16> {
        let slot = Arc::new(ConnectionSlot::new(Arc::new(Semaphore::new(1)), None));
        let request = Request::get(format!("/v1/orgs/acme/events?{query}"))
            .header("authorization", format!("Bearer {}", key.token.reveal()))
            .extension(Connection { client: Default::default(), slot, listener: Arc::default() });
        let response = node.router.clone().oneshot(request.body(Body::empty()).unwrap());
        let response = response.await.unwrap();
        match response.status().as_u16() {
            200 => Ok(Self(response.into_body())),
            status => Err(status),
        }
    }

    async fn next(&mut self) -> Option<String> {
        let data = self.0.frame().await?.unwrap().into_data().unwrap();
        Some(String::from_utf8(data.to_vec()).unwrap())
    }

    /// The data of the next event of a type.
    async fn next_of(&mut self, kind: &str) -> Value {
        loop {
            let event = self.next().await.unwrap_or_else(|| panic!("no `{kind}` event"));
            if fields(&event, "event") == [kind] {
                return serde_json::from_str(fields(&event, "data")[0]).unwrap();
            }
        }
    }
}

fn fields<'a>(text: &'a str, name: &str) -> Vec<&'a str> {
    text.lines().filter_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).collect()
}

#[tokio::test]
async fn a_stream_resumes_without_a_gap_and_skips_other_organisations() {
    let node = Node::new().await;
    let mut stream = Stream::open(&node, &node.owner, "").await.unwrap();
    let start = stream.next().await.unwrap();
    let first = add_store(&node, "acme", "a1").await;
    assert_eq!(stream.next_of("change").await["revision"], first.0);
    add_store(&node, "rival", "r1").await;
    let second = add_store(&node, "acme", "a2").await;
    assert_eq!(stream.next_of("change").await["objects"], json!(["store:a2"]));

    let mut id = fields(&start, "id")[0].to_owned();
    for revision in [first, second] {
        let request = node.request("GET events?count=1&after=1").operator();
        let answer = request.header("last-event-id", &id).send().await.expect(200);
        assert_eq!(answer.header("content-type"), "text/event-stream");
        id = fields(&answer.text, "id").concat();
        assert_eq!(id, node.fixture.service.receipt(revision).0);
    }
    for lost in ["c1.9.3", "other.1.3", "999"] {
        node.call(&format!("GET events?after={lost}")).await.problem(410, "compacted");
    }
}

#[tokio::test]
async fn an_admin_gets_only_the_changes_that_they_may_see() {
    let node = shop().await;
    let mut stream = Stream::open(&node, &key_of(&node, "nora").await, "").await.unwrap();
    for code in ["s1", "n1"] {
        let file = format!("code,name\n{code},Renamed\n");
        node.request("POST imports/csv/stores").body(file).send().await.expect(200);
    }
    assert_eq!(stream.next_of("change").await["objects"], json!(["store:n1"]));
}

#[tokio::test]
async fn a_stream_ends_when_its_credential_is_revoked() {
    let node = Node::new().await;
    let key = node.fixture.owner("second-key").await;
    let stream = Stream::open(&node, &key, "").await.unwrap();
    node.fixture.commit(Command::RevokeCredential { id: key.id.clone() }).await;
    add_store(&node, "acme", "a1").await;
    let rest = String::from_utf8(stream.0.collect().await.unwrap().to_bytes().to_vec());
    let rest = rest.unwrap();
    assert_eq!(fields(&rest, "event"), ["position", "end"]);
    assert!(rest.contains("unauthenticated"), "{rest}");
}

#[tokio::test(start_paused = true)]
async fn a_quiet_stream_is_kept_alive_until_the_node_shuts_down() {
    let node = Node::new().await;
    let mut stream = Stream::open(&node, &node.owner, "").await.unwrap();
    stream.next().await.unwrap();
    let hidden = node.fixture.service.receipt(add_store(&node, "rival", "r1").await);
    let data = format!("data: {}\n\n", json!({ "receipt": hidden }));
    assert_eq!(stream.next().await.unwrap(), format!("event: position\nid: {hidden}\n{data}"));
    for _ in 0..20 {
        assert_eq!(stream.next().await.unwrap(), format!("event: position\n{data}"));
    }
    node.fixture.service.begin_shutdown();
    assert_eq!(stream.next_of("end").await["code"], "unavailable");
    assert_eq!(stream.next().await, None);
}

#[tokio::test(start_paused = true)]
async fn streams_are_limited_and_a_stalled_reader_loses_its_stream() {
    let node = Node::new().await;
    let mut streams = Vec::new();
    while let Ok(stream) = Stream::open(&node, &node.owner, "").await {
        streams.push(stream);
    }
    assert_eq!(streams.len(), 16);
    assert_eq!(Stream::open(&node, &node.owner, "").await.err(), Some(503));
    assert!(Stream::open(&node, &node.fixture.owner("other").await, "").await.is_ok());

    tokio::time::sleep(Duration::from_secs(120)).await;
    assert!(Stream::open(&node, &node.owner, "").await.is_ok());
    assert!(streams[0].next().await.is_some());
    assert_eq!(streams[0].next().await, None);
}
