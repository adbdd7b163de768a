//! Changes that void pending work, or give it a warning. Each of them names that work.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, Tick};
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::object::{Delta, Object, Record, RecordValue};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::schedule::Failure;
use bailiwick_model::state::{OrgState, State};

use super::{Pending, limit_replanning, references, revocations};
use crate::Plan;
use crate::draft::Draft;
use crate::identity::credentials::is_open_invitation;
use crate::objects::list_items;
use crate::workflow::{requests, schedules};

/// What becomes of voided work, and what to do about it.
const CONSEQUENCE: &str = "a voided schedule fails, and raises the alarm `schedule_failed` until it \
                           is cancelled; submit again what is still wanted";

/// Fails the work that a revoked credential, or a suspended or removed user, has submitted or
/// approved. This cannot wait for the due time: the user may have been resumed by then, and a
/// revoked sign-in looks like one that has logged out.
///
/// An operator's work can be in any organisation, so it stays pending, and fails when it is due.
pub(crate) fn fail_distrusted(draft: &mut Draft<'_>, submission: Submission<'_>) {
    let state = draft.state;
    if state.replays_version_1() {
        return;
    }

    let mut distrusted: Vec<_> = leavers(draft).flat_map(|it| state.credentials_of(it)).collect();
    if let Mutation::Basic(Command::RevokeCredential { id }) = submission.mutation {
        distrusted.extend(state.credentials.get(id));
    }
    let Some(org) = distrusted.iter().find_map(|it| state.orgs.get(it.kind.org()?)) else { return };
    let distrusted: BTreeSet<&CredentialId> = distrusted.iter().map(|it| &it.id).collect();

    let mut kept = Vec::new();
    let mut voided = Vec::new();
    for work in still_pending(draft, org) {
        if !work.credentials(state).any(|id| distrusted.contains(id)) {
            continue;
        }
        if work.is_unconditional() || suspend_instead_of_removing(draft, work) {
            kept.push(work.id());
        } else {
            voided.push(work);
        }
    }

    let failure = Failure {
        code: RejectionCode::CredentialRefused.as_str().into(),
        message: "its author or approver was suspended or removed, or their credential was revoked"
            .into(),
    };
    let what = "that the user or credential submitted or approved";
    void(draft, submission.actor, &voided, &failure, what);

    if !kept.is_empty() {
        draft.warn(format!(
            "the schedules of the user or credential that take access away, with a suspension in \
             place of a user's removal, still run unless they are cancelled: {}",
            describe(state, submission.actor, kept)
        ));
    }
}

/// Turns the scheduled removal of a user into their suspension. Returns whether the work was one.
fn suspend_instead_of_removing(draft: &mut Draft<'_>, work: Pending<'_>) -> bool {
    let Pending::Schedule(org, schedule) = work else { return false };
    let Some(suspension) = revocations::as_suspension(schedule) else { return false };

    let value = RecordValue::Schedule(suspension);
    draft.put(Record { org: org.clone(), value, meta: draft.new_meta() }.into());
    true
}

/// Fails the work that would resume a user whom the draft suspends. A return from leave that was
/// planned earlier must not reverse a dismissal.
pub(crate) fn fail_resumptions(draft: &mut Draft<'_>, submission: Submission<'_>) {
    let state = draft.state;
    if state.replays_version_1() {
        return;
    }

    let mut suspended = BTreeSet::from_iter(revocations::suspended(state, submission.mutation));
    if !matches!(submission.mutation, Mutation::RunSchedule { .. }) {
        suspended.extend(leavers(draft));
    }
    let Some(org) = suspended.iter().find_map(|id| state.orgs.get(id.org()?)) else { return };

    let resumes_any = |work: &Pending<'_>| {
        revocations::resumed_users(&work.mutation()).iter().any(|user| suspended.contains(user))
    };
    let voided = Vec::from_iter(still_pending(draft, org).filter(resumes_any));

    let failure = Failure {
        code: RejectionCode::Conflict.as_str().into(),
        message: "a user whom it resumes was suspended or removed after it was submitted".into(),
    };
    void(draft, submission.actor, &voided, &failure, "that would resume the user");
}

/// The users whom the draft suspends or removes.
fn leavers(draft: &Draft<'_>) -> impl Iterator<Item = ObjectId> {
    draft.changes().iter().filter(|change| stops_user(change)).filter_map(Delta::id)
}

