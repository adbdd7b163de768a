//! What a node counts: decisions by reason, writes and how long they took. Counters are striped over cache lines,
//! so that threads that check don't write the same one.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use bailiwick_policy::decision::Reason;

use crate::app::gateway::Outcome;

/// Stripes of counters: more than a node has threads that check.
const STRIPES: usize = 16;
/// Reasons there can be; the table is indexed by their place among all.
const REASONS_MAX: usize = 64;
/// Writes whose times are kept for percentiles.
const WRITES_KEPT: usize = 1_024;
/// Upper ends of the buckets of how long checks took, in microseconds.
const CHECK_US: [u64; 12] = [1, 2, 5, 10, 25, 50, 100, 250, 1_000, 10_000, 100_000, 1_000_000];
/// Protocols by which gateways ask.
const DOORS: [&str; 2] = ["http", "grpc"];
/// Answers that gateways are given.
const OUTCOMES: [Outcome; 4] =
    [Outcome::Permit, Outcome::Deny, Outcome::Indeterminate, Outcome::Unauthenticated];

#[repr(align(128))]
struct Stripe {
    decisions: [AtomicU64; REASONS_MAX],
    /// By bucket, the last for those that took longer.
    checks: [AtomicU64; CHECK_US.len() + 1],
    check_ns: AtomicU64,
    answers: [[AtomicU64; OUTCOMES.len()]; DOORS.len()],
}

impl Default for Stripe {
    fn default() -> Self {
        Self {
            decisions: std::array::from_fn(|_| AtomicU64::new(0)),
            checks: Default::default(),
            check_ns: AtomicU64::new(0),
            answers: Default::default(),
        }
    }
}

/// Connections of gateways and monitors.
#[derive(Debug, Default)]
pub struct WebConnections {
    /// Those that stand.
    pub standing: AtomicU64,
    /// Those that had to make room for others before they proved a credential.
    pub evicted: AtomicU64,
}

/// How long something took, as Prometheus counts it.
#[derive(Clone, PartialEq, Debug)]
pub struct Histogram {
    /// Upper ends in seconds, with how many were in each bucket.
    pub buckets: Vec<(f64, u64)>,
    pub count: u64,
    /// Seconds, all together.
    pub sum_s: f64,
}

/// The counters of one node since it started.
pub struct Metrics {
    stripes: Vec<Stripe>,
    writes: AtomicU64,
    write_us: Mutex<Vec<u64>>,
    write_us_total: AtomicU64,
    leader: AtomicU64,
    leader_changes: AtomicU64,
    /// The door for gateways.
    pub web: WebConnections,
}

impl Default for Metrics {
    fn default() -> Self {
        Self {
            stripes: (0..STRIPES).map(|_| Stripe::default()).collect(),
            writes: AtomicU64::new(0),
            write_us: Mutex::new(Vec::new()),
            write_us_total: AtomicU64::new(0),
            leader: AtomicU64::new(0),
            leader_changes: AtomicU64::new(0),
            web: WebConnections::default(),
        }
    }
}

fn stripe() -> usize {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    thread_local! {
        static MINE: usize = NEXT.fetch_add(1, Ordering::Relaxed) % STRIPES;
    }
    MINE.with(|mine| *mine)
}

