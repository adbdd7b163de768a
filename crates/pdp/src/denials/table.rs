//! All rows of a process, and which of them give way when there are too many.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_rpc::api::DenialKey;

use super::row::Row;
use super::timeline::{Timeline, hour_of};

/// Maximum memory for a node's denials. Beyond it, the organisation that has the most loses some.
///
/// The stored form is smaller. 45,000 rows that are denied in every opening hour take about 90 MB.
// limits.md: node
pub const DENIALS_BYTES_MAX: usize = 128 * 1024 * 1024;
/// Maximum number of rows of denials that a node keeps for one subject.
// limits.md: node
pub const SUBJECT_ROWS_MAX: usize = 1_024;
/// Maximum number of rows of denials that a node keeps for an organisation's unknown subjects and
/// places.
// limits.md: node
pub const STRANGER_ROWS_MAX: usize = 2_048;

/// An eviction sorts all rows of an organisation, so it frees this fraction of the limit at once.
const EVICTED_FRACTION: usize = 8;

/// The recorded denials.
pub struct Table {
    pub(super) orgs: BTreeMap<OrgCode, OrgTable>,
    /// When recording began.
    pub(super) since: Tick,
    pub(super) is_since_saved: bool,
    /// The denials that were lost before their organisation could be charged with them.
    pub(super) missed: u64,
    pub(super) bytes_max: usize,
    /// The hour in which the timelines were last aged.
    aged_in: u64,
}

#[derive(Default)]
pub(super) struct OrgTable {
    pub subjects: BTreeMap<Box<str>, SubjectRows>,
    /// The keys that the rows share.
    keys: HashSet<Arc<DenialKey>>,
    bytes: usize,
    strangers: usize,
    /// When the denials occurred for which there was no room.
    pub dropped: Timeline,
    /// The revision of the last erasure that the rows have been cleared of.
    pub erased_to: Revision,
    /// Whether `dropped` or `erased_to` has changed since the last save.
    pub is_changed: bool,
    /// The stored subjects that have lost all rows since the last save.
    pub removed: Vec<Box<str>>,
}

#[derive(Default)]
pub(super) struct SubjectRows {
    pub rows: Vec<Row>,
    pub is_stored: bool,
    pub is_changed: bool,
}

/// What [`OrgTable::edit`] has done to a row, or is to do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Edit {
    Unchanged,
    Changed,
    Remove,
}

impl Table {
    /// An empty table that records from `since` on.
    pub fn new(since: Tick) -> Self {
        Self {
            orgs: BTreeMap::new(),
            since,
            is_since_saved: false,
            missed: 0,
            bytes_max: DENIALS_BYTES_MAX,
            aged_in: 0,
        }
    }

    pub(super) fn org_mut(&mut self, org: &OrgCode) -> &mut OrgTable {
        self.orgs.entry(org.clone()).or_default()
    }

    /// Removes what is too old, and evicts what exceeds a limit.
    pub(super) fn apply_limits(&mut self, now: Tick) {
        if std::mem::replace(&mut self.aged_in, hour_of(now)) != hour_of(now) {
            self.orgs.values_mut().for_each(|org| org.age(now));
        }
        self.orgs.values_mut().for_each(OrgTable::limit_strangers);

        while self.bytes() > self.bytes_max
            && let Some(largest) = self.orgs.values_mut().max_by_key(|org| org.bytes)
        {
            largest.free(largest.bytes / EVICTED_FRACTION);
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.orgs.values().map(|org| org.bytes).sum()
    }
}

impl OrgTable {
    pub fn rows(&self) -> impl Iterator<Item = (&str, &Row)> {
        self.subjects
            .iter()
            .flat_map(|(subject, own)| own.rows.iter().map(move |row| (&**subject, row)))
    }

    /// Adds new denials. Those from before an erasure that has been applied may name the user.
    pub fn add(&mut self, subject: Box<str>, row: Row) {
        if row.revision < self.erased_to {
            self.count_evicted(&row.timeline);
        } else {
            self.insert(subject, row);
        }
    }

    pub fn insert(&mut self, subject: Box<str>, mut row: Row) {
        match self.keys.get(&row.key) {
            Some(shared) => row.key = shared.clone(),
            None => _ = self.keys.insert(row.key.clone()),
        }

        let own = self.subjects.entry(subject).or_default();
        own.is_changed = true;

        let is_same = |old: &Row| Arc::ptr_eq(&old.key, &row.key) && old.place == row.place;
        if let Some(position) = own.rows.iter().position(is_same) {
            let mut old = own.rows.swap_remove(position);
            self.bytes -= old.bytes();
            self.strangers -= usize::from(old.is_stranger);
            old.merge(&row);
            row = old;
        }

        self.bytes += row.bytes();
        self.strangers += usize::from(row.is_stranger);
        own.rows.reserve_exact(1);
        own.rows.push(row);

        if let Some(evicted) = own.take_excess() {
            self.bytes -= evicted.bytes();
            self.strangers -= usize::from(evicted.is_stranger);
            self.count_evicted(&evicted.timeline);
        }
    }

