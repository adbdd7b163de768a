//! Submits a change that consists of one or more commands, called batches.
//!
//! Only a single command is atomic. Several are therefore validated together before the first is
//! sent, and each has a derived request ID, so that a retry continues where the change stopped.

mod guard;
#[cfg(test)]
mod tests;

use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, RequestId, Revision};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::name::check_text;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_rpc::api::{
    ApiError, OutcomeReply, PREVIEW_COMMANDS_MAX, PreviewReply, RejectionBody, SubmitReply,
    SubmitRequest, encode_command,
};

use self::guard::DigestGuard;
use crate::backend::{CallError, SubmitOutcome, Writer};
use crate::request_id;

/// Maximum size of one batch of `import` or `policy apply`. Larger changes are split automatically.
///
/// A log entry holds 1 MiB, including the command's envelope.
// limits.md: requests
pub const BATCH_BYTES_MAX: usize = 1024 * 1024 - 16 * 1024;
/// Maximum size of the commands in one preview.
///
/// A message holds 8 MiB.
// limits.md: requests
const PREVIEW_BYTES_MAX: usize = 6 * 1024 * 1024;
/// Describes a change for which [`can_be_previewed`] is false.
pub const TOO_LARGE: &str = "the change is too large to preview";

/// A change to submit.
#[derive(Clone, Copy, Debug)]
pub struct Submission<'a> {
    /// The batches in order, as they are sent: a proposal is already wrapped in `Propose`.
    pub commands: &'a [Command],
    /// The ID from which those of the batches are derived.
    pub base_id: RequestId,
    /// Identifies the request if a retry may produce other commands, because they depend on the
    /// state or the time. The last batch gets its ID from this, so an outcome under that ID means
    /// that the whole change has ended.
    pub fingerprint: Option<&'a [u8]>,
    /// The reason for the audit log.
    pub reason: Option<&'a str>,
    pub precondition: Precondition<'a>,
    /// The objects from which the commands copy values, each with the revision that last changed
    /// it. The first batch is rejected if one of them has changed since.
    pub reads: &'a [(ObjectId, Revision)],
}

/// What must hold for a change to be applied, besides the policy's rules.
#[derive(Clone, Copy, Debug)]
pub enum Precondition<'a> {
    None,
    /// The caller has just previewed the commands. A single command is rejected if its impact or
    /// an object that it read has changed since. Several aren't validated a second time.
    Previewed(&'a PreviewReply),
    /// The change and its impact must be those for which a preview returned this digest. The
    /// leader checks every batch, and the change stops at the first that may differ.
    Digest(&'a str),
    /// The caller has computed the impact at this revision. The change stops as soon as somebody
    /// else has changed the organisation since.
    UnchangedSince(Revision),
}

/// The result of a submission.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Submitted {
    /// The outcome of the batch at which the change ended. A commit has the warnings of all
    /// batches, and counts as changed if any of them changed something.
    pub outcome: SubmitOutcome,
    /// The ID of that batch. A retry may use it as its base ID.
    pub request_id: RequestId,
    /// The number of batches that were committed.
    pub applied: usize,
    /// The number of batches in the change.
    pub batches: usize,
    /// The proposals that the batches created, in order.
    pub proposals: Vec<RequestId>,
    /// The schedules that the batches created, in order.
    pub schedules: Vec<ScheduleId>,
    /// The index of the batch that failed validation, in which case nothing was sent.
    pub invalid_batch: Option<usize>,
}

/// Why a submission is malformed. Nothing was sent.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SubmitError {
    #[error("nothing to do")]
    Empty,
    #[error("{0}")]
    InvalidReason(String),
    /// A digest is expected, but the change doesn't fit into one preview.
    #[error("{TOO_LARGE}")]
    TooLargeToPreview,
    #[error("{0}")]
    Encode(ApiError),
}

impl SubmitError {
    /// The stable code of this error.
    pub fn code(&self) -> &str {
        match self {
            Self::Empty => "change_empty",
            Self::InvalidReason(_) => "invalid_reason",
            Self::TooLargeToPreview => "too_large_to_preview",
            Self::Encode(error) => &error.code,
        }
    }
}

/// Submits the batches of a change in order, and stops at the first that isn't committed.
pub async fn submit(
    writer: &impl Writer,
    submission: Submission<'_>,
) -> Result<Submitted, SubmitError> {
    submit_with_progress(writer, submission, |_| {}).await
}

