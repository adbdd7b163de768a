//! The TLS configurations. Connections between nodes use mutual TLS 1.3. For clients, a certificate
//! is optional.
//!
//! `renewal::NodeTls` replaces the configurations of a running node, and open connections keep the
//! ones that they started with. Session resumption is disabled, because a resumed session would
//! still trust a CA that has been removed.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use arc_swap::ArcSwap;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, RootCertStore, ServerConfig, SupportedProtocolVersion};

use crate::auth_log::remember_rejected;
use crate::discovery::NO_ID;
use crate::identity::{CallerIdentity, PeerIdentity, node_dns_name};
use crate::peer_names::{Certified, PeerNames, PeerVerifier};
use crate::preface::{ClientHello, Refusal};

/// Every build of a node supports TLS 1.3.
const PEER_VERSIONS: &[&SupportedProtocolVersion] = &[&rustls::version::TLS13];

/// Gateways and load balancers in front of the callers' listeners may be older.
const CALLER_VERSIONS: &[&SupportedProtocolVersion] =
    &[&rustls::version::TLS13, &rustls::version::TLS12];

/// A certificate with its key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyFiles {
    /// The certificate and its intermediates, in PEM format.
    pub certificate: PathBuf,
    /// The private key, in PEM format.
    pub key: PathBuf,
}

/// The files of a node's trusted CAs, certificate and key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeFiles {
    /// The certificates of the trusted CAs, in PEM format.
    pub ca: PathBuf,
    /// The node's own certificate and key.
    pub own: KeyFiles,
}

/// The TLS settings of a node, which may differ between its clients and its peers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NodeSettings {
    /// The files for the client and HTTP listeners.
    pub callers: NodeFiles,
    /// The files for connections between nodes.
    pub peers: NodeFiles,
    /// The DNS name of a certificate that all nodes share, if it is not the default one.
    pub peer_name: Option<String>,
}

impl From<NodeFiles> for NodeSettings {
    fn from(files: NodeFiles) -> Self {
        Self { callers: files.clone(), peers: files, peer_name: None }
    }
}

/// Why TLS could not be set up. Nothing has changed when this is returned.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is missing or invalid.
    #[error("`{}`: {cause}", .path.display())]
    File { path: PathBuf, cause: String },
    /// The files or settings are inconsistent with each other, or with this node.
    #[error("{0}")]
    Setup(String),
}

impl From<rustls::Error> for TlsError {
    fn from(error: rustls::Error) -> Self {
        Self::Setup(error.to_string())
    }
}

/// The server side of TLS on a listener: its current configuration, and how it identifies clients.
pub trait ServerTls: Send + Sync + 'static {
    /// The identity of a client.
    type Identity: Clone + fmt::Debug + Send + Sync + 'static;

    /// The configuration for the next handshake.
    fn server_config(&self) -> Arc<ServerConfig>;

    /// Identifies a client by its preface and the certificates that TLS has verified, or refuses
    /// it.
    fn identify(
        &self,
        certificates: Option<&[CertificateDer<'_>]>,
        hello: &ClientHello,
    ) -> Result<Self::Identity, Refusal>;
}

/// The server and client configurations for connections between nodes.
pub struct PeerTls {
    names: PeerNames,
    node: u64,
    current: ArcSwap<PeerConfigs>,
}

pub(crate) struct PeerConfigs {
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
    is_shared: bool,
}

impl fmt::Debug for PeerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PeerTls(n{} of {})", self.node, self.names.cluster)
    }
}

impl PeerTls {
    /// Reads the files. The certificate must be valid for this node of this cluster, so that a
    /// mistake shows here rather than in the refusals of all others.
    pub fn load(files: &NodeFiles, cluster: &str, node: u64) -> Result<Self, TlsError> {
        Self::from_material(&Material::read(files)?, PeerNames::new(cluster, None)?, node)
    }

    pub(crate) fn from_material(
        material: &Material,
        names: PeerNames,
        node: u64,
    ) -> Result<Self, TlsError> {
        let current = ArcSwap::from_pointee(peer_configs(material, &names, node)?);
        Ok(Self { names, node, current })
    }

    /// Builds this node's configurations from new files, for [`PeerTls::replace`].
    pub(crate) fn configs(&self, material: &Material) -> Result<PeerConfigs, TlsError> {
        peer_configs(material, &self.names, self.node)
    }

