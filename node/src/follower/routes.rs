//! A follower's HTTP routers.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::middleware::map_response_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bailiwick_pdp::Pdp;
use bailiwick_pdp::freshness::millis_rounded_up;
use bailiwick_pdp::http::{STALENESS, authzen, router, router_without_checks};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use super::source::Source;
use crate::api::http::OPENMETRICS;

/// The routes for TLS and loopback clients.
pub fn all(pdp: &Pdp, source: &Arc<Source>) -> Router {
    let more =
        metrics_route(pdp, source).merge(authzen::routes(pdp.clone(), Arc::new(pdp.clone())));
    router(pdp.clone(), more).layer(map_response_with_state(source.clone(), add_age))
}

/// The routes that take no key.
pub fn monitoring(pdp: &Pdp, source: &Arc<Source>) -> Router {
    router_without_checks(pdp.clone(), metrics_route(pdp, source))
}

/// Adds the staleness header, which decisions already have, to errors and probes.
async fn add_age(State(source): State<Arc<Source>>, mut response: Response) -> Response {
    if let Ok((_, age)) = source.current() {
        response.headers_mut().entry(STALENESS).or_insert(millis_rounded_up(age).into());
    }
    response
}

fn metrics_route(pdp: &Pdp, source: &Arc<Source>) -> Router {
    Router::new().route("/metrics", get(metrics)).with_state((pdp.clone(), source.clone()))
}

async fn metrics(
    State((pdp, source)): State<(Pdp, Arc<Source>)>,
) -> Result<impl IntoResponse, StatusCode> {
    let mut registry = Registry::with_prefix("bailiwick");
    pdp.register_metrics(&mut registry);

    let held = source.held().map(|it| (it.copy.view.revision.0, it.copy.terms.offline_seconds));
    let (revision, offline_seconds) = held.unwrap_or_default();
    let age = source.current().map_or(f64::INFINITY, |(_, age)| age.as_secs_f64());
    for (name, help, value) in [
        ("copy_age_seconds", "Upper bound on the age of the copy", age),
        (
            "copy_offline_seconds",
            "Age at which the follower stops deciding",
            offline_seconds as f64,
        ),
        ("copy_revision", "Revision of the copy", revision as f64),
    ] {
        registry.register(name, help, ConstGauge::new(value));
    }

    let mut text = String::new();
    encode(&mut text, &registry).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?;
    Ok(([(CONTENT_TYPE, OPENMETRICS)], text))
}
