//! Authorizes a call on behalf of a gateway: authenticates the gateway, identifies its caller, and
//! runs an ordinary check.
//!
//! A gateway needs an enforcement point's credential. With a user's credential, everyone behind
//! the gateway would be taken for that user. Callers can also check themselves with their own key,
//! but only on a separate route. Otherwise a gateway that lost its key would let in callers of
//! other organisations, under those organisations' policies.

use std::time::Instant;

use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::credential::Principal;
use bailiwick_policy::decide::decide;
use bailiwick_policy::decide::request::{Obligations, Reason, Request, Subject};
use bailiwick_policy::ids::{OrgCode, lower_store_case};
use bailiwick_policy::object::Secret;
use bailiwick_rpc::api::{At, CheckContext, CheckReply, CheckRequest};
use bailiwick_rpc::auth_log;
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::token::{self, Token};

use crate::admission::{ConnectionSlot, Limit, Tenant};
use crate::authn::{Authenticated, UNKNOWN_TO_FOLLOWER, is_copy, jwt};
use crate::check::{loggable_path, normalize_action};
use crate::obligations::{self, OBLIGATIONS_UNSUPPORTED};
use crate::{Error, Pdp};

/// The subject for a call to an open endpoint whose caller is unknown or may do nothing else.
const ANONYMOUS: Subject<'static> = Subject::Store("");
/// Methods whose calls have no body.
pub(crate) const BODILESS_METHODS: [&str; 2] = ["GET", "HEAD"];
/// Maximum size of the list of places in a response header. A permit with a longer list is denied
/// with `places_too_many`.
///
/// Many servers reject more than 8 KiB of headers.
// limits.md: gateways
const PLACES_BYTES_MAX: usize = 6 * 1_024;
pub(crate) const PLACES_TOO_MANY: &str = "places_too_many";

/// A call that a gateway wants to forward.
#[derive(Clone, Debug, Default)]
pub struct Call<'a> {
    /// The gateway's own certificate or key, if it presented one.
    pub gateway: CallerIdentity,
    /// Whether the request came by the route on which callers check themselves.
    pub is_self_check: bool,
    /// The SHA-256 of the certificate that the caller presented to the gateway.
    pub certificate: Option<[u8; 32]>,
    /// The call's `Authorization` header.
    pub authorization: Option<&'a str>,
    /// The caller as the gateway itself identified it, such as `till:north-7/t1`.
    pub subject: Option<&'a str>,
    /// The obligations that the API enforces, according to the gateway's own configuration.
    pub enforced: Obligations,
    pub method: &'a str,
    /// The path and query, exactly as the caller sent them.
    pub path: &'a str,
}

/// The response to a gateway.
#[derive(Clone, Debug)]
pub struct Answer {
    pub outcome: Outcome,
    /// The reason code of the check, or of a [`Refusal`].
    pub reason: String,
    /// An explanation for whoever configures the gateway. Empty if the reason is enough.
    pub message: String,
    /// The caller, if identified.
    pub subject: Option<String>,
    /// Seconds after which a request that exceeded a quota can be retried.
    pub retry_after_s: Option<u64>,
    /// The age of the policy in milliseconds, if this is a stale answer.
    pub stale_ms: Option<u64>,
    /// The age of the policy in milliseconds, if this server ever gives stale answers.
    pub age_ms: Option<u64>,
    /// The result of the check, if one was made.
    pub reply: CheckReply,
}

/// What the gateway must do with the call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    Permit,
    Deny,
    /// This node cannot decide now. Another node may.
    Indeterminate,
    /// The caller must present a valid credential.
    Unauthenticated,
    /// The gateway exceeded the configured check rate.
    RateLimited,
}

impl Outcome {
    /// The HTTP status.
    pub fn status(self) -> u16 {
        match self {
            Self::Permit => 200,
            Self::Unauthenticated => 401,
            Self::Deny => 403,
            Self::RateLimited => 429,
            Self::Indeterminate => 503,
        }
    }

