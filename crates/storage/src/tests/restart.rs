//! What a restart keeps: everything acknowledged, whether the state had been written or not.

use bailiwick_model::ids::Revision;

use super::*;
use crate::keys::audit_index::AuditSubject;
use crate::{AuditPage, Order};

#[tokio::test(flavor = "multi_thread")]
async fn a_clean_restart_keeps_everything() {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..20).await;
    let before = view(&store);
    store.storage.close();
    drop(store);

    let mut again = Storage::open_disk(&disk, Driver::Thread).unwrap();
    assert_eq!(
        print(&view(&again)),
        print(&before),
        "closing wrote it all, nothing had to be repeated"
    );
    assert_eq!(view(&again).state.requests, before.state.requests, "request ids survive");
    assert_eq!(again.audit.verify().unwrap().rows, 20);
    commit_range(&mut again, 20..22).await;
    assert_eq!(view(&again).revision, Revision(22));
}

#[tokio::test(flavor = "multi_thread")]
async fn after_power_loss_the_log_repeats_what_the_state_had_not_flushed() {
    let (disk, mut store) = memory();
    commit_range(&mut store, 0..10).await;
    store.storage.flush_to(9).await.unwrap();
    commit_range(&mut store, 10..25).await;
    // The commit of an entry rides on the next sync, so the last one is known to Raft only after
    // another append.
    RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, [entry(25)]).await.unwrap();
    let before = print(&view(&store));
    store.storage.persisted_to(24).await.unwrap();
    let left = disk.after_power_loss().unwrap();

    let mut again = Storage::open_disk(&left, Driver::Thread).unwrap();
    assert_eq!(
        view(&again).applied_index(),
        Some(9),
        "what was not flushed is gone from the state"
    );
    recover(&mut again).await;
    assert_eq!(print(&view(&again)), before, "and comes back from the log, to the same hashes");
    assert_eq!(again.audit.verify().unwrap().rows, 25);
}

