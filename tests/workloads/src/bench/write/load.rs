//! Loads a cluster with writes for a bounded time. Each client waits for an answer before its next
//! write.

use std::time::{Duration, Instant};

use bailiwick_rpc::api::SubmitReply;
use bailiwick_rpc::codec::context_within;
use bailiwick_rpc::services::AdminClient;
use futures::future::join_all;

use super::report::Row;
use bailiwick_tests::harness::caller::request;
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::{CallFailed, Cluster, new_id, seed};

/// Clients that share a connection. The callers of a real node are gateways, each with many
/// requests in flight.
const CLIENTS_PER_CONNECTION: usize = 16;
/// Time before the measured time, in which connections and caches warm.
const WARM_UP: Duration = Duration::from_secs(1);
/// How long one write may take.
const WRITE_MAX: Duration = Duration::from_secs(30);

/// A connection to the leader of a system that is measured. Clones share it.
pub trait Writer: Clone + Send + 'static {
    /// Allocates a store to a group. Returns whether that has changed something; none if it has
    /// failed.
    fn write(&self, store: &str, group: &str) -> impl Future<Output = Option<bool>> + Send;
}

/// A load: its clients allocate the stores `s1…`, no two clients the same store.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// Clients, each of which waits for its answer before its next write.
    pub clients: usize,
    /// Stores; at least one for each client.
    pub stores: usize,
    /// The time that is measured.
    pub time: Duration,
}

/// What one client saw in the measured time.
#[derive(Default)]
struct Seen {
    took: Vec<Duration>,
    failed: u64,
}

#[derive(Clone)]
struct Allocator {
    connection: AdminClient,
    org: String,
}

impl Writer for Allocator {
    async fn write(&self, store: &str, group: &str) -> Option<bool> {
        let command = seed::allocate(&self.org, &[store], Some(group));
        match self.connection.submit(context_within(WRITE_MAX), request(new_id(), &command)).await {
            Ok(Ok(SubmitReply::Committed { changed, .. })) => Some(changed),
            Ok(_) | Err(_) => None,
        }
    }
}

/// Connects to a node, for allocations of the stores of an org.
pub async fn connect(
    cluster: &Cluster,
    node: u64,
    org: &str,
) -> Result<impl Writer + use<>, CallFailed> {
    let connected = cluster.node(node).caller.connect("admin").await?;
    let connection = AdminClient::new(connected.client_config(), connected.transport()).spawn();
    Ok(Allocator { connection, org: org.to_owned() })
}

/// Loads the leader of a cluster with allocations of the stores of an org.
pub async fn run(cluster: &Cluster, leader: u64, org: &str, load: Load) -> Result<Row, CallFailed> {
    let mut connections = Vec::new();
    for _ in 0..load.connections() {
        connections.push(connect(cluster, leader, org).await?);
    }
    Ok(load
        .run("bailiwick", &connections, || {
            cluster.nodes().iter().map(|node| node.process.processor_time()).sum()
        })
        .await)
}

impl Load {
    /// How many connections its clients share.
    pub fn connections(self) -> usize {
        self.clients.div_ceil(CLIENTS_PER_CONNECTION)
    }

    /// Runs it. `processor_time` tells what all nodes of the system have used so far.
    pub async fn run(
        self,
        system: &'static str,
        connections: &[impl Writer],
        processor_time: impl Fn() -> Duration,
    ) -> Row {
        let Self { clients, stores, time } = self;
        assert!(stores >= clients, "{clients} clients want a store each, and there are {stores}");
        let from = Instant::now() + WARM_UP;
        let until = from + time;
        let tasks: Vec<_> = (0..clients)
            .map(|n| {
                let own =
                    (n..stores).step_by(clients).map(|store| format!("s{}", store + 1)).collect();
                tokio::spawn(client(connections[n % connections.len()].clone(), own, from, until))
            })
            .collect();
        tokio::time::sleep_until(from.into()).await;
        let before = processor_time();
        let seen: Vec<Seen> = join_all(tasks)
            .await
            .into_iter()
            .map(|ended| ended.expect("no client panics"))
            .collect();
        let used = processor_time().saturating_sub(before);
        let failed = seen.iter().map(|s| s.failed).sum();
        let mut took: Vec<Duration> = seen.into_iter().flat_map(|s| s.took).collect();
        let writes = took.len() as u64;
        Row {
            system,
            clients,
            connections: connections.len(),
            writes,
            failed,
            writes_per_s: writes as f64 / time.as_secs_f64(),
            p50_us: micros(percentile(&mut took, 50.0)),
            p99_us: micros(percentile(&mut took, 99.0)),
            processor_us_per_write: used.as_micros() as f64 / writes.max(1) as f64,
        }
    }
}

/// Allocates stores in turn to two groups, so that every write changes something.
async fn client(
    connection: impl Writer,
    stores: Vec<String>,
    from: Instant,
    until: Instant,
) -> Seen {
    let mut seen = Seen::default();
    for group in ["Instore", "Admin"].into_iter().cycle() {
        for store in &stores {
            let began = Instant::now();
            if began >= until {
                return seen;
            }
            match connection.write(store, group).await {
                Some(true) if began >= from && Instant::now() <= until => {
                    seen.took.push(began.elapsed())
                }
                Some(_) => {}
                None => seen.failed += 1,
            }
        }
    }
    seen
}

/// A duration in microseconds.
pub fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
