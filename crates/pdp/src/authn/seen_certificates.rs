//! The certificates with which callers have authenticated since this process started.
//!
//! The state has no expiry for a credential that is bound to a name, or that was registered without
//! one. It is learnt from the certificates that callers present.

use bailiwick_policy::ids::Tick;
use bailiwick_policy::object::Secret;
use bailiwick_rpc::client_certificate::CertificateFacts;
use dashmap::DashMap;

/// How precisely the last use is kept, so that most requests only read the table.
const LAST_USE_PRECISION_MS: u64 = 60_000;

/// The certificate that expires last, of those that were presented for a credential.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SeenCertificate {
    /// The start of its validity period.
    pub not_before: Tick,
    /// The end of its validity period.
    pub not_after: Tick,
    /// When it was last presented.
    pub last_use: Tick,
}

/// Has at most one entry for each certificate credential.
#[derive(Default)]
pub struct SeenCertificates(DashMap<[u8; 32], SeenCertificate>);

impl SeenCertificates {
    /// Records that a certificate was presented for the credential with this secret.
    pub fn record(&self, secret: &Secret, certificate: &CertificateFacts, now: Tick) {
        let Secret::CertificateFingerprint(key) = secret else { return };
        let seen = SeenCertificate {
            not_before: Tick(certificate.not_before.saturating_mul(1_000)),
            not_after: Tick(certificate.not_after.saturating_mul(1_000)),
            last_use: now,
        };
        let supersedes = |known: SeenCertificate| {
            let is_due = known.last_use.0.abs_diff(now.0) >= LAST_USE_PRECISION_MS;
            seen.not_after > known.not_after || (seen.not_after == known.not_after && is_due)
        };
        if self.get(secret).is_none_or(supersedes) {
            self.0.insert(*key, seen);
        }
    }

    /// The certificate of the credential with this secret, if one was presented.
    pub fn get(&self, secret: &Secret) -> Option<SeenCertificate> {
        let Secret::CertificateFingerprint(key) = secret else { return None };
        self.0.get(key).map(|entry| *entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_certificate_that_expires_last_is_kept() {
        let (seen, secret) = (SeenCertificates::default(), Secret::CertificateFingerprint([1; 32]));
        for (not_after, now) in [(500, 1), (900, 2), (500, 100_000), (900, 70_000), (900, 70_001)] {
            let certificate = CertificateFacts { names: Vec::new(), not_before: 0, not_after };
            seen.record(&secret, &certificate, Tick(now));
        }
        let kept = seen.get(&secret).unwrap();
        assert_eq!((kept.not_after, kept.last_use), (Tick(900_000), Tick(70_000)));
        assert_eq!(seen.get(&Secret::TokenHash([1; 32])), None);
    }
}