#[tokio::test(flavor = "multi_thread")]
async fn power_loss_at_any_moment_converges() {
    for flushed in [0, 3, 7] {
        let (disk, mut store) = memory();
        commit_range(&mut store, 0..8).await;
        if flushed > 0 {
            store.storage.flush_to(flushed).await.unwrap();
        }
        RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, [entry(8)]).await.unwrap();
        let before = print(&view(&store));
        let mut again =
            Storage::open_disk(&disk.after_power_loss().unwrap(), Driver::Thread).unwrap();
        recover(&mut again).await;
        assert_eq!(print(&view(&again)), before, "flushed to {flushed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_vote_is_on_disk_before_it_is_answered() {
    let (disk, mut store) = memory();
    let vote = crate::Vote::new(7, 2);
    log(&mut store).save_vote(&vote).await.unwrap();

    let mut again = Storage::open_disk(&disk.after_power_loss().unwrap(), Driver::Thread).unwrap();
    let mut reader = RaftLogStorage::<TypeConfig>::get_log_reader(&mut again.log).await;
    let found = openraft::RaftLogReader::<TypeConfig>::read_vote(&mut reader).await.unwrap();
    assert_eq!(found, Some(vote));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vote_is_synced_unless_it_only_confirms_the_saved_candidate() {
    let (disk, mut store) = memory();
    let (candidate, winner) = (crate::Vote::new(7, 2), crate::Vote::new_committed(7, 2));
    let next = crate::Vote::new_committed(7, 3);
    for (vote, syncs) in [(candidate, 1), (winner, 1), (next, 2)] {
        log(&mut store).save_vote(&vote).await.unwrap();
        assert_eq!(store.storage.log_syncs().0, syncs, "{vote}");

        let left = disk.after_power_loss().unwrap();
        let mut again = Storage::open_disk(&left, Driver::Thread).unwrap();
        let mut reader = RaftLogStorage::<TypeConfig>::get_log_reader(&mut again.log).await;
        let found = openraft::RaftLogReader::<TypeConfig>::read_vote(&mut reader).await.unwrap();
        assert_eq!(found.map(|found| found.leader_id), Some(vote.leader_id));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_audit_reads_the_same_on_its_way_to_the_disk_and_there() {
    let (_disk, mut store) = memory();
    commit_range(&mut store, 0..12).await;
    let org = AuditSubject::Org(id("acme"));
    let page = AuditPage { from: Revision(u64::MAX), order: Order::Descending, max: 4 };
    let read = |store: &Opened| {
        (store.audit.rows(Revision(1), 100).unwrap(), store.audit.page_about(&org, page).unwrap())
    };
    let early = read(&store);
    store.storage.flush_to(11).await.unwrap();
    assert_eq!(read(&store), early);
    assert_eq!(early.0.len(), 12);
    assert_eq!(early.1.iter().map(|row| row.revision.0).collect::<Vec<_>>(), [12, 11, 10, 9]);
}

/// What the indexes give is what looking through all rows gives, from everywhere, either way, and
/// on the way to the disk.
#[tokio::test]
async fn rows_about_several_subjects_are_read_in_order_and_once() {
    let (_disk, mut store) = memory();
    commit_range(&mut store, 0..12).await;
    let store_of =
        |code| AuditSubject::Object(bailiwick_model::ids::ObjectId::Store(id("acme"), id(code)));
    let all = store.audit.rows(Revision(0), 100).unwrap();
    assert_eq!(
        all.iter().map(|row| row.revision.0).collect::<Vec<_>>(),
        (1..=12).collect::<Vec<_>>()
    );
    for subjects in [
        vec![],
        vec![store_of("s5"), store_of("s3")],
        vec![store_of("s4"), AuditSubject::Org(id("acme"))],
        vec![store_of("s99")],
    ] {
        for (from, max) in (0..15).flat_map(|from| [0, 1, 3, 100].map(|max| (Revision(from), max)))
        {
            let about = |order| -> Vec<_> {
                store
                    .audit
                    .about(&subjects, AuditPage { from, order, max })
                    .unwrap()
                    .map(Result::unwrap)
                    .collect()
            };
            let wanted = || {
                all.iter().filter(|row| {
                    subjects.is_empty() || subjects.iter().any(|subject| subject.has(row))
                })
            };
            assert_eq!(
                about(Order::Ascending),
                wanted().filter(|row| row.revision >= from).take(max).cloned().collect::<Vec<_>>()
            );
            assert_eq!(
                about(Order::Descending),
                wanted()
                    .rev()
                    .filter(|row| row.revision <= from)
                    .take(max)
                    .cloned()
                    .collect::<Vec<_>>()
            );
        }
    }
}

#[cfg(feature = "rocksdb")]
mod on_disk {
    use super::*;
    use crate::fault::FaultKind;
    use crate::identity::IdentityExpectation;

    fn node(node: u64) -> IdentityExpectation {
        IdentityExpectation { cluster: "c1".into(), node }
    }

    /// What a kill leaves: the files as they are at this moment.
    fn copy(from: &std::path::Path, to: &std::path::Path) {
        std::fs::create_dir_all(to).unwrap();
        for entry in std::fs::read_dir(from).unwrap() {
            let path = entry.unwrap().path();
            let to = to.join(path.file_name().unwrap());
            if path.is_dir() {
                copy(&path, &to);
            } else {
                std::fs::copy(&path, &to).unwrap();
            }
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_clean_restart_keeps_everything_on_disk() {
        let directory = tempfile::tempdir().unwrap();
        let before = {
            let mut store = Storage::open(directory.path(), &node(1)).unwrap();
            commit_range(&mut store, 0..20).await;
            let before = view(&store);
            store.storage.close();
            before
        };
        let again = Storage::open(directory.path(), &node(1)).unwrap();
        assert_eq!(print(&view(&again)), print(&before));
        assert_eq!(view(&again).state.requests, before.state.requests);
        assert_eq!(again.audit.verify().unwrap().rows, 20);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_kill_loses_nothing_that_was_acknowledged() {
        let directory = tempfile::tempdir().unwrap();
        let killed = tempfile::tempdir().unwrap();
        let mut store = Storage::open(directory.path(), &node(1)).unwrap();
        commit_range(&mut store, 0..10).await;
        store.storage.flush_to(9).await.unwrap();
        commit_range(&mut store, 10..20).await;
        RaftLogStorageExt::<TypeConfig>::blocking_append(&mut store.log, [entry(20)])
            .await
            .unwrap();
        store.storage.persisted_to(19).await.unwrap();
        copy(directory.path(), killed.path());
        let before = print(&view(&store));

        let mut again = Storage::open(killed.path(), &node(1)).unwrap();
        assert_eq!(
            view(&again).applied_index(),
            Some(19),
            "only a loss of power takes what wasn't synced"
        );
        recover(&mut again).await;
        assert_eq!(print(&view(&again)), before);
    }

    #[test]
    fn a_strangers_disk_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        drop(Storage::open(directory.path(), &node(1)).unwrap());
        let fault = Storage::open(directory.path(), &node(2)).err().unwrap();
        assert_eq!(fault.kind, FaultKind::WrongOwner);
    }

    #[test]
    fn one_directory_is_opened_once() {
        let directory = tempfile::tempdir().unwrap();
        let _open = Storage::open(directory.path(), &node(1)).unwrap();
        assert!(Storage::open(directory.path(), &node(1)).is_err());
    }

    #[test]
    fn what_a_crash_left_half_made_is_made_again() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("making"), b"").unwrap();
        std::fs::create_dir(directory.path().join("raft")).unwrap();
        std::fs::write(directory.path().join("raft/CURRENT"), b"half").unwrap();
        drop(Storage::open(directory.path(), &node(1)).unwrap());
        // Left over if the crash came at the very end. A directory that was whole isn't made again.
        std::fs::write(directory.path().join("making"), b"").unwrap();
        drop(Storage::open(directory.path(), &node(1)).unwrap());
        std::fs::remove_file(directory.path().join("identity")).unwrap();
        assert_eq!(
            Storage::open(directory.path(), &node(1)).err().unwrap().kind,
            FaultKind::Missing
        );
    }
}
