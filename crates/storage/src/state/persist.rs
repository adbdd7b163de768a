//! Writes the applied state to disk asynchronously. Everything applied since the last step becomes
//! one batch: objects, audit rows and their indexes, request IDs and the watermark. A write is
//! synced if the last sync is a second old. After a power loss, the rest is replayed from the Raft
//! log.
//!
//! Nothing is written unless it continues what the database has: each change must replace the
//! stored object, and each audit row must extend the stored chain. A wrong object in memory
//! therefore does not reach the disk.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bailiwick_model::ids::{RequestId, Revision};
use bailiwick_model::object::Delta;
use bailiwick_model::outcome::Recorded;
use bailiwick_model::state::State;
use tokio::sync::oneshot;

use super::stored::{self, StoredState};
use super::{backfill, pruning};
use crate::audit::PendingRows;
use crate::chain;
use crate::engine::{Batch, Engine, Space};
use crate::fault::Fault;
use crate::health::Health;
use crate::keys;
use crate::keys::audit::{Chained, Head};
use crate::keys::watermark::{self, Watermark};
use crate::keys::{audit_index, audit_relations};
use crate::older_rows::OlderRows;
use crate::progress::FlushTracker;
use crate::redaction::{Job, Rewrite};
use crate::state::generations::CurrentEngine;
use crate::types::{LogId, StoredMembership};
use crate::views::Views;
use crate::worker::{Driver, Step};

/// What one applied batch writes.
#[derive(Default)]
pub(crate) struct WriteSet {
    /// The audit entries, which also hold the changed objects.
    pub(crate) rows: Vec<Arc<Chained>>,
    /// Outcomes to store or, for `None`, to delete. The order matters, because an ID can be reused.
    pub(crate) requests: Vec<(RequestId, Option<Arc<Recorded>>)>,
    /// Erasures, each with the objects that it rewrote just before its own audit entry.
    pub(crate) erasures: Vec<(Arc<Job>, Vec<Delta>)>,
    /// The state after the batch.
    state: State,
    mark: Watermark,
}

impl WriteSet {
    /// Records the state after this batch.
    pub(crate) fn set_state(
        &mut self,
        state: &State,
        applied: Option<LogId>,
        membership: &StoredMembership,
    ) {
        self.state = state.clone();
        self.mark = watermark_of(state, applied, membership);
    }
}

/// The watermark of a state, without `installed` and `audit_floor`, which the persister adds.
pub(crate) fn watermark_of(
    state: &State,
    applied: Option<LogId>,
    membership: &StoredMembership,
) -> Watermark {
    Watermark {
        applied,
        membership: membership.clone(),
        revision: state.revision,
        tick: state.tick,
        history: state.history,
        audit_rows: state.audit_rows,
        requests_floor: state.requests_floor,
        cluster_version: state.cluster_version,
        last_entry: state.last_entry,
        ..Watermark::default()
    }
}

/// Writes the initial watermark of a new generation. A generation without one counts as corrupt.
pub(crate) fn init(engine: &dyn Engine) -> Result<(), Fault> {
    let mut batch = Batch::default();
    batch.put(Space::Watermark, watermark::KEY, watermark::value(&Watermark::default()));
    engine.write(batch, true)
}

/// A generation that was built from a snapshot, and is already the current one on disk.
pub(crate) struct Replaced {
    pub(crate) engine: Arc<dyn Engine>,
    pub(crate) state: State,
    pub(crate) mark: Watermark,
}

/// A request to the persister.
pub(crate) enum Request {
    /// Writes an applied batch.
    Write(Box<WriteSet>),
    /// Switches to another generation. Earlier writes belong to the old one, and are discarded.
    Replace(Box<Replaced>, oneshot::Sender<()>),
    /// Adds audit rows below the floor. The answer is `false` if they must be fetched again.
    Prepend(Box<OlderRows>, oneshot::Sender<bool>),
    /// Checks whether a flush is due.
    Wake,
}

