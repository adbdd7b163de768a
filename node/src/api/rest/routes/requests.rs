//! The outcome of an earlier change.

use bailiwick_policy::ids::RequestId;
use bailiwick_rpc::api::{OutcomeReply, SubmitReply};
use bailiwick_rpc::call::OutcomeRequest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::problem::ProblemDetails;
use crate::api::rest::{Api, Call, ChangeResult, Json, Path, Problem, Valid};

pub fn register(api: &mut Api) {
    api.tag("Requests", "The outcomes of changes.");
    api.get("/v1/orgs/{org}/requests/{id}", "getRequestOutcome", "Get a change's outcome", get)
        .description("Only the credential that sent the change can query it, for 24 hours.");
}

#[derive(Deserialize, JsonSchema)]
struct RequestPath {
    /// The ID from `outcome_url` or `X-Bailiwick-Request-Id`.
    id: Valid<RequestId>,
}

/// What became of a change.
#[derive(Serialize, JsonSchema)]
struct RequestOutcome {
    id: Valid<RequestId>,
    /// `committed`, `rejected`, `not_applied` (so far: it may still be on its way) or `expired`.
    outcome: &'static str,
    /// Present if the change was committed.
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<ChangeResult>,
    /// Present if the change was rejected.
    #[serde(skip_serializing_if = "Option::is_none")]
    rejection: Option<ProblemDetails>,
}

async fn get(call: Call, Path(path): Path<RequestPath>) -> Result<Json<RequestOutcome>, Problem> {
    let (outcome, result, rejection) = match call
        .service()
        .read(call.caller(), OutcomeRequest::new(path.id.0))
        .await?
    {
        OutcomeReply::Known(SubmitReply::Committed { receipt, revision, changed, warnings }) => {
            let result =
                ChangeResult { revision: revision.0, receipt: receipt.0, changed, warnings };
            ("committed", Some(result), None)
        }
        OutcomeReply::Known(SubmitReply::Rejected(rejection)) => {
            ("rejected", None, Some(Problem::from(rejection).into_details()))
        }
        OutcomeReply::Known(SubmitReply::Unknown { .. }) | OutcomeReply::NotApplied => {
            ("not_applied", None, None)
        }
        OutcomeReply::Expired => ("expired", None, None),
    };
    Ok(Json(RequestOutcome { id: path.id, outcome, result, rejection }))
}
