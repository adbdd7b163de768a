//! A user's sessions at an identity provider. Whoever stole a sign-in may hold its refresh token
//! too, so revoking the sign-in must also lock out its session. The JSON forms are stored, so they
//! must never change.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::ids::{CredentialId, Tick};
use crate::limits::REVOKED_SESSIONS_MAX;

/// The times in a token are whole seconds.
const RESOLUTION_MS: u64 = 1_000;

/// What an ID token says about its session. Providers may omit either claim.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProviderSession {
    /// The `sid` claim.
    pub id: Option<SessionId>,
    /// The `auth_time` claim, which a refresh grant does not change.
    pub authenticated_at: Option<Tick>,
}

/// The hash of a `sid` claim.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SessionId(u64);

/// The sessions of one user's sign-ins.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProviderSessions {
    /// The session that started each sign-in.
    pub by_credential: BTreeMap<CredentialId, SessionId>,
    /// The sessions of revoked sign-ins, oldest first.
    pub revoked: Vec<SessionId>,
    /// When a sign-in was last revoked.
    pub revoked_at: Option<Tick>,
}

impl SessionId {
    pub fn new(claim: &str) -> Self {
        let hash = Sha256::digest(claim);
        Self(hash.iter().take(8).fold(0, |id, byte| id << 8 | u64::from(*byte)))
    }
}

impl ProviderSessions {
    /// Records the revocation of a sign-in.
    pub fn revoke(&mut self, credential: &CredentialId, now: Tick) {
        self.revoked.extend(self.by_credential.remove(credential));
        self.revoked.drain(..self.revoked.len().saturating_sub(REVOKED_SESSIONS_MAX));
        self.revoked_at = Some(now);
    }

    /// Whether this is the session of a revoked sign-in, and its user has not authenticated since.
    pub fn is_revoked(&self, session: ProviderSession) -> bool {
        session.id.is_some_and(|id| self.revoked.contains(&id))
            && session.authenticated_at <= self.revoked_at
    }

    /// Whether a session began before the last revocation, as far as its token tells.
    pub fn predates_revocation(&self, session: ProviderSession, issued_at: Tick) -> bool {
        let began = session.authenticated_at.unwrap_or(issued_at);
        self.revoked_at.is_some_and(|revoked| began.0.saturating_add(RESOLUTION_MS) <= revoked.0)
    }
}
