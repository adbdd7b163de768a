//! The policy decision point (PDP): everything needed to serve checks from a replicated state.
//!
//! This crate knows neither Raft nor RocksDB. It reads the state through [`StateSource`], which a
//! cluster node implements. Every public operation of [`Pdp`] authenticates its caller and applies
//! the caller's quotas before it does any work.
//!
//! Start at `check`, then read `gateway`, [`authzen`] and [`http`].

pub mod admission;
pub mod authn;
pub mod authzen;
pub mod check;
pub mod consistency;
pub mod decision_log;
pub mod denials;
mod error;
pub mod freshness;
mod gateway;
pub mod http;
pub mod metrics;
mod obligations;
pub mod stale;
pub mod task;
pub mod traffic;
pub mod usage;

use std::sync::Arc;

pub use consistency::StateSource;
pub use error::Error;

use admission::Admission;
use authn::jwks::KeySets;
use authn::seen_certificates::SeenCertificates;
use consistency::Reader;
use decision_log::DecisionLog;
use denials::Denials;
use metrics::Metrics;
use usage::UsageRecorder;

/// Serves checks from memory. Clones share their state.
#[derive(Clone)]
pub struct Pdp(Arc<Inner>);

struct Inner {
    reader: Reader,
    admission: Admission,
    key_sets: KeySets,
    decision_log: DecisionLog,
    denials: Denials,
    seen_certificates: SeenCertificates,
    usage: UsageRecorder,
    metrics: Metrics,
}

impl Pdp {
    /// Creates a decision point. The owner must also run [`Self::refresh_key_sets`] and
    /// [`Admission::evict_idle_accounts`].
    pub fn new(
        reader: Reader,
        admission: Admission,
        key_sets: KeySets,
        decision_log: DecisionLog,
    ) -> Self {
        let metrics = Metrics::default();
        metrics.http_listener.auth_log.set_observer(decision_log.clone());
        Self(Arc::new(Inner {
            reader,
            admission,
            key_sets,
            decision_log,
            denials: Denials::default(),
            seen_certificates: SeenCertificates::default(),
            usage: UsageRecorder::default(),
            metrics,
        }))
    }

    /// Reads the state at a consistency level, without regard to who asks.
    pub fn reader(&self) -> &Reader {
        &self.0.reader
    }

    /// The quotas that all APIs of the process share.
    pub fn admission(&self) -> &Admission {
        &self.0.admission
    }

    /// The requests that this process has denied. The owner must collect them regularly.
    pub fn denials(&self) -> &Denials {
        &self.0.denials
    }

    /// The log of decisions, failed authentication and changes.
    pub fn decision_log(&self) -> &DecisionLog {
        &self.0.decision_log
    }

    /// The certificates with which callers have authenticated.
    pub fn seen_certificates(&self) -> &SeenCertificates {
        &self.0.seen_certificates
    }

    /// The uses of grants that have not been collected yet.
    pub fn usage(&self) -> &UsageRecorder {
        &self.0.usage
    }

    /// Counters of checks and gateway responses.
    pub fn metrics(&self) -> &Metrics {
        &self.0.metrics
    }
}
