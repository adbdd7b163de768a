//! `scripts/bench hostile`: measures one organisation's checks while another floods the same node.
//!
//! Any busy process delays a node that shares its cores. The control therefore sends the same flood
//! to an unrelated node on those cores, and the ratio shows what sharing the node adds.

use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use bailiwick_rpc::api::At;
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::flood::{self, Attack, CALLERS, Flood, HONEST, HOSTILE};
use bailiwick_tests::harness::stats::percentile;
use bailiwick_tests::harness::{Caller, Cluster, Credential, Settings, check_of};
use clap::Args;
use futures::StreamExt;
use futures::channel::mpsc::{self, UnboundedReceiver};
use serde::Serialize;

/// The ratio to the control that neither percentile should exceed.
const RATIO_TARGET: f64 = 3.0;
/// The unmeasured time after a flood's first response, in which its other connections open.
const WARM_UP: Duration = Duration::from_millis(500);
/// Checks per second that keep an organisation active without loading the node.
const LIGHT_RATE: u32 = 10;

/// Measure one organisation's checks while another floods the same node, and while the flood goes
/// to an unrelated node on the same cores
#[derive(Args)]
pub struct Options {
    /// Duration of each measurement in seconds
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Checks per second that the measured organisation sends
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    checks: u32,
    /// Kinds of flood, each of which is measured separately [default: all]
    #[arg(long, value_delimiter = ',')]
    attacks: Vec<Attack>,
    /// Connections of the flood, rounded up to an even number
    #[arg(long, default_value_t = 32, value_parser = clap::value_parser!(u16).range(1..=512))]
    connections: u16,
    /// Cores of both nodes, as a list for `taskset`, such as `0-3`
    #[arg(long, default_value = "0")]
    node_cores: String,
    /// Cores of the measured client and the flood
    #[arg(long, default_value = "1")]
    client_cores: String,
    /// Node binary, for comparing versions [default: `bailiwick-node` in the directory of this
    /// binary]
    #[arg(long)]
    node: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

pub async fn run(options: Options) -> Result<(), String> {
    let bench = Bench::start(&options).await?;
    let attacks = if options.attacks.is_empty() { Attack::all() } else { &options.attacks };

    // This comes first, while the measured organisation has never been active.
    let throughput = bench.measure_throughput().await;

    let mut floods = Vec::new();
    for &attack in attacks {
        eprintln!("measuring {}", attack.name());
        let control = bench.measure_latency(&bench.unrelated, attack).await;
        let flooded = bench.measure_latency(&bench.shared, attack).await;
        floods.push(Comparison::new(attack, control, flooded));
    }

    let report = Report { floods, throughput };
    let text = if options.json {
        serde_json::to_string(&report).map_err(|error| error.to_string())?
    } else {
        report.to_text()
    };
    writeln!(std::io::stdout(), "{text}").map_err(|error| error.to_string())
}

/// Two single-node clusters with the same data, and the measured client.
struct Bench<'a> {
    options: &'a Options,
    /// This program, which also runs the flood.
    program: PathBuf,
    /// The node that serves the measured organisation.
    shared: Target,
    unrelated: Target,
    tills: Caller,
}

impl<'a> Bench<'a> {
    async fn start(options: &'a Options) -> Result<Self, String> {
        let program = std::env::current_exe().map_err(|error| error.to_string())?;
        let mut settings = Settings { nodes: 1, ..Settings::from_directory(None)? };
        if let Some(node) = &options.node {
            settings.node_program = node.clone();
        }

        // A child process inherits the cores that this one has when it starts the child.
        pin_to_cores(&options.node_cores)?;
        let shared = Target::start(settings.clone()).await;
        let unrelated = Target::start(settings).await;
        pin_to_cores(&options.client_cores)?;

        let key = flood::tills(&shared.cluster, HONEST).await;
        let tills = shared.cluster.caller(1, &Credential::Token(key));
        Ok(Self { options, program, shared, unrelated, tills })
    }

    /// Times the measured organisation's checks while `target` is flooded.
    async fn measure_latency(&self, target: &Target, attack: Attack) -> Measurement {
        let flood = self.start_flood(target, attack).await;
        let started = Instant::now();

        self.send_checks(self.options.checks, WARM_UP).await;
        let mut latencies = self.send_checks(self.options.checks, self.duration()).await;

        let (answered, overloaded) = flood.end().await;
        let seconds = started.elapsed().as_secs_f64();
        Measurement {
            p50_ms: percentile(&mut latencies, 50.0).as_secs_f64() * 1e3,
            p99_ms: percentile(&mut latencies, 99.0).as_secs_f64() * 1e3,
            flood_answered_per_s: answered as f64 / seconds,
            flood_overloaded_per_s: overloaded as f64 / seconds,
        }
    }

    async fn measure_throughput(&self) -> Throughput {
        // A `Sleep` counts from its creation, which would include the flood's start.
        let pause = async { tokio::time::sleep(self.duration()).await };
        let alone_per_s = self.saturate_during(pause).await;
        let contended_per_s =
            self.saturate_during(self.send_checks(LIGHT_RATE, self.duration())).await;
        Throughput { alone_per_s, contended_per_s, ratio: contended_per_s / alone_per_s }
    }

    /// Returns the checks per second that the flooding organisation gets until `period` completes.
    async fn saturate_during(&self, period: impl Future) -> f64 {
        let flood = self.start_flood(&self.shared, Attack::Checks).await;
        let started = Instant::now();

        period.await;

        let (answered, overloaded) = flood.end().await;
        (answered - overloaded) as f64 / started.elapsed().as_secs_f64()
    }

