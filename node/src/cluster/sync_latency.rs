//! Decides from the latest syncs of the Raft log whether its disk is slow.
//!
//! A cluster without a leader syncs only a few votes, and a busy one syncs hundreds of times a
//! second. The verdict therefore rests on the latest polls that saw any sync, weighted equally.

use std::collections::VecDeque;
use std::time::Duration;

/// A sync is slow if it takes longer than this.
const SLOW_SYNC: Duration = Duration::from_millis(100);
/// How many polls with syncs are considered.
const SAMPLES: usize = 10;
/// The slow syncs must add up to this, so that a brief hiccup raises no alarm.
const SLOW_TIME_MIN: Duration = Duration::from_secs(1);
/// Polls after which a sample is forgotten: one minute.
const SAMPLE_POLLS: u64 = 240;

/// The syncs that the watchdog's latest polls have seen.
#[derive(Debug, Default)]
pub struct SyncLatency {
    polls: u64,
    /// The number of syncs and their total microseconds, as of the last poll.
    totals: (u64, u64),
    samples: VecDeque<Sample>,
}

/// The syncs that completed between two polls.
#[derive(Debug)]
struct Sample {
    poll: u64,
    total: Duration,
    mean: Duration,
}

impl SyncLatency {
    /// Takes the log's running totals of syncs and their microseconds. Returns how long a sync
    /// takes if the disk is slow.
    pub fn observe(&mut self, totals: (u64, u64)) -> Option<Duration> {
        self.polls += 1;
        let syncs = totals.0 - self.totals.0;
        let us = totals.1 - self.totals.1;
        if let Some(mean) = us.checked_div(syncs) {
            let total = Duration::from_micros(us);
            let mean = Duration::from_micros(mean);
            self.samples.push_back(Sample { poll: self.polls, total, mean });
            self.totals = totals;
        }

        while self.samples.len() > SAMPLES
            || self.samples.front().is_some_and(|oldest| self.polls - oldest.poll >= SAMPLE_POLLS)
        {
            self.samples.pop_front();
        }
        self.slow_sync()
    }

    /// The median of the slow samples, if they are at least half of all.
    fn slow_sync(&self) -> Option<Duration> {
        let mut slow: Vec<_> = self.samples.iter().filter(|seen| seen.mean > SLOW_SYNC).collect();
        let total: Duration = slow.iter().map(|seen| seen.total).sum();
        if slow.len() < 2 || 2 * slow.len() < self.samples.len() || total < SLOW_TIME_MIN {
            return None;
        }

        slow.sort_by_key(|seen| seen.mean);
        slow.get(slow.len() / 2).map(|median| median.mean)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs polls that each see `syncs` new syncs of `ms`, and returns the last verdict.
    fn poll(latency: &mut SyncLatency, polls: u64, syncs: u64, ms: u64) -> Option<u128> {
        let mut verdict = None;
        for _ in 0..polls {
            let (count, us) = latency.totals;
            verdict = latency.observe((count + syncs, us + syncs * ms * 1_000));
        }
        verdict.map(|sync| sync.as_millis())
    }

    #[test]
    fn the_syncs_of_one_election_reveal_a_slow_disk_for_a_minute() {
        let latency = &mut SyncLatency::default();
        assert_eq!(poll(latency, 1, 1, 2_000), None, "one slow sync");
        assert_eq!(poll(latency, 2, 1, 500), Some(500));
        assert_eq!(poll(latency, SAMPLE_POLLS / 2, 0, 0), Some(500));
        assert_eq!(poll(latency, SAMPLE_POLLS / 2, 0, 0), None);
    }

    #[test]
    fn many_earlier_syncs_neither_hide_a_slow_disk_nor_its_recovery() {
        let latency = &mut SyncLatency::default();
        assert_eq!(poll(latency, 100, 200, 1), None);
        assert_eq!(poll(latency, 4, 1, 500), None, "a hiccup");
        assert_eq!(poll(latency, 1, 1, 500), Some(500));
        assert_eq!(poll(latency, 100, 1, 150), Some(150));
        assert_eq!(poll(latency, 6, 200, 1), None);
    }
}
