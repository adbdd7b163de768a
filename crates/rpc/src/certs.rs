//! A small certificate authority (CA), one for each cluster, for `dev` and for deployments without
//! their own PKI.
//!
//! A node's certificate authenticates both a server and a client. An operator's authenticates only
//! a client, so its holder cannot impersonate a node.

use std::io::{self, Write};
use std::net::IpAddr;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fmt, fs};

use rcgen::string::Ia5String;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SanType,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use x509_parser::prelude::{FromDer, X509Certificate};

use crate::identity::{NODE_SUFFIX, check_cluster, node_dns_name, shared_dns_name};

use crate::identity::fingerprint;

const DAY: Duration = Duration::from_secs(24 * 3600);

/// The lifetime of a CA certificate.
pub const AUTHORITY_VALID_FOR: Duration = Duration::from_secs(3650 * 24 * 3600);

/// The lifetime of a node's certificate.
pub const NODE_VALID_FOR: Duration = Duration::from_secs(730 * 24 * 3600);

/// The lifetime of an operator's certificate.
pub const OPERATOR_VALID_FOR: Duration = Duration::from_secs(365 * 24 * 3600);

/// The start of a CA's common name. The cluster's name follows it.
const CA_NAME_PREFIX: &str = "bailiwick authority of ";

/// What the followers' CA has in place of a cluster's name.
const FOLLOWERS: &str = "enrolled-followers";

/// Why a certificate could not be created, read or saved.
#[derive(Debug, thiserror::Error)]
pub enum CertError {
    /// A name is not valid in a certificate.
    #[error("{0}")]
    Name(String),
    /// The CA is invalid, was not created by Bailiwick, or must not sign this certificate.
    #[error("{0}")]
    Authority(String),
    /// Generating the key or signing failed.
    #[error("cannot create the certificate: {0}")]
    Make(rcgen::Error),
    /// A file could not be read or written.
    #[error("`{}`: {source}", .path.display())]
    File { path: PathBuf, source: io::Error },
}

impl From<rcgen::Error> for CertError {
    fn from(source: rcgen::Error) -> Self {
        Self::Make(source)
    }
}

/// A certificate and its key. The key is never printed by `Debug`.
#[derive(Clone)]
pub struct Issued {
    /// The certificate in PEM format.
    pub certificate_pem: String,
    /// The private key, as PKCS #8 in PEM format.
    pub key_pem: String,
    /// The hash that identifies the certificate in the state.
    pub fingerprint: [u8; 32],
}

impl fmt::Debug for Issued {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Issued")
            .field("certificate_pem", &self.certificate_pem)
            .finish_non_exhaustive()
    }
}

impl Issued {
    /// Writes `<stem>.pem` and `<stem>.key` to a directory, and returns both paths. Only its owner
    /// can read the key. An interruption leaves the old or the new certificate, with its key.
    pub fn write(&self, directory: &Path, stem: &str) -> Result<(PathBuf, PathBuf), CertError> {
        write_pair(directory, stem, &self.certificate_pem, &self.key_pem)
    }
}

/// The CA that the nodes and clients of one cluster trust.
pub struct Authority {
    cluster: String,
    certificate_pem: String,
    issuer: Issuer<'static, KeyPair>,
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority").field("cluster", &self.cluster).finish_non_exhaustive()
    }
}

impl Authority {
    /// Creates a CA with a new key.
    pub fn create(cluster: &str) -> Result<Self, CertError> {
        check_cluster(cluster).map_err(|e| CertError::Name(e.to_string()))?;
        Self::with_key(cluster, generate_key()?)
    }

    /// A new CA for followers' listeners. No node, client or follower trusts it, so a stolen
    /// certificate cannot stand in for a node's, whatever hosts it names.
    pub fn create_for_followers() -> Result<Self, CertError> {
        Self::create(FOLLOWERS)
    }

    /// Renews the CA certificate. Its name and key stay the same, so the old and the new
    /// certificate each verify everything that the CA has signed.
    pub fn renew(&self) -> Result<Self, CertError> {
        Self::with_key(&self.cluster, KeyPair::from_pem(&self.issuer.key().serialize_pem())?)
    }

    fn with_key(cluster: &str, key: KeyPair) -> Result<Self, CertError> {
        let params = ca_params(cluster);
        let certificate_pem = params.self_signed(&key)?.pem();
        Ok(Self { cluster: cluster.to_owned(), certificate_pem, issuer: Issuer::new(params, key) })
    }

