//! The node's HTTP routers: the routes of `bailiwick_pdp::http`, and those that need the service
//! layer.

mod followers;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Extension, State};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use bailiwick_pdp::admission::Limit;
use bailiwick_pdp::authzen::{SearchReply, SearchRequest};
use bailiwick_pdp::http::authzen::{self, Searcher};
use bailiwick_pdp::http::{Connection, plain_text, router, router_without_checks};
use bailiwick_pdp::{Error, Pdp};
use bailiwick_rpc::identity::CallerIdentity;
use futures::future::BoxFuture;
use tokio::sync::Mutex;

use super::{rest, scim};
use crate::service::Service;

pub(crate) const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// All routes of the TLS listener.
pub fn tls_router(pdp: &Pdp, service: &Service, public_url: Option<&str>) -> Router {
    let routes = Router::new()
        .route("/metrics", any(metrics))
        .with_state(service.clone())
        .merge(authzen::routes(pdp.clone(), Arc::new(service.clone())))
        .merge(authzen::discovery(public_url))
        .merge(rest::router(pdp, service))
        .merge(followers::routes(pdp, service))
        .merge(scim::router(pdp, service, "https", public_url));
    router(pdp.clone(), routes)
}

/// All routes of the plain listener, for loopback clients and for all others. `/metrics` takes no
/// key there, since it would be sent unencrypted. Anonymous requests have no quota, so they are
/// served one at a time.
pub fn plain_routers(pdp: &Pdp, service: &Service, public_url: Option<&str>) -> (Router, Router) {
    let turn = Arc::new(Mutex::new(()));
    let anonymous: Router =
        Router::new().route("/metrics", any(anonymous_metrics)).with_state((service.clone(), turn));
    let mut local = anonymous
        .clone()
        .merge(authzen::routes(pdp.clone(), Arc::new(service.clone())))
        .merge(rest::router(pdp, service))
        .merge(scim::router(pdp, service, "http", public_url));
    // Discovery must name an HTTPS URL, which this listener has only behind a proxy.
    if public_url.is_some() {
        local = local.merge(authzen::discovery(public_url));
    }
    (
        router(pdp.clone(), local),
        router_without_checks(
            pdp.clone(),
            anonymous.merge(rest::refusals()).merge(scim::refusals()),
        ),
    )
}

impl Searcher for Service {
    fn search<'a>(
        &'a self,
        caller: &'a CallerIdentity,
        request: SearchRequest,
    ) -> BoxFuture<'a, Result<SearchReply, Error>> {
        Box::pin(Service::search(self, caller, request))
    }
}

async fn anonymous_metrics(
    State((service, turn)): State<(Service, Arc<Mutex<()>>)>,
    headers: HeaderMap,
) -> Result<impl IntoResponse, HttpError> {
    // If this request succeeded, nobody would notice that the scraper exposes its key.
    if headers.contains_key(AUTHORIZATION) {
        let message = "plain HTTP takes no key: remove the `Authorization` header, or use HTTPS";
        return Err(Error::BadRequest(message.to_owned()).into());
    }
    let _turn = turn.lock().await;
    let text = service.anonymous_metrics().await?;
    Ok(([(CONTENT_TYPE, OPENMETRICS)], text))
}

async fn metrics(
    State(service): State<Service>,
    Extension(connection): Extension<Connection>,
    headers: HeaderMap,
) -> Result<impl IntoResponse, HttpError> {
    let scrape = async { service.metrics(&connection.caller(&headers)?, &connection.slot).await };
    let text = scrape.await.inspect_err(|error| connection.record_error(&headers, error))?;
    Ok(([(CONTENT_TYPE, OPENMETRICS)], text))
}

/// An error of the service layer, as a plain-text response.
struct HttpError(Error);

impl From<Error> for HttpError {
    fn from(error: Error) -> Self {
        Self(error)
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        let respond = |status| plain_text(status, format!("{}\n", self.0));
        match &self.0 {
            Error::Unauthenticated(_) => {
                ([(WWW_AUTHENTICATE, "Bearer")], respond(StatusCode::UNAUTHORIZED)).into_response()
            }
            Error::Forbidden(_) => respond(StatusCode::FORBIDDEN),
            Error::BadRequest(_) => respond(StatusCode::BAD_REQUEST),
            Error::NotFound(_) => respond(StatusCode::NOT_FOUND),
            Error::Unavailable(_) | Error::Other(_) => respond(StatusCode::SERVICE_UNAVAILABLE),
            Error::Overloaded(overloaded) => {
                let status = match overloaded.limit {
                    Limit::Connections => StatusCode::SERVICE_UNAVAILABLE,
                    Limit::Memory | Limit::Concurrency | Limit::Rate => {
                        StatusCode::TOO_MANY_REQUESTS
                    }
                };
                ([(RETRY_AFTER, overloaded.retry_after_s())], respond(status)).into_response()
            }
        }
    }
}
