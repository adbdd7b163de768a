//! Connections that have proved nothing yet. There is room for so many. One more makes the oldest give way, so that those who
//! never prove anything can't keep out those who do. If one network has a large part of the places, it is the oldest of
//! that: so it can't keep out slow ones either.

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio_util::sync::CancellationToken;

/// The connections, in the order of their arrival.
#[derive(Debug, Default)]
pub struct Waiting {
    inner: Mutex<WaitingInner>,
}

#[derive(Debug, Default)]
struct WaitingInner {
    next: u64,
    /// Each with the network that it comes from.
    unproved: BTreeMap<u64, (u64, CancellationToken)>,
}

impl WaitingInner {
    /// The connection that gives way.
    fn least_wanted(&self) -> Option<u64> {
        let mut counts = HashMap::<u64, usize>::new();
        for (network, _) in self.unproved.values() {
            *counts.entry(*network).or_default() += 1;
        }
        let most = counts
            .into_iter()
            .max_by_key(|(_, count)| *count)
            .filter(|(_, count)| count * LARGE_PART > self.unproved.len());
        let mut all = self.unproved.iter();
        all.find(|(_, (network, _))| most.is_none_or(|(most, _)| *network == most))
            .map(|(number, _)| *number)
    }
}

impl Waiting {
    /// Takes a place for a connection from `HOST:PORT`, and says when it is lost. Where there is none, another loses its own,
    /// which is counted.
    pub fn enter(&self, max: usize, from: &str, evicted: &AtomicU64) -> (u64, CancellationToken) {
        let mut inner = self.lock();
        while inner.unproved.len() >= max.max(1) {
            if let Some((_, other)) =
                inner.least_wanted().and_then(|number| inner.unproved.remove(&number))
            {
                evicted.fetch_add(1, Ordering::Relaxed);
                other.cancel();
            }
        }
        let (number, token) = (inner.next, CancellationToken::new());
        inner.next += 1;
        inner.unproved.insert(number, (network(from), token.clone()));
        (number, token)
    }

    /// Gives a place back: the connection has ended, or has proved what it had to. False if it was lost before.
    pub fn leave(&self, number: u64) -> bool {
        self.lock().unproved.remove(&number).is_some()
    }

    /// What is under the lock is right after every statement, so a panic elsewhere doesn't spoil it.
    fn lock(&self) -> MutexGuard<'_, WaitingInner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One part in so many of the places is a large one.
const LARGE_PART: usize = 8;

/// The network of an address `HOST:PORT`: one address of IPv4, or 2^64 of IPv6, which any line has.
fn network(from: &str) -> u64 {
    match from.parse::<SocketAddr>().map(|address| address.ip().to_canonical()) {
        Ok(IpAddr::V4(address)) => u64::from(address.to_bits()),
        Ok(IpAddr::V6(address)) => (address.to_bits() >> 64) as u64,
        Err(_unnamed) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_gives_way_and_of_a_flood_the_oldest_of_that() {
        let (waiting, evicted) = (Waiting::default(), AtomicU64::new(0));
        let enter = |from: &str| waiting.enter(4, from, &evicted);
        let slow = enter("10.0.0.1:4000");
        let flood = [
            "[2001:db8::1]:9",
            "[2001:db8::2]:9",
            "[2001:db8::3]:9",
            "[2001:db8::4]:9",
            "[2001:db8::5]:9",
        ]
        .map(enter);
        assert!(!slow.1.is_cancelled());
        assert_eq!(flood.map(|(_, lost)| lost.is_cancelled()), [true, true, false, false, false]);
        let (many, lost) = (Waiting::default(), AtomicU64::new(0));
        let all: Vec<_> =
            (0..20).map(|n| many.enter(16, &format!("10.0.{n}.1:9"), &lost)).collect();
        assert_eq!(
            all.iter().take_while(|(_, lost)| lost.is_cancelled()).count(),
            4,
            "nobody has much"
        );
        assert!(waiting.leave(slow.0));
        assert_eq!(evicted.load(Ordering::Relaxed), 2);
    }
}
