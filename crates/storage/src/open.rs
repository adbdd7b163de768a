//! Opens a data directory: whose it is, then what is in it, then whether its parts belong together. A
//! directory that is damaged is refused; nothing is repaired by guessing. Only a snapshot that is
//! damaged or unreadable is left out, if the state has all that was in it.
//!
//! ```text
//! identity            read before anything else
//! folders             which directory each node runs on
//! confirmation        how old the state is
//! raft/               log, vote, marks
//! state/current       which generation
//! state/gen-N/        objects, audit, requests, watermark
//! snapshots/*.snap    one finished snapshot
//! ```

use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::thread;

use bailiwick_decide::PolicyView;
use bailiwick_decide::index::Index;
use bailiwick_model::ids::Revision;
use tokio::sync::watch;

use crate::audit::{AuditReader, PendingRows};
use crate::disk::{self, DiskSpace};
use crate::engine::{Database, Engine};
use crate::fault::{Fault, FaultKind};
use crate::health::Health;
use crate::identity::Identity;
use crate::keys::watermark::Watermark;
use crate::log::{self, LogShared, LogStore};
use crate::memory_disk::TemporaryDirectory;
use crate::progress::FlushTracker;
use crate::snapshot::{self, SnapshotFile, SnapshotStore};
use crate::state::generations::{CurrentEngine, Generations};
use crate::state::load::{Loaded, load};
use crate::state::persist::{self, Persister};
use crate::state::{Shared, StateMachine};
use crate::types::{LogId, StoredMembership};
use crate::views::{View, Views};
use crate::worker::{Driver, Worker};
use crate::{older_rows, redaction};

/// Everything that opening a data directory gives.
pub struct Opened {
    /// Raft's log, to be handed to openraft.
    pub log: LogStore,
    /// Raft's state machine, likewise.
    pub machine: StateMachine,
    /// The state, for everybody who reads.
    pub views: Views,
    /// The audit and older states.
    pub audit: AuditReader,
    /// The handle by which the process watches and closes its storage.
    pub storage: Storage,
}

/// The handle by which a process watches its storage (health, progress, room) and closes it.
pub struct Storage {
    identity: Identity,
    directory: PathBuf,
    health: Health,
    flush_tracker: Arc<FlushTracker>,
    log: Arc<LogShared>,
    views: Views,
    snapshots: Arc<SnapshotStore>,
    pending: Arc<PendingRows>,
    shared: Weak<Shared>,
    /// Closes when the state machine is dropped.
    machine_alive: watch::Receiver<()>,
    compact: Box<dyn Fn() -> Result<bool, Fault> + Send + Sync>,
    close: Box<dyn Fn() + Send + Sync>,
    _temporary: Option<Arc<TemporaryDirectory>>,
}

impl Storage {
    /// Opens the data directory of this node of this cluster, or makes it if the directory is new.
    #[cfg(feature = "rocksdb")]
    pub fn open(directory: &Path, expected: &crate::IdentityExpectation) -> Result<Opened, Fault> {
        use crate::engine::RocksEngine;
        use crate::state::generations::DiskGenerations;

        let identity = match Identity::read(directory)? {
            Some(identity) => {
                rocks::made(directory)?;
                identity
            }
            None => rocks::make(directory, expected)?,
        };
        identity.check(directory, expected)?;
        let engine = Arc::new(RocksEngine::open(&directory.join(rocks::RAFT), Database::Raft)?);
        let generations = Arc::new(DiskGenerations::new(&directory.join(rocks::STATE)));
        let parts = Parts {
            engine,
            generations,
            directory: directory.to_owned(),
            identity,
            driver: Driver::Thread,
            temporary: None,
        };
        open_parts(parts)
    }

    /// Whose directory it is.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Whether anything is wrong. After the first fault the process has to end.
    pub fn health(&self) -> Health {
        self.health.clone()
    }

    /// Bytes of the log after an entry, about: behind that of the last snapshot they trigger the
    /// next. Without one, of all.
    pub fn log_bytes_after(&self, index: Option<u64>) -> u64 {
        self.log.bytes_after(index)
    }

