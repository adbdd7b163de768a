//! Writes a view into a file, on a thread of its own. First the state on disk catches up with the
//! view: a snapshot lets the log be purged, so what it stands for must not live in memory alone.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use super::format::Writer;
use super::{SnapshotFile, SnapshotStore, TemporaryFile};
use crate::fault::{Fault, FaultKind};
use crate::planted_bugs::{self, Planted};
use crate::state::Shared;
use crate::state::persist::watermark_of;
use crate::types::{LogId, Snapshot, SnapshotMeta};
use crate::views::View;
use crate::{disk_space, failpoint};

/// Maximum size of the audit log in a snapshot. A node that starts from a snapshot fetches older
/// entries afterwards.
// limits.md: node
pub(crate) const AUDIT_BYTES_MAX: u64 = if cfg!(test) { 64 << 10 } else { 1 << 30 };

/// Bytes written at once.
const BUFFER_BYTES: usize = 1 << 20;

/// Builds a snapshot of a view and publishes it, unless a newer one is there.
pub(crate) async fn build(shared: &Arc<Shared>, view: Arc<View>) -> Result<Snapshot, Fault> {
    if let Some(current) = shared.snapshots.current()
        && current.meta.last_log_id >= view.applied
    {
        return Ok(current);
    }
    // Before the state is flushed, which takes room too.
    let directory = shared.snapshots.directory();
    disk_space::ensure_space(directory, shared.snapshots.expected_bytes())
        .map_err(|e| Fault::io(directory.display().to_string(), &e))?;
    flush(shared, &view).await?;
    let task = shared.clone();
    let build = move || task.snapshots.adopt(write(&task, &view, Kind::Snapshot)?);
    let file = shared.driver.run("snapshot builder", build).await?;
    tracing::info!(path = %file.path().display(), bytes = file.len(), "snapshot written");
    Ok(Snapshot { meta: file.meta().clone(), snapshot: file })
}

/// Writes the latest view with all of its audit rows. The file has no name, so it is deleted when
/// its last handle is closed.
pub(crate) async fn backup(shared: &Arc<Shared>) -> Result<SnapshotFile, Fault> {
    loop {
        let view = shared.views.load();
        flush(shared, &view).await?;
        let (task, of) = (shared.clone(), view.clone());
        match shared.driver.run("backup writer", move || write(&task, &of, Kind::Backup)).await {
            Err(_) if is_outdated(shared, &view) => {}
            result => return Ok(SnapshotFile { _temporary: None, ..result? }),
        }
    }
}

/// Whether an erasure or a pruning may have changed the audit rows of a view.
pub(crate) fn is_outdated(shared: &Shared, view: &View) -> bool {
    view.applied_index() < shared.views.erased_at()
        || view.state.oldest_retained() < shared.views.load().state.oldest_retained()
}

async fn flush(shared: &Shared, view: &View) -> Result<(), Fault> {
    let Some(index) = view.applied_index() else { return Ok(()) };
    shared.flush_tracker.request_flush(index);
    tokio::select! {
        biased;
        fault = shared.health.failed() => Err(fault),
        () = shared.flush_tracker.flushed_to(index) => Ok(()),
        () = async {}, if Planted::PurgeBeforeFlush.is_active() => Ok(()),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Snapshot,
    Backup,
}

/// A file that grows only while the device has room to spare.
struct SpaceCheckedFile<'a> {
    file: File,
    kind: Kind,
    written: u64,
    store: &'a SnapshotStore,
}

impl Write for SpaceCheckedFile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        disk_space::ensure_space(self.store.directory(), bytes.len() as u64)?;
        let written = self.file.write(bytes)?;
        self.written += written as u64;
        if self.kind == Kind::Snapshot {
            self.store.raise_expected_bytes(self.written);
        }
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

fn write(shared: &Shared, view: &View, kind: Kind) -> Result<SnapshotFile, Fault> {
    failpoint::at("snapshot_write.before");
    let store = &*shared.snapshots;
    let (temporary, file) = TemporaryFile::create(store.directory(), "building")?;
    let place = temporary.0.display().to_string();
    let fault = |e| Fault::io(&place, &e);
    let applied = match view.applied {
        Some(id) if planted_bugs::has(Planted::SnapshotAhead) => {
            Some(LogId { index: id.index.saturating_add(1), ..id })
        }
        applied => applied,
    };
    let mark = watermark_of(&view.state, applied, &view.membership);
    let out =
        BufWriter::with_capacity(BUFFER_BYTES, SpaceCheckedFile { file, kind, written: 0, store });
    let (mut writer, digest) = Writer::state(&place, out, &view.state, &mark)?;

    let (floor, head) = match kind {
        Kind::Snapshot => shared.audit.newest(view.revision, AUDIT_BYTES_MAX)?,
        Kind::Backup => shared.audit.start()?,
    };
    writer.audit(floor, head)?;
    let mut rows = 0;
    shared.audit.values((floor, head), view.revision, view.revision, &mut |revision, value| {
        rows += 1;
        writer.row(revision, value)
    })?;
    if rows + floor.0.max(1) != view.revision.0 + 1 && is_outdated(shared, view) {
        return Err(Fault::new(FaultKind::Missing, place, "audit log entries have been pruned"));
    }
    let file = writer.end(rows)?.into_inner().map_err(|e| Fault::io(&place, e.error()))?.file;
    file.sync_all().map_err(fault)?;
    let len = file.metadata().map_err(fault)?.len();
    let meta = SnapshotMeta { last_log_id: applied, last_membership: view.membership.clone() };
    failpoint::at("snapshot_write.after");
    let path = temporary.0.clone();
    Ok(SnapshotFile {
        path,
        file: Arc::new(file),
        len,
        digest,
        meta,
        _temporary: Some(Arc::new(temporary)),
    })
}
