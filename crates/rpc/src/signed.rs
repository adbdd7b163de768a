//! Messages that a node signs, so that they can be verified behind a proxy or after a restart.

use std::path::Path;
use std::time::Duration;

use bailiwick_model::ids::Tick;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use sha2::{Digest, Sha256};
use webpki::EndEntityCert;

use crate::identity::{NODE_SUFFIX, dns_names};
use crate::peer_names::PeerNames;
use crate::tls::{Material, TlsError, provider, read_certificates, roots_of};

/// The key also signs TLS handshakes, none of which starts like this.
const PREFIX: &[u8] =
    b"Bailiwick signed message, version 1, not for use in a TLS handshake of any version\0";

/// A message with a node's signature and certificates.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Signed {
    /// Not to be trusted until [`Self::verify`] has succeeded.
    pub message: ByteBuf,
    signature: ByteBuf,
    chain: Vec<ByteBuf>,
}

impl Signed {
    pub(crate) fn new(message: Vec<u8>, material: &Material) -> Result<Self, TlsError> {
        let provider = provider();
        let key = provider.key_provider.load_private_key(material.key.clone_key())?;
        let signer =
            key.choose_scheme(&provider.signature_verification_algorithms.supported_schemes());
        let signer =
            signer.ok_or_else(|| material.certificate_error("its key cannot sign messages"))?;

        let signature = signer.sign(&[PREFIX, &message].concat())?.into();
        let chain = material.chain.iter().map(|it| it.to_vec().into()).collect();
        Ok(Self { message: message.into(), signature, chain })
    }

    /// Identifies the certificates, so that a recipient can say which it already has.
    pub fn chain_hash(&self) -> [u8; 32] {
        let mut hasher = Sha256::new();
        for certificate in &self.chain {
            hasher.update(certificate);
        }
        hasher.finalize().into()
    }

    /// Removes the certificates. The message cannot be verified until they are restored.
    pub fn omit_chain(&mut self) {
        self.chain.clear();
    }

    /// Takes omitted certificates from an earlier message.
    pub fn restore_chain(&mut self, earlier: &Self) {
        if self.chain.is_empty() {
            self.chain.clone_from(&earlier.chain);
        }
    }

    /// Verifies that a node of `cluster` signed the message, with a certificate that was valid at
    /// the given time.
    pub fn verify(
        &self,
        ca: &Path,
        cluster: &str,
        peer_name: Option<&str>,
        at: Tick,
    ) -> Result<(), TlsError> {
        let invalid = |cause: &str| TlsError::Setup(cause.to_owned());
        let chain = Vec::from_iter(self.chain.iter().map(|it| CertificateDer::from(&it[..])));
        let (leaf, intermediates) =
            chain.split_first().ok_or_else(|| invalid("it has no certificate"))?;

        let roots = roots_of(ca, read_certificates(ca)?)?;
        let algorithms = provider().signature_verification_algorithms.all;
        let at = UnixTime::since_unix_epoch(Duration::from_millis(at.0));
        verify_server_cert_signed_by_trust_anchor(
            &ParsedCertificate::try_from(leaf)?,
            &roots,
            intermediates,
            at,
            algorithms,
        )?;
        PeerNames::new(cluster, peer_name)?.certified(leaf).map_err(|it| invalid(&it.message))?;

        let message = [PREFIX, &self.message].concat();
        let is_valid = EndEntityCert::try_from(leaf).is_ok_and(|leaf| {
            algorithms
                .iter()
                .any(|it| leaf.verify_signature(*it, &message, &self.signature).is_ok())
        });
        if is_valid { Ok(()) } else { Err(invalid("the signature does not match")) }
    }
}

/// Whether the holder of a certificate could act as a node.
pub fn is_node_certificate(der: &[u8], peer_name: Option<&str>) -> bool {
    dns_names(der).unwrap_or_default().iter().any(|name| {
        name.to_ascii_lowercase().ends_with(NODE_SUFFIX)
            || peer_name.is_some_and(|it| it.eq_ignore_ascii_case(name))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_nodes_name_is_recognised_in_any_case() {
        for (name, is_node) in [("n1.shop.Bailiwick.Internal", true), ("s1.shop.example", false)] {
            let issued = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
            assert_eq!(is_node_certificate(issued.cert.der(), None), is_node, "{name}");
        }
    }
}
