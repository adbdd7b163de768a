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
use tokio::sync::watch;

use crate::audit::{AuditReader, PendingRows};
use crate::engine::{Database, Engine};
use crate::fault::{Fault, FaultKind};
use crate::handle::Storage;
use crate::health::Health;
use crate::identity::Identity;
use crate::keys::watermark::Watermark;
use crate::log::{self, LogShared, LogStore};
use crate::memory_disk::TemporaryDirectory;
use crate::progress::FlushTracker;
use crate::redaction;
use crate::snapshot::SnapshotStore;
use crate::state::generations::{CurrentEngine, Generations};
use crate::state::load::{Loaded, load};
use crate::state::persist::{self, Persister};
use crate::state::{Shared, StateMachine};
use crate::types::{LogId, StoredMembership};
use crate::views::{View, Views};
use crate::worker::{Driver, Worker};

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

impl Storage {
    /// Opens the data directory of this node of this cluster, or makes it if the directory is new.
    #[cfg(feature = "rocksdb")]
    pub fn open(directory: &Path, expected: &crate::IdentityExpectation) -> Result<Opened, Fault> {
        use crate::create;
        use crate::engine::RocksEngine;
        use crate::state::generations::DiskGenerations;

        let identity = match Identity::read(directory)? {
            Some(identity) => {
                create::made(directory)?;
                identity
            }
            None => create::make(directory, expected)?,
        };
        identity.check(directory, expected)?;
        let engine = Arc::new(RocksEngine::open(&directory.join(create::RAFT), Database::Raft)?);
        let generations = Arc::new(DiskGenerations::new(&directory.join(create::STATE)));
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
