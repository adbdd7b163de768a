//! The messages that compare access groups with recorded calls.

use bailiwick_model::ids::{GroupId, OrgCode, Revision, Tick};
use bailiwick_model::report::calls::{CallerSelection, Coverage};
pub use bailiwick_model::report::suggest::GroupUsage;
use bailiwick_model::report::suggest::UsageSuggestion;
use serde::{Deserialize, Serialize};

use super::At;

/// A request to derive an access group from the calls that the nodes have recorded.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageSuggestRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// The stores and applications whose calls count.
    pub callers: CallerSelection,
    /// The start of the period. Defaults to 30 days ago.
    pub since: Option<Tick>,
    /// Whether to grant only the endpoints that were called, instead of whole cells.
    pub narrow: bool,
    /// The consistency level.
    pub at: At,
}

/// The smallest access group that permits the recorded calls.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct UsageSuggestReply {
    /// The group, compared with `present`.
    pub suggestion: UsageSuggestion,
    /// The group that is in force for most of the callers, if any has one.
    pub present: Option<PresentGroup>,
    /// The number of selected stores.
    pub stores: u64,
    /// The number of selected applications.
    pub applications: u64,
    /// The number of these stores and applications that have no recorded call.
    pub idle: u64,
    /// The requested start of the period.
    pub since: Tick,
    /// The end of the period.
    pub now: Tick,
    /// What the records cover of it.
    pub coverage: Coverage,
    /// The revision at which the policy was read.
    pub revision: Revision,
}

/// The access group with which a suggestion is compared.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PresentGroup {
    /// The group's ID.
    pub id: GroupId,
    /// The group's name.
    pub name: String,
    /// The number of selected stores and applications that have it.
    pub callers: u64,
}

/// A request for what the stores and applications of each access group have used of it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupUsageRequest {
    /// The organisation. Defaults to the caller's.
    pub org: Option<OrgCode>,
    /// The length of the period, which ends now.
    pub days: u32,
    /// The consistency level.
    pub at: At,
}
