//! The rules for scheduled changes.
//!
//! A command is planned when it is scheduled, so that its author learns at once if it is invalid.
//! It is planned again at its due time, with the rights that the author has then. Its changes and
//! the schedule's new status are one log entry, so it runs exactly once.

use std::borrow::Cow;
use std::sync::Arc;

use super::draft::Draft;
use super::objects::list_names;
use super::{Origin, Plan, org as org_of, planned};
use crate::authority::visibility::{Viewer, visible};
use crate::limits::{
    SCHEDULE_AHEAD_MS_MAX, SCHEDULE_BYTES_MAX, SCHEDULES_FINISHED_MAX, SCHEDULES_MAX,
    SCHEDULES_OF_ONE_MAX, TEXT_CHARS_MAX,
};
use crate::model::command::Actor;
use crate::model::ids::{CredentialId, OrgCode, Tick};
use crate::model::moment::moment;
use crate::model::mutation::{Deferred, Mutation, Nesting, Operation, Submission};
use crate::model::name::{Name, abbreviate};
use crate::model::object::Credential;
use crate::model::outcome::{NewerCode, Rejection, RejectionCode};
use crate::model::place::Bounds;
use crate::model::schedule::{Failure, Schedule, ScheduleId, ScheduleStatus};
use crate::model::state::{OrgState, State};
use crate::model::stored::{Delta, Record, RecordId, RecordValue, Stored};
use crate::model::{codec, not_found};

/// What a mutation would do at its due time if the policy stayed as it is.
pub(super) fn outcome(
    state: &State,
    submission: Submission<'_>,
    scheduled: &Mutation,
    due: Tick,
) -> Result<Plan, Rejection> {
    plan_scheduled(state, submission.nested(scheduled), due, Origin::Scheduled)
}

/// Names the pending schedules of a credential that is being revoked.
pub(super) fn warn_of_revocation(draft: &mut Draft<'_>, credential: &Credential) {
    let state = draft.state;
    let all = state.pending_schedules.iter();
    let all = all.filter_map(|(_, id, org)| Some(state.orgs.get(org)?.records.schedule(*id)?.1));
    let ids: Vec<String> =
        all.filter(|it| it.credential == credential.id).map(|it| it.id.to_string()).collect();
    if ids.is_empty() {
        return;
    }
    let effect = match state.sign_in_of(credential) {
        Some(_) => "the schedules of this sign-in still run; if it was stolen, cancel them",
        None => "the schedules of this credential will fail; cancel them, and schedule them again",
    };
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    draft.warn(format!("{effect}: {}", list_names(&ids)));
}

pub(super) fn create(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    origin: Origin<'_>,
    code: &OrgCode,
    scheduled: &Deferred,
    due: Tick,
    time_zone: Option<&Arc<str>>,
) -> Result<(), Rejection> {
    let (state, org) = (draft.state, org_of(draft.state, code)?);
    let approved = matches!(origin, Origin::Pending(_));
    let author = Viewer::of_actor(state, submission.actor).ok_or_else(|| not_found::org(code))?;
    check_schedulable(code, scheduled)?;
    check_time(due, time_zone, draft.now())?;
    // An approval is also planned as the approver, whose credential is not needed later.
    if !approved {
        check_credential_lasts(state, &author.credential, due)?;
    }
    let plan = outcome(state, submission, &scheduled.mutation, due)?;
    check_count(state, org, &author)?;
    if plan.changes.is_empty() {
        draft.warn("the change would have no effect on the current policy");
    }
    draft.depend_on(plan.reads, plan.warnings);
    let finished: Vec<ScheduleId> =
        schedules(org).filter(|it| !it.status.is_open()).map(|it| it.id).collect();
    for id in finished.iter().rev().skip(SCHEDULES_FINISHED_MAX) {
        draft.remove(&RecordId::Schedule(*id).object_id(code));
    }
    let schedule = Schedule {
        id: ScheduleId(draft.new_meta().revision.0),
        due,
        time_zone: time_zone.cloned(),
        command: scheduled.sent.clone(),
        user: author.user().cloned(),
        credential: author.credential,
        reason: submission.reason.cloned(),
        approved,
        status: ScheduleStatus::Pending,
        failure: None,
    };
    put(draft, org, schedule);
    Ok(())
}

