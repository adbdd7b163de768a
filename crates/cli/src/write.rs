//! Previews, confirms and submits the commands of a subcommand.

pub(crate) mod action;
pub(crate) mod backend;
pub(crate) mod confirm;
pub(crate) mod delivery;
pub(crate) mod ends;
pub(crate) mod erase;
pub(crate) mod invitation;
mod outcome;
pub mod periods;
mod preview;
pub(crate) mod proposing;
pub mod rejection;
pub(crate) mod requesting;
pub(crate) mod secret;
pub(crate) mod widening;

use bailiwick_admin::backend::{CallError, SubmitOutcome};
use bailiwick_admin::request_id;
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_admin::submit::{
    self, Precondition, Submission, SubmitError, Submitted, TOO_LARGE, can_be_previewed,
};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, RequestId, Revision};
use bailiwick_policy::impact::is_uncounted_loss;
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_rpc::api::{At, OutcomeReply, PreviewReply, SubmitRequest};
use bailiwick_rpc::call::OutcomeRequest;

use self::backend::preview_at_least;
pub use self::outcome::{
    BatchProgress, ChangeResult, Refusal, Scheduled, Summary, WriteResult, exit_code,
    serialize_outcome,
};
pub use self::preview::{PreviewResult, impact_lines};
pub use self::rejection::rejection;
use crate::context::Context;
use crate::exit::CliError;
use crate::output::out::Out;
use crate::output::progress::Progress;

/// How [`execute`] submits a change.
#[derive(Clone, Copy, Default)]
pub(crate) struct WriteOptions<'a> {
    /// Identifies the request across retries; see [`Submission::fingerprint`].
    pub fingerprint: Option<&'a str>,
    /// Whether to show the impact even if no confirmation is needed, and the progress of batches.
    pub show_impact: bool,
    /// The digest that the change's preview must have.
    pub expect: Option<&'a str>,
    /// The objects that must not have changed; see [`Submission::reads`].
    pub reads: &'a [(ObjectId, Revision)],
    /// The preview of a change that is too large for a node to preview.
    pub local_preview: Option<&'a PreviewReply>,
    /// The warnings that the cluster cannot derive from the commands.
    pub warnings: &'a [String],
    /// The objects that are removed only because a file omits them.
    pub pruned: &'a [String],
    /// Whether the user has already confirmed the change, by a prompt of its own.
    pub is_confirmed: bool,
    /// Whether a terminal asks for confirmation, however small the risk is.
    pub always_asks: bool,
}

