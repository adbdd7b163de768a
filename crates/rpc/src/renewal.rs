//! A node's certificate while it runs: its files are read again, new ones are judged as others will judge them, and
//! then used by all new connections. Whatever is wrong with them, the old ones stay in use.
//!
//! Files are compared by what they say, not by their times: a link that is turned to another folder counts too.

use std::fmt;
use std::path::{Path, PathBuf};
use std::slice;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use arc_swap::{ArcSwap, ArcSwapOption};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::{CertificateError, RootCertStore};
use x509_parser::prelude::{ASN1Time, FromDer, X509Certificate};

use crate::tls::{
    CallerTls, Material, NodeFiles, PeerTls, TlsError, caller_config, provider, read_certificates,
    roots_of,
};

/// How long before its end a certificate is spoken of.
pub const NOTICE: Duration = Duration::from_secs(30 * 24 * 3600);

/// The certificate of a running node, on both its doors and towards other nodes.
pub struct NodeTls {
    files: NodeFiles,
    peers: Arc<PeerTls>,
    callers: Arc<CallerTls>,
    in_use: ArcSwap<InUse>,
    fault: ArcSwapOption<String>,
}

struct InUse {
    material: Material,
    own: Expiry,
    authority: Option<Expiry>,
}

impl InUse {
    fn of(files: &NodeFiles, material: Material, peers: &PeerTls) -> Result<Self, TlsError> {
        let own = Expiry::of(&files.own.certificate, &material.chain)?;
        // A certificate that has ended is judged as of before its end, so that its authority is found.
        let before_end =
            UnixTime::since_unix_epoch(Duration::from_secs(own.at_s.saturating_sub(1)));
        let has_signed = |ca: &&CertificateDer<'static>| {
            let roots = roots_of(&files.ca, vec![(*ca).clone()]);
            roots
                .and_then(|roots| verify(&material, roots, peers, peers.node(), before_end))
                .is_ok_and(|verified| verified.is_ok())
        };
        let expiries = material
            .ca
            .iter()
            .filter(has_signed)
            .filter_map(|ca| Expiry::of(&files.ca, slice::from_ref(ca)).ok());
        // A renewed authority may have both its certificates in the file: the later end counts.
        let authority = expiries.max_by_key(|expiry| expiry.at_s);
        Ok(Self { material, own, authority })
    }
}

impl fmt::Debug for NodeTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeTls").field("files", &self.files).finish_non_exhaustive()
    }
}

impl NodeTls {
    /// Reads the files. The certificate must name this node in this cluster, and an authority that the node believes
    /// must have signed it. One that has ended is taken: the node then waits for another.
    pub fn load(files: NodeFiles, cluster: &str, node: u64) -> Result<Self, TlsError> {
        let material = Material::read(&files)?;
        let peers = PeerTls::of(&material, cluster, node)?;
        match judge(&material, &peers, node, UnixTime::now()) {
            Err(Unfit::Time(_)) | Ok(()) => {}
            Err(Unfit::Always(error)) => return Err(error),
        }
        let callers = Arc::new(CallerTls::of(&material)?);
        let in_use = ArcSwap::from_pointee(InUse::of(&files, material, &peers)?);
        Ok(Self { files, peers: Arc::new(peers), callers, in_use, fault: ArcSwapOption::empty() })
    }

    /// TLS between nodes.
    pub fn peers(&self) -> &Arc<PeerTls> {
        &self.peers
    }

    /// TLS of the door for callers.
    pub fn callers(&self) -> &Arc<CallerTls> {
        &self.callers
    }

    /// Reads the files again, and uses them for new connections if they have changed; says whether they had.
    pub fn renew(&self) -> Result<bool, TlsError> {
        let renewed = self.take_new();
        self.fault.store(renewed.as_ref().err().map(|error| Arc::new(error.to_string())));
        renewed
    }

    fn take_new(&self) -> Result<bool, TlsError> {
        let material = Material::read(&self.files)?;
        if material == self.in_use.load().material {
            return Ok(false);
        }
        let (configs, node) = (self.peers.configs(&material)?, self.peers.node());
        judge(&material, &self.peers, node, UnixTime::now()).map_err(Unfit::into_error)?;
        let (caller, in_use) =
            (caller_config(&material)?, InUse::of(&self.files, material, &self.peers)?);
        self.peers.replace(configs);
        self.callers.replace(caller);
        self.in_use.store(Arc::new(in_use));
        Ok(true)
    }

    /// Why the files can't be used as they are now, if so: those that were read before are in use.
    pub fn fault(&self) -> Option<Arc<String>> {
        self.fault.load_full()
    }

    /// When the certificate in use ends.
    pub fn expiry(&self) -> Expiry {
        self.in_use.load().own.clone()
    }

    /// When the authority ends that signed it. Nodes don't check that, but gateways that use OpenSSL refuse all nodes from then on.
    pub fn authority_expiry(&self) -> Option<Expiry> {
        self.in_use.load().authority.clone()
    }
}

