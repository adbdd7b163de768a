//! Fair turns on the request threads.
//!
//! Tokio is fair between tasks, so an organisation with 32 busy connections would run 32 tasks
//! before another organisation's request. While several organisations are active, each poll of a
//! connection or an HTTP/2 stream therefore needs one of its organisation's turns. The other tasks
//! wait in the organisation's queue instead of the run queue.
//!
//! That is not enough, because Tokio polls its I/O driver only when a thread is idle or has run 61
//! tasks. A new request would go unnoticed while one task hands its turn to the next. So an
//! organisation that has been busy for a [`TIME_SLICE`] also yields to the driver.

#[cfg(test)]
mod tests;

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bailiwick_policy::ids::OrgCode;
use dashmap::DashMap;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::yield_now;
use tokio::time::Instant;

/// How long organisations take turns after a request followed one of another organisation.
const CONTENTION_WINDOW: Duration = Duration::from_secs(5);
/// How long an organisation runs before it yields. It is long enough for several checks, which
/// makes the cost of yielding negligible.
const TIME_SLICE: Duration = Duration::from_micros(250);

tokio::task_local! {
    /// Set while an [`InTurns`] polls its future.
    static IS_WRAPPED: ();
}

/// Schedules the tasks of one connection. Clones share their state.
///
/// The tasks never wait while the connection belongs to no organisation, as an operator's does.
#[derive(Clone, Default)]
pub struct Turns {
    queue: Arc<ArcSwapOption<Queue>>,
}

impl Turns {
    /// Wraps a future so that each of its polls takes a turn. The turn ends with the poll.
    ///
    /// A wrapper that has started to wait must be polled or dropped, because it may be given a turn.
    pub fn run<F: Future + Unpin>(&self, future: F) -> InTurns<F> {
        InTurns { future, turns: self.clone(), waiting: None }
    }

    /// Records that the connection's organisation is active. Polls do not count as activity,
    /// because idle connections are polled too.
    pub fn record_request(&self) {
        if let Some(queue) = &*self.queue.load() {
            queue.activity.record_request(queue.id);
        }
    }

    /// Whether the connection must yield before it serves another request. Otherwise, one poll
    /// would serve all the requests that a client has pipelined.
    pub fn should_yield(&self) -> bool {
        self.contended_queue().is_some_and(|queue| Instant::now() >= queue.slice.lock().end)
    }

    fn contended_queue(&self) -> Option<Arc<Queue>> {
        let queue = self.queue.load();
        Option::as_ref(&*queue).filter(|queue| queue.activity.is_contended()).cloned()
    }
}

/// The future of [`Turns::run`].
#[must_use = "futures do nothing unless they are polled"]
pub struct InTurns<F> {
    future: F,
    turns: Turns,
    waiting: Option<BoxFuture<'static, Turn>>,
}

impl<F> InTurns<F> {
    /// Waits for a turn, or returns `None` if the poll needs none.
    fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<Option<Turn>> {
        if self.waiting.is_none() {
            self.waiting = self.turns.contended_queue().map(|queue| queue.next_turn().boxed());
        }
        let Some(waiting) = &mut self.waiting else { return Poll::Ready(None) };

        let turn = ready!(waiting.poll_unpin(cx));
        self.waiting = None;
        Poll::Ready(Some(turn))
    }
}

impl<F: Future + Unpin> Future for InTurns<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.get_mut();

        // An inner wrapper shares the outer one's turn, or each could wait for the other's.
        if IS_WRAPPED.try_with(|_| ()).is_ok() {
            return this.future.poll_unpin(cx);
        }

        let _turn = ready!(this.poll_turn(cx));
        IS_WRAPPED.sync_scope((), || this.future.poll_unpin(cx))
    }
}

/// The queues of all organisations on one node.
pub(super) struct Scheduler {
    queues: DashMap<OrgCode, Arc<Queue>>,
    next_id: AtomicU64,
    activity: Arc<Activity>,
}

