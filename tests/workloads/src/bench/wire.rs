//! `scripts/bench wire`: measures checks sent over the network to one node of three, singly and in
//! batches of 1,000.

use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use bailiwick_rpc::api::{At, CheckManyRequest};
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::{CallFailed, Cluster, Settings, check_of, seed};
use clap::Args;

/// Measure checks over the network from one client that waits for each response
#[derive(Args)]
pub struct Options {
    /// Duration of each measurement in seconds
    #[arg(long, default_value_t = 5)]
    seconds: u64,
    /// Number of stores to check, each with one till
    #[arg(long, default_value_t = 4_000)]
    stores: usize,
    /// Node binary, for comparing versions [default: `bailiwick-node` in the directory of this
    /// binary]
    #[arg(long)]
    node: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

const ORG: &str = "bench";
/// Checks in one call.
const MANY: usize = 1_000;
/// Calls that are permitted to tills under the default group.
const CALLS: [(&str, &str); 4] = [
    ("GET", "/v2/customers/42"),
    ("POST", "/v2/customers/42"),
    ("POST", "/v2/customers/lookup"),
    ("GET", "/v2/products/7"),
];

pub async fn run(options: Options) -> Result<(), String> {
    let mut settings = Settings::from_directory(None)?;
    if let Some(node) = options.node {
        settings.node_program = node;
    }
    let cluster = Cluster::start(settings).await;
    let revision = seed::retailer(&cluster.node(1).caller, ORG, options.stores).await;
    cluster.reached(revision).await;
    let time = Duration::from_secs(options.seconds);
    let (alone, many) =
        (alone(&cluster, options.stores, time).await, many(&cluster, options.stores, time).await);
    let ((p50, p99), (per_second, processor)) =
        (alone.map_err(|why| why.to_string())?, many.map_err(|why| why.to_string())?);
    let text = if options.json {
        serde_json::json!({ "check_p50_us": p50, "check_p99_us": p99, "decisions_per_s": per_second, "node_ns_per_decision": processor }).to_string()
    } else {
        format!(
            "single check: p50 {p50:.0} µs, p99 {p99:.0} µs\nbatch of {MANY}: {per_second:.0} decisions/s, {processor:.0} ns of node CPU time per decision"
        )
    };
    writeln!(std::io::stdout(), "{text}").map_err(|why| why.to_string())
}

fn asked(n: usize, stores: usize) -> (String, String, String) {
    let (method, path) = CALLS[n % CALLS.len()];
    (format!("till:s{}/t1", 1 + n % stores), method.to_owned(), path.to_owned())
}

/// Sends single checks. Returns the median and the 99th percentile of the time to an answer, in
/// microseconds.
async fn alone(cluster: &Cluster, stores: usize, time: Duration) -> Result<(f64, f64), CallFailed> {
    let (mut took, until) = (Vec::new(), Instant::now() + time);
    while Instant::now() < until {
        let (subject, method, path) = asked(took.len(), stores);
        let question = check_of(ORG, &subject, &method, &path, At::Local);
        let began = Instant::now();
        let reply = cluster.node(1).caller.check(question).await?;
        took.push(began.elapsed());
        assert_eq!(reply.reason, "permit_default_group", "{reply:?}");
    }
    let mut us = |per_cent| percentile(&mut took, per_cent).as_secs_f64() * 1e6;
    Ok((us(50.0), us(99.0)))
}

/// Sends [`MANY`] checks in each call. Returns decisions per second, and the node's processor time
/// per decision in nanoseconds.
async fn many(cluster: &Cluster, stores: usize, time: Duration) -> Result<(f64, f64), CallFailed> {
    let node = cluster.node(1);
    let checks: Vec<_> = (0..MANY).map(|n| asked(n, stores)).collect();
    let ask = async || {
        let reply = node
            .caller
            .check_many(CheckManyRequest {
                org: Some(ORG.to_owned()),
                checks: checks.clone(),
                ..CheckManyRequest::default()
            })
            .await?;
        assert!(
            reply.answers.iter().all(|(verdict, _)| verdict == "permit")
                && reply.answers.len() == MANY,
            "{:?}",
            reply.answers.first()
        );
        Ok::<_, CallFailed>(())
    };
    ask().await?;
    let (began, before, mut answered) = (Instant::now(), node.process.processor_time(), 0usize);
    while began.elapsed() < time {
        ask().await?;
        answered += MANY;
    }
    let (took, used) = (began.elapsed(), node.process.processor_time().saturating_sub(before));
    Ok((answered as f64 / took.as_secs_f64(), used.as_secs_f64() * 1e9 / answered as f64))
}
