//! Sends HTTP requests to the first node, and observes its routes and metrics.
//!
//! A step is `METHOD PATH [FIELD=VALUE]…`. A path that starts with `plain:` goes to the plain
//! listener.
//!
//! | Field | Meaning |
//! |---|---|
//! | `as=NAME` | The bearer token in `secrets/NAME.token` |
//! | `json=TEXT`, `file=NAME`, `body=HEX` | The body |
//! | Any other | A header, in which `$NAME` is the token in `secrets/NAME.token` |

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use serde_json::{Map, Value, json};

use super::shell::{Detail, Observed};
use super::{Programs, Release, Sandbox, Transcript, commands, data, read, shape};
use crate::harness::web::{Reply, Web};

/// The transcript that starts with the data of `commands.txt`.
pub const HTTP: &str = "http.txt";

/// Response headers whose values differ between two runs, or are prose.
const VOLATILE: [&str; 9] = [
    "content-disposition",
    "etag",
    "grpc-message",
    "location",
    "x-bailiwick-receipt",
    "x-bailiwick-request-id",
    "x-bailiwick-revision",
    "x-bailiwick-staleness-ms",
    "x-bailiwick-warnings",
];

/// Runs the release's `http.txt` on its stopped data directory.
pub async fn observe(release: &Release, programs: &Programs) -> Transcript {
    let sandbox = Sandbox::new(release, programs, 1).await;
    let _node = data::start_from(&sandbox, data::STOPPED).await;
    commands::run(&sandbox, HTTP, Detail::Shape).await
}

/// Sends the request of a step.
pub(super) async fn send(sandbox: &Sandbox, method: &str, path: &str, fields: &[&str]) -> Observed {
    let token = |name: &str| read(&sandbox.path(format!("secrets/{name}.token"))).trim().to_owned();
    let mut headers = BTreeMap::new();
    let mut body = Vec::new();
    for field in fields {
        match field.split_once('=').expect("FIELD=VALUE") {
            ("as", name) => {
                headers.insert("authorization", format!("Bearer {}", token(name)));
            }
            ("json", text) => {
                headers.entry("content-type").or_insert_with(|| "application/json".to_owned());
                body = text.into();
            }
            ("file", name) => body = std::fs::read(sandbox.path(name)).expect("the file"),
            ("body", hex) => {
                let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex digits");
                body = (0..hex.len()).step_by(2).map(byte).collect();
            }
            (name, value) => {
                let value = match value.split_once('$') {
                    Some((prefix, name)) => format!("{prefix}{}", token(name)),
                    None => value.to_owned(),
                };
                headers.insert(name, value);
            }
        }
    }
    let headers: Vec<(&str, &str)> = headers.iter().map(|(name, v)| (*name, v.as_str())).collect();
    let addresses = &sandbox.addresses[0];
    let (web, path) = match path.strip_prefix("plain:") {
        Some(path) => (Web::new(&addresses.plain, None), path),
        None => (Web::new(&addresses.web, Some(&sandbox.path("certs/ca.pem"))), path),
    };
    let reply = web.send(method, path, &headers, body).await;
    let reply = reply.unwrap_or_else(|error| panic!("{method} {path}: {error}"));
    if reply.status >= 400 {
        // The test harness shows this only if the test fails.
        println!("$ {method} {path}\n{}", reply.text().trim_end());
    }
    describe(&reply)
}

fn describe(reply: &Reply) -> Observed {
    let mut headers = Map::new();
    for (name, value) in reply.headers.iter().chain(&reply.trailers) {
        let value = match name.as_str() {
            "date" | "content-length" => continue,
            name if VOLATILE.contains(&name) => Value::Null,
            _ => value.to_str().expect("ASCII").into(),
        };
        headers.insert(name.to_string(), value);
    }
    let mut result = json!({"status": reply.status, "headers": headers});
    let mut output = Value::Null;
    let content_type = reply.header("content-type").unwrap_or_default();
    if content_type.starts_with("application/openmetrics-text") {
        result["metrics"] = json!(metrics(&reply.text()));
    } else if content_type.starts_with("application/grpc") {
        let response = reply.body.get(GRPC_PREFIX_BYTES..).map(CheckResponse::decode);
        result["code"] = json!(response.and_then(|response| Some(response.ok()?.status?.code)));
    } else if content_type.starts_with("text/csv") {
        result["columns"] = json!(shape::columns(&reply.text()));
    } else if content_type.starts_with("text/event-stream") {
        result["events"] = shape::of(&events(&reply.text()));
    } else if let Ok(body) = serde_json::from_slice(&reply.body) {
        output = body;
        if output["openapi"].is_string() {
            result["operations"] = json!(operations(&output));
        } else {
            result["json"] = shape::of(&output);
        }
    }
    Observed { result, output }
}

/// Lists the names and the data of server-sent events.
fn events(text: &str) -> Value {
    let field = |line: &str| match line.split_once(": ")? {
        ("event", name) => Some(name.into()),
        ("data", data) => serde_json::from_str::<Value>(data).ok(),
        _ => None,
    };
    text.lines().filter_map(field).collect()
}

/// Lists the operations of an OpenAPI document, each with its ID and with each of its parameters.
/// Generated clients name their functions and arguments after these.
fn operations(document: &Value) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        for (method, operation) in methods.as_object().expect("operations") {
            let Some(id) = operation["operationId"].as_str() else { continue };
            found.insert(format!("{id}: {method} {path}"));
            for parameter in operation["parameters"].as_array().into_iter().flatten() {
                let target = parameter["$ref"].as_str().and_then(|at| document.pointer(&at[1..]));
                let name = target.unwrap_or(parameter)["name"].as_str().expect("a name");
                found.insert(format!("{id}({name})"));
            }
        }
    }
    found
}

/// Lists the type of each metric, and each series with its labels. Bucket bounds may change,
/// and so may the values of the labels that identify the build.
fn metrics(text: &str) -> BTreeSet<&str> {
    let mut found = BTreeSet::new();
    for line in text.lines() {
        if let Some(metric) = line.strip_prefix("# TYPE ") {
            found.insert(metric);
        } else if let Some(labels) = line.strip_prefix("bailiwick_build_info{") {
            found.extend(labels.split(',').filter_map(|label| label.split('=').next()));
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
