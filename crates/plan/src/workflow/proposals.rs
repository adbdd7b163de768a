//! Proposals: in an org that requires it, a change takes effect only when a second person approves
//! it.
//!
//! A command is planned when it is proposed, so that its proposer learns at once if it would be
//! refused. `deferred` plans it again when it is approved.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::authorize;
use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::credential::Principal;
use bailiwick_model::ids::*;
use bailiwick_model::limits::{PROPOSAL_MS, PROPOSAL_MS_MAX};
use bailiwick_model::mutation::{Approval, Deferred, Mutation, Nesting, Operation, Submission};
use bailiwick_model::not_found;
use bailiwick_model::object::*;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::{OrgState, Person, State};

use super::deferred::{self, Pending};
use super::{patch, requests, schedules};
use crate::draft::Draft;
use crate::{Origin, Plan, org as org_of, plan_with_origin, quotas};

/// How to recover if no owner of an organisation can use their credentials.
const LOST_CREDENTIALS_HINT: &str = "if the organisation's owners have lost their credentials, \
                                     revoke those so that an operator can invite an owner without \
                                     approval";

/// The most objects in a proposal that is planned once for each admin who might approve it.
const CHECKED_OBJECTS_MAX: usize = 100;

/// Refuses a command that needs approval and doesn't come from a proposal.
pub(crate) fn check_approval_not_required(
    state: &State,
    submission: Submission<'_>,
) -> Result<(), Rejection> {
    let Operation { name, org, approval, .. } = submission.mutation.operation();
    let Some(org) = org.and_then(|org| state.orgs.get(org)) else { return Ok(()) };
    if !org.approval_required() || approval == Approval::Exempt {
        return Ok(());
    }

    let mut message = format!(
        "organisation `{}` requires approval for `{name}`: submit the change as a proposal",
        org.org.org
    );
    if restores_owner_access(org, submission.mutation) && is_operator(state, submission.actor) {
        // Nobody is left who could approve it.
        if state.owners_who_sign_in(org).next().is_none() {
            return require_reason(
                submission,
                "no owner can sign in, so this change needs no approval, but it requires a reason",
            );
        }
        message = format!("{message}; {LOST_CREDENTIALS_HINT}");
    }
    Err(Rejection::new(RejectionCode::ApprovalRequired, message))
}

fn is_operator(state: &State, actor: &Actor) -> bool {
    Viewer::of_actor(state, actor).is_some_and(|viewer| viewer.principal == Principal::Operator)
}

/// Refuses a submission whose reason is missing or blank.
fn require_reason(submission: Submission<'_>, message: &'static str) -> Result<(), Rejection> {
    if submission.reason.is_none_or(|reason| reason.trim().is_empty()) {
        return Err(Rejection::new(RejectionCode::ReasonRequired, message));
    }
    Ok(())
}

/// Whether a command resumes the organisation or an owner, or invites an owner.
fn restores_owner_access(org: &OrgState, mutation: &Mutation) -> bool {
    let is_owner = |user| org.users.get(user).is_some_and(|user| user.user_type == UserType::Owner);
    match mutation {
        Mutation::Basic(Command::Resume { target: ObjectId::Org(_) }) => true,
        Mutation::Basic(
            Command::Resume { target: ObjectId::User(_, user) } | Command::Invite { user, .. },
        ) => is_owner(user),
        _other => false,
    }
}

/// Warns if a suspension or revocation leaves too few owners to approve changes.
pub(crate) fn warn_of_too_few_approvers(
    state: &State,
    after: &State,
    mutation: &Mutation,
) -> Option<Arc<str>> {
    let code = match mutation {
        Mutation::Basic(Command::RemoveIssuer { org, .. }) => org,
        Mutation::Basic(Command::RevokeCredential { id }) => {
            state.credentials.get(id)?.kind.org()?
        }
        other if !other.suspended().is_empty() => other.operation().org?,
        _other => return None,
    };

    let owners_before = count_approvers(state, code);
    let owners_left = count_approvers(after, code);
    if !after.orgs.get(code)?.approval_required() || owners_left >= owners_before {
        return None;
    }

    let who = if owners_left == 0 { "no owner" } else { "only one owner" };
    let warning = format!(
        "{who} of organisation `{code}` can sign in now, but changes there require a second \
         person's approval"
    );
    Some(warning.into())
}

