//! Installs a snapshot into a new generation of the state, while the current one keeps serving. One
//! rename switches to it, so a crash at any point leaves either the old or the new state complete.

use std::sync::Arc;

use bailiwick_model::state::State;
use tokio::sync::oneshot;

use super::{SnapshotFile, format};
use crate::engine::{Batch, Engine, Space};
use crate::fault::{Fault, FaultKind};
use crate::keys;
use crate::keys::audit_relations;
use crate::keys::watermark::{self, Watermark};
use crate::state::Shared;
use crate::state::persist::{Replaced, Request};
use crate::types::SnapshotMeta;

/// The approximate size of a write batch.
const BATCH_BYTES: usize = 4 << 20;

/// The state of an installed snapshot.
pub(crate) struct Installed {
    pub(crate) state: State,
    pub(crate) mark: Watermark,
}

/// Installs a snapshot. Fails unless its last entry and membership are those in `meta`.
pub(crate) async fn install(
    shared: &Arc<Shared>,
    meta: &SnapshotMeta,
    file: SnapshotFile,
) -> Result<Installed, Fault> {
    let job_shared = shared.clone();
    let meta = meta.clone();
    let job = move || publish_generation(&job_shared, &meta, file);
    let (installed, engine) = shared.driver.run("snapshot installer", job).await?;

    // The switch is durable. The persister now moves to the new generation and reports it as
    // flushed, which lets the log be purged. After a crash before that purge, the log may end
    // before the state, and openraft purges it at the next start.
    let (tx, rx) = oneshot::channel();
    let state = installed.state.clone();
    let replaced = Box::new(Replaced { engine, state, mark: installed.mark.clone() });
    shared.persister.send(Request::Replace(replaced, tx)).await?;
    rx.await.map_err(|_gone| {
        Fault::new(
            FaultKind::Stopped,
            "state persister",
            "the thread exited while a snapshot was being installed",
        )
    })?;
    Ok(installed)
}

/// Builds a generation from the snapshot, and makes it the current one on disk.
fn publish_generation(
    shared: &Shared,
    meta: &SnapshotMeta,
    file: SnapshotFile,
) -> Result<(Installed, Arc<dyn Engine>), Fault> {
    // After a crash while the generation is populated, the next start deletes it and opens the old
    // one. The same happens after the snapshot is adopted, but openraft then finds that snapshot
    // ahead of the state, and installs it again.
    let (generation, engine) = shared.generations.create()?;
    let prepared = populate(&*engine, meta, &file).and_then(|installed| {
        shared.snapshots.adopt(file)?;
        Ok(installed)
    });
    let installed = prepared.inspect_err(|_| engine.retire())?;

    // If this fails, the pointer may name either generation, so neither can be deleted here. The
    // next start reads the pointer, and deletes the other one.
    shared.generations.publish(generation)?;
    Ok((installed, engine))
}

/// Writes a snapshot's contents to an empty generation, and flushes it.
pub(crate) fn populate(
    engine: &dyn Engine,
    meta: &SnapshotMeta,
    file: &SnapshotFile,
) -> Result<Installed, Fault> {
    let place = file.path().display().to_string();
    let mut writer = BatchWriter { engine, batch: Batch::default(), bytes: 0 };

    // The audit rows are streamed, so they are written before the file is fully verified. Nothing
    // reads this generation until it is published.
    let source = std::fs::File::open(file.path()).map_err(|e| Fault::io(&place, &e))?;
    let contents = format::read(&place, source, &mut |key, value| writer.put_row(key, value))?;
    check_summary(&place, &contents.summary, meta, file)?;

    writer.put_state(&contents.state)?;

    // `installed` tells the next start why the state may be ahead of the log.
    let mut mark = contents.summary.mark;
    mark.installed = mark.applied;
    audit_relations::put_mark(mark.revision, &mut writer.batch);
    writer.put(Space::Watermark, watermark::KEY.to_vec(), watermark::value(&mark))?;

    writer.write()?;
    engine.flush()?;
    Ok(Installed { state: contents.state, mark })
}

/// Checks that the file is still the one that was received, and the one that Raft expects.
fn check_summary(
    place: &str,
    summary: &format::Summary,
    meta: &SnapshotMeta,
    file: &SnapshotFile,
) -> Result<(), Fault> {
    if summary.digest != file.digest() {
        let cause = "the snapshot's digest has changed since it was received";
        return Err(Fault::corrupt(place, cause));
    }

    if summary.mark.applied != meta.last_log_id || summary.mark.membership != meta.last_membership {
        let cause = "the snapshot's last entry or membership does not match its metadata";
        return Err(Fault::corrupt(place, cause));
    }
    Ok(())
}

/// Writes records in unsynced batches of bounded size.
struct BatchWriter<'a> {
    engine: &'a dyn Engine,
    batch: Batch,
    bytes: usize,
}

impl BatchWriter<'_> {
    /// Writes an audit row and its index keys, which a snapshot does not contain.
    fn put_row(&mut self, key: &[u8], value: &[u8]) -> Result<(), Fault> {
        self.put(Space::Audit, key.to_vec(), value.to_vec())?;

        let row = keys::audit::decode(key, value)?.row;
        for key in keys::audit_index::keys(&row).into_iter().chain(audit_relations::keys(&row)) {
            self.put(Space::AuditIndex, key, Vec::new())?;
        }
        Ok(())
    }

    fn put_state(&mut self, state: &State) -> Result<(), Fault> {
        for object in state.objects() {
            let key = keys::object::key(&object.id());
            self.put(Space::Objects, key, keys::object::value(&object))?;
        }

        for (id, recorded) in &state.requests {
            let key = keys::request::key(*id).to_vec();
            self.put(Space::Requests, key, keys::request::value(recorded))?;
        }
        Ok(())
    }

    fn put(&mut self, space: Space, key: Vec<u8>, value: Vec<u8>) -> Result<(), Fault> {
        self.bytes += key.len() + value.len();
        self.batch.put(space, key, value);
        if self.bytes > BATCH_BYTES { self.write() } else { Ok(()) }
    }

    fn write(&mut self) -> Result<(), Fault> {
        self.bytes = 0;
        self.engine.write(std::mem::take(&mut self.batch), false)
    }
}
