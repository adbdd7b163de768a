//! Stages changes of rules so that none overwrites another.

use std::collections::BTreeSet;

use bailiwick_policy::ids::RuleId;
use bailiwick_policy::model::access_rule::RuleCommand;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::stored::Stored;

use super::all;
use crate::cli::limits::combine;
use crate::console::screens::prelude::*;

/// Stages the commands as one change, which `form` can reopen.
pub fn stage(
    model: &mut Model,
    title: String,
    rules: Vec<(RuleId, RuleCommand)>,
    form: Option<&Form>,
) -> Result<(), String> {
    let org = model.org.clone().ok_or("no organisation selected")?;
    rules.iter().try_for_each(|(id, _)| check_not_pending(model, id, form))?;

    let mut staged = Staged::new(title, combine(&org, rules));
    seen(model).into_iter().for_each(|rule| staged.baseline.record(rule));
    if let Some(form) = form {
        pipeline::remove_corrected(model, form);
    }

    let ids = pipeline::stage(model, [staged]);
    model.forms.extend(ids.into_iter().zip(form.cloned().map(Box::new)));
    Ok(())
}

/// The rules as the user sees them, by which a preview notices edits by others.
pub fn seen(model: &Model) -> Vec<Stored> {
    all(model).into_iter().map(Stored::Rule).collect()
}

/// An edit replaces whole lists, so a rule can have only one pending change.
pub fn check_not_pending(model: &Model, id: &RuleId, form: Option<&Form>) -> Result<(), String> {
    if pending_rules(model, form).contains(id) {
        return Err(format!("rule {id} has a pending change: apply or discard that first"));
    }
    Ok(())
}

/// The rules of the pending changes, apart from the change that a form replaces.
pub fn pending_rules(model: &Model, form: Option<&Form>) -> BTreeSet<RuleId> {
    let replaced = form.and_then(|form| form.corrects);
    let others = model.stage.edits.iter().filter(|staged| Some(staged.id) != replaced);
    let mut mutations = Vec::from_iter(others.map(|staged| Mutation::from(&staged.command)));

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
