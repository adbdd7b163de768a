//! Whether this node lives, is ready, and what it counts.

use bailiwick_policy::object::CredentialKind;
use bailiwick_policy::view::Viewer;
use hyper::header::{AUTHORIZATION, HeaderMap};
use hyper::{Response, StatusCode};

use super::{Body, Peer, metrics as counts, proofs, text};
use crate::app::App;
use crate::app::admission::Work;
use crate::app::gateway::{Refusal, bearer};

const PLAIN: &str = "text/plain";

/// The process answers. Whether it can decide, `readyz` says: a node that can't is not mended by starting it anew.
pub fn livez() -> Response<Body> {
    text(StatusCode::OK, PLAIN, "alive\n")
}

/// Whether checks are answered within the staleness bound: if not, gateways are to ask another node.
pub fn readyz(app: &App) -> Response<Body> {
    match app.readiness() {
        Ok(()) => text(StatusCode::OK, PLAIN, "ready\n"),
        Err(why) => text(StatusCode::SERVICE_UNAVAILABLE, PLAIN, format!("{why}\n")),
    }
}

/// All counts, for whoever shows a certificate or a key: an operator's, a user's or an enforcement point's. They are of the
/// whole node, and name no org.
pub async fn metrics(app: &App, peer: &Peer, headers: &HeaderMap) -> Response<Body> {
    let viewer = match who_looks(app, peer, headers) {
        Ok(Some(viewer)) => viewer,
        Ok(None) => return text(StatusCode::FORBIDDEN, PLAIN, ""),
        Err(_nobody) => return text(StatusCode::UNAUTHORIZED, PLAIN, ""),
    };
    // The text takes as long as many checks, which share these threads.
    match app.admission.enter(&viewer, 0, Work::Remote).await {
        Ok(_turn) => text(
            StatusCode::OK,
            "application/openmetrics-text; version=1.0.0; charset=utf-8",
            counts::text(app).await,
        ),
        Err(busy) => text(StatusCode::TOO_MANY_REQUESTS, PLAIN, busy.message),
    }
}

/// A node that is stale knows credentials as they were, and shows its counts by these: then they are wanted most.
fn who_looks(app: &App, peer: &Peer, headers: &HeaderMap) -> Result<Option<Viewer>, Refusal> {
    let key = bearer(proofs::one(headers, AUTHORIZATION.as_str())?);
    let viewer =
        app.viewer(&peer.gateway(key)?).map_err(|error| Refusal::malformed(error.message))?;
    let may_look = match viewer.kind {
        CredentialKind::Operator
        | CredentialKind::User { .. }
        | CredentialKind::EnforcementPoint { .. } => peer.proved(&viewer),
        CredentialKind::Application { .. } | CredentialKind::Invitation { .. } => false,
    };
    Ok(may_look.then_some(viewer))
}
