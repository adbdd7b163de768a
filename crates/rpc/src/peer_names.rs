//! Which certificates count as a node's, and what they prove.
//!
//! A certificate for one node proves its ID. A shared certificate proves only that its holder is a
//! node of the cluster, and the ID comes from the preface.

use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, SignatureScheme};

use crate::discovery::{DISCOVERY_SERVICE, NO_ID};
use crate::identity::{
    PeerIdentity, check_cluster, dns_names, node_dns_name, parse_node_name, shared_dns_name,
};
use crate::preface::{ClientHello, Refusal, RefusalCode};
use crate::tls::TlsError;

/// The names that the certificates of a cluster's nodes may have.
#[derive(Clone, Debug)]
pub(crate) struct PeerNames {
    pub cluster: String,
    /// The name of a shared certificate, in lower case.
    shared: String,
}

/// What a node's certificate proves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Certified {
    Node(u64),
    AnyNode,
}

impl PeerNames {
    /// `shared` replaces the default name of a shared certificate.
    pub fn new(cluster: &str, shared: Option<&str>) -> Result<Self, TlsError> {
        check_cluster(cluster).map_err(|error| TlsError::Setup(error.to_string()))?;
        let shared = shared.map_or_else(|| shared_dns_name(cluster), str::to_ascii_lowercase);
        let is_dns_name = matches!(ServerName::try_from(&*shared), Ok(ServerName::DnsName(_)));
        if !is_dns_name || parse_node_name(&shared).is_some() {
            return Err(TlsError::Setup(format!(
                "invalid `tls.peer_name` `{}`: use a DNS name without wildcards that does not \
                 name a single node, such as `peer.bailiwick.example`",
                shared.escape_debug()
            )));
        }
        Ok(Self { cluster: cluster.to_owned(), shared })
    }

    /// The name to verify when connecting to a node.
    pub fn server_name(&self, node: Certified) -> Result<ServerName<'static>, TlsError> {
        let name = match node {
            Certified::Node(id) => node_dns_name(id, &self.cluster),
            Certified::AnyNode => self.shared.clone(),
        };
        ServerName::try_from(name).map_err(|error| TlsError::Setup(error.to_string()))
    }

    /// What a certificate proves, provided that its chain is valid. The shared name must appear
    /// literally, because a wildcard certificate for its domain may be in many hands.
    pub fn certified(&self, der: &[u8]) -> Result<Certified, Refusal> {
        let names = dns_names(der).map_err(|()| refuse("cannot parse the certificate"))?;
        if names.iter().any(|name| parse_node_name(name).is_some()) {
            let peer = PeerIdentity::of_certificate(der)?;
            self.ensure_same_cluster("the certificate is for", &peer.cluster)?;
            return Ok(Certified::Node(peer.node));
        }

        if names.iter().any(|name| name.eq_ignore_ascii_case(&self.shared)) {
            return Ok(Certified::AnyNode);
        }
        Err(refuse(format!(
            "not a node certificate: it needs the DNS name `{}`, or one such as `{}`",
            self.shared,
            node_dns_name(3, &self.cluster)
        )))
    }

    /// The node that has connected, from the certificates that TLS has verified and its preface.
    pub fn identify(
        &self,
        certificates: Option<&[CertificateDer<'_>]>,
        hello: &ClientHello,
    ) -> Result<PeerIdentity, Refusal> {
        let der = certificates
            .and_then(<[_]>::first)
            .ok_or_else(|| refuse("the peer listener requires a node certificate"))?;
        let certified = self.certified(der)?;
        if let Some(claim) = &hello.claim {
            self.ensure_same_cluster("the connecting node belongs to", &claim.cluster)?;
        }

        let node = match (certified, hello.claim.as_ref().map(|claim| claim.node)) {
            (Certified::Node(id), Some(claimed)) if claimed != id => {
                return Err(refuse(format!(
                    "the connecting node claims to be node {claimed}, but its certificate is for \
                     node {id}"
                )));
            }
            (Certified::Node(id), _) => id,
            (Certified::AnyNode, claimed) => claimed.unwrap_or(NO_ID),
        };

        if node == NO_ID && hello.service != DISCOVERY_SERVICE {
            return Err(refuse("a node with a shared certificate must state its node ID"));
        }
        Ok(PeerIdentity { node, cluster: self.cluster.clone() })
    }

    /// Fails unless `other` is this cluster's name. `subject` says where `other` comes from.
    pub fn ensure_same_cluster(&self, subject: &str, other: &str) -> Result<(), Refusal> {
        if other == self.cluster {
            return Ok(());
        }
        Err(refuse(format!(
            "cluster mismatch: this node belongs to `{}`, but {subject} `{}`",
            self.cluster,
            bailiwick_model::name::abbreviate(other)
        )))
    }
}

fn refuse(message: impl Into<String>) -> Refusal {
    Refusal::new(RefusalCode::CLUSTER, message)
}

/// Accepts the certificate of the node that was addressed, or a shared one.
#[derive(Debug)]
pub(crate) struct PeerVerifier {
    pub names: PeerNames,
    pub inner: Arc<WebPkiServerVerifier>,
}

impl ServerCertVerifier for PeerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        addressed: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let verify = |name: &ServerName<'_>| {
            self.inner.verify_server_cert(end_entity, intermediates, name, ocsp_response, now)
        };
        let Ok(certified) = self.names.certified(end_entity) else {
            // The standard verification explains most failures better.
            return verify(addressed).and(Err(CertificateError::NotValidForName.into()));
        };

        // A particular node was addressed, and the certificate names one: they must be the same.
        if certified != Certified::AnyNode && addressed.to_str() != self.names.shared {
            return verify(addressed);
        }

        // The certificate is shared, or any node may respond.
        let name = self.names.server_name(certified);
        verify(&name.map_err(|error| rustls::Error::General(error.to_string()))?)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.inner.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.inner.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.inner.supported_verify_schemes()
    }
}
