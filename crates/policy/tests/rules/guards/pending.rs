//! Proposals and schedules keep their meaning, take effect only while their authors and approvers
//! are trusted, and are neither voided nor cancelled behind anyone's back.

use std::collections::BTreeMap;

use bailiwick_policy::authority::rights::AdminRights;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{CredentialId, ObjectId, UserGroupId};
use bailiwick_policy::mutation::{Mutation, Sender};
use bailiwick_policy::schedule::{ScheduleId, ScheduleStatus};
use bailiwick_policy::state::State;
use bailiwick_policy::stored::{Delta, RecordId};

use super::{Step, Verdict, ensure, user_of};
use crate::histories::{QUESTIONS, STORE_PLACES, access, administers};
use crate::maker::approve;
use crate::schedules::{run, stored};
use crate::world::*;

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
            ensure(!work.is_distrusted, || "distrusted work takes effect".to_owned())?;
            let group = named_group(before, &work.mutation);
            ensure(group.is_none() || group == work.group, || {
                format!("work for {:?} takes effect for {group:?}", work.group)
            })?;
        }
        if let Mutation::CancelSchedule { id, .. } = step.mutation {
            self.judge_cancellation(step, *id)?;
        }
        self.judge_voiding(step)?;
        self.record(step);
        Ok(())
    }

    fn taking_effect(&self, step: &Step<'_>) -> Option<&Work> {
        self.0.get(&match step.mutation {
            Mutation::Basic(Command::Approve { org, proposal }) => {
                ObjectId::Proposal(org.clone(), *proposal)
            }
            Mutation::RunSchedule { id, .. } => schedule_id(*id),
            _other => return None,
        })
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
        let rights = AdminRights::for_user(before, "acme", user.as_str()).expect("an active user");
        if rights.is_owner() || user_of(before, &work.credentials[0]) == Some(user) {
            return Ok(());
        }
        // What the schedule would have done after the earlier ones.
        let mut world = step.before.clone();
        let position = |id: ScheduleId| (stored(step.before, id).due, id);
        let mut earlier: Vec<_> = pending_schedules(before).map(position).collect();
        earlier.sort();
        for (_, earlier) in earlier.into_iter().take_while(|it| *it < position(id)) {
            run(&mut world, earlier);
        }
        let unrun = world.state.clone();
        let changes = run(&mut world, id).changes;
        let [had, has] =
            [&unrun, &world.state].map(|it| access(it, &[world.state.clock], &changes));
        for (key, (old, new)) in
            had.iter().filter_map(|(key, old)| Some((key, (old, has.get(key)?))))
        {
            for place in (0..old.len()).filter(|at| old[*at] != new[*at]) {
                let place = STORE_PLACES[place / QUESTIONS];
                ensure(administers(&rights, &crate::world::id(place)), || {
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
        let proposals = after.orgs["acme"].proposals.keys();
        let pending: Vec<ObjectId> = (pending_schedules(after).map(schedule_id))
            .chain(proposals.map(|proposal| ObjectId::Proposal(id("acme"), *proposal)))
            .collect();
        for id in step.changes.iter().filter(|it| it.before.is_none()).filter_map(Delta::id) {
            self.0.insert(id, work.clone());
        }
        self.0.retain(|id, _| pending.contains(id));

        let is_distrusted = |credential: &CredentialId| {
            let user = user_of(before, credential).map(|user| after.orgs["acme"].users.get(user));
            user.is_some_and(|user| user.is_none_or(|user| !user.active))
                || *step.mutation == Mutation::Basic(revoke(credential.as_str()))
        };
        for work in self.0.values_mut() {
            work.is_distrusted |= work.credentials.iter().any(is_distrusted);
        }
    }
}

fn schedule_id(schedule: ScheduleId) -> ObjectId {
    RecordId::Schedule(schedule).object_id(&id("acme"))
}

fn pending_schedules(state: &State) -> impl Iterator<Item = ScheduleId> {
    let all = state.orgs["acme"].records.schedules().map(|(_, schedule)| schedule);
    all.filter(|it| it.status == ScheduleStatus::Pending).map(|it| it.id)
}

/// Runs a schedule, or approves a proposal, as if nothing else happened first.
fn outcome_of(world: &World, now: u64, work: &ObjectId) -> Verdict {
    let attempt = |actor: &str| {
        let mut world = world.clone();
        world.now = now;
        let schedule = pending_schedules(&world.state).find(|id| schedule_id(*id) == *work);
        let executed = match (work, schedule) {
            (ObjectId::Proposal(_, proposal), _) => world.try_as(by(actor), approve(*proposal)),
            (_, Some(id)) => run(&mut world, id),
            (_, None) => return Err("it is no longer pending".to_owned()),
        };
        ensure(executed.row.is_some(), || format!("{:?}", executed.outcome))
    };
    attempt("operator-1").or_else(|why| attempt("sid").map_err(|_| why))
}

fn named_group(state: &State, mutation: &Mutation) -> Option<UserGroupId> {
    let reference = match mutation {
        Mutation::Propose { proposed: nested, .. }
        | Mutation::Schedule { scheduled: nested, .. } => {
            return named_group(state, &nested.mutation);
        }
        Mutation::AssignGroupSets { request, .. } => &request.group,
        Mutation::Basic(Command::AssignMembers { group, .. }) => group,
        _other => return None,
    };
    let mut groups = state.orgs["acme"].user_groups.values();
    let named = groups.find(|it| [it.id.as_str(), it.name.as_str()].contains(&&*reference.0));
    named.map(|group| group.id.clone())
}
