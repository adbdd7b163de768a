//! The attachments of an organisation, with their lookups.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::OrgState;
use super::memberships::MembershipLookups;
use super::put::{join, leave};
use crate::action_table::Table;
use crate::directory::{Directory, Link};
use crate::follower::{Follower, FollowerKey};
use crate::ids::*;
use crate::intent::Intent;
use crate::issuer::OptionsByIssuer;
use crate::labels::Labels;
use crate::local_limits::LocalLimits;
use crate::name::fold;
use crate::object::{Attachment, AttachmentKind, AttachmentValue, Grants, Object, SetGrant};
use crate::place::Place;
use crate::provider_session::ProviderSessions;

/// The attachments of an organisation.
#[derive(Clone, Debug, Default)]
pub struct Attachments {
    by_target: OrdMap<(ObjectId, AttachmentKind), Arc<Attachment>>,
    /// Derived: external IDs with their targets.
    by_external_id: OrdSet<(Arc<str>, ObjectId, AttachmentKind)>,
    /// Derived: the external IDs that have a [`qualified_key`], by that key.
    by_qualified_key: OrdSet<(String, ObjectId, AttachmentKind)>,
    /// Derived: what is linked to each directory.
    linked: OrdMap<ApplicationId, Linked>,
    /// Derived: the permission sets of each user group that has any.
    group_sets: OrdMap<UserGroupId, Arc<Vec<SetGrant>>>,
    /// Derived: user groups by permission set.
    set_groups: OrdMap<SetId, OrdSet<UserGroupId>>,
    /// Derived: users by temporary place, including places that start later.
    pub(super) temporary_users: OrdMap<Place, OrdSet<UserId>>,
    /// Derived: the attachment of each store that has labels.
    labelled: OrdMap<StoreCode, Arc<Attachment>>,
    /// Derived: the followers, revoked ones too.
    followers: OrdMap<CredentialId, Follower>,
    /// Derived: the followers' keys that were added or retired.
    follower_keys: OrdMap<CredentialId, FollowerKey>,
    /// Derived: those keys by follower.
    keys_by_follower: OrdMap<CredentialId, OrdSet<CredentialId>>,
    /// Derived: the local limits of each rule that has any.
    local_limits: OrdMap<RuleId, Arc<LocalLimits>>,
    /// Derived.
    pub(super) memberships: MembershipLookups,
}

/// The users and user groups that are linked to one directory.
#[derive(Clone, Debug, Default)]
pub struct Linked {
    pub users: OrdSet<UserId>,
    pub groups: OrdSet<UserGroupId>,
    /// The users by folded user name.
    user_names: OrdMap<String, OrdSet<UserId>>,
}

impl Linked {
    /// The users with a user name, ignoring case. Planning allows one.
    pub fn users_named(&self, user_name: &str) -> impl Iterator<Item = &UserId> + use<'_> {
        self.user_names.get(&fold(user_name)).into_iter().flatten()
    }
}

impl Attachments {
    /// All attachments, ordered by target and kind.
    pub fn iter(&self) -> impl Iterator<Item = &Attachment> {
        self.by_target.values().map(|attachment| &**attachment)
    }

    pub fn is_empty(&self) -> bool {
        self.by_target.is_empty()
    }

