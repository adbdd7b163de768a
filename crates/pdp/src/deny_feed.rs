//! The deny feed: what this node has refused lately, or would have refused were the group not observing. In memory
//! and bounded; a check never waits for it, and a plain permit never comes here.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_policy::decision::{Decision, Reason, Verdict};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::name::fold;
use bailiwick_rpc::api::*;
use parking_lot::Mutex;

use crate::freshness::wall_clock;

/// Parts of the feed, each under a lock of its own: more than a node has threads that check.
const SHARDS: usize = 16;
/// Rows of a part.
const ROWS_MAX: usize = 256;
/// Rows that an org keeps in a full part at the cost of others': one that floods displaces itself.
const ORG_SHARE: usize = ROWS_MAX / 4;
/// Bytes of a path, a subject and a method that are kept: callers choose them.
const PATH_BYTES: usize = 256;
const SUBJECT_BYTES: usize = 128;
const METHOD_BYTES: usize = 16;
/// What was refused, as the check had it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Key<'a> {
    org: &'a str,
    subject: &'a str,
    method: &'a str,
    path: &'a str,
    reason: &'static str,
    observed: bool,
}

struct Row {
    hash: u64,
    org: Box<str>,
    subject: Box<str>,
    method: Box<str>,
    path: Box<str>,
    reason: &'static str,
    observed: bool,
    count: u64,
    first: Tick,
    last: Tick,
}

impl Row {
    fn key(&self) -> Key<'_> {
        Key {
            org: &self.org,
            subject: &self.subject,
            method: &self.method,
            path: &self.path,
            reason: self.reason,
            observed: self.observed,
        }
    }
}

#[derive(Default)]
struct Shard {
    rows: Vec<Row>,
    /// By org, how much was in rows that were dropped for want of room.
    dropped: BTreeMap<Box<str>, u64>,
}

/// The feed of one node since it started.
pub struct DenyFeed {
    hasher: RandomState,
    shards: Vec<Mutex<Shard>>,
    /// Refusals that found their part taken by another thread.
    missed: AtomicU64,
    since: Tick,
}

impl Default for DenyFeed {
    fn default() -> Self {
        let shards = (0..SHARDS).map(|_| Mutex::default()).collect();
        Self { hasher: RandomState::new(), shards, missed: AtomicU64::new(0), since: wall_clock() }
    }
}

/// The beginning of a text, cut between two characters.
fn cut(text: &str, bytes: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes)).unwrap_or(text)
}

