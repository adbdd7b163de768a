//! A real follower: its start, its memory, and its traffic as the kernel counts it.

use std::time::{Duration, Instant};

use bailiwick_node::lease::POLL_WAIT;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::script::{Background, Shell};
use bailiwick_tests::harness::web::Web;
use bailiwick_tests::harness::{BOUND, Cluster, ports, until};
use serde_json::{Value, json};

/// The headers of IPv4, and of TCP with timestamps.
const PACKET_HEADER_BYTES: u64 = 52;

/// Starts a follower without a copy, leaves it idle, and restarts it.
pub async fn measure(cluster: &Cluster, shell: &Shell, key: &Token) -> Value {
    std::fs::write(cluster.directory().join("shop.token"), key.reveal()).expect("a file");
    let address = format!("127.0.0.1:{}", ports::free(1)[0]);
    let (follower, first_start) = start(cluster, shell, &address).await;
    let pid = follower.pid();

    // The period starts and ends while a poll waits, so it has a whole number of exchanges.
    let idle_period = 2 * POLL_WAIT;
    tokio::time::sleep(Duration::from_secs(3)).await;
    let first_bytes = upstream_bytes(shell, pid, &address);
    tokio::time::sleep(idle_period).await;
    let idle_bytes = upstream_bytes(shell, pid, &address).checked_sub(first_bytes);
    let idle_bytes = idle_bytes.expect("the follower keeps its connection");

    let peak = shell.output(&format!("awk '/VmHWM/ {{ print $2 }}' /proc/{pid}/status"));
    drop(follower);
    let (_follower, restart) = start(cluster, shell, &address).await;

    json!({
        "first_copy_bytes": first_bytes,
        "idle_bytes_per_day": idle_bytes * 86_400 / idle_period.as_secs(),
        "first_start_ms": first_start.as_millis(),
        "restart_ms": restart.as_millis(),
        "peak_resident_kib": peak.parse::<u64>().expect("a size"),
    })
}

/// Also returns how long the follower took to become ready.
async fn start(cluster: &Cluster, shell: &Shell, address: &str) -> (Background, Duration) {
    let started = Instant::now();
    let follower = shell.follow(cluster, address);
    until("the follower is ready", BOUND, async || {
        let reply = Web::new(address, None).send("GET", "/readyz", &[], "").await?;
        if reply.status == 200 { Ok(()) } else { Err(reply.text()) }
    })
    .await;
    (follower, started.elapsed())
}

/// The size of all packets on a follower's connection to its node, in both directions.
fn upstream_bytes(shell: &Shell, pid: u32, listener: &str) -> u64 {
    let socket = shell.output(&format!(
        "ss --tcp --info --numeric --processes --oneline state established not src {listener} \
         | grep 'pid={pid},'"
    ));
    assert_eq!(socket.lines().count(), 1, "expected one connection: {socket}");

    let counter = |name: &str| {
        let value = socket.split_whitespace().find_map(|field| field.strip_prefix(name));
        value.expect("a counter").parse::<u64>().expect("a number")
    };
    let packets = counter("segs_in:") + counter("segs_out:");
    counter("bytes_sent:") + counter("bytes_received:") + packets * PACKET_HEADER_BYTES
}
