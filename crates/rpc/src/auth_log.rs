//! Logs and counts the failed authentication attempts on one listener.
//!
//! Anyone who can connect can cause a failure, so the number of lines, the length of each line and
//! the memory for tracking sources are all limited. No credential is ever passed to this module.

mod handshake;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::OnceLock;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use tracing::warn;

pub(crate) use handshake::remember_rejected;

use crate::accept::network;
use crate::client_certificate::CertificateFacts;
use crate::identity::Source;
use crate::preface::{ClientHello, Refusal, RefusalCode};

/// The period to which the limits on lines apply.
pub(crate) const WINDOW: Duration = Duration::from_secs(60);
/// Maximum number of failed authentication attempts that a listener logs per minute for one source
/// and reason.
// limits.md: node
const SOURCE_LINES_MAX: u32 = 5;
/// Maximum number of failed authentication attempts that a listener logs per minute in total.
// limits.md: node
const LINES_MAX: u32 = 100;
/// The length at which text that a client can influence is truncated.
const TEXT_CHARS_MAX: usize = 512;

/// Why a client was not authenticated.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reason {
    /// It presented neither a token nor a certificate.
    NoCredential,
    /// Its token is malformed, unknown, revoked or expired.
    InvalidToken,
    /// A trusted CA issued its certificate, but no valid credential matches it.
    UnregisteredCertificate,
    /// The TLS handshake failed because its certificate has expired.
    ExpiredCertificate,
    /// The TLS handshake failed for another fault of its certificate, such as an unknown CA.
    InvalidCertificate,
    /// A gateway's own credential is missing, invalid or of the wrong kind.
    GatewayRefused,
    /// It has a trusted certificate, but is not a node of this cluster.
    PeerRefused,
}

impl Reason {
    /// Every reason.
    pub const ALL: [Self; 7] = [
        Self::NoCredential,
        Self::InvalidToken,
        Self::UnregisteredCertificate,
        Self::ExpiredCertificate,
        Self::InvalidCertificate,
        Self::GatewayRefused,
        Self::PeerRefused,
    ];

    /// The reason why a client that presented these has no credential.
    pub fn of_presented(has_token: bool, has_certificate: bool) -> Self {
        match (has_token, has_certificate) {
            (true, _) => Self::InvalidToken,
            (false, true) => Self::UnregisteredCertificate,
            (false, false) => Self::NoCredential,
        }
    }

    /// The name in logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NoCredential => "no_credential",
            Self::InvalidToken => "invalid_token",
            Self::UnregisteredCertificate => "unregistered_certificate",
            Self::ExpiredCertificate => "expired_certificate",
            Self::InvalidCertificate => "invalid_certificate",
            Self::GatewayRefused => "gateway_refused",
            Self::PeerRefused => "peer_refused",
        }
    }
}

/// Receives every failed attempt, without the rate limits of the node's log.
pub trait Observer: Debug + Send + Sync + 'static {
    /// Reports one attempt. Must not block.
    fn failed(&self, listener: &str, reason: Reason, source: &Source);
}

/// The failed authentication attempts on one listener.
#[derive(Debug, Default)]
pub struct AuthLog {
    listener: &'static str,
    state: Mutex<State>,
    observer: OnceLock<Box<dyn Observer>>,
}

#[derive(Debug, Default)]
struct State {
    /// Failures since the start, logged or not.
    totals: BTreeMap<Reason, u64>,
    window: Window,
}

impl AuthLog {
    /// Creates the log of the listener with this name.
    pub fn new(listener: &'static str) -> Self {
        Self { listener, ..Self::default() }
    }

    /// Sets the observer, unless the log has one.
    pub fn set_observer(&self, observer: impl Observer) {
        self.observer.get_or_init(|| Box::new(observer));
    }

