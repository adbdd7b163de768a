//! The file `folders`, which records the data directory on which each node was last seen. A node
//! that restarts on another directory, or on an older copy of its own, has lost its vote and the
//! entries that it acknowledged. Its peers detect that from this record, and refuse it.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, fs};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::codec::{frame, strict};
use crate::disk;
use crate::fault::{Fault, FaultKind, REPLACE_OR_RECOVER};

/// The file's name in a data directory.
const FILE: &str = "folders";
const VERSION: u16 = 1;
/// The file that holds the alarm of an unsettled difference from a peer's history. It is not a
/// field of the record, which the preceding release decodes strictly.
const DISPUTE: &str = "dispute";

/// The number of recent starts whose nonces a node keeps and sends to its peers.
const NONCES_KEPT: usize = 256;

/// Identifies a data directory as of one start of its node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct DirectoryVersion {
    /// A random ID, generated at the first start.
    id: String,
    /// How often a node has started on it.
    starts: u64,
    /// A random nonce for each recent start, oldest first. A directory and its copy share those
    /// from before the copy was made, and no later ones.
    #[serde(default)]
    numbers: Vec<u32>,
}

impl DirectoryVersion {
    /// Parses `ID.STARTS.NONCES`, where the nonces are in hex and separated by `-`.
    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('.');
        let id = parts.next()?.to_owned();
        let starts = parts.next()?.parse().ok()?;
        let numbers = parts
            .next()?
            .split('-')
            .filter(|number| !number.is_empty())
            .map(|number| u32::from_str_radix(number, 16).ok())
            .collect::<Option<Vec<u32>>>()?;
        Some(Self { id, starts, numbers })
    }

    /// Counts a start, and generates its nonce.
    fn count_start(&mut self) {
        self.starts += 1;
        self.numbers.push(rand::random());

        let surplus = self.numbers.len().saturating_sub(NONCES_KEPT);
        self.numbers.drain(..surplus);
    }

    /// Whether this directory's history includes the start at which `known` was seen.
    fn continues(&self, known: &Self) -> bool {
        let Some(starts_since) = self.starts.checked_sub(known.starts) else { return false };
        let Ok(starts_since) = usize::try_from(starts_since) else { return false };

        match (known.numbers.last(), self.numbers.iter().rev().nth(starts_since)) {
            (Some(expected), Some(reported)) => expected == reported,
            // The record predates nonces, or the peer no longer keeps the nonce of that start.
            (None, _) | (_, None) => true,
        }
    }
}

impl fmt::Display for DirectoryVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let numbers: Vec<String> =
            self.numbers.iter().map(|number| format!("{number:x}")).collect();
        write!(f, "{}.{}.{}", self.id, self.starts, numbers.join("-"))
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Record {
    own: DirectoryVersion,
    /// The directory's inode number, which differs in a copy.
    inode: u64,
    /// The directory on which each peer was last seen.
    others: BTreeMap<u64, DirectoryVersion>,
    /// Whether a peer has refused this node for having lost acknowledged writes.
    #[serde(default)]
    refused: bool,
    /// Why this node's state is known to have diverged from the majority's.
    #[serde(default)]
    wrong: Option<String>,
    /// The incarnation of the cluster in which each peer was last seen. A peer that had no state
    /// has no entry.
    #[serde(default)]
    incarnations: BTreeMap<u64, u64>,
}

impl Record {
    fn new(inode: u64) -> Self {
        let id = format!("{:032x}", rand::random::<u128>());
        Self {
            own: DirectoryVersion { id, starts: 0, numbers: Vec::new() },
            inode,
            others: BTreeMap::new(),
            refused: false,
            wrong: None,
            incarnations: BTreeMap::new(),
        }
    }

