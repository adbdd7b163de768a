//! Single sign-on. A sign-in is a short-lived user credential with a [`SignInRecord`] attachment.
//! A node that has verified an ID token creates or extends it with a [`SignInCommand`].

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::{CredentialId, IssuerId, ObjectId, Revision, Tick, UserId};
use crate::object::{AttachmentKind, AttachmentValue, Credential, Delta, Secret};
use crate::outcome::AuditRow;
use crate::state::State;

/// Starts the credential ID under which a node submits a [`SignInCommand`].
pub const NODE_ACTOR_PREFIX: &str = "sso-node-";
/// Precedes a node's ID in the actor under which it creates an operator credential. As for a
/// [`SignInCommand`], no credential may have that ID.
pub const RESCUE_ACTOR_PREFIX: &str = "rescue-node-";

const START: &str = "sso login";
const REFRESH: &str = "sso refresh";
const END: &str = "sso logout";

/// Marks a user's credential as a sign-in. The JSON form is stored, so it must never change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignInRecord {
    pub issuer: IssuerId,
    /// The issuer's `iss` value and client at the time. The sign-in ends if either changes.
    pub iss: Arc<str>,
    pub client_id: Arc<str>,
    /// The `iat` of the newest ID token that was presented for this credential.
    pub issued_at: Tick,
    /// The revision since which the credential has not been revoked. A later sign-in of the same
    /// user can reuse a revoked credential's ID.
    pub since: Revision,
}

/// What a node has read from an ID token that it verified.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VerifiedToken {
    pub issuer: IssuerId,
    pub user: UserId,
    pub issued_at: Tick,
    pub expires_at: Tick,
}

/// A change of the sign-in whose credential has `secret`.
///
/// Its actor must be a credential that does not exist, with an ID that starts with
/// [`NODE_ACTOR_PREFIX`]. Clients act as a credential that existed when their request was admitted,
/// and not even an erasure removes such an ID, so only a node can submit it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum SignInCommand {
    /// `id` is used unless the user already has the maximum number of sign-ins.
    Start {
        id: CredentialId,
        secret: Secret,
        token: VerifiedToken,
    },
    Refresh {
        secret: Secret,
        token: VerifiedToken,
    },
    End {
        secret: Secret,
    },
}

impl SignInCommand {
    /// The name in the audit log.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Start { .. } => START,
            Self::Refresh { .. } => REFRESH,
            Self::End { .. } => END,
        }
    }
}

/// Whether a node could submit a change under this ID.
pub fn has_node_prefix(id: &CredentialId) -> bool {
    id.as_str().starts_with(NODE_ACTOR_PREFIX) || rescuing_node(id).is_some()
}

/// The ID of the node that acts under this ID when it restores an operator's access.
pub fn rescuing_node(id: &CredentialId) -> Option<u64> {
    id.as_str().strip_prefix(RESCUE_ACTOR_PREFIX)?.parse().ok()
}

/// Whether an audit log entry starts, refreshes or ends a sign-in.
pub fn is_sign_in_entry(row: &AuditRow) -> bool {
    [START, REFRESH, END].contains(&&*row.command)
}

/// The credential that a sign-in command changed. The audit log attributes the entry to it.
pub fn changed_credential(changes: &[Delta]) -> Option<CredentialId> {
    match changes.first()?.id()?.subject() {
        ObjectId::Credential(id) => Some(id),
        _other => None,
    }
}

impl State {
    /// The record of a credential, if it is a sign-in.
    pub fn sign_in_of(&self, credential: &Credential) -> Option<&SignInRecord> {
        credential.bounds.not_after?;
        let attachments = &self.orgs.get(credential.kind.org()?)?.attachments;
        let target = ObjectId::Credential(credential.id.clone());
        match &attachments.get(&target, AttachmentKind::SignIn)?.value {
            AttachmentValue::SignIn(record) => Some(record),
            _other => None,
        }
    }

    /// Whether a credential is a sign-in through an issuer that no longer offers it.
    pub fn has_lost_issuer(&self, credential: &Credential) -> bool {
        let Some(record) = self.sign_in_of(credential) else { return false };
        let org = credential.kind.org().and_then(|org| self.orgs.get(org));
        !org.is_some_and(|org| {
            org.sign_in_issuers().any(|(issuer, client)| {
                issuer.id == record.issuer
                    && issuer.issuer == record.iss
                    && client.client_id == record.client_id
            })
        })
    }

    /// Whether a credential is a sign-in that an ID token can extend. It may have expired.
    pub fn is_refreshable(&self, credential: &Credential) -> bool {
        !credential.revoked
            && self.sign_in_of(credential).is_some()
            && !self.has_lost_issuer(credential)
    }
}
