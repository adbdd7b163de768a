//! Sets, edits and removes rules, also together with their groups and places (AC-24, AC-27).

mod validation;
pub(crate) mod widening;

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::visibility::{Viewer, visible};
use bailiwick_model::access_rule::{
    AccessRule, Amendment, RuleAction, RuleCommand, RuleEdit, RuleTerms, TimeLimit,
};
use bailiwick_model::command::{Actor, Reference};
use bailiwick_model::ids::{ObjectId, OrgCode, RuleId, UserGroupId};
use bailiwick_model::local_limits::{LimitCommand, LocalLimit, copies};
use bailiwick_model::object::{Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::{Bounds, Place};
use bailiwick_model::place_set::PlaceSet;
use bailiwick_model::state::OrgState;
use bailiwick_model::{not_found, rule_lint};

pub(crate) use self::validation::{check, check_member_count, check_types, invalid, validate};
use super::limits;
use crate::Origin;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::org as org_of;
use crate::staff::temporary_places::warn;
use crate::staff::user_groups::{check_future_bounds, whole_or_sorted};
use crate::staff::{user_groups, users};

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    code: &OrgCode,
    id: &RuleId,
    request: &RuleCommand,
    origin: Origin<'_>,
) -> Result<(), Rejection> {
    let org = org_of(draft.state, code)?;
    if !matches!(request, RuleCommand::Limit(_)) {
        limits::check_not_derived(org, id)?;
    }
    let stored = org.written_rule(id);
    let old = stored.as_ref().map(|rule| &rule.terms);

    let mut terms = match (request, old) {
        (RuleCommand::Set(terms), _) | (RuleCommand::Create(terms), None) => resolve(org, terms)?,
        (RuleCommand::Create(_), Some(_)) => {
            let message = format!("rule `{id}` already exists: review it, and start again");
            return Err(Rejection::new(RejectionCode::RuleExists, message));
        }
        (RuleCommand::Edit(edit), Some(old)) => apply_edit(org, old, edit)?,
        (RuleCommand::Amend(amendment), Some(old)) => amend(org, id, old, amendment)?,
        // The lasting limit of the whole organisation is the rule's own amount.
        (
            RuleCommand::Limit(LimitCommand::Set(LocalLimit {
                place: Place::Org,
                bounds: Bounds::ALWAYS,
                amount,
            })),
            Some(old),
        ) if old.at.is_empty() => {
            amend(org, id, old, &Amendment { up_to: Some(*amount), ..Amendment::default() })?
        }
        (RuleCommand::Limit(command), _) => return limits::plan(draft, org, id, command, origin),
        (RuleCommand::Remove, Some(_)) => {
            draft.remove(&AccessRule::object_id(code, id));
            stored.iter().for_each(|rule| remove_copies(draft, org, rule));
            return Ok(());
        }
        (RuleCommand::Edit(_) | RuleCommand::Amend(_) | RuleCommand::Remove, None) => {
            return Err(not_found::rule(id));
        }
    };

    limits::check_exceptions(org, id, &terms)?;
    users::check_places_known(org, &terms.at)?;
    terms.at = whole_or_sorted(&terms.at);
    terms.except.sort();
    terms.except.dedup();
    if old.is_none_or(|old| old.bounds != terms.bounds) {
        check_future_bounds(draft, terms.bounds)?;
    }
    if let Some(stored) = &stored {
        copies::check_followed(org, stored, &terms, draft.later(0), |_| false)
            .map_err(|message| Rejection::new(RejectionCode::LimitUnlinked, message))?;
    }

    draft.read(ObjectId::UserGroup(code.clone(), terms.group.clone()));
    draft.put(
        AccessRule { org: code.clone(), id: id.clone(), terms, meta: draft.new_meta() }.into(),
    );
    Ok(())
}

/// The rules that apply at one of the places, or except it, by name.
pub(crate) fn naming<'a>(
    org: &'a OrgState,
    places: &'a BTreeSet<Place>,
) -> impl Iterator<Item = &'a Arc<AccessRule>> {
    org.rules.iter().filter(move |rule| {
        rule.terms.at.iter().chain(&rule.terms.except).any(|place| places.contains(place))
    })
}

/// Removes a place from every rule. A rule that has no other place is removed, since it would
/// otherwise apply everywhere.
pub(crate) fn forget_place(draft: &mut Draft<'_>, org: &OrgState, place: &Place) {
    let mut removed = BTreeSet::new();
    for old in naming(org, &BTreeSet::from([place.clone()])) {
        let mut rule = (**old).clone();
        rule.terms.at.retain(|other| other != place);
        rule.terms.except.retain(|other| other != place);

        if rule.terms.at.is_empty() && !old.terms.at.is_empty() {
            draft.remove(&AccessRule::object_id(&rule.org, &rule.id));
            removed.extend(org.written_rule(&rule.id).map(|rule| rule.id.to_string()));
        } else {
            draft.put(rule.into());
        }
    }
    warn(draft, &format!("these rules apply only at {place}, so they are removed too"), &removed);
}

/// Removes the rules of a user group.
pub(crate) fn forget_group(draft: &mut Draft<'_>, org: &OrgState, group: &UserGroupId) {
    let mut removed = BTreeSet::new();
    for rule in org.rules.of_group(group) {
        draft.remove(&AccessRule::object_id(&rule.org, &rule.id));
        removed.insert(org.written_id(&rule.id).to_string());
    }
    warn(draft, &format!("the rules of user group `{group}` are removed too"), &removed);
}

