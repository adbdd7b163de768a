//! Records which endpoints each store and application was permitted to call, until the calls are
//! collected.
//!
//! A caller has a cache line in a hash table: a tag, and a bit for each endpoint. Setting the bit
//! is the record, and the collector swaps the bits out. A check prefetches the line beside the
//! store's bucket, and writes only if the bit is missing. Names are stored once, when a line is
//! claimed.
//!
//! The tag includes the fingerprint of the org's numbering of endpoints. After a change to the
//! endpoints, a caller therefore gets a new line, and the old one is still read by the old numbers.
//! A caller may have several lines for other reasons too, such as the table's growth. That is
//! harmless: all are collected, and idle ones are released.

use std::collections::BTreeMap;
use std::hash::BuildHasher;
use std::hint::select_unpredictable;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use bailiwick_model::ids::{EndpointId, OrgCode};
use bailiwick_model::report::calls::Caller;
use bailiwick_model::request::{Decision, Request, Subject, Verdict};
use foldhash::quality::FixedState;

use super::matcher::Match;
use super::{Index, prefetch};

/// Maximum number of stores and applications whose calls a node records within a few minutes.
/// Further calls are reported as dropped.
///
/// A caller counts once for each 448 endpoints of its org, and again if endpoints are added or
/// removed meanwhile. The table then takes 128 MiB, and the names about as much.
// limits.md: node
pub const ACTIVE_CALLERS_MAX: usize = 1_572_864;

/// Lines that are allocated together, on first use: 64 KiB.
const CHUNK_LINES: usize = 1 << 10;

/// Lines for each caller, until the table has its full size. Most callers then get their first
/// choice, which is the only one that a check prefetches.
const LINES_PER_CALLER: usize = 4;

/// Pairs of lines that are tried before a call is dropped.
const PROBES: u64 = 32;

/// Words of a line beside its tag, and the endpoints that they have bits for.
const WORDS: usize = 7;
const LINE_ENDPOINTS: usize = 64 * WORDS;

/// The tag of a line without an owner.
const FREE: u64 = 0;
/// The tag of a line that takes no more calls, and will be freed.
const RETIRED: u64 = 1;

/// The permitted calls that have not been collected yet.
pub struct RecentCalls {
    chunks: Box<[OnceLock<Box<[Line; CHUNK_LINES]>>]>,
    /// The number of lines in use, minus one. It only grows.
    mask: AtomicUsize,
    /// The number of lines that have an owner, and its limit.
    claimed: AtomicUsize,
    claimed_max: usize,
    /// Owners that the collector has not seen yet. Checks never wait for the lock on `owners`.
    new_owners: Mutex<Vec<Owner>>,
    owners: Mutex<Vec<Owner>>,
    /// Whether the next collection releases idle lines.
    is_release_due: AtomicBool,
    dropped: Mutex<BTreeMap<OrgCode, u64>>,
}

/// An org's endpoints, by the numbers that its matcher gives them.
#[derive(Clone, Debug, Default)]
pub(super) struct Numbering {
    pub ids: Arc<[EndpointId]>,
    /// A hash of the org's code and of `ids`.
    pub fingerprint: u64,
}

/// The line in which a caller's first endpoints usually are.
#[derive(Clone, Copy)]
pub(crate) struct Home<'a> {
    calls: &'a RecentCalls,
    key: u64,
    line: &'a Line,
}

#[repr(align(64))]
struct Line {
    tag: AtomicU64,
    words: [AtomicU64; WORDS],
}

/// Stands in for the lines of a chunk that is not allocated. It is never written.
static UNALLOCATED: Line = Line::free();

/// The names that a line's tag and bits stand for.
struct Names {
    org: OrgCode,
    caller: Caller,
    endpoints: Arc<[EndpointId]>,
}

struct Owner {
    names: Names,
    /// The index of the line.
    at: usize,
    /// The number of the endpoint of the line's first bit.
    first_endpoint: usize,
    /// Whether calls were collected since the last release.
    is_active: bool,
}

impl Default for RecentCalls {
    fn default() -> Self {
        Self::with_capacity(ACTIVE_CALLERS_MAX)
    }
}

