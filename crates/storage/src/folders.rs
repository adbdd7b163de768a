//! Which data directory each node of the cluster runs on. A node that comes back on another directory, or
//! on an older copy of its own, has forgotten what it voted for and what it acknowledged: the
//! others know it by this, and don't let it take part.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, fs};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::codec::{frame, strict};
use crate::disk;
use crate::fault::{Fault, FaultKind};

/// The file's name in a data directory.
const FILE: &str = "folders";
const VERSION: u16 = 1;

/// Starts whose numbers a directory keeps, and tells.
const NONCES_KEPT: usize = 256;

/// A data directory at one of its starts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Folder {
    /// Chosen by chance when it was first served from.
    id: String,
    /// How often a node has started on it.
    starts: u64,
    /// Numbers chosen by chance at each start, the last one at the end. A directory and its copy have
    /// the same up to the moment when the copy was made, and others from then on.
    #[serde(default)]
    numbers: Vec<u32>,
}

impl Folder {
    /// Reads `ID.STARTS.NUMBERS`. The numbers are in hex, with `-` between them; older nodes tell
    /// none.
    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('.');
        let (id, starts) = (parts.next()?, parts.next()?.parse().ok()?);
        let numbers =
            parts.next().unwrap_or_default().split('-').filter(|number| !number.is_empty());
        Some(Self {
            id: id.to_owned(),
            starts,
            numbers: numbers
                .map(|number| u32::from_str_radix(number, 16))
                .collect::<Result<_, _>>()
                .ok()?,
        })
    }

    /// Whether this is the directory that was met before, at the same start or a later one.
    fn continues(&self, met: &Self) -> bool {
        let Some(since) =
            self.starts.checked_sub(met.starts).and_then(|since| usize::try_from(since).ok())
        else {
            return false;
        };
        match (met.numbers.last(), self.numbers.iter().rev().nth(since)) {
            (Some(met), Some(told)) => met == told,
            (None, _) | (_, None) => true,
        }
    }
}

impl fmt::Display for Folder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let numbers: Vec<String> =
            self.numbers.iter().map(|number| format!("{number:x}")).collect();
        write!(f, "{}.{}.{}", self.id, self.starts, numbers.join("-"))
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Record {
    own: Folder,
    /// The directory's inode: a copy has another.
    inode: u64,
    /// The other nodes', as they were last met.
    others: BTreeMap<u64, Folder>,
    /// Whether another node has refused this one for having forgotten something.
    #[serde(default)]
    refused: bool,
    /// Why the state in this directory can't be right.
    #[serde(default)]
    wrong: Option<String>,
    /// The incarnation of the cluster in which each of the others was met; none before it had a
    /// state.
    #[serde(default)]
    incarnations: BTreeMap<u64, u64>,
}

impl Record {
    /// The directory that a node was last met on, for one that is in this incarnation. Who was met
    /// before the cluster was restored is another node than now.
    fn known(&self, node: u64, own: u64) -> Option<&Folder> {
        let is_of_before = self.incarnations.get(&node).is_some_and(|met| *met != own);
        self.others.get(&node).filter(|_| !is_of_before)
    }
}

fn read(file: &Path) -> Result<Option<Record>, Fault> {
    let place = file.display().to_string();
    disk::read_if_there(file)?
        .map(|bytes| strict::from_slice(&place, frame::unwrap(&place, VERSION, &bytes)?.1))
        .transpose()
}

/// The data folders of this node and of those that it has met.
#[derive(Debug)]
pub struct Folders {
    file: PathBuf,
    own: String,
    record: Mutex<Record>,
    /// Whether `record` has changes that are not on disk.
    is_dirty: AtomicBool,
    /// Held while the file is written. `record` is not, so readers never wait for the disk.
    writing: Mutex<()>,
}

