//! The calls that a follower has permitted, until it has reported them.

use std::time::{Duration, Instant};

use bailiwick_pdp::usage::UsageRecorder;
use bailiwick_policy::ids::{EndpointId, OrgCode, Tick};
use bailiwick_policy::report::calls::Caller;
use bailiwick_reads::calls::FOLLOWER_HEARTBEAT;
use serde::{Deserialize, Serialize};
use tracing::{debug, warn};

use super::disk::Disk;
use crate::lease::{CallReport, Calls};

/// Maximum number of pairs of a store or an application and an endpoint that a follower keeps until
/// it can report their last calls.
// limits.md: node
pub const UNREPORTED_CALLS_MAX: usize = if cfg!(test) { 1_000 } else { 250_000 };
/// The size at which a report is cut. No poll is open while it is sent.
const REPORT_BYTES: usize = if cfg!(test) { 4_096 } else { 256 * 1_024 };
/// The most that the encoding adds to the code of a caller or to the ID of an endpoint.
const ENCODING_BYTES: usize = 24;
/// The least time between two reports of new calls. It is shorter than a poll without changes, so
/// that each such poll is followed by a report.
const REPORT_INTERVAL: Duration = Duration::from_secs(20);

#[derive(Default)]
pub struct UnreportedCalls {
    stored: Stored,
    /// The number of pairs in `stored`.
    pairs: usize,
    is_saved: bool,
    /// When everything was last reported. `None` makes a report due.
    reported: Option<Instant>,
}

/// The form on disk.
#[derive(Default, PartialEq, Debug, Serialize, Deserialize)]
pub struct Stored {
    /// The organisation of the copy. A new key can be that of another one, which must not get them.
    org: Option<OrgCode>,
    /// The cluster's time at the first report.
    started_at: Option<Tick>,
    has_lost_calls: bool,
    /// Whether the follower has stopped with everything saved.
    is_closed: bool,
    calls: Calls,
}

impl UnreportedCalls {
    /// Reads the stored calls. A copy without them is from a release that recorded none.
    pub fn open(disk: &Disk, has_copy: bool) -> Self {
        let mut stored = match disk.load_calls() {
            Ok(Some(stored)) => stored,
            Ok(None) => Stored { is_closed: !has_copy, ..Stored::default() },
            Err(error) => {
                warn!(%error, "cannot read the unreported calls");
                Stored::default()
            }
        };
        stored.has_lost_calls |= !std::mem::take(&mut stored.is_closed);

        let pairs = stored.calls.values().map(|callers| callers.len()).sum();
        Self { stored, pairs, is_saved: false, reported: None }
    }

    /// Takes the calls that checks have noted in the organisation of the copy.
    pub fn collect(&mut self, recorder: &UsageRecorder, org: &OrgCode, now: Tick) {
        if self.stored.org.as_ref().is_some_and(|known| known != org) {
            *self = Self::default();
        }
        self.stored.org = Some(org.clone());

        let dropped = recorder.take_calls(|of, caller, endpoints| {
            for endpoint in endpoints.iter().filter(|_| of == org) {
                self.record(caller, endpoint, now);
            }
        });
        if dropped.contains_key(org) {
            self.stored.has_lost_calls = true;
            self.is_saved = false;
        }
    }

    /// Makes a report due, because the node may have lost the last one.
    pub fn report_soon(&mut self) {
        self.reported = None;
    }

    /// The report that is due, if any. `cluster_time` is the time of the lease.
    pub fn due_report(&mut self, cluster_time: Tick) -> Option<CallReport> {
        let has_news = self.pairs > 0 || self.stored.has_lost_calls;
        let interval = if has_news { REPORT_INTERVAL } else { FOLLOWER_HEARTBEAT };
        if self.reported.is_some_and(|at| at.elapsed() < interval) {
            return None;
        }

        self.is_saved &= self.stored.started_at.is_some();
        let (calls, is_complete) = self.first_calls();
        Some(CallReport {
            calls,
            started_at: *self.stored.started_at.get_or_insert(cluster_time),
            has_lost_calls: self.stored.has_lost_calls,
            is_complete,
        })
    }

    /// Forgets what a node has accepted. Nothing may have been collected since the report was made.
    pub fn confirm(&mut self, report: &CallReport) {
        for (endpoint, reported) in &report.calls {
            if let Some(callers) = self.stored.calls.get_mut(endpoint) {
                callers.retain(|caller, _| !reported.contains_key(caller));
            }
            self.pairs -= reported.len();
        }
        self.stored.calls.retain(|_, callers| !callers.is_empty());

        self.stored.has_lost_calls = false;
        self.is_saved &= report.calls.is_empty() && !report.has_lost_calls;
        self.reported = report.is_complete.then(Instant::now);
    }

