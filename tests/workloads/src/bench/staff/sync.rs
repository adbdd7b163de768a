//! The nightly HR file: its first load, and a sync in which one person in a hundred has changed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bailiwick_tests::harness::Settings;
use serde_json::Value;

use super::deployment::{Deployment, verify};
use super::meter;
use super::report::{Figure, Report};
use super::retailer::Retailer;

const FIRST_LOAD: Figure = Figure { name: "sync-first", unit: "s", target: None };
const NIGHTLY: Figure =
    Figure { name: "sync", unit: "s", target: Some("ratio 12, and a third of sync-first") };
const CLI_MEMORY: Figure = Figure::memory("sync-memory-cli");
const NODE_MEMORY: Figure = Figure::memory("sync-memory-node");

const PEOPLE_PER_CHANGE: usize = 100;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);

/// Loads each retailer's staff into a node of its own, and then syncs them in turn.
pub async fn measure(
    settings: &Settings,
    retailers: [Retailer; 2],
    runs: usize,
    report: &mut Report,
) -> Result<(), String> {
    let mut deployments = Vec::new();
    for (column, retailer) in retailers.into_iter().enumerate() {
        eprintln!("importing {} users", retailer.users);
        let deployment = Deployment::start(settings.clone(), retailer).await?;
        deployment.load_without_users()?;

        report.record(FIRST_LOAD, column, sync(&deployment, 0).map(|(seconds, _)| seconds));
        deployments.push(deployment);
    }

    for night in 1..=runs {
        eprintln!("sync {night} of {runs}");
        for (column, deployment) in deployments.iter().enumerate() {
            let cost = sync(deployment, night);
            report.record(NIGHTLY, column, cost.clone().map(|(seconds, _)| seconds));
            report.record(CLI_MEMORY, column, cost.map(|(_, mib)| mib));
        }
    }

    for (column, deployment) in deployments.iter().enumerate() {
        report.record(NODE_MEMORY, column, meter::peak_resident_mib(deployment.pid));
    }
    Ok(())
}

/// Returns the elapsed seconds and the CLI's peak memory.
fn sync(node: &Deployment, night: usize) -> Result<(f64, f64), String> {
    let file = node.write_file("staff.csv", &staff_list(node.retailer, night))?;

    let is_done = AtomicBool::new(false);
    let started = Instant::now();
    let (result, seconds, mib) = std::thread::scope(|scope| {
        let sampler = scope.spawn(|| peak_of_cli(&is_done));
        let result = node.json(&["import", "users", &file, "--sync"]);
        let seconds = started.elapsed().as_secs_f64();
        is_done.store(true, Ordering::Relaxed);
        (result, seconds, sampler.join().unwrap_or(f64::NAN))
    });

    let people = node.retailer.users;
    let expected = if night == 0 { [people, 0] } else { [0, changed(people, night).count()] };
    let users: &Value = &result?["notes"]["users"];
    let counts = ["joiners", "movers"].map(|key| users[key].as_array().map_or(0, Vec::len));
    verify("joiners and movers", counts, expected)?;
    Ok((seconds, mib))
}

/// The people who move to the next store on a night.
fn changed(people: usize, night: usize) -> impl Iterator<Item = usize> {
    ((night - 1) % PEOPLE_PER_CHANGE..people).step_by(PEOPLE_PER_CHANGE)
}

/// A tenth of the people have a contract that ends, and a twentieth have a second job.
fn staff_list(retailer: Retailer, night: usize) -> String {
    let mut moves = vec![0; retailer.users];
    (1..=night).flat_map(|night| changed(retailer.users, night)).for_each(|it| moves[it] += 1);

    let mut text = "id,Name,Email,Store,Group,End date\n".to_owned();
    for (number, moves) in moves.into_iter().enumerate() {
        let person = format!("u{number},User {number},u{number}@example.com");
        let store = |offset: usize| (number + moves + offset) % retailer.stores;
        let end = match number % 10 {
            0 => format!("2089-{:02}-{:02}", 1 + number / 10 % 12, 1 + number / 120 % 28),
            _ => String::new(),
        };

        text += &format!("{person},s{},Clerks,{end}\n", store(0));
        if number % 20 == 1 {
            text += &format!("{person},s{},Supervisors,\n", store(1));
        }
    }
    text
}

/// Samples the peak memory of the CLI that this process runs.
fn peak_of_cli(is_done: &AtomicBool) -> f64 {
    let mut peak: f64 = 0.0;
    while !is_done.load(Ordering::Relaxed) {
        for pid in children().into_iter().filter(|pid| is_import(*pid)) {
            peak = peak.max(meter::peak_resident_mib(pid).unwrap_or_default());
        }
        std::thread::sleep(SAMPLE_INTERVAL);
    }
    peak
}

fn children() -> Vec<u32> {
    let threads = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let lists = threads.filter_map(|it| std::fs::read_to_string(it.path().join("children")).ok());
    lists
        .collect::<Vec<_>>()
        .join(" ")
        .split_whitespace()
        .filter_map(|it| it.parse().ok())
        .collect()
}

fn is_import(pid: u32) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/cmdline"))
        .is_ok_and(|it| it.contains("\0import\0"))
}
