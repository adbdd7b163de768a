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
pub struct BackgroundPool(Handle);

impl BackgroundPool {
    /// Runs slow work on the given runtime.
    pub fn new(runtime: Handle) -> Self {
        Self(runtime)
    }

    /// The pool's runtime.
    pub fn runtime(&self) -> &Handle {
        &self.0
    }

    /// Runs CPU-bound or blocking work. The work continues if the caller is cancelled.
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        Ok(self.0.spawn_blocking(work).await?)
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
