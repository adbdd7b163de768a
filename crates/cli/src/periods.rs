//! Tells the user at which local times the periods in a change start and end. A date without a time
//! is read in UTC, which may be another day where the user is.

use std::collections::BTreeSet;

use bailiwick_admin::schedule::local_time;
use bailiwick_policy::command::{Assign, Command};
use bailiwick_policy::model::access_rule::{RuleCommand, TimeLimit};
use bailiwick_policy::model::memberships::Placement;
use bailiwick_policy::moment::moment;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::place::Bounds;
use bailiwick_policy::review::ReviewCommand;

/// One line for each time in the commands, in the time zone with this IANA name.
pub(crate) fn notes(commands: &[Command], zone: Option<&str>) -> Vec<String> {
    let mut times = BTreeSet::new();
    for mutation in commands.iter().map(Mutation::from) {
        if let Mutation::Review { request: ReviewCommand::Create { due, .. }, .. } = &mutation {
            times.extend(due.map(|at| (at, "the review is due")));
        }
        for Bounds { not_before, not_after } in bounds(&mutation) {
            times.extend(not_before.map(|at| (at, "access starts")));
            times.extend(not_after.map(|at| (at, "access ends")));
        }
    }
    let line = |(at, what)| format!("{what} on {} ({})", local_time(at, zone), moment(at));
    times.into_iter().map(line).collect()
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
        Mutation::Rule { request: RuleCommand::Edit(edit), .. } => vec![Bounds {
            not_before: edit.from.and_then(TimeLimit::tick),
            not_after: edit.until.and_then(TimeLimit::tick),
        }],
        Mutation::Compound { parts, .. } => parts.iter().flat_map(bounds).collect(),
        _other => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::command::Verb;
    use bailiwick_policy::ids::Tick;
    use bailiwick_policy::moment::parse_until;

    use super::*;

    #[test]
    fn the_end_of_a_day_in_utc_is_shown_in_local_time() {
        let not_after = Some(parse_until("2027-06-30").unwrap().from(Tick(0)));
        let role =
            Assign { bounds: Bounds { not_before: None, not_after }, ..Assign::new("media") };
        let (org, user) = ("acme".parse().unwrap(), "ann".parse().unwrap());
        let command = Command::AssignUserRoles { org, user, verb: Verb::Add, roles: vec![role] };
        assert_eq!(
            notes(&[command.clone(), command], Some("America/Los_Angeles")),
            ["access ends on Wed 2027-06-30 17:00 America/Los_Angeles (2027-07-01T00:00:00Z)"]
        );
    }
}
