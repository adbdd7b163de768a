//! The only writer of the Raft log. The requests since the last step become one batch and one
//! synced write, and are then answered in order. Write throughput comes from this group commit.
//!
//! `plan` builds the batch without any I/O. A failed write is fatal, and is never retried.

use std::sync::Arc;
use std::time::Instant;

use super::shared::LogShared;
use crate::engine::{Batch, Engine, Space};
use crate::fault::Fault;
use crate::health::Health;
use crate::planted_bugs::Planted;
use crate::progress::FlushTracker;
use crate::types::{Entry, LogId, Vote};
use crate::worker::Step;
use crate::{failpoint, keys};

/// Called when a request is on disk, or has failed.
pub(crate) type Done = Box<dyn FnOnce(Result<(), Fault>) + Send>;

/// A request to the writer.
pub(crate) enum Request {
    /// Appends entries. `seq` is the sequence number of the append.
    Append { seq: u64, entries: Vec<Entry>, done: Done },
    /// Saves a vote.
    Vote { vote: Vote, done: Done },
    /// The vote that is already on disk, now marked as committed. It is written without a sync.
    VoteCommitted { vote: Vote, done: Done },
    /// Deletes the entries after this one.
    Truncate { last: Option<LogId>, done: Done },
    /// Deletes the entries up to this one, once the state is flushed that far.
    Purge { upto: LogId, done: Done },
    /// Checks whether a deferred purge can run, and whether more entries are committed.
    Wake,
}

/// The batch of one step, and the callbacks to run after it.
#[derive(Default)]
struct Plan {
    batch: Batch,
    /// The last entry on disk once it is written.
    last: Option<LogId>,
    /// The sequence number of the last append.
    seq: Option<u64>,
    /// The last entry that the batch purges.
    purged: Option<LogId>,
    has_vote: bool,
    /// How many of the batch's operations need no sync.
    unsynced: usize,
    done: Vec<Done>,
}

/// The state of the writer's thread.
pub(crate) struct Writer {
    engine: Arc<dyn Engine>,
    shared: Arc<LogShared>,
    flush_tracker: Arc<FlushTracker>,
    health: Health,
    /// A purge that waits for the state to be flushed.
    deferred_purge: Option<LogId>,
    /// The last entry that is on disk.
    last: Option<LogId>,
    /// The committed marker that is on disk.
    committed: Option<LogId>,
}

/// Turns requests into one batch for a log that ends at `last`. A purge that the flushed state does
/// not cover is deferred but answered, because readers no longer see its entries.
fn plan(
    requests: Vec<Request>,
    last: Option<LogId>,
    deferred_purge: &mut Option<LogId>,
    flushed: Option<u64>,
) -> Plan {
    let mut plan = Plan { last, ..Plan::default() };
    for request in requests {
        match request {
            Request::Append { seq, entries, done } => {
                for entry in &entries {
                    plan.batch.put(
                        Space::Log,
                        keys::log::key(entry.log_id.index),
                        keys::log::value(entry),
                    );
                    plan.last = Some(entry.log_id);
                }
                plan.seq = Some(seq);
                plan.done.push(done);
            }
            Request::Vote { vote, done } => {
                plan.batch.put(Space::Marks, keys::vote::KEY, keys::vote::value(&vote));
                plan.has_vote = true;
                plan.done.push(done);
            }
            Request::VoteCommitted { vote, done } => {
                plan.batch.put(Space::Marks, keys::vote::KEY, keys::vote::value(&vote));
                plan.unsynced += 1;
                plan.done.push(done);
            }
            Request::Truncate { last, done } => {
                let from = last.map_or(0, |last| last.index.saturating_add(1));
                plan.batch.delete_range(Space::Log, keys::log::key(from), keys::END);
                plan.last = last;
                plan.done.push(done);
            }
            Request::Purge { upto, done } => {
                *deferred_purge = Some(deferred_purge.map_or(upto, |earlier| earlier.max(upto)));
                // The purge keeps its place in the batch: entries that are appended after a gap in
                // the log must not reach the disk without it.
                purge_if_flushed(&mut plan, deferred_purge, flushed);
                plan.done.push(done);
            }
            Request::Wake => {}
        }
    }

    purge_if_flushed(&mut plan, deferred_purge, flushed);
    plan
}

