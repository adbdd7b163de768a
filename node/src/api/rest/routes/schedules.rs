//! Changes that run at a later time.

use bailiwick_admin::results::change::{ChangeRecord, ImpactReport, LossUsageReport, RiskReport};
use bailiwick_admin::results::schedules::{BasisRecord, ScheduleRecord};
use bailiwick_policy::object::RecordId;
use bailiwick_policy::schedule::{ScheduleCommand, ScheduleId, ScheduleStatus};
use bailiwick_rpc::api::{ApiError, At, PreviewReply, SchedulesReply, SchedulesRequest};
use bailiwick_rpc::call::{DeferredPreviewRequest, ScheduleObjectsRequest};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::problem::ProblemDetails;
use crate::api::rest::{
    Api, Call, ChangeResult, Consistency, Org, Page, Paging, Path, Problem, Query, Reply, Write,
    Written,
};

pub fn register(api: &mut Api) {
    let path = |rest: &str| format!("/v1/orgs/{{org}}/schedules{rest}");
    api.tag("Schedules", "Changes that run at a later time. `schedule_at` makes one.");
    api.get(&path(""), "listSchedules", "List scheduled changes in the order of their IDs", list);
    api.get(&path("/{id}"), "getSchedule", "Get a schedule and what it would do now", get);
    api.post(&path("/{id}/cancel"), "cancelSchedule", "Cancel a schedule", cancel)
        .description("Cancelling a failed schedule clears its alarm.");
}

#[derive(Deserialize, JsonSchema)]
struct SchedulePath {
    /// The schedule's ID.
    #[schemars(regex(pattern = "^[0-9]{1,19}$"))]
    id: String,
}

#[derive(Deserialize, JsonSchema)]
struct ScheduleFilter {
    /// Keeps the schedules with this status.
    status: Option<Status>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
enum Status {
    Pending,
    Done,
    Failed,
    Cancelled,
}

/// A schedule, and what its run will do or has warned of.
#[derive(Serialize, JsonSchema)]
struct ScheduleDetails {
    #[serde(flatten)]
    schedule: ScheduleRecord,
    /// Null unless the schedule is pending.
    preview: Option<SchedulePreview>,
    /// What the preview was planned for. Null unless the schedule is pending.
    planned: Option<BasisRecord>,
    /// What the run warned of. Empty unless the schedule is done.
    warnings: Vec<String>,
}

/// What a scheduled change will do if nothing else changes.
#[derive(Serialize, JsonSchema)]
struct SchedulePreview {
    /// Why the change would be rejected, or null. The fields below are then empty.
    rejection: Option<ProblemDetails>,
    /// The first 200 changed objects.
    changes: Vec<ChangeRecord>,
    changes_total: u64,
    impact: ImpactReport,
    risk: Option<RiskReport>,
    /// Whether the losses are in use. Null if nobody loses access.
    usage: Option<LossUsageReport>,
    warnings: Vec<String>,
}

impl SchedulePath {
    fn id(&self) -> Result<ScheduleId, Problem> {
        self.id.parse::<ScheduleId>().map_err(|cause| Problem::invalid("id", cause))
    }
}

impl From<Status> for ScheduleStatus {
    fn from(status: Status) -> Self {
        match status {
            Status::Pending => Self::Pending,
            Status::Done => Self::Done,
            Status::Failed => Self::Failed,
            Status::Cancelled => Self::Cancelled,
        }
    }
}

impl From<PreviewReply> for SchedulePreview {
    fn from(reply: PreviewReply) -> Self {
        Self {
            rejection: reply.rejected.map(|(_, it)| Problem::from(it).into_details()),
            changes: reply.changes.iter().map(Into::into).collect(),
            changes_total: reply.changes_total,
            impact: (&reply.impact).into(),
            risk: reply.risk.as_ref().map(Into::into),
            usage: reply.usage.as_deref().map(Into::into),
            warnings: reply.warnings,
        }
    }
}

async fn list(
    call: Call,
    Org(org): Org,
    Query(filter): Query<ScheduleFilter>,
    paging: Paging,
    Consistency(at): Consistency,
) -> Result<Reply<Page<ScheduleRecord>>, Problem> {
    let after = paging.after.as_deref().map(str::parse::<ScheduleId>).transpose();
    let after = after.map_err(|_| {
        Problem::invalid("cursor", "expected the `next_cursor` of the previous page")
    })?;
    let request = SchedulesRequest { org: Some(org), id: None, at };
    let reply = call.service().read(call.caller(), ScheduleObjectsRequest::new(request)).await?;
    let SchedulesReply { schedules, revision, staleness_ms, .. } = reply.schedules;

    let status = filter.status.map(|status| ScheduleStatus::from(status).as_str());
    let mut items = ScheduleRecord::all(schedules, reply.objects);
    items.retain(|item| status.is_none_or(|status| status == item.fields.status));
    items.retain(|item| Some(ScheduleId(item.fields.id)) > after);
    items.sort_by_key(|item| item.fields.id);

    let has_more = items.len() > paging.limit;
    items.truncate(paging.limit);
    let last = items.last().filter(|_| has_more);
    let next_cursor = last.map(|item| Paging::cursor(&item.fields.id.to_string()));
    Ok(Reply::new(&call, revision, Some(staleness_ms), Page { items, next_cursor }))
}

async fn get(
    call: Call,
    Org(org): Org,
    Path(path): Path<SchedulePath>,
) -> Result<Reply<ScheduleDetails>, Problem> {
    let service = call.service();
    let caller = call.caller();
    let id = path.id()?;
    let request = SchedulesRequest { org: Some(org.clone()), id: Some(id), at: At::Linearizable };
    let reply = service.read(caller, ScheduleObjectsRequest::new(request)).await?;
    let SchedulesReply { schedules, revision, .. } = reply.schedules;
    let status = schedules.first().map(|schedule| schedule.status);
    let Some(schedule) = ScheduleRecord::all(schedules, reply.objects).pop() else {
        return Err(Problem::not_found(format!("schedule:{id}")));
    };

    let mut details =
        ScheduleDetails { schedule, preview: None, planned: None, warnings: Vec::new() };
    let request = DeferredPreviewRequest::new(
        RecordId::Schedule(id).object_id(&org),
        At::AtExactly(revision),
    );
    match status {
        Some(ScheduleStatus::Pending) => {
            let reply = service.read(caller, request).await?;
            details.planned = reply.basis.map(Into::into);
            details.preview = Some(reply.preview.into());
        }
        Some(ScheduleStatus::Done) => {
            match service.read(caller, request).await.map_err(ApiError::from) {
                Ok(run) => details.warnings = run.preview.warnings,
                // The history of the run is pruned, or hidden from the caller.
                Err(error)
                    if [ApiError::NOT_FOUND, ApiError::COMPACTED]
                        .contains(&error.code.as_str()) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Some(ScheduleStatus::Failed | ScheduleStatus::Cancelled) | None => {}
    }
    Ok(Reply::new(&call, revision, None, details))
}

async fn cancel(
    _: Call,
    Org(org): Org,
    Path(path): Path<SchedulePath>,
    write: Write,
) -> Result<Written<ChangeResult>, Problem> {
    let command = ScheduleCommand::Cancel { id: path.id()? }.into_command(&org);
    Ok(write.submit(command).await?.result())
}
