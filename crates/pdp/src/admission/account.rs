//! The remaining quota of one organisation or credential.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use governor::clock::Clock;
use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::{
    QUEUE_WAIT_MAX, Quotas, REMOTE_CALLS_MAX, REPORT_INTERVAL, WRITES_MAX, Work, connection_quota,
};

/// How much unused write rate can be saved up for a burst.
const WRITE_BURST: Duration = Duration::from_secs(1);

/// A part of an organisation's quota, in quarters.
#[derive(Clone, Copy)]
pub(super) enum Part {
    Credential = 2,
    User = 3,
    Org = 4,
}

impl Part {
    pub fn of(self, total: u32) -> u32 {
        (u64::from(total) * self as u64 / Self::Org as u64) as u32
    }
}

pub(super) struct Account {
    pub connections: Arc<Semaphore>,
    /// Memory of requests in flight.
    pub memory_kib: Arc<Semaphore>,
    /// Memory of large RPC messages being received, and of responses waiting to be sent.
    pub messages_kib: Arc<Semaphore>,
    pub requests: Bucket,
    pub checks: Option<Bucket>,
    pub write_rate: WriteRate,
    queries: Arc<Semaphore>,
    urgent_queries: Arc<Semaphore>,
    remote_calls: Arc<Semaphore>,
    writes: Arc<Semaphore>,
    revocations: Arc<Semaphore>,
    was_used: AtomicBool,
    rejection_logged: Mutex<Option<Instant>>,
}

impl Account {
    /// Creates an account with a part of every quota.
    pub fn new(quotas: &Quotas, part: Part) -> Self {
        let semaphore = |total: u32| Arc::new(Semaphore::new(part.of(total).max(1) as usize));
        let memory_kib = quotas.memory_mib.saturating_mul(1_024);
        let interval = Duration::from_secs(1) * Part::Org as u32 / part as u32;
        Self {
            connections: semaphore(connection_quota() as u32),
            memory_kib: semaphore(memory_kib),
            messages_kib: semaphore(memory_kib),
            requests: Bucket::new(part.of(quotas.requests_per_s)),
            checks: quotas.checks_per_s.map(|rate| Bucket::new(part.of(rate))),
            write_rate: WriteRate::new(interval / quotas.writes_per_s.max(1)),
            queries: semaphore(quotas.queries),
            urgent_queries: semaphore(quotas.queries),
            remote_calls: semaphore(REMOTE_CALLS_MAX as u32),
            writes: semaphore(WRITES_MAX as u32),
            revocations: semaphore(WRITES_MAX as u32),
            was_used: AtomicBool::new(true),
            rejection_logged: Mutex::default(),
        }
    }

    /// An account with other quotas, against which the open connections still count.
    pub fn renew(&self, quotas: &Quotas, part: Part) -> Self {
        Self { connections: self.connections.clone(), ..Self::new(quotas, part) }
    }

    pub fn concurrency(&self, work: Work) -> &Arc<Semaphore> {
        match work {
            Work::Query => &self.queries,
            Work::UrgentQuery => &self.urgent_queries,
            Work::Remote => &self.remote_calls,
            Work::Write(_) => &self.writes,
            Work::Revocation(_) => &self.revocations,
        }
    }

    pub fn mark_used(&self) {
        self.was_used.store(true, Ordering::Relaxed);
    }

    /// Whether dropping the account would reset a quota: it was used since the previous call, has
    /// permits outstanding, or still has to wait for earlier writes.
    pub fn is_active(&self) -> bool {
        let semaphores = [
            &self.connections,
            &self.memory_kib,
            &self.messages_kib,
            &self.queries,
            &self.urgent_queries,
            &self.remote_calls,
            &self.writes,
            &self.revocations,
        ];
        self.was_used.swap(false, Ordering::Relaxed)
            || semaphores.into_iter().any(|semaphore| Arc::strong_count(semaphore) > 1)
            || *self.write_rate.next.lock() > Instant::now()
    }

    pub fn should_log_rejection(&self) -> bool {
        let mut logged = self.rejection_logged.lock();
        let is_due = logged.is_none_or(|at| at.elapsed() >= REPORT_INTERVAL);
        if is_due {
            *logged = Some(Instant::now());
        }
        is_due
    }
}

/// A token bucket that holds one second's worth of tokens.
pub(super) struct Bucket {
    limiter: DefaultDirectRateLimiter,
    capacity: NonZeroU32,
}

impl Bucket {
    fn new(per_second: u32) -> Self {
        let capacity = NonZeroU32::new(per_second).unwrap_or(NonZeroU32::MIN);
        Self { limiter: RateLimiter::direct(Quota::per_second(capacity)), capacity }
    }

    /// Takes tokens, or returns the time until there are enough. A request that costs more than
    /// the bucket holds takes the whole bucket.
    pub fn take(&self, count: NonZeroU32) -> Result<(), Duration> {
        match self.limiter.check_n(count.min(self.capacity)) {
            Ok(Ok(())) => Ok(()),
            Ok(Err(not_until)) => Err(not_until.wait_time_from(self.limiter.clock().now())),
            Err(_insufficient_capacity) => Err(Duration::from_secs(1)),
        }
    }
}

/// Spaces writes out in time. Unlike a [`Bucket`], it can be charged after the fact.
pub(super) struct WriteRate {
    interval: Duration,
    /// When the writes admitted so far have used up their time.
    next: Mutex<Instant>,
}

impl WriteRate {
    pub fn new(interval: Duration) -> Self {
        Self { interval, next: Mutex::new(Instant::now()) }
    }

    /// Returns when a write that counts `count` times may start. If that is more than
    /// [`QUEUE_WAIT_MAX`] away, charges nothing and returns the time until a retry can succeed.
    pub fn schedule(&self, now: Instant, count: u32) -> Result<Instant, Duration> {
        let mut next = self.next.lock();
        let start = (*next).max(now.checked_sub(WRITE_BURST).unwrap_or(now));
        let latest = now + QUEUE_WAIT_MAX;
        if start > latest {
            return Err(start - latest);
        }
        *next = start + self.interval * count;
        Ok(start)
    }

    pub fn charge(&self, count: u32) {
        *self.next.lock() += self.interval * count;
    }
}
