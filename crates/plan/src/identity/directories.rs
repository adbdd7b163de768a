//! The rules for directories and links: what makes them valid, and how a local suspension combines
//! with a directory's deactivation. `authority::directories` decides who may change them.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::rights::can_administer;
use bailiwick_model::directory::{Directory, Link};
use bailiwick_model::ids::{ObjectId, OrgCode};
use bailiwick_model::limits::{PLACES_MAX, USER_NAME_CHARS_MAX};
use bailiwick_model::name::{abbreviate, check_text, is_visible};
use bailiwick_model::not_found;
use bailiwick_model::object::{
    Attachment, AttachmentKind, AttachmentValue, Audience, Delta, Object, User,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Place;
use bailiwick_model::state::{OrgState, State};

use super::applications;
use crate::draft::Draft;
use crate::invariants::Transition;
use crate::objects::list_items;
use crate::staff::users;

/// Completes a requested link from the state. Linking again to the same directory keeps the
/// attributes that the request omits.
pub(crate) fn complete_link(state: &State, org: &OrgCode, target: &ObjectId, link: &mut Link) {
    let current = state.orgs.get(org).and_then(|org| org.attachments.link(target));
    if let Some(current) = current.filter(|current| current.directory == link.directory) {
        *link = Link {
            user_name: link.user_name.take().or_else(|| current.user_name.clone()),
            external_id: link.external_id.take().or_else(|| current.external_id.clone()),
            ..current.clone()
        };
    } else if let Some(Object::User(user)) = state.get(target) {
        *link = Link {
            user_name: link.user_name.take().or_else(|| user.more().email.clone()),
            external_id: link.external_id.take(),
            suspended: !user.active,
            ..Link::new(link.directory.clone())
        };
    }
}

/// Records local suspensions of linked users in their links, so that the directory cannot lift
/// them. This follows the draft's changes, so it also covers undo, imports and policy files.
pub(crate) fn track_suspensions(draft: &mut Draft<'_>, requested: Vec<ObjectId>) {
    // Suspending a deactivated user changes only the link, so the changes do not show it.
    let requested = requested.into_iter().map(|target| (target, true));
    let suspensions: Vec<(ObjectId, bool)> =
        draft.changes().iter().filter_map(changed_suspension).chain(requested).collect();
    if suspensions.is_empty() {
        return;
    }

    // A link that the draft already changes is left as it is.
    let state = draft.state;
    let mut changed: BTreeSet<ObjectId> = draft.changes().iter().filter_map(Delta::id).collect();
    for (target, suspended) in suspensions {
        let Some(org) = target.org().and_then(|org| state.orgs.get(org)) else { continue };
        let Some(link) = org.attachments.link(&target) else { continue };
        if changed.insert(AttachmentKind::Link.id(&org.org.org, &target)) {
            put_link(draft, &org.org.org, target, Link { suspended, ..link.clone() });
        }
    }
}

/// The user whom a change suspends or resumes, and whether they are suspended after it.
fn changed_suspension(change: &Delta) -> Option<(ObjectId, bool)> {
    match (&change.before, &change.after) {
        (Some(Object::User(old)), Some(object @ Object::User(new))) if old.active != new.active => {
            Some((object.id(), !new.active))
        }
        _other => None,
    }
}

pub(crate) fn put_link(draft: &mut Draft<'_>, org: &OrgCode, target: ObjectId, link: Link) {
    let value = AttachmentValue::Link(link);
    draft.put(Attachment { org: org.clone(), target, value, meta: draft.new_meta() }.into());
}

/// Validates new or changed settings of a directory.
pub(crate) fn validate(
    org: Transition<'_>,
    target: &ObjectId,
    directory: &Directory,
) -> Result<(), Rejection> {
    let ObjectId::Application(code, id) = target else { return Ok(()) };
    if org.old.applications.contains_key(id) && org.old.attachments.directory(code, id).is_none() {
        // Whoever created its keys would get the directory's rights.
        return Err(invalid(format!(
            "`{target}` is an ordinary application and cannot become a directory: create a new \
             directory"
        )));
    }

    if directory.places.is_empty() {
        let message = format!("directory `{id}` requires a place for the users that it creates");
        return Err(Rejection::new(RejectionCode::PlaceRequired, message));
    }
    if directory.places.len() > PLACES_MAX || !directory.places.is_sorted_by(|a, b| a < b) {
        return Err(invalid(format!(
            "the places of directory `{id}` must be sorted and unique, and at most {PLACES_MAX}"
        )));
    }
    users::check_places_known(org.new, &directory.places)
}

/// Validates a new or changed link.
pub(crate) fn validate_link(
    org: Transition<'_>,
    target: &ObjectId,
    link: &Link,
) -> Result<(), Rejection> {
    if org.new.attachments.directory(&org.new.org.org, &link.directory).is_none() {
        return Err(not_found::directory(&link.directory));
    }

    let audience = match org.after.get(target) {
        Some(Object::User(user)) => {
            validate_user_link(org.new, &user, link)?;
            user.audience()
        }
        Some(Object::UserGroup(group)) => {
            let external_id = link.external_id.clone();
            if *link != (Link { external_id, ..Link::new(link.directory.clone()) }) {
                return Err(invalid(format!("`{target}` cannot have a user name: omit it")));
            }
            group.audience
        }
        _other => return Err(not_found::attachment_target(target)),
    };
    if audience == Audience::Customer {
        let message = format!("`{target}` is for customers, but a directory has only employees");
        return Err(Rejection::new(RejectionCode::AudienceMismatch, message));
    }
    Ok(())
}

fn validate_user_link(org: &OrgState, user: &User, link: &Link) -> Result<(), Rejection> {
    let Some(user_name) = link.user_name.as_deref().filter(|name| is_visible(name)) else {
        return Err(invalid(format!(
            "`user:{}` requires a user name in the directory: specify one",
            user.id
        )));
    };
    if user_name.chars().count() > USER_NAME_CHARS_MAX
        || user_name.chars().any(char::is_control)
        || check_text(user_name).is_err()
    {
        let message = format!(
            "invalid user name `{}`: it must have at most {USER_NAME_CHARS_MAX} characters, and \
             no control characters",
            abbreviate(user_name)
        );
        return Err(Rejection::new(RejectionCode::TextInvalid, message));
    }

    let linked = org.attachments.linked(&link.directory);
    if linked.is_some_and(|linked| linked.users_named(user_name).any(|other| *other != user.id)) {
        let message = format!(
            "another user of directory `{}` already has the user name `{}`: choose another",
            link.directory,
            abbreviate(user_name)
        );
        return Err(Rejection::new(RejectionCode::UserNameTaken, message));
    }

    check_active(user, link)
}

/// Checks that the changes leave every directory and linked user valid.
pub(crate) fn check(
    org: Transition<'_>,
    changes: &[Delta],
    removed_places: &BTreeSet<Place>,
) -> Result<(), Rejection> {
    let attachments = &org.new.attachments;
    for change in changes {
        match &change.after {
            Some(object @ Object::User(user)) => {
                attachments.link(&object.id()).map_or(Ok(()), |link| check_active(user, link))?;
            }
            Some(_) => {}
            None => check_removal(org.new, change)?,
        }
    }

    let is_application = |change: &Delta| matches!(change.after, Some(Object::Application(_)));
    if removed_places.is_empty() && !changes.iter().any(is_application) {
        return Ok(());
    }
    for (application, directory) in org.new.directories() {
        let id = &application.id;
        if let Some(place) = directory.places.iter().find(|place| removed_places.contains(place)) {
            return Err(invalid(format!(
                "directory `{id}` creates its users at `{place}`: change its places first"
            )));
        }
        if !applications::has_no_access(application) {
            return Err(invalid(format!(
                "`{id}` is a directory, which cannot have roles, scopes or an access group: \
                 register a separate application"
            )));
        }
    }
    Ok(())
}

/// A directory can be removed only with its application, and after everything is unlinked.
fn check_removal(org: &OrgState, change: &Delta) -> Result<(), Rejection> {
    let Some((AttachmentKind::Directory, ObjectId::Application(_, id))) = change.attachment_key()
    else {
        return Ok(());
    };
    if org.applications.contains_key(&id) {
        return Err(invalid(format!(
            "directory `{id}` cannot become an ordinary application: remove it instead"
        )));
    }

    let Some(linked) = org.attachments.linked(&id) else { return Ok(()) };
    let users = linked.users.iter().map(|user| format!("user:{user}"));
    let groups = linked.groups.iter().map(|group| format!("user-group:{group}"));
    let message = format!("directory `{id}` has linked users or user groups: unlink them first");
    Rejection::new(RejectionCode::DirectoryInUse, message).if_any(users.chain(groups))
}

/// Checks that a user is active exactly if the link says so.
fn check_active(user: &User, link: &Link) -> Result<(), Rejection> {
    if user.active == link.is_active() {
        return Ok(());
    }
    let message = if link.deactivated {
        format!(
            "`user:{}` is deactivated in directory `{}`: activate them there, or unlink them first",
            user.id, link.directory
        )
    } else {
        format!(
            "`user:{}` was suspended or resumed after this link was removed: link them again",
            user.id
        )
    };
    Err(Rejection::new(RejectionCode::DirectoryOwned, message))
}

fn invalid(message: String) -> Rejection {
    Rejection::new(RejectionCode::DirectoryInvalid, message)
}

/// Warns of newly linked administrators without an external ID, which their directory cannot set.
pub(crate) fn warn_of_missing_external_ids(
    org: Transition<'_>,
    changes: &[Delta],
) -> Option<Arc<str>> {
    let mut users = Vec::new();
    for change in changes.iter().filter(|change| change.before.is_none()) {
        if let Some((AttachmentKind::Link, target)) = change.attachment_key()
            && let ObjectId::User(_, id) = &target
            && org.new.attachments.link(&target).is_some_and(|link| link.external_id.is_none())
            && org.new.users.get(id).is_some_and(|user| can_administer(org.after, org.new, user))
        {
            users.push(target);
        }
    }

    let problem = "a directory cannot set the external ID of a user with administrative rights, so \
                   it may fail to update these users: link them with their external IDs";
    (!users.is_empty()).then(|| format!("{problem}: {}", list_items(users)).into())
}
