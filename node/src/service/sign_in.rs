//! Single sign-on: the only operations for callers without a credential. An ID token or the secret
//! of a sign-in authenticates each change.

mod limits;

use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::admission::Tenant;
use bailiwick_policy::command::{Actor, Envelope};
use bailiwick_policy::ids::{CredentialId, OrgCode, RequestId, Tick};
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::object::Secret;
use bailiwick_policy::plan::plan;
use bailiwick_policy::provider_session::ProviderSession;
use bailiwick_policy::sign_in::{NODE_ACTOR_PREFIX, SignInCommand, VerifiedToken};
use bailiwick_policy::version::ClusterVersion;
use bailiwick_rpc::api::*;
use bailiwick_rpc::auth_log::Reason;
use bailiwick_rpc::identity::Source;
use bailiwick_rpc::token::Token;

use limits::AnonymousSession;
pub(super) use limits::Limits;

use super::peer_requests::ask_members;
use super::write::receive;
use super::{Inner, Service};

/// The topic by which a node asks the others to apply a revision.
pub(super) const TOPIC: &str = "catch up";

/// How long the other nodes have to apply a new credential, which the client may use on any of
/// them.
const PEER_WAIT: Duration = Duration::from_millis(500);
/// How long a request waits for an issuer's keys to be fetched.
const KEY_WAIT: Duration = Duration::from_secs(3);

impl Service {
    /// Admits a connection without a credential.
    pub fn open_anonymous_session(&self) -> AnonymousSession {
        self.0.sign_in_limits.admit_connection(self.0.pdp.admission().pool())
    }

    /// The issuers through which the users of an organisation can sign in. `from` is the caller's
    /// address.
    pub async fn sign_in_issuers(
        &self,
        from: &str,
        org: OrgCode,
    ) -> Result<Vec<SignInIssuer>, Error> {
        self.admit_anonymous(from).await?;
        let view = self.0.views.policy();
        let offered = view.state.orgs.get(&org).into_iter().flat_map(|org| org.sign_in_issuers());
        let issuers: Vec<SignInIssuer> = offered
            .map(|(issuer, client)| SignInIssuer {
                id: issuer.id.to_string(),
                issuer: issuer.issuer.to_string(),
                client_id: client.client_id.to_string(),
                scopes: client.scopes.iter().map(ToString::to_string).collect(),
            })
            .collect();
        if issuers.is_empty() { Err(not_offered(&org)) } else { Ok(issuers) }
    }

    /// Exchanges an ID token for a short-lived credential with the request's secret.
    pub async fn sign_in(&self, from: &str, request: SignInRequest) -> Result<SignInReply, Error> {
        let id = new_id("sso-", rand::random::<u64>() >> 16)?;
        let start = |secret, token| SignInCommand::Start { id, secret, token };
        self.exchange(from, request, start).await
    }

    /// Extends a sign-in with a newer ID token.
    pub async fn refresh_sign_in(
        &self,
        from: &str,
        request: SignInRequest,
    ) -> Result<SignInReply, Error> {
        self.exchange(from, request, |secret, token| SignInCommand::Refresh { secret, token }).await
    }

    /// Revokes the sign-in with this secret, even if it has expired or its user is suspended. Any
    /// other secret has no effect.
    pub async fn sign_out(&self, from: &str, token: Token) -> Result<SignOutReply, Error> {
        self.admit_anonymous(from).await?;
        let secret = Secret::TokenHash(token.hash());
        let view = self.0.pdp.reader().read(&At::Linearizable).await?.view;
        let Some(org) = view.state.credential_with(&secret).and_then(|own| own.kind.org()) else {
            return Ok(SignOutReply::default());
        };
        let warnings = commit(
            &self.0,
            &Source::at(from),
            org,
            SignInCommand::End { secret },
            ProviderSession::default(),
        )
        .await?;
        Ok(SignOutReply { warnings })
    }

    async fn admit_anonymous(&self, from: &str) -> Result<(), Error> {
        self.0.sign_in_limits.admit_request(from, Instant::now())?;
        self.0.pdp.reader().read(&At::Local).await?;
        Ok(())
    }

    async fn exchange(
        &self,
        from: &str,
        request: SignInRequest,
        command: impl FnOnce(Secret, VerifiedToken) -> SignInCommand,
    ) -> Result<SignInReply, Error> {
        self.admit_anonymous(from).await?;
        let source = Source::at(from);
        let result = exchange(&self.0, &source, request, command).await;
        if let Err(error) = &result
            && !matches!(error.code(), ApiError::UNAVAILABLE | ApiError::OVERLOADED)
            && let Some((_, stats)) = self.0.listeners.iter().find(|(name, _)| *name == "client")
        {
            stats.auth_log.record(
                Reason::InvalidToken,
                &source,
                None,
                &format!("sign-in: {error}"),
            );
        }
        result
    }
}

