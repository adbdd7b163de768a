//! The messages that report when grants were last used, and endpoints last called.

use bailiwick_model::ids::{EndpointId, OrgCode, Revision, Tick};
use bailiwick_model::report::calls::{Caller, CallerSelection, Coverage};
use serde::{Deserialize, Serialize};

use super::At;

/// Maximum number of rows in one page of `audit usage`.
// limits.md: requests
pub const USAGE_PAGE_MAX: usize = 1_000;
/// The default number of days after which a grant counts as unused.
pub const UNUSED_DAYS: u32 = 30;

/// Selects the grants whose usage is reported.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// Selects the grants that involve this object, given as `kind:id`.
    pub of: Option<String>,
    /// Selects the grants that have not been used for this many days.
    pub unused_days: Option<u32>,
    /// The `next` of the previous page.
    pub cursor: Option<String>,
    /// The maximum number of rows. 0 requests a full page.
    pub max: usize,
}

/// A grant, and when it was used.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageRow {
    /// The kind of grant, such as `allocation`, `membership` or `user-set`.
    pub kind: String,
    /// A description of the grant.
    pub grant: String,
    /// The earliest recorded use, to the minute and by the clock of its node. `None` if no node has
    /// recorded one.
    pub first: Option<Tick>,
    /// The latest recorded use.
    pub last: Option<Tick>,
    /// Whether the grant's holder was created within the requested days, so that a lack of use
    /// means little.
    pub is_new: bool,
}

/// How complete one node's usage records are.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageWindow {
    /// The node ID.
    pub node: u64,
    /// When the node began to record usage, by its own clock.
    pub since: Tick,
    /// The number of uses that the node has dropped since then. If it is not 0, the rows may be
    /// incomplete.
    pub missed: u64,
    /// The number of uses that the node has not yet processed.
    pub pending: u64,
}

/// A page of grants with their usage. A node scans a limited number of grants for each request, so
/// a page can be short or empty although another follows.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageReply {
    /// The grants, sorted by kind.
    pub rows: Vec<UsageRow>,
    /// The cursor of the next page, if there is one.
    pub next: Option<String>,
    /// One item for each node that responded.
    pub windows: Vec<UsageWindow>,
    /// The nodes that did not respond.
    pub silent: Vec<u64>,
    /// The time since which all responding nodes have recorded usage, and no node with records has
    /// been removed.
    pub since: Tick,
    /// The revision at which the grants were read.
    pub revision: Revision,
}

/// Asks which endpoints some stores and applications have called.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallsRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// Whose calls to report.
    pub callers: CallerSelection,
    /// The start of the period. Defaults to 30 days ago.
    pub since: Option<Tick>,
    /// The state from which the callers are selected.
    pub at: At,
}

impl CallsRequest {
    /// Creates the request.
    pub fn new(
        org: Option<OrgCode>,
        callers: CallerSelection,
        since: Option<Tick>,
        at: At,
    ) -> Self {
        Self { org, callers, since, at }
    }
}

/// The permitted calls that any node has recorded.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct CallsReply {
    /// The endpoints that were called, sorted by ID.
    pub rows: Vec<CalledEndpoint>,
    /// The number of selected stores.
    pub stores: u64,
    /// The number of selected applications.
    pub applications: u64,
    /// What the records cover.
    pub coverage: Coverage,
    /// When the records were read.
    pub now: Tick,
    /// The revision at which the callers were selected.
    pub revision: Revision,
}

/// An endpoint, and who called it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CalledEndpoint {
    /// The endpoint, which may have been removed since.
    pub endpoint: EndpointId,
    /// Its method and its template with named parameters, or else its ID.
    pub name: String,
    /// The last call, to the minute.
    pub last: Tick,
    /// The number of stores that called it.
    pub stores: u64,
    /// The number of applications that called it.
    pub applications: u64,
    /// The first few of those.
    pub examples: Vec<Caller>,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::{decode, encode};

    #[test]
    fn what_a_newer_node_says_beside_is_ignored_and_what_an_older_one_lacks_is_blank() {
        #[derive(Serialize)]
        struct Newer {
            kind: &'static str,
            grant: &'static str,
            times: u64,
        }
        let row: UsageRow = decode(
            &encode(&Newer { kind: "owner", grant: "user `ann` as owner", times: 7 }).unwrap(),
        )
        .unwrap();
        assert_eq!((row.kind.as_str(), row.first, row.last), ("owner", None, None));
        let request = UsageRequest {
            of: Some("user:bob".into()),
            unused_days: Some(30),
            ..UsageRequest::default()
        };
        assert_eq!(decode::<UsageRequest>(&encode(&request).unwrap()).unwrap(), request);
    }
}