    /// The listener's name in logs and metrics.
    pub fn listener(&self) -> &'static str {
        self.listener
    }

    /// The number of failures since the start, including those that were not logged.
    pub fn total(&self, reason: Reason) -> u64 {
        self.state.lock().totals.get(&reason).copied().unwrap_or(0)
    }

    /// Counts a failure of the client at `source`, and logs it unless a limit has been reached.
    pub fn record(
        &self,
        reason: Reason,
        source: &Source,
        certificate: Option<&CertificateFacts>,
        detail: &str,
    ) {
        if let Some(observer) = self.observer.get() {
            observer.failed(self.listener, reason, source);
        }

        let from = source.address.as_deref().unwrap_or_default();
        let mut state = self.state.lock();
        *state.totals.entry(reason).or_default() += 1;
        if !state.window.admit(network(from), reason) {
            return;
        }
        drop(state);

        let names = certificate.map(|certificate| {
            let names: Vec<String> = certificate.names.iter().map(ToString::to_string).collect();
            sanitize(&names.join(", "))
        });
        // The error for a client without a credential assumes that it has one.
        let detail = (reason != Reason::NoCredential).then(|| sanitize(detail));
        warn!(
            listener = self.listener,
            from,
            reason = reason.as_str(),
            certificate = names.as_deref(),
            detail = detail.as_deref(),
            "authentication failed"
        );
    }

    /// Records the refusal of an RPC connection, if it concerns the client's identity.
    pub(crate) fn record_refusal(
        &self,
        from: &str,
        chain: Option<&[CertificateDer<'_>]>,
        hello: &ClientHello,
        refusal: &Refusal,
    ) {
        let leaf = chain.and_then(<[_]>::first);
        let reason = if refusal.code == RefusalCode::CREDENTIAL {
            Reason::of_presented(hello.token.is_some(), leaf.is_some())
        } else if [RefusalCode::CLUSTER, RefusalCode::FOREIGN, RefusalCode::FORGOT]
            .contains(&refusal.code)
        {
            Reason::PeerRefused
        } else {
            return;
        };

        let certificate = leaf.and_then(|der| CertificateFacts::parse(der));
        self.record(reason, &Source::at(from), certificate.as_ref(), &refusal.message);
    }

    /// Logs how many lines were suppressed, and resets the limits. Must be called every [`WINDOW`].
    pub(crate) fn end_window(&self) {
        let Window { suppressed, .. } = std::mem::take(&mut self.state.lock().window);
        if suppressed > 0 {
            warn!(listener = self.listener, suppressed, "authentication failures not logged");
        }
    }
}

/// The lines of the current window.
#[derive(Debug, Default)]
struct Window {
    /// By source network and reason. Only a logged line adds an entry, which bounds the size.
    by_source: BTreeMap<(u64, Reason), u32>,
    logged: u32,
    suppressed: u64,
}

impl Window {
    /// Counts a line as logged or as suppressed, and returns whether it is to be logged.
    fn admit(&mut self, source: u64, reason: Reason) -> bool {
        if self.logged < LINES_MAX {
            let lines = self.by_source.entry((source, reason)).or_default();
            if *lines < SOURCE_LINES_MAX {
                *lines += 1;
                self.logged += 1;
                return true;
            }
        }
        self.suppressed += 1;
        false
    }
}

/// Escapes unprintable characters, which could forge a line or control a terminal, and truncates.
fn sanitize(text: &str) -> String {
    let escaped = text.chars().flat_map(|c| {
        // Both log formats escape these themselves.
        let is_quoting = matches!(c, '"' | '\'' | '\\');
        c.escape_debug().skip(usize::from(is_quoting))
    });

    let mut escaped = escaped.peekable();
    let mut bounded: String = escaped.by_ref().take(TEXT_CHARS_MAX).collect();
    if escaped.peek().is_some() {
        bounded.push('…');
    }
    bounded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_noisy_source_hides_neither_other_sources_nor_its_other_failures() {
        let mut window = Window::default();
        let logged = (0..50).filter(|_| window.admit(1, Reason::InvalidToken)).count();
        assert_eq!((logged, window.suppressed), (5, 45));
        assert!(window.admit(2, Reason::InvalidToken) && window.admit(1, Reason::GatewayRefused));
    }

    #[test]
    fn many_sources_are_all_counted_in_bounded_memory() {
        let log = AuthLog::new("client");
        for host in 0..10_000 {
            let from = format!("10.0.{}.{}:4000", host / 256, host % 256);
            log.record(Reason::InvalidToken, &Source::at(&from), None, "unknown");
        }
        let sizes = || {
            let window = &log.state.lock().window;
            (window.by_source.len(), window.logged, window.suppressed)
        };
        assert_eq!(sizes(), (100, 100, 9_900));
        log.end_window();
        log.record(Reason::InvalidToken, &Source::at("10.0.0.1:4000"), None, "unknown");
        assert_eq!(sizes(), (1, 1, 0));
        assert_eq!([Reason::InvalidToken, Reason::PeerRefused].map(|r| log.total(r)), [10_001, 0]);
    }

    #[test]
    fn text_is_escaped_and_truncated() {
        assert_eq!(sanitize("a\n\u{1b}[2J\u{9b}\u{202e}"), r"a\n\u{1b}[2J\u{9b}\u{202e}");
        assert_eq!(sanitize(r#"Zoë's "a\b""#), r#"Zoë's "a\b""#);
        assert_eq!(sanitize(&"x".repeat(512)), "x".repeat(512));
        assert_eq!(sanitize(&"\n".repeat(9_999)), r"\n".repeat(256) + "…");
    }
}
