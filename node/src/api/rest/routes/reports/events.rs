//! Changes as server-sent events.

use std::convert::Infallible;
use std::time::Duration;

use axum::http::StatusCode;
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse, Response};
use bailiwick_admin::parse::parse_start;
use bailiwick_admin::results::audit::WatchEvent;
use bailiwick_pdp::Error;
use bailiwick_rpc::api::Receipt;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::mpsc;

use crate::api::rest::routes::formats::in_range;
use crate::api::rest::{Api, Call, Org, Problem, Query};
use crate::service::ChangeStream;

/// The longest silence. Proxies commonly close a connection after a minute without data.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// How long a stream waits for its reader to take an event.
const READER_WAIT: Duration = Duration::from_secs(30);
const LAST_EVENT_ID: &str = "Last-Event-ID";

pub fn register(api: &mut Api) {
    api.get("/v1/orgs/{org}/events", "streamEvents", "Stream changes as they happen", stream)
        .description(
            "Each `change` event has a JSON object as its data and a receipt as its ID. A \
             `position` event reports no change, but its ID is a place to resume at. An `end` \
             event, whose data is a `Problem`, tells why the node is closing the stream.",
        )
        .header(LAST_EVENT_ID, "The ID of the last event received. It overrides `after`.")
        .response(StatusCode::OK, "The events.", &[])
        .content
        // OpenAPI 3.1 cannot describe events, and tools differ on whether a schema is that of the
        // whole stream or of each event.
        .insert("text/event-stream", vec![json!({ "description": "Server-sent events." })]);
}

#[derive(Deserialize, JsonSchema)]
struct StreamQuery {
    /// Starts after this revision or receipt. By default, the stream starts now.
    after: Option<String>,
    /// Ends the stream after this many changes.
    #[schemars(range(min = 1, max = u32::MAX))]
    count: Option<usize>,
}

async fn stream(
    call: Call,
    Org(org): Org,
    Query(query): Query<StreamQuery>,
) -> Result<Response, Problem> {
    let (field, after) = match call.header(LAST_EVENT_ID)?.filter(|id| !id.is_empty()) {
        Some(id) => (LAST_EVENT_ID, Some(id)),
        None => ("after", query.after.as_deref()),
    };
    let after = after.map(parse_start).transpose();
    let after = after.map_err(|error| Problem::invalid(field, error))?;
    let count = query.count.map(|count| in_range("count", count, u32::MAX as usize)).transpose()?;
    let (changes, first) = call.service().open_change_stream(call.caller(), org, after).await?;

    // A body is not polled while its reader stalls, so a task watches over the stream's quota.
    let (sender, mut receiver) = mpsc::channel(1);
    tokio::spawn(async move {
        let forwarder = Forwarder { sender: &sender, left: count, last_id: None };
        tokio::select! {
            _ended = forwarder.run(changes, first) => {}
            () = sender.closed() => {}
        }
    });
    let events = futures::stream::poll_fn(move |context| receiver.poll_recv(context));
    // The header stops nginx from buffering the response.
    Ok(([("x-accel-buffering", "no")], Sse::new(events)).into_response())
}

/// Sends a stream's changes to the body of its response.
struct Forwarder<'a> {
    sender: &'a mpsc::Sender<Result<Event, Infallible>>,
    /// The changes that the request still asks for.
    left: Option<usize>,
    last_id: Option<Receipt>,
}

impl Forwarder<'_> {
    /// Like the other methods, returns `None` when the stream ends.
    async fn run(mut self, mut changes: ChangeStream, mut batch: Vec<WatchEvent>) -> Option<()> {
        loop {
            let is_idle = batch.is_empty();
            for change in batch {
                self.send_change(change).await?;
            }
            if is_idle {
                self.keep_alive(changes.position()).await?;
            }
            batch = match changes.next(KEEP_ALIVE).await {
                Ok(batch) => batch,
                // One change wakes all streams of an organisation, which then share its quota.
                Err(Error::Overloaded(overloaded)) => {
                    tokio::time::sleep(overloaded.retry_after.min(KEEP_ALIVE)).await;
                    Vec::new()
                }
                Err(error) => {
                    let problem = Problem::from(error).into_details();
                    self.send(Event::default().event("end").json_data(problem).ok()?).await?;
                    return None;
                }
            };
        }
    }

    async fn send_change(&mut self, change: WatchEvent) -> Option<()> {
        let event = self.with_id(Event::default().event("change"), change.receipt.as_ref());
        self.send(event.json_data(change).ok()?).await?;
        self.left = self.left.map(|left| left.saturating_sub(1));
        (self.left != Some(0)).then_some(())
    }

    /// Moves the reader's position past the changes that it cannot see, so the position of a quiet
    /// organisation does not fall behind the retained history. Some clients would deliver a comment
    /// as an event without data.
    async fn keep_alive(&mut self, position: Option<&Receipt>) -> Option<()> {
        let event = self.with_id(Event::default().event("position"), position);
        self.send(event.json_data(json!({ "receipt": position })).ok()?).await
    }

    fn with_id(&mut self, event: Event, id: Option<&Receipt>) -> Event {
        match id.filter(|id| self.last_id.as_ref() != Some(*id)) {
            Some(id) => {
                self.last_id = Some(id.clone());
                event.id(&id.0)
            }
            None => event,
        }
    }

    async fn send(&self, event: Event) -> Option<()> {
        self.sender.send_timeout(Ok(event), READER_WAIT).await.ok()
    }
}
