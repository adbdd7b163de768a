//! Local limits in the changes of policy files and of undos.

use std::collections::{BTreeMap, BTreeSet};

use bailiwick_model::access_rule::AccessRule;
use bailiwick_model::ids::RuleId;
use bailiwick_model::local_limits::LocalLimits;
use bailiwick_model::not_found;
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::outcome::Rejection;
use bailiwick_model::state::OrgState;

use super::check_not_derived;
use crate::draft::Draft;

/// Returns the changes of a file with their rules as written. Changes that were computed from the
/// stored rules, such as those of an old pending proposal, can have derived exceptions.
pub(crate) fn as_written(org: &OrgState, changes: &[Delta]) -> Result<Vec<Delta>, Rejection> {
    let mut changes = changes.to_vec();
    for change in &mut changes {
        let Some(Object::Rule(rule)) = change.object().cloned() else { continue };
        check_not_derived(org, &rule.id)?;

        if let (Some(limits), Some(Object::Rule(before))) =
            (org.local_limits(&rule.id), &change.before)
            && before.terms.except.iter().any(|place| limits.exceptions.contains(place))
        {
            for side in [&mut change.before, &mut change.after] {
                if let Some(Object::Rule(rule)) = side {
                    *rule = limits.written_rule(rule);
                }
            }
        }
    }
    Ok(changes)
}

/// Completes the attachments after a file's changes were put, since a file says nothing of what is
/// derived. A rule that the file sets has no derived exceptions any more.
pub(crate) fn keep_derived(
    draft: &mut Draft<'_>,
    org: &OrgState,
    changes: &[Delta],
) -> Result<(), Rejection> {
    let rules = changed_rules(changes);
    let mut all: BTreeMap<RuleId, LocalLimits> = BTreeMap::new();
    for id in &rules {
        all.extend(org.local_limits(id).map(|limits| ((*id).clone(), limits.clone())));
    }
    for change in changes {
        let Some((id, _)) = change.object().and_then(Object::local_limits) else { continue };
        if !rules.contains(&id) && org.written_rule(&id).is_none() {
            return Err(not_found::rule(&id));
        }

        let listed = change.after.as_ref().and_then(Object::local_limits);
        let limits =
            listed.map(|(_, listed)| listed.as_of(draft.later(0)).limits).unwrap_or_default();
        let stored = org.local_limits(&id).cloned().unwrap_or_default();
        all.insert(id, LocalLimits { limits, ..stored });
    }

    let code = &org.org.org;
    let mut rewrites = BTreeMap::new();
    for (id, mut limits) in all {
        if rules.contains(&id) {
            limits.exceptions.clear();
        }
        let attachment = limits.into_stored(code, &id, draft.new_meta());
        rewrites.insert(attachment.id(), Some(attachment));
    }
    draft.rewrite(rewrites);
    Ok(())
}

/// Refuses an undo that changes a derived rule without its limits. The rule was a copy then.
pub(crate) fn check_undo(org: &OrgState, changes: &[Delta]) -> Result<(), Rejection> {
    let limited = changes.iter().filter_map(|change| change.object()?.local_limits());
    let limited = BTreeSet::from_iter(limited.map(|(id, _)| id));

    let mut rules = changed_rules(changes);
    rules.retain(|id| !limited.contains(org.written_id(id)));
    rules.into_iter().try_for_each(|id| check_not_derived(org, id))
}

fn changed_rules(changes: &[Delta]) -> BTreeSet<&RuleId> {
    let rules = changes.iter().filter_map(|change| match change.object()? {
        Object::Rule(rule) => Some(&**rule),
        _other => None,
    });
    rules.map(|AccessRule { id, .. }| id).collect()
}
