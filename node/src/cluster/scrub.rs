//! Regularly has the storage check the node's memory against its own disk.

use std::time::Duration;

use bailiwick_storage::Storage;
use tokio::time::{Instant, sleep};
use tracing::warn;

/// The shortest time between two scrubs.
const INTERVAL: Duration = Duration::from_secs(60);
/// After a scrub, a node waits at least this many times as long, so that a large state does not
/// keep it busy.
const PAUSE_FACTOR: u32 = 200;

/// Never returns. The first scrub waits too, because a node has just loaded its state.
pub(super) async fn run(storage: &Storage) {
    let mut pause = INTERVAL;
    loop {
        sleep(pause).await;

        let began = Instant::now();
        if let Err(fault) = storage.scrub().await {
            warn!(error = %fault, "cannot verify the state");
        }
        pause = INTERVAL.max(began.elapsed() * PAUSE_FACTOR);
    }
}