impl RecentCalls {
    /// Removes the recorded calls, and passes them to `each` by caller. A caller can occur several
    /// times. Returns the number of calls of each org that were dropped since the last collection.
    pub fn take(
        &self,
        mut each: impl FnMut(&OrgCode, &Caller, &[&EndpointId]),
    ) -> BTreeMap<OrgCode, u64> {
        let mut owners = lock(&self.owners);
        let new_owners = std::mem::take(&mut *lock(&self.new_owners));
        owners.extend(new_owners);

        let mut called: Vec<&EndpointId> = Vec::new();
        for Owner { names, at, first_endpoint, is_active } in owners.iter_mut() {
            let Names { org, caller, endpoints } = &*names;
            called.clear();
            self.line(*at).take(|bit| called.extend(endpoints.get(*first_endpoint + bit)));

            if !called.is_empty() {
                *is_active = true;
                each(org, caller, &called);
            }
        }

        if self.is_release_due.swap(false, Relaxed) {
            owners.retain_mut(|owner| !self.release_if_idle(owner));
        }
        std::mem::take(&mut *lock(&self.dropped))
    }

    /// Starts a new minute. The line of a caller that is idle for two of them is released.
    pub(crate) fn start_minute(&self) {
        self.is_release_due.store(true, Relaxed);
    }

    /// Starts to fetch the line of a caller. `key` identifies the caller and the numbering.
    #[inline(always)]
    pub(crate) fn home(&self, key: u64) -> Home<'_> {
        let line = self.line(tag(key, 0) as usize & self.mask.load(Relaxed));
        prefetch::value(line);
        Home { calls: self, key, line }
    }

    fn with_capacity(callers: usize) -> Self {
        // A quarter of the lines stays free, so that a search ends soon.
        let lines = (callers + callers / 3).next_power_of_two().max(CHUNK_LINES);
        Self {
            chunks: (0..lines / CHUNK_LINES).map(|_| OnceLock::new()).collect(),
            mask: AtomicUsize::new(CHUNK_LINES - 1),
            claimed: AtomicUsize::new(0),
            claimed_max: callers,
            new_owners: Mutex::default(),
            owners: Mutex::default(),
            is_release_due: AtomicBool::new(false),
            dropped: Mutex::default(),
        }
    }

    /// Records a call, or counts it as dropped. `names` is needed only for a new line, and returns
    /// `None` if the caller does not exist.
    fn record(&self, key: u64, endpoint: usize, stores: usize, names: impl Fn() -> Option<Names>) {
        let bit = endpoint % LINE_ENDPOINTS;
        let first_endpoint = endpoint - bit;
        let tag = tag(key, first_endpoint);

        for at in probes(tag, self.mask.load(Relaxed)) {
            if self.line(at).tag.load(Relaxed) == FREE {
                let Some(names) = names() else { return };
                if self.claimed.load(Relaxed) >= self.claimed_max {
                    break;
                }
                self.claim(tag, Owner { names, at, first_endpoint, is_active: true });
                self.grow(stores);
            }
            if self.line(at).set(tag, bit) {
                return;
            }
        }

        if let Some(Names { org, .. }) = names() {
            *lock(&self.dropped).entry(org).or_default() += 1;
        }
    }

    /// Gives a free line to an owner, unless another thread claims it first.
    #[cold]
    fn claim(&self, tag: u64, owner: Owner) {
        let Some(chunk) = self.chunks.get(owner.at / CHUNK_LINES) else { return };
        let lines = chunk.get_or_init(|| Box::new([const { Line::free() }; CHUNK_LINES]));
        let Some(line) = lines.get(owner.at % CHUNK_LINES) else { return };

        if line.tag.compare_exchange(FREE, tag, SeqCst, SeqCst).is_ok() {
            self.claimed.fetch_add(1, Relaxed);
            lock(&self.new_owners).push(owner);
        }
    }

    /// Makes room for all stores at once, because each doubling gives half of the callers a second
    /// line.
    fn grow(&self, stores: usize) {
        let wanted = LINES_PER_CALLER * stores.max(self.claimed.load(Relaxed));
        let lines = wanted.next_power_of_two().min(self.chunks.len() * CHUNK_LINES);
        self.mask.fetch_max(lines - 1, Relaxed);
    }

    /// Takes an idle line one step towards its release, and returns whether it is now free. It is
    /// retired first, so that a check that has just read its tag cannot write to the next owner's.
    fn release_if_idle(&self, owner: &mut Owner) -> bool {
        let line = self.line(owner.at);
        if line.tag.load(SeqCst) != RETIRED {
            if !std::mem::take(&mut owner.is_active) {
                line.tag.store(RETIRED, SeqCst);
            }
            return false;
        }

        let is_empty = line.words.iter().all(|word| word.load(SeqCst) == 0);
        if is_empty {
            line.tag.store(FREE, SeqCst);
            self.claimed.fetch_sub(1, Relaxed);
        }
        is_empty
    }

    #[inline(always)]
    fn line(&self, at: usize) -> &Line {
        let chunk = self.chunks.get(at / CHUNK_LINES).and_then(OnceLock::get);
        chunk.and_then(|lines| lines.get(at % CHUNK_LINES)).unwrap_or(&UNALLOCATED)
    }
}

