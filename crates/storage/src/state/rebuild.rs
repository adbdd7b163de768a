//! Replaces a damaged state with that of the snapshot, or with an empty one if the log is complete.
//! openraft then applies the entries that follow, as after any crash.

use std::fs::File;
use std::path::Path;

use super::generations::{DiskGenerations, Generations};
use super::persist;
use crate::engine::Engine;
use crate::fault::Fault;
use crate::repair::{self, Part};
use crate::snapshot::{self, SnapshotFile, SnapshotStore};
use crate::{create, disk, log};

/// Rebuilds the state of a data directory. Returns `damage` if the snapshot and the log do not
/// suffice, and the state then stays as it is.
///
/// The damaged state stays current until the last steps, so a start after a crash begins again.
pub(crate) fn rebuild(directory: &Path, log: &dyn Engine, damage: Fault) -> Result<(), Fault> {
    let snapshot = intact_snapshot(directory)?;
    let base = snapshot.as_ref().and_then(|file| file.meta().last_log_id);

    // The log must continue the snapshot, with entries that this build may apply.
    let (purged, _last) = log::load(log)?.ends();
    if purged.map(|id| id.index) > base.map(|id| id.index) || log::check_rules(log, base).is_err() {
        return Err(damage);
    }
    tracing::warn!(
        place = damage.place,
        cause = damage.cause,
        "the state is damaged: rebuilding it from the snapshot and the Raft log"
    );

    // Build a new generation beside the damaged one.
    let state = directory.join(create::STATE);
    disk::create_directory(&state)?;
    let damaged = disk::list(&state)?;
    let generations = DiskGenerations::new(&state);
    let (generation, engine) = generations.create()?;
    populate(&*engine, snapshot.as_ref()).inspect_err(|_| engine.retire())?;

    // Switch to it.
    if let Some(base) = base {
        log::align_with(log, base)?;
    }
    repair::set_aside(directory, &damaged)?;
    generations.publish(generation)?;
    repair::clear_request(directory)?;

    Part::State.record_repair(&damage);
    Ok(())
}

/// The current snapshot, if it passes a full verification. One that fails is set aside, because
/// openraft would otherwise try to install it.
fn intact_snapshot(directory: &Path) -> Result<Option<SnapshotFile>, Fault> {
    let store = SnapshotStore::open(&snapshot::directory(directory))?;
    let Some(file) = store.current_file() else { return Ok(None) };

    let place = file.path().display().to_string();
    let source = File::open(file.path()).map_err(|e| Fault::io(&place, &e))?;
    match snapshot::verify(&place, source) {
        Ok(_) => Ok(Some(file)),
        Err(fault) if fault.kind.is_damage() => {
            tracing::warn!(place = fault.place, cause = fault.cause, "the snapshot is damaged");
            repair::set_aside_snapshots(directory)?;
            Ok(None)
        }
        Err(fault) => Err(fault),
    }
}

fn populate(engine: &dyn Engine, snapshot: Option<&SnapshotFile>) -> Result<(), Fault> {
    match snapshot {
        Some(file) => snapshot::populate(engine, file.meta(), file).map(drop),
        None => persist::init(engine),
    }
}
