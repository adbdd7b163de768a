//! Records TLS handshakes that fail because of the client's certificate.
//!
//! rustls does not expose a certificate that it rejected, and an error that carried it would change
//! the alert that the client receives. The verifier therefore leaves it in a task-local variable.

use std::cell::Cell;
use std::io;
use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use super::{AuthLog, Reason};
use crate::client_certificate::CertificateFacts;
use crate::identity::Source;

tokio::task_local! {
    /// The client certificate that the handshake of the current task has rejected.
    static REJECTED: Cell<Option<CertificateFacts>>;
}

impl AuthLog {
    /// Runs the server's side of a TLS handshake, and records a failure that is due to the client's
    /// certificate. Port probes and other protocols are not attempts to authenticate.
    pub async fn observe_handshake<T>(
        &self,
        from: &str,
        handshake: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        let observed = async { (handshake.await, REJECTED.try_with(Cell::take).ok().flatten()) };
        let (result, rejected) = REJECTED.scope(Cell::new(None), observed).await;
        if let Err(error) = &result
            && let Some(reason) = reason_of(error, rejected.is_some())
        {
            self.record(reason, &Source::at(from), rejected.as_ref(), &error.to_string());
        }
        result
    }
}

/// Wraps a verifier, so that [`AuthLog::observe_handshake`] can name a certificate that it rejects.
pub(crate) fn remember_rejected(inner: Arc<dyn ClientCertVerifier>) -> Arc<dyn ClientCertVerifier> {
    Arc::new(Remembering(inner))
}

fn reason_of(error: &io::Error, has_rejected: bool) -> Option<Reason> {
    match error.get_ref()?.downcast_ref::<Error>()? {
        Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        ) => Some(Reason::ExpiredCertificate),
        Error::InvalidCertificate(_) => Some(Reason::InvalidCertificate),
        Error::NoCertificatesPresented => Some(Reason::NoCredential),
        _ => has_rejected.then_some(Reason::InvalidCertificate),
    }
}

fn remember(certificate: &CertificateDer<'_>) {
    // Outside `observe_handshake`, nobody asks for the certificate.
    let _unobserved = REJECTED.try_with(|slot| slot.set(CertificateFacts::parse(certificate)));
}

#[derive(Debug)]
struct Remembering(Arc<dyn ClientCertVerifier>);

impl ClientCertVerifier for Remembering {
    fn offer_client_auth(&self) -> bool {
        self.0.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.0.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.0.verify_client_cert(leaf, intermediates, now).inspect_err(|_| remember(leaf))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, leaf, signature).inspect_err(|_| remember(leaf))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, leaf, signature).inspect_err(|_| remember(leaf))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