    /// The `code` in the response body.
    pub fn code(self) -> u16 {
        match self {
            Self::Permit => 0,
            Self::Deny | Self::Unauthenticated => 4000,
            Self::Indeterminate | Self::RateLimited => 4001,
        }
    }
}

/// A response that is not the decision of a check.
#[derive(Debug)]
pub struct Refusal {
    outcome: Outcome,
    reason: &'static str,
    message: String,
    retry_after_s: Option<u64>,
    /// Set if the connection's own client failed to authenticate, rather than a gateway's caller.
    auth_failure: Option<auth_log::Reason>,
}

impl Refusal {
    /// The gateway's description of the call cannot be understood.
    pub fn malformed(message: impl Into<String>) -> Self {
        Self::new(Outcome::Deny, "request_malformed", message)
    }

    /// The gateway's own credential is missing, invalid, or not an enforcement point's.
    pub fn gateway(message: impl Into<String>) -> Self {
        Self::new(Outcome::Deny, "gateway_refused", message)
            .of_client(auth_log::Reason::GatewayRefused)
    }

    /// The caller's key or token is invalid.
    pub fn credential(message: impl Into<String>) -> Self {
        Self::new(Outcome::Unauthenticated, "credential_refused", message)
    }

    /// The node's state is too stale to tell.
    pub fn state_unavailable(message: impl Into<String>) -> Self {
        Self::new(Outcome::Indeterminate, "state_unavailable", message)
    }

    /// The keys of the token's issuer have not been fetched.
    pub fn issuer_unavailable(message: impl Into<String>) -> Self {
        Self::new(Outcome::Indeterminate, "issuer_unavailable", message)
    }

    /// Converts a temporary error to the matching refusal, and any other error with `otherwise`.
    pub fn from_error(error: Error, otherwise: impl FnOnce(String) -> Self) -> Self {
        match error {
            Error::Unavailable(message) => Self::state_unavailable(message),
            Error::Overloaded(overloaded) => {
                // Gateways retry a 503 on another node, which may have capacity.
                let outcome = match overloaded.limit {
                    Limit::Rate => Outcome::RateLimited,
                    Limit::Connections | Limit::Memory | Limit::Concurrency => {
                        Outcome::Indeterminate
                    }
                };
                let retry_after_s = Some(overloaded.retry_after_s());
                Self { retry_after_s, ..Self::new(outcome, "overloaded", overloaded.to_string()) }
            }
            other => otherwise(other.to_string()),
        }
    }

    /// Marks this refusal as a failed authentication of the connection's own client.
    pub fn of_client(self, reason: auth_log::Reason) -> Self {
        Self { auth_failure: Some(reason), ..self }
    }

    /// What is wrong, and how to correct it.
    pub fn into_message(self) -> String {
        self.message
    }

    /// Converts the refusal of a token for an API other than a gateway's.
    pub(crate) fn into_error(self) -> Error {
        match self.outcome {
            Outcome::Indeterminate | Outcome::RateLimited => Error::Unavailable(self.message),
            Outcome::Permit | Outcome::Deny | Outcome::Unauthenticated => {
                Error::Unauthenticated(self.message)
            }
        }
    }

    /// Why the connection's own client failed to authenticate, if it did.
    pub fn auth_failure(&self) -> Option<(auth_log::Reason, &str)> {
        self.auth_failure.map(|reason| (reason, self.message.as_str()))
    }

    /// The call carries nothing that identifies its caller.
    fn caller_unknown(message: impl Into<String>) -> Self {
        Self::new(Outcome::Unauthenticated, "caller_unknown", message)
    }

    fn new(outcome: Outcome, reason: &'static str, message: impl Into<String>) -> Self {
        Self { outcome, reason, message: message.into(), retry_after_s: None, auth_failure: None }
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        match error {
            Error::Unauthenticated(message) => Self::gateway(message),
            other => Self::from_error(other, Self::malformed),
        }
    }
}

impl From<Refusal> for Answer {
    fn from(Refusal { outcome, reason, message, retry_after_s, .. }: Refusal) -> Self {
        Self {
            outcome,
            reason: reason.to_owned(),
            message,
            subject: None,
            retry_after_s,
            stale_ms: None,
            age_ms: None,
            reply: CheckReply::default(),
        }
    }
}

