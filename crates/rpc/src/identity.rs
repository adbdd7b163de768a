//! The identity of a connection's remote end, from its certificate or token. Authorization happens
//! elsewhere.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use sha2::{Digest, Sha256};
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer, X509Certificate};

use crate::client_certificate::CertificateFacts;
use crate::preface::{ClientHello, Refusal, RefusalCode};

/// The suffix of nodes' DNS names. `internal` is reserved for private use.
pub(crate) const NODE_SUFFIX: &str = ".bailiwick.internal";

/// A cluster's name is a DNS label, which limits its length.
const CLUSTER_BYTES_MAX: usize = 63;

/// A node, as its certificate or its preface identifies it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PeerIdentity {
    /// The node ID.
    pub node: u64,
    /// The name of the node's cluster, in lower case.
    pub cluster: String,
}

/// The credentials that a caller has presented, which may be none.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct CallerIdentity {
    /// The SHA-256 hash of the certificate, which a trusted CA has signed.
    pub certificate_fingerprint: Option<[u8; 32]>,
    /// The names and validity period of the certificate, if this process has verified it.
    pub certificate: Option<Arc<CertificateFacts>>,
    /// The SHA-256 hash of the access token.
    pub token_hash: Option<[u8; 32]>,
    /// Where the request comes from.
    pub source: Source,
}

/// Where a request comes from, for logs. All but the address is the client's own claim.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Source {
    /// The remote address of the connection, as `HOST:PORT`.
    pub address: Option<Arc<str>>,
    /// The header `X-Forwarded-For`.
    pub forwarded_for: Option<Arc<str>>,
    /// The header `X-Request-ID`.
    pub request_id: Option<Arc<str>>,
    /// The header `traceparent`.
    pub traceparent: Option<Arc<str>>,
}

impl Source {
    /// The source of a request that has no headers.
    pub fn at(address: &str) -> Self {
        Self { address: Some(address.into()), ..Self::default() }
    }
}

impl fmt::Debug for CallerIdentity {
    /// Hashes of credentials are kept out of logs; four bytes are enough to tell two apart.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let short = |hash: &Option<[u8; 32]>| {
            hash.as_ref().map(|h| h.iter().take(4).map(|b| format!("{b:02x}")).collect::<String>())
        };
        f.debug_struct("CallerIdentity")
            .field("certificate", &short(&self.certificate_fingerprint))
            .field("token", &short(&self.token_hash))
            .finish()
    }
}

