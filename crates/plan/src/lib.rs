//! Plans a command: computes what it would change, or why it is refused. All rules of
//! administration are in this crate. Each is a function of the state and the envelope, so a
//! preview plans what the leader does.
//!
//! Start at `plan_with_origin`, which has the steps: authorize the actor, check that what the
//! actor had read is unchanged, compute the changes, complete them, and validate the result.

mod access;
mod attachments;
mod audit_retention;
mod collections;
mod compound;
mod dispatch;
mod draft;
mod erasure;
mod events;
pub mod execute;
mod identity;
mod invariants;
mod labels;
mod matrix_cells;
mod names;
mod objects;
mod orgs;
mod places;
mod policy_files;
mod quotas;
mod removals;
mod rows;
mod staff;
mod time;
mod version_gate;
mod warnings;
mod workflow;

use self::access::{catalogue, limits};
use self::identity::{credential_terms, credentials, directories, issuer_options, sign_ins};
use self::staff::{exclusions, former_users, placed_memberships, temporary_places};
use self::workflow::{deferred, patch, proposals, schedules};

use std::sync::Arc;

use bailiwick_decide::authority::authorize;
use bailiwick_decide::authority::place_view::PlaceView;
use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::{Actor, Command, Envelope};
use bailiwick_model::erasure::Erasure;
use bailiwick_model::ids::{ObjectId, OrgCode, Revision, Tick};
use bailiwick_model::mutation::{Mutation, Sender, Submission};
use bailiwick_model::name::check_text;
use bailiwick_model::object::{Delta, Proposal};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, State};
use bailiwick_model::{codec, not_found};

pub use access::groups::unallocated;
pub use access::routes::is_instance;
pub use collections::rebased;
use draft::Draft;
pub use events::ClusterEvent;
pub use names::find_bundle;
pub use rows::{RowFault, endpoint_id, faults};
pub use staff::periods::{lifted_end, union as union_of_periods};
pub use workflow::deferred::{Forecast, forecast, pending_resumptions, targets};
pub use workflow::proposals::could_decide;
pub use workflow::requests::can_be_requested;
pub use workflow::undo::{inverse, inverse_changes, is_undoable, undoes};

/// The result of planning a command.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// The changes, in the order in which they are applied. Empty if the command changes nothing.
    pub changes: Vec<Delta>,
    /// Objects that the plan depends on, with the revisions that changed them last. A client sends
    /// them with the command, which is then refused if any of them has changed since.
    pub reads: Vec<(ObjectId, Revision)>,
    /// Warnings for the actor about a command that isn't refused.
    pub warnings: Vec<Arc<str>>,
    /// The actor in words: `user:ID`, or the label of another credential.
    pub actor_label: Arc<str>,
    /// The state after the changes; `None` if there are no changes.
    pub after: Option<State>,
    /// The user whom executing the plan erases. `changes` and `after` are not redacted yet.
    pub erasure: Option<Erasure>,
}

/// Plans a command on a state at a moment of replicated time. A rejection changes nothing.
pub fn plan(state: &State, envelope: &Envelope, now: Tick) -> Result<Plan, Rejection> {
    with_decoded(state, envelope, |submission| plan_submission(state, submission, now))
}

/// Like [`plan`], for a command that is already decoded.
pub fn plan_submission(
    state: &State,
    submission: Submission<'_>,
    now: Tick,
) -> Result<Plan, Rejection> {
    let mut result = plan_directly(state, submission, now);

    let has_messages = !result.as_ref().is_ok_and(|plan| plan.warnings.is_empty());
    if has_messages
        && let Some(viewer) = Viewer::of_actor(state, submission.actor)
        && let Some(places) = PlaceView::of(&viewer, state)
    {
        redact(&mut result, &places.with_command(&submission.mutation.clone().into_command()));
    }
    result
}

/// Removes hidden places from the warnings of a plan, or from its rejection.
fn redact(result: &mut Result<Plan, Rejection>, places: &PlaceView) {
    match result {
        Ok(plan) => places.redact_all(&mut plan.warnings),
        Err(rejection) => places.redact_rejection(rejection),
    }
}

fn plan_directly(state: &State, submission: Submission<'_>, now: Tick) -> Result<Plan, Rejection> {
    let mut plan = plan_with_origin(state, submission, now, Origin::Direct)?;

    // Warn of the pending work that the change voids. Only administrators read warnings.
    if submission.mutation.operation().sender == Sender::Administrator
        && deferred::may_void(state, submission.mutation)
    {
        let voided = match deferred_outcome(state, submission, &plan, now)? {
            Some((outcome, due)) => {
                deferred::warn_of_voided(state, submission.actor, &outcome, now, due)
            }
            None => deferred::warn_of_voided(state, submission.actor, &plan, now, Tick(0)),
        };
        plan.warnings.extend(voided);
    }
    Ok(plan)
}

