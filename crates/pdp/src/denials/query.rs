//! Selects one node's part of the answer to a query. Nodes exchange both, and the fields that they
//! share with `DenialsRequest` and `DenialsReply` are those that release 0.1.4 reads and writes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::decide::evaluate::codes;
use bailiwick_policy::decide::evaluate::people::store_or_till;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::{CredentialId, GroupId, OrgCode, StoreCode, Tick};
use bailiwick_policy::name::{SEARCH_OR, search_form};
use bailiwick_rpc::api::{DENIES_MAX, Denial, DenialKey, DenialMode};
use serde::{Deserialize, Serialize};

use super::row::{Example, Row};
use super::table::Table;
use super::timeline::{Period, Portion, RETENTION, before};

/// A request for denials, with its names and times resolved.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Query {
    pub org: Option<OrgCode>,
    /// As in [`Test::Text`], but in any case.
    pub text: String,
    pub observed: Option<bool>,
    /// Limits the rows to those that this credential sees, so that others do not displace them.
    pub seen_by: Option<CredentialId>,
    pub group: Option<DenialKey>,
    pub period: Period,
    pub terms: Vec<Term>,
    /// False if a node of release 0.1.4 asks, which reads only flat rows.
    pub wants_groups: bool,
}

/// A condition that each denial must meet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Term {
    pub test: Test,
    pub is_negated: bool,
}

/// A test with several values passes if one of them matches.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Test {
    /// Folded text in the subject, the template, the reason or an example.
    Text(String),
    Subjects(Vec<String>),
    /// The store of the subject, or else of the place.
    Stores(BTreeSet<StoreCode>),
    Reasons(Vec<String>),
    AccessGroups(Vec<GroupId>),
    Trials(Vec<GroupId>),
    Modes(Vec<DenialMode>),
}

/// One node's matching denials.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Part {
    pub answered_by: Vec<u64>,
    pub since: Tick,
    pub dropped: u64,
    /// What a node of release 0.1.4 sends instead of the following fields.
    rows: Vec<Denial>,
    pub(super) is_approximate: bool,
    /// The subject and the place of each row.
    pub(super) askers: Vec<(String, Option<String>)>,
    pub(super) groups: Vec<GroupPart>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct GroupPart {
    pub key: DenialKey,
    pub first: Tick,
    /// The position in `askers` and the count of every row. Totals need them all, because several
    /// nodes deny the same tills.
    pub counts: Vec<(usize, u64)>,
    /// The group's most recent row, and others that are among the node's most recent.
    pub rows: Vec<Denial>,
}

/// A row that matches.
struct Hit<'a> {
    subject: &'a str,
    row: &'a Row,
    example: Option<&'a Example>,
    portion: Portion,
}

impl Table {
    /// The matching denials. `is_visible` is given a subject and a place.
    pub fn select(
        &self,
        query: &Query,
        now: Tick,
        is_visible: impl Fn(&str, Option<&str>) -> bool,
    ) -> Part {
        let since = self.since.max(before(now, RETENTION));
        let mut part = Part { since, dropped: self.missed, ..Part::default() };
        let Some(org) = query.org.as_ref().and_then(|org| self.orgs.get(org)) else { return part };
        part.dropped += org.dropped.within(query.period).map_or(0, |dropped| dropped.count);

        let text = Test::Text(search_form(&query.text));
        let hits = org.rows().filter_map(|(subject, row)| query.hit(&text, subject, row));
        part.fill(hits.filter(|hit| is_visible(hit.subject, hit.row.place.as_deref())).collect());
        part
    }
}

impl Query {
    fn hit<'a>(&self, text: &Test, subject: &'a str, row: &'a Row) -> Option<Hit<'a>> {
        let is_observed = row.key.mode != DenialMode::Enforced;
        if self.observed.is_some_and(|observed| observed != is_observed)
            || self.group.as_ref().is_some_and(|group| *group != *row.key)
        {
            return None;
        }

        // The row is shown with its most recent example that matches.
        let matches = |example: &Option<&Example>| {
            let passes = |test: &Test| test.passes(subject, row, *example);
            passes(text) && self.terms.iter().all(|term| passes(&term.test) != term.is_negated)
        };
        let without = row.examples.is_empty().then_some(None);
        let example = row.examples.iter().rev().map(Some).chain(without).find(matches)?;

        Some(Hit { subject, row, example, portion: row.within(self.period)? })
    }
}

