//! Reads the JSON Web Key Sets that issuers publish.

use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value;

use super::{Algorithm, KeyNumbers, PublicKey};
use crate::name::abbreviate;

/// A JSON Web Key Set (RFC 7517), as issuers publish it.
#[derive(Debug, Deserialize)]
pub struct KeySet {
    /// Each key is parsed on its own, so that a malformed one is skipped (RFC 7517, section 5).
    keys: Vec<Value>,
}

#[derive(Debug, Deserialize)]
struct JsonWebKey {
    kty: Arc<str>,
    kid: Option<Arc<str>>,
    #[serde(rename = "use")]
    purpose: Option<Arc<str>>,
    alg: Option<Arc<str>>,
    crv: Option<Arc<str>>,
    n: Option<Arc<str>>,
    e: Option<Arc<str>>,
    x: Option<Arc<str>>,
    y: Option<Arc<str>>,
    issuer: Option<Arc<str>>,
    /// Only a private key has it.
    d: Option<serde::de::IgnoredAny>,
}

impl KeySet {
    /// Drops the public keys for encryption, which providers such as Keycloak publish in the same set.
    pub fn without_encryption_keys(mut self) -> Self {
        self.keys
            .retain(|key| key.get("use").is_none_or(|it| it != "enc") || key.get("d").is_some());
        self
    }

    /// The keys that tokens can be verified with, and why the others can't.
    pub fn read(self) -> (Vec<PublicKey>, Vec<String>) {
        let (mut keys, mut others) = (Vec::new(), Vec::new());
        for (at, key) in self.keys.into_iter().enumerate() {
            let name = key.get("kid").and_then(Value::as_str).map_or_else(
                || format!("key {}", at + 1),
                |id| format!("key `{}`", abbreviate(id)),
            );
            let parsed = serde_json::from_value(key).map_err(|error| error.to_string());
            match parsed.and_then(JsonWebKey::public) {
                Ok(key) => keys.push(key),
                Err(why) => others.push(format!("{name}: {why}")),
            }
        }
        (keys, others)
    }
}

impl JsonWebKey {
    fn public(self) -> Result<PublicKey, String> {
        if self.d.is_some() {
            return Err(
                "this is a private key and must now be considered compromised: rotate it at \
                 the issuer, and provide only the public key"
                    .to_owned(),
            );
        }
        if self.purpose.as_deref().is_some_and(|purpose| purpose != "sig") {
            return Err("the key is not a signing key".to_owned());
        }
        let [n, e, x, y] = [self.n, self.e, self.x, self.y].map(|it| it.as_deref().map(base64url));
        let numbers = match (&*self.kty, self.crv.as_deref(), n, e, x, y) {
            ("RSA", _, Some(n), Some(e), _, _) => KeyNumbers::Rsa { n, e },
            ("EC", Some("P-256"), _, _, Some(x), Some(y)) => KeyNumbers::P256 { x, y },
            ("EC", Some("P-384"), _, _, Some(x), Some(y)) => KeyNumbers::P384 { x, y },
            ("OKP", Some("Ed25519"), _, _, Some(x), _) => KeyNumbers::Ed25519 { x },
            ("oct", ..) => return Err("symmetric keys are not supported".to_owned()),
            _other => {
                return Err(
                    "the key type is unsupported or a parameter is missing: expected RSA, EC \
                 (P-256 or P-384) or Ed25519"
                        .to_owned(),
                );
            }
        };
        let algorithm = self.alg.map(|alg| alg.parse::<Algorithm>()).transpose()?;
        let key = PublicKey { id: self.kid, algorithm, numbers, issuer: self.issuer };
        key.fault().map_or(Ok(key), |why| Err(why.to_owned()))
    }
}

