//! Combines the nodes' parts of an answer.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::overview::LISTED;
use bailiwick_rpc::api::{DENIES_MAX, Denial, DenialGroup, DenialKey, DenialsReply, DeniedSubject};

use super::query::{GroupPart, Part, store_of};
use super::row::EXAMPLES_MAX;

/// A subject and a place.
type Asker<'a> = (&'a str, Option<&'a str>);

/// One group on all nodes.
#[derive(Default)]
struct Merged<'a> {
    first: Option<Tick>,
    counts: HashMap<Asker<'a>, u64>,
    rows: HashMap<Asker<'a>, Denial>,
}

/// The reply with at most `max` groups and rows, or as many as possible if that is 0.
pub fn merge(parts: &[Part], max: usize) -> DenialsReply {
    let mut reply = DenialsReply { is_grouped: true, ..DenialsReply::default() };
    let mut groups: BTreeMap<&DenialKey, Merged<'_>> = BTreeMap::new();
    for part in parts {
        reply.answered_by.extend(&part.answered_by);
        reply.since = reply.since.max(part.since);
        reply.dropped = reply.dropped.saturating_add(part.dropped);
        reply.is_approximate |= part.is_approximate;
        for group in &part.groups {
            groups.entry(&group.key).or_default().add(part, group);
        }
    }

    for (key, mut merged) in groups {
        let rows = merged.take_rows();
        reply.rows_total += merged.counts.len() as u64;
        reply.groups.extend(rows.first().map(|latest| merged.summary(key, latest)));
        reply.rows.extend(rows);
    }
    reply.groups_total = reply.groups.len() as u64;

    let max = if max == 0 { DENIES_MAX } else { max.min(DENIES_MAX) };
    reply.groups.sort_by_key(|group| Reverse((group.latest.last, group.count)));
    reply.groups.truncate(max);
    sort(&mut reply.rows);
    reply.rows.truncate(max);
    reply.answered_by.sort_unstable();
    reply
}

/// The subjects that were denied most often for one reason.
pub fn most_denied(parts: &[Part]) -> Vec<DeniedSubject> {
    let mut counts: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    for part in parts {
        for group in &part.groups {
            for ((subject, _), count) in counts_of(part, group) {
                *counts.entry((subject, &group.key.reason)).or_default() += count;
            }
        }
    }

    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| Reverse(*count));
    let listed = counts.into_iter().take(LISTED).map(|((subject, reason), count)| DeniedSubject {
        subject: subject.to_owned(),
        reason: reason.to_owned(),
        count,
    });
    listed.collect()
}

impl<'a> Merged<'a> {
    fn add(&mut self, part: &'a Part, group: &'a GroupPart) {
        self.first = Some(self.first.map_or(group.first, |first| first.min(group.first)));
        for (asker, count) in counts_of(part, group) {
            *self.counts.entry(asker).or_default() += count;
        }

        for row in &group.rows {
            let asker = (row.subject.as_str(), row.place.as_deref());
            self.rows.entry(asker).and_modify(|it| combine(it, row)).or_insert_with(|| row.clone());
        }
    }

    /// The rows with their counts on all nodes, the most recent first.
    fn take_rows(&mut self) -> Vec<Denial> {
        let mut rows = Vec::new();
        for (asker, row) in self.rows.drain() {
            rows.push(Denial { count: self.counts.get(&asker).copied().unwrap_or(0), ..row });
        }
        sort(&mut rows);
        rows
    }

    fn summary(&self, key: &DenialKey, latest: &Denial) -> DenialGroup {
        let askers = || self.counts.keys().copied();
        let subjects: HashSet<&str> = askers().map(|(subject, _)| subject).collect();
        let stores: HashSet<&str> =
            askers().filter_map(|(subject, place)| store_of(subject, place)).collect();

        DenialGroup {
            key: key.clone(),
            access_group_name: None,
            count: self.counts.values().sum(),
            stores: stores.len() as u64,
            subjects: subjects.len() as u64,
            first: self.first.unwrap_or(latest.first),
            latest: latest.clone(),
        }
    }
}

/// Combines two nodes' rows, apart from their counts. The later one supplies the request.
fn combine(merged: &mut Denial, row: &Denial) {
    let mut earlier = row.clone();
    if (earlier.last, earlier.revision) > (merged.last, merged.revision) {
        std::mem::swap(merged, &mut earlier);
    }
    merged.first = merged.first.min(earlier.first);

    let request_of = |row: &Denial| format!("{} {}", row.method, row.path);
    let shown = request_of(merged);
    for request in [request_of(&earlier)].into_iter().chain(earlier.other_requests) {
        if request != shown && !merged.other_requests.contains(&request) {
            merged.other_requests.push(request);
        }
    }
    merged.other_requests.truncate(EXAMPLES_MAX - 1);
}

fn counts_of<'a>(part: &'a Part, group: &'a GroupPart) -> impl Iterator<Item = (Asker<'a>, u64)> {
    group.counts.iter().filter_map(|(asker, count)| {
        let (subject, place) = part.askers.get(*asker)?;
        Some(((subject.as_str(), place.as_deref()), *count))
    })
}

fn sort(rows: &mut [Denial]) {
    fn order(row: &Denial) -> impl Ord {
        (Reverse((row.last, row.count)), &row.subject, &row.method, &row.path, &row.place)
    }
    rows.sort_by(|a, b| order(a).cmp(&order(b)));
}
