//! Stores and tills by their keys: a hash table with a seeded hash that grows by linear hashing.
//! Each bucket is packed into one allocation, its leaf.
//!
//! One bucket is split for every sixteen stores that are added, and never all at once. The seed is
//! derived from the state's history, so nobody can choose codes that all fall into one bucket. It
//! never affects an answer.

use std::hash::Hasher;
use std::sync::Arc;

use bailiwick_model::ids::TillCode;
use imbl::OrdMap;

use super::bucket::{self, Key, PackedBucket, Record, Tills};
use super::persistent_vec::{BLOCK, PersistentVec};
use super::prefetch;
use super::usage_bits::{MARKS, Marked, UsageBits};
use crate::seed::Seed;

/// Stores per bucket, on average.
const LOAD: usize = 16;

/// Bytes that the tags and bounds of a leaf usually take.
const HEAD_BYTES: usize = 3 * LOAD + 16;

/// Bytes of tills that an entry may contain; longer lists get a table of their own. This is room
/// for some fifty tills, which are read in 50 ns.
const TILL_BYTES_MAX: usize = 240;

/// A bucket: its leaf, if it has any stores, and the usage marks of the stores' allocations, by the
/// index of their entries.
#[derive(Clone, Debug, Default)]
struct Bucket {
    leaf: Option<PackedBucket>,
    used: UsageBits,
}

/// A block of buckets, behind one pointer.
type Row = Arc<[Bucket; BLOCK]>;

#[derive(Clone, Debug)]
pub struct StoreTable {
    seed: Seed,
    /// The buckets, in rows.
    rows: PersistentVec<Row>,
    buckets: usize,
    stores: usize,
    /// Tables of the stores with too many tills for an entry: whether each till is active, by its
    /// code.
    till_tables: OrdMap<u32, OrdMap<TillCode, bool>>,
    /// The number that the next such table gets.
    next_till_table: u32,
    /// The number of leaves written so far.
    pub written: u64,
}

/// A store to look up: its hash, and its bucket.
#[derive(Clone, Copy, Debug)]
pub struct Probe<'a> {
    bucket: Option<&'a Bucket>,
    hash: u64,
}

/// The result of looking up a till.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TillState {
    Unknown,
    Suspended,
    /// The till exists and is active.
    Active,
}