/// The pending work that the draft does not settle.
fn still_pending<'a>(
    draft: &Draft<'_>,
    org: &'a OrgState,
) -> impl Iterator<Item = Pending<'a>> + use<'a> {
    let changed: BTreeSet<ObjectId> = draft.changes().iter().filter_map(Delta::id).collect();
    Pending::all(org).filter(move |work| !changed.contains(&work.id()))
}

/// Removes proposals and fails schedules. `what` describes them in the warning.
fn void(draft: &mut Draft<'_>, actor: &Actor, work: &[Pending<'_>], failure: &Failure, what: &str) {
    if work.is_empty() {
        return;
    }

    for item in work {
        match item {
            Pending::Proposal(_) => draft.remove(&item.id()),
            Pending::Schedule(org, it) => schedules::put_failed(draft, org, it, failure.clone()),
        }
    }

    let names = describe(draft.state, actor, work.iter().map(|item| item.id()));
    draft.warn(format!("this change voids the pending work {what}: {names}; {CONSEQUENCE}"));
}

/// Whether there is any pending work that a mutation could void.
pub(crate) fn may_void(state: &State, mutation: &Mutation) -> bool {
    if state.replays_version_1() {
        return false;
    }

    // A mutation without an organisation can affect any of them.
    let Some(org) = mutation.operation().org else { return true };
    state.orgs.get(org).is_some_and(|org| Pending::all(org).next().is_some())
}

/// Names the pending work that could take effect before a plan, but not after it. The plan takes
/// effect at `from`, so schedules that are due earlier are safe.
pub(crate) fn warn_of_voided(
    state: &State,
    actor: &Actor,
    plan: &Plan,
    now: Tick,
    from: Tick,
) -> Vec<Arc<str>> {
    let Some(after) = plan.after.as_ref() else { return Vec::new() };
    let mut work: Vec<Pending<'_>> =
        affected_orgs(after, &plan.changes).flat_map(Pending::all).collect();
    work.retain(|work| !matches!(work, Pending::Schedule(_, schedule) if schedule.due <= from));
    if work.is_empty() {
        return Vec::new();
    }

    keep_exposed(state, &plan.changes, &mut work);
    let unchecked = limit_replanning(state, &mut work);

    let mut voided = Vec::new();
    let mut warnings = Vec::new();
    for work in work {
        match effect_on(work, state, after, actor, now) {
            Effect::None => {}
            Effect::Voids => voided.push(work.id()),
            Effect::AddsWarnings(added) => {
                warnings.extend(added.iter().filter_map(|it| pass_on(work, state, actor, it)));
                warnings.dedup();
            }
        }
    }

    if !voided.is_empty() {
        let names = describe(state, actor, voided);
        warnings.push(format!("this change voids pending work: {names}; {CONSEQUENCE}"));
    }
    if unchecked > 0 {
        warnings.push(format!(
            "this change may void pending proposals or schedules: {unchecked} were not checked, \
             because there are too many"
        ));
    }
    warnings.into_iter().map(Arc::from).collect()
}

/// Keeps the work that existed before the changes, and that they could affect. Work that involves a
/// changed object goes first, because not all work may be planned again.
fn keep_exposed(before: &State, changes: &[Delta], work: &mut Vec<Pending<'_>>) {
    let mut changed: BTreeSet<ObjectId> =
        changes.iter().filter_map(Delta::id).map(ObjectId::subject).collect();
    changed.extend(changes.iter().filter_map(invited_user));
    let may_affect_any = changes.iter().any(|change| !affects_only_itself(change));

    work.retain(|work| {
        (may_affect_any || involves_any(*work, before, &changed))
            && before.get(&work.id()).is_some()
    });
    work.sort_by_cached_key(|work| !involves_any(*work, before, &changed));
}

/// Whether work depends on one of the objects, or was submitted or approved with one of them.
fn involves_any(work: Pending<'_>, state: &State, objects: &BTreeSet<ObjectId>) -> bool {
    work.intent(state).is_some_and(|intent| !intent.objects.is_disjoint(objects))
        || work.credentials(state).any(|id| objects.contains(&ObjectId::Credential(id.clone())))
}

/// What a change does to one proposal or schedule.
enum Effect {
    None,
    Voids,
    AddsWarnings(Vec<Arc<str>>),
}