    pub(crate) fn names(&self) -> &PeerNames {
        &self.names
    }

    /// Whether the certificate in use is valid for any node of the cluster.
    pub fn is_shared(&self) -> bool {
        self.current.load().is_shared
    }

    /// Replaces the configurations for new connections.
    pub(crate) fn replace(&self, configs: PeerConfigs) {
        self.current.store(Arc::new(configs));
    }

    /// The ID of this node.
    pub fn node(&self) -> u64 {
        self.node
    }

    /// The configuration for the next connection to another node.
    pub fn client_config(&self) -> Arc<ClientConfig> {
        self.current.load().client.clone()
    }

    /// The name under which a node is addressed. A shared certificate is accepted for any node, so
    /// only [`connect_to_peer`](crate::connect::connect_to_peer) verifies who responds.
    pub fn server_name(&self, node: u64) -> Result<ServerName<'static>, TlsError> {
        self.names.server_name(Certified::Node(node))
    }
}

impl ServerTls for PeerTls {
    type Identity = PeerIdentity;

    fn server_config(&self) -> Arc<ServerConfig> {
        self.current.load().server.clone()
    }

    fn identify(
        &self,
        certificates: Option<&[CertificateDer<'_>]>,
        hello: &ClientHello,
    ) -> Result<PeerIdentity, Refusal> {
        self.names.identify(certificates, hello)
    }
}

fn peer_configs(
    material: &Material,
    names: &PeerNames,
    node: u64,
) -> Result<PeerConfigs, TlsError> {
    let certified = names
        .certified(material.leaf()?)
        .map_err(|refusal| material.certificate_error(refusal.message))?;
    check_node_id(certified, node, &names.cluster)
        .map_err(|cause| material.certificate_error(cause))?;

    let roots = Arc::new(material.roots()?);
    let verifier = client_verifier(roots.clone())?;
    let server = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(PEER_VERSIONS)?
        .with_client_cert_verifier(remember_rejected(verifier))
        .with_single_cert(material.chain.clone(), material.key.clone_key())
        .map_err(|e| material.key_error(&e))?;

    // The custom verifier wraps the standard one, to accept shared certificates too.
    let inner = WebPkiServerVerifier::builder_with_provider(roots, provider())
        .build()
        .map_err(|e| TlsError::Setup(e.to_string()))?;
    let client = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(PEER_VERSIONS)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(PeerVerifier { names: names.clone(), inner }))
        .with_client_auth_cert(material.chain.clone(), material.key.clone_key())
        .map_err(|e| material.key_error(&e))?;

    Ok(PeerConfigs {
        server: without_resumption(server),
        client: client_without_resumption(client),
        is_shared: certified == Certified::AnyNode,
    })
}

/// Checks that a certificate is either shared, or for the node with this ID.
fn check_node_id(certified: Certified, node: u64, cluster: &str) -> Result<(), String> {
    match certified {
        Certified::Node(id) if node == NO_ID => Err(format!(
            "the certificate is only for node {id}, but a node that has a `name` and no data may \
             get any ID: use a certificate from `bailiwick-node certs --shared`, or set \
             `node = {id}` instead of `name`"
        )),
        Certified::Node(id) if id != node => Err(format!(
            "the certificate is for `{}`, but this node is `{}`",
            node_dns_name(id, cluster),
            node_dns_name(node, cluster)
        )),
        Certified::Node(_) | Certified::AnyNode => Ok(()),
    }
}

/// The configuration of the client listeners, on which a client certificate is optional.
pub struct CallerTls {
    current: ArcSwap<ServerConfig>,
}

impl fmt::Debug for CallerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CallerTls").finish_non_exhaustive()
    }
}

impl CallerTls {
    /// Reads the files.
    pub fn load(files: &NodeFiles) -> Result<Self, TlsError> {
        Self::from_material(&Material::read(files)?)
    }

    pub(crate) fn from_material(material: &Material) -> Result<Self, TlsError> {
        Ok(Self { current: ArcSwap::new(caller_config(material)?) })
    }

    /// Gives new connections the certificates of `other`.
    pub fn replace_with(&self, other: &Self) {
        self.replace(other.server_config());
    }

