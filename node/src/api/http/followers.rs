//! The routes for followers.

use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Extension, State};
use axum::http::HeaderMap;
use axum::routing::post;
use bailiwick_pdp::admission::Tenant;
use bailiwick_pdp::http::{Connection, body};
use bailiwick_pdp::{Error, Pdp};
use bailiwick_storage::codec::strict;
use tokio::time::timeout;

use super::HttpError;
use crate::lease::{POLL_PATH, REPORT_BYTES_MAX, REPORT_PATH};
use crate::service::Service;

/// A poll is read before authentication, because a revoked follower gets an answer too.
const POLL_BYTES_MAX: usize = 8 * 1_024;
const POLL_UPLOAD_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn routes(pdp: &Pdp, service: &Service) -> Router {
    Router::new()
        .route(POLL_PATH, post(poll))
        .route(REPORT_PATH, post(report))
        .with_state((pdp.clone(), service.clone()))
}

async fn poll(
    State((_, service)): State<(Pdp, Service)>,
    Extension(connection): Extension<Connection>,
    headers: HeaderMap,
    body: Body,
) -> Result<Vec<u8>, HttpError> {
    let body =
        timeout(POLL_UPLOAD_TIMEOUT, to_bytes(body, POLL_BYTES_MAX)).await.map_err(invalid)?;
    let poll = rmp_serde::from_slice(&body.map_err(invalid)?).map_err(invalid)?;

    let update = service.poll(&connection.caller(&headers)?, &connection.slot, poll).await;
    Ok(strict::to_named(&update.inspect_err(|error| connection.record_error(&headers, error))?))
}

async fn report(
    State((pdp, service)): State<(Pdp, Service)>,
    Extension(connection): Extension<Connection>,
    headers: HeaderMap,
    body: Body,
) -> Result<(), HttpError> {
    let caller = connection.caller(&headers)?;
    let viewer =
        pdp.authenticate(&caller).inspect_err(|error| connection.record_error(&headers, error))?;

    let read = body::read(pdp.admission(), Tenant::from_viewer(&viewer), body, REPORT_BYTES_MAX);
    let (body, _) = read.await.map_err(invalid)?;
    Ok(service.report(&caller, body).await?)
}

fn invalid(error: impl std::fmt::Display) -> Error {
    Error::BadRequest(format!("invalid request: {error}"))
}
