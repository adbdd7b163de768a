//! The messages of single sign-on.

use std::fmt;

use bailiwick_model::ids::{CredentialId, OrgCode, Tick, UserId};
use serde::{Deserialize, Serialize};

use crate::token::Token;

/// An issuer through which an organisation's users can sign in.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SignInIssuer {
    /// The issuer's ID in the organisation.
    pub id: String,
    /// The `iss` value of its tokens, which is also the base URL for discovery.
    pub issuer: String,
    /// The public client that is registered at the provider.
    pub client_id: String,
    /// The scopes to request.
    pub scopes: Vec<String>,
}

/// An OpenID Connect ID token. `Debug` does not print it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct IdToken(pub String);

impl fmt::Debug for IdToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("IdToken(hidden)")
    }
}

/// A request to start or refresh a sign-in. Repeating it is safe.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SignInRequest {
    pub org: OrgCode,
    pub id_token: IdToken,
    /// The secret of the sign-in's credential, which the client generates.
    pub token: Token,
}

/// A sign-in that was started or refreshed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SignInReply {
    pub credential: CredentialId,
    pub user: UserId,
    /// When the credential expires.
    pub until: Tick,
    /// The cluster's time, so that the client can compute the lifetime whatever its own clock says.
    pub now: Tick,
}

/// The result of ending a sign-in.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SignOutReply {
    pub warnings: Vec<String>,
}
