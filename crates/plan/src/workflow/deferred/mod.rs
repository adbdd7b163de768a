//! What proposals and schedules have in common. Both store a command that was planned when it was
//! submitted, and that is planned again when it takes effect.
//!
//! The second plan is authorized for the author and the approver, with the rights that they have
//! then, unless it is the run of a revocation. It applies only the intended difference (see
//! `patch`), and fails if a name in the command has come to mean another object.

mod forecast;
mod references;
mod revocations;
mod targets;
mod voiding;

use std::borrow::Cow;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, takes_part};
use bailiwick_model::codec::{self, IdKind};
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::ids::{CredentialId, ObjectId, OrgCode, RequestId, Tick};
use bailiwick_model::intent::Intent;
use bailiwick_model::limits::REPLANNED_OBJECTS_MAX;
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::name::Name;
use bailiwick_model::object::{
    Attachment, AttachmentValue, Credential, CredentialKind, Delta, Meta, Object, Proposal,
    RecordId, Secret,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::schedule::{Schedule, ScheduleStatus};
use bailiwick_model::state::{OrgState, State};

use super::{proposals, requests, schedules};
use crate::{Origin, Plan, plan_with_origin};
pub use forecast::{Forecast, forecast};
use revocations::Survivors;
pub use revocations::pending_resumptions;
pub(crate) use revocations::{as_suspension, only_revokes};
pub use targets::targets;
pub(crate) use voiding::{fail_distrusted, fail_resumptions, may_void, warn_of_voided};

/// What any command counts as against [`REPLANNED_OBJECTS_MAX`].
const BASE_COST: usize = 50;
/// The size of a command that counts as one object.
const BYTES_PER_OBJECT: usize = 128;

/// A change that has not taken effect yet.
#[derive(Clone, Copy)]
pub(crate) enum Pending<'a> {
    Proposal(&'a Proposal),
    Schedule(&'a OrgCode, &'a Schedule),
}

impl<'a> Pending<'a> {
    /// The pending work of an organisation.
    pub(crate) fn all(org: &'a OrgState) -> impl Iterator<Item = Self> {
        let schedules = org.records.schedules();
        schedules
            .filter(|(_, schedule)| schedule.status == ScheduleStatus::Pending)
            .map(|(record, schedule)| Self::Schedule(&record.org, schedule))
            .chain(org.proposals.values().map(|proposal| Self::Proposal(proposal)))
    }

    pub(crate) fn id(self) -> ObjectId {
        match self {
            Self::Proposal(proposal) => ObjectId::Proposal(proposal.org.clone(), proposal.id),
            Self::Schedule(org, schedule) => RecordId::Schedule(schedule.id).object_id(org),
        }
    }

    pub(crate) fn author(self) -> &'a CredentialId {
        match self {
            Self::Proposal(proposal) => &proposal.maker,
            Self::Schedule(_, schedule) => &schedule.credential,
        }
    }

    /// `None` for work from before cluster version 3.
    pub(crate) fn intent(self, state: &State) -> Option<&Intent> {
        let id = self.id();
        state.orgs.get(id.org()?)?.attachments.intent(&id)
    }

    pub(crate) fn is_request(self, state: &State) -> bool {
        self.intent(state).is_some_and(|intent| intent.is_request)
    }

    /// Whether the work fails when its author's sign-in ends. Older builds left the proposals of a
    /// revoked sign-in pending, so for those a logout cannot be told from a revocation.
    pub(crate) fn ends_with_logout(self, state: &State) -> bool {
        matches!(self, Self::Proposal(_)) && self.intent(state).is_none()
    }

    /// Whether the work is a scheduled revocation. That was authorized when it was scheduled, and
    /// runs whatever becomes of its author and approver, so that no leaver keeps access.
    fn is_unconditional(self) -> bool {
        matches!(self, Self::Schedule(..)) && only_revokes(&self.mutation())
    }

    /// Plans the change for its author. An approver must be authorized too.
    pub(crate) fn plan(self, state: &State, now: Tick) -> Result<Plan, Rejection> {
        if self.is_unconditional()
            && let Some((state, actor)) = self.with_full_rights(state)
        {
            return self.plan_as(&state, &actor, now);
        }

        let plan_for = |credential: &CredentialId| {
            let state = self.trusting(state, credential);
            self.plan_as(&state, &Actor::Credential(credential.clone()), now)
        };

        let plan = plan_for(self.author())?;
        if let Some(Err(rejection)) = self.approver(state).map(plan_for) {
            let message =
                format!("the approver can no longer make this change: {}", rejection.message);
            return Err(Rejection { message: message.into(), ..rejection });
        }
        Ok(plan)
    }

    /// Plans the change with one actor's rights. A schedule is planned for its due time.
    pub(crate) fn plan_as(
        self,
        state: &State,
        actor: &Actor,
        now: Tick,
    ) -> Result<Plan, Rejection> {
        let mutation = &codec::decode(self.command(), state.cluster_version)?.mutation;
        let intent = self.intent(state);
        if let Some(intent) = intent {
            references::check_unchanged(state, mutation, intent)?;
        }

        let submit = |request_id, reason: &'a Option<Arc<str>>| Submission {
            request_id,
            actor,
            reads: &[],
            reason: reason.as_ref(),
            mutation,
        };
        match self {
            Self::Proposal(proposal) => {
                if self.is_request(state) {
                    requests::check_current(state, proposal, mutation)?;
                }
                let submission = submit(proposal.id, &proposal.reason);
                plan_with_origin(state, submission, now, Origin::Pending(proposal))
            }
            Self::Schedule(org, schedule) => {
                let submission = submit(RequestId::default(), &schedule.reason);
                let due = now.max(schedule.due);
                if only_revokes(mutation) {
                    let rest = state.orgs.get(org).zip(intent);
                    let rest = rest
                        .and_then(|(org, intent)| Survivors { state, org, intent }.of(mutation));
                    let submission = submission.nested(rest.as_ref().unwrap_or(mutation));
                    return schedules::outcome(state, submission, due, intent);
                }

                let plan = schedules::outcome(state, submission, due, intent)?;
                // The organisation may have begun to require approval since.
                if !schedule.approved {
                    proposals::check_approval_not_required(state, submission)?;
                }
                Ok(plan)
            }
        }
    }

    /// An actor who has every right, and whose changes are attributed to the work's author.
    fn with_full_rights(self, state: &State) -> Option<(State, Actor)> {
        let author = state.get(&self.id())?.meta().created_by.parse::<Name>();
        let label = author.or_else(|_too_long| "schedule".parse()).ok()?;
        with_stand_in(state, CredentialKind::Operator, label)
    }

    /// The state with the time limits that hold when the work runs, as far as they concern it.
    fn when_due(self, state: &State) -> State {
        let clock = match self {
            Self::Proposal(_) => state.clock,
            Self::Schedule(_, schedule) => state.clock.max(schedule.due),
        };
        let holders =
            self.credentials(state).filter_map(|id| Some(state.credentials.get(id)?.kind.holder()));
        let objects = self.intent(state).into_iter().flat_map(|it| it.objects.iter().cloned());
        state.projected(clock, holders.chain(objects))
    }

    /// Whether a viewer may read the warnings of [`Self::plan`], which are worded for its actor.
    fn shares_warnings_with(self, state: &State, viewer: &Viewer) -> bool {
        let is_author = match self {
            Self::Proposal(proposal) => proposal.is_made_by(&viewer.principal),
            Self::Schedule(_, schedule) => {
                schedule.is_made_by(&viewer.principal) && !self.is_unconditional()
            }
        };
        is_author || self.id().org().is_some_and(|org| viewer.reads_all(state, org.as_str()))
    }

    pub(crate) fn mutation(self) -> Mutation {
        Mutation::from(self.command())
    }

    fn command(self) -> &'a Command {
        match self {
            Self::Proposal(proposal) => proposal.requested(),
            Self::Schedule(_, schedule) => &schedule.command,
        }
    }

    fn approver(self, state: &State) -> Option<&CredentialId> {
        self.intent(state)?.approver.as_ref()
    }

    /// The credentials on whose authority the change takes effect.
    fn credentials(self, state: &'a State) -> impl Iterator<Item = &'a CredentialId> {
        std::iter::once(self.author()).chain(self.approver(state))
    }

    /// Returns the state as if a credential had neither expired nor logged out, since neither is a
    /// reason to distrust its work. A revocation has already failed the work: see
    /// [`fail_distrusted`].
    fn trusting<'s>(self, state: &'s State, id: &CredentialId) -> Cow<'s, State> {
        let expiring = state.credentials.get(id).filter(|it| it.bounds.not_after.is_some());
        let Some(credential) = expiring else { return Cow::Borrowed(state) };

        let revoked = match (state.sign_in_of(credential), self) {
            (None, _) => credential.revoked,
            // A later sign-in can have reused the credential's ID.
            (Some(sign_in), Self::Proposal(proposal)) if self.ends_with_logout(state) => {
                credential.revoked || proposal.planned_at < sign_in.since
            }
            (Some(_), _) => false,
        };
        let bounds = Bounds { not_before: None, not_after: Some(Tick(u64::MAX)) };
        let trusted = Credential { revoked, bounds, ..Credential::clone(credential) };

        let mut state = state.clone();
        state.put(&Object::Credential(Arc::new(trusted)));
        Cow::Owned(state)
    }
}

