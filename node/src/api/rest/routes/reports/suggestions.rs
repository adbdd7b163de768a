//! The smallest access group that permits recorded calls, or the calls of a log.

use axum::http::StatusCode;
use bailiwick_admin::results::suggest::{GroupFromUsage, SuggestedGroup};
use bailiwick_admin::suggest::LogFilter;
use bailiwick_rpc::api::{SuggestRequest, UsageSuggestRequest};
use schemars::JsonSchema;
use serde::Deserialize;

use super::calls::RecordedCallsQuery;
use crate::api::rest::routes::formats::{self, CsvLayout};
use crate::api::rest::{Api, Call, Consistency, Org, Problem, Query, Reply, Time};
use crate::service::UPLOAD_BYTES_MAX;

pub fn register(api: &mut Api) {
    let path = "/v1/orgs/{org}/reports/suggested-access-group";

    let summary = "Derive the smallest access group that permits the recorded calls";
    api.get(path, "suggestAccessGroupFromUsage", summary, from_usage).description(
        "Without a selection, all callers that the viewer sees count. The status is 404 if none of \
         the selected callers has a recorded call.",
    );

    let summary = "Derive the smallest access group that permits the calls of a log";
    formats::consumes_table(&mut api.post(path, "suggestAccessGroup", summary, from_log))
        .consumes("application/x-ndjson")
        .description(
            "The log is a decision log, or a table with the columns `method`, `path` and, \
             optionally, `count`.",
        )
        .body_limit(UPLOAD_BYTES_MAX)
        .problems(&[StatusCode::UNPROCESSABLE_ENTITY]);
}

#[derive(Deserialize, JsonSchema)]
struct NarrowQuery {
    /// Grants only the endpoints that were called, instead of whole cells.
    #[serde(default)]
    narrow: bool,
}

#[derive(Deserialize, JsonSchema)]
struct DecisionLogQuery {
    /// Skips the earlier lines of a decision log.
    since: Option<Time>,
    /// Also grants the calls that a decision log records as denied.
    #[serde(default)]
    include_denied: bool,
}

async fn from_usage(
    call: Call,
    Org(org): Org,
    Query(query): Query<RecordedCallsQuery>,
    Query(NarrowQuery { narrow }): Query<NarrowQuery>,
    Consistency(at): Consistency,
) -> Result<Reply<GroupFromUsage>, Problem> {
    let (callers, since) = query.into_parts();
    let request = UsageSuggestRequest { org: Some(org), callers, since, narrow, at };

    let reply = call.service().read(call.caller(), request).await?;
    Ok(Reply::new(&call, reply.revision, None, GroupFromUsage::from(&reply)))
}

async fn from_log(
    call: Call,
    Org(org): Org,
    Query(NarrowQuery { narrow }): Query<NarrowQuery>,
    Query(DecisionLogQuery { since, include_denied }): Query<DecisionLogQuery>,
    Query(layout): Query<CsvLayout>,
) -> Result<Reply<SuggestedGroup>, Problem> {
    let service = call.service();
    let caller = call.caller();
    let since = since.map(|Time(since)| since);
    let filter = LogFilter { org: org.clone(), since, includes_denied: include_denied };

    let mut log =
        service.read_call_log(caller, filter, call.body().clone(), layout.parse()?).await?;
    let calls = std::mem::take(&mut log.calls);

    let reply = service.read(caller, SuggestRequest { org: Some(org), calls, narrow }).await?;
    Ok(Reply::new(&call, reply.revision, None, SuggestedGroup::new(reply, log)))
}
