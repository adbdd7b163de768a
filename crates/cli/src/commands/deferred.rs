//! Reads what a proposal or a schedule will do, or has warned of.

use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::Delta;
use bailiwick_policy::schedule::ScheduleStatus;
use bailiwick_rpc::api::{ApiError, At, AuditEntry};
use bailiwick_rpc::call::{DeferredPreviewReply, DeferredPreviewRequest};

use crate::api::{Api, CallError};
use crate::context::names::is_unseen;

/// Shown in place of a request's effect, to a reader who may not learn it.
pub const WITHHELD: &str = "the effect of a request is shown to those who can approve it";

/// The run of a schedule or the approval of a proposal, if the node can still plan it again.
pub async fn recall(
    api: &dyn Api,
    id: ObjectId,
    at: At,
) -> Result<Option<DeferredPreviewReply>, CallError> {
    match api.call(DeferredPreviewRequest::new(id, at)).await {
        Ok(reply) => Ok(reply.ran_at.is_some().then_some(reply)),
        Err(error) if is_unseen(&error) => Ok(None),
        Err(error) if error.code() == ApiError::COMPACTED => Ok(None),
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

/// Whether a reply has no effect because the reader may not learn it.
pub fn is_withheld(reply: &DeferredPreviewReply) -> bool {
    reply.basis.is_none() && reply.preview.digest.is_empty() && reply.ran_at.is_none()
}

/// Why the caller cannot approve a valid proposal of somebody else.
pub fn obstacle(reply: &DeferredPreviewReply) -> Option<String> {
    let refusal = reply.refusal.as_ref().filter(|_| reply.preview.rejected.is_none())?;
    (refusal.code != "self_approval").then(|| format!("you cannot approve it: {}", refusal.message))
}
