//! The bookkeeping of repairs: requesting and counting them, and keeping the damaged files.
//!
//! The state, the snapshot and the usage data are derived, so a node rebuilds them. The Raft log
//! and the vote are not, and a node that may have lost part of them does not start.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use crate::disk;
use crate::fault::Fault;
use crate::snapshot::{self, SnapshotFile};

/// The directory that keeps damaged files until their repair has succeeded.
const DAMAGED: &str = "damaged";
/// The file that makes the next start rebuild the state. It holds the reason.
const REQUEST: &str = "rebuild";

/// A part of a data directory that a node can rebuild.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// The state's database, with the audit log.
    State,
    /// The current snapshot.
    Snapshot,
    /// The grant usage data.
    Usage,
}

impl Part {
    /// Every part.
    pub const ALL: [Self; 3] = [Self::State, Self::Snapshot, Self::Usage];

    /// The name in logs and metrics, which must not change.
    pub fn name(self) -> &'static str {
        match self {
            Self::State => "state",
            Self::Snapshot => "snapshot",
            Self::Usage => "usage",
        }
    }

    /// How often this process has repaired the part.
    pub fn repairs(self) -> u64 {
        self.counter().load(Ordering::Relaxed)
    }

    /// Logs and counts a repair.
    pub(crate) fn record_repair(self, damage: &Fault) {
        self.counter().fetch_add(1, Ordering::Relaxed);
        tracing::warn!(
            part = self.name(),
            place = damage.place,
            cause = damage.cause,
            "repaired damaged data: check the disk"
        );
    }

    fn counter(self) -> &'static AtomicU64 {
        static STATE: AtomicU64 = AtomicU64::new(0);
        static SNAPSHOT: AtomicU64 = AtomicU64::new(0);
        static USAGE: AtomicU64 = AtomicU64::new(0);
        match self {
            Self::State => &STATE,
            Self::Snapshot => &SNAPSHOT,
            Self::Usage => &USAGE,
        }
    }
}

/// Makes the next start rebuild the state, whose damage that start may not notice by itself.
pub(crate) fn request_rebuild(directory: &Path, damage: &Fault) -> Result<(), Fault> {
    let reason = format!("{}: {}", damage.place, damage.cause);
    disk::write_atomically(&directory.join(REQUEST), reason.as_bytes())
}

/// The damage for which a rebuild of the state was requested, if one was.
pub fn requested_rebuild(directory: &Path) -> Result<Option<Fault>, Fault> {
    let Some(reason) = disk::read_if_exists(&directory.join(REQUEST))? else { return Ok(None) };
    let place = directory.display().to_string();
    Ok(Some(Fault::corrupt(place, String::from_utf8_lossy(&reason)).in_state()))
}

#[cfg(feature = "rocksdb")]
pub(crate) fn clear_request(directory: &Path) -> Result<(), Fault> {
    disk::remove_and_sync(directory, REQUEST)
}

/// Makes a verified file the snapshot from which the next start rebuilds the state. The others are
/// set aside afterwards, so that a crash never leaves the directory without one.
pub fn replace_snapshot(directory: &Path, file: &SnapshotFile) -> Result<(), Fault> {
    let path = snapshot::directory(directory).join(snapshot::file_name(file.meta().last_log_id));
    disk::publish(file.path(), &path)?;

    let mut others = disk::list(&snapshot::directory(directory))?;
    others.retain(|other| snapshot::is_finished(other) && *other != path);
    set_aside(directory, &others)
}

/// Converts the file with which release 9dcfe096 requests a rebuild without its own snapshot.
#[cfg(feature = "rocksdb")]
pub(crate) fn migrate_request(directory: &Path) -> Result<(), Fault> {
    let request = directory.join("outvoted");
    if !disk::exists(&request)? {
        return Ok(());
    }

    set_aside_snapshots(directory)?;
    disk::publish(&request, &directory.join(REQUEST))
}

/// Keeps the snapshots of a data directory from being used for a rebuild.
#[cfg(feature = "rocksdb")]
pub(crate) fn set_aside_snapshots(directory: &Path) -> Result<(), Fault> {
    let mut snapshots = disk::list(&snapshot::directory(directory))?;
    snapshots.retain(|path| snapshot::is_finished(path));
    set_aside(directory, &snapshots)
}

/// Moves files or directories into a new subdirectory of `damaged`.
pub(crate) fn set_aside(directory: &Path, paths: &[PathBuf]) -> Result<(), Fault> {
    if paths.is_empty() {
        return Ok(());
    }

    let target = disk::unused_path(|n| directory.join(DAMAGED).join(n.to_string()))?.1;
    disk::create_directory(&target)?;
    disk::sync_directory(directory)?;

    paths.iter().try_for_each(|path| {
        disk::publish(path, &target.join(path.file_name().unwrap_or_default()))
    })
}

/// The directory with the damaged files of earlier repairs, if there are any.
pub fn damaged_files(directory: &Path) -> Result<Option<PathBuf>, Fault> {
    let damaged = directory.join(DAMAGED);
    Ok(disk::exists(&damaged)?.then_some(damaged))
}

/// The revision of a state among the damaged files that has changes which the current one lacks. A
/// state that is too damaged to tell its revision cannot be salvaged either.
#[cfg(feature = "rocksdb")]
pub fn unmatched_revision(
    directory: &Path,
    audit: &crate::AuditReader,
) -> Result<Option<bailiwick_model::ids::Revision>, Fault> {
    for repair in disk::list(&directory.join(DAMAGED))?.iter().filter(|path| path.is_dir()) {
        let parts = disk::list(repair)?;
        for mark in parts.iter().filter_map(|part| crate::state::load::peek_watermark(part)) {
            let has_other_history =
                audit.head_at(mark.revision)?.is_some_and(|head| head != mark.history);
            if has_other_history || !audit.has_reached(mark.revision) {
                return Ok(Some(mark.revision));
            }
        }
    }
    Ok(None)
}

/// Deletes the damaged files of earlier repairs.
pub fn delete_damaged_files(directory: &Path) -> Result<(), Fault> {
    disk::remove_directory(&directory.join(DAMAGED))
}
