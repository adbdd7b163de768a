//! Who created a credential or a review. The authors in `Meta` are display text, so they are used
//! only for objects from before cluster version 3, which have no other record.

use std::collections::BTreeSet;

use super::{OrgState, State};
use crate::ids::ObjectId;
use crate::object::{Credential, CredentialKind, Meta};

/// Someone who administers an organisation. All platform operators count as one person.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Person<'a> {
    User(&'a str),
    Operator,
}

impl Credential {
    /// The person for whom the credential acts. `None` for that of a gateway or an application.
    pub fn person(&self) -> Option<Person<'_>> {
        match &self.kind {
            CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } => {
                Some(Person::User(user.as_str()))
            }
            CredentialKind::Operator => Some(Person::Operator),
            CredentialKind::EnforcementPoint { .. } | CredentialKind::Application { .. } => None,
        }
    }
}

impl State {
    /// Everyone who may be using a credential: the person for whom it acts, its creator, who has
    /// seen its secret, and whoever may have been using the credential that created it.
    pub fn possible_holders<'a>(&'a self, credential: &'a Credential) -> BTreeSet<Person<'a>> {
        let mut people = BTreeSet::from_iter(credential.person());
        if self.replays_version_1() {
            return people;
        }

        // An issuer is older than what it issues, so the bound matters only for damaged data.
        let chain = std::iter::successors(Some(credential), |it| self.issuer_of(it));
        for link in chain.take(self.credentials.len()) {
            if self.reaches_only_invitee(link) {
                break;
            }
            people.extend(match self.issuer_of(link) {
                Some(issuer) => issuer.person(),
                None => self.issuing_user(link).map(Person::User),
            });
        }
        people
    }

    /// Whether a credential is one person's invitation of another. Its code works once, so the
    /// invitee would notice if the inviter had used it. A service account notices nothing.
    fn reaches_only_invitee(&self, credential: &Credential) -> bool {
        let CredentialKind::Invitation { org, user } = &credential.kind else { return false };
        let is_service_account =
            self.orgs.get(org).is_some_and(|it| it.attachments.is_service_account(org, user));

        !is_service_account && self.issuing_user(credential) != Some(user.as_str())
    }

    /// The credential that issued another one, if that is recorded.
    pub fn issuer_of(&self, credential: &Credential) -> Option<&Credential> {
        let attachments = &self.orgs.get(credential.kind.org()?)?.attachments;
        let issuer = attachments.author(&ObjectId::Credential(credential.id.clone()))?;
        self.credentials.get(issuer).map(|issuer| &**issuer)
    }

    /// The ID of the user who issued a credential. `None` if a platform operator did.
    pub fn issuing_user<'a>(&'a self, credential: &'a Credential) -> Option<&'a str> {
        let org = self.orgs.get(credential.kind.org()?)?;
        self.creating_user(org, &ObjectId::Credential(credential.id.clone()), &credential.meta)
    }

    /// The ID of the user who created an object. `None` if a platform operator did.
    pub fn creating_user<'a>(
        &'a self,
        org: &OrgState,
        object: &ObjectId,
        meta: &'a Meta,
    ) -> Option<&'a str> {
        let Some(author) = org.attachments.author(object) else {
            return meta.created_by.strip_prefix("user:");
        };
        match self.credentials.get(author)?.person()? {
            Person::User(user) => Some(user),
            Person::Operator => None,
        }
    }
}
