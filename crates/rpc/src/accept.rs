//! The accept loop that all listeners share.
//!
//! Connections that have not authenticated take one of a limited number of slots. When the slots
//! run out, the oldest such connection is evicted, so clients that never authenticate cannot lock
//! out those that do. If one network holds many of the slots, its oldest connection is evicted
//! instead, so that a flood cannot displace slow clients either.

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::{JoinError, JoinSet};
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, warn};

use crate::auth_log::{self, AuthLog};
use crate::net::{BoxIo, Listener};
use crate::open_files;

/// The pause after `accept` fails, usually because the process has no file descriptors left.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// A network is evicted first if it holds more than one in this many slots.
const FLOOD_RATIO: usize = 8;

/// The connection counters of one listener.
#[derive(Debug, Default)]
pub struct Stats {
    /// Open connections, authenticated or not.
    pub open: AtomicU64,
    /// Open RPC connections that were admitted.
    pub connections: AtomicU64,
    /// RPC connections admitted since the start.
    pub accepted_total: AtomicU64,
    /// RPC connections refused in the preface since the start.
    pub refused_total: AtomicU64,
    /// RPC connections that failed or timed out before the end of the preface, since the start.
    pub failed_total: AtomicU64,
    /// Unauthenticated connections evicted since the start.
    pub evicted_total: AtomicU64,
    /// Failed authentication attempts.
    pub auth_log: AuthLog,
}

impl Stats {
    /// Creates the counters of the listener with this name in logs and metrics.
    pub fn named(listener: &'static str) -> Arc<Self> {
        Arc::new(Self { auth_log: AuthLog::new(listener), ..Self::default() })
    }
}

/// A new connection.
pub struct Accepted {
    /// The stream, before TLS.
    pub io: BoxIo,
    /// The remote address, as `HOST:PORT`.
    pub from: String,
    /// The connection's slot among the unauthenticated ones.
    pub pending: PendingConnection,
}

/// Serves each connection on its own task until `stop` is cancelled, then waits for those tasks.
/// The future of an evicted connection is dropped. A low limit on open files reduces `pending_max`.
pub async fn accept_connections<F>(
    mut listener: Box<dyn Listener>,
    pending_max: usize,
    stats: Arc<Stats>,
    stop: CancellationToken,
    serve: impl Fn(Accepted) -> F,
) where
    F: Future<Output = ()> + Send + 'static,
{
    let pending_max = open_files::scaled(pending_max);
    let slots = Arc::<Mutex<Slots>>::default();
    let mut tasks = JoinSet::new();
    let mut log_windows = tokio::time::interval(auth_log::WINDOW);
    log_windows.set_missed_tick_behavior(MissedTickBehavior::Delay);

    loop {
        let accepted = tokio::select! {
            () = stop.cancelled() => break,
            Some(finished) = tasks.join_next() => {
                log_panic(finished);
                continue;
            }
            _ = log_windows.tick() => {
                stats.auth_log.end_window();
                continue;
            }
            accepted = listener.accept() => accepted,
        };

        let (io, from) = match accepted {
            Ok(connection) => connection,
            Err(error) => {
                warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
                continue;
            }
        };

        let (pending, evicted) = PendingConnection::new(&slots, pending_max, &from, &stats);
        let serving = serve(Accepted { io, from: from.clone(), pending });
        let stats = stats.clone();
        tasks.spawn(async move {
            let _open = GaugeGuard::new(&stats.open);
            if evicted.run_until_cancelled(serving).await.is_none() {
                debug!(from, "evicted an unauthenticated connection");
            }
        });
    }

    drop(listener);
    while let Some(finished) = tasks.join_next().await {
        log_panic(finished);
    }
    stats.auth_log.end_window();
}

/// The slot of a connection that has not authenticated. Dropping it frees the slot.
pub struct PendingConnection {
    slots: Arc<Mutex<Slots>>,
    number: u64,
}