/// Like [`plan`], but a proposal or a schedule yields what its change would do to this state. Also
/// returns whether the command defers its change in that way.
pub fn plan_outcome(
    state: &State,
    envelope: &Envelope,
    now: Tick,
) -> Result<(Plan, bool), Rejection> {
    with_decoded(state, envelope, |submission| {
        let mut plan = plan_submission(state, submission, now)?;
        if let Some((outcome, _)) = deferred_outcome(state, submission, &plan, now)? {
            let warnings = warnings::deduplicated([outcome.warnings, plan.warnings].concat());
            plan = Plan { warnings, ..outcome };
        }

        let is_deferred =
            matches!(submission.mutation, Mutation::Propose { .. } | Mutation::Schedule { .. });
        Ok((plan, is_deferred))
    })
}

/// If a plan creates a proposal or a schedule, returns what that would do to this state, and from
/// when on.
fn deferred_outcome(
    state: &State,
    submission: Submission<'_>,
    plan: &Plan,
    now: Tick,
) -> Result<Option<(Plan, Tick)>, Rejection> {
    let intent = deferred::new_intent(&plan.changes).map(|(_, intent)| intent);
    let effective = state.effective_mutation(submission.mutation);

    let (mut outcome, from) = match (&*effective, submission.mutation) {
        (Mutation::Schedule { scheduled, due, .. }, _) => {
            let scheduled = submission.nested(&scheduled.mutation);
            (schedules::outcome(state, scheduled, *due, intent)?, *due)
        }
        // The author of a request must not learn what it would do.
        _ if intent.is_some_and(|intent| intent.is_request) => return Ok(None),
        (proposed, Mutation::Propose { org, .. }) => {
            (proposals::outcome(state, submission, org, proposed, now)?, Tick(0))
        }
        // If the organisation requires approval, approving a request turns it into a proposal.
        (requested, Mutation::Basic(Command::Approve { org, .. })) if intent.is_some() => {
            (proposals::outcome(state, submission, org, requested, now)?, Tick(0))
        }
        _immediate => return Ok(None),
    };

    // An approved proposal is no longer pending, so its own outcome cannot void it.
    if let Mutation::Basic(Command::Approve { org, proposal }) = submission.mutation
        && let Some(after) = &mut outcome.after
    {
        after.remove(&ObjectId::Proposal(org.clone(), *proposal));
    }
    Ok(Some((outcome, from)))
}

