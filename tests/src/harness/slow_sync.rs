//! Slow disks for single nodes. A preloaded library delays and records `fsync` and `fdatasync`, so
//! this works with every build of the node, and without root.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

/// Controls the delay of one node's syncs.
#[derive(Debug)]
pub struct SlowSync {
    library: PathBuf,
    delay_file: PathBuf,
    count_file: PathBuf,
    lengths_file: PathBuf,
}

impl SlowSync {
    /// Creates a node's control files in `directory`, and compiles the library there if necessary.
    /// Syncs are not delayed yet.
    pub fn create(directory: &Path, node: u64) -> Self {
        let this = Self {
            library: directory.join("slow_sync.so"),
            delay_file: directory.join(format!("n{node}.sync-delay")),
            count_file: directory.join(format!("n{node}.sync-count")),
            lengths_file: directory.join(format!("n{node}.sync-lengths")),
        };
        if !this.library.exists() {
            compile(&this.library, include_str!("slow_sync.c"));
        }
        fs::write(&this.count_file, "").expect("the counter is created");
        fs::write(&this.lengths_file, "").expect("the record is created");
        this.set(Duration::ZERO);
        this
    }

    /// Delays every sync that starts from now on.
    pub fn set(&self, delay: Duration) {
        // Renamed into place, because the node may read it at any moment.
        let next = self.delay_file.with_extension("sync-next");
        fs::write(&next, delay.as_millis().to_string()).expect("the delay is written");
        fs::rename(&next, &self.delay_file).expect("the delay is replaced");
    }

    /// Returns the number of syncs that have been delayed so far.
    pub fn delayed(&self) -> u64 {
        fs::metadata(&self.count_file).expect("the counter exists").len()
    }

    /// Damages the unsynced bytes in the data directory of the killed node, as a power loss would.
    /// Returns the number of WALs that had any.
    pub fn lose_unsynced(&self, data: &Path, rng: &mut impl rand::Rng) -> usize {
        super::power_loss::damage_unsynced(data, &self.lengths_file, rng)
    }

    /// Returns the environment variables that subject a process to the delay.
    pub fn environment(&self) -> [(&'static str, &Path); 4] {
        [
            ("LD_PRELOAD", &self.library),
            ("SLOW_SYNC_DELAY", &self.delay_file),
            ("SLOW_SYNC_COUNT", &self.count_file),
            ("SLOW_SYNC_LENGTHS", &self.lengths_file),
        ]
    }
}

/// Compiles C code into a library for `LD_PRELOAD`.
pub fn compile(library: &Path, code: &str) {
    let source = library.with_extension("c");
    fs::write(&source, code).expect("the source is written");
    let mut cc = Command::new("cc");
    cc.args(["-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-o"]).arg(library).arg(&source);
    let output = cc.output().expect("slow disks need a C compiler named `cc`");
    assert!(output.status.success(), "{cc:?}: {}", String::from_utf8_lossy(&output.stderr));
}
