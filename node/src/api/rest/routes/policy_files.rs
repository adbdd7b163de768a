//! The organisation's policy as one file, and policy tests.

use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::StatusCode;
use axum::response::Response;
use bailiwick_admin::policy_file::{ApplyOptions, PolicyFileError};
use bailiwick_admin::policy_tests::{Outcome, TestReport};
use bailiwick_rpc::api::At;
use bailiwick_rpc::call::SelectionRequest;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::formats::{self, YAML};
use crate::api::rest::table::JSON;
use crate::api::rest::write::{Confirmation, FileWritten};
use crate::api::rest::{Api, Call, Consistency, Json, Org, Problem, Query, Write};
use crate::service::{ExportFormat, Exported, FileError, UPLOAD_BYTES_MAX};

pub fn register(api: &mut Api) {
    let path = |rest: &str| format!("/v1/orgs/{{org}}/policy{rest}");
    api.tag("Files", "Policy files, policy tests, imports and exports.");
    let mut operation = api.get(&path(""), "exportPolicy", "Export the policy as a file", export);
    operation.returns::<Map<String, Value>>(StatusCode::OK, "The policy file.", &[]);
    formats::produces(&mut operation, YAML, "");
    // The schema of YAML describes its parsed content.
    let schema = json!({ "type": "object", "additionalProperties": true });
    operation.response(StatusCode::OK, "", &[]).content.insert(YAML, vec![schema]);
    let summary = "Make the policy match a file";
    formats::consumes_document(&mut api.post(&path("/apply"), "applyPolicy", summary, apply))
        .body_limit(UPLOAD_BYTES_MAX);
    formats::consumes_document(&mut api.post(&path("/test"), "testPolicy", "Run tests", test))
        .description(
            "The status is 200 even if tests fail: check that `failed` is empty. Beside `tests`, \
             the body can have `assume`: a policy file, as an object or as text, which is treated \
             as if it had been applied.",
        )
        .problems(&[StatusCode::CONFLICT, StatusCode::UNPROCESSABLE_ENTITY])
        .body_limit(UPLOAD_BYTES_MAX);
}

#[derive(Deserialize, JsonSchema)]
struct ExportQuery {
    /// The default is `json`.
    format: Option<PolicyFormat>,
    /// Omits the users, so that applying the file leaves them as they are.
    #[serde(default)]
    without_people: bool,
    /// Exports only this object, as `KIND:NAME`, with what it depends on, for another organisation.
    /// The kinds are `access-group`, `permission-set`, `access-control`, `role` and `rule`.
    #[serde(default)]
    only: Vec<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum PolicyFormat {
    Json,
    Yaml,
}

#[derive(Deserialize, JsonSchema)]
struct ApplyQuery {
    /// Removes the objects that a section of the file omits.
    #[serde(default)]
    prune: bool,
    /// Removes endpoints even if a broader endpoint would then permit their calls, and copies a
    /// selection even if it then grants other access than at its source.
    #[serde(default)]
    force: bool,
    /// Accepts the export of another organisation. This one keeps its name and its owners.
    #[serde(default)]
    from_other_org: bool,
}

#[derive(Deserialize, JsonSchema)]
struct BatchQuery {
    /// Applies a change of several batches even if a subject has access between them that neither
    /// the present policy nor the file gives, or lacks access that both give.
    #[serde(default)]
    allow_interim_access: bool,
}

impl From<ApplyQuery> for ApplyOptions {
    fn from(ApplyQuery { prune, force, from_other_org }: ApplyQuery) -> Self {
        Self { prune, force, from_other_org }
    }
}

async fn export(
    call: Call,
    Org(org): Org,
    Query(query): Query<ExportQuery>,
    Consistency(at): Consistency,
) -> Result<Response, Problem> {
    let (format, media_type) = match query.format {
        Some(PolicyFormat::Json) | None => (ExportFormat::Json, JSON),
        Some(PolicyFormat::Yaml) => (ExportFormat::Yaml, YAML),
    };
    let file = if query.only.is_empty() {
        call.service().export_policy(call.caller(), org, at, format, query.without_people).await?
    } else {
        let as_json = matches!(format, ExportFormat::Json);
        let request = SelectionRequest::new(Some(org), query.only, as_json, at);
        let reply = call.service().read(call.caller(), request).await?;
        Exported { content: reply.text.into_bytes(), revision: reply.revision, is_partial: false }
    };
    Ok(formats::download(&call, media_type, file))
}

async fn apply(
    call: Call,
    Org(org): Org,
    Query(query): Query<ApplyQuery>,
    Query(batches): Query<BatchQuery>,
    Query(confirmation): Query<Confirmation>,
    write: Write,
) -> Result<FileWritten, Problem> {
    let file = call.body().clone();
    if file.is_empty() {
        return Err(Problem::bad_request("the request body is empty: send a policy file"));
    }

    let service = call.service();
    let caller = call.caller();
    let is_planned = AtomicBool::new(false);
    let plan =
        service.plan_policy(caller, org.clone(), At::Linearizable, file.clone(), query.into());
    let plan = async {
        let planned = plan.await?;
        if planned.has_interim_access && !batches.allow_interim_access {
            return Err(FileError::Policy(PolicyFileError::InterimAccess));
        }
        is_planned.store(true, Ordering::Relaxed);
        Ok(planned)
    };
    let problem = match write.submit_prunable(&org, confirmation, plan).await {
        Ok(written) => return Ok(written),
        Err(problem) => problem,
    };

    // Unlike an error in the file, a rejection of its changes has no line yet.
    let is_rejection =
        matches!(problem.status(), StatusCode::CONFLICT | StatusCode::UNPROCESSABLE_ENTITY);
    if !is_rejection || !is_planned.load(Ordering::Relaxed) {
        return Err(problem);
    }

    let code = problem.code().to_owned();
    let message = problem.detail().to_owned();
    Err(match service.locate_rejection(caller, org, file, code, message).await {
        Ok(Some(place)) => problem.located(&place),
        Ok(None) | Err(_) => problem,
    })
}

async fn test(
    call: Call,
    Org(org): Org,
    Query(query): Query<ApplyQuery>,
    Consistency(at): Consistency,
) -> Result<Json<TestReport>, Problem> {
    let file = call.body().clone();
    match call.service().run_policy_tests(call.caller(), org, at, file, query.into()).await? {
        Outcome::Finished(report) => Ok(Json(report)),
        Outcome::Rejected(rejection) => Err(Problem::from(rejection).at("assume")),
    }
}
