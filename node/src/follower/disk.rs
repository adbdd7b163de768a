//! A follower's data directory: the parts as they were received, and one file that names them.
//!
//! That file is replaced atomically after the parts are synced, so a power loss leaves either the
//! old copy or the new one.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use bailiwick_policy::report::projection::assemble;
use bailiwick_policy::state::State;
use bailiwick_rpc::signed::Signed;
use bailiwick_storage::codec::{frame, strict};
use bailiwick_storage::{
    Fault, create_directory, read_if_exists, sync_directory, write_atomically,
};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::calls::Stored;
use super::clock::Anchor;
use super::source::Held;
use crate::error::BoxError;
use crate::lease::{Hash, Lease, Marks, Packed, Update};

/// The start of every file name. Other files in the directory are never touched.
const PREFIX: &str = "bailiwick-copy-";
const LEASE: &str = "lease";
/// The unreported calls. A release that records none deletes this file like an unused part.
const CALLS: &str = "calls";
/// A build that applies blocks gives this file a length of one. Earlier builds empty it.
const LOCK: &str = "follower.lock";
const VERSION: u16 = 1;

pub struct Disk {
    directory: PathBuf,
    _lock: File,
}

#[derive(Serialize, Deserialize)]
struct Record {
    lease: Signed,
    anchor: Anchor,
    /// The uses that have not been reported.
    marks: Marks,
}

impl Disk {
    /// Creates and locks the directory. The kernel releases the lock if the process dies.
    pub fn open(directory: &Path) -> Result<Self, BoxError> {
        create_directory(directory).map_err(without_remedy)?;

        let failed =
            |cause: &dyn std::fmt::Display| format!("cannot use `data` {directory:?}: {cause}");
        let lock = File::options().create(true).append(true).open(directory.join(LOCK));
        let lock = lock.map_err(|error| failed(&error))?;
        lock.try_lock().map_err(|_| failed(&"another follower is using it"))?;
        lock.set_len(1).map_err(|error| failed(&error))?;

        Ok(Self { directory: directory.to_owned(), _lock: lock })
    }

    /// Reads what was saved last, without verifying it.
    pub fn load(&self) -> Result<Option<(Update, Anchor, Marks)>, BoxError> {
        let Some(Record { lease, anchor, marks }) = read_record(&self.directory)? else {
            return Ok(None);
        };

        // Every file is a candidate. Verification picks the parts by hash, and so ignores whatever
        // an interrupted save has left.
        let parts = self
            .files()?
            .iter()
            .map(|file| Ok(fs::read(file)?.into()))
            .collect::<io::Result<_>>()?;
        Ok(Some((Update { lease, parts }, anchor, marks)))
    }

    /// Reads the anchor that was saved last. [`Self::load`] reports a damaged one.
    pub fn saved_anchor(&self) -> Option<Anchor> {
        Some(read_record(&self.directory).ok()??.anchor)
    }

    /// Saves a copy, and deletes all older parts. A damaged part is written again.
    pub fn save(&self, Held { copy, anchor }: &Held, marks: &Marks) -> Result<(), BoxError> {
        // Parts are named by their hashes, so a new one never replaces an old one. After a crash
        // here, the old record and its parts are intact, and the next start uses the old copy.
        let mut kept = vec![self.file(LEASE), self.file(CALLS)];
        for part in &copy.parts {
            let file = self.file(&hex::encode(part.hash.as_slice()));
            if !fs::read(&file).is_ok_and(|stored| stored == part.bytes) {
                write_atomically(&file, &part.bytes).map_err(without_remedy)?;
            }
            kept.push(file);
        }

        // This is the commit point: once the record is replaced, the next start uses the new copy.
        let record =
            Record { lease: copy.signed.clone(), anchor: anchor.clone(), marks: marks.clone() };
        let bytes = frame::wrap(VERSION, &strict::to_named(&record));
        write_atomically(&self.file(LEASE), &bytes).map_err(without_remedy)?;

        // A crash here leaves unused parts, which the next save deletes.
        self.delete_except(&kept)
    }

