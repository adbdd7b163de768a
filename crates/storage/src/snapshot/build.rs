//! Writes a view to a snapshot or a backup, on a separate thread. The state is first flushed up to
//! that view, so a snapshot that is built here is never ahead of the state on disk.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use super::format::Writer;
use super::{SnapshotFile, SnapshotStore, TemporaryFile};
use crate::fault::Fault;
use crate::planted_bugs::{self, Planted};
use crate::state::Shared;
use crate::state::persist::watermark_of;
use crate::types::{LogId, Snapshot, SnapshotMeta};
use crate::views::View;
use crate::{chain, disk_space, failpoint};

/// Maximum size of the audit log in a snapshot. A node that starts from a snapshot fetches older
/// entries afterwards.
// limits.md: node
pub(crate) const AUDIT_BYTES_MAX: u64 = if cfg!(test) { 64 << 10 } else { 1 << 30 };

/// The size of the write buffer.
const BUFFER_BYTES: usize = 1 << 20;

/// Builds a snapshot of a view and makes it the current one, unless that is intact and as new.
pub(crate) async fn build(shared: &Arc<Shared>, view: Arc<View>) -> Result<Snapshot, Fault> {
    if let Some(file) = shared.snapshots.covering(view.applied) {
        return Ok(Snapshot { meta: file.meta().clone(), snapshot: file });
    }

    // Check the free space before the flush, which needs space too.
    let directory = shared.snapshots.directory();
    disk_space::ensure_space(directory, shared.snapshots.expected_bytes())
        .map_err(|e| Fault::io(directory.display().to_string(), &e))?;
    flush(shared, &view).await?;

    let job_shared = shared.clone();
    let build = move || job_shared.snapshots.adopt(write(&job_shared, &view, Kind::Snapshot)?);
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

        let job_shared = shared.clone();
        let job_view = view.clone();
        let job = move || write(&job_shared, &job_view, Kind::Backup);
        match shared.driver.run("backup writer", job).await {
            Err(_) if is_outdated(shared, &view) => {}
            Err(fault) => return Err(shared.audit.report(fault)),
            Ok(file) => return Ok(SnapshotFile { _temporary: None, ..file }),
        }
    }
}

/// Whether an erasure, a pruning or a snapshot may have changed the audit rows of a view.
pub(crate) fn is_outdated(shared: &Shared, view: &View) -> bool {
    view.applied_index() < shared.views.erased_at()
        || view.state.oldest_retained() < shared.views.load().state.oldest_retained()
        || shared.audit.is_replaced(view)
}

/// Waits until the state is durable up to the view.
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

/// A file whose writes fail before they use the space reserved for the log and the state.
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

/// Writes a view to a temporary file, and syncs it. After a crash, the next start deletes the file.
fn write(shared: &Shared, view: &View, kind: Kind) -> Result<SnapshotFile, Fault> {
    failpoint::at("snapshot_write.before");
    let store = &*shared.snapshots;
    let (temporary, file) = TemporaryFile::create(store.directory(), "building")?;
    let place = temporary.0.display().to_string();
    let fault = |e| Fault::io(&place, &e);

    // Write the state.
    let applied = match view.applied {
        Some(id) if planted_bugs::has(Planted::SnapshotAhead) => {
            Some(LogId { index: id.index.saturating_add(1), ..id })
        }
        applied => applied,
    };
    let mark = watermark_of(&view.state, applied, &view.membership);
    let out =
        BufWriter::with_capacity(BUFFER_BYTES, SpaceCheckedFile { file, kind, written: 0, store });
    let (mut writer, digest) = Writer::write_state(&place, out, &view.state, &mark)?;

    // Write the audit log. Unlike the state, it comes from the disk, so every link is verified.
    let (floor, head) = match kind {
        Kind::Snapshot => shared.audit.newest(view.revision, AUDIT_BYTES_MAX)?,
        Kind::Backup => shared.audit.start()?,
    };
    writer.begin_audit(floor, head)?;
    let mut rows = 0u64;
    let mut reached = head;
    shared.audit.values((floor, head), view.revision, view.revision, &mut |revision, value| {
        rows += 1;
        reached = chain::extend(&reached, revision, value)?;
        writer.write_row(revision, value)
    })?;
    chain::ensure_ends_in(&reached, &view.state.history)?;

    // The content must be durable before the file gets its final name.
    let file = writer.finish(rows)?.into_inner().map_err(|e| Fault::io(&place, e.error()))?.file;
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
