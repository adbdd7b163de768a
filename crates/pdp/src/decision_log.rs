//! The decision log: one in so many decisions as a line of JSON, for those who keep them elsewhere. People are masked, and of
//! a path only the template that it matched is told: ids of customers and queries stay out.
//!
//! A check never waits for it. A thread of its own writes; what finds it busy or its disk nearly full, or can't be written, is dropped,
//! and counted.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decision::{Ask, Decision, Request, Subject, Verdict};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::reference::MatchedEndpoint;
use serde_json::{Value, json};
use tracing::warn;

use crate::freshness::wall_clock;

/// Lines that wait to be written.
const WAITING_MAX: usize = 1_024;
/// Lines that are written together at most.
const TOGETHER_MAX: usize = 64;
/// How long a line waits for others to be written with.
const WRITE_EVERY: Duration = Duration::from_secs(1);

/// A decision that was sample, with all that its line is made of.
struct Sample {
    view: Arc<PolicyView>,
    at: Tick,
    org: String,
    subject: String,
    action: String,
    /// As it was asked.
    resource: String,
    decision: Decision,
    /// Why the call was refused although it is permitted.
    refused: Option<&'static str>,
}

/// Draws decisions and hands them on.
#[derive(Default)]
pub struct DecisionLog {
    sample: Option<SyncSender<Sample>>,
    one_in: u64,
    seen: AtomicU64,
    dropped: Arc<AtomicU64>,
}

impl DecisionLog {
    /// Starts appending one in `one_in` decisions to `file`. DecisionLog are dropped while
    /// `has_room` reports that the file's disk is nearly full. The default value logs nothing.
    pub fn start(file: PathBuf, one_in: u64, has_room: fn(&Path) -> bool) -> std::io::Result<Self> {
        let (sample, waiting) = sync_channel(WAITING_MAX);
        // A node doesn't start with a log that it can't write.
        open(&file)?;
        let dropped = Arc::<AtomicU64>::default();
        let counted = dropped.clone();
        std::thread::Builder::new()
            .name("decisions".to_owned())
            .spawn(move || write(&file, &waiting, &counted, has_room))?;
        Ok(Self { sample: Some(sample), one_in: one_in.max(1), dropped, ..Self::default() })
    }

    /// Whether the next decision is to be logged.
    pub(crate) fn should_sample(&self) -> bool {
        self.sample.is_some()
            && self.seen.fetch_add(1, Ordering::Relaxed).is_multiple_of(self.one_in)
    }

    /// Hands on a decision that was sample. With a permit may stand why the call was refused all the same.
    pub(crate) fn record(
        &self,
        view: &Arc<PolicyView>,
        asked: &Request<'_>,
        (action, resource): (&str, &str),
        (decision, refused): (Decision, Option<&'static str>),
    ) {
        let Some(sample) = &self.sample else { return };
        let subject = match asked.subject {
            Subject::User(_) => "user:*".to_owned(),
            Subject::Till(_) | Subject::Store(_) | Subject::Application(_) => {
                asked.subject.to_string()
            }
        };
        let (org, action, resource) =
            (asked.org.to_owned(), action.to_owned(), resource.to_owned());
        if sample
            .try_send(Sample {
                view: view.clone(),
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

    /// Decisions that were sample and are not in the log: it was busy, its disk nearly full, or it couldn't be written.
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }
}

impl Sample {
    fn line(&self) -> Value {
        let Self { view, at, org, subject, action, resource, decision, refused } = self;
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
            "at_ms": at.0, "org": org, "subject": subject, "action": action, "resource": resource,
            "decision": verdict.as_str(), "reason": reason, "obligations": obligations,
            "would_deny": decision.would_deny.map(|reason| reason.as_str()), "revision": view.revision,
        })
    }
}

fn open(file: &Path) -> std::io::Result<File> {
    OpenOptions::new().create(true).append(true).open(file)
}

/// Writes lines until nobody sends any more.
fn write(
    file: &Path,
    waiting: &Receiver<Sample>,
    dropped: &AtomicU64,
    has_room: impl Fn(&Path) -> bool,
) {
    let (mut grows, mut works) = (has_room(file), true);
    let (mut lines, mut written) = (Vec::new(), Instant::now());
    loop {
        let next = waiting.recv_timeout(WRITE_EVERY);
        let ends = matches!(next, Err(RecvTimeoutError::Disconnected));
        match next {
            Ok(sample) if grows => lines.push(format!("{}\n", sample.line())),
            Ok(_) => {
                dropped.fetch_add(1, Ordering::Relaxed);
            }
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {}
        }
        if lines.len() < TOGETHER_MAX && written.elapsed() < WRITE_EVERY && !ends {
            continue;
        }
        written = Instant::now();
        // The file may have been moved away since: then there is to be a new one, also if no line waits.
        let result = open(file).and_then(|mut open| open.write_all(lines.concat().as_bytes()));
        if let Err(why) = &result {
            dropped.fetch_add(lines.len() as u64, Ordering::Relaxed);
            if works {
                warn!(file = %file.display(), %why, "decisions can't be logged");
            }
        }
        works = result.is_ok();
        lines.clear();
        if ends {
            return;
        }
        let grew = std::mem::replace(&mut grows, has_room(file));
        if grew && !grows {
            warn!(file = %file.display(), "no decisions are logged while the disk is nearly full: remove old files of this log");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_policy::decision::Reason;

    use bailiwick_policy::state::State;

    fn view() -> Arc<PolicyView> {
        Arc::new(PolicyView::new(State::default()))
    }

    #[test]
    fn decisions_that_find_no_room_or_no_folder_are_counted() {
        let folder = tempfile::tempdir().expect("a folder");
        let (file, lost) =
            (folder.path().join("decisions.json"), folder.path().join("removed/decisions.json"));
        for (file, has_room, (written, dropped)) in
            [(&file, false, (0, 1)), (&lost, true, (0, 1)), (&file, true, (1, 0))]
        {
            let (sender, waiting) = sync_channel(1);
            let [org, subject, action, resource] =
                ["acme", "till:s1/t1", "GET", "/v2/tasks"].map(str::to_owned);
            let sample = Sample {
                view: view(),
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
            let counted = AtomicU64::new(0);
            write(file, &waiting, &counted, |_| has_room);
            let lines = std::fs::read_to_string(file).map_or(0, |text| text.lines().count());
            assert_eq!((lines, counted.into_inner()), (written, dropped));
        }
        let line = std::fs::read_to_string(&file).expect("written");
        assert!(
            line.contains(r#""decision":"deny""#) && line.contains("places_too_many"),
            "a permit that was refused all the same: {line}"
        );
    }

    #[test]
    fn one_in_so_many_is_written_without_who_and_which() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("decisions.json");
        let decisions = DecisionLog::start(file.clone(), 3, |_| true).expect("started");
        let view = view();
        let asked = Request::call("acme", Subject::User("ann"), "GET", "/v2/customers/42?name=ann");
        for _ in (0..7).filter(|_| decisions.should_sample()) {
            decisions.record(
                &view,
                &asked,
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
        let until = std::time::Instant::now() + Duration::from_secs(30);
        while lines().len() < 3 && std::time::Instant::now() < until {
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
