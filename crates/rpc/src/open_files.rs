//! Divides the process's limit on open files among its listeners, so that connections cannot take
//! the files that storage, peers or another listener need.

use std::sync::atomic::{AtomicUsize, Ordering};

/// The connections that the full limits allow together: 4,096 authenticated ones each for RPC and
/// HTTP, 1,536 unauthenticated ones for HTTP, and 256 handshakes on each RPC listener.
const FOR_LISTENERS: usize = 10_240;
/// The files for storage, peers and outgoing connections. They get a third of a low limit.
const RESERVED: usize = 2_048;

/// Open file limit that a node needs. A lower limit reduces the connection limits, and raises an
/// alarm.
// limits.md: node
pub const OPEN_FILES_NEEDED: usize = FOR_LISTENERS + RESERVED;

static LIMIT: AtomicUsize = AtomicUsize::new(OPEN_FILES_NEEDED);

/// Records the process's limit. Call this before any listener or quota is created.
pub fn set_limit(open_files: usize) {
    LIMIT.store(open_files, Ordering::Relaxed);
}

/// Reduces a limit on connections to its share of the open files.
pub fn scaled(connections_max: usize) -> usize {
    share(connections_max, LIMIT.load(Ordering::Relaxed))
}

fn share(connections_max: usize, open_files: usize) -> usize {
    let reserved = RESERVED.min(open_files / 3);
    let available = FOR_LISTENERS.min(open_files - reserved);

    (connections_max.saturating_mul(available) / FOR_LISTENERS).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_low_limit_reduces_the_connections() {
        let limits = [usize::MAX, OPEN_FILES_NEEDED, OPEN_FILES_NEEDED - 1, 1_024, 0];
        assert_eq!(limits.map(|limit| share(4_096, limit)), [4_096, 4_096, 4_095, 273, 1]);
    }
}