impl Test {
    fn passes(&self, subject: &str, row: &Row, example: Option<&Example>) -> bool {
        let key = &*row.key;
        let is_of = |groups: &[GroupId]| key.access_group.iter().any(|it| groups.contains(it));

        match self {
            Self::Text(text) if text.is_empty() => true,
            Self::Text(text) => {
                let DenialKey { method, resource, reason, .. } = key;
                let request = example.map(Example::request).unwrap_or_default();
                let all =
                    search_form(&format!("{subject} | {method} {resource} | {reason} | {request}"));
                text.split(SEARCH_OR).any(|alternative| all.contains(alternative))
            }
            Self::Subjects(subjects) => subjects.iter().any(|it| it == subject),
            Self::Stores(stores) => {
                store_of(subject, row.place.as_deref()).is_some_and(|code| stores.contains(code))
            }
            Self::Reasons(reasons) => reasons.contains(&key.reason),
            Self::AccessGroups(groups) => is_of(groups),
            Self::Trials(groups) => key.mode == DenialMode::Trial && is_of(groups),
            Self::Modes(modes) => modes.contains(&key.mode),
        }
    }
}

impl Part {
    /// Groups and filters the flat rows of a node of release 0.1.4. Any other part stays as it is.
    pub fn with_groups(self, view: &PolicyView, query: &Query, now: Tick) -> Self {
        let Some(org) = query.org.as_ref().filter(|_| !self.rows.is_empty()) else { return self };

        let mut table = Table::new(self.since);
        table.import(view, org, (&self.rows, 0), now);
        let grouped = table.select(query, now, |_, _| true);
        Self { answered_by: self.answered_by, dropped: self.dropped, ..grouped }
    }

    /// Removes the rows that the caller does not see. Their node may have had an older state.
    pub fn retain_visible(&mut self, is_visible: impl Fn(&str, Option<&str>) -> bool) {
        let askers = self.askers.iter();
        let visible: Vec<bool> =
            askers.map(|(subject, place)| is_visible(subject, place.as_deref())).collect();

        for group in &mut self.groups {
            let before = group.counts.len();
            group.counts.retain(|(asker, _)| visible.get(*asker) == Some(&true));
            if group.counts.len() < before {
                group.rows.retain(|row| is_visible(&row.subject, row.place.as_deref()));
                group.first = group.rows.iter().map(|row| row.first).min().unwrap_or_default();
            }
        }
        self.groups.retain(|group| !group.rows.is_empty());
    }

    fn fill(&mut self, mut hits: Vec<Hit<'_>>) {
        hits.sort_by_key(|hit| Reverse(hit.portion.last));

        let mut askers = HashMap::new();
        let mut groups = BTreeMap::new();
        for (position, Hit { subject, row, example, portion }) in hits.into_iter().enumerate() {
            let place = row.place.as_deref();
            let asker = *askers.entry((subject, place)).or_insert_with(|| {
                self.askers.push((subject.to_owned(), place.map(str::to_owned)));
                self.askers.len() - 1
            });

            let group = groups.entry(&*row.key).or_insert_with(|| GroupPart {
                key: DenialKey::clone(&row.key),
                first: portion.first,
                counts: Vec::new(),
                rows: Vec::new(),
            });
            group.first = group.first.min(portion.first);
            group.counts.push((asker, portion.count));
            if position < DENIES_MAX || group.rows.is_empty() {
                group.rows.push(row.to_denial(subject, example, portion));
            }

            self.is_approximate |= portion.is_approximate;
        }
        self.groups = groups.into_values().collect();
    }
}

/// The code of the store of a subject, or else of a place.
pub(super) fn store_of<'a>(subject: &'a str, place: Option<&'a str>) -> Option<&'a str> {
    let own = Subject::parse(subject).ok().and_then(codes);
    own.or_else(|| codes(store_or_till(place?)?)).map(|(store, _)| store)
}
