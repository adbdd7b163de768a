//! Sends every operation with every kind of credential, and compares the result with that of the
//! equivalent RPC call. `operations.yaml` has a row for each operation, and explains its format.
//!
//! Every change is compared as a dry run. A refused one is also submitted. A permitted one is
//! submitted only if `SUBMIT_ALL` is set, because the node must then be set up again.

mod world;

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::report::list::List;
use bailiwick_rpc::api::{
    ApiError, ListReply, PreviewReply, SchedulesReply, SubmitReply, encode_command,
};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::DOCUMENT;
use world::{World, command, read_yaml};

/// A request, and the RPC calls that do the same.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    url: String,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    body: Option<Value>,
    #[serde(default)]
    calls: Vec<(String, Value)>,
    get: Option<ObjectId>,
    list: Option<List>,
    schedule: Option<u64>,
    change: Option<Value>,
    #[serde(default)]
    stricter_for: Vec<String>,
    /// The request also stores the last use of rights, so it changes more objects than `change`.
    #[serde(default)]
    records_usage: bool,
}

#[derive(PartialEq, Debug)]
enum Verdict {
    /// With the number of items in a list, or of objects that a dry run would change.
    Permitted(Option<u64>),
    Unauthenticated,
    /// Forbidden or hidden. The management API reads an object before it changes it, so it can
    /// report as hidden what the RPC API reports as forbidden.
    Refused,
    /// Any other error, which means that the row is wrong.
    Failed(String),
}

impl Verdict {
    fn of_error(code: &str, message: &str) -> Self {
        match code {
            "unauthenticated" | "credential_refused" => Self::Unauthenticated,
            "forbidden"
            | "owner_only"
            | "delegation_exceeds_own"
            | "self_approval"
            | "service_account_forbidden"
            | "not_found" => Self::Refused,
            _ if code.ends_with("_unknown") && code != "route_unknown" => Self::Refused,
            _ => Self::Failed(format!("{code}: {message}")),
        }
    }

    fn is_permitted(&self) -> bool {
        matches!(self, Self::Permitted(_))
    }

    fn matches(&self, rpc: &Self) -> bool {
        match (self, rpc) {
            (Self::Failed(_), _) => false,
            (Self::Permitted(_), Self::Permitted(None)) => true,
            _ => self == rpc,
        }
    }
}

impl From<ApiError> for Verdict {
    fn from(error: ApiError) -> Self {
        Self::of_error(&error.code, &error.message)
    }
}

/// The method and the path template of each operation, by its ID.
fn operations() -> BTreeMap<&'static str, (String, &'static str)> {
    let mut operations = BTreeMap::new();
    for (path, methods) in DOCUMENT["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            let id = operation["operationId"].as_str().unwrap();
            operations.insert(id, (method.to_ascii_uppercase(), path.as_str()));
        }
    }
    operations
}

fn rows() -> BTreeMap<String, Value> {
    read_yaml("operations.yaml")
}

fn absolute(url: &str) -> String {
    if url.starts_with('/') { url.to_owned() } else { format!("/v1/orgs/acme/{url}") }
}

async fn rest(world: &World, caller: &str, method: &str, row: &Row, is_dry_run: bool) -> Verdict {
    let mut url = absolute(&row.url);
    if is_dry_run {
        url += if url.contains('?') { "&dry_run=true" } else { "?dry_run=true" };
    }
    let mut request = world.node.request(&format!("{method} {url}")).key(world.token(caller));
    for (name, value) in &row.headers {
        request = request.header(name, value);
    }
    let request = match &row.body {
        None => request,
        Some(Value::String(text)) => request.body(text.clone()),
        Some(json) => request.json(json.clone()),
    };
    let answer = request.skip_events().send().await;
    // A name in a matrix is unknown to a caller from whom its object is hidden.
    if answer.json["errors"][0]["code"] == "unknown_name" {
        return Verdict::Refused;
    }
    if answer.status >= 300 {
        return Verdict::of_error(answer.json["code"].as_str().unwrap_or(""), &answer.text);
    }
    let items = answer.json["items"].as_array().map(|items| items.len() as u64);
    Verdict::Permitted(items.or(answer.json["changes_total"].as_u64()))
}

