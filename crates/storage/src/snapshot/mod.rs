//! Snapshot files, and the directory that holds the latest one. A snapshot is written under a
//! temporary name, synced and then renamed, and never replaces a newer one.
//!
//! `build` writes a snapshot, `receive` accepts one from the leader, `install` turns it into the
//! state, and `format` defines the bytes.

mod build;
pub(crate) mod format;
mod install;
mod receive;

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use arc_swap::ArcSwapOption;
use bailiwick_model::ids::Revision;
use bailiwick_model::state::State;
use bytes::Bytes;
use parking_lot::Mutex;

use crate::chain::ChainVerdict;
use crate::fault::{Fault, FaultKind};
use crate::repair::Part;
use crate::types::{LogId, Snapshot, SnapshotMeta};
use crate::{disk, failpoint};
pub(crate) use build::{backup, build, is_outdated};
#[cfg(feature = "rocksdb")]
pub(crate) use install::populate;
pub(crate) use install::{Installed, install};
pub use receive::Receiving;

/// A complete, read-only snapshot file. The open handle keeps it readable after a newer snapshot
/// has replaced it.
#[derive(Clone, Debug)]
pub struct SnapshotFile {
    path: PathBuf,
    file: Arc<File>,
    len: u64,
    digest: [u8; 32],
    meta: SnapshotMeta,
    /// Deletes the file with the last clone, unless it has become the current snapshot.
    _temporary: Option<Arc<TemporaryFile>>,
}

impl SnapshotFile {
    /// The file's path, which may since have been deleted.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The size in bytes.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Always `false`, because a snapshot has at least a header.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The SHA-256 of the state. The audit rows are covered by their hash chain instead.
    pub fn digest(&self) -> [u8; 32] {
        self.digest
    }

    /// The last entry and the membership that the snapshot includes.
    pub fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    /// Reads `max` bytes at `offset`, or fewer at the end of the file. Blocks on the disk.
    pub fn read_at(&self, offset: u64, max: usize) -> Result<Bytes, Fault> {
        let left = usize::try_from(self.len.saturating_sub(offset)).unwrap_or(usize::MAX);
        let mut bytes = vec![0; left.min(max)];
        self.file
            .read_exact_at(&mut bytes, offset)
            .map_err(|e| Fault::io(self.path.display().to_string(), &e))?;
        Ok(bytes.into())
    }

    /// Opens a file, and verifies it with one of the functions of `format`.
    pub(crate) fn open(
        path: &Path,
        verify: impl FnOnce(&str, &File) -> Result<format::Summary, Fault>,
    ) -> Result<Self, Fault> {
        let place = path.display().to_string();
        let file = File::open(path).map_err(|e| Fault::io(&place, &e))?;
        let len = file.metadata().map_err(|e| Fault::io(&place, &e))?.len();

        let summary = verify(&place, &file)?;
        let meta = SnapshotMeta {
            last_log_id: summary.mark.applied,
            last_membership: summary.mark.membership,
        };
        Ok(Self {
            path: path.to_owned(),
            file: Arc::new(file),
            len,
            digest: summary.digest,
            meta,
            _temporary: None,
        })
    }
}

/// Verifies a whole snapshot, and returns its metadata.
pub fn verify(place: &str, source: impl io::Read) -> Result<SnapshotMeta, Fault> {
    let mark = format::read(place, source, &mut |_, _| Ok(()))?.summary.mark;
    Ok(SnapshotMeta { last_log_id: mark.applied, last_membership: mark.membership })
}

/// Verifies a whole snapshot, and returns its state and a summary of its audit log.
pub fn state_of(place: &str, source: impl io::Read) -> Result<(State, ChainVerdict), Fault> {
    let contents = format::read(place, source, &mut |_, _| Ok(()))?;
    Ok((contents.state, contents.audit))
}

/// Verifies a snapshot's blocks, digest and hash chain without building its state, and returns its
/// revision.
pub fn revision_of(place: &str, source: impl io::Read) -> Result<Revision, Fault> {
    Ok(format::verify(place, source)?.mark.revision)
}

/// The directory of a data directory's snapshots.
pub fn directory(data: &Path) -> PathBuf {
    data.join("snapshots")
}

const FINISHED: &str = "snap";
const UNFINISHED: &str = "tmp";

/// How long a failure is reported unless it recurs. Retries are more frequent than this, so a
/// lasting failure is reported continuously.
const FAILURE_REPORTED_FOR: Duration = Duration::from_secs(180);

/// The snapshot directory, which holds the current snapshot and any temporary files.
pub(crate) struct SnapshotStore {
    directory: PathBuf,
    /// The damage to the newest file, until the next snapshot replaces it. A file that was already
    /// damaged at startup is not the current one.
    damage: Mutex<Option<Fault>>,
    /// Lock-free, because Raft's threads read it.
    current: ArcSwapOption<SnapshotFile>,
    /// Serialises [`Self::adopt`].
    adopting: Mutex<()>,
    /// The expected size of the next snapshot: that of the current one, or what a later attempt
    /// wrote if that is more.
    expected_bytes: AtomicU64,
    last_failure: Mutex<Option<(Instant, Fault)>>,
}

