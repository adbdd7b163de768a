//! The benchmarks and the long-running test tools. Each subcommand has a script of the same name,
//! which builds and installs what it needs.

mod bench;
mod chaos;
mod compat;
mod year;

use std::process::ExitCode;

use bailiwick_tests::harness::flood;
use clap::Parser;

/// Run a benchmark or a long test on local nodes
#[derive(Parser)]
enum Tool {
    /// Run a benchmark
    #[command(subcommand)]
    Bench(bench::Benchmark),
    Chaos(chaos::command::Options),
    Compat(compat::Options),
    Year(year::command::Options),
}

#[tokio::main]
async fn main() -> ExitCode {
    // `bench hostile` starts this program again as its flood.
    flood::attack_if_ordered().await;

    let result = match Tool::parse() {
        Tool::Bench(benchmark) => bench::run(benchmark).await,
        Tool::Chaos(options) => chaos::command::run(options).await,
        Tool::Compat(options) => compat::run(options).await,
        Tool::Year(options) => year::command::run(options).await,
    };

    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bailiwick-tools: {error}");
            ExitCode::FAILURE
        }
    }
}