    pub fn count_dropped(&mut self, at: Tick, count: u64) {
        self.dropped.add(at, count, Revision(0));
        self.is_changed |= count > 0;
    }

    /// Visits the rows in the order of [`Self::rows`].
    pub fn edit(&mut self, mut edit: impl FnMut(&str, &mut Row) -> Edit) {
        let removed = &mut self.removed;
        self.subjects.retain(|subject, SubjectRows { rows, is_stored, is_changed }| {
            rows.retain_mut(|row| {
                let edit = edit(subject, row);
                *is_changed |= edit != Edit::Unchanged;
                edit != Edit::Remove
            });
            rows.shrink_to_fit();

            if rows.is_empty() && *is_stored {
                removed.push(subject.clone());
            }
            !rows.is_empty()
        });

        self.keys.retain(|key| Arc::strong_count(key) > 1);
        self.bytes = self.rows().map(|(_, row)| row.bytes()).sum();
        self.strangers = self.rows().filter(|(_, row)| row.is_stranger).count();
    }

    fn age(&mut self, now: Tick) {
        self.is_changed |= self.dropped.age(now);
        self.edit(|_, row| {
            let is_changed = row.timeline.age(now);
            match row.timeline.slots().next() {
                None => Edit::Remove,
                Some(_) if is_changed => Edit::Changed,
                Some(_) => Edit::Unchanged,
            }
        });
    }

    /// Evicts the least recent rows of unknown subjects and places, if there are too many.
    fn limit_strangers(&mut self) {
        if self.strangers <= STRANGER_ROWS_MAX {
            return;
        }

        let kept = STRANGER_ROWS_MAX - STRANGER_ROWS_MAX / EVICTED_FRACTION;
        let strangers = self.most_recent_first().into_iter().filter(|(_, row)| row.is_stranger);
        let evicted = strangers.skip(kept).map(|(position, _)| position).collect();
        self.evict(&evicted);
    }

    /// Evicts more than `bytes`. Requests for unknown things go first. After them, the groups with
    /// the most rows lose their least recent ones, so that a flood cannot remove a smaller group.
    fn free(&mut self, bytes: usize) {
        let mut sizes: HashMap<&DenialKey, usize> = HashMap::new();
        let mut ranked = Vec::new();
        for (position, row) in self.most_recent_first() {
            let rank = sizes.entry(&*row.key).or_default();
            *rank += 1;
            ranked.push(((row.key.is_unknown(), *rank, Reverse(row.last)), position, row.bytes()));
        }
        ranked.sort_unstable();

        let mut evicted = BTreeSet::new();
        let mut freed = 0;
        while freed <= bytes
            && let Some((_, position, size)) = ranked.pop()
        {
            evicted.insert(position);
            freed += size;
        }
        self.evict(&evicted);
    }

    /// Each row with its position in [`Self::rows`].
    fn most_recent_first(&self) -> Vec<(usize, &Row)> {
        let mut rows = Vec::from_iter(self.rows().map(|(_, row)| row).enumerate());
        rows.sort_by_key(|(_, row)| Reverse(row.last));
        rows
    }

    fn evict(&mut self, positions: &BTreeSet<usize>) {
        let mut evicted = Timeline::default();
        let mut visited = 0..;
        self.edit(|_, row| {
            if visited.next().is_none_or(|position: usize| !positions.contains(&position)) {
                return Edit::Unchanged;
            }
            evicted.merge(&row.timeline);
            Edit::Remove
        });
        self.count_evicted(&evicted);
    }

    fn count_evicted(&mut self, timeline: &Timeline) {
        self.dropped.merge(timeline);
        self.is_changed = true;
    }
}

impl SubjectRows {
    /// Removes a row if there are too many: the least recent, and preferably of an unknown request.
    fn take_excess(&mut self) -> Option<Row> {
        if self.rows.len() <= SUBJECT_ROWS_MAX {
            return None;
        }

        let rows = self.rows.iter().enumerate();
        let (position, _) = rows.min_by_key(|(_, row)| (!row.key.is_unknown(), row.last))?;
        Some(self.rows.swap_remove(position))
    }
}
