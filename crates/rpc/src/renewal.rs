//! Reloads a running node's certificates. New ones are verified as other nodes will verify them,
//! and then used for all new connections. If they are invalid, the old ones stay in use.
//!
//! Files are compared by content, not by modification time, so that a symbolic link to a new target
//! counts as a change.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use std::{fmt, slice};

use arc_swap::{ArcSwap, ArcSwapOption};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, RootCertStore};
use x509_parser::prelude::{ASN1Time, FromDer, X509Certificate};

use crate::peer_names::PeerNames;
use crate::signed::Signed;
use crate::tls::{
    CallerTls, Material, NodeSettings, PeerTls, TlsError, caller_config, client_verifier, provider,
    read_certificates, roots_of,
};

/// How long before its expiry a certificate causes a warning.
pub const NOTICE: Duration = Duration::from_secs(30 * 24 * 3600);

/// The certificates of a running node, for its listeners and its connections to other nodes.
pub struct NodeTls {
    settings: NodeSettings,
    peers: Arc<PeerTls>,
    callers: Arc<CallerTls>,
    in_use: ArcSwap<InUse>,
    fault: ArcSwapOption<String>,
}

struct InUse {
    peers: Material,
    callers: Material,
    /// The earliest expiry among the node's own certificates.
    own: Expiry,
    ca: Option<Expiry>,
}

impl InUse {
    fn read(settings: &NodeSettings) -> Result<Self, TlsError> {
        let peers = Material::read(&settings.peers)?;
        let callers = Material::read(&settings.callers)?;

        let peer_expiry = Expiry::earliest(&peers.files.own.certificate, &peers.chain)?;
        let caller_expiry = Expiry::earliest(&callers.files.own.certificate, &callers.chain)?;
        let ca_expiries = [ca_expiry(&peers, &peer_expiry), ca_expiry(&callers, &caller_expiry)];

        let ca = ca_expiries.into_iter().flatten().min_by_key(|expiry| expiry.at_s);
        let own = std::cmp::min_by_key(peer_expiry, caller_expiry, |expiry| expiry.at_s);
        Ok(Self { peers, callers, own, ca })
    }

    /// Verifies the certificates as the other nodes and the clients do.
    fn validate(&self, at: UnixTime) -> Result<(), Untrusted> {
        validate_certificate(&self.peers, at)?;
        match validate_certificate(&self.callers, at) {
            // The clients may trust a CA that this node does not know.
            Ok(()) | Err(Untrusted::Permanent(_)) => Ok(()),
            Err(error @ Untrusted::Validity(_)) => Err(error),
        }
    }
}

/// When the CA expires that signed a certificate, if it is in the certificate's CA file.
fn ca_expiry(material: &Material, own: &Expiry) -> Option<Expiry> {
    // An expired certificate is verified as of before its expiry, so that its CA is found.
    let at = UnixTime::since_unix_epoch(Duration::from_secs(own.at_s.saturating_sub(1)));
    let file = &material.files.ca;
    let certificate = material.leaf().ok()?;
    let has_signed = |ca: &&CertificateDer<'static>| {
        roots_of(file, vec![(*ca).clone()])
            .is_ok_and(|roots| verify_as_server(certificate, material, &roots, at).is_ok())
    };
    let signers = material.ca.iter().filter(has_signed);

    // The file may have both certificates of a renewed CA, and then the later expiry counts.
    signers
        .filter_map(|ca| Expiry::earliest(file, slice::from_ref(ca)).ok())
        .max_by_key(|expiry| expiry.at_s)
}

impl fmt::Debug for NodeTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeTls").field("settings", &self.settings).finish_non_exhaustive()
    }
}

impl NodeTls {
    /// Reads the files. The certificate for peers must be valid for this node of this cluster, and
    /// signed by a CA that verifies peers. An expired one is accepted: the node then waits for
    /// another.
    pub fn load(
        settings: impl Into<NodeSettings>,
        cluster: &str,
        node: u64,
    ) -> Result<Self, TlsError> {
        let settings = settings.into();
        let names = PeerNames::new(cluster, settings.peer_name.as_deref())?;
        let in_use = InUse::read(&settings)?;

        let peers = Arc::new(PeerTls::from_material(&in_use.peers, names, node)?);
        match in_use.validate(UnixTime::now()) {
            Err(Untrusted::Validity(_)) | Ok(()) => {}
            Err(Untrusted::Permanent(error)) => return Err(error),
        }

        let callers = Arc::new(CallerTls::from_material(&in_use.callers)?);
        let in_use = ArcSwap::from_pointee(in_use);
        Ok(Self { settings, peers, callers, in_use, fault: ArcSwapOption::empty() })
    }

    /// The configuration for connections between nodes.
    pub fn peers(&self) -> &Arc<PeerTls> {
        &self.peers
    }

