//! Issuers: the identity providers whose tokens (JWT) an org trusts, and how a token names the
//! caller.
//!
//! A gateway forwards its caller's token. The records here say which tokens are valid; a node
//! verifies them. Only public keys can be stored, so nothing here could sign a token.

mod key_set;
mod options;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::ids::IssuerId;
use crate::name::abbreviate;
pub use key_set::KeySet;
pub use options::*;

/// An identity provider of an org. A token is valid if it has the issuer's signature and name, one
/// of the audiences, and an expiry time in the future.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Issuer {
    pub id: IssuerId,
    /// Value of the claim `iss`, compared exactly.
    pub issuer: Arc<str>,
    /// Accepted values of the claim `aud`, sorted. Without them, tokens made for other services
    /// would be accepted.
    pub audiences: Vec<Arc<str>>,
    /// Where its public keys are.
    pub keys: KeySource,
    /// Accepted signature algorithms, sorted.
    pub algorithms: Vec<Algorithm>,
    /// How tokens name the caller.
    pub subject: TokenSubject,
    /// Seconds by which its clock may differ from a node's.
    pub leeway_s: u32,
}

impl KeySource {
    /// The discovery document of the issuer with this `iss` value (OpenID Connect Discovery 1.0,
    /// section 4).
    pub fn discovery(issuer: &str) -> Self {
        Self::Url(
            format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/')).into(),
        )
    }
}

impl Issuer {
    pub fn names_users_by_id(&self) -> bool {
        matches!(&self.subject, TokenSubject::User(claim) if !is_email_claim(claim))
    }

    /// Returns the issuer with its lists sorted and without duplicates, as they are stored.
    pub fn in_order(mut self) -> Self {
        self.audiences.sort();
        self.audiences.dedup();
        self.algorithms.sort();
        self.algorithms.dedup();
        self
    }
}

/// Where public keys come from.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeySource {
    /// The HTTPS URL of a JSON Web Key Set or of an OpenID Connect discovery document, on a host
    /// that the platform allows. Nodes fetch it periodically.
    Url(Arc<str>),
    /// Keys given in the command, valid until another command replaces them.
    Fixed(Vec<PublicKey>),
}

/// A public key of an issuer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PublicKey {
    /// The key's id, which tokens name in the header `kid`.
    pub id: Option<Arc<str>>,
    /// The only algorithm that the key may be used with; `None` allows every algorithm that fits
    /// the key.
    pub algorithm: Option<Algorithm>,
    pub numbers: KeyNumbers,
    /// Whose it is, if the set says so. Microsoft has keys of several tenants in one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<Arc<str>>,
}

/// The numbers of a public key, each in base64url without padding, as in RFC 7518.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeyNumbers {
    /// Modulus and exponent.
    Rsa {
        n: Arc<str>,
        e: Arc<str>,
    },
    /// A point on P-256.
    P256 {
        x: Arc<str>,
        y: Arc<str>,
    },
    /// A point on P-384.
    P384 {
        x: Arc<str>,
        y: Arc<str>,
    },
    Ed25519 {
        x: Arc<str>,
    },
}

/// A signature algorithm. The value `none` and algorithms with a shared secret can't be expressed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Algorithm {
    RS256,
    RS384,
    RS512,
    PS256,
    PS384,
    PS512,
    ES256,
    ES384,
    EdDSA,
}

impl Algorithm {
    /// All.
    pub const ALL: [Self; 9] = [
        Self::RS256,
        Self::RS384,
        Self::RS512,
        Self::PS256,
        Self::PS384,
        Self::PS512,
        Self::ES256,
        Self::ES384,
        Self::EdDSA,
    ];

    /// Returns the algorithm's name in a token's header.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::RS256 => "RS256",
            Self::RS384 => "RS384",
            Self::RS512 => "RS512",
            Self::PS256 => "PS256",
            Self::PS384 => "PS384",
            Self::PS512 => "PS512",
            Self::ES256 => "ES256",
            Self::ES384 => "ES384",
            Self::EdDSA => "EdDSA",
        }
    }

    /// Whether a key is of the kind that this algorithm needs.
    pub fn fits(self, numbers: &KeyNumbers) -> bool {
        match self {
            Self::RS256 | Self::RS384 | Self::RS512 | Self::PS256 | Self::PS384 | Self::PS512 => {
                matches!(numbers, KeyNumbers::Rsa { .. })
            }
            Self::ES256 => matches!(numbers, KeyNumbers::P256 { .. }),
            Self::ES384 => matches!(numbers, KeyNumbers::P384 { .. }),
            Self::EdDSA => matches!(numbers, KeyNumbers::Ed25519 { .. }),
        }
    }
}

impl std::fmt::Display for Algorithm {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.as_str())
    }
}

impl std::str::FromStr for Algorithm {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|known| known.as_str() == text).ok_or_else(|| {
            let all = Self::ALL.map(Self::as_str).join(", ");
            format!("unsupported signature algorithm `{}`: expected one of {all}", abbreviate(text))
        })
    }
}

/// Claims that people fill in about themselves (OpenID Connect Core 1.0, section 5.1).
const SELF_DESCRIBED: [&str; 8] = [
    "name",
    "given_name",
    "family_name",
    "middle_name",
    "nickname",
    "profile",
    "picture",
    "website",
];

/// Claims that people can change at some issuers, so that the value may be another user's id or
/// address.
const CHOSEN: [&str; 2] = ["preferred_username", "username"];