/// Deletes a temporary file when dropped. That has no effect after the file has been renamed.
#[derive(Debug)]
struct TemporaryFile(PathBuf);

impl TemporaryFile {
    /// Creates a file with a unique name.
    fn create(directory: &Path, prefix: &str) -> Result<(Self, File), Fault> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let n = NEXT.fetch_add(1, Ordering::Relaxed);
        let path = directory.join(format!("{prefix}-{}-{n}.{UNFINISHED}", std::process::id()));

        let file = OpenOptions::new().read(true).write(true).create_new(true).open(&path);
        let file = file.map_err(|e| Fault::io(path.display().to_string(), &e))?;
        Ok((Self(path), file))
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        remove(&self.0);
    }
}

impl SnapshotStore {
    /// Opens the directory, and cleans up after a crash. It verifies the newest snapshot except for
    /// its hash chain, which takes long and which any receiver of the file verifies.
    pub(crate) fn open(directory: &Path) -> Result<Self, Fault> {
        disk::create_directory(directory)?;
        let io_fault = |e: io::Error| Fault::io(directory.display().to_string(), &e);

        let mut finished = remove_unfinished(directory).map_err(io_fault)?;
        finished.sort_by_key(|path| last_index(path));

        let mut current = None;
        let mut damage = None;
        if let Some(newest) = finished.pop() {
            match SnapshotFile::open(&newest, |place, file| format::verify_blocks(place, file)) {
                Ok(file) => {
                    // A crash in `adopt` can leave the previous snapshot behind.
                    finished.iter().try_for_each(fs::remove_file).map_err(io_fault)?;
                    current = Some(file);
                }
                Err(fault) if is_damage(&fault) => damage = Some(warn_of_damage(fault)),
                Err(fault) => return Err(fault),
            }
        }

        Ok(Self {
            directory: directory.to_owned(),
            damage: Mutex::new(damage),
            expected_bytes: AtomicU64::new(current.as_ref().map_or(0, SnapshotFile::len)),
            current: ArcSwapOption::from_pointee(current),
            adopting: Mutex::default(),
            last_failure: Mutex::default(),
        })
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(crate) fn current_file(&self) -> Option<SnapshotFile> {
        self.current.load().as_deref().cloned()
    }

    pub(crate) fn current(&self) -> Option<Snapshot> {
        self.current_file().map(|file| Snapshot { meta: file.meta.clone(), snapshot: file })
    }

    /// The current snapshot, unless a new one that ends at `last` should replace it.
    fn covering(&self, last: Option<LogId>) -> Option<SnapshotFile> {
        let current = self.current_file()?;
        let is_same = current.meta.last_log_id == last;
        (current.meta.last_log_id > last || (is_same && !self.is_damaged())).then_some(current)
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.damage.lock().is_some()
    }

    /// Reads the current snapshot's file, and records any damage.
    pub(crate) fn verify(&self) {
        let Some(file) = self.current_file().filter(|_| !self.is_damaged()) else { return };
        let verified = SnapshotFile::open(&file.path, |place, file| format::verify(place, file));
        let Err(fault) = verified else { return };

        // A newer snapshot may have replaced the file meanwhile.
        let _guard = self.adopting.lock();
        if self.current_file().is_some_and(|current| Arc::ptr_eq(&current.file, &file.file)) {
            *self.damage.lock() = Some(warn_of_damage(fault));
        }
    }

    fn expected_bytes(&self) -> u64 {
        self.expected_bytes.load(Ordering::Relaxed)
    }

    fn raise_expected_bytes(&self, bytes: u64) {
        self.expected_bytes.fetch_max(bytes, Ordering::Relaxed);
    }

    /// Records that a snapshot could not be written or received, and will be retried.
    pub(crate) fn record_failure(&self, fault: &Fault) {
        tracing::warn!(place = fault.place, cause = fault.cause, "snapshot failed, will retry");
        *self.last_failure.lock() = Some((Instant::now(), fault.clone()));
    }

    /// The last failure, if it is recent and no snapshot has been adopted since.
    pub(crate) fn recent_failure(&self) -> Option<Fault> {
        let last_failure = self.last_failure.lock();
        last_failure
            .as_ref()
            .filter(|(at, _)| at.elapsed() < FAILURE_REPORTED_FOR)
            .map(|(_, fault)| fault.clone())
    }

    /// Makes a synced file the current snapshot, unless the current one is intact and as new.
    /// Returns the snapshot that is current afterwards.
    pub(crate) fn adopt(&self, file: SnapshotFile) -> Result<SnapshotFile, Fault> {
        let _guard = self.adopting.lock();
        if let Some(current) = self.covering(file.meta.last_log_id) {
            return Ok(current);
        }

        // A rename is atomic only within one file system.
        let file = if file.path.parent() == Some(self.directory.as_path()) {
            file
        } else {
            self.copy(&file)?
        };

        // After a crash before the rename, the next start deletes the temporary file and keeps the
        // previous snapshot. After a later crash, it keeps this one and deletes the previous one.
        let path = self.directory.join(file_name(file.meta.last_log_id));
        failpoint::at("rename.before");
        if let Err(fault) = disk::publish(file.path(), &path) {
            remove(&path);
            return Err(fault);
        }
        failpoint::at("rename.after");

        let file = SnapshotFile { path, _temporary: None, ..file };
        self.expected_bytes.store(file.len, Ordering::Relaxed);
        self.current.store(Some(Arc::new(file.clone())));
        *self.last_failure.lock() = None;

        self.remove_snapshots_except(&file.path);
        if let Some(damage) = self.damage.lock().take() {
            Part::Snapshot.record_repair(&damage);
        }
        Ok(file)
    }

    /// Deletes the previous snapshot and any corrupt one. A transfer that is in progress continues
    /// through its open handle.
    fn remove_snapshots_except(&self, keep: &Path) {
        let Ok(entries) = fs::read_dir(&self.directory) else { return };
        for path in entries.flatten().map(|entry| entry.path()) {
            if path.as_path() != keep && is_finished(&path) {
                remove(&path);
            }
        }
    }

    /// Copies a file into this directory under a temporary name, and syncs and verifies the copy.
    fn copy(&self, file: &SnapshotFile) -> Result<SnapshotFile, Fault> {
        let (temporary, mut to) = TemporaryFile::create(&self.directory, "copy")?;
        let fault = |e| Fault::io(temporary.0.display().to_string(), &e);
        let mut from = File::open(file.path()).map_err(fault)?;
        io::copy(&mut from, &mut to).and_then(|_| to.sync_all()).map_err(fault)?;

        let copied = SnapshotFile::open(&temporary.0, |place, file| format::verify(place, file))?;
        if copied.digest != file.digest {
            return Err(Fault::new(
                FaultKind::Corrupt,
                temporary.0.display().to_string(),
                "the copy does not match the original",
            ));
        }
        Ok(SnapshotFile { _temporary: Some(Arc::new(temporary)), ..copied })
    }
}

/// Deletes the temporary files that a previous process left. Returns the finished snapshots.
fn remove_unfinished(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut finished = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        match path.extension().and_then(|e| e.to_str()) {
            Some(UNFINISHED) => fs::remove_file(&path)?,
            Some(FINISHED) => finished.push(path),
            Some(_) | None => {}
        }
    }
    Ok(finished)
}

