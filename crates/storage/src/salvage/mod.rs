//! Reads a stopped node's data directory, however damaged, and changes no byte of it. Every offline
//! command starts here.
//!
//! The result is the newest [`Replica`] that can be verified. Only `restore` writes to the
//! directory, in order to form a new cluster from that replica.

mod replica;
mod restore;

use std::fs::File;
use std::path::{Path, PathBuf};

use bailiwick_model::ids::Revision;

use crate::engine::rocks::Checks;
use crate::engine::{Database, MemoryEngine, RocksEngine};
use crate::fault::Fault;
use crate::identity::Identity;
use crate::snapshot::{self, SnapshotFile, format};
use crate::state::generations::DiskGenerations;
use crate::state::load::peek_watermark;
use crate::state::persist;
use crate::{create, disk, lock, repair};
use replica::Log;
pub use replica::Replica;

/// What a data directory holds. The directory stays locked until this is dropped.
pub struct Salvage {
    /// The directory's owner, unless the identity file is damaged or missing.
    pub identity: Option<Identity>,
    /// The newest verified state.
    pub replica: Replica,
    /// What is wrong with the state's database or its audit log, if anything.
    pub state_damage: Option<Fault>,
    /// The revision that the state's database had reached, if that is still readable.
    pub stored_revision: Option<Revision>,
    directory: PathBuf,
    lock: File,
}

impl Salvage {
    /// Reads a data directory. If nothing can be verified, the replica's state is empty.
    pub fn read(directory: &Path) -> Result<Self, Fault> {
        let lock = lock::lock(directory)?;
        let identity = tolerate_damage(Identity::read(directory))?.unwrap_or(None);

        // The log's committed marker can lag behind the state.
        let current = DiskGenerations::new(&directory.join(create::STATE)).current_path();
        let stored = current.as_deref().ok().and_then(peek_watermark);
        let log = Log::read(directory, stored.as_ref().and_then(|mark| mark.applied))?;

        let own = tolerate_damage(current.clone().and_then(|path| read_generation(&path, &log)))?;
        let state_damage = match &own {
            Ok(replica) => replica.damage.clone().or(repair::requested_rebuild(directory)?),
            Err(damage) => Some(damage.clone()),
        };

        let mut best = own;
        for source in Source::list(directory, current.ok().as_deref())? {
            if best.as_ref().is_ok_and(|best| state_damage.is_none() && !source.is_ahead_of(best)) {
                continue;
            }
            if let Ok(other) = source.read(&log)
                && best.as_ref().ok().is_none_or(|best| other.is_better_than(best))
            {
                best = Ok(other);
            }
        }

        Ok(Self {
            identity,
            replica: best?,
            state_damage,
            stored_revision: stored.map(|mark| mark.revision),
            directory: directory.to_owned(),
            lock,
        })
    }

    /// Whether the identity file, the Raft log or the state is damaged.
    pub fn is_damaged(&self) -> bool {
        self.identity.is_none() || self.replica.log_damage.is_some() || self.state_damage.is_some()
    }
}

/// Separates damage, which the reader works around, from the faults that end it.
fn tolerate_damage<T>(result: Result<T, Fault>) -> Result<Result<T, Fault>, Fault> {
    match result {
        Err(fault) if !fault.kind.is_damage() => Err(fault),
        result => Ok(result),
    }
}

/// Reads a generation of the state. One damaged table keeps a database from opening, although the
/// objects may all be in other tables.
fn read_generation(path: &Path, log: &Log) -> Result<Replica, Fault> {
    let open = |checks| RocksEngine::open_read_only(path, Database::State, checks);
    match tolerate_damage(open(Checks::All))? {
        Ok(engine) => Replica::read(engine, log, None),
        Err(damage) => match open(Checks::Checksum) {
            Ok(engine) => Replica::read(engine, log, Some(damage)),
            Err(_) => Err(damage),
        },
    }
}

/// An alternative to the current generation of the state.
enum Source {
    /// A generation that a damaged pointer no longer names, or that a crash left unpublished.
    Generation(PathBuf),
    Snapshot(Box<SnapshotFile>),
    /// The state before the first log entry.
    Empty,
}

impl Source {
    fn list(directory: &Path, current: Option<&Path>) -> Result<Vec<Self>, Fault> {
        let mut sources = Vec::new();
        for path in disk::list(&directory.join(create::STATE))? {
            if path.is_dir() && Some(path.as_path()) != current {
                sources.push(Self::Generation(path));
            }
        }

        let paths = disk::list(&snapshot::directory(directory))?;
        for path in paths.iter().filter(|path| snapshot::is_finished(path)) {
            let file = SnapshotFile::open(path, |place, file| format::verify_blocks(place, file));
            sources.extend(file.ok().map(Box::new).map(Self::Snapshot));
        }

        sources.push(Self::Empty);
        Ok(sources)
    }

    /// Whether a start would install this source over an intact state, as it does after a crash.
    fn is_ahead_of(&self, replica: &Replica) -> bool {
        matches!(self, Self::Snapshot(file) if file.meta().last_log_id > replica.view.applied)
    }

    fn read(&self, log: &Log) -> Result<Replica, Fault> {
        let engine = MemoryEngine::default();
        match self {
            Self::Generation(path) => return read_generation(path, log),
            Self::Snapshot(file) => drop(snapshot::populate(&engine, file.meta(), file)?),
            Self::Empty => persist::init(&engine)?,
        }
        Replica::read(engine, log, None)
    }
}
