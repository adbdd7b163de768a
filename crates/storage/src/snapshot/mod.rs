//! Snapshots: one view in one file. Written to a temporary name, synced, renamed, the directory
//! synced; never over a newer one. Installed whole or not at all. A file that is neither finished
//! nor still wanted goes by itself.

mod build;
pub(crate) mod format;
mod install;
mod receive;

use std::fs::{self, File, OpenOptions};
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
use crate::types::{LogId, Snapshot, SnapshotMeta};
use crate::{disk, failpoint};
pub(crate) use build::{backup, build, is_outdated};
pub(crate) use install::{Installed, install};
pub use receive::Receiving;

/// A finished file: read-only, verified when it was written or received. The handle keeps it
/// readable even when a newer snapshot has taken its place.
#[derive(Clone, Debug)]
pub struct SnapshotFile {
    path: PathBuf,
    file: Arc<File>,
    len: u64,
    digest: [u8; 32],
    meta: SnapshotMeta,
    /// Until it is the present one.
    _temporary: Option<Arc<TemporaryFile>>,
}

impl SnapshotFile {
    /// Where it lies.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Bytes of it.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Always false: a snapshot has a head at least.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// SHA-256 over all but the audit rows, which have their chain.
    pub fn digest(&self) -> [u8; 32] {
        self.digest
    }

    /// The last entry and the membership in it.
    pub fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    /// Bytes from an offset, at most so many; fewer only at the end. Blocks on the disk.
    pub fn read_at(&self, offset: u64, max: usize) -> Result<Bytes, Fault> {
        let left = usize::try_from(self.len.saturating_sub(offset)).unwrap_or(usize::MAX);
        let mut bytes = vec![0; left.min(max)];
        self.file
            .read_exact_at(&mut bytes, offset)
            .map_err(|e| Fault::io(self.path.display().to_string(), &e))?;
        Ok(bytes.into())
    }

