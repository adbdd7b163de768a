//! The same change of objects gives the same warnings by every route: its command, its preview, a
//! compound change as REST sends one, and a policy file.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bailiwick_fixtures::attachments::compound;
use bailiwick_fixtures::world::{World, default, id, operator, undo};
use bailiwick_policy::command::{Actor, Command};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Delta;
use bailiwick_policy::outcome::Outcome;

use super::{Step, Verdict, ensure};

/// The warnings that say how a result differs from its request, by a part of their text. A file
/// that asks for the same result has no such difference.
const ABOUT_THE_REQUEST: &[&str] = &[
    "also has placed members",
    "already end later",
    "not copied",
    "other assignments also apply at the added places",
    "these rules apply only at",
    "the rules of user group",
    "the unlinked copies of rule",
    "these unlinked copies become local limits",
    "stay unlinked",
    "so it is removed too",
    "do not exist, so they are not removed",
    "another membership of the same group still covers",
    "remove it there as well",
    "temporary places remain until",
    "is not shortened",
    "keeps its period",
    "replacing the roles removes",
    "policy files contain no keys",
    // A transfer moves only the holders, and names what stays behind.
    "these rules stay with user group",
    "may assign these groups, but",
    "these groups may assign user group",
];

/// How many changes were repeated by each route.
#[derive(Default, Debug)]
pub struct Tally(BTreeMap<&'static str, usize>);

impl Tally {
    pub fn judge(&mut self, step: &Step<'_>, command: &Command) -> Verdict {
        let is_for_people =
            !matches!(step.mutation, Mutation::Provision { .. } | Mutation::SignIn { .. });
        if *step.actor == Actor::System || !is_for_people {
            return Ok(());
        }

        let unseen = step.warnings.iter().find(|it| !step.preview.warnings.contains(it));
        ensure(unseen.is_none(), || format!("the preview lacks the warning {unseen:?}"))?;

        let file = Mutation::Apply { org: id("acme"), changes: step.changes.to_vec() };
        self.compare(step, "file", file.into_command(), ABOUT_THE_REQUEST)?;
        self.compare(step, "compound", compound(vec![command.clone()], Vec::new()), &[])
    }

    /// Whether each route has repeated a good part of the changes.
    pub fn has_repeated_many(&self, changes: usize) -> bool {
        self.0.len() == 2 && self.0.values().all(|repeated| repeated * 10 > changes)
    }

    /// A route that cannot make the same change is skipped.
    fn compare(
        &mut self,
        step: &Step<'_>,
        route: &'static str,
        command: Command,
        ignored: &[&str],
    ) -> Verdict {
        let executed = step.before.clone().try_as(step.actor.clone(), command);
        let Outcome::Committed { warnings, .. } = executed.outcome else { return Ok(()) };
        if changed_objects(&executed.changes) != changed_objects(step.changes) {
            return Ok(());
        }

        *self.0.entry(route).or_default() += 1;
        let [own, other] = [step.warnings, &warnings].map(|all| without(all, ignored));
        let differing = Vec::from_iter(own.symmetric_difference(&other));
        ensure(differing.is_empty(), || format!("a {route} has other warnings: {differing:#?}"))
    }
}

fn changed_objects(changes: &[Delta]) -> BTreeSet<ObjectId> {
    changes.iter().filter_map(Delta::id).collect()
}

fn without<'a>(warnings: &'a [Arc<str>], ignored: &[&str]) -> BTreeSet<&'a str> {
    let all = warnings.iter().map(|warning| &**warning);
    all.filter(|warning| !ignored.iter().any(|part| warning.contains(part))).collect()
}

#[test]
fn every_route_that_clears_the_default_group_warns() {
    let mut world = World::acme();
    world.ok(default(None));
    let row = world.try_as(operator(), default(Some("POS"))).row.expect("a change");

    let changes = world.clone().try_as(operator(), default(None)).changes;
    let file = Mutation::Apply { org: id("acme"), changes }.into_command();
    for command in [default(None), file, undo(&row)] {
        let warnings = world.clone().ok_as(operator(), command).warnings;
        let of_default = warnings.iter().filter(|it| it.starts_with("without a default group"));
        assert_eq!(of_default.count(), 1, "{warnings:?}");
    }
}
