//! The deny feed: requests that this node recently denied, or would have denied if the access group
//! were not in observe mode. The feed is in memory and bounded. A check never waits for it, and a
//! plain permit is never recorded.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};

use bailiwick_policy::action_resource::failed_test;
use bailiwick_policy::decide::reason::DecisionReason;
use bailiwick_policy::decide::request::Verdict;
use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_policy::name::{SEARCH_OR, fold};
use bailiwick_rpc::api::*;
use parking_lot::Mutex;

use crate::decision_log::Answered;
use crate::freshness::wall_clock;
use crate::gateway::PLACES_TOO_MANY;
use crate::obligations::OBLIGATIONS_UNSUPPORTED;

/// The number of shards, each with its own lock. It exceeds a node's number of check threads.
const SHARDS: usize = 16;
/// The most rows in one shard.
const ROWS_MAX: usize = 256;
/// The rows that an org may hold in a full shard by evicting other orgs' rows. Beyond this quota an
/// org evicts its own rows, so flooding the feed does not hurt others.
const ORG_QUOTA: usize = ROWS_MAX / 4;
/// Paths, subjects, places and methods are truncated to these lengths, because callers choose them.
const PATH_BYTES: usize = 256;
const SUBJECT_BYTES: usize = 128;
const METHOD_BYTES: usize = 16;

/// A request to record, and the revision at which it was decided.
#[derive(Clone, Copy)]
pub(crate) struct DeniedRequest<'a> {
    pub org: &'a str,
    pub subject: &'a str,
    pub method: &'a str,
    pub path: &'a str,
    pub place: Option<&'a str>,
    pub revision: Revision,
}

/// Identifies a denial by the fields of its check.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Key<'a> {
    org: &'a str,
    subject: &'a str,
    method: &'a str,
    path: &'a str,
    place: Option<&'a str>,
    reason: &'static str,
    observed: bool,
}

impl<'a> Key<'a> {
    fn new(request: DeniedRequest<'a>, reason: &'static str, observed: bool) -> Self {
        Self {
            org: request.org,
            subject: truncate(request.subject, SUBJECT_BYTES),
            method: truncate(request.method, METHOD_BYTES),
            path: truncate(request.path, PATH_BYTES),
            place: request.place.map(|place| truncate(place, SUBJECT_BYTES)),
            reason,
            observed,
        }
    }
}

struct Row {
    hash: u64,
    org: Box<str>,
    subject: Box<str>,
    method: Box<str>,
    path: Box<str>,
    place: Option<Box<str>>,
    reason: &'static str,
    observed: bool,
    count: u64,
    first: Tick,
    last: Tick,
    /// The revision of the last denial.
    revision: Revision,
}

impl Row {
    fn key(&self) -> Key<'_> {
        Key {
            org: &self.org,
            subject: &self.subject,
            method: &self.method,
            path: &self.path,
            place: self.place.as_deref(),
            reason: self.reason,
            observed: self.observed,
        }
    }
}

#[derive(Default)]
struct Shard {
    rows: Vec<Row>,
    /// The number of denials in evicted rows, by org.
    dropped: BTreeMap<Box<str>, u64>,
}

/// The denials of one node since it started.
pub struct DenyFeed {
    hasher: RandomState,
    shards: Vec<Mutex<Shard>>,
    /// Denials that were not recorded because another thread held their shard's lock.
    missed: AtomicU64,
    since: Tick,
}

impl Default for DenyFeed {
    fn default() -> Self {
        let shards = (0..SHARDS).map(|_| Mutex::default()).collect();
        Self { hasher: RandomState::new(), shards, missed: AtomicU64::new(0), since: wall_clock() }
    }
}

/// The code of every reason for which a caller can be denied.
pub(crate) fn denial_codes() -> impl Iterator<Item = &'static str> {
    let of_policy = DecisionReason::all().filter(|reason| reason.verdict() == Verdict::Deny);
    of_policy.map(DecisionReason::as_str).chain([PLACES_TOO_MANY, OBLIGATIONS_UNSUPPORTED])
}