impl Pdp {
    /// Decides a call before `deadline`. A request that exceeds a quota is neither decided nor
    /// recorded as a use.
    pub(crate) async fn authorize_call(
        &self,
        call: &Call<'_>,
        connection: &ConnectionSlot,
        deadline: Instant,
    ) -> Result<Answer, Refusal> {
        // If the view must be refreshed, do it before any credential is looked up in it. The check
        // reports a failure, unless the call is refused earlier.
        if !self.reader().is_fresh() {
            drop(self.reader().read_before(&At::Local, deadline).await);
        }

        let authenticated = if call.is_self_check {
            self.authenticate_self_check(call)?
        } else {
            self.authenticate_gateway(&call.gateway)?
        };

        let tenant = Tenant::from_viewer(&authenticated);
        self.admission().admit_connection(tenant, connection).map_err(Error::from)?;
        self.admission().admit_checks(tenant, 1)?;

        let subject = self
            .subject_of(&authenticated, call, deadline)
            .await
            .inspect_err(|refusal| self.log_refused_caller(&authenticated, call, refusal))?;

        let request = check_request(call, subject.as_deref());
        let reply =
            self.decide_one(&authenticated, &request, deadline, Some(call.enforced)).await?;
        Ok(self.answer_gateway(&authenticated, subject, call.enforced, reply))
    }

    /// Writes a refusal to the decision log if the gateway's caller failed to authenticate.
    fn log_refused_caller(&self, gateway: &Authenticated, call: &Call<'_>, refusal: &Refusal) {
        if refusal.outcome == Outcome::Unauthenticated {
            let path = loggable_path(call.path);
            self.decision_log().caller_refused(gateway, call.method, &path, refusal.reason);
        }
    }

    /// Converts the reply of a check to the gateway's response. A vetoed permit becomes a denial.
    fn answer_gateway(
        &self,
        authenticated: &Authenticated,
        subject: Option<String>,
        enforced: Obligations,
        reply: CheckReply,
    ) -> Answer {
        let stale_ms = Some(reply.staleness_ms).filter(|ms| self.reader().is_stale(*ms));
        let age_ms = self.reader().stale_after_ms().map(|_| reply.staleness_ms);

        if let Some(reason) = veto(&reply, enforced) {
            // A vetoed call uses no grant, so it has not been counted yet.
            if let Some(org) = authenticated.org() {
                self.usage().traffic().count(&self.reader().latest().state, org.as_str(), true);
            }
            let message = explain_veto(reason, subject.as_deref().unwrap_or_default(), &reply);
            let refusal = Refusal::new(Outcome::Deny, reason, message);
            return Answer { stale_ms, age_ms, ..refusal.into() };
        }

        let outcome = match reply.decision.as_str() {
            "permit" => Outcome::Permit,
            "deny" => Outcome::Deny,
            _ => Outcome::Indeterminate,
        };
        let is_decided = outcome != Outcome::Indeterminate;
        Answer {
            outcome,
            reason: reply.reason.clone(),
            message: String::new(),
            subject,
            retry_after_s: None,
            stale_ms: stale_ms.filter(|_| is_decided),
            age_ms: age_ms.filter(|_| is_decided),
            reply,
        }
    }

    /// Authenticates a gateway, which must be an enforcement point.
    pub(crate) fn authenticate_gateway(
        &self,
        identity: &CallerIdentity,
    ) -> Result<Authenticated, Refusal> {
        if identity.is_anonymous() {
            return Err(Refusal::gateway(
                "the gateway presented no credential: send its key in `X-Bailiwick-Key`, or use a \
                 client certificate",
            ));
        }

        let authenticated = self.authenticate(identity).map_err(|error| match error {
            Error::Unauthenticated(_) if is_copy(&self.reader().latest().state) => {
                Refusal::gateway(UNKNOWN_TO_FOLLOWER)
            }
            // The usual message advises signing in again, which a gateway cannot do.
            Error::Unauthenticated(_) if identity.token_hash.is_some() => Refusal::gateway(
                "the gateway's key is not a valid credential: it was revoked, has expired, or \
                 belongs to another cluster. Create another with `bailiwick credential create \
                 enforcement-point`",
            ),
            other => other.into(),
        })?;

        match &authenticated.principal {
            Principal::EnforcementPoint { .. } => Ok(authenticated),
            _other => Err(Refusal::gateway(format!(
                "credential `{}` is not an enforcement point: create one with `bailiwick \
                 credential create enforcement-point`",
                authenticated.credential
            ))),
        }
    }