/// Submits or proposes the commands, after a confirmation if one is needed. Only the impact, the
/// prompt and the progress are written to `out`.
pub(crate) async fn execute(
    context: &Context<'_>,
    commands: &[Command],
    options: WriteOptions<'_>,
    out: &mut Out<'_>,
) -> Result<ChangeResult, CliError> {
    let WriteOptions { fingerprint, show_impact, expect, reads, local_preview, .. } = options;
    let preview = match local_preview {
        Some(reply) => {
            Some(confirm::with_local_preview(context, commands, reply.clone(), options, out).await?)
        }
        None if options.is_confirmed => None,
        None => confirm::before(context, commands, options, out).await?,
    };
    let is_batched = commands.len() > 1;
    // A single invalid command is sent all the same, so that its rejection is recorded. One that
    // prunes is not, because it has not been confirmed and may have become valid.
    if let Some((index, body)) = preview.as_ref().and_then(|preview| preview.rejected.as_ref())
        && (is_batched || expect.is_some() || !options.pruned.is_empty())
    {
        note_dependent_proposal(context, *index, commands.len(), out)?;
        return Ok(ChangeResult::Refused(Refusal(body.clone())));
    }
    let precondition = match (&preview, expect) {
        (Some(preview), _) if local_preview.is_some() => {
            Precondition::UnchangedSince(preview.revision)
        }
        (_, Some(digest)) if is_batched => Precondition::Digest(digest),
        (Some(preview), _)
            if preview.rejected.is_none()
                && (is_batched || expect.is_some() || confirm::is_interactive(context)) =>
        {
            Precondition::Previewed(preview)
        }
        _ => Precondition::None,
    };

    let base_id = context.request_id().await?;
    // A policy file is described by its impact, and a retry reports what its first attempt did.
    let may_be_retry = context.common.request_id.is_some() && context.scheduling.is_none();
    let summary = if show_impact || may_be_retry {
        Summary::default()
    } else {
        Summary::new(context, commands, base_id.made_at(), out).await
    };

    let commands = wrap_all(context, commands)?;
    context.writable()?;
    let submission = Submission {
        commands: &commands,
        base_id,
        fingerprint: fingerprint.map(str::as_bytes),
        reason: context.common.reason.as_deref(),
        precondition,
        reads,
    };
    let submitted = if show_impact && is_batched {
        submit_showing_progress(context, submission, out).await?
    } else {
        submit::submit(context, submission).await?
    };
    if let Some(index) = submitted.invalid_batch {
        note_dependent_proposal(context, index, commands.len(), out)?;
    }
    if !matches!(submitted.outcome, SubmitOutcome::Committed { .. }) && is_batched {
        confirm::note_warnings(options.warnings, out)?;
    }

    Ok(ChangeResult::Submitted(Box::new(WriteResult {
        progress: progress(&submitted, expect.is_some()),
        outcome: with_warnings(submitted.outcome, preview.as_ref(), options.warnings),
        request_id: submitted.request_id,
        proposals: context.proposing.map(|_| submitted.proposals),
        scheduled: Scheduled::new(context, submitted.schedules),
        impact: show_impact.then(|| preview.map(|preview| ImpactReport::from(&preview.impact))),
        summary,
    })))
}

/// Adds to a commit the warnings that planning does not know: the client's own, and those about
/// losses that only a preview computes.
pub(crate) fn with_warnings(
    mut outcome: SubmitOutcome,
    preview: Option<&PreviewReply>,
    own: &[String],
) -> SubmitOutcome {
    if let SubmitOutcome::Committed { warnings, .. } = &mut outcome {
        let previewed = preview.into_iter().flat_map(|preview| &preview.warnings);
        warnings.extend(previewed.filter(|it| is_uncounted_loss(it)).chain(own).cloned());
    }
    outcome
}

/// Looks up the outcome that the same request already has under the ID from `--request-id`.
pub(crate) async fn find_earlier(
    context: &Context<'_>,
    options: WriteOptions<'_>,
) -> Result<Option<WriteResult>, CliError> {
    let Some((base, fingerprint)) = context.common.request_id.zip(options.fingerprint) else {
        return Ok(None);
    };
    let id = request_id::derive(base, fingerprint.as_bytes());
    let Ok(OutcomeReply::Known(reply)) = context.api.call(OutcomeRequest::new(id)).await else {
        return Ok(None);
    };
    let outcome: SubmitOutcome = reply.into();
    let proposed = match proposing::created(context, &outcome, id) {
        Some(last) => proposing::parts(context, last).await?,
        None => Vec::new(),
    };
    // Only the last batch has an ID that is known without its command.
    let schedules = match &outcome {
        SubmitOutcome::Committed { revision, .. } if context.proposing.is_none() => {
            vec![ScheduleId(revision.0)]
        }
        _ => Vec::new(),
    };
    Ok(Some(WriteResult {
        proposals: context.proposing.map(|_| proposed),
        scheduled: Scheduled::new(context, schedules),
        // The impact is no longer known.
        impact: options.show_impact.then_some(None),
        ..WriteResult::new(outcome, id)
    }))
}

/// Submits or proposes one command under the given ID, without a preview.
pub(crate) async fn submit(
    context: &Context<'_>,
    command: &Command,
    request_id: RequestId,
    job: Option<RequestId>,
    reason: Option<String>,
) -> Result<SubmitOutcome, CliError> {
    context.writable()?;
    let command = proposing::wrapped(context, command)?;
    let request = submit::request(&command, request_id, reason.as_deref())?;
    Ok(context.api.submit(SubmitRequest { job, ..request }).await)
}