    /// Reads the unreported calls that were saved last.
    pub fn load_calls(&self) -> Result<Option<Stored>, BoxError> {
        let bytes = read_if_exists(&self.file(CALLS)).map_err(without_remedy)?;
        let Some(bytes) = bytes else { return Ok(None) };

        let (_version, payload) = frame::unwrap(CALLS, VERSION, &bytes).map_err(without_remedy)?;
        Ok(Some(rmp_serde::from_slice(payload)?))
    }

    /// Replaces the unreported calls. They are deleted with the copy.
    pub fn save_calls(&self, calls: &Stored) -> Result<(), BoxError> {
        let bytes = frame::wrap(VERSION, &rmp_serde::to_vec(calls)?);
        Ok(write_atomically(&self.file(CALLS), &bytes).map_err(without_remedy)?)
    }

    /// Deletes all records and parts except `kept`, in no particular order. If a crash interrupts
    /// the deletion of a whole copy, the next start finds no record, or one with a missing part,
    /// and waits for a new copy. Until the directory is synced, a power loss can restore the files.
    pub fn delete_except(&self, kept: &[PathBuf]) -> Result<(), BoxError> {
        let mut files = self.files()?;
        files.retain(|file| !kept.contains(file));
        if !files.is_empty() {
            files.iter().try_for_each(fs::remove_file)?;
            sync_directory(&self.directory).map_err(without_remedy)?;
        }
        Ok(())
    }

    /// Whether no file of a copy is left.
    pub fn is_empty(&self) -> bool {
        self.files().is_ok_and(|files| files.is_empty())
    }

    fn file(&self, name: &str) -> PathBuf {
        file_in(&self.directory, name)
    }

    fn files(&self) -> io::Result<Vec<PathBuf>> {
        let entries = fs::read_dir(&self.directory)?.collect::<io::Result<Vec<_>>>()?;
        let own = entries.iter().filter(|it| it.file_name().to_string_lossy().starts_with(PREFIX));
        Ok(own.map(fs::DirEntry::path).collect())
    }
}

/// Whether the build that last ran in a directory applies blocks.
pub fn applies_blocks(directory: &Path) -> bool {
    directory.join(LOCK).metadata().is_ok_and(|lock| lock.len() > 0)
}

/// Reads the copy of a follower that may be running. It serves to look up names, never to decide.
pub fn read_unverified(directory: &Path) -> Result<State, BoxError> {
    let no_copy =
        || format!("{directory:?} holds no copy of the policy: give the follower's `data`");
    let record = read_record(directory)?.ok_or_else(no_copy)?;
    let lease: Lease = strict::from_slice(LEASE, &record.lease.message)?;
    let terms = lease.terms.ok_or_else(no_copy)?;

    let read_part = |hash: Hash| {
        let bytes = fs::read(file_in(directory, &hex::encode(hash.as_slice())));
        let part = bytes.and_then(|bytes| Packed::from(Bytes::from(bytes)).unpack());
        part.map_err(|error| {
            format!("cannot read the copy ({error}): retry, in case it was updated")
        })
    };
    let [common, local] = terms.parts.map(read_part);
    Ok(assemble([&common?, &local?], lease.position.revision, lease.clock))
}

fn read_record(directory: &Path) -> Result<Option<Record>, BoxError> {
    let bytes = read_if_exists(&file_in(directory, LEASE)).map_err(without_remedy)?;
    let Some(bytes) = bytes else { return Ok(None) };

    let record =
        frame::unwrap(LEASE, VERSION, &bytes).and_then(|(_, it)| strict::from_slice(LEASE, it));
    Ok(Some(record.map_err(|it| format!("the lease is damaged: {}", it.cause))?))
}

/// A fault's remedy is for a node, which can be restarted at any time.
fn without_remedy(fault: Fault) -> String {
    format!("{}: {}", fault.place, fault.cause)
}

fn file_in(directory: &Path, name: &str) -> PathBuf {
    directory.join(format!("{PREFIX}{name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_without_its_record_is_not_a_deleted_copy() {
        let directory = tempfile::tempdir().unwrap();
        let disk = Disk::open(directory.path()).unwrap();

        fs::write(disk.file("0a"), "users").unwrap();
        assert!(disk.load().unwrap().is_none() && !disk.is_empty());

        disk.delete_except(&[]).unwrap();
        assert!(disk.is_empty());
    }
}