/// The state of the persister's thread.
pub(crate) struct Persister {
    current_engine: Arc<CurrentEngine>,
    pub(crate) stored: Arc<StoredState>,
    pending: Arc<PendingRows>,
    flush_tracker: Arc<FlushTracker>,
    health: Health,
    views: Views,
    /// The last watermark written.
    mark: Watermark,
    /// When the state was last synced. `None` with the inline driver, which uses no clock.
    synced_at: Option<Instant>,
    /// The erasures that are on disk, but whose rows are not all rewritten. The oldest is first.
    rewrites: VecDeque<Rewrite>,
    /// The revision up to which relations are indexed. `None` after an unreadable row.
    indexed: Option<Revision>,
    /// No audit row is left below this revision.
    pruned_to: Revision,
    /// No erasure after this revision has reached the persister.
    erased_at: Revision,
}

/// How often the state is synced while it is being written, which bounds the replay after a power
/// loss.
const SYNC_EVERY: Duration = if cfg!(test) { Duration::MAX } else { Duration::from_secs(1) };

/// The writes of several batches, with only the last value of each object and request.
#[derive(Default)]
struct Coalesced {
    objects: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    requests: BTreeMap<RequestId, Option<Arc<Recorded>>>,
    rows: Vec<Arc<Chained>>,
    jobs: Vec<Arc<Job>>,
    end: Option<(State, Watermark)>,
}

impl Coalesced {
    fn add(&mut self, engine: &dyn Engine, write_set: WriteSet) -> Result<(), Fault> {
        for chained in &write_set.rows {
            // The encoded row has a checksum, which the objects in memory lack.
            let revision = chained.row.revision;
            let row = keys::audit::decode(&keys::audit::key(revision), &chained.value)?.row;

            // An erasure rewrites its objects before the changes of its own audit entry.
            let erasure = write_set.erasures.iter().find(|it| it.0.erasure.revision == revision);
            if let Some((_, changes)) = erasure {
                self.add_changes(engine, changes)?;
            }
            self.add_changes(engine, &row.changes)?;
        }

        self.jobs.extend(write_set.erasures.into_iter().map(|(job, _)| job));
        self.requests.extend(write_set.requests);
        self.rows.extend(write_set.rows);
        self.end = Some((write_set.state, write_set.mark));
        Ok(())
    }

    /// Adds changes that were made together. Fails unless they replace the stored objects.
    fn add_changes(&mut self, engine: &dyn Engine, changes: &[Delta]) -> Result<(), Fault> {
        let mut written = BTreeMap::new();
        for change in changes {
            let Some(key) = change.id().map(|id| keys::object::key(&id)) else { continue };
            if !written.contains_key(&key) {
                let row = match self.objects.get(&key) {
                    Some(unwritten) => unwritten.clone(),
                    None => engine.get(Space::Objects, &key)?,
                };
                stored::ensure_matches(&key, row.as_deref(), change.before.as_ref())?;
            }
            written.insert(key, change.after.as_ref().map(keys::object::value));
        }

        self.objects.extend(written);
        Ok(())
    }

    /// Checks that the rows lead from one head of the hash chain to another.
    fn verify_chain(&self, from: Head, to: &Head) -> Result<(), Fault> {
        let mut head = from;
        for chained in &self.rows {
            head = chain::extend(&head, chained.row.revision, &chained.value)?;
        }
        chain::ensure_ends_in(&head, to)
    }

    fn batch(&self, mark: &Watermark) -> Batch {
        let mut batch = Batch::default();
        for (key, value) in &self.objects {
            match value {
                Some(value) => batch.put(Space::Objects, key.clone(), value.clone()),
                None => batch.delete(Space::Objects, key.clone()),
            }
        }

        put_rows(&self.rows, &mut batch);

        // An erasure's job is stored with its audit row, so that a restart resumes the rewrite.
        for job in &self.jobs {
            let key = keys::redaction::key(job.erasure.revision);
            batch.put(Space::Watermark, key, keys::redaction::value(job));
        }

        for (id, recorded) in &self.requests {
            match recorded {
                Some(recorded) => batch.put(
                    Space::Requests,
                    keys::request::key(*id),
                    keys::request::value(recorded),
                ),
                None => batch.delete(Space::Requests, keys::request::key(*id)),
            }
        }

        batch.put(Space::Watermark, watermark::KEY, watermark::value(mark));
        batch
    }
}

