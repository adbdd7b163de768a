//! The Raft log. An appended entry is readable at once, and acknowledged once it is synced. Votes
//! and entries share one queue, so they are never reordered. An entry is deleted from disk only
//! after the state that includes it is flushed.

mod shared;
mod writer;

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use bailiwick_model::version::RULES;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use tokio::sync::oneshot;

use crate::engine::{Batch, Database, Engine, Order, Space, Visit};
use crate::fault::{Fault, FaultKind};
use crate::health::Health;
use crate::keys;
use crate::progress::FlushTracker;
use crate::types::{Entry, EntryPayload, LogId, Types, Vote};
use crate::worker::{Driver, Worker};
use shared::EntryRange;
pub(crate) use shared::LogShared;
use writer::{Done, Request, Writer};

/// The log and the vote. Raft owns it.
pub struct LogStore {
    core: Arc<Core>,
}

/// Reads the log concurrently with its writer.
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

/// Lets the rest of the crate wait for the log and close it, although Raft owns the [`LogStore`].
pub(crate) struct LogHandle {
    pub(crate) shared: Arc<LogShared>,
    pub(crate) writer: Arc<Worker<Writer>>,
}

/// Writes the markers of a new log. [`load`] refuses a log that lacks the committed or the purged
/// one.
pub(crate) fn init(engine: &dyn Engine) -> Result<(), Fault> {
    let mut batch = Batch::default();
    batch.put(Space::Marks, keys::mark::COMMITTED, keys::mark::value(None));
    batch.put(Space::Marks, keys::mark::PURGED, keys::mark::value(None));
    batch.put(Space::Marks, keys::rules::KEY, keys::rules::value(RULES));
    engine.write(batch, true)
}

/// Data from a newer version can look corrupt. Corrects such a fault's kind if the log's rules
/// version is newer than this build's.
pub(crate) fn reclassify_if_newer(engine: &dyn Engine, fault: Fault) -> Fault {
    let is_newer = fault.kind == FaultKind::Corrupt
        && read_rules_version(engine).is_ok_and(|written| written > RULES);
    Fault { kind: if is_newer { FaultKind::Newer } else { fault.kind }, ..fault }
}

/// Returns the rules version with which the log's commands are applied.
fn read_rules_version(engine: &dyn Engine) -> Result<u32, Fault> {
    let place = marker_place(engine, "rules");
    let written = engine
        .get(Space::Marks, keys::rules::KEY)?
        .map(|value| keys::rules::decode(&place, &value))
        .transpose()?;
    Ok(written.unwrap_or(keys::rules::FIRST))
}

/// Refuses a log whose unapplied commands need another rules version. Applying them would give this
/// node a different state from the nodes that have already applied them.
pub(crate) fn check_rules(engine: &dyn Engine, applied: Option<LogId>) -> Result<(), Fault> {
    let written = read_rules_version(engine)?;
    if written == RULES {
        return Ok(());
    }

    let unapplied = count_commands_after(engine, applied)?;
    if unapplied > 0 {
        let cause = format!(
            "unapplied log entries ({unapplied}) need rules version {written}, but this program \
             has rules version {RULES}"
        );
        return Err(Fault::new(FaultKind::Rules, marker_place(engine, "rules"), cause));
    }
    Ok(())
}

fn count_commands_after(engine: &dyn Engine, applied: Option<LogId>) -> Result<u64, Fault> {
    let from = applied.map_or(0, |id| id.index.saturating_add(1));
    let mut count = 0u64;
    engine.scan(
        Space::Log,
        &keys::log::key(from),
        keys::END,
        Order::Ascending,
        &mut |key, value| {
            if let EntryPayload::Normal(payload) = keys::log::decode(key, value)?.payload {
                count += u64::from(crate::codec::is_command(&payload));
            }
            Ok(Visit::On)
        },
    )?;
    Ok(count)
}

