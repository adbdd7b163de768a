//! Divides users and user groups between directories and administrators. A directory changes only
//! what is linked to it, and nobody else changes the fields that it owns. Both are judged from a
//! plan's changes, so no command, undo, import or policy file bypasses them.

use std::collections::BTreeSet;

use bailiwick_model::command::Actor;
use bailiwick_model::directory::{Directory, Link};
use bailiwick_model::ids::{ApplicationId, ObjectId, OrgCode, UserGroupId};
use bailiwick_model::object::{
    AttachmentKind, CredentialKind, Delta, Membership, Object, User, UserMore, UserType,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::state::State;
use bailiwick_model::temporary_places::permanent;

use super::rights::AdminRights;

/// The directory whose key the actor is, with its organisation and settings.
pub fn acting_directory<'a>(
    state: &'a State,
    actor: &Actor,
) -> Option<(&'a OrgCode, &'a ApplicationId, &'a Directory)> {
    let Actor::Credential(id) = actor else { return None };
    let CredentialKind::Application { org, application } = &state.credentials.get(id)?.kind else {
        return None;
    };
    Some((org, application, state.orgs.get(org)?.attachments.directory(org, application)?))
}

/// Checks the changes of any actor's plan. `after` is the state after the plan.
pub(super) fn check(
    state: &State,
    after: &State,
    actor: &Actor,
    changes: &[Delta],
) -> Result<(), Rejection> {
    // The cluster's own changes, such as expiry, cannot be refused.
    if *actor == Actor::System {
        return Ok(());
    }

    if let Some((_, id, settings)) = acting_directory(state, actor) {
        let scope = DirectoryScope { state, after, id, settings };
        let outside = changes.iter().filter(|change| !scope.allows(change));
        let message = format!("directory `{id}` can change only what is linked to it");
        return Rejection::new(RejectionCode::Forbidden, message)
            .if_any(outside.filter_map(Delta::id));
    }

    // An erasure must be able to remove a user whom a directory still owns.
    if changes.iter().any(Delta::marks_erasure) {
        return Ok(());
    }
    changes.iter().try_for_each(|change| check_other_actor(state, after, change))
}

/// Reserves directories and their keys for owners. A key can fill every linked group.
pub(super) fn check_not_owner(
    rights: &AdminRights<'_>,
    changes: &[Delta],
) -> Result<(), Rejection> {
    for object in changes.iter().filter_map(Delta::object) {
        let holder = match object {
            Object::Credential(credential) => credential.kind.holder(),
            other => other.id(),
        };
        if let ObjectId::Application(org, id) = &holder
            && rights.org.attachments.directory(org, id).is_some()
        {
            let message = format!(
                "`{id}` is a directory, so changing it or its keys requires an owner: ask an owner \
                 to make the change"
            );
            return Err(Rejection::new(RejectionCode::OwnerOnly, message));
        }
    }
    Ok(())
}

/// Whether a link changes only to record that the actor suspends a user whom they manage (UM-3).
pub(super) fn records_suspension(
    rights: &AdminRights<'_>,
    after: &State,
    target: &ObjectId,
) -> bool {
    let (Some(old), Some(new)) = (link(rights.state, target), link(after, target)) else {
        return false;
    };
    let Some(Object::User(user)) = rights.state.get(target) else { return false };
    new.suspended && old.has_same_attributes(new) && rights.manages(&user)
}

fn link<'a>(state: &'a State, target: &ObjectId) -> Option<&'a Link> {
    state.orgs.get(target.org()?)?.attachments.link(target)
}

/// The groups that a user joins or leaves, or whose membership gets other time limits.
fn changed_groups<'a>(before: &'a UserMore, after: &'a UserMore) -> BTreeSet<&'a UserGroupId> {
    let [before, after] = [before, after].map(|more| BTreeSet::from_iter(&more.groups));
    before.symmetric_difference(&after).map(|membership| &membership.group).collect()
}

/// What one directory may change.
struct DirectoryScope<'a> {
    state: &'a State,
    after: &'a State,
    id: &'a ApplicationId,
    settings: &'a Directory,
}