fn put_rows(rows: &[Arc<Chained>], batch: &mut Batch) {
    for chained in rows {
        batch.put(Space::Audit, keys::audit::key(chained.row.revision), chained.value.clone());
        for key in audit_index::keys(&chained.row) {
            batch.put(Space::AuditIndex, key, Vec::new());
        }
        audit_relations::put_keys(&chained.row, batch);
    }
}

impl Persister {
    pub(crate) fn new(
        current_engine: Arc<CurrentEngine>,
        pending: Arc<PendingRows>,
        flush_tracker: Arc<FlushTracker>,
        health: Health,
        views: Views,
        mark: Watermark,
        driver: Driver,
    ) -> Self {
        // The inline driver is deterministic, so it must not depend on the clock.
        let synced_at = (driver == Driver::Thread).then(Instant::now);
        let rewrites = pending.redactions.jobs().into_iter().map(Rewrite::new).collect();
        let indexed = Some(audit_relations::read_mark(&*current_engine.load()).unwrap_or_default());
        let erased_at = mark.revision;
        let stored = Arc::new(StoredState::new(current_engine.load(), views.load().state.clone()));

        Self {
            current_engine,
            stored,
            pending,
            flush_tracker,
            health,
            views,
            mark,
            synced_at,
            rewrites,
            indexed,
            pruned_to: Revision(0),
            erased_at,
        }
    }

    /// Returns the floor of the last pruning if it is above `floor`, and the rows on disk, which
    /// end at `revision`, include that pruning. Otherwise returns `floor`.
    fn raised_floor(&self, floor: (Revision, Head), revision: Revision) -> (Revision, Head) {
        let retention = self.views.load().state.audit_retention.clone();
        // An erasure before the pruning still needs the rows if a crash replays it.
        let on_disk = retention.filter(|retention| retention.meta.revision <= revision);
        match on_disk.and_then(|retention| retention.value.floor) {
            Some(pruned) if floor.0 < pruned.revision => (pruned.revision, pruned.head),
            Some(_) | None => floor,
        }
    }

    /// Adds audit rows below the floor. Returns `false`, and writes nothing, if the floor has moved
    /// or an erasure was applied since they were fetched.
    fn prepend(&mut self, older: &OlderRows) -> Result<bool, Fault> {
        // The rewrite of a later erasure may already have passed these revisions.
        if older.end != self.mark.audit_floor.0 || older.as_of < self.erased_at {
            return Ok(false);
        }
        self.health.check()?;

        // The rows and the lowered floor are in one batch, so the next start finds both or neither.
        let audit_floor = self.raised_floor(older.floor, self.mark.revision);
        let mark = Watermark { audit_floor, ..self.mark.clone() };
        let mut batch = Batch::default();
        put_rows(&older.rows, &mut batch);
        batch.put(Space::Watermark, watermark::KEY, watermark::value(&mark));
        let written = self.current_engine.load().write(batch, false);
        written.map_err(|fault| fault.while_doing("adding older audit log entries"))?;

        self.pruned_to = self.pruned_to.min(older.floor.0);
        self.mark = mark;
        Ok(true)
    }

    fn has_pruned_rows(&self) -> bool {
        self.pruned_to < self.mark.audit_floor.0
    }

    /// Deletes some rows below the floor. Progress is not stored: the next start scans from
    /// revision 0 for the rows that are left.
    fn prune(&mut self) -> Result<(), Fault> {
        if !self.has_pruned_rows() {
            return Ok(());
        }
        self.health.check()?;

        let engine = self.current_engine.load();
        let floor = self.mark.audit_floor.0;
        self.pruned_to = pruning::delete_slice(&*engine, self.pruned_to, floor)
            .map_err(|fault| fault.while_doing("pruning the audit log"))?;

        if !self.has_pruned_rows() {
            self.pending.set_pruned();
        }
        Ok(())
    }