/// The author and owners can cancel a schedule, and so can whoever could make the change. Reversing
/// an approved decision needs approval too.
pub(super) fn cancel(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    origin: Origin<'_>,
    code: &OrgCode,
    id: ScheduleId,
) -> Result<(), Rejection> {
    let (state, org) = (draft.state, org_of(draft.state, code)?);
    let object = RecordId::Schedule(id).object_id(code);
    let viewer = Viewer::of_actor(state, submission.actor).filter(|it| visible(it, state, &object));
    let ((_, schedule), viewer) =
        org.records.schedule(id).zip(viewer).ok_or_else(|| unknown(id))?;
    if !schedule.is_made_by(&viewer.principal) && !viewer.sees_all(state, code.as_str()) {
        outcome(state, submission, &Mutation::from(&*schedule.command), draft.now()).map_err(
            |why| {
                let message = format!(
                    "only the author, an owner, or someone who can make the change can cancel \
                 schedule {id}: {}",
                    why.message
                );
                Rejection::new(RejectionCode::Forbidden, message)
            },
        )?;
    }
    if schedule.status == ScheduleStatus::Done {
        return Err(finished(org, schedule));
    }
    if schedule.approved
        && schedule.status == ScheduleStatus::Pending
        && org.approval_required()
        && matches!(origin, Origin::Direct)
    {
        let message = format!(
            "schedule {id} was approved, so cancelling it requires approval too: submit the \
             cancellation as a proposal"
        );
        return Err(Rejection::new(RejectionCode::ApprovalRequired, message));
    }
    put(draft, org, Schedule { status: ScheduleStatus::Cancelled, ..schedule.clone() });
    Ok(())
}

pub(super) fn run(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    code: &OrgCode,
    id: ScheduleId,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    let schedule = pending(org, id)?;
    // Time limits take effect first, because one of them may end the author's rights.
    if draft.now() < schedule.due || draft.state.flipping(draft.now()).next().is_some() {
        return Err(Rejection::new(
            NewerCode::ScheduleNotDue,
            format!("schedule {id} is not due yet"),
        ));
    }
    let mutation = codec::decode(&schedule.command, draft.state.cluster_version)?.mutation;
    let (actor, reason) =
        (&Actor::Credential(schedule.credential.clone()), schedule.reason.as_ref());
    let as_author = Submission { actor, reason, ..submission.nested(&mutation) };
    // The organisation may have begun to require approval since the change was scheduled.
    let origin = if schedule.approved { Origin::Scheduled } else { Origin::Direct };
    let state = with_current_sign_in(draft.state, &schedule.credential);
    draft.take(plan_scheduled(&state, as_author, draft.now(), origin)?);
    put(draft, org, Schedule { status: ScheduleStatus::Done, ..schedule.clone() });
    Ok(())
}

pub(super) fn fail(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    id: ScheduleId,
    failure: &Failure,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    let message = failure.message.chars().take(TEXT_CHARS_MAX).collect::<String>().into();
    let failure = Some(Failure { code: failure.code.clone(), message });
    let schedule = pending(org, id)?.clone();
    put(draft, org, Schedule { status: ScheduleStatus::Failed, failure, ..schedule });
    Ok(())
}

/// Plans a scheduled mutation, and refuses results that cannot wait.
fn plan_scheduled(
    state: &State,
    submission: Submission<'_>,
    now: Tick,
    origin: Origin<'_>,
) -> Result<Plan, Rejection> {
    let plan = planned(state, submission, now, origin)?;
    let obstacle = |change: &Delta| match (&change.before, &change.after) {
        (None, Some(Stored::Credential(_))) => Some("it creates a secret"),
        (_, Some(Stored::Override(_))) => Some("break-glass access is for emergencies"),
        _ => change.changes_record().then_some("it is not a change of the policy"),
    };
    match plan.changes.iter().find_map(obstacle) {
        Some(why) => Err(not_schedulable(submission.mutation.operation().name, why)),
        None => Ok(plan),
    }
}

/// A sign-in lasts an hour and ends with each logout, so only its user's status and rights count.
/// Any other credential must still be valid.
fn with_current_sign_in<'a>(state: &'a State, id: &CredentialId) -> Cow<'a, State> {
    let Some(sign_in) = state.credentials.get(id).filter(|it| state.sign_in_of(it).is_some())
    else {
        return Cow::Borrowed(state);
    };
    let bounds = Bounds { not_before: None, not_after: Some(Tick(u64::MAX)) };
    let current = Credential { revoked: false, bounds, ..Credential::clone(sign_in) };
    let mut state = state.clone();
    state.put(&Stored::Credential(Arc::new(current)));
    Cow::Owned(state)
}

