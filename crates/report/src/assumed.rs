//! Decisions under assumptions: a change that has not been made, or another time.

mod properties;
mod time;

use bailiwick_decide::evaluate::decide;
use bailiwick_model::command::{Actor, Command};
use bailiwick_model::ids::{Tick, UserId};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::request::{Ask, Context, Reason, Request, Subject};
use bailiwick_model::state::State;

pub use self::properties::property_faults;
pub use self::time::{period_limits, state_at};
use crate::preview::preview;

/// Returns the state after an actor's commands. If they need an approval, it is assumed too.
pub fn state_after(
    state: &State,
    actor: &Actor,
    commands: &[Command],
    now: Tick,
) -> Result<State, Rejection> {
    let mut planned = preview(state, actor, commands, now, false);
    if planned.rejected.as_ref().is_some_and(|(_, it)| it.code == RejectionCode::ApprovalRequired) {
        let proposals: Vec<Command> = commands.iter().map(proposed).collect();
        planned = preview(state, actor, &proposals, now, false);
    }
    if let Some((_, rejection)) = planned.rejected {
        return Err(rejection);
    }
    let mut after = state.clone();
    planned.changes.iter().for_each(|change| after.apply(change));
    Ok(after)
}

/// Returns an active owner of the organisation, for [`is_resource_unknown`].
pub fn any_owner<'a>(state: &'a State, org: &str) -> Option<&'a UserId> {
    state.orgs.get(org)?.owners().find(|user| user.active).map(|user| &user.id)
}

/// Whether a request is about a scope or an entity that does not exist. A denial doesn't reveal
/// that, but an owner may use every one that exists.
pub fn is_resource_unknown(state: &State, request: &Request<'_>, owner: &UserId) -> bool {
    let subject = Subject::User(owner.as_str());
    let of_owner =
        Request { org: request.org, subject, ask: request.ask, context: Context::default() };
    matches!(request.ask, Ask::Scope { .. } | Ask::Entity { .. })
        && decide(state, &of_owner).reason == Reason::ScopeMissing
}

fn proposed(command: &Command) -> Command {
    match command.org() {
        Some(org) => Command::Propose {
            org: org.clone(),
            command: Box::new(command.clone()),
            lasts_ms: None,
        },
        None => command.clone(),
    }
}
