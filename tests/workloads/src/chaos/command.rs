//! `scripts/chaos`: runs nodes under load while clocks, disks, networks and power fail, and checks
//! all their answers.

use std::path::PathBuf;
use std::time::Duration;

use bailiwick_tests::compat::Programs;
use bailiwick_tests::harness::{Progress, Settings};
use clap::Args;

use super::{Plan, unsupported};

/// A run of at least this many seconds fails if it did too little to show anything.
const MEANINGFUL_SECONDS: u64 = 30;

/// Inject faults into a cluster under load, and fail on the first decision, change or pause that
/// violates the guarantees in docs/operations/failures.md
#[derive(Args)]
#[command(after_help = "Example:\n  scripts/chaos --seconds 600 --seed 7 --nodes 5")]
pub struct Options {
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
    /// Directory with the binaries of the preceding release. The cluster starts on that build, and
    /// mixes it with the current one
    #[arg(long, value_name = "DIR")]
    old: Option<PathBuf>,
}

pub async fn run(options: Options) -> Result<(), String> {
    let Options { seconds, minutes, seed, nodes, old } = options;
    let seconds = minutes.map_or(seconds, |minutes| 60 * u64::from(minutes));
    let old = old.map(|directory| Programs::in_directory(&directory).node);
    if let Some(missing) = old.as_ref().filter(|program| !program.is_file()) {
        let missing = missing.display();
        return Err(format!("`{missing}` not found: use `scripts/chaos --mixed` to build it"));
    }
    if let Some(reason) = unsupported() {
        return Err(reason);
    }

    let settings = Settings::from_directory(None)?;
    let mixed = if old.is_some() { " --mixed" } else { "" };
    let debug = if cfg!(debug_assertions) { " --debug" } else { "" };
    let plan = Plan { lasts: Duration::from_secs(seconds), seed, nodes, old };
    let progress = Progress::begin_by(
        "chaos",
        format!("scripts/chaos --seconds {seconds} --seed {seed} --nodes {nodes}{mixed}{debug}"),
    );
    let judged = tokio::select! {
        judged = super::run(plan, settings, &progress) => judged,
        // Dropping the run cleans up its processes, networks and disks.
        _ = tokio::signal::ctrl_c() => return Err("interrupted".to_owned()),
    };
    println!("seed {seed}, {nodes} nodes, {seconds} s: {judged}");

    let was_busy = judged.faults > 2 && judged.changes > 100 && judged.checks > 1_000;
    if seconds >= MEANINGFUL_SECONDS && !was_busy {
        return Err("too few faults, changes or checks: run it on an idle machine".to_owned());
    }
    Ok(())
}
