//! Tracks how far a request has come, which decides how long its caller waits and what a timeout
//! means.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_rpc::api::ApiError;
use bailiwick_rpc::limits::DEADLINE_MAX;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use crate::cluster::propose::Proposed;

/// How far a request has come.
#[derive(Clone, Copy, Default)]
pub(super) enum Stage {
    /// The planner has not looked at the request yet.
    #[default]
    Queued,
    /// The request waits while another one is compared with its preview.
    HeldBack,
    /// The request is being compared with its preview.
    Comparing,
    /// The request is being compared again, because the policy changed during the comparison.
    Overtaken,
    /// The request was planned at this time, and may be in the log.
    Planned(Instant),
}

/// The stage of a request, which the planner shares with the request's caller.
#[derive(Clone, Default)]
pub(super) struct Progress(Arc<Mutex<Stage>>);

/// Why a request has no answer. It may still be applied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unanswered {
    /// The planner has stopped.
    Stopped,
    /// The planner was busy with earlier requests.
    Busy,
    /// The request's entry was not applied in time.
    NotApplied,
}

impl Progress {
    pub(super) fn set(&self, stage: Stage) {
        *self.0.lock() = stage;
    }

    /// Records the start of a comparison. A restarted one stays `Overtaken`, for the error message.
    pub(super) fn start_comparison(&self) {
        let mut stage = self.0.lock();
        if !matches!(*stage, Stage::Overtaken) {
            *stage = Stage::Comparing;
        }
    }

    fn stage(&self) -> Stage {
        *self.0.lock()
    }

    /// Waits up to `wait` for an answer. A confirmation first gets as long as any preview can take,
    /// and `wait` counts from when it is planned.
    pub(super) async fn wait_for_answer(
        &self,
        mut answer: oneshot::Receiver<Proposed>,
        wait: Duration,
        is_confirmation: bool,
    ) -> Result<Proposed, Unanswered> {
        let started = Instant::now();
        let mut until = started + wait;
        loop {
            if let Ok(answered) = timeout_at(until, &mut answer).await {
                return answered.map_err(|_| Unanswered::Stopped);
            }

            let deadline = match self.stage() {
                Stage::Planned(at) => at + wait,
                Stage::Queued | Stage::HeldBack | Stage::Comparing | Stage::Overtaken => {
                    started + DEADLINE_MAX
                }
            };
            let now = Instant::now();
            if !is_confirmation || deadline <= now {
                break;
            }
            until = deadline.min(now + wait);
        }

        // The planner sets `Planned` before it checks whether the channel is closed. So a request
        // that has an earlier stage after this point is never planned.
        answer.close();
        answer.try_recv().or_else(|_| self.explain_timeout(started.elapsed()))
    }

    fn explain_timeout(&self, waited: Duration) -> Result<Proposed, Unanswered> {
        let cause = match self.stage() {
            Stage::Queued => return Err(Unanswered::Busy),
            Stage::Planned(_) => return Err(Unanswered::NotApplied),
            Stage::HeldBack => "an earlier change was still being compared with its preview",
            Stage::Comparing => "the change was still being compared with its preview",
            Stage::Overtaken => {
                "the policy had changed, and the change was still being compared with its preview \
                 again"
            }
        };
        let seconds = waited.as_secs_f64();
        let message = format!("after {seconds:.0} s, {cause}: retry with the same request ID");
        Ok(Proposed::Failed(ApiError::new(ApiError::UNAVAILABLE, message)))
    }
}
