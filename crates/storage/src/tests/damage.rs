//! The checks that do not depend on an engine: each row's checksum, and the consistency of the log
//! with the state. `disk_faults` damages real files, and covers the repairs.

use super::*;
use crate::engine::{Batch, Space};
use crate::fault::FaultKind;
use crate::keys;

async fn closed() -> MemoryDisk {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..6).await;
    store.storage.close();
    disk
}

fn refused(disk: &MemoryDisk) -> crate::Fault {
    Storage::open_disk(disk, Driver::Thread).err().expect("a damaged disk is refused")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flipped_byte_in_any_row_is_refused_and_named() {
    for (space, row, named) in [
        (Space::Log, 0, "memory log"),
        (Space::Marks, 0, "committed"),
        (Space::Marks, 1, "purged"),
        (Space::Marks, 2, "rules"),
        (Space::Objects, 0, "objects"),
        (Space::Requests, 0, "requests"),
        (Space::Watermark, 0, "watermark"),
    ] {
        for byte in [0, 3, 7, 40] {
            let disk = closed().await;
            let raft = matches!(space, Space::Log | Space::Marks);
            let engine = if raft { disk.raft() } else { disk.state().unwrap() };
            engine.rot(space, row, byte);
            let fault = refused(&disk);
            let kind = if raft { FaultKind::Corrupt } else { FaultKind::DamagedState };
            assert_eq!(fault.kind, kind, "{fault}");
            assert!(fault.to_string().contains(named), "{space:?} {byte}: {fault}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rotten_audit_row_is_found_by_reading_it_and_by_judging_the_chain() {
    let disk = closed().await;
    disk.state().unwrap().rot(Space::Audit, 2, 20);
    let store = Storage::open_disk(&disk, Driver::Thread).unwrap();
    let first = bailiwick_model::ids::Revision(1);
    assert!(store.audit.rows(first, 2).is_ok(), "rows behind a page aren't read");
    assert_eq!(store.storage.health().fault(), None);

    let fault = store.audit.rows(first, 10).unwrap_err();
    assert_eq!(fault.kind, FaultKind::DamagedState);
    assert_eq!(store.storage.health().fault(), Some(fault));
    assert_eq!(store.audit.verify().unwrap_err().kind, FaultKind::DamagedState);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_mark_is_damage_and_not_a_beginning() {
    for key in [keys::mark::COMMITTED, keys::mark::PURGED] {
        let disk = closed().await;
        let mut batch = Batch::default();
        batch.delete(Space::Marks, key);
        disk.raft().write(batch, true).unwrap();
        assert_eq!(refused(&disk).kind, FaultKind::Missing);
    }
    let disk = closed().await;
    let mut batch = Batch::default();
    batch.delete(Space::Watermark, keys::watermark::KEY);
    disk.state().unwrap().write(batch, true).unwrap();
    assert_eq!(refused(&disk).kind, FaultKind::DamagedState);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_backup_is_made_of_an_audit_log_with_a_hole() {
    let disk = closed().await;
    let mut batch = Batch::default();
    batch.delete(Space::Audit, keys::audit::key(bailiwick_model::ids::Revision(3)));
    disk.state().unwrap().write(batch, true).unwrap();

    let store = Storage::open_disk(&disk, Driver::Thread).unwrap();
    assert_eq!(store.storage.backup().await.unwrap_err().kind, FaultKind::DamagedState);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vote_older_than_the_log_is_refused() {
    let disk = closed().await;
    let mut batch = Batch::default();
    batch.put(Space::Marks, keys::vote::KEY, keys::vote::value(&crate::Vote::new(0, 1)));
    disk.raft().write(batch, true).unwrap();
    assert!(refused(&disk).to_string().contains("is older than the entry"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hole_in_the_log_is_refused() {
    let disk = closed().await;
    let mut batch = Batch::default();
    batch.delete(Space::Log, keys::log::key(3));
    disk.raft().write(batch, true).unwrap();
    assert!(refused(&disk).to_string().contains("found entry 4, expected entry 3"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_lost_its_tail_is_refused() {
    let disk = closed().await;
    let mut batch = Batch::default();
    batch.delete(Space::Log, keys::log::key(5));
    disk.raft().write(batch, true).unwrap();
    assert!(refused(&disk).to_string().contains("has been applied"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_older_than_the_purged_log_is_refused() {
    let disk = closed().await;
    let mut batch = Batch::default();
    batch.put(Space::Watermark, keys::watermark::KEY, keys::watermark::value(&Default::default()));
    batch.put(Space::Marks, keys::mark::PURGED, keys::mark::value(Some(log_id(1, 1, 3))));
    batch.delete_range(Space::Log, keys::log::key(0), keys::log::key(4));
    disk.raft().write(batch.clone(), true).unwrap();
    let mut state = Batch::default();
    state.put(Space::Watermark, keys::watermark::KEY, keys::watermark::value(&Default::default()));
    state.delete_range(
        Space::Audit,
        keys::audit::key(bailiwick_model::ids::Revision(0)),
        keys::END,
    );
    disk.state().unwrap().write(state, true).unwrap();
    assert!(refused(&disk).to_string().contains("was purged"));
}