async fn rpc(
    world: &World,
    caller: &str,
    row: &Row,
    is_dry_run: bool,
) -> Result<Verdict, ApiError> {
    for (name, request) in &row.calls {
        world.call::<IgnoredAny>(caller, name, request.clone()).await?;
    }
    if let Some(id) = &row.get {
        let request = json!({ "id": id, "at": "linearizable" });
        world.call::<IgnoredAny>(caller, "get", request).await?;
    }
    if let Some(id) = row.schedule {
        let request = json!({ "org": "acme", "id": id });
        if world.call::<SchedulesReply>(caller, "schedules", request).await?.schedules.is_empty() {
            return Ok(Verdict::Refused);
        }
    }
    if let Some(list) = &row.list {
        let org = row.url.split('?').next().filter(|path| *path != "/v1/orgs").map(|_| "acme");
        let query = json!({ "org": org, "list": list, "limit": 100 });
        let request = json!({ "query": query, "at": "linearizable" });
        let reply: ListReply = world.call(caller, "list", request).await?;
        return Ok(match reply.window.items.len() {
            // The RPC API hides another organisation by listing nothing of it.
            0 if caller == "other_owner" => Verdict::Refused,
            count => Verdict::Permitted(Some(count as u64)),
        });
    }
    let Some(change) = &row.change else { return Ok(Verdict::Permitted(None)) };
    if !is_dry_run {
        return Ok(match world.submit(caller, &command(change)).await?.1 {
            SubmitReply::Committed { .. } => Verdict::Permitted(None),
            SubmitReply::Rejected(it) => Verdict::of_error(&it.code, &it.message),
            SubmitReply::Unknown { message } => Verdict::Failed(message),
        });
    }
    let commands = [encode_command(&command(change))?];
    let request = json!({ "commands": commands });
    let reply: PreviewReply = world.call(caller, "preview", request).await?;
    Ok(match reply.rejected {
        Some((_, it)) => Verdict::of_error(&it.code, &it.message),
        None => Verdict::Permitted((!row.records_usage).then_some(reply.changes_total)),
    })
}

/// Compares the two APIs on the operations with one method.
async fn compare(method: &str) {
    let submits_all = std::env::var_os("SUBMIT_ALL").is_some();
    let (rows, mut world, mut faults) = (rows(), World::new().await, Vec::new());
    let mut ever_permitted = BTreeSet::new();
    for (id, _) in operations().into_iter().filter(|(_, route)| route.0 == method) {
        let Some(template) = rows.get(id) else { continue };
        let mut permitted = Vec::new();
        for caller in world.callers() {
            let row: Row = world.fill_in(template, &caller);
            let is_change = row.change.is_some();
            let stages: &[bool] = if is_change { &[true, false] } else { &[false] };
            for &is_dry_run in stages {
                let by_rest = rest(&world, &caller, method, &row, is_dry_run).await;
                world.restore().await;
                let by_rpc = rpc(&world, &caller, &row, is_dry_run).await;
                let by_rpc = by_rpc.unwrap_or_else(Verdict::from);
                world.restore().await;

                let is_expected = if matches!(caller.as_str(), "none" | "revoked") {
                    by_rest == Verdict::Unauthenticated && by_rpc == by_rest
                } else if row.stricter_for.contains(&caller) {
                    by_rest == Verdict::Refused && by_rpc.is_permitted()
                } else {
                    by_rest.matches(&by_rpc)
                };
                if !is_expected {
                    let stage = if is_dry_run { ", dry run" } else { "" };
                    faults.push(format!("{id}, {caller}{stage}: REST {by_rest:?}, RPC {by_rpc:?}"));
                }
                if by_rest.is_permitted() {
                    permitted.push(caller.clone());
                }
                if by_rpc.is_permitted() && !submits_all {
                    break;
                }
            }
        }
        permitted.dedup();
        println!("{id}: {}", permitted.join(" "));
        if permitted.is_empty() {
            faults.push(format!("{id}: no credential is permitted, so the row compares nothing"));
        }
        ever_permitted.extend(permitted);
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    for caller in ["operator", "owner", "admin", "service_account"] {
        assert!(ever_permitted.contains(caller), "`{caller}` may never use {method}");
    }
}

#[test]
fn every_operation_has_a_row_with_its_path() {
    let (operations, rows) = (operations(), rows());
    let missing: Vec<_> = operations.keys().filter(|id| !rows.contains_key(**id)).collect();
    assert!(missing.is_empty(), "add rows to operations.yaml for {missing:?}");
    for (id, row) in &rows {
        let (method, template) = operations.get(id.as_str()).unwrap_or_else(|| panic!("no {id}"));
        assert!(["GET", "POST", "PUT", "PATCH", "DELETE"].contains(&method.as_str()), "{id}");
        let url = absolute(row["url"].as_str().unwrap());
        let given: Vec<&str> = url.split('?').next().unwrap().split('/').collect();
        let wanted: Vec<&str> = template.split('/').collect();
        let fits = given.len() == wanted.len()
            && wanted.iter().zip(&given).all(|(a, b)| a == b || a.starts_with('{'));
        assert!(fits, "{id}: {url} does not match {template}");
    }
}

#[tokio::test]
async fn get_is_authorized_like_rpc() {
    compare("GET").await;
}

#[tokio::test]
async fn post_is_authorized_like_rpc() {
    compare("POST").await;
}

#[tokio::test]
async fn put_is_authorized_like_rpc() {
    compare("PUT").await;
}

#[tokio::test]
async fn patch_is_authorized_like_rpc() {
    compare("PATCH").await;
}

#[tokio::test]
async fn delete_is_authorized_like_rpc() {
    compare("DELETE").await;
}
