//! Reports failed authentication to the listener's log. Only the connection's own client is
//! reported: a gateway knows the addresses of its callers, and logs their 401 responses itself.

use std::sync::Arc;

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use bailiwick_rpc::accept::Stats;
use bailiwick_rpc::auth_log::Reason;

use super::Connection;
use crate::Error;
use crate::gateway::{Answer, Refusal};

/// Where a connection comes from.
#[derive(Default)]
pub struct Origin {
    /// The listener that accepted it.
    pub listener: Arc<Stats>,
    /// The remote address, as `HOST:PORT`.
    pub from: String,
}

impl Connection {
    /// Records the error of a request by [`Self::caller`], if it is a failed authentication.
    pub fn record_error(&self, headers: &HeaderMap, error: &Error) {
        if let Error::Unauthenticated(detail) = error {
            // A certificate takes precedence over a token.
            let has_certificate = self.client.certificate_fingerprint.is_some();
            let has_token = !has_certificate && headers.contains_key(AUTHORIZATION);
            self.record(Reason::of_presented(has_token, has_certificate), detail);
        }
    }

    /// Converts a refusal to its answer, and records it if it is a failed authentication.
    pub(super) fn refuse(&self, refusal: Refusal) -> Answer {
        if let Some((reason, detail)) = refusal.auth_failure() {
            self.record(reason, detail);
        }
        refusal.into()
    }

    fn record(&self, reason: Reason, detail: &str) {
        let Origin { listener, from } = &*self.origin;
        listener.auth_log.record(reason, from, self.client.certificate.as_deref(), detail);
    }
}
