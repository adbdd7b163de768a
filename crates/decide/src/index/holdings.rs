//! The keys that a subject holds within one reach, each with its places and usage marks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};

use bailiwick_model::ids::UserGroupId;
use bailiwick_model::place::Place;

use super::people::Interner;
use super::place_id::{Kind, PlaceId};
use super::symbols::NOBODY;
use super::usage_bits::Use;

/// What a subject holds within its own places, or through its placed memberships at one place.
#[derive(Debug, Default)]
pub struct Holdings {
    /// Whether `reach` includes the whole org.
    pub everywhere: bool,
    /// The places that limit every key.
    pub reach: Box<[PlaceId]>,
    /// What is held, by key: a hash table with open addressing, at most two thirds full. So a
    /// lookup waits for memory once, and once more if there is a list.
    keys: Box<[(u32, Holding)]>,
    /// Lists of places, each after its length. Keys from the same assignment share a list. The
    /// lists of several assignments are merged into one, or into a list of lists if there are too
    /// many places.
    lists: Box<[PlaceId]>,
}

impl Holdings {
    /// How many keys there is room for.
    pub fn capacity(&self) -> usize {
        self.keys.len()
    }

    /// Returns where a key is held; `None` if it isn't.
    #[inline]
    pub fn held(&self, key: u32) -> Option<Held<'_>> {
        if key == NOBODY {
            return None;
        }
        let mut at = place(key, self.keys.len());
        loop {
            let (known, holding) = self.keys.get(at)?;
            if *known == key {
                return Some(Held { holding, within: self });
            }
            if *known == NOBODY {
                return None;
            }
            at = if at + 1 == self.keys.len() { 0 } else { at + 1 };
        }
    }

    /// Prefetches the memory of a key.
    #[inline]
    pub fn prefetch(&self, key: u32) {
        if let Some(at) = self.keys.get(place(key, self.keys.len())) {
            super::prefetch::value(at);
        }
    }

    /// Clears all usage marks.
    pub fn forget_use(&self) {
        self.keys.iter().for_each(|(_, holding)| holding.used.store(0, Ordering::Relaxed));
    }
}

/// Places of a key that can have a usage mark.
const MARKS: usize = u32::BITS as usize;

/// Where a key is held: a place or a list of places, with a usage mark for each.
#[derive(Debug)]
struct Holding {
    at: PlaceId,
    used: AtomicU32,
}

impl Holding {
    fn new(at: PlaceId) -> Self {
        Self { at, used: AtomicU32::new(0) }
    }
}

/// A `Holding` with the table that it belongs to.
#[derive(Clone, Copy, Debug)]
pub struct Held<'a> {
    holding: &'a Holding,
    pub within: &'a Holdings,
}

impl<'a> Held<'a> {
    #[inline(always)]
    fn places(self) -> &'a [PlaceId] {
        self.holding.at.places(&self.within.lists)
    }

    /// Returns a bit for each of its places that meets a condition. The last bit stands for all
    /// further places.
    #[inline(always)]
    pub fn which(self, condition: impl Fn(PlaceId) -> bool) -> u32 {
        let is = |place: &PlaceId| {
            place.places(&self.within.lists).iter().any(|place| condition(*place))
        };
        self.places()
            .iter()
            .zip(0u32..)
            .fold(0, |bits, (place, at)| bits | u32::from(is(place)) << at.min(u32::BITS - 1))
    }

    /// Returns whether the holding was used lately at all of these places. `Untracked` if it has
    /// too many places for marks.
    #[inline]
    pub fn was_used(self, at: u32) -> Use {
        // Lists sort after places, so looking at the last item is enough.
        let places = self.places();
        if places.len() > MARKS
            || places.last().is_some_and(|last| matches!(last.kind(), Kind::List(_)))
        {
            return Use::Untracked;
        }
        if at & !self.holding.used.load(Ordering::Relaxed) == 0 { Use::Seen } else { Use::New }
    }

    /// Marks the holding as used at these places.
    pub fn mark(self, at: u32) {
        self.holding.used.fetch_or(at, Ordering::Relaxed);
    }
}

