//! Measures a failover: the time from killing the leader until a surviving node accepts a write.

use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::future::ready;
use serde::Serialize;

use super::load::Writer;
use bailiwick_tests::harness::BOUND;

/// How often a write starts. It does not wait for earlier ones, so no client timeout is measured.
const INTERVAL: Duration = Duration::from_millis(20);

/// One failover of one system.
#[derive(Clone, Debug, Serialize)]
pub struct Failover {
    pub system: &'static str,
    pub ms: u128,
}

/// Calls `kill_leader`, and writes through `survivor` until it succeeds.
pub async fn measure(
    system: &'static str,
    survivor: &impl Writer,
    kill_leader: impl FnOnce(),
) -> Result<Failover, String> {
    survivor.write("s1", "Admin").await.ok_or(format!("{system} fails before the failover"))?;
    let began = Instant::now();
    kill_leader();
    let ticks = futures::stream::repeat(INTERVAL).then(tokio::time::sleep);
    let writes = ticks.map(|()| survivor.write("s1", "Instore")).buffer_unordered(usize::MAX);
    let resumed = tokio::time::timeout(BOUND, writes.any(|written| ready(written.is_some())));
    resumed.await.map_err(|_| format!("{system} accepts no write after the failover"))?;
    Ok(Failover { system, ms: began.elapsed().as_millis() })
}
