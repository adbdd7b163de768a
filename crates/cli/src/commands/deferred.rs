//! Reads what a proposal or a schedule will do, or has warned of.

use bailiwick_policy::codec::IdKind;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::report::list::Item;
use bailiwick_policy::schedule::ScheduleStatus;
use bailiwick_policy::stored::{Delta, RecordId};
use bailiwick_rpc::api::{
    ApiError, At, AuditEntry, PreviewReply, PreviewRequest, SchedulesRequest, encode_command,
};
use bailiwick_rpc::call::{DeferredPreviewReply, DeferredPreviewRequest, GetRequest};

use crate::api::{Api, CallError};
use crate::context::names::is_unseen;

/// Shown in place of a request's effect, to a reader who may not learn it.
pub const WITHHELD: &str = "the effect of a request is shown to those who can approve it";

/// The rejections that are about who submits a change, and not about the change.
const ABOUT_THE_CALLER: [&str; 3] =
    ["self_approval", "service_account_forbidden", "approval_required"];

pub async fn preview(
    api: &dyn Api,
    request: DeferredPreviewRequest,
) -> Result<DeferredPreviewReply, CallError> {
    match api.call_if_supported(request.clone()).await? {
        Some(reply) => Ok(reply),
        None => preview_as_caller(api, request).await,
    }
}

/// The run of a schedule or the approval of a proposal, if the node can still plan it again.
pub async fn recall(
    api: &dyn Api,
    id: ObjectId,
    at: At,
) -> Result<Option<DeferredPreviewReply>, CallError> {
    match api.call(DeferredPreviewRequest::new(id, at)).await {
        Ok(reply) => Ok(reply.ran_at.is_some().then_some(reply)),
        Err(error) if is_unseen(&error) => Ok(None),
        Err(error) if error.is_unsupported() || error.code() == ApiError::COMPACTED => Ok(None),
        Err(error) => Err(error),
    }
}

/// What an audit log entry warned of, if it ran a schedule or approved a proposal.
pub(crate) async fn warnings_of_entry(
    api: &dyn Api,
    entry: &AuditEntry,
) -> Result<Vec<String>, CallError> {
    let proposal = entry
        .org
        .clone()
        .zip(entry.proposed.as_ref())
        .map(|(org, it)| ObjectId::Proposal(org, it.id));
    let Some(id) = proposal.or_else(|| entry.changes.iter().find_map(completed_schedule)) else {
        return Ok(Vec::new());
    };

    let run = recall(api, id, At::AtExactly(entry.revision)).await?;
    Ok(run.map(|run| run.preview.warnings).unwrap_or_default())
}

fn completed_schedule(delta: &Delta) -> Option<ObjectId> {
    let schedule = delta.after.as_ref()?.record()?.as_schedule()?;
    delta.id().filter(|_| schedule.status == ScheduleStatus::Done)
}

/// Nodes up to release 0.1.3 can preview only what the caller would do, so the reply has no basis.
async fn preview_as_caller(
    api: &dyn Api,
    request: DeferredPreviewRequest,
) -> Result<DeferredPreviewReply, CallError> {
    let DeferredPreviewRequest { id, at, .. } = request;
    let not_found = || CallError::new(ApiError::NOT_FOUND, format!("`{id}` not found"));
    let org = id.org().cloned().ok_or_else(not_found)?;

    let (direct, change) = match id.classify() {
        IdKind::Record(RecordId::Schedule(id)) => {
            let request = SchedulesRequest { org: Some(org.clone()), id: Some(id), at };
            let change = api.call(request).await?.command.ok_or_else(not_found)?;
            (Command::clone(&change), change)
        }
        _proposal => {
            let Item::Proposal { proposal } = api.call(GetRequest::new(id.clone(), at)).await?.item
            else {
                return Err(not_found());
            };
            let approval = Command::Approve { org: org.clone(), proposal: proposal.id };
            (approval, Box::new(Command::clone(&proposal.command)))
        }
    };

    // Proposing the change again shows the same effect.
    let mut reply = preview_command(api, &direct).await?;
    if reply.rejected.as_ref().is_some_and(|(_, it)| ABOUT_THE_CALLER.contains(&it.code.as_str())) {
        reply = preview_command(api, &Command::Propose { org, command: change, lasts_ms: None })
            .await?;
    }
    Ok(DeferredPreviewReply::new(reply, None, None, None))
}

async fn preview_command(api: &dyn Api, command: &Command) -> Result<PreviewReply, CallError> {
    let commands = vec![encode_command(command).map_err(CallError::Api)?];
    api.call(PreviewRequest { commands, without_impact: false, at_least: None }).await
}

/// Whether a reply has no effect because the reader may not learn it.
pub fn is_withheld(reply: &DeferredPreviewReply) -> bool {
    reply.basis.is_none() && reply.preview.digest.is_empty() && reply.ran_at.is_none()
}

/// Why the caller cannot approve a valid proposal of somebody else.
pub fn obstacle(reply: &DeferredPreviewReply) -> Option<String> {
    let refusal = reply.refusal.as_ref().filter(|_| reply.preview.rejected.is_none())?;
    (refusal.code != "self_approval").then(|| format!("you cannot approve it: {}", refusal.message))
}