    /// Replaces the configuration for new connections.
    pub(crate) fn replace(&self, config: Arc<ServerConfig>) {
        self.current.store(config);
    }
}

impl ServerTls for CallerTls {
    type Identity = CallerIdentity;

    fn server_config(&self) -> Arc<ServerConfig> {
        self.current.load_full()
    }

    fn identify(
        &self,
        certificates: Option<&[CertificateDer<'_>]>,
        hello: &ClientHello,
    ) -> Result<CallerIdentity, Refusal> {
        Ok(CallerIdentity::new(certificates, hello))
    }
}

pub(crate) fn caller_config(material: &Material) -> Result<Arc<ServerConfig>, TlsError> {
    let verifier =
        WebPkiClientVerifier::builder_with_provider(Arc::new(material.roots()?), provider())
            .allow_unauthenticated()
            .build()
            .map_err(|e| TlsError::Setup(e.to_string()))?;

    let config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(CALLER_VERSIONS)?
        .with_client_cert_verifier(remember_rejected(verifier))
        .with_single_cert(material.chain.clone(), material.key.clone_key())
        .map_err(|e| material.key_error(&e))?;
    Ok(without_resumption(config))
}

/// The configuration of a client that trusts `ca`, and presents the certificate `own`, if given.
pub fn caller_client_config(
    ca: &Path,
    own: Option<&KeyFiles>,
) -> Result<Arc<ClientConfig>, TlsError> {
    let builder = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(CALLER_VERSIONS)?
        .with_root_certificates(roots_of(ca, read_certificates(ca)?)?);

    let config = match own {
        Some(own) => {
            let (chain, key) = read_pair(own)?;
            builder.with_client_auth_cert(chain, key)?
        }
        None => builder.with_no_client_auth(),
    };
    Ok(client_without_resumption(config))
}

/// Reads a client certificate, and verifies it as a node that trusts `ca` would.
pub fn caller_certificate(file: &Path, ca: &Path) -> Result<CertificateDer<'static>, TlsError> {
    let file_error = |cause: String| TlsError::File { path: file.to_owned(), cause };
    let chain = read_certificates(file)?;
    let Some((own, intermediates)) = chain.split_first() else {
        return Err(file_error("the file contains no certificate".to_owned()));
    };

    let roots = Arc::new(roots_of(ca, read_certificates(ca)?)?);
    let verifier = client_verifier(roots)?;
    match verifier.verify_client_cert(own, intermediates, UnixTime::now()) {
        Ok(_verified) => Ok(own.clone()),
        Err(error) => Err(file_error(format!(
            "the certificate fails verification against the CAs in `{}` ({error}): create a valid \
             one with `bailiwick-node certs --dir DIR --operator NAME`",
            ca.display()
        ))),
    }
}

/// Verifies a client certificate, followed by its intermediates, against the certificates of the
/// CAs. Returns the client certificate, or why a node would reject it.
pub fn verify_client_pem(
    pem: &str,
    ca: Vec<CertificateDer<'static>>,
) -> Result<CertificateDer<'static>, String> {
    let chain: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(pem.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|error| format!("invalid PEM: {error}"))?;
    let (own, intermediates) = chain.split_first().ok_or("expected a PEM `CERTIFICATE` section")?;

    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(ca);
    let verifier = client_verifier(Arc::new(roots)).map_err(|error| error.to_string())?;
    match verifier.verify_client_cert(own, intermediates, UnixTime::now()) {
        Ok(_verified) => Ok(own.clone()),
        Err(error) => Err(format!(
            "the certificate fails verification against the cluster's CA ({error}): create a \
             valid one with `bailiwick-node certs --dir DIR --operator NAME`"
        )),
    }
}

/// The name that the certificate of the server at `addr` (`HOST:PORT`) must have.
pub fn server_name_of(addr: &str) -> Result<ServerName<'static>, TlsError> {
    let host = addr.rsplit_once(':').map_or(addr, |(host, _)| host);
    let host = host.strip_prefix('[').and_then(|h| h.strip_suffix(']')).unwrap_or(host);
    ServerName::try_from(host.to_owned()).map_err(|_| {
        TlsError::Setup(format!("invalid address `{}`: expected HOST:PORT", addr.escape_debug()))
    })
}

