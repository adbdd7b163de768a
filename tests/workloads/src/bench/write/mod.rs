//! `scripts/bench write`: measures synced, replicated allocations on three node processes of this
//! machine.

mod disk;
mod etcd;
mod failover;
pub mod load;
mod recovery;
mod report;
mod visible;

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use bailiwick_tests::harness::{CallFailed, Cluster, Settings, seed};
use clap::Args;

use etcd::Etcd;
use load::Load;
use report::Report;

/// Measure synced, replicated writes on three local nodes
#[derive(Args)]
pub struct Options {
    /// Numbers of concurrent clients, comma-separated; each is measured in a separate run
    #[arg(long, value_delimiter = ',', default_value = "1,64,256")]
    clients: Vec<usize>,
    /// Duration of each run in seconds
    #[arg(long, default_value_t = 5)]
    seconds: u64,
    /// Number of stores to allocate access groups to
    #[arg(long, default_value_t = 4_000)]
    stores: usize,
    /// Node binary, for comparing versions [default: `bailiwick-node` in the directory of this
    /// binary]
    #[arg(long)]
    node: Option<PathBuf>,
    /// Parent directory for the nodes' data [default: the system's temporary directory]
    #[arg(long)]
    data: Option<PathBuf>,
    /// Also run the same loads against a three-node etcd cluster
    #[arg(long)]
    etcd: bool,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

const ORG: &str = "bench";

pub async fn run(options: Options) -> Result<(), String> {
    let beside =
        std::env::current_exe().map_err(|why| why.to_string())?.with_file_name("bailiwick-node");
    let node_program = options.node.unwrap_or(beside);
    if !node_program.is_file() {
        return Err(format!(
            "`{}` not found: build it with `cargo build --release -p bailiwick-node`, or specify \
             --node",
            node_program.display()
        ));
    }
    let settings =
        Settings { under: options.data, ..Settings::shipped(node_program, PathBuf::new()) };
    let time = Duration::from_secs(options.seconds);
    let loads: Vec<Load> = options
        .clients
        .iter()
        .map(|clients| Load { clients: (*clients).max(1), stores: options.stores, time })
        .collect();
    let failed = |why: CallFailed| why.to_string();

    let cluster = Cluster::start(settings).await;
    let fsync = disk::measure(cluster.directory())
        .map_err(|why| format!("cannot measure fsync latency: {why}"))?;
    let revision = seed::retailer(&cluster.node(1).caller, ORG, options.stores).await;
    cluster.reached(revision).await;
    let leader = cluster.leader().await;
    let mut rows = Vec::new();
    for load in &loads {
        rows.push(load::run(&cluster, leader, ORG, *load).await.map_err(failed)?);
    }
    let visible = visible::run(&cluster, leader, ORG, time).await.map_err(failed)?;
    // Make sure that all nodes have the same state before their figures are reported.
    cluster.equal().await;
    if cluster.leader().await != leader {
        eprintln!("the leader changed during the run, so the results include an election");
    }

    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let recovery = recovery::run(&cluster, ORG, options.stores).await.map_err(failed)?;
    cluster.fresh().await;
    let leader = cluster.leader().await;
    let survivor = load::connect(&cluster, leader % 3 + 1, ORG).await.map_err(failed)?;
    let kill_leader = || cluster.node(leader).process.kill();
    let mut failovers = vec![failover::measure("bailiwick", &survivor, kill_leader).await?];
    if options.etcd {
        cluster.nodes().iter().for_each(|node| node.process.kill());
        let etcd = Etcd::start(cluster.directory(), &cluster.ca()).await?;
        for load in loads {
            rows.push(etcd.run(load).await);
        }
        failovers.push(etcd.fail_over().await?);
    }
    let report = Report { processors, fsync, rows, visible, recovery, failovers };
    let text = if options.json {
        serde_json::to_string(&report).map_err(|why| why.to_string())?
    } else {
        report.lines().join("\n")
    };
    writeln!(std::io::stdout(), "{text}").map_err(|why| why.to_string())
}
