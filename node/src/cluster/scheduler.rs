//! Runs scheduled changes on the leader.
//!
//! This keeps no state. A run that is repeated after a timeout or a leader change is rejected,
//! because the first one has marked the schedule as done.

use std::time::Duration;

use bailiwick_policy::command::Actor;
use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::outcome::{Code, Outcome, Rejection, RejectionCode};
use bailiwick_policy::schedule::{Failure, Schedule, ScheduleCommand, ScheduleId};
use bailiwick_rpc::api::ApiError;
use bailiwick_storage::Views;
use tracing::{info, warn};

use super::consensus::Consensus;
use super::propose::Proposed;

/// How long a run waits for its quorum.
const RUN_WAIT: Duration = Duration::from_secs(5);
/// The most schedules that one call runs, so that the caller's other duties do not wait long.
const RUNS_PER_CALL: usize = 20;

/// Runs the schedules that are due at `now`, the earliest first.
pub(super) async fn run_due(consensus: &Consensus, views: &Views, now: Tick) {
    for _ in 0..RUNS_PER_CALL {
        let due = {
            let view = views.load();
            let next = view.state.next_schedule().filter(|(_, schedule)| schedule.due <= now);
            next.map(|(org, schedule)| (org.clone(), schedule.clone()))
        };
        let Some((org, schedule)) = due else { return };
        if run(consensus, &org, &schedule, now).await.is_none() {
            return;
        }
    }
}

/// Runs a schedule, or records its failure. Returns `None` if it must be tried again.
async fn run(consensus: &Consensus, org: &OrgCode, schedule: &Schedule, now: Tick) -> Option<()> {
    let id = schedule.id;
    let step = ScheduleCommand::Run { id };
    let rejection = match submit(consensus, org, schedule, step, now).await? {
        Outcome::Committed { revision, .. } => {
            info!(%org, %id, revision = revision.0, "scheduled change applied");
            return Some(());
        }
        Outcome::Rejected(rejection) if is_transient(&rejection) => return None,
        Outcome::Rejected(rejection) => rejection,
    };

    let code = rejection.code_name();
    let failure = Failure { code: code.into(), message: rejection.message.clone() };
    let fail = ScheduleCommand::Fail { id, failure };

    // If the leader crashes here, the schedule is still due, and the next leader runs it again.
    // Recording the failure is rejected if the schedule has run or has been cancelled meanwhile.
    if let Outcome::Committed { .. } = submit(consensus, org, schedule, fail, now).await? {
        warn!(%org, %id, code, "scheduled change failed");
    }
    Some(())
}

async fn submit(
    consensus: &Consensus,
    org: &OrgCode,
    schedule: &Schedule,
    step: ScheduleCommand,
    now: Tick,
) -> Option<Outcome> {
    let command = step.into_command(org);
    let reason = schedule.reason.as_deref();
    let proposed = consensus.propose_internal(command, Actor::System, reason, now, RUN_WAIT).await;
    outcome_of(proposed, org, schedule.id)
}

/// Returns `None` if the attempt says nothing about the scheduled change.
fn outcome_of(proposed: Proposed, org: &OrgCode, id: ScheduleId) -> Option<Outcome> {
    match proposed {
        Proposed::Applied { outcome, .. } => return Some(outcome),
        // The new leader runs the schedule.
        Proposed::NotLeader | Proposed::PreviewOutdated => {}
        // Planning would fail again each time, and hold up the schedules of all organisations.
        Proposed::Failed(error) if error.code == ApiError::BAD_REQUEST => {
            let rejection =
                Rejection::new(Code::Other(ApiError::BAD_REQUEST.into()), error.message);
            return Some(Outcome::Rejected(rejection));
        }
        Proposed::Failed(error) => warn!(%org, %id, %error, "cannot run a scheduled change"),
        Proposed::Unknown(reason) => warn!(%org, %id, reason, "cannot run a scheduled change"),
    }
    None
}

/// Whether a rejection is about the attempt rather than about the scheduled change.
fn is_transient(rejection: &Rejection) -> bool {
    use RejectionCode::{RequestAhead, RequestExpired, RequestIdTaken};
    rejection.code == RejectionCode::ScheduleNotDue
        || matches!(rejection.code, Code::Known(RequestAhead | RequestExpired | RequestIdTaken))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_that_cannot_be_planned_fails_instead_of_being_retried() {
        let outcome = |proposed| outcome_of(proposed, &"acme".parse().unwrap(), ScheduleId(7));
        let failed = outcome(Proposed::Failed(ApiError::new(ApiError::BAD_REQUEST, "a bug")));
        assert!(matches!(failed, Some(Outcome::Rejected(it)) if !is_transient(&it)));
        assert!(outcome(Proposed::Unknown("no quorum".to_owned())).is_none());
    }
}
