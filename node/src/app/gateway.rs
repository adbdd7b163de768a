//! What a gateway asks: may whoever called it do this? First who the gateway is, then who calls, then the check that every
//! other door makes too. Nothing is decided here.
//!
//! A credential that a gateway shows for itself has to be an enforcement point's: were it a user's, everybody behind that
//! gateway would be taken for that user. Without one, only a key of Bailiwick's own counts, and one asks about oneself; but not
//! where only gateways ask, or one that has lost its credential would let in callers of other orgs, by the policy of these.

pub mod keys;
mod signatures;
pub mod tokens;

use std::time::Instant;

use bailiwick_policy::decide::decide;
use bailiwick_policy::decision::{Reason, Request, Subject};
use bailiwick_policy::ids::OrgCode;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_policy::view::Viewer;
use bailiwick_rpc::api::{ApiError, At, CheckContext, CheckReply, CheckRequest};
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::token::Token;

use super::App;
use super::check::upper;

/// A call that a gateway asks about, as it forwards it.
#[derive(Clone, Debug, Default)]
pub struct Call<'a> {
    /// What the gateway has proved about itself; nothing where there is none.
    pub gateway: CallerIdentity,
    /// Whether callers ask there about themselves, and no gateway does.
    pub alone: bool,
    /// SHA-256 of the certificate that the caller has shown to the gateway.
    pub certificate: Option<[u8; 32]>,
    /// The header `Authorization` of the call.
    pub authorization: Option<&'a str>,
    /// Whom the gateway itself takes the caller for, as `till:north-7/t1`.
    pub subject: Option<&'a str>,
    pub method: &'a str,
    /// The path with its query, as it was sent.
    pub path: &'a str,
}

/// How a gateway is answered.
#[derive(Clone, Debug)]
pub struct Answer {
    pub outcome: Outcome,
    /// Why: a reason of the check, or one of those below.
    pub reason: String,
    /// A sentence for whoever sets the gateway up; blank where the reason says all.
    pub message: String,
    /// Who calls, if that is known.
    pub subject: Option<String>,
    /// Who asked; none if nobody was let in.
    pub asker: Option<Viewer>,
    /// The answer of the check, if it came to one.
    pub reply: CheckReply,
}

/// What the gateway is to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// Let the call through: HTTP 200.
    Permit,
    /// Refuse it: 403, code 4000.
    Deny,
    /// Nobody can tell now: 503, code 4001.
    Indeterminate,
    /// Ask the caller who they are: 401.
    Unauthenticated,
}

impl Outcome {
    /// The HTTP status.
    pub fn status(self) -> u16 {
        match self {
            Self::Permit => 200,
            Self::Deny => 403,
            Self::Indeterminate => 503,
            Self::Unauthenticated => 401,
        }
    }

    /// The code of the API.
    pub fn code(self) -> u16 {
        match self {
            Self::Permit => 0,
            Self::Deny | Self::Unauthenticated => 4000,
            Self::Indeterminate => 4001,
        }
    }
}

/// The credential that the gateway shows lets nobody in, or is no enforcement point's.
const GATEWAY_REFUSED: &str = "gateway_refused";
/// The call proves nothing about who made it.
const CALLER_UNKNOWN: &str = "caller_unknown";
/// The key or the token that came with the call isn't believed.
const CREDENTIAL_REFUSED: &str = "credential_refused";

/// Who calls an endpoint that is open to everybody, without a proof that holds, or as somebody who may do nothing else.
const NOBODY: Subject<'static> = Subject::Store("");

/// Methods of calls without a body.
const READS: [&str; 2] = ["GET", "HEAD"];

/// The permit holds at more places than a header can name.
const PLACES_TOO_MANY: &str = "places_too_many";
/// Bytes of these at most: many servers refuse a call whose head has more than 8 KiB.
const PLACES_BYTES_MAX: usize = 6 * 1_024;

/// Why a gateway refuses a call that is permitted at some places only; none if it can tell the API which.
fn refuses(reply: &CheckReply) -> Option<&'static str> {
    if reply.places.is_empty() {
        // To an API it would look like a permit everywhere.
        return reply
            .obligations
            .iter()
            .any(|obligation| obligation == "places")
            .then_some(Reason::OutOfScope.as_str());
    }
    let bytes = reply.places.iter().map(|place| place.len() + 1).sum::<usize>();
    (bytes > PLACES_BYTES_MAX).then_some(PLACES_TOO_MANY)
}

