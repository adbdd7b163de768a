//! Tells the user at which local times the periods in a change start and end: in the time zone of
//! the store concerned, or else in that of this machine.

use std::collections::BTreeSet;

use bailiwick_admin::schedule::local_time;
use bailiwick_policy::command::{Assign, Command};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::model::access_rule::{Amendment, RuleCommand, TimeLimit};
use bailiwick_policy::model::local_limits::LimitCommand;
use bailiwick_policy::model::memberships::Placement;
use bailiwick_policy::moment::moment;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::review::ReviewCommand;

use crate::context::Context;
use crate::context::instants::Concerned;
use crate::context::machine::machine_zone;

/// The most time zones in which a note gives a time.
const ZONES_MAX: usize = 3;

/// One line for each time in the commands.
pub(crate) async fn notes(context: &Context<'_>, commands: &[Command]) -> Vec<String> {
    let times = times(commands);
    if times.is_empty() {
        return Vec::new();
    }

    let stores = Concerned::by_commands(commands).zones(context).await.unwrap_or_default();
    let mut zones: Vec<String> = stores.names().map(str::to_owned).collect();
    if zones.is_empty() || zones.len() > ZONES_MAX {
        zones = vec![machine_zone().unwrap_or_default()];
    }

    let mut notes = Vec::new();
    for (at, what) in times {
        let local: Vec<String> = zones.iter().map(|zone| local_time(at, Some(zone))).collect();
        notes.push(format!("{what} on {} ({})", local.join(" and "), moment(at)));
    }
    notes
}

/// Whether a command has a time, which may count from the present.
pub fn has_times(command: &Command) -> bool {
    !times(std::slice::from_ref(command)).is_empty()
}

fn times(commands: &[Command]) -> BTreeSet<(Tick, &'static str)> {
    let mut times = BTreeSet::new();
    for mutation in commands.iter().map(Mutation::from) {
        if let Mutation::Review { request: ReviewCommand::Create { due, .. }, .. } = &mutation {
            times.extend(due.map(|at| (at, "the review is due")));
        }

        let (starts, ends) = match &mutation {
            Mutation::Rule { request: RuleCommand::Limit(_), .. } => {
                ("the limit starts", "the limit ends")
            }
            _other => ("access starts", "access ends"),
        };
        for Bounds { not_before, not_after } in bounds(&mutation) {
            times.extend(not_before.map(|at| (at, starts)));
            times.extend(not_after.map(|at| (at, ends)));
        }
    }
    times
}

fn bounds(mutation: &Mutation) -> Vec<Bounds> {
    let of = |assigned: &[Assign]| assigned.iter().map(|it| it.bounds).collect();
    match mutation {
        Mutation::Basic(
            Command::AssignControls { controls: assigned, .. }
            | Command::AssignSets { sets: assigned, .. }
            | Command::AssignUserRoles { roles: assigned, .. }
            | Command::AssignRoles { roles: assigned, .. },
        ) => of(assigned),
        Mutation::Basic(Command::AssignMembers { bounds, .. }) => vec![*bounds],
        Mutation::AssignGroupSets { request, .. } => of(&request.sets),
        Mutation::Widen { org, request } => bounds(&Mutation::Basic(request.assignment(org))),
        Mutation::PlaceMembers { request, .. } => match request.change {
            Placement::Add(bounds) => vec![bounds],
            Placement::Remove => Vec::new(),
        },
        Mutation::Rule {
            request: RuleCommand::Set(terms) | RuleCommand::Create(terms), ..
        } => vec![terms.bounds],
        Mutation::Rule { request: RuleCommand::Limit(LimitCommand::Set(limit)), .. } => {
            vec![limit.bounds]
        }
        Mutation::Rule {
            request: RuleCommand::Edit(edit) | RuleCommand::Amend(Amendment { edit, .. }),
            ..
        } => vec![Bounds {
            not_before: edit.from.and_then(TimeLimit::tick),
            not_after: edit.until.and_then(TimeLimit::tick),
        }],
        Mutation::Compound { parts, .. } => parts.iter().flat_map(bounds).collect(),
        _other => Vec::new(),
    }
}
