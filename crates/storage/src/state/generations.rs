//! Generations of the state's database. A snapshot is installed into a new generation beside the
//! current one, and renaming a pointer file switches between them atomically.

#[cfg(feature = "rocksdb")]
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::engine::Engine;
use crate::fault::Fault;

/// The engine of the current generation.
pub(crate) struct CurrentEngine(Mutex<Arc<dyn Engine>>);

impl CurrentEngine {
    pub(crate) fn new(engine: Arc<dyn Engine>) -> Self {
        Self(Mutex::new(engine))
    }

    pub(crate) fn load(&self) -> Arc<dyn Engine> {
        self.0.lock().clone()
    }

    /// Replaces the engine, and returns the previous one.
    pub(crate) fn swap(&self, engine: Arc<dyn Engine>) -> Arc<dyn Engine> {
        std::mem::replace(&mut self.0.lock(), engine)
    }
}

/// Stores the generations, on disk or in memory.
pub(crate) trait Generations: Send + Sync {
    /// Opens the current generation, if there is one. Only for startup: it deletes all others.
    fn current(&self) -> Result<Option<Arc<dyn Engine>>, Fault>;
    /// Creates an empty generation, which has no effect until it is published.
    fn create(&self) -> Result<(u64, Arc<dyn Engine>), Fault>;
    /// Durably makes a flushed generation the current one.
    fn publish(&self, generation: u64) -> Result<(), Fault>;
}

/// Generations in directories named `gen-N`, with the pointer file `current`.
#[cfg(feature = "rocksdb")]
pub(crate) struct DiskGenerations {
    directory: PathBuf,
}

#[cfg(feature = "rocksdb")]
mod on_disk {
    use super::{Arc, DiskGenerations, Engine, Fault, Generations, Path, PathBuf};
    use crate::codec::frame;
    use crate::disk;
    use crate::engine::{Database, RocksEngine};
    use crate::fault::FaultKind;

    /// The pointer file, which holds the generation's number as eight bytes in a frame.
    pub(crate) const POINTER: &str = "current";
    const VERSION: u16 = 1;

    impl DiskGenerations {
        pub(crate) fn new(directory: &Path) -> Self {
            Self { directory: directory.to_owned() }
        }

        fn path(&self, generation: u64) -> PathBuf {
            self.directory.join(format!("gen-{generation}"))
        }

        /// The directory of the current generation.
        pub(crate) fn current_path(&self) -> Result<PathBuf, Fault> {
            let place = self.directory.display().to_string();
            let missing = || Fault::new(FaultKind::Missing, place, "the state database is missing");
            Ok(self.path(self.read_pointer()?.ok_or_else(missing)?))
        }

        fn read_pointer(&self) -> Result<Option<u64>, Fault> {
            let path = self.directory.join(POINTER);
            let place = path.display().to_string();
            let Some(bytes) = disk::read_if_exists(&path)? else { return Ok(None) };

            let (_version, payload) = frame::unwrap(&place, VERSION, &bytes)?;
            let number = payload
                .try_into()
                .map_err(|_length| Fault::corrupt(&place, "invalid generation number"))?;
            Ok(Some(u64::from_be_bytes(number)))
        }

        /// Deletes all other generations. A crash can leave one that was never published, or one
        /// that was replaced.
        fn remove_others(&self, keep: u64) -> Result<(), Fault> {
            for path in disk::list(&self.directory)? {
                if path != self.path(keep) && path.is_dir() {
                    disk::remove_directory(&path)?;
                }
            }
            Ok(())
        }
    }

    impl Generations for DiskGenerations {
        fn current(&self) -> Result<Option<Arc<dyn Engine>>, Fault> {
            let Some(generation) = self.read_pointer()? else { return Ok(None) };
            let engine = RocksEngine::open(&self.path(generation), Database::State)?;

            self.remove_others(generation)?;
            Ok(Some(Arc::new(engine)))
        }

        fn create(&self) -> Result<(u64, Arc<dyn Engine>), Fault> {
            // The pointer may be damaged. A directory may also remain from an abandoned
            // installation, or from a replaced generation that still has readers.
            let current = self.read_pointer().ok().flatten().unwrap_or(0);
            let (offset, path) = disk::unused_path(|n| self.path(current.saturating_add(n)))?;

            let engine = RocksEngine::create(&path, Database::State)?;
            Ok((current.saturating_add(offset), Arc::new(engine)))
        }

        fn publish(&self, generation: u64) -> Result<(), Fault> {
            // The generation's files and its directory must be durable before the pointer names it.
            disk::sync_directory(&self.path(generation))?;
            disk::sync_directory(&self.directory)?;

            // The next start opens the generation that the pointer names, and deletes the other.
            disk::write_atomically(
                &self.directory.join(POINTER),
                &frame::wrap(VERSION, &generation.to_be_bytes()),
            )
        }
    }
}
