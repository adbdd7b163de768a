//! Helpers for periodic and blocking work.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_policy::report::cancel::Cancellation;
use futures::future::{BoxFuture, FutureExt};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{Interval, MissedTickBehavior};

use crate::Error;

tokio::task_local! {
    /// The cancellation of the query that the current task serves.
    static QUERY: Cancellation;
    /// Set while an urgent query is polled.
    static URGENT: ();
}

/// Marks a query that a revocation waits for, so that its blocking work does not wait for other
/// queries.
pub fn urgently<F: Future>(query: F) -> impl Future<Output = F::Output> {
    URGENT.scope((), query)
}

/// Whether the present task runs within [`urgently`].
pub fn is_urgent() -> bool {
    URGENT.try_with(|_| ()).is_ok()
}

/// Returns a timer that fires at once and then every `period`, without catching up missed ticks.
pub fn ticker(period: Duration) -> Interval {
    let mut interval = tokio::time::interval(period);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    interval
}

/// The threads that run slow work, such as reports and large messages, apart from checks and Raft.
///
/// Jobs are boxed and send their results, because Tokio compiles a task for each type of job.
#[derive(Clone, Debug)]
pub struct BackgroundPool {
    runtime: Handle,
    queries: Arc<Semaphore>,
    revocations: Arc<Semaphore>,
}

impl BackgroundPool {
    /// The blocking threads that the runtime needs. Queries can take only some of them, so large
    /// messages and writes never wait behind slow reports.
    pub const THREADS: usize = Self::QUERY_THREADS + Self::REVOCATION_THREADS + 4;
    const QUERY_THREADS: usize = 8;
    /// The threads that preview and compare revocations while other queries use all of theirs.
    const REVOCATION_THREADS: usize = 4;

    /// Runs slow work on the given runtime.
    pub fn new(runtime: Handle) -> Self {
        Self {
            runtime,
            queries: Arc::new(Semaphore::new(Self::QUERY_THREADS)),
            revocations: Arc::new(Semaphore::new(Self::REVOCATION_THREADS)),
        }
    }

    /// The pool's runtime.
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Runs a query on a task of its own. If the returned future is dropped, the query's blocking
    /// work stops at its next checkpoint. The task keeps its permits until then, so a caller cannot
    /// exceed its quota by disconnecting.
    pub async fn run_query<T: Send + 'static>(
        &self,
        query: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> Result<T, Error> {
        let guard = CancelOnDrop::default();
        let (sender, result) = oneshot::channel();
        let job: BoxFuture<'static, ()> = Box::pin(query.map(|reply| drop(sender.send(reply))));

        self.runtime.spawn(QUERY.scope(guard.0.clone(), job)).await?;
        result.await.map_err(|_| cancelled())?
    }

    /// Runs the blocking part of a query. Outside [`Self::run_query`], work that has started
    /// continues if the caller is cancelled.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let cancellation = QUERY.try_with(Cancellation::clone).unwrap_or_default();
        let thread = self.thread(is_urgent()).await;
        self.run_cancellable(thread, cancellation, work).await
    }

    /// Compares a change with its preview. A revocation does not wait for queries. If the returned
    /// future is dropped, the work stops at its next checkpoint.
    pub async fn run_comparison<T: Send + 'static>(
        &self,
        is_revocation: bool,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let guard = CancelOnDrop::default();
        let thread = self.thread(is_revocation).await;
        self.run_cancellable(thread, guard.0.clone(), work).await
    }

    /// Runs the blocking part of a write, without waiting for queries.
    pub async fn run_for_write<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let (sender, result) = oneshot::channel();
        let job: Box<dyn FnOnce() + Send> = Box::new(move || drop(sender.send(work())));

        self.runtime.spawn_blocking(job).await?;
        result.await.map_err(|_| cancelled())
    }

    /// Runs blocking work once `limit` has a free permit, which is held until the work finishes.
    /// An urgent query needs no permit.
    pub async fn run_limited<T: Send + 'static>(
        &self,
        limit: &Arc<Semaphore>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        if is_urgent() {
            return self.run_blocking(work).await;
        }

        let permit = limit.clone().acquire_owned().await;
        self.run_blocking(move || {
            let _permit = permit;
            work()
        })
        .await
    }

    /// Waits for the right to use a thread. The semaphores are never closed.
    async fn thread(&self, is_for_revocation: bool) -> Option<OwnedSemaphorePermit> {
        tokio::select! {
            biased;
            thread = self.queries.clone().acquire_owned() => thread.ok(),
            thread = self.revocations.clone().acquire_owned(), if is_for_revocation => thread.ok(),
        }
    }

    /// Runs blocking work, and holds `permit` until it has finished or stopped.
    async fn run_cancellable<T: Send + 'static>(
        &self,
        permit: impl Send + 'static,
        cancellation: Cancellation,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let run = move || {
            let _permit = permit;
            cancellation.run(work)
        };
        let result = self.run_for_write(run).await?;
        result.ok_or_else(cancelled)
    }
}

fn cancelled() -> Error {
    Error::Unavailable("the request was cancelled".to_owned())
}

#[derive(Default)]
struct CancelOnDrop(Cancellation);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::report::cancel::checkpoint;
    use futures::future::join_all;

    use super::*;

    #[tokio::test]
    async fn a_query_stops_at_its_next_checkpoint_once_its_caller_is_gone() {
        let pool = BackgroundPool::new(Handle::current());
        let (start, started) = oneshot::channel();
        let (resume, resumed) = oneshot::channel();
        let (end, mut ended) = oneshot::channel();
        let work = move || {
            start.send(()).unwrap();
            resumed.blocking_recv().unwrap_or(());
            checkpoint();
        };
        let own = pool.clone();
        let query = async move {
            end.send(own.run_blocking(work).await.is_ok()).unwrap();
            Ok(())
        };

        tokio::select! {
            _ = pool.run_query(query) => panic!("the query cannot finish yet"),
            _ = started => {}
        }
        assert!(ended.try_recv().is_err(), "the query lasts as long as its thread");

        resume.send(()).unwrap();
        assert!(!ended.await.unwrap(), "the work has passed its checkpoint");
    }

    #[test]
    fn writes_and_revocations_do_not_wait_for_queries() {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        let runtime =
            builder.max_blocking_threads(BackgroundPool::THREADS).enable_time().build().unwrap();
        let pool = BackgroundPool::new(runtime.handle().clone());
        runtime.block_on(async {
            let gate = Arc::new(tokio::sync::RwLock::new(()));
            let closed = gate.write().await;
            let queries = (0..2 * BackgroundPool::THREADS).map(|_| {
                let gate = gate.clone();
                pool.run_blocking(move || drop(gate.blocking_read()))
            });
            let write = async {
                let exhausted = Arc::new(Semaphore::new(0));
                let all = futures::future::join3(
                    pool.run_for_write(|| ()),
                    pool.run_comparison(true, || ()),
                    urgently(pool.run_limited(&exhausted, || ())),
                );
                let written = tokio::time::timeout(Duration::from_secs(30), all).await;
                drop(closed);
                written
            };
            let (_, written) = futures::join!(join_all(queries), write);
            assert!(matches!(written, Ok((Ok(()), Ok(()), Ok(())))));
        });
    }
}
