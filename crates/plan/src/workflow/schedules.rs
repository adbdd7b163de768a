//! The rules for scheduled changes.
//!
//! A command is planned when it is scheduled, so that its author learns at once if it is invalid.
//! `deferred` plans it again at its due time. Its changes and the schedule's new status are one log
//! entry, so it runs exactly once.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::{Command, PutMode};
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, Tick};
use bailiwick_model::intent::Intent;
use bailiwick_model::limits::{
    SCHEDULE_AHEAD_MS_MAX, SCHEDULE_BYTES_MAX, SCHEDULES_FINISHED_MAX, TEXT_CHARS_MAX,
};
use bailiwick_model::local_limits::written_changes;
use bailiwick_model::moment::moment;
use bailiwick_model::mutation::{
    Deferred, Edit, Mutation, Nesting, Operation, Submission, Urgency,
};
use bailiwick_model::name::{Name, abbreviate};
use bailiwick_model::not_found;
use bailiwick_model::object::{
    Attachment, AttachmentKind, AttachmentValue, Delta, Object, Proposal, Record, RecordId,
    RecordValue,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::schedule::{Failure, Schedule, ScheduleId, ScheduleStatus};
use bailiwick_model::state::{OrgState, State};

use super::deferred::{self, Pending};
use super::patch;
use crate::draft::Draft;
use crate::objects::list_items;
use crate::{Origin, Plan, org as org_of, plan_with_origin, quotas};

/// What a scheduled mutation would do at its due time if the policy stayed as it is. Refuses
/// results that cannot wait.
pub(crate) fn outcome(
    state: &State,
    scheduled: Submission<'_>,
    due: Tick,
    intent: Option<&Intent>,
) -> Result<Plan, Rejection> {
    let differences = intent.map_or(&[][..], |intent| &intent.differences);
    let origin = Origin::Scheduled(differences, patch::Source::of(intent));
    let plan = plan_with_origin(state, scheduled, due, origin)?;

    match plan.changes.iter().find_map(why_not_schedulable) {
        Some(why) => Err(not_schedulable(scheduled.mutation.operation().name, why)),
        None => Ok(plan),
    }
}

fn why_not_schedulable(change: &Delta) -> Option<&'static str> {
    match (&change.before, &change.after) {
        (None, Some(Object::Credential(_))) => Some("it creates a secret"),
        (_, Some(Object::Override(_))) => Some("break-glass access is for emergencies"),
        _ => change.changes_record().then_some("it is not a change of the policy"),
    }
}

/// Plans a command for its due time, and stores it as a pending schedule.
pub(crate) fn create(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    origin: Origin<'_>,
    code: &OrgCode,
    scheduled: &Deferred,
    due: Tick,
    time_zone: Option<&Arc<str>>,
) -> Result<(), Rejection> {
    let state = draft.state;
    let org = org_of(state, code)?;
    let author = Viewer::of_actor(state, submission.actor).ok_or_else(|| not_found::org(code))?;
    check_schedulable(code, scheduled)?;
    state.cluster_version.require(scheduled.mutation.min_stored_version())?;
    check_time(due, time_zone, draft.now())?;

    // An approved schedule keeps the intent that was recorded when it was proposed.
    let proposed_intent = match origin {
        Origin::Pending(proposal) => Pending::Proposal(proposal).intent(state),
        Origin::Direct | Origin::NewProposal | Origin::Scheduled(..) | Origin::Part => None,
    };
    let nested = submission.nested(&scheduled.mutation);
    let plan = outcome(state, nested, due, proposed_intent)?;

    // Some mutations are authorized by their changes, so one without any has passed no check.
    if plan.changes.is_empty() && author.admin_rights(state).is_some_and(|it| it.only_views()) {
        let message = "you may not schedule this change: ask an owner";
        return Err(Rejection::new(RejectionCode::Forbidden, message));
    }

    let open = schedules(org).filter(|schedule| schedule.status.is_open());
    let are_own = open.map(|schedule| schedule.is_made_by(&author.principal));
    quotas::SCHEDULES.check(state, org, &author, are_own)?;

    let intent = match proposed_intent {
        Some(intent) => intent.clone(),
        None => Intent {
            differences: intended_differences(draft, org, nested, due, &plan, None)?,
            ..deferred::intent(state, &scheduled.mutation, &plan)
        },
    };
    check_has_effect(draft, &scheduled.mutation, &intent, &plan, proposed_intent.is_some())?;
    draft.depend_on(plan.reads, plan.warnings);

    prune_finished(draft, code, org);

    let schedule = Schedule {
        id: ScheduleId(draft.new_meta().revision.0),
        due,
        time_zone: time_zone.cloned(),
        command: scheduled.sent.clone(),
        user: author.user().cloned(),
        credential: author.credential,
        reason: submission.reason.cloned(),
        approved: matches!(origin, Origin::Pending(_)),
        status: ScheduleStatus::Pending,
        failure: None,
    };
    let id = Pending::Schedule(code, &schedule).id();
    put(draft, code, schedule);
    draft.attach(code, id, AttachmentValue::Intent(intent));
    Ok(())
}

