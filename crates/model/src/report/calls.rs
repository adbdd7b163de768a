//! The recorded calls of stores and applications, and how complete the records are.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::audit_retention::DAY_MS;
use crate::ids::{ApplicationId, CredentialId, EndpointId, ObjectId, OrgCode, StoreCode, Tick};
use crate::report::wording::{among, counted};
use crate::state::OrgState;

/// The period in which a call counts as a use, unless the user gives another.
pub const CALLS_PERIOD_MS: u64 = 30 * DAY_MS;
/// Maximum number of stores and applications whose recorded calls one preview or report reads.
// limits.md: requests
pub const CALLERS_MAX: usize = 50_000;

/// Whose calls are recorded. A store stands for all of its tills. The serialised form is stored.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Caller {
    Store(StoreCode),
    Application(ApplicationId),
}

/// Selects the callers that are named, and those that match both `selector` and `group`. An empty
/// selection stands for all callers.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CallerSelection {
    pub stores: Vec<StoreCode>,
    pub applications: Vec<ApplicationId>,
    /// A selector of stores, such as `zone:south`.
    pub selector: Option<String>,
    /// The ID or the name of the access group that is in force for the stores and applications.
    pub group: Option<String>,
}

/// Asks which endpoints some callers have called.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CallsQuery {
    pub callers: Vec<Caller>,
    /// Empty for all endpoints.
    pub endpoints: Vec<EndpointId>,
}

/// The permitted calls of one endpoint by the callers of a query.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EndpointCalls {
    pub endpoint: EndpointId,
    /// The last call by any of `callers`, to the minute.
    pub last: Tick,
    /// Never empty.
    pub callers: CallerSet,
}

/// A set of positions in [`CallsQuery::callers`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CallerSet(Vec<u64>);

/// How much it means that no call was recorded.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Coverage {
    /// The start of the period that the records cover. It is later than requested if the records,
    /// or all of the callers, are newer.
    pub since: Tick,
    /// Why calls within that period may be missing.
    pub gaps: Vec<Gap>,
}

/// A reason why calls may be missing from the records.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Gap {
    /// The policy comes from a file.
    NoRecords,
    /// A node did not reply in time.
    SilentNode { node: u64 },
    /// A node runs a release that records no calls.
    OldNode { node: u64 },
    /// A node had no room for some calls, most recently at `at`.
    Dropped { node: u64, at: Tick },
    /// A node started at `at` after a crash, which lost the calls that it had not saved.
    Interrupted { node: u64, at: Tick },
    /// Followers have calls that they have not reported. `examples` has some that the viewer sees.
    UnreportedFollowers { count: u64, examples: Vec<CredentialId> },
    /// Followers run a release that records no calls.
    OldFollowers { count: u64, examples: Vec<CredentialId> },
    /// Followers crashed, had no room, or have been upgraded from a release that records no calls.
    IncompleteFollowers { count: u64, examples: Vec<CredentialId> },
    /// The callers after the first [`CALLERS_MAX`] were not looked up.
    TooManyCallers,
    /// The callers that the viewer does not see were not looked up.
    HiddenCallers,
    /// A gap that only a newer build knows.
    #[serde(other)]
    Unknown,
}

impl Caller {
    pub fn id(&self, org: &OrgCode) -> ObjectId {
        match self {
            Self::Store(code) => ObjectId::Store(org.clone(), code.clone()),
            Self::Application(id) => ObjectId::Application(org.clone(), id.clone()),
        }
    }

    /// When the caller was created, which tells it from an earlier one with the same code. `None`
    /// if it does not exist.
    pub fn created_at(&self, org: &OrgState) -> Option<Tick> {
        match self {
            Self::Store(code) => org.stores.get(code).map(|it| it.meta.created_at),
            Self::Application(id) => org.applications.get(id).map(|it| it.meta.created_at),
        }
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Store(code) => write!(f, "store:{code}"),
            Self::Application(id) => write!(f, "application:{id}"),
        }
    }
}

impl CallerSet {
    #[inline]
    pub fn insert(&mut self, position: usize) {
        if self.0.len() <= position / 64 {
            self.0.resize(position / 64 + 1, 0);
        }
        if let Some(word) = self.0.get_mut(position / 64) {
            *word |= 1 << (position % 64);
        }
    }

    #[inline]
    pub fn contains(&self, position: usize) -> bool {
        self.0.get(position / 64).is_some_and(|word| word & (1 << (position % 64)) != 0)
    }

    /// Adds the positions of another set.
    pub fn union_with(&mut self, other: &Self) {
        self.0.resize(self.0.len().max(other.0.len()), 0);
        for (word, theirs) in self.0.iter_mut().zip(&other.0) {
            *word |= theirs;
        }
    }

    pub fn len(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.0.iter().all(|word| *word == 0)
    }

    /// The positions, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = usize> {
        (0..self.0.len() * 64).filter(|position| self.contains(*position))
    }
}

impl FromIterator<usize> for CallerSet {
    fn from_iter<I: IntoIterator<Item = usize>>(positions: I) -> Self {
        let mut set = Self::default();
        positions.into_iter().for_each(|position| set.insert(position));
        set
    }
}