impl DirectoryScope<'_> {
    /// Whether an object was linked to the directory, or is created with such a link.
    fn owns(&self, target: &ObjectId) -> bool {
        let state = if self.state.get(target).is_some() { self.state } else { self.after };
        link(state, target).is_some_and(|link| link.directory == *self.id)
    }

    fn allows(&self, change: &Delta) -> bool {
        // Removing or deactivating a user also changes records, such as their pending schedules.
        if change.is_internal() || change.changes_record() {
            return true;
        }
        if let Some((kind, target)) = change.attachment_key() {
            return self.allows_attachment(kind, &target);
        }

        let is_owned = change.id().is_some_and(|id| self.owns(&id));
        match (&change.before, &change.after) {
            (Some(Object::User(before)), Some(Object::User(after))) => {
                is_owned && self.keeps_access(before.user_type, before.more(), after)
            }
            (None, Some(Object::User(user))) => {
                let defaults =
                    UserMore { places: self.settings.places.clone(), ..UserMore::default() };
                is_owned && self.keeps_access(UserType::Standard, &defaults, user)
            }
            (Some(Object::UserGroup(before)), Some(Object::UserGroup(after))) => {
                is_owned && before.controls == after.controls
            }
            (None, Some(Object::UserGroup(group))) => is_owned && group.controls.is_empty(),
            (Some(Object::User(_) | Object::UserGroup(_)), None) => is_owned,
            // These accompany a removal or a deactivation, and grant nothing.
            (None, Some(Object::Tombstone(_))) | (Some(Object::Proposal(_)), None) => true,
            (Some(_), Some(Object::Credential(credential))) => credential.revoked,
            _other => false,
        }
    }

    fn allows_attachment(&self, kind: AttachmentKind, target: &ObjectId) -> bool {
        if self.after.get(target).is_none() {
            return self.owns(target);
        }
        match kind {
            // Temporary places end with the membership that they belong to.
            AttachmentKind::Link | AttachmentKind::TemporaryPlaces => self.owns(target),
            AttachmentKind::PlacedMemberships => self.only_ends_own_memberships(target),
            _other => false,
        }
    }

    /// Whether a user gains no placed membership, and loses only some of the directory's groups.
    fn only_ends_own_memberships(&self, target: &ObjectId) -> bool {
        let ObjectId::User(code, user) = target else { return false };
        let Some((old, new)) = self.state.orgs.get(code).zip(self.after.orgs.get(code)) else {
            return false;
        };

        let [had, has] = [old, new].map(|org| org.attachments.placed_memberships(user));
        let mut ended = had.difference(has);
        has.is_subset(had)
            && ended.all(|it| self.owns(&ObjectId::UserGroup(code.clone(), it.group.clone())))
    }

    /// Whether a user's access changes at most by membership of the directory's groups.
    fn keeps_access(&self, user_type: UserType, had: &UserMore, user: &User) -> bool {
        let has = user.more();
        let owns =
            |group: &UserGroupId| self.owns(&ObjectId::UserGroup(user.org.clone(), group.clone()));
        let places = |state: &State, more: &UserMore| {
            let org = state.orgs.get(&user.org);
            permanent(
                &more.places,
                org.map(|org| org.temporary_places(&user.id)).unwrap_or_default(),
            )
        };

        user.user_type == user_type
            && places(self.state, had) == places(self.after, has)
            && (&had.sets, &had.roles) == (&has.sets, &has.roles)
            && changed_groups(had, has).into_iter().all(owns)
    }
}

/// Checks a change by an actor other than a directory, who must not alter what a directory owns.
fn check_other_actor(state: &State, after: &State, change: &Delta) -> Result<(), Rejection> {
    // A link may be added or removed, but only its directory edits its attributes.
    if let Some((AttachmentKind::Link, target)) = change.attachment_key() {
        return match (link(state, &target), link(after, &target)) {
            (Some(old), Some(new)) if !old.has_same_attributes(new) => {
                Err(managed_by_directory(old, "the link", &target))
            }
            _allowed => Ok(()),
        };
    }

    if let Some(Object::User(user)) = &change.after {
        check_memberships(state, after, change.before.as_ref(), user)?;
    }
    check_linked_object(state, change)
}

/// Only its directory removes a linked user or user group, or edits the fields that it provides.
fn check_linked_object(state: &State, change: &Delta) -> Result<(), Rejection> {
    let Some(before) = &change.before else { return Ok(()) };
    let target = before.id();
    let Some(link) = link(state, &target) else { return Ok(()) };

    let Some(after) = &change.after else {
        let message = format!(
            "`{target}` is managed by directory `{}`: delete it there, or have an owner unlink it \
             first",
            link.directory
        );
        return Err(Rejection::new(RejectionCode::DirectoryOwned, message));
    };

    let field = match (before, after) {
        (Object::User(old), Object::User(new)) => changed_field(old, new),
        (Object::UserGroup(old), Object::UserGroup(new)) => {
            (old.name != new.name).then_some("the name")
        }
        _other => None,
    };
    field.map_or(Ok(()), |field| Err(managed_by_directory(link, field, &target)))
}

fn changed_field(old: &User, new: &User) -> Option<&'static str> {
    let fields = [
        (old.name != new.name, "the name"),
        (old.more().email != new.more().email, "the email address"),
        (old.more().profile != new.more().profile, "the name parts and telephone number"),
    ];
    fields.into_iter().find_map(|(is_changed, field)| is_changed.then_some(field))
}

/// A linked group's members come from its directory. Members from before the link, whom the
/// directory does not know, can still be removed.
fn check_memberships(
    state: &State,
    after: &State,
    before: Option<&Object>,
    user: &User,
) -> Result<(), Rejection> {
    let blank = UserMore::default();
    let had = if let Some(Object::User(before)) = before { before.more() } else { &blank };
    for id in changed_groups(had, user.more()) {
        let group = ObjectId::UserGroup(user.org.clone(), id.clone());
        let Some(group_link) = link(state, &group) else { continue };

        let is_member = user.more().groups.iter().any(|Membership { group, .. }| group == id);
        let user_link = link(after, &ObjectId::User(user.org.clone(), user.id.clone()));
        if is_member || user_link.is_some_and(|it| it.directory == group_link.directory) {
            return Err(managed_by_directory(group_link, "the members", &group));
        }
    }
    Ok(())
}

fn managed_by_directory(link: &Link, field: &str, target: &ObjectId) -> Rejection {
    let message = format!(
        "directory `{}` manages {field} of `{target}`: make the change there, or have an owner \
         unlink it first",
        link.directory
    );
    Rejection::new(RejectionCode::DirectoryOwned, message)
}