fn check_schedulable(own: &OrgCode, scheduled: &Deferred) -> Result<(), Rejection> {
    let Operation { name, org, nesting, .. } = scheduled.mutation.operation();
    match (org, nesting) {
        (Some(org), _) if org != own => return Err(not_found::org(org)),
        (None, _) | (_, Nesting::Nothing) => {
            return Err(not_schedulable(name, "it is not a change of the policy"));
        }
        (_, Nesting::Proposal) => {
            return Err(not_schedulable(name, "it needs its own entry in the audit log"));
        }
        (_, Nesting::Schedule | Nesting::Compound) => {}
    }
    let bytes = serde_json::to_vec(&scheduled.sent).map_or(usize::MAX, |json| json.len());
    if bytes > SCHEDULE_BYTES_MAX {
        let message = format!(
            "the change has {bytes} bytes, but the maximum for a scheduled change is \
             {SCHEDULE_BYTES_MAX}: split it"
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }
    Ok(())
}

fn check_time(due: Tick, time_zone: Option<&Arc<str>>, now: Tick) -> Result<(), Rejection> {
    if let Some(zone) = time_zone.filter(|zone| zone.parse::<Name>().is_err()) {
        let message =
            format!("invalid time zone `{}`: use a name such as `Europe/London`", abbreviate(zone));
        return Err(Rejection::new(RejectionCode::TextInvalid, message));
    }
    let latest = Tick(now.0.saturating_add(SCHEDULE_AHEAD_MS_MAX));
    if now < due && due <= latest {
        return Ok(());
    }
    let message = format!(
        "cannot schedule a change for {}: choose a time between {} and {}",
        moment(due),
        moment(now),
        moment(latest)
    );
    Err(Rejection::new(RejectionCode::LifetimeInvalid, message))
}

fn check_credential_lasts(state: &State, id: &CredentialId, due: Tick) -> Result<(), Rejection> {
    let credential = state.credentials.get(id).filter(|it| state.sign_in_of(it).is_none());
    let Some(expiry) = credential.and_then(|it| it.bounds.not_after).filter(|at| *at <= due) else {
        return Ok(());
    };
    let message = format!(
        "your credential `{id}` expires at {}, before the change is due: schedule it with a \
         credential that lasts longer",
        moment(expiry)
    );
    Err(Rejection::new(RejectionCode::LifetimeInvalid, message))
}

fn check_count(state: &State, org: &OrgState, author: &Viewer) -> Result<(), Rejection> {
    let open = || schedules(org).filter(|schedule| schedule.status.is_open());
    // Somebody with few rights must not keep all others from scheduling.
    let is_limited = !author.sees_all(state, org.org.org.as_str());
    let (who, max) = if open().count() >= SCHEDULES_MAX {
        ("the organisation already has", SCHEDULES_MAX)
    } else if is_limited
        && open().filter(|it| it.is_made_by(&author.principal)).count() >= SCHEDULES_OF_ONE_MAX
    {
        ("you already have", SCHEDULES_OF_ONE_MAX)
    } else {
        return Ok(());
    };
    let message = format!("{who} {max} pending or failed schedules: cancel some first");
    Err(Rejection::new(RejectionCode::TooMany, message))
}

fn schedules(org: &OrgState) -> impl Iterator<Item = &Schedule> {
    org.records.schedules().map(|(_, schedule)| schedule)
}

fn pending(org: &OrgState, id: ScheduleId) -> Result<&Schedule, Rejection> {
    let (_, schedule) = org.records.schedule(id).ok_or_else(|| unknown(id))?;
    if schedule.status == ScheduleStatus::Pending {
        Ok(schedule)
    } else {
        Err(finished(org, schedule))
    }
}

fn put(draft: &mut Draft<'_>, org: &OrgState, schedule: Schedule) {
    let (org, value, meta) =
        (org.org.org.clone(), RecordValue::Schedule(schedule), draft.new_meta());
    draft.put(Record { org, value, meta }.into());
}

fn unknown(id: ScheduleId) -> Rejection {
    Rejection::new(NewerCode::ScheduleUnknown, format!("schedule {id} not found"))
}

fn finished(org: &OrgState, schedule: &Schedule) -> Rejection {
    let id = schedule.id;
    let message = match org.records.schedule(id).filter(|_| schedule.status == ScheduleStatus::Done)
    {
        Some((record, _)) => {
            format!("schedule {id} has already run: undo revision {} instead", record.meta.revision)
        }
        None => format!("schedule {id} is not pending, but {}", schedule.status.as_str()),
    };
    Rejection::new(NewerCode::ScheduleFinished, message)
}

fn not_schedulable(name: &str, why: &str) -> Rejection {
    let message = format!("`{name}` cannot be scheduled, because {why}: submit it directly");
    Rejection::new(RejectionCode::WrongKind, message)
}
