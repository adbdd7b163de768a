//! Helpers for periodic and blocking work.

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::{Interval, MissedTickBehavior};

use crate::Error;

/// Returns a timer that fires at once and then every `period`, without catching up missed ticks.
pub fn ticker(period: Duration) -> Interval {
    let mut interval = tokio::time::interval(period);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    interval
}

/// The threads that run slow work, such as reports and large messages, apart from checks and Raft.
#[derive(Clone, Debug)]
pub struct BackgroundPool {
    runtime: Handle,
    queries: Arc<Semaphore>,
}

impl BackgroundPool {
    /// The blocking threads that the runtime needs. Queries can take only some of them, so large
    /// messages and writes never wait behind slow reports.
    pub const THREADS: usize = Self::QUERY_THREADS + 4;
    const QUERY_THREADS: usize = 8;

    /// Runs slow work on the given runtime.
    pub fn new(runtime: Handle) -> Self {
        Self { runtime, queries: Arc::new(Semaphore::new(Self::QUERY_THREADS)) }
    }

    /// The pool's runtime.
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// Runs the blocking part of a query. Once started, it continues if the caller is cancelled.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let thread = self.queries.clone().acquire_owned().await;
        self.run_for_write(move || {
            let _thread = thread;
            work()
        })
        .await
    }

    /// Runs the blocking part of a write, without waiting for queries.
    pub async fn run_for_write<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        Ok(self.runtime.spawn_blocking(work).await?)
    }

    /// Runs blocking work once `limit` has a free permit, which is held until the work finishes.
    pub async fn run_limited<T: Send + 'static>(
        &self,
        limit: &Arc<Semaphore>,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let permit = limit.clone().acquire_owned().await;
        self.run_blocking(move || {
            let _permit = permit;
            work()
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;

    #[test]
    fn a_write_does_not_wait_for_queries() {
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
                let written =
                    tokio::time::timeout(Duration::from_secs(30), pool.run_for_write(|| ())).await;
                drop(closed);
                written
            };
            let (_, written) = futures::join!(join_all(queries), write);
            assert!(written.is_ok());
        });
    }
}
