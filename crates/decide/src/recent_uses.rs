//! Recently recorded uses: a table of fingerprints that threads share without a lock. Looking up a
//! known request costs a hash and one cache line, and writes nothing, so threads don't compete for
//! the line.
//!
//! The table is for credentials, and for the few permits that are based on something without usage
//! marks in the index: open endpoints, groups that only observe, an application's access group,
//! applications that an identity provider's token names, several scopes that are all needed,
//! permissions that unmask a profile, and grants at very many places.
//!
//! The table may forget: a fingerprint can be displaced by others, and its request then counts as
//! new again. It mistakes a new request for a known one only if their 64-bit fingerprints are
//! equal, under a seed that no caller knows.

use std::hash::Hasher;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use bailiwick_model::request::{Ask, Request, Subject};

use crate::index::{RecentCalls, Trace};
use crate::seed::Seed;

/// Fingerprints in a bucket: a cache line. Fewer would push each other out long before the table is
/// full.
const WAYS: usize = 8;
/// Buckets at most, a power of two: with all ways as many fingerprints as an org's share of the
/// queue, in half a megabyte.
const BUCKETS: usize = 1 << 13;
/// Number of buckets in use at first, a power of two. Most of a lookup's time is spent waiting for
/// memory, so a few fingerprints should lie close together.
const BUCKETS_FIRST: usize = 1 << 7;

#[repr(align(64))]
#[derive(Default)]
struct Bucket([AtomicU64; WAYS]);

/// A table of recently recorded uses, and the calls that have not been collected yet.
pub struct RecentUses {
    seed: Seed,
    /// Buckets in use, minus one. The number doubles when an eighth of the slots' number has been
    /// recorded, so that at most a quarter of the slots are taken. Half of the fingerprints then
    /// belong to another bucket, and count as new once more.
    mask: AtomicUsize,
    /// Uses recorded since then.
    noted: AtomicUsize,
    buckets: Box<[Bucket]>,
    calls: RecentCalls,
}

impl std::fmt::Debug for RecentUses {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecentUses").finish_non_exhaustive()
    }
}

impl RecentUses {
    /// Creates an empty table. Callers must not know the seed.
    pub fn new(seed: u64) -> Self {
        Self {
            seed: Seed::new(seed),
            mask: AtomicUsize::new(BUCKETS_FIRST - 1),
            noted: AtomicUsize::new(0),
            buckets: (0..BUCKETS).map(|_| Bucket::default()).collect(),
            calls: RecentCalls::default(),
        }
    }

    /// The permitted calls of stores and applications.
    #[inline(always)]
    pub fn calls(&self) -> &RecentCalls {
        &self.calls
    }

    /// Clears the table, so that every use counts as new again. Uncollected calls stay.
    pub fn forget(&self) {
        self.calls.start_minute();
        self.buckets
            .iter()
            .flat_map(|Bucket(ways)| ways)
            .for_each(|way| way.store(0, Ordering::Relaxed));
        self.noted.store(0, Ordering::Relaxed);
    }

    /// Records a permitted request. Returns whether it was new.
    #[inline(never)]
    pub(crate) fn is_new(&self, request: &Request<'_>, trace: Trace) -> bool {
        self.note(self.fingerprint(request, trace))
    }

    /// Records the use of something by its name, such as a credential. Returns whether it was new.
    #[inline]
    pub fn is_new_name(&self, name: &str) -> bool {
        let mut hasher = self.seed.hasher(0);
        hasher.write_u8(0xff);
        hasher.write(name.as_bytes());
        self.note(hasher.finish())
    }

    /// Hashes the parts of a request that decide which grants it uses.
    fn fingerprint(&self, request: &Request<'_>, trace: Trace) -> u64 {
        let mut hasher = self.seed.hasher(0);
        hasher.write(request.org.as_bytes());

        let (kind, id) = match request.subject {
            Subject::Store(id) => (0, id),
            Subject::Till(id) => (1, id),
            Subject::User(id) => (2, id),
            Subject::Application(id) => (3, id),
        };
        // The length keeps the end of one text from being read as the beginning of the next.
        hasher.write_u64((id.len() as u64) << 32 | kind);
        hasher.write(id.as_bytes());

        match request.ask {
            Ask::Endpoint { .. } => {
                hasher.write_u64(trace.numbering);
                hasher.write_u64(trace.target);
            }
            Ask::Module { module, action } => {
                hasher.write_u64(0x100 | action as u64);
                hasher.write(module.as_bytes());
            }
            Ask::Scope { scope } => {
                hasher.write_u64(0x200);
                hasher.write(scope.as_bytes());
            }
            Ask::Entity { entity, action } => {
                hasher.write_u64(0x300 | action as u64);
                hasher.write(entity.as_bytes());
            }
            Ask::Rule { rule } => {
                hasher.write_u64(0x400);
                hasher.write(rule.as_bytes());
            }
        }

        // Decisions about stores and tills don't depend on the context.
        if matches!(request.subject, Subject::User(_) | Subject::Application(_)) {
            let flags = [
                request.context.instance,
                is_own(request),
                request.context.place.is_some(),
                request.context.by_token,
            ];
            hasher.write_u64(flags.into_iter().fold(0, |bits, flag| bits << 1 | u64::from(flag)));
            hasher.write(request.context.place.unwrap_or_default().as_bytes());
        }
        hasher.finish()
    }