impl StoreTable {
    /// Returns where a store would be. Prefetches the bucket's pointer, but doesn't wait for it.
    #[inline(always)]
    pub fn probe(&self, key: Key<'_>) -> Probe<'_> {
        let hash = hash(&self.seed, key);
        let bucket = self.bucket(bucket(hash, self.buckets));
        if let Some(bucket) = bucket {
            prefetch::value(bucket);
        }
        Probe { bucket, hash }
    }

    /// Whether a till is known and active.
    #[inline(always)]
    pub fn till(&self, tills: Tills<'_>, code: &[u8]) -> TillState {
        let active = match tills {
            Tills::Here(bytes) => bucket::till(bytes, code),
            Tills::Table(number) => self.till_in_table(number, code),
        };
        match active {
            None => TillState::Unknown,
            Some(false) => TillState::Suspended,
            Some(true) => TillState::Active,
        }
    }

    #[inline(never)]
    fn till_in_table(&self, number: u32, code: &[u8]) -> Option<bool> {
        self.till_tables.get(&number)?.get(std::str::from_utf8(code).ok()?).copied()
    }

    /// Sets or removes a store's own record. Its tills stay.
    pub fn put_record(&mut self, key: Key<'_>, record: Option<Record>) {
        let place = self.place(key);
        let old = place.entry();
        let tills = old.map_or(Tills::Here(&[]), bucket::Entry::own_tills);
        if old.and_then(bucket::Entry::record) == record {
            return;
        }
        let new = packed(key, record, tills);
        self.replace(&place, new.as_deref());
    }

    /// Sets whether a till is active, or removes the till.
    pub fn put_till(&mut self, key: Key<'_>, code: &TillCode, active: Option<bool>) {
        let place = self.place(key);
        let old = place.entry();
        let record = old.and_then(bucket::Entry::record);

        // Edits the tills where they are stored. The entry is rewritten only if it changes.
        let mut bytes = Vec::new();
        let tills = match old.map_or(Tills::Here(&[]), bucket::Entry::own_tills) {
            Tills::Here(old) => {
                let code = code.as_str().as_bytes();
                for (other, is_active) in bucket::tills(old).filter(|(till, _)| *till != code) {
                    bucket::write_till(&mut bytes, other, is_active);
                }
                if let Some(active) = active {
                    bucket::write_till(&mut bytes, code, active);
                }

                if bytes == old {
                    return;
                }
                if bytes.len() > TILL_BYTES_MAX {
                    self.move_to_till_table(&bytes)
                } else {
                    Tills::Here(&bytes)
                }
            }
            Tills::Table(number) => {
                let table = self.till_tables.entry(number).or_default();
                match active {
                    Some(active) => table.insert(code.clone(), active),
                    None => table.remove(code),
                };
                if !table.is_empty() {
                    return;
                }
                self.till_tables.remove(&number);
                Tills::Here(&[])
            }
        };

        let new = packed(key, record, tills);
        self.replace(&place, new.as_deref());
    }

    /// Forgets an org's stores and tills: an org that is made again starts with none.
    pub fn purge(&mut self, org: u32) {
        let of_org = |entry: &[u8]| bucket::key(entry).is_some_and(|key| key.org == org);
        for at in 0..self.buckets {
            let Some(old) = self.leaf(at) else { continue };
            let gone: Vec<_> = bucket::entries(&old)
                .filter(|(_, entry)| of_org(entry))
                .map(|(_, entry)| entry)
                .collect();
            if gone.is_empty() {
                continue;
            }

            for entry in &gone {
                if let Some(Tills::Table(number)) = bucket::read(entry).map(bucket::Entry::tills) {
                    self.till_tables.remove(&number);
                }
            }
            self.stores = self.stores.saturating_sub(gone.len());
            let kept = bucket::pack(bucket::entries(&old).filter(|(_, entry)| !of_org(entry)));
            self.set(at, kept);
        }
    }

    /// Returns the bytes of leaves and of the pointers to them, without the allocator's overhead.
    pub fn bytes(&self) -> usize {
        let leaves: usize = (0..self.buckets)
            .filter_map(|at| Some(self.bucket(at)?.leaf.as_ref()?.len() + 16))
            .sum();
        leaves + self.rows.len() * (size_of::<[Bucket; BLOCK]>() + 16)
    }

    /// Returns the number of stores, including those of which only tills are known.
    pub fn len(&self) -> usize {
        self.stores
    }

    #[inline(always)]
    fn bucket(&self, at: usize) -> Option<&Bucket> {
        self.rows.get(at / BLOCK)?.get(at % BLOCK)
    }

    fn leaf(&self, bucket: usize) -> Option<PackedBucket> {
        self.bucket(bucket)?.leaf.clone()
    }

    /// Clears the usage marks of allocations.
    pub fn forget_use(&self) {
        self.rows.iter().flat_map(|row| row.iter()).for_each(|bucket| bucket.used.clear());
    }

    fn set(&mut self, bucket: usize, leaf: Option<PackedBucket>) {
        let old = self
            .rows
            .get_mut(bucket / BLOCK)
            .and_then(|row| Arc::make_mut(row).get_mut(bucket % BLOCK));
        if let Some(old) = old {
            *old = Bucket { leaf, used: UsageBits::default() };
            self.written += 1;
        }
    }

    fn place(&self, key: Key<'_>) -> Place {
        let hash = hash(&self.seed, key);
        let bucket = bucket(hash, self.buckets);
        let leaf = self.leaf(bucket);
        let at = leaf
            .as_deref()
            .and_then(|leaf| bucket::position(leaf, tag(hash), key))
            .map(|(at, _)| at);
        Place { bucket, tag: tag(hash), leaf, at }
    }

    /// Replaces, adds or removes an entry.
    fn replace(&mut self, place: &Place, new: Option<&[u8]>) {
        let old = place.leaf.as_deref().unwrap_or_default();
        let kept = |at: usize| Some(at) != place.at;
        let others =
            bucket::entries(old).enumerate().filter(|(at, _)| kept(*at)).map(|(_, entry)| entry);
        let packed = bucket::pack(others.chain(new.map(|new| (place.tag, new))));
        self.set(place.bucket, packed);

        match (place.at, new) {
            (None, Some(_)) => {
                self.stores += 1;
                if self.stores > self.buckets * LOAD {
                    self.split();
                }
            }
            (Some(_), None) => self.stores = self.stores.saturating_sub(1),
            (Some(_), Some(_)) | (None, None) => {}
        }
    }

    /// Adds a bucket, and moves entries to it from the bucket that it splits.
    fn split(&mut self) {
        let new = self.buckets;
        let old = new & !(new + 1).next_power_of_two().div_euclid(2);
        let leaf = self.leaf(old);
        let stays = |entry: &[u8]| {
            bucket::key(entry).is_none_or(|key| bucket(hash(&self.seed, key), new + 1) == old)
        };
        let entries = || bucket::entries(leaf.as_deref().unwrap_or_default());
        let kept = bucket::pack(entries().filter(|(_, entry)| stays(entry)));
        let moved = bucket::pack(entries().filter(|(_, entry)| !stays(entry)));

        if new.is_multiple_of(BLOCK) {
            self.rows.push(empty_row());
        }
        self.buckets += 1;
        self.set(old, kept);
        self.set(new, moved);
    }

    /// Moves tills to a table of their own.
    fn move_to_till_table(&mut self, bytes: &[u8]) -> Tills<'static> {
        let number = self.next_till_table;
        self.next_till_table = self.next_till_table.wrapping_add(1);
        let codes = bucket::tills(bytes).filter_map(|(till, active)| {
            Some((std::str::from_utf8(till).ok()?.parse().ok()?, active))
        });
        self.till_tables.insert(number, codes.collect());
        Tills::Table(number)
    }
}