impl Index {
    /// Records a call if it is permitted, and has not been recorded since the last collection.
    #[inline(always)]
    pub(crate) fn note_call(
        &self,
        home: Home<'_>,
        request: &Request<'_>,
        found: Match,
        decision: Decision,
    ) {
        let Match::Endpoint(target) = found else { return };
        let endpoint = target.endpoint as usize;

        // The processor can't predict the verdict, so a deny looks for no bit instead of branching.
        let wanted = u64::from(decision.verdict() == Verdict::Permit) << (endpoint % 64);
        let word = home.line.words.get(endpoint / 64).map_or(0, |word| word.load(Relaxed));
        let is_own = home.line.tag.load(Relaxed) == tag(home.key, 0);
        if wanted & !select_unpredictable(is_own, word, 0) != 0 {
            self.record_call(home.calls, home.key, request, endpoint);
        }
    }

    #[cold]
    #[inline(never)]
    fn record_call(&self, calls: &RecentCalls, key: u64, request: &Request<'_>, endpoint: usize) {
        calls.record(key, endpoint, self.stores(), || self.names_of_call(request));
    }

    /// `None` if the caller does not exist. Such a caller can still call an open endpoint.
    #[cold]
    fn names_of_call(&self, request: &Request<'_>) -> Option<Names> {
        let org = self.orgs.get(request.org)?;
        let caller = match request.subject {
            Subject::Store(_) | Subject::Till(_) => {
                Caller::Store(self.start_till_check(request).known_store()?)
            }
            Subject::Application(id) => Caller::Application(id.parse().ok()?),
            Subject::User(_) => return None,
        };
        Some(Names { org: org.code.clone(), caller, endpoints: org.record.endpoints.ids.clone() })
    }
}

impl Numbering {
    pub fn new(org: &OrgCode, ids: Vec<EndpointId>, seed: u64) -> Self {
        Self { fingerprint: FixedState::with_seed(seed).hash_one((org, &ids)), ids: ids.into() }
    }

    /// Returns the key of an application's calls.
    pub fn application_key(&self, id: &str) -> u64 {
        FixedState::with_seed(self.fingerprint).hash_one(id)
    }
}

impl Line {
    const fn free() -> Self {
        Self { tag: AtomicU64::new(FREE), words: [const { AtomicU64::new(0) }; WORDS] }
    }

    /// Sets a bit if the line has this tag. Returns whether the collector will find the bit.
    #[inline]
    fn set(&self, tag: u64, bit: usize) -> bool {
        let Some(word) = self.words.get(bit / 64) else { return false };
        if self.tag.load(SeqCst) != tag {
            return false;
        }

        let mask = 1 << (bit % 64);
        if word.load(SeqCst) & mask == 0 {
            word.fetch_or(mask, SeqCst);
        }
        // The line may have been released meanwhile.
        self.tag.load(SeqCst) == tag
    }

