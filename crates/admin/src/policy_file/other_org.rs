//! Recognises the export of another organisation, and adapts one that is copied on purpose.

use bailiwick_policy::name::abbreviate;
use bailiwick_policy::object::UserType;
use bailiwick_policy::report::document::{PolicyFile, UserInFile};
use bailiwick_policy::state::OrgState;

use super::{PolicyFileError, Source};

/// Fails if the file was evidently exported from another organisation.
pub(super) fn refuse(source: &Source, org: &OrgState) -> Result<(), PolicyFileError> {
    let code = &org.org.org;
    let header = source.exported_from.iter().find(|(_, from)| from.as_str() != code.as_str());
    let origin = match header {
        Some((line, from)) => format!("`{}` (line {line})", abbreviate(from)),
        None if source.exported_from.is_empty() => match other_name(&source.file, org) {
            Some(name) => format!("\"{name}\", which has other owners"),
            None => return Ok(()),
        },
        None => return Ok(()),
    };
    Err(PolicyFileError::OtherOrg { origin, target: format!("`{code}` (\"{}\")", org.org.name) })
}

/// Edits the file so that the organisation keeps its name and its owners, and gains no owner.
/// Copying the owners would hand it over to other people, and pruning would lock out its own.
pub(super) fn keep_identity(file: &mut PolicyFile, org: &OrgState) {
    if let Some(Some(settings)) = &mut file.org {
        settings.name = None;
    }
    let Some(Some(users)) = &mut file.users else { return };
    // An entry without fields leaves the user unchanged.
    users.retain(|id, user| {
        if is_owner(user) {
            *user = None;
            return org.users.contains_key(id);
        }
        true
    });
    for owner in org.users.values().filter(|user| user.user_type == UserType::Owner) {
        users.insert(owner.id.clone(), None);
    }
}

/// An export in JSON has no header. It is recognised by having every section, another name and none
/// of the organisation's owners. Returns that name.
fn other_name(file: &PolicyFile, org: &OrgState) -> Option<String> {
    let name = file.org.as_ref()?.as_ref()?.name.as_ref()?.as_ref()?;
    let users = file.users.as_ref()?.as_ref()?;
    let is_complete = file.zones.is_some()
        && file.stores.is_some()
        && file.endpoints.is_some()
        && file.roles.is_some()
        && file.applications.is_some();
    let shares_an_owner = users.iter().any(|(id, user)| {
        is_owner(user) && org.users.get(id).is_some_and(|own| own.user_type == UserType::Owner)
    });
    (is_complete && *name != org.org.name && !shares_an_owner).then(|| name.to_string())
}

pub(super) fn is_owner(user: &Option<UserInFile>) -> bool {
    user.as_ref().is_some_and(|user| user.user_type == Some(UserType::Owner))
}