    /// Authenticates a caller that checks its own access, by the key of a user or an application.
    fn authenticate_self_check(&self, call: &Call<'_>) -> Result<Authenticated, Refusal> {
        if !call.gateway.is_anonymous() {
            return Err(Refusal::gateway(
                "this route is for callers that check their own access: a gateway must use \
                 another route, such as `/authorize/request`",
            ));
        }

        let key = bearer_token(call.authorization).filter(|token| !jwt::is_jwt(token));
        let key = key.ok_or_else(|| {
            Refusal::caller_unknown(
                "this route requires the caller's own Bailiwick key in the `Authorization` header",
            )
        })?;

        // There is no gateway on this route, so the key is that of the connection's own client.
        let invalid = |refusal: Refusal| refusal.of_client(auth_log::Reason::InvalidToken);
        let source = call.gateway.source.clone();
        let identity = CallerIdentity { source, ..key_identity(key).map_err(invalid)? };
        let authenticated = self.authenticate(&identity).map_err(|error| {
            Refusal::from_error(error, |message| invalid(Refusal::credential(message)))
        })?;

        match own_subject(&authenticated) {
            Ok(_) => Ok(authenticated),
            Err(refusal) => Err(Refusal::gateway(refusal.message)),
        }
    }

    /// The subject to check, or `None` for an anonymous call to an open endpoint.
    async fn subject_of(
        &self,
        authenticated: &Authenticated,
        call: &Call<'_>,
        deadline: Instant,
    ) -> Result<Option<String>, Refusal> {
        let Principal::EnforcementPoint { org, .. } = &authenticated.principal else {
            return own_subject(authenticated).map(Some);
        };

        let caller = self.identify_caller(authenticated, org, call, deadline).await;
        let caller = caller.map(lower_store_case);
        if !self.is_open(org, call, ANONYMOUS) {
            return caller.map(Some);
        }

        // An open endpoint also admits callers with an invalid token, and unknown or suspended
        // subjects. A check would deny those before it looked at the endpoint.
        let view = self.reader().latest();
        let is_permitted = |caller: &String| {
            Subject::parse(caller).is_ok_and(|subject| {
                authenticated.may_check(&view.state, org.as_str(), subject, None)
                    && self.is_open(org, call, subject)
            })
        };
        Ok(caller.ok().filter(is_permitted))
    }

    /// Whether the call is permitted because its endpoint is open to everyone, as a CORS preflight
    /// must be.
    fn is_open(&self, org: &OrgCode, call: &Call<'_>, subject: Subject<'_>) -> bool {
        let method = normalize_action(call.method);
        let mut request = Request::call(org.as_str(), subject, &method, call.path);
        request.context.by_token = has_jwt(call);
        decide(&self.reader().latest().index, &request).reason == Reason::PermitOpen
    }