/// An answer without a check.
#[derive(Debug)]
pub struct Refusal {
    outcome: Outcome,
    reason: &'static str,
    message: String,
}

impl Refusal {
    /// The call can't be understood as the gateway has put it.
    pub fn malformed(message: impl Into<String>) -> Self {
        Self { outcome: Outcome::Deny, reason: "request_malformed", message: message.into() }
    }

    /// The gateway itself isn't let in.
    pub fn gateway(message: impl Into<String>) -> Self {
        Self { outcome: Outcome::Deny, reason: GATEWAY_REFUSED, message: message.into() }
    }

    /// The org is asking for more than its share.
    pub fn busy(message: impl Into<String>) -> Self {
        Self { outcome: Outcome::Indeterminate, reason: "overloaded", message: message.into() }
    }

    fn caller(reason: &'static str, message: impl Into<String>) -> Self {
        Self { outcome: Outcome::Unauthenticated, reason, message: message.into() }
    }

    /// Nobody can tell whether a credential lets in, or the node is asked for too much.
    fn of(error: ApiError, otherwise: impl FnOnce(String) -> Self) -> Self {
        if error.code == ApiError::UNAVAILABLE || error.code == ApiError::OVERLOADED {
            let reason =
                if error.code == ApiError::OVERLOADED { "overloaded" } else { "state_unavailable" };
            return Self { outcome: Outcome::Indeterminate, reason, message: error.message };
        }
        otherwise(error.message)
    }
}

impl From<Refusal> for Answer {
    fn from(refusal: Refusal) -> Self {
        let Refusal { outcome, reason, message } = refusal;
        Self {
            outcome,
            reason: reason.to_owned(),
            message,
            subject: None,
            asker: None,
            reply: CheckReply::default(),
        }
    }
}

impl App {
    /// Answers a gateway before a deadline, in the turn of its org.
    pub async fn ask_for(&self, call: &Call<'_>, deadline: Instant) -> Answer {
        let asker = if call.alone { self.lone_caller(call) } else { self.gateway(&call.gateway) };
        match asker {
            Ok(viewer) => {
                let decided = self
                    .admission
                    .in_turn(viewer.org(), false, self.decide_for(&viewer, call, deadline))
                    .await;
                Answer { asker: Some(viewer), ..decided.unwrap_or_else(Answer::from) }
            }
            Err(refusal) => refusal.into(),
        }
    }

    /// A caller who asks about themselves.
    fn lone_caller(&self, call: &Call<'_>) -> Result<Viewer, Refusal> {
        if call.gateway != CallerIdentity::default() {
            return Err(Refusal::gateway(
                "callers ask here about themselves: a gateway asks at another address, such as `/authorize/request`",
            ));
        }
        let key = bearer(call.authorization).filter(|text| !tokens::is_token(text));
        let key = key.ok_or_else(|| {
            Refusal::caller(
                CALLER_UNKNOWN,
                "callers ask here about themselves, by a key of Bailiwick's own in `Authorization`",
            )
        })?;
        match self
            .viewer(&identity(key)?)
            .map_err(|error| Refusal::of(error, |why| Refusal::caller(CREDENTIAL_REFUSED, why)))?
        {
            viewer @ Viewer {
                kind: CredentialKind::User { .. } | CredentialKind::Application { .. },
                ..
            } => Ok(viewer),
            other => Err(Refusal::gateway(format!(
                "credential `{}` is neither a user's nor an application's",
                other.credential
            ))),
        }
    }

    /// The gateway that asks, by what it has proved.
    pub fn gateway(&self, proved: &CallerIdentity) -> Result<Viewer, Refusal> {
        if *proved == CallerIdentity::default() {
            return Err(Refusal::gateway(
                "nothing says which gateway asks: it shows its own key in `X-Bailiwick-Key`, or a certificate",
            ));
        }
        let viewer = self.viewer(proved).map_err(|error| Refusal::of(error, Refusal::gateway))?;
        match viewer.kind {
            CredentialKind::EnforcementPoint { .. } => Ok(viewer),
            CredentialKind::Operator
            | CredentialKind::User { .. }
            | CredentialKind::Application { .. }
            | CredentialKind::Invitation { .. } => {
                let message = format!(
                    "credential `{}` is no enforcement point's: `bailiwick credential create enforcement-point` makes one",
                    viewer.credential
                );
                Err(Refusal::gateway(message))
            }
        }
    }

