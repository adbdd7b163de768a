//! Nobody gains or loses access, or loses a way to sign in, unless the preview showed it. An `add`
//! takes nothing away unless it says so.
//!
//! A preview is compared with the final effect of its change. Whoever proposes, schedules or
//! approves something must see what happens after the remaining approvals and the run.

use bailiwick_fixtures::credential_terms::name;
use bailiwick_fixtures::world::*;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Verb};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::impact::{Impact, PeopleRow};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Place;
use bailiwick_policy::state::State;
use bailiwick_policy::stored::Delta;

use super::{Step, Verdict, ensure, work};
use crate::histories::{QUESTIONS, STORE_PLACES, access, moments};

/// Whoever made a proposal, one of these is another person.
const APPROVERS: [&str; 3] = ["operator-1", "acme-ann", "acme-bob"];

pub fn judge(step: &Step<'_>) -> Verdict {
    // Nobody previews what the cluster does. `reviewed` judges the run of a schedule.
    if *step.actor == Actor::System || matches!(step.mutation, Mutation::SignIn { .. }) {
        return Ok(());
    }
    let rejection = &step.preview.rejected;
    ensure(rejection.is_none(), || format!("the preview was rejected: {rejection:?}"))?;
    judge_decisions(step)?;
    judge_credentials(step)
}

fn judge_decisions(step: &Step<'_>) -> Verdict {
    let Some((after, changes)) = final_effect(step) else { return Ok(()) };
    let impact = &step.preview.impact;
    let moments = moments(&step.before.state, &after);
    let [had, has] = [&step.before.state, &after].map(|state| access(state, &moments, &changes));

    for (is_gain, from, to) in [(false, &had, &has), (true, &has, &had)] {
        for (key @ (subject, moment), answers) in from {
            let is_there = |at: usize| {
                is_compared(&step.before.state, &after, &id(STORE_PLACES[at / QUESTIONS]))
            };
            let differs = |at: usize| answers[at] && !to.get(key).is_some_and(|other| other[at]);
            let Some(at) = (0..answers.len()).find(|at| differs(*at) && is_there(*at)) else {
                continue;
            };

            let kind = if is_gain { "gain" } else { "loss" };
            let place = STORE_PLACES[at / QUESTIONS];
            let question = at % QUESTIONS;
            let change =
                format!("{kind} of {subject} at {place}, question {question}, at {moment}");
            ensure(shows(impact, subject, is_gain), || {
                format!("the preview hides the {change}: {:?}", impact.lines())
            })?;
            ensure(
                is_gain || !only_adds(step.mutation) || step.warns("replaces the period"),
                || format!("an add does not warn of the {change}"),
            )?;
        }
    }
    Ok(())
}

/// Whether a preview reports access at a place. It does not if the place is removed, or created
/// closed: only those who administer its zone can then act there, in order to open it.
fn is_compared(before: &State, after: &State, place: &Place) -> bool {
    let [old, new] = [before, after].map(|state| &state.orgs["acme"]);
    place.is_known(new) && (place.is_known(old) || new.is_place_open(place))
}

/// The state in which a step ends if nothing else happens first, and the changes that lead there.
/// `None` if it never takes effect, or if it is a request, whose proposer may not learn its effect.
fn final_effect(step: &Step<'_>) -> Option<(State, Vec<Delta>)> {
    let mut world = step.after.clone();
    let mut changes = step.changes.to_vec();
    while let Some(work) = work::created(&world.state, &changes) {
        if work::is_request(&world.state, &work) {
            return None;
        }
        let (settled, row) = work::settle(&world, &work, &APPROVERS).ok()?;
        world = settled;
        changes = row.changes;
    }
    Some((world.state, changes))
}

/// Whether an impact reports that a subject gains something, or else loses something.
fn shows(impact: &Impact, subject: &str, is_gain: bool) -> bool {
    let has_direction = |row: &&PeopleRow| if is_gain { row.gained > 0 } else { row.lost > 0 };
    let mut subjects = impact.people.iter().filter(has_direction).flat_map(|row| &row.examples);
    subjects.any(|it| **it == *subject) || impact.places.iter().any(|row| row.opens == is_gain)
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
