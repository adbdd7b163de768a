//! Creates a data directory, in steps that a crash can interrupt anywhere.

use std::path::Path;

use crate::engine::{Database, RocksEngine};
use crate::fault::{Fault, FaultKind};
use crate::identity::{FILE, Identity, IdentityExpectation};
use crate::state::generations::{DiskGenerations, Generations};
use crate::state::persist;
use crate::{disk, log};

pub(crate) const RAFT: &str = "raft";
pub(crate) const STATE: &str = "state";
/// A file that exists while the directory is being created, and its databases hold no data yet.
const CREATION_MARKER: &str = "making";

/// Creates the databases and the identity file. The identity is written last, so a directory that
/// has one is complete.
pub(crate) fn data_directory(
    directory: &Path,
    expected: &IdentityExpectation,
) -> Result<Identity, Fault> {
    let marker = directory.join(CREATION_MARKER);
    let raft = directory.join(RAFT);
    let state = directory.join(STATE);

    // Only the marker distinguishes an interrupted creation from a node that has lost its identity
    // file, whose data must not be deleted.
    let was_interrupted = disk::read_if_exists(&marker)?.is_some();
    for database in [&raft, &state] {
        if was_interrupted {
            remove_leftover(database)?;
        } else {
            ensure_empty(directory, database)?;
        }
    }

    // After a crash from here on, the next start finds the marker but no identity. It deletes both
    // databases and creates them again.
    disk::create_directory(directory)?;
    disk::write_atomically(&marker, b"")?;

    log::init(&RocksEngine::create(&raft, Database::Raft)?)?;

    disk::create_directory(&state)?;
    let generations = DiskGenerations::new(&state);
    let (generation, engine) = generations.create()?;
    persist::init(&*engine)?;
    generations.publish(generation)?;

    // Both databases are synced. Once the identity exists, the next start only removes the marker.
    let identity = Identity::new(expected);
    identity.write(directory)?;
    remove_marker(directory)?;
    Ok(identity)
}

/// Removes the creation marker, if there is one. The databases are then never deleted, even if the
/// identity file is lost.
pub(crate) fn remove_marker(directory: &Path) -> Result<(), Fault> {
    disk::remove_and_sync(directory, CREATION_MARKER)
}

fn remove_leftover(database: &Path) -> Result<(), Fault> {
    if !database.exists() {
        return Ok(());
    }
    std::fs::remove_dir_all(database).map_err(|e| Fault::io(database.display().to_string(), &e))
}

fn ensure_empty(directory: &Path, database: &Path) -> Result<(), Fault> {
    if disk::is_empty(database)? {
        return Ok(());
    }
    Err(Fault::new(
        FaultKind::Missing,
        directory.join(FILE).display().to_string(),
        format_args!("the identity file is missing, but `{}` contains data", database.display()),
    ))
}
