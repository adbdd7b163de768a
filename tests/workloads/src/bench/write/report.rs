//! The results of the write benchmark.
//!
//! Every figure is reported with the speed of the disk in the same run. Nothing else makes two
//! machines, or two days on one machine, comparable.

use serde::Serialize;

use super::{disk, failover, recovery, visible};

/// One system under one load.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// The name of the system.
    pub system: &'static str,
    /// Clients, each of which waits for its answer before its next write.
    pub clients: usize,
    /// Connections that the clients share.
    pub connections: usize,
    /// Writes acknowledged in the measured time.
    pub writes: u64,
    /// Writes that failed.
    pub failed: u64,
    /// Writes acknowledged in a second.
    pub writes_per_s: f64,
    /// The median time to an answer, in microseconds.
    pub p50_us: u64,
    /// The 99th percentile of it, in microseconds.
    pub p99_us: u64,
    /// Processor time of all nodes for one write, in microseconds.
    pub processor_us_per_write: f64,
}

/// All results of a run.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// Processors of the machine; the load runs on them too.
    pub processors: usize,
    /// How long the disk takes to sync.
    pub fsync: disk::Fsync,
    /// A row for each system and load.
    pub rows: Vec<Row>,
    /// The time from the acknowledgement of a write until it is visible.
    pub visible: visible::Visible,
    /// The time from the start of all nodes, after all were killed, to the next change.
    pub recovery: recovery::Recovery,
    /// One failover of each system.
    pub failovers: Vec<failover::Failover>,
}

impl Report {
    /// The report as a table for people.
    pub fn lines(&self) -> Vec<String> {
        let mut lines = vec![
            format!(
                "{} processors, load included · fsync of 4 KiB p50 {} µs, p99 {} µs",
                self.processors, self.fsync.p50_us, self.fsync.p99_us
            ),
            format!(
                "{:<10} {:>7} {:>5} {:>10} {:>9} {:>9} {:>12} {:>7}",
                "system",
                "clients",
                "conns",
                "writes/s",
                "p50 µs",
                "p99 µs",
                "cpu µs/write",
                "failed"
            ),
        ];
        lines.extend(self.rows.iter().map(|row| {
            format!(
                "{:<10} {:>7} {:>5} {:>10.0} {:>9} {:>9} {:>12.1} {:>7}",
                row.system,
                row.clients,
                row.connections,
                row.writes_per_s,
                row.p50_us,
                row.p99_us,
                row.processor_us_per_write,
                row.failed
            )
        }));
        lines.extend(self.visible.lines());
        lines.push(self.recovery.line());
        lines.extend(self.failovers.iter().map(|failover::Failover { system, ms }| {
            format!("{system}: leader killed, to the next change: {ms} ms")
        }));
        lines
    }
}
