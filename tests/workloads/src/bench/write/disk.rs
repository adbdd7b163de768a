//! Measures how long the disk under the nodes' data takes to sync.

use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::time::Instant;

use serde::Serialize;

use bailiwick_tests::harness::stats::percentile;

/// The number of syncs that are measured.
const SYNCS: usize = 200;
/// Bytes written before each: about what a small batch of the log has.
const BYTES: usize = 4_096;

/// Durations of a sync.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Fsync {
    /// The median, in microseconds.
    pub p50_us: u64,
    /// The 99th percentile, in microseconds.
    pub p99_us: u64,
}

/// Appends to a file in this directory and syncs it, `SYNCS` times.
pub fn measure(directory: &Path) -> std::io::Result<Fsync> {
    let path = directory.join("fsync");
    let mut file = File::create(&path)?;
    let mut took = Vec::with_capacity(SYNCS);
    for _ in 0..SYNCS {
        file.write_all(&[7; BYTES])?;
        let began = Instant::now();
        file.sync_data()?;
        took.push(began.elapsed());
    }
    std::fs::remove_file(&path)?;
    let micros = |per_cent: f64, took: &mut Vec<_>| {
        u64::try_from(percentile(took, per_cent).as_micros()).unwrap_or(u64::MAX)
    };
    Ok(Fsync { p50_us: micros(50.0, &mut took), p99_us: micros(99.0, &mut took) })
}
