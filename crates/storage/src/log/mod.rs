//! Raft's log: appends are readable at once and acknowledged after their sync; votes and entries go
//! through one queue and are never reordered; nothing is purged past what the state has persisted.

mod shared;
mod writer;

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use bailiwick_model::version::RULES;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use tokio::sync::oneshot;

use crate::engine::{Database, Engine, Order, Space, Visit};
use crate::fault::{Fault, FaultKind};
use crate::health::Health;
use crate::keys;
use crate::progress::FlushTracker;
use crate::types::{Entry, EntryPayload, LogId, Types, Vote};
use crate::worker::{Driver, Worker};
use shared::Found;
pub(crate) use shared::LogShared;
use writer::{Done, Request, Writer};

/// The log, and the vote, which is a part of it. Given to Raft, which owns it.
pub struct LogStore {
    core: Arc<Core>,
}

/// Reads the log while others write it.
pub struct LogReader {
    core: Arc<Core>,
}

struct Core {
    engine: Arc<dyn Engine>,
    shared: Arc<LogShared>,
    writer: Arc<Worker<Writer>>,
    flush_tracker: Arc<FlushTracker>,
    health: Health,
}

/// What the rest of the crate holds of a log: to wait for it, and to close it.
pub(crate) struct LogHandle {
    pub(crate) shared: Arc<LogShared>,
    pub(crate) writer: Arc<Worker<Writer>>,
}

/// Makes the records without which a log is damaged.
pub(crate) fn init(engine: &dyn Engine) -> Result<(), Fault> {
    let mut batch = crate::engine::Batch::default();
    batch.put(Space::Marks, keys::mark::COMMITTED, keys::mark::value(None));
    batch.put(Space::Marks, keys::mark::PURGED, keys::mark::value(None));
    batch.put(Space::Marks, keys::rules::KEY, keys::rules::value(RULES));
    engine.write(batch, true)
}

/// Tells what a newer version wrote from what is damaged: both can't be read.
pub(crate) fn reclassify_if_newer(engine: &dyn Engine, fault: Fault) -> Fault {
    let is_newer =
        fault.kind == FaultKind::Corrupt && rules(engine).is_ok_and(|written| written > RULES);
    Fault { kind: if is_newer { FaultKind::Newer } else { fault.kind }, ..fault }
}

/// Returns the rules by which the commands of a log were applied.
fn rules(engine: &dyn Engine) -> Result<u32, Fault> {
    let place = format!("{} marker `rules`", engine.place());
    let written = engine
        .get(Space::Marks, keys::rules::KEY)?
        .map(|value| keys::rules::decode(&place, &value))
        .transpose()?;
    Ok(written.unwrap_or(keys::rules::FIRST))
}

/// Refuses a log that this program would apply otherwise than the one that wrote it: rules are
/// applied when an entry is, so this node would come to another state than those that have applied
/// it.
pub(crate) fn check_rules(engine: &dyn Engine, applied: Option<LogId>) -> Result<(), Fault> {
    let written = rules(engine)?;
    if written == RULES {
        return Ok(());
    }
    let place = format!("{} marker `rules`", engine.place());
    let mut left = 0u64;
    let from = applied.map_or(0, |id| id.index.saturating_add(1));
    engine.scan(Space::Log, &keys::log::key(from), keys::END, Order::Up, &mut |key, value| {
        if let EntryPayload::Normal(payload) = keys::log::decode(key, value)?.payload {
            left += u64::from(crate::codec::is_command(&payload));
        }
        Ok(Visit::On)
    })?;
    if left > 0 {
        let cause = format_args!(
            "unapplied log entries ({left}) need rules version {written}, but this program has \
             rules version {RULES}"
        )
        .to_string();
        return Err(Fault::new(FaultKind::Rules, place, cause));
    }
    Ok(())
}

