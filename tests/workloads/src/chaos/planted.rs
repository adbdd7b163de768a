//! A writer whose changes have the reason `planted`. A leader with the planted stricter rule
//! rejects them and any other leader accepts them; all nodes must follow the leader either way.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bailiwick_client::{Client, WriteOutcome};
use bailiwick_rpc::api::SubmitRequest;
use tokio::task::JoinHandle;

use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::stream::Written;
use bailiwick_tests::harness::{BOUND, new_id, pause, seed};

/// The pause between writes, which keeps them a small part of the load.
const PACE: Duration = Duration::from_millis(100);
/// How long the client may look for the outcome of one attempt.
const ATTEMPT_TIME: Duration = Duration::from_secs(20);

/// The running writer.
pub struct PlantedWriter {
    stop: Arc<AtomicBool>,
    task: JoinHandle<(Vec<Written>, usize)>,
}

impl PlantedWriter {
    /// Starts allocating groups to a store that nothing else changes.
    pub fn start(client: Client, org: &'static str, store: String) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let task = tokio::spawn(async move {
            let (mut accepted, mut rejected) = (Vec::new(), 0);
            while !stopped.load(Ordering::Relaxed) {
                let groups = [Some("Instore"), Some("POS"), Some("Admin"), None];
                let group = groups[accepted.len() % groups.len()];
                match write(&client, org, &store, group).await {
                    Some(written) => accepted.push(written),
                    None => rejected += 1,
                }
                tokio::time::sleep(PACE).await;
            }
            (accepted, rejected)
        });
        Self { stop, task }
    }

    /// Stops the writer. Returns the accepted writes and the number of rejected ones.
    pub async fn end(self) -> (Vec<Written>, usize) {
        self.stop.store(true, Ordering::Relaxed);
        self.task.await.expect("the writer did not fail")
    }
}

/// Retries a write until its outcome is known. Returns `None` if the stricter rule rejected it.
async fn write(
    client: &Client,
    org: &str,
    store: &str,
    group: Option<&'static str>,
) -> Option<Written> {
    let plain = request(new_id(), &seed::allocate(org, &[store], group));
    let planted = SubmitRequest { reason: Some("planted".to_owned()), ..plain };
    let (mut was_unknown, began) = (false, Instant::now());
    loop {
        match client.submit_request(planted.clone(), ATTEMPT_TIME).await {
            Ok(WriteOutcome::Committed(done)) => {
                assert!(done.changed, "a rejected or repeated write to {store} was applied");
                return Some(Written {
                    store: store.to_owned(),
                    group,
                    revision: done.revision,
                    acknowledged: Instant::now(),
                    was_unknown,
                });
            }
            Ok(WriteOutcome::Rejected(rejection)) => {
                assert_eq!(rejection.code, "forbidden", "{rejection}");
                return None;
            }
            Ok(WriteOutcome::Unknown { .. }) => was_unknown = true,
            Err(_not_proposed) => {}
        }
        assert!(began.elapsed() < BOUND, "{} is not resolved", planted.request_id);
        pause().await;
    }
}
