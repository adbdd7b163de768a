//! The log's in-memory state: its bounds, the vote, and the tail of recent entries. One lock
//! protects them, and is never held during I/O.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;

use crate::types::{Entry, EntryPayload, LogId, Vote};

/// The size above which synced entries are evicted from the tail. The tail serves peers that lag
/// slightly without reading the disk.
const TAIL_BYTES_MAX: u64 = 32 << 20;
/// The approximate size of an entry on disk, apart from its payload.
const ENTRY_OVERHEAD_BYTES: u64 = 64;

/// The in-memory state that Raft, the log's readers and its writer share.
pub(crate) struct LogShared {
    inner: Mutex<Inner>,
    /// The sequence number of the last synced append.
    synced: watch::Sender<u64>,
    /// The last entry that is deleted from disk.
    purged_on_disk: watch::Sender<Option<LogId>>,
    /// Incremented before and after each write, so it is odd while one is in progress.
    writes: AtomicU64,
    /// The number of synced writes.
    syncs: AtomicU64,
    /// The total duration of the synced writes, in microseconds.
    sync_us: AtomicU64,
}

struct Inner {
    vote: Option<Vote>,
    committed: Option<LogId>,
    purged: Option<LogId>,
    last: Option<LogId>,
    /// The index of the first entry.
    first: u64,
    /// The cumulative size of the log at the end of each entry, from `first` on.
    end_offsets: VecDeque<u64>,
    /// The cumulative size of the log before `first`.
    start_offset: u64,
    /// The latest entries, each with the sequence number of its append. It has all unsynced ones.
    tail: VecDeque<(Entry, u64)>,
    tail_bytes: u64,
    /// The sequence number of the last append.
    seq: u64,
    /// A purge beyond the end of the log that is not on disk yet. Appends wait for it.
    pending_gap: Option<LogId>,
}

/// The entries of a range: those in `from..disk_to` must be read from disk, and `tail` has the
/// rest.
pub(crate) struct EntryRange {
    pub(crate) from: u64,
    pub(crate) disk_to: u64,
    pub(crate) tail: Vec<Entry>,
}

