//! `certs` is killed before each of its syncs and renames, and must leave usable files.

use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, Output};

use bailiwick_rpc::renewal::NodeTls;
use bailiwick_rpc::tls::{KeyFiles, NodeFiles, caller_client_config};
use bailiwick_tests::harness::slow_sync::compile;
use tempfile::TempDir;

use crate::support::settings;

const FIRST_RUN: &str = "--cluster shop --shared 127.0.0.1";
const RENEWAL: &str = "--shared --renew --renew-ca";

/// A directory of certificates, beside the library that traces and kills `certs`.
struct Certs(TempDir);

impl Certs {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        compile(&directory.path().join("steps.so"), include_str!("certificate_files.c"));
        Self(directory)
    }

    fn dir(&self) -> PathBuf {
        self.0.path().join("certs")
    }

    /// Runs `certs`, which is killed before the step with this number, counted from 1.
    fn run(&self, options: &str, fatal_step: Option<u32>) -> Output {
        let mut command = Command::new(settings().node_program);
        command.args(["certs", "--dir"]).arg(self.dir()).args(options.split(' '));
        command.env("LD_PRELOAD", self.0.path().join("steps.so"));
        command.envs(fatal_step.map(|step| ("KILL_AT_STEP", step.to_string())));
        command.output().expect("it runs")
    }

    /// Runs `certs` to its end, and returns its syncs and renames.
    fn complete(&self, options: &str) -> Vec<String> {
        let output = self.run(options, None);
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stderr).lines().map(str::to_owned).collect()
    }

    /// Returns `false` if `certs` has fewer steps, and so has succeeded.
    fn interrupt(&self, options: &str, step: u32) -> bool {
        let output = self.run(options, Some(step));
        assert!(output.status.success() || output.status.signal().is_some(), "{output:?}");
        !output.status.success()
    }

    #[track_caller]
    fn assert_usable(&self, step: u32) {
        let ca = self.dir().join("ca.pem");
        let pair = |stem: &str| KeyFiles {
            certificate: self.dir().join(format!("{stem}.pem")),
            key: self.dir().join(format!("{stem}.key")),
        };

        let operator = caller_client_config(&ca, Some(&pair("operator")));
        assert!(operator.is_ok(), "step {step}: {operator:?}");
        let node = NodeTls::load(NodeFiles { ca, own: pair("node") }, "shop", 1);
        assert!(node.is_ok(), "step {step}: {node:?}");
    }
}

#[test]
fn every_file_is_synced_before_its_rename_and_the_directory_after_it() {
    let certs = Certs::new();
    for options in [FIRST_RUN, RENEWAL] {
        let mut unrenamed = 0;
        let mut steps = certs.complete(options).into_iter().peekable();
        assert!(steps.peek().is_some());

        while let Some(step) = steps.next() {
            if step == "sync file" {
                unrenamed += 1;
                continue;
            }
            assert!(step == "rename" && unrenamed > 0, "{step}");
            assert_eq!(steps.next().as_deref(), Some("sync directory"));
            unrenamed -= 1;
        }
        assert_eq!(unrenamed, 0);
    }
}

#[test]
fn a_node_starts_after_any_interrupted_renewal() {
    let certs = Certs::new();
    certs.complete(FIRST_RUN);

    // Each attempt starts from what the previous one has left.
    let mut step = 1;
    while certs.interrupt(RENEWAL, step) {
        certs.assert_usable(step);
        step += 1;
    }

    assert!(step > 1, "no renewal was interrupted");
    certs.assert_usable(step);
    let keys = std::fs::read_to_string(certs.dir().join("node.key")).expect("a key");
    assert_eq!(keys.matches("BEGIN PRIVATE KEY").count(), 1);
}

#[test]
fn an_interrupted_first_run_can_be_repeated() {
    let certs = Certs::new();

    let mut step = 1;
    while certs.interrupt(FIRST_RUN, step) {
        if !certs.dir().join("node.pem").exists() {
            certs.complete(FIRST_RUN);
        }
        certs.assert_usable(step);

        std::fs::remove_dir_all(certs.dir()).expect("removed");
        step += 1;
    }
    assert!(step > 1, "no run was interrupted");
}