fn effect_on(work: Pending<'_>, before: &State, after: &State, actor: &Actor, now: Tick) -> Effect {
    if work.is_request(before) && loses_premise(work, before, after) {
        return Effect::Voids;
    }

    // Most work succeeds without a warning, and is then planned only once.
    let new = warnings_if_run(work, after, actor, now);
    if new.as_ref().is_some_and(Vec::is_empty) {
        return Effect::None;
    }
    match (warnings_if_run(work, before, actor, now), new) {
        (None, _) => Effect::None,
        (Some(_), None) => Effect::Voids,
        (Some(old), Some(new)) => {
            Effect::AddsWarnings(new.into_iter().filter(|it| !old.contains(it)).collect())
        }
    }
}

/// Tells an actor who sees some work of its new warning.
fn pass_on(work: Pending<'_>, state: &State, actor: &Actor, warning: &str) -> Option<String> {
    let id = work.id();
    let viewer = Viewer::of_actor(state, actor).filter(|viewer| visible(viewer, state, &id))?;

    Some(if work.shares_warnings_with(state, &viewer) {
        format!("after this change, the pending `{id}` warns: {warning}")
    } else {
        format!("after this change, the pending `{id}` has a new warning: review it before it runs")
    })
}

/// Whether a change takes away something that a request names. Its actor may be unable to grant the
/// request, and planning it with other rights could reveal hidden objects.
fn loses_premise(request: Pending<'_>, before: &State, after: &State) -> bool {
    let mutation = request.mutation();
    references::is_any_lost(request, before, after)
        || requests::loses_origin(&mutation, before, after)
}

/// `None` if the work would fail.
fn warnings_if_run(
    work: Pending<'_>,
    state: &State,
    actor: &Actor,
    now: Tick,
) -> Option<Vec<Arc<str>>> {
    let state = work.when_due(state);

    // A request's author may not make the change. Planning it with the actor's rights tells the
    // actor nothing that a preview would not.
    let plan = if work.is_request(&state) {
        work.plan_as(&state, actor, now)
    } else {
        work.plan(&state, now)
    };
    plan.ok().map(|plan| plan.warnings)
}

/// The user whom a change invites. That can void work, because whoever invites a user can no longer
/// assign them a group through `may-assign`.
fn invited_user(change: &Delta) -> Option<ObjectId> {
    let Some(Object::Credential(credential)) = &change.after else { return None };
    is_open_invitation(credential).then(|| credential.kind.holder())
}

/// Whether a change suspends or removes a user.
fn stops_user(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(Object::User(new))) => old.active && !new.active,
        (Some(Object::User(_)), None) => true,
        _other => false,
    }
}

/// The organisations whose work the changes can void. The catalogue and the credentials of
/// operators matter to all of them.
fn affected_orgs<'a>(state: &'a State, changes: &[Delta]) -> impl Iterator<Item = &'a OrgState> {
    let mut codes: BTreeSet<&OrgCode> = changes.iter().filter_map(Delta::org).collect();
    if changes.iter().any(|change| change.org().is_none() && change.before.is_some()) {
        codes.extend(state.orgs.keys());
    }
    let orgs: Vec<&OrgState> =
        codes.iter().filter_map(|it| Some(&**state.orgs.get(*it)?)).collect();
    orgs.into_iter()
}

/// Whether a change matters only to work that involves the same object. These are the frequent
/// changes, so most plans have no work to plan again.
fn affects_only_itself(change: &Delta) -> bool {
    match (&change.before, &change.after) {
        (Some(Object::Store(old)), Some(Object::Store(new))) => {
            (&old.zone, &old.concept) == (&new.zone, &new.concept)
        }
        (None, Some(Object::Store(_))) | (_, Some(Object::Till(_) | Object::Credential(_))) => true,
        _other => match change.object() {
            Some(Object::Attachment(it)) => change.is_internal() || it.labels().is_some(),
            other => matches!(other, Some(Object::Proposal(_) | Object::Record(_))),
        },
    }
}

/// Lists the work that the actor sees, and counts the rest.
fn describe(state: &State, actor: &Actor, work: impl IntoIterator<Item = ObjectId>) -> String {
    let viewer = Viewer::of_actor(state, actor);
    let is_seen = |id: &ObjectId| viewer.as_ref().is_some_and(|viewer| visible(viewer, state, id));
    let (seen, hidden): (Vec<_>, Vec<_>) = work.into_iter().partition(is_seen);

    let names = list_items(&seen);
    match (seen.len(), hidden.len()) {
        (_, 0) => names,
        (0, hidden) => format!("{hidden} of the proposals and schedules that you cannot see"),
        (_, hidden) => format!("{names}, and {hidden} that you cannot see"),
    }
}
