//! Refuses the new conditions of rules and action tables that cannot mean what they appear to
//! (AC-25). They are valid as stored data, so an undo can restore them.

use bailiwick_model::access_rule::{AccessRule, RuleCommand};
use bailiwick_model::action_table::{Row, Table};
use bailiwick_model::action_table_lint::lacking_lower_limit;
use bailiwick_model::alternatives::Origin;
use bailiwick_model::condition::{Properties, Property, Source, Test, Value};
use bailiwick_model::ids::with_lower_case_store;
use bailiwick_model::local_limits::written_changes;
use bailiwick_model::mutation::Mutation;
use bailiwick_model::object::{AttachmentValue, Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::rule_lint::{self, RuleFlaw};
use bailiwick_model::state::State;

use super::rules::invalid;

/// Checks the changes of a whole mutation. An approval and a schedule have checked their own.
pub(crate) fn check_new(
    before: &State,
    after: &State,
    mutation: &Mutation,
    changes: &[Delta],
) -> Result<(), Rejection> {
    let writes_conditions = matches!(
        mutation,
        Mutation::Rule { .. } | Mutation::Apply { .. } | Mutation::Compound { .. }
    );
    if !writes_conditions || before.replays_version_1() {
        return Ok(());
    }

    for change in written_changes(changes).iter() {
        check_rule(change)?;
        check_table(change)?;
    }

    // A file is exempt, because an export must apply anywhere.
    if let Mutation::Rule { org, id, request: RuleCommand::Create(_) } = mutation
        && let Some(Object::Rule(rule)) = after.get(&AccessRule::object_id(org, id))
    {
        check_effective(after, &rule)?;
    }
    Ok(())
}

fn check_rule(change: &Delta) -> Result<(), Rejection> {
    let Some(Object::Rule(rule)) = &change.after else { return Ok(()) };
    let stored = match &change.before {
        Some(Object::Rule(old)) => unbounded(old.terms.lowered()),
        _new => Vec::new(),
    };

    let checked = check_lower_limits(rule.terms.lowered(), &stored);
    checked
        .and_then(|()| check_store_codes(rule.terms.lowered()))
        .map_err(|fault| invalid(&rule.id, fault))
}

fn check_table(change: &Delta) -> Result<(), Rejection> {
    let (Some(table), Some((_, entity))) = (table_in(&change.after), change.attachment_key())
    else {
        return Ok(());
    };
    let old_rows: &[Row] = table_in(&change.before).map_or(&[], |old| &old.rows);

    for (number, row) in (1..).zip(&table.rows) {
        let of_action = old_rows.iter().filter(|old| old.action == row.action);
        let stored = Vec::from_iter(of_action.flat_map(|old| unbounded(&old.require)));

        let checked = check_lower_limits(&row.require, &stored);
        checked.and_then(|()| check_store_codes(&row.require)).map_err(|fault| {
            let message = format!("invalid action table of `{entity}`: row {number}: {fault}");
            Rejection::new(RejectionCode::ActionTableInvalid, message)
        })?;
    }
    Ok(())
}

fn table_in(object: &Option<Object>) -> Option<&Table> {
    match &object.as_ref()?.attachment()?.value {
        AttachmentValue::ActionTable(table) => Some(table),
        _other => None,
    }
}

/// Tills often record a return as a negative amount. `stored` are the numbers that already had only
/// an upper limit, which can therefore still be changed.
fn check_lower_limits<'a>(
    tests: impl IntoIterator<Item = &'a Test>,
    stored: &[&Property],
) -> Result<(), String> {
    let Some(property) = unbounded(tests).into_iter().find(|it| !stored.contains(it)) else {
        return Ok(());
    };

    Err(format!(
        "{property} has no lower limit, so any negative number would pass: add the test \
         `{property} >= 0`, or one with the lowest number that should pass"
    ))
}

/// A request's store code is in lower case, so excluding one with capitals would exclude nothing.
fn check_store_codes<'a>(tests: impl IntoIterator<Item = &'a Test>) -> Result<(), String> {
    for test in tests {
        if let Test::NotEqual(Property { of: Source::Resource, name }, Value::Text(place)) = test
            && **name == *Properties::PLACE
            && let Some(lowered) = with_lower_case_store(place)
        {
            return Err(format!("store codes are compared in lower case: write `{lowered}`"));
        }
    }
    Ok(())
}

fn unbounded<'a>(tests: impl IntoIterator<Item = &'a Test>) -> Vec<&'a Property> {
    lacking_lower_limit(&Vec::from_iter(tests))
}

/// Rules only permit, so a stricter rule beside a wider one restricts nobody.
fn check_effective(state: &State, rule: &AccessRule) -> Result<(), Rejection> {
    let Some(org) = state.orgs.get(&rule.org) else { return Ok(()) };
    let is_under_rule =
        |flaw: &RuleFlaw<'_>| matches!(flaw, RuleFlaw::Ineffective { wider: Origin::Rule(_), .. });

    match rule_lint::flaws(state, org, rule).into_iter().find(is_under_rule) {
        Some(flaw) => Err(invalid(&rule.id, format!("it {flaw}"))),
        None => Ok(()),
    }
}
