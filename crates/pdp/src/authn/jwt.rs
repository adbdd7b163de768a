//! Validates the tokens of identity providers: finds the issuer, verifies the token, and resolves
//! its subject.
//!
//! Until its signature is verified, a token is untrusted input. It selects one of the issuers that
//! the org trusts, but cannot introduce an algorithm or a key: each issuer has its own, and any
//! mismatch rejects the token.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::issuer::{
    Algorithm, Issuer, KeyNumbers, KeySource, PublicKey, TokenSubject, host_of,
};
use bailiwick_policy::state::OrgState;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{DecodingKey, Validation};
use serde_json::{Map, Value};

use super::Principal;
use crate::admission::{Tenant, Work};
use crate::consistency::time_left;
use crate::gateway::Refusal;
use crate::{Error, Pdp};

/// The size of the longest token that is accepted.
const TOKEN_BYTES_MAX: usize = 16 * 1_024;

/// The `typ` values of tokens that are not access tokens.
const OTHER_TYPES: [&str; 3] = ["logout+jwt", "dpop+jwt", "secevent+jwt"];

/// Claims that name the application through which a token was obtained. The tokens of users who
/// signed in through that application carry them too.
const CLIENT_CLAIMS: [&str; 4] = ["azp", "client_id", "cid", "appid"];

/// Entra ID's counterpart of `email_verified`: whether the address's domain owner is verified.
const ENTRA_EMAIL_VERIFIED: &str = "xms_edov";

type Claims = Map<String, Value>;

/// Whether a bearer token has the shape of a JWT. Bailiwick's own keys contain no dot.
pub fn is_jwt(text: &str) -> bool {
    text.split('.').count() == 3
}

/// The result of verifying a token with the keys at hand.
enum Verification {
    /// The token is valid and names this subject.
    Valid(String),
    /// The token may be signed with a key that has not been fetched from `url` yet. If fetching
    /// does not help, the call is refused with `otherwise`.
    UnknownKey { url: Arc<str>, otherwise: Refusal },
}

impl Pdp {
    /// Verifies a token and returns its subject. Waits until `deadline` at most for an unknown key.
    pub(crate) async fn subject_of_jwt(
        &self,
        gateway: &Principal,
        org: &OrgCode,
        token: &str,
        deadline: Instant,
    ) -> Result<String, Refusal> {
        let url = match self.verify(org, token)? {
            Verification::Valid(subject) => return Ok(subject),
            Verification::UnknownKey { url, .. } => url,
        };
        // Anyone can name an unknown key, so waiting for it counts against the gateway's quota.
        let tenant = Tenant::of(gateway);
        let _memory = self.admission().reserve_memory(tenant, token.len()).map_err(Error::from)?;
        let _permit = self.acquire(tenant, Work::Remote, time_left(deadline)).await?;
        let is_current = self.0.key_sets.refresh(&url, time_left(deadline)).await;
        // The issuer or the user may have changed during the wait, so everything is verified again.
        match self.verify(org, token)? {
            Verification::Valid(subject) => Ok(subject),
            Verification::UnknownKey { otherwise, .. } if is_current => Err(otherwise),
            // Clients discard a token on 401, and this one may prove valid in a moment.
            Verification::UnknownKey { .. } => Err(Refusal::issuer_unavailable(
                "the keys of the token's issuer are being fetched: retry",
            )),
        }
    }

    fn verify(&self, org: &OrgCode, token: &str) -> Result<Verification, Refusal> {
        let refuse = |reason: String| match self.reader().readiness() {
            Ok(()) => Refusal::credential(reason),
            // The issuer, its keys or the user may have changed on other nodes.
            Err(stale) => Refusal::state_unavailable(format!(
                "{reason} (this node may be out of date: {stale})"
            )),
        };
        let view = self.reader().latest();
        let org = view
            .state
            .orgs
            .get(org)
            .ok_or_else(|| refuse("the organisation was removed".to_owned()))?;
        let (issuer, header) = find_issuer(org, token).map_err(refuse)?;
        let verify_with =
            |keys: &[PublicKey]| verify_claims(issuer, &header, keys, (token, self.reader().now()));
        let claims = match &issuer.keys {
            KeySource::Fixed(keys) => verify_with(keys).map_err(refuse)?,
            KeySource::Url(url) => {
                if !host_of(url).is_ok_and(|host| view.state.platform.allows_host(host)) {
                    return Err(refuse(format!(
                        "the key set URL of issuer `{}` is not on an allowed host",
                        issuer.id
                    )));
                }
                let unknown_key =
                    |otherwise| Verification::UnknownKey { url: url.clone(), otherwise };
                let Some(keys) = self.0.key_sets.get(url) else {
                    let message =
                        format!("the keys of issuer `{}` have not been fetched yet", issuer.id);
                    return Ok(unknown_key(Refusal::issuer_unavailable(message)));
                };
                let is_named = |key: &PublicKey| {
                    header.key.is_some() && key.id.is_some() && header.matches_key(key)
                };
                match verify_with(&keys) {
                    Ok(claims) => claims,
                    Err(reason) if keys.iter().any(is_named) => return Err(refuse(reason)),
                    Err(reason) => return Ok(unknown_key(refuse(reason))),
                }
            }
        };
        resolve_subject(org, &issuer.subject, &claims).map(Verification::Valid).map_err(refuse)
    }
}

