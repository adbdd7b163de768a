//! The messages of the reads `revision_at` and `decision_history`.

use bailiwick_model::ids::{OrgCode, Revision, Tick};
use bailiwick_model::report::overview::ChangeSummary;
use serde::{Deserialize, Serialize};

use super::{At, AuditEntry, CheckContext, CheckReply};

/// A request for the read `revision_at`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RevisionAtRequest {
    /// The organisation whose time limits matter. Defaults to the caller's, or else to all.
    pub org: Option<OrgCode>,
    /// A change made at exactly this time is included.
    pub time: Tick,
}

/// The revision that was current at a time.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RevisionAtReply {
    /// The revision to read with [`At::AtExactly`].
    pub revision: Revision,
    /// Whether a time limit had passed that the cluster had not applied yet, for example during an
    /// outage. The revision then shows what was enforced, not what was scheduled.
    pub has_overdue_limits: bool,
}

/// A request for the read `decision_history`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DecisionHistoryRequest {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    /// As in a check.
    pub subject: String,
    /// As in a check.
    pub action: String,
    /// As in a check.
    pub resource: String,
    /// As in a check.
    pub context: CheckContext,
    /// Only changes after this revision are searched.
    pub since: Revision,
    /// The consistency level of the current decision.
    pub at: At,
}

/// The current decision on a request, and the change that led to it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DecisionHistoryReply {
    /// The current decision.
    pub current: CheckReply,
    /// The last revision that turned a permit into a denial or the reverse, or that changed the
    /// reason for a denial. `None` if no such revision was found.
    pub changed_at: Option<Revision>,
    /// The part of that revision's audit log entry that the caller sees, with its first changes.
    pub entry: Option<AuditEntry>,
    /// Whether that revision applied time limits.
    pub is_time_limit: bool,
    /// Whether the search stopped early, because there are too many changes or they were compacted.
    pub is_truncated: bool,
    /// The change that led to the decision at `since`. `None` if the node is of release 0.1.4.
    pub origin: Option<DecisionOrigin>,
}

/// A past decision, and the last change before it that altered its outcome.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DecisionOrigin {
    /// The past decision.
    pub decision: CheckReply,
    /// The revision of the change. `None` if it is older than the history that was searched.
    pub changed_at: Option<Revision>,
    /// The change, as far as the caller sees it. Of a change to several stores or users, it
    /// describes only the part about the subject and the place of the request.
    pub change: Option<ChangeSummary>,
    /// Whether that revision applied time limits.
    pub is_time_limit: bool,
}
