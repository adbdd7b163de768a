//! How signatures of tokens are verified: by `ring`, which TLS uses too. `jsonwebtoken` leaves that to whoever uses it.
//!
//! There is no way here to sign, and none to verify by a shared secret.

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind, Result};
use jsonwebtoken::signature::{self, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind};
use ring::signature::*;

static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |_algorithm, _key| Err(Error::from(ErrorKind::UnsupportedAlgorithm)),
    verifier_factory: |algorithm, key| verifier(*algorithm, key),
    // Keys are made of their numbers, never of what the library calls a JWK.
    key_utils: KeyUtils::new_unimplemented(),
};

/// Makes it the library's; it may be so already.
pub fn install() {
    PROVIDER.install_default().ok();
}

/// A key, and how it verifies.
enum Key {
    Rsa { n: Vec<u8>, e: Vec<u8>, by: &'static RsaParameters },
    Other { key: Vec<u8>, by: &'static dyn VerificationAlgorithm },
}

struct ByRing {
    algorithm: Algorithm,
    key: Key,
}

/// Some issuers write a zero before a number's first byte, which `ring` refuses.
fn without_zeros(number: &[u8]) -> Vec<u8> {
    number.iter().copied().skip_while(|byte| *byte == 0).collect()
}

fn verifier(algorithm: Algorithm, key: &DecodingKey) -> Result<Box<dyn JwtVerifier>> {
    let rsa = |by: &'static RsaParameters| match key.kind() {
        DecodingKeyKind::RsaModulusExponent { n, e } => {
            Ok(Key::Rsa { n: without_zeros(n), e: without_zeros(e), by })
        }
        DecodingKeyKind::SecretOrDer(_) => Err(Error::from(ErrorKind::InvalidKeyFormat)),
    };
    let other = |by: &'static dyn VerificationAlgorithm| {
        key.try_get_as_bytes().map(|key| Key::Other { key: key.to_vec(), by })
    };
    let key = match algorithm {
        Algorithm::RS256 => rsa(&RSA_PKCS1_2048_8192_SHA256)?,
        Algorithm::RS384 => rsa(&RSA_PKCS1_2048_8192_SHA384)?,
        Algorithm::RS512 => rsa(&RSA_PKCS1_2048_8192_SHA512)?,
        Algorithm::PS256 => rsa(&RSA_PSS_2048_8192_SHA256)?,
        Algorithm::PS384 => rsa(&RSA_PSS_2048_8192_SHA384)?,
        Algorithm::PS512 => rsa(&RSA_PSS_2048_8192_SHA512)?,
        Algorithm::ES256 => other(&ECDSA_P256_SHA256_FIXED)?,
        Algorithm::ES384 => other(&ECDSA_P384_SHA384_FIXED)?,
        Algorithm::EdDSA => other(&ED25519)?,
        _shared_secret => return Err(Error::from(ErrorKind::UnsupportedAlgorithm)),
    };
    Ok(Box::new(ByRing { algorithm, key }))
}

impl Verifier<Vec<u8>> for ByRing {
    fn verify(
        &self,
        message: &[u8],
        signature: &Vec<u8>,
    ) -> std::result::Result<(), signature::Error> {
        let verified = match &self.key {
            Key::Rsa { n, e, by } => RsaPublicKeyComponents { n, e }.verify(by, message, signature),
            Key::Other { key, by } => UnparsedPublicKey::new(*by, key).verify(message, signature),
        };
        verified.map_err(|ring::error::Unspecified| signature::Error::new())
    }
}

impl JwtVerifier for ByRing {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Key and signature are by openssl; the zero was put before the modulus.
    #[test]
    fn a_modulus_with_a_zero_before_it_verifies() {
        const MODULUS: &str = "AJyYMssBTSC3osWEpAUb8sM8knCdrpGEhg03gsPOPnJgvBxpjT3qUfKNWgnCiVfb2-uyQGgd8rOmj5ClJCrLeztOP0XT8wKIE8KpPgogV1M6dxAneXpBuaqA\
            HaGm7n7PqyGsPihnxDy0c_kRBJlc3-SQWTOoueXULtHkO6cGP3fw6YIIy0m7ZZvbmKXGgM4-PycQv4JfgAv8eLfigMxxgwnZbvsYxE7nxTsjhpYeaQodKGXo\
            dXDh8H47cHOqwhRnFpPM6Rvixc5pNzZfOuqS9tvcG_YhM3o5qO219GjaCq6QlGL3n8c_UoWRY_5GjljJmjpGDdPAy27e21qz3NspEBM";
        const SIGNATURE: &str = "gJBBKNtlRnohtaiT-NYHFA0JGyPsL_tCod9VWR_dWm5T4y4Nkw4cBbYXBgkA3jBO975FEOGL96G6SfppwVRIKopa6AgCa8ownQlwEI4-guaMet1ZYlMvwBUk\
            84LKJKCCiDhoJbIWYCwEmBJvDGfQ5pHEdcIYXRyb15IRTKCZd0rH10jFEZd8U5gM1p3E6b4keV7D65nbiRfZRpiDqa-JMiHe6QVgWs8myPWQ7sNurxTNOhOw\
            qzzFtaNE80xcCbsLoJ3UA4xByw4axRFJfyOZ_OHF1Zct_AzWynMvfk1bQlmsEQDYYueG-LcHEJNGnN59ezNBC7LAaIciAMZyEJjptg";
        let key = DecodingKey::from_rsa_components(MODULUS, "AQAB").expect("a key");
        install();
        let verified = |message: &[u8]| {
            jsonwebtoken::crypto::verify(SIGNATURE, message, &key, Algorithm::RS256).ok()
        };
        assert_eq!(
            [verified(b"a message"), verified(b"another message")],
            [Some(true), Some(false)]
        );
    }
}