/// What a token's header says about its signature.
struct Header {
    algorithm: Algorithm,
    key: Option<String>,
}

impl Header {
    /// Whether `key` could have signed the token.
    fn matches_key(&self, key: &PublicKey) -> bool {
        let is_named = match (&self.key, &key.id) {
            (Some(key_id), Some(id)) => **key_id == **id,
            (None, _) | (_, None) => true,
        };
        is_named
            && self.algorithm.fits(&key.numbers)
            && key.algorithm.is_none_or(|only| only == self.algorithm)
    }
}

/// Finds the one issuer of the org that the token claims to come from.
fn find_issuer<'a>(org: &'a OrgState, token: &str) -> Result<(&'a Issuer, Header), String> {
    if token.len() > TOKEN_BYTES_MAX {
        return Err(format!(
            "token too large ({} bytes, the limit is {TOKEN_BYTES_MAX})",
            token.len()
        ));
    }
    let header =
        jsonwebtoken::decode_header(token).map_err(|error| format!("malformed token: {error}"))?;
    let claims: Claims = jsonwebtoken::dangerous::insecure_decode_claims(token)
        .map_err(|error| format!("malformed token: {error}"))?;
    check_purpose(header.typ.as_deref(), &claims)?;
    let name = claims.get("iss").and_then(Value::as_str).ok_or("the token has no `iss` claim")?;
    let is_for = |audience: &str| match claims.get("aud") {
        Some(Value::String(one)) => one == audience,
        Some(Value::Array(several)) => several.iter().any(|one| one.as_str() == Some(audience)),
        Some(_) | None => false,
    };
    let mut known = org.issuers().iter().filter(|issuer| *issuer.issuer == *name).peekable();
    if known.peek().is_none() {
        return Err("the organisation does not trust the token's issuer (`iss`)".to_owned());
    }
    let mut matching =
        known.filter(|issuer| issuer.audiences.iter().any(|audience| is_for(audience)));
    let issuer = match (matching.next(), matching.next()) {
        (Some(one), None) => one,
        (None, _) => {
            return Err(
                "the token's audience (`aud`) does not match any audience configured for its \
                 issuer"
                    .to_owned(),
            );
        }
        (Some(_), Some(_)) => {
            return Err(
                "ambiguous token: its `iss` and `aud` match more than one configured issuer"
                    .to_owned(),
            );
        }
    };
    let alg = format!("{:?}", header.alg);
    let algorithm = issuer.algorithms.iter().find(|allowed| allowed.as_str() == alg);
    let algorithm = *algorithm
        .ok_or_else(|| format!("algorithm {alg} is not allowed for issuer `{}`", issuer.id))?;
    Ok((issuer, Header { algorithm, key: header.kid }))
}

/// Rejects tokens that are not access tokens. Also rejects sender-constrained tokens, because a
/// gateway's request does not prove possession of the key.
fn check_purpose(kind: Option<&str>, claims: &Claims) -> Result<(), String> {
    let kind = kind.unwrap_or_default().to_ascii_lowercase();
    let kind = kind.strip_prefix("application/").unwrap_or(&kind);
    // A security event token, such as a logout token, need not have a `typ` (RFC 8417).
    if OTHER_TYPES.contains(&kind) || claims.get("events").is_some_and(Value::is_object) {
        return Err(
            "not an access token: its `typ` header or `events` claim indicates another token type"
                .to_owned(),
        );
    }
    if claims.contains_key("cnf") {
        return Err(
            "sender-constrained tokens (`cnf` claim) are not supported: configure the issuer to \
             issue tokens without `cnf`"
                .to_owned(),
        );
    }
    Ok(())
}