/// Makes a log that is not open continue a state that ends at the committed entry `last`. Unless
/// the log has that entry, all of its own are older or were never committed, and are deleted.
#[cfg(feature = "rocksdb")]
pub(crate) fn align_with(engine: &dyn Engine, last: LogId) -> Result<(), Fault> {
    let key = keys::log::key(last.index);
    let entry = engine.get(Space::Log, &key)?.map(|value| keys::log::decode(&key, &value));
    let has_entry = entry.transpose()?.is_some_and(|entry| entry.log_id == last);
    let purged = read_marker(engine, keys::mark::PURGED, "purged")?;

    let mut batch = Batch::default();
    if !has_entry && purged.map(|id| id.index) < Some(last.index) {
        batch.delete_range(Space::Log, keys::log::key(0), keys::END);
        batch.put(Space::Marks, keys::mark::PURGED, keys::mark::value(Some(last)));
    }

    // A node that receives a leader's entry or snapshot also takes that leader's vote.
    if read_vote(engine)?.is_some_and(|vote| vote.leader_id < last.leader_id) {
        let vote = Vote::new(last.leader_id.term, last.leader_id.node_id);
        batch.put(Space::Marks, keys::vote::KEY, keys::vote::value(&vote));
    }
    engine.write(batch, true)
}

/// Loads the log, and verifies that its markers exist, its checksums match and it has no gap. Only
/// the last entry is decoded.
pub(crate) fn load(engine: &dyn Engine) -> Result<LogShared, Fault> {
    let committed = read_marker(engine, keys::mark::COMMITTED, "committed")?;
    let purged = read_marker(engine, keys::mark::PURGED, "purged")?;
    let vote = read_vote(engine)?;
    let shared = LogShared::new(vote, committed, purged);

    // A purge deletes its entries and moves its marker in one batch. No crash can leave an entry
    // below the marker, so the scan starts at 0 and treats one as corruption.
    let in_log = |fault: Fault| Fault { place: format!("{} log", engine.place()), ..fault };
    engine.scan(
        Space::Log,
        &keys::log::key(0),
        keys::END,
        Order::Ascending,
        &mut |key, value| {
            let index = keys::log::verify(key, value).map_err(in_log)?;
            shared
                .load_entry(index, value.len() as u64)
                .map_err(|cause| in_log(Fault::corrupt("log", cause)))?;
            Ok(Visit::On)
        },
    )?;

    engine.scan(
        Space::Log,
        &keys::log::key(0),
        keys::END,
        Order::Descending,
        &mut |key, value| {
            let last = keys::log::decode(key, value).map_err(in_log)?.log_id;
            shared.load_last(last).map_err(|cause| in_log(Fault::corrupt("log", cause)))?;
            Ok(Visit::Stop)
        },
    )?;
    Ok(shared)
}

fn read_marker(engine: &dyn Engine, key: &[u8], name: &str) -> Result<Option<LogId>, Fault> {
    let place = marker_place(engine, name);
    match engine.get(Space::Marks, key)? {
        Some(value) => keys::mark::decode(&place, &value),
        None => Err(Fault::new(FaultKind::Missing, place, "the log marker is missing")),
    }
}

fn marker_place(engine: &dyn Engine, name: &str) -> String {
    format!("{} marker `{name}`", engine.place())
}

fn read_vote(engine: &dyn Engine) -> Result<Option<Vote>, Fault> {
    let Some(value) = engine.get(Space::Marks, keys::vote::KEY)? else { return Ok(None) };
    keys::vote::decode(&value)
        .map(Some)
        .map_err(|fault| Fault { place: format!("{} vote", engine.place()), ..fault })
}

impl LogStore {
    /// Starts the writer of a log that [`load`] has read.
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

        // A flush of the state may allow a deferred purge.
        let weak_writer = Arc::downgrade(&writer);
        flush_tracker.on_flushed(move || {
            if let Some(writer) = weak_writer.upgrade() {
                writer.try_send(Request::Wake);
            }
        });