/// The claims in which Entra ID and Okta put a user's immutable ID. `sub` is not among them,
/// because it holds the user's login in Okta's access tokens.
const OPAQUE_IDS: [&str; 2] = ["oid", "uid"];

/// The kind of caller that an issuer's tokens name, and the claims that identify the caller. An
/// issuer has exactly one kind. If a missing claim turned a user into an application, users could
/// choose whose access they have.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TokenSubject {
    /// A user, by a claim that holds their id or their e-mail address.
    User(Arc<str>),
    /// A till, by a claim for its store and one for its code there.
    Till { store: Arc<str>, till: Arc<str> },
    /// An application, by a claim that holds its id: often `azp` or `client_id`.
    Application(Arc<str>),
}

impl TokenSubject {
    /// Returns the claims that identify the caller.
    pub fn claims(&self) -> Vec<&Arc<str>> {
        match self {
            Self::User(claim) | Self::Application(claim) => vec![claim],
            Self::Till { store, till } => vec![store, till],
        }
    }

    /// Returns a claim that is to identify the caller, but holds what people say about themselves.
    /// With it, anybody could call as anybody else.
    pub fn self_described_claim(&self) -> Option<&str> {
        self.claims().into_iter().map(|claim| &**claim).find(|claim| SELF_DESCRIBED.contains(claim))
    }

    /// Whether users are identified by a claim that may hold an email address.
    pub fn may_hold_email(&self) -> bool {
        matches!(self, Self::User(claim) if !OPAQUE_IDS.contains(&&**claim))
    }

    /// Returns whether users are identified by a claim that they may be able to change.
    pub fn is_chosen(&self) -> bool {
        matches!(self, Self::User(claim) if CHOSEN.contains(&&**claim))
    }
}

/// Whether a claim is `email`, or a namespaced or nested form such as `https://shop.example/email`.
pub fn is_email_claim(claim: &str) -> bool {
    claim.rsplit(['/', ':', '.']).next() == Some("email")
}

impl std::fmt::Display for TokenSubject {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::User(claim) => write!(f, "user:{{{claim}}}"),
            Self::Till { store, till } => write!(f, "till:{{{store}}}/{{{till}}}"),
            Self::Application(claim) => write!(f, "application:{{{claim}}}"),
        }
    }
}

/// Returns the host of a key set's address, with its port if it has one. The address must be so
/// plain that every program reads the same host from it.
pub fn host_of(url: &str) -> Result<&str, &'static str> {
    let rest = url.strip_prefix("https://").ok_or("the URL must start with `https://`")?;
    let host = rest.split('/').next().unwrap_or_default();
    if host.is_empty()
        || !host.bytes().all(|b| {
            b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b'.' | b'-' | b':')
        })
    {
        return Err("the host must be a lower-case name, with an optional port");
    }
    if !url.bytes().all(|b| b.is_ascii_graphic() && !matches!(b, b'\\' | b'#')) {
        return Err("the URL must contain only visible ASCII characters other than `\\` and `#`");
    }
    Ok(host)
}

impl PublicKey {
    /// Whether it may sign tokens of an issuer, given by the value of `iss`. A key of one tenant,
    /// whose id is in the address, may not sign those of another.
    pub fn signs_for(&self, issuer: &str) -> bool {
        let is_id = |part: &&str| {
            part.len() == 36 && part.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
        };
        let tenant = self.issuer.as_deref().and_then(|own| own.split('/').find(is_id));
        tenant.is_none_or(|tenant| issuer.split('/').any(|part| part.eq_ignore_ascii_case(tenant)))
    }

    /// Returns why the key can't be trusted; `None` if it can.
    pub fn fault(&self) -> Option<&'static str> {
        let is_number = |text: &str, chars: std::ops::RangeInclusive<usize>| {
            chars.contains(&text.len())
                && text.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_'))
        };
        let whole = match &self.numbers {
            // 2048 to 8192 bits.
            KeyNumbers::Rsa { n, e } => is_number(n, 342..=1_366) && is_number(e, 1..=8),
            KeyNumbers::P256 { x, y } => is_number(x, 43..=43) && is_number(y, 43..=43),
            KeyNumbers::P384 { x, y } => is_number(x, 64..=64) && is_number(y, 64..=64),
            KeyNumbers::Ed25519 { x } => is_number(x, 43..=43),
        };
        if !whole {
            return Some(
                "the key's parameters have the wrong length or are not base64url; an RSA key \
                 must have 2048 to 8192 bits",
            );
        }
        if self.algorithm.is_some_and(|algorithm| !algorithm.fits(&self.numbers)) {
            return Some("the key's algorithm does not match its type");
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_read_one_way_only() {
        assert_eq!(
            host_of("https://login.example.com/.well-known/jwks.json"),
            Ok("login.example.com")
        );
        assert_eq!(
            host_of("https://login.example.com:8443/keys?v=1"),
            Ok("login.example.com:8443")
        );
        assert_eq!(host_of("https://a/jwk/securetoken@system.example"), Ok("a"));
        for wrong in [
            "http://login.example.com/",
            "https://",
            "https:///keys",
            "https://Login.example.com/",
            "https://a@b/",
            "https://a\\@b/",
            "https://a/#@b",
            "https://[::1]/",
            "https://a b/",
            "https://a?.b/",
            "https://a\n/",
            "//a/",
            " https://a/",
            "https://é.example/",
        ] {
            assert!(host_of(wrong).is_err(), "{wrong}");
        }
    }
}
