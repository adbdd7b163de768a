//! The objects that a caller sees at one revision.

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::rule_view::RuleView;
use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::ids::{ObjectId, OrgCode, Revision, UserGroupId, UserId};
use bailiwick_policy::object::{AttachmentKind, AttachmentValue, Object};
use bailiwick_policy::report::list::{self, Item, ListQuery};
use bailiwick_policy::state::State;
use bailiwick_reads::browse;

use crate::service::access::Context;
use crate::service::credential_expiry;

/// One revision of the state. Every method treats an object that the caller may not see as absent.
#[derive(Clone)]
pub struct Snapshot {
    pub(super) cx: Context,
    pub(super) state: Arc<State>,
    pub(super) viewer: Viewer,
    /// The organisation to which the snapshot is limited.
    pub(super) org: Option<OrgCode>,
    pub(super) staleness_ms: u64,
}

/// An object with its attachments.
#[derive(Clone, Debug)]
pub struct Entry {
    pub item: Item,
    pub attachments: Vec<AttachmentValue>,
}

impl Entry {
    pub fn attachment(&self, kind: AttachmentKind) -> Option<&AttachmentValue> {
        self.attachments.iter().find(|value| value.kind() == kind)
    }
}

impl Snapshot {
    pub fn revision(&self) -> Revision {
        self.state.revision
    }

    pub fn staleness_ms(&self) -> u64 {
        self.staleness_ms
    }

    /// The number of times that the cluster was restored. Revisions repeat after a restore.
    pub fn incarnation(&self) -> u64 {
        self.state.cluster.as_ref().map_or(0, |cluster| cluster.incarnation)
    }

    /// The version of the platform's catalogue, which defines the predefined objects.
    pub fn catalogue_version(&self) -> u32 {
        self.state.platform.version
    }

    /// One object.
    pub fn entry(&self, id: &ObjectId) -> Option<Entry> {
        if self.org.is_some() && id != &ObjectId::Platform && self.org_of(id) != self.org.as_ref() {
            return None;
        }
        list::item(&self.state, &self.viewer, id).map(|item| self.with_attachments(item))
    }

    /// A rule as it was written, or opening hours. Neither has an [`Entry`].
    pub fn stored(&self, id: &ObjectId) -> Option<Object> {
        let is_in_org = self.org.is_none() || id.org() == self.org.as_ref();
        let is_visible = is_in_org && visible(&self.viewer, &self.state, id);

        match self.state.get(id).filter(|_| is_visible)? {
            Object::Rule(rule) => {
                self.state.orgs.get(&rule.org)?.written_rule(&rule.id).map(Object::Rule)
            }
            hours @ Object::Hours(_) => Some(hours),
            _other => None,
        }
    }

    /// Removes the places of rules that the caller may not see. No change may be derived from the
    /// result.
    pub fn with_visible_rules(self) -> Self {
        match RuleView::of(&self.viewer, &self.state) {
            Some(view) => Self { state: Arc::new(view.definitions(&self.state)), ..self },
            None => self,
        }
    }

    /// The visible users with a membership of a group at any place.
    pub fn placed_members(&self, org: &OrgCode, group: &UserGroupId) -> Vec<UserId> {
        let Some(state) = self.state.orgs.get(org) else { return Vec::new() };
        let is_visible = |user: &&UserId| {
            visible(&self.viewer, &self.state, &ObjectId::User(org.clone(), (*user).clone()))
        };
        state.attachments.placed_members(group).filter(is_visible).cloned().collect()
    }

    /// Like [`Self::entry`], and adds the expiry that the nodes have seen for a certificate.
    pub async fn complete_entry(&self, id: &ObjectId) -> Result<Option<Entry>, Error> {
        let Some(mut entry) = self.entry(id) else { return Ok(None) };
        credential_expiry::complete(&self.cx.service, std::iter::once(&mut entry.item)).await?;
        Ok(Some(entry))
    }

    /// A page of a list, and whether more rows follow it.
    pub async fn list(&self, query: ListQuery) -> Result<(Vec<Entry>, bool), Error> {
        let (state, viewer) = (self.state.clone(), self.viewer.clone());
        let list = |cx: Context| async move {
            let mut window =
                cx.run_blocking(move || browse::window(&state, &viewer, &query)).await?;
            credential_expiry::complete(&cx.service, window.items.iter_mut()).await?;
            Ok(window)
        };
        let window = self.cx.clone().query(list).await?;
        let entries = window.items.into_iter().map(|item| self.with_attachments(item));
        Ok((entries.collect(), window.more_after))
    }

    /// The revisions that last changed an object and each attachment that it can have, in the form
    /// of a change's `reads`. What is absent has revision 0.
    pub fn versions(&self, id: &ObjectId) -> Vec<(ObjectId, Revision)> {
        let is_visible = visible(&self.viewer, &self.state, id);
        // A rule's limits are a resource of their own.
        let kinds = AttachmentKind::ALL.iter();
        let kinds = kinds.filter(|kind| kind.applies_to(id) && **kind != AttachmentKind::Limits);
        let attachments = kinds.filter_map(|kind| Some(kind.id(self.org_of(id)?, id)));
        let with_revision = |id: ObjectId| {
            let object = self.state.get(&id).filter(|_| is_visible);
            (id, object.map_or(Revision(0), |object| object.meta().revision))
        };
        std::iter::once(id.clone()).chain(attachments).map(with_revision).collect()
    }

    /// The organisation that an object belongs to.
    pub fn org_of<'a>(&'a self, id: &'a ObjectId) -> Option<&'a OrgCode> {
        match id {
            ObjectId::Credential(id) => self.state.credentials.get(id)?.kind.org(),
            other => other.org(),
        }
    }

    fn with_attachments(&self, item: Item) -> Entry {
        let target = match &item {
            Item::User { user } => Some(ObjectId::User(user.org.clone(), user.id.clone())),
            Item::Application { application, .. } => {
                Some(ObjectId::Application(application.org.clone(), application.id.clone()))
            }
            Item::UserGroup { group, .. } => {
                Some(ObjectId::UserGroup(group.org.clone(), group.id.clone()))
            }
            Item::Entity { entity, .. } => {
                Some(ObjectId::Entity(entity.org.clone(), entity.id.clone()))
            }
            Item::Store { store, .. } => {
                Some(ObjectId::Store(store.org.clone(), store.code.clone()))
            }
            Item::Credential { credential } => Some(ObjectId::Credential(credential.id.clone())),
            _without_attachments => None,
        };
        let attachments = target.and_then(|target| {
            let org = self.state.orgs.get(self.org_of(&target)?)?;
            Some(
                org.attachments
                    .by_target(&target)
                    .map(|attachment| attachment.value.clone())
                    .collect(),
            )
        });
        Entry { item, attachments: attachments.unwrap_or_default() }
    }
}
