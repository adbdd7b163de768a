//! Loads the log, the state and the snapshot, and checks that they are consistent with each other.
//!
//! openraft completes the recovery when it starts. It installs the snapshot if that is ahead of the
//! state, and then applies the entries up to the log's committed marker.

use std::any::Any;
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::thread;

use bailiwick_decide::PolicyView;
use bailiwick_decide::index::Index;
use tokio::sync::watch;

use crate::audit::{AuditReader, PendingRows};
use crate::engine::{Batch, Condition, Database, Engine};
use crate::fault::{Fault, FaultKind};
use crate::handle::Storage;
use crate::health::Health;
use crate::identity::Identity;
use crate::keys::watermark::Watermark;
use crate::log::{self, LogShared, LogStore};
use crate::progress::FlushTracker;
use crate::redaction;
use crate::repair::Part;
use crate::snapshot::{self, SnapshotStore};
use crate::state::generations::{CurrentEngine, Generations};
use crate::state::load::{Loaded, load};
use crate::state::persist::{self, Persister};
use crate::state::{Shared, StateMachine};
use crate::types::{LogId, StoredMembership};
use crate::views::{View, Views};
use crate::worker::{Driver, Worker};

/// The components of an open data directory.
pub struct Opened {
    /// The Raft log, for openraft.
    pub log: LogStore,
    /// The state machine, for openraft.
    pub machine: StateMachine,
    /// Read access to the state.
    pub views: Views,
    /// Read access to the audit log and to past states.
    pub audit: AuditReader,
    /// The handle that monitors and closes the storage.
    pub storage: Storage,
}

/// The inputs of [`open_parts`], which differ between RocksDB and memory.
pub(crate) struct Parts {
    pub engine: Arc<dyn Engine>,
    pub generations: Arc<dyn Generations>,
    pub directory: PathBuf,
    pub identity: Identity,
    pub driver: Driver,
    /// Keeps the directory locked, or a temporary one alive.
    pub guard: Arc<dyn Any + Send + Sync>,
}