/// Warns of probable mistakes in rules. Only owners can correct them, and others may not see rules.
pub(crate) fn warnings(org: Transition<'_>, changes: &[Delta], actor: &Actor) -> Vec<Arc<str>> {
    let is_owner = |viewer: Viewer| viewer.sees_all(org.after, org.new.org.org.as_str());
    if org.new.rules.is_empty() || !Viewer::of_actor(org.after, actor).is_some_and(is_owner) {
        return Vec::new();
    }

    let mut warnings = rule_lint::warnings(org.after, changes);
    warnings.extend(rule_lint::warn_of_controls(org.after, org.old, org.new, changes));
    warnings.extend(rule_lint::warn_of_gaps(org.old, org.new, changes, org.after.clock));
    for rule in written(changes) {
        warnings.extend(warn_of_exceptions(org.new, rule));
        warnings.extend(warn_of_letter_case(org.old, rule));
    }
    warnings
}

/// Names the rules that the actor sees, and mentions the others. `None` if there are no rules.
pub(crate) fn list_rules(org: Transition<'_>, ids: &[&RuleId], actor: &Actor) -> Option<String> {
    let viewer = Viewer::of_actor(org.after, actor);
    let is_visible = |id: &&RuleId| {
        let id = AccessRule::object_id(&org.new.org.org, id);
        viewer.as_ref().is_some_and(|it| visible(it, org.after, &id))
    };
    let seen = Vec::from_iter(ids.iter().copied().filter(is_visible));
    let names = list_items(BTreeSet::from_iter(seen.iter().map(|id| org.new.written_id(id))));

    match (seen.len(), ids.len()) {
        (_, 0) => None,
        (0, _) => Some("rules that you cannot see".to_owned()),
        (some, all) if some < all => {
            Some(format!("these rules: {names}, and rules that you cannot see"))
        }
        _all => Some(format!("these rules: {names}")),
    }
}

/// Removes the unlinked copies of a rule, which would otherwise go on permitting its action.
fn remove_copies(draft: &mut Draft<'_>, org: &OrgState, rule: &AccessRule) {
    let mut removed = BTreeSet::new();
    for copy in copies::copies_of(org, rule, draft.later(0)) {
        draft.remove(&AccessRule::object_id(&copy.org, &copy.id));
        removed.insert(copy.id.to_string());
    }
    warn(draft, &format!("the unlinked copies of rule `{}` are removed too", rule.id), &removed);
}

/// The rules that some changes create or edit.
fn written(changes: &[Delta]) -> impl Iterator<Item = &AccessRule> {
    changes.iter().filter_map(|change| match &change.after {
        Some(Object::Rule(rule)) => Some(&**rule),
        _other => None,
    })
}

fn resolve(org: &OrgState, terms: &RuleTerms<Reference>) -> Result<RuleTerms, Rejection> {
    let RuleTerms { group, allow, tests, at, except, bounds } = terms.clone();
    let group = user_groups::find(org, &group)?.id.clone();
    Ok(RuleTerms { group, allow, tests, at, except, bounds })
}

fn amend(
    org: &OrgState,
    id: &RuleId,
    old: &RuleTerms,
    amendment: &Amendment,
) -> Result<RuleTerms, Rejection> {
    let edit = (amendment.to_edit(id, &old.tests))
        .map_err(|message| Rejection::new(RejectionCode::RuleInvalid, message))?;
    apply_edit(org, old, &edit)
}

fn apply_edit(org: &OrgState, old: &RuleTerms, edit: &RuleEdit) -> Result<RuleTerms, Rejection> {
    let RuleEdit { group, allow, tests, at, except, from, until } = edit.clone();
    let old = old.clone();
    Ok(RuleTerms {
        group: match group {
            Some(group) => user_groups::find(org, &group)?.id.clone(),
            None => old.group,
        },
        allow: allow.unwrap_or(old.allow),
        tests: tests.unwrap_or(old.tests),
        at: at.unwrap_or(old.at),
        except: except.unwrap_or(old.except),
        bounds: Bounds {
            not_before: from.map_or(old.bounds.not_before, TimeLimit::tick),
            not_after: until.map_or(old.bounds.not_after, TimeLimit::tick),
        },
    })
}

/// Warns of exceptions that exclude all of a rule's places, or none.
fn warn_of_exceptions(org: &OrgState, rule: &AccessRule) -> Option<Arc<str>> {
    let RuleTerms { at, except, .. } = &rule.terms;
    if at.is_empty() {
        return None;
    }

    let excepted = PlaceSet::new(org, except);
    if at.iter().all(|place| excepted.covers(place)) {
        let problem = "permits nothing, because its exceptions cover all of its places";
        return Some(format!("rule `{}` {problem}", rule.id).into());
    }

    let included = PlaceSet::new(org, at);
    let idle: Vec<&Place> = except.iter().filter(|place| !included.may_meet(place)).collect();
    let problem = "has exceptions without effect, because they lie outside its places";
    (!idle.is_empty()).then(|| format!("rule `{}` {problem}: {}", rule.id, list_items(idle)).into())
}

/// Warns of a new action that differs from that of an existing rule only in letter case.
fn warn_of_letter_case(old: &OrgState, rule: &AccessRule) -> Option<Arc<str>> {
    let RuleAction { entity, action } = &rule.terms.allow;
    if old.rules.of_action(entity, action).next().is_some() {
        return None;
    }

    let mut known = old.rules.iter().filter(|it| it.id != rule.id).map(|it| &it.terms.allow);
    let similar = known.find(|it| {
        it.entity.eq_ignore_ascii_case(entity) && it.action.eq_ignore_ascii_case(action)
    })?;
    let warning = format!(
        "rule `{}` allows `{}`, which is another action than `{similar}`: names are case-sensitive",
        rule.id, rule.terms.allow
    );
    Some(warning.into())
}
