//! What is known of the log without reading it: its ends, its vote, its tail. One lock, held for
//! moments only.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use crate::types::{Entry, EntryPayload, LogId, Vote};

/// Bytes of synced entries that stay in memory, so that peers a little behind are served without
/// the disk.
const TAIL_BYTES_MAX: u64 = 32 << 20;
/// Bytes that an entry takes beside its payload, on disk, about.
const ENTRY_OVERHEAD_BYTES: u64 = 64;

/// The log's ends and tail.
pub(crate) struct LogShared {
    inner: Mutex<Inner>,
    /// Appends up to this number are synced.
    synced: watch::Sender<u64>,
    /// The last entry that is gone from disk.
    purged_on_disk: watch::Sender<Option<LogId>>,
    /// Counts the beginnings and the ends of writes: odd while one is in progress.
    writes: AtomicU64,
    /// How many writes were synced.
    syncs: AtomicU64,
    /// Microseconds that they took, all together.
    sync_us: AtomicU64,
}

struct Inner {
    vote: Option<Vote>,
    committed: Option<LogId>,
    purged: Option<LogId>,
    last: Option<LogId>,
    /// Index of the first entry.
    first: u64,
    /// Bytes that were ever logged, as of the end of each entry from there.
    ends: VecDeque<u64>,
    /// The same before the first.
    start: u64,
    /// The last entries, each with the number of its append.
    tail: VecDeque<(Entry, u64)>,
    tail_bytes: u64,
    seq: u64,
    /// A purge past the end that is not on disk yet.
    pending_gap: Option<LogId>,
}

/// Where the entries of a range are: on disk from `from` to, not including, `disk_to`, and the rest
/// here.
pub(crate) struct Found {
    pub(crate) from: u64,
    pub(crate) disk_to: u64,
    pub(crate) tail: Vec<Entry>,
}

pub(crate) fn bytes_of(entry: &Entry) -> u64 {
    let payload = match &entry.payload {
        EntryPayload::Blank => 0,
        EntryPayload::Normal(payload) => payload.len() as u64,
        EntryPayload::Membership(membership) => {
            membership.nodes().count() as u64 * ENTRY_OVERHEAD_BYTES
        }
    };
    payload + ENTRY_OVERHEAD_BYTES
}

impl LogShared {
    pub(crate) fn new(vote: Option<Vote>, committed: Option<LogId>, purged: Option<LogId>) -> Self {
        Self {
            inner: Mutex::new(Inner {
                vote,
                committed,
                purged,
                last: purged,
                first: purged.map_or(0, |id| id.index.saturating_add(1)),
                ends: VecDeque::new(),
                start: 0,
                tail: VecDeque::new(),
                tail_bytes: 0,
                seq: 0,
                pending_gap: None,
            }),
            synced: watch::Sender::new(0),
            purged_on_disk: watch::Sender::new(purged),
            writes: AtomicU64::new(0),
            syncs: AtomicU64::new(0),
            sync_us: AtomicU64::new(0),
        }
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock()
    }

    /// Says that a write to the disk begins, or that it has ended.
    pub(crate) fn write_begins_or_ends(&self) {
        self.writes.fetch_add(1, Ordering::Relaxed);
    }