    /// Parses the certificate and the key of a CA from [`Authority::create`].
    pub fn from_pem(certificate_pem: &str, key_pem: &str) -> Result<Self, CertError> {
        let invalid = |message: &str| CertError::Authority(message.to_owned());

        let der = CertificateDer::from_pem_slice(certificate_pem.as_bytes())
            .map_err(|_| invalid("the CA certificate is not in PEM format"))?;
        let (_, parsed) = X509Certificate::from_der(&der)
            .map_err(|_| invalid("cannot parse the CA certificate"))?;
        let cluster = cluster_of(&parsed).ok_or_else(|| {
            invalid(
                "this CA was not created by Bailiwick: issue certificates with the tool that \
                 created it",
            )
        })?;

        let key = KeyPair::from_pem(key_pem)
            .map_err(|_| invalid("the CA key is not a PKCS #8 key in PEM format"))?;
        if parsed.public_key().subject_public_key.data.as_ref() != key.public_key_raw() {
            return Err(invalid("the CA key does not match the CA certificate"));
        }

        let issuer = Issuer::new(ca_params(cluster), key);
        Ok(Self {
            cluster: cluster.to_owned(),
            certificate_pem: certificate_pem.to_owned(),
            issuer,
        })
    }

    /// Reads the files that [`Authority::write`] has written to a directory.
    pub fn load(directory: &Path) -> Result<Self, CertError> {
        let read = |name: &str| {
            let path = directory.join(name);
            bailiwick_text::read_keys(&path).map_err(|source| CertError::File { path, source })
        };
        Self::from_pem(&read("ca.pem")?, &read("ca.key")?)
    }

    /// Writes `ca.pem` and `ca.key` to a directory, and returns the certificate's path. Only its
    /// owner can read the key.
    pub fn write(&self, directory: &Path) -> Result<PathBuf, CertError> {
        let key_pem = self.issuer.key().serialize_pem();
        let (certificate, _) = write_pair(directory, "ca", &self.certificate_pem, &key_pem)?;
        Ok(certificate)
    }

    /// The name of the CA's cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// The CA certificate, which is not secret.
    pub fn certificate_pem(&self) -> &str {
        &self.certificate_pem
    }

    /// Issues a node's certificate, which is also valid for `hosts`: DNS names or IP addresses.
    pub fn issue_node(&self, node: u64, hosts: &[&str]) -> Result<Issued, CertError> {
        self.issue_node_for(node, hosts, validity_from_now(NODE_VALID_FOR))
    }

    /// Like [`Self::issue_node`], with the given validity period.
    pub fn issue_node_for(
        &self,
        node: u64,
        hosts: &[&str],
        validity: (SystemTime, SystemTime),
    ) -> Result<Issued, CertError> {
        self.issue_server(&node_dns_name(node, &self.cluster), hosts, validity)
    }

    /// Issues a certificate that all nodes share, which is also valid for `hosts`.
    pub fn issue_shared(&self, hosts: &[&str]) -> Result<Issued, CertError> {
        self.issue_server(&shared_dns_name(&self.cluster), hosts, validity_from_now(NODE_VALID_FOR))
    }

    /// Issues a certificate for a follower's listener, which cannot authenticate a client.
    pub fn issue_follower(&self, hosts: &[String]) -> Result<Issued, CertError> {
        if self.cluster != FOLLOWERS {
            return Err(CertError::Authority(format!(
                "the CA of cluster `{}` must not sign a follower's certificate: use the one that \
                 `follower enrol` creates",
                self.cluster
            )));
        }

        let names = hosts.iter().map(|host| follower_name(host)).collect::<Result<_, _>>()?;
        let usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        self.issue("bailiwick follower", names, usages, validity_from_now(NODE_VALID_FOR))
    }

    fn issue_server(
        &self,
        name: &str,
        hosts: &[&str],
        validity: (SystemTime, SystemTime),
    ) -> Result<Issued, CertError> {
        let mut names = vec![SanType::DnsName(ia5(name)?)];
        for host in hosts {
            names.push(host_name(host)?);
        }
        let usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(name, names, usages, validity)
    }

    /// Issues an operator's certificate, with the URI `bailiwick://<cluster>/operator/<name>`.
    pub fn issue_operator(&self, name: &str) -> Result<Issued, CertError> {
        self.issue_operator_for(name, validity_from_now(OPERATOR_VALID_FOR))
    }

    /// Like [`Self::issue_operator`], with the given validity period.
    pub fn issue_operator_for(
        &self,
        name: &str,
        validity: (SystemTime, SystemTime),
    ) -> Result<Issued, CertError> {
        check_operator_name(name)?;

        let uri = SanType::URI(ia5(&format!("bailiwick://{}/operator/{name}", self.cluster))?);
        self.issue(name, vec![uri], vec![ExtendedKeyUsagePurpose::ClientAuth], validity)
    }

