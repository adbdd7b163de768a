//! Records the RPC requests of a release's command line, and replays their bytes against a node.
//! Both start from the release's stopped data directory.

use std::collections::BTreeSet;

use bailiwick_client::{Client, new_request_id};
use bailiwick_policy::ids::Revision;
use bailiwick_rpc::api::{
    AbilitiesRequest, AssumedCheck, AssumedChecksRequest, At, AuditQuery, CheckManyRequest,
    MemberRef, OverviewPart, OverviewRequest, RightsRequest, SchedulesRequest, WhoCanRequest,
};
use bailiwick_rpc::call::{HistoryStartRequest, InUse, OfflineAccessRequest, SummariesRequest};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;
use serde_bytes::ByteBuf;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::proxy::{Frames, Proxy, Upstream, Writes, method, read_frame, write_frame};
use super::shell::{Detail, Shell};
use super::{Programs, Release, Sandbox, Transcript, data, shape};
use crate::harness::BOUND;

/// The transcript. The result of a step lists its calls.
pub const REQUESTS: &str = "requests.txt";

/// The step for the reads that no recorded command sends.
const LIBRARY: &str = "library";

/// The first byte of a compressed reply.
const COMPRESSED: u8 = 0xc1;

/// The characters of a ULID, and those of them that encode its time.
const ULID_CHARS: usize = 26;
const ULID_TIME_CHARS: usize = 10;

/// Runs the steps through a proxy, and records their requests and the shapes of the replies.
pub async fn record(release: &Release, programs: &Programs) -> Transcript {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = data::start_from(&sandbox, data::STOPPED).await;
    let proxy = Proxy::start(&sandbox, Writes::Forward).await;
    sandbox.write_profiles(&proxy.address);
    let mut transcript = release.transcript(REQUESTS);
    let mut shell = Shell::new(&sandbox, Detail::Shape);
    shell.set("CLIENT", &proxy.address);
    let mut seen = BTreeSet::new();
    for step in &mut transcript.steps {
        match step.input.as_str() {
            LIBRARY => call_library(&sandbox, &proxy.address).await,
            input => _ = shell.run(input).await,
        }
        let mut calls: Vec<Value> = proxy.take().iter().flat_map(calls).collect();
        // Most commands start with `Whoami`. Later `Backup` requests name the backup by its hash,
        // which a replay doesn't reproduce.
        calls.retain(|call| {
            let method = call["method"].as_str().unwrap_or_default();
            !["Whoami", "Backup"].contains(&method) || seen.insert(method.to_owned())
        });
        step.result = calls.into();
    }
    transcript
}

/// Sends the recorded bytes to a node, and observes the shapes of its replies.
pub async fn replay(release: &Release, programs: &Programs) -> Transcript {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = data::start_from(&sandbox, data::STOPPED).await;
    let upstream = Upstream::new(&sandbox);
    let now = new_request_id().to_string();
    let mut transcript = release.transcript(REQUESTS);
    for step in &mut transcript.steps {
        for call in step.result.as_array_mut().expect("recorded calls") {
            let bytes = |field: &str| {
                BASE64_STANDARD.decode(call[field].as_str().expect("a string")).expect("base64")
            };
            let frames = [bytes("preface"), with_current_id(bytes("request"), &now)];
            let mut stream = upstream.connect().await.expect("a connection");
            for (frame, field) in frames.iter().zip(["accepted", "reply"]) {
                write_frame(&mut stream, frame).await.expect("the frame is sent");
                let reply = timeout(BOUND, read_frame(&mut stream)).await.expect("a reply in time");
                let reply = reply.unwrap_or_else(|error| panic!("{}: {error}", step.input));
                call[field] = shape::of(&decode_reply(&reply));
            }
        }
    }
    transcript
}

async fn call_library(sandbox: &Sandbox, address: &str) {
    let client = sandbox.client_of(vec![address.to_owned()]);
    call_checks(&client).await;
    call_reports(&client).await;
    call_cluster_reads(&client).await;
}

