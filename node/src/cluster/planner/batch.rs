//! Plans requests on a state and collects their steps into one log entry. Does no I/O.

use std::panic::{AssertUnwindSafe, catch_unwind};

use bailiwick_policy::command::Envelope;
use bailiwick_policy::effects::{EntryId, Position, Step};
use bailiwick_policy::erasure::Redactor;
use bailiwick_policy::execute::{execute_with, is_retry};
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::mutation::Submission;
use bailiwick_policy::object::{Delta, Object};
use bailiwick_policy::outcome::{Outcome, Rejection, RejectionCode};
use bailiwick_policy::plan::{ClusterEvent, Plan, plan_submission};
use bailiwick_policy::state::State;
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::ApiError;
use bailiwick_storage::codec::{EncodedStep, StepError, encode_effects};
use bailiwick_storage::{Payload, Planted};
use tracing::error;

use super::expect::{Verdict, preview_outdated};
use crate::cluster::propose::Proposed;

/// A batch is closed once its steps have this size.
const BATCH_BYTES_MAX: usize = 1024 * 1024;
/// The most requests in one batch.
const BATCH_REQUESTS_MAX: usize = 1_024;

/// The answer that a request gets if its entry is applied.
pub(super) enum Answer {
    /// The outcome of the step with this index.
    Step(usize, Outcome),
    /// The cluster version was raised. Commands of version 1 may be ahead of the entry in the log,
    /// so the revision is known only when the entry is applied.
    Raised,
    /// The answer to a request that needed no step.
    Ready(Proposed),
}

impl Answer {
    /// Completes the answer with the revision after the entry, and the cost of each step in it.
    pub(super) fn complete(self, revision: Revision, costs: &[usize]) -> Proposed {
        match self {
            Self::Step(index, outcome) => {
                let cost_bytes = costs.get(index).copied().unwrap_or_default();
                Proposed::Applied { outcome, cost_bytes }
            }
            Self::Raised => Proposed::Applied { outcome: committed(revision, true), cost_bytes: 0 },
            Self::Ready(proposed) => proposed,
        }
    }
}

/// A log entry under construction.
pub(super) struct Batch {
    /// The state before the entry.
    base: State,
    /// The state after the steps so far.
    tip: State,
    steps: Vec<EncodedStep>,
    requests: usize,
    bytes: usize,
}

/// A finished log entry.
pub(super) struct PlannedEntry {
    pub(super) id: EntryId,
    pub(super) payload: Payload,
    /// The size of its steps before compression.
    pub(super) bytes: usize,
    /// The state after the entry. It is unknown after a change of the cluster version, because
    /// commands of version 1 may be ahead of the entry in the log.
    pub(super) tip: Option<State>,
}

impl Batch {
    pub(super) fn new(tip: State) -> Self {
        Self { base: tip.clone(), tip, steps: Vec::new(), requests: 0, bytes: 0 }
    }

    pub(super) fn tip(&self) -> &State {
        &self.tip
    }

    /// Returns the state of a batch that has no requests.
    pub(super) fn into_tip(self) -> State {
        self.tip
    }

    pub(super) fn is_empty(&self) -> bool {
        self.requests == 0
    }

