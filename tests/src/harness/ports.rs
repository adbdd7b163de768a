//! Free ports, which stay free while the node that owns one is down.

use std::net::TcpListener;

use rand::Rng;

/// Ports outside the range from which the system gives some to outgoing connections: else a client could take a dead node's
/// port, or even connect to itself there.
fn range() -> std::ops::Range<u16> {
    let given =
        std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let mut ends = given.split_whitespace().map_while(|port| port.parse::<u16>().ok());
    match (ends.next(), ends.next()) {
        (Some(first), _) if first >= 16_000 => 12_000..first.min(32_000),
        (_, Some(last)) if last < 60_000 => last + 1..u16::MAX,
        _ => 12_000..32_000,
    }
}

/// Returns `count` free ports of loopback, all different.
pub fn free(count: usize) -> Vec<u16> {
    let (mut held, range): (Vec<(u16, TcpListener)>, _) = (Vec::new(), range());
    for _ in 0..10_000 {
        if held.len() == count {
            return held.into_iter().map(|(port, _)| port).collect();
        }
        let port = rand::rng().random_range(range.clone());
        if let Ok(listener) = TcpListener::bind(("127.0.0.1", port)) {
            held.push((port, listener));
        }
    }
    panic!("no {count} free ports in {range:?} of 127.0.0.1");
}