/// Whether a fault in reading a snapshot may be due to damage. A bad sector is an I/O error, and a
/// corrupt version number looks like a newer format.
fn is_damage(fault: &Fault) -> bool {
    matches!(fault.kind, FaultKind::Corrupt | FaultKind::Io | FaultKind::Newer)
}

fn warn_of_damage(fault: Fault) -> Fault {
    tracing::warn!(
        place = fault.place,
        cause = fault.cause,
        "ignoring a corrupt or unreadable snapshot: a new one will replace it"
    );
    fault
}

pub(crate) fn is_finished(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == FINISHED)
}

pub(crate) fn file_name(id: Option<LogId>) -> String {
    match id {
        Some(id) => {
            format!(
                "{:020}-{:020}-{:020}.{FINISHED}",
                id.index, id.leader_id.term, id.leader_id.node_id
            )
        }
        None => format!("empty.{FINISHED}"),
    }
}

/// Parses the index of a snapshot's last entry from its file name.
fn last_index(path: &Path) -> Option<u64> {
    path.file_name()?.to_str()?.split('-').next()?.parse().ok()
}

fn remove(path: &Path) {
    if let Err(error) = fs::remove_file(path)
        && error.kind() != io::ErrorKind::NotFound
    {
        // The next start removes it.
        tracing::warn!(path = %path.display(), %error, "cannot remove an obsolete snapshot");
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use super::*;
    use crate::sample;

    /// Raft's threads read the current snapshot, so they must not wait for the disk.
    #[test]
    fn the_present_snapshot_is_had_while_the_next_is_adopted() {
        let directory = tempfile::tempdir().unwrap();
        let store = Arc::new(SnapshotStore::open(&directory.path().join("snapshots")).unwrap());
        // Opening a FIFO blocks until the other end is opened.
        let path = directory.path().join("slow");
        assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
        let meta =
            SnapshotMeta { last_log_id: Some(sample::log_id(1, 1, 9)), ..SnapshotMeta::default() };
        let file = Arc::new(File::open("/dev/null").unwrap());
        let slow = SnapshotFile {
            path: path.clone(),
            file,
            len: 0,
            digest: [0; 32],
            meta,
            _temporary: None,
        };
        let adopting = thread::spawn({
            let store = store.clone();
            move || store.adopt(slow)
        });
        while fs::read_dir(store.directory()).unwrap().count() == 0 {
            assert!(!adopting.is_finished());
            thread::yield_now();
        }

        let (tx, rx) = mpsc::channel();
        thread::spawn(move || tx.send(store.current_file().is_none()));
        let current = rx.recv_timeout(Duration::from_secs(30));
        fs::write(&path, b"no snapshot").unwrap();
        assert!(adopting.join().unwrap().is_err());
        assert_eq!(current, Ok(true));
    }
}
