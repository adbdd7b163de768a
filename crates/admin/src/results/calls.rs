//! Which endpoints stores and applications have called.

use bailiwick_policy::ids::{EndpointId, Revision, Tick};
use bailiwick_policy::impact::counted;
use bailiwick_policy::report::calls::Coverage;
use bailiwick_rpc::api::{CalledEndpoint, CallsReply};
use schemars::JsonSchema;
use serde::Serialize;

use super::time::Timestamp;

/// The permitted calls of some stores and applications, collected from all nodes.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct CallsReport {
    pub rows: Vec<EndpointUsage>,
    /// The number of selected stores.
    pub stores: u64,
    /// The number of selected applications.
    pub applications: u64,
    pub coverage: CoverageReport,
    #[schemars(with = "u64")]
    pub revision: Revision,
}

impl From<CallsReply> for CallsReport {
    fn from(reply: CallsReply) -> Self {
        Self {
            coverage: CoverageReport::new(&reply.coverage, reply.now),
            stores: reply.stores,
            applications: reply.applications,
            revision: reply.revision,
            rows: reply.rows.into_iter().map(Into::into).collect(),
        }
    }
}

/// An endpoint, and who called it.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct EndpointUsage {
    /// Its ID. The endpoint may have been removed since.
    #[schemars(with = "String")]
    pub endpoint: EndpointId,
    /// Its method and its template with named parameters, or else its ID.
    pub name: String,
    /// The last call, to the minute.
    pub last: Timestamp,
    /// The number of stores that called it.
    pub stores: u64,
    /// The number of applications that called it.
    pub applications: u64,
    /// The first few of those, such as `store:north-7`.
    pub examples: Vec<String>,
}

impl From<CalledEndpoint> for EndpointUsage {
    fn from(row: CalledEndpoint) -> Self {
        let CalledEndpoint { endpoint, name, last, stores, applications, examples } = row;
        let examples = examples.iter().map(ToString::to_string).collect();
        Self { endpoint, name, last: last.into(), stores, applications, examples }
    }
}

/// `2 stores and 1 application`, without a count of zero.
pub fn describe_callers(stores: u64, applications: u64) -> String {
    let counts = [(stores, "store"), (applications, "application")];
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    Vec::from_iter(counts.map(|(count, noun)| counted(count, noun))).join(" and ")
}

/// What the records of calls cover.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct CoverageReport {
    /// The start of the covered period. It is later than requested if the records are newer.
    pub since: Timestamp,
    /// Why calls within that period may be missing, in words. Empty if none can be.
    pub gaps: Vec<String>,
    /// Both in one sentence.
    pub summary: String,
}

impl CoverageReport {
    /// Describes a coverage as of `now`.
    pub fn new(coverage: &Coverage, now: Tick) -> Self {
        Self {
            since: coverage.since.into(),
            gaps: coverage.gaps.iter().map(|gap| gap.describe(now)).collect(),
            summary: coverage.describe(now),
        }
    }
}