    /// The last entry to purge, if up to the last of a snapshot at most so many are kept, of so
    /// many bytes.
    pub fn log_surplus(&self, snapshot: u64, entries_max: u64, bytes_max: u64) -> Option<u64> {
        self.log.surplus(snapshot, entries_max, bytes_max)
    }

    /// The number of the write to the log's disk that is in progress. The same number again and
    /// again is a disk that hangs.
    pub fn log_write(&self) -> Option<u64> {
        self.log.write_in_progress()
    }

    /// How many writes of the log the disk has confirmed, and how many microseconds they took, all
    /// together.
    pub fn log_syncs(&self) -> (u64, u64) {
        self.log.syncs()
    }

    /// The last entry that was purged, and the last of all.
    pub fn log_ends(&self) -> (Option<LogId>, Option<LogId>) {
        self.log.ends()
    }

    /// Index of the last applied entry that is in the state's database.
    pub fn persisted(&self) -> Option<u64> {
        self.flush_tracker.persisted()
    }

    /// Index of the last applied entry that would survive there without the log.
    pub fn flushed(&self) -> Option<u64> {
        self.flush_tracker.flushed()
    }

    /// Waits until the state's database has come as far as this entry.
    pub async fn persisted_to(&self, index: u64) -> Result<(), Fault> {
        tokio::select! {
            biased;
            fault = self.health.failed() => Err(fault),
            () = self.flush_tracker.persisted_to(index) => Ok(()),
        }
    }

    /// Flushes the state as far as this entry and waits for it.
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

    /// Adds the audit log entries that another node's [`AuditReader::encode_older`] returned for
    /// `as_of`. Returns `false` if they must be fetched again.
    pub async fn prepend_audit(&self, encoded: Vec<u8>, as_of: Revision) -> Result<bool, Fault> {
        older_rows::prepend(&*self.shared()?, encoded, as_of).await
    }

    fn shared(&self) -> Result<Arc<Shared>, Fault> {
        let stopped = || Fault::new(FaultKind::Stopped, "storage", "the state machine has stopped");
        self.shared.upgrade().ok_or_else(stopped)
    }

    /// The present snapshot.
    pub fn snapshot(&self) -> Option<SnapshotFile> {
        self.snapshots.current_file()
    }

    /// Why a snapshot couldn't be written or received lately. The node goes on without, and tries
    /// again.
    pub fn snapshot_trouble(&self) -> Option<Fault> {
        self.snapshots.recent_failure()
    }

    /// Notes that one couldn't be received.
    pub fn note_snapshot_trouble(&self, fault: &Fault) {
        self.snapshots.record_failure(fault);
    }

    /// Where received snapshots belong: [`crate::snapshot::Receiving::create`].
    pub fn snapshot_folder(&self) -> &Path {
        self.snapshots.directory()
    }

    /// The room on the device. When it is near full, growth is to be refused by the writer; apply
    /// looks at nothing local.
    pub fn disk_free(&self) -> Result<DiskSpace, Fault> {
        disk::disk_free(&self.directory)
    }

    /// Waits until every entry that this node knows to be committed is applied, so that a clean stop
    /// leaves none for another version to apply. Call it between Raft's shutdown, which does not
    /// wait for the state machine, and `close`.
    ///
    /// Returns `false` if Raft drops the state machine first. Its shutdown can come between saving a
    /// commit and handing over the entries, which then stay in the log.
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

    /// Writes what is left to write, flushes, and joins the threads. After Raft has been shut down.
    pub fn close(&self) {
        (self.close)();
    }
}

/// What a store is put together from.
pub(crate) struct Parts {
    pub engine: Arc<dyn Engine>,
    pub generations: Arc<dyn Generations>,
    pub directory: PathBuf,
    pub identity: Identity,
    pub driver: Driver,
    pub temporary: Option<Arc<TemporaryDirectory>>,
}