impl Folders {
    /// Counts a start on a directory. One that was copied is refused, unless it is said to have been
    /// `moved` whole.
    pub fn start(directory: &Path, moved: bool) -> Result<Self, Fault> {
        let file = directory.join(FILE);
        let inode = fs::metadata(directory)
            .map_err(|e| Fault::io(directory.display().to_string(), &e))?
            .ino();
        let mut record = match read(&file)? {
            Some(record) => record,
            None => Record {
                own: Folder {
                    id: format!("{:032x}", rand::random::<u128>()),
                    starts: 0,
                    numbers: Vec::new(),
                },
                inode,
                others: BTreeMap::new(),
                refused: false,
                wrong: None,
                incarnations: BTreeMap::new(),
            },
        };
        if record.inode != inode && !moved {
            let told = "this data directory was copied or moved. An older copy lacks writes that \
                the node has acknowledged: remove the node, and add it under an unused node ID. \
                If the whole directory was moved while the node was stopped, start once with \
                --moved";
            return Err(Fault::new(FaultKind::Stranger, directory.display().to_string(), told));
        }
        if record.refused && !moved {
            let told = "another node has refused this data directory: it is an older copy that \
                lacks writes that this node has acknowledged. Start the node on its original data \
                directory, or remove it and add it under an unused node ID";
            return Err(Fault::new(FaultKind::Stranger, directory.display().to_string(), told));
        }
        (record.inode, record.refused) = (inode, false);
        record.own.starts += 1;
        record.own.numbers.push(rand::random());
        let surplus = record.own.numbers.len().saturating_sub(NONCES_KEPT);
        record.own.numbers.drain(..surplus);
        disk::write_whole(&file, &encode(&record))?;
        Ok(Self {
            file,
            own: record.own.to_string(),
            record: Mutex::new(record),
            is_dirty: AtomicBool::new(false),
            writing: Mutex::new(()),
        })
    }

    /// Why the state in a stopped node's directory can't be right, if a majority of the nodes has
    /// found so.
    pub fn wrong_in(directory: &Path) -> Result<Option<String>, Fault> {
        Ok(read(&directory.join(FILE))?.and_then(|record| record.wrong))
    }

    /// Forgets all of it, for a cluster that starts again on a stopped node's directory: none of the
    /// others that it tells of is in that cluster.
    pub fn forget(directory: &Path) -> Result<(), Fault> {
        let file = directory.join(FILE);
        match fs::remove_file(&file) {
            Ok(()) => disk::sync_folder(directory),
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(()),
            Err(e) => Err(Fault::io(file.display().to_string(), &e)),
        }
    }

    /// This node's, as it tells the others.
    pub fn own(&self) -> &str {
        &self.own
    }

    /// Why the state in this directory can't be right, if a majority of the nodes has found so.
    pub fn wrong(&self) -> Option<String> {
        self.record.lock().wrong.clone()
    }

    /// Notes why the state can't be right, or that it is. The node must know when it starts again.
    pub fn set_wrong(&self, why: Option<&str>) -> Result<(), Fault> {
        let previous = std::mem::replace(&mut self.record.lock().wrong, why.map(str::to_owned));
        if previous.as_deref() != why {
            self.is_dirty.store(true, Ordering::Release);
        }
        self.flush()
    }

    /// Notes that another node has refused this one for having forgotten something, so that it
    /// doesn't try until it is let in.
    pub fn refused(&self) -> Result<(), Fault> {
        self.record.lock().refused = true;
        self.is_dirty.store(true, Ordering::Release);
        self.flush()
    }

    /// Whether [`Self::flush`] has anything to write or to wait for.
    pub fn needs_flush(&self) -> bool {
        self.is_dirty.load(Ordering::Acquire) || self.writing.is_locked()
    }

    /// Writes what [`Self::meet`] has learned. Blocks until the disk has synced it.
    pub fn flush(&self) -> Result<(), Fault> {
        let _writing = self.writing.lock();
        if !self.is_dirty.swap(false, Ordering::AcqRel) {
            return Ok(());
        }
        let bytes = encode(&self.record.lock());
        disk::write_whole(&self.file, &bytes)
            .inspect_err(|_| self.is_dirty.store(true, Ordering::Release))
    }

    /// The nodes whose data directory this node has seen. `own` is its incarnation.
    pub fn known_nodes(&self, own: u64) -> Vec<u64> {
        let record = self.record.lock();
        record.others.keys().copied().filter(|node| record.known(*node, own).is_some()).collect()
    }

    /// Whether another node says that it has started again since it was met, on the directory that it
    /// had. A copy of its disk says the same. `own` is the incarnation that this node is in.
    pub fn has_started_again(&self, node: u64, told: &str, own: u64) -> bool {
        let Some(theirs) = Folder::parse(told) else { return false };
        let record = self.record.lock();
        record.known(node, own).is_some_and(|known| {
            known.id == theirs.id && known.starts < theirs.starts && theirs.continues(known)
        })
    }