    /// Clears the bits, and passes the number of each that was set.
    fn take(&self, mut each: impl FnMut(usize)) {
        for (at, word) in self.words.iter().enumerate() {
            let mut bits = if word.load(SeqCst) == 0 { 0 } else { word.swap(0, SeqCst) };
            while bits != 0 {
                each(64 * at + bits.trailing_zeros() as usize);
                bits &= bits - 1;
            }
        }
    }
}

/// Returns the tag of a caller's line that starts at an endpoint. It is never `FREE` or `RETIRED`.
#[inline(always)]
fn tag(key: u64, first_endpoint: usize) -> u64 {
    let block = (first_endpoint / LINE_ENDPOINTS) as u64;
    (key ^ block.wrapping_mul(0x9e37_79b9_7f4a_7c15)) | (1 << 63)
}

/// Returns the lines that a tag may take, in order. Each comes with its neighbour, which processors
/// fetch along with it.
#[inline]
fn probes(tag: u64, mask: usize) -> impl Iterator<Item = usize> {
    let stride = (tag >> 32 | 1) << 1;
    (0..2 * PROBES).map(move |n| (tag.wrapping_add(n / 2 * stride) ^ (n % 2)) as usize & mask)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Records calls of numbered stores to numbered endpoints.
    struct Traffic {
        calls: RecentCalls,
        endpoints: Arc<[EndpointId]>,
    }

    impl Traffic {
        fn new(callers: usize) -> Self {
            let endpoints = (0..1_000).map(|n| format!("GET /{n}").parse().unwrap()).collect();
            Self { calls: RecentCalls::with_capacity(callers), endpoints }
        }

        fn call(&self, store: usize, endpoint: usize) {
            let key = FixedState::with_seed(7).hash_one(store);
            self.calls.record(key, endpoint, 0, || {
                Some(Names {
                    org: "acme".parse().unwrap(),
                    caller: Caller::Store(store.to_string().parse().unwrap()),
                    endpoints: self.endpoints.clone(),
                })
            });
        }

        /// Returns the pairs of store and endpoint, and the number of dropped calls.
        fn take(&self) -> (BTreeSet<(usize, usize)>, u64) {
            let mut pairs = BTreeSet::new();
            let dropped = self.calls.take(|_, caller, endpoints| {
                let Caller::Store(store) = caller else { panic!("only stores call") };
                for id in endpoints {
                    let endpoint = id.as_str().strip_prefix("GET /").unwrap();
                    pairs.insert((store.as_str().parse().unwrap(), endpoint.parse().unwrap()));
                }
            });
            (pairs, dropped.values().sum())
        }

        fn allocated_chunks(&self) -> usize {
            self.calls.chunks.iter().filter_map(OnceLock::get).count()
        }
    }

    #[test]
    fn the_table_grows_from_nothing_without_losing_a_call() {
        let traffic = Traffic::new(ACTIVE_CALLERS_MAX);
        assert_eq!(traffic.allocated_chunks(), 0);
        traffic.call(0, 0);
        assert_eq!(traffic.allocated_chunks(), 1);

        let endpoints = [0, 63, 64, LINE_ENDPOINTS - 1, LINE_ENDPOINTS, 999];
        let pairs = BTreeSet::from_iter((0..20_000).flat_map(|it| endpoints.map(|at| (it, at))));
        pairs.iter().for_each(|(store, endpoint)| traffic.call(*store, *endpoint));

        assert_eq!(traffic.take(), (pairs, 0));
        assert_eq!(traffic.take(), (BTreeSet::new(), 0));
    }

    #[test]
    fn a_full_table_counts_dropped_calls_until_idle_callers_are_released() {
        let traffic = Traffic::new(700);
        (0..1_000).for_each(|store| traffic.call(store, 5));
        assert_eq!(traffic.take(), ((0..700).map(|store| (store, 5)).collect(), 300));

        for _minute in 0..3 {
            traffic.call(0, 6);
            traffic.calls.start_minute();
            assert_eq!(traffic.take(), (BTreeSet::from([(0, 6)]), 0));
        }
        assert_eq!(traffic.calls.claimed.load(Relaxed), 1);

        (700..1_000).for_each(|store| traffic.call(store, 7));
        assert_eq!(traffic.take(), ((700..1_000).map(|store| (store, 7)).collect(), 0));
    }
}