impl CallerIdentity {
    /// The holder of a certificate chain that TLS has verified, if the client presented one.
    pub fn of_certificates(chain: Option<&[CertificateDer<'_>]>) -> Self {
        let own = chain.and_then(<[_]>::first);
        Self {
            certificate_fingerprint: own.map(|der| fingerprint(der)),
            certificate: own.and_then(|der| CertificateFacts::parse(der)).map(Arc::new),
            ..Self::default()
        }
    }

    /// Whether the caller has presented neither a certificate nor a token.
    pub fn is_anonymous(&self) -> bool {
        self.certificate_fingerprint.is_none() && self.token_hash.is_none()
    }

    /// Combines the certificates that TLS has verified with the token in the preface.
    pub(crate) fn new(certificates: Option<&[CertificateDer<'_>]>, hello: &ClientHello) -> Self {
        let token_hash = hello.token.as_ref().map(crate::token::Token::hash);
        Self { token_hash, ..Self::of_certificates(certificates) }
    }
}

impl PeerIdentity {
    /// The DNS name in this node's certificate.
    pub fn dns_name(&self) -> String {
        node_dns_name(self.node, &self.cluster)
    }

    /// Reads the identity from a certificate, which must name exactly one node.
    pub fn of_certificate(der: &[u8]) -> Result<Self, Refusal> {
        let refuse = |message: &str| Refusal::new(RefusalCode::CLUSTER, message);
        let names = dns_names(der).map_err(|_| refuse("cannot parse the certificate"))?;

        let mut nodes = names.iter().filter_map(|name| parse_node_name(name));
        match (nodes.next(), nodes.next()) {
            (Some(node), None) => Ok(node),
            (Some(_), Some(_)) => Err(refuse(
                "the certificate names more than one node: issue a separate certificate for each \
                 node",
            )),
            (None, _) => Err(refuse(
                "not a node certificate: it needs a DNS name such as \
                 `n3.<cluster>.bailiwick.internal`",
            )),
        }
    }
}

/// The hash that identifies a certificate in the state: the SHA-256 of its DER encoding.
pub fn fingerprint(der: &[u8]) -> [u8; 32] {
    Sha256::digest(der).into()
}

/// `n3.<cluster>.bailiwick.internal`.
pub fn node_dns_name(node: u64, cluster: &str) -> String {
    format!("n{node}.{cluster}{NODE_SUFFIX}")
}

/// The default name of a certificate that all nodes of a cluster share.
pub fn shared_dns_name(cluster: &str) -> String {
    format!("node.{cluster}{NODE_SUFFIX}")
}

/// An invalid cluster name.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("invalid cluster name `{}`: use at most {CLUSTER_BYTES_MAX} lower-case letters, digits \
    and `-`, with no `-` at the start or end", .0.escape_debug())]
pub struct BadCluster(pub String);

/// Checks that a cluster's name is a DNS label in lower case.
pub fn check_cluster(cluster: &str) -> Result<(), BadCluster> {
    let letters =
        cluster.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
    if !letters
        || cluster.is_empty()
        || cluster.len() > CLUSTER_BYTES_MAX
        || cluster.starts_with('-')
        || cluster.ends_with('-')
    {
        return Err(BadCluster(cluster.chars().take(CLUSTER_BYTES_MAX + 1).collect()));
    }
    Ok(())
}

pub(crate) fn parse_node_name(name: &str) -> Option<PeerIdentity> {
    let name = name.to_ascii_lowercase();
    let (node, cluster) = name.strip_suffix(NODE_SUFFIX)?.strip_prefix('n')?.split_once('.')?;
    check_cluster(cluster).ok()?;
    // Each ID has one spelling, so a leading zero or a sign is invalid.
    let node = node.parse::<u64>().ok().filter(|id| id.to_string() == node)?;
    Some(PeerIdentity { node, cluster: cluster.to_owned() })
}

/// The DNS names and IP addresses in a node's certificate, other than the node's own name.
pub fn hosts_of(der: &[u8]) -> Vec<String> {
    let Ok((_, certificate)) = X509Certificate::from_der(der) else { return Vec::new() };
    let Ok(Some(names)) = certificate.subject_alternative_name() else { return Vec::new() };
    names.value.general_names.iter().filter_map(host_of).collect()
}

fn host_of(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) if parse_node_name(name).is_none() => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let address = v4.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}

pub(crate) fn dns_names(der: &[u8]) -> Result<Vec<String>, ()> {
    let (_, certificate) = X509Certificate::from_der(der).map_err(|_| ())?;
    let Some(names) = certificate.subject_alternative_name().map_err(|_| ())? else {
        return Ok(Vec::new());
    };
    let dns = names.value.general_names.iter().filter_map(|name| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        _ => None,
    });
    Ok(dns.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_names_have_one_spelling() {
        let node = |name: &str| parse_node_name(name).map(|p| (p.node, p.cluster));
        assert_eq!(node("n3.demo.bailiwick.internal"), Some((3, "demo".to_owned())));
        assert_eq!(node("N3.Demo.Bailiwick.Internal"), Some((3, "demo".to_owned())));
        for wrong in [
            "n03.demo.bailiwick.internal",
            "n+3.demo.bailiwick.internal",
            "n.demo.bailiwick.internal",
            "n3.bailiwick.internal",
            "n3.a.b.bailiwick.internal",
            "x3.demo.bailiwick.internal",
            "n3.demo.bailiwick.internal.evil",
            "localhost",
            "*.demo.bailiwick.internal",
        ] {
            assert_eq!(node(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn cluster_names_are_dns_labels() {
        assert!(check_cluster("demo-1").is_ok());
        for wrong in ["", "-a", "a-", "A", "a.b", "a_b", &"x".repeat(64)] {
            assert!(check_cluster(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn rubbish_is_no_certificate() {
        assert!(PeerIdentity::of_certificate(b"rubbish").is_err());
    }
}
