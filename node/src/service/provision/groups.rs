//! Creates, changes and removes a directory's user groups. A difference of more than
//! [`MEMBERS_MAX`] members takes several changes, with the removals first.

use std::collections::BTreeSet;

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::QUEUE_WAIT_MAX;
use bailiwick_policy::directory::{DirectoryGroup, Provision};
use bailiwick_policy::ids::{ExternalId, UserGroupId, UserId};
use bailiwick_policy::limits::MEMBERS_MAX;
use bailiwick_policy::name::{Name, abbreviate};
use bailiwick_rpc::api::ApiError;

use super::{Condition, DirectorySession, DirectoryView, LinkedGroup, ProvisionError};

/// How often a batch is retried while the earlier ones use up the write rate.
const BATCH_RETRIES: usize = 10;

/// The requested changes of a group, not yet validated.
#[derive(Debug, Default)]
pub struct GroupEdit {
    pub name: Option<String>,
    /// `Some(None)` clears the external ID.
    pub external_id: Option<Option<String>>,
    /// Whether all members but those in `add` are removed.
    replaces_members: bool,
    add: BTreeSet<String>,
    remove: BTreeSet<String>,
}

impl GroupEdit {
    pub fn add_member(&mut self, id: String) {
        self.remove.remove(&id);
        self.add.insert(id);
    }

    pub fn remove_member(&mut self, id: String) {
        self.add.remove(&id);
        self.remove.insert(id);
    }

    pub fn remove_all_members(&mut self) {
        self.replaces_members = true;
        self.add.clear();
    }

    /// The group's attributes after the edit.
    fn attributes(
        &self,
        view: &DirectoryView,
        current: Option<&LinkedGroup>,
    ) -> Result<DirectoryGroup, ProvisionError> {
        let before = current.map(|group| &group.attributes);
        let name = self.name.as_deref().or(before.map(|group| group.name.as_str()));
        let name = name.unwrap_or_default().parse::<Name>();
        let name = name.map_err(|why| ProvisionError::Invalid(format!("invalid name: {why}")))?;
        let Some(external_id) = &self.external_id else {
            let external_id = before.and_then(|group| group.external_id.clone());
            return Ok(DirectoryGroup { name, external_id });
        };
        let external_id = external_id.as_deref().map(str::parse::<ExternalId>).transpose();
        let external_id = external_id.map_err(|why| ProvisionError::Invalid(why.to_string()))?;
        if let Some(id) = &external_id
            && before.is_none_or(|group| group.external_id != external_id)
            && view.find_groups(&[Condition::ExternalId(id.to_string())], 0, 0).0 > 0
        {
            return Err(ProvisionError::duplicate("group", "external ID"));
        }
        Ok(DirectoryGroup { name, external_id })
    }

    /// The users to add who are not members yet.
    fn additions(
        &self,
        view: &DirectoryView,
        group: Option<&UserGroupId>,
    ) -> Result<Vec<UserId>, ProvisionError> {
        let mut users = Vec::new();
        for id in &self.add {
            let user = view.user_id(id).ok_or_else(|| {
                ProvisionError::Invalid(format!(
                    "member `{}` is not a user of this directory: provision the user first; \
                     groups cannot be members",
                    abbreviate(id)
                ))
            })?;
            if group.is_none_or(|group| !view.is_member(group, user)) {
                users.push(user.clone());
            }
        }
        Ok(users)
    }

    /// The current members to remove.
    fn removals(&self, view: &DirectoryView, group: &UserGroupId) -> Vec<UserId> {
        if self.replaces_members {
            return view
                .members(group)
                .filter(|id| !self.add.contains(id.as_str()))
                .cloned()
                .collect();
        }
        let named = self.remove.iter().filter_map(|id| view.user_id(id));
        named.filter(|user| view.is_member(group, user)).cloned().collect()
    }

    /// The group that an interrupted attempt to create this one has left behind.
    fn partly_created(&self, view: &DirectoryView) -> Option<LinkedGroup> {
        let name = self.name.as_deref().filter(|_| self.add.len() > MEMBERS_MAX)?;
        let group = view.group_named(name)?;
        let external_id = group.attributes.external_id.as_ref().map(ToString::to_string);
        let is_same = external_id == self.external_id.clone().flatten()
            && view.members(&group.id).all(|id| self.add.contains(id.as_str()));
        let has_first_batch = view.members(&group.id).count() >= MEMBERS_MAX;
        (is_same && has_first_batch).then_some(group)
    }
}