    async fn decide_for(
        &self,
        viewer: &Viewer,
        call: &Call<'_>,
        deadline: Instant,
    ) -> Result<Answer, Refusal> {
        let subject = match &viewer.kind {
            CredentialKind::EnforcementPoint { org } => {
                match self.caller(viewer, org, call).await {
                    // It is open to whoever sends an old token too, to those whose token nobody can judge now, and to users and applications
                    // that the org doesn't know or has suspended. A check would deny these before it looks at the endpoint.
                    known if self.is_open(org, call, NOBODY) => known.ok().filter(|known| {
                        Subject::parse(known).is_ok_and(|known| self.is_open(org, call, known))
                    }),
                    known => Some(known?),
                }
            }
            _asks_about_themselves => Some(own_subject(viewer)?),
        };
        let request = CheckRequest {
            subject: subject.clone().unwrap_or_else(|| NOBODY.to_string()),
            action: call.method.to_owned(),
            resource: format!("endpoint:{}", call.path),
            at: At::Local,
            // A gateway doesn't tell what is in the body of a call. The type that the query says may be another (APP-4).
            context: CheckContext {
                body_type: (!READS.contains(&call.method)).then(String::new),
                by_token: by_token(call),
                ..CheckContext::default()
            },
            ..CheckRequest::default()
        };
        let _place = self
            .admit_check(viewer, &request.at, request.resource.len(), deadline)
            .await
            .map_err(|error| Refusal::of(error, Refusal::malformed))?;
        let reply = self
            .check(viewer, &request, deadline, Some(refuses))
            .await
            .map_err(|error| Refusal::of(error, Refusal::malformed))?;
        let outcome = match reply.decision.as_str() {
            "permit" => Outcome::Permit,
            "deny" => Outcome::Deny,
            _indeterminate => Outcome::Indeterminate,
        };
        if let Some(reason) = refuses(&reply) {
            let message = match reply.places.len() {
                0 => format!("no store lies where `{}` may do this", request.subject),
                places => format!(
                    "`{}` may do this at {places} places alone, and a gateway can't pass on so many: let the API ask by itself",
                    request.subject
                ),
            };
            return Err(Refusal { outcome: Outcome::Deny, reason, message });
        }
        Ok(Answer {
            outcome,
            reason: reply.reason.clone(),
            message: String::new(),
            subject,
            asker: None,
            reply,
        })
    }

    /// Whether a subject is permitted a call because its endpoint is open to everybody. Browsers ask by OPTIONS without any proof
    /// before they call an API of another site.
    fn is_open(&self, org: &OrgCode, call: &Call<'_>, subject: Subject<'_>) -> bool {
        let method = upper(call.method);
        let mut request = Request::call(org.as_str(), subject, &method, call.path);
        request.context.by_token = by_token(call);
        decide(&self.views.load().index, &request).reason == Reason::PermitOpen
    }

    /// Who calls, by what the gateway forwards: the first proof counts that is known, and one that is wrong is never passed over.
    async fn caller(
        &self,
        gateway: &Viewer,
        org: &OrgCode,
        call: &Call<'_>,
    ) -> Result<String, Refusal> {
        let mut unjudged = None;
        if let Some(fingerprint) = call.certificate {
            let shown =
                CallerIdentity { certificate_fingerprint: Some(fingerprint), token_hash: None };
            // A certificate may be for others than us: then something else says who calls.
            match self.viewer(&shown).map(|viewer| own_subject_in(org, &viewer)) {
                Ok(Ok(subject)) => return Ok(subject),
                Ok(Err(_of_others)) => {}
                Err(error) => unjudged = Some(error),
            }
        }
        // What is wrong with another org's key is nothing for this one.
        let is_ours = |key: &CallerIdentity| {
            let view = self.views.load();
            let known = key
                .token_hash
                .and_then(|hash| view.state.credential_with(&Secret::TokenHash(hash)));
            known.is_some_and(|credential| credential.kind.org() == Some(org))
        };
        match (bearer(call.authorization), call.subject) {
            (Some(token), _) if tokens::is_token(token) => {
                self.subject_of_token(gateway, org, token).await
            }
            (Some(key), _) => {
                let key = identity(key)?;
                let refused = |why| {
                    if is_ours(&key) {
                        Refusal::caller(CREDENTIAL_REFUSED, why)
                    } else {
                        not_in_force()
                    }
                };
                let viewer = self.viewer(&key).map_err(|error| Refusal::of(error, refused))?;
                own_subject_in(org, &viewer)
            }
            (None, Some(subject)) => Ok(subject.to_owned()),
            (None, None) => {
                let message = "the call has neither a certificate nor a bearer token that says who makes it, and the gateway names nobody";
                let unknown = Refusal::caller(CALLER_UNKNOWN, message);
                // A node whose state is old may not know a new certificate yet.
                Err(match unjudged {
                    Some(error) => Refusal::of(error, |_why| unknown),
                    None => unknown,
                })
            }
        }
    }
}

