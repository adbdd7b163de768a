//! Validates the tokens of identity providers: finds the issuer and verifies the token.
//!
//! Until its signature is verified, a token is untrusted input. It selects one of the issuers that
//! the org trusts, but cannot introduce an algorithm or a key: each issuer has its own, and any
//! mismatch rejects the token.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_policy::ids::{OrgCode, Tick};
use bailiwick_policy::issuer::{
    Algorithm, Issuer, IssuerOptions, KeyNumbers, KeySource, PublicKey, host_of,
};
use bailiwick_policy::state::OrgState;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{DecodingKey, Validation};
use serde_json::Value;

use super::Authenticated;
use super::claims::{self, Claims};
use crate::admission::{Tenant, Work};
use crate::consistency::time_left;
use crate::gateway::Refusal;
use crate::{Error, Pdp};

/// Maximum size of a JWT.
// limits.md: gateways
const TOKEN_BYTES_MAX: usize = 16 * 1_024;

/// The `typ` values of tokens that are not access tokens.
const OTHER_TYPES: [&str; 3] = ["logout+jwt", "dpop+jwt", "secevent+jwt"];

/// Whether a bearer token has the shape of a JWT. Bailiwick's own keys contain no dot.
pub fn is_jwt(text: &str) -> bool {
    text.split('.').count() == 3
}

/// What a token is presented for. Each purpose has its own audiences.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    /// A call through a gateway.
    Call,
    /// A sign-in to Bailiwick itself.
    SignIn,
}

/// The result of verifying a token with the keys at hand.
pub(super) enum Verification<T> {
    Valid(T),
    /// The token may be signed with a key that has not been fetched from `url` yet. If fetching
    /// does not help, the call is refused with `otherwise`.
    UnknownKey {
        url: Arc<str>,
        otherwise: Refusal,
    },
}

impl Pdp {
    /// Verifies a token and returns its subject. Waits until `deadline` at most for an unknown key.
    pub(crate) async fn subject_of_jwt(
        &self,
        gateway: &Authenticated,
        org: &OrgCode,
        token: &str,
        deadline: Instant,
    ) -> Result<String, Refusal> {
        let verify = || self.verify(org, token, Purpose::Call, claims::subject);
        let url = match verify()? {
            Verification::Valid(subject) => return Ok(subject),
            Verification::UnknownKey { url, .. } => url,
        };
        // Anyone can name an unknown key, so waiting for it counts against the gateway's quota.
        let tenant = Tenant::from_viewer(gateway);
        let _memory = self.admission().reserve_memory(tenant, token.len()).map_err(Error::from)?;
        let _permit = self.acquire(tenant, Work::Remote, time_left(deadline)).await?;
        self.verify_after_fetch(&url, deadline, verify).await
    }

    /// Fetches the key set at `url`, and verifies a token again.
    pub(super) async fn verify_after_fetch<T>(
        &self,
        url: &str,
        deadline: Instant,
        verify: impl FnOnce() -> Result<Verification<T>, Refusal>,
    ) -> Result<T, Refusal> {
        let is_current = self.0.key_sets.refresh(url, time_left(deadline)).await;
        // The issuer or the user may have changed during the wait, so everything is verified again.
        match verify()? {
            Verification::Valid(result) => Ok(result),
            Verification::UnknownKey { otherwise, .. } if is_current => Err(otherwise),
            // Clients discard a token on 401, and this one may prove valid in a moment.
            Verification::UnknownKey { .. } => Err(Refusal::issuer_unavailable(
                "the keys of the token's issuer are being fetched: retry",
            )),
        }
    }

