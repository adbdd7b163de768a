//! Previews and submits a change that consists of several commands, on behalf of its caller.

use std::time::{Duration, Instant};

use bailiwick_admin::backend::{CallError, SubmitOutcome, Writer};
use bailiwick_admin::submit::{self, Precondition, Submission, SubmitError, Submitted};
use bailiwick_pdp::Error;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, RequestId, Revision};
use bailiwick_rpc::api::{
    OutcomeReply, PreviewReply, PreviewRequest, Receipt, RejectionBody, SubmitRequest,
    encode_command,
};
use bailiwick_rpc::call::{DiffRequest, OutcomeRequest};
use bailiwick_rpc::identity::CallerIdentity;
use parking_lot::Mutex;
use tokio_util::task::AbortOnDropHandle;

use super::{Planned, to_call_error};
use crate::service::Service;

/// How long one batch is retried while the caller's write rate is exceeded or the leader changes.
const BATCH_WAIT: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// A change of several commands. Each command is atomic, but the change is not.
pub struct Batches {
    pub commands: Vec<Command>,
    /// The revision from which the commands were derived.
    pub revision: Revision,
    /// The digest of a preview that the change must match.
    pub expect: Option<String>,
    pub reason: Option<String>,
}

impl Service {
    /// Previews commands in order, at `revision` or later.
    pub async fn preview_batches(
        &self,
        caller: &CallerIdentity,
        commands: Vec<Command>,
        revision: Revision,
    ) -> Result<PreviewReply, Error> {
        let writer = self.writer(caller, revision);
        let preview = async move { writer.try_preview(&commands, true).await };
        AbortOnDropHandle::new(self.0.pdp.admission().pool().runtime().spawn(preview)).await?
    }

    /// Validates the batches of an import that is too large for one preview.
    pub async fn validate_import(
        &self,
        caller: &CallerIdentity,
        planned: &Planned,
    ) -> Result<Result<Option<RejectionBody>, CallError>, Error> {
        let writer = self.writer(caller, planned.revision);
        let previews = planned.previews.clone();
        let commands = planned.commands.clone();

        let validation = async move { previews.validate(&writer, &commands).await };
        Ok(AbortOnDropHandle::new(self.0.pdp.admission().pool().runtime().spawn(validation))
            .await?)
    }

    /// Submits commands in order, and stops at the first that is not committed. Their audit log
    /// entries share a job ID. The change continues if the caller disconnects, and keeps `guard`
    /// until it ends.
    pub async fn submit_batches(
        &self,
        caller: &CallerIdentity,
        batches: Batches,
        guard: impl Send + 'static,
    ) -> Result<Result<Submitted, SubmitError>, Error> {
        let writer = self.writer(caller, batches.revision);
        let run = async move {
            let _guard = guard;
            let expect = batches.expect.as_deref();
            let submission = Submission {
                commands: &batches.commands,
                base_id: writer.job,
                fingerprint: None,
                reason: batches.reason.as_deref(),
                precondition: expect.map_or(Precondition::None, Precondition::Digest),
                reads: &[],
            };
            submit::submit(&writer, submission).await
        };
        Ok(self.0.pdp.admission().pool().runtime().spawn(run).await?)
    }

    fn writer(&self, caller: &CallerIdentity, revision: Revision) -> ServiceWriter {
        ServiceWriter {
            service: self.clone(),
            caller: caller.clone(),
            job: RequestId(rand::random()).remade_at(self.0.pdp.reader().now()),
            latest: Mutex::new(self.receipt(revision)),
        }
    }
}

struct ServiceWriter {
    service: Service,
    caller: CallerIdentity,
    job: RequestId,
    /// The receipt of the last batch, which a follower may not have applied yet.
    latest: Mutex<Receipt>,
}

impl ServiceWriter {
    async fn try_preview(
        &self,
        commands: &[Command],
        with_impact: bool,
    ) -> Result<PreviewReply, Error> {
        let request = PreviewRequest {
            commands: commands.iter().map(encode_command).collect::<Result<_, _>>()?,
            without_impact: !with_impact,
            at_least: Some(self.latest.lock().clone()),
        };
        self.service.preview_in_time(&self.caller, request).await
    }
}

impl Writer for ServiceWriter {
    async fn submit(&self, request: SubmitRequest) -> SubmitOutcome {
        let request = SubmitRequest { job: Some(self.job), ..request };
        let give_up = Instant::now() + BATCH_WAIT;
        // A later error says nothing about an earlier attempt whose outcome is unknown.
        let mut unknown = None;
        loop {
            let deadline = Instant::now() + BATCH_WAIT;
            let reply = self.service.submit(&self.caller, request.clone(), deadline).await;
            let may_retry = Instant::now() < give_up;
            match reply.map(SubmitOutcome::from).map_err(to_call_error) {
                Ok(SubmitOutcome::Unknown(message)) if may_retry => unknown = Some(message),
                Err(error) if error.is_temporary() && may_retry => {}
                Err(error) => {
                    return unknown.map_or(SubmitOutcome::Failed(error), SubmitOutcome::Unknown);
                }
                Ok(outcome) => {
                    if let SubmitOutcome::Committed { receipt, .. } = &outcome {
                        self.latest.lock().clone_from(receipt);
                    }
                    return outcome;
                }
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    async fn outcome(&self, id: RequestId) -> Result<OutcomeReply, CallError> {
        self.service.read(&self.caller, OutcomeRequest::new(id)).await.map_err(to_call_error)
    }

    async fn preview(
        &self,
        commands: &[Command],
        with_impact: bool,
    ) -> Result<PreviewReply, CallError> {
        self.try_preview(commands, with_impact).await.map_err(to_call_error)
    }

    async fn has_changed(
        &self,
        org: &OrgCode,
        from: Revision,
        to: Revision,
    ) -> Result<bool, CallError> {
        let diff =
            self.service.read(&self.caller, DiffRequest::new(Some(org.clone()), from, to)).await;
        let diff = diff.map_err(to_call_error)?;
        Ok(diff.changes_total > 0 || !diff.impact.is_none())
    }
}
