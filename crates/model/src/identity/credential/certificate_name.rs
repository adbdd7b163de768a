//! The names in certificates to which a credential can be bound.

use std::fmt;
use std::str::FromStr;

use sha2::{Digest, Sha256};

use crate::limits::NAME_CHARS_MAX;
use crate::name::{Name, abbreviate};
use crate::object::Secret;

/// A name that a certificate can contain, such as `DNS:gateway.example`. A credential that is bound
/// to one has the name as its label, and the name's hash as its certificate fingerprint.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CertificateName {
    text: Name,
    hash: [u8; 32],
}

/// Why a text is not a certificate name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvalidCertificateName {
    text: String,
    cause: String,
}

impl fmt::Display for InvalidCertificateName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invalid certificate name `{}`: {}", self.text, self.cause)
    }
}

impl std::error::Error for InvalidCertificateName {}

impl CertificateName {
    /// The label of a credential that is bound to this name.
    pub fn label(&self) -> &Name {
        &self.text
    }

    /// The secret of a credential that is bound to this name.
    pub fn secret(&self) -> Secret {
        Secret::CertificateFingerprint(self.hash)
    }

    /// The name to which a credential with this label and secret is bound.
    pub fn bound_by(label: &Name, secret: &Secret) -> Option<Self> {
        let Secret::CertificateFingerprint(hash) = secret else { return None };
        (name_hash(label) == *hash).then(|| Self { text: label.clone(), hash: *hash })
    }
}

impl FromStr for CertificateName {
    type Err = InvalidCertificateName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = |cause: &str| InvalidCertificateName {
            text: abbreviate(text),
            cause: cause.to_owned(),
        };
        let unknown_type = || {
            invalid("start it with `DNS:`, `URI:`, `EMAIL:` or `CN:`, as in `DNS:gateway.example`")
        };
        let (kind, value) = text.split_once(':').ok_or_else(unknown_type)?;
        let kind = kind.to_ascii_uppercase();
        let value = match kind.as_str() {
            "DNS" => value.to_ascii_lowercase(),
            "URI" | "EMAIL" | "CN" => value.to_owned(),
            _ => return Err(unknown_type()),
        };
        if value.is_empty() || value.trim() != value {
            return Err(invalid("the name must not be empty, or start or end with whitespace"));
        }
        if value.contains('*') {
            return Err(invalid("wildcards are not supported: give the exact name"));
        }
        if kind == "DNS" && value.contains([',', ' ', ':', '/']) {
            return Err(invalid("give one host name, without a port or a path"));
        }
        let canonical = format!("{kind}:{value}");
        if canonical.chars().count() > NAME_CHARS_MAX {
            return Err(invalid(&format!("it must be at most {NAME_CHARS_MAX} characters long")));
        }
        // Parsing a label may trim it, which would make two different names equal.
        let text = canonical.parse::<Name>().ok().filter(|label| label.as_str() == canonical);
        let text = text.ok_or_else(|| invalid("it must not contain invisible characters"))?;
        Ok(Self { hash: name_hash(&text), text })
    }
}

impl fmt::Display for CertificateName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.text.as_str())
    }
}

/// No certificate has this hash as its fingerprint, because DER cannot start with the prefix.
fn name_hash(name: &Name) -> [u8; 32] {
    Sha256::new().chain_update("certificate name\0").chain_update(name.as_str()).finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_have_one_spelling() {
        let parse = |text: &str| text.parse::<CertificateName>().map(|name| name.to_string());
        assert_eq!(parse("dns:Gateway.Example").unwrap(), "DNS:gateway.example");
        assert_eq!(parse("uri:spiffe://shop/Gateway").unwrap(), "URI:spiffe://shop/Gateway");
        assert_eq!(parse("CN:Night shift").unwrap(), "CN:Night shift");
        let long = format!("DNS:{}", "a".repeat(97));
        for invalid in [
            "gateway.example",
            "IP:10.0.0.1",
            "spiffe://shop/gateway",
            "DNS:",
            "DNS:*.example",
            "DNS:a.example,DNS:b.example",
            "CN:gateway ",
            "CN:gateway\0.example",
            &long,
        ] {
            assert!(parse(invalid).is_err(), "{invalid}");
        }
    }

    /// The hash is stored, so it must never change.
    #[test]
    fn the_hash_of_a_name_is_stable() {
        let name: CertificateName = "DNS:gateway.example".parse().unwrap();
        assert_eq!(name.hash[..4], [3, 206, 187, 128]);
        assert_eq!(CertificateName::bound_by(name.label(), &name.secret()), Some(name.clone()));
        assert_eq!(CertificateName::bound_by(&"DNS:other".parse().unwrap(), &name.secret()), None);
    }
}
