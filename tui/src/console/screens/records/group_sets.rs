//! The permission sets of user groups, which the screens of users, groups and sets all show.

use bailiwick_policy::group_sets::EffectiveSet;
use bailiwick_policy::ids::UserGroupId;
use bailiwick_policy::object::{SetGrant, User};

use crate::cli::group_sets::{assignments, request};
use crate::console::screens::prelude::*;

/// The query key. Its number avoids those of the tabs, which count up from zero, and those of the
/// screen and its attachments, which are the highest.
fn key(model: &Model) -> QueryKey {
    QueryKey::Data(model.view, u8::MAX - 8)
}

pub(super) fn query(model: &Model) -> Option<Query> {
    matches!(model.view, View::Users | View::UserGroups | View::Sets).then(|| {
        let read = Read::Attachments(request(model.org.clone(), model.at()));
        Query::read(key(model), read, Fresh::OnChange)
    })
}

/// Why the sets could not be read.
pub(super) fn failure(model: &Model) -> Option<String> {
    query(model)?;
    let error = model.requests.error(key(model))?;
    Some(format!("▲ the permission sets of user groups are missing: {error}"))
}

/// Every assignment to a user group. Empty until they have been read.
pub fn all(model: &Model) -> impl Iterator<Item = (&UserGroupId, &SetGrant)> {
    let attachments = match model.requests.reply(key(model)) {
        Some((_, Response::Attachments(all))) => all.as_slice(),
        _ => &[],
    };
    assignments(attachments)
}

/// The sets of a record, if it is a user group.
pub fn of_group<'a>(model: &'a Model, item: &Item) -> Vec<&'a SetGrant> {
    let Item::UserGroup { group, .. } = item else { return Vec::new() };
    all(model).filter(|(id, _)| **id == group.id).map(|(_, grant)| grant).collect()
}

/// The sets that a user inherits.
pub fn of_user<'a>(model: &'a Model, user: &'a User) -> Vec<EffectiveSet<'a>> {
    let memberships = &user.more().groups;
    let inherited = all(model).filter_map(|(group, grant)| {
        let membership = memberships.iter().find(|membership| membership.group == *group)?;
        EffectiveSet::inherited(membership, grant)
    });
    inherited.collect()
}