async fn exchange(
    service: &Inner,
    source: &Source,
    SignInRequest { org, id_token, token }: SignInRequest,
    command: impl FnOnce(Secret, VerifiedToken) -> SignInCommand,
) -> Result<SignInReply, Error> {
    // The user may have been added a moment ago, through another node.
    let view = service.pdp.reader().read(&At::Linearizable).await?.view;
    if view.state.orgs.get(&org).is_none_or(|org| org.sign_in_issuers().next().is_none()) {
        return Err(not_offered(&org));
    }
    let claims = service.pdp.verify_id_token(&org, &id_token.0, Instant::now() + KEY_WAIT).await?;
    let issued_at = claims.issued_at.ok_or_else(|| {
        Error::Unauthenticated("the ID token has no valid `iat` claim".to_owned())
    })?;
    let (user, secret) = (claims.user, Secret::TokenHash(token.hash()));
    let verified = VerifiedToken {
        issuer: claims.issuer,
        user: user.clone(),
        issued_at,
        expires_at: claims.expires_at,
    };

    // A leader of release 9dcfe096 may still run version 2, which cannot store the session.
    let can_record = view.state.cluster_version >= ClusterVersion::V3;
    let session = if can_record { claims.session } else { ProviderSession::default() };
    commit(service, source, &org, command(secret.clone(), verified), session).await?;

    let view = service.views.policy();
    let credential = view.state.credential_with(&secret).ok_or_else(unconfirmed)?;
    let until = credential.bounds.not_after.ok_or_else(unconfirmed)?;
    Ok(SignInReply { credential: credential.id.clone(), user, until, now: now(service).await? })
}

/// Replicates a command unless it would have no effect, and waits until the nodes have applied it.
/// Returns its warnings.
async fn commit(
    service: &Inner,
    source: &Source,
    org: &OrgCode,
    command: SignInCommand,
    session: ProviderSession,
) -> Result<Vec<String>, Error> {
    let user = match &command {
        SignInCommand::Start { token, .. } | SignInCommand::Refresh { token, .. } => {
            Some(token.user.clone())
        }
        SignInCommand::End { .. } => None,
    };
    let now = now(service).await?;
    let request_id = RequestId(rand::random()).remade_at(now);
    // No credential has this ID, which is how the leader knows that the command is a node's.
    let actor = new_id(NODE_ACTOR_PREFIX, rand::random())?;
    let envelope = Envelope {
        request_id,
        actor: Actor::Credential(actor.clone()),
        proposed_at: now,
        reads: Vec::new(),
        reason: None,
        job: None,
        command: Mutation::SignIn { org: org.clone(), request: command, session }.into_command(),
    };
    // Planning here first keeps replayed tokens and other rejected requests out of the log.
    let planned = plan(&service.views.policy().state, &envelope, now)
        .map_err(|rejection| ApiError::new(rejection.code_name(), rejection.message.to_string()))?;
    if planned.changes.is_empty() {
        return Ok(Vec::new());
    }
    let command = encode_command(&envelope.command)?;
    // The logouts of an organisation share the write rate of one credential.
    let account = new_id(NODE_ACTOR_PREFIX, 0)?;
    let tenant = Tenant { org: Some(org), credential: &account, user: user.as_ref() };
    service.pdp.admission().pace_write(tenant, command.len()).await?;
    let (reads, expect, reason, job) = (Vec::new(), None, None, None);
    let request = SubmitRequest { request_id, command, reads, expect, reason, job };
    match receive(service, &actor, source, request).await? {
        SubmitReply::Committed { receipt, warnings, .. } => {
            ask_members::<bool>(service, TOPIC, &receipt, PEER_WAIT).await?;
            if catch_up(service, receipt).await { Ok(warnings) } else { Err(unconfirmed()) }
        }
        SubmitReply::Rejected(body) => Err(ApiError::new(&body.code, body.message).into()),
        SubmitReply::Unknown { .. } => Err(unconfirmed()),
    }
}

/// Waits until this node has applied a revision, and returns whether it has.
pub(super) async fn catch_up(service: &Inner, receipt: Receipt) -> bool {
    service.pdp.reader().read(&At::AtLeast(receipt)).await.is_ok()
}

async fn now(service: &Inner) -> Result<Tick, Error> {
    let now = service.cluster.timestamp().await;
    now.ok_or_else(|| Error::Unavailable("cannot read the clocks of a quorum: retry".to_owned()))
}

fn new_id(prefix: &str, number: u64) -> Result<CredentialId, Error> {
    let id = format!("{prefix}{number:012x}").parse::<CredentialId>();
    id.map_err(|error| Error::BadRequest(error.to_string()))
}

/// The same error for an unknown organisation, so that it reveals nothing about others.
fn not_offered(org: &OrgCode) -> Error {
    Error::NotFound(format!(
        "organisation `{org}` does not exist or does not offer single sign-on: check its code, or \
         ask an owner to set a sign-in client for an issuer"
    ))
}

/// Every sign-in request is idempotent, so an unknown outcome calls for a retry.
fn unconfirmed() -> Error {
    Error::Unavailable("the cluster did not confirm the request in time: retry".to_owned())
}
