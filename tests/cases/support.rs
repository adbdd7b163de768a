//! Functions that the test cases share.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use bailiwick_node::config::RaftTiming;
use bailiwick_rpc::api::At;
use bailiwick_tests::harness::process::signal;
use bailiwick_tests::harness::script::Shell;
use bailiwick_tests::harness::*;
use bailiwick_tests::tidy;

/// Defines a test for each name, which calls the async function `$run` with that name. One more test
/// fails unless the names are those in `$all`.
macro_rules! test_each {
    ($run:ident for $all:expr => $($name:ident)+) => {
        $(
            #[tokio::test(flavor = "multi_thread")]
            async fn $name() {
                $run(stringify!($name)).await;
            }
        )+

        #[test]
        fn each_has_a_test() {
            let tested = [$(stringify!($name).to_owned()),+];
            assert_eq!($all, tested.into(), "update the names in `test_each!`");
        }
    };
}
pub(crate) use test_each;

/// The names of the files in a directory of the repository, without their extensions.
pub fn file_stems(directory: &str) -> BTreeSet<String> {
    let entries = std::fs::read_dir(tidy::root().join(directory)).expect("a directory");
    let paths = entries.map(|entry| entry.expect("an entry").path());
    paths.map(|path| path.file_stem().expect("a name").display().to_string()).collect()
}

/// Three nodes with short election timeouts, so that tests spend less time waiting.
pub fn settings() -> Settings {
    Settings { raft: RaftTiming::fast(), ..default_settings() }
}

/// One node, for the tests in which replication does not matter.
pub fn one_node() -> Settings {
    Settings { nodes: 1, ..settings() }
}

/// Three nodes with the default configuration.
pub fn default_settings() -> Settings {
    Settings::shipped(
        env!("CARGO_BIN_EXE_bailiwick-tests-node").into(),
        env!("CARGO_BIN_EXE_bailiwick-tests-console").into(),
    )
}

/// The path of a file in `examples/`.
pub fn example(name: &str) -> String {
    tidy::root().join("examples").join(name).display().to_string()
}

/// Asks every running node, and asserts that each gives this reason.
pub async fn answers(
    cluster: &Cluster,
    org: &str,
    subject: &str,
    method: &str,
    path: &str,
    reason: &str,
) {
    for node in cluster.nodes().iter().filter(|node| node.process.pid().is_some()) {
        let reply = node.caller.check(check_of(org, subject, method, path, At::Linearizable)).await;
        let reply = reply.unwrap_or_else(|why| panic!("node {}: {why}", node.id));
        assert_eq!(reply.reason, reason, "{subject} {method} {path} on node {}", node.id);
    }
}

/// The environment and the command of a shipped systemd unit, as a script for the current directory.
pub fn unit_script(name: &str) -> String {
    let unit = std::fs::read_to_string(tidy::root().join("contrib/systemd").join(name));
    let translate = |line: &str| match line.split_once('=')? {
        ("LoadCredential", value) => {
            let (name, path) = value.split_once(':')?;
            Some(format!(
                "if [ -d {path} ]; then for file in {path}/*; do \
                 install -D $file credentials/{name}_$(basename $file); done; \
                 else install -D {path} credentials/{name}; fi"
            ))
        }
        ("Environment", assignment) => Some(format!("export {assignment}")),
        ("EnvironmentFile", file) => Some(format!("set -a; . {file}; set +a")),
        ("ExecStart", command) => Some(command.to_owned()),
        _ => None,
    };
    let script = Vec::from_iter(unit.expect("the unit").lines().filter_map(translate)).join("\n");
    let places = [("/etc/", "etc/"), ("/usr/bin/", "bin/"), ("%d", "credentials"), ("%S", "var")];
    places.iter().fold(script, |script, (from, to)| script.replace(from, to))
}

/// Waits until a script prints `expected`.
pub async fn until_printed(shell: &Shell, script: &str, expected: &str) {
    until(script, BOUND, async || match shell.output(&format!("({script}) 2>&1 || true")) {
        printed if printed == expected => Ok(()),
        printed => Err(printed),
    })
    .await;
}

/// The development cluster with the demo organisation. It stops when dropped.
pub struct Demo(Child);

impl Demo {
    pub fn start(home: &Path) -> Self {
        let child = Command::new(settings().node_program)
            .env_remove("BAILIWICK_DEV_STATE")
            .env("XDG_STATE_HOME", home.join("state"))
            .args(["dev", "--base-port", &ports::block().to_string()])
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn();
        let mut demo = Self(child.expect("the cluster starts"));
        let mut line = String::new();
        let output = demo.0.stdout.as_mut().expect("a pipe");
        BufReader::new(output).read_line(&mut line).expect("a line");
        assert!(line.starts_with("ready"), "{line}");
        demo
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        signal(self.0.id(), libc::SIGTERM);
        self.0.wait().expect("the cluster stops");
    }
}