/// Counts the owners who can sign in, up to the two that approval needs. Owners who cannot approve
/// each other's changes count as one.
fn count_approvers(state: &State, org: &OrgCode) -> usize {
    let Some(org) = state.orgs.get(org) else { return 0 };

    let mut found: Vec<BTreeSet<Person<'_>>> = Vec::new();
    for owner in state.owners_who_sign_in(org) {
        let holder = ObjectId::User(owner.org.clone(), owner.id.clone());
        let sign_ins = state.credentials_of(holder.clone()).filter(|it| state.is_refreshable(it));
        for credential in state.valid_credentials_of(holder).chain(sign_ins) {
            let approvers = possible_approvers(state, credential);
            if found.iter().any(|others| others.is_disjoint(&approvers)) {
                return 2;
            }
            found.push(approvers);
        }
    }
    found.len().min(1)
}

/// Everyone who counts as the proposer of a change.
fn possible_proposers<'a>(state: &'a State, proposal: &Proposal) -> BTreeSet<Person<'a>> {
    // Without required approval, the creator of a key can make the change alone anyway. An approved
    // schedule, however, still runs once approval is required.
    let needs_two = state.orgs.get(&proposal.org).is_some_and(|org| org.approval_required())
        || matches!(Mutation::from(proposal), Mutation::Schedule { .. });
    // A request carries no authority: it becomes its approver's proposal.
    if !needs_two || Pending::Proposal(proposal).is_request(state) {
        return BTreeSet::new();
    }

    state.credentials.get(&proposal.maker).map(|it| state.possible_holders(it)).unwrap_or_default()
}

/// Everyone who counts as the approver when a credential approves. An operator who has created a
/// user's credential does not, because operators create the first credentials of every organisation.
fn possible_approvers<'a>(state: &'a State, credential: &'a Credential) -> BTreeSet<Person<'a>> {
    let mut people = state.possible_holders(credential);
    if credential.person() != Some(Person::Operator) {
        people.remove(&Person::Operator);
    }
    people
}

/// Refuses an approval if one person may hold both its credential and the proposal's.
fn check_second_person(
    state: &State,
    proposal: &Proposal,
    approver: &Viewer,
) -> Result<(), Rejection> {
    let Some(credential) = state.credentials.get(&approver.credential) else { return Ok(()) };
    let proposers = possible_proposers(state, proposal);
    if proposers.is_disjoint(&possible_approvers(state, credential)) {
        return Ok(());
    }

    let maker = &proposal.maker;
    let message = if credential.person().is_some_and(|person| proposers.contains(&person)) {
        format!(
            "this change was proposed with credential `{maker}`, which you created, directly or \
             through another credential, so you count as its proposer: ask someone else to \
             approve it"
        )
    } else {
        format!(
            "a creator of your credential `{}` holds or created `{maker}`, which proposed this \
             change, so one person could be using both: ask someone else to approve it, or have \
             another owner or a platform operator invite you",
            credential.id
        )
    };
    Err(Rejection::new(RejectionCode::ApproverConflict, message))
}

/// Checks that at least two owners can sign in, so that they can approve each other's changes.
/// Applies when an org begins to require approval.
pub(crate) fn check_two_approvers(state: &State, org: &OrgState) -> Result<(), Rejection> {
    let code = &org.org.org;
    if count_approvers(state, code) >= 2 {
        return Ok(());
    }

    let owners = state.owners_who_sign_in(org).take(2).count();
    let message = if owners >= 2 {
        format!(
            "the owners of organisation `{code}` count as one person, because one created the \
             credentials of another, but approval requires two: invite that owner, and have them \
             sign in first"
        )
    } else {
        format!(
            "organisation `{code}` has {} active owner with a credential, but approval requires \
             two: add and invite another owner first",
            if owners == 0 { "no" } else { "one" }
        )
    };
    Err(Rejection::new(RejectionCode::ApproversRequired, message))
}

