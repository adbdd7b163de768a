//! The users that the caller can see, with their attachments.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bailiwick_policy::directory::Link;
use bailiwick_policy::ids::{ExternalId, ObjectId, OrgCode, UserGroupId, UserId};
use bailiwick_policy::model::temporary_places::{TemporaryPlace, permanent, stored_places};
use bailiwick_policy::name::fold;
use bailiwick_policy::object::{
    Attachment, AttachmentKind, AttachmentValue, Object, SetGrant, User,
};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};

use crate::backend::{CallError, Reader};
use crate::import::converting::rows::users::UserImport;

#[derive(Default)]
pub(super) struct Existing {
    pub users: HashMap<UserId, Arc<User>>,
    /// By folded address.
    pub by_email: HashMap<String, UserId>,
    /// Includes the external IDs of links.
    pub by_external_id: HashMap<ExternalId, UserId>,
    pub links: HashMap<UserId, Link>,
    pub service_accounts: HashSet<UserId>,
    /// The suspended users whom a pending proposal or schedule would resume.
    pub returning: HashSet<UserId>,
    pub group_links: HashMap<UserGroupId, Link>,
    pub group_sets: HashMap<UserGroupId, Vec<SetGrant>>,
    attachments: HashMap<UserId, Vec<(AttachmentKind, Object)>>,
}

impl Existing {
    pub async fn read(reader: &impl Reader, org: &OrgCode) -> Result<Self, CallError> {
        let mut all = Self::default();
        for item in reader.list(org, List::Users).await? {
            let Item::User { user } = item else { continue };
            all.by_email.extend(user.more().email.as_deref().map(|it| (fold(it), user.id.clone())));
            all.users.insert(user.id.clone(), user);
        }

        if all.users.values().any(|user| !user.active) && reader.is_owner().await? {
            for target in reader.resumptions(org).await? {
                if let ObjectId::User(_, user) = target {
                    all.returning.insert(user);
                }
            }
        }

        for attachment in reader.attachments(org).await? {
            match (attachment.target.clone(), &attachment.value) {
                (ObjectId::User(_, user), _) => all.add_user_attachment(user, attachment),
                (ObjectId::UserGroup(_, group), AttachmentValue::Link(link)) => {
                    all.group_links.insert(group, link.clone());
                }
                (ObjectId::UserGroup(_, group), AttachmentValue::PermissionSets(sets)) => {
                    all.group_sets.insert(group, sets.clone());
                }
                _other => {}
            }
        }
        Ok(all)
    }

    pub fn user(&self, row: &UserImport) -> Option<&User> {
        self.users.get(&row.row.id).map(|user| &**user)
    }

    pub fn attachment(&self, user: &UserId, kind: AttachmentKind) -> Option<&Object> {
        self.attachments.get(user)?.iter().find(|(it, _)| *it == kind).map(|(_, object)| object)
    }

    pub fn temporary_places(&self, user: &UserId) -> &[TemporaryPlace] {
        stored_places(self.attachment(user, AttachmentKind::TemporaryPlaces))
    }

    pub fn permanent_places(&self, user: &User) -> Vec<Place> {
        permanent(&user.more().places, self.temporary_places(&user.id))
    }

    fn add_user_attachment(&mut self, user: UserId, attachment: Attachment) {
        match &attachment.value {
            AttachmentValue::ExternalId(id) => {
                self.by_external_id.insert(id.clone(), user.clone());
            }
            AttachmentValue::Link(link) => {
                self.by_external_id.extend(link.external_id.clone().map(|id| (id, user.clone())));
                self.links.insert(user.clone(), link.clone());
            }
            AttachmentValue::ServiceAccount => {
                self.service_accounts.insert(user.clone());
            }
            _other => {}
        }
        let kind = attachment.value.kind();
        self.attachments.entry(user).or_default().push((kind, attachment.into()));
    }
}
