//! Observes the HTTP routes and metrics of a node that runs on a release's stopped data directory.
//!
//! A step is `METHOD PATH [HEADER=VALUE]… [body=HEX]`. `$NAME` in a header is the token in
//! `secrets/NAME.token`.

use std::collections::BTreeSet;

use prost::Message;
use serde_json::{Map, Value, json};

use super::{Programs, Release, Sandbox, Transcript, data, read, shape};
use crate::harness::web::{Reply, Web};

/// Runs the release's `http.txt`.
pub async fn observe(release: &Release, programs: &Programs) -> Transcript {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = data::start_from(&sandbox, data::STOPPED).await;
    let mut transcript = release.transcript("http.txt");
    for step in &mut transcript.steps {
        step.result = describe(&send(&sandbox, &step.input).await);
    }
    transcript
}

async fn send(sandbox: &Sandbox, input: &str) -> Reply {
    let words = shell_words::split(input).unwrap_or_else(|error| panic!("{input}: {error}"));
    let [method, path, fields @ ..] = words.as_slice() else { panic!("no path: {input}") };
    let mut headers = Vec::new();
    let mut body = Vec::new();
    for field in fields {
        let (name, value) = field.split_once('=').expect("HEADER=VALUE");
        if name == "body" {
            let byte = |at| u8::from_str_radix(&value[at..at + 2], 16).expect("hex digits");
            body = (0..value.len()).step_by(2).map(byte).collect();
        } else if let Some((prefix, token)) = value.split_once('$') {
            let token = read(&sandbox.path(format!("secrets/{token}.token")));
            headers.push((name, format!("{prefix}{}", token.trim())));
        } else {
            headers.push((name, value.to_owned()));
        }
    }
    let headers: Vec<(&str, &str)> = headers.iter().map(|(name, v)| (*name, v.as_str())).collect();
    let web = Web::new(&sandbox.addresses[0].web, Some(&sandbox.path("certs/ca.pem")));
    web.send(method, path, &headers, body).await.unwrap_or_else(|error| panic!("{input}: {error}"))
}

fn describe(reply: &Reply) -> Value {
    let mut headers = Map::new();
    for (name, value) in reply.headers.iter().chain(&reply.trailers) {
        let value = match name.as_str() {
            "date" | "content-length" => continue,
            "x-bailiwick-revision" | "grpc-message" => Value::Null,
            _ => value.to_str().expect("ASCII").into(),
        };
        headers.insert(name.to_string(), value);
    }
    let mut result = json!({"status": reply.status, "headers": headers});
    let content_type = reply.header("content-type").unwrap_or_default();
    if content_type.starts_with("application/openmetrics-text") {
        result["metrics"] = json!(metrics(&reply.text()));
    } else if content_type.starts_with("application/grpc") {
        let response = reply.body.get(GRPC_PREFIX_BYTES..).map(CheckResponse::decode);
        result["code"] = json!(response.and_then(|response| Some(response.ok()?.status?.code)));
    } else if let Ok(body) = serde_json::from_slice(&reply.body) {
        result["json"] = shape::of(&body);
    }
    result
}

/// Lists the type of each metric, and each series with its labels. Bucket bounds may change.
fn metrics(text: &str) -> BTreeSet<&str> {
    let mut found = BTreeSet::new();
    for line in text.lines() {
        if let Some(metric) = line.strip_prefix("# TYPE ") {
            found.insert(metric);
        } else if let Some((series, _)) = line.rsplit_once(' ').filter(|_| !line.starts_with('#')) {
            found.insert(series.find("{le=").map_or(series, |at| &series[..at + "{le".len()]));
        }
    }
    found
}

/// A gRPC message follows a compression flag and its length.
const GRPC_PREFIX_BYTES: usize = 5;

/// The part of Envoy's `CheckResponse` that holds the decision.
#[derive(Message)]
struct CheckResponse {
    #[prost(message, optional, tag = "1")]
    status: Option<Status>,
}

#[derive(Message)]
struct Status {
    #[prost(int32, tag = "1")]
    code: i32,
}
