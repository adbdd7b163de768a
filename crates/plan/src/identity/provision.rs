//! Plans the changes that a directory requests. An object that is not linked to the directory is
//! reported as unknown.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_decide::authority::directories::acting_directory;
use bailiwick_decide::authority::rights::can_administer;
use bailiwick_model::command::Actor;
use bailiwick_model::directory::{Directory, DirectoryGroup, DirectoryUser, Link, Provision};
use bailiwick_model::exclusion::{Extents, Holder};
use bailiwick_model::ids::{ApplicationId, ObjectId, OrgCode, Tick, UserGroupId, UserId};
use bailiwick_model::limits::MEMBERS_MAX;
use bailiwick_model::name::{Name, fold};
use bailiwick_model::not_found;
use bailiwick_model::object::{
    AttachmentKind, Audience, Membership, Object, User, UserGroup, UserMore, UserType,
};
use bailiwick_model::outcome::{Rejection, RejectionCode};
use bailiwick_model::place::Bounds;
use bailiwick_model::state::{EMAIL, OrgState};

use super::directories::put_link;
use crate::draft::Draft;
use crate::staff::{may_assign, user_groups};
use crate::{org as org_of, removals};

pub(crate) fn plan(
    draft: &mut Draft<'_>,
    actor: &Actor,
    code: &OrgCode,
    provision: &Provision,
) -> Result<(), Rejection> {
    let state = draft.state;
    let org = org_of(state, code)?;
    let acting =
        acting_directory(state, actor).filter(|(directory_org, ..)| *directory_org == code);
    let Some((_, id, settings)) = acting else {
        let message = "only a directory's own key can provision users and groups";
        return Err(Rejection::new(RejectionCode::Forbidden, message));
    };
    let directory = Provisioner { org, code, id, settings };

    match provision {
        Provision::CreateUser { id, user } => directory.create_user(draft, id, user),
        Provision::EditUser { id, before, user } => directory.edit_user(draft, id, before, user),
        Provision::RemoveUser { id } => {
            let (user, _) = directory.user(id)?;
            directory.check_not_last_owner(draft, user)?;
            removals::remove(draft, &ObjectId::User(code.clone(), id.clone()), true)
        }
        Provision::CreateGroup { group, members } => {
            let id =
                user_groups::create(draft, code, &group.name, &Arc::default(), Audience::Employee)?;
            directory.link_group(draft, &id, group);
            directory.change_members(draft, &id, members, &[])
        }
        Provision::EditGroup { id, group, add, remove } => {
            let current = directory.group(id)?;
            if let Some(group) = group {
                let renamed = UserGroup { name: group.name.clone(), ..current.clone() };
                draft.put(Object::UserGroup(Arc::new(renamed)));
                directory.link_group(draft, id, group);
            }
            directory.change_members(draft, id, add, remove)
        }
        Provision::RemoveGroup { id } => directory.remove_group(draft, id),
    }
}

/// The acting directory.
struct Provisioner<'a> {
    org: &'a OrgState,
    code: &'a OrgCode,
    id: &'a ApplicationId,
    settings: &'a Directory,
}

