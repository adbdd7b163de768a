//! The messages of the read `overview`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use bailiwick_model::ids::{OrgCode, Revision};
use bailiwick_model::report::overview::{ChangeSummary, LISTED, Overview};
use serde::{Deserialize, Serialize};

use super::{At, Denial};

/// A request for the read `overview`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OverviewRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    pub part: OverviewPart,
    pub at: At,
}

/// The part of the overview to report. Traffic is separate because it changes every second.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OverviewPart {
    /// Everything but the traffic.
    #[default]
    Summary,
    /// The organisation's traffic, for callers who see the whole organisation.
    Traffic,
    /// The combined traffic of all organisations, for platform operators.
    ClusterTraffic,
}

/// An organisation's key figures. Only the requested part is filled in.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OverviewReply {
    pub revision: Revision,
    pub summary: Option<Overview>,
    /// The latest changes that the caller may see, the newest first.
    pub changes: Vec<ChangeSummary>,
    /// The subjects that were denied most often, among those that the caller may see.
    pub most_denied: Vec<DeniedSubject>,
    pub traffic: Option<Traffic>,
    /// The nodes that did not report their denials or traffic.
    pub silent: Vec<u64>,
}

/// How often a subject was denied for one reason.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DeniedSubject {
    pub subject: String,
    pub reason: String,
    pub count: u64,
}

impl DeniedSubject {
    /// Adds up denials by subject and reason, and keeps the most frequent.
    pub fn most_frequent(rows: &[Denial]) -> Vec<Self> {
        let mut counts: BTreeMap<(&str, &str), u64> = BTreeMap::new();
        for row in rows {
            let count = counts.entry((&row.subject, &row.reason)).or_default();
            *count = count.saturating_add(row.count);
        }
        let mut denied = Vec::new();
        for ((subject, reason), count) in counts {
            denied.push(Self { subject: subject.to_owned(), reason: reason.to_owned(), count });
        }
        denied.sort_by_key(|denied| Reverse(denied.count));
        denied.truncate(LISTED);
        denied
    }
}

/// The numbers of checks in consecutive intervals that end about now, the oldest first.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Traffic {
    /// The length of each interval, in seconds.
    pub interval_s: u64,
    pub checks: Vec<u64>,
    /// How many of the checks were denied.
    pub denied: Vec<u64>,
}