    /// Refuses a directory that may be an older copy. `inode` is its current inode number.
    fn check_not_copied(&self, directory: &Path, inode: u64) -> Result<(), Fault> {
        if self.inode != inode {
            let cause = "this data directory was copied or moved. If it is the node's latest data, \
                or if every node's directory was restored from copies of the same moment, start \
                once with --moved. If it is an older copy, it lacks writes that the node has \
                acknowledged";
            return Err(Fault::new(FaultKind::Outdated, directory.display().to_string(), cause));
        }

        if self.refused {
            let cause = "another node has refused this data directory: it is an older copy that \
                lacks writes that this node has acknowledged. Start the node on its original data \
                directory, if that still exists";
            return Err(Fault::new(FaultKind::Outdated, directory.display().to_string(), cause));
        }
        Ok(())
    }

    /// The directory on which a peer was last seen. A record from another incarnation is ignored,
    /// because the ID names a different node after a restore.
    fn known(&self, node: u64, incarnation: u64) -> Option<&DirectoryVersion> {
        let is_obsolete = self.incarnations.get(&node).is_some_and(|seen| *seen != incarnation);
        self.others.get(&node).filter(|_| !is_obsolete)
    }

    /// Records a peer's directory. `incarnation` is 0 if the peer has no state.
    fn set_known(&mut self, node: u64, mut directory: DirectoryVersion, incarnation: u64) {
        // Later comparisons need only the latest nonce.
        directory.numbers = directory.numbers.pop().into_iter().collect();
        self.others.insert(node, directory);

        if incarnation == 0 {
            self.incarnations.remove(&node);
        } else {
            self.incarnations.insert(node, incarnation);
        }
    }
}

fn read(file: &Path) -> Result<Option<Record>, Fault> {
    let place = file.display().to_string();
    disk::read_if_exists(file)?
        .map(|bytes| strict::from_slice(&place, frame::unwrap(&place, VERSION, &bytes)?.1))
        .transpose()
}

/// The data directories of this node and of the peers that it has seen.
#[derive(Debug)]
pub struct DirectoryRegistry {
    directory: PathBuf,
    own: String,
    record: Mutex<Record>,
    /// Whether `record` has changes that are not on disk.
    is_dirty: AtomicBool,
    /// Held while the file is written. `record` is not, so readers never wait for the disk.
    writing: Mutex<()>,
}

impl DirectoryRegistry {
    /// Records a start on a data directory. A copied or previously refused directory is an error,
    /// unless the operator states that it was `moved` intact.
    pub fn start(directory: &Path, moved: bool) -> Result<Self, Fault> {
        let file = directory.join(FILE);
        let inode = fs::metadata(directory)
            .map_err(|e| Fault::io(directory.display().to_string(), &e))?
            .ino();
        let mut record = read(&file)?.unwrap_or_else(|| Record::new(inode));

        if !moved {
            record.check_not_copied(directory, inode)?;
        }
        record.inode = inode;
        record.refused = false;

        // The start is durable before any peer learns of it. Otherwise, after a crash, the peers
        // would know a nonce that this directory lacks, and refuse it as a copy.
        record.own.count_start();
        disk::write_atomically(&file, &encode(&record))?;

        Ok(Self {
            directory: directory.to_owned(),
            own: record.own.to_string(),
            record: Mutex::new(record),
            is_dirty: AtomicBool::new(false),
            writing: Mutex::new(()),
        })
    }

    /// Why the state of a stopped node has diverged, if a majority of the nodes found that it has.
    pub fn divergence_in(directory: &Path) -> Result<Option<String>, Fault> {
        Ok(read(&directory.join(FILE))?.and_then(|record| record.wrong))
    }

    /// Whether [`Self::start`] would refuse a data directory.
    pub fn is_refused(directory: &Path) -> bool {
        let inode = fs::metadata(directory).map_or(0, |found| found.ino());
        let is_copied = |record: Record| record.check_not_copied(directory, inode).is_err();
        read(&directory.join(FILE)).map_or(true, |record| record.is_some_and(is_copied))
    }

