//! Creates, changes and removes a directory's users.

use std::fmt::Display;

use bailiwick_policy::directory::{DirectoryUser, Provision};
use bailiwick_policy::ids::{BadId, UserId};

use super::{Condition, DirectorySession, DirectoryView, ProvisionError};

/// How often an edit is made when other requests keep changing the user.
const ATTEMPTS: usize = 5;

impl DirectorySession {
    /// Creates a user. Returns their ID, and a view that includes them.
    pub async fn create_user(
        &self,
        mut user: DirectoryUser,
    ) -> Result<(UserId, DirectoryView), ProvisionError> {
        let id = random_id().map_err(|error| ProvisionError::Invalid(error.to_string()))?;
        let create = |user: &DirectoryUser| {
            self.commit(Provision::CreateUser { id: id.clone(), user: user.clone().into() })
        };
        let view = match create(&user).await {
            Err(ProvisionError::Duplicate(taken)) => {
                let view = self.read().await?;
                let skipped = skip_shared_address(&view, &id, &mut user);
                if let Some(error) = self.find_linked_duplicate(&view, &id, &user) {
                    return Err(error);
                }

                let skipped = skipped.ok_or(ProvisionError::Duplicate(taken))?;
                let view = create(&user).await?;
                self.report_skipped(skipped);
                view
            }
            result => result?,
        };
        Ok((id, view))
    }

    /// Changes a user, and returns a view that includes the change.
    ///
    /// `edit` must make every valid change even if it returns an error. A leaver must not keep
    /// access because of another attribute, so a deactivation succeeds and skips the rest.
    pub async fn edit_user<E: From<ProvisionError> + Display>(
        &self,
        id: &str,
        edit: impl Fn(&mut DirectoryUser) -> Result<(), E>,
    ) -> Result<DirectoryView, E> {
        for _ in 0..ATTEMPTS {
            let view = self.read().await.map_err(ProvisionError::from)?;
            let user = view.user(id)?;
            let before = &user.attributes;
            let mut after = before.clone();
            let edited = edit(&mut after);
            if before.email.is_none()
                && let Some(message) = skip_shared_address(&view, &user.id, &mut after)
            {
                self.report_skipped(message);
            }
            let deactivates = before.active && !after.active;
            let refusal = match edited {
                Err(invalid) => invalid,
                Ok(()) if after == *before => return Ok(view),
                Ok(()) => match self.replace(&user.id, before, after.clone()).await {
                    Err(ProvisionError::Conflict) => continue,
                    Err(error @ ProvisionError::Duplicate(_)) => {
                        self.find_linked_duplicate(&view, &user.id, &after).unwrap_or(error).into()
                    }
                    Err(error) if error.is_refusal() => error.into(),
                    result => return result.map_err(E::from),
                },
            };
            if !deactivates {
                return Err(refusal);
            }
            let message = format!(
                "`user:{}` was deactivated, but the other changes in that request were not made: \
                 {refusal}",
                user.id
            );
            let inactive =
                DirectoryUser { active: false, active_unassigned: false, ..before.clone() };
            match self.replace(&user.id, before, inactive).await {
                Err(ProvisionError::Conflict) => {}
                result => return Ok(result.inspect(|_| self.report_refused(message))?),
            }
        }
        Err(ProvisionError::Conflict.into())
    }

    /// Removes a user, and revokes their credentials.
    pub async fn remove_user(&self, id: &str) -> Result<(), ProvisionError> {
        let id = self.read().await?.user(id)?.id;
        self.commit_for(&id, Provision::RemoveUser { id: id.clone() }).await.map(drop)
    }

    /// The error for a unique value that another of the directory's users has, if there is one.
    fn find_linked_duplicate(
        &self,
        view: &DirectoryView,
        id: &UserId,
        user: &DirectoryUser,
    ) -> Option<ProvisionError> {
        let unique = [
            (
                "external ID",
                user.external_id.as_ref().map(|it| Condition::ExternalId(it.to_string())),
            ),
            ("user name", Some(Condition::UserName(user.user_name.to_string()))),
            ("email address", user.email.as_ref().map(|it| Condition::Email(it.to_string()))),
        ];
        for (attribute, condition) in unique {
            let Some(condition) = condition else { continue };
            let (_, holders) = view.find_users(&[condition], 0, 1);
            if let Some(holder) = holders.iter().find(|holder| holder.id != *id) {
                return Some(ProvisionError::held_by_user(holder, attribute, &self.directory));
            }
        }
        None
    }

    async fn replace(
        &self,
        id: &UserId,
        before: &DirectoryUser,
        after: DirectoryUser,
    ) -> Result<DirectoryView, ProvisionError> {
        let (before, user) = (before.clone().into(), after.into());
        self.commit_for(id, Provision::EditUser { id: id.clone(), before, user }).await
    }

    /// Commits a change of a user, and raises the alarm if they are the last owner.
    async fn commit_for(
        &self,
        user: &UserId,
        change: Provision,
    ) -> Result<DirectoryView, ProvisionError> {
        let result = self.commit(change).await;
        if matches!(result, Err(ProvisionError::LastOwner(_))) {
            self.cx.service.provisioning.record_last_owner(&self.org, &self.directory, user);
        }
        result
    }
}

/// Leaves a user without an address that another user of the directory keeps, such as a store's
/// shared mailbox. Returns the report of that.
fn skip_shared_address(
    view: &DirectoryView,
    id: &UserId,
    user: &mut DirectoryUser,
) -> Option<String> {
    let wanted = Condition::Email(user.email.as_deref()?.to_owned());
    let holder = view.find_users(&[wanted], 0, 1).1.pop()?;
    (user.email, user.email_secondary) = (None, false);
    Some(format!("`user:{id}` has no email address, because `user:{}` has the same one", holder.id))
}

/// An ID is never erased, so it must not be derived from personal data.
fn random_id() -> Result<UserId, BadId> {
    format!("u-{:014x}", rand::random::<u64>() >> 8).parse()
}