impl<'a> Probe<'a> {
    /// Returns the hash of the store's key.
    #[inline(always)]
    pub fn hash(self) -> u64 {
        self.hash
    }

    /// Prefetches the leaf.
    #[inline(always)]
    pub fn prefetch(self) {
        if let Some(Bucket { leaf: Some(leaf), .. }) = self.bucket {
            prefetch::bytes(leaf);
        }
    }

    /// Prefetches the leaf's tags and bounds.
    #[inline(always)]
    pub fn prefetch_head(self) {
        if let Some(Bucket { leaf: Some(leaf), .. }) = self.bucket {
            prefetch::bytes(leaf.get(..HEAD_BYTES).unwrap_or(leaf));
        }
    }

    /// Prefetches the store's entry.
    #[inline(always)]
    pub fn prefetch_entry(self) {
        if let Some(entry) =
            self.bucket.and_then(|bucket| bucket::likely(bucket.leaf.as_deref()?, tag(self.hash)))
        {
            prefetch::bytes(entry);
        }
    }

    /// Returns the store's entry, if the index has one.
    #[inline(always)]
    pub fn find(self, key: Key<'_>) -> Option<bucket::Entry<'a>> {
        bucket::find(self.bucket?.leaf.as_deref()?, tag(self.hash), key)
    }

    /// Returns the usage mark of a store's allocation. Without `counts` it is empty. `None` if the
    /// leaf has more entries than marks.
    #[inline(always)]
    pub fn allocation(self, entry: bucket::Entry<'_>, counts: bool) -> Option<Marked<'a>> {
        let Bucket { used: marks, .. } = self.bucket?;
        if entry.at() < MARKS {
            Some(Marked { marks, bits: u64::from(counts) << entry.at() })
        } else {
            None
        }
    }
}

/// Where an entry is, or would be. Holds its leaf, so that the table can change meanwhile.
struct Place {
    bucket: usize,
    tag: u8,
    leaf: Option<PackedBucket>,
    at: Option<usize>,
}

impl Place {
    fn entry(&self) -> Option<bucket::Entry<'_>> {
        let bytes = bucket::entries(self.leaf.as_deref()?).nth(self.at?)?.1;
        bucket::read(bytes)
    }
}

/// Builds the table for a whole state at once.
#[derive(Debug)]
pub struct Builder {
    subjects: StoreTable,
    bytes: Vec<u8>,
    /// The hash of each entry, and where the entry ends in `bytes`. An entry starts where the
    /// previous one ends.
    entries: Vec<(u64, usize)>,
}

impl Builder {
    pub fn new(seed: u64) -> Self {
        let subjects = StoreTable {
            seed: Seed::new(seed),
            rows: PersistentVec::new([]),
            buckets: 0,
            stores: 0,
            till_tables: OrdMap::new(),
            next_till_table: 0,
            written: 0,
        };
        Self { subjects, bytes: Vec::new(), entries: Vec::new() }
    }

