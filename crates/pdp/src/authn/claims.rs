//! Reads the claims of a verified token, and finds the subject that they name.

use std::borrow::Cow;

use bailiwick_policy::issuer::{EmailVerification, Issuer, TokenSubject, is_email_claim};
use bailiwick_policy::state::OrgState;
use serde_json::{Map, Value};

/// Claims that name the application through which a token was obtained. The tokens of users who
/// signed in through that application carry them too.
const CLIENT_CLAIMS: [&str; 4] = ["azp", "client_id", "cid", "appid"];

/// Entra ID's counterpart of `email_verified`: whether the address's domain owner is verified.
const ENTRA_EMAIL_VERIFIED: &str = "xms_edov";

pub(super) type Claims = Map<String, Value>;

/// Finds a claim by its exact name, or else by a path of names that are joined by dots. The names
/// in a path can contain dots themselves, as in `kubernetes.io.serviceaccount.uid`.
pub(super) fn find<'a>(claims: &'a Claims, name: &str) -> Option<&'a Value> {
    claims.get(name).or_else(|| {
        name.rmatch_indices('.').find_map(|(at, _)| {
            let (outer, inner) = name.split_at_checked(at)?;
            find(claims.get(outer)?.as_object()?, inner.strip_prefix('.')?)
        })
    })
}

/// Whether a claim equals `wanted`, or is a list that contains it.
pub(super) fn contains(claims: &Claims, name: &str, wanted: &str) -> bool {
    match find(claims, name) {
        Some(Value::String(one)) => one == wanted,
        Some(Value::Array(several)) => several.iter().any(|one| one.as_str() == Some(wanted)),
        Some(_) | None => false,
    }
}

/// Resolves the claims to a subject. The check decides later whether that subject exists.
pub(super) fn subject(org: &OrgState, issuer: &Issuer, claims: &Claims) -> Result<String, String> {
    match &issuer.subject {
        TokenSubject::User(claim) => Ok(format!("user:{}", user(org, issuer, claim, claims)?)),
        TokenSubject::Till { store, till } => {
            check_not_self_described(issuer)?;
            Ok(format!("till:{}/{}", identifier(claims, store)?, identifier(claims, till)?))
        }
        TokenSubject::Application(claim) => {
            check_not_self_described(issuer)?;
            let name = identifier(claims, claim)?;
            if CLIENT_CLAIMS.contains(&&**claim) && !is_application_token(claims, &name) {
                return Err(format!(
                    "cannot verify that the token belongs to the application itself: the \
                     `{claim}` claim also appears in the tokens of users who sign in through the \
                     application"
                ));
            }
            let id = org.attachments.application_with_external_id(&name);
            Ok(format!("application:{}", id.map_or(&*name, |id| id.as_str())))
        }
    }
}

/// The ID of the user whom `claim` names by ID, external ID or email address. The user may not
/// exist.
pub(super) fn user(
    org: &OrgState,
    issuer: &Issuer,
    claim: &str,
    claims: &Claims,
) -> Result<String, String> {
    check_not_self_described(issuer)?;
    let name = identifier(claims, claim)?;
    if flag(claims, &format!("{claim}_verified")) == Some(false) {
        return Err(format!("the issuer has not verified the token's `{claim}` claim"));
    }
    let by_external_id = org.user_by_external_id(&name).map(|id| id.as_str());
    if !name.contains('@') {
        // An issuer may accept any text as an address, which must not pass for a user ID.
        if is_email_claim(claim) {
            return Err(format!("the token's `{claim}` claim is not an email address"));
        }
        return Ok(by_external_id.unwrap_or(&name).to_owned());
    }
    if issuer.subject.is_chosen() && claims.get("email").and_then(Value::as_str) != Some(&*name) {
        return Err(format!(
            "the `{claim}` claim looks like an email address, but may not be the caller's: \
             configure the issuer with `--user email`"
        ));
    }
    // An unverified address is whatever its user typed in.
    if email_flags(claims).any(|is_verified| !is_verified) {
        return Err("the issuer has not verified the email address".to_owned());
    }
    let verification = org.issuer_options(&issuer.id).email_verification;
    if verification == EmailVerification::Required && !is_marked_verified(claims, claim, &name) {
        return Err(format!(
            "the token does not mark the email address in `{claim}` as verified: have the \
             provider add `email_verified`, identify users by an ID instead, or, if the provider \
             verifies every address, set issuer `{}` to `--email-verification vouched`",
            issuer.id
        ));
    }
    let by_email = org.user_with_email(&name).map(|id| &**id);
    if org.hides_namesake(&name)
        || by_email.zip(by_external_id).is_some_and(|(one, other)| one != other)
    {
        return Err("the token's email address identifies more than one user".to_owned());
    }
    Ok(by_email.or(by_external_id).ok_or("no user has the token's email address")?.to_owned())
}

