//! Decides when, and in which order, failed messages are tried again.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::output::mail::Failure;

/// The delay after a permanent failure, and the longest one after repeated temporary failures.
const REFUSED_DELAY: Duration = Duration::from_secs(30 * 60);
/// The longest `Retry-After` that is honoured, so that a wrong one cannot stop the notices.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(60 * 60);

/// The last failure of each addressee.
pub(super) struct Retries<K> {
    first_delay: Duration,
    failed: BTreeMap<K, Attempt>,
}

struct Attempt {
    at: Instant,
    delay: Duration,
}

impl<K: Ord> Retries<K> {
    pub fn new(first_delay: Duration) -> Self {
        Self { first_delay, failed: BTreeMap::new() }
    }

    /// Returns the messages to send now. The latest failure comes last, so a message that ends the
    /// round cannot keep the others from being tried.
    pub fn select_due<V>(&mut self, unsent: BTreeMap<K, V>, now: Instant) -> Vec<(K, V)> {
        self.failed.retain(|addressee, _| unsent.contains_key(addressee));

        let mut due = Vec::from_iter(unsent);
        due.retain(|(key, _)| self.failed.get(key).is_none_or(|last| last.due_in(now).is_zero()));
        due.sort_by_key(|(key, _)| self.failed.get(key).map(|last| last.at));
        due
    }

    pub fn record(&mut self, addressee: K, failure: Failure, now: Instant) {
        let last_delay = self.failed.get(&addressee).map_or(Duration::ZERO, |last| last.delay);
        let delay = match failure {
            Failure::Deferred => (last_delay * 2).max(self.first_delay).min(REFUSED_DELAY),
            Failure::Refused => REFUSED_DELAY,
            // These delay everyone: see `pause_after`.
            Failure::Unavailable { .. } | Failure::SenderRefused => Duration::ZERO,
        };
        self.failed.insert(addressee, Attempt { at: now, delay });
    }

    pub fn forget(&mut self, addressee: &K) {
        self.failed.remove(addressee);
    }

    pub fn next_due_in(&self, now: Instant) -> Option<Duration> {
        self.failed.values().map(|last| last.due_in(now)).min()
    }
}

impl Attempt {
    fn due_in(&self, now: Instant) -> Duration {
        (self.at + self.delay).saturating_duration_since(now)
    }
}

/// How long to send nothing after a failure that ends the round, or `None` if the round continues.
pub(super) fn pause_after(failure: Failure) -> Option<Duration> {
    match failure {
        Failure::Deferred | Failure::Refused => None,
        Failure::Unavailable { retry_after } => {
            Some(retry_after.unwrap_or_default().min(RETRY_AFTER_MAX))
        }
        // Frequent failed logins would lock the account.
        Failure::SenderRefused => Some(REFUSED_DELAY),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn due(retries: &mut Retries<char>, addressees: &str, now: Instant) -> String {
        let unsent = addressees.chars().map(|addressee| (addressee, ())).collect();
        retries.select_due(unsent, now).into_iter().map(|(addressee, ())| addressee).collect()
    }

    #[test]
    fn failed_addressees_wait_and_then_come_last() {
        let start = Instant::now();
        let mut retries = Retries::new(MINUTE);
        retries.record('c', Failure::Refused, start);
        retries.record('b', Failure::Deferred, start + MINUTE);
        retries.record('a', Failure::UNAVAILABLE, start + MINUTE * 3 / 2);

        assert_eq!(due(&mut retries, "abcd", start + MINUTE * 3 / 2), "da");
        assert_eq!(due(&mut retries, "abcd", start + MINUTE * 29), "dba");
        assert_eq!(due(&mut retries, "abcd", start + MINUTE * 30), "dcba");
    }

    #[test]
    fn the_delay_doubles_until_nothing_is_left_to_send() {
        let now = Instant::now();
        let mut retries = Retries::new(MINUTE);
        for minutes in [1, 2, 4, 8, 16, 30, 30] {
            retries.record('a', Failure::Deferred, now);
            assert_eq!(retries.next_due_in(now), Some(MINUTE * minutes));
        }

        assert_eq!(due(&mut retries, "b", now), "b");
        assert_eq!(retries.next_due_in(now), None);
    }

    #[test]
    fn retry_after_is_bounded() {
        let pause = |asked| pause_after(Failure::Unavailable { retry_after: Some(asked) });
        assert_eq!(pause(MINUTE), Some(MINUTE));
        assert_eq!(pause(Duration::MAX), Some(MINUTE * 60));
    }
}
