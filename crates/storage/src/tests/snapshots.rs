//! Snapshots: equal to the state they were taken of, judged before they are installed, whole or not
//! at all.

use std::path::{Path, PathBuf};

use bailiwick_model::ids::Revision;
use openraft::storage::RaftSnapshotBuilder;

use super::*;
use crate::fault::FaultKind;
use crate::snapshot::{Receiving, SnapshotFile};
use crate::types::Snapshot;

/// How long anything here may take on a busy machine.
const BOUND: std::time::Duration = std::time::Duration::from_secs(20);

pub(super) async fn build(store: &mut Opened) -> Snapshot {
    let mut builder =
        RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut store.machine).await;
    RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await.unwrap()
}

/// What the network does, in chunks.
pub(super) fn send(
    file: &SnapshotFile,
    to: &Storage,
    spoil: impl Fn(u64, Vec<u8>) -> Vec<u8>,
) -> Result<SnapshotFile, crate::Fault> {
    let mut receiving = Receiving::create(to.snapshot_directory())?;
    while receiving.len() < file.len() {
        let chunk = file.read_at(receiving.len(), 1_000)?;
        receiving.write_chunk(receiving.len(), &spoil(receiving.len(), chunk.to_vec()))?;
    }
    receiving.finish()
}

pub(super) async fn install(
    store: &mut Opened,
    snapshot: &Snapshot,
    file: SnapshotFile,
) -> Result<(), std::io::Error> {
    RaftStateMachine::<TypeConfig>::install_snapshot(&mut store.machine, &snapshot.meta, file).await
}

