//! A data directory with every kind of file, and what opening it must yield.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use openraft::storage::{RaftLogReader, RaftSnapshotBuilder};
use tempfile::TempDir;

use crate::tests::*;
use crate::types::{LogId, Vote};
use crate::{
    DirectoryRegistry, IdentityExpectation, Salvage, UsageMark, UsageStore, decode_envelope,
    snapshot,
};

/// The last entry of the log.
pub const LAST: u64 = 59;
/// The grants that the usage data has.
pub const GRANTS: [&str; 3] = ["a", "b", "c"];

type Print = (u64, [u8; 32], [u8; 32], u64, usize, Option<u64>);

/// The directory of a node that was killed, and the states that its log produces.
pub struct Fixture {
    directory: TempDir,
    /// The state after each entry.
    states: BTreeMap<Option<u64>, Print>,
}

pub fn owner() -> IdentityExpectation {
    IdentityExpectation { cluster: "c1".into(), node: 1 }
}

/// A temporary directory, in memory if possible, because the tests sync thousands of files.
pub fn scratch() -> TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap()
}

impl Fixture {
    /// Runs a node three times. Each start moves the earlier writes into table files, and the last
    /// run leaves WALs of more than one block.
    pub async fn killed() -> Self {
        let live = scratch();
        let mut fixture = Self { directory: scratch(), states: BTreeMap::new() };

        let mut store = fixture.run(live.path(), 1, 0..20).await;
        take_snapshot(&mut store).await;
        log(&mut store).purge(log_id(1, 1, 10)).await.unwrap();
        store.storage.close();
        drop(store);

        fixture.run(live.path(), 2, 20..30).await.storage.close();

        let store = fixture.run(live.path(), 3, 30..LAST + 1).await;
        store.storage.flush_to(LAST).await.unwrap();
        copy(live.path(), fixture.directory.path());
        fixture
    }

    /// Starts and stops the node once more, so that only table files hold its data.
    pub async fn restarted() -> Self {
        let fixture = Self::killed().await;
        drop(UsageStore::open(fixture.path(), Tick(NOW)));
        Storage::open(fixture.path(), &owner()).unwrap().storage.close();
        fixture
    }

    async fn run(&mut self, path: &Path, term: u64, entries: std::ops::Range<u64>) -> Opened {
        let mut store = Storage::open(path, &owner()).unwrap();
        self.states.insert(view(&store).applied_index(), print(&view(&store)));
        DirectoryRegistry::start(path, true).unwrap();

        let (mut usage, read) = UsageStore::open(path, Tick(NOW));
        let mark = Some(UsageMark { first: 1, last: 2 });
        usage.write(read.window, [("acme", GRANTS[term as usize - 1], mark)]).unwrap();

        log(&mut store).save_vote(&Vote::new(term, 1)).await.unwrap();
        for index in entries {
            commit(&mut store, vec![long_entry(index)]).await;
            store.storage.persisted_to(index).await.unwrap();
            self.states.insert(Some(index), print(&view(&store)));
        }
        store
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    pub fn copy(&self) -> TempDir {
        let copied = scratch();
        copy(self.path(), copied.path());
        copied
    }

    /// Asserts that a store's state is one that the log has produced.
    pub fn assert_true_state(&self, store: &Opened) {
        let view = view(store);
        assert_eq!(print(&view), self.states[&view.applied_index()], "the state is wrong");
    }

    /// Reads a directory offline. Asserts that the state and its backup are ones that the log has
    /// produced, and that no file is changed.
    pub fn salvage(&self, data: &Path) -> Salvage {
        let before = files(data);
        let salvage = Salvage::read(data).unwrap();
        let view = &salvage.replica.view;
        assert_eq!(print(view), self.states[&view.applied_index()], "the state is wrong");

        let mut backup = Vec::new();
        salvage.replica.write_backup("backup", &mut backup).unwrap();
        let (state, chain) = snapshot::state_of("backup", &*backup).unwrap();
        assert_eq!(content_hash(&state), content_hash(&view.state));
        assert_eq!(chain, salvage.replica.chain);

        assert!(files(data) == before, "reading has changed the directory");
        salvage
    }

    /// Asserts that a store has forgotten neither its vote nor an entry, and applies all entries.
    pub async fn assert_complete(&self, store: &mut Opened) {
        self.assert_true_state(store);

        let mut reader = log(store).get_log_reader().await;
        let vote = RaftLogReader::<TypeConfig>::read_vote(&mut reader).await.unwrap();
        assert_eq!(vote, Some(Vote::new(3, 1)), "the vote is lost");
        assert_eq!(store.storage.log_ends().1, Some(last()), "acknowledged entries are lost");

        log(store).save_committed(Some(last())).await.unwrap();
        recover(store).await;
        assert_eq!(print(&view(store)), self.states[&Some(LAST)], "the state is wrong");
    }
}

fn last() -> LogId {
    log_id(1, 1, LAST)
}

/// An entry of over a kilobyte.
fn long_entry(index: u64) -> Entry {
    let EntryPayload::Normal(payload) = entry(index).payload else { unreachable!() };
    let reason = format!("{index:03} ").repeat(245);
    let envelope =
        Envelope { reason: Some(reason.as_str().into()), ..decode_envelope(&payload).unwrap() };
    Entry { payload: EntryPayload::Normal(encode_envelope(&envelope)), ..entry(index) }
}

pub async fn take_snapshot(store: &mut Opened) {
    let mut builder =
        RaftStateMachine::<TypeConfig>::get_snapshot_builder(&mut store.machine).await;
    RaftSnapshotBuilder::<TypeConfig>::build_snapshot(&mut builder).await.unwrap();
}

/// The contents of the files below a directory, by relative path.
pub fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for path in crate::disk::list(directory).unwrap() {
        let name = Path::new(path.file_name().unwrap());
        if path.is_dir() {
            found.extend(files(&path).into_iter().map(|(below, bytes)| (name.join(below), bytes)));
        } else {
            found.insert(name.to_owned(), fs::read(&path).unwrap());
        }
    }
    found
}

/// The newest file below a directory whose path contains both texts.
pub fn file(directory: &Path, part: &str, kind: &str) -> PathBuf {
    let is_wanted =
        |path: &PathBuf| [part, kind].iter().all(|it| path.to_str().unwrap().contains(it));
    directory.join(files(directory).into_keys().rfind(is_wanted).unwrap())
}

pub fn flip_middle(path: &Path) {
    let mut bytes = fs::read(path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(path, bytes).unwrap();
}

pub fn copy(from: &Path, to: &Path) {
    for (name, bytes) in files(from) {
        fs::create_dir_all(to.join(&name).parent().unwrap()).unwrap();
        fs::write(to.join(name), bytes).unwrap();
    }
}
