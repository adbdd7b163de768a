//! What makes rules valid, whichever change leaves them (AC-25).

use std::collections::BTreeMap;
use std::fmt::Display;

use bailiwick_model::access_rule::{AccessRule, RuleAction, RuleTerms};
use bailiwick_model::action_table::STAND_IN_PREFIX;
use bailiwick_model::ids::{EntityId, ObjectId, RuleId};
use bailiwick_model::limits::{
    ACTION_RULES_MAX, MEMBER_RULES_MAX, RULE_PLACES_MAX, RULE_TESTS_MAX, RULES_MAX,
};
use bailiwick_model::name::{abbreviate, is_bidirectional_control, is_visible};
use bailiwick_model::not_found;
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::OrgState;

use super::written;
use crate::access::action_tables;
use crate::invariants::Transition;
use crate::names::KnownNames;
use crate::staff::users;

/// The types of resource that have their own meaning in AuthZEN requests.
const RESERVED_TYPES: [&str; 5] = ["endpoint", "route", "module", "scope", "store"];

/// Validates a new or changed rule by itself.
pub(crate) fn validate(org: Transition<'_>, rule: &AccessRule) -> Result<(), Rejection> {
    let terms = &rule.terms;
    check_sizes(org.new, rule)?;
    check_names(&terms.allow)
        .and_then(|()| check_places(terms))
        .and_then(|()| terms.check_tests())
        .map_err(|fault| invalid(org.new.written_id(&rule.id), fault))?;

    if !org.new.user_groups.contains_key(&terms.group) {
        return Err(not_found::user_group(terms.group.as_str()));
    }
    users::check_places_known(org.new, terms.at.iter().chain(&terms.except))?;
    users::validate_bounds(terms.bounds)
}

/// Checks that changed rules and tables agree with the other rules and rows.
pub(crate) fn check(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    if org.new.rules.is_empty() {
        return Ok(());
    }

    check_types(org.new, changes)?;
    check_no_imitation(org, changes)?;

    // Creating or removing an entity also selects another table.
    for id in changes.iter().filter_map(Delta::id) {
        if let ObjectId::Entity(_, entity) = id.subject() {
            check_table(org.new, &entity)?;
        }
    }
    Ok(())
}

/// Checks the types of the properties in each action that has a changed rule.
pub(crate) fn check_types(org: &OrgState, changes: &[Delta]) -> Result<(), Rejection> {
    let by_action = BTreeMap::from_iter(written(changes).map(|rule| (&rule.terms.allow, rule)));
    for (action, rule) in by_action {
        let id = org.written_id(&rule.id);
        org.check_property_types(action).map_err(|fault| invalid(id, fault))?;
    }
    Ok(())
}

/// Limits the rules that all members hold together, unless they held as many already.
pub(crate) fn check_member_count(org: Transition<'_>) -> Result<(), Rejection> {
    let held = count_held(org.new);
    if held <= MEMBER_RULES_MAX || held <= count_held(org.old) {
        return Ok(());
    }

    let message = format!(
        "the members of all user groups would hold {held} rules in total, but the maximum is \
         {MEMBER_RULES_MAX}: combine the rules that differ only in their places, or have fewer \
         local limits, each of which counts as a rule"
    );
    Err(Rejection::new(RejectionCode::TooMany, message))
}

fn count_held(org: &OrgState) -> usize {
    org.rules.iter().map(|rule| org.membership_count(&rule.terms.group)).sum()
}

