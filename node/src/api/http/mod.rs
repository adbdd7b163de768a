//! The node's HTTP routes, in addition to the check and health routes of `bailiwick_pdp::http`.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use axum::Router;
use axum::extract::{Extension, State};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use bailiwick_pdp::Error;
use bailiwick_pdp::admission::Limit;
use bailiwick_pdp::http::{Connection, plain_text};
use tokio::sync::Mutex;

use crate::service::Service;

const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The routes that need the service layer.
pub fn routes(service: Service) -> Router {
    Router::new().route("/metrics", any(metrics)).with_state(service)
}

/// The routes of the plain listener. `/metrics` takes no key there, since it would be sent
/// unencrypted. Anonymous requests have no quota, so they are served one at a time.
pub fn plain_routes(service: Service) -> Router {
    let turn = Arc::new(Mutex::new(()));
    Router::new().route("/metrics", any(anonymous_metrics)).with_state((service, turn))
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