    fn issue(
        &self,
        common_name: &str,
        names: Vec<SanType>,
        usages: Vec<ExtendedKeyUsagePurpose>,
        validity: (SystemTime, SystemTime),
    ) -> Result<Issued, CertError> {
        let key = generate_key()?;
        let mut params = CertificateParams::default();
        params.distinguished_name = distinguished_name(common_name);
        params.subject_alt_names = names;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = usages;
        params.use_authority_key_identifier_extension = true;
        set_validity(&mut params, validity);

        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok(Issued {
            certificate_pem: certificate.pem(),
            key_pem: key.serialize_pem(),
            fingerprint: fingerprint(certificate.der()),
        })
    }
}

/// The temporary name of a certificate or key that is being written. An interrupted first issue
/// can leave a key whose certificate has only this name.
pub fn staged_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".new");
    name.into()
}

/// The cluster in a CA certificate's common name, if Bailiwick created the CA.
fn cluster_of<'a>(ca: &'a X509Certificate<'_>) -> Option<&'a str> {
    let common_name = ca.subject().iter_common_name().next()?.as_str().ok()?;
    common_name.strip_prefix(CA_NAME_PREFIX).filter(|cluster| check_cluster(cluster).is_ok())
}

/// The curve is P-256, because Envoy by default refuses a server with rcgen's default, P-384.
fn generate_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

fn ca_params(cluster: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = distinguished_name(&format!("{CA_NAME_PREFIX}{cluster}"));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    set_validity(&mut params, validity_from_now(AUTHORITY_VALID_FOR));
    params
}

fn set_validity(params: &mut CertificateParams, (start, end): (SystemTime, SystemTime)) {
    params.not_before = start.into();
    params.not_after = end.into();
}

fn distinguished_name(common_name: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, common_name);
    name
}

/// The period starts a day ago, to allow for clock skew.
fn validity_from_now(lifetime: Duration) -> (SystemTime, SystemTime) {
    let now = SystemTime::now();
    (now - DAY, now + lifetime)
}

/// An operator's name becomes part of a URI, and is printed in terminals.
fn check_operator_name(name: &str) -> Result<(), CertError> {
    if name.is_empty()
        || name.len() > 50
        || !name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-'))
    {
        return Err(CertError::Name(format!(
            "invalid operator name `{}`: use 1 to 50 letters, digits, `.`, `_` or `-`",
            name.escape_debug()
        )));
    }
    Ok(())
}

fn host_name(host: &str) -> Result<SanType, CertError> {
    Ok(match host.parse::<IpAddr>() {
        Ok(ip) => SanType::IpAddress(ip),
        Err(_) => SanType::DnsName(ia5(host)?),
    })
}

/// Refuses a wildcard, with which one shop could pose as the others.
fn follower_name(host: &str) -> Result<SanType, CertError> {
    if ServerName::try_from(host).is_err() || host.to_ascii_lowercase().ends_with(NODE_SUFFIX) {
        return Err(CertError::Name(format!(
            "invalid host `{}`: expected an IP address, or a host name without a port, a wildcard \
             or the suffix `{NODE_SUFFIX}`",
            host.escape_debug()
        )));
    }
    host_name(host)
}

fn ia5(text: &str) -> Result<Ia5String, CertError> {
    Ia5String::try_from(text).map_err(|_| {
        CertError::Name(format!(
            "invalid name `{}`: names in a certificate must be ASCII",
            text.escape_debug()
        ))
    })
}

/// Writes a certificate and its key. Two files cannot be replaced atomically, so the key file holds
/// the old and the new key while the certificate changes, and readers pick the one that matches.
fn write_pair(
    directory: &Path,
    stem: &str,
    certificate_pem: &str,
    key_pem: &str,
) -> Result<(PathBuf, PathBuf), CertError> {
    let certificate = directory.join(format!("{stem}.pem"));
    let key = directory.join(format!("{stem}.key"));
    let certificate_error = |source| CertError::File { path: certificate.clone(), source };
    let write_keys = |text: &str| {
        let written = stage(&key, text, 0o600).and_then(|()| publish(&key));
        written.map_err(|source| CertError::File { path: key.clone(), source })
    };

    // A key that cannot be read starts no node, so a renewal need not keep it.
    let is_renewal = certificate.try_exists().map_err(certificate_error)?;
    let old_keys = bailiwick_text::read_keys(&key).ok().filter(|_| is_renewal).unwrap_or_default();

    // The certificate is staged first and published last, so it never appears without its key.
    stage(&certificate, certificate_pem, 0o644).map_err(certificate_error)?;
    write_keys(&format!("{old_keys}{key_pem}"))?;
    publish(&certificate).map_err(certificate_error)?;

    if is_renewal {
        write_keys(key_pem)?;
    }
    Ok((certificate, key))
}

