//! Offline reads of directories with several damaged parts, and the restore that follows them.
//! `enumerated` reads a directory after each kind of single damage.

use std::fs;
use std::path::{Path, PathBuf};

use bailiwick_model::ids::Revision;

use super::fixture::{Fixture, LAST, file, files, flip_middle, owner};
use crate::tests::*;
use crate::{Fault, Identity, Salvage, repair};

/// The last entry of the fixture's snapshot.
const SNAPSHOT: u64 = 19;

/// The tables of the audit log's rows, oldest first.
fn audit_tables(data: &Path) -> Vec<PathBuf> {
    let is_audit = |bytes: &[u8]| {
        let text = String::from_utf8_lossy(bytes);
        text.contains("nameaudit") && !text.contains("nameaudit-index")
    };
    let state = data.join("state");
    let tables = files(&state).into_iter().filter(|(_, bytes)| is_audit(bytes));
    tables.map(|(name, _)| state.join(name)).collect()
}

fn flip(path: &Path, offset: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[offset] ^= 4;
    fs::write(path, bytes).unwrap();
}

fn lose_log(data: &Path) {
    fs::remove_dir_all(data.join("raft")).unwrap();
}

/// Restores a directory, and starts on it. Returns where the damaged files are kept.
async fn restore(data: &Path, salvage: Salvage) -> (Opened, PathBuf) {
    let identity = Identity::new(&owner());
    salvage.restore(&identity).unwrap().storage.close();
    let kept = Salvage::finish(data, &identity).unwrap().unwrap();

    let mut store = Storage::open(data, &owner()).unwrap();
    recover(&mut store).await;
    (store, kept)
}

#[tokio::test(flavor = "multi_thread")]
async fn intact_directories_are_read_whole() {
    for fixture in [Fixture::killed().await, Fixture::restarted().await] {
        fs::write(fixture.path().join("snapshots/building-1-1.tmp"), "unfinished").unwrap();

        let salvage = fixture.salvage(fixture.path());
        assert!(!salvage.is_damaged());
        assert_eq!(salvage.replica.view.applied_index(), Some(LAST));
        assert_eq!(salvage.replica.chain.rows, LAST + 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_to_the_audit_log_costs_older_entries_and_never_the_policy() {
    let fixture = Fixture::restarted().await;
    lose_log(fixture.path());

    let tables = audit_tables(fixture.path()).len();
    assert!(tables > 1, "{tables}");
    for table in [0, tables - 1] {
        for part in ["first block", "footer", "file"] {
            let copy = fixture.copy();
            let path = &audit_tables(copy.path())[table];
            match part {
                "first block" => flip(path, 100),
                "footer" => flip(path, fs::read(path).unwrap().len() - 1),
                _file => fs::remove_file(path).unwrap(),
            }

            let salvage = fixture.salvage(copy.path());
            let chain = salvage.replica.chain;
            assert_eq!(salvage.replica.view.applied_index(), Some(LAST), "{table}: {part}");
            assert!(salvage.state_damage.is_some() && chain.from > Revision(1), "{table}: {part}");
            assert!(part != "first block" || chain.rows > 0, "the later entries are intact");

            let (store, kept) = restore(copy.path(), salvage).await;
            fixture.assert_true_state(&store);
            assert_eq!(view(&store).applied_index(), Some(LAST));
            assert_eq!(store.audit.verify(), Ok(chain));
            assert!(file(&kept, "gen-1", "CURRENT").exists());
            assert_eq!(repair::damaged_files(copy.path()), Ok(None), "nothing awaits deletion");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_state_is_found_without_its_pointer_and_despite_a_request_to_rebuild_it() {
    let fixture = Fixture::killed().await;
    lose_log(fixture.path());

    let damages: [fn(&Path); 2] = [
        |data| flip_middle(&data.join("state/current")),
        |data| repair::request_rebuild(data, &Fault::corrupt("audit", "a bad index")).unwrap(),
    ];
    for damage in damages {
        let copy = fixture.copy();
        damage(copy.path());

        let (store, _) = restore(copy.path(), fixture.salvage(copy.path())).await;
        fixture.assert_true_state(&store);
        assert_eq!(view(&store).applied_index(), Some(LAST));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_snapshot_is_the_last_resort_and_the_newer_state_is_kept() {
    let fixture = Fixture::killed().await;
    lose_log(fixture.path());
    flip(&file(fixture.path(), "state", "MANIFEST"), 20);
    let damaged = files(&fixture.path().join("state/gen-1"));

    let salvage = fixture.salvage(fixture.path());
    assert!(salvage.state_damage.is_some() && salvage.replica.log_damage.is_some());

    let (store, kept) = restore(fixture.path(), salvage).await;
    assert_eq!(view(&store).applied_index(), Some(SNAPSHOT));
    assert!(files(file(&kept, "gen-1", "CURRENT").parent().unwrap()) == damaged);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_state_is_needed_until_the_current_one_has_its_history() {
    let fixture = Fixture::killed().await;
    let data = fixture.path();
    repair::request_rebuild(data, &Fault::corrupt("audit", "a bad row")).unwrap();
    let other = fixture.copy();

    let mut store = Storage::open(data, &owner()).unwrap();
    let unmatched = Ok(Some(Revision(LAST + 1)));
    assert_eq!(repair::unmatched_revision(data, &store.audit), unmatched);
    fixture.assert_complete(&mut store).await;
    assert_eq!(repair::unmatched_revision(data, &store.audit), Ok(None));

    // Other changes lead to the same revisions.
    let mut store = Storage::open(other.path(), &owner()).unwrap();
    apply(&mut store, Vec::from_iter((SNAPSHOT + 1..=LAST).map(entry))).await.unwrap();
    assert_eq!(repair::unmatched_revision(other.path(), &store.audit), unmatched);
}