    /// Saves the changes. After a failure, a restart counts as a crash.
    pub fn save(&mut self, disk: &Disk) {
        if !self.is_saved {
            let saved = disk.save_calls(&self.stored);
            self.is_saved = saved.inspect_err(|error| debug!(%error, "cannot save calls")).is_ok();
        }
    }

    /// Saves everything when the follower stops.
    pub fn close(&mut self, disk: &Disk) {
        self.stored.is_closed = true;
        self.is_saved = false;
        self.save(disk);
    }

    fn record(&mut self, caller: &Caller, endpoint: &EndpointId, at: Tick) {
        self.is_saved = false;

        let known = self.stored.calls.get_mut(endpoint).and_then(|it| it.get_mut(caller));
        if let Some(last) = known {
            *last = at.max(*last);
        } else if self.pairs < UNREPORTED_CALLS_MAX {
            self.stored.calls.entry(endpoint.clone()).or_default().insert(caller.clone(), at);
            self.pairs += 1;
        } else {
            self.stored.has_lost_calls = true;
        }
    }

    /// The calls that fit into one report, and whether those are all.
    fn first_calls(&self) -> (Calls, bool) {
        let mut calls = Calls::new();
        let mut bytes = 0;

        for (endpoint, callers) in &self.stored.calls {
            bytes += ENCODING_BYTES + endpoint.as_str().len();
            for (caller, at) in callers {
                if bytes > REPORT_BYTES && !calls.is_empty() {
                    return (calls, false);
                }
                bytes += ENCODING_BYTES + caller.to_string().len();
                calls.entry(endpoint.clone()).or_default().insert(caller.clone(), *at);
            }
        }
        (calls, true)
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_storage::codec::strict;

    use super::*;

    fn record(calls: &mut UnreportedCalls, count: usize) {
        let endpoint = "GET /tasks".parse().unwrap();
        for number in 0..count {
            calls.record(&Caller::Store(format!("s{number}").parse().unwrap()), &endpoint, Tick(7));
        }
    }

    #[test]
    fn a_backlog_is_reported_in_parts_and_an_overflow_once() {
        let mut calls = UnreportedCalls::default();
        record(&mut calls, UNREPORTED_CALLS_MAX + 1);

        let mut reports = Vec::new();
        while let Some(report) = calls.due_report(Tick(9)) {
            assert!(strict::to_named(&report).len() <= REPORT_BYTES);
            calls.confirm(&report);
            reports.push(report);
        }

        let pairs = reports.iter().flat_map(|it| it.calls.values()).map(|callers| callers.len());
        assert_eq!(pairs.sum::<usize>(), UNREPORTED_CALLS_MAX);
        for (index, report) in reports.iter().enumerate() {
            let is_last = index + 1 == reports.len();
            assert_eq!((report.has_lost_calls, report.is_complete), (index == 0, is_last));
        }
    }

    #[test]
    fn only_a_first_start_and_a_clean_stop_lose_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let disk = Disk::open(directory.path()).unwrap();
        assert!(UnreportedCalls::open(&disk, true).stored.has_lost_calls, "an upgrade");

        let mut calls = UnreportedCalls::open(&disk, false);
        record(&mut calls, 3);
        calls.close(&disk);

        let mut restarted = UnreportedCalls::open(&disk, true);
        assert_eq!((restarted.pairs, restarted.stored.has_lost_calls), (3, false));

        restarted.save(&disk);
        let crashed = UnreportedCalls::open(&disk, true);
        assert_eq!((crashed.pairs, crashed.stored.has_lost_calls), (3, true));
    }

    #[test]
    fn version_1_is_read_and_written_as_it_was_stored() {
        let golden: &[u8] =
            b"\x95\xa4acme\x09\xc2\xc3\x81\xaaGET /tasks\x81\x81\xa5store\xa2s0\x07";
        let mut calls = UnreportedCalls::default();
        record(&mut calls, 1);
        let org = "acme".parse().ok();
        let stored = Stored { org, started_at: Some(Tick(9)), is_closed: true, ..calls.stored };

        assert_eq!(rmp_serde::to_vec(&stored).unwrap(), golden);
        assert_eq!(rmp_serde::from_slice::<Stored>(golden).unwrap(), stored);
    }
}