impl Coverage {
    /// Whether an endpoint without a recorded call was certainly not called since [`Self::since`].
    pub fn is_complete(&self) -> bool {
        self.gaps.is_empty()
    }

    /// The covered period, such as `the last 30 days`.
    pub fn period(&self, now: Tick) -> String {
        match elapsed(self.since, now) {
            Some(length) => format!("the last {length}"),
            None => "less than a minute".to_owned(),
        }
    }

    /// Says what the records cover, such as
    /// `records cover the last 3 days, but node 2 did not respond`.
    pub fn describe(&self, now: Tick) -> String {
        let gaps = Vec::from_iter(self.gaps.iter().map(|gap| gap.describe(now))).join("; ");
        match self.gaps.as_slice() {
            [] => format!("records cover {}", self.period(now)),
            [Gap::NoRecords] => gaps,
            _some => format!("records cover {}, but {gaps}", self.period(now)),
        }
    }
}

impl Gap {
    /// A clause such as `node 2 did not respond`.
    pub fn describe(&self, now: Tick) -> String {
        match self {
            Self::NoRecords => "a policy file has no recorded calls".to_owned(),
            Self::SilentNode { node } => format!("node {node} did not respond"),
            Self::OldNode { node } => format!("node {node} is too old to record calls"),
            Self::Dropped { node, at } => {
                format!("node {node} had no room for some calls {}", ago(*at, now))
            }
            Self::Interrupted { node, at } => {
                format!("node {node} lost its latest calls in a crash {}", ago(*at, now))
            }
            Self::UnreportedFollowers { count, examples } => {
                format!("the latest calls at {} are not reported", followers(*count, examples))
            }
            Self::OldFollowers { count, examples } => {
                format!("{} must be upgraded to record calls", followers(*count, examples))
            }
            Self::IncompleteFollowers { count, examples } => {
                format!("{} did not record all calls", followers(*count, examples))
            }
            Self::TooManyCallers => format!("only {CALLERS_MAX} callers were looked up"),
            Self::HiddenCallers => "callers that you cannot see are left out".to_owned(),
            Self::Unknown => "some calls may be missing".to_owned(),
        }
    }
}

/// How long ago a recorded call was: `just now`, `2 min ago`, `5 h ago` or `3 days ago`.
pub fn ago(then: Tick, now: Tick) -> String {
    elapsed(then, now).map_or_else(|| "just now".to_owned(), |length| format!("{length} ago"))
}

/// The time between two moments, rounded down. `None` if it is less than a minute.
fn elapsed(from: Tick, to: Tick) -> Option<String> {
    const HOUR: u64 = 60;
    const DAY: u64 = 24 * HOUR;

    match to.0.saturating_sub(from.0) / 60_000 {
        0 => None,
        minutes if minutes < 2 * HOUR => Some(format!("{minutes} min")),
        minutes if minutes < 2 * DAY => Some(format!("{} h", minutes / HOUR)),
        minutes => Some(format!("{} days", minutes / DAY)),
    }
}

/// `follower north-7`, `5 followers (a, b, c and 2 more)`, or without visible names `2 followers`.
fn followers(count: u64, examples: &[CredentialId]) -> String {
    match examples {
        [] => counted(count, "follower"),
        [only] if count == 1 => format!("follower {only}"),
        _several => format!("{} ({})", counted(count, "follower"), among(examples, count)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Tick = Tick(100 * DAY_MS);

    #[test]
    fn sets_of_different_lengths_unite() {
        let mut set = CallerSet::from_iter([3, 64]);
        set.union_with(&CallerSet::from_iter([3, 200]));
        set.union_with(&CallerSet::default());

        assert_eq!(Vec::from_iter(set.iter()), [3, 64, 200]);
        assert_eq!((set.len(), set.contains(63), set.contains(9_999)), (3, false, false));
    }

    #[test]
    fn coverage_is_described_with_its_gaps() {
        let mut coverage = Coverage { since: Tick(NOW.0 - 3 * DAY_MS), gaps: Vec::new() };
        assert_eq!(coverage.describe(NOW), "records cover the last 3 days");

        coverage.gaps = vec![
            Gap::Dropped { node: 2, at: Tick(NOW.0 - 150_000) },
            Gap::OldFollowers { count: 2, examples: vec!["north-7".parse().unwrap()] },
        ];
        assert_eq!(
            coverage.describe(NOW),
            "records cover the last 3 days, but node 2 had no room for some calls 2 min ago; \
             2 followers (north-7 and 1 more) must be upgraded to record calls"
        );
    }

    #[test]
    fn an_unknown_gap_is_still_a_gap() {
        let newer = serde_json::json!({"since": 5, "gaps": [{"kind": "flood", "depth": 2}]});
        let bytes = rmp_serde::to_vec_named(&newer).unwrap();
        assert_eq!(rmp_serde::from_slice::<Coverage>(&bytes).unwrap().gaps, [Gap::Unknown]);
    }
}
