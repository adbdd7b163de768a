//! The decision log: writes one in N decisions as a line of JSON, for export to other systems.
//! Users are masked, and a path is logged only as the template that it matched, which keeps
//! customer IDs and query strings out of the log.
//!
//! A check never waits for the log, which a dedicated thread writes. A decision is dropped and
//! counted if the queue is full, the disk is nearly full, or the write fails.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::evaluate::MatchedEndpoint;
use bailiwick_policy::decide::request::{Ask, Decision, Request, Subject, Verdict};
use bailiwick_policy::ids::Tick;
use serde_json::{Value, json};
use tracing::warn;

use crate::freshness::wall_clock;

/// The most samples that can be queued for the writer.
const QUEUE_MAX: usize = 1_024;
/// The most lines in one write.
const BATCH_MAX: usize = 64;
/// How long a line waits for its batch to fill.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);

/// A sampled decision, with everything needed to format its line.
struct Sample {
    view: Arc<PolicyView>,
    /// The age of the view in milliseconds, if this is a stale answer.
    stale_ms: Option<u64>,
    at: Tick,
    org: String,
    subject: String,
    action: String,
    /// The resource as requested, before masking.
    resource: String,
    decision: Decision,
    /// Why the call was refused despite a permit.
    refused: Option<&'static str>,
}

/// Samples decisions and passes them to the writer thread.
#[derive(Default)]
pub struct DecisionLog {
    sender: Option<SyncSender<Sample>>,
    one_in: u64,
    seen: AtomicU64,
    dropped: Arc<AtomicU64>,
}

impl DecisionLog {
    /// Starts appending one in `one_in` decisions to `file`. Decisions are dropped while
    /// `has_space` reports that the file's disk is nearly full. The default value logs nothing.
    pub fn start(
        file: PathBuf,
        one_in: u64,
        has_space: fn(&Path) -> bool,
    ) -> std::io::Result<Self> {
        let (sender, receiver) = sync_channel(QUEUE_MAX);
        // A node must not start with a log that it cannot write.
        open(&file)?;
        let dropped = Arc::<AtomicU64>::default();
        let counter = dropped.clone();
        std::thread::Builder::new()
            .name("decisions".to_owned())
            .spawn(move || write(&file, &receiver, &counter, has_space))?;
        Ok(Self { sender: Some(sender), one_in: one_in.max(1), dropped, ..Self::default() })
    }

    /// Whether the next decision is to be logged.
    pub(crate) fn should_sample(&self) -> bool {
        self.sender.is_some()
            && self.seen.fetch_add(1, Ordering::Relaxed).is_multiple_of(self.one_in)
    }

