//! `scripts/chaos`: runs nodes under load while clocks, disks, networks and power fail, and checks all their answers.

use std::process::ExitCode;
use std::time::Duration;

use bailiwick_tests::chaos::{Plan, run, unsupported};
use bailiwick_tests::harness::{Settings, Story};
use clap::Parser;

/// Inject faults into a cluster under load, and fail on the first decision, change or pause that
/// violates the guarantees in docs/operations/reliability.md
#[derive(Parser)]
#[command(
    name = "chaos",
    after_help = "Example:\n  scripts/chaos --seconds 600 --seed 7 --nodes 5"
)]
struct Options {
    /// Duration of fault injection in seconds
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// Random seed; the same seed injects the same faults
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=7))]
    nodes: u64,
}

#[tokio::main]
async fn main() -> ExitCode {
    let Options { seconds, seed, nodes } = Options::parse();
    let settings = match (unsupported(), Settings::of_folder(None)) {
        (None, Ok(settings)) => settings,
        (Some(why), _) | (None, Err(why)) => {
            eprintln!("chaos: {why}");
            return ExitCode::FAILURE;
        }
    };
    let story = Story::begin_by(
        "chaos",
        format!("scripts/chaos --seconds {seconds} --seed {seed} --nodes {nodes}"),
    );
    let judged = tokio::select! {
        judged = run(Plan { lasts: Duration::from_secs(seconds), seed, nodes }, settings, &story) => judged,
        // Dropping the run cleans up its processes, networks and disks.
        _ = tokio::signal::ctrl_c() => return ExitCode::FAILURE,
    };
    println!("seed {seed}, {nodes} nodes, {seconds} s: {judged:?}");
    ExitCode::SUCCESS
}
