//! The bookkeeping of repairs: requesting and counting them, and keeping the damaged files.
//!
//! The state, the snapshot and the usage data are derived, so a node rebuilds them. The Raft log
//! and the vote are not, and a node that may have lost part of them does not start.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::disk;
use crate::fault::Fault;
use crate::snapshot::{self, SnapshotFile};

/// The directory that keeps damaged files until their repair has succeeded.
const DAMAGED: &str = "damaged";
/// The file that makes the next start rebuild the state. It holds the reason.
const REQUEST: &str = "rebuild";
/// Like [`REQUEST`], for a state that differs from the other nodes'. Its snapshot may differ too.
const OUTVOTED: &str = "outvoted";

/// Whether this process has found the file [`OUTVOTED`].
static WAS_OUTVOTED: AtomicBool = AtomicBool::new(false);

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

/// Makes the next start rebuild the state without the node's own snapshot.
pub(crate) fn record_outvoted(directory: &Path, reason: &str) -> Result<(), Fault> {
    disk::write_atomically(&directory.join(OUTVOTED), reason.as_bytes())
}

/// Sets an outvoted node's snapshot aside, and then requests an ordinary rebuild.
#[cfg(feature = "rocksdb")]
pub(crate) fn prepare_if_outvoted(directory: &Path) -> Result<(), Fault> {
    if !disk::exists(&directory.join(OUTVOTED))? {
        return Ok(());
    }
    WAS_OUTVOTED.store(true, Ordering::Relaxed);

    set_aside_snapshots(directory)?;
    disk::publish(&directory.join(OUTVOTED), &directory.join(REQUEST))
}

/// Whether this process has rebuilt the state because the other nodes had outvoted it.
pub fn was_outvoted() -> bool {
    WAS_OUTVOTED.load(Ordering::Relaxed)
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

/// Makes a snapshot from a peer the one from which the next start rebuilds the state.
pub fn replace_snapshot(directory: &Path, received: &SnapshotFile) -> Result<(), Fault> {
    set_aside_snapshots(directory)?;
    let name = snapshot::file_name(received.meta().last_log_id);
    disk::publish(received.path(), &snapshot::directory(directory).join(name))
}

/// Keeps the snapshots of a data directory from being used for a rebuild.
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

/// Deletes the damaged files of earlier repairs.
pub fn delete_damaged_files(directory: &Path) -> Result<(), Fault> {
    disk::remove_directory(&directory.join(DAMAGED))
}
