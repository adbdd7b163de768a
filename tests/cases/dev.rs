//! `bailiwick-node dev`, as `scripts/up` uses it: missing nodes of its cluster are started again,
//! on other ports if need be.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::{BOUND, Story, ports, until};
use serde_json::Value;

use crate::support::settings;

/// The parent of the three nodes. Dropped, it ends them in order.
struct Dev(Child);

impl Dev {
    /// Starts it and waits until it says that it is ready.
    fn start(state: &Path) -> Self {
        let mut command = Command::new(settings().node_program);
        command
            .env_remove("BAILIWICK_DEV_STATE")
            .env("XDG_STATE_HOME", state)
            // The settings of a real node on the same host must not reach the dev nodes.
            .env("BAILIWICK_DATA", state.join("production"))
            .env("BAILIWICK_WEB_LISTEN", "127.0.0.1:17420")
            .args(["dev", "--no-demo", "--base-port", &ports::block().to_string()])
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let mut child = command.spawn().expect("started");
        let mut line = String::new();
        BufReader::new(child.stdout.take().expect("its output"))
            .read_line(&mut line)
            .expect("a line");
        assert!(line.starts_with("ready: 3 nodes"), "{line}");
        Self(child)
    }
}

impl Drop for Dev {
    fn drop(&mut self) {
        signal(self.0.id(), libc::SIGTERM);
        self.0.wait().expect("it ends");
    }
}

fn nodes(state: &Path) -> Vec<Value> {
    let text = fs::read(state.join("bailiwick/dev.json")).expect("dev.json");
    let file: Value = serde_json::from_slice(&text).expect("JSON");
    file["nodes"].as_array().expect("nodes").clone()
}

fn pid(node: &Value) -> u32 {
    node["pid"].as_u64().and_then(|pid| pid.try_into().ok()).expect("a process id")
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_missing_of_a_dev_cluster_comes_back() {
    let story = Story::begin();
    let folder = tempfile::tempdir().expect("a folder");
    let dev = Dev::start(folder.path());
    let before = nodes(folder.path());
    assert!(!folder.path().join("production").exists(), "a dev node used BAILIWICK_DATA");

    story.phase("a node is killed, and asked for again");
    signal(pid(&before[1]), libc::SIGKILL);
    until("the parent to start it", BOUND, async || {
        signal(dev.0.id(), libc::SIGUSR1);
        let now = nodes(folder.path());
        if pid(&now[1]) == pid(&before[1]) { Err("the old process".to_owned()) } else { Ok(()) }
    })
    .await;
    let now = nodes(folder.path());
    assert_eq!(
        (pid(&now[0]), pid(&now[2])),
        (pid(&before[0]), pid(&before[2])),
        "the others run on"
    );

    story.phase("all end, and somebody takes a port");
    drop(dev);
    let taken = now[2]["peer"].as_str().expect("an address").to_owned();
    let _held = TcpListener::bind(&taken).expect("it is free");
    let _dev = Dev::start(folder.path());
    let moved = nodes(folder.path());
    assert_ne!(moved[2]["peer"], taken, "another port");
    assert_eq!(moved[0]["peer"], now[0]["peer"], "the others keep theirs");
    // The cluster's record has the old address; that of the new one is in the configurations.
    let status = || {
        let mut command = Command::new(settings().console_program);
        command
            .env_remove("BAILIWICK_DEV_STATE")
            .env("XDG_STATE_HOME", folder.path())
            .args(["--dev", "--json", "cluster", "status"]);
        command.output().expect("it runs")
    };
    until("node 3 to follow", BOUND, async || {
        let said: Value =
            serde_json::from_slice(&status().stdout).map_err(|why| why.to_string())?;
        let fresh = said["nodes"]
            .as_array()
            .is_some_and(|all| all.iter().all(|node| node["error"].is_null()) && all.len() == 3);
        if fresh { Ok(()) } else { Err(said["nodes"].to_string()) }
    })
    .await;
}
