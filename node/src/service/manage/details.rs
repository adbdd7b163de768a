//! Reads of what is not a row of a list: settings, credentials by holder, links and privileges.

use std::sync::Arc;

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::credential::Principal;
use bailiwick_policy::ids::{IssuerId, ObjectId, OrgCode, PrivilegeId, Tick};
use bailiwick_policy::issuer::IssuerOptions;
use bailiwick_policy::object::{Meta, Settings};
use bailiwick_policy::platform::Privilege;
use bailiwick_policy::version::ClusterVersion;

use super::{Applied, Entry, Snapshot};
use crate::service::credential_expiry;

impl Snapshot {
    /// The cluster's current time, as time limits are compared with it.
    pub fn now(&self) -> Tick {
        self.cx.service.pdp.reader().now().max(self.state.clock)
    }

    pub fn cluster_version(&self) -> ClusterVersion {
        self.state.cluster_version
    }

    /// The settings of an organisation, which has no such object while they are the defaults.
    pub fn settings(&self, org: &OrgCode) -> Option<Arc<Settings>> {
        let id = ObjectId::Settings(org.clone());
        let state = self.state.orgs.get(org).filter(|_| visible(&self.viewer, &self.state, &id))?;
        let blank = || Arc::new(Settings::blank(org.clone(), Meta::default()));
        Some(state.settings.clone().unwrap_or_else(blank))
    }

    /// The options of an issuer. They are the defaults if the caller may not see the settings.
    pub fn issuer_options(&self, org: &OrgCode, id: &IssuerId) -> &IssuerOptions {
        let is_visible = visible(&self.viewer, &self.state, &ObjectId::Settings(org.clone()));
        let org = self.state.orgs.get(org).filter(|_| is_visible);
        org.map_or(IssuerOptions::NONE, |org| org.issuer_options(id))
    }

    /// A privilege of the platform's catalogue, which every user may list.
    pub fn privilege(&self, id: &PrivilegeId) -> Option<&Privilege> {
        self.state.platform.privilege(id.as_str())
    }

    /// The credentials of a user or an application, in order of their IDs.
    pub fn credentials_of(&self, holder: &ObjectId) -> impl Iterator<Item = Entry> + use<'_> {
        let credentials = self.state.credentials_of(holder.clone());
        credentials.filter_map(|it| self.entry(&ObjectId::Credential(it.id.clone())))
    }

    /// The users, and then the user groups, that are linked to a directory and that the caller
    /// sees, in order of their IDs.
    pub fn linked_to<'a>(&'a self, directory: &'a ObjectId) -> impl Iterator<Item = ObjectId> + 'a {
        let linked = match directory {
            ObjectId::Application(org, id) => {
                self.state.orgs.get(org).and_then(|it| Some((org, it.attachments.linked(id)?)))
            }
            _other => None,
        };
        let all = linked.into_iter().flat_map(|(org, linked)| {
            let users = linked.users.iter().map(move |id| ObjectId::User(org.clone(), id.clone()));
            let groups = linked.groups.iter();
            users.chain(groups.map(move |id| ObjectId::UserGroup(org.clone(), id.clone())))
        });
        all.filter(move |id| visible(&self.viewer, &self.state, id))
    }

    /// Adds the expiry that the nodes have seen for the certificates among the entries.
    pub async fn complete(&self, entries: &mut [Entry]) -> Result<(), Error> {
        let items: Vec<_> = entries.iter_mut().map(|entry| &mut entry.item).collect();
        credential_expiry::complete(&self.cx.service, items.into_iter()).await
    }
}

impl Applied {
    /// An object that the change created. It comes from the caller's own command, so it is returned
    /// even if the caller may not read it later. Its secret would otherwise be lost.
    pub fn created_entry(&self, id: &ObjectId) -> Option<Entry> {
        if !self.created.contains(id) || self.snapshot.revision() != self.revision {
            return self.snapshot.entry(id);
        }
        let viewer = Viewer { principal: Principal::Operator, ..self.snapshot.viewer.clone() };
        Snapshot { viewer, ..self.snapshot.clone() }.entry(id)
    }
}