    /// The attachments of one object.
    pub fn by_target(&self, target: &ObjectId) -> impl Iterator<Item = &Attachment> + use<'_> {
        let target = target.clone();
        AttachmentKind::ALL.iter().filter_map(move |kind| self.get(&target, *kind))
    }

    pub fn get(&self, target: &ObjectId, kind: AttachmentKind) -> Option<&Attachment> {
        self.by_target.get(&(target.clone(), kind)).map(|attachment| &**attachment)
    }

    /// The external ID of a user or an application.
    pub fn external_id(&self, target: &ObjectId) -> Option<&ExternalId> {
        match &self.get(target, AttachmentKind::ExternalId)?.value {
            AttachmentValue::ExternalId(id) => Some(id),
            _other => None,
        }
    }

    pub fn user_with_external_id(&self, external_id: &str) -> Option<&UserId> {
        self.with_external_id(external_id).find_map(|target| match target {
            ObjectId::User(_, user) => Some(user),
            _other => None,
        })
    }

    pub fn application_with_external_id(&self, external_id: &str) -> Option<&ApplicationId> {
        self.with_external_id(external_id).find_map(|target| match target {
            ObjectId::Application(_, application) => Some(application),
            _other => None,
        })
    }

    /// The users and applications with an external ID, their own or a link's. Planning allows one
    /// of each.
    pub fn with_external_id(&self, external_id: &str) -> impl Iterator<Item = &ObjectId> + use<'_> {
        let wanted: Arc<str> = external_id.into();
        let from = self
            .by_external_id
            .range((wanted.clone(), ObjectId::Cluster, AttachmentKind::ExternalId)..);
        from.take_while(move |(id, ..)| *id == wanted).map(|(_, target, _)| target)
    }

    /// The external IDs that equal a name, ignoring the case of the letters A to Z. Only finds
    /// those that have the form of an email address or of `user:NAME`.
    pub fn qualified_ids_like(&self, name: &str) -> Vec<&ExternalId> {
        let Some(key) = qualified_key(name) else { return Vec::new() };
        let first = (key.clone(), ObjectId::Cluster, AttachmentKind::ExternalId);
        let found = self.by_qualified_key.range(first..).take_while(|(other, ..)| *other == key);
        found.filter_map(|(_, target, kind)| external_id_of(self.get(target, *kind)?)).collect()
    }

    pub fn is_service_account(&self, org: &OrgCode, user: &UserId) -> bool {
        let target = ObjectId::User(org.clone(), user.clone());
        self.get(&target, AttachmentKind::ServiceAccount).is_some()
    }

    pub fn action_table(&self, org: &OrgCode, entity: &EntityId) -> Option<&Table> {
        let target = ObjectId::Entity(org.clone(), entity.clone());
        match &self.get(&target, AttachmentKind::ActionTable)?.value {
            AttachmentValue::ActionTable(table) => Some(table),
            _other => None,
        }
    }

    /// The credential that issued a credential or opened a review, if that is recorded.
    pub fn author(&self, target: &ObjectId) -> Option<&CredentialId> {
        match &self.get(target, AttachmentKind::Author)?.value {
            AttachmentValue::Author(credential) => Some(credential),
            _other => None,
        }
    }

    /// The intent of a pending proposal or schedule, if that is recorded.
    pub fn intent(&self, target: &ObjectId) -> Option<&Intent> {
        match &self.get(target, AttachmentKind::Intent)?.value {
            AttachmentValue::Intent(intent) => Some(intent),
            _other => None,
        }
    }

    pub fn provider_sessions(&self, user: &ObjectId) -> Option<&ProviderSessions> {
        match &self.get(user, AttachmentKind::ProviderSessions)?.value {
            AttachmentValue::ProviderSessions(sessions) => Some(sessions),
            _other => None,
        }
    }

    /// Whether an enforcement point's credential has the search right.
    pub fn may_search(&self, credential: &CredentialId) -> bool {
        self.get(&ObjectId::Credential(credential.clone()), AttachmentKind::SearchRight).is_some()
    }

    /// The followers, revoked ones too.
    pub fn followers(&self) -> &OrdMap<CredentialId, Follower> {
        &self.followers
    }

    /// The record of a follower's key. A first key has none until it is retired.
    pub fn follower_key(&self, credential: &CredentialId) -> Option<&FollowerKey> {
        self.follower_keys.get(credential)
    }

    /// The keys that a follower has got since its first, valid or not.
    pub fn added_keys(&self, follower: &CredentialId) -> Vec<&CredentialId> {
        let all = self.keys_by_follower.get(follower).into_iter().flatten();
        all.filter(|key| *key != follower).collect()
    }

    /// The settings of an application, if it is a directory.
    pub fn directory(&self, org: &OrgCode, id: &ApplicationId) -> Option<&Directory> {
        let target = ObjectId::Application(org.clone(), id.clone());
        match &self.get(&target, AttachmentKind::Directory)?.value {
            AttachmentValue::Directory(directory) => Some(directory),
            _other => None,
        }
    }

    /// The link of a user or a user group.
    pub fn link(&self, target: &ObjectId) -> Option<&Link> {
        match &self.get(target, AttachmentKind::Link)?.value {
            AttachmentValue::Link(link) => Some(link),
            _other => None,
        }
    }

    /// What is linked to a directory; `None` if nothing is.
    pub fn linked(&self, directory: &ApplicationId) -> Option<&Linked> {
        self.linked.get(directory)
    }

    /// The options of the organisation's issuers; `None` if all are the defaults.
    pub fn issuer_options(&self, org: &OrgCode) -> Option<&OptionsByIssuer> {
        match &self.get(&ObjectId::Settings(org.clone()), AttachmentKind::IssuerOptions)?.value {
            AttachmentValue::IssuerOptions(all) => Some(all),
            _other => None,
        }
    }

    /// The permission sets that a user group gives to its members.
    pub fn group_sets(&self, group: &UserGroupId) -> &[SetGrant] {
        self.group_sets.get(group).map_or(&[], |sets| sets.as_slice())
    }

    /// The user groups that have permission sets, with those sets.
    pub fn all_group_sets(&self) -> impl Iterator<Item = (&UserGroupId, &[SetGrant])> {
        self.group_sets.iter().map(|(group, sets)| (group, sets.as_slice()))
    }

    /// The user groups that have a permission set.
    pub fn groups_with_set(&self, set: &str) -> impl Iterator<Item = &UserGroupId> + use<'_> {
        self.set_groups.get(set).into_iter().flatten()
    }

    /// The labels of a store.
    pub fn labels(&self, store: &StoreCode) -> &Labels {
        static NONE: Labels = Labels::new();
        self.labelled.get(store).and_then(|attachment| attachment.labels()).unwrap_or(&NONE)
    }

    /// The stores that have labels, with those labels.
    pub fn all_labels(&self) -> impl Iterator<Item = (&StoreCode, &Labels)> {
        self.labelled.iter().filter_map(|(store, attachment)| Some((store, attachment.labels()?)))
    }

    pub(super) fn object(&self, target: &ObjectId, kind: AttachmentKind) -> Option<Object> {
        self.by_target.get(&(target.clone(), kind)).cloned().map(Object::Attachment)
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = Object> {
        self.by_target.values().cloned().map(Object::Attachment)
    }

    /// The old and the new versions of the attachments that differ from those of `older`.
    pub fn differing<'a>(&'a self, older: &'a Self) -> impl Iterator<Item = &'a Arc<Attachment>> {
        super::differing(&older.by_target, &self.by_target)
    }

    /// Whether any external ID could also be a user's ID or address.
    pub fn has_qualified_ids(&self) -> bool {
        !self.by_qualified_key.is_empty()
    }

    /// Like [`Self::by_target`], as stored objects.
    pub fn objects_of(&self, target: ObjectId) -> impl Iterator<Item = Object> {
        let from = self.by_target.range((target.clone(), AttachmentKind::ExternalId)..);
        let own = from.take_while(move |((of, _), _)| *of == target);
        own.map(|(_, attachment)| Object::Attachment(attachment.clone()))
    }

    pub(super) fn put(&mut self, attachment: Arc<Attachment>) {
        let (target, kind) = (attachment.target.clone(), attachment.value.kind());
        self.remove(&target, kind);
        if let Some(id) = external_id_of(&attachment) {
            self.by_external_id.insert((id.clone().into(), target.clone(), kind));
            if let Some(key) = qualified_key(id.as_str()) {
                self.by_qualified_key.insert((key, target.clone(), kind));
            }
        }
        if let AttachmentValue::Link(link) = &attachment.value {
            self.add_link(&target, link);
        }
        if let (AttachmentValue::PermissionSets(sets), ObjectId::UserGroup(_, group)) =
            (&attachment.value, &target)
        {
            sets.iter().for_each(|grant| join(&mut self.set_groups, &grant.set, group));
            self.group_sets.insert(group.clone(), Arc::new(sets.clone()));
        }
        if let Grants::TemporaryPlaces(user, places) = attachment.grants() {
            places.iter().for_each(|it| join(&mut self.temporary_users, &it.place, user));
        }

        if let (AttachmentKind::Labels, ObjectId::Store(_, store)) = (kind, &target) {
            self.labelled.insert(store.clone(), attachment.clone());
        }
        if let (AttachmentValue::Follower(follower), ObjectId::Credential(id)) =
            (&attachment.value, &target)
        {
            self.followers.insert(id.clone(), follower.clone());
        }
        if let (AttachmentValue::FollowerKey(key), ObjectId::Credential(id)) =
            (&attachment.value, &target)
        {
            join(&mut self.keys_by_follower, &key.follower, id);
            self.follower_keys.insert(id.clone(), key.clone());
        }
        if let Some((rule, limits)) = attachment.local_limits() {
            self.local_limits.insert(rule, Arc::new(limits.clone()));
        }
        self.memberships.add(&attachment);
        self.by_target.insert((target, kind), attachment);
    }

    pub(super) fn remove(&mut self, target: &ObjectId, kind: AttachmentKind) {
        let Some(old) = self.by_target.remove(&(target.clone(), kind)) else { return };
        self.memberships.remove(&old);
        if let Some((rule, _)) = old.local_limits() {
            self.local_limits.remove(&rule);
        }
        if let (AttachmentKind::Labels, ObjectId::Store(_, store)) = (kind, target) {
            self.labelled.remove(store);
        }
        if let (AttachmentKind::Follower, ObjectId::Credential(id)) = (kind, target) {
            self.followers.remove(id);
        }
        if let (AttachmentValue::FollowerKey(key), ObjectId::Credential(id)) = (&old.value, target)
        {
            leave(&mut self.keys_by_follower, &key.follower, id);
            self.follower_keys.remove(id);
        }
        if let Some(id) = external_id_of(&old) {
            self.by_external_id.remove(&(id.clone().into(), target.clone(), kind));
            if let Some(key) = qualified_key(id.as_str()) {
                self.by_qualified_key.remove(&(key, target.clone(), kind));
            }
        }
        if let AttachmentValue::Link(link) = &old.value {
            self.remove_link(target, link);
        }
        if let (AttachmentValue::PermissionSets(sets), ObjectId::UserGroup(_, group)) =
            (&old.value, target)
        {
            sets.iter().for_each(|grant| leave(&mut self.set_groups, &grant.set, group));
            self.group_sets.remove(group);
        }
        if let Grants::TemporaryPlaces(user, places) = old.grants() {
            places.iter().for_each(|it| leave(&mut self.temporary_users, &it.place, user));
        }
    }

    fn add_link(&mut self, target: &ObjectId, link: &Link) {
        let linked = self.linked.entry(link.directory.clone()).or_default();
        match target {
            ObjectId::User(_, user) => {
                linked.users.insert(user.clone());
                join(&mut linked.user_names, &folded_user_name(link), user);
            }
            ObjectId::UserGroup(_, group) => _ = linked.groups.insert(group.clone()),
            _other => {}
        }
    }

    fn remove_link(&mut self, target: &ObjectId, link: &Link) {
        let Some(linked) = self.linked.get_mut(&link.directory) else { return };
        match target {
            ObjectId::User(_, user) => {
                linked.users.remove(user);
                leave(&mut linked.user_names, &folded_user_name(link), user);
            }
            ObjectId::UserGroup(_, group) => _ = linked.groups.remove(group),
            _other => {}
        }
        if linked.users.is_empty() && linked.groups.is_empty() {
            self.linked.remove(&link.directory);
        }
    }
}

impl OrgState {
    pub fn local_limits(&self, rule: &RuleId) -> Option<&LocalLimits> {
        self.attachments.local_limits.get(rule).map(Arc::as_ref)
    }

    /// The rules that have local limits, with those limits.
    pub fn all_local_limits(&self) -> impl Iterator<Item = (&RuleId, &LocalLimits)> {
        self.attachments.local_limits.iter().map(|(rule, limits)| (rule, &**limits))
    }
}

/// The external ID by which an attachment lets requests name its target.
pub fn external_id_of(attachment: &Attachment) -> Option<&ExternalId> {
    if let Grants::Identity(id) = attachment.grants() { Some(id) } else { None }
}

/// The lookup key of a name that can be read as an email address or as a typed name. Planning keeps
/// all other external IDs apart from the names of other subjects.
fn qualified_key(name: &str) -> Option<String> {
    name.contains(['@', ':']).then(|| name.to_ascii_lowercase())
}

fn folded_user_name(link: &Link) -> String {
    fold(link.user_name.as_deref().unwrap_or_default())
}