/// Previews commands for `--dry-run`.
pub(crate) async fn dry_run(
    context: &Context<'_>,
    commands: &[Command],
) -> Result<PreviewResult, CliError> {
    let newest = match &context.common.at {
        None | Some(At::Linearizable) => context.newest().await,
        Some(_) => Revision(0),
    };
    if !can_be_previewed(commands) {
        return Err(CliError::Local(format!("{TOO_LARGE}: split it into smaller changes")));
    }
    ask_preview(context, commands, false, newest).await.map(PreviewResult)
}

/// Previews commands, or their proposals, on a state that is no older than `newest`.
pub(crate) async fn ask_preview(
    context: &Context<'_>,
    commands: &[Command],
    without_impact: bool,
    newest: Revision,
) -> Result<PreviewReply, CliError> {
    Ok(preview_at_least(context, &wrap_all(context, commands)?, !without_impact, newest).await?)
}

impl From<SubmitError> for CliError {
    fn from(error: SubmitError) -> Self {
        match error {
            SubmitError::Empty => Self::Usage(error.to_string()),
            SubmitError::InvalidReason(_) => Self::Usage(format!("--reason: {error}")),
            SubmitError::TooLargeToPreview => Self::Local(format!("--expect: {error}")),
            SubmitError::Encode(error) => Self::Call(CallError::Api(error)),
        }
    }
}

async fn submit_showing_progress(
    context: &Context<'_>,
    submission: Submission<'_>,
    out: &mut Out<'_>,
) -> Result<Submitted, SubmitError> {
    let total = submission.commands.len();
    let bar = Progress::new(0, total as u64, "batches", out);
    let on_commit = |number: usize| {
        // A closed standard error must not stop the change partway.
        let _shown = bar.batch(&format!("batch {number} of {total} committed"), 1, out);
    };
    let submitted = submit::submit_with_progress(context, submission, on_commit).await;
    bar.end();
    submitted
}

fn wrap_all(context: &Context<'_>, commands: &[Command]) -> Result<Vec<Command>, CliError> {
    commands.iter().map(|command| proposing::wrapped(context, command)).collect()
}

fn progress(submitted: &Submitted, expects_digest: bool) -> Option<BatchProgress> {
    let Submitted { applied, batches, request_id, .. } = *submitted;
    if batches == 1 || applied == batches {
        return None;
    }
    let advice = match submitted.outcome {
        _ if submitted.invalid_batch.is_some() => "nothing was sent".to_owned(),
        SubmitOutcome::Rejected(_) if !submitted.schedules.is_empty() => {
            "cancel those schedules before you run the command again".to_owned()
        }
        // The remaining change has another digest.
        _ if expects_digest => {
            "preview the remaining changes and apply them with the new digest".to_owned()
        }
        // A rejection is recorded under its ID, so a retry needs a new one.
        SubmitOutcome::Rejected(_) => "run the same command again to continue".to_owned(),
        _ => format!("run the same command with --request-id {request_id} to continue"),
    };
    Some(BatchProgress { applied, batches, advice })
}

/// Explains why a later batch of a proposed or scheduled change may be invalid.
fn note_dependent_proposal(
    context: &Context<'_>,
    index: usize,
    batches: usize,
    out: &mut Out<'_>,
) -> Result<(), CliError> {
    if index == 0 || (context.proposing.is_none() && context.scheduling.is_none()) {
        return Ok(());
    }
    if context.scheduling.is_some() {
        return out.note(&format!(
            "the change needs {batches} schedules, and part {} may depend on an earlier part \
             having run: schedule a smaller change",
            index + 1
        ));
    }
    out.note(&format!(
        "the change needs {batches} proposals, and part {} may depend on an earlier part being \
         approved first: propose a smaller change",
        index + 1
    ))
}