/// Refuses a schedule that is limited to an empty difference. It is usually meant to reverse a
/// change that comes later, which would then stay in force.
fn check_has_effect(
    draft: &mut Draft<'_>,
    scheduled: &Mutation,
    intent: &Intent,
    plan: &Plan,
    is_approved: bool,
) -> Result<(), Rejection> {
    let is_limited = !intent.differences.is_empty();
    if !is_limited && plan.changes.is_empty() {
        draft.warn("the change would have no effect on the current policy");
    }
    if !is_limited || intent.differences.iter().any(|changes| !changes.is_empty()) {
        return Ok(());
    }

    let message = "the policy already is as this change would leave it, so its run would change \
                   nothing: to reverse another change, make or schedule that one first";
    if is_approved || is_import(scheduled) {
        draft.warn(message);
        return Ok(());
    }
    Err(Rejection::new(RejectionCode::NothingNamed, message))
}

/// Whether a mutation is a batch of an import, all of whose rows may be unchanged.
fn is_import(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Compound { parts, .. } => parts.iter().any(is_import),
        Mutation::Basic(Command::PutAllocations { .. }) => true,
        Mutation::Basic(
            Command::PutZones { mode, .. }
            | Command::PutConcepts { mode, .. }
            | Command::PutStores { mode, .. }
            | Command::PutTills { mode, .. }
            | Command::PutEndpoints { mode, .. }
            | Command::PutUsers { mode, .. },
        ) => *mode == PutMode::Import,
        _other => false,
    }
}

/// Removes all but the newest finished schedules.
fn prune_finished(draft: &mut Draft<'_>, code: &OrgCode, org: &OrgState) {
    let finished: Vec<ScheduleId> =
        schedules(org).filter(|it| !it.status.is_open()).map(|it| it.id).collect();
    for id in finished.iter().rev().skip(SCHEDULES_FINISHED_MAX) {
        draft.remove(&RecordId::Schedule(*id).object_id(code));
    }
}

/// If an approval has created a schedule, records its approver, and limits its run to what they
/// were shown. That can be less than was proposed, such as a copy of a user who has lost a right.
pub(crate) fn record_approval(
    draft: &mut Draft<'_>,
    approval: Submission<'_>,
    proposal: &Proposal,
    approver: &CredentialId,
) -> Result<(), Rejection> {
    let Some((target, proposed)) = deferred::new_intent(draft.changes()) else { return Ok(()) };
    let Mutation::Schedule { org, scheduled, due, .. } = Mutation::from(proposal) else {
        return Ok(());
    };
    let target = target.clone();
    let mut intent = Intent { approver: Some(approver.clone()), ..proposed.clone() };

    let scheduled = approval.nested(&scheduled.mutation);
    let shown = outcome(draft.state, scheduled, due, Some(&intent))?;
    let current = org_of(draft.state, &org)?;
    intent.differences =
        intended_differences(draft, current, scheduled, due, &shown, Some(&intent))?;

    let value = AttachmentValue::Intent(intent);
    let attachment = Attachment { org, target, value, meta: draft.new_meta() };
    draft.rewrite([(attachment.id(), Some(attachment.into()))].into());
    Ok(())
}

/// Returns the differences that limit the run of a new schedule, or none if it is not limited.
/// `plan` is the schedule's current outcome. The differences stay within those of `proposed`.
///
/// A schedule often reverses an earlier one, such as an allocation for the holidays, so it also
/// covers what it would change after the earlier schedules. A revocation is not limited: it removes
/// what it names, even if that is granted in the meantime.
fn intended_differences(
    draft: &mut Draft<'_>,
    org: &OrgState,
    scheduled: Submission<'_>,
    due: Tick,
    plan: &Plan,
    proposed: Option<&Intent>,
) -> Result<Vec<Vec<Delta>>, Rejection> {
    let Operation { edit, urgency, .. } = scheduled.mutation.operation();
    let state = draft.state;
    if edit == Edit::Exact
        || urgency == Urgency::Urgent
        || deferred::only_revokes(scheduled.mutation)
    {
        return Ok(Vec::new());
    }

    let mut differences = vec![patch::storable(&plan.changes)?];
    let mut earlier = due_by(org, due);
    if deferred::limit_replanning(state, &mut earlier) > 0 {
        draft.warn(
            "too many earlier schedules to take all into account: the run may leave an object \
             unchanged if it has the scheduled value now",
        );
    }

    if let Cow::Owned(later) = after_running(state, earlier, draft.now())
        && let Ok(Plan { mut changes, .. }) = outcome(&later, scheduled, due, proposed)
    {
        // The first difference already covers the objects that no earlier schedule changes.
        changes.retain(|change| change.id().is_some_and(|id| state.get(&id) != change.before));
        warn_of_reversal(draft, scheduled, &written_changes(&changes));
        differences.push(patch::storable(&changes)?);

        let origin = Origin::Scheduled(&differences, patch::Source::of(proposed));
        warn_of_conflict(draft, &later, scheduled, due, origin);
    }
    Ok(differences)
}

