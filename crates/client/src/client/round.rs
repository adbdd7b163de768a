//! Selects the nodes that one call tries.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bailiwick_rpc::api::ApiError;
use tokio::time::sleep;

use super::Inner;
use crate::error::ClientError;
use crate::failover::{Decision, Health, Place, Purpose};

/// The failover state of one call. It tries each node once, pauses, and then starts another round.
pub(super) struct Round<'a> {
    inner: &'a Inner,
    tried: Vec<Place>,
    failing_over: bool,
    /// How often a node has answered that it is overloaded.
    overloaded: u32,
    /// The number of rounds in which every node failed.
    rounds: u32,
}

/// The longest pause between two rounds, in milliseconds. Without a quorum every call retries, so
/// the pause limits the load.
const PAUSE_MS_MAX: u64 = 250;

impl<'a> Round<'a> {
    pub fn new(inner: &'a Inner) -> Self {
        Self { inner, tried: Vec::new(), failing_over: false, overloaded: 0, rounds: 0 }
    }

    /// Returns the next node to try, or `None` if the time is up or every node has failed
    /// permanently.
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
                // The client is closed.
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

    /// Records that a node has refused the call. After an overload, backs off, because an immediate
    /// retry would add to the load.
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

    /// Returns the next node without pausing. Failed nodes are included, because only a call can
    /// detect their recovery.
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

    /// Builds the call's error from the last failure of each node, unless the cause is that the
    /// nodes belong to different clusters.
    pub fn error(&self) -> ClientError {
        let machine = self.inner.lock();
        if let Some(conflict) = machine.choice.conflict(&self.inner.config.nodes) {
            return ApiError::new(ApiError::UNAVAILABLE, conflict).into();
        }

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
