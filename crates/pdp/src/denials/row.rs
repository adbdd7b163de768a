//! The denials of one subject that have the same group and place.

use std::sync::Arc;

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_rpc::api::{Denial, DenialKey, DenialMode};
use serde::{Deserialize, Serialize};

use super::timeline::{Period, Portion, Timeline};

/// Maximum number of literal paths that a node keeps for one subject in a group of denials.
// limits.md: node
pub(super) const EXAMPLES_MAX: usize = 4;
/// Paths, subjects, places and methods are truncated to these lengths, because callers choose them.
pub(super) const PATH_BYTES: usize = 256;
pub(super) const SUBJECT_BYTES: usize = 128;
const METHOD_BYTES: usize = 16;
/// An estimate of what a row takes besides its texts, examples and timeline: itself, its subject's
/// entry, and the allocator's overhead.
const ROW_BYTES: usize = 400;

/// Rows are stored, so a new field needs a default.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Row {
    pub key: Arc<DenialKey>,
    pub place: Option<Box<str>>,
    /// Whether the subject or the place did not exist. Callers can make any number of such rows.
    pub is_stranger: bool,
    /// The most recent last.
    pub examples: Vec<Example>,
    pub timeline: Timeline,
    /// Whether some denials are known only to lie between `first` and `last`.
    pub has_gaps: bool,
    pub first: Tick,
    pub last: Tick,
    /// The revision of the last denial.
    pub revision: Revision,
}

/// A request as the caller wrote it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Example {
    pub method: Box<str>,
    pub path: Box<str>,
    pub revision: Revision,
}

impl Row {
    /// A row without denials.
    pub fn new(key: DenialKey, place: Option<&str>, is_stranger: bool) -> Self {
        Self {
            key: Arc::new(key),
            place: place.map(|place| truncate(place, SUBJECT_BYTES).into()),
            is_stranger,
            examples: Vec::new(),
            timeline: Timeline::default(),
            has_gaps: false,
            first: Tick(u64::MAX),
            last: Tick(0),
            revision: Revision(0),
        }
    }

    pub fn count(&mut self, at: Tick, count: u64, revision: Revision) {
        self.timeline.add(at, count, revision);
        self.extend(at, at, revision);
    }

    /// Keeps a request as the most recent example. It preferably replaces one that differs only in
    /// digits, so that the customer numbers of one unknown path do not displace another path.
    pub fn add_example(&mut self, method: &str, path: &str, revision: Revision) {
        let method = truncate(method, METHOD_BYTES);
        let path = truncate(path, PATH_BYTES);

        let is_same = |example: &Example| *example.path == *path && *example.method == *method;
        if let Some(position) = self.examples.iter().position(is_same) {
            let same = self.examples.remove(position);
            self.examples.push(Example { revision: same.revision.max(revision), ..same });
            return;
        }

        self.examples.reserve_exact(1);
        self.examples.push(Example { method: method.into(), path: path.into(), revision });
        if self.examples.len() > EXAMPLES_MAX {
            self.examples.remove(oldest_repetition(&self.examples).unwrap_or(0));
        }
    }

    /// Adds the denials of a row with the same key and place.
    pub fn merge(&mut self, other: &Self) {
        self.timeline.merge(&other.timeline);
        self.has_gaps |= other.has_gaps;
        self.is_stranger &= other.is_stranger;
        self.extend(other.first, other.last, other.revision);

        for example in &other.examples {
            self.add_example(&example.method, &example.path, example.revision);
        }
    }

    /// The denials of a period, if there are any.
    pub fn within(&self, period: Period) -> Option<Portion> {
        if self.last < period.since || self.first >= period.until {
            return None;
        }

        // The exact first and last times can show that a bound excludes nothing.
        let always = Period::default();
        let has_first = self.first >= period.since;
        let has_last = self.last < period.until;
        let bounds = Period {
            since: if has_first { always.since } else { period.since },
            until: if has_last { always.until } else { period.until },
        };

        let is_uncertain = self.has_gaps && bounds != always;
        let in_gap = is_uncertain.then_some(Portion {
            count: 1,
            first: period.since,
            last: period.since,
            revision: self.revision,
            is_approximate: true,
        });
        let portion = self.timeline.within(bounds).or(in_gap)?;

        let first = portion.first.max(self.first).max(period.since);
        let last = if has_last { self.last } else { portion.last.max(first) };
        let is_approximate = portion.is_approximate || is_uncertain;
        Some(Portion { first, last, is_approximate, ..portion })
    }

    /// The wire form of a portion, with an example as its request. An erasure can leave a row without
    /// examples, and the group's template then stands in.
    pub fn to_denial(&self, subject: &str, shown: Option<&Example>, portion: Portion) -> Denial {
        let key = &*self.key;
        let others = self.examples.iter().rev().filter(|example| Some(*example) != shown);

        Denial {
            subject: subject.to_owned(),
            method: shown.map_or(key.method.as_str(), |example| &*example.method).to_owned(),
            path: shown.map_or(key.resource.as_str(), |example| &*example.path).to_owned(),
            other_requests: others.map(Example::request).collect(),
            place: self.place.as_deref().map(str::to_owned),
            reason: key.reason.clone(),
            access_group: key.access_group.clone(),
            observed: key.mode != DenialMode::Enforced,
            is_trial: key.mode == DenialMode::Trial,
            count: portion.count,
            first: portion.first,
            last: portion.last,
            revision: Some(portion.revision),
        }
    }

    /// An estimate of the row's memory.
    pub fn bytes(&self) -> usize {
        let texts = self.examples.iter().map(|example| example.method.len() + example.path.len());
        let examples = self.examples.capacity() * size_of::<Example>() + texts.sum::<usize>();
        ROW_BYTES + examples + self.timeline.bytes()
    }

    fn extend(&mut self, first: Tick, last: Tick, revision: Revision) {
        self.first = self.first.min(first);
        self.last = self.last.max(last);
        self.revision = self.revision.max(revision);
    }
}

impl Example {
    /// `METHOD PATH`.
    pub fn request(&self) -> String {
        format!("{} {}", self.method, self.path)
    }

    fn without_digits(&self) -> impl Iterator<Item = u8> {
        self.path.bytes().filter(|byte| !byte.is_ascii_digit())
    }
}

/// The position of the first example that differs from a later one only in digits.
fn oldest_repetition(examples: &[Example]) -> Option<usize> {
    examples.iter().enumerate().position(|(position, example)| {
        let mut later = examples.iter().skip(position + 1);
        later.any(|other| other.without_digits().eq(example.without_digits()))
    })
}

/// Truncates `text` to at most `bytes`, at a character boundary.
pub(super) fn truncate(text: &str, bytes: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes)).unwrap_or(text)
}
