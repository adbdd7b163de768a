//! Runs many seeds, each in its own process, and adds up what they did.

use std::collections::BTreeMap;
use std::process::{Command, ExitCode};
use std::sync::Mutex;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use crate::Options;
use crate::history::History;
use crate::scheduler::now;

/// A run that takes this long in real time has a thread that never blocks.
const RUN_LIMIT: &str = "10m";
/// The failures after which no more seeds are started.
const FAILURES_MAX: usize = 10;

/// Counts by name.
#[derive(Default)]
pub struct Totals(BTreeMap<String, usize>);

impl Totals {
    pub fn of(history: &History) -> Self {
        let changes = history.writes.iter().filter(|write| write.answer.revision().is_some());
        let figures = [
            ("simulated seconds", now().as_secs() as usize),
            ("faults", history.faults.values().sum()),
            ("acknowledged changes", changes.count()),
            ("erasures", history.erased_names.len()),
            ("approvals", history.approvals),
            ("schedules", history.acknowledged_schedules.len()),
            ("verified checks", history.reads.iter().map(|read| read.reasons.len()).sum()),
        ];
        let figures = figures.map(|(name, count)| (name.to_owned(), count));
        Self(history.faults.clone().into_iter().chain(figures).collect())
    }

    pub fn to_line(&self) -> String {
        let counts = self.0.iter().rev().map(|(name, count)| format!("{count} {name}"));
        counts.collect::<Vec<_>>().join(", ")
    }

    fn add_line(&mut self, line: &str) {
        for (count, name) in line.split(", ").filter_map(|part| part.split_once(' ')) {
            *self.0.entry(name.to_owned()).or_default() += count.parse::<usize>().expect("a count");
        }
    }
}

/// Runs the seeds from `first` on, until one of the limits is reached.
pub fn run(first: u64, options: &Options) -> ExitCode {
    let Options { seeds, minutes, .. } = *options;
    let (began, started) = (Instant::now(), AtomicU64::new(0));
    let (totals, failed) = (Mutex::new(Totals::default()), Mutex::new(Vec::new()));
    let next_seed = || {
        let has_time = minutes.is_none_or(|it| began.elapsed() < Duration::from_mins(it));
        let goes_on = has_time && failed.lock().unwrap().len() < FAILURES_MAX;
        let next = |count| (goes_on && seeds.is_none_or(|it| count < it)).then_some(count + 1);
        started.try_update(SeqCst, SeqCst, next).ok().map(|count| first.wrapping_add(count))
    };
    let work = |cpu: usize| {
        while let Some(seed) = next_seed() {
            let mut command = Command::new("timeout");
            command
                .args(["--foreground", RUN_LIMIT])
                .arg(std::env::current_exe().expect("this program"));
            command.args(options.arguments(seed)).arg(format!("--cpu={cpu}"));
            let output = command.output().expect("`timeout` is installed");
            let text = String::from_utf8_lossy(&output.stdout);
            if let ([.., counts, last], true) =
                (&text.lines().collect::<Vec<_>>()[..], output.status.success())
            {
                totals.lock().unwrap().add_line(counts);
                println!("{last}");
            } else {
                let errors = String::from_utf8_lossy(&output.stderr);
                println!("{text}{errors}seed {seed} ended with {}", output.status);
                failed.lock().unwrap().push(seed);
            }
        }
    };
    std::thread::scope(|scope| {
        for cpu in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(move || work(cpu));
        }
    });
    let (count, failed) = (started.into_inner(), failed.into_inner().unwrap());
    println!("{}", totals.into_inner().unwrap().to_line());
    println!("{count} seeds from {first} in {} s, failed: {failed:?}", began.elapsed().as_secs());
    if failed.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
