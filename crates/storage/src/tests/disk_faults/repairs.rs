//! Repairs that single damage does not reach: after a rollback, from a peer, and of the snapshot.

use std::fs;
use std::path::Path;

use bailiwick_model::ids::{ObjectId, Revision};
use rocksdb::{DB, Options};

use super::fixture::{Fixture, LAST, file, files, flip_middle, owner, scratch, take_snapshot};
use crate::engine::rocks::Checks;
use crate::engine::{Condition, Database, RocksEngine, Space};
use crate::repair::{self, Part};
use crate::tests::*;
use crate::{FaultKind, Receiving, SnapshotFile, keys, snapshot};

/// Opens a database as a release without checksums does.
fn as_older_release(path: &Path) -> DB {
    let options = Options::default();
    DB::open_cf(&options, path, DB::list_cf(&options, path).unwrap()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_of_an_older_release_are_not_damage() {
    let fixture = Fixture::killed().await;
    let state = fixture.path().join("state/gen-1");

    // Its writes leave both checksums behind.
    let db = as_older_release(&state);
    db.put_cf(db.cf_handle("watermark").unwrap(), b"older", b"release").unwrap();
    drop(db);
    let db = as_older_release(&fixture.path().join("raft"));
    db.put_cf(db.cf_handle("marks").unwrap(), keys::mark::COMMITTED, keys::mark::value(None))
        .unwrap();
    drop(db);

    let condition =
        || RocksEngine::open_read_only(&state, Database::State, Checks::All).unwrap().condition();
    assert_eq!(condition(), Condition::Unverified);
    fixture.assert_complete(&mut Storage::open(fixture.path(), &owner()).unwrap()).await;

    assert_eq!(repair::damaged_files(fixture.path()), Ok(None));
    assert_eq!(condition(), Condition::Intact);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hole_that_an_older_release_left_is_not_certified() {
    let fixture = Fixture::killed().await;

    // The batch that created a store is lost, with its audit row.
    let db = as_older_release(&fixture.path().join("state/gen-1"));
    let delete = |space: Space, key: &[u8]| db.delete_cf(db.cf_handle(space.name()).unwrap(), key);
    delete(Space::Objects, &keys::object::key(&ObjectId::Store(id("acme"), id("s24")))).unwrap();
    delete(Space::Audit, &keys::audit::key(Revision(25))).unwrap();
    drop(db);

    let salvage = fixture.salvage(fixture.path());
    let fault = salvage.state_damage.clone().unwrap();
    assert!(fault.cause.contains("broken before revision 26"), "{fault}");
    drop(salvage);

    fixture.assert_complete(&mut Storage::open(fixture.path(), &owner()).unwrap()).await;
    let kept = repair::damaged_files(fixture.path()).unwrap().unwrap();
    assert!(kept.join("1/gen-1/CURRENT").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_that_nothing_local_can_rebuild_is_kept_until_a_peer_supplies_a_snapshot() {
    let fixture = Fixture::killed().await;
    let peer = fixture.copy();
    flip_middle(&file(fixture.path(), "snapshots", ".snap"));
    flip_middle(&file(fixture.path(), "state", "MANIFEST"));

    let before = files(&fixture.path().join("state"));
    let fault = Storage::open(fixture.path(), &owner()).err().unwrap();
    assert_eq!(fault.kind, FaultKind::DamagedState, "{fault}");
    assert!(files(&fixture.path().join("state")) == before);

    let peer = Storage::open(peer.path(), &owner()).unwrap();
    receive(fixture.path(), &peer.storage.backup().await.unwrap());
    fixture.assert_complete(&mut Storage::open(fixture.path(), &owner()).unwrap()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn entries_that_conflict_with_a_peers_snapshot_are_dropped() {
    let fixture = Fixture::killed().await;
    let peer = fixture.copy();
    let mut peer = Storage::open(peer.path(), &owner()).unwrap();
    let in_term = |term, index| Entry { log_id: log_id(term, 1, index), ..entry(index) };
    commit(&mut peer, vec![in_term(5, LAST + 1)]).await;

    let mut store = Storage::open(fixture.path(), &owner()).unwrap();
    let uncommitted = [in_term(3, LAST + 1), in_term(3, LAST + 2)];
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, uncommitted).await.unwrap();
    drop(store);

    // Release 9dcfe096 leaves this file if it distrusts both its state and its snapshot.
    std::fs::write(fixture.path().join("outvoted"), "the content differs").unwrap();
    let fault = Storage::open(fixture.path(), &owner()).err().unwrap();
    assert_eq!(fault.kind, FaultKind::DamagedState, "{fault}");

    receive(fixture.path(), &peer.storage.backup().await.unwrap());
    let mut store = Storage::open(fixture.path(), &owner()).unwrap();
    recover(&mut store).await;
    assert_eq!(print(&view(&store)), print(&view(&peer)));
    assert_eq!(store.storage.log_ends().1, view(&peer).applied);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_object_is_found_by_an_older_releases_content_hash() {
    let fixture = Fixture::killed().await;
    let view = view(&Storage::open(fixture.path(), &owner()).unwrap());
    let content = keys::content::value(view.applied.unwrap(), content_hash(&view.state));

    let db = as_older_release(&fixture.path().join("state/gen-1"));
    let store = keys::object::key(&ObjectId::Store(id("acme"), id("s24")));
    db.put_cf(db.cf_handle("watermark").unwrap(), keys::content::KEY, content).unwrap();
    db.delete_cf(db.cf_handle("objects").unwrap(), store).unwrap();
    drop(db);

    fixture.assert_complete(&mut Storage::open(fixture.path(), &owner()).unwrap()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_state_is_rebuilt_and_a_missing_log_is_refused() {
    let fixture = Fixture::killed().await;
    fs::remove_dir_all(fixture.path().join("state")).unwrap();
    fixture.assert_complete(&mut Storage::open(fixture.path(), &owner()).unwrap()).await;

    fs::remove_dir_all(fixture.path().join("raft")).unwrap();
    let fault = Storage::open(fixture.path(), &owner()).err().unwrap();
    assert!(fault.kind == FaultKind::Missing && fault.place.contains("raft"), "{fault}");
}

fn receive(data: &Path, backup: &SnapshotFile) {
    let mut receiving = Receiving::create(&snapshot::directory(data)).unwrap();
    receiving.write_chunk(0, &backup.read_at(0, usize::MAX).unwrap()).unwrap();
    repair::replace_snapshot(data, &receiving.finish().unwrap()).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_rots_while_the_node_is_idle_is_replaced() {
    let data = scratch();
    let mut store = Storage::open(data.path(), &owner()).unwrap();
    commit_range(&mut store, 0..6).await;
    take_snapshot(&mut store).await;
    let is_damaged = |store: &Opened| {
        store.storage.verify_snapshot();
        store.storage.is_snapshot_damaged()
    };
    assert!(!is_damaged(&store));

    flip_middle(&file(data.path(), "snapshots", ".snap"));
    assert!(is_damaged(&store));

    let repairs = Part::Snapshot.repairs();
    take_snapshot(&mut store).await;
    assert!(!is_damaged(&store));
    assert!(Part::Snapshot.repairs() > repairs);
}

#[test]
fn of_two_first_starts_one_gets_the_directory() {
    for _ in 0..10 {
        let data = scratch();
        let open =
            |node| Storage::open(data.path(), &crate::IdentityExpectation { node, ..owner() });
        let results = std::thread::scope(|scope| {
            [1, 2].map(|node| scope.spawn(move || open(node))).map(|it| it.join().unwrap())
        });

        let (winner, fault) = match results {
            [Ok(store), Err(fault)] | [Err(fault), Ok(store)] => {
                (store.storage.identity().node, fault)
            }
            _ => panic!("exactly one start must succeed"),
        };
        assert_eq!(fault.kind, FaultKind::InUse, "{fault}");
        assert!(open(winner).is_ok());
    }
}