    /// Identifies the caller by its certificate, else by its bearer token, else as the gateway
    /// names it. An invalid token is never skipped in favour of the gateway's word.
    async fn identify_caller(
        &self,
        gateway: &Authenticated,
        org: &OrgCode,
        call: &Call<'_>,
        deadline: Instant,
    ) -> Result<String, Refusal> {
        let mut certificate_error = None;
        if let Some(fingerprint) = call.certificate {
            // The gateway may trust other CAs than the cluster does, so names are not used here.
            let identity =
                CallerIdentity { certificate_fingerprint: Some(fingerprint), ..Default::default() };
            // The certificate may be meant for another system, so an unknown one is skipped.
            match self.authenticate(&identity).map(|caller| subject_in_org(org, &caller)) {
                Ok(Ok(subject)) => return Ok(subject),
                Ok(Err(_)) => {}
                Err(_) if self.is_withheld(org, fingerprint) => {
                    return Err(Refusal::credential(
                        "a follower does not accept this caller's certificate",
                    ));
                }
                Err(error) => certificate_error = Some(error),
            }
        }

        match (bearer_token(call.authorization), call.subject) {
            (Some(token), _) if jwt::is_jwt(token) => {
                self.subject_of_jwt(gateway, org, token, deadline).await
            }
            (Some(key), _) => self.subject_of_key(org, key),
            (None, Some(subject)) => Ok(subject.to_owned()),
            (None, None) => {
                let unknown = Refusal::caller_unknown(
                    "cannot identify the caller: the request has no certificate or bearer token \
                     that identifies it, and the gateway sent no subject",
                );
                // A stale node may not know a new certificate yet.
                Err(match certificate_error {
                    Some(error) => Refusal::from_error(error, |_| unknown),
                    None => unknown,
                })
            }
        }
    }

    /// Whether this is a follower, and the cluster would identify a caller by this certificate.
    fn is_withheld(&self, org: &OrgCode, fingerprint: [u8; 32]) -> bool {
        let view = self.reader().latest();
        let extent = view.state.orgs.get(org).and_then(|org| org.extent.as_ref());
        extent.is_some_and(|extent| {
            extent.certificates.contains(&Secret::CertificateFingerprint(fingerprint))
        })
    }

    fn subject_of_key(&self, org: &OrgCode, key: &str) -> Result<String, Refusal> {
        let identity = key_identity(key)?;
        let caller = self.authenticate(&identity).map_err(|error| {
            // Why another organisation's key is invalid must not be revealed to this one.
            let is_own = self.is_key_of_org(&identity, org);
            Refusal::from_error(error, |reason| {
                if is_own { Refusal::credential(reason) } else { invalid_key() }
            })
        })?;
        subject_in_org(org, &caller)
    }

    /// Whether the identity's key belongs to a credential of `org`, valid or not.
    fn is_key_of_org(&self, identity: &CallerIdentity, org: &OrgCode) -> bool {
        let view = self.reader().latest();
        let credential = identity
            .token_hash
            .and_then(|hash| view.state.credential_with(&Secret::TokenHash(hash)));
        credential.is_some_and(|credential| credential.kind.org() == Some(org))
    }
}

/// The token of a `Bearer` header. Other schemes are meant for other systems.
pub fn bearer_token(authorization: Option<&str>) -> Option<&str> {
    let (scheme, token) = authorization?.trim().split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Whether an `Authorization` header has a Bailiwick key. The API must not get that, because anyone
/// who reads its log could impersonate the caller.
pub fn has_key(authorization: Option<&str>) -> bool {
    bearer_token(authorization).is_some_and(|key| key.starts_with(token::PREFIX))
}

/// The identity of whoever presents a Bailiwick key.
pub fn key_identity(key: &str) -> Result<CallerIdentity, Refusal> {
    let key = Token::parse(key).map_err(|error| Refusal::credential(error.to_string()))?;
    Ok(CallerIdentity { token_hash: Some(key.hash()), ..CallerIdentity::default() })
}

/// The check that decides a call. `subject` is `None` for an anonymous call to an open endpoint.
fn check_request(call: &Call<'_>, subject: Option<&str>) -> CheckRequest {
    CheckRequest {
        subject: subject.map_or_else(|| ANONYMOUS.to_string(), str::to_owned),
        action: call.method.to_owned(),
        resource: format!("endpoint:{}", call.path),
        at: At::Local,
        context: CheckContext {
            // Gateways do not send the body, whose type may differ from the query's (APP-4).
            body_type: (!BODILESS_METHODS.contains(&call.method)).then(String::new),
            by_token: has_jwt(call),
            ..CheckContext::default()
        },
        ..CheckRequest::default()
    }
}

/// Denies a permit whose obligations the API does not enforce, or the gateway cannot pass on.
pub(crate) fn veto(reply: &CheckReply, enforced: Obligations) -> Option<&'static str> {
    let names = reply.obligations.iter();
    let required: Obligations = names.filter_map(|name| obligations::named(name)).collect();
    if required.contains(Obligations::PLACES) && reply.places.is_empty() {
        // The API would take an empty list for a permit everywhere.
        return Some(Reason::OutOfScope.as_str());
    }

    let bytes: usize = reply.places.iter().map(|place| place.len() + 1).sum();
    obligations::veto(required, enforced).or((bytes > PLACES_BYTES_MAX).then_some(PLACES_TOO_MANY))
}

