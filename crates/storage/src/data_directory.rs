//! Opens a data directory on disk: locks it, verifies its owner, and rebuilds a damaged state.
//!
//! ```text
//! identity            the node and cluster that own the directory
//! folders             the data directory on which each node was last seen
//! dispute             exists while the history differs from a peer's, and no quorum has either
//! confirmation        the age of the state
//! raft/               the log, the vote, and the committed and purged markers
//! state/current       the number of the current generation
//! state/gen-N/        objects, audit log, request outcomes and watermark
//! snapshots/*.snap    the latest snapshot
//! usage/              when grants were last used
//! rebuild             exists if the state must be rebuilt
//! damaged/            damaged files, until their repair has succeeded
//! before-recovery-N/  damaged files that `force-new-cluster` has replaced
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

        let lock = Arc::new(lock::lock(directory)?);
        let identity = read_or_create(directory, expected)?;
        identity.check(directory, expected)?;
        DataDirectory { path: directory.to_owned(), identity, lock }.open_or_rebuild()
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
    pub path: PathBuf,
    pub identity: Identity,
    pub lock: Arc<File>,
}

impl DataDirectory {
    /// Opens the log and the state, after rebuilding the state if it is damaged.
    pub(crate) fn open_or_rebuild(&self) -> Result<Opened, Fault> {
        let log = Arc::new(RocksEngine::open(&self.path.join(create::RAFT), Database::Raft)?);

        repair::migrate_request(&self.path)?;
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