pub(crate) fn open_parts(parts: Parts) -> Result<Opened, Fault> {
    let Parts { engine, generations, directory, identity, driver, temporary } = parts;
    let state_engine = generations.current()?.ok_or_else(|| {
        Fault::new(
            FaultKind::Missing,
            directory.join("state").display().to_string(),
            "the state database is missing",
        )
    })?;

    let (log_shared, loaded, snapshots) = load_parts(&*engine, &*state_engine, &directory)?;
    let snapshots = Arc::new(snapshots);
    check_ends(&log_shared, &loaded.mark, &directory)?;
    check_snapshot(&snapshots, &loaded.mark)?;
    log::check_rules(&*engine, loaded.mark.applied)?;

    let health = Health::default();
    let flush_tracker = Arc::new(FlushTracker::new(loaded.mark.applied.map(|id| id.index)));
    let index = Index::build(&loaded.state);
    let views = Views::new(first_view(&loaded, &index));
    let pending = Arc::new(PendingRows::default());
    for job in redaction::load(&*state_engine)? {
        views.announce_erasure(&job.redactor);
        pending.redactions.add(Arc::new(job));
    }
    let current_engine = Arc::new(CurrentEngine::new(state_engine));
    let compact = compaction(Arc::downgrade(&engine), Arc::downgrade(&current_engine));
    let audit = AuditReader::new(current_engine.clone(), pending.clone(), views.clone());

    let step = Persister::new(
        current_engine,
        pending.clone(),
        flush_tracker.clone(),
        health.clone(),
        views.clone(),
        loaded.mark.clone(),
        driver,
    );
    let persister = Arc::new(Worker::start(driver, step, health.clone())?);
    let poked = Arc::downgrade(&persister);
    flush_tracker.on_flush_request(move || {
        if let Some(persister) = poked.upgrade() {
            persister.try_send(persist::Request::Wake);
        }
    });
    let (log, handle) =
        LogStore::start(engine, log_shared, flush_tracker.clone(), health.clone(), driver)?;

    let shared = Arc::new(Shared {
        views: views.clone(),
        log: handle.shared.clone(),
        flush_tracker: flush_tracker.clone(),
        health: health.clone(),
        persister: persister.clone(),
        pending: pending.clone(),
        generations,
        snapshots: snapshots.clone(),
        audit: audit.clone(),
        driver,
    });
    let (alive, machine_alive) = watch::channel(());
    let storage = Storage {
        identity,
        directory,
        health,
        flush_tracker,
        log: handle.shared,
        views: views.clone(),
        snapshots,
        pending,
        shared: Arc::downgrade(&shared),
        machine_alive,
        compact: Box::new(compact),
        // The persister first: its last flush lets the writer purge.
        close: Box::new(move || {
            persister.close();
            handle.writer.close();
        }),
        _temporary: temporary,
    };
    tracing::info!(
        node = storage.identity.node,
        revision = loaded.mark.revision.0,
        applied = loaded.mark.applied.map(|id| id.index),
        last_log = storage.log_ends().1.map(|id| id.index),
        "storage opened"
    );
    let machine = StateMachine::new(loaded, index, shared, alive)?;
    Ok(Opened { log, machine, views, audit, storage })
}

/// Loads the log, the state and the snapshots in parallel: after a crash, the whole cluster waits
/// for the first node that is back.
fn load_parts(
    log_engine: &dyn Engine,
    state_engine: &dyn Engine,
    directory: &Path,
) -> Result<(LogShared, Loaded, SnapshotStore), Fault> {
    let (log_shared, loaded, snapshots) = thread::scope(|scope| {
        let log = scope.spawn(|| log::load(log_engine));
        let snapshots = scope.spawn(|| SnapshotStore::open(&directory.join("snapshots")));
        let loaded = load(state_engine);
        let log = log.join().unwrap_or_else(|panic| resume_unwind(panic));
        (log, loaded, snapshots.join().unwrap_or_else(|panic| resume_unwind(panic)))
    });

    let newer = |fault| log::reclassify_if_newer(log_engine, fault);
    Ok((log_shared.map_err(newer)?, loaded.map_err(newer)?, snapshots?))
}

