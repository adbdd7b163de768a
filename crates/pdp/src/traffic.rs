//! Counts each organisation's checks and denials by the second, in memory.
//!
//! A check increments a counter in its thread's own shard. Once a second, the shards are moved into
//! the history.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bailiwick_policy::state::State;
use bailiwick_rpc::api::Traffic;
use parking_lot::Mutex;

use crate::freshness::wall_clock;

/// The seconds of history that are kept.
const HISTORY_S: u64 = 600;
/// The shortest period that a chart covers, in seconds.
const SHORTEST_PERIOD_S: u64 = 20;
/// The number of intervals into which the history is divided at most.
const INTERVALS: u64 = 100;
/// The number of shards. Threads share one only if there are more threads than this.
const SHARDS: usize = 64;

/// The checks and, of those, the denials.
pub type Counts = (u64, u64);
/// Counts by second since the Unix epoch. Seconds without checks are left out.
pub type History = BTreeMap<u64, Counts>;

/// The alignment keeps the shards of different threads in different cache lines.
#[derive(Default)]
#[repr(align(128))]
struct Shard(Mutex<BTreeMap<Box<str>, Counts>>);

/// The recent traffic of one node.
pub struct TrafficCounter {
    shards: Vec<Shard>,
    histories: Mutex<BTreeMap<Box<str>, History>>,
}

impl Default for TrafficCounter {
    fn default() -> Self {
        Self {
            shards: (0..SHARDS).map(|_| Shard::default()).collect(),
            histories: Mutex::default(),
        }
    }
}

impl TrafficCounter {
    /// Counts a check. Orgs that do not exist are ignored, because callers choose their names.
    pub(crate) fn count(&self, state: &State, org: &str, is_denied: bool) {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        thread_local!(static SHARD: usize = THREADS.fetch_add(1, Ordering::Relaxed) % SHARDS);

        let Some(shard) = self.shards.get(SHARD.with(|shard| *shard)) else { return };
        let (mut orgs, one) = (shard.0.lock(), (1, u64::from(is_denied)));
        if let Some(counts) = orgs.get_mut(org) {
            add(counts, one);
        } else if state.orgs.contains_key(org) {
            orgs.insert(org.into(), one);
        }
    }

    /// Updates the history at the end of every second. Never returns.
    pub async fn run(&self) {
        loop {
            let now_ms = wall_clock().0;
            tokio::time::sleep(Duration::from_millis(1_000 - now_ms % 1_000)).await;
            self.close_second(now_ms / 1_000);
        }
    }

    /// Records the checks since the last call under `second`, and drops old history.
    pub fn close_second(&self, second: u64) {
        let mut histories = self.histories.lock();
        for shard in &self.shards {
            let orgs = std::mem::take(&mut *shard.0.lock());
            for (org, counts) in orgs {
                add(histories.entry(org).or_default().entry(second).or_default(), counts);
            }
        }
        histories.retain(|_, history| {
            *history = history.split_off(&second.saturating_sub(HISTORY_S));
            // There are later seconds only if the clock was set back.
            history.split_off(&second.saturating_add(1));
            !history.is_empty()
        });
    }

    /// The history of an org, or of all orgs together.
    pub fn history(&self, org: Option<&str>) -> History {
        let histories = self.histories.lock();
        match org {
            Some(org) => histories.get(org).cloned().unwrap_or_default(),
            None => merge(histories.values()),
        }
    }
}

/// Adds up histories.
pub fn merge<'a>(histories: impl IntoIterator<Item = &'a History>) -> History {
    let mut merged = History::new();
    for (second, counts) in histories.into_iter().flatten() {
        add(merged.entry(*second).or_default(), *counts);
    }
    merged
}

/// Divides a history into equal intervals, from its first check until shortly before `now_s`.
pub fn intervals(history: &History, now_s: u64) -> Traffic {
    // Another node may not have closed the previous second yet.
    let end = now_s.saturating_sub(1);
    let first = history.keys().next().copied().unwrap_or(end);
    let period = end.saturating_sub(first).clamp(SHORTEST_PERIOD_S, HISTORY_S);
    let interval_s = period.div_ceil(INTERVALS);
    // Intervals start at multiples of their length, so that a bar keeps its value as it moves.
    let last = end / interval_s;
    let mut traffic = Traffic { interval_s, ..Traffic::default() };
    for index in last.saturating_sub(period / interval_s)..last {
        let mut sum = (0, 0);
        for (_, counts) in history.range(index * interval_s..(index + 1) * interval_s) {
            add(&mut sum, *counts);
        }
        traffic.checks.push(sum.0);
        traffic.denied.push(sum.1);
    }
    traffic
}

fn add(sum: &mut Counts, (checks, denied): Counts) {
    *sum = (sum.0.saturating_add(checks), sum.1.saturating_add(denied));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nodes_histories_are_added_and_divided_into_whole_intervals() {
        let one = History::from([(1_000, (5, 1)), (1_297, (2, 0))]);
        let two = History::from([(1_000, (1, 1)), (1_001, (3, 0))]);
        let traffic = intervals(&merge([&one, &two]), 1_300);
        assert_eq!((traffic.interval_s, traffic.checks.len()), (3, 99));
        // The first interval is partial, and so is left out.
        assert_eq!(traffic.checks.iter().sum::<u64>(), 2);

        let traffic = intervals(&merge([&one, &two]), 1_050);
        assert_eq!((traffic.interval_s, traffic.checks.len()), (1, 49));
        assert_eq!((&traffic.checks[..3], &traffic.denied[..3]), (&[6, 3, 0][..], &[2, 0, 0][..]));
    }

    #[test]
    fn an_empty_history_still_covers_the_shortest_period() {
        assert_eq!(intervals(&History::new(), 5_000).checks, [0; SHORTEST_PERIOD_S as usize]);
    }

    #[test]
    fn history_that_is_old_or_from_the_future_is_dropped() {
        let counter = TrafficCounter::default();
        let history = History::from([(100, (1, 0)), (900, (2, 0)), (5_000, (3, 0))]);
        counter.histories.lock().insert("acme".into(), history);
        counter.close_second(1_000);
        assert_eq!(counter.history(Some("acme")), History::from([(900, (2, 0))]));
        counter.close_second(2_000);
        assert!(counter.histories.lock().is_empty());
    }

    #[test]
    fn an_unknown_org_takes_no_memory() {
        let counter = TrafficCounter::default();
        counter.count(&State::default(), "made-up", true);
        counter.close_second(1);
        assert_eq!(counter.history(None), History::new());
    }
}