    /// Adds a new store with its tills.
    pub fn add<'a>(
        &mut self,
        key: Key<'_>,
        record: Option<Record>,
        tills: impl Iterator<Item = (&'a TillCode, bool)>,
    ) {
        let mut bytes = Vec::new();
        for (code, active) in tills {
            bucket::write_till(&mut bytes, code.as_str().as_bytes(), active);
        }
        let tills = if bytes.len() > TILL_BYTES_MAX {
            self.subjects.move_to_till_table(&bytes)
        } else {
            Tills::Here(&bytes)
        };
        bucket::write(&mut self.bytes, key, record, tills);
        self.entries.push((hash(&self.subjects.seed, key), self.bytes.len()));
    }

    /// Returns the finished table.
    pub fn finish(self) -> StoreTable {
        let Self { mut subjects, bytes, entries } = self;
        subjects.stores = entries.len();
        subjects.buckets = entries.len().div_ceil(LOAD).max(1);

        let mut start = 0;
        let mut sorted: Vec<(usize, u8, &[u8])> = entries
            .iter()
            .filter_map(|(hash, end)| {
                let entry = bytes.get(std::mem::replace(&mut start, *end)..*end)?;
                Some((bucket(*hash, subjects.buckets), tag(*hash), entry))
            })
            .collect();
        sorted.sort_by_key(|(bucket, ..)| *bucket);

        // Each bucket in turn takes its entries from the front of the sorted list.
        let mut rest = &*sorted;
        let mut next_leaf = |at: usize| {
            let (here, after) =
                rest.split_at(rest.iter().take_while(|(bucket, ..)| *bucket == at).count());
            rest = after;
            bucket::pack(here.iter().map(|(_, tag, entry)| (*tag, *entry)))
        };
        let rows = subjects.buckets.div_ceil(BLOCK);
        subjects.rows = PersistentVec::new((0..rows).map(|row| {
            let row: Row = Arc::new(std::array::from_fn(|at| Bucket {
                leaf: next_leaf(row * BLOCK + at),
                used: UsageBits::default(),
            }));
            row
        }));
        subjects
    }
}

/// Returns the bytes of an entry; `None` if it has neither a record nor tills.
fn packed(key: Key<'_>, record: Option<Record>, tills: Tills<'_>) -> Option<Vec<u8>> {
    if record.is_none() && tills == Tills::Here(&[]) {
        return None;
    }
    let mut bytes = Vec::new();
    bucket::write(&mut bytes, key, record, tills);
    Some(bytes)
}

#[inline(always)]
fn hash(seed: &Seed, key: Key<'_>) -> u64 {
    let mut hasher = seed.hasher(key.org);
    hasher.write(key.store);
    hasher.finish()
}

/// Returns the bucket of a hash: its low bits, one bit fewer for buckets that haven't been split
/// yet.
#[inline(always)]
fn bucket(hash: u64, buckets: usize) -> usize {
    // As `next_power_of_two() - 1`, without its check for overflow.
    let mask = usize::MAX >> (buckets.wrapping_sub(1) | 1).leading_zeros();
    // Only the low bits count, so a narrower word loses nothing.
    let low = (hash as usize) & mask;
    if low < buckets { low } else { low & (mask >> 1) }
}

/// Returns the top byte of a hash. The bucket is chosen by the low bits, so the tag is independent
/// of it.
#[inline(always)]
fn tag(hash: u64) -> u8 {
    (hash >> 56) as u8
}

fn empty_row() -> Row {
    Arc::new(std::array::from_fn(|_| Bucket::default()))
}
