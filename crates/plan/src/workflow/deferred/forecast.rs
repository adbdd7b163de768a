//! Plans a proposal or a schedule as it will run, for someone who reads it.

use bailiwick_decide::authority::place_view::PlaceView;
use bailiwick_decide::authority::visibility::Viewer;
use bailiwick_model::command::Actor;
use bailiwick_model::ids::{CredentialId, ObjectId, Tick};
use bailiwick_model::mutation::{Mutation, Submission};
use bailiwick_model::outcome::Rejection;
use bailiwick_model::state::{OrgState, State};

use super::{Pending, limit_replanning, new_intent};
use crate::workflow::schedules;
use crate::{Plan, redact};

/// What pending work will do if nothing else changes.
pub struct Forecast {
    /// The state on which it runs. For a schedule, that includes the earlier ones.
    pub before: State,
    /// Its messages name nothing that the reader may not see.
    pub plan: Result<Plan, Rejection>,
    /// The places that may be named to the reader. `None` if none is hidden.
    pub places: Option<PlaceView>,
    /// The credential on whose authority it runs.
    pub actor: CredentialId,
    pub time: Tick,
}

/// `None` if the work is not pending, or if it is a request and the reader may not learn its effect.
pub fn forecast(state: &State, id: &ObjectId, reader: &Viewer, now: Tick) -> Option<Forecast> {
    let org = state.orgs.get(id.org()?)?;
    let work = Pending::all(org).find(|work| work.id() == *id)?;

    let is_request = work.is_request(state);
    let actor = if is_request { approver_for(state, org, reader)? } else { work.author().clone() };
    let before = state_at_run(state, org, work, now);

    let plan_as = |credential: &CredentialId| {
        let plan = work.plan_as(&before, &Actor::Credential(credential.clone()), now);
        plan.and_then(|plan| eventual_effect(&before, work, credential, plan))
    };
    let mut plan = if is_request {
        plan_as(&actor)
    } else {
        work.plan(&before, now).and_then(|plan| eventual_effect(&before, work, &actor, plan))
    };
    if let Ok(plan) = &mut plan
        && !work.shares_warnings_with(state, reader)
    {
        plan.warnings = plan_as(&reader.credential).map(|own| own.warnings).unwrap_or_default();
    }

    let places = PlaceView::of(reader, state).map(|view| view.with_command(work.command()));
    if let Some(places) = &places {
        redact(&mut plan, places);
    }

    let time = match (work, work.mutation()) {
        (Pending::Schedule(_, schedule), _) => now.max(schedule.due),
        (Pending::Proposal(_), Mutation::Schedule { due, .. }) => due,
        (Pending::Proposal(_), _) => now,
    };
    Some(Forecast { before, plan, places, actor, time })
}

/// A request runs with its approver's rights. A reader who sees everything is shown an owner's.
fn approver_for(state: &State, org: &OrgState, reader: &Viewer) -> Option<CredentialId> {
    if !reader.reads_all(state, org.org.org.as_str()) {
        return None;
    }

    let owners = state.owners_who_sign_in(org);
    let mut credentials = owners
        .flat_map(|it| state.valid_credentials_of(ObjectId::User(it.org.clone(), it.id.clone())));
    Some(credentials.next().map_or(&reader.credential, |it| &it.id).clone())
}

fn state_at_run(state: &State, org: &OrgState, work: Pending<'_>, now: Tick) -> State {
    let Pending::Schedule(_, schedule) = work else { return state.clone() };

    let mut earlier = schedules::due_by(org, schedule.due);
    earlier.truncate(earlier.iter().position(|it| it.id() == work.id()).unwrap_or_default());
    limit_replanning(state, &mut earlier);
    work.when_due(&schedules::after_running(state, earlier, now))
}

/// A proposed schedule only creates the schedule, whose own effect is what a reader wants to know.
fn eventual_effect(
    state: &State,
    work: Pending<'_>,
    credential: &CredentialId,
    plan: Plan,
) -> Result<Plan, Rejection> {
    let (Pending::Proposal(proposal), Mutation::Schedule { scheduled, due, .. }) =
        (work, work.mutation())
    else {
        return Ok(plan);
    };

    let submission = Submission {
        request_id: proposal.id,
        actor: &Actor::Credential(credential.clone()),
        reads: &[],
        reason: proposal.reason.as_ref(),
        mutation: &scheduled.mutation,
    };
    let intent = new_intent(&plan.changes).map(|(_, intent)| intent);
    let outcome = schedules::outcome(state, submission, due, intent)?;
    Ok(Plan { warnings: plan.warnings, ..outcome })
}
