//! Summarizes an organisation's directories.

use bailiwick_model::directory::{Directory, Link};
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::Application;
pub use bailiwick_model::report::directories::{DirectoryKey, DirectorySummary};
use bailiwick_model::report::wording::counted;
use bailiwick_model::state::{OrgState, State};

/// The fields of a linked user that only the directory can change, by their names in results.
pub const MANAGED_USER_FIELDS: &[&str] =
    &["name", "email", "title", "first", "middle", "last", "mobile"];
/// The same for a linked user group.
pub const MANAGED_GROUP_FIELDS: &[&str] = &["name", "members"];

/// The fields of a link's target that only its directory can change.
pub fn managed_fields(link: &Link) -> &'static [&'static str] {
    // Every linked user has a user name, and no group has one.
    if link.user_name.is_some() { MANAGED_USER_FIELDS } else { MANAGED_GROUP_FIELDS }
}

/// Summarizes the directories of an organisation, in order of their IDs. The counts cover every
/// user, so the caller must see all of the organisation.
pub fn directories(state: &State, org: &OrgState) -> Vec<DirectorySummary> {
    let all = org.directories();
    all.map(|(application, directory)| summarize(state, org, application, directory)).collect()
}

/// Names one user or user group, and counts several.
pub(super) fn describe_targets<'a>(
    targets: impl Iterator<Item = &'a ObjectId>,
    name: impl Fn(&ObjectId) -> String,
) -> String {
    let (users, groups): (Vec<_>, Vec<_>) =
        targets.partition(|target| matches!(target, ObjectId::User(..)));
    let part = |targets: &[&ObjectId], noun| match targets {
        [] => None,
        [one] => Some(name(one)),
        _ => Some(counted(targets.len() as u64, noun)),
    };
    let parts = [part(&users, "user"), part(&groups, "user group")];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" and ")
}

fn summarize(
    state: &State,
    org: &OrgState,
    application: &Application,
    directory: &Directory,
) -> DirectorySummary {
    let code = &application.org;
    let linked = org.attachments.linked(&application.id);

    // A deactivated user is inactive, so the links of the others need not be read.
    let deactivated = linked.iter().flat_map(|linked| &linked.users).filter(|id| {
        org.users.get(*id).is_some_and(|user| !user.active)
            && org
                .attachments
                .link(&ObjectId::User(code.clone(), (*id).clone()))
                .is_some_and(|link| link.deactivated)
    });

    let mut keys: Vec<_> = state
        .valid_keys_of(application)
        .map(|key| (key.meta.created_at, key.id.clone(), key.bounds.not_after))
        .collect();
    keys.sort();

    DirectorySummary {
        id: application.id.clone(),
        name: application.name.clone(),
        active: application.active,
        places: directory.places.clone(),
        linked_users: linked.map_or(0, |linked| linked.users.len() as u64),
        deactivated_users: deactivated.count() as u64,
        linked_groups: linked.map_or(0, |linked| linked.groups.len() as u64),
        keys: keys.into_iter().rev().map(|(_, id, until)| DirectoryKey { id, until }).collect(),
    }
}
