//! Raft's state machine, which is the only writer of the state. It applies a batch to a private
//! copy, publishes a view, responds, and then queues the batch for the persister. Until the
//! persister has flushed it, the log is the only durable copy.

mod apply;
mod backfill;
pub(crate) mod generations;
pub(crate) mod load;
pub(crate) mod persist;
mod pruning;
#[cfg(feature = "rocksdb")]
pub(crate) mod rebuild;
#[cfg(feature = "rocksdb")]
pub(crate) mod replay;
pub(crate) mod scrub;
pub(crate) mod stored;

use std::io;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use bailiwick_decide::index::Index;
use futures::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::type_config::TypeConfigExt;
use tokio::sync::{oneshot, watch};

use crate::audit::{AuditReader, PendingRows};
use crate::failpoint;
use crate::fault::{Fault, FaultKind};
use crate::health::Health;
use crate::log::LogShared;
use crate::planted_bugs::Planted;
use crate::progress::FlushTracker;
use crate::snapshot::{self, SnapshotFile, SnapshotStore};
use crate::types::{Entry, LogId, Reply, Snapshot, SnapshotMeta, StoredMembership, Types};
use crate::views::{View, Views};
use crate::worker::{Driver, Step, Worker};
use apply::{Applied, Applier, Request};
use generations::Generations;
use load::Loaded;
use persist::{Persister, WriteSet};
use stored::StoredState;

/// The maximum number of entries in one batch. A node that catches up therefore publishes its
/// progress, and uses bounded memory.
const BATCH_MAX: usize = 1_024;

/// The delay before a failed snapshot is retried.
const SNAPSHOT_RETRY: Duration =
    if cfg!(test) { Duration::from_millis(20) } else { Duration::from_secs(15) };

/// The state machine. Raft owns it, and applies one batch at a time.
pub struct StateMachine {
    applier: Arc<Worker<Applier>>,
    shared: Arc<Shared>,
    /// Never sends. Dropping it tells [`crate::Storage`] that nothing more will be applied.
    _alive: watch::Sender<()>,
}

/// What the state machine shares with the rest of the storage.
pub(crate) struct Shared {
    pub(crate) views: Views,
    pub(crate) log: Arc<LogShared>,
    pub(crate) flush_tracker: Arc<FlushTracker>,
    pub(crate) health: Health,
    pub(crate) applier: OnceLock<Weak<Worker<Applier>>>,
    pub(crate) persister: Arc<Worker<Persister>>,
    pub(crate) stored: Arc<StoredState>,
    pub(crate) pending: Arc<PendingRows>,
    pub(crate) generations: Arc<dyn Generations>,
    pub(crate) snapshots: Arc<SnapshotStore>,
    pub(crate) audit: AuditReader,
    pub(crate) driver: Driver,
}

impl StateMachine {
    pub(crate) fn new(
        loaded: Loaded,
        index: Index,
        shared: Arc<Shared>,
        alive: watch::Sender<()>,
    ) -> Result<Self, Fault> {
        let applier = Applier::new(loaded.state, index, &loaded.mark, shared.audit.clone());
        let applier = Arc::new(Worker::start(shared.driver, applier, shared.health.clone())?);
        shared.applier.get_or_init(|| Arc::downgrade(&applier));
        Ok(Self { applier, shared, _alive: alive })
    }

    /// Sends a request to the applier's thread, and waits for its result.
    async fn call<T>(
        &self,
        request: impl FnOnce(oneshot::Sender<T>) -> Request,
    ) -> Result<T, Fault> {
        let (tx, rx) = oneshot::channel();
        self.applier.send(request(tx)).await?;
        rx.await.map_err(|_gone| {
            Fault::new(FaultKind::Stopped, Applier::NAME, "the thread exited without a response")
        })
    }

    /// The handle through which the state is read.
    pub fn views(&self) -> Views {
        self.shared.views.clone()
    }

    async fn apply_batch<R>(
        &mut self,
        batch: Vec<(Entry, Option<R>)>,
        respond: impl Fn(R, Reply),
    ) -> Result<(), Fault> {
        let Some((last, _)) = batch.last() else { return Ok(()) };

        // A quorum can commit an entry that this node has not synced yet. If it were applied now, a
        // crash could leave the state ahead of the log, which the next start refuses.
        tokio::select! {
            biased;
            fault = self.shared.health.failed() => return Err(fault),
            () = self.shared.log.on_disk(last.log_id.index) => {}
            () = async {}, if Planted::ApplyBeforeSync.is_active() => {}
        }

        failpoint::at("apply_batch.before");
        let (entries, responders): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
        let Applied { replies, write_set, view } =
            self.call(|answer| Request::Apply(entries, answer)).await??;
        self.publish(view, &write_set);

        // The new state is only in memory. After a crash from here on, the entries that the stored
        // state lacks are applied again from the log.
        for (responder, reply) in responders.into_iter().zip(replies) {
            if let Some(responder) = responder {
                respond(responder, reply);
            }
        }
        failpoint::at("apply_batch.after");

        // The persister's queue is bounded, so a slow disk delays the next batch.
        self.shared.persister.send(persist::Request::Write(Box::new(write_set))).await
    }