/// Fails if the token has expired or is not valid yet. `now` follows the clocks of a majority of
/// the nodes, because the local clock may be wrong.
fn check_time(claims: &Claims, leeway_s: u32, now: Tick) -> Result<(), String> {
    let (now_s, leeway_s) = (Duration::from_millis(now.0).as_secs_f64(), f64::from(leeway_s));
    let timestamp = |claim: &str| {
        claims
            .get(claim)
            .map(|at| {
                at.as_f64().ok_or_else(|| format!("the token's `{claim}` claim is not a timestamp"))
            })
            .transpose()
    };
    if timestamp("exp")?.is_none_or(|expires_s| expires_s + leeway_s <= now_s) {
        return Err("the token has expired".to_owned());
    }
    if timestamp("nbf")?.is_some_and(|not_before_s| not_before_s - leeway_s > now_s) {
        return Err("the token is not valid yet".to_owned());
    }
    Ok(())
}

/// Verifies a token's signature, issuer, audience and validity period, and returns its claims.
fn verify_claims(
    issuer: &Issuer,
    header: &Header,
    keys: &[PublicKey],
    (token, now): (&str, Tick),
) -> Result<Claims, String> {
    let mut validation = Validation::new(to_library_algorithm(header.algorithm));
    validation.validate_exp = false;
    validation.set_issuer(&[&*issuer.issuer]);
    validation.set_audience(&issuer.audiences);
    validation.set_required_spec_claims(&["exp", "iss", "aud"]);
    let mut reason = format!("issuer `{}` has no key that matches the token", issuer.id);
    for key in keys.iter().filter(|key| header.matches_key(key) && key.signs_for(&issuer.issuer)) {
        let decoded = decoding_key(key)
            .and_then(|key| jsonwebtoken::decode::<Claims>(token, &key, &validation));
        match decoded {
            Ok(token) => {
                return check_time(&token.claims, issuer.leeway_s, now).map(|()| token.claims);
            }
            Err(error) => {
                reason = match error.kind() {
                    ErrorKind::InvalidSignature => {
                        format!("invalid token signature for issuer `{}`", issuer.id)
                    }
                    _other => format!("invalid token: {error}"),
                };
            }
        }
    }
    Err(reason)
}

fn decoding_key(key: &PublicKey) -> jsonwebtoken::errors::Result<DecodingKey> {
    match &key.numbers {
        KeyNumbers::Rsa { n, e } => DecodingKey::from_rsa_components(n, e),
        KeyNumbers::P256 { x, y } | KeyNumbers::P384 { x, y } => {
            DecodingKey::from_ec_components(x, y)
        }
        KeyNumbers::Ed25519 { x } => DecodingKey::from_ed_components(x),
    }
}

fn to_library_algorithm(algorithm: Algorithm) -> jsonwebtoken::Algorithm {
    use jsonwebtoken::Algorithm as Library;
    match algorithm {
        Algorithm::RS256 => Library::RS256,
        Algorithm::RS384 => Library::RS384,
        Algorithm::RS512 => Library::RS512,
        Algorithm::PS256 => Library::PS256,
        Algorithm::PS384 => Library::PS384,
        Algorithm::PS512 => Library::PS512,
        Algorithm::ES256 => Library::ES256,
        Algorithm::ES384 => Library::ES384,
        Algorithm::EdDSA => Library::EdDSA,
    }
}

/// Whether a token was issued to the application itself rather than to one of its users. Its `sub`
/// then names the application too (RFC 9068, section 2.2), which Auth0 suffixes with `@clients`.
/// Where `sub` names a service account instead, Keycloak adds `clientHost` and Entra can add
/// `idtyp`.
fn is_application_token(claims: &Claims, application: &str) -> bool {
    let names_itself = match claims.get("sub") {
        Some(sub) => sub
            .as_str()
            .is_some_and(|sub| sub.strip_suffix("@clients").unwrap_or(sub) == application),
        // AD FS omits `sub` from user tokens too, and Keycloak can. Such tokens have a session ID
        // or an authentication time.
        None => !claims.contains_key("sid") && !claims.contains_key("auth_time"),
    };
    names_itself
        || claims.contains_key("clientHost")
        || claims.get("idtyp").is_some_and(|kind| *kind == "app")
}

/// Whether a verification claim is present with any value other than true.
fn is_denied(claims: &Claims, claim: &str) -> bool {
    match claims.get(claim) {
        None | Some(Value::Bool(true)) => false,
        // Some issuers send booleans as strings.
        Some(Value::String(text)) => {
            text != "true" && !(claim == ENTRA_EMAIL_VERIFIED && text == "1")
        }
        Some(_) => true,
    }
}

/// Whether the claim is `email`, or a namespaced form such as `https://shop.example/email`.
fn is_email_claim(claim: &str) -> bool {
    claim.rsplit(['/', ':']).next() == Some("email")
}

