//! Previews, proposes or applies the change that a file describes. A large change has several
//! batches, and only each batch is atomic.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use bailiwick_admin::backend::SubmitOutcome;
use bailiwick_admin::import::{Deferral, Notes};
use bailiwick_admin::results::change::{ChangeRecord, ImpactReport, LossUsageReport, RiskReport};
use bailiwick_admin::reviews::Batched;
use bailiwick_admin::submit::Submitted;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{OrgCode, RequestId, Revision};
use bailiwick_policy::impact::among;
use bailiwick_policy::limits::EXAMPLES_MAX;
use bailiwick_policy::schedule::ScheduleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Write;
use crate::api::rest::output::stamp;
use crate::api::rest::problem::code;
use crate::api::rest::table::Output;
use crate::api::rest::{Describe, Problem};
use crate::service::{Batches, FileError, Planned, Resolution, Submission};

const HEADERS: [&str; 2] = ["X-Bailiwick-Revision", "X-Bailiwick-Receipt"];

#[derive(Deserialize, JsonSchema)]
pub struct Confirmation {
    /// Confirms the removals of `prune`, which otherwise need `expect`.
    #[serde(default)]
    confirm: bool,
}

/// What a file would change. Nothing has changed.
#[derive(Serialize, JsonSchema)]
struct FilePreview {
    /// Always true.
    dry_run: bool,
    /// The revision on which the change was planned.
    revision: u64,
    /// The number of atomic parts of the change.
    batches: usize,
    /// The first 200 changed objects.
    changes: Vec<ChangeRecord>,
    /// Null, like `impact`, `risk` and `digest`, if the file is valid but too large to preview.
    changes_total: Option<u64>,
    impact: Option<ImpactReport>,
    risk: Option<RiskReport>,
    /// Whether the losses are in use. Null if nobody loses access.
    usage: Option<LossUsageReport>,
    /// Send this as `expect` to apply exactly this change with exactly this impact.
    digest: Option<String>,
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    notes: Option<Notes>,
}

/// A file whose batches were all applied, proposed or scheduled.
#[derive(Serialize, JsonSchema)]
struct FileResult {
    /// The revision of the last batch.
    revision: u64,
    /// That revision, for the consistency level `at_least`.
    receipt: String,
    /// False if everything already was as the file describes.
    changed: bool,
    /// The number of atomic parts of the change.
    batches: usize,
    /// With `propose=true`, the IDs of the proposals, which must be approved in this order.
    proposals: Vec<String>,
    /// With `schedule_at`, the IDs of the schedules, which run in this order.
    schedules: Vec<u64>,
    warnings: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    notes: Option<Notes>,
}

/// The response to a file.
pub struct FileWritten(Response);

impl Output for FileWritten {
    fn describe(operation: &mut Describe<'_>) {
        let ok = StatusCode::OK;
        let accepted = StatusCode::ACCEPTED;
        operation.returns::<FilePreview>(ok, "With `dry_run=true`, the preview.", &HEADERS);
        operation.returns::<FileResult>(ok, "Otherwise the result of the change.", &[]);
        operation.returns::<FileResult>(
            accepted,
            "The change was proposed or scheduled.",
            &HEADERS,
        );
    }

    fn respond(self) -> Response {
        self.0
    }
}

/// The batches of a change that has ended without an error.
struct Finished {
    revision: Revision,
    changed: bool,
    batches: usize,
    proposals: Vec<RequestId>,
    schedules: Vec<ScheduleId>,
    warnings: Vec<String>,
}

impl Write {
    pub fn deferral(&self) -> Option<Deferral> {
        let proposal = self.options.propose.then_some(Deferral::Proposal);
        self.due.as_ref().map(|_| Deferral::Schedule).or(proposal)
    }

    /// Handles the commands that `plan` derives from a file.
    pub async fn submit_file(
        &self,
        org: &OrgCode,
        plan: impl Future<Output = Result<Planned, FileError>>,
    ) -> Result<FileWritten, Problem> {
        self.submit_planned(org, async { plan.await.map_err(Problem::from) }).await
    }

    /// Handles the commands that `plan` derives from the state at a revision.
    pub async fn submit_batched(
        &self,
        org: &OrgCode,
        plan: impl Future<Output = Result<(Batched, Revision), Problem>>,
    ) -> Result<FileWritten, Problem> {
        let plan = async {
            let (Batched { commands, warnings }, revision) = plan.await?;
            Ok(Planned { warnings, ..Planned::new(commands, revision) })
        };
        self.submit_planned(org, plan).await
    }

    /// Like [`Self::submit_file`], for a file that can be pruned. A file that has lost some lines
    /// must remove nothing, unless somebody has confirmed or will approve that.
    pub async fn submit_prunable(
        &self,
        org: &OrgCode,
        Confirmation { confirm }: Confirmation,
        plan: impl Future<Output = Result<Planned, FileError>>,
    ) -> Result<FileWritten, Problem> {
        let options = &self.options;
        let is_confirmed = confirm || options.expect.is_some() || options.propose;

        let plan = async {
            let planned = plan.await?;
            if is_confirmed || options.dry_run || planned.pruned.is_empty() {
                return Ok(planned);
            }
            Err(confirmation_required(planned.pruned))
        };
        self.submit_planned(org, plan).await
    }