    /// The configuration for the client listeners.
    pub fn callers(&self) -> &Arc<CallerTls> {
        &self.callers
    }

    /// Signs a message with the certificate that identifies this node to its peers.
    pub fn sign(&self, message: Vec<u8>) -> Result<Signed, TlsError> {
        Signed::new(message, &self.in_use.load().peers)
    }

    /// The CAs that currently verify the certificates of clients.
    pub fn client_ca(&self) -> Vec<CertificateDer<'static>> {
        self.in_use.load().callers.ca.clone()
    }

    /// Reads the files again, and uses them for new connections if they have changed. Returns
    /// whether they had.
    pub fn renew(&self) -> Result<bool, TlsError> {
        let renewed = self.reload();
        self.fault.store(renewed.as_ref().err().map(|error| Arc::new(error.to_string())));
        renewed
    }

    fn reload(&self) -> Result<bool, TlsError> {
        let in_use = InUse::read(&self.settings)?;
        let old = self.in_use.load();
        if in_use.peers == old.peers && in_use.callers == old.callers {
            return Ok(false);
        }

        // Everything that can fail comes before the first replacement.
        let configs = self.peers.configs(&in_use.peers)?;
        in_use.validate(UnixTime::now()).map_err(Untrusted::into_error)?;
        let caller = caller_config(&in_use.callers)?;

        self.peers.replace(configs);
        self.callers.replace(caller);
        self.in_use.store(Arc::new(in_use));
        Ok(true)
    }

    /// Why the last reload failed, if it did. The previous certificates are then still in use.
    pub fn fault(&self) -> Option<Arc<String>> {
        self.fault.load_full()
    }

    /// When the certificate in use expires.
    pub fn expiry(&self) -> Expiry {
        self.in_use.load().own.clone()
    }

    /// When the issuing CA expires. Nodes do not check that, but gateways that use OpenSSL refuse
    /// all nodes from then on.
    pub fn authority_expiry(&self) -> Option<Expiry> {
        self.in_use.load().ca.clone()
    }
}

/// Why other nodes would reject a certificate.
enum Untrusted {
    /// The certificate has expired, or is not valid yet.
    Validity(TlsError),
    /// The certificate is invalid at any time.
    Permanent(TlsError),
}

impl Untrusted {
    fn new(material: &Material, error: rustls::Error) -> Self {
        use CertificateError::{
            BadSignature, Expired, ExpiredContext, NotValidYet, NotValidYetContext, UnknownIssuer,
        };
        use rustls::Error::InvalidCertificate;

        match error {
            InvalidCertificate(Expired | ExpiredContext { .. }) => {
                Self::Validity(material.certificate_error("the certificate or its CA has expired"))
            }
            InvalidCertificate(NotValidYet | NotValidYetContext { .. }) => {
                let cause = "the certificate is not valid yet, or this machine's clock is behind";
                Self::Validity(material.certificate_error(cause))
            }
            // The signature is bad if a trusted CA has the same name as the issuer.
            InvalidCertificate(UnknownIssuer | BadSignature) => {
                let cause = "the certificate is not signed by a CA that this node trusts";
                Self::Permanent(material.certificate_error(cause))
            }
            other => Self::Permanent(material.certificate_error(other.to_string())),
        }
    }

    fn into_error(self) -> TlsError {
        match self {
            Self::Validity(error) | Self::Permanent(error) => error,
        }
    }
}

/// Verifies a node's certificate as other nodes do, both as a server's and as a client's.
fn validate_certificate(material: &Material, at: UnixTime) -> Result<(), Untrusted> {
    let roots = Arc::new(material.roots().map_err(Untrusted::Permanent)?);
    let leaf = material.leaf().map_err(Untrusted::Permanent)?;
    let verifier = client_verifier(roots.clone()).map_err(Untrusted::Permanent)?;

    verify_as_server(leaf, material, &roots, at)
        .and_then(|()| verifier.verify_client_cert(leaf, intermediates(material), at))
        .map(drop)
        .map_err(|error| Untrusted::new(material, error))
}

/// Verifies a certificate's chain, but not its names.
fn verify_as_server(
    leaf: &CertificateDer<'_>,
    material: &Material,
    roots: &RootCertStore,
    at: UnixTime,
) -> Result<(), rustls::Error> {
    let leaf = ParsedCertificate::try_from(leaf)?;
    let algorithms = provider().signature_verification_algorithms.all;
    verify_server_cert_signed_by_trust_anchor(&leaf, roots, intermediates(material), at, algorithms)
}

fn intermediates(material: &Material) -> &[CertificateDer<'static>] {
    material.chain.get(1..).unwrap_or_default()
}

