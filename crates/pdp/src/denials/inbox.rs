//! Counts denials until they are collected, without ever making a check wait.
//!
//! Each thread prefers its own shard, and tries the others if that one is locked or full. Requests
//! for one endpoint share an entry whatever their paths, so a noisy caller takes few.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::mem::discriminant;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::{OrgCode, Tick};
use parking_lot::Mutex;

use super::classify::DeniedRequest;
use super::row::Row;
use super::table::Table;

const SHARDS: usize = 16;
/// The entries of a shard.
const ENTRIES_MAX: usize = 8_192;
/// An organisation's entries in a shard for requests that the policy knows, and for other ones.
/// Together they leave room for other organisations.
const KNOWN_MAX: usize = 4_096;
const UNKNOWN_MAX: usize = 1_024;

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static OWN_SHARD: usize = THREADS.fetch_add(1, Ordering::Relaxed) % SHARDS;
}

#[derive(Default)]
pub(super) struct Inbox {
    hasher: RandomState,
    shards: [Mutex<Shard>; SHARDS],
    /// The denials that found every shard locked.
    missed: AtomicU64,
}

#[derive(Default)]
struct Shard {
    orgs: HashMap<OrgCode, Entries>,
    len: usize,
}

/// An organisation's part of a shard.
#[derive(Default)]
struct Entries {
    /// Each subject and its row, by a keyed hash, for which callers cannot find collisions.
    rows: HashMap<u64, (Box<str>, Row)>,
    unknown: usize,
    dropped: u64,
}

impl Inbox {
    pub fn add(&self, view: &PolicyView, request: &DeniedRequest<'_>, at: Tick) {
        // Nobody could read the denials of an unknown organisation.
        let Some(org) = view.state.orgs.get(request.org) else { return };
        let hash = self.hash(view, request);
        let count = |row: &mut Row| {
            row.count(at, 1, view.revision);
            row.add_example(request.method, request.path, view.revision);
        };

        let mut classified = None;
        for mut shard in self.shards_in_order().filter_map(Mutex::try_lock) {
            let Shard { orgs, len } = &mut *shard;
            let known = orgs.get_mut(request.org).and_then(|entries| entries.rows.get_mut(&hash));
            if let Some((_, row)) = known {
                return count(row);
            }

            let (subject, mut row) = classified.unwrap_or_else(|| request.classify(view, org));
            let entries = orgs.entry(org.org.org.clone()).or_default();
            if *len < ENTRIES_MAX && entries.has_room_for(&row) {
                count(&mut row);
                *len += 1;
                entries.unknown += usize::from(row.key.is_unknown());
                entries.rows.insert(hash, (subject, row));
                return;
            }
            classified = Some((subject, row));
        }

        match self.shards_in_order().find_map(Mutex::try_lock) {
            Some(mut shard) => shard.orgs.entry(org.org.org.clone()).or_default().dropped += 1,
            None => _ = self.missed.fetch_add(1, Ordering::Relaxed),
        }
    }

    pub fn empty_into(&self, table: &mut Table, now: Tick) {
        for shard in &self.shards {
            let taken = std::mem::take(&mut *shard.lock());
            for (org, entries) in taken.orgs {
                let org = table.org_mut(&org);
                org.count_dropped(now, entries.dropped);
                entries.rows.into_values().for_each(|(subject, row)| org.add(subject, row));
            }
        }
        table.missed += self.missed.swap(0, Ordering::Relaxed);
    }

    /// Covers everything that [`DeniedRequest::classify`] depends on.
    fn hash(&self, view: &PolicyView, request: &DeniedRequest<'_>) -> u64 {
        let DeniedRequest { subject, method, path, place, reason, observed, .. } = *request;
        let (Subject::Store(id) | Subject::Till(id) | Subject::User(id) | Subject::Application(id)) =
            subject;

        let endpoint = request.endpoint(view);
        let other = (!request.is_call()).then_some((method, path));
        let asker = (discriminant(&subject), id, place);
        self.hasher.hash_one((asker, endpoint, other, reason, observed, view.revision))
    }

    fn shards_in_order(&self) -> impl Iterator<Item = &Mutex<Shard>> {
        let (before, from_own) = self.shards.split_at(OWN_SHARD.with(|own| *own));
        from_own.iter().chain(before)
    }

    /// Locks some shards, as other threads would.
    #[cfg(test)]
    pub fn lock_all_but(&self, unlocked: usize) -> impl Sized {
        self.shards_in_order().take(SHARDS - unlocked).map(Mutex::lock).collect::<Vec<_>>()
    }
}

impl Entries {
    fn has_room_for(&self, row: &Row) -> bool {
        if row.key.is_unknown() {
            self.unknown < UNKNOWN_MAX
        } else {
            self.rows.len() - self.unknown < KNOWN_MAX
        }
    }
}