    /// Writes the applied changes and their watermark as one batch, without a sync.
    fn write(&mut self, mut coalesced: Coalesced) -> Result<(), Fault> {
        let Some((state, mark)) = coalesced.end.take() else { return Ok(()) };
        self.health.check()?;
        coalesced.verify_chain(self.mark.history, &mark.history)?;

        let mark = Watermark {
            installed: self.mark.installed,
            audit_floor: self.raised_floor(self.mark.audit_floor, mark.revision),
            ..mark
        };
        let mut batch = coalesced.batch(&mark);

        // The batch indexes its own rows, so an index that was complete stays complete.
        if self.indexed == Some(self.mark.revision) && mark.revision != self.mark.revision {
            audit_relations::put_mark(mark.revision, &mut batch);
            self.indexed = Some(mark.revision);
        }

        // The batch survives a killed process. A power loss can discard it, with its watermark and
        // all later batches, and the next start then replays the log from the earlier watermark.
        self.stored.write(batch, state).map_err(|fault| fault.while_doing("writing the state"))?;

        self.pending.remove(&coalesced.rows);
        self.erased_at = coalesced.jobs.last().map_or(self.erased_at, |job| job.erasure.revision);
        self.rewrites.extend(coalesced.jobs.into_iter().map(Rewrite::new));
        self.flush_tracker.set_persisted(mark.applied.map(|id| id.index));
        self.mark = mark;
        Ok(())
    }

    /// Rewrites some rows for the oldest unfinished erasure.
    fn rewrite(&mut self) -> Result<(), Fault> {
        // An erasure is not finished while pruned rows remain, which it does not rewrite.
        if self.has_pruned_rows() {
            return Ok(());
        }
        let Some(rewrite) = self.rewrites.front_mut() else { return Ok(()) };
        self.health.check()?;

        let is_done = rewrite
            .advance(&*self.current_engine.load(), self.mark.audit_floor)
            .map_err(|fault| fault.while_doing("redacting the audit log"))?;
        if is_done {
            self.pending.redactions.remove(rewrite.revision());
            self.rewrites.pop_front();
        }
        Ok(())
    }

    /// The revision up to which relations are indexed, if that is behind the rows on disk.
    fn index_backlog(&self) -> Option<Revision> {
        self.indexed.filter(|indexed| *indexed < self.mark.revision)
    }

    /// Indexes the relations of some rows that an older release wrote.
    fn backfill(&mut self) -> Result<(), Fault> {
        let Some(indexed) = self.index_backlog() else { return Ok(()) };
        self.health.check()?;

        let engine = self.current_engine.load();
        match backfill::next_slice(&*engine, indexed, self.mark.revision) {
            Ok((batch, reached)) => {
                let written = engine.write(batch, false);
                written.map_err(|fault| fault.while_doing("indexing the audit log"))?;
                self.indexed = Some(reached);
            }
            // Histories stay complete without the index, so a damaged old row must not stop the
            // node.
            Err(fault) => {
                tracing::warn!(%fault, "cannot index the audit log: run `bailiwick audit verify`");
                self.indexed = None;
            }
        }
        Ok(())
    }

    fn sync_due(&self) -> bool {
        self.synced_at.is_some_and(|at| at.elapsed() >= SYNC_EVERY)
            && self.flush_tracker.flushed() != self.flush_tracker.persisted()
    }

    /// Syncs the state. Only then may the log writer delete the entries that it includes.
    fn flush(&mut self) -> Result<(), Fault> {
        self.health.check()?;
        self.current_engine
            .load()
            .flush()
            .map_err(|fault| fault.while_doing("flushing the state"))?;
        self.flush_tracker.set_flushed(self.flush_tracker.persisted());
        self.synced_at = self.synced_at.map(|_| Instant::now());
        Ok(())
    }

    /// Switches to a generation that is already flushed and published. The old one is deleted after
    /// its last reader has finished, or by the next start.
    fn replace(&mut self, replaced: Replaced) {
        let old = self.current_engine.swap(replaced.engine.clone());
        self.stored.replace(replaced.engine, replaced.state);
        old.retire();
        self.pending.clear();
        self.rewrites.clear();

        let applied = replaced.mark.applied.map(|id| id.index);
        self.indexed = Some(replaced.mark.revision);
        self.pruned_to = replaced.mark.audit_floor.0;
        self.erased_at = replaced.mark.revision;
        self.mark = replaced.mark;
        self.flush_tracker.set_persisted(applied);
        self.flush_tracker.set_flushed(applied);
    }

