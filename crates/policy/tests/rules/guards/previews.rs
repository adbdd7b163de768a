//! Nobody gains or loses access, or loses a way to sign in, unless the preview showed it. An `add`
//! takes nothing away unless it says so. What cannot be compared is counted.
//!
//! A preview is compared with the final effect of its change. Whoever proposes, schedules or
//! approves something must see what happens after the remaining approvals and the run.

use std::collections::BTreeMap;

use bailiwick_fixtures::credential_terms::name;
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Verb};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Delta;
use bailiwick_policy::place::Place;
use bailiwick_policy::state::State;

use super::impacts::{Change, Mention};
use super::{Step, Verdict, ensure, work};
use crate::histories::{Access, QUESTIONS, STORE_PLACES, access, moments, questions};

/// Whoever made a proposal, one of these is another person.
const APPROVERS: [&str; 3] = ["operator-1", "acme-ann", "acme-bob"];

/// What the oracle has compared, and what it has skipped.
#[derive(Default, Debug)]
pub struct Tally {
    compared_steps: usize,
    skipped_steps: BTreeMap<Skip, usize>,
    /// The changed decisions, by how the preview showed them.
    mentions: BTreeMap<Mention, usize>,
    /// The changed decisions at stores that [`is_compared`] excludes.
    at_absent_stores: usize,
}

/// Why the preview of a step is not compared with its effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Skip {
    /// The proposer of a request may not learn its effect.
    Request,
    /// The proposal cannot be approved, or the schedule fails.
    NoEffect,
}

impl Tally {
    pub fn judge(&mut self, step: &Step<'_>) -> Verdict {
        // Nobody previews what the cluster does. `reviewed` judges the run of a schedule.
        if *step.actor == Actor::System || matches!(step.mutation, Mutation::SignIn { .. }) {
            return Ok(());
        }
        let rejection = &step.preview.rejected;
        ensure(rejection.is_none(), || format!("the preview was rejected: {rejection:?}"))?;

        match final_effect(step) {
            Ok((after, changes)) => self.judge_decisions(step, &after, &changes)?,
            Err(skip) => *self.skipped_steps.entry(skip).or_default() += 1,
        }
        judge_credentials(step)
    }

    /// Whether skipping has remained the exception, for steps and for decisions.
    pub fn has_compared_most(&self) -> bool {
        let skipped_steps: usize = self.skipped_steps.values().sum();
        let count = |mention| self.mentions.get(&mention).copied().unwrap_or_default();
        let skipped_decisions = count(Mention::Counted) + self.at_absent_stores;

        skipped_steps * 10 < self.compared_steps && skipped_decisions < count(Mention::Named)
    }

    fn judge_decisions(&mut self, step: &Step<'_>, after: &State, changes: &[Delta]) -> Verdict {
        self.compared_steps += 1;

        let before = &step.before.state;
        let moments = moments(before, after);
        let [had, has] = [before, after].map(|state| access(state, &moments, changes));
        let losses = changed_decisions(&had, &has, false);
        let gains = changed_decisions(&has, &had, true);

        // Nodes send both kinds of examples.
        let mut impact = step.preview.impact.clone();
        step.preview.examples.clone().append_to(&mut impact.people);

        for (moment, change) in losses.into_iter().chain(gains) {
            if !is_compared(before, after, &change.store) {
                self.at_absent_stores += 1;
                continue;
            }

            let permitting = if change.is_gain { after } else { before };
            let mention = change.mention_in(&impact, &permitting.orgs["acme"]);
            *self.mentions.entry(mention).or_default() += 1;
            ensure(mention != Mention::None, || {
                format!("the preview hides {change:?} at {moment}: {:#?}", impact.lines())
            })?;

            let is_loss_by_add = !change.is_gain && only_adds(step.mutation);
            ensure(!is_loss_by_add || step.warns("replaces the period"), || {
                format!("an add does not warn of {change:?} at {moment}")
            })?;
        }
        Ok(())
    }
}

/// The permits that only the first side has, each with its moment.
fn changed_decisions<'a>(
    side: &'a Access,
    other: &Access,
    is_gain: bool,
) -> Vec<(u64, Change<'a>)> {
    let questions = questions();

    let mut changes = Vec::new();
    for (key @ (subject, moment), answers) in side {
        let differs = |at: &usize| answers[*at] && !other.get(key).is_some_and(|it| it[*at]);
        for at in (0..answers.len()).filter(differs) {
            let question = questions[at % QUESTIONS];
            let store = id(STORE_PLACES[at / QUESTIONS]);
            changes.push((*moment, Change { subject, question, store, is_gain }));
        }
    }
    changes
}

/// Whether a preview reports access at a place. It does not if the place is removed, or created
/// closed: only those who administer its zone can then act there, in order to open it.
fn is_compared(before: &State, after: &State, place: &Place) -> bool {
    let [old, new] = [before, after].map(|state| &state.orgs["acme"]);
    place.is_known(new) && (place.is_known(old) || new.is_place_open(place))
}

/// The state in which a step ends if nothing else happens first, and the changes that lead there.
pub fn final_effect(step: &Step<'_>) -> Result<(State, Vec<Delta>), Skip> {
    let mut world = step.after.clone();
    let mut changes = step.changes.to_vec();
    while let Some(work) = work::created(&world.state, &changes) {
        if work::is_request(&world.state, &work) {
            return Err(Skip::Request);
        }
        let (settled, row) = work::settle(&world, &work, &APPROVERS).map_err(|_| Skip::NoEffect)?;
        world = settled;
        changes = row.changes;
    }
    Ok((world.state, changes))
}

fn only_adds(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Basic(
            Command::AssignSets { verb, .. }
            | Command::AssignMembers { verb, .. }
            | Command::AssignControls { verb, .. },
        ) => *verb == Verb::Add,
        Mutation::AssignGroupSets { request, .. } => request.verb == Verb::Add,
        Mutation::PlaceMembers { request, .. } => request.change.verb() == Verb::Add,
        other => matches!(other, Mutation::Widen { .. }),
    }
}

fn judge_credentials(step: &Step<'_>) -> Verdict {
    let (before, after) = (&step.before.state, &step.after.state);
    let shows =
        |id: ObjectId| step.preview.changes.iter().map(Delta::id).any(|it| it == Some(id.clone()));
    for credential in before.credentials.values() {
        let works = |state: &State| {
            Viewer::of_credential(state, &credential.id).is_some()
                && (credential.secret != name().secret()
                    || state.credential_named(&name()).is_some())
        };
        let is_shown = shows(ObjectId::Credential(credential.id.clone()))
            || shows(credential.kind.holder())
            || shows(ObjectId::Settings(id("acme")));
        ensure(!works(before) || works(after) || is_shown, || {
            format!("the preview hides that `{}` stops working", credential.id)
        })?;
    }
    Ok(())
}
