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
/// Stands in a directory that is being made: what a crash left half made may be made again.
const MAKING: &str = "making";

/// Makes a new data directory. The identity comes last: a directory with one is whole.
pub(crate) fn make(directory: &Path, expected: &IdentityExpectation) -> Result<Identity, Fault> {
    let making = directory.join(MAKING);
    let parts = [directory.join(RAFT), directory.join(STATE)];
    if disk::read_if_there(&making)?.is_some() {
        for part in &parts {
            if part.exists() {
                std::fs::remove_dir_all(part)
                    .map_err(|e| Fault::io(part.display().to_string(), &e))?;
            }
        }
    } else {
        for part in &parts {
            if !disk::is_empty(part)? {
                return Err(Fault::new(
                    FaultKind::Missing,
                    directory.join(FILE).display().to_string(),
                    format_args!(
                        "the identity file is missing, but `{}` contains data",
                        part.display()
                    ),
                ));
            }
        }
    }
    disk::make_folder(directory)?;
    disk::write_whole(&making, b"")?;
    let [raft, state] = &parts;
    log::init(&RocksEngine::create(raft, Database::Raft)?)?;
    disk::make_folder(state)?;
    let generations = DiskGenerations::new(state);
    let (generation, engine) = generations.create()?;
    persist::init(&*engine)?;
    generations.publish(generation)?;
    let identity = Identity::new(expected);
    identity.write(directory)?;
    made(directory)?;
    Ok(identity)
}

/// Notes that a directory is whole: if its identity is lost later, it isn't made again.
pub(crate) fn made(directory: &Path) -> Result<(), Fault> {
    let making = directory.join(MAKING);
    match std::fs::remove_file(&making) {
        Ok(()) => disk::sync_folder(directory),
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(()),
        Err(e) => Err(Fault::io(making.display().to_string(), &e)),
    }
}