/// Plans a command, and stores it as a proposal if it would change anything.
pub(crate) fn propose(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    org: &OrgCode,
    proposed: &Deferred,
    lasts_ms: Option<u64>,
) -> Result<(), Rejection> {
    let state = org_of(draft.state, org)?;
    let lasts_ms = lasts_ms.unwrap_or(PROPOSAL_MS);
    check_lifetime(lasts_ms)?;
    draft.state.cluster_version.require(proposed.mutation.min_stored_version())?;

    // A request has no plan, because its proposer may not make the change.
    let plan = match outcome(draft.state, submission, org, &proposed.mutation, draft.now()) {
        Err(refusal) if requests::is_possible(draft.state, proposed, &refusal) => None,
        planned => Some(planned?),
    };
    let is_request = plan.is_none();

    let proposer = Viewer::of_actor(draft.state, submission.actor)
        .ok_or_else(|| not_found::proposal(submission.request_id))?;
    check_quota(draft.state, state, &proposer, is_request)?;

    let intent = match &plan {
        None => requests::intent(draft, &proposer, &proposed.mutation)?,
        Some(plan) if plan.changes.is_empty() => {
            draft.warn("the change would have no effect, so no proposal was created");
            return Ok(());
        }
        // A proposed schedule has an intent already, which its approval passes on.
        Some(plan) => match deferred::new_intent(&plan.changes) {
            Some((_, intent)) => intent.clone(),
            None => deferred::intent(draft.state, &proposed.mutation, plan),
        },
    };

    let mut proposal = Proposal {
        org: org.clone(),
        id: submission.request_id,
        user: proposer.user().cloned(),
        maker: proposer.credential,
        until: draft.later(lasts_ms),
        planned_at: draft.state.revision,
        reason: submission.reason.cloned(),
        command: proposed.sent.clone(),
        meta: draft.new_meta(),
    };
    if let Some(plan) = plan {
        draft.depend_on(plan.reads, plan.warnings);
        proposal = patch::attach(draft.state, proposal, &proposed.mutation, &plan.changes)?;
    }

    let id = Pending::Proposal(&proposal).id();
    draft.put(Object::Proposal(Arc::new(proposal)));
    draft.attach(org, id, AttachmentValue::Intent(intent));
    Ok(())
}

fn check_lifetime(lasts_ms: u64) -> Result<(), Rejection> {
    if lasts_ms == 0 || lasts_ms > PROPOSAL_MS_MAX {
        let days = PROPOSAL_MS_MAX / (24 * 60 * 60 * 1_000);
        return Err(Rejection::new(
            RejectionCode::LifetimeInvalid,
            format!("invalid proposal lifetime: it must be positive and at most {days} days"),
        ));
    }
    Ok(())
}

/// Checks that there is room for another proposal. Requests have a quota of their own.
fn check_quota(
    state: &State,
    org: &OrgState,
    proposer: &Viewer,
    is_request: bool,
) -> Result<(), Rejection> {
    let quota = if is_request { quotas::REQUESTS } else { quotas::PROPOSALS };
    let are_own = org
        .proposals
        .values()
        .filter(|proposal| Pending::Proposal(proposal).is_request(state) == is_request)
        .map(|proposal| proposal.is_made_by(&proposer.principal));
    quota.check(state, org, proposer, are_own)
}

/// What a proposed mutation would do if it were approved. Mutations that need no approval can be
/// proposed too.
pub(crate) fn outcome(
    state: &State,
    submission: Submission<'_>,
    proposal_org: &OrgCode,
    proposed: &Mutation,
    now: Tick,
) -> Result<Plan, Rejection> {
    let Operation { name, org, nesting, .. } = proposed.operation();
    let why = match org {
        _ if nesting < Nesting::Proposal => "submit it directly",
        None => "it does not belong to an organisation",
        Some(org) if org != proposal_org => return Err(not_found::org(org)),
        Some(_) => {
            return plan_with_origin(state, submission.nested(proposed), now, Origin::NewProposal);
        }
    };
    Err(Rejection::new(RejectionCode::WrongKind, format!("`{name}` cannot be proposed: {why}")))
}