    /// Returns the bucket of a fingerprint, and the slot in it where the fingerprint usually is.
    #[inline]
    fn place(&self, fingerprint: u64) -> Option<(&[AtomicU64; WAYS], &AtomicU64)> {
        let Bucket(ways) = self.buckets.get(
            usize::try_from(fingerprint >> 1).unwrap_or(0) & self.mask.load(Ordering::Relaxed),
        )?;
        Some((ways, ways.get(usize::try_from(fingerprint >> 61).unwrap_or(0) % WAYS)?))
    }

    /// Records a fingerprint. Returns whether it was new. An empty slot is 0, which no fingerprint
    /// is.
    fn note(&self, fingerprint: u64) -> bool {
        let fingerprint = fingerprint | 1;
        let Some((ways, home)) = self.place(fingerprint) else { return true };
        if ways.iter().any(|way| way.load(Ordering::Relaxed) == fingerprint) {
            return false;
        }

        // The fingerprint takes its usual slot if that is empty, else any empty one. In a full
        // bucket it displaces the fingerprint in its usual slot.
        let is_empty = |way: &&AtomicU64| way.load(Ordering::Relaxed) == 0;
        let slot = if is_empty(&home) { home } else { ways.iter().find(is_empty).unwrap_or(home) };
        slot.store(fingerprint, Ordering::Relaxed);

        self.grow();
        true
    }

    fn grow(&self) {
        let mask = self.mask.load(Ordering::Relaxed);
        let noted = self.noted.fetch_add(1, Ordering::Relaxed);
        if mask + 1 < BUCKETS && noted > (mask + 1) * WAYS / 8 {
            self.noted.store(0, Ordering::Relaxed);
            // Another thread may have grown the table meanwhile. Then only that one counts.
            let _grown = self.mask.compare_exchange(
                mask,
                2 * mask + 1,
                Ordering::Relaxed,
                Ordering::Relaxed,
            );
        }
    }
}

/// Whether the instance is said to be the subject's own, as decisions read it (AC-18).
fn is_own(request: &Request<'_>) -> bool {
    let named = [request.context.created_by, request.context.assigned_to];
    named.into_iter().flatten().any(|named| match request.subject {
        Subject::User(id) => named.strip_prefix("user:").unwrap_or(named) == id,
        Subject::Application(id) => named.strip_prefix("application:") == Some(id),
        Subject::Store(_) | Subject::Till(_) => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use bailiwick_model::request::Context;

    fn request(subject: Subject<'_>) -> Request<'_> {
        Request::call("acme", subject, "GET", "/a")
    }

    #[test]
    fn a_recorded_use_is_not_new_until_the_table_is_cleared() {
        let uses = RecentUses::new(7);
        let asked = request(Subject::User("s/t"));
        assert!(uses.is_new(&asked, Trace::default()));
        assert!(!uses.is_new(&asked, Trace::default()));
        assert!(
            uses.is_new(&request(Subject::Application("s/t")), Trace::default()),
            "another kind of subject"
        );
        assert!(uses.is_new(&request(Subject::User("s/u")), Trace::default()), "another user");
        assert!(uses.is_new_name("pos") && !uses.is_new_name("pos"));
        assert!(uses.is_new_name("k3") && uses.is_new_name("k33"));
        uses.forget();
        assert!(uses.is_new(&asked, Trace::default()) && uses.is_new_name("pos"));
    }

    #[test]
    fn the_context_matters_only_for_users_and_applications() {
        let uses = RecentUses::new(7);
        let at = |subject, place| Request {
            context: Context { place: Some(place), ..Context::default() },
            ..request(subject)
        };
        assert!(uses.is_new(&at(Subject::User("bob"), "store:a"), Trace::default()));
        assert!(uses.is_new(&at(Subject::User("bob"), "store:b"), Trace::default()));
        assert!(uses.is_new(&at(Subject::Till("s/t"), "store:a"), Trace::default()));
        assert!(!uses.is_new(&at(Subject::Till("s/t"), "store:b"), Trace::default()));
        let own = |name| Request {
            context: Context { created_by: Some(name), ..Context::default() },
            ..request(Subject::User("bob"))
        };
        assert!(uses.is_new(&own("ann"), Trace::default()));
        assert!(!uses.is_new(&own("cy"), Trace::default()), "one that isn't bob's is like another");
        assert!(uses.is_new(&own("user:bob"), Trace::default()));
    }

    /// The table never grows beyond its limit, and a displaced fingerprint counts as new again.
    #[test]
    fn the_table_is_bounded_and_never_mistakes_a_new_use_for_a_known_one() {
        let uses = RecentUses::new(7);
        for n in 0..4 * BUCKETS * WAYS {
            let id = format!("s/{n}");
            assert!(uses.is_new(&request(Subject::User(&id)), Trace::default()), "{id}");
        }
        assert_eq!((uses.buckets.len(), uses.mask.load(Ordering::Relaxed)), (BUCKETS, BUCKETS - 1));
    }

    #[test]
    fn growing_the_table_makes_a_use_new_only_a_few_times() {
        let uses = RecentUses::new(7);
        let ids: Vec<String> = (0..4_096).map(|n| format!("u{n}")).collect();
        let new = || {
            ids.iter()
                .filter(|id| uses.is_new(&request(Subject::User(id)), Trace::default()))
                .count()
        };
        assert_eq!(new(), ids.len());
        let again: Vec<usize> = (0..4).map(|_| new()).collect();
        assert!(
            again.iter().sum::<usize>() < 2 * ids.len()
                && again.last().is_some_and(|new| new * 100 < ids.len()),
            "{again:?}"
        );
        assert!((BUCKETS_FIRST..BUCKETS - 1).contains(&uses.mask.load(Ordering::Relaxed)));
    }
}
