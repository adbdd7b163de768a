//! The search of one call for a node that answers.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bailiwick_rpc::api::ApiError;
use tokio::time::sleep;

use super::Inner;
use crate::error::ClientError;
use crate::failover::{Decision, Health, Place, Purpose};

/// The search of one call for a node that answers: each node is tried once, then there is a pause, then a new round.
pub(super) struct Round<'a> {
    inner: &'a Inner,
    tried: Vec<Place>,
    failing_over: bool,
    /// How often a node has answered that it is overloaded.
    overloaded: u32,
    /// How often all nodes have been asked in vain.
    rounds: u32,
}

/// Milliseconds between two rounds at most. Without a majority every call waits, and the nodes have enough to do.
const PAUSE_MS_MAX: u64 = 250;

impl<'a> Round<'a> {
    pub fn new(inner: &'a Inner) -> Self {
        Self { inner, tried: Vec::new(), failing_over: false, overloaded: 0, rounds: 0 }
    }

    /// The next node to ask; none if the time is over or no node will ever answer.
    pub async fn next(&mut self, purpose: Purpose, left: Duration) -> Option<Place> {
        let until = Instant::now() + left;
        loop {
            if Instant::now() >= until {
                return None;
            }
            let decision =
                self.inner.lock().failover.pick(self.inner.now_ms(), purpose, &self.tried);
            match decision {
                Decision::Use(place) => {
                    self.tried.push(place);
                    return Some(place);
                }
                // Nobody will be connected to any more.
                Decision::Wait { .. } if self.inner.stop.is_cancelled() => return None,
                Decision::Wait { ms } => {
                    let left = until.saturating_duration_since(Instant::now());
                    self.rounds = self.rounds.saturating_add(1);
                    let pause = self
                        .inner
                        .config
                        .failover
                        .wait_ms(self.rounds, rand::random_range(0..1_000))
                        .min(PAUSE_MS_MAX);
                    sleep(Duration::from_millis(ms.max(pause)).min(left)).await;
                    self.tried.clear();
                }
                Decision::Hopeless => return None,
            }
        }
    }

    /// Notes that a node has refused the call. If the node is overloaded, waits before the next try, longer each time, since
    /// trying again at once would make it worse.
    pub async fn refused(&mut self, no: &ApiError, until: Instant) {
        if no.code == ApiError::OVERLOADED {
            self.overloaded = self.overloaded.saturating_add(1);
            let pause =
                self.inner.config.failover.wait_ms(self.overloaded, rand::random_range(0..1_000));
            sleep(
                Duration::from_millis(pause).min(until.saturating_duration_since(Instant::now())),
            )
            .await;
        }
    }

    /// The next node that may be asked now. One that has failed may be well again, and nobody would ever know.
    pub fn next_at_once(&mut self) -> Option<Place> {
        let Decision::Use(place) =
            self.inner.lock().failover.pick(self.inner.now_ms(), Purpose::Read, &self.tried)
        else {
            return None;
        };
        self.tried.push(place);
        Some(place)
    }

    /// Like [`Self::next_at_once`], without the nodes whose last call failed.
    pub fn next_not_down(&mut self) -> Option<Place> {
        // Failed nodes are picked last, so no other node is left once one of them comes up.
        let place = self.next_at_once()?;
        let health = self.inner.lock().failover.nodes().get(place)?.health;
        (!matches!(health, Health::Down { .. })).then_some(place)
    }

    pub fn failing_over(&mut self) {
        if !self.failing_over {
            self.failing_over = true;
            self.inner.failing_over.fetch_add(1, Ordering::Relaxed);
            self.inner.publish(&self.inner.lock());
        }
    }

    /// Why no node has answered, from what is known of each.
    pub fn error(&self) -> ClientError {
        let machine = self.inner.lock();
        let tried = self.inner.config.nodes.iter().zip(&machine.troubles);
        let tried = tried.map(|(addr, trouble)| match trouble {
            Some(cause) if cause.contains(addr.as_str()) => cause.clone(),
            Some(cause) => format!("`{addr}`: {cause}"),
            None => format!("`{addr}`: not tried"),
        });
        let tried = tried.collect();
        match machine.failover.pick(self.inner.now_ms(), Purpose::Read, &self.tried) {
            Decision::Hopeless => ClientError::Refused { tried },
            Decision::Use(_) | Decision::Wait { .. } => ClientError::NoNode { tried },
        }
    }
}

impl Drop for Round<'_> {
    fn drop(&mut self) {
        if self.failing_over {
            self.inner.failing_over.fetch_sub(1, Ordering::Relaxed);
            self.inner.publish(&self.inner.lock());
        }
    }
}
