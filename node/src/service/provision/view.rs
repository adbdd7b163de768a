//! The users and user groups that are linked to one directory, at one revision.

use std::sync::Arc;

use bailiwick_policy::directory::{DirectoryGroup, DirectoryUser, Link};
use bailiwick_policy::ids::{ApplicationId, ExternalId, ObjectId, Tick, UserGroupId, UserId};
use bailiwick_policy::name::fold;
use bailiwick_policy::object::{AttachmentKind, Meta};
use bailiwick_policy::state::{EMAIL, Linked, OrgState, USER_GROUP};

use super::ProvisionError;

/// What one directory sees.
#[derive(Clone)]
pub struct DirectoryView {
    org: Arc<OrgState>,
    directory: ApplicationId,
    linked: Linked,
}

pub struct LinkedUser {
    pub id: UserId,
    pub attributes: DirectoryUser,
    pub created: Tick,
    pub modified: Tick,
}

pub struct LinkedGroup {
    pub id: UserGroupId,
    pub attributes: DirectoryGroup,
    pub created: Tick,
    /// Memberships are stored on users, so this does not cover them.
    pub modified: Tick,
}

/// A condition of a search. IDs are compared exactly, and other values ignoring case.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Condition {
    Id(String),
    ExternalId(String),
    DisplayName(String),
    UserName(String),
    Email(String),
    HasEmail,
    /// The group has the user with this ID as a member.
    Member(String),
    /// The user has a certain manager. Managers are not stored, so nobody has.
    Manager,
}

impl Condition {
    /// Whether an index finds the few users who meet the condition.
    pub fn is_indexed(&self) -> bool {
        matches!(
            self,
            Self::Id(_) | Self::ExternalId(_) | Self::UserName(_) | Self::Email(_) | Self::Manager
        )
    }
}

impl DirectoryView {
    pub(super) fn new(org: Arc<OrgState>, directory: ApplicationId) -> Self {
        let linked = org.attachments.linked(&directory).cloned().unwrap_or_default();
        Self { org, directory, linked }
    }

    pub fn user(&self, id: &str) -> Result<LinkedUser, ProvisionError> {
        let find = || {
            let user = self.org.users.get(id)?;
            let target = ObjectId::User(user.org.clone(), user.id.clone());
            let (link, modified) = self.link(&target, &user.meta)?;
            let (attributes, created) =
                (DirectoryUser::from_linked(user, link), user.meta.created_at);
            Some(LinkedUser { id: user.id.clone(), attributes, created, modified })
        };
        find().ok_or_else(|| ProvisionError::not_found("user", id))
    }

    pub fn group(&self, id: &str) -> Result<LinkedGroup, ProvisionError> {
        let find = || {
            let group = self.org.user_groups.get(id)?;
            let target = ObjectId::UserGroup(group.org.clone(), group.id.clone());
            let (link, modified) = self.link(&target, &group.meta)?;
            let (name, external_id) = (group.name.clone(), link.external_id.clone());
            let (attributes, created) =
                (DirectoryGroup { name, external_id }, group.meta.created_at);
            Some(LinkedGroup { id: group.id.clone(), attributes, created, modified })
        };
        find().ok_or_else(|| ProvisionError::not_found("group", id))
    }