fn explain_veto(reason: &str, subject: &str, reply: &CheckReply) -> String {
    if reason == OBLIGATIONS_UNSUPPORTED {
        let list = reply.obligations.join(",");
        return format!(
            "`{subject}` is allowed to do this only with obligations: once the API enforces them, \
             declare `obligations={list}` in the gateway's configuration"
        );
    }

    match reply.places.len() {
        0 => format!("`{subject}` is allowed to do this only in places that contain no stores"),
        places => format!(
            "`{subject}` is allowed to do this only in {places} places, too many to list in a \
             header: have the upstream service call the check API itself"
        ),
    }
}

fn has_jwt(call: &Call<'_>) -> bool {
    bearer_token(call.authorization).is_some_and(jwt::is_jwt)
}

/// The user or application that a credential belongs to.
fn own_subject(viewer: &Viewer) -> Result<String, Refusal> {
    viewer.principal.subject().ok_or_else(|| {
        Refusal::credential(format!(
            "credential `{}` belongs to neither a user nor an application",
            viewer.credential
        ))
    })
}

/// The subject of a credential of `org`. Another organisation's credential is reported as invalid.
fn subject_in_org(org: &OrgCode, viewer: &Viewer) -> Result<String, Refusal> {
    if viewer.org() != Some(org) {
        return Err(invalid_key());
    }
    own_subject(viewer)
}

fn invalid_key() -> Refusal {
    Refusal::credential("this key is not a valid credential")
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::object::CredentialKind;

    use super::*;

    #[test]
    fn only_the_bearer_scheme_is_read() {
        assert_eq!(bearer_token(Some("Bearer bw_1")), Some("bw_1"));
        assert_eq!(bearer_token(Some("bearer  bw_1 ")), Some("bw_1"));
        for other in [None, Some("Basic YTpi"), Some("bw_1"), Some("")] {
            assert_eq!(bearer_token(other), None, "{other:?}");
        }
    }

    #[test]
    fn a_permit_limited_to_places_passes_only_if_they_fit_into_a_header() {
        let reply = |places: usize, obligation: &str| CheckReply {
            obligations: vec![obligation.to_owned()],
            places: (0..places).map(|number| format!("store:{number}")).collect(),
            ..CheckReply::default()
        };
        let replies =
            [reply(0, "mask"), reply(0, "places"), reply(9, "places"), reply(900, "places")];
        assert_eq!(
            replies.map(|reply| veto(&reply, Obligations::all())),
            [None, Some("out_of_scope"), None, Some("places_too_many")]
        );
    }

    #[test]
    fn a_credential_has_a_subject_only_in_its_own_org() {
        let viewer = |kind: CredentialKind| Viewer {
            credential: "c".parse().unwrap(),
            label: "c".into(),
            principal: (&kind).into(),
        };
        let (acme, beta): (OrgCode, OrgCode) = ("acme".parse().unwrap(), "beta".parse().unwrap());
        let ann = viewer(CredentialKind::User { org: acme.clone(), user: "ann".parse().unwrap() });
        assert_eq!(subject_in_org(&acme, &ann).ok().as_deref(), Some("user:ann"));
        assert_eq!(subject_in_org(&beta, &ann).unwrap_err().outcome, Outcome::Unauthenticated);
        let gateway = viewer(CredentialKind::EnforcementPoint { org: acme.clone(), place: None });
        assert!(subject_in_org(&acme, &gateway).is_err());
        assert!(subject_in_org(&acme, &viewer(CredentialKind::Operator)).is_err());
    }
}