/// Reads the whole log and judges it: marks present, checksums right, no hole. What its entries say
/// is read when they are wanted, but for the last.
pub(crate) fn load(engine: &dyn Engine) -> Result<LogShared, Fault> {
    let mark = |key: &'static [u8], name: &str| match engine.get(Space::Marks, key)? {
        Some(value) => keys::mark::decode(&format!("{} marker `{name}`", engine.place()), &value),
        None => Err(Fault::new(
            FaultKind::Missing,
            format!("{} marker `{name}`", engine.place()),
            "the log marker is missing",
        )),
    };
    let committed = mark(keys::mark::COMMITTED, "committed")?;
    let purged = mark(keys::mark::PURGED, "purged")?;
    let vote = engine
        .get(Space::Marks, keys::vote::KEY)?
        .map(|value| keys::vote::decode(&value))
        .transpose();
    let vote =
        vote.map_err(|fault| Fault { place: format!("{} vote", engine.place()), ..fault })?;
    let shared = LogShared::new(vote, committed, purged);
    let here = |fault| Fault { place: format!("{} log", engine.place()), ..fault };
    engine.scan(Space::Log, &keys::log::key(0), keys::END, Order::Up, &mut |key, value| {
        let index = keys::log::verify(key, value).map_err(here)?;
        // Mark and deletion of a purge are one batch, so an entry below the mark is a fault like a
        // hole.
        shared
            .load(index, value.len() as u64)
            .map_err(|cause| here(Fault::corrupt("log", cause)))?;
        Ok(Visit::On)
    })?;
    engine.scan(Space::Log, &keys::log::key(0), keys::END, Order::Down, &mut |key, value| {
        let last = keys::log::decode(key, value).map_err(here)?.log_id;
        shared.loaded(last).map_err(|cause| here(Fault::corrupt("log", cause)))?;
        Ok(Visit::Stop)
    })?;
    Ok(shared)
}

impl LogStore {
    /// Starts the writer over a log that was loaded.
    pub(crate) fn start(
        engine: Arc<dyn Engine>,
        shared: LogShared,
        flush_tracker: Arc<FlushTracker>,
        health: Health,
        driver: Driver,
    ) -> Result<(Self, LogHandle), Fault> {
        debug_assert_eq!(Database::Raft.spaces(), &[Space::Log, Space::Marks]);
        let shared = Arc::new(shared);
        let step =
            Writer::new(engine.clone(), shared.clone(), flush_tracker.clone(), health.clone());
        let writer = Arc::new(Worker::start(driver, step, health.clone())?);
        let poked = Arc::downgrade(&writer);
        flush_tracker.on_flushed(move || {
            if let Some(writer) = poked.upgrade() {
                writer.try_send(Request::Wake);
            }
        });
        let handle = LogHandle { shared: shared.clone(), writer: writer.clone() };
        Ok((
            Self { core: Arc::new(Core { engine, shared, writer, flush_tracker, health }) },
            handle,
        ))
    }

    async fn call(&self, request: impl FnOnce(Done) -> Request) -> Result<(), Fault> {
        self.core.health.check()?;
        let (tx, rx) = oneshot::channel();
        let done: Done = Box::new(move |result| drop(tx.send(result)));
        self.core.writer.send(request(done)).await?;
        rx.await.map_err(|_gone| {
            self.core.health.fault().unwrap_or_else(|| {
                Fault::new(FaultKind::Stopped, "log writer", "the thread exited without a response")
            })
        })?
    }

    /// A jump past the end (after a snapshot was installed) must be on disk before anything is
    /// appended behind it, or a crash would leave a hole.
    async fn wait_for_pending_gap(&self) -> Result<(), Fault> {
        tokio::select! {
            biased;
            fault = self.core.health.failed() => Err(fault),
            () = self.core.shared.gap_on_disk() => Ok(()),
        }
    }

    async fn append_entries(&self, entries: Vec<Entry>, done: Done) -> Result<(), Fault> {
        self.core.health.check()?;
        self.wait_for_pending_gap().await?;
        let Some(seq) = self
            .core
            .shared
            .append(&entries)
            .map_err(|cause| Fault::new(FaultKind::Misuse, "log", cause))?
        else {
            done(Ok(()));
            return Ok(());
        };
        self.core.writer.send(Request::Append { seq, entries, done }).await
    }
}

impl Core {
    fn entries(&self, range: impl RangeBounds<u64>) -> Result<Vec<Entry>, Fault> {
        let from = match range.start_bound() {
            Bound::Included(from) => *from,
            Bound::Excluded(before) => before.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(last) => last.saturating_add(1),
            Bound::Excluded(to) => *to,
            Bound::Unbounded => u64::MAX,
        };
        // The tail first: whatever has left it was on disk before it left.
        let Found { from, disk_to, mut tail } = self.shared.entries(from, to);
        if from >= disk_to {
            return Ok(tail);
        }
        let mut entries = Vec::new();
        let mut next = from;
        self.engine.scan(
            Space::Log,
            &keys::log::key(from),
            &keys::log::key(disk_to),
            Order::Up,
            &mut |key, value| {
                let entry = keys::log::decode(key, value)?;
                // Entries may have been purged while this was read, at the beginning only.
                if entry.log_id.index != next && !(entries.is_empty() && entry.log_id.index > next)
                {
                    return Err(Fault::corrupt(
                        "log",
                        format_args!("entry {next} is missing before entry {}", entry.log_id.index),
                    ));
                }
                next = entry.log_id.index + 1;
                entries.push(entry);
                Ok(Visit::On)
            },
        )?;
        if next != disk_to && self.shared.first() < disk_to {
            return Err(Fault::corrupt(
                "log",
                format_args!("entry {next} is missing before entry {disk_to}"),
            ));
        }
        entries.append(&mut tail);
        Ok(entries)
    }
}

