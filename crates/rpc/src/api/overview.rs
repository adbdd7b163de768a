//! The messages of the read `overview`.

use bailiwick_model::ids::{OrgCode, Revision};
use bailiwick_model::report::overview::{ChangeSummary, Overview};
use serde::{Deserialize, Serialize};

use super::At;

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
    /// The subjects that were denied most often in the last day, among those that the caller may see.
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
