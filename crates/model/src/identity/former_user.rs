//! What is kept of a removed user, so that no file or directory creates them again (UM-28): hashes
//! of their identifiers, which survive an erasure.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use caseless::default_case_fold_str;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::ids::{ApplicationId, ObjectId, UserId};
use crate::object::{Attachment, AttachmentValue, Object, Org, Tombstone, User};
use crate::state::OrgState;

/// The part of a user's tombstone that keeps them out. The default keeps nobody out.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FormerUser {
    /// The identifiers that no user may get. Empty once the user is readmitted.
    pub identifiers: BTreeSet<IdentifierHash>,
    /// The directory that deleted the user, which may create them again.
    pub deleted_by: Option<ApplicationId>,
}

/// The salted hash of an identifier.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct IdentifierHash(Arc<str>);

/// The kinds of text that identify a user.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IdentifierKind {
    Id,
    Email,
    ExternalId,
    /// The user's name in a directory.
    UserName,
}

pub type Identifier<'a> = (IdentifierKind, &'a str);

impl fmt::Display for IdentifierKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Id => "ID",
            Self::Email => "email address",
            Self::ExternalId => "external ID",
            Self::UserName => "user name",
        })
    }
}

impl Org {
    /// Hashes an identifier, ignoring its case. It also ignores its kind, because what one system
    /// calls an ID is another's external ID. The result is stored, so it must never change.
    pub fn hash_identifier(&self, text: &str) -> IdentifierHash {
        IdentifierHash(self.salted_hash(&default_case_fold_str(text)).into())
    }

    pub(crate) fn salted_hash(&self, text: &str) -> String {
        let hash = Sha256::digest(format!("{} {} {text}", self.org, self.meta.created_at.0));
        let number = hash.iter().take(16).fold(0, |all, byte| all << 8 | u128::from(*byte));
        format!("{number:032x}")
    }
}

impl User {
    /// The identifiers that are not in attachments.
    pub fn identifiers(&self) -> Vec<Identifier<'_>> {
        let mut all = vec![(IdentifierKind::Id, self.id.as_str())];
        all.extend(self.more().email.as_deref().map(|email| (IdentifierKind::Email, email)));
        all
    }
}

impl Attachment {
    /// The identifiers that the attachment gives to its target.
    pub fn identifiers(&self) -> Vec<Identifier<'_>> {
        let (external_id, user_name) = match &self.value {
            AttachmentValue::ExternalId(id) => (Some(id), None),
            AttachmentValue::Link(link) => (link.external_id.as_ref(), link.user_name.as_deref()),
            _other => (None, None),
        };

        let external_id = external_id.map(|id| (IdentifierKind::ExternalId, id.as_str()));
        let user_name = user_name.map(|name| (IdentifierKind::UserName, name));
        external_id.into_iter().chain(user_name).collect()
    }
}

impl Object {
    /// The identifiers of a user, or those in an attachment.
    pub(crate) fn identifiers(&self) -> Vec<Identifier<'_>> {
        match self {
            Self::User(user) => user.identifiers(),
            Self::Attachment(attachment) => attachment.identifiers(),
            _other => Vec::new(),
        }
    }
}

impl OrgState {
    /// The hashes of all identifiers of a current user.
    pub fn identifier_hashes(&self, id: &UserId) -> BTreeSet<IdentifierHash> {
        let target = ObjectId::User(self.org.org.clone(), id.clone());
        let own = self.users.get(id).into_iter().flat_map(|user| user.identifiers());
        let attached = self.attachments.by_target(&target).flat_map(Attachment::identifiers);
        own.chain(attached).map(|(_, text)| self.org.hash_identifier(text)).collect()
    }

    /// The tombstone of the removed or erased user who had this ID.
    pub fn user_tombstone(&self, id: &str) -> Option<&Arc<Tombstone>> {
        if self.retired.is_empty() {
            return None;
        }

        let removed = self.retired.get(format!("user:{id}").as_str());
        if removed.is_some() || self.erasures.is_empty() {
            return removed;
        }
        self.retired.get(&self.org.erased_id(&id.parse().ok()?))
    }

    /// The user whom a request or a token means by an external ID. A stored one can be the ID of a
    /// removed user too, and then means nobody.
    pub fn user_by_external_id(&self, name: &str) -> Option<&UserId> {
        let user = self.attachments.user_with_external_id(name)?;
        (self.user_tombstone(name).is_none() && !self.hides_namesake(name)).then_some(user)
    }
}
