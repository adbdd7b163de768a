//! When grants were last used.

use std::collections::BTreeSet;

use bailiwick_policy::ids::{Revision, Tick};
use bailiwick_rpc::api::{UsageRow, UsageWindow};
use schemars::JsonSchema;
use serde::Serialize;

use super::schema;
use super::time::Timestamp;

/// The use of grants, collected from all nodes.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct UsageReport {
    pub rows: Vec<GrantUsage>,
    /// The nodes that answered.
    pub windows: Vec<NodeWindow>,
    /// The nodes that did not answer. Uses that only they have seen are missing.
    pub silent: BTreeSet<u64>,
    /// The followers that are late or silent. Their recent uses are missing.
    pub silent_followers: Vec<String>,
    /// The start of the period that all answering nodes cover.
    #[schemars(with = "schema::Milliseconds")]
    pub since: Tick,
    pub since_time: Timestamp,
    #[schemars(with = "u64")]
    pub revision: Revision,
    /// Whether the limit cut the list short.
    pub more: bool,
    /// The number of days that was requested, if the nodes have counted for less than that.
    #[serde(skip)]
    pub uncovered_days: Option<u32>,
}

/// The first and the last recorded use of one grant.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GrantUsage {
    pub kind: String,
    pub grant: String,
    #[schemars(with = "Option<schema::Milliseconds>")]
    pub first: Option<Tick>,
    #[schemars(with = "Option<schema::Milliseconds>")]
    pub last: Option<Tick>,
    pub first_time: Option<Timestamp>,
    pub last_time: Option<Timestamp>,
    /// Whether the grant was created within the requested period.
    pub is_new: bool,
}

impl From<UsageRow> for GrantUsage {
    fn from(UsageRow { kind, grant, first, last, is_new }: UsageRow) -> Self {
        let (first_time, last_time) = (first.map(Timestamp), last.map(Timestamp));
        Self { kind, grant, first, last, first_time, last_time, is_new }
    }
}

/// The period that one node has counted.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "UsageWindow")]
pub struct NodeWindow {
    pub node: u64,
    #[schemars(with = "schema::Milliseconds")]
    pub since: Tick,
    pub since_time: Timestamp,
    /// Uses that the node dropped because its buffer was full.
    pub missed: u64,
    /// Uses that the node has not processed yet.
    pub pending: u64,
}

impl From<UsageWindow> for NodeWindow {
    fn from(UsageWindow { node, since, missed, pending }: UsageWindow) -> Self {
        Self { node, since, since_time: Timestamp(since), missed, pending }
    }
}
