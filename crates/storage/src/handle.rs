//! The handle through which a node monitors, maintains and closes its storage.

use std::any::Any;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use bailiwick_model::effects::Write;
use bailiwick_model::ids::Revision;
use tokio::sync::watch;

use crate::audit::PendingRows;
use crate::codec::{Logged, decode_payload};
use crate::disk_space::{self, DiskSpace};
use crate::fault::{Fault, FaultKind};
use crate::health::Health;
use crate::identity::Identity;
use crate::log::LogShared;
use crate::progress::FlushTracker;
use crate::snapshot::{self, SnapshotFile, SnapshotStore};
use crate::state::{Shared, scrub};
use crate::types::{LogId, Payload};
use crate::views::Views;
use crate::{older_rows, repair};

/// Reports the health, progress and free space of an open data directory, and closes it.
pub struct Storage {
    pub(crate) identity: Identity,
    pub(crate) directory: PathBuf,
    pub(crate) health: Health,
    pub(crate) flush_tracker: Arc<FlushTracker>,
    pub(crate) log: Arc<LogShared>,
    pub(crate) views: Views,
    pub(crate) snapshots: Arc<SnapshotStore>,
    pub(crate) pending: Arc<PendingRows>,
    pub(crate) shared: Weak<Shared>,
    /// Closes when the state machine is dropped.
    pub(crate) machine_alive: watch::Receiver<()>,
    pub(crate) compact: Box<dyn Fn() -> Result<bool, Fault> + Send + Sync>,
    pub(crate) close: Box<dyn Fn() + Send + Sync>,
    pub(crate) _guard: Arc<dyn Any + Send + Sync>,
}

impl Storage {
    /// The node and cluster that own the data directory.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// The first fault, after which the process must exit.
    pub fn health(&self) -> Health {
        self.health.clone()
    }

    /// Compares the state in memory with its database, and replaces the index that checks read.
    /// A difference fails the storage, so that the state is rebuilt.
    pub async fn scrub(&self) -> Result<(), Fault> {
        let shared = self.shared()?;
        scrub::run(&shared).await.map_err(|fault| shared.audit.report(fault))
    }

    /// Compares the objects that a planned entry replaces with their rows. The entry is derived
    /// from them, so it would copy a fault to every node. A difference fails the storage. Blocks on
    /// the disk.
    pub fn verify_planned(&self, payload: &Payload) -> Result<(), Fault> {
        self.health.check()?;
        let shared = self.shared()?;
        let Logged::Effects(effects) = decode_payload(payload)? else { return Ok(()) };

        let written = effects.steps.iter().flat_map(|step| &step.writes).map(|write| match write {
            Write::Put(object) => object.id(),
            Write::Remove(id) => id.clone(),
        });
        let erasures = effects.steps.iter().filter_map(|step| step.erasure.as_ref());
        let redacted = erasures.flat_map(|erasure| &erasure.rewritten).map(|object| object.id());

        let verified = written.chain(redacted).try_for_each(|id| shared.stored.verify_object(&id));
        verified.map_err(|fault| shared.audit.report(fault))
    }

    /// The last entry in the state's database, with the revision and the history hash after it.
    /// Unlike those of a view, they are verified. Blocks on the disk.
    pub fn stored_history(&self) -> Result<(Option<LogId>, Revision, [u8; 32]), Fault> {
        let mark = self.shared()?.stored.watermark()?;
        Ok((mark.applied, mark.revision, mark.history))
    }

    /// Whether a snapshot would replace the stored history instead of continuing it. Blocks on the
    /// disk.
    pub fn is_contradicted_by(&self, file: &SnapshotFile) -> Result<bool, Fault> {
        let (applied, revision, head) = self.stored_history()?;
        if revision == Revision(0) || file.meta().last_log_id <= applied {
            return Ok(false);
        }

        let place = file.path().display().to_string();
        let source = File::open(file.path()).map_err(|e| Fault::io(&place, &e))?;
        snapshot::format::contradicts(&place, source, (revision, head))
    }

    /// The last entry that this node knows to be committed.
    pub fn committed(&self) -> Option<LogId> {
        self.log.committed().max(self.views.load().applied)
    }

    /// The approximate size of the log entries after `index`, or of all entries for `None`.
    pub fn log_bytes_after(&self, index: Option<u64>) -> u64 {
        self.log.bytes_after(index)
    }

    /// The last entry to purge so that the retained entries up to `snapshot` stay within both
    /// limits. `None` if they already do.
    pub fn log_surplus(&self, snapshot: u64, entries_max: u64, bytes_max: u64) -> Option<u64> {
        self.log.surplus(snapshot, entries_max, bytes_max)
    }

    /// The number of the log write in progress. A number that does not change indicates a hung
    /// disk.
    pub fn log_write(&self) -> Option<u64> {
        self.log.write_in_progress()
    }

    /// The number of synced log writes, and their total duration in microseconds.
    pub fn log_syncs(&self) -> (u64, u64) {
        self.log.syncs()
    }

    /// The last purged entry, and the last entry of the log.
    pub fn log_ends(&self) -> (Option<LogId>, Option<LogId>) {
        self.log.ends()
    }

