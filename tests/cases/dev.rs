//! `bailiwick-node dev`, as `scripts/up` uses it: missing nodes of its cluster are started again,
//! on other ports if need be. `dev --policy --time` decides as at a fixed time.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use bailiwick_tests::harness::authzen::Authzen;
use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::{BOUND, Progress, ports, until};
use serde_json::{Value, json};

use crate::support::settings;

/// The parent of the three nodes. Dropped, it ends them in order.
struct Dev(Child);

impl Dev {
    fn start(state: &Path) -> Self {
        Self::start_with(state, &["--no-demo"], "ready: 3 nodes")
    }

    /// Starts it and waits until it says that it is ready.
    fn start_with(state: &Path, options: &[&str], ready: &str) -> Self {
        let mut command = Command::new(settings().node_program);
        command
            .env_remove("BAILIWICK_DEV_STATE")
            .env("XDG_STATE_HOME", state)
            // The settings of a real node on the same host must not reach the dev nodes.
            .env("BAILIWICK_DATA", state.join("production"))
            .env("BAILIWICK_WEB_LISTEN", "127.0.0.1:17420")
            .args(["dev", "--base-port", &ports::block().to_string()])
            .args(options)
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let mut child = command.spawn().expect("started");
        let mut line = String::new();
        BufReader::new(child.stdout.take().expect("its output"))
            .read_line(&mut line)
            .expect("a line");
        assert!(line.starts_with(ready), "{line}");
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
    let progress = Progress::begin();
    let directory = tempfile::tempdir().expect("a directory");
    let dev = Dev::start(directory.path());
    let before = nodes(directory.path());
    assert!(!directory.path().join("production").exists(), "a dev node used BAILIWICK_DATA");

    progress.phase("a node is killed, and asked for again");
    signal(pid(&before[1]), libc::SIGKILL);
    until("the parent to start it", BOUND, async || {
        signal(dev.0.id(), libc::SIGUSR1);
        let now = nodes(directory.path());
        if pid(&now[1]) == pid(&before[1]) { Err("the old process".to_owned()) } else { Ok(()) }
    })
    .await;
    let now = nodes(directory.path());
    assert_eq!(
        (pid(&now[0]), pid(&now[2])),
        (pid(&before[0]), pid(&before[2])),
        "the others run on"
    );

    progress.phase("all end, and somebody takes a port");
    drop(dev);
    let taken = now[2]["peer"].as_str().expect("an address").to_owned();
    let _held = TcpListener::bind(&taken).expect("it is free");
    let _dev = Dev::start(directory.path());
    let moved = nodes(directory.path());
    assert_ne!(moved[2]["peer"], taken, "another port");
    assert_eq!(moved[0]["peer"], now[0]["peer"], "the others keep theirs");
    // The cluster's record has the old address; that of the new one is in the configurations.
    let status = || {
        let mut command = Command::new(settings().console_program);
        command
            .env_remove("BAILIWICK_DEV_STATE")
            .env("XDG_STATE_HOME", directory.path())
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

/// Kim works in Dover, and is on loan for one week of 2020 and one of 2090.
const LOANS: &str = "
stores:
  dover: { name: Dover, details: { time_zone: Europe/London } }
  york: { name: York, details: { time_zone: Europe/London } }
  leeds: { name: Leeds, details: { time_zone: Europe/London } }
hours:
  org: { weekly: [Mon-Sun 08:00-20:00] }
  'store:dover': { 2090-01-10: [] }
user-groups:
  cashiers: { name: Cashiers }
  relief: { name: Relief }
rules:
  till: { group: cashiers, allow: refund/issue, if: [store is open] }
  relief: { group: relief, allow: refund/issue, if: [store is open] }
users:
  kim:
    name: Kim
    type: standard
    places: ['store:dover']
    groups: [{ id: cashiers }]
    groups-at:
      - { id: cashiers, at: ['store:york'], from: 2020-01-06, until: 2020-01-12 }
      - { id: relief, at: ['store:leeds'], from: 2090-01-09, until: 2090-01-15 }
";

/// The stores at which single checks permit Kim a refund. The list filter must name the same ones.
async fn stores_of_kim(state: &Path) -> Vec<&'static str> {
    let home = state.join("bailiwick/dev-policy");
    let key = fs::read_to_string(home.join("application.key")).unwrap();
    let address = nodes(state)[0]["web"].as_str().unwrap().to_owned();
    let client = Authzen::new(&address, &home.join("ca.pem"), key.trim());
    let mut request = json!({
        "subject": {"type": "user", "id": "kim"},
        "action": {"name": "issue"},
        "resource": {"type": "refund", "id": "7"},
        "page": {},
    });

    let mut permitted = Vec::new();
    for store in ["dover", "leeds", "york"] {
        request["resource"]["properties"] = json!({"place": format!("store:{store}")});
        if client.json("evaluation", &[], &request).await["decision"] == true {
            permitted.push(store);
        }
    }

    let filter = client.json("filter", &[], &request).await;
    let clauses = filter["clauses"].as_array().unwrap();
    let stores = clauses.iter().flat_map(|clause| clause["stores"].as_array().unwrap());
    let listed: BTreeSet<&str> = stores.map(|store| store.as_str().unwrap()).collect();
    assert_eq!(Vec::from_iter(listed), permitted);
    permitted
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fixed_time_applies_to_opening_hours_and_loans() {
    let _progress = Progress::begin();
    let directory = tempfile::tempdir().unwrap();
    let policy = directory.path().join("loans.yaml");
    fs::write(&policy, LOANS).unwrap();

    // Each is the last millisecond before closing time, so a clock that advanced would deny.
    for (time, expected) in [
        ("2020-01-07T19:59:59.999Z", &["dover", "york"][..]),
        ("2090-01-10T20:59:59.999+01:00", &["leeds"]),
    ] {
        let options = ["--policy", policy.to_str().unwrap(), "--time", time];
        let _dev = Dev::start_with(directory.path(), &options, "ready: 1 node");
        assert_eq!(stores_of_kim(directory.path()).await, expected, "{time}");
    }
}

#[test]
fn a_fixed_time_needs_dev_with_a_policy_and_a_timestamp() {
    let directory = tempfile::tempdir().unwrap();
    for (arguments, message) in [
        ("dev --time 2027-03-22T10:00:00Z", "--policy <FILE>"),
        ("dev --policy policy.yaml --time 2027-03-22", "invalid time `2027-03-22`: expected a"),
        ("serve --time 2027-03-22T10:00:00Z", "unexpected argument '--time'"),
    ] {
        let mut command = Command::new(settings().node_program);
        command.args(arguments.split(' ')).env("BAILIWICK_DEV_STATE", directory.path());
        let output = command.output().unwrap();

        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(2) && stderr.contains(message), "{stderr}");
    }
}
