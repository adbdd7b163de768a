//! `--log-format json`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use bailiwick_tests::harness::process::{prepare, signal};
use bailiwick_tests::harness::*;

use super::{json_lines, text};
use crate::support::settings;

#[test]
fn a_fatal_error_is_json_whatever_the_filter() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Cli::bare(&settings().node_program, directory.path());
    let missing = directory.path().join("missing.toml");
    let serve = ["serve", "--config", missing.to_str().expect("UTF-8"), "--log-format", "json"];
    for (filter, code, error) in [("off", 1, "missing.toml"), ("a=b=c", 2, "invalid --log filter")]
    {
        let ran = node.expect(code, &[&serve[..], &["--log", filter]].concat());
        let lines = json_lines(&ran.stderr);
        assert!(lines.len() == 1 && text(&lines[0]["error"]).contains(error), "{}", ran.stderr);
    }
    let ran = node.expect(2, &["--log-format", "xml", "dev"]);
    assert!(ran.stderr.contains("text, json"), "{}", ran.stderr);
}

#[test]
fn the_nodes_of_a_dev_cluster_log_json() {
    let state = tempfile::tempdir().expect("a directory");
    let mut command = Command::new(settings().node_program);
    command
        .env("BAILIWICK_DEV_STATE", state.path())
        .args([
            "dev",
            "--no-demo",
            "--base-port",
            &ports::block().to_string(),
            "--log-format",
            "json",
        ])
        .stdout(Stdio::piped())
        .stderr(fs::File::create(state.path().join("dev.log")).expect("a log file"));
    prepare(&mut command);
    let mut dev = command.spawn().expect("started");
    let mut output = BufReader::new(dev.stdout.take().expect("its output"));
    let mut ready = String::new();
    output.read_line(&mut ready).expect("a line");
    signal(dev.id(), libc::SIGTERM);
    assert!(dev.wait().expect("it ends").success() && ready.starts_with("ready"), "{ready}");

    let log = |name: &str| json_lines(&fs::read_to_string(state.path().join(name)).expect("a log"));
    assert!(log("dev.log").iter().any(|line| line["message"] == "node started"));
    for node in 1..=3 {
        let lines = log(&format!("dev/n{node}.log"));
        assert!(lines.iter().any(|line| line["message"] == "serving" && line["node"] == node));
    }
}