/// The pending schedules that are due by `time`, in the order in which they run.
pub(crate) fn due_by(org: &OrgState, time: Tick) -> Vec<Pending<'_>> {
    let mut due: Vec<_> =
        Pending::all(org).filter(|work| due_time(work).is_some_and(|due| due <= time)).collect();
    due.sort_by_key(due_time);
    due
}

/// Returns the state after some schedules. Those that would fail are skipped.
pub(crate) fn after_running<'a>(
    state: &'a State,
    schedules: Vec<Pending<'_>>,
    now: Tick,
) -> Cow<'a, State> {
    let mut state = Cow::Borrowed(state);
    for schedule in schedules {
        if let Ok(Plan { after: Some(after), .. }) = schedule.plan(&state, now) {
            state = Cow::Owned(after);
        }
    }
    state
}

fn due_time(work: &Pending<'_>) -> Option<Tick> {
    match work {
        Pending::Schedule(_, schedule) => Some(schedule.due),
        Pending::Proposal(_) => None,
    }
}

/// Warns if the run would conflict with what the earlier schedules leave.
fn warn_of_conflict(
    draft: &mut Draft<'_>,
    later: &State,
    scheduled: Submission<'_>,
    due: Tick,
    origin: Origin<'_>,
) {
    let run = plan_with_origin(later, scheduled, due, origin);
    if run.is_err_and(|rejection| rejection.code == RejectionCode::Conflict) {
        draft.warn(
            "the change conflicts with an earlier schedule, and will fail if that one runs: cancel \
             one of them",
        );
    }
}

/// Warns that the run can reverse earlier schedules. Names only objects that the actor sees.
fn warn_of_reversal(draft: &mut Draft<'_>, scheduled: Submission<'_>, changes: &[Delta]) {
    let state = draft.state;
    let Some(viewer) = Viewer::of_actor(state, scheduled.actor) else { return };
    let names: BTreeSet<String> = changes
        .iter()
        .filter_map(Delta::id)
        .map(ObjectId::subject)
        .filter(|id| visible(&viewer, state, id))
        .map(|id| id.to_string())
        .collect();

    if !names.is_empty() {
        let names = list_items(names);
        draft.warn(format!("the change can also reverse what earlier schedules do to {names}"));
    }
}

