//! `scripts/bench staff`: measures how a node's CPU time and memory grow with a retailer's staff.
//!
//! `retailer` generates the policy, and `deployment` loads it into a node of its own for each size.
//! `operations` has what is measured, `meter` how, and `report` prints the figures. `sync` measures
//! the nightly HR file on nodes of its own.

mod deployment;
mod meter;
mod operations;
mod report;
mod retailer;
mod sync;

use std::path::PathBuf;

use bailiwick_tests::harness::Settings;
use clap::{Args, ValueEnum};

use self::deployment::Deployment;
use self::operations::Operation;
use self::report::{Figure, Report};
use self::retailer::Retailer;

const APPLY_CPU: Figure = Figure { name: "apply", unit: "CPU ms", target: None };
const APPLY_ELAPSED: Figure = Figure { name: "apply-elapsed", unit: "s", target: None };
const MEMORY_LOADED: Figure = Figure::memory("memory-after-apply");
const MEMORY_FINAL: Figure = Figure::memory("memory-at-end");
const MEMORY_PEAK: Figure = Figure::memory("memory-peak");

/// Measure a node's CPU time for everyday operations, and its memory, at two numbers of users
#[derive(Args)]
pub struct Options {
    /// The two numbers of users to compare, comma-separated
    #[arg(long, value_delimiter = ',', default_value = "10000,100000")]
    users: Vec<usize>,
    /// Number of stores, each with a user group
    #[arg(long, default_value_t = 2_000)]
    stores: usize,
    /// Number of interleaved runs
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    runs: u8,
    /// Operations to measure, comma-separated [default: all]
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Operation>,
    /// Measure only the first load and the nightly sync of an HR file
    #[arg(long, conflicts_with = "only")]
    sync: bool,
    /// Directory that contains `bailiwick-node` and `bailiwick` [default: the directory of this
    /// binary]
    #[arg(long)]
    programs: Option<PathBuf>,
    /// Parent directory for the nodes' data [default: the system's temporary directory]
    #[arg(long)]
    data: Option<PathBuf>,
    /// Print output as JSON
    #[arg(long)]
    json: bool,
}

impl Options {
    fn selects(&self, operation: &Operation) -> bool {
        self.only.is_empty() || self.only.contains(operation)
    }
}

pub async fn run(options: Options) -> Result<(), String> {
    let [small, large] = options.users[..] else {
        return Err("--users needs two numbers, such as 10000,100000".to_owned());
    };
    let retailers = [Retailer::new(options.stores, small)?, Retailer::new(options.stores, large)?];

    let mut settings = Settings::from_directory(options.programs.as_deref())?;
    settings.nodes = 1;
    settings.under = options.data.clone();

    let mut report = Report::new([small, large]);
    if !options.sync {
        measure_operations(&options, &settings, retailers, &mut report).await?;
    }
    if options.only.is_empty() {
        sync::measure(&settings, retailers, options.runs.into(), &mut report).await?;
    }

    println!("{}", if options.json { report.json_lines() } else { report.table() });
    match report.failures() {
        0 => Ok(()),
        count => Err(format!("{count} of the measurements failed")),
    }
}

async fn measure_operations(
    options: &Options,
    settings: &Settings,
    retailers: [Retailer; 2],
    report: &mut Report,
) -> Result<(), String> {
    // Each deployment comes with its column of the report.
    let mut deployments = Vec::new();
    for (column, retailer) in retailers.into_iter().enumerate() {
        eprintln!("applying {} users", retailer.users);
        let deployment = Deployment::start(settings.clone(), retailer).await?;
        match deployment.load().await {
            Ok(cost) => {
                report.record(APPLY_CPU, column, Ok(cost.cpu_ms));
                report.record(APPLY_ELAPSED, column, Ok(cost.elapsed.as_secs_f64()));
                report.record(MEMORY_LOADED, column, meter::resident_mib(deployment.pid));
                deployments.push((column, deployment));
            }
            Err(error) => report.record(APPLY_CPU, column, Err(error)),
        }
    }

    for run in 0..usize::from(options.runs) {
        eprintln!("run {} of {}", run + 1, options.runs);
        for operation in Operation::value_variants().iter().filter(|it| options.selects(it)) {
            for (column, deployment) in &deployments {
                // Another attempt could take minutes, and would start from an unknown state.
                if report.has_failed(operation.figure(), *column) {
                    continue;
                }
                let cost = operation.measure(deployment, run).await;
                report.record(operation.figure(), *column, cost.map(|cost| cost.cpu_ms));
            }
        }
    }

    for (column, deployment) in &deployments {
        report.record(MEMORY_FINAL, *column, meter::resident_mib(deployment.pid));
        report.record(MEMORY_PEAK, *column, meter::peak_resident_mib(deployment.pid));
    }
    Ok(())
}