        let handle = LogHandle { shared: shared.clone(), writer: writer.clone() };
        Ok((
            Self { core: Arc::new(Core { engine, shared, writer, flush_tracker, health }) },
            handle,
        ))
    }

    /// Sends a request to the writer, and waits for its result.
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

    /// Installing a snapshot can purge beyond the end of the log. That purge must be on disk before
    /// any later entry, or the next start after a crash would find a gap and refuse the log.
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

        // Make the entries readable, so that the leader replicates them while it syncs them.
        let Some(seq) = self
            .core
            .shared
            .append(&entries)
            .map_err(|cause| Fault::new(FaultKind::Misuse, "log", cause))?
        else {
            done(Ok(()));
            return Ok(());
        };

        // A crash before the writer's sync may lose the entries. That is safe, because Raft counts
        // them as stored on this node only when `done` is called.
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

        // The tail is read first. An entry is evicted from it only after it is synced, so the disk
        // has whatever the tail lacks.
        let EntryRange { from, disk_to, mut tail } = self.shared.entries(from, to);
        if from >= disk_to {
            return Ok(tail);
        }

        let mut entries = self.read_from_disk(from, disk_to)?;
        entries.append(&mut tail);
        Ok(entries)
    }

    /// Reads the entries in `from..to`. A concurrent purge may remove the first ones, or all of
    /// them. Any other missing entry is corruption.
    fn read_from_disk(&self, from: u64, to: u64) -> Result<Vec<Entry>, Fault> {
        let start = keys::log::key(from);
        let end = keys::log::key(to);
        let mut entries: Vec<Entry> = Vec::new();
        let mut next = from;
        self.engine.scan(Space::Log, &start, &end, Order::Ascending, &mut |key, value| {
            let entry = keys::log::decode(key, value)?;
            let index = entry.log_id.index;
            let follows_purge = entries.is_empty() && index > next;
            if index != next && !follows_purge {
                return Err(missing_entry(next, index));
            }

            next = index + 1;
            entries.push(entry);
            Ok(Visit::On)
        })?;

        if next != to && self.shared.first() < to {
            return Err(missing_entry(next, to));
        }
        Ok(entries)
    }
}

fn missing_entry(index: u64, before: u64) -> Fault {
    Fault::corrupt("log", format_args!("entry {index} is missing before entry {before}"))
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

    /// Limits the entries by count and by size, because an append between peers has a size limit.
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

/// The maximum number of entries in one read for a peer.
const READ_ENTRIES_MAX: u64 = 4_096;
/// The maximum size of one read for a peer, unless it has only one entry. An append between peers
/// is limited to 4 MiB.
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

    /// Does not wait for the disk. If a crash loses the marker, the next start replays fewer
    /// entries, and applies the rest when it learns again that they are committed.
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

    /// Hides the entries from readers at once. The writer deletes them later, once the state is
    /// flushed that far. After a crash before that, they reappear, and recovery can replay them.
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
    /// Returns whether the log's commands were applied with another rules version. A peer that
    /// received them would apply them with this version, so a snapshot must replace them before
    /// this node joins the cluster.
    pub fn has_other_rules(&self) -> Result<bool, Fault> {
        Ok(read_rules_version(&*self.core.engine)? != RULES)
    }

    /// Durably records that the log's commands need this build's rules version.
    pub fn adopt_rules(&self) -> Result<(), Fault> {
        let mut batch = Batch::default();
        batch.put(Space::Marks, keys::rules::KEY, keys::rules::value(RULES));
        self.core.engine.write(batch, true)
    }

    /// The last entry that is deleted from disk, which can lag behind [`RaftLogStorage::purge`].
    pub fn purged_on_disk(&self) -> Option<LogId> {
        self.core.shared.purged_on_disk()
    }

    /// The index up to which the state is durable, and entries can therefore be deleted.
    pub fn flushed(&self) -> Option<u64> {
        self.core.flush_tracker.flushed()
    }
}
