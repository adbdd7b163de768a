//! Creates, changes and removes a directory's user groups. A difference of more than
//! [`MEMBERS_MAX`] members takes several changes, which are validated together before the first is
//! made. A member who is not one of the directory's users is skipped.

use std::collections::BTreeSet;

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::QUEUE_WAIT_MAX;
use bailiwick_policy::directory::{DirectoryGroup, Provision};
use bailiwick_policy::ids::{ExternalId, UserGroupId, UserId};
use bailiwick_policy::limits::{EXAMPLES_MAX, MEMBERS_MAX};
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
    /// Why an attribute of the request cannot be read. Only the removals are then made.
    pub invalid: Option<String>,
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
        if let Some(cause) = &self.invalid {
            return Err(ProvisionError::Invalid(cause.clone()));
        }

        let before = current.map(|group| &group.attributes);
        let name = self.name.as_deref().or(before.map(|group| group.name.as_str()));
        let name = name.unwrap_or_default().parse::<Name>();
        let name = name.map_err(|why| ProvisionError::Invalid(format!("invalid name: {why}")))?;
        if let Some(holder) = view.group_named(name.as_str())
            && current.is_none_or(|group| group.id != holder.id)
            && before.is_none_or(|group| group.name != name)
        {
            return Err(ProvisionError::held_by_group(&holder.id, "name"));
        }

        let Some(external_id) = &self.external_id else {
            let external_id = before.and_then(|group| group.external_id.clone());
            return Ok(DirectoryGroup { name, external_id });
        };
        let external_id = external_id.as_deref().map(str::parse::<ExternalId>).transpose();
        let external_id = external_id.map_err(|why| ProvisionError::Invalid(why.to_string()))?;
        if let Some(id) = &external_id
            && before.is_none_or(|group| group.external_id != external_id)
            && let Some(holder) =
                view.find_groups(&[Condition::ExternalId(id.to_string())], 0, 1).1.pop()
        {
            return Err(ProvisionError::held_by_group(&holder.id, "external ID"));
        }
        Ok(DirectoryGroup { name, external_id })
    }

    /// The users to add who are not members yet.
    fn additions(&self, view: &DirectoryView, group: Option<&UserGroupId>) -> Vec<UserId> {
        let known = self.add.iter().filter_map(|id| view.user_id(id));
        known.filter(|user| group.is_none_or(|it| !view.is_member(it, user))).cloned().collect()
    }

    /// Describes the members to add who are not users of the directory, if there are any.
    fn unknown_members(&self, view: &DirectoryView, group: &UserGroupId) -> Option<String> {
        let unknown: Vec<&String> =
            self.add.iter().filter(|id| view.user_id(id).is_none()).collect();
        let shown =
            unknown.chunks(EXAMPLES_MAX).next()?.iter().map(|id| format!("{:?}", abbreviate(id)));
        Some(format!(
            "members of `user-group:{group}` that are not users of this directory ({}): {}; \
             provision them, and send the group again",
            unknown.len(),
            Vec::from_iter(shown).join(", ")
        ))
    }

    /// Describes the members that planning has left out of a committed change, if there are any.
    fn excluded_members(&self, view: &DirectoryView, group: &UserGroupId) -> Option<String> {
        let excluded = self.additions(view, Some(group));
        let shown = excluded.chunks(EXAMPLES_MAX).next()?.iter().map(|id| format!("user:{id}"));
        Some(format!(
            "members of `user-group:{group}` who would violate an exclusion ({}): {}; take the \
             conflicting right away, and send the group again",
            excluded.len(),
            Vec::from_iter(shown).join(", ")
        ))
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
        let (id, view) = match edit.partly_created(&view) {
            Some(group) => (group.id, view),
            None => {
                let group = edit.attributes(&view, None)?;
                let (name, mut members) = (group.name.clone(), edit.additions(&view, None));
                members.truncate(MEMBERS_MAX);
                let view = self.commit(Provision::CreateGroup { group, members }).await?;
                let created = view.group_named(name.as_str());
                (created.ok_or_else(|| ProvisionError::not_found("group", name.as_str()))?.id, view)
            }
        };
        let later = batches(&id, None, &edit.additions(&view, Some(&id)), &[]);
        let view = self.commit_all(view, later).await?;
        // The provider needs the ID, so the request succeeds without the omitted members.
        self.report_omitted(&view, &id, &edit);
        Ok((id, view))
    }

    /// Changes a group, and returns a view that includes the change. A member must not stay because
    /// of another detail, so the removals are committed even if the rest is refused.
    pub async fn edit_group(
        &self,
        id: &str,
        edit: GroupEdit,
    ) -> Result<DirectoryView, ProvisionError> {
        let view = self.read().await?;
        let current = view.group(id)?;
        let id = &current.id;
        let removals = edit.removals(&view, id);

        let refusal = match self.commit_edit(view.clone(), &current, &edit, &removals).await {
            Err(error) if error.is_refusal() => error,
            Err(error) => return Err(error),
            Ok(view) => return self.check_complete(view, id, &edit),
        };

        self.commit_all(view, batches(id, None, &[], &removals)).await?;
        self.report_refused(format!(
            "a change of `user-group:{id}` was refused, apart from its removals of members ({}): \
             {refusal}",
            removals.len()
        ));
        Err(refusal)
    }

    async fn commit_edit(
        &self,
        view: DirectoryView,
        current: &LinkedGroup,
        edit: &GroupEdit,
        removals: &[UserId],
    ) -> Result<DirectoryView, ProvisionError> {
        let id = &current.id;
        let group = Some(edit.attributes(&view, Some(current))?);
        let group = group.filter(|group| *group != current.attributes);

        let changes = batches(id, group, &edit.additions(&view, Some(id)), removals);
        self.commit_all(view, changes).await
    }

    /// Reports the members that a committed edit has left out. An exclusion fails the request, since
    /// providers repeat only failures, and the conflicting membership may be about to end.
    fn check_complete(
        &self,
        view: DirectoryView,
        id: &UserGroupId,
        edit: &GroupEdit,
    ) -> Result<DirectoryView, ProvisionError> {
        match self.report_omitted(&view, id, edit) {
            Some(excluded) => Err(ProvisionError::Invalid(excluded)),
            None => Ok(view),
        }
    }

    /// Returns the report of the members whom an exclusion has kept out, if there are any.
    fn report_omitted(
        &self,
        view: &DirectoryView,
        id: &UserGroupId,
        edit: &GroupEdit,
    ) -> Option<String> {
        if let Some(unknown) = edit.unknown_members(view, id) {
            self.report_skipped(unknown);
        }
        edit.excluded_members(view, id).inspect(|it| self.report_refused(it.clone()))
    }

    /// Removes a group, which ends the memberships of the directory's users.
    pub async fn remove_group(&self, id: &str) -> Result<(), ProvisionError> {
        let view = self.read().await?;
        let id = view.group(id)?.id;
        let excess: Vec<UserId> = view.members(&id).skip(MEMBERS_MAX).cloned().collect();
        let mut changes = batches(&id, None, &[], &excess);
        changes.push(Provision::RemoveGroup { id });
        self.commit_all(view, changes).await.map(drop)
    }

    /// Commits some changes in order. Returns `view` if there are none.
    async fn commit_all(
        &self,
        mut view: DirectoryView,
        changes: Vec<Provision>,
    ) -> Result<DirectoryView, ProvisionError> {
        if changes.len() > 1 {
            self.ensure_valid(&changes).await?;
        }
        for change in changes {
            view = self.commit_batch(change).await?;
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

/// Splits an edit into changes that are small enough, with the removals first.
fn batches(
    id: &UserGroupId,
    mut group: Option<DirectoryGroup>,
    mut add: &[UserId],
    mut remove: &[UserId],
) -> Vec<Provision> {
    let mut changes = Vec::new();
    while group.is_some() || !add.is_empty() || !remove.is_empty() {
        let (removed, added);
        (removed, remove) = remove.split_at(remove.len().min(MEMBERS_MAX));
        (added, add) = add.split_at(add.len().min(MEMBERS_MAX - removed.len()));
        let (id, group) = (id.clone(), group.take());
        changes.push(Provision::EditGroup {
            id,
            group,
            add: added.to_vec(),
            remove: removed.to_vec(),
        });
    }
    changes
}
