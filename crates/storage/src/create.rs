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

    Identity::ensure_not_lost(directory)?;
    for leftover in [&raft, &state] {
        disk::remove_directory(leftover)?;
    }

    // After a crash from here on, the next start finds the marker but no identity. It deletes both
    // databases and creates them again.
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

impl Identity {
    /// Fails if a directory without an identity file holds a node's data.
    pub fn ensure_not_lost(directory: &Path) -> Result<(), Fault> {
        // Only the marker distinguishes an interrupted creation from a node that has lost its
        // identity file, whose data must not be deleted.
        if disk::exists(&directory.join(CREATION_MARKER))? {
            return Ok(());
        }

        for database in [RAFT, STATE].map(|name| directory.join(name)) {
            if !disk::list(&database)?.is_empty() {
                let place = directory.join(FILE).display().to_string();
                let database = database.display();
                let cause = format!("the identity file is missing, but `{database}` contains data");
                return Err(Fault::new(FaultKind::Missing, place, cause));
            }
        }
        Ok(())
    }
}
