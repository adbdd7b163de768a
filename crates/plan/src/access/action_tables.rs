//! The rules for the action tables of entities.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::action_table::{Condition, Row, Scalar, Table};
use bailiwick_model::action_table_lint::RowFlaw;
use bailiwick_model::condition::{Clause, is_time_zone};
use bailiwick_model::ids::{EntityId, ObjectId, ScopeId};
use bailiwick_model::limits::{
    ACTION_ALTERNATIVES_MAX, ACTION_PROPERTIES_MAX, ACTION_ROWS_MAX, ACTION_SCOPES_MAX,
    NAME_CHARS_MAX, ROW_TESTS_MAX,
};
use bailiwick_model::name::abbreviate;
use bailiwick_model::object::{AttachmentKind, AttachmentValue, Delta, Object};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::scopes::canonical;
use bailiwick_model::state::{OrgState, State};

use super::scopes;
use crate::invariants::Transition;
use crate::objects::list_names;

/// Gives the scopes of each row their canonical names, and sorts them.
pub(crate) fn normalise(org: &OrgState, table: &mut Table) {
    for row in &mut table.rows {
        let scopes: BTreeSet<ScopeId> = row.scopes.iter().map(|id| canonical(org, id)).collect();
        row.scopes = scopes.into_iter().collect();
    }
}

/// Validates the new or changed table of an entity.
pub(crate) fn validate(
    org: Transition<'_>,
    entity: &ObjectId,
    table: &Table,
) -> Result<(), Rejection> {
    let invalid = |fault: String| {
        let message = format!("invalid action table of `{entity}`: {fault}");
        Rejection::new(RejectionCode::ActionTableInvalid, message)
    };
    check_outline(table).map_err(invalid)?;

    // A scope that the platform has dropped may stay, and so may a condition.
    let old = org.old.attachments.get(entity, AttachmentKind::ActionTable);
    let old_rows = match old.map(|old| &old.value) {
        Some(AttachmentValue::ActionTable(old)) => &old.rows[..],
        _none => &[],
    };
    let old_scopes: Vec<ScopeId> = old_rows.iter().flat_map(|row| row.scopes.clone()).collect();

    let check_in_table = if table.is_additive() { check_requirements } else { check_reachable };
    for (index, row) in table.rows.iter().enumerate() {
        let invalid_row = |fault: String| invalid(format!("row {}: {fault}", index + 1));
        check_row(row).map_err(invalid_row)?;
        check_in_table(table, index, row).map_err(invalid_row)?;

        if let Some(condition) = &row.when
            && old_rows.iter().flat_map(|old| &old.when).all(|old| old.test() != condition.test())
        {
            check_no_operator(&condition.property).map_err(invalid_row)?;
        }
        scopes::resolve(org.after, org.new, &row.scopes, &old_scopes).map_err(|unknown| {
            Rejection { message: invalid_row(unknown.message.to_string()).message, ..unknown }
        })?;
    }
    Ok(())
}

/// Checks a table apart from the content of its rows.
fn check_outline(table: &Table) -> Result<(), String> {
    let rows = table.rows.len();
    if rows > ACTION_ROWS_MAX {
        return Err(format!("it has {rows} rows, but the maximum is {ACTION_ROWS_MAX}"));
    }
    if rows == 0 && table.creator_property.is_none() {
        return Err("it is empty: add a row, or clear the table".to_owned());
    }

    if let Some(property) = &table.creator_property {
        check_name("the creator property", property)?;
    }
    if table.properties.len() > ACTION_PROPERTIES_MAX {
        return Err(format!("it declares more than {ACTION_PROPERTIES_MAX} properties"));
    }
    Ok(())
}

/// Rejects the removal of scopes that an action table refers to.
pub(crate) fn check_unused(
    org: Transition<'_>,
    removed: &BTreeSet<ScopeId>,
) -> Result<(), Rejection> {
    let entities = org.new.attachments.iter().filter(|attachment| match &attachment.value {
        AttachmentValue::ActionTable(table) => {
            table.scopes().any(|id| removed.contains(&canonical(org.old, id)))
        }
        _other => false,
    });
    let message = "this change removes scopes that are in use: remove them from the action tables \
                   of these entities first";
    Rejection::new(RejectionCode::ScopeInUse, message)
        .if_any(entities.map(|attachment| &attachment.target))
}

/// Warns of new and changed rows that compare with a text that reads like a person or a property.
pub(crate) fn warn_of_flaws(changes: &[Delta]) -> Vec<Arc<str>> {
    let mut warnings = Vec::new();
    for change in changes {
        let Some((entity, table)) = table_in(change.after.as_ref()) else { continue };
        let old_rows = table_in(change.before.as_ref()).map_or(&[][..], |(_, old)| &old.rows);

        for (number, row) in (1..).zip(&table.rows).filter(|(_, row)| !old_rows.contains(row)) {
            let flaws = row.flaws().into_iter();
            for flaw in flaws.filter(|flaw| matches!(flaw, RowFlaw::MisleadingValue(_))) {
                warnings.push(format!("row {number} of the table of `{entity}` {flaw}").into());
            }
        }
    }
    warnings
}

