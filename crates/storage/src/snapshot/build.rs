//! Writes the stored state to a snapshot or a backup, on a separate thread. Each object is compared
//! with its row as it is written, so a fault in memory reaches no other node. The state is flushed
//! afterwards, so a snapshot that is built here is never ahead of the state on disk.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;

use super::format::Writer;
use super::{SnapshotFile, SnapshotStore, TemporaryFile};
use crate::fault::Fault;
use crate::keys::watermark::Watermark;
use crate::planted_bugs::Planted;
use crate::state::Shared;
use crate::types::{LogId, Snapshot, SnapshotMeta};
use crate::views::View;
use crate::{chain, disk_space, failpoint};

/// Maximum size of the audit log in a snapshot. A node that starts from a snapshot fetches older
/// entries afterwards.
// limits.md: node
pub(crate) const AUDIT_BYTES_MAX: u64 = if cfg!(test) { 64 << 10 } else { 1 << 30 };

/// The size of the write buffer.
const BUFFER_BYTES: usize = 1 << 20;

/// Builds a snapshot that is at least as new as a view, and makes it the current one, unless that
/// is intact and as new. Without `keeps_reserve`, it may use the space reserved for the databases.
pub(crate) async fn build(
    shared: &Arc<Shared>,
    view: Arc<View>,
    keeps_reserve: bool,
) -> Result<Snapshot, Fault> {
    if let Some(file) = shared.snapshots.covering(view.applied) {
        return Ok(Snapshot { meta: file.meta().clone(), snapshot: file });
    }

    if keeps_reserve {
        let directory = shared.snapshots.directory();
        disk_space::ensure_space(directory, shared.snapshots.expected_bytes())
            .map_err(|e| Fault::io(directory.display().to_string(), &e))?;
    } else if shared.snapshots.current_file().is_none() {
        // Once the state is flushed, a damaged file only takes the space of its replacement.
        flush(shared, view.applied).await?;
        shared.snapshots.remove_snapshots_except(Path::new(""));
    }

    let file = write_stored(shared, &view, Kind::Snapshot, keeps_reserve).await?;
    let store = shared.snapshots.clone();
    let file = shared.driver.run("snapshot builder", move || store.adopt(file)).await?;
    tracing::info!(path = %file.path().display(), bytes = file.len(), "snapshot written");
    Ok(Snapshot { meta: file.meta().clone(), snapshot: file })
}

/// Writes the latest state with all of its audit rows. The file has no name, so it is deleted when
/// its last handle is closed.
pub(crate) async fn backup(shared: &Arc<Shared>) -> Result<SnapshotFile, Fault> {
    loop {
        let view = shared.views.load();
        match write_stored(shared, &view, Kind::Backup, true).await {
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

/// Writes the stored state once it includes a view, and waits until that state is durable.
async fn write_stored(
    shared: &Arc<Shared>,
    view: &View,
    kind: Kind,
    keeps_reserve: bool,
) -> Result<SnapshotFile, Fault> {
    flush(shared, view.applied).await?;

    let job_shared = shared.clone();
    let job = move || write(&job_shared, kind, keeps_reserve);
    let (file, stored) = shared.driver.run("snapshot writer", job).await?;

    flush(shared, stored).await?;
    Ok(file)
}

/// Waits until the state is durable up to an entry.
async fn flush(shared: &Shared, applied: Option<LogId>) -> Result<(), Fault> {
    let Some(LogId { index, .. }) = applied else { return Ok(()) };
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

/// A file whose writes can fail before they use the space reserved for the log and the state.
struct SpaceCheckedFile<'a> {
    file: File,
    kind: Kind,
    keeps_reserve: bool,
    written: u64,
    store: &'a SnapshotStore,
}

impl Write for SpaceCheckedFile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.keeps_reserve {
            disk_space::ensure_space(self.store.directory(), bytes.len() as u64)?;
        }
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

/// Writes the stored state to a temporary file, and syncs it. Also returns that state's last entry.
/// After a crash, the next start deletes the file.
fn write(
    shared: &Shared,
    kind: Kind,
    keeps_reserve: bool,
) -> Result<(SnapshotFile, Option<LogId>), Fault> {
    failpoint::at("snapshot_write.before");
    let store = &*shared.snapshots;
    let (temporary, file) = TemporaryFile::create(store.directory(), "building")?;
    let place = temporary.0.display().to_string();
    let fault = |e| Fault::io(&place, &e);

    // Write the state. What the watermark says about this database does not apply to the file.
    let out = SpaceCheckedFile { file, kind, keeps_reserve, written: 0, store };
    let out = BufWriter::with_capacity(BUFFER_BYTES, out);
    let pinned = shared.stored.pin();
    let (state, stored) = pinned.state()?;
    let mut mark = Watermark { installed: None, audit_floor: Default::default(), ..stored };
    if let Some(id) = mark.applied.as_mut().filter(|_| Planted::SnapshotAhead.is_active()) {
        id.index += 1;
    }
    let (mut writer, digest) =
        Writer::write_rows(&place, out, &state, &mark, |on_row| pinned.scan(on_row))?;

    // Write the audit log, and verify every link.
    let (floor, head) = match kind {
        Kind::Snapshot => shared.audit.newest(mark.revision, AUDIT_BYTES_MAX)?,
        Kind::Backup => shared.audit.start()?,
    };
    writer.begin_audit(floor, head)?;
    let mut rows = 0u64;
    let mut reached = head;
    shared.audit.values((floor, head), mark.revision, mark.revision, &mut |revision, value| {
        rows += 1;
        reached = chain::extend(&reached, revision, value)?;
        writer.write_row(revision, value)
    })?;
    chain::ensure_ends_in(&reached, &mark.history)?;

    // The content must be durable before the file gets its final name.
    let file = writer.finish(rows)?.into_inner().map_err(|e| Fault::io(&place, e.error()))?.file;
    file.sync_all().map_err(fault)?;
    let len = file.metadata().map_err(fault)?.len();
    let meta = SnapshotMeta { last_log_id: mark.applied, last_membership: mark.membership };
    failpoint::at("snapshot_write.after");

    let path = temporary.0.clone();
    let _temporary = Some(Arc::new(temporary));
    Ok((SnapshotFile { path, file: Arc::new(file), len, digest, meta, _temporary }, stored.applied))
}
