//! Opens a data directory on disk: locks it, verifies its owner, and rebuilds a damaged state.
//!
//! ```text
//! identity            the node and cluster that own the directory
//! folders             the data directory on which each node was last seen
//! confirmation        the age of the state
//! raft/               the log, the vote, and the committed and purged markers
//! state/current       the number of the current generation
//! state/gen-N/        objects, audit log, request outcomes and watermark
//! snapshots/*.snap    the latest snapshot
//! usage/              when grants were last used
//! rebuild, outvoted   exist if the state must be rebuilt
//! damaged/            damaged files, until their repair has succeeded
//! ```

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::engine::{Database, Engine, RocksEngine};
use crate::fault::{Fault, FaultKind};
use crate::handle::Storage;
use crate::identity::{Identity, IdentityExpectation};
use crate::open::{Opened, Parts, open_parts};
use crate::state::generations::DiskGenerations;
use crate::state::rebuild::rebuild;
use crate::worker::Driver;
use crate::{create, disk, lock, repair};

impl Storage {
    /// Opens the data directory of the expected node and cluster, creating it if it is new. Fails
    /// with [`FaultKind::DamagedState`] if only a peer's snapshot can repair the state.
    pub fn open(directory: &Path, expected: &IdentityExpectation) -> Result<Opened, Fault> {
        if !disk::exists(directory)? {
            disk::create_directory(directory)?;
        }

        let data = DataDirectory::lock(directory, |path| read_or_create(path, expected))?;
        data.identity.check(directory, expected)?;
        data.open_or_rebuild(data.open_log()?)
    }

    /// Opens a stopped node's data directory as it is, in order to verify it.
    pub fn open_without_repair(directory: &Path, identity: &Identity) -> Result<Opened, Fault> {
        let data = DataDirectory::lock(directory, |_| Ok(identity.clone()))?;
        data.open(data.open_log()?)
    }
}

fn read_or_create(directory: &Path, expected: &IdentityExpectation) -> Result<Identity, Fault> {
    let Some(identity) = Identity::read(directory)? else {
        return create::data_directory(directory, expected);
    };

    // A crash at the very end of the creation leaves the marker behind.
    create::remove_marker(directory)?;
    Ok(identity)
}

/// A data directory that this process has locked.
pub(crate) struct DataDirectory {
    path: PathBuf,
    identity: Identity,
    lock: Arc<File>,
}

impl DataDirectory {
    /// Locks a directory, and then finds out whose it is.
    pub(crate) fn lock(
        path: &Path,
        identify: impl FnOnce(&Path) -> Result<Identity, Fault>,
    ) -> Result<Self, Fault> {
        let lock = Arc::new(lock::lock(path)?);
        Ok(Self { path: path.to_owned(), identity: identify(path)?, lock })
    }

    pub(crate) fn open_log(&self) -> Result<Arc<dyn Engine>, Fault> {
        Ok(Arc::new(RocksEngine::open(&self.path.join(create::RAFT), Database::Raft)?))
    }

    /// Opens the state that belongs to a log, after rebuilding it if it is damaged.
    pub(crate) fn open_or_rebuild(&self, log: Arc<dyn Engine>) -> Result<Opened, Fault> {
        repair::prepare_if_outvoted(&self.path)?;
        let damage = match repair::requested_rebuild(&self.path)? {
            Some(damage) => damage,
            None => match self.open(log.clone()) {
                Err(fault) if fault.kind == FaultKind::DamagedState => fault,
                opened => return opened,
            },
        };

        rebuild(&self.path, &*log, damage)?;
        self.open(log)
    }

    fn open(&self, log: Arc<dyn Engine>) -> Result<Opened, Fault> {
        open_parts(Parts {
            engine: log,
            generations: Arc::new(DiskGenerations::new(&self.path.join(create::STATE))),
            directory: self.path.clone(),
            identity: self.identity.clone(),
            driver: Driver::Thread,
            guard: self.lock.clone(),
        })
    }
}
