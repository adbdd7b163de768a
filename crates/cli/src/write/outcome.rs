//! The results of writes, and their text form.

use bailiwick_admin::backend::SubmitOutcome;
use bailiwick_admin::results::change::ImpactReport;
use bailiwick_admin::results::time::Timestamp;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{RequestId, Revision, Tick};
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_rpc::api::{Receipt, RejectionBody};
use serde::{Serialize, Serializer};

use super::rejection::{RejectionJson, rejection};
use crate::context::Context;
use crate::exit::Exit;
use crate::output::out::Out;
use crate::output::render::{Render, Text};
use crate::output::sentence::{self, Names};
use crate::write::widening::note_warnings;

/// How many batches of a change are described.
const COMMANDS_DESCRIBED_MAX: usize = 3;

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

impl ChangeResult {
    /// Why the change was rejected, if it was.
    pub fn refusal(&self) -> Option<&RejectionBody> {
        match self {
            Self::Refused(Refusal(body)) => Some(body),
            Self::Submitted(result) => match &result.outcome {
                SubmitOutcome::Rejected(body) => Some(body),
                _other => None,
            },
        }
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
    #[serde(skip)]
    pub summary: Summary,
}

/// What a change does, in words.
#[derive(Debug, Default)]
pub struct Summary {
    lines: Vec<String>,
    /// Programs read the receipt from the first line, so only a terminal gets the summary first.
    is_first: bool,
}

impl Summary {
    /// Describes commands before they are sent, while the objects that they remove have names.
    pub(crate) async fn new(
        context: &Context<'_>,
        commands: &[Command],
        now: Tick,
        out: &Out<'_>,
    ) -> Self {
        let described = commands.get(..COMMANDS_DESCRIBED_MAX).unwrap_or(commands);
        let is_first = out.columns.is_some();

        let mut names = Names::new();
        if is_first && !out.json {
            let mentioned = described.iter().flat_map(sentence::mentioned).collect();
            names = sentence::look_up(context.api, mentioned, &context.at()).await;
        }

        let status = match (context.proposing, context.scheduling) {
            (Some(_), _) => "proposed",
            (None, Some(_)) => "scheduled",
            (None, None) => "done",
        };
        let describe =
            |command| format!("{status}: {}", sentence::instruction(command, &names, now));
        let mut lines = Vec::from_iter(described.iter().map(describe));
        if commands.len() > described.len() {
            lines.push(format!("and {} more", commands.len() - described.len()));
        }
        Self { lines, is_first }
    }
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
        Self {
            outcome,
            request_id,
            proposals: None,
            scheduled: None,
            progress: None,
            impact: None,
            summary: Summary::default(),
        }
    }
}

impl Render for WriteResult {
    fn render(&self, text: &mut Text) {
        match &self.outcome {
            SubmitOutcome::Committed { receipt, revision, changed, warnings } => {
                let unchanged = if *changed { "" } else { "nothing to change · " };
                let mut lines = if *changed { self.summary.lines.clone() } else { Vec::new() };
                let position = if self.summary.is_first { lines.len() } else { 0 };
                lines.insert(
                    position,
                    format!("{unchanged}revision {revision} · receipt {receipt}"),
                );

                text.lines(lines);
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
