//! Who created a credential or a review. The authors in `Meta` are display text, so they are used
//! only for objects from before cluster version 3, which have no other record.

use super::{OrgState, State};
use crate::ids::ObjectId;
use crate::object::{Credential, CredentialKind, Meta};

impl State {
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
        match &self.credentials.get(author)?.kind {
            CredentialKind::User { user, .. } | CredentialKind::Invitation { user, .. } => {
                Some(user.as_str())
            }
            CredentialKind::Operator
            | CredentialKind::EnforcementPoint { .. }
            | CredentialKind::Application { .. } => None,
        }
    }
}