impl DenyFeed {
    /// Notes a decision unless it is a plain permit. With a permit may stand why the call was refused all the same. Of an org that
    /// isn't there nobody has a feed.
    pub(crate) fn record(
        &self,
        org: &str,
        subject: &str,
        method: &str,
        path: &str,
        (decision, refused): (Decision, Option<&'static str>),
    ) {
        let (reason, observed) = match (decision.verdict(), refused, decision.would_deny) {
            (Verdict::Deny, ..) if decision.reason == Reason::OrgUnknown => return,
            (Verdict::Deny, ..) => (decision.reason.as_str(), false),
            (Verdict::Permit, Some(refused), _) => (refused, false),
            (Verdict::Permit, None, Some(denied)) => (denied.as_str(), true),
            (Verdict::Permit, None, None) | (Verdict::Indeterminate, ..) => return,
        };
        let (subject, method, path) =
            (cut(subject, SUBJECT_BYTES), cut(method, METHOD_BYTES), cut(path, PATH_BYTES));
        self.add(Key { org, subject, method, path, reason, observed }, wall_clock());
    }

    fn add(&self, key: Key<'_>, at: Tick) {
        let hash = self.hasher.hash_one(key);
        let place = usize::try_from(hash % SHARDS as u64).unwrap_or(0);
        match self.shards.get(place).and_then(Mutex::try_lock) {
            Some(mut shard) => shard.add(key, hash, at),
            None => {
                self.missed.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    /// What this node alone knows of an org: the latest first.
    pub fn query(&self, org: &str, text: &str, observed: Option<bool>, max: usize) -> DeniesReply {
        let text = fold(text);
        let mut reply = DeniesReply {
            since: self.since,
            dropped: self.missed.load(Ordering::Relaxed),
            ..DeniesReply::default()
        };
        for shard in &self.shards {
            let shard = shard.lock();
            reply.dropped =
                reply.dropped.saturating_add(shard.dropped.get(org).copied().unwrap_or(0));
            reply.rows.extend(shard.rows.iter().filter(|row| *row.org == *org).map(row).filter(
                |row| has(row, &text) && observed.is_none_or(|observed| row.observed == observed),
            ));
        }
        latest(&mut reply.rows, max);
        reply
    }
}

impl Shard {
    fn add(&mut self, key: Key<'_>, hash: u64, at: Tick) {
        if let Some(row) = self.rows.iter_mut().find(|row| row.hash == hash && row.key() == key) {
            row.count = row.count.saturating_add(1);
            row.last = row.last.max(at);
            return;
        }
        if self.rows.len() >= ROWS_MAX {
            self.make_room(key.org);
        }
        let Key { org, subject, method, path, reason, observed } = key;
        self.rows.push(Row {
            hash,
            org: org.into(),
            subject: subject.into(),
            method: method.into(),
            path: path.into(),
            reason,
            observed,
            count: 1,
            first: at,
            last: at,
        });
    }

    /// Lets the least recent row go: of the newcomer's own org if that has its share.
    fn make_room(&mut self, org: &str) {
        let own = self.rows.iter().filter(|row| *row.org == *org).count() >= ORG_SHARE;
        let among = self.rows.iter().enumerate().filter(|(_, row)| !own || *row.org == *org);
        if let Some((place, _)) = among.min_by_key(|(_, row)| row.last) {
            let gone = self.rows.swap_remove(place);
            let dropped = self.dropped.entry(gone.org).or_default();
            *dropped = dropped.saturating_add(gone.count);
        }
    }
}

fn row(kept: &Row) -> DenyRow {
    DenyRow {
        subject: kept.subject.to_string(),
        method: kept.method.to_string(),
        path: kept.path.to_string(),
        reason: kept.reason.to_owned(),
        observed: kept.observed,
        count: kept.count,
        first: kept.first,
        last: kept.last,
    }
}

fn has(row: &DenyRow, folded: &str) -> bool {
    folded.is_empty()
        || [&row.subject, &row.method, &row.path, &row.reason]
            .iter()
            .any(|field| fold(field).contains(folded))
}

fn latest(rows: &mut Vec<DenyRow>, max: usize) {
    let order = |a: &DenyRow, b: &DenyRow| {
        let name = |r: &DenyRow| (r.subject.clone(), r.method.clone(), r.path.clone());
        b.last.cmp(&a.last).then_with(|| b.count.cmp(&a.count)).then_with(|| name(a).cmp(&name(b)))
    };
    rows.sort_by(order);
    rows.truncate(if max == 0 { DENIES_MAX } else { max.min(DENIES_MAX) });
}

/// The answers of several nodes as one: what is alike adds up.
pub fn merge(answers: impl IntoIterator<Item = DeniesReply>, max: usize) -> DeniesReply {
    let mut whole = DeniesReply::default();
    let mut rows: BTreeMap<(String, String, String, String, bool), DenyRow> = BTreeMap::new();
    for answer in answers {
        whole.answered_by.extend(answer.answered_by);
        whole.silent.extend(answer.silent);
        whole.since = whole.since.max(answer.since);
        whole.dropped = whole.dropped.saturating_add(answer.dropped);
        for row in answer.rows {
            let key = (
                row.subject.clone(),
                row.method.clone(),
                row.path.clone(),
                row.reason.clone(),
                row.observed,
            );
            match rows.entry(key) {
                std::collections::btree_map::Entry::Vacant(vacant) => {
                    vacant.insert(row);
                }
                std::collections::btree_map::Entry::Occupied(mut held) => {
                    let held = held.get_mut();
                    held.count = held.count.saturating_add(row.count);
                    held.first = held.first.min(row.first);
                    held.last = held.last.max(row.last);
                }
            }
        }
    }
    whole.rows = rows.into_values().collect();
    latest(&mut whole.rows, max);
    whole.answered_by.sort_unstable();
    whole.silent.sort_unstable();
    whole
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key<'a>(org: &'a str, path: &'a str) -> Key<'a> {
        Key {
            org,
            subject: "till:s1/t1",
            method: "GET",
            path,
            reason: Reason::NeedsRead.as_str(),
            observed: false,
        }
    }

    #[test]
    fn alike_refusals_are_one_row_and_permits_are_none() {
        let feed = DenyFeed::default();
        for _ in 0..3 {
            feed.record("acme", "till:s1/t1", "GET", "/v1/x", (Reason::NeedsRead.into(), None));
        }
        feed.record(
            "acme",
            "till:s1/t1",
            "GET",
            "/v1/x",
            (Decision { would_deny: Some(Reason::NeedsRead), ..Reason::PermitGroup.into() }, None),
        );
        feed.record("acme", "till:s1/t1", "GET", "/v1/x", (Reason::PermitGroup.into(), None));
        feed.record("acme", "till:s1/t1", "GET", "/v1/x", (Reason::Behind.into(), None));
        feed.record("nowhere", "till:s1/t1", "GET", "/v1/x", (Reason::OrgUnknown.into(), None));
        let rows = feed.query("acme", "", None, 0).rows;
        let seen: Vec<(bool, u64)> = rows.iter().map(|row| (row.observed, row.count)).collect();
        assert_eq!(seen, [(false, 3), (true, 1)]);
        assert!(feed.query("nowhere", "", None, 0).rows.is_empty());
        assert_eq!(feed.query("acme", "NEEDS", None, 0).rows.len(), 2);
        assert!(feed.query("acme", "v2", None, 0).rows.is_empty());
        feed.record(
            "acme",
            "user:ann",
            "GET",
            "/v1/x",
            (Reason::PermitSet.into(), Some("places_too_many")),
        );
        assert_eq!(
            feed.query("acme", "places_too_many", Some(false), 0).rows.len(),
            1,
            "a permit that was refused all the same"
        );
    }

    #[test]
    fn it_is_bounded_and_counts_what_went() {
        let feed = DenyFeed::default();
        let rounds = 10_000u64;
        for n in 0..rounds {
            feed.add(key("acme", &format!("/{n}")), Tick(n));
        }
        let reply = feed.query("acme", "", None, 0);
        let kept: usize = feed.shards.iter().map(|s| s.lock().rows.len()).sum();
        assert_eq!(kept, SHARDS * ROWS_MAX);
        assert_eq!(reply.dropped, rounds - kept as u64);
        assert_eq!(reply.rows.len(), DENIES_MAX);
        assert_eq!(reply.rows[0].path, "/9999", "the latest first");
    }

    #[test]
    fn one_org_that_floods_leaves_the_others_their_share() {
        let feed = DenyFeed::default();
        (0..10_000).for_each(|n| feed.add(key("loud", &format!("/{n}")), Tick(n)));
        (0..500).for_each(|n| feed.add(key("quiet", &format!("/{n}")), Tick(20_000 + n)));
        (0..10_000).for_each(|n| feed.add(key("loud", &format!("/again/{n}")), Tick(30_000 + n)));
        assert_eq!(feed.query("quiet", "", None, 0).rows.len(), 500);
        assert_eq!(
            feed.query("quiet", "", None, 0).dropped,
            0,
            "what is told of an org tells nothing of another"
        );
    }

    #[test]
    fn long_texts_are_cut_between_characters() {
        let feed = DenyFeed::default();
        feed.record(
            "acme",
            &"ü".repeat(500),
            "GET",
            &format!("/{}", "ü".repeat(500)),
            (Reason::PathMalformed.into(), None),
        );
        let rows = feed.query("acme", "", None, 0).rows;
        assert!(rows[0].path.len() <= PATH_BYTES && rows[0].subject.len() <= SUBJECT_BYTES);
    }

    #[test]
    fn a_check_never_waits() {
        let feed = DenyFeed::default();
        let held: Vec<_> = feed.shards.iter().map(|s| s.lock()).collect();
        feed.add(key("acme", "/x"), Tick(1));
        drop(held);
        let reply = feed.query("acme", "", None, 0);
        assert!(reply.rows.is_empty());
        assert_eq!(reply.dropped, 1);
    }

    #[test]
    fn answers_add_up() {
        let row = |count, first, last| DenyRow {
            subject: "store:s".into(),
            count,
            first: Tick(first),
            last: Tick(last),
            ..DenyRow::default()
        };
        let one = DeniesReply {
            rows: vec![row(2, 5, 9)],
            answered_by: vec![2],
            since: Tick(1),
            dropped: 1,
            ..DeniesReply::default()
        };
        let two = DeniesReply {
            rows: vec![row(3, 4, 6)],
            answered_by: vec![1],
            since: Tick(3),
            dropped: 2,
            ..DeniesReply::default()
        };
        let lost = DeniesReply { silent: vec![3], ..DeniesReply::default() };
        let whole = merge([one, two, lost], 0);
        assert_eq!(whole.rows, [row(5, 4, 9)]);
        assert_eq!(
            (whole.answered_by, whole.silent, whole.since, whole.dropped),
            (vec![1, 2], vec![3], Tick(3), 3)
        );
    }
}
