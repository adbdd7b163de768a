//! The `Group` resource: its representation, and the effect of operations on it.

use serde_json::{Value, json};

use super::body::{elements, text};
use super::patch::{Operation, Operations, Verb};
use super::query::Projection;
use super::{GROUP_SCHEMA, ScimError, meta};
use crate::service::{DirectoryView, GroupEdit, LinkedGroup};

pub fn render(view: &DirectoryView, group: &LinkedGroup, base: &str, wanted: &Projection) -> Value {
    let member = |id| json!({"value": id, "type": "User", "$ref": format!("{base}/Users/{id}")});
    let members: Option<Vec<Value>> =
        wanted.includes("members").then(|| view.members(&group.id).map(member).collect());
    wanted.apply(json!({
        "schemas": [GROUP_SCHEMA],
        "id": group.id,
        "externalId": group.attributes.external_id,
        "displayName": group.attributes.name,
        "members": members,
        "meta": meta(base, "Group", group.id.as_str(), group.created, group.modified),
    }))
}

/// The edit that replaces all attributes.
pub fn replace(operations: Operations) -> Result<GroupEdit, ScimError> {
    let mut edit = GroupEdit::default();
    edit.external_id = Some(None);
    edit.remove_all_members();

    let mut lists_members = false;
    for operation in operations {
        let operation = operation?;
        lists_members |= operation.path.attribute == "members";
        apply(&mut edit, &operation)?;
    }

    if edit.name.is_none() && edit.invalid.is_none() {
        let problem = "`displayName` is required";
        if !lists_members {
            return Err(ScimError::invalid_value(problem));
        }
        edit.invalid = Some(problem.to_owned());
    }
    Ok(edit)
}

/// The edit that the operations make, in their order.
pub fn patch(operations: Operations) -> Result<GroupEdit, ScimError> {
    let mut edit = GroupEdit::default();
    operations.into_iter().try_for_each(|operation| apply(&mut edit, &operation?))?;
    Ok(edit)
}

fn apply(edit: &mut GroupEdit, operation: &Operation) -> Result<(), ScimError> {
    let value = operation.assigned();
    match (operation.path.attribute.as_str(), operation.path.sub_attribute.as_deref()) {
        ("displayname", None) if operation.verb == Verb::Remove => {
            return Err(ScimError::mutability("`displayName` is required, and cannot be removed"));
        }
        ("displayname", None) => match text("displayName", value) {
            Ok(name) => edit.name = Some(name.unwrap_or_default()),
            Err(error) => edit.invalid = Some(error.to_string()),
        },
        ("externalid", None) => match text("externalId", value) {
            Ok(id) => edit.external_id = Some(id),
            Err(error) => edit.invalid = Some(error.to_string()),
        },
        ("members", None | Some("value")) => change_members(edit, operation)?,
        _not_stored => {}
    }
    Ok(())
}

fn change_members(edit: &mut GroupEdit, operation: &Operation) -> Result<(), ScimError> {
    let Operation { verb, path, value } = operation;
    let id = |member: &Value| {
        let missing = || ScimError::invalid_value("`members`: each member requires a `value`");
        text("members.value", member)?.ok_or_else(missing)
    };
    let ids: Vec<String> = elements(value).iter().map(id).collect::<Result<_, _>>()?;
    match (path.selector.as_slice(), verb) {
        ([], Verb::Add) => {}
        // Entra ID lists the members to remove in the value.
        ([], Verb::Remove) if !value.is_null() => {
            ids.into_iter().for_each(|id| edit.remove_member(id));
            return Ok(());
        }
        ([], Verb::Remove | Verb::Replace) => edit.remove_all_members(),
        ([(name, id)], Verb::Remove | Verb::Replace) if name == "value" => {
            edit.remove_member(id.clone());
        }
        _ => {
            let detail = "unsupported path: use `members`, or `members[value eq \"ID\"]` to remove \
                          or replace a member";
            return Err(ScimError::invalid_path(detail));
        }
    }
    if *verb != Verb::Remove {
        ids.into_iter().for_each(|id| edit.add_member(id));
    }
    Ok(())
}
