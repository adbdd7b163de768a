//! Warns of the changes after which `may-assign` could give an admin a user as whom they can sign in
//! (UM-4). Delegation cannot refuse them, because only owners and operators make them.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_model::ids::{ObjectId, UserGroupId};
use bailiwick_model::issuer::Issuer;
use bailiwick_model::object::{Delta, Object, User, UserType};

use crate::invariants::Transition;
use crate::objects::list_items;

pub(crate) fn warnings(org: Transition<'_>, changes: &[Delta]) -> Vec<Arc<str>> {
    if org.new.attachments.all_may_assign().next().is_none() {
        return Vec::new();
    }

    let demotions = changes.iter().filter_map(warn_of_demoted_owner);
    demotions.chain(warn_of_chosen_ids(org)).map(Arc::from).collect()
}

/// Only the audit log says whose identifiers an owner has edited.
fn warn_of_demoted_owner(change: &Delta) -> Option<String> {
    let Some(Object::User(before)) = &change.before else { return None };
    let Some(Object::User(after)) = &change.after else { return None };
    if before.user_type != UserType::Owner || after.user_type == UserType::Owner {
        return None;
    }

    Some(format!(
        "as an owner, `user:{}` could edit the email addresses and external IDs with which users \
         sign in, and may-assign does not exclude those users: review what that user has \
         changed in the audit log",
        after.id
    ))
}

/// An ID that an admin has chosen becomes a means to sign in once an issuer names users by ID.
fn warn_of_chosen_ids(org: Transition<'_>) -> Option<String> {
    let is_new = |issuer: &&Issuer| {
        let mut known = org.old.issuers().iter();
        !known.any(|old| old.issuer == issuer.issuer && old.subject == issuer.subject)
    };
    let issuer = org.new.issuers().iter().filter(is_new).find(|it| it.names_users_by_id())?;

    let targets = org.new.attachments.all_may_assign().flat_map(|(_, targets)| targets);
    let assignable: BTreeSet<&UserGroupId> = targets.collect();
    let members = assignable.into_iter().flat_map(|group| org.new.members_of(group));
    let hired: BTreeSet<String> = members
        .filter_map(|id| org.new.users.get(&id))
        .filter(|user| is_created_by_non_owner(org, user))
        .map(|user| format!("user:{}", user.id))
        .collect();
    if hired.is_empty() {
        return None;
    }

    Some(format!(
        "issuer `{}` names users by ID, and admins chose the IDs of {}, who are in groups that \
         may-assign covers: check that each ID belongs to that person at the issuer",
        issuer.id,
        list_items(hired)
    ))
}

fn is_created_by_non_owner(org: Transition<'_>, user: &User) -> bool {
    let id = ObjectId::User(user.org.clone(), user.id.clone());
    let Some(creator) = org.after.creating_user(org.new, &id, &user.meta) else { return false };

    org.new.users.get(creator).is_none_or(|creator| creator.user_type != UserType::Owner)
}
