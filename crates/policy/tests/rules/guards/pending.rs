//! Proposals and schedules keep their meaning, take effect only while their authors and approvers
//! are trusted, and are neither voided nor cancelled behind anyone's back. A scheduled revocation
//! needs no trust, and so must give nobody anything.

use std::collections::BTreeMap;

use bailiwick_fixtures::schedules::{run, stored};
use bailiwick_fixtures::world::*;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId, UserGroupId};
use bailiwick_policy::matrix_cells::Column;
use bailiwick_policy::model::access_rule::RuleCommand;
use bailiwick_policy::mutation::{Mutation, Sender, Urgency};
use bailiwick_policy::schedule::ScheduleId;
use bailiwick_policy::state::State;

use super::work::schedule_id;
use super::{Step, Verdict, ensure, user_of, work};
use crate::administrators::Administrator;
use crate::histories::{QUESTIONS, STORE_PLACES, access, is_lent_to, moments};

/// The pending work, as the test saw it submitted.
#[derive(Default)]
pub struct Ledger(BTreeMap<ObjectId, Work>);

#[derive(Clone)]
struct Work {
    mutation: Mutation,
    /// The credentials of the author and the approver.
    credentials: Vec<CredentialId>,
    /// The user group that the mutation named.
    group: Option<UserGroupId>,
    is_distrusted: bool,
}

impl Ledger {
    /// The credentials on whose authority a change takes effect.
    pub fn responsible(&self, step: &Step<'_>) -> Vec<CredentialId> {
        if self.runs_revocation(step) {
            return Vec::new();
        }

        // A request carries no authority, provided that its approver is told so.
        let work = self.taking_effect(step).filter(|_| !step.warns("may not make this change"));
        let earlier = work.into_iter().flat_map(|work| &work.credentials);
        let sender =
            step.credential().filter(|_| !matches!(step.mutation, Mutation::SignIn { .. }));
        earlier.chain(sender).cloned().collect()
    }

    pub fn judge(&mut self, step: &Step<'_>) -> Verdict {
        let before = &step.before.state;
        if let Some(work) = self.taking_effect(step) {
            if self.runs_revocation(step) {
                judge_revocation(step)?;
            } else {
                ensure(!work.is_distrusted, || "distrusted work takes effect".to_owned())?;
            }
            let group = named_group(before, &work.mutation);
            ensure(group.is_none() || group == work.group, || {
                format!("work for {:?} takes effect for {group:?}", work.group)
            })?;
        }
        if let Mutation::CancelSchedule { id, .. } = step.mutation {
            self.judge_cancellation(step, *id)?;
        }
        self.judge_voiding(step)?;
        self.judge_survival(step)?;
        self.record(step);
        Ok(())
    }

    fn taking_effect(&self, step: &Step<'_>) -> Option<&Work> {
        self.0.get(&step.settled_work()?)
    }

    fn runs_revocation(&self, step: &Step<'_>) -> bool {
        matches!(step.mutation, Mutation::RunSchedule { .. })
            && self.taking_effect(step).is_some_and(|work| is_revocation(&work.mutation))
    }

    /// A scheduled revocation stays pending until it is run, failed or cancelled.
    fn judge_survival(&self, step: &Step<'_>) -> Verdict {
        if matches!(
            &*step.before.state.effective_mutation(step.mutation),
            Mutation::RunSchedule { .. }
                | Mutation::FailSchedule { .. }
                | Mutation::CancelSchedule { .. }
        ) {
            return Ok(());
        }

        let remaining = work::pending(&step.after.state);
        let mut schedules = self.0.iter().filter(|(id, _)| !matches!(id, ObjectId::Proposal(..)));
        let lost =
            schedules.find(|(id, work)| is_revocation(&work.mutation) && !remaining.contains(id));
        ensure(lost.is_none(), || format!("a revocation fails: {:?}", lost.map(|(id, _)| id)))
    }

    /// A cancellation must need the rights, and the approval, that the schedule needed.
    fn judge_cancellation(&self, step: &Step<'_>, id: ScheduleId) -> Verdict {
        let (before, Some(work)) = (&step.before.state, self.0.get(&schedule_id(id))) else {
            return Ok(());
        };
        let needs_approval = work.credentials.len() > 1 && before.orgs["acme"].approval_required();
        ensure(!needs_approval, || "an approved schedule is cancelled by one person".to_owned())?;
        let Some(user) = step.credential().and_then(|it| user_of(before, it)) else {
            return Ok(());
        };
        let rights = Administrator::find(before, user.as_str()).expect("an active user");
        if rights.is_owner() || user_of(before, &work.credentials[0]) == Some(user) {
            return Ok(());
        }
        // What the schedule would have done after the earlier ones.
        let position = (stored(step.before, id).due, id);
        let mut world = work::after_schedules(step.before, |due, id| (due, id) < position);
        let unrun = world.state.clone();
        let changes = run(&mut world, id).changes;
        let [had, has] =
            [&unrun, &world.state].map(|it| access(it, &[world.state.clock], &changes));
        for (key, (old, new)) in
            had.iter().filter_map(|(key, old)| Some((key, (old, has.get(key)?))))
        {
            for place in (0..old.len()).filter(|at| old[*at] != new[*at]) {
                let place = STORE_PLACES[place / QUESTIONS];
                let is_within_reach = rights.administers(&bailiwick_fixtures::world::id(place))
                    || is_lent_to(&unrun, &key.0, &bailiwick_fixtures::world::id(place));
                ensure(is_within_reach, || {
                    format!(
                        "`{user}` cancels a change for {} at {place}, beyond their reach",
                        key.0
                    )
                })?;
            }
        }
        Ok(())
    }