    /// Makes an applied batch visible to readers.
    fn publish(&self, view: View, write_set: &WriteSet) {
        // The audit rows come first, so that a reader who sees a revision finds its row.
        self.shared.pending.add(&write_set.rows);

        if write_set.erasures.is_empty() {
            let row_bytes = write_set.rows.iter().map(|chained| chained.value.len() as u64).sum();
            self.shared.views.publish(view, row_bytes);
            return;
        }

        // The earlier views still contain the erased users, so they are discarded.
        for (job, _) in &write_set.erasures {
            self.shared.pending.redactions.add(job.clone());
        }
        self.shared.views.publish_and_invalidate(view);
        for (job, _) in &write_set.erasures {
            self.shared.views.announce_erasure(&job.redactor);
        }
    }

    async fn install(&mut self, meta: &SnapshotMeta, file: SnapshotFile) -> Result<(), Fault> {
        failpoint::at("install.before");
        let installed = snapshot::install(&self.shared, meta, file).await?;

        let view = self.call(|answer| Request::Install(Box::new(installed), answer)).await?;
        tracing::info!(
            applied = view.applied_index(),
            revision = view.revision.0,
            "snapshot installed"
        );
        self.shared.views.publish_and_invalidate(view);
        failpoint::at("install.after");
        Ok(())
    }
}

impl<C: Types> RaftStateMachine<C> for StateMachine {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let view = self.shared.views.load();
        Ok((view.applied, view.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<C>, io::Error>> + Unpin + Send,
    {
        let mut has_more = true;
        while has_more {
            let mut batch = Vec::new();
            while batch.len() < BATCH_MAX {
                match entries.next().await {
                    Some(item) => batch.push(item?),
                    None => {
                        has_more = false;
                        break;
                    }
                }
            }

            // An error stops Raft's core but not the process, so it is also latched in `Health`.
            let result = self.apply_batch(batch, |responder, reply| responder.send(reply)).await;
            result.inspect_err(|fault| self.shared.health.fail(fault)).map_err(io::Error::from)?;
        }
        Ok(())
    }

    /// openraft forces a snapshot only while a node starts, when a full disk must be an error.
    /// Later builders retry until there is room.
    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder> {
        Some(SnapshotBuilder {
            view: self.shared.views.load(),
            shared: self.shared.clone(),
            should_retry: !force,
        })
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder {
            view: self.shared.views.load(),
            shared: self.shared.clone(),
            should_retry: false,
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotFile,
    ) -> Result<(), io::Error> {
        let result = self.install(meta, snapshot).await;
        result.inspect_err(|fault| self.shared.health.fail(fault)).map_err(io::Error::from)
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, io::Error> {
        Ok(self.shared.snapshots.current())
    }
}

/// Writes a state that is at least as new as a view into a file, off the apply path.
pub struct SnapshotBuilder {
    view: Arc<View>,
    shared: Arc<Shared>,
    /// Whether a transient fault, such as a full disk, is retried.
    should_retry: bool,
}

impl<C: Types> RaftSnapshotBuilder<C> for SnapshotBuilder {
    type SnapshotData = SnapshotFile;

    /// Retries transient faults, because any error would stop Raft's core.
    async fn build_snapshot(&mut self) -> Result<Snapshot, io::Error> {
        loop {
            match snapshot::build(&self.shared, self.view.clone(), self.should_retry).await {
                Err(_) if snapshot::is_outdated(&self.shared, &self.view) => {
                    self.view = self.shared.views.load();
                }
                Err(fault)
                    if self.should_retry
                        && fault.kind.is_transient()
                        && self.shared.health.fault().is_none() =>
                {
                    self.shared.snapshots.record_failure(&fault);
                    C::sleep(SNAPSHOT_RETRY).await;
                    self.view = self.shared.views.load();
                }
                result => {
                    return result
                        .map_err(Fault::in_state)
                        .inspect_err(|fault| self.shared.health.fail(fault))
                        .map_err(io::Error::from);
                }
            }
        }
    }
}