impl DirectorySession {
    /// Creates a group. Returns its ID, and a view that includes it. If an identical request for a
    /// large group was interrupted, this completes that group.
    pub async fn create_group(
        &self,
        edit: GroupEdit,
    ) -> Result<(UserGroupId, DirectoryView), ProvisionError> {
        let view = self.read().await?;
        if let Some(LinkedGroup { id, .. }) = edit.partly_created(&view) {
            let add = edit.additions(&view, Some(&id))?;
            let view = self.change_in_batches(view, &id, &add, &[]).await?;
            return Ok((id, view));
        }
        let group = edit.attributes(&view, None)?;
        let name = group.name.clone();
        let mut members = edit.additions(&view, None)?;
        let later = members.split_off(members.len().min(MEMBERS_MAX));
        let view = self.commit(Provision::CreateGroup { group, members }).await?;
        let created = view.group_named(name.as_str());
        let id = created.ok_or_else(|| ProvisionError::not_found("group", name.as_str()))?.id;
        let view = self.change_in_batches(view, &id, &later, &[]).await?;
        Ok((id, view))
    }

    /// Changes a group, and returns a view that includes the change. Removals of members take
    /// effect even if the rest of the edit is refused.
    pub async fn edit_group(
        &self,
        id: &str,
        edit: GroupEdit,
    ) -> Result<DirectoryView, ProvisionError> {
        let mut view = self.read().await?;
        let current = view.group(id)?;
        let mut remove = edit.removals(&view, &current.id);
        let checked = edit.attributes(&view, Some(&current)).and_then(|group| {
            let group = Some(group).filter(|group| *group != current.attributes);
            Ok((group, edit.additions(&view, Some(&current.id))?))
        });
        let (group, mut add) = match checked {
            Ok(checked) => checked,
            Err(refusal) => {
                self.change_in_batches(view, &current.id, &[], &remove).await?;
                return Err(refusal);
            }
        };
        if add.len() + remove.len() > MEMBERS_MAX {
            view = self.change_in_batches(view, &current.id, &[], &remove).await?;
            remove.clear();
        }
        let later = add.split_off(add.len().min(MEMBERS_MAX));
        if group.is_none() && add.is_empty() && remove.is_empty() {
            return Ok(view);
        }
        let has_more_than_removals = group.is_some() || !add.is_empty();
        let change =
            Provision::EditGroup { id: current.id.clone(), group, add, remove: remove.clone() };
        match self.commit_batch(change).await {
            Ok(view) => self.change_in_batches(view, &current.id, &later, &[]).await,
            Err(refusal) if refusal.is_refusal() && has_more_than_removals => {
                self.change_in_batches(view, &current.id, &[], &remove).await?;
                Err(refusal)
            }
            Err(error) => Err(error),
        }
    }

    /// Removes a group, which ends the memberships of the directory's users.
    pub async fn remove_group(&self, id: &str) -> Result<(), ProvisionError> {
        let view = self.read().await?;
        let id = view.group(id)?.id;
        let excess: Vec<UserId> = view.members(&id).skip(MEMBERS_MAX).cloned().collect();
        self.change_in_batches(view, &id, &[], &excess).await?;
        self.commit_batch(Provision::RemoveGroup { id }).await.map(drop)
    }

    /// Removes and then adds members. Returns `view` if there are none.
    async fn change_in_batches(
        &self,
        mut view: DirectoryView,
        id: &UserGroupId,
        add: &[UserId],
        remove: &[UserId],
    ) -> Result<DirectoryView, ProvisionError> {
        let change =
            |add, remove| Provision::EditGroup { id: id.clone(), group: None, add, remove };
        for batch in remove.chunks(MEMBERS_MAX) {
            view = self.commit_batch(change(Vec::new(), batch.to_vec())).await?;
        }
        for batch in add.chunks(MEMBERS_MAX) {
            view = self.commit_batch(change(batch.to_vec(), Vec::new())).await?;
        }
        Ok(view)
    }

    async fn commit_batch(&self, change: Provision) -> Result<DirectoryView, ProvisionError> {
        let is_throttled = |error: &Error| error.code() == ApiError::OVERLOADED;
        for _ in 0..BATCH_RETRIES {
            match self.commit(change.clone()).await {
                Err(ProvisionError::Service(error)) if is_throttled(&error) => {}
                result => return result,
            }
            tokio::time::sleep(QUEUE_WAIT_MAX).await;
        }
        self.commit(change).await
    }
}
