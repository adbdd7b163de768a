//! Runs the scripts of `tests/keystrokes/`: what an operator does, key by key, in a real terminal on a
//! real cluster.
//!
//! Each script has its own copy of the demo, and starts in the console of a platform operator.
//! `step` describes the steps.

mod demo;
mod session;
mod step;
mod verdicts;

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use bailiwick_node::cli::dev::demo::ORG;
use bailiwick_tests::harness::Settings;
use bailiwick_tests::tidy;

use self::session::Session;
use self::step::{Step, parse_line, parse_script};
use crate::support::{file_stems, settings, test_each};

const SCRIPTS: &str = "tests/keystrokes";
/// The scripts that show a change reaching every node.
const REPLICATED: [&str; 4] =
    ["first_visit", "job_key_rotation", "job_stolen_till", "job_two_operators"];

test_each! {
    run_script for file_stems(SCRIPTS) =>
    allocate ask deactivate default denied first_visit job_approvers job_franchise
    job_key_rotation job_past_denial job_promotion job_review job_sign_in job_state_stores
    job_stolen_till job_tighten job_two_operators matrices_coupon matrices_differences matrices_edit
    matrix move_zone new_application new_control new_group new_user rights undo unused
}

async fn run_script(name: &str) {
    let path = format!("{SCRIPTS}/{name}.keys");
    let text = std::fs::read_to_string(tidy::root().join(&path)).expect("a readable script");
    let steps = parse_script(&text).unwrap_or_else(|why| panic!("`{path}`: {why}"));
    assert!(
        steps.iter().any(|(.., step)| step.asks_nodes()),
        "`{path}` never checks its result on the nodes: add an `answer` step"
    );
    print_effort(&steps);

    // The manual's pictures show three nodes, but a script can advance only one node's clock.
    let clocks = steps.iter().any(|(.., step)| matches!(step, Step::Later(_)));
    let is_replicated = REPLICATED.contains(&name) || std::env::var_os("UPDATE_DOCS").is_some();
    let nodes = if is_replicated && !clocks { 3 } else { 1 };
    let cluster = demo::start(Settings { nodes, clocks, ..settings() }).await;

    // A script is synchronous: its calls block this thread, and the runtime's others carry them.
    tokio::task::block_in_place(|| perform(Session::start(&cluster, ORG, clocks), &path, &steps));
}

fn print_effort(steps: &[(usize, &str, Step)]) {
    let pressed = |step: &Step| match step {
        Step::Press(keys, times) => keys.split_whitespace().count() * times,
        _ => 0,
    };
    let typed = |step: &Step| if let Step::Type(text) = step { text.chars().count() } else { 0 };
    let keys: usize = steps.iter().map(|(.., step)| pressed(step)).sum();
    let letters: usize = steps.iter().map(|(.., step)| typed(step)).sum();
    println!("{keys} keys, and {letters} letters of names and texts");
}

fn perform(mut session: Session, path: &str, steps: &[(usize, &str, Step)]) {
    for (number, line, _) in steps {
        let done = catch_unwind(AssertUnwindSafe(|| {
            let step = parse_line(&session.expand(line)).expect("a valid line");
            session.perform(&step.expect("a step"));
        }));
        if let Err(panic) = done {
            eprintln!("{path}:{number}: {line}");
            resume_unwind(panic);
        }
    }
}

#[test]
fn the_first_visit_presses_the_keys_that_the_readme_lists() {
    let read = |path: &str| std::fs::read_to_string(tidy::root().join(path)).expect("a file");

    let readme = read("README.md");
    let table = readme.lines().skip_while(|line| !line.starts_with("| Step | Keys |"));
    let rows = table.take_while(|line| line.starts_with('|')).skip(2);
    let listed: Vec<String> = rows
        .flat_map(|row| row.split('|').nth(2).expect("a cell with keys").split_whitespace())
        .map(|key| key.trim_matches('`').replace('⏎', "enter"))
        .collect();

    let script = read(&format!("{SCRIPTS}/first_visit.keys"));
    let mut pressed = Vec::new();
    for (.., step) in parse_script(&script).expect("a valid script") {
        if let Step::Press(keys, _) | Step::Type(keys) = step {
            pressed.extend(keys.split_whitespace().map(str::to_owned));
        }
    }
    assert_eq!(listed, pressed);
}