/// Adds the deferred purge to the plan if the flushed state covers its entries. Until then, they
/// are needed to recover from a crash.
fn purge_if_flushed(plan: &mut Plan, deferred_purge: &mut Option<LogId>, flushed: Option<u64>) {
    let is_safe =
        |upto: &mut LogId| flushed >= Some(upto.index) || Planted::PurgeBeforeFlush.is_active();
    if let Some(upto) = deferred_purge.take_if(is_safe) {
        // The deletion and the marker are in one batch, so the next start finds both or neither.
        plan.batch.delete_range(
            Space::Log,
            keys::log::key(0),
            keys::log::key(upto.index.saturating_add(1)),
        );
        plan.batch.put(Space::Marks, keys::mark::PURGED, keys::mark::value(Some(upto)));
        plan.purged = Some(upto);
        plan.last = plan.last.filter(|last| last.index > upto.index).or(Some(upto));
    }
}

impl Writer {
    pub(crate) fn new(
        engine: Arc<dyn Engine>,
        shared: Arc<LogShared>,
        flush_tracker: Arc<FlushTracker>,
        health: Health,
    ) -> Self {
        let committed = shared.committed();
        let (_, last) = shared.ends();
        Self { engine, shared, flush_tracker, health, deferred_purge: None, last, committed }
    }

    /// The committed marker for a log that ends at `last`. Other nodes may have committed entries
    /// that are not on this disk yet, and a marker beyond the log's end would count as corruption
    /// after a crash. A lower marker is safe, because all entries before a committed one are
    /// committed.
    fn committed_marker(&self, last: Option<LogId>) -> Option<LogId> {
        let index = |id: Option<LogId>| id.map(|id| id.index);
        let committed = self.shared.committed();
        if index(committed) > index(last) { last } else { committed }
    }

    /// Writes the committed marker if it has moved since the last batch.
    fn write_committed_marker(&mut self, sync: bool) -> Result<(), Fault> {
        let committed = self.committed_marker(self.last);
        if committed == self.committed {
            return Ok(());
        }
        let mut batch = Batch::default();
        batch.put(Space::Marks, keys::mark::COMMITTED, keys::mark::value(committed));
        self.engine.write(batch, sync)?;
        self.committed = committed;
        Ok(())
    }

    fn write_unsynced(&mut self, batch: Batch) -> Result<(), Fault> {
        self.health.check()?;
        if !batch.is_empty() {
            self.engine
                .write(batch, false)
                .map_err(|fault| fault.while_doing("writing the log"))?;
        }
        // Without a sync, the marker survives a killed process but perhaps not a power loss. The
        // next start then finds an earlier marker, which is safe.
        self.write_committed_marker(false)
    }

    /// Writes a batch together with the committed marker, and syncs it. `has_vote` and `has_purge`
    /// only select the failpoints and planted bugs.
    fn write(
        &mut self,
        mut batch: Batch,
        last: Option<LogId>,
        has_vote: bool,
        has_purge: bool,
    ) -> Result<(), Fault> {
        self.health.check()?;

        let committed = self.committed_marker(last);
        if committed != self.committed {
            batch.put(Space::Marks, keys::mark::COMMITTED, keys::mark::value(committed));
        }

        let (before, after) = match (has_vote, has_purge) {
            (true, _) => ("vote_sync.before", "vote_sync.after"),
            (false, true) => ("purge.before", "purge.after"),
            (false, false) => ("append_sync.before", "append_sync.after"),
        };

        // The batch is atomic: after a crash during the write, the next start finds all or none of
        // it. Either is safe, because none of its requests has been answered yet.
        failpoint::at(before);
        let sync =
            !(Planted::SkipLogSync.is_active() || has_vote && Planted::SkipVoteSync.is_active());
        self.engine.write(batch, sync).map_err(|fault| fault.while_doing("writing the log"))?;
        failpoint::at(after);

        self.committed = committed;
        self.last = last;
        Ok(())
    }
}

impl Step for Writer {
    type Request = Request;
    const NAME: &'static str = "log writer";

    fn step(&mut self, requests: Vec<Request>) {
        let Plan { batch, last, seq, purged, has_vote, unsynced, done } =
            plan(requests, self.last, &mut self.deferred_purge, self.flush_tracker.flushed());
        let needs_sync = batch.ops.len() > unsynced;

        self.shared.toggle_write_in_progress();
        let began = Instant::now();
        let result = if needs_sync {
            self.write(batch, last, has_vote, purged.is_some())
        } else {
            self.write_unsynced(batch)
        };
        if needs_sync {
            self.shared.record_sync(began.elapsed());
        }
        self.shared.toggle_write_in_progress();

        // Only now may the entries be applied, acknowledged, or evicted from the tail.
        match &result {
            Ok(()) => {
                if let Some(seq) = seq {
                    self.shared.set_synced(seq);
                }
                if let Some(upto) = purged {
                    self.shared.set_purged_on_disk(upto);
                }
            }
            Err(fault) => self.health.fail(fault),
        }

        for done in done {
            done(result.clone());
        }
    }