    /// Notes how long a synced write took.
    pub(crate) fn note_sync(&self, took: Duration) {
        self.syncs.fetch_add(1, Ordering::Relaxed);
        self.sync_us
            .fetch_add(u64::try_from(took.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// How many writes were synced, and how many microseconds they took, all together.
    pub(crate) fn syncs(&self) -> (u64, u64) {
        (self.syncs.load(Ordering::Relaxed), self.sync_us.load(Ordering::Relaxed))
    }

    /// The number of the write that is in progress.
    pub(crate) fn write_in_progress(&self) -> Option<u64> {
        Some(self.writes.load(Ordering::Relaxed)).filter(|count| count % 2 == 1)
    }

    /// Takes in that an entry of so many bytes is on disk. They come in order.
    pub(crate) fn load(&self, index: u64, bytes: u64) -> Result<(), String> {
        let mut inner = self.inner();
        if index != inner.next() {
            let purged = inner.purged.map_or("no entries were purged".to_owned(), |purged| {
                format!("entries up to {} were purged", purged.index)
            });
            return Err(format!("found entry {index}, expected entry {} ({purged})", inner.next()));
        }
        let logged = inner.logged_before(u64::MAX);
        inner.ends.push_back(logged + bytes);
        Ok(())
    }

    /// Takes in which entry is the last on disk.
    pub(crate) fn loaded(&self, last: LogId) -> Result<(), String> {
        let mut inner = self.inner();
        if inner.purged.is_some_and(|purged| purged > last) {
            return Err(format!("entry {last} is older than the previous entry"));
        }
        inner.last = Some(last);
        Ok(())
    }

    /// Takes entries to be appended; they are readable from now on. The number says when they are
    /// synced; none if there are no entries.
    pub(crate) fn append(&self, entries: &[Entry]) -> Result<Option<u64>, String> {
        let mut inner = self.inner();
        if entries.is_empty() {
            return Ok(None);
        }
        inner.seq += 1;
        let seq = inner.seq;
        for entry in entries {
            inner.check(entry)?;
            inner.push(entry.clone(), seq);
        }
        Ok(Some(seq))
    }

    /// Says that appends up to this number are on disk.
    pub(crate) fn set_synced(&self, seq: u64) {
        self.inner().evict(seq);
        self.synced.send_replace(seq);
    }

    /// Waits until the entry at this index is on disk. An entry that isn't in the log needn't be:
    /// it came with a snapshot, or was read from the disk.
    pub(crate) async fn on_disk(&self, index: u64) {
        let Some(seq) = self.inner().seq_of(index) else { return };
        let mut synced = self.synced.subscribe();
        // The sender lives as long as `self`.
        drop(synced.wait_for(|done| *done >= seq).await);
    }

    /// Takes entries from this index on away; whether there were any.
    pub(crate) fn truncate(&self, from: u64, last: Option<LogId>) -> bool {
        let mut inner = self.inner();
        // Truncating past the end changes nothing; it must not move the end.
        if inner.next() <= from {
            return false;
        }
        while inner.next() > from.max(inner.first) {
            inner.ends.pop_back();
            if let Some((entry, _)) = inner.tail.pop_back() {
                inner.tail_bytes = inner.tail_bytes.saturating_sub(bytes_of(&entry));
            }
        }
        inner.last = if from <= inner.first { inner.purged } else { last };
        true
    }

    /// Takes entries up to this one away; whether that is news.
    pub(crate) fn purge(&self, upto: LogId) -> bool {
        let mut inner = self.inner();
        if inner.purged.is_some_and(|purged| purged.index >= upto.index) {
            return false;
        }
        while inner.first <= upto.index
            && let Some(end) = inner.ends.pop_front()
        {
            inner.start = end;
            inner.first += 1;
        }
        let first = upto.index.saturating_add(1);
        inner.first = inner.first.max(first);
        while inner.tail.front().is_some_and(|(entry, _)| entry.log_id.index < first) {
            if let Some((entry, _)) = inner.tail.pop_front() {
                inner.tail_bytes = inner.tail_bytes.saturating_sub(bytes_of(&entry));
            }
        }
        if inner.last.is_none_or(|last| last.index <= upto.index) {
            inner.pending_gap =
                inner.last.is_none_or(|last| last.index < upto.index).then_some(upto);
            inner.last = Some(upto);
        }
        inner.purged = Some(upto);
        true
    }

    /// Says that entries up to this one are gone from disk.
    pub(crate) fn set_purged_on_disk(&self, upto: LogId) {
        {
            let mut inner = self.inner();
            if inner.pending_gap.is_some_and(|gap| gap.index <= upto.index) {
                inner.pending_gap = None;
            }
        }
        self.purged_on_disk.send_replace(Some(upto));
    }

    pub(crate) fn purged_on_disk(&self) -> Option<LogId> {
        *self.purged_on_disk.borrow()
    }

    /// Waits until no jump is on its way to the disk.
    pub(crate) async fn gap_on_disk(&self) {
        let mut purged = self.purged_on_disk.subscribe();
        drop(purged.wait_for(|_| self.inner().pending_gap.is_none()).await);
    }

    pub(crate) fn entries(&self, from: u64, to: u64) -> Found {
        let inner = self.inner();
        let from = from.max(inner.first);
        let to = to.min(inner.next());
        let tail_first = inner.tail_first();
        let skip =
            usize::try_from(from.max(tail_first).saturating_sub(tail_first)).unwrap_or(usize::MAX);
        let take = usize::try_from(to.saturating_sub(from.max(tail_first))).unwrap_or(usize::MAX);
        let tail =
            inner.tail.iter().skip(skip).take(take).map(|(entry, _)| entry.clone()).collect();
        Found { from, disk_to: to.min(tail_first), tail }
    }

    /// The end of a range cut so that it holds at most so many bytes, but always one entry.
    pub(crate) fn limit(&self, from: u64, to: u64, bytes_max: u64) -> u64 {
        let inner = self.inner();
        let before = inner.logged_before(from);
        let within = inner.ends.partition_point(|end| end.saturating_sub(before) <= bytes_max);
        (inner.first + within as u64).min(to).max(from.saturating_add(1).min(to))
    }

    pub(crate) fn first(&self) -> u64 {
        self.inner().first
    }

    /// The last entry purged, and the last of all.
    pub(crate) fn ends(&self) -> (Option<LogId>, Option<LogId>) {
        let inner = self.inner();
        (inner.purged, inner.last)
    }

    /// Bytes of the entries after this one; without one, of all.
    pub(crate) fn bytes_after(&self, index: Option<u64>) -> u64 {
        let inner = self.inner();
        let next = index.map_or(0, |index| index.saturating_add(1));
        inner.logged_before(u64::MAX).saturating_sub(inner.logged_before(next))
    }

    /// The last entry that has to go if at most so many are kept up to `upto`, of so many bytes.
    /// None if all may stay.
    pub(crate) fn surplus(&self, upto: u64, entries_max: u64, bytes_max: u64) -> Option<u64> {
        let inner = self.inner();
        let end = inner.logged_before(upto.saturating_add(1));
        let mut keep_from = (upto.saturating_add(1)).saturating_sub(entries_max);
        if end.saturating_sub(inner.start) > bytes_max {
            let too_far =
                inner.ends.partition_point(|before| end.saturating_sub(*before) > bytes_max);
            keep_from = keep_from.max(inner.first + too_far as u64 + 1);
        }
        (keep_from > inner.first).then(|| keep_from - 1)
    }

    pub(crate) fn vote(&self) -> Option<Vote> {
        self.inner().vote
    }

    pub(crate) fn set_vote(&self, vote: Vote) {
        self.inner().vote = Some(vote);
    }

    pub(crate) fn committed(&self) -> Option<LogId> {
        self.inner().committed
    }

    pub(crate) fn set_committed(&self, committed: Option<LogId>) {
        self.inner().committed = committed;
    }
}

impl Inner {
    /// The index after the last.
    fn next(&self) -> u64 {
        self.first + self.ends.len() as u64
    }

    /// Bytes that were logged before an entry.
    fn logged_before(&self, index: u64) -> u64 {
        let entries = usize::try_from(index.min(self.next()).saturating_sub(self.first))
            .unwrap_or(usize::MAX);
        entries.checked_sub(1).and_then(|last| self.ends.get(last)).copied().unwrap_or(self.start)
    }

    fn tail_first(&self) -> u64 {
        self.next().saturating_sub(self.tail.len() as u64)
    }

    /// Entries are consecutive, and their ids grow. Only the very first of a log may be any.
    fn check(&self, entry: &Entry) -> Result<(), String> {
        let begins = self.ends.is_empty() && self.purged.is_none();
        if !begins && entry.log_id.index != self.next() {
            return Err(format!(
                "found entry {}, expected entry {}",
                entry.log_id.index,
                self.next()
            ));
        }
        if self.last.is_some_and(|last| last > entry.log_id) {
            return Err(format!("entry {} is older than the previous entry", entry.log_id));
        }
        Ok(())
    }

    fn push(&mut self, entry: Entry, seq: u64) {
        let logged = self.logged_before(u64::MAX);
        if self.ends.is_empty() {
            self.first = entry.log_id.index;
        }
        let bytes = bytes_of(&entry);
        self.last = Some(entry.log_id);
        self.ends.push_back(logged + bytes);
        self.tail_bytes += bytes;
        self.tail.push_back((entry, seq));
    }

    fn evict(&mut self, synced: u64) {
        while self.tail_bytes > TAIL_BYTES_MAX
            && self.tail.front().is_some_and(|(_, seq)| *seq <= synced)
        {
            if let Some((entry, _)) = self.tail.pop_front() {
                self.tail_bytes = self.tail_bytes.saturating_sub(bytes_of(&entry));
            }
        }
    }

    fn seq_of(&self, index: u64) -> Option<u64> {
        let at = index.checked_sub(self.tail_first())?;
        self.tail.get(usize::try_from(at).ok()?).map(|(_, seq)| *seq)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    /// Entries 5 to 9, of 100 bytes each.
    fn five() -> LogShared {
        let shared = LogShared::new(None, None, Some(sample::log_id(1, 1, 4)));
        let entries: Vec<Entry> =
            (5..10).map(|index| sample::entry(1, 1, index, vec![0; 36])).collect();
        shared.append(&entries).unwrap();
        shared
    }

    #[test]
    fn bytes_are_counted_from_any_entry_on() {
        let shared = five();
        let after = |index| shared.bytes_after(index);
        assert_eq!(
            [after(None), after(Some(4)), after(Some(7)), after(Some(9)), after(Some(99))],
            [500, 500, 200, 0, 0]
        );
        shared.truncate(9, Some(sample::log_id(1, 1, 8)));
        assert_eq!(after(None), 400);
        shared.purge(sample::log_id(1, 1, 6));
        assert_eq!([after(None), after(Some(2)), after(Some(7))], [200, 200, 100]);
        shared.append(&[sample::entry(1, 1, 9, vec![0; 136])]).unwrap();
        assert_eq!(after(Some(7)), 300);
        shared.purge(sample::log_id(1, 1, 50));
        assert_eq!(after(None), 0);
    }

    #[test]
    fn a_read_ends_where_its_bytes_do_and_has_an_entry() {
        let shared = five();
        assert_eq!(shared.limit(5, 10, 250), 7);
        assert_eq!(shared.limit(7, 10, 200), 9);
        assert_eq!(shared.limit(7, 10, 1), 8);
        assert_eq!(shared.limit(6, 8, 1_000), 8);
    }

    #[test]
    fn what_is_kept_is_bounded_by_entries_and_by_bytes() {
        let shared = five();
        assert_eq!(shared.surplus(8, 100, 1_000), None);
        assert_eq!(shared.surplus(8, 4, 1_000), None, "5 to 8 are four");
        assert_eq!(shared.surplus(8, 3, 1_000), Some(5));
        assert_eq!(shared.surplus(8, 100, 400), None);
        assert_eq!(shared.surplus(8, 100, 399), Some(5));
        assert_eq!(shared.surplus(8, 100, 99), Some(8));
        assert_eq!(shared.surplus(8, 1, 399), Some(7), "the stricter of both");
    }
}