fn check_sizes(org: &OrgState, rule: &AccessRule) -> Result<(), Rejection> {
    let RuleTerms { allow, tests, at, except, .. } = &rule.terms;
    let of_action = org.rules.of_action(&allow.entity, &allow.action).count();
    let id = org.written_id(&rule.id);
    if of_action > ACTION_RULES_MAX
        && let Some(all) = org.local_limits(id)
    {
        let message = format!(
            "rule `{id}` cannot have {} local limits: `{allow}` would need {of_action} rules, but \
             the maximum is {ACTION_RULES_MAX}, and each limit takes one, or up to three if it has \
             a start or an end; remove a limit, or give one limit to a zone or a concept",
            all.limits.len()
        );
        return Err(Rejection::new(RejectionCode::TooMany, message));
    }

    let combine = "remove expired rules or local limits, or combine the rules that differ only in \
                   their places";

    let sizes = [
        (org.rules.len(), RULES_MAX, "rules in the organisation", combine),
        (of_action, ACTION_RULES_MAX, "rules for its action", combine),
        (tests.len(), RULE_TESTS_MAX, "tests", "write two bounds as one range, or omit a test"),
        (at.len() + except.len(), RULE_PLACES_MAX, "places", "use zones or concepts instead"),
    ];
    for (count, maximum, items, remedy) in sizes {
        if count > maximum {
            let message = format!(
                "invalid rule `{id}`: there would be {count} {items}, but the maximum is \
                 {maximum}; {remedy}"
            );
            return Err(Rejection::new(RejectionCode::TooMany, message));
        }
    }
    Ok(())
}

fn check_names(RuleAction { entity, action }: &RuleAction) -> Result<(), String> {
    if let Err(error) = entity.parse::<EntityId>() {
        return Err(format!("the type of resource `{}` {}", error.text, error.cause));
    }
    if RESERVED_TYPES.iter().any(|reserved| reserved.eq_ignore_ascii_case(entity)) {
        return Err(format!("the type of resource `{entity}` is reserved: choose another name"));
    }

    action_tables::check_name("the action", action)?;
    if !is_visible(action) || action.contains(is_bidirectional_control) {
        return Err("the action has invisible characters: retype it".to_owned());
    }
    if action.contains(['*', ',', '|']) {
        return Err(format!(
            "the action `{}` looks like a pattern or a list: write one rule for each action",
            abbreviate(action)
        ));
    }
    Ok(())
}

fn check_places(RuleTerms { at, except, .. }: &RuleTerms) -> Result<(), String> {
    if except.contains(&Place::Org) {
        return Err("it cannot except the whole organisation: remove the rule instead".to_owned());
    }

    let is_sorted = [at, except].iter().all(|places| places.is_sorted_by(|a, b| a < b));
    if !is_sorted || at.contains(&Place::Org) {
        return Err("its places must be sorted and unique, and must not include `org`".to_owned());
    }
    Ok(())
}

/// Checks that a reader cannot mistake a new action for another one of the same type of resource.
fn check_no_imitation(org: Transition<'_>, changes: &[Delta]) -> Result<(), Rejection> {
    let mut known = BTreeMap::new();
    for rule in written(changes) {
        let RuleAction { entity, action } = &rule.terms.allow;
        if org.old.rules.of_action(entity, action).next().is_some() {
            continue;
        }

        let names = known
            .entry(entity)
            .or_insert_with(|| KnownNames::new(org.new.actions_of(entity).into_iter()));
        if let Some(original) = names.imitated_by(action) {
            let fault = format!(
                "the action `{}` looks like `{}`, but has different characters: retype it, or \
                 choose another name",
                abbreviate(action),
                abbreviate(original)
            );
            return Err(invalid(org.new.written_id(&rule.id), fault));
        }
    }
    Ok(())
}

/// Checks the rules for the types of resource to which an entity's table can apply.
fn check_table(org: &OrgState, id: &EntityId) -> Result<(), Rejection> {
    let stood_in_for = id.as_str().strip_prefix(STAND_IN_PREFIX);
    for entity in stood_in_for.into_iter().chain([id.as_str()]) {
        for action in org.rules.actions_of(entity) {
            let action = RuleAction { entity: entity.into(), action: action.clone() };
            org.check_property_types(&action).map_err(|fault| {
                let message = format!("invalid action table of `entity:{id}`: {fault}");
                Rejection::new(RejectionCode::ActionTableInvalid, message)
            })?;
        }
    }
    Ok(())
}

pub(crate) fn invalid(id: &RuleId, fault: impl Display) -> Rejection {
    Rejection::new(RejectionCode::RuleInvalid, format!("invalid rule `{id}`: {fault}"))
}