    async fn submit_planned(
        &self,
        org: &OrgCode,
        plan: impl Future<Output = Result<Planned, Problem>>,
    ) -> Result<FileWritten, Problem> {
        let service = self.call.service();
        let caller = self.call.caller();
        // After the first request, the same file amounts to other commands or to none.
        if let Some(idempotency) = self.idempotency
            && let Some(resolution) = service.replay(caller, idempotency).await?
        {
            return Ok(self.finished(self.resolved_batch(org, resolution)?, None));
        }
        let mut planned = plan.await?;
        for command in planned.commands.split_off(planned.previews.suspensions) {
            planned.commands.push(self.deferred(command, Some(org.clone()))?);
        }
        if !planned.can_be_previewed
            && let Some(rejection) = service.validate_import(caller, &planned).await??
        {
            return Err(rejection.into());
        }

        if self.options.dry_run {
            return self.preview_file(planned).await;
        }
        let mut finished = self.submit_commands(org, planned.commands, planned.revision).await?;
        finished.warnings.extend(planned.warnings);
        Ok(self.finished(finished, planned.notes))
    }

    async fn preview_file(&self, planned: Planned) -> Result<FileWritten, Problem> {
        let Planned { commands, revision, can_be_previewed, notes, warnings, .. } = planned;
        let mut body = FilePreview {
            dry_run: true,
            revision: revision.0,
            batches: commands.len(),
            changes: Vec::new(),
            changes_total: None,
            impact: None,
            risk: None,
            usage: None,
            digest: None,
            warnings: Vec::new(),
            notes,
        };

        if can_be_previewed {
            let service = self.call.service();
            let caller = self.call.caller();
            let reply = service.preview_batches(caller, commands, revision).await?;
            if let Some((_, rejection)) = reply.rejected {
                return Err(rejection.into());
            }
            body = FilePreview {
                revision: reply.revision.0,
                changes: reply.changes.iter().map(Into::into).collect(),
                changes_total: Some(reply.changes_total),
                impact: Some((&reply.impact).into()),
                risk: reply.risk.as_ref().map(Into::into),
                usage: reply.usage.as_deref().map(Into::into),
                digest: Some(reply.digest),
                warnings: reply.warnings,
                ..body
            };
        }

        body.warnings.extend(warnings);
        Ok(self.file_response(StatusCode::OK, Revision(body.revision), body))
    }

    async fn submit_commands(
        &self,
        org: &OrgCode,
        mut commands: Vec<Command>,
        revision: Revision,
    ) -> Result<Finished, Problem> {
        let service = self.call.service();
        let caller = self.call.caller();
        let expect = self.options.expect.clone();
        let reason = self.options.reason.as_ref().map(|reason| reason.0.to_string());
        let idempotency = self.idempotency;
        if commands.len() <= 1 {
            let Some(command) = commands.pop() else {
                let proposals = Vec::new();
                let schedules = Vec::new();
                let warnings = Vec::new();
                return Ok(Finished {
                    revision,
                    changed: false,
                    batches: 0,
                    proposals,
                    schedules,
                    warnings,
                });
            };

            // A sync's suspensions are never proposed.
            let is_proposal = matches!(command, Command::Propose { .. });
            let submission = Submission { command, reads: Vec::new(), expect, reason, idempotency };
            let mut finished =
                self.resolved_batch(org, service.change(caller, submission).await?)?;
            finished.proposals.retain(|_| is_proposal);
            return Ok(finished);
        }
        if idempotency.is_some() {
            let cause = format!(
                "a key covers one atomic change, but this change needs {}: omit the header, since \
                 applying it twice has the effect of applying it once",
                commands.len()
            );
            return Err(Problem::invalid("Idempotency-Key", cause));
        }
        let batches = Batches { commands, revision, expect, reason };
        match service.submit_batches(caller, batches, self.call.clone()).await? {
            Ok(submitted) => resolved_batches(org, submitted),
            Err(error) => {
                Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, error.code(), error.to_string()))
            }
        }
    }

    fn resolved_batch(&self, org: &OrgCode, resolution: Resolution) -> Result<Finished, Problem> {
        match resolution {
            Resolution::Applied(applied) => {
                let is_proposal = self.options.propose && applied.changed;
                let is_schedule = self.due.is_some() && !self.options.propose;
                let schedule = is_schedule.then_some(ScheduleId(applied.revision.0));
                Ok(Finished {
                    revision: applied.revision,
                    changed: applied.changed,
                    batches: 1,
                    proposals: Vec::from_iter(is_proposal.then_some(applied.request_id)),
                    schedules: Vec::from_iter(schedule),
                    warnings: applied.warnings,
                })
            }
            Resolution::Rejected(rejection) => Err(rejection.into()),
            Resolution::Unknown { request_id, message } => {
                Err(Problem::outcome_unknown(&message, outcome_url(org, request_id)))
            }
        }
    }

    fn finished(&self, finished: Finished, notes: Option<Notes>) -> FileWritten {
        let Finished { revision, changed, batches, proposals, schedules, mut warnings } = finished;
        warnings.extend(self.due_note());
        let is_deferred = !proposals.is_empty() || !schedules.is_empty();
        let status = if is_deferred { StatusCode::ACCEPTED } else { StatusCode::OK };
        let body = FileResult {
            revision: revision.0,
            receipt: self.call.service().receipt(revision).0,
            changed,
            batches,
            proposals: proposals.iter().map(ToString::to_string).collect(),
            schedules: schedules.iter().map(|id| id.0).collect(),
            warnings,
            notes,
        };
        self.file_response(status, revision, body)
    }

    fn file_response(
        &self,
        status: StatusCode,
        revision: Revision,
        body: impl Serialize,
    ) -> FileWritten {
        let mut response = (status, axum::Json(body)).into_response();
        stamp(&mut response, &self.call, revision, None);
        FileWritten(response)
    }
}

