//! Every assignment that a deferred change adds or extends is covered both by what was reviewed and
//! by what its command would do if it were sent afresh. A move or a transfer also keeps no assignment
//! that it would then take away.
//!
//! Both bounds come from planning the command as an immediate change, so neither depends on what
//! the proposal or the schedule stores.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_fixtures::world::*;
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::ids::{ObjectId, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::{Object, Settings};
use bailiwick_policy::plan::plan;
use bailiwick_policy::reassignment::Reassignment;

use super::assignments::Assignments;
use super::{Step, Verdict, work};

/// The pending work, as the test saw it submitted.
#[derive(Default)]
pub struct Ledger {
    pending: BTreeMap<ObjectId, Work>,
    /// How much work took effect on a holder whose assignments were edited while it waited.
    pub overtaken: usize,
}

struct Work {
    /// The innermost command.
    command: Command,
    due: Option<Tick>,
    author: Actor,
    /// The assignments at the time of submission.
    base: Assignments,
    /// The author's bound, and that of a schedule's approver. A request has none.
    reviews: Vec<Bound>,
}

/// The results of a command. Each addition must be covered by one of them.
struct Bound {
    name: &'static str,
    results: Vec<Assignments>,
}

impl Ledger {
    pub fn judge(&mut self, step: &Step<'_>) -> Verdict {
        let mut settled = step.settled_work().and_then(|id| self.pending.remove(&id));
        // A request is made with its approver's rights.
        if let Some(request) = settled.as_mut().filter(|work| work.reviews.is_empty()) {
            request.author = step.actor.clone();
        }

        match (settled, step.created_work()) {
            (settled, Some(id)) => {
                let mut work = settled.unwrap_or_else(|| Work::submitted(step));
                if !work::is_request(&step.after.state, &id) {
                    work.review(step);
                }
                self.pending.insert(id, work);
                Ok(())
            }
            (Some(work), None) => {
                self.overtaken += usize::from(work.is_overtaken(step));
                work.judge(step)
            }
            (None, None) => Ok(()),
        }
    }
}

impl Work {
    fn submitted(step: &Step<'_>) -> Self {
        let (mutation, due) = match step.mutation.without_proposal() {
            Mutation::Schedule { scheduled, due, .. } => (&*scheduled.mutation, Some(*due)),
            proposed => (proposed, None),
        };
        Self {
            command: mutation.clone().into_command(),
            due,
            author: step.actor.clone(),
            base: Assignments::of(&step.before.state),
            reviews: Vec::new(),
        }
    }

    fn review(&mut self, step: &Step<'_>) {
        let now = self.due.unwrap_or(Tick(step.after.now));
        let mut results = Vec::from_iter(self.result(step.before, now));
        if results.is_empty() {
            return;
        }

        // The result after earlier schedules counts only if the reviewer was told of it.
        if step.warns("what earlier schedules do") {
            let later = work::after_schedules(step.before, |due, _| due <= now);
            results.extend(self.result(&later, now));
        }

        let is_first = self.reviews.is_empty();
        let name = if is_first { "its author reviewed" } else { "its approver reviewed" };
        self.reviews.push(Bound { name, results });
    }

    /// The assignments after the command as an immediate change, unless that would be rejected.
    fn result(&self, world: &World, now: Tick) -> Option<Assignments> {
        let mut state = world.state.clone();
        if let Some(settings) = &world.acme_state().settings {
            let settings = Settings { approval_required: false, ..Settings::clone(settings) };
            state.put(&Object::Settings(settings.into()));
        }

        // The author's credential may have expired since.
        let plan = [self.author.clone(), operator()].into_iter().find_map(|actor| {
            let envelope = envelope(request(now.0, 0), actor, now.0, self.command.clone());
            plan(&state, &envelope, now).ok()
        })?;
        Some(Assignments::of(plan.after.as_ref().unwrap_or(&state)))
    }

    fn judge(&self, step: &Step<'_>) -> Verdict {
        let fresh = self.result(step.before, Tick(step.after.now));
        let fresh = fresh.map(|it| Bound { name: "its command would give now", results: vec![it] });
        let mutation = Mutation::from(&self.command);
        let describe = |fault: String| format!("{fault}: {mutation:?}");

        let before = Assignments::of(&step.before.state);
        for bound in self.reviews.iter().chain(&fresh) {
            bound.judge(step, &before).map_err(describe)?;
        }

        if let Mutation::Reassign { request, .. } = &mutation
            && !matches!(request, Reassignment::Copy { .. })
            && let Some(fresh) = &fresh
        {
            fresh.judge(step, &before.own_places()).map_err(describe)?;
        }
        Ok(())
    }

    fn is_overtaken(&self, step: &Step<'_>) -> bool {
        let before = Assignments::of(&step.before.state);
        let changed = Assignments::of(&step.after.state).differing_holders(&before);
        !changed.is_disjoint(&before.differing_holders(&self.base))
    }
}

impl Bound {
    /// `before` has the assignments that may remain without being covered.
    fn judge(&self, step: &Step<'_>, before: &Assignments) -> Verdict {
        let org = step.after.acme_state();
        let after = Assignments::of(&step.after.state);

        // Nothing changes between two boundaries, so these moments stand for all time to come.
        let now = Tick(step.after.now);
        let all = [before, &after].into_iter().chain(&self.results);
        let boundaries = all.flat_map(Assignments::boundaries).filter(|moment| *moment > now);
        let moments: BTreeSet<Tick> = boundaries.chain([now]).collect();

        for added in after.without(before) {
            for moment in moments.iter().filter(|moment| added.holds_at(**moment)) {
                let mut allowed = self.results.iter().chain([before]);
                if !allowed.any(|it| it.cover(org, added, *moment)) {
                    let limit = Vec::from_iter(self.results.iter().flat_map(|it| it.like(added)));
                    return Err(format!("{added:?} exceeds what {}: {limit:?}", self.name));
                }
            }
        }
        Ok(())
    }
}