/// The author and owners can cancel a schedule, and so can whoever could make the change. Reversing
/// an approved decision needs approval too.
pub(crate) fn cancel(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    origin: Origin<'_>,
    code: &OrgCode,
    id: ScheduleId,
) -> Result<(), Rejection> {
    let state = draft.state;
    let org = org_of(state, code)?;
    let (_, schedule) = org.records.schedule(id).ok_or_else(|| unknown(id))?;

    // A schedule that the actor doesn't see is reported as missing.
    let object = RecordId::Schedule(id).object_id(code);
    let viewer = Viewer::of_actor(state, submission.actor)
        .filter(|viewer| visible(viewer, state, &object))
        .ok_or_else(|| unknown(id))?;
    deferred::check_takes_part(state, &viewer, &object)?;

    if !schedule.is_made_by(&viewer.principal) && !viewer.sees_all(state, code.as_str()) {
        check_could_make_change(draft, submission, schedule)?;
    }
    if schedule.status == ScheduleStatus::Done {
        return Err(not_pending(org, schedule));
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

    put(draft, code, Schedule { status: ScheduleStatus::Cancelled, ..schedule.clone() });
    Ok(())
}

/// Refuses a cancellation by an actor who could not make the scheduled change now.
fn check_could_make_change(
    draft: &Draft<'_>,
    submission: Submission<'_>,
    schedule: &Schedule,
) -> Result<(), Rejection> {
    let scheduled = Mutation::from(&*schedule.command);
    let Err(refusal) = outcome(draft.state, submission.nested(&scheduled), draft.now(), None)
    else {
        return Ok(());
    };

    let message = format!(
        "only the author, an owner, or someone who can make the change can cancel schedule {}: {}",
        schedule.id, refusal.message
    );
    Err(Rejection::new(RejectionCode::Forbidden, message))
}

/// Makes the change of a due schedule.
pub(crate) fn run(draft: &mut Draft<'_>, code: &OrgCode, id: ScheduleId) -> Result<(), Rejection> {
    let schedule = find_pending(org_of(draft.state, code)?, id)?;

    // Time limits take effect first, because one of them may end the author's rights.
    if draft.now() < schedule.due || draft.state.flipping(draft.now()).next().is_some() {
        return Err(Rejection::new(
            RejectionCode::ScheduleNotDue,
            format!("schedule {id} is not due yet"),
        ));
    }

    draft.take(Pending::Schedule(code, schedule).plan(draft.state, draft.now())?);
    put(draft, code, Schedule { status: ScheduleStatus::Done, ..schedule.clone() });
    Ok(())
}

/// Records why a schedule could not run. A user whom it was to remove is suspended instead.
pub(crate) fn fail(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    id: ScheduleId,
    failure: &Failure,
) -> Result<(), Rejection> {
    let schedule = find_pending(org_of(draft.state, code)?, id)?;

    let mut message = failure.message.to_string();
    if let Some(suspension) = deferred::as_suspension(schedule)
        && let Ok(plan) = Pending::Schedule(code, &suspension).plan(draft.state, draft.now())
    {
        draft.take(plan);
        message.insert_str(0, "the user was suspended instead of removed: ");
    }

    let message = message.chars().take(TEXT_CHARS_MAX).collect::<String>().into();
    put_failed(draft, code, schedule, Failure { code: failure.code.clone(), message });
    Ok(())
}

pub(crate) fn put_failed(
    draft: &mut Draft<'_>,
    org: &OrgCode,
    schedule: &Schedule,
    failure: Failure,
) {
    let failed =
        Schedule { status: ScheduleStatus::Failed, failure: Some(failure), ..schedule.clone() };
    put(draft, org, failed);
}

fn check_schedulable(schedule_org: &OrgCode, scheduled: &Deferred) -> Result<(), Rejection> {
    let Operation { name, org, nesting, .. } = scheduled.mutation.operation();
    match (org, nesting) {
        (Some(org), _) if org != schedule_org => return Err(not_found::org(org)),
        (None, _) | (_, Nesting::Nothing) => {
            return Err(not_schedulable(name, "it is not a change of the policy"));
        }
        (_, Nesting::Proposal) => {
            return Err(not_schedulable(name, "it needs its own entry in the audit log"));
        }
        (_, Nesting::Schedule | Nesting::Compound) => {}
    }

    if derives_rights_unchecked(&scheduled.mutation) {
        let message = "a move, copy or transfer cannot be scheduled together with a removal: \
                       schedule them separately";
        return Err(Rejection::new(RejectionCode::WrongKind, message));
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

/// Whether a compound change derives assignments from others, but would run without a stored
/// difference to limit them.
fn derives_rights_unchecked(mutation: &Mutation) -> bool {
    let Mutation::Compound { parts, .. } = mutation else { return false };
    mutation.operation().edit == Edit::Exact
        && parts.iter().any(|part| matches!(part, Mutation::Reassign { .. }))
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

fn schedules(org: &OrgState) -> impl Iterator<Item = &Schedule> {
    org.records.schedules().map(|(_, schedule)| schedule)
}

fn find_pending(org: &OrgState, id: ScheduleId) -> Result<&Schedule, Rejection> {
    let (_, schedule) = org.records.schedule(id).ok_or_else(|| unknown(id))?;
    if schedule.status == ScheduleStatus::Pending {
        Ok(schedule)
    } else {
        Err(not_pending(org, schedule))
    }
}

/// Stores a schedule. Its intent is needed only while it is pending.
fn put(draft: &mut Draft<'_>, org: &OrgCode, schedule: Schedule) {
    let intent = AttachmentKind::Intent.id(org, &RecordId::Schedule(schedule.id).object_id(org));
    let value = RecordValue::Schedule(schedule);
    draft.put(Record { org: org.clone(), value, meta: draft.new_meta() }.into());
    draft.remove(&intent);
}

fn unknown(id: ScheduleId) -> Rejection {
    Rejection::new(RejectionCode::ScheduleUnknown, format!("schedule {id} not found"))
}

fn not_pending(org: &OrgState, schedule: &Schedule) -> Rejection {
    let id = schedule.id;
    let message = match org.records.schedule(id) {
        Some((record, _)) if schedule.status == ScheduleStatus::Done => {
            format!("schedule {id} has already run: undo revision {} instead", record.meta.revision)
        }
        Some(_) | None => format!("schedule {id} is not pending, but {}", schedule.status.as_str()),
    };
    Rejection::new(RejectionCode::ScheduleFinished, message)
}

fn not_schedulable(name: &str, why: &str) -> Rejection {
    let message = format!("`{name}` cannot be scheduled, because {why}: submit it directly");
    Rejection::new(RejectionCode::WrongKind, message)
}
