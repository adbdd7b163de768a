//! A change that waits for a second person's approval. The rules about proposals are in `plan`.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::Command;
use crate::credential::Principal;
use crate::ids::{CredentialId, OrgCode, RequestId, Revision, Tick, UserId};
use crate::object::{CredentialKind, Meta, Secret};

/// A proposed command. A proposal never changes. It is removed when it is approved, declined or
/// withdrawn, or when its time ends. `Meta` says when it was made, and by whom.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Proposal {
    pub org: OrgCode,
    /// The id of the request that proposed it. It is never used again, so an approval by id can't
    /// hit a different proposal.
    pub id: RequestId,
    /// The credential that proposed it.
    pub maker: CredentialId,
    /// The user who holds that credential; `None` for a platform operator.
    pub user: Option<UserId>,
    /// When it ends by itself.
    pub until: Tick,
    /// The revision at which the command was planned to check it.
    pub planned_at: Revision,
    /// Why, in its maker's words.
    pub reason: Option<Arc<str>>,
    /// The proposed command. In the state and the audit log it may be wrapped in a patch, so
    /// servers read it with [`Self::requested`]. Clients receive it unwrapped.
    pub command: Arc<Command>,
    pub meta: Meta,
}

impl Proposal {
    /// Returns whether the holder of a credential made the proposal. All credentials of a user
    /// count as one person. So do all operators, since an operator can create another one.
    pub fn is_by(&self, kind: &CredentialKind) -> bool {
        self.is_made_by(&kind.into())
    }

    pub fn is_made_by(&self, principal: &Principal) -> bool {
        principal.org().is_none_or(|org| *org == self.org)
            && principal.is_person(self.user.as_ref())
    }
}

impl Secret {
    /// Returns the secret's kind with a blank hash, for display.
    pub fn blanked(&self) -> Self {
        match self {
            Self::TokenHash(_) => Self::TokenHash([0; 32]),
            Self::CertificateFingerprint(_) => Self::CertificateFingerprint([0; 32]),
        }
    }
}