    /// Whether further requests must wait for the next batch.
    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES_MAX || self.requests >= BATCH_REQUESTS_MAX || self.is_upgrade()
    }

    /// Plans a command. `verdict` is the result of comparing its preview on the current tip.
    /// Also returns the changes that it makes.
    pub(super) fn add_command(
        &mut self,
        envelope: &Envelope,
        verdict: Verdict,
    ) -> (Answer, Vec<Delta>) {
        self.add_command_with(envelope, verdict, plan_or_plant)
    }

    /// Like [`Self::add_command`], and also erases the values that only `redactor` knows.
    pub(super) fn add_erasure(
        &mut self,
        envelope: &Envelope,
        verdict: Verdict,
        redactor: &Redactor,
    ) -> (Answer, Vec<Delta>) {
        self.add_command_with(envelope, verdict, |state, submission, now| {
            let mut planned = plan_or_plant(state, submission, now)?;
            planned.include_earlier_values(state, redactor);
            Ok(planned)
        })
    }

    /// Plans a command with `plan`. If that panics, or yields a step that cannot be logged, only
    /// this request fails, and the batch keeps its earlier steps.
    pub(super) fn add_command_with(
        &mut self,
        envelope: &Envelope,
        verdict: Verdict,
        plan: impl FnOnce(&State, Submission<'_>, Tick) -> Result<Plan, Rejection>,
    ) -> (Answer, Vec<Delta>) {
        self.requests += 1;

        // A retry gets the recorded outcome, whatever has happened since.
        if verdict == Verdict::Differs && !is_retry(&self.tip, envelope) {
            return (Answer::Ready(Proposed::PreviewOutdated), Vec::new());
        }

        let checked_plan = |state: &State, submission: Submission<'_>, now| {
            let planned = plan(state, submission, now)?;
            // The impact was never compared, so the change must not take effect.
            if verdict == Verdict::Rejected { Err(preview_outdated()) } else { Ok(planned) }
        };
        let attempt = catch_unwind(AssertUnwindSafe(|| self.execute(envelope, checked_plan)));

        let failure = match attempt {
            Ok(Ok(planned)) => return planned,
            Ok(Err(error @ StepError::TooLarge { .. })) => {
                match self.reject_too_large(envelope, &error) {
                    Ok(rejected) => return rejected,
                    Err(error) => error.to_string(),
                }
            }
            Ok(Err(error @ StepError::Undecodable(_))) => error.to_string(),
            Err(_panic) => "the planner panicked".to_owned(),
        };

        self.roll_back();
        let command = envelope.command.name();
        let request_id = envelope.request_id;
        error!(command, %request_id, failure, "cannot plan a change: this is a bug");
        (failed(&failure), Vec::new())
    }

    /// Adds the audit entry of a membership change, unless an earlier attempt has.
    pub(super) fn add_event(&mut self, event: &ClusterEvent) -> Answer {
        self.requests += 1;
        match event.step_once(&self.tip) {
            Some(step) => match self.add_step(step) {
                Ok(index) => Answer::Step(index, committed(self.tip.revision, true)),
                Err(error) => failed(&error.to_string()),
            },
            None => self.unchanged(),
        }
    }

    /// Raises the cluster version, which closes the batch.
    pub(super) fn raise_version(
        &mut self,
        to: ClusterVersion,
        event: Option<&ClusterEvent>,
    ) -> Answer {
        self.requests += 1;
        if to <= self.tip.cluster_version {
            return self.unchanged();
        }

        if let Some(event) = event.filter(|_| self.tip.cluster_version == ClusterVersion::V5) {
            // A copy that does not fit into the entry stays, and still guards its rule's edits.
            for step in event.conversions(&self.tip) {
                if self.bytes >= BATCH_BYTES_MAX || self.add_step(step).is_err() {
                    break;
                }
            }
        }
        if let Some(event) = event
            && let Err(error) = self.add_step(event.step(&self.tip))
        {
            return failed(&error.to_string());
        }

        self.tip.cluster_version = to;
        Answer::Raised
    }

    /// Encodes the entry. It names the last entry of its base state, and every node treats it as
    /// void unless that one was applied last. Steps are thus never applied to another state.
    pub(super) fn finish(mut self) -> PlannedEntry {
        let id = EntryId(rand::random());
        let is_upgrade = self.is_upgrade();
        let position =
            Position { id, follows: self.base.last_entry, version: self.tip.cluster_version };
        self.tip.enter(position);

        PlannedEntry {
            id,
            payload: encode_effects(position, self.steps),
            bytes: self.bytes,
            tip: if is_upgrade { None } else { Some(self.tip) },
        }
    }

    fn is_upgrade(&self) -> bool {
        self.tip.cluster_version != self.base.cluster_version
    }

    /// Executes a command on the tip. After an error, the tip must be rolled back.
    fn execute(
        &mut self,
        envelope: &Envelope,
        plan: impl FnOnce(&State, Submission<'_>, Tick) -> Result<Plan, Rejection>,
    ) -> Result<(Answer, Vec<Delta>), StepError> {
        let executed = execute_with(&mut self.tip, envelope, plan);
        let index = self.push(executed.step(&self.tip))?;
        Ok((Answer::Step(index, executed.outcome), executed.changes))
    }

    /// Undoes a command whose step is too large for the log, and logs its rejection instead.
    fn reject_too_large(
        &mut self,
        envelope: &Envelope,
        error: &StepError,
    ) -> Result<(Answer, Vec<Delta>), StepError> {
        self.roll_back();

        let message = format!("the change is too large ({error}): split it into smaller changes");
        let rejection = Rejection::new(RejectionCode::TooMany, message);
        self.execute(envelope, |_, _, _| Err(rejection))
    }

    fn add_step(&mut self, step: Step) -> Result<usize, StepError> {
        let index = self.push(step.clone())?;
        self.tip.apply_step(&step);
        Ok(index)
    }

    fn push(&mut self, step: Step) -> Result<usize, StepError> {
        let encoded = EncodedStep::new(step)?;
        self.bytes += encoded.inflated_len();
        self.steps.push(encoded);
        Ok(self.steps.len() - 1)
    }

    /// Rebuilds the tip from the accepted steps. This is rare, and saves a copy for each request.
    fn roll_back(&mut self) {
        self.tip = self.base.clone();
        for step in &self.steps {
            self.tip.apply_step(&step.decode().expect("an encoded step has been decoded before"));
        }
    }

    fn unchanged(&self) -> Answer {
        let outcome = committed(self.tip.revision, false);
        Answer::Ready(Proposed::Applied { outcome, cost_bytes: 0 })
    }
}

fn committed(revision: Revision, changed: bool) -> Outcome {
    Outcome::Committed { revision, changed, warnings: Vec::new() }
}

fn failed(cause: &str) -> Answer {
    let message = format!(
        "the leader cannot plan this change, and nothing was changed ({cause}): this is a bug, \
         report it with the leader's log"
    );
    Answer::Ready(Proposed::Failed(ApiError::new(ApiError::BAD_REQUEST, message)))
}

/// Plans a submission, with the planted bugs that fault tests can activate.
fn plan_or_plant(state: &State, submission: Submission<'_>, now: Tick) -> Result<Plan, Rejection> {
    if Planted::StricterRule.is_active() && submission.reason.is_some_and(|it| &**it == "planted") {
        return Err(Rejection::new(RejectionCode::Forbidden, "rejected by a planted rule"));
    }

    let mut plan = plan_submission(state, submission, now)?;
    if Planted::ScheduleStaysPending.is_active() {
        // A run changes the schedule's record, and keeps its other effects.
        plan.changes.retain(|change| !matches!(change.before, Some(Object::Record(_))));
    }
    Ok(plan)
}