/// Why nobody would believe a certificate.
enum Unfit {
    /// It has ended, or hasn't begun.
    Time(TlsError),
    /// It will never do.
    Always(TlsError),
}

impl Unfit {
    fn into_error(self) -> TlsError {
        match self {
            Self::Time(error) | Self::Always(error) => error,
        }
    }
}

/// Judges a node's certificate as the others do, both when they call it and when it calls them.
fn judge(material: &Material, peers: &PeerTls, node: u64, at: UnixTime) -> Result<(), Unfit> {
    let verified = material
        .roots()
        .and_then(|roots| verify(material, roots, peers, node, at))
        .map_err(Unfit::Always)?;
    verified.map_err(|error| {
        use CertificateError::{
            BadSignature, Expired, ExpiredContext, NotValidYet, NotValidYetContext, UnknownIssuer,
        };
        match error {
            rustls::Error::InvalidCertificate(Expired | ExpiredContext { .. }) => {
                Unfit::Time(material.unfit("the certificate or its CA has expired"))
            }
            rustls::Error::InvalidCertificate(NotValidYet | NotValidYetContext { .. }) => {
                Unfit::Time(
                    material.unfit(
                        "the certificate is not valid yet, or this machine's clock is behind",
                    ),
                )
            }
            // Authorities of one name are told apart by what they sign.
            rustls::Error::InvalidCertificate(UnknownIssuer | BadSignature) => Unfit::Always(
                material.unfit("the certificate is not signed by a CA that this node trusts"),
            ),
            other => Unfit::Always(material.unfit(other.to_string())),
        }
    })
}

/// The outer error says that it can't be judged at all.
fn verify(
    material: &Material,
    roots: RootCertStore,
    peers: &PeerTls,
    node: u64,
    at: UnixTime,
) -> Result<Result<(), rustls::Error>, TlsError> {
    let (roots, own, name) = (Arc::new(roots), material.own()?, peers.server_name(node)?);
    let between = material.chain.get(1..).unwrap_or_default();
    let setup = |error: rustls::server::VerifierBuilderError| TlsError::Setup(error.to_string());
    let called = WebPkiServerVerifier::builder_with_provider(roots.clone(), provider())
        .build()
        .map_err(setup)?;
    let calling =
        WebPkiClientVerifier::builder_with_provider(roots, provider()).build().map_err(setup)?;
    Ok(called
        .verify_server_cert(own, between, &name, &[], at)
        .and_then(|_| calling.verify_client_cert(own, between, at))
        .map(drop))
}

/// When a certificate ends, in seconds since 1970; none if it can't be read.
pub fn end(der: &[u8]) -> Option<u64> {
    term(der).map(|(end, _begin)| end)
}

/// When a certificate ends, and when it began.
fn term(der: &[u8]) -> Option<(u64, u64)> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    let validity = certificate.validity();
    let end = u64::try_from(validity.not_after.timestamp()).ok()?;
    Some((end, u64::try_from(validity.not_before.timestamp()).unwrap_or(0)))
}

/// When a certificate ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expiry {
    /// The file that it is in.
    pub file: PathBuf,
    /// When the certificate began, in seconds since 1970.
    from_s: u64,
    /// Seconds since 1970.
    at_s: u64,
}

impl Expiry {
    /// When the first certificate of a file ends that does.
    pub fn of_file(file: &Path) -> Result<Self, TlsError> {
        Self::of(file, &read_certificates(file)?)
    }

    fn of(file: &Path, certificates: &[CertificateDer<'_>]) -> Result<Self, TlsError> {
        let first = certificates.iter().map(|der| term(der)).min().flatten();
        let (at_s, from_s) = first.ok_or_else(|| TlsError::File {
            path: file.to_owned(),
            cause: "cannot parse a certificate in this file".to_owned(),
        })?;
        Ok(Self { file: file.to_owned(), from_s, at_s })
    }

    /// The day, as `2027-01-31`.
    pub fn day(&self) -> String {
        let time = i64::try_from(self.at_s).ok().and_then(|s| ASN1Time::from_timestamp(s).ok());
        time.map_or_else(String::new, |time| time.to_datetime().date().to_string())
    }

    /// Seconds until it ends; 0 if it has.
    pub fn seconds_left(&self, now: SystemTime) -> u64 {
        self.at_s.saturating_sub(seconds(now))
    }

    /// Whether it has ended.
    pub fn is_over(&self, now: SystemTime) -> bool {
        self.at_s < seconds(now)
    }

    /// Whether a program that replaces certificates would have replaced it by now. Such programs do that when a third of the term is left, so
    /// less than a quarter is late.
    pub fn is_late(&self, now: SystemTime) -> bool {
        self.seconds_left(now) < self.at_s.saturating_sub(self.from_s) / 4
    }

    /// Says that it ends within [`NOTICE`], or has ended; none as long as there is time.
    pub fn notice(&self, now: SystemTime) -> Option<String> {
        let (file, day) = (self.file.display(), self.day());
        let Some(left) = self.at_s.checked_sub(seconds(now)) else {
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

fn seconds(time: SystemTime) -> u64 {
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