/// A copy of the state with a further credential, with which to plan. It is never stored.
pub(crate) fn with_stand_in(
    state: &State,
    kind: CredentialKind,
    label: Name,
) -> Option<(State, Actor)> {
    let id: CredentialId = "stand-in".parse().ok()?;
    let credential = Credential {
        id: id.clone(),
        label,
        kind,
        secret: Secret::TokenHash([0; 32]),
        revoked: false,
        meta: Meta::default(),
        bounds: Bounds::ALWAYS,
    };

    let mut state = state.clone();
    state.put(&Object::Credential(Arc::new(credential)));
    Some((state, Actor::Credential(id)))
}

/// Refuses a user who sees a proposal or a schedule only because they read everything.
pub(crate) fn check_takes_part(
    state: &State,
    viewer: &Viewer,
    work: &ObjectId,
) -> Result<(), Rejection> {
    if viewer.admin_rights(state).is_none_or(|rights| takes_part(&rights, work)) {
        return Ok(());
    }

    let message = "only its author, or someone who could make the change, can decide on it: ask an \
                   owner";
    Err(Rejection::new(RejectionCode::Forbidden, message))
}

/// Truncates the list to the work that one change may plan again. Returns the number of dropped
/// items.
pub(crate) fn limit_replanning(state: &State, work: &mut Vec<Pending<'_>>) -> usize {
    let mut spent = 0;
    let mut kept = 0;
    for item in work.iter() {
        if spent >= REPLANNED_OBJECTS_MAX {
            break;
        }
        spent += replanning_cost(state, *item);
        kept += 1;
    }
    work.drain(kept..).count()
}

