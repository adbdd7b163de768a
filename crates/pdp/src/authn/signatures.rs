//! Verifies token signatures with `ring`, which TLS also uses. `jsonwebtoken` leaves the choice of
//! a crypto provider to the application.
//!
//! This provider supports neither signing nor shared-secret algorithms.

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::{Error, ErrorKind, Result};
use jsonwebtoken::signature::{self, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind};
use ring::signature::*;

static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |_algorithm, _key| Err(Error::from(ErrorKind::UnsupportedAlgorithm)),
    verifier_factory: |algorithm, key| verifier(*algorithm, key),
    // Keys are built from their components, never from the library's JWK type.
    key_utils: KeyUtils::new_unimplemented(),
};

/// Installs this provider as the default of `jsonwebtoken`, unless one is already installed.
pub fn install() {
    PROVIDER.install_default().ok();
}

/// A public key and its verification algorithm.
enum Key {
    Rsa { n: Vec<u8>, e: Vec<u8>, scheme: &'static RsaParameters },
    Other { key: Vec<u8>, scheme: &'static dyn VerificationAlgorithm },
}

struct RingVerifier {
    algorithm: Algorithm,
    key: Key,
}

/// Some issuers prefix an integer with a zero byte, which `ring` rejects.
fn strip_leading_zeros(number: &[u8]) -> Vec<u8> {
    number.iter().copied().skip_while(|byte| *byte == 0).collect()
}

fn verifier(algorithm: Algorithm, key: &DecodingKey) -> Result<Box<dyn JwtVerifier>> {
    let rsa = |scheme: &'static RsaParameters| match key.kind() {
        DecodingKeyKind::RsaModulusExponent { n, e } => {
            Ok(Key::Rsa { n: strip_leading_zeros(n), e: strip_leading_zeros(e), scheme })
        }
        DecodingKeyKind::SecretOrDer(_) => Err(Error::from(ErrorKind::InvalidKeyFormat)),
    };
    let other = |scheme: &'static dyn VerificationAlgorithm| {
        key.try_get_as_bytes().map(|key| Key::Other { key: key.to_vec(), scheme })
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
    Ok(Box::new(RingVerifier { algorithm, key }))
}

impl Verifier<Vec<u8>> for RingVerifier {
    fn verify(
        &self,
        message: &[u8],
        signature: &Vec<u8>,
    ) -> std::result::Result<(), signature::Error> {
        let result = match &self.key {
            Key::Rsa { n, e, scheme } => {
                RsaPublicKeyComponents { n, e }.verify(scheme, message, signature)
            }
            Key::Other { key, scheme } => {
                UnparsedPublicKey::new(*scheme, key).verify(message, signature)
            }
        };
        result.map_err(|ring::error::Unspecified| signature::Error::new())
    }
}

impl JwtVerifier for RingVerifier {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The key and signature were generated with openssl, and a zero byte was prepended to the
    /// modulus.
    #[test]
    fn a_modulus_with_a_leading_zero_verifies() {
        const MODULUS: &str = "AJyYMssBTSC3osWEpAUb8sM8knCdrpGEhg03gsPOPnJgvBxpjT3qUfKNWgnCiVfb2-u\
            yQGgd8rOmj5ClJCrLeztOP0XT8wKIE8KpPgogV1M6dxAneXpBuaqAHaGm7n7PqyGsPihnxDy0c_kRBJlc3-SQW\
            TOoueXULtHkO6cGP3fw6YIIy0m7ZZvbmKXGgM4-PycQv4JfgAv8eLfigMxxgwnZbvsYxE7nxTsjhpYeaQodKGX\
            odXDh8H47cHOqwhRnFpPM6Rvixc5pNzZfOuqS9tvcG_YhM3o5qO219GjaCq6QlGL3n8c_UoWRY_5GjljJmjpGD\
            dPAy27e21qz3NspEBM";
        const SIGNATURE: &str = "gJBBKNtlRnohtaiT-NYHFA0JGyPsL_tCod9VWR_dWm5T4y4Nkw4cBbYXBgkA3jBO9\
            75FEOGL96G6SfppwVRIKopa6AgCa8ownQlwEI4-guaMet1ZYlMvwBUk84LKJKCCiDhoJbIWYCwEmBJvDGfQ5pH\
            EdcIYXRyb15IRTKCZd0rH10jFEZd8U5gM1p3E6b4keV7D65nbiRfZRpiDqa-JMiHe6QVgWs8myPWQ7sNurxTNO\
            hOwqzzFtaNE80xcCbsLoJ3UA4xByw4axRFJfyOZ_OHF1Zct_AzWynMvfk1bQlmsEQDYYueG-LcHEJNGnN59ezN\
            BC7LAaIciAMZyEJjptg";
        let key = DecodingKey::from_rsa_components(MODULUS, "AQAB").expect("a key");
        install();
        let verify = |message: &[u8]| {
            jsonwebtoken::crypto::verify(SIGNATURE, message, &key, Algorithm::RS256).ok()
        };
        assert_eq!([verify(b"a message"), verify(b"another message")], [Some(true), Some(false)]);
    }
}