    /// Deletes the record of a stopped node whose directory is to start a new cluster, to which
    /// none of the recorded peers belongs.
    pub fn delete(directory: &Path) -> Result<(), Fault> {
        disk::remove_and_sync(directory, FILE)?;
        disk::remove_and_sync(directory, DISPUTE)
    }

    /// The description of this node's directory that is sent to its peers.
    pub fn own(&self) -> &str {
        &self.own
    }

    /// Why this node's state has diverged, if a majority of the nodes found that it has.
    pub fn divergence(&self) -> Option<String> {
        self.record.lock().wrong.clone()
    }

    /// Durably records why the state has diverged, or clears that record.
    pub fn set_divergence(&self, why: Option<&str>) -> Result<(), Fault> {
        let previous = std::mem::replace(&mut self.record.lock().wrong, why.map(str::to_owned));
        if previous.as_deref() != why {
            self.is_dirty.store(true, Ordering::Release);
        }
        self.flush()
    }

    /// The difference from a peer's history that no quorum has settled, if there is one.
    pub fn dispute(&self) -> Result<Option<String>, Fault> {
        let bytes = disk::read_if_exists(&self.directory.join(DISPUTE))?;
        Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// Durably records such a difference, or that it is settled.
    pub fn set_dispute(&self, alarm: Option<&str>) -> Result<(), Fault> {
        match alarm {
            Some(alarm) => disk::write_atomically(&self.directory.join(DISPUTE), alarm.as_bytes()),
            None => disk::remove_and_sync(&self.directory, DISPUTE),
        }
    }

    /// Durably records that a peer has refused this directory. [`Self::start`] then refuses it too,
    /// so that the node does not keep trying until some peer admits it.
    pub fn record_refusal(&self) -> Result<(), Fault> {
        self.record.lock().refused = true;
        self.is_dirty.store(true, Ordering::Release);
        self.flush()
    }

    /// Whether [`Self::flush`] has anything to write or to wait for.
    pub fn needs_flush(&self) -> bool {
        self.is_dirty.load(Ordering::Acquire) || self.writing.is_locked()
    }

    /// Writes what [`Self::verify_peer`] has recorded, and blocks until it is synced. After a crash before
    /// that, the next start knows each peer only as of the previous flush.
    pub fn flush(&self) -> Result<(), Fault> {
        let _writing = self.writing.lock();
        if !self.is_dirty.swap(false, Ordering::AcqRel) {
            return Ok(());
        }

        let bytes = encode(&self.record.lock());
        disk::write_atomically(&self.directory.join(FILE), &bytes)
            .inspect_err(|_| self.is_dirty.store(true, Ordering::Release))
    }

    /// The peers whose data directory this node has seen. `incarnation` is this node's.
    pub fn known_nodes(&self, incarnation: u64) -> Vec<u64> {
        let record = self.record.lock();
        let nodes = record.others.keys().copied();
        nodes.filter(|node| record.known(*node, incarnation).is_some()).collect()
    }

    /// Whether a peer reports a later start on the directory on which it was last seen. A clone of
    /// its disk reports the same. `incarnation` is this node's.
    pub fn has_restarted(&self, node: u64, reported: &str, incarnation: u64) -> bool {
        let Some(theirs) = DirectoryVersion::parse(reported) else { return false };
        let record = self.record.lock();
        record.known(node, incarnation).is_some_and(|known| {
            known.id == theirs.id && known.starts < theirs.starts && theirs.continues(known)
        })
    }

    /// Verifies and records the directory that a peer reports. If the peer has lost acknowledged
    /// writes, returns a message with the remedy. The incarnation of a node without a state is 0.
    ///
    /// Never touches the disk: call [`Self::flush`] afterwards.
    pub fn verify_peer(
        &self,
        node: u64,
        reported: &str,
        (own_incarnation, peer_incarnation): (u64, u64),
    ) -> Result<(), String> {
        let Some(theirs) = DirectoryVersion::parse(reported) else { return Ok(()) };

        let mut record = self.record.lock();
        let mismatch = match record.known(node, own_incarnation) {
            Some(known) if known.id != theirs.id => "a different data directory than before",
            Some(known) if !theirs.continues(known) => "an older copy of its data directory",
            Some(known) if known.starts == theirs.starts => return Ok(()),
            Some(_) | None => {
                record.set_known(node, theirs, peer_incarnation);
                self.is_dirty.store(true, Ordering::Release);
                return Ok(());
            }
        };

        Err(format!(
            "node {node} is running on {mismatch}, and has lost writes that it acknowledged: start \
             it on its original data directory. If that is lost, {REPLACE_OR_RECOVER}"
        ))
    }
}

fn encode(record: &Record) -> Vec<u8> {
    frame::wrap(VERSION, &strict::to_named(record))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn started(directory: &Path) -> DirectoryRegistry {
        DirectoryRegistry::start(directory, false).unwrap()
    }

    #[test]
    fn a_node_that_comes_back_on_another_directory_or_an_older_copy_is_refused() {
        let [ours, theirs, empty] = [0; 3].map(|_| tempfile::tempdir().unwrap());
        let first = started(theirs.path()).own().to_owned();
        let second = started(theirs.path()).own().to_owned();
        let us = started(ours.path());
        assert_eq!(us.verify_peer(2, &first, (1, 1)), Ok(()));
        assert_eq!(us.verify_peer(2, &second, (1, 1)), Ok(()));
        us.flush().unwrap();
        for us in [us, started(ours.path())] {
            assert!(us.verify_peer(2, &first, (1, 1)).unwrap_err().contains("an older copy"));
            assert!(
                us.verify_peer(2, started(empty.path()).own(), (1, 1))
                    .unwrap_err()
                    .contains("a different data directory")
            );
            assert_eq!(us.verify_peer(2, &second, (1, 1)), Ok(()), "the one that it had");
            assert_eq!(us.verify_peer(3, &first, (1, 1)), Ok(()), "another node");
            assert_eq!(us.verify_peer(2, "", (1, 1)), Ok(()), "one that doesn't say");
        }
    }

    #[test]
    fn a_copy_is_refused_however_often_either_has_started() {
        let [ours, theirs] = [0; 2].map(|_| tempfile::tempdir().unwrap());
        let us = started(ours.path());
        assert_eq!(us.verify_peer(2, started(theirs.path()).own(), (1, 1)), Ok(()));
        let copy = fs::read(theirs.path().join(FILE)).unwrap();
        for starts in 1..4 {
            for _ in 0..starts {
                assert_eq!(us.verify_peer(2, started(theirs.path()).own(), (1, 1)), Ok(()));
            }
            let original = fs::read(theirs.path().join(FILE)).unwrap();
            fs::write(theirs.path().join(FILE), &copy).unwrap();
            for _ in 0..2 * starts {
                assert!(
                    us.verify_peer(2, started(theirs.path()).own(), (1, 1))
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
            us.verify_peer(2, started(theirs.path()).own(), (1, 1)),
            Ok(()),
            "it has started often while nobody met it"
        );
    }

    #[test]
    fn who_was_refused_does_not_start_again_unless_it_is_said_to_be_whole() {
        let directory = tempfile::tempdir().unwrap();
        started(directory.path()).record_refusal().unwrap();
        let fault = DirectoryRegistry::start(directory.path(), false).unwrap_err();
        assert!(
            fault.kind == FaultKind::Outdated && fault.to_string().contains("has refused"),
            "{fault}"
        );
        DirectoryRegistry::start(directory.path(), true).unwrap();
        started(directory.path());
    }

    #[test]
    fn a_cluster_that_begins_anew_on_a_directory_starts_there_whoever_refused_it() {
        let directory = tempfile::tempdir().unwrap();
        started(directory.path()).record_refusal().unwrap();
        DirectoryRegistry::delete(directory.path()).unwrap();
        started(directory.path());
        DirectoryRegistry::delete(&directory.path().join("new")).unwrap();
    }

    #[test]
    fn a_later_start_is_told_from_the_one_that_is_known() {
        let [ours, theirs] = [0; 2].map(|_| tempfile::tempdir().unwrap());
        let us = started(ours.path());
        let [first, second] = [0; 2].map(|_| started(theirs.path()).own().to_owned());
        assert!(!us.has_restarted(2, &first, 1), "never met");
        us.verify_peer(2, &first, (1, 1)).unwrap();
        assert!(
            us.has_restarted(2, &second, 1)
                && !us.has_restarted(2, &first, 1)
                && !us.has_restarted(2, "", 1)
        );
        assert!(!us.has_restarted(2, us.own(), 1), "another directory");
        us.verify_peer(2, &second, (1, 1)).unwrap();
        assert!(
            !us.has_restarted(2, &second, 1) && !us.has_restarted(2, &first, 1),
            "an older copy"
        );
    }

    #[test]
    fn a_copy_starts_only_if_it_is_said_to_have_been_moved() {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let own = started(from.path()).own().to_owned();
        fs::copy(from.path().join(FILE), to.path().join(FILE)).unwrap();
        let fault = DirectoryRegistry::start(to.path(), false).unwrap_err();
        assert!(
            fault.kind == FaultKind::Outdated && fault.to_string().contains("--moved"),
            "{fault}"
        );
        assert_ne!(DirectoryRegistry::start(to.path(), true).unwrap().own(), own);
        started(to.path());
    }

    #[test]
    fn who_was_met_before_the_cluster_was_restored_is_another_node_now() {
        let [ours, old, new] = [0; 3].map(|_| tempfile::tempdir().unwrap());
        let (us, old, new) = (started(ours.path()), started(old.path()), started(new.path()));
        // This node has no state yet, and one that is left over from before speaks to it first.
        assert_eq!(us.verify_peer(3, old.own(), (0, 7)), Ok(()));
        assert_eq!(us.verify_peer(3, new.own(), (0, 0)), Ok(()));
        assert_eq!(us.verify_peer(4, old.own(), (0, 7)), Ok(()));
        assert_eq!(us.verify_peer(4, new.own(), (9, 0)), Ok(()));
        assert!(
            us.verify_peer(3, old.own(), (9, 0))
                .unwrap_err()
                .contains("a different data directory")
        );
        // When a cluster begins, no node has a state.
        assert_eq!(us.verify_peer(2, old.own(), (0, 0)), Ok(()));
        assert!(
            us.verify_peer(2, new.own(), (9, 9))
                .unwrap_err()
                .contains("a different data directory")
        );
    }

    #[test]
    fn meeting_a_peer_does_not_wait_for_a_write_in_progress() {
        let [ours, theirs] = [0; 2].map(|_| tempfile::tempdir().unwrap());
        let (us, peer) = (started(ours.path()), started(theirs.path()));
        let on_disk = || fs::read(ours.path().join(FILE)).unwrap();
        let (before, hung_write) = (on_disk(), us.writing.lock());
        assert_eq!(us.verify_peer(2, peer.own(), (1, 1)), Ok(()));
        assert_eq!((us.divergence(), on_disk()), (None, before.clone()));
        drop(hung_write);
        assert!(us.needs_flush());
        us.flush().unwrap();
        assert!(!us.needs_flush() && on_disk() != before);
    }

    #[test]
    fn a_wrong_state_is_known_to_be_so_at_the_next_start() {
        let directory = tempfile::tempdir().unwrap();
        started(directory.path()).set_divergence(Some("its history differs")).unwrap();
        let again = started(directory.path());
        assert_eq!(again.divergence().as_deref(), Some("its history differs"));
        assert_eq!(DirectoryRegistry::divergence_in(directory.path()).unwrap(), again.divergence());
        again.set_divergence(None).unwrap();
        assert_eq!(started(directory.path()).divergence(), None);
    }
}