impl<'a> Provisioner<'a> {
    fn link(&self, target: &ObjectId) -> Option<&'a Link> {
        self.org.attachments.link(target).filter(|link| link.directory == *self.id)
    }

    fn user(&self, id: &UserId) -> Result<(&'a User, &'a Link), Rejection> {
        let link = self.link(&ObjectId::User(self.code.clone(), id.clone()));
        self.org.users.get(id).map(|user| &**user).zip(link).ok_or_else(|| not_found::user(id))
    }

    fn group(&self, id: &UserGroupId) -> Result<&'a UserGroup, Rejection> {
        let link = self.link(&ObjectId::UserGroup(self.code.clone(), id.clone()));
        let group = link.and(self.org.user_groups.get(id));
        group.map(|group| &**group).ok_or_else(|| not_found::user_group(id.as_str()))
    }

    fn create_user(
        &self,
        draft: &mut Draft<'_>,
        id: &UserId,
        attributes: &DirectoryUser,
    ) -> Result<(), Rejection> {
        if self.org.users.contains_key(id) {
            let message = format!("user `{id}` already exists: choose another ID");
            return Err(Rejection::new(RejectionCode::UserExists, message));
        }

        let user = User {
            org: self.code.clone(),
            id: id.clone(),
            name: name_of(attributes)?,
            user_type: UserType::Standard,
            active: true,
            meta: draft.new_meta(),
            more: None,
        };
        let more = UserMore { places: self.settings.places.clone(), ..UserMore::default() };

        if attributes.active {
            self.release_address(draft, attributes.email.as_deref());
        }
        self.put_user(draft, &user.with_more(more), false, attributes)
    }

    fn edit_user(
        &self,
        draft: &mut Draft<'_>,
        id: &UserId,
        before: &DirectoryUser,
        attributes: &DirectoryUser,
    ) -> Result<(), Rejection> {
        let (user, link) = self.user(id)?;
        if DirectoryUser::from_linked(user, link) != *before {
            let message = format!("`user:{id}` has changed since it was read: read it again");
            return Err(Rejection::new(RejectionCode::Conflict, message));
        }

        if can_administer(draft.state, self.org, user) {
            check_identity_kept(user, before, attributes)?;
        }
        if !attributes.active {
            self.check_not_last_owner(draft, user)?;
        }

        self.put_user(draft, user, link.suspended, attributes)
    }

    fn put_user(
        &self,
        draft: &mut Draft<'_>,
        user: &User,
        suspended: bool,
        attributes: &DirectoryUser,
    ) -> Result<(), Rejection> {
        let link = Link {
            directory: self.id.clone(),
            user_name: Some(attributes.user_name.clone()),
            external_id: attributes.external_id.clone(),
            name_derived: attributes.display_name.is_none(),
            deactivated: !attributes.active,
            suspended,
            active_unassigned: attributes.active_unassigned,
            email_secondary: attributes.email_secondary,
        };

        let more = UserMore {
            email: attributes.email.clone(),
            profile: attributes.profile.clone(),
            ..user.more().clone()
        };
        let user = User { name: name_of(attributes)?, active: link.is_active(), ..user.clone() }
            .with_more(more);

        let object = Object::User(Arc::new(user));
        let target = object.id();
        draft.put(object);
        put_link(draft, self.code, target, link);
        Ok(())
    }

    /// Takes the address of a new user from one whom this directory has deactivated. Providers keep
    /// leavers, and give their addresses to new accounts. No existing user gets one in this way,
    /// because the leaver's tokens would then carry that user's rights.
    fn release_address(&self, draft: &mut Draft<'_>, email: Option<&str>) {
        let holder = email.and_then(|email| self.org.named(EMAIL, email)?.parse::<UserId>().ok());
        if let Some(holder) = holder
            && let Ok((user, link)) = self.user(&holder)
            && link.deactivated
            && !can_administer(draft.state, self.org, user)
        {
            let user = user.clone().with_more(UserMore { email: None, ..user.more().clone() });
            draft.put(Object::User(Arc::new(user)));
        }
    }

    /// Refuses to deactivate or remove an active owner unless another owner can sign in.
    fn check_not_last_owner(&self, draft: &Draft<'_>, user: &User) -> Result<(), Rejection> {
        if user.user_type != UserType::Owner
            || !user.active
            || draft.state.owners_who_sign_in(self.org).any(|other| other.id != user.id)
        {
            return Ok(());
        }
        let message = format!(
            "`user:{}` is an owner, and no other owner of organisation `{}` can sign in: invite \
             another owner first",
            user.id, self.code
        );
        Err(Rejection::new(RejectionCode::LastOwner, message))
    }

    fn link_group(&self, draft: &mut Draft<'_>, id: &UserGroupId, group: &DirectoryGroup) {
        let link = Link { external_id: group.external_id.clone(), ..Link::new(self.id.clone()) };
        put_link(draft, self.code, ObjectId::UserGroup(self.code.clone(), id.clone()), link);
    }

    /// Removing somebody who is not a member has no effect. A user in both lists stays.
    fn change_members(
        &self,
        draft: &mut Draft<'_>,
        group: &UserGroupId,
        add: &[UserId],
        remove: &[UserId],
    ) -> Result<(), Rejection> {
        let add: BTreeSet<&UserId> = add.iter().collect();
        let remove: BTreeSet<&UserId> = remove.iter().filter(|id| !add.contains(id)).collect();
        if add.len() + remove.len() > MEMBERS_MAX {
            let message = format!(
                "too many members ({}): one change can add or remove at most {MEMBERS_MAX}",
                add.len() + remove.len()
            );
            return Err(Rejection::new(RejectionCode::TooMany, message));
        }

        for id in add {
            let (user, _) = self.user(id)?;
            // A directory cannot wait for a correction, so its other members are still added.
            if !self.is_excluded(user, group, draft.now()) {
                user_groups::join(draft, user, group, Bounds::ALWAYS);
            }
        }
        for (user, _) in remove.into_iter().filter_map(|id| self.user(id).ok()) {
            user_groups::remove_member(draft, user, group);
        }
        Ok(())
    }

    /// Whether joining a group would make a user violate an exclusion.
    fn is_excluded(&self, user: &User, group: &UserGroupId, now: Tick) -> bool {
        let all = self.org.exclusions();
        if all.is_empty() {
            return false;
        }

        let mut more = user.more().clone();
        more.groups.push(Membership { group: group.clone(), bounds: Bounds::ALWAYS });
        let member = user.with_more(more);

        let before = Extents::new(self.org, Holder::of_user(user), all, now);
        let after = Extents::new(self.org, Holder::of_user(&member), all, now);
        !after.grown_since(&before, &[]).is_empty()
    }

    fn remove_group(&self, draft: &mut Draft<'_>, id: &UserGroupId) -> Result<(), Rejection> {
        self.group(id)?;
        let target = ObjectId::UserGroup(self.code.clone(), id.clone());
        let members = self.org.group_users.get(id).into_iter().flatten();
        let own: Vec<UserId> =
            members.filter(|member| self.user(member).is_ok()).cloned().collect();
        let has_other_members = self.org.members_of(id).len() > own.len();

        // A directory cannot change what owners have written, but its members must lose the
        // group's rights.
        let is_referred_to = self.org.exclusions().values().any(|it| it.names(&target))
            || self.org.rules.of_group(id).next().is_some()
            || may_assign::assigners(self.org, id).next().is_some()
            || !self.org.attachments.may_assign(id).is_empty();
        if !has_other_members && !is_referred_to {
            return removals::remove(draft, &target, true);
        }

        draft.remove(&AttachmentKind::Link.id(self.code, &target));
        self.change_members(draft, id, &[], &own)
    }
}

/// Tokens name users by email address or external ID, so changing either would hand the user's
/// administrative rights to somebody else.
fn check_identity_kept(
    user: &User,
    before: &DirectoryUser,
    after: &DirectoryUser,
) -> Result<(), Rejection> {
    let keeps_email = before.email.as_deref().map(fold) == after.email.as_deref().map(fold);
    if keeps_email && before.external_id == after.external_id {
        return Ok(());
    }

    let attribute = if keeps_email { "external ID" } else { "email address" };
    let message = format!(
        "a directory cannot change the {attribute} of a user with administrative rights: an owner \
         must unlink `user:{}`, and link them again with the new value",
        user.id
    );
    Err(Rejection::new(RejectionCode::DirectoryProtected, message))
}

fn name_of(attributes: &DirectoryUser) -> Result<Name, Rejection> {
    attributes.name().map_err(|error| {
        Rejection::new(RejectionCode::NameRequired, format!("invalid name: {error}"))
    })
}
