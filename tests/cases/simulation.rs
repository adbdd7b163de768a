//! Fixed seeds and the scenarios of the deterministic simulation.

use std::collections::BTreeSet;
use std::process::Command;

use crate::support::test_each;

/// Runs the simulation, and returns whether it passed and what it printed.
fn simulate(arguments: &[&str], planted: &str) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_simulate"));
    command.args(arguments).env("BAILIWICK_PLANT", planted).env_remove("RUST_LOG");
    let output = command.output().expect("the simulation starts");
    let printed = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8_lossy(&printed).into_owned())
}

fn passes(arguments: &[&str]) -> String {
    let (has_passed, printed) = simulate(arguments, "");
    assert!(has_passed, "{printed}");
    printed
}

fn trace_hash(arguments: &[&str]) -> Option<String> {
    passes(arguments).split_whitespace().last().map(str::to_owned)
}

#[test]
fn a_random_run_keeps_the_invariants() {
    passes(&["--seed=0"]);
}

#[test]
fn a_seed_gives_the_same_trace_every_time_and_another_seed_another() {
    let first = trace_hash(&["--scenario=follower-faults", "--seed=1"]);
    assert_eq!(first, trace_hash(&["--scenario=follower-faults", "--seed=1", "--trace"]));

    let of_short_run = |seed| trace_hash(&["--scenario=deaf-leader", seed]);
    assert_ne!(of_short_run("--seed=1"), of_short_run("--seed=2"));
}

test_each! {
    run_scenario for scenario_names() =>
    allocator_randomness covered_snapshot deaf_leader deposed_leader failed_transfer false_alarm
    follower_erasure follower_faults follower_offline freed_disk hung_disk interrupted_raise
    interrupted_removal killed_leader killed_leader_of_five majority_lost schedules shorter_log
    slow_disks slow_failover uncommitted_promotion unreachable_node unsynced_state wiped_voter
    wrong_object
}

async fn run_scenario(name: &str) {
    passes(&["--seed=1", "--scenario", &name.replace('_', "-")]);
}

fn scenario_names() -> BTreeSet<String> {
    let help = passes(&["--help"]);
    let values = help.lines().filter_map(|line| line.trim().strip_prefix("- ")?.split_once(':'));
    values.map(|(name, _)| name.replace('-', "_")).collect()
}

#[cfg(debug_assertions)]
#[test]
fn a_failure_prints_its_timeline_and_the_command_that_replays_it() {
    let arguments = ["--scenario=majority-lost", "--seed=1"];
    let (has_passed, printed) = simulate(&arguments, "skip-read-quorum");
    let replay = "BAILIWICK_PLANT=skip-read-quorum scripts/simulate --debug \
                  --scenario=majority-lost --seed=1 --trace";
    assert!(!has_passed && printed.contains("== Pause(") && printed.contains(replay), "{printed}");
    assert_eq!(simulate(&arguments, "skip-read-quorum"), (false, printed));
}

#[cfg(debug_assertions)]
#[test]
fn the_scenarios_of_lost_data_fail_if_an_empty_node_is_trusted() {
    for scenario in ["--scenario=wiped-voter", "--scenario=deposed-leader"] {
        let (has_passed, printed) = simulate(&[scenario, "--seed=1"], "trust-empty-node");
        assert!(!has_passed && printed.contains("FAILED on "), "{scenario}: {printed}");
    }
}

/// Random faults rarely reach this bug, because a snapshot is never ahead of the written state.
#[cfg(debug_assertions)]
#[test]
fn the_scenario_of_an_unsynced_state_fails_if_the_log_is_purged_early() {
    let arguments = ["--scenario=unsynced-state", "--seed=1"];
    let (has_passed, printed) = simulate(&arguments, "purge-before-flush");
    assert!(!has_passed && printed.contains("but the log was purged"), "{printed}");
}

/// Only `scripts/test --all` runs these. The release build has no planted bugs.
#[cfg(debug_assertions)]
mod slow {
    use bailiwick_storage::Planted;

    use super::{passes, simulate, trace_hash};

    /// The seeds that have found a bug. A change to the nodes or to the simulation gives a seed another
    /// run, so a bug also has a scenario or a unit test where one can reproduce it.
    const SEEDS: [u64; 3] = [
        // With two voters, one slow clock set the entry time back.
        1104,
        // Changes stayed restricted for five seconds after a follower's disk had space again.
        10114,
        // A node whose Raft log had failed panicked during its shutdown, instead of exiting.
        10764,
    ];

    const SEEDS_MAX: u64 = 40;

    #[test]
    fn a_random_run_gives_the_same_trace_every_time() {
        assert_eq!(trace_hash(&["--seed=0"]), trace_hash(&["--seed=0", "--trace"]));
    }

    #[test]
    fn fixed_seeds_keep_the_invariants() {
        let runs = SEEDS.map(|seed| passes(&[&format!("--seed={seed}")]));
        for work in ["erasures", "approvals", "schedules"] {
            let has_it = |run: &String| run.contains(work) && !run.contains(&format!(" 0 {work}"));
            assert!(runs.iter().any(has_it), "the workload had no {work}: {runs:?}");
        }
    }

    #[test]
    fn random_seeds_catch_every_planted_bug() {
        for bug in [
            Planted::SkipLogSync,
            Planted::DropRequestIds,
            Planted::SnapshotAhead,
            Planted::TrustMemory,
            Planted::SkipVoteSync,
            Planted::ApplyVoidEntry,
            Planted::RetryFromTip,
            Planted::SkipReadQuorum,
            Planted::LateFreshness,
            Planted::ScheduleStaysPending,
            Planted::UnconfirmedUpgrade,
            Planted::ApplyBeforeSync,
            Planted::TrustEmptyNode,
        ] {
            let failure = (1..=SEEDS_MAX).find_map(|seed| {
                let (_, printed) = simulate(&[&format!("--seed={seed}")], bug.name());
                let (_, rest) = printed.split_once("FAILED on ")?;
                Some(format!("seed {seed}, {:.160}", rest.lines().next()?))
            });
            let name = bug.name();
            println!("{name}: {}", failure.unwrap_or_else(|| panic!("no seed catches {name}")));
        }
    }
}