async fn round_trip(mut from: Opened, mut to: Opened) -> Opened {
    commit_range(&mut from, 0..30).await;
    let snapshot = build(&mut from).await;
    assert_eq!(snapshot.meta.last_log_id, Some(log_id(1, 1, 29)));
    commit_range(&mut to, 0..5).await;

    let file = send(&snapshot.snapshot, &to.storage, |_, chunk| chunk).unwrap();
    assert_eq!(file.digest(), snapshot.snapshot.digest());
    install(&mut to, &snapshot, file).await.unwrap();

    let (sent, got) = (view(&from), view(&to));
    assert_eq!(print(&got), print(&sent));
    assert!(got.state.objects().eq(sent.state.objects()));
    assert_eq!(got.state.requests, sent.state.requests);
    assert_eq!(to.audit.verify().unwrap().rows, 30);
    assert_eq!(
        to.audit.rows(Revision(1), 100).unwrap(),
        from.audit.rows(Revision(1), 100).unwrap()
    );
    assert_eq!(to.storage.flushed(), Some(29), "an installed state is on disk");

    // Raft purges up to the snapshot and goes on behind it.
    log(&mut to).purge(log_id(1, 1, 29)).await.unwrap();
    commit_range(&mut from, 30..33).await;
    commit_range(&mut to, 30..33).await;
    assert_eq!(print(&view(&to)), print(&view(&from)));
    to
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_makes_an_equal_node() {
    let (disk, to) = memory();
    let to = round_trip(memory().1, to).await;
    let before = print(&view(&to));
    to.storage.close();
    let again = Storage::open_disk(&disk, Driver::Thread).unwrap();
    assert_eq!(print(&view(&again)), before);
    assert_eq!(again.storage.snapshot().unwrap().meta().last_log_id, Some(log_id(1, 1, 29)));
}

/// A snapshot carries the newest rows of a long audit only.
#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_got_a_part_of_the_audit_knows_from_where_on() {
    let (_disk, mut from) = memory();
    commit_range(&mut from, 0..300).await;
    let snapshot = build(&mut from).await;
    let (disk, mut to) = memory();
    let file = send(&snapshot.snapshot, &to.storage, |_, chunk| chunk).unwrap();
    install(&mut to, &snapshot, file).await.unwrap();
    log(&mut to).purge(log_id(1, 1, 299)).await.unwrap();
    commit_range(&mut from, 300..303).await;
    commit_range(&mut to, 300..303).await;
    assert_eq!(print(&view(&to)), print(&view(&from)));
    to.storage.close();
    drop(to);

    let again = Storage::open_disk(&disk, Driver::Thread).unwrap();
    let floor = again.audit.floor().unwrap();
    assert!((2..300).contains(&floor.0), "{floor}");
    assert_eq!(again.audit.verify().unwrap().rows, 304 - floor.0);
    assert_eq!(again.audit.rows(floor, 10).unwrap(), from.audit.rows(floor, 10).unwrap());
    let at = |store: &Opened, revision: u64| {
        store.audit.state_at(Revision(revision)).unwrap().map(|state| content_hash(&state))
    };
    // To undo its oldest row gives the state before that.
    for revision in [floor.0 - 1, floor.0, 303] {
        assert!(
            at(&again, revision).is_some() && at(&again, revision) == at(&from, revision),
            "{revision}"
        );
    }
    assert_eq!(at(&again, floor.0 - 2), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_older_rows_are_verified_and_survive_a_restart_and_a_backup_has_them_all() {
    let ((_disk, mut from), (disk, mut to), (_other, mut foreign)) = (memory(), memory(), memory());
    commit_range(&mut from, 0..300).await;
    commit_range(&mut foreign, 0..2).await;
    for index in 2..300 {
        commit(&mut foreign, vec![Entry { log_id: entry(index).log_id, ..entry(index + 1) }]).await;
    }
    let snapshot = build(&mut from).await;
    let file = send(&snapshot.snapshot, &to.storage, |_, chunk| chunk).unwrap();
    install(&mut to, &snapshot, file).await.unwrap();
    log(&mut to).purge(log_id(1, 1, 299)).await.unwrap();
    let (as_of, first_floor) = (Revision(300), to.audit.floor().unwrap());

    let mut damaged = from.audit.encode_older(first_floor, as_of).unwrap();
    let at = damaged.windows(6).position(|bytes| bytes == b"Store ").unwrap();
    damaged[at] = b's';
    let gap = from.audit.encode_older(Revision(first_floor.0 - 1), as_of).unwrap();
    for refused in [damaged, gap, foreign.audit.encode_older(first_floor, as_of).unwrap()] {
        assert!(to.storage.prepend_audit(refused, as_of).await.is_err());
    }
    assert_eq!(to.audit.floor().unwrap(), first_floor);

    while let end @ Revision(2..) = to.audit.floor().unwrap() {
        let slice = from.audit.encode_older(end, as_of).unwrap();
        assert!(to.storage.prepend_audit(slice, as_of).await.unwrap());
    }
    to.storage.close();
    drop(to);
    let again = Storage::open_disk(&disk, Driver::Thread).unwrap();
    assert_eq!(again.audit.verify().unwrap().rows, 300);
    assert_eq!(
        again.audit.rows(Revision(1), 50).unwrap(),
        from.audit.rows(Revision(1), 50).unwrap()
    );

    let (backup, (_disk, mut restored)) = (again.storage.backup().await.unwrap(), memory());
    let file = send(&backup, &restored.storage, |_, chunk| chunk).unwrap();
    install(&mut restored, &snapshot, file).await.unwrap();
    assert_eq!(restored.audit.verify().unwrap().rows, 300);
}

#[tokio::test]
async fn a_snapshot_makes_an_equal_node_inline() {
    let open = || Storage::open_disk(&MemoryDisk::new().unwrap(), Driver::Inline).unwrap();
    round_trip(open(), open()).await;
}

#[cfg(feature = "rocksdb")]
#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_makes_an_equal_node_on_disk() {
    use crate::identity::IdentityExpectation;
    let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let node = |node| IdentityExpectation { cluster: "c1".into(), node };
    let opened = round_trip(
        Storage::open(from.path(), &node(1)).unwrap(),
        Storage::open(to.path(), &node(2)).unwrap(),
    )
    .await;
    let before = print(&view(&opened));
    opened.storage.close();
    drop(opened);
    let generations = || std::fs::read_dir(to.path().join("state")).unwrap().count();
    let again = Storage::open(to.path(), &node(2)).unwrap();
    assert_eq!(print(&view(&again)), before);
    assert_eq!(generations(), 2, "the pointer and one generation");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flipped_byte_on_the_way_is_refused_and_nothing_is_installed() {
    let (_disk, mut from) = memory();
    commit_range(&mut from, 0..10).await;
    let snapshot = build(&mut from).await;
    let (_disk, mut to) = memory();
    commit_range(&mut to, 0..2).await;
    let before = print(&view(&to));
    for at in [0, snapshot.snapshot.len() / 2, snapshot.snapshot.len() - 1] {
        let refused = send(&snapshot.snapshot, &to.storage, |offset, mut chunk| {
            if let Some(byte) = at.checked_sub(offset).and_then(|at| chunk.get_mut(at as usize)) {
                *byte ^= 4;
            }
            chunk
        });
        assert!(refused.is_err(), "byte {at}");
    }
    assert_eq!(print(&view(&to)), before);
    let left = std::fs::read_dir(to.storage.snapshot_directory()).unwrap().count();
    assert_eq!(left, 0, "what was refused leaves nothing behind");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_with_another_last_entry_than_announced_is_refused() {
    let (_disk, mut from) = memory();
    commit_range(&mut from, 0..10).await;
    let mut snapshot = build(&mut from).await;
    let (_disk, mut to) = memory();
    snapshot.meta.last_log_id = Some(log_id(1, 1, 8));
    let file = send(&snapshot.snapshot, &to.storage, |_, chunk| chunk).unwrap();
    assert!(
        install(&mut to, &snapshot, file)
            .await
            .unwrap_err()
            .to_string()
            .contains("does not match its metadata")
    );
    assert_eq!(view(&to).applied_index(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_older_snapshot_never_takes_the_place_of_a_newer() {
    let (_disk, mut store) = memory();
    commit_range(&mut store, 0..5).await;
    let mut early = RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut store.machine).await;
    commit_range(&mut store, 5..9).await;
    let newer = build(&mut store).await;
    let late = RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut early).await.unwrap();
    assert_eq!(late.meta, newer.meta);
    let current = RaftStateMachine::<TypeConfig>::get_current_snapshot(&mut store.machine)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(current.meta, newer.meta);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_is_being_sent_stays_readable_when_it_is_replaced() {
    let (_disk, mut store) = memory();
    commit_range(&mut store, 0..5).await;
    let first = build(&mut store).await;
    let bytes = first.snapshot.read_at(0, usize::MAX).unwrap();
    commit_range(&mut store, 5..9).await;
    let second = build(&mut store).await;
    assert_ne!(first.meta, second.meta);
    assert!(!first.snapshot.path().exists());
    assert_eq!(first.snapshot.read_at(0, usize::MAX).unwrap(), bytes);
}

/// The disk of a node that crashed while it installed a snapshot: the file has its name, the
/// pointer still names the old generation. Also returns the file's path and the state in it.
async fn crashed_before_the_pointer() -> (MemoryDisk, PathBuf, Arc<View>) {
    let (_disk, mut from) = memory();
    commit_range(&mut from, 0..10).await;
    let snapshot = build(&mut from).await;
    let (disk, mut to) = memory();
    commit_range(&mut to, 0..2).await;
    to.storage.close();
    let file = to.storage.snapshot_directory().join(snapshot.snapshot.path().file_name().unwrap());
    std::fs::copy(snapshot.snapshot.path(), &file).unwrap();
    (disk, file, view(&from))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_between_the_file_and_the_pointer_is_finished_at_the_next_start() {
    let (disk, _file, sent) = crashed_before_the_pointer().await;
    let mut again = Storage::open_disk(&disk, Driver::Thread).unwrap();
    assert_eq!(view(&again).applied_index(), Some(1));
    recover(&mut again).await;
    assert_eq!(print(&view(&again)), print(&sent));
}

fn flip_a_bit(path: &Path) {
    let mut bytes = std::fs::read(path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(path, bytes).unwrap();
}

/// Nothing is mapped at address 0, so whoever reads there gets the error of a bad sector, EIO.
fn make_unreadable(path: &Path) {
    std::fs::remove_file(path).unwrap();
    std::os::unix::fs::symlink("/proc/self/mem", path).unwrap();
}

/// What can happen to a file.
type Damage = fn(&Path);
const DAMAGES: [Damage; 2] = [flip_a_bit, make_unreadable];

/// Other nodes may lack what was purged from the log, so the next one is there before Raft begins.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_snapshot_of_what_the_state_has_is_made_anew() {
    for damage in DAMAGES {
        let (disk, mut store) = memory();
        commit_range(&mut store, 0..10).await;
        let damaged = build(&mut store).await.snapshot.path().to_owned();
        commit_range(&mut store, 10..12).await;
        log(&mut store).purge(log_id(1, 1, 9)).await.unwrap();
        let before = print(&view(&store));
        store.storage.close();
        drop(store);
        damage(&damaged);

        let mut again = Storage::open_disk(&disk, Driver::Thread).unwrap();
        assert!(
            again.storage.snapshot().is_none() && damaged.exists(),
            "who only reads changes nothing"
        );
        recover(&mut again).await;
        assert_eq!(print(&view(&again)), before);
        let snapshot = again.storage.snapshot().expect("another snapshot");
        assert_eq!(snapshot.meta().last_log_id, Some(log_id(1, 1, 11)));
        assert!(!damaged.exists());
    }
}

/// The node had not acknowledged the snapshot, so the leader sends it again.
#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_snapshot_that_is_ahead_of_the_state_is_ignored() {
    for damage in DAMAGES {
        let (disk, file, _sent) = crashed_before_the_pointer().await;
        damage(&file);

        let mut again = Storage::open_disk(&disk, Driver::Thread).unwrap();
        recover(&mut again).await;
        assert_eq!(view(&again).applied_index(), Some(1));
        assert!(again.storage.is_snapshot_damaged() && file.exists());
    }
}

/// Raft drops a snapshot that it has no more use for, and so does whoever has waited too long.
#[tokio::test(flavor = "multi_thread")]
async fn a_received_snapshot_that_is_not_installed_leaves_nothing_behind() {
    let (_disk, mut from) = memory();
    commit_range(&mut from, 0..10).await;
    let snapshot = build(&mut from).await;
    let (_disk, to) = memory();
    let left = || std::fs::read_dir(to.storage.snapshot_directory()).unwrap().count();

    let file = send(&snapshot.snapshot, &to.storage, |_, chunk| chunk).unwrap();
    let clone = file.clone();
    drop(file);
    assert_eq!(left(), 1, "somebody may still install it");
    drop(clone);
    assert_eq!(left(), 0);
}

/// A directory that isn't there stands for a disk without room.
#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_cannot_be_written_is_told_and_written_later() {
    let (_disk, mut store) = memory();
    commit_range(&mut store, 0..5).await;
    let directory = store.storage.snapshot_directory().to_owned();
    std::fs::remove_dir_all(&directory).unwrap();
    let builder =
        RaftStateMachine::<TypeConfig>::try_create_snapshot_builder(&mut store.machine, false)
            .await;
    let mut builder = builder.unwrap();
    let building = tokio::spawn(async move {
        RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await
    });
    let told = async {
        while store.storage.snapshot_fault().is_none() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(BOUND, told).await.expect("the trouble is told");
    assert_eq!(store.storage.health().fault(), None);
    commit_range(&mut store, 5..9).await;
    // The attempt in progress may have begun in the middle of these changes; the one after it
    // hasn't.
    for _attempt in 0..2 {
        let noted = crate::Fault::new(FaultKind::Io, "state", "noted by the test");
        store.storage.record_snapshot_fault(&noted);
        let failed_again = async {
            while store.storage.snapshot_fault().as_ref() == Some(&noted) {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(BOUND, failed_again).await.expect("it is tried again");
    }

    std::fs::create_dir(&directory).unwrap();
    let built =
        tokio::time::timeout(BOUND, building).await.expect("written in time").unwrap().unwrap();
    assert_eq!(built.meta.last_log_id, Some(log_id(1, 1, 8)), "of the state as it is by now");
    assert_eq!(store.storage.snapshot_fault(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_whose_pointer_may_name_it_is_not_removed() {
    let (_disk, mut from) = memory();
    commit_range(&mut from, 0..10).await;
    let snapshot = build(&mut from).await;
    let (disk, mut to) = memory();
    disk.fail_after_next_install(crate::Fault::new(
        FaultKind::Io,
        "state",
        "the folder can't be synced",
    ));
    let file = send(&snapshot.snapshot, &to.storage, |_, chunk| chunk).unwrap();
    install(&mut to, &snapshot, file).await.unwrap_err();
    to.storage.close();
    drop(to);
    let again = Storage::open_disk(&disk, Driver::Thread).unwrap();
    assert_eq!(print(&view(&again)), print(&view(&from)));
}