/// The reason of a row from a follower. Those of release 9dcfe096 report a failed condition under a
/// more general code, but the resource names the test.
fn restored_reason(row: &Denial) -> &str {
    let failed = DecisionReason::ConditionFailed;
    if row.reason == failed.to_released().as_str() && failed_test(&row.path).is_some() {
        return failed.as_str();
    }
    &row.reason
}

/// Truncates `text` to at most `bytes`, at a character boundary.
fn truncate(text: &str, bytes: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes)).unwrap_or(text)
}

impl DenyFeed {
    /// Records a denial. Plain permits and indeterminate answers are ignored.
    pub(crate) fn record(&self, request: DeniedRequest<'_>, answer: &Answered) {
        let (reason, observed) = match (answer.decision, answer.would_deny) {
            (Verdict::Deny, _) => (answer.reason, false),
            (Verdict::Permit, Some(denied)) => (denied.as_str(), true),
            (Verdict::Permit, None) | (Verdict::Indeterminate, _) => return,
        };
        self.add(Key::new(request, reason, observed), wall_clock(), request.revision);
    }

    fn add(&self, key: Key<'_>, at: Tick, revision: Revision) {
        let hash = self.hasher.hash_one(key);
        match self.shard(hash).and_then(Mutex::try_lock) {
            Some(mut shard) => shard.add(key, hash, 1, (at, at), revision),
            None => {
                self.missed.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    fn shard(&self, hash: u64) -> Option<&Mutex<Shard>> {
        self.shards.get(usize::try_from(hash % SHARDS as u64).ok()?)
    }

    /// Removes all rows, and returns them for a follower to report.
    pub fn drain(&self) -> Vec<Denial> {
        let rows = self.shards.iter().flat_map(|shard| std::mem::take(&mut shard.lock().rows));
        rows.map(|row| to_denial(&row)).collect()
    }

    /// Adds the rows that a follower has drained. Rows with an unknown reason are dropped.
    pub fn import(&self, org: &str, rows: &[Denial]) {
        let now = wall_clock();
        for row in rows {
            let code = restored_reason(row);
            let Some(reason) = denial_codes().find(|known| *known == code) else { continue };
            let Denial { subject, method, path, place, .. } = row;
            let revision = row.revision.unwrap_or_default();
            let request =
                DeniedRequest { org, subject, method, path, place: place.as_deref(), revision };
            let key = Key::new(request, reason, row.observed);
            let hash = self.hasher.hash_one(key);
            if let Some(shard) = self.shard(hash) {
                // Reports add counts up.
                let count = row.count.min(u32::MAX.into());
                shard.lock().add(
                    key,
                    hash,
                    count,
                    (row.first.min(now), row.last.min(now)),
                    revision,
                );
            }
        }
    }

    /// Removes an org's rows whose subject or path matches.
    pub fn forget(&self, org: &str, matches: impl Fn(&str) -> bool) {
        let is_match =
            |row: &Row| *row.org == *org && (matches(&row.subject) || matches(&row.path));
        for shard in &self.shards {
            shard.lock().rows.retain(|row| !is_match(row));
        }
    }

    /// Returns this node's matching rows for an org, most recent first.
    pub fn query(
        &self,
        org: &str,
        text: &str,
        observed: Option<bool>,
        is_visible: impl Fn(&Denial) -> bool,
    ) -> DenialsReply {
        let mut reply = DenialsReply {
            since: self.since,
            dropped: self.missed.load(Ordering::Relaxed),
            ..DenialsReply::default()
        };
        for shard in &self.shards {
            let shard = shard.lock();
            reply.dropped =
                reply.dropped.saturating_add(shard.dropped.get(org).copied().unwrap_or(0));
            reply.rows.extend(shard.rows.iter().filter(|row| *row.org == *org).map(to_denial));
        }
        // Rows are filtered without a lock, because a check that finds one held is not recorded.
        let text = fold(text);
        reply.rows.retain(|row| {
            text.split(SEARCH_OR).any(|alternative| matches_text(row, alternative))
                && observed.is_none_or(|observed| row.observed == observed)
                && is_visible(row)
        });
        keep_latest(&mut reply.rows, DENIES_MAX);
        reply
    }
}

impl Shard {
    fn add(
        &mut self,
        key: Key<'_>,
        hash: u64,
        count: u64,
        (first, last): (Tick, Tick),
        revision: Revision,
    ) {
        if let Some(row) = self.rows.iter_mut().find(|row| row.hash == hash && row.key() == key) {
            row.count = row.count.saturating_add(count);
            row.first = row.first.min(first);
            row.last = row.last.max(last);
            row.revision = row.revision.max(revision);
            return;
        }
        if self.rows.len() >= ROWS_MAX {
            self.evict(key.org);
        }
        let Key { org, subject, method, path, place, reason, observed } = key;
        self.rows.push(Row {
            hash,
            org: org.into(),
            subject: subject.into(),
            method: method.into(),
            path: path.into(),
            place: place.map(Into::into),
            reason,
            observed,
            count,
            first,
            last,
            revision,
        });
    }

    /// Evicts the least recent row. If `org` has reached its quota, only its own rows are
    /// candidates.
    fn evict(&mut self, org: &str) {
        let is_at_quota = self.rows.iter().filter(|row| *row.org == *org).count() >= ORG_QUOTA;
        let candidates =
            self.rows.iter().enumerate().filter(|(_, row)| !is_at_quota || *row.org == *org);
        if let Some((index, _)) = candidates.min_by_key(|(_, row)| row.last) {
            let evicted = self.rows.swap_remove(index);
            let dropped = self.dropped.entry(evicted.org).or_default();
            *dropped = dropped.saturating_add(evicted.count);
        }
    }
}

fn to_denial(stored: &Row) -> Denial {
    Denial {
        subject: stored.subject.to_string(),
        method: stored.method.to_string(),
        path: stored.path.to_string(),
        place: stored.place.as_deref().map(str::to_owned),
        reason: stored.reason.to_owned(),
        observed: stored.observed,
        count: stored.count,
        first: stored.first,
        last: stored.last,
        revision: Some(stored.revision),
    }
}

fn matches_text(row: &Denial, folded: &str) -> bool {
    folded.is_empty()
        || [&row.subject, &row.method, &row.path, &row.reason]
            .iter()
            .any(|field| fold(field).contains(folded))
}

fn keep_latest(rows: &mut Vec<Denial>, max: usize) {
    let order = |a: &Denial, b: &Denial| {
        let name = |r: &Denial| (r.subject.clone(), r.method.clone(), r.path.clone());
        b.last.cmp(&a.last).then_with(|| b.count.cmp(&a.count)).then_with(|| name(a).cmp(&name(b)))
    };
    rows.sort_by(order);
    rows.truncate(if max == 0 { DENIES_MAX } else { max.min(DENIES_MAX) });
}

/// Merges the replies of several nodes, adding up the rows for the same denial.
pub fn merge(replies: impl IntoIterator<Item = DenialsReply>, max: usize) -> DenialsReply {
    let mut merged = DenialsReply::default();
    let mut rows = BTreeMap::new();
    for reply in replies {
        merged.answered_by.extend(reply.answered_by);
        merged.silent.extend(reply.silent);
        merged.since = merged.since.max(reply.since);
        merged.dropped = merged.dropped.saturating_add(reply.dropped);
        for row in reply.rows {
            let key = (
                row.subject.clone(),
                row.method.clone(),
                row.path.clone(),
                row.place.clone(),
                row.reason.clone(),
                row.observed,
            );
            match rows.entry(key) {
                std::collections::btree_map::Entry::Vacant(vacant) => {
                    vacant.insert(row);
                }
                std::collections::btree_map::Entry::Occupied(mut existing) => {
                    let existing: &mut Denial = existing.get_mut();
                    existing.count = existing.count.saturating_add(row.count);
                    existing.first = existing.first.min(row.first);
                    (existing.last, existing.revision) =
                        (existing.last, existing.revision).max((row.last, row.revision));
                }
            }
        }
    }
    merged.rows = rows.into_values().collect();
    keep_latest(&mut merged.rows, max);
    merged.answered_by.sort_unstable();
    merged.silent.sort_unstable();
    merged
}

#[cfg(test)]
mod tests {
    use bailiwick_policy::decide::request::{Obligations, Reason};

    use super::*;

    fn answer(reason: impl Into<DecisionReason>) -> Answered {
        let reason = reason.into();
        Answered {
            decision: reason.verdict(),
            reason: reason.as_str(),
            obligations: Obligations::empty(),
            would_deny: None,
            revision: Revision(1),
            stale_ms: None,
        }
    }

    fn key<'a>(org: &'a str, path: &'a str) -> Key<'a> {
        Key {
            org,
            subject: "till:s1/t1",
            method: "GET",
            path,
            place: None,
            reason: Reason::NeedsRead.as_str(),
            observed: false,
        }
    }

    fn get<'a>(org: &'a str, subject: &'a str, path: &'a str) -> DeniedRequest<'a> {
        DeniedRequest { org, subject, method: "GET", path, place: None, revision: Revision(1) }
    }

    #[test]
    fn a_row_has_the_revision_of_its_last_denial() {
        let feed = DenyFeed::default();
        feed.add(key("acme", "/x"), Tick(1), Revision(40));
        feed.add(key("acme", "/x"), Tick(2), Revision(41));
        assert_eq!(feed.query("acme", "", None, |_| true).rows[0].revision, Some(Revision(41)));
    }

    #[test]
    fn hidden_rows_do_not_displace_visible_ones() {
        let feed = DenyFeed::default();
        (0..2_000).for_each(|n| feed.add(key("acme", &format!("/{n}")), Tick(n), Revision(1)));
        assert_eq!(feed.query("acme", "", None, |row| row.path == "/0").rows.len(), 1);
    }

    #[test]
    fn identical_denials_share_a_row_and_permits_are_ignored() {
        let feed = DenyFeed::default();
        for _ in 0..3 {
            feed.record(get("acme", "till:s1/t1", "/v1/x"), &answer(Reason::NeedsRead));
        }
        feed.record(
            get("acme", "till:s1/t1", "/v1/x"),
            &Answered { would_deny: Some(Reason::NeedsRead), ..answer(Reason::PermitGroup) },
        );
        feed.record(get("acme", "till:s1/t1", "/v1/x"), &answer(Reason::PermitGroup));
        feed.record(get("acme", "till:s1/t1", "/v1/x"), &answer(Reason::Behind));
        let rows = feed.query("acme", "", None, |_| true).rows;
        let seen: Vec<(bool, u64)> = rows.iter().map(|row| (row.observed, row.count)).collect();
        assert_eq!(seen, [(false, 3), (true, 1)]);
        assert_eq!(feed.query("acme", "NEEDS", None, |_| true).rows.len(), 2);
        assert!(feed.query("acme", "v2", None, |_| true).rows.is_empty());
        feed.record(
            get("acme", "user:ann", "/v1/x"),
            &Answered {
                decision: Verdict::Deny,
                reason: PLACES_TOO_MANY,
                ..answer(Reason::PermitSet)
            },
        );
        assert_eq!(
            feed.query("acme", "places_too_many", Some(false), |_| true).rows.len(),
            1,
            "a call that was refused despite a permit"
        );
    }

    #[test]
    fn a_failed_condition_keeps_its_reason_in_the_report_of_any_follower() {
        let follower = DenyFeed::default();
        let limited = get("acme", "user:ann", "action:pay/issue#resource.amount <= 50");
        follower.record(limited, &answer(DecisionReason::ConditionFailed));
        follower.record(get("acme", "user:bob", "action:pay/issue"), &answer(Reason::ScopeMissing));
        let report = follower.drain();
        let mut from_9dcfe096 = report.clone();
        from_9dcfe096.iter_mut().for_each(|row| row.reason = "scope_missing".to_owned());

        for rows in [report, from_9dcfe096] {
            let node = DenyFeed::default();
            node.import("acme", &rows);
            let reply = node.query("acme", "", None, |_| true);
            let reasons = reply.rows.iter().map(|row| (&*row.subject, &*row.reason));
            let expected = [("user:ann", "condition_failed"), ("user:bob", "scope_missing")];
            assert_eq!(BTreeMap::from_iter(reasons), BTreeMap::from(expected));
        }
    }

    #[test]
    fn the_feed_is_bounded_and_counts_evictions() {
        let feed = DenyFeed::default();
        let rounds = 10_000u64;
        for n in 0..rounds {
            feed.add(key("acme", &format!("/{n}")), Tick(n), Revision(1));
        }
        let reply = feed.query("acme", "", None, |_| true);
        let stored: usize = feed.shards.iter().map(|s| s.lock().rows.len()).sum();
        assert_eq!(stored, SHARDS * ROWS_MAX);
        assert_eq!(reply.dropped, rounds - stored as u64);
        assert_eq!(reply.rows.len(), DENIES_MAX);
        assert_eq!(reply.rows[0].path, "/9999", "most recent first");
    }

    #[test]
    fn a_flooding_org_leaves_other_orgs_their_quota() {
        let feed = DenyFeed::default();
        (0..10_000).for_each(|n| feed.add(key("loud", &format!("/{n}")), Tick(n), Revision(1)));
        (0..500)
            .for_each(|n| feed.add(key("quiet", &format!("/{n}")), Tick(20_000 + n), Revision(1)));
        (0..10_000).for_each(|n| {
            feed.add(key("loud", &format!("/again/{n}")), Tick(30_000 + n), Revision(1))
        });
        assert_eq!(feed.query("quiet", "", None, |_| true).rows.len(), 500);
        assert_eq!(
            feed.query("quiet", "", None, |_| true).dropped,
            0,
            "an org's reply reveals nothing about other orgs"
        );
    }

    #[test]
    fn long_fields_are_truncated_at_a_character_boundary() {
        let feed = DenyFeed::default();
        feed.record(
            get("acme", &"ü".repeat(500), &format!("/{}", "ü".repeat(500))),
            &answer(Reason::PathMalformed),
        );
        let rows = feed.query("acme", "", None, |_| true).rows;
        assert!(rows[0].path.len() <= PATH_BYTES && rows[0].subject.len() <= SUBJECT_BYTES);
    }

    #[test]
    fn a_check_never_waits() {
        let feed = DenyFeed::default();
        let guards: Vec<_> = feed.shards.iter().map(|s| s.lock()).collect();
        feed.add(key("acme", "/x"), Tick(1), Revision(1));
        drop(guards);
        let reply = feed.query("acme", "", None, |_| true);
        assert!(reply.rows.is_empty());
        assert_eq!(reply.dropped, 1);
    }

    #[test]
    fn merging_adds_up_replies() {
        let row = |count, first, last| Denial {
            subject: "store:s".into(),
            count,
            first: Tick(first),
            last: Tick(last),
            revision: Some(Revision(last)),
            ..Denial::default()
        };
        let one = DenialsReply {
            rows: vec![row(2, 5, 9)],
            answered_by: vec![2],
            since: Tick(1),
            dropped: 1,
            ..DenialsReply::default()
        };
        let two = DenialsReply {
            rows: vec![row(3, 4, 6)],
            answered_by: vec![1],
            since: Tick(3),
            dropped: 2,
            ..DenialsReply::default()
        };
        let lost = DenialsReply { silent: vec![3], ..DenialsReply::default() };
        let merged = merge([one, two, lost], 0);
        assert_eq!(merged.rows, [row(5, 4, 9)]);
        assert_eq!(
            (merged.answered_by, merged.silent, merged.since, merged.dropped),
            (vec![1, 2], vec![3], Tick(3), 3)
        );
    }
}
