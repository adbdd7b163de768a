//! A data directory whose databases are in memory, for tests and the simulation.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::engine::{Database, Engine, MemoryEngine, SyncHook};
use crate::fault::{Fault, FaultKind};
use crate::handle::Storage;
use crate::identity::{Identity, IdentityExpectation};
use crate::log;
use crate::open::{Opened, Parts, open_parts};
use crate::state::generations::Generations;
use crate::state::persist;
use crate::worker::Driver;

/// Engines in memory, and a temporary directory for snapshots. Clones are the same disk.
#[derive(Clone)]
pub struct MemoryDisk {
    raft: Arc<MemoryEngine>,
    generations: Arc<MemoryGenerations>,
    directory: Arc<TemporaryDirectory>,
    identity: Identity,
}

impl Storage {
    /// Opens a new, empty store in memory, which runs on threads.
    pub fn open_memory() -> Result<Opened, Fault> {
        Self::open_disk(&MemoryDisk::new()?, Driver::Thread)
    }

    /// Opens an in-memory disk, for tests that cut the power and restart.
    pub fn open_disk(disk: &MemoryDisk, driver: Driver) -> Result<Opened, Fault> {
        open_parts(Parts {
            engine: disk.raft.clone(),
            generations: disk.generations.clone(),
            directory: disk.directory.0.clone(),
            identity: disk.identity.clone(),
            driver,
            guard: disk.directory.clone(),
        })
    }
}

impl MemoryDisk {
    /// Creates an empty disk that syncs at once.
    pub fn new() -> Result<Self, Fault> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let n = NEXT.fetch_add(1, Ordering::Relaxed);
        let name = format!("bailiwick-memory-{}-{n}", std::process::id());
        let owner = IdentityExpectation { cluster: "memory".to_owned(), node: 1 };
        Self::create(std::env::temp_dir().join(name), &owner, || Ok(()), || Ok(()))
    }

    /// Creates an empty disk whose files are in `directory`, which is deleted with the disk.
    pub fn create(
        directory: PathBuf,
        owner: &IdentityExpectation,
        on_log_sync: SyncHook,
        on_state_sync: SyncHook,
    ) -> Result<Self, Fault> {
        let raft = MemoryEngine::new(on_log_sync);
        let state = MemoryEngine::new(on_state_sync);
        log::init(&raft)?;
        persist::init(&state)?;

        std::fs::create_dir_all(&directory)
            .map_err(|error| Fault::io(directory.display().to_string(), &error))?;
        Ok(Self {
            raft: Arc::new(raft),
            generations: MemoryGenerations::new(state),
            directory: Arc::new(TemporaryDirectory(directory)),
            identity: Identity::new(owner),
        })
    }

    /// What is left of the disk if the power fails now, and all unsynced batches are lost.
    pub fn after_power_loss(&self) -> Result<Self, Fault> {
        self.after_crash(|_, _| 0)
    }

    /// What is left of the disk after a crash now. Given a database and its number of unsynced
    /// batches, `survivors` returns how many of them are kept.
    pub fn after_crash(&self, survivors: impl Fn(Database, usize) -> usize) -> Result<Self, Fault> {
        let raft = self.raft.after_crash(|unsynced| survivors(Database::Raft, unsynced));
        let state = self.state()?.after_crash(|unsynced| survivors(Database::State, unsynced));
        Ok(Self {
            raft: Arc::new(raft),
            generations: MemoryGenerations::new(state),
            ..self.clone()
        })
    }

    /// The directory that holds the files.
    pub fn directory(&self) -> &Path {
        &self.directory.0
    }

    /// The engine of the log.
    pub fn raft(&self) -> Arc<MemoryEngine> {
        self.raft.clone()
    }

    /// The engine of the state's current generation.
    pub fn state(&self) -> Result<Arc<MemoryEngine>, Fault> {
        self.generations.engine()
    }

    /// Makes the next snapshot installation fail after it has switched generations.
    #[cfg(test)]
    pub(crate) fn fail_after_next_install(&self, fault: Fault) {
        *self.generations.fail_next.lock() = Some(fault);
    }
}

/// The generations of the state.
struct MemoryGenerations {
    current: Mutex<Arc<MemoryEngine>>,
    unpublished: Mutex<Option<Arc<MemoryEngine>>>,
    fail_next: Mutex<Option<Fault>>,
}

impl MemoryGenerations {
    fn new(engine: MemoryEngine) -> Arc<Self> {
        let current = Mutex::new(Arc::new(engine));
        Arc::new(Self { current, unpublished: Mutex::default(), fail_next: Mutex::default() })
    }

    fn engine(&self) -> Result<Arc<MemoryEngine>, Fault> {
        let engine = self.current.lock().clone();
        if engine.is_retired() {
            let cause = "the current state generation is missing";
            return Err(Fault::new(FaultKind::Missing, "memory", cause));
        }
        Ok(engine)
    }
}

impl Generations for MemoryGenerations {
    fn current(&self) -> Result<Option<Arc<dyn Engine>>, Fault> {
        Ok(Some(self.engine()?))
    }

    fn create(&self) -> Result<(u64, Arc<dyn Engine>), Fault> {
        let engine = Arc::new(MemoryEngine::new(self.current.lock().on_sync));
        *self.unpublished.lock() = Some(engine.clone());
        Ok((0, engine))
    }

    fn publish(&self, _generation: u64) -> Result<(), Fault> {
        if let Some(engine) = self.unpublished.lock().take() {
            *self.current.lock() = engine;
        }
        self.fail_next.lock().take().map_or(Ok(()), Err)
    }
}

/// A directory that is deleted when this is dropped.
struct TemporaryDirectory(PathBuf);

impl Drop for TemporaryDirectory {
    fn drop(&mut self) {
        drop(std::fs::remove_dir_all(&self.0));
    }
}