    /// Takes in what another node says of its directory. Refuses one that has forgotten something,
    /// with what to do. The incarnations of the cluster are this node's and the other's, 0 for one
    /// without a state.
    ///
    /// Never touches the disk: call [`Self::flush`] afterwards.
    pub fn meet(&self, node: u64, told: &str, (own, its): (u64, u64)) -> Result<(), String> {
        let Some(mut theirs) = Folder::parse(told) else { return Ok(()) };
        let mut record = self.record.lock();
        let what = match record.known(node, own) {
            Some(known) if known.id != theirs.id => "a different data directory than before",
            Some(known) if !theirs.continues(known) => "an older copy of its data directory",
            Some(known) if known.starts == theirs.starts => return Ok(()),
            Some(_) | None => {
                theirs.numbers = theirs.numbers.pop().into_iter().collect();
                record.others.insert(node, theirs);
                match its {
                    0 => record.incarnations.remove(&node),
                    its => record.incarnations.insert(node, its),
                };
                self.is_dirty.store(true, Ordering::Release);
                return Ok(());
            }
        };
        Err(format!(
            "node {node} is running on {what}, and has lost writes that it acknowledged: start it \
             on its original data directory, or remove it (`bailiwick cluster remove {node}`) and \
             add it under an unused node ID"
        ))
    }
}

