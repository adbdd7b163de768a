//! Finds credentials by their secret and by their holder.

use std::sync::Arc;

use super::{OrgState, State};
use crate::credential::CertificateName;
use crate::ids::ObjectId;
use crate::object::{Application, Credential, CredentialKind, Secret, User};

impl State {
    /// Adds a credential to the indexes, or removes it.
    pub(super) fn note_credential(&mut self, credential: &Credential, there: bool) {
        let id: Arc<str> = credential.id.clone().into();
        let by_secret = (credential.secret.clone(), credential.revoked, id.clone());
        let by_holder = (credential.kind.holder(), id);
        if there {
            self.by_secret.insert(by_secret);
            self.by_holder.insert(by_holder);
        } else {
            self.by_secret.remove(&by_secret);
            self.by_holder.remove(&by_holder);
        }
    }

    /// Returns the credential with a secret. It can be revoked. If several have the secret, one
    /// that isn't revoked wins.
    pub fn credential_with(&self, secret: &Secret) -> Option<&Arc<Credential>> {
        let (of, _, id) = self.by_secret.range((secret.clone(), false, Arc::default())..).next()?;
        self.credentials.get(&**id).filter(|_| of == secret)
    }

    /// Returns the credential that is bound to a certificate name. It can be revoked.
    pub fn credential_named(&self, name: &CertificateName) -> Option<&Arc<Credential>> {
        // Only operators can bind names, but version 1 lets a user store the same values.
        self.credential_with(&name.secret()).filter(|credential| {
            !self.replays_version_1()
                && credential.label == *name.label()
                && self.issuing_user(credential).is_none()
        })
    }

    /// Returns the credentials of a holder (see `CredentialKind::holder`), revoked ones too, in
    /// order of their ids.
    pub fn credentials_of(
        &self,
        holder: ObjectId,
    ) -> impl Iterator<Item = &Arc<Credential>> + use<'_> {
        let from = (holder.clone(), Arc::default());
        let theirs = self.by_holder.range(from..).take_while(move |(of, _)| *of == holder);
        theirs.filter_map(|(_, id)| self.credentials.get(&**id))
    }

    /// Returns the keys of an application, revoked ones too.
    pub fn keys_of(
        &self,
        application: &Application,
    ) -> impl Iterator<Item = &Arc<Credential>> + use<'_> {
        self.credentials_of(ObjectId::Application(application.org.clone(), application.id.clone()))
    }

    /// Returns the keys of an application that are in force now.
    pub fn valid_keys_of(
        &self,
        application: &Application,
    ) -> impl Iterator<Item = &Arc<Credential>> + use<'_> {
        self.valid_credentials_of(ObjectId::Application(
            application.org.clone(),
            application.id.clone(),
        ))
    }

    /// Returns the credentials that let a holder in now, if the holder is active. An invitation has
    /// to be redeemed first.
    pub fn valid_credentials_of(
        &self,
        holder: ObjectId,
    ) -> impl Iterator<Item = &Arc<Credential>> + use<'_> {
        let in_force = |one: &&Arc<Credential>| {
            !one.revoked && one.bounds.hold(self.clock) && !self.has_lost_issuer(one)
        };
        self.credentials_of(holder)
            .filter(in_force)
            .filter(|one| !matches!(one.kind, CredentialKind::Invitation { .. }))
    }

    /// Returns the owners of an organisation who can sign in now, if only by refreshing a sign-in.
    /// Service accounts are not counted, because they cannot approve.
    pub fn owners_who_sign_in<'a>(
        &'a self,
        org: &'a OrgState,
    ) -> impl Iterator<Item = &'a Arc<User>> {
        let signs_in = move |user: &&Arc<User>| {
            let holder = ObjectId::User(user.org.clone(), user.id.clone());
            self.valid_credentials_of(holder.clone()).next().is_some()
                || self.credentials_of(holder).any(|own| self.is_refreshable(own))
        };
        org.owners()
            .filter(|user| user.active)
            .filter(|user| !org.attachments.is_service_account(&user.org, &user.id))
            .filter(signs_in)
    }

    /// Returns whether an application has keys, and none of them is in force.
    pub fn is_locked_out(&self, application: &Application) -> bool {
        self.valid_keys_of(application).next().is_none()
            && self.keys_of(application).next().is_some()
    }
}