    fn judge_voiding(&self, step: &Step<'_>) -> Verdict {
        let is_aimed_at_work = matches!(
            &*step.before.state.effective_mutation(step.mutation),
            Mutation::CancelSchedule { .. }
                | Mutation::Basic(Command::Decline { .. } | Command::Withdraw { .. })
        );
        if step.mutation.operation().sender != Sender::Administrator
            || is_aimed_at_work
            || step.warns("voids")
        {
            return Ok(());
        }
        let approved = self.taking_effect(step);
        for (id, _) in
            self.0.iter().filter(|(_, work)| approved.is_none_or(|it| !std::ptr::eq(it, *work)))
        {
            let outcome = |world| outcome_of(world, step.after.now, id);
            if let (Ok(()), Err(why)) = (outcome(step.before), outcome(step.after)) {
                return Err(format!("`{id}` is voided without a warning: {why}"));
            }
        }
        Ok(())
    }

    fn record(&mut self, step: &Step<'_>) {
        let (before, after) = (&step.before.state, &step.after.state);
        let submitted = Work {
            mutation: step.mutation.clone(),
            credentials: self.responsible(step),
            group: named_group(before, step.mutation),
            is_distrusted: false,
        };
        let work = match self.taking_effect(step) {
            Some(proposal) => Work { credentials: submitted.credentials, ..proposal.clone() },
            None => submitted,
        };
        self.0.extend(step.created_work().map(|id| (id, work)));
        let pending = work::pending(after);
        self.0.retain(|id, _| pending.contains(id));

        let is_distrusted = |credential: &CredentialId| {
            let user = user_of(before, credential).map(|user| after.orgs["acme"].users.get(user));
            user.is_some_and(|user| user.is_none_or(|user| !user.active))
                || *step.mutation == Mutation::Basic(revoke(credential.as_str()))
        };
        for (id, work) in &mut self.0 {
            work.is_distrusted |= work.credentials.iter().any(is_distrusted);

            // A distrusted schedule may suspend the user whom it was to remove.
            if work.is_distrusted
                && !matches!(id, ObjectId::Proposal(..))
                && let Mutation::Schedule { scheduled, .. } = work.mutation.without_proposal()
                && let Some(Command::Remove { target: user @ ObjectId::User(..), .. }) =
                    scheduled.mutation.command()
            {
                work.mutation = Mutation::Basic(suspend(user.clone()));
            }
        }
    }
}

/// Whether deferred work is a suspension, or takes from its holders an assignment or a rule.
fn is_revocation(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Propose { proposed: nested, .. }
        | Mutation::Schedule { scheduled: nested, .. } => is_revocation(&nested.mutation),
        Mutation::Compound { parts, edits, .. } => {
            edits.is_empty() && parts.iter().all(is_revocation)
        }
        Mutation::Basic(
            Command::Remove { .. }
            | Command::RemoveIssuer { .. }
            | Command::DeactivateGroup { .. }
            | Command::BreakGlass { .. }
            | Command::AssignControls { .. },
        )
        | Mutation::AssignGroupSets { .. }
        | Mutation::Hours { .. } => false,
        Mutation::EditCells { request, .. } => request
            .cells()
            .all(|(column, cell)| matches!(column, Column::User(_)) && !cell.value.is_granted()),
        other => other.operation().urgency == Urgency::Urgent,
    }
}

fn judge_revocation(step: &Step<'_>) -> Verdict {
    let (before, after) = (&step.before.state, &step.after.state);
    let moments = moments(before, after);
    let [had, has] = [before, after].map(|state| access(state, &moments, step.changes));

    for (key, answers) in &has {
        let was_permitted = |at: usize| had.get(key).is_some_and(|earlier| earlier[at]);
        ensure((0..answers.len()).all(|at| !answers[at] || was_permitted(at)), || {
            format!("a revocation gives access to {key:?}")
        })?;
    }
    Ok(())
}

/// Whether some work could take effect at a time.
fn outcome_of(world: &World, now: u64, work: &ObjectId) -> Verdict {
    let mut world = world.clone();
    world.now = now;

    // Work is not void just because these approvers have created the key of its proposer.
    work::forget_issuers(&mut world);
    work::settle(&world, work, &["operator-1", "sid"]).map(drop)
}

fn named_group(state: &State, mutation: &Mutation) -> Option<UserGroupId> {
    let reference = match mutation {
        Mutation::Propose { proposed: nested, .. }
        | Mutation::Schedule { scheduled: nested, .. } => {
            return named_group(state, &nested.mutation);
        }
        Mutation::AssignGroupSets { request, .. } => &request.group,
        Mutation::PlaceMembers { request, .. } => &request.group,
        Mutation::MayAssign { request, .. } => &request.group,
        Mutation::Rule { request: RuleCommand::Set(terms), .. } => &terms.group,
        Mutation::Rule { request: RuleCommand::Edit(edit), .. } => edit.group.as_ref()?,
        Mutation::Basic(Command::AssignMembers { group, .. }) => group,
        _other => return None,
    };
    let mut groups = state.orgs["acme"].user_groups.values();
    let named = groups.find(|it| [it.id.as_str(), it.name.as_str()].contains(&&*reference.0));
    named.map(|group| group.id.clone())
}
