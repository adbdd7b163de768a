//! Restores a damaged data directory from its own backup, in order to form a new cluster from it.
//!
//! The identity file is deleted first and written last. After a crash, the node therefore cannot
//! rejoin its cluster with a log that has lost something, and the restore can be repeated.

use std::fs::{self, File};
use std::io::BufWriter;
use std::path::{Path, PathBuf};

use super::{Replica, Salvage};
use crate::data_directory::DataDirectory;
use crate::engine::{Batch, Database, Engine, RocksEngine, Space};
use crate::fault::Fault;
use crate::identity::{self, Identity};
use crate::open::Opened;
use crate::snapshot::{self, SnapshotFile, format};
use crate::{create, disk, keys, log, repair};

impl Salvage {
    /// Opens the directory for writing, after replacing its damaged parts. The result must begin a
    /// new incarnation, and [`Self::finish`] must follow.
    pub fn restore(self, owner: &Identity) -> Result<Opened, Fault> {
        if self.is_damaged() {
            self.replace_damaged_parts()?;
        }

        let Self { replica, directory, lock, .. } = self;
        drop(replica);
        let data = DataDirectory { path: directory, identity: owner.clone(), lock: lock.into() };
        data.open_or_rebuild()
    }

    /// Lets `owner` start on a restored directory. Returns where the replaced files are kept. They
    /// may hold changes that could not be verified, so the node never deletes them.
    pub fn finish(directory: &Path, owner: &Identity) -> Result<Option<PathBuf>, Fault> {
        if Identity::read(directory)?.is_some() {
            return Ok(None);
        }

        let mut kept = None;
        if let Some(damaged) = repair::damaged_files(directory)? {
            let (_, path) = disk::unused_path(|n| directory.join(format!("before-recovery-{n}")))?;
            disk::publish(&damaged, &path)?;
            kept = Some(path);
        }

        owner.write(directory)?;
        Ok(kept)
    }

    fn replace_damaged_parts(&self) -> Result<(), Fault> {
        let directory = &self.directory;
        let backup = write_snapshot(&self.replica, &snapshot::directory(directory))?;

        disk::remove_and_sync(directory, identity::FILE)?;
        repair::replace_snapshot(directory, &backup)?;
        if let Some(damage) = &self.state_damage {
            repair::request_rebuild(directory, damage)?;
        }
        if self.replica.log_damage.is_some() {
            replace_log(&self.replica, directory)?;
        }
        Ok(())
    }
}

/// Writes a replica's backup to a temporary file among the snapshots, and verifies it.
fn write_snapshot(replica: &Replica, snapshots: &Path) -> Result<SnapshotFile, Fault> {
    disk::create_directory(snapshots)?;
    let path = snapshots.join("salvaged.tmp");
    let place = path.display().to_string();

    let file = File::create(&path).map_err(|e| Fault::io(&place, &e))?;
    replica
        .write_backup(&place, BufWriter::new(&file))
        .and_then(|()| file.sync_all().map_err(|e| Fault::io(&place, &e)))
        .and_then(|()| SnapshotFile::open(&path, |place, file| format::verify(place, file)))
        .inspect_err(|_| drop(fs::remove_file(&path)))
}

/// Replaces the log with one that continues a replica's state with its unapplied entries.
fn replace_log(replica: &Replica, directory: &Path) -> Result<(), Fault> {
    let mut batch = Batch::default();
    batch.put(Space::Marks, keys::mark::PURGED, keys::mark::value(replica.view.applied));
    for entry in &replica.unapplied {
        batch.put(Space::Log, keys::log::key(entry.log_id.index), keys::log::value(entry));
    }

    let staged = directory.join("raft.new");
    disk::remove_directory(&staged)?;
    let engine = RocksEngine::create(&staged, Database::Raft)?;
    log::init(&engine)?;
    engine.write(batch, true)?;
    drop(engine);
    disk::sync_directory(&staged)?;

    let raft = directory.join(create::RAFT);
    if disk::exists(&raft)? {
        repair::set_aside(directory, std::slice::from_ref(&raft))?;
    }
    disk::publish(&staged, &raft)
}
