//! A continuous stream of requests through nginx, all of which must be permitted.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::task::JoinHandle;

use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{BOUND, enough, until};

/// The caller's API key, which nginx maps to [`SUBJECT`].
pub const API_KEY: &str = "rolling-upgrade";
/// A till of a store that no writer changes.
pub const SUBJECT: &str = "till:s1/t1";
const PATH: &str = "/v2/customers/42";
/// The pause between requests, which leaves processor time for the nodes.
const PACE: Duration = Duration::from_millis(2);

/// The results of a series of requests.
#[derive(Default, Debug)]
pub struct Tally {
    pub permitted: usize,
    /// The HTTP status of each failed request, if it had a response, and a description.
    pub failures: Vec<(Option<u16>, String)>,
}

/// Sends one request at a time, without retries, until it is dropped.
pub struct Checks {
    tally: Arc<Mutex<Tally>>,
    task: JoinHandle<()>,
}

impl Checks {
    /// Waits until nginx serves a request, and starts the stream.
    pub async fn start(address: &str) -> Self {
        let web = Web::new(address, None);
        until("nginx serves the API", BOUND, async || request(&web).await.map_err(|(_, why)| why))
            .await;
        let tally = Arc::new(Mutex::new(Tally::default()));
        let shared = Arc::clone(&tally);
        let task = tokio::spawn(async move {
            loop {
                let result = request(&web).await;
                shared.lock().expect("no panic").record(result);
                tokio::time::sleep(PACE).await;
            }
        });
        Self { tally, task }
    }

    /// Waits until `more` further requests have been permitted.
    pub async fn permitted(&self, more: usize) {
        let count = || self.tally.lock().expect("no panic").permitted;
        let from = count();
        until("checks through nginx", BOUND, async || enough(count() - from, more)).await;
    }

    /// Returns the results since the previous call.
    pub fn take(&self) -> Tally {
        std::mem::take(&mut *self.tally.lock().expect("no panic"))
    }
}

impl Drop for Checks {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Tally {
    fn record(&mut self, result: Result<(), (Option<u16>, String)>) {
        match result {
            Ok(()) => self.permitted += 1,
            Err(failure) => self.failures.push(failure),
        }
    }
}

async fn request(web: &Web) -> Result<(), (Option<u16>, String)> {
    let headers = [("x-api-key", API_KEY)];
    let reply = web.send("GET", PATH, &headers, "").await.map_err(|why| (None, why))?;
    // The API echoes the subject, which nginx takes from the node's response.
    if reply.status == 200 && reply.text().trim_end() == format!("GET {PATH} by {SUBJECT}") {
        Ok(())
    } else {
        Err((Some(reply.status), reply.text()))
    }
}