pub(crate) fn estimated_size(entry: &Entry) -> u64 {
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
                end_offsets: VecDeque::new(),
                start_offset: 0,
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

    /// Called before and after each write to the disk.
    pub(crate) fn toggle_write_in_progress(&self) {
        self.writes.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn record_sync(&self, duration: Duration) {
        self.syncs.fetch_add(1, Ordering::Relaxed);
        self.sync_us
            .fetch_add(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// The number of synced writes, and their total duration in microseconds.
    pub(crate) fn syncs(&self) -> (u64, u64) {
        (self.syncs.load(Ordering::Relaxed), self.sync_us.load(Ordering::Relaxed))
    }

    /// The number of the write that is in progress.
    pub(crate) fn write_in_progress(&self) -> Option<u64> {
        Some(self.writes.load(Ordering::Relaxed)).filter(|count| count % 2 == 1)
    }

    /// Registers an entry that was found on disk at startup. Fails unless it is the next in order.
    pub(crate) fn load_entry(&self, index: u64, bytes: u64) -> Result<(), String> {
        let mut inner = self.inner();
        if index != inner.next() {
            let purged = inner.purged.map_or("no entries were purged".to_owned(), |purged| {
                format!("entries up to {} were purged", purged.index)
            });
            return Err(format!("found entry {index}, expected entry {} ({purged})", inner.next()));
        }

        let offset = inner.end_offset();
        inner.end_offsets.push_back(offset + bytes);
        Ok(())
    }

    /// Registers the last entry that was found on disk at startup.
    pub(crate) fn load_last(&self, last: LogId) -> Result<(), String> {
        let mut inner = self.inner();
        if inner.purged.is_some_and(|purged| purged > last) {
            return Err(format!("entry {last} is older than the previous entry"));
        }
        inner.last = Some(last);
        Ok(())
    }

    /// Makes entries readable before they are written. Returns the sequence number of the append,
    /// or `None` if there are no entries.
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

    /// Records that the appends up to `seq` are durable.
    pub(crate) fn set_synced(&self, seq: u64) {
        self.inner().evict(seq);
        self.synced.send_replace(seq);
    }

    /// Waits until the entry at `index` is durable. Returns at once if it is not in the tail: it is
    /// then already synced, or covered by a snapshot.
    pub(crate) async fn on_disk(&self, index: u64) {
        let Some(seq) = self.inner().seq_of(index) else { return };
        let mut synced = self.synced.subscribe();
        // The sender lives as long as `self`.
        drop(synced.wait_for(|done| *done >= seq).await);
    }

    /// Removes the entries from index `from` on. Returns whether there were any.
    pub(crate) fn truncate(&self, from: u64, last: Option<LogId>) -> bool {
        let mut inner = self.inner();
        // Truncating beyond the end must not change `last`.
        if inner.next() <= from {
            return false;
        }

        while inner.next() > from.max(inner.first) {
            inner.end_offsets.pop_back();
            if let Some((entry, _)) = inner.tail.pop_back() {
                inner.tail_bytes = inner.tail_bytes.saturating_sub(estimated_size(&entry));
            }
        }
        inner.last = if from <= inner.first { inner.purged } else { last };
        true
    }

    /// Removes the entries up to `upto`. Returns `false` if they were already purged.
    pub(crate) fn purge(&self, upto: LogId) -> bool {
        let mut inner = self.inner();
        if inner.purged.is_some_and(|purged| purged.index >= upto.index) {
            return false;
        }

        while inner.first <= upto.index
            && let Some(end) = inner.end_offsets.pop_front()
        {
            inner.start_offset = end;
            inner.first += 1;
        }
        let first = upto.index.saturating_add(1);
        inner.first = inner.first.max(first);

        while inner.tail.front().is_some_and(|(entry, _)| entry.log_id.index < first) {
            inner.evict_oldest();
        }

        // The log is now empty. If it ended before `upto`, the entries on disk are followed by a
        // gap until the writer has executed this purge.
        if inner.last.is_none_or(|last| last.index <= upto.index) {
            let leaves_gap = inner.last.is_none_or(|last| last.index < upto.index);
            inner.pending_gap = leaves_gap.then_some(upto);
            inner.last = Some(upto);
        }

        inner.purged = Some(upto);
        true
    }

    /// Records that the entries up to `upto` are deleted from disk.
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

    /// Waits until any purge beyond the end of the log is on disk.
    pub(crate) async fn gap_on_disk(&self) {
        let mut purged = self.purged_on_disk.subscribe();
        drop(purged.wait_for(|_| self.inner().pending_gap.is_none()).await);
    }

    /// Clamps `from..to` to the log, and copies the part of it that is in the tail.
    pub(crate) fn entries(&self, from: u64, to: u64) -> EntryRange {
        let inner = self.inner();
        let from = from.max(inner.first);
        let to = to.min(inner.next());

        let tail_first = inner.tail_first();
        let tail_from = from.max(tail_first);
        let skip = usize::try_from(tail_from.saturating_sub(tail_first)).unwrap_or(usize::MAX);
        let take = usize::try_from(to.saturating_sub(tail_from)).unwrap_or(usize::MAX);
        let tail =
            inner.tail.iter().skip(skip).take(take).map(|(entry, _)| entry.clone()).collect();

        EntryRange { from, disk_to: to.min(tail_first), tail }
    }

    /// Returns the end of the longest prefix of `from..to` that fits into `bytes_max`. The prefix
    /// has at least one entry.
    pub(crate) fn limit(&self, from: u64, to: u64, bytes_max: u64) -> u64 {
        let inner = self.inner();
        let before = inner.offset_of(from);
        let within =
            inner.end_offsets.partition_point(|end| end.saturating_sub(before) <= bytes_max);
        (inner.first + within as u64).min(to).max(from.saturating_add(1).min(to))
    }

    pub(crate) fn first(&self) -> u64 {
        self.inner().first
    }

    /// The last purged entry, and the last entry of the log.
    pub(crate) fn ends(&self) -> (Option<LogId>, Option<LogId>) {
        let inner = self.inner();
        (inner.purged, inner.last)
    }

    /// The size of the entries after `index`, or of all entries for `None`.
    pub(crate) fn bytes_after(&self, index: Option<u64>) -> u64 {
        let inner = self.inner();
        let next = index.map_or(0, |index| index.saturating_add(1));
        inner.end_offset().saturating_sub(inner.offset_of(next))
    }

    /// The last entry to purge so that the retained entries up to `upto` stay within both limits.
    /// `None` if they already do.
    pub(crate) fn surplus(&self, upto: u64, entries_max: u64, bytes_max: u64) -> Option<u64> {
        let inner = self.inner();
        let next = upto.saturating_add(1);
        let mut keep_from = next.saturating_sub(entries_max);

        let end = inner.offset_of(next);
        if end.saturating_sub(inner.start_offset) > bytes_max {
            // The first entry that ends within the limit still starts outside it, so it goes too.
            let too_early =
                inner.end_offsets.partition_point(|offset| end.saturating_sub(*offset) > bytes_max);
            keep_from = keep_from.max(inner.first + too_early as u64 + 1);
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
    /// The index after the last entry.
    fn next(&self) -> u64 {
        self.first + self.end_offsets.len() as u64
    }

    /// The cumulative size of the log before the entry at `index`.
    fn offset_of(&self, index: u64) -> u64 {
        let entries = usize::try_from(index.min(self.next()).saturating_sub(self.first))
            .unwrap_or(usize::MAX);
        entries
            .checked_sub(1)
            .and_then(|last| self.end_offsets.get(last))
            .copied()
            .unwrap_or(self.start_offset)
    }

    /// The cumulative size of the log after its last entry.
    fn end_offset(&self) -> u64 {
        self.offset_of(u64::MAX)
    }

    /// The index of the first entry in the tail.
    fn tail_first(&self) -> u64 {
        self.next().saturating_sub(self.tail.len() as u64)
    }

    /// Checks that an entry has the next index, and no smaller log ID than its predecessor. The
    /// first entry of a new log may have any index.
    fn check(&self, entry: &Entry) -> Result<(), String> {
        let is_new_log = self.end_offsets.is_empty() && self.purged.is_none();
        if !is_new_log && entry.log_id.index != self.next() {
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
        let offset = self.end_offset();
        if self.end_offsets.is_empty() {
            self.first = entry.log_id.index;
        }

        let bytes = estimated_size(&entry);
        self.last = Some(entry.log_id);
        self.end_offsets.push_back(offset + bytes);
        self.tail_bytes += bytes;
        self.tail.push_back((entry, seq));
    }

    /// Shrinks the tail to its limit. Unsynced entries stay, because the disk may not have them.
    fn evict(&mut self, synced: u64) {
        while self.tail_bytes > TAIL_BYTES_MAX
            && self.tail.front().is_some_and(|(_, seq)| *seq <= synced)
        {
            self.evict_oldest();
        }
    }

    fn evict_oldest(&mut self) {
        if let Some((entry, _)) = self.tail.pop_front() {
            self.tail_bytes = self.tail_bytes.saturating_sub(estimated_size(&entry));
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
