//! Stages changes of rules so that none overwrites another.

use std::collections::BTreeSet;

use bailiwick_policy::codec::Compound;
use bailiwick_policy::ids::RuleId;
use bailiwick_policy::model::access_rule::RuleCommand;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::report::actions::ActionMatrix;

use super::{MATRIX, RULES, matrix};
use crate::cli::limits;
use crate::console::screens::prelude::*;

pub(super) fn loaded(model: &Model) -> Result<&ActionMatrix, &'static str> {
    matrix(model, MATRIX).ok_or("the rules are still loading: try again")
}

/// Stages the commands as one change. They replace whole lists, so a rule can have only one
/// pending change.
pub(super) fn stage(
    model: &mut Model,
    title: String,
    rules: Vec<(RuleId, RuleCommand)>,
) -> Result<(), String> {
    let org = model.org.clone().ok_or("no organisation selected")?;
    let pending = pending_rules(model);

    let mut commands = Vec::new();
    for (id, request) in rules {
        if pending.contains(&id) {
            return Err(format!("rule {id} has a pending change: apply or discard that first"));
        }
        commands.push(Mutation::Rule { org: org.clone(), id, request }.into_command());
    }

    let command = Compound { org, commands, attachments: Vec::new() }.into_command();
    let mut staged = Staged::new(title, command);
    if let Some((_, Response::Rules(seen))) = model.requests.reply(RULES) {
        seen.rows.iter().for_each(|rule| staged.baseline.record(rule.clone().into()));
    }
    pipeline::stage(model, [staged]);
    Ok(())
}

pub(super) fn unused_id(model: &Model, words: &str) -> Result<RuleId, String> {
    let rights = loaded(model)?.groups.iter().flat_map(|group| &group.rights);
    let taken = rights.filter_map(|right| right.rule.clone()).chain(pending_rules(model));
    limits::unused_id(&taken.collect(), words)
}

pub(super) fn pending_rules(model: &Model) -> BTreeSet<RuleId> {
    let mut mutations = Vec::from_iter(model.stage.commands().map(Mutation::from));
    let mut rules = BTreeSet::new();
    while let Some(mutation) = mutations.pop() {
        match mutation {
            Mutation::Compound { parts, .. } => mutations.extend(parts),
            Mutation::Rule { id, .. } => {
                rules.insert(id);
            }
            _other => {}
        }
    }
    rules
}
