//! Stages changes of rules so that none overwrites another.

use std::collections::BTreeSet;

use bailiwick_policy::ids::RuleId;
use bailiwick_policy::model::access_rule::RuleCommand;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Object;

use super::all;
use crate::console::screens::prelude::*;

pub fn stage_removal(model: &mut Model, title: String, id: &RuleId) -> Result<(), String> {
    let org = model.org.clone().ok_or("no organisation selected")?;
    check_not_pending(model, id, None)?;

    let removal = Mutation::Rule { org, id: id.clone(), request: RuleCommand::Remove };
    let mut staged = Staged::new(title, removal.into_command());
    for rule in seen(model) {
        staged.baseline.record(rule);
    }

    pipeline::stage(model, [staged]);
    Ok(())
}

/// Whether the node plans the mutation from the rule's latest state, so that it overwrites nothing.
pub fn is_intent(mutation: &Mutation) -> bool {
    matches!(
        mutation,
        Mutation::Rule { request: RuleCommand::Limit(_) | RuleCommand::Amend(_), .. }
    )
}

/// The rules as the user sees them. A preview compares against these to detect concurrent edits.
pub fn seen(model: &Model) -> Vec<Object> {
    all(model).into_iter().map(Object::Rule).collect()
}

/// An edit replaces whole lists, so a rule can have only one pending change.
pub fn check_not_pending(model: &Model, id: &RuleId, form: Option<&Form>) -> Result<(), String> {
    if pending_rules(model, form).contains(id) {
        return Err(format!("rule {id} has a pending change: apply or discard that first"));
    }
    Ok(())
}

/// The rules that pending changes replace, apart from the change that a form corrects.
pub fn pending_rules(model: &Model, form: Option<&Form>) -> BTreeSet<RuleId> {
    let replaced = form.and_then(|form| form.corrects);
    let others = model.stage.edits.iter().filter(|staged| Some(staged.id) != replaced);
    let mut mutations = Vec::from_iter(others.map(|staged| Mutation::from(&staged.command)));

    let mut rules = BTreeSet::new();
    while let Some(mutation) = mutations.pop() {
        match mutation {
            intent if is_intent(&intent) => {}
            Mutation::Compound { parts, .. } => mutations.extend(parts),
            Mutation::Rule { id, .. } => {
                rules.insert(id);
            }
            _other => {}
        }
    }
    rules
}
