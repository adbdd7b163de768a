//! Measures a gateway's latency while unauthenticated clients hold idle connections to its node.

use std::time::{Duration, Instant};

use serde::Serialize;

use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::{Asked, Gateway, web};

/// Requests per protocol and measurement.
const REQUESTS: usize = 2_000;

/// The 99th percentile of a gateway's latency, without and with idle connections.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Connections that completed their handshake. The node closes the oldest beyond its limit.
    pub idle_connections: usize,
    pub p99_before_us: u128,
    pub p99_during_us: u128,
}

/// Measures `gateway` before and after opening `count` idle connections to `address`.
pub async fn measure(
    gateway: &Gateway,
    request: Asked<'_>,
    address: &str,
    ca: &std::path::Path,
    count: usize,
) -> Result<Report, String> {
    let before = p99(gateway, request).await?;
    let idle = web::idle_connections(address, &web::tls(ca, false), count).await;
    let during = p99(gateway, request).await?;
    Ok(Report {
        idle_connections: idle.len(),
        p99_before_us: before.as_micros(),
        p99_during_us: during.as_micros(),
    })
}

/// Alternates between forward-auth and `ext_authz`.
async fn p99(gateway: &Gateway, request: Asked<'_>) -> Result<Duration, String> {
    let mut latencies = Vec::with_capacity(2 * REQUESTS);
    for _ in 0..REQUESTS {
        for envoy in [false, true] {
            let start = Instant::now();
            let answer =
                if envoy { gateway.envoy(request).await? } else { gateway.nginx(request).await? };
            latencies.push(start.elapsed());
            if answer.status != 200 {
                return Err(format!("a request was not permitted: {answer:?}"));
            }
        }
    }
    Ok(percentile(&mut latencies, 99.0))
}