fn replanning_cost(state: &State, work: Pending<'_>) -> usize {
    let bytes = serde_json::to_vec(work.command()).map_or(0, |bytes| bytes.len());
    let objects = work.intent(state).map_or(0, |intent| intent.objects.len());
    BASE_COST + objects.max(bytes / BYTES_PER_OBJECT)
}

/// The intent of a mutation that is being submitted, given its plan.
pub(crate) fn intent(state: &State, mutation: &Mutation, plan: &Plan) -> Intent {
    let objects = plan.reads.iter().map(|(id, _)| id.clone().subject());
    let objects =
        objects.filter(|id| plan.after.iter().chain([state]).all(|it| !is_derived(it, id)));
    Intent {
        references: references::resolve(state, mutation),
        rule: references::intended_rule(state, mutation),
        // The ID of a new credential can name its user, and an erasure would not find it.
        objects: objects.filter(|id| !matches!(id, ObjectId::Credential(_))).collect(),
        ..Intent::default()
    }
}

fn is_derived(state: &State, id: &ObjectId) -> bool {
    let IdKind::Rule(rule) = id.classify() else { return false };
    let org = id.org().and_then(|org| state.orgs.get(org));
    org.is_some_and(|org| org.derived_from(rule.as_str()).is_some())
}

/// The intent that some changes record, with the ID of its proposal or schedule.
pub(crate) fn new_intent(changes: &[Delta]) -> Option<(&ObjectId, &Intent)> {
    changes.iter().find_map(|change| match change.after.as_ref()?.attachment()? {
        Attachment { target, value: AttachmentValue::Intent(intent), .. } => Some((target, intent)),
        _other => None,
    })
}