fn with_decoded<T>(
    state: &State,
    envelope: &Envelope,
    plan: impl FnOnce(Submission<'_>) -> Result<T, Rejection>,
) -> Result<T, Rejection> {
    let decoded = codec::decode(&envelope.command, state.cluster_version)?;
    plan(Submission::new(envelope, &decoded.mutation))
}

/// Where a mutation comes from.
#[derive(Clone, Copy)]
enum Origin<'a> {
    /// A client sent it to take effect at once.
    Direct,
    /// A client is proposing it.
    NewProposal,
    /// It is the mutation of a pending proposal.
    Pending(&'a Proposal),
    /// It is the mutation of a schedule, which is approved as a whole, with its differences.
    Scheduled(&'a [Vec<Delta>], patch::Source),
    /// It is a part of a compound change, which is approved as a whole.
    Part,
}

/// Plans a mutation of any origin. The order of the checks decides which rejection the actor gets.
fn plan_with_origin(
    state: &State,
    submission: Submission<'_>,
    now: Tick,
    origin: Origin<'_>,
) -> Result<Plan, Rejection> {
    let actor_label = authorize::authorize(state, submission)?;
    if matches!(origin, Origin::Direct) {
        proposals::check_approval_not_required(state, submission)?;
    }
    check_reads(state, submission)?;
    if let Some(reason) = submission.reason {
        check_text(reason).map_err(|why| {
            Rejection::new(RejectionCode::TextInvalid, format!("invalid reason: {why}"))
        })?;
    }

    let mut draft = Draft::new(state, now, actor_label.clone());
    dispatch::plan(&mut draft, submission, origin)?;
    complete(&mut draft, submission, origin)?;
    let mut plan = draft.finish(actor_label);

    if !plan.changes.is_empty() {
        let after = validate(state, submission, &plan.changes)?;
        // A compound change is checked for these as a whole, because a later part can take away
        // what an earlier one conflicts with.
        if !matches!(origin, Origin::Part) && *submission.actor != Actor::System {
            exclusions::check(state, &after, &plan.changes, now)?;
            access::conditions::check_new(state, &after, submission.mutation, &plan.changes)?;
            access::fallbacks::check(state, &after, submission.mutation, &plan.changes)?;
            access::trials::check_not_opened(state, &after, submission.mutation, &plan.changes)?;
        }
        plan.after = Some(after);
    }

    plan.warnings = warnings::of_plan(state, submission, origin, &plan);
    Ok(plan)
}

/// Adds what follows from the draft's changes, whichever mutation made them. Each step sees the
/// changes of the previous ones.
fn complete(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    origin: Origin<'_>,
) -> Result<(), Rejection> {
    let Submission { actor, mutation, .. } = submission;

    // A deferred change is reduced to what was intended. A new one is checked for credentials that
    // its actor must not create.
    match (origin, mutation) {
        (Origin::Pending(proposal), _) => patch::rebase(draft, proposal, mutation)?,
        (Origin::Scheduled(differences @ [_, ..], source), _) => {
            patch::reduce(draft, mutation, differences, source)?
        }
        // An owner approves an operator's binding, which was checked when it was proposed.
        (_, Mutation::Basic(Command::Approve { .. })) => {}
        // A compound change is checked as a whole, and a schedule cannot create a credential.
        (Origin::Part | Origin::Scheduled(..), _) => {}
        (Origin::Direct | Origin::NewProposal, _) => {
            credential_terms::check_bindings(draft, actor)?;
            sign_ins::check_no_own_credential(draft, actor)?;
        }
    }
    if !matches!(mutation, Mutation::SignIn { .. }) {
        sign_ins::check_records_unchanged(draft)?;
    }

    // Update the attachments that depend on the changed users and issuers.
    directories::track_suspensions(draft, mutation.suspended());
    issuer_options::follow_issuers(draft);
    // A tick settles users itself, at the time that it advances to.
    if !matches!(mutation, Mutation::Basic(Command::Tick { .. })) {
        temporary_places::follow(draft)?;
        placed_memberships::follow(draft);
    }

    // A compound change is expanded as a whole, after its stored difference has been applied.
    if !matches!(origin, Origin::Part) {
        limits::follow(draft, actor)?;
    }

    // Only the outermost plan fails pending work, since it has the changes of all nested ones.
    if matches!(origin, Origin::Direct) {
        deferred::fail_distrusted(draft, submission);
        deferred::fail_resumptions(draft, submission);
    }

    former_users::remember(draft, mutation);
    attachments::record_authors(draft, actor);
    attachments::remove_with_targets(draft);
    attachments::warn_of_effects(draft);

    credentials::revoke_outdated_invitations(draft);
    // A directory sees no credentials, but a leaver's invitations must be revoked all the same.
    let is_provision = matches!(mutation, Mutation::Provision { .. });
    let viewer = if is_provision { &Actor::System } else { actor };
    credentials::revoke_invitations_by_distrusted(draft, viewer);
    credentials::warn_of_open_invitations(draft, actor);

    catalogue::warn_of_cells(draft);
    Ok(())
}

/// Checks the changes against the actor's rights and the rules. Returns the state after them.
fn validate(
    state: &State,
    submission: Submission<'_>,
    changes: &[Delta],
) -> Result<State, Rejection> {
    let mut after = state.clone();
    changes.iter().for_each(|change| after.apply(change));

    authorize::check_plan(state, &after, submission, changes)?;

    // The cluster's own changes, such as the passing of time, cannot be refused.
    if *submission.actor != Actor::System {
        invariants::check(state, &after, changes).map_err(|rejection| {
            policy_files::name_object(rejection, submission.mutation, state, &after, changes)
        })?;
        version_gate::check_changes(state.cluster_version, changes)?;
    }

    authorize::check_self_lockout(state, &after, submission.actor)?;
    Ok(after)
}

/// Checks that the objects that the actor had read haven't changed. An object that the actor
/// doesn't see counts as absent. Otherwise a wrong claim about having read an object would reveal
/// whether it exists.
fn check_reads(state: &State, submission: Submission<'_>) -> Result<(), Rejection> {
    let viewer = Viewer::of_actor(state, submission.actor);
    let is_visible =
        |id: &ObjectId| viewer.as_ref().is_none_or(|viewer| visible(viewer, state, id));
    let current_revision = |id: &ObjectId| {
        let object = state.get(id).filter(|_| is_visible(id));
        object.map_or(Revision(0), |object| object.meta().revision)
    };

    let changed: Vec<&ObjectId> = submission
        .reads
        .iter()
        .filter(|(id, revision)| current_revision(id) != *revision)
        .map(|(id, _)| id)
        .collect();
    if changed.is_empty() {
        return Ok(());
    }

    Err(Rejection::new(
        RejectionCode::Conflict,
        "objects that this change depends on have changed since they were read: read them again \
         and retry",
    )
    .with_examples(changed))
}

/// Finds the organisation that a command names, or rejects the command.
fn org<'a>(state: &'a State, org: &OrgCode) -> Result<&'a OrgState, Rejection> {
    state.orgs.get(org).map(|org| &**org).ok_or_else(|| not_found::org(org))
}
