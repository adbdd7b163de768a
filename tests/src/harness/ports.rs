//! Loopback ports that stay reserved until this process exits, even while nothing listens on them.
//!
//! A process claims a block of ports by binding an abstract Unix socket that is named after the
//! block. Like a port, such a name belongs to the network namespace, and the kernel releases it
//! when the process exits. Each port of a block is handed out once.

use std::net::TcpListener;
use std::ops::Range;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{LazyLock, Mutex, PoisonError};

/// Ports per claim. Each claim keeps one file descriptor open.
const BLOCK_SIZE: u16 = 64;

static ALLOCATOR: LazyLock<Mutex<Allocator>> =
    LazyLock::new(|| Mutex::new(Allocator::new("bailiwick-test-ports", range())));

/// Returns `count` unused loopback ports that no other test, in any process, will be given.
pub fn free(count: usize) -> Vec<u16> {
    let mut allocator = ALLOCATOR.lock().unwrap_or_else(PoisonError::into_inner);
    let is_unused = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let ports: Vec<u16> = allocator.by_ref().filter(is_unused).take(count).collect();
    assert_eq!(ports.len(), count, "too few free ports in {:?} of 127.0.0.1", range());
    ports
}

/// Reserves a whole block, as `bailiwick-node dev --base-port` needs, and returns its first port.
pub fn block() -> u16 {
    let mut allocator = ALLOCATOR.lock().unwrap_or_else(PoisonError::into_inner);
    allocator.claim_block().expect("a free block of ports").start
}

/// Returns ports outside the ephemeral range. Otherwise an outgoing connection could take the port
/// of a stopped node, or even connect to itself there.
fn range() -> Range<u16> {
    let ephemeral =
        std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let mut ends = ephemeral.split_whitespace().map_while(|port| port.parse::<u16>().ok());
    match (ends.next(), ends.next()) {
        (Some(first), _) if first >= 16_000 => 12_000..first.min(32_000),
        (_, Some(last)) if last < 60_000 => last + 1..u16::MAX,
        _ => 12_000..32_000,
    }
}

/// Yields the ports of the blocks that it can claim. Allocators of one name never share a port.
struct Allocator {
    name: String,
    /// The ports of the blocks that have not been tried yet.
    untried: Range<u16>,
    /// The remaining ports of the latest claim.
    block: Range<u16>,
    claims: Vec<UnixDatagram>,
}

impl Allocator {
    fn new(name: &str, ports: Range<u16>) -> Self {
        Self { name: name.to_owned(), untried: ports, block: 0..0, claims: Vec::new() }
    }

    fn claim_block(&mut self) -> Option<Range<u16>> {
        while !self.untried.is_empty() {
            let start = self.untried.start;
            let end = start.saturating_add(BLOCK_SIZE).min(self.untried.end);
            self.untried.start = end;
            if let Some(claim) = self.claim(start) {
                self.claims.push(claim);
                return Some(start..end);
            }
        }
        None
    }

    fn claim(&self, first_port: u16) -> Option<UnixDatagram> {
        let address = SocketAddr::from_abstract_name(format!("{}-{first_port}", self.name))
            .expect("a short name");
        match UnixDatagram::bind_addr(&address) {
            Ok(claim) => Some(claim),
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => None,
            Err(error) => panic!("cannot reserve ports from {first_port}: {error}"),
        }
    }
}

impl Iterator for Allocator {
    type Item = u16;

    fn next(&mut self) -> Option<u16> {
        if self.block.is_empty() {
            self.block = self.claim_block()?;
        }
        self.block.next()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Allocators share nothing but the kernel's socket names, so these two act as two processes.
    #[test]
    fn allocators_never_share_a_port() {
        let name = format!("bailiwick-test-allocators-{}", std::process::id());
        let ports = 1_000..1_000 + 3 * BLOCK_SIZE - 1;
        let mut first = Allocator::new(&name, ports.clone());
        let mut second = Allocator::new(&name, ports.clone());

        let mut given = vec![first.next().unwrap(), second.next().unwrap()];
        given.extend(first.by_ref());
        given.extend(second.by_ref());

        given.sort_unstable();
        assert_eq!(given, ports.collect::<Vec<_>>());
    }

    #[test]
    fn a_port_that_is_in_use_is_skipped() {
        // This is the port that would be handed out next. If binding fails, it is in use already.
        let next = free(1)[0] + 1;
        let _listener = TcpListener::bind(("127.0.0.1", next));
        assert!(!free(2).contains(&next));
    }
}