impl PendingConnection {
    /// Frees the slot, so that the connection can no longer be evicted. Returns `false` if it
    /// already was.
    pub fn promote(&self) -> bool {
        self.slots.lock().pending.remove(&self.number).is_some()
    }

    /// Takes a slot, evicting another connection if necessary. The token signals eviction.
    fn new(
        slots: &Arc<Mutex<Slots>>,
        max: usize,
        from: &str,
        stats: &Stats,
    ) -> (Self, CancellationToken) {
        let mut table = slots.lock();
        if table.pending.len() >= max
            && let Some((_, victim)) =
                table.victim().and_then(|number| table.pending.remove(&number))
        {
            stats.evicted_total.fetch_add(1, Ordering::Relaxed);
            victim.cancel();
        }

        let number = table.next;
        let evicted = CancellationToken::new();
        table.next += 1;
        table.pending.insert(number, (network(from), evicted.clone()));
        (Self { slots: slots.clone(), number }, evicted)
    }
}

impl Drop for PendingConnection {
    fn drop(&mut self) {
        self.promote();
    }
}

#[derive(Default)]
struct Slots {
    next: u64,
    /// In order of arrival, each with its source network.
    pending: BTreeMap<u64, (u64, CancellationToken)>,
}

impl Slots {
    /// The connection to evict next.
    fn victim(&self) -> Option<u64> {
        let mut counts = HashMap::<u64, usize>::new();
        for (network, _) in self.pending.values() {
            *counts.entry(*network).or_default() += 1;
        }

        let largest = counts.into_iter().max_by_key(|(_, count)| *count);
        let flood = largest.filter(|(_, count)| count * FLOOD_RATIO > self.pending.len());
        self.pending
            .iter()
            .find(|(_, (network, _))| flood.is_none_or(|(flooding, _)| *network == flooding))
            .map(|(number, _)| *number)
    }
}

/// Increments a gauge until it is dropped, also by a panic.
pub(crate) struct GaugeGuard<'a>(&'a AtomicU64);

impl<'a> GaugeGuard<'a> {
    pub fn new(gauge: &'a AtomicU64) -> Self {
        gauge.fetch_add(1, Ordering::Relaxed);
        Self(gauge)
    }
}

impl Drop for GaugeGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

fn log_panic(finished: Result<(), JoinError>) {
    if let Err(error) = finished {
        error!(%error, "connection task panicked");
    }
}

/// The network of `HOST:PORT`: an IPv4 address, or an IPv6 /64, which every subscriber has.
pub fn network(from: &str) -> u64 {
    match from.parse::<SocketAddr>().map(|address| address.ip().to_canonical()) {
        Ok(IpAddr::V4(address)) => u64::from(address.to_bits()),
        Ok(IpAddr::V6(address)) => (address.to_bits() >> 64) as u64,
        Err(_) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_connection_of_a_flooding_network_is_evicted() {
        let (slots, stats) = (Arc::default(), Stats::default());
        let connect = |from: &str| PendingConnection::new(&slots, 4, from, &stats);
        let (slow, slow_evicted) = connect("10.0.0.1:4000");
        let flood = [1, 2, 3, 4, 5].map(|host| connect(&format!("[2001:db8::{host}]:9")));
        assert!(!slow_evicted.is_cancelled() && slow.promote());
        assert_eq!(
            flood.each_ref().map(|(_, evicted)| evicted.is_cancelled()),
            [true, true, false, false, false]
        );
        assert!(!flood[0].0.promote());
        assert_eq!(stats.evicted_total.load(Ordering::Relaxed), 2);
    }

    #[test]
    fn without_a_flood_the_oldest_connections_are_evicted() {
        let (slots, stats) = (Arc::default(), Stats::default());
        let connections: Vec<_> = (0..20)
            .map(|net| PendingConnection::new(&slots, 16, &format!("10.0.{net}.1:9"), &stats))
            .collect();
        assert_eq!(connections.iter().take_while(|(_, evicted)| evicted.is_cancelled()).count(), 4);
    }
}
