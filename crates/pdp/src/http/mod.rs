//! The HTTP routes for gateways, applications and health probes, and the listeners that serve a
//! router.
//!
//! | Route | Module |
//! |---|---|
//! | `/authorize/…` | `forward_auth`: nginx, Traefik, Caddy, APISIX, Kong |
//! | `/envoy.service.auth.v3.Authorization/Check` | `ext_authz`: Envoy, over gRPC |
//! | `/access/v1/…`, `/.well-known/authzen-configuration` | [`authzen`]: applications |
//! | `/livez`, `/readyz`, `/grpc.health.v1.Health/Check` | `health` |

mod auth_log;
pub mod authzen;
pub mod body;
pub mod envoy;
mod ext_authz;
mod forward_auth;
pub mod grpc;
mod headers;
pub mod health;
mod listener;
pub mod starting;
mod unread_body;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::header::{AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use bailiwick_rpc::accept::Stats;
use bailiwick_rpc::auth_log::Reason;
use bailiwick_rpc::identity::{CallerIdentity, Source};
use tower_http::set_header::SetResponseHeaderLayer;
use tower_http::timeout::TimeoutLayer;

pub use headers::{REVISION, STALE, STALENESS, echo_request_id};
pub use listener::Server;

use crate::admission::ConnectionSlot;
use crate::gateway::{Refusal, bearer_token, key_identity};
use crate::{Error, Pdp};

/// The longest that a gRPC request may take, including the upload of its message.
const GRPC_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The connection of a request. The listener adds it to every request as an extension.
#[derive(Clone)]
pub struct Connection {
    /// The client's address, and its certificate if it presented one.
    pub client: CallerIdentity,
    /// The connection's quota.
    pub slot: Arc<ConnectionSlot>,
    /// The listener that accepted it.
    pub listener: Arc<Stats>,
}

impl Connection {
    /// Who sent a request on their own behalf: the holder of the client certificate, or else of
    /// the key in `Authorization: Bearer`.
    pub fn caller(&self, headers: &HeaderMap) -> Result<CallerIdentity, Error> {
        let authorization = headers::single(headers, AUTHORIZATION.as_str());
        authorization.and_then(|value| self.identity(headers, bearer_token(value))).map_err(|_| {
            Error::Unauthenticated("send one `Authorization: Bearer KEY` header".to_owned())
        })
    }

    fn identity(&self, headers: &HeaderMap, key: Option<&str>) -> Result<CallerIdentity, Refusal> {
        let identity = match (self.client.certificate_fingerprint, key) {
            (None, Some(key)) => {
                key_identity(key).map_err(|refusal| refusal.of_client(Reason::GatewayRefused))?
            }
            _ => self.client.clone(),
        };
        Ok(CallerIdentity { source: self.source(headers), ..identity })
    }

    fn source(&self, fields: &HeaderMap) -> Source {
        let last = |name| fields.get_all(name).iter().next_back()?.to_str().ok();
        headers::source(self.client.source.address.clone(), last)
    }
}

/// Returns the check and health routes, merged with `more`.
pub fn router(pdp: Pdp, more: Router) -> Router {
    let checks =
        forward_auth::routes().route(ext_authz::PATH, any(ext_authz::check).layer(grpc_timeout()));
    with_health_routes(checks, pdp, more)
}

/// Returns the health routes, merged with `more`, for clients whose keys would cross a network
/// unencrypted. The check routes refuse every request.
pub fn router_without_checks(pdp: Pdp, more: Router) -> Router {
    let refusals = Router::new()
        .route("/authorize/{*rest}", any(refuse_remote_check))
        .route("/access/{*rest}", any(refuse_remote_check))
        .route(ext_authz::PATH, any(refuse_remote_check));
    with_health_routes(refusals, pdp, more)
}

/// No response may be cached: a gateway would give one caller's permit to the next.
fn with_health_routes(checks: Router<Pdp>, pdp: Pdp, more: Router) -> Router {
    checks
        .route(health::GRPC_PATH, any(health::grpc_check).layer(grpc_timeout()))
        .route("/livez", any(health::livez))
        .route("/readyz", any(health::readyz))
        .route("/readyz/fresh", any(health::readyz_fresh))
        .with_state(pdp)
        .merge(more)
        .fallback(async || not_found())
        .layer(SetResponseHeaderLayer::overriding(
            CACHE_CONTROL,
            HeaderValue::from_static("no-store"),
        ))
}

fn grpc_timeout() -> TimeoutLayer {
    TimeoutLayer::with_status_code(StatusCode::REQUEST_TIMEOUT, GRPC_REQUEST_TIMEOUT)
}

async fn refuse_remote_check(request: HeaderMap) -> Response {
    let response = plain_text(
        StatusCode::FORBIDDEN,
        "plain HTTP serves checks only to loopback clients: connect to `web_listen` with HTTPS\n",
    );
    headers::echo_request_id(&request, response)
}

/// A response with a plain-text body.
pub fn plain_text(status: StatusCode, text: impl Into<String>) -> Response {
    (status, [(CONTENT_TYPE, "text/plain")], text.into()).into_response()
}

fn not_found() -> Response {
    plain_text(StatusCode::NOT_FOUND, "")
}
