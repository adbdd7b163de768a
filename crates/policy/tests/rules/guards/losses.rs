//! Nobody loses access, or a way to sign in, that the preview did not show. An `add` takes nothing
//! away unless it says so.

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::command::{Actor, Command, Verb};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Place;
use bailiwick_policy::state::State;
use bailiwick_policy::stored::Delta;

use super::{Step, Verdict, ensure};
use crate::credential_terms::name;
use crate::histories::{QUESTIONS, STORE_PLACES, access, moments};
use crate::world::*;

pub fn judge(step: &Step<'_>) -> Verdict {
    // Nobody previews what the cluster does. `pending` judges the run of a schedule.
    if *step.actor == Actor::System || matches!(step.mutation, Mutation::SignIn { .. }) {
        return Ok(());
    }
    let rejection = &step.preview.rejected;
    ensure(rejection.is_none(), || format!("the preview was rejected: {rejection:?}"))?;
    judge_decisions(step)?;
    judge_credentials(step)
}

fn judge_decisions(step: &Step<'_>) -> Verdict {
    let (before, after, impact) = (&step.before.state, &step.after.state, &step.preview.impact);
    let moments = moments(before, after);
    let [had, has] = [before, after].map(|state| access(state, &moments, step.changes));
    for (key @ (subject, moment), old) in &had {
        let is_there =
            |at: usize| id::<Place>(STORE_PLACES[at / QUESTIONS]).is_known(&after.orgs["acme"]);
        let keeps = |at: usize| has.get(key).is_some_and(|now| now[at]) || !is_there(at);
        let Some(at) = (0..old.len()).find(|at| old[*at] && !keeps(*at)) else { continue };
        let (place, question) = (STORE_PLACES[at / QUESTIONS], at % QUESTIONS);
        let loss = format!("{subject} at {place}, question {question}, moment {moment}");
        let mut losers =
            impact.people.iter().filter(|row| row.lost > 0).flat_map(|it| &it.examples);
        let is_shown =
            losers.any(|it| **it == **subject) || impact.places.iter().any(|it| !it.opens);
        ensure(is_shown, || format!("the preview hides the loss of {loss}: {:?}", impact.lines()))?;
        ensure(!only_adds(step.mutation) || step.warns("replaces the period"), || {
            format!("an add takes access from {loss} without a warning")
        })?;
    }
    Ok(())
}

fn only_adds(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Basic(
            Command::AssignSets { verb, .. }
            | Command::AssignMembers { verb, .. }
            | Command::AssignControls { verb, .. },
        ) => *verb == Verb::Add,
        Mutation::AssignGroupSets { request, .. } => request.verb == Verb::Add,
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