#[expect(deprecated, reason = "only because ring has no post-quantum key exchange")]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A verifier that requires a client certificate from one of these CAs.
pub(crate) fn client_verifier(
    roots: Arc<RootCertStore>,
) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    WebPkiClientVerifier::builder_with_provider(roots, provider())
        .build()
        .map_err(|error| TlsError::Setup(error.to_string()))
}

fn without_resumption(mut config: ServerConfig) -> Arc<ServerConfig> {
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Arc::new(config)
}

fn client_without_resumption(mut config: ClientConfig) -> Arc<ClientConfig> {
    config.resumption = Resumption::disabled();
    Arc::new(config)
}

/// The contents of a CA file, a certificate file and a key file.
#[derive(PartialEq, Eq)]
pub(crate) struct Material {
    pub(crate) files: NodeFiles,
    pub(crate) ca: Vec<CertificateDer<'static>>,
    pub(crate) chain: Vec<CertificateDer<'static>>,
    pub(crate) key: PrivateKeyDer<'static>,
}

impl Material {
    pub(crate) fn read(files: &NodeFiles) -> Result<Self, TlsError> {
        let (chain, key) = read_pair(&files.own)?;
        Ok(Self { files: files.clone(), ca: read_certificates(&files.ca)?, chain, key })
    }

    pub(crate) fn roots(&self) -> Result<RootCertStore, TlsError> {
        roots_of(&self.files.ca, self.ca.clone())
    }

    pub(crate) fn leaf(&self) -> Result<&CertificateDer<'static>, TlsError> {
        self.chain.first().ok_or_else(|| self.certificate_error("the file contains no certificate"))
    }

    /// An error that names the certificate's file.
    pub(crate) fn certificate_error(&self, cause: impl Into<String>) -> TlsError {
        TlsError::File { path: self.files.own.certificate.clone(), cause: cause.into() }
    }

    /// An error that names the key's file: the key is invalid, or does not match the certificate.
    fn key_error(&self, error: &rustls::Error) -> TlsError {
        let cause = match error {
            rustls::Error::InconsistentKeys(_) => {
                format!(
                    "the key does not match the certificate `{}`",
                    self.files.own.certificate.display()
                )
            }
            other => other.to_string(),
        };
        TlsError::File { path: self.files.own.key.clone(), cause }
    }
}

pub(crate) fn roots_of(
    path: &Path,
    certificates: Vec<CertificateDer<'static>>,
) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates {
        roots.add(certificate).map_err(|e| TlsError::File {
            path: path.to_owned(),
            cause: format!("invalid CA certificate: {e}"),
        })?;
    }
    Ok(roots)
}

/// The certificates of a PEM file, at least one.
pub fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let file_error = |cause: String| TlsError::File { path: path.to_owned(), cause };
    let text = bailiwick_text::read_keys(path).map_err(|e| file_error(e.to_string()))?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let found = found.map_err(|e| file_error(e.to_string()))?;

    if found.is_empty() {
        return Err(file_error(
            "the file contains no certificate: expected a PEM `CERTIFICATE` section".to_owned(),
        ));
    }
    Ok(found)
}

fn read_pair(
    files: &KeyFiles,
) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), TlsError> {
    let chain = read_certificates(&files.certificate)?;
    let file_error = |cause: String| TlsError::File { path: files.key.clone(), cause };
    let text = bailiwick_text::read_keys(&files.key).map_err(|e| file_error(e.to_string()))?;
    let first =
        PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|e| file_error(e.to_string()))?;

    // During a renewal, the file has the old and the new key.
    let mut keys = PrivateKeyDer::pem_slice_iter(text.as_bytes()).map_while(Result::ok);
    let key = keys.find(|key| is_key_of(&chain, key)).unwrap_or(first);
    Ok((chain, key))
}

fn is_key_of(chain: &[CertificateDer<'static>], key: &PrivateKeyDer<'static>) -> bool {
    CertifiedKey::from_der(chain.to_vec(), key.clone_key(), &provider()).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_taken_from_its_address() {
        let name = |addr| server_name_of(addr).unwrap().to_str().into_owned();
        assert_eq!(name("127.0.0.1:7001"), "127.0.0.1");
        assert_eq!(name("[::1]:7001"), "::1");
        assert_eq!(name("n1.example.org:7001"), "n1.example.org");
        assert!(server_name_of("a b:1").is_err());
    }
}