impl Scheduler {
    pub fn new() -> Self {
        let activity = Activity {
            epoch: Instant::now(),
            latest_queue: AtomicU64::new(0),
            contended_until_ms: AtomicU64::new(0),
        };
        Self { queues: DashMap::new(), next_id: AtomicU64::new(1), activity: Arc::new(activity) }
    }

    /// Moves a connection to the queue of an organisation. Must be called on a request thread.
    pub fn assign(&self, turns: &Turns, org: Option<&OrgCode>) {
        turns.queue.store(org.map(|org| self.queue(org)));
    }

    /// Drops the queues of organisations that have no connection.
    pub fn evict_unused(&self) {
        self.queues.retain(|_, queue| Arc::strong_count(queue) > 1);
    }

    fn queue(&self, org: &OrgCode) -> Arc<Queue> {
        self.queues.entry(org.clone()).or_insert_with(|| self.new_queue()).clone()
    }

    fn new_queue(&self) -> Arc<Queue> {
        // One thread stays free for the other organisations, unless it is the only one.
        let threads = Handle::try_current().map_or(1, |runtime| runtime.metrics().num_workers());
        let turns = threads.saturating_sub(1).max(1);

        Arc::new(Queue {
            id: self.next_id.fetch_add(1, Ordering::Relaxed),
            activity: self.activity.clone(),
            turns: Arc::new(Semaphore::new(turns)),
            slice: Mutex::new(Slice { end: Instant::now(), last_poll: None }),
        })
    }
}

/// Detects whether several organisations are sending requests. A lone organisation only reads it,
/// so its threads do not compete for the cache line.
struct Activity {
    epoch: Instant,
    /// The ID of the latest request's queue, or 0 before the first request.
    latest_queue: AtomicU64,
    /// In milliseconds since `epoch`.
    contended_until_ms: AtomicU64,
}

impl Activity {
    fn record_request(&self, queue: u64) {
        let previous = self.latest_queue.load(Ordering::Relaxed);
        if previous == queue {
            return;
        }

        self.latest_queue.store(queue, Ordering::Relaxed);
        if previous != 0 {
            let until = self.epoch.elapsed() + CONTENTION_WINDOW;
            self.contended_until_ms.store(until.as_millis() as u64, Ordering::Relaxed);
        }
    }

    fn is_contended(&self) -> bool {
        let until = Duration::from_millis(self.contended_until_ms.load(Ordering::Relaxed));
        self.epoch.elapsed() < until
    }
}

/// The turns of one organisation.
struct Queue {
    id: u64,
    activity: Arc<Activity>,
    /// Serves its waiters in order, and passes on the permit of one that is dropped.
    turns: Arc<Semaphore>,
    slice: Mutex<Slice>,
}

impl Queue {
    async fn next_turn(self: Arc<Self>) -> Turn {
        let permit = self.turns.clone().acquire_owned().await.ok();

        let must_yield = self.slice.lock().must_yield(Instant::now());
        if must_yield {
            // The first yield polls the I/O driver, but Tokio then resumes this task ahead of those
            // that the driver woke. The second yield lets them run. Keeping the permit meanwhile
            // stops the organisation's other tasks from running instead.
            yield_now().await;
            yield_now().await;
        }

        self.slice.lock().renew_if_over(Instant::now());
        Turn { queue: self, _permit: permit }
    }
}

/// An organisation's current time slice.
struct Slice {
    end: Instant,
    /// When the organisation's latest turn ended.
    last_poll: Option<Instant>,
}

impl Slice {
    /// An organisation that has paused by itself need not yield, so a light load is never delayed.
    fn must_yield(&self, now: Instant) -> bool {
        let is_busy = self.last_poll.is_some_and(|last_poll| now < last_poll + TIME_SLICE);
        is_busy && now >= self.end
    }

    fn renew_if_over(&mut self, now: Instant) {
        if now >= self.end {
            self.end = now + TIME_SLICE;
        }
    }
}

/// The right to poll one task once.
struct Turn {
    queue: Arc<Queue>,
    /// Always present, since the semaphore is never closed.
    _permit: Option<OwnedSemaphorePermit>,
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.queue.slice.lock().last_poll = Some(Instant::now());
    }
}
