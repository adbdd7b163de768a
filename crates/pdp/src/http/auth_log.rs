//! Reports failed authentication to the listener's log. Only the connection's own client is
//! reported: a gateway knows the addresses of its callers, and logs their 401 responses itself.

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use bailiwick_rpc::auth_log::Reason;

use super::Connection;
use crate::Error;
use crate::gateway::{Answer, Refusal};

impl Connection {
    /// Records the error of a request by [`Self::caller`], if it is a failed authentication.
    pub fn record_error(&self, headers: &HeaderMap, error: &Error) {
        if let Error::Unauthenticated(detail) = error {
            // A certificate takes precedence over a token.
            let has_certificate = self.client.certificate_fingerprint.is_some();
            let has_token = !has_certificate && headers.contains_key(AUTHORIZATION);
            self.record(headers, Reason::of_presented(has_token, has_certificate), detail);
        }
    }

    /// Converts a refusal to its answer, and records it if it is a failed authentication.
    pub(super) fn refuse(&self, headers: &HeaderMap, refusal: Refusal) -> Answer {
        if let Some((reason, detail)) = refusal.auth_failure() {
            self.record(headers, reason, detail);
        }
        refusal.into()
    }

    fn record(&self, headers: &HeaderMap, reason: Reason, detail: &str) {
        let certificate = self.client.certificate.as_deref();
        self.listener.auth_log.record(reason, &self.source(headers), certificate, detail);
    }
}