impl<C: Types> RaftLogReader<C> for LogReader {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        self.core
            .entries(range)
            .inspect_err(|fault| self.core.health.fail(fault))
            .map_err(io::Error::from)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.core.shared.vote())
    }

    /// At most some entries and some bytes at a time: an append between peers is limited in bytes.
    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        let mut end = end.min(start.saturating_add(READ_ENTRIES_MAX));
        end = self.core.shared.limit(start, end, READ_BYTES_MAX);
        self.core
            .entries(start..end)
            .inspect_err(|fault| self.core.health.fail(fault))
            .map_err(io::Error::from)
    }
}

/// Entries that one read for a peer returns at most.
const READ_ENTRIES_MAX: u64 = 4_096;
/// Bytes of entries that one read for a peer returns at most (but always one entry): appends are
/// limited to 4 MiB.
const READ_BYTES_MAX: u64 = 3 << 20;

impl<C: Types> RaftLogStorage<C> for LogStore {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> Result<LogState<C>, io::Error> {
        let (last_purged_log_id, last_log_id) = self.core.shared.ends();
        Ok(LogState { last_purged_log_id, last_log_id })
    }

    async fn get_log_reader(&mut self) -> LogReader {
        LogReader { core: self.core.clone() }
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let vote = *vote;
        // Raft saves each vote again when its candidate has won. The promise to that candidate is
        // already on disk, and a node that loses only the flag learns it from the next heartbeat.
        // Syncing it would add two syncs to every election, one on the leader and one on a
        // follower.
        let is_promised =
            self.core.shared.vote().is_some_and(|saved| saved.leader_id == vote.leader_id);
        if is_promised && vote.committed {
            self.call(|done| Request::VoteCommitted { vote, done }).await?;
        } else {
            self.call(|done| Request::Vote { vote, done }).await?;
        }
        self.core.shared.set_vote(vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        self.core.shared.set_committed(committed);
        self.core.writer.try_send(Request::Wake);
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.core.shared.committed())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<C>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + Send,
        I::IntoIter: Send,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        let done: Done =
            Box::new(move |result| callback.io_completed(result.map_err(io::Error::from)));
        self.append_entries(entries, done).await.map_err(io::Error::from)
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> Result<(), io::Error> {
        let from = last_log_id.map_or(0, |id| id.index.saturating_add(1));
        if self.core.shared.truncate(from, last_log_id) {
            self.call(|done| Request::Truncate { last: last_log_id, done }).await?;
        }
        Ok(())
    }

    /// Takes entries away at once for readers. On disk they go once the state has persisted and
    /// flushed as far: until then the log is the only copy, so this returns without waiting and the
    /// writer sees to it.
    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        if !self.core.shared.purge(log_id) {
            return Ok(());
        }
        self.core.flush_tracker.request_flush(log_id.index);
        self.call(|done| Request::Purge { upto: log_id, done }).await?;
        Ok(())
    }
}

impl LogStore {
    /// Returns whether the log's commands were applied by the rules of another version. Another
    /// node that got them would apply them by those of this one: before this node joins the others,
    /// a snapshot has to take their place.
    pub fn has_other_rules(&self) -> Result<bool, Fault> {
        Ok(rules(&*self.core.engine)? != RULES)
    }

    /// Notes that the log has only what the rules of this version apply.
    pub fn adopt_rules(&self) -> Result<(), Fault> {
        let mut batch = crate::engine::Batch::default();
        batch.put(Space::Marks, keys::rules::KEY, keys::rules::value(RULES));
        self.core.engine.write(batch, true)
    }

    /// The entry that is gone from disk for good, as opposed to what [`RaftLogStorage::purge`] was
    /// asked for.
    pub fn purged_on_disk(&self) -> Option<LogId> {
        self.core.shared.purged_on_disk()
    }

    /// How far the state is flushed; purges wait for it.
    pub fn flushed(&self) -> Option<u64> {
        self.core.flush_tracker.flushed()
    }
}