    /// The index of the last entry that is written to the state's database, but may not be durable.
    pub fn persisted(&self) -> Option<u64> {
        self.flush_tracker.persisted()
    }

    /// The index of the last entry whose effects are durable in the state's database.
    pub fn flushed(&self) -> Option<u64> {
        self.flush_tracker.flushed()
    }

    /// Waits until the state is written to its database up to `index`.
    pub async fn persisted_to(&self, index: u64) -> Result<(), Fault> {
        tokio::select! {
            biased;
            fault = self.health.failed() => Err(fault),
            () = self.flush_tracker.persisted_to(index) => Ok(()),
        }
    }

    /// Requests a flush, and waits until the state is durable up to `index`.
    pub async fn flush_to(&self, index: u64) -> Result<(), Fault> {
        self.flush_tracker.request_flush(index);
        tokio::select! {
            biased;
            fault = self.health.failed() => Err(fault),
            () = self.flush_tracker.flushed_to(index) => Ok(()),
        }
    }

    /// Whether the audit log is fully redacted, and the Raft log up to `index` is deleted.
    pub fn is_erased_up_to(&self, index: u64) -> bool {
        self.pending.redactions.jobs().is_empty()
            && self.log.purged_on_disk().is_some_and(|purged| purged.index >= index)
    }

    /// Drops deleted and overwritten data from the files of the log and the state. Returns `false`
    /// if some were too large for that. Blocks on the disk.
    pub fn compact(&self) -> Result<bool, Fault> {
        (self.compact)()
    }

    /// Writes the state and the whole audit log to a file, which lasts as long as its handle.
    pub async fn backup(&self) -> Result<SnapshotFile, Fault> {
        snapshot::backup(&self.shared()?).await
    }

    /// Adds the audit log entries that another node's [`crate::AuditReader::encode_older`] returned
    /// for `as_of`. Returns `false` if they must be fetched again.
    pub async fn prepend_audit(&self, encoded: Vec<u8>, as_of: Revision) -> Result<bool, Fault> {
        older_rows::prepend(&*self.shared()?, encoded, as_of).await
    }

    fn shared(&self) -> Result<Arc<Shared>, Fault> {
        let stopped = || Fault::new(FaultKind::Stopped, "storage", "the state machine has stopped");
        self.shared.upgrade().ok_or_else(stopped)
    }

    /// The current snapshot.
    pub fn snapshot(&self) -> Option<SnapshotFile> {
        self.snapshots.current_file()
    }

    /// Verifies the current snapshot's file. Blocks on the disk.
    pub fn verify_snapshot(&self) {
        self.snapshots.verify();
    }

    /// Whether the snapshot was found damaged. The next one replaces it even if it is no newer.
    pub fn is_snapshot_damaged(&self) -> bool {
        self.snapshots.is_damaged()
    }

    /// The recent failure to write or receive a snapshot, if any. It is retried, and does not stop
    /// the node.
    pub fn snapshot_fault(&self) -> Option<Fault> {
        self.snapshots.recent_failure()
    }

    /// Records a failure to receive a snapshot.
    pub fn record_snapshot_fault(&self, fault: &Fault) {
        self.snapshots.record_failure(fault);
    }

    /// The directory to pass to [`crate::snapshot::Receiving::create`].
    pub fn snapshot_directory(&self) -> &Path {
        self.snapshots.directory()
    }

    /// The free space of the data directory's device. Check it before proposing a change, because
    /// applying an entry must not depend on anything local.
    pub fn disk_free(&self) -> Result<DiskSpace, Fault> {
        disk_space::disk_free(&self.directory)
    }

    /// Waits until every entry that this node knows to be committed is applied, so that a clean
    /// stop leaves none for another version to apply. Call it between Raft's shutdown, which does
    /// not wait for the state machine, and `close`.
    ///
    /// Returns `false` if Raft drops the state machine first. Its shutdown can come between saving
    /// a commit and handing over the entries, which then stay in the log.
    pub async fn applied_all(&self) -> Result<bool, Fault> {
        let committed = self.log.committed().map(|id| id.index);
        let mut progress = self.views.subscribe();
        let mut machine_alive = self.machine_alive.clone();

        // The sender lives as long as the views do.
        let applied = async { drop(progress.wait_for(|(applied, _)| *applied >= committed).await) };
        tokio::select! {
            biased;
            fault = self.health.failed() => Err(fault),
            () = applied => Ok(true),
            _closed = machine_alive.changed() => Ok(false),
        }
    }

    /// Writes and flushes the queued data, and joins the threads. Shut Raft down first.
    pub fn close(&self) {
        (self.close)();
        self.request_rebuild_if_damaged();
    }

    fn request_rebuild_if_damaged(&self) {
        let damage = self.health.fault().filter(|fault| fault.kind == FaultKind::DamagedState);
        if let Some(Err(error)) = damage.map(|it| repair::request_rebuild(&self.directory, &it)) {
            tracing::error!(%error, "cannot request a rebuild of the state");
        }
    }
}

/// A start that fails halfway never closes the storage.
impl Drop for Storage {
    fn drop(&mut self) {
        self.request_rebuild_if_damaged();
    }
}