/// The token of `Bearer TOKEN`; none of other schemes, which are for others to judge.
pub fn bearer(authorization: Option<&str>) -> Option<&str> {
    let (scheme, token) = authorization?.trim().split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Whether a call comes with a token of an identity provider.
fn by_token(call: &Call<'_>) -> bool {
    bearer(call.authorization).is_some_and(tokens::is_token)
}

/// Whoever holds a key.
pub fn identity(key: &str) -> Result<CallerIdentity, Refusal> {
    let key =
        Token::parse(key).map_err(|why| Refusal::caller(CREDENTIAL_REFUSED, why.to_string()))?;
    Ok(CallerIdentity { certificate_fingerprint: None, token_hash: Some(key.hash()) })
}

/// The subject that a credential stands for.
fn own_subject(viewer: &Viewer) -> Result<String, Refusal> {
    match &viewer.kind {
        CredentialKind::User { user, .. } => Ok(format!("user:{user}")),
        CredentialKind::Application { application, .. } => Ok(format!("application:{application}")),
        CredentialKind::Operator
        | CredentialKind::EnforcementPoint { .. }
        | CredentialKind::Invitation { .. } => Err(Refusal::caller(
            CREDENTIAL_REFUSED,
            format!("credential `{}` is neither a user's nor an application's", viewer.credential),
        )),
    }
}

/// The same, in an org: to the others, whoever it is isn't there.
fn own_subject_in(org: &OrgCode, viewer: &Viewer) -> Result<String, Refusal> {
    if viewer.org() != Some(org) {
        return Err(not_in_force());
    }
    own_subject(viewer)
}

fn not_in_force() -> Refusal {
    Refusal::caller(CREDENTIAL_REFUSED, "this key is not that of a credential in force")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_bearer_tokens_are_ours_to_judge() {
        assert_eq!(bearer(Some("Bearer bw_1")), Some("bw_1"));
        assert_eq!(bearer(Some("bearer  bw_1 ")), Some("bw_1"));
        for other in [None, Some("Basic YTpi"), Some("bw_1"), Some("")] {
            assert_eq!(bearer(other), None, "{other:?}");
        }
    }

    #[test]
    fn a_permit_at_some_places_is_passed_on_if_they_can_be_named() {
        let reply = |places: usize, obligation: &str| CheckReply {
            obligations: vec![obligation.to_owned()],
            places: (0..places).map(|at| format!("store:{at}")).collect(),
            ..CheckReply::default()
        };
        let refused =
            [reply(0, "mask"), reply(0, "places"), reply(9, "places"), reply(900, "places")]
                .map(|reply| refuses(&reply));
        assert_eq!(refused, [None, Some("out_of_scope"), None, Some("places_too_many")]);
    }

    #[test]
    fn a_credential_is_somebody_of_its_own_org_only() {
        let viewer =
            |kind| Viewer { credential: "c".parse().expect("an id"), label: "c".into(), kind };
        let (acme, beta): (OrgCode, OrgCode) =
            ("acme".parse().expect("a code"), "beta".parse().expect("a code"));
        let ann =
            viewer(CredentialKind::User { org: acme.clone(), user: "ann".parse().expect("an id") });
        assert_eq!(own_subject_in(&acme, &ann).ok().as_deref(), Some("user:ann"));
        assert_eq!(
            own_subject_in(&beta, &ann).expect_err("another org").outcome,
            Outcome::Unauthenticated
        );
        assert!(
            own_subject_in(&acme, &viewer(CredentialKind::EnforcementPoint { org: acme.clone() }))
                .is_err()
        );
        assert!(own_subject_in(&acme, &viewer(CredentialKind::Operator)).is_err());
    }
}