/// Some issuers pad their numbers, or use the standard base64 alphabet.
fn base64url(number: &str) -> Arc<str> {
    number.trim_end_matches('=').replace('+', "-").replace('/', "_").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(keys: serde_json::Value) -> (Vec<PublicKey>, Vec<String>) {
        serde_json::from_value::<KeySet>(serde_json::json!({"keys": keys})).expect("a set").read()
    }

    /// As in Microsoft's shared set, whose keys of consumers sign nothing for companies.
    #[test]
    fn a_key_of_one_tenant_signs_nothing_for_another() {
        let tenant = |id: &str| format!("https://login.microsoftonline.com/{id}/v2.0");
        let (consumers, company) =
            ("9188040d-6c67-4c5b-b112-36a304b66dad", "72f988bf-86f1-41af-91ab-2d7cd011db47");
        let signs = |own: Option<String>, issuer: &str| {
            let key = serde_json::json!({"kty": "OKP", "crv": "Ed25519", "x": "b".repeat(43), "issuer": own});
            read(serde_json::json!([key])).0.iter().all(|key| key.signs_for(issuer))
        };
        assert!(
            signs(None, &tenant(company))
                && signs(Some(tenant("{tenantid}")), &tenant(company))
                && signs(Some(tenant(company)), &tenant(company))
        );
        assert!(
            signs(Some(tenant(company)), &format!("https://sts.windows.net/{company}/")),
            "the older kind of its tokens"
        );
        assert!(!signs(Some(tenant(consumers)), &tenant(company)));
    }

    #[test]
    fn of_a_set_only_public_keys_for_signatures_are_taken() {
        let (n, x) = ("a".repeat(342), "b".repeat(43));
        let (keys, others) = read(serde_json::json!([
            {"kty": "RSA", "kid": "r1", "use": "sig", "alg": "RS256", "n": n, "e": "AQAB", "x5c": ["ignored"]},
            {"kty": "EC", "crv": "P-256", "x": x, "y": x},
            {"kty": "OKP", "crv": "Ed25519", "kid": "o1", "x": x},
            {"kty": "oct", "kid": "shared", "k": "c2VjcmV0"},
            {"kty": "RSA", "kid": "private", "n": n, "e": "AQAB", "d": "x"},
            {"kty": "RSA", "kid": "enc", "use": "enc", "n": n, "e": "AQAB"},
            {"kty": "RSA", "kid": "short", "n": "a".repeat(171), "e": "AQAB"},
            {"kty": "RSA", "kid": "odd", "alg": "HS256", "n": n, "e": "AQAB"},
            {"kty": "EC", "kid": "other", "alg": "RS256", "crv": "P-256", "x": x, "y": x},
        ]));
        let ids: Vec<_> = keys.iter().map(|key| key.id.as_deref()).collect();
        assert_eq!(ids, [Some("r1"), None, Some("o1")]);
        assert_eq!(keys[0].algorithm, Some(Algorithm::RS256));
        let named: Vec<&str> = others.iter().filter_map(|why| why.split('`').nth(1)).collect();
        assert_eq!(named, ["shared", "private", "enc", "short", "odd", "other"], "{others:?}");
    }

    #[test]
    fn only_public_encryption_keys_are_dropped() {
        let keys = serde_json::json!({"keys": [
            {"kty": "RSA", "kid": "public", "use": "enc", "n": "a".repeat(342), "e": "AQAB"},
            {"kty": "RSA", "kid": "private", "use": "enc", "d": "x"},
        ]});
        let set: KeySet = serde_json::from_value(keys).expect("a set");

        let (_, others) = set.without_encryption_keys().read();
        assert!(matches!(&others[..], [only] if only.contains("compromised")), "{others:?}");
    }

    #[test]
    fn a_malformed_key_is_skipped_and_padding_is_tolerated() {
        let (keys, others) = read(serde_json::json!([
            {"kty": "OKP", "crv": "Ed25519", "kid": 7, "x": "b".repeat(43)},
            "not a key",
            {"kid": "untyped"},
            {"kty": "RSA", "kid": "padded", "n": format!("{}+/==", "a".repeat(340)), "e": "AQAB"},
        ]));
        let n = format!("{}-_", "a".repeat(340)).into();
        let numbers: Vec<_> = keys.into_iter().map(|key| key.numbers).collect();
        assert_eq!(numbers, [KeyNumbers::Rsa { n, e: "AQAB".into() }]);
        let names: Vec<_> = others.iter().filter_map(|why| why.split(':').next()).collect();
        assert_eq!(names, ["key 1", "key 2", "key `untyped`"]);
    }
}
