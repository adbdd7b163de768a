//! Bounds what callers without a credential can take from a node. They use no organisation's quota.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_pdp::Error;
use bailiwick_pdp::task::BackgroundPool;
use bailiwick_rpc::accept::network;
use bailiwick_rpc::api::ApiError;
use bailiwick_rpc::limits::{
    SIGN_IN_CONNECTIONS_MAX, SIGN_IN_REQUESTS_MAX, SIGN_IN_SOURCE_REQUESTS_MAX,
};
use bailiwick_rpc::open_files;
use bailiwick_rpc::transport::{LARGE_BYTES, MessageMemory};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

/// The period to which the request limits apply.
const WINDOW: Duration = Duration::from_secs(1);
/// How long a connection accepts requests. A client opens a new one when it needs to.
const CONNECTION_LIFETIME: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(in crate::service) struct Limits {
    connections: Arc<Mutex<Vec<Slot>>>,
    window: Mutex<Option<Window>>,
}

/// An open connection. The oldest comes first in the list.
struct Slot {
    /// Identifies the connection.
    memory: Arc<Semaphore>,
    evicted: CancellationToken,
}

struct Window {
    start: Instant,
    total: usize,
    by_source: HashMap<u64, usize>,
}

impl Limits {
    /// At the limit, the oldest connection is closed, so that idle ones cannot keep users out.
    pub fn admit_connection(&self, pool: &BackgroundPool) -> AnonymousSession {
        // No large message fits, so none is buffered.
        let memory = Arc::new(Semaphore::new(LARGE_BYTES / 1_024 - 1));
        let evicted = CancellationToken::new();
        let mut connections = self.connections.lock();
        if connections.len() >= open_files::scaled(SIGN_IN_CONNECTIONS_MAX) {
            connections.remove(0).evicted.cancel();
        }
        connections.push(Slot { memory: memory.clone(), evicted: evicted.clone() });
        AnonymousSession {
            connections: self.connections.clone(),
            memory,
            evicted,
            pool: pool.clone(),
        }
    }

    /// Counts a request from an address. A rejected one counts against no limit, so one source
    /// cannot use up the node's.
    pub fn admit_request(&self, from: &str, now: Instant) -> Result<(), Error> {
        let mut window = self.window.lock();
        window.take_if(|window| now.duration_since(window.start) >= WINDOW);
        let Window { total, by_source, .. } = window.get_or_insert_with(|| Window {
            start: now,
            total: 0,
            by_source: HashMap::new(),
        });
        if *total < SIGN_IN_REQUESTS_MAX {
            let of_source = by_source.entry(network(from)).or_default();
            if *of_source < SIGN_IN_SOURCE_REQUESTS_MAX {
                *of_source += 1;
                *total += 1;
                return Ok(());
            }
        }
        let message = "this node is receiving too many sign-in requests: retry in a second";
        Err(ApiError::new(ApiError::OVERLOADED, message).into())
    }
}

/// An admitted connection without a credential. It counts against the limit until it is dropped.
pub struct AnonymousSession {
    connections: Arc<Mutex<Vec<Slot>>>,
    memory: Arc<Semaphore>,
    evicted: CancellationToken,
    pool: BackgroundPool,
}

impl AnonymousSession {
    /// The memory that the connection's messages may take.
    pub fn message_memory(&self) -> MessageMemory {
        MessageMemory {
            budgets: vec![self.memory.clone()],
            decoder: self.pool.runtime().clone(),
            on_exceeded: Arc::new(|| {}),
        }
    }

    /// Waits until the connection must stop reading requests.
    pub async fn expired(&self) {
        tokio::time::sleep(CONNECTION_LIFETIME).await;
    }

    /// Waits until the connection must be closed at once, to make room for a newer one.
    pub async fn evicted(&self) {
        self.evicted.cancelled().await;
    }
}

impl Drop for AnonymousSession {
    fn drop(&mut self) {
        self.connections.lock().retain(|slot| !Arc::ptr_eq(&slot.memory, &self.memory));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_limited_by_source_and_in_total() {
        let (limits, now) = (Limits::default(), Instant::now());
        let admitted = |host: u8, now| {
            let attempt = |port| limits.admit_request(&format!("192.0.2.{host}:{port}"), now);
            (1..=100).filter(|port| attempt(*port).is_ok()).count()
        };
        assert_eq!(admitted(0, now), SIGN_IN_SOURCE_REQUESTS_MAX);
        let others: usize = (1..=255).map(|host| admitted(host, now)).sum();
        assert_eq!(others, SIGN_IN_REQUESTS_MAX - SIGN_IN_SOURCE_REQUESTS_MAX);
        assert_eq!(admitted(0, now + WINDOW), SIGN_IN_SOURCE_REQUESTS_MAX);
    }

    #[tokio::test]
    async fn the_oldest_connection_makes_room() {
        let (limits, pool) =
            (Limits::default(), BackgroundPool::new(tokio::runtime::Handle::current()));
        let open: Vec<_> =
            (0..=SIGN_IN_CONNECTIONS_MAX).map(|_| limits.admit_connection(&pool)).collect();
        let evicted: Vec<_> = open.iter().map(|it| it.evicted.is_cancelled()).collect();
        assert!(evicted[0] && !evicted[1..].contains(&true));
        drop(open);
        assert!(limits.connections.lock().is_empty());
    }
}