/// Refuses a damaged snapshot, unless the state has everything that was in it.
fn check_snapshot(snapshots: &SnapshotStore, mark: &Watermark) -> Result<(), Fault> {
    let Some((last, fault)) = &snapshots.damaged else { return Ok(()) };
    if *last > mark.applied.map(|id| id.index) {
        return Err(fault.clone());
    }

    // The log goes on from the state. If any of it was purged, Raft builds another snapshot before
    // it begins.
    tracing::warn!(
        place = fault.place,
        cause = fault.cause,
        "ignoring a corrupt or unreadable snapshot: the state already contains its data"
    );
    Ok(())
}

/// Returns a function that compacts both databases, without keeping them open.
fn compaction(
    log: Weak<dyn Engine>,
    state: Weak<CurrentEngine>,
) -> impl Fn() -> Result<bool, Fault> + Send + Sync {
    move || {
        let Some((log, state)) = log.upgrade().zip(state.upgrade()) else {
            return Ok(false);
        };
        let is_log_compacted = log.compact(Database::Raft)?;
        Ok(state.load().compact(Database::State)? && is_log_compacted)
    }
}

fn first_view(loaded: &Loaded, index: &Index) -> View {
    View {
        policy: Arc::new(PolicyView::with_index(index.clone(), loaded.state.clone())),
        applied: loaded.mark.applied,
        membership: StoredMembership::clone(&loaded.mark.membership),
    }
}

/// Whether log and state belong together. Tolerating a torn tail opens after any loss of power; a
/// log that has lost more than that, or a state that has, shows here.
fn check_ends(log: &LogShared, mark: &Watermark, directory: &Path) -> Result<(), Fault> {
    let (purged, last) = log.ends();
    let committed = log.committed();
    let fault = |part: &str, cause: String| {
        Err(Fault::corrupt(directory.join(part).display().to_string(), cause))
    };
    let text = |id: Option<LogId>| id.map_or("nothing".to_owned(), |id| id.to_string());
    let index = |id: Option<LogId>| id.map(|id| id.index);
    if index(purged) > index(mark.applied) {
        return fault(
            "state",
            format!(
                "the state ends at {}, but the log was purged up to {}",
                text(mark.applied),
                text(purged)
            ),
        );
    }
    // After a snapshot was installed the log may end earlier, until it is purged.
    if index(mark.applied) > index(last) && mark.applied != mark.installed {
        return fault(
            "raft",
            format!("the log ends at {}, but {} has been applied", text(last), text(mark.applied)),
        );
    }
    if index(committed) > index(last) && index(committed) > index(mark.applied) {
        return fault(
            "raft",
            format!("the log ends at {}, but {} has been committed", text(last), text(committed)),
        );
    }
    Ok(())
}

#[cfg(feature = "rocksdb")]
mod rocks {
    use std::path::Path;

    use crate::engine::{Database, RocksEngine};
    use crate::fault::{Fault, FaultKind};
    use crate::identity::{FILE, Identity, IdentityExpectation};
    use crate::state::generations::{DiskGenerations, Generations};
    use crate::state::persist;
    use crate::{disk, log};

    pub(super) const RAFT: &str = "raft";
    pub(super) const STATE: &str = "state";
    /// Stands in a directory that is being made: what a crash left half made may be made again.
    const MAKING: &str = "making";

    /// Makes a new data directory. The identity comes last: a directory with one is whole.
    pub(super) fn make(
        directory: &Path,
        expected: &IdentityExpectation,
    ) -> Result<Identity, Fault> {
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
    pub(super) fn made(directory: &Path) -> Result<(), Fault> {
        let making = directory.join(MAKING);
        match std::fs::remove_file(&making) {
            Ok(()) => disk::sync_folder(directory),
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(()),
            Err(e) => Err(Fault::io(making.display().to_string(), &e)),
        }
    }
}