impl Metrics {
    /// Counts a decision.
    pub fn decided(&self, reason: Reason) {
        let place = Reason::ALL.iter().position(|r| *r == reason).unwrap_or(0);
        if let Some(counter) = self.mine().and_then(|s| s.decisions.get(place)) {
            counter.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The stripe of counters that this thread writes.
    fn mine(&self) -> Option<&Stripe> {
        self.stripes.get(stripe())
    }

    /// Counts a check that took so long.
    pub fn checked(&self, took: Duration) {
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let bucket = CHECK_US.partition_point(|end| *end <= us);
        if let Some(mine) = self.mine() {
            mine.checks.iter().skip(bucket).take(1).for_each(|count| {
                count.fetch_add(1, Ordering::Relaxed);
            });
            mine.check_ns
                .fetch_add(u64::try_from(took.as_nanos()).unwrap_or(u64::MAX), Ordering::Relaxed);
        }
    }

    /// How long checks took.
    pub fn check_time(&self) -> Histogram {
        let in_bucket = |bucket: usize| {
            self.stripes
                .iter()
                .filter_map(|s| s.checks.get(bucket))
                .map(|c| c.load(Ordering::Relaxed))
                .sum::<u64>()
        };
        let ends =
            CHECK_US.iter().map(|us| Duration::from_micros(*us).as_secs_f64()).chain([f64::MAX]);
        let buckets: Vec<(f64, u64)> =
            ends.enumerate().map(|(bucket, end)| (end, in_bucket(bucket))).collect();
        let ns = self.stripes.iter().map(|s| s.check_ns.load(Ordering::Relaxed)).sum();
        Histogram {
            count: buckets.iter().map(|(_, count)| count).sum(),
            buckets,
            sum_s: Duration::from_nanos(ns).as_secs_f64(),
        }
    }

    /// Counts an answer to a gateway.
    pub fn answered(&self, door: &str, outcome: Outcome) {
        let place = (
            DOORS.iter().position(|known| *known == door),
            OUTCOMES.iter().position(|known| *known == outcome),
        );
        if let ((Some(door), Some(outcome)), Some(mine)) = (place, self.mine())
            && let Some(count) = mine.answers.get(door).and_then(|of| of.get(outcome))
        {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Answers to gateways, by what they ask by.
    pub fn answers(&self) -> Vec<(&'static str, Outcome, u64)> {
        let all = DOORS.iter().enumerate().flat_map(|(at, door)| {
            OUTCOMES.iter().enumerate().map(move |(place, outcome)| (at, *door, place, *outcome))
        });
        let sum = |at: usize, place: usize| {
            self.stripes
                .iter()
                .filter_map(|s| s.answers.get(at)?.get(place))
                .map(|c| c.load(Ordering::Relaxed))
                .sum()
        };
        all.map(|(at, door, place, outcome)| (door, outcome, sum(at, place))).collect()
    }

    /// Notes who leads now; 0 is nobody.
    pub fn led_by(&self, leader: u64) {
        if self.leader.swap(leader, Ordering::Relaxed) != leader {
            self.leader_changes.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// How often another node has come to lead, or none.
    pub fn leader_changes(&self) -> u64 {
        self.leader_changes.load(Ordering::Relaxed)
    }

    /// Writes answered, and how many microseconds they took, all together.
    pub fn write_time(&self) -> (u64, u64) {
        (self.writes.load(Ordering::Relaxed), self.write_us_total.load(Ordering::Relaxed))
    }

    /// Counts a write that was answered.
    pub fn wrote(&self, took: Duration) {
        let count = self.writes.fetch_add(1, Ordering::Relaxed);
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.write_us_total.fetch_add(us, Ordering::Relaxed);
        if let Ok(mut kept) = self.write_us.lock() {
            let place = usize::try_from(count).unwrap_or(0) % WRITES_KEPT;
            match kept.get_mut(place) {
                Some(slot) => *slot = us,
                None => kept.push(us),
            }
        }
    }

    /// Decisions by reason, those that never came left out.
    pub fn decisions(&self) -> BTreeMap<String, u64> {
        Reason::ALL
            .iter()
            .enumerate()
            .map(|(place, reason)| {
                let sum = self
                    .stripes
                    .iter()
                    .filter_map(|s| s.decisions.get(place))
                    .map(|c| c.load(Ordering::Relaxed))
                    .sum::<u64>();
                (reason.as_str().to_owned(), sum)
            })
            .filter(|(_, sum)| *sum > 0)
            .collect()
    }

    /// Writes answered, and the median and 99th percentile of the recent ones, in microseconds.
    pub fn writes(&self) -> (u64, u64, u64) {
        let mut recent = self.write_us.lock().map(|kept| kept.clone()).unwrap_or_default();
        recent.sort_unstable();
        let at = |percent: usize| {
            recent.get(recent.len().saturating_sub(1) * percent / 100).copied().unwrap_or(0)
        };
        (self.writes.load(Ordering::Relaxed), at(50), at(99))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decisions_add_up_over_threads() {
        let metrics = Metrics::default();
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..1_000).for_each(|_| metrics.decided(Reason::PermitGroup)));
            }
        });
        metrics.decided(Reason::NeedsWrite);
        assert_eq!(
            metrics.decisions(),
            BTreeMap::from([("permit_group".to_owned(), 4_000), ("needs_write".to_owned(), 1)])
        );
        assert!(Reason::ALL.len() <= REASONS_MAX);
    }

    #[test]
    fn checks_are_counted_where_they_belong() {
        let metrics = Metrics::default();
        [500, 1_500, 1_500, 2_000_000_000]
            .into_iter()
            .for_each(|ns| metrics.checked(Duration::from_nanos(ns)));
        let Histogram { buckets, count, sum_s } = metrics.check_time();
        let counted: Vec<(f64, u64)> =
            buckets.into_iter().filter(|(_, count)| *count > 0).collect();
        assert_eq!(counted, [(1e-6, 1), (2e-6, 2), (f64::MAX, 1)]);
        assert!(count == 4 && (sum_s - 2.000_003_5).abs() < 1e-9, "{count} in {sum_s} s");
    }

    #[test]
    fn answers_and_leaders_are_counted() {
        let metrics = Metrics::default();
        metrics.answered("grpc", Outcome::Deny);
        assert!(
            metrics.answers().contains(&("grpc", Outcome::Deny, 1))
                && metrics.answers().contains(&("http", Outcome::Deny, 0))
        );
        [1, 1, 2, 0].into_iter().for_each(|leader| metrics.led_by(leader));
        assert_eq!(metrics.leader_changes(), 3);
    }

    #[test]
    fn percentiles_of_writes() {
        let metrics = Metrics::default();
        (1..=100).for_each(|ms| metrics.wrote(Duration::from_millis(ms)));
        assert_eq!(metrics.writes(), (100, 50_000, 99_000));
    }
}