async fn call_checks(client: &Client) {
    let check = |method: &str| ("till:north-7/t1".into(), method.into(), "/v2/customers/42".into());
    let request = CheckManyRequest {
        org: Some("harbour".to_owned()),
        checks: vec![check("GET"), check("DELETE")],
        ..CheckManyRequest::default()
    };
    client.check_many(request).await.expect("decisions");

    let check = AssumedCheck {
        subject: "till:north-7/t1".to_owned(),
        action: "GET".to_owned(),
        resource: "/v2/customers/42".to_owned(),
        ..AssumedCheck::default()
    };
    let request = AssumedChecksRequest {
        org: Some("harbour".to_owned()),
        checks: vec![check],
        ..AssumedChecksRequest::default()
    };
    client.call(request).await.expect("decisions");
}

async fn call_reports(client: &Client) {
    let org = || Some("harbour".parse().expect("a code"));
    client.abilities(AbilitiesRequest {}).await.expect("abilities");
    for part in [OverviewPart::Summary, OverviewPart::Traffic] {
        let request = OverviewRequest { org: org(), part, ..OverviewRequest::default() };
        client.overview(request.clone()).await.expect("an overview");
        client.call(InUse(request)).await.expect("an overview");
    }

    let subject = "user:bob".to_owned();
    let request = RightsRequest { org: org(), subject, ..RightsRequest::default() };
    client.call(request).await.expect("rights");

    let (action, resource) = ("GET".to_owned(), "/v2/customers/42".to_owned());
    let request = WhoCanRequest { org: org(), action, resource, ..WhoCanRequest::default() };
    client.call(request).await.expect("subjects");

    client.audit(AuditQuery { org: org(), ..AuditQuery::default() }).await.expect("entries");
    client.call(SummariesRequest::new(org(), vec![Revision(60)])).await.expect("summaries");

    let request = SchedulesRequest { org: org(), id: None, at: At::default() };
    client.call(request).await.expect("schedules");

    let user = "pat".parse().expect("an ID");
    client.call(OfflineAccessRequest::new(org(), user)).await.expect("followers");
}

async fn call_cluster_reads(client: &Client) {
    client.node_status(0, true).await.expect("a status");
    client.call(MemberRef::Id(1)).await.expect("a member");
    client.call(HistoryStartRequest::new()).await.expect("the start of the history");
}

/// Pairs the requests of a connection with their replies.
fn calls(frames: &Frames) -> Vec<Value> {
    let replies: Vec<Value> = frames.received.iter().map(|frame| decode_reply(frame)).collect();
    let call = |request: &Vec<u8>| {
        let method = method(request)?;
        let decoded = &shape::decode(request)["Request"];
        let reply = replies.iter().find(|reply| reply["request_id"] == decoded["id"])?;
        Some(json!({
            "method": method,
            "read": decoded["message"]["Call"]["name"],
            "preface": BASE64_STANDARD.encode(&frames.sent[0]),
            "accepted": shape::of(&replies[0]),
            "request": BASE64_STANDARD.encode(request),
            "reply": shape::of(reply),
        }))
    };
    frames.sent.iter().filter_map(call).collect()
}

/// Decodes a reply, including the body that the service `Calls` encodes separately.
fn decode_reply(frame: &[u8]) -> Value {
    #[derive(Deserialize)]
    struct Response {
        message: Result<Method, ()>,
    }
    #[derive(Deserialize)]
    enum Method {
        Call(Result<ByteBuf, ()>),
    }

    let bytes = frame.strip_prefix(&[COMPRESSED]).map_or_else(|| frame.to_vec(), shape::inflate);
    let mut reply = shape::decode(&bytes);
    if let Ok(Response { message: Ok(Method::Call(Ok(body))) }) = rmp_serde::from_slice(&bytes) {
        reply["body"] = shape::decode(&body);
    }
    reply
}

/// Gives the request id in a frame the time of the ULID `now`, because ids expire after a day.
/// All other bytes stay as recorded.
fn with_current_id(mut frame: Vec<u8>, now: &str) -> Vec<u8> {
    // The key, and the marker of a string of 26 bytes.
    let key = b"\xaarequest_id\xba";
    let found = frame.windows(key.len() + ULID_CHARS).position(|bytes| bytes.starts_with(key));
    if let Some(start) = found.map(|position| position + key.len()) {
        frame[start..][..ULID_TIME_CHARS].copy_from_slice(&now.as_bytes()[..ULID_TIME_CHARS]);
    }
    frame
}