    fn close(&mut self) {
        if self.health.fault().is_none()
            && let Err(fault) = self.write_committed_marker(true)
        {
            self.health.fail(&fault);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryDisk;
    use crate::engine::Op;
    use crate::handle::Storage;
    use crate::sample;
    use crate::worker::Driver;

    fn nobody() -> Done {
        Box::new(|_result| {})
    }

    fn append(seq: u64, index: u64) -> Request {
        Request::Append {
            seq,
            entries: vec![sample::entry(1, 1, index, b"x".to_vec())],
            done: nobody(),
        }
    }

    #[test]
    fn everything_asked_for_is_one_batch_in_its_order() {
        let mut held = None;
        let vote = crate::types::Vote::new(2, 1);
        let requests = vec![
            append(1, 4),
            Request::Vote { vote, done: nobody() },
            Request::Truncate { last: Some(sample::log_id(1, 1, 3)), done: nobody() },
            append(2, 4),
        ];
        let plan = plan(requests, None, &mut held, None);
        let kinds: Vec<_> = plan
            .batch
            .ops
            .iter()
            .map(|op| match op {
                Op::Put(space, ..) => format!("put {}", space.name()),
                Op::Delete(space, _) => format!("delete {}", space.name()),
                Op::DeleteRange(space, ..) => format!("delete range {}", space.name()),
            })
            .collect();
        assert_eq!(kinds, ["put log", "put marks", "delete range log", "put log"]);
        assert_eq!((plan.seq, plan.last), (Some(2), Some(sample::log_id(1, 1, 4))));
        assert_eq!(plan.done.len(), 4);
    }

    #[test]
    fn a_purge_is_held_until_the_state_is_flushed_as_far() {
        let mut held = None;
        let upto = sample::log_id(1, 1, 9);
        let last = Some(sample::log_id(1, 1, 5));
        let early = plan(vec![Request::Purge { upto, done: nobody() }], last, &mut held, Some(8));
        assert!(early.batch.is_empty() && early.purged.is_none() && early.last == last);
        assert_eq!(held, Some(upto));
        let late = plan(vec![Request::Wake], last, &mut held, Some(9));
        assert_eq!((late.purged, late.last), (Some(upto), Some(upto)));
        assert_eq!(held, None);
    }

    #[test]
    fn a_mark_that_is_not_synced_is_no_sync() {
        let engine = MemoryDisk::new().unwrap().raft();
        let shared = Arc::new(crate::log::load(&*engine).unwrap());
        let mut writer = Writer::new(
            engine.clone(),
            shared.clone(),
            Arc::new(FlushTracker::new(None)),
            Health::default(),
        );
        let (_, before) = engine.counts();
        writer.step(vec![append(1, 0)]);
        shared.set_committed(Some(sample::log_id(1, 1, 0)));
        writer.step(vec![Request::Wake]);
        assert_eq!((shared.syncs().0, engine.counts().1 - before), (1, 1));
    }

    /// A quorum may commit an entry that this node has not written yet. After a power loss, its log
    /// ends before that entry, and must still open.
    #[test]
    fn the_committed_mark_is_never_ahead_of_the_entries_on_disk() {
        let disk = MemoryDisk::new().unwrap();
        let engine = disk.raft();
        let shared = Arc::new(crate::log::load(&*engine).unwrap());
        let mut writer = Writer::new(
            engine,
            shared.clone(),
            Arc::new(FlushTracker::new(None)),
            Health::default(),
        );
        let entry = |index| sample::entry(1, 1, index, b"x".to_vec());
        let append =
            |index| Request::Append { seq: index, entries: vec![entry(index)], done: nobody() };
        shared.append(&[entry(0)]).unwrap();
        shared.append(&[entry(1)]).unwrap();
        shared.set_committed(Some(entry(1).log_id));
        writer.step(vec![append(0)]);

        let left = disk.after_power_loss().unwrap();
        assert!(Storage::open_disk(&left, Driver::Inline).is_ok());
        let committed = |disk: &MemoryDisk| crate::log::load(&*disk.raft()).unwrap().committed();
        assert_eq!(committed(&left), Some(entry(0).log_id));
        writer.step(vec![append(1)]);
        assert_eq!(committed(&disk.after_power_loss().unwrap()), Some(entry(1).log_id));
    }
}