/// Approves another person's proposal. The proposed changes, made with the proposer's rights, and
/// the removal of the proposal are one entry.
pub(crate) fn approve(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    org: &OrgCode,
    id: RequestId,
) -> Result<(), Rejection> {
    let (proposal, reviewer) = find_visible(draft.state, submission.actor, org, id)?;
    if proposal.is_made_by(&reviewer.principal) {
        return Err(self_approval(&proposal, "ask someone else to approve it, or withdraw it"));
    }
    check_is_person(draft.state, &reviewer)?;
    check_second_person(draft.state, &proposal, &reviewer)?;

    let state = draft.state;
    let pending = Pending::Proposal(&proposal);
    if pending.is_request(state) {
        requests::grant(draft, submission, &proposal)?;
        draft.remove(&pending.id());
        return Ok(());
    }

    // The approver must be allowed to run the command too. The warnings come from that plan, so
    // that they name nothing that the approver may not see.
    let Plan { warnings, .. } = pending.plan_as(state, submission.actor, draft.now())?;

    // The changes come from a plan with the proposer's current rights.
    let plan = pending
        .plan(state, draft.now())
        .map_err(|rejection| explain_proposer_refusal(state, &proposal, rejection))?;
    if plan.changes.is_empty() {
        draft.warn("the proposed change has no effect on the current policy");
    }

    draft.take(Plan { warnings, ..plan });
    schedules::record_approval(draft, submission, &proposal, &reviewer.credential)?;
    draft.remove(&ObjectId::Proposal(org.clone(), id));
    Ok(())
}

/// Rewords a rejection of the proposer, so that the approver does not take it for their own.
fn explain_proposer_refusal(state: &State, proposal: &Proposal, rejection: Rejection) -> Rejection {
    let proposer = &proposal.meta.created_by;
    let is_revoked = rejection.code == RejectionCode::CredentialRefused
        && state.credentials.get(&proposal.maker).is_some_and(|credential| credential.revoked);

    let message = if is_revoked {
        format!(
            "`{proposer}` proposed this change with credential `{}`, which has since been revoked: \
             propose it again",
            proposal.maker
        )
    } else {
        format!("the proposer `{proposer}` can no longer make this change: {}", rejection.message)
    };
    Rejection { message: message.into(), ..rejection }
}

/// Declines another person's proposal. The reason is shown to the proposer.
pub(crate) fn decline(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    org: &OrgCode,
    id: RequestId,
) -> Result<(), Rejection> {
    let (proposal, reviewer) = find_visible(draft.state, submission.actor, org, id)?;
    if proposal.is_made_by(&reviewer.principal) {
        return Err(self_approval(&proposal, "withdraw it instead"));
    }
    check_is_person(draft.state, &reviewer)?;

    // A proposal that this build cannot decode can still be declined.
    let mutation = Mutation::from(&*proposal);
    authorize::authorize(draft.state, submission.nested(&mutation))?;
    check_may_decline(draft, submission.actor, &reviewer, &proposal)?;
    require_reason(submission, "declining a proposal requires a reason")?;

    draft.remove(&ObjectId::Proposal(org.clone(), id));
    Ok(())
}