fn table_in(object: Option<&Object>) -> Option<(&EntityId, &Table)> {
    let attachment = object?.attachment()?;
    match (&attachment.target, &attachment.value) {
        (ObjectId::Entity(_, entity), AttachmentValue::ActionTable(table)) => Some((entity, table)),
        _other => None,
    }
}

/// Warns where opening hours start to apply in another time zone, or cannot apply at all. The
/// impact does not include that.
pub(crate) fn warn_of_time_zones(
    before: &State,
    after: &State,
    changes: &[Delta],
) -> Vec<Arc<str>> {
    let org = Transition::of_changes(before, after, changes);
    let Some(Transition { old, new, .. }) = org.filter(|org| has_opening_hours(org.new)) else {
        return Vec::new();
    };

    // The first opening hours concern every store. Later, only new and edited stores matter.
    let (mut lacking, mut moved): (Vec<&str>, Vec<&str>) = if has_opening_hours(old) {
        let changed = changes.iter().filter_map(|change| match &change.after {
            Some(Object::Store(store)) => Some(store.code.as_str()),
            _other => None,
        });
        changed.partition(|store| !old.stores.contains_key(*store))
    } else {
        (new.stores.keys().map(|store| store.as_str()).collect(), Vec::new())
    };
    lacking.retain(|store| !new.time_zone(store).is_some_and(is_time_zone));
    moved.retain(|store| old.time_zone(store) != new.time_zone(store));

    let problems = [
        (lacking, "never hold at stores without a time zone"),
        (moved, "change with the time zones of these stores"),
    ];
    let found = problems.into_iter().filter(|(stores, _)| !stores.is_empty());
    found
        .map(|(stores, problem)| {
            format!("the opening hours in action tables {problem}: {}", list_names(&stores)).into()
        })
        .collect()
}

fn has_opening_hours(org: &OrgState) -> bool {
    org.tables().any(|(_, table)| table.reads_time())
}

/// `amount>=500` would otherwise be stored as a test whether the property `amount>` is 500.
fn check_no_operator(property: &str) -> Result<(), String> {
    if !property.contains(['<', '>', '!', '=']) && !property.ends_with(['~', '^', '*']) {
        return Ok(());
    }
    Err(format!(
        "invalid property `{}`: `when` can test only for equality, so declare the property and \
         require a comparison instead",
        abbreviate(property)
    ))
}

fn check_row(row: &Row) -> Result<(), String> {
    check_name("the action", &row.action)?;
    if let Some(condition) = &row.when {
        check_name("the property", &condition.property)?;
        if let Scalar::Text(text) = &condition.equals
            && (text.chars().count() > NAME_CHARS_MAX || text.contains(char::is_control))
        {
            return Err(format!(
                "the value must have at most {NAME_CHARS_MAX} characters, and no control characters"
            ));
        }
    }
    if !(1..=ACTION_SCOPES_MAX).contains(&row.scopes.len()) {
        return Err(format!("specify between 1 and {ACTION_SCOPES_MAX} scopes"));
    }
    Ok(())
}

/// Checks a row of an additive table.
fn check_requirements(table: &Table, index: usize, row: &Row) -> Result<(), String> {
    if row.when.is_some() {
        return Err("a table with conditions cannot use `when`: write it as a test".to_owned());
    }
    if row.require.len() > ROW_TESTS_MAX {
        return Err(format!("it has more than {ROW_TESTS_MAX} tests"));
    }
    let earlier = table.rows.iter().take(index).filter(|other| other.action == row.action);
    if earlier.count() >= ACTION_ALTERNATIVES_MAX {
        return Err(format!("its action has more than {ACTION_ALTERNATIVES_MAX} rows"));
    }

    for (test, property) in row.require.iter().filter_map(|test| Some((test, test.property()?))) {
        let problem = match table.properties.get(property) {
            Some(declared) if test.accepts(*declared) => continue,
            Some(declared) => format!(
                "{property} is declared as {declared}; only numbers can be compared, and text \
                 that looks like another type needs double quotes"
            ),
            None => format!("declare {property} as number, text, boolean or address"),
        };
        return Err(format!("invalid test `{test}`: {problem}"));
    }

    let clause = Clause { tests: row.require.clone(), ..Clause::default() };
    if clause.is_satisfiable() { Ok(()) } else { Err(format!("no request can meet `{clause}`")) }
}

/// Checks a row of a table whose first matching row applies.
fn check_reachable(table: &Table, index: usize, row: &Row) -> Result<(), String> {
    let test = |row: &Row| row.when.as_ref().map(Condition::test);
    let shadows = |other: &Row| {
        other.action == row.action && (other.when.is_none() || test(other) == test(row))
    };
    match table.rows.iter().take(index).position(shadows) {
        None => Ok(()),
        Some(index) => Err(format!(
            "it can never apply, because row {} matches first: remove it, or move it up",
            index + 1
        )),
    }
}

pub(crate) fn check_name(what: &str, name: &str) -> Result<(), String> {
    if (1..=NAME_CHARS_MAX).contains(&name.chars().count())
        && name.trim() == name
        && !name.contains(char::is_control)
    {
        return Ok(());
    }
    Err(format!(
        "{what} `{}` must have 1 to {NAME_CHARS_MAX} characters, without control characters or \
         surrounding whitespace",
        abbreviate(name)
    ))
}