fn confirmation_required(mut pruned: Vec<String>) -> Problem {
    let count = pruned.len() as u64;
    let detail = format!(
        "`prune` would remove {}: check that the file is complete, and pass `confirm=true`, or the \
         digest of a dry run as `expect`",
        among(&pruned, count)
    );

    pruned.truncate(EXAMPLES_MAX);
    Problem::new(StatusCode::CONFLICT, code::CONFIRMATION_REQUIRED, detail)
        .with_examples(pruned, count)
}

fn outcome_url(org: &OrgCode, request: RequestId) -> String {
    format!("/v1/orgs/{org}/requests/{request}")
}

/// Other errors promise that nothing was changed, so one after the first batch gets its own code.
fn resolved_batches(org: &OrgCode, submitted: Submitted) -> Result<Finished, Problem> {
    let Submitted { outcome, request_id, applied, batches, proposals, schedules, .. } = submitted;
    let (problem, cause) = match outcome {
        SubmitOutcome::Committed { revision, changed, warnings, .. } => {
            return Ok(Finished { revision, changed, batches, proposals, schedules, warnings });
        }
        SubmitOutcome::Unknown(message) => {
            let message = format!("batch {} of {batches}: {message}", applied + 1);
            let problem = Problem::outcome_unknown(&message, outcome_url(org, request_id));
            return Err(problem.with_progress(applied, batches));
        }
        SubmitOutcome::Rejected(rejection) => (rejection.clone().into(), rejection.to_string()),
        SubmitOutcome::Failed(error) => (Problem::from(error.clone()), error.to_string()),
    };

    if applied == 0 {
        return Err(problem.with_progress(applied, batches));
    }

    let (done, remedy) = if !schedules.is_empty() {
        ("scheduled", "cancel those schedules, remove the cause and repeat the request")
    } else if proposals.is_empty() {
        ("applied", "remove the cause and repeat the request")
    } else {
        ("proposed", "withdraw those proposals, remove the cause and repeat the request")
    };
    let detail = format!(
        "{applied} of {batches} batches were {done}, and the next one failed ({cause}): {remedy}"
    );

    let proposals = proposals.iter().map(ToString::to_string);
    let ids: Vec<String> = proposals.chain(schedules.iter().map(ToString::to_string)).collect();
    let count = ids.len() as u64;
    let problem = Problem::new(StatusCode::CONFLICT, code::PARTIALLY_APPLIED, detail);
    Err(problem.with_examples(ids, count).with_progress(applied, batches))
}

#[cfg(test)]
mod tests {
    use bailiwick_admin::backend::CallError;
    use bailiwick_rpc::api::RejectionBody;
    use serde_json::json;

    use super::*;

    #[test]
    fn an_error_reports_how_many_batches_were_applied() {
        let failed = SubmitOutcome::Failed(CallError::new("unavailable", "no leader"));
        let rejected = SubmitOutcome::Rejected(RejectionBody {
            code: "forbidden".to_owned(),
            ..RejectionBody::default()
        });
        for (outcome, applied, status, code) in [
            (failed.clone(), 0, 503, "unavailable"),
            (failed, 2, 409, "partially_applied"),
            (rejected.clone(), 0, 403, "forbidden"),
            (rejected, 1, 409, "partially_applied"),
            (SubmitOutcome::Unknown("no quorum".to_owned()), 1, 504, "outcome_unknown"),
        ] {
            let submitted = Submitted {
                outcome,
                request_id: RequestId(1),
                applied,
                batches: 3,
                proposals: Vec::new(),
                schedules: Vec::new(),
                invalid_batch: None,
            };
            let problem = resolved_batches(&"acme".parse().unwrap(), submitted).err().unwrap();
            let body = json!(problem.into_details());
            let seen = ["status", "code", "batches_applied", "batches"].map(|name| &body[name]);
            assert_eq!(json!(seen), json!([status, code, applied, 3]));
        }
    }
}