    /// Opens a file, and judges it by one of the functions of `format`.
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

/// Judges the bytes of a snapshot, all of them, and says what they hold. For operators, and for
/// fuzzing.
pub fn verify(place: &str, source: impl std::io::Read) -> Result<SnapshotMeta, Fault> {
    let mark = format::read(place, source, &mut |_, _| Ok(()))?.summary.mark;
    Ok(SnapshotMeta { last_log_id: mark.applied, last_membership: mark.membership })
}

/// Judges the bytes of a snapshot, all of them, and gives the state in it, and what its audit log
/// holds.
pub fn state_of(place: &str, source: impl std::io::Read) -> Result<(State, ChainVerdict), Fault> {
    let contents = format::read(place, source, &mut |_, _| Ok(()))?;
    Ok((contents.state, contents.audit))
}

/// Judges the blocks of a snapshot, its digest and the chain of its audit, and says which revision
/// it is of. No state is made.
pub fn revision_of(place: &str, source: impl std::io::Read) -> Result<Revision, Fault> {
    Ok(format::verify(place, source)?.mark.revision)
}

const FINISHED: &str = "snap";
const UNFINISHED: &str = "tmp";

/// How long trouble is told that isn't met again: what is tried again is tried more often.
const FAILURE_REPORTED_FOR: Duration = Duration::from_secs(180);

/// The directory of snapshots: one finished file, and what is on its way.
pub(crate) struct SnapshotStore {
    directory: PathBuf,
    /// What is wrong with the newest file, if it was damaged or unreadable when the directory was
    /// opened, and the index of the last entry in it. The file stays there until the next is
    /// finished, and counts as none.
    pub(crate) damaged: Option<(Option<u64>, Fault)>,
    /// Read on Raft's threads, so without a lock.
    current: ArcSwapOption<SnapshotFile>,
    /// Held while a file takes the place of the present one.
    adopting: Mutex<()>,
    /// Bytes that the next will have at least: those of the last, or as far as one came that didn't
    /// fit.
    expected_bytes: AtomicU64,
    last_failure: Mutex<Option<(Instant, Fault)>>,
}

fn newer(a: &SnapshotMeta, b: &SnapshotMeta) -> bool {
    a.last_log_id > b.last_log_id
}

/// A file that is on its way. It goes with the last who has it, unless it has got its final name.
#[derive(Debug)]
struct TemporaryFile(PathBuf);

impl TemporaryFile {
    /// Makes one, under a name in a directory that nobody else has.
    fn create(directory: &Path, what: &str) -> Result<(Self, File), Fault> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let n = NEXT.fetch_add(1, Ordering::Relaxed);
        let path = directory.join(format!("{what}-{}-{n}.{UNFINISHED}", std::process::id()));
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
    /// Opens the directory: removes what was not finished, judges the newest of what was, removes the
    /// rest. Whoever receives the file judges also the chain of the audit in it.
    pub(crate) fn open(directory: &Path) -> Result<Self, Fault> {
        disk::make_folder(directory)?;
        let fault = |e| Fault::io(directory.display().to_string(), &e);
        let mut finished = Vec::new();
        for entry in fs::read_dir(directory).map_err(fault)? {
            let path = entry.map_err(fault)?.path();
            match path.extension().and_then(|e| e.to_str()) {
                Some(UNFINISHED) => fs::remove_file(&path).map_err(fault)?,
                Some(FINISHED) => finished.push(path),
                Some(_) | None => {}
            }
        }
        finished.sort_by_key(|path| last_index(path));
        let (mut found, mut damaged) = (None, None);
        if let Some(newest) = finished.pop() {
            match SnapshotFile::open(&newest, |place, file| format::verify_blocks(place, file)) {
                Ok(file) => {
                    finished.iter().try_for_each(fs::remove_file).map_err(fault)?;
                    found = Some(file);
                }
                // The disk may also fail to read it, and what is damaged may look like a newer
                // version's.
                Err(fault)
                    if matches!(
                        fault.kind,
                        FaultKind::Corrupt | FaultKind::Io | FaultKind::Newer
                    ) =>
                {
                    damaged = Some((last_index(&newest), fault))
                }
                Err(fault) => return Err(fault),
            }
        }
        Ok(Self {
            directory: directory.to_owned(),
            damaged,
            expected_bytes: AtomicU64::new(found.as_ref().map_or(0, SnapshotFile::len)),
            current: ArcSwapOption::from_pointee(found),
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

    fn expected_bytes(&self) -> u64 {
        self.expected_bytes.load(Ordering::Relaxed)
    }

    fn raise_expected_bytes(&self, bytes: u64) {
        self.expected_bytes.fetch_max(bytes, Ordering::Relaxed);
    }

    /// Notes that a snapshot couldn't be written or received, and will be tried again.
    pub(crate) fn record_failure(&self, fault: &Fault) {
        tracing::warn!(place = fault.place, cause = fault.cause, "snapshot failed, will retry");
        *self.last_failure.lock() = Some((Instant::now(), fault.clone()));
    }

    /// What was noted lately, unless a snapshot was adopted since.
    pub(crate) fn recent_failure(&self) -> Option<Fault> {
        let last_failure = self.last_failure.lock();
        last_failure
            .as_ref()
            .filter(|(at, _)| at.elapsed() < FAILURE_REPORTED_FOR)
            .map(|(_, fault)| fault.clone())
    }

    /// Makes a finished file the present one, unless one is that is as new; the present one
    /// afterwards.
    pub(crate) fn adopt(&self, file: SnapshotFile) -> Result<SnapshotFile, Fault> {
        let _turn = self.adopting.lock();
        let current = self.current_file();
        if let Some(current) = &current
            && !newer(&file.meta, &current.meta)
        {
            return Ok(current.clone());
        }
        let file = if file.path.parent() == Some(self.directory.as_path()) {
            file
        } else {
            self.copy(&file)?
        };
        let to = self.directory.join(name(file.meta.last_log_id));
        failpoint::at("rename.before");
        if let Err(fault) = disk::publish(file.path(), &to) {
            remove(&to);
            return Err(fault);
        }
        failpoint::at("rename.after");
        let file = SnapshotFile { path: to, _temporary: None, ..file };
        self.expected_bytes.store(file.len, Ordering::Relaxed);
        self.current.store(Some(Arc::new(file.clone())));
        *self.last_failure.lock() = None;
        // The one before, and one that was damaged. Whoever still sends it holds it open.
        let others =
            fs::read_dir(&self.directory).into_iter().flatten().flatten().map(|entry| entry.path());
        others
            .filter(|path| *path != file.path && path.extension().is_some_and(|e| e == FINISHED))
            .for_each(|path| remove(&path));
        Ok(file)
    }

    fn copy(&self, file: &SnapshotFile) -> Result<SnapshotFile, Fault> {
        let (temporary, mut to) = TemporaryFile::create(&self.directory, "copy")?;
        let fault = |e| Fault::io(temporary.0.display().to_string(), &e);
        let mut from = File::open(file.path()).map_err(fault)?;
        std::io::copy(&mut from, &mut to).and_then(|_| to.sync_all()).map_err(fault)?;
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

fn name(id: Option<LogId>) -> String {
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

/// The index in a name: that of the last entry in the file.
fn last_index(path: &Path) -> Option<u64> {
    path.file_name()?.to_str()?.split('-').next()?.parse().ok()
}

fn remove(path: &Path) {
    if let Err(error) = fs::remove_file(path)
        && error.kind() != std::io::ErrorKind::NotFound
    {
        // Removed at the next start.
        tracing::warn!(path = %path.display(), %error, "cannot remove an obsolete snapshot");
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use super::*;
    use crate::sample;

    /// Raft's threads ask for it, and adopting takes as long as the disk does.
    #[test]
    fn the_present_snapshot_is_had_while_the_next_is_adopted() {
        let directory = tempfile::tempdir().unwrap();
        let store = Arc::new(SnapshotStore::open(&directory.path().join("snapshots")).unwrap());
        // Who reads this file waits until somebody writes to it.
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