/// Declining requires the right to make the change, unless it can no longer take effect. A request
/// that cannot be granted at all is left to the owners, because its proposer never had that right.
fn check_may_decline(
    draft: &Draft<'_>,
    actor: &Actor,
    reviewer: &Viewer,
    proposal: &Proposal,
) -> Result<(), Rejection> {
    let state = draft.state;
    let pending = Pending::Proposal(proposal);
    let Err(refusal) = pending.plan_as(state, actor, draft.now()) else { return Ok(()) };

    if !pending.is_request(state) {
        let can_take_effect = pending.plan(state, draft.now()).is_ok();
        return if can_take_effect { Err(refusal) } else { Ok(()) };
    }

    if reviewer.sees_all(state, proposal.org.as_str()) {
        return Ok(());
    }
    let message = format!(
        "only an owner, or someone who could grant the request, can decline it: {}",
        refusal.message
    );
    Err(Rejection::new(refusal.code, message))
}

/// Whether a user who sees a proposal should be asked to decide on it. Owners are, since they
/// can at least decline it, unless they count as its proposer.
pub fn could_decide(state: &State, proposal: &Proposal, user: &User, now: Tick) -> bool {
    if possible_proposers(state, proposal).contains(&Person::User(user.id.as_str())) {
        return false;
    }

    let pending = Pending::Proposal(proposal);
    let is_large =
        pending.intent(state).is_some_and(|intent| intent.objects.len() > CHECKED_OBJECTS_MAX);
    if user.user_type == UserType::Owner || (is_large && !pending.is_request(state)) {
        return true;
    }

    // The user may have no credential until they sign in.
    let kind = CredentialKind::User { org: user.org.clone(), user: user.id.clone() };
    deferred::with_stand_in(state, kind, user.name.clone())
        .is_some_and(|(signed_in, actor)| pending.plan_as(&signed_in, &actor, now).is_ok())
}

/// Withdraws a proposal of the actor's own. The actor may use another credential than the one that
/// proposed it.
pub(crate) fn withdraw(
    draft: &mut Draft<'_>,
    submission: Submission<'_>,
    org: &OrgCode,
    id: RequestId,
) -> Result<(), Rejection> {
    let (proposal, person) = find_visible(draft.state, submission.actor, org, id)?;
    if !proposal.is_made_by(&person.principal) {
        let message = format!(
            "only the proposer `{}` can withdraw this proposal: decline it instead",
            proposal.meta.created_by
        );
        return Err(Rejection::new(RejectionCode::Forbidden, message));
    }
    draft.remove(&ObjectId::Proposal(org.clone(), id));
    Ok(())
}

/// Returns a proposal and the actor's view of the policy. A hidden proposal is reported as missing.
fn find_visible(
    state: &State,
    actor: &Actor,
    org: &OrgCode,
    id: RequestId,
) -> Result<(Arc<Proposal>, Viewer), Rejection> {
    let proposal = org_of(state, org)?.proposals.get(&id).cloned();
    let viewer = Viewer::of_actor(state, actor)
        .filter(|viewer| visible(viewer, state, &ObjectId::Proposal(org.clone(), id)));
    let (proposal, viewer) = proposal.zip(viewer).ok_or_else(|| not_found::proposal(id))?;

    deferred::check_takes_part(state, &viewer, &Pending::Proposal(&proposal).id())?;
    Ok((proposal, viewer))
}

/// Refuses a service account as the second person.
fn check_is_person(state: &State, reviewer: &Viewer) -> Result<(), Rejection> {
    let Principal::User { org, user } = &reviewer.principal else { return Ok(()) };
    if !org_of(state, org)?.attachments.is_service_account(org, user) {
        return Ok(());
    }
    let message = format!(
        "`user:{user}` is a service account, which cannot approve or decline proposals: ask a person"
    );
    Err(Rejection::new(RejectionCode::ServiceAccountForbidden, message))
}

fn self_approval(proposal: &Proposal, remedy: &str) -> Rejection {
    if proposal.user.is_none() {
        let message = format!(
            "a platform operator proposed `{}`, and all operators count as one person: an owner \
             of the organisation must decide on it, or an operator can withdraw it; \
             {LOST_CREDENTIALS_HINT}",
            proposal.id
        );
        return Rejection::new(RejectionCode::SelfApproval, message);
    }
    Rejection::new(
        RejectionCode::SelfApproval,
        format!("you proposed `{}` yourself: {remedy}", proposal.id),
    )
}