/// When a certificate expires, in seconds since the Unix epoch. `None` if it cannot be parsed.
pub fn end(der: &[u8]) -> Option<u64> {
    validity_period(der).map(|(end, _begin)| end)
}

/// The end and the start of a certificate's validity. In that order, the minimum expires first.
fn validity_period(der: &[u8]) -> Option<(u64, u64)> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    let validity = certificate.validity();
    let end = u64::try_from(validity.not_after.timestamp()).ok()?;
    Some((end, u64::try_from(validity.not_before.timestamp()).unwrap_or(0)))
}

/// When a certificate expires.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expiry {
    /// The file that contains the certificate.
    pub file: PathBuf,
    /// The start of the validity period, in seconds since the Unix epoch.
    from_s: u64,
    /// The end of the validity period, in seconds since the Unix epoch.
    at_s: u64,
}

impl Expiry {
    /// The earliest expiry among the certificates in a file.
    pub fn of_file(file: &Path) -> Result<Self, TlsError> {
        Self::earliest(file, &read_certificates(file)?)
    }

    fn earliest(file: &Path, certificates: &[CertificateDer<'_>]) -> Result<Self, TlsError> {
        let first = certificates.iter().map(|der| validity_period(der)).min().flatten();
        let (at_s, from_s) = first.ok_or_else(|| TlsError::File {
            path: file.to_owned(),
            cause: "cannot parse a certificate in this file".to_owned(),
        })?;
        Ok(Self { file: file.to_owned(), from_s, at_s })
    }

    /// The date of the expiry, such as `2027-01-31`.
    pub fn day(&self) -> String {
        let time = i64::try_from(self.at_s).ok().and_then(|s| ASN1Time::from_timestamp(s).ok());
        time.map_or_else(String::new, |time| time.to_datetime().date().to_string())
    }

    /// The seconds until the expiry, or 0 after it.
    pub fn seconds_left(&self, now: SystemTime) -> u64 {
        self.at_s.saturating_sub(unix_seconds(now))
    }

    /// Whether the certificate has expired.
    pub fn is_over(&self, now: SystemTime) -> bool {
        self.at_s < unix_seconds(now)
    }

    /// Whether automatic renewal is overdue. Such tools renew when a third of the lifetime is left,
    /// so less than a quarter is late.
    pub fn is_late(&self, now: SystemTime) -> bool {
        self.seconds_left(now) < self.at_s.saturating_sub(self.from_s) / 4
    }

    /// A warning, if the certificate has expired or will within [`NOTICE`].
    pub fn notice(&self, now: SystemTime) -> Option<String> {
        let file = self.file.display();
        let day = self.day();
        let Some(left) = self.at_s.checked_sub(unix_seconds(now)) else {
            return Some(format!("`{file}` expired on {day}"));
        };

        let days = match left / (24 * 3600) {
            0 => "within a day".to_owned(),
            1 => "in 1 day".to_owned(),
            days => format!("in {days} days"),
        };
        (left < NOTICE.as_secs()).then(|| format!("`{file}` expires {days}, on {day}"))
    }
}

fn unix_seconds(time: SystemTime) -> u64 {
    time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_late_when_less_than_a_quarter_of_its_term_is_left() {
        const DAY: u64 = 24 * 3600;
        let of_days = |term: u64, left: u64| {
            let expiry =
                Expiry { file: "n1.pem".into(), from_s: 1_000 * DAY, at_s: (1_000 + term) * DAY };
            expiry.is_late(SystemTime::UNIX_EPOCH + Duration::from_secs(expiry.at_s - left * DAY))
        };
        assert!(!of_days(8, 7) && !of_days(8, 2) && of_days(8, 1) && of_days(8, 0));
        assert!(of_days(730, 29), "a month is enough for one of two years");
    }

    #[test]
    fn an_end_is_spoken_of_a_month_before() {
        let expiry = Expiry { file: "n1.pem".into(), from_s: 0, at_s: 1_798_761_600 };
        let before = |days: u64| {
            SystemTime::UNIX_EPOCH + Duration::from_secs(expiry.at_s - days * 24 * 3600)
        };
        assert_eq!(expiry.notice(before(30)), None);
        assert_eq!(
            expiry.notice(before(29)).as_deref(),
            Some("`n1.pem` expires in 29 days, on 2027-01-01")
        );
        assert_eq!(
            expiry.notice(before(1)).as_deref(),
            Some("`n1.pem` expires in 1 day, on 2027-01-01")
        );
        assert_eq!(
            expiry.notice(before(0)).as_deref(),
            Some("`n1.pem` expires within a day, on 2027-01-01")
        );
        assert_eq!(
            expiry.notice(before(0) + Duration::from_secs(1)).as_deref(),
            Some("`n1.pem` expired on 2027-01-01")
        );
    }
}
