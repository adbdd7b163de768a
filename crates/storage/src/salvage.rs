//! Opens a data directory on which a node refuses to start, for a backup or for a new cluster.
//!
//! A damaged Raft log is replaced by a copy in memory of what can be trusted. The log on disk stays
//! as it is, so the node cannot rejoin its cluster with a log that has lost something.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::data_directory::DataDirectory;
use crate::engine::{Batch, Database, Engine, MemoryEngine, Order, RocksEngine, Visit};
use crate::fault::{Fault, FaultKind};
use crate::handle::Storage;
use crate::identity::{Identity, IdentityExpectation};
use crate::open::Opened;
use crate::state::generations::{DiskGenerations, Generations};
use crate::state::load::read_watermark;
use crate::{create, disk, keys, log};

/// What [`Storage::salvage`] has had to do without.
pub struct Salvage {
    /// The directory's owner, unless the identity file is damaged or missing.
    pub identity: Option<Identity>,
    /// The damage to the Raft log, with the copy that stands in for it.
    log: Option<(Fault, Arc<MemoryEngine>)>,
}

impl Storage {
    /// Opens a stopped node's data directory, even if its identity or its Raft log is damaged. The
    /// result must never take part in the node's cluster.
    pub fn salvage(directory: &Path) -> Result<(Opened, Salvage), Fault> {
        let identity = match Identity::read(directory) {
            Err(fault) if fault.kind.is_damage() => None,
            identity => identity?,
        };
        let unknown = || Identity::new(&IdentityExpectation { cluster: String::new(), node: 0 });
        let data =
            DataDirectory::lock(directory, |_| Ok(identity.clone().unwrap_or_else(unknown)))?;

        let damage = match data.open_log().and_then(|log| data.open_or_rebuild(log)) {
            Ok(opened) => return Ok((opened, Salvage { identity, log: None })),
            Err(fault) if fault.kind.is_damage() => fault,
            Err(fault) => return Err(fault),
        };

        // A damaged state is rebuilt with the entries that aligning the log with it would drop.
        let mut log = trusted_log(directory)?;
        align_with_state(&log, directory)?;
        let mut opened = data.open_or_rebuild(log.clone());
        if opened.as_ref().is_err_and(|fault| fault.kind == FaultKind::DamagedState) {
            log = trusted_log(directory)?;
            opened = data.open_or_rebuild(log.clone());
        }
        Ok((opened?, Salvage { identity, log: Some((damage, log)) }))
    }
}

impl Salvage {
    /// Why the Raft log may lack changes, if it may.
    pub fn log_damage(&self) -> Option<&Fault> {
        self.log.as_ref().map(|(damage, _)| damage)
    }

    /// Makes the directory one on which `owner` starts. The storage must be closed, and its state
    /// must have begun a new incarnation. Returns where a damaged log has been moved to.
    pub fn finish(self, directory: &Path, owner: &Identity) -> Result<Option<PathBuf>, Fault> {
        if self.identity.is_none() {
            owner.write(directory)?;
        }
        let Some((_, log)) = self.log else { return Ok(None) };

        let staged = directory.join("raft.new");
        disk::remove_directory(&staged)?;
        copy_rows(&*log, &RocksEngine::create(&staged, Database::Raft)?)?;
        disk::sync_directory(&staged)?;

        // After a crash between the two renames, the log is missing, and can be salvaged again.
        let raft = directory.join(create::RAFT);
        let mut kept = None;
        if disk::exists(&raft)? {
            let path = disk::unused_path(|n| directory.join(format!("raft.damaged-{n}")))?.1;
            disk::publish(&raft, &path)?;
            kept = Some(path);
        }
        disk::publish(&staged, &raft)?;
        Ok(kept)
    }
}

/// Copies the log if it has only lost its end, and otherwise begins an empty one.
fn trusted_log(directory: &Path) -> Result<Arc<MemoryEngine>, Fault> {
    match copy_prefix(&directory.join(create::RAFT)) {
        Err(fault) if fault.kind.is_damage() => {
            let log = MemoryEngine::default();
            log::init(&log)?;
            Ok(Arc::new(log))
        }
        copy => copy.map(Arc::new),
    }
}

/// Makes a log continue the state, if that is readable.
fn align_with_state(log: &MemoryEngine, directory: &Path) -> Result<(), Fault> {
    let state = DiskGenerations::new(&directory.join(create::STATE)).current().ok().flatten();
    match state.and_then(|state| read_watermark(&*state).ok()?.applied) {
        Some(applied) => log::align_with(log, applied),
        None => Ok(()),
    }
}

fn copy_prefix(path: &Path) -> Result<MemoryEngine, Fault> {
    let on_disk = RocksEngine::open_read_only(path, Database::Raft)?;
    let copy = MemoryEngine::default();
    copy_rows(&on_disk, &copy)?;
    log::load(&copy)?;
    Ok(copy)
}

fn copy_rows(from: &dyn Engine, to: &dyn Engine) -> Result<(), Fault> {
    let mut batch = Batch::default();
    for &space in Database::Raft.spaces() {
        from.scan(space, &[], keys::END, Order::Ascending, &mut |key, value| {
            batch.put(space, key, value);
            Ok(Visit::On)
        })?;
    }
    to.write(batch, true)
}