    fn record_fault(&self, result: Result<(), Fault>) {
        if let Err(fault) = result {
            self.health.fail(&fault.in_state());
        }
    }
}

impl Step for Persister {
    type Request = Request;
    const NAME: &'static str = "state persister";
    // No response waits for the persister, so it can afford larger batches.
    const LINGER: Duration = Duration::from_millis(10);

    fn step(&mut self, requests: Vec<Request>) {
        let mut coalesced = Coalesced::default();
        for request in requests {
            match request {
                Request::Write(write_set) => {
                    self.record_fault(coalesced.add(&*self.current_engine.load(), *write_set));
                }
                Request::Replace(replaced, done) => {
                    coalesced = Coalesced::default();
                    self.replace(*replaced);
                    done.send(()).ok();
                }
                Request::Prepend(older, done) => match self.prepend(&older) {
                    Ok(fits) => drop(done.send(fits)),
                    Err(fault) => self.record_fault(Err(fault)),
                },
                Request::Wake => {}
            }
        }

        let result = self
            .write(coalesced)
            .and_then(|()| self.prune())
            .and_then(|()| self.rewrite())
            .and_then(|()| self.backfill());
        self.record_fault(result);

        if self.flush_tracker.flush_due() || self.sync_due() {
            let result = self.flush();
            self.record_fault(result);
        }
    }

    fn has_backlog(&self) -> bool {
        (self.has_pruned_rows() || !self.rewrites.is_empty() || self.index_backlog().is_some())
            && self.health.fault().is_none()
    }

    fn close(&mut self) {
        if self.health.fault().is_none() {
            let result = self.flush();
            self.record_fault(result);
        }
    }
}

#[cfg(test)]
mod tests {
    use bailiwick_model::command::Actor;
    use bailiwick_model::ids::Tick;
    use bailiwick_model::outcome::{AuditRow, Outcome};

    use super::*;
    use crate::engine::{MemoryEngine, Op};
    use crate::sample;

    #[test]
    fn a_request_id_that_is_used_again_in_the_same_batch_is_kept() {
        let id = RequestId(7);
        let outcome = Outcome::Committed {
            revision: bailiwick_model::ids::Revision(3),
            changed: true,
            warnings: Vec::new(),
        };
        let recorded =
            Arc::new(Recorded { actor: Actor::System, at: Tick(1), outcome, idempotency: None });
        let mut coalesced = Coalesced::default();
        let requests = vec![(id, None), (id, Some(recorded))];
        let write_set = WriteSet { requests, ..WriteSet::default() };
        coalesced.add(&MemoryEngine::default(), write_set).unwrap();
        let batch = coalesced.batch(&Watermark::default());
        let kept = batch.ops.iter().any(|op| matches!(op, Op::Put(Space::Requests, key, _) if *key == keys::request::key(id).to_vec()));
        assert!(kept, "{:?}", batch.ops);
    }

    #[test]
    fn of_several_changes_of_an_object_only_the_last_is_written() {
        let before = sample::store("north-7", "North", true);
        let after = sample::store("north-7", "North", false);
        let mut coalesced = Coalesced::default();
        for (before, after) in
            [(None, Some(before.clone())), (Some(before.clone()), Some(after.clone()))]
        {
            let row = AuditRow { changes: vec![Delta { before, after }], ..sample::audit_row(1) };
            let rows = vec![Arc::new(keys::audit::chain(&[0; 32], row))];
            let write_set = WriteSet { rows, ..WriteSet::default() };
            coalesced.add(&MemoryEngine::default(), write_set).unwrap();
        }
        let batch = coalesced.batch(&Watermark::default());
        let key = keys::object::key(&after.id());
        let puts: Vec<_> = batch
            .ops
            .iter()
            .filter_map(|op| match op {
                Op::Put(Space::Objects, key, value) => Some((key.clone(), value.clone())),
                _other => None,
            })
            .collect();
        assert_eq!(puts, [(key, keys::object::value(&after))]);
    }
}
