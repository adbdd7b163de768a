//! The rules for the action tables of entities.

use std::collections::BTreeSet;

use super::invariants::Transition;
use super::scopes;
use crate::limits::{ACTION_ROWS_MAX, ACTION_SCOPES_MAX, NAME_CHARS_MAX};
use crate::model::action_table::{ActionRow, ActionTable, Scalar};
use crate::model::ids::{ObjectId, ScopeId};
use crate::model::name::abbreviate;
use crate::model::outcome::{NewerCode, Rejection, RejectionCode};
use crate::model::scopes::canonical;
use crate::model::state::OrgState;
use crate::model::stored::{AttachmentKind, AttachmentValue};

/// Gives the scopes of each row their canonical names, and sorts them.
pub(super) fn normalise(org: &OrgState, table: &mut ActionTable) {
    for row in &mut table.rows {
        let scopes: BTreeSet<ScopeId> = row.scopes.iter().map(|id| canonical(org, id)).collect();
        row.scopes = scopes.into_iter().collect();
    }
}

/// Validates the new or changed table of an entity.
pub(super) fn validate(
    org: Transition<'_>,
    entity: &ObjectId,
    table: &ActionTable,
) -> Result<(), Rejection> {
    let invalid = |fault: String| {
        let message = format!("invalid action table of `{entity}`: {fault}");
        Rejection::new(NewerCode::ActionTableInvalid, message)
    };
    if table.rows.len() > ACTION_ROWS_MAX {
        let rows = table.rows.len();
        return Err(invalid(format!("it has {rows} rows, but the maximum is {ACTION_ROWS_MAX}")));
    }
    if table.rows.is_empty() && table.creator_property.is_none() {
        return Err(invalid("it is empty: add a row, or clear the table".to_owned()));
    }
    if let Some(property) = &table.creator_property {
        check_name("the creator property", property).map_err(invalid)?;
    }
    // A scope that the platform has dropped may stay, and so may a condition.
    let old = org.old.attachments.get(entity, AttachmentKind::ActionTable);
    let old_rows = match old.map(|old| &old.value) {
        Some(AttachmentValue::ActionTable(old)) => &old.rows[..],
        _none => &[],
    };
    let present: Vec<ScopeId> = old_rows.iter().flat_map(|row| row.scopes.clone()).collect();
    for (index, row) in table.rows.iter().enumerate() {
        let at = |fault: &str| format!("row {}: {fault}", index + 1);
        check_row(row, table.rows.iter().take(index)).map_err(|fault| invalid(at(&fault)))?;
        if let Some(condition) = &row.when
            && old_rows.iter().all(|old| old.when != row.when)
        {
            check_no_operator(&condition.property).map_err(|fault| invalid(at(&fault)))?;
        }
        scopes::known(org.after, org.new, &row.scopes, &present).map_err(|unknown| Rejection {
            message: invalid(at(&unknown.message)).message,
            ..unknown
        })?;
    }
    Ok(())
}

/// Rejects the removal of scopes that an action table refers to.
pub(super) fn check_unused(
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

/// `amount>=500` would otherwise be stored as a test whether the property `amount>` is 500.
fn check_no_operator(property: &str) -> Result<(), String> {
    if !property.contains(['<', '>', '!', '=']) && !property.ends_with(['~', '^', '*']) {
        return Ok(());
    }
    Err(format!(
        "invalid property `{}`: a condition can test only for equality, so have the application \
         send the result of a comparison as a property",
        abbreviate(property)
    ))
}

fn check_row<'a>(
    row: &ActionRow,
    mut earlier: impl Iterator<Item = &'a ActionRow>,
) -> Result<(), String> {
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
    let shadows = |other: &ActionRow| {
        other.action == row.action && (other.when.is_none() || other.when == row.when)
    };
    match earlier.position(shadows) {
        None => Ok(()),
        Some(index) => Err(format!(
            "it can never apply, because row {} matches first: remove it, or move it up",
            index + 1
        )),
    }
}

fn check_name(what: &str, name: &str) -> Result<(), String> {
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
