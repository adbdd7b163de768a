//! The messages of the read `denials`, which nodes also exchange.

use bailiwick_model::ids::{OrgCode, Revision, Tick};
use serde::{Deserialize, Serialize};

/// A request for the read `denials`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialsRequest {
    /// Defaults to the caller's organisation.
    pub org: Option<OrgCode>,
    /// Text in the subject, method, path or reason, in any case.
    pub text: String,
    /// The maximum number of rows. 0 requests as many as a reply can have.
    pub max: usize,
    /// Selects only requests that observe mode permitted, or only enforced denials.
    pub observed: Option<bool>,
    /// Selects only rows whose last denial is not before this time.
    pub since: Option<Tick>,
}

/// Recently denied requests that the caller may see, with their revisions.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DenialsReply {
    /// The most recent first.
    pub rows: Vec<Denial>,
    /// The nodes whose denials are included.
    pub answered_by: Vec<u64>,
    /// The nodes that did not respond. Rows and counts lack their denials.
    pub silent: Vec<u64>,
    /// The time since which all responding nodes have recorded denials.
    pub since: Tick,
    /// The number of denials that the nodes had no room for. 0 if `visible_only`.
    pub dropped: u64,
    /// Whether the caller sees only a part of the organisation, and the rows are limited to that.
    pub visible_only: bool,
}

/// Denials with the same subject, request, place and reason.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Denial {
    /// `type:id`.
    pub subject: String,
    /// The HTTP method or another action.
    pub method: String,
    /// The path without its query, or another resource.
    pub path: String,
    /// The place that the request named.
    pub place: Option<String>,
    /// The reason code.
    pub reason: String,
    /// Whether the requests were permitted because the access group is in observe mode.
    pub observed: bool,
    /// The number of denials.
    pub count: u64,
    /// The time of the first denial, by the clock of its node.
    pub first: Tick,
    /// The time of the last denial.
    pub last: Tick,
    /// The revision of the last denial.
    pub revision: Option<Revision>,
}