/// Like [`submit`], and passes the number of committed batches to `on_commit` after each.
pub async fn submit_with_progress(
    writer: &impl Writer,
    submission: Submission<'_>,
    mut on_commit: impl FnMut(usize),
) -> Result<Submitted, SubmitError> {
    let Submission { commands, precondition, .. } = submission;
    let requests = requests(&submission)?;
    let ids: Vec<RequestId> = requests.iter().map(|request| request.request_id).collect();
    let batches = commands.len();
    let unsent = |index: usize, outcome: SubmitOutcome| Submitted {
        invalid_batch: matches!(outcome, SubmitOutcome::Rejected(_)).then_some(index),
        outcome,
        request_id: ids.get(index).copied().unwrap_or(submission.base_id),
        applied: 0,
        batches,
        proposals: Vec::new(),
        schedules: Vec::new(),
    };
    let mut guard = None;
    if batches > 1 || matches!(precondition, Precondition::UnchangedSince(_)) {
        let checked = match precondition {
            Precondition::None => validate(writer, commands, &ids).await,
            Precondition::Previewed(preview) => accepted(preview),
            Precondition::Digest(_) if !can_be_previewed(commands) => {
                return Err(SubmitError::TooLargeToPreview);
            }
            Precondition::Digest(digest) => {
                DigestGuard::new(writer, commands, digest).await.map(|new| guard = Some(new))
            }
            Precondition::UnchangedSince(revision) => {
                guard = Some(DigestGuard::unchanged_since(revision));
                Ok(())
            }
        };
        match checked {
            Ok(()) => {}
            Err(Stop::Rejected(index, body)) => {
                return Ok(unsent(index, SubmitOutcome::Rejected(body)));
            }
            Err(Stop::Failed(error)) => return Ok(unsent(0, SubmitOutcome::Failed(error))),
        }
    }
    let (mut any_changed, mut all_warnings, mut proposals) = (false, Vec::new(), Vec::new());
    let mut schedules = Vec::new();
    for (index, (request, command)) in requests.into_iter().zip(commands).enumerate() {
        let request_id = request.request_id;
        let mut outcome = match &mut guard {
            Some(guard) => guard.submit(writer, index, command, request).await,
            None => writer.submit(request).await,
        };
        let mut applied = index;
        if let SubmitOutcome::Committed { revision, changed, warnings, .. } = &mut outcome {
            applied += 1;
            on_commit(applied);
            if *changed && matches!(command, Command::Propose { .. }) {
                proposals.push(request_id);
            }
            if matches!(Mutation::from(command), Mutation::Schedule { .. }) {
                schedules.push(ScheduleId(revision.0));
            }
            any_changed |= *changed;
            all_warnings.append(warnings);
            if applied < batches {
                continue;
            }
            (*changed, *warnings) = (any_changed, all_warnings);
        }
        let invalid_batch = None;
        return Ok(Submitted {
            outcome,
            request_id,
            applied,
            batches,
            proposals,
            schedules,
            invalid_batch,
        });
    }
    Err(SubmitError::Empty)
}

/// Builds the request for one command, without a precondition.
pub fn request(
    command: &Command,
    request_id: RequestId,
    reason: Option<&str>,
) -> Result<SubmitRequest, SubmitError> {
    if let Some(reason) = reason {
        check_text(reason).map_err(|error| SubmitError::InvalidReason(error.to_string()))?;
    }
    Ok(SubmitRequest {
        request_id,
        command: encode_command(command).map_err(SubmitError::Encode)?,
        reads: Vec::new(),
        expect: None,
        reason: reason.map(str::to_owned),
        job: None,
    })
}

/// Returns whether the commands fit into one preview.
pub fn can_be_previewed(commands: &[Command]) -> bool {
    previewable_prefix(commands).len() == commands.len()
}

/// The rejection of a change whose digest isn't the expected one. It equals the leader's.
pub fn digest_conflict() -> RejectionBody {
    RejectionBody {
        code: RejectionCode::Conflict.as_str().to_owned(),
        message: "the change or its impact differs from the preview: preview it again".to_owned(),
        ..RejectionBody::default()
    }
}

/// Why a change stops before its first batch.
enum Stop {
    /// The batch with this index would be rejected.
    Rejected(usize, RejectionBody),
    Failed(CallError),
}

impl From<CallError> for Stop {
    fn from(error: CallError) -> Self {
        Self::Failed(error)
    }
}

fn accepted(preview: &PreviewReply) -> Result<(), Stop> {
    match &preview.rejected {
        Some((index, body)) => Err(Stop::Rejected(*index, body.clone())),
        None => Ok(()),
    }
}

fn requests(submission: &Submission<'_>) -> Result<Vec<SubmitRequest>, SubmitError> {
    let Submission { commands, base_id, fingerprint, reason, precondition, reads } = *submission;
    let mut requests = Vec::with_capacity(commands.len());
    for (index, command) in commands.iter().enumerate() {
        let id = match fingerprint {
            Some(bytes) if index + 1 == commands.len() => request_id::derive(base_id, bytes),
            _ => request_id::for_command(base_id, command).map_err(SubmitError::Encode)?,
        };
        requests.push(request(command, id, reason)?);
    }
    if let [only] = requests.as_mut_slice() {
        match precondition {
            Precondition::None | Precondition::UnchangedSince(_) => {}
            Precondition::Previewed(preview) => {
                only.reads.clone_from(&preview.reads);
                only.expect = Some(preview.digest.clone());
            }
            Precondition::Digest(digest) => only.expect = Some(digest.to_owned()),
        }
    }
    if let Some(first) = requests.first_mut() {
        first.reads.extend_from_slice(reads);
    }
    Ok(requests)
}

/// Validates as many batches as fit into one preview. Later ones can't be validated separately,
/// because they may depend on these.
async fn validate(
    writer: &impl Writer,
    commands: &[Command],
    ids: &[RequestId],
) -> Result<(), Stop> {
    let mut start = 0;
    loop {
        let pending = previewable_prefix(commands.get(start..).unwrap_or_default());
        if pending.is_empty() {
            return Ok(());
        }
        let Some((offset, body)) = writer.preview(pending, false).await?.rejected else {
            return Ok(());
        };
        // On a retry, a batch may be invalid only because the first attempt has applied it.
        let index = start + offset;
        let Some(id) = ids.get(index) else { return Err(Stop::Rejected(index, body)) };
        match writer.outcome(*id).await? {
            OutcomeReply::Known(SubmitReply::Committed { .. }) => start = index + 1,
            _ => return Err(Stop::Rejected(index, body)),
        }
    }
}

/// The first commands, as many as fit into one preview.
pub fn previewable_prefix(commands: &[Command]) -> &[Command] {
    let mut bytes = 0;
    let fits = |command: &&Command| {
        bytes += encode_command(command).map_or(0, |encoded| encoded.len());
        bytes <= PREVIEW_BYTES_MAX
    };
    let count = commands.iter().take(PREVIEW_COMMANDS_MAX).take_while(fits).count();
    commands.get(..count).unwrap_or_default()
}