/// Returns the slot where the search for a key begins. Keys are consecutive numbers, so they are
/// scattered by a multiplication.
#[inline(always)]
fn place(key: u32, slots: usize) -> usize {
    ((u64::from(key.wrapping_mul(0x9e37_79b1)) * slots as u64) >> u32::BITS) as usize
}

/// Collects what a user or an application holds.
pub struct HoldingsBuilder<'a, 'b> {
    interner: &'a mut Interner<'b>,
    /// Lists of places that were stored already.
    known: BTreeMap<&'a [Place], PlaceId>,
    lists: Vec<PlaceId>,
    /// Keys with their places, unsorted and with duplicates.
    held: Vec<(u32, PlaceId)>,
}

impl<'a, 'b> HoldingsBuilder<'a, 'b> {
    pub fn new(interner: &'a mut Interner<'b>) -> Self {
        Self { interner, known: BTreeMap::new(), lists: Vec::new(), held: Vec::new() }
    }

    /// Adds keys that are held at places. An empty list means the whole org.
    pub fn hold(&mut self, keys: impl IntoIterator<Item = u32>, places: &'a [Place]) {
        let at = match places {
            [] => PlaceId::ORG,
            [one] => self.interner.place_id(one),
            several => *self.known.entry(several).or_insert_with(|| {
                let list = PlaceId::list(self.lists.len());
                self.lists.push(PlaceId::length(several.len()));
                self.lists.extend(several.iter().map(|place| self.interner.place_id(place)));
                list
            }),
        };
        self.held.extend(keys.into_iter().map(|key| (key, at)));
    }

    /// Adds the membership of a user group, which the group's rules require.
    pub fn join(&mut self, group: &UserGroupId) {
        self.held.push((self.interner.membership_key(group), PlaceId::ORG));
    }

    /// Builds the hash table. `reach` has the places that limit every key.
    pub fn finish(mut self, reach: &[Place]) -> Holdings {
        self.held.sort_unstable();
        self.held.dedup();
        let of_each_key = || self.held.chunk_by(|(left, _), (right, _)| left == right);

        let count = of_each_key().count();
        let mut keys: Vec<(u32, Holding)> =
            (0..count + count.div_ceil(2)).map(|_| (NOBODY, Holding::new(PlaceId::ORG))).collect();

        for held in of_each_key() {
            let [(key, at), more @ ..] = held else { continue };
            let mut at = *at;

            // A key from several assignments gets one list with the places of all of them.
            if !more.is_empty() {
                let all = merged_places(held, &self.lists)
                    .unwrap_or_else(|| held.iter().map(|(_, at)| *at).collect());
                at = PlaceId::list(self.lists.len());
                self.lists.push(PlaceId::length(all.len()));
                self.lists.extend(all);
            }

            // Linear probing: the key takes the first free slot, wrapping around at the end.
            let first = place(*key, keys.len());
            let (before, after) = keys.split_at_mut(first);
            if let Some(free) = after.iter_mut().chain(before).find(|(key, _)| *key == NOBODY) {
                *free = (*key, Holding::new(at));
            }
        }

        Holdings {
            everywhere: reach.contains(&Place::Org),
            reach: self.interner.place_ids(reach).into(),
            keys: keys.into(),
            lists: self.lists.into(),
        }
    }
}

/// Merges the places of several assignments, without duplicates. `None` if they are too many for
/// usage marks.
fn merged_places(held: &[(u32, PlaceId)], lists: &[PlaceId]) -> Option<Vec<PlaceId>> {
    let mut all = BTreeSet::new();
    for place in held.iter().flat_map(|(_, at)| at.places(lists)) {
        all.insert(*place);
        if all.len() > MARKS {
            return None;
        }
    }
    Some(all.into_iter().collect())
}
