//! The calls of single sign-on. They need no credential, and are safe to repeat on another node.

use std::time::Duration;

use bailiwick_model::ids::OrgCode;
use bailiwick_rpc::api::{SignInIssuer, SignInReply, SignInRequest, SignOutReply};
use bailiwick_rpc::token::Token;

use crate::calls::call;
use crate::client::{Client, TimeLimits};
use crate::error::ClientError;
use crate::pool::SigningIn;

/// How long one node has to verify an ID token and replicate the credential.
const NODE_WAIT: Duration = Duration::from_secs(6);

impl Client {
    /// Returns the issuers through which the users of an organisation can sign in.
    pub async fn sign_in_issuers(&self, org: OrgCode) -> Result<Vec<SignInIssuer>, ClientError> {
        self.read::<SigningIn, _, _, _>(self.limits(), call!(issuers, org)).await
    }

    /// Exchanges an ID token for a short-lived credential, whose secret is the request's token.
    pub async fn sign_in(&self, request: SignInRequest) -> Result<SignInReply, ClientError> {
        self.read::<SigningIn, _, _, _>(self.sign_in_limits(), call!(sign_in, request)).await
    }

    /// Extends a sign-in with a newer ID token, also after it has expired.
    pub async fn refresh_sign_in(
        &self,
        request: SignInRequest,
    ) -> Result<SignInReply, ClientError> {
        self.read::<SigningIn, _, _, _>(self.sign_in_limits(), call!(refresh, request)).await
    }

    /// Revokes the sign-in that has this token.
    pub async fn sign_out(&self, token: Token) -> Result<SignOutReply, ClientError> {
        self.read::<SigningIn, _, _, _>(self.sign_in_limits(), call!(sign_out, token)).await
    }

    fn sign_in_limits(&self) -> TimeLimits {
        let whole = self.config().write_timeout;
        TimeLimits { whole, attempt: NODE_WAIT.min(whole / 2), measures: false }
    }
}
