//! `scripts/chaos`: runs nodes under load while clocks, disks, networks and power fail, and checks
//! all their answers.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use bailiwick_tests::chaos::{Plan, run, unsupported};
use bailiwick_tests::compat::Programs;
use bailiwick_tests::harness::{Settings, Story};
use clap::Parser;

/// Inject faults into a cluster under load, and fail on the first decision, change or pause that
/// violates the guarantees in docs/operations/failures.md
#[derive(Parser)]
#[command(
    name = "chaos",
    after_help = "Example:\n  scripts/chaos --seconds 600 --seed 7 --nodes 5"
)]
struct Options {
    /// Duration of fault injection in seconds
    #[arg(long, default_value_t = 60)]
    seconds: u64,
    /// Duration of fault injection in minutes
    #[arg(long, conflicts_with = "seconds")]
    minutes: Option<u32>,
    /// Random seed; the same seed injects the same faults
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=7))]
    nodes: u64,
    /// Directory with the binaries of release 4a0de200. The cluster starts on that build, mixes it
    /// with the current one, and is upgraded in the second half of the run
    #[arg(long, value_name = "DIR")]
    old: Option<PathBuf>,
}

#[tokio::main]
async fn main() -> ExitCode {
    let Options { seconds, minutes, seed, nodes, old } = Options::parse();
    let seconds = minutes.map_or(seconds, |minutes| 60 * u64::from(minutes));
    let old = old.map(|directory| Programs::in_directory(&directory).node);
    if let Some(missing) = old.as_ref().filter(|program| !program.is_file()) {
        eprintln!(
            "chaos: `{}` not found: use `scripts/chaos --mixed` to build it",
            missing.display()
        );
        return ExitCode::FAILURE;
    }
    let settings = match (unsupported(), Settings::of_folder(None)) {
        (None, Ok(settings)) => settings,
        (Some(why), _) | (None, Err(why)) => {
            eprintln!("chaos: {why}");
            return ExitCode::FAILURE;
        }
    };
    let mixed = if old.is_some() { " --mixed" } else { "" };
    let debug = if cfg!(debug_assertions) { " --debug" } else { "" };
    let plan = Plan { lasts: Duration::from_secs(seconds), seed, nodes, old };
    let story = Story::begin_by(
        "chaos",
        format!("scripts/chaos --seconds {seconds} --seed {seed} --nodes {nodes}{mixed}{debug}"),
    );
    let judged = tokio::select! {
        judged = run(plan, settings, &story) => judged,
        // Dropping the run cleans up its processes, networks and disks.
        _ = tokio::signal::ctrl_c() => return ExitCode::FAILURE,
    };
    println!("seed {seed}, {nodes} nodes, {seconds} s: {judged}");
    ExitCode::SUCCESS
}
