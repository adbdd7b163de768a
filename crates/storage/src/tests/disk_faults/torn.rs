//! A power loss at the level of one database: whatever becomes of its unsynced bytes, it opens with
//! every synced batch, and with no gap among the others.

use std::fs;
use std::path::Path;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::fixture::{copy, file, scratch};
use crate::engine::rocks::record_log;
use crate::engine::{Batch, Condition, Database, Engine, RocksEngine, Space};
use crate::fault::FaultKind;

const SECTOR: usize = 512;
const BLOCK: usize = 32 * 1024;

fn put(engine: &RocksEngine, key: u8, bytes: usize, sync: bool) {
    let mut batch = Batch::default();
    batch.put(Space::Log, [key], vec![key + 1; bytes]);
    engine.write(batch, sync).unwrap();
}

fn keys(engine: &RocksEngine) -> Vec<u8> {
    (0..16).filter(|key| engine.get(Space::Log, &[*key]).unwrap().is_some()).collect()
}

/// Makes each unsynced sector survive, read as zeros or hold garbage, and may cut the file.
fn tear(wal: &Path, synced: usize, rng: &mut StdRng) {
    let mut bytes = fs::read(wal).unwrap();
    let mut start = synced;
    while start < bytes.len() {
        let end = (start + 1).next_multiple_of(SECTOR).min(bytes.len());
        match rng.random_range(0..6) {
            0 => bytes[start..end].fill(0),
            1 => rng.fill(&mut bytes[start..end]),
            _ => {}
        }
        start = end;
    }

    if rng.random_bool(0.3) {
        bytes.truncate(rng.random_range(synced..=bytes.len()));
    }
    fs::write(wal, bytes).unwrap();
}

/// Loses the power three times in a row, each time with unsynced batches around a boundary.
fn lose_power(seed: u64) {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut data = scratch();
    let mut engine = RocksEngine::create(data.path(), Database::Raft).unwrap();

    for _ in 0..3 {
        let first = keys(&engine).len() as u8;
        let boundary = [SECTOR, 4_096, BLOCK][rng.random_range(0..3)];
        put(&engine, first, boundary - rng.random_range(0..300), true);
        let synced = fs::metadata(file(data.path(), "", ".log")).unwrap().len() as usize;
        for key in first + 1..first + 4 {
            put(&engine, key, rng.random_range(1..700), false);
        }

        let left = scratch();
        copy(data.path(), left.path());
        tear(&file(left.path(), "", ".log"), synced, &mut rng);
        if rng.random() {
            fs::remove_file(left.path().join("SYNCED")).unwrap();
        }

        engine = RocksEngine::open(left.path(), Database::Raft)
            .unwrap_or_else(|fault| panic!("seed {seed}: {fault}"));
        data = left;
        let found = keys(&engine);
        assert_eq!(engine.condition(), Condition::Intact, "seed {seed}");
        assert!(found.contains(&first), "seed {seed}: a synced batch is lost");
        assert!(found.iter().copied().eq(0..found.len() as u8), "seed {seed}: a gap in {found:?}");
    }
}

#[test]
fn unsynced_bytes_never_prevent_a_start() {
    (0..40).for_each(lose_power);
}

/// Writes four batches, and moves the last two into a second WAL, as a full memtable would. The
/// first WAL then loses its last batch.
fn with_gap_between_files(synced_batches: u8) -> tempfile::TempDir {
    let live = scratch();
    let engine = RocksEngine::create(live.path(), Database::Raft).unwrap();
    (0..4).for_each(|key| put(&engine, key, 10, key < synced_batches));

    let data = scratch();
    copy(live.path(), data.path());
    fs::remove_file(data.path().join("SYNCED")).unwrap();

    let wal = file(data.path(), "", ".log");
    let bytes = fs::read(&wal).unwrap();
    let records = record_log::valid_prefix(&bytes);
    fs::write(&wal, &bytes[..records[0].end]).unwrap();
    fs::write(data.path().join("000900.log"), &bytes[records[1].end..]).unwrap();
    data
}

#[test]
fn a_gap_between_two_wals_is_a_tear_unless_it_had_been_synced() {
    let torn = with_gap_between_files(1);
    assert_eq!(keys(&RocksEngine::open(torn.path(), Database::Raft).unwrap()), [0]);

    let damaged = with_gap_between_files(2);
    let fault = RocksEngine::open(damaged.path(), Database::Raft).unwrap_err();
    assert_eq!(fault.kind, FaultKind::Corrupt, "{fault}");
}

mod slow {
    #[test]
    fn many_seeds() {
        (40..2_000).for_each(super::lose_power);
    }
}
