//! The results of writes, and their text form.

use bailiwick_admin::backend::SubmitOutcome;
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_admin::results::time::Timestamp;
use bailiwick_policy::ids::{RequestId, Revision};
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_rpc::api::{Receipt, RejectionBody};
use serde::{Serialize, Serializer};

use super::rejection::{RejectionJson, rejection};
use crate::context::Context;
use crate::exit::Exit;
use crate::output::render::{Render, Text};
use crate::write::widening::note_warnings;

/// An outcome in `--json` output.
#[derive(Serialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum OutcomeJson<'a> {
    Committed { revision: Revision, receipt: &'a Receipt, changed: bool, warnings: &'a [String] },
    Rejected(RejectionJson<'a>),
    Unknown { message: &'a str },
    Error { code: &'a str, message: String },
}

impl<'a> From<&'a SubmitOutcome> for OutcomeJson<'a> {
    fn from(outcome: &'a SubmitOutcome) -> Self {
        match outcome {
            SubmitOutcome::Committed { receipt, revision, changed, warnings } => {
                Self::Committed { revision: *revision, receipt, changed: *changed, warnings }
            }
            SubmitOutcome::Rejected(body) => Self::Rejected(body.into()),
            SubmitOutcome::Unknown(message) => Self::Unknown { message },
            SubmitOutcome::Failed(error) => {
                Self::Error { code: error.code(), message: error.to_string() }
            }
        }
    }
}

/// Serializes an outcome as [`OutcomeJson`], for `#[serde(serialize_with)]`.
pub fn serialize_outcome<S: Serializer>(
    outcome: &SubmitOutcome,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    OutcomeJson::from(outcome).serialize(serializer)
}

/// The exit code for an outcome.
pub fn exit_code(outcome: &SubmitOutcome) -> Exit {
    match outcome {
        SubmitOutcome::Committed { .. } => Exit::Done,
        SubmitOutcome::Rejected(_) | SubmitOutcome::Failed(_) => Exit::Failed,
        SubmitOutcome::Unknown(_) => Exit::Unknown,
    }
}

/// The result of a subcommand that changes something.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum ChangeResult {
    Submitted(Box<WriteResult>),
    Refused(Refusal),
}

impl ChangeResult {
    fn inner(&self) -> &dyn Render {
        match self {
            Self::Submitted(result) => &**result,
            Self::Refused(refusal) => refusal,
        }
    }
}

impl Render for ChangeResult {
    fn render(&self, text: &mut Text) {
        self.inner().render(text);
    }

    fn remarks(&self) -> Vec<String> {
        self.inner().remarks()
    }

    fn exit(&self) -> Exit {
        self.inner().exit()
    }
}

/// The outcome of a write.
#[derive(Debug, Serialize)]
pub struct WriteResult {
    #[serde(flatten, serialize_with = "serialize_outcome")]
    pub outcome: SubmitOutcome,
    /// The ID in the audit log. A retry with it finds the same outcome.
    pub request_id: RequestId,
    /// The proposals that were created; absent unless the change was proposed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposals: Option<Vec<RequestId>>,
    /// Present if the change was scheduled.
    #[serde(flatten)]
    pub scheduled: Option<Scheduled>,
    /// Present if a change of several batches stopped early.
    #[serde(flatten)]
    pub progress: Option<BatchProgress>,
    /// Absent unless the subcommand reports an impact; `null` if that isn't known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impact: Option<Option<ImpactReport>>,
}

/// The due time of a scheduled change, and its schedules. A proposal has none until it is approved.
#[derive(Debug, Serialize)]
pub struct Scheduled {
    due: Timestamp,
    schedules: Vec<ScheduleId>,
}

impl Scheduled {
    /// Returns `None` unless the context schedules changes.
    pub(super) fn new(context: &Context<'_>, schedules: Vec<ScheduleId>) -> Option<Self> {
        context.scheduling.map(|due| Self { due: due.at.into(), schedules })
    }
}

/// How far a change of several batches got.
#[derive(Debug, Serialize)]
pub struct BatchProgress {
    pub applied: usize,
    pub batches: usize,
    /// What to do next, for people.
    #[serde(skip)]
    pub advice: String,
}

impl WriteResult {
    pub fn new(outcome: SubmitOutcome, request_id: RequestId) -> Self {
        Self { outcome, request_id, proposals: None, scheduled: None, progress: None, impact: None }
    }
}

impl Render for WriteResult {
    fn render(&self, text: &mut Text) {
        match &self.outcome {
            SubmitOutcome::Committed { receipt, revision, changed, warnings } => {
                let unchanged = if *changed { "" } else { "nothing to change · " };
                text.line(format!("{unchanged}revision {revision} · receipt {receipt}"));
                note_warnings(text, warnings);
            }
            SubmitOutcome::Rejected(body) => text.note(rejection(body)),
            SubmitOutcome::Unknown(message) => text.note(format!(
                "outcome unknown: {message}; retry the same command with --request-id {}, which \
                 applies the change at most once and reports the result; run `bailiwick cluster \
                 status` to check the nodes",
                self.request_id
            )),
            SubmitOutcome::Failed(error)
                if self.progress.as_ref().is_some_and(|progress| progress.applied > 0) =>
            {
                text.note(format!("the change stopped partway: {error}"));
            }
            SubmitOutcome::Failed(error) => text.note(format!("nothing was changed: {error}")),
        }
        for id in self.scheduled.iter().flat_map(|scheduled| &scheduled.schedules) {
            text.line(format!(
                "schedule {id} is pending: `bailiwick schedule cancel {id}` cancels it"
            ));
        }
        let proposals = self.proposals.as_deref().unwrap_or_default();
        for id in proposals {
            text.line(format!(
                "proposal {id} is awaiting approval: another user must run \
                 `bailiwick proposal approve {id}`"
            ));
        }
        if proposals.len() > 1 {
            text.note(
                "these proposals are parts of one change: approve them in this order, because \
                 later parts may depend on earlier ones",
            );
        }
    }

    fn remarks(&self) -> Vec<String> {
        let Some(BatchProgress { applied, batches, advice }) = &self.progress else {
            return Vec::new();
        };
        vec![format!("{applied} of {batches} batches applied; {advice}")]
    }

    fn exit(&self) -> Exit {
        exit_code(&self.outcome)
    }
}

/// A change that wasn't sent because its preview was rejected.
#[derive(Debug)]
pub struct Refusal(pub RejectionBody);

impl Serialize for Refusal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        OutcomeJson::Rejected((&self.0).into()).serialize(serializer)
    }
}

impl Render for Refusal {
    fn render(&self, text: &mut Text) {
        text.note(rejection(&self.0));
        text.note("nothing was applied");
    }

    fn exit(&self) -> Exit {
        Exit::Failed
    }
}