/// Resolves the claims to a subject. The check decides later whether that subject exists.
fn resolve_subject(
    org: &OrgState,
    subject: &TokenSubject,
    claims: &Claims,
) -> Result<String, String> {
    let text = |claim: &str| match claims.get(claim) {
        Some(Value::String(text)) if !text.is_empty() => Ok(text.as_str()),
        Some(_) | None => Err(format!(
            "the token's `{claim}` claim, which identifies the caller, is missing, empty or not a \
             string"
        )),
    };
    // Such an issuer can no longer be configured, but one may already be stored.
    if let Some(claim) = subject.self_described_claim() {
        return Err(format!(
            "users can set the `{claim}` claim themselves: configure the issuer to identify \
             callers by another claim"
        ));
    }
    match subject {
        TokenSubject::User(claim) => {
            let user = text(claim)?;
            if is_denied(claims, &format!("{claim}_verified")) {
                return Err(format!("the issuer has not verified the token's `{claim}` claim"));
            }
            if !user.contains('@') {
                // An issuer may accept any text as an address, which must not pass for a user ID.
                if is_email_claim(claim) {
                    return Err(format!("the token's `{claim}` claim is not an email address"));
                }
                return Ok(format!("user:{user}"));
            }
            if subject.is_chosen() && text("email") != Ok(user) {
                return Err(format!(
                    "the `{claim}` claim looks like an email address, but may not be the \
                     caller's: configure the issuer with `--user email`"
                ));
            }
            // An unverified address is whatever its user typed in.
            if is_denied(claims, "email_verified") || is_denied(claims, ENTRA_EMAIL_VERIFIED) {
                return Err("the issuer has not verified the email address".to_owned());
            }
            let id = org.user_with_email(user).ok_or("no user has the token's email address")?;
            Ok(format!("user:{id}"))
        }
        TokenSubject::Till { store, till } => Ok(format!("till:{}/{}", text(store)?, text(till)?)),
        TokenSubject::Application(claim) => {
            let application = text(claim)?;
            if CLIENT_CLAIMS.contains(&&**claim) && !is_application_token(claims, application) {
                return Err(format!(
                    "cannot verify that the token belongs to the application itself: the \
                     `{claim}` claim also appears in the tokens of users who sign in through the \
                     application"
                ));
            }
            Ok(format!("application:{application}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn claims(json: &Value) -> Claims {
        json.as_object().expect("claims").clone()
    }

    #[test]
    fn only_bearer_access_tokens_are_accepted() {
        let logout = json!({"events": {"http://schemas.openid.net/event/backchannel-logout": {}}});
        for (kind, json, is_accepted) in [
            (None, json!({}), true),
            (Some("JWT"), json!({"events": "all"}), true),
            (Some("at+jwt"), json!({}), true),
            (Some("logout+jwt"), json!({}), false),
            (Some("application/Logout+JWT"), json!({}), false),
            (Some("dpop+jwt"), json!({}), false),
            (Some("secevent+jwt"), json!({}), false),
            (Some("JWT"), logout, false),
            (Some("at+jwt"), json!({"cnf": {"jkt": "x"}}), false),
        ] {
            assert_eq!(check_purpose(kind, &claims(&json)).is_ok(), is_accepted, "{kind:?} {json}");
        }
    }

    #[test]
    fn a_token_is_valid_from_nbf_until_exp() {
        let at = |json: Value| {
            check_time(&claims(&json), 60, Tick(1_000_000))
                .map_err(|reason| reason.contains("expired"))
        };
        assert_eq!(at(json!({"exp": 941})), Ok(()));
        assert_eq!(at(json!({"exp": 940.0})), Err(true));
        assert_eq!(at(json!({"exp": "2000"})), Err(false));
        assert_eq!(at(json!({})), Err(true));
        assert_eq!(at(json!({"exp": 2_000, "nbf": 1_060})), Ok(()));
        assert_eq!(at(json!({"exp": 2_000, "nbf": 1_061})), Err(false));
    }

    #[test]
    fn a_user_token_obtained_through_an_application_is_not_an_application_token() {
        for (json, own) in [
            (json!({}), true),
            (json!({"sub": "erp"}), true),
            (json!({"sub": "erp@clients"}), true),
            (json!({"sub": "5f2c", "clientHost": "10.0.0.9"}), true),
            (json!({"sub": "5f2c", "idtyp": "app"}), true),
            (json!({"sub": "ann"}), false),
            (json!({"sub": "ann", "idtyp": "user"}), false),
            (json!({"sub": null}), false),
            (json!({"sid": "8a41"}), false),
            (
                json!({
                    "appid": "erp",
                    "email": "ann@example.com",
                    "auth_time": "2026-02-13T08:27:46.918Z",
                }),
                false,
            ),
        ] {
            assert_eq!(is_application_token(&claims(&json), "erp"), own, "{json}");
        }
    }
}