pub(crate) fn open_parts(parts: Parts) -> Result<Opened, Fault> {
    let Parts { engine, generations, directory, identity, driver, guard } = parts;

    // Load what is on disk.
    let state_engine = open_state(&*generations, &directory).map_err(Fault::in_state)?;
    let (log_shared, loaded, snapshots) = load_parts(&*engine, &*state_engine, &directory)?;
    let snapshots = Arc::new(snapshots);

    // Check that the parts are consistent, before any thread can write to them.
    check_log_matches_state(&log_shared, &loaded.mark, &directory)?;
    log::check_rules(&*engine, loaded.mark.applied)?;
    accept(&*engine)?;
    accept(&*state_engine)?;

    // Build the in-memory structures that readers use.
    let health = Health::default();
    let flush_tracker = Arc::new(FlushTracker::new(loaded.mark.applied.map(|id| id.index)));
    let index = Index::build(&loaded.state);
    let views = Views::new(first_view(&loaded, &index));
    let pending = Arc::new(PendingRows::default());
    resume_erasures(&*state_engine, &views, &pending).map_err(Fault::in_state)?;
    let current_engine = Arc::new(CurrentEngine::new(state_engine));
    let compact = compaction(Arc::downgrade(&engine), Arc::downgrade(&current_engine));
    let audit =
        AuditReader::new(current_engine.clone(), pending.clone(), views.clone(), health.clone());

    // Start the threads that write the state and the log.
    let step = Persister::new(
        current_engine,
        pending.clone(),
        flush_tracker.clone(),
        health.clone(),
        views.clone(),
        loaded.mark.clone(),
        driver,
    );
    let stored = step.stored.clone();
    let persister = Arc::new(Worker::start(driver, step, health.clone())?);
    let weak_persister = Arc::downgrade(&persister);
    flush_tracker.on_flush_request(move || {
        if let Some(persister) = weak_persister.upgrade() {
            persister.try_send(persist::Request::Wake);
        }
    });
    let (log, handle) =
        LogStore::start(engine, log_shared, flush_tracker.clone(), health.clone(), driver)?;

    // Assemble the handle and the state machine.
    let shared = Arc::new(Shared {
        views: views.clone(),
        log: handle.shared.clone(),
        flush_tracker: flush_tracker.clone(),
        health: health.clone(),
        applier: Default::default(),
        persister: persister.clone(),
        stored,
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
        // The persister closes first, because its last flush lets the log writer purge.
        close: Box::new(move || {
            persister.close();
            handle.writer.close();
        }),
        _guard: guard,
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

fn open_state(generations: &dyn Generations, directory: &Path) -> Result<Arc<dyn Engine>, Fault> {
    generations.current()?.ok_or_else(|| {
        let place = directory.join("state").display().to_string();
        Fault::new(FaultKind::Missing, place, "the state database is missing")
    })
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
        let snapshots = scope.spawn(|| SnapshotStore::open(&snapshot::directory(directory)));
        let loaded = load(state_engine);

        let log = log.join().unwrap_or_else(|panic| resume_unwind(panic));
        let snapshots = snapshots.join().unwrap_or_else(|panic| resume_unwind(panic));
        (log, loaded, snapshots)
    });

    let reclassify = |fault| log::reclassify_if_newer(log_engine, fault);
    let log_shared = log_shared.map_err(reclassify)?;
    Ok((log_shared, loaded.map_err(reclassify).map_err(Fault::in_state)?, snapshots?))
}

/// Checks that neither the log nor the state has lost data that the other relies on.
pub(crate) fn check_log_matches_state(
    log: &LogShared,
    mark: &Watermark,
    directory: &Path,
) -> Result<(), Fault> {
    let (purged, last) = log.ends();
    let committed = log.committed();
    let applied = mark.applied;
    let corrupt = |database: &str, cause: String| {
        Fault::corrupt(directory.join(database).display().to_string(), cause)
    };

    // Entries are purged only after the state that includes them is flushed.
    if is_after(purged, applied) {
        let cause = format!(
            "the state ends at {}, but the log was purged up to {}",
            describe(applied),
            describe(purged)
        );
        return Err(corrupt("state", cause).in_state());
    }

    // Entries are applied only after they are synced. A snapshot bypasses the log, which then ends
    // before the state until it is purged.
    if is_after(applied, last) && applied != mark.installed {
        let cause = format!(
            "the log ends at {}, but {} has been applied",
            describe(last),
            describe(applied)
        );
        return Err(corrupt("raft", cause));
    }

    // The committed marker is never written ahead of the entries on disk.
    if is_after(committed, last) && is_after(committed, applied) {
        let cause = format!(
            "the log ends at {}, but {} has been committed",
            describe(last),
            describe(committed)
        );
        return Err(corrupt("raft", cause));
    }

    // A node saves a leader's vote before any of that leader's entries.
    if let Some((vote, last)) = log.vote().zip(last)
        && vote.leader_id.term < last.leader_id.term
    {
        return Err(corrupt("raft", format!("the vote {vote} is older than the entry {last}")));
    }
    Ok(())
}

/// Compares by index alone. `None` is before the first entry.
fn is_after(entry: Option<LogId>, other: Option<LogId>) -> bool {
    entry.map(|id| id.index) > other.map(|id| id.index)
}

fn describe(entry: Option<LogId>) -> String {
    entry.map_or("nothing".to_owned(), |id| id.to_string())
}

/// Completes the recovery of a database that has passed every check.
fn accept(engine: &dyn Engine) -> Result<(), Fault> {
    match engine.condition() {
        Condition::Intact => {}
        // Only the state opens in this condition, and the log restores what it has lost.
        Condition::Truncated(damage) => Part::State.record_repair(&damage),
        // Any batch stores a checksum.
        Condition::Unverified => engine.write(Batch::default(), true)?,
    }
    Ok(())
}

/// Queues the erasures that the previous process left unfinished. Readers redact the affected rows
/// until the persister has rewritten them.
pub(crate) fn resume_erasures(
    engine: &dyn Engine,
    views: &Views,
    pending: &PendingRows,
) -> Result<(), Fault> {
    for job in redaction::load(engine)? {
        views.announce_erasure(&job.redactor);
        pending.redactions.add(Arc::new(job));
    }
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

pub(crate) fn first_view(loaded: &Loaded, index: &Index) -> View {
    View {
        policy: Arc::new(PolicyView::with_index(index.clone(), loaded.state.clone())),
        applied: loaded.mark.applied,
        membership: StoredMembership::clone(&loaded.mark.membership),
    }
}
