//! Damage and power loss on the real RocksDB. Each case must end intact, healed, or refused with a
//! remedy that works: never with a state that the log did not produce, or with a change lost.

mod enumerated;
mod fixture;
mod repairs;
mod salvage;
mod torn;

use std::process::Command;

use crate::Planted;

/// Shows that the tests here can fail: each does without the check that it is about.
#[test]
fn a_missing_check_is_caught() {
    let cases = [
        (Planted::SkipChecksum, "enumerated::a_killed_node"),
        (Planted::IgnoreLostWrites, "enumerated::a_killed_node"),
        (Planted::KeepTornTails, "torn::unsynced_bytes"),
    ];
    for (bug, test) in cases {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.arg(format!("disk_faults::{test}")).env("BAILIWICK_PLANT", bug.name());

        let report = String::from_utf8(command.output().unwrap().stdout).unwrap();
        assert!(report.contains("0 passed; 1 failed"), "{}: {report}", bug.name());
    }
}