    /// The linked members of a group, ordered by ID.
    pub fn members(&self, group: &UserGroupId) -> impl Iterator<Item = &UserId> + use<'_> {
        let all = self.org.group_users.get(group).into_iter().flatten();
        all.filter(|user| self.linked.users.contains(*user))
    }

    /// The linked groups of a user, ordered by ID.
    pub fn groups_of(&self, user: &UserId) -> Vec<LinkedGroup> {
        let all = self.org.users.get(user).into_iter().flat_map(|user| &user.more().groups);
        all.filter_map(|membership| self.group(membership.group.as_str()).ok()).collect()
    }

    /// Counts the users who meet all conditions, and returns a window of them, ordered by ID.
    pub fn find_users(
        &self,
        conditions: &[Condition],
        skip: usize,
        take: usize,
    ) -> (usize, Vec<LinkedUser>) {
        let load = |id: &str| self.user(id).ok();
        if conditions.is_empty() {
            let window = self.linked.users.iter().skip(skip).take(take);
            return (self.linked.users.len(), window.filter_map(|id| load(id.as_str())).collect());
        }
        let candidates = conditions
            .iter()
            .find_map(|condition| self.look_up_users(condition))
            .unwrap_or_else(|| self.linked.users.iter().map(UserId::as_str).collect());
        let users = candidates.into_iter().filter_map(load);
        window(users.filter(|user| conditions.iter().all(|it| user_meets(user, it))), skip, take)
    }

    /// Like [`Self::find_users`], for groups.
    pub fn find_groups(
        &self,
        conditions: &[Condition],
        skip: usize,
        take: usize,
    ) -> (usize, Vec<LinkedGroup>) {
        let groups = self.linked.groups.iter().filter_map(|id| self.group(id.as_str()).ok());
        let meets = |group: &LinkedGroup| conditions.iter().all(|it| self.group_meets(group, it));
        window(groups.filter(meets), skip, take)
    }

    pub(super) fn group_named(&self, name: &str) -> Option<LinkedGroup> {
        self.group(self.org.named(USER_GROUP, name)?).ok()
    }

    /// The ID of a linked user.
    pub(super) fn user_id(&self, id: &str) -> Option<&UserId> {
        self.org.users.get(id).map(|user| &user.id).filter(|id| self.linked.users.contains(*id))
    }

    pub(super) fn is_member(&self, group: &UserGroupId, user: &UserId) -> bool {
        self.org.group_users.get(group).is_some_and(|members| members.contains(user))
    }

    /// An object's link to this directory, and when the object or the link last changed.
    fn link(&self, target: &ObjectId, meta: &Meta) -> Option<(&Link, Tick)> {
        let attachments = &self.org.attachments;
        let link = attachments.link(target).filter(|link| link.directory == self.directory)?;
        let changed = attachments.get(target, AttachmentKind::Link)?.meta.updated_at;
        Some((link, changed.max(meta.updated_at)))
    }

    /// The IDs of the only users who can meet a condition, if it is indexed.
    fn look_up_users<'a>(&'a self, condition: &'a Condition) -> Option<Vec<&'a str>> {
        Some(match condition {
            Condition::Id(id) => vec![id.as_str()],
            Condition::ExternalId(id) => {
                Vec::from_iter(self.org.attachments.user_with_external_id(id).map(UserId::as_str))
            }
            Condition::UserName(name) => {
                self.linked.users_named(name).map(UserId::as_str).collect()
            }
            Condition::Email(email) => Vec::from_iter(self.org.named(EMAIL, email).map(|id| &**id)),
            Condition::Manager => Vec::new(),
            Condition::DisplayName(_) | Condition::HasEmail | Condition::Member(_) => return None,
        })
    }

    fn group_meets(&self, group: &LinkedGroup, condition: &Condition) -> bool {
        match condition {
            Condition::Id(id) => group.id.as_str() == id,
            Condition::ExternalId(id) => is_external_id(group.attributes.external_id.as_ref(), id),
            Condition::DisplayName(name) => fold(group.attributes.name.as_str()) == fold(name),
            Condition::Member(id) => {
                self.user_id(id).is_some_and(|user| self.is_member(&group.id, user))
            }
            Condition::UserName(_)
            | Condition::Email(_)
            | Condition::HasEmail
            | Condition::Manager => false,
        }
    }
}

fn user_meets(user: &LinkedUser, condition: &Condition) -> bool {
    let DirectoryUser { user_name, external_id, display_name, email, .. } = &user.attributes;
    match condition {
        Condition::Id(id) => user.id.as_str() == id,
        Condition::ExternalId(id) => is_external_id(external_id.as_ref(), id),
        Condition::DisplayName(wanted) => {
            display_name.as_ref().is_some_and(|name| fold(name.as_str()) == fold(wanted))
        }
        Condition::UserName(wanted) => fold(user_name) == fold(wanted),
        Condition::Email(wanted) => email.as_ref().is_some_and(|email| fold(email) == fold(wanted)),
        Condition::HasEmail => email.is_some(),
        Condition::Member(_) | Condition::Manager => false,
    }
}

fn is_external_id(id: Option<&ExternalId>, wanted: &str) -> bool {
    id.is_some_and(|id| id.as_str() == wanted)
}

/// Counts all items, and keeps up to `take` after the first `skip`.
fn window<T>(items: impl Iterator<Item = T>, skip: usize, take: usize) -> (usize, Vec<T>) {
    let (mut total, mut kept) = (0, Vec::new());
    for item in items {
        if total >= skip && kept.len() < take {
            kept.push(item);
        }
        total += 1;
    }
    (total, kept)
}
