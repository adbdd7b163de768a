//! Checks stores that are marked as inheriting their access group. If such a row also names a
//! group, it must be the default: otherwise somebody changed the group and forgot the `via` column.

use bailiwick_policy::ids::{GroupId, ObjectId, OrgCode};
use bailiwick_policy::name::fold;
use bailiwick_policy::report::list::{Item, List};

use super::rows::AllocationImport;
use crate::backend::{CallError, Reader};
use crate::import::error::{RowError, RowErrorCode};

/// Returns an error for each inheriting row that names a group other than the default.
pub(super) async fn check_inherited(
    reader: &impl Reader,
    org: &OrgCode,
    rows: &[AllocationImport],
    lines: &[u64],
) -> Result<Vec<RowError>, CallError> {
    if rows.iter().all(|row| row.inherited.is_none()) {
        return Ok(Vec::new());
    }

    let default = match reader.get(ObjectId::Org(org.clone())).await? {
        Item::Org { org, .. } => org.default_group.clone(),
        _ => None,
    };
    let mut groups = Vec::new();
    for item in reader.list(org, List::Groups { active: None }).await? {
        if let Item::Group { group, .. } = item {
            groups.push((group.id.clone(), fold(group.name.as_str())));
        }
    }

    let default_text = default.as_ref().map_or("not set".to_owned(), |id| format!("`{id}`"));
    let mut errors = Vec::new();
    for (row, line) in rows.iter().zip(lines) {
        let Some(named) = &row.inherited else { continue };
        if default.is_none() || find_group(&groups, named.0.trim()) != default.as_ref() {
            let message = format!(
                "the store inherits the default access group, which is {default_text}: set `via` \
                 to `explicit` to allocate `{}`, or leave `access_group` empty",
                named.0
            );
            let code = RowErrorCode::NotDefaultGroup;
            errors.push(RowError::new(*line, "access_group", code, message));
        }
    }
    Ok(errors)
}

/// Finds a group by its ID, or else by its case-folded name.
pub(super) fn find_group<'a>(groups: &'a [(GroupId, String)], text: &str) -> Option<&'a GroupId> {
    let by_name = || {
        let folded = fold(text);
        groups.iter().find(|(_, name)| *name == folded)
    };
    groups.iter().find(|(id, _)| id.as_str() == text).or_else(by_name).map(|(id, _)| id)
}
