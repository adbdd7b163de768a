//! Runs real nodes and clients in a deterministic simulation. `docs/internals/fault-testing.md`
//! describes it.
//!
//! `scheduler` and `syscalls` run the nodes' own threads one at a time in virtual time. `machine`,
//! `network` and `node` are what those threads see, and `world` forms a cluster from them. `random`
//! or one of the `scenarios` injects `faults` while `workload` and `operator` use the cluster, and
//! `invariants` checks the `history`. A process simulates one seed; `batch` runs many.

mod batch;
mod faults;
mod follower;
mod history;
mod invariants;
mod machine;
mod memory;
mod network;
mod node;
mod operator;
mod random;
mod scenarios;
mod scheduler;
mod syscalls;
mod trace;
mod workload;
mod world;

use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use tokio::task::LocalSet;

use machine::{Machine, Process};
use scenarios::Scenario;
use workload::Workload;
use world::World;

/// Run real nodes in a deterministic simulation, and check the invariants
#[derive(Parser)]
#[command(name = "scripts/simulate")]
struct Options {
    /// Seed of the run, or of the first of several runs [default: random]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Run this many consecutive seeds, one per CPU at a time
    #[arg(long, value_name = "N", conflicts_with_all = ["trace", "minutes"])]
    seeds: Option<u64>,
    /// Run consecutive seeds for this long
    #[arg(long, value_name = "N", conflicts_with = "trace")]
    minutes: Option<u64>,
    /// Run a script instead of random faults
    #[arg(long, value_name = "NAME")]
    scenario: Option<Scenario>,
    /// Print every fault, log line and request
    #[arg(long)]
    trace: bool,
    /// Which of the allowed CPUs to run on
    #[arg(long, hide = true)]
    cpu: Option<usize>,
}

impl Options {
    /// The arguments that select one run.
    fn arguments(&self, seed: u64) -> Vec<String> {
        let scenario = self.scenario.and_then(|scenario| scenario.to_possible_value());
        let scenario = scenario.map(|value| format!("--scenario={}", value.get_name()));
        scenario.into_iter().chain([format!("--seed={seed}")]).collect()
    }
}

fn main() -> ExitCode {
    let options = Options::parse();
    if !cfg!(debug_assertions) && std::env::var("BAILIWICK_PLANT").is_ok_and(|it| !it.is_empty()) {
        eprintln!("the release build has no planted bugs: add --debug, or unset BAILIWICK_PLANT");
        return ExitCode::from(2);
    }
    let seed = options.seed.unwrap_or_else(|| rand::random::<u32>().into());
    if options.seeds.is_some() || options.minutes.is_some() {
        return batch::run(seed, &options);
    }
    syscalls::pin_to_cpu(options.cpu.unwrap_or(std::process::id() as usize));
    // Paths are relative, so that they are the same in every trace.
    let directory = tempfile::tempdir().expect("a temporary directory").keep();
    std::env::set_current_dir(&directory).expect("the temporary directory");
    // A new thread has no random number generator or hash keys from outside the simulation.
    let simulation = std::thread::Builder::new().stack_size(16 << 20);
    let simulation = simulation.spawn(move || simulate(seed, &options, &directory));
    simulation.expect("a thread").join().expect("a simulation exits the process")
}

fn simulate(seed: u64, options: &Options, directory: &Path) -> ExitCode {
    scheduler::start(seed, Process::new(Machine::new(0)));
    trace::start(options.trace);
    let (own, arguments) = (directory.to_owned(), options.arguments(seed).join(" "));
    std::panic::set_hook(Box::new(move |panic| {
        let machine = Process::current().machine.index;
        trace::event(format_args!(
            "FAILED on machine {machine}: {}",
            panic.payload_as_str().unwrap_or_default()
        ));
        trace::print_timeline();
        println!("at {}", panic.location().expect("a location"));
        let plant = std::env::var("BAILIWICK_PLANT").map(|bug| format!("BAILIWICK_PLANT={bug} "));
        let profile = if cfg!(debug_assertions) { " --debug" } else { "" };
        println!(
            "replay: {}scripts/simulate{profile} {arguments} --trace",
            plant.unwrap_or_default()
        );
        end(seed, 1, &own)
    }));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
    let tasks = LocalSet::new();
    tasks.block_on(&runtime.expect("a runtime"), async {
        let settings = options.scenario.map_or_else(random::settings, Scenario::settings);
        trace::event(format_args!("{settings:?}"));
        let world = World::new(settings);
        match options.scenario {
            Some(Scenario::InterruptedRaise) => scenarios::raise::form_cluster(world).await,
            Some(_) | None => world.form_cluster().await,
        }
        let workload = Workload::create(world).await;
        match options.scenario {
            Some(scenario) => scenario.run(world, workload).await,
            None => random::run(world, workload).await,
        }
        workload.finish().await;
        for machine in world.installed() {
            let run = world.run(machine).expect("every node is running");
            world.crash(machine, node::Crash::Kill);
            invariants::check(&world.history.borrow(), &run.storage().expect("a storage").audit);
        }
        println!("{}", batch::Totals::of(&world.history.borrow()).to_line());
        end(seed, 0, directory)
    })
}

fn end(seed: u64, code: i32, directory: &Path) -> ! {
    let (verdict, hash) = (if code == 0 { "passed" } else { "FAILED" }, trace::hash());
    println!("seed {seed} {verdict}, trace {hash}");
    drop(std::io::stdout().flush());
    drop(std::fs::remove_dir_all(directory));
    syscalls::exit(code)
}