    /// Queues a sampled decision. `refused` is the reason why the call was refused despite a
    /// permit.
    pub(crate) fn record(
        &self,
        (view, stale_ms): (&Arc<PolicyView>, Option<u64>),
        request: &Request<'_>,
        (action, resource): (&str, &str),
        (decision, refused): (Decision, Option<&'static str>),
    ) {
        let Some(sender) = &self.sender else { return };
        let subject = match request.subject {
            Subject::User(_) => "user:*".to_owned(),
            Subject::Till(_) | Subject::Store(_) | Subject::Application(_) => {
                request.subject.to_string()
            }
        };
        let (org, action, resource) =
            (request.org.to_owned(), action.to_owned(), resource.to_owned());
        if sender
            .try_send(Sample {
                view: view.clone(),
                stale_ms,
                at: wall_clock(),
                org,
                subject,
                action,
                resource,
                decision,
                refused,
            })
            .is_err()
        {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The number of sampled decisions that were not logged because the queue was full, the disk
    /// was nearly full, or the write failed.
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }
}

impl Sample {
    fn line(&self) -> Value {
        let Self { view, stale_ms, at, org, subject, action, resource, decision, refused } = self;
        let resource = match Ask::parse(action, resource) {
            Ok(Ask::Endpoint { method, path }) => {
                let org = view.state.orgs.get(org.as_str());
                let found = org.and_then(|org| {
                    MatchedEndpoint::find(&view.state.platform, org, method, path).ok()
                });
                found.map_or("*", |endpoint| endpoint.template())
            }
            Ok(Ask::Module { .. } | Ask::Scope { .. } | Ask::Entity { .. }) | Err(_) => {
                resource.as_str()
            }
        };
        let obligations: Vec<&str> = decision.obligations.names().collect();
        let (verdict, reason) = refused.map_or_else(
            || (decision.verdict(), decision.reason.as_str()),
            |refused| (Verdict::Deny, refused),
        );
        json!({
            "at_ms": at.0,
            "org": org,
            "subject": subject,
            "action": action,
            "resource": resource,
            "decision": verdict.as_str(),
            "reason": reason,
            "obligations": obligations,
            "would_deny": decision.would_deny.map(|reason| reason.as_str()),
            "revision": view.revision,
            "stale_ms": stale_ms,
        })
    }
}

fn open(file: &Path) -> std::io::Result<File> {
    OpenOptions::new().create(true).append(true).open(file)
}

/// Writes lines until the sender is dropped.
fn write(
    file: &Path,
    receiver: &Receiver<Sample>,
    dropped: &AtomicU64,
    has_space: impl Fn(&Path) -> bool,
) {
    let (mut is_accepting, mut last_write_ok) = (has_space(file), true);
    let (mut lines, mut written) = (Vec::new(), Instant::now());
    loop {
        let next = receiver.recv_timeout(WRITE_INTERVAL);
        let is_closed = matches!(next, Err(RecvTimeoutError::Disconnected));
        match next {
            Ok(sample) if is_accepting => lines.push(format!("{}\n", sample.line())),
            Ok(_) => {
                dropped.fetch_add(1, Ordering::Relaxed);
            }
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {}
        }
        if lines.len() < BATCH_MAX && written.elapsed() < WRITE_INTERVAL && !is_closed {
            continue;
        }
        written = Instant::now();
        // The file may have been rotated, so it is reopened, and recreated even if there is nothing
        // to write.
        let result = open(file).and_then(|mut open| open.write_all(lines.concat().as_bytes()));
        if let Err(error) = &result {
            dropped.fetch_add(lines.len() as u64, Ordering::Relaxed);
            if last_write_ok {
                warn!(file = %file.display(), %error, "cannot write the decision log");
            }
        }
        last_write_ok = result.is_ok();
        lines.clear();
        if is_closed {
            return;
        }
        let was_accepting = std::mem::replace(&mut is_accepting, has_space(file));
        if was_accepting && !is_accepting {
            warn!(
                file = %file.display(),
                "decision log paused because the disk is nearly full: delete old decision log \
                 files"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_policy::decide::request::Reason;

    use bailiwick_policy::state::State;

    fn view() -> Arc<PolicyView> {
        Arc::new(PolicyView::new(State::default()))
    }

    #[test]
    fn decisions_dropped_for_a_full_disk_or_missing_directory_are_counted() {
        let dir = tempfile::tempdir().expect("a directory");
        let (file, lost) =
            (dir.path().join("decisions.json"), dir.path().join("removed/decisions.json"));
        for (file, has_space, (written, dropped)) in
            [(&file, false, (0, 1)), (&lost, true, (0, 1)), (&file, true, (1, 0))]
        {
            let (sender, receiver) = sync_channel(1);
            let [org, subject, action, resource] =
                ["acme", "till:s1/t1", "GET", "/v2/tasks"].map(str::to_owned);
            let sample = Sample {
                view: view(),
                stale_ms: Some(7_000),
                at: Tick(0),
                org,
                subject,
                action,
                resource,
                decision: Reason::PermitSet.into(),
                refused: Some("places_too_many"),
            };
            assert!(sender.send(sample).is_ok());
            drop(sender);
            let counter = AtomicU64::new(0);
            write(file, &receiver, &counter, |_| has_space);
            let lines = std::fs::read_to_string(file).map_or(0, |text| text.lines().count());
            assert_eq!((lines, counter.into_inner()), (written, dropped));
        }
        let line = std::fs::read_to_string(&file).expect("written");
        assert!(
            line.contains(r#""decision":"deny""#) && line.contains("places_too_many"),
            "a call that was refused despite a permit: {line}"
        );
        assert!(line.contains(r#""stale_ms":7000"#), "{line}");
    }

    #[test]
    fn one_in_n_decisions_is_logged_with_user_and_path_masked() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("decisions.json");
        let decisions = DecisionLog::start(file.clone(), 3, |_| true).expect("started");
        let view = view();
        let request =
            Request::call("acme", Subject::User("ann"), "GET", "/v2/customers/42?name=ann");
        for _ in (0..7).filter(|_| decisions.should_sample()) {
            decisions.record(
                (&view, None),
                &request,
                ("GET", "/v2/customers/42?name=ann"),
                (Reason::OrgUnknown.into(), None),
            );
        }
        drop(decisions);
        let lines = || -> Vec<Value> {
            std::fs::read_to_string(&file)
                .unwrap_or_default()
                .lines()
                .filter_map(|line| serde_json::from_str(line).ok())
                .collect()
        };
        let deadline = std::time::Instant::now() + Duration::from_secs(30);
        while lines().len() < 3 && std::time::Instant::now() < deadline {
            std::thread::yield_now();
        }
        let written = lines();
        assert_eq!(written.len(), 3, "{written:?}");
        let first = written.first().expect("a line").to_string();
        assert!(
            first.contains("user:*")
                && first.contains("org_unknown")
                && !first.contains("ann")
                && !first.contains("customers"),
            "{first}"
        );
    }
}
