//! The report of which endpoints stores and applications have called.

use bailiwick_admin::results::calls::CallsReport;
use bailiwick_policy::ids::{ApplicationId, StoreCode, Tick};
use bailiwick_policy::report::calls::CallerSelection;
use bailiwick_rpc::api::CallsRequest;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::api::rest::types::Where;
use crate::api::rest::{Api, Call, Consistency, Org, Problem, Query, Reply, Time};

pub fn register(api: &mut Api) {
    let summary = "List the endpoints that stores and applications have called";
    api.get("/v1/orgs/{org}/reports/calls", "listCalls", summary, calls)
        .description("Without a selection, the report covers all callers that the viewer sees.");
}

/// The callers and the period of recorded calls.
#[derive(Deserialize, JsonSchema)]
pub struct RecordedCallsQuery {
    /// Selects this store.
    #[schemars(with = "Option<String>")]
    store: Option<StoreCode>,
    /// Selects this application.
    #[schemars(with = "Option<String>")]
    application: Option<ApplicationId>,
    /// Selects the stores that match this selector.
    r#where: Option<Where>,
    /// Selects the stores and applications that have this access group, by its ID or name. With
    /// `where`, it selects only the stores that match both.
    group: Option<String>,
    /// The start of the period. The default is 30 days ago.
    since: Option<Time>,
}

impl RecordedCallsQuery {
    /// The selection, and the start of the period.
    pub fn into_parts(self) -> (CallerSelection, Option<Tick>) {
        let selection = CallerSelection {
            stores: Vec::from_iter(self.store),
            applications: Vec::from_iter(self.application),
            selector: self.r#where.map(|Where(selector)| selector.to_string()),
            group: self.group,
        };
        (selection, self.since.map(|Time(since)| since))
    }
}

async fn calls(
    call: Call,
    Org(org): Org,
    Query(query): Query<RecordedCallsQuery>,
    Consistency(at): Consistency,
) -> Result<Reply<CallsReport>, Problem> {
    let (callers, since) = query.into_parts();
    let request = CallsRequest::new(Some(org), callers, since, at);
    let reply = call.service().read(call.caller(), request).await?;
    Ok(Reply::new(&call, reply.revision, None, reply.into()))
}