    async fn start_flood(&self, target: &Target, attack: Attack) -> Flood {
        let address = target.cluster.node(1).client_addr.clone();
        let addresses = vec![address; usize::from(self.options.connections).div_ceil(CALLERS)];
        Flood::start(&self.program, &target.cluster, &addresses, &target.hostile, &[attack]).await
    }

    /// Sends checks at a fixed rate, whether or not earlier ones have finished. Returns the time
    /// from each check's scheduled start to its response.
    async fn send_checks(&self, per_second: u32, duration: Duration) -> Vec<Duration> {
        let checks = schedule(per_second, duration).map(|due| self.time_check(due));
        checks.buffer_unordered(usize::MAX).collect().await
    }

    async fn time_check(&self, due: Instant) -> Duration {
        let request = check_of(HONEST, "till:s1/t1", "GET", "/v2/customers/42", At::Local);
        let reply = self.tills.check(request).await.expect("an answer");
        assert_eq!(reply.decision, "permit", "{reply:?}");
        due.elapsed()
    }

    fn duration(&self) -> Duration {
        Duration::from_secs(self.options.seconds)
    }
}

/// A node that can be flooded.
struct Target {
    cluster: Cluster,
    /// The key of the flooding organisation's owner.
    hostile: Token,
}

impl Target {
    async fn start(settings: Settings) -> Self {
        let cluster = Cluster::start(settings).await;
        flood::establish(&cluster.node(1).caller).await;
        let hostile = flood::owner(&cluster, HOSTILE).await;
        Self { cluster, hostile }
    }
}

/// Restricts all threads of this process to the given cores.
fn pin_to_cores(cores: &str) -> Result<(), String> {
    let output = Command::new("taskset")
        .args(["--all-tasks", "--cpu-list", "--pid", cores])
        .arg(std::process::id().to_string())
        .output()
        .map_err(|error| format!("cannot run `taskset`: {error}; install util-linux"))?;
    if output.status.success() {
        return Ok(());
    }
    Err(format!(
        "cannot use cores `{cores}`: {}; set --node-cores and --client-cores to available cores",
        String::from_utf8_lossy(&output.stderr).trim()
    ))
}

/// Yields evenly spaced instants, each when it is due. It uses a thread, because Tokio's timers are
/// up to a millisecond late, which is longer than a check takes.
fn schedule(per_second: u32, duration: Duration) -> UnboundedReceiver<Instant> {
    let (sender, receiver) = mpsc::unbounded();
    std::thread::spawn(move || {
        let mut due = Instant::now();
        let end = due + duration;
        while due < end && sender.unbounded_send(due).is_ok() {
            due += Duration::from_secs(1) / per_second;
            std::thread::sleep(due.saturating_duration_since(Instant::now()));
        }
    });
    receiver
}

#[derive(Serialize)]
struct Report {
    floods: Vec<Comparison>,
    throughput: Throughput,
}

/// The results for one kind of flood.
#[derive(Serialize)]
struct Comparison {
    attack: String,
    control: Measurement,
    flooded: Measurement,
    p50_ratio: f64,
    p99_ratio: f64,
}

/// The latency of the measured checks, and the responses that the flood got meanwhile.
#[derive(Serialize)]
struct Measurement {
    p50_ms: f64,
    p99_ms: f64,
    flood_answered_per_s: f64,
    /// The responses that were `overloaded`.
    flood_overloaded_per_s: f64,
}

/// The checks per second of an organisation that saturates the node.
#[derive(Serialize)]
struct Throughput {
    alone_per_s: f64,
    /// While another organisation is active, so that the two take turns.
    contended_per_s: f64,
    ratio: f64,
}

impl Report {
    fn to_text(&self) -> String {
        let columns = "control flooded   ratio";
        let mut lines = vec![
            format!(
                "{:16} {:^23} {:^23} {:^30}",
                "", "check p50, ms", "check p99, ms", "flood responses per second"
            ),
            format!("{:16} {columns} {columns}   control   flooded overloaded", "flood"),
        ];
        lines.extend(self.floods.iter().map(Comparison::to_row));

        let met = self.floods.iter().filter(|flood| flood.meets_target()).count();
        lines.push(format!(
            "within {RATIO_TARGET} times the control: {met} of {} kinds",
            self.floods.len()
        ));

        let Throughput { alone_per_s, contended_per_s, ratio } = &self.throughput;
        lines.push(format!(
            "checks per second of one organisation: {alone_per_s:.0} alone, {contended_per_s:.0} \
             while another is active ({ratio:.2} times)"
        ));
        lines.join("\n")
    }
}

impl Comparison {
    fn new(attack: Attack, control: Measurement, flooded: Measurement) -> Self {
        Self {
            attack: attack.name(),
            p50_ratio: flooded.p50_ms / control.p50_ms,
            p99_ratio: flooded.p99_ms / control.p99_ms,
            control,
            flooded,
        }
    }

    fn meets_target(&self) -> bool {
        self.p50_ratio <= RATIO_TARGET && self.p99_ratio <= RATIO_TARGET
    }

    fn to_row(&self) -> String {
        let Self { attack, control, flooded, p50_ratio, p99_ratio } = self;
        let p50 = format!("{:7.2} {:7.2} {p50_ratio:7.2}", control.p50_ms, flooded.p50_ms);
        let p99 = format!("{:7.2} {:7.2} {p99_ratio:7.2}", control.p99_ms, flooded.p99_ms);
        format!(
            "{attack:16} {p50} {p99} {:9.0} {:9.0} {:10.0}",
            control.flood_answered_per_s,
            flooded.flood_answered_per_s,
            flooded.flood_overloaded_per_s
        )
    }
}