fn encode(record: &Record) -> Vec<u8> {
    frame::wrap(VERSION, &strict::to_named(record))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn started(directory: &Path) -> Folders {
        Folders::start(directory, false).unwrap()
    }

    #[test]
    fn a_node_that_comes_back_on_another_folder_or_an_older_copy_is_refused() {
        let [ours, theirs, empty] = [0; 3].map(|_| tempfile::tempdir().unwrap());
        let first = started(theirs.path()).own().to_owned();
        let second = started(theirs.path()).own().to_owned();
        let us = started(ours.path());
        assert_eq!(us.meet(2, &first, (1, 1)), Ok(()));
        assert_eq!(us.meet(2, &second, (1, 1)), Ok(()));
        us.flush().unwrap();
        for us in [us, started(ours.path())] {
            assert!(us.meet(2, &first, (1, 1)).unwrap_err().contains("an older copy"));
            assert!(
                us.meet(2, started(empty.path()).own(), (1, 1))
                    .unwrap_err()
                    .contains("a different data directory")
            );
            assert_eq!(us.meet(2, &second, (1, 1)), Ok(()), "the one that it had");
            assert_eq!(us.meet(3, &first, (1, 1)), Ok(()), "another node");
            assert_eq!(us.meet(2, "", (1, 1)), Ok(()), "one that doesn't say");
        }
    }

    #[test]
    fn a_copy_is_refused_however_often_either_has_started() {
        let [ours, theirs] = [0; 2].map(|_| tempfile::tempdir().unwrap());
        let us = started(ours.path());
        assert_eq!(us.meet(2, started(theirs.path()).own(), (1, 1)), Ok(()));
        let copy = fs::read(theirs.path().join(FILE)).unwrap();
        for starts in 1..4 {
            for _ in 0..starts {
                assert_eq!(us.meet(2, started(theirs.path()).own(), (1, 1)), Ok(()));
            }
            let original = fs::read(theirs.path().join(FILE)).unwrap();
            fs::write(theirs.path().join(FILE), &copy).unwrap();
            for _ in 0..2 * starts {
                assert!(
                    us.meet(2, started(theirs.path()).own(), (1, 1))
                        .unwrap_err()
                        .contains("an older copy")
                );
            }
            fs::write(theirs.path().join(FILE), original).unwrap();
        }
        for _ in 0..2 * NONCES_KEPT {
            started(theirs.path());
        }
        assert_eq!(
            us.meet(2, started(theirs.path()).own(), (1, 1)),
            Ok(()),
            "it has started often while nobody met it"
        );
    }

    #[test]
    fn who_was_refused_does_not_start_again_unless_it_is_said_to_be_whole() {
        let directory = tempfile::tempdir().unwrap();
        started(directory.path()).refused().unwrap();
        let fault = Folders::start(directory.path(), false).unwrap_err();
        assert!(
            fault.kind == FaultKind::Stranger && fault.to_string().contains("has refused"),
            "{fault}"
        );
        Folders::start(directory.path(), true).unwrap();
        started(directory.path());
    }

    #[test]
    fn a_cluster_that_begins_anew_on_a_folder_starts_there_whoever_refused_it() {
        let directory = tempfile::tempdir().unwrap();
        started(directory.path()).refused().unwrap();
        Folders::forget(directory.path()).unwrap();
        started(directory.path());
        Folders::forget(&directory.path().join("new")).unwrap();
    }

    #[test]
    fn a_later_start_is_told_from_the_one_that_is_known() {
        let [ours, theirs] = [0; 2].map(|_| tempfile::tempdir().unwrap());
        let us = started(ours.path());
        let [first, second] = [0; 2].map(|_| started(theirs.path()).own().to_owned());
        assert!(!us.has_started_again(2, &first, 1), "never met");
        us.meet(2, &first, (1, 1)).unwrap();
        assert!(
            us.has_started_again(2, &second, 1)
                && !us.has_started_again(2, &first, 1)
                && !us.has_started_again(2, "", 1)
        );
        assert!(!us.has_started_again(2, us.own(), 1), "another directory");
        us.meet(2, &second, (1, 1)).unwrap();
        assert!(
            !us.has_started_again(2, &second, 1) && !us.has_started_again(2, &first, 1),
            "an older copy"
        );
    }

    #[test]
    fn a_copy_starts_only_if_it_is_said_to_have_been_moved() {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let own = started(from.path()).own().to_owned();
        fs::copy(from.path().join(FILE), to.path().join(FILE)).unwrap();
        let fault = Folders::start(to.path(), false).unwrap_err();
        assert!(
            fault.kind == FaultKind::Stranger && fault.to_string().contains("--moved"),
            "{fault}"
        );
        assert_ne!(Folders::start(to.path(), true).unwrap().own(), own);
        started(to.path());
    }

    #[test]
    fn who_was_met_before_the_cluster_was_restored_is_another_node_now() {
        let [ours, old, new] = [0; 3].map(|_| tempfile::tempdir().unwrap());
        let (us, old, new) = (started(ours.path()), started(old.path()), started(new.path()));
        // This node has no state yet, and one that is left over from before speaks to it first.
        assert_eq!(us.meet(3, old.own(), (0, 7)), Ok(()));
        assert_eq!(us.meet(3, new.own(), (0, 0)), Ok(()));
        assert_eq!(us.meet(4, old.own(), (0, 7)), Ok(()));
        assert_eq!(us.meet(4, new.own(), (9, 0)), Ok(()));
        assert!(us.meet(3, old.own(), (9, 0)).unwrap_err().contains("a different data directory"));
        // When a cluster begins, no node has a state.
        assert_eq!(us.meet(2, old.own(), (0, 0)), Ok(()));
        assert!(us.meet(2, new.own(), (9, 9)).unwrap_err().contains("a different data directory"));
    }

    #[test]
    fn meeting_a_peer_does_not_wait_for_a_write_in_progress() {
        let [ours, theirs] = [0; 2].map(|_| tempfile::tempdir().unwrap());
        let (us, peer) = (started(ours.path()), started(theirs.path()));
        let on_disk = || fs::read(ours.path().join(FILE)).unwrap();
        let (before, hung_write) = (on_disk(), us.writing.lock());
        assert_eq!(us.meet(2, peer.own(), (1, 1)), Ok(()));
        assert_eq!((us.wrong(), on_disk()), (None, before.clone()));
        drop(hung_write);
        assert!(us.needs_flush());
        us.flush().unwrap();
        assert!(!us.needs_flush() && on_disk() != before);
    }

    #[test]
    fn a_wrong_state_is_known_to_be_so_at_the_next_start() {
        let directory = tempfile::tempdir().unwrap();
        started(directory.path()).set_wrong(Some("its history differs")).unwrap();
        let again = started(directory.path());
        assert_eq!(again.wrong().as_deref(), Some("its history differs"));
        assert_eq!(Folders::wrong_in(directory.path()).unwrap(), again.wrong());
        again.set_wrong(None).unwrap();
        assert_eq!(started(directory.path()).wrong(), None);
    }
}
