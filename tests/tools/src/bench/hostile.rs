//! `scripts/bench hostile`: measures one organisation's checks and changes, in interleaved runs
//! with and without another organisation flooding the nodes.

use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use bailiwick_rpc::api::At;
use bailiwick_tests::harness::flood::{self, Attack, Flood, HONEST, HOSTILE};
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::{
    Caller, Cluster, Credential, Settings, check_of, new_id, seed, writes,
};
use clap::Args;
use futures::StreamExt;
use futures::future::join_all;

/// Measure one organisation's checks and changes, with and without another organisation's
/// credential flooding every node
#[derive(Args)]
pub struct Options {
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=9))]
    nodes: u64,
    /// Duration of each measurement in seconds; under a flood, it starts at the flood's first
    /// response
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=600))]
    seconds: u32,
    /// Number of measurement pairs; each flood uses a new credential
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    pairs: u32,
    /// Checks per second that the measured organisation sends to each node
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    checks: u32,
    /// Changes per second that the measured organisation submits
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(0..=100))]
    changes: u32,
    /// Kinds of request in the flood [default: all]
    #[arg(long, value_delimiter = ',')]
    attacks: Vec<Attack>,
    /// Run the measured clients at real-time priority, to approximate a dedicated machine (requires
    /// root)
    #[arg(long)]
    callers_first: bool,
    /// Node binary, for comparing versions [default: `bailiwick-node` in the directory of this
    /// binary]
    #[arg(long)]
    node: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

/// The names of the figures of one measurement, each of which is a time.
const FIGURES: [&str; 5] =
    ["check p50", "check p99", "check p99.9", "change p99", "node CPU time per second"];
type Figures = [Duration; FIGURES.len()];

pub async fn run(options: Options) -> Result<(), String> {
    let mut settings = Settings { nodes: options.nodes, ..Settings::of_folder(None)? };
    if let Some(node) = &options.node {
        settings.node_program = node.clone();
    }
    let program = std::env::current_exe().map_err(|why| why.to_string())?;
    if options.callers_first {
        let set = Command::new("chrt")
            .args([
                "--fifo",
                "--reset-on-fork",
                "--all-tasks",
                "--pid",
                "1",
                &std::process::id().to_string(),
            ])
            .status();
        set.is_ok_and(|status| status.success())
            .then_some(())
            .ok_or("--callers-first requires root and `chrt` from util-linux")?;
    }
    let attacks = if options.attacks.is_empty() { Attack::all() } else { &options.attacks };
    let cluster = Cluster::start(settings).await;
    flood::establish(&cluster.node(1).caller).await;
    let (tills, owner) = (
        Credential::Token(flood::tills(&cluster, HONEST).await),
        Credential::Token(flood::owner(&cluster, HONEST).await),
    );
    let tills: Vec<Caller> =
        cluster.nodes().iter().map(|node| cluster.caller(node.id, &tills)).collect();
    let owner = cluster.caller(cluster.leader().await, &owner);
    let measure = async |seconds| measure(&cluster, &tills, &owner, &options, seconds).await;

    let (mut pairs, mut calls, mut refused) = (Vec::new(), 0, 0);
    for pair in 1..=options.pairs {
        let hostile = flood::owner(&cluster, HOSTILE).await;
        // Warm-up: opens connections and drains the previous flood's backlog.
        measure(3).await;
        let alone = measure(options.seconds).await;
        let flood = Flood::start(&program, &cluster, &cluster.addresses(), &hostile, attacks).await;
        let beside = measure(options.seconds).await;
        let counts = flood.end().await;
        (calls, refused) = (calls + counts.0, refused + counts.1);
        eprintln!(
            "pair {pair}: {} {} µs alone, {} µs under the flood",
            FIGURES[1],
            alone[1].as_micros(),
            beside[1].as_micros()
        );
        pairs.push([alone, beside]);
    }

    let median = |figure: usize, side: usize| {
        percentile(&mut pairs.iter().map(|pair| pair[side][figure]).collect::<Vec<_>>(), 50.0)
            .as_micros()
    };
    let rows = FIGURES
        .iter()
        .enumerate()
        .map(|(figure, name)| (name, median(figure, 0), median(figure, 1)))
        .filter(|(_, alone, _)| *alone > 0);
    let text = if options.json {
        let rows: Vec<_> = rows.map(|(name, alone, beside)| serde_json::json!({ "figure": name, "alone_us": alone, "beside_us": beside })).collect();
        serde_json::json!({ "medians": rows, "flood_calls": calls, "flood_refused": refused })
            .to_string()
    } else {
        let head = format!(
            "{:<34} {:>9} {:>9} {:>6}\n",
            format!("medians of {} pairs, µs", options.pairs),
            "alone",
            "flooded",
            "ratio"
        );
        let rows: String = rows
            .map(|(name, alone, beside)| {
                format!("{name:<34} {alone:>9} {beside:>9} {:>6.2}\n", beside as f64 / alone as f64)
            })
            .collect();
        format!("{head}{rows}flood requests: {calls} answered, {refused} of them with `overloaded`")
    };
    writeln!(std::io::stdout(), "{text}").map_err(|why| why.to_string())
}

/// Sends checks to every node, and changes to the leader. Each check has to be permitted, and each
/// change committed.
async fn measure(
    cluster: &Cluster,
    tills: &[Caller],
    owner: &Caller,
    options: &Options,
    seconds: u32,
) -> Figures {
    let used =
        || cluster.nodes().iter().map(|node| node.process.processor_time()).sum::<Duration>();
    let checks = tills.iter().map(|caller| {
        at_a_rate(options.checks, seconds, async |_| {
            let reply = caller
                .check(check_of(HONEST, "till:s1/t1", "GET", "/v2/customers/42", At::Local))
                .await
                .expect("an answer");
            assert_eq!(reply.decision, "permit", "{reply:?}");
        })
    });
    let changes = at_a_rate(options.changes, seconds, async |number| {
        let group = if number % 2 == 0 { "Instore" } else { "Admin" };
        let tried =
            writes::by_node(owner, new_id(), &seed::allocate(HONEST, &["s2"], Some(group))).await;
        assert!(matches!(tried, writes::Tried::Committed { .. }), "{tried:?}");
    });
    let before = used();
    let (checks, mut changes) = futures::join!(join_all(checks), changes);
    let mut checks = checks.concat();
    let [p50, p99, p999] = [50.0, 99.0, 99.9].map(|per_cent| percentile(&mut checks, per_cent));
    [p50, p99, p999, percentile(&mut changes, 99.0), (used() - before) / seconds]
}

/// Starts calls at a fixed rate, whether or not earlier calls have finished, so that a stalled node
/// delays every call that arrives during the stall. Returns the latency of each call.
async fn at_a_rate(per_second: u32, seconds: u32, call: impl AsyncFn(u32) -> ()) -> Vec<Duration> {
    let first = tokio::time::Instant::now();
    let due = futures::stream::iter(0..per_second * seconds).then(async |number| {
        tokio::time::sleep_until(first + Duration::from_secs(number.into()) / per_second).await;
        number
    });
    let timed = due.map(async |number| {
        let began = Instant::now();
        call(number).await;
        began.elapsed()
    });
    timed.buffer_unordered(usize::MAX).collect().await
}