/// Writes and syncs the next contents of a file under a temporary name.
fn stage(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    // An earlier crash may have left the temporary file.
    let temporary = staged_path(path);
    if let Err(error) = fs::remove_file(&temporary)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error);
    }

    // The mode applies from creation, so other users can never open a key. The umask may have
    // cleared some of its bits.
    let mut file =
        fs::OpenOptions::new().write(true).create_new(true).mode(mode).open(&temporary)?;
    file.set_permissions(fs::Permissions::from_mode(mode))?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// Replaces a file atomically with its staged contents.
fn publish(path: &Path) -> io::Result<()> {
    fs::rename(staged_path(path), path)?;

    // Until the directory is synced, a power loss can undo the rename.
    let directory = path.parent().filter(|it| !it.as_os_str().is_empty());
    fs::File::open(directory.unwrap_or(Path::new(".")))?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::{PeerIdentity, hosts_of};

    fn der(issued: &Issued) -> CertificateDer<'static> {
        CertificateDer::from_pem_slice(issued.certificate_pem.as_bytes()).unwrap()
    }

    #[test]
    fn the_ca_and_its_certificates_have_p256_keys() {
        let authority = Authority::create("demo").unwrap();
        let node = authority.issue_node(1, &[]).unwrap();

        let node_key = KeyPair::from_pem(&node.key_pem).unwrap();
        assert_eq!(node_key.algorithm(), &PKCS_ECDSA_P256_SHA256);
        assert_eq!(authority.issuer.key().algorithm(), &PKCS_ECDSA_P256_SHA256);
    }

    #[test]
    fn a_node_is_named_by_its_certificate_and_an_operator_is_no_node() {
        let authority = Authority::create("demo").unwrap();
        let node = authority.issue_node(3, &["localhost", "127.0.0.1"]).unwrap();
        assert_eq!(
            PeerIdentity::of_certificate(&der(&node)).unwrap(),
            PeerIdentity { node: 3, cluster: "demo".into() }
        );
        assert_eq!(node.fingerprint, fingerprint(&der(&node)));
        assert_eq!(hosts_of(&der(&node)), ["localhost", "127.0.0.1"]);
        let operator = authority.issue_operator("alice").unwrap();
        assert!(PeerIdentity::of_certificate(&der(&operator)).is_err());
    }

    #[test]
    fn a_followers_certificate_is_neither_a_nodes_nor_a_clients() {
        let hosts = ["s1.shops.example".to_owned(), "10.0.0.1".to_owned()];
        assert!(Authority::create("demo").unwrap().issue_follower(&hosts).is_err());

        let authority = Authority::create_for_followers().unwrap();
        let issued = der(&authority.issue_follower(&hosts).unwrap());
        assert_eq!(hosts_of(&issued), hosts);

        let (_, parsed) = X509Certificate::from_der(&issued).unwrap();
        let usage = parsed.extended_key_usage().unwrap().unwrap().value;
        assert!(usage.server_auth && !usage.client_auth && !parsed.is_ca());

        for host in ["", "*.shops.example", "s1:7420", "{shop}", "N1.demo.Bailiwick.internal"] {
            assert!(authority.issue_follower(&[host.to_owned()]).is_err(), "{host}");
        }
    }

    #[test]
    fn one_certificate_names_one_node() {
        let authority = Authority::create("demo").unwrap();
        let two = authority.issue_node(3, &["n4.demo.bailiwick.internal"]).unwrap();
        assert!(
            PeerIdentity::of_certificate(&der(&two))
                .unwrap_err()
                .message
                .contains("more than one node")
        );
    }

    #[test]
    fn an_authority_survives_its_files_and_keys_are_private() {
        let directory =
            std::env::temp_dir().join(format!("bailiwick-certs-{}", std::process::id()));
        fs::create_dir_all(&directory).unwrap();
        let made = Authority::create("demo").unwrap();
        made.write(&directory).unwrap();
        let loaded = Authority::load(&directory).unwrap();
        assert_eq!((loaded.cluster(), loaded.certificate_pem()), ("demo", made.certificate_pem()));
        let (_, key) = loaded.issue_operator("alice").unwrap().write(&directory, "alice").unwrap();
        for path in [key, directory.join("ca.key")] {
            assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
        }
        let other = Authority::create("demo").unwrap();
        assert!(
            Authority::from_pem(other.certificate_pem(), &made.issuer.key().serialize_pem())
                .is_err()
        );
        fs::remove_dir_all(directory).unwrap();
    }

    #[test]
    fn names_that_could_be_something_else_are_refused() {
        assert!(Authority::create("a.b").is_err());
        let authority = Authority::create("demo").unwrap();
        for wrong in ["", "a/b", "a b", "ä", &"x".repeat(51)] {
            assert!(authority.issue_operator(wrong).is_err(), "{wrong}");
        }
        assert!(!format!("{:?}", authority.issue_operator("alice").unwrap()).contains("PRIVATE"));
    }
}