    /// Verifies a token with the keys at hand, and passes its claims to `read`.
    pub(super) fn verify<T>(
        &self,
        org: &OrgCode,
        token: &str,
        purpose: Purpose,
        read: fn(&OrgState, &Issuer, &Claims) -> Result<T, String>,
    ) -> Result<Verification<T>, Refusal> {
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
        let (issuer, header) = find_issuer(org, token, purpose).map_err(refuse)?;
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
                let status = self.0.key_sets.status(issuer, url, &view.state.platform);
                let Some(keys) = status.keys else {
                    let id = &issuer.id;
                    let message = status.problem.map_or_else(
                        || format!("the keys of issuer `{id}` have not been fetched yet"),
                        |problem| {
                            format!("cannot fetch the keys of issuer `{id}`: {}", problem.cause)
                        },
                    );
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
        read(org, issuer, &claims).map(Verification::Valid).map_err(refuse)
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
fn find_issuer<'a>(
    org: &'a OrgState,
    token: &str,
    purpose: Purpose,
) -> Result<(&'a Issuer, Header), String> {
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
    let mut known = org.issuers().iter().filter(|issuer| *issuer.issuer == *name).peekable();
    if known.peek().is_none() {
        return Err("the organisation does not trust the token's issuer (`iss`)".to_owned());
    }
    let marked = marked_kind(header.typ.as_deref(), &claims);
    let mut matching = known
        .filter(|issuer| purpose.accepts(issuer, org.issuer_options(&issuer.id), &claims, marked));
    let issuer = match (matching.next(), matching.next()) {
        (Some(one), None) => one,
        (None, _) => return Err(purpose.explain_mismatch(org, name)),
        (Some(_), Some(_)) => {
            return Err(
                "ambiguous token: its `iss` and audience match more than one configured issuer"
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

/// A kind of token that some providers mark as such.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Access,
    Id,
}

/// Reads the mark of RFC 9068, Cognito (`token_use`) or Keycloak (the `typ` claim).
fn marked_kind(header_type: Option<&str>, claims: &Claims) -> Option<Kind> {
    let header_type = header_type.unwrap_or_default().to_ascii_lowercase();
    let claim = |name: &str| claims.get(name).and_then(Value::as_str);
    match (header_type.as_str(), claim("token_use"), claim("typ")) {
        ("at+jwt" | "application/at+jwt", ..) | (_, Some("access"), _) | (.., Some("Bearer")) => {
            Some(Kind::Access)
        }
        (_, Some("id"), _) | (.., Some("ID")) => Some(Kind::Id),
        _unmarked => None,
    }
}

impl Purpose {
    /// Whether a token was issued for this purpose, according to one issuer's audiences.
    fn accepts(
        self,
        issuer: &Issuer,
        options: &IssuerOptions,
        claims: &Claims,
        marked: Option<Kind>,
    ) -> bool {
        match (self, &options.sign_in) {
            // A claim such as `azp` names the client in its ID tokens too.
            (Self::Call, _) if options.audience_claim.is_some() && marked == Some(Kind::Id) => {
                false
            }
            (Self::Call, _) => issuer
                .gateway_audiences()
                .any(|audience| claims::contains(claims, options.audience_claim(), audience)),
            // A token that another client obtained may list this one as an audience.
            (Self::SignIn, Some(sign_in)) => {
                marked != Some(Kind::Access)
                    && claims::contains(claims, "aud", &sign_in.client_id)
                    && claims.get("azp").is_none_or(|client| *client == *sign_in.client_id)
            }
            (Self::SignIn, None) => false,
        }
    }

    /// Explains why no issuer with this `iss` value accepts a token.
    fn explain_mismatch(self, org: &OrgState, name: &str) -> String {
        if matches!(self, Self::SignIn) {
            return "the token is not an ID token for a sign-in client of its issuer".to_owned();
        }
        let issuers = org.issuers().iter().filter(|issuer| *issuer.issuer == *name);
        let claims: BTreeSet<&str> =
            issuers.map(|issuer| org.issuer_options(&issuer.id).audience_claim()).collect();
        format!(
            "the token's audience (`{}`) does not match any audience configured for its issuer, \
             or the token is not an access token",
            Vec::from_iter(claims).join("` or `")
        )
    }
}

/// Rejects tokens that are neither access nor ID tokens. Also rejects sender-constrained tokens,
/// because a request does not prove possession of the key.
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

/// Verifies a token's signature, issuer and validity period, and returns its claims. The audience
/// was compared when the issuer was selected.
fn verify_claims(
    issuer: &Issuer,
    header: &Header,
    keys: &[PublicKey],
    (token, now): (&str, Tick),
) -> Result<Claims, String> {
    let mut validation = Validation::new(to_library_algorithm(header.algorithm));
    validation.validate_exp = false;
    validation.set_issuer(&[&*issuer.issuer]);
    validation.validate_aud = false;
    validation.set_required_spec_claims(&["exp", "iss"]);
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
}
