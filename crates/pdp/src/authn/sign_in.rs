//! Verifies the ID tokens with which users sign in through their identity provider.

use std::time::{Duration, Instant};

use bailiwick_policy::ids::{IssuerId, OrgCode, Tick, UserId};
use bailiwick_policy::issuer::{Issuer, TokenSubject};
use bailiwick_policy::provider_session::{ProviderSession, SessionId};
use bailiwick_policy::state::OrgState;
use serde_json::Value;

use super::claims::{self, Claims};
use super::jwt::{Purpose, Verification};
use crate::gateway::Refusal;
use crate::{Error, Pdp};

/// What a valid ID token proves.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IdToken {
    pub issuer: IssuerId,
    /// A user who exists, but may be suspended.
    pub user: UserId,
    /// The token's `exp`, without the issuer's leeway.
    pub expires_at: Tick,
    /// The token's `iat`.
    pub issued_at: Option<Tick>,
    pub nonce: Option<String>,
    pub session: ProviderSession,
}

impl Pdp {
    /// Verifies an ID token that an issuer made for its sign-in client. Waits until `deadline` at
    /// most for an unknown key. The caller is anonymous, so this applies no quota.
    ///
    /// An invalid token is [`Error::Unauthenticated`]. It is [`Error::Unavailable`] if the
    /// issuer's keys are missing or the node's state is stale.
    pub async fn verify_id_token(
        &self,
        org: &OrgCode,
        token: &str,
        deadline: Instant,
    ) -> Result<IdToken, Error> {
        let verify = || self.verify(org, token, Purpose::SignIn, read_id_token);
        match verify().map_err(Refusal::into_error)? {
            Verification::Valid(token) => Ok(token),
            Verification::UnknownKey { url, .. } => {
                self.verify_after_fetch(&url, deadline, verify).await.map_err(Refusal::into_error)
            }
        }
    }
}

fn read_id_token(org: &OrgState, issuer: &Issuer, claims: &Claims) -> Result<IdToken, String> {
    let TokenSubject::User(claim) = &issuer.subject else {
        return Err(format!("issuer `{}` does not identify users", issuer.id));
    };
    let user = claims::user(org, issuer, claim, claims)?;
    let user = org.users.get(user.as_str()).ok_or_else(|| {
        format!(
            "no user has the ID or external ID in the token's `{claim}` claim: ask an \
             administrator to add you"
        )
    })?;
    let time = |claim: &str| {
        let since_epoch = Duration::try_from_secs_f64(claims.get(claim)?.as_f64()?).ok()?;
        u64::try_from(since_epoch.as_millis()).ok().map(Tick)
    };
    Ok(IdToken {
        issuer: issuer.id.clone(),
        user: user.id.clone(),
        expires_at: time("exp").ok_or("the token's `exp` claim is not a timestamp")?,
        issued_at: time("iat"),
        nonce: claims.get("nonce").and_then(Value::as_str).map(str::to_owned),
        session: ProviderSession {
            id: claims.get("sid").and_then(Value::as_str).map(SessionId::new),
            authenticated_at: time("auth_time"),
        },
    })
}