/// Such an issuer can no longer be configured, but one may already be stored.
fn check_not_self_described(issuer: &Issuer) -> Result<(), String> {
    issuer.subject.self_described_claim().map_or(Ok(()), |claim| {
        Err(format!(
            "users can set the `{claim}` claim themselves: configure the issuer to identify \
             callers by another claim"
        ))
    })
}

/// The text of a claim that identifies the caller.
fn identifier<'a>(claims: &'a Claims, claim: &str) -> Result<Cow<'a, str>, String> {
    match find(claims, claim) {
        Some(Value::String(text)) if !text.is_empty() => Ok(Cow::Borrowed(text)),
        Some(Value::Number(number)) if !number.is_f64() => Ok(Cow::Owned(number.to_string())),
        Some(_) | None => Err(format!(
            "the token's `{claim}` claim, which identifies the caller, is missing, empty or not a \
             string or whole number"
        )),
    }
}

/// The value of a verification claim, if it is present. Anything other than true counts as false.
fn flag(claims: &Claims, claim: &str) -> Option<bool> {
    Some(match find(claims, claim)? {
        Value::Bool(value) => *value,
        // Some issuers send booleans as strings.
        Value::String(text) => text == "true" || (claim == ENTRA_EMAIL_VERIFIED && text == "1"),
        _other => false,
    })
}

/// The values of the standard claims that say whether the token's `email` is verified.
fn email_flags(claims: &Claims) -> impl Iterator<Item = bool> {
    ["email_verified", ENTRA_EMAIL_VERIFIED].into_iter().filter_map(|claim| flag(claims, claim))
}

/// Whether the token marks the address in `claim` as verified. The standard claims describe the
/// `email` claim, so they say nothing about a different address in another claim.
fn is_marked_verified(claims: &Claims, claim: &str, address: &str) -> bool {
    let is_tokens_email = match claims.get("email") {
        Some(email) => email.as_str().is_some_and(|email| email.eq_ignore_ascii_case(address)),
        None => is_email_claim(claim),
    };
    flag(claims, &format!("{claim}_verified")) == Some(true)
        || (is_tokens_email && email_flags(claims).any(|is_verified| is_verified))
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

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn claims(json: &Value) -> Claims {
        json.as_object().expect("claims").clone()
    }

    #[test]
    fn an_exact_name_takes_precedence_over_a_path() {
        let claims = claims(&json!({
            "a.b": "exact",
            "a": {"b": "nested", "c": {"d": 7}, "list": ["x"]},
            "kubernetes.io": {"serviceaccount": {"uid": "u1"}},
            "https://shop.example/staff": {"number": 1.5, "id.v2": "s2"},
        }));
        for (name, expected) in [
            ("a.b", Some("exact")),
            ("a.c.d", Some("7")),
            ("kubernetes.io.serviceaccount.uid", Some("u1")),
            ("https://shop.example/staff.id.v2", Some("s2")),
            ("https://shop.example/staff.number", None),
            ("a.c", None),
            ("a.list.0", None),
            ("a.", None),
            (".a", None),
        ] {
            assert_eq!(identifier(&claims, name).ok().as_deref(), expected, "{name}");
        }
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
